/* archive_downloads.c -- see archive_downloads.h. */
#include "cli/archive/archive_downloads.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/mem.h"
#include "cli/ctl_scratch.h"
#include "cli/store/store_prefetch.h"
#include "storage/file/file_copy.h"

enum { PIECE_BYTES = 256 << 10, NAME_BYTES = 40, DIRECTORY_MODE = 0700, FILE_MODE = 0600 };

static char directory[PATH_MAX - NAME_BYTES]; /* empty: there is none */

void archive_downloads_begin(const char *parent)
{
    const int size = snprintf(directory, sizeof(directory), "%s/" ARCHIVE_DOWNLOADS_NAME, parent);
    if (size < 0 || (size_t)size >= sizeof(directory)) {
        directory[0] = '\0';
    }
    /* Through a symbolic link, decrypted copies would go elsewhere and stay there. */
    (void)unlink(directory);
}

void archive_downloads_end(bool keeps)
{
    const int descriptor =
        keeps ? -1 : open(directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (descriptor >= 0) {
        ctl_scratch_remove_in(descriptor, "");
        (void)close(descriptor);
    }
    (void)rmdir(directory);
    directory[0] = '\0';
}

/* False: the archive keeps no copies. */
static bool find_path(const struct archive *archive, const struct archive_object *object,
                      char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s/%016" PRIx64 "-%" PRIu64, directory, object->hash,
                   object->size);
    return archive->keeps_downloads && directory[0] != '\0';
}

bool archive_downloads_have(const struct archive *archive, const struct archive_object *object)
{
    char path[PATH_MAX];
    return find_path(archive, object, path) && object->size > 0 && file_bytes(path) == object->size;
}

static bool read_copy(const char *path, object_sink *sink, void *context)
{
    const int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    uint8_t *piece = mem_alloc(PIECE_BYTES);
    ssize_t size = -1;
    while (descriptor >= 0 && (size = read(descriptor, piece, PIECE_BYTES)) > 0 &&
           sink(context, slice_of(piece, (size_t)size))) {
    }
    mem_free(piece);
    if (descriptor >= 0) {
        (void)close(descriptor);
    }
    return size == 0;
}

static bool add_to_hash(void *context, struct slice bytes)
{
    hash_stream_add(context, bytes);
    return true;
}

static bool is_sound(const char *path, const struct archive_object *object)
{
    struct hash_stream *hash = hash_stream_create(0);
    const bool is_read = read_copy(path, add_to_hash, hash);
    return hash_stream_finish(hash) == object->hash && is_read;
}

struct copying {
    int descriptor;
    bool is_whole;
    object_sink *sink;
    void *context;
};

static bool copy_bytes(void *context, struct slice bytes)
{
    struct copying *copying = context;
    copying->is_whole = copying->is_whole &&
                        write(copying->descriptor, bytes.bytes, bytes.size) == (ssize_t)bytes.size;
    return copying->sink(copying->context, bytes);
}

enum store_outcome archive_downloads_get(const struct archive_tree *tree,
                                         const struct archive_object *object, object_sink *sink,
                                         void *context)
{
    struct archive *archive = tree->archive;
    char name[ARCHIVE_NAME_BYTES];
    char path[PATH_MAX];
    (void)archive_tree_name(tree, object, name);
    if (!find_path(archive, object, path)) {
        return store_prefetch_get(archive->prefetch, name, sink, context);
    }
    if (archive_downloads_have(archive, object) && is_sound(path, object)) {
        object_store_set_error(archive->store, "cannot read an earlier download; try again");
        return read_copy(path, sink, context) ? STORE_OK : STORE_STOPPED;
    }
    (void)mkdir(directory, DIRECTORY_MODE);
    struct copying copying = {open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, FILE_MODE), true,
                              sink, context};
    const enum store_outcome outcome =
        store_prefetch_get(archive->prefetch, name, copy_bytes, &copying);
    if (copying.descriptor >= 0) {
        (void)close(copying.descriptor);
    }
    if (outcome != STORE_OK || !copying.is_whole) {
        (void)unlink(path);
    }
    return outcome;
}
