/* vfs_wrapper.c -- the methods that pass on, and putting a VFS together from them. */
#include "storage/sqlite/vfs_wrapper.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"

/* Of a longer path SQLite's VFS for Unix, when it opens what lies beside the file, writes behind
 * its buffer. SQLite wants room for these suffixes in it, which that VFS does not need. */
enum { BESIDE_BYTES = sizeof("-journal") - 1 };

static struct vfs_wrapper_file *wrapper_file_of(sqlite3_file *file)
{
    return (struct vfs_wrapper_file *)(void *)file;
}

sqlite3_file *vfs_wrapper_real(sqlite3_file *file)
{
    return wrapper_file_of(file)->real;
}

/* ---- Files ---- */

int vfs_wrapper_write(sqlite3_file *file, const void *bytes, int size, sqlite3_int64 offset)
{
    sqlite3_file *real = vfs_wrapper_real(file);
    int code = real->pMethods->xWrite(real, bytes, size, offset);
    int cause = 0;
    if (code == SQLITE_IOERR_WRITE) {
        (void)real->pMethods->xFileControl(real, SQLITE_FCNTL_LAST_ERRNO, &cause);
    }
    return cause == EDQUOT ? SQLITE_FULL : code;
}

int vfs_wrapper_close(sqlite3_file *file)
{
    sqlite3_file *real = vfs_wrapper_real(file);
    int code = real->pMethods->xClose(real);
    sqlite3_free(real);
    wrapper_file_of(file)->real = NULL;
    return code;
}

static int file_read(sqlite3_file *file, void *bytes, int size, sqlite3_int64 offset)
{
    return vfs_wrapper_real(file)->pMethods->xRead(vfs_wrapper_real(file), bytes, size, offset);
}

static int file_truncate(sqlite3_file *file, sqlite3_int64 size)
{
    return vfs_wrapper_real(file)->pMethods->xTruncate(vfs_wrapper_real(file), size);
}

static int file_sync(sqlite3_file *file, int flags)
{
    return vfs_wrapper_real(file)->pMethods->xSync(vfs_wrapper_real(file), flags);
}

static int file_size(sqlite3_file *file, sqlite3_int64 *size)
{
    return vfs_wrapper_real(file)->pMethods->xFileSize(vfs_wrapper_real(file), size);
}

static int file_lock(sqlite3_file *file, int level)
{
    return vfs_wrapper_real(file)->pMethods->xLock(vfs_wrapper_real(file), level);
}

static int file_unlock(sqlite3_file *file, int level)
{
    return vfs_wrapper_real(file)->pMethods->xUnlock(vfs_wrapper_real(file), level);
}

static int file_check_reserved_lock(sqlite3_file *file, int *result)
{
    return vfs_wrapper_real(file)->pMethods->xCheckReservedLock(vfs_wrapper_real(file), result);
}

static int file_control(sqlite3_file *file, int operation, void *argument)
{
    return vfs_wrapper_real(file)->pMethods->xFileControl(vfs_wrapper_real(file), operation,
                                                          argument);
}

static int file_sector_size(sqlite3_file *file)
{
    return vfs_wrapper_real(file)->pMethods->xSectorSize(vfs_wrapper_real(file));
}

static int file_device_characteristics(sqlite3_file *file)
{
    return vfs_wrapper_real(file)->pMethods->xDeviceCharacteristics(vfs_wrapper_real(file));
}

static const sqlite3_io_methods passing_methods = {
    .iVersion = 1, /* no shared memory, no mapping */
    .xClose = vfs_wrapper_close,
    .xRead = file_read,
    .xWrite = vfs_wrapper_write,
    .xTruncate = file_truncate,
    .xSync = file_sync,
    .xFileSize = file_size,
    .xLock = file_lock,
    .xUnlock = file_unlock,
    .xCheckReservedLock = file_check_reserved_lock,
    .xFileControl = file_control,
    .xSectorSize = file_sector_size,
    .xDeviceCharacteristics = file_device_characteristics,
};

