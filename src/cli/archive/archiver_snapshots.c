/* archiver_snapshots.c -- the thread that uploads snapshots, one shard at a time.
 *
 * The snapshots of a full set are taken at one point (replica/snapshot/snapshot.h), and each
 * node keeps its files until its turn. A shard for which that fails gives a later snapshot.
 */
#include "cli/archive/archiver_internal.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#include "archive/archive_snapshot.h"
#include "archive/archive_sweep.h"
#include "archive/archiver_absence.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "cli/ctl_reply.h"
#include "cli/ctl_text.h"

enum {
    PIECE_BYTES = 1 << 20,
    FILES_MS = 3600 * 1000, /* the node saves and hashes its state first */
    READ_MS = 60 * 1000,
    PIN_MS = 30 * 1000,
    KEEP_ALIVE_MS = 30 * 1000,
    /* This interval keeps a node's files pinned, unless the node is short of disk space. */
    OUTAGE_KEEP_ALIVE_MS = 120 * 1000,
    START_MS = 2000,
    AWAIT_MS = 200,
    RETRY_MS = 1000,
    GRACE_MS = 10 * 1000,
    HURRY_MS = 1000,
    FOLLOWER_MS = 5000,
    REPLAY_BYTES_MIN = 64 << 20,
};

/* The nodes that were asked for the files of a set, by shard. */
struct pins {
    uint64_t set;
    double kept_ms;
    struct pin {
        struct archiver_link link; /* closed: there is none */
        uint32_t unread;           /* replies after that with the files */
    } items[LIMIT_SHARDS];
};

struct upload {
    struct archiver *archiver;
    struct pins *pins;
    struct archive *archive;
    struct track *track;
    struct archiver_link link;
    uint64_t index_min;
    struct archive_snapshot files; /* as the node has them */
    struct archive_snapshot snapshot;
    uint64_t sent_bytes;
    bool sends_manifest;
    uint16_t tag;
    bool has_outage;
    /* The position in the node's files, and the piece that begins before it. */
    uint64_t offset;
    uint64_t end;
    redisReply *piece;
    size_t piece_taken;
};

/* ---- Which shard ---- */

static bool needs_snapshot(const struct archiver_session *session, const struct track *track)
{
    return track_begins_set(track, session->set) ||
           track_newest_snapshot(track)->key < track->wanted_index ||
           track->replay_bytes >= max_u64(REPLAY_BYTES_MIN, track->state_bytes / 2);
}

/* With the lock held. A shard without any snapshot holds up all points, so it comes first. */
static struct track *choose_track(const struct archiver_session *session)
{
    struct track *chosen = NULL;
    const double now_ms = archiver_now_ms();
    if (archiver_is_forked(session)) {
        return NULL;
    }
    for (struct track *track = session->tracks.first; track != NULL; track = track->next) {
        if (track->is_ended || !track->is_reachable || track->retry_ms > now_ms ||
            !needs_snapshot(session, track) ||
            absence_applies(&session->tracks, track->group.number)) {
            continue;
        }
        if (track->snapshots_count == 0) {
            return track;
        }
        chosen = chosen == NULL || track->retry_ms < chosen->retry_ms ? track : chosen;
    }
    return chosen;
}

/* ---- The node ---- */

/* A node that hangs must not hold up the other shards. The follower notices that it does. */
static bool is_still_wanted(const struct upload *upload)
{
    archiver_lock(upload->archiver);
    const struct track *track = upload->track;
    const struct ctl_target *node = &upload->archiver->session.nodes[track->group.number];
    bool is_wanted = !track->is_ended && track->is_reachable &&
                     node->port == upload->link.target.port &&
                     strcmp(node->host, upload->link.target.host) == 0 &&
                     !absence_applies(&upload->archiver->session.tracks, track->group.number);
    archiver_unlock(upload->archiver);
    return is_wanted;
}

static const uint64_t first_byte[] = {0, 1};

