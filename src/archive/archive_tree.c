/* archive_tree.c -- see archive_tree.h. */
#include "archive/archive_tree.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/min_max.h"

#define NUMBER "%020" PRIu64

enum {
    DIGITS = 20,
    HASH_DIGITS = 16,
    CHILD_BYTES = 3 * (DIGITS + 1) + HASH_DIGITS + 1,
    FOLDERS_MAX = 500, /* in a folder of any layout */
    DELETE_OBJECTS = 500,
    REPLACEMENTS_MAX = 3,
    MANIFEST_BYTES_MAX = 8 << 20,
};

static const struct layout {
    const char *name;
    uint32_t depth;
    uint64_t spans[2]; /* the range of keys in a folder of each level */
} layouts[] = {
    [ARCHIVE_LOG] = {"log", 2, {10000000, 20000}},
    [ARCHIVE_SNAPSHOTS] = {"snapshots", 0, {0}},
    [ARCHIVE_FILES] = {"files", 0, {0}},
    [ARCHIVE_ABANDONED] = {"abandoned", 0, {0}},
    [ARCHIVE_FORKS] = {"forks", 0, {0}},
    [ARCHIVE_POINTS] = {"points", 2, {86400000, 600000}},
    [ARCHIVE_SETS] = {"sets", 0, {0}},
    [ARCHIVE_KEPT] = {"kept", 0, {0}},
    [ARCHIVE_EXPIRING] = {"expiring", 0, {0}},
    [ARCHIVE_BACKUPS] = {"backups", 0, {0}},
};

/* ---- Names ---- */

struct archive_tree archive_tree_of(struct archive *archive, enum archive_kind kind,
                                    const struct archive_group *group)
{
    char parent[ARCHIVE_FOLDER_BYTES];
    struct archive_tree tree = {.archive = archive, .kind = kind};
    archive_folder(archive, group, parent);
    (void)snprintf(tree.folder, sizeof(tree.folder), "%s%.9s/", parent, layouts[kind].name);
    return tree;
}

static uint64_t round_down(const struct archive_tree *tree, uint32_t level, uint64_t key)
{
    const struct layout *layout = &layouts[tree->kind];
    return level == layout->depth ? key : key - key % layout->spans[level];
}

/* Writes the folder of that level in which the key lies, and returns its length. */
static size_t put_folder(const struct archive_tree *tree, uint32_t level, uint64_t key,
                         char out[ARCHIVE_NAME_BYTES])
{
    size_t size = (size_t)snprintf(out, ARCHIVE_NAME_BYTES, "%s", tree->folder);
    for (uint32_t i = 0; i < level; i++) {
        size += (size_t)snprintf(out + size, DIGITS + 2, NUMBER "/", round_down(tree, i, key));
    }
    return size;
}

static void put_child(const struct archive_object *object, char out[CHILD_BYTES])
{
    (void)snprintf(out, CHILD_BYTES, NUMBER "-" NUMBER "-%016" PRIx64 "-%" PRIu64, object->key,
                   object->detail, object->hash, object->size);
}

const char *archive_tree_name(const struct archive_tree *tree, const struct archive_object *object,
                              char out[ARCHIVE_NAME_BYTES])
{
    put_child(object, out + put_folder(tree, layouts[tree->kind].depth, object->key, out));
    return out;
}

bool archive_tree_share_folder(const struct archive_tree *tree, uint64_t key, uint64_t other_key)
{
    const uint32_t depth = layouts[tree->kind].depth;
    return depth == 0 || round_down(tree, depth - 1, key) == round_down(tree, depth - 1, other_key);
}

bool archive_tree_damaged(const struct archive_tree *tree, const struct archive_object *object,
                          const char *what)
{
    char name[ARCHIVE_NAME_BYTES];
    return archive_damaged(tree->archive, archive_tree_name(tree, object, name), what);
}

/* ---- Listing ---- */

/* The listing of one folder. */
struct folder {
    const struct archive_tree *tree;
    uint32_t level;
    uint64_t key; /* any key of its range */
    bool (*visit)(struct folder *folder, const struct archive_object *child);
    void *context;
    bool has_failed;
    uint64_t listed_size; /* of the child that is being visited */
};

static bool is_leaf(const struct folder *folder)
{
    return folder->level == layouts[folder->tree->kind].depth;
}

