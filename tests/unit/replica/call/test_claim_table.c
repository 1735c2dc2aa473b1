/* test_claim_table.c -- the table of claims grows with very large locks. */
#include "base/mem.h"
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
    struct lock_claim *claims = mem_alloc_zeroed(KEYS, 2 * sizeof(*claims));
    uint32_t wrong = 0;
    for (uint32_t i = 0; i < 2 * KEYS; i++) {
        claims[i] = (struct lock_claim){.lock = &owners[i / KEYS], .claim = 2 * (i % KEYS) + 1};
        wrong += !claim_table_add(&table, &claims[i]);
    }
    CU_ASSERT(1U << table.bucket_bits >= KEYS);
    for (uint32_t i = 2 * KEYS; i-- > 0;) {
        wrong += claim_table_find(&table, claims[i].claim, is_any_lock, NULL) != claims[i].lock;
        claim_table_remove(&table, &claims[i]);
    }
    CU_ASSERT_EQUAL(wrong, 0);
    CU_ASSERT_EQUAL(table.count, 0);
    claim_table_deinit(&table);
    mem_free(claims);
}
