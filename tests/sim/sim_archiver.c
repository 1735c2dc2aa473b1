/* sim_archiver.c -- drives src/archive as the threads of quorumctl backup --follow do.
 *
 * It goes through the finished run in rounds, and sees what was committed by the time of each. It
 * only chooses when to upload, publish, merge and expire. Shards are out of its reach for some
 * rounds, and lose log. After a failed request, it either tries again or restarts from the store.
 * Some restarts are repairs, which trust no earlier snapshot. A standby may take over, after which
 * the suspended archiver runs one more round with its outdated session.
 */
#include "sim/sim_archive_internal.h"

#include "archive/archive_log.h"
#include "archive/archive_merge.h"
#include "archive/archive_snapshot.h"
#include "archive/archive_sweep.h"
#include "archive/archiver_absence.h"
#include "archive/archiver_publish.h"
#include "archive/archiver_resume.h"
#include "base/hash.h"
#include "base/mem.h"

enum { BATCH_POINTS = 8, ROUNDS = 16, LAST_ROUNDS_MAX = 4, UPLOAD_MS = 1000, ROUND_MS = 4000 };

/* One site's log. */
struct feed {
    const struct lab *lab;
    struct archive_group group;
    uint64_t first_mark; /* the index of its first mark as a shard; 0: it has none yet */
    uint64_t left_index; /* after this entry, it is no shard any more */
    uint64_t committed;
    uint64_t basis; /* of its last mark */
    bool is_cut_off;
    struct track *track;
    uint64_t checksum; /* of the track's last entry */
};

struct archiving {
    struct sim_audit *audit;
    struct archive archive;
    struct feed feeds[SIM_ARCHIVE_SITES];
    bool has_faults;
    bool has_cuts;  /* shards may be out of its reach */
    bool is_ending; /* it begins no further set */
    bool is_suspended;
    double now_ms;
    uint16_t tag;
    struct archive_point batch[BATCH_POINTS];
    /* What an earlier archiver was about to upload when it froze. */
    struct archive_point stale[BATCH_POINTS], stale_set;
    uint32_t stale_count;
    /* A restart loses this. */
    struct archiving_session {
        bool is_loaded;
        bool is_repairing;
        bool is_alone; /* no other archiver can have published since its last batch */
        struct tracks tracks;
        struct archive_point published;
        struct archive_point merged;
        uint64_t oldest_set, complete_set, set, expired_set;
    } session;
};

static uint64_t draw_below(struct archiving *self, uint64_t bound)
{
    return prng_below(&self->audit->run->prng, bound);
}

static bool has_fault(struct archiving *self, uint64_t one_in)
{
    return self->has_faults && draw_below(self, one_in) == 0;
}

/* ---- Sessions ---- */

static void end_track(struct feed *feed)
{
    if (feed->track != NULL) {
        feed->track->is_ended = true;
        feed->track->holders--;
        feed->track = NULL;
    }
}

static void begin_track(struct archiving *self, struct feed *feed, uint64_t start)
{
    end_track(feed);
    feed->track = tracks_add(&self->session.tracks, &feed->group, start);
}

static void end_session(struct archiving *self)
{
    for (uint32_t i = 0; i < SIM_ARCHIVE_SITES; i++) {
        end_track(&self->feeds[i]);
    }
    tracks_sweep(&self->session.tracks, true);
    self->session = (struct archiving_session){.is_loaded = false};
}

static void begin_repair(struct archiving *self)
{
    const uint64_t set = self->session.set + 1;
    end_session(self);
    self->session = (struct archiving_session){.is_repairing = true, .set = set, .oldest_set = set};
    self->audit->run->counts[SIM_ARCHIVE_REPAIRS]++;
}

