/* lend_route.c -- decides where each command of a pass runs.
 *
 * It runs in the scratch if that has all that it needs. Otherwise it runs on its shard, whole or in
 * pieces. Only a command that combines large values of several shards needs them here.
 */
#include "base/hash.h"
#include "base/level.h"
#include "base/mem.h"
#include "base/number.h"
#include "command/across/across.h"
#include "command/command_links.h"
#include "command/command_search.h"
#include "command/command_slots.h"
#include "command/command_values.h"
#include "command/list_move.h"
#include "command/search/ft_define.h"
#include "command/value_types.h"
#include "kv/keyspace/keyspace_peek.h"
#include "replica/lend/lend_internal.h"
#include "replica/service.h"

#define NOT_ACROSS_SHARDS                                                                          \
    "ERR This command cannot be part of a transaction that combines keys of several shards. "      \
    "Nothing was changed: send it separately"

/* ---- Keys ---- */

void lend_list_keys(const struct command_context *given, struct buf *out)
{
    if (command_has(given->command, TRAIT_SHARD_CHANNEL)) {
        call_key_put(out, &(struct call_key){given->database, true, given->arguments[1]});
        return;
    }
    const uint32_t target = command_target_database(given);
    struct command_keys keys;
    command_keys_begin_exact(&keys, given->command, given->arguments, given->arguments_count);
    for (struct command_key found; command_keys_next(&keys, &found);) {
        const bool is_overwritten =
            given->command->needs == NEEDS_EXISTENCE ||
            (found.flags.size >= 2 && memcmp(found.flags.bytes, "OW", 2) == 0);
        const struct slice name = given->arguments[found.argument];
        call_key_put(out, &(struct call_key){found.argument == 2 ? target : given->database,
                                             is_overwritten, name});
        if (command_has(given->command, TRAIT_MOVES_KEYS) && target != given->database) {
            call_key_put(out, &(struct call_key){target, true, name});
        }
    }
}

void lend_identify(const struct lend_scratch *scratch, struct routed *routed)
{
    const struct command_context *run = routed->run;
    routed->likeness = hash_mix(scratch->seed, run->database);
    for (uint32_t i = 0; i < run->arguments_count; i++) {
        routed->likeness = hash_bytes(routed->likeness, run->arguments[i]);
    }
    if (routed->link_step.size > 0) {
        routed->likeness = hash_bytes(routed->likeness, routed->link_step);
    }
    routed->id = hash_mix(scratch->base, routed->likeness);
}

static void gather_keys(struct lend_scratch *scratch, struct routed *routed)
{
    const struct command_context *run = routed->run;
    const bool was_guessing = scratch->is_guessing;
    /* A stub has the LRU or LFU data from before it was lent, which counts as a use. */
    const bool asks_use = command_has(run->command, TRAIT_SHOWS_USE);
    struct buf list = {0};
    lend_identify(scratch, routed);
    struct call_key only = {.database = run->database};
    if (link_step_key(routed->link_step, &only.name)) {
        call_key_put(&list, &only);
    } else {
        lend_list_keys(run, &list);
    }
    struct bytes_reader reader = bytes_reader_of(buf_slice(&list));
    for (struct call_key listed; call_key_next(&reader, &listed);) {
        struct lent_key *key = lend_use_key(scratch, listed.database, listed.name);
        key_list_add(&routed->keys, key);
        if (key->is_stub && !command_has(run->command, TRAIT_SHARD_CHANNEL) &&
            (!(listed.is_overwritten || (asks_use && key->lender->is_exact)) ||
             key->is_uncertain)) {
            key_list_add(&routed->needed, key);
        }
        routed->id = hash_mix(routed->id, key->history);
        routed->is_guessed |= key->is_guessed;
        routed->is_spread |= key->lender != routed->keys.keys[0]->lender;
    }
    scratch->certain_bytes = was_guessing ? scratch->certain_bytes : buf_size(&scratch->wanted);
    buf_deinit(&list);
}

