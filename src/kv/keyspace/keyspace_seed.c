/* keyspace_seed.c -- see keyspace_seed.h. */
#include "kv/keyspace/keyspace_seed.h"

#include "kv/keyspace/keyspace_history.h"
#include "kv/keyspace/keyspace_internal.h"
#include "kv/keyspace/keyspace_snapshot.h"

/* Their cursors would not survive the change. The rest of a snapshot is encoded ahead. */
static void finish_walks(struct keyspace *keyspace)
{
    if (keyspace->window.is_running) {
        struct buf rows = {0};
        while (!keyspace_snapshot_step(keyspace, &rows, UINT32_MAX, UINT32_MAX)) {
        }
        buf_deinit(&keyspace->window.images);
        keyspace->window.images = rows;
    }
    (void)keyspace_merge_some(keyspace, UINT32_MAX);
    while (keyspace_tally_some(keyspace)) {
    }
}

void keyspace_set_hash_seed(struct keyspace *keyspace, uint64_t hash_seed)
{
    keyspace_forget_history(keyspace);
    if (keyspace->databases[0].dict.hash_seed == hash_seed) {
        return;
    }
    finish_walks(keyspace);
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        struct database *database = &keyspace->databases[i];
        dict_set_hash_seed(&database->dict, hash_seed);
        dict_set_hash_seed(&database->removed.dict, hash_seed);
        dict_set_hash_seed(&database->leaving.dict, hash_seed);
        dict_set_hash_seed(&database->rewritten.dict, hash_seed);
        dict_set_hash_seed(&database->rewritten_earlier.dict, hash_seed);
        changed_map_deinit(&database->changed);
    }
}
