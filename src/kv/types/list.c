/* list.c -- lists of either form: see list.h, and list_internal.h for the forms. A list is encoded
 * as its elements from head to tail, each a slice.
 */
#include "kv/types/list.h"

#include "base/assert.h"
#include "base/cell.h"
#include "base/hash.h"
#include "base/limits.h"
#include "kv/container_type.h"
#include "kv/types/list_internal.h"

static const struct container *container_of_list(const struct list_value *list)
{
    return (const struct container *)(const void *)list;
}

/* ---- Changes ---- */

/* Replaces number elements (0 or 1) at index with one, without a note. */
static void put(struct list_value *list, uint64_t index, uint32_t number, struct slice text)
{
    struct list_element element;
    list_element_init(&element, text);
    if (list->head == NULL && list_pack_put(list, index, number, &element)) {
        return;
    }
    (number == 0 ? list_chain_insert : list_chain_set)(list, index, &element);
}

void list_value_push(struct list_value *list, bool at_head, struct slice element)
{
    container_note(&list->container, at_head ? CONTAINER_PUSH_HEAD : CONTAINER_ADD, 0, element,
                   slice_of(NULL, 0));
    put(list, at_head ? 0 : list->container.count, 0, element);
}

void list_value_insert(struct list_value *list, uint64_t index, struct slice element)
{
    ASSERT(index <= list->container.count);
    container_note(&list->container, CONTAINER_INSERT, index, element, slice_of(NULL, 0));
    put(list, index, 0, element);
}

void list_value_set(struct list_value *list, uint64_t index, struct slice element)
{
    ASSERT(index < list->container.count);
    container_note(&list->container, CONTAINER_SET, index, element, slice_of(NULL, 0));
    put(list, index, 1, element);
}

static void note_removal(struct list_value *list, uint64_t index, uint64_t number)
{
    uint8_t text[sizeof(uint64_t)];
    bytes_set_u64(text, number);
    container_note(&list->container, CONTAINER_REMOVE_AT, index, slice_of(NULL, 0),
                   slice_of(text, sizeof(text)));
}

void list_value_remove(struct list_value *list, uint64_t index, uint64_t number)
{
    ASSERT(number <= list->container.count && index <= list->container.count - number);
    note_removal(list, index, number);
    if (number > 0) {
        (list->head == NULL ? list_pack_remove : list_chain_remove)(list, index, number);
    }
}

/* ---- Reading ---- */

uint64_t list_value_seek_steps(const struct list_value *list, uint64_t index)
{
    /* The layout differs between nodes, so this assumes half-full chunks. */
    enum { CHUNK_STEPS = 2 };
    const struct container *container = container_of_list(list);
    uint64_t count = container_count(container);
    uint64_t distance = index < count / 2 ? index : count - index;
    uint64_t per_chunk = count * (CHUNK_ROW_BYTES_MAX / 2) / (container_text_bytes(container) + 1);
    per_chunk = per_chunk < CHUNK_ELEMENTS_MAX / 2 ? per_chunk : CHUNK_ELEMENTS_MAX / 2;
    return distance / (per_chunk + 1) * CHUNK_STEPS + (index == 0 ? 0 : per_chunk);
}

/* Takes a walk to a position in tokens, which are count. */
static void enter(struct list_walk *walk, const uint8_t *tokens, uint32_t count, uint32_t position)
{
    _Static_assert(LIST_WALK_OFFSETS >= (int)CHUNK_ELEMENTS_MAX, "one for each element");
    if (!walk->is_backward) {
        walk->at = position == 0 ? tokens : tokens + list_tokens_size(tokens, position);
        walk->left_here = count - position;
        return;
    }
    /* Tokens can only be read forwards, so a backward walk finds their offsets in advance. */
    uint32_t offset = 0;
    for (uint32_t i = 0; i < position; i++) {
        walk->offsets[i] = (uint16_t)offset;
        offset += element_size(tokens + offset);
    }
    walk->offsets[position] = (uint16_t)offset;
    walk->at = tokens;
    walk->left_here = position + 1;
}

static void enter_chunk(struct list_walk *walk, struct chunk *chunk, uint32_t position)
{
    walk->chunk = chunk;
    enter(walk, chunk->bytes + chunk->start, chunk->count, position);
}

void list_walk_begin(struct list_walk *walk, const struct list_value *list, uint64_t index,
                     bool is_backward)
{
    const struct container_pack *pack = list_pack_of(container_of_list(list));
    uint64_t count = container_count(container_of_list(list));
    ASSERT(index < count);
    walk->is_backward = is_backward;
    walk->left = is_backward ? index + 1 : count - index;
    if (pack != NULL) {
        walk->chunk = NULL;
        enter(walk, pack->bytes, (uint32_t)count, (uint32_t)index);
    } else {
        uint32_t position = 0;
        struct chunk *chunk = list_chain_find(list, index, &position);
        enter_chunk(walk, chunk, position);
    }
}

bool list_walk_next(struct list_walk *walk, struct slice *out)
{
    if (walk->left == 0) {
        return false;
    }
    if (walk->left_here == 0) {
        struct chunk *chunk = walk->is_backward ? walk->chunk->previous : walk->chunk->next;
        enter_chunk(walk, chunk, walk->is_backward ? chunk->count - 1u : 0);
    }
    walk->left--;
    walk->left_here--;
    const uint8_t *token = walk->at;
    if (walk->is_backward) {
        token += walk->offsets[walk->left_here];
    } else {
        walk->at += element_size(token);
    }
    *out = element_text(token, &walk->scratch);
    return true;
}

