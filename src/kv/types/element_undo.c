/* element_undo.c -- see element_undo.h. */
#include "kv/types/element_undo.h"

#include "kv/inverse_log.h"
#include "kv/types/hash_table.h"
#include "kv/types/list.h"
#include "kv/types/set.h"
#include "kv/types/sorted_set.h"

/* For removing one element and adding it again. */
enum { MOVE_WORK = 64 };

/* Followed by the member and value of an element, or by elements of a list, as slices. */
struct step {
    enum container_change kind; /* what was done */
    uint32_t moves;             /* elements that took another position when one was removed */
    uint64_t position;
    union {
        int64_t time_ms;
        double score;
    };
};

/* ---- Lists ---- */

/* Elements are logged in an order that puts each of them back at the nearer end. */
static void log_list_elements(struct buf *log, const struct container *container, uint64_t index,
                              uint64_t count)
{
    bool is_backward = index + count < container_count(container);
    struct list_walk walk;
    struct slice element;
    if (count > 0) {
        list_walk_begin(&walk, list_value_of_const(container),
                        is_backward ? index + count - 1 : index, is_backward);
    }
    for (; count > 0 && list_walk_next(&walk, &element); count--) {
        bytes_put_slice(log, element);
    }
}

static uint64_t log_list(struct buf *log, const struct element_change *change)
{
    const struct container *container = change->container;
    bool is_appended = change->kind == CONTAINER_ADD;
    const struct step step = {.kind = change->kind,
                              .position = is_appended ? container_count(container) : change->index};
    size_t begin = inverse_log_begin(log, &step, sizeof(step));
    if (change->kind == CONTAINER_SET) {
        log_list_elements(log, container, change->index, 1);
    } else if (change->kind == CONTAINER_REMOVE_AT) {
        log_list_elements(log, container, change->index, bytes_read_u64(change->value.bytes));
    }
    inverse_log_end(log, begin);
    return is_appended ? 0 : list_value_seek_steps(list_value_of_const(container), change->index);
}

static void undo_in_list(struct container *container, const struct step *step,
                         struct bytes_reader *reader)
{
    struct list_value *list = list_value_of(container);
    if (step->kind == CONTAINER_SET) {
        list_value_set(list, step->position, bytes_get_slice(reader));
    } else if (step->kind == CONTAINER_REMOVE_AT) {
        bool is_at_end = step->position == container_count(container);
        for (uint64_t index = step->position; bytes_left(reader) > 0; index += is_at_end) {
            list_value_insert(list, index, bytes_get_slice(reader));
        }
    } else {
        list_value_remove(list, step->position, 1);
    }
}

static void apply_to_list(struct container *container, struct slice log)
{
    while (log.size > 0) {
        struct step step;
        struct bytes_reader reader = bytes_reader_of(inverse_log_take(&log, &step, sizeof(step)));
        undo_in_list(container, &step, &reader);
    }
}

const struct undo_operations list_undo = {.log = log_list, .apply = apply_to_list};

/* ---- Hashes, sets and sorted sets ---- */

/* Appends the element at the step's position as a step. */
static void log_element(struct buf *log, const struct container *container, struct step step)
{
    struct element element;
    (void)elements_at(container, step.position, &element);
    if (container->type == VALUE_TYPE_HASH) {
        const struct field_expiry *times = hash_table_expiry(hash_table_of_const(container));
        step.time_ms = times == NULL ? FIELD_NEVER : field_expiry_get(times, element.member);
    } else {
        step.score = element.score;
    }
    size_t begin = inverse_log_begin(log, &step, sizeof(step));
    bytes_put_slice(log, element.member);
    bytes_put_slice(log, step.kind == CONTAINER_SET_TIME ? slice_of(NULL, 0) : element.value);
    inverse_log_end(log, begin);
}

static uint64_t log_member(struct buf *log, const struct element_change *change)
{
    const struct container *container = change->container;
    struct step step = {.kind = change->kind, .position = container_count(container)};
    if (change->kind == CONTAINER_ADD) {
        inverse_log_end(log, inverse_log_begin(log, &step, sizeof(step)));
        return 0;
    }
    step.position = elements_position(container, change->element);
    if (change->kind == CONTAINER_REMOVE) {
        uint64_t behind = container_count(container) - 1 - step.position;
        step.moves = change->index == CONTAINER_KEEPS_ORDER ? (uint32_t)behind : behind > 0;
    }
    log_element(log, container, step);
    return (uint64_t)step.moves * MOVE_WORK;
}

/* Adds the element of a step at the end, or gives it its former value and time. */
static void put(struct container *container, const struct step *step, struct bytes_reader *reader)
{
    const struct container_limits *limits = &container_limits_default;
    struct slice member = bytes_get_slice(reader);
    struct slice value = bytes_get_slice(reader);
    if (container->type == VALUE_TYPE_SET) {
        (void)set_add(set_of(container), member, limits);
    } else if (value_type_is_sorted(container->type)) {
        (void)sorted_set_put(sorted_set_of(container), member, step->score, limits);
    } else {
        if (step->kind != CONTAINER_SET_TIME) {
            (void)hash_table_set_value(hash_table_of(container), member, value, limits);
        }
        hash_table_set_time(hash_table_of(container), member, step->time_ms);
    }
}

/* The last element takes the position. */
static void remove_at(struct container *container, uint64_t position)
{
    struct element element;
    if (container->type == VALUE_TYPE_SET) {
        set_remove_at(set_of(container), (uint32_t)position);
    } else if (value_type_is_sorted(container->type)) {
        (void)sorted_set_remove(sorted_set_of(container),
                                elements_at(container, position, &element)->member);
    } else {
        (void)hash_table_remove(hash_table_of(container),
                                elements_at(container, position, &element)->member, false);
    }
}

static void swap_with_last(struct container *container, uint64_t position, struct buf *scratch)
{
    struct step step = {.kind = CONTAINER_REMOVE, .position = position};
    buf_clear(scratch);
    log_element(scratch, container, step);
    remove_at(container, position);
    struct slice log = buf_slice(scratch);
    struct bytes_reader reader = bytes_reader_of(inverse_log_take(&log, &step, sizeof(step)));
    put(container, &step, &reader);
}

static void apply_to_members(struct container *container, struct slice log)
{
    struct buf scratch = {0};
    while (log.size > 0) {
        struct step step;
        struct bytes_reader reader = bytes_reader_of(inverse_log_take(&log, &step, sizeof(step)));
        if (step.kind == CONTAINER_ADD) {
            remove_at(container, step.position);
        } else {
            put(container, &step, &reader);
            for (uint32_t i = 0; i < step.moves; i++) {
                swap_with_last(container, step.position + i, &scratch);
            }
        }
    }
    buf_deinit(&scratch);
}

const struct undo_operations member_undo = {.log = log_member, .apply = apply_to_members};
