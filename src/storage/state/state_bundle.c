/* state_bundle.c -- see state_bundle.h. */
#include "storage/state/state_bundle.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/logger.h"
#include "base/mem.h"
#include "base/unmerged_backup.h"
#include "storage/file/file_copy.h"
#include "storage/state/state_merge.h"

enum {
    PROGRESS_BYTES = 256 * 1024,
    OPEN_FILES_MAX = 4, /* the others are opened per read */
};

struct bundle_file {
    int descriptor; /* -1: opened per read */
    uint64_t bytes;
    ino_t inode; /* shows whether its name still means this file */
};

struct state_bundle {
    char *path;
    struct bundle_file *files;
    uint32_t count;
    uint32_t capacity;
};

const char *state_bundle_path(const char *first, uint32_t number, char out[PATH_MAX])
{
    if (number == 0) {
        return first;
    }
    (void)snprintf(out, PATH_MAX, "%s.%u", first, (unsigned)number);
    return out;
}

static enum result failed(const char *what, const char *path)
{
    logger_log(LOGGER_ERROR, "cannot %s %s: %s", what, path, strerror(errno));
    return RESULT_IO;
}

/* ---- Reading ---- */

struct state_bundle *state_bundle_open(const char *path)
{
    struct state_bundle *bundle = mem_alloc_zeroed(1, sizeof(*bundle));
    char other[PATH_MAX];
    int descriptor;
    bundle->path = mem_copy_string(path);
    while ((descriptor = open(state_bundle_path(path, bundle->count, other),
                              O_RDONLY | O_CLOEXEC | O_NOFOLLOW)) >= 0) {
        struct stat status = {.st_size = 0}; /* If that fails, reads do. */
        (void)fstat(descriptor, &status);
        if (bundle->count >= OPEN_FILES_MAX) {
            (void)close(descriptor);
            descriptor = -1;
        }
        bundle->files =
            mem_grow(bundle->files, bundle->count, &bundle->capacity, sizeof(*bundle->files));
        bundle->files[bundle->count++] =
            (struct bundle_file){descriptor, (uint64_t)status.st_size, status.st_ino};
    }
    int cause = errno;
    if (bundle->count > 0 && cause == ENOENT) {
        return bundle;
    }
    state_bundle_close(bundle);
    errno = cause;
    return NULL;
}

static bool read_file(const struct state_bundle *bundle, uint32_t number, struct still_span span,
                      uint8_t *out)
{
    const struct bundle_file *file = &bundle->files[number];
    if (file->descriptor >= 0) {
        return file_read_at(file->descriptor, span.offset, out, span.bytes);
    }
    char path[PATH_MAX];
    struct stat status;
    int descriptor = file_ownership_open(state_bundle_path(bundle->path, number, path));
    if (descriptor < 0) {
        return false;
    }
    errno = ESTALE;
    bool is_read = fstat(descriptor, &status) == 0 && status.st_ino == file->inode &&
                   file_read_at(descriptor, span.offset, out, span.bytes);
    int cause = errno;
    (void)close(descriptor);
    errno = cause;
    return is_read;
}

bool state_bundle_read(const struct state_bundle *bundle, uint64_t offset, uint8_t *out,
                       uint64_t size)
{
    for (uint32_t i = 0; i < bundle->count && size > 0; i++) {
        const struct bundle_file *file = &bundle->files[i];
        if (offset >= file->bytes) {
            offset -= file->bytes;
            continue;
        }
        uint64_t some = file->bytes - offset < size ? file->bytes - offset : size;
        if (!read_file(bundle, i, (struct still_span){offset, some}, out)) {
            return false;
        }
        offset = 0;
        out += some;
        size -= some;
    }
    errno = ENODATA;
    return size == 0;
}

void state_bundle_close(struct state_bundle *bundle)
{
    if (bundle == NULL) {
        return;
    }
    for (uint32_t i = 0; i < bundle->count; i++) {
        file_ownership_release(bundle->files[i].descriptor);
    }
    mem_free(bundle->path);
    mem_free(bundle->files);
    mem_free(bundle);
}

/* ---- Names ---- */

uint64_t state_bundle_bytes(const char *path)
{
    char other[PATH_MAX];
    uint64_t sum = 0;
    uint64_t bytes;
    for (uint32_t i = 0; (bytes = file_bytes(state_bundle_path(path, i, other))) > 0; i++) {
        sum += bytes;
    }
    return sum;
}

