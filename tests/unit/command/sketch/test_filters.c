/* test_filters.c -- Bloom and cuckoo filters: what their plays cannot show. */
#include "base/level.h"
#include "base/murmur.h"
#include "command/module_types.h"
#include "command/rdb/effects.h"
#include "command/sketch/bloom.h"
#include "command/sketch/cuckoo.h"
#include "lib/unit_text.h"
#include "unit/command/command_lab.h"

static struct slice item_of(uint64_t number)
{
    static char text[NUMBER_INT64_BYTES];
    return slice_of(text, number_format_uint64(number, text));
}

static struct container *open_key(struct keyspace_change *change, struct keyspace *keyspace,
                                  enum value_type type)
{
    return keyspace_change_begin(change, keyspace, 0, SLICE_LITERAL("k"), type);
}

/* Runs a command that may fail or evict, and returns its reply. */
static const char *run(const char *line)
{
    struct buf out = {0};
    struct reply reply = {.out = &out, .protocol = REPLY_RESP2};
    struct prng prng;
    prng_init(&prng, 1);
    struct command_context context = command_lab_context(line);
    context.reply = &reply;
    context.prng = &prng;
    command_run(&context);
    return unit_text_take(&out);
}

/* The share of false positives once a filter has as many items as it can hold. */
static double measure_errors(const char *options, uint64_t capacity)
{
    enum { QUERIES = 40 * 1000 };
    struct keyspace *keyspace = command_lab_open(LEVEL_MODULE_TYPES);
    (void)command_lab_run("BF.RESERVE k %s", options);
    uint64_t next = 0;
    for (uint64_t added = 0; added < capacity; next++) {
        added += command_lab_run("BF.ADD k %u", (unsigned)next)[1] == '1';
    }
    struct keyspace_change change;
    const struct container *container = open_key(&change, keyspace, VALUE_TYPE_BLOOM);
    struct bloom bloom;
    CU_ASSERT(bloom_open(&bloom, container) && bloom.capacity == capacity);
    uint64_t missing = 0;
    uint64_t errors = 0;
    for (uint64_t i = 0; i < next + QUERIES; i++) {
        const bool is_found = bloom_contains(&bloom, container, item_of(i));
        missing += i < next && !is_found;
        errors += i >= next && is_found;
    }
    CU_ASSERT_EQUAL(missing, 0);
    (void)keyspace_change_end(&change);
    command_lab_close();
    return (double)errors / QUERIES;
}

UNIT_TEST(filters, a_full_bloom_filter_has_the_requested_error_rate)
{
    CU_ASSERT(measure_errors("0.01 2000", 2000) <= 0.01);
    CU_ASSERT(measure_errors("0.05 500", 500 + 1000 + 2000) <= 0.05);
    /* RedisBloom's sizes leave a NONSCALING filter no margin: its expected rate is 5.3 % here. */
    CU_ASSERT_DOUBLE_EQUAL(measure_errors("0.05 2000 NONSCALING", 2000), 0.053, 0.005);
}

/* Stores fields under the key k, and frees them. Returns the codec's problem. */
static const char *load(struct keyspace *keyspace, enum value_type type, uint32_t version,
                        struct buf *fields)
{
    struct bytes_reader bytes = bytes_reader_of(buf_slice(fields));
    struct module_reader reader = {.bytes = &bytes, .version = version};
    struct keyspace_change change;
    (void)run("DEL k");
    module_type_of(type)->codec.read(&reader, open_key(&change, keyspace, type));
    (void)keyspace_change_end(&change);
    CU_ASSERT(reader.problem != NULL || bytes_left(&bytes) == 0);
    buf_deinit(fields);
    return reader.problem == NULL ? "" : reader.problem;
}

/* A full filter with 32-bit hashes that holds the items 0 and 1. */
static void put_old_bloom(struct buf *out, uint32_t version)
{
    enum { ITEMS = 2, PROBES = 7, EXPONENT = 5 };
    const uint64_t bits = version == 0 ? 19 : 1 << EXPONENT;
    uint8_t bitmap[4] = {0};
    for (uint64_t item = 0; item < ITEMS; item++) {
        const uint64_t first = murmur_32(item_of(item), 0x9747b28c);
        for (uint64_t i = 0; i < PROBES; i++) {
            const uint64_t bit = (first + i * murmur_32(item_of(item), (uint32_t)first)) % bits;
            bitmap[bit / 8] |= (uint8_t)(1 << bit % 8);
        }
    }
    module_put_integer(out, ITEMS);
    module_put_integer(out, 1);
    if (version >= 2) {
        module_put_integer(out, 0);
    }
    module_put_integer(out, ITEMS);
    module_put_double(out, 0.01);
    module_put_integer(out, PROBES);
    module_put_double(out, 9.585);
    if (version >= 1) {
        module_put_integer(out, 0);
        module_put_integer(out, EXPONENT);
    }
    module_put_string(out, slice_of(bitmap, (bits + 7) / 8));
    module_put_integer(out, ITEMS);
}

