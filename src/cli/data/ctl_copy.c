/* ctl_copy.c -- see ctl_copy.h.
 *
 * The node makes a consistent copy of its state (QUORUM BACKUP BEGIN), which is read piece by piece
 * (READ) and given up (END). The leaders of several shards first agree on a cut (ctl_cut.h).
 * A node with a full disk sends unmerged files instead, which are merged in a temporary directory.
 * If it cannot even save a snapshot, it sends its last one, and the log after it is replayed there.
 */
#include "cli/data/ctl_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/mem.h"
#include "cli/ctl_clock.h"
#include "cli/ctl_reply.h"
#include "cli/ctl_scratch.h"
#include "cli/ctl_text.h"
#include "cli/data/ctl_cut.h"
#include "cli/data/ctl_data.h"
#include "cli/data/ctl_input.h"
#include "cli/data/ctl_parts.h"
#include "cli/data/ctl_survivors.h"
#include "cli/data/encrypted_backup.h"
#include "cli/data/live_log.h"
#include "storage/file/data_dir.h"
#include "storage/state/state_bundle.h"

enum {
    PIECE_BYTES = 1 << 20,
    BEGIN_SECONDS = 600, /* the node copies all its data first */
    ANSWER_SECONDS = 30,
    BUSY_PAUSE_MS = 200,
    BUSY_TRIES_MAX = BEGIN_SECONDS * 1000 / BUSY_PAUSE_MS,
    REMIND_MS = 5000,
    FILE_MODE = 0600, /* it holds what the data directory holds, which is closed to others */
};

typedef unsigned long long u64;

struct ctl_copy_shards {
    struct ctl_cut cut;
    struct ctl_copy copies[LIMIT_SHARDS];
    struct buf header;
};

static bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static enum ctl_exit failed(const char *what, const char *path)
{
    (void)fprintf(stderr, "quorumctl: cannot %s %s: %s\n", what, path, strerror(errno));
    return CTL_FAILED;
}

/* ---- What the node is asked ---- */

/* A linearizable read: when it is answered, the node has applied every write that was acknowledged
 * before. Without a quorum it fails, and a copy of what the node has is wanted all the more. */
static bool catch_up(struct ctl_copy *copy, char error[CTL_ERROR_BYTES])
{
    static const char *words[] = {"GET", "quorumctl:backup"};
    redisReply *reply = ctl_call(copy->context, ANSWER_SECONDS, 2, words, error);
    bool is_current = reply != NULL;
    freeReplyObject(reply);
    return is_current;
}

/* A node serves one backup at a time, and needs a moment to see that a client was killed. */
static redisReply *ask_to_begin(struct ctl_copy *copy, char error[CTL_ERROR_BYTES])
{
    static const char *words[] = {"QUORUM", "BACKUP", "BEGIN"};
    static const struct timespec pause = {.tv_nsec = BUSY_PAUSE_MS * 1000000L};
    redisReply *reply = ctl_call(copy->context, BEGIN_SECONDS, 3, words, error);
    for (int i = 0;
         i < BUSY_TRIES_MAX && copy->is_patient && reply == NULL && begins(error, CTL_BACKUP_BUSY);
         i++) {
        (void)nanosleep(&pause, NULL);
        reply = ctl_call(copy->context, BEGIN_SECONDS, 3, words, error);
    }
    static const char *unmerged[] = {"QUORUM", "BACKUP", "UNMERGED"};
    copy->is_unmerged = reply == NULL && begins(error, "ERR no disk space to merge");
    reply = copy->is_unmerged ? ctl_call(copy->context, BEGIN_SECONDS, 3, unmerged, error) : reply;
    copy->is_unsaved =
        reply == NULL && begins(error, "ERR the snapshot could not be written for lack of disk");
    copy->is_unmerged |= copy->is_unsaved;
    return reply;
}

