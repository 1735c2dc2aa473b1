/* import_route.c -- see import_route.h. */
#include "cli/import/import_route.h"

#include <stdlib.h>

#include "base/mem.h"
#include "cli/ctl_text.h"
#include "cli/import/import_aof.h"
#include "cli/import/import_keys.h"
#include "cli/import/import_search.h"
#include "cli/import/import_series.h"
#include "cli/import/import_shards.h"

enum { NAME_BYTES_SHOWN = 64 };

struct route {
    enum { TO_ONE, TO_ALL, BY_KEY, NOWHERE } way;
    struct import_target *shard; /* for TO_ONE */
    uint32_t step;               /* for BY_KEY: the arguments of each key, with itself */
    const char *why_not;         /* for NOWHERE */
};

static bool is_one_of(struct slice verb, const char *const *names)
{
    while (*names != NULL && !slice_is_word(verb, *names)) {
        names++;
    }
    return *names != NULL;
}

/* Why the keys cannot be in one command; NULL: they can. */
static const char *find_separation(struct import_target *target, const struct route *route,
                                   struct slice first, struct command_keys *others)
{
    for (struct slice key; import_keys_next(others, &key);) {
        if (import_target_for(target, key) != route->shard) {
            return "its keys belong to different shards";
        }
        if (route->shard->shard->refuses_cross_slot && hash_slot(key) != hash_slot(first)) {
            return "its keys are in different hash slots, and the nodes have cluster-enabled";
        }
    }
    return NULL;
}

/* Why a command may use keys that it does not name; NULL: it does not. */
static const char *find_wide_reach(const struct resp_command *command)
{
    static const char *const scripts[] = {"eval", "evalsha", "fcall", NULL};
    if (slice_is_word(command->arguments[0], "swapdb")) {
        return "it swaps the keys of all shards";
    }
    if (is_one_of(command->arguments[0], scripts)) {
        return "the source records the script instead of its effects, and it may use any key";
    }
    return import_keys_has_wide_pattern(command) ? "its pattern can name keys of other shards"
                                                 : NULL;
}

static struct route find_shards(struct import_target *target, const struct resp_command *command)
{
    static const char *const flushes[] = {"flushall", "flushdb", NULL};
    static const char *const definitions[] = {"function", "script", NULL};
    static const char *const removals[] = {"del", "unlink", NULL};
    /* A server records MSETNX only if it has set all keys. */
    static const char *const assignments[] = {"mset", "msetnx", "json.mset", "ts.madd", NULL};
    struct slice verb = command->arguments[0];
    struct route route = {.way = TO_ONE, .shard = import_target_at(target, 0)};
    if (target->shards == NULL || is_one_of(verb, definitions)) {
        return route;
    }
    if (import_search_is_command(verb)) {
        const bool has_all_keys = target->shards->sole_owner == route.shard;
        route.way = import_search_deletes_keys(command) && !has_all_keys ? NOWHERE : TO_ONE;
        route.why_not = "it deletes keys that it does not name";
        return route;
    }
    if (target->report->has_rule_across_shards && import_series_follows_rules(verb)) {
        return (struct route){.way = NOWHERE, .why_not = import_rule_across_shards};
    }
    if (target->shards->sole_owner != NULL) {
        route.shard = target->shards->sole_owner;
        return route;
    }
    struct command_keys keys = import_keys_begin(command);
    struct slice first;
    const bool has_keys = import_keys_next(&keys, &first);
    route.step = (uint32_t)keys.step;
    route.why_not = find_wide_reach(command);
    if (route.why_not == NULL && has_keys) {
        route.shard = import_target_for(target, first);
        route.why_not = find_separation(target, &route, first, &keys);
    }
    if (route.why_not != NULL) {
        bool is_whole = is_one_of(verb, assignments) && command->arguments_count % route.step == 1;
        route.way = is_whole || is_one_of(verb, removals) ? BY_KEY : NOWHERE;
    } else if (!has_keys && is_one_of(verb, flushes)) {
        route.way = TO_ALL;
    }
    return route;
}

/* Sends a command across shards if it needs that, or if it must not overtake such a command. */
static struct route find_route(struct import_target *target, const struct resp_command *command)
{
    const struct route route = find_shards(target, command);
    /* SWAPDB would move the markers of the other shards. */
    if (!target->can_cross || slice_is_word(command->arguments[0], "swapdb")) {
        return route;
    }
    struct import_target *across = &target->shards->across.target;
    return route.way == NOWHERE || across->commands_count > 0
               ? (struct route){.way = TO_ONE, .shard = across}
               : route;
}