UNIT_TEST(filters, old_encodings_keep_their_items_and_grow_as_in_redis)
{
    struct keyspace *keyspace = command_lab_open(LEVEL_MODULE_TYPES);
    struct buf fields = {0};
    for (uint32_t version = 0; version < 4; version++) {
        put_old_bloom(&fields, version);
        EXPECT_TEXT(load(keyspace, VALUE_TYPE_BLOOM, version, &fields), "");
        EXPECT_TEXT(run("BF.MADD k 0 1 2 2"), "*4\r\n:0\r\n:0\r\n:1\r\n:0\r\n");
        /* Four items need 44 bits, and rounding up to 64 makes room for a fifth. */
        EXPECT_TEXT(run("BF.DEBUG k"), "...bits:64 hashes:8 hashwidth:32 capacity:5 size:1 ...");
    }
    EXPECT_TEXT(load(keyspace, VALUE_TYPE_BLOOM, 5, &fields), "...version 4");
    EXPECT_TEXT(load(keyspace, VALUE_TYPE_CUCKOO, 5, &fields), "...version 4");
    const uint64_t hash = murmur_64(item_of(0), 0);
    uint8_t slots[4] = {0};
    slots[hash % 2 * 2] = (uint8_t)(hash % 255 + 1);
    module_put_integer(&fields, 1);
    module_put_integer(&fields, 2);
    module_put_integer(&fields, 1);
    module_put_string(&fields, slice_of(slots, sizeof(slots)));
    EXPECT_TEXT(load(keyspace, VALUE_TYPE_CUCKOO, 3, &fields), "");
    EXPECT_TEXT(run("CF.MEXISTS k 0 1"), "*2\r\n:1\r\n:0\r\n");
    command_lab_close();
}

UNIT_TEST(filters, a_missing_block_is_an_error)
{
    for (uint32_t i = 0; i < 6; i++) {
        const bool is_bloom = i % 2 == 0;
        struct keyspace *keyspace = command_lab_open(LEVEL_MODULE_TYPES);
        struct keyspace_change change;
        EXPECT_TEXT(run(is_bloom ? "BF.RESERVE k 0.01 7000" : "CF.RESERVE k 8192"), "+OK...");
        blocks_put(open_key(&change, keyspace, is_bloom ? VALUE_TYPE_BLOOM : VALUE_TYPE_CUCKOO),
                   i / 2, slice_of(NULL, 0));
        (void)keyspace_change_end(&change);
        EXPECT_TEXT(run(is_bloom ? "BF.ADD k a" : "CF.ADD k a"), "-...damaged...");
        EXPECT_TEXT(run(is_bloom ? "BF.EXISTS k a" : "CF.EXISTS k a"), "-...damaged...");
        command_lab_close();
    }
}

/* With buckets of 3 slots, one bucket lies in two blocks. */
UNIT_TEST(filters, a_failed_eviction_changes_nothing_and_none_loses_an_item)
{
    enum { ITEMS = 6200 };
    struct keyspace *keyspace = command_lab_open(LEVEL_MODULE_TYPES);
    (void)command_lab_run("CF.RESERVE k 6144 BUCKETSIZE 3 MAXITERATIONS 200 EXPANSION 0");
    struct keyspace_change change;
    struct container *container = open_key(&change, keyspace, VALUE_TYPE_CUCKOO);
    struct cuckoo cuckoo;
    struct prng prng;
    bool is_added[ITEMS];
    uint64_t steps = 0;
    uint64_t faults = 0;
    prng_init(&prng, 1);
    CU_ASSERT_FATAL(cuckoo_open(&cuckoo, container));
    for (uint64_t i = 0; i < ITEMS; i++) {
        const uint64_t changes = container_as_full(container)->changes;
        is_added[i] = cuckoo_add(&cuckoo, container, item_of(i), &prng, &steps) == FILTER_ADDED;
        faults += is_added[i] == (container_as_full(container)->changes == changes);
    }
    for (uint64_t i = 0; i < ITEMS; i++) {
        faults += is_added[i] && cuckoo_find(&cuckoo, container, item_of(i)) == 0;
    }
    CU_ASSERT_EQUAL(faults, 0);
    /* Of 6144 slots. Nodes of all versions must accept the same items. */
    CU_ASSERT_EQUAL(cuckoo.items, 5908);
    (void)keyspace_change_end(&change);
    command_lab_close();
}

/* The names of the commands that a Redis replica gets for a command. */
static const char *list_effects(struct effects *effects, const char *line)
{
    struct slice told;
    struct buf names = {0};
    (void)run(line);
    CU_ASSERT(effects_end(effects, &told));
    buf_append_slice(&names, told);
    for (const char *at = unit_text_take(&names); (at = strchr(at, '*')) != NULL; at++) {
        const char *name = strchr(strchr(at, '$'), '\n') + 1;
        buf_append_format(&names, "%.*s ", (int)strcspn(name, "\r"), name);
    }
    effects_clear(effects);
    return unit_text_take(&names);
}

UNIT_TEST(filters, redis_replicas_get_each_command_once_and_never_the_value)
{
    static const uint8_t mark[EFFECTS_MARK_BYTES];
    struct keyspace *keyspace = command_lab_open(LEVEL_MODULE_TYPES);
    struct effects effects;
    effects_init(&effects, keyspace, mark);
    keyspace_set_recorder(keyspace, &effects.recorder);
    EXPECT_TEXT(list_effects(&effects, "BF.INSERT b CAPACITY 1 ITEMS a b c d"),
                "MULTI SELECT bf.reserve bf.insert EXEC ");
    EXPECT_TEXT(list_effects(&effects, "BF.ADD b a"), "");
    EXPECT_TEXT(list_effects(&effects, "CF.INSERT c CAPACITY 4 ITEMS 1 2 3 4 5 6"),
                "MULTI cf.reserve cf.insert EXEC ");
    EXPECT_TEXT(list_effects(&effects, "CF.DEL c 1"), "cf.del ");
    keyspace_set_recorder(keyspace, NULL);
    effects_deinit(&effects);
    command_lab_close();
}
