/* init_files.c -- see init_files.h. */
#include "cli/init/init_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/ctl_settings.h"
#include "cli/ctl_text.h"
#include "cli/data/ctl_data.h"
#include "storage/file/data_dir.h"

const char *init_files_path(const char *directory, const char *name, char out[PATH_MAX])
{
    if (snprintf(out, PATH_MAX, "%s/%s", directory, name) >= PATH_MAX) {
        /* A truncated path could name another file. This one fails with ENAMETOOLONG. */
        memset(out + PATH_MAX - NAME_MAX - 2, '.', NAME_MAX + 1);
    }
    return out;
}

bool init_files_exist(const char *directory, const char *name)
{
    char path[PATH_MAX];
    struct stat status;
    /* What cannot be examined may be a secret, and must not be replaced. */
    return lstat(init_files_path(directory, name, path), &status) == 0 || errno != ENOENT;
}

bool init_files_read(const char *directory, const char *name, struct buf *out)
{
    char path[PATH_MAX];
    const bool is_read = ctl_settings_load(init_files_path(directory, name, path), out);
    if (!is_read) {
        (void)fprintf(stderr, "quorumctl: cannot read %s: %s%s\n", path, strerror(errno),
                      errno == ENOENT ? "; the machines depend on it, so restore it from your copy "
                                        "of the directory"
                                      : "");
    }
    return is_read;
}

static bool make_folders(char *path)
{
    bool is_made = true;
    for (char *slash = path; is_made && (slash = strchr(slash + 1, '/')) != NULL;) {
        *slash = '\0';
        is_made =
            mkdir(path, S_IRWXU) == 0 ? data_dir_sync_parent(path) == RESULT_OK : errno == EEXIST;
        *slash = '/';
    }
    return is_made;
}

bool init_files_write(const char *directory, const char *name, struct slice content)
{
    char path[PATH_MAX];
    char draft[PATH_MAX + sizeof(".new")];
    const char *dot = strrchr(name, '.');
    const mode_t mode = dot != NULL && strcmp(dot, ".sh") == 0 ? S_IRWXU : S_IRUSR | S_IWUSR;
    (void)snprintf(draft, sizeof(draft), "%s.new", init_files_path(directory, name, path));
    (void)unlink(draft);
    const int file =
        make_folders(path) ? open(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode) : -1;
    if (file >= 0) {
        errno = ENOSPC; /* if the write is short */
    }
    const bool is_written =
        file >= 0 && write(file, content.bytes, content.size) == (ssize_t)content.size &&
        fsync(file) == 0 && rename(draft, path) == 0 && data_dir_sync_parent(path) == RESULT_OK;
    if (!is_written) {
        (void)fprintf(stderr, "quorumctl: cannot write %s: %s\n", path, strerror(errno));
    }
    if (file >= 0) {
        (void)close(file);
    }
    return is_written;
}

bool init_files_read_optional(const char *directory, const char *name, struct buf *out)
{
    return !init_files_exist(directory, name) || init_files_read(directory, name, out);
}

bool init_files_read_argument(const char *path, struct buf *out)
{
    return ctl_settings_load(path, out) ||
           init_files_fail("cannot read the file %s: %s", path, strerror(errno));
}

bool init_files_create(const char *directory, const char *name, bool (*make)(struct buf *out))
{
    struct buf text = {0};
    const bool is_there = init_files_exist(directory, name) ||
                          (make(&text) && init_files_write(directory, name, buf_slice(&text)));
    buf_deinit(&text);
    return is_there;
}

bool init_files_copy(const char *from, const char *to, const char *name)
{
    struct buf text = {0};
    const bool is_copied =
        init_files_read(from, name, &text) && init_files_write(to, name, buf_slice(&text));
    buf_deinit(&text);
    return is_copied;
}

bool init_files_remove(const char *directory, const char *name)
{
    char path[PATH_MAX];
    return (unlink(init_files_path(directory, name, path)) == 0
                ? data_dir_sync_parent(path) == RESULT_OK
                : errno == ENOENT) ||
           init_files_fail("cannot delete %s: %s", path, strerror(errno));
}

const char *init_files_folder(const char *directory, const char *host, char out[PATH_MAX])
{
    char machines[PATH_MAX];
    return init_files_path(init_files_path(directory, "machines", machines), host, out);
}

bool init_files_put_random(size_t size, struct buf *out)
{
    uint8_t bytes[INIT_SECRET_BYTES];
    const bool is_drawn = ctl_data_draw(bytes, size);
    ctl_text_hex(out, slice_of(bytes, is_drawn ? size : 0));
    return is_drawn;
}

bool init_files_fail(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)fputs("quorumctl: ", stderr);
    (void)vfprintf(stderr, format, arguments);
    (void)fputc('\n', stderr);
    va_end(arguments);
    return false;
}
