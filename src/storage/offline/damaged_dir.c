/* damaged_dir.c -- what can still be believed in a damaged directory, and moving it aside.
 *
 * Each source is asked by itself and may fail: state.db's meta row, raft.db's bootstrap, and each
 * configuration entry of raft.db whose own row verifies, whatever became of the rows around it. The
 * newest that names a cluster counts. An old one is good enough: the node only asks its members who
 * leads, and takes the membership in force from the leader.
 *
 * The file that told goes last, so that a crash half-way leaves what the next try needs.
 */
#include "storage/offline/damaged_dir.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "base/logger.h"
#include "base/min_max.h"
#include "storage/file/data_dir.h"
#include "storage/file/file_copy.h"
#include "storage/log/log_checksum.h"
#include "storage/log/raft_db.h"
#include "storage/offline/offline_internal.h"
#include "storage/state/state_files.h"
#include "storage/state/state_members.h"

enum { DIRECTORY_MODE = 0700 };

#define READ_ON "continuing to read the parts that are still intact"

/* The best membership so far. */
struct finding {
    struct raft_configuration configuration;
    uint64_t index;
    bool is_found;
    bool is_from_log; /* else from state.db */
    uint32_t number;  /* of the log's file that it is from */
};

static void path_of(const char *directory, const char *name, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s/%s", directory, name);
}

static bool exists(const char *directory, const char *name)
{
    char path[PATH_MAX];
    struct stat status;
    path_of(directory, name, path);
    return lstat(path, &status) == 0;
}

/* log: the file it is from; NULL: state.db. */
static void consider(struct finding *finding, const struct raft_configuration *configuration,
                     uint64_t index, const struct raft_db *log)
{
    if (configuration->members_count == 0 ||
        !raft_db_cluster_id_is_set(configuration->cluster_id) ||
        (finding->is_found && index <= finding->index)) {
        return;
    }
    *finding = (struct finding){.configuration = *configuration,
                                .index = index,
                                .is_found = true,
                                .is_from_log = log != NULL,
                                .number = log == NULL ? 0 : log->number};
}

/* ---- state.db ---- */

/* The newest state whose meta reads; else that of the base. */
static enum result ask_state(const struct log_store_options *options, struct finding *finding)
{
    struct state_store_options owner = {.directory = options->directory,
                                        .node_name = options->node_name,
                                        .node_id = options->node_id};
    struct state_files files;
    enum result result = state_files_open(&files, options->directory, &owner);
    if (files.count > 0 && files.meta.index > 0) {
        consider(finding, &files.meta.configuration, files.meta.index, NULL);
    }
    state_files_close(&files);
    return result == RESULT_IDENTITY ? result : RESULT_OK;
}

/* ---- raft.db ---- */

bool damaged_log_read_row(sqlite3_stmt *row, struct raft_entry *out)
{
    const sqlite3_int64 type = sqlite3_column_int64(row, 2);
    const struct slice payload = sqlite_file_column_bytes(row, 5);
    if (type < 0 || type > RAFT_ENTRY_TYPE_MAX || payload.size > LIMIT_ENTRY_BYTES) {
        return false;
    }
    *out = (struct raft_entry){.index = (uint64_t)sqlite3_column_int64(row, 0),
                               .term = (uint64_t)sqlite3_column_int64(row, 1),
                               .type = (enum raft_entry_type)type,
                               .payload = blob_copy(payload)};
    if (log_checksum_of(out) != (uint64_t)sqlite3_column_int64(row, 3)) {
        blob_release(out->payload);
        return false;
    }
    return true;
}

static void ask_row(const struct raft_db *db, sqlite3_stmt *row, struct finding *finding)
{
    struct raft_entry entry;
    struct raft_configuration configuration;
    if (!damaged_log_read_row(row, &entry)) {
        return;
    }
    if (raft_configuration_decode(blob_slice(entry.payload), &configuration) == RESULT_OK) {
        if (!raft_db_cluster_id_is_set(configuration.cluster_id)) {
            memcpy(configuration.cluster_id, db->state.cluster_id, RAFT_CLUSTER_ID_BYTES);
        }
        consider(finding, &configuration, entry.index, db);
    }
    blob_release(entry.payload);
}

