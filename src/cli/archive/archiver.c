/* archiver.c -- the main thread of an archiver: see archiver_internal.h. */
#include "cli/archive/archiver.h"

#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <sys/random.h>
#include <sys/stat.h>

#include "archive/archive_log.h"
#include "base/level.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "cli/archive/archiver_internal.h"

enum {
    POLL_MS = 50,
    /* Without a leader of shard 0, no lease can be had, and the other shards need archiving. */
    LEADERLESS_START_MS = 2000,
    LEADERLESS_TAKEOVER_MS = 10 * 1000,
    /* A new leader knows no lease, so a standby lets the active archiver report first. */
    STANDBY_DELAY_MS = 2000,
    /* An archiver whose store has failed for this long reports only this often, so that a standby
     * can take over. */
    OUTAGE_MS = 15 * 1000,
    REFUSAL_MS = 2000, /* a new cluster needs a moment to choose its feature level */
    DRAIN_MS = 3000,
    HEAP_BLOCK_BYTES = 16 << 20,
    TRIM_MS = 10 * 1000,
    WORKERS = 4,
};

struct watch {
    struct archiver *archiver;
    struct archiver_link leader; /* of shard 0 */
    struct shard_id cluster;     /* shard 0's group, as far as it is known */
    struct shard_id retired;     /* the one before */
    struct archive_group asked;  /* of the node on the command line, at the start */
    bool is_standby;
    bool was_refused;  /* the last report did not get the lease */
    bool is_unchecked; /* the location's history could not be checked at the start */
    struct archiver_probe probe;
    double led_ms; /* when a leader answered last, or when the program started */
    double connected_ms;
    double reported_ms;
    double resume_ms; /* a standby does not ask for the lease before then */
    struct complaint complaint;
    struct archive archive;
    pthread_t workers[WORKERS];
    sigset_t signals;
};

/* The signals are blocked in all threads, so they interrupt no system call. */
static bool is_signalled(void)
{
    sigset_t pending;
    return sigpending(&pending) == 0 &&
           (sigismember(&pending, SIGINT) == 1 || sigismember(&pending, SIGTERM) == 1);
}

static void sleep_ms(long ms)
{
    (void)nanosleep(&(struct timespec){ms / 1000, ms % 1000 * 1000000}, NULL);
}

/* ---- The session ---- */

static bool has_session(const struct watch *watch)
{
    return !shard_id_is_zero(&watch->archiver->session.cluster);
}

static void start_session(struct watch *watch)
{
    static void *(*const workers[WORKERS])(void *) = {archiver_publish, archiver_take_snapshots,
                                                      archiver_keep_up, archiver_check_presence};
    struct archiver *archiver = watch->archiver;
    archiver->session.cluster = watch->cluster;
    watch->is_standby = false;
    archiver_say("archiving cluster %s to %s", archive_id_text(&watch->cluster).text,
                 archiver->source.location);
    for (int i = 0; i < WORKERS; i++) {
        watch->workers[i] = archiver_start_thread(workers[i], archiver);
    }
}

static void stop_session(struct watch *watch)
{
    struct archiver_session *session = &watch->archiver->session;
    if (!has_session(watch)) {
        return;
    }
    archiver_set_stopping(watch->archiver, true);
    for (int i = 0; i < WORKERS; i++) {
        (void)pthread_join(watch->workers[i], NULL);
    }
    for (int i = 0; i < LIMIT_SHARDS; i++) {
        if (session->followers[i] != NULL) {
            (void)pthread_join(session->followers[i]->thread, NULL);
            mem_free(session->followers[i]);
        }
    }
    for (int i = 0; i < ARCHIVER_HANDLES; i++) {
        archive_close(&session->handles[i]);
    }
    tracks_sweep(&session->tracks, true);
    memset(session, 0, sizeof(*session));
    archiver_set_stopping(watch->archiver, false);
}

/* The new session uses no earlier snapshot, so its first point completes a new set. That point
 * names the last published one as its predecessor, so that the loss of that one stays visible. */
