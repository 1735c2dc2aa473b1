/* archive_contents.c -- see archive_contents.h. */
#include "cli/archive/archive_contents.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "cli/archive/archive_downloads.h"
#include "cli/archive/archive_progress.h"
#include "cli/store/store_prefetch.h"
#include "cli/store/store_zstd.h"

enum {
    /* Twice the threads, so that one slow download does not leave the others idle. */
    AHEAD_OBJECTS = 2 * STORE_PREFETCH_THREADS,
};

/* Only a backup, and a segment with a single entry (archive_log.h), may be large. */
static uint64_t contents_bytes_max(const struct archive_tree *tree,
                                   const struct archive_object *object)
{
    const bool is_single = tree->kind == ARCHIVE_LOG && object->key == object->detail;
    return ARCHIVE_CONTENTS_BYTES + (is_single ? (uint64_t)LIMIT_ENTRY_BYTES : 0) +
           (tree->kind == ARCHIVE_BACKUPS ? ARCHIVE_BACKUP_RATIO_MAX * object->size : 0);
}

/* ---- Writing ---- */

static bool put_object(const struct archive_tree *tree, struct archive_object *object,
                       struct slice bytes, bool compresses)
{
    char name[ARCHIVE_NAME_BYTES];
    struct buf compressed = {0};
    if (compresses) {
        buf_append_slice(&compressed, ARCHIVE_COMPRESSED);
        store_zstd_compress(bytes, &compressed);
        bytes = buf_slice(&compressed);
    }
    object->hash = hash_bytes(0, bytes);
    object->size = bytes.size;
    const enum store_outcome outcome =
        object_store_put_bytes(tree->archive->store, archive_tree_name(tree, object, name), bytes);
    buf_deinit(&compressed);
    return archive_check(tree->archive, outcome);
}

struct sending {
    struct hash_stream *hash;
    object_source *source;
    void *context;
    uint64_t bytes_left;
    uint64_t expected_hash;
};

static bool read_checked(void *context, uint8_t *out, size_t size)
{
    struct sending *sending = context;
    if (size == 0 || !sending->source(sending->context, out, size)) {
        return size == 0;
    }
    hash_stream_add(sending->hash, slice_of(out, size));
    sending->bytes_left -= size;
    if (sending->bytes_left > 0) {
        return true;
    }
    uint64_t hash = hash_stream_finish(sending->hash);
    sending->hash = NULL;
    return hash == sending->expected_hash;
}

/* Stores the bytes only if they have the object's hash. */
static bool put_stream(const struct archive_tree *tree, const struct archive_object *object,
                       object_source *source, void *context)
{
    char name[ARCHIVE_NAME_BYTES];
    struct sending sending = {hash_stream_create(0), source, context, object->size, object->hash};
    enum store_outcome outcome =
        object_store_put(tree->archive->store, archive_tree_name(tree, object, name), object->size,
                         read_checked, &sending);
    if (sending.hash != NULL) {
        (void)hash_stream_finish(sending.hash);
    }
    return archive_check(tree->archive, outcome);
}

struct compressing {
    struct store_compressor *compressor;
    struct slice rest;
};

static bool read_compressed(void *context, uint8_t *out, size_t size)
{
    struct compressing *compressing = context;
    struct slice *rest = &compressing->rest;
    while (size > 0 && (rest->size > 0 ||
                        (store_compressor_next(compressing->compressor, rest) && rest->size > 0))) {
        const size_t some = min_u64(size, rest->size);
        memcpy(out, rest->bytes, some);
        *rest = slice_of(rest->bytes + some, rest->size - some);
        out += some;
        size -= some;
    }
    return size == 0;
}

bool archive_tree_put_large(const struct archive_tree *tree, struct archive_object *object,
                            object_source *source, void *const contexts[2])
{
    const struct archive_object plain = *object;
    const uint64_t size = plain.size;
    struct store_compressor *compressor = store_compressor_create(size, source, contexts[0]);
    struct hash_stream *hash = hash_stream_create(0);
    struct slice part = ARCHIVE_COMPRESSED;
    bool is_read = true;
    for (object->size = 0; is_read && part.size > 0;) {
        hash_stream_add(hash, part);
        object->size += part.size;
        is_read = store_compressor_next(compressor, &part);
    }
    object->hash = hash_stream_finish(hash);
    store_compressor_destroy(compressor);
    if (!is_read) {
        return archive_fail(tree->archive, STORE_STOPPED, "the source of an upload has failed");
    }
    if (size > contents_bytes_max(tree, object)) {
        *object = plain;
        return put_stream(tree, object, source, contexts[1]);
    }
    struct compressing compressing = {store_compressor_create(size, source, contexts[1]),
                                      ARCHIVE_COMPRESSED};
    const bool is_put = put_stream(tree, object, read_compressed, &compressing);
    store_compressor_destroy(compressing.compressor);
    return is_put;
}

/* ---- Reading ---- */

struct receiving {
    const struct archive_object *object;
    uint64_t bytes_max; /* of the contents of a compressed object */
    object_sink *sink;
    void *context;
    struct hash_stream *hash;
    uint64_t size;
    size_t matched; /* of ARCHIVE_COMPRESSED, and held back */
    bool is_plain;
    bool is_stopped; /* by the sink */
    struct store_expander *expander;
};

