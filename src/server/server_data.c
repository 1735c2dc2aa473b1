/* server_data.c -- from a data directory to what a node goes on from.
 *
 * DESIGN. raft.db holds the log behind its base index B; state.db, and the changes beside it, the
 * state as of index S. What is allowed, and what is made of it:
 *
 *   neither file               a new node
 *   B <= S <= last entry       the state, and the log behind S replayed over it
 *   S > last entry, or the     a snapshot was installed, and the log was not reset before the end:
 *     log has another term     it is reset now
 *     at S
 *   the mark (DIVERGED)        the log alone: votes and acknowledges, and waits for a snapshot
 *   state.db damaged, B = 0    the log alone, replayed: it holds everything
 *   rows of state.db damaged   as with the mark
 *   state.db unreadable,       as with the mark, and with the membership of state_members.h
 *     or S < B
 *   anything else              damage: an empty node that knows its cluster and waits for a leader,
 *                              with a new disk id, so that its old promises bind nobody
 *
 * What is gone comes only from other voters: a cluster of one keeps what it has, and stops.
 */
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/logger.h"
#include "base/mem.h"
#include "server/server_internal.h"
#include "server/state_facts.h"
#include "storage/offline/damaged_dir.h"
#include "storage/offline/start_space.h"
#include "storage/state/state_members.h"
#include "wire/entry_skip.h"

/* How far the incarnations of two starts lie apart at most, by a clock that is behind. */
enum { INCARNATION_STEP_MAX = 1 << 20 };

static unsigned long long number(uint64_t value)
{
    return (unsigned long long)value;
}

static uint32_t elapsed_ms(uint64_t since_us)
{
    return (uint32_t)((loop_monotonic_us() - since_us) / 1000);
}

/* An empty file is none: what was in it is gone, or it was never written. */
static bool has_log(const struct server *server)
{
    char path[PATH_MAX];
    struct stat status;
    (void)snprintf(path, sizeof(path), "%s/raft.db", server->config->data);
    return stat(path, &status) == 0 && status.st_size > 0;
}

/* ---- Opening ---- */

static bool open_reserve(struct server *server, struct server_data *data)
{
    uint64_t begun_us = loop_monotonic_us();
    struct disk_reserve_options options = {.directory = server->config->data,
                                           .reserve_bytes = server->config->disk_reserve_bytes,
                                           .free_bytes_min = server->config->disk_free_bytes_min};
    bool is_open = disk_reserve_open(&options, &server->reserve) == RESULT_OK;
    data->reserve_ms = elapsed_ms(begun_us);
    return is_open;
}

/* Waits until the free space grows, because each try to open a store logs errors and may read the
 * whole log. The wait ends after 10 s anyway, because the free space does not reflect quotas. */
static void await_space(struct server *server)
{
    enum { POLL_US = 20 * 1000, PAUSE_MS_MIN = 500, PAUSE_MS_MAX = 10 * 1000 };
    const char *directory = server->config->data;
    const uint64_t begun_us = loop_monotonic_us();
    const uint64_t free_bytes = disk_reserve_room(NULL, directory).free_bytes;
    logger_log(LOGGER_WARNING, "waiting for free disk space in %s before starting", directory);
    server->starting.lacks_space = true;
    while (elapsed_ms(begun_us) < PAUSE_MS_MIN ||
           (elapsed_ms(begun_us) < PAUSE_MS_MAX &&
            disk_reserve_room(NULL, directory).free_bytes <= free_bytes)) {
        (void)usleep(POLL_US);
        server_starting_turn(server);
    }
    server->starting.lacks_space = false;
}

