/* archiver_ship.c -- copies a shard's committed entries from a node to the archive. */
#include "cli/archive/archiver_internal.h"

#include <inttypes.h>
#include <stdio.h>

#include "archive/archive_log.h"
#include "archive/archiver_resume.h"
#include "base/hash.h"
#include "base/min_max.h"
#include "cli/archive/archive_contents.h"
#include "storage/log/log_checksum.h"
#include "wire/entry_skip.h"
#include "wire/shard/shard_summary.h"

enum {
    /* A segment is full at this size; the last reply may add ENTRY_RUN_REPLY_BYTES. */
    FULL_BYTES = 6 << 20,
    FULL_BYTES_OF_MANY = 2 << 20,
    FEW_SHARDS = 3,
    FILLER_BYTES_MAX = 256 << 10,
    TIMEOUT_MS_MAX = 60 * 1000,
    AWAIT_MS = 200,
    /* If an upload is this late, a copy of the cluster may have continued the archived log. */
    QUIET_MS = 1500,
};

#define ERROR_DISORDER "the node sent other log entries than were requested"

/* ---- Reading from a node ---- */

struct reading {
    struct follower *follower;
    struct archiver_link *link;
    struct log_piece piece;
    uint64_t index;
    uint64_t offset; /* of the piece, in a large entry */
};

/* A node that hangs must not occupy a handle, so the handle is taken when the reply begins. A slow
 * node gets more time at the next attempt. */
static bool fetch(struct reading *reading, uint64_t index, uint64_t offset)
{
    struct follower *follower = reading->follower;
    const uint64_t numbers[] = {index, offset};
    follower->store_since_ms = 0;
    reading->index = index;
    reading->offset = offset;
    log_piece_release(&reading->piece);
    if (!link_send(reading->link, "LOG", numbers, 2)) {
        return false;
    }
    for (int waited_ms = 0; !link_await(reading->link, AWAIT_MS); waited_ms += AWAIT_MS) {
        if (waited_ms >= follower->timeout_ms || archiver_is_stopping()) {
            follower->timeout_ms = (int)min_u64(2 * (uint64_t)follower->timeout_ms, TIMEOUT_MS_MAX);
            return link_fail(reading->link, "timed out waiting for a reply");
        }
    }
    if (!follower_take_handle(follower)) {
        return link_fail(reading->link, "the archiver is stopping");
    }
    follower->store_since_ms = 0;
    const bool is_received = link_receive_log(reading->link, follower->timeout_ms, &reading->piece);
    follower->store_since_ms = (uint64_t)archiver_now_ms();
    return is_received;
}

static bool fetch_next_piece(struct reading *reading)
{
    const uint64_t more = reading->piece.more;
    const struct log_piece *piece = &reading->piece;
    return fetch(reading, reading->index, reading->offset + piece->entries.size) &&
           ((piece->entries.size > 0 && piece->entries.size + piece->more == more) ||
            link_fail(reading->link, ERROR_DISORDER));
}

/* Reads the rest of the first entry of the piece, and computes its checksum. */
static bool digest_entry(struct reading *reading, uint64_t *checksum)
{
    const struct log_piece *piece = &reading->piece;
    struct bytes_reader reader = bytes_reader_of(piece->entries);
    struct entry_run_head head;
    if (!entry_run_get_head(&reader, &head) || head.index != reading->index ||
        bytes_left(&reader) + piece->more < head.payload_bytes) {
        return link_fail(reading->link, ERROR_DISORDER);
    }
    const struct raft_entry entry = {.index = head.index, .term = head.term, .type = head.type};
    struct hash_stream *payload = hash_stream_create(log_checksum_seed(&entry));
    struct slice bytes = slice_of(reader.at, min_u64(bytes_left(&reader), head.payload_bytes));
    bool is_read = true;
    for (bool has_more = true; is_read && has_more; bytes = piece->entries) {
        hash_stream_add(payload, bytes);
        has_more = piece->more > 0;
        is_read = !has_more || fetch_next_piece(reading);
    }
    *checksum = hash_stream_finish(payload);
    return is_read;
}

