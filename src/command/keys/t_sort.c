/* t_sort.c -- SORT and SORT_RO: the elements of a list, set or sorted set in order, by themselves
 * or by what keys named after them hold.
 *
 * Elements that compare as equal stay in the order in which they lie, so the result is the same on
 * every node. (Redis leaves such ties open; only ALPHA with BY has them.) Bytes are compared as
 * bytes: no locale.
 */
#include "base/level.h"
#include "base/mem.h"
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/command_values.h"
#include "command/element_texts.h"
#include "command/keys/sort_options.h"
#include "command/listed.h"
#include "command/meter.h"
#include "kv/keyspace/keyspace_cold.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/types/hash_table.h"
#include "kv/types/list.h"
#include "kv/types/sorted_set.h"

struct sort_entry {
    struct slice element; /* borrowed from the container, or kept in the run */
    struct slice by;      /* ALPHA: what is compared; borrowed unless owns_by */
    double weight;        /* else */
    uint32_t order;       /* its place before */
    bool has_by;
    bool owns_by;
};

/* Elements on their way: those from the first one on, in sorting order at last. */
struct sort_run {
    const struct sort_options *options;
    struct sort_entry *entries;
    uint64_t count;
    struct element_texts texts;
};

/* The prices of a look-up by a pattern, of loading an element, and of a comparison. */
enum { PATTERN_STEPS = 30, ELEMENT_STEPS = 10, COMPARISON_STEPS = 3 };

/* command_want_patterns cannot pause, so it has a budget of a few milliseconds. A larger command
 * loads the rest while it runs. Work is given in bytes that could be copied in the same time. */
enum { WANTED_WORK_MAX = 4 * 1024 * 1024, ELEMENT_WORK = 128, WANTED_BYTES_MAX = 16 * 1024 * 1024 };

/* Always true for a command that is really running. */
static bool may_work(const struct sort_options *options, uint64_t bytes)
{
    struct value_request *request = options->request;
    if (request == NULL) {
        return true;
    }
    request->work_bytes += bytes;
    request->is_partial |= request->work_bytes > WANTED_WORK_MAX;
    return request->work_bytes <= WANTED_WORK_MAX;
}

/* The part [*first, *first + returned) of size elements that LIMIT leaves. */
static uint64_t clip(const struct sort_options *options, uint64_t size, uint64_t *first)
{
    *first = options->offset < 0 ? 0 : (uint64_t)options->offset;
    if (*first >= size) {
        *first = size;
    }
    uint64_t left = size - *first;
    return options->count >= 0 && (uint64_t)options->count < left ? (uint64_t)options->count : left;
}

/* ---- Patterns ---- */

/* A string found through a pattern. */
struct sort_value {
    struct slice text;
    struct element_scratch scratch;
};

/* Returns the item if it is hot. Orders a cold value, and returns NULL. */
static const struct item *want_key(const struct command_context *context, struct slice key,
                                   struct value_request *request)
{
    const struct item *item = keyspace_peek_stored(context->keyspace, context->database, key);
    if (item == NULL || !keyspace_item_is_cold(item)) {
        return item;
    }
    if (request->worst != WANTED_LATER && request->bytes < WANTED_BYTES_MAX) {
        value_request_note(request,
                           keyspace_want(context->keyspace, context->database, item, request->rank),
                           keyspace_item_loadable_bytes(item));
        request->indirect++;
    } else {
        request->is_partial = true;
    }
    return NULL;
}

/* Looks up what the pattern means for an element: "#" the element, "k_*" a string, "k_*->field" a
 * hash's field. As a read that changes nothing, so that what was borrowed stays. */
