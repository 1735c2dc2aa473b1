/* ctl_recover.c -- quorumctl recover: a cluster of one from a survivor of a lost majority.
 *
 * All is read and verified before anything is asked, and the storage layer verifies it once more
 * before it changes anything. What counts is one transaction of raft.db: a crash leaves the
 * directory as it was, to be recovered once more, or recovered.
 */
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "cli/ctl_commands.h"
#include "cli/ctl_text.h"
#include "cli/data/ctl_data.h"
#include "cli/data/data_owner.h"
#include "storage/file/data_dir.h"

typedef unsigned long long u64;

static void put_cluster(const char *what, const uint8_t id[RAFT_CLUSTER_ID_BYTES], struct buf *out)
{
    buf_append_format(out, "  %-13s", what);
    ctl_text_hex(out, slice_of(id, RAFT_CLUSTER_ID_BYTES));
    buf_append_byte(out, '\n');
}

/* What this node can prove to be committed: a snapshot is of nothing else. */
static uint64_t committed_of(const struct ctl_data *data)
{
    uint64_t noted = data->summary.commit_index;
    return noted > data->state.index ? noted : data->state.index;
}

static void put_found(const char *directory, const struct ctl_data *data,
                      const uint8_t new_id[RAFT_CLUSTER_ID_BYTES], struct buf *out)
{
    const struct offline_summary *summary = &data->summary;
    const struct raft_configuration *configuration = ctl_data_configuration(data);
    uint64_t index;
    uint64_t term;
    ctl_data_last(data, &index, &term);
    buf_append_format(out, "Found in %s, every row verified:\n  node         %s\n", directory,
                      summary->node_name);
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        buf_append_format(out, "  %-13s", i == 0 ? "members" : "");
        ctl_entry_put_member(out, &configuration->members[i]);
        buf_append_byte(out, '\n');
    }
    buf_append_format(out, "  log          %llu entries after index %llu\n", (u64)data->log.entries,
                      (u64)summary->base_index);
    buf_append_format(out, "  last         index %llu, term %llu\n", (u64)index, (u64)term);
    buf_append_format(out, "  committed    at least up to index %llu\n", (u64)committed_of(data));
    if (data->state.index > 0) {
        buf_append_format(out, "  snapshot     index %llu, term %llu\n", (u64)data->state.index,
                          (u64)data->state.term);
    } else {
        buf_append_format(out, "  snapshot     none\n");
    }
    put_cluster("old cluster", summary->cluster_id, out);
    put_cluster("new cluster", new_id, out);
}

static void put_loss(const struct ctl_data *data, struct buf *out)
{
    uint64_t index;
    uint64_t term;
    ctl_data_last(data, &index, &term);
    uint64_t committed = committed_of(data);
    buf_append_format(out,
                      "\n"
                      "What may be lost: every write after index %llu of term %llu that only the "
                      "other members had.\n"
                      "These writes may have been acknowledged to clients. This directory cannot "
                      "show whether any exist.\n",
                      (u64)index, (u64)term);
    if (data->summary.is_short) {
        buf_append_format(out, "What is lost: the damaged end of this node's own log, with any "
                               "acknowledged writes in it.\n");
    }
    if (index == 0) {
        buf_append_format(out,
                          "This directory has no data. If its node was damaged, the data is in "
                          "the subdirectory damaged-TIME.\n");
    }
    if (index > committed) {
        buf_append_format(out,
                          "What may take effect: the %llu entries after index %llu are not known "
                          "to be committed.\n"
                          "Recovery commits them, although their clients may have received an "
                          "error or no reply.\n",
                          (u64)(index - committed), (u64)committed);
    }
    buf_append_format(
        out, "\n"
             "If a majority of the members can still be started, start them instead: nothing is\n"
             "lost that way. If another member's directory survives, run 'quorumctl verify' on\n"
             "both and recover the one whose log ends in the higher term or, if the terms are\n"
             "equal, at the higher index. Move the other members' directories away: they cannot\n"
             "join the new cluster.\n\n"
             "Recovery removes no entries and is atomic: after a crash, run this command again.\n"
             "To be able to undo it, copy the directory first.\n");
}

