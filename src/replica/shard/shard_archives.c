/* shard_archives.c -- see shard_archives.h. */
#include "replica/shard/shard_archives.h"

#include <stdlib.h>

#include "base/min_max.h"
#include "replica/shard/shards_internal.h"
#include "replica/time/wall_clocks.h"
#include "wire/shard/shard_mark.h"

enum {
    LEASE_MS = 3000,
    RUNNING_MS = 20 * 1000, /* an archiver whose store fails reports every 15 s */
    FIND_LEADER_MS = 10 * 1000,
    LOG_PROGRESS_EVERY_MS = 2000,
    LOG_IDLE_EVERY_MS = 3600 * 1000,
    ACTIVE_MS = 24 * LOG_IDLE_EVERY_MS,
};

/* ---- Reading ---- */

uint32_t shard_archives_count(const struct replica *replica)
{
    const struct shard_archives *archives = &replica->shards->archives;
    bool is_own = memcmp(archives->group.bytes, replica->applied_configuration.cluster_id,
                         RAFT_CLUSTER_ID_BYTES) == 0;
    return is_own ? archives->count : 0;
}

static bool is_active(const struct replica *replica, const struct archive_record *record)
{
    const struct shard_archives *archives = &replica->shards->archives;
    return replica->now_ms < archives->active_until_ms[record - archives->records] ||
           wall_clocks_now(replica) - record->reported_ms < ACTIVE_MS;
}

uint64_t shard_archives_needed_after(const struct replica *replica)
{
    uint64_t index = UINT64_MAX;
    for (uint32_t i = 0; i < shard_archives_count(replica); i++) {
        const struct archive_record *record = &replica->shards->archives.records[i];
        if (is_active(replica, record)) {
            index = min_u64(index, record->index);
        }
    }
    return index;
}

bool shard_archives_are_active(const struct replica *replica)
{
    return shard_archives_needed_after(replica) != UINT64_MAX;
}

/* NULL: no archiver of that archive is reporting to this node. */
static const struct archive_lease *find_live_lease(const struct replica *replica, uint64_t archive)
{
    for (uint32_t i = 0; i < SHARD_ARCHIVES_MAX; i++) {
        const struct archive_lease *lease = &replica->shards->archives.leases[i];
        if (lease->archive == archive && lease->until_ms > replica->now_ms) {
            return lease;
        }
    }
    return NULL;
}

static int64_t behind_since_ms(const struct replica *replica, const struct archive_record *record)
{
    const struct archive_lease *lease = find_live_lease(replica, record->archive);
    return lease != NULL ? lease->behind_since_ms : record->behind_since_ms;
}

/* A clock that was set back must not hide a lag. */
static uint64_t lag_of(const struct replica *replica, uint32_t at)
{
    const struct shard_archives *archives = &replica->shards->archives;
    const struct archive_record *record = &archives->records[at];
    const int64_t now_ms = wall_clocks_now(replica);
    const int64_t since_ms = behind_since_ms(replica, record);
    if (since_ms == 0) { /* No mark shows the changes since the last report of an inactive one. */
        return is_active(replica, record) ? shard_marks_are_pending(replica)
                                          : (uint64_t)(now_ms - record->reported_ms);
    }
    const uint64_t seen_ms = find_live_lease(replica, record->archive) != NULL
                                 ? 0
                                 : minus_u64(replica->now_ms, archives->noticed_ms[at]);
    return max_u64(seen_ms, now_ms > since_ms ? (uint64_t)(now_ms - since_ms) : 1);
}

int64_t shard_archives_lag_ms(const struct replica *replica)
{
    uint64_t lag_ms = 0;
    for (uint32_t i = 0; i < shard_archives_count(replica); i++) {
        lag_ms = max_u64(lag_ms, lag_of(replica, i));
    }
    return (int64_t)lag_ms;
}

/* ---- The row ---- */

static void store(struct replica *replica)
{
    const struct shard_archives *archives = &replica->shards->archives;
    struct buf bytes = {0};
    shard_id_encode(&archives->group, &bytes);
    for (uint32_t i = 0; i < archives->count; i++) {
        const struct archive_record *record = &archives->records[i];
        bytes_put_varint(&bytes, record->archive);
        bytes_put_varint(&bytes, record->index);
        bytes_put_varint(&bytes, record->point);
        bytes_put_varint(&bytes, (uint64_t)record->reported_ms);
        bytes_put_varint(&bytes, (uint64_t)record->behind_since_ms);
    }
    shard_store_row(replica, SHARD_ARCHIVES_ROW, &bytes);
}

