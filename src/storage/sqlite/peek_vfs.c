/* peek_vfs.c -- see peek_vfs.h. */
#include "storage/sqlite/peek_vfs.h"

#include <pthread.h>

#include "storage/sqlite/vfs_wrapper.h"

static struct vfs_wrapper peek_vfs;
static int (*open_wrapped)(sqlite3_vfs *, sqlite3_filename, sqlite3_file *, int, int *);

/* SQLite asks to create the WAL even of a read-only database. */
static int open_existing(sqlite3_vfs *vfs, sqlite3_filename name, sqlite3_file *file, int flags,
                         int *out_flags)
{
    flags = (flags & ~(SQLITE_OPEN_CREATE | SQLITE_OPEN_READWRITE)) | SQLITE_OPEN_READONLY;
    return open_wrapped(vfs, name, file, flags, out_flags);
}

static int skip_lock(sqlite3_file *file, int level)
{
    (void)file;
    (void)level;
    return SQLITE_OK;
}

static void register_once(void)
{
    vfs_wrapper_register(&peek_vfs, "quorum-peek", sizeof(struct vfs_wrapper_file));
    open_wrapped = peek_vfs.vfs.xOpen;
    peek_vfs.vfs.xOpen = open_existing;
    peek_vfs.methods.xLock = skip_lock;
    peek_vfs.methods.xUnlock = skip_lock;
}

const char *peek_vfs_name(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, register_once);
    return peek_vfs.vfs.zName;
}
