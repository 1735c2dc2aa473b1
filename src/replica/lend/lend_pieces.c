/* lend_pieces.c -- commands that run as several pieces, and the merging of their replies. */
#include "base/hash.h"
#include "base/mem.h"
#include "command/acl/acl_user.h"
#include "command/across/across.h"
#include "command/command_links.h"
#include "command/command_search.h"
#include "command/search/ft_define.h"
#include "command/series/label_merge.h"
#include "replica/lend/lend_internal.h"
#include "replica/resources/cold_limit.h"
#include "wire/reply_reader.h"

/* ---- A piece for each key ---- */

struct pieces {
    struct lend_scratch *scratch;
    const struct command_context *whole;
    struct buf replies; /* one after the other */
    size_t count;
    struct slice unseen; /* of the replies to looks, which are then in seen */
    struct buf seen;
    uint64_t quota; /* of the layout, if the merge has to apply it */
};

/* Neither a budget nor the limit of the reply may stop a write halfway, so they apply only to the
 * pieces of a read. TS.MADD is the exception: see run_samples. */
static void run_piece(struct pieces *pieces, const struct slice *words, uint32_t count,
                      bool is_certain)
{
    struct buf unread = {0};
    struct command_context run = *pieces->whole;
    struct reply reply = {.out = is_certain ? &unread : &pieces->replies,
                          .protocol = run.reply->protocol};
    if (run.command->class == COMMAND_CLASS_READ) {
        reply.bytes_max = run.reply->bytes_max;
        reply.is_cut = run.reply->is_cut;
    }
    run.command = command_lookup_words(words, count);
    run.arguments = words;
    run.arguments_count = count;
    run.reply = &reply;
    if (run.command->class == COMMAND_CLASS_WRITE &&
        !command_has(run.command, TRAIT_FOLLOWS_LINKS)) {
        run.meter = NULL;
    }
    lend_route_piece(pieces->scratch, &run, is_certain);
    pieces->whole->reply->is_cut |= reply.is_cut;
    if (!pieces->scratch->is_stopped) {
        (void)lend_afford(pieces->scratch, 2 * buf_size(&pieces->replies));
    }
    pieces->count += !is_certain;
    buf_deinit(&unread);
}

static void look(void *context, const struct slice *words, uint32_t count)
{
    run_piece(context, words, count, false);
}

static struct slice seen(void *context, uint32_t position)
{
    (void)position;
    return reply_take_whole(&((struct pieces *)context)->unseen);
}

static void write_to(void *context, uint32_t position, const struct slice *words, uint32_t count)
{
    (void)position;
    run_piece(context, words, count, true);
}

static void reply_with(void *context, struct slice reply)
{
    buf_append_slice(((struct pieces *)context)->whole->reply->out, reply);
}

static struct slice add_piece(void *context, uint32_t position, const struct slice *words,
                              uint32_t count)
{
    struct pieces *pieces = context;
    const size_t begin = buf_size(&pieces->replies);
    (void)position;
    run_piece(pieces, words, count, false);
    return slice_of(buf_slice(&pieces->replies).bytes + begin, buf_size(&pieces->replies) - begin);
}

/* Appends the reply of the whole command if there are pieces, and frees them. */
static void merge(struct pieces *pieces, enum merge rule, uint64_t seed)
{
    const struct command_context *whole = pieces->whole;
    struct slice rest = buf_slice(&pieces->replies);
    struct prng prng;
    prng_init(&prng, seed);
    const struct across_pieces all = {.merge = rule,
                                      .replies = mem_alloc(pieces->count * sizeof(struct slice)),
                                      .count = pieces->count,
                                      .prng = &prng,
                                      .cursor = rule == MERGE_SCAN ? across_find_cursor(whole) : 0,
                                      .keyspace = whole->keyspace,
                                      .quota = pieces->quota};
    const bool is_wanted = !pieces->scratch->is_stopped && !whole->reply->is_cut;
    for (size_t i = 0; i < all.count && is_wanted; i++) {
        all.replies[i] = reply_take_whole(&rest);
    }
    if (all.count > 0 && is_wanted && rule == MERGE_LABELS) {
        label_merge_finish(label_merge_create(all.replies, all.count), whole);
    } else if (all.count > 0 && is_wanted) {
        across_merge(&all, whole->reply);
    } else if (all.count > 0) {
        reply_null(whole->reply);
    }
    mem_free(all.replies);
    buf_deinit(&pieces->replies);
    buf_deinit(&pieces->seen);
}

