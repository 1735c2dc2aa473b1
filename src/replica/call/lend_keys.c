/* lend_keys.c -- sorted tables of lent keys: see lend_internal.h. */
#include <stdlib.h>

#include "base/mem.h"
#include "replica/call/lend_internal.h"
#include "wire/shard/shard_call.h"

static int compare_keys(const void *left, const void *right)
{
    const struct lent_key *a = left;
    const struct lent_key *b = right;
    if (a->database != b->database) {
        return a->database < b->database ? -1 : 1;
    }
    return slice_compare(a->name, b->name);
}

/* A key that is listed twice is a stub only if both entries say so. */
static void merge_duplicates(struct lent_keys *table)
{
    uint32_t last = 0;
    for (uint32_t i = 1; i < table->count; i++) {
        if (compare_keys(&table->keys[last], &table->keys[i]) == 0) {
            table->keys[last].is_stub &= table->keys[i].is_stub;
        } else {
            table->keys[++last] = table->keys[i];
        }
    }
    table->count = last + 1;
}

bool lent_keys_add(struct lent_keys *table, struct slice list, uint32_t lender)
{
    struct bytes_reader reader = bytes_reader_of(list);
    struct call_key key;
    while (call_key_next(&reader, &key)) {
        table->keys = mem_grow(table->keys, table->count, &table->capacity, sizeof(*table->keys));
        table->keys[table->count++] = (struct lent_key){.name = key.name,
                                                        .database = key.database,
                                                        .lender = lender,
                                                        .is_stub = key.is_overwritten};
    }
    if (table->count > 1) {
        qsort(table->keys, table->count, sizeof(*table->keys), compare_keys);
        merge_duplicates(table);
    }
    return !reader.bad;
}

struct lent_key *lent_keys_find(const struct lent_keys *table, uint32_t database, struct slice name)
{
    const struct lent_key wanted = {.name = name, .database = database};
    return table->count == 0
               ? NULL
               : bsearch(&wanted, table->keys, table->count, sizeof(wanted), compare_keys);
}

const struct lent_key *lent_keys_find_slot(const struct lent_keys *table, struct slice name)
{
    uint32_t slot = hash_slot(name);
    for (uint32_t i = 0; i < table->count; i++) {
        if (hash_slot(table->keys[i].name) == slot) {
            return &table->keys[i];
        }
    }
    return NULL;
}
