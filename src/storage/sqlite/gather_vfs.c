/* gather_vfs.c -- an SQLite VFS that gathers what is written: see gather_vfs.h.
 *
 * A file reads as if all had been written. Bytes whose writing failed are forgotten: SQLite rolls
 * back the transaction they are of, and nothing may write them later.
 */
#include "storage/sqlite/gather_vfs.h"

#include <pthread.h>
#include <stdint.h>
#include <string.h>

#include "storage/sqlite/vfs_wrapper.h"

enum {
    BLOCK_BYTES = 4096,
    GATHERED_BYTES_MAX = GATHER_VFS_BYTES_MAX - (BLOCK_BYTES - 1), /* leaves space for padding */
};

struct gather_file {
    struct vfs_wrapper_file base;
    uint8_t *bytes; /* room for GATHER_VFS_BYTES_MAX; NULL: nothing was written yet, or no memory */
    int size;       /* of what is to be written */
    sqlite3_int64 offset; /* where in the file */
    /* The part of a WAL that holds only obsolete frames. It is empty unless this connection has
     * written and flushed the WAL's header. */
    sqlite3_int64 obsolete_from;
    sqlite3_int64 obsolete_end;
    bool has_unflushed_header;
};

static struct vfs_wrapper gather_vfs;

static struct gather_file *gather_of(sqlite3_file *file)
{
    return (struct gather_file *)(void *)file;
}

/* The number of zeros that may follow the gathered bytes to complete their last block. */
static int padding_bytes(const struct gather_file *gather)
{
    sqlite3_int64 end = gather->offset + gather->size;
    int bytes = (int)((BLOCK_BYTES - end % BLOCK_BYTES) % BLOCK_BYTES);
    return end >= gather->obsolete_from && end + bytes <= gather->obsolete_end ? bytes : 0;
}

static int write_gathered(sqlite3_file *file)
{
    struct gather_file *gather = gather_of(file);
    int size = gather->size;
    if (size == 0) {
        return SQLITE_OK;
    }
    int padding = padding_bytes(gather);
    memset(gather->bytes + size, 0, (size_t)padding);
    gather->size = 0;
    return vfs_wrapper_write(file, gather->bytes, size + padding, gather->offset);
}

/* SQLite writes a WAL's header only when it needs none of the frames. */
static void note_write(struct gather_file *gather, int size, sqlite3_int64 offset)
{
    if (gather->base.is_wal && offset == 0) {
        gather->has_unflushed_header = true;
        gather->obsolete_from = 0;
        gather->obsolete_end = 0;
    }
    if (gather->obsolete_from < offset + size) {
        gather->obsolete_from = offset + size;
    }
}

static int file_write(sqlite3_file *file, const void *bytes, int size, sqlite3_int64 offset)
{
    struct gather_file *gather = gather_of(file);
    sqlite3_int64 at = offset - gather->offset;
    if (at < 0 || at > gather->size || at + size > GATHERED_BYTES_MAX) {
        int code = write_gathered(file);
        if (code != SQLITE_OK) {
            return code;
        }
        gather->offset = offset;
        at = 0;
    }
    note_write(gather, size, offset);
    if (gather->bytes == NULL) {
        gather->bytes = sqlite3_malloc(GATHER_VFS_BYTES_MAX);
    }
    if (gather->bytes == NULL || size > GATHERED_BYTES_MAX) {
        return vfs_wrapper_write(file, bytes, size, offset);
    }
    memcpy(gather->bytes + at, bytes, (size_t)size);
    int end = (int)at + size;
    gather->size = end > gather->size ? end : gather->size;
    return SQLITE_OK;
}

static int file_read(sqlite3_file *file, void *out, int size, sqlite3_int64 offset)
{
    const struct gather_file *gather = gather_of(file);
    sqlite3_file *real = vfs_wrapper_real(file);
    int code = real->pMethods->xRead(real, out, size, offset);
    if (gather->size == 0 || (code != SQLITE_OK && code != SQLITE_IOERR_SHORT_READ)) {
        return code;
    }
    sqlite3_int64 gather_end = gather->offset + gather->size;
    sqlite3_int64 from = offset > gather->offset ? offset : gather->offset;
    sqlite3_int64 end = offset + size < gather_end ? offset + size : gather_end;
    if (from < end) {
        memcpy((uint8_t *)out + (from - offset), gather->bytes + (from - gather->offset),
               (size_t)(end - from));
    }
    /* What a short read lacks is zeros, as is a gap before what was gathered. */
    return offset + size <= gather_end ? SQLITE_OK : code;
}

static int file_size(sqlite3_file *file, sqlite3_int64 *size)
{
    const struct gather_file *gather = gather_of(file);
    sqlite3_file *real = vfs_wrapper_real(file);
    int code = real->pMethods->xFileSize(real, size);
    if (code == SQLITE_OK && gather->size > 0 && *size < gather->offset + gather->size) {
        *size = gather->offset + gather->size;
    }
    return code;
}

static int file_truncate(sqlite3_file *file, sqlite3_int64 size)
{
    struct gather_file *gather = gather_of(file);
    sqlite3_file *real = vfs_wrapper_real(file);
    int code = write_gathered(file);
    if (gather->obsolete_end > size) {
        gather->obsolete_end = size;
    }
    return code == SQLITE_OK ? real->pMethods->xTruncate(real, size) : code;
}

static int file_sync(sqlite3_file *file, int flags)
{
    struct gather_file *gather = gather_of(file);
    sqlite3_file *real = vfs_wrapper_real(file);
    int code = write_gathered(file);
    if (code == SQLITE_OK) {
        code = real->pMethods->xSync(real, flags);
    }
    if (code == SQLITE_OK && gather->has_unflushed_header) {
        code = real->pMethods->xFileSize(real, &gather->obsolete_end);
    }
    gather->has_unflushed_header = false;
    return code;
}

static int file_close(sqlite3_file *file)
{
    int code = write_gathered(file);
    sqlite3_free(gather_of(file)->bytes);
    int closed = vfs_wrapper_close(file);
    return code == SQLITE_OK ? closed : code;
}

static void register_once(void)
{
    vfs_wrapper_register(&gather_vfs, "quorum-gather", sizeof(struct gather_file));
    gather_vfs.methods.xClose = file_close;
    gather_vfs.methods.xRead = file_read;
    gather_vfs.methods.xWrite = file_write;
    gather_vfs.methods.xTruncate = file_truncate;
    gather_vfs.methods.xSync = file_sync;
    gather_vfs.methods.xFileSize = file_size;
}

const char *gather_vfs_name(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, register_once);
    return gather_vfs.vfs.zName;
}
