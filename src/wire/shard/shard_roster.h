/* shard_roster.h -- the nodes of one shard, as other shards know them.
 *
 * Bytes: a varint count, then for each node its u64 ID, u8 role, u16 TLS port, and as slices its
 * name, zone, and Raft, Redis and HTTP addresses.
 */
#ifndef QUORUM_WIRE_SHARD_SHARD_ROSTER_H
#define QUORUM_WIRE_SHARD_SHARD_ROSTER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/limits.h"
#include "base/placement.h"
#include "raft/raft.h"

struct shard_node {
    uint64_t id;
    enum raft_member_role role;
    uint16_t tls_port; /* on the host of redis_address; 0: none */
    char name[LIMIT_NODE_NAME_BYTES];
    char zone[PLACEMENT_ZONE_BYTES];
    char raft_address[LIMIT_ADDRESS_BYTES];
    char redis_address[LIMIT_ADDRESS_BYTES];
    char http_address[LIMIT_ADDRESS_BYTES];
};

/* Zeroed memory is an empty roster. */
struct shard_roster {
    struct shard_node *nodes; /* owned, in the order of their names */
    uint32_t count;           /* at most LIMIT_MEMBERS */
};

void shard_roster_deinit(struct shard_roster *roster);

void shard_roster_encode(const struct shard_roster *roster, struct buf *out);
/* Replaces the roster. Malformed bytes leave the reader bad, and the roster empty. */
void shard_roster_decode(struct bytes_reader *reader, struct shard_roster *roster);

bool shard_roster_has_address(const struct shard_roster *roster, const char *address);
bool shard_roster_equals(const struct shard_roster *roster, const struct shard_roster *other);

/* Reads a slice into a string of this capacity. Text that does not fit, or that has a control
 * character, leaves the reader bad. */
void shard_text_decode(struct bytes_reader *reader, char *out, size_t capacity);

#endif