/* A node releases the files of an idle client. */
static void keep_pins(struct pins *pins)
{
    if (archiver_now_ms() >= pins->kept_ms + KEEP_ALIVE_MS) {
        pins->kept_ms = archiver_now_ms();
        for (struct pin *pin = pins->items; pin < pins->items + LIMIT_SHARDS; pin++) {
            pin->unread += link_send(&pin->link, "READ", first_byte, 2);
        }
    }
}

static redisReply *await_reply(struct upload *upload, int timeout_ms)
{
    keep_pins(upload->pins);
    for (int waited_ms = 0; !link_await(&upload->link, AWAIT_MS); waited_ms += AWAIT_MS) {
        keep_pins(upload->pins);
        if (waited_ms >= timeout_ms || archiver_is_stopping() ||
            (waited_ms >= LINK_ANSWER_MS && !is_still_wanted(upload))) {
            (void)link_fail(&upload->link, "timed out waiting for a reply");
            return NULL;
        }
    }
    return link_receive(&upload->link, LINK_ANSWER_MS);
}

static bool read_files(struct upload *upload, const redisReply *reply)
{
    const redisReply *files = ctl_reply_field(reply, "files");
    bool is_read = files != NULL && files->type == REDIS_REPLY_ARRAY && files->elements > 0 &&
                   ctl_reply_number(reply, "index", &upload->snapshot.index);
    for (size_t i = 0; is_read && i < files->elements; i++) {
        uint64_t bytes = 0;
        uint64_t hash = 0;
        is_read = ctl_reply_number(files->element[i], "bytes", &bytes) && bytes > 0 &&
                  ctl_reply_hash(files->element[i], "hash", &hash);
        archive_snapshot_add(&upload->files, (struct archive_object){.hash = hash, .size = bytes});
        upload->snapshot.bytes += bytes;
    }
    if (!is_read) {
        return link_fail(&upload->link,
                         "unexpected reply to BACKUP FILES; use a quorumctl of the node's version");
    }
    return (link_is_same_group(&upload->link, reply) &&
            shard_id_equals(&upload->link.group, &upload->track->group.id) &&
            upload->snapshot.index >= upload->index_min) ||
           link_fail(&upload->link,
                     "the node's state is older than the archive, or not this shard's");
}

static bool send_step(struct upload *upload, const char *step)
{
    return link_open(&upload->link, &upload->link.target, NULL) &&
           link_send(&upload->link, step, NULL, 0);
}

static bool receive_files(struct upload *upload)
{
    redisReply *reply = await_reply(upload, FILES_MS);
    bool is_open = reply != NULL && read_files(upload, reply);
    freeReplyObject(reply);
    return is_open;
}

static bool ask_for_files(struct upload *upload, const char *step)
{
    return send_step(upload, step) && receive_files(upload);
}

static bool take_pinned_files(struct upload *upload, struct pin *pin)
{
    upload->link = pin->link;
    pin->link.context = NULL;
    bool is_open = receive_files(upload);
    for (; pin->unread > 0 && is_open; pin->unread--) {
        redisReply *reply = link_receive(&upload->link, READ_MS);
        is_open = reply != NULL;
        freeReplyObject(reply);
    }
    return is_open;
}

/* A node's older files keep the rows that newer ones override, so a set begins with merged files.
 * Otherwise deleted values would outlive retention. Nodes of version 0.4.0 cannot merge. */
static bool open_files(struct upload *upload, bool is_full)
{
    struct pin *pin = &upload->pins->items[upload->track->group.number];
    const bool is_open = pin->link.context != NULL
                             ? take_pinned_files(upload, pin)
                             : (is_full && ask_for_files(upload, "MERGED-FILES")) ||
                                   ((!is_full || link_error_is(&upload->link, "ERR")) &&
                                    ask_for_files(upload, "FILES"));
    if (is_open && is_full && upload->files.count > 1) {
        archiver_warn("shard %u: the full snapshot may contain deleted values, because %s:%d did "
                      "not merge its files. Upgrade that node, or free disk space there",
                      upload->track->group.number, upload->link.target.host,
                      upload->link.target.port);
    }
    return is_open;
}

