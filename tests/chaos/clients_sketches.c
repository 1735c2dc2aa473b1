/* clients_sketches.c -- see clients_sketches_run in clients_pipeline.h. */
#include "chaos/clients_pipeline.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/check.h"
#include "lib/sketch_counter.h"

/* The keys have no TTL, because a step of the clock counts as downtime if all nodes are down. So
 * only some epochs may have a large one. */
enum { KEY_BYTES = 64, UNDO_ONE_IN = 4, LARGE_EPOCH_ONE_IN = 3 };

static redisReply *call(const struct clients_pipeline *pipeline, bool is_write, const char *format,
                        ...)
{
    va_list list;
    va_start(list, format);
    redisReply *reply = redisvCommand(pipeline->connection, format, list);
    va_end(list);
    clients_route_note(pipeline->route, reply);
    pipeline->counts->lost += reply == NULL && !is_write;
    return reply;
}

/* Adds INCR or GET of the counter to the history, and frees the reply. Returns the count; 0: there
 * is none. */
static long long record(const struct clients_pipeline *pipeline, const char *name, uint64_t begin,
                        redisReply *reply)
{
    char key[KEY_BYTES];
    char text[KEY_BYTES];
    const bool is_write = strcmp(name, "INCR") == 0;
    const redisReply *value = reply != NULL && reply->elements == 1 ? reply->element[0] : reply;
    const bool is_error = value != NULL && value->type == REDIS_REPLY_ERROR;
    const bool is_refused = is_error && clients_is_refusal(value->str);
    const bool is_done = value != NULL && value->type == REDIS_REPLY_INTEGER;
    if (value != NULL && !is_done && !is_refused &&
        !(is_error && strncmp(value->str, "UNKNOWN ", 8) == 0)) {
        FAIL("%s of the sketches is answered '%s'", name, value->str == NULL ? "" : value->str);
    }
    const long long count = is_done ? value->integer : 0;
    (void)snprintf(key, sizeof(key), "%se%" PRIu64 "-sketches", pipeline->route->tag,
                   pipeline->epoch);
    (void)snprintf(text, sizeof(text), "%lld", count);
    struct slice arguments[] = {slice_of_string(name), slice_of_string(key)};
    struct history_reply heard = {.kind = HISTORY_INTEGER, .integer = count};
    if (!is_write) {
        heard = (struct history_reply){.kind = HISTORY_TEXT, .text = slice_of_string(text)};
    }
    if (is_done || (is_write && !is_refused)) {
        history_add(pipeline->history,
                    &(struct history_operation){.client = pipeline->client,
                                                .begin = begin,
                                                .end = is_done ? clients_now_us() : HISTORY_NEVER,
                                                .arguments = arguments,
                                                .arguments_count = 2,
                                                .reply = &heard,
                                                .reply_count = is_done});
    }
    pipeline->counts->done += is_done;
    pipeline->counts->sketched += is_done;
    pipeline->counts->refused += is_refused;
    pipeline->counts->unknown += is_write && !is_done && !is_refused;
    freeReplyObject(reply);
    return count;
}

/* A cluster that an earlier release has created does not offer JSON. */
static bool is_offered(const struct clients_pipeline *pipeline)
{
    redisReply *reply = call(pipeline, false, "COMMAND INFO json.get");
    bool is_there = reply != NULL && reply->elements == 1 && reply->element[0]->elements > 0;
    freeReplyObject(reply);
    return is_there;
}

static bool read_count(const struct clients_pipeline *pipeline, char keys[][KEY_BYTES],
                       long long count)
{
    char command[2 * KEY_BYTES];
    const uint32_t key = check_random(pipeline->random, SKETCH_COUNTER_KEYS);
    (void)snprintf(command, sizeof(command), "%s %s%s", sketch_counter_reads[key][0], keys[key],
                   sketch_counter_reads[key][1]);
    if (key != SKETCH_COUNTER_CUCKOO) {
        const uint64_t begin = clients_now_us();
        redisReply *reply = call(pipeline, false, command);
        CHECK(reply == NULL || reply->type != REDIS_REPLY_INTEGER || reply->integer >= count);
        return record(pipeline, "GET", begin, reply) > 0;
    }
    redisReply *reply = call(pipeline, false, "CF.EXISTS %s %lld", keys[key], count);
    bool is_done = reply != NULL && reply->type == REDIS_REPLY_INTEGER;
    CHECK(!is_done || reply->integer == 1);
    freeReplyObject(reply);
    return is_done;
}

bool clients_sketches_run(const struct clients_pipeline *pipeline)
{
    if (!is_offered(pipeline)) {
        return pipeline->connection->err == 0;
    }
    char keys[SKETCH_COUNTER_KEYS][KEY_BYTES];
    for (uint32_t i = 0; i < SKETCH_COUNTER_KEYS; i++) {
        (void)snprintf(keys[i], KEY_BYTES, "%se%" PRIu64 "-sketch%u", pipeline->route->tag,
                       pipeline->epoch, i);
    }
    const bool is_undone = check_random(pipeline->random, UNDO_ONE_IN) == 0;
    const uint64_t begin = clients_now_us();
    redisReply *reply =
        call(pipeline, true,
             is_undone ? "EVAL %s 6 %s %s %s %s %s %s %u undo" : "EVAL %s 6 %s %s %s %s %s %s %u",
             SKETCH_COUNTER_SCRIPT, keys[0], keys[1], keys[2], keys[3], keys[4], keys[5],
             pipeline->epoch % LARGE_EPOCH_ONE_IN == 0
                 ? 1 + check_random(pipeline->random, SKETCH_COUNTER_KEYS)
                 : 0);
    if (is_undone) { /* if it left a trace, a later count does not fit into the history */
        CHECK(reply == NULL || reply->type == REDIS_REPLY_ERROR);
        freeReplyObject(reply);
        return pipeline->connection->err == 0;
    }
    const long long count = record(pipeline, "INCR", begin, reply);
    return count > 0 && read_count(pipeline, keys, count);
}
