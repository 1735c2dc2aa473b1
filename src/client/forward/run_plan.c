/* run_plan.c -- cuts a run from the head of a session's queue, and chooses its form. */
#include "client/forward/forward_internal.h"

#include "base/min_max.h"
#include "client/auth/acl_log.h"
#include "client/auth/login.h"
#include "client/scripting/remote_scripts.h"
#include "client/transaction.h"
#include "command/acl/acl_user.h"
#include "command/command_effort.h"
#include "command/command_slots.h"
#include "command/scripting/script_demands.h"
#include "replica/apply/exec.h"
#include "replica/shard/definitions.h"
#include "replica/shard/shard_identity.h"

enum {
    PLACE_ANY = SHARD_NONE - 2, /* it has no keys */
    PLACE_SEVERAL = SHARD_NONE - 1,
    /* Shorter runs stay within one shard, and take no locks. */
    SPREAD_COMMANDS_MIN = 4,
    PIPELINE_COMMANDS_MAX = 1024,
    PIPELINE_SCRIPTS_MAX = 32,
    PIPELINE_BYTES_MAX = 256 * 1024,
    WAITING_REPLY_BYTES_MAX = 1024 * 1024,
};

#define ERROR_TOO_LARGE                                                                            \
    "CROSSSLOT this command is too large to be forwarded to another shard. Nothing was changed. "  \
    "Split it, or give its keys the same hash tag and send it with a cluster client"

static struct executor *executor_of_run(const struct run *run)
{
    return run->session->executor;
}

/* ---- Where a command runs ---- */

static uint32_t join_places(uint32_t a, uint32_t b)
{
    return a == PLACE_ANY || a == b ? b : b == PLACE_ANY ? a : PLACE_SEVERAL;
}

static bool concerns_all_shards(const struct command *command,
                                const struct command_arguments *arguments)
{
    return command->across == ACROSS_ALL_SHARDS &&
           run_split_find_slot(command, arguments) == HASH_SLOTS;
}

static uint32_t place_of(const struct run *run, const struct command *command,
                         const struct command_arguments *arguments)
{
    struct command_slots walk;
    uint32_t place = PLACE_ANY;
    if (command->across == ACROSS_ALL_SHARDS && !concerns_all_shards(command, arguments)) {
        return calls_find_owner(run->replica, run_split_find_slot(command, arguments));
    }
    command_slots_begin(&walk, command, arguments->slices, arguments->count);
    for (struct slice key; place != PLACE_SEVERAL && command_slots_next(&walk, &key);) {
        place = join_places(place, calls_find_owner(run->replica, hash_slot(key)));
    }
    return place;
}

/* The number of a write is checked by the shard of its first key, or else always by shard 0. */
static uint32_t default_shard(const struct run *run, const struct forward_item *item)
{
    const struct shard_state *state = shards_state(run->replica);
    return item->number != 0 || state->standing == SHARD_REMOVED ? SHARD_FIRST : state->number;
}

static void claim_keys(struct run *run, struct share *share, const struct command *command,
                       const struct command_arguments *arguments)
{
    struct command_slots walk;
    bool is_wide = run_uses_other_keys(command);
    command_slots_begin(&walk, command, arguments->slices, arguments->count);
    for (struct slice key; command_slots_next(&walk, &key);) {
        bytes_put_u32(&share->claims, is_wide ? claim_of_slot(hash_slot(key)) : claim_of_key(key));
        if (run->form == RUN_VALIDATED) {
            call_key_put(&share->keys,
                         &(struct call_key){.database = arguments->database, .name = key});
        }
    }
    share->flags |= command_runs_script(command) ? CALL_HAS_SCRIPT : 0;
    share->flags |= is_wide && (run->is_pipeline || run->expects_rounds) ? CALL_MAY_ESCAPE : 0;
}

static void choose_form(struct run *run, bool is_spread)
{
    run->queues = run->session->forwarding->tries.must_queue ||
                  (run->claims_all && !run->is_read) ||
                  (run->walks_keys && (run->claims_all || is_spread));
    if (run->queues || (is_spread && !run->is_read)) {
        run->form = RUN_LOCKED;
    } else {
        run->form = is_spread ? RUN_VALIDATED : RUN_DIRECT;
    }
}

/* ---- Pipelines ---- */