static void start_afresh(struct watch *watch)
{
    struct archiver_session *session = &watch->archiver->session;
    archiver_lock(watch->archiver);
    const uint64_t set = max_u64(session->set + 1, archiver_set_clock_ms(watch->archiver));
    const struct archive_point published = session->published;
    archiver_unlock(watch->archiver);
    stop_session(watch);
    session->published = published;
    session->is_repairing = session->awaits_check = true;
    session->set = session->oldest_set = set;
    start_session(watch);
}

/* With the lock held. Sets are due at fixed intervals, so all archivers give them the same name. */
static void begin_due_set(struct archiver *archiver)
{
    struct archiver_session *session = &archiver->session;
    const uint64_t now_ms = archiver_set_clock_ms(archiver);
    const uint64_t every_ms = archiver_every_ms(archiver);
    if (session->is_loaded && session->set != 0 && session->set == session->complete_set &&
        now_ms >= session->set + every_ms) {
        session->set += (now_ms - session->set) / every_ms * every_ms;
        (void)pthread_cond_broadcast(&archiver->changed);
    }
}

/* Gives each shard a follower. */
static void tend_session(struct archiver *archiver)
{
    struct archiver_session *session = &archiver->session;
    archiver_lock(archiver);
    for (uint32_t i = 0; i < LIMIT_SHARDS && session->is_loaded; i++) {
        struct follower **follower = &session->followers[i];
        if (*follower != NULL && (*follower)->is_done) {
            (void)pthread_join((*follower)->thread, NULL);
            mem_free(*follower);
            *follower = NULL;
        }
        if (*follower == NULL && ctl_shards_find(&archiver->view, i) != NULL) {
            *follower = mem_alloc_zeroed(1, sizeof(**follower));
            (*follower)->archiver = archiver;
            (*follower)->number = i;
            (*follower)->thread = archiver_start_thread(archiver_follow, *follower);
        }
    }
    begin_due_set(archiver);
    archiver_unlock(archiver);
}

static bool is_drained(const struct archiver_session *session)
{
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct follower *follower = session->followers[i];
        const struct archive_part *part = archive_point_part(&session->published, i);
        if (follower != NULL && !follower->is_done && !tracks_leave_out(&session->tracks, i) &&
            (!follower->is_drained || follower->final_index > (part == NULL ? 0 : part->cut))) {
            return false;
        }
    }
    return session->published.number == session->tracks.newest.number && session->is_loaded;
}

/* Uploads what was committed before the signal, and waits for the point that has it. */
static void drain(struct archiver *archiver)
{
    struct archiver_session *session = &archiver->session;
    const double until_ms = archiver_now_ms() + DRAIN_MS;
    archiver_lock(archiver);
    session->is_draining = true;
    (void)pthread_cond_broadcast(&archiver->changed);
    while (!is_drained(session) && archiver_now_ms() < until_ms) {
        (void)archiver_wait(archiver, archiver_now_ms() + POLL_MS);
    }
    if (!is_drained(session)) {
        archiver_warn(
            "the newest changes are in no point yet; the nodes keep them for the next run");
    }
    if (session->is_damaged) {
        archiver_warn("stopping while the archive is damaged; the next run repairs it");
    } else if (session->published.number != 0) {
        archiver_say("stopping; the newest point is that of %s",
                     archive_time_text(session->published.clock_ms).text);
    }
    archiver_unlock(archiver);
}

/* ---- The cluster ---- */

static void set_view(struct archiver *archiver, struct ctl_shards *view)
{
    archiver_lock(archiver);
    ctl_shards_release(&archiver->view);
    archiver->view = *view;
    archiver_unlock_changed(archiver);
}

static bool is_of_first(const struct archiver_link *link)
{
    return link->standing == CTL_STANDING_ALONE ||
           (link->standing == CTL_STANDING_MEMBER && link->shard == SHARD_FIRST);
}

