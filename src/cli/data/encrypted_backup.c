/* encrypted_backup.c -- see encrypted_backup.h. */
#include "cli/data/encrypted_backup.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/logger.h"
#include "base/min_max.h"
#include "cli/data/ctl_input.h"
#include "cli/replay/backup_time.h"
#include "cli/store/object_store.h"

#define SEALED_NAME "backup-file"
#define SUMMARY_MAGIC "Quorum backup 1\n"

enum {
    SUMMARY_TIME_AT = sizeof(SUMMARY_MAGIC) - 1,
    SUMMARY_GROUPS_AT = SUMMARY_TIME_AT + 8,
    SUMMARY_BYTES = SUMMARY_GROUPS_AT + 1024,
};
_Static_assert(SUMMARY_GROUPS_AT + sizeof(struct backup_groups) == SUMMARY_BYTES,
               "the format is fixed");

/* The state of one encryption or decryption. */
struct cipher_pass {
    uint8_t summary[SUMMARY_BYTES];
    size_t summary_done;
    bool stops_after_summary;
    FILE *plain;                   /* the input of an encryption */
    int descriptor;                /* of the output; -1: there is none */
    char refusal[CTL_ERROR_BYTES]; /* after STORE_REFUSED, to follow the file's name */
    int write_error;
};

/* Returns a store that serves only as the holder of the key, or NULL after reporting a failure. */
static struct object_store *load_key(const char *key_file)
{
    const struct object_store_options options = {.location = ".", .key_file = key_file};
    struct object_store *store = NULL;
    if (object_store_open(&options, &store) == STORE_OK) {
        return store;
    }
    (void)fprintf(stderr, "quorumctl: %s\n", object_store_error(store));
    object_store_close(store);
    return NULL;
}

enum ctl_exit encrypted_backup_check_key(const char *key_file)
{
    struct object_store *store = load_key(key_file);
    const enum ctl_exit answer = store == NULL ? CTL_FAILED : CTL_OK;
    object_store_close(store);
    return answer;
}

static bool create_output(struct cipher_pass *pass, const char *path)
{
    (void)unlink(path);
    pass->descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
    pass->write_error = pass->descriptor < 0 ? errno : 0;
    return pass->descriptor >= 0;
}

static bool write_output(void *context, struct slice bytes)
{
    struct cipher_pass *pass = context;
    if (pass->descriptor >= 0 &&
        !ctl_write_all(pass->descriptor, (const char *)bytes.bytes, bytes.size)) {
        pass->write_error = errno;
    }
    return pass->write_error == 0;
}

static enum ctl_exit fail_output(const struct cipher_pass *pass, const char *path)
{
    (void)fprintf(stderr,
                  "quorumctl: cannot write %s: %s; check the destination and its free space\n",
                  path == NULL ? "to standard output" : path, strerror(pass->write_error));
    return CTL_FAILED;
}

/* ---- Reading ---- */

static bool has_summary(const struct cipher_pass *pass)
{
    return pass->summary_done == SUMMARY_BYTES &&
           memcmp(pass->summary, SUMMARY_MAGIC, SUMMARY_TIME_AT) == 0;
}

static bool take_decrypted(void *context, struct slice bytes)
{
    struct cipher_pass *pass = context;
    const size_t size = min_u64(bytes.size, SUMMARY_BYTES - pass->summary_done);
    memcpy(pass->summary + pass->summary_done, bytes.bytes, size);
    pass->summary_done += size;
    return pass->summary_done < SUMMARY_BYTES ||
           (!pass->stops_after_summary &&
            write_output(pass, slice_of(bytes.bytes + size, bytes.size - size)));
}

/* Without an object_name, nothing is authenticated. */
static enum store_outcome decrypt_file(struct cipher_pass *pass, const char *path,
                                       const char *key_file, const char *object_name)
{
    struct object_store *store = load_key(key_file);
    const enum store_outcome outcome =
        store == NULL ? STORE_REFUSED
                      : object_store_get_file(store, path, object_name, take_decrypted, pass);
    (void)snprintf(pass->refusal, sizeof(pass->refusal), "%s",
                   store == NULL ? "cannot be read without its key" : object_store_error(store));
    object_store_close(store);
    return outcome;
}