/* Takes the reply to BEGIN, or NULL and its error. */
static enum ctl_exit take_begun(struct ctl_copy *copy, redisReply *reply, const char *error)
{
    if (reply == NULL) {
        return copy->is_unsaved ? CTL_OK : ctl_complain(copy->target, error);
    }
    bool is_read = ctl_reply_number(reply, "index", &copy->index) &&
                   ctl_reply_number(reply, "term", &copy->term) &&
                   ctl_reply_number(reply, "bytes", &copy->bytes) &&
                   ctl_reply_hash(reply, "hash", &copy->hash);
    freeReplyObject(reply);
    return is_read ? CTL_OK
                   : ctl_complain(
                         copy->target,
                         "unexpected reply to BACKUP BEGIN; use a quorumctl of the node's version");
}

/* Reads a piece; NULL, said, when there is none. */
static redisReply *read_piece(struct ctl_copy *copy, uint64_t offset)
{
    char at[24];
    char count[24];
    char error[CTL_ERROR_BYTES];
    uint64_t left = copy->bytes - offset;
    (void)snprintf(at, sizeof(at), "%llu", (u64)offset);
    (void)snprintf(count, sizeof(count), "%llu", (u64)(left < PIECE_BYTES ? left : PIECE_BYTES));
    const char *words[] = {"QUORUM", "BACKUP", "READ", at, count};
    redisReply *reply = ctl_call(copy->context, ANSWER_SECONDS, 5, words, error);
    if (reply == NULL) {
        (void)ctl_complain(copy->target, error);
        return NULL;
    }
    if (reply->type != REDIS_REPLY_STRING || reply->len == 0 || (uint64_t)reply->len > left) {
        (void)ctl_complain(copy->target, "the node sent a backup chunk of an unexpected size");
        freeReplyObject(reply);
        return NULL;
    }
    return reply;
}

static enum ctl_exit merge_here(struct ctl_copy *whole, struct ctl_copy *copy);

static enum ctl_exit begin_shards(struct ctl_copy *copy, uint64_t excluded)
{
    struct ctl_copy_shards *shards = mem_alloc_zeroed(1, sizeof(*shards));
    enum ctl_exit answer = ctl_cut_take(copy->target, copy->is_patient, excluded, &shards->cut);
    struct backup_set set = {.count = shards->cut.count};
    for (uint32_t i = 0; i < set.count; i++) {
        struct ctl_cut_shard *shard = &shards->cut.shards[i];
        struct ctl_copy *part = &shards->copies[i];
        char error[CTL_ERROR_BYTES];
        *part = (struct ctl_copy){.context = shard->context, .target = &shard->leader};
        if (answer == CTL_OK) {
            answer = take_begun(part, ask_to_begin(part, error), error);
        }
        if (answer == CTL_OK && !part->is_unsaved && part->index != shard->index) {
            answer =
                ctl_complain(part->target, "the node gave up its part of the backup; try again");
        }
    }
    copy->shards_count = set.count;
    copy->shards = shards;
    for (uint32_t i = 0; i < set.count; i++) {
        struct ctl_copy *part = &shards->copies[i];
        answer = answer == CTL_OK ? merge_here(copy, part) : answer;
        set.parts[i] = (struct backup_part){shards->cut.shards[i].number, part->index, part->bytes,
                                            part->hash};
        copy->index += part->index;
    }
    backup_set_encode_header(&set, &shards->header);
    copy->bytes = set.bytes;
    copy->hash = set.hash;
    if (answer == CTL_OK && shards->cut.is_unsettled && excluded == 0) {
        answer = ctl_survivors_settle(copy);
    }
    if (answer != CTL_OK) {
        ctl_copy_end(copy);
    }
    return answer;
}