static bool find_by_pattern(struct command_context *context, const struct sort_options *options,
                            struct slice pattern, struct slice element, struct sort_value *out)
{
    if (!may_work(options, ELEMENT_WORK + pattern.size + element.size)) {
        return false;
    }
    struct slice visible = sort_visible_pattern(pattern);
    if (slice_equals(visible, SLICE_LITERAL("#"))) {
        out->text = element;
        return true;
    }
    const uint8_t *star = visible.size == 0 ? NULL : memchr(visible.bytes, '*', visible.size);
    if (star == NULL) {
        return false;
    }
    const uint8_t *rest = star + 1;
    size_t rest_size = (size_t)(pattern.bytes + pattern.size - rest);
    const uint8_t *arrow = memmem(rest, (size_t)(visible.bytes + visible.size - rest), "->", 2);
    struct slice field = slice_of(NULL, 0);
    if (arrow != NULL && arrow + 2 < visible.bytes + visible.size) {
        field = slice_of(arrow + 2, (size_t)(pattern.bytes + pattern.size - (arrow + 2)));
        rest_size = (size_t)(arrow - rest);
    }
    if (!command_spend(context,
                       PATTERN_STEPS + (pattern.size + element.size) / METER_BYTES_A_STEP)) {
        return false;
    }
    struct buf key = {0};
    buf_append(&key, pattern.bytes, (size_t)(star - pattern.bytes));
    buf_append_slice(&key, element);
    buf_append(&key, rest, rest_size);
    context->has_escaped |= !keyspace_serves(context->keyspace, buf_slice(&key)) &&
                            keyspace_level(context->keyspace) >= LEVEL_UNDO;
    const struct item *item = context->has_escaped ? NULL
                              : options->request != NULL
                                  ? want_key(context, buf_slice(&key), options->request)
                                  : keyspace_lookup_read(context->keyspace, context->database,
                                                         buf_slice(&key), context->estimate_ms);
    buf_deinit(&key);
    if (item == NULL || !command_take_value(context, item)) {
        return false;
    }
    struct value value = keyspace_item_value(context->keyspace, item);
    if (field.size > 0) {
        return value.type == VALUE_TYPE_HASH && hash_table_get(hash_table_of_const(value.container),
                                                               field, &out->text, &out->scratch);
    }
    if (value.type != VALUE_TYPE_STRING) {
        return false;
    }
    out->text = value_text(&value, out->scratch.bytes);
    return true;
}

/* ---- Elements ---- */

static void add_entry(struct sort_run *run, struct slice element)
{
    run->entries[run->count] =
        (struct sort_entry){.element = element, .order = (uint32_t)run->count};
    run->count++;
}

static void add_member(struct sort_run *run, const struct element *element)
{
    add_entry(run, element_texts_keep(&run->texts, element->member, &element->member_scratch));
}

static void load_list(struct sort_run *run, const struct container *container, uint64_t first,
                      uint64_t number)
{
    struct list_walk walk;
    struct slice element;
    /* Unsorted, DESC goes backwards, and LIMIT counts from there. */
    bool is_backward = run->options->is_unsorted && run->options->is_descending;
    list_walk_begin(&walk, list_value_of_const(container),
                    is_backward ? container_count(container) - 1 - first : first, is_backward);
    while (run->count < number && list_walk_next(&walk, &element)) {
        add_entry(run, element_texts_keep(&run->texts, element, &walk.scratch));
    }
}

static void load_sorted_set(struct sort_run *run, const struct container *container, uint64_t first,
                            uint64_t number)
{
    bool is_backward = run->options->is_unsorted && run->options->is_descending;
    struct sorted_walk walk;
    sorted_walk_begin(&walk, sorted_set_of_const(container),
                      is_backward ? container_count(container) - 1 - first : first, is_backward);
    while (run->count < number) {
        add_member(run, sorted_walk_next(&walk));
    }
}

/* Of a set in no particular order (BY nosort), which is never stored. */
static void load_small_set(struct sort_run *run, const struct container *container, uint64_t first,
                           uint64_t number)
{
    struct listed listed = {0};
    listed_fill(&listed, container);
    for (uint64_t i = first; i < first + number; i++) {
        struct element element;
        element.member = element_format(listed.integers[i], &element.member_scratch);
        add_member(run, &element);
    }
    listed_deinit(&listed);
}

