/* t_scan.c -- walks over the keys of a database: KEYS and SCAN.
 *
 * Nodes have their keys in tables of different sizes, and so in another order. Clients may see
 * that, but not scripts, which every node runs and which may write down what they see.
 */
#include "base/glob.h"
#include "base/level.h"
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/meter.h"
#include "command/scan_options.h"
#include "kv/keyspace/keyspace_order.h"

/* Empty buckets also cost time: a call looks at no more than this many for each key wanted. */
enum { SCAN_BUCKETS_PER_KEY = 10, SCAN_BUCKET_STEPS = 20 };
/* Sorting cannot pause. */
enum { SORTED_KEYS_MAX = 16 * 1024 };

struct key_filter {
    const struct command_context *context;
    struct reply *reply;
    struct scan_options options;
    int64_t keys_met;
    uint64_t keys_replied;
};

static void filter_key(const struct item *item, void *context)
{
    struct key_filter *filter = context;
    filter->keys_met++;
    struct slice key = keyspace_item_key(item);
    const struct scan_options *options = &filter->options;
    if (!scan_matches(filter->context, options, key)) {
        return;
    }
    if (options->has_type &&
        !slice_is_same_word(options->type_name,
                            slice_of_string(value_type_name(keyspace_item_type(item))))) {
        return;
    }
    reply_bulk(filter->reply, key);
    filter->keys_replied++;
}

static uint64_t scan(const struct command_context *context, uint64_t cursor,
                     struct key_filter *filter)
{
    if (!command_spend(context, SCAN_BUCKET_STEPS)) {
        return 0;
    }
    return context->is_in_script
               ? keyspace_scan_alike(context->keyspace, context->database, cursor, filter_key,
                                     filter)
               : keyspace_scan(context->keyspace, context->database, cursor, filter_key, filter);
}

/* ---- KEYS ---- */

/* Tests many names against one pattern. The prices are those of scan_matches. */
struct key_search {
    struct key_filter filter;
    struct slice prefix; /* of the pattern, up to its first special character */
    uint64_t prices[64]; /* by the size of the name; 0: not known yet */
    /* In a script. */
    uint64_t steps;
    uint64_t steps_max;
    struct buf found; /* pointers to items */
};

static struct slice find_prefix(struct slice pattern)
{
    size_t size = 0;
    while (size < pattern.size && strchr("*?[\\", pattern.bytes[size]) == NULL) {
        size++;
    }
    return slice_of(pattern.bytes, size);
}

static uint64_t find_price(struct key_search *search, size_t size)
{
    const struct scan_options *options = &search->filter.options;
    uint64_t unkept = 0;
    uint64_t *price =
        size < sizeof(search->prices) / sizeof(search->prices[0]) ? &search->prices[size] : &unkept;
    if (*price == 0) {
        *price =
            METER_LOOKUP_STEPS + (options->matches_all ? 0 : glob_steps(options->pattern, size));
    }
    return *price;
}

static bool matches(const struct key_search *search, struct slice key)
{
    const struct scan_options *options = &search->filter.options;
    return options->matches_all ||
           (key.size >= search->prefix.size &&
            slice_equals(slice_of(key.bytes, search->prefix.size), search->prefix) &&
            glob_matches(options->pattern, key, false));
}

static void reply_key(const struct item *item, void *context)
{
    struct key_search *search = context;
    reply_bulk(search->filter.reply, keyspace_item_key(item));
    search->filter.keys_replied++;
}

static void reply_if_matching(const struct item *item, void *context)
{
    struct key_search *search = context;
    const struct slice key = keyspace_item_key(item);
    if (command_spend(search->filter.context, find_price(search, key.size)) &&
        matches(search, key)) {
        reply_key(item, search);
    }
}

/* Neither condition depends on the order of the walk. */
static bool has_given_up(const struct key_search *search)
{
    return search->steps > search->steps_max ||
           buf_size(&search->found) > SORTED_KEYS_MAX * sizeof(struct item *);
}

static void gather_if_matching(const struct item *item, void *context)
{
    struct key_search *search = context;
    const struct slice key = keyspace_item_key(item);
    const uint64_t price = has_given_up(search) ? 0 : find_price(search, key.size);
    search->steps += price;
    if (!has_given_up(search) && matches(search, key)) {
        buf_append(&search->found, (const void *)&item, sizeof(struct item *));
    }
    pause_after((price + 1) * PAUSE_NUMBER_BYTES);
}

/* Walks the table in this node's order, which is much faster, and sorts only the matches. It pays
 * the same steps as the walk by cells, but all at once. False: it has done and paid nothing. */
static bool match_then_sort(struct command_context *context, struct key_search *search)
{
    if (keyspace_level(context->keyspace) < LEVEL_EXACT_LENDING) {
        return false;
    }
    struct pause_scope scope = meter_pause_scope(context->meter);
    struct pause_scope *outer = pause_enter(&scope);
    search->steps = keyspace_cells_count(context->keyspace, context->database) * SCAN_BUCKET_STEPS;
    search->steps_max = context->meter == NULL ? UINT64_MAX : context->meter->steps_max;
    keyspace_for_each(context->keyspace, context->database, gather_if_matching, search);
    (void)pause_enter(outer);
    const bool is_done = !has_given_up(search);
    if (is_done && command_spend(context, search->steps)) {
        keyspace_visit_alike(context->keyspace, context->database, buf_slice(&search->found),
                             reply_key, search);
    }
    buf_deinit(&search->found);
    return is_done;
}

void handle_keys(struct command_context *context)
{
    const struct slice pattern = context->arguments[1];
    struct key_search search = {
        .filter = {.context = context,
                   .reply = context->reply,
                   .options = {.pattern = pattern,
                               .matches_all = slice_equals(pattern, SLICE_LITERAL("*"))}},
        .prefix = find_prefix(pattern)};
    size_t begin = reply_deferred_begin(context->reply);
    if (!context->is_in_script) {
        keyspace_for_each(context->keyspace, context->database, reply_if_matching, &search);
    } else if (!match_then_sort(context, &search)) {
        for (uint64_t cursor = 0; (cursor = scan(context, cursor, &search.filter)) != 0;) {
        }
    }
    reply_deferred_array(context->reply, begin, search.filter.keys_replied);
}

/* ---- SCAN ---- */

void handle_scan(struct command_context *context)
{
    struct key_filter filter = {.context = context, .reply = context->reply};
    if (!scan_read_cursor(context, 1, &filter.options) ||
        !scan_read_options(context, 2, true, &filter.options)) {
        return;
    }
    uint64_t cursor = filter.options.cursor;
    int64_t count = filter.options.count;
    size_t begin = reply_deferred_begin(context->reply);
    int64_t buckets_max =
        count > INT64_MAX / SCAN_BUCKETS_PER_KEY ? INT64_MAX : count * SCAN_BUCKETS_PER_KEY;
    do {
        cursor = scan(context, cursor, &filter);
        buckets_max--;
    } while (cursor != 0 && buckets_max > 0 && filter.keys_met < count);
    reply_deferred_array(context->reply, begin, filter.keys_replied);
    scan_put_cursor_before(context->reply, begin, cursor);
}
