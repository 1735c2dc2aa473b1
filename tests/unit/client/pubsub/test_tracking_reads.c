/* test_tracking_reads.c -- CLIENT TRACKING remembers every key of every command that Redis tracks:
 * those with the flag "readonly". A new command of that kind needs a row here. */
#include <stdio.h>
#include <string.h>

#include "command/command_keys.h"
#include "unit/client/four_clients.h"

/* The keys are "a" and "b". fill creates a key of the type that the commands expect. */
static const struct {
    const char *fill;
    const char *commands; /* separated by commas */
} rows[] = {
    {"SET %c 1", "BITCOUNT a,BITFIELD_RO a GET u8 0,BITPOS a 1,DIGEST a,DUMP a,EXISTS a b,"
                 "EXPIRETIME a,GET a,GETBIT a 0,GETRANGE a 0 1,LCS a b,MEMORY USAGE a,MGET a b,"
                 "OBJECT ENCODING a,OBJECT FREQ a,OBJECT IDLETIME a,OBJECT REFCOUNT a,"
                 "PEXPIRETIME a,PTTL a,STRLEN a,SUBSTR a 0 1,TOUCH a b,TTL a,TYPE a"},
    {"PFADD %c m", "PFCOUNT a,PFCOUNT a b"},
    {"HSET %c f v", "HEXISTS a f,HEXPIRETIME a FIELDS 1 f,HGET a f,HGETALL a,HKEYS a,HLEN a,"
                    "HMGET a f,HPEXPIRETIME a FIELDS 1 f,HPTTL a FIELDS 1 f,HRANDFIELD a,"
                    "HSCAN a 0,HSTRLEN a f,HTTL a FIELDS 1 f,HVALS a"},
    {"RPUSH %c 1", "LINDEX a 0,LLEN a,LPOS a 1,LRANGE a 0 -1,SORT_RO a"},
    {"SADD %c m", "SCARD a,SDIFF a b,SINTER a b,SINTERCARD 2 a b,SISMEMBER a m,SMEMBERS a,"
                  "SMISMEMBER a m,SRANDMEMBER a,SSCAN a 0,SUNION a b,SUNIONCARD 2 a b,"
                  "SDIFFCARD 2 a b"},
    {"ZADD %c 1 m", "ZCARD a,ZCOUNT a 0 1,ZDIFF 2 a b,ZINTER 2 a b,ZINTERCARD 2 a b,"
                    "ZLEXCOUNT a - +,ZMSCORE a m,ZRANDMEMBER a,ZRANGE a 0 -1,ZRANGEBYLEX a - +,"
                    "ZRANGEBYSCORE a 0 1,ZRANK a m,ZREVRANGE a 0 -1,ZREVRANGEBYLEX a + -,"
                    "ZREVRANGEBYSCORE a 1 0,ZREVRANK a m,ZSCAN a 0,ZSCORE a m,ZUNION 2 a b"},
    {"GEOADD %c 1 1 m", "GEODIST a m m,GEOHASH a m,GEOPOS a m,GEORADIUS_RO a 1 1 1 km,"
                        "GEORADIUSBYMEMBER_RO a m 1 km,GEOSEARCH a FROMLONLAT 1 1 BYRADIUS 1 km"},
    {"XGROUP CREATE %c g 0 MKSTREAM",
     "XINFO CONSUMERS a g,XINFO GROUPS a,XINFO STREAM a,XLEN a,XPENDING a g,XRANGE a - +,"
     "XREAD STREAMS a b 0 0,XREVRANGE a + -"},
    {"JSON.SET %c $ []", "JSON.ARRINDEX a $ 1,JSON.ARRLEN a,JSON.DEBUG MEMORY a,JSON.GET a,"
                         "JSON.MGET a b $,JSON.OBJKEYS a,JSON.OBJLEN a,JSON.RESP a,JSON.STRLEN a,"
                         "JSON.TYPE a"},
    {"BF.ADD %c m", "BF.CARD a,BF.DEBUG a,BF.EXISTS a m,BF.INFO a,BF.MEXISTS a m,BF.SCANDUMP a 0"},
    {"CF.ADD %c m", "CF.COUNT a m,CF.DEBUG a,CF.EXISTS a m,CF.INFO a,CF.MEXISTS a m,"
                    "CF.SCANDUMP a 0"},
    {"CMS.INITBYDIM %c 1 1", "CMS.INFO a,CMS.QUERY a m"},
    {"TOPK.RESERVE %c 1", "TOPK.COUNT a m,TOPK.INFO a,TOPK.LIST a,TOPK.QUERY a m"},
    {"TDIGEST.CREATE %c", "TDIGEST.BYRANK a 0,TDIGEST.BYREVRANK a 0,TDIGEST.CDF a 0,TDIGEST.INFO a,"
                          "TDIGEST.MAX a,TDIGEST.MIN a,TDIGEST.QUANTILE a 0,TDIGEST.RANK a 0,"
                          "TDIGEST.REVRANK a 0,TDIGEST.TRIMMED_MEAN a 0 1"},
    {"TS.ADD %c 1 1", "TS.GET a,TS.INFO a,TS.RANGE a - +,TS.REVRANGE a - +"},
    {"FT.SUGADD %c m 1", "FT.SUGGET a m,FT.SUGLEN a"},
    {"HSET %c f v", "FT.GET i a,FT.MGET i a b"},
};