/* Loads number elements (at least one) from the first one on. */
static void load(struct sort_run *run, const struct container *container, uint64_t first,
                 uint64_t number)
{
    run->entries = mem_alloc(number * sizeof(*run->entries));
    if (container->type == VALUE_TYPE_LIST) {
        load_list(run, container, first, number);
    } else if (container->type == VALUE_TYPE_ZSET) {
        load_sorted_set(run, container, first, number);
    } else if (run->options->is_unsorted && listed_is_small(container)) {
        load_small_set(run, container, first, number);
    } else {
        struct element_walk walk;
        element_walk_begin(&walk, container, first);
        while (run->count < number) {
            add_member(run, element_walk_next(&walk));
        }
    }
}

/* Finds what an entry is sorted by; false: it should be a number and is none. */
static bool weigh(struct command_context *context, const struct sort_options *options,
                  struct sort_entry *entry)
{
    struct sort_value value = {.text = entry->element};
    if (options->has_by &&
        !find_by_pattern(context, options, options->by, entry->element, &value)) {
        return true; /* 0, or before all texts */
    }
    if (!may_work(options, value.text.size)) {
        return false;
    }
    if (!options->is_alphabetical) {
        bool in_range = true;
        command_charge(context, value.text.size);
        return number_parse_double_loosely(value.text, &entry->weight, &in_range) && in_range;
    }
    entry->has_by = true;
    entry->by = value.text;
    entry->owns_by = value.text.bytes == (const uint8_t *)value.scratch.bytes;
    if (entry->owns_by) {
        entry->by.bytes = (uint8_t *)mem_copy_bytes(value.scratch.bytes, value.text.size);
    }
    return true;
}

static int compare_keys(const struct sort_entry *a, const struct sort_entry *b, bool as_texts)
{
    if (!as_texts) {
        int order = (a->weight > b->weight) - (a->weight < b->weight);
        return order != 0 ? order : slice_compare(a->element, b->element);
    }
    if (!a->has_by || !b->has_by) {
        return (int)a->has_by - (int)b->has_by;
    }
    return slice_compare(a->by, b->by);
}

/* A total order, for which any way of sorting gives the same. */
static int compare_entries(const struct sort_entry *a, const struct sort_entry *b,
                           const struct sort_options *sort)
{
    int order = compare_keys(a, b, sort->is_alphabetical);
    if (order != 0) {
        return sort->is_descending ? -order : order;
    }
    return (a->order > b->order) - (a->order < b->order);
}

/* A merge sort, since qsort can neither be stopped nor has the same cost everywhere. spare has room
 * for half of the entries. Once the command is stopped, they are left in any order. */
static void sort_entries(const struct command_context *context, const struct sort_options *options,
                         struct sort_entry *entries, uint64_t count, struct sort_entry *spare)
{
    uint64_t half = count / 2;
    if (half == 0 || command_is_stopped(context)) {
        return;
    }
    sort_entries(context, options, entries, half, spare);
    sort_entries(context, options, entries + half, count - half, spare);
    memcpy(spare, entries, half * sizeof(*spare));
    for (uint64_t left = 0, right = half; left < half;) {
        const struct sort_entry *first = &spare[left];
        size_t size = options->is_alphabetical ? first->by.size : first->element.size;
        bool takes_right = right < count &&
                           command_spend(context, COMPARISON_STEPS + size / METER_BYTES_A_STEP) &&
                           compare_entries(&entries[right], first, options) < 0;
        uint64_t to = left + right - half;
        entries[to] = takes_right ? entries[right++] : spare[left++];
    }
}

static void free_run(struct sort_run *run)
{
    for (uint64_t i = 0; i < run->count; i++) {
        if (run->entries[i].owns_by) {
            mem_free((void *)(uintptr_t)run->entries[i].by.bytes);
        }
    }
    mem_free(run->entries);
    element_texts_deinit(&run->texts);
}

/* ---- Results ---- */

typedef void take_result(struct command_context *context, const struct slice *text, void *into);

