/* archive.c -- see archive.h. */
#include "cli/archive/archive.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>

#include "archive/archive_tree.h"
#include "base/mem.h"
#include "cli/archive/archive_contents.h"

#define ID_REMEDY "restore and export work without it, and quorumctl backup --to writes it again"

enum { ID_OBJECT_BYTES_MAX = 4096, KEY_TESTS = 3 };
enum { AHEAD_BYTES = 48 << 20 };

bool archive_open(struct archive *archive, const struct archive_source *source,
                  bool (*is_stopping)(void))
{
    const struct object_store_options options = {source->location, source->key_file, is_stopping,
                                                 source->fails_fast};
    *archive = (struct archive){
        .host = &archive_store_host, .location = source->location, .ahead_bytes = AHEAD_BYTES};
    const enum store_outcome outcome = object_store_open(&options, &archive->store);
    archive->prefetch = store_prefetch_create(archive->store, 2 * (uint64_t)AHEAD_BYTES);
    return archive_check(archive, outcome);
}

void archive_close(struct archive *archive)
{
    store_prefetch_destroy(archive->prefetch);
    archive->prefetch = NULL;
    object_store_close(archive->store);
    archive->store = NULL;
}

/* Returns the last part of the location if that is the name of a cluster's folder, or NULL. */
static const char *find_cluster_folder(const char *location)
{
    const size_t size = strlen(ARCHIVE_CLUSTER_PREFIX) + ARCHIVE_ID_DIGITS;
    size_t end = strlen(location);
    struct shard_id id;
    while (end > 0 && location[end - 1] == '/') {
        end--;
    }
    if (end < size || (end > size && location[end - size - 1] != '/')) {
        return NULL;
    }
    const char *name = location + end - size;
    return strncmp(name, ARCHIVE_CLUSTER_PREFIX, strlen(ARCHIVE_CLUSTER_PREFIX)) == 0 &&
                   archive_id_parse(name + strlen(ARCHIVE_CLUSTER_PREFIX), &id)
               ? name
               : NULL;
}

static bool is_folder_of_archive(const char *location)
{
    char path[PATH_MAX];
    struct stat status;
    (void)snprintf(path, sizeof(path), "%s/../" ARCHIVE_ID_NAME, location);
    return find_cluster_folder(location) != NULL && stat(path, &status) == 0;
}

bool archive_is_at(const char *location)
{
    struct stat status;
    if (object_store_is_url(location) || is_folder_of_archive(location)) {
        return true;
    }
    if (stat(location, &status) != 0 || !S_ISDIR(status.st_mode)) {
        return false;
    }
    struct archive archive;
    struct archive_groups clusters = {0};
    uint64_t id;
    bool is_archive =
        archive_open(&archive, &(struct archive_source){.location = location}, NULL) &&
        (archive_read_id(&archive, &id) || archive.outcome == STORE_DAMAGED ||
         (archive_list_clusters(&archive, &clusters) && clusters.count > 0));
    mem_free(clusters.items);
    archive_close(&archive);
    return is_archive;
}

enum ctl_exit archive_complain(const struct archive *archive)
{
    (void)fflush(stdout);
    (void)fprintf(stderr, "quorumctl: %s\n", archive->error);
    return archive_is_damaged(archive) ? CTL_NO : CTL_FAILED;
}

/* ---- The ID ---- */

/* The usual remedies do not apply to the ID. An error about the key stays as it is. */
static bool explain_id(struct archive *archive)
{
    const char *slash = slice_ends_with(slice_of_string(archive->location), "/") ? "" : "/";
    if (archive->outcome == STORE_MISSING) {
        return archive_fail(archive, STORE_MISSING,
                            "%s%s" ARCHIVE_ID_NAME " is missing. It holds no data: " ID_REMEDY,
                            archive->location, slash);
    }
    if (archive->error[archive->cause_size] != '\0' ||
        strstr(archive->error, ARCHIVE_ID_NAME " is damaged") != NULL) {
        return archive_fail(archive, STORE_DAMAGED,
                            "%s%s" ARCHIVE_ID_NAME " is truncated or altered. It holds no data, so "
                            "delete it: " ID_REMEDY,
                            archive->location, slash);
    }
    return false;
}

