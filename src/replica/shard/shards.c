/* shards.c -- the life of a node's shard state, its turn, and the dispatch of steps and messages.
 */
#include "replica/shard/shards_internal.h"

#include "base/assert.h"
#include "base/level.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "replica/call/calls_turn.h"
#include "replica/quarantine/divergence.h"
#include "replica/settings/settings.h"
#include "replica/write/pace.h"
#include "replica/write/propose.h"
#include "replica/write/throttle.h"

void shards_create(struct replica *replica, uint64_t now_ms)
{
    replica->shards = mem_alloc_zeroed(1, sizeof(*replica->shards));
    replica->shards->created_ms = now_ms;
    shard_state_init(&replica->shards->state);
    replica->shards->definitions = definitions_create();
}

void shards_destroy(struct replica *replica)
{
    struct shards *shards = replica->shards;
    move_source_end(&shards->source);
    definitions_destroy(shards->definitions);
    shard_catalog_destroy(shards->catalog);
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        shard_roster_deinit(&shards->contacts[i].status.roster);
    }
    shard_detours_deinit(&shards->detours);
    shard_event_source_deinit(&shards->events);
    buf_deinit(&shards->follower.received);
    buf_deinit(&shards->target.queue);
    buf_deinit(&shards->purge.names);
    buf_deinit(&shards->checked.origins);
    buf_deinit(&shards->summary.rows);
    buf_deinit(&shards->mail);
    buf_deinit(&shards->published);
    buf_deinit(&shards->received);
    buf_deinit(&shards->message);
    buf_deinit(&shards->body);
    mem_free(shards);
}

struct shard_id shards_own_id(const struct replica *replica)
{
    const struct shards *shards = replica->shards;
    struct shard_id id = {{0}};
    if (shards->state.standing == SHARD_MEMBER) {
        id = shards->catalog->shards[shards->state.number].id;
    }
    if (shard_id_is_zero(&id)) {
        memcpy(id.bytes, replica->applied_configuration.cluster_id, sizeof(id.bytes));
    }
    return id;
}

struct shard_id shards_first_id(const struct replica *replica)
{
    const struct shards *shards = replica->shards;
    if (shards->catalog == NULL) {
        return (struct shard_id){{0}};
    }
    return shards->state.number == SHARD_FIRST ? shards_own_id(replica)
                                               : shards->catalog->shards[SHARD_FIRST].id;
}

/* ---- Steps ---- */

bool shards_leads_group(const struct replica *replica)
{
    return replica->status.role == RAFT_LEADER && replica->applied_term == replica->status.term &&
           !replica->is_state_missing && keyspace_level(replica->keyspace) >= LEVEL_SHARDS;
}

bool shards_is_leading(const struct replica *replica)
{
    return shards_leads_group(replica) && shard_identity_is_confirmed(replica);
}

bool shards_propose(struct replica *replica, const struct shard_step *step)
{
    /* Senders repeat their steps, so a leader that cannot apply must stop taking them. */
    enum { UNAPPLIED_MAX = 4096 };
    if (!shards_leads_group(replica) || shard_cut_holds_log(replica) ||
        replica->status.last_index - replica->applied_index > UNAPPLIED_MAX ||
        !shard_marks_admit(replica) || !propose_shard_step(replica, step)) {
        return false;
    }
    shard_marks_note_step(replica, step);
    /* Clients of any node may wait for the other steps. */
    if (step->type != STEP_DATA && step->type != STEP_PURGE && step->type != STEP_LOAD) {
        const struct raft_configuration *configuration = replica_configuration(replica);
        for (uint32_t i = 0; i < configuration->members_count; i++) {
            raft_announce_commit(replica->raft, configuration->members[i].id,
                                 replica->status.last_index);
        }
    }
    return true;
}

void shards_decide(struct replica *replica, const struct shard_step *step)
{
    struct shards *shards = replica->shards;
    /* Another leader may have overwritten a step of an earlier term. */
    bool is_pending = shards->decision_term == replica->status.term &&
                      replica->applied_index < shards->decision_index;
    struct shard_step readable = *step;
    readable.outcome = move_outcome_for_level(step->outcome, keyspace_level(replica->keyspace));
    if (!is_pending && shards_propose(replica, &readable)) {
        shards->decision_term = replica->status.term;
        shards->decision_index = replica->status.last_index;
    }
}

