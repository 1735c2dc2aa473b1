/* hot_keys.c -- HOTKEYS: see hot_keys.h. The fields and errors use the wording of Redis. */
#include "client/stats/hot_keys.h"

#include "base/hash_slot.h"
#include "base/heap.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/name_table.h"
#include "base/number.h"
#include "base/slot_set.h"
#include "base/sort.h"
#include "client/auth/identity.h"
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "client/stats/client_stats.h"
#include "command/command_keys.h"

enum {
    HOT_KEYS_KEPT = 1024,
    HOT_KEY_BYTES_MAX = 4096, /* a longer key is not ranked */
    HOT_SHOWN_DEFAULT = 10,
    HOT_SHOWN_MAX = 64,
    HOT_FRACTIONS = 256, /* units per microsecond or byte, so that keys can share a cost */
};

enum hot_metric { HOT_CPU, HOT_NET, HOT_METRICS };

struct hot_key {
    struct heap_node node; /* ordered by cost plus the heap key of the key that it displaced */
    uint64_t cost;         /* in HOT_FRACTIONS */
    struct name_entry entry;
};

struct hot_ranking {
    bool is_wanted;
    struct name_table names;
    struct heap heap;
    /* The costs of all commands, of those in the selected slots, and of those that were sampled. */
    uint64_t all, selected, sampled;
};

struct hot_keys {
    struct hot_ranking rankings[HOT_METRICS];
    uint64_t shown_max;
    uint64_t sample_ratio;
    uint64_t duration_s; /* 0: until HOTKEYS STOP */
    bool has_slots;
    struct slot_set slots;
    bool is_active;
    int64_t begin_unix_ms;
    /* The readings of read_clocks at the start, and when the results were last updated. */
    struct hot_clocks {
        uint64_t now_ms, user_ms, system_ms;
    } begin, end;
};

static struct hot_clocks read_clocks(const struct executor *executor)
{
    const struct replica_host *host = replica_host(executor->replica);
    struct host_facts facts = {0};
    host->get_facts(host->context, &facts);
    return (struct hot_clocks){executor_now_ms(executor), (uint64_t)(facts.cpu_user_seconds * 1000),
                               (uint64_t)(facts.cpu_system_seconds * 1000)};
}

static void stop_collecting(const struct executor *executor, struct hot_keys *hot)
{
    hot->is_active = false;
    hot->end = read_clocks(executor);
}

void hot_keys_check_duration(struct executor *executor)
{
    struct hot_keys *hot = executor->stats->hot_keys;
    if (hot != NULL && hot->is_active && hot->duration_s != 0 &&
        executor_now_ms(executor) - hot->begin.now_ms >= hot->duration_s * 1000) {
        stop_collecting(executor, hot);
    }
}

static bool is_collecting(struct executor *executor)
{
    hot_keys_check_duration(executor);
    return executor->stats->hot_keys != NULL && executor->stats->hot_keys->is_active;
}

/* ---- Rankings ---- */

/* Removes the key with the lowest heap key from the ranking, and returns that heap key. */
static uint64_t drop_coldest(struct hot_ranking *ranking)
{
    struct hot_key *key = LIST_MEMBER(heap_first(&ranking->heap), struct hot_key, node);
    const uint64_t count = key->node.key;
    heap_remove(&key->node);
    name_table_remove(&ranking->names, &key->entry);
    mem_free(key);
    return count;
}

static void add_cost(struct hot_ranking *ranking, struct slice name, uint64_t cost)
{
    if (!ranking->is_wanted || cost == 0 || name.size > HOT_KEY_BYTES_MAX) {
        return;
    }
    const struct name_key wanted = name_table_key(&ranking->names, 0, name);
    struct hot_key *key = NAME_OWNER(name_table_find(&ranking->names, wanted), struct hot_key);
    if (key == NULL) {
        key = mem_alloc_zeroed(1, sizeof(*key) + name.size);
        key->node.key = ranking->heap.count == HOT_KEYS_KEPT ? drop_coldest(ranking) : 0;
        name_table_add(&ranking->names, &key->entry, wanted);
    }
    key->cost += cost;
    heap_put(&ranking->heap, &key->node, key->node.key + cost);
}

