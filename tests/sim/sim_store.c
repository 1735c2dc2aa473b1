/* sim_store.c -- see sim_store.h. */
#include "sim/sim_store.h"

#include "base/hash.h"
#include "base/mem.h"

enum { READS_PER_CHANGE = 8 };

static struct sim_store *store_of(const struct archive *archive)
{
    return (struct sim_store *)(uintptr_t)archive->host;
}

static bool fails(struct sim_store *store, uint64_t rarity)
{
    const bool has_failed =
        store->fails_one_in != 0 && prng_below(store->prng, store->fails_one_in * rarity) == 0;
    store->failures += has_failed;
    return has_failed;
}

/* Finds the position of the first object that does not sort before the name. Returns whether it has
 * that name. */
static bool seek(const struct sim_store *store, const char *name, uint32_t *at)
{
    *at = 0;
    for (uint32_t end = store->count; *at < end;) {
        const uint32_t middle = (*at + end) / 2;
        if (strcmp(store->objects[middle].name, name) < 0) {
            *at = middle + 1;
        } else {
            end = middle;
        }
    }
    return *at < store->count && strcmp(store->objects[*at].name, name) == 0;
}

static void report_change(struct sim_store *store, const char *name)
{
    const uint64_t fails_one_in = store->fails_one_in;
    store->fails_one_in = 0;
    if (store->on_change != NULL) {
        store->on_change(store->context, name);
    }
    store->fails_one_in = fails_one_in;
}

static bool put_object(const struct archive_tree *tree, struct archive_object *object,
                       struct slice bytes, bool compresses)
{
    (void)compresses;
    struct sim_store *store = store_of(tree->archive);
    char name[ARCHIVE_NAME_BYTES];
    uint32_t at;
    object->hash = hash_bytes(0, bytes);
    object->size = bytes.size;
    const bool arrives = !fails(store, 2);
    if (arrives && !seek(store, archive_tree_name(tree, object, name), &at)) {
        store->objects =
            mem_grow(store->objects, store->count, &store->capacity, sizeof(*store->objects));
        struct sim_object *added = &store->objects[at];
        memmove(added + 1, added, (store->count++ - at) * sizeof(*added));
        *added = (struct sim_object){.name = mem_copy_string(name)};
        buf_append_slice(&added->bytes, bytes);
        report_change(store, name);
    }
    return archive_check(tree->archive, arrives && !fails(store, 2) ? STORE_OK : STORE_UNAVAILABLE);
}

static bool get_object(const struct archive_tree *tree, const struct archive_object *object,
                       object_sink *sink, void *context)
{
    struct sim_store *store = store_of(tree->archive);
    char name[ARCHIVE_NAME_BYTES];
    uint32_t at;
    if (fails(store, READS_PER_CHANGE)) {
        return archive_check(tree->archive, STORE_UNAVAILABLE);
    }
    if (!seek(store, archive_tree_name(tree, object, name), &at)) {
        return archive_fail(tree->archive, STORE_MISSING, "%s does not exist", name);
    }
    return sink == NULL || sink(context, buf_slice(&store->objects[at].bytes)) ||
           archive_check(tree->archive, STORE_STOPPED);
}

static enum store_outcome list_children(struct archive *archive,
                                        const struct object_listing *listing)
{
    struct sim_store *store = store_of(archive);
    const size_t prefix = strlen(listing->folder);
    char child[ARCHIVE_NAME_BYTES] = "";
    uint32_t at;
    (void)seek(store, listing->folder, &at);
    for (; at < store->count && strncmp(store->objects[at].name, listing->folder, prefix) == 0;
         at++) {
        const char *rest = store->objects[at].name + prefix;
        const size_t size = strcspn(rest, "/") + 1;
        if (strncmp(child, rest, size) == 0) {
            continue;
        }
        memcpy(child, rest, size);
        child[size] = '\0';
        if ((listing->after == NULL || strcmp(child, listing->after) > 0) &&
            !listing->visit(listing->context, child,
                            rest[size - 1] == '/' ? STORE_SIZE_UNKNOWN
                                                  : buf_size(&store->objects[at].bytes))) {
            return STORE_STOPPED;
        }
    }
    return fails(store, READS_PER_CHANGE) ? STORE_UNAVAILABLE : STORE_OK;
}

static void drop_object(struct sim_store *store, uint32_t at)
{
    struct sim_object *object = &store->objects[at];
    mem_free(object->name);
    buf_deinit(&object->bytes);
    memmove(object, object + 1, (--store->count - at) * sizeof(*object));
}

static enum store_outcome remove_objects(struct archive *archive, const char *const *names,
                                         uint32_t count)
{
    struct sim_store *store = store_of(archive);
    const char **left = memcpy(mem_alloc(count * sizeof(*left)), names, count * sizeof(*left));
    bool has_failed;
    while (!(has_failed = fails(store, 1)) && count > 0) {
        const char **name = &left[prng_below(store->prng, count)];
        uint32_t at;
        if (seek(store, *name, &at)) {
            drop_object(store, at);
            report_change(store, *name);
        }
        *name = left[--count];
    }
    mem_free(left);
    return has_failed ? STORE_UNAVAILABLE : STORE_OK;
}

/* A failed put leaves no unfinished upload here. */
static enum store_outcome abort_uploads(struct archive *archive, const char *folder,
                                        uint64_t age_seconds)
{
    (void)folder;
    (void)age_seconds;
    return fails(store_of(archive), READS_PER_CHANGE) ? STORE_UNAVAILABLE : STORE_OK;
}

static const char *last_error(const struct archive *archive)
{
    (void)archive;
    return "the simulated store has failed";
}

static void print_line(struct archive *archive, enum archive_stream stream, const char *line)
{
    if (stream == ARCHIVE_OUTPUT) {
        buf_append_slice(&store_of(archive)->output, slice_of_string(line));
    }
}

struct archive sim_store_init(struct sim_store *store, struct prng *prng)
{
    *store = (struct sim_store){.host = {.put = put_object,
                                         .get = get_object,
                                         .list = list_children,
                                         .remove = remove_objects,
                                         .abort_uploads = abort_uploads,
                                         .error = last_error,
                                         .print = print_line},
                                .prng = prng};
    return (struct archive){.host = &store->host, .location = "memory"};
}

void sim_store_deinit(struct sim_store *store)
{
    while (store->count > 0) {
        drop_object(store, store->count - 1);
    }
    mem_free(store->objects);
    buf_deinit(&store->output);
}
