/* store_directory.c -- see store_directory.h. */
#include "cli/store/store_directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/min_max.h"

#define TEMPORARY_PREFIX ".upload~"

enum {
    FOLDER_MODE = 0700,
    PIECE_BYTES = 256 * 1024,
    /* One large fsync would delay the fsyncs of a node on the same disk. */
    FLUSH_BYTES = 32 * PIECE_BYTES,
    /* A listing holds at most twice this many names, and reads a larger folder several times. */
    BATCH_NAMES = 32 * 1024,
    /* Another process may remove an empty folder just after a put has created it. */
    CREATE_ATTEMPTS = 100,
};

struct directory {
    struct store_backend backend;
    struct store_status *status;
    size_t root_size;
    char root[]; /* with "/" at its end */
};

/* Reports errno. */
static enum store_outcome failed(struct directory *directory, const char *verb, const char *path)
{
    int error = errno;
    enum store_outcome outcome = STORE_REFUSED;
    const char *remedy = "check the path of the archive";
    if (error == EACCES || error == EPERM || error == EROFS) {
        remedy = "run as the owner of the archive, and check its permissions and its mount";
    } else if (error == ENOSPC || error == EDQUOT) {
        outcome = STORE_UNAVAILABLE;
        remedy = "free some disk space, or keep fewer backups";
    } else if (error != ENOTDIR && error != EISDIR && error != ELOOP && error != ENAMETOOLONG) {
        outcome = STORE_UNAVAILABLE;
        remedy = "check the disk or the mount";
    }
    return store_fail(directory->status, outcome, "cannot %s %s: %s; %s", verb, path,
                      strerror(error), remedy);
}

static bool join(char path[PATH_MAX], const char *start, const char *end)
{
    int size = snprintf(path, PATH_MAX, "%s%s", start, end);
    errno = ENAMETOOLONG;
    return size >= 0 && size < PATH_MAX;
}

/* The size of the path's folder with its "/", or 0 for the working directory. The path is the first
 * size bytes, and may itself end in "/". */
static size_t parent_size(const char *path, size_t size)
{
    const char *slash = memrchr(path, '/', size - 1);
    return slash == NULL ? 0 : (size_t)(slash - path) + 1;
}

static void copy_folder(char folder[PATH_MAX], const char *path, size_t size)
{
    (void)snprintf(folder, PATH_MAX, "%.*s", size == 0 ? 1 : (int)size, size == 0 ? "." : path);
}

/* Flushes the folder that the first size bytes of the path name. */
static bool sync_folder(const char *path, size_t size)
{
    char folder[PATH_MAX];
    copy_folder(folder, path, size);
    int descriptor = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (descriptor < 0) {
        return errno == ENOENT; /* a delete has removed it */
    }
    /* Some network file systems cannot flush a directory. */
    int error = fsync(descriptor) == 0 || errno == EINVAL ? 0 : errno;
    (void)close(descriptor);
    errno = error;
    return error == 0;
}

/* ---- Put ---- */

/* Creates the folder that the first size bytes of the path name, and its parents. */
static bool make_folder(struct directory *directory, const char *path, size_t size)
{
    char folder[PATH_MAX];
    for (size_t end = 1; end <= size; end++) {
        if (path[end - 1] != '/') {
            continue;
        }
        copy_folder(folder, path, end);
        if (access(folder, F_OK) == 0) {
            continue;
        }
        if (mkdir(folder, FOLDER_MODE) != 0 && errno != EEXIST) {
            return false;
        }
        if (end <= directory->root_size && !sync_folder(path, parent_size(path, end))) {
            return false;
        }
    }
    return true;
}

static int create_temporary(struct directory *directory, const char *path, char temporary[PATH_MAX])
{
    char folder[PATH_MAX];
    size_t size = parent_size(path, strlen(path));
    copy_folder(folder, path, size);
    for (int attempt = 0; attempt < CREATE_ATTEMPTS; attempt++) {
        if (!join(temporary, folder, TEMPORARY_PREFIX "XXXXXX")) {
            return -1;
        }
        int descriptor = mkostemp(temporary, O_CLOEXEC);
        if (descriptor >= 0 || errno != ENOENT) {
            return descriptor;
        }
        if (!make_folder(directory, path, size) && errno != ENOENT) {
            return -1;
        }
    }
    errno = ENOENT;
    return -1;
}

