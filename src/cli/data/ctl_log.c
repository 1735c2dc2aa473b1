/* ctl_log.c -- quorumctl log: the entries of a stopped node's log, readable. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/ctl_commands.h"
#include "cli/ctl_text.h"
#include "cli/data/ctl_data.h"
#include "cli/data/ctl_writers.h"
#include "cli/data/log_archive.h"
#include "cli/data/log_epochs.h"
#include "cli/data/source.h"

enum { SHOWN_MAX = 64, FLUSH_BYTES = 1 << 16 };

typedef unsigned long long u64;

struct printing {
    struct ctl_entry_reader reader;
    struct log_epochs epochs;
    const struct offline_summary *summary;
    uint64_t from;
    uint64_t to;
    struct buf out;
};

static void put_head(const struct offline_summary *summary, struct buf *out)
{
    buf_append_format(out,
                      "# node %s, term %llu, log from %llu to %llu; committed, as far as this "
                      "node knows, up to %llu\n",
                      summary->node_name, (u64)summary->hard_state.term,
                      (u64)summary->base_index + 1, (u64)summary->last_index,
                      (u64)summary->commit_index);
}

/* RESULT_CLOSED ends the reading: all that was asked for is printed. */
static enum result on_entry(const struct raft_entry *entry, void *context)
{
    struct printing *printing = context;
    if (entry->index > printing->to) {
        return RESULT_CLOSED;
    }
    bool is_wanted = entry->index >= printing->from;
    if (entry->index == printing->summary->commit_index + 1 && is_wanted) {
        buf_append_format(&printing->out, "# not known to be committed from here on\n");
    }
    if (is_wanted) {
        log_epochs_follow(&printing->epochs, entry, &printing->out);
        printing->reader.offset_ms = printing->epochs.time.offset_ms;
    }
    enum result result =
        ctl_entry_read(&printing->reader, entry, is_wanted ? &printing->out : NULL);
    if (buf_size(&printing->out) >= FLUSH_BYTES) {
        ctl_text_flush(&printing->out);
    }
    return result;
}

/* What to print: --count alone means the last ones, as tail does. */
static void choose(const struct ctl_options *options, const struct offline_summary *summary,
                   struct printing *printing)
{
    uint64_t count = options->count;
    bool has_count = ctl_options_has(options, CTL_OPTION_COUNT);
    printing->from = ctl_options_has(options, CTL_OPTION_FROM) ? options->from : 0;
    printing->to = ctl_options_has(options, CTL_OPTION_TO) ? options->to : summary->last_index;
    if (!has_count) {
        return;
    }
    if (ctl_options_has(options, CTL_OPTION_FROM)) {
        uint64_t end = count == 0 ? 0 : printing->from + count - 1;
        printing->to = end < printing->to ? end : printing->to;
    } else {
        printing->from = printing->to > count ? printing->to - count + 1 : 0;
    }
}

static enum ctl_exit refuse_without_log(const char *location)
{
    (void)fprintf(stderr,
                  "quorumctl: %s: %s; name the data directory of a stopped node, or an archive. "
                  "Backups have no log\n",
                  location,
                  access(location, F_OK) == 0 ? "there is no raft.db and no archive"
                                              : strerror(errno));
    return CTL_FAILED;
}

