/* archive_retention.h -- deletes the old objects of one cluster from an archive. */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVE_RETENTION_H
#define QUORUM_CLI_ARCHIVE_ARCHIVE_RETENTION_H

#include "cli/archive/archive.h"

/* Keeps the newest count sets, and all that follows the oldest of them. It first reads back and
 * checks everything that the point of that set needs. The manifests of older sets are deleted last,
 * so the next call finishes an interrupted one. If it has deleted something, it sets kept_from_ms.
 */
MUST_CHECK bool archive_keep_sets(struct archive *archive, uint64_t count, int64_t *kept_from_ms);

/* Keeps the newest count backups, after it has read back and checked the newest. */
MUST_CHECK bool archive_keep_backups(struct archive *archive, uint64_t count);

/* Removes what uploads have left unfinished for a day. */
MUST_CHECK bool archive_abort_uploads(struct archive *archive);

#endif
