/* clients.c -- see clients.h. */
#include "chaos/clients.h"

#include <errno.h>
#include <hiredis/hiredis.h>
#include <jansson.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "chaos/clients_pipeline.h"
#include "chaos/http_call.h"
#include "lib/check.h"

enum {
    KEYS = 4, /* of an epoch, and two counters; commands of several keys take neighbours */
    EPOCH_MS = 2000,
    PAUSE_MS_MAX = 12,
    SHARDED_PAUSE_MS_MAX = 50,
    OPERATIONS_A_CONNECTION = 40,
    CONNECT_MS = 300,
    /* Above the nodes' request-timeout, so that their answer comes first when they live. */
    ANSWER_MS = 4000,
    WORD_BYTES = 48,
    WORDS_MAX = 32, /* of a transaction */
    TRANSACTION_ONE_IN = 6,
    PIPELINE_ONE_IN = 4, /* for clients with an even number */
    SKETCHES_ONE_IN = 12,
    TRANSACTION_COMMANDS_MAX = 4,
};

struct client {
    pthread_t thread;
    struct clients *clients;
    uint32_t number;
    uint64_t random;
    redisContext *connection; /* NULL: none */
    struct clients_route route;
    uint32_t operations_left; /* of this connection */
    uint64_t values;          /* made so far */
    struct history history;
    struct clients_counts counts;
};

struct clients {
    struct client *items;
    uint32_t count;
    uint64_t started_ms;
    atomic_bool is_over;
    atomic_uint_fast64_t done;
};

/* One operation being made: its words, and once over, what became of it. */
struct attempt {
    char words[WORDS_MAX][WORD_BYTES];
    uint32_t words_count;
    bool is_write;
    const char *tag; /* of its keys */
    uint64_t epoch;  /* likewise */
    uint64_t begin, end;
    struct history_reply reply[1 + WORDS_MAX];
    uint32_t reply_count;
};

enum outcome { OUTCOME_DONE, OUTCOME_REFUSED, OUTCOME_UNKNOWN };

static uint32_t below(struct client *client, uint32_t bound)
{
    return check_random(&client->random, bound);
}

/* ---- What is asked ---- */

static void begin_attempt(const struct client *client, struct attempt *attempt)
{
    *attempt = (struct attempt){.tag = client->route.tag,
                                .epoch = (check_now_ms() - client->clients->started_ms) / EPOCH_MS};
}

static void put_key(struct attempt *attempt, uint32_t key)
{
    (void)snprintf(attempt->words[attempt->words_count++], WORD_BYTES, "%se%llu-%u", attempt->tag,
                   (unsigned long long)attempt->epoch, key);
}

static void put_value(struct client *client, struct attempt *attempt)
{
    (void)snprintf(attempt->words[attempt->words_count++], WORD_BYTES, "v%u-%llu", client->number,
                   (unsigned long long)++client->values);
}

static void put_word(struct attempt *attempt, const char *word)
{
    (void)snprintf(attempt->words[attempt->words_count++], WORD_BYTES, "%s", word);
}

/* Counters have keys of their own: what is no number would make INCR fail. */
static void draw_counter(struct client *client, struct attempt *attempt)
{
    put_word(attempt, below(client, 2) == 0 ? "INCR" : "GET");
    attempt->is_write = attempt->words[0][0] == 'I';
    put_key(attempt, KEYS + below(client, 2));
}

static void draw_pair(struct client *client, struct attempt *attempt)
{
    uint32_t first = below(client, KEYS / 2) * 2;
    attempt->is_write = below(client, 2) == 0;
    put_word(attempt, attempt->is_write ? "MSET" : "MGET");
    for (uint32_t i = 0; i < 2; i++) {
        put_key(attempt, first + i);
        if (attempt->is_write) {
            put_value(client, attempt);
        }
    }
}