/* As far as the table can be read. */
static void ask_rows(struct raft_db *db, struct finding *finding)
{
    char sql[128];
    (void)snprintf(
        sql, sizeof(sql),
        "SELECT idx, term, type, checksum, chain, payload FROM log WHERE type = %d ORDER BY idx",
        (int)RAFT_ENTRY_CONFIGURATION);
    sqlite3_stmt *row = NULL;
    if (sqlite3_prepare_v2(db->file.connection, sql, -1, &row, NULL) == SQLITE_OK) {
        while (sqlite3_step(row) == SQLITE_ROW) {
            ask_row(db, row, finding);
        }
    }
    (void)sqlite3_finalize(row);
}

static enum result ask_log_file(struct raft_db *db, void *finding)
{
    struct raft_configuration bootstrap = {.members_count = 0};
    if (raft_db_load_state(db) != RESULT_OK) {
        db->state = (struct raft_db_state){.last_index = 0};
    }
    if (buf_size(&db->bootstrap) > 0 &&
        raft_configuration_decode(buf_slice(&db->bootstrap), &bootstrap) == RESULT_OK) {
        if (!raft_db_cluster_id_is_set(bootstrap.cluster_id)) {
            memcpy(bootstrap.cluster_id, db->state.cluster_id, RAFT_CLUSTER_ID_BYTES);
        }
        consider(finding, &bootstrap, 0, db);
    }
    ask_rows(db, finding);
    return RESULT_OK;
}

static enum result find_log(const char *directory, struct raft_db_numbers *files)
{
    struct raft_db_numbers wals = {.count = 0};
    enum result result = raft_db_find_files(directory, files, &wals);
    raft_db_numbers_deinit(&wals);
    if (result == RESULT_OK && exists(directory, "raft.db")) {
        raft_db_numbers_add(files, 0);
    }
    return result;
}

enum result damaged_log_each_file(const char *directory, const struct log_store_options *owner,
                                  damaged_log_visitor *visit, void *context)
{
    struct raft_db_numbers files = {.count = 0};
    enum result result = find_log(directory, &files);
    for (uint32_t i = 0; i < files.count && result == RESULT_OK; i++) {
        char path[PATH_MAX];
        struct raft_db db = {.number = files.numbers[i]};
        raft_db_path(directory, db.number, path);
        if (file_bytes(path) == 0) {
            continue; /* SQLite would delete its WAL. */
        }
        sqlite_file_init(&db.file, path, READ_ON);
        result = sqlite_file_connect(&db.file);
        result = result == RESULT_OK ? raft_db_read_owner(&db, owner) : result;
        result = result == RESULT_OK ? visit(&db, context) : result;
        result = result == RESULT_IDENTITY || result == RESULT_VERSION ? result : RESULT_OK;
        raft_db_close(&db, false);
    }
    raft_db_numbers_deinit(&files);
    return result;
}

/* ---- Copies of the membership ---- */

/* A copy may be left from the cluster that the directory had before a recovery or a restore. */
static void consider_copy(struct finding *finding, const struct state_meta *copy)
{
    const bool is_newer = copy->index > finding->index;
    if (is_newer && raft_db_cluster_id_is_set(copy->configuration.cluster_id) &&
        (!finding->is_found ||
         memcmp(copy->configuration.cluster_id, finding->configuration.cluster_id,
                RAFT_CLUSTER_ID_BYTES) == 0)) {
        finding->configuration = copy->configuration;
        finding->index = copy->index;
        finding->is_found = true;
    }
}

