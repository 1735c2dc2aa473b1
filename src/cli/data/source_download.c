/* source_download.c -- see source_download.h. */
#include "cli/data/source_download.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "archive/archive_tree.h"
#include "base/hash.h"
#include "cli/archive/archive.h"
#include "cli/data/ctl_data.h"
#include "cli/data/ctl_parts.h"
#include "cli/data/encrypted_backup.h"
#include "cli/replay/backup_time.h"
#include "cli/store/store_zstd.h"

#define DAMAGED "is truncated or damaged; download it again, or use another backup"

struct download {
    const char *path;
    const char *name;
    const char *out;
    struct archive archive;       /* only for its key, and to name the object */
    struct archive_object object; /* unpack sets the hash and the size */
};

struct unpacking {
    FILE *file;
    int error; /* an errno of writing */
    struct hash_stream *hash;
    uint64_t size;
    uint64_t bytes_max;
    struct store_expander *expander; /* NULL: the backup is not compressed */
    bool has_written;
    bool is_other_object;
};

static enum ctl_exit complain(const struct download *download, const char *what,
                              enum ctl_exit answer)
{
    (void)fprintf(stderr, "quorumctl: %s %s\n", download->name, what);
    return answer;
}

static bool write_contents(void *context, struct slice bytes)
{
    struct unpacking *unpacking = context;
    unpacking->is_other_object = !unpacking->has_written && bytes.size > strlen(ARCHIVE_MAGIC) &&
                                 memcmp(bytes.bytes, ARCHIVE_MAGIC, strlen(ARCHIVE_MAGIC)) == 0;
    unpacking->has_written = true;
    if (fwrite(bytes.bytes, 1, bytes.size, unpacking->file) != bytes.size) {
        unpacking->error = errno;
    }
    return unpacking->error == 0 && !unpacking->is_other_object;
}

static bool take_stored(void *context, struct slice bytes)
{
    struct unpacking *unpacking = context;
    const struct slice magic = ARCHIVE_COMPRESSED;
    const bool is_first = unpacking->size == 0;
    hash_stream_add(unpacking->hash, bytes);
    unpacking->size += bytes.size;
    if (is_first && bytes.size < magic.size) {
        return false;
    }
    if (is_first && memcmp(bytes.bytes, magic.bytes, magic.size) == 0) {
        unpacking->expander = store_expander_create(unpacking->bytes_max, write_contents, context);
        bytes = slice_of(bytes.bytes + magic.size, bytes.size - magic.size);
    }
    return unpacking->expander == NULL ? write_contents(context, bytes)
                                       : store_expander_feed(unpacking->expander, bytes);
}

/* object_name is as for object_store_get_file. damage is the message about a damaged file. */
static enum ctl_exit unpack(struct download *download, const char *object_name, const char *damage)
{
    struct object_store *store = download->archive.store;
    struct stat status;
    const uint64_t size = stat(download->path, &status) == 0 ? (uint64_t)status.st_size : 0;
    struct unpacking unpacking = {.hash = hash_stream_create(0),
                                  .bytes_max =
                                      ARCHIVE_CONTENTS_BYTES + ARCHIVE_BACKUP_RATIO_MAX * size};
    unpacking.file = fopen(download->out, "we");
    const enum store_outcome outcome =
        unpacking.file == NULL
            ? STORE_STOPPED
            : object_store_get_file(store, download->path, object_name, take_stored, &unpacking);
    if (unpacking.file == NULL || fclose(unpacking.file) != 0) {
        unpacking.error = errno;
    }
    download->object.hash = hash_stream_finish(unpacking.hash);
    download->object.size = unpacking.size;
    const bool is_whole = unpacking.expander == NULL
                              ? unpacking.has_written
                              : store_expander_end(unpacking.expander) == STORE_EXPANDED;
    if (unpacking.error != 0) {
        (void)fprintf(
            stderr, "quorumctl: cannot unpack %s to %s: %s; free disk space, or use another disk\n",
            download->name, download->out, strerror(unpacking.error));
        return CTL_FAILED;
    }
    if (unpacking.is_other_object) {
        return complain(download,
                        "is a part of an archive, and not a backup; download an object of the "
                        "folder 'backups', or the whole archive",
                        CTL_FAILED);
    }
    if (outcome == STORE_REFUSED) {
        return complain(download, object_store_error(store), CTL_FAILED);
    }
    return outcome == STORE_OK && is_whole ? CTL_OK : complain(download, damage, CTL_NO);
}

/* Encryption binds an object to its name, which a download loses. The name follows from the
 * contents, so the file is decrypted twice: to learn the name, and then with authentication. */
static enum ctl_exit authenticate(struct download *download)
{
    struct archive_object *object = &download->object;
    struct ctl_parts *parts = NULL;
    struct backup_time time;
    enum result result = backup_time_read(download->out, &time);
    result = result == RESULT_OK ? ctl_parts_open(download->out, &parts) : result;
    if (result != RESULT_OK) {
        return result == RESULT_CORRUPT ? complain(download, DAMAGED, CTL_NO)
                                        : ctl_data_exit(result);
    }
    memcpy(download->archive.cluster.bytes, parts->dbs[0].meta.configuration.cluster_id,
           RAFT_CLUSTER_ID_BYTES);
    ctl_parts_close(parts);

    /* Version 0.4.0 used the time of the upload, which only the file's name can supply. */
    const struct archive_tree tree = archive_tree_of(&download->archive, ARCHIVE_BACKUPS, NULL);
    const char *file_name = basename(download->name);
    char name[ARCHIVE_NAME_BYTES];
    object->key = strtoull(file_name, NULL, 10);
    object->detail = object->size;
    if (strstr(file_name, basename(archive_tree_name(&tree, object, name))) == NULL) {
        object->key = time.time_ms > 0 ? (uint64_t)time.time_ms : 1;
        object->detail = time.index;
    }
    return unpack(download, archive_tree_name(&tree, object, name),
                  DAMAGED ". If version 0.4.0 has encrypted it, the file needs the name that it "
                          "has in the bucket");
}

enum ctl_exit source_download_unpack(const char *path, const char *name, const char *key_file,
                                     const char *out)
{
    if (encrypted_backup_check_key(key_file) != CTL_OK) {
        return CTL_FAILED;
    }
    if (key_file != NULL && encrypted_backup_is_at(path, key_file)) {
        return encrypted_backup_read(path, name, key_file, out);
    }
    const struct archive_source place = {.location = ".", .key_file = key_file};
    struct download download = {.path = path, .name = name, .out = out};
    enum ctl_exit answer = archive_open(&download.archive, &place, NULL)
                               ? unpack(&download, NULL, DAMAGED)
                               : archive_complain(&download.archive);
    if (answer == CTL_OK && key_file != NULL) {
        answer = authenticate(&download);
    }
    archive_close(&download.archive);
    return answer;
}