static enum result open_state(struct server *server, struct server_data *data)
{
    struct state_store_options options = {.directory = server->config->data,
                                          .node_name = server->config->id,
                                          .node_id = server->self_id,
                                          .reserve = server->reserve,
                                          .memory_bytes = server->memory.usable_bytes};
    if (server->store == NULL) {
        enum { WAL_FACTOR = 8 }; /* twice the size of a full log file */
        start_space_free(&options, WAL_FACTOR * server->config->wal_max_bytes);
    }
    enum result result;
    while ((result = state_store_open(&options, &data->state, &server->state)) == RESULT_FULL) {
        await_space(server);
    }
    return result;
}

static struct log_store_options log_options(struct server *server, bool is_new)
{
    struct log_store_options options = {
        .directory = server->config->data,
        .node_name = server->config->id,
        .node_id = server->self_id,
        .bootstrap = is_new ? &server->bootstrap : NULL,
        .wal_bytes_max = (uint32_t)server->config->wal_max_bytes,
        .is_in_one_file = true, /* Until the level is known. */
        .incarnation_min = (uint64_t)server->started_wall_ms,
        .promise_ms = server->config->election_timeout_ms_min,
        .keep_days = server->config->keep_log_days,
        .awaits_archives = true,
        .reserve = server->reserve,
        .on_entry_read = server_starting_turn,
        .context = server,
    };
    server_fill_random(&options.incarnation_step, sizeof(options.incarnation_step));
    options.incarnation_step = options.incarnation_step % INCARNATION_STEP_MAX + 1;
    do {
        server_fill_random(&options.new_disk_id, sizeof(options.new_disk_id));
    } while (options.new_disk_id == 0);
    return options;
}

/* A leader tells followers that are behind of each SKIP in its log, also of an applied one. */
static bool is_skip(struct slice payload)
{
    struct command_position position;
    return entry_skip_find(payload, &position);
}

static enum result open_log(struct server *server, bool is_new, struct server_data *data)
{
    struct log_store_options options = log_options(server, is_new);
    /* The log that is kept for followers can be as large as the data, and need not fit beside it.
     */
    options.covered_index =
        data->is_state_damaged || data->is_state_missing ? 0 : data->state.index;
    options.is_needed = is_skip;
    uint64_t begun_us = loop_monotonic_us();
    enum result result;
    while ((result = log_store_open(&options, &data->log, &server->store)) == RESULT_FULL) {
        await_space(server);
    }
    data->log_ms = elapsed_ms(begun_us);
    return result;
}

static enum result load_rows(struct server *server, struct server_data *data)
{
    enum { PROGRESS_MS = 5000 };
    struct blob *rows = NULL;
    enum result result;
    uint64_t reported_us = loop_monotonic_us();
    state_store_load_begin(server->state);
    while ((result = state_store_load_next(server->state, &rows)) == RESULT_OK && rows != NULL) {
        data->state_bytes += rows->size;
        result = replica_restore_rows(data->restore, blob_slice(rows));
        blob_release(rows);
        if (result != RESULT_OK) {
            return result;
        }
        server_starting_turn(server);
        if (elapsed_ms(reported_us) >= PROGRESS_MS) {
            reported_us = loop_monotonic_us();
            logger_log(LOGGER_NOTICE, "state: loaded %llu MB of at most %llu MB",
                       number(data->state_bytes >> 20),
                       number(state_store_found_bytes(server->state) >> 20));
        }
    }
    return result == RESULT_OK ? replica_restore_end(data->restore) : result;
}

static enum result load_state(struct server *server, struct server_data *data)
{
    uint64_t begun_us = loop_monotonic_us();
    struct replica_state_meta meta = state_facts_for_replica(&data->state);
    enum result result = replica_restore_begin(&meta, &data->restore);
    if (result == RESULT_OK) {
        const struct peer_memory memory = memory_guard_report_of(&server->memory);
        replica_restore_allow_cold(data->restore, memory.limit_bytes == 0
                                                      ? UINT64_MAX
                                                      : memory_guard_safe_bytes(&memory, 0));
        result = load_rows(server, data);
    }
    if (result != RESULT_OK) {
        replica_restore_destroy(data->restore);
        data->restore = NULL;
    }
    data->state_ms = elapsed_ms(begun_us);
    return result;
}

