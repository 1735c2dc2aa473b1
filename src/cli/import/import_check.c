/* import_check.c -- see import_check.h. */
#include "cli/import/import_check.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "base/level.h"
#include "base/mem.h"
#include "base/number.h"
#include "cli/import/import_aof.h"
#include "cli/import/import_load.h"
#include "cli/import/import_parts.h"
#include "cli/import/import_rewrite.h"
#include "cli/import/import_search.h"

enum {
    ANSWER_SECONDS = 30,
    PATIENCE_MS = 60000,
    RETRY_MS = 200,
    SERVE_ITEMS = 1024, /* a live source is served after this many items */
    FORMS_MAX = 512,
    FORM_BYTES = 64,
};

#define LIBRARY_END "quorumctl_checks_this_library"

/* A command's name, and its subcommand if it has any. */
struct form {
    char name[FORM_BYTES];
    char refusal[CTL_ERROR_BYTES]; /* "": accepted */
};

struct check {
    struct import_target *target;
    redisContext *node;
    bool has_transactions; /* the user may run MULTI and DISCARD */
    bool has_tried_key;
    bool needs_transactions;
    bool has_tried_document;
    char failure[CTL_ERROR_BYTES]; /* why a question got no answer; "": all got one */
    struct import_report found;
    uint64_t items;
    struct form forms[FORMS_MAX];
    uint32_t forms_count;
};

/* ---- Questions to the cluster ---- */

static bool has_code(const char *error, const char *code)
{
    return strncmp(error, code, strlen(code)) == 0;
}

/* Returns whether the reply is no error. Writes a refusal, or "", into error. A lack of memory is
 * no refusal, because removing the data ends it; nor is a redirection. Any other error, such as
 * CLUSTERDOWN, leaves the question open and fails the check. */
static bool ask(struct check *check, const struct slice *words, uint32_t count, char *error)
{
    error[0] = '\0';
    if (check->failure[0] != '\0') {
        return false;
    }
    const char **texts = mem_alloc_zeroed(count, sizeof(*texts));
    size_t *sizes = mem_alloc_zeroed(count, sizeof(*sizes));
    for (uint32_t i = 0; i < count; i++) {
        texts[i] = (const char *)words[i].bytes;
        sizes[i] = words[i].size;
    }
    redisReply *reply = redisCommandArgv(check->node, (int)count, texts, sizes);
    bool is_accepted = reply != NULL && reply->type != REDIS_REPLY_ERROR;
    const char *text = reply == NULL ? ctl_describe_failure(check->node) : reply->str;
    static const char *const harmless[] = {"OOM", "MOVED", "WRONGSHARD", "CROSSSLOT", NULL};
    if (!is_accepted && !import_error_is_one_of(text, harmless)) {
        bool is_refusal = has_code(text, "ERR") || has_code(text, "NOPERM");
        (void)snprintf(is_refusal ? error : check->failure, CTL_ERROR_BYTES, "%s", text);
    }
    freeReplyObject(reply);
    mem_free(texts);
    mem_free(sizes);
    return is_accepted;
}

/* Sends a command without arguments. */
static bool succeeds(struct check *check, const char *verb)
{
    char error[CTL_ERROR_BYTES];
    struct slice word = slice_of_string(verb);
    return ask(check, &word, 1, error);
}

/* Queues a command and discards it. Without an open transaction it is not sent, as it would run. */
static void try_command(struct check *check, const struct slice *words, uint32_t count, char *error)
{
    error[0] = '\0';
    if (check->has_transactions && succeeds(check, "MULTI")) {
        (void)ask(check, words, count, error);
        (void)succeeds(check, "DISCARD");
    }
    char *arguments = strstr(error, ", with args"); /* they would make each reason a new one */
    if (arguments != NULL) {
        *arguments = '\0';
    }
}

/* Tries a command that the import itself sends. */
static void try_own(struct check *check, const struct slice *words, uint32_t count)
{
    char error[CTL_ERROR_BYTES];
    try_command(check, words, count, error);
    if (error[0] != '\0') {
        import_report_lose(&check->found, 0, words[0], error);
    }
}

/* Runs a library's code, and then reads a variable that does not exist. So the load always fails,
 * and the error shows whether the code got to its end. */
