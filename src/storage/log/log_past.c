/* log_past.c -- see log_past.h. */
#include "storage/log/log_past.h"

#include <string.h>

#include "base/mem.h"
#include "base/min_max.h"
#include "storage/log/kept_log.h"
#include "storage/log/log_checksum.h"
#include "storage/log/raft_db.h"
#include "storage/sqlite/peek_vfs.h"
#include "storage/sqlite/still_vfs.h"

#define REMEDY "an archiver has to read these entries from another node"

/* Opening a file reads its whole WAL, so each of a few archivers keeps its file open. */
enum { OPEN_FILES_MAX = 5 };

struct open_file {
    struct raft_db db; /* only its file and its state; closed: no connection */
    bool is_kept;
    uint64_t used_at;
};

struct log_past {
    char *directory;
    char *kept_directory;
    struct open_file open[OPEN_FILES_MAX];
    uint64_t uses;
    uint64_t idle_uses; /* at the last log_past_close_idle */
    /* The kept, the full and the current files of the last view. */
    struct log_past_file *files;
    uint32_t count;
    const struct log_past_view *view;
};

struct log_past *log_past_create(const char *data_directory)
{
    char path[PATH_MAX];
    struct log_past *past = mem_alloc_zeroed(1, sizeof(*past));
    kept_log_path(data_directory, path);
    past->directory = mem_copy_string(data_directory);
    past->kept_directory = mem_copy_string(path);
    return past;
}

static void close_file(struct open_file *open)
{
    sqlite_file_close(&open->db.file, false);
    *open = (struct open_file){.used_at = 0};
}

void log_past_close_idle(struct log_past *past)
{
    for (uint32_t i = 0; i < OPEN_FILES_MAX; i++) {
        if (past->open[i].used_at <= past->idle_uses) {
            close_file(&past->open[i]);
        }
    }
    past->idle_uses = past->uses;
}

void log_past_destroy(struct log_past *past)
{
    past->idle_uses = past->uses;
    log_past_close_idle(past);
    mem_free(past->files);
    mem_free(past->directory);
    mem_free(past->kept_directory);
    mem_free(past);
}

/* ---- One file ---- */

/* The file's last transaction wrote the mark and the state row, so they prove the WAL complete. */
static enum result connect_file(struct raft_db *db)
{
    uint32_t goes_on_in = 0;
    db->format_version = RAFT_DB_FORMAT_IN_FILES;
    db->file.access = SQLITE_FILE_READ;
    db->file.vfs = sqlite_file_has_wal(&db->file) ? peek_vfs_name() : still_vfs_name();
    enum result result = sqlite_file_connect(&db->file);
    if (result == RESULT_OK) {
        result = raft_db_load_mark(db, RAFT_DB_NEXT, &goes_on_in);
    }
    if (result == RESULT_OK && goes_on_in == 0) {
        return sqlite_file_corrupt(&db->file, "its last writes are missing");
    }
    return result == RESULT_OK ? raft_db_load_state(db) : result;
}

/* RESULT_BUSY: a full file has left the log since the view, and may be a kept one now. */
static enum result open_file(struct log_past *past, const struct log_past_file *file,
                             struct raft_db **out)
{
    struct open_file *open = &past->open[0];
    for (uint32_t i = 0; i < OPEN_FILES_MAX; i++) {
        struct open_file *other = &past->open[i];
        if (other->used_at != 0 && other->db.number == file->number &&
            other->is_kept == file->is_kept) {
            other->used_at = ++past->uses;
            *out = &other->db;
            return RESULT_OK;
        }
        open = other->used_at < open->used_at ? other : open;
    }
    char path[PATH_MAX];
    close_file(open);
    raft_db_path(file->is_kept ? past->kept_directory : past->directory, file->number, path);
    sqlite_file_init(&open->db.file, path, REMEDY);
    enum result result =
        sqlite_file_file_bytes(&open->db.file) > 0 ? connect_file(&open->db) : RESULT_NOT_FOUND;
    if (result != RESULT_OK) {
        bool is_gone = result == RESULT_NOT_FOUND || sqlite_file_file_bytes(&open->db.file) == 0;
        close_file(open);
        return is_gone && !file->is_kept ? RESULT_BUSY : result;
    }
    open->db.number = file->number;
    open->is_kept = file->is_kept;
    open->used_at = ++past->uses;
    *out = &open->db;
    return RESULT_OK;
}

/* Whether the file has rows that may count. Damage is remembered, so that it is logged once. */
static bool is_usable(struct log_past *past, struct log_past_file *file)
{
    if (!file->is_known) {
        struct raft_db *db = NULL;
        enum result result = open_file(past, file, &db);
        result = result == RESULT_OK ? raft_db_find_begin(db, &file->after_index) : result;
        bool is_ours = result == RESULT_OK && memcmp(db->state.cluster_id, past->view->cluster_id,
                                                     RAFT_CLUSTER_ID_BYTES) == 0;
        file->commit_index = is_ours ? db->state.commit_index : 0;
        file->after_index = is_ours ? file->after_index : UINT64_MAX;
        file->is_known = result != RESULT_IO;
    }
    return file->after_index != UINT64_MAX;
}

