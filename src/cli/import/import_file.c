/* import_file.c -- see import_file.h. */
#include "cli/import/import_file.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/rdb.h"
#include "cli/archive/archive.h"
#include "cli/data/ctl_input.h"
#include "cli/import/import_rdb.h"

enum ctl_exit import_file_complain(const char *name, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)fprintf(stderr, "quorumctl: %s: ", name);
    (void)vfprintf(stderr, format, arguments);
    (void)fputc('\n', stderr);
    va_end(arguments);
    return CTL_NO;
}

/* ---- Mapping ---- */

static enum ctl_exit map(struct import_file *file, const char *path)
{
    struct stat status = {.st_mode = 0};
    int descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    const char *why = descriptor < 0 || fstat(descriptor, &status) != 0 ? strerror(errno) : NULL;
    if (why == NULL && !S_ISREG(status.st_mode)) {
        why = "it is not a regular file or a pipe";
    }
    if (why == NULL) {
        file->device = status.st_dev;
        file->inode = status.st_ino;
    }
    if (why == NULL && status.st_size > 0) {
        void *bytes = mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_PRIVATE, descriptor, 0);
        if (bytes == MAP_FAILED) {
            why = strerror(errno);
        } else {
            file->bytes = slice_of(bytes, (size_t)status.st_size);
        }
    }
    if (why != NULL) {
        (void)fprintf(stderr, "quorumctl: cannot read %s: %s%s\n", file->name, why,
                      descriptor < 0 && strchr(file->name, ':') != NULL
                          ? "; for a running server, write redis://HOST:PORT"
                          : "");
    }
    if (descriptor >= 0) {
        (void)close(descriptor);
    }
    return why == NULL ? CTL_OK : CTL_FAILED;
}

/* ---- Files of another kind ---- */

static enum ctl_exit refuse_other(const struct import_file *file)
{
    static const struct {
        size_t at;
        const char *magic;
        const char *advice;
    } kinds[] = {
        {0, "\x1f\x8b", "it is compressed with gzip; use: zcat FILE | quorumctl import -"},
        {0, "\x28\xb5\x2f\xfd",
         "it is compressed with zstd; use: zstdcat FILE | quorumctl import -"},
        {0, "\3757zXZ", "it is compressed with xz; use: xzcat FILE | quorumctl import -"},
        {0, "BZh", "it is compressed with bzip2; use: bzcat FILE | quorumctl import -"},
        {0, "\x04\x22\x4d\x18", "it is compressed with lz4; use: lz4cat FILE | quorumctl import -"},
        {0, "VCS",
         "Valkey has compressed it with LZ4 or Zstandard; run CONFIG SET rdbcompression yes and "
         "BGSAVE on its server, and import the new file"},
        {0, "PK\x03\x04", "it is a zip archive; unpack it, and import the file or directory in it"},
        {257, "ustar", "it is a tar archive; unpack it, and import the file or directory in it"},
        {0, "SQLite format 3", "it is an SQLite file; for a Quorum backup, use quorumctl restore"},
        {0, ARCHIVE_MAGIC, "it is a Quorum backup or a part of an archive; use quorumctl restore"},
        {0, STORE_ENCRYPTED_MAGIC, "it is an encrypted Quorum backup; use quorumctl restore"},
        {0, "file ", "it looks like a manifest; name the directory with the files that it lists"},
    };
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        size_t size = strlen(kinds[i].magic);
        if (file->bytes.size >= kinds[i].at + size &&
            memcmp(file->bytes.bytes + kinds[i].at, kinds[i].magic, size) == 0) {
            return import_file_complain(file->name, "%s", kinds[i].advice);
        }
    }
    return import_file_complain(file->name,
                                "it is neither a Redis database file nor an append-only file");
}

/* ---- Checking ---- */

/* "redis-cli --rdb -" leaves the 40 hexadecimal digits that end a diskless transfer. Shells add a
 * line break, and block devices add zeros. */
