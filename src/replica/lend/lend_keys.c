/* lend_keys.c -- see lend_keys.h. */
#include "replica/lend/lend_keys.h"

#include "base/mem.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/types/hash_table.h"

void lent_keys_deinit(struct lent_keys *table)
{
    for (uint32_t i = 0; i < table->count; i++) {
        buf_deinit(&table->keys[i]->cursor);
        buf_deinit(&table->keys[i]->earlier);
        mem_free(table->keys[i]);
    }
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        if (table->positions[i] != NULL) {
            container_free(table->positions[i]);
        }
    }
    mem_free(table->keys);
}

struct lent_key *lent_keys_find(const struct lent_keys *table, uint32_t database, struct slice name)
{
    struct element_scratch scratch;
    struct slice position;
    return table->positions[database] != NULL &&
                   hash_table_get(hash_table_of(table->positions[database]), name, &position,
                                  &scratch)
               ? table->keys[bytes_read_u32(position.bytes)]
               : NULL;
}

/* Each pass meets its keys in the order of the last one, which saves most hash lookups. */
static struct lent_key *find_in_order(struct lent_keys *table, uint32_t database, struct slice name)
{
    struct lent_key *key = table->next < table->count ? table->keys[table->next] : NULL;
    if (key == NULL || key->database != database || !slice_equals(key->name, name)) {
        key = lent_keys_find(table, database, name);
    }
    if (key != NULL && key->position >= table->next) {
        table->next = key->position + 1;
    }
    return key;
}

struct lent_key *lent_keys_add(struct lent_keys *table, uint32_t database, struct slice name)
{
    struct lent_key *key = find_in_order(table, database, name);
    if (key != NULL) {
        return key;
    }
    key = mem_alloc(sizeof(*key) + name.size);
    *key = (struct lent_key){
        .name = slice_of(key + 1, name.size), .database = database, .position = table->count};
    if (name.size > 0) {
        memcpy(key + 1, name.bytes, name.size);
    }
    if (table->positions[database] == NULL) {
        table->positions[database] = keyspace_create_container(table->keyspace, VALUE_TYPE_HASH);
    }
    uint8_t position[sizeof(uint32_t)];
    bytes_set_u32(position, table->count);
    (void)hash_table_set(hash_table_of(table->positions[database]), key->name,
                         slice_of(position, sizeof(position)), &container_limits_default);
    table->keys = mem_grow(table->keys, table->count, &table->capacity, sizeof(struct lent_key *));
    table->keys[table->count++] = key;
    table->name_bytes += name.size;
    return key;
}
