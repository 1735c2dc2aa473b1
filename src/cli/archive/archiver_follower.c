/* archiver_follower.c -- the thread of one shard: it finds nodes whose log continues the archive,
 * ships that log at each interval, and reports to the leader. */
#include "cli/archive/archiver_internal.h"

#include <inttypes.h>
#include <stdio.h>

#include "archive/archive_log.h"
#include "archive/archiver_resume.h"
#include "base/hash.h"
#include "base/min_max.h"

enum {
    HURRY_MS = 200,
    GRACE_MS = 3000,    /* an election is not worth a message */
    LACKING_MS = 5000,  /* for a node that is down, and may have the log, to return */
    UNLISTED_MS = 5000, /* at most, to upload the last marks of a removed shard */
};

static void note_problem(struct follower *follower, const struct archiver_link *link,
                         const char *problem)
{
    if (follower->problem[0] == '\0') {
        (void)snprintf(follower->problem, sizeof(follower->problem), "%.200s:%d: %.255s",
                       link->target.host, link->target.port, problem);
    }
}

static void disconnect(struct follower *follower)
{
    link_close(&follower->leader);
    link_close(&follower->other);
    follower->source = NULL;
}

/* ---- Tracks ---- */

/* With the lock held. */
static void end_track(struct follower *follower)
{
    if (follower->track != NULL) {
        follower->track->is_ended = true;
        follower->track->holders--;
        follower->track = NULL;
    }
}

/* With the lock held. */
static struct track *begin_track(struct follower *follower, struct archive_group group,
                                 uint64_t start)
{
    end_track(follower);
    follower->track = tracks_add(&follower->archiver->session.tracks, &group, start);
    follower->checksum = 0;
    follower->source = NULL;
    follower->reported_ms = 0;
    follower->lacking_ms = 0;
    return follower->track;
}

/* With the lock held. The marks after the newest point are read back from the archive. */
static void place_resumed(struct follower *follower, const struct track *read)
{
    struct archiver_session *session = &follower->archiver->session;
    struct track *track = begin_track(follower, read->group, read->start);
    *track = *read;
    session->set = max_u64(session->set, resume_finish_track(track, session->complete_set));
}

/* The log continues after a damaged last segment as after a gap. Uploading those entries again
 * would leave two segments, of which a restore might choose the damaged one. */
static bool find_end(struct follower *follower, const struct archive_group *group, uint64_t applied,
                     struct archive_log_end *out)
{
    struct archive *archive = follower->handle;
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_LOG, group);
    struct archive_object last;
    if (archive_log_find_end(archive, group, UINT64_MAX, out)) {
        return true;
    }
    if (archive->outcome != STORE_DAMAGED || !archive_tree_find_last(&tree, UINT64_MAX, &last) ||
        last.key > applied) {
        return false;
    }
    archiver_lock(follower->archiver);
    const bool is_repairing = follower->archiver->session.is_repairing;
    archiver_unlock(follower->archiver);
    if (!is_repairing) {
        archiver_note_damage(follower->archiver, archive);
    }
    *out = (struct archive_log_end){.span = {.last = last.key, .start = last.key}};
    return true;
}