/* A pop ends at the first key that has elements. */
static void run_key_by_key(struct pieces *pieces, const struct across_layout *layout)
{
    const struct command_context *whole = pieces->whole;
    const bool is_pop = whole->command->across == ACROSS_POP;
    struct slice *words = mem_alloc(whole->arguments_count * sizeof(*words));
    for (uint32_t i = 0; i < layout->count; i++) {
        if (is_pop && i > 0 && !reply_is_null(buf_slice(&pieces->replies))) {
            break;
        }
        if (is_pop) {
            buf_clear(&pieces->replies);
            pieces->count = 0;
        }
        run_piece(pieces, words, across_cut(whole, layout, i, i + 1, words), false);
    }
    mem_free(words);
    pieces->quota = layout->quota;
    merge(pieces, is_pop ? MERGE_FIRST : whole->command->merge, 0);
}

void lend_run_in_pieces(struct lend_scratch *scratch, const struct command_context *whole)
{
    struct pieces pieces = {.scratch = scratch, .whole = whole};
    const struct across_host host = {&pieces, look, seen, write_to, reply_with, add_piece, 0};
    const enum across across = whole->command->across;
    struct across_layout layout;
    if (!across_find_layout(whole, &layout)) {
        return;
    }
    if (across == ACROSS_SPLIT || across == ACROSS_POP) {
        run_key_by_key(&pieces, &layout);
        return;
    }
    across_look(&host, whole);
    pieces = (struct pieces){.scratch = scratch,
                             .whole = whole,
                             .unseen = buf_slice(&pieces.replies),
                             .seen = pieces.replies};
    if (scratch->is_stopped) {
        reply_null(whole->reply);
    } else {
        across_compute(&host, whole);
    }
    merge(&pieces, MERGE_STREAMS, 0);
}

/* ---- Steps ---- */

/* With maxdata, a change needs a trial too. A refusal by its shard refuses the whole pass. */
static void run_step(void *context, struct command_context *run, struct slice step, bool is_certain)
{
    struct lend_scratch *scratch = context;
    lend_route_step(scratch, run, step, is_certain && cold_limit_maxdata(scratch->replica) == 0);
}

/* A late sample may have to aggregate a large bucket again, so the pieces of TS.MADD are metered.
 * If a budget refuses one, the merged reply is that error, and the other pieces must not be stored.
 */
static void run_samples(struct lend_scratch *scratch, const struct command_context *whole)
{
    struct meter *meter = whole->meter;
    const bool had_refused = meter->has_refused;
    meter->has_refused = false;
    lend_run_in_pieces(scratch, whole);
    if (meter->has_refused) {
        lend_refuse(scratch, "ERR the samples exceed command-max-steps or a limit of memory. "
                             "Nothing was changed: send fewer at a time");
    }
    meter->has_refused |= had_refused;
}

void lend_run_with_links(struct lend_scratch *scratch, struct command_context *whole)
{
    const struct command *command = whole->command;
    scratch->has_written |= command->class == COMMAND_CLASS_WRITE;
    if (command->across == ACROSS_SPLIT &&
        whole->arguments_count > 1 + (uint32_t)command->key_step) {
        run_samples(scratch, whole);
    } else {
        command_run_in_steps(&(struct link_host){scratch, run_step}, whole);
        scratch->denial = whole->is_in_script ? scratch->denial : whole->denial;
    }
}

/* ---- A piece for each shard ---- */

bool lend_has_slot(const struct lender *lender, uint32_t slot)
{
    const struct slice claims = buf_slice(&lender->claims);
    for (size_t at = 0; slot < HASH_SLOTS && at < claims.size; at += CLAIM_BYTES) {
        if (bytes_read_u32(claims.bytes + at) == claim_of_slot(slot)) {
            return true;
        }
    }
    return false;
}