struct replica_restore *server_data_read_state(struct server *server)
{
    struct server_data data = {0};
    enum result result = state_store_read_meta(server->state, &data.state);
    if (result == RESULT_OK) {
        result = load_state(server, &data);
    }
    return result == RESULT_OK ? data.restore : NULL;
}

/* ---- Whether the two fit ---- */

static uint64_t last_index(const struct server_data *data)
{
    return data->log.base_index + data->log.entries_count;
}

/* Whether the log has what the state is of. */
static bool log_reaches_state(const struct server_data *data)
{
    const struct log_recovery *log = &data->log;
    uint64_t index = data->state.index;
    if (index > last_index(data)) {
        return false;
    }
    uint64_t term =
        index == log->base_index ? log->base_term : log->entries[index - log->base_index - 1].term;
    return index == 0 || term == data->state.term;
}

static void reset_log(struct server *server, struct server_data *data)
{
    struct log_recovery *log = &data->log;
    logger_log(LOGGER_NOTICE,
               "the Raft log ends at index %llu, before the installed snapshot at index %llu: the "
               "log continues after the snapshot",
               number(last_index(data)), number(data->state.index));
    log_store_reset(server->store, data->state.index, data->state.term);
    for (uint64_t i = 0; i < log->entries_count; i++) {
        blob_release(log->entries[i].payload);
    }
    log->entries_count = 0;
    log->base_index = data->state.index;
    log->base_term = data->state.term;
    log->commit_index = data->state.index;
}

static bool may_refetch(const struct server *server)
{
    if (server->config->damaged_data == CONFIG_STOP) {
        logger_log(LOGGER_ERROR, "this node will not start because damaged-data is 'stop'; set it "
                                 "to 'refetch' to fetch the state from the other nodes");
        return false;
    }
    return true;
}

/* Whether another node votes in the newest configuration. */
static bool has_other_voters(const struct server *server, const struct server_data *data)
{
    struct raft_configuration known = data->state.configuration;
    for (uint64_t i = 0; i < data->log.entries_count; i++) {
        const struct raft_entry *entry = &data->log.entries[i];
        if (entry->type == RAFT_ENTRY_CONFIGURATION) {
            enum result result = raft_configuration_decode(blob_slice(entry->payload), &known);
            ASSERT(result == RESULT_OK); /* The log was verified. */
        }
    }
    for (uint32_t i = 0; i < known.members_count; i++) {
        const struct raft_member *member = &known.members[i];
        if (member->role == RAFT_VOTER && member->id != server->self_id) {
            return true;
        }
    }
    logger_log(
        LOGGER_ERROR,
        "there is no other voter to fetch the state from, so this node will not start; run "
        "'quorumctl verify %s' to see what is intact, or restore a backup with 'quorumctl restore'",
        server->config->data);
    return false;
}

static bool await_state(const struct server *server, struct server_data *data)
{
    if (!may_refetch(server) || !has_other_voters(server, data)) {
        return false;
    }
    logger_log(LOGGER_WARNING,
               "state.db is damaged: this node keeps its Raft log and its vote, and serves no "
               "clients until it has fetched the state from the other nodes");
    data->is_state_missing = true;
    return true;
}

static enum result set_state_aside(struct server *server, struct server_data *data)
{
    if (server->state != NULL) {
        state_store_close(server->state);
        server->state = NULL;
    }
    data->is_state_damaged = false;
    data->state_bytes = 0;
    enum result result = damaged_dir_move_state(server->config->data);
    return result == RESULT_OK ? open_state(server, data) : result;
}

/* The log holds everything from the first entry on: a damaged state.db is not needed. */
static enum result replace_state(struct server *server, struct server_data *data)
{
    if (server->config->damaged_data == CONFIG_STOP) {
        return RESULT_CORRUPT;
    }
    logger_log(LOGGER_NOTICE, "the Raft log is complete: replaying it from its first entry");
    data->is_state_missing = false;
    return set_state_aside(server, data);
}