enum follower_match follower_compare(struct follower *follower, struct archiver_link *link)
{
    struct reading reading = {.follower = follower, .link = link};
    const uint64_t durable = follower->track->durable;
    uint64_t checksum = 0;
    enum follower_match match = MATCH_FAILED;
    if (!fetch(&reading, follower->checksum == 0 ? durable + 1 : durable, 0)) {
        match = link_error_is(link, "NOLOG") ? MATCH_LACKING : MATCH_FAILED;
    } else if (reading.piece.commit < durable) {
        match = MATCH_BEHIND;
    } else if (follower->checksum == 0 || digest_entry(&reading, &checksum)) {
        match = checksum == follower->checksum ? MATCH_SAME : MATCH_DIFFERENT;
    }
    log_piece_release(&reading.piece);
    follower_release_handle(follower);
    return match;
}

/* ---- Two histories ---- */

/* is_exact: the entry before that one is known to be the same in both. */
static bool put_fork(struct follower *follower, const struct archiver_link *link, uint64_t from,
                     bool is_exact)
{
    const struct archive_tree forks =
        archive_tree_of(follower->handle, ARCHIVE_FORKS, &follower->track->group);
    char node[256];
    (void)snprintf(node, sizeof(node), "%.200s:%d", link->target.host, link->target.port);
    return archive_tree_put_note(&forks, from, !is_exact, node);
}

/* Compares one committed entry. MATCH_LACKING: the node or the archive does not have it. */
static enum follower_match compare_entry(struct reading *reading, uint64_t index)
{
    struct follower *follower = reading->follower;
    struct archive_log log;
    uint64_t checksum = 0;
    if (!fetch(reading, index, 0)) {
        return link_error_is(reading->link, "NOLOG") ? MATCH_LACKING : MATCH_FAILED;
    }
    if (reading->piece.commit < index) {
        return MATCH_BEHIND;
    }
    if (!digest_entry(reading, &checksum)) {
        return MATCH_FAILED;
    }
    archive_log_begin(&log, follower->handle, &follower->track->group, index - 1);
    enum follower_match match = MATCH_FAILED;
    if (archive_log_next(&log) == ARCHIVE_LOG_ENTRY) {
        /* A large entry is cut short, but it is the last of its segment. */
        const uint64_t archived = index == log.segment.span.last
                                      ? log.segment.span.last_checksum
                                      : log_checksum_of(&log.current.entry);
        match = archived == checksum ? MATCH_SAME : MATCH_DIFFERENT;
    } else if (archive_is_damaged(follower->handle)) {
        match = MATCH_LACKING;
    }
    archive_log_close(&log);
    return match;
}

/* Only a committed entry that differs proves a fork, because a node may merely be behind. */
void follower_note_fork(struct follower *follower, struct archiver_link *link)
{
    struct reading reading = {.follower = follower, .link = link};
    uint64_t low = 0;
    uint64_t high = follower->track->durable;
    enum follower_match match = compare_entry(&reading, high);
    if (match == MATCH_BEHIND && reading.piece.commit > 0) {
        high = reading.piece.commit;
        match = compare_entry(&reading, high);
    }
    const bool is_forked = match == MATCH_DIFFERENT;
    bool is_exact = false;
    while (is_forked && match != MATCH_FAILED && low + 1 < high) {
        const uint64_t middle = low + (high - low) / 2;
        match = compare_entry(&reading, middle);
        *(match == MATCH_DIFFERENT ? &high : &low) = middle;
        is_exact = match == MATCH_DIFFERENT ? is_exact : match == MATCH_SAME;
    }
    follower->has_proved_fork = is_forked && put_fork(follower, link, high, is_exact);
    log_piece_release(&reading.piece);
    follower_release_handle(follower);
}

/* ---- Segments of other archivers ---- */

