/* memory_guard.h -- keeps the data within the memory of the smallest member, without maxmemory.
 *
 * Every member holds all data, so data that outgrows one member kills that member again at each
 * restart. Each node reports its memory limit to the others (struct peer_memory). Writes that need
 * memory are refused on the client's node, before they enter the log, once the data has reached the
 * lowest safe limit of any member. An eviction policy applies a little below that limit
 * (eviction_limit.h). Applied entries never consult the guard.
 *
 * A member that is down still counts, because it has to hold the data when it returns. A removed
 * member does not count, nor does a member that has reported no limit since this node started.
 * A learner counts like a voter, because it has to apply the same writes.
 *
 * A node's limit is the tightest of the RAM, its cgroup and that cgroup's parents (version 1 or 2,
 * including memory.high), ulimit -d and ulimit -v. The last two also count thread stacks and
 * reserved addresses, so they allow less. The node rereads the limit five times a second.
 *
 * Beyond an eighth above the safe limit, these also fail with OOM if they add data: SCRIPT LOAD, an
 * EVAL or ACL SETUSER of over 16 KB, a redis.call, SMOVE, XREADGROUP without NOACK, and admitted
 * writes to hashes, sets and sorted sets. /readyz stays ok at the limit, because reads and DEL must
 * still reach the node.
 *
 * However full a cache is, one write may take 8 MB, or a sixteenth of the capacity if that is less.
 * A string above a sixteenth of the capacity lowers the safe limit of a high maxmemory by three
 * times its excess, for as long as it exists. Flushed and deleted keys stop counting at once. The
 * snapshot interval is capped at 1/16 of the limit, and log-memory-bytes at 1/32.
 *
 * Not covered: the table of keys doubles when it is full, which adds 7 bytes a key. An HTTP reply
 * is limited before it is escaped as JSON, which can make it six times as long. A new member must
 * have enough memory for the existing data.
 */
#ifndef QUORUM_REPLICA_RESOURCES_MEMORY_GUARD_H
#define QUORUM_REPLICA_RESOURCES_MEMORY_GUARD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "wire/peer_message.h"

struct keyspace;
struct replica;

enum { MEMORY_GUARD_TEXT_BYTES = 448 };

/* The result of the last review. Zeroed memory means that no limit is known. */
struct memory_guard {
    bool is_known;
    bool is_full;
    bool is_short;            /* the member's free memory sets safe_bytes, not its limit */
    uint64_t member;          /* the member with the lowest safe limit */
    uint64_t safe_bytes;      /* what the data may take */
    uint64_t planned_bytes;   /* the lowest safe limit if free memory is ignored */
    uint64_t available_bytes; /* the lowest size that a member's free memory allows the data */
    uint64_t peak_bytes;      /* what the data may take until a snapshot lets values leave memory */
    uint64_t full_bytes;      /* where writes are refused: safe_bytes, or more under eviction */
    uint64_t longest_string_bytes;
    uint64_t data_bytes;        /* memory_guard_data_bytes */
    uint64_t resident_bytes;    /* what the data takes, with the indexes */
    uint64_t index_bytes;       /* search_node_lasting_bytes */
    uint64_t capacity_member;   /* the member with the lowest capacity */
    uint64_t capacity_bytes;    /* what the data and a write in transit may take */
    uint64_t borrowed_bytes;    /* what the reserve lends when the capacity is used up */
    uint64_t pending_bytes_max; /* see memory_guard_pending_bytes_max */
    uint64_t next_log_ms;       /* a change of is_full is not logged before then */
    bool is_logged_full;
    char refusal[MEMORY_GUARD_TEXT_BYTES];
};

/* What the host has measured of this process. */
struct memory_measurement {
    enum peer_memory_source source; /* of the tightest limit */
    uint64_t limit_bytes;           /* that limit as the operator set it */
    uint64_t usable_bytes;          /* that limit minus stacks and reserved address ranges */
    uint64_t free_bytes;            /* the least that any limit has left now */
};

/* What a node with this measurement reports, except for available_bytes, which is 0. */
struct peer_memory memory_guard_report_of(const struct memory_measurement *measurement);

/* What the data may take on a member with this report, under this maxmemory (0: none). */
uint64_t memory_guard_safe_bytes(const struct peer_memory *memory, uint64_t maxmemory_bytes);

/* Whether this node can load a snapshot file of this size beside its present state. */
bool memory_guard_fits_snapshot(const struct replica *replica, uint64_t file_bytes);

/* "ram", "cgroup", "rlimit-data", "rlimit-as" or "unknown". */
const char *memory_guard_source_name(enum peer_memory_source source);

/* Takes a new measurement of this node, and reports it to the other members if it matters. */
void memory_guard_measured(struct replica *replica, const struct memory_measurement *measurement);

/* Reviews the members' limits and the size of the data: once a turn, after entries are applied. */
void memory_guard_turn(struct replica *replica);

/* The result of the last review; borrowed for the replica's life. */
const struct memory_guard *memory_guard_of(const struct replica *replica);

/* What is held against the limits: the keys as they are now, and the search indexes as of the last
 * review (but see cold_limit_held_bytes). Nodes differ in it, so no applied command may depend on
 * it. Takes constant time. */
uint64_t memory_guard_data_bytes(const struct replica *replica);

/* Bytes by which the data, as memory_guard_data_bytes counts it, may still grow before the guard
 * refuses writes. 0: it refuses them. UINT64_MAX: no limit is known. maxmemory is
 * not part of it. Takes constant time. */
uint64_t memory_guard_room_bytes(const struct replica *replica);

/* Bytes that the copies of a write in transit, or a read, may take for a moment: the unused
 * capacity, or a part of the reserve if that is more, because a cache stays full.
 * UINT64_MAX: no limit is known. */
uint64_t memory_guard_transient_bytes(const struct replica *replica);

/* Bytes of unapplied writes from which on this node stops reading its clients. The bound falls as
 * the data nears the safe limit, so that writes already admitted cannot overshoot it by much. */
uint64_t memory_guard_pending_bytes_max(const struct replica *replica);

/* Writes the error reply for a write that is refused because the data has reached the safe limit.
 * Only valid while is_full is set. */
void memory_guard_describe_full(const struct replica *replica, char *out, size_t out_bytes);

/* The error reply for a write of this size if some member has no memory to receive, log and apply
 * it, else NULL. The text is valid until the next call. */
const char *memory_guard_find_size_refusal(struct replica *replica, uint64_t bytes);

/* What one buffer of this node may take, such as a reply; UINT64_MAX: no limit is known. */
uint64_t memory_guard_buffer_bytes_max(const struct replica *replica);

/* What the buffers of all clients of this node may take; UINT64_MAX: no limit is known. */
uint64_t memory_guard_clients_bytes_max(const struct replica *replica);

/* Whether the data is well beyond the safe limit. At that limit, scripts and consumers may still
 * add a little, because they may be what frees memory. From here on they may not. */
bool memory_guard_is_overrun(const struct replica *replica);

/* The error reply for that case, else NULL; valid until the next refusal. */
const char *memory_guard_find_overrun_refusal(struct replica *replica);

/* The longest string that the smallest member can save; UINT64_MAX: no limit is known. */
uint64_t memory_guard_string_bytes_max(const struct replica *replica);

/* The error reply for a write that would make a longer string; valid until the next refusal. */
const char *memory_guard_refuse_string(struct replica *replica);

#endif
