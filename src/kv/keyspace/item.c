/* item.c -- layout of items: see item.h. */
#include "kv/keyspace/item.h"

#include "base/assert.h"
#include "base/cell.h"
#include "base/limits.h"
#include "base/pause.h"
#include "kv/container_parts.h"
#include "kv/types/container_types.h"

_Static_assert(VALUE_TYPE_COUNT <= 16, "an item has four bits for its type");

/* The fields of a stub's word, above its lowest bit. A value with more memory than its field can
 * hold has 0 there, and counts by its data bytes. */
enum {
    STUB_ENCODING_SHIFT = 1,
    STUB_COUNT_SHIFT = 5,
    STUB_COUNT_MAX = (1 << 21) - 1,
    STUB_MEMORY_SHIFT = 26,
    STUB_MEMORY_MAX = (1 << 15) - 1,
    STUB_MEMORY_UNIT = 8,
    STUB_BYTES_SHIFT = 41,
};

static size_t item_size(const struct item *item)
{
    return sizeof(*item) + item_word_offset(item) + item->key_size +
           (item->is_boxed ? sizeof(uint64_t) : item->inline_size);
}

static uint8_t *word_at(struct item *item)
{
    ASSERT(item->is_boxed);
    return item->body + item_word_offset(item);
}

static uint8_t *key_at(struct item *item)
{
    return item->body + item_word_offset(item) + (item->is_boxed ? sizeof(uint64_t) : 0);
}

static uint8_t *inline_at(struct item *item)
{
    return key_at(item) + item->key_size;
}

static void set_word(struct item *item, const void *pointer)
{
    memcpy(word_at(item), &pointer, sizeof(pointer));
}

static bool needs_box(const struct value *value)
{
    return value->encoding != VALUE_ENCODING_INT && value->string.size > ITEM_INLINE_BYTES_MAX;
}

/* Describes how key and value lie; no box, no inline value yet. */
static void describe(struct item *header, struct slice key, const struct value *value,
                     bool is_volatile)
{
    ASSERT(key.size <= LIMIT_BULK_BYTES);
    memset(header, 0, sizeof(*header));
    header->type = (uint64_t)value->type & 0xf;
    header->encoding = (uint64_t)value->encoding & 0x7;
    header->key_size = (uint32_t)key.size & 0x3fffffffu;
    header->is_volatile = is_volatile;
}

static struct item *item_alloc(const struct item *header)
{
    struct item *item = cell_alloc(cell_size(item_size(header)));
    *item = *header;
    return item;
}

static void copy_bytes(uint8_t *to, struct slice from)
{
    if (from.size > 0) {
        memcpy(to, from.bytes, from.size);
    }
}

static size_t inline_size_of(const struct value *value)
{
    if (value->encoding != VALUE_ENCODING_INT) {
        return value->string.size;
    }
    int64_t integer = value->integer;
    return integer == (int16_t)integer   ? sizeof(int16_t)
           : integer == (int32_t)integer ? sizeof(int32_t)
                                         : sizeof(int64_t);
}

/* The item's inline_size is already that of the value. */
static void put_inline(struct item *item, const struct value *value)
{
    uint8_t *at = inline_at(item);
    if (value->encoding != VALUE_ENCODING_INT) {
        copy_bytes(at, value->string);
    } else if (item->inline_size == sizeof(int16_t)) {
        memcpy(at, &(int16_t){(int16_t)value->integer}, sizeof(int16_t));
    } else if (item->inline_size == sizeof(int32_t)) {
        memcpy(at, &(int32_t){(int32_t)value->integer}, sizeof(int32_t));
    } else {
        memcpy(at, &value->integer, sizeof(int64_t));
    }
}

static int64_t get_integer(const uint8_t *at, size_t size)
{
    union {
        int16_t small;
        int32_t medium;
        int64_t large;
    } integer;
    if (size == sizeof(int16_t)) {
        memcpy(&integer, at, sizeof(int16_t));
        return integer.small;
    }
    if (size == sizeof(int32_t)) {
        memcpy(&integer, at, sizeof(int32_t));
        return integer.medium;
    }
    memcpy(&integer, at, sizeof(int64_t));
    return integer.large;
}

