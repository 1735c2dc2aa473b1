/* lend_query.c -- the queries of a transaction that also writes.
 *
 * Such a transaction locks all shards. In each round of a query (command/search/search_inquiry.h),
 * each shard tries the earlier writes, collects its part, and undoes them. The reply changes no
 * state, so the nodes' indexes need not agree.
 */
#include "base/hash.h"
#include "base/level.h"
#include "base/min_max.h"
#include "command/search/catalog.h"
#include "command/search/ft_define.h"
#include "command/search/search_node.h"
#include "replica/lend/lend_internal.h"
#include "replica/replica_internal.h"
#include "replica/shard/shards.h"
#include "wire/reply_reader.h"

#define INDEX_IS_NOT_READY                                                                         \
    "TRYAGAIN A shard is building or changing an index that this transaction searches. Nothing "   \
    "was changed"

/* Appends the reply of each lender to one round, or a guess. */
static void ask_for_parts(struct lend_scratch *scratch, const struct routed *routed,
                          struct slice head, struct buf *out)
{
    struct command_context run = *routed->run;
    struct routed piece = *routed;
    run.reply = &(struct reply){.out = out, .protocol = run.reply->protocol};
    piece.run = &run;
    piece.query = head;
    piece.id = hash_bytes(routed->id, head);
    for (uint32_t i = 0; i < scratch->lenders_count && !scratch->is_stopped; i++) {
        /* Only a logged trial may define an index. */
        scratch->lenders[i]->has_actions |= scratch->has_catalog;
        (void)lend_run_remotely(scratch, scratch->lenders[i], &piece);
        (void)lend_afford(scratch, 2 * buf_size(out));
    }
}

/* A shard's error becomes the reply, unless the round is optional. */
static void merge_parts(const struct lend_scratch *scratch, struct command_context *query,
                        struct slice replies, struct search_inquiry *inquiry)
{
    struct slice parts[LIMIT_SHARDS];
    for (uint32_t i = 0; i < scratch->lenders_count; i++) {
        parts[i] = reply_take_whole(&replies);
        if (reply_is_error(parts[i], "")) {
            if (!search_inquiry_fall_back(inquiry)) {
                buf_append_slice(query->reply->out, parts[i]);
            }
            return;
        }
        parts[i] = reply_take(&parts[i]).text;
    }
    search_merge(query, (struct text_list){parts, scratch->lenders_count}, inquiry);
}

/* A lack of memory would end the whole transaction, which holds up to four copies of each part. An
 * optional round therefore gets an eighth of the budget, and half of maxmemory-clients. */
static uint64_t find_part_bytes_max(const struct lend_scratch *scratch)
{
    const uint64_t budget = min_u64(scratch->memory.budget, scratch->memory.shards_budget) / 8;
    const uint64_t option = scratch->replica->options.clients_bytes_max / 2;
    return 1 +
           (option == 0 ? budget : min_u64(budget, option)) / max_u32(scratch->lenders_count, 1);
}

static bool affords_optional_round(struct lend_scratch *scratch)
{
    return shards_are_at_level(scratch->replica, LEVEL_BOUNDED_CURSORS) &&
           lend_charge(scratch, scratch->memory.budget / 2) == NULL;
}

/* A merge may open a cursor, so none runs for a guess. */
static void run_rounds(struct lend_scratch *scratch, const struct routed *routed,
                       struct command_context *query, struct slice definition)
{
    struct search_inquiry inquiry = {.has_briefs = true,
                                     .part_bytes_max = find_part_bytes_max(scratch),
                                     .begun_us = replica_monotonic_us(scratch->replica)};
    struct buf head = {0};
    struct buf replies = {0};
    do {
        if (search_inquiry_is_optional(&inquiry) && !affords_optional_round(scratch)) {
            (void)search_inquiry_fall_back(&inquiry);
            continue;
        }
        buf_clear(&head);
        buf_clear(&replies);
        bytes_put_slice(&head, buf_slice(&inquiry.brief));
        bytes_put_slice(&head, definition);
        struct meter *meter = search_inquiry_is_optional(&inquiry) ? query->meter : NULL;
        const uint64_t steps_max = meter == NULL ? 0 : meter->steps + meter_steps_left(meter) / 4;
        ask_for_parts(scratch, routed, buf_slice(&head), &replies);
        if (meter != NULL) { /* steps must be left for the rounds that may replace this one */
            meter->steps = min_u64(meter->steps, steps_max);
        }
        if (scratch->is_guessing || scratch->is_stopped) {
            reply_null(query->reply);
        } else {
            merge_parts(scratch, query, buf_slice(&replies), &inquiry);
        }
    } while (search_inquiry_advance(&inquiry));
    search_inquiry_deinit(&inquiry);
    buf_deinit(&head);
    buf_deinit(&replies);
}

/* A trial has no user, so this node checks the prefixes. */
static void check_and_run(struct lend_scratch *scratch, const struct routed *routed)
{
    struct command_context query = *routed->run;
    struct catalog_entry entry;
    struct buf definition = {0};
    query.keyspace = scratch->has_catalog ? scratch->keyspace : scratch->replica->keyspace;
    query.search = scratch->replica->search;
    if (query.database != 0) { /* The shards have the error for that. */
        run_rounds(scratch, routed, &query, slice_of(NULL, 0));
        return;
    }
    if (!catalog_find(query.keyspace, query.arguments[1], &entry)) {
        ft_refuse_unknown_index(&query);
        return;
    }
    if (scratch->has_catalog) {
        catalog_put_index(scratch->keyspace, entry.name, &definition);
    }
    struct schema *schema = ft_open_schema(&query, entry.schema, false);
    scratch->denial = query.denial;
    if (schema != NULL) {
        run_rounds(scratch, routed, &query, buf_slice(&definition));
    }
    schema_destroy(schema);
    buf_deinit(&definition);
}

void lend_run_query(struct lend_scratch *scratch, const struct routed *routed)
{
    const struct reply *given = routed->run->reply;
    const size_t start = buf_size(given->out);
    const uint64_t reply_id = hash_mix(hash_mix(routed->id, MERGE_SEARCH), given->protocol);
    struct lend_answer known;
    if (lend_recall(scratch, reply_id, &known)) { /* a cursor is opened only once */
        buf_append_slice(given->out, known.bytes);
        return;
    }
    check_and_run(scratch, routed);
    const struct slice reply =
        slice_of(buf_slice(given->out).bytes + start, buf_size(given->out) - start);
    /* A client that retries must not write twice. But the build of an index that the transaction
     * defines would be as slow in every try, so only the query fails then, as on one shard. */
    if (reply_is_error(reply, "TRYAGAIN") && !scratch->has_catalog) {
        lend_refuse(scratch, INDEX_IS_NOT_READY);
    } else if (!scratch->is_guessing && !scratch->is_stopped && !reply_is_error(reply, "") &&
               lend_afford(scratch, reply.size) && !given->is_cut) {
        lend_remember(scratch, reply_id, &(struct lend_answer){.bytes = reply});
    }
}
