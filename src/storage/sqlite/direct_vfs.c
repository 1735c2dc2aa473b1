/* direct_vfs.c -- see direct_vfs.h. */
#include "storage/sqlite/direct_vfs.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdbool.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "storage/file/file_copy.h"
#include "storage/file/file_ownership.h"
#include "storage/sqlite/vfs_wrapper.h"

enum { SECTOR_BYTES = 4096 };

struct direct_file {
    sqlite3_file base;
    struct direct_source source;
    int opened; /* the descriptor of source.path; -1: none */
    bool stays_open;
    int last_errno;
};

static struct vfs_wrapper direct_vfs;

/* sqlite3_open_v2 already reads the file, and passes no context to the VFS. */
static _Thread_local struct direct_source source_to_open;

static struct direct_file *direct_of(sqlite3_file *file)
{
    return (struct direct_file *)(void *)file;
}

static void close_opened(struct direct_file *direct)
{
    if (direct->opened >= 0) {
        (void)close(direct->opened);
        direct->opened = -1;
    }
}

/* False: errno has the cause. */
static bool read_source(struct direct_file *direct, void *out, int size, uint64_t offset)
{
    const struct direct_source *source = &direct->source;
    if (source->descriptor < 0 && direct->opened < 0) {
        direct->opened = file_ownership_open(source->path);
        if (direct->opened >= 0 && direct->stays_open) {
            (void)posix_fadvise(direct->opened, 0, 0, POSIX_FADV_RANDOM);
        }
    }
    int descriptor = source->descriptor >= 0 ? source->descriptor : direct->opened;
    if (descriptor < 0) {
        return false;
    }
    bool is_read = file_read_at(descriptor, source->span.offset + offset, out, (uint64_t)size);
    int cause = errno;
    if (!direct->stays_open) {
        close_opened(direct);
    }
    errno = cause;
    return is_read;
}

static int direct_read(sqlite3_file *file, void *out, int size, sqlite3_int64 offset)
{
    struct direct_file *direct = direct_of(file);
    memset(out, 0, (size_t)size); /* SQLite requires zeros after a short read. */
    if (read_source(direct, out, size, (uint64_t)offset)) {
        return SQLITE_OK;
    }
    if (errno == ENODATA) {
        return SQLITE_IOERR_SHORT_READ;
    }
    direct->last_errno = errno;
    return SQLITE_IOERR_READ;
}

static int direct_size(sqlite3_file *file, sqlite3_int64 *size)
{
    struct direct_file *direct = direct_of(file);
    const struct direct_source *source = &direct->source;
    struct stat status;
    *size = (sqlite3_int64)source->span.bytes;
    if (*size > 0) {
        return SQLITE_OK;
    }
    int code =
        source->descriptor >= 0 ? fstat(source->descriptor, &status) : stat(source->path, &status);
    if (code != 0) {
        direct->last_errno = errno;
        return SQLITE_IOERR_FSTAT;
    }
    *size = status.st_size;
    return SQLITE_OK;
}

static int direct_control(sqlite3_file *file, int operation, void *argument)
{
    if (operation == SQLITE_FCNTL_MMAP_SIZE) {
        *(sqlite3_int64 *)argument = 0;
        return SQLITE_OK;
    }
    if (operation != SQLITE_FCNTL_LAST_ERRNO) {
        return SQLITE_NOTFOUND;
    }
    *(int *)argument = direct_of(file)->last_errno;
    return SQLITE_OK;
}

static int direct_close(sqlite3_file *file)
{
    (void)file;
    return SQLITE_OK;
}

static int direct_lock(sqlite3_file *file, int level)
{
    (void)level;
    return direct_close(file);
}

static int direct_sector_size(sqlite3_file *file)
{
    (void)file;
    return SECTOR_BYTES;
}

static int direct_characteristics(sqlite3_file *file)
{
    (void)file;
    return SQLITE_IOCAP_IMMUTABLE;
}

/* SQLite never writes to an immutable database, so those methods are absent. */
static const sqlite3_io_methods direct_methods = {
    .iVersion = 1,
    .xClose = direct_close,
    .xRead = direct_read,
    .xFileSize = direct_size,
    .xLock = direct_lock,
    .xUnlock = direct_lock,
    .xFileControl = direct_control,
    .xSectorSize = direct_sector_size,
    .xDeviceCharacteristics = direct_characteristics,
};

static int direct_open(sqlite3_vfs *vfs, sqlite3_filename name, sqlite3_file *file, int flags,
                       int *out_flags)
{
    (void)vfs;
    (void)name;
    bool is_database = (flags & SQLITE_OPEN_MAIN_DB) != 0;
    *direct_of(file) = (struct direct_file){.base.pMethods = is_database ? &direct_methods : NULL,
                                            .source = source_to_open,
                                            .opened = -1};
    if (out_flags != NULL) {
        *out_flags = SQLITE_OPEN_READONLY;
    }
    return is_database ? SQLITE_OK : SQLITE_CANTOPEN;
}

static void register_once(void)
{
    vfs_wrapper_register(&direct_vfs, "quorum-direct", sizeof(struct direct_file));
    direct_vfs.vfs.xOpen = direct_open;
    vfs_wrapper_take_long_paths(&direct_vfs);
}

enum result direct_vfs_connect(struct sqlite_file *file, struct direct_source source)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, register_once);
    file->vfs = direct_vfs.vfs.zName;
    file->access = SQLITE_FILE_READ;
    source_to_open = source;
    return sqlite_file_connect(file);
}

static struct direct_file *direct_of_connection(struct sqlite_file *file)
{
    sqlite3_file *found = NULL;
    (void)sqlite3_file_control(file->connection, NULL, SQLITE_FCNTL_FILE_POINTER, (void *)&found);
    return direct_of(found);
}

void direct_vfs_begin_reads(struct sqlite_file *file)
{
    direct_of_connection(file)->stays_open = true;
}

void direct_vfs_end_reads(struct sqlite_file *file)
{
    struct direct_file *direct = direct_of_connection(file);
    direct->stays_open = false;
    close_opened(direct);
}