struct item *item_create(struct slice key, const struct value *value, bool is_volatile)
{
    if (needs_box(value)) {
        ASSERT(value->type == VALUE_TYPE_STRING);
        ASSERT(value->encoding == VALUE_ENCODING_RAW);
        struct item_box *box = item_box_create(value->string.size);
        pause_move(box->bytes, value->string);
        return item_create_boxed(key, box, is_volatile);
    }
    struct item header;
    describe(&header, key, value, is_volatile);
    header.inline_size = inline_size_of(value) & 0xff;
    struct item *item = item_alloc(&header);
    put_inline(item, value);
    copy_bytes(key_at(item), key);
    return item;
}

/* Makes an item whose word is a pointer. */
static struct item *create_pointing(struct slice key, enum value_type type, const void *pointer,
                                    bool is_volatile)
{
    struct value value = {.type = type, .encoding = VALUE_ENCODING_RAW};
    struct item header;
    describe(&header, key, &value, is_volatile);
    header.is_boxed = true;
    struct item *item = item_alloc(&header);
    set_word(item, pointer);
    copy_bytes(key_at(item), key);
    return item;
}

struct item *item_create_boxed(struct slice key, struct item_box *box, bool is_volatile)
{
    return create_pointing(key, VALUE_TYPE_STRING, box, is_volatile);
}

struct item *item_create_container(struct slice key, struct container *container, bool is_volatile)
{
    ASSERT(container->type != VALUE_TYPE_STRING);
    return create_pointing(key, container->type, container, is_volatile);
}

static void set_dropped_parts(struct item *item, const struct dropped_parts *dropped)
{
    set_word(item, (const uint8_t *)dropped + 1);
    item_set_flag(item, ITEM_HAS_DROPPED_PARTS, true);
}

struct item *item_create_stub(struct slice key, enum value_type type, struct dropped_parts *dropped,
                              bool is_volatile)
{
    struct item *item = create_pointing(key, type, NULL, is_volatile);
    set_dropped_parts(item, dropped);
    return item;
}

struct dropped_parts *item_dropped_parts(const struct item *item)
{
    uint8_t *word = NULL;
    if (!item_has_flag(item, ITEM_HAS_DROPPED_PARTS)) {
        return NULL;
    }
    memcpy(&word, item->body + item_word_offset(item), sizeof(word));
    return (struct dropped_parts *)(void *)(word - 1);
}

void item_load_parts(struct item *item, struct container *container)
{
    container_parts_of(container)->is_stored = true;
    dropped_parts_free(item_dropped_parts(item), true);
    item_set_container(item, container);
}

struct item *item_remake(struct item *item, struct slice key, bool is_volatile)
{
    struct item header = *item;
    header.key_size = (uint32_t)key.size & 0x3fffffffu;
    header.is_volatile = is_volatile;
    struct item *copy = item_alloc(&header);
    if (item->is_boxed) {
        memcpy(word_at(copy), word_at(item), sizeof(uint64_t));
    } else {
        copy_bytes(inline_at(copy), slice_of(inline_at(item), item->inline_size));
    }
    copy_bytes(key_at(copy), key);
    return copy;
}

bool item_copy_to(const struct item *item, void *memory, size_t size)
{
    const bool fits = !item->is_boxed && item_size(item) <= size;
    if (fits) {
        memcpy(memory, item, item_size(item));
    }
    return fits;
}

void item_free_shell(struct item *item)
{
    cell_free(item, item_size(item));
}

static void free_value(struct item *item)
{
    struct item_box *box = item_box(item);
    if (box != NULL) {
        cell_free(box, item_box_bytes(box));
    }
    container_free(item_container(item));
    dropped_parts_free(item_dropped_parts(item), false);
}

void item_free(struct item *item)
{
    free_value(item);
    item_free_shell(item);
}

/* One of another size gets a box of its own, so that no memory is held for what was there. */
static bool overwrite_boxed(struct item *item, struct slice bytes)
{
    struct item_box *box = item_box(item);
    if (box == NULL || box->size != bytes.size) {
        return false;
    }
    pause_move(box->bytes, bytes);
    return true;
}

