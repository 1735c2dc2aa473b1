/* archive.c -- see archive.h. */
#include "archive/archive.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "archive/log_time.h"
#include "base/mem.h"

#define MAGIC SLICE_LITERAL(ARCHIVE_MAGIC)
#define DAMAGE_REMEDY                                                                              \
    "; repair that from a copy of the archive, or use a time that quorumctl verify lists as "      \
    "restorable"

enum { FORMAT = 1 };

/* ---- Failures ---- */

bool archive_check(struct archive *archive, enum store_outcome outcome)
{
    return outcome == STORE_OK ||
           archive_fail(archive, outcome, "%s", archive->host->error(archive));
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

/* ---- The beginning of an object ---- */

void archive_put_header(const struct archive *archive, char kind, struct buf *out)
{
    buf_append_slice(out, MAGIC);
    bytes_put_u8(out, FORMAT);
    bytes_put_u8(out, (uint8_t)kind);
    shard_id_encode(&archive->cluster, out);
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
    return kind == ARCHIVE_ID_KIND || shard_id_equals(&cluster, &archive->cluster) ||
           archive_damaged(archive, name, "belongs to another cluster");
}

/* ---- Folders ---- */

void archive_folder(const struct archive *archive, const struct archive_group *group,
                    char out[ARCHIVE_FOLDER_BYTES])
{
    int size = snprintf(out, ARCHIVE_FOLDER_BYTES, ARCHIVE_CLUSTER_PREFIX "%.32s/",
                        archive_id_text(&archive->cluster).text);
    if (group != NULL) {
        (void)snprintf(out + size, ARCHIVE_FOLDER_BYTES - (size_t)size, "shard-%02u-%.32s/",
                       group->number, archive_id_text(&group->id).text);
    }
}

static bool add_group(struct archive_groups *groups, uint32_t number, const char *rest)
{
    struct archive_group group = {.number = number};
    if (archive_id_parse(rest, &group.id) && strcmp(rest + ARCHIVE_ID_DIGITS, "/") == 0) {
        groups->items = mem_grow(groups->items, groups->count, &groups->capacity, sizeof(group));
        groups->items[groups->count++] = group;
    }
    return true;
}

static bool visit_cluster(void *context, const char *child, uint64_t bytes)
{
    (void)bytes;
    const size_t size = strlen(ARCHIVE_CLUSTER_PREFIX);
    return strncmp(child, ARCHIVE_CLUSTER_PREFIX, size) != 0 || add_group(context, 0, child + size);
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
    return archive_check(archive, archive->host->list(archive, &listing));
}

bool archive_list_groups(struct archive *archive, struct archive_groups *out)
{
    char folder[ARCHIVE_FOLDER_BYTES];
    const struct object_listing listing = {folder, NULL, visit_group, out};
    archive_folder(archive, NULL, folder);
    *out = (struct archive_groups){0};
    return archive_check(archive, archive->host->list(archive, &listing));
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
    for (size_t i = 0; i < sizeof(id->bytes); i++) {
        buf_append_format(&bytes, "%02x", id->bytes[i]);
    }
    return take_text(&bytes);
}

bool archive_id_parse(const char *text, struct shard_id *out)
{
    if (strspn(text, "0123456789abcdef") != ARCHIVE_ID_DIGITS) {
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
    log_time_put_date(&bytes, unix_ms);
    struct archive_text out = take_text(&bytes);
    char *space = strchr(out.text, ' ');
    if (space != NULL) {
        *space = 'T';
    }
    return out;
}

void archive_print(struct archive *archive, enum archive_stream stream, const char *format, ...)
{
    char line[ARCHIVE_ERROR_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    archive->host->print(archive, stream, line);
}
