/* dense_parts.c -- positions of a large hash, set or sorted set as rows: see dense_parts.h. */
#include "kv/types/dense_parts.h"

#include "base/mem.h"

static uint64_t parts_count(const struct container_parts *parts)
{
    return (parts->container->count + DENSE_PART_ELEMENTS - 1) / DENSE_PART_ELEMENTS;
}

/* Where the index of a part's last change lies. */
static uint64_t *modified_of(struct container_parts *parts, uint64_t part)
{
    while (part >= parts->modified_count) {
        uint32_t capacity = parts->modified_capacity;
        parts->modified = mem_grow(parts->modified, parts->modified_count,
                                   &parts->modified_capacity, sizeof(*parts->modified));
        parts->shared->bytes += (parts->modified_capacity - capacity) * sizeof(*parts->modified);
        /* It is new, so that no snapshot before the next one has it. */
        parts->modified[parts->modified_count++] = parts->shared->window->applied_index;
    }
    return &parts->modified[part];
}

static void put_part(struct container_parts *parts, uint64_t part, struct buf *out)
{
    uint64_t first = part * DENSE_PART_ELEMENTS;
    uint64_t end = first + DENSE_PART_ELEMENTS;
    struct gone_part row = {.number = part, .modified_index = parts->modified[part]};
    end = end < parts->container->count ? end : parts->container->count;
    if (first >= end) {
        container_parts_put_row(parts, row, NULL, out);
        return;
    }
    struct buf elements = {0};
    parts->operations->encode(&parts->container->head, first, end, &elements);
    struct slice bytes = buf_slice(&elements);
    container_parts_put_row(parts, row, &bytes, out);
    buf_deinit(&elements);
}

void dense_parts_touch_position(struct container_parts *parts, uint64_t position)
{
    struct snapshot_window *window = parts->shared->window;
    uint64_t part = position / DENSE_PART_ELEMENTS;
    uint64_t *modified = modified_of(parts, part);
    if (container_parts_is_wanted(parts, *modified) && part >= parts->next_part) {
        put_part(parts, part, &window->images);
    }
    *modified = window->applied_index;
    parts->modified_index = window->applied_index;
}

void dense_parts_begin(struct container_parts *parts)
{
    (void)modified_of(parts, parts_count(parts) - 1);
}

/* ---- The walk ---- */

void dense_parts_begin_walk(struct container_parts *parts)
{
    /* Parts at the end that are empty are forgotten once a snapshot has shown that. */
    uint64_t count = parts_count(parts);
    while (parts->modified_count > count &&
           parts->modified[parts->modified_count - 1] < parts->shared->window->from_index) {
        parts->modified_count--;
    }
    parts->next_part = 0;
}

bool dense_parts_walk(struct container_parts *parts, struct encode_budget *budget)
{
    while (parts->next_part < parts->modified_count && !encode_budget_is_spent(budget)) {
        uint64_t part = parts->next_part;
        if (container_parts_is_wanted(parts, parts->modified[part])) {
            put_part(parts, part, budget->out);
        }
        parts->next_part++;
        budget->looks++;
    }
    return parts->next_part >= parts->modified_count;
}

/* ---- Restore ---- */

enum result dense_parts_restore(struct container_parts *parts, uint64_t number,
                                const struct state_row *row)
{
    struct full_container *container = parts->container;
    struct bytes_reader reader = bytes_reader_of(row->value);
    uint64_t first = container->count;
    if (number > UINT32_MAX || first != number * DENSE_PART_ELEMENTS) {
        return RESULT_CORRUPT;
    }
    enum result result = RESULT_OK;
    while (result == RESULT_OK && bytes_left(&reader) > 0) {
        result = container->count - first == DENSE_PART_ELEMENTS
                     ? RESULT_CORRUPT
                     : parts->operations->decode(&container->head, &reader, 1);
    }
    if (result == RESULT_OK && container->count > first) {
        *modified_of(parts, number) = row->modified_index;
        return RESULT_OK;
    }
    return RESULT_CORRUPT;
}