static bool read_piece(struct upload *upload)
{
    const uint64_t numbers[] = {upload->offset, min_u64(upload->end - upload->offset, PIECE_BYTES)};
    freeReplyObject(upload->piece);
    upload->piece =
        link_send(&upload->link, "READ", numbers, 2) ? await_reply(upload, READ_MS) : NULL;
    upload->piece_taken = 0;
    return upload->piece != NULL &&
           ((upload->piece->type == REDIS_REPLY_STRING && upload->piece->len > 0 &&
             upload->piece->len <= numbers[1]) ||
            link_fail(&upload->link, "the node sent a piece of an unexpected size"));
}

static bool read_file(struct upload *upload, uint8_t *out, size_t size)
{
    while (size > 0) {
        if ((upload->piece == NULL || upload->piece_taken == upload->piece->len) &&
            !read_piece(upload)) {
            return false;
        }
        const size_t some = min_u64(size, upload->piece->len - upload->piece_taken);
        memcpy(out, upload->piece->str + upload->piece_taken, some);
        upload->piece_taken += some;
        upload->offset += some;
        out += some;
        size -= some;
    }
    return true;
}

/* ---- Pinning a set ---- */

static void close_pins(struct pins *pins)
{
    for (struct pin *pin = pins->items; pin < pins->items + LIMIT_SHARDS; pin++) {
        link_close(&pin->link);
    }
}

/* With the lock held. NULL: no node of the shard is known now. */
static struct track *find_served_track(const struct archiver_session *session, uint32_t shard)
{
    struct track *track = session->tracks.first;
    while (track != NULL &&
           (track->group.number != shard || track->is_ended || !track->is_reachable)) {
        track = track->next;
    }
    return track;
}

/* It is called with the lock held, and releases it meanwhile. */
static void pin_shard(struct archiver *archiver, struct pins *pins, struct track *track)
{
    struct upload upload = {.archiver = archiver,
                            .pins = pins,
                            .track = track,
                            .link.target = archiver->session.nodes[track->group.number]};
    track->holders++;
    archiver_unlock(archiver);
    redisReply *reply = send_step(&upload, "PIN") ? await_reply(&upload, PIN_MS) : NULL;
    if (reply == NULL) {
        link_close(&upload.link);
    }
    freeReplyObject(reply);
    archiver_lock(archiver);
    pins->items[track->group.number] = (struct pin){.link = upload.link};
    track->holders--;
}

static bool request_set_mark(const struct ctl_target *targets, int count)
{
    struct archiver_link link = {.context = NULL};
    redisReply *reply = NULL;
    for (int i = 0; i < count && reply == NULL && !archiver_is_stopping(); i++) {
        reply = link_open(&link, &targets[i], NULL) ? link_call(&link, "MARK-SET", NULL, 0) : NULL;
    }
    link_close(&link);
    freeReplyObject(reply);
    return reply != NULL;
}

/* It is called with the lock held, and releases it meanwhile. The archivers of two locations wait
 * for each other's pins, so both take the shards in one order. */
static void pin_set(struct archiver *archiver, struct pins *pins)
{
    const struct archiver_session *session = &archiver->session;
    const double until_ms = archiver_now_ms() + START_MS;
    pins->kept_ms = INFINITY;
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        struct track *track;
        while ((track = find_served_track(session, shard)) == NULL &&
               session->followers[shard] != NULL && !tracks_leave_out(&session->tracks, shard) &&
               archiver_wait(archiver, until_ms)) {
        }
        if (track != NULL && track_begins_set(track, pins->set) &&
            !absence_applies(&session->tracks, shard)) {
            pin_shard(archiver, pins, track);
        }
    }
    struct ctl_target targets[ARCHIVER_TARGETS_MAX];
    const int count = archiver_targets(archiver, SHARD_FIRST, targets);
    archiver_unlock(archiver);
    bool has_pin = false;
    for (struct pin *pin = pins->items; pin < pins->items + LIMIT_SHARDS; pin++) {
        has_pin |= link_send(&pin->link, "MERGED-FILES", NULL, 0);
    }
    if (has_pin && !request_set_mark(targets, count)) {
        close_pins(pins);
    }
    pins->kept_ms = archiver_now_ms();
    archiver_lock(archiver);
}

