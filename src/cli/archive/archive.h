/* archive.h -- opens an archive (archive/archive.h) in a directory or a bucket, and manages its ID.
 */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVE_H
#define QUORUM_CLI_ARCHIVE_ARCHIVE_H

#include "archive/archive.h"
#include "cli/ctl.h"
#include "cli/store/store_prefetch.h"

struct archive_source {
    const char *location;
    const char *key_file; /* --encryption-key, or NULL */
    const char *cluster;  /* --cluster, or NULL if there is only one */
    bool fails_fast;      /* see object_store_options */
};

/* The caller closes it, also after a failure. is_stopping may be NULL. */
MUST_CHECK bool archive_open(struct archive *archive, const struct archive_source *source,
                             bool (*is_stopping)(void));
void archive_close(struct archive *archive);

/* Whether a SOURCE of the command line is an archive, and not a file or a series of backups. A
 * cluster's folder counts too, so that archive_find_clusters can explain the mistake. */
bool archive_is_at(const char *location);
/* Prints the error, and returns the exit status for it. */
enum ctl_exit archive_complain(const struct archive *archive);

/* Reads the archive's ID, which also tests the key. */
MUST_CHECK bool archive_read_id(struct archive *archive, uint64_t *id);
/* For a writer: creates the ID if the archive has none. */
MUST_CHECK bool archive_settle_id(struct archive *archive, uint64_t *id);
/* Settles the ID and tests the permission to write, for a writer that may first stand by. */
MUST_CHECK bool archive_prepare_writing(struct archive *archive, uint64_t *id);
/* Tests the key and the permissions of a writer, and leaves the ID as it is. */
MUST_CHECK bool archive_try_writing(struct archive *archive);
/* Writes this ID unless the archive has one, and then reads the archive's. */
MUST_CHECK bool archive_put_id(struct archive *archive, uint64_t *id);

/* For a reader: tests the key, and lists the clusters whose ID begins with prefix, which may be
 * NULL. It fails if there is none. */
MUST_CHECK bool archive_find_clusters(struct archive *archive, const char *prefix,
                                      struct archive_groups *out);

#endif
