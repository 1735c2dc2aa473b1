/* run_exec.c -- the plan of a transaction that does not run just as it is on one shard. */
#include "client/forward/forward_internal.h"

#include "base/assert.h"
#include "base/level.h"
#include "client/auth/acl_log.h"
#include "client/auth/login.h"
#include "client/forward/run_lend.h"
#include "client/transaction.h"
#include "command/acl/acl_user.h"
#include "command/command_search.h"
#include "command/command_slots.h"
#include "command/scripting/script_demands.h"
#include "command/search/ft_define.h"
#include "replica/apply/exec.h"
#include "replica/apply/run.h"
#include "replica/shard/definitions.h"

struct survey {
    uint32_t place; /* of all keys */
    uint32_t home;
    struct slice first_key;
    bool needs_lending;
    bool has_definitions;
    bool needs_first;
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
        run_define_needs_first(run, part) ? SHARD_FIRST : run_place_of(run, part, arguments);
    return place == PLACE_ANY && run_define_affects(run, part, arguments) ? SHARD_FIRST : place;
}

/* Whether a search round gets its reply before the transaction runs (run_search.h). */
static bool is_searched_first(const struct run *run, const struct command *part)
{
    return command_uses_cursor(part) ||
           (command_is_query(part) && forward_item_at(run->session->forwarding, 0)->only_reads);
}

