/* claim_table.h -- finds the locks that have a claim, or any claim in a slot. */
#ifndef QUORUM_REPLICA_CALL_CLAIM_TABLE_H
#define QUORUM_REPLICA_CALL_CLAIM_TABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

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

/* The claims of one lock. Zeroed memory is an empty list. */
struct claim_list {
    struct lock_claim *items;
    size_t count; /* without duplicates */
    size_t capacity;
    size_t linked_bytes; /* of the encoded claims */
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

/* Adds the encoded claims of a lock to the table. If the list is already linked, claims must begin
 * with the bytes that were passed last time, and continue only with claims that the lock lacks. */
void claim_table_link(struct claim_table *table, struct claim_list *list, const struct lock *lock,
                      struct slice claims);
/* Removes the claims from the table, and empties the list. */
void claim_table_unlink(struct claim_table *table, struct claim_list *list);

bool claim_table_has_slot(const struct claim_table *table, uint32_t slot);

/* Returns a lock that overlaps the claim and passes the test, or NULL. */
typedef bool claim_test(const struct lock *lock, const void *context);
const struct lock *claim_table_find(const struct claim_table *table, uint32_t claim,
                                    claim_test *test, const void *context);

#endif