/* ---- The VFS ---- */

static sqlite3_vfs *real_vfs(void)
{
    return sqlite3_vfs_find(NULL);
}

static int vfs_open(sqlite3_vfs *vfs, sqlite3_filename name, sqlite3_file *file, int flags,
                    int *out_flags)
{
    struct vfs_wrapper_file *ours = wrapper_file_of(file);
    sqlite3_vfs *real = real_vfs();
    memset(file, 0, (size_t)vfs->szOsFile); /* Without methods: nothing to close yet. */
    ours->real = sqlite3_malloc(real->szOsFile);
    if (ours->real == NULL) {
        return SQLITE_NOMEM;
    }
    int code = real->xOpen(real, name, ours->real, flags, out_flags);
    if (code != SQLITE_OK) {
        if (ours->real->pMethods != NULL) {
            (void)ours->real->pMethods->xClose(ours->real);
        }
        sqlite3_free(ours->real);
        return code;
    }
    ours->is_wal = (flags & SQLITE_OPEN_WAL) != 0;
    ours->file.pMethods = &((struct vfs_wrapper *)(void *)vfs)->methods;
    return SQLITE_OK;
}

static int vfs_delete(sqlite3_vfs *vfs, const char *name, int sync_directory)
{
    (void)vfs;
    return real_vfs()->xDelete(real_vfs(), name, sync_directory);
}

static int vfs_access(sqlite3_vfs *vfs, const char *name, int flags, int *result)
{
    (void)vfs;
    return real_vfs()->xAccess(real_vfs(), name, flags, result);
}

static int vfs_full_pathname(sqlite3_vfs *vfs, const char *name, int size, char *out)
{
    (void)vfs;
    return real_vfs()->xFullPathname(real_vfs(), name, size, out);
}

/* Ours are absolute, or seen from the working directory, which stays the same. */
static int vfs_same_pathname(sqlite3_vfs *vfs, const char *name, int size, char *out)
{
    (void)vfs;
    return snprintf(out, (size_t)size, "%s", name) < size ? SQLITE_OK : SQLITE_CANTOPEN;
}

static int vfs_randomness(sqlite3_vfs *vfs, int size, char *out)
{
    (void)vfs;
    return real_vfs()->xRandomness(real_vfs(), size, out);
}

static int vfs_sleep(sqlite3_vfs *vfs, int microseconds)
{
    (void)vfs;
    return real_vfs()->xSleep(real_vfs(), microseconds);
}

static int vfs_current_time(sqlite3_vfs *vfs, double *out)
{
    (void)vfs;
    return real_vfs()->xCurrentTime(real_vfs(), out);
}

static int vfs_get_last_error(sqlite3_vfs *vfs, int size, char *out)
{
    (void)vfs;
    return real_vfs()->xGetLastError(real_vfs(), size, out);
}

void vfs_wrapper_register(struct vfs_wrapper *wrapper, const char *name, int file_bytes)
{
    wrapper->methods = passing_methods;
    wrapper->vfs = (sqlite3_vfs){
        .iVersion = 1,
        .szOsFile = file_bytes,
        .mxPathname = real_vfs()->mxPathname + BESIDE_BYTES,
        .zName = name,
        .xOpen = vfs_open,
        .xDelete = vfs_delete,
        .xAccess = vfs_access,
        .xFullPathname = vfs_full_pathname,
        .xRandomness = vfs_randomness,
        .xSleep = vfs_sleep,
        .xCurrentTime = vfs_current_time,
        .xGetLastError = vfs_get_last_error,
    };
    int code = sqlite3_vfs_register(&wrapper->vfs, 0);
    ASSERT(code == SQLITE_OK);
}

void vfs_wrapper_take_long_paths(struct vfs_wrapper *wrapper)
{
    wrapper->vfs.mxPathname = PATH_MAX;
    wrapper->vfs.xFullPathname = vfs_same_pathname;
}