static int voters_of(const struct raft_configuration *configuration)
{
    int count = 0;
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        count += configuration->members[i].role == RAFT_VOTER;
    }
    return count;
}

/* Whether there is nothing to be recovered, or nothing to recover from. */
static enum ctl_exit check(const struct ctl_options *options, const struct ctl_data *data)
{
    const struct raft_configuration *configuration = ctl_data_configuration(data);
    const struct raft_member *self = raft_configuration_find(configuration, data->summary.node_id);
    if (ctl_options_has(options, CTL_OPTION_FORCE)) {
        return CTL_OK;
    }
    if (self != NULL && self->role == RAFT_VOTER && voters_of(configuration) == 1 &&
        !data->summary.is_short) {
        (void)fprintf(stderr,
                      "quorumctl: %s is already the only voter of its cluster, so no majority was "
                      "lost; just start it, or use --force to recover anyway\n",
                      data->summary.node_name);
        return CTL_NO;
    }
    if (data->is_diverged) {
        (void)fprintf(stderr,
                      "quorumctl: %s is marked as diverged: its data differed from the majority's; "
                      "recover another survivor or restore a backup. If you have neither, use "
                      "--force to accept the data as it is\n",
                      options->arguments[0]);
        return CTL_NO;
    }
    return CTL_OK;
}

static void print_done(const char *directory, const struct offline_recovered *recovered,
                       const struct raft_member *self, const char *name)
{
    struct raft_member unknown = {.role = RAFT_VOTER};
    (void)snprintf(unknown.name, sizeof(unknown.name), "%s", name);
    const struct raft_member *member = self == NULL ? &unknown : self;
    struct buf out = {0};
    buf_append_format(
        &out,
        "Recovered: %s is the only member as of index %llu, term %llu. All earlier "
        "entries are kept.\n\n"
        "If it is a systemd service, use 'systemctl start' instead of the next command.\n"
        "Start it with this command, adding its previous options (bind, http, redis, "
        "requirepass, ...):\n",
        name, (u64)recovered->index, (u64)recovered->term);
    ctl_data_put_start(&out, directory, member, "");
    ctl_data_put_join(&out, member);
    ctl_text_flush(&out);
    buf_deinit(&out);
}

static enum ctl_exit recover(const char *directory, const struct ctl_data *data,
                             const uint8_t new_id[RAFT_CLUSTER_ID_BYTES])
{
    struct offline_recovered recovered;
    enum result result = offline_recover(directory, new_id, &recovered);
    if (result == RESULT_OK && data->is_diverged) {
        result = data_dir_clear_mark(directory, DATA_DIR_DIVERGED);
    }
    if (result != RESULT_OK) {
        return ctl_data_exit(result);
    }
    print_done(directory, &recovered,
               raft_configuration_find(&recovered.before, data->summary.node_id),
               data->summary.node_name);
    return CTL_OK;
}

static bool is_confirmed(const struct ctl_options *options)
{
    if (ctl_options_has(options, CTL_OPTION_YES) ||
        ctl_confirm("\nType 'recover' to continue: ", "recover")) {
        return true;
    }
    (void)fprintf(stderr, "quorumctl: not confirmed; nothing was changed\n");
    return false;
}

static bool accepts_loss(const void *context, uint64_t intact_index, uint64_t durable_index)
{
    const struct ctl_options *options = context;
    (void)printf("The snapshot and the log are intact up to index %llu.\n", (u64)intact_index);
    if (durable_index > intact_index) {
        (void)printf(
            "What is lost: entries %llu to at least %llu, with their acknowledged writes.\n",
            (u64)intact_index + 1, (u64)durable_index);
    } else {
        (void)printf("What may be lost: any later entries, with their acknowledged writes.\n");
    }
    (void)printf(
        "If the other members have a majority, just start this node: nothing is lost that way.\n"
        "Recovery commits the intact entries, and keeps the damaged files in %s/damaged-TIME.\n",
        options->arguments[0]);
    (void)fflush(stdout);
    if (!ctl_options_has(options, CTL_OPTION_FORCE)) {
        (void)fprintf(stderr, "quorumctl: nothing was changed; add --force to accept that loss\n");
        return false;
    }
    return is_confirmed(options);
}

