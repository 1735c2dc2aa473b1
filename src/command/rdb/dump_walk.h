/* dump_walk.h -- decodes an RDB value of any encoding, and passes its elements to a visitor.
 *
 * RESTORE builds a container from them, and quorumctl import measures and splits values with them.
 * What these functions accept is therefore replicated behaviour: a change needs a feature level.
 * The input is untrusted. Anything malformed sets reader->bad, which ends the walk.
 */
#ifndef QUORUM_COMMAND_RDB_DUMP_WALK_H
#define QUORUM_COMMAND_RDB_DUMP_WALK_H

#include "base/dump_block.h"
#include "base/limits.h"
#include "base/rdb.h"
#include "kv/stream/stream_id.h"

struct dump_reader {
    struct bytes_reader bytes;
    uint64_t room;      /* bytes that compressed texts may still expand to */
    bool is_room_each;  /* room applies to each text, instead of all together */
    bool takes_padding; /* in listpacks (base/dump_block.h) */
    bool has_padding;
    bool bad;
};

static inline uint64_t dump_get_length(struct dump_reader *reader)
{
    uint64_t length = rdb_get_length(&reader->bytes);
    reader->bad = reader->bad || reader->bytes.bad;
    return length;
}

/* Decodes a string from bytes, which may be a part of the reader's that it has skipped. The result
 * is borrowed from those bytes or from scratch, which is overwritten. */
struct slice dump_decode_text(struct dump_reader *reader, struct bytes_reader *bytes,
                              struct buf *scratch);

static inline struct slice dump_get_text(struct dump_reader *reader, struct buf *scratch)
{
    return dump_decode_text(reader, &reader->bytes, scratch);
}

/* Slices are borrowed until the visitor returns. */
struct dump_element {
    /* The bytes of a string, a member, a field and its value, or all those of a stream entry. */
    const struct slice *texts;
    uint32_t texts_count;
    double score;        /* in a sorted set; never NaN */
    int64_t expiry_ms;   /* of a hash field, as Unix time; 0: never */
    struct stream_id id; /* of a stream entry */
};

struct dump_visitor {
    /* Returning false sets reader->bad. Members may repeat, and IDs may be out of order. */
    bool (*element)(void *context, const struct dump_element *element);
    /* Optional: a node of a stream begins, whose entries may share fields of this total size. */
    void (*node)(void *context, uint64_t shared_bytes);
    void *context;
};

/* Walks a value whose type has an enum rdb_kind. In a stream it stops after the entries, and
 * dump_groups.h reads the rest. */
void dump_walk(struct dump_reader *reader, uint8_t type, const struct dump_visitor *visitor);

#endif