void hot_keys_clear(struct executor *executor)
{
    struct hot_keys *hot = executor->stats->hot_keys;
    for (uint32_t i = 0; hot != NULL && i < HOT_METRICS; i++) {
        while (hot->rankings[i].heap.count > 0) {
            (void)drop_coldest(&hot->rankings[i]);
        }
        heap_deinit(&hot->rankings[i].heap);
        name_table_deinit(&hot->rankings[i].names);
    }
    mem_free(hot);
    executor->stats->hot_keys = NULL;
}

/* ---- Counting ---- */

/* The size of the command in RESP. */
static uint64_t count_request_bytes(const struct command_context *run)
{
    char digits[NUMBER_INT64_BYTES];
    uint64_t bytes = 3 + number_format_uint64(run->arguments_count, digits);
    for (uint32_t i = 0; i < run->arguments_count; i++) {
        bytes += 5 + number_format_uint64(run->arguments[i].size, digits) + run->arguments[i].size;
    }
    return bytes;
}

static bool next_selected_key(const struct hot_keys *hot, struct command_keys *keys,
                              struct slice *out)
{
    for (struct command_key key; command_keys_next(keys, &key);) {
        *out = keys->arguments[key.argument];
        if (!hot->has_slots || slot_set_has(&hot->slots, hash_slot(*out))) {
            return true;
        }
    }
    return false;
}

void hot_keys_note(struct executor *executor, const struct command_context *run, uint64_t took_us,
                   size_t reply_bytes)
{
    struct hot_keys *hot = executor->stats->hot_keys;
    if (!is_collecting(executor)) {
        return;
    }
    const uint64_t costs[] = {
        [HOT_CPU] = took_us, [HOT_NET] = count_request_bytes(run) + reply_bytes};
    const bool is_sampled = prng_below(&executor->prng, hot->sample_ratio) == 0;
    struct command_keys first;
    struct slice name;
    uint32_t count = 0;
    command_keys_begin_exact(&first, run->command, run->arguments, run->arguments_count);
    struct command_keys keys = first;
    while ((is_sampled || hot->has_slots) && next_selected_key(hot, &keys, &name)) {
        count++;
    }
    for (uint32_t i = 0; i < HOT_METRICS; i++) {
        struct hot_ranking *ranking = &hot->rankings[i];
        ranking->all += costs[i];
        ranking->selected += count > 0 ? costs[i] : 0;
        ranking->sampled += count > 0 && is_sampled ? costs[i] : 0;
        for (keys = first; count > 0 && is_sampled && next_selected_key(hot, &keys, &name);) {
            add_cost(ranking, name, costs[i] * HOT_FRACTIONS / count);
        }
    }
}

/* ---- HOTKEYS START ---- */

/* The functions that read arguments return NULL or an error. */
static const char *read_hot_metrics(const struct slice *words, uint64_t count, struct hot_keys *out)
{
    for (uint64_t i = 0; i < count; i++) {
        const bool is_cpu = slice_is_word(words[i], "cpu");
        bool *is_wanted = &out->rankings[is_cpu ? HOT_CPU : HOT_NET].is_wanted;
        if (!is_cpu && !slice_is_word(words[i], "net")) {
            continue; /* as in Redis, so that a client may ask for the metrics of later versions */
        }
        if (*is_wanted) {
            return is_cpu ? "ERR METRICS CPU is given twice" : "ERR METRICS NET is given twice";
        }
        *is_wanted = true;
    }
    return out->rankings[HOT_CPU].is_wanted || out->rankings[HOT_NET].is_wanted
               ? NULL
               : "ERR METRICS no valid metrics passed. Use CPU or NET";
}

static const char *read_hot_slots(const struct slice *words, uint64_t count, struct hot_keys *out)
{
    out->has_slots = true;
    for (uint64_t i = 0, slot; i < count; i++) {
        if (!number_parse_uint64(words[i], &slot) || slot >= HASH_SLOTS) {
            return "ERR Invalid or out of range slot";
        }
        slot_set_add_range(&out->slots, (struct slot_range){(uint32_t)slot, (uint32_t)slot});
    }
    return NULL;
}

