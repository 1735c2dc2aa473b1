/* keyspace_labeled.c -- see keyspace_labeled.h. */
#include "kv/keyspace/keyspace_labeled.h"

#include "base/assert.h"
#include "base/pause.h"
#include "kv/keyspace/keyspace_internal.h"
#include "kv/types/sorted_set.h"

void keyspace_change_labeled(struct keyspace *keyspace, struct database *database, struct slice key,
                             bool is_added)
{
    struct pause_scope *scope = pause_enter(NULL); /* the database is in the middle of a change */
    if (database->labeled == NULL) {
        database->labeled = sorted_set_operations.create(database->dict.hash_seed);
    }
    struct sorted_set *keys = sorted_set_of(database->labeled);
    const bool has_changed = is_added ? sorted_set_put(keys, key, 0, &container_limits_default)
                                      : sorted_set_remove(keys, key);
    ASSERT(has_changed);
    if (container_count(database->labeled) == 0) {
        keyspace_forget_labeled(keyspace, database);
    }
    (void)pause_enter(scope);
}

void keyspace_forget_labeled(struct keyspace *keyspace, struct database *database)
{
    if (database->labeled != NULL) {
        garbage_add_container(&keyspace->garbage, database->labeled);
        database->labeled = NULL;
    }
}

void keyspace_for_each_labeled(struct keyspace *keyspace, uint32_t database,
                               bool (*visit)(const struct item *item, void *context), void *context)
{
    struct database *home = &keyspace->databases[database];
    if (home->labeled == NULL) {
        return;
    }
    struct sorted_walk walk;
    sorted_walk_begin(&walk, sorted_set_of(home->labeled), 0, false);
    for (const struct element *name; (name = sorted_walk_next(&walk)) != NULL;) {
        const struct slice key = name->member;
        pause_after(PAUSE_ELEMENT_BYTES + key.size);
        struct item **link = dict_find(&home->dict, key, dict_hash(&home->dict, key));
        ASSERT(link != NULL);
        if (!keyspace_is_due(keyspace, *link) && !keyspace_is_hidden(keyspace, database, key) &&
            !visit(*link, context)) {
            return;
        }
    }
}
