/* state_tidy.c -- see state_tidy.h. */
#include "storage/state/state_tidy.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/logger.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "storage/file/file_copy.h"
#include "storage/file/storage_fatal.h"
#include "storage/state/state_choice.h"

enum {
    PRESSED_DIVISOR = 4, /* of a merge's input: what may be saved while it takes its time */
    /* Until it is measured, data is taken to need this part more in a file than in memory. */
    OVERHEAD_DIVISOR = 8,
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

/* Scales the last measurement to the present size of the data. */
static void estimate_live(struct state_tidy *tidy)
{
    const uint64_t added = minus_u64(tidy->data_bytes, tidy->measured_data_bytes);
    const double share =
        (double)(tidy->data_bytes - added) / (double)max_u64(tidy->measured_data_bytes, 1);
    tidy->live_bytes =
        (uint64_t)(share * (double)tidy->measured_bytes) + added + added / OVERHEAD_DIVISOR;
}

/* The state with which the current work began takes this much in one file. */
static void note_measured(struct state_tidy *tidy, uint64_t bytes)
{
    tidy->measured_bytes = bytes;
    tidy->measured_data_bytes = tidy->data_before;
    estimate_live(tidy);
}

void state_tidy_wake(struct state_tidy *tidy, uint64_t data_bytes)
{
    tidy->unsurveyed_bytes +=
        tidy->data_bytes == 0 ? all_bytes(tidy) : minus_u64(tidy->data_bytes, data_bytes);
    tidy->data_bytes = data_bytes;
    tidy->is_resting = false;
    tidy->has_overrun = false;
    estimate_live(tidy);
}

void state_tidy_note_live(struct state_tidy *tidy, uint64_t rows, uint64_t bytes)
{
    state_tidy_wake(tidy, 0);
    tidy->live_bytes = bytes + rows * STATE_DB_ROW_OVERHEAD_BYTES;
    tidy->gone_bytes = minus_u64(all_bytes(tidy), tidy->live_bytes);
}

void state_tidy_note_saved(struct state_tidy *tidy, uint64_t bytes)
{
    tidy->unsurveyed_bytes += bytes;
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
        sqlite_file_bind_number(statement, 2, STATE_DB_ROW_OVERHEAD_BYTES);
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

/* The rename has replaced the base, or the pruned file. */
static void note_obsolete(struct state_tidy *tidy)
{
    uint32_t first = max_u32(tidy->from, 1);
    tidy->obsolete_count = tidy->pruned != NULL ? 0 : tidy->to + 1 - first;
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
    state_survey_clear(&tidy->survey);
    disk_reserve_set_borrowed(tidy->options->reserve, 0);
}

static enum result give_up(struct state_tidy *tidy, enum result result)
{
    state_tidy_stop(tidy);
    /* Pruning may fit where a merge did not, so it gets one try. */
    tidy->is_resting |= result != RESULT_FULL || (tidy->has_overrun && !tidy->is_for_reader);
    tidy->has_overrun |= result == RESULT_FULL;
    tidy->unsurveyed_bytes = all_bytes(tidy);
    state_files_note_failure(tidy->files, result);
    logger_log(LOGGER_WARNING,
               "merging the snapshot files in %s is postponed until the next snapshot%s",
               tidy->files->directory, result == RESULT_FULL ? ", for lack of disk space" : "");
    return result;
}

static bool is_merging_all(const struct state_tidy *tidy)
{
    return tidy->from == 0 && tidy->pruned == NULL;
}

static uint64_t written_bytes(const struct state_tidy *tidy)
{
    char path[PATH_MAX];
    path_of_output(tidy, path);
    return tidy->merge == NULL ? 0 : file_bytes(path);
}

/* Whether the next step leaves the log its space. Estimates can be wrong, and others write too. */
static bool make_room(const struct state_tidy *tidy)
{
    const uint64_t margin = state_choice_margin_bytes(tidy, tidy->expected_bytes) / 2;
    if (!tidy->is_for_reader) {
        disk_reserve_make_room(tidy->options->reserve, margin + STATE_TIDY_STEP_BYTES);
    }
    disk_reserve_set_borrowed(tidy->options->reserve, written_bytes(tidy) + 2 * margin);
    if (tidy->pruned != NULL) {
        disk_reserve_lend(tidy->options->reserve, margin + STATE_TIDY_STEP_BYTES);
    }
    return state_choice_room(tidy).free_bytes >= margin;
}

static enum result begin(struct state_tidy *tidy, struct state_choice choice)
{
    char path[PATH_MAX];
    const struct state_files *files = tidy->files;
    path_of_output(tidy, path);
    tidy->from = choice.from;
    tidy->to = choice.to;
    tidy->pruned = choice.kind == CHOICE_PRUNE
                       ? state_survey_find(&tidy->survey, &files->parts[choice.from])
                       : NULL;
    const bool is_newest = is_merging_all(tidy) && choice.to + 1 == files->count;
    tidy->gone_before = is_newest ? tidy->gone_bytes : 0;
    tidy->data_before = is_newest ? tidy->data_bytes : 0;
    tidy->expected_bytes = tidy->pruned != NULL
                               ? tidy->pruned->kept_bytes
                               : state_choice_output_bytes(tidy, choice.from, choice.to);
    enum result result = state_merge_open(files, choice.from, choice.to, &tidy->merge);
    if (result == RESULT_OK && tidy->pruned != NULL) {
        state_merge_keep_only(tidy->merge,
                              slice_of(tidy->pruned->kept, files->parts[choice.from].rows / 8 + 1));
    }
    if (result == RESULT_OK) {
        result = state_db_create(&tidy->out, path, tidy->options,
                                 state_merge_meta(tidy->merge)->layout, tidy->expected_bytes);
    }
    return result == RESULT_OK ? RESULT_OK : give_up(tidy, result);
}

/* See state_part.needed_index. */
static uint64_t find_needed_index(const struct state_tidy *tidy)
{
    uint64_t index = tidy->pruned != NULL ? tidy->survey.index : 0;
    for (uint32_t i = tidy->from; i <= tidy->to; i++) {
        index = max_u64(index, tidy->files->parts[i].needed_index);
    }
    return index > tidy->files->parts[tidy->to].index ? index : 0;
}

/* If only the flush fails, a restart may find either the output or the inputs. Pruning by one of
 * these sets would lose rows of the other, or revive removed ones, so the node must stop. */
static enum result put_in_place(struct state_tidy *tidy, const char *path, const char *place,
                                struct state_part *merged)
{
    merged->bytes = file_bytes(path);
    state_files_begin_change(tidy->files);
    const enum result result = state_file_put_in_place(path, place);
    if (result == RESULT_OK) {
        note_obsolete(tidy);
        state_files_merged(tidy->files, tidy->from, tidy->to, merged);
    } else if (file_bytes(path) == 0) {
        storage_fatal("replace", place, "see the previous message",
                      "check the disk and the kernel's messages (dmesg) before starting again");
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
                                .needed_index = find_needed_index(tidy),
                                .layout = tidy->out.layout};
    const uint64_t bytes_before = all_bytes(tidy);
    tidy->out.needed_index = merged.needed_index;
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
        if (tidy->releasing >= 0) { /* That file is still in use. */
            (void)close(tidy->releasing);
            tidy->releasing = -1;
        }
        (void)state_file_remove(path);
        return give_up(tidy, result);
    }
    const uint64_t freed_bytes = minus_u64(bytes_before, all_bytes(tidy));
    tidy->gone_bytes =
        minus_u64(tidy->gone_bytes, tidy->pruned != NULL ? freed_bytes : tidy->gone_before);
    if (is_merging_all(tidy)) {
        note_measured(tidy, merged.bytes);
        state_survey_clear(&tidy->survey);
    }
    return RESULT_OK;
}

static enum result begin_survey(struct state_tidy *tidy)
{
    tidy->unsurveyed_bytes = 0;
    tidy->data_before = tidy->data_bytes;
    const enum result result = state_survey_begin(&tidy->survey, tidy->files);
    return result == RESULT_OK ? RESULT_OK : give_up(tidy, result);
}

static enum result survey_some(struct state_tidy *tidy)
{
    const enum result result = state_survey_step(&tidy->survey, tidy->files, STATE_TIDY_STEP_BYTES);
    if (result != RESULT_OK) {
        return give_up(tidy, result);
    }
    if (tidy->survey.merge == NULL) {
        note_measured(tidy, tidy->survey.live_bytes);
        if (tidy->survey.index == tidy->files->meta.index) { /* even without data_bytes */
            tidy->live_bytes = tidy->survey.live_bytes;
        }
    }
    return RESULT_OK;
}

static bool is_under_way(const struct state_tidy *tidy)
{
    return tidy->merge != NULL || tidy->survey.merge != NULL || has_obsolete(tidy);
}

/* One step: copies rows, ends the merge behind the last one, or removes what it has replaced. */
static enum result go_on(struct state_tidy *tidy)
{
    if (has_obsolete(tidy)) {
        remove_some(tidy);
        return RESULT_OK;
    }
    if (tidy->survey.merge != NULL) {
        return survey_some(tidy);
    }
    if (!make_room(tidy)) {
        return give_up(tidy, RESULT_FULL);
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
        bytes += state_db_row_bytes(row);
    }
    return RESULT_OK;
}

/* ---- Steps ---- */

bool state_tidy_step(struct state_tidy *tidy)
{
    if (is_under_way(tidy)) {
        return go_on(tidy) == RESULT_OK;
    }
    disk_reserve_set_borrowed(tidy->options->reserve, 0);
    if (tidy->is_resting) {
        return false;
    }
    const struct state_choice choice = state_choice_make(tidy);
    tidy->lacking_bytes = choice.lacking_bytes;
    tidy->is_for_reader = false;
    return choice.kind != CHOICE_NONE &&
           (choice.kind == CHOICE_SURVEY ? begin_survey(tidy) : begin(tidy, choice)) == RESULT_OK;
}

struct state_space state_tidy_space(const struct state_tidy *tidy)
{
    const uint64_t written = written_bytes(tidy);
    return (struct state_space){
        .files_bytes = all_bytes(tidy),
        .live_bytes = state_choice_output_bytes(tidy, 0, tidy->files->count - 1),
        .claimed_bytes = tidy->merge == NULL ? 0 : minus_u64(tidy->expected_bytes, written),
        .lacking_bytes = tidy->lacking_bytes,
        .is_busy = is_under_way(tidy)};
}

bool state_tidy_is_behind(const struct state_tidy *tidy)
{
    return state_choice_is_urgent(tidy) || has_obsolete(tidy);
}

double state_tidy_shortage(const struct state_tidy *tidy)
{
    const struct state_space space = state_tidy_space(tidy);
    const struct disk_room room = state_choice_room(tidy);
    const uint64_t left_bytes = room.is_low ? 0 : minus_u64(room.usable_bytes, space.claimed_bytes);
    const uint64_t ample_bytes = space.files_bytes / 2 + 1;
    return (double)minus_u64(ample_bytes, left_bytes) / (double)ample_bytes;
}

bool state_tidy_is_pressed(const struct state_tidy *tidy)
{
    const struct state_files *files = tidy->files;
    return state_choice_is_urgent(tidy) || state_tidy_shortage(tidy) > 0 ||
           (tidy->merge != NULL &&
            state_files_bytes(files, tidy->to + 1, files->count) >
                state_files_bytes(files, tidy->from, tidy->to + 1) / PRESSED_DIVISOR);
}

bool state_tidy_has_room(const struct state_tidy *tidy, uint32_t count)
{
    return state_choice_room(tidy).free_bytes / 2 >= state_choice_output_bytes(tidy, 0, count - 1);
}

enum result state_tidy_merge_first(struct state_tidy *tidy, uint32_t count)
{
    if (is_under_way(tidy)) {
        const enum result result = go_on(tidy);
        return result == RESULT_OK ? RESULT_BUSY : result;
    }
    disk_reserve_set_borrowed(tidy->options->reserve, 0);
    if (count == 1) {
        return RESULT_OK;
    }
    /* An estimate that rests on no measurement may be much too high, so the merge gets a try. */
    const uint64_t bytes = state_choice_output_bytes(tidy, 0, count - 1);
    if (tidy->measured_bytes != 0 && bytes > state_choice_room(tidy).free_bytes) {
        logger_log(LOGGER_NOTICE, "the disk of %s has no space for a merged snapshot of %llu MB",
                   tidy->files->directory, (unsigned long long)(bytes >> 20));
        return RESULT_FULL;
    }
    tidy->is_for_reader = true;
    const enum result result =
        begin(tidy, (struct state_choice){.kind = CHOICE_MERGE, .to = count - 1});
    return result == RESULT_OK ? RESULT_BUSY : result;
}