/* A command on two neighbours, or one of them; from KEYS on they are counters. */
static void draw_of_two(struct client *client, struct attempt *attempt, uint32_t first)
{
    enum { FOR_COUNTERS = 7, FOR_VALUES = 9, INCREMENT = 6 };
    static const struct {
        const char *name;
        uint32_t keys_count;
        bool is_write, has_values;
        const char *option;
    } commands[] = {{"GET", 1, false, false, NULL},  {"MGET", 2, false, false, NULL},
                    {"DEL", 1, true, false, NULL},   {"RENAME", 2, true, false, NULL},
                    {"COPY", 2, true, false, NULL},  {"COPY", 2, true, false, "REPLACE"},
                    {"INCR", 1, true, false, NULL},  {"SET", 1, true, true, NULL},
                    {"GETSET", 1, true, true, NULL}, {"MSET", 2, true, true, NULL}};
    uint32_t choice = below(client, first == KEYS ? FOR_COUNTERS : FOR_VALUES);
    choice += first != KEYS && choice >= INCREMENT ? 1 : 0;
    uint32_t key = below(client, 2);
    put_word(attempt, commands[choice].name);
    for (uint32_t i = 0; i < commands[choice].keys_count; i++) {
        put_key(attempt, first + (key ^ i));
        if (commands[choice].has_values) {
            put_value(client, attempt);
        }
    }
    if (commands[choice].option != NULL) {
        put_word(attempt, commands[choice].option);
    }
    attempt->is_write = attempt->is_write || commands[choice].is_write;
}

/* As a history has it: each command behind the number of its words. */
static void draw_transaction(struct client *client, struct attempt *attempt, uint32_t first)
{
    uint32_t count = 2 + below(client, TRANSACTION_COMMANDS_MAX - 1);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t at = attempt->words_count++;
        draw_of_two(client, attempt, first);
        (void)snprintf(attempt->words[at], WORD_BYTES, "%u", attempt->words_count - at - 1);
    }
}

static uint32_t draw_neighbours(struct client *client)
{
    return below(client, KEYS / 2 + 1) * 2;
}

static void draw(struct client *client, bool is_for_http, struct attempt *attempt)
{
    static const char *const with_value[] = {"SET", "SETNX", "GETSET", "SET"};
    uint32_t choice = below(client, 10);
    begin_attempt(client, attempt);
    if (choice < 1 && !is_for_http) {
        draw_of_two(client, attempt, draw_neighbours(client));
    } else if (choice < 2 && !is_for_http) {
        draw_counter(client, attempt);
    } else if (choice < 4 && !is_for_http) {
        draw_pair(client, attempt);
    } else if (choice < 7) {
        put_word(attempt, "GET");
        put_key(attempt, below(client, KEYS));
    } else if (choice < 8 && !is_for_http) {
        put_word(attempt, below(client, 2) == 0 ? "DEL" : "GETDEL");
        put_key(attempt, below(client, KEYS));
        attempt->is_write = true;
    } else {
        put_word(attempt, is_for_http ? "SET" : with_value[below(client, 4)]);
        put_key(attempt, below(client, KEYS));
        put_value(client, attempt);
        attempt->is_write = true;
    }
}

/* ---- Over RESP ---- */

static bool begins(const char *text, const char *beginning)
{
    return strncmp(text, beginning, strlen(beginning)) == 0;
}

/* RENAME may say so, of a key that is not there. */
static bool is_refusal_of_values(const char *error)
{
    return begins(error, "ERR no such key");
}

static struct history_reply convert(const redisReply *reply)
{
    struct slice text = reply->str == NULL ? slice_of(NULL, 0) : slice_of(reply->str, reply->len);
    switch (reply->type) {
    case REDIS_REPLY_STATUS:
        return (struct history_reply){.kind = HISTORY_STATUS, .text = text};
    case REDIS_REPLY_INTEGER:
        return (struct history_reply){.kind = HISTORY_INTEGER, .integer = reply->integer};
    case REDIS_REPLY_STRING:
        return (struct history_reply){.kind = HISTORY_TEXT, .text = text};
    case REDIS_REPLY_ARRAY:
        return (struct history_reply){.kind = HISTORY_ARRAY, .integer = (int64_t)reply->elements};
    case REDIS_REPLY_ERROR:
        if (reply->str == NULL || !is_refusal_of_values(reply->str)) {
            FAIL("a command is answered '%.*s'", (int)text.size, (const char *)text.bytes);
        }
        return (struct history_reply){.kind = HISTORY_ERROR, .text = SLICE_LITERAL("ERR")};
    default: /* numbers of a library, no enum */
        return (struct history_reply){.kind = HISTORY_NIL};
    }
}

/* What an error says of the command: anything but these is a fault of the server. */
static enum outcome judge_error(const struct attempt *attempt, const char *error)
{
    if (clients_is_refusal(error)) {
        return OUTCOME_REFUSED;
    }
    if (!begins(error, "UNKNOWN ")) {
        FAIL("%s %s is answered '%s'", attempt->words[0], attempt->words[1], error);
    }
    return OUTCOME_UNKNOWN;
}

