/* large_value.c -- see large_value.h. Streams and blocks have files of their own. */
#include "command/transfer/large_value.h"

#include "base/assert.h"
#include "command/value_types.h"
#include "kv/types/container_types.h"
#include "kv/types/hash_table.h"
#include "kv/types/list.h"

enum {
    RANGE_BYTES_MAX = 16 * 1024,
    TOUCHED_KEPT_BYTES = 256,
    /* An element counts as at least this much when deciding whether a value is large. */
    ELEMENT_BYTES_MIN = 64,
    SEEK_STEPS_PER_WORK = 32,
};

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* ---- Strings ---- */

/* Returns how many of the bytes it has put into one record. */
static size_t put_range(struct large_value *large, uint64_t offset, struct slice bytes)
{
    size_t size = smaller(bytes.size, smaller(RANGE_BYTES_MAX, large->queue->step_bytes));
    bytes_put_varint(&large->queue->body, offset);
    buf_append(&large->queue->body, bytes.bytes, size);
    record_queue_add(large->queue, RECORD_RANGE, large->database, large->key);
    return size;
}

static uint64_t find_string_end(const struct value *value)
{
    return value->string.size;
}

static bool send_string(struct large_value *large, const struct value *value)
{
    const struct slice text = value->string;
    while (large->position < text.size && !record_queue_is_full(large->queue)) {
        uint64_t at = large->position;
        large->position += put_range(large, at, slice_of(text.bytes + at, text.size - at));
    }
    return large->position == text.size;
}

static bool follow_string(struct large_value *large, const struct mutation *mutation)
{
    struct slice bytes = mutation->bytes;
    uint64_t offset =
        (uint64_t)mutation->number - (mutation->kind == MUTATION_APPEND ? bytes.size : 0);
    uint64_t end = smaller(offset + bytes.size, large->position);
    for (uint64_t at = offset; at < end;) {
        at += put_range(large, at, slice_of(bytes.bytes + (at - offset), end - at));
    }
    return offset + bytes.size > large->position;
}

const struct large_operations large_string = {
    .find_end = find_string_end, .send = send_string, .on_mutation = follow_string};

/* ---- Lists ---- */

static bool send_list(struct large_value *large, const struct value *value)
{
    const struct container *container = value->container;
    if (large->position < container_count(container)) {
        struct list_walk walk;
        struct slice element;
        list_walk_begin(&walk, list_value_of_const(container), large->position, false);
        while (!record_queue_is_full(large->queue) && list_walk_next(&walk, &element)) {
            struct buf *out = large_value_operation(large, OPERATION_INSERT);
            bytes_put_varint(out, large->position++);
            bytes_put_slice(out, element);
        }
    }
    return large->position == container_count(container);
}

/* The target has to walk to the index, which takes long in the middle of a list. */
static struct buf *list_operation(struct large_value *large, const struct element_change *change,
                                  enum record_operation operation, uint64_t index)
{
    struct buf *out = large_value_operation(large, operation);
    bytes_put_varint(out, index);
    large->queue->body_work +=
        list_value_seek_steps(list_value_of_const(change->container), index) / SEEK_STEPS_PER_WORK;
    return out;
}

static bool follow_list(struct large_value *large, const struct element_change *change)
{
    uint64_t index =
        change->kind == CONTAINER_ADD ? container_count(change->container) : change->index;
    bool is_insertion = change->kind != CONTAINER_SET && change->kind != CONTAINER_REMOVE_AT;
    if (index >= large->position + is_insertion) {
        return true;
    }
    if (is_insertion) {
        bytes_put_slice(list_operation(large, change, OPERATION_INSERT, index), change->element);
        large->position++;
    } else if (change->kind == CONTAINER_SET) {
        bytes_put_slice(list_operation(large, change, OPERATION_REPLACE, index), change->element);
    } else {
        uint64_t count = smaller(bytes_read_u64(change->value.bytes), large->position - index);
        bytes_put_varint(list_operation(large, change, OPERATION_CUT, index), count);
        large->position -= count;
    }
    return true;
}

const struct large_operations large_list = {.send = send_list, .on_element = follow_list};

/* ---- Hashes, sets and sorted sets ---- */

