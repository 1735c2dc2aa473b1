/* test_effort.c -- how much a command has to go through, told before it runs. */
#include <stdio.h>

#include "command/command_effort.h"
#include "lib/unit.h"

enum { ELEMENTS = 1000, WORDS_MAX = 16 };

static struct keyspace *keyspace;

/* Splits a command at its spaces. */
static struct command_context read_words(const char *text, struct slice words[WORDS_MAX],
                                         struct reply *reply)
{
    uint32_t count = 0;
    for (const char *at = text; *at != '\0' && count < WORDS_MAX;) {
        size_t size = strcspn(at, " ");
        words[count++] = slice_of(at, size);
        at += size + (at[size] == ' ');
    }
    return (struct command_context){.keyspace = keyspace,
                                    .command = command_lookup(words[0]),
                                    .arguments = words,
                                    .arguments_count = count,
                                    .reply = reply,
                                    .bulk_bytes_max = LIMIT_BULK_BYTES};
}

static void run(const char *text)
{
    struct buf out = {0};
    struct reply reply = {.out = &out, .protocol = REPLY_RESP2};
    struct slice words[WORDS_MAX];
    struct command_context context = read_words(text, words, &reply);
    context.command = command_resolve(words, context.arguments_count, &reply);
    context.command->handler(&context);
    buf_deinit(&out);
}

static uint64_t effort_of(const char *text)
{
    struct slice words[WORDS_MAX];
    struct command_context context = read_words(text, words, NULL);
    return command_find_effort(&context);
}

static void fill(void)
{
    char text[64];
    keyspace = keyspace_create(1);
    for (int i = 0; i < ELEMENTS; i++) {
        (void)snprintf(text, sizeof(text), "zadd z %d m%d", i, i);
        run(text);
        (void)snprintf(text, sizeof(text), "rpush l e%d", i);
        run(text);
    }
    for (int i = 0; i < ELEMENTS; i++) {
        (void)snprintf(text, sizeof(text), "xadd x %d-0 f v", i + 1);
        run(text);
        (void)snprintf(text, sizeof(text), "geoadd g %d.%03d 10 p%d", i / 100, i, i);
        run(text);
    }
    run("xgroup create x group 900");
    run("sadd small a b");
    run("setrange s 99999 x");
}

UNIT_TEST(effort, follows_the_options_of_a_range)
{
    static const struct {
        const char *command;
        const char *same; /* a command with the same effort */
    } cases[] = {
        {"zrange z 0 999 byscore limit 0 10", "zrange z 0 9"},
        {"zrange z 0 999 byscore limit 995 10", "zrange z 0 4"},
        {"zrange z 0 999 byscore limit 0", "zrange z 0 -1"},
        {"zrange z 0 999 byscore limit x 10", "zrange z 0 -1"},
        {"zrange z 0 999 withscores byscore limit 0 10", "zrange z 0 9"},
        {"zrange z 9 0 byscore rev", "zrange z 0 9"},
        {"zrange z - + bylex", "zrange z 0 -1"},
        {"zrange z a b byscore", "zrange none 0 -1"},
        {"zrangebyscore l 0 999", "zrange none 0 -1"},
        {"zrandmember z x", "zrandmember z 1"},
        {"xrange x - + count", "xrange x - +"},
        {"xrange x - + count -1", "xrange x - +"},
        {"xrange l - +", "xrange none - +"},
    };
    fill();
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        if (effort_of(cases[i].command) != effort_of(cases[i].same)) {
            (void)fprintf(stderr, "%s\n", cases[i].command);
            CU_FAIL("a command has another effort");
        }
    }
    keyspace_destroy(keyspace);
}

UNIT_TEST(effort, grows_with_what_a_command_goes_through)
{
    fill();
    uint64_t all = effort_of("copy z d");
    CU_ASSERT_TRUE(all > ELEMENTS * 64);
    CU_ASSERT_EQUAL(effort_of("zunionstore d 2 z none"), all);
    CU_ASSERT_EQUAL(effort_of("zremrangebyrank z 0 -1"), all);
    CU_ASSERT_EQUAL(effort_of("zremrangebyscore z -inf +inf"), all);
    CU_ASSERT_EQUAL(effort_of("zrangestore d z -inf +inf byscore"), all);
    CU_ASSERT_EQUAL(effort_of("zrevrangebyscore z +inf -inf"), all);
    CU_ASSERT_EQUAL(effort_of("zrangebylex z - +"), all);
    CU_ASSERT_EQUAL(effort_of("zrandmember z -1000 withscores"), all);
    CU_ASSERT_EQUAL(effort_of("dump z"), all);
    CU_ASSERT_EQUAL(effort_of("copy s d"), 100000);
    CU_ASSERT_TRUE(effort_of("sort l") > ELEMENTS * 64);
    CU_ASSERT_EQUAL(effort_of("setrange s 300000 x"), 200000);
    CU_ASSERT_EQUAL(effort_of("setbit none 80000 1"), 10000);
    keyspace_destroy(keyspace);
}