/* Reads the option at *at, which has a number, and moves to the next option. */
static const char *read_hot_option(const struct session *session, const struct slice **at,
                                   const struct slice *end, struct hot_keys *out)
{
    const struct slice word = (*at)[0];
    const struct slice *list = *at + 2;
    uint64_t number = 0;
    const bool is_number = number_parse_uint64((*at)[1], &number) && number <= INT32_MAX;
    const bool is_positive = is_number && number > 0;
    const bool has_list = is_positive && number <= (uint64_t)(end - list);
    *at = list;
    if (slice_is_word(word, "count")) {
        out->shown_max = number;
        return is_positive && number <= HOT_SHOWN_MAX ? NULL : "ERR COUNT must be between 1 and 64";
    }
    if (slice_is_word(word, "duration")) {
        out->duration_s = number;
        return is_number ? NULL : "ERR DURATION must be a number of seconds, or 0";
    }
    if (slice_is_word(word, "sample")) {
        out->sample_ratio = number;
        return is_positive ? NULL : "ERR SAMPLE ratio must be positive";
    }
    *at += has_list ? number : 0;
    if (slice_is_word(word, "metrics")) {
        return has_list ? read_hot_metrics(list, number, out)
                        : "ERR METRICS count does not match number of metric types provided";
    }
    if (!slice_is_word(word, "slots")) {
        return "ERR syntax error";
    }
    return !node_is_in_cluster_mode(session)
               ? "ERR SLOTS parameter cannot be used in non-cluster mode"
           : has_list ? read_hot_slots(list, number, out)
                      : "ERR SLOTS count does not match number of slot numbers provided";
}

enum execute_result node_hotkeys_start(struct session *session, const struct slice *arguments,
                                       uint32_t arguments_count)
{
    struct executor *executor = session->executor;
    const struct replica_host *host = node_host(session);
    struct hot_keys hot = {.shown_max = HOT_SHOWN_DEFAULT, .sample_ratio = 1, .is_active = true};
    const char *error =
        is_collecting(executor) ? "ERR hotkey tracking session already in progress" : NULL;
    for (const struct slice *at = arguments + 2, *end = arguments + arguments_count;
         error == NULL && at < end;) {
        error = end - at < 2 ? "ERR syntax error" : read_hot_option(session, &at, end, &hot);
    }
    if (error != NULL || !(hot.rankings[HOT_CPU].is_wanted || hot.rankings[HOT_NET].is_wanted)) {
        reply_error(&session->reply, error != NULL ? error : "ERR METRICS parameter is required");
        return EXECUTE_TAKEN;
    }
    if (!hot.has_slots) {
        slot_set_add_range(&hot.slots, (struct slot_range){0, HASH_SLOTS - 1});
    }
    hot.begin = read_clocks(executor);
    hot.begin_unix_ms = host->wall_us(host->context) / 1000;
    for (uint32_t i = 0; i < HOT_METRICS; i++) {
        hot.rankings[i].names.seed = prng_next(&executor->prng);
    }
    hot_keys_clear(executor);
    executor->stats->hot_keys = mem_alloc(sizeof(hot));
    *executor->stats->hot_keys = hot;
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}

/* ---- HOTKEYS GET ---- */

static int compare_hot_keys(const void *first, const void *second)
{
    const struct hot_key *a = *(const struct hot_key *const *)first;
    const struct hot_key *b = *(const struct hot_key *const *)second;
    return (a->cost < b->cost) - (a->cost > b->cost);
}

/* Lists only the keys that the session's user may read. */
static void reply_hot_ranking(struct session *session, const struct hot_keys *hot,
                              enum hot_metric metric)
{
    const struct heap *heap = &hot->rankings[metric].heap;
    const struct acl_user *user = login_user(session);
    const struct hot_key *keys[HOT_KEYS_KEPT];
    uint64_t count = 0;
    for (uint32_t i = 0; i < heap->count; i++) {
        keys[count] = LIST_MEMBER(heap->nodes[i], struct hot_key, node);
        count += acl_may_read(user, name_entry_name(&keys[count]->entry));
    }
    sort_stable(keys, count, sizeof(keys[0]), compare_hot_keys);
    count = min_u64(count, hot->shown_max);
    reply_bulk_string(&session->reply, metric == HOT_CPU ? "by-cpu-time-us" : "by-net-bytes");
    reply_array(&session->reply, 2 * count);
    for (uint64_t i = 0; i < count; i++) {
        const uint64_t cost = min_u64(keys[i]->cost, INT64_MAX / hot->sample_ratio);
        reply_bulk(&session->reply, name_entry_name(&keys[i]->entry));
        reply_integer(&session->reply, (int64_t)(cost * hot->sample_ratio / HOT_FRACTIONS));
    }
}

