/* data_dir.c -- makes the data directory, checks who may enter it, and locks it by flock.
 *
 * The lock belongs to the open file, so it ends with the process however that ends; the file
 * itself stays, because removing it would let two processes lock two files of one name.
 */
#include "storage/file/data_dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/logger.h"

/* systemd sets INVOCATION_ID. conf/service/quorum-generator opens its sandbox for the directory. */
#define SANDBOX_REMEDY                                                                             \
    "; check that the disk is mounted for writing, create the data directory for the service's "   \
    "user, and run 'systemctl daemon-reload'"

enum {
    DIRECTORY_MODE = 0700,
    FOREIGN_ACCESS_MASK = 0077,
    LOCK_FILE_MODE = 0600,
    /* SQLite takes paths of 512 bytes, links resolved. The longest that it is given is that of a
     * snapshot being received; a directory that is in use without ever having needed one stays. */
    BYTES_MAX_IN_USE = 512 - (sizeof("/state.db") - 1),
    BYTES_MAX = 512 - (sizeof("/snapshot.received.part") - 1),
};

static enum result failed(const char *what, const char *path)
{
    logger_log(LOGGER_ERROR, "cannot %s %s: %s%s", what, path, strerror(errno),
               errno == EROFS && getenv("INVOCATION_ID") != NULL ? SANDBOX_REMEDY : "");
    return RESULT_IO;
}

/* Makes one directory of the path. A new one is durable only when its parent is flushed. */
static enum result make_one(const char *path)
{
    if (mkdir(path, DIRECTORY_MODE) == 0) {
        return data_dir_sync_parent(path);
    }
    if (errno == EEXIST) {
        return RESULT_OK;
    }
    return failed("create directory", path);
}

static enum result make_all(const char *directory)
{
    char path[PATH_MAX];
    size_t length = strlen(directory);
    if (length == 0 || length >= sizeof(path)) {
        logger_log(LOGGER_ERROR, "the data directory's path is empty or too long");
        return RESULT_IO;
    }
    memcpy(path, directory, length + 1);
    while (length > 1 && path[length - 1] == '/') {
        path[--length] = '\0';
    }
    for (size_t i = 1; i < length; i++) {
        if (path[i] != '/' || path[i - 1] == '/') {
            continue;
        }
        path[i] = '\0';
        enum result result = make_one(path);
        path[i] = '/';
        if (result != RESULT_OK) {
            return result;
        }
    }
    return make_one(path);
}

