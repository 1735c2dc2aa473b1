/* test_ctl_hash_tag.c -- the hash tag that quorumctl suggests for some keys. */
#include "cli/cluster/ctl_hash_tag.h"

#include "lib/unit.h"
#include "lib/unit_text.h"

#define AS_IN(key) "make the common prefix a hash tag, as in \"" key "\""
#define NO_PREFIX                                                                                  \
    "its keys have no common prefix that can be a tag, so add the same hash tag to each"
#define TEN "0123456789"

/* words: up to three keys, separated by spaces. */
static const char *advise(const char *words)
{
    struct slice keys[3];
    size_t count = 0;
    for (struct slice rest = slice_of_string(words); rest.size > 0 && count < 3;) {
        keys[count++] = slice_take_word(&rest);
    }
    struct buf out = {0};
    ctl_hash_tag_advise(keys, count, &out);
    const char *text = unit_text_take(&out);
    buf_deinit(&out);
    return text;
}

UNIT_TEST(ctl_hash_tag, ends_the_tag_with_a_whole_part_of_every_key)
{
    CU_ASSERT_STRING_EQUAL(advise("bull:q:wait bull:q:17"), AS_IN("{bull:q}:wait"));
    CU_ASSERT_STRING_EQUAL(advise("bull:q:wait bull:q:17 bull:r"), AS_IN("{bull}:q:wait"));
    CU_ASSERT_STRING_EQUAL(advise("user:10:a user:11:a"), AS_IN("{user}:10:a"));
    CU_ASSERT_STRING_EQUAL(advise("jobs jobs:1"), AS_IN("{jobs}"));
    CU_ASSERT_STRING_EQUAL(advise("app::a app::b"), AS_IN("{app}::a"));
    CU_ASSERT_STRING_EQUAL(advise("rq:my-jobs rq:my-workers"), AS_IN("{rq}:my-jobs"));
    CU_ASSERT_STRING_EQUAL(advise("rate.tokens rate.time"), AS_IN("{rate}.tokens"));
    CU_ASSERT_STRING_EQUAL(advise("account12 account13"), AS_IN("{account}12"));
}

UNIT_TEST(ctl_hash_tag, says_when_there_is_no_common_prefix)
{
    CU_ASSERT_STRING_EQUAL(advise("left right"), NO_PREFIX);
    CU_ASSERT_STRING_EQUAL(advise("stock status"), NO_PREFIX);
    CU_ASSERT_STRING_EQUAL(advise(":a :b"), NO_PREFIX);
    CU_ASSERT_STRING_EQUAL(advise("q:a q:b z"), NO_PREFIX);
}

UNIT_TEST(ctl_hash_tag, keeps_braces_and_wildcards_out_of_the_tag)
{
    CU_ASSERT_STRING_EQUAL(advise("a:{}:x a:{}:y"), AS_IN("{a}:{}:x"));
    CU_ASSERT_STRING_EQUAL(advise("a:b}:x a:b}:y"), AS_IN("{a}:b}:x"));
    CU_ASSERT_STRING_EQUAL(advise("asgi:*:x"), AS_IN("{asgi}:*:x"));
}

UNIT_TEST(ctl_hash_tag, prefers_a_tag_that_a_key_has)
{
    CU_ASSERT_STRING_EQUAL(advise("bull:q:1 bull:{q}:wait"),
                           "give all its keys the same hash tag, such as \"{q}\"");
}

UNIT_TEST(ctl_hash_tag, escapes_and_cuts_keys)
{
    CU_ASSERT_STRING_EQUAL(advise("\x1b\xff:a \x1b\xff:b"), AS_IN("{\\x1b\\xff}:a"));
    CU_ASSERT_STRING_EQUAL(
        advise("q:" TEN TEN TEN TEN TEN TEN ":a q:" TEN TEN TEN TEN TEN TEN ":b"),
        AS_IN("{q}:" TEN TEN TEN TEN TEN "01") "...");
}
