/* archive_snapshot.h -- the manifest of one shard's snapshot in an archive.
 *
 * A snapshot is the state files of one node (storage/state/state_bundle.h). The snapshots of one
 * set share their files, so all but the first are incremental. Sets share nothing.
 *
 * A manifest has the header of archive.h with the kind 's', and the group's ID. The rest are u64:
 * the index, the set, and then the size and the hash of each file, the base first.
 */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVE_SNAPSHOT_H
#define QUORUM_CLI_ARCHIVE_ARCHIVE_SNAPSHOT_H

#include "cli/archive/archive_tree.h"

/* The owner frees files, also after a failure. */
struct archive_snapshot {
    uint64_t index;
    uint64_t set;
    uint64_t bytes; /* of all files */
    struct archive_object *files;
    uint32_t count;
    uint32_t capacity;
};

void archive_snapshot_add_file(struct archive_snapshot *snapshot, uint64_t bytes, uint64_t hash);

MUST_CHECK bool archive_snapshot_put(struct archive *archive, const struct archive_group *group,
                                     const struct archive_snapshot *snapshot);
MUST_CHECK bool archive_snapshot_load(struct archive *archive, const struct archive_group *group,
                                      const struct archive_object *object,
                                      struct archive_snapshot *out);

/* Finds the newest snapshot at index_max or before. It ignores sets before set_min, whose files
 * retention may have deleted. */
MUST_CHECK bool archive_snapshot_find(struct archive *archive, const struct archive_group *group,
                                      uint64_t index_max, uint64_t set_min,
                                      struct archive_object *out);

/* Replaces the object with the snapshot before it, which may have the same index, or with none. */
MUST_CHECK bool archive_snapshot_find_older(struct archive *archive,
                                            const struct archive_group *group, uint64_t set_min,
                                            struct archive_object *object);

/* Sets is_present for each of the snapshot's files that the archive has. */
MUST_CHECK bool archive_snapshot_find_files(struct archive *archive,
                                            const struct archive_group *group,
                                            const struct archive_snapshot *snapshot,
                                            bool *is_present);

/* Checks that the archive lists each of the snapshot's files with its size. It reads none. */
MUST_CHECK bool archive_snapshot_check_listing(struct archive *archive,
                                               const struct archive_group *group,
                                               const struct archive_snapshot *snapshot);

/* Fails with the error for a manifest that the archive lacks. */
bool archive_snapshot_lacks(struct archive *archive, const struct archive_group *group,
                            uint64_t index);

#endif