static void disconnect(struct client *client)
{
    if (client->connection != NULL) {
        redisFree(client->connection);
        client->connection = NULL;
    }
}

static bool connect_redis(struct client *client)
{
    struct timeval connect_time = {0, CONNECT_MS * 1000};
    struct timeval answer_time = {ANSWER_MS / 1000, 0};
    client->connection =
        redisConnectWithTimeout("127.0.0.1", client->route.node->redis_port, connect_time);
    if (client->connection == NULL || client->connection->err != 0 ||
        redisSetTimeout(client->connection, answer_time) != REDIS_OK) {
        disconnect(client);
        return false;
    }
    return true;
}

static void put_reply(struct attempt *attempt, const redisReply *reply)
{
    CHECK(attempt->reply_count <= WORDS_MAX);
    attempt->reply[attempt->reply_count++] = convert(reply);
}

static enum outcome take_reply(struct attempt *attempt, const redisReply *reply)
{
    if (reply->type == REDIS_REPLY_ERROR && !is_refusal_of_values(reply->str)) {
        return judge_error(attempt, reply->str);
    }
    put_reply(attempt, reply);
    for (size_t i = 0; reply->type == REDIS_REPLY_ARRAY && i < reply->elements; i++) {
        const redisReply *element = reply->element[i]; /* of a transaction: may be an array */
        put_reply(attempt, element);
        for (size_t j = 0; element->type == REDIS_REPLY_ARRAY && j < element->elements; j++) {
            put_reply(attempt, element->element[j]);
        }
    }
    return OUTCOME_DONE;
}

static void note(struct client *client, const struct attempt *attempt, enum outcome outcome)
{
    struct slice arguments[WORDS_MAX];
    for (uint32_t i = 0; i < attempt->words_count; i++) {
        arguments[i] = slice_of_string(attempt->words[i]);
    }
    struct history_operation operation = {.client = client->number,
                                          .begin = attempt->begin,
                                          .end = HISTORY_NEVER,
                                          .arguments = arguments,
                                          .arguments_count = attempt->words_count};
    switch (outcome) {
    case OUTCOME_DONE:
        client->counts.done++;
        (void)atomic_fetch_add(&client->clients->done, 1);
        operation.end = attempt->end;
        operation.reply_count = attempt->reply_count;
        operation.reply = (struct history_reply *)(uintptr_t)attempt->reply;
        break;
    case OUTCOME_REFUSED:
        client->counts.refused++;
        return;
    case OUTCOME_UNKNOWN:
        if (!attempt->is_write) {
            client->counts.lost++;
            return;
        }
        client->counts.unknown++;
        break;
    }
    history_add(&client->history, &operation);
}

/* Puts a command of the attempt's words behind those to be sent. */
static void append_words(struct client *client, const struct attempt *attempt, uint32_t first,
                         uint32_t count)
{
    const char *words[WORDS_MAX];
    size_t sizes[WORDS_MAX];
    for (uint32_t i = 0; i < count; i++) {
        words[i] = attempt->words[first + i];
        sizes[i] = strlen(words[i]);
    }
    CHECK(redisAppendCommandArgv(client->connection, (int)count, words, sizes) == REDIS_OK);
}

/* Sends what was appended, so many commands, and notes the attempt by the last one's reply. Returns
 * whether the connection is still of use. */
static bool settle(struct client *client, struct attempt *attempt, uint32_t commands_count)
{
    redisReply *reply = NULL;
    attempt->begin = clients_now_us();
    for (uint32_t i = 0; i < commands_count; i++) {
        void *next = NULL;
        freeReplyObject(reply);
        reply = NULL;
        if (redisGetReply(client->connection, &next) != REDIS_OK) {
            note(client, attempt, OUTCOME_UNKNOWN);
            return false;
        }
        reply = next;
        clients_route_note(&client->route, reply);
    }
    attempt->end = clients_now_us();
    enum outcome outcome = take_reply(attempt, reply);
    note(client, attempt, outcome);
    freeReplyObject(reply);
    return outcome == OUTCOME_DONE;
}

