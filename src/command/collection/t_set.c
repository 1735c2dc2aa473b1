/* t_set.c -- sets: members come and go, are asked for and picked by chance. What combines several
 * sets is in t_set_algebra.c.
 */
#include "base/mem.h"
#include "command/collection/random_positions.h"
#include "command/command_events.h"
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/listed.h"
#include "command/scan_options.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/types/set.h"

static bool find_set(struct command_context *context, uint32_t argument, const struct set **out)
{
    const struct container *container = NULL;
    if (!command_find_container(context, argument, VALUE_TYPE_SET, &container)) {
        return false;
    }
    *out = container == NULL ? NULL : set_of_const(container);
    return true;
}

static void end_removal(struct command_context *context, struct keyspace_change *change,
                        const char *event)
{
    struct slice key = change->key;
    bool is_there = keyspace_change_end(change);
    command_notify(context, NOTIFY_SET, event, key);
    if (!is_there) {
        command_notify(context, NOTIFY_GENERIC, "del", key);
    }
}

void handle_sadd(struct command_context *context)
{
    const struct set *found = NULL;
    if (!find_set(context, 1, &found)) {
        return;
    }
    struct keyspace_change change;
    struct set *set = set_of(command_change_begin(context, 1, VALUE_TYPE_SET, &change));
    int64_t added = 0;
    for (uint32_t i = 2; i < context->arguments_count; i++) {
        added += set_add(set, context->arguments[i], keyspace_limits(context->keyspace));
    }
    (void)keyspace_change_end(&change);
    if (added > 0) {
        command_notify(context, NOTIFY_SET, "sadd", context->arguments[1]);
    }
    reply_integer(context->reply, added);
}

void handle_srem(struct command_context *context)
{
    const struct set *found = NULL;
    if (!find_set(context, 1, &found)) {
        return;
    }
    if (found == NULL) {
        reply_integer(context->reply, 0);
        return;
    }
    struct keyspace_change change;
    struct set *set = set_of(command_change_begin(context, 1, VALUE_TYPE_SET, &change));
    int64_t removed = 0;
    for (uint32_t i = 2; i < context->arguments_count; i++) {
        removed += set_remove(set, context->arguments[i]);
    }
    if (removed > 0) {
        end_removal(context, &change, "srem");
    } else {
        (void)keyspace_change_end(&change);
    }
    reply_integer(context->reply, removed);
}

void handle_smove(struct command_context *context)
{
    const struct set *source = NULL;
    const struct set *target = NULL;
    struct slice member = context->arguments[3];
    if (!find_set(context, 1, &source)) {
        return;
    }
    if (source == NULL) {
        (void)command_find(context, 2); /* As in Redis, it counts as used. */
        reply_integer(context->reply, 0);
        return;
    }
    if (!find_set(context, 2, &target)) {
        return;
    }
    bool is_there = set_has(source, member);
    reply_integer(context->reply, is_there);
    if (!is_there || source == target) {
        return;
    }
    bool is_new = target == NULL || !set_has(target, member);
    struct keyspace_change change;
    (void)set_remove(set_of(command_change_begin(context, 1, VALUE_TYPE_SET, &change)), member);
    end_removal(context, &change, "srem");
    if (is_new) {
        (void)set_add(set_of(command_change_begin(context, 2, VALUE_TYPE_SET, &change)), member,
                      keyspace_limits(context->keyspace));
        (void)keyspace_change_end(&change);
        command_notify(context, NOTIFY_SET, "sadd", context->arguments[2]);
    }
}

void handle_sismember(struct command_context *context)
{
    const struct set *set = NULL;
    if (find_set(context, 1, &set)) {
        reply_integer(context->reply, set != NULL && set_has(set, context->arguments[2]));
    }
}

void handle_smismember(struct command_context *context)
{
    const struct set *set = NULL;
    if (!find_set(context, 1, &set)) {
        return;
    }
    reply_array(context->reply, context->arguments_count - 2);
    for (uint32_t i = 2; i < context->arguments_count; i++) {
        reply_integer(context->reply, set != NULL && set_has(set, context->arguments[i]));
    }
}

void handle_scard(struct command_context *context)
{
    command_reply_length(context, VALUE_TYPE_SET);
}

