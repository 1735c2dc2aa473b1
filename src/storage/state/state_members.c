/* state_members.c -- see state_members.h. */
#include "storage/state/state_members.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/bytes.h"
#include "base/logger.h"
#include "storage/file/note_file.h"

enum { FORMAT_VERSION = 1 };

#define PATH_FORMAT "%s/members"

enum result state_members_write(const char *directory, const struct state_meta *meta)
{
    if (meta->configuration.members_count == 0) {
        return RESULT_OK;
    }
    char path[PATH_MAX];
    struct buf note = {0};
    struct buf configuration = {0};
    (void)snprintf(path, sizeof(path), PATH_FORMAT, directory);
    raft_configuration_encode(&meta->configuration, &configuration);
    bytes_put_u64(&note, FORMAT_VERSION);
    bytes_put_u64(&note, meta->index);
    bytes_put_u64(&note, meta->term);
    bytes_put_slice(&note, buf_slice(&configuration));
    enum result result = RESULT_OK;
    if (!note_file_write(path, &note)) {
        result = errno == ENOSPC || errno == EDQUOT ? RESULT_OK : RESULT_IO;
        logger_log(LOGGER_WARNING, "cannot write %s: %s", path, strerror(errno));
    }
    buf_deinit(&configuration);
    buf_deinit(&note);
    return result;
}

void state_members_read(const char *directory, struct state_meta *out)
{
    char path[PATH_MAX];
    struct buf note = {0};
    (void)snprintf(path, sizeof(path), PATH_FORMAT, directory);
    *out = (struct state_meta){.index = 0};
    const enum result result = note_file_read(path, &note);
    struct bytes_reader reader = bytes_reader_of(buf_slice(&note));
    if (result == RESULT_OK && bytes_get_u64(&reader) == FORMAT_VERSION) {
        const uint64_t index = bytes_get_u64(&reader);
        out->term = bytes_get_u64(&reader);
        if (raft_configuration_decode(bytes_get_slice(&reader), &out->configuration) == RESULT_OK) {
            out->index = index;
        }
    }
    buf_deinit(&note);
}