/* The shard on which a transaction runs just as it is, or PLACE_SEVERAL. */
static uint32_t place_of_exec(const struct run *run, const struct forward_item *item,
                              const struct command_arguments *arguments)
{
    struct executor *executor = executor_of_run(run);
    struct bytes_reader parts = bytes_reader_of(arguments->slices[2]);
    bool writes = (item->waiter.flags & (COMMAND_FLAG_WRITE | COMMAND_FLAG_MAY_REPLICATE)) != 0;
    uint32_t place = writes && arguments->slices[1].size == 0 ? PLACE_ANY : PLACE_SEVERAL;
    bool has_script = false;
    bool loads_script = false;
    for (const struct command *part;
         place != PLACE_SEVERAL && (part = forward_next_part(executor, &parts)) != NULL;) {
        has_script |= run_uses_other_keys(part);
        loads_script |= definitions_are_changed_by(part);
        place = part->class == COMMAND_CLASS_NODE || part->across == ACROSS_ALL_SHARDS ||
                        run_is_definition_part(run, part)
                    ? PLACE_SEVERAL
                    : join_places(place, place_of(run, part, &executor->forwarder->parts));
    }
    return has_script && loads_script ? PLACE_SEVERAL : place; /* an undo leaves definitions */
}

/* The shard to which an item goes just as it is, or PLACE_SEVERAL. */
static uint32_t place_of_item(const struct run *run, size_t at)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct forward_item *item = forward_item_at(forwarding, at);
    const struct command *command = item->command;
    if (command->id == COMMAND_WATCH || command->across == ACROSS_ALL_SHARDS ||
        run_expects_escape(run, at)) {
        return PLACE_SEVERAL;
    }
    if (run_is_definition(command)) {
        return SHARD_FIRST;
    }
    const struct command_arguments *arguments =
        forward_decode(executor_of_run(run), forward_item_command(forwarding, at));
    uint32_t place = command->id == COMMAND_EXEC ? place_of_exec(run, item, arguments)
                                                 : place_of(run, command, arguments);
    return place == PLACE_ANY ? default_shard(run, item) : place;
}

/* A script that only reads is not logged, and a command that waits holds up the later ones. */
static bool runs_alone(const struct forward_item *item)
{
    return item->waiter.may_block || run_is_definition(item->command) ||
           (item->command->class == COMMAND_CLASS_READ && run_uses_other_keys(item->command));
}

struct cut {
    size_t items[PIPELINE_COMMANDS_MAX];
    uint8_t shards[PIPELINE_COMMANDS_MAX];
    uint32_t count;
    uint32_t first_shard_count; /* of the items at the beginning that have the same shard */
    bool has_write;
    bool has_unweighed;
};

static bool can_be_weighed(const struct run *run, size_t at)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct command *command = forward_item_at(forwarding, at)->command;
    if (command->id != COMMAND_EXEC) {
        return command_can_be_weighed(command);
    }
    struct executor *executor = executor_of_run(run);
    struct bytes_reader parts =
        bytes_reader_of(forward_decode(executor, forward_item_command(forwarding, at))->slices[2]);
    while ((command = forward_next_part(executor, &parts)) != NULL) {
        if (!command_can_be_weighed(command)) {
            return false;
        }
    }
    return true;
}

static void add_to_cut(const struct run *run, struct cut *cut, size_t at, uint32_t shard)
{
    const struct command *command = forward_item_at(run->session->forwarding, at)->command;
    cut->items[cut->count] = at;
    cut->shards[cut->count] = (uint8_t)shard;
    cut->first_shard_count += shard == cut->shards[0] && cut->first_shard_count == cut->count;
    cut->count++;
    cut->has_write |= command->class != COMMAND_CLASS_READ;
    cut->has_unweighed |= !can_be_weighed(run, at);
}

