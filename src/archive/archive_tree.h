/* archive_tree.h -- the objects of one kind in an archive, in the order of their names.
 *
 * A name is KEY-DETAIL-HASH-SIZE: two decimal numbers of 20 digits, the XXH3 of the stored bytes in
 * 16 hexadecimal digits, and their size in decimal, so that a listing shows a truncated object. The
 * stored bytes are those after compression and before encryption. Times are Unix milliseconds. A
 * set is known by the time at which it was due, on a clock that never steps back
 * (archiver_set_clock_ms).
 *
 *     kind       key                      detail
 *     log        the last index           the first index
 *     snapshots  the index                the set
 *     files      the set                  the piece (archive_snapshot.h)
 *     abandoned  the set                  the tag of the upload
 *     points     the last point's key     the first point's key
 *     sets       the set                  its point's key
 *     kept       the oldest set to keep   its point's key
 *     expiring   the oldest set to keep   0
 *     backups    the time                 the index (archive_backups.h)
 *     forks      the first disputed index 0, or 1 if earlier entries may differ too
 *
 * Log and points grow by an object a second, so they lie in two levels of folders. Each folder is
 * named by the lowest key of its range. Finding any key then takes three short listings.
 */
#ifndef QUORUM_ARCHIVE_ARCHIVE_TREE_H
#define QUORUM_ARCHIVE_ARCHIVE_TREE_H

#include "archive/archive.h"

enum archive_kind {
    /* Of a group. */
    ARCHIVE_LOG,
    ARCHIVE_SNAPSHOTS,
    ARCHIVE_FILES,
    ARCHIVE_ABANDONED,
    ARCHIVE_FORKS,
    /* Of the cluster. */
    ARCHIVE_POINTS,
    ARCHIVE_SETS,
    ARCHIVE_KEPT,
    ARCHIVE_EXPIRING,
    ARCHIVE_BACKUPS,
};

struct archive_tree {
    struct archive *archive;
    enum archive_kind kind;
    char folder[ARCHIVE_FOLDER_BYTES + 16];
};

/* No object has the key 0, which stands for none. */
struct archive_object {
    uint64_t key;
    uint64_t detail;
    uint64_t hash;
    uint64_t size;
};

/* group is NULL for the kinds of the cluster. */
struct archive_tree archive_tree_of(struct archive *archive, enum archive_kind kind,
                                    const struct archive_group *group);

/* Returns out. */
const char *archive_tree_name(const struct archive_tree *tree, const struct archive_object *object,
                              char out[ARCHIVE_NAME_BYTES]);
bool archive_tree_share_folder(const struct archive_tree *tree, uint64_t key, uint64_t other_key);
/* archive_damaged for an object. */
bool archive_tree_damaged(const struct archive_tree *tree, const struct archive_object *object,
                          const char *what);

/* ---- Listing ---- */

enum { ARCHIVE_CURSOR_OBJECTS = 1000 };

struct archive_cursor {
    struct archive_tree tree;
    bool has_failed;
    bool has_ended;
    bool is_looking_ahead; /* it is a copy that needs only a few more objects */
    uint64_t from_key;
    uint32_t wanted; /* a listing ends with the folder in which it has found this many */
    uint32_t count;
    uint32_t taken;
    uint32_t announced;    /* the objects before this position are being prefetched */
    uint32_t replacements; /* of the last object */
    uint32_t streak;       /* calls of archive_cursor_prefetch */
    struct archive_object objects[ARCHIVE_CURSOR_OBJECTS];
    bool has_wrong_size[ARCHIVE_CURSOR_OBJECTS];
};

void archive_cursor_begin(struct archive_cursor *cursor, const struct archive_tree *tree,
                          uint64_t from_key);
/* False: there are no more objects, or has_failed is set. */
MUST_CHECK bool archive_cursor_next(struct archive_cursor *cursor, struct archive_object *out);
/* For a caller that reads the objects in turn: call it before reading the one that the cursor gave
 * last. Downloads then run further and further ahead, but not to a detail above detail_max. */
void archive_cursor_prefetch(struct archive_cursor *cursor, uint64_t detail_max);
/* Call this after a failure to read the object. If a merge has deleted it since the listing, this
 * moves the cursor and the object on to the one that has its key now. False: there is none. */
MUST_CHECK bool archive_cursor_replace(struct archive_cursor *cursor,
                                       struct archive_object *object);
/* Returns false after a failure. */
typedef bool archive_object_visitor(void *context, const struct archive_object *object);
/* After an interrupted merge or a takeover, later objects may overlap the one that the cursor gave
 * last. This visits the rest of its folder, and at least the next visits_min objects, without
 * moving the cursor. False: has_failed is set. */
MUST_CHECK bool archive_cursor_look_ahead(struct archive_cursor *cursor, uint32_t visits_min,
                                          archive_object_visitor *visit, void *context);
/* Fails unless the object that the cursor gave last was listed with the size in its name. */
MUST_CHECK bool archive_cursor_check_size(const struct archive_cursor *cursor);

/* Finds the last object whose key is at most key_max. Of the log segments with that key, it
 * finds the longest, because a shorter one may be left from a merge. */
MUST_CHECK bool archive_tree_find_last(const struct archive_tree *tree, uint64_t key_max,
                                       struct archive_object *out);

/* ---- Contents ---- */

/* A compressed object may expand to this size, or further if it is a backup or one log entry. */
enum { ARCHIVE_CONTENTS_BYTES = 8 << 20, ARCHIVE_BACKUP_RATIO_MAX = 1000 };

/* Compresses the bytes, and sets the object's hash and size. */
MUST_CHECK bool archive_tree_put(const struct archive_tree *tree, struct archive_object *object,
                                 struct slice bytes);
/* Stores an object of the kind 'n', in which the text follows the header. */
MUST_CHECK bool archive_tree_put_note(const struct archive_tree *tree, uint64_t key,
                                      uint64_t detail, const char *text);

/* Expands a compressed object, and compares the hash at the end. sink may be NULL. */
MUST_CHECK bool archive_tree_get(const struct archive_tree *tree,
                                 const struct archive_object *object, object_sink *sink,
                                 void *context);
/* Reads the objects in turn, and downloads ahead. */
MUST_CHECK bool archive_tree_get_all(const struct archive_tree *tree,
                                     const struct archive_object *objects, uint32_t count,
                                     object_sink *sink, void *context);
/* Begins to download the objects after position at, as far as the limits allow. announced is 0 at
 * first, and remembers the progress. */
void archive_tree_prefetch(const struct archive_tree *tree, const struct archive_object *objects,
                           uint32_t at, uint32_t end, uint32_t *announced);
/* Replaces bytes with a manifest, and checks its header. reader is then after the header. */
MUST_CHECK bool archive_tree_load(const struct archive_tree *tree,
                                  const struct archive_object *object, char kind, struct buf *bytes,
                                  struct bytes_reader *reader);

/* ---- Deleting ---- */

MUST_CHECK bool archive_tree_delete_all(const struct archive_tree *tree,
                                        const struct archive_object *objects, uint32_t count);
/* Deletes the objects whose key and detail are both below those limits, the lowest keys first. */
MUST_CHECK bool archive_tree_delete(const struct archive_tree *tree, uint64_t key_end,
                                    uint64_t detail_end);

#endif