void shard_archives_load(struct replica *replica)
{
    struct shard_archives *archives = &replica->shards->archives;
    struct bytes_reader reader = bytes_reader_of(shard_store_read(replica, SHARD_ARCHIVES_ROW));
    *archives = (struct shard_archives){.count = 0};
    shard_id_decode(&reader, &archives->group);
    while (!reader.bad && bytes_left(&reader) > 0 && archives->count < SHARD_ARCHIVES_MAX) {
        archives->noticed_ms[archives->count] =
            max_u64(replica->now_ms, replica->shards->created_ms);
        struct archive_record *record = &archives->records[archives->count++];
        record->archive = bytes_get_varint(&reader);
        record->index = bytes_get_varint(&reader);
        record->point = bytes_get_varint(&reader);
        record->reported_ms = (int64_t)bytes_get_varint(&reader);
        record->behind_since_ms = (int64_t)bytes_get_varint(&reader);
    }
}

/* ---- Applying ---- */

static struct archive_record *find_record(struct shard_archives *archives, uint64_t archive)
{
    for (uint32_t i = 0; i < archives->count; i++) {
        if (archives->records[i].archive == archive) {
            return &archives->records[i];
        }
    }
    return NULL;
}

/* If there is no room, it replaces the record that has been silent for longest. */
static struct archive_record *add_record(struct shard_archives *archives, uint64_t archive)
{
    uint32_t at = 0;
    for (uint32_t i = 1; i < archives->count; i++) {
        at = archives->records[i].reported_ms < archives->records[at].reported_ms ? i : at;
    }
    at = archives->count < SHARD_ARCHIVES_MAX ? archives->count++ : at;
    archives->records[at] = (struct archive_record){.archive = archive};
    return &archives->records[at];
}

/* What becomes of behind_since_ms when an archiver reports a point. */
static int64_t behind_after(const struct shards *shards, int64_t since_ms, uint64_t point,
                            int64_t point_ms, int64_t reported_ms)
{
    if (point != 0 && point >= shards->marks.applied) {
        return 0;
    }
    return since_ms == 0 ? reported_ms : point_ms > since_ms ? point_ms : since_ms;
}

static void apply_report(struct replica *replica, const struct shard_step *step)
{
    struct shards *shards = replica->shards;
    struct archive_record *record = find_record(&shards->archives, step->request);
    record = record != NULL ? record : add_record(&shards->archives, step->request);
    record->index = step->index;
    record->point = step->token;
    record->reported_ms = step->time_ms;
    const int64_t since_ms = behind_after(shards, record->behind_since_ms, step->token,
                                          (int64_t)step->chunk, step->time_ms);
    if (since_ms != record->behind_since_ms) {
        shards->archives.noticed_ms[record - shards->archives.records] = replica->now_ms;
    }
    record->behind_since_ms = since_ms;
    shards->archives.active_until_ms[record - shards->archives.records] =
        replica->has_started ? replica->now_ms + ACTIVE_MS : 0;
}

void shard_archives_apply(struct replica *replica, const struct shard_step *step)
{
    struct shard_archives *archives = &replica->shards->archives;
    struct bytes_reader reader = bytes_reader_of(step->bytes);
    struct shard_id group;
    shard_id_decode(&reader, &group);
    if (step->request == 0 || !shard_id_equals(&group, &archives->group)) {
        archives->group = group;
        archives->count = 0;
    }
    if (step->request != 0) {
        apply_report(replica, step);
    }
    store(replica);
}

void shard_archives_note_mark(struct replica *replica, int64_t time_ms)
{
    struct shard_archives *archives = &replica->shards->archives;
    for (uint32_t i = 0; i < archives->count; i++) {
        if (archives->records[i].behind_since_ms == 0) {
            archives->records[i].behind_since_ms = time_ms;
            archives->noticed_ms[i] = replica->now_ms;
            store(replica);
        }
    }
    for (uint32_t i = 0; i < SHARD_ARCHIVES_MAX; i++) {
        if (archives->leases[i].behind_since_ms == 0) {
            archives->leases[i].behind_since_ms = time_ms;
        }
    }
}

/* ---- The leader ---- */

bool shard_archives_are_led(const struct replica *replica)
{
    return shards_is_leading(replica);
}

/* A point from the future would hide the lag until that time. */
static uint64_t point_ms_of(const struct replica *replica, const struct archive_report *report)
{
    return min_u64((uint64_t)report->point_ms, (uint64_t)wall_clocks_now(replica));
}

static bool propose_report(struct replica *replica, const struct archive_report *report)
{
    return shards_propose(
        replica, &(struct shard_step){.type = STEP_ARCHIVED,
                                      .request = report->archive,
                                      .index = report->index,
                                      .token = report->point,
                                      .chunk = point_ms_of(replica, report),
                                      .time_ms = wall_clocks_now(replica),
                                      .bytes = slice_of(replica->applied_configuration.cluster_id,
                                                        RAFT_CLUSTER_ID_BYTES)});
}

