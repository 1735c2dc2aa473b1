/* note_file.c -- see note_file.h. */
#include "storage/file/note_file.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/hash.h"
#include "storage/file/data_dir.h"
#include "storage/file/file_copy.h"

enum { FILE_MODE = 0600, HASH_BYTES = sizeof(uint64_t), NOTE_BYTES_MAX = 1024 * 1024 };

bool note_file_put(int descriptor, struct buf *note)
{
    bytes_put_u64(note, hash_bytes(0, buf_slice(note)));
    const struct slice all = buf_slice(note);
    for (size_t done = 0; done < all.size;) {
        ssize_t put = pwrite(descriptor, all.bytes + done, all.size - done, (off_t)done);
        if (put < 0 && errno != EINTR) {
            return false;
        }
        done += put > 0 ? (size_t)put : 0;
    }
    return true;
}

bool note_file_write(const char *path, struct buf *note)
{
    int descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, FILE_MODE);
    if (descriptor < 0) {
        return false;
    }
    bool is_written =
        note_file_put(descriptor, note) &&
        (file_bytes(path) == buf_size(note) || ftruncate(descriptor, (off_t)buf_size(note)) == 0) &&
        fsync(descriptor) == 0 && data_dir_sync_parent(path) == RESULT_OK;
    (void)close(descriptor);
    return is_written;
}

enum result note_file_read(const char *path, struct buf *note)
{
    const uint64_t size = file_bytes(path);
    if (size < HASH_BYTES || size > NOTE_BYTES_MAX) {
        return RESULT_NOT_FOUND;
    }
    int descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (descriptor < 0) {
        return RESULT_IO;
    }
    uint8_t *bytes = buf_reserve(note, size);
    bool is_read = file_read_at(descriptor, 0, bytes, size);
    (void)close(descriptor);
    if (!is_read) {
        return RESULT_IO;
    }
    buf_commit(note, size);
    const struct slice hashed = slice_of(bytes, size - HASH_BYTES);
    return bytes_read_u64(bytes + hashed.size) == hash_bytes(0, hashed) ? RESULT_OK
                                                                        : RESULT_NOT_FOUND;
}
