/* lend_scan.c -- reads ahead for a script that calls SCAN in a loop.
 *
 * A round for each call would lock the cluster for minutes. So a call that continues the last one
 * asks the shards for many keys, and the next calls take them from that window. SCAN allows this,
 * because it need not report a key that was added after the iteration began. For the same reason,
 * the shards answer as of that beginning, and need not try the writes of the loop.
 */
#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/number.h"
#include "base/sort.h"
#include "command/across/across.h"
#include "kv/keyspace/dict.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/lend/lend_internal.h"
#include "wire/reply_reader.h"

enum {
    WINDOW_MIN = 1024,
    WINDOW_GROWTH = 8,
    /* One window may take this part of the budgets for memory and steps. */
    BUDGET_DIVISOR = 16,
    WINDOW_BYTES_MAX = 32 * 1024 * 1024,
    KEY_STEPS = 40,
    /* The steps of this many keys are always allowed. */
    SMALL_WINDOW = 16 * 1024,
};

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

void lend_scan_begin(struct lend_scratch *scratch, const struct command_context *run, size_t start)
{
    struct scan_window *window = &scratch->window;
    const struct slice out = buf_slice(run->reply->out);
    struct slice reply = slice_of(out.bytes + start, out.size - start);
    window->iteration = find_iteration(scratch, run);
    window->history = scratch->history;
    window->bytes = reply.size;
    window->cursor = take_cursor(&reply);
    window->count = min_u64(max_u64(across_find_count(run), 1), INT32_MAX);
    window->taken = 0;
    buf_clear(&window->keys);
    for (uint32_t i = 0; i < scratch->lenders_count; i++) {
        struct lender *lender = scratch->lenders[i];
        lender->scan_begin = (struct trial_end){buf_size(&lender->events), lender->has_actions};
    }
}

/* Each window costs another run of the script so far. So windows grow fast, and the one that would
 * come near the end takes all the rest. The cursor shows which part of the keys is done. */
static uint64_t choose_count(const struct lend_scratch *scratch)
{
    const struct scan_window *window = &scratch->window;
    const uint64_t all = (window->count << 32) / max_u64(dict_scan_place(window->cursor) >> 32, 1);
    const uint64_t next = max_u64(window->count * WINDOW_GROWTH, WINDOW_MIN);
    const uint64_t bytes = min_u64(scratch->memory.budget / BUDGET_DIVISOR, WINDOW_BYTES_MAX);
    const uint64_t by_bytes = max_u64(bytes * window->count / window->bytes, WINDOW_MIN);
    const uint64_t by_steps =
        max_u64(scratch->meter.steps_max / BUDGET_DIVISOR / KEY_STEPS / scratch->lenders_count,
                SMALL_WINDOW);
    return min_u64(all / WINDOW_GROWTH <= next ? max_u64(next, 2 * all) : next,
                   min_u64(by_bytes, by_steps));
}

static int compare_places(const void *a, const void *b)
{
    const struct found_key *first = a;
    const struct found_key *second = b;
    return first->place != second->place ? (first->place < second->place ? -1 : 1)
                                         : slice_compare(first->name, second->name);
}

static void list_window(struct lend_scratch *scratch)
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
        sort_stable(keys_of(window), keys_count(window), sizeof(struct found_key), compare_places);
    }
}

/* A cursor cannot divide the keys of one place. */
static void reply_from_window(struct lend_scratch *scratch, const struct command_context *run)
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
        if (!lend_has_deleted(scratch, run->database, keys[window->taken].name)) {
            reply_bulk(run->reply, keys[window->taken].name);
            count++;
        }
    }
    reply_deferred_array(run->reply, begin, count);
}

/* Returns false if the pass cannot go on, or the shards have refused. It has then replied. */
static bool fill_window(struct lend_scratch *scratch, const struct command_context *given)
{
    struct scan_window *window = &scratch->window;
    struct command_context run = *given;
    struct reply reply = {.out = &window->reply, .protocol = run.reply->protocol};
    struct routed routed = {.run = &run, .is_window = true};
    const uint64_t count = max_u64(choose_count(scratch), across_find_count(given));
    struct slice *words = mem_alloc((run.arguments_count + 2) * sizeof(*words));
    char number[NUMBER_INT64_BYTES];
    memcpy(words, run.arguments, run.arguments_count * sizeof(*words));
    words[run.arguments_count++] = SLICE_LITERAL("count");
    words[run.arguments_count++] = slice_of(number, number_format_uint64(count, number));
    run.arguments = words;
    run.reply = &reply;
    buf_clear(reply.out);
    lend_identify(scratch, &routed);
    routed.id = hash_mix(routed.id, window->history);
    lend_ask_lenders(scratch, &routed, across_find_slot(given));
    mem_free(words);
    scratch->is_stopped |= scratch->is_guessing;
    if (scratch->is_stopped) {
        reply_null(given->reply);
    } else if (reply_is_error(buf_slice(reply.out), "")) {
        buf_append_slice(given->reply->out, buf_slice(reply.out));
    } else {
        window->count = min_u64(window->count + count, INT32_MAX);
        window->bytes += buf_size(reply.out);
        list_window(scratch);
        return true;
    }
    return false;
}

bool lend_scan_continue(struct lend_scratch *scratch, const struct command_context *run)
{
    const struct scan_window *window = &scratch->window;
    if (window->cursor == 0 || window->cursor != across_find_cursor(run) ||
        window->iteration != find_iteration(scratch, run)) {
        return false;
    }
    const bool is_used_up = window->taken == keys_count(window);
    if (is_used_up && scratch->is_guessing) {
        scratch->is_stopped = true;
        reply_null(run->reply);
    } else if (!is_used_up || fill_window(scratch, run)) {
        reply_from_window(scratch, run);
    }
    return true;
}
