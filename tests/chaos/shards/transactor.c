/* transactor.c -- see transactor.h. */
#include "chaos/shards/transactor.h"

#include <stdio.h>
#include <string.h>

#include "chaos/clients_pipeline.h"
#include "chaos/clients_route.h"
#include "lib/check.h"

void transactor_name_key(const char *kind, uint32_t number, char out[TRANSACTOR_KEY_BYTES])
{
    uint32_t tag = number % (CLIENTS_TAGS_COUNT + 1);
    (void)snprintf(out, TRANSACTOR_KEY_BYTES, "%s%s%u",
                   tag < CLIENTS_TAGS_COUNT ? clients_tags[tag] : "", kind, number);
}

static bool has_code(const redisReply *reply, const char *code)
{
    return strncmp(reply->str, code, strlen(code)) == 0;
}

static enum verdict judge(const struct transactor *client, const redisReply *reply)
{
    if (reply->type != REDIS_REPLY_ERROR) {
        return reply->type == REDIS_REPLY_NIL ? VERDICT_FAILED : VERDICT_OK;
    }
    if (has_code(reply, "UNKNOWN ")) {
        return VERDICT_UNKNOWN;
    }
    if (!clients_is_refusal(reply->str) ||
        (has_code(reply, "MOVED ") && !client->uses_cluster_port)) {
        FAIL("a transaction is answered '%s'", reply->str);
    }
    return VERDICT_FAILED;
}

redisReply *transactor_take(struct transactor *client, uint32_t count, enum verdict *verdict)
{
    void *reply = NULL;
    for (uint32_t i = 0; i < count; i++) {
        freeReplyObject(reply);
        reply = NULL;
        if (client->connection->err != 0 || redisGetReply(client->connection, &reply) != REDIS_OK) {
            *verdict = VERDICT_UNKNOWN;
            break;
        }
        *verdict = judge(client, reply);
    }
    if (*verdict == VERDICT_OK) {
        return reply;
    }
    client->is_broken |= reply == NULL || ((redisReply *)reply)->type == REDIS_REPLY_ERROR;
    freeReplyObject(reply);
    return NULL;
}
