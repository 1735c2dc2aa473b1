/* keyspace_prefetch.c -- see keyspace_prefetch.h. */
#include "kv/keyspace/keyspace_prefetch.h"

#include "kv/keyspace/keyspace_internal.h"
#include "kv/types/dense_container.h"

/* Hashing longer keys twice costs more than waiting for memory once. */
enum { KEY_BYTES_MAX = 128 };

void keyspace_prefetch_add(struct keyspace_prefetch *prefetch, const struct keyspace *keyspace,
                           uint32_t database, struct slice key)
{
    keyspace_prefetch_add_command(prefetch, keyspace, database, &key, 1);
}

void keyspace_prefetch_add_command(struct keyspace_prefetch *prefetch,
                                   const struct keyspace *keyspace, uint32_t database,
                                   const struct slice *arguments, uint32_t arguments_count)
{
    if (prefetch->count == KEYSPACE_PREFETCH_MAX || database >= KEYSPACE_DATABASES ||
        arguments[0].size > KEY_BYTES_MAX) {
        return;
    }
    const struct dict *dict = &keyspace->databases[database].dict;
    struct keyspace_prefetch_key *key = &prefetch->keys[prefetch->count++];
    *key = (struct keyspace_prefetch_key){.dict = dict, .hash = dict_hash(dict, arguments[0])};
    if (arguments_count > 1) {
        key->second = arguments[1];
        changed_map_prefetch(&keyspace->databases[database].changed, key->hash);
        key->last = arguments[arguments_count - 1];
    }
    dict_prefetch_bucket(dict, key->hash);
}

/* The table in which a command looks for an element, and that element; NULL: none worth it. */
static const struct dense_table *find_table(const struct keyspace_prefetch_key *key,
                                            const struct item *item, struct slice *element)
{
    const struct container *container =
        item == NULL || key->second.size == 0 ? NULL : item_container(item);
    if (container == NULL || container->is_pack ||
        container_types[container->type].prefetched == PREFETCH_NONE) {
        return NULL;
    }
    const struct dense_table *table = dense_container_table(container);
    *element =
        container_types[container->type].prefetched == PREFETCH_LAST ? key->last : key->second;
    return !dense_index_holds_some(&table->index) || element->size > KEY_BYTES_MAX ? NULL : table;
}

static void fetch_elements(const struct keyspace_prefetch *prefetch,
                           const struct item *const *items)
{
    const struct dense_table *tables[KEYSPACE_PREFETCH_MAX];
    uint32_t hashes[KEYSPACE_PREFETCH_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < prefetch->count; i++) {
        struct slice element;
        tables[count] = find_table(&prefetch->keys[i], items[i], &element);
        if (tables[count] != NULL) {
            hashes[count] = dense_table_prefetch_slot(tables[count], element);
            count++;
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        dense_table_prefetch_place(tables[i], hashes[i]);
    }
    for (uint32_t i = 0; i < count; i++) {
        dense_table_prefetch_entry(tables[i], hashes[i]);
    }
}

void keyspace_prefetch_items(const struct keyspace_prefetch *prefetch)
{
    const struct keyspace_prefetch_key *keys = prefetch->keys;
    const struct item *items[KEYSPACE_PREFETCH_MAX];
    bool has_container = false;
    for (uint32_t i = 0; i < prefetch->count; i++) {
        items[i] = dict_prefetch_first(keys[i].dict, keys[i].hash);
    }
    for (uint32_t i = 0; i < prefetch->count; i++) {
        items[i] = items[i] != NULL ? items[i] : dict_prefetch_second(keys[i].dict, keys[i].hash);
    }
    for (uint32_t i = 0; i < prefetch->count; i++) {
        if (items[i] != NULL) {
            item_prefetch_value(items[i]);
            has_container |= items[i]->type != VALUE_TYPE_STRING;
        }
    }
    if (has_container) {
        fetch_elements(prefetch, items);
    }
}