/* Without a leader of shard 0, the list of shards comes from the first node that answers. */
static void try_node(struct watch *watch, const struct ctl_target *target, bool *has_view)
{
    struct archiver_link *link = &watch->leader;
    struct ctl_shards view;
    if (is_signalled() || !link_open(link, target, &view)) {
        return;
    }
    const bool is_first = is_of_first(link) && !shard_id_equals(&link->group, &watch->retired);
    if (is_first && shard_id_is_zero(&watch->cluster)) {
        watch->cluster = link->group;
    }
    const bool leads = is_first && link->leads;
    if (leads || (!*has_view && (is_of_first(link) ? shard_id_equals(&link->group, &watch->cluster)
                                                   : link->standing == CTL_STANDING_MEMBER))) {
        set_view(watch->archiver, &view);
        *has_view = true;
    } else {
        ctl_shards_release(&view);
    }
    if (!leads) {
        (void)link_fail(link, is_of_first(link)
                                  ? "TRYAGAIN the node does not lead shard 0"
                                  : "TRYAGAIN only nodes of other shards answer, such as this one");
    }
}

static void find_leader(struct watch *watch)
{
    struct ctl_target targets[ARCHIVER_TARGETS_MAX];
    bool has_view = false;
    for (uint32_t shard = 0; shard < LIMIT_SHARDS && !has_view; shard++) {
        /* Only this thread changes the view. */
        const bool is_listed = ctl_shards_find(&watch->archiver->view, shard) != NULL;
        const int count = is_listed ? archiver_targets(watch->archiver, shard, targets) : 0;
        for (int i = 0; i < count && watch->leader.context == NULL; i++) {
            try_node(watch, &targets[i], &has_view);
        }
    }
    watch->connected_ms = archiver_now_ms();
}

static bool refresh_view(struct watch *watch)
{
    struct archiver_link *leader = &watch->leader;
    struct ctl_shards view;
    if (ctl_shards_ask(leader->context, &leader->target, &view, leader->error) &&
        (view.standing != CTL_STANDING_UNKNOWN || link_fail(leader, view.problem))) {
        set_view(watch->archiver, &view);
        return true;
    }
    ctl_shards_release(&view);
    return link_fail(leader, leader->error);
}

/* With shard 0 down from the start, the folder is the one that has the asked node's group. */
static void find_cluster_in_archive(struct watch *watch)
{
    struct archive *archive = &watch->archive;
    struct archive_groups clusters;
    struct archive_log_end end;
    uint64_t newest = 0;
    bool is_read = archive_list_clusters(archive, &clusters);
    for (uint32_t i = 0; i < clusters.count && is_read; i++) {
        archive->cluster = clusters.items[i].id;
        is_read = archive_log_find_end(archive, &watch->asked, UINT64_MAX, &end);
        if (is_read && end.span.last > newest) {
            newest = end.span.last;
            watch->cluster = archive->cluster;
        }
    }
    mem_free(clusters.items);
}

static void go_without_leader(struct watch *watch)
{
    const struct archiver_link *link = &watch->leader;
    const double waited_ms = archiver_now_ms() - watch->led_ms;
    char error[4 * CTL_ERROR_BYTES];
    link_explain(link, error, sizeof(error));
    if (link_is_refused(link)) {
        if ((link_error_is(link, "NOPERM") || waited_ms >= REFUSAL_MS) &&
            !archiver_refuse(watch->archiver, CTL_NO, error)) {
            archiver_complain(&watch->complaint, 0, "shard 0 refuses the archiver: %s", error);
        }
        return;
    }
    archiver_complain(&watch->complaint, LINK_ANSWER_MS, "cannot reach a leader of shard 0: %s",
                      error);
    if (has_session(watch) ||
        waited_ms < (watch->is_standby ? LEADERLESS_TAKEOVER_MS : LEADERLESS_START_MS)) {
        return;
    }
    if (shard_id_is_zero(&watch->cluster)) {
        find_cluster_in_archive(watch);
    }
    if (!shard_id_is_zero(&watch->cluster)) {
        start_session(watch);
    }
}

