/* lend_route.c -- decides where each command of a pass runs.
 *
 * It runs in the scratch if that has all that it needs. Otherwise it runs on its shard, whole or in
 * pieces. Only a command that combines large values of several shards needs them here.
 */
#include "base/hash.h"
#include "base/mem.h"
#include "base/number.h"
#include "command/across/across.h"
#include "command/command_slots.h"
#include "replica/lend/lend_internal.h"
#include "wire/reply_reader.h"

enum { LIKE_LAST_PASS = 4, LAST_REPLY_BYTES_MAX = 1024 };

#define NOT_ACROSS_SHARDS                                                                          \
    "ERR This command cannot be part of a transaction that combines keys of several shards. "      \
    "Nothing was changed: send it separately"

static void route(struct lend_scratch *scratch, struct command_context *run, bool is_certain);

/* ---- Keys ---- */

/* The database into which COPY or MOVE writes. */
static uint32_t find_target_database(const struct command_context *given)
{
    const enum command_id id = given->command->id;
    uint32_t at = id == COMMAND_MOVE ? 2 : 0;
    for (uint32_t i = 3; id == COMMAND_COPY && i + 1 < given->arguments_count; i++) {
        at = slice_is_word(given->arguments[i], "db") ? i + 1 : at;
    }
    uint64_t database = LIMIT_DATABASES;
    bool is_valid = at != 0 && number_parse_uint64(given->arguments[at], &database) &&
                    database < LIMIT_DATABASES;
    return is_valid ? (uint32_t)database : given->database;
}

static bool needs_only_existence(enum command_id id)
{
    return id == COMMAND_DEL || id == COMMAND_UNLINK || id == COMMAND_EXISTS || id == COMMAND_TTL ||
           id == COMMAND_PTTL;
}

void lend_list_keys(const struct command_context *given, struct buf *out)
{
    const enum command_id id = given->command->id;
    if (id == COMMAND_SPUBLISH) { /* its channel is routed as a key is */
        call_key_put(out, &(struct call_key){given->database, true, given->arguments[1]});
        return;
    }
    const uint32_t target = find_target_database(given);
    struct command_keys keys;
    command_keys_begin_exact(&keys, given->command, given->arguments, given->arguments_count);
    for (struct command_key found; command_keys_next(&keys, &found);) {
        const bool is_overwritten =
            needs_only_existence(id) ||
            (found.flags.size >= 2 && memcmp(found.flags.bytes, "OW", 2) == 0);
        const struct slice name = given->arguments[found.argument];
        call_key_put(out, &(struct call_key){
                              id == COMMAND_COPY && found.argument == 2 ? target : given->database,
                              is_overwritten, name});
        if (id == COMMAND_MOVE && target != given->database) {
            call_key_put(out, &(struct call_key){target, true, name});
        }
    }
}

static void gather_keys(struct lend_scratch *scratch, struct routed *routed)
{
    const struct command_context *run = routed->run;
    const bool was_guessing = scratch->is_guessing;
    struct buf list = {0};
    routed->likeness = hash_mix(scratch->seed, run->database);
    for (uint32_t i = 0; i < run->arguments_count; i++) {
        routed->likeness = hash_bytes(routed->likeness, run->arguments[i]);
    }
    routed->id = hash_mix(scratch->base, routed->likeness);
    lend_list_keys(run, &list);
    struct bytes_reader reader = bytes_reader_of(buf_slice(&list));
    for (struct call_key listed; call_key_next(&reader, &listed);) {
        struct lent_key *key = lend_use_key(scratch, listed.database, listed.name);
        key_list_add(&routed->keys, key);
        if (key->is_stub && run->command->id != COMMAND_SPUBLISH &&
            (!listed.is_overwritten || key->is_uncertain)) {
            key_list_add(&routed->needed, key);
        }
        routed->id = hash_mix(routed->id, key->history);
        routed->is_guessed |= key->is_guessed;
        routed->is_spread |= key->lender != routed->keys.keys[0]->lender;
    }
    scratch->certain_bytes = was_guessing ? scratch->certain_bytes : buf_size(&scratch->wanted);
    buf_deinit(&list);
}

static bool picks_at_random(enum command_id id)
{
    return id == COMMAND_SRANDMEMBER || id == COMMAND_HRANDFIELD || id == COMMAND_ZRANDMEMBER ||
           id == COMMAND_RANDOMKEY;
}