void list_walk_remove(struct list_walk *walk, struct list_value *list)
{
    uint64_t index = walk->is_backward ? walk->left : list->container.count - walk->left - 1;
    struct chunk *chunk = walk->chunk;
    note_removal(list, index, 1);
    if (chunk == NULL) {
        list_pack_remove(list, index, 1);
        if (walk->left > 0) {
            list_walk_begin(walk, list, index - walk->is_backward, walk->is_backward);
        }
        return;
    }
    struct chunk *previous = chunk->previous;
    if (!walk->is_backward && previous != NULL && previous->previous != NULL) {
        /* A cut joins a chunk only with the next one, which this walk had not thinned out yet. */
        (void)list_chain_join(list, previous->previous);
    }
    uint32_t position = walk->is_backward ? walk->left_here : chunk->count - walk->left_here - 1;
    chunk = list_chain_cut(list, chunk, position, 1);
    if (walk->left == 0) {
        return;
    }
    if (!walk->is_backward) {
        enter_chunk(walk, chunk, position);
    } else if (position > 0) {
        walk->chunk = chunk; /* the offsets before the cut still hold */
        walk->at = chunk->bytes + chunk->start;
    } else {
        enter_chunk(walk, previous, previous->count - 1u);
    }
}

/* ---- As a container ---- */

static struct container *create(uint64_t hash_seed)
{
    (void)hash_seed;
    struct list_value *list = cell_alloc_zeroed(sizeof(*list));
    list->container.head.type = VALUE_TYPE_LIST;
    list->container.head.encoding = VALUE_ENCODING_QUICKLIST;
    list->container.bytes = sizeof(*list);
    return &list->container.head;
}

static void encode(const struct container *container, uint64_t first, uint64_t end, struct buf *out)
{
    ASSERT(first == 0 && end == container_count(container));
    const struct container_pack *pack = list_pack_of(container);
    uint8_t *to = buf_reserve(out, container_text_bytes(container));
    if (pack != NULL) {
        list_tokens_write_row(pack->bytes, (uint32_t)end, to);
    } else {
        for (const struct chunk *chunk = list_value_of_const(container)->head; chunk != NULL;
             chunk = chunk->next) {
            list_tokens_write_row(chunk->bytes + chunk->start, chunk->count, to);
            to += chunk->row_bytes;
        }
    }
    buf_commit(out, container_text_bytes(container));
}

static enum result decode(struct container *container, struct bytes_reader *reader, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) {
        struct slice element = bytes_get_slice(reader);
        if (reader->bad || element.size > LIMIT_BULK_BYTES) {
            return RESULT_CORRUPT;
        }
        list_value_push(list_value_of(container), false, element);
    }
    return RESULT_OK;
}

static void note_added(struct list_value *list, const uint8_t *tokens, uint64_t count)
{
    struct element_scratch scratch;
    for (; count > 0; count--, tokens += element_size(tokens)) {
        container_note(&list->container, CONTAINER_ADD, 0, element_text(tokens, &scratch),
                       slice_of(NULL, 0));
    }
}

static void copy(struct container *container, const struct container *from)
{
    struct list_value *list = list_value_of(container);
    if (list_pack_of(from) != NULL) {
        list_pack_copy(list, from);
        note_added(list, list->pack->bytes, container_count(from));
    } else {
        for (const struct chunk *chunk = list_value_of_const(from)->head; chunk != NULL;
             chunk = chunk->next) {
            list_chain_add_copy(list, chunk->bytes + chunk->start, list_chunk_load(chunk),
                                list->tail);
            note_added(list, list->tail->bytes, chunk->count);
        }
    }
    list->container.count = container_count(from);
    list->container.text_bytes = container_text_bytes(from);
}

static bool free_some(struct container *container, uint32_t elements_max)
{
    struct list_value *list = list_value_of(container);
    for (uint32_t freed = 0; list->head != NULL; list_chunk_drop(list, list->head)) {
        if (freed >= elements_max) {
            return false;
        }
        freed += list->head->count;
        list->container.count -= list->head->count;
    }
    list_pack_free(list);
    cell_free(list, sizeof(*list));
    return true;
}

static struct container *relocate(struct container *container)
{
    return cell_compact(container, sizeof(struct list_value));
}

uint64_t list_digest(const struct container *container)
{
    struct buf bytes = {0};
    bytes_put_u8(&bytes, (uint8_t)container->encoding);
    bytes_put_varint(&bytes, container_count(container));
    encode(container, 0, container_count(container), &bytes);
    uint64_t digest = hash_bytes(CONTAINER_DIGEST_SEED, buf_slice(&bytes));
    buf_deinit(&bytes);
    return digest;
}

const struct container_operations list_operations = {.create = create,
                                                     .encode = encode,
                                                     .decode = decode,
                                                     .copy = copy,
                                                     .free_some = free_some,
                                                     .open = list_pack_open,
                                                     .close = list_pack_close,
                                                     .relocate = relocate,
                                                     .compact = list_chunk_compact};