bool archive_read_id(struct archive *archive, uint64_t *id)
{
    struct buf bytes = {0};
    bool is_read = archive_check(archive, object_store_get_bytes(archive->store, ARCHIVE_ID_NAME,
                                                                 ID_OBJECT_BYTES_MAX, &bytes));
    struct bytes_reader reader = bytes_reader_of(buf_slice(&bytes));
    is_read = is_read && archive_get_header(archive, ARCHIVE_ID_NAME, ARCHIVE_ID_KIND, &reader);
    *id = bytes_get_u64(&reader);
    buf_deinit(&bytes);
    return (is_read && (*id != 0 || archive_damaged(archive, ARCHIVE_ID_NAME, "is truncated"))) ||
           explain_id(archive);
}

/* Without the ID, another object has to show that the key is right: one that is readable will do.
 * If there is no set or backup, nothing can be restored, so any key is right. */
static bool test_key(struct archive *archive, const struct archive_groups *clusters)
{
    static const enum archive_kind kinds[] = {ARCHIVE_SETS, ARCHIVE_BACKUPS};
    const struct shard_id own = archive->cluster;
    bool is_read = false;
    bool has_failed = false;
    for (uint32_t i = 0; i < 2 * clusters->count && !is_read; i++) {
        struct archive_object object = {.key = UINT64_MAX};
        archive->cluster = clusters->items[i % clusters->count].id;
        const struct archive_tree tree = archive_tree_of(archive, kinds[i / clusters->count], NULL);
        for (int tries = 0; tries < KEY_TESTS && object.key != 0 && !is_read; tries++) {
            const bool is_listed = archive_tree_find_last(&tree, object.key - 1, &object);
            is_read = object.key != 0 && archive_tree_get(&tree, &object, NULL, NULL);
            has_failed |= !is_listed || object.key != 0;
        }
    }
    archive->cluster = own;
    return is_read || !has_failed;
}

static bool draw_id(struct archive *archive, uint64_t *id)
{
    struct archive_groups clusters;
    bool is_listed = archive_list_clusters(archive, &clusters) && test_key(archive, &clusters);
    mem_free(clusters.items);
    archive->has_replaced_id = is_listed && clusters.count > 0;
    if (is_listed && getrandom(id, sizeof(*id), 0) != sizeof(*id)) {
        return archive_fail(archive, STORE_REFUSED, "cannot get random numbers");
    }
    *id = *id >> 1 | 1; /* The node's log stores it as a positive number. */
    return is_listed;
}

bool archive_settle_id(struct archive *archive, uint64_t *id)
{
    return (archive_read_id(archive, id) ||
            (archive->outcome == STORE_MISSING && draw_id(archive, id))) &&
           archive_put_id(archive, id);
}

/* A store need not write an object that exists, so the name is new. Only a refusal is a failure:
 * on a full disk, the archiver must start in order to delete old objects. */
static bool test_writing(struct archive *archive)
{
    struct timespec now;
    char name[64];
    (void)clock_gettime(CLOCK_REALTIME, &now);
    (void)snprintf(name, sizeof(name), "write-test-%lld.%09ld", (long long)now.tv_sec, now.tv_nsec);
    const enum store_outcome outcome =
        object_store_put_bytes(archive->store, name, SLICE_LITERAL(ARCHIVE_MAGIC));
    if (outcome == STORE_OK) {
        /* A bucket may forbid deletions, and readers ignore the object. */
        (void)!object_store_delete(archive->store, (const char *[]){name}, 1);
    }
    return outcome != STORE_REFUSED || archive_check(archive, outcome);
}

bool archive_prepare_writing(struct archive *archive, uint64_t *id)
{
    return (archive_read_id(archive, id)
                ? test_writing(archive)
                : archive->outcome == STORE_MISSING && draw_id(archive, id)) &&
           archive_put_id(archive, id);
}

