/* ctl_restore.c -- quorumctl restore: the first node of a new cluster or shard, from a backup. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/node_id.h"
#include "cli/archive/archive_downloads.h"
#include "cli/archive/archive_progress.h"
#include "cli/cluster/ctl_passwords.h"
#include "cli/ctl_commands.h"
#include "cli/ctl_text.h"
#include "cli/data/ctl_data.h"
#include "cli/data/ctl_reshard.h"
#include "cli/data/data_owner.h"
#include "cli/data/restore_claim.h"
#include "cli/data/restore_memory.h"
#include "cli/data/source.h"
#include "cli/replay/backup_time.h"
#include "storage/offline/backup_file.h"
#include "storage/sqlite/gentle_vfs.h"

#define START_HINT                                                                                 \
    "Start it with this command, adding its other options (bind, requirepass, ...):\n"

/* With a node's small steps, a restore spends much of its time waiting for fdatasync. */
enum { FLUSH_BYTES = 16 * 1024 * 1024 };

typedef unsigned long long u64;

static enum ctl_exit complain(const char *path, const char *what)
{
    (void)fprintf(stderr, "quorumctl: %s %s\n", path, what);
    return CTL_FAILED;
}

/* A directory counts as empty with what a mount point or an interrupted restore leaves in it. */
static bool is_in_the_way(const char *name)
{
    static const char *const harmless[] = {".", "..", "lock", "lost+found", ARCHIVE_DOWNLOADS_NAME};
    for (size_t i = 0; i < sizeof(harmless) / sizeof(harmless[0]); i++) {
        if (strcmp(name, harmless[i]) == 0) {
            return false;
        }
    }
    return true;
}

/* Whether the directory is missing or empty; says so otherwise. */
static bool is_free(const char *directory)
{
    DIR *stream = opendir(directory);
    if (stream == NULL && errno == ENOENT) {
        return true;
    }
    if (stream == NULL) {
        (void)complain(directory, strerror(errno));
        return false;
    }
    bool is_empty = true;
    for (struct dirent *entry = readdir(stream); entry != NULL; entry = readdir(stream)) {
        is_empty = is_empty && !is_in_the_way(entry->d_name);
    }
    (void)closedir(stream);
    if (!is_empty) {
        (void)complain(directory, "is not empty; name a new directory, or move this one away");
    }
    return is_empty;
}

/* The names a node takes for its --id. */
static bool is_node_name(const char *name)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                  "0123456789-_.";
    size_t size = strlen(name);
    return size > 0 && size < LIMIT_NODE_NAME_BYTES && strspn(name, allowed) == size;
}

/* An address that is not given has the host of the Raft address. */
static void set_address(char out[LIMIT_ADDRESS_BYTES], const char *given, const char *raft,
                        const char *port)
{
    const char *colon = strrchr(raft, ':');
    if (given != NULL) {
        (void)snprintf(out, LIMIT_ADDRESS_BYTES, "%s", given);
    } else {
        (void)snprintf(out, LIMIT_ADDRESS_BYTES, "%.*s:%s", colon == NULL ? 0 : (int)(colon - raft),
                       raft, port);
    }
}

static bool prepare(const struct ctl_options *options, const char *state_path,
                    struct offline_restore *out)
{
    *out = (struct offline_restore){.state_path = state_path, .directory = options->arguments[1]};
    struct raft_member *member = &out->member;
    member->id = node_id_of_name(options->id);
    member->role = RAFT_VOTER;
    (void)snprintf(member->name, sizeof(member->name), "%s", options->id);
    const char *raft = options->raft != NULL ? options->raft : "localhost:9001";
    (void)snprintf(member->raft_address, sizeof(member->raft_address), "%s", raft);
    set_address(member->http_address, options->http, raft, "8001");
    set_address(member->redis_address, options->redis, raft, "6379");
    return ctl_data_draw(&member->disk_id, sizeof(member->disk_id)) &&
           ctl_data_draw(out->cluster_id, sizeof(out->cluster_id));
}

