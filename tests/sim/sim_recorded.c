/* sim_recorded.c -- what recorders ask. */
#include "sim/sim_recorded.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "sim/sim_route.h"

enum {
    /* Commands that are drawn from; reads come first. */
    READS = 4,
    COMMANDS = 18,
    JOINT_READS = 3,
    JOINT_COMMANDS = 6,
    JOINT_KEYS_MAX = 3,
    MOVES = 4,
    MOVE_ONE_IN = 3,
    CONTAINER_READS = 9,
    CONTAINER_COMMANDS = 26,
    CONTAINER_MEMBERS = 3,
    TRANSACTION_COMMANDS_MAX = 4,
    WATCH_ONE_IN = 3,
};

static uint64_t below(const struct sim_record *record, uint64_t bound)
{
    return prng_below(&record->sim->prng, bound);
}

static void put(struct sim_recorded *request, const char *format, ...) PRINTF_LIKE(2, 3);

static void put(struct sim_recorded *request, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(request->words[request->words_count++], SIM_WORD_BYTES, format, arguments);
    va_end(arguments);
}

/* The letter of a type begins the key, so that a key is of one type: k for strings. */
static void put_key(const struct sim_record *record, struct sim_recorded *request, char letter,
                    uint64_t key)
{
    put(request, "%c%" PRIu64 ":%" PRIu64 "%s", letter, record->epoch, key,
        sim_route_tag(record->sim,
                      record->is_scattered ? (uint32_t)below(record, SIM_TAGS) : record->tag));
}

static void put_any_key(const struct sim_record *record, struct sim_recorded *request, char letter)
{
    put_key(record, request, letter, below(record, record->keys_count));
}

/* Numbers, too, so that every key can be counted with. */
static void put_value(struct sim_record *record, struct sim_recorded *request)
{
    put(request, "%" PRIu64, ++record->values);
}

/* Commands of one key: with a value behind it, or without. */
static void draw_single(struct sim_record *record, bool only_reads, struct sim_recorded *request)
{
    static const struct {
        const char *name;
        bool is_read, has_value;
        const char *options[2];
    } commands[COMMANDS] = {
        {"GET", true, false, {NULL, NULL}},     {"GET", true, false, {NULL, NULL}},
        {"GET", true, false, {NULL, NULL}},     {"STRLEN", true, false, {NULL, NULL}},
        {"SET", false, true, {NULL, NULL}},     {"SET", false, true, {NULL, NULL}},
        {"SET", false, true, {"NX", NULL}},     {"SET", false, true, {"XX", NULL}},
        {"SET", false, true, {"XX", "GET"}},    {"SETNX", false, true, {NULL, NULL}},
        {"GETSET", false, true, {NULL, NULL}},  {"INCR", false, false, {NULL, NULL}},
        {"INCR", false, false, {NULL, NULL}},   {"DECR", false, false, {NULL, NULL}},
        {"INCRBY", false, true, {NULL, NULL}},  {"APPEND", false, true, {NULL, NULL}},
        {"GETDEL", false, false, {NULL, NULL}}, {"DEL", false, false, {NULL, NULL}},
    };
    size_t at = below(record, only_reads ? READS : COMMANDS);
    request->is_read = commands[at].is_read;
    put(request, "%s", commands[at].name);
    put_any_key(record, request, 'k');
    if (commands[at].has_value) {
        put_value(record, request);
    }
    for (size_t i = 0; i < 2 && commands[at].options[i] != NULL; i++) {
        put(request, "%s", commands[at].options[i]);
    }
}

/* Commands of one container: the letter of its type begins the key. Behind that, v is a new value,
 * m one of few members, n a small number; other words are said as they are. */
