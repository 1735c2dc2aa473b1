/* stream_receipts.h -- what a stream remembers to recognize a repeated XADD (IDMP and IDMPAUTO).
 *
 * A receipt maps a producer and that producer's name for a message to the ID of the entry. It
 * outlives the entry, and no function here reads entries. A stream has receipts only while it has
 * settings, which need LEVEL_LATER_STREAMS. Changes follow the rules of stream_group.h.
 *
 * A receipt expires by the time in its ID. It is freed by a later change, so the functions that
 * read take oldest_ms: a receipt with an earlier time has expired, and 0 includes all receipts.
 */
#ifndef QUORUM_KV_STREAM_STREAM_RECEIPTS_H
#define QUORUM_KV_STREAM_STREAM_RECEIPTS_H

#include "base/bytes.h"
#include "kv/stream/stream.h"

/* The settings and counters of a stream's receipts. */
struct stream_idmp {
    uint64_t duration_s;
    uint64_t size_max;   /* receipts of each producer */
    uint64_t added;      /* receipts in the stream's whole life */
    uint64_t duplicates; /* messages that were recognized */
};

/* NULL: the stream has never used receipts. Borrowed until the stream changes. */
const struct stream_idmp *stream_idmp(const struct stream *stream);

/* Whether both settings are from 1 to their maximum in kv/container_limits.h. */
bool stream_idmp_is_valid(const struct stream_idmp *idmp);

/* Sets valid settings. The receipts stay. */
void stream_set_idmp(struct stream *stream, const struct stream_idmp *idmp);

/* The slices of a stream's receipt are borrowed until the stream changes. */
struct stream_receipt {
    struct slice producer;
    struct slice name;
    struct stream_id id;
};

/* Looks up the producer and the name of a receipt, and sets its ID. False: there is none. */
bool stream_receipt_find(const struct stream *stream, uint64_t oldest_ms,
                         struct stream_receipt *receipt);

/* Adds a receipt as the newest one. It replaces a receipt with the same producer and name, or else
 * the oldest receipt of a producer that already has size_max receipts. */
void stream_receipt_put(struct stream *stream, const struct stream_receipt *receipt);

/* Removes the receipt with that producer and name, if there is one. */
void stream_receipt_remove(struct stream *stream, const struct stream_receipt *receipt);

/* Removes up to count_max expired receipts, those with the earliest times first. */
void stream_receipts_expire(struct stream *stream, uint64_t oldest_ms, uint64_t count_max);

void stream_receipts_clear(struct stream *stream);

/* The number of stored receipts, including those that have expired. */
uint64_t stream_receipts_count(const struct stream *stream);

/* stream_receipts_visit calls `producer` for each producer with its number of receipts, and then
 * `receipt` for each of them, oldest first. */
struct stream_receipts_visitor {
    void (*producer)(void *context, struct slice name, uint64_t count);
    void (*receipt)(void *context, const struct stream_receipt *receipt); /* may be NULL */
    void *context;
};
void stream_receipts_visit(const struct stream *stream, uint64_t oldest_ms,
                           const struct stream_receipts_visitor *visitor);

/* A position among all receipts in the order of their arrival. It survives changes of the stream.
 * Zeroed memory is before the first receipt. The owner frees key. */
struct stream_receipt_cursor {
    uint64_t number;
    struct buf key;
};

/* Moves to the next receipt. False: there is none yet. */
bool stream_receipt_next(const struct stream *stream, struct stream_receipt_cursor *cursor,
                         struct stream_receipt *out);

/* The encodings in stream_parts.h, which slot moves use too. Reading sets reader->bad. */
void stream_idmp_encode(const struct stream_idmp *idmp, struct buf *out);
struct stream_idmp stream_idmp_decode(struct bytes_reader *reader);
void stream_receipt_encode(const struct stream_receipt *receipt, struct buf *out);
struct stream_receipt stream_receipt_decode(struct bytes_reader *reader);

#endif
