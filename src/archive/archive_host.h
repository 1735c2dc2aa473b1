/* archive_host.h -- the I/O that this layer needs from its program.
 *
 * quorumctl provides a directory or a bucket with compression (cli/archive/archive_contents.h).
 * The simulator provides a store in memory. A request that fails may still have taken effect.
 */
#ifndef QUORUM_ARCHIVE_ARCHIVE_HOST_H
#define QUORUM_ARCHIVE_ARCHIVE_HOST_H

#include "archive/store_types.h"
#include "base/result.h"

struct archive;
struct archive_object;
struct archive_tree;

/* How many requests a host is expected to run at once. */
enum { ARCHIVE_AHEAD_REQUESTS = 32 };

enum archive_stream { ARCHIVE_OUTPUT, ARCHIVE_WARNINGS };

struct archive_host {
    /* As archive_tree_put and archive_tree_get. They set the archive's error themselves. */
    bool (*put)(const struct archive_tree *tree, struct archive_object *object, struct slice bytes,
                bool compresses);
    bool (*get)(const struct archive_tree *tree, const struct archive_object *object,
                object_sink *sink, void *context);

    /* As in cli/store/object_store.h. error describes the last failure of these three. */
    enum store_outcome (*list)(struct archive *archive, const struct object_listing *listing);
    enum store_outcome (*remove)(struct archive *archive, const char *const *names, uint32_t count);
    enum store_outcome (*abort_uploads)(struct archive *archive, const char *folder,
                                        uint64_t age_seconds);
    const char *(*error)(const struct archive *archive);

    void (*print)(struct archive *archive, enum archive_stream stream, const char *line);

    /* The remaining functions may be NULL. This one is as archive_tree_prefetch. */
    void (*prefetch)(const struct archive_tree *tree, const struct archive_object *objects,
                     uint32_t at, uint32_t end, uint32_t *announced);
    /* Begins to list a folder ahead. With NULL, it discards all such listings. */
    void (*list_ahead)(struct archive *archive, const char *folder);
    /* Names a long step for a display of progress. With NULL, it hides the display. */
    void (*show_step)(const char *step);
    void (*add_progress)(uint64_t bytes);
};

/* Calls one of the functions that may be NULL. */
#define ARCHIVE_HINT(archive, function, ...)                                                       \
    ((archive)->host->function == NULL ? (void)0 : (archive)->host->function(__VA_ARGS__))

#endif