/* Watches a key and reads it; what it holds goes in front of the transaction. */
static bool watch(struct client *client, struct attempt *attempt, uint32_t key)
{
    struct attempt read = {.tag = attempt->tag, .epoch = attempt->epoch};
    put_word(&read, "GET");
    put_key(&read, key);
    redisReply *reply = redisCommand(client->connection, "WATCH %s", read.words[1]);
    bool is_watched = reply != NULL && reply->type == REDIS_REPLY_STATUS;
    clients_route_note(&client->route, reply);
    freeReplyObject(reply);
    if (!is_watched) {
        return false;
    }
    append_words(client, &read, 0, read.words_count);
    if (!settle(client, &read, 1)) {
        return false;
    }
    const struct history_reply *seen = client->history.operations[client->history.count - 1].reply;
    put_word(attempt, seen->kind == HISTORY_NIL ? "2" : "3");
    put_word(attempt, "WATCH");
    put_word(attempt, read.words[1]);
    if (seen->kind != HISTORY_NIL) {
        CHECK(seen->text.size < WORD_BYTES);
        (void)snprintf(attempt->words[attempt->words_count++], WORD_BYTES, "%.*s",
                       (int)seen->text.size, (const char *)seen->text.bytes);
    }
    return true;
}

static bool act_in_transaction(struct client *client)
{
    struct attempt attempt;
    uint32_t first = draw_neighbours(client);
    begin_attempt(client, &attempt);
    put_word(&attempt, "EXEC");
    if (below(client, 2) == 0 && !watch(client, &attempt, first + below(client, 2))) {
        return false;
    }
    uint32_t at = attempt.words_count;
    uint32_t commands_count = 2;
    draw_transaction(client, &attempt, first);
    CHECK(redisAppendCommand(client->connection, "MULTI") == REDIS_OK);
    while (at < attempt.words_count) {
        uint32_t count = (uint32_t)strtoul(attempt.words[at], NULL, 10);
        append_words(client, &attempt, at + 1, count);
        at += 1 + count;
        commands_count++;
    }
    CHECK(redisAppendCommand(client->connection, "EXEC") == REDIS_OK);
    return settle(client, &attempt, commands_count);
}

static bool act_in(struct client *client, bool (*act)(const struct clients_pipeline *))
{
    struct attempt attempt;
    begin_attempt(client, &attempt);
    return act(&(struct clients_pipeline){.connection = client->connection,
                                          .route = &client->route,
                                          .client = client->number,
                                          .number = ++client->values,
                                          .epoch = attempt.epoch,
                                          .random = &client->random,
                                          .history = &client->history,
                                          .counts = &client->counts});
}

/* Returns whether the connection is still usable. */
static bool act_over_redis(struct client *client)
{
    struct attempt attempt;
    if (client->number % 2 == 0 && below(client, PIPELINE_ONE_IN) == 0) {
        return act_in(client, clients_pipeline_run);
    }
    if (below(client, SKETCHES_ONE_IN) == 0) {
        return act_in(client, clients_sketches_run);
    }
    if (below(client, TRANSACTION_ONE_IN) == 0) {
        return act_in_transaction(client);
    }
    draw(client, false, &attempt);
    append_words(client, &attempt, 0, attempt.words_count);
    return settle(client, &attempt, 1);
}

/* ---- Over HTTP ---- */

static enum outcome take_answer(struct attempt *attempt, int status, const json_t *body)
{
    if (status == 503 || status == -1 || (status == 421 && attempt->tag[0] != '\0')) {
        return OUTCOME_REFUSED;
    }
    if (status == 504 || status == 0) {
        return OUTCOME_UNKNOWN;
    }
    if (attempt->is_write && status == 200) {
        attempt->reply[0] = (struct history_reply){HISTORY_STATUS, 0, SLICE_LITERAL("OK")};
    } else if (!attempt->is_write && status == 404) {
        attempt->reply[0] = (struct history_reply){.kind = HISTORY_NIL};
    } else if (!attempt->is_write && status == 200) {
        const char *text = json_string_value(json_object_get(body, "value"));
        CHECK(text != NULL);
        attempt->reply[0] =
            (struct history_reply){.kind = HISTORY_TEXT, .text = slice_of_string(text)};
    } else {
        FAIL("%s %s over HTTP is answered %d", attempt->words[0], attempt->words[1], status);
    }
    attempt->reply_count = 1;
    return OUTCOME_DONE;
}

