/* module_check.c -- see module_check.h. */
#include "client/request/module_check.h"

#include "base/min_max.h"
#include "client/executor_internal.h"
#include "client/transaction.h"
#include "command/command_modules.h"
#include "replica/call/calls.h"
#include "replica/quarantine/quarantine.h"
#include "replica/read/currency.h"
#include "replica/settings/command_level.h"
#include "replica/settings/settings.h"
#include "replica/shard/definitions.h"
#include "replica/shard/shard_identity.h"
#include "replica/shard/shards.h"
#include "replica/time/round_trips.h"
#include "wire/entry_payload.h"
#include "wire/reply_reader.h"

enum {
    /* The longest wait of a command that needs no confirmation, apart from long round trips. */
    BRIEF_MS = 200,
    /* That wait on a node without data, which may be about to elect the first leader. */
    FIRST_ELECTION_MS = 1000,
    /* After a wait in vain, the rest of the pipeline does not wait again for this long. */
    GRACE_MS = 1000,
};

enum confirmation { CONFIRMATION_WAITS, CONFIRMATION_DONE, CONFIRMATION_FAILED };

static bool shows_modules(const struct command *command, const struct slice *arguments,
                          uint32_t arguments_count)
{
    /* INFO counts only if it names the section, because monitoring must not wait. */
    for (uint32_t i = 1; command->id == COMMAND_INFO && i < arguments_count; i++) {
        if (slice_is_word(arguments[i], "modules")) {
            return true;
        }
    }
    return command_has(command, TRAIT_SHOWS_MODULES);
}

static bool asks_first_shard(const struct replica *replica)
{
    const struct shard_state *state = shards_state(replica);
    return state->standing == SHARD_MEMBER && state->number != SHARD_FIRST;
}

static bool is_rejected(const struct replica *replica)
{
    return shard_identity_rejection(replica) != REJECTION_NONE;
}

/* A node without data may belong to a new cluster, whose first election is worth waiting for. */
static bool is_hopeless(struct replica *replica)
{
    if (replica_is_state_missing(replica) || replica_quarantined(replica) != NULL ||
        replica_is_paused(replica)) {
        return true;
    }
    if (asks_first_shard(replica)) {
        return calls_is_shard_down(replica, SHARD_FIRST);
    }
    return replica_raft_status(replica)->leader == RAFT_ID_NONE && !replica_expects_data(replica);
}

static void release_call(struct session_wait *wait)
{
    calls_close(wait->call);
}

/* Every version answers JSON.GET without arguments after a read round, as an unknown command or
 * with an arity error. After the latter, this node waits for its copy of the option. */
static enum confirmation ask_first_shard(struct replica *replica, struct session_wait *wait)
{
    if (calls_is_renewing(replica)) { /* the call has been given up, or would be */
        release_call(wait);
        wait->call = NULL;
        return CONFIRMATION_WAITS;
    }
    if (wait->call == NULL) {
        struct buf command = {0};
        batch_put_command(&command, 0, &SLICE_LITERAL("JSON.GET"), 1);
        wait->call = calls_open(replica, SHARD_FIRST, true, NULL);
        wait->release = release_call;
        calls_send(replica, wait->call,
                   &(struct call){.kind = CALL_READ, .commands = buf_slice(&command)},
                   wait->until_ms);
        buf_deinit(&command);
    }
    const struct call_answer *answer = calls_answer(wait->call);
    if (answer == NULL) {
        return CONFIRMATION_WAITS;
    }
    return answer->outcome != CALL_DONE                             ? CONFIRMATION_FAILED
           : reply_is_error(answer->replies, "ERR unknown command") ? CONFIRMATION_DONE
                                                                    : CONFIRMATION_WAITS;
}