static void print_done(const struct offline_restore *restore, const char *from,
                       const struct state_meta *meta, int64_t time_ms)
{
    struct buf out = {0};
    buf_append_format(&out, "Restored %s into %s: data as of index %llu, ", from,
                      restore->directory, (u64)meta->index);
    ctl_text_time(&out, time_ms);
    buf_append_format(&out, ".\nOld cluster ");
    ctl_text_hex(&out, slice_of(meta->configuration.cluster_id, RAFT_CLUSTER_ID_BYTES));
    buf_append_format(&out, ", new cluster ");
    ctl_text_hex(&out, slice_of(restore->cluster_id, RAFT_CLUSTER_ID_BYTES));
    buf_append_format(&out, ", with one member: %s.\n\n" START_HINT, restore->member.name);
    ctl_data_put_start(&out, restore->directory, &restore->member, "");
    ctl_data_put_join(&out, &restore->member);
    restore_memory_put_note(restore->directory, false, &out);
    ctl_text_flush(&out);
    buf_deinit(&out);
}

/* ---- From shards, or into shards ---- */

struct reshard {
    const char *backup;
    struct reshard_place place;
    struct ctl_passwords passwords;
    struct ctl_parts *parts; /* NULL: a single state, which is opened when the directory exists */
};

static enum result write_rows(struct reshard *reshard, const char *path)
{
    if (reshard->parts != NULL) {
        return ctl_reshard_write(reshard->parts, reshard->place, path);
    }
    char whole[PATH_MAX + 8]; /* The backup may be a delta. */
    (void)snprintf(whole, sizeof(whole), "%s.whole", path);
    enum result result = backup_file_copy(reshard->backup, whole);
    result = result == RESULT_OK ? ctl_parts_open(whole, &reshard->parts) : result;
    result = result == RESULT_OK ? ctl_reshard_write(reshard->parts, reshard->place, path) : result;
    (void)unlink(whole);
    return result;
}

static enum result write_resharded(void *context, const char *path)
{
    struct reshard *reshard = context;
    const enum result result = write_rows(reshard, path);
    return result == RESULT_OK ? ctl_passwords_store(&reshard->passwords, path) : result;
}

static void put_other_shards(const struct offline_restore *restore, struct reshard_place place,
                             struct buf *out)
{
    buf_append_format(
        out,
        "\nRestore each of the shards 0 to %u once, from the same backup, with --shard I/%u.\n",
        place.count - 1, place.count);
    if (place.shard == SHARD_FIRST) {
        buf_append_format(out, "Start the other shards with --shard-of %s.\n",
                          restore->member.raft_address);
        buf_append_format(out, "Later backups and archives will have the ID ");
        ctl_text_hex(out, slice_of(restore->cluster_id, RAFT_CLUSTER_ID_BYTES));
        buf_append_format(out, ".\n");
    } else {
        buf_append_format(out,
                          "Replace SHARD-0-ADDRESS with the Raft address of a node of shard 0.\n");
    }
}