static void follow_new_cluster(struct watch *watch)
{
    if (has_session(watch)) {
        archiver_warn("cluster %s has become cluster %s: it was recovered, restored or wiped, or "
                      "shard 0 was replaced. The archive continues in a new folder, and restore "
                      "now needs --cluster. The old folder stays until you delete it",
                      archive_id_text(&watch->cluster).text,
                      archive_id_text(&watch->leader.group).text);
    }
    stop_session(watch);
    watch->retired = watch->cluster;
    watch->cluster = watch->leader.group;
}

/* A standby that shares the outage gives the lease back, and waits for the store. The active
 * archiver then has time to notice the end of the outage, and continues its uploads. */
static bool declines_lease(struct watch *watch)
{
    uint64_t id;
    bool declines = false;
    while (!archive_read_id(&watch->archive, &id) && watch->archive.outcome == STORE_UNAVAILABLE) {
        if (!declines) {
            archiver_release(watch->archiver, &watch->leader);
            archiver_warn("%s. The standby takes over only once that works", watch->archive.error);
        }
        declines = true;
        sleep_ms(ARCHIVER_TICK_MS);
        if (is_signalled()) {
            break;
        }
    }
    watch->resume_ms = declines ? archiver_now_ms() + OUTAGE_MS + STANDBY_DELAY_MS : 0;
    return declines;
}

static void check_cluster(struct watch *watch)
{
    struct archiver *archiver = watch->archiver;
    struct archiver_link *leader = &watch->leader;
    const double begun_ms = archiver_now_ms();
    if (leader->context == NULL || !refresh_view(watch)) {
        find_leader(watch);
    }
    if (leader->context != NULL && !shard_id_equals(&leader->group, &watch->cluster)) {
        follow_new_cluster(watch);
    }
    if (leader->context != NULL && watch->is_unchecked) {
        watch->is_unchecked = false;
        if (!has_session(watch) &&
            archiver_check_history(archiver, &watch->archive) == MATCH_DIFFERENT) {
            return;
        }
    }
    const bool holds_back = watch->is_standby ? begun_ms < watch->connected_ms + STANDBY_DELAY_MS ||
                                                    begun_ms < watch->resume_ms
                                              : archiver_outage_ms(archiver) >= OUTAGE_MS &&
                                                    begun_ms < watch->reported_ms + OUTAGE_MS;
    if (leader->context != NULL && holds_back) {
        return;
    }
    const int answer = leader->context == NULL ? -1 : archiver_report(archiver, leader);
    if (answer < 0) {
        link_close(leader);
        go_without_leader(watch);
        return;
    }
    watch->led_ms = watch->reported_ms = begun_ms;
    archiver_relieve(&watch->complaint, "shard 0 has a leader again");
    archiver_lock(archiver);
    archiver->session.is_alone &= answer == 1 && archiver_has_lease(archiver);
    archiver->confirmed_ms = begun_ms;
    archiver_unlock_changed(archiver);
    /* In an outage, the first refusal may be due to a standby that is about to decline. */
    const bool is_in_doubt = !watch->was_refused && archiver_outage_ms(archiver) >= OUTAGE_MS;
    watch->was_refused = answer == 0;
    if (answer == 0 ? is_in_doubt : watch->is_standby && declines_lease(watch)) {
        return;
    }
    if (answer == 0 && !watch->is_standby) {
        archiver_say("on standby, because another archiver is writing this archive");
        stop_session(watch);
        watch->is_standby = true;
        watch->connected_ms = 0;
        watch->probe = (struct archiver_probe){.due_ms = 0};
    }
    if (answer == 0) {
        archiver_probe_location(archiver, &watch->archive, leader, &watch->probe);
    } else if (!has_session(watch)) {
        start_session(watch);
    }
}

/* ---- The start ---- */

