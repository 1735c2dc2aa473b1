/* archive_contents.h -- the host of an archive in an object store, which compresses its objects. */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVE_CONTENTS_H
#define QUORUM_CLI_ARCHIVE_ARCHIVE_CONTENTS_H

#include "archive/archive_tree.h"

extern const struct archive_host archive_store_host;

/* As archive_tree_put for object->size bytes that need not fit in memory. The name needs the hash,
 * so the source is read twice, once with each context. STORE_STOPPED: the source has failed. A
 * backup that shrinks more than a reader accepts is stored as it is, so it comes with its hash. */
MUST_CHECK bool archive_tree_put_large(const struct archive_tree *tree,
                                       struct archive_object *object, object_source *source,
                                       void *const contexts[2]);

#endif
