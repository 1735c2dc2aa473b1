/* transfer.h -- copies the keys of some hash slots into another keyspace while they keep changing.
 *
 * A sender walks the source keyspace in bounded steps, and follows every change through the
 * keyspace's recorder. It produces records, which the target applies in the same order. Whenever
 * the sender is level, a target that has applied all records holds exactly the source's keys in
 * those slots, in all 16 databases: values, encodings, expiry times, field expiry times, and
 * streams with their groups, consumers and pending entries. It also has the source's stored replies
 * (command/admin/retry_store.h), merged into its own.
 *
 * No step and no record grows with the size of a value: a large value travels in pieces, followed
 * by the changes to its elements. An element is never split, nor is a listpack or an intset.
 *
 * From LEVEL_HELD_EXPIRY on, the target removes only what the source has removed (see
 * keyspace_hold_expiry). Elements then have the same order on both sides, so the cursors of HSCAN,
 * SSCAN and ZSCAN stay valid. An earlier target may let keys and fields expire before the source
 * does. If the source then extends their life, the target gets them again.
 */
#ifndef QUORUM_COMMAND_TRANSFER_TRANSFER_H
#define QUORUM_COMMAND_TRANSFER_TRANSFER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/result.h"
#include "base/slot_set.h"

struct item;
struct keyspace;
struct transfer_sender;
struct value;

/* Begins between two entries. It takes the keyspace's recorder, and returns NULL if somebody else
 * has that. The slots are copied. The sender must be destroyed before the keyspace. */
struct transfer_sender *transfer_sender_create(struct keyspace *keyspace,
                                               const struct slot_set *slots);
void transfer_sender_destroy(struct transfer_sender *sender);

/* Between two entries: appends whole records to out, about bytes_max of them at most, and works for
 * about a millisecond at most. It may append nothing and still have made progress. */
void transfer_sender_step(struct transfer_sender *sender, struct buf *out, size_t bytes_max);

/* From now on each key is followed by its LRU or LFU data as of now_ms, so call this before each
 * step. The target must be at LEVEL_SHARED_RECENCY. */
void transfer_sender_carry_uses(struct transfer_sender *sender, int64_t now_ms);

/* The feature level that the target is known to have; LEVEL_LATEST at first. A value whose type
 * needs a higher one is not sent, and spoils the transfer. */
void transfer_sender_set_target_level(struct transfer_sender *sender, uint32_t level);

/* Call it when the keys can no longer change. The expiry times of large values are held back until
 * then. From now on, the sender is level only when it has sent them too. */
void transfer_sender_finish(struct transfer_sender *sender);

/* For tests: values above this size travel in pieces. */
void transfer_sender_set_large_bytes(struct transfer_sender *sender, uint64_t bytes);

struct transfer_progress {
    /* Every value was sent once, or was replaced meanwhile. Only changes are left. */
    bool is_copied;
    /* Nothing is left. It stays so until the next change. */
    bool is_level;
    /* A database was flushed or swapped, or somebody took the recorder. The transfer is useless,
     * and makes no more records. */
    bool is_spoiled;
    bool is_congested;  /* changes to large values are delaying the first copy */
    bool awaits_values; /* the next step should follow the end of a load (keyspace_cold.h) */
    bool needs_level;   /* it is spoiled because the target's feature level lacks a key's type */
    uint64_t backlog_bytes; /* an estimate of the records for changes that are not sent yet */
    uint64_t held_bytes;    /* the memory that the sender holds for those changes */
    uint64_t keys;          /* sent by the walk so far */
};
struct transfer_progress transfer_sender_progress(const struct transfer_sender *sender);

/* Appends the one record that makes a key hold a value of any size; NULL: that deletes the key. */
void transfer_put_key(struct buf *out, uint32_t database, struct slice key,
                      const struct value *value, int64_t expiry_ms);

/* The same without the due fields of a hash, which would come back under an earlier clock. */
void transfer_put_living(struct buf *out, uint32_t database, struct slice key,
                         const struct value *value, int64_t expiry_ms);

/* Appends the next records of a value that travels in pieces, about 1 MB or 4 ms of work at most,
 * and returns true if they are the last. Due fields are left out, and so is the key's expiry time.
 * The cursor is empty at first, and is untrusted. The pieces begin again if it does not fit the
 * value, as after the removal of fields. The value must not change in any other way. */
bool transfer_put_piece(struct buf *out, uint32_t database, struct slice key,
                        const struct value *value, struct buf *cursor);

/* Appends a record with a key's LRU or LFU data as of now_ms. The target must be at
 * LEVEL_SHARED_RECENCY. */
void transfer_put_use(struct buf *out, const struct keyspace *keyspace, uint32_t database,
                      const struct item *item, int64_t now_ms);

/* Appends a record that reports the stored replies which the keyspace has dropped early, if there
 * are any. The target must be at LEVEL_DROPPED_REPLIES. */
void transfer_put_drops(struct buf *out, struct keyspace *keyspace);

struct transfer_target {
    struct keyspace *keyspace;
    const struct slot_set *slots; /* a record for any other slot is malformed; NULL: all slots */
    int64_t shift_ms;             /* added to every time on the source's log clock */
    bool is_visible;              /* clients see these keys, so one that is due expires first */
    bool is_in_pieces; /* of transfer_put_piece: nothing expires while they are applied */
    struct slice row;  /* if it has bytes, this row of the library stands for every key */
};

/* Applies whole records as part of a log entry, with the same result on every node. The bytes are
 * untrusted. RESULT_CORRUPT: one is malformed or does not fit the state; those before it stay. */
MUST_CHECK enum result transfer_apply(const struct transfer_target *target, struct slice records);

#endif
