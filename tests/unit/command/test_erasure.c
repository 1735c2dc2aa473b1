/* test_erasure.c -- a snapshot has no byte of what was deleted from a value that still exists. */
#include <stdio.h>

#include "base/level.h"
#include "kv/keyspace/keyspace_snapshot.h"
#include "lib/unit.h"
#include "unit/command/play.h"

/* Runs Lua statements for each i up to 3000, which makes a value large enough to have parts. */
#define REPEAT(statements) "> EVAL \"local c=redis.call for i=1,3000 do " statements " end\" 0\n"

static struct keyspace *played;
static struct buf rows;

static void begin(void *context, struct keyspace *keyspace)
{
    (void)context;
    played = keyspace;
}

static void look(void *context, const char *line)
{
    (void)context;
    (void)line;
    keyspace_set_applied_index(played, keyspace_applied_index(played) + 1);
}

static void save(void *context)
{
    (void)context;
    struct keyspace_meta meta;
    buf_clear(&rows);
    keyspace_snapshot_begin(played, &meta);
    while (!keyspace_snapshot_step(played, &rows, SIZE_MAX / 2, UINT32_MAX)) {
    }
    keyspace_snapshot_end(played, true);
}

static bool contains(const struct buf *bytes, const char *text)
{
    const struct slice all = buf_slice(bytes);
    return all.size > 0 && memmem(all.bytes, all.size, text, strlen(text)) != NULL;
}

/* Each list of commands leaves the text "kept" in the data. */
static void check(const char *commands, uint32_t level, bool has_secret)
{
    struct buf text = {0};
    struct buf out = {0};
    buf_append_format(&text, "@ level %u\n%s> SCRIPT FLUSH\n", level, commands);
    play_run_watched(buf_slice(&text), &out, &(struct play_watcher){NULL, begin, look, save});
    if (contains(&out, "\n-") || !contains(&rows, "kept") ||
        contains(&rows, "SECRET") != has_secret) {
        (void)fprintf(stderr, "%.*s", (int)buf_size(&out), (const char *)buf_slice(&out).bytes);
        CU_FAIL("a command has failed, or the snapshot has other texts than expected");
    }
    buf_deinit(&text);
    buf_deinit(&out);
    buf_deinit(&rows);
}

#define STREAM "> XADD x 1 SECRET 1\n> XADD x 2 kept 1\n> XADD x 3 SECRET SECRET\n"

UNIT_TEST(erasure, field_names_and_expelled_items_are_erased_from_their_level_on)
{
    static const char *const cases[] = {
        STREAM "> XDEL x 1 3\n",
        STREAM "> XDEL x 3 1\n",
        STREAM "> XDELEX x IDS 2 1 3\n",
        STREAM "> XGROUP CREATE x g 0\n> XREADGROUP GROUP g c STREAMS x >\n"
               "> XACKDEL x g IDS 2 1 3\n",
        STREAM "> XGROUP CREATE x g 0\n> XREADGROUP GROUP g c STREAMS x >\n> XACK x g 1 3\n"
               "> XTRIM x MAXLEN 0 ACKED\n",
        STREAM "> XADD x 4 other 1\n> XADD x 5 kept 1\n> XGROUP CREATE x g $\n"
               "> XTRIM x MAXLEN 1 ACKED\n",
        STREAM "> XADD x MAXLEN 1 4 kept 1\n",
        STREAM "> XADD x 4 kept 1\n> XTRIM x MINID 4\n",
        /* A node without entries remains. */
        "> XADD x 1 SECRET 1\n> XADD x 5 SECRET 1\n> XDEL x 5\n> XTRIM x MINID 2\n> SET s kept\n",
        REPEAT("c('XADD','x',i,i%2==1 and 'SECRET' or 'kept',i)")
            REPEAT("if i%2==1 then c('XDEL','x',i) end"),
        "> TOPK.RESERVE t 1\n> TOPK.ADD t SECRET\n> TOPK.ADD t kept kept\n",
        "> TOPK.RESERVE t 1\n> TOPK.ADD t SECRET kept kept\n",
        "> TOPK.RESERVE t 2\n> TOPK.INCRBY t keptx\\{99999} 9 x\\{9000}SECRET 1\n> TOPK.INCRBY t a "
        "5\n",
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        check(cases[i], LEVEL_ERASURE - 1, true);
        check(cases[i], LEVEL_ERASURE, false);
    }
}

UNIT_TEST(erasure, dump_and_restore_erase_what_an_earlier_level_has_left)
{
    check(STREAM "> XDEL x 1 3\n> TOPK.RESERVE t 1\n> TOPK.ADD t SECRET kept kept\n"
                 "> EVAL \"for _,k in ipairs(KEYS) do "
                 "redis.call('RESTORE',k,0,redis.call('DUMP',k),'REPLACE') end\" 2 x t\n",
          LEVEL_ERASURE - 1, false);
}