bool shard_archives_forget(struct replica *replica)
{
    return propose_report(replica, &(struct archive_report){.archive = 0});
}

/* The lease of that archive, or else one that has run out. NULL: there is neither. */
static struct archive_lease *find_lease(struct replica *replica, uint64_t archive)
{
    struct archive_lease *unused = NULL;
    for (uint32_t i = 0; i < SHARD_ARCHIVES_MAX; i++) {
        struct archive_lease *lease = &replica->shards->archives.leases[i];
        if (lease->archive == archive) {
            return lease;
        }
        unused = lease->until_ms <= replica->now_ms ? lease : unused;
    }
    if (unused != NULL) {
        *unused = (struct archive_lease){.archive = archive};
    }
    return unused;
}

void shard_archives_release(struct replica *replica, uint64_t archive, uint64_t archiver)
{
    for (uint32_t i = 0; i < SHARD_ARCHIVES_MAX; i++) {
        struct archive_lease *lease = &replica->shards->archives.leases[i];
        if (lease->archive == archive && lease->archiver == archiver) {
            lease->archiver = 0;
        }
    }
}

static bool is_news(struct replica *replica, const struct archive_report *report)
{
    const struct archive_record *record = find_record(&replica->shards->archives, report->archive);
    return record == NULL || shard_archives_count(replica) == 0 || record->index != report->index ||
           record->point != report->point ||
           llabs(wall_clocks_now(replica) - record->reported_ms) >= LOG_IDLE_EVERY_MS;
}

enum archive_verdict shard_archives_report(struct replica *replica,
                                           const struct archive_report *given)
{
    /* A point that this shard has not marked is from another history of the cluster. */
    const struct archive_report *report =
        given->point <= replica->highest_mark
            ? given
            : &(struct archive_report){given->archive, given->archiver, given->index, 0, 0};
    struct archive_lease *lease = find_lease(replica, report->archive);
    if (lease == NULL) {
        return ARCHIVE_TOO_MANY;
    }
    if (lease->archiver != 0 && lease->archiver != report->archiver &&
        lease->until_ms > replica->now_ms) {
        lease->standby = report->archiver;
        lease->standby_ms = replica->now_ms;
        return ARCHIVE_STANDBY;
    }
    const struct archive_record *record = find_record(&replica->shards->archives, report->archive);
    const bool is_known = record != NULL && shard_archives_count(replica) > 0;
    lease->behind_since_ms = behind_after(
        replica->shards, is_known ? behind_since_ms(replica, record) : 0, report->point,
        (int64_t)point_ms_of(replica, report), wall_clocks_now(replica));
    lease->behind_since_ms =
        (int64_t)min_u64((uint64_t)lease->behind_since_ms, (uint64_t)wall_clocks_now(replica));
    lease->standby = lease->standby == report->archiver ? 0 : lease->standby;
    lease->archiver = report->archiver;
    lease->until_ms = replica->now_ms + LEASE_MS;
    bool is_due =
        lease->logged_ms == 0 || replica->now_ms >= lease->logged_ms + LOG_PROGRESS_EVERY_MS;
    if (is_due && is_news(replica, report) && propose_report(replica, report)) {
        lease->logged_ms = replica->now_ms;
    }
    return ARCHIVE_ACCEPTED;
}

/* ---- Running archivers ---- */

void shard_archives_turn(struct replica *replica)
{
    struct shard_archives *archives = &replica->shards->archives;
    const uint64_t now_ms = replica->now_ms;
    replica->self_info.archivers = 0;
    if (replica->status.role != RAFT_LEADER) {
        archives->led_since_ms = 0;
    } else if (archives->led_since_ms == 0) {
        archives->led_since_ms = now_ms;
    } else if (now_ms >= archives->led_since_ms + FIND_LEADER_MS) {
        uint32_t count = 0;
        for (uint32_t i = 0; i < SHARD_ARCHIVES_MAX; i++) {
            const struct archive_lease *lease = &archives->leases[i];
            count += lease->archive != 0 && now_ms < lease->until_ms - LEASE_MS + RUNNING_MS;
            count += lease->standby != 0 && now_ms < lease->standby_ms + RUNNING_MS;
        }
        replica->self_info.archivers = count + 1;
    }
}

int64_t shard_archives_count_archivers(const struct replica *replica)
{
    const struct shard_state *state = shards_state(replica);
    if (state->standing == SHARD_MEMBER && state->number != SHARD_FIRST) {
        const struct shard_status *first = shards_status(replica, SHARD_FIRST);
        return first == NULL ? -1 : (int64_t)first->archivers - 1;
    }
    const struct peer_node_info *leader = replica_peer_info(replica, replica->status.leader);
    return leader == NULL ? -1 : (int64_t)leader->archivers - 1;
}