static void ask_lender(struct pieces *pieces, struct lender *lender, const struct routed *routed)
{
    struct command_context run = *routed->run;
    struct reply reply = {.out = &pieces->replies, .protocol = run.reply->protocol};
    struct routed piece = *routed;
    piece.run = &run;
    run.reply = &reply;
    run.meter = routed->writes ? NULL : run.meter;
    run.wants_part = command_is_label_query(run.command); /* also if its reply is guessed here */
    if (run.wants_part && run.user != NULL) {
        piece.id = hash_bytes(piece.id, run.user->name);
    }
    const size_t start = buf_size(reply.out);
    (void)lend_run_remotely(pieces->scratch, lender, &piece);
    lend_note_listed(pieces->scratch, lender, &run, start);
    pieces->count++;
    if (run.command->merge == MERGE_RANDOM) {
        run.arguments = &SLICE_LITERAL("dbsize");
        run.command = command_by_id(COMMAND_DBSIZE);
        piece.id = hash_mix(piece.id, COMMAND_DBSIZE);
        piece.likeness = hash_mix(piece.likeness, COMMAND_DBSIZE);
        (void)lend_run_remotely(pieces->scratch, lender, &piece);
        pieces->count++;
    }
}

static void ask_each_lender(struct pieces *pieces, const struct routed *routed, uint32_t slot)
{
    struct lend_scratch *scratch = pieces->scratch;
    for (uint32_t i = 0; i < scratch->lenders_count && !scratch->is_stopped; i++) {
        if (scratch->setup.width.has_all || lend_has_slot(scratch->lenders[i], slot)) {
            ask_lender(pieces, scratch->lenders[i], routed);
            (void)lend_afford(scratch, 2 * buf_size(&pieces->replies));
        }
    }
}

/* Replaces the replies to a label query with those to its next step. False: there is none. */
static bool run_query_step(struct pieces *pieces, const struct routed *query)
{
    struct buf step = {0};
    const bool has_step = link_step_of_replies(buf_slice(&pieces->replies), &step);
    if (has_step) {
        struct routed next = *query;
        next.link_step = buf_slice(&step);
        next.id = hash_bytes(query->id, next.link_step);
        next.likeness = hash_bytes(query->likeness, next.link_step);
        buf_clear(&pieces->replies);
        pieces->count = 0;
        ask_each_lender(pieces, &next, HASH_SLOTS);
    }
    buf_deinit(&step);
    return has_step;
}

void lend_ask_lenders(struct lend_scratch *scratch, const struct routed *routed, uint32_t slot)
{
    struct pieces pieces = {.scratch = scratch, .whole = routed->run};
    const struct command *command = routed->run->command;
    const uint64_t guessed_replies = scratch->guessed_replies;
    ask_each_lender(&pieces, routed, slot);
    for (bool has_steps = command_is_label_query(command); has_steps;) {
        has_steps = !scratch->is_stopped && scratch->guessed_replies == guessed_replies &&
                    run_query_step(&pieces, routed);
    }
    merge(&pieces, ft_is_drop(command) ? MERGE_FIRST : command->merge, routed->id);
}

/* Runs the keys, paths and values that belong to one lender, if there are any. */
static void run_triples(struct lend_scratch *scratch, struct lender *lender,
                        const struct routed *whole)
{
    struct command_context run = *whole->run;
    struct buf unread = {0};
    struct reply reply = {.out = &unread, .protocol = run.reply->protocol};
    struct routed piece = *whole;
    struct slice *words = mem_alloc(run.arguments_count * sizeof(*words));
    words[0] = run.arguments[0];
    run.arguments_count = 1;
    for (size_t i = 0; i < whole->keys.count; i++) {
        if (whole->keys.keys[i]->lender == lender) {
            memcpy(words + run.arguments_count, run.arguments + 1 + 3 * i, 3 * sizeof(*words));
            run.arguments_count += 3;
        }
    }
    run.arguments = words;
    run.reply = &reply;
    piece.run = &run;
    if (run.arguments_count > 1) {
        (void)lend_run_remotely(scratch, lender, &piece);
    }
    buf_deinit(&unread);
    mem_free(words);
}

/* Each piece is atomic by itself. The pass that asks for their trials guesses that all succeed, and
 * the next one knows. */
bool lend_run_all_or_none(struct lend_scratch *scratch, const struct routed *routed)
{
    if (routed->run->arguments_count % 3 != 1) {
        lend_run_without_stubs(scratch, routed);
        return false;
    }
    for (uint32_t i = 0; i < routed->keys.count; i++) {
        if (lend_reply_failure(scratch, routed->keys.keys[i]->lender, routed)) {
            return false;
        }
    }
    for (uint32_t i = 0; i < scratch->lenders_count; i++) {
        run_triples(scratch, scratch->lenders[i], routed);
    }
    reply_ok(routed->run->reply);
    return true;
}