/* A random pick counts too, so that the next one has other random numbers. */
static void note_history(struct lend_scratch *scratch, const struct routed *routed)
{
    if (!routed->writes && !command_has(routed->run->command, TRAIT_PICKS_AT_RANDOM)) {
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

/* A key that is not lent counts as absent. That ends many loops at once, such as one that renames
 * keys, so later passes take turns with another guess: that the key is like the last one. */
static void run_as_guess(struct lend_scratch *scratch, const struct routed *routed)
{
    note_guessed(scratch, routed);
    if (routed->needed.count > 0) {
        lend_guess(scratch, routed);
    } else if (scratch->passes % 2 != 0 || !lend_guess_like_last(scratch, routed->run)) {
        (void)lend_run_locally(scratch, routed);
    }
}

/* A duplicate XADD only changes a counter, so its stream is not written back. WATCH and change
 * feeds must not notice that change, so the shard repeats the command. */
static void repeat_quiet_change(struct lend_scratch *scratch, const struct routed *routed)
{
    struct lent_key *key = routed->keys.count == 1 ? routed->keys.keys[0] : NULL;
    const struct item *item = key == NULL || key->changer != NULL || !scratch->setup.has_rounds
                                  ? NULL
                                  : keyspace_peek(scratch->keyspace, key->database, key->name);
    if (item != NULL && keyspace_item_type(item) == VALUE_TYPE_STREAM) {
        lend_log_command(scratch, key->lender, routed);
        key->is_written = true;
    }
}

static void run_here(struct lend_scratch *scratch, struct routed *routed)
{
    bool has_values = true;
    if (command_has(routed->run->command, TRAIT_USES_OTHER_KEYS)) {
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
    const uint64_t hash = keyspace_state_hash(scratch->keyspace);
    const bool has_run = lend_run_locally(scratch, routed);
    if (routed->writes && keyspace_state_hash(scratch->keyspace) != hash) {
        repeat_quiet_change(scratch, routed);
    }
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
    } else if (routed->is_spread
                   ? lend_run_all_or_none(scratch, routed)
                   : lend_run_remotely(scratch, routed->keys.keys[0]->lender, routed)) {
        for (uint32_t i = 0; i < routed->keys.count && routed->writes; i++) {
            leave_to_shard(routed->keys.keys[i]);
        }
        note_history(scratch, routed);
    }
}

/* ---- Consumer groups ----
 *
 * WATCH and blocked readers ignore a change to a stream's groups, but not a stream that is written
 * back whole. So the shard gets these commands themselves.
 */

/* False if its streams are to be written back anyway. */
static bool changes_groups(const struct lend_scratch *scratch, const struct routed *routed)
{
    const bool is_such = command_has(routed->run->command, TRAIT_CHANGES_GROUPS);
    for (uint32_t i = 0; is_such && scratch->setup.has_rounds && i < routed->keys.count; i++) {
        const struct lent_key *key = routed->keys.keys[i];
        if (key->changer == NULL &&
            keyspace_peek(scratch->keyspace, key->database, key->name) != NULL) {
            return true;
        }
    }
    return false;
}

/* The result of a claim depends on the shard's clock, so it needs a trial. So does any command for
 * an older shard, which may refuse options that the scratch accepts. */
static void run_on_groups(struct lend_scratch *scratch, const struct routed *routed)
{
    if (command_has(routed->run->command, TRAIT_CLAIMS) ||
        (keyspace_level(scratch->keyspace) >= LEVEL_LATER_STREAMS &&
         (routed->keys.keys[0]->lender->conditions & LENT_AT_LEVEL_7) == 0)) {
        run_on_shard(scratch, routed);
        return;
    }
    for (uint32_t i = 0; i < routed->keys.count; i++) {
        lend_write_back(scratch, routed->keys.keys[i]);
    }
    if (lend_run_unnoted(scratch, routed)) {
        lend_log_command(scratch, routed->keys.keys[0]->lender, routed);
        for (uint32_t i = 0; i < routed->keys.count; i++) {
            routed->keys.keys[i]->is_written = true;
        }
        note_history(scratch, routed);
    }
}

/* ---- Pieces ---- */

/* Within one shard too, the pieces of LMOVE and BLPOP need only the ends of the lists. */
static bool has_pieces(const struct routed *routed)
{
    const enum across across = routed->run->command->across;
    return (across == ACROSS_LIST_MOVE && list_move_of(routed->run).count == 1) ||
           (across == ACROSS_POP && routed->keys.count > 1) ||
           (routed->is_spread && (across == ACROSS_SPLIT || across >= ACROSS_POP));
}

/* ---- Commands without keys ---- */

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

void lend_run_on_all(struct lend_scratch *scratch, struct routed *routed)
{
    const struct lend_width *width = &scratch->setup.width;
    const uint32_t slot = across_find_slot(routed->run);
    bool is_locked = width->has_all && (width->may_replace || !routed->writes);
    for (uint32_t i = 0; i < scratch->lenders_count; i++) {
        is_locked |= lend_has_slot(scratch->lenders[i], slot);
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
    if (command_is_query(routed->run->command)) {
        lend_run_query(scratch, routed);
        return;
    }
    lend_ask_lenders(scratch, routed, slot);
    note_history(scratch, routed);
    for (uint32_t i = 0; i < scratch->lent.count && routed->writes; i++) {
        if (scratch->lent.keys[i]->lender != NULL) {
            leave_to_shard(scratch->lent.keys[i]);
        }
    }
    if (routed->writes) {
        scratch->base = hash_mix(scratch->base, routed->id);
        lend_forget_listed(scratch);
        scratch->listed.is_off = true;
        const enum command_id id = routed->run->command->id;
        if (id == COMMAND_FLUSHALL || (id == COMMAND_FLUSHDB && routed->run->database == 0)) {
            lend_flush_catalog(scratch);
        }
    }
}

static void scan(struct lend_scratch *scratch, struct routed *routed)
{
    const size_t start = buf_size(routed->run->reply->out);
    if (!lend_scan_continue(scratch, routed->run)) {
        lend_run_on_all(scratch, routed);
        lend_scan_begin(scratch, routed->run, start);
    }
}

/* Such as SCRIPT EXISTS or FUNCTION LIST in a transaction. */
static bool uses_library(const struct command *command)
{
    return command->class != COMMAND_CLASS_NODE && !command_has(command, TRAIT_PUBLISHES) &&
           !command_has_keys(command);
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
    const struct command *command = routed->run->command;
    /* If several pieces fail, only the whole command shows which error comes first. */
    const bool is_divisible =
        command_has(command, TRAIT_DIVISIBLE) && lend_count_failures(scratch, routed) < 2;
    /* No lock holds an index, so a write that needs one could pass its trial and fail later. */
    bool may = (!routed->is_spread || is_divisible) &&
               !command_has(command, TRAIT_USES_OTHER_KEYS) && scratch->setup.has_rounds &&
               !command_names_index_and_keys(command);
    for (uint32_t i = 0; may && i < routed->keys.count; i++) {
        may = !lend_is_bulky(scratch, routed->keys.keys[i]);
    }
    return may;
}

/* The rule of the disk (command/command_values.h), which the effects will not check. */
static bool lacks_disk(const struct lend_scratch *scratch, const struct routed *routed)
{
    if ((scratch->conditions & LENT_KEEPS_VALUES) == 0 || !routed->writes ||
        !command_may_change_values(routed->run)) {
        return false;
    }
    for (uint32_t i = 0; i < routed->keys.count; i++) {
        const struct lent_key *key = routed->keys.keys[i];
        if (key->is_stub && key->data_bytes <= LIMIT_COLD_VALUE_BYTES) {
            return true;
        }
    }
    return command_changes_droppable(routed->run);
}

static struct slice reply_since(const struct command_context *run, size_t start)
{
    const struct slice out = buf_slice(run->reply->out);
    return slice_of(out.bytes + start, out.size - start);
}

/* RENAME and RENAMENX take steps only for a key that may have links. */
static bool needs_steps(struct lend_scratch *scratch, const struct command_context *run)
{
    if (!command_has(run->command, TRAIT_FOLLOWS_LINKS) ||
        !command_may_use_links(run->command, run->arguments, run->arguments_count)) {
        return false;
    }
    if (!command_has(run->command, TRAIT_MOVES_KEYS)) {
        return true;
    }
    const struct lent_key *key = lent_keys_find(&scratch->lent, run->database, run->arguments[1]);
    if (key == NULL || key->lender == NULL || (key->lender->conditions & LENT_AT_LEVEL_7) == 0) {
        return false;
    }
    const struct item *item = keyspace_peek(scratch->keyspace, key->database, key->name);
    const enum value_type type =
        item == NULL ? VALUE_TYPE_COUNT : scratch->events.find_type(scratch, key->database, item);
    return key->is_uncertain ||
           (type < VALUE_TYPE_COUNT && value_operations_of(type)->rename != NULL);
}

void lend_route_piece(struct lend_scratch *scratch, struct command_context *run, bool is_certain)
{
    if (!scratch->is_stopped && needs_steps(scratch, run)) {
        lend_run_with_links(scratch, run);
    } else {
        lend_route_step(scratch, run, slice_of(NULL, 0), is_certain);
    }
}

void lend_route_step(struct lend_scratch *scratch, struct command_context *run, struct slice step,
                     bool is_certain)
{
    const struct command *form =
        command_read_form(run->command, run->arguments, run->arguments_count);
    struct routed routed = {.run = run,
                            .link_step = step,
                            .writes = form->class == COMMAND_CLASS_WRITE,
                            .is_certain = is_certain};
    scratch->commands++;
    scratch->has_written |= routed.writes;
    scratch->is_stopped |= scratch->is_guessing && scratch->commands > scratch->guess_commands_end;
    if (scratch->is_stopped) {
        reply_null(run->reply);
        return;
    }
    if (!command_has(run->command, TRAIT_USES_OTHER_KEYS | TRAIT_PICKS_AT_RANDOM) &&
        step.size == 0 && lend_run_on_listed(scratch, &routed)) {
        return;
    }
    const size_t start = buf_size(run->reply->out);
    const uint64_t guessed_replies = scratch->guessed_replies;
    gather_keys(scratch, &routed);
    if (command_names_index_and_keys(run->command)) {
        lend_use_index(scratch, run->arguments[1]);
    }
    const bool has_disk = !lacks_disk(scratch, &routed);
    lend_refill_end(scratch, &routed);
    if (!has_disk) {
        lend_refuse(scratch, command_values_error(METER_NO_DISK));
        reply_null(run->reply);
    } else if (run->command->id == COMMAND_SCAN && run->is_in_script) {
        scan(scratch, &routed);
    } else if (command_concerns_all_keys(run->command) || command_is_query(run->command)) {
        lend_run_on_all(scratch, &routed);
    } else if (scratch->setup.uses_catalog && ft_uses_catalog(run->command)) {
        lend_run_on_catalog(scratch, &routed);
    } else if (uses_library(run->command)) {
        run_on_library(scratch, &routed);
    } else if (has_pieces(&routed) &&
               (routed.needed.count > 0 || changes_groups(scratch, &routed))) {
        lend_run_in_pieces(scratch, run);
    } else if (routed.is_guessed) {
        run_as_guess(scratch, &routed);
    } else if (lend_fits_ends(&routed)) {
        run_on_ends(scratch, &routed);
    } else if (routed.needed.count > 0 && may_run_on_shard(scratch, &routed)) {
        run_on_shard(scratch, &routed);
    } else if (changes_groups(scratch, &routed) && may_run_on_shard(scratch, &routed)) {
        run_on_groups(scratch, &routed);
    } else {
        run_here(scratch, &routed);
    }
    if (run->is_in_script && !routed.is_guessed && scratch->guessed_replies == guessed_replies &&
        routed.keys.count > 0 && routed.keys.keys[0]->data_bytes > LEND_ROUND_BYTES) {
        lend_count_elements(scratch, reply_since(run, start));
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
    lend_route_piece(scratch, run, false);
    limit_reply(run->reply, start);
    if (!scratch->is_stopped) {
        (void)lend_afford(scratch, 0);
    }
    lend_note_reply(scratch, run, reply_since(run, start));
}
