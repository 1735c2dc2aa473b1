/* test_portable_numbers.c -- floating point that goes into replicated state: the same on every
 * machine from LEVEL_PORTABLE_NUMBERS on, and as the released program has it below.
 */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/geo_hash.h"
#include "base/level.h"
#include "base/prng.h"
#include "command/command.h"
#include "lib/unit.h"

enum { WORDS_MAX = 16, POINTS = 20000 };

static struct keyspace *keyspace;
static struct buf reply_bytes;

/* Runs a command of words between single spaces; returns the reply. */
static const char *run(const char *line)
{
    struct slice words[WORDS_MAX] = {{0}};
    uint32_t count = 0;
    for (const char *end = line; *end != '\0' && count < WORDS_MAX; line = end + 1) {
        end = strchrnul(line, ' ');
        words[count++] = slice_of(line, (size_t)(end - line));
    }
    buf_clear(&reply_bytes);
    struct reply reply = {.out = &reply_bytes, .protocol = REPLY_RESP2};
    struct command_context context = {.keyspace = keyspace,
                                      .command = command_lookup(words[0]),
                                      .arguments = words,
                                      .arguments_count = count,
                                      .reply = &reply,
                                      .bulk_bytes_max = LIMIT_BULK_BYTES};
    context.command->handler(&context);
    buf_append_byte(&reply_bytes, '\0');
    return (const char *)buf_slice(&reply_bytes).bytes;
}

static void open_at(uint32_t level)
{
    keyspace = keyspace_create(1);
    keyspace_set_settings(keyspace, level, 0);
}

static void close_it(void)
{
    keyspace_destroy(keyspace);
    buf_deinit(&reply_bytes);
    reply_bytes = (struct buf){0};
}

static const struct geo_functions libm = {.sine = sin, .cosine = cos, .arcsine = asin};

/* Stores the distances of many points, and counts those that the functions say otherwise. Among so
 * many there are some that libm has another last digit for. */
static uint32_t count_others(const struct geo_functions *functions)
{
    struct prng prng;
    char line[128];
    prng_init(&prng, 1);
    for (uint32_t i = 0; i < POINTS; i++) {
        double longitude = (double)prng_below(&prng, 200000) / 1e5;
        double latitude = 50 + (double)prng_below(&prng, 200000) / 1e5;
        (void)snprintf(line, sizeof(line), "GEOADD points %.5f %.5f %u", longitude, latitude, i);
        (void)run(line);
    }
    (void)run("GEOSEARCHSTORE distances points FROMMEMBER 0 BYRADIUS 1000 km STOREDIST");
    struct geo_point center = geo_decode(strtod(strchr(run("ZSCORE points 0"), '\n'), NULL));
    uint32_t others = 0;
    for (uint32_t i = 0; i < POINTS; i++) {
        (void)snprintf(line, sizeof(line), "ZSCORE points %u", i);
        struct geo_point point = geo_decode(strtod(strchr(run(line), '\n'), NULL));
        (void)snprintf(line, sizeof(line), "ZSCORE distances %u", i);
        double stored = strtod(strchr(run(line), '\n'), NULL);
        others += stored != geo_distance(functions, center, point) / 1000;
    }
    return others;
}

UNIT_TEST(portable_numbers, distances_are_stored_as_the_level_has_them)
{
    open_at(LEVEL_PORTABLE_NUMBERS);
    CU_ASSERT_EQUAL(count_others(&geo_portable_functions), 0);
    CU_ASSERT_TRUE(count_others(&libm) > 0);
    close_it();
    open_at(LEVEL_FIRST);
    CU_ASSERT_EQUAL(count_others(&libm), 0);
    CU_ASSERT_TRUE(count_others(&geo_portable_functions) > 0);
    close_it();
}

/* On x86-64 the former sums are the same. */
UNIT_TEST(portable_numbers, sums_are_written_alike_at_every_level)
{
    for (uint32_t level = LEVEL_FIRST; level <= LEVEL_LATEST; level++) {
        open_at(level);
        CU_ASSERT_STRING_EQUAL(run("INCRBYFLOAT string 10.50"), "$4\r\n10.5\r\n");
        CU_ASSERT_STRING_EQUAL(run("INCRBYFLOAT string 1e-1"), "$4\r\n10.6\r\n");
        CU_ASSERT_STRING_EQUAL(run("INCRBYFLOAT string -10.6"), "$1\r\n0\r\n");
        CU_ASSERT_STRING_EQUAL(run("INCRBYFLOAT string inf"),
                               "-ERR increment would produce NaN or Infinity\r\n");
        CU_ASSERT_STRING_EQUAL(run("HINCRBYFLOAT hash field 0.25"), "$4\r\n0.25\r\n");
        CU_ASSERT_STRING_EQUAL(run("HINCRBYFLOAT hash field inf"),
                               "-ERR value is NaN or Infinity\r\n");
        close_it();
    }
}