UNIT_TEST(erasure, a_stopped_script_gives_the_names_back)
{
    struct buf out = {0};
    play_run(SLICE_LITERAL(STREAM "@ metered 1\n@ steps-left 100000\n"
                                  "> EVAL \"redis.call('XDEL','x',1,3) while true do end\" 0\n"
                                  "> XRANGE x 1 1\n"),
             &out);
    CU_ASSERT(contains(&out, "> XRANGE x 1 1\n*1\n*2\n$3\n1-0\n*2\n$6\nSECRET\n$1\n1\n"));
    buf_deinit(&out);
}

UNIT_TEST(erasure, other_values_keep_nothing_that_was_deleted)
{
    static const char *const cases[] = {
        "> SET s keptSECRET\n> SETRANGE s 4 123456\n",
        "> APPEND s keptSECRET\n> SET s kept\n> APPEND s 1\n> SETRANGE s 20 1\n",
        "> HSET h kept SECRET SECRET 1\n> HDEL h SECRET\n> HSET h kept 1\n",
        "> HSET h kept 1 SECRET 1\n> HEXPIRE h 100 FIELDS 2 kept SECRET\n> HDEL h SECRET\n",
        "> RPUSH l SECRET kept SECRET SECRET\n> LPOP l\n> RPOP l\n> LSET l 1 1\n",
        "> SADD s kept SECRET\n> SREM s SECRET\n",
        "> ZADD z 1 kept 2 SECRET\n> ZPOPMAX z\n",
        REPEAT("c('HSET','h','kept'..i,'SECRET','SECRET'..i,1)")
            REPEAT("c('HDEL','h','SECRET'..i) c('HSET','h','kept'..i,1)"),
        REPEAT("c('RPUSH','l','SECRET','kept'..i)") "> LREM l 0 SECRET\n",
        REPEAT("c('LPUSH','l','SECRET') c('RPUSH','l','kept')") "> LTRIM l 3000 -1\n",
        REPEAT("c('SADD','s','SECRET'..i,'kept'..i)") REPEAT("c('SREM','s','SECRET'..i)"),
        REPEAT("c('ZADD','z',1,'SECRET'..i,2,'kept'..i)") "> ZREMRANGEBYSCORE z 1 1\n",
        "> XADD x 1 kept SECRET\n> XADD x 2 kept 1\n> XDEL x 1\n> XGROUP CREATE x SECRET 0\n"
        "> XGROUP CREATE x g 0\n> XREADGROUP GROUP g SECRET STREAMS x >\n"
        "> XGROUP DESTROY x SECRET\n> XGROUP DELCONSUMER x g SECRET\n",
        "> JSON.SET j $ \"{\\\"kept\\\":\\\"SECRET\\\",\\\"SECRET\\\":1}\"\n"
        "> JSON.DEL j $.SECRET\n> JSON.SET j $.kept 1\n",
        "> JSON.SET j $ {}\n" REPEAT(
            "c('JSON.SET','j','.SECRET'..i,1) c('JSON.SET','j','.kept'..i,1)")
            REPEAT("c('JSON.DEL','j','.SECRET'..i)"),
        /* Each way to remove a value that has blocks of its own. */
        "> JSON.SET j $ \"{\\\"kept\\\":[],\\\"a\\\":[],\\\"b\\\":[],\\\"c\\\":[],\\\"d\\\":[],"
        "\\\"e\\\":[],\\\"f\\\":[]}\"\n"
        "> JSON.ARRAPPEND j $.* \"[\\\"x\\{9000}SECRET\\\"]\" \"{\\\"x\\{9000}SECRET\\\":1}\"\n"
        "> JSON.DEL j $.a\n> JSON.SET j $.b 1\n> JSON.CLEAR j $.c\n> JSON.ARRTRIM j $.d 5 5\n"
        "> JSON.ARRPOP j $.e\n> JSON.ARRPOP j $.e\n> JSON.MERGE j $ \"{\\\"f\\\":null}\"\n"
        "> JSON.DEL j $.kept[*]\n",
        "> FT.CREATE kept SCHEMA t TEXT\n> FT.CREATE SECRET PREFIX 1 SECRET SCHEMA SECRET TEXT\n"
        "> FT.ALIASADD SECRET2 SECRET\n> FT.ALIASADD SECRET3 kept\n> FT.ALIASDEL SECRET3\n"
        "> FT.DROPINDEX SECRET\n",
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        check(cases[i], LEVEL_LATEST, false);
    }
}