static bool may_join(struct run *run, const struct cut *cut, size_t at, uint32_t shard)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct forward_item *item = forward_item_at(forwarding, at);
    bool stays = shard == cut->shards[0] && cut->first_shard_count == cut->count;
    /* An ordered run that writes to several shards cannot stop. So a command of unknown cost, such
     * as a script, may only be its last one. */
    bool is_bounded =
        !cut->has_unweighed || (!cut->has_write && item->command->class == COMMAND_CLASS_READ);
    /* The replies of one shard may have to wait here for those of a slower one. */
    bool may_spread = run->session->routing == FORWARD_UNORDERED
                          ? buf_size(&forwarding->replies) < WAITING_REPLY_BYTES_MAX
                          : (is_bounded && forwarding->run_limit >= SPREAD_COMMANDS_MIN &&
                             cut->count < forwarding->run_limit);
    return shard < LIMIT_SHARDS && !runs_alone(item) &&
           item->is_no_touch == forward_item_at(forwarding, 0)->is_no_touch &&
           (stays ||
            (may_spread && !forwarding->tries.must_queue && calls_can_reach(run->replica, shard)));
}

static void cut_pipeline(struct run *run, uint32_t first_shard, struct cut *cut)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct forward_item *item = forward_item_at(forwarding, 0);
    size_t bytes = item->bytes;
    uint32_t scripts = 0;
    cut->count = cut->first_shard_count = 0;
    cut->has_write = cut->has_unweighed = false;
    add_to_cut(run, cut, 0, first_shard);
    if (runs_alone(item) || forwarding->tries.is_alone) {
        return;
    }
    for (size_t at = forward_item_size(item);
         at < buf_size(&forwarding->items) && cut->count < PIPELINE_COMMANDS_MAX;
         at += forward_item_size(item)) {
        item = forward_item_at(forwarding, at);
        if (item->state != REQUEST_PENDING) {
            continue;
        }
        bytes += item->bytes;
        scripts += item->command->id == COMMAND_EXEC || command_runs_script(item->command);
        uint32_t shard = bytes > PIPELINE_BYTES_MAX || scripts >= PIPELINE_SCRIPTS_MAX
                             ? PLACE_SEVERAL
                             : place_of_item(run, at);
        if (!may_join(run, cut, at, shard)) {
            return;
        }
        add_to_cut(run, cut, at, shard);
    }
}

static void add_item(struct run *run, size_t at, uint32_t shard)
{
    struct executor *executor = executor_of_run(run);
    const struct forward_item *item = forward_item_at(run->session->forwarding, at);
    struct slice command = forward_item_command(run->session->forwarding, at);
    const struct command_arguments *arguments = forward_decode(executor, command);
    struct share *share = run_share(run, shard);
    if (item->command->id == COMMAND_EXEC) {
        struct bytes_reader parts = bytes_reader_of(arguments->slices[2]);
        for (const struct command *part; (part = forward_next_part(executor, &parts)) != NULL;) {
            claim_keys(run, share, part, &executor->forwarder->parts);
        }
    } else {
        claim_keys(run, share, item->command, arguments);
    }
    share->command_flags |= item->waiter.flags;
    run->changes_definitions |= run_is_definition(item->command);
    buf_append_slice(&share->commands, command);
    (void)run_add_step(run, at, MERGE_FIRST);
    run_note_piece(run, share);
}

static void plan_pipeline(struct run *run, uint32_t first_shard)
{
    struct cut cut;
    cut_pipeline(run, first_shard, &cut);
    run->is_pipeline = true;
    run->is_read = !cut.has_write;
    choose_form(run,
                cut.first_shard_count < cut.count && run->session->routing != FORWARD_UNORDERED);
    for (uint32_t i = 0; i < cut.count; i++) {
        add_item(run, cut.items[i], cut.shards[i]);
    }
}

/* ---- One command over several shards ---- */

static void plan_watch(struct run *run, const struct command_arguments *arguments)
{
    run->is_read = true;
    choose_form(run, false);
    for (uint32_t i = 1; i < arguments->count; i++) {
        struct share *share = run_claim(run, arguments->slices[i]);
        share->flags |= CALL_WATCHES_KEYS;
        call_key_put(&share->keys, &(struct call_key){.database = arguments->database,
                                                      .name = arguments->slices[i]});
    }
    run_add_local_step(run, SLICE_LITERAL("+OK\r\n"));
}

static void plan_command(struct run *run, const struct command *command,
                         const struct command_arguments *arguments)
{
    run->is_read = command->class == COMMAND_CLASS_READ;
    run->claims_all = concerns_all_shards(command, arguments);
    run->needs_user = command->id == COMMAND_CLIENT_SESSION;
    choose_form(run, command->across != ACROSS_ALL_SHARDS);
    if (command->across == ACROSS_ALL_SHARDS || command->across == ACROSS_SPLIT) {
        run->is_unmetered = !run->is_read;
        run_split(run, command, arguments);
    } else if (command->across == ACROSS_LEND) {
        run_lend_plan(run, command, arguments);
        run_lend_widen(run);
    } else {
        run_compute_plan(run, command, arguments);
    }
}

