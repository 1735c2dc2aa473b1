/* large_value.h -- sends one large value in pieces, and follows the changes to what was sent.
 *
 * Pieces and changes go into one queue, in the order in which they happened. The target has
 *
 *   - of a string or a list, a prefix, to which changes are clipped;
 *   - of a hash, a set or a sorted set, a prefix of the dense order (kv/types/dense_table.h);
 *   - of a stream, the entries up to an ID, and the groups, consumers and pending entries that were
 *     walked or changed, and the receipts up to a cursor;
 *   - of a value in blocks, the blocks below a number.
 */
#ifndef QUORUM_COMMAND_TRANSFER_LARGE_VALUE_H
#define QUORUM_COMMAND_TRANSFER_LARGE_VALUE_H

#include "command/transfer/record_queue.h"
#include "kv/container.h"
#include "kv/loader.h"
#include "kv/state_hash.h"
#include "kv/stream/stream_receipts.h"

enum stream_stage {
    STREAM_STAGE_NEXT_GROUP,
    STREAM_STAGE_CONSUMERS,
    STREAM_STAGE_PENDING,
    STREAM_STAGE_DONE,
};

struct stream_cursor {
    struct stream_id sent_id; /* the last entry that was sent */
    enum stream_stage stage;
    bool has_group; /* else the walk is before the first one */
    bool has_consumer;
    struct buf group; /* the names that were sent last */
    struct buf consumer;
    struct stream_id pending_id;          /* the next one to send */
    struct stream_receipt_cursor receipt; /* the last one that was sent */
};

struct large_value {
    struct record_queue *queue;
    uint32_t database;
    struct slice key;
    enum value_type type;
    bool skips_due_fields; /* only for a value that does not change */
    /* With polls, cold parts are ordered with that rank instead of awaited. large_value_send then
     * returns early, and sets is_starved. */
    bool polls;
    bool is_starved;
    enum load_rank rank;
    uint64_t position;  /* the length of the prefix */
    struct buf touched; /* names of members or consumers that the running change has altered */
    struct stream_cursor stream;
};

/* Whether a value can travel in pieces, and exceeds about this many bytes. */
bool large_value_is_above(const struct value *value, uint64_t bytes);

/* The caller has set the queue, the database and the key, and zeroed the rest. */
void large_value_begin(struct large_value *large, const struct value *value);
void large_value_deinit(struct large_value *large);

/* Adds pieces until the queue is full. Returns true if nothing is left to send. */
bool large_value_send(struct large_value *large, const struct value *value);

/* Follows a change of an element. False: it cannot, and the value must be sent again. */
bool large_value_on_element(struct large_value *large, const struct element_change *change);

/* Follows MUTATION_APPEND, MUTATION_SET_RANGE, or a MUTATION_ELEMENTS that leaves the key in place.
 * Returns true if large_value_send has more to send because of it. */
bool large_value_on_mutation(struct large_value *large, const struct mutation *mutation);

/* ---- For the types ---- */

/* How a type does the functions above. The callers end the last ELEMENTS record. */
struct large_operations {
    /* The position after the last piece. NULL: the count of the container. */
    uint64_t (*find_end)(const struct value *value);
    bool (*send)(struct large_value *large, const struct value *value);
    bool (*on_element)(struct large_value *large, const struct element_change *change);
    /* May be NULL if the elements have done everything. */
    bool (*on_mutation)(struct large_value *large, const struct mutation *mutation);
};

extern const struct large_operations large_string;
extern const struct large_operations large_list;
extern const struct large_operations large_members; /* hashes, sets and sorted sets */
extern const struct large_operations large_stream;
extern const struct large_operations large_blocks;

/* Ends the ELEMENTS record that is being written, if there is one. */
static inline void large_value_end_record(struct large_value *large)
{
    if (buf_size(&large->queue->body) > 0) {
        record_queue_add(large->queue, RECORD_ELEMENTS, large->database, large->key);
    }
}

/* Begins an operation, and returns the buffer for its arguments. */
static inline struct buf *large_value_operation(struct large_value *large,
                                                enum record_operation operation)
{
    if (record_queue_is_body_full(large->queue)) {
        large_value_end_record(large);
    }
    return record_queue_operation(large->queue, large->type, operation);
}

#endif
