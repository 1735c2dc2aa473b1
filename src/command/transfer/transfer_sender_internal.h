/* transfer_sender_internal.h -- what transfer_sender.c and transfer_sender_changes.c share. */
#ifndef QUORUM_COMMAND_TRANSFER_TRANSFER_SENDER_INTERNAL_H
#define QUORUM_COMMAND_TRANSFER_TRANSFER_SENDER_INTERNAL_H

#include "command/transfer/large_value.h"
#include "command/transfer/transfer.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/keyspace/recorder.h"

enum followed_state {
    FOLLOWED_COPYING, /* it has pieces to send */
    FOLLOWED_CHANGED, /* it has pieces to send because of a change; they wait for the first copy */
    FOLLOWED_COPIED,
    FOLLOWED_FINISHED, /* its expiry time was sent too */
    FOLLOWED_STATES,
};

struct followed {
    struct followed *next; /* among those in the same state */
    struct followed *previous;
    enum followed_state state;
    uint64_t unsent_bytes; /* an estimate */
    uint64_t value_bytes;
    bool has_grown; /* while it had pieces to send */
    struct large_value value;
    uint8_t key[];
};

/* What an undo has to take back (kv/keyspace/keyspace_journal.h). */
struct saved_position {
    struct followed *followed; /* NULL: it is no longer followed */
    uint64_t position;
};

struct section {
    size_t queued_bytes;
    uint64_t queued_work;
    uint32_t positions_count;
};

struct transfer_sender {
    struct keyspace *keyspace;
    struct slot_set slots;
    struct recorder recorder;
    struct record_queue queue;
    uint64_t large_bytes;
    uint32_t target_level;
    int64_t uses_ms; /* see transfer_sender_carry_uses; 0: uses are not sent */

    uint32_t database; /* of the walk; KEYSPACE_DATABASES at its end */
    uint64_t cursor;
    uint64_t keys;

    struct container *dirty[KEYSPACE_DATABASES]; /* sets of keys */
    uint64_t dirty_count;
    uint64_t dirty_large_bytes; /* the estimated size of the dirty keys' large values */
    struct buf cold; /* for each such key, oldest first: a varint database, and a slice */
    uint32_t cold_count;
    bool awaits_values;   /* this step has met a cold value */
    uint64_t whole_count; /* the keys that were sent whole, and their bytes */
    uint64_t whole_bytes;

    struct container *followed[KEYSPACE_DATABASES]; /* hashes from keys to addresses */
    struct followed *first[FOLLOWED_STATES];
    struct followed *last[FOLLOWED_STATES];
    uint64_t followed_count;
    uint64_t unsent_bytes;

    /* From the first element of a change until its mutation. */
    bool is_changing;
    struct followed *changing; /* NULL: the key is not followed */

    struct section *sections;
    uint32_t sections_count;
    uint32_t sections_capacity;
    struct saved_position *positions;
    uint32_t positions_count;
    uint32_t positions_capacity;

    uint64_t copied_at; /* the value of queue.taken at which all was sent once; UINT64_MAX before */
    bool is_finishing;
    bool is_spoiled;
    bool needs_level;
};

void sender_mark_dirty(struct transfer_sender *sender, uint32_t database, struct slice key);
/* Adds the value of a newly dirty key to dirty_large_bytes, if it is large. */
void sender_weigh_dirty(struct transfer_sender *sender, const struct value *value);

/* NULL: the key is not followed. */
struct followed *sender_find_followed(const struct transfer_sender *sender, uint32_t database,
                                      struct slice key);
void sender_set_state(struct transfer_sender *sender, struct followed *followed,
                      enum followed_state state);
void sender_set_unsent(struct transfer_sender *sender, struct followed *followed, uint64_t bytes);

/* Updates the size estimates of a followed key after its elements have changed. */
void sender_weigh_followed(struct transfer_sender *sender, struct followed *followed,
                           const struct value *value);

/* Makes a followed key a dirty one. */
void sender_start_again(struct transfer_sender *sender, struct followed *followed);

/* False: the target's feature level is too low for a value, so the sender is spoiled. */
bool sender_check_level(struct transfer_sender *sender, const struct value *value);

/* The recorder that reports the keyspace's changes to the sender. */
struct recorder sender_make_recorder(struct transfer_sender *sender);

#endif
