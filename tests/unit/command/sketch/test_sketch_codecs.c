/* test_sketch_codecs.c -- hand-written RDB fields of sketches and series, and damaged blocks. */
#include <stdio.h>
#include <stdlib.h>

#include "base/level.h"
#include "command/module_types.h"
#include "command/rdb/dump_internal.h"
#include "command/sketch/count_min.h"
#include "command/sketch/t_digest.h"
#include "command/sketch/top_k.h"
#include "kv/keyspace/keyspace_change.h"
#include "lib/unit_text.h"
#include "unit/command/command_lab.h"

/* The words are "i5" for an integer, "d0.5" for a double, "z8" for a string of 8 zeros, and "sab"
 * for the string "ab", in which "." is NUL. */
static void put_fields(struct buf *out, struct slice text)
{
    for (struct slice word; (word = slice_take_word(&text)).size > 0;) {
        const char *rest = (const char *)word.bytes + 1;
        if (word.bytes[0] == 'i') {
            module_put_integer(out, strtoull(rest, NULL, 10));
        } else if (word.bytes[0] == 'd') {
            module_put_double(out, strtod(rest, NULL));
        } else {
            const bool is_zeros = word.bytes[0] == 'z';
            const size_t size = is_zeros ? strtoull(rest, NULL, 10) : word.size - 1;
            module_put_string_head(out, size);
            for (size_t i = 0; i < size; i++) {
                buf_append_byte(out, is_zeros || rest[i] == '.' ? 0 : (uint8_t)rest[i]);
            }
        }
    }
}

/* Returns the codec's problem, or else the reply to a command about the key "k". The fields are
 * read at the latest level after a first word "v0" or another version, and otherwise at level 5. */
static const char *load(enum value_type type, const char *fields, const char *command)
{
    const bool is_strict = fields[0] != 'v';
    struct keyspace *keyspace = command_lab_open(is_strict ? LEVEL_MODULE_TYPES : LEVEL_LATEST);
    struct container *container = keyspace_create_container(keyspace, type);
    struct buf encoded = {0};
    put_fields(&encoded, slice_of_string(is_strict ? fields : fields + 3));
    struct bytes_reader bytes = bytes_reader_of(buf_slice(&encoded));
    struct module_reader reader = {.bytes = &bytes,
                                   .version = is_strict ? 0 : (uint32_t)(fields[1] - '0'),
                                   .is_strict = is_strict};
    module_type_of(type)->codec.read(&reader, container);
    const char *result = reader.problem;
    if (result == NULL) {
        keyspace_set_container(keyspace, 0, SLICE_LITERAL("k"), container, KEYSPACE_NEVER);
        result = command_lab_run("%s", command);
    } else {
        CU_ASSERT(container_free_some(container, UINT32_MAX));
    }
    buf_deinit(&encoded);
    command_lab_close();
    return result;
}

static const char *load_count_min(const char *fields)
{
    return load(VALUE_TYPE_CMS, fields, "CMS.QUERY k item");
}

UNIT_TEST(sketch_codecs, count_min_has_as_many_counters_as_it_declares)
{
    EXPECT_TEXT(load_count_min("i1 i2 i66 sB...A..."), "*1\r\n:65\r\n");
    EXPECT_TEXT(load_count_min("i1 i2 i0 z7"), "its counters...");
    EXPECT_TEXT(load_count_min("i0 i2 i0 z0"), "its counters...");
    EXPECT_TEXT(load_count_min("i9223372036854775809 i2 i0 z8"), "its counters...");
}

