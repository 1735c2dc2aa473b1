/* transfer_apply.c -- the target's side of transfer.h. Streams and blocks have files of their own.
 */
#include <math.h>

#include "base/level.h"
#include "command/admin/retry_store.h"
#include "command/transfer/apply_operations.h"
#include "command/transfer/transfer.h"
#include "command/value_types.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_prefetch.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/keyspace/keyspace_watcher.h"
#include "kv/types/hash_table.h"
#include "kv/types/list.h"
#include "kv/types/set.h"
#include "kv/types/sorted_set.h"

#define KEY_MS_MAX (KEYSPACE_NEVER - 1)
#define FIELD_MS_MAX (2 * FIELD_TIME_MAX)

static struct slice get_rest(struct bytes_reader *reader)
{
    return bytes_get_bytes(reader, bytes_left(reader));
}

static enum value_type get_container_type(const struct transfer_target *target,
                                          struct bytes_reader *reader)
{
    uint8_t type = bytes_get_u8(reader);
    reader->bad |= type == VALUE_TYPE_STRING || type >= VALUE_TYPE_COUNT ||
                   value_operations_of(type)->level > keyspace_level(target->keyspace);
    return reader->bad ? VALUE_TYPE_STRING : (enum value_type)type;
}

/* ---- Whole values ---- */

static bool set_string(const struct transfer_target *target, const struct transfer_record *record,
                       struct bytes_reader *reader)
{
    int64_t expiry_ms = record_get_time(reader, target->shift_ms, KEY_MS_MAX);
    uint8_t encoding = bytes_get_u8(reader);
    struct value value = encoding == VALUE_ENCODING_INT
                             ? value_of_integer((int64_t)bytes_get_u64(reader))
                             : value_of_bytes(get_rest(reader));
    if (encoding == VALUE_ENCODING_RAW) {
        value.encoding = VALUE_ENCODING_RAW;
    }
    if (reader->bad || bytes_left(reader) > 0 || encoding != value.encoding ||
        value.string.size > LIMIT_BULK_BYTES) {
        return false;
    }
    keyspace_set(target->keyspace, record->database, record->key, &value, expiry_ms);
    return true;
}

static bool has_only_integers(const struct container *container)
{
    struct element_walk walk;
    int64_t integer = 0;
    element_walk_begin(&walk, container, 0);
    for (const struct element *element; (element = element_walk_next(&walk)) != NULL;) {
        if (!number_parse_int64(element->member, &integer)) {
            return false;
        }
    }
    return true;
}

/* container_decode takes any encoding, but the handlers rely on it. */
static bool fits_encoding(const struct container *container)
{
    if (container->encoding == VALUE_ENCODING_INTSET) {
        return container->type == VALUE_TYPE_SET && has_only_integers(container);
    }
    if (container->encoding == VALUE_ENCODING_LISTPACK) {
        return container->type == VALUE_TYPE_HASH || value_type_is_sorted(container->type);
    }
    return container->encoding == value_operations_of(container->type)->large_encoding;
}

void apply_hash_shift(struct container *container, int64_t shift_ms)
{
    struct hash_table *hash = hash_table_of(container);
    for (uint32_t i = 0; hash_table_expiry(hash) != NULL && i < hash_table_count(hash); i++) {
        struct element element;
        struct slice field = elements_at(container, i, &element)->member;
        int64_t time_ms = field_expiry_get(hash_table_expiry(hash), field);
        if (time_ms != FIELD_NEVER) {
            hash_table_set_time(hash, field, record_shift_time(time_ms, shift_ms, FIELD_MS_MAX));
        }
    }
}

static bool set_container_key(const struct transfer_target *target,
                              const struct transfer_record *record, struct bytes_reader *reader)
{
    int64_t expiry_ms = record_get_time(reader, target->shift_ms, KEY_MS_MAX);
    enum value_type type = get_container_type(target, reader);
    struct container *container = NULL;
    if (reader->bad || keyspace_decode_container(target->keyspace, type, get_rest(reader),
                                                 &container) != RESULT_OK) {
        return false;
    }
    if (!fits_encoding(container) ||
        !value_fits_level(container, keyspace_level(target->keyspace))) {
        container_free(container);
        return false;
    }
    if (target->shift_ms != 0 && value_operations_of(type)->shift_times != NULL) {
        value_operations_of(type)->shift_times(container, target->shift_ms);
    }
    keyspace_set_container(target->keyspace, record->database, record->key, container, expiry_ms);
    return true;
}

static bool set_expiry(const struct transfer_target *target, const struct transfer_record *record,
                       struct bytes_reader *reader)
{
    int64_t expiry_ms = record_get_time(reader, target->shift_ms, KEY_MS_MAX);
    if (reader->bad || bytes_left(reader) > 0) {
        return false;
    }
    if (keyspace_lookup_write(target->keyspace, record->database, record->key) != NULL) {
        keyspace_set_expiry(target->keyspace, record->database, record->key, expiry_ms);
    }
    return true;
}

