/* claim_table.c -- see claim_table.h. */
#include "replica/call/claim_table.h"

#include "base/mem.h"
#include "wire/shard/shard_call.h"

enum { BY_BUCKET, BY_SLOT };
enum { BUCKET_BITS_MIN = 16 };

static struct lock_claim **bucket_of(const struct claim_table *table, uint32_t claim)
{
    return &table->buckets[(claim * 0x9e3779b1u) >> (32 - table->bucket_bits)];
}

static bool is_whole_slot(uint32_t claim)
{
    return claim == claim_of_slot(claim_slot(claim));
}

void claim_table_deinit(struct claim_table *table)
{
    mem_free(table->buckets);
    mem_free(table->slots);
    *table = (struct claim_table){.buckets = NULL};
}

static void link_claim(struct lock_claim **first, struct lock_claim *claim, uint32_t chain)
{
    claim->chains[chain] = (struct claim_chain){*first, first};
    if (*first != NULL) {
        (*first)->chains[chain].previous = &claim->chains[chain].next;
    }
    *first = claim;
}

/* Splits each bucket in two. The claims keep their order, so no result depends on the size. */
static void grow(struct claim_table *table)
{
    struct lock_claim **old = table->buckets;
    const size_t old_count = (size_t)1 << table->bucket_bits++;
    table->buckets = mem_alloc_zeroed(2 * old_count, sizeof(struct lock_claim *));
    for (size_t i = 0; i < old_count; i++) {
        struct lock_claim **ends[2] = {&table->buckets[2 * i], &table->buckets[2 * i + 1]};
        for (struct lock_claim *claim = old[i], *next; claim != NULL; claim = next) {
            const bool is_second = bucket_of(table, claim->claim) != &table->buckets[2 * i];
            next = claim->chains[BY_BUCKET].next;
            link_claim(ends[is_second], claim, BY_BUCKET);
            ends[is_second] = &claim->chains[BY_BUCKET].next;
        }
    }
    mem_free(old);
}

/* Returns false for a duplicate. Only the claims of the same claim_table_link call can be equal,
 * and those are at the front of their bucket. */
static bool add_claim(struct claim_table *table, struct lock_claim *claim)
{
    if (table->buckets == NULL) {
        table->bucket_bits = BUCKET_BITS_MIN;
        table->buckets = mem_alloc_zeroed(1u << BUCKET_BITS_MIN, sizeof(struct lock_claim *));
        table->slots = mem_alloc_zeroed(HASH_SLOTS, sizeof(struct lock_claim *));
    } else if (table->count / 2 >= 1u << table->bucket_bits) {
        grow(table);
    }
    struct lock_claim **bucket = bucket_of(table, claim->claim);
    for (const struct lock_claim *other = *bucket; other != NULL && other->lock == claim->lock;
         other = other->chains[BY_BUCKET].next) {
        if (other->claim == claim->claim) {
            return false;
        }
    }
    link_claim(bucket, claim, BY_BUCKET);
    link_claim(&table->slots[claim_slot(claim->claim)], claim, BY_SLOT);
    table->count++;
    table->whole_slots_count += is_whole_slot(claim->claim);
    return true;
}

static void remove_claim(struct claim_table *table, const struct lock_claim *claim)
{
    for (uint32_t i = 0; i < 2; i++) {
        const struct claim_chain *chain = &claim->chains[i];
        *chain->previous = chain->next;
        if (chain->next != NULL) {
            chain->next->chains[i].previous = chain->previous;
        }
    }
    table->count--;
    table->whole_slots_count -= is_whole_slot(claim->claim);
}

void claim_table_unlink(struct claim_table *table, struct claim_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        remove_claim(table, &list->items[i]);
    }
    mem_free(list->items);
    *list = (struct claim_list){.items = NULL};
}

void claim_table_link(struct claim_table *table, struct claim_list *list, const struct lock *lock,
                      struct slice claims)
{
    const size_t count = claims.size / CLAIM_BYTES;
    if (count > list->capacity) { /* Spare capacity keeps the cost of many extensions linear. */
        const size_t capacity = list->count == 0 ? count : 2 * count;
        claim_table_unlink(table, list);
        list->items = mem_alloc(capacity * sizeof(*list->items));
        list->capacity = capacity;
    }
    for (; list->linked_bytes < claims.size; list->linked_bytes += CLAIM_BYTES) {
        struct lock_claim *claim = &list->items[list->count];
        claim->lock = lock;
        claim->claim = bytes_read_u32(claims.bytes + list->linked_bytes);
        list->count += add_claim(table, claim);
    }
}

bool claim_table_has_slot(const struct claim_table *table, uint32_t slot)
{
    return table->slots != NULL && table->slots[slot] != NULL;
}

static const struct lock *find_equal(const struct claim_table *table, uint32_t claim,
                                     claim_test *test, const void *context)
{
    const struct lock_claim *other = *bucket_of(table, claim);
    while (other != NULL && !(other->claim == claim && test(other->lock, context))) {
        other = other->chains[BY_BUCKET].next;
    }
    return other == NULL ? NULL : other->lock;
}

const struct lock *claim_table_find(const struct claim_table *table, uint32_t claim,
                                    claim_test *test, const void *context)
{
    if (table->buckets == NULL) {
        return NULL;
    }
    if (!is_whole_slot(claim)) {
        const struct lock *lock = find_equal(table, claim, test, context);
        return lock != NULL || table->whole_slots_count == 0
                   ? lock
                   : find_equal(table, claim_of_slot(claim_slot(claim)), test, context);
    }
    const struct lock_claim *other = table->slots[claim_slot(claim)];
    while (other != NULL && !test(other->lock, context)) {
        other = other->chains[BY_SLOT].next;
    }
    return other == NULL ? NULL : other->lock;
}