/* Another archiver may have completed a set. */
static bool read_sets(struct archiving *self)
{
    const struct archive_tree sets = archive_tree_of(&self->archive, ARCHIVE_SETS, NULL);
    struct archive_object newest;
    if (!archive_tree_find_last(&sets, UINT64_MAX, &newest)) {
        return false;
    }
    self->session.complete_set =
        resume_adopt_set(self->session.complete_set, newest.key, self->session.is_loaded);
    self->session.set = max_u64(self->session.set, newest.key);
    return true;
}

static bool load_session(struct archiving *self)
{
    struct archiving_session *session = &self->session;
    struct archive *archive = &self->archive;
    struct archive_object oldest;
    if (!read_sets(self) || !archive_set_find_oldest(archive, &oldest) ||
        !resume_find_newest(archive, session->is_repairing, &session->published) ||
        !(session->is_repairing || resume_publish_set(archive, &session->published))) {
        return false;
    }
    session->published.clock_ms = archive_point_read_time(archive, &session->published);
    resume_after(&session->tracks, &session->published,
                 max_u64(session->oldest_set, session->complete_set), &session->set);
    session->oldest_set = max_u64(session->oldest_set, oldest.key);
    session->is_loaded = true;
    return archive_sweep(archive, &(struct archive_sweep){.from_set = session->complete_set,
                                                          .includes_others = true});
}

static bool resume_feed(struct archiving *self, struct feed *feed)
{
    struct archiving_session *session = &self->session;
    struct track read = {.group = feed->group, .holders = 1};
    struct archive_log_end end;
    const uint64_t oldest_set =
        resume_begin_track(&read, &session->published, session->oldest_set, session->complete_set);
    if (!archive_log_find_end(&self->archive, &feed->group, UINT64_MAX, &end)) {
        return false;
    }
    read.start = end.span.last == 0 ? feed->first_mark - 1 : end.span.start;
    read.durable = max_u64(read.start, end.span.last);
    if (!resume_read_snapshots(&self->archive, &read, oldest_set)) {
        return false;
    }
    begin_track(self, feed, read.start);
    *feed->track = read;
    feed->checksum = end.span.last_checksum;
    session->set = max_u64(session->set, resume_finish_track(feed->track, session->complete_set));
    return true;
}

/* ---- Uploads ---- */

static bool ship_log(struct archiving *self, struct feed *feed)
{
    struct track *track = feed->track;
    const struct archive_tree tree = archive_tree_of(&self->archive, ARCHIVE_LOG, &feed->group);
    const struct archive_span span = {
        track->durable + 1, feed->committed, track->start, feed->checksum,
        archive_entry_checksum(sim_archive_entry(feed->lab, feed->committed))};
    struct archive_object object;
    struct buf entries = {0};
    bool is_idle = feed->checksum != 0 && track->durable > track->unmarked_index;
    for (uint64_t index = span.first; index <= span.last; index++) {
        entry_run_put(&entries, sim_archive_entry(feed->lab, index));
        is_idle = is_idle && track_is_idle(sim_archive_entry(feed->lab, index));
    }
    const bool uploads = span.first <= span.last && !is_idle;
    const bool is_done =
        !uploads || archive_segment_put(&tree, &feed->group, &span, buf_slice(&entries), &object);
    buf_deinit(&entries);
    for (uint64_t index = span.first; is_done && index <= span.last; index++) {
        (void)track_scan(&self->session.tracks, track, sim_archive_entry(feed->lab, index));
    }
    if (is_done && uploads) {
        track->durable = span.last;
        feed->checksum = span.last_checksum;
    }
    if (is_done && self->audit->run->is_complete &&
        feed->committed == feed->lab->oracle.committed_count) {
        track->decided = max_u64(track->decided, track->durable); /* The leader has applied all. */
    }
    return is_done;
}