/* By the directory, for a crash may have left any of them. */
void state_bundle_unlink_changes(const char *path)
{
    char directory[PATH_MAX];
    const char *name = strrchr(path, '/') + 1;
    size_t size = strlen(name);
    (void)snprintf(directory, sizeof(directory), "%.*s", (int)(name - 1 - path), path);
    DIR *stream = opendir(directory);
    if (stream == NULL) {
        return;
    }
    for (struct dirent *entry = readdir(stream); entry != NULL; entry = readdir(stream)) {
        const char *found = entry->d_name;
        if (strncmp(found, name, size) == 0 && found[size] == '.' && found[size + 1] >= '1' &&
            found[size + 1] <= '9') {
            (void)unlinkat(dirfd(stream), found, 0);
        }
    }
    (void)closedir(stream);
}

static void unlink_all(const char *path)
{
    state_bundle_unlink_changes(path);
    (void)unlink(path);
}

void state_bundle_move(const char *from, const char *to)
{
    char old_name[PATH_MAX];
    char new_name[PATH_MAX];
    for (uint32_t i = 0;; i++) {
        const char *old_path = state_bundle_path(from, i, old_name);
        if (rename(old_path, state_bundle_path(to, i, new_name)) != 0) {
            if (errno != ENOENT) {
                (void)failed("rename", old_path);
            }
            break;
        }
        (void)unlink(old_path); /* rename does nothing if both names mean the same file. */
    }
    unlink_all(from);
}

void state_bundle_remove(const char *path)
{
    char other[PATH_MAX];
    for (uint32_t i = 0; access(state_bundle_path(path, i, other), F_OK) == 0; i++) {
        (void)state_file_remove(state_bundle_path(path, i, other));
    }
    state_bundle_unlink_changes(path);
}

enum result state_bundle_link(const struct state_files *files, const char *path)
{
    enum result result = RESULT_OK;
    uint32_t linked = 0;
    state_bundle_unlink_changes(path);
    while (linked < files->count && result == RESULT_OK) {
        char place[PATH_MAX];
        char other[PATH_MAX];
        state_files_path(files, &files->parts[linked], place);
        result = state_file_link(place, state_bundle_path(path, linked, other));
        linked += result == RESULT_OK;
    }
    if (result != RESULT_OK && linked > 0) {
        unlink_all(path);
    }
    return result;
}

/* ---- Receiving ---- */

/* Source: sqlite.org/fileformat.html, 1.3. */
uint64_t state_bundle_file_bytes(const uint8_t head[STATE_BUNDLE_HEAD_BYTES])
{
    static const char magic[] = "SQLite format 3";
    if (memcmp(head, magic, sizeof(magic)) != 0) {
        return 0;
    }
    uint64_t page_bytes = (uint64_t)head[16] << 8 | (uint64_t)head[17] << 16; /* 1 means 65,536 */
    return page_bytes * (uint32_t)bytes_read_u64_big_endian(head + 24);
}

static void add_span(struct state_spans *spans, const char *path, struct still_span span)
{
    spans->items = mem_grow(spans->items, spans->count, &spans->capacity, sizeof(*spans->items));
    spans->items[spans->count++] = (struct state_span){path, span};
}

static enum result find_spans_from(const char *path, uint64_t offset, struct state_spans *spans)
{
    uint64_t bytes;
    uint8_t head[STATE_BUNDLE_HEAD_BYTES];
    int descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (descriptor < 0) {
        return failed("open", path);
    }
    errno = ENODATA;
    while (file_read_at(descriptor, offset, head, sizeof(head)) &&
           (bytes = state_bundle_file_bytes(head)) > 0) {
        add_span(spans, path, (struct still_span){offset, bytes});
        offset += bytes;
        errno = ENODATA;
    }
    enum result result = errno == ENODATA ? RESULT_OK : failed("read", path);
    (void)close(descriptor);
    if (offset == 0) {
        add_span(spans, path, (struct still_span){0, 0});
    }
    return result;
}

enum result state_bundle_find_spans(const char *path, struct state_spans *spans)
{
    return find_spans_from(path, 0, spans);
}

enum result state_chain_find(struct state_chain *chain, const char *path)
{
    char other[PATH_MAX];
    struct stat status;
    uint32_t capacity = 0;
    *chain = (struct state_chain){.paths = NULL};
    for (const char *name = path;; name = state_bundle_path(path, chain->paths_count, other)) {
        if (name != path && stat(name, &status) != 0) {
            return errno == ENOENT ? RESULT_OK : failed("examine", name);
        }
        chain->paths = mem_grow(chain->paths, chain->paths_count, &capacity, sizeof(*chain->paths));
        chain->paths[chain->paths_count] = mem_copy_string(name);
        const enum result result =
            state_bundle_find_spans(chain->paths[chain->paths_count++], &chain->spans);
        if (result != RESULT_OK) {
            return result;
        }
    }
}