bool archive_try_writing(struct archive *archive)
{
    uint64_t id;
    return (archive_read_id(archive, &id) ||
            (archive->outcome == STORE_MISSING && draw_id(archive, &id))) &&
           test_writing(archive);
}

bool archive_put_id(struct archive *archive, uint64_t *id)
{
    struct buf bytes = {0};
    archive_put_header(&(struct archive){.cluster = {{0}}}, ARCHIVE_ID_KIND, &bytes);
    bytes_put_u64(&bytes, *id);
    enum store_outcome outcome =
        object_store_put_bytes(archive->store, ARCHIVE_ID_NAME, buf_slice(&bytes));
    buf_deinit(&bytes);
    /* Another archiver may have been first. */
    return (outcome == STORE_DIFFERENT || archive_check(archive, outcome)) &&
           archive_read_id(archive, id);
}

/* ---- Folders ---- */

struct folder {
    struct object_store *store;
    const char *name;
};

/* Whether the child is a folder that certainly has no object at any depth. */
static bool is_empty_folder(void *context, const char *child, uint64_t bytes)
{
    (void)bytes;
    const struct folder *parent = context;
    char name[4 * ARCHIVE_FOLDER_BYTES];
    struct folder folder = {parent->store, name};
    const struct object_listing listing = {name, NULL, is_empty_folder, &folder};
    return slice_ends_with(slice_of_string(child), "/") &&
           snprintf(name, sizeof(name), "%s%s", parent->name, child) < (int)sizeof(name) &&
           object_store_list(parent->store, &listing) == STORE_OK;
}

/* With versioning, MinIO lists a folder until the versions of its deleted objects expire. The last
 * cluster is not examined, because its reader reports what is missing. */
static void omit_removed_clusters(struct archive *archive, struct archive_groups *clusters)
{
    for (uint32_t i = clusters->count; clusters->count > 1 && i-- > 0;) {
        struct archive_group *cluster = &clusters->items[i];
        char name[ARCHIVE_FOLDER_BYTES];
        (void)snprintf(name, sizeof(name), ARCHIVE_CLUSTER_PREFIX "%.32s/",
                       archive_id_text(&cluster->id).text);
        if (is_empty_folder(&(struct folder){archive->store, ""}, name, 0)) {
            clusters->count--;
            memmove(cluster, cluster + 1, (clusters->count - i) * sizeof(*cluster));
        }
    }
}

bool archive_find_clusters(struct archive *archive, const char *prefix, struct archive_groups *out)
{
    uint64_t id;
    *out = (struct archive_groups){0};
    if ((!archive_read_id(archive, &id) && archive->outcome != STORE_MISSING) ||
        !archive_list_clusters(archive, out)) {
        return false;
    }
    uint32_t listed = out->count;
    out->count = 0;
    for (uint32_t i = 0; i < listed; i++) {
        if (prefix == NULL ||
            strncasecmp(archive_id_text(&out->items[i].id).text, prefix, strlen(prefix)) == 0) {
            out->items[out->count++] = out->items[i];
        }
    }
    omit_removed_clusters(archive, out);
    const char *folder = find_cluster_folder(archive->location);
    if (listed == 0 && folder != NULL) {
        const int size = (int)(folder - archive->location);
        return archive_fail(archive, STORE_REFUSED,
                            "%s is one cluster's folder in an archive; name the archive instead: "
                            "%.*s --cluster %.32s",
                            archive->location, size == 0 ? 1 : size,
                            size == 0 ? "." : archive->location,
                            folder + strlen(ARCHIVE_CLUSTER_PREFIX));
    }
    if (listed == 0) {
        return archive_fail(archive, STORE_REFUSED,
                            "%s holds no archived cluster; give the location that quorumctl backup "
                            "--to has written",
                            archive->location);
    }
    return out->count > 0 ||
           archive_fail(archive, STORE_REFUSED,
                        "%s has no cluster %s; quorumctl verify lists the clusters of an archive",
                        archive->location, prefix);
}
