/* run_define.c -- holds the reply to a change of users, functions, scripts or options until all
 * shards have the change (replica/shard/definitions.h). */
#include "client/forward/forward_internal.h"

#include "replica/shard/definitions.h"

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
    run->change = definitions_begin_request(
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
    if (run->change == NULL && run->changes_definitions &&
        (item->state == REQUEST_RAN || item->state == REQUEST_REPEATED)) {
        run->change = definitions_begin_wait(
            run->replica,
            slice_of(buf_slice(&forwarding->replies).bytes + item->reply_at, item->reply_size),
            run->first_index);
    }
    if (run->change == NULL) {
        return false;
    }
    size_t reply_at = buf_size(&forwarding->replies);
    enum definition_outcome outcome =
        definitions_hear(run->replica, run->change, &(struct reply){.out = &forwarding->replies});
    run->phase = PHASE_SPREAD;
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