static void print_resharded(const struct offline_restore *restore, const char *from,
                            const struct reshard *reshard)
{
    struct reshard_place place = reshard->place;
    struct buf out = {0};
    int64_t time_ms = 0;
    for (uint32_t i = 0; i < reshard->parts->count; i++) {
        const int64_t part_ms = backup_time_of_state(&reshard->parts->dbs[i].meta);
        time_ms = part_ms > time_ms ? part_ms : time_ms;
    }
    buf_append_format(&out, "Restored %s into %s: data as of ", from, restore->directory);
    ctl_text_time(&out, time_ms);
    if (place.count == 1) {
        buf_append_format(&out, ".\nIt has %s, as an unsharded cluster",
                          slot_set_count(&reshard->parts->missing) > 0
                              ? "no keys of the missing slots, and all other data"
                          : slot_set_count(&reshard->parts->disputed) > 0
                              ? "the data of one owner of each slot"
                              : "all data");
    } else {
        struct shard_id cluster = ctl_reshard_cluster(reshard->parts, place.count);
        struct slot_range slots = reshard_place_slots(place, reshard->parts->point.identity != 0);
        buf_append_format(&out, ".\nIt has the slots %u-%u, as shard %u of %u of the new cluster ",
                          slots.first, slots.last, place.shard, place.count);
        ctl_text_hex(&out, slice_of(cluster.bytes, sizeof(cluster.bytes)));
    }
    buf_append_format(&out, ", with one member: %s.\n\n" START_HINT, restore->member.name);
    ctl_data_put_start(&out, restore->directory, &restore->member,
                       place.shard == SHARD_FIRST ? "" : " --shard-of SHARD-0-ADDRESS");
    ctl_data_put_join(&out, &restore->member);
    if (place.count > 1) {
        put_other_shards(restore, place, &out);
    }
    restore_memory_put_note(restore->directory, reshard->parts->count > place.count, &out);
    ctl_text_flush(&out);
    buf_deinit(&out);
}

static enum ctl_exit restore_resharded(const struct ctl_options *options, const char *from,
                                       struct reshard *reshard)
{
    struct offline_restore restore;
    struct state_meta meta = {0};
    enum result result = RESULT_IO;
    if (prepare(options, reshard->backup, &restore)) {
        restore.write_state = write_resharded;
        restore.context = reshard;
        result = offline_restore(&restore, &meta);
    }
    if (result == RESULT_OK) {
        print_resharded(&restore, from, reshard);
    }
    ctl_parts_close(reshard->parts);
    return ctl_data_exit(result);
}

/* ---- The command ---- */

struct whole_state {
    const struct source *source;
    const struct ctl_passwords *passwords;
};

static enum result write_whole(void *context, const char *path)
{
    const struct whole_state *whole = context;
    const struct source *source = whole->source;
    const enum result result = source->is_replayed ? state_file_put_in_place(source->path, path)
                                                   : backup_file_copy(source->path, path);
    return result == RESULT_OK ? ctl_passwords_store(whole->passwords, path) : result;
}

/* Every row is verified when it is resharded, and in the finished file. A user's backup is also
 * verified first, so that a message about damage names that file and not its copy. */
static enum result check_single(const struct source *source, struct backup_time *time,
                                bool *is_shard)
{
    uint8_t replica_state[STATE_REPLICA_STATE_BYTES_MAX];
    struct state_meta meta;
    enum result result =
        source->is_replayed ? RESULT_OK : backup_file_verify(source->path, &meta, replica_state);
    result = result == RESULT_OK ? backup_time_read(source->path, time) : result;
    return result == RESULT_OK ? ctl_parts_check_single(source->path, is_shard) : result;
}

/* from describes the source in messages. */
static enum ctl_exit restore(const struct ctl_options *options, const struct source *source,
                             const char *from, struct reshard reshard)
{
    const char *state_path = source->path;
    reshard.backup = state_path;
    struct offline_restore restore;
    struct state_meta meta = {0};
    struct backup_time time = {.index = 0};
    bool is_sharded = backup_set_is_at(state_path);
    enum result result = source->is_replayed && (is_sharded || reshard.place.count > 1)
                             ? ctl_parts_open_replayed(state_path, source->point, &reshard.parts)
                         : is_sharded ? ctl_parts_open(state_path, &reshard.parts)
                                      : check_single(source, &time, &is_sharded);
    if (result != RESULT_OK) {
        return ctl_data_exit(result);
    }
    if (is_sharded || reshard.place.count > 1) {
        return restore_resharded(options, from, &reshard);
    }
    if (!prepare(options, state_path, &restore)) {
        return CTL_FAILED;
    }
    restore.write_state = write_whole;
    restore.context = &(struct whole_state){source, &reshard.passwords};
    result = offline_restore(&restore, &meta);
    if (result == RESULT_OK) {
        print_done(&restore, from, &meta, time.time_ms);
    }
    return ctl_data_exit(result);
}