static bool is_trailer(struct slice rest)
{
    enum { MARK_BYTES = 40 };
    for (size_t i = 0; i < rest.size; i++) {
        uint8_t byte = rest.bytes[i];
        if (byte != '\0' && !isspace(byte) && !(i < MARK_BYTES && isxdigit(byte))) {
            return false;
        }
    }
    return true;
}

static bool has_data(struct slice dump)
{
    struct import_rdb rdb;
    struct import_rdb_item item;
    bool is_found = false;
    bool is_begun = import_rdb_begin(&rdb, dump);
    while (is_begun && !is_found && import_rdb_next(&rdb, &item) < IMPORT_RDB_END) {
        is_found = item.kind == IMPORT_RDB_KEY || item.kind == IMPORT_RDB_LIBRARY ||
                   item.kind == IMPORT_RDB_INDEX;
    }
    import_rdb_end(&rdb);
    return is_found;
}

static enum ctl_exit check_commands(struct import_file *file, size_t begin)
{
    struct slice rest = slice_of(file->bytes.bytes + begin, file->bytes.size - begin);
    if (begin > 0 && is_trailer(rest)) {
        return CTL_OK;
    }
    struct import_aof_scan scan = import_aof_scan(rest);
    if (begin == 0 && scan.commands == 0 && rest.bytes[0] != '*' && scan.whole < rest.size) {
        return refuse_other(file);
    }
    if (scan.is_broken && scan.whole == 0 && begin > 0 && rest.bytes[0] != '*') {
        return import_file_complain(
            file->name,
            rdb_is_file(rest)
                ? "at byte %zu: a second RDB file begins; pass each file as a separate argument"
                : "at byte %zu: the RDB file ends, and what follows is not a command; if you do "
                  "not need the rest, make a truncated copy with head -c",
            begin);
    }
    if (scan.is_broken) {
        return import_file_complain(file->name,
                                    "at byte %zu: the file is damaged; run redis-check-aof --fix "
                                    "on a copy to truncate it to the intact part",
                                    begin + scan.whole);
    }
    file->content.commands = slice_of(rest.bytes, scan.whole);
    file->has_data = file->has_data || scan.commands > 0;
    file->cut_bytes = rest.size - scan.whole;
    file->hides_commands = scan.hides_commands;
    return CTL_OK;
}

static enum ctl_exit check(struct import_file *file)
{
    char error[CTL_ERROR_BYTES];
    size_t size = 0;
    if (rdb_is_file(file->bytes)) {
        size = import_rdb_check(file->bytes, NULL, error);
        if (size == 0) {
            bool is_unknown = strstr(error, IMPORT_RDB_UNKNOWN) != NULL;
            return import_file_complain(
                file->name, "%s\nNothing was imported. %s", error,
                is_unknown ? "Delete or convert such keys on the server, and save a new file. If "
                             "it has none, the file is damaged."
                           : "If the file is a copy, copy it again; otherwise have its server "
                             "write a new one (BGSAVE).");
        }
        file->content.dump = slice_of(file->bytes.bytes, size);
        file->has_data = has_data(file->content.dump);
    }
    return size == file->bytes.size ? CTL_OK : check_commands(file, size);
}

/* ---- The interface ---- */

enum ctl_exit import_file_open(struct import_file *file, const char *argument)
{
    struct ctl_input input;
    *file = (struct import_file){.has_data = false};
    (void)snprintf(file->name, sizeof(file->name), "%s",
                   strcmp(argument, "-") == 0 ? "standard input" : argument);
    if (!ctl_input_open(&input, argument)) {
        return CTL_FAILED;
    }
    file->is_piped = input.is_pipe;
    enum ctl_exit answer = map(file, input.path);
    ctl_input_close(&input);
    return answer == CTL_OK ? check(file) : answer;
}

void import_file_close(struct import_file *file)
{
    if (file->bytes.size > 0) {
        (void)munmap((void *)(uintptr_t)file->bytes.bytes, file->bytes.size);
    }
    file->bytes = slice_of(NULL, 0);
}
