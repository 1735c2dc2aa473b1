/* lag.c -- see lag.h. */
#include "replica/members/lag.h"

#include <stdio.h>
#include <string.h>

#include "base/logger.h"
#include "base/min_max.h"
#include "replica/members/node_info.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "replica/step.h"
#include "replica/time/round_trips.h"

enum {
    PROBE_EVERY_MS = 500,
    FIRST_PROBE_AGAIN_MS = 20,
    LIMIT_MS_MIN = 2 * PROBE_EVERY_MS,
    /* Nodes finish a long command, and announce their lag, at slightly different times. */
    GRACE_MS = 1000,
    /* Equal lags can appear to differ by two probe intervals. */
    BACKLOG_MS_MIN = 5 * PROBE_EVERY_MS / 2,
    ESTIMATE_AFTER_MS = 2000,
    ESTIMATE_WINDOW_MS = 5000,
    LOG_EVERY_MS = 10000,
};

static uint64_t lag_limit_ms(const struct replica *replica)
{
    /* A queue on the link also lengthens the round trips, so their allowance is bounded. */
    uint64_t half_ms = max_u64(replica->options.request_timeout_ms / 2, LIMIT_MS_MIN);
    return half_ms + min_u64(round_trips_allowance_ms(replica), half_ms / 2);
}

static uint64_t own_lag_ms(const struct replica *replica)
{
    return replica->lag->probes_count == 0 ? 0 : replica->now_ms - replica->lag->probes[0].sent_ms;
}

static uint64_t done_index(const struct replica *replica)
{
    return min_u64(replica->applied_index, replica->status.persisted_index);
}

static uint64_t entries_left(const struct replica *replica)
{
    uint64_t index = max_u64(replica->lag->leader_index, replica->commit_index);
    return index - min_u64(index, done_index(replica));
}

static bool is_fetching_state(const struct replica *replica)
{
    return replica->is_state_missing || replica->receive->phase != RECEIVE_NONE;
}

static bool counts_as_behind(const struct replica *replica)
{
    return replica->lag->is_behind || !replica->lag->is_measured || is_fetching_state(replica);
}

/* ---- Probes ---- */

static void remove_probe(struct lag *lag, uint32_t at)
{
    lag->probes_count--;
    memmove(&lag->probes[at], &lag->probes[at + 1],
            (lag->probes_count - at) * sizeof(lag->probes[0]));
}

/* The result has the earlier time and the later index, so it never understates the lag. */
static void merge_closest_probes(struct lag *lag)
{
    struct lag_probe *probes = lag->probes;
    uint32_t at = 0;
    for (uint32_t i = 1; i + 2 < lag->probes_count; i++) {
        if (probes[i + 2].sent_ms - probes[i].sent_ms <
            probes[at + 2].sent_ms - probes[at].sent_ms) {
            at = i;
        }
    }
    probes[at + 1].sent_ms = probes[at].sent_ms;
    remove_probe(lag, at);
}

/* An answer also holds for earlier probes, whose own answers may be lost or never be committed. */
static void answer_probes(struct lag *lag, uint64_t context, uint64_t index)
{
    for (uint32_t i = 0; i < lag->probes_count; i++) {
        struct lag_probe *probe = &lag->probes[i];
        if (context >=
            (context < RAFT_READ_PROBE ? probe->context : RAFT_READ_PROBE | probe->sent_ms)) {
            probe->index = min_u64(probe->index, index);
        }
    }
    lag->leader_index = index;
}

void lag_on_read_reply(struct replica *replica, const struct raft_message *message)
{
    const struct raft_read_reply *reply = &message->read_reply;
    bool was_asked = reply->context < RAFT_READ_PROBE
                         ? reply->context < replica->rounds.next_context
                         : reply->context - RAFT_READ_PROBE <= replica->now_ms;
    if (reply->confirmed && was_asked) {
        answer_probes(replica->lag, reply->context, reply->index);
    }
}

bool lag_is_leader_answering(const struct replica *replica)
{
    const struct lag *lag = replica->lag;
    for (uint32_t i = 0; i < lag->probes_count; i++) {
        if (lag->probes[i].index == UINT64_MAX &&
            replica->now_ms - lag->probes[i].sent_ms > lag_limit_ms(replica)) {
            return false;
        }
    }
    return replica->status.leader != RAFT_ID_NONE;
}

void lag_probe_again(struct replica *replica)
{
    replica->lag->probed_term = 0;
}

/* The first answer may be lost while the links are being set up, and readiness waits for it. */
static uint64_t probe_interval_ms(const struct replica *replica)
{
    const struct lag *lag = replica->lag;
    bool awaits_first = !lag->is_measured && lag->probes[0].index == UINT64_MAX &&
                        own_lag_ms(replica) < PROBE_EVERY_MS;
    return awaits_first ? FIRST_PROBE_AGAIN_MS : PROBE_EVERY_MS;
}

