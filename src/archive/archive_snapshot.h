/* archive_snapshot.h -- the manifest of one shard's snapshot in an archive.
 *
 * A snapshot is the state files of one node (storage/state/state_bundle.h). The snapshots of one
 * set share their files, so all but the first are incremental. Sets share nothing.
 *
 * Files are stored in pieces, which are compressed and downloaded independently. The detail of a
 * piece comes from the hash of its file and its offset. Its highest bit is set, and its lowest 16
 * bits are a tag that changes with each upload, so a delayed deletion misses a later upload of the
 * same file. Tags are even, and the last piece of an upload adds ARCHIVE_TAG_LAST. Version 0.5.0
 * wrote no tag. Version 0.4.0 stored each file whole and uncompressed, with its size as the detail.
 *
 * A manifest has the header of archive.h with the kind 's', and the group's ID. The rest are u64:
 * the index, the set, 0, the size of all files, and then the detail, the hash and the size of each
 * piece, the base first. After the set, version 0.4.0 wrote only the size and hash of each file.
 */
#ifndef QUORUM_ARCHIVE_ARCHIVE_SNAPSHOT_H
#define QUORUM_ARCHIVE_ARCHIVE_SNAPSHOT_H

#include "archive/archive_point.h"

enum { ARCHIVE_PIECE_BYTES = 4 << 20, ARCHIVE_TAG_LAST = 1, ARCHIVE_TAG_STEP = 2 };

/* The owner frees files, also after a failure. */
struct archive_snapshot {
    uint64_t index;
    uint64_t set;
    uint64_t bytes;               /* of all files */
    struct archive_object *files; /* the pieces */
    uint32_t count;
    uint32_t capacity;
};

void archive_snapshot_add(struct archive_snapshot *snapshot, struct archive_object piece);
uint64_t archive_piece_detail(uint64_t file_hash, uint64_t offset);
/* Adds an upload's tag to a result of archive_piece_detail. */
uint64_t archive_piece_tag(uint64_t detail, uint16_t tag);
bool archive_piece_is_tagged(const struct archive_object *piece);
/* Adds the pieces of a file that the earlier snapshot has completely. False: it added nothing. */
MUST_CHECK bool archive_snapshot_share(struct archive_snapshot *snapshot,
                                       const struct archive_snapshot *earlier, uint64_t file_bytes,
                                       uint64_t file_hash);
/* Returns the position of the last of these whole files that the earlier snapshot lacks, or 0. */
uint32_t archive_snapshot_find_last_new(const struct archive_snapshot *files,
                                        const struct archive_snapshot *earlier);

MUST_CHECK bool archive_snapshot_put(struct archive *archive, const struct archive_group *group,
                                     const struct archive_snapshot *snapshot);
/* Call this between the last piece of the upload with this tag and its manifest. Fails if a piece
 * is missing, or if another archiver has cancelled the upload (archive_sweep.h). */
MUST_CHECK bool archive_snapshot_may_commit(struct archive *archive,
                                            const struct archive_group *group,
                                            const struct archive_snapshot *snapshot, uint16_t tag);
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

/* Loads the newest snapshot of a set, without its missing and truncated pieces. It has none if
 * there is no such snapshot, or if its manifest is damaged. */
MUST_CHECK bool archive_snapshot_load_present(struct archive *archive,
                                              const struct archive_group *group, uint64_t set,
                                              struct archive_snapshot *out);

/* Checks that the archive lists each of the snapshot's files with its size. It reads none. */
MUST_CHECK bool archive_snapshot_check_listing(struct archive *archive,
                                               const struct archive_group *group,
                                               const struct archive_snapshot *snapshot);

/* Fails with the error for a manifest that the archive lacks. */
bool archive_snapshot_lacks(struct archive *archive, const struct archive_group *group,
                            uint64_t index);

/* Finds the snapshot from which a stored part is restored. It fails if there is none. */
MUST_CHECK bool archive_snapshot_find_for(struct archive *archive, const struct archive_part *part,
                                          uint64_t set_min, struct archive_object *out);

#endif
