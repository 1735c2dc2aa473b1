/* list_chain.c -- changes to the elements of a list in chunks.
 *
 * A chunk has its spare room at either end: taking from the head only moves `start`, and taking
 * from the tail walks over one chunk. An element that does not fit beside others has a chunk of its
 * own.
 */
#include "kv/types/list_internal.h"
#include "kv/types/list_parts.h"

static uint32_t lone_bytes = UINT32_MAX;

void list_set_lone_bytes(uint32_t bytes)
{
    lone_bytes = bytes;
}

static bool is_lone(struct list_load load)
{
    return load.count == 1 && load.row_bytes >= lone_bytes;
}

bool list_may_combine(struct list_load first, struct list_load second)
{
    return first.count + second.count <= CHUNK_ELEMENTS_MAX &&
           first.token_bytes + second.token_bytes <= CHUNK_TOKEN_BYTES_MAX &&
           first.row_bytes + second.row_bytes <= CHUNK_ROW_BYTES_MAX && !is_lone(first) &&
           !is_lone(second);
}

static bool has_room(const struct chunk *chunk, const struct list_element *element)
{
    return chunk != NULL && list_may_combine(list_chunk_load(chunk), list_element_load(element));
}

static uint32_t offset_of(const struct chunk *chunk, uint32_t position)
{
    return position == chunk->count
               ? chunk->end
               : chunk->start + list_tokens_size(chunk->bytes + chunk->start, position);
}

struct chunk *list_chain_find(const struct list_value *list, uint64_t index, uint32_t *position)
{
    ASSERT(index < list->container.count);
    struct chunk *chunk = list->head;
    if (index < list->container.count / 2) {
        for (; index >= chunk->count; chunk = chunk->next) {
            index -= chunk->count;
        }
        *position = (uint32_t)index;
        return chunk;
    }
    uint64_t behind = list->container.count - index; /* with the element itself */
    for (chunk = list->tail; behind > chunk->count; chunk = chunk->previous) {
        behind -= chunk->count;
    }
    *position = chunk->count - (uint32_t)behind;
    return chunk;
}

/* The chunk has room for the tokens behind its own. */
static void append_tokens(struct chunk *chunk, const uint8_t *tokens, struct list_load load)
{
    memcpy(chunk->bytes + chunk->end, tokens, load.token_bytes);
    chunk->end += load.token_bytes;
    chunk->count = (uint16_t)(chunk->count + load.count);
    chunk->row_bytes += load.row_bytes;
}

void list_chain_add_copy(struct list_value *list, const uint8_t *tokens, struct list_load load,
                         struct chunk *previous)
{
    struct chunk *chunk = list_chunk_create(list, load.token_bytes);
    append_tokens(chunk, tokens, load);
    list_chunk_link(list, chunk, previous);
}

/* ---- Adding ---- */

/* Writes an element into a gap that was opened for it. */
static void fill_gap(struct chunk *chunk, uint32_t offset, const struct list_element *element)
{
    element_token_write(&element->token, chunk->bytes + offset);
    chunk->count++;
    chunk->row_bytes += element->row_bytes;
}

/* Returns the chunk at an end of the list, with room for the element on that side, or empty. */
static struct chunk *prepare_end(struct list_value *list, bool at_head,
                                 const struct list_element *element)
{
    struct chunk *chunk = at_head ? list->head : list->tail;
    if (has_room(chunk, element)) {
        list_parts_touch(list, chunk);
        if ((at_head ? chunk->start : chunk->capacity - chunk->end) >= element->size) {
            return chunk;
        }
        struct list_load load = list_chunk_load(chunk);
        load.count++;
        load.token_bytes += element->size;
        return list_chunk_resize(list, chunk, list_chunk_capacity(list, load, element->size),
                                 at_head);
    }
    if (chunk != NULL) {
        (void)list_chunk_fit(list, chunk);
    }
    chunk = list_chunk_create(list,
                              list_chunk_capacity(list, list_element_load(element), element->size));
    list_chunk_link(list, chunk, at_head ? NULL : list->tail);
    return chunk;
}

static void push_head(struct list_value *list, const struct list_element *element)
{
    struct chunk *chunk = prepare_end(list, true, element);
    if (chunk->count == 0) {
        chunk->end = chunk->capacity;
        chunk->start = (uint16_t)(chunk->end - element->size);
    } else {
        chunk->start = (uint16_t)(chunk->start - element->size);
    }
    fill_gap(chunk, chunk->start, element);
}

static void push_tail(struct list_value *list, const struct list_element *element)
{
    struct chunk *chunk = prepare_end(list, false, element);
    fill_gap(chunk, chunk->end, element);
    chunk->end += element->size;
}

/* Returns the chunk, touched, with room for size more bytes behind its tokens. */
static struct chunk *reserve(struct list_value *list, struct chunk *chunk, uint32_t size)
{
    list_parts_touch(list, chunk);
    return chunk->capacity - chunk->end >= size
               ? chunk
               : list_chunk_resize(list, chunk, chunk->end - chunk->start + size, false);
}