UNIT_TEST(sketch_codecs, count_min_may_have_counters_of_another_size)
{
    EXPECT_TEXT(load_count_min("v1 i1 i2 i66 i1 sBA"), "*1\r\n:65\r\n");
    EXPECT_TEXT(load_count_min("v1 i1 i2 i66 i2 sBBAA"), "*1\r\n:16705\r\n");
    EXPECT_TEXT(load_count_min("v1 i1 i2 i66 i4 sB...A..."), "*1\r\n:65\r\n");
    EXPECT_TEXT(load_count_min("v1 i1 i1 i66 i8 sA......."), "*1\r\n:65\r\n");
    EXPECT_TEXT(load_count_min("v1 i5000 i3 i0 i1 z15000"), "*1\r\n:0\r\n");
    EXPECT_TEXT(load_count_min("v1 i1 i1 i66 i8 sA...A..."), "a counter exceeds...");
    EXPECT_TEXT(load_count_min("v1 i1 i1 i66 i3 z3"), "its counters...");
    EXPECT_TEXT(load_count_min("v2 i1 i1 i66 i4 z4"), "Quorum does not know...");
}

UNIT_TEST(sketch_codecs, restore_pays_for_counters_that_it_widens)
{
    struct keyspace *keyspace = command_lab_open(LEVEL_LATEST);
    struct buf payload = {0};
    uint64_t bytes = 0;
    bytes_put_u8(&payload, RDB_MODULE);
    rdb_put_length(&payload, rdb_module_id("CMSk-TYPE", 1));
    put_fields(&payload, SLICE_LITERAL("i1000 i1 i0 i1 z1000"));
    rdb_put_length(&payload, RDB_MODULE_END);
    dump_put_footer(&payload, 0);
    CU_ASSERT_EQUAL(dump_measure_module(keyspace, buf_slice(&payload), &bytes), VALUE_TYPE_CMS);
    CU_ASSERT_EQUAL(bytes, 4 * sizeof(uint64_t) + 4000);
    buf_deinit(&payload);
    command_lab_close();
}

UNIT_TEST(sketch_codecs, filters_may_have_the_unchecked_parameters_of_early_versions)
{
    /* An error rate of 2, no capacity, the flag for sizes in bits, and another total. */
    EXPECT_TEXT(load(VALUE_TYPE_BLOOM,
                     "v4 i9 i1 i7 i2 i0 d2 i1 d1 i64 i0 s\377\377\377\377\377\377\377\377 i3",
                     "BF.EXISTS k item"),
                ":1\r\n");
    EXPECT_TEXT(load(VALUE_TYPE_BLOOM, "i0 i1 i64 d2 i1 d1 z8 i0", "BF.CARD k"),
                "the Bloom filter has...");
    /* BUCKETSIZE 258 and MAXITERATIONS 0. */
    EXPECT_TEXT(load(VALUE_TYPE_CUCKOO, "v4 i1 i4 i0 i0 i258 i0 i1 i4 z8", "CF.EXISTS k item"),
                ":0\r\n");
}

static const char *load_top_k(const char *fields)
{
    return load(VALUE_TYPE_TOP_K, fields, "TOPK.LIST k WITHCOUNT");
}

UNIT_TEST(sketch_codecs, top_k_ignores_pointers_and_checks_its_sizes)
{
    EXPECT_TEXT(load_top_k("i1 i1 i1 d0.9 z8 shashsizepointer_A...junk sab."),
                "*2\r\n$2\r\nab\r\n:65\r\n");
    EXPECT_TEXT(load_top_k("i2 i1 i1 d1 z8 z48 s. s."), "*0\r\n");
    EXPECT_TEXT(load_top_k("i4294967297 i1 i1 d1 z8 z24 s."), "its k,...");
    EXPECT_TEXT(load_top_k("i1 i1 i1 dnan z8 z24 s."), "its k,...");
    EXPECT_TEXT(load_top_k("i1 i100000 i1000 d1 z8 z24 s."), "its buckets...");
    EXPECT_TEXT(load_top_k("i100000000 i1 i1 d1 z8 z24 s."), "its heap...");
    EXPECT_TEXT(load_top_k("i1 i1 i1 d1 z8 z24 sab"), "an item...");
}

static const char *load_t_digest(const char *fields)
{
    return load(VALUE_TYPE_T_DIGEST, fields, "TDIGEST.BYRANK k 0 2");
}