bool item_overwrite(struct item *item, const struct value *value)
{
    ASSERT(value->type == VALUE_TYPE_STRING);
    if (needs_box(value)) {
        return overwrite_boxed(item, value->string);
    }
    if (item->is_boxed) {
        return false;
    }
    size_t old_size = item_size(item);
    size_t inline_size = inline_size_of(value);
    if (inline_size != item->inline_size &&
        cell_size(old_size - item->inline_size + inline_size) != cell_size(old_size)) {
        return false;
    }
    /* Writing single bytes of the header would stall the next read of its words. */
    if (inline_size != item->inline_size || item->encoding != value->encoding) {
        item->inline_size = inline_size & 0xff;
        item->encoding = (uint64_t)value->encoding & 0x7;
    }
    put_inline(item, value);
    return true;
}

inline struct value item_value(const struct item *item)
{
    struct value value = {.type = (enum value_type)item->type,
                          .encoding = (enum value_encoding)item->encoding};
    const uint8_t *at = item->body + item_word_offset(item);
    if (item->type != VALUE_TYPE_STRING) {
        value.container = item_container(item);
        value.encoding = value.container->encoding;
    } else if (item->is_boxed) {
        const struct item_box *box = item_box(item);
        value.string = slice_of(box->bytes, box->size);
    } else if (item->encoding == VALUE_ENCODING_INT) {
        value.integer = get_integer(at + item->key_size, item->inline_size);
    } else {
        value.string = slice_of(at + item->key_size, item->inline_size);
    }
    return value;
}

uint8_t *item_bytes(struct item *item)
{
    return item->is_boxed ? item_box(item)->bytes : inline_at(item);
}

size_t item_value_memory(const struct item *item)
{
    const struct container *container = item_container(item);
    const struct item_box *box = item_box(item);
    return container != NULL ? container_memory(container)
           : box != NULL     ? cell_size(item_box_bytes(box))
                             : 0;
}

size_t item_memory(const struct item *item)
{
    return cell_size(item_size(item)) + item_value_memory(item);
}

/* The pointer that is the item's word; NULL for a stub. */
static void *pointer_of(const struct item *item)
{
    void *pointer = NULL;
    memcpy(&pointer, item->body + item_word_offset(item), sizeof(pointer));
    return item_is_stub(item) ? NULL : pointer;
}

struct item_facts item_facts(const struct item *item)
{
    struct item_facts facts = {.type = (enum value_type)item->type,
                               .encoding = (enum value_encoding)item->encoding};
    if (!item->is_boxed) {
        facts.bytes = item->encoding == VALUE_ENCODING_INT ? 0 : item->inline_size;
    } else if (item_has_flag(item, ITEM_HAS_DROPPED_PARTS)) {
        const struct dropped_parts *dropped = item_dropped_parts(item);
        facts.encoding = dropped->encoding;
        facts.count = dropped->count;
        facts.bytes = dropped->data_bytes;
    } else if (item_is_stub(item)) {
        uint64_t word;
        memcpy(&word, item->body + item_word_offset(item), sizeof(word));
        facts.encoding = (enum value_encoding)(word >> STUB_ENCODING_SHIFT & 0xf);
        facts.count = word >> STUB_COUNT_SHIFT & STUB_COUNT_MAX;
        facts.bytes = word >> STUB_BYTES_SHIFT;
    } else if (item->type == VALUE_TYPE_STRING) {
        facts.bytes = item_box(item)->size;
    } else {
        const struct container *container = item_container(item);
        facts.encoding = container->encoding;
        facts.count = container_count(container);
        facts.bytes = container_data_bytes(container);
    }
    return facts;
}

void item_make_stub(struct item *item)
{
    const struct item_facts facts = item_facts(item);
    const uint64_t memory = item_value_memory(item) / STUB_MEMORY_UNIT;
    ASSERT(facts.bytes <= UINT64_MAX >> STUB_BYTES_SHIFT && facts.count <= STUB_COUNT_MAX);
    const uint64_t word = 1 | (uint64_t)facts.encoding << STUB_ENCODING_SHIFT |
                          facts.count << STUB_COUNT_SHIFT | facts.bytes << STUB_BYTES_SHIFT |
                          (memory <= STUB_MEMORY_MAX ? memory : 0) << STUB_MEMORY_SHIFT;
    struct container_parts *parts = item_parts(item);
    struct dropped_parts *dropped = parts == NULL ? NULL : container_parts_drop(parts);
    /* Other code must not see the item while its container is half freed. */
    struct pause_scope *scope = pause_enter(NULL);
    free_value(item);
    (void)pause_enter(scope);
    if (dropped == NULL) {
        memcpy(word_at(item), &word, sizeof(word));
    } else {
        dropped->data_bytes = (uint32_t)facts.bytes;
        set_dropped_parts(item, dropped);
    }
}

