/* archive_downloads.h -- local copies of the objects that a restore has downloaded, so that the
 * next attempt continues after an interruption.
 *
 * A copy has an object's stored bytes after decryption, and is named by their hash and size. It is
 * checked before each use, so it needs no flush, and serves any point that has the object. Failures
 * only cause a download. A program has one such directory, for one thread.
 */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVE_DOWNLOADS_H
#define QUORUM_CLI_ARCHIVE_ARCHIVE_DOWNLOADS_H

#include "archive/archive_tree.h"

#define ARCHIVE_DOWNLOADS_NAME "quorumctl-downloads"

/* From now on, archives with keeps_downloads use that subdirectory, which the first copy creates.
 */
void archive_downloads_begin(const char *parent);
/* keeps: the copies stay for another attempt. Otherwise they are removed. */
void archive_downloads_end(bool keeps);

/* Whether there is a copy of the right size. */
bool archive_downloads_have(const struct archive *archive, const struct archive_object *object);
/* As store_prefetch_get, but it reads a sound copy if there is one, and otherwise makes one. */
MUST_CHECK enum store_outcome archive_downloads_get(const struct archive_tree *tree,
                                                    const struct archive_object *object,
                                                    object_sink *sink, void *context);

#endif