static bool act_over_http(struct client *client)
{
    struct attempt attempt;
    char path[2 * WORD_BYTES] = "/put";
    char request[3 * WORD_BYTES] = "";
    draw(client, true, &attempt);
    if (attempt.is_write) {
        (void)snprintf(request, sizeof(request), "{\"key\":\"%s\",\"value\":\"%s\"}",
                       attempt.words[1], attempt.words[2]);
    } else {
        (void)snprintf(path, sizeof(path), "/get?key=%s", attempt.words[1]);
    }
    attempt.begin = clients_now_us();
    char *text = NULL;
    int status = chaos_http_call(client->route.node->http_port, path, request, ANSWER_MS, &text);
    attempt.end = clients_now_us();
    json_t *body = text == NULL ? NULL : json_loads(text, 0, NULL);
    enum outcome outcome = take_answer(&attempt, status, body);
    note(client, &attempt, outcome);
    client->counts.over_http += outcome == OUTCOME_DONE ? 1 : 0;
    json_decref(body);
    free(text);
    return outcome == OUTCOME_DONE;
}

/* ---- The thread ---- */

static void move_on(struct client *client)
{
    disconnect(client);
    clients_route_next(&client->route, &client->random);
    client->operations_left = 1 + below(client, OPERATIONS_A_CONNECTION);
}

static void *run(void *context)
{
    struct client *client = context;
    bool is_over_http = client->number % 4 == 3;
    while (!atomic_load(&client->clients->is_over)) {
        if (client->operations_left == 0) {
            move_on(client);
        }
        client->operations_left--;
        bool is_fine = is_over_http ? act_over_http(client)
                                    : (client->connection != NULL || connect_redis(client)) &&
                                          act_over_redis(client);
        if (!is_fine || client->route.moved_port != 0) {
            client->operations_left = 0;
        }
        check_sleep_ms(
            below(client, client->route.shards_count > 1 ? SHARDED_PAUSE_MS_MAX : PAUSE_MS_MAX));
    }
    disconnect(client);
    return NULL;
}

struct clients *clients_start(const struct cluster *cluster, uint32_t count, uint64_t seed)
{
    return clients_start_sharded(cluster, 1, count, seed);
}

struct clients *clients_start_sharded(const struct cluster *shards, uint32_t shards_count,
                                      uint32_t count, uint64_t seed)
{
    struct clients *clients = calloc(1, sizeof(*clients));
    CHECK(clients != NULL);
    clients->count = count;
    clients->started_ms = check_now_ms();
    clients->items = calloc(count, sizeof(*clients->items));
    CHECK(clients->items != NULL);
    for (uint32_t i = 0; i < count; i++) {
        struct client *client = &clients->items[i];
        client->clients = clients;
        client->number = i;
        client->route = (struct clients_route){.shards = shards, .shards_count = shards_count};
        client->random = seed * 1000003 + i + 1;
        CHECK(pthread_create(&client->thread, NULL, run, client) == 0);
    }
    return clients;
}

void clients_await(struct clients *clients, uint64_t count)
{
    uint64_t goal = atomic_load(&clients->done) + count;
    while (atomic_load(&clients->done) < goal) {
        check_sleep_ms(10);
    }
}

void clients_finish(struct clients *clients, struct history *history, struct clients_counts *counts)
{
    atomic_store(&clients->is_over, true);
    for (uint32_t i = 0; i < clients->count; i++) {
        struct client *client = &clients->items[i];
        CHECK(pthread_join(client->thread, NULL) == 0);
        for (uint32_t j = 0; j < client->history.count; j++) {
            client->history.operations[j].line = 0;
            history_add(history, &client->history.operations[j]);
        }
        history_deinit(&client->history);
        counts->done += client->counts.done;
        counts->refused += client->counts.refused;
        counts->unknown += client->counts.unknown;
        counts->lost += client->counts.lost;
        counts->over_http += client->counts.over_http;
        counts->pipelined += client->counts.pipelined;
        counts->sketched += client->counts.sketched;
        counts->redirects += client->route.redirects;
    }
    free(clients->items);
    free(clients);
}

void clients_show(const struct clients_counts *counts)
{
    printf("    %llu done (%llu over HTTP), %llu refused, %llu unknown, %llu reads lost;",
           (unsigned long long)counts->done, (unsigned long long)counts->over_http,
           (unsigned long long)counts->refused, (unsigned long long)counts->unknown,
           (unsigned long long)counts->lost);
}