static bool pass_on(void *context, struct slice bytes)
{
    struct receiving *receiving = context;
    receiving->is_stopped =
        receiving->sink != NULL && bytes.size > 0 && !receiving->sink(receiving->context, bytes);
    return !receiving->is_stopped;
}

static bool take_stored(void *context, struct slice bytes)
{
    struct receiving *receiving = context;
    const struct slice magic = ARCHIVE_COMPRESSED;
    hash_stream_add(receiving->hash, bytes);
    receiving->size += bytes.size;
    if (receiving->size > receiving->object->size) {
        return false;
    }
    while (!receiving->is_plain && receiving->expander == NULL && bytes.size > 0) {
        if (bytes.bytes[0] != magic.bytes[receiving->matched]) {
            receiving->is_plain = true;
            return pass_on(receiving, slice_of(magic.bytes, receiving->matched)) &&
                   pass_on(receiving, bytes);
        }
        bytes = slice_of(bytes.bytes + 1, bytes.size - 1);
        if (++receiving->matched == magic.size) {
            receiving->expander = store_expander_create(receiving->bytes_max, pass_on, receiving);
        }
    }
    return receiving->expander == NULL ? pass_on(receiving, bytes)
                                       : store_expander_feed(receiving->expander, bytes);
}

static bool get_object(const struct archive_tree *tree, const struct archive_object *object,
                       object_sink *sink, void *context)
{
    char name[ARCHIVE_NAME_BYTES];
    struct receiving receiving = {.object = object,
                                  .bytes_max = contents_bytes_max(tree, object),
                                  .sink = sink,
                                  .context = context,
                                  .hash = hash_stream_create(0)};
    const enum store_outcome outcome = archive_downloads_get(tree, object, take_stored, &receiving);
    (void)archive_tree_name(tree, object, name);
    const uint64_t hash = hash_stream_finish(receiving.hash);
    const enum store_expansion expansion =
        receiving.expander == NULL ? STORE_EXPANDED : store_expander_end(receiving.expander);
    const bool is_whole = outcome == STORE_OK || receiving.size >= object->size;
    if (receiving.is_stopped || (outcome != STORE_OK && outcome != STORE_STOPPED)) {
        return archive_check(tree->archive, outcome);
    }
    if (is_whole && (hash != object->hash || receiving.size != object->size)) {
        return archive_damaged(tree->archive, name,
                               "does not match the hash in its name, so it is truncated, altered "
                               "or a foreign object");
    }
    if (expansion == STORE_EXPANSION_TOO_LARGE) {
        char what[96];
        (void)snprintf(what, sizeof(what), "is damaged: it would expand to over %" PRIu64 " bytes",
                       receiving.bytes_max);
        return archive_damaged(tree->archive, name, what);
    }
    if (expansion == STORE_EXPANSION_MALFORMED ||
        (outcome == STORE_OK && expansion != STORE_EXPANDED)) {
        return archive_damaged(tree->archive, name, "is damaged: it cannot be decompressed");
    }
    return archive_check(tree->archive, outcome);
}

static void prefetch_objects(const struct archive_tree *tree, const struct archive_object *objects,
                             uint32_t at, uint32_t end, uint32_t *announced)
{
    uint64_t bytes = 0;
    for (uint32_t i = at + 1; i < end && i - at <= AHEAD_OBJECTS; i++) {
        char name[ARCHIVE_NAME_BYTES];
        if (objects[i].size > tree->archive->ahead_bytes - bytes) {
            break;
        }
        bytes += objects[i].size;
        if (i >= *announced && !archive_downloads_have(tree->archive, &objects[i])) {
            store_prefetch_announce(tree->archive->prefetch,
                                    archive_tree_name(tree, &objects[i], name), objects[i].size);
        }
        *announced = max_u32(*announced, i + 1);
    }
}

/* ---- The host ---- */

static enum store_outcome list_children(struct archive *archive,
                                        const struct object_listing *listing)
{
    return store_prefetch_list(archive->prefetch, listing);
}

static enum store_outcome remove_objects(struct archive *archive, const char *const *names,
                                         uint32_t count)
{
    return object_store_delete(archive->store, names, count);
}

static enum store_outcome abort_uploads(struct archive *archive, const char *folder,
                                        uint64_t age_seconds)
{
    return object_store_abort_uploads(archive->store, folder, age_seconds);
}

static const char *last_error(const struct archive *archive)
{
    return object_store_error(archive->store);
}

static void print_line(struct archive *archive, enum archive_stream stream, const char *line)
{
    (void)archive;
    (void)fputs(line, stream == ARCHIVE_OUTPUT ? stdout : stderr);
}

static void list_ahead(struct archive *archive, const char *folder)
{
    if (folder == NULL) {
        store_prefetch_forget_folders(archive->prefetch);
    } else {
        store_prefetch_announce(archive->prefetch, folder, 0);
    }
}

static void show_step(const char *step)
{
    if (step == NULL) {
        archive_progress_hide();
    } else {
        archive_progress_begin(0, "%s", step);
    }
}

const struct archive_host archive_store_host = {
    .put = put_object,
    .get = get_object,
    .list = list_children,
    .remove = remove_objects,
    .abort_uploads = abort_uploads,
    .error = last_error,
    .print = print_line,
    .prefetch = prefetch_objects,
    .list_ahead = list_ahead,
    .show_step = show_step,
    .add_progress = archive_progress_add,
};
