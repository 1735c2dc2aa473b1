/* skip_survey.c -- see skip_survey.h. */
#include "replica/quarantine/skip_survey.h"

#include <inttypes.h>

#include "base/level.h"
#include "base/logger.h"
#include "replica/quarantine/quarantine.h"
#include "replica/quarantine/skip_request.h"
#include "replica/quarantine/skips.h"
#include "replica/replica_internal.h"
#include "replica/settings/settings.h"
#include "replica/snapshot/snapshot.h"
#include "replica/step.h"
#include "wire/shard/call_entry.h"

enum {
    SURVEY_MS_MAX = 2000,
    ASK_AGAIN_MS = 200,
    /* A member's hold outlasts the survey by this much, for the SKIP entry to reach it. */
    HOLD_MORE_MS = 1000,
    HAND_OVER_MS = 1000,
};

void skip_survey_send(struct replica *replica, struct peer_message *message)
{
    message->from = replica->self;
    if (message->to == replica->self) {
        skip_survey_on_message(replica, message);
    } else if (settings_level_of(replica, message->to) >= LEVEL_SKIP) {
        outbox_add_message(&replica->outbox, message);
    }
}

/* ---- A member ---- */

static struct peer_skip_report make_report(const struct replica *replica, uint64_t survey_index)
{
    const struct quarantine *quarantine = replica->quarantine;
    struct command_position position = {0, 0};
    enum apply_state state = APPLY_BETWEEN_ENTRIES;
    if (replica->is_state_missing) {
        state = APPLY_NO_STATE;
    } else if (replica_quarantined(replica) != NULL) {
        state = APPLY_QUARANTINED;
        position = quarantine->command.position;
    } else if (quarantine->running.offset != 0) {
        state = APPLY_IN_COMMAND;
        position = quarantine->running;
    }
    bool is_installing = replica->receive->phase == RECEIVE_INSTALLING;
    uint64_t applied_index =
        is_installing ? replica->receive->snapshot.index : replica->applied_index;
    return (struct peer_skip_report){.survey_index = survey_index,
                                     .commit_index = replica->commit_index,
                                     .applied_index = applied_index,
                                     .index = position.index,
                                     .offset = position.offset,
                                     .state = state};
}

static void on_survey(struct replica *replica, uint64_t from, const struct peer_skip_survey *survey)
{
    if (from != replica->status.leader) {
        return;
    }
    quarantine_review(replica); /* this turn may have committed a SKIP */
    if (survey->index != 0) {
        skips_hold(replica, survey->index, survey->hold_ms);
    }
    struct peer_message message = {.type = PEER_MESSAGE_SKIP_REPORT, .to = from};
    message.skip_report = make_report(replica, survey->index);
    skip_survey_send(replica, &message);
}

/* ---- Collecting reports ---- */

static void ask_all(struct replica *replica, uint64_t index, uint32_t hold_ms)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        struct peer_message message = {.type = PEER_MESSAGE_SKIP_SURVEY,
                                       .to = configuration->members[i].id};
        message.skip_survey = (struct peer_skip_survey){index, hold_ms};
        skip_survey_send(replica, &message);
    }
}

static void on_request(struct replica *replica, uint64_t from,
                       const struct peer_skip_request *request)
{
    if (replica->status.role != RAFT_LEADER || replica->skip_survey->is_open) {
        return; /* the request will be repeated */
    }
    uint64_t wait_ms = replica->options.request_timeout_ms / 2;
    *replica->skip_survey = (struct skip_survey){
        .is_open = true,
        .asker = from,
        .request = *request,
        .term = replica->status.term,
        .commit_index = replica->commit_index,
        .end_ms = replica->now_ms + (wait_ms < SURVEY_MS_MAX ? wait_ms : SURVEY_MS_MAX),
    };
}

static const struct peer_skip_report *find_report(const struct skip_survey *survey, uint64_t member)
{
    for (uint32_t i = 0; i < survey->reports_count; i++) {
        if (survey->reports[i].member == member) {
            return &survey->reports[i].report;
        }
    }
    return NULL;
}

static bool is_voter(const struct replica *replica, uint64_t id)
{
    const struct raft_member *member = raft_configuration_find(replica_configuration(replica), id);
    return member != NULL && member->role == RAFT_VOTER;
}

/* A SKIP that is on its way to being committed needs this leader. */
static bool should_hand_over(const struct replica *replica)
{
    bool is_stuck = replica_quarantined(replica) != NULL || snapshot_receive_is_wanted(replica);
    const struct skips *skips = replica->skips;
    return replica->status.role == RAFT_LEADER && is_stuck && !replica->skip_survey->is_open &&
           (skips->count == 0 || skips->rows[skips->count - 1].skip_index <= replica->commit_index);
}

static void offer_leadership(struct replica *replica, uint64_t member,
                             const struct peer_skip_report *report)
{
    bool can_apply = report->state == APPLY_BETWEEN_ENTRIES || report->state == APPLY_IN_COMMAND;
    /* Only a leader serves snapshots, so a quarantined voter is better than one without a state. */
    bool is_better = can_apply || (report->state == APPLY_QUARANTINED && replica->is_state_missing);
    if (is_better && should_hand_over(replica) && is_voter(replica, member) &&
        replica->status.transfer_to == RAFT_ID_NONE) {
        struct raft_event event = {.type = RAFT_EVENT_TRANSFER, .peer = member};
        (void)replica_step(replica, &event);
    }
}