/* Sets forked to the segment's first entry if the cluster does not have its last one. */
static enum follower_shipment compare_segment(struct follower *follower,
                                              const struct archive_object *object, uint64_t *forked)
{
    struct reading reading = {.follower = follower, .link = follower->source};
    struct archive_segment segment = {.keeps_large = false};
    uint64_t checksum = 0;
    const bool is_loaded =
        archive_segment_load(follower->handle, &follower->track->group, object, &segment);
    buf_deinit(&segment.bytes);
    if (!is_loaded) {
        return archive_is_damaged(follower->handle) ? SHIPPED_ALL : SHIPPING_STORE_FAILED;
    }
    const bool is_read = fetch(&reading, object->key, 0) &&
                         (reading.piece.commit < object->key || digest_entry(&reading, &checksum));
    log_piece_release(&reading.piece);
    *forked = is_read && checksum != segment.span.last_checksum ? object->detail : 0;
    return is_read || link_error_is(reading.link, "NOLOG") ? SHIPPED_ALL : SHIPPING_NODE_FAILED;
}

static void note_comparison(struct follower *follower, uint64_t from, uint64_t forked)
{
    struct track *track = follower->track;
    const struct archive_tree forks =
        archive_tree_of(follower->handle, ARCHIVE_FORKS, &track->group);
    archiver_lock(follower->archiver);
    follower->is_forked = forked != 0;
    if (forked != 0 || track->stray_from == from) {
        track->stray_from = forked != 0 ? from : 0;
        track->compared = forked != 0 ? track->compared : track->durable;
    }
    archiver_unlock(follower->archiver);
    follower->checked_ms = archiver_now_ms();
    if (forked == 0) {
        follower->has_noted_fork =
            follower->has_noted_fork && !archive_tree_delete(&forks, UINT64_MAX, UINT64_MAX);
        archiver_relieve(&follower->fork_complaint,
                         "the archive has only this cluster's log again");
        return;
    }
    /* A new leader needs a moment to know what is committed. */
    archiver_complain(&follower->fork_complaint, ARCHIVER_TICK_MS / 2.0,
                      "THE ARCHIVE IS DAMAGED: a copy of this cluster has written its own log of "
                      "shard %u to %s, from entry %" PRIu64 " on. The newest points are not this "
                      "cluster's, and archiving has stopped. Stop the copy's archiver; "
                      "then " ARCHIVE_MOVE_ADVICE,
                      follower->number, follower->handle->location, from);
    if (follower->fork_complaint.logged_ms != 0 && !follower->has_noted_fork) {
        follower->has_noted_fork = put_fork(follower, follower->source, from, true);
    }
}

/* Compares the segments from that entry on that overlap, and the last if it is beyond the track.
 * They may also come from an archiver of this cluster that has lost or taken the lease. */
static enum follower_shipment check_strays(struct follower *follower, uint64_t from)
{
    const struct track *track = follower->track;
    const struct archive_tree tree = archive_tree_of(follower->handle, ARCHIVE_LOG, &track->group);
    struct archive_cursor cursor;
    struct archive_object object;
    struct archive_object before = {.key = 0};
    enum follower_shipment result = SHIPPED_ALL;
    uint64_t forked = 0;
    archive_cursor_begin(&cursor, &tree, min_u64(from, track->durable));
    for (; result == SHIPPED_ALL && forked == 0 && archive_cursor_next(&cursor, &object);
         before = object) {
        if (object.detail <= before.key &&
            (result = compare_segment(follower, &before, &forked)) == SHIPPED_ALL && forked == 0) {
            result = compare_segment(follower, &object, &forked);
        }
    }
    result = cursor.has_failed ? SHIPPING_STORE_FAILED : result;
    if (result == SHIPPED_ALL && forked == 0 && before.key > track->durable) {
        result = compare_segment(follower, &before, &forked);
    }
    if (result == SHIPPED_ALL && before.key < track->durable && track->start < track->durable) {
        (void)archive_log_lacks(follower->handle, &track->group, track->durable, UINT64_MAX);
        archiver_note_damage(follower->archiver, follower->handle);
    }
    if (result == SHIPPED_ALL) {
        note_comparison(follower, from, forked);
    }
    return result == SHIPPED_ALL && forked != 0 ? SHIPPING_FORKED : result;
}

static enum follower_shipment check_before_upload(struct follower *follower)
{
    return archiver_now_ms() <
                   follower->checked_ms + (double)archiver_upload_ms(follower->archiver) + QUIET_MS
               ? SHIPPED_ALL
               : check_strays(follower, follower->track->durable + 1);
}

/* ---- Segments ---- */