UNIT_TEST(sketch_codecs, t_digest_is_consistent)
{
    EXPECT_TEXT(load_t_digest("d1 d1 d9 i16 i2 i0 i1 d10 d0 d3 d8 d6 d4"),
                "*2\r\n$1\r\n1\r\n$1\r\n2\r\n");
    EXPECT_TEXT(load_t_digest("d1 d7 d7 i16 i0 i1 i0 d0 d1"), "*2\r\n$1\r\n7\r\n$3\r\ninf\r\n");
    EXPECT_TEXT(load_t_digest("d1e300 d0 d0 i16 i0 i0 i0 d0 d0"), "its compression...");
    EXPECT_TEXT(load_t_digest("d1 d0 d0 i16 i99999999999 i0 i0 d0 d0"), "a field...");
    EXPECT_TEXT(load_t_digest("d1 d1 d9 i16 i2 i0 i1 d2 d0 d8 d3 d1 d1"), "...not in order");
    EXPECT_TEXT(load_t_digest("d1 d1 d9 i16 i1 i0 i1 d1 d0 dnan d1"), "...are invalid...");
    EXPECT_TEXT(load_t_digest("d1 d1 d9 i16 i1 i0 i1 d0 d0 d3 d0"), "...are invalid...");
    EXPECT_TEXT(load_t_digest("d1 d1 d9 i16 i1 i0 i1 d2 d0 d3 d1"), "its statistics...");
    EXPECT_TEXT(load_t_digest("d1 d4 d9 i16 i1 i0 i1 d1 d0 d3 d1"), "its minimum...");
}

static const char *ask_t_digest(const char *fields, const char *command)
{
    return load(VALUE_TYPE_T_DIGEST, fields, command);
}

#define TWO(first, second) "*2\r\n$...\r\n" first "\r\n$...\r\n" second "\r\n"
/* Redis was restarted after the first value, and 10 to 14 followed. */
#define RESTARTED(extremes)                                                                        \
    "v0 d1 " extremes " i16 i6 i0 i1 d6 d0 d0 d10 d11 d12 d13 d14 d0 d1 d1 d1 d1 d1"

/* The values are worked out from td_quantiles and td_cdf in RedisBloom's t-digest-c. */
UNIT_TEST(sketch_codecs, t_digest_of_a_restarted_redis_answers_as_there)
{
    EXPECT_TEXT(ask_t_digest(RESTARTED("d10 d42"), "TDIGEST.QUANTILE k 0.5 1"), TWO("13", "42"));
    EXPECT_TEXT(ask_t_digest(RESTARTED("d10 d42"), "TDIGEST.CDF k 9 12.5"), TWO("0", "0.5"));
    EXPECT_TEXT(ask_t_digest(RESTARTED("d10 d42"), "TDIGEST.INFO k"), "...Observations\r\n:6...");
    EXPECT_TEXT(ask_t_digest(RESTARTED("d5 d14"), "TDIGEST.QUANTILE k 0 0.1"), TWO("10", "10"));
    EXPECT_TEXT(ask_t_digest(RESTARTED("d5 d14"), "TDIGEST.BYREVRANK k 0 5"), TWO("14", "5"));
    EXPECT_TEXT(ask_t_digest(RESTARTED("d5 d14"), "TDIGEST.TRIMMED_MEAN k 0 1"), "$2\r\n12\r\n");
    EXPECT_TEXT(ask_t_digest(RESTARTED("d5 d14"), "TDIGEST.MERGE k 2 k k"), "+OK\r\n");
    EXPECT_TEXT(ask_t_digest(RESTARTED("d5 d14"), "TDIGEST.ADD k 1 2 3 4 5 6 7 8 9 10 11"),
                "+OK\r\n");
}

