/* archive.h -- a continuous archive in an object store: its folders, and failures in using it.
 *
 *     quorum-archive                 the archive's ID
 *     cluster-ID/                    ID: the Raft group of shard 0
 *         points/.../...             restorable points (archive_point.h)
 *         sets/...                   the first point of each full set of snapshots
 *         kept/...                   a note that names the oldest set that retention has kept
 *         expiring/...               a note while retention deletes (archive_retention.h)
 *         backups/...                ordinary backups, uploaded without --follow
 *         shard-NN-GROUP/
 *             log/.../...            segments of the Raft log (archive_log.h)
 *             snapshots/...          the manifests of snapshots (archive_snapshot.h)
 *             files/...              their state files
 *             abandoned/...          notes on uploads that must not commit (archive_sweep.h)
 *             forks/...              notes with the address of a node that has another log
 *
 * archive_tree.h defines the names within these folders. Objects never change. A manifest is
 * written after everything that it names, and deleted before it. Other names are ignored.
 *
 * State files and backups have formats of their own. Every other object begins with "QARC", the
 * format version 1, a letter for its kind, and the 16 bytes of the cluster's ID. In quorum-archive,
 * that ID is zero, and the archive's ID follows as a u64.
 *
 * Any object with a hash in its name may be stored compressed: "QARC", the format version 2, 'z',
 * and a frame (cli/store/store_zstd.h) with the contents described above. Version 0.4.0 refuses
 * that version. Only notes are written without compression.
 */
#ifndef QUORUM_ARCHIVE_ARCHIVE_H
#define QUORUM_ARCHIVE_ARCHIVE_H

#include <stdbool.h>
#include <stdint.h>

#include "archive/archive_host.h"
#include "base/bytes.h"
#include "wire/shard/shard_state.h"

#define ARCHIVE_ID_NAME "quorum-archive"
#define ARCHIVE_CLUSTER_PREFIX "cluster-"
#define ARCHIVE_MAGIC "QARC"
#define ARCHIVE_COMPRESSED SLICE_LITERAL(ARCHIVE_MAGIC "\2z")
#define ARCHIVE_MOVE_ADVICE "run quorumctl backup --forget, and archive to a new location"

enum { ARCHIVE_NAME_BYTES = 256, ARCHIVE_ERROR_BYTES = 2048 };
enum { ARCHIVE_ID_KIND = 'a', ARCHIVE_ID_DIGITS = 32 };

/* One thread's access to one cluster's folder. Functions that take it return false after a failure,
 * print nothing, and leave the cause and the remedy in error. */
struct archive {
    const struct archive_host *host;
    const char *location;
    struct shard_id cluster;
    uint64_t listings;    /* of the folders of archive_tree.h, so far */
    uint64_t kept_set;    /* the oldest set, as archive_sets_list saw it last */
    int64_t kept_from_ms; /* the key of its point */
    bool has_replaced_id; /* archive_settle_id has given a new ID to an archive that lost its own */
    enum store_outcome outcome;
    char error[ARCHIVE_ERROR_BYTES];
    int cause_size; /* of the error without the remedy that archive_damaged adds */
    /* Only the host of quorumctl uses these. */
    struct object_store *store;
    struct store_prefetch *prefetch;
    uint64_t ahead_bytes; /* how far a reader of consecutive objects may download ahead */
    bool keeps_downloads; /* archive_downloads.h */
};

/* One Raft group, as the shard with that number. */
struct archive_group {
    uint32_t number;
    struct shard_id id;
};

/* ---- Failures ---- */

bool archive_check(struct archive *archive, enum store_outcome outcome);
bool archive_fail(struct archive *archive, enum store_outcome outcome, const char *format, ...)
    PRINTF_LIKE(3, 4);
/* The argument what completes a sentence about the object or folder, as in "is truncated". */
bool archive_damaged(struct archive *archive, const char *name, const char *what);
bool archive_is_damaged(const struct archive *archive);

/* ---- Folders ---- */

/* The folders of clusters have the number 0. The caller frees items, also after a failure. */
struct archive_groups {
    struct archive_group *items;
    uint32_t count;
    uint32_t capacity;
};

MUST_CHECK bool archive_list_clusters(struct archive *archive, struct archive_groups *out);
MUST_CHECK bool archive_list_groups(struct archive *archive, struct archive_groups *out);

/* The cluster's folder, or that of one of its groups, with "/" at its end. */
enum { ARCHIVE_FOLDER_BYTES = 96 };
void archive_folder(const struct archive *archive, const struct archive_group *group,
                    char out[ARCHIVE_FOLDER_BYTES]);

/* ---- The beginning of an object ---- */

void archive_put_header(const struct archive *archive, char kind, struct buf *out);
MUST_CHECK bool archive_get_header(struct archive *archive, const char *name, char kind,
                                   struct bytes_reader *reader);

/* ---- Texts ---- */

struct archive_text {
    char text[64];
};

struct archive_text archive_id_text(const struct shard_id *id);
/* Reads the first 32 hexadecimal digits of the text. */
MUST_CHECK bool archive_id_parse(const char *text, struct shard_id *out);
/* A time as --until takes it. */
struct archive_text archive_time_text(int64_t unix_ms);

/* Passes a line, with its newline, to the host. */
void archive_print(struct archive *archive, enum archive_stream stream, const char *format, ...)
    PRINTF_LIKE(3, 4);

#endif