/* ---- Transactions ---- */

struct survey {
    uint32_t place; /* of all keys */
    uint32_t home;
    bool needs_lending;
    bool has_definitions;
    bool uses_new_definitions; /* outside shard 0 */
};

/* Its permissions may have changed since it was queued, also within the transaction. */
static bool is_allowed(const struct run *run, const struct command *part,
                       const struct command_arguments *arguments, struct acl_denial *denial)
{
    return forward_item_at(run->session->forwarding, 0)->is_own ||
           acl_allows(run_define_user(run), command_as_named(part, arguments->slices),
                      arguments->slices, arguments->count, denial);
}

static uint32_t place_of_part(const struct run *run, const struct command *part,
                              const struct command_arguments *arguments)
{
    uint32_t place =
        run_define_needs_first(run, part) ? SHARD_FIRST : place_of(run, part, arguments);
    return place == PLACE_ANY && run_define_affects(run, part, arguments) ? SHARD_FIRST : place;
}

static struct survey survey_parts(struct run *run, struct slice commands)
{
    struct executor *executor = executor_of_run(run);
    const struct command_arguments *arguments = &executor->forwarder->parts;
    struct survey survey = {.place = PLACE_ANY, .home = PLACE_ANY};
    struct bytes_reader parts = bytes_reader_of(commands);
    for (const struct command *part; (part = forward_next_part(executor, &parts)) != NULL;) {
        if (part->class == COMMAND_CLASS_NODE) {
            run->is_read &= part->id != COMMAND_HELLO; /* only a logged EXEC can follow it */
            continue;
        }
        uint32_t place = place_of_part(run, part, arguments);
        struct acl_denial denial;
        struct command_slots walk;
        struct slice key;
        command_slots_begin(&walk, part, arguments->slices, arguments->count);
        if (survey.home == PLACE_ANY && command_slots_next(&walk, &key)) {
            survey.home = calls_find_owner(run->replica, hash_slot(key));
        }
        survey.place = join_places(survey.place, place);
        survey.needs_lending |= place == PLACE_SEVERAL && part->across != ACROSS_SPLIT;
        survey.has_definitions |= definitions_are_changed_by(part);
        run->claims_all |= concerns_all_shards(part, arguments);
        run->walks_keys |= part->across == ACROSS_ALL_SHARDS;
        run->changes_definitions |= run_is_definition_part(run, part);
        run->has_scripts |= run_uses_other_keys(part);
        run->needs_user |= run_uses_other_keys(part) || run_is_definition_part(run, part);
        run->is_read &= part->class == COMMAND_CLASS_READ && !run_uses_other_keys(part);
        if (run->changes_definitions && is_allowed(run, part, arguments, &denial)) {
            survey.uses_new_definitions |=
                (place != SHARD_FIRST || part->across == ACROSS_ALL_SHARDS) &&
                run_define_affects(run, part, arguments);
            run_define_note(run, part, arguments);
        }
    }
    run_define_end(run);
    return survey;
}

/* False: a watched key has moved, or was known to have changed. If place is given, this only adds
 * their shards to it. */
static bool add_watches(struct run *run, struct slice watches, uint32_t *place)
{
    struct bytes_reader reader = bytes_reader_of(watches);
    while (bytes_left(&reader) > 0) {
        uint32_t shard = shard_number_decode(&reader, LIMIT_SHARDS);
        struct slice claims = bytes_get_slice(&reader);
        struct slice watch = bytes_get_slice(&reader);
        for (size_t at = 0; at < claims.size; at += CLAIM_BYTES) {
            uint32_t slot = claim_slot(bytes_read_u32(claims.bytes + at));
            reader.bad |= calls_find_owner(run->replica, slot) != shard;
        }
        if (reader.bad) {
            return false;
        }
        if (place != NULL) {
            *place = join_places(*place, shard);
        } else {
            buf_append_slice(&run_share(run, shard)->claims, claims);
            buf_append_slice(&run_share(run, shard)->watches, watch);
        }
    }
    return true;
}