static enum confirmation confirm(struct replica *replica, struct session_wait *wait)
{
    if (definitions_are_awaited(replica)) {
        return CONFIRMATION_WAITS;
    }
    if (asks_first_shard(replica)) {
        return ask_first_shard(replica, wait);
    }
    if (wait->target == 0) {
        wait->target = replica_join_round(replica);
    }
    enum replica_round_state state = replica_round_state(replica, wait->target);
    if (state == REPLICA_ROUND_FAILED) {
        return CONFIRMATION_FAILED;
    }
    const bool is_current = state == REPLICA_ROUND_DONE && shard_identity_is_confirmed(replica);
    return is_current && !settings_is_new_cluster(replica) ? CONFIRMATION_DONE : CONFIRMATION_WAITS;
}

static enum confirmation await(struct session *session, bool is_needed)
{
    struct replica *replica = session->executor->replica;
    const uint64_t now_ms = executor_now_ms(session->executor);
    const uint64_t failed_ms = session->modules_timed_out_ms;
    const bool is_in_grace = failed_ms != 0 && now_ms < failed_ms + GRACE_MS;
    if (is_rejected(replica) || ((!is_needed || is_in_grace) && is_hopeless(replica))) {
        return CONFIRMATION_FAILED;
    }
    if (session->requests_count > 0) {
        return CONFIRMATION_WAITS; /* an earlier request may still set the option */
    }
    uint64_t wait_ms = replica_options(replica)->request_timeout_ms;
    if (is_in_grace || !is_needed) {
        uint64_t brief_ms = replica_lacks_data(replica) ? FIRST_ELECTION_MS : BRIEF_MS;
        wait_ms = min_u64(wait_ms, brief_ms + round_trips_allowance_ms(replica));
    }
    (void)session_wait_begin(session, WAIT_MODULES, now_ms + wait_ms);
    enum confirmation confirmation = confirm(replica, &session->wait);
    if (confirmation == CONFIRMATION_WAITS && now_ms >= session->wait.until_ms) {
        confirmation = CONFIRMATION_FAILED;
    }
    if (confirmation == CONFIRMATION_WAITS &&
        (asks_first_shard(replica) ||
         replica_round_state(replica, session->wait.target) != REPLICA_ROUND_WAITS)) {
        session_park(session, QUEUE_SHARD_REPLY);
    }
    if (confirmation == CONFIRMATION_FAILED && is_needed) {
        session->modules_timed_out_ms = now_ms;
    }
    return confirmation;
}

static enum module_verdict decide(struct session *session, const struct command *named,
                                  bool is_listing)
{
    const struct replica *replica = session->executor->replica;
    const enum module_verdict verdict = is_listing ? MODULE_PASSES : MODULE_UNKNOWN;
    /* A listing that waits for something else has been here before. MULTI only queues it. */
    if (is_listing && (session->transaction->is_open ||
                       (session_waits(session) && !session_waits_for(session, WAIT_MODULES)))) {
        return MODULE_PASSES;
    }
    /* During an upgrade, the new nodes must answer as the old ones do, also without a leader. */
    const bool is_held_back = keyspace_level(replica_keyspace(replica)) < LEVEL_MODULE_TYPES &&
                              !command_level_is_expected(replica, LEVEL_MODULE_TYPES);
    const bool is_needed = !is_held_back && (!is_listing || named->id == COMMAND_MODULE_LIST);
    const enum confirmation confirmation = await(session, is_needed);
    return confirmation == CONFIRMATION_WAITS                 ? MODULE_HOLDS
           : confirmation == CONFIRMATION_FAILED && is_needed ? MODULE_UNCONFIRMED
                                                              : verdict;
}

enum module_verdict module_check(struct session *session, const struct command *named,
                                 const struct slice *arguments, uint32_t arguments_count)
{
    const struct module *module = command_module(named);
    if (module != NULL ? !module->is_optional : !shows_modules(named, arguments, arguments_count)) {
        return MODULE_PASSES;
    }
    const struct replica *replica = session->executor->replica;
    enum module_verdict verdict =
        modules_are_all_on(replica_keyspace(replica)) && !is_rejected(replica)
            ? MODULE_PASSES
            : decide(session, named, module == NULL);
    if (verdict != MODULE_HOLDS && session_waits_for(session, WAIT_MODULES)) {
        session_wait_end(session);
    }
    return verdict == MODULE_UNCONFIRMED && is_rejected(replica) ? MODULE_REJECTED : verdict;
}