enum ctl_exit ctl_copy_begin(struct ctl_copy *copy, const struct ctl_target *target)
{
    char error[CTL_ERROR_BYTES];
    *copy = (struct ctl_copy){.target = target, .is_patient = copy->is_patient};
    copy->context = ctl_connect(target, error, sizeof(error));
    if (copy->context == NULL) {
        return ctl_complain(target, error);
    }
    char lag[CTL_ERROR_BYTES];
    bool is_current = catch_up(copy, lag);
    redisReply *reply = ask_to_begin(copy, error);
    bool is_shard = reply == NULL && begins(error, "ERR this node has only one shard's data");
    copy->may_be_stale = !is_current && !is_shard; /* the leaders of shards confirm their holds */
    if (copy->may_be_stale) {
        (void)fprintf(stderr, "quorumctl: the backup may lack the newest writes: %s\n", lag);
    }
    enum ctl_exit answer = is_shard ? CTL_NO : take_begun(copy, reply, error);
    answer = answer == CTL_OK ? merge_here(copy, copy) : answer;
    if (answer != CTL_OK) {
        redisFree(copy->context);
        copy->context = NULL;
    }
    return is_shard ? begin_shards(copy, 0) : answer;
}

enum ctl_exit ctl_copy_begin_without(struct ctl_copy *copy, const struct ctl_target *target,
                                     uint64_t excluded)
{
    *copy = (struct ctl_copy){.target = target};
    return begin_shards(copy, excluded);
}

/* The node gives its copy up by itself when the connection ends, so a failure matters to nobody. */
static void end_node(struct ctl_copy *copy)
{
    static const char *words[] = {"QUORUM", "BACKUP", "END"};
    char error[CTL_ERROR_BYTES];
    if (copy->merged != NULL) {
        (void)fclose(copy->merged);
        copy->merged = NULL;
    }
    if (copy->context != NULL) {
        freeReplyObject(ctl_call(copy->context, ANSWER_SECONDS, 3, words, error));
        redisFree(copy->context);
        copy->context = NULL;
    }
}

void ctl_copy_end(struct ctl_copy *copy)
{
    end_node(copy);
    if (copy->shards != NULL) {
        for (uint32_t i = 0; i < copy->shards_count; i++) {
            end_node(&copy->shards->copies[i]);
        }
        buf_deinit(&copy->shards->header);
        mem_free(copy->shards);
        copy->shards = NULL;
    }
}

/* ---- The bytes ---- */

struct writing {
    struct ctl_copy *whole;
    int descriptor;
    const char *name;
    uint64_t done;
    double reminded_ms;
};

/* A node closes idle connections and ends idle backups. A failure shows when its turn comes. */
static void remind_shards(struct writing *writing)
{
    static const char *words[] = {"QUORUM", "BACKUP", "READ", "0", "0"};
    const struct ctl_copy *whole = writing->whole;
    if (whole->shards == NULL || ctl_clock_ms(CLOCK_MONOTONIC) < writing->reminded_ms + REMIND_MS) {
        return;
    }
    for (uint32_t i = 0; i < whole->shards_count; i++) {
        char error[CTL_ERROR_BYTES];
        redisContext *context = whole->shards->copies[i].context;
        if (context != NULL) {
            freeReplyObject(ctl_call(context, ANSWER_SECONDS, 5, words, error));
        }
    }
    writing->reminded_ms = ctl_clock_ms(CLOCK_MONOTONIC);
}

static void show_progress(const struct ctl_copy *copy, uint64_t done)
{
    if (isatty(STDERR_FILENO) != 1) {
        return;
    }
    struct buf text = {0};
    ctl_text_bytes(&text, done);
    buf_append_format(&text, " of ");
    ctl_text_bytes(&text, copy->bytes);
    (void)fprintf(stderr, "\rbackup: %.*s, %llu%%\033[K%s", (int)buf_size(&text),
                  (const char *)buf_slice(&text).bytes,
                  copy->bytes == 0 ? 100 : (u64)(done * 100 / copy->bytes),
                  done == copy->bytes ? "\n" : "");
    buf_deinit(&text);
}