/* Continues the group's archived log, or begins with the node's next entry. */
static bool resume(struct follower *follower, const struct archiver_link *link)
{
    struct archiver *archiver = follower->archiver;
    struct track read = {.group = {follower->number, link->group}, .holders = 1};
    struct archive_log_end end;
    archiver_lock(archiver);
    const struct archive_point *published = &archiver->session.published;
    const uint64_t point = follower->number == SHARD_FIRST && archive_point_reuses_first(published)
                               ? published->parts[0].mark.time.mark
                               : published->number;
    const uint64_t oldest_set = resume_begin_track(&read, published, archiver->session.oldest_set,
                                                   archiver->session.complete_set);
    archiver_unlock(archiver);
    if (!follower_take_handle(follower)) {
        return false;
    }
    bool is_read = find_end(follower, &read.group, link->applied, &end);
    read.start = end.span.last == 0 ? link->applied : end.span.start;
    read.durable = end.span.last == 0 ? link->applied : end.span.last;
    is_read = is_read && resume_read_snapshots(follower->handle, &read, oldest_set);
    if (read.wanted_index != 0) {
        archiver_warn("%s. The archiver takes a new snapshot", follower->handle->error);
    }
    if (archiver_note_resumption(archiver, follower->handle, is_read)) {
        archiver_lock(archiver);
        place_resumed(follower, &read);
        archiver_unlock(archiver);
        follower->checksum = end.span.last_checksum;
        follower->mark_floor = read.cut != 0 && read.cut < read.durable ? point : 0;
    }
    follower_release_handle(follower);
    return is_read;
}

/* A node of another cluster may have taken over an address, and shard 0 would show that. */
static bool may_change_group(struct follower *follower)
{
    struct archiver *archiver = follower->archiver;
    follower->doubted_ms = follower->doubted_ms == 0 ? archiver_now_ms() : follower->doubted_ms;
    archiver_lock(archiver);
    bool is_confirmed = archiver->confirmed_ms > follower->doubted_ms;
    archiver_unlock(archiver);
    return is_confirmed;
}

static bool change_group(struct follower *follower)
{
    const struct shard_id before = follower->track->group.id;
    if (!may_change_group(follower)) {
        note_problem(follower, &follower->leader,
                     "it has a new Raft group, and shard 0 has no leader that could confirm it");
        return false;
    }
    if (!resume(follower, &follower->leader)) {
        return false;
    }
    archiver_say("shard %u is now the Raft group %s, which needs its own snapshot",
                 follower->number, archive_id_text(&follower->leader.group).text);
    follower->retired = before;
    follower->doubted_ms = 0;
    return true;
}

static void begin_gap(struct follower *follower)
{
    struct archiver_link *leader = &follower->leader;
    const struct track *track = follower->track;
    /* This renews what the link knows of the node. */
    if (!link_open(leader, &leader->target, NULL) ||
        !shard_id_equals(&leader->group, &track->group.id) || leader->applied < track->durable) {
        link_close(leader);
        return;
    }
    archiver_warn("shard %u: gap in the archive: no node has the log from entry %" PRIu64
                  " any more. The archiver takes a new snapshot, and the time until then cannot be "
                  "restored. More free disk space lets the nodes keep their log for longer",
                  follower->number, track->durable + (follower->checksum == 0));
    archiver_lock(follower->archiver);
    (void)begin_track(follower, track->group, leader->applied);
    archiver_unlock_changed(follower->archiver);
}

/* ---- Nodes ---- */

static bool open_member(struct follower *follower, struct archiver_link *link,
                        const struct ctl_target *target)
{
    const struct track *track = follower->track;
    if (archiver_is_stopping() || !link_open(link, target, NULL)) {
        return false;
    }
    const bool is_known = track != NULL && shard_id_equals(&link->group, &track->group.id);
    const bool is_member = follower->number == SHARD_FIRST
                               ? shard_id_equals(&link->group, &follower->archiver->session.cluster)
                               : link->standing == CTL_STANDING_MEMBER &&
                                     link->shard == follower->number &&
                                     !shard_id_equals(&link->group, &follower->retired);
    link->shard = follower->number;
    if (!is_known && !is_member) {
        link_close(link);
        link->error[0] = '\0';
    }
    return is_known || is_member;
}

/* Leaves any other member open in follower->other. */
static void find_leader(struct follower *follower, const struct ctl_target *targets, int count)
{
    struct archiver_link *leader = &follower->leader;
    for (int i = 0; i < count && leader->context == NULL; i++) {
        if (!open_member(follower, leader, &targets[i])) {
            if (leader->error[0] != '\0') {
                note_problem(follower, leader, leader->error);
            }
        } else if (!leader->leads) {
            link_close(&follower->other);
            follower->other = *leader;
            leader->context = NULL;
        }
    }
}