static struct survey survey_parts(struct run *run, struct slice commands)
{
    struct executor *executor = run->session->executor;
    const struct command_arguments *arguments = &executor->forwarder->parts;
    struct survey survey = {.place = PLACE_ANY, .home = PLACE_ANY};
    struct bytes_reader parts = bytes_reader_of(commands);
    for (const struct command *part; (part = forward_next_part(executor, &parts)) != NULL;) {
        if (part->class == COMMAND_CLASS_NODE) {
            /* Only a logged EXEC can follow a change of the protocol. */
            run->is_read &= !command_has(part, TRAIT_SETS_PROTOCOL);
            continue;
        }
        if (is_searched_first(run, part)) {
            continue;
        }
        uint32_t place = place_of_part(run, part, arguments);
        struct acl_denial denial;
        struct command_slots walk;
        struct slice key;
        command_slots_begin(&walk, part, arguments->slices, arguments->count);
        if (survey.home == PLACE_ANY && command_slots_next(&walk, &key)) {
            survey.first_key = key;
            survey.home = calls_find_owner(run->replica, hash_slot(key));
        }
        survey.place = run_join_places(survey.place, place);
        survey.needs_lending |= (place == PLACE_SEVERAL && part->across != ACROSS_SPLIT) ||
                                command_queries_all_shards(part);
        survey.has_definitions |=
            definitions_are_changed_by(part) || part->across == ACROSS_FIRST_SHARD;
        survey.needs_first |= run_define_needs_first(run, part);
        run_catalog_survey(run, part, arguments);
        survey.needs_lending |= run_catalog_needs_lending(run);
        run->claims_all |= run_concerns_all_shards(run, part, arguments);
        run->planning.walks_keys |= part->across == ACROSS_ALL_SHARDS;
        run->definitions.are_changed |= run_is_definition_part(run, part);
        const bool is_wide = run_uses_other_keys(run, part, arguments);
        run->planning.has_scripts |= is_wide;
        run->planning.needs_user |=
            part->across == ACROSS_FIRST_SHARD || is_wide || run_is_definition_part(run, part);
        run->is_read &= part->class == COMMAND_CLASS_READ && !is_wide;
        if (run->definitions.are_changed && is_allowed(run, part, arguments, &denial)) {
            survey.uses_new_definitions |=
                (place != SHARD_FIRST ||
                 (part->across == ACROSS_ALL_SHARDS && !run_is_confined(run))) &&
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
        const uint64_t replaced = bytes_get_varint(&reader);
        reader.bad |= replaced != shards_replacement(run->replica, shard).generation;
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
            *place = run_join_places(*place, shard);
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

/* Appends the reply that an earlier run has got for a search. False: there is none yet. */
static bool recall_search(const struct run *run, const struct command *part, struct reply *reply)
{
    const struct command_context search =
        run_context(part, &run->session->executor->forwarder->parts, NULL, reply);
    return search_memo_reply(&run->session->forwarding->searches, &search);
}

bool run_exec_wants_searches(struct run *run)
{
    struct executor *executor = run->session->executor;
    struct search_memo *memo = &run->session->forwarding->searches;
    const struct command_arguments *arguments = &executor->forwarder->parts;
    struct bytes_reader parts = bytes_reader_of(
        forward_decode(executor, forward_item_command(run->session->forwarding, 0))->slices[2]);
    struct buf unused = {0};
    struct reply reply = {.out = &unused, .protocol = run->planning.protocol};
    struct acl_denial denial;
    uint32_t wanted_count = 0;
    search_memo_rewind(memo, 0);
    for (const struct command *part; wanted_count < SEARCHES_MAX &&
                                     buf_size(&memo->wanted) < RUN_BYTES_MAX &&
                                     (part = forward_next_part(executor, &parts)) != NULL;) {
        if (is_allowed(run, part, arguments, &denial)) {
            reply.protocol = transaction_protocol_after(part, arguments->slices, arguments->count,
                                                        reply.protocol);
            wanted_count += is_searched_first(run, part) && !recall_search(run, part, &reply);
            buf_clear(&unused);
        }
    }
    buf_deinit(&unused);
    memo->scripts_at = memo->next;
    memo->next = 0;
    return wanted_count > 0;
}

static void add_search(struct run *run, const struct command *part)
{
    struct step *step = run_add_step(run, MERGE_LOCAL);
    const bool is_known = recall_search(
        run, part, &(struct reply){.out = &run->tape, .protocol = run->planning.protocol});
    ASSERT(is_known); /* run_exec_wants_searches has just found it */
    step->tape_size = buf_size(&run->tape) - step->tape_at;
}

static void add_part(struct run *run, const struct command *part,
                     const struct command_arguments *arguments)
{
    if (part->class == COMMAND_CLASS_NODE) { /* it runs when the client is answered */
        run->has_node_parts |= !command_has(part, TRAIT_ENDS_WITH_EXEC);
        run->planning.protocol = transaction_protocol_after(
            part, arguments->slices, arguments->count, run->planning.protocol);
        run_add_local_step(run, SLICE_LITERAL("+OK\r\n"));
        return;
    }
    if (run_catalog_is_drop(part, arguments) && !run->definitions.lends_catalog) {
        run_catalog_add_drop(run, part, arguments);
        return;
    }
    if (is_searched_first(run, part)) {
        add_search(run, part);
        return;
    }
    if (run_is_lent(run) && !run_define_needs_first(run, part)) {
        (void)run_add_step(run, MERGE_FIRST);
        run_lend_plan(run, part, arguments);
        if (ft_uses_catalog(part)) {
            run->shares[0]->command_flags |= part->flags;
        }
        return;
    }
    uint32_t place = place_of_part(run, part, arguments);
    if (place == PLACE_SEVERAL || part->across == ACROSS_ALL_SHARDS) {
        run_split(run, part, arguments);
        return;
    }
    struct share *share = place == PLACE_ANY ? run->shares[0] : run_share(run, place);
    run_claim_keys(run, share, part, arguments);
    share->command_flags |=
        script_demands_flags(run_define_library(run, part, arguments), part, arguments->slices);
    (void)run_add_step(run, MERGE_FIRST);
    run_add_piece(run, share, &(struct piece){arguments, arguments->slices, arguments->count});
}

static void add_parts(struct run *run, const struct command_arguments *whole)
{
    struct executor *executor = run->session->executor;
    const struct command_arguments *given = &executor->forwarder->parts;
    struct bytes_reader parts = bytes_reader_of(whole->slices[2]);
    for (uint32_t i = 0; i < run->shares_count; i++) {
        run->shares[i]->wrap_at = buf_size(&run->shares[i]->commands);
    }
    run->planning.wraps = !run->is_read;
    for (const struct command *part; (part = forward_next_part(executor, &parts)) != NULL;) {
        if (!is_denied(run, part, given) && !run_define_refuses(run, part, given)) {
            add_part(run, part, given);
            run_define_note(run, part, given);
        }
    }
    run_define_end(run);
    run->planning.wraps = false;
}

/* Makes the new commands of a share one EXEC, so that they share a budget. False: it has none. */
static bool wrap_share(struct run *run, struct share *share, const struct command_arguments *whole)
{
    struct buf *scratch = &run->session->executor->forwarder->scratch;
    const struct slice all = buf_slice(&share->commands);
    if (run->is_read || all.size == share->wrap_at) {
        return false;
    }
    const struct slice words[EXEC_ARGUMENTS] = {
        SLICE_LITERAL("exec"), SLICE_LITERAL(""),
        slice_of(all.bytes + share->wrap_at, all.size - share->wrap_at)};
    const struct slice user =
        run->planning.needs_user ? login_given(run->session) : SLICE_LITERAL("");
    buf_clear(scratch);
    const uint32_t database = whole->database | (run_is_confined(run) ? BATCH_IS_FOR_SHARD : 0);
    batch_put_command_with(scratch, database, words, EXEC_ARGUMENTS,
                           &(struct command_tail){.user = user});
    buf_truncate(&share->commands, share->wrap_at);
    buf_append_slice(&share->commands, buf_slice(scratch));
    buf_clear_and_shrink(scratch, FORWARD_KEEP_BYTES);
    return true;
}

void run_exec_add(struct run *run, const struct command_arguments *arguments)
{
    const uint32_t position = run_steps_count(run);
    (void)run_add_step(run, MERGE_FIRST);
    add_parts(run, arguments);
    struct step *opening = run_step_at(run, position);
    opening->opens_exec = true;
    opening->number = run_steps_count(run) - position - 1;
    opening->tape_at = buf_size(&run->tape);
    for (uint32_t i = 0; i < run->shares_count; i++) {
        if (wrap_share(run, run->shares[i], arguments)) {
            buf_append_byte(&run->tape, (uint8_t)i);
            opening->tape_size++;
        }
    }
}

/* For a transaction whose commands name no key, or that locks all. PLACE_ANY: the keys that its
 * scripts turn out to use decide. */
static uint32_t choose_home(const struct run *run, const struct forward_item *item, uint32_t place,
                            bool is_lent)
{
    if (run->claims_all || (item->number != 0 && !item->is_confined)) {
        return SHARD_FIRST;
    }
    return place < LIMIT_SHARDS ? place : is_lent ? PLACE_ANY : run_default_shard(run, item);
}

/* No lock protects users, functions, options or indexes, so they can change between a commit and
 * its FINISH. Commands that use them therefore run in the commit, which makes shard 0 the home. The
 * first key's shard still stores the number of a numbered write, because nodes of every version
 * look there. The lock on that key blocks a resent transaction until FINISH has stored the
 * number. */
static void move_home_to_first(struct run *run, struct survey *survey)
{
    if (run->has_number && survey->home != SHARD_FIRST) {
        if (!shards_are_at_level(run->replica, LEVEL_LIMITS_AT_LOCK)) {
            return;
        }
        (void)run_share(run, SHARD_FIRST);
        (void)run_claim(run, survey->first_key);
        run->number_position = (uint8_t)(run->shares_count - 1);
        survey->place = PLACE_SEVERAL;
    }
    survey->home = SHARD_FIRST;
}

/* Whether planning has checked every permission that a share needs. It cannot do that for scripts
 * and index commands that the shard runs, because they find their keys only then. */
static bool is_fully_checked(const struct run *run, const struct share *share)
{
    return (run_is_lent(run) || !run->planning.has_scripts) &&
           !(run->planning.uses_catalog && share->shard == SHARD_FIRST);
}

void run_exec_plan(struct run *run, const struct forward_item *item,
                   const struct command_arguments *arguments)
{
    run->is_exec = true;
    run->is_read = item->number == 0;
    struct survey survey = survey_parts(run, arguments->slices[2]);
    bool is_watchable = add_watches(run, arguments->slices[1], &survey.place);
    /* A script can be undone only while no other shard has run the rest of its transaction. */
    const bool may_leave = run->planning.has_scripts && run->expects_rounds && !item->is_confined &&
                           (item->has_escaped || run->claims_all || survey.has_definitions);
    bool is_lent = survey.needs_lending || survey.uses_new_definitions || may_leave;
    if (run->claims_all || survey.home == PLACE_ANY) {
        survey.home = choose_home(run, item, survey.place, is_lent);
    }
    if (survey.needs_first && !item->is_confined) {
        move_home_to_first(run, &survey);
    }
    const bool is_spread = run_join_places(survey.place, survey.home) == PLACE_SEVERAL;
    if (survey.home != PLACE_ANY) {
        (void)run_share(run, survey.home);
    }
    if (is_lent || (run->planning.has_scripts && run->expects_rounds && is_spread)) {
        run_lend_begin(run);
        run_catalog_lend(run);
        run->definitions.are_changed |= survey.has_definitions;
    }
    run_choose_form(run, is_spread);
    add_parts(run, arguments);
    if (!is_watchable) {
        struct reply reply = run_begin_reply(run);
        reply_null_array(&reply);
        return;
    }
    (void)add_watches(run, arguments->slices[1], NULL);
    for (uint32_t i = 0; i < run->shares_count; i++) {
        struct share *share = run->shares[i];
        /* A participant runs after the commit, when a change of the user must not stop it. */
        if (wrap_share(run, share, arguments) && i > 0 && run->planning.needs_user &&
            is_fully_checked(run, share)) {
            share->flags |= CALL_IS_PERMITTED;
        }
    }
    if (run_is_lent(run)) {
        run_lend_widen(run);
    }
}