/* Whether that many bytes of that hash are the node's copy. */
static enum ctl_exit compare(const struct ctl_copy *copy, uint64_t bytes, uint64_t hash)
{
    if (bytes == copy->bytes && hash == copy->hash) {
        return CTL_OK;
    }
    (void)fprintf(stderr,
                  "quorumctl: the backup is damaged: received %llu bytes with hash %016llx, but "
                  "the node reported %llu bytes with hash %016llx; try again\n",
                  (u64)bytes, (u64)hash, (u64)copy->bytes, (u64)copy->hash);
    return CTL_NO;
}

static enum ctl_exit write_merged(const struct ctl_copy *copy, struct writing *writing)
{
    char piece[64 * 1024];
    for (size_t size; (size = fread(piece, 1, sizeof(piece), copy->merged)) > 0;) {
        if (!ctl_write_all(writing->descriptor, piece, size)) {
            return failed("write", writing->name);
        }
        writing->done += size;
        remind_shards(writing);
    }
    return ferror(copy->merged) != 0 ? failed("read", "the merged snapshot") : CTL_OK;
}

static enum ctl_exit write_node(struct ctl_copy *copy, struct writing *writing)
{
    if (copy->merged != NULL) {
        return write_merged(copy, writing);
    }
    struct hash_stream *came = hash_stream_create(0);
    enum ctl_exit answer = CTL_OK;
    uint64_t done = 0;
    while (answer == CTL_OK && done < copy->bytes) {
        redisReply *piece = read_piece(copy, done);
        if (piece == NULL) {
            answer = CTL_NO;
            break;
        }
        if (!ctl_write_all(writing->descriptor, piece->str, (size_t)piece->len)) {
            answer = failed("write", writing->name);
        }
        hash_stream_add(came, slice_of((const uint8_t *)piece->str, (size_t)piece->len));
        done += (uint64_t)piece->len;
        writing->done += (uint64_t)piece->len;
        freeReplyObject(piece);
        show_progress(copy->is_unmerged ? copy : writing->whole, writing->done);
        remind_shards(writing);
    }
    uint64_t hash = hash_stream_finish(came);
    return answer == CTL_OK ? compare(copy, done, hash) : answer;
}

enum ctl_exit ctl_copy_write(struct ctl_copy *copy, int descriptor, const char *name)
{
    struct writing writing = {copy, descriptor, name, 0, ctl_clock_ms(CLOCK_MONOTONIC)};
    if (copy->shards == NULL) {
        return write_node(copy, &writing);
    }
    struct slice header = buf_slice(&copy->shards->header);
    enum ctl_exit answer = ctl_write_all(descriptor, (const char *)header.bytes, header.size)
                               ? CTL_OK
                               : failed("write", name);
    writing.done = header.size;
    for (uint32_t i = 0; i < copy->shards_count && answer == CTL_OK; i++) {
        answer = write_node(&copy->shards->copies[i], &writing);
        end_node(&copy->shards->copies[i]);
    }
    return answer;
}

enum ctl_exit ctl_copy_write_each(struct ctl_copy *copy, const int *descriptors, const char *name)
{
    struct writing writing = {copy, -1, name, buf_size(&copy->shards->header),
                              ctl_clock_ms(CLOCK_MONOTONIC)};
    enum ctl_exit answer = CTL_OK;
    for (uint32_t i = 0; i < copy->shards_count && answer == CTL_OK; i++) {
        writing.descriptor = descriptors[i];
        answer = write_node(&copy->shards->copies[i], &writing);
        end_node(&copy->shards->copies[i]);
    }
    return answer;
}

/* ---- A node with a full disk ---- */

static void on_merged_some(void *writing, uint64_t bytes)
{
    (void)bytes;
    remind_shards(writing);
}

static enum result merge_fetched(const struct ctl_copy *copy, struct writing *writing,
                                 const char *merged)
{
    struct state_merge *merge = NULL;
    enum result result = state_bundle_open_rows(&writing->name, 1, &merge);
    if (result == RESULT_OK) {
        result = state_bundle_write_rows(merge, merged, copy->bytes,
                                         (struct state_progress){on_merged_some, writing});
    }
    state_merge_close(merge);
    return result;
}