/* Reads the files members and log-members, because lost log entries may have added members. */
static void ask_copies(const char *directory, struct finding *finding)
{
    struct state_meta copy;
    state_members_read(directory, &copy);
    consider_copy(finding, &copy);
    copy.index = log_end_read_members(directory, &copy.configuration);
    consider_copy(finding, &copy);
}

/* ---- Setting aside ---- */

static enum result failed(const char *what, const char *path)
{
    logger_log(LOGGER_ERROR, "cannot %s %s: %s", what, path, strerror(errno));
    return RESULT_IO;
}

static enum result move(const char *directory, const char *aside, const char *name)
{
    char from[PATH_MAX];
    char to[PATH_MAX];
    path_of(directory, name, from);
    path_of(aside, name, to);
    return rename(from, to) == 0 || errno == ENOENT ? RESULT_OK : failed("move aside", from);
}

/* A database goes before its WAL: a WAL alone is damage that the next start sees. */
static enum result move_database(const char *directory, const char *aside, const char *name)
{
    static const char *const suffixes[] = {"", "-wal", "-shm", "-journal"};
    enum result result = RESULT_OK;
    for (size_t i = 0; i < sizeof(suffixes) / sizeof(suffixes[0]) && result == RESULT_OK; i++) {
        char full[64];
        (void)snprintf(full, sizeof(full), "%s%s", name, suffixes[i]);
        result = move(directory, aside, full);
    }
    if (result == RESULT_OK) {
        result = data_dir_sync(aside);
    }
    return result == RESULT_OK ? data_dir_sync(directory) : result;
}

struct move {
    const char *directory;
    const char *aside;
};

static enum result move_changes(const char *name, void *context)
{
    const struct move *to = context;
    return move(to->directory, to->aside, name);
}

/* The base goes last: without it changes are nothing. */
static enum result move_state(const char *directory, const char *aside)
{
    struct move to = {.directory = directory, .aside = aside};
    enum result result = state_files_each(directory, move_changes, &to);
    return result == RESULT_OK ? move_database(directory, aside, "state.db") : result;
}

static enum result move_log_file(const struct move *to, uint32_t number)
{
    char path[PATH_MAX];
    raft_db_path(to->directory, number, path);
    return move_database(to->directory, to->aside, strrchr(path, '/') + 1);
}

static enum result move_log_except(const char *directory, const char *aside, uint32_t kept)
{
    struct move to = {.directory = directory, .aside = aside};
    struct raft_db_numbers files = {.count = 0};
    enum result result = find_log(directory, &files);
    if (!raft_db_numbers_has(&files, 0)) {
        raft_db_numbers_add(&files, 0); /* Its WAL may be left. */
    }
    for (uint32_t i = 0; i < files.count && result == RESULT_OK; i++) {
        if (files.numbers[i] != kept) {
            result = move_log_file(&to, files.numbers[i]);
        }
    }
    raft_db_numbers_deinit(&files);
    return result;
}

/* The file that named the members goes last, so that the rest never looks like a whole log. */
static enum result move_log(const char *directory, const char *aside, uint32_t last)
{
    const enum result result = move_log_except(directory, aside, last);
    return result == RESULT_OK ? move_log_file(&(struct move){directory, aside}, last) : result;
}

/* Makes DIR/damaged-<unix ms>. */
static enum result make_aside(const char *directory, char aside[PATH_MAX])
{
    struct timespec now;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    char name[64];
    (void)snprintf(name, sizeof(name), "damaged-%llu",
                   (unsigned long long)now.tv_sec * 1000 +
                       (unsigned long long)now.tv_nsec / 1000000);
    path_of(directory, name, aside);
    return mkdir(aside, DIRECTORY_MODE) == 0 ? RESULT_OK : failed("create directory", aside);
}

