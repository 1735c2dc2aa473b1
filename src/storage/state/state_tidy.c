/* state_tidy.c -- see state_tidy.h. */
#include "storage/state/state_tidy.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/logger.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "storage/file/file_copy.h"

enum {
    SLACK_BYTES_MAX_DEFAULT = 16 * 1024 * 1024,
    CHANGES_MAX = 16, /* before the newest are merged */
    LARGE_CHANGES_MAX = 64,
    LARGE_BYTES = 32 * 1024 * 1024, /* of changes, allow one more file */
    PRESSED_DIVISOR = 4,     /* of a merge's input: what may be saved while it takes its time */
    ROW_OVERHEAD_BYTES = 40, /* that SQLite's table needs beside key and value, about */
    /* Reading a file takes a thirtieth of this, or a fifteenth with long values. */
    MEMORY_BYTES_PER_FILE = 8 * 1024 * 1024,
};

#define MERGED_NAME "state.merged" STATE_FILE_TEMPORARY

void state_tidy_init(struct state_tidy *tidy, struct state_files *files,
                     const struct state_store_options *options)
{
    *tidy = (struct state_tidy){
        .files = files, .options = options, .is_resting = true, .releasing = -1};
}

/* ---- What is gone ---- */

static uint64_t all_bytes(const struct state_tidy *tidy)
{
    return state_files_bytes(tidy->files, 0, tidy->files->count);
}

static uint64_t slack_bytes_max(const struct state_tidy *tidy)
{
    uint64_t bytes = tidy->options->slack_bytes_max;
    return bytes == 0 ? SLACK_BYTES_MAX_DEFAULT : bytes;
}

void state_tidy_note_live(struct state_tidy *tidy, uint64_t rows, uint64_t bytes)
{
    uint64_t live = bytes + rows * ROW_OVERHEAD_BYTES;
    uint64_t all = all_bytes(tidy);
    tidy->gone_bytes = all > live ? all - live : 0;
    state_tidy_wake(tidy, live);
}

void state_tidy_note_removals(struct state_tidy *tidy, uint64_t rows)
{
    uint64_t all_rows = 0;
    for (uint32_t i = 0; i < tidy->files->count; i++) {
        all_rows += tidy->files->parts[i].rows;
    }
    if (all_rows > 0) {
        tidy->gone_bytes += rows * (all_bytes(tidy) / all_rows);
    }
}

/* The bytes of rows in some slots of a part. */
static enum result sum_slots(struct state_db *db, const uint32_t *slots, uint32_t count,
                             uint64_t *bytes)
{
    static const char *const sql[] = {
        [STATE_LAYOUT_ROWS] =
            "SELECT (SELECT ifnull(sum(length(key) + ifnull(length(value), 0) + ?2), 0)"
            " FROM rows WHERE slot = ?1) +"
            " (SELECT ifnull(sum(length(value)), 0) FROM parts WHERE slot = ?1)",
        [STATE_LAYOUT_PACKED] =
            "SELECT ifnull(sum(length(key) + ifnull(size, length(value)) + ?2), 0)"
            " FROM rows WHERE slot = ?1"};
    sqlite3_stmt *statement = NULL;
    enum result result = sqlite_file_prepare(&db->file, &sql[db->layout], 1, &statement);
    for (uint32_t i = 0; i < count && result == RESULT_OK; i++) {
        sqlite_file_bind_number(statement, 1, slots[i]);
        sqlite_file_bind_number(statement, 2, ROW_OVERHEAD_BYTES);
        if (sqlite3_step(statement) == SQLITE_ROW) {
            *bytes += (uint64_t)sqlite3_column_int64(statement, 0);
        } else {
            result = sqlite_file_failed(&db->file, "read the rows of");
        }
        (void)sqlite3_reset(statement);
    }
    (void)sqlite3_finalize(statement);
    return result;
}

