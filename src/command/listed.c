/* listed.c -- see listed.h. */
#include "command/listed.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/number.h"
#include "kv/types/elements.h"

void listed_deinit(struct listed *listed)
{
    mem_free(listed->integers);
    *listed = (struct listed){0};
}

bool listed_is_small(const struct container *container)
{
    return container->encoding == VALUE_ENCODING_LISTPACK ||
           container->encoding == VALUE_ENCODING_INTSET;
}

bool listed_add_integer(struct listed *listed, struct slice member)
{
    int64_t integer = 0;
    if (!number_parse_int64(member, &integer)) {
        return false;
    }
    listed->integers =
        mem_grow(listed->integers, listed->count, &listed->capacity, sizeof(*listed->integers));
    listed->integers[listed->count++] = integer;
    return true;
}

static void sort_by_insertion(int64_t *integers, uint32_t count)
{
    for (uint32_t i = 1; i < count; i++) {
        int64_t integer = integers[i];
        uint32_t at = i;
        for (; at > 0 && integers[at - 1] > integer; at--) {
            integers[at] = integers[at - 1];
        }
        integers[at] = integer;
    }
}

/* A radix sort of the distances from the lowest integer, which mostly have few bytes. */
static void sort_by_bytes(int64_t *integers, uint32_t count, uint64_t lowest, uint64_t span)
{
    int64_t *sorted = mem_alloc(count * sizeof(*sorted));
    for (uint32_t shift = 0; shift < 64 && span >> shift != 0; shift += 8) {
        uint32_t starts[UINT8_MAX + 2] = {0};
        for (uint32_t i = 0; i < count; i++) {
            starts[(uint8_t)(((uint64_t)integers[i] - lowest) >> shift) + 1]++;
        }
        for (uint32_t byte = 1; byte <= UINT8_MAX; byte++) {
            starts[byte] += starts[byte - 1];
        }
        for (uint32_t i = 0; i < count; i++) {
            sorted[starts[(uint8_t)(((uint64_t)integers[i] - lowest) >> shift)]++] = integers[i];
        }
        memcpy(integers, sorted, count * sizeof(*sorted));
    }
    mem_free(sorted);
}

/* qsort would take most of the time of SMEMBERS. */
void listed_sort(struct listed *listed)
{
    enum { FEW = 48 };
    int64_t lowest = INT64_MAX;
    int64_t highest = INT64_MIN;
    bool is_sorted = true;
    for (uint32_t i = 0; i < listed->count; i++) {
        int64_t integer = listed->integers[i];
        is_sorted = is_sorted && integer >= highest;
        lowest = integer < lowest ? integer : lowest;
        highest = integer > highest ? integer : highest;
    }
    if (!is_sorted && listed->count <= FEW) {
        sort_by_insertion(listed->integers, listed->count);
    } else if (!is_sorted) {
        sort_by_bytes(listed->integers, listed->count, (uint64_t)lowest,
                      (uint64_t)highest - (uint64_t)lowest);
    }
}

void listed_fill(struct listed *listed, const struct container *set)
{
    ASSERT(set->type == VALUE_TYPE_SET && listed_is_small(set));
    ASSERT(listed->integers == NULL);
    listed->count = listed->capacity = (uint32_t)container_count(set);
    listed->integers = mem_alloc(listed->count * sizeof(*listed->integers));
    elements_get_integers(set, listed->integers);
    listed_sort(listed);
}

void listed_reply(const struct listed *listed, struct reply *reply)
{
    struct element_scratch scratch;
    for (uint32_t i = 0; i < listed->count; i++) {
        reply_bulk(reply, element_format(listed->integers[i], &scratch));
    }
}