static void draw_container(struct sim_record *record, bool only_reads, struct sim_recorded *request)
{
    static const struct {
        const char *name;
        char letter;
        const char *words[2];
    } commands[CONTAINER_COMMANDS] = {
        {"LRANGE", 'l', {"0", "-1"}}, {"LLEN", 'l', {NULL}},        {"SISMEMBER", 's', {"m"}},
        {"SMEMBERS", 's', {NULL}},    {"HGETALL", 'h', {NULL}},     {"HGET", 'h', {"m"}},
        {"HLEN", 'h', {NULL}},        {"ZSCORE", 'z', {"m"}},       {"ZCARD", 'z', {NULL}},
        {"RPUSH", 'l', {"v"}},        {"RPUSH", 'l', {"v", "v"}},   {"LPUSH", 'l', {"v"}},
        {"LPOP", 'l', {NULL}},        {"RPOP", 'l', {NULL}},        {"SADD", 's', {"v"}},
        {"SADD", 's', {"m"}},         {"SREM", 's', {"m"}},         {"HSET", 'h', {"m", "v"}},
        {"HSET", 'h', {"m", "v"}},    {"HINCRBY", 'h', {"m", "n"}}, {"HDEL", 'h', {"m"}},
        {"ZADD", 'z', {"n", "m"}},    {"ZINCRBY", 'z', {"n", "m"}}, {"ZREM", 'z', {"m"}},
        {"DEL", 'l', {NULL}},         {"DEL", 'h', {NULL}},
    };
    size_t at = below(record, only_reads ? CONTAINER_READS : CONTAINER_COMMANDS);
    request->is_read = at < CONTAINER_READS;
    put(request, "%s", commands[at].name);
    put_any_key(record, request, commands[at].letter);
    for (size_t i = 0; i < 2 && commands[at].words[i] != NULL; i++) {
        if (commands[at].words[i][0] == 'v') {
            put_value(record, request);
        } else if (commands[at].words[i][0] == 'm') {
            put(request, "m%" PRIu64, below(record, CONTAINER_MEMBERS));
        } else if (commands[at].words[i][0] == 'n') {
            put(request, "%" PRIu64, 1 + below(record, 9));
        } else {
            put(request, "%s", commands[at].words[i]);
        }
    }
}

/* Commands that move a value, of any type, to another key or the same. */
static void draw_move(struct sim_record *record, struct sim_recorded *request)
{
    static const char *const names[MOVES] = {"RENAME", "RENAMENX", "COPY", "COPY"};
    size_t at = below(record, MOVES);
    bool is_container = below(record, 1000) < record->container_per_mille;
    char letter = is_container ? "lshz"[below(record, 4)] : 'k';
    put(request, "%s", names[at]);
    put_any_key(record, request, letter);
    put_any_key(record, request, letter);
    if (at == MOVES - 1) {
        put(request, "REPLACE");
    }
}

/* Commands that take an element from one of two lists. */
static void draw_pop(struct sim_record *record, struct sim_recorded *request)
{
    static const char *const forms[][4] = {{"LMOVE", NULL, "LEFT", "RIGHT"},
                                           {"LMPOP", "2", "LEFT", NULL},
                                           {"BLPOP", NULL, "0.01", NULL}};
    const char *const *form = forms[below(record, sizeof(forms) / sizeof(forms[0]))];
    for (size_t i = 0; i < 4; i++) {
        if (form[i] != NULL) {
            put(request, "%s", form[i]);
        }
        if (i == 1) {
            put_any_key(record, request, 'l');
            put_any_key(record, request, 'l');
        }
    }
}

/* Commands of several keys, which may name one twice. */
static void draw_joint(struct sim_record *record, bool only_reads, struct sim_recorded *request)
{
    static const struct {
        const char *name;
        bool is_read, has_values;
    } commands[JOINT_COMMANDS] = {{"MGET", true, false},   {"MGET", true, false},
                                  {"EXISTS", true, false}, {"MSET", false, true},
                                  {"MSETNX", false, true}, {"DEL", false, false}};
    size_t at = below(record, only_reads ? JOINT_READS : JOINT_COMMANDS);
    request->is_read = commands[at].is_read;
    put(request, "%s", commands[at].name);
    uint64_t count = 2 + below(record, JOINT_KEYS_MAX - 1);
    for (uint64_t i = 0; i < count; i++) {
        put_any_key(record, request, 'k');
        if (commands[at].has_values) {
            put_value(record, request);
        }
    }
}

/* A pop needs locks only if its first queue is empty and its second is not, so most jobs go to the
 * key with the number 1. */
static void draw_queue_command(struct sim_record *record, bool only_reads,
                               struct sim_recorded *request)
{
    request->is_read = only_reads;
    if (only_reads) {
        put(request, "LLEN");
        put_any_key(record, request, 'l');
    } else if (below(record, 5) < 2) {
        const bool is_urgent = below(record, 4) == 0;
        put(request, "RPUSH");
        put_key(record, request, 'l', !is_urgent);
        for (uint32_t i = 0; i < (is_urgent ? 1 : 3); i++) {
            put_value(record, request);
        }
    } else {
        const bool blocks = below(record, 3) == 0;
        put(request, blocks ? "BLPOP" : "LMPOP");
        if (!blocks) {
            put(request, "2");
        }
        put_key(record, request, 'l', 0);
        put_key(record, request, 'l', 1);
        put(request, blocks ? "0.01" : "LEFT");
    }
}

