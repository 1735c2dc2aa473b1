/* dump_internal.h -- what the dump_*.c files share with each other and value_rows.c. */
#ifndef QUORUM_COMMAND_RDB_DUMP_INTERNAL_H
#define QUORUM_COMMAND_RDB_DUMP_INTERNAL_H

#include "command/rdb/dump.h"
#include "command/rdb/dump_walk.h"

/* Appends a hash whose fields expire, with its type. */
void dump_put_timed_hash(struct buf *out, const struct container *container, int64_t epoch_ms);
/* Appends only the unexpired fields. Their times are relative to first_ms, on the log's clock. */
void dump_put_timed_fields(struct buf *out, const struct container *container, int64_t first_ms);

static inline void dump_begin_block(const struct dump_reader *reader, struct dump_block *block,
                                    enum dump_block_kind kind, struct slice bytes)
{
    dump_block_begin(block, kind, bytes);
    block->takes_padding = reader->takes_padding;
}

static inline void dump_end_block(struct dump_reader *reader, const struct dump_block *block)
{
    reader->bad = reader->bad || block->bad;
    reader->has_padding = reader->has_padding || block->has_padding;
}

/* The part of dump_walk for streams. */
void dump_walk_entries(struct dump_reader *reader, const struct dump_visitor *visitor);

/* Version and CRC of the payload that begins at an offset. */
enum { DUMP_FOOTER_BYTES = 10, DUMP_VERSION_TIMED = 12 };
uint64_t dump_checksum(struct slice bytes);
void dump_put_footer(struct buf *out, size_t begin);
void dump_put_footer_of(struct buf *out, size_t begin, uint16_t version);

/* What follows the type, in the plain form. */
void dump_put_list(struct buf *out, const struct container *container);
void dump_put_hash(struct buf *out, const struct container *container);
void dump_put_set(struct buf *out, const struct container *container);
void dump_put_zset(struct buf *out, const struct container *container);

/* What follows the type of a stream. Reading sets reader->bad when it is malformed. */
void dump_get_stream(struct dump_reader *reader, const struct keyspace *keyspace, uint8_t type,
                     struct container *container);
void dump_put_stream(struct buf *out, const struct container *container);
/* Appends a whole payload if the stream has receipts or released entries, which need a later type.
 * The other functions leave receipts out, and give released entries to the consumer "". */
bool dump_write_later_stream(const struct container *container, struct buf *out);
/* To write a stream in pieces: write the number of its nodes with entries, then each node just
 * after it was added, and then the end. */
struct stream;
void dump_put_stream_node(struct buf *out, const struct stream *stream);
void dump_put_stream_end(struct buf *out, const struct stream *stream);

/* What follows RDB_MODULE. Reading creates the container, and sets reader->bad on a failure. */
void dump_get_module(struct dump_reader *reader, const struct keyspace *keyspace,
                     struct dump_value *out);
void dump_put_module(struct buf *out, const struct container *container);

#endif