static enum result replay_fetched(struct ctl_copy *copy, struct writing *writing,
                                  const char *merged)
{
    const struct ctl_copy_shards *shards = writing->whole->shards;
    const struct shard_replay replay = {
        .snapshot_path = writing->name,
        .last_index = shards == NULL ? 0 : shards->cut.shards[copy - shards->copies].index,
        .on_progress = on_merged_some,
        .context = writing};
    if (shards != NULL && copy->index > replay.last_index) {
        (void)ctl_complain(copy->target,
                           "the node has saved a newer snapshot meanwhile; try again");
        return RESULT_CONFLICT;
    }
    return live_log_replay(copy, replay, merged);
}

static enum ctl_exit fetch_and_merge(struct ctl_copy *whole, struct ctl_copy *copy,
                                     const char *fetched, const char *merged)
{
    const int descriptor = open(fetched, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, FILE_MODE);
    if (descriptor < 0) {
        return failed("create", fetched);
    }
    struct writing writing = {.whole = whole, .descriptor = descriptor, .name = fetched};
    const enum ctl_exit answer = write_node(copy, &writing);
    (void)close(descriptor);
    end_node(copy);
    if (answer != CTL_OK) {
        return answer;
    }
    enum result result = copy->is_unsaved ? replay_fetched(copy, &writing, merged)
                                          : merge_fetched(copy, &writing, merged);
    result = result == RESULT_OK ? state_file_hash(merged, &copy->bytes, &copy->hash) : result;
    if (result == RESULT_OK && (copy->merged = fopen(merged, "rbe")) == NULL) {
        return failed("open", merged);
    }
    return ctl_data_exit(result);
}

/* This comes just before the reading, because a full node soon closes files that nobody reads. */
static enum ctl_exit open_saved(struct ctl_copy *copy)
{
    static const char *words[] = {"QUORUM", "BACKUP", "SAVED-FILES"};
    char error[CTL_ERROR_BYTES];
    redisReply *reply = ctl_call(copy->context, BEGIN_SECONDS, 3, words, error);
    return reply == NULL ? ctl_complain(copy->target, error) : take_begun(copy, reply, error);
}

static enum ctl_exit merge_here(struct ctl_copy *whole, struct ctl_copy *copy)
{
    const enum ctl_exit opened = copy->is_unsaved ? open_saved(copy) : CTL_OK;
    if (opened != CTL_OK || !copy->is_unmerged) {
        return opened;
    }
    const bool had_scratch = ctl_scratch_exists();
    if (!had_scratch && !ctl_scratch_create(NULL, NULL)) {
        return CTL_FAILED;
    }
    char fetched[PATH_MAX];
    char merged[PATH_MAX];
    (void)fprintf(
        stderr,
        "quorumctl: a node has no disk space to merge its snapshot, so it is merged in %s%s\n",
        ctl_scratch_path("", merged), had_scratch ? "" : " (TMPDIR selects the directory)");
    const enum ctl_exit answer =
        fetch_and_merge(whole, copy, ctl_scratch_path("node.fetched", fetched),
                        ctl_scratch_path("node.merged", merged));
    (void)unlink(fetched);
    (void)unlink(merged);
    if (!had_scratch) {
        ctl_scratch_remove();
    }
    return answer;
}

/* ---- The file ---- */

static enum ctl_exit check_set(const char *path)
{
    struct ctl_parts *parts = NULL;
    enum result result = ctl_parts_open(path, &parts);
    ctl_parts_close(parts);
    return ctl_data_exit(result);
}

