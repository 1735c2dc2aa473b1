/* test_replace_origin.c -- saved data of shard 1, judged by shard 0 as the only survivor. */
#include "replica/replace/replace.h"

#include "base/mem.h"
#include "lib/unit.h"

/* The generations of shards 0 and 1, as one of them knows them. */
struct history {
    struct shard_generation shards[2];
    struct shard_generation former; /* of the other shard */
};

/* Recovered and replaced shards have another group, and admitted ones a nonce. */
#define FIRST ((struct shard_generation){1, {{1}}, 0})
#define ADMITTED(number, nonce) ((struct shard_generation){number, {{1}}, nonce})
#define RECOVERED(number, group) ((struct shard_generation){number, {{group}}, 0})
#define REPLACED(number, group) ((struct shard_generation){number, {{group, 1}}, 0})
#define HISTORY(first, second) ((struct history){.shards = {first, second}})
#define AFTER(former, first, second) ((struct history){{first, second}, former})

static struct shard_catalog *describe(struct history history, uint32_t holder, uint8_t count,
                                      struct shard_generations *out)
{
    struct shard_catalog *catalog = shard_catalog_create();
    for (uint8_t i = 0; i < count; i++) {
        catalog->shards[i].exists = true;
        catalog->shards[i].id.bytes[0] = i + 1;
    }
    for (uint32_t i = 0; i < 2; i++) {
        if (history.shards[i].group.bytes[1] == 1) {
            catalog->shards[i].replacement.generation = history.shards[i].number;
        }
    }
    *out = (struct shard_generations){.own = history.shards[holder]};
    out->records[1 - holder] = (struct shard_record){catalog->shards[1 - holder].id,
                                                     {.generation = history.shards[1 - holder]}};
    out->former[1 - holder][SHARD_FORMER_GENERATIONS - 1] = history.former;
    return catalog;
}

static enum replace_origin judge_among(uint8_t count, struct history cluster, struct history saved,
                                       bool is_same_shard)
{
    struct replacement_report *survivor = mem_alloc_zeroed(1, sizeof(*survivor));
    struct shard_generations generations;
    struct shard_catalog *catalog = describe(saved, 1, count, &generations);
    survivor->catalog = describe(cluster, 0, count, &survivor->generations);
    catalog->shards[1].id.bytes[1] = !is_same_shard;
    const enum replace_origin origin = replace_find_origin(
        &(struct replace){.shard = 1, .survivors = {survivor}}, 1, &generations, catalog);
    shard_catalog_destroy(catalog);
    replacement_report_destroy(survivor);
    return origin;
}

#define CHECK(cluster, saved, origin)                                                              \
    CU_ASSERT_EQUAL(judge_among(2, cluster, saved, true), REPLACE_ORIGIN_##origin)

UNIT_TEST(replace_origin, a_generation_that_the_cluster_never_had_shows_a_copy)
{
    const struct history copy = HISTORY(ADMITTED(2, 5), ADMITTED(2, 7));
    CHECK(HISTORY(FIRST, FIRST), copy, COPY);
    CHECK(HISTORY(ADMITTED(2, 9), ADMITTED(3, 11)), copy, COPY);
    CHECK(HISTORY(RECOVERED(2, 9), FIRST), copy, COPY);
    CHECK(HISTORY(REPLACED(2, 9), FIRST), copy, COPY);
    CHECK(HISTORY(FIRST, REPLACED(2, 9)), copy, COPY);
    CHECK(HISTORY(FIRST, RECOVERED(2, 9)), HISTORY(FIRST, RECOVERED(2, 8)), COPY);
    CHECK(HISTORY(FIRST, REPLACED(2, 9)), HISTORY(FIRST, REPLACED(2, 8)), COPY);
    CHECK(HISTORY(FIRST, FIRST), HISTORY(FIRST, REPLACED(2, 8)), COPY);
    /* The cluster has passed the copy's numbers. */
    CHECK(AFTER(RECOVERED(2, 6), RECOVERED(3, 8), RECOVERED(3, 9)), copy, COPY);
    CHECK(AFTER(ADMITTED(2, 6), ADMITTED(3, 8), ADMITTED(3, 9)), copy, COPY);
}

UNIT_TEST(replace_origin, earlier_generations_are_accepted)
{
    const struct history first = HISTORY(FIRST, FIRST);
    const struct history admitted = HISTORY(ADMITTED(2, 5), ADMITTED(2, 7));
    CHECK(first, first, OWN);
    CHECK(admitted, admitted, OWN);
    CHECK(HISTORY(RECOVERED(2, 8), REPLACED(2, 9)), first, OWN);
    CHECK(AFTER(ADMITTED(2, 7), RECOVERED(3, 8), RECOVERED(3, 9)), admitted, OWN);
    CHECK(AFTER(ADMITTED(2, 7), ADMITTED(3, 8), ADMITTED(3, 9)), admitted, BEFORE_ADMISSION);
    CHECK(admitted, first, BEFORE_ADMISSION);
}

UNIT_TEST(replace_origin, generations_that_no_survivor_remembers_are_reported)
{
    CHECK(HISTORY(FIRST, FIRST), HISTORY(FIRST, ADMITTED(2, 7)), UNKNOWN);
    CHECK(HISTORY(FIRST, FIRST), HISTORY(FIRST, RECOVERED(2, 7)), UNKNOWN);
    CHECK(HISTORY(FIRST, RECOVERED(3, 9)), HISTORY(FIRST, ADMITTED(2, 7)), UNKNOWN);
    /* The replacement has then taken the same number, also if it was interrupted. */
    CHECK(HISTORY(FIRST, REPLACED(2, 9)), HISTORY(FIRST, ADMITTED(2, 7)), UNKNOWN);
    /* Shards 0 and 1 were lost together, and shard 2 had not heard of the admission. */
    CU_ASSERT_EQUAL(
        judge_among(3, HISTORY(REPLACED(2, 9), FIRST), HISTORY(ADMITTED(2, 5), FIRST), true),
        REPLACE_ORIGIN_UNKNOWN);
}

UNIT_TEST(replace_origin, a_removed_shard_with_the_same_number_is_not_compared)
{
    CU_ASSERT_EQUAL(judge_among(2, HISTORY(FIRST, FIRST), HISTORY(FIRST, REPLACED(2, 8)), false),
                    REPLACE_ORIGIN_OWN);
}