static bool is_denied(struct run *run, const struct command *part,
                      const struct command_arguments *arguments)
{
    struct acl_denial denial;
    if (is_allowed(run, part, arguments, &denial)) {
        return false;
    }
    struct buf error = {0};
    acl_refuse_part(&(struct reply){.out = &error}, &denial);
    acl_log_denial(run->session, &denial, ACL_LOG_MULTI);
    run_add_local_step(run, buf_slice(&error));
    buf_deinit(&error);
    return true;
}

static void add_part(struct run *run, const struct command *part,
                     const struct command_arguments *arguments)
{
    if (part->class == COMMAND_CLASS_NODE) { /* it runs when the client is answered */
        run->has_node_parts |= part->id != COMMAND_SELECT && part->id != COMMAND_UNWATCH;
        run->protocol =
            transaction_protocol_after(part, arguments->slices, arguments->count, run->protocol);
        run_add_local_step(run, SLICE_LITERAL("+OK\r\n"));
        return;
    }
    if (run->is_lent && !run_define_needs_first(run, part)) {
        (void)run_add_step(run, 0, MERGE_FIRST);
        run_lend_plan(run, part, arguments);
        return;
    }
    uint32_t place = place_of_part(run, part, arguments);
    if (place == PLACE_SEVERAL || part->across == ACROSS_ALL_SHARDS) {
        run_split(run, part, arguments);
        return;
    }
    struct share *share = place == PLACE_ANY ? run->shares[0] : run_share(run, place);
    claim_keys(run, share, part, arguments);
    share->command_flags |=
        script_demands_flags(run_define_library(run, part, arguments), part, arguments->slices);
    (void)run_add_step(run, 0, MERGE_FIRST);
    run_add_piece(run, share, &(struct piece){arguments, arguments->slices, arguments->count});
}

/* Makes the commands of each share one EXEC, so that they share a budget. */
static void wrap_shares(struct run *run, const struct command_arguments *whole)
{
    struct buf *scratch = &executor_of_run(run)->forwarder->scratch;
    for (uint32_t i = 0; i < run->shares_count; i++) {
        struct share *share = run->shares[i];
        const struct slice words[EXEC_ARGUMENTS] = {SLICE_LITERAL("exec"), SLICE_LITERAL(""),
                                                    buf_slice(&share->commands)};
        if (share->count > 0) {
            buf_clear(scratch);
            batch_put_command_with(scratch, whole->database, words, EXEC_ARGUMENTS,
                                   &(struct command_tail){.user = run->needs_user
                                                                      ? login_given(run->session)
                                                                      : SLICE_LITERAL("")});
            const struct buf wrapped = *scratch;
            *scratch = share->commands;
            share->commands = wrapped;
        }
    }
    buf_clear_and_shrink(scratch, FORWARD_KEEP_BYTES);
}

static void plan_exec(struct run *run, const struct forward_item *item,
                      const struct command_arguments *arguments)
{
    struct executor *executor = executor_of_run(run);
    run->is_exec = true;
    run->is_read = item->number == 0;
    struct survey survey = survey_parts(run, arguments->slices[2]);
    bool is_watchable = add_watches(run, arguments->slices[1], &survey.place);
    /* A script can be undone only while no other shard has run the rest of its transaction. */
    const bool may_leave = run->has_scripts && run->expects_rounds &&
                           (item->has_escaped || run->claims_all || survey.has_definitions);
    run->is_lent = survey.needs_lending || survey.uses_new_definitions || may_leave;
    if (run->claims_all || survey.home == PLACE_ANY) {
        bool has_one = survey.place < LIMIT_SHARDS && item->number == 0 && !run->claims_all;
        survey.home = has_one                           ? survey.place
                      : run->claims_all || run->is_lent ? SHARD_FIRST
                                                        : default_shard(run, item);
    }
    (void)run_share(run, survey.home);
    run->is_lent |= run->has_scripts && run->expects_rounds &&
                    join_places(survey.place, survey.home) == PLACE_SEVERAL;
    run->changes_definitions |= run->is_lent && survey.has_definitions;
    choose_form(run, join_places(survey.place, survey.home) == PLACE_SEVERAL);
    struct bytes_reader parts = bytes_reader_of(arguments->slices[2]);
    for (const struct command *part; (part = forward_next_part(executor, &parts)) != NULL;) {
        const struct command_arguments *given = &executor->forwarder->parts;
        if (!is_denied(run, part, given) && !run_define_refuses(run, part, given)) {
            add_part(run, part, given);
            run_define_note(run, part, given);
        }
    }
    run_define_end(run);
    if (!is_watchable) {
        struct reply reply = run_begin_reply(run);
        reply_null_array(&reply);
        return;
    }
    (void)add_watches(run, arguments->slices[1], NULL);
    if (!run->is_read) {
        wrap_shares(run, arguments);
    }
    if (run->is_lent) {
        run_lend_widen(run);
    }
}