void state_chain_deinit(struct state_chain *chain)
{
    for (uint32_t i = 0; i < chain->paths_count; i++) {
        mem_free(chain->paths[i]);
    }
    mem_free(chain->paths);
    mem_free(chain->spans.items);
}

enum result state_bundle_open_rows(const char *const *paths, uint32_t count,
                                   struct state_merge **out)
{
    struct state_spans spans = {.count = 0};
    enum result result = RESULT_OK;
    for (uint32_t i = 0; i < count && result == RESULT_OK; i++) {
        result = state_bundle_find_spans(paths[i], &spans);
    }
    result = result == RESULT_OK ? state_merge_open_spans(spans.items, spans.count,
                                                          STATE_MERGE_TOOL_DESCRIPTORS, out)
                                 : result;
    mem_free(spans.items);
    return result;
}

enum result state_bundle_write_rows(struct state_merge *merge, const char *path,
                                    uint64_t bytes_expected, struct state_progress progress)
{
    static const struct state_store_options nobody = {.node_name = "received"};
    struct state_db db;
    const struct state_row *row = NULL;
    uint64_t unreported = 0;
    enum result result =
        state_db_create(&db, path, &nobody, state_merge_meta(merge)->layout, bytes_expected);
    while (result == RESULT_OK && (result = state_merge_next(merge, &row)) == RESULT_OK &&
           row != NULL) {
        result = state_db_add_row(&db, row);
        unreported += row->key.size + row->value.size;
        if (unreported >= PROGRESS_BYTES && progress.report != NULL) {
            progress.report(progress.context, unreported);
            unreported = 0;
        }
    }
    if (result != RESULT_OK) {
        state_db_close(&db, false);
        return result;
    }
    return state_db_finish(&db, state_merge_meta(merge), state_merge_built_on(merge));
}

enum result state_bundle_merge(const char *path, const char *whole_path, bool *is_merged)
{
    struct state_chain chain;
    struct state_merge *merge = NULL;
    enum result result = state_chain_find(&chain, path);
    const struct state_spans spans = chain.spans;
    if (result == RESULT_OK && spans.count > 1) {
        result =
            state_merge_open_spans(spans.items, spans.count, STATE_MERGE_NODE_DESCRIPTORS, &merge);
        if (result == RESULT_OK) {
            result = state_bundle_write_rows(merge, whole_path, state_bundle_bytes(path),
                                             (struct state_progress){NULL, NULL});
        }
    }
    *is_merged = result == RESULT_OK && spans.count > 1;
    if (!*is_merged) {
        (void)state_file_remove(whole_path);
    }
    state_merge_close(merge);
    state_chain_deinit(&chain);
    return result;
}

/* Whether the file has exactly the header of a backup with these spans. */
static bool is_complete_backup(const char *path, const struct state_spans *spans)
{
    unsigned long long bytes = 0;
    for (uint32_t i = 0; i < spans->count; i++) {
        bytes += spans->items[i].span.bytes;
    }
    char expected[UNMERGED_BACKUP_HEADER_BYTES + 1];
    uint8_t found[UNMERGED_BACKUP_HEADER_BYTES];
    (void)snprintf(expected, sizeof(expected), UNMERGED_BACKUP_HEADER, bytes);
    const int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    const bool is_read = descriptor >= 0 && file_read_at(descriptor, 0, found, sizeof(found));
    if (descriptor >= 0) {
        (void)close(descriptor);
    }
    return is_read && memcmp(found, expected, sizeof(found)) == 0 && bytes > 0 &&
           file_bytes(path) == sizeof(found) + bytes;
}

enum result state_bundle_merge_backup(const char *name, const char *whole_path)
{
    char path[PATH_MAX];
    struct state_spans spans = {.count = 0};
    struct state_merge *merge = NULL;
    enum result result = realpath(name, path) == NULL
                             ? failed("open", name)
                             : find_spans_from(path, UNMERGED_BACKUP_HEADER_BYTES, &spans);
    if (result == RESULT_OK && !is_complete_backup(path, &spans)) {
        logger_log(LOGGER_ERROR,
                   "%s is truncated, damaged or of a later version; download it again, or use "
                   "another backup",
                   name);
        result = RESULT_CORRUPT;
    }
    if (result == RESULT_OK) {
        result =
            state_merge_open_spans(spans.items, spans.count, STATE_MERGE_TOOL_DESCRIPTORS, &merge);
    }
    if (result == RESULT_OK) {
        result = state_bundle_write_rows(merge, whole_path, file_bytes(path),
                                         (struct state_progress){NULL, NULL});
    }
    state_merge_close(merge);
    mem_free(spans.items);
    return result;
}
