/* ctl_import.c -- quorumctl import: the data of a Redis goes into a running cluster. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/redis_version.h"
#include "cli/ctl_commands.h"
#include "cli/ctl_profile.h"
#include "cli/import/import_files.h"
#include "cli/import/import_live.h"
#include "cli/import/import_replay.h"

static enum ctl_exit look_for_keys(struct import_target *target, bool *has_keys)
{
    static const char *info[] = {"INFO", "keyspace"};
    static const char *size[] = {"DBSIZE"};
    /* INFO tells what its node has; behind a read that is all that was written before. */
    redisReply *read = import_target_ask(target, 1, size);
    redisReply *reply = read == NULL ? NULL : import_target_ask(target, 2, info);
    freeReplyObject(read);
    if (reply == NULL) {
        return CTL_NO;
    }
    *has_keys = *has_keys || strstr(reply->str, "keys=") != NULL;
    freeReplyObject(reply);
    return CTL_OK;
}

/* Changes, unlike whole values, need what was there before them and nothing else: a list that the
 * cluster has already would have their elements, too. Finds out whether data is to be removed.
 * doubt: why the input may not replace the cluster's data; NULL if it may. */
static enum ctl_exit find_room(struct import_target *target, bool may_empty, const char *doubt,
                               bool *must_empty)
{
    for (uint32_t i = 0; i < import_target_count(target); i++) {
        if (look_for_keys(import_target_at(target, i), must_empty) != CTL_OK) {
            return CTL_NO;
        }
    }
    *must_empty =
        *must_empty || (may_empty && (target->limits.has_libraries || target->limits.has_indexes));
    if (*must_empty && ctl_profile_is_inferred()) {
        return ctl_complain(
            target->node,
            "nothing answers at the default address, and this node, which a configuration file "
            "names, already has data; to import into it, name it with -p or -s");
    }
    if (*must_empty && doubt != NULL) {
        (void)fprintf(stderr, "quorumctl: %s. The cluster holds data, and is unchanged.\n", doubt);
        return CTL_NO;
    }
    if (*must_empty && !may_empty) {
        (void)fprintf(stderr,
                      "quorumctl: the cluster already has keys, but this import needs an empty "
                      "cluster; --force removes all keys, including those of an earlier import\n");
        return CTL_NO;
    }
    return CTL_OK;
}

/* ---- Files ---- */

static enum ctl_exit import_input(struct import_target *target, const struct ctl_options *options)
{
    struct import_files files = {.count = 0};
    bool may_empty = ctl_options_has(options, CTL_OPTION_FORCE);
    bool must_empty = false;
    enum ctl_exit answer =
        import_files_open(&files, options->arguments, (uint32_t)options->arguments_count);
    const char *doubt = (const char *)buf_slice(&files.doubt).bytes;
    if (answer == CTL_OK) {
        answer = import_target_open(target);
    }
    if (answer == CTL_OK && (files.has_commands || may_empty || ctl_profile_is_inferred())) {
        answer = find_room(target, may_empty, doubt, &must_empty);
    }
    if (answer == CTL_OK && doubt != NULL) {
        (void)fprintf(stderr, "quorumctl: warning: %s.\n", doubt);
    }
    if (answer == CTL_OK) {
        answer = import_files_load(&files, target, must_empty);
    }
    import_files_close(&files);
    return answer;
}

/* ---- A running server ---- */

static enum ctl_exit import_server(const struct ctl_options *options, struct import_live *live,
                                   struct import_address *address)
{
    const char *secret = getenv("QUORUM_SOURCE_PASSWORD");
    struct ctl_target node = {.port = address->port};
    (void)snprintf(node.host, sizeof(node.host), "%s", address->host);
    node.password = address->password[0] != '\0' ? address->password : secret;
    node.user = address->user[0] != '\0' ? address->user : NULL;
    node.tls = address->speaks_tls ? &options->tls : NULL;
    live->target.has_only = address->has_database;
    live->target.only = address->database;
    enum ctl_exit answer = import_target_open(&live->target);
    if (answer == CTL_OK) {
        answer = find_room(&live->target, ctl_options_has(options, CTL_OPTION_FORCE), NULL,
                           &live->must_empty);
    }
    if (answer == CTL_OK) {
        answer = import_live_open(live, &node, ctl_options_has(options, CTL_OPTION_SINGLE_NODE));
    }
    if (answer == CTL_OK) {
        answer = import_live_run(live, ctl_options_has(options, CTL_OPTION_CUT_OVER));
        if (live->feeds[0].source.history[0] != '\0') {
            import_report_print(live->target.report);
        }
    }
    return answer;
}

static enum ctl_exit follow_server(const struct ctl_options *options, struct import_target target)
{
    struct import_address address;
    struct import_live live = {.target = target};
    const struct import_other source = {import_live_descriptor, import_live_serve, &live};
    const char *why = import_address_read(options->arguments[0], &address);
    if (why != NULL) {
        return ctl_usage("import", why);
    }
    live.verifies_all = options->verify != NULL && strcmp(options->verify, "all") == 0;
    if (options->verify != NULL && !live.verifies_all && strcmp(options->verify, "sample") != 0) {
        return ctl_usage("import", "--verify takes 'all' or 'sample'");
    }
    live.target.other = &source;
    enum ctl_exit answer = import_server(options, &live, &address);
    import_live_close(&live);
    import_target_close(&live.target);
    return answer;
}