static enum ctl_exit restore_source(const struct ctl_options *options,
                                    const struct source_request *request, struct reshard reshard)
{
    const bool is_archive = request->kind == SOURCE_ARCHIVE;
    struct source source;
    struct buf from = {0};
    enum ctl_exit answer = source_find(&source, request);
    buf_append_format(&from, "%s", source.name);
    if (request->log != NULL) {
        buf_append_format(&from, " (index %llu) and the later log entries in %s",
                          (u64)source.base_index, request->log);
    }
    buf_append_byte(&from, '\0');
    if (answer == CTL_OK && is_archive) {
        archive_progress_announce("verifying the rows, and writing the data directory");
    }
    if (answer == CTL_OK) {
        answer = restore(options, &source, (const char *)buf_slice(&from).bytes, reshard);
    }
    if (answer == CTL_OK && is_archive && reshard.place.count > 1) {
        (void)printf("\nRestore the other shards from the same point, with:\n"
                     "    --until %s --cluster %s\n",
                     source.until.text, source.cluster.text);
    }
    buf_deinit(&from);
    source_close(&source);
    return answer;
}

static enum ctl_exit restore_claimed(const struct ctl_options *options,
                                     const struct source_request *request, struct reshard reshard)
{
    const char *directory = options->arguments[1];
    enum ctl_exit answer = restore_claim_clean(directory);
    if (answer != CTL_OK || !is_free(directory)) {
        return answer == CTL_OK ? CTL_FAILED : answer;
    }
    const bool is_new = access(directory, F_OK) != 0;
    if ((answer = restore_claim_take(directory)) != CTL_OK) {
        return answer;
    }
    archive_downloads_begin(directory);
    answer = restore_source(options, request, reshard);
    archive_downloads_end(answer == CTL_FAILED);
    restore_claim_release();
    if (is_new && answer != CTL_OK) {
        char lock[PATH_MAX];
        (void)snprintf(lock, sizeof(lock), "%s/lock", directory);
        (void)unlink(lock);
        (void)rmdir(directory);
    }
    return answer;
}

static enum ctl_exit run(const struct ctl_options *options)
{
    if (options->id == NULL) {
        return ctl_usage("restore", "--id NAME is missing; it names the node of the new cluster");
    }
    if (!is_node_name(options->id)) {
        return ctl_usage("restore", "--id takes 1 to 63 letters, digits, '-', '_' or '.'");
    }
    struct reshard_place place = {0, 1};
    if (options->new_shard != NULL && !reshard_place_parse(options->new_shard, &place)) {
        return ctl_usage("restore", "--shard takes I/N, such as 0/3: N is the number of shards, at "
                                    "most 64, and I is one of 0 to N-1");
    }
    struct source_request request;
    if (source_request_read(&request, "restore", options->arguments[0], options) != CTL_OK) {
        return CTL_USAGE;
    }
    request.notes = stdout;
    request.has_scratch = true;
    request.new_shard = place;
    gentle_vfs_set_flush_bytes(FLUSH_BYTES);
    struct reshard reshard = {.place = place};
    enum ctl_exit answer = options->passwords == NULL
                               ? CTL_OK
                               : ctl_passwords_read(options->passwords, &reshard.passwords);
    answer = answer == CTL_OK ? restore_claimed(options, &request, reshard) : answer;
    ctl_passwords_release(&reshard.passwords);
    return answer;
}

static enum ctl_exit run_as_owner(const struct ctl_options *options)
{
    return data_owner_run(options->arguments[1], run, options);
}