struct shipment {
    struct reading reading;
    struct archive_span span;
    struct buf bytes; /* the segment; of a large entry, only what its first piece has */
    size_t head_bytes;
    uint64_t size;
    uint64_t decided;    /* as in struct track, once the segment is uploaded */
    uint64_t busy_index; /* of the last entry that track_is_idle does not accept, or 0 */
    uint64_t summarized; /* the index that the last summary describes, or 0 */
    bool has_skip;
    bool has_news;
    bool is_last; /* the node had no further committed entry */
};

static void put_head(struct shipment *shipment)
{
    const struct follower *follower = shipment->reading.follower;
    struct buf head = {0};
    archive_segment_put_head(follower->handle, &follower->track->group, &shipment->span, &head);
    shipment->head_bytes = buf_size(&head);
    if (buf_size(&shipment->bytes) == 0) {
        buf_append_slice(&shipment->bytes, buf_slice(&head));
    } else {
        memcpy(shipment->bytes.bytes, head.bytes, buf_size(&head));
    }
    buf_deinit(&head);
}

/* A rolled-back cluster repeats the numbers of marks, which shows even across a gap. */
static bool add_piece(struct shipment *shipment)
{
    struct follower *follower = shipment->reading.follower;
    const struct log_piece *piece = &shipment->reading.piece;
    struct bytes_reader reader = bytes_reader_of(piece->entries);
    struct entry_run_head head;
    struct slice payload;
    while (entry_run_next(&reader, &head, &payload) && head.index == shipment->span.last + 1) {
        struct archive_entry entry;
        struct shard_mark mark;
        struct shard_summary summary;
        struct command_position command;
        archive_entry_set(&entry, &head, payload);
        if (shard_mark_read(&entry.entry, &mark) && mark.number <= follower->mark_floor) {
            follower->has_proved_fork =
                follower->has_proved_fork ||
                put_fork(follower, shipment->reading.link, head.index, false);
            return link_fail(shipment->reading.link, FOLLOWER_DIFFERS);
        }
        shipment->has_skip |= head.type == RAFT_ENTRY_COMMAND && entry_skip_find(payload, &command);
        shipment->has_news |= !track_is_filler(&entry.entry);
        shipment->busy_index = track_is_idle(&entry.entry) ? shipment->busy_index : head.index;
        if (shard_summary_read(&entry.entry, &summary)) {
            shipment->summarized = summary.index;
        }
        shipment->span.last++;
        if (bytes_left(&reader) == 0) {
            shipment->span.last_checksum = log_checksum_of(&entry.entry);
            buf_append_slice(&shipment->bytes, piece->entries);
            return true;
        }
    }
    return piece->entries.size == 0 || link_fail(shipment->reading.link, ERROR_DISORDER);
}

/* Collects entries up to what was committed at the first reply, so that a steady stream of writes
 * cannot delay the upload. */
static bool collect(struct shipment *shipment, uint64_t full_bytes)
{
    const struct log_piece *piece = &shipment->reading.piece;
    const uint64_t commit = piece->commit;
    const uint64_t applied = piece->applied;
    while (piece->more == 0) {
        if (!add_piece(shipment)) {
            return false;
        }
        shipment->decided = shipment->span.last >= commit ? applied : 0;
        shipment->is_last = shipment->span.last >= commit || piece->entries.size == 0;
        if (shipment->is_last || buf_size(&shipment->bytes) >= full_bytes) {
            break;
        }
        if (!fetch(&shipment->reading, shipment->span.last + 1, 0)) {
            return false;
        }
    }
    return true;
}

/* With the lock held. */
static void scan_entries(const struct shipment *shipment)
{
    struct follower *follower = shipment->reading.follower;
    struct bytes_reader reader = bytes_reader_of(buf_slice(&shipment->bytes));
    struct entry_run_head head;
    (void)bytes_get_bytes(&reader, shipment->head_bytes);
    while (bytes_left(&reader) > 0 && entry_run_get_head(&reader, &head)) {
        struct archive_entry entry;
        archive_entry_set(
            &entry, &head,
            bytes_get_bytes(&reader, min_u64(head.payload_bytes, bytes_left(&reader))));
        (void)track_scan(&follower->archiver->session.tracks, follower->track, &entry.entry);
    }
}