/* The result must not depend on this node's eviction policy. */
static bool set_use(struct keyspace *keyspace, const struct transfer_record *record,
                    struct bytes_reader *reader)
{
    uint8_t is_counting = bytes_get_u8(reader);
    uint64_t use = bytes_get_varint(reader);
    if (keyspace_level(keyspace) < LEVEL_SHARED_RECENCY || reader->bad || bytes_left(reader) > 0 ||
        is_counting > 1 || (is_counting && use > UINT8_MAX)) {
        return false;
    }
    if (is_counting != keyspace_counts_access(keyspace) ||
        keyspace_peek(keyspace, record->database, record->key) == NULL) {
        return true;
    }
    if (is_counting) {
        keyspace_set_frequency(keyspace, record->database, record->key, (uint8_t)use);
    } else {
        keyspace_set_idle(keyspace, record->database, record->key, use);
    }
    return true;
}

static bool merge_replies(const struct transfer_target *target,
                          const struct transfer_record *record, struct bytes_reader *reader)
{
    int64_t expiry_ms = record_get_time(reader, target->shift_ms, KEY_MS_MAX);
    return expiry_ms != KEYSPACE_NEVER &&
           retry_store_merge(target->keyspace, record->key, get_rest(reader), expiry_ms);
}

static bool merge_drops(const struct transfer_target *target, struct bytes_reader *reader)
{
    int64_t until_ms = record_get_time(reader, target->shift_ms, KEY_MS_MAX);
    if (keyspace_level(target->keyspace) < LEVEL_DROPPED_REPLIES || until_ms == KEYSPACE_NEVER ||
        bytes_left(reader) > 0) {
        return false;
    }
    retry_store_merge_drops(target->keyspace, until_ms);
    return true;
}

/* ---- Pieces ---- */

static bool set_range(const struct transfer_target *target, const struct transfer_record *record,
                      struct bytes_reader *reader)
{
    uint64_t offset = bytes_get_varint(reader);
    struct slice bytes = get_rest(reader);
    const struct item *item =
        keyspace_lookup_write(target->keyspace, record->database, record->key);
    struct value value = item == NULL ? value_of_bytes(slice_of(NULL, 0))
                                      : keyspace_item_value(target->keyspace, item);
    if (bytes.size == 0 || value.type != VALUE_TYPE_STRING || offset > value.string.size ||
        offset + bytes.size > LIMIT_BULK_BYTES) {
        return false;
    }
    (void)keyspace_set_range(target->keyspace, record->database, record->key, offset, bytes);
    return true;
}

bool apply_list_operation(struct container *container, uint8_t operation,
                          struct bytes_reader *reader, int64_t shift_ms)
{
    (void)shift_ms;
    uint64_t count = container_count(container);
    uint64_t index = bytes_get_varint(reader);
    if (operation == OPERATION_CUT) {
        uint64_t number = bytes_get_varint(reader);
        if (reader->bad || index >= count || number > count - index) {
            return false;
        }
        list_value_remove(list_value_of(container), index, number);
        return true;
    }
    struct slice element = bytes_get_slice(reader);
    if (!reader->bad && operation == OPERATION_INSERT && index <= count) {
        list_value_insert(list_value_of(container), index, element);
    } else if (!reader->bad && operation == OPERATION_REPLACE && index < count) {
        list_value_set(list_value_of(container), index, element);
    } else {
        return false;
    }
    return true;
}

/* hash_table_remove passes over a due field, which would leave the hash with a time that the source
 * no longer has. */
static void remove_field(struct container *container, struct slice field)
{
    struct hash_table *hash = hash_table_of(container);
    struct element element;
    if (!hash_table_remove(hash, field, false) &&
        elements_find(container, field, &element) != NULL) {
        hash_table_set_time(hash, field, FIELD_NEVER);
        (void)hash_table_remove(hash, field, false);
    }
}

static void remove_member(struct container *container, struct slice member)
{
    if (container->type == VALUE_TYPE_HASH) {
        remove_field(container, member);
    } else if (container->type == VALUE_TYPE_SET) {
        (void)set_remove(set_of(container), member);
    } else {
        (void)sorted_set_remove(sorted_set_of(container), member);
    }
}

static bool put_member(struct container *container, struct slice member,
                       struct bytes_reader *reader, int64_t shift_ms)
{
    const struct container_limits *limits = &container_limits_default;
    if (container->type == VALUE_TYPE_SET) {
        (void)set_add(set_of(container), member, limits);
    } else if (value_type_is_sorted(container->type)) {
        uint64_t bits = bytes_get_u64(reader);
        double score = 0;
        memcpy(&score, &bits, sizeof(score));
        if (reader->bad || isnan(score)) {
            return false;
        }
        (void)sorted_set_put(sorted_set_of(container), member, score, limits);
    } else {
        struct slice value = bytes_get_slice(reader);
        int64_t time_ms = record_get_time(reader, shift_ms, FIELD_MS_MAX);
        if (reader->bad) {
            return false;
        }
        (void)hash_table_set(hash_table_of(container), member, value, limits);
        if (time_ms != FIELD_NEVER) {
            hash_table_set_time(hash_table_of(container), member, time_ms);
        }
    }
    return true;
}

