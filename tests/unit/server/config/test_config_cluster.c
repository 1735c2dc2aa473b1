/* test_config_cluster.c -- options of the cluster beside what a node was told of them. */
#include <string.h>

#include "base/level.h"
#include "lib/unit.h"
#include "server/config/config_cluster.h"
#include "server/config/config_internal.h"

static struct config config;

static void open(void)
{
    config_value_defaults(&config);
}

static const char *text_of(struct buf *buf)
{
    buf_append_byte(buf, '\0');
    return (const char *)buf_slice(buf).bytes;
}

static void tell(const char *name, const char *value)
{
    struct buf reason = {0};
    const struct config_directive *directive = config_table_find(slice_of_string(name));
    CU_ASSERT_TRUE(config_value_parse(directive, slice_of_string(value), &config, &reason));
    config_set_origin(&config, directive, CONFIG_FROM_FLAG, 0);
    buf_deinit(&reason);
}

/* What the table of options says is known to the command that sets them, and its defaults are what
 * clusters had before there was a choice. */
UNIT_TEST(config_cluster, the_tables_agree)
{
    open();
    uint32_t count = 0;
    for (uint32_t i = 0; i < config_table_count; i++) {
        struct buf value = {0};
        config_value_format(&config_table[i], &config, &value);
        bool is_known =
            cluster_options_level(slice_of_string(config_table[i].name), buf_slice(&value)) != 0;
        CU_ASSERT_EQUAL(is_known, (config_table[i].flags & CONFIG_CLUSTER) != 0);
        count += is_known;
        buf_deinit(&value);
    }
    CU_ASSERT_EQUAL(count, 22);
    struct cluster_options_change change;
    cluster_options_change_begin(&change, false);
    cluster_options_change_add_limits(&change, &config.replica.limits, &config.replica.budgets,
                                      LEVEL_LATEST);
    CU_ASSERT_EQUAL(change.arguments_count, 2);
    config_deinit(&config);
}

UNIT_TEST(config_cluster, the_clusters_are_shown)
{
    open();
    tell("maxmemory", "5mb");
    tell("hash-max-listpack-entries", "7");
    struct cluster_options cluster = {.limits = container_limits_default,
                                      .memory_policy = EVICT_ALLKEYS_LRU};
    struct config shown;
    config_show(&config, NULL, &shown);
    CU_ASSERT_EQUAL(shown.replica.limits.hash_fields_max, 7);
    config_show(&config, &cluster, &shown);
    CU_ASSERT_EQUAL(shown.replica.limits.hash_fields_max, 512);
    CU_ASSERT_EQUAL(shown.replica.memory.bytes_max, 5 * 1024 * 1024); /* not taken over yet */
    cluster.has_memory = true;
    cluster.memory_bytes_max = 9;
    config_show(&config, &cluster, &shown);
    CU_ASSERT_EQUAL(shown.replica.memory.bytes_max, 9);
    CU_ASSERT_EQUAL(config.replica.memory.bytes_max, 5 * 1024 * 1024);
    struct buf ignored = {0};
    config_list_ignored(&config, &cluster, &ignored);
    CU_ASSERT_STRING_EQUAL(text_of(&ignored), "maxmemory 5242880 (command line) is 9, "
                                              "hash-max-listpack-entries 7 (command line) is 512");
    buf_deinit(&ignored);
    config_deinit(&config);
}

UNIT_TEST(config_cluster, a_change_has_what_is_the_clusters)
{
    open();
    tell("maxmemory-policy", "allkeys-lfu");
    tell("maxmemory", "1kb");
    const struct slice pairs[] = {SLICE_LITERAL("timeout"),   SLICE_LITERAL("5"),
                                  SLICE_LITERAL("MAXMEMORY"), SLICE_LITERAL("1kb"),
                                  SLICE_LITERAL("hz"),        SLICE_LITERAL("5")};
    struct slice own[6];
    CU_ASSERT_EQUAL(config_own_pairs(pairs, 3, own), 2);
    CU_ASSERT_TRUE(slice_equals(own[2], SLICE_LITERAL("hz")));
    struct cluster_options cluster = {.has_memory = true};
    struct cluster_options_change change;
    config_describe_change(&config, &cluster, pairs, 3, &change);
    CU_ASSERT_EQUAL_FATAL(change.arguments_count, 4);
    CU_ASSERT_TRUE(slice_equals(change.arguments[3], SLICE_LITERAL("1024")));
    cluster.has_memory = false; /* then both, for the cluster had neither */
    config_describe_change(&config, &cluster, pairs, 3, &change);
    CU_ASSERT_EQUAL_FATAL(change.arguments_count, 6);
    CU_ASSERT_TRUE(slice_equals(change.arguments[5], SLICE_LITERAL("allkeys-lfu")));
    config_deinit(&config);
}
