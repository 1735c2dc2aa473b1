/* number_set.c -- see number_set.h. */
#include "replica/call/number_set.h"

#include "base/mem.h"
#include "base/min_max.h"

void number_set_deinit(struct number_set *set)
{
    mem_free(set->ranges);
    *set = (struct number_set){.count = 0};
}

/* The first range that ends above the number. */
static uint32_t find(const struct number_set *set, uint64_t number)
{
    uint32_t low = 0;
    uint32_t high = set->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (set->ranges[middle].end > number) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

bool number_set_has(const struct number_set *set, uint64_t number)
{
    uint32_t at = find(set, number);
    return at < set->count && set->ranges[at].first <= number;
}

/* Merges the range with those that it touches. */
static void add_range(struct number_set *set, struct number_range range)
{
    uint32_t from = range.first == 0 ? 0 : find(set, range.first - 1);
    uint32_t to = from;
    for (; to < set->count && set->ranges[to].first <= range.end; to++) {
        range.first = min_u64(range.first, set->ranges[to].first);
        range.end = max_u64(range.end, set->ranges[to].end);
    }
    set->ranges = mem_grow(set->ranges, set->count, &set->capacity, sizeof(range));
    memmove(set->ranges + from + 1, set->ranges + to, (set->count - to) * sizeof(range));
    set->ranges[from] = range;
    set->count = set->count + 1 - (to - from);
}

bool number_set_add(struct number_set *set, uint64_t number)
{
    if (number == UINT64_MAX || number_set_has(set, number)) {
        return false;
    }
    add_range(set, (struct number_range){number, number + 1});
    return true;
}

void number_set_remove(struct number_set *set, uint64_t number)
{
    if (!number_set_has(set, number)) {
        return;
    }
    uint32_t at = find(set, number);
    const struct number_range after = {number + 1, set->ranges[at].end};
    set->ranges[at].end = number;
    if (set->ranges[at].first == number) {
        memmove(set->ranges + at, set->ranges + at + 1, (--set->count - at) * sizeof(after));
    }
    if (after.first < after.end) {
        add_range(set, after);
    }
}

void number_set_add_below(struct number_set *set, uint64_t end)
{
    if (end > number_set_floor(set)) {
        add_range(set, (struct number_range){0, end});
    }
}

uint64_t number_set_floor(const struct number_set *set)
{
    return set->count > 0 && set->ranges[0].first == 0 ? set->ranges[0].end : 0;
}

void number_set_encode(const struct number_set *set, struct buf *out)
{
    uint64_t end = 0;
    for (uint32_t i = 0; i < set->count; i++) {
        bytes_put_varint(out, set->ranges[i].first - end);
        bytes_put_varint(out, set->ranges[i].end - set->ranges[i].first);
        end = set->ranges[i].end;
    }
}

void number_set_decode(struct bytes_reader *reader, struct number_set *out)
{
    for (uint64_t end = 0; bytes_left(reader) > 0 && !reader->bad;) {
        uint64_t first = end + bytes_get_varint(reader);
        end = first + bytes_get_varint(reader);
        if (end > first) {
            add_range(out, (struct number_range){first, end});
        }
    }
}
