/* ctl_members.c -- quorumctl members, add, promote, demote, remove, transfer and skip.
 *
 * Thin: each sends one QUORUM command, which any node takes and hands to the leader, and shows the
 * answer. What is refused, and why, is the leader's to say.
 */
#include <stdio.h>
#include <string.h>

#include "base/number.h"
#include "cli/cluster/ctl_survey.h"
#include "cli/ctl_commands.h"
#include "cli/ctl_reply.h"
#include "cli/ctl_table.h"
#include "cli/ctl_text.h"

enum { WORDS_MAX = 12, ANSWER_SECONDS = 60, CELL_BYTES = LIMIT_ADDRESS_BYTES };

struct request {
    const char *words[WORDS_MAX];
    int count;
};

static void add_word(struct request *request, const char *word)
{
    request->words[request->count++] = word;
}

static void add_pair(struct request *request, const char *word, const char *value)
{
    if (value != NULL) {
        add_word(request, word);
        add_word(request, value);
    }
}

static void add_flag(struct request *request, const struct ctl_options *options,
                     enum ctl_option option, const char *word)
{
    if (ctl_options_has(options, option)) {
        add_word(request, word);
    }
}

/* Sends a request. Returns NULL, with the cause in error, if it is refused or not answered. */
static redisReply *call(const struct ctl_target *target, struct request *request,
                        char error[CTL_ERROR_BYTES])
{
    redisContext *context = ctl_connect(target, error, CTL_ERROR_BYTES);
    redisReply *reply = NULL;
    if (context != NULL) {
        reply = ctl_call(context, ANSWER_SECONDS, request->count, request->words, error);
        redisFree(context);
    }
    return reply;
}

/* Sends a request. Prints the cause and returns NULL if it is refused or not answered. */
static redisReply *ask(const struct ctl_target *target, struct request *request)
{
    char error[CTL_ERROR_BYTES];
    redisReply *reply = call(target, request, error);
    if (reply == NULL) {
        (void)ctl_complain(target, error);
    }
    return reply;
}

/* Each shard has its own members, and their names may repeat among shards. */
static void name_shard(const struct ctl_target *target)
{
    char error[CTL_ERROR_BYTES];
    struct ctl_shards shards;
    if (ctl_shards_read(target, &shards, error) && ctl_shards_are_several(&shards)) {
        (void)fprintf(stderr,
                      "quorumctl: this concerns shard %u; for another shard, connect to one of its "
                      "nodes (see quorumctl shards)\n",
                      shards.own);
    }
    ctl_shards_release(&shards);
}

/* Sends a change; says what it came to. */
static enum ctl_exit change(const struct ctl_options *options, struct request *request,
                            const char *done)
{
    name_shard(&options->target);
    redisReply *reply = ask(&options->target, request);
    if (reply == NULL) {
        return CTL_NO;
    }
    if (reply->type == REDIS_REPLY_INTEGER) {
        printf("%s (log index %lld)\n", done, reply->integer);
    } else {
        printf("%s\n", done);
    }
    freeReplyObject(reply);
    return CTL_OK;
}

/* ---- members ---- */

static const struct ctl_column columns[] = {
    {"NODE", false}, {"ROLE", false},  {"MATCH", true},    {"REACHABLE", false}, {"RAFT", false},
    {"HTTP", false}, {"REDIS", false}, {"VERSION", false}, {"LEVEL", true}};
static const char *const fields[] = {"id",   "role",  "match",   "reachable", "raft",
                                     "http", "redis", "version", "level"};
enum { FIELDS_COUNT = sizeof(fields) / sizeof(fields[0]) };

static const char *cell_text(const char *field, const char *value)
{
    if (strcmp(field, "reachable") == 0 && value[0] != '\0') {
        return strcmp(value, "0") == 0 ? "no" : "yes";
    }
    return value[0] == '\0' ? "-" : value;
}

