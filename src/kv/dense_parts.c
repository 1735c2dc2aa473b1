/* dense_parts.c -- the positions of a large container as rows: see dense_parts.h. */
#include "kv/dense_parts.h"

#include "base/mem.h"

static unsigned position_bits(const struct container_parts *parts)
{
    return parts->type->parts->position_bits;
}

static uint64_t part_elements(const struct container_parts *parts)
{
    return UINT64_C(1) << position_bits(parts);
}

static uint64_t parts_count(const struct container_parts *parts)
{
    if (parts->type->parts->encode_part != NULL) {
        return parts->type->parts->cold->count(&parts->container->head);
    }
    return (parts->container->count + part_elements(parts) - 1) >> position_bits(parts);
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
    uint64_t first = part * part_elements(parts);
    uint64_t end = first + part_elements(parts);
    struct gone_part row = {.number = part, .modified_index = parts->modified[part]};
    end = end < parts->container->count ? end : parts->container->count;
    struct buf elements = {0};
    if (parts->type->parts->encode_part != NULL) {
        parts->type->parts->encode_part(&parts->container->head, part, &elements);
    } else if (first < end) {
        parts->type->operations->encode(&parts->container->head, first, end, &elements);
    }
    struct slice bytes = buf_slice(&elements);
    container_parts_put_row(parts, row, bytes.size > 0 ? &bytes : NULL, out);
    buf_deinit(&elements);
}

void dense_parts_touch_position(struct container_parts *parts, uint64_t position)
{
    struct snapshot_window *window = parts->shared->window;
    uint64_t part = position >> position_bits(parts);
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
    /* A value that exceeds memory has very many unchanged parts, which are quick to pass. */
    const uint64_t passed_mask = parts->type->parts->cold == NULL ? 0 : 63;
    while (parts->next_part < parts->modified_count && !encode_budget_is_spent(budget)) {
        uint64_t part = parts->next_part;
        const bool is_wanted = container_parts_is_wanted(parts, parts->modified[part]);
        if (is_wanted) {
            put_part(parts, part, budget->out);
        }
        parts->next_part++;
        budget->looks += is_wanted || (part & passed_mask) == 0;
    }
    return parts->next_part >= parts->modified_count;
}

/* ---- Restore ---- */

static enum result restore(struct container_parts *parts, uint64_t number,
                           const struct state_row *row)
{
    struct full_container *container = parts->container;
    struct bytes_reader reader = bytes_reader_of(row->value);
    uint64_t first = container->count;
    if (number > UINT32_MAX || first != number * part_elements(parts)) {
        return RESULT_CORRUPT;
    }
    enum result result = RESULT_OK;
    while (result == RESULT_OK && bytes_left(&reader) > 0) {
        result = container->count - first == part_elements(parts)
                     ? RESULT_CORRUPT
                     : parts->type->operations->decode(&container->head, &reader, 1);
    }
    if (result == RESULT_OK && container->count > first) {
        *modified_of(parts, number) = row->modified_index;
        return RESULT_OK;
    }
    return RESULT_CORRUPT;
}

const struct parts_operations dense_parts_of_many = {.begin = dense_parts_begin,
                                                     .begin_walk = dense_parts_begin_walk,
                                                     .walk = dense_parts_walk,
                                                     .restore = restore,
                                                     .small_bytes_max = LARGE_CONTAINER_BYTES_MIN,
                                                     .position_bits = DENSE_PART_BITS};

/* A row for each large element adds little, so parts pay off from a few elements on. */
const struct parts_operations dense_parts_of_one = {.begin = dense_parts_begin,
                                                    .begin_walk = dense_parts_begin_walk,
                                                    .walk = dense_parts_walk,
                                                    .restore = restore,
                                                    .small_bytes_max = 32 * 1024};