static enum follower_match try_source(struct follower *follower, struct archiver_link *link)
{
    const enum follower_match match = follower_compare(follower, link);
    if (match != MATCH_FAILED) {
        archiver_lock(follower->archiver);
        follower->is_matching = match == MATCH_SAME;
        archiver_unlock(follower->archiver);
    }
    if (match == MATCH_SAME) {
        follower->source = link;
        follower->has_matched = true;
        follower->lacking_ms = 0;
    } else if (match == MATCH_DIFFERENT || match == MATCH_BEHIND) {
        follower->problem[0] = link->leads ? '\0' : follower->problem[0];
        note_problem(follower, link,
                     match == MATCH_DIFFERENT ? FOLLOWER_DIFFERS
                                              : "its log ends before the archived log. If the "
                                                "cluster was rolled back, " ARCHIVE_MOVE_ADVICE);
    } else {
        note_problem(follower, link, link->error);
    }
    if ((match == MATCH_DIFFERENT || (match == MATCH_BEHIND && link->leads)) &&
        !follower->has_proved_fork) {
        follower_note_fork(follower, link);
    }
    if (match == MATCH_DIFFERENT && !follower->has_matched) {
        char error[sizeof(follower->problem) + 64];
        (void)snprintf(error, sizeof(error), FOLLOWER_REFUSAL, follower->number, link->target.host,
                       link->target.port);
        (void)archiver_refuse(follower->archiver, CTL_NO, error);
    }
    return match;
}

static void find_source(struct follower *follower, const struct ctl_target *targets, int count)
{
    struct archiver_link *other = &follower->other;
    const enum follower_match leader =
        follower->leader.context == NULL ? MATCH_FAILED : try_source(follower, &follower->leader);
    bool have_all_answered = true;
    /* The followers of a leader that differs may have the archived log, but will not continue it.
     */
    for (int i = 0; i < count && follower->source == NULL && leader != MATCH_DIFFERENT; i++) {
        if (!open_member(follower, other, &targets[i])) {
            have_all_answered &= other->error[0] == '\0';
        } else if (shard_id_equals(&other->group, &follower->track->group.id)) {
            have_all_answered &= try_source(follower, other) != MATCH_FAILED;
        }
    }
    if (follower->source != other) {
        link_close(other);
    }
    if (follower->source == NULL && leader == MATCH_LACKING) {
        follower->lacking_ms = follower->lacking_ms == 0 ? archiver_now_ms() : follower->lacking_ms;
        if (have_all_answered || archiver_now_ms() >= follower->lacking_ms + LACKING_MS) {
            begin_gap(follower);
        }
    }
}

/* Returns whether there is a source. */
static bool connect_nodes(struct follower *follower)
{
    struct archiver *archiver = follower->archiver;
    struct ctl_target targets[ARCHIVER_TARGETS_MAX];
    struct archiver_link *leader = &follower->leader;
    if (follower->source != NULL) {
        return true;
    }
    archiver_lock(archiver);
    const int count = archiver_targets(archiver, follower->number, targets);
    archiver_unlock(archiver);
    find_leader(follower, targets, count);
    const struct archiver_link *any = leader->context != NULL ? leader : &follower->other;
    const bool has_track = follower->track == NULL
                               ? any->context != NULL && resume(follower, any)
                               : leader->context == NULL ||
                                     shard_id_equals(&leader->group, &follower->track->group.id) ||
                                     change_group(follower);
    if (has_track) {
        find_source(follower, targets, count);
    } else {
        disconnect(follower);
    }
    return follower->source != NULL;
}

/* ---- Each second ---- */

