/* call_faults.c -- see call_faults.h. fsync and rename are defined in test_flushes.c. */
#undef _FORTIFY_SOURCE /* It would make some of these functions inline ones. */
#include "unit/storage/call_faults.h"

#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <pthread.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/unit_log.h"

enum { FRAMES_MAX = 32, SEEN_MAX = 2048 };

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct call_fault armed;
static struct call_report *report;
static pthread_t arming_thread;
static bool is_armed;
static enum logger_level level_before;
static _Atomic bool is_on;
static _Atomic int saved_input = -1; /* standard input, while descriptor 0 is handed out */
static _Atomic int64_t free_bytes = -1;
static void *seen[SEEN_MAX];
static uint32_t seen_count;
static _Thread_local int sqlite_depth;
static _Thread_local int sqlite_code; /* of the last call, if that was made to fail */

typedef void any_function(void);

static any_function *find_real(const char *name, _Atomic(any_function *) *cache)
{
    if (*cache == NULL) {
        void *address = dlsym(RTLD_NEXT, name);
        any_function *function;
        memcpy(&function, &address, sizeof(function));
        *cache = function;
    }
    return *cache;
}

/* Declares real, the function that this one hides. */
#define FIND_REAL(name)                                                                            \
    static _Atomic(any_function *) cache;                                                          \
    __typeof__(name) *real = (__typeof__(name) *)find_real(#name, &cache)

/* ---- Arming ---- */

static void keep_line(enum logger_level level, const char *line, void *context)
{
    (void)level;
    (void)context;
    (void)pthread_mutex_lock(&mutex);
    size_t used = strlen(report->log);
    (void)snprintf(report->log + used, sizeof(report->log) - used, "%s\n", line);
    (void)pthread_mutex_unlock(&mutex);
}

void call_faults_arm(struct call_fault fault)
{
    if (report == NULL) {
        report =
            mmap(NULL, sizeof(*report), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    }
    if (report == MAP_FAILED) {
        abort();
    }
    if (saved_input >= 0) {
        (void)close(0);
    }
    memset(report, 0, sizeof(*report));
    armed = fault;
    arming_thread = pthread_self();
    seen_count = 0;
    logger_set_sink(keep_line, NULL);
    level_before = is_armed ? level_before : logger_level();
    logger_set_level(LOGGER_NOTICE);
    is_armed = true;
    is_on = true;
}

void call_faults_disarm(void)
{
    if (is_armed) {
        is_on = false;
        is_armed = false;
        free_bytes = -1;
        logger_set_level(level_before);
        unit_log_print();
    }
}

bool call_faults_off(void)
{
    return atomic_exchange(&is_on, false);
}

void call_faults_on(void)
{
    is_on = true;
}

const struct call_report *call_faults_report(void)
{
    return report;
}

bool call_faults_logged(const char *text)
{
    (void)pthread_mutex_lock(&mutex);
    bool is_there = strstr(report->log, text) != NULL;
    (void)pthread_mutex_unlock(&mutex);
    return is_there;
}

bool call_faults_names(const char *list, const char *name)
{
    size_t size = strlen(name);
    for (const char *at = list; at != NULL && (at = strstr(at, name)) != NULL; at += size) {
        if ((at == list || at[-1] == ' ') && (at[size] == ' ' || at[size] == '\0')) {
            return true;
        }
    }
    return false;
}

void call_faults_set_free_bytes(int64_t bytes)
{
    free_bytes = bytes;
}

static bool is_new_site(void)
{
    void *frames[FRAMES_MAX];
    uint32_t before = seen_count;
    int count = backtrace(frames, FRAMES_MAX);
    for (int i = 0; i < count; i++) {
        uint32_t at = 0;
        while (at < seen_count && seen[at] != frames[i]) {
            at++;
        }
        if (at == seen_count && at < SEEN_MAX) {
            seen[seen_count++] = frames[i];
        }
    }
    return seen_count > before;
}

static bool is_counted(const char *name)
{
    return is_on && sqlite_depth == 0 && call_faults_names(armed.calls, name) &&
           (armed.in_any_thread || pthread_equal(arming_thread, pthread_self()));
}

/* The fault that this call gets, or 0. */
static int fault_of(const char *name)
{
    if (!is_counted(name)) {
        return 0;
    }
    uint32_t number = report->calls++;
    if (armed.error == 0 && number < CALL_SITES_MAX) {
        report->is_new_site[number] = is_new_site();
    }
    if (armed.error == 0 || number < armed.skip || (number > armed.skip && !armed.is_lasting)) {
        return 0;
    }
    report->failed = name;
    return armed.error;
}

static bool fails(int fault)
{
    if (fault > 0) {
        errno = fault;
    }
    return fault > 0;
}

bool call_faults_strike(const char *name)
{
    return fails(fault_of(name));
}

/* ---- libc ---- */

static void check_descriptor(int descriptor)
{
    if (descriptor < 0 && is_on) {
        report->bad_descriptors++;
    }
}

static bool fails_on(const char *name, int descriptor)
{
    check_descriptor(descriptor);
    return call_faults_strike(name);
}

static bool transfer_fails(const char *name, int descriptor, size_t *size)
{
    struct stat status;
    check_descriptor(descriptor);
    if (!is_on || fstatat(descriptor, "", &status, AT_EMPTY_PATH) != 0 ||
        !S_ISREG(status.st_mode)) {
        return false;
    }
    int fault = fault_of(name);
    *size = fault == CALL_IS_SHORT ? (*size + 1) / 2 : *size;
    return fails(fault);
}

static int hand_out(int descriptor, int fault)
{
    if (fault != CALL_GETS_ZERO || descriptor <= 0 || saved_input >= 0) {
        return descriptor;
    }
    saved_input = dup(0);
    report->holds_zero = true;
    (void)dup2(descriptor, 0);
    (void)close(descriptor);
    return 0;
}

int close(int descriptor)
{
    FIND_REAL(close);
    check_descriptor(descriptor);
    if (descriptor == 0 && saved_input >= 0) {
        descriptor = atomic_exchange(&saved_input, -1);
        report->holds_zero = false;
        (void)dup2(descriptor, 0);
    }
    return real(descriptor);
}

int open(const char *path, int flags, ...)
{
    FIND_REAL(open);
    va_list rest;
    va_start(rest, flags);
    mode_t mode = (flags & O_CREAT) != 0 ? va_arg(rest, mode_t) : 0;
    va_end(rest);
    int fault = fault_of("open");
    return fails(fault) ? -1 : hand_out(real(path, flags, mode), fault);
}

int openat(int directory, const char *path, int flags, ...)
{
    FIND_REAL(openat);
    va_list rest;
    va_start(rest, flags);
    mode_t mode = (flags & O_CREAT) != 0 ? va_arg(rest, mode_t) : 0;
    va_end(rest);
    check_descriptor(directory == AT_FDCWD ? 0 : directory);
    int fault = fault_of("openat");
    return fails(fault) ? -1 : hand_out(real(directory, path, flags, mode), fault);
}

ssize_t read(int descriptor, void *out, size_t size)
{
    FIND_REAL(read);
    return transfer_fails("read", descriptor, &size) ? -1 : real(descriptor, out, size);
}

ssize_t pread(int descriptor, void *out, size_t size, off_t offset)
{
    FIND_REAL(pread);
    return transfer_fails("pread", descriptor, &size) ? -1 : real(descriptor, out, size, offset);
}

ssize_t write(int descriptor, const void *bytes, size_t size)
{
    FIND_REAL(write);
    return transfer_fails("write", descriptor, &size) ? -1 : real(descriptor, bytes, size);
}

ssize_t pwrite(int descriptor, const void *bytes, size_t size, off_t offset)
{
    FIND_REAL(pwrite);
    return transfer_fails("pwrite", descriptor, &size) ? -1 : real(descriptor, bytes, size, offset);
}

int ftruncate(int descriptor, off_t size)
{
    FIND_REAL(ftruncate);
    return fails_on("ftruncate", descriptor) ? -1 : real(descriptor, size);
}

int fchmod(int descriptor, mode_t mode)
{
    FIND_REAL(fchmod);
    return fails_on("fchmod", descriptor) ? -1 : real(descriptor, mode);
}

int fchown(int descriptor, uid_t user, gid_t group)
{
    FIND_REAL(fchown);
    return fails_on("fchown", descriptor) ? -1 : real(descriptor, user, group);
}

int flock(int descriptor, int operation)
{
    FIND_REAL(flock);
    return fails_on("flock", descriptor) ? -1 : real(descriptor, operation);
}

int fstat(int descriptor, struct stat *out)
{
    FIND_REAL(fstat);
    return fails_on("fstat", descriptor) ? -1 : real(descriptor, out);
}

int link(const char *from, const char *to)
{
    FIND_REAL(link);
    return call_faults_strike("link") ? -1 : real(from, to);
}

int unlink(const char *path)
{
    FIND_REAL(unlink);
    return call_faults_strike("unlink") ? -1 : real(path);
}

/* ThreadSanitizer calls mkdir for its log_path before it is ready to run instrumented code. */
__attribute__((no_sanitize_thread)) int mkdir(const char *path, mode_t mode)
{
    return is_on && call_faults_strike("mkdir") ? -1 : mkdirat(AT_FDCWD, path, mode);
}

int rmdir(const char *path)
{
    FIND_REAL(rmdir);
    return call_faults_strike("rmdir") ? -1 : real(path);
}

int stat(const char *path, struct stat *out)
{
    FIND_REAL(stat);
    return call_faults_strike("stat") ? -1 : real(path, out);
}

DIR *opendir(const char *path)
{
    FIND_REAL(opendir);
    return call_faults_strike("opendir") ? NULL : real(path);
}

char *realpath(const char *path, char *out)
{
    FIND_REAL(realpath);
    return call_faults_strike("realpath") ? NULL : real(path, out);
}

int statvfs(const char *path, struct statvfs *out)
{
    FIND_REAL(statvfs);
    int code = real(path, out);
    if (code == 0 && free_bytes >= 0) {
        out->f_frsize = 1;
        out->f_bavail = (fsblkcnt_t)free_bytes;
    }
    return call_faults_strike("statvfs") ? -1 : code;
}

/* ---- SQLite ---- */

/* Begins a call; returns whether it is to fail. */
static bool enter(const char *name)
{
    if (is_counted(name) && report->failed != NULL) {
        report->calls_of_sqlite_after++;
    }
    int fault = fault_of(name);
    sqlite_code = fault == 0 ? SQLITE_OK : fault == ENOSPC ? SQLITE_FULL : SQLITE_IOERR;
    sqlite_depth++;
    return fault != 0;
}

static int leave(int code)
{
    sqlite_depth--;
    return code;
}

int sqlite3_open_v2(const char *path, sqlite3 **out, int flags, const char *vfs)
{
    FIND_REAL(sqlite3_open_v2);
    *out = NULL;
    return leave(enter("connect") ? sqlite_code : real(path, out, flags, vfs));
}

int sqlite3_prepare_v2(sqlite3 *db, const char *sql, int size, sqlite3_stmt **out,
                       const char **rest)
{
    FIND_REAL(sqlite3_prepare_v2);
    *out = NULL;
    return leave(enter("prepare") ? sqlite_code : real(db, sql, size, out, rest));
}

int sqlite3_step(sqlite3_stmt *statement)
{
    FIND_REAL(sqlite3_step);
    return leave(enter("step") ? sqlite_code : real(statement));
}

int sqlite3_exec(sqlite3 *db, const char *sql, sqlite3_callback on_row, void *context,
                 char **message)
{
    FIND_REAL(sqlite3_exec);
    return leave(enter("exec") ? sqlite_code : real(db, sql, on_row, context, message));
}

int sqlite3_wal_checkpoint_v2(sqlite3 *db, const char *name, int mode, int *pages, int *copied)
{
    FIND_REAL(sqlite3_wal_checkpoint_v2);
    return leave(enter("checkpoint") ? sqlite_code : real(db, name, mode, pages, copied));
}

int sqlite3_close(sqlite3 *db)
{
    FIND_REAL(sqlite3_close);
    return leave(enter("close") ? sqlite_code : real(db));
}

int sqlite3_errcode(sqlite3 *db)
{
    FIND_REAL(sqlite3_errcode);
    return sqlite_code != SQLITE_OK ? sqlite_code : real(db);
}

int sqlite3_extended_errcode(sqlite3 *db)
{
    FIND_REAL(sqlite3_extended_errcode);
    return sqlite_code != SQLITE_OK ? sqlite_code : real(db);
}

/* The definition needs all of SQLite's parameters. */
/* NOLINTNEXTLINE(readability-function-size) */
int sqlite3_prepare_v3(sqlite3 *db, const char *sql, int size, unsigned flags, sqlite3_stmt **out,
                       const char **rest)
{
    FIND_REAL(sqlite3_prepare_v3);
    *out = NULL;
    return leave(enter("prepare") ? sqlite_code : real(db, sql, size, flags, out, rest));
}
