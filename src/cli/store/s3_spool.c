/* s3_spool.c -- see s3_spool.h. */
#include "cli/store/s3_spool.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { COPY_BYTES_MAX = 256 * 1024 * 1024, FREE_SPACE_FACTOR = 4 };

static bool read_spooled(void *context, uint8_t *out, size_t size)
{
    struct s3_spool *spool = context;
    if (spool->is_rewound) {
        return read(spool->file, out, size) == (ssize_t)size;
    }
    if (!spool->original->source(spool->original->context, out, size)) {
        return false;
    }
    if (spool->file >= 0 && write(spool->file, out, size) != (ssize_t)size) {
        s3_spool_close(spool);
    }
    return true;
}

void s3_spool_open(struct s3_spool *spool, const struct store_upload *original, bool wants_copy)
{
    const char *directory = getenv("TMPDIR");
    directory = directory == NULL || directory[0] == '\0' ? "/tmp" : directory;
    struct statvfs disk;
    bool has_copy = wants_copy && original->size <= COPY_BYTES_MAX &&
                    statvfs(directory, &disk) == 0 &&
                    disk.f_bavail * disk.f_frsize >= FREE_SPACE_FACTOR * original->size;
    *spool = (struct s3_spool){
        .upload = {original->name, original->size, read_spooled, spool},
        .original = original,
        .file = has_copy ? open(directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600) : -1,
    };
}

void s3_spool_close(struct s3_spool *spool)
{
    if (spool->file >= 0) {
        (void)close(spool->file);
    }
    spool->file = -1;
}

bool s3_spool_rewind(struct s3_spool *spool)
{
    spool->is_rewound = spool->file >= 0 && lseek(spool->file, 0, SEEK_SET) == 0;
    return spool->is_rewound;
}