static enum result read_link(struct log_past *past, const struct log_past_file *file,
                             uint64_t index, struct log_link *out)
{
    struct raft_db *db = NULL;
    enum result result = open_file(past, file, &db);
    return result == RESULT_OK ? log_rows_read_link(&db->file, index, out) : result;
}

/* ---- All files ---- */

/* What is known about kept files stays. */
static void adopt_view(struct log_past *past, const struct log_past_view *view)
{
    struct log_past_file *files =
        mem_alloc((view->kept.count + view->full_count + 1) * sizeof(*files));
    uint32_t count = 0;
    for (uint32_t old = 0; count < view->kept.count; count++) {
        uint32_t number = view->kept.numbers[count];
        while (old < past->count && past->files[old].is_kept && past->files[old].number < number) {
            old++;
        }
        bool is_old =
            old < past->count && past->files[old].is_kept && past->files[old].number == number;
        files[count] =
            is_old ? past->files[old] : (struct log_past_file){.number = number, .is_kept = true};
    }
    for (uint32_t i = 0; i < view->full_count; i++) {
        files[count++] = view->full[i];
    }
    files[count++] = view->current;
    mem_free(past->files);
    past->files = files;
    past->count = count;
    past->view = view;
}

/* The first usable file whose commit index covers the index, or else the current one. */
static uint32_t find_witness(struct log_past *past, uint64_t index)
{
    uint32_t found = past->count - 1;
    uint32_t low = 0;
    uint32_t end = found;
    /* Known files narrow the search without I/O. */
    for (uint32_t i = 0; i < end; i++) {
        if (past->files[i].is_known && is_usable(past, &past->files[i])) {
            bool covers = past->files[i].commit_index >= index;
            low = covers ? low : i + 1;
            found = end = covers ? i : end;
        }
    }
    while (low < end) {
        /* An archiver usually needs the file after the last one that it read. */
        bool is_next = low > 0 && past->files[low - 1].commit_index + 1 == index;
        uint32_t middle = is_next ? low : low + (end - low) / 2;
        uint32_t at = middle;
        while (at < end && !is_usable(past, &past->files[at])) {
            at++;
        }
        if (at < end && past->files[at].commit_index < index) {
            low = at + 1;
        } else {
            found = at < end ? at : found;
            end = middle;
        }
    }
    return found;
}

/* RESULT_NOT_FOUND: the later file does not continue the rows of the earlier one. */
static enum result check_link(struct log_past *past, const struct log_past_file *earlier,
                              const struct log_past_file *later)
{
    bool is_current = later == &past->files[past->count - 1];
    struct log_link first = past->view->first_row;
    struct log_link last = {0};
    enum result result = read_link(past, earlier, later->after_index, &last);
    if (result == RESULT_OK && !is_current) {
        result = read_link(past, later, later->after_index + 1, &first);
    }
    uint64_t chain = is_current && !past->view->has_first_row
                         ? last.chain
                         : log_checksum_chain(last.chain, first.checksum);
    return result == RESULT_OK && chain != first.chain ? RESULT_NOT_FOUND : result;
}

static enum result read_rows(struct log_past *past, const struct log_past_file *file,
                             struct log_range range, struct log_fetched *out)
{
    struct raft_db *db = NULL;
    enum result result = open_file(past, file, &db);
    return result == RESULT_OK ? log_rows_read(&db->file, range, out) : result;
}

static enum result read_from(struct log_past *past, uint64_t index, struct log_fetched *out)
{
    uint32_t at = find_witness(past, index);
    const struct log_past_file *holder = &past->files[at];
    struct log_range range = {.from_index = index, .upto_index = holder->commit_index};
    enum result result = RESULT_OK;
    while (result == RESULT_OK && holder->after_index >= index) {
        if (at == 0) {
            return RESULT_NOT_FOUND;
        }
        struct log_past_file *earlier = &past->files[--at];
        if (is_usable(past, earlier) && earlier->after_index < holder->after_index) {
            result = check_link(past, earlier, holder);
            range.upto_index = min_u64(range.upto_index, holder->after_index);
            holder = earlier;
        }
    }
    return result == RESULT_OK ? read_rows(past, holder, range, out) : result;
}

void log_past_read(struct log_past *past, const struct log_past_view *view, uint64_t index,
                   struct log_fetched *out)
{
    adopt_view(past, view);
    out->result = read_from(past, index, out);
}

void log_past_read_full(struct log_past *past, uint32_t number, struct log_range range,
                        struct log_fetched *out)
{
    out->result = read_rows(past, &(struct log_past_file){.number = number}, range, out);
}