static enum ctl_exit salvage_and_recover(const struct ctl_options *options, struct ctl_data *data)
{
    uint8_t new_id[RAFT_CLUSTER_ID_BYTES];
    struct offline_salvage salvage = {
        .directory = options->arguments[0], .accepts = accepts_loss, .context = options};
    if (!ctl_data_draw(new_id, sizeof(new_id)) ||
        !ctl_data_draw(&salvage.disk_id, sizeof(salvage.disk_id))) {
        return CTL_FAILED;
    }
    enum result result = offline_salvage(&salvage);
    result = result == RESULT_OK ? ctl_data_read(salvage.directory, data) : result;
    return result == RESULT_OK ? recover(salvage.directory, data, new_id) : ctl_data_exit(result);
}

static enum ctl_exit ask_and_recover(const struct ctl_options *options, const struct ctl_data *data)
{
    uint8_t new_id[RAFT_CLUSTER_ID_BYTES];
    enum ctl_exit answer = check(options, data);
    if (answer != CTL_OK) {
        return answer;
    }
    if (!ctl_data_draw(new_id, sizeof(new_id))) {
        return CTL_FAILED;
    }
    struct buf out = {0};
    put_found(options->arguments[0], data, new_id, &out);
    put_loss(data, &out);
    ctl_text_flush(&out);
    buf_deinit(&out);
    return is_confirmed(options) ? recover(options->arguments[0], data, new_id) : CTL_NO;
}

static enum ctl_exit run(const struct ctl_options *options)
{
    const char *directory = options->arguments[0];
    if (!ctl_data_is_directory(directory)) {
        return CTL_FAILED;
    }
    struct ctl_data *data = mem_alloc(sizeof(*data));
    const enum result result = ctl_data_read(directory, data);
    const enum ctl_exit answer = result == RESULT_OK        ? ask_and_recover(options, data)
                                 : result == RESULT_CORRUPT ? salvage_and_recover(options, data)
                                                            : ctl_data_exit(result);
    mem_free(data);
    return answer;
}

static enum ctl_exit run_as_owner(const struct ctl_options *options)
{
    return data_owner_run(options->arguments[0], run, options);
}

const struct ctl_command ctl_command_recover = {
    .name = "recover",
    .summary = "recover from quorum loss: turn a surviving node into a new cluster",
    .usage = "DIR [--yes] [--force]",
    .help = "Use this command after a permanent loss of quorum: the remaining voters cannot\n"
            "form a majority. DIR is the data directory of a surviving node, which must be\n"
            "stopped. The command also accepts the loss when a log has lost its end.\n\n"
            "The command verifies DIR, lists what it found and what may be lost, and asks you\n"
            "to type 'recover'. It then turns the node into a single-node cluster with a new\n"
            "cluster ID, keeping every entry in its log. Finally it prints how to start the\n"
            "node and how to add new nodes.\n\n"
            "Writes that only the lost members had are lost, even if they were acknowledged.\n"
            "If several nodes survive, recover the one whose log ends in the higher term or,\n"
            "if the terms are equal, at the higher index. 'quorumctl verify' prints both. A\n"
            "long script that was still running at the end of the log is aborted as by\n"
            "SCRIPT KILL. See docs/recovery.md.\n\n"
            "A recovered shard keeps its number and its slots, and finds the other shards by\n"
            "itself. If the lost writes include steps of a move, the shards disagree about\n"
            "those slots, and have to be restored from a backup. If they include a part of a\n"
            "transaction across shards, the other shards keep their parts of it.\n\n"
            "  -y, --yes    do not ask for confirmation\n"
            "  -f, --force  recover even if the node is already the only voter, or its data\n"
            "               is marked as diverged from the majority's. If the Raft log is\n"
            "               damaged, keep the entries before the damage\n",
    .exits = "0 success; 1 not confirmed, nothing to recover, or DIR is damaged\n"
             "(the message names the row), and nothing was changed; 2 invalid command line;\n"
             "3 a node is running on DIR; 4 a file cannot be read or written.",
    .options = CTL_BIT(CTL_OPTION_YES) | CTL_BIT(CTL_OPTION_FORCE),
    .arguments_min = 1,
    .arguments_max = 1,
    .run = run_as_owner,
};