static bool write_piece(int descriptor, const uint8_t *piece, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t step = write(descriptor, piece + done, size - done);
        if (step < 0 && errno != EINTR) {
            return false;
        }
        done += step < 0 ? 0 : (size_t)step;
    }
    return true;
}

static enum store_outcome fill(struct directory *directory, int descriptor, const char *path,
                               const struct store_upload *upload)
{
    uint8_t *piece = mem_alloc(min_u64(upload->size, PIECE_BYTES));
    enum store_outcome outcome = STORE_OK;
    for (uint64_t done = 0; outcome == STORE_OK && done < upload->size;) {
        size_t size = min_u64(upload->size - done, PIECE_BYTES);
        done += size;
        if (store_is_stopping(directory->status) || !upload->source(upload->context, piece, size)) {
            outcome = STORE_STOPPED;
        } else if (!write_piece(descriptor, piece, size) ||
                   (done % FLUSH_BYTES == 0 && fdatasync(descriptor) != 0)) {
            outcome = failed(directory, "write", path);
        }
    }
    mem_free(piece);
    if (outcome == STORE_OK && fsync(descriptor) != 0) {
        outcome = failed(directory, "flush", path);
    }
    if (close(descriptor) != 0 && outcome == STORE_OK) {
        outcome = failed(directory, "write", path);
    }
    return outcome;
}

/* NFS lacks RENAME_NOREPLACE, and some FUSE file systems lack hard links too. The temporary name
 * may remain. */
static bool rename_exclusively(const char *temporary, const char *path)
{
    if (renameat2(AT_FDCWD, temporary, AT_FDCWD, path, RENAME_NOREPLACE) == 0) {
        return true;
    }
    if (errno == EEXIST) {
        return false;
    }
    if (link(temporary, path) == 0) {
        return true;
    }
    if (errno != EPERM && errno != ENOTSUP && errno != ENOSYS) {
        return false;
    }
    if (access(path, F_OK) == 0) {
        errno = EEXIST;
        return false;
    }
    return rename(temporary, path) == 0;
}

/* Removes the empty folders from the one in the first size bytes of the path up to the root, which
 * stays. Returns the size of the first folder that remains. */
static size_t remove_empty_folders(const struct directory *directory, const char *path, size_t size)
{
    char folder[PATH_MAX];
    for (; size > directory->root_size; size = parent_size(path, size)) {
        copy_folder(folder, path, size);
        if (rmdir(folder) != 0 && errno != ENOENT) {
            break;
        }
    }
    return size;
}

static enum store_outcome write_file(struct directory *directory, const char *path,
                                     const struct store_upload *upload)
{
    char temporary[PATH_MAX];
    int descriptor = create_temporary(directory, path, temporary);
    if (descriptor < 0) {
        return failed(directory, "create", path);
    }
    enum store_outcome outcome = fill(directory, descriptor, path, upload);
    if (outcome == STORE_OK && !rename_exclusively(temporary, path)) {
        outcome = errno == EEXIST ? STORE_DIFFERENT : failed(directory, "create", path);
    }
    (void)unlink(temporary);
    return outcome;
}

static enum store_outcome put(struct store_backend *backend, const struct store_upload *upload)
{
    struct directory *directory = (struct directory *)backend;
    char path[PATH_MAX];
    if (!join(path, directory->root, upload->name)) {
        return failed(directory, "create", directory->root);
    }
    size_t size = strlen(path);
    enum store_outcome outcome =
        access(path, F_OK) == 0 ? STORE_DIFFERENT : write_file(directory, path, upload);
    if (outcome != STORE_OK && outcome != STORE_DIFFERENT) {
        (void)remove_empty_folders(directory, path, parent_size(path, size));
        return outcome;
    }
    /* Another put may have created the file or any of its folders, and not have flushed it yet. */
    while (size > directory->root_size) {
        size = parent_size(path, size);
        if (!sync_folder(path, size)) {
            return failed(directory, "flush a directory of", path);
        }
    }
    return outcome;
}

/* ---- Get ---- */