/* No state file describes the snapshot that the log builds on. Raft needs only its membership.
 * RESULT_CORRUPT: that is unknown too. */
static enum result keep_log_alone(struct server *server, struct server_data *data)
{
    struct state_meta members;
    state_members_read(server->config->data, &members);
    data->state = members;
    if (members.index < data->log.base_index || !log_reaches_state(data) ||
        memcmp(members.configuration.cluster_id, data->log.cluster_id, RAFT_CLUSTER_ID_BYTES) !=
            0) {
        return RESULT_CORRUPT;
    }
    if (!await_state(server, data)) {
        return RESULT_CLOSED;
    }
    enum result result = data->is_state_damaged ? set_state_aside(server, data) : RESULT_OK;
    data->state = members;
    return result;
}

/* Makes log and state fit, as the table above says. RESULT_CORRUPT, logged, when they cannot. */
static enum result fit(struct server *server, struct server_data *data)
{
    uint64_t base = data->log.base_index;
    if (data->is_state_damaged) {
        return base == 0 ? replace_state(server, data) : keep_log_alone(server, data);
    }
    if (base > data->state.index) {
        logger_log(LOGGER_ERROR,
                   "%s: the Raft log begins after index %llu, and state.db is %s (index %llu): the "
                   "entries in between are lost",
                   server->config->data, number(base),
                   data->state.index == 0 ? "missing or empty" : "older",
                   number(data->state.index));
        return keep_log_alone(server, data);
    }
    if (!log_reaches_state(data)) {
        if (data->log.commit_index >= data->state.index) {
            logger_log(LOGGER_ERROR,
                       "%s: the Raft log and state.db contradict each other about index %llu",
                       server->config->data, number(data->state.index));
            return RESULT_CORRUPT;
        }
        data->is_state_missing =
            false; /* Installed behind the mark; the end came before it went. */
        reset_log(server, data);
    }
    return RESULT_OK;
}

/* ---- Damage ---- */

void server_data_close(struct server *server)
{
    if (server->state != NULL) {
        state_store_close(server->state);
        server->state = NULL;
    }
    if (server->store != NULL) {
        log_store_close(server->store);
        server->store = NULL;
    }
    if (server->reserve != NULL) {
        disk_reserve_close(server->reserve);
        server->reserve = NULL;
    }
}

void server_data_deinit(struct server_data *data)
{
    log_recovery_deinit(&data->log);
    replica_restore_destroy(data->restore);
    *data = (struct server_data){.restore = NULL};
}

/* No file names the cluster any more, so the node can only find it as a wiped node does. */
static bool rejoin(struct server *server)
{
    const struct config *config = server->config;
    if (config->members_count > 1 || config->join[0] != '\0') {
        return damaged_dir_rejoin(config->data) == RESULT_OK && server_bootstrap(server, true);
    }
    logger_log(LOGGER_ERROR,
               "%s is damaged, and its cluster ID cannot be read; set join to the Raft address of "
               "another member. If there is none, move all files away (keep them), and then "
               "restore a backup with 'quorumctl restore', or start without data",
               config->data);
    return false;
}

/* The whole directory is of no use: an empty node of the same cluster in its place. */
static bool start_empty(struct server *server, struct server_data *data)
{
    server_data_close(server);
    server_data_deinit(data);
    if (!may_refetch(server) || !open_reserve(server, data)) {
        return false;
    }
    struct log_store_options options = log_options(server, false);
    enum result result = damaged_dir_recover(&options, &server->bootstrap);
    /* Without a recorded disk, the empty node would vote as the same member. */
    for (uint32_t i = 0; result == RESULT_OK && i < server->bootstrap.members_count; i++) {
        struct raft_member *member = &server->bootstrap.members[i];
        if (member->id == server->self_id && member->disk_id == 0) {
            member->disk_id = UINT64_MAX;
        }
    }
    if (!(result == RESULT_NOT_FOUND ? rejoin(server) : result == RESULT_OK) ||
        data_dir_clear_mark(server->config->data, DATA_DIR_DIVERGED) != RESULT_OK) {
        return false;
    }
    return open_state(server, data) == RESULT_OK && open_log(server, true, data) == RESULT_OK;
}