static void on_report(struct replica *replica, uint64_t from, const struct peer_skip_report *report)
{
    struct skip_survey *survey = replica->skip_survey;
    if (report->survey_index == 0 && from != replica->self) {
        offer_leadership(replica, from, report);
        return;
    }
    /* A lagging member may be quarantined only because it lacks a SKIP that is committed. */
    bool is_outdated =
        report->state == APPLY_QUARANTINED && report->commit_index < survey->commit_index;
    if (survey->is_open && report->survey_index == survey->request.index && !is_outdated &&
        find_report(survey, from) == NULL && survey->reports_count < LIMIT_MEMBERS) {
        survey->reports[survey->reports_count++] = (struct member_report){from, *report};
    }
}

/* ---- Deciding ---- */

/* The first command of the entry in which a member is quarantined. Without one the offset is 0, and
 * the index is that of another quarantined entry, or 0. */
static struct command_position find_command(const struct skip_survey *survey)
{
    struct command_position found = {0, 0};
    for (uint32_t i = 0; i < survey->reports_count; i++) {
        const struct peer_skip_report *report = &survey->reports[i].report;
        if (report->state != APPLY_QUARANTINED) {
            continue;
        }
        if (report->index != survey->request.index) {
            found.index = found.offset == 0 ? report->index : found.index;
        } else if (found.offset == 0 || report->offset < found.offset) {
            found = (struct command_position){report->index, report->offset};
        }
    }
    return found;
}

/* A quarantined cluster cannot apply the entry that raises its level, so it is enough that every
 * member knows the level. */
static uint64_t find_outdated(const struct replica *replica)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    bool is_in_force = keyspace_level(replica->keyspace) >= LEVEL_SKIP;
    for (uint32_t i = 0; i < configuration->members_count && !is_in_force; i++) {
        if (settings_level_of(replica, configuration->members[i].id) < LEVEL_SKIP) {
            return configuration->members[i].id;
        }
    }
    return RAFT_ID_NONE;
}

/* Whether a member has run the command, with the one at offset counting as run if it is running. */
static bool has_reached(const struct peer_skip_report *report, uint64_t index, uint32_t offset)
{
    return report->applied_index >= index || (report->state == APPLY_IN_COMMAND &&
                                              report->index == index && report->offset >= offset);
}

/* Whether every member has reported a state without the command. */
static bool is_unapplied(const struct replica *replica, struct command_position command)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        const struct peer_skip_report *report =
            find_report(replica->skip_survey, configuration->members[i].id);
        if (report == NULL || report->state == APPLY_NO_STATE ||
            has_reached(report, command.index, command.offset + 1)) {
            return false;
        }
    }
    return true;
}

/* Whether other shards may apply their parts of the command's transaction although it is skipped.
 * From LEVEL_SHARED_LOCKS on, a skipped decision aborts its transaction. That is too late if a
 * member has applied the decision, because it may have notified the participants. */
static bool may_split_transaction(const struct replica *replica, struct command_position command)
{
    struct command_arguments arguments = {0};
    struct call_entry entry;
    bool is_call =
        quarantine_read_command(replica, command, &arguments) && call_entry_get(&arguments, &entry);
    command_arguments_deinit(&arguments);
    if (is_call && entry.call.kind == CALL_RUN && entry.call.participants.size > 0) {
        return keyspace_level(replica->keyspace) < LEVEL_SHARED_LOCKS ||
               !is_unapplied(replica, command);
    }
    return is_call && entry.call.kind == CALL_FINISH;
}

/* A member that is in the middle of the command has answered no client, so it needs no FORCE. But
 * it has to fetch a snapshot, like a member that has applied the command. */
static struct peer_skip_answer judge_reports(const struct replica *replica,
                                             struct command_position command)
{
    const struct skip_survey *survey = replica->skip_survey;
    bool has_source = false;
    for (uint32_t i = 0; i < survey->reports_count; i++) {
        const struct member_report *row = &survey->reports[i];
        if (row->report.state == APPLY_NO_STATE) {
            continue;
        }
        if (!survey->request.force &&
            has_reached(&row->report, command.index, command.offset + 1)) {
            return (struct peer_skip_answer){.outcome = SKIP_APPLIED, .detail = row->member};
        }
        has_source = has_source || (is_voter(replica, row->member) &&
                                    !has_reached(&row->report, command.index, command.offset));
    }
    return (struct peer_skip_answer){.outcome = has_source ? SKIP_APPENDED : SKIP_NO_SOURCE};
}