static void add_member(struct ctl_table *table, const redisReply *member)
{
    char cells[FIELDS_COUNT][CELL_BYTES];
    const char *row[FIELDS_COUNT];
    char https[CELL_BYTES];
    char url[CTL_HTTP_TEXT_BYTES];
    ctl_reply_text(member, "https", https, sizeof(https));
    for (int i = 0; i < FIELDS_COUNT; i++) {
        ctl_reply_text(member, fields[i], cells[i], CELL_BYTES);
        row[i] = strcmp(fields[i], "http") == 0 ? ctl_text_http(cells[i], https, url)
                                                : cell_text(fields[i], cells[i]);
    }
    ctl_table_add(table, row);
}

/* Only the leader knows the members' progress. If it does not respond, the target's list is used.
 */
static redisReply *ask_members(const struct ctl_target *target)
{
    struct request request = {.words = {"QUORUM", "MEMBERS"}, .count = 2};
    struct ctl_target leader;
    char error[CTL_ERROR_BYTES];
    redisReply *own = ask(target, &request);
    if (own == NULL || !ctl_survey_find_leader(target, &leader)) {
        return own;
    }
    redisReply *reply = call(&leader, &request, error);
    if (reply == NULL) {
        return own;
    }
    freeReplyObject(own);
    return reply;
}

static enum ctl_exit run_members(const struct ctl_options *options)
{
    redisReply *reply = ask_members(&options->target);
    if (reply == NULL) {
        return CTL_NO;
    }
    name_shard(&options->target);
    struct buf out = {0};
    struct ctl_table *table = ctl_table_create(columns, FIELDS_COUNT);
    for (size_t i = 0; reply->type == REDIS_REPLY_ARRAY && i < reply->elements; i++) {
        add_member(table, reply->element[i]);
    }
    ctl_table_write(table, &out);
    ctl_text_flush(&out);
    ctl_table_destroy(table);
    buf_deinit(&out);
    freeReplyObject(reply);
    return CTL_OK;
}

/* ---- The changes ---- */

/* Adding a member again succeeds, but does not change its role. Returns the text for a member whose
 * role is not the requested one, or NULL. */
static const char *find_kept_role(const struct ctl_options *options)
{
    struct request request = {.words = {"QUORUM", "MEMBERS"}, .count = 2};
    char error[CTL_ERROR_BYTES];
    redisReply *reply = call(&options->target, &request, error);
    const char *text = NULL;
    for (size_t i = 0; reply != NULL && i < reply->elements; i++) {
        char name[CELL_BYTES];
        char role[CELL_BYTES];
        ctl_reply_text(reply->element[i], "id", name, sizeof(name));
        ctl_reply_text(reply->element[i], "role", role, sizeof(role));
        bool is_learner = strcmp(role, "learner") == 0;
        if (strcmp(name, options->arguments[0]) == 0 &&
            is_learner != ctl_options_has(options, CTL_OPTION_LEARNER)) {
            text = is_learner ? "already a learner; quorumctl promote makes it a voter"
                              : "already a voter; quorumctl demote makes it a learner";
        }
    }
    freeReplyObject(reply);
    return text;
}

static enum ctl_exit run_add(const struct ctl_options *options)
{
    struct request request = {.count = 0};
    add_word(&request, "QUORUM");
    add_word(&request, "ADD");
    add_word(&request, options->arguments[0]);
    add_word(&request, options->arguments[1]);
    add_pair(&request, "HTTP", options->http);
    add_pair(&request, "REDIS", options->redis);
    add_flag(&request, options, CTL_OPTION_LEARNER, "LEARNER");
    add_flag(&request, options, CTL_OPTION_FORCE, "FORCE");
    const char *kept = find_kept_role(options);
    const char *added = ctl_options_has(options, CTL_OPTION_LEARNER)
                            ? "added as a learner"
                            : "added; it becomes a voter when it has caught up";
    return change(options, &request, kept != NULL ? kept : added);
}

static enum ctl_exit change_member(const struct ctl_options *options, const char *subcommand,
                                   const char *done)
{
    struct request request = {.count = 0};
    add_word(&request, "QUORUM");
    add_word(&request, subcommand);
    add_word(&request, options->arguments[0]);
    add_flag(&request, options, CTL_OPTION_FORCE, "FORCE");
    return change(options, &request, done);
}