static void try_library(struct check *check, struct slice code)
{
    const uint8_t *end = code.size == 0 ? NULL : memchr(code.bytes, '\n', code.size);
    struct slice title = slice_of(code.bytes, end == NULL ? code.size : (size_t)(end - code.bytes));
    char error[CTL_ERROR_BYTES];
    struct buf trial = {0};
    buf_append_slice(&trial, title);
    buf_append_format(&trial, "\nlocal _ = (function(...) ");
    if (end != NULL) {
        buf_append(&trial, end + 1, code.size - title.size - 1);
    }
    buf_append_format(&trial, "\nend)() " LIBRARY_END "()");
    const struct slice words[] = {SLICE_LITERAL("FUNCTION"), SLICE_LITERAL("LOAD"),
                                  SLICE_LITERAL("REPLACE"), buf_slice(&trial)};
    (void)ask(check, words, 4, error);
    if (error[0] != '\0' && strstr(error, LIBRARY_END) == NULL) {
        import_report_lose(&check->found, 0, title, error);
    }
    buf_deinit(&trial);
}

/* ---- RDB files ---- */

static void check_key(struct check *check, const struct import_rdb_item *item,
                      const struct import_plan *plan)
{
    check->needs_transactions |= plan->way == IMPORT_WAY_PARTS;
    if (!check->has_tried_key) {
        const struct slice words[] = {SLICE_LITERAL("RESTORE"), item->key, SLICE_LITERAL("0"),
                                      SLICE_LITERAL(""), SLICE_LITERAL("REPLACE")};
        check->has_tried_key = true;
        try_own(check, words, 5);
    }
}

static void check_dump(struct check *check, struct slice dump)
{
    const struct import_other *other = check->target->other;
    struct import_rdb rdb;
    struct import_rdb_item item;
    bool is_begun = import_rdb_begin(&rdb, dump);
    while (is_begun && import_rdb_next(&rdb, &item) < IMPORT_RDB_END) {
        struct import_plan plan = import_load_plan(check->target, &item);
        if (plan.way == IMPORT_WAY_REFUSED) {
            import_report_lose(&check->found, item.database, item.key, plan.why_not);
        } else if (item.kind == IMPORT_RDB_LIBRARY) {
            try_library(check, item.key);
        } else if (item.kind == IMPORT_RDB_INDEX && plan.way != IMPORT_WAY_IGNORED) {
            const struct slice words[] = {SLICE_LITERAL("FT.CREATE"), item.key};
            try_own(check, words, 2);
        } else if (item.kind == IMPORT_RDB_KEY && plan.way != IMPORT_WAY_IGNORED) {
            check_key(check, &item, &plan);
        }
        if (other != NULL && ++check->items % SERVE_ITEMS == 0) {
            other->serve(other->context);
        }
    }
    import_rdb_end(&rdb);
}

/* ---- Commands ---- */

/* Asks once for each command name. Returns the error, or NULL. */
static const char *find_refusal(struct check *check, const struct resp_command *command)
{
    const struct slice *words = command->arguments;
    bool has_subcommand = command->arguments_count > 1 &&
                          (slice_is_word(words[0], "function") ||
                           slice_is_word(words[0], "script") || slice_is_word(words[0], "xgroup"));
    char name[FORM_BYTES];
    (void)snprintf(name, sizeof(name), "%.*s %.*s", (int)words[0].size,
                   (const char *)words[0].bytes, has_subcommand ? (int)words[1].size : 0,
                   (const char *)words[has_subcommand].bytes);
    uint32_t i = 0;
    while (i < check->forms_count && strcmp(check->forms[i].name, name) != 0) {
        i++;
    }
    if (i == check->forms_count) {
        i -= i == FORMS_MAX;
        check->forms_count = i + 1;
        memcpy(check->forms[i].name, name, sizeof(name));
        try_command(check, words, command->arguments_count, check->forms[i].refusal);
    }
    return check->forms[i].refusal[0] == '\0' ? NULL : check->forms[i].refusal;
}

/* The highest database that a command touches. */
static uint64_t find_database(const struct resp_command *command, uint64_t selected)
{
    const struct slice *words = command->arguments;
    uint64_t highest = selected;
    for (uint32_t i = 1; i < command->arguments_count && i <= 4; i++) {
        bool is_database = slice_is_word(words[0], "swapdb") ||
                           (i == 2 && slice_is_word(words[0], "move")) ||
                           (i == 4 && slice_is_word(words[0], "copy"));
        uint64_t number = 0;
        if (is_database && number_parse_uint64(words[i], &number) && number > highest) {
            highest = number;
        }
    }
    return highest;
}

static void check_command(struct check *check, const struct resp_command *command,
                          uint64_t database)
{
    const struct slice *words = command->arguments;
    enum import_fit fit = import_parts_fit_command(check->target, command);
    const char *why_not = NULL;
    struct search_error error = {""};
    if (find_database(command, database) >= LIMIT_DATABASES) {
        why_not = import_no_such_database;
    } else if (check->target->limits.lacks_json && import_is_json_command(words[0])) {
        why_not = import_needs_json;
    } else if (!import_search_check(check->target, command, &error)) {
        why_not = error.text;
    } else if (fit == IMPORT_FIT_NONE) {
        why_not = import_too_large_command;
    } else if (fit == IMPORT_FIT_WHOLE) {
        why_not = find_refusal(check, command);
    }
    if (why_not != NULL) {
        import_report_lose(&check->found, database, words[command->arguments_count > 1], why_not);
    } else if (command->arguments_count > 2 && slice_is_word(words[0], "function") &&
               slice_is_word(words[1], "load")) {
        try_library(check, words[command->arguments_count - 1]);
    }
}