bool encrypted_backup_has_magic(const char *path)
{
    char head[sizeof(STORE_ENCRYPTED_MAGIC)] = "";
    const int descriptor = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (descriptor < 0) {
        return false;
    }
    const bool is_read = read(descriptor, head, sizeof(head) - 1) > 0;
    (void)close(descriptor);
    return is_read && strcmp(head, STORE_ENCRYPTED_MAGIC) == 0;
}

bool encrypted_backup_is_at(const char *path, const char *key_file)
{
    struct cipher_pass pass = {.stops_after_summary = true};
    (void)decrypt_file(&pass, path, key_file, NULL);
    return has_summary(&pass);
}

bool encrypted_backup_summarize(const char *path, const char *key_file, struct backup_summary *out)
{
    struct cipher_pass pass = {.stops_after_summary = true};
    (void)decrypt_file(&pass, path, key_file, SEALED_NAME);
    out->time_ms = (int64_t)bytes_read_u64(pass.summary + SUMMARY_TIME_AT);
    memcpy(&out->groups, pass.summary + SUMMARY_GROUPS_AT, sizeof(out->groups));
    return has_summary(&pass);
}

bool encrypted_backup_peek_cluster(const char *path, const char *key_file,
                                   uint8_t out[RAFT_CLUSTER_ID_BYTES])
{
    if (key_file != NULL) {
        struct backup_summary summary;
        const bool is_authentic = encrypted_backup_summarize(path, key_file, &summary);
        memcpy(out, summary.groups.ids[0], RAFT_CLUSTER_ID_BYTES);
        return is_authentic;
    }
    const enum logger_level level = logger_level();
    logger_set_level((enum logger_level)(LOGGER_ERROR + 1));
    const bool is_read = backup_file_read_cluster(path, out) == RESULT_OK;
    logger_set_level(level);
    return is_read;
}

enum ctl_exit encrypted_backup_read(const char *path, const char *name, const char *key_file,
                                    const char *out)
{
    struct cipher_pass pass = {.descriptor = -1};
    if (out != NULL && !create_output(&pass, out)) {
        return fail_output(&pass, out);
    }
    const enum store_outcome outcome = decrypt_file(&pass, path, key_file, SEALED_NAME);
    if (out != NULL && close(pass.descriptor) != 0) {
        pass.write_error = errno;
    }
    if (pass.write_error != 0) {
        return fail_output(&pass, out);
    }
    if (outcome == STORE_OK && has_summary(&pass)) {
        return CTL_OK;
    }
    (void)fprintf(stderr, "quorumctl: %s %s\n", name,
                  outcome == STORE_REFUSED
                      ? pass.refusal
                      : "is truncated or damaged; use an intact copy, or another backup");
    return outcome == STORE_REFUSED ? CTL_FAILED : CTL_NO;
}

/* ---- Writing ---- */

static bool supply_plain(void *context, uint8_t *out, size_t size)
{
    struct cipher_pass *pass = context;
    const size_t first = min_u64(size, SUMMARY_BYTES - pass->summary_done);
    memcpy(out, pass->summary + pass->summary_done, first);
    pass->summary_done += first;
    return fread(out + first, 1, size - first, pass->plain) == size - first;
}

