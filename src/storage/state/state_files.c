/* state_files.c -- see state_files.h. */
#include "storage/state/state_files.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/logger.h"
#include "base/mem.h"
#include "storage/file/data_dir.h"
#include "storage/file/file_copy.h"
#include "storage/file/file_ownership.h"

enum { PARTS_MIN = 16, NAME_BYTES = 64 };

/* ---- Names ---- */

static void name_of(const struct state_part *part, char out[NAME_BYTES])
{
    if (part->last == 0) {
        (void)snprintf(out, NAME_BYTES, "state.db");
    } else {
        (void)snprintf(out, NAME_BYTES, "state.db.%" PRIu64 "-%" PRIu64, part->first, part->last);
    }
}

/* Whether it is the very name of a file of changes. */
static bool is_name(const char *name, struct state_part *out)
{
    char same[NAME_BYTES];
    *out = (struct state_part){.first = 0};
    if (sscanf(name, "state.db.%" SCNu64 "-%" SCNu64, &out->first, &out->last) != 2) {
        return false;
    }
    name_of(out, same);
    return out->first > 0 && out->first <= out->last && strcmp(name, same) == 0;
}

void state_files_path(const struct state_files *files, const struct state_part *part,
                      char out[PATH_MAX])
{
    char name[NAME_BYTES];
    name_of(part, name);
    (void)snprintf(out, PATH_MAX, "%s/%s", files->directory, name);
}

enum result state_files_each(const char *directory, state_files_on_name *on_name, void *context)
{
    DIR *stream = opendir(directory);
    if (stream == NULL) {
        logger_log(LOGGER_ERROR, "cannot read directory %s: %s", directory, strerror(errno));
        return RESULT_IO;
    }
    enum result result = RESULT_OK;
    struct dirent *entry = readdir(stream);
    for (; entry != NULL && result == RESULT_OK; entry = readdir(stream)) {
        struct state_part unused;
        if (is_name(entry->d_name, &unused)) {
            result = on_name(entry->d_name, context);
        }
    }
    (void)closedir(stream);
    return result;
}

/* ---- Parts ---- */

static uint64_t take_serial(void)
{
    static _Atomic uint64_t last;
    return ++last;
}

static void push(struct state_files *files, const struct state_part *part, uint64_t index)
{
    if (files->count == files->capacity) {
        files->capacity = files->capacity == 0 ? PARTS_MIN : files->capacity * 2;
        files->parts = mem_realloc(files->parts, files->capacity * sizeof(*files->parts));
    }
    files->parts[files->count] = *part;
    files->parts[files->count].index = index;
    files->parts[files->count++].serial = take_serial();
}

static void keep_meta(struct state_files *files, const struct state_meta *meta)
{
    struct buf copy = {0};
    buf_append_slice(&copy, meta->replica_state);
    buf_deinit(&files->replica_state);
    files->replica_state = copy;
    files->meta = *meta;
    files->meta.replica_state = buf_slice(&files->replica_state);
    files->stamp = state_meta_stamp(meta);
}

/* A base may have the write-ahead log of an older program beside it. */
enum result state_files_open_part(const struct state_files *files, const struct state_part *part,
                                  struct state_db *db)
{
    char path[PATH_MAX];
    char wal[PATH_MAX + 8];
    state_files_path(files, part, path);
    (void)snprintf(wal, sizeof(wal), "%s-wal", path);
    return file_bytes(wal) > 0 ? state_db_open_as_is(db, path) : state_db_open_still(db, path);
}

enum result state_files_check_age(const struct state_part *part, struct state_db *db)
{
    const bool is_other_base = part->last == 0 && db->totals.rows_count != part->rows;
    return db->meta.index >= part->index && !is_other_base
               ? RESULT_OK
               : sqlite_file_corrupt(&db->file, "it was replaced by an older copy");
}

/* Reads the file again, because the first error may have been transient, or that of another file.
 */
static bool has_unreadable_block(const char *path)
{
    const int descriptor = file_ownership_open(path);
    if (descriptor < 0) {
        return errno == EIO;
    }
    uint8_t block[STATE_DB_PAGE_BYTES];
    uint64_t offset = 0;
    while (file_read_at(descriptor, offset, block, sizeof(block))) {
        offset += sizeof(block);
    }
    const bool is_unreadable = errno == EIO;
    (void)close(descriptor);
    return is_unreadable;
}

