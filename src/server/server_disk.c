/* server_disk.c -- a disk that is nearly full, and one that is slow.
 *
 * What is refused then is the replica's part: it is told here. A leader hands leadership over when
 * its disk keeps the others waiting; slow_disk.h says how often.
 */
#include <stdio.h>

#include "base/logger.h"
#include "base/min_max.h"
#include "replica/members/health.h"
#include "replica/resources/disk_full.h"
#include "replica/resources/disk_stall.h"
#include "replica/resources/log_debt.h"
#include "replica/service.h"
#include "replica/snapshot/snapshot.h"
#include "server/server_internal.h"
#include "server/slow_disk.h"

enum {
    DATA_COPIES = 3, /* the state, the output of a merge, and the writes in between */
    WARN_AGAIN_MS = 10 * 60 * 1000,
    ADVICE_EXTRA_DIVISOR = 8,
    FULL_WARN_AGAIN_MS = 60 * 1000,
    /* The disk is checked whenever the log has taken this part of the spare space. */
    CHECK_DIVISOR = 8,
    CHECK_BYTES_MIN = 512 * 1024,
};

static unsigned long long megabytes(uint64_t bytes)
{
    return (bytes + (1 << 20) - 1) >> 20;
}

/* While a merge runs, its output distorts the figures. */
static bool is_settled(const struct server *server)
{
    return !server->state_space.is_busy && server->disk_space.free_bytes != UINT64_MAX;
}

static uint64_t find_spare_bytes(const struct server *server)
{
    return minus_u64(server->disk_space.free_bytes, server->config->disk_free_bytes_min);
}

static uint64_t find_shortfall_bytes(const struct server *server)
{
    const struct state_space *state = &server->state_space;
    return minus_u64(DATA_COPIES * state->live_bytes,
                     state->files_bytes + find_spare_bytes(server));
}

/* Reports a lack of space that merging does not end. */
static void warn_of_shortfall(struct server *server)
{
    const struct disk_space *disk = &server->disk_space;
    const struct state_space *state = &server->state_space;
    if (server->loop.now_ms < server->disk_warn_at_ms &&
        disk->missing_bytes <= server->disk_advised_bytes) {
        return;
    }
    if (disk->is_low) {
        server->disk_warn_at_ms = server->loop.now_ms + FULL_WARN_AGAIN_MS;
        /* A follower's need grows with the others' writes. The extra keeps corrections rare. */
        server->disk_advised_bytes =
            megabytes(disk->missing_bytes + disk->missing_bytes / ADVICE_EXTRA_DIVISOR) << 20;
        const uint64_t fetch_bytes = snapshot_space_missing_bytes(server->loop.replica);
        const uint64_t own_bytes =
            state->lacking_bytes != 0 ? state->lacking_bytes : disk->missing_bytes;
        const uint64_t keys_bytes = fetch_bytes > 0 ? fetch_bytes + disk->margin_bytes : own_bytes;
        char other[64] = "";
        if (keys_bytes <= state->files_bytes || fetch_bytes > 0) {
            (void)snprintf(other, sizeof(other), ", or delete at least %llu MB of keys",
                           megabytes(keys_bytes));
        }
        logger_log(LOGGER_WARNING,
                   "disk: merging can free no more space in %s. To resume writes, add %llu MB to "
                   "the file system%s",
                   server->config->data, megabytes(server->disk_advised_bytes), other);
    } else if (server->disk_shortfall_bytes > 0) {
        server->disk_warn_at_ms = server->loop.now_ms + WARN_AGAIN_MS;
        logger_log(LOGGER_WARNING,
                   "disk: the space for merging %llu MB of data in %s is running out. Add at least "
                   "%llu MB to the file system, or delete %llu MB of keys",
                   megabytes(state->live_bytes), server->config->data,
                   megabytes(server->disk_shortfall_bytes),
                   megabytes(server->disk_shortfall_bytes / DATA_COPIES));
    }
}

