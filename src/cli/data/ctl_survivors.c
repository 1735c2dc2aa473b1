/* ctl_survivors.c -- see ctl_survivors.h.
 *
 * A home keeps the record of a transaction for as long as a participant is lost, so the cut cannot
 * wait until all records are gone. The copies are settled here instead, like a point of an archive.
 */
#include "cli/data/ctl_survivors.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/min_max.h"
#include "cli/ctl_scratch.h"
#include "cli/data/ctl_data.h"
#include "cli/data/ctl_input.h"
#include "cli/data/ctl_parts.h"
#include "cli/data/encrypted_backup.h"
#include "cli/replay/shard_replay.h"
#include "storage/file/file_copy.h"

enum { FILE_MODE = 0600, PIECE_BYTES = 64 * 1024 };

struct copies {
    uint32_t count; /* of those that were created */
    int descriptors[LIMIT_SHARDS];
    const char *paths[LIMIT_SHARDS];
    char texts[LIMIT_SHARDS][PATH_MAX];
};

static enum ctl_exit download(struct ctl_copy *copy, struct copies *copies)
{
    for (; copies->count < copy->shards_count; copies->count++) {
        char name[32];
        (void)snprintf(name, sizeof(name), "shard-%u", copies->count);
        const char *path = ctl_scratch_path(name, copies->texts[copies->count]);
        int descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, FILE_MODE);
        if (descriptor < 0) {
            (void)fprintf(stderr, "quorumctl: cannot create %s: %s\n", path, strerror(errno));
            return CTL_FAILED;
        }
        copies->descriptors[copies->count] = descriptor;
        copies->paths[copies->count] = path;
    }
    return ctl_copy_write_each(copy, copies->descriptors, "a temporary copy");
}

static enum ctl_exit write_settled(struct ctl_copy *copy, const char *path,
                                   struct ctl_parts **parts)
{
    struct copies *copies = mem_alloc_zeroed(1, sizeof(*copies));
    enum ctl_exit answer = download(copy, copies);
    ctl_copy_end(copy);
    for (uint32_t i = 0; i < copies->count; i++) {
        (void)close(copies->descriptors[i]);
    }
    if (answer == CTL_OK) {
        const struct replayed_point point = {copies->paths, copies->count, copy->hash | 1, NULL};
        answer = ctl_data_exit(shard_replay_write_backup(&point, path));
    }
    mem_free(copies);
    answer = answer == CTL_OK ? ctl_data_exit(ctl_parts_open(path, parts)) : answer;
    if (answer == CTL_OK) {
        const struct backup_set *set = &(*parts)->set;
        copy->bytes = set->bytes;
        copy->hash = set->hash;
        copy->index = 0;
        for (uint32_t i = 0; i < set->count; i++) {
            copy->index += set->parts[i].index;
        }
    }
    return answer;
}

enum ctl_exit ctl_survivors_settle(struct ctl_copy *copy)
{
    const bool had_scratch = ctl_scratch_exists();
    if (!had_scratch && !ctl_scratch_create(NULL, NULL)) {
        return CTL_FAILED;
    }
    struct ctl_parts *parts = NULL;
    char path[PATH_MAX];
    enum ctl_exit answer = write_settled(copy, ctl_scratch_path("settled", path), &parts);
    ctl_parts_close(parts);
    if (answer == CTL_OK && (copy->merged = fopen(path, "rbe")) == NULL) {
        (void)fprintf(stderr, "quorumctl: cannot open %s: %s\n", path, strerror(errno));
        answer = CTL_FAILED;
    }
    (void)unlink(path);
    if (!had_scratch) {
        ctl_scratch_remove();
    }
    return answer;
}

static enum ctl_exit pipe_out(const struct backup_set *set)
{
    uint8_t piece[PIECE_BYTES];
    for (uint64_t done = 0; done < set->bytes; done += PIECE_BYTES) {
        const size_t size = min_u64(set->bytes - done, PIECE_BYTES);
        if (!file_read_at(set->file.descriptor, done, piece, size) ||
            !ctl_write_all(STDOUT_FILENO, (const char *)piece, size)) {
            (void)fprintf(stderr, "quorumctl: cannot copy the backup to standard output: %s\n",
                          strerror(errno));
            return CTL_FAILED;
        }
    }
    return CTL_OK;
}

enum ctl_exit ctl_survivors_back_up(const struct ctl_options *options, const char *path,
                                    const char *part)
{
    struct ctl_copy copy = {.context = NULL};
    struct ctl_parts *parts = NULL;
    char settled[PATH_MAX];
    (void)snprintf(settled, sizeof(settled), "%s", path == NULL ? "" : path);
    const char *key_file = options->encryption_key;
    if (!ctl_scratch_create(path == NULL || key_file != NULL ? NULL : dirname(settled), NULL)) {
        return CTL_FAILED;
    }
    enum ctl_exit answer =
        ctl_copy_begin_without(&copy, &options->target, options->excluded_shards);
    if (answer == CTL_OK) {
        answer = write_settled(&copy, ctl_scratch_path("backup", settled), &parts);
    }
    if (answer == CTL_OK && key_file != NULL) {
        answer = encrypted_backup_write(settled, key_file, part);
        answer = answer == CTL_OK && path != NULL ? ctl_copy_put_in_place(part, path) : answer;
    } else if (answer == CTL_OK) {
        answer = path == NULL ? pipe_out(&parts->set) : ctl_copy_put_in_place(settled, path);
    }
    if (answer == CTL_OK) {
        ctl_copy_print(&copy, path == NULL ? stderr : stdout,
                       path == NULL ? "standard output" : path, ", every row verified");
    }
    ctl_parts_close(parts);
    ctl_scratch_remove();
    return answer;
}
