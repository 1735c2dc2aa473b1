/* blocked_key_table.c -- the queues of waiting clients by key: see blocked_key_table.h. */
#include "client/blocking/blocked_key_table.h"

#include "base/mem.h"

void blocked_key_table_init(struct blocked_key_table *keys, uint64_t hash_seed)
{
    keys->names = (struct name_table){.seed = hash_seed};
    list_init(&keys->all);
}

static void remove_key(struct blocked_key_table *keys, struct blocked_key *key)
{
    name_table_remove(&keys->names, &key->entry);
    list_remove(&key->link);
    mem_free(key);
}

void blocked_key_table_deinit(struct blocked_key_table *keys)
{
    while (!list_is_empty(&keys->all)) {
        remove_key(keys, LIST_MEMBER(keys->all.next, struct blocked_key, link));
    }
    name_table_deinit(&keys->names);
}

struct blocked_key *blocked_key_table_find(const struct blocked_key_table *keys, uint32_t database,
                                           struct slice name)
{
    const struct name_table *names = &keys->names;
    return names->count == 0
               ? NULL
               : NAME_OWNER(name_table_find(names, name_table_key(names, database, name)),
                            struct blocked_key);
}

struct blocked_key *blocked_key_table_add(struct blocked_key_table *keys, uint32_t database,
                                          struct slice name)
{
    struct blocked_key *key = blocked_key_table_find(keys, database, name);
    if (key == NULL) {
        key = mem_alloc_zeroed(1, sizeof(*key) + name.size);
        key->database = database;
        list_init(&key->places);
        list_init(&key->ready_link);
        list_push_back(&keys->all, &key->link);
        name_table_add(&keys->names, &key->entry, name_table_key(&keys->names, database, name));
    }
    return key;
}

void blocked_key_table_settle(struct blocked_key_table *keys, struct blocked_key *key)
{
    if (key->tries == 0 && list_is_empty(&key->places) && list_is_empty(&key->ready_link)) {
        remove_key(keys, key);
    }
}
