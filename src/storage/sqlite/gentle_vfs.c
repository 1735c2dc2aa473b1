/* gentle_vfs.c -- an SQLite VFS that flushes as it writes: see gentle_vfs.h. */
#include "storage/sqlite/gentle_vfs.h"

#include <pthread.h>
#include <stdatomic.h>
#include <time.h>

#include "base/min_max.h"
#include "storage/sqlite/vfs_wrapper.h"

enum { TRUNCATE_BYTES = 4 * GENTLE_VFS_BYTES };
enum { YIELD_MS = 500, REST_FACTOR = 4, REST_MS_MAX = 500 };

struct gentle_file {
    struct vfs_wrapper_file base;
    sqlite3_int64 unsynced_bytes;
    uint64_t begun_ms; /* when the first of those bytes was written */
};

static struct vfs_wrapper gentle_vfs;
static struct vfs_wrapper gentle_vfs_alone;
static sqlite3_int64 flush_bytes = GENTLE_VFS_BYTES;
static atomic_uint flushes_count;
static _Atomic uint64_t yields_until_ms;

static uint64_t read_clock_ms(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

void gentle_vfs_yield(void)
{
    atomic_store(&yields_until_ms, read_clock_ms() + YIELD_MS);
}

unsigned gentle_vfs_count_flushes(void)
{
    return atomic_load(&flushes_count);
}

void gentle_vfs_set_flush_bytes(unsigned bytes)
{
    flush_bytes = bytes;
}

static struct gentle_file *gentle_of(sqlite3_file *file)
{
    return (struct gentle_file *)(void *)file;
}

static int file_write(sqlite3_file *file, const void *bytes, int size, sqlite3_int64 offset)
{
    struct gentle_file *gentle = gentle_of(file);
    sqlite3_file *real = vfs_wrapper_real(file);
    int code = vfs_wrapper_write(file, bytes, size, offset);
    gentle->unsynced_bytes += size;
    if (code == SQLITE_OK && gentle->unsynced_bytes >= flush_bytes) {
        gentle->unsynced_bytes = 0;
        code = real->pMethods->xSync(real, SQLITE_SYNC_NORMAL);
        (void)atomic_fetch_add(&flushes_count, 1);
    }
    return code;
}

static int file_write_and_yield(sqlite3_file *file, const void *bytes, int size,
                                sqlite3_int64 offset)
{
    struct gentle_file *gentle = gentle_of(file);
    if (gentle->unsynced_bytes == 0) {
        gentle->begun_ms = read_clock_ms();
    }
    const int code = file_write(file, bytes, size, offset);
    if (gentle->unsynced_bytes == 0 && read_clock_ms() < atomic_load(&yields_until_ms)) {
        const uint64_t took_ms = read_clock_ms() - gentle->begun_ms;
        (void)sqlite3_sleep((int)min_u64(REST_FACTOR * took_ms, REST_MS_MAX));
    }
    return code;
}

/* Giving back the blocks of a large file at once also holds up every flush meanwhile. */
static int file_truncate(sqlite3_file *file, sqlite3_int64 size)
{
    sqlite3_file *real = vfs_wrapper_real(file);
    sqlite3_int64 left = 0;
    int code = real->pMethods->xFileSize(real, &left);
    while (code == SQLITE_OK && left - size > TRUNCATE_BYTES) {
        left -= TRUNCATE_BYTES;
        code = real->pMethods->xTruncate(real, left);
        if (code == SQLITE_OK) {
            code = real->pMethods->xSync(real, SQLITE_SYNC_NORMAL);
        }
    }
    return code == SQLITE_OK ? real->pMethods->xTruncate(real, size) : code;
}

static int file_sync(sqlite3_file *file, int flags)
{
    gentle_of(file)->unsynced_bytes = 0;
    return vfs_wrapper_real(file)->pMethods->xSync(vfs_wrapper_real(file), flags);
}

static void make(struct vfs_wrapper *wrapper, const char *name)
{
    vfs_wrapper_register(wrapper, name, sizeof(struct gentle_file));
    wrapper->methods.xWrite = file_write;
    wrapper->methods.xTruncate = file_truncate;
    wrapper->methods.xSync = file_sync;
}

static void register_once(void)
{
    make(&gentle_vfs, "quorum-gentle");
    make(&gentle_vfs_alone, "quorum-gentle-alone");
    gentle_vfs_alone.methods.xWrite = file_write_and_yield;
    vfs_wrapper_take_long_paths(&gentle_vfs_alone);
}

static pthread_once_t once = PTHREAD_ONCE_INIT;

const char *gentle_vfs_name(void)
{
    (void)pthread_once(&once, register_once);
    return gentle_vfs.vfs.zName;
}

const char *gentle_vfs_name_alone(void)
{
    (void)pthread_once(&once, register_once);
    return gentle_vfs_alone.vfs.zName;
}