UNIT_TEST(sketch_codecs, t_digest_may_be_in_any_state_that_redis_reaches)
{
    static const char *const states[][2] = {
        /* Merges of restarted digests: without weight, with one value, and with a mean of 0/0. */
        {"d0 d0 i16 i0 i2 i0 d0 d0", TWO("nan", "nan")},
        {"d0 d7 i16 i0 i2 i0 d0 d1", TWO("7", "7")},
        {"d0 d9 i16 i3 i0 i1 d2 d0 dnan d8 d9 d0 d1 d1", TWO("8", "9")},
        /* A mean that has overflowed, one that was rounded past the next, and infinite values. */
        {"d-1e308 d9 i16 i3 i0 i1 d4 d0 d-1e308 dinf d9 d1 d2 d1", TWO("-1e+308", "9")},
        {"d1 d3 i16 i3 i0 i1 d3 d0 d1 d3.0000000000000004 d3 d1 d1 d1", TWO("1", "3")},
        {"d-inf dinf i16 i2 i0 i1 d2 d0 d-inf dinf d1 d1", TWO("-inf", "inf")},
        /* Weights beyond 2^53, and with a fraction. */
        {"d1 d3 i16 i3 i0 i1 d9e18 d0 d1 d2 d3 d1 d9e18 d1", TWO("1", "3")},
        {"d1 d3 i16 i2 i0 i1 d3 d0 d1 d3 d1.5 d1.5", TWO("1", "3")},
        {"d1 d3 i16 i2 i0 i1 d2 d0 d1 d3 d1 d-1", "...an invalid weight"},
        {"d1 d3 i16 i2 i0 i1 dnan d0 d1 d3 d1 d1", "its statistics..."},
        {"d3 d1 i16 i2 i0 i1 d2 d0 d1 d3 d1 d1", "its minimum..."}};
    for (size_t i = 0; i < sizeof(states) / sizeof(*states); i++) {
        char fields[128];
        (void)snprintf(fields, sizeof(fields), "v0 d1 %s", states[i][0]);
        EXPECT_TEXT(ask_t_digest(fields, "TDIGEST.QUANTILE k 0 1"), states[i][1]);
    }
}

static bool opens(const struct container *container)
{
    struct count_min sketch;
    struct top_k top;
    struct t_digest digest;
    return container->type == VALUE_TYPE_CMS ? count_min_open(container, &sketch)
           : container->type == VALUE_TYPE_TOP_K
               ? top_k_open(&top, &sketch_unmetered, container)
               : t_digest_open(&digest, &sketch_unmetered, container);
}

UNIT_TEST(sketch_codecs, a_missing_block_is_noticed)
{
    struct keyspace *keyspace = command_lab_open(LEVEL_MODULE_TYPES);
    (void)command_lab_run("CMS.INITBYDIM a 1000 3");
    (void)command_lab_run("TOPK.RESERVE b 300");
    (void)command_lab_run("TDIGEST.CREATE c");
    for (int i = 0; i < 600; i++) {
        (void)command_lab_run("TDIGEST.ADD c %d", i);
    }
    for (const char *key = "abc"; *key != '\0'; key++) {
        const struct container *whole =
            keyspace_item_container(keyspace, keyspace_lookup_write(keyspace, 0, slice_of(key, 1)));
        CU_ASSERT_EQUAL(blocks_end(whole), 3);
        for (uint32_t missing = 0; missing <= 3; missing++) {
            struct container *part = keyspace_create_container(keyspace, whole->type);
            for (uint32_t i = 0; i < 3; i++) {
                blocks_put(part, i, i == missing ? slice_of(NULL, 0) : blocks_get(whole, i));
            }
            CU_ASSERT_EQUAL(opens(part), missing == 3);
            CU_ASSERT(container_free_some(part, UINT32_MAX));
        }
    }
    command_lab_close();
}

/* Version 8 up to the labels, and a compressed chunk with one sample whose value is 0. */
#define SERIES "v8 s i0 i4096 i2 i0 d0 i0 i1 i0 i0 d0 "
#define LONE_SAMPLE(time) "i8 i1 i0 i0 i" time " i" time " i0 i0 i32 i32 z8 "
#define SUM_RULE "sd i10 i0 i3 i0 d1 "