/* An estimate: why one cannot be read, is logged, and left to whoever merges them. */
void state_tidy_note_slots_gone(struct state_tidy *tidy, const uint32_t *slots, uint32_t count)
{
    for (uint32_t i = 0; i < tidy->files->count && count > 0; i++) {
        struct state_db db;
        uint64_t bytes = 0;
        enum result result = state_files_open_part(tidy->files, &tidy->files->parts[i], &db);
        if (result == RESULT_OK) {
            result = sum_slots(&db, slots, count, &bytes);
        }
        state_db_close(&db, false);
        tidy->gone_bytes += result == RESULT_OK ? bytes : 0;
    }
}

void state_tidy_note_shrunk(struct state_tidy *tidy, uint32_t percent)
{
    uint64_t bytes = all_bytes(tidy) / 100 * percent;
    tidy->gone_bytes = bytes > tidy->gone_bytes ? bytes : tidy->gone_bytes;
}

static bool is_urgent(const struct state_tidy *tidy)
{
    return tidy->gone_bytes > slack_bytes_max(tidy) && tidy->gone_bytes > all_bytes(tidy) / 2;
}

static bool has_too_many_files(const struct state_tidy *tidy)
{
    uint64_t memory_bytes = tidy->options->memory_bytes;
    return memory_bytes != 0 &&
           tidy->files->count > 1 + CHANGES_MAX + memory_bytes / MEMORY_BYTES_PER_FILE;
}

/* ---- Files that a merge has replaced ---- */

static bool has_obsolete(const struct state_tidy *tidy)
{
    return tidy->releasing >= 0 || tidy->obsolete_count > 0;
}

static int open_to_release(const char *path)
{
    return open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
}

/* A file that stays is known to be stale at the next start. */
static void remove_some(struct state_tidy *tidy)
{
    if (tidy->releasing >= 0) {
        tidy->releasing = file_ownership_release_some(tidy->releasing);
        return;
    }
    char path[PATH_MAX];
    state_files_path(tidy->files, &tidy->obsolete[--tidy->obsolete_count], path);
    tidy->releasing = open_to_release(path);
    (void)state_file_remove(path);
    if (tidy->obsolete_count == 0) {
        mem_free(tidy->obsolete);
        tidy->obsolete = NULL;
    }
}

/* The base was replaced by the rename. */
static void note_obsolete(struct state_tidy *tidy)
{
    uint32_t first = max_u32(tidy->from, 1);
    tidy->obsolete_count = tidy->to + 1 - first;
    if (tidy->obsolete_count > 0) {
        size_t size = tidy->obsolete_count * sizeof(*tidy->obsolete);
        tidy->obsolete = memcpy(mem_alloc(size), &tidy->files->parts[first], size);
    }
}

/* ---- One merge ---- */

static void path_of_output(const struct state_tidy *tidy, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s/%s", tidy->files->directory, MERGED_NAME);
}

void state_tidy_stop(struct state_tidy *tidy)
{
    if (tidy->merge != NULL) {
        char path[PATH_MAX];
        path_of_output(tidy, path);
        state_merge_close(tidy->merge);
        tidy->merge = NULL;
        state_db_close(&tidy->out, false);
        (void)state_file_remove(path);
    }
    while (has_obsolete(tidy)) {
        remove_some(tidy);
    }
}

static enum result give_up(struct state_tidy *tidy, enum result result)
{
    state_tidy_stop(tidy);
    tidy->is_resting = true;
    state_files_note_failure(tidy->files, result);
    logger_log(LOGGER_WARNING,
               "merging the snapshot files in %s is postponed until the next snapshot",
               tidy->files->directory);
    return result;
}

/* About what a merge will write. */
static uint64_t expected_bytes(const struct state_tidy *tidy, uint32_t from, uint32_t to)
{
    uint64_t bytes = state_files_bytes(tidy->files, from, to + 1);
    uint64_t gone = from == 0 ? tidy->gone_bytes : 0;
    return bytes > gone ? bytes - gone : 0;
}

