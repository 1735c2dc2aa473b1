/* file_rewrite.c -- see file_rewrite.h. */
#include "storage/file/file_rewrite.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "storage/file/data_dir.h"
#include "storage/file/worker.h"

enum { FILE_BYTES_MAX = 16 * 1024 * 1024, PIECE_BYTES = 64 * 1024 };

struct file_rewrite {
    struct worker_job job;
    struct worker *worker;
    char *path;
    file_rewriter *rewriter;
    void *context;
    int error;
};

static int read_all(int descriptor, struct buf *content)
{
    for (;;) {
        ssize_t size = read(descriptor, buf_reserve(content, PIECE_BYTES), PIECE_BYTES);
        if (size <= 0) {
            return size == 0 ? 0 : errno;
        }
        buf_commit(content, (size_t)size);
        if (buf_size(content) > FILE_BYTES_MAX) {
            return EFBIG;
        }
    }
}

static int write_all(int descriptor, struct slice content)
{
    while (content.size > 0) {
        ssize_t size = write(descriptor, content.bytes, content.size);
        if (size < 0) {
            return errno;
        }
        content = slice_of(content.bytes + size, content.size - (size_t)size);
    }
    return fsync(descriptor) == 0 ? 0 : errno;
}

/* Writes a file that does not exist, for whom the old one was for. */
static int write_new(const char *path, const struct stat *old, struct slice content)
{
    int descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
    if (descriptor < 0) {
        return errno;
    }
    int error = write_all(descriptor, content);
    bool is_same_owner = fchown(descriptor, old->st_uid, old->st_gid) == 0;
    if (error == 0 && (!is_same_owner || fchmod(descriptor, old->st_mode & 07777) != 0)) {
        error = errno;
    }
    (void)close(descriptor);
    return error;
}

static int rewrite_file(const struct file_rewrite *rewrite, struct buf *before, struct buf *after)
{
    struct stat status;
    char path[PATH_MAX];
    int size = snprintf(path, sizeof(path), "%s.%d.new", rewrite->path, (int)getpid());
    if (size < 0 || size >= PATH_MAX) {
        return ENAMETOOLONG;
    }
    int descriptor = open(rewrite->path, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) {
        return errno;
    }
    int error = fstat(descriptor, &status) == 0 ? read_all(descriptor, before) : errno;
    (void)close(descriptor);
    if (error != 0) {
        return error;
    }
    rewrite->rewriter(buf_slice(before), rewrite->context, after);
    error = write_new(path, &status, buf_slice(after));
    if (error == 0 && rename(path, rewrite->path) != 0) {
        error = errno;
    }
    if (error != 0) {
        (void)unlink(path);
        return error;
    }
    return data_dir_sync_parent(rewrite->path) == RESULT_OK ? 0 : EIO;
}

static void run(struct worker_job *job, void *context)
{
    struct file_rewrite *rewrite = context;
    struct buf before = {0};
    struct buf after = {0};
    rewrite->error = rewrite_file(rewrite, &before, &after);
    buf_deinit(&before);
    buf_deinit(&after);
    worker_lock(rewrite->worker);
    worker_hand_back(rewrite->worker, job, job);
    worker_unlock(rewrite->worker);
    worker_wake(rewrite->worker);
}

struct file_rewrite *file_rewrite_begin(const char *path, file_rewriter *rewriter, void *context)
{
    struct file_rewrite *rewrite = mem_alloc_zeroed(1, sizeof(*rewrite));
    struct worker_calls calls = {.name = "file-rewrite", .on_jobs = run, .context = rewrite};
    rewrite->path = mem_copy_string(path);
    rewrite->rewriter = rewriter;
    rewrite->context = context;
    if (worker_start(&calls, path, &rewrite->worker) != RESULT_OK) {
        mem_free(rewrite->path);
        mem_free(rewrite);
        return NULL;
    }
    worker_submit(rewrite->worker, &rewrite->job);
    return rewrite;
}

bool file_rewrite_end(struct file_rewrite *rewrite, int *error)
{
    worker_lock(rewrite->worker);
    bool is_over = worker_collect(rewrite->worker) != NULL;
    worker_unlock(rewrite->worker);
    if (is_over) {
        *error = rewrite->error;
        file_rewrite_destroy(rewrite);
    }
    return is_over;
}

void file_rewrite_destroy(struct file_rewrite *rewrite)
{
    if (rewrite == NULL) {
        return;
    }
    worker_stop(rewrite->worker);
    worker_lock(rewrite->worker);
    (void)worker_collect(rewrite->worker);
    worker_unlock(rewrite->worker);
    worker_destroy(rewrite->worker);
    mem_free(rewrite->path);
    mem_free(rewrite);
}

int file_rewrite_descriptor(const struct file_rewrite *rewrite)
{
    return worker_descriptor(rewrite->worker);
}