static bool append(struct replica *replica, struct command_position command)
{
    struct entry_header header = {
        .kind = ENTRY_SKIP,
        .keeps_due = replica->keeps_due,
        .stamp_ms = log_clock_stamp(&replica->clock, replica->now_ms, settings_clock_now(replica))};
    buf_clear(&replica->assembly);
    entry_skip_put(&replica->assembly, &header, &command);
    struct blob *payload = blob_copy(buf_slice(&replica->assembly));
    struct raft_event event = {.type = RAFT_EVENT_PROPOSE, .proposal = payload};
    if (replica_step(replica, &event) != RESULT_OK) {
        blob_release(payload);
        return false;
    }
    const struct raft_configuration *configuration = replica_configuration(replica);
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        uint64_t member = configuration->members[i].id;
        raft_announce_commit(replica->raft, member, replica->status.last_index);
        if (find_report(replica->skip_survey, member) == NULL) {
            logger_log(LOGGER_WARNING,
                       "a command of entry %" PRIu64 " is skipped without an answer from %s: if "
                       "that node has applied the command, it will discard its state",
                       command.index, replica_node_name(replica, member));
        }
    }
    return true;
}

/* False: raft takes no entry just now, and the asker will repeat its request. */
static bool decide(struct replica *replica, struct peer_skip_answer *out)
{
    const struct skip_survey *survey = replica->skip_survey;
    struct command_position command = find_command(survey);
    const struct skip *earlier = skips_find(replica, survey->request.index);
    /* A second SKIP of one command would make nodes discard states that are right. */
    if (earlier != NULL && (command.offset == 0 || earlier->skip_index > survey->commit_index)) {
        *out = (struct peer_skip_answer){.outcome = SKIP_APPENDED, .detail = earlier->skip_index};
    } else if (command.offset == 0) {
        *out = (struct peer_skip_answer){.outcome = SKIP_NOT_QUARANTINED, .detail = command.index};
    } else if (find_outdated(replica) != RAFT_ID_NONE) {
        *out =
            (struct peer_skip_answer){.outcome = SKIP_OUTDATED, .detail = find_outdated(replica)};
    } else if (!survey->request.force && may_split_transaction(replica, command)) {
        /* Nodes of 0.3.0 would reject a new outcome. */
        *out = (struct peer_skip_answer){.outcome = SKIP_APPLIED, .detail = 0};
    } else {
        *out = judge_reports(replica, command);
        if (out->outcome == SKIP_APPENDED) {
            bool is_appended = append(replica, command);
            out->detail = replica->status.last_index;
            return is_appended;
        }
    }
    return true;
}

static void close_survey(struct replica *replica)
{
    struct skip_survey *survey = replica->skip_survey;
    struct peer_message message = {.type = PEER_MESSAGE_SKIP_ANSWER, .to = survey->asker};
    bool is_decided = decide(replica, &message.skip_answer);
    survey->is_open = false;
    if (is_decided) {
        message.skip_answer.number = survey->request.number;
        skip_survey_send(replica, &message);
    }
    if (is_decided && message.skip_answer.outcome != SKIP_APPENDED) {
        ask_all(replica, survey->request.index, 0); /* ends the holds */
    }
}

/* ---- Events ---- */

void skip_survey_on_message(struct replica *replica, const struct peer_message *message)
{
    if (raft_configuration_find(replica_configuration(replica), message->from) == NULL &&
        message->from != replica->status.leader && message->type != PEER_MESSAGE_SKIP_NOTICE) {
        return; /* a new member gets notices before it knows the others */
    }
    if (message->type == PEER_MESSAGE_SKIP_REQUEST) {
        on_request(replica, message->from, &message->skip_request);
    } else if (message->type == PEER_MESSAGE_SKIP_ANSWER) {
        skip_request_on_answer(replica, &message->skip_answer);
    } else if (message->type == PEER_MESSAGE_SKIP_SURVEY) {
        on_survey(replica, message->from, &message->skip_survey);
    } else if (message->type == PEER_MESSAGE_SKIP_REPORT) {
        on_report(replica, message->from, &message->skip_report);
    } else {
        skips_on_notice(replica, &message->skip_notice);
    }
}

void skip_survey_turn(struct replica *replica)
{
    struct skip_survey *survey = replica->skip_survey;
    survey->is_open = survey->is_open && replica->status.role == RAFT_LEADER &&
                      replica->status.term == survey->term;
    bool is_time = replica->now_ms >= survey->ask_at_ms;
    if (is_time && should_hand_over(replica)) {
        survey->ask_at_ms = replica->now_ms + HAND_OVER_MS;
        ask_all(replica, 0, 0);
    }
    if (!survey->is_open) {
        return;
    }
    if (is_time && replica->now_ms < survey->end_ms) {
        survey->ask_at_ms = replica->now_ms + ASK_AGAIN_MS;
        ask_all(replica, survey->request.index,
                (uint32_t)(survey->end_ms - replica->now_ms) + HOLD_MORE_MS);
    }
    if (survey->reports_count >= replica_configuration(replica)->members_count ||
        replica->now_ms >= survey->end_ms) {
        close_survey(replica);
    }
}

uint64_t skip_survey_deadline_ms(const struct replica *replica)
{
    bool is_busy = replica->skip_survey->is_open || should_hand_over(replica);
    return is_busy ? replica->now_ms + ASK_AGAIN_MS : UINT64_MAX;
}