/* With as much to spare, for the log goes on meanwhile. */
static bool has_room(const struct state_tidy *tidy, uint32_t from, uint32_t to)
{
    struct statvfs space;
    return statvfs(tidy->files->directory, &space) == 0 &&
           (uint64_t)space.f_bavail * space.f_frsize / 2 >= expected_bytes(tidy, from, to);
}

static enum result begin(struct state_tidy *tidy, uint32_t from, uint32_t to)
{
    char path[PATH_MAX];
    path_of_output(tidy, path);
    tidy->from = from;
    tidy->to = to;
    tidy->gone_before = from == 0 && to + 1 == tidy->files->count ? tidy->gone_bytes : 0;
    enum result result = state_merge_open(tidy->files, from, to, &tidy->merge);
    if (result == RESULT_OK) {
        result =
            state_db_create(&tidy->out, path, tidy->options, state_merge_meta(tidy->merge)->layout,
                            expected_bytes(tidy, from, to));
    }
    return result == RESULT_OK ? RESULT_OK : give_up(tidy, result);
}

/* If only the flush fails, the base has been replaced, and the changes stay. Readers must then open
 * it again. */
static enum result put_in_place(struct state_tidy *tidy, const char *path, const char *place,
                                struct state_part *merged)
{
    merged->bytes = file_bytes(path);
    state_files_begin_change(tidy->files);
    const enum result result = state_file_put_in_place(path, place);
    if (result == RESULT_OK) {
        note_obsolete(tidy);
        state_files_merged(tidy->files, tidy->from, tidy->to, merged);
    } else if (tidy->from == 0 && file_bytes(path) == 0) {
        state_files_merged(tidy->files, 0, 0, merged);
    }
    state_files_end_change(tidy->files);
    return result;
}

static enum result end(struct state_tidy *tidy)
{
    char path[PATH_MAX];
    char place[PATH_MAX];
    struct state_files *files = tidy->files;
    struct state_part merged = {.first = files->parts[tidy->from].first,
                                .last = tidy->from == 0 ? 0 : files->parts[tidy->to].last,
                                .rows = tidy->out.totals.rows_count,
                                .layout = tidy->out.layout};
    path_of_output(tidy, path);
    state_files_path(files, &merged, place);
    enum result result = state_db_finish(&tidy->out, state_merge_meta(tidy->merge),
                                         state_merge_built_on(tidy->merge));
    state_merge_close(tidy->merge); /* First: a base that is still open is not freed in steps. */
    tidy->merge = NULL;
    if (result == RESULT_OK) {
        tidy->releasing = open_to_release(place); /* else the next call would free it at once */
        result = put_in_place(tidy, path, place, &merged);
    }
    if (result != RESULT_OK) {
        if (tidy->releasing >= 0) { /* The rename may not be durable, so the content must stay. */
            (void)close(tidy->releasing);
            tidy->releasing = -1;
        }
        (void)state_file_remove(path);
        return give_up(tidy, result);
    }
    tidy->gone_bytes -= tidy->gone_before;
    return RESULT_OK;
}

static bool is_under_way(const struct state_tidy *tidy)
{
    return tidy->merge != NULL || has_obsolete(tidy);
}

/* One step: copies rows, ends the merge behind the last one, or removes what it has replaced. */
static enum result go_on(struct state_tidy *tidy)
{
    if (has_obsolete(tidy)) {
        remove_some(tidy);
        return RESULT_OK;
    }
    uint64_t bytes = 0;
    while (bytes < STATE_TIDY_STEP_BYTES) {
        const struct state_row *row = NULL;
        bool is_dropped = false;
        enum result result = state_merge_advance(tidy->merge, &row, &is_dropped);
        if (result == RESULT_OK && row == NULL) {
            return end(tidy);
        }
        if (result == RESULT_OK && !is_dropped) {
            result = state_db_add_row(&tidy->out, row);
        }
        if (result != RESULT_OK) {
            return give_up(tidy, result);
        }
        bytes += row->key.size + row->value.size + ROW_OVERHEAD_BYTES;
    }
    return RESULT_OK;
}

