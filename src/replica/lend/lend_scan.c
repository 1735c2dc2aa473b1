/* lend_scan.c -- reads ahead for a script that calls SCAN in a loop.
 *
 * A round for each call would lock the cluster for minutes. So a call that continues the last one
 * asks the shards for many keys, and the next calls take them from that window. SCAN allows this,
 * because it need not report a key that was added after the iteration began.
 */
#include <stdlib.h>

#include "base/hash.h"
#include "base/min_max.h"
#include "base/number.h"
#include "command/across/across.h"
#include "kv/keyspace/dict.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/lend/lend_internal.h"
#include "wire/reply_reader.h"

enum { WINDOW_MIN = 1024, WINDOW_GROWTH = 4, WINDOW_MAX = 16 * 1024 };

struct found_key {
    uint64_t place;
    struct slice name;
};

static struct found_key *keys_of(const struct scan_window *window)
{
    return (struct found_key *)(void *)window->keys.bytes;
}

static size_t keys_count(const struct scan_window *window)
{
    return buf_size(&window->keys) / sizeof(struct found_key);
}

/* A flush changes the base, and so ends the iteration. */
static uint64_t find_iteration(const struct lend_scratch *scratch,
                               const struct command_context *run)
{
    uint64_t iteration = hash_mix(scratch->base, run->database);
    for (uint32_t i = 2; i < run->arguments_count; i++) {
        iteration = hash_bytes(iteration, run->arguments[i]);
    }
    return iteration;
}

/* Reads the head of SCAN's reply. An error ends the iteration. */
static uint64_t take_cursor(struct slice *reply)
{
    uint64_t cursor = 0;
    const bool is_scan = reply_take(reply).kind == REPLY_KIND_ARRAY &&
                         number_parse_uint64(reply_take(reply).text, &cursor);
    return is_scan ? cursor : 0;
}

void lend_scan_begin(struct lend_scratch *scratch, const struct command_context *run,
                     struct slice reply)
{
    struct scan_window *window = &scratch->window;
    window->iteration = find_iteration(scratch, run);
    window->cursor = take_cursor(&reply);
    window->count = window->taken = 0;
    buf_clear(&window->keys);
}

bool lend_scan_continues(const struct lend_scratch *scratch, const struct command_context *run)
{
    const struct scan_window *window = &scratch->window;
    return window->cursor != 0 && window->cursor == across_find_cursor(run) &&
           window->iteration == find_iteration(scratch, run);
}

uint64_t lend_scan_widen(struct lend_scratch *scratch, const struct command_context *run)
{
    struct scan_window *window = &scratch->window;
    if (window->taken < keys_count(window)) {
        return 0;
    }
    window->count = min_u64(max_u64(window->count * WINDOW_GROWTH, WINDOW_MIN), WINDOW_MAX);
    buf_clear(&window->reply);
    return max_u64(window->count, across_find_count(run));
}

static int compare_places(const void *a, const void *b)
{
    const struct found_key *first = a;
    const struct found_key *second = b;
    return first->place != second->place ? (first->place < second->place ? -1 : 1)
                                         : slice_compare(first->name, second->name);
}

void lend_scan_fill(struct lend_scratch *scratch)
{
    struct scan_window *window = &scratch->window;
    struct slice reply = buf_slice(&window->reply);
    window->end = take_cursor(&reply);
    window->taken = 0;
    buf_clear(&window->keys);
    for (uint64_t left = reply_take(&reply).count; left > 0; left--) {
        const struct slice name = reply_take(&reply).text;
        const struct found_key key = {
            dict_scan_place(keyspace_scan_cursor(scratch->keyspace, name)), name};
        buf_append(&window->keys, &key, sizeof(key));
    }
    if (keys_count(window) > 0) {
        qsort(keys_of(window), keys_count(window), sizeof(struct found_key), compare_places);
    }
}

static bool is_deleted(const struct lend_scratch *scratch, uint32_t database, struct slice name)
{
    const struct lent_key *key = lent_keys_find(&scratch->lent, database, name);
    return key != NULL && key->history != 0 && !key->is_stub && !key->is_guessed &&
           keyspace_peek(scratch->keyspace, database, name) == NULL;
}

/* A cursor cannot divide the keys of one place. */
void lend_scan_reply(struct lend_scratch *scratch, const struct command_context *run)
{
    struct scan_window *window = &scratch->window;
    const struct found_key *keys = keys_of(window);
    size_t end = (size_t)min_u64(window->taken + across_find_count(run), keys_count(window));
    while (end < keys_count(window) && keys[end].place == keys[end - 1].place) {
        end++;
    }
    window->cursor = end < keys_count(window) ? dict_scan_place(keys[end].place) : window->end;
    char cursor[NUMBER_INT64_BYTES];
    reply_array(run->reply, 2);
    reply_bulk(run->reply, slice_of(cursor, number_format_uint64(window->cursor, cursor)));
    const size_t begin = reply_deferred_begin(run->reply);
    uint64_t count = 0;
    for (; window->taken < end; window->taken++) {
        if (!is_deleted(scratch, run->database, keys[window->taken].name)) {
            reply_bulk(run->reply, keys[window->taken].name);
            count++;
        }
    }
    reply_deferred_array(run->reply, begin, count);
}