/* A child counts only if it has exactly the name and the place that its numbers give it. */
static bool visit_child(void *context, const char *child, uint64_t size)
{
    struct folder *folder = context;
    char expected[CHILD_BYTES];
    char *rest;
    struct archive_object object = {.key = strtoull(child, &rest, 10)};
    if (is_leaf(folder)) {
        object.detail = strtoull(rest + (*rest == '-'), &rest, 10);
        object.hash = strtoull(rest + (*rest == '-'), &rest, 16);
        object.size = strtoull(rest + (*rest == '-'), NULL, 10);
        folder->listed_size = size;
        put_child(&object, expected);
    } else {
        (void)snprintf(expected, sizeof(expected), NUMBER "/",
                       round_down(folder->tree, folder->level, object.key));
    }
    bool is_inside =
        folder->level == 0 || round_down(folder->tree, folder->level - 1, object.key) ==
                                  round_down(folder->tree, folder->level - 1, folder->key);
    return strcmp(child, expected) != 0 || !is_inside || (is_leaf(folder) && object.key == 0) ||
           folder->visit(folder, &object);
}

static bool list_folder(struct folder *folder, const char *after)
{
    struct archive *archive = folder->tree->archive;
    char name[ARCHIVE_NAME_BYTES];
    const struct object_listing listing = {name, after, visit_child, folder};
    (void)put_folder(folder->tree, folder->level, folder->key, name);
    archive->listings++;
    enum store_outcome outcome = archive->host->list(archive, &listing);
    return !folder->has_failed &&
           ((outcome == STORE_STOPPED && folder->visit == NULL) || archive_check(archive, outcome));
}

/* Ends a listing early, as opposed to a stop of the whole program. */
static bool end_listing(struct folder *folder)
{
    folder->visit = NULL;
    return false;
}

struct filling {
    struct archive_cursor *cursor;
    struct archive_object after; /* key 0: the cursor is at its beginning */
    /* The keys of the lowest folders in one folder above them. */
    uint64_t leaves[FOLDERS_MAX];
    uint32_t leaves_count;
    uint32_t leaves_listed; /* by this filling */
};

static bool fill(struct filling *filling, uint32_t level, uint64_t key);

static bool fill_with(struct folder *folder, const struct archive_object *child)
{
    struct filling *filling = folder->context;
    struct archive_cursor *cursor = filling->cursor;
    if (is_leaf(folder)) {
        cursor->has_wrong_size[cursor->count] =
            folder->listed_size != STORE_SIZE_UNKNOWN && folder->listed_size != child->size;
        cursor->objects[cursor->count++] = *child;
        return cursor->count < ARCHIVE_CURSOR_OBJECTS || end_listing(folder);
    }
    if (folder->level + 1 == layouts[cursor->tree.kind].depth) {
        filling->leaves[filling->leaves_count++] = child->key;
        return filling->leaves_count < FOLDERS_MAX || end_listing(folder);
    }
    folder->has_failed = !fill(filling, folder->level + 1, child->key);
    return !folder->has_failed && (cursor->count < cursor->wanted || end_listing(folder));
}

/* A busy shard has a folder every few seconds, so they are listed ahead, as far as the folders so
 * far suggest that the cursor will take them. */
static bool fill_leaves(struct filling *filling, uint32_t level)
{
    const struct archive_cursor *cursor = filling->cursor;
    struct archive *archive = cursor->tree.archive;
    const uint32_t count = filling->leaves_count;
    bool is_listed = true;
    filling->leaves_count = 0;
    for (uint32_t i = 0, announced = 0; i < count && is_listed && cursor->count < cursor->wanted;
         i++) {
        const uint64_t listed = filling->leaves_listed++;
        const uint64_t needed = (cursor->wanted - cursor->count) * listed / (cursor->count + 1);
        const uint64_t ahead = min_u64(min_u64(needed, 4 * listed), ARCHIVE_AHEAD_REQUESTS);
        for (announced = max_u32(announced, i + 1); announced < min_u64(count, i + ahead);) {
            char name[ARCHIVE_NAME_BYTES];
            (void)put_folder(&cursor->tree, level, filling->leaves[announced++], name);
            ARCHIVE_HINT(archive, list_ahead, archive, name);
        }
        is_listed = fill(filling, level, filling->leaves[i]);
    }
    ARCHIVE_HINT(archive, list_ahead, archive, NULL);
    return is_listed;
}

static bool fill(struct filling *filling, uint32_t level, uint64_t key)
{
    const struct archive_cursor *cursor = filling->cursor;
    struct folder folder = {&cursor->tree, level, key, fill_with, filling, false, 0};
    char after[CHILD_BYTES];
    uint64_t from_key = filling->after.key == 0 ? cursor->from_key : filling->after.key;
    (void)snprintf(after, sizeof(after), NUMBER, round_down(&cursor->tree, level, from_key));
    if (is_leaf(&folder) && filling->after.key != 0) {
        put_child(&filling->after, after);
    }
    return list_folder(&folder, after) &&
           (level + 1 != layouts[cursor->tree.kind].depth || fill_leaves(filling, level + 1));
}

void archive_cursor_begin(struct archive_cursor *cursor, const struct archive_tree *tree,
                          uint64_t from_key)
{
    *cursor = (struct archive_cursor){.tree = *tree, .from_key = from_key};
}