static void draw_command(struct sim_record *record, bool only_reads, struct sim_recorded *request)
{
    if (record->favours_queues && record->is_scattered && below(record, 8) > 0) {
        draw_queue_command(record, only_reads, request);
    } else if (below(record, 1000) < record->joint_per_mille) {
        if (!only_reads && below(record, MOVE_ONE_IN) == 0) {
            draw_move(record, request);
        } else if (!only_reads && record->is_scattered &&
                   below(record, 2000) < record->container_per_mille) {
            draw_pop(record, request);
        } else {
            draw_joint(record, only_reads, request);
        }
    } else if (below(record, 1000) < record->container_per_mille) {
        draw_container(record, only_reads, request);
    } else {
        draw_single(record, only_reads, request);
    }
}

/* The commands of a transaction, each behind the number of its words. */
static void draw_commands(struct sim_record *record, struct sim_recorded *request)
{
    uint64_t count = 2 + below(record, TRANSACTION_COMMANDS_MAX - 1);
    bool only_reads = true;
    for (uint64_t i = 0; i < count; i++) {
        uint32_t before = request->words_count++;
        request->is_read = false;
        draw_command(record, false, request);
        only_reads = only_reads && request->is_read;
        (void)snprintf(request->words[before], SIM_WORD_BYTES, "%" PRIu32,
                       request->words_count - before - 1);
    }
    request->is_read = only_reads;
}

bool sim_recorded_is_transaction(const struct sim_recorded *request)
{
    return strcmp(request->words[0], "EXEC") == 0;
}

void sim_recorded_draw(struct sim_record *record, bool only_reads, struct sim_recorded *request)
{
    if (only_reads || below(record, 1000) >= record->transaction_per_mille) {
        draw_command(record, only_reads, request);
    } else if (below(record, WATCH_ONE_IN) == 0) {
        request->is_read = true;
        request->watches = true;
        put(request, "GET");
        put_any_key(record, request, 'k');
    } else {
        put(request, "EXEC");
        draw_commands(record, request);
    }
}

void sim_recorded_draw_watched(struct sim_record *record, const struct sim_watch *watch,
                               struct sim_recorded *request)
{
    request->is_watched = true;
    put(request, "EXEC");
    put(request, watch->is_there ? "3" : "2");
    put(request, "WATCH");
    put(request, "%s", watch->key);
    if (watch->is_there) {
        put(request, "%s", watch->value);
    }
    draw_commands(record, request);
}

void sim_recorded_read_all(const struct sim_record *record, char letter, uint32_t key,
                           struct sim_recorded *request)
{
    const char *command = letter == 'k'   ? "GET"
                          : letter == 'l' ? "LRANGE"
                          : letter == 's' ? "SMEMBERS"
                          : letter == 'h' ? "HGETALL"
                                          : "ZCARD";
    request->is_read = true;
    put(request, "%s", command);
    put_key(record, request, letter, key);
    if (letter == 'l') {
        put(request, "0");
        put(request, "-1");
    }
}

/* ---- On the wire ---- */

static void send_words(struct sim_recorded *request, uint32_t first, uint32_t count,
                       struct lab_client *client)
{
    struct slice arguments[SIM_WORDS_MAX];
    for (uint32_t i = 0; i < count; i++) {
        arguments[i] = slice_of_string(request->words[first + i]);
    }
    request->sent++;
    lab_client_send(client, arguments, count);
}

static void say(struct sim_recorded *request, const char *words, struct lab_client *client)
{
    request->sent++;
    lab_client_say(client, words);
}

static void send_transaction(struct sim_recorded *request, struct lab_client *client)
{
    say(request, "MULTI", client);
    for (uint32_t at = 1; at < request->words_count;) {
        uint32_t count = (uint32_t)strtoul(request->words[at], NULL, 10);
        if (strcmp(request->words[at + 1], "WATCH") != 0) { /* which came before */
            send_words(request, at + 1, count, client);
        }
        at += 1 + count;
    }
    say(request, "EXEC", client);
}

void sim_recorded_send(struct sim_recorded *request, bool unwatches, struct lab_client *client)
{
    request->sent = 0;
    request->taken = 0;
    request->answered = 0;
    request->is_hampered = false;
    if (unwatches) {
        say(request, "UNWATCH", client);
    }
    if (request->watches) {
        char words[2 * SIM_WORD_BYTES];
        (void)snprintf(words, sizeof(words), "WATCH %s", request->words[1]);
        say(request, words, client);
    }
    if (sim_recorded_is_transaction(request)) {
        send_transaction(request, client);
    } else {
        send_words(request, 0, request->words_count, client);
    }
}