/* Gives out each result of the entries, NULL where a pattern found nothing. */
static void give_out(struct command_context *context, const struct sort_options *options,
                     struct slice element, take_result *take, void *into)
{
    if (options->gets_count == 0) {
        take(context, &element, into);
    }
    for (uint32_t i = 0; i < options->gets_count && command_spend(context, 1); i++) {
        struct sort_value value;
        bool found = find_by_pattern(context, options, options->gets[i], element, &value);
        take(context, found ? &value.text : NULL, into);
    }
}

static void reply_result(struct command_context *context, const struct slice *text, void *into)
{
    (void)into;
    if (text == NULL) {
        reply_null(context->reply);
    } else {
        reply_bulk(context->reply, *text);
    }
}

static void store_result(struct command_context *context, const struct slice *text, void *into)
{
    struct slice element = text == NULL ? slice_of(NULL, 0) : *text;
    if (command_may_add(context, into, element)) {
        list_value_push(list_value_of(into), false, element);
        /* The element is copied, so the values that patterns have read may now leave memory. */
        keyspace_make_room_for(
            context->keyspace, container_data_bytes(into),
            (struct borrowed_keys){context->database, 1, context->arguments + 1});
    }
}

static void skip_result(struct command_context *context, const struct slice *text, void *into)
{
    (void)context;
    (void)text;
    (void)into;
}

static void finish(struct command_context *context, const struct sort_options *options,
                   const struct sort_entry *entries, uint64_t number)
{
    if (options->request != NULL) {
        for (uint64_t i = 0; i < number && may_work(options, 0); i++) {
            give_out(context, options, entries[i].element, skip_result, NULL);
        }
        return;
    }
    if (options->store == 0) {
        uint32_t each = options->gets_count == 0 ? 1 : options->gets_count;
        reply_array(context->reply, number * each);
        /* The dry run of a transaction keeps no reply, but has to count all values. */
        const bool is_dry_run = context->command->id == COMMAND_SORT_RO && context->is_applied &&
                                context->meter != NULL && !context->is_in_script;
        for (uint64_t i = 0; i < number && (is_dry_run || !context->reply->is_cut); i++) {
            give_out(context, options, entries[i].element, reply_result, NULL);
        }
        return;
    }
    struct container *list = keyspace_create_container(context->keyspace, VALUE_TYPE_LIST);
    for (uint64_t i = 0; i < number && !command_is_stopped(context); i++) {
        give_out(context, options, entries[i].element, store_result, list);
    }
    if (command_is_stopped(context) || context->has_escaped) {
        container_free(list);
        return;
    }
    command_store_result(context, options->store, list, "sortstore");
}

/* ---- The commands ---- */

static void sort(struct command_context *context, struct sort_options *options,
                 const struct item *item)
{
    const struct container *container = NULL;
    if (item != NULL) {
        enum value_type type = keyspace_item_type(item);
        if (type != VALUE_TYPE_LIST && type != VALUE_TYPE_SET && type != VALUE_TYPE_ZSET) {
            command_refuse_type(context);
            return;
        }
        container = keyspace_item_container(context->keyspace, item);
    }
    if (options->is_unsorted && (options->store != 0 || context->is_in_script) &&
        container != NULL && container->type == VALUE_TYPE_SET) {
        /* A set has no order of its own that could be kept, or that scripts could go by. */
        options->is_unsorted = false;
        options->is_alphabetical = true;
        options->has_by = false;
    }
    struct sort_run run = {.options = options};
    uint64_t first = 0;
    uint64_t size = container == NULL ? 0 : container_count(container);
    uint64_t number = clip(options, size, &first);
    uint64_t loaded = options->is_unsorted ? number : size;
    if (options->request != NULL && size > 0 &&
        !may_work(options,
                  first + loaded * (ELEMENT_WORK + container_text_bytes(container) / size))) {
        return;
    }
    if (!command_may_allocate(context, loaded * sizeof(*run.entries) * 3 / 2) ||
        !command_spend(context, loaded * ELEMENT_STEPS + first / 32)) {
        return;
    }
    if (number > 0 && options->is_unsorted) {
        load(&run, container, first, number);
        first = 0;
    } else if (size > 0 && !options->is_unsorted) {
        load(&run, container, 0, size);
    }
    const uint64_t indirect = options->request == NULL ? 0 : options->request->indirect;
    bool is_good = true;
    for (uint64_t i = 0; i < run.count && !options->is_unsorted && is_good; i++) {
        is_good = weigh(context, options, &run.entries[i]);
    }
    /* Which elements LIMIT leaves is unknown while weights are missing. */
    const bool awaits_weights =
        options->request != NULL && options->request->indirect > indirect && number < loaded;
    if (!is_good) {
        reply_error(context->reply, "ERR One or more scores can't be converted into double");
    } else if (!awaits_weights) {
        const bool needs_order =
            options->request == NULL || (options->gets_count > 0 && number < loaded);
        if (run.count > 0 && !options->is_unsorted && needs_order && may_work(options, 0)) {
            struct sort_entry *spare = mem_alloc((run.count / 2 + 1) * sizeof(*spare));
            sort_entries(context, options, run.entries, run.count, spare);
            mem_free(spare);
        }
        finish(context, options, number == 0 ? NULL : run.entries + first, number);
    }
    free_run(&run);
}

