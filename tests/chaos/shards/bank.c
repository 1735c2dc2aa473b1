/* bank.c -- transfers between accounts that begin at zero, and audits; see transactor.h. */
#include <stdlib.h>

#include "chaos/shards/transactor.h"
#include "lib/check.h"

enum { ACCOUNTS = 8, AMOUNT_MAX = 1000 };

static long long balance_of(const redisReply *reply)
{
    CHECK(reply->type == REDIS_REPLY_NIL || reply->type == REDIS_REPLY_STRING);
    return reply->type == REDIS_REPLY_NIL ? 0 : strtoll(reply->str, NULL, 10);
}

static enum verdict settle(struct transactor *client, uint32_t replies_count)
{
    enum verdict verdict;
    freeReplyObject(transactor_take(client, replies_count, &verdict));
    return verdict;
}

/* It writes balances computed from a read, so a missed conflict changes the sum. */
static enum verdict transfer_by_watch(struct transactor *client, const char *from, const char *to,
                                      int amount)
{
    enum verdict verdict;
    (void)redisAppendCommand(client->connection, "WATCH %s %s", from, to);
    (void)redisAppendCommand(client->connection, "MGET %s %s", from, to);
    redisReply *seen =
        settle(client, 1) == VERDICT_OK ? transactor_take(client, 1, &verdict) : NULL;
    if (seen == NULL) {
        return VERDICT_FAILED;
    }
    CHECK(seen->elements == 2);
    (void)redisAppendCommand(client->connection, "MULTI");
    (void)redisAppendCommand(client->connection, "MSET %s %lld %s %lld", from,
                             balance_of(seen->element[0]) - amount, to,
                             balance_of(seen->element[1]) + amount);
    (void)redisAppendCommand(client->connection, "EXEC");
    freeReplyObject(seen);
    return settle(client, 3);
}

enum verdict bank_transfer(struct transactor *client, enum form form)
{
    char from[TRANSACTOR_KEY_BYTES];
    char to[TRANSACTOR_KEY_BYTES];
    uint32_t first = check_random(&client->random, ACCOUNTS);
    int amount = 1 + (int)check_random(&client->random, AMOUNT_MAX);
    transactor_name_key("account", first, from);
    transactor_name_key("account",
                        (first + 1 + check_random(&client->random, ACCOUNTS - 1)) % ACCOUNTS, to);
    if (form == FORM_WATCH) {
        return transfer_by_watch(client, from, to, amount);
    }
    if (form == FORM_SCRIPT) {
        (void)redisAppendCommand(client->connection, "EVAL %s 2 %s %s %d",
                                 "redis.call('DECRBY', KEYS[1], ARGV[1]) "
                                 "return redis.call('INCRBY', KEYS[2], ARGV[1])",
                                 from, to, amount);
        return settle(client, 1);
    }
    if (form == FORM_CHASE) { /* It writes before it finds the other account. */
        (void)redisAppendCommand(client->connection, "EVAL %s 1 %s %s %d",
                                 "local left = redis.call('DECRBY', KEYS[1], ARGV[2]) "
                                 "local to = left % 2 == 0 and KEYS[1] or ARGV[1] "
                                 "return redis.call('INCRBY', to, ARGV[2])",
                                 from, to, amount);
        return settle(client, 1);
    }
    (void)redisAppendCommand(client->connection, "MULTI");
    (void)redisAppendCommand(client->connection, "DECRBY %s %d", from, amount);
    (void)redisAppendCommand(client->connection, "INCRBY %s %d", to, amount);
    (void)redisAppendCommand(client->connection, "EXEC");
    return settle(client, 4);
}

/* Returns how many replies will come. */
static uint32_t send_audit(struct transactor *client, enum form form)
{
    _Static_assert(ACCOUNTS == 8, "the script's number of keys");
    char names[ACCOUNTS][TRANSACTOR_KEY_BYTES];
    const char *words[3 + ACCOUNTS] = {"EVAL_RO", "return redis.call('MGET', unpack(KEYS))",
                                       form == FORM_SCRIPT ? "8" : "MGET"};
    for (uint32_t i = 0; i < ACCOUNTS; i++) {
        transactor_name_key("account", i, names[i]);
        words[3 + i] = names[i];
    }
    if (form == FORM_CHASE) {
        words[1] = "local r = {} for i, key in ipairs(ARGV) do r[i] = redis.call('GET', key) end "
                   "return r";
        words[2] = "0";
    }
    if (form != FORM_MULTI) {
        int skipped = form == FORM_SCRIPT || form == FORM_CHASE ? 0 : 2;
        (void)redisAppendCommandArgv(client->connection, 3 + ACCOUNTS - skipped, words + skipped,
                                     NULL);
        return 1;
    }
    (void)redisAppendCommand(client->connection, "MULTI");
    for (uint32_t i = 0; i < ACCOUNTS; i++) {
        (void)redisAppendCommand(client->connection, "GET %s", names[i]);
    }
    (void)redisAppendCommand(client->connection, "EXEC");
    return ACCOUNTS + 2;
}

enum verdict bank_audit(struct transactor *client, enum form form)
{
    enum verdict verdict;
    redisReply *reply = transactor_take(client, send_audit(client, form), &verdict);
    long long sum = 0;
    CHECK(reply == NULL || reply->elements == ACCOUNTS);
    for (uint32_t i = 0; reply != NULL && i < ACCOUNTS; i++) {
        sum += balance_of(reply->element[i]);
    }
    if (sum != 0) {
        FAIL("the accounts add up to %lld instead of 0, in an audit of form %d", sum, (int)form);
    }
    freeReplyObject(reply);
    return verdict;
}