void state_files_note_failure(struct state_files *files, enum result result)
{
    files->is_damaged |= result == RESULT_CORRUPT;
    for (uint32_t i = 0; i < files->count && !files->is_damaged; i++) {
        char path[PATH_MAX];
        struct stat status;
        state_files_path(files, &files->parts[i], path);
        files->is_damaged = stat(path, &status) == 0
                                ? (uint64_t)status.st_size != files->parts[i].bytes
                                : errno == ENOENT;
        files->is_damaged |= result == RESULT_IO && has_unreadable_block(path);
    }
}

/* ---- Finding the newest state ---- */

struct search {
    struct state_files *files;
    const struct state_store_options *options;
    uint64_t stamp;          /* of the file that was taken last */
    uint64_t number;         /* of the same */
    uint32_t complete_count; /* parts up to the last one that leads to a state */
};

/* The wider of two that begin with the same number first: it was merged from the other. */
static int compare(const void *a, const void *b)
{
    const struct state_part *left = a;
    const struct state_part *right = b;
    if (left->first != right->first) {
        return left->first < right->first ? -1 : 1;
    }
    return left->last == right->last ? 0 : left->last > right->last ? -1 : 1;
}

/* What is no part of the state, as far as is known. */
static void note_stale(struct state_files *files, const struct state_part *part)
{
    files->stale = mem_realloc(files->stale, (files->stale_count + 1) * sizeof(*files->stale));
    files->stale[files->stale_count++] = *part;
}

static enum result note_name(const char *name, void *context)
{
    struct state_files *files = context;
    struct state_part part;
    bool is_ours = is_name(name, &part);
    ASSERT(is_ours);
    note_stale(files, &part);
    if (part.last >= files->next_number) {
        files->next_number = part.last + 1;
    }
    return RESULT_OK;
}

static enum result check_owner(struct search *search, struct state_db *db)
{
    return search->options == NULL ? RESULT_OK : state_db_check_identity(db, search->options);
}

static enum result take(struct search *search, struct state_part *part, struct state_db *db)
{
    char path[PATH_MAX];
    state_files_path(search->files, part, path);
    part->bytes = file_bytes(path);
    part->rows = db->totals.rows_count;
    part->layout = db->layout;
    const enum result result = state_db_load_needed_index(db, &part->needed_index);
    push(search->files, part, db->meta.index);
    search->stamp = db->stamp;
    search->number = part->last;
    if (db->meta.index != 0 || search->files->count == 1) {
        keep_meta(search->files, &db->meta);
        search->complete_count = search->files->count;
    }
    return result;
}

static enum result take_base(struct search *search)
{
    struct state_part base = {.first = 0};
    struct state_db db;
    enum result result = state_files_open_part(search->files, &base, &db);
    if (result == RESULT_OK) {
        result = check_owner(search, &db);
    }
    if (result == RESULT_OK && db.holds_changes) {
        result = sqlite_file_corrupt(&db.file, "it holds only incremental changes");
    }
    if (result == RESULT_OK) {
        result = take(search, &base, &db);
    }
    state_db_close(&db, false);
    return result;
}

/* Takes changes if they go on from what was taken before. */
static enum result try_changes(struct search *search, struct state_part *part, bool *is_taken)
{
    struct state_db db;
    enum result result = state_files_open_part(search->files, part, &db);
    if (result == RESULT_OK) {
        result = check_owner(search, &db);
    }
    *is_taken = result == RESULT_OK && db.holds_changes && db.built_on == search->stamp;
    if (*is_taken) {
        result = take(search, part, &db);
    }
    state_db_close(&db, false);
    return result;
}

static enum result follow(struct search *search)
{
    struct state_files *files = search->files;
    uint32_t stale_count = 0;
    enum result result = RESULT_OK;
    for (uint32_t i = 0; i < files->stale_count && result == RESULT_OK; i++) {
        bool is_taken = false;
        if (files->stale[i].first > search->number) {
            result = try_changes(search, &files->stale[i], &is_taken);
        }
        if (!is_taken) {
            files->stale[stale_count++] = files->stale[i];
        }
    }
    files->stale_count = result == RESULT_OK ? stale_count : 0;
    return result;
}