/* False: the leader refuses the archiver, so its shard marks no points. */
static bool report(struct follower *follower)
{
    struct archiver *archiver = follower->archiver;
    struct archiver_link *leader = &follower->leader;
    const bool is_due = archiver_now_ms() >= follower->reported_ms + ARCHIVER_TICK_MS / 2.0;
    /* For shard 0, a report also renews the lease, which the main thread decides on. */
    const bool is_own = follower->number != SHARD_FIRST || follower->reported_ms == 0;
    if (leader->context == NULL || follower->track == NULL) {
        return true;
    }
    bool is_done = !is_due || !is_own || archiver_report(archiver, leader) >= 0;
    follower->reported_ms = is_due && is_done ? archiver_now_ms() : follower->reported_ms;
    archiver_lock(archiver);
    const bool asks = follower->source != NULL && track_needs_mark(follower->track);
    if (follower->source != NULL && is_done) {
        follower->track->is_reachable = true;
        archiver->session.nodes[follower->number] = follower->source->target;
    }
    archiver_unlock_changed(archiver);
    if (is_done && asks) {
        redisReply *reply = link_call(leader, "MARK", NULL, 0);
        is_done = reply != NULL;
        freeReplyObject(reply);
    }
    const bool is_refused = !is_done && link_is_refused(leader);
    if (is_refused && !follower->was_refused) {
        follower->complaint.logged_ms = 0; /* An earlier problem must not hide this one. */
    }
    follower->was_refused = is_refused || (follower->was_refused && !is_done);
    if (is_refused) {
        link_explain(leader, follower->problem, sizeof(follower->problem));
    }
    if (!is_done) {
        note_problem(follower, leader, leader->error);
        disconnect(follower);
    }
    return !is_refused;
}

/* Follows the list of shards. False: the shard has left the cluster. */
static bool check_view(struct follower *follower)
{
    struct archiver *archiver = follower->archiver;
    uint64_t hash = 0;
    archiver_lock(archiver);
    const struct ctl_shard *shard = ctl_shards_find(&archiver->view, follower->number);
    for (uint32_t i = 0; shard != NULL && i < shard->nodes_count; i++) {
        hash = hash_bytes(hash, slice_of_string(shard->nodes[i].raft));
        hash = hash_mix(hash, &shard->nodes[i] == ctl_shard_leader(shard));
    }
    const bool is_listed = shard != NULL;
    struct track *track = follower->track;
    if (track != NULL && track->is_ended) { /* Its marks could not be read back. */
        const uint64_t checksum = follower->checksum;
        (void)begin_track(follower, track->group, track->durable);
        follower->checksum = checksum;
    }
    archiver_unlock(archiver);
    if (is_listed && hash != follower->nodes_hash) {
        follower->nodes_hash = hash;
        disconnect(follower);
    }
    const double now_ms = archiver_now_ms();
    follower->unlisted_ms = is_listed                    ? 0
                            : follower->unlisted_ms == 0 ? now_ms
                                                         : follower->unlisted_ms;
    return is_listed || now_ms < follower->unlisted_ms + UNLISTED_MS;
}

/* All followers upload at the same moments, so that a point waits for none of them. */
static void wait_for_tick(struct follower *follower, bool is_current, bool was_draining)
{
    struct archiver *archiver = follower->archiver;
    const double now_ms = archiver_now_ms();
    const int64_t ticks = (int64_t)now_ms / ARCHIVER_TICK_MS;
    const double tick_ms = (double)(ticks + 1) * ARCHIVER_TICK_MS;
    archiver_lock(archiver);
    if (is_current && was_draining && !follower->is_drained) {
        follower->is_drained = true;
        follower->final_index = follower->track->change_index;
    }
    if (follower->track != NULL && !is_current) {
        follower->track->is_reachable = false;
    }
    /* Points wait for the last turn of a removed shard. */
    for (bool goes_on = true;
         goes_on && (follower->unlisted_ms != 0 ||
                     ctl_shards_find(&archiver->view, follower->number) != NULL);) {
        const bool hurries = is_current && (archiver->session.is_draining ||
                                            now_ms < archiver->session.hurry_until_ms);
        goes_on = archiver_wait(archiver, hurries ? now_ms + HURRY_MS : tick_ms);
    }
    archiver_unlock(archiver);
}

