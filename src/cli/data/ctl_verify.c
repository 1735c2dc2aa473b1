/* ctl_verify.c -- quorumctl verify: is every row of a data directory, or of a backup, sound? */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/archive/archive_verify.h"
#include "cli/ctl_commands.h"
#include "cli/ctl_text.h"
#include "cli/data/ctl_data.h"
#include "cli/data/source_series.h"
#include "cli/replay/backup_time.h"
#include "storage/offline/backup_file.h"
#include "storage/state/state_db.h"

typedef unsigned long long u64;

static void put_state(const struct state_meta *meta, struct buf *out)
{
    buf_append_format(out, "snapshot of index %llu, term %llu, ", (u64)meta->index,
                      (u64)meta->term);
    ctl_text_time(out, backup_time_of_state(meta));
    buf_append_format(out, ", state hash %016llx, %u members of cluster ", (u64)meta->state_hash,
                      meta->configuration.members_count);
    ctl_text_hex(out, slice_of(meta->configuration.cluster_id, RAFT_CLUSTER_ID_BYTES));
    buf_append_byte(out, '\n');
}

static void put_log(const struct ctl_data *data, struct buf *out)
{
    const struct offline_summary *summary = &data->summary;
    const struct ctl_entry_reader *log = &data->log;
    buf_append_format(out, "raft.db: node %s, disk %016llx, term %llu, cluster ",
                      summary->node_name, (u64)summary->disk_id, (u64)summary->hard_state.term);
    ctl_text_hex(out, slice_of(summary->cluster_id, RAFT_CLUSTER_ID_BYTES));
    buf_append_format(out,
                      "\n         %llu entries behind index %llu; committed up to %llu at "
                      "least\n",
                      (u64)log->entries, (u64)summary->base_index, (u64)summary->commit_index);
    buf_append_format(out,
                      "         %llu commands in %llu batches, %llu configurations, "
                      "%llu checks, ",
                      (u64)log->commands, (u64)log->batches, (u64)log->configurations,
                      (u64)log->checks);
    ctl_text_bytes(out, log->bytes);
    buf_append_byte(out, '\n');
}

static void put_data(const struct ctl_data *data, struct buf *out)
{
    put_log(data, out);
    uint64_t index;
    uint64_t term;
    ctl_data_last(data, &index, &term);
    buf_append_format(out, "state.db: ");
    if (data->state.index > 0) {
        put_state(&data->state, out);
    } else {
        buf_append_format(out, "no snapshot yet\n");
    }
    if (!ctl_data_log_goes_on(data)) {
        buf_append_format(out, "the log does not contain the entry of the snapshot that was just "
                               "installed; the node discards this log at its next start\n");
    }
    buf_append_format(out, "last index %llu of term %llu\n", (u64)index, (u64)term);
}

static enum ctl_exit verify_directory(const char *directory)
{
    struct ctl_data *data = mem_alloc(sizeof(*data));
    struct buf out = {0};
    enum ctl_exit answer = ctl_data_exit(ctl_data_read(directory, data));
    if (answer == CTL_OK) {
        put_data(data, &out);
        answer = data->summary.is_short ? CTL_NO : CTL_OK;
    }
    if (answer == CTL_OK) {
        buf_append_format(&out, "%s is sound\n", directory);
    }
    if (answer == CTL_OK && data->is_diverged) {
        (void)fprintf(stderr,
                      "quorumctl: %s is marked as diverged: its data differed from the majority's; "
                      "start the node, and it will fetch a snapshot from a peer\n",
                      directory);
        answer = CTL_NO;
    }
    ctl_text_flush(&out);
    buf_deinit(&out);
    mem_free(data);
    return answer;
}

static enum ctl_exit verify_set(const char *path, const char *name)
{
    struct ctl_parts *parts = NULL;
    enum result result = ctl_parts_open(path, &parts);
    if (result != RESULT_OK) {
        return ctl_data_exit(result);
    }
    struct buf out = {0};
    for (uint32_t i = 0; i < parts->count; i++) {
        buf_append_format(&out, "shard %u, %u slots: ", parts->states[i].number,
                          slot_set_count(&parts->states[i].owned));
        put_state(&parts->dbs[i].meta, &out);
    }
    buf_append_format(&out, "file of %llu bytes, hash %016llx\n%s is sound\n",
                      (u64)parts->set.bytes, (u64)parts->set.hash, name);
    ctl_text_flush(&out);
    buf_deinit(&out);
    ctl_parts_close(parts);
    return CTL_OK;
}

/* name is what the user calls it. */
static enum ctl_exit verify_file(const char *path, const char *name)
{
    if (backup_set_is_at(path)) {
        return verify_set(path, name);
    }
    bool is_shard = false;
    uint8_t replica_state[STATE_REPLICA_STATE_BYTES_MAX];
    struct state_meta meta = {0};
    enum ctl_exit answer = ctl_data_exit(backup_file_verify(path, &meta, replica_state));
    answer = answer == CTL_OK ? ctl_data_exit(ctl_parts_check_single(path, &is_shard)) : answer;
    if (answer != CTL_OK) {
        return answer;
    }
    uint64_t bytes;
    uint64_t hash; /* as quorumctl backup prints it */
    answer = ctl_data_exit(state_file_hash(path, &bytes, &hash));
    if (answer != CTL_OK) {
        return answer;
    }
    struct buf out = {0};
    put_state(&meta, &out);
    buf_append_format(&out, "file of %llu bytes, hash %016llx\n%s is sound\n", (u64)bytes,
                      (u64)hash, name);
    ctl_text_flush(&out);
    buf_deinit(&out);
    return CTL_OK;
}

