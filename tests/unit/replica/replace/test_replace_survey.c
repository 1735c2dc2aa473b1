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

static uint64_t pause_never(void *context)
{
    (void)context;
    return 0;
}

/* An empty error stands for success. */
static void expect_survey(struct replacement_report *survivor, const char *error)
{
    struct replace *replace = mem_alloc_zeroed(1, sizeof(*replace));
    replace->host = (struct replace_host){survivor, ask, pause_never, NULL};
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