static void put_element(struct large_value *large, const struct container *container,
                        const struct element *element)
{
    struct buf *out = large_value_operation(large, OPERATION_PUT);
    bytes_put_slice(out, element->member);
    if (large->type == VALUE_TYPE_HASH) {
        const struct field_expiry *times = hash_table_expiry(hash_table_of_const(container));
        int64_t time_ms = times == NULL ? FIELD_NEVER : field_expiry_get(times, element->member);
        bytes_put_slice(out, element->value);
        record_put_time(out, time_ms);
        large->queue->body_work +=
            time_ms == FIELD_NEVER ? 0 : value_operations_of(VALUE_TYPE_ZSET)->element_work;
    } else if (value_type_is_sorted(large->type)) {
        uint64_t bits = 0;
        memcpy(&bits, &element->score, sizeof(bits));
        bytes_put_u64(out, bits);
    }
}

static bool send_members(struct large_value *large, const struct value *value)
{
    const struct container *container = value->container;
    struct element element;
    DEBUG_ASSERT(large->position <= container_count(container));
    while (large->position < container_count(container) && !record_queue_is_full(large->queue)) {
        const struct element *next = elements_at(container, large->position++, &element);
        if (!large->skips_due_fields || large->type != VALUE_TYPE_HASH ||
            hash_table_is_living(hash_table_of_const(container), next->member)) {
            put_element(large, container, next);
        }
    }
    return large->position == container_count(container);
}

/* Both sides add at the end, and fill a gap with their last element. So the target first gets the
 * source's last element, unless it has that already. */
static bool follow_members(struct large_value *large, const struct element_change *change)
{
    const struct container *container = change->container;
    uint64_t count = container_count(container);
    struct element element = {.member = change->element, .value = change->value};
    if (change->kind == CONTAINER_ADD) {
        if (large->position == count) {
            if (value_type_is_sorted(large->type)) {
                DEBUG_ASSERT(change->value.size == sizeof(element.score));
                memcpy(&element.score, change->value.bytes, sizeof(element.score));
            }
            put_element(large, container, &element);
            large->position++;
        }
    } else if (change->kind != CONTAINER_REMOVE) {
        bytes_put_slice(&large->touched, change->element);
    } else if (elements_position(container, change->element) < large->position) {
        if (large->position < count) {
            put_element(large, container, elements_at(container, count - 1, &element));
        } else {
            large->position--;
        }
        bytes_put_slice(large_value_operation(large, OPERATION_REMOVE), change->element);
    }
    return true;
}

/* A note does not say whether a field keeps its time, so members are read after the change. */
static bool send_touched_members(struct large_value *large, const struct mutation *mutation)
{
    const struct container *container = mutation->value->container;
    struct bytes_reader reader = bytes_reader_of(buf_slice(&large->touched));
    while (bytes_left(&reader) > 0) {
        struct element element;
        uint64_t position = elements_position(container, bytes_get_slice(&reader));
        if (position < large->position) {
            put_element(large, container, elements_at(container, position, &element));
        }
    }
    return false;
}

const struct large_operations large_members = {
    .send = send_members, .on_element = follow_members, .on_mutation = send_touched_members};

/* ---- All types ---- */

/* The compact encodings keep an order that only the whole value carries. */
bool large_value_is_above(const struct value *value, uint64_t bytes)
{
    if (value->container == NULL) {
        return value->encoding == VALUE_ENCODING_RAW && value->string.size > bytes;
    }
    return value->encoding != VALUE_ENCODING_LISTPACK && value->encoding != VALUE_ENCODING_INTSET &&
           (container_data_bytes(value->container) > bytes ||
            container_count(value->container) * ELEMENT_BYTES_MIN > bytes);
}

void large_value_begin(struct large_value *large, const struct value *value)
{
    large->type = value->type;
    record_queue_add(large->queue, RECORD_DELETE, large->database, large->key);
}

void large_value_deinit(struct large_value *large)
{
    buf_deinit(&large->touched);
    buf_deinit(&large->stream.group);
    buf_deinit(&large->stream.consumer);
    buf_deinit(&large->stream.receipt.key);
}

bool large_value_send(struct large_value *large, const struct value *value)
{
    const bool is_done = value_operations_of(large->type)->large->send(large, value);
    large_value_end_record(large);
    return is_done;
}

bool large_value_on_element(struct large_value *large, const struct element_change *change)
{
    return value_operations_of(large->type)->large->on_element(large, change);
}

bool large_value_on_mutation(struct large_value *large, const struct mutation *mutation)
{
    const struct large_operations *operations = value_operations_of(large->type)->large;
    const bool has_more =
        operations->on_mutation != NULL && operations->on_mutation(large, mutation);
    buf_clear_and_shrink(&large->touched, TOUCHED_KEPT_BYTES);
    large_value_end_record(large);
    return has_more;
}