static enum ctl_exit check_file(const struct ctl_copy *copy, const char *path)
{
    uint8_t replica_state[STATE_REPLICA_STATE_BYTES_MAX];
    struct state_meta meta = {0};
    uint64_t bytes;
    uint64_t hash;
    enum result result = state_file_hash(path, &bytes, &hash);
    if (result != RESULT_OK) {
        return ctl_data_exit(result);
    }
    if (compare(copy, bytes, hash) != CTL_OK) {
        return CTL_NO;
    }
    result = state_file_verify(path, &meta, replica_state);
    if (result == RESULT_OK && (meta.index != copy->index || meta.term != copy->term)) {
        (void)fprintf(stderr,
                      "quorumctl: the backup is at index %llu, but the node reported index %llu\n",
                      (u64)meta.index, (u64)copy->index);
        result = RESULT_CORRUPT;
    }
    return ctl_data_exit(result);
}

static enum ctl_exit write_file(struct ctl_copy *copy, const struct ctl_target *target,
                                int descriptor, const char *path)
{
    bool is_begun = copy->context != NULL || copy->shards != NULL || copy->merged != NULL;
    enum ctl_exit answer = is_begun ? CTL_OK : ctl_copy_begin(copy, target);
    if (answer == CTL_OK) {
        answer = ctl_copy_write(copy, descriptor, path);
    }
    ctl_copy_end(copy);
    return answer == CTL_OK && fsync(descriptor) != 0 ? failed("flush", path) : answer;
}

enum ctl_exit ctl_copy_save(struct ctl_copy *copy, const struct ctl_target *target,
                            const char *path)
{
    (void)unlink(path); /* What an earlier try left. */
    int descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, FILE_MODE);
    if (descriptor < 0) {
        enum ctl_exit answer = failed("create", path);
        ctl_copy_end(copy);
        return answer;
    }
    enum ctl_exit answer = write_file(copy, target, descriptor, path);
    (void)close(descriptor);
    if (answer == CTL_OK) {
        answer = copy->shards_count > 0 ? check_set(path) : check_file(copy, path);
    }
    if (answer != CTL_OK) {
        (void)unlink(path);
    }
    return answer;
}

enum ctl_exit ctl_copy_save_with_key(struct ctl_copy *copy, const struct ctl_target *target,
                                     const char *key_file, const char *path)
{
    if (key_file == NULL) {
        return ctl_copy_save(copy, target, path);
    }
    char plain[PATH_MAX];
    if (!ctl_scratch_create(NULL, NULL)) {
        ctl_copy_end(copy);
        return CTL_FAILED;
    }
    enum ctl_exit answer = ctl_copy_save(copy, target, ctl_scratch_path("backup", plain));
    answer = answer == CTL_OK ? encrypted_backup_write(plain, key_file, path) : answer;
    ctl_scratch_remove();
    return answer;
}

bool ctl_copy_is_taken(const char *path, bool may_replace)
{
    struct stat status;
    if (stat(path, &status) != 0 || (may_replace && S_ISREG(status.st_mode))) {
        return false;
    }
    (void)fprintf(stderr, "quorumctl: %s exists%s\n", path,
                  S_ISREG(status.st_mode) ? "; --force replaces it" : " and is not a regular file");
    return true;
}

enum ctl_exit ctl_copy_put_in_place(const char *from, const char *to)
{
    if (rename(from, to) != 0) {
        enum ctl_exit answer = failed("rename the temporary file", from);
        (void)unlink(from);
        return answer;
    }
    return ctl_data_exit(data_dir_sync_parent(to));
}

void ctl_copy_print(const struct ctl_copy *copy, FILE *to, const char *name, const char *more)
{
    if (copy->shards_count > 0) {
        (void)fprintf(to, "%s: %u shards at one instant, %llu bytes, hash %016llx%s\n", name,
                      copy->shards_count, (u64)copy->bytes, (u64)copy->hash, more);
        return;
    }
    (void)fprintf(to, "%s: index %llu, term %llu, %llu bytes, hash %016llx%s\n", name,
                  (u64)copy->index, (u64)copy->term, (u64)copy->bytes, (u64)copy->hash, more);
}
