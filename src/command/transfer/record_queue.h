/* record_queue.h -- the records that a sender has made and not handed out yet, in order.
 *
 * Each record carries an estimate of the work that it takes to make or apply, so that a step is
 * short on both sides. One unit is about a quarter of a microsecond.
 */
#ifndef QUORUM_COMMAND_TRANSFER_RECORD_QUEUE_H
#define QUORUM_COMMAND_TRANSFER_RECORD_QUEUE_H

#include "command/transfer/transfer_record.h"
#include "kv/value.h"

enum { STEP_WORK_MAX = 4096 };

/* Zeroed memory is an empty queue. */
struct record_queue {
    struct buf records; /* each preceded by its work, a varint */
    uint64_t work;      /* of these records */
    uint64_t taken;     /* bytes that have left the queue */
    size_t step_bytes;  /* what the last step was allowed */
    struct buf body;    /* of the record that is being written */
    uint64_t body_work;
};

void record_queue_deinit(struct record_queue *queue);

/* Ends the record that is being written, or drops it. */
void record_queue_add(struct record_queue *queue, enum record_kind kind, uint32_t database,
                      struct slice key);
void record_queue_cancel(struct record_queue *queue);

/* Adds the record of a key's last use as of now_ms, unless that is 0 or the key is internal. */
void record_queue_add_use(struct record_queue *queue, const struct keyspace *keyspace,
                          uint32_t database, const struct item *item, int64_t now_ms);

/* Begins an operation of an ELEMENTS record, and returns the buffer for its arguments. */
struct buf *record_queue_operation(struct record_queue *queue, enum value_type type,
                                   enum record_operation operation);

/* Whether there is enough for a step, counting the record that is being written. */
bool record_queue_is_full(const struct record_queue *queue);

/* Whether the record that is being written should end. */
bool record_queue_is_body_full(const struct record_queue *queue);

/* Moves the records of one step to out. */
void record_queue_take(struct record_queue *queue, struct buf *out);

#endif
