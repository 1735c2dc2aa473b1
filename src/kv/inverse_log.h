/* inverse_log.h -- the steps that take the changes of one value back, for the undo journal.
 *
 * Private to kv. A log is a buffer of steps, which are read last first. Each type defines its own:
 * see undo_operations in container_type.h, and keyspace/keyspace_journal_keys.c for strings. A
 * step is a head of a fixed size, any further bytes, and the size of both (u64).
 */
#ifndef QUORUM_KV_INVERSE_LOG_H
#define QUORUM_KV_INVERSE_LOG_H

#include "base/buf.h"
#include "base/bytes.h"

/* Begins a step. The caller appends its further bytes, and passes the result to inverse_log_end. */
static inline size_t inverse_log_begin(struct buf *log, const void *head, size_t head_size)
{
    size_t begin = buf_size(log);
    buf_append(log, head, head_size);
    return begin;
}

static inline void inverse_log_end(struct buf *log, size_t begin)
{
    bytes_put_u64(log, buf_size(log) - begin);
}

/* Takes the last step off what is left of a log, which is not empty. Copies its head, and returns
 * its further bytes. */
static inline struct slice inverse_log_take(struct slice *log, void *head, size_t head_size)
{
    size_t size = bytes_read_u64(log->bytes + log->size - sizeof(uint64_t));
    log->size -= size + sizeof(uint64_t);
    memcpy(head, log->bytes + log->size, head_size);
    return slice_of(log->bytes + log->size + head_size, size - head_size);
}

#endif