static enum ctl_exit run_remove(const struct ctl_options *options)
{
    return change_member(options, "REMOVE", "removed");
}

static enum ctl_exit run_promote(const struct ctl_options *options)
{
    return change_member(options, "PROMOTE", "promoted to voter");
}

static enum ctl_exit run_demote(const struct ctl_options *options)
{
    return change_member(options, "DEMOTE", "demoted to learner");
}

static enum ctl_exit run_transfer(const struct ctl_options *options)
{
    struct request request = {.count = 0};
    add_word(&request, "QUORUM");
    add_word(&request, "TRANSFER");
    if (options->arguments_count > 0) {
        add_word(&request, options->arguments[0]);
    }
    return change(options, &request, "leadership handed over");
}

static enum ctl_exit run_skip(const struct ctl_options *options)
{
    int64_t index;
    if (!number_parse_int64(slice_of_string(options->arguments[0]), &index) || index <= 0) {
        return ctl_usage("skip", "INDEX must be the log index that quorumctl status reports for "
                                 "the quarantined command");
    }
    struct request request = {.count = 0};
    add_word(&request, "QUORUM");
    add_word(&request, "SKIP");
    add_word(&request, options->arguments[0]);
    add_flag(&request, options, CTL_OPTION_FORCE, "FORCE");
    enum ctl_exit status = change(options, &request, "skipped: the command fails on every node");
    if (status == CTL_OK && ctl_options_has(options, CTL_OPTION_FORCE)) {
        (void)puts("if the command was part of a transaction across shards, the other shards keep "
                   "their parts; check the transaction's keys, and repair them");
    }
    return status;
}

static const char exits[] =
    "0 success; 1 refused (the message gives the reason), unreachable,\n"
    "or UNKNOWN: the change may still take effect, so check quorumctl members;\n"
    "2 invalid command line.";

#define FORCE_HELP                                                                                 \
    "\n"                                                                                           \
    "  -f, --force      make the change even if too few voters of the new membership\n"            \
    "                   have responded recently to commit it\n"

const struct ctl_command ctl_command_members = {
    .name = "members",
    .summary = "list the members of the cluster, as the leader sees them",
    .usage = "[-h HOST] [-p PORT] [-a PASSWORD]",
    .help = "Lists every member of the cluster with its addresses. If the leader cannot be\n"
            "reached, it prints the selected node's list, which lacks MATCH and REACHABLE for\n"
            "the other members. See docs/operations.md.\n\n"
            "  ROLE       voter, learner, or joining (a learner that becomes a voter when it\n"
            "             has caught up)\n"
            "  MATCH      index up to which the member's log is known to match the leader's\n"
            "  REACHABLE  whether the member responds to the leader\n"
            "  VERSION    version that the member runs, or was last known to run\n"
            "  LEVEL      highest feature level that the member supports, or - if it is not\n"
            "             connected. The cluster uses a level that all members support\n",
    .exits = "0 success; 1 refused or unreachable; 2 invalid command line.",
    .options = CTL_OPTIONS_NODE,
    .run = run_members,
};

const struct ctl_command ctl_command_add = {
    .name = "add",
    .summary = "add a node to the cluster",
    .usage = "NAME RAFT-ADDRESS [--http ADDRESS] [--redis ADDRESS]\n"
             "       [--learner] [--force] [-h HOST] [-p PORT] [-a PASSWORD]",
    .help =
        "Adds the node NAME (its --id), which the other nodes reach at RAFT-ADDRESS\n"
        "(host:port). The node joins as a learner and automatically becomes a voter when\n"
        "it has caught up. A new node that is started with --join adds itself, and does\n"
        "not need this command. See docs/operations.md.\n\n"
        "  --http ADDRESS   host:port of the new node for HTTP clients\n"
        "  --redis ADDRESS  host:port of the new node for Redis clients\n"
        "  --learner        keep the node a learner until you run quorumctl promote\n" FORCE_HELP,
    .exits = exits,
    .options = CTL_OPTIONS_NODE | CTL_BIT(CTL_OPTION_HTTP) | CTL_BIT(CTL_OPTION_REDIS) |
               CTL_BIT(CTL_OPTION_LEARNER) | CTL_BIT(CTL_OPTION_FORCE),
    .arguments_min = 2,
    .arguments_max = 2,
    .run = run_add,
};