static void send_probe(struct replica *replica)
{
    struct lag *lag = replica->lag;
    if (lag->probes_count == LAG_PROBES_MAX) {
        merge_closest_probes(lag);
    }
    lag->probed_ms = replica->now_ms;
    lag->probed_term = replica->status.term;
    lag->probes[lag->probes_count++] =
        (struct lag_probe){replica->now_ms, replica->rounds.next_context, UINT64_MAX};
    if (replica->status.role == RAFT_LEADER) {
        answer_probes(lag, UINT64_MAX, replica->commit_index);
        lag->is_measured = true;
    } else {
        struct raft_event event = {.type = RAFT_EVENT_READ,
                                   .read_context = RAFT_READ_PROBE | replica->now_ms};
        (void)replica_step(replica, &event);
    }
}

/* Whether the node has applied index, and has at most one append's worth left to store. */
static bool is_nearly_done(const struct replica *replica, uint64_t index)
{
    uint64_t stored = max_u64(replica->status.persisted_index, replica->status.first_index - 1);
    if (index > replica->applied_index || index > stored + LIMIT_APPEND_ENTRIES) {
        return false;
    }
    uint64_t bytes = 0;
    while (stored < min_u64(index, replica->status.last_index)) {
        bytes += raft_entry_bytes(raft_entry_at(replica->raft, ++stored));
    }
    return bytes <= LIMIT_APPEND_BYTES;
}

static void finish_probes(struct replica *replica)
{
    struct lag *lag = replica->lag;
    while (lag->probes_count > 0 && lag->probes[0].index <= done_index(replica)) {
        lag->done_ms = lag->probes[0].sent_ms;
        lag->took_ms = replica->now_ms - lag->advanced_ms;
        lag->advanced_ms = replica->now_ms;
        lag->is_measured |= lag->done_ms >= lag->interrupted_ms;
        remove_probe(lag, 0);
    }
    /* A node that has missed little is ready as soon as it serves reads. */
    if (!lag->is_measured && lag->probes_count > 0 &&
        lag->probes[0].sent_ms >= lag->interrupted_ms) {
        lag->is_measured = is_nearly_done(replica, lag->probes[0].index);
    }
}

/* A node that has no leader, or whose process was suspended, does not know what it has missed. */
static void interrupt_probes(struct replica *replica)
{
    struct lag *lag = replica->lag;
    if (lag->is_behind || replica->now_ms - lag->done_ms > lag_limit_ms(replica) + GRACE_MS) {
        lag->is_measured = false;
    }
    lag->interrupted_ms = replica->now_ms;
    if (!lag->is_behind) { /* Otherwise a brief loss of the leader would hide a known lag. */
        lag->probes_count = 0;
    }
    lag->probed_term = 0;
    lag->behind_at_ms = 0;
}

/* ---- Progress ---- */

static int64_t seconds_to_zero(uint64_t before, uint64_t now, uint64_t elapsed_ms)
{
    return now < before ? (int64_t)(now * elapsed_ms / (before - now) / 1000) + 1 : LAG_NOT_GAINING;
}

static void estimate_time_left(struct replica *replica)
{
    struct lag *lag = replica->lag;
    const struct snapshot_receive *receive = replica->receive;
    const bool is_snapshot = receive->phase != RECEIVE_NONE;
    struct lag_backlog now = {replica->now_ms, own_lag_ms(replica), entries_left(replica), 0,
                              receive->phase};
    if (is_snapshot) {
        now.size = receive->snapshot.bytes - snapshot_receive_progress(replica).bytes;
        now.snapshot_index = receive->snapshot.index;
    }
    struct lag_backlog *from = &lag->backlogs[0];
    if (now.lag_ms == 0 || from->lag_ms == 0 || from->snapshot_index != now.snapshot_index ||
        from->phase != now.phase) {
        *from = lag->backlogs[1] = now;
    } else if (now.at_ms - lag->backlogs[1].at_ms >= ESTIMATE_WINDOW_MS) {
        *from = lag->backlogs[1];
        lag->backlogs[1] = now;
    }
    const uint64_t elapsed_ms = now.at_ms - from->at_ms;
    /* If the answers wait in the same queue as the entries, only the lag shows the backlog. */
    const bool knows_entries = lag->probes_count > 1 && lag->probes[1].index != UINT64_MAX;
    /* Some of the work on a snapshot that has arrived reports no progress. */
    if (elapsed_ms < ESTIMATE_AFTER_MS ||
        (is_snapshot ? receive->phase != RECEIVE_FETCHING && now.size >= from->size
                     : replica->is_state_missing)) {
        lag->seconds_left = LAG_NO_ESTIMATE;
    } else if (is_snapshot || (knows_entries && now.size < from->size)) {
        lag->seconds_left = seconds_to_zero(from->size, now.size, elapsed_ms);
    } else {
        lag->seconds_left = seconds_to_zero(from->lag_ms, now.lag_ms, elapsed_ms);
    }
}