/* Rows of the state are damaged, and the log is whole: its promises hold, so it stays. */
static bool do_without_state(struct server *server, struct server_data *data)
{
    data->is_state_missing = true;
    if (data->log.entries_count > 0) { /* those that the state covers may have to be applied now */
        log_store_close(server->store);
        server->store = NULL;
        log_recovery_deinit(&data->log);
        if (open_log(server, false, data) != RESULT_OK) {
            return false;
        }
    }
    if (data->log.base_index == 0) {
        return replace_state(server, data) == RESULT_OK;
    }
    return await_state(server, data) &&
           data_dir_set_mark(server->config->data, DATA_DIR_DIVERGED) == RESULT_OK;
}

/* ---- In order ---- */

static void report(const struct server_data *data)
{
    const struct log_recovery *log = &data->log;
    if (data->state.index > 0) {
        logger_log(LOGGER_NOTICE, "state: index %llu, %llu MB of rows read in %u ms%s",
                   number(data->state.index), number(data->state_bytes >> 20), data->state_ms,
                   data->is_state_missing ? "; it is unusable, so a snapshot will be fetched" : "");
    }
    logger_log(
        LOGGER_NOTICE,
        "log: %llu entries after index %llu read in %u ms, term %llu, known committed up to %llu%s",
        number(log->entries_count), number(log->base_index), data->log_ms,
        number(log->hard_state.term), number(log->commit_index), log->created ? " (new)" : "");
}

/* Opens both files, or finds that they do not belong together. */
static enum result open_both(struct server *server, struct server_data *data)
{
    bool is_new = !has_log(server);
    enum result of_state = open_state(server, data);
    data->is_state_damaged = of_state == RESULT_CORRUPT;
    if (of_state != RESULT_OK && of_state != RESULT_CORRUPT) {
        return of_state;
    }
    if (is_new && (data->is_state_damaged || data->state.index > 0)) {
        logger_log(LOGGER_ERROR,
                   "%s: state.db exists, but raft.db is missing or empty: this node's votes and "
                   "the entries it acknowledged last are lost",
                   server->config->data);
        return RESULT_CORRUPT;
    }
    if (!server_bootstrap(server, is_new)) {
        return RESULT_CLOSED;
    }
    return open_log(server, is_new, data);
}

bool server_data_is_usable(const struct config *config)
{
    if (data_dir_has_mark(config->data, DATA_DIR_RESTORING)) {
        logger_log(
            LOGGER_ERROR,
            "'quorumctl restore' into %s did not finish: empty that directory and restore again",
            config->data);
        return false;
    }
    return true;
}

bool server_data_open(struct server *server, struct server_data *data)
{
    if (!server_data_is_usable(server->config) || !open_reserve(server, data)) {
        return false;
    }
    data->is_state_missing = data_dir_has_mark(server->config->data, DATA_DIR_DIVERGED);
    enum result result = open_both(server, data);
    if (result == RESULT_OK) {
        result = fit(server, data);
    }
    if (result == RESULT_CORRUPT && !start_empty(server, data)) {
        return false;
    }
    if (result != RESULT_OK && result != RESULT_CORRUPT) {
        return false;
    }
    if (data->state.index > 0 && !data->is_state_missing) {
        result = load_state(server, data);
        if (result != RESULT_OK && (result != RESULT_CORRUPT || !do_without_state(server, data))) {
            return false;
        }
    }
    report(data);
    return true;
}
