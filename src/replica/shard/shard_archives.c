/* shard_archives.c -- see shard_archives.h. */
#include "replica/shard/shard_archives.h"

#include "base/min_max.h"
#include "replica/shard/shards_internal.h"
#include "wire/shard/shard_mark.h"

enum {
    LEASE_MS = 3000,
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
    return replica->wall_ms - record->reported_ms < ACTIVE_MS;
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

static int64_t behind_since_ms(const struct replica *replica, const struct archive_record *record)
{
    for (uint32_t i = 0; i < SHARD_ARCHIVES_MAX; i++) {
        const struct archive_lease *lease = &replica->shards->archives.leases[i];
        if (lease->archive == record->archive && lease->until_ms > replica->now_ms) {
            return lease->behind_since_ms;
        }
    }
    return record->behind_since_ms;
}

int64_t shard_archives_lag_ms(const struct replica *replica)
{
    int64_t lag_ms = 0;
    for (uint32_t i = 0; i < shard_archives_count(replica); i++) {
        const struct archive_record *record = &replica->shards->archives.records[i];
        int64_t since_ms = behind_since_ms(replica, record);
        if (since_ms == 0 && !is_active(replica, record)) {
            since_ms = record->reported_ms; /* No mark shows the changes since then. */
        }
        if (since_ms != 0 && replica->wall_ms - since_ms > lag_ms) {
            lag_ms = replica->wall_ms - since_ms;
        }
    }
    return lag_ms;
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

static void apply_report(struct shards *shards, const struct shard_step *step)
{
    struct archive_record *record = find_record(&shards->archives, step->request);
    record = record != NULL ? record : add_record(&shards->archives, step->request);
    record->index = step->index;
    record->point = step->token;
    record->reported_ms = step->time_ms;
    record->behind_since_ms = behind_after(shards, record->behind_since_ms, step->token,
                                           (int64_t)step->chunk, step->time_ms);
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
        apply_report(replica->shards, step);
    }
    store(replica);
}

void shard_archives_note_mark(struct replica *replica, int64_t time_ms)
{
    struct shard_archives *archives = &replica->shards->archives;
    for (uint32_t i = 0; i < archives->count; i++) {
        if (archives->records[i].behind_since_ms == 0) {
            archives->records[i].behind_since_ms = time_ms;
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
    return min_u64((uint64_t)report->point_ms, (uint64_t)replica->wall_ms);
}

static bool propose_report(struct replica *replica, const struct archive_report *report)
{
    return shards_propose(
        replica, &(struct shard_step){.type = STEP_ARCHIVED,
                                      .request = report->archive,
                                      .index = report->index,
                                      .token = report->point,
                                      .chunk = point_ms_of(replica, report),
                                      .time_ms = replica->wall_ms,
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
           replica->wall_ms - record->reported_ms >= LOG_IDLE_EVERY_MS;
}

enum archive_verdict shard_archives_report(struct replica *replica,
                                           const struct archive_report *report)
{
    struct archive_lease *lease = find_lease(replica, report->archive);
    if (lease == NULL) {
        return ARCHIVE_TOO_MANY;
    }
    if (lease->archiver != 0 && lease->archiver != report->archiver &&
        lease->until_ms > replica->now_ms) {
        return ARCHIVE_STANDBY;
    }
    const struct archive_record *record = find_record(&replica->shards->archives, report->archive);
    const bool is_known = record != NULL && shard_archives_count(replica) > 0;
    lease->behind_since_ms =
        behind_after(replica->shards, is_known ? behind_since_ms(replica, record) : 0,
                     report->point, (int64_t)point_ms_of(replica, report), replica->wall_ms);
    lease->archiver = report->archiver;
    lease->until_ms = replica->now_ms + LEASE_MS;
    bool is_due =
        lease->logged_ms == 0 || replica->now_ms >= lease->logged_ms + LOG_PROGRESS_EVERY_MS;
    if (is_due && is_news(replica, report) && propose_report(replica, report)) {
        lease->logged_ms = replica->now_ms;
    }
    return ARCHIVE_ACCEPTED;
}