static const char *load_series(const char *fields)
{
    return load(VALUE_TYPE_SERIES, fields, "TS.RANGE k - +");
}

UNIT_TEST(sketch_codecs, a_series_has_ordered_samples_that_its_chunks_contain)
{
    EXPECT_TEXT(load_series(SERIES "i0 i0 i0"), "*0\r\n");
    EXPECT_TEXT(load_series(SERIES "i0 i0 i2 " LONE_SAMPLE("5") LONE_SAMPLE("6")),
                "*2\r\n*2\r\n:5\r\n+0\r\n*2\r\n:6\r\n+0\r\n");
    /* The byte 5 is the bits 1, 0 and 1: an interval that grows by 1. */
    EXPECT_TEXT(load_series(SERIES "i0 i0 i1 i8 i3 i10 i0 i5 i7 i1 i0 i32 i32 s\5."),
                "*3...:7\r\n+0\r\n");
    static const char *const damaged[] = {
        SERIES "i0 i0 i2 " LONE_SAMPLE("5") LONE_SAMPLE("5"),
        SERIES "i0 i0 i1 " LONE_SAMPLE("9223372036854775808"),
        SERIES "i0 i0 i1 i8 i3 i10 i0 i5 i8 i1 i0 i32 i32 s\5.",
        SERIES "i0 i0 i1 i8 i3 i17 i0 i5 i7 i1 i0 i32 i32 s\5.",
        SERIES "i0 i0 i1 i8 i99999999999 i16 i0 i5 i7 i1 i0 i32 i32 s\5.",
        SERIES "i0 i0 i1 i8 i2 i2 i0 i5 i5 i0 i0 i32 i32 z8",
        "v8 s i0 i4096 i1 i0 d0 i0 i1 i0 i0 d0 i0 i0 i1 i0 i2 i32 z31",
        "v8 s i0 i4096 i1 i0 d0 i0 i1 i0 i0 d0 i0 i0 i1 i0 i2 i32 z32",
    };
    for (size_t i = 0; i < sizeof(damaged) / sizeof(damaged[0]); i++) {
        EXPECT_TEXT(load_series(damaged[i]), "a chunk is damaged...");
    }
    EXPECT_TEXT(load_series(SERIES "i0 i0 i99999999999"), "a field is...");
}

UNIT_TEST(sketch_codecs, a_series_has_a_valid_head)
{
    EXPECT_TEXT(load_series("v1 s"), "Quorum reads only versions 2 to 9...");
    EXPECT_TEXT(load_series("v8 s i0 i4096 i2 i0 d0 i0 i7 i0 i0 d0 i0 i0 i0"), "an option...");
    EXPECT_TEXT(load_series("v8 s i0 i4096 i2 i0 d0 i0 i1 i0 i0 d-1 i0 i0 i0"), "an option...");
    EXPECT_TEXT(load_series(SERIES "i1 sa z28000 i0 i0"), "*0\r\n");
    EXPECT_TEXT(load_series(SERIES "i1 z700 z28000 i0 i0"), "its labels and rules exceed...");
    EXPECT_TEXT(load_series(SERIES "i99999999999"), "a field is...");
    EXPECT_TEXT(load_series(SERIES "i0 i1 " SUM_RULE "i0"), "*0\r\n");
    EXPECT_TEXT(load_series(SERIES "i0 i2 " SUM_RULE SUM_RULE "i0"), "a compaction rule is...");
    EXPECT_TEXT(load_series(SERIES "i0 i1 sd i0 i0 i3 i0 d1 i0"), "a compaction rule is...");
    EXPECT_TEXT(load_series(SERIES "i0 i1 sd i10 i0 i5 i0 dnan i0"), "a compaction rule is...");
    EXPECT_TEXT(load_series(SERIES "i0 i1 sd i10 i0 i16 i0 d1 i0"), "...does not know");
}
