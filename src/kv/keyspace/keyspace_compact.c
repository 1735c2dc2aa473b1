/* keyspace_compact.c -- see keyspace_compact.h.
 *
 * Only its bucket and the expiry heap point to an item. Buckets are visited in the order of their
 * addresses, which is faster than the order of a scan; the walk starts a table again if its size
 * has changed.
 */
#include "kv/keyspace/keyspace_compact.h"

#include "kv/keyspace/keyspace_internal.h"
#include "kv/types/container_types.h"

enum stage {
    STAGE_KEYS,
    STAGE_REMOVED,
    STAGE_LEAVING,
    STAGE_EXPIRIES,
    STAGE_TIMED,
    STAGE_LABELED,
    STAGES
};

static void move_item(struct database *database, struct item **link)
{
    struct item *item = item_compact(*link);
    if (item != *link) {
        *link = item;
        if (item->is_volatile) {
            expiry_heap_note_moved(&database->expiries, item);
        }
    }
}

/* Goes on with the walk's cursor, and returns the container's address. */
static struct container *compact_container(struct compact_walk *walk, struct container *container,
                                           uint32_t *budget)
{
    container = container_relocate(container);
    walk->cursor = container_compact(container, walk->cursor, budget);
    return container;
}

void keyspace_compact_value(struct item *item)
{
    struct compact_walk walk = {0};
    item_compact_box(item);
    for (bool has_more = item_container(item) != NULL; has_more; has_more = walk.cursor != 0) {
        item_set_container(item,
                           compact_container(&walk, item_container(item), &(uint32_t){UINT32_MAX}));
    }
}

/* Returns whether the bucket is finished. */
static bool compact_bucket(struct compact_walk *walk, struct database *database,
                           struct bucket *bucket, uint32_t *budget)
{
    bucket_compact(bucket);
    for (struct item **link; (link = bucket_link(bucket, walk->depth)) != NULL; walk->depth++) {
        if (*budget == 0) {
            return false;
        }
        move_item(database, link);
        struct container *container = item_container(*link);
        if (container != NULL) {
            item_set_container(*link, compact_container(walk, container, budget));
            if (walk->cursor != 0) {
                return false;
            }
        }
        walk->cursor = 0;
        /* Copying takes the time of one more cell for each kilobyte. */
        uint64_t bytes = item_memory(*link);
        uint32_t cost = 1 + (bytes <= SLAB_PIECE_BYTES_MAX ? (uint32_t)bytes / 1024 : 0);
        *budget -= cost < *budget ? cost : *budget;
    }
    walk->depth = 0;
    walk->cursor = 0;
    return true;
}

/* Returns whether the table is finished. */
static bool compact_table(struct compact_walk *walk, struct database *database, struct dict *dict,
                          uint32_t *budget)
{
    if (walk->buckets_count != dict_buckets_count(dict)) {
        *walk = (struct compact_walk){.database = walk->database,
                                      .stage = walk->stage,
                                      .buckets_count = dict_buckets_count(dict)};
    }
    while (walk->position < walk->buckets_count) {
        if (*budget == 0 ||
            !compact_bucket(walk, database, dict_walk_bucket(dict, walk->position), budget)) {
            return false;
        }
        walk->position++;
        *budget -= *budget > 0;
    }
    return true;
}

/* Returns whether the stage is finished. */
static bool compact_stage(struct compact_walk *walk, struct database *database, uint32_t *budget)
{
    switch ((enum stage)walk->stage) {
    case STAGE_KEYS:
        return compact_table(walk, database, &database->dict, budget);
    case STAGE_REMOVED:
        return compact_table(walk, database, &database->removed.dict, budget);
    case STAGE_LEAVING:
        return compact_table(walk, database, &database->leaving.dict, budget);
    case STAGE_EXPIRIES:
        walk->cursor = expiry_heap_compact(&database->expiries, walk->cursor, budget);
        return walk->cursor == 0;
    case STAGE_TIMED:
    case STAGE_LABELED: {
        struct container **keys =
            walk->stage == STAGE_TIMED ? &database->timed : &database->labeled;
        if (*keys == NULL) {
            return true;
        }
        *keys = compact_container(walk, *keys, budget);
        return walk->cursor == 0;
    }
    case STAGES:
        break;
    }
    return true;
}

bool keyspace_compact_step(struct keyspace *keyspace, uint32_t cells_max)
{
    struct compact_walk *walk = &keyspace->compact_walk;
    uint32_t budget = cells_max;
    while (walk->database < KEYSPACE_DATABASES) {
        if (budget == 0 || !compact_stage(walk, &keyspace->databases[walk->database], &budget)) {
            return true;
        }
        uint32_t stage = walk->stage + 1;
        *walk = (struct compact_walk){.database = walk->database + stage / STAGES,
                                      .stage = stage % STAGES};
    }
    keyspace_compact_rewind(keyspace);
    return false;
}

void keyspace_compact_rewind(struct keyspace *keyspace)
{
    keyspace->compact_walk = (struct compact_walk){0};
}

bool keyspace_has_garbage(const struct keyspace *keyspace)
{
    return garbage_has_some(&keyspace->garbage);
}