bool apply_member_operation(struct container *container, uint8_t operation,
                            struct bytes_reader *reader, int64_t shift_ms)
{
    struct slice member = bytes_get_slice(reader);
    if (!reader->bad && operation == OPERATION_REMOVE) {
        remove_member(container, member);
        return true;
    }
    return !reader->bad && operation == OPERATION_PUT &&
           put_member(container, member, reader, shift_ms);
}

static bool change_elements(const struct transfer_target *target,
                            const struct transfer_record *record, struct bytes_reader *reader)
{
    enum value_type type = get_container_type(target, reader);
    if (reader->bad) {
        return false;
    }
    const struct value_operations *operations = value_operations_of(type);
    const struct item *item =
        keyspace_lookup_write(target->keyspace, record->database, record->key);
    if (item != NULL) {
        struct value value = keyspace_item_value(target->keyspace, item);
        if (value.type != type || value.encoding != operations->large_encoding) {
            return false;
        }
    }
    struct keyspace_change change;
    struct container *container =
        keyspace_change_begin(&change, target->keyspace, record->database, record->key, type);
    container->encoding = operations->large_encoding;
    bool is_good = true;
    while (is_good && bytes_left(reader) > 0) {
        const uint8_t operation = bytes_get_u8(reader);
        is_good = (operation < OPERATION_RELEASED ||
                   keyspace_level(target->keyspace) >= LEVEL_LATER_STREAMS) &&
                  operations->apply_operation(container, operation, reader, target->shift_ms);
    }
    (void)keyspace_change_end(&change);
    return is_good;
}

/* ---- Records ---- */

static bool apply_record(const struct transfer_target *target, struct transfer_record *record)
{
    struct bytes_reader reader = bytes_reader_of(record->body);
    if (record->key.size > LIMIT_BULK_BYTES) {
        return false;
    }
    if (record->kind == RECORD_REPLIES) {
        return record->database == KEYSPACE_RETRIES && merge_replies(target, record, &reader);
    }
    if (record->kind == RECORD_DROPS) {
        return record->database == KEYSPACE_RETRIES && merge_drops(target, &reader);
    }
    if (record->database >= LIMIT_DATABASES ||
        (target->slots != NULL && !slot_set_has(target->slots, hash_slot(record->key)))) {
        return false;
    }
    if (target->row.size > 0) {
        record->database = KEYSPACE_LIBRARY;
        record->key = target->row;
    }
    if (target->is_visible) {
        (void)keyspace_lookup_write(target->keyspace, record->database, record->key);
    }
    /* The new value lacks the due fields, and clients must still hear of their expiry. */
    if (target->is_visible && record->kind == RECORD_CONTAINER &&
        keyspace_level(target->keyspace) >= LEVEL_EXACT_LENDING) {
        keyspace_remove_due_at(target->keyspace, record->database, record->key);
    }
    switch (record->kind) {
    case RECORD_STRING:
        return set_string(target, record, &reader);
    case RECORD_CONTAINER:
        return set_container_key(target, record, &reader);
    case RECORD_DELETE:
        if (record->body.size == 0) {
            (void)keyspace_delete(target->keyspace, record->database, record->key);
        }
        return record->body.size == 0;
    case RECORD_EXPIRY:
        return set_expiry(target, record, &reader);
    case RECORD_RANGE:
        return set_range(target, record, &reader);
    case RECORD_ELEMENTS:
        return change_elements(target, record, &reader);
    case RECORD_USE:
        return set_use(target->keyspace, record, &reader);
    default:
        return false;
    }
}

static enum result apply_records(const struct transfer_target *target, struct slice records)
{
    struct bytes_reader reader = bytes_reader_of(records);
    while (bytes_left(&reader) > 0 && !reader.bad) {
        struct transfer_record batch[KEYSPACE_PREFETCH_MAX];
        struct keyspace_prefetch prefetch;
        uint32_t count = 0;
        prefetch.count = 0;
        for (; count < KEYSPACE_PREFETCH_MAX && bytes_left(&reader) > 0; count++) {
            batch[count] = record_get(&reader);
            if (reader.bad) {
                break;
            }
            keyspace_prefetch_add(&prefetch, target->keyspace, batch[count].database,
                                  batch[count].key);
        }
        keyspace_prefetch_items(&prefetch);
        for (uint32_t i = 0; i < count; i++) {
            if (!apply_record(target, &batch[i])) {
                return RESULT_CORRUPT;
            }
        }
        keyspace_pause_for_watcher(target->keyspace);
    }
    return reader.bad ? RESULT_CORRUPT : RESULT_OK;
}

enum result transfer_apply(const struct transfer_target *target, struct slice records)
{
    bool is_import = target->slots != NULL && keyspace_level(target->keyspace) >= LEVEL_HELD_EXPIRY;
    if (!is_import && !target->is_in_pieces) {
        return apply_records(target, records);
    }
    keyspace_suspend_expiry(target->keyspace, true);
    enum result result = apply_records(target, records);
    keyspace_suspend_expiry(target->keyspace, false);
    return result;
}
