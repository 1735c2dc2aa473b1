/* test_replace_survey.c -- the survey for shard 1, with fixed reports of shard 0 and the new nodes.
 */
#include "replica/replace/replace.h"

#include "base/level.h"
#include "base/mem.h"
#include "lib/unit_text.h"

static enum replace_answer ask(void *survivor, uint32_t shard, const struct slice *words,
                               struct buf *reply)
{
    static const struct replacement_report group = {.group = {{9}}, .level = LEVEL_GENERATIONS};
    (void)words;
    replacement_report_encode(shard == REPLACE_NEW_GROUP ? &group : survivor, reply);
    return REPLACE_ANSWERED;
}

static uint64_t pause_briefly(void *context)
{
    static uint64_t now_ms;
    (void)context;
    return now_ms += 100;
}

/* An empty error stands for success. */
static void expect_survey(struct replacement_report *survivor, const char *error)
{
    struct replace *replace = mem_alloc_zeroed(1, sizeof(*replace));
    replace->host = (struct replace_host){survivor, ask, pause_briefly, NULL};
    replace->shard = 1;
    replace->known_shards = 1;
    CU_ASSERT_EQUAL(replace_survey(replace), error[0] == '\0');
    EXPECT_TEXT(unit_text_take(&replace->error), error);
    replace_deinit(replace);
    mem_free(replace);
}

UNIT_TEST(replace_survey, the_shard_must_exist_and_have_started_and_survivors_need_level_5)
{
    struct shard_catalog *catalog = shard_catalog_create();
    struct replacement_report survivor = {
        .level = LEVEL_SHARDS,
        .silent_ms = UINT64_MAX,
        .state = {.standing = SHARD_MEMBER, .cluster = {{1}}},
        .catalog = catalog,
    };
    catalog->shards[0].exists = true;
    catalog->shards[0].id.bytes[0] = 1;
    expect_survey(&survivor, "there is no shard 1...");
    catalog->shards[1].exists = true;
    expect_survey(&survivor, "shard 0 is at feature level ...");
    survivor.level = LEVEL_GENERATIONS;
    expect_survey(&survivor, "shard 1 has not started since the cluster was restored...");
    catalog->shards[1].id.bytes[0] = 2;
    expect_survey(&survivor, "");
    shard_catalog_destroy(catalog);
}

UNIT_TEST(replace_survey, a_survivor_that_keeps_restarting_is_no_sign_of_a_leader)
{
    struct replacement_report survivor = {
        .level = LEVEL_GENERATIONS,
        .silent_ms = UINT64_MAX,
        .is_awaiting = true,
        .state = {.standing = SHARD_MEMBER, .cluster = {{1}}},
        .catalog = shard_catalog_create(),
    };
    for (uint8_t i = 0; i < 2; i++) {
        survivor.catalog->shards[i].exists = true;
        survivor.catalog->shards[i].id.bytes[0] = i + 1;
    }
    expect_survey(&survivor, "the leader of shard 0 has not run long enough...");
    survivor.is_awaiting = false;
    survivor.silent_ms = 0;
    expect_survey(&survivor, "shard 1 has a leader...");
    shard_catalog_destroy(survivor.catalog);
}