static void check_commands(struct check *check, struct slice commands)
{
    struct import_aof aof;
    struct resp_command command;
    struct import_rewrite rewrite = {.keeps_producers =
                                         check->target->limits.level >= LEVEL_LATER_STREAMS};
    import_aof_begin(&aof, commands);
    while (import_aof_next(&aof, &command)) {
        const struct resp_command *sent = import_rewrite(&rewrite, &command);
        check->needs_transactions = true;
        if (sent != NULL) {
            check_command(check, sent, aof.database);
        }
        if (check->target->limits.level == LEVEL_MODULE_TYPES && check->target->limits.has_json &&
            !check->has_tried_document && command.arguments_count > 2 &&
            import_is_json_command(command.arguments[0])) { /* for import_replay.h */
            check->has_tried_document = true;
            try_own(check, (struct slice[]){SLICE_LITERAL("JSON.GET"), command.arguments[1]}, 2);
        }
    }
    import_rewrite_free(&rewrite);
    import_aof_end(&aof);
}

/* ---- The verdict ---- */

static void check_own_commands(struct check *check)
{
    const struct slice flush_functions[] = {SLICE_LITERAL("FUNCTION"), SLICE_LITERAL("FLUSH")};
    const struct slice set_marker[] = {SLICE_LITERAL("SET"), SLICE_LITERAL("quorumctl:import:0"),
                                       SLICE_LITERAL("0")};
    try_own(check, &SLICE_LITERAL("FLUSHALL"), 1);
    if (check->target->limits.has_libraries) {
        try_own(check, flush_functions, 2);
    }
    if (check->needs_transactions && !check->has_transactions) {
        import_report_lose(&check->found, 0, SLICE_LITERAL("MULTI"),
                           "the cluster's user may not run transactions");
    } else if (check->needs_transactions) {
        try_own(check, set_marker, 3);
    }
}

static enum ctl_exit conclude(struct check *check)
{
    if (check->failure[0] != '\0') {
        (void)ctl_complain(import_target_at(check->target, 0)->node, check->failure);
        (void)fprintf(stderr, "The input could not be checked. The cluster is unchanged.\n");
        return CTL_NO;
    }
    if (check->found.lost > 0) {
        (void)fprintf(stderr,
                      "quorumctl: the cluster would refuse %llu keys or commands, so --force "
                      "removes nothing. The cluster is unchanged. To import the rest, run FLUSHALL "
                      "and FUNCTION FLUSH on the cluster, and import again.\n",
                      (unsigned long long)check->found.lost);
        return CTL_NO;
    }
    return CTL_OK;
}

/* Returns false if the connection broke or the cluster is temporarily unable to answer. */
static bool run_check(struct check *check, const struct import_content *contents, uint32_t count)
{
    /* All shards have the same commands and users. */
    check->node = ctl_connect(import_target_at(check->target, 0)->node, check->failure,
                              sizeof(check->failure));
    if (check->node == NULL) {
        return false;
    }
    (void)redisSetTimeout(check->node, (struct timeval){.tv_sec = ANSWER_SECONDS});
    check->has_transactions = succeeds(check, "MULTI") && succeeds(check, "DISCARD");
    for (uint32_t i = 0; i < count; i++) {
        check_dump(check, contents[i].dump);
        check_commands(check, contents[i].commands);
    }
    check_own_commands(check);
    bool is_answered = check->node->err == 0 && !import_error_is_temporary(check->failure);
    redisFree(check->node);
    return is_answered;
}

enum ctl_exit import_check(struct import_target *target, const struct import_content *contents,
                           uint32_t count)
{
    struct check *check = mem_alloc_zeroed(1, sizeof(*check));
    int64_t end_ms = import_now_ms() + PATIENCE_MS;
    check->target = target;
    import_report_end_line(target->report);
    while (!run_check(check, contents, count) && import_now_ms() < end_ms) {
        import_report_clear(&check->found);
        memset(check, 0, sizeof(*check));
        check->target = target;
        if (target->other != NULL) {
            target->other->serve(target->other->context);
        }
        (void)poll(NULL, 0, RETRY_MS);
    }
    enum ctl_exit answer = conclude(check);
    import_report_clear(&check->found);
    mem_free(check);
    return answer;
}