/* Lets points form without an upload, if the shard is idle. The archived log has to pass a new
 * snapshot, though, and while points are held up, its end shows that this shard is not to blame.
 * The first upload is never left out, so that a standby of version 0.4.0 finds a format that it
 * refuses, and does not take the location for an abandoned copy. */
static bool scan_if_idle(const struct shipment *shipment)
{
    const struct follower *follower = shipment->reading.follower;
    const struct archiver_session *session = &follower->archiver->session;
    const struct track *track = follower->track;
    archiver_lock(follower->archiver);
    const bool is_idle = shipment->busy_index == 0 && follower->has_uploaded &&
                         follower->checksum != 0 && follower->unlisted_ms == 0 &&
                         track->durable > track->unmarked_index && !session->is_held_up;
    if (is_idle) {
        scan_entries(shipment);
    }
    archiver_unlock(follower->archiver);
    return is_idle;
}

static enum follower_shipment ship_run(struct shipment *shipment, const struct archive_tree *tree)
{
    struct archiver *archiver = shipment->reading.follower->archiver;
    const struct track *track = shipment->reading.follower->track;
    archiver_lock(archiver);
    const bool are_few = archiver->view.count <= FEW_SHARDS;
    /* The points of an idle shard rely on a summary after its last change and its last snapshot. */
    const bool needs_summary =
        track->summarized < max_u64(max_u64(track->busy_index, track->unmarked_index), 1);
    archiver_unlock(archiver);
    if (!collect(shipment, are_few ? FULL_BYTES : FULL_BYTES_OF_MANY)) {
        return SHIPPING_NODE_FAILED;
    }
    log_piece_release(&shipment->reading.piece);
    /* Uploading only filler would cause a report, which is filler again. */
    if (shipment->is_last && buf_size(&shipment->bytes) < FILLER_BYTES_MAX &&
        !(needs_summary && shipment->summarized != 0) &&
        (!shipment->has_news || scan_if_idle(shipment))) {
        return SHIPPED_ALL;
    }
    const enum follower_shipment checked = check_before_upload(shipment->reading.follower);
    if (checked != SHIPPED_ALL) {
        return checked;
    }
    struct archive_object object = {.key = shipment->span.last, .detail = shipment->span.first};
    put_head(shipment);
    bytes_put_u64(&shipment->bytes, shipment->span.last_checksum);
    if (!archive_tree_put(tree, &object, buf_slice(&shipment->bytes))) {
        return SHIPPING_STORE_FAILED;
    }
    shipment->size = buf_size(&shipment->bytes);
    buf_truncate(&shipment->bytes, shipment->size - sizeof(uint64_t));
    return shipment->is_last ? SHIPPED_ALL : SHIPPED_SOME;
}

/* ---- An entry that comes in pieces ---- */

struct large_upload {
    struct shipment *shipment;
    struct slice rest; /* of the segment's head, of a piece, or of the trailer */
    bool has_pieces;
    uint8_t trailer[sizeof(uint64_t)];
};

static bool refill(struct large_upload *upload)
{
    struct reading *reading = &upload->shipment->reading;
    if (upload->has_pieces && reading->piece.more == 0) {
        upload->rest = slice_of(upload->trailer, sizeof(upload->trailer));
        return true;
    }
    bool is_read =
        upload->has_pieces ? fetch_next_piece(reading) : fetch(reading, reading->index, 0);
    upload->has_pieces = true;
    upload->rest = reading->piece.entries;
    return is_read && upload->rest.size > 0;
}

static bool read_large(void *context, uint8_t *out, size_t size)
{
    struct large_upload *upload = context;
    while (size > 0 && (upload->rest.size > 0 || refill(upload))) {
        const size_t some = min_u64(size, upload->rest.size);
        memcpy(out, upload->rest.bytes, some);
        upload->rest = slice_of(upload->rest.bytes + some, upload->rest.size - some);
        out += some;
        size -= some;
    }
    return size == 0;
}

/* The entry may not fit in memory, so the node sends it once for its checksum, and twice for the
 * upload. */