static enum ctl_exit run(const struct ctl_options *options)
{
    const char *directory = options->arguments[0];
    size_t shown_max = ctl_options_has(options, CTL_OPTION_FULL) ? 0 : SHOWN_MAX;
    struct source_request request;
    if (source_request_read(&request, "log", directory, options) != CTL_OK) {
        return CTL_USAGE;
    }
    if (request.kind == SOURCE_ARCHIVE) {
        return ctl_options_has(options, CTL_OPTION_COUNT)
                   ? ctl_usage("log", "-n does not apply to an archive; use --from and --to")
                   : log_archive_print(options, shown_max);
    }
    if (options->since != NULL || options->until != NULL) {
        return ctl_usage("log",
                         "--since and --until apply only to an archive; use --from and --to");
    }
    if (request.kind != SOURCE_NODE) {
        return refuse_without_log(directory);
    }
    if (options->key != NULL) {
        return ctl_options_has(options, CTL_OPTION_COUNT)
                   ? ctl_usage("log", "-n cannot be combined with --key; use --from and --to")
                   : ctl_writers_run(options, shown_max);
    }
    struct offline_summary summary;
    enum result result = offline_read_summary(directory, &summary);
    if (result != RESULT_OK) {
        return ctl_data_exit(result);
    }
    struct printing printing = {.summary = &summary};
    printing.reader.shown_max = shown_max;
    printing.reader.configuration = summary.bootstrap;
    choose(options, &summary, &printing);
    put_head(&summary, &printing.out);
    uint64_t good_index;
    log_epochs_read(&printing.epochs, directory, summary.base_index + 1);
    result = offline_read_log(directory, &summary, &good_index, on_entry, &printing);
    ctl_text_flush(&printing.out);
    buf_deinit(&printing.out);
    mem_free(printing.epochs.stretches);
    return result == RESULT_CLOSED ? CTL_OK : ctl_data_exit(result);
}

const struct ctl_command ctl_command_log = {
    .name = "log",
    .summary = "print the Raft log of a stopped node or of an archive",
    .usage = "DIR [--from INDEX] [--to INDEX] [-n COUNT] [--full]\n"
             "       [--key KEY] [--since TIME] [--until TIME] [--cluster ID]\n"
             "       [--encryption-key FILE]",
    .help = "Prints the Raft log in the data directory DIR. Each entry is shown with its\n"
            "index, term, type and time. A batch shows the node that received its commands,\n"
            "and the commands quoted as in redis-cli. A configuration shows its members.\n"
            "Every row is verified before it is printed. DIR is not modified.\n\n"
            "  --from INDEX   first entry to print; default: the oldest in the log\n"
            "  --to INDEX     last entry to print; default: the newest in the log\n"
            "  -n, --count N  print N entries starting at --from, or the last N entries\n"
            "                 without --from\n"
            "  --full         do not truncate arguments over 64 bytes or commands with over\n"
            "                 64 arguments\n"
            "  --key KEY      show who wrote KEY: print only the commands that have KEY as an\n"
            "                 argument or may change any key (FLUSHALL, FLUSHDB, SWAPDB, and\n"
            "                 FT.DROPINDEX or FT.DROP if they delete documents). Each line\n"
            "                 has the index, time, node and, if recorded, the user. Log files\n"
            "                 from before the start of the current log are searched too, if\n"
            "                 they still exist (see the server option keep-log)\n\n"
            "--key also finds commands inside transactions. For a script or function it\n"
            "checks only the arguments of the call, so it misses a key whose name the script\n"
            "computes. The expiry of a key is not in the log. See docs/recovery.md.\n\n"
            "SCRIPT KILL is a later entry that names the script's entry. Below feature level\n"
            "6, it has no effect on a script that has written.\n\n"
            "DIR may also be an archive (docs/backup.md). The log of each shard is then\n"
            "printed in turn, and --key also prints the --until that restores the data from\n"
            "before each command. --cluster and --encryption-key are those of restore.\n\n"
            "  --since TIME   print only an archive's entries from TIME on, and skip the\n"
            "                 download of older ones. TIME is written as for restore\n"
            "  --until TIME   print only an archive's entries up to TIME\n",
    .exits = "0 success; 1 the log is damaged (the message names the row);\n"
             "2 invalid command line; 3 a node is running on DIR; 4 DIR cannot be read or has\n"
             "no raft.db.",
    .options = CTL_BIT(CTL_OPTION_FROM) | CTL_BIT(CTL_OPTION_TO) | CTL_BIT(CTL_OPTION_COUNT) |
               CTL_BIT(CTL_OPTION_FULL) | CTL_BIT(CTL_OPTION_OF_KEY) | CTL_OPTIONS_ARCHIVE |
               CTL_BIT(CTL_OPTION_SINCE) | CTL_BIT(CTL_OPTION_UNTIL),
    .arguments_min = 1,
    .arguments_max = 1,
    .run = run,
};