/* ---- The archive ---- */

/* The nodes keep their files meanwhile, so the upload continues with the same piece. */
static bool wait_with_files(void *context, const struct store_outage *outage)
{
    struct upload *upload = context;
    if (archiver_now_ms() >= upload->pins->kept_ms + OUTAGE_KEEP_ALIVE_MS) {
        keep_pins(upload->pins);
        if (link_send(&upload->link, "READ", first_byte, 2)) {
            freeReplyObject(await_reply(upload, READ_MS));
        }
    }
    archiver_lock(upload->archiver);
    const bool is_ended = upload->track->is_ended;
    archiver_unlock(upload->archiver);
    upload->has_outage = true;
    return !is_ended && archiver_await_store(upload->archiver, outage);
}

/* An outage that stayed on record would let a standby take over. */
static void note_progress(struct upload *upload, bool is_done)
{
    if (is_done && upload->has_outage) {
        upload->has_outage = false;
        archiver_relieve(&upload->archiver->session.store_complaint,
                         "the archive can be written again");
    }
}

/* No manifest names the pieces unless the whole file has its hash. */
static bool put_file(struct upload *upload, const struct archive_object *file, bool is_last)
{
    const struct archive_tree tree =
        archive_tree_of(upload->archive, ARCHIVE_FILES, &upload->track->group);
    struct hash_stream *hash = hash_stream_create(0);
    uint8_t *bytes = mem_alloc(min_u64(file->size, ARCHIVE_PIECE_BYTES));
    bool is_read = true;
    bool is_put = true;
    for (uint64_t at = 0; at < file->size && is_read && is_put; at += ARCHIVE_PIECE_BYTES) {
        const size_t size = min_u64(file->size - at, ARCHIVE_PIECE_BYTES);
        const uint16_t tag =
            upload->tag | (is_last && at + size == file->size ? ARCHIVE_TAG_LAST : 0);
        struct archive_object piece = {
            .key = upload->snapshot.set,
            .detail = archive_piece_tag(archive_piece_detail(file->hash, at), tag)};
        is_read = read_file(upload, bytes, size);
        if (is_read) {
            hash_stream_add(hash, slice_of(bytes, size));
            is_put = archive_tree_put(&tree, &piece, slice_of(bytes, size));
            archive_snapshot_add(&upload->snapshot, piece);
            upload->sent_bytes += piece.size;
            note_progress(upload, is_put);
        }
    }
    mem_free(bytes);
    const bool is_same = hash_stream_finish(hash) == file->hash;
    return is_put && (is_same ||
                      archive_fail(upload->archive, STORE_STOPPED, "the node's file is not whole"));
}

/* A restore would replay the log of a copy of the cluster on this snapshot. The follower of an idle
 * shard has had no reason to look for such a log. It may also just be finishing an upload. */
static bool check_own_log(struct upload *upload)
{
    struct archiver *archiver = upload->archiver;
    struct track *track = upload->track;
    const struct archive_tree tree = archive_tree_of(upload->archive, ARCHIVE_LOG, &track->group);
    struct archive_object last;
    if (!archive_tree_find_last(&tree, UINT64_MAX, &last)) {
        return false;
    }
    const double until_ms = archiver_now_ms() + FOLLOWER_MS;
    archiver_lock(archiver);
    while (last.key > track->durable && archiver_wait(archiver, until_ms)) {
    }
    if (last.key > track->durable && track->stray_from == 0) {
        track->stray_from = track->durable + 1;
    }
    const bool is_own = last.key <= track->durable && !archiver_is_forked(&archiver->session);
    archiver_unlock(archiver);
    return is_own || link_fail(&upload->link, "another archiver has continued the shard's log") ||
           archive_fail(upload->archive, STORE_STOPPED, "%s", upload->link.error);
}

