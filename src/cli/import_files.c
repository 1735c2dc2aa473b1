/* import_files.c -- see import_files.h. */
#include "cli/import_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/import_load.h"
#include "cli/import_stream.h"

typedef unsigned long long u64;

static enum ctl_exit fail(const char *path, const char *why)
{
    (void)fprintf(stderr, "quorumctl: %s: %s\n", path, why);
    return CTL_NO;
}

static enum ctl_exit fail_to_read(const char *path)
{
    (void)fprintf(stderr, "quorumctl: cannot read %s: %s\n", path, strerror(errno));
    return CTL_FAILED;
}

/* ---- One file ---- */

static bool map(const char *path, struct slice *out)
{
    struct stat status;
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    bool is_open = descriptor >= 0 && fstat(descriptor, &status) == 0;
    void *bytes = NULL;
    if (is_open && status.st_size > 0) {
        bytes = mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_PRIVATE, descriptor, 0);
        is_open = bytes != MAP_FAILED;
    }
    *out = slice_of(bytes, is_open ? (size_t)status.st_size : 0);
    int error = errno;
    if (descriptor >= 0) {
        (void)close(descriptor);
    }
    errno = error;
    return is_open;
}

/* Reads the commands of a file; an end within one, or within a transaction, is none. */
static bool check_commands(const struct import_file *file, char *error)
{
    struct import_stream stream;
    size_t at = file->dump_bytes;
    size_t good = at; /* behind the last command outside a transaction */
    enum parse parse = PARSE_DONE;
    import_stream_begin(&stream, 0);
    while (parse == PARSE_DONE && at < file->bytes.size) {
        size_t size = 0;
        parse = import_stream_take(&stream, NULL,
                                   slice_of(file->bytes.bytes + at, file->bytes.size - at), &size);
        at += parse == PARSE_DONE ? size : 0;
        good = stream.is_in_transaction ? good : at;
    }
    bool is_whole = parse == PARSE_DONE && !stream.is_in_transaction;
    import_stream_end(&stream);
    if (!is_whole && good == 0) {
        (void)snprintf(error, CTL_ERROR_BYTES,
                       "it is neither a Redis database file nor an append-only file");
    } else if (!is_whole) {
        (void)snprintf(error, CTL_ERROR_BYTES,
                       "at byte %llu: %s there; redis-check-aof --fix cuts a copy of it to what is "
                       "whole",
                       (u64)good,
                       parse == PARSE_BAD ? "it is damaged" : "its last command is cut off");
    }
    return is_whole;
}

static enum ctl_exit check(struct import_file *file)
{
    char error[CTL_ERROR_BYTES];
    if (import_rdb_is(file->bytes)) {
        file->dump_bytes = import_rdb_check(file->bytes, NULL, error);
        if (file->dump_bytes == 0) {
            (void)fail(file->path, error);
            (void)fprintf(stderr,
                          "Nothing was imported. If it was copied, copy it again; else have "
                          "its server write a new one (BGSAVE).\n");
            return CTL_NO;
        }
    }
    return check_commands(file, error) ? CTL_OK : fail(file->path, error);
}

static enum ctl_exit add(struct import_files *files, const char *path)
{
    files->all = mem_grow(files->all, files->count, &files->capacity, sizeof(*files->all));
    struct import_file *file = &files->all[files->count];
    *file = (struct import_file){.dump_bytes = 0};
    (void)snprintf(file->path, sizeof(file->path), "%s", path);
    if (!map(path, &file->bytes)) {
        return fail_to_read(path);
    }
    files->count++;
    files->bytes += file->bytes.size;
    enum ctl_exit answer = check(file);
    files->has_commands |= file->bytes.size > file->dump_bytes;
    return answer;
}

/* ---- A directory ---- */

/* Writes the path of the manifest; false: there is none. */
static bool find_manifest(const char *directory, char out[IMPORT_PATH_BYTES])
{
    DIR *entries = opendir(directory);
    bool is_found = false;
    for (struct dirent *entry = entries == NULL ? NULL : readdir(entries);
         entry != NULL && !is_found; entry = readdir(entries)) {
        if (slice_ends_with(slice_of_string(entry->d_name), ".manifest")) {
            int size = snprintf(out, IMPORT_PATH_BYTES, "%s/%s", directory, entry->d_name);
            is_found = size > 0 && size < IMPORT_PATH_BYTES;
        }
    }
    if (entries != NULL) {
        (void)closedir(entries);
    }
    return is_found;
}

