/* shards_turn.h -- private: what the rest of the replica calls in this directory. */
#ifndef QUORUM_REPLICA_SHARD_SHARDS_TURN_H
#define QUORUM_REPLICA_SHARD_SHARDS_TURN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

struct command;
struct command_context;
struct replica;

void shards_create(struct replica *replica, uint64_t now_ms);
void shards_destroy(struct replica *replica);

/* The keyspace is about to be replaced, and it has been. */
void shards_unload(struct replica *replica);
void shards_load(struct replica *replica);

/* Applies what follows the header of an ENTRY_SHARD of that term. */
void shards_apply(struct replica *replica, uint64_t term, struct bytes_reader *reader);

/* For test builds, between entries: aborts unless the replicated state of the shard is sound. */
void shards_check_invariants(struct replica *replica);

/* Whether the command in replica->arguments, or a command of its transaction, names a key whose
 * slot is not served here, or that is locked. slot is HASH_SLOTS if it concerns all keys. The
 * result is the same on every node. */
bool shard_gate_refuses(struct replica *replica, const struct command *command, uint32_t *slot);

/* Runs or refuses a command that changes definitions (definitions.h) in a shard. False: the cluster
 * is not sharded, or this is another command. */
bool definitions_run(struct replica *replica, struct command_context *run);

/* After the commands of an entry: counts a flush that has removed search indexes as a change. */
void definitions_end_entry(struct replica *replica);

/* Keeps the users of earlier versions from gaining the writes of time series (acl_lost_rules.h).
 * Shard 0 must call it only when it reaches LEVEL_TIME_SERIES. Any other shard of that level adds
 * the denials to its own copy of the users, until shard 0 sends a copy that has them. */
void definitions_withhold_series_writes(struct replica *replica);

/* If replica->arguments hold a forwarded command that is due, makes them those of that command, and
 * returns it. Otherwise returns NULL. After the command, the second function stores its reply. */
const struct command *definitions_begin_forwarded(struct replica *replica);
void definitions_end_forwarded(struct replica *replica);

/* Once a turn, after the clients' writes were proposed. True: there is more to do at once. */
bool shards_turn(struct replica *replica);
/* At the very end of a turn. */
void shards_flush(struct replica *replica);
uint64_t shards_deadline_ms(const struct replica *replica);

#endif