enum way { ALONE, IN_TRANSACTION, IN_SCRIPT, UNDECLARED, WAYS };

static const char *ask(uint32_t client, const char *words)
{
    return lab_client_ask(&four.clients[client], words, 40);
}

static void read_keys(const char *command, enum way way)
{
    char script[160];
    if (way == IN_TRANSACTION) {
        lab_client_say(&four.clients[0], "MULTI");
        lab_client_say(&four.clients[0], command);
        CU_ASSERT_PTR_NOT_NULL(strstr(ask(0, "EXEC"), "+QUEUED\r\n*1\r\n"));
    } else if (way == IN_SCRIPT || way == UNDECLARED) {
        (void)snprintf(script, sizeof(script), "EVAL return(redis.pcall(unpack(ARGV))) %s %s",
                       way == IN_SCRIPT ? "2 a b" : "0", command);
        CU_ASSERT(ask(0, script)[0] != '\0');
    } else {
        CU_ASSERT_PTR_NULL(strstr(ask(0, command), "wrong number"));
    }
}

static void check(const char *fill, const char *command, enum way way)
{
    char words[64];
    (void)ask(1, "FLUSHALL"); /* which also forgets the remembered keys */
    if (strncmp(command, "FT.", 3) == 0) {
        EXPECT(1, "FT.CREATE i SCHEMA f TAG", "+OK\r\n");
    }
    for (char key = 'a'; key <= 'b' && fill != NULL; key++) {
        (void)snprintf(words, sizeof(words), fill, key);
        CU_ASSERT(ask(1, words)[0] != '-');
    }
    read_keys(command, way);
    (void)ask(1, "MSET a 1 b 1");
    const char *heard = lab_client_hear(&four.clients[0], 60);
    bool is_tracked = strstr(heard, "$1\r\na\r\n") != NULL &&
                      (strstr(command, " a b") == NULL || strstr(heard, "$1\r\nb\r\n") != NULL);
    if (!is_tracked) {
        (void)fprintf(stderr, "not tracked: %s, way %d, keys %s\n", command, way,
                      fill == NULL ? "absent" : "present");
    }
    CU_ASSERT_TRUE(is_tracked);
}

static const struct command *command_of(const char *line)
{
    size_t size = strcspn(line, " ");
    const struct slice words[] = {slice_of(line, size),
                                  slice_of(line + size + 1, strcspn(line + size + 1, " "))};
    const struct command *command = command_lookup_words(words, 2);
    CU_ASSERT_PTR_NOT_NULL_FATAL(command);
    return command;
}

UNIT_TEST(client_tracking_reads, every_key_of_every_read_is_tracked)
{
    bool is_checked[COMMAND_ID_COUNT] = {false};
    (void)four_open(1);
    (void)ask(0, "HELLO 3");
    EXPECT(0, "CLIENT TRACKING ON", "+OK\r\n");
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        const char *rest = rows[i].commands;
        struct slice word;
        while (command_next_word(&rest, ',', &word)) {
            char line[80];
            (void)snprintf(line, sizeof(line), "%.*s", (int)word.size, (const char *)word.bytes);
            const struct command *command = command_of(line);
            is_checked[command->id] = true;
            /* A script that may write is not given the facts of one node. */
            for (enum way way = ALONE; way < (command_tells_of_node(command) ? IN_SCRIPT : WAYS);
                 way++) {
                check(rows[i].fill, line, way);
                check(NULL, line, way);
            }
        }
    }
    for (enum command_id id = 0; id < COMMAND_ID_COUNT; id++) {
        const struct command *command = command_by_id(id);
        if ((command->flags & COMMAND_FLAG_READONLY) != 0 && command_has_keys(command) &&
            !command_runs_script(command) && !is_checked[id]) {
            (void)fprintf(stderr, "no row for %s\n", command->name);
            CU_FAIL("a read is not checked");
        }
    }
    four_close();
}
