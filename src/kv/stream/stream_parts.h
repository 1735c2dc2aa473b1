/* stream_parts.h -- the parts of a stream (stream_internal.h): numbered, ordered, encoded, and of a
 * large stream rows of a snapshot (container_parts.h). Private to kv.
 *
 * A part's number is its kind in the highest four bits, and below a number that the stream gives to
 * no other part in its life; it is the same on all nodes. So rows come back kind by kind.
 *
 *     KIND      BYTES, besides the number
 *     head      last_id, max_deleted_id, entries_added, next_number
 *     group     name (slice), last_id, entries_read + 1
 *     consumer  number of its group, name (slice), seen_ms (u64); if active_ms differs from
 *               seen_ms, these are preceded by a zero byte and active_ms (u64)
 *     node      stream_node_row.h
 *     pending   number of its group, count; for each its ms less that of the one before, seq,
 *               number of its consumer (0: released), delivered_ms (u64), deliveries
 *     idmp      duration_s, size_max, added, duplicates; its number is 0 within its kind
 *     receipt   producer (slice), name (slice), ID
 *
 * Numbers are varints, an ID is two of them.
 */
#ifndef QUORUM_KV_STREAM_STREAM_PARTS_H
#define QUORUM_KV_STREAM_STREAM_PARTS_H

#include "base/result.h"
#include "base/state_row.h"
#include "kv/container_parts.h"
#include "kv/stream/stream_internal.h"
#include "kv/stream/stream_undo.h"

#define STREAM_PART_NUMBERS_MAX (UINT64_C(1) << 60)

/* STREAM_PART_KINDS or above: there is no such part. */
static inline enum stream_part_kind stream_part_kind(uint64_t number)
{
    return (enum stream_part_kind)(number / STREAM_PART_NUMBERS_MAX);
}

/* Numbers a part, before it is put into the list of nodes or of named parts. A chunk is linked
 * here. number 0: a new one. Otherwise stream_part_can_be_last holds, or the part is revived. */
void stream_part_add(struct stream *stream, enum stream_part_kind kind, struct stream_part *part,
                     uint64_t number);

/* For stream_undo.c. The part that was removed last has been added again with its number. A chunk
 * then moves from the end to its place behind another one, or first. */
void stream_part_revive(struct stream *stream, struct stream_part *part);
void stream_part_relink(struct stream *stream, struct id_chunk *chunk, struct id_chunk *previous);

/* Whether a number is above those of all parts of its kind. */
bool stream_part_can_be_last(const struct stream *stream, uint64_t number);

/* A part is about to change. */
void stream_part_touch(struct stream *stream, struct stream_part *part);

/* The head is about to change. */
static inline void stream_head_touch(struct stream *stream)
{
    stream_log_head(stream);
    if (stream->container.parts != NULL) {
        stream_part_touch(stream, &stream->container.parts->stream_head);
    }
}

/* A part has a new address. The caller repairs the lists that hold it. */
void stream_part_moved(struct stream *stream, const struct stream_part *old,
                       struct stream_part *part);

/* A part, touched before, goes. It is still in the list of nodes or of named parts. */
void stream_part_remove(struct stream *stream, struct stream_part *part);

/* The position of the first part with that number or a higher one, in a list ordered by number. */
uint32_t stream_part_place(const struct pointer_list *parts, uint64_t number);

/* The part of a kind with the highest number, or NULL. Only a large stream has one for its head. */
struct stream_part *stream_part_last(const struct stream *stream, enum stream_part_kind kind);

/* Appends the bytes of a part. */
void stream_part_encode(const struct stream *stream, const struct stream_part *part,
                        struct buf *out);

/* Adds the part with a number. RESULT_CORRUPT when it cannot be. */
MUST_CHECK enum result stream_part_decode(struct stream *stream, uint64_t number,
                                          struct bytes_reader *reader);

/* The part behind another one, of whatever kind, or NULL. */
struct stream_part *stream_part_next(const struct stream *stream, const struct stream_part *part);

/* ---- Snapshots ---- */

extern const struct parts_operations stream_parts;

/* Adds the part of a row. RESULT_CORRUPT when it cannot be. */
MUST_CHECK enum result stream_parts_restore(struct container_parts *parts, uint64_t number,
                                            const struct state_row *row);

#endif