/* A random pick counts too, so that the next one has other random numbers. */
static void note_history(struct lend_scratch *scratch, const struct routed *routed)
{
    if (!routed->writes && !picks_at_random(routed->run->command->id)) {
        return;
    }
    for (uint32_t i = 0; i < routed->keys.count; i++) {
        routed->keys.keys[i]->history = hash_mix(routed->id, i);
    }
    scratch->history = hash_mix(scratch->history, routed->id);
}

/* ---- The places ---- */

static void note_guessed(struct lend_scratch *scratch, const struct routed *routed)
{
    for (uint32_t i = 0; i < routed->keys.count && routed->writes; i++) {
        routed->keys.keys[i]->is_guessed = scratch->has_guessed_keys = true;
    }
}

/* A key that is not lent counts as absent. That ends a loop over numbered keys at once, so later
 * passes take turns with another guess: that the key is like the last one. */
static void run_as_guess(struct lend_scratch *scratch, const struct routed *routed)
{
    note_guessed(scratch, routed);
    if (routed->needed.count > 0) {
        lend_guess(scratch, routed);
    } else if (scratch->last_read == routed->run->command && scratch->passes >= LIKE_LAST_PASS &&
               scratch->passes % 2 == 0) {
        buf_append_slice(routed->run->reply->out, buf_slice(&scratch->last_reply));
    } else {
        (void)lend_run_locally(scratch, routed);
    }
}

static bool sorts(const struct command *command)
{
    return command->id == COMMAND_SORT || command->id == COMMAND_SORT_RO;
}

static void run_here(struct lend_scratch *scratch, struct routed *routed)
{
    bool has_values = true;
    if (sorts(routed->run->command)) {
        lend_bring_known(scratch);
    }
    for (uint32_t i = 0; i < routed->needed.count; i++) {
        has_values &= lend_bring(scratch, routed->needed.keys[i]);
    }
    if (!has_values) {
        run_as_guess(scratch, routed);
        return;
    }
    scratch->pattern_history = 0;
    scratch->lacks_pattern_key = false;
    const bool has_run = lend_run_locally(scratch, routed);
    routed->id ^= scratch->pattern_history;
    if (scratch->lacks_pattern_key) {
        note_guessed(scratch, routed);
    } else if (has_run) {
        note_history(scratch, routed);
    }
}

static void run_on_ends(struct lend_scratch *scratch, const struct routed *routed)
{
    struct lent_key *key = routed->keys.keys[0];
    if (lend_run_on_ends(routed)) {
        lend_log_command(scratch, key->lender, routed);
        key->is_written = true;
        note_history(scratch, routed);
    }
}

static void leave_to_shard(struct lent_key *key)
{
    key->is_stub = key->is_written = key->is_uncertain = true;
    key->ends.is_known = false;
}

static void run_on_shard(struct lend_scratch *scratch, const struct routed *routed)
{
    for (uint32_t i = 0; i < routed->keys.count; i++) {
        lend_write_back(scratch, routed->keys.keys[i]);
    }
    if (scratch->is_stopped) {
        reply_null(routed->run->reply);
    } else if (lend_run_remotely(scratch, routed->keys.keys[0]->lender, routed)) {
        for (uint32_t i = 0; i < routed->keys.count && routed->writes; i++) {
            leave_to_shard(routed->keys.keys[i]);
        }
        note_history(scratch, routed);
    }
}

/* ---- Pieces ---- */

struct pieces {
    struct lend_scratch *scratch;
    const struct command_context *whole;
    struct buf replies; /* one after the other */
    size_t count;
    struct slice unseen; /* of the replies to looks, which are then in seen */
    struct buf seen;
};

/* Neither a budget nor the limit of the reply may stop a write halfway, so they apply only to the
 * pieces of a read. */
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
    run.meter = run.command->class == COMMAND_CLASS_WRITE ? NULL : run.meter;
    route(pieces->scratch, &run, is_certain);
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

static void add_piece(void *context, uint32_t position, const struct slice *words, uint32_t count)
{
    (void)position;
    run_piece(context, words, count, false);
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
                                      .keyspace = whole->keyspace};
    const bool is_wanted = !pieces->scratch->is_stopped && !whole->reply->is_cut;
    for (size_t i = 0; i < all.count && is_wanted; i++) {
        all.replies[i] = reply_take_whole(&rest);
    }
    if (all.count > 0 && is_wanted) {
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
    merge(pieces, is_pop ? MERGE_FIRST : whole->command->merge, 0);
}