const struct ctl_command ctl_command_remove = {
    .name = "remove",
    .summary = "remove a node from the cluster",
    .usage = "NAME [--force] [-h HOST] [-p PORT] [-a PASSWORD]",
    .help = "Removes the node NAME from the cluster. The change is refused unless a majority\n"
            "of the remaining voters has responded recently. See docs/operations.md.\n" FORCE_HELP,
    .exits = exits,
    .options = CTL_OPTIONS_NODE | CTL_BIT(CTL_OPTION_FORCE),
    .arguments_min = 1,
    .arguments_max = 1,
    .run = run_remove,
};

const struct ctl_command ctl_command_promote = {
    .name = "promote",
    .summary = "promote a learner to voter",
    .usage = "NAME [--force] [-h HOST] [-p PORT] [-a PASSWORD]",
    .help = "Promotes the learner NAME to voter. The change is refused until the learner has\n"
            "caught up with the log. See docs/operations.md.\n" FORCE_HELP,
    .exits = exits,
    .options = CTL_OPTIONS_NODE | CTL_BIT(CTL_OPTION_FORCE),
    .arguments_min = 1,
    .arguments_max = 1,
    .run = run_promote,
};

const struct ctl_command ctl_command_demote = {
    .name = "demote",
    .summary = "demote a voter to learner",
    .usage = "NAME [--force] [-h HOST] [-p PORT] [-a PASSWORD]",
    .help = "Makes the member NAME a learner. It keeps its data and its clients, but does not\n"
            "vote or lead until you promote it. See docs/zones.md.\n" FORCE_HELP,
    .exits = exits,
    .options = CTL_OPTIONS_NODE | CTL_BIT(CTL_OPTION_FORCE),
    .arguments_min = 1,
    .arguments_max = 1,
    .run = run_demote,
};

const struct ctl_command ctl_command_transfer = {
    .name = "transfer",
    .summary = "transfer leadership to another node",
    .usage = "[NAME] [-h HOST] [-p PORT] [-a PASSWORD]",
    .help = "Transfers leadership to the voter NAME. Without NAME, the leader chooses the\n"
            "best candidate. If another voter has a higher leader-priority, leadership moves\n"
            "there after one minute. See docs/operations.md and docs/zones.md.\n",
    .exits = exits,
    .options = CTL_OPTIONS_NODE,
    .arguments_max = 1,
    .run = run_transfer,
};

const struct ctl_command ctl_command_skip = {
    .name = "skip",
    .summary = "make a quarantined command fail on every node",
    .usage = "INDEX [--force] [-h HOST] [-p PORT] [-a PASSWORD]",
    .help = "A node that has crashed twice in the same command is quarantined: it does not\n"
            "apply that log entry, and it serves no data. quorumctl status reports the\n"
            "entry's index. This command makes the quarantined command of entry INDEX fail on\n"
            "every node. The other commands of the entry still run. You can send it to any\n"
            "node. See docs/recovery.md.\n\n"
            "  -f, --force  skip the command even if a member has applied it. That member\n"
            "               discards its state and fetches a snapshot, and the command's\n"
            "               effects are lost. If the command is part of a transaction across\n"
            "               shards, the other shards keep their parts\n",
    .exits = "0 success; 1 refused, unreachable, or not confirmed (UNKNOWN), as\n"
             "the message explains; 2 invalid command line.",
    .options = CTL_OPTIONS_NODE | CTL_BIT(CTL_OPTION_FORCE),
    .arguments_min = 1,
    .arguments_max = 1,
    .run = run_skip,
};
