/* t_hash_walk.c -- several fields at once: HGETALL and its relatives, HSCAN, HRANDFIELD. */
#include "base/mem.h"
#include "command/collection/hash_support.h"
#include "command/collection/random_positions.h"
#include "command/command_handlers.h"
#include "command/scan_options.h"

static void reply_all(struct command_context *context, bool with_fields, bool with_values)
{
    const struct hash_table *hash = NULL;
    if (!command_find_hash(context, &hash)) {
        return;
    }
    uint32_t count = hash == NULL ? 0 : hash_table_count(hash);
    uint32_t living_count = hash == NULL ? 0 : hash_table_living_count(hash);
    if (with_fields && with_values) {
        reply_map(context->reply, living_count);
    } else {
        reply_array(context->reply, living_count);
    }
    struct element_walk walk;
    element_walk_begin(&walk, hash_table_container(hash), 0);
    for (const struct element *element; (element = element_walk_next(&walk)) != NULL;) {
        if (living_count < count && !hash_table_is_living(hash, element->member)) {
            continue;
        }
        if (with_fields) {
            reply_bulk(context->reply, element->member);
        }
        if (with_values) {
            reply_bulk(context->reply, element->value);
        }
    }
}

void handle_hgetall(struct command_context *context)
{
    reply_all(context, true, true);
}

void handle_hkeys(struct command_context *context)
{
    reply_all(context, true, false);
}

void handle_hvals(struct command_context *context)
{
    reply_all(context, false, true);
}

static uint32_t reply_pair(struct reply *reply, const struct element *element, bool is_compact)
{
    (void)is_compact;
    reply_bulk(reply, element->member);
    reply_bulk(reply, element->value);
    return 2;
}

void handle_hscan(struct command_context *context)
{
    scan_elements(context, VALUE_TYPE_HASH, reply_pair);
}

/* ---- By chance ---- */

/* The fields that can be picked. */
struct candidates {
    const struct hash_table *hash;
    uint32_t count;
    uint32_t *positions; /* NULL: all that there are */
};

/* While fields whose time has come wait to be removed, the others have to be looked for. */
static struct candidates list_candidates(const struct hash_table *hash)
{
    struct candidates all = {.hash = hash, .count = hash_table_living_count(hash)};
    if (all.count < hash_table_count(hash)) {
        uint32_t found = 0;
        all.positions = mem_alloc(all.count * sizeof(*all.positions));
        struct element_walk walk;
        element_walk_begin(&walk, hash_table_container(hash), 0);
        for (uint32_t i = 0; i < hash_table_count(hash); i++) {
            if (hash_table_is_living(hash, element_walk_next(&walk)->member)) {
                all.positions[found++] = i;
            }
        }
    }
    return all;
}

/* With values, RESP3 nests each pair. */
static void begin_picks(struct command_context *context, uint64_t count, bool with_values)
{
    bool is_flat = with_values && context->reply->protocol == REPLY_RESP2;
    reply_array(context->reply, is_flat ? count * 2 : count);
}

static void reply_pick(struct command_context *context, const struct candidates *all,
                       uint64_t number, bool with_values)
{
    struct element picked;
    const struct element *element =
        elements_at(hash_table_container(all->hash),
                    all->positions == NULL ? number : all->positions[number], &picked);
    if (!with_values) {
        reply_bulk(context->reply, element->member);
        return;
    }
    if (context->reply->protocol == REPLY_RESP3) {
        reply_array(context->reply, 2);
    }
    (void)reply_pair(context->reply, element, false);
}

static void reply_picks(struct command_context *context, const struct candidates *all,
                        int64_t count, bool with_values)
{
    uint32_t size = all->count;
    if (count < 0) {
        struct random_picks begin = random_picks_begin(context);
        bool fits = random_picks_allowed(context, (uint64_t)-count);
        if (fits) {
            begin_picks(context, (uint64_t)-count, with_values);
        }
        for (int64_t i = 0; i > count && fits; i--) {
            reply_pick(context, all, prng_below(context->prng, size), with_values);
            fits = random_picks_fit(context, begin);
        }
        return;
    }
    uint32_t wanted = count < size ? (uint32_t)count : size;
    uint32_t *positions = random_positions(context, size, wanted);
    begin_picks(context, wanted, with_values);
    for (uint32_t i = 0; i < wanted; i++) {
        reply_pick(context, all, positions[i], with_values);
    }
    mem_free(positions);
}

void handle_hrandfield(struct command_context *context)
{
    const struct hash_table *hash = NULL;
    int64_t count = 0;
    if (context->arguments_count == 2) {
        if (!command_find_hash(context, &hash)) {
            return;
        }
        if (hash == NULL) {
            reply_null(context->reply);
            return;
        }
        struct candidates all = list_candidates(hash);
        reply_pick(context, &all, prng_below(context->prng, all.count), false);
        mem_free(all.positions);
        return;
    }
    bool with_values = context->arguments_count == 4;
    if (!command_read_range(context, 2, -INT64_MAX, INT64_MAX, &count)) {
        return;
    }
    if (context->arguments_count > 4 ||
        (with_values && !slice_is_word(context->arguments[3], "withvalues"))) {
        command_refuse_syntax(context);
        return;
    }
    if (with_values && (count < -INT64_MAX / 2 || count > INT64_MAX / 2)) {
        reply_error(context->reply, "ERR value is out of range");
        return;
    }
    if (!command_find_hash(context, &hash)) {
        return;
    }
    if (hash == NULL || count == 0) {
        reply_array(context->reply, 0);
    } else {
        struct candidates all = list_candidates(hash);
        reply_picks(context, &all, count, with_values);
        mem_free(all.positions);
    }
}