static enum ctl_exit open_archive(struct watch *watch)
{
    struct archiver *archiver = watch->archiver;
    struct archive *archive = &watch->archive;
    struct complaint complaint = {0, 0};
    const enum follower_match match = archiver_check_history(archiver, archive);
    if (match == MATCH_DIFFERENT) {
        return CTL_NO;
    }
    watch->is_unchecked = match == MATCH_FAILED;
    while (!archive_prepare_writing(archive, &archiver->archive_id) && !is_signalled()) {
        if (archive->outcome != STORE_UNAVAILABLE) {
            return archive_complain(archive);
        }
        archiver_complain(&complaint, 0, "%s. The archiver keeps trying", archive->error);
        sleep_ms(ARCHIVER_TICK_MS);
    }
    if (archive->has_replaced_id) {
        archiver_warn("%s lacked the object " ARCHIVE_ID_NAME ", so it continues with a new ID. "
                      "Run quorumctl backup --forget once, or the nodes keep log and report a lag "
                      "for the former ID",
                      archive->location);
    }
    return CTL_OK;
}

static enum ctl_exit ask_first_node(struct watch *watch)
{
    struct archiver_link link = {.context = NULL};
    struct ctl_shards view;
    char error[CTL_SHARD_COMPLAINT_BYTES];
    while (!link_open(&link, &watch->archiver->options->target, &view)) {
        link_explain(&link, error, sizeof(error));
        if (!link_error_is(&link, "TRYAGAIN") && !link_error_is(&link, "LOADING")) {
            (void)fprintf(stderr, "quorumctl: %s\n", error);
            return CTL_NO;
        }
        archiver_complain(&watch->complaint, LINK_ANSWER_MS, "waiting for %s", error);
        sleep_ms(ARCHIVER_TICK_MS / 4);
        if (is_signalled()) {
            return CTL_OK;
        }
    }
    watch->asked = (struct archive_group){link.shard, link.group};
    set_view(watch->archiver, &view);
    link_close(&link);
    return CTL_OK;
}

/* Whether the shard's leader is below the level of an archive, and says so. A shard that does not
 * answer is left to its follower. */
static bool is_too_old(const struct archiver *archiver, uint32_t shard, struct archiver_link *link)
{
    struct ctl_target targets[ARCHIVER_TARGETS_MAX];
    const int count = archiver_targets(archiver, shard, targets);
    bool is_refused = false;
    for (int i = 0; i < count && !is_signalled(); i++) {
        if (!link_open(link, &targets[i], NULL) || link->standing != CTL_STANDING_MEMBER ||
            link->shard != shard) {
            continue;
        }
        if (link->level < LEVEL_ARCHIVE) {
            freeReplyObject(link_call(link, "MARK", NULL, 0));
            is_refused = link_is_refused(link);
        }
        if (is_refused || link->leads || link->level >= LEVEL_ARCHIVE) {
            break;
        }
    }
    link_close(link);
    return is_refused;
}

/* This precedes the first report, after which the nodes would keep their log for the archive. */
static enum ctl_exit check_other_shards(const struct archiver *archiver)
{
    struct archiver_link link = {.context = NULL};
    char error[4 * CTL_ERROR_BYTES];
    const double begun_ms = archiver_now_ms();
    for (uint32_t i = 0; i < archiver->view.count; i++) {
        const struct ctl_shard *shard = &archiver->view.shards[i];
        const double until_ms = archiver_now_ms() + REFUSAL_MS;
        /* Shards that are down must not delay the others for long. */
        const bool asks = shard->is_online || archiver_now_ms() < begun_ms + REFUSAL_MS;
        while (shard->number != SHARD_FIRST && asks && is_too_old(archiver, shard->number, &link)) {
            if (archiver_now_ms() >= until_ms) {
                link_explain(&link, error, sizeof(error));
                (void)fprintf(stderr, "quorumctl: cannot archive shard %u: %s\n", shard->number,
                              error);
                return CTL_NO;
            }
            sleep_ms(ARCHIVER_TICK_MS / 4);
        }
    }
    return CTL_OK;
}