void shards_apply(struct replica *replica, uint64_t term, struct bytes_reader *reader)
{
    struct shard_step step;
    enum result result = shard_step_decode(reader, &step);
    ASSERT(result == RESULT_OK); /* entry_payload_judge has seen it */
    replica->settings->has_history = true;
    divergence_note_change(replica);
    if (shard_step_replaces(step.type)) {
        replace_apply(replica, &step);
    } else if (shards_is_unopened(replica->shards) && step.type != STEP_DEFINITIONS &&
               !shard_step_is_for_archive(step.type)) {
        return; /* it was proposed for what this group was before */
    } else if (step.type <= STEP_CATALOG || step.type == STEP_DRAIN) {
        catalog_apply(replica, &step);
    } else if (step.type == STEP_PURGE) {
        shard_purge_apply(replica, step.bytes);
    } else if (step.type == STEP_DEFINITIONS) {
        definitions_apply_copy(replica, &step);
    } else if (step.type == STEP_DEFER_COMMITS || step.type == STEP_ALLOW_COMMITS) {
        replica->shards->state.defers_commits = step.type == STEP_DEFER_COMMITS;
        shard_store_state(replica);
    } else if (step.type >= STEP_GENERATION && step.type <= STEP_RECORDS) {
        identity_apply(replica, &step);
    } else if (step.type == STEP_MARK) {
        shard_marks_apply(replica, &step);
    } else if (step.type == STEP_ARCHIVED) {
        shard_archives_apply(replica, &step);
    } else if (step.type != STEP_SUMMARY) {
        move_apply(replica, term, &step);
    }
    if (replica->has_started) {
        identity_review(replica);
    }
}

/* ---- Messages ---- */

static bool is_of_cluster(const struct shards *shards, const struct shard_message *message)
{
    return shards->state.standing == SHARD_MEMBER &&
           shard_id_equals(&shards->state.cluster, &message->cluster);
}

static bool is_from_member(const struct shards *shards, const struct shard_message *message)
{
    const struct catalog_shard *sender = &shards->catalog->shards[message->from];
    return sender->exists &&
           (shard_id_equals(&sender->id, &message->sender) || shard_id_is_zero(&sender->id));
}

static void receive_as_leader(struct replica *replica, const struct shard_message *message)
{
    struct bytes_reader reader = bytes_reader_of(message->body);
    struct shard_step step;
    if (message->type == SHARD_MESSAGE_ASK) {
        shard_status_send_to(replica, message->address);
    } else if (message->type == SHARD_MESSAGE_DEFINE) {
        definitions_receive_call(replica, message);
    } else if (message->type == SHARD_MESSAGE_MARK ||
               shard_step_decode(&reader, &step) != RESULT_OK) {
        return;
    } else if (step.type >= STEP_IMPORT && step.type <= STEP_REJECT) {
        move_target_receive(replica, message, &step);
    } else if (step.type == STEP_DEFINITIONS && message->from == SHARD_FIRST) {
        definitions_receive_copy(replica, &step);
    } else if (shard_step_is_request(step.type) ||
               (step.type == STEP_CATALOG && message->from == SHARD_FIRST)) {
        catalog_drive_receive(replica, &step);
    }
}

static void receive_for_leader(struct replica *replica, const struct shard_message *message)
{
    if (shards_is_leading(replica)) {
        receive_as_leader(replica, message);
    } else if (replica->status.role != RAFT_LEADER && shard_send_begin_relay(replica, message)) {
        shard_send_to_leader(replica, replica->shards->state.number, 0);
    }
}

static void receive_from_cluster(struct replica *replica, const struct shard_message *message)
{
    const struct shards *shards = replica->shards;
    replica_note_mark(replica, message->mark);
    if (message->type == SHARD_MESSAGE_DETOUR && is_from_member(shards, message)) {
        shard_detour_receive(replica, message);
        return;
    }
    shard_lag_note_arrival(replica, message, true);
    if (message->type == SHARD_MESSAGE_LAG) {
        return;
    }
    if (!is_from_member(shards, message)) {
        /* A removed shard learns of it this way. It may not know the present leader. */
        if (shards->state.number == SHARD_FIRST) {
            catalog_drive_send_to(replica, message->from, message->address);
        }
        /* Its nodes complete the commands that they have taken from their clients. */
        if (message->type == SHARD_MESSAGE_CALLS) {
            calls_receive(replica, message);
        } else if (message->type == SHARD_MESSAGE_PUBLISH) {
            shard_relay_receive(replica, message->body);
        }
    } else if (message->type == SHARD_MESSAGE_STATUS) {
        shard_status_receive(replica, message);
        replica_signal(replica, SIGNAL_ADMIN);
    } else if (message->type == SHARD_MESSAGE_EVENTS) {
        shard_event_follower_receive(replica, message);
    } else if (message->type == SHARD_MESSAGE_FOLLOW) {
        shard_event_source_receive(replica, message);
    } else if (message->type == SHARD_MESSAGE_PUBLISH) {
        shard_relay_receive(replica, message->body);
    } else if (message->type == SHARD_MESSAGE_MAIL) {
        if (message->to == shards->state.number && message->address[0] != '\0') {
            shard_mail_receive(replica, message->from, message->address, message->body);
        }
    } else if (message->type == SHARD_MESSAGE_DEFINED) {
        definitions_receive_answer(replica, message->body);
    } else if (message->type == SHARD_MESSAGE_CALLS || message->type == SHARD_MESSAGE_ANSWERS) {
        calls_receive(replica, message);
    } else if (message->to == shards->state.number) {
        receive_for_leader(replica, message);
    }
}