/* ---- Any run ---- */

static void plan_alone(struct run *run)
{
    struct forwarding *forwarding = run->session->forwarding;
    const struct forward_item *item = forward_item_at(forwarding, 0);
    const struct command *command = item->command;
    const struct command_arguments *arguments =
        forward_decode(executor_of_run(run), forward_item_command(forwarding, 0));
    char refusal[ACL_REFUSAL_BYTES];
    run->has_number = item->number != 0;
    run->checks_users = true;
    run->has_rounds = shard_identity_heard_at_level_5(run->replica);
    run->expects_rounds = run->has_rounds || !shard_identity_any_below_level_5(run->replica);
    if (command->id == COMMAND_EXEC) {
        plan_exec(run, item, arguments);
    } else if (!item->is_own &&
               !login_allows_now(run->session, command_as_named(command, arguments->slices),
                                 arguments->slices, arguments->count, refusal)) {
        forward_item_fail(forwarding, 0, REQUEST_REFUSED, refusal);
    } else if (command->id == COMMAND_WATCH) {
        plan_watch(run, arguments);
    } else {
        plan_command(run, command, arguments);
    }
}

static size_t size_of_shares(const struct run *run)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < run->shares_count; i++) {
        const struct share *share = run->shares[i];
        bytes += buf_size(&share->claims) + buf_size(&share->watches) + buf_size(&share->keys) +
                 buf_size(&share->looks) + buf_size(&share->commands);
    }
    return bytes;
}

/* As on one server, a command waits for a long script, and gets BUSY at the threshold. A report
 * from before the command's turn does not count, because the script may have ended since. */
static void meet_long_script(struct run *run, uint32_t shard)
{
    struct executor *executor = executor_of_run(run);
    struct forwarding *forwarding = run->session->forwarding;
    const struct forward_item *item = forward_item_at(forwarding, 0);
    const struct remote_script *script = remote_scripts_of_shard(executor, shard);
    if (script == NULL || shard == shards_state(run->replica)->number ||
        run->refusal != CALL_DONE || item->state != REQUEST_PENDING) {
        return;
    }
    if (remote_script_is_busy(executor, script) && !item->was_shown &&
        script->heard_ms > item->taken_ms && script->heard_ms > forwarding->progress_ms) {
        struct buf error = {0};
        reply_error(&(struct reply){.out = &error}, resting_refusal(script->kind));
        run_end_by(run,
                   &(struct call_answer){.outcome = CALL_REFUSED, .replies = buf_slice(&error)},
                   shard);
        buf_deinit(&error);
    } else { /* the last report may be lost, so only the time up to a report is excused */
        forwarding->progress_ms = max_u64(forwarding->progress_ms, script->heard_ms);
        forwarding->tries.is_alone = true;
        run_refuse(run, CALL_UNSENT, shard);
    }
}

void run_plan(struct run *run)
{
    if (run_define_by_message(run)) {
        return;
    }
    uint32_t place = place_of_item(run, 0);
    if (place == PLACE_SEVERAL) {
        plan_alone(run);
    } else {
        plan_pipeline(run, place);
    }
    if (size_of_shares(run) > CALL_BYTES_MAX) {
        forward_item_fail(run->session->forwarding, 0, REQUEST_REFUSED, ERROR_TOO_LARGE);
    }
    /* Locks would hold up the healthy shards for nothing. */
    for (uint32_t i = 0; i < run->shares_count; i++) {
        if (!run_can_use(run, run->shares[i]->shard)) {
            run_refuse(run, CALL_UNSENT, run->shares[i]->shard);
        }
        meet_long_script(run, run->shares[i]->shard);
    }
}