static bool upload_snapshot(struct archiving *self, struct track *track, uint64_t index)
{
    struct archive *archive = &self->archive;
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_FILES, &track->group);
    const uint64_t files[SIM_SNAPSHOT_FILES] = {self->session.set, index};
    struct archive_snapshot snapshot = {.index = index, .set = self->session.set};
    struct archive_snapshot earlier;
    bool is_put = archive_snapshot_load_present(archive, &track->group, snapshot.set, &earlier);
    self->tag += ARCHIVE_TAG_STEP;
    for (uint32_t i = 0; is_put && i < SIM_SNAPSHOT_FILES; i++) {
        const struct slice file = slice_of(&files[i], sizeof(files[i]));
        const uint64_t hash = hash_bytes(0, file);
        const uint16_t tag = self->tag | (i + 1 == SIM_SNAPSHOT_FILES ? ARCHIVE_TAG_LAST : 0);
        struct archive_object piece = {
            .key = snapshot.set, .detail = archive_piece_tag(archive_piece_detail(hash, 0), tag)};
        if (!archive_snapshot_share(&snapshot, &earlier, file.size, hash)) {
            is_put = archive_tree_put(&tree, &piece, file);
            archive_snapshot_add(&snapshot, piece);
        }
    }
    is_put = is_put && archive_snapshot_may_commit(archive, &track->group, &snapshot, self->tag) &&
             archive_snapshot_put(archive, &track->group, &snapshot);
    if (is_put) {
        track_note_upload(track, index, snapshot.set);
    }
    mem_free(earlier.files);
    mem_free(snapshot.files);
    return is_put;
}

/* Without a fault, a track's first snapshot precedes its marks, so that no point is skipped. */
static bool snapshot_if_due(struct archiving *self, struct feed *feed)
{
    struct track *track = feed->track;
    const struct archive_object *newest = track_newest_snapshot(track);
    if (track_begins_set(track, self->session.set) ? has_fault(self, 6) : !has_fault(self, 12)) {
        return true;
    }
    if (!read_sets(self)) {
        return false;
    }
    const struct archive_part *pin =
        archive_point_group_part(&self->session.tracks.pinned, &track->group);
    if (pin != NULL && pin->idle_from == 0 && newest != NULL && newest->key <= pin->cut &&
        track_begins_set(track, self->session.set)) {
        return upload_snapshot(self, track, pin->cut);
    }
    uint64_t index = max_u64(track->durable, newest == NULL ? 0 : newest->key);
    if (newest != NULL || has_fault(self, 4)) {
        struct shard_mark mark;
        index += draw_below(self, feed->committed - index + 1);
        /* Some sets have their snapshots exactly at a cut, which retention prefers. */
        while (self->session.set % 2 == 0 && index < feed->committed &&
               !shard_mark_read(sim_archive_entry(feed->lab, index + 1), &mark)) {
            index++;
        }
    }
    return upload_snapshot(self, track, index);
}

static bool has_left(const struct feed *feed)
{
    return feed->committed >= feed->left_index;
}

static bool follow_feed(struct archiving *self, struct feed *feed)
{
    if (feed->track != NULL && feed->track->is_ended) {
        begin_track(self, feed, feed->track->durable);
    }
    if (feed->track == NULL) {
        return true;
    }
    feed->track->is_reachable = !feed->is_cut_off;
    if (feed->is_cut_off) {
        return true;
    }
    if (feed->committed > feed->track->durable && has_fault(self, 80)) {
        begin_track(self, feed, feed->committed); /* No node has the log any more. */
        feed->checksum = 0;
    }
    if (!snapshot_if_due(self, feed) || !ship_log(self, feed)) {
        return false;
    }
    if (has_left(feed)) {
        end_track(feed);
        feed->first_mark = 0;
    }
    return true;
}

static bool read_marks(struct archiving *self, struct track *track)
{
    struct archive_log log;
    bool is_read = true;
    archive_log_begin(&log, &self->archive, &track->group, track->scanned);
    while (track->scanned < track->durable &&
           (is_read = archive_log_next(&log) == ARCHIVE_LOG_ENTRY) &&
           track_scan(&self->session.tracks, track, &log.current.entry)) {
    }
    archive_log_close(&log);
    /* Damage fails the run, unless another archiver's retention may have deleted the log. */
    if (!is_read && self->audit->has_rival && archive_is_damaged(&self->archive)) {
        track_abandon(track);
        return true;
    }
    return is_read;
}