bool archive_cursor_next(struct archive_cursor *cursor, struct archive_object *out)
{
    if (cursor->taken == cursor->count && !cursor->has_ended) {
        struct filling filling = {.cursor = cursor};
        if (cursor->count > 0) {
            filling.after = cursor->objects[cursor->count - 1];
        }
        /* Most callers want a few objects, and the others want very many. */
        bool is_flat = layouts[cursor->tree.kind].depth == 0;
        const uint32_t few = cursor->tree.kind == ARCHIVE_POINTS ? 8 : 2;
        const bool wants_few = (cursor->count == 0 || cursor->is_looking_ahead) && !is_flat;
        cursor->wanted = wants_few ? few : ARCHIVE_CURSOR_OBJECTS;
        cursor->count = cursor->taken = cursor->announced = 0;
        cursor->has_failed = !fill(&filling, 0, 0);
        cursor->has_ended = cursor->has_failed || cursor->count < cursor->wanted;
    }
    if (cursor->has_failed || cursor->taken == cursor->count) {
        return false;
    }
    *out = cursor->objects[cursor->taken++];
    cursor->replacements = 0;
    return true;
}

void archive_cursor_prefetch(struct archive_cursor *cursor, uint64_t detail_max)
{
    /* Most readers stop after one or two objects. */
    const uint64_t streak = cursor->streak = min_u32(cursor->streak + 1, ARCHIVE_AHEAD_REQUESTS);
    const uint64_t ahead = streak <= 2 ? 0 : 2 * streak * streak;
    uint32_t end = cursor->taken;
    while (end < min_u64(cursor->count, cursor->taken + ahead) &&
           cursor->objects[end].detail <= detail_max) {
        end++;
    }
    archive_tree_prefetch(&cursor->tree, cursor->objects, cursor->taken - 1, end,
                          &cursor->announced);
}

bool archive_cursor_replace(struct archive_cursor *cursor, struct archive_object *object)
{
    if (cursor->tree.archive->outcome != STORE_MISSING ||
        cursor->replacements++ >= REPLACEMENTS_MAX) {
        return false;
    }
    struct archive_cursor *again = mem_alloc(sizeof(*again));
    struct archive_object other;
    bool is_found = false;
    archive_cursor_begin(again, &cursor->tree, object->key);
    while (!is_found && archive_cursor_next(again, &other) &&
           archive_tree_share_folder(&cursor->tree, object->key, other.key)) {
        is_found = other.detail <= object->key && memcmp(&other, object, sizeof(other)) != 0;
    }
    if (is_found) {
        again->streak = cursor->streak;
        again->replacements = cursor->replacements;
        *cursor = *again;
        *object = other;
    }
    mem_free(again);
    return is_found;
}

bool archive_cursor_look_ahead(struct archive_cursor *cursor, uint32_t visits_min,
                               archive_object_visitor *visit, void *context)
{
    const uint64_t key = cursor->objects[cursor->taken - 1].key;
    struct archive_cursor *ahead = mem_alloc(sizeof(*ahead));
    struct archive_object other = {.key = key};
    *ahead = *cursor;
    ahead->is_looking_ahead = true;
    /* A listing that did not fill the array ends at the end of a folder. If it also has visits_min
     * more objects, no further listing is needed. */
    ahead->has_ended |=
        ahead->count < ARCHIVE_CURSOR_OBJECTS && ahead->count - ahead->taken >= visits_min;
    for (uint32_t visits = 0;
         (visits < visits_min || archive_tree_share_folder(&cursor->tree, key, other.key)) &&
         archive_cursor_next(ahead, &other);
         visits++) {
        ahead->has_failed = !visit(context, &other);
        ahead->has_ended |= ahead->has_failed;
    }
    cursor->has_failed = ahead->has_failed;
    cursor->has_ended |= ahead->has_failed;
    mem_free(ahead);
    return !cursor->has_failed;
}

bool archive_cursor_check_size(const struct archive_cursor *cursor)
{
    return !cursor->has_wrong_size[cursor->taken - 1] ||
           archive_tree_damaged(&cursor->tree, &cursor->objects[cursor->taken - 1],
                                "is truncated or altered: it does not have the size in its name");
}

struct search {
    uint64_t key_max;
    bool is_found;
    struct archive_object last;
};

static bool note_last(struct folder *folder, const struct archive_object *child)
{
    struct search *search = folder->context;
    if (child->key > search->key_max) {
        return end_listing(folder);
    }
    if (!search->is_found || child->key != search->last.key || folder->tree->kind != ARCHIVE_LOG) {
        search->last = *child;
    }
    search->is_found = true;
    return true;
}

