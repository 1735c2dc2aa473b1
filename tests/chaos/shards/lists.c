/* lists.c -- transactions that append to lists and read them; see transactor.h. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "chaos/clients_pipeline.h"
#include "chaos/shards/transactor.h"
#include "lib/check.h"

enum { WINDOW_KEYS = 12, STEPS_MAX = 4, PIPELINE_MAX = 10, CLIENT_VALUES = 1000000 };

static const char script[] = "local replies = {} "
                             "for i, key in ipairs(KEYS) do "
                             "  replies[i] = ARGV[i] == '0' and redis.call('LRANGE', key, 0, -1) "
                             "               or redis.call('RPUSH', key, ARGV[i]) "
                             "end "
                             "return replies";

/* ARGV has the first list of the window, the window's size, and a list and a value for each step.
 * The length or last value that a step finds is added to the list of the next one. */
static const char chase_script[] =
    "local replies, pointer = {}, 0 "
    "for i = 3, #ARGV, 2 do "
    "  local number = ARGV[1] + (ARGV[i] + pointer) % ARGV[2] "
    "  local key = ({'{a}', '{b}', '{c}', ''})[number % 4 + 1] .. 'list' .. number "
    "  local reads = ARGV[i + 1] == '0' "
    "  local reply = reads and redis.call('LRANGE', key, 0, -1) "
    "                or redis.call('RPUSH', key, ARGV[i + 1]) "
    "  replies[#replies + 1] = reply "
    "  pointer = reads and tonumber(reply[#reply] or 0) or reply "
    "end "
    "return replies";

struct step {
    uint64_t value; /* 0: it reads */
    uint32_t key;
    bool is_pointed; /* its key depends on the step before, whose reply is not known */
    char name[TRANSACTOR_KEY_BYTES];
};

static struct step draw_step(struct transactor *client, uint32_t window, bool may_append)
{
    struct step step = {.key = window * WINDOW_KEYS + check_random(&client->random, WINDOW_KEYS)};
    transactor_name_key("list", step.key, step.name);
    if (may_append && check_random(&client->random, 3) != 0) {
        step.value = (uint64_t)client->number * CLIENT_VALUES + ++client->values;
    }
    return step;
}

/* ---- Sending ---- */

static void send_step(struct transactor *client, const struct step *step)
{
    (void)(step->value == 0 ? redisAppendCommand(client->connection, "LRANGE %s 0 -1", step->name)
                            : redisAppendCommand(client->connection, "RPUSH %s %llu", step->name,
                                                 (unsigned long long)step->value));
}

static void send_script(struct transactor *client, const struct step *steps, uint32_t count,
                        bool may_append)
{
    char numbers[1 + STEPS_MAX][24];
    const char *words[3 + 2 * STEPS_MAX] = {may_append ? "EVAL" : "EVAL_RO", script, numbers[0]};
    (void)snprintf(numbers[0], sizeof(numbers[0]), "%u", count);
    for (uint32_t i = 0; i < count; i++) {
        (void)snprintf(numbers[1 + i], sizeof(numbers[0]), "%" PRIu64, steps[i].value);
        words[3 + i] = steps[i].name;
        words[3 + count + i] = numbers[1 + i];
    }
    (void)redisAppendCommandArgv(client->connection, (int)(3 + 2 * count), words, NULL);
}

/* It declares any number of its keys, but only the first one is sure to be used. */
static void send_chase(struct transactor *client, struct step *steps, uint32_t count,
                       bool may_append)
{
    const uint32_t declared = check_random(&client->random, count + 1);
    char numbers[3 + 2 * STEPS_MAX][24];
    uint64_t values[3 + 2 * STEPS_MAX] = {declared, steps[0].key - steps[0].key % WINDOW_KEYS,
                                          WINDOW_KEYS};
    const char *words[5 + 3 * STEPS_MAX] = {may_append ? "EVAL" : "EVAL_RO", chase_script};
    for (uint32_t i = 0; i < count; i++) {
        steps[i].is_pointed = i > 0;
        words[3 + i] = steps[i].name;
        values[3 + 2 * i] = steps[i].key;
        values[4 + 2 * i] = steps[i].value;
    }
    for (uint32_t i = 0; i < 3 + 2 * count; i++) {
        (void)snprintf(numbers[i], sizeof(numbers[i]), "%" PRIu64, values[i]);
        words[i == 0 ? 2 : 2 + declared + i] = numbers[i];
    }
    (void)redisAppendCommandArgv(client->connection, (int)(5 + declared + 2 * count), words, NULL);
}

/* ---- The history ---- */

/* Sets the key of a step from the reply to the step before. */
static void follow_pointer(struct step *step, const redisReply *before)
{
    uint64_t pointer = before->type == REDIS_REPLY_INTEGER ? (uint64_t)before->integer : 0;
    if (before->elements > 0) {
        pointer = strtoull(before->element[before->elements - 1]->str, NULL, 10);
    }
    step->key =
        step->key - step->key % WINDOW_KEYS + (uint32_t)((step->key + pointer) % WINDOW_KEYS);
    step->is_pointed = false;
    transactor_name_key("list", step->key, step->name);
}

