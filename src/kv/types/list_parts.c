/* list_parts.c -- chunks of a large list as rows: see list_parts.h. */
#include "kv/types/list_parts.h"

#include "base/assert.h"
#include "base/limits.h"
#include "kv/gone_parts.h"

/* Twenty chunks find room at one place, and 2^42 at either end. */
#define NUMBER_STEP (UINT64_C(1) << 20)
#define NUMBER_MIDDLE (UINT64_C(1) << 62)

enum { GONE_MIN = 1024 };

/* A chunk holds at least a few elements on average, so this many chunks are less than all. */
static uint64_t gone_max(const struct container_parts *parts)
{
    return GONE_MIN + parts->container->count / CHUNK_ELEMENTS_MAX;
}

static void stamp(struct container_parts *parts, struct chunk *chunk)
{
    parts->modified_index = parts->shared->window->applied_index;
    chunk->modified_index = parts->modified_index & INT64_MAX;
}

static void put_chunk(struct container_parts *parts, struct chunk *chunk, struct buf *out)
{
    struct gone_part row = {.number = chunk->number, .modified_index = chunk->modified_index};
    uint8_t *tokens = chunk->bytes + chunk->start;
    if (chunk->row_bytes <= CHUNK_ROW_BYTES_MAX) {
        uint8_t bytes[CHUNK_ROW_BYTES_MAX];
        list_tokens_write_row(tokens, chunk->count, bytes);
        container_parts_put_row(parts, row, &(struct slice){bytes, chunk->row_bytes}, out);
    } else {
        /* One long element, of up to 512 MB. To save a copy of it, its row is formed in place: the
         * varint of its size replaces the end of the token's head, which is then written again. */
        struct element_scratch unused;
        struct list_element element;
        list_element_init(&element, element_text(tokens, &unused));
        uint8_t *begin = tokens + (element.size - element.row_bytes);
        (void)list_put_row_size(begin, element.token.text.size);
        container_parts_put_row(parts, row, &(struct slice){begin, chunk->row_bytes}, out);
        memcpy(tokens, element.token.head, element.token.head_size);
    }
    chunk->is_stored = true;
}

/* Whether the walk is past a chunk with a number. */
static bool is_walked(const struct container_parts *parts, uint64_t number)
{
    return parts->is_walked && (parts->next_chunk == NULL || number < parts->next_chunk->number);
}

static void number_from(struct container_parts *parts, uint64_t number)
{
    parts->number_first = number;
    struct list_value *list = list_value_of(&parts->container->head);
    for (struct chunk *chunk = list->head; chunk != NULL; chunk = chunk->next) {
        chunk->number = number;
        chunk->is_stored = false;
        stamp(parts, chunk);
        parts->number_last = number;
        number += NUMBER_STEP;
    }
}

static void begin(struct container_parts *parts)
{
    number_from(parts, NUMBER_MIDDLE);
}

/* Whether the running snapshot still has to tell that a chunk is gone. */
static bool is_owed(const struct container_parts *parts, uint32_t at)
{
    return container_parts_is_wanted(parts, parts->gone[at].modified_index) &&
           (!parts->is_walked || at < parts->gone_at);
}

/* All of them anew, under another slot; what the running snapshot needs is encoded first. */
static void number_again(struct container_parts *parts)
{
    struct buf *images = &parts->shared->window->images;
    struct list_value *list = list_value_of(&parts->container->head);
    for (struct chunk *chunk = list->head; chunk != NULL; chunk = chunk->next) {
        if (container_parts_is_wanted(parts, chunk->modified_index) &&
            !is_walked(parts, chunk->number)) {
            put_chunk(parts, chunk, images);
        }
    }
    for (uint32_t i = 0; i < parts->gone_count; i++) {
        if (is_owed(parts, i)) {
            container_parts_put_row(parts, parts->gone[i], NULL, images);
        }
    }
    parts->is_walked = false;
    parts->walked_in = parts->shared->window->number;
    parts->gone_count = 0;
    parts->gone_at = 0;
    container_parts_renew_slot(parts);
    number_from(parts, NUMBER_MIDDLE);
}