/* ---- Points, merging and retention ---- */

/* Handles a failure, and returns whether the session continues. */
static bool survives(struct archiving *self)
{
    if (self->archive.outcome != STORE_UNAVAILABLE) {
        lab_fail(&self->audit->run->sim->lab, "the archiver fails: %s", self->archive.error);
    } else if (draw_below(self, 2) == 0) {
        return true;
    }
    self->audit->run->counts[SIM_ARCHIVE_RESTARTS]++;
    if (self->session.complete_set != 0 && has_fault(self, 4)) {
        begin_repair(self);
    } else {
        end_session(self);
    }
    return false;
}

/* False: the session has ended. */
static bool may_publish(struct archiving *self)
{
    struct archiving_session *session = &self->session;
    bool is_overtaken = false;
    while (!session->is_alone &&
           !publish_is_overtaken(&self->archive, &session->published, NULL, 0, &is_overtaken)) {
        if (!survives(self)) {
            return false;
        }
    }
    session->is_alone = true;
    if (is_overtaken) {
        end_session(self);
    }
    return !is_overtaken;
}

static bool publish_points(struct archiving *self)
{
    struct archiving_session *session = &self->session;
    struct tracks *tracks = &session->tracks;
    for (;;) {
        struct archive_point first;
        uint32_t count = 0;
        while (count < (self->audit->run->keeps_all ? 1 : BATCH_POINTS) &&
               publish_add_point(tracks, self->batch, &count)) {
        }
        struct track *unscanned = tracks_find_unscanned(tracks);
        if (count == 0 && (unscanned == NULL || !read_marks(self, unscanned))) {
            tracks_sweep(tracks, false);
            /* A standby's retention may have deleted the log. */
            return unscanned == NULL || !may_publish(self);
        }
        if (count > 0 && !may_publish(self)) {
            return true;
        }
        const bool completes =
            publish_find_set(tracks, self->batch, count, session->complete_set, &first);
        self->audit->run->counts[SIM_ARCHIVE_PINNED] +=
            completes && first.number == tracks->pinned.number;
        self->audit->has_rival |= self->is_suspended && count > 0;
        self->archive.outcome = STORE_UNAVAILABLE;
        while (has_fault(self, 12) ||
               !publish_batch(&self->archive, self->batch, count, completes ? &first : NULL)) {
            if (!survives(self)) {
                /* To the next session, an archiver that has frozen here looks the same. */
                memcpy(self->stale, self->batch, sizeof(self->batch));
                self->stale_count = count;
                self->stale_set = completes ? first : (struct archive_point){.number = 0};
                return true;
            }
        }
        session->published = tracks->newest;
        session->complete_set = completes ? first.set : session->complete_set;
    }
}

static bool expire_sets(struct archiving *self)
{
    struct archiving_session *session = &self->session;
    struct archive_kept kept;
    const uint64_t failures = self->audit->store.failures;
    if (session->expired_set == session->complete_set) {
        return true;
    }
    if (!archive_keep_sets(&self->archive, self->audit->keep, &kept)) {
        return false;
    }
    session->expired_set = session->complete_set;
    if (kept.from_ms != 0 && failures == self->audit->store.failures) {
        sim_audit_check_expired(self->audit);
    }
    return true;
}

static bool merge_objects(struct archiving *self)
{
    struct archiving_session *session = &self->session;
    struct archive_point point = {.number = 0};
    const uint32_t objects = self->audit->store.count;
    const int64_t key = session->published.time_ms - (int64_t)draw_below(self, UPLOAD_MS);
    if (draw_below(self, 4) == 0 && !archive_points_find(&self->archive, key, &point, NULL)) {
        return false;
    }
    if (point.number > session->merged.number) {
        if (!archive_merge_between(&self->archive, &session->merged, &point)) {
            return false;
        }
        session->merged = point;
        self->audit->run->counts[SIM_ARCHIVE_MERGED] +=
            minus_u64(objects, self->audit->store.count);
    }
    return true;
}