static void reply_hot_slots(struct reply *reply, const struct hot_keys *hot)
{
    uint64_t count = 0;
    reply_bulk_string(reply, "selected-slots");
    const size_t begin = reply_deferred_begin(reply);
    struct slot_range range;
    for (uint32_t from = 0; from < HASH_SLOTS && slot_set_next_range(&hot->slots, from, &range);
         from = range.last + 1, count++) {
        reply_array(reply, range.first == range.last ? 1 : 2);
        reply_integer(reply, range.first);
        if (range.first != range.last) {
            reply_integer(reply, range.last);
        }
    }
    reply_deferred_array(reply, begin, count);
}

static void reply_hot_keys(struct session *session, const struct hot_keys *hot)
{
    const struct hot_ranking *cpu = &hot->rankings[HOT_CPU], *net = &hot->rankings[HOT_NET];
    const bool has_samples = hot->has_slots && hot->sample_ratio > 1;
    const struct {
        bool is_shown;
        const char *name;
        uint64_t value;
    } rows[] = {
        {true, "tracking-active", hot->is_active},
        {true, "sample-ratio", hot->sample_ratio},
        {has_samples, "sampled-commands-selected-slots-us", cpu->sampled},
        {hot->has_slots, "all-commands-selected-slots-us", cpu->selected},
        {true, "all-commands-all-slots-us", cpu->all},
        {has_samples, "net-bytes-sampled-commands-selected-slots", net->sampled},
        {hot->has_slots, "net-bytes-all-commands-selected-slots", net->selected},
        {true, "net-bytes-all-commands-all-slots", net->all},
        {true, "collection-start-time-unix-ms", (uint64_t)hot->begin_unix_ms},
        {true, "collection-duration-ms", hot->end.now_ms - hot->begin.now_ms},
        {cpu->is_wanted, "total-cpu-time-user-ms", hot->end.user_ms - hot->begin.user_ms},
        {cpu->is_wanted, "total-cpu-time-sys-ms", hot->end.system_ms - hot->begin.system_ms},
        {net->is_wanted, "total-net-bytes", net->all},
    };
    uint64_t count = 1u + cpu->is_wanted + net->is_wanted;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        count += rows[i].is_shown;
    }
    reply_array(&session->reply, 1);
    reply_map(&session->reply, count);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (rows[i].is_shown) {
            reply_bulk_string(&session->reply, rows[i].name);
            reply_integer(&session->reply, (int64_t)rows[i].value);
        }
    }
    reply_hot_slots(&session->reply, hot);
    for (enum hot_metric metric = HOT_CPU; metric < HOT_METRICS; metric++) {
        if (hot->rankings[metric].is_wanted) {
            reply_hot_ranking(session, hot, metric);
        }
    }
}

enum execute_result node_hotkeys_get(struct session *session, const struct slice *arguments,
                                     uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    struct hot_keys *hot = session->executor->stats->hot_keys;
    if (is_collecting(session->executor)) {
        hot->end = read_clocks(session->executor);
    }
    if (hot == NULL) {
        reply_null(&session->reply);
    } else {
        reply_hot_keys(session, hot);
    }
    return EXECUTE_TAKEN;
}

/* ---- HOTKEYS STOP and RESET ---- */

enum execute_result node_hotkeys_stop(struct session *session, const struct slice *arguments,
                                      uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    if (is_collecting(session->executor)) {
        stop_collecting(session->executor, session->executor->stats->hot_keys);
        reply_ok(&session->reply);
    } else {
        reply_null(&session->reply);
    }
    return EXECUTE_TAKEN;
}

enum execute_result node_hotkeys_reset(struct session *session, const struct slice *arguments,
                                       uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    if (is_collecting(session->executor)) {
        reply_error(&session->reply,
                    "ERR hotkey tracking session in progress, stop tracking first");
    } else {
        hot_keys_clear(session->executor);
        reply_ok(&session->reply);
    }
    return EXECUTE_TAKEN;
}