struct lag_report lag_report(const struct replica *replica)
{
    const struct snapshot_receive *receive = replica->receive;
    struct lag_report report = {.is_behind = counts_as_behind(replica),
                                .is_fetching_state = is_fetching_state(replica),
                                .ms = own_lag_ms(replica),
                                .entries = entries_left(replica)};
    if (receive->phase != RECEIVE_NONE && receive->snapshot.bytes > 0) {
        report.snapshot_percent = (uint32_t)(receive->written * 100 / receive->snapshot.bytes);
        const struct receive_progress progress = snapshot_receive_progress(replica);
        report.step = receive->phase == RECEIVE_FETCHING ? NULL : progress.step;
        report.step_percent = (uint32_t)(progress.bytes * 100 / receive->snapshot.bytes);
    }
    if (report.is_behind) {
        report.seconds_left = report.ms == 0 ? LAG_NO_ESTIMATE : replica->lag->seconds_left;
    }
    return report;
}

void lag_describe(const struct lag_report *report, char out[LAG_TEXT_BYTES])
{
    char outlook[48] = "";
    if (report->seconds_left > 0) {
        (void)snprintf(outlook, sizeof(outlook), ", with about %lld s left",
                       (long long)report->seconds_left);
    } else if (report->seconds_left == LAG_NOT_GAINING) {
        (void)snprintf(outlook, sizeof(outlook), ", and %s",
                       report->is_fetching_state ? "no more is arriving" : "is not gaining");
    }
    if (report->step != NULL) {
        (void)snprintf(
            out, LAG_TEXT_BYTES,
            "the state is being fetched from another node: 100 %% has arrived, and %u %% is %s%s",
            report->step_percent, report->step, outlook);
    } else if (report->is_fetching_state) {
        (void)snprintf(out, LAG_TEXT_BYTES,
                       "the state is being fetched from another node: %u %% has arrived%s",
                       report->snapshot_percent, outlook);
    } else if (report->entries > 1 && report->ms < PROBE_EVERY_MS) { /* No probe has timed them. */
        (void)snprintf(out, LAG_TEXT_BYTES, "this node is %llu entries behind",
                       (unsigned long long)report->entries);
    } else if (report->entries > 1) {
        (void)snprintf(out, LAG_TEXT_BYTES, "this node is %.1f s and %llu entries behind%s",
                       (double)report->ms / 1000, (unsigned long long)report->entries, outlook);
    } else if (report->ms >= PROBE_EVERY_MS) {
        (void)snprintf(out, LAG_TEXT_BYTES, "this node is %.1f s behind%s",
                       (double)report->ms / 1000, outlook);
    } else {
        (void)snprintf(out, LAG_TEXT_BYTES, "this node is checking whether it has caught up");
    }
}

static void log_catching_up(struct replica *replica)
{
    char text[LAG_TEXT_BYTES];
    struct lag_report report = lag_report(replica);
    lag_describe(&report, text);
    logger_log(LOGGER_NOTICE, "catching up: %s", text);
    replica->lag->log_at_ms = replica->now_ms + LOG_EVERY_MS;
}

/* ---- The verdict ---- */

bool lag_is_member_behind(const struct replica *replica, uint64_t id)
{
    /* Being out of service covers a hung disk, quarantine, and versions that announce no lag. A
     * node that is merely low on disk space still follows the log. */
    const struct peer_node_info *info = replica_peer_info(replica, id);
    return info != NULL && (info->is_behind || (info->is_out_of_service && !info->is_disk_low));
}

bool lag_is_member_lagging(const struct replica *replica, uint64_t id)
{
    const struct peer_node_info *info = replica_peer_info(replica, id);
    return replica_member_role(replica, id) == RAFT_JOINING ||
           (info != NULL && (info->is_behind || info->lag_ms != 0));
}

static bool is_in_contact(const struct replica *replica, uint64_t id)
{
    struct raft_progress rows[LIMIT_MEMBERS];
    for (uint32_t i = replica_get_progress(replica, rows, LIMIT_MEMBERS); i-- > 0;) {
        if (rows[i].id == id) {
            return rows[i].recently_active;
        }
    }
    struct host_peer link;
    replica->host.get_peer(replica->host.context, id, &link);
    return link.is_connected;
}