static enum store_outcome get(struct store_backend *backend, const char *name, object_sink *sink,
                              void *context)
{
    struct directory *directory = (struct directory *)backend;
    char path[PATH_MAX];
    int descriptor =
        join(path, directory->root, name) ? open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK) : -1;
    if (descriptor < 0) {
        return errno == ENOENT ? STORE_MISSING : failed(directory, "open", path);
    }
    uint8_t *piece = mem_alloc(PIECE_BYTES);
    enum store_outcome outcome = STORE_OK;
    ssize_t size = 0;
    while (outcome == STORE_OK && (size = read(descriptor, piece, PIECE_BYTES)) != 0) {
        if (size < 0) {
            outcome = errno == EINTR ? STORE_OK : failed(directory, "read", path);
        } else if (store_is_stopping(directory->status) ||
                   !sink(context, slice_of(piece, (size_t)size))) {
            outcome = STORE_STOPPED;
        }
    }
    mem_free(piece);
    (void)close(descriptor);
    return outcome;
}

/* ---- List ---- */

static bool is_folder(DIR *stream, const struct dirent *entry)
{
    struct stat file;
    if (entry->d_type != DT_UNKNOWN && entry->d_type != DT_LNK) {
        return entry->d_type == DT_DIR;
    }
    return fstatat(dirfd(stream), entry->d_name, &file, 0) == 0 && S_ISDIR(file.st_mode);
}

/* Collects the first children that sort after the given one, in order. Fewer than BATCH_NAMES means
 * that there are no more. */
static enum store_outcome read_batch(struct directory *directory, const char *path,
                                     const char *after, struct store_children *batch)
{
    DIR *stream = opendir(path);
    if (stream == NULL) {
        return errno == ENOENT ? STORE_OK : failed(directory, "list", path);
    }
    const char *ceiling = NULL;
    const struct dirent *entry = NULL;
    for (errno = 0; (entry = readdir(stream)) != NULL; errno = 0) {
        char child[sizeof(entry->d_name) + 1];
        (void)snprintf(child, sizeof(child), "%s%s", entry->d_name,
                       is_folder(stream, entry) ? "/" : "");
        if (strcmp(child, after) <= 0 || (ceiling != NULL && strcmp(child, ceiling) > 0) ||
            strcmp(child, "./") == 0 || strcmp(child, "../") == 0) {
            continue;
        }
        store_children_add(batch, child, STORE_SIZE_UNKNOWN);
        if (batch->count == 2 * BATCH_NAMES) {
            store_children_sort(batch);
            store_children_truncate(batch, BATCH_NAMES);
            ceiling = batch->items[BATCH_NAMES - 1].name;
        }
    }
    enum store_outcome outcome = errno == 0 ? STORE_OK : failed(directory, "list", path);
    (void)closedir(stream);
    store_children_sort(batch);
    return outcome;
}

/* readdir can miss both a new file and the files that are deleted in its favour, which a listing of
 * a bucket cannot. So a folder that has changed meanwhile is read again. */
static enum store_outcome read_steady_batch(struct directory *directory, const char *path,
                                            const char *after, struct store_children *batch)
{
    enum { ATTEMPTS = 4 };
    for (int attempt = 1;; attempt++) {
        struct stat before;
        struct stat later;
        const bool exists = stat(path, &before) == 0;
        const enum store_outcome outcome = read_batch(directory, path, after, batch);
        if (outcome != STORE_OK || attempt == ATTEMPTS || !exists || stat(path, &later) != 0 ||
            (later.st_mtim.tv_sec == before.st_mtim.tv_sec &&
             later.st_mtim.tv_nsec == before.st_mtim.tv_nsec)) {
            return outcome;
        }
        store_children_truncate(batch, 0);
    }
}

static uint64_t size_of(const char *folder, const char *child)
{
    char path[PATH_MAX];
    struct stat file;
    return join(path, folder, child) && stat(path, &file) == 0 && S_ISREG(file.st_mode)
               ? (uint64_t)file.st_size
               : STORE_SIZE_UNKNOWN;
}

static enum store_outcome list(struct store_backend *backend, const struct object_listing *listing)
{
    struct directory *directory = (struct directory *)backend;
    char path[PATH_MAX];
    char after[PATH_MAX];
    if (!join(path, directory->root, listing->folder) || !join(after, listing->after, "")) {
        return failed(directory, "list", directory->root);
    }
    enum store_outcome outcome = STORE_OK;
    for (bool has_more = true; outcome == STORE_OK && has_more;) {
        struct store_children batch = {0};
        outcome = read_steady_batch(directory, path, after, &batch);
        for (uint32_t i = 0; outcome == STORE_OK && i < batch.count; i++) {
            const char *child = batch.items[i].name;
            outcome = listing->visit(listing->context, child, size_of(path, child)) ? STORE_OK
                                                                                    : STORE_STOPPED;
        }
        has_more = batch.count >= BATCH_NAMES && join(after, batch.items[batch.count - 1].name, "");
        store_children_truncate(&batch, 0);
    }
    return outcome;
}