/* Adds the file that a line of the manifest names. */
static enum ctl_exit add_line(struct import_files *files, const char *directory, struct slice line)
{
    struct slice first = slice_take_word(&line);
    struct slice name = slice_take_word(&line);
    struct slice type = slice_of(NULL, 0);
    char path[IMPORT_PATH_BYTES];
    if (first.size == 0 || first.bytes[0] == '#') {
        return CTL_OK;
    }
    for (struct slice word = slice_take_word(&line); word.size > 0; word = slice_take_word(&line)) {
        if (slice_is_word(word, "type")) {
            type = slice_take_word(&line);
        }
    }
    bool is_read = slice_is_word(first, "file") && type.size == 1 && name.size > 0 &&
                   name.bytes[0] != '"' && memchr(name.bytes, '/', name.size) == NULL;
    int size = snprintf(path, sizeof(path), "%s/%.*s", directory, (int)name.size,
                        (const char *)name.bytes);
    if (!is_read || size < 0 || (size_t)size >= sizeof(path)) {
        return fail(directory, "its manifest has a line of an unknown form; name its files one by "
                               "one, the base first");
    }
    return slice_is_word(type, "h") ? CTL_OK : add(files, path);
}

static enum ctl_exit add_directory(struct import_files *files, const char *directory)
{
    char path[IMPORT_PATH_BYTES];
    struct slice manifest;
    if (!find_manifest(directory, path)) {
        return fail(directory, "it has no manifest of append-only files; name the appendonlydir or "
                               "the dump.rdb in it");
    }
    if (!map(path, &manifest)) {
        return fail_to_read(path);
    }
    enum ctl_exit answer = CTL_OK;
    struct slice rest = manifest;
    while (answer == CTL_OK && rest.size > 0) {
        const uint8_t *end = memchr(rest.bytes, '\n', rest.size);
        size_t size = end == NULL ? rest.size : (size_t)(end - rest.bytes);
        answer = add_line(files, directory, slice_of(rest.bytes, size));
        size += end != NULL;
        rest = slice_of(rest.bytes + size, rest.size - size);
    }
    if (manifest.size > 0) {
        (void)munmap((void *)(uintptr_t)manifest.bytes, manifest.size);
    }
    return answer == CTL_OK && files->count == 0 ? fail(path, "it names no file") : answer;
}

/* ---- The interface ---- */

enum ctl_exit import_files_open(struct import_files *files, const char *path)
{
    struct stat status;
    if (stat(path, &status) != 0) {
        return fail_to_read(path);
    }
    return S_ISDIR(status.st_mode) ? add_directory(files, path) : add(files, path);
}

static enum ctl_exit load_commands(const struct import_file *file, struct import_target *target,
                                   struct import_stream *stream, uint64_t before, uint64_t total)
{
    enum ctl_exit answer = CTL_OK;
    target->is_once = true;
    for (size_t at = file->dump_bytes; answer == CTL_OK && at < file->bytes.size;) {
        size_t size = 0;
        if (import_stream_take(stream, target,
                               slice_of(file->bytes.bytes + at, file->bytes.size - at),
                               &size) != PARSE_DONE) {
            return fail(file->path, "it has changed since it was checked; import a copy of it");
        }
        at += size;
        if (import_target_is_full(target) && !stream->is_in_transaction) {
            answer = import_target_flush(target);
            import_report_progress(target->report, "data", before + at, total);
        }
    }
    answer = answer == CTL_OK ? import_target_flush(target) : answer;
    target->is_once = false;
    return answer;
}

enum ctl_exit import_files_load(const struct import_files *files, struct import_target *target)
{
    struct import_stream stream;
    struct import_picks *picks = mem_alloc_zeroed(1, sizeof(*picks));
    enum ctl_exit answer = files->has_commands ? import_target_pause_expiry(target) : CTL_OK;
    uint64_t before = 0;
    import_stream_begin(&stream, 0);
    import_report_begin(target->report, 0);
    for (uint32_t i = 0; i < files->count && answer == CTL_OK; i++) {
        const struct import_file *file = &files->all[i];
        stream.database = 0; /* each file says anew which one it speaks of */
        if (file->dump_bytes > 0) {
            answer = import_load(target, slice_of(file->bytes.bytes, file->dump_bytes), picks,
                                 before, files->bytes);
        }
        if (answer == CTL_OK) {
            answer = load_commands(file, target, &stream, before, files->bytes);
        }
        before += file->bytes.size;
    }
    if (answer == CTL_OK) {
        answer = import_target_resume_expiry(target);
    }
    if (answer == CTL_OK && target->report->commands == 0) {
        answer = import_picks_compare(picks, target);
    }
    import_picks_free(picks);
    mem_free(picks);
    import_stream_end(&stream);
    return answer;
}

void import_files_close(struct import_files *files)
{
    for (uint32_t i = 0; i < files->count; i++) {
        if (files->all[i].bytes.size > 0) {
            (void)munmap((void *)(uintptr_t)files->all[i].bytes.bytes, files->all[i].bytes.size);
        }
    }
    mem_free(files->all);
    *files = (struct import_files){.count = 0};
}
