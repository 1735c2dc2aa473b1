/* stream_undo.h -- takes back changes of a stream.
 *
 * Private to kv. The nodes of a stream, its chunks of pending entries and the numbers of all its
 * parts are replicated. So the steps (inverse_log.h) describe parts, not entries, and the code that
 * changes a part logs them. They hold no pointers into the stream, so they also apply to a copy.
 */
#ifndef QUORUM_KV_STREAM_STREAM_UNDO_H
#define QUORUM_KV_STREAM_STREAM_UNDO_H

#include "kv/container_type.h"
#include "kv/stream/stream.h"

struct id_chunk;
struct id_table;
struct kept_receipt;
struct stream_part;

extern const struct undo_operations stream_undo;

/* ---- For the stream*.c files. Each does nothing for a stream that is not logged. ---- */

/* Other streams may be changed while a change waits for a load. */
struct stream_logging {
    const struct stream *stream;
    struct buf *log;
};
struct stream_logging stream_log_suspend(void);
void stream_log_resume(struct stream_logging logging);

/* These come before the change. */
void stream_log_head(const struct stream *stream);
/* A group or a consumer is changed, or dropped with nothing in it. */
void stream_log_named(const struct stream *stream, const struct stream_part *part, bool is_dropped);
/* These two record that the settings of receipts change, and that a receipt is dropped. */
void stream_log_idmp(const struct stream *stream);
void stream_log_receipt_drop(const struct stream *stream, const struct kept_receipt *kept);
/* A node gets entries or another header; loses count entries from an offset on; loses its shared
 * fields; is dropped. */
void stream_log_node_end(const struct stream *stream, uint32_t position);
void stream_log_node_cut(const struct stream *stream, uint32_t position, uint32_t offset,
                         uint32_t count);
void stream_log_node_fields(const struct stream *stream, uint32_t position);
void stream_log_node_drop(const struct stream *stream, uint32_t position);

/* In the chunk at a place of a table, some records from a position on give way to others. A record
 * that moves to another chunk is removed first. The table of a consumer is not logged. */
struct id_splice {
    uint32_t place;
    uint32_t position;
    uint32_t removed;
    uint32_t added;
};
void stream_log_splice(const struct id_table *table, struct id_splice splice);

/* These come after the change. A part other than a chunk was added. */
void stream_log_added(const struct stream *stream, const struct stream_part *part);
void stream_log_chunk_added(const struct id_table *table, uint32_t place);
/* A chunk whose records were logged has left that place, and is still linked by its number. */
void stream_log_chunk_drop(const struct id_table *table, uint32_t place,
                           const struct id_chunk *chunk);

#endif
