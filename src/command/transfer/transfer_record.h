/* transfer_record.h -- the records of a transfer (transfer.h). Private to this directory.
 *
 * They are stored in log entries, so a change needs a new feature level. A record is
 *
 *     u8 kind, u8 database, slice key, slice body
 *
 * Numbers are varints unless a width is given, and a slice is a length followed by bytes
 * (base/bytes.h). A time is on the source's log clock, and 0 means never. An ID is two numbers.
 *
 *     KIND        BODY
 *     STRING      time, u8 encoding, then the text, or a u64 for VALUE_ENCODING_INT
 *     CONTAINER   time, u8 type, then the bytes of container_encode
 *     DELETE      nothing
 *     EXPIRY      time; ignored if the key does not exist
 *     RANGE       offset, then bytes of a string; the offset is not beyond the string's end
 *     ELEMENTS    u8 type, then operations, each of which begins with its u8 code
 *     REPLIES     time, then a record of retry_store.c; the database is KEYSPACE_RETRIES
 *     USE         u8 1 and the LFU counter, or u8 0 and the idle seconds; from level 5 on. It
 *                 changes no replicated state, and a node with the other policy ignores it
 *     DROPS       time, of retry_store_dropped_until; the database is KEYSPACE_RETRIES; from level
 * 5
 *
 * A large value begins with DELETE, continues with RANGE or ELEMENTS, which create the key when
 * needed, and gets its EXPIRY last. The operations are:
 *
 *     TYPE    CODE             ARGUMENTS
 *     hash    PUT              slice field, slice value, time
 *     set     PUT              slice member
 *     zset    PUT              slice member, u64 bits of the score
 *     these   REMOVE           slice member, which need not exist
 *     list    INSERT, REPLACE  index, slice element
 *             CUT              index, count
 *     stream  ENTRY            ID, u8 whether it begins a node, count, that many pairs of slices
 *             REMOVE           ID
 *             CUT              u8 1 for all entries; or u8 0 and the lowest ID that stays
 *             HEAD             last ID, greatest deleted ID, entries added
 *             GROUP            slice group, last ID, u64 entries read
 *             CONSUMER         slice group, slice consumer, u64 seen time, u64 active time
 *             PENDING          slice group, slice consumer, ID, u64 delivery time, deliveries
 *             REMOVE_GROUP     slice group
 *             REMOVE_CONSUMER  slice group, slice consumer
 *             REMOVE_PENDING   slice group, ID
 *             RELEASED         slice group, ID, u64 rank, deliveries; from LEVEL_LATER_STREAMS on,
 *                              as are the next three
 *             IDMP, RECEIPT    the bytes of those parts in kv/stream/stream_parts.h
 *             REMOVE_RECEIPT   slice producer, slice name; the receipt need not exist
 *     blocks  PUT              number, slice bytes; from LEVEL_MODULE_TYPES on, as are these types
 *             SPLICE           number, offset, size of the range, slice bytes that replace it
 *
 * GROUP, CONSUMER and PENDING create or overwrite. An operation within a group that the target
 * lacks is ignored, because the sender has yet to copy that group.
 */
#ifndef QUORUM_COMMAND_TRANSFER_TRANSFER_RECORD_H
#define QUORUM_COMMAND_TRANSFER_TRANSFER_RECORD_H

#include "base/bytes.h"
#include "kv/keyspace/keyspace.h"
#include "kv/stream/stream_id.h"

enum record_kind {
    RECORD_STRING = 1,
    RECORD_CONTAINER = 2,
    RECORD_DELETE = 3,
    RECORD_EXPIRY = 4,
    RECORD_RANGE = 5,
    RECORD_ELEMENTS = 6,
    RECORD_REPLIES = 7,
    RECORD_USE = 8,
    RECORD_DROPS = 9,
};

enum record_operation {
    OPERATION_PUT = 1,
    OPERATION_REMOVE = 2,
    OPERATION_INSERT = 3,
    OPERATION_REPLACE = 4,
    OPERATION_CUT = 5,
    OPERATION_ENTRY = 6,
    OPERATION_HEAD = 7,
    OPERATION_GROUP = 8,
    OPERATION_CONSUMER = 9,
    OPERATION_PENDING = 10,
    OPERATION_REMOVE_GROUP = 11,
    OPERATION_REMOVE_CONSUMER = 12,
    OPERATION_REMOVE_PENDING = 13,
    OPERATION_SPLICE = 14,
    OPERATION_RELEASED = 15,
    OPERATION_IDMP = 16,
    OPERATION_RECEIPT = 17,
    OPERATION_REMOVE_RECEIPT = 18,
};

struct transfer_record {
    uint8_t kind;
    uint8_t database;
    struct slice key;
    struct slice body;
};

static inline void record_put(struct buf *out, const struct transfer_record *record)
{
    buf_append_byte(out, record->kind);
    buf_append_byte(out, record->database);
    bytes_put_slice(out, record->key);
    bytes_put_slice(out, record->body);
}

static inline struct transfer_record record_get(struct bytes_reader *reader)
{
    struct transfer_record record = {.kind = bytes_get_u8(reader)};
    record.database = bytes_get_u8(reader);
    record.key = bytes_get_slice(reader);
    record.body = bytes_get_slice(reader);
    return record;
}

static inline void record_put_time(struct buf *out, int64_t time_ms)
{
    bytes_put_varint(out, time_ms == KEYSPACE_NEVER ? 0 : time_ms < 1 ? 1 : (uint64_t)time_ms);
}

/* Adds the shift, and keeps the result between 1 and max_ms. */
static inline int64_t record_shift_time(int64_t time_ms, int64_t shift_ms, int64_t max_ms)
{
    int64_t sum = 0;
    if (__builtin_add_overflow(time_ms, shift_ms, &sum) || sum > max_ms) {
        return max_ms;
    }
    return sum < 1 ? 1 : sum;
}

static inline int64_t record_get_time(struct bytes_reader *reader, int64_t shift_ms, int64_t max_ms)
{
    uint64_t time_ms = bytes_get_varint(reader);
    reader->bad |= time_ms >= KEYSPACE_NEVER;
    return time_ms == 0 || reader->bad ? KEYSPACE_NEVER
                                       : record_shift_time((int64_t)time_ms, shift_ms, max_ms);
}

/* Appends the body of a STRING or CONTAINER record, and returns which of them it is. */
enum record_kind record_put_value(struct buf *body, const struct value *value, int64_t expiry_ms);

/* Appends the body of a USE record. */
void record_put_use(struct buf *body, const struct keyspace *keyspace, const struct item *item,
                    int64_t now_ms);

static inline void record_put_id(struct buf *out, struct stream_id id)
{
    bytes_put_varint(out, id.ms);
    bytes_put_varint(out, id.seq);
}

static inline struct stream_id record_get_id(struct bytes_reader *reader)
{
    uint64_t ms = bytes_get_varint(reader);
    return (struct stream_id){ms, bytes_get_varint(reader)};
}

#endif
