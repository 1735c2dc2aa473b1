/* run_define.c -- holds the reply to a change of users, functions, scripts, options or indexes
 * until all shards have the change (replica/shard/definitions.h), and shows the change to the later
 * commands of its transaction. */
#include "client/forward/forward_internal.h"

#include "client/auth/identity.h"
#include "command/command_modules.h"
#include "command/command_slots.h"
#include "command/search/ft_define.h"
#include "replica/apply/run.h"
#include "replica/shard/definitions.h"
#include "replica/shard/definitions_preview.h"

/* ---- Within a transaction ---- */

bool run_is_definition_part(const struct run *run, const struct command *part)
{
    return definitions_need_first_shard(part) ||
           (definitions_are_changed_by(part) && !run_is_confined(run) &&
            (run_is_lent(run) || calls_can_reach(run->replica, SHARD_FIRST)));
}

void run_define_note(struct run *run, const struct command *part,
                     const struct command_arguments *arguments)
{
    if (run->definitions.preview == NULL &&
        (run_is_definition_part(run, part) ||
         (run->definitions.drops_documents && command_replaces_database(part)))) {
        run->definitions.preview =
            definitions_preview_begin(run->replica, login_user(run->session));
    }
    if (run->definitions.preview != NULL) {
        const struct command_context given = run_context(part, arguments, NULL, NULL);
        definitions_preview_note(run->definitions.preview, &given);
    }
}

void run_define_end(struct run *run)
{
    definitions_preview_end(run->definitions.preview);
    run->definitions.preview = NULL;
}

const struct acl_user *run_define_user(const struct run *run)
{
    return run->definitions.preview == NULL ? login_user(run->session)
                                            : definitions_preview_user(run->definitions.preview);
}

struct keyspace *run_define_library(const struct run *run, const struct command *part,
                                    const struct command_arguments *arguments)
{
    const struct command_context given = run_context(part, arguments, NULL, NULL);
    if (run->definitions.preview != NULL) {
        return definitions_preview_library(run->definitions.preview, &given);
    }
    const bool is_by_digest = command_has(part, TRAIT_SCRIPT_DIGEST);
    struct keyspace *evaluated =
        is_by_digest ? definitions_find_evaluated_library(run->replica, arguments->slices[1])
                     : NULL;
    return evaluated != NULL ? evaluated : replica_keyspace(run->replica);
}

bool run_define_needs_first(const struct run *run, const struct command *part)
{
    const char *group = part->container;
    if (run->definitions.lends_catalog && ft_uses_catalog(part)) {
        return false;
    }
    if (run->definitions.preview == NULL || group == NULL || command_module(part) != NULL) {
        return run_is_definition_part(run, part) || part->across == ACROSS_FIRST_SHARD;
    }
    return strcmp(group, "function") == 0 || strcmp(group, "script") == 0 ||
           strcmp(group, "acl") == 0;
}

bool run_define_affects(const struct run *run, const struct command *part,
                        const struct command_arguments *arguments)
{
    const struct command_context given = run_context(part, arguments, NULL, NULL);
    return run->definitions.preview != NULL &&
           definitions_preview_affects(run->definitions.preview, &given);
}

bool run_define_refuses(struct run *run, const struct command *part,
                        const struct command_arguments *arguments)
{
    struct buf error = {0};
    struct reply reply = {.out = &error, .protocol = run->planning.protocol};
    const struct command_context given = run_context(part, arguments, NULL, &reply);
    bool refuses = run->definitions.preview != NULL &&
                   definitions_preview_refuses(run->definitions.preview, &given);
    if (refuses) {
        run_add_local_step(run, buf_slice(&error));
    }
    buf_deinit(&error);
    return refuses;
}

/* ---- The reply ---- */

bool run_define_meets_stall(struct run *run)
{
    const uint32_t own = shards_state(run->replica)->number;
    const uint32_t shard = calls_is_shard_stalled(run->replica, own) ? own : SHARD_FIRST;
    const bool is_stalled = calls_is_shard_stalled(run->replica, shard);
    if (is_stalled) {
        run_refuse(run, CALL_UNSENT, shard);
    }
    return is_stalled;
}

bool run_define_by_message(struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct forward_item *item = forward_item_at(forwarding, 0);
    if (!definitions_are_changed_by(item->command) || item->number != 0 ||
        definitions_go_by_call(run->replica, item->command, !forward_is_wanted(run->session))) {
        return false;
    }
    const struct command_arguments *arguments =
        forward_decode(run->session->executor, forward_item_command(forwarding, 0));
    if (item->command->id == COMMAND_FT_CREATE && arguments->database != 0) {
        return false; /* a message has no database, so it would succeed */
    }
    if (run_define_meets_stall(run)) {
        return true;
    }
    run->definitions.change = definitions_begin_request(
        run->replica,
        &(struct given_command){.database = arguments->is_for_shard ? BATCH_IS_FOR_SHARD : 0,
                                .arguments_count = arguments->count,
                                .arguments = arguments->slices,
                                .user = arguments->user});
    run_refuse(run, CALL_UNSENT, SHARD_FIRST); /* it sends no call */
    return true;
}

bool run_define_waits(struct run *run)
{
    struct forwarding *forwarding = run->session->forwarding;
    struct forward_item *item = forward_item_at(forwarding, 0);
    if (run->definitions.change == NULL && run->definitions.are_changed &&
        (item->state == REQUEST_RAN || item->state == REQUEST_REPEATED)) {
        run->definitions.change = definitions_begin_wait(
            run->replica,
            slice_of(buf_slice(&forwarding->replies).bytes + item->reply_at, item->reply_size),
            run->definitions.first_index);
    }
    if (run->definitions.change == NULL) {
        return false;
    }
    size_t reply_at = buf_size(&forwarding->replies);
    enum definition_outcome outcome = definitions_hear(
        run->replica, run->definitions.change, &(struct reply){.out = &forwarding->replies});
    run_enter(run, PHASE_SPREAD);
    if (outcome != DEFINITION_WAITS && item->state == REQUEST_PENDING) {
        item->token = run->session->answered_index;
        forward_item_end(forwarding, 0,
                         outcome == DEFINITION_NOT_DONE  ? REQUEST_NOT_RUN
                         : outcome == DEFINITION_UNKNOWN ? REQUEST_UNKNOWN
                                                         : REQUEST_RAN,
                         reply_at);
    } else if (outcome == DEFINITION_PARTLY && !run->is_exec) { /* EXEC keeps its other replies */
        item->reply_at = reply_at;
        item->reply_size = buf_size(&forwarding->replies) - reply_at;
    }
    return outcome == DEFINITION_WAITS;
}
