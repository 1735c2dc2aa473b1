/* search_fetch.c -- see search_fetch.h. */
#include "command/search/search_fetch.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/min_max.h"
#include "search/aggregate/datum.h"

enum {
    KEY_STEPS = 40,
    ATTEMPTS_MAX = 3,
    /* A shard loads rows beyond the wanted ones up to this size, so that small pages share a round.
     */
    AHEAD_BYTES = 256 * 1024,
};

struct chosen_key {
    struct slice key;
    struct slice head;
};

static bool take_key(struct bytes_reader *keys, struct chosen_key *out)
{
    if (bytes_left(keys) == 0) {
        return false;
    }
    out->key = bytes_get_slice(keys);
    out->head = bytes_get_slice(keys);
    return !keys->bad;
}

/* Allocates a zeroed slice for each key of the brief. NULL: the work was stopped. */
static struct slice *create_slices(struct slice keys, uint32_t *count, struct search_work *work)
{
    struct bytes_reader reader = bytes_reader_of(keys);
    *count = 0;
    for (struct chosen_key chosen; take_key(&reader, &chosen) && search_spend(work, 4);) {
        ++*count;
    }
    return search_reserve(work, *count * sizeof(struct slice))
               ? mem_alloc_zeroed(*count + 1, sizeof(struct slice))
               : NULL;
}

/* ---- One shard ---- */

/* The hits are in the order of their keys. */
static bool find(struct search_run *run, const struct query *query, struct hits *out)
{
    uint32_t count;
    struct slice *keys = create_slices(run->brief.keys, &count, run->work);
    if (keys == NULL) {
        return false;
    }
    struct bytes_reader reader = bytes_reader_of(run->brief.keys);
    struct chosen_key chosen;
    for (uint32_t i = 0; take_key(&reader, &chosen); i++) {
        keys[i] = chosen.key;
        search_charge(run->work, 4);
    }
    struct query exact = *query;
    struct query_node nearest;
    if (query->nearest != NULL) { /* a graph could miss some of the keys */
        nearest = *query->nearest;
        nearest.vector.is_exact = true;
        exact.nearest = &nearest;
    }
    const struct index_search search = {.query = &exact,
                                        .has_in_keys = true,
                                        .in_keys = {keys, count},
                                        .order = HIT_ORDER_KEY,
                                        .limit = UINT64_MAX};
    const bool is_found = search_run_find(run, &search, out);
    mem_free(keys);
    return is_found;
}

static int compare_with_hit(const void *key, const void *hit)
{
    return slice_compare(*(const struct slice *)key, ((const struct hit *)hit)->key);
}

static bool has_enough(const struct search_brief *brief, uint64_t position, size_t bytes)
{
    return (position >= brief->wanted && bytes >= AHEAD_BYTES) ||
           (brief->bytes_max != 0 && bytes >= brief->bytes_max);
}

bool search_fetch_collect(struct search_run *run, const struct query *query, fetch_visitor *visit,
                          void *context, struct buf *part)
{
    struct bytes_reader reader = bytes_reader_of(run->brief.keys);
    struct hits hits = {0};
    struct buf row = {0};
    uint64_t position = 0;
    bool is_good = find(run, query, &hits);
    run->kind = PART_LOADED;
    for (struct chosen_key chosen; is_good && run->kind == PART_LOADED &&
                                   !has_enough(&run->brief, position, buf_size(part)) &&
                                   take_key(&reader, &chosen);) {
        const struct hit *hit = hits.count == 0 ? NULL
                                                : bsearch(&chosen.key, hits.items, hits.count,
                                                          sizeof(*hit), compare_with_hit);
        position++;
        buf_clear(&row);
        is_good = search_spend(run->work, KEY_STEPS) &&
                  (hit == NULL || visit(context, hit, chosen.head, &row)) &&
                  (buf_size(&row) == 0 || (datum_put_count(part, position, run->work) &&
                                           datum_put_slice(part, buf_slice(&row), run->work)));
        if (is_good && hit != NULL && search_run_has_changed(run, chosen.key)) {
            run->kind = PART_REFUSED;
            buf_clear(part);
        }
    }
    bytes_put_varint(part, 0);
    bytes_put_varint(part, position);
    buf_deinit(&row);
    hits_deinit(&hits);
    return is_good;
}

/* ---- The client's node ---- */

static bool take_part(const struct search_parts *parts, struct slice part, uint32_t keys_count,
                      struct fetched_rows *out)
{
    struct bytes_reader reader = bytes_reader_of(part);
    for (uint64_t position; (position = bytes_get_varint(&reader)) != 0;) {
        if (position > keys_count) {
            return search_refuse_part(parts->error);
        }
        out->items[position - 1] = bytes_get_slice(&reader);
        if (!search_spend(parts->work, 4)) {
            return false;
        }
    }
    out->count = min_u64(out->count, bytes_get_varint(&reader));
    return (!reader.bad && out->count > 0) || search_refuse_part(parts->error);
}

bool search_fetch_merge(const struct search_parts *parts, struct fetched_rows *out)
{
    uint32_t count;
    *out = (struct fetched_rows){.items = create_slices(parts->brief.keys, &count, parts->work)};
    if (out->items == NULL || parts->kind == PART_REFUSED) {
        return out->items != NULL;
    }
    out->count = count;
    for (uint32_t i = 0; i < parts->parts.count; i++) {
        if (!take_part(parts, parts->parts.items[i], count, out)) {
            return false;
        }
    }
    struct bytes_reader reader = bytes_reader_of(parts->brief.keys);
    struct chosen_key chosen;
    out->is_complete = out->count == count;
    for (size_t i = 0; i < out->count && take_key(&reader, &chosen); i++) {
        out->is_complete &= out->items[i].size > 0;
        search_charge(parts->work, 4);
    }
    out->keys_bytes = parts->brief.keys.size - bytes_left(&reader);
    return true;
}

void search_fetch_ask(const struct search_parts *parts, struct slice keys, uint64_t total)
{
    struct search_brief brief = {
        .task = ROUND_ROWS, .statistics = parts->brief.statistics, .number = parts->brief.number};
    if (keys.size <= FETCH_KEYS_BYTES_MAX) {
        brief.task = ROUND_LOAD;
        brief.keys = keys;
        brief.marks = parts->marks;
        brief.wanted = UINT64_MAX;
        brief.total = total;
    }
    search_inquiry_ask(parts->inquiry, &brief);
}

void search_fetch_retry(const struct search_parts *parts)
{
    const uint64_t attempts = parts->brief.number + 1;
    const struct search_brief brief = {.task = attempts < ATTEMPTS_MAX ? ROUND_KEYS : ROUND_ROWS,
                                       .statistics = parts->brief.statistics,
                                       .number = attempts};
    search_inquiry_ask(parts->inquiry, &brief);
}