/* Whether all keys that a pattern can name are in this shard: they share a hash tag before the '*'.
 */
static bool stays_in_shard(const struct keyspace *keyspace, struct slice pattern)
{
    const uint8_t *star = pattern.size == 0 ? NULL : memchr(pattern.bytes, '*', pattern.size);
    if (star == NULL || keyspace_serves_all(keyspace)) {
        return true;
    }
    struct slice prefix = slice_of(pattern.bytes, (size_t)(star - pattern.bytes));
    return hash_slot_tag(prefix).size < prefix.size && keyspace_serves(keyspace, prefix);
}

static bool check_shard(struct command_context *context, const struct sort_options *options)
{
    const char *option =
        options->has_by && !stays_in_shard(context->keyspace, options->by) ? "BY" : NULL;
    for (uint32_t i = 0; option == NULL && i < options->gets_count; i++) {
        option = stays_in_shard(context->keyspace, options->gets[i]) ? NULL : "GET";
    }
    if (option != NULL) {
        reply_error_format(context->reply,
                           "ERR %s option of SORT denied in Cluster mode when keys formed by the "
                           "pattern may be in different slots.",
                           option);
    }
    return option == NULL;
}

void handle_sort(struct command_context *context)
{
    struct sort_options options = {.count = -1};
    options.gets = mem_alloc(context->arguments_count * sizeof(*options.gets));
    const size_t reply_start = buf_size(context->reply->out);
    if (sort_read_options(context, &options) &&
        (context->may_escape || check_shard(context, &options))) {
        sort(context, &options, command_find(context, 1));
    }
    if (context->has_escaped) {
        buf_truncate(context->reply->out, reply_start);
        reply_error(context->reply, "TRYAGAIN A transaction across shards holds a key that a "
                                    "pattern of SORT names. Nothing was changed: try again");
    }
    mem_free(options.gets);
}

void command_want_patterns(const struct command_context *context, struct value_request *request)
{
    const struct item *item =
        keyspace_peek_stored(context->keyspace, context->database, context->arguments[1]);
    if (item == NULL || keyspace_item_is_cold(item)) {
        return;
    }
    if (keyspace_is_suspended(context->keyspace)) { /* The elements may be changing. */
        request->is_partial = true;
        return;
    }
    struct buf errors = {0};
    struct reply nowhere = {.out = &errors, .protocol = REPLY_RESP2};
    struct command_context trial = *context;
    struct sort_options options = {.count = -1, .request = request};
    trial.reply = &nowhere;
    trial.meter = NULL;
    options.gets = mem_alloc(context->arguments_count * sizeof(*options.gets));
    if (sort_read_options(&trial, &options) &&
        (options.gets_count > 0 || (options.has_by && !options.is_unsorted))) {
        sort(&trial, &options, item);
    }
    mem_free(options.gets);
    buf_deinit(&errors);
}