static enum follower_shipment ship_large(struct shipment *shipment, const struct archive_tree *tree)
{
    const struct log_piece *piece = &shipment->reading.piece;
    struct archive_span *span = &shipment->span;
    const enum follower_shipment checked = check_before_upload(shipment->reading.follower);
    if (checked != SHIPPED_ALL) {
        return checked;
    }
    struct large_upload upload = {.shipment = shipment};
    const uint64_t size =
        shipment->head_bytes + piece->entries.size + piece->more + sizeof(upload.trailer);
    span->last++;
    put_head(shipment);
    buf_append_slice(&shipment->bytes, piece->entries);
    bool is_read = digest_entry(&shipment->reading, &span->last_checksum);
    bytes_set_u64(upload.trailer, span->last_checksum);
    struct archive_object object = {.key = span->last, .detail = span->first, .size = size};
    upload.rest = slice_of(shipment->bytes.bytes, shipment->head_bytes);
    struct large_upload again = upload;
    object_store_on_outage(tree->archive->store, archiver_await_store,
                           shipment->reading.follower->archiver);
    const bool is_put = is_read && archive_tree_put_large(tree, &object, read_large,
                                                          (void *const[]){&upload, &again});
    object_store_on_outage(tree->archive->store, NULL, NULL);
    if (!is_put) {
        return is_read && tree->archive->outcome != STORE_STOPPED ? SHIPPING_STORE_FAILED
                                                                  : SHIPPING_NODE_FAILED;
    }
    shipment->size = size;
    return SHIPPED_SOME;
}

/* ---- After the upload ---- */

/* With the lock held. */
static void note_upload(const struct shipment *shipment)
{
    struct follower *follower = shipment->reading.follower;
    struct track *track = follower->track;
    scan_entries(shipment);
    const struct archive_object *snapshot = track_newest_snapshot(track);
    if (snapshot != NULL && shipment->span.last > snapshot->key) {
        track->replay_bytes += max_u64(shipment->size, ARCHIVER_SEGMENT_COST);
    }
    /* A snapshot may contain the skipped command, also one that is still being uploaded. */
    if (shipment->has_skip) {
        track->wanted_index = shipment->span.last;
    }
    track->durable = shipment->span.last;
    track->busy_index = max_u64(track->busy_index, shipment->busy_index);
    track->summarized = max_u64(track->summarized, shipment->summarized);
    follower->checksum = shipment->span.last_checksum;
    follower->checked_ms = archiver_now_ms();
    follower->has_uploaded = follower->archiver->has_started = true;
}

enum follower_shipment follower_ship(struct follower *follower)
{
    struct archiver *archiver = follower->archiver;
    struct track *track = follower->track;
    struct shipment shipment = {
        .reading = {.follower = follower, .link = follower->source},
        .span = {track->durable + 1, track->durable, track->start, follower->checksum, 0}};
    archiver_lock(archiver);
    const uint64_t stray_from = track->stray_from;
    archiver_unlock(archiver);
    enum follower_shipment result = SHIPPING_NODE_FAILED;
    if (fetch(&shipment.reading, shipment.span.first, 0)) {
        const struct archive_tree tree =
            archive_tree_of(follower->handle, ARCHIVE_LOG, &track->group);
        put_head(&shipment);
        result = stray_from == 0 ? SHIPPED_ALL : check_strays(follower, stray_from);
        result = result != SHIPPED_ALL             ? result
                 : shipment.reading.piece.more > 0 ? ship_large(&shipment, &tree)
                                                   : ship_run(&shipment, &tree);
        (void)archiver_note_store(archiver, follower->handle, result != SHIPPING_STORE_FAILED);
    }
    archiver_lock(archiver);
    if (shipment.size > 0) {
        note_upload(&shipment);
        archiver_relieve(&archiver->session.store_complaint, "the archive can be written again");
    }
    if (result == SHIPPED_ALL || result == SHIPPED_SOME) {
        track->decided = max_u64(track->decided, min_u64(shipment.decided, track->durable));
    }
    archiver_unlock(archiver);
    log_piece_release(&shipment.reading.piece);
    buf_deinit(&shipment.bytes);
    follower_release_handle(follower); /* which wakes the other threads */
    return result;
}