static bool is_empty(int descriptor)
{
    int copy = openat(descriptor, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *stream = copy < 0 ? NULL : fdopendir(copy);
    if (stream == NULL) {
        if (copy >= 0) {
            (void)close(copy);
        }
        return false;
    }
    bool empty = true;
    for (struct dirent *entry = readdir(stream); entry != NULL; entry = readdir(stream)) {
        empty = empty && (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
                          strcmp(entry->d_name, "lost+found") == 0);
    }
    (void)closedir(stream);
    return empty;
}

/* An empty directory of ours (a fresh mount, a mkdir by hand) is closed to others; one that holds
 * files others may have read or changed already is for the operator to judge. */
static enum result check_access(int descriptor, const char *directory, bool is_trial)
{
    struct stat status;
    if (fstat(descriptor, &status) != 0) {
        return failed("examine", directory);
    }
    if (status.st_uid != geteuid()) {
        logger_log(is_trial ? LOGGER_WARNING : LOGGER_ERROR,
                   "data directory %s belongs to user %u, this process runs as user %u; "
                   "%s. Only if the node is to run as user %u, run: chown -R %u %s",
                   directory, (unsigned)status.st_uid, (unsigned)geteuid(),
                   status.st_uid == 0 && is_empty(descriptor) ? "check that its disk is mounted"
                                                              : "run as its owner",
                   (unsigned)geteuid(), (unsigned)geteuid(), directory);
        if (!is_trial) {
            return RESULT_IO;
        }
    }
    bool is_open = (status.st_mode & FOREIGN_ACCESS_MASK) != 0;
    if (is_open && is_empty(descriptor) && is_trial) {
        is_open = false;
    } else if (is_open && is_empty(descriptor) && fchmod(descriptor, DIRECTORY_MODE) == 0) {
        logger_log(LOGGER_NOTICE, "data directory %s was open to other users; now mode 0700",
                   directory);
        is_open = false;
    }
    /* On a read-only file system, the mode is only a consequence. */
    if (faccessat(descriptor, ".", R_OK | W_OK | X_OK, AT_EACCESS) != 0 &&
        (!is_open || errno == EROFS)) {
        return failed("write to", directory);
    }
    if (is_open) {
        logger_log(LOGGER_ERROR,
                   "data directory %s is open to other users (mode %04o); make sure that nobody "
                   "has modified its files, then run: chmod 700 %s",
                   directory, (unsigned)(status.st_mode & 07777), directory);
        return RESULT_IO;
    }
    return RESULT_OK;
}

static enum result refuse_length(const char *path, size_t bytes)
{
    logger_log(LOGGER_ERROR,
               "use a shorter path for the data directory: SQLite allows at most %d bytes after "
               "resolving links, and this path has %zu: %s",
               (int)BYTES_MAX, bytes, path);
    return RESULT_IO;
}

static enum result check_length(int descriptor, const char *directory)
{
    char path[PATH_MAX];
    if (realpath(directory, path) == NULL) {
        return failed("resolve", directory);
    }
    size_t bytes = strlen(path);
    bool is_in_use = faccessat(descriptor, "raft.db", F_OK, 0) == 0;
    return bytes <= (is_in_use ? BYTES_MAX_IN_USE : BYTES_MAX) ? RESULT_OK
                                                               : refuse_length(path, bytes);
}

/* ---- A trial that changes nothing ---- */

/* Writes the absolute path that path will have once its missing directories exist. Returns the
 * length of the part that exists now, or 0 with errno. */
static size_t resolve_future(const char *path, char out[PATH_MAX])
{
    char parts[PATH_MAX];
    char *rest = NULL;
    errno = ENAMETOOLONG;
    if (snprintf(parts, sizeof(parts), "%s", path) >= PATH_MAX ||
        realpath(path[0] == '/' ? "/" : ".", out) == NULL) {
        return 0;
    }
    size_t existing = strlen(out);
    for (char *part = strtok_r(parts, "/", &rest); part != NULL;
         part = strtok_r(NULL, "/", &rest)) {
        char next[PATH_MAX];
        struct stat status;
        errno = ENAMETOOLONG;
        if (snprintf(next, sizeof(next), "%s/%s", out[1] == '\0' ? "" : out, part) >= PATH_MAX) {
            return 0;
        }
        char resolved[PATH_MAX];
        bool exists = realpath(next, resolved) != NULL;
        int error = errno;
        if (!exists && (error != ENOENT || lstat(next, &status) == 0)) { /* or a dangling link */
            errno = error;
            return 0;
        }
        (void)snprintf(out, PATH_MAX, "%s", exists ? resolved : next);
        existing = exists ? strlen(out) : existing;
    }
    return existing;
}

static enum result check_creation(const char *directory)
{
    char path[PATH_MAX];
    size_t existing = resolve_future(directory, path);
    if (existing > 0 && strlen(path) > BYTES_MAX) {
        return refuse_length(path, strlen(path));
    }
    path[existing] = '\0';
    return existing > 0 && faccessat(AT_FDCWD, path, R_OK | W_OK | X_OK, AT_EACCESS) == 0
               ? RESULT_OK
               : failed("create directory", directory);
}

enum result data_dir_check(const char *directory)
{
    int descriptor = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat status;
    if (descriptor < 0 && errno == EACCES && stat(directory, &status) == 0 &&
        status.st_uid != geteuid()) {
        logger_log(LOGGER_WARNING, "data directory %s belongs to user %u: check it as that user",
                   directory, (unsigned)status.st_uid);
        return RESULT_OK;
    }
    if (descriptor < 0) {
        return errno == ENOENT ? check_creation(directory)
                               : failed("open data directory", directory);
    }
    enum result result = check_length(descriptor, directory);
    if (result == RESULT_OK) {
        result = check_access(descriptor, directory, true);
    }
    (void)close(descriptor);
    return result;
}

bool data_dir_creates(const char *directory, const char *path)
{
    char created[PATH_MAX];
    char file[PATH_MAX];
    if (resolve_future(directory, created) == 0 || resolve_future(path, file) == 0) {
        return false;
    }
    size_t size = (size_t)(strrchr(file, '/') - file);
    return strncmp(created, file, size) == 0 && (created[size] == '/' || created[size] == '\0');
}

/* ---- The lock ---- */

/* A directory, and what it is called in messages. */
struct named_directory {
    const char *what;
    const char *path;
};

static enum result report_holder(int descriptor, struct named_directory directory)
{
    char text[32] = "";
    ssize_t size = pread(descriptor, text, sizeof(text) - 1, 0);
    text[size > 0 ? (size_t)size : 0] = '\0';
    text[strspn(text, "0123456789")] = '\0';
    logger_log(LOGGER_ERROR,
               "%s %s is in use by process %s; stop that one, or give this one a directory of its "
               "own",
               directory.what, directory.path, text[0] == '\0' ? "(pid not known)" : text);
    return RESULT_LOCKED;
}

static enum result take_lock(int descriptor, struct named_directory directory)
{
    if (flock(descriptor, LOCK_EX | LOCK_NB) != 0) {
        return errno == EWOULDBLOCK ? report_holder(descriptor, directory)
                                    : failed("lock", directory.path);
    }
    char text[32];
    int size = snprintf(text, sizeof(text), "%ld\n", (long)getpid());
    /* In this order an earlier start's block is used again. On a full disk the lock has to do
     * without the pid, which only makes another process's message better. */
    if (pwrite(descriptor, text, (size_t)size, 0) != size && errno != ENOSPC && errno != EDQUOT) {
        return failed("write the lock file in", directory.path);
    }
    return ftruncate(descriptor, size) == 0 ? RESULT_OK
                                            : failed("write the lock file in", directory.path);
}

static enum result open_and_lock(int directory_descriptor, struct named_directory directory,
                                 struct data_dir_lock *lock)
{
    int descriptor = openat(directory_descriptor, "lock", O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW,
                            LOCK_FILE_MODE);
    if (descriptor < 0) {
        return failed("open the lock file in", directory.path);
    }
    enum result result = take_lock(descriptor, directory);
    if (result != RESULT_OK) {
        (void)close(descriptor);
        return result;
    }
    lock->descriptor = descriptor;
    return RESULT_OK;
}

enum result data_dir_lock(const char *directory, struct data_dir_lock *lock)
{
    enum result result = make_all(directory);
    if (result != RESULT_OK) {
        return result;
    }
    int descriptor = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (descriptor < 0 && errno == EACCES) {
        /* This needs no permission, so check_access can name the owner and the remedy. */
        descriptor = open(directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
    }
    if (descriptor < 0) {
        return failed("open data directory", directory);
    }
    result = check_length(descriptor, directory);
    if (result == RESULT_OK) {
        result = check_access(descriptor, directory, false);
    }
    if (result == RESULT_OK) {
        struct named_directory ours = {"data directory", directory};
        result = open_and_lock(descriptor, ours, lock);
    }
    (void)close(descriptor);
    return result;
}

enum result data_dir_lock_other(const char *directory, const char *what, struct data_dir_lock *lock)
{
    enum result result = make_all(directory);
    if (result != RESULT_OK) {
        return result;
    }
    int descriptor = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (descriptor < 0) {
        return failed("open directory", directory);
    }
    result = open_and_lock(descriptor, (struct named_directory){what, directory}, lock);
    (void)close(descriptor);
    return result;
}

void data_dir_unlock(struct data_dir_lock *lock)
{
    if (lock->descriptor >= 0) {
        /* Closing ends the lock: nobody else has this open file (O_CLOEXEC, no fork). */
        (void)close(lock->descriptor);
        lock->descriptor = -1;
    }
}

enum result data_dir_sync(const char *directory)
{
    int descriptor = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (descriptor < 0) {
        return failed("open directory", directory);
    }
    enum result result = RESULT_OK;
    if (fsync(descriptor) != 0) {
        result = failed("flush directory", directory);
    }
    (void)close(descriptor);
    return result;
}

enum result data_dir_sync_parent(const char *path)
{
    char parent[PATH_MAX];
    (void)snprintf(parent, sizeof(parent), "%s", path);
    char *slash = strrchr(parent, '/');
    if (slash == NULL) {
        return data_dir_sync(".");
    }
    slash[slash == parent ? 1 : 0] = '\0';
    return data_dir_sync(parent);
}

/* ---- Marks ---- */

static bool mark_path(const char *directory, const char *name, char path[PATH_MAX])
{
    int size = snprintf(path, PATH_MAX, "%s/%s", directory, name);
    return size > 0 && size < PATH_MAX;
}

enum result data_dir_set_mark(const char *directory, const char *name)
{
    char path[PATH_MAX];
    if (!mark_path(directory, name, path)) {
        errno = ENAMETOOLONG;
        return failed("create", directory);
    }
    int descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, LOCK_FILE_MODE);
    if (descriptor < 0) {
        bool is_full = errno == ENOSPC || errno == EDQUOT;
        enum result result = failed("create", path);
        return is_full ? RESULT_FULL : result;
    }
    enum result result = fsync(descriptor) == 0 ? RESULT_OK : failed("flush", path);
    (void)close(descriptor);
    return result == RESULT_OK ? data_dir_sync(directory) : result;
}

enum result data_dir_clear_mark(const char *directory, const char *name)
{
    char path[PATH_MAX];
    if (!mark_path(directory, name, path) || (unlink(path) != 0 && errno != ENOENT)) {
        return failed("remove", path);
    }
    return data_dir_sync(directory);
}

bool data_dir_has_mark(const char *directory, const char *name)
{
    char path[PATH_MAX];
    struct stat status;
    return mark_path(directory, name, path) && lstat(path, &status) == 0;
}