/* Moves the elements from a position on to a chunk of their own. Returns the chunk before it. */
static struct chunk *split(struct list_value *list, struct chunk *chunk, uint32_t position)
{
    list_parts_touch(list, chunk);
    uint32_t row_bytes = 0;
    uint32_t offset =
        chunk->start + list_tokens_measure(chunk->bytes + chunk->start, position, &row_bytes);
    struct list_load rest = {chunk->count - position, chunk->end - offset,
                             chunk->row_bytes - row_bytes};
    chunk->end = offset;
    chunk->count = (uint16_t)position;
    chunk->row_bytes = row_bytes;
    list_chain_add_copy(list, chunk->bytes + offset, rest, chunk);
    return list_chunk_fit(list, chunk);
}

static void insert_inside(struct list_value *list, uint64_t index,
                          const struct list_element *element)
{
    uint32_t position = 0;
    struct chunk *chunk = list_chain_find(list, index, &position);
    if (!has_room(chunk, element)) {
        chunk = position == 0 ? chunk->previous : split(list, chunk, position);
        position = chunk->count;
    }
    if (has_room(chunk, element)) {
        chunk = reserve(list, chunk, element->size);
    } else {
        struct chunk *previous = chunk;
        chunk = list_chunk_create(list, element->size);
        list_chunk_link(list, chunk, previous);
        position = 0;
    }
    uint32_t offset = offset_of(chunk, position);
    memmove(chunk->bytes + offset + element->size, chunk->bytes + offset, chunk->end - offset);
    fill_gap(chunk, offset, element);
    chunk->end += element->size;
}

void list_chain_insert(struct list_value *list, uint64_t index, const struct list_element *element)
{
    if (index == list->container.count) {
        push_tail(list, element);
    } else if (index == 0) {
        push_head(list, element);
    } else {
        insert_inside(list, index, element);
    }
    list->container.count++;
    list->container.text_bytes += element->row_bytes;
}

/* ---- Removing ---- */

struct chunk *list_chain_join(struct list_value *list, struct chunk *chunk)
{
    struct chunk *next = chunk->next;
    if (next == NULL || chunk->count + next->count > CHUNK_ELEMENTS_MAX / 2 ||
        !list_may_combine(list_chunk_load(chunk), list_chunk_load(next))) {
        return chunk;
    }
    struct list_load load = list_chunk_load(next);
    list_parts_touch(list, next);
    chunk = reserve(list, chunk, load.token_bytes);
    append_tokens(chunk, next->bytes + next->start, load);
    list_chunk_drop(list, next);
    return chunk;
}

struct chunk *list_chain_cut(struct list_value *list, struct chunk *chunk, uint32_t position,
                             uint32_t number)
{
    list_parts_touch(list, chunk);
    list->container.count -= number;
    if (number == chunk->count) {
        struct chunk *next = chunk->next;
        list->container.text_bytes -= chunk->row_bytes;
        list_chunk_drop(list, chunk);
        return next;
    }
    uint32_t row_bytes = 0;
    uint32_t from = offset_of(chunk, position);
    uint32_t to = from + list_tokens_measure(chunk->bytes + from, number, &row_bytes);
    chunk->count = (uint16_t)(chunk->count - number);
    chunk->row_bytes -= row_bytes;
    list->container.text_bytes -= row_bytes;
    if (position == 0) {
        chunk->start = (uint16_t)to;
    } else {
        memmove(chunk->bytes + from, chunk->bytes + to, chunk->end - to);
        chunk->end -= to - from;
    }
    return list_chunk_trim(list, list_chain_join(list, chunk));
}

void list_chain_remove(struct list_value *list, uint64_t index, uint64_t number)
{
    uint32_t position = 0;
    struct chunk *chunk = list_chain_find(list, index, &position);
    while (number > 0) {
        if (position == chunk->count) {
            chunk = chunk->next;
            position = 0;
        }
        uint32_t here = chunk->count - position;
        here = here < number ? here : (uint32_t)number;
        chunk = list_chain_cut(list, chunk, position, here);
        number -= here;
    }
}

/* ---- Replacing ---- */

void list_chain_set(struct list_value *list, uint64_t index, const struct list_element *element)
{
    uint32_t position = 0;
    uint32_t old_row_bytes = 0;
    struct chunk *chunk = list_chain_find(list, index, &position);
    uint32_t offset = offset_of(chunk, position);
    uint32_t old_size = list_tokens_measure(chunk->bytes + offset, 1, &old_row_bytes);
    uint32_t row_bytes = chunk->row_bytes - old_row_bytes + element->row_bytes;
    if (old_size != element->size || (chunk->count > 1 && row_bytes > CHUNK_ROW_BYTES_MAX)) {
        bool was_alone = chunk->count == 1;
        (void)list_chain_cut(list, chunk, position, 1);
        list_chain_insert(list, index, element);
        if (was_alone) { /* the chunks that a long element kept apart may now fit together */
            chunk = list_chain_join(list, list_chain_find(list, index, &position));
            if (chunk->previous != NULL) {
                (void)list_chain_join(list, chunk->previous);
            }
        }
        return;
    }
    list_parts_touch(list, chunk);
    element_token_write(&element->token, chunk->bytes + offset);
    chunk->row_bytes = row_bytes;
    list->container.text_bytes = list->container.text_bytes - old_row_bytes + element->row_bytes;
}
