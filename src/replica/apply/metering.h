/* metering.h -- private: gives every command its meter (command/meter.h), and limits memory.
 *
 * Nodes differ in the memory that they have and use, so no node may decide by itself whether an
 * applied command fits. The leader converts the free memory into a limit for keyspace_data_bytes,
 * and writes that into each entry. The limit is absolute, so it also holds for entries that were
 * proposed before earlier ones were applied.
 *
 * A write that was admitted below maxmemory may exceed it by a quarter or by 64 MB, whichever is
 * more, but may not exceed the safe limit. That also holds for a script that starts when memory is
 * full, if it has allow-oom or has already written. Beyond these limits, such a script may still
 * add its own arguments and 16 KB, until the data is an eighth above the safe limit.
 *
 * Unpacking a container can multiply its memory by twenty. The values that one script or
 * transaction unpacks may take a quarter of the room below the limits. After that, its writes to
 * hashes, sets and sorted sets fail with OOM. Budgets count added elements at their unpacked size
 * on all nodes.
 */
#ifndef QUORUM_REPLICA_APPLY_METERING_H
#define QUORUM_REPLICA_APPLY_METERING_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"

struct entry_header;
struct meter;
struct replica;

/* From LEVEL_WHOLE_TRANSACTIONS on, the leader tells in each entry how the rules of
 * command/command_values.h apply. Any higher number is the binary logarithm of the weight of
 * changed values that uses up an entry's fair share. */
enum {
    VALUES_FIT,  /* all data fits into memory, so no rule applies */
    VALUES_KEPT, /* the rule of the disk applies too */
};

/* All zero at first. */
struct metering {
    /* The limits in the header of the entry that is being applied, or in a lock (lock_limits.h). */
    uint64_t data_bytes_max;
    uint64_t string_bytes_max;
    uint64_t values_rule;
    bool is_share;          /* other shards run the rest of the present call's commands */
    uint64_t rerun_steps;   /* of the present command's scripts that only this node ran */
    bool has_written;       /* an earlier command of the present transaction */
    bool has_asked_room;    /* a read has depended on this node's free memory */
    uint64_t unsaved_steps; /* work that a restart would repeat */
    uint64_t lent_bytes;    /* that commands across shards need now: replica/lend/lend_memory.c */
    uint64_t saved_index;   /* of the snapshot since which they are counted */
    /* The memory that the locks of other transactions have reserved (call/lock_limits.h). */
    uint64_t reserved_bytes;
};

/* Sets the limits in the header of the leader's next entry. */
void metering_set_limits(const struct replica *replica, struct entry_header *header);

/* Sets values_rule, and tells the keyspace whether long collections count. */
void metering_use_values_rule(struct replica *replica, uint64_t rule);

/* The data_bytes_max that lets the present data grow by room bytes; UINT64_MAX: no limit. */
uint64_t metering_data_bytes_max(const struct replica *replica, uint64_t room, bool is_overrun);
/* Whether not even small writes of the entry that is being applied may add data. */
bool metering_is_overrun(const struct replica *replica);

/* Takes the limits of the entry that is about to be applied. */
void metering_take_limits(struct replica *replica, const struct entry_header *header);

/* Gives a meter the entry's rules for values. */
void metering_limit_values(const struct replica *replica, struct meter *meter);

/* The weight of the changed values that uses up the entry's fair share. */
uint64_t metering_values_share(const struct replica *replica);

/* Bytes by which the entry that is being applied may still grow the data, without the memory that
 * locks have reserved; UINT64_MAX: no limit. */
uint64_t metering_entry_room(const struct replica *replica);

/* Bytes by which admitted work may still grow the data under maxmemory, which it may exceed a
 * little; and bytes that a read may take for a moment. UINT64_MAX: no limit. */
uint64_t metering_room_below_maxmemory(const struct replica *replica);
uint64_t metering_read_room(const struct replica *replica);

/* Prepares a meter for a command of the entry. Returns NULL below LEVEL_BUDGETS. */
struct meter *metering_begin(struct replica *replica, struct meter *meter);

/* Prepares a meter for a read that every node runs in the entry. */
void metering_begin_read(struct replica *replica, struct meter *meter);

/* Notes the work of applied commands, and asks for a snapshot when a restart would repeat much. */
void metering_note_steps(struct replica *replica, uint64_t steps);

#endif