static void explain(struct import_target *target, const struct resp_command *command,
                    const char *why_not)
{
    struct buf text = {0};
    for (uint32_t i = 0; i < command->arguments_count && i < 3; i++) {
        ctl_text_quote(&text, command->arguments[i], NAME_BYTES_SHOWN);
        buf_append_byte(&text, ' ');
    }
    import_report_say(target->report,
                      "quorumctl: the command %.*s%scannot be imported into several shards, "
                      "because %s. Import into a cluster in which one shard has all slots, and run "
                      "quorumctl rebalance afterwards; or import an RDB file.",
                      (int)buf_size(&text), (const char *)buf_slice(&text).bytes,
                      command->arguments_count > 3 ? "... " : "", why_not);
    buf_deinit(&text);
}

static void put(struct buf *out, struct slice verb, const struct slice *arguments, uint32_t count)
{
    struct reply writer = {.out = out, .protocol = REPLY_RESP2};
    reply_array(&writer, count + 1);
    reply_bulk(&writer, verb);
    for (uint32_t i = 0; i < count; i++) {
        reply_bulk(&writer, arguments[i]);
    }
}

/* Orders pointers to the keys of one command by the keys, and then by their positions. */
static int compare_keys(const void *one, const void *other)
{
    const struct slice *a = *(const struct slice *const *)one;
    const struct slice *b = *(const struct slice *const *)other;
    const int order = slice_compare(*a, *b);
    return order != 0 ? order : (a > b) - (a < b);
}

/* The values for one key stay together, because JSON.MSET checks their paths together. */
static void split_triples(struct import_target *target, uint64_t database,
                          const struct resp_command *command)
{
    const uint32_t count = command->arguments_count / 3;
    const struct slice **keys = mem_alloc(count * sizeof(const struct slice *));
    uint64_t *taken = &target->report->commands;
    for (uint32_t i = 0; i < count; i++) {
        keys[i] = &command->arguments[1 + 3 * i];
    }
    qsort(keys, count, sizeof(const struct slice *), compare_keys);
    for (uint32_t first = 0, end = 0; first < count; first = end, taken = NULL) {
        while (end < count && slice_equals(*keys[end], *keys[first])) {
            end++;
        }
        struct reply writer = {
            .out = import_target_add(import_target_for(target, *keys[first]), database, taken),
            .protocol = REPLY_RESP2};
        reply_array(&writer, 1 + 3 * (end - first));
        reply_bulk(&writer, command->arguments[0]);
        for (uint32_t i = 3 * first; i < 3 * end; i++) {
            reply_bulk(&writer, keys[i / 3][i % 3]);
        }
    }
    mem_free(keys);
}

bool import_route_add(struct import_target *target, uint64_t database,
                      const struct resp_command *command)
{
    const struct slice *words = command->arguments;
    struct route route = find_route(target, command);
    uint64_t *taken = &target->report->commands; /* only the first piece is counted */
    if (target->shards != NULL && route.shard == &target->shards->across.target) {
        /* TS.CREATERULE or RENAME may have separated the two series of a rule. */
        target->report->has_rule_across_shards |= target->report->has_seen_rule;
    }
    switch (route.way) {
    case TO_ONE:
        put(import_target_add(route.shard, database, taken), words[0], words + 1,
            command->arguments_count - 1);
        break;
    case TO_ALL:
        for (uint32_t i = 0; i < import_target_count(target); i++, taken = NULL) {
            put(import_target_add(import_target_at(target, i), database, taken), words[0],
                words + 1, command->arguments_count - 1);
        }
        break;
    case BY_KEY:
        if (route.step == 3) {
            split_triples(target, database, command);
            break;
        }
        for (uint32_t i = 1; i < command->arguments_count; i += route.step, taken = NULL) {
            put(import_target_add(import_target_for(target, words[i]), database, taken),
                route.step == 2 ? SLICE_LITERAL("MSET") : words[0], words + i, route.step);
        }
        break;
    case NOWHERE:
        explain(target, command, route.why_not);
        break;
    }
    return route.way != NOWHERE;
}

enum ctl_exit import_route_check(struct import_target *target, struct slice commands)
{
    struct import_aof aof;
    struct resp_command command;
    struct route route = {.way = TO_ONE};
    import_aof_begin(&aof, commands);
    while (target->shards != NULL && route.way != NOWHERE && import_aof_next(&aof, &command)) {
        route = find_route(target, &command);
    }
    if (route.way == NOWHERE) {
        explain(target, &command, route.why_not);
        import_report_say(target->report, "The cluster is unchanged.");
    }
    import_aof_end(&aof);
    return route.way == NOWHERE ? CTL_NO : CTL_OK;
}