/* ---- What happens to chunks ---- */

void list_parts_touch(struct list_value *list, struct chunk *chunk)
{
    struct container_parts *parts = list->container.parts;
    if (parts == NULL) {
        return;
    }
    if (container_parts_is_wanted(parts, chunk->modified_index) &&
        !is_walked(parts, chunk->number)) {
        put_chunk(parts, chunk, &parts->shared->window->images);
    }
    stamp(parts, chunk);
}

/* A chunk gets the number of one that is gone: its row is overwritten, and need not be removed but
 * in the running snapshot. */
static void take_number(struct container_parts *parts, struct chunk *chunk)
{
    for (uint32_t i = 0; i < parts->gone_count; i++) {
        struct gone_part gone = parts->gone[i];
        if (gone.number == chunk->number) {
            if (is_owed(parts, i)) {
                container_parts_put_row(parts, gone, NULL, &parts->shared->window->images);
            }
            chunk->is_stored = true;
            gone_parts_drop(parts, i);
            return;
        }
    }
}

void list_parts_linked(struct list_value *list, struct chunk *chunk)
{
    struct container_parts *parts = list->container.parts;
    if (parts == NULL) {
        return;
    }
    chunk->is_stored = false;
    stamp(parts, chunk);
    if (chunk->next == NULL && parts->number_last < UINT64_MAX - NUMBER_STEP) {
        parts->number_last += NUMBER_STEP;
        chunk->number = parts->number_last;
    } else if (chunk->previous == NULL && parts->number_first >= NUMBER_STEP) {
        parts->number_first -= NUMBER_STEP;
        chunk->number = parts->number_first;
    } else if (chunk->next != NULL && chunk->previous != NULL &&
               chunk->next->number - chunk->previous->number >= 2) {
        chunk->number =
            chunk->previous->number + (chunk->next->number - chunk->previous->number) / 2;
        take_number(parts, chunk);
    } else {
        number_again(parts);
    }
}

void list_parts_unlinked(struct list_value *list, struct chunk *chunk)
{
    struct container_parts *parts = list->container.parts;
    if (parts == NULL) {
        return;
    }
    if (parts->next_chunk == chunk) {
        parts->next_chunk = chunk->next;
    }
    if (!chunk->is_stored) {
        return;
    }
    gone_parts_add(parts, chunk->number, chunk->modified_index);
    if (parts->gone_count > gone_max(parts)) {
        number_again(parts);
    }
}

void list_parts_replaced(struct list_value *list, const struct chunk *chunk,
                         struct chunk *replacement)
{
    if (list->container.parts != NULL && list->container.parts->next_chunk == chunk) {
        list->container.parts->next_chunk = replacement;
    }
}

/* ---- The walk ---- */

static void begin_walk(struct container_parts *parts)
{
    gone_parts_begin_walk(parts);
    parts->next_chunk = list_value_of(&parts->container->head)->head;
}

static bool walk(struct container_parts *parts, struct encode_budget *budget)
{
    gone_parts_walk(parts, budget);
    for (; parts->next_chunk != NULL && !encode_budget_is_spent(budget); budget->looks++) {
        struct chunk *chunk = parts->next_chunk;
        if (container_parts_is_wanted(parts, chunk->modified_index)) {
            put_chunk(parts, chunk, budget->out);
        }
        parts->next_chunk = chunk->next;
    }
    return parts->gone_at == 0 && parts->next_chunk == NULL;
}

const struct parts_operations list_parts = {.begin = begin,
                                            .begin_walk = begin_walk,
                                            .walk = walk,
                                            .restore = list_parts_restore,
                                            .small_bytes_max = LARGE_CONTAINER_BYTES_MIN};
