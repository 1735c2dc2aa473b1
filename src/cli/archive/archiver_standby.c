/* archiver_standby.c -- finds out whose location this is: whether it has this cluster's history,
 * and whether the active archiver writes it or another.
 *
 * The lease belongs to the archive's ID, which a copy of the archive has too. Paths and URLs prove
 * nothing, because machines may reach one location under different names. So a standby asks for a
 * mark. If the leader then counts that as archived while this location lacks it, the location is a
 * copy, and gets an ID of its own, unless another cluster has continued it.
 */
#include "cli/archive/archiver_internal.h"

#include <stdio.h>

#include "archive/archive_log.h"
#include "base/hash.h"
#include "cli/ctl_info.h"

enum {
    MARK_MS = 2000, /* until the leader has surely appended the mark */
    DOUBT_MS = 60 * 1000,
    DOUBTFUL_PAUSE_MS = 10 * 1000,
    REPEAT_MS = 3600 * 1000, /* something may have kept a copy current so far */
};

/* ---- The history ---- */

static bool open_leader(const struct archiver *archiver, uint32_t number,
                        struct archiver_link *link)
{
    struct ctl_target targets[ARCHIVER_TARGETS_MAX];
    const int count = archiver_targets(archiver, number, targets);
    for (int i = 0; i < count; i++) {
        if (link_open(link, &targets[i], NULL) && link->leads &&
            (link->standing == CTL_STANDING_MEMBER
                 ? link->shard == number
                 : link->standing == CTL_STANDING_ALONE && number == SHARD_FIRST)) {
            return true;
        }
    }
    return false;
}

static enum follower_match check_shard(struct archiver *archiver, struct archive *archive,
                                       uint32_t number, struct archiver_link *leader)
{
    struct track track = {.group = {number, leader->group}};
    struct archive_log_end end;
    if (!archive_log_find_end(archive, &track.group, UINT64_MAX, &end)) {
        return archive_is_damaged(archive) ? MATCH_SAME : MATCH_FAILED; /* A session repairs it. */
    }
    track.durable = end.span.last;
    struct follower follower = {.archiver = archiver,
                                .track = &track,
                                .checksum = end.span.last_checksum,
                                .handle = archive,
                                .keeps_handle = true,
                                .timeout_ms = LINK_ANSWER_MS};
    const enum follower_match match =
        track.durable == 0 ? MATCH_SAME : follower_compare(&follower, leader);
    if (match == MATCH_DIFFERENT || match == MATCH_BEHIND) {
        follower_note_fork(&follower, leader);
    }
    /* A session continues after a gap. */
    return follower.has_proved_fork ? MATCH_DIFFERENT : match == MATCH_LACKING ? MATCH_SAME : match;
}

enum follower_match archiver_check_history(struct archiver *archiver, struct archive *archive)
{
    struct archiver_link leader = {.context = NULL};
    enum follower_match result = MATCH_SAME;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct ctl_shard *shard = ctl_shards_find(&archiver->view, i);
        /* Shards that are down must not delay the others. */
        const bool is_led = shard != NULL && shard->is_online && open_leader(archiver, i, &leader);
        if (i == SHARD_FIRST && !is_led) {
            result = MATCH_FAILED;
            break;
        }
        archive->cluster = i == SHARD_FIRST ? leader.group : archive->cluster;
        const enum follower_match match = is_led ? check_shard(archiver, archive, i, &leader)
                                          : shard == NULL ? MATCH_SAME
                                                          : MATCH_FAILED;
        if (match == MATCH_DIFFERENT) {
            char error[2 * CTL_ERROR_BYTES];
            (void)snprintf(error, sizeof(error), FOLLOWER_REFUSAL, i, leader.target.host,
                           leader.target.port);
            if (!archiver_refuse(archiver, CTL_NO, error)) {
                archiver_warn("%s", error);
            }
        }
        result = result == MATCH_SAME || match == MATCH_DIFFERENT ? match : result;
    }
    link_close(&leader);
    return result;
}

/* ---- The active archiver ---- */

/* UINT64_MAX: the leader does not answer. */
static uint64_t read_lag_ms(struct archiver_link *leader)
{
    static const char *words[] = {"INFO", "persistence"};
    redisReply *info = ctl_call(leader->context, LINK_ANSWER_MS / 1000, 2, words, leader->error);
    if (info == NULL) {
        link_close(leader);
        return UINT64_MAX;
    }
    const uint64_t lag_ms = ctl_info_number(info->type == REDIS_REPLY_STRING ? info->str : "",
                                            "archive_lag_ms", UINT64_MAX);
    freeReplyObject(info);
    return lag_ms;
}