/* ---- Rounds ---- */

static bool try_round(struct archiving *self)
{
    struct archiving_session *session = &self->session;
    const uint32_t sites = self->audit->run->labs_count;
    bool is_done = session->is_loaded || load_session(self);
    for (struct feed *feed = self->feeds; is_done && feed < self->feeds + sites; feed++) {
        is_done = feed->track != NULL || feed->first_mark == 0 || feed->is_cut_off ||
                  resume_feed(self, feed);
    }
    if (session->set == session->complete_set &&
        (session->set == 0 || (!self->is_ending && draw_below(self, 3) == 0))) {
        session->set += 1 + draw_below(self, 3 * self->audit->keep.every_ms);
        /* The logs are already written, so the newest point stands in for that of a set's mark. */
        const bool pins = session->tracks.newest.set == session->complete_set &&
                          !archive_point_reuses_first(&session->tracks.newest) &&
                          draw_below(self, 2) == 0;
        session->tracks.pinned =
            pins ? session->tracks.newest : (struct archive_point){.number = 0};
    }
    /* The threads run in any order, so retention may also come before the uploads. */
    is_done = is_done && (!has_fault(self, 2) || expire_sets(self));
    for (uint32_t i = 0; is_done && i < sites; i++) {
        is_done = follow_feed(self, &self->feeds[i]);
    }
    for (int i = 0; is_done && session->is_loaded && i < 2; i++) {
        self->now_ms += ROUND_MS;
        absence_note_time(&session->tracks, self->now_ms, UPLOAD_MS, false);
        is_done = publish_points(self);
    }
    return is_done && (has_fault(self, 3) || expire_sets(self)) && merge_objects(self);
}

/* A site is a shard from its first mark with a shard's number on. */
static void reveal(struct feed *feed, uint32_t site, uint64_t committed)
{
    struct shard_mark mark;
    while (feed->committed < min_u64(committed, feed->lab->oracle.committed_count)) {
        if (!shard_mark_read(sim_archive_entry(feed->lab, ++feed->committed), &mark)) {
            continue;
        }
        feed->basis = mark.basis;
        if ((site == 0 || mark.shard != SHARD_FIRST) && shard_id_is_zero(&feed->group.id)) {
            feed->group = sim_archive_group(site, mark.shard);
            feed->first_mark = feed->committed;
        }
    }
}

/* Points can then reuse a part of shard 0. That state is rare, so it gets a round for each mark. */
static bool is_first_drained(const struct archiving *self)
{
    return self->has_cuts && self->feeds[0].basis != 0;
}

static bool is_cut_off_next(struct archiving *self, const struct feed *feed)
{
    /* Cutting off a shard with slots only delays the points. */
    if (self->audit->run->keeps_all && feed != self->feeds) {
        return (self->session.tracks.roster.optional >> feed->group.number & 1) != 0 &&
               draw_below(self, 4) != 0;
    }
    if (is_first_drained(self) &&
        (feed != self->feeds || self->session.published.parts[0].mark.basis != feed->basis)) {
        return false;
    }
    const uint64_t one_in =
        is_first_drained(self) ? (feed->is_cut_off ? 5 : 1) : (feed->is_cut_off ? 3 : 6);
    return feed->is_cut_off != (draw_below(self, one_in) == 0);
}