/* The log cannot make up for a missing file if an older one was pruned. */
static enum result check_pruned(const struct state_files *files)
{
    for (uint32_t i = 0; i < files->count; i++) {
        if (files->parts[i].needed_index > files->meta.index) {
            logger_log(LOGGER_ERROR,
                       "a state file is missing in %s: the others end at index %" PRIu64
                       ", and must reach index %" PRIu64 "; " STATE_DB_REMEDY_CORRUPT,
                       files->directory, files->meta.index, files->parts[i].needed_index);
            return RESULT_CORRUPT;
        }
    }
    return RESULT_OK;
}

enum result state_files_open(struct state_files *files, const char *directory,
                             const struct state_store_options *options)
{
    *files = (struct state_files){.directory = mem_copy_string(directory), .next_number = 1};
    struct search search = {.files = files, .options = options};
    char path[PATH_MAX];
    state_files_path(files, &(struct state_part){.first = 0}, path);
    if (file_bytes(path) == 0) {
        return RESULT_OK;
    }
    enum result result = take_base(&search);
    if (result == RESULT_OK) {
        result = state_files_each(directory, note_name, files);
    }
    if (result == RESULT_OK && files->stale_count > 0) {
        qsort(files->stale, files->stale_count, sizeof(*files->stale), compare);
        result = follow(&search);
    }
    /* The beginning of a save that was not finished. */
    while (result == RESULT_OK && files->count > search.complete_count) {
        note_stale(files, &files->parts[--files->count]);
    }
    return result == RESULT_OK ? check_pruned(files) : result;
}

void state_files_close(struct state_files *files)
{
    mem_free(files->directory);
    mem_free(files->parts);
    mem_free(files->stale);
    buf_deinit(&files->replica_state);
    *files = (struct state_files){.directory = NULL};
}

/* ---- Changes to the set ---- */

uint64_t state_files_bytes(const struct state_files *files, uint32_t from, uint32_t end)
{
    uint64_t bytes = 0;
    for (uint32_t i = from; i < end; i++) {
        bytes += files->parts[i].bytes;
    }
    return bytes;
}

void state_files_begin_change(const struct state_files *files)
{
    if (files->lock != NULL) {
        (void)pthread_rwlock_wrlock(files->lock);
    }
}

void state_files_end_change(const struct state_files *files)
{
    if (files->lock != NULL) {
        (void)pthread_rwlock_unlock(files->lock);
    }
}

void state_files_add(struct state_files *files, const struct state_part *part,
                     const struct state_meta *meta)
{
    push(files, part, meta->index);
    files->next_number = part->last + 1;
    if (meta->index != 0) {
        keep_meta(files, meta);
    }
}

static enum result remove_part(const struct state_files *files, const struct state_part *part)
{
    char path[PATH_MAX];
    state_files_path(files, part, path);
    return state_file_remove(path);
}

void state_files_merged(struct state_files *files, uint32_t from, uint32_t to,
                        const struct state_part *part)
{
    const uint64_t index = files->parts[to].index;
    files->parts[from] = *part;
    files->parts[from].index = index;
    files->parts[from].serial = take_serial();
    memmove(&files->parts[from + 1], &files->parts[to + 1],
            (files->count - to - 1) * sizeof(*files->parts));
    files->count -= to - from;
}

void state_files_start_over(struct state_files *files)
{
    char path[PATH_MAX];
    state_files_path(files, &files->parts[0], path);
    while (--files->count > 0) {
        note_stale(files, &files->parts[files->count]);
    }
    push(files, &(struct state_part){.bytes = file_bytes(path)}, 0);
    files->is_damaged = false;
}

enum result state_files_remove_stale(struct state_files *files)
{
    enum result result = RESULT_OK;
    if (files->stale_count == 0) {
        return RESULT_OK;
    }
    for (uint32_t i = 0; i < files->stale_count && result == RESULT_OK; i++) {
        result = remove_part(files, &files->stale[i]);
    }
    files->stale_count = 0;
    return result == RESULT_OK ? data_dir_sync(files->directory) : result;
}

enum result state_files_discard(struct state_files *files)
{
    state_files_begin_change(files);
    state_files_start_over(files);
    files->parts[0].bytes = 0;
    files->is_damaged = true;
    state_files_end_change(files);
    const enum result result = state_files_remove_stale(files);
    return result == RESULT_OK ? remove_part(files, &files->parts[0]) : result;
}
