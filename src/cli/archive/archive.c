/* archive.c -- see archive.h. */
#include "cli/archive/archive.h"

#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>

#include "base/mem.h"
#include "cli/archive/archive_tree.h"
#include "cli/ctl_text.h"

#define MAGIC SLICE_LITERAL(ARCHIVE_MAGIC)
#define CLUSTER_PREFIX "cluster-"
#define DAMAGE_REMEDY                                                                              \
    "; repair that from a copy of the archive, or use a time that quorumctl verify lists as "      \
    "restorable"

#define ID_REMEDY "restore and export work without it, and quorumctl backup --to writes it again"

enum { FORMAT = 1, KIND_ID = 'a', ID_OBJECT_BYTES_MAX = 4096, ID_DIGITS = 32, KEY_TESTS = 3 };
enum { AHEAD_BYTES = 48 << 20 };

bool archive_open(struct archive *archive, const struct archive_source *source,
                  bool (*is_stopping)(void))
{
    const struct object_store_options options = {source->location, source->key_file, is_stopping,
                                                 source->fails_fast};
    *archive = (struct archive){.location = source->location, .ahead_bytes = AHEAD_BYTES};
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
    const size_t size = strlen(CLUSTER_PREFIX) + ID_DIGITS;
    size_t end = strlen(location);
    struct shard_id id;
    while (end > 0 && location[end - 1] == '/') {
        end--;
    }
    if (end < size || (end > size && location[end - size - 1] != '/')) {
        return NULL;
    }
    const char *name = location + end - size;
    return strncmp(name, CLUSTER_PREFIX, strlen(CLUSTER_PREFIX)) == 0 &&
                   archive_id_parse(name + strlen(CLUSTER_PREFIX), &id)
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

/* ---- Failures ---- */

bool archive_check(struct archive *archive, enum store_outcome outcome)
{
    return outcome == STORE_OK ||
           archive_fail(archive, outcome, "%s", object_store_error(archive->store));
}

bool archive_fail(struct archive *archive, enum store_outcome outcome, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(archive->error, sizeof(archive->error), format, arguments);
    va_end(arguments);
    archive->outcome = outcome;
    archive->cause_size = (int)strlen(archive->error);
    return false;
}

bool archive_damaged(struct archive *archive, const char *name, const char *what)
{
    bool has_slash = slice_ends_with(slice_of_string(archive->location), "/");
    (void)archive_fail(archive, STORE_DAMAGED, "%s%s%s %s", archive->location, has_slash ? "" : "/",
                       name, what);
    (void)snprintf(archive->error + archive->cause_size,
                   sizeof(archive->error) - (size_t)archive->cause_size, DAMAGE_REMEDY);
    return false;
}

bool archive_is_damaged(const struct archive *archive)
{
    return archive->outcome == STORE_MISSING || archive->outcome == STORE_DAMAGED ||
           archive->outcome == STORE_DIFFERENT;
}

enum ctl_exit archive_complain(const struct archive *archive)
{
    (void)fflush(stdout);
    (void)fprintf(stderr, "quorumctl: %s\n", archive->error);
    return archive_is_damaged(archive) ? CTL_NO : CTL_FAILED;
}

/* ---- The beginning of an object ---- */

static void put_header(const struct shard_id *cluster, char kind, struct buf *out)
{
    buf_append_slice(out, MAGIC);
    bytes_put_u8(out, FORMAT);
    bytes_put_u8(out, (uint8_t)kind);
    shard_id_encode(cluster, out);
}

void archive_put_header(const struct archive *archive, char kind, struct buf *out)
{
    put_header(&archive->cluster, kind, out);
}

bool archive_get_header(struct archive *archive, const char *name, char kind,
                        struct bytes_reader *reader)
{
    struct shard_id cluster;
    bool has_magic = slice_equals(bytes_get_bytes(reader, MAGIC.size), MAGIC);
    uint8_t format = bytes_get_u8(reader);
    if (has_magic && format > FORMAT) {
        return archive_fail(archive, STORE_REFUSED,
                            "%s in %s has format version %u, which this quorumctl does not know; "
                            "use the version that wrote it",
                            name, archive->location, format);
    }
    bool is_kind = bytes_get_u8(reader) == (uint8_t)kind;
    shard_id_decode(reader, &cluster);
    if (!has_magic || !is_kind || reader->bad) {
        return archive_damaged(archive, name, "is truncated, or is another kind of file");
    }
    return kind == KIND_ID || shard_id_equals(&cluster, &archive->cluster) ||
           archive_damaged(archive, name, "belongs to another cluster");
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
    is_read = is_read && archive_get_header(archive, ARCHIVE_ID_NAME, KIND_ID, &reader);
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
    const enum store_outcome outcome = object_store_put_bytes(archive->store, name, MAGIC);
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

bool archive_put_id(struct archive *archive, uint64_t *id)
{
    struct buf bytes = {0};
    put_header(&(struct shard_id){{0}}, KIND_ID, &bytes);
    bytes_put_u64(&bytes, *id);
    enum store_outcome outcome =
        object_store_put_bytes(archive->store, ARCHIVE_ID_NAME, buf_slice(&bytes));
    buf_deinit(&bytes);
    /* Another archiver may have been first. */
    return (outcome == STORE_DIFFERENT || archive_check(archive, outcome)) &&
           archive_read_id(archive, id);
}

/* ---- Folders ---- */

void archive_folder(const struct archive *archive, const struct archive_group *group,
                    char out[ARCHIVE_FOLDER_BYTES])
{
    int size = snprintf(out, ARCHIVE_FOLDER_BYTES, CLUSTER_PREFIX "%.32s/",
                        archive_id_text(&archive->cluster).text);
    if (group != NULL) {
        (void)snprintf(out + size, ARCHIVE_FOLDER_BYTES - (size_t)size, "shard-%02u-%.32s/",
                       group->number, archive_id_text(&group->id).text);
    }
}

static bool add_group(struct archive_groups *groups, uint32_t number, const char *rest)
{
    struct archive_group group = {.number = number};
    if (archive_id_parse(rest, &group.id) && strcmp(rest + ID_DIGITS, "/") == 0) {
        groups->items = mem_grow(groups->items, groups->count, &groups->capacity, sizeof(group));
        groups->items[groups->count++] = group;
    }
    return true;
}

static bool visit_cluster(void *context, const char *child, uint64_t bytes)
{
    (void)bytes;
    const size_t size = strlen(CLUSTER_PREFIX);
    return strncmp(child, CLUSTER_PREFIX, size) != 0 || add_group(context, 0, child + size);
}

static bool visit_group(void *context, const char *child, uint64_t bytes)
{
    (void)bytes;
    const size_t size = strlen("shard-");
    if (strncmp(child, "shard-", size) != 0 || strspn(child + size, "0123456789") != 2) {
        return true;
    }
    char *rest;
    unsigned long number = strtoul(child + size, &rest, 10);
    return number >= LIMIT_SHARDS || *rest != '-' || add_group(context, (uint32_t)number, rest + 1);
}

bool archive_list_clusters(struct archive *archive, struct archive_groups *out)
{
    const struct object_listing listing = {"", NULL, visit_cluster, out};
    *out = (struct archive_groups){0};
    return archive_check(archive, object_store_list(archive->store, &listing));
}

bool archive_list_groups(struct archive *archive, struct archive_groups *out)
{
    char folder[ARCHIVE_FOLDER_BYTES];
    const struct object_listing listing = {folder, NULL, visit_group, out};
    archive_folder(archive, NULL, folder);
    *out = (struct archive_groups){0};
    return archive_check(archive, object_store_list(archive->store, &listing));
}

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
        (void)snprintf(name, sizeof(name), CLUSTER_PREFIX "%.32s/",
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
                            size == 0 ? "." : archive->location, folder + strlen(CLUSTER_PREFIX));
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

/* ---- Texts ---- */

static struct archive_text take_text(struct buf *bytes)
{
    struct archive_text out;
    (void)snprintf(out.text, sizeof(out.text), "%.*s", (int)buf_size(bytes),
                   (const char *)buf_slice(bytes).bytes);
    buf_deinit(bytes);
    return out;
}

struct archive_text archive_id_text(const struct shard_id *id)
{
    struct buf bytes = {0};
    ctl_text_hex(&bytes, slice_of(id->bytes, sizeof(id->bytes)));
    return take_text(&bytes);
}

bool archive_id_parse(const char *text, struct shard_id *out)
{
    if (strspn(text, "0123456789abcdef") != ID_DIGITS) {
        return false;
    }
    for (size_t i = 0; i < sizeof(out->bytes); i++) {
        const char digits[] = {text[2 * i], text[2 * i + 1], '\0'};
        out->bytes[i] = (uint8_t)strtoul(digits, NULL, 16);
    }
    return true;
}

struct archive_text archive_time_text(int64_t unix_ms)
{
    struct buf bytes = {0};
    ctl_text_time(&bytes, unix_ms);
    struct archive_text out = take_text(&bytes);
    char *space = strchr(out.text, ' ');
    if (space != NULL) {
        *space = 'T';
    }
    return out;
}
