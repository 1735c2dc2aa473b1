/* field_expiry.c -- a sorted set of fields, with their times as scores: see field_expiry.h. */
#include "kv/types/field_expiry.h"

#include "base/assert.h"
#include "base/cell.h"
#include "kv/types/expiry_clock.h"
#include "kv/types/sorted_set.h"

struct field_expiry {
    struct container *times;          /* integers below 2^53: a score holds them exactly */
    const struct expiry_clock *clock; /* NULL: not known yet */
    uint64_t hash_seed;
};

struct field_expiry *field_expiry_create(uint64_t hash_seed)
{
    struct field_expiry *expiry = cell_alloc_zeroed(sizeof(*expiry));
    expiry->times = sorted_set_operations.create(hash_seed);
    expiry->hash_seed = hash_seed;
    return expiry;
}

void field_expiry_set_clock(struct field_expiry *expiry, const struct expiry_clock *clock)
{
    expiry->clock = clock;
}

static struct container *open_times(struct field_expiry *expiry)
{
    if (expiry->times->is_pack) {
        expiry->times = sorted_set_operations.open((struct container_pack *)(void *)expiry->times,
                                                   expiry->hash_seed);
    }
    return expiry->times;
}

void field_expiry_close(struct field_expiry *expiry)
{
    if (!expiry->times->is_pack) {
        expiry->times = sorted_set_operations.close(expiry->times);
    }
}

void field_expiry_set(struct field_expiry *expiry, struct slice field, int64_t time_ms)
{
    struct sorted_set *times = sorted_set_of(open_times(expiry));
    if (time_ms == FIELD_NEVER) {
        (void)sorted_set_remove(times, field);
    } else {
        ASSERT(time_ms >= -FIELD_TIME_MAX);
        ASSERT(time_ms <= 2 * FIELD_TIME_MAX);
        (void)sorted_set_put(times, field, (double)time_ms, &container_limits_default);
    }
}

int64_t field_expiry_get(const struct field_expiry *expiry, struct slice field)
{
    double time = 0;
    return sorted_set_score(sorted_set_of_const(expiry->times), field, &time) ? (int64_t)time
                                                                              : FIELD_NEVER;
}

bool field_expiry_is_due(const struct field_expiry *expiry, int64_t time_ms)
{
    return expiry->clock != NULL && expiry_clock_is_due(expiry->clock, time_ms);
}

uint64_t field_expiry_count(const struct field_expiry *expiry)
{
    return container_count(expiry->times);
}

/* The time of a rank, or FIELD_NEVER if the rank is out of range. */
static int64_t time_at(const struct field_expiry *expiry, uint64_t rank)
{
    struct element element;
    return rank < field_expiry_count(expiry)
               ? (int64_t)sorted_set_at(sorted_set_of_const(expiry->times), rank, &element)->score
               : FIELD_NEVER;
}

int64_t field_expiry_first_time(const struct field_expiry *expiry)
{
    return time_at(expiry, 0);
}

/* Saves the search for a time while no field is near its own. */
static bool may_have_due(const struct field_expiry *expiry)
{
    return expiry->clock != NULL &&
           field_expiry_first_time(expiry) <= expiry_clock_horizon_ms(expiry->clock);
}

bool field_expiry_is_field_due(const struct field_expiry *expiry, struct slice field)
{
    return may_have_due(expiry) && field_expiry_is_due(expiry, field_expiry_get(expiry, field));
}

bool field_expiry_are_all_due(const struct field_expiry *expiry)
{
    return may_have_due(expiry) &&
           field_expiry_is_due(expiry, time_at(expiry, field_expiry_count(expiry) - 1));
}

bool field_expiry_has_due(const struct field_expiry *expiry)
{
    return field_expiry_is_due(expiry, field_expiry_first_time(expiry));
}

uint64_t field_expiry_count_due(const struct field_expiry *expiry)
{
    if (!may_have_due(expiry)) {
        return 0;
    }
    uint64_t count = sorted_set_below_score(sorted_set_of_const(expiry->times),
                                            (double)expiry->clock->due_ms, true);
    (void)field_expiry_is_due(expiry, time_at(expiry, count)); /* a probe notes the next field */
    return count;
}

struct slice field_expiry_first(const struct field_expiry *expiry, struct element *element)
{
    return sorted_set_at(sorted_set_of_const(expiry->times), 0, element)->member;
}

int64_t field_expiry_next_ahead(const struct field_expiry *expiry)
{
    return time_at(expiry, field_expiry_count_due(expiry));
}

uint64_t field_expiry_memory(const struct field_expiry *expiry)
{
    return cell_size(sizeof(*expiry)) + container_memory(expiry->times);
}

uint64_t field_expiry_compact(struct field_expiry **expiry, uint64_t cursor, uint32_t *budget)
{
    if (cursor == 0) {
        *expiry = cell_compact(*expiry, sizeof(**expiry));
    }
    struct container **times = &(*expiry)->times;
    if ((*times)->is_pack) {
        *times = cell_compact(*times, container_pack_size(container_as_pack(*times)));
        return 0;
    }
    if (cursor == 0) {
        *times = sorted_set_operations.relocate(*times);
    }
    return sorted_set_operations.compact(*times, cursor, budget);
}

bool field_expiry_free_some(struct field_expiry *expiry, uint32_t fields_max)
{
    if (!sorted_set_operations.free_some(open_times(expiry), fields_max)) {
        return false;
    }
    cell_free(expiry, sizeof(*expiry));
    return true;
}
