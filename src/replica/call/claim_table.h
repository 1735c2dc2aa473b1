/* claim_table.h -- finds the locks that have a claim, or any claim in a slot. */
#ifndef QUORUM_REPLICA_CALL_CLAIM_TABLE_H
#define QUORUM_REPLICA_CALL_CLAIM_TABLE_H

#include <stdbool.h>
#include <stdint.h>

struct lock;
struct lock_claim;

struct claim_chain {
    struct lock_claim *next;
    struct lock_claim **previous;
};

struct lock_claim {
    struct claim_chain chains[2]; /* of its bucket, and of its slot */
    const struct lock *lock;
    uint32_t claim;
};

/* Zeroed memory is an empty table. */
struct claim_table {
    struct lock_claim **buckets;
    struct lock_claim **slots;
    uint32_t bucket_bits; /* the logarithm of the number of buckets */
    uint32_t count;
    uint64_t whole_slots_count; /* of the claims of whole slots */
};

void claim_table_deinit(struct claim_table *table);

/* Links a claim whose lock and claim are set. A lock adds all its claims in a row. False: it has
 * added that one already. */
bool claim_table_add(struct claim_table *table, struct lock_claim *claim);
void claim_table_remove(struct claim_table *table, const struct lock_claim *claim);

bool claim_table_has_slot(const struct claim_table *table, uint32_t slot);

/* Returns a lock that overlaps the claim and passes the test, or NULL. */
typedef bool claim_test(const struct lock *lock, const void *context);
const struct lock *claim_table_find(const struct claim_table *table, uint32_t claim,
                                    claim_test *test, const void *context);

#endif