/* The part of this node's lag that the best other voter does not share. */
static uint64_t excess_lag_ms(const struct replica *replica)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    uint64_t own_ms = own_lag_ms(replica);
    uint64_t best_ms = UINT64_MAX;
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        const struct raft_member *member = &configuration->members[i];
        const struct peer_node_info *info = replica_peer_info(replica, member->id);
        if (member->id != replica->self && member->role == RAFT_VOTER && info != NULL &&
            !info->is_behind && is_in_contact(replica, member->id)) {
            best_ms = min_u64(best_ms, info->lag_ms);
        }
    }
    /* If every voter is behind, the leader becomes the one that the others compare with. */
    if (best_ms == UINT64_MAX && replica->status.role != RAFT_LEADER) {
        return own_ms;
    }
    return own_ms - min_u64(own_ms, best_ms);
}

/* The time to work off a lag, if each of its probes takes as long as the latest ones. */
static uint64_t backlog_ms(const struct replica *replica, uint64_t lag_ms)
{
    const struct lag *lag = replica->lag;
    return lag_ms * max_u64(lag->took_ms, replica->now_ms - lag->advanced_ms) / PROBE_EVERY_MS;
}

static bool has_long_backlog(const struct replica *replica, uint64_t excess_ms, uint64_t limit_ms)
{
    const struct lag *lag = replica->lag;
    return excess_ms > BACKLOG_MS_MIN && backlog_ms(replica, excess_ms) > limit_ms / 2 * 3 &&
           !is_nearly_done(replica, max_u64(lag->probes[0].index, lag->leader_index));
}

/* A long command or a suspended process, here or on the leader, is no sign of a backlog. */
static void discount_pauses(struct replica *replica)
{
    struct lag *lag = replica->lag;
    if (lag->last_index != replica->status.last_index) {
        lag->last_index = replica->status.last_index;
        lag->appended_ms = replica->now_ms;
    }
    if (lag->probes_count == 0 || replica_is_paused(replica) ||
        replica->now_ms - lag->probed_ms > GRACE_MS ||
        (lag->probes[0].index == UINT64_MAX && replica->now_ms - lag->appended_ms > GRACE_MS)) {
        lag->advanced_ms = replica->now_ms;
        lag->took_ms = 0;
    }
}

static void judge_lag(struct replica *replica, uint64_t limit_ms)
{
    struct lag *lag = replica->lag;
    uint64_t excess_ms = own_lag_ms(replica) >= PROBE_EVERY_MS ? excess_lag_ms(replica) : 0;
    if (excess_ms <= limit_ms) {
        lag->behind_at_ms = 0;
    } else if (lag->behind_at_ms == 0) {
        lag->behind_at_ms = replica->now_ms + GRACE_MS;
    }
    if (excess_ms > limit_ms / 2) {
        lag->is_behind = counts_as_behind(replica) ||
                         has_long_backlog(replica, excess_ms, limit_ms) ||
                         (lag->behind_at_ms != 0 && replica->now_ms >= lag->behind_at_ms);
    } else if (lag->is_behind && lag->is_measured && !is_fetching_state(replica) &&
               backlog_ms(replica, excess_ms) <= limit_ms) {
        lag->is_behind = false;
        lag->log_at_ms = 0;
        logger_log(LOGGER_NOTICE, "this node has caught up");
    }
    if (lag->is_behind && replica->now_ms >= lag->log_at_ms) {
        log_catching_up(replica);
    }
}

void lag_turn(struct replica *replica)
{
    struct lag *lag = replica->lag;
    const uint64_t limit_ms = lag_limit_ms(replica);
    const uint64_t since_ms = replica->now_ms - lag->probed_ms;
    if (replica->status.leader == RAFT_ID_NONE) {
        interrupt_probes(replica);
        return;
    }
    if (since_ms > limit_ms && since_ms > round_trips_timers(replica).election_ms_max) {
        interrupt_probes(replica);
    }
    discount_pauses(replica);
    const bool is_due =
        since_ms >= probe_interval_ms(replica) || lag->probed_term != replica->status.term;
    if (is_due) {
        estimate_time_left(replica);
        send_probe(replica);
    }
    finish_probes(replica);
    judge_lag(replica, limit_ms);
    struct peer_node_info *info = &replica->self_info;
    const uint64_t lag_ms = own_lag_ms(replica) >= PROBE_EVERY_MS ? own_lag_ms(replica) : 0;
    if (info->is_behind != counts_as_behind(replica) || (is_due && info->lag_ms != lag_ms)) {
        info->is_behind = counts_as_behind(replica);
        info->lag_ms = lag_ms;
        announce_to_all(replica);
    }
}
