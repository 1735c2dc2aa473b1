/* clients_pipeline.c -- see clients_pipeline.h. */
#include "chaos/clients_pipeline.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "lib/check.h"

enum { GROUPS_MAX = 12, GROUP_COMMANDS_MAX = 6, KEY_BYTES = 64 };

/* A letter is a command: INCR, GET or WATCH of the counter, MULTI and EXEC as brackets, SELECT 0 or
 * 1, PING (e), and RPUSH or BLPOP of a list that only this group uses. */
static const char *const GROUPS[] = {"i",      "g",    "ie", "(i)", "wg(i)",
                                     "iwg(i)", "1ig0", "pb", "ipbg"};

/* The state of the connection after the replies that were read so far. */
struct progress {
    const struct clients_pipeline *pipeline;
    uint64_t begin;
    bool is_in_multi;
    bool is_watching;
    bool has_watch_failed; /* the next EXEC can then reply nil: docs/compatibility.md */
    char database;
    char watched[KEY_BYTES]; /* the value that was read after WATCH; empty if none was read */
    char push;               /* 'y': done, 'n': refused, '?': unknown */
};

uint64_t clients_now_us(void)
{
    struct timespec now;
    CHECK(clock_gettime(CLOCK_MONOTONIC, &now) == 0);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

bool clients_is_refusal(const char *error)
{
    static const char *const codes[] = {"CLUSTERDOWN ", "DISKFULL ", "LOADING ",
                                        "EXECABORT ",   "MOVED ",    "TRYAGAIN "};
    for (size_t i = 0; i < sizeof(codes) / sizeof(codes[0]); i++) {
        if (strncmp(error, codes[i], strlen(codes[i])) == 0) {
            return true;
        }
    }
    return false;
}

static void append(const struct clients_pipeline *pipeline, uint32_t group, char letter)
{
    char key[KEY_BYTES];
    char text[2 * KEY_BYTES];
    (void)snprintf(key, sizeof(key), "%slist-%u-%" PRIu64 "-%u", pipeline->route->tag,
                   pipeline->client, pipeline->number, group);
    if (letter == 'p' || letter == 'b') {
        (void)snprintf(text, sizeof(text), "%s %s 0.01", letter == 'p' ? "RPUSH" : "BLPOP", key);
    } else if (strchr("igw", letter) != NULL) {
        const char *name = letter == 'i' ? "INCR" : letter == 'g' ? "GET" : "WATCH";
        (void)snprintf(text, sizeof(text), "%s %se%" PRIu64 "-pipelined", name,
                       pipeline->route->tag, pipeline->epoch);
    } else if (letter == '0' || letter == '1') {
        (void)snprintf(text, sizeof(text), "SELECT %c", letter);
    } else {
        (void)snprintf(text, sizeof(text), "%s",
                       letter == '('   ? "MULTI"
                       : letter == ')' ? "EXEC"
                                       : "PING");
    }
    CHECK(redisAppendCommand(pipeline->connection, text) == REDIS_OK);
}

/* Adds INCR or GET of the counter to the history. NULL for reply: the outcome is unknown. */
static void record(const struct progress *progress, const char *name, const redisReply *reply)
{
    const struct clients_pipeline *pipeline = progress->pipeline;
    char key[KEY_BYTES];
    (void)snprintf(key, sizeof(key), "db%c:%se%" PRIu64 "-pipelined", progress->database,
                   pipeline->route->tag, pipeline->epoch);
    struct slice arguments[] = {slice_of_string(name), slice_of_string(key)};
    struct history_reply heard = {.kind = HISTORY_NIL};
    if (reply != NULL && reply->type == REDIS_REPLY_INTEGER) {
        heard = (struct history_reply){.kind = HISTORY_INTEGER, .integer = reply->integer};
    } else if (reply != NULL && reply->type != REDIS_REPLY_NIL) {
        CHECK(reply->type == REDIS_REPLY_STRING);
        heard = (struct history_reply){.kind = HISTORY_TEXT, .text = slice_of_string(reply->str)};
    }
    history_add(pipeline->history,
                &(struct history_operation){.client = pipeline->client,
                                            .begin = progress->begin,
                                            .end = reply == NULL ? HISTORY_NEVER : clients_now_us(),
                                            .arguments = arguments,
                                            .arguments_count = 2,
                                            .reply = &heard,
                                            .reply_count = reply == NULL ? 0 : 1});
    pipeline->counts->done += reply != NULL;
    pipeline->counts->pipelined += reply != NULL;
    pipeline->counts->unknown += reply == NULL;
}

static void take_exec(const struct progress *progress, const redisReply *reply)
{
    if (reply->type == REDIS_REPLY_NIL && (progress->is_watching || progress->has_watch_failed)) {
        return;
    }
    if (reply->type != REDIS_REPLY_ARRAY || reply->elements != 1) {
        FAIL("EXEC of one command has a reply of hiredis type %d with %zu elements", reply->type,
             reply->elements);
    }
    char before[KEY_BYTES];
    (void)snprintf(before, sizeof(before), "%lld", reply->element[0]->integer - 1);
    if (progress->watched[0] != '\0' && strcmp(progress->watched, before) != 0) {
        FAIL("EXEC found a watched counter at %s, but it was %s after WATCH", before,
             progress->watched);
    }
    record(progress, "INCR", reply->element[0]);
}

static void take_value(struct progress *progress, char letter, const redisReply *reply)
{
    if (letter == ')') {
        take_exec(progress, reply);
    } else if (!progress->is_in_multi && (letter == 'i' || letter == 'g')) {
        record(progress, letter == 'i' ? "INCR" : "GET", reply);
        if (progress->is_watching) {
            (void)snprintf(progress->watched, KEY_BYTES, "%s",
                           reply->type == REDIS_REPLY_NIL ? "0" : reply->str);
        }
    } else if (letter == 'p') {
        CHECK(reply->type == REDIS_REPLY_INTEGER && reply->integer == 1);
        progress->push = 'y';
    } else if (letter == 'b') {
        CHECK(reply->type == REDIS_REPLY_NIL || reply->type == REDIS_REPLY_ARRAY);
        CHECK(progress->push != (reply->type == REDIS_REPLY_NIL ? 'y' : 'n'));
    } else {
        const char *status = progress->is_in_multi ? "QUEUED" : letter == 'e' ? "PONG" : "OK";
        CHECK(reply->type == REDIS_REPLY_STATUS && strcmp(reply->str, status) == 0);
        progress->is_watching = progress->is_watching || letter == 'w';
    }
}

/* Takes the reply to one command. NULL for reply: the connection is broken. */
static void take(struct progress *progress, char letter, const redisReply *reply)
{
    bool is_error = reply != NULL && reply->type == REDIS_REPLY_ERROR;
    if (is_error && clients_is_refusal(reply->str)) {
        progress->pipeline->counts->refused++;
        progress->push = 'n';
        CHECK(strchr("01(", letter) == NULL); /* these need neither a leader nor a disk */
    } else if (is_error && strncmp(reply->str, "UNKNOWN ", 8) != 0) {
        FAIL("command '%c' of a pipeline is answered '%s'", letter, reply->str);
    } else if (is_error || reply == NULL) {
        progress->push = '?';
        if (letter == ')' || (letter == 'i' && !progress->is_in_multi)) {
            record(progress, "INCR", NULL);
        }
    } else {
        take_value(progress, letter, reply);
    }
    progress->has_watch_failed |= letter == 'w' && is_error;
    progress->is_in_multi = letter == '(' || (progress->is_in_multi && letter != ')');
    progress->database = letter == '0' || letter == '1' ? letter : progress->database;
    if (letter == ')') {
        progress->is_watching = false;
        progress->has_watch_failed = false;
        progress->watched[0] = '\0';
    }
}

/* A node that is still loading refuses every command, so a pipeline waits until it serves reads. */
static bool is_ready(const struct clients_pipeline *pipeline)
{
    redisReply *reply =
        redisCommand(pipeline->connection, "EXISTS %spipelined", pipeline->route->tag);
    clients_route_note(pipeline->route, reply);
    bool is_served = reply != NULL && reply->type == REDIS_REPLY_INTEGER;
    freeReplyObject(reply);
    return is_served;
}

bool clients_pipeline_run(const struct clients_pipeline *pipeline)
{
    if (!is_ready(pipeline)) {
        return false;
    }
    char letters[GROUPS_MAX * GROUP_COMMANDS_MAX];
    uint32_t count = 0;
    for (uint32_t group = 1 + check_random(pipeline->random, GROUPS_MAX); group > 0; group--) {
        const char *at = GROUPS[check_random(pipeline->random, sizeof(GROUPS) / sizeof(GROUPS[0]))];
        for (; *at != '\0'; at++) {
            append(pipeline, group, *at);
            letters[count++] = *at;
        }
    }
    struct progress progress = {.pipeline = pipeline, .begin = clients_now_us(), .database = '0'};
    bool is_open = true;
    for (uint32_t i = 0; i < count; i++) {
        void *reply = NULL;
        is_open = is_open && redisGetReply(pipeline->connection, &reply) == REDIS_OK;
        clients_route_note(pipeline->route, reply);
        take(&progress, letters[i], reply);
        freeReplyObject(reply);
    }
    return is_open;
}