/* ---- The command ---- */

static enum ctl_exit run(const struct ctl_options *options)
{
    struct import_report report = {.keys = 0};
    struct import_target target = {
        .node = &options->target, .report = &report, .replay = import_replay};
    target.ignores_memory = ctl_options_has(options, CTL_OPTION_IGNORE_MEMORY);
    if (options->json_version != NULL &&
        !version_parse_redis(slice_of_string(options->json_version), &target.json_version)) {
        return ctl_usage("import", "--json-version takes a version of RedisJSON, such as 2.8.9");
    }
    enum ctl_exit answer;
    for (int i = 0; i < options->arguments_count && options->arguments_count > 1; i++) {
        if (import_address_is(options->arguments[i])) {
            return ctl_usage("import", "a running server must be the only source");
        }
    }
    if (import_address_is(options->arguments[0])) {
        answer = follow_server(options, target);
    } else if (ctl_options_has(options, CTL_OPTION_CUT_OVER)) {
        return ctl_usage("import",
                         "--cut-over requires a running server as the source (redis://...)");
    } else if (ctl_options_has(options, CTL_OPTION_SINGLE_NODE)) {
        return ctl_usage("import",
                         "--single-node requires a running server as the source (redis://...)");
    } else if (options->verify != NULL) {
        return ctl_usage("import",
                         "--verify requires a running server as the source (redis://...)");
    } else {
        answer = import_input(&target, options);
        import_target_close(&target);
    }
    answer = answer == CTL_OK && report.lost > 0 ? CTL_NO : answer;
    import_report_clear(&report);
    return answer;
}

const struct ctl_command ctl_command_import = {
    .name = "import",
    .summary = "import data from Redis, Valkey or KeyDB into a running cluster",
    .usage = "FILE... | DIR | -\n"
             "       | redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE]\n"
             "       [--cut-over] [--verify all] [--force] [--ignore-memory] [--single-node]\n"
             "       [--json-version VERSION] [-h HOST] [-p PORT] [-a PASSWORD]",
    .help = "From files: FILE is a dump.rdb, an append-only file, a manifest or a pipe. DIR\n"
            "is an appendonlydir, and '-' is standard input. Several files are imported in\n"
            "the order given. All of them are read and checked before the cluster is changed.\n"
            "Keys in a dump.rdb replace existing keys of the same name; other keys are kept.\n"
            "An append-only file needs an empty cluster, and all its parts must be given in\n"
            "one command. See docs/migrate.md.\n\n"
            "From a running server: with redis:// (or rediss:// for TLS), quorumctl connects\n"
            "as a replica, copies all data, and then streams every change. The cluster must\n"
            "be empty. Broken connections are reopened. Press Ctrl-C to stop, or Enter to cut\n"
            "over. If the server is a node of a Redis Cluster, all masters are imported. See\n"
            "docs/migrate.md.\n\n"
            "If the cluster is sharded, each key goes to the shard that owns its slot.\n\n"
            "A cut-over pauses writes on the source, copies the last changes, compares 1000\n"
            "random keys, and reports when you can move the clients. The source stays paused\n"
            "for an hour. If the source cannot pause, its clients must stop writing for ten\n"
            "seconds instead.\n\n"
            "Before it loads anything, the import estimates the memory that the keys need,\n"
            "and stops if they will not fit under maxmemory or the cluster's safe limit.\n\n"
            "  --cut-over           cut over as soon as all data is copied\n"
            "  --verify all|sample  which keys the cut-over compares; default: sample. Writes\n"
            "                       on the source stay paused during the comparison\n"
            "  -f, --force          first remove the cluster's keys, function libraries and\n"
            "                       search indexes. The input is checked before that, but\n"
            "                       the import can still fail later, so take a backup\n"
            "  --ignore-memory      import even if the estimate says the data will not fit\n"
            "  --json-version VERSION\n"
            "                       the source's version of RedisJSON, such as 2.8.9, whose\n"
            "                       results the JSON commands must have\n"
            "  --single-node        import only the named node of a Redis Cluster\n\n"
            "Anything that cannot be imported, such as a vector set, is listed with the\n"
            "reason, and the import continues. Put the source's password in\n"
            "$QUORUM_SOURCE_PASSWORD to hide it from other users of this machine. The\n"
            "connection options below apply to the cluster. --cacert and the options after it\n"
            "also apply to a rediss:// source.\n",
    .exits = "0 everything was imported; 1 something was not imported, a file is\n"
             "damaged, the data will not fit, or the source or the cluster refused; 2 invalid\n"
             "command line; 4 a file cannot be read or written.",
    .options = CTL_OPTIONS_NODE | CTL_BIT(CTL_OPTION_CUT_OVER) | CTL_BIT(CTL_OPTION_FORCE) |
               CTL_BIT(CTL_OPTION_VERIFY) | CTL_BIT(CTL_OPTION_IGNORE_MEMORY) |
               CTL_BIT(CTL_OPTION_SINGLE_NODE) | CTL_BIT(CTL_OPTION_JSON_VERSION),
    .arguments_min = 1,
    .arguments_max = CTL_ARGUMENTS_MAX,
    .run = run,
};