/* ---- Which ---- */

/* The first of the newest changes that are to be one: as many as are together no smaller than the
 * oldest of them, so that each row is merged about as often as the size doubles. */
static uint32_t first_of_newest(const struct state_files *files)
{
    uint32_t last = files->count - 1;
    uint32_t from = last - 1;
    uint64_t newer_bytes = 0;
    for (uint32_t i = last; i > 0; i--) {
        if (files->parts[i].bytes <= newer_bytes) {
            from = i;
        }
        newer_bytes += files->parts[i].bytes;
    }
    return from;
}

/* Whether many cold values lie in files that were written without maxdata, or by a restore. */
static bool should_pack(const struct state_tidy *tidy)
{
    const struct state_files *files = tidy->files;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < files->count; i++) {
        bytes += files->parts[i].layout == STATE_LAYOUT_PACKED ? 0 : files->parts[i].bytes;
    }
    return files->meta.layout == STATE_LAYOUT_PACKED && bytes > slack_bytes_max(tidy) &&
           has_room(tidy, 0, files->count - 1);
}

/* Whether there is something to merge. */
static bool choose(const struct state_tidy *tidy, uint32_t *from, uint32_t *to)
{
    const struct state_files *files = tidy->files;
    uint64_t changes_bytes = state_files_bytes(files, 1, files->count);
    bool are_many = changes_bytes > 2 * files->parts[0].bytes &&
                    changes_bytes > slack_bytes_max(tidy) && all_bytes(tidy) > 2 * tidy->live_bytes;
    *from = 0;
    *to = files->count - 1;
    if (are_many || is_urgent(tidy) || should_pack(tidy)) {
        return true;
    }
    uint64_t changes_max = min_u64(CHANGES_MAX + changes_bytes / LARGE_BYTES, LARGE_CHANGES_MAX);
    if (files->count - 1 <= changes_max && !has_too_many_files(tidy)) {
        return false;
    }
    *from = first_of_newest(files);
    return true;
}

void state_tidy_wake(struct state_tidy *tidy, uint64_t live_bytes)
{
    tidy->live_bytes = live_bytes;
    tidy->is_resting = false;
}

bool state_tidy_step(struct state_tidy *tidy)
{
    uint32_t from;
    uint32_t to;
    if (is_under_way(tidy)) {
        return go_on(tidy) == RESULT_OK;
    }
    if (tidy->is_resting || !choose(tidy, &from, &to)) {
        return false;
    }
    if (!has_room(tidy, from, to)) {
        tidy->is_resting = true;
        return false;
    }
    return begin(tidy, from, to) == RESULT_OK;
}

bool state_tidy_is_behind(const struct state_tidy *tidy)
{
    return is_urgent(tidy) || has_too_many_files(tidy) || has_obsolete(tidy);
}

bool state_tidy_is_pressed(const struct state_tidy *tidy)
{
    const struct state_files *files = tidy->files;
    if (is_urgent(tidy) || has_too_many_files(tidy)) {
        return true;
    }
    return tidy->merge != NULL &&
           (!has_room(tidy, tidy->from, tidy->to) ||
            state_files_bytes(files, tidy->to + 1, files->count) >
                state_files_bytes(files, tidy->from, tidy->to + 1) / PRESSED_DIVISOR);
}

bool state_tidy_has_room(const struct state_tidy *tidy, uint32_t count)
{
    return has_room(tidy, 0, count - 1);
}

enum result state_tidy_merge_first(struct state_tidy *tidy, uint32_t count)
{
    if (!is_under_way(tidy) && count == 1) {
        return RESULT_OK;
    }
    enum result result = is_under_way(tidy) ? go_on(tidy) : begin(tidy, 0, count - 1);
    return result == RESULT_OK ? RESULT_BUSY : result;
}