static void begin_line(struct transactor *client, uint64_t begin_us, const char *outcome)
{
    buf_append_format(&client->history, "\n%u %" PRIu64 " %" PRIu64 " %s", client->number, begin_us,
                      clients_now_us(), outcome);
}

static const char *name_of(enum verdict verdict)
{
    return verdict == VERDICT_OK ? "ok" : verdict == VERDICT_FAILED ? "failed" : "unknown";
}

/* reply is NULL if the step was not answered. */
static void note_step(struct transactor *client, const struct step *step, const redisReply *reply)
{
    if (reply != NULL && reply->type != (step->value ? REDIS_REPLY_INTEGER : REDIS_REPLY_ARRAY)) {
        FAIL("a step on %s is answered with type %d: %s", step->name, reply->type,
             reply->str == NULL ? "" : reply->str);
    }
    if (step->value != 0 && step->is_pointed) {
        buf_append_format(&client->history, " a ? %" PRIu64 " 0", step->value);
    } else if (step->value != 0) {
        buf_append_format(&client->history, " a %u %" PRIu64 " %lld", step->key, step->value,
                          reply == NULL ? 0 : reply->integer);
    } else if (reply != NULL) {
        buf_append_format(&client->history, " r %u %s", step->key, reply->elements == 0 ? "-" : "");
        for (size_t i = 0; i < reply->elements; i++) {
            buf_append_format(&client->history, "%s%s", i == 0 ? "" : ",", reply->element[i]->str);
        }
    }
}

/* ---- Acting ---- */

/* Each command is a transaction of its own. The cluster port does not promise their order. */
static enum verdict act_in_pipeline(struct transactor *client, uint32_t window, bool may_append)
{
    struct step steps[PIPELINE_MAX];
    uint32_t count =
        client->uses_cluster_port ? 1 : 1 + check_random(&client->random, PIPELINE_MAX);
    uint64_t begin_us = clients_now_us();
    enum verdict verdict = VERDICT_OK;
    for (uint32_t i = 0; i < count; i++) {
        steps[i] = draw_step(client, window, may_append);
        send_step(client, &steps[i]);
    }
    for (uint32_t i = 0; i < count; i++) {
        redisReply *reply = transactor_take(client, 1, &verdict);
        begin_line(client, begin_us, name_of(verdict));
        note_step(client, &steps[i], reply);
        freeReplyObject(reply);
    }
    return verdict;
}

/* Returns the list, or NULL. If EXEC succeeds, the list must still have been the same then. */
static redisReply *watch(struct transactor *client, const struct step *read)
{
    enum verdict verdict;
    (void)redisAppendCommand(client->connection, "WATCH %s", read->name);
    send_step(client, read);
    freeReplyObject(transactor_take(client, 1, &verdict));
    return verdict == VERDICT_OK ? transactor_take(client, 1, &verdict) : NULL;
}

enum verdict lists_act(struct transactor *client, enum form form, uint32_t window)
{
    bool may_append = check_random(&client->random, 4) != 0;
    if (form == FORM_PIPELINE) {
        return act_in_pipeline(client, window, may_append);
    }
    struct step watched = draw_step(client, window, false);
    redisReply *seen = NULL;
    if (form == FORM_WATCH && (seen = watch(client, &watched)) == NULL) {
        return VERDICT_FAILED;
    }
    struct step steps[STEPS_MAX];
    uint32_t count = 1 + check_random(&client->random, STEPS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        steps[i] = draw_step(client, window, may_append);
    }
    if (form == FORM_SCRIPT) {
        send_script(client, steps, count, may_append);
    } else if (form == FORM_CHASE) {
        send_chase(client, steps, count, may_append);
    } else {
        (void)redisAppendCommand(client->connection, "MULTI");
        for (uint32_t i = 0; i < count; i++) {
            send_step(client, &steps[i]);
        }
        (void)redisAppendCommand(client->connection, "EXEC");
    }
    enum verdict verdict;
    uint64_t begin_us = clients_now_us();
    bool is_script = form == FORM_SCRIPT || form == FORM_CHASE;
    redisReply *reply = transactor_take(client, is_script ? 1 : count + 2, &verdict);
    CHECK(reply == NULL || reply->elements == count);
    begin_line(client, begin_us, name_of(verdict));
    note_step(client, &watched, reply == NULL ? NULL : seen);
    for (uint32_t i = 0; i < count; i++) {
        if (reply != NULL && steps[i].is_pointed) {
            follow_pointer(&steps[i], reply->element[i - 1]);
        }
        note_step(client, &steps[i], reply == NULL ? NULL : reply->element[i]);
    }
    freeReplyObject(reply);
    freeReplyObject(seen);
    return verdict;
}

void lists_read_all(struct transactor *client, uint32_t windows_count)
{
    for (struct step step = {0}; step.key < windows_count * WINDOW_KEYS;) {
        enum verdict verdict;
        uint64_t begin_us = clients_now_us();
        transactor_name_key("list", step.key, step.name);
        send_step(client, &step);
        redisReply *reply = transactor_take(client, 1, &verdict);
        CHECK(client->connection->err == 0);
        if (reply != NULL) {
            begin_line(client, begin_us, "final");
            note_step(client, &step, reply);
            step.key++;
        }
        freeReplyObject(reply);
    }
}