/* A failure to write is left in the pass, and any other is reported. */
static bool encrypt_file(struct cipher_pass *pass, const char *plain,
                         const struct object_store *store)
{
    struct backup_time time;
    struct backup_groups groups;
    if (backup_time_read(plain, &time) != RESULT_OK ||
        backup_file_read_groups(plain, &groups) != RESULT_OK) {
        return false;
    }
    memcpy(pass->summary, SUMMARY_MAGIC, SUMMARY_TIME_AT);
    bytes_set_u64(pass->summary + SUMMARY_TIME_AT, (uint64_t)time.time_ms);
    memcpy(pass->summary + SUMMARY_GROUPS_AT, &groups, sizeof(groups));
    struct stat status;
    bool is_done = stat(plain, &status) == 0 && (pass->plain = fopen(plain, "rbe")) != NULL;
    if (is_done) {
        const struct object_stream stream = {SUMMARY_BYTES + (uint64_t)status.st_size, supply_plain,
                                             write_output, pass};
        is_done = object_store_encrypt(store, SEALED_NAME, &stream);
        (void)fclose(pass->plain);
    }
    if (!is_done && pass->write_error == 0) {
        (void)fprintf(stderr, "quorumctl: cannot read %s back; set TMPDIR to use another disk\n",
                      plain);
    }
    return is_done;
}

enum ctl_exit encrypted_backup_write(const char *plain, const char *key_file, const char *path)
{
    struct cipher_pass pass = {.descriptor = STDOUT_FILENO};
    if (path != NULL && !create_output(&pass, path)) {
        return fail_output(&pass, path);
    }
    struct object_store *store = load_key(key_file);
    enum ctl_exit answer = store != NULL && encrypt_file(&pass, plain, store) ? CTL_OK : CTL_FAILED;
    object_store_close(store);
    if (answer == CTL_OK && path != NULL && fsync(pass.descriptor) != 0) {
        pass.write_error = errno;
    }
    answer = pass.write_error == 0 ? answer : fail_output(&pass, path);
    if (path == NULL) {
        return answer;
    }
    (void)close(pass.descriptor);
    answer = answer == CTL_OK ? encrypted_backup_read(path, path, key_file, NULL) : answer;
    if (answer != CTL_OK) {
        (void)unlink(path);
    }
    return answer;
}

/* ---- Series ---- */

enum ctl_exit encrypted_backup_check_series(const struct backup_series *series,
                                            const char *key_file)
{
    if (encrypted_backup_check_key(key_file) != CTL_OK) {
        return CTL_FAILED;
    }
    for (uint32_t i = series->count; i-- > 0;) {
        char path[PATH_MAX];
        uint8_t id[RAFT_CLUSTER_ID_BYTES];
        struct cipher_pass pass = {.stops_after_summary = true};
        const char *refusal = NULL;
        backup_series_path(series, &series->names[i], path);
        if (encrypted_backup_has_magic(path)) {
            const enum store_outcome outcome = decrypt_file(&pass, path, key_file, SEALED_NAME);
            if (outcome == STORE_DAMAGED) {
                continue;
            }
            refusal = outcome == STORE_REFUSED ? pass.refusal : NULL;
        } else if (!encrypted_backup_peek_cluster(path, NULL, id)) {
            continue;
        } else if (key_file != NULL) {
            refusal = "is not encrypted; omit --encryption-key";
        }
        if (refusal != NULL) {
            (void)fprintf(stderr,
                          "quorumctl: %s %s. To add, change or remove a key, begin a series in "
                          "another directory\n",
                          path, refusal);
        }
        return refusal == NULL ? CTL_OK : CTL_FAILED;
    }
    return CTL_OK;
}

enum result encrypted_backup_select_own(struct backup_series *series, const char *own_path,
                                        const char *key_file)
{
    struct backup_summary own;
    if (!encrypted_backup_summarize(own_path, key_file, &own)) {
        (void)fprintf(stderr, "quorumctl: cannot read %s back; check its disk\n", own_path);
        return RESULT_IO;
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < series->count; i++) {
        char path[PATH_MAX];
        struct backup_summary other;
        backup_series_path(series, &series->names[i], path);
        if (encrypted_backup_summarize(path, key_file, &other) &&
            backup_groups_agree(&own.groups, &other.groups)) {
            series->names[count++] = series->names[i];
        }
    }
    series->count = count;
    return RESULT_OK;
}