/* Returns whether the message is left for the other protocols. */
static bool check_identities(struct replica *replica, const struct shard_message *message)
{
    struct shards *shards = replica->shards;
    const struct shard_id own = shards_own_id(replica);
    bool is_member = is_of_cluster(shards, message) && is_from_member(shards, message);
    shards->identity.is_reachable |= !shard_id_equals(&own, &message->sender);
    if (identity_take_greeting(replica, message)) {
        return false;
    }
    if (message->type == SHARD_MESSAGE_RECORD) {
        identity_receive_answer(replica, message);
    } else if (message->type == SHARD_MESSAGE_ADMIT) {
        identity_receive_admission(replica, message);
    } else if (shards->identity.rejection != REJECTION_NONE) {
        /* The leader may have missed the last answer, which this node has relayed. */
        if (shards->identity.rejection == REJECTION_LOST_DATA &&
            shards->identity.logged.rejection == REJECTION_NONE &&
            message->type == SHARD_MESSAGE_STATUS) {
            identity_ask_stranger(replica, message);
        }
        return false;
    } else if (message->type == SHARD_MESSAGE_INQUIRY ||
               (is_member && !identity_check_sender(replica, message))) {
        identity_answer(replica, message);
    } else {
        if (!is_member && !shard_id_is_zero(&message->cluster)) {
            identity_ask_stranger(replica, message);
        }
        return true;
    }
    return false;
}

void replica_on_shard_message(struct replica *replica, struct slice bytes)
{
    const struct shards *shards = replica->shards;
    struct shard_message message;
    if (!shard_message_decode(bytes, &message) || replica->applied_index == 0 ||
        !check_identities(replica, &message)) {
        return;
    }
    if (message.type == SHARD_MESSAGE_JOIN) {
        shard_join_receive(replica, &message);
    } else if (message.type == SHARD_MESSAGE_REFUSAL) {
        shard_join_refused(replica, &message);
    } else if (!shard_join_check_sender(replica, &message)) {
        return;
    } else if (is_of_cluster(shards, &message)) {
        receive_from_cluster(replica, &message);
    } else if (shards->state.standing == SHARD_ALONE && message.type == SHARD_MESSAGE_STEP) {
        replica_note_mark(replica, message.mark);
        receive_for_leader(replica, &message); /* its first catalog */
    } else if (message.type == SHARD_MESSAGE_ASK) {
        shard_join_take_ask(replica, &message);
    } else if (shards->state.standing == SHARD_REMOVED && message.type == SHARD_MESSAGE_ANSWERS) {
        replica_note_mark(replica, message.mark);
        calls_receive(replica, &message);
    }
}

void replica_on_shard_part(struct replica *replica, struct slice begin)
{
    struct shard_message message;
    if (shard_message_decode(begin, &message) && is_of_cluster(replica->shards, &message)) {
        shard_lag_note_arrival(replica, &message, false);
    }
}

/* ---- Turns ---- */

void shards_wake_at(struct replica *replica, uint64_t time_ms)
{
    replica->shards->due_ms = min_u64(replica->shards->due_ms, time_ms);
}

bool shards_may_walk(struct replica *replica)
{
    struct shards *shards = replica->shards;
    if (shards->walked_ms == replica->now_ms && replica_owes_answers(replica)) {
        shards_wake_at(replica, replica->now_ms + 1);
        return false;
    }
    shards->walked_ms = replica->now_ms;
    return true;
}

bool shards_is_throttled(const struct replica *replica)
{
    return replica->shards->turn_bytes == 0 && throttle_holds(replica);
}

static bool take_member_turn(struct replica *replica)
{
    struct shards *shards = replica->shards;
    bool has_more = false;
    shards->turn_bytes = shards->cut_us == replica->pace->cut_us ? 0 : replica->throttle->cut_bytes;
    shards->cut_us = replica->pace->cut_us;
    if (shards_is_leading(replica)) {
        move_target_turn(replica);
        has_more = move_source_turn(replica);
        has_more = shard_purge_turn(replica) || has_more;
        catalog_drive_turn(replica);
    } else if (shards_leads_group(replica)) {
        shards_unload(replica); /* it may be admitted within this term */
    } else {
        /* Another leader may overwrite what this one has proposed. */
        shards->purge.index = 0;
        move_source_end(&shards->source);
    }
    definitions_turn(replica);
    shard_status_turn(replica);
    shard_cut_turn(replica);
    shards->turn_index = replica->status.last_index;
    return has_more;
}

bool shards_turn(struct replica *replica)
{
    struct shards *shards = replica->shards;
    shards->due_ms = UINT64_MAX;
    bool is_member = shards->state.standing == SHARD_MEMBER;
    bool wants_to_join = replica->options.shard_of[0] != '\0';
    shard_detour_turn(replica); /* calls go on during a long command */
    if (replica_is_paused(replica) || replica->is_state_missing) {
        return false;
    }
    identity_turn(replica);
    shard_marks_turn(replica);
    if (wants_to_join) {
        shard_join_turn(replica);
    }
    const bool has_more = is_member && take_member_turn(replica);
    return throttle_set_move_wait(replica, move_pace_write_wait_ms(replica)) || has_more;
}

uint64_t shards_deadline_ms(const struct replica *replica)
{
    return replica->shards->due_ms;
}
