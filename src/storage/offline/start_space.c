/* start_space.c -- see start_space.h. */
#include "storage/offline/start_space.h"

#include <unistd.h>

#include "base/logger.h"
#include "storage/file/disk_reserve.h"
#include "storage/log/raft_db.h"
#include "storage/sqlite/wal_scan.h"
#include "storage/state/state_tidy.h"

static bool is_short(const struct state_store_options *options, uint64_t wanted_bytes)
{
    const struct disk_room room = disk_reserve_room(options->reserve, options->directory);
    return room.is_low && room.usable_bytes < wanted_bytes;
}

/* In a damaged log, a WAL without its database file may hold the only copy of entries. */
static bool is_log_complete(const char *directory)
{
    struct raft_db db;
    const enum result result = raft_db_open_as_is(&db, directory);
    raft_db_close(&db, false);
    return result == RESULT_OK;
}

/* Removes the spare WALs, and cuts off what reused ones still have of their former length. */
static void trim_wals(const char *directory)
{
    struct raft_db_numbers files = {.count = 0};
    struct raft_db_numbers spares = {.count = 0};
    char path[PATH_MAX];
    const bool may_trim = raft_db_find_files(directory, &files, &spares) == RESULT_OK &&
                          files.count > 0 && is_log_complete(directory);
    for (uint32_t i = 0; i < spares.count && may_trim; i++) {
        raft_db_wal_path(directory, spares.numbers[i], path);
        (void)unlink(path);
    }
    for (uint32_t i = 0; i < files.count && may_trim; i++) {
        struct wal_scan_report report;
        raft_db_wal_path(directory, files.numbers[i], path);
        if (file_ownership_may_reuse(path) && wal_scan(path, &report) == RESULT_OK &&
            report.frames > 0 && truncate(path, (off_t)report.good_bytes) != 0) {
            break;
        }
    }
    raft_db_numbers_deinit(&files);
    raft_db_numbers_deinit(&spares);
}

void start_space_free(const struct state_store_options *options, uint64_t wanted_bytes)
{
    if (!is_short(options, wanted_bytes)) {
        return;
    }
    logger_log(LOGGER_NOTICE, "the disk of %s is full: freeing space before the start",
               options->directory);
    state_file_clean(options->directory);
    trim_wals(options->directory);
    struct state_files files;
    if (state_files_open(&files, options->directory, options) == RESULT_OK && files.count > 1) {
        struct state_tidy tidy;
        state_tidy_init(&tidy, &files, options);
        state_tidy_wake(&tidy, 0);
        while (is_short(options, wanted_bytes) && state_tidy_step(&tidy)) {
        }
        state_tidy_stop(&tidy);
    }
    state_files_close(&files);
    if (is_short(options, wanted_bytes)) {
        logger_log(LOGGER_WARNING,
                   "nothing more can be freed in %s; if the node does not start, add %llu MB to "
                   "that file system",
                   options->directory, (unsigned long long)(wanted_bytes >> 20) + 1);
    }
}