static void prepare_process(struct watch *watch)
{
    struct archiver *archiver = watch->archiver;
    pthread_condattr_t attributes;
    (void)pthread_mutex_init(&archiver->lock, NULL);
    (void)pthread_condattr_init(&attributes);
    (void)pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&archiver->changed, &attributes);
    (void)pthread_condattr_destroy(&attributes);
    (void)sigemptyset(&watch->signals);
    (void)sigaddset(&watch->signals, SIGINT);
    (void)sigaddset(&watch->signals, SIGTERM);
    (void)pthread_sigmask(SIG_BLOCK, &watch->signals, NULL);
    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGXFSZ, SIG_IGN);
    /* All threads reuse the buffers of one heap. A heap for each would multiply the memory, and
     * fresh pages for each buffer make catching up ten times slower. */
    (void)mallopt(M_ARENA_MAX, 1);
    (void)mallopt(M_MMAP_THRESHOLD, HEAP_BLOCK_BYTES);
    (void)mallopt(M_TRIM_THRESHOLD, 2 * HEAP_BLOCK_BYTES);
    if (getrandom(&archiver->id, sizeof(archiver->id), 0) != sizeof(archiver->id)) {
        archiver->id = (uint64_t)(ctl_clock_ms(CLOCK_REALTIME) * 1000);
    }
    archiver->id |= 1;
    archiver->set_clock_offset_ms = ctl_clock_ms(CLOCK_REALTIME) - archiver_now_ms();
}

static enum ctl_exit watch_cluster(struct watch *watch)
{
    struct archiver *archiver = watch->archiver;
    enum ctl_exit failure = CTL_OK;
    watch->led_ms = archiver_now_ms();
    for (double due_ms = 0, trim_ms = 0; failure == CTL_OK && !is_signalled();) {
        if (archiver_now_ms() >= due_ms) {
            const bool is_settled = has_session(watch) && watch->leader.context != NULL;
            due_ms = archiver_now_ms() + ARCHIVER_TICK_MS / (is_settled ? 1.0 : 2.0);
            check_cluster(watch);
        }
        /* The heap would otherwise stay as large as the buffers of the busiest moment. */
        if (archiver_now_ms() >= trim_ms) {
            trim_ms = archiver_now_ms() + TRIM_MS;
            (void)malloc_trim(0);
        }
        tend_session(archiver);
        archiver_lock(archiver);
        (void)archiver_wait(archiver, archiver_now_ms() + POLL_MS);
        failure = archiver->failure;
        const bool repairs =
            archiver->session.is_damaged && archiver_now_ms() >= archiver->repairs.due_ms;
        const bool is_overtaken = archiver->session.is_overtaken;
        archiver_unlock(archiver);
        if (repairs) {
            start_afresh(watch);
        } else if (is_overtaken) {
            archiver_say(
                "another archiver has published newer points, so this one discards its own");
            stop_session(watch);
            watch->led_ms = archiver_now_ms();
        }
    }
    if (failure == CTL_OK && has_session(watch)) {
        drain(archiver);
    }
    stop_session(watch);
    archiver_release(archiver, &watch->leader);
    return failure;
}

enum ctl_exit archiver_run(const struct ctl_options *options)
{
    if (options->upload_seconds > ARCHIVER_UPLOAD_SECONDS_MAX) {
        return ctl_usage("backup", "--upload-every takes at most 10m");
    }
    struct archiver *archiver = mem_alloc_zeroed(1, sizeof(*archiver));
    struct watch watch = {.archiver = archiver};
    archiver->options = options;
    archiver->source = (struct archive_source){
        .location = options->directory, .key_file = options->encryption_key, .fails_fast = true};
    prepare_process(&watch);
    enum ctl_exit answer = archive_open(&watch.archive, &archiver->source, is_signalled)
                               ? ask_first_node(&watch)
                               : archive_complain(&watch.archive);
    answer = answer == CTL_OK ? check_other_shards(archiver) : answer;
    answer = answer == CTL_OK ? open_archive(&watch) : answer;
    answer = answer == CTL_OK ? watch_cluster(&watch) : answer;
    link_close(&watch.leader);
    archive_close(&watch.archive);
    ctl_shards_release(&archiver->view);
    mem_free(archiver);
    return answer;
}