UNIT_TEST(effort, grows_with_entries_points_and_payloads)
{
    fill();
    CU_ASSERT_EQUAL(effort_of("xrange x - +"), ELEMENTS * 64);
    CU_ASSERT_EQUAL(effort_of("xread streams none x 0 0"), ELEMENTS * 64);
    CU_ASSERT_TRUE(effort_of("copy x d") > ELEMENTS * 64);
    CU_ASSERT_EQUAL(effort_of("geosearch g fromlonlat 5 10 byradius 5000 km"), ELEMENTS * 256);
    CU_ASSERT_EQUAL(effort_of("geosearchstore d g fromlonlat 5 10 byradius 5000 km"),
                    ELEMENTS * 256);
    CU_ASSERT_EQUAL(effort_of("georadius_ro g 5 10 5000 km"), ELEMENTS * 256);
    CU_ASSERT_TRUE(effort_of("restore d 0 0123456789") > 100);
    run("set a 0123456789");
    CU_ASSERT_TRUE(effort_of("lcs s a") > 100000);
    keyspace_destroy(keyspace);
}

UNIT_TEST(effort, of_reading_a_string_is_its_length)
{
    fill();
    CU_ASSERT_EQUAL(effort_of("get s"), 0);
    run("setrange long 1999999 x");
    CU_ASSERT_EQUAL(effort_of("get long"), 2000000);
    CU_ASSERT_EQUAL(effort_of("mget long s none long"), 4100000);
    CU_ASSERT_EQUAL(effort_of("bitpos long 1"), 2000000);
    keyspace_destroy(keyspace);
}

UNIT_TEST(effort, is_little_for_a_part_of_a_stream_or_an_area)
{
    fill();
    CU_ASSERT_EQUAL(effort_of("xrange x - + count 10"), 10 * 64);
    CU_ASSERT_EQUAL(effort_of("xrevrange x + - count 10"), 10 * 64);
    CU_ASSERT_TRUE(effort_of("xrange x 995 +") <= 200 * 64);
    CU_ASSERT_TRUE(effort_of("xread streams x 995") <= 200 * 64);
    CU_ASSERT_TRUE(effort_of("xread streams x $") <= 200 * 64);
    CU_ASSERT_TRUE(effort_of("xreadgroup group group me streams x >") <= 200 * 64);
    CU_ASSERT_EQUAL(effort_of("xreadgroup group none me count 5 streams x 0"), 5 * 64);
    CU_ASSERT_TRUE(effort_of("geosearch g fromlonlat 5 10 byradius 1 km") < ELEMENTS * 256 / 4);
    CU_ASSERT_EQUAL(effort_of("geosearch none fromlonlat 5 10 byradius 1 km"), 0);
    CU_ASSERT_EQUAL(effort_of("geosearch g around 5 10 byradius 1 km"), 0);
    keyspace_destroy(keyspace);
}

UNIT_TEST(effort, is_that_of_the_part_that_is_asked_for)
{
    fill();
    uint64_t ten = effort_of("copy z d") / ELEMENTS * 10;
    CU_ASSERT_EQUAL(effort_of("zremrangebyrank z 0 9"), ten);
    CU_ASSERT_EQUAL(effort_of("zremrangebyscore z 5 14"), ten);
    CU_ASSERT_EQUAL(effort_of("zremrangebyscore z x y"), 0);
    CU_ASSERT_EQUAL(effort_of("zrangestore d z 0 9"), ten);
    CU_ASSERT_EQUAL(effort_of("zrange z -10 -1 withscores"), ten);
    CU_ASSERT_EQUAL(effort_of("zrange z (5 15 byscore"), ten);
    CU_ASSERT_EQUAL(effort_of("zrange z +inf 0 byscore rev limit 7 10"), ten);
    CU_ASSERT_EQUAL(effort_of("zrevrangebyscore z 14 5 withscores"), ten);
    CU_ASSERT_EQUAL(effort_of("zrangebylex z - + limit 0 10"), ten);
    CU_ASSERT_EQUAL(effort_of("zrandmember z 10 withscores"), ten);
    CU_ASSERT_EQUAL(effort_of("zpopmin z 10"), ten);
    CU_ASSERT_TRUE(effort_of("sinterstore d z small") < 1000);
    keyspace_destroy(keyspace);
}

UNIT_TEST(effort, is_none_for_a_few_elements)
{
    fill();
    CU_ASSERT_EQUAL(effort_of("rpush l x"), 0);
    CU_ASSERT_EQUAL(effort_of("del z"), 0);
    CU_ASSERT_EQUAL(effort_of("setrange s 10 x"), 0);
    CU_ASSERT_EQUAL(effort_of("rename z d"), 0);
    CU_ASSERT_EQUAL(effort_of("zremrangebyrank none 0 -1"), 0);
    CU_ASSERT_EQUAL(effort_of("copy none z2"), 0);
    keyspace_destroy(keyspace);
}