bool archive_tree_find_last(const struct archive_tree *tree, uint64_t key_max,
                            struct archive_object *out)
{
    struct search search = {.key_max = key_max};
    *out = (struct archive_object){.key = 0};
    for (uint32_t level = 0;;) {
        struct folder folder = {tree, level, search.last.key, note_last, &search, false, 0};
        search.is_found = false;
        if (!list_folder(&folder, NULL)) {
            return false;
        }
        if (search.is_found && is_leaf(&folder)) {
            *out = search.last;
            return true;
        }
        if (!search.is_found && (level == 0 || folder.key == 0)) {
            return true;
        }
        /* Without a match in this folder, the search begins again below it. */
        search.key_max = search.is_found ? search.key_max : folder.key - 1;
        level = search.is_found ? level + 1 : 0;
    }
}

/* ---- Contents ---- */

bool archive_tree_put(const struct archive_tree *tree, struct archive_object *object,
                      struct slice bytes)
{
    return tree->archive->host->put(tree, object, bytes, true);
}

bool archive_tree_put_note(const struct archive_tree *tree, uint64_t key, uint64_t detail,
                           const char *text)
{
    struct buf stored = {0};
    archive_put_header(tree->archive, 'n', &stored);
    buf_append_slice(&stored, slice_of_string(text));
    struct archive_object note = {.key = key, .detail = detail};
    const bool is_put = tree->archive->host->put(tree, &note, buf_slice(&stored), false);
    buf_deinit(&stored);
    return is_put;
}

bool archive_tree_get(const struct archive_tree *tree, const struct archive_object *object,
                      object_sink *sink, void *context)
{
    return tree->archive->host->get(tree, object, sink, context);
}

void archive_tree_prefetch(const struct archive_tree *tree, const struct archive_object *objects,
                           uint32_t at, uint32_t end, uint32_t *announced)
{
    ARCHIVE_HINT(tree->archive, prefetch, tree, objects, at, end, announced);
}

bool archive_tree_get_all(const struct archive_tree *tree, const struct archive_object *objects,
                          uint32_t count, object_sink *sink, void *context)
{
    uint32_t announced = 0;
    bool is_read = true;
    for (uint32_t i = 0; i < count && is_read; i++) {
        archive_tree_prefetch(tree, objects, i, count, &announced);
        is_read = archive_tree_get(tree, &objects[i], sink, context);
    }
    return is_read;
}

static bool keep_manifest(void *context, struct slice bytes)
{
    struct buf *manifest = context;
    buf_append_slice(manifest, bytes);
    return buf_size(manifest) <= MANIFEST_BYTES_MAX;
}

bool archive_tree_load(const struct archive_tree *tree, const struct archive_object *object,
                       char kind, struct buf *bytes, struct bytes_reader *reader)
{
    char name[ARCHIVE_NAME_BYTES];
    buf_clear(bytes);
    const bool is_read = archive_tree_get(tree, object, keep_manifest, bytes);
    *reader = bytes_reader_of(buf_slice(bytes));
    if (buf_size(bytes) > MANIFEST_BYTES_MAX) {
        return archive_tree_damaged(tree, object, "is too large for a manifest");
    }
    return is_read &&
           archive_get_header(tree->archive, archive_tree_name(tree, object, name), kind, reader);
}

/* ---- Deleting ---- */

bool archive_tree_delete_all(const struct archive_tree *tree, const struct archive_object *objects,
                             uint32_t count)
{
    bool is_deleted = true;
    for (uint32_t done = 0; is_deleted && done < count; done += DELETE_OBJECTS) {
        const uint32_t size = min_u32(count - done, DELETE_OBJECTS);
        char(*names)[ARCHIVE_NAME_BYTES] = mem_alloc(size * sizeof(*names));
        const char *batch[DELETE_OBJECTS];
        for (uint32_t i = 0; i < size; i++) {
            batch[i] = archive_tree_name(tree, &objects[done + i], names[i]);
        }
        is_deleted =
            archive_check(tree->archive, tree->archive->host->remove(tree->archive, batch, size));
        mem_free(names);
    }
    return is_deleted;
}

bool archive_tree_delete(const struct archive_tree *tree, uint64_t key_end, uint64_t detail_end)
{
    struct archive_object batch[DELETE_OBJECTS];
    struct archive_cursor cursor;
    bool is_deleted = true;
    archive_cursor_begin(&cursor, tree, 0);
    for (uint32_t count = DELETE_OBJECTS; is_deleted && count == DELETE_OBJECTS;) {
        count = 0;
        while (count < DELETE_OBJECTS && archive_cursor_next(&cursor, &batch[count]) &&
               batch[count].key < key_end) {
            count += batch[count].detail < detail_end;
        }
        is_deleted = !cursor.has_failed && archive_tree_delete_all(tree, batch, count);
    }
    return is_deleted;
}
