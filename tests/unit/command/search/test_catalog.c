/* test_catalog.c -- the rows of search indexes, their copies and limits, and a large drop. The
 * replies are in plays/commands/search_definitions.txt. */
#include "command/search/catalog.h"

#include "base/level.h"
#include "command/meter.h"
#include "kv/value.h"
#include "lib/unit.h"
#include "unit/command/command_lab.h"

static uint32_t rests;

static bool rest(void *unused)
{
    (void)unused;
    rests++;
    return true;
}

static uint64_t find_room(void *unused)
{
    (void)unused;
    return UINT64_MAX;
}

/* Runs a command with the budget of a few small ones, and returns whether its reply begins so. */
static bool replies(const char *line, const char *expected)
{
    static const struct meter_host host = {.rest = rest, .find_room = find_room};
    struct command_context context = command_lab_context(line);
    struct buf out = {0};
    struct meter meter;
    meter_init(&meter, context.keyspace, &host, NULL);
    meter.steps_max = 100 * 1000;
    context.meter = &meter;
    context.reply = &(struct reply){.out = &out, .protocol = REPLY_RESP2};
    command_run(&context);
    buf_append_byte(&out, '\0');
    const bool matches = unit_begins((const char *)buf_slice(&out).bytes, expected);
    buf_deinit(&out);
    return matches;
}

static uint64_t first_index_of(struct keyspace *keyspace)
{
    struct catalog_entry entry;
    return catalog_find(keyspace, SLICE_LITERAL("i"), &entry) ? entry.first_index : UINT64_MAX;
}

struct copy {
    struct keyspace *target;
    bool is_late;
};

static void copy_row(const struct item *item, void *context)
{
    const struct copy *copy = context;
    const struct slice key = keyspace_item_key(item);
    const struct slice value = keyspace_row_value(item).string;
    CU_ASSERT_NOT_EQUAL(catalog_row_is_shared(key), catalog_row_is_local(key));
    if (catalog_row_is_shared(key)) {
        CU_ASSERT_TRUE(catalog_row_is_sound(key, value));
        CU_ASSERT_FALSE(catalog_row_is_sound(key, SLICE_LITERAL("\2later format")));
        catalog_copy_row(copy->target, key, value, copy->is_late);
    }
}

static uint64_t copy_at(struct keyspace *source, struct copy copy, uint64_t index)
{
    keyspace_set_applied_index(copy.target, index);
    keyspace_for_each(source, KEYSPACE_LIBRARY, copy_row, &copy);
    return first_index_of(copy.target);
}

static void check_first_indexes(uint32_t level)
{
    const bool alter_keeps = level < LEVEL_ALTER_SCANS_ALL;
    struct keyspace *first = command_lab_open(level);
    struct keyspace *other = keyspace_create(1);
    const struct slice name = SLICE_LITERAL("i");
    keyspace_set_applied_index(first, 100);
    catalog_add(first, name, SLICE_LITERAL("schema"), true);
    CU_ASSERT_EQUAL(copy_at(first, (struct copy){other, false}, 5), 5);

    keyspace_set_applied_index(first, 101);
    catalog_alter(first, name, SLICE_LITERAL("longer schema"));
    CU_ASSERT_EQUAL(first_index_of(first), alter_keeps ? 100 : 0);
    CU_ASSERT_EQUAL(copy_at(first, (struct copy){other, false}, 6), alter_keeps ? 5 : 0);
    CU_ASSERT_EQUAL(copy_at(first, (struct copy){other, true}, 7), alter_keeps ? 5 : 0);

    /* The other shard does not see the drops. */
    for (uint64_t i = 0; i < 4; i++) {
        keyspace_set_applied_index(first, 102 + i);
        catalog_remove(first, name);
        catalog_add(first, name, SLICE_LITERAL("schema"), i != 1);
        CU_ASSERT_EQUAL(first_index_of(first), i == 1 ? 0 : 102 + i);
        CU_ASSERT_EQUAL(copy_at(first, (struct copy){other, i == 3}, 8 + i),
                        i % 2 == 1 ? 0 : 8 + i);
    }
    keyspace_destroy(other);
    command_lab_close();
}

UNIT_TEST(catalog, each_shard_has_its_own_first_index)
{
    check_first_indexes(LEVEL_ALTER_SCANS_ALL - 1);
    check_first_indexes(LEVEL_LATEST);
}

UNIT_TEST_LARGE(catalog, indexes_and_aliases_are_limited_and_a_flush_leaves_no_row)
{
    struct keyspace *keyspace = command_lab_open(LEVEL_LATEST);
    for (uint32_t i = 0; i < CATALOG_INDEXES_MAX; i++) {
        (void)command_lab_run("FT.CREATE %u SKIPINITIALSCAN SCHEMA n NUMERIC", i);
    }
    for (uint32_t i = 0; i < CATALOG_ALIASES_MAX; i++) {
        (void)command_lab_run("FT.ALIASADD a%u %u", i, i % 2);
    }
    CU_ASSERT_TRUE(replies("FT.CREATE more SCHEMA n NUMERIC", "-ERR a cluster may have at most"));
    CU_ASSERT_TRUE(replies("FT.ALIASUPDATE more 1", "-ERR a cluster may have at most"));
    CU_ASSERT_TRUE(replies("FT.ALIASUPDATE a0 1", "+OK"));
    (void)command_lab_run("FT.DROPINDEX 0");
    CU_ASSERT_EQUAL(catalog_count_aliases(keyspace), CATALOG_ALIASES_MAX / 2 + 1);
    CU_ASSERT_TRUE(replies("FT.CREATE more SCHEMA n NUMERIC", "+OK"));
    (void)command_lab_run("FLUSHDB");
    CU_ASSERT_EQUAL(keyspace_keys_count(keyspace, KEYSPACE_LIBRARY), 0);
    command_lab_close();
}

UNIT_TEST(catalog, a_large_drop_pauses_and_deletes_all_documents_whatever_the_budget)
{
    enum { KEYS = 20000 };
    struct keyspace *keyspace = command_lab_open(LEVEL_LATEST);
    for (uint32_t i = 0; i < KEYS; i++) {
        (void)command_lab_run("HSET %s:%u n 1", i % 100 == 0 ? "kept" : "gone", i);
    }
    (void)command_lab_run("FT.CREATE i PREFIX 1 gone: SCHEMA n NUMERIC");
    rests = 0;
    CU_ASSERT_TRUE(replies("FT.DROPINDEX i DD", "+OK"));
    CU_ASSERT_EQUAL(keyspace_keys_count(keyspace, 0), KEYS / 100);
    CU_ASSERT(rests >= 10 && rests < 100);
    CU_ASSERT_EQUAL(keyspace_keys_count(keyspace, KEYSPACE_LIBRARY), 0);
    command_lab_close();
}