/* Opening a set verifies its rows. */
static enum ctl_exit check_restored(const char *path)
{
    uint8_t replica_state[STATE_REPLICA_STATE_BYTES_MAX];
    struct state_meta meta;
    struct ctl_parts *parts = NULL;
    enum result result = ctl_parts_open(path, &parts);
    if (result == RESULT_OK && parts->set.count == 0) {
        result = backup_file_verify(path, &meta, replica_state);
    }
    ctl_parts_close(parts);
    return ctl_data_exit(result);
}

/* Verifies the data that restore would use. */
static enum ctl_exit verify_choice(const struct source_request *request)
{
    struct source source;
    enum ctl_exit answer = source_find(&source, request);
    char name[sizeof(source.name) + 32];
    (void)snprintf(name, sizeof(name), "%s%s", source.is_replayed ? "this point of " : "",
                   source.name);
    answer = answer == CTL_OK ? verify_file(source.path, name) : answer;
    source_close(&source);
    return answer;
}

/* It continues after a damaged file, so that one run shows which backups are still usable. */
static enum ctl_exit verify_series(const struct source_request *request)
{
    struct backup_series series;
    enum ctl_exit answer = source_series_list(request, &series);
    const uint32_t count = answer == CTL_OK ? series.count : 0;
    uint32_t sound_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        char path[PATH_MAX];
        backup_series_path(&series, &series.names[i], path);
        const struct source_request file = {
            .command = request->command,
            .kind = SOURCE_FILE,
            .place = {.location = path, .key_file = request->place.key_file}};
        const enum ctl_exit verdict = verify_choice(&file);
        (void)fflush(stdout);
        if (verdict != CTL_OK) {
            (void)fprintf(stderr, "quorumctl: %s cannot be restored\n", path);
            answer = answer == CTL_NO ? answer : verdict;
        }
        sound_count += verdict == CTL_OK;
    }
    if (count > 0) {
        (void)printf("%u of %u backups in %s are sound\n", sound_count, count, series.directory);
    }
    backup_series_close(&series);
    return answer;
}

static enum ctl_exit run(const struct ctl_options *options)
{
    const bool is_full = ctl_options_has(options, CTL_OPTION_FULL);
    struct source_request request;
    if (source_request_read(&request, "verify", options->arguments[0], options) != CTL_OK) {
        return CTL_USAGE;
    }
    const char *location = request.place.location;
    if (request.kind == SOURCE_FILE && strcmp(location, "-") != 0 && access(location, F_OK) != 0) {
        (void)fprintf(stderr, "quorumctl: %s: %s\n", location, strerror(errno));
        /* Released versions report --full as a usage error for any path that is no archive. */
        return is_full ? CTL_USAGE : CTL_FAILED;
    }
    if (is_full && (request.kind != SOURCE_ARCHIVE || request.until != NULL)) {
        return ctl_usage("verify", "--full applies only to a whole archive; other data is always "
                                   "verified in full");
    }
    request.notes = stdout;
    if (request.until != NULL || request.kind == SOURCE_FILE) {
        return verify_choice(&request);
    }
    if (request.kind == SOURCE_ARCHIVE) {
        return archive_verify(&request.place, is_full ? check_restored : NULL);
    }
    return request.kind == SOURCE_NODE ? verify_directory(location) : verify_series(&request);
}

const struct ctl_command ctl_command_verify = {
    .name = "verify",
    .summary = "check backups, an archive, or a stopped node's data for damage",
    .usage = "DIR | SOURCE [--full]\n"
             "       " SOURCE_USAGE,
    .help = "Checks a data directory or saved data for damage. Nothing is modified. See\n"
            "docs/backup.md.\n\n"
            "  DIR      a data directory: checks the checksum and chain of every row of\n"
            "           raft.db, that its entries can be decoded, every row of state.db and\n"
            "           their combined checksum, and that the two files belong together\n"
            "  backup   checks every row and their combined checksum, and that no shard is\n"
            "           missing. After backup --exclude, all shards have one state hash,\n"
            "           which identifies the file\n"
            "  series   checks every backup, and prints its time and its cluster\n"
            "  archive  reads every object, checks hashes and chains, and prints the\n"
            "           restorable times and the gaps of each cluster. A gap that the\n"
            "           archiver has recorded is not damage\n\n"
            "  --full   also replay both ends of each range of an archive\n\n"
            "With --until, it checks only the data that quorumctl restore would use. Pipes,\n"
            "backups from a bucket and replays need space in $TMPDIR or /tmp.\n\n" SOURCE_HELP,
    .exits = "0 no damage found; 1 damaged (the message names the row or object),\n"
             "or the archive has no point; 2 invalid command line; 3 a node is running on DIR;\n"
             "4 the data cannot be read, or has an unsupported format version.",
    .options = CTL_BIT(CTL_OPTION_FULL) | SOURCE_OPTIONS,
    .arguments_min = 1,
    .arguments_max = 1,
    .run = run,
};