static bool put_snapshot(struct upload *upload)
{
    struct archive_snapshot *snapshot = &upload->snapshot;
    const struct archive_group *group = &upload->track->group;
    struct archive_snapshot earlier;
    bool is_put = archive_snapshot_load_present(upload->archive, group, snapshot->set, &earlier);
    const uint32_t last = archive_snapshot_find_last_new(&upload->files, &earlier);
    for (uint32_t i = 0; i < upload->files.count && is_put; i++) {
        const struct archive_object *file = &upload->files.files[i];
        upload->offset = upload->end;
        upload->end += file->size;
        is_put = archive_snapshot_share(snapshot, &earlier, file->size, file->hash) ||
                 put_file(upload, file, i == last);
    }
    mem_free(earlier.files);
    upload->sends_manifest =
        is_put && check_own_log(upload) &&
        archive_snapshot_may_commit(upload->archive, group, snapshot, upload->tag);
    is_put = upload->sends_manifest && archive_snapshot_put(upload->archive, group, snapshot);
    if (!is_put && upload->archive->outcome == STORE_DAMAGED && upload->sent_bytes > 0) {
        upload->archive->outcome = STORE_UNAVAILABLE; /* A new attempt replaces a lost piece. */
    }
    return is_put;
}

/* With the lock held. The hash of the manifest is not needed any more. */
static void note_snapshot(const struct upload *upload)
{
    struct archiver *archiver = upload->archiver;
    const struct archive_snapshot *snapshot = &upload->snapshot;
    struct track *track = upload->track;
    const struct archive_object *before = track_newest_snapshot(track);
    char size[CTL_SIZE_BYTES];
    ctl_text_size(size, upload->sent_bytes);
    archiver_say("shard %u: %s snapshot of index %" PRIu64 ", %s uploaded", track->group.number,
                 before != NULL && before->detail == snapshot->set ? "incremental" : "full",
                 snapshot->index, size);
    track_note_upload(track, snapshot->index, snapshot->set);
    track->state_bytes = snapshot->bytes;
    archiver->session.hurry_until_ms = archiver_now_ms() + HURRY_MS;
    archiver->has_started = true;
}

/* It is called with the lock held, and releases it meanwhile. Returns whether it succeeded. */
static bool take_snapshot(struct upload *upload, struct complaint *complaint)
{
    struct archiver *archiver = upload->archiver;
    struct track *track = upload->track;
    const struct archive_object *before = track_newest_snapshot(track);
    const uint64_t replay_bytes = track->replay_bytes;
    upload->index_min = max_u64(track->start, before == NULL ? 0 : before->key);
    upload->link.target = archiver->session.nodes[track->group.number];
    upload->tag = (uint16_t)(((archiver->id >> 1) + archiver->uploads++) * ARCHIVE_TAG_STEP);
    track->holders++;
    archiver_unlock(archiver);
    bool is_stored = archiver_read_sets(archiver, upload->archive);
    archiver_lock(archiver);
    if (is_stored && archiver->session.set == 0) {
        archiver->session.set = archiver_set_clock_ms(archiver);
    }
    upload->snapshot.set = archiver->session.set;
    const bool is_full = track_begins_set(track, upload->snapshot.set);
    if (is_stored && upload->pins->set != upload->snapshot.set) {
        close_pins(upload->pins);
        upload->pins->set = upload->snapshot.set;
        if (archiver->session.set != archiver->session.complete_set) {
            pin_set(archiver, upload->pins);
        }
    }
    archiver_unlock(archiver);
    note_progress(upload, is_stored);
    const bool is_open = is_stored && open_files(upload, is_full);
    is_stored = is_stored && (!is_open || put_snapshot(upload));
    const bool is_done = archiver_note_store(archiver, upload->archive, is_stored) && is_open;
    if (is_done) {
        archiver_relieve(complaint, "snapshots work again");
        archiver_relieve(&archiver->session.store_complaint, "the archive can be written again");
    } else if (is_stored || upload->archive->outcome == STORE_STOPPED) {
        archiver_complain(complaint, GRACE_MS, "cannot take a snapshot of shard %u from %s:%d: %s",
                          track->group.number, upload->link.target.host, upload->link.target.port,
                          upload->link.error[0] != '\0' ? upload->link.error
                                                        : "a file does not match its hash");
    }
    link_close(&upload->link); /* The node then releases the files. */
    archiver_lock(archiver);
    if (is_done) {
        note_snapshot(upload);
        track->replay_bytes -= replay_bytes;
    }
    track->retry_ms = archiver_now_ms() + (is_done ? 0 : RETRY_MS);
    track->holders--;
    (void)pthread_cond_broadcast(&archiver->changed);
    return is_done;
}

