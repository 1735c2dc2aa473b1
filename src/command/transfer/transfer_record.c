/* transfer_record.c -- the records of whole values: see transfer_record.h. */
#include "command/transfer/transfer_record.h"

#include "command/admin/retry_store.h"
#include "command/transfer/transfer.h"
#include "kv/types/container_types.h"
#include "kv/types/hash_table.h"

enum record_kind record_put_value(struct buf *body, const struct value *value, int64_t expiry_ms)
{
    record_put_time(body, expiry_ms);
    if (value->container != NULL) {
        buf_append_byte(body, (uint8_t)value->type);
        container_encode(value->container, body);
        return RECORD_CONTAINER;
    }
    buf_append_byte(body, (uint8_t)value->encoding);
    if (value->encoding == VALUE_ENCODING_INT) {
        bytes_put_u64(body, (uint64_t)value->integer);
    } else {
        buf_append_slice(body, value->string);
    }
    return RECORD_STRING;
}

void transfer_put_key(struct buf *out, uint32_t database, struct slice key,
                      const struct value *value, int64_t expiry_ms)
{
    struct buf body = {0};
    enum record_kind kind =
        value == NULL ? RECORD_DELETE : record_put_value(&body, value, expiry_ms);
    record_put(out,
               &(struct transfer_record){(uint8_t)kind, (uint8_t)database, key, buf_slice(&body)});
    buf_deinit(&body);
}

void record_put_use(struct buf *body, const struct keyspace *keyspace, const struct item *item,
                    int64_t now_ms)
{
    const bool is_counting = keyspace_counts_access(keyspace);
    const int64_t use = is_counting ? keyspace_item_frequency(keyspace, item, now_ms)
                                    : keyspace_item_idle_ms(keyspace, item, now_ms) / 1000;
    buf_append_byte(body, is_counting);
    bytes_put_varint(body, (uint64_t)use);
}

void transfer_put_use(struct buf *out, const struct keyspace *keyspace, uint32_t database,
                      const struct item *item, int64_t now_ms)
{
    struct buf body = {0};
    record_put_use(&body, keyspace, item, now_ms);
    record_put(out, &(struct transfer_record){RECORD_USE, (uint8_t)database,
                                              keyspace_item_key(item), buf_slice(&body)});
    buf_deinit(&body);
}

void transfer_put_drops(struct buf *out, struct keyspace *keyspace)
{
    int64_t until_ms = retry_store_dropped_until(keyspace);
    if (until_ms != 0) {
        struct buf body = {0};
        record_put_time(&body, until_ms);
        record_put(out, &(struct transfer_record){RECORD_DROPS, KEYSPACE_RETRIES, SLICE_LITERAL(""),
                                                  buf_slice(&body)});
        buf_deinit(&body);
    }
}

void transfer_put_living(struct buf *out, uint32_t database, struct slice key,
                         const struct value *value, int64_t expiry_ms)
{
    const struct field_expiry *fields =
        value->type == VALUE_TYPE_HASH ? hash_table_expiry(hash_table_of_const(value->container))
                                       : NULL;
    if (fields == NULL || !field_expiry_has_due(fields)) {
        transfer_put_key(out, database, key, value, expiry_ms);
        return;
    }
    struct container *copy = container_copy(value->container, 0);
    struct value living = *value;
    living.container = copy;
    transfer_put_key(out, database, key, &living, expiry_ms);
    container_free(copy);
}
