/* ctl_copy.h -- the state of a running node, or of all shards, as handed out for a backup. */
#ifndef QUORUM_CLI_DATA_CTL_COPY_H
#define QUORUM_CLI_DATA_CTL_COPY_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "cli/ctl.h"

struct ctl_copy {
    bool is_patient;       /* set before: waits while the node serves another backup */
    bool may_be_stale;     /* the node could not confirm that it has the newest writes */
    redisContext *context; /* NULL: not begun */
    const struct ctl_target *target;
    uint64_t index; /* what the node says of its copy, once begun */
    uint64_t term;
    uint64_t bytes;
    uint64_t hash;
    bool is_unmerged; /* the node has no space for a merge, and sends its files as they are */
    bool is_unsaved;  /* the files are of an older snapshot, so the log is replayed onto them */
    FILE *merged;     /* the nameless file that was merged here; bytes and hash then describe it */
    /* Of a sharded cluster, whose file is a storage/offline/backup_set.h. The index is then the sum
     * of the shards' indexes, and there is no context and no term. */
    uint32_t shards_count;
    struct ctl_copy_shards *shards; /* NULL: not begun */
};

/* All functions say on standard error why they fail. */

/* Has the node make a copy, which it keeps until ctl_copy_end. If the node has only one shard's
 * data, the leaders of all shards make one. Of copy only is_patient is read. After a failure there
 * is nothing to end. */
enum ctl_exit ctl_copy_begin(struct ctl_copy *copy, const struct ctl_target *target);

/* Writes all of it, and compares what came with the hash that the node states. name: of what the
 * descriptor is, for messages. */
enum ctl_exit ctl_copy_write(struct ctl_copy *copy, int descriptor, const char *name);

/* Has the leaders of all shards but the excluded ones (a bit for each) make copies, which may have
 * half-done transactions. The second function writes each shard's state file to its descriptor. */
enum ctl_exit ctl_copy_begin_without(struct ctl_copy *copy, const struct ctl_target *target,
                                     uint64_t excluded);
enum ctl_exit ctl_copy_write_each(struct ctl_copy *copy, const int *descriptors, const char *name);

/* Does nothing when there is nothing to end. */
void ctl_copy_end(struct ctl_copy *copy);

/* Makes a file of it, in the place of one that may be there: flushed, compared with the hash once
 * more, and verified row by row. Begins before if that was not done, and ends. What is not whole is
 * removed. */
enum ctl_exit ctl_copy_save(struct ctl_copy *copy, const struct ctl_target *target,
                            const char *path);

/* Works like ctl_copy_save. With a key_file, path is as for encrypted_backup_write, and the rows
 * are verified in $TMPDIR, so the destination never holds plaintext. */
enum ctl_exit ctl_copy_save_with_key(struct ctl_copy *copy, const struct ctl_target *target,
                                     const char *key_file, const char *path);

/* Whether something at path must not be replaced. may_replace (--force) allows a regular file. */
bool ctl_copy_is_taken(const char *path, bool may_replace);

/* Gives such a file its final name, for good. */
enum ctl_exit ctl_copy_put_in_place(const char *from, const char *to);

/* Says in one line what it is a copy of; name is where it lies, and more what else is to be said.
 */
void ctl_copy_print(const struct ctl_copy *copy, FILE *to, const char *name, const char *more);

#endif