const struct ctl_command ctl_command_restore = {
    .name = "restore",
    .summary = "create a single-node cluster from a backup or an archive",
    .usage = "SOURCE DIR --id NAME [--shard I/N] [--passwords FILE]\n"
             "       [--raft ADDRESS] [--http ADDRESS] [--redis ADDRESS]\n"
             "       " SOURCE_USAGE,
    .help = "Verifies what quorumctl backup has saved, with or without --follow, row by row\n"
            "and creates the data directory DIR for a new single-node cluster. The cluster\n"
            "gets a new ID, so nodes of the old cluster cannot join it by accident. DIR must\n"
            "be empty or not exist. The command prints how to start the node, and how to add\n"
            "more nodes with --join. A restore that fails can be run again. It then reuses\n"
            "its downloads from an archive, which stay in DIR/quorumctl-downloads, without\n"
            "encryption and readable only by their owner.\n\n"
            "  --id NAME        name of the new node; start the node with the same --id\n"
            "  --raft ADDRESS   host:port at which other nodes reach the new node; default:\n"
            "                   localhost:9001\n"
            "  --http ADDRESS   host:port for HTTP clients; default: the host of --raft,\n"
            "                   port 8001\n"
            "  --redis ADDRESS  host:port for Redis clients; default: the host of --raft,\n"
            "                   port 6379\n"
            "  --shard I/N      make shard I (from 0) of a new cluster of N shards\n"
            "  --passwords FILE\n"
            "                   replace the saved passwords of the users in FILE, which has\n"
            "                   lines USER PASSWORD [OLD-PASSWORD]. requirepass is not set\n\n"
            "Any backup can be restored into any number of shards. Run the command once for\n"
            "each shard, with the same data and N; each gets an even share of the slots.\n"
            "Without --shard, DIR gets all data, as an unsharded cluster. The data is\n"
            "streamed. Splitting an unsharded backup needs space for a copy of it in DIR.\n"
            "After shards are split or merged:\n\n"
            "  - Keys, values and expiry times are exact. A move is complete or undone.\n"
            "  - Idle times in streams are exact, unless a shard's clock was stepped by over\n"
            "    half a second relative to shard 0's. They are then off by that step.\n"
            "  - Users, functions, scripts, search indexes and options are those of shard 0.\n"
            "  - maxmemory and maxdata apply to each shard, so fewer shards raise them.\n"
            "  - Stored replies stay with their keys. Those that exceed a session's space are\n"
            "    answered with FORGOTTEN, the oldest first. No write runs twice.\n"
            "  - Fencing tokens exceed those in the backup, but perhaps not later ones of\n"
            "    the old cluster.\n\n" SOURCE_HELP
            "\nA pipe is first copied to $TMPDIR or /tmp. Other temporary files go into DIR.\n"
            "Replaying a log takes the memory of one node: with maxdata, that of a shard's\n"
            "keys and some values, and otherwise all of its data. A long script has the same\n"
            "outcome as in the original cluster, even if SCRIPT KILL stopped it after the\n"
            "chosen point. If the log ends before the outcome was decided, the script is\n"
            "aborted as by SCRIPT KILL. Keys that have expired in the meantime are gone once\n"
            "the node runs.\n",
    .exits = "0 success; 1 SOURCE or the log is damaged (the message names\n"
             "the place), or the chosen point is not known to be committed; 2 invalid command\n"
             "line; 3 a node is running on DIR or DATA; 4 DIR is not empty, a file cannot be\n"
             "read or written, or the source does not reach the chosen point.",
    .options = CTL_BIT(CTL_OPTION_ID) | CTL_BIT(CTL_OPTION_RAFT) | CTL_BIT(CTL_OPTION_HTTP) |
               CTL_BIT(CTL_OPTION_REDIS) | CTL_BIT(CTL_OPTION_NEW_SHARD) |
               CTL_BIT(CTL_OPTION_PASSWORDS) | SOURCE_OPTIONS,
    .arguments_min = 2,
    .arguments_max = 2,
    .run = run_as_owner,
};
