/* test_tls_pem.c -- the blocks of PEM files as people save them, and of damaged ones. */
#include "tls/tls_pem.h"

#include "lib/unit.h"

#define BLOCK "-----BEGIN X-----\nQUJD\n-----END X-----\n"

static uint32_t damage_of(struct slice text)
{
    struct buf out = {0};
    uint32_t damaged = tls_pem_normalize(text, &out);
    buf_deinit(&out);
    return damaged;
}

static void expect_blocks(const char *text, const char *blocks)
{
    struct buf out = {0};
    CU_ASSERT_EQUAL(tls_pem_normalize(slice_of_string(text), &out), 0);
    CU_ASSERT_TRUE(slice_equals(buf_slice(&out), slice_of_string(blocks)));
    buf_deinit(&out);
}

UNIT_TEST(tls_pem, finds_blocks_however_they_were_saved)
{
    expect_blocks("", "");
    expect_blocks("subject=a\n" BLOCK "Bag Attributes\n-----\n" BLOCK "the end", BLOCK BLOCK);
    expect_blocks("\xef\xbb\xbf" BLOCK "\xef\xbb\xbf" BLOCK, BLOCK BLOCK);
    expect_blocks("  -----BEGIN X----- \r\n\r\n\tQUJD\r  -----END X-----", BLOCK);
    expect_blocks("-----BEGIN X-----\nQUJD\n-----END X-----" BLOCK, BLOCK BLOCK);
    expect_blocks("#-----BEGIN X-----\n#QUJD\n#-----END X-----\n" BLOCK, BLOCK);
    const char *encrypted = "-----BEGIN X-----\nA: 1\nB: 2\n\nQUJD\n-----END X-----\n";
    expect_blocks(encrypted, encrypted);
}

UNIT_TEST(tls_pem, notices_a_cut_at_any_byte_of_a_block)
{
    for (size_t size = strlen(BLOCK) + 1; size < strlen(BLOCK BLOCK) - 1; size++) {
        CU_ASSERT_EQUAL(damage_of(slice_of(BLOCK BLOCK, size)), 2);
    }
}

UNIT_TEST(tls_pem, notices_a_block_without_its_begin_or_end)
{
    CU_ASSERT_EQUAL(damage_of(SLICE_LITERAL(BLOCK "----BEGIN X-----\nQUJD\n-----END X-----")), 2);
    CU_ASSERT_EQUAL(damage_of(SLICE_LITERAL("-----BEGIN X-----\nQU\n" BLOCK)), 1);
    CU_ASSERT_EQUAL(damage_of(SLICE_LITERAL("-----BEGIN X-----\nQUJD\n-----END Y-----\n")), 1);
}