/* Without a birth, the round sees the whole logs. */
static void run_round(struct archiving *self, const struct sim_mark_birth *birth)
{
    for (uint32_t i = 0; i < self->audit->run->labs_count; i++) {
        struct feed *feed = &self->feeds[i];
        reveal(feed, i, birth == NULL ? UINT64_MAX : birth->committed[i]);
        feed->is_cut_off = birth != NULL && self->has_cuts && is_cut_off_next(self, feed);
    }
    if (self->audit->run->sim->lab.failures == 0 && !try_round(self)) {
        (void)survives(self);
    }
    if (self->stale_count > 0 && !self->audit->is_full && draw_below(self, 4) == 0) {
        self->audit->run->counts[SIM_ARCHIVE_STALE]++;
        self->audit->has_rival = true;
        const bool is_done = publish_batch(&self->archive, self->stale, self->stale_count,
                                           self->stale_set.number == 0 ? NULL : &self->stale_set);
        self->stale_count = is_done || has_fault(self, 2) ? 0 : self->stale_count;
    }
}

/* A late batch may end the session, and a new one first only reads the earlier marks back. */
static void catch_up(struct archiving *self)
{
    for (int i = 0; i < 3; i++) {
        run_round(self, NULL);
    }
}

static bool awaits_mark(const struct archiving *self)
{
    bool awaits = false;
    for (uint32_t i = 0; i < SIM_ARCHIVE_SITES; i++) {
        const struct track *track = self->feeds[i].track;
        awaits |= track != NULL && (track->is_ended || track_needs_mark(track));
    }
    return awaits;
}

/* Returns the suspended archiver. The given one continues as the standby that has taken over. */
static struct archiving *suspend(struct archiving *self)
{
    struct archiving *suspended = memcpy(mem_alloc(sizeof(*self)), self, sizeof(*self));
    for (uint32_t i = 0; i < SIM_ARCHIVE_SITES; i++) {
        self->feeds[i].track = NULL;
    }
    self->session = (struct archiving_session){.is_loaded = false};
    self->tag += 2 * SIM_ARCHIVE_SITES * ARCHIVE_TAG_STEP;
    self->audit->run->counts[SIM_ARCHIVE_TAKEOVERS]++;
    return suspended;
}

static void run_rounds(struct archiving *self)
{
    const struct sim_archive *run = self->audit->run;
    struct archiving *suspended = NULL;
    for (uint64_t at = 0; at < run->births_count;) {
        const struct sim_mark_birth *birth = &run->births[at++];
        /* A restarted archiver has no lease, so it would wait on standby instead. */
        suspended = suspended == NULL && self->session.is_loaded && has_fault(self, 12)
                        ? suspend(self)
                        : suspended;
        run_round(self, birth);
        at += is_first_drained(self) || run->keeps_all
                  ? 0
                  : draw_below(self, 1 + 2 * run->births_count / ROUNDS);
        if (suspended != NULL && (at >= run->births_count || has_fault(self, 2))) {
            suspended->is_ending = suspended->is_suspended = true;
            suspended->session.is_alone = false;
            run_round(suspended, birth);
            end_session(suspended);
            mem_free(suspended);
            suspended = NULL;
        }
    }
}

void sim_archiver_run(struct sim_audit *audit)
{
    struct sim_archive *run = audit->run;
    struct archiving *self = mem_alloc_zeroed(1, sizeof(*self));
    self->audit = audit;
    self->archive = audit->archive;
    self->has_faults = !run->sim->is_faultless && !run->keeps_all;
    self->has_cuts = !run->sim->is_faultless;
    self->is_ending = run->keeps_all;
    for (uint32_t i = 0; i < run->labs_count; i++) {
        self->feeds[i].lab = run->labs[i];
        self->feeds[i].left_index = i == 0 ? UINT64_MAX : sim_archive_left_index(run->labs[i]);
    }
    audit->store.fails_one_in = self->has_faults ? 8 + draw_below(self, 40) : 0;
    run_rounds(self);
    run_round(self, NULL);
    audit->store.fails_one_in = 0;
    self->has_faults = false;
    self->is_ending = true;
    run_round(self, NULL);
    self->stale_count = 0;
    catch_up(self);
    for (int i = 0; i < LAST_ROUNDS_MAX && run->is_complete && awaits_mark(self); i++) {
        sim_archive_request_mark(run);
        catch_up(self);
    }
    end_session(self);
    mem_free(self);
}