static enum result set_aside(const char *directory, const struct finding *finding)
{
    bool is_log_last = finding->is_from_log;
    char aside[PATH_MAX];
    enum result result = make_aside(directory, aside);
    if (result == RESULT_OK) {
        result = is_log_last ? move_state(directory, aside) : move_log(directory, aside, 0);
    }
    if (result == RESULT_OK) {
        result = is_log_last ? move_log(directory, aside, finding->number)
                             : move_state(directory, aside);
    }
    if (result == RESULT_OK) { /* Without its evidence, a short log would pass for a whole one. */
        result = move_database(directory, aside, LOG_END_NAME);
    }
    if (result == RESULT_OK) {
        logger_log(LOGGER_WARNING,
                   "the damaged files were moved to %s; this node starts empty with a new disk ID "
                   "and catches up from its peers",
                   aside);
    }
    return result;
}

/* The number must not have a spare WAL either, which SQLite would apply to the file. */
static enum result find_unused_number(const char *directory, uint32_t *out)
{
    struct raft_db_numbers used[2] = {{.count = 0}, {.count = 0}};
    const enum result result = raft_db_find_files(directory, &used[0], &used[1]);
    *out = 1;
    for (int i = 0; i < 2; i++) {
        *out = used[i].count == 0 ? *out : max_u32(*out, used[i].numbers[used[i].count - 1] + 1);
        raft_db_numbers_deinit(&used[i]);
    }
    return result;
}

enum result damaged_log_replace(const char *directory, const char *draft)
{
    char path[PATH_MAX];
    char newest[PATH_MAX];
    char aside[PATH_MAX];
    uint32_t number;
    enum result result = find_unused_number(directory, &number);
    raft_db_path(draft, 0, path);
    raft_db_path(directory, number, newest);
    result = result == RESULT_OK ? state_file_put_in_place(path, newest) : result;
    result = result == RESULT_OK ? make_aside(directory, aside) : result;
    result = result == RESULT_OK ? move_log_except(directory, aside, number) : result;
    raft_db_path(directory, 0, path);
    return result == RESULT_OK ? state_file_put_in_place(newest, path) : result;
}

enum result damaged_dir_rejoin(const char *directory)
{
    enum result result = data_dir_set_mark(directory, DATA_DIR_JOINS);
    return result == RESULT_OK ? set_aside(directory, &(struct finding){.is_from_log = true})
                               : result;
}

enum result damaged_dir_move_state(const char *directory)
{
    char aside[PATH_MAX];
    enum result result = make_aside(directory, aside);
    if (result == RESULT_OK) {
        result = move_state(directory, aside);
    }
    if (result == RESULT_OK) {
        logger_log(LOGGER_WARNING, "the damaged state.db was moved to %s", aside);
    }
    return result;
}

static bool has_other_voters(const struct raft_configuration *configuration, uint64_t node_id)
{
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        const struct raft_member *member = &configuration->members[i];
        if (member->id != node_id && member->role == RAFT_VOTER) {
            return true;
        }
    }
    return false;
}

enum result damaged_dir_recover(const struct log_store_options *options,
                                struct raft_configuration *bootstrap)
{
    struct finding finding = {.is_found = false};
    enum result result = damaged_log_each_file(options->directory, options, ask_log_file, &finding);
    if (result == RESULT_OK) {
        result = ask_state(options, &finding);
    }
    if (result != RESULT_OK) {
        return result;
    }
    ask_copies(options->directory, &finding);
    if (!finding.is_found) {
        return RESULT_NOT_FOUND;
    }
    if (!has_other_voters(&finding.configuration, options->node_id)) {
        logger_log(
            LOGGER_ERROR,
            "%s is damaged, and there is no other member to fetch the data from; inspect it "
            "with quorumctl verify, and restore a backup with quorumctl restore. If only the "
            "Raft log is damaged, 'quorumctl recover %s --force' shows what is lost, and "
            "keeps the rest",
            options->directory, options->directory);
        return RESULT_CONFLICT;
    }
    result = set_aside(options->directory, &finding);
    if (result == RESULT_OK) {
        *bootstrap = finding.configuration;
    }
    return result;
}