/* The figures; what follows from them the replica says. */
static void tell(const struct server *server)
{
    const struct disk_space *space = &server->disk_space;
    logger_log(space->is_low ? LOGGER_WARNING : LOGGER_NOTICE,
               "disk: %llu MB free for %s%s; disk-free-min is %llu MB",
               (unsigned long long)(space->free_bytes >> 20), server->config->data,
               space->has_reserve || server->config->disk_reserve_bytes == 0 ? "" : ", no reserve",
               (unsigned long long)(server->config->disk_free_bytes_min >> 20));
}

/* Reports the state of the Raft log to the replica, and returns it. */
static struct log_store_stats report_log(struct server *server)
{
    struct log_store_stats log;
    log_store_get_stats(server->store, &log);
    replica_note_disk(server->loop.replica, log.oldest_unit_us / 1000, log.is_full);
    return log;
}

/* Reports the disk's space to the replica. Also marks the disk as low, regardless of disk-free-min,
 * if the log is full, or if a snapshot that the node needs in order to continue does not fit. */
static void add_needs_of_snapshots(struct server *server, bool is_log_full)
{
    struct disk_space *disk = &server->disk_space;
    /* With damaged-data stop, a node without state files would not start again. */
    snapshot_space_note_disk(
        server->loop.replica, disk->free_bytes,
        server->config->damaged_data == CONFIG_STOP ? 0 : server->state_space.files_bytes);
    const uint64_t bytes = max_u64(disk_full_missing_bytes(server->loop.replica),
                                   is_log_full ? server->config->wal_max_bytes : 0);
    disk->is_low |= bytes > 0;
    if (disk->is_low) {
        disk->missing_bytes += max_u64(bytes, snapshot_space_pending_bytes(server->loop.replica));
    }
    disk_full_set_advice(server->loop.replica, disk->missing_bytes);
}

/* If other programs have filled the disk, commands are admitted until the node's files have grown
 * by a third of the space that was left. */
static void protect_last_space(struct server *server, uint64_t files_bytes, bool was_low)
{
    enum { ENOUGH_BYTES = 32 * 1024 * 1024, START_WALS = 8 };
    /* This suffices for deletions and a restart, however high disk-free-min is. */
    const uint64_t enough_bytes = max_u64(ENOUGH_BYTES, START_WALS * server->config->wal_max_bytes);
    const struct disk_space *disk = &server->disk_space;
    if (!was_low || !disk->is_low || files_bytes < server->disk_ample_files_bytes) {
        server->disk_ample_files_bytes = files_bytes;
    }
    const uint64_t grown_bytes = files_bytes - server->disk_ample_files_bytes;
    disk_full_set_critical(server->loop.replica,
                           disk->left_bytes < min_u64(disk->margin_bytes / 2, enough_bytes) &&
                               grown_bytes > disk->left_bytes / (DISK_CRITICAL_DIVISOR - 1));
}

/* What is only kept of the log's past goes before anything is refused. */
void server_disk_watch_room(struct server *server)
{
    bool was_low = server->disk_space.is_low;
    disk_reserve_check(server->reserve, &server->disk_space);
    server->disk_checked_log_bytes = snapshot_save_state(server->loop.replica)->log_bytes;
    server->state_space = state_store_review_space(server->state);
    server_memory_fit_interval(server);
    server_archive_retain(server);
    const struct log_store_stats log = report_log(server);
    add_needs_of_snapshots(server, log.is_full);
    if (log_store_keep(server->store, server->config->keep_log_days, server->disk_space.is_low)) {
        server->disk_space.is_low = was_low;
    }
    protect_last_space(server, log.database_bytes + log.wal_bytes + server->state_space.files_bytes,
                       was_low);
    bool is_low = server->disk_space.is_low;
    if (is_low == was_low) {
        if (is_settled(server)) {
            server->disk_shortfall_bytes = find_shortfall_bytes(server);
            warn_of_shortfall(server);
        }
        return;
    }
    server->disk_warn_at_ms = 0;
    tell(server);
    replica_set_disk_state(server->loop.replica, is_low ? REPLICA_DISK_LOW : REPLICA_DISK_OK);
    server->self_info.is_disk_low = is_low;
    peer_net_set_self(server->peers, &server->self_info);
}