/* A session sweeps after each of its uploads that fails. It includes other archivers' uploads only
 * at its start and after a new set, so that two archivers cannot keep cancelling each other. */
struct sweeper {
    double begun_ms; /* of the session */
    double due_ms;   /* INFINITY: there is nothing to clean up */
    struct archive_sweep request;
    struct complaint complaint;
};

/* It is called with the lock held, and releases it meanwhile. It does not wait for the store,
 * because a store that cannot delete must still get its snapshots. */
static void sweep_if_due(struct archiver *archiver, struct archive *archive,
                         struct sweeper *sweeper)
{
    struct archive_sweep *request = &sweeper->request;
    const uint64_t set = archiver->session.complete_set;
    if (isinf(sweeper->due_ms) && request->has_abandoned && set > request->from_set) {
        request->includes_others = true;
    } else if (!archiver->session.is_loaded || archiver_now_ms() < sweeper->due_ms) {
        return;
    }
    archiver_unlock(archiver);
    request->from_set = min_u64(request->from_set, set);
    /* Younger uploads may be this session's or a successor's. The store counts whole seconds. */
    request->age_seconds = (uint64_t)(archiver_now_ms() - sweeper->begun_ms) / 1000 + 2;
    const bool is_done = archive_sweep(archive, request);
    const bool retries = !is_done && archive->outcome == STORE_UNAVAILABLE;
    if (is_done) {
        archiver_relieve(&sweeper->complaint, "interrupted uploads have been cleaned up");
    } else {
        archiver_complain(&sweeper->complaint, 0, "cannot clean up after interrupted uploads: %s",
                          archive->error);
    }
    sweeper->due_ms = retries ? archiver_now_ms() + GRACE_MS : INFINITY;
    if (!retries) {
        *request = (struct archive_sweep){.from_set = set, .has_abandoned = request->has_abandoned};
    }
    archiver_lock(archiver);
}

void *archiver_take_snapshots(void *context)
{
    struct archiver *archiver = context;
    struct complaint complaint = {0, 0};
    struct archive archive;
    if (!archiver_open(archiver, &archive)) {
        return NULL;
    }
    struct pins *pins = mem_alloc_zeroed(1, sizeof(*pins));
    struct sweeper sweeper = {.begun_ms = archiver_now_ms(),
                              .request = {.from_set = UINT64_MAX, .includes_others = true}};
    archiver_lock(archiver);
    while (!archiver_is_stopping()) {
        sweep_if_due(archiver, &archive, &sweeper);
        struct upload upload = {.archiver = archiver,
                                .pins = pins,
                                .archive = &archive,
                                .track = choose_track(&archiver->session)};
        if (upload.track == NULL || archiver->session.is_draining) {
            close_pins(pins);
            (void)archiver_wait(archiver, archiver_now_ms() + ARCHIVER_TICK_MS);
            continue;
        }
        object_store_on_outage(archive.store, wait_with_files, &upload);
        if (!take_snapshot(&upload, &complaint) && upload.sent_bytes > 0) {
            struct archive_sweep *own = &sweeper.request;
            own->first_tag = own->first_tag == own->end_tag ? upload.tag : own->first_tag;
            own->end_tag = (uint16_t)(upload.tag + ARCHIVE_TAG_STEP);
            if (upload.sends_manifest) { /* It may still arrive, so its pieces must stay. */
                own->first_tag = own->end_tag;
            }
            sweeper.due_ms = 0;
        }
        object_store_on_outage(archive.store, NULL, NULL);
        freeReplyObject(upload.piece);
        mem_free(upload.files.files);
        mem_free(upload.snapshot.files);
    }
    archiver_unlock(archiver);
    close_pins(pins);
    mem_free(pins);
    archive_close(&archive);
    return NULL;
}