/* ---- Delete ---- */

static bool share_folder(const char *a, const char *b)
{
    return slice_equals(slice_of(a, parent_size(a, strlen(a))),
                        slice_of(b, parent_size(b, strlen(b))));
}

static enum store_outcome remove_files(struct store_backend *backend, const char *const *names,
                                       uint32_t count)
{
    struct directory *directory = (struct directory *)backend;
    char path[PATH_MAX];
    for (uint32_t i = 0; i < count; i++) {
        if (store_is_stopping(directory->status)) {
            return STORE_STOPPED;
        }
        if (!join(path, directory->root, names[i]) || (unlink(path) != 0 && errno != ENOENT)) {
            return failed(directory, "delete", path);
        }
        if (i + 1 < count && share_folder(names[i], names[i + 1])) {
            continue;
        }
        /* A deleted manifest must not return after a power failure, when its objects are gone. */
        size_t size = remove_empty_folders(directory, path, parent_size(path, strlen(path)));
        if (!sync_folder(path, size)) {
            return failed(directory, "flush a directory of", path);
        }
    }
    return STORE_OK;
}

struct sweep {
    struct directory *directory;
    const char *folder;
    uint64_t age_seconds;
    enum store_outcome outcome;
};

static enum store_outcome abort_uploads(struct store_backend *backend, const char *folder,
                                        uint64_t age_seconds);

/* A file's age counts from its last write, so a put that makes progress is never removed. */
static bool sweep_child(void *context, const char *child, uint64_t bytes)
{
    (void)bytes;
    struct sweep *sweep = context;
    struct directory *directory = sweep->directory;
    char name[PATH_MAX];
    char path[PATH_MAX];
    struct stat file;
    bool may_matter = slice_ends_with(slice_of_string(child), "/") ||
                      strncmp(child, TEMPORARY_PREFIX, strlen(TEMPORARY_PREFIX)) == 0;
    if (!may_matter || !join(name, sweep->folder, child) || !join(path, directory->root, name)) {
        return true;
    }
    size_t size = strlen(path);
    if (path[size - 1] == '/') {
        path[size - 1] = '\0'; /* so that lstat does not follow a symbolic link */
    }
    if (lstat(path, &file) != 0) {
        return true;
    }
    /* A folder that the user cannot enter, such as lost+found, holds no upload of that user. */
    if (S_ISDIR(file.st_mode) && access(path, R_OK | X_OK) == 0) {
        sweep->outcome = abort_uploads(&directory->backend, name, sweep->age_seconds);
    } else if (S_ISREG(file.st_mode) &&
               minus_u64((uint64_t)time(NULL), (uint64_t)file.st_mtime) >= sweep->age_seconds) {
        const char *names[] = {name};
        sweep->outcome = remove_files(&directory->backend, names, 1);
    }
    return sweep->outcome == STORE_OK;
}

static enum store_outcome abort_uploads(struct store_backend *backend, const char *folder,
                                        uint64_t age_seconds)
{
    struct sweep sweep = {(struct directory *)backend, folder, age_seconds, STORE_OK};
    struct object_listing listing = {folder, "", sweep_child, &sweep};
    enum store_outcome outcome = list(backend, &listing);
    return outcome == STORE_STOPPED ? sweep.outcome : outcome;
}

static void close_directory(struct store_backend *backend)
{
    mem_free(backend);
}

struct store_backend *store_directory_open(struct store_status *status, const char *path)
{
    size_t size = strlen(path);
    while (size > 0 && path[size - 1] == '/') {
        size--;
    }
    struct directory *directory = mem_alloc_zeroed(1, sizeof(*directory) + size + sizeof("/"));
    memcpy(directory->root, path, size);
    directory->root[size] = '/';
    directory->root_size = size + 1;
    directory->status = status;
    directory->backend = (struct store_backend){
        directory->root, put, get, list, remove_files, abort_uploads, close_directory,
    };
    return &directory->backend;
}