/* Two standbys of one copy choose the same ID. */
static bool take_own_id(struct archiver *archiver, struct archive *archive, uint64_t log_hash)
{
    static const char *const names[] = {ARCHIVE_ID_NAME};
    uint64_t id;
    if (!archive_read_id(archive, &id) && archive->outcome != STORE_MISSING) {
        return false;
    }
    if (id == archiver->archive_id || id == 0) {
        id = hash_mix(archiver->archive_id, log_hash) >> 1 | 1;
        if (!archive_check(archive, object_store_delete(archive->store, names, 1)) ||
            !archive_put_id(archive, &id)) {
            return false;
        }
    }
    archiver_say(
        "%s is a copy of the archive that the other archiver writes, so it continues as an "
        "archive of its own",
        archive->location);
    archiver->archive_id = id; /* No other thread runs on standby. */
    return true;
}

void archiver_probe_location(struct archiver *archiver, struct archive *archive,
                             struct archiver_link *leader, struct archiver_probe *probe)
{
    const double now_ms = archiver_now_ms();
    struct archive_object last;
    if (now_ms < probe->due_ms) {
        return;
    }
    archive->cluster = leader->group;
    const struct archive_tree tree =
        archive_tree_of(archive, ARCHIVE_LOG, &(struct archive_group){SHARD_FIRST, leader->group});
    const uint64_t lag_ms = probe->marked_ms == 0 ? UINT64_MAX : read_lag_ms(leader);
    /* The mark of an idle shard reaches only the manifest of its point. */
    const struct archive_tree points = archive_tree_of(archive, ARCHIVE_POINTS, NULL);
    struct archive_object newest = {.key = 0};
    bool is_done = archive_tree_find_last(&tree, UINT64_MAX, &last) &&
                   archive_tree_find_last(&points, UINT64_MAX, &newest);
    const uint64_t progress = last.key + newest.key;
    if (is_done && probe->marked_ms == 0) {
        redisReply *reply = link_call(leader, "MARK", NULL, 0);
        probe->progress = progress;
        probe->marked_ms = reply == NULL ? 0 : archiver_now_ms();
        probe->due_ms = now_ms + MARK_MS;
        freeReplyObject(reply);
    } else if (is_done && progress != probe->progress) {
        /* The writer may also be the archiver of the cluster that this one was copied from. */
        if (archiver_check_history(archiver, archive) != MATCH_DIFFERENT) {
            archiver_relieve(&probe->complaint, "the other archiver writes this location");
        }
        *probe = (struct archiver_probe){.due_ms = now_ms + REPEAT_MS};
    } else if (is_done && (double)lag_ms + MARK_MS / 4.0 < now_ms - probe->marked_ms) {
        const enum follower_match match = archiver_check_history(archiver, archive);
        if (match == MATCH_SAME) {
            is_done = take_own_id(archiver, archive, last.hash);
        } else if (match == MATCH_DIFFERENT) {
            probe->due_ms = now_ms + REPEAT_MS;
        } else {
            archiver_complain(
                &probe->complaint, DOUBTFUL_PAUSE_MS,
                "the other archiver does not write %s, but not all shards can confirm "
                "that it has their log. If this cluster is a copy, " ARCHIVE_MOVE_ADVICE,
                archive->location);
        }
        probe->marked_ms = 0;
    } else if (is_done &&
               now_ms > probe->marked_ms + DOUBT_MS + (double)archiver_upload_ms(archiver)) {
        archiver_complain(&probe->complaint, 0,
                          "the other archiver writes nothing to %s; see its output. If this is a "
                          "copy of its archive, delete the object " ARCHIVE_ID_NAME
                          " here, and restart this archiver",
                          archive->location);
        probe->due_ms = now_ms + DOUBTFUL_PAUSE_MS;
    } else if (is_done) {
        probe->due_ms = now_ms + (double)archiver_upload_ms(archiver) / 4;
    }
    if (!is_done) {
        archiver_complain(&probe->complaint, 0,
                          "cannot tell this archive from a copy, or give a copy its own ID: %s",
                          archive->error);
        probe->due_ms = now_ms + DOUBTFUL_PAUSE_MS;
    }
}
