/* ctl_export.c -- quorumctl export: one RDB file of all shards, from a new or existing backup. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/ctl_commands.h"
#include "cli/data/ctl_copy.h"
#include "cli/data/ctl_data.h"
#include "cli/data/export_rdb.h"
#include "cli/data/source.h"
#include "command/rdb/rdb_file.h"

typedef unsigned long long u64;

/* The temporary files; an empty name means none. They are global for the signal handler. */
static struct {
    struct source source;
    char backup[CTL_INPUT_PATH_BYTES]; /* of the running cluster */
    char output[PATH_MAX];
} temporary;

static void remove_temporary(void)
{
    (void)unlink(temporary.source.input.copy);
    (void)unlink(temporary.backup);
    (void)unlink(temporary.output);
}

static void on_signal(int number)
{
    remove_temporary();
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

/* A closed pipe and the file size limit become write errors. */
static void handle_signals(void)
{
    static const int ending[] = {SIGINT, SIGTERM, SIGHUP};
    for (size_t i = 0; i < sizeof(ending) / sizeof(ending[0]); i++) {
        if (signal(ending[i], on_signal) == SIG_IGN) { /* as under nohup */
            (void)signal(ending[i], SIG_IGN);
        }
    }
    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGXFSZ, SIG_IGN);
}

/* ---- The backup ---- */

static enum ctl_exit open_cluster(const struct ctl_options *options, struct ctl_parts **parts)
{
    struct ctl_copy copy = {.context = NULL};
    enum ctl_exit answer = CTL_FAILED;
    int descriptor = ctl_input_create(temporary.backup);
    if (descriptor >= 0) {
        (void)close(descriptor);
        answer = ctl_copy_save(&copy, &options->target, temporary.backup);
    }
    if (answer == CTL_FAILED) {
        (void)fprintf(stderr, "quorumctl: the export needs space for a temporary backup; set "
                              "TMPDIR to use another directory\n");
    }
    return answer == CTL_OK ? ctl_data_exit(ctl_parts_open(temporary.backup, parts)) : answer;
}

static bool is_same_file(const char *a, const char *b)
{
    struct stat left;
    struct stat right;
    return stat(a, &left) == 0 && stat(b, &right) == 0 && left.st_dev == right.st_dev &&
           left.st_ino == right.st_ino;
}

/* ---- The RDB file ---- */

/* from is NULL for the running cluster. */
static enum ctl_exit write_rdb(const struct ctl_options *options, const struct source_request *from,
                               struct export_rdb *rdb)
{
    struct source *source = &temporary.source;
    enum ctl_exit answer =
        from == NULL ? open_cluster(options, &source->parts) : source_open(source, from);
    if (answer == CTL_OK && from != NULL && is_same_file(source->name, options->arguments[0])) {
        answer = ctl_usage("export", "the RDB file would replace the backup; choose another name");
    }
    if (answer == CTL_OK) {
        answer = ctl_data_exit(export_rdb_write(source->parts, rdb));
    }
    /* Data that --until or an archive selects can also be refused for other reasons. */
    if (answer == CTL_NO && from != NULL &&
        (source->parts != NULL || (from->until == NULL && from->kind != SOURCE_ARCHIVE))) {
        (void)fprintf(stderr,
                      "quorumctl: cannot export %s: the backup is damaged or incomplete; use "
                      "another backup, or omit --from to export the running cluster\n",
                      source->name);
    } else if (answer == CTL_NO && source->parts != NULL) {
        (void)fprintf(stderr, "quorumctl: the cluster's backup is damaged; try again\n");
    }
    source_close(source);
    return answer;
}

/* The temporary name is unique, so two exports never rename each other's unfinished file. */
static enum ctl_exit save(const struct ctl_options *options, const struct source_request *from,
                          struct export_rdb *rdb)
{
    bool may_replace = ctl_options_has(options, CTL_OPTION_FORCE);
    if (strlen(rdb->name) + sizeof(".part-XXXXXX") > sizeof(temporary.output)) {
        return ctl_usage("export", "the path is too long");
    }
    if (ctl_copy_is_taken(rdb->name, may_replace)) {
        return CTL_FAILED;
    }
    (void)snprintf(temporary.output, sizeof(temporary.output), "%s.part-XXXXXX", rdb->name);
    rdb->descriptor = mkstemp(temporary.output);
    if (rdb->descriptor < 0) {
        (void)fprintf(stderr, "quorumctl: cannot create %s: %s; choose a writable directory\n",
                      rdb->name, strerror(errno));
        temporary.output[0] = '\0';
        return CTL_FAILED;
    }
    enum ctl_exit answer = write_rdb(options, from, rdb);
    if (answer == CTL_OK && fsync(rdb->descriptor) != 0) {
        (void)fprintf(
            stderr, "quorumctl: cannot flush %s: %s; free disk space, or export to another disk\n",
            rdb->name, strerror(errno));
        answer = CTL_FAILED;
    }
    (void)close(rdb->descriptor);
    if (answer == CTL_OK && ctl_copy_is_taken(rdb->name, may_replace)) { /* created meanwhile */
        answer = CTL_FAILED;
    }
    return answer == CTL_OK ? ctl_copy_put_in_place(temporary.output, rdb->name) : answer;
}