/* Replies with all members, without the header. */
static void reply_members(struct reply *reply, const struct set *set)
{
    if (listed_is_small(set_container(set))) {
        struct listed listed = {0};
        listed_fill(&listed, set_container(set));
        listed_reply(&listed, reply);
        listed_deinit(&listed);
        return;
    }
    struct element_walk walk;
    element_walk_begin(&walk, set_container(set), 0);
    for (const struct element *element; (element = element_walk_next(&walk)) != NULL;) {
        reply_bulk(reply, element->member);
    }
}

static void reply_member_at(struct reply *reply, const struct set *set, uint64_t position)
{
    struct element element;
    reply_bulk(reply, elements_at(set_container(set), position, &element)->member);
}

/* ---- By chance ---- */

static void pop_some(struct command_context *context, uint64_t count)
{
    struct keyspace_change change;
    struct set *set = set_of(command_change_begin(context, 1, VALUE_TYPE_SET, &change));
    bool takes_all = count == set_count(set);
    if (takes_all) {
        reply_members(context->reply, set);
    }
    for (uint64_t i = 0; i < count; i++) {
        /* All that are popped are picked, too: what comes behind this in an entry goes on with the
         * same chance on every node. */
        uint32_t position = (uint32_t)prng_below(context->prng, set_count(set));
        if (!takes_all) {
            reply_member_at(context->reply, set, position);
        }
        set_remove_at(set, position);
    }
    end_removal(context, &change, "spop");
}

void handle_spop(struct command_context *context)
{
    if (context->arguments_count > 3) {
        command_refuse_syntax(context);
        return;
    }
    bool has_count = context->arguments_count == 3;
    int64_t count = 1;
    if (has_count && (!number_parse_int64(context->arguments[2], &count) || count < 0)) {
        reply_error(context->reply, "ERR value is out of range, must be positive");
        return;
    }
    const struct set *set = NULL;
    if (!find_set(context, 1, &set)) {
        return;
    }
    uint64_t there = set_count(set);
    uint64_t wanted = (uint64_t)count < there ? (uint64_t)count : there;
    if (has_count) {
        reply_set(context->reply, wanted);
    } else if (there == 0) {
        reply_null(context->reply);
    }
    if (wanted > 0) {
        pop_some(context, wanted);
    }
}

/* Picks that may repeat. */
static void reply_repeated(struct command_context *context, const struct set *set, uint64_t count)
{
    struct random_picks begin = random_picks_begin(context);
    if (!random_picks_allowed(context, count)) {
        return;
    }
    reply_array(context->reply, count);
    bool fits = true;
    for (uint64_t i = 0; i < count && fits; i++) {
        uint64_t position = prng_below(context->prng, set_count(set));
        reply_member_at(context->reply, set, position);
        fits = random_picks_fit(context, begin);
    }
}

void handle_srandmember(struct command_context *context)
{
    const struct set *set = NULL;
    if (context->arguments_count > 3) {
        command_refuse_syntax(context);
        return;
    }
    bool has_count = context->arguments_count == 3;
    int64_t count = 0;
    if (has_count && !command_read_range(context, 2, -INT64_MAX, INT64_MAX, &count)) {
        return;
    }
    if (!find_set(context, 1, &set)) {
        return;
    }
    if (!has_count && set == NULL) {
        reply_null(context->reply);
    } else if (!has_count) {
        uint64_t position = prng_below(context->prng, set_count(set));
        reply_member_at(context->reply, set, position);
    } else if (set == NULL || count == 0) {
        reply_array(context->reply, 0);
    } else if (count < 0) {
        reply_repeated(context, set, (uint64_t)-count);
    } else if (count >= set_count(set)) {
        reply_array(context->reply, set_count(set));
        reply_members(context->reply, set);
    } else {
        uint32_t wanted = (uint32_t)count;
        uint32_t *positions = random_positions(context, set_count(set), wanted);
        elements_prefetch(set_container(set), positions, wanted);
        reply_array(context->reply, wanted);
        for (uint32_t i = 0; i < wanted; i++) {
            reply_member_at(context->reply, set, positions[i]);
        }
        mem_free(positions);
    }
}

/* ---- Walks ---- */

static uint32_t reply_member(struct reply *reply, const struct element *element, bool is_compact)
{
    (void)is_compact;
    reply_bulk(reply, element->member);
    return 1;
}

void handle_sscan(struct command_context *context)
{
    scan_elements(context, VALUE_TYPE_SET, reply_member);
}

void handle_smembers(struct command_context *context)
{
    const struct set *set = NULL;
    if (!find_set(context, 1, &set)) {
        return;
    }
    reply_set(context->reply, set_count(set));
    if (set != NULL) {
        reply_members(context->reply, set);
    }
}
