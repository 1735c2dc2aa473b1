/* test_claim_table.c -- the table of claims grows with very large locks. */
#include "replica/call/calls_internal.h"
#include "unit/replica/lone.h"

static bool is_any_lock(const struct lock *lock, const void *context)
{
    (void)context;
    return lock != NULL;
}

UNIT_TEST(replica_claim_table, growing_keeps_all_claims_and_their_order)
{
    enum { KEYS = 100000 };
    static const struct lock owners[2];
    struct claim_table table = {0};
    struct claim_list lists[2] = {{0}, {0}};
    struct buf claims = {0};
    uint32_t wrong = 0;
    for (uint32_t i = 0; i < KEYS; i++) { /* The first lock is extended for each key. */
        bytes_put_u32(&claims, 2 * i + 1);
        claim_table_link(&table, &lists[0], &owners[0], buf_slice(&claims));
    }
    claim_table_link(&table, &lists[1], &owners[1], buf_slice(&claims));
    CU_ASSERT_EQUAL(table.count, 2 * KEYS);
    CU_ASSERT(1U << table.bucket_bits >= KEYS);
    for (uint32_t owner = 2; owner-- > 0;) {
        for (uint32_t i = 0; i < KEYS; i++) {
            wrong += claim_table_find(&table, 2 * i + 1, is_any_lock, NULL) != &owners[owner];
        }
        claim_table_unlink(&table, &lists[owner]);
    }
    CU_ASSERT_EQUAL(wrong, 0);
    CU_ASSERT_EQUAL(table.count, 0);
    claim_table_deinit(&table);
    buf_deinit(&claims);
}