static void run_in_pieces(struct lend_scratch *scratch, const struct command_context *whole)
{
    struct pieces pieces = {.scratch = scratch, .whole = whole};
    const struct across_host host = {&pieces, look, seen, write_to, reply_with, add_piece};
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

/* Within one shard too, the pieces of LMOVE need only the ends of the lists. */
static bool has_pieces(const struct routed *routed)
{
    const enum across across = routed->run->command->across;
    return across == ACROSS_LIST_MOVE ||
           (routed->is_spread && (across == ACROSS_SPLIT || across >= ACROSS_POP));
}

/* ---- Commands without keys ---- */

static bool has_slot(const struct lender *lender, uint32_t slot)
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
    (void)lend_run_remotely(pieces->scratch, lender, &piece);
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

/* A guess must not lock the cluster for a path that the script never takes. */
static void want_width(struct lend_scratch *scratch, const struct routed *routed, uint32_t slot)
{
    if (!scratch->setup.has_rounds) {
        lend_miss(scratch);
    } else if (!scratch->is_guessing) {
        scratch->wants_wider = true;
        scratch->wanted_width = (struct lend_width){slot == HASH_SLOTS, routed->writes, slot};
    }
    scratch->is_stopped = true;
    reply_null(routed->run->reply);
}

static void run_on_all(struct lend_scratch *scratch, struct routed *routed)
{
    const struct lend_width *width = &scratch->setup.width;
    const uint32_t slot = across_find_slot(routed->run);
    struct pieces pieces = {.scratch = scratch, .whole = routed->run};
    bool is_locked = width->has_all && (width->may_replace || !routed->writes);
    for (uint32_t i = 0; i < scratch->lenders_count; i++) {
        is_locked |= has_slot(scratch->lenders[i], slot);
    }
    if (!is_locked || !scratch->setup.has_rounds) {
        want_width(scratch, routed, slot);
        return;
    }
    if (scratch->has_guessed_keys) {
        lend_guess(scratch, routed);
        return;
    }
    lend_write_back_all(scratch);
    if (scratch->is_stopped) {
        reply_null(routed->run->reply);
        return;
    }
    routed->id = hash_mix(routed->id, scratch->history);
    for (uint32_t i = 0; i < scratch->lenders_count; i++) {
        if (width->has_all || has_slot(scratch->lenders[i], slot)) {
            ask_lender(&pieces, scratch->lenders[i], routed);
        }
    }
    merge(&pieces, routed->run->command->merge, routed->id);
    note_history(scratch, routed);
    for (uint32_t i = 0; i < scratch->lent.count && routed->writes; i++) {
        if (scratch->lent.keys[i]->lender != NULL) {
            leave_to_shard(scratch->lent.keys[i]);
        }
    }
    scratch->base = routed->writes ? hash_mix(scratch->base, routed->id) : scratch->base;
}

/* Returns false if the pass cannot go on, or the shards have refused. The reply is then complete.
 */
static bool fill_window(struct lend_scratch *scratch, const struct routed *routed, uint64_t count)
{
    struct command_context run = *routed->run;
    struct reply reply = {.out = &scratch->window.reply, .protocol = run.reply->protocol};
    struct slice *words = mem_alloc((run.arguments_count + 2) * sizeof(*words));
    char number[NUMBER_INT64_BYTES];
    memcpy(words, run.arguments, run.arguments_count * sizeof(*words));
    words[run.arguments_count++] = SLICE_LITERAL("count");
    words[run.arguments_count++] = slice_of(number, number_format_uint64(count, number));
    run.arguments = words;
    run.reply = &reply;
    if (!scratch->is_guessing) {
        run_on_all(scratch, &(struct routed){.run = &run, .id = hash_mix(routed->id, count)});
    }
    mem_free(words);
    scratch->is_stopped |= scratch->is_guessing;
    if (scratch->is_stopped) {
        reply_null(routed->run->reply);
    } else if (reply_is_error(buf_slice(reply.out), "")) {
        buf_append_slice(routed->run->reply->out, buf_slice(reply.out));
    } else {
        lend_scan_fill(scratch);
        return true;
    }
    return false;
}

static void scan(struct lend_scratch *scratch, struct routed *routed)
{
    const struct command_context *run = routed->run;
    const size_t start = buf_size(run->reply->out);
    if (!lend_scan_continues(scratch, run)) {
        run_on_all(scratch, routed);
        const struct slice out = buf_slice(run->reply->out);
        lend_scan_begin(scratch, run, slice_of(out.bytes + start, out.size - start));
        return;
    }
    const uint64_t count = lend_scan_widen(scratch, run);
    if (count == 0 || fill_window(scratch, routed, count)) {
        lend_scan_reply(scratch, run);
    }
}

/* Such as SCRIPT EXISTS or FUNCTION LIST in a transaction. */
static bool uses_library(const struct command *command)
{
    return command->class != COMMAND_CLASS_NODE && command->id != COMMAND_PUBLISH &&
           command->id != COMMAND_SPUBLISH && !command_has_keys(command);
}

static void run_on_library(struct lend_scratch *scratch, const struct routed *routed)
{
    if (routed->writes) {
        lend_refuse(scratch, NOT_ACROSS_SHARDS);
    }
    if (routed->writes || scratch->lenders_count == 0) {
        reply_null(routed->run->reply);
    } else {
        (void)lend_run_remotely(scratch, scratch->lenders[0], routed);
    }
}

/* ---- Any command ---- */

static bool may_run_on_shard(struct lend_scratch *scratch, const struct routed *routed)
{
    bool may = !routed->is_spread && !sorts(routed->run->command) && scratch->setup.has_rounds;
    for (uint32_t i = 0; may && i < routed->keys.count; i++) {
        may = !lend_is_bulky(scratch, routed->keys.keys[i]);
    }
    return may;
}

static void route(struct lend_scratch *scratch, struct command_context *run, bool is_certain)
{
    const struct command *form =
        command_read_form(run->command, run->arguments, run->arguments_count);
    struct routed routed = {
        .run = run, .writes = form->class == COMMAND_CLASS_WRITE, .is_certain = is_certain};
    scratch->commands++;
    scratch->has_written |= routed.writes;
    scratch->is_stopped |= scratch->is_guessing && scratch->commands > scratch->guess_commands_end;
    if (scratch->is_stopped) {
        reply_null(run->reply);
        return;
    }
    gather_keys(scratch, &routed);
    if (run->command->id == COMMAND_SCAN && run->is_in_script) {
        scan(scratch, &routed);
    } else if (command_concerns_all_keys(run->command)) {
        run_on_all(scratch, &routed);
    } else if (uses_library(run->command)) {
        run_on_library(scratch, &routed);
    } else if (routed.needed.count > 0 && has_pieces(&routed)) {
        run_in_pieces(scratch, run);
    } else if (routed.is_guessed) {
        run_as_guess(scratch, &routed);
    } else if (routed.needed.count > 0 && lend_fits_ends(&routed)) {
        run_on_ends(scratch, &routed);
    } else if (routed.needed.count > 0 && may_run_on_shard(scratch, &routed)) {
        run_on_shard(scratch, &routed);
    } else {
        run_here(scratch, &routed);
    }
    mem_free(routed.keys.keys);
    mem_free(routed.needed.keys);
}

/* Replies of shards and of pieces are appended whole, without a look at the limit. */
static void limit_reply(struct reply *reply, size_t start)
{
    if (reply->bytes_max != 0 && buf_size(reply->out) > reply->bytes_max) {
        reply->is_cut = true;
        buf_truncate(reply->out, start);
        reply_null(reply);
    }
}

void lend_route(struct lend_scratch *scratch, struct command_context *run)
{
    const size_t start = buf_size(run->reply->out);
    route(scratch, run, false);
    limit_reply(run->reply, start);
    if (!scratch->is_stopped) {
        (void)lend_afford(scratch, 0);
    }
    const struct slice out = buf_slice(run->reply->out);
    if (run->is_in_script && run->command->class == COMMAND_CLASS_READ && !scratch->is_guessing &&
        out.size - start <= LAST_REPLY_BYTES_MAX) {
        scratch->last_read = run->command;
        buf_clear(&scratch->last_reply);
        buf_append(&scratch->last_reply, out.bytes + start, out.size - start);
    }
}
