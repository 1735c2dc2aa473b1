/* snapshot_note.c -- see snapshot_note.h. The note (note_file.h) has five numbers. */
#include "storage/transfer/snapshot_note.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/logger.h"
#include "storage/file/data_dir.h"
#include "storage/file/note_file.h"

void snapshot_note_write(const char *path, const struct snapshot_kept *kept)
{
    struct buf note = {0};
    const uint64_t numbers[] = {kept->index, kept->term, kept->bytes, kept->hash, kept->have};
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        bytes_put_u64(&note, numbers[i]);
    }
    if (!note_file_write(path, &note)) {
        logger_log(
            LOGGER_WARNING,
            "cannot write %s: %s; if this node restarts, the snapshot transfer will start over",
            path, strerror(errno));
    }
    buf_deinit(&note);
}

struct snapshot_kept snapshot_note_read(const char *path)
{
    struct buf note = {0};
    struct snapshot_kept kept = {.index = 0};
    if (note_file_read(path, &note) == RESULT_OK) {
        struct bytes_reader reader = bytes_reader_of(buf_slice(&note));
        kept.index = bytes_get_u64(&reader);
        kept.term = bytes_get_u64(&reader);
        kept.bytes = bytes_get_u64(&reader);
        kept.hash = bytes_get_u64(&reader);
        kept.have = bytes_get_u64(&reader);
    }
    buf_deinit(&note);
    return kept;
}

void snapshot_note_remove(const char *path)
{
    if (unlink(path) == 0 && data_dir_sync_parent(path) != RESULT_OK) {
        logger_log(LOGGER_WARNING, "the deleted file %s may reappear after a power loss", path);
    }
}