void server_disk_watch_growth(struct server *server)
{
    const struct snapshot_save *save = snapshot_save_state(server->loop.replica);
    const uint64_t grown_bytes = save->log_bytes - server->disk_checked_log_bytes;
    const bool has_new_need =
        disk_full_missing_bytes(server->loop.replica) > server->disk_space.missing_bytes;
    if (has_new_need ||
        grown_bytes > max_u64(find_spare_bytes(server) / CHECK_DIVISOR, CHECK_BYTES_MIN)) {
        server_disk_watch_room(server);
    }
}

static bool is_leader_with_followers(const struct server *server)
{
    struct replica_status status;
    replica_get_status(server->loop.replica, &status);
    return status.raft.role == RAFT_LEADER &&
           replica_configuration(server->loop.replica)->members_count > 1;
}

void server_disk_guard_files(struct server *server)
{
    const bool has_state = !replica_is_state_missing(server->loop.replica);
    state_store_set_scrub(server->state, has_state ? server->config->scrub_seconds : 0);
    log_store_flush_end(server->store);
}

static uint64_t measure_followers_ms(struct server *server)
{
    const struct replica *replica = server->loop.replica;
    struct raft_progress rows[LIMIT_MEMBERS];
    const uint32_t count = replica_get_progress(replica, rows, LIMIT_MEMBERS);
    uint32_t voters_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (replica_member_role(replica, rows[i].id) == RAFT_VOTER) {
            rows[voters_count++] = rows[i];
        }
    }
    return slow_disk_others_ms(server->disk_followers, rows, voters_count,
                               replica_raft_status(replica)->last_index, server->loop.now_ms);
}

void server_disk_watch_speed(struct server *server)
{
    uint64_t limit_ms = server->config->slow_disk_ms;
    const struct log_store_stats stats = report_log(server);
    uint64_t waited_ms = stats.oldest_unit_us / 1000;
    uint64_t now_ms = server->loop.now_ms;
    const struct raft_status *status = replica_raft_status(server->loop.replica);
    const struct slow_disk_log log = {
        .waited_ms = waited_ms,
        .lag_ms = slow_disk_lag_ms(&server->disk_lag, status->persisted_index, status->commit_index,
                                   now_ms),
        .timeout_ms = replica_options(server->loop.replica)->request_timeout_ms,
        .is_full = stats.is_full,
        .others_ms = measure_followers_ms(server)};
    if (slow_disk_prefers_log(log)) {
        state_store_yield_disk();
    }
    disk_stall_note_state_progress(server->loop.replica, state_store_progress());
    uint64_t log_ms = slow_disk_counted_ms(log);
    uint64_t snapshot_ms = disk_stall_snapshot_ms(server->loop.replica);
    const uint64_t row_ms = replica_row_waited_ms(server->loop.replica);
    const uint64_t write_ms = max_u64(log_ms, snapshot_ms);
    if (!slow_disk_hands_over(max_u64(write_ms, row_ms), limit_ms, server->handed_over_ms,
                              now_ms) ||
        !is_leader_with_followers(server) || disk_full_keeps_leadership(server->loop.replica)) {
        return;
    }
    server->handed_over_ms = now_ms;
    logger_log(LOGGER_WARNING,
               "disk: %s has been waiting for %llu ms (slow-disk-ms is %llu)%s: "
               "transferring leadership",
               row_ms > write_ms ? "a read of a cold value"
               : snapshot_ms > 0 ? "a write to a snapshot"
                                 : "a write to raft.db",
               (unsigned long long)(row_ms > write_ms ? row_ms : max_u64(waited_ms, snapshot_ms)),
               (unsigned long long)limit_ms, stats.is_full ? ", and the disk is full" : "");
    replica_transfer_leadership(server->loop.replica);
}