static bool has_slots(const struct follower *follower)
{
    archiver_lock(follower->archiver);
    const struct ctl_shard *shard = ctl_shards_find(&follower->archiver->view, follower->number);
    const bool has_slots = shard == NULL || slot_set_count(&shard->slots) > 0;
    archiver_unlock(follower->archiver);
    return has_slots;
}

/* Between the intervals, it uploads only what a new snapshot or the end of the program needs. */
static enum follower_shipment ship_if_due(struct follower *follower)
{
    struct archiver *archiver = follower->archiver;
    const struct archiver_session *session = &archiver->session;
    const uint64_t interval = (uint64_t)archiver_now_ms() / archiver_upload_ms(archiver);
    archiver_lock(archiver);
    const bool is_due = interval != follower->shipped_interval ||
                        archiver_upload_ms(archiver) == ARCHIVER_TICK_MS || session->is_draining ||
                        session->set != session->complete_set || !archiver_has_point(session) ||
                        archiver_now_ms() < session->hurry_until_ms || follower->unlisted_ms != 0 ||
                        follower->track->stray_from != 0;
    archiver_unlock(archiver);
    const enum follower_shipment result = is_due ? follower_ship(follower) : SHIPPED_ALL;
    follower->shipped_interval = result == SHIPPED_ALL ? interval : UINT64_MAX;
    return result;
}

/* False: the shard has left the cluster, and its nodes have no more log to give. */
static bool take_turn(struct follower *follower)
{
    archiver_lock(follower->archiver);
    const bool was_draining = follower->archiver->session.is_draining;
    archiver_unlock(follower->archiver);
    follower->problem[0] = '\0';
    const bool was_connected = follower->source != NULL;
    const bool is_connected = connect_nodes(follower);
    const enum follower_shipment result =
        is_connected ? ship_if_due(follower) : SHIPPING_NODE_FAILED;
    if (is_connected && result == SHIPPING_NODE_FAILED) {
        follower->problem[0] = '\0';
        note_problem(follower, follower->source, follower->source->error);
        disconnect(follower);
    }
    if (report(follower) && result != SHIPPING_NODE_FAILED) {
        archiver_relieve(&follower->complaint, "shard %u is being archived again",
                         follower->number);
    } else if (follower->unlisted_ms == 0 && archiver_outage_ms(follower->archiver) == 0) {
        archiver_complain(&follower->complaint, GRACE_MS, "cannot archive shard %u%s: %s",
                          follower->number,
                          has_slots(follower) ? ", so no new point forms" : ", which has no slots",
                          follower->problem[0] != '\0' ? follower->problem : "no node is known");
    }
    /* Only the leader is sure to get further entries. */
    if (follower->source == NULL ||
        (result == SHIPPED_ALL && follower->source != &follower->leader)) {
        disconnect(follower);
    }
    if (result == SHIPPED_ALL) {
        follower->timeout_ms = LINK_ANSWER_MS;
    }
    if (follower->unlisted_ms != 0 && (result == SHIPPED_ALL || result == SHIPPING_NODE_FAILED)) {
        return false;
    }
    if (result != SHIPPED_SOME && (result != SHIPPING_NODE_FAILED || !was_connected)) {
        wait_for_tick(follower, result == SHIPPED_ALL, was_draining);
    }
    return true;
}

void *archiver_follow(void *context)
{
    struct follower *follower = context;
    follower->timeout_ms = LINK_ANSWER_MS;
    while (!archiver_is_stopping() && check_view(follower) && take_turn(follower)) {
    }
    if (!archiver_is_stopping()) {
        archiver_say("shard %u has left the cluster", follower->number);
    }
    disconnect(follower);
    archiver_lock(follower->archiver);
    end_track(follower);
    follower->is_done = true;
    archiver_unlock_changed(follower->archiver);
    return NULL;
}