uint64_t item_dropped_memory(const struct item *item)
{
    uint64_t word = 0;
    if (item_has_flag(item, ITEM_HAS_DROPPED_PARTS)) {
        return item_dropped_parts(item)->memory_bytes;
    }
    if (!item_is_stub(item)) {
        return item_parts(item) == NULL ? 0 : item_parts(item)->cold.cold_bytes;
    }
    memcpy(&word, item->body + item_word_offset(item), sizeof(word));
    const uint64_t memory = word >> STUB_MEMORY_SHIFT & STUB_MEMORY_MAX;
    return memory != 0 ? memory * STUB_MEMORY_UNIT : word >> STUB_BYTES_SHIFT;
}

void item_set_box(struct item *item, struct item_box *box)
{
    set_word(item, box);
}

uint64_t item_data_bytes(const struct item *item)
{
    enum { KEY_BYTES = 48 }; /* header and bucket; part of the replicated behaviour */
    return KEY_BYTES + (uint64_t)item->key_size + item_facts(item).bytes;
}

struct container *item_container(const struct item *item)
{
    return item->type == VALUE_TYPE_STRING ? NULL : pointer_of(item);
}

struct container_parts *item_parts(const struct item *item)
{
    const struct container *container = item_container(item);
    return container == NULL ? NULL : container_parts_of(container);
}

void item_set_container(struct item *item, struct container *container)
{
    ASSERT(item->type == container->type);
    set_word(item, container);
    item_set_flag(item, ITEM_HAS_DROPPED_PARTS, false);
}

struct item_box *item_box(const struct item *item)
{
    return item->is_boxed && item->type == VALUE_TYPE_STRING ? pointer_of(item) : NULL;
}

/* Rounds up to one of four sizes in each doubling, at most 1 MiB apart. These are the size classes
 * of jemalloc, so a growing string never has more room than in Redis. Every size up to the result
 * has the same result, which is why a box need not store its capacity. */
static size_t with_room(size_t bytes)
{
    enum { STEP_BITS_MAX = 20 };
    int bits = 63 - __builtin_clzll(bytes - 1) - 2;
    size_t step = (size_t)1 << (bits < STEP_BITS_MAX ? bits : STEP_BITS_MAX);
    return (bytes + step - 1) & ~(step - 1);
}

size_t item_box_bytes(const struct item_box *box)
{
    size_t bytes = sizeof(*box) + box->size;
    return box->has_room ? with_room(bytes) : bytes;
}

struct item_box *item_box_create(uint64_t size)
{
    ASSERT(size > ITEM_INLINE_BYTES_MAX && size <= INT32_MAX);
    struct item_box *box = cell_alloc(sizeof(*box) + size);
    *box = (struct item_box){.size = size & INT32_MAX};
    return box;
}

uint8_t *item_extend_box(struct item *item, uint64_t size)
{
    struct item_box *box = item_box(item);
    ASSERT(size > box->size && size <= INT32_MAX);
    size_t old_bytes = item_box_bytes(box);
    size_t bytes = with_room(sizeof(*box) + size);
    if (bytes != old_bytes) {
        box = cell_resize(box, old_bytes, bytes);
        set_word(item, box);
    }
    memset(box->bytes + box->size, 0, size - box->size);
    *box = (struct item_box){.size = size & INT32_MAX, .has_room = true};
    return box->bytes;
}

void item_truncate_box(struct item *item, uint64_t size)
{
    struct item_box *box = item_box(item);
    ASSERT(size > ITEM_INLINE_BYTES_MAX && size <= box->size);
    size_t old_bytes = item_box_bytes(box);
    box->size = size & INT32_MAX;
    if (item_box_bytes(box) != old_bytes) {
        set_word(item, cell_resize(box, old_bytes, item_box_bytes(box)));
    }
}

void item_compact_box(struct item *item)
{
    struct item_box *box = item_box(item);
    if (box != NULL) {
        set_word(item, cell_compact(box, item_box_bytes(box)));
    }
}

struct item *item_compact(struct item *item)
{
    item_compact_box(item);
    return cell_compact(item, cell_size(item_size(item)));
}