static void print_done(const struct export_rdb *rdb, FILE *to)
{
    bool is_plain = rdb->version == RDB_FILE_PLAIN;
    (void)fprintf(to,
                  "%s: RDB version %llu for Redis %s or later, %llu keys, %llu function "
                  "libraries, %llu bytes\n",
                  rdb->name, (u64)rdb->version, is_plain ? "7.0" : "7.4", (u64)rdb->keys_count,
                  (u64)rdb->libraries_count, (u64)rdb->bytes);
    export_omit_report(&rdb->omit, &rdb->found, to);
    if (rdb->timed_count > 0 && is_plain) {
        (void)fprintf(stderr,
                      "quorumctl: dropped the TTLs of %llu hash fields, which will never expire; "
                      "--rdb-version 12 keeps them\n",
                      (u64)rdb->timed_count);
    } else if (rdb->timed_count > 0) {
        (void)fprintf(to,
                      "%llu hash fields have a TTL. For Redis 7.0, 7.2 or Valkey, --rdb-version 10 "
                      "drops these TTLs.\n",
                      (u64)rdb->timed_count);
    }
}

static enum ctl_exit refuse_omit(void)
{
    struct buf text = {0};
    buf_append_format(&text, "--omit takes modules, or a list such as indexes,json of these: ");
    export_omit_list_names(&text);
    buf_append_byte(&text, '\0');
    const enum ctl_exit answer = ctl_usage("export", (const char *)buf_slice(&text).bytes);
    buf_deinit(&text);
    return answer;
}

static enum ctl_exit run(const struct ctl_options *options)
{
    bool is_pipe = strcmp(options->arguments[0], "-") == 0;
    struct export_rdb rdb = {.descriptor = STDOUT_FILENO,
                             .name = is_pipe ? "standard output" : options->arguments[0],
                             .version = options->rdb_version};
    if (ctl_options_has(options, CTL_OPTION_RDB_VERSION) && rdb.version != RDB_FILE_PLAIN &&
        rdb.version != RDB_FILE_TIMED) {
        return ctl_usage("export", "--rdb-version takes 10 (Redis 7.0) or 12 (Redis 7.4)");
    }
    if (options->omit[0] != '\0' && !export_omit_parse(options->omit, &rdb.omit)) {
        return refuse_omit();
    }
    if (options->backup != NULL && (options->given & CTL_OPTIONS_NODE) != 0) {
        return ctl_usage("export", "--from reads a backup, so it takes no connection options");
    }
    if (options->backup == NULL && (options->given & SOURCE_OPTIONS) != 0) {
        return ctl_usage("export", "--until, --log, --cluster and --encryption-key select saved "
                                   "data, so they need --from");
    }
    struct source_request request;
    const struct source_request *from = options->backup == NULL ? NULL : &request;
    if (from != NULL &&
        source_request_read(&request, "export", options->backup, options) != CTL_OK) {
        return CTL_USAGE;
    }
    request.notes = is_pipe ? stderr : stdout;
    request.may_guess_cluster = true; /* as in version 0.4.0 */
    if (is_pipe && isatty(STDOUT_FILENO) == 1) {
        return ctl_usage("export",
                         "standard output is a terminal; redirect it to a file or a pipe");
    }
    handle_signals();
    enum ctl_exit answer = is_pipe ? write_rdb(options, from, &rdb) : save(options, from, &rdb);
    remove_temporary();
    if (answer == CTL_OK) {
        print_done(&rdb, is_pipe ? stderr : stdout);
    }
    return answer;
}

const struct ctl_command ctl_command_export = {
    .name = "export",
    .summary = "write the data of all shards to one RDB file for Redis",
    .usage = "FILE|- [--rdb-version 10|12] [--omit LIST] [--force]\n"
             "       [--from SOURCE]\n"
             "       " SOURCE_USAGE "\n"
             "       [-h HOST] [-p PORT] [-a PASSWORD]",
    .help = "Writes the keys, expiry times and functions of all shards, as of one instant, to\n"
            "an RDB file that redis-server loads. Users and options are not exported.\n"
            "JSON documents, sketches and search indexes need Redis's modules there.\n\n"
            "Without --from, it first backs up the running cluster to a temporary file in\n"
            "$TMPDIR or /tmp. A replay, a delta or a piped backup needs space there too.\n\n"
            "FILE appears only when it is complete, and only its owner can read it. Use '-'\n"
            "to write to standard output; the exit status then reports whether the output is\n"
            "complete. See docs/migrate.md.\n\n"
            "  --from SOURCE    read saved data instead of the running cluster\n"
            "  --rdb-version N  10 needs Redis 7.0, and drops the TTLs of hash fields. 12\n"
            "                   needs Redis 7.4, and keeps them. Default: 12 if a hash\n"
            "                   field has a TTL, otherwise 10\n"
            "  --omit LIST      leave out what the target Redis lacks, and print the counts.\n"
            "                   LIST has commas between names such as indexes and json. An\n"
            "                   export prints the names that apply. 'sketches' means all\n"
            "                   filters and sketches, and 'modules' all that needs a module.\n"
            "                   Repeating the option adds to the list\n"
            "  -f, --force      replace FILE if it exists\n\n" SOURCE_HELP,
    .exits = "0 success; 1 the node refused or is unreachable, or the backup is\n"
             "damaged; 2 invalid command line; 4 FILE exists, or a file cannot be read or\n"
             "written.",
    .options = CTL_OPTIONS_NODE | CTL_BIT(CTL_OPTION_FORCE) | CTL_BIT(CTL_OPTION_FROM_BACKUP) |
               CTL_BIT(CTL_OPTION_RDB_VERSION) | CTL_BIT(CTL_OPTION_OMIT) | SOURCE_OPTIONS,
    .arguments_min = 1,
    .arguments_max = 1,
    .run = run,
};
