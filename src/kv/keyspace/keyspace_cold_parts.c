/* keyspace_cold_parts.c -- counts, drops and warms the parts that leave memory singly
 * (kv/cold_parts.h): see keyspace_cold_state.h. */
#include "base/min_max.h"
#include "kv/keyspace/keyspace_internal.h"
#include "kv/part_cache.h"

enum { STEP_CONTAINERS = 16, STEP_PARTS = 64 };

struct container_parts *cold_parts_of(const struct item *item)
{
    struct container_parts *parts = item_parts(item);
    return parts != NULL && parts->type->parts->cold != NULL ? parts : NULL;
}

void cold_choose_parts(struct keyspace *keyspace)
{
    keyspace->large.cold_bytes_min = keyspace->cold.drops_small              ? 1
                                     : keyspace->budgets.data_bytes_max != 0 ? COLD_PARTS_BYTES_MIN
                                                                             : 0;
}

bool keyspace_read_for_digest(const struct keyspace *keyspace, bool is_for_digest)
{
    struct part_cache *cache = (struct part_cache *)(uintptr_t)&keyspace->large.shared.cache;
    const bool was_for_digest = cache->is_for_digest;
    cache->is_for_digest = is_for_digest;
    return was_for_digest;
}

/* ---- Counts ---- */

static void tally(struct database *database, const struct container_parts *parts, int64_t sign)
{
    struct database_memory *memory = &database->memory;
    const uint64_t loose = cold_parts_loose_bytes(parts) * (uint64_t)sign;
    const uint64_t cold = parts->cold.cold_bytes * (uint64_t)sign;
    memory->loose_bytes += loose;
    memory->loose_parts_bytes += loose;
    memory->single_bytes += loose;
    memory->cold_bytes += cold;
    memory->cold_parts_bytes += cold;
    memory->cold_parts += parts->cold.cold_count * (uint64_t)sign;
}

void cold_count_parts(struct keyspace *keyspace, struct database *database,
                      struct container_parts *parts)
{
    struct cold_state *cold = &keyspace->cold;
    tally(database, parts, 1);
    parts->cold.keys_count++;
    cold->unsaved.bytes += parts->cold.unsaved_bytes;
    cold->unsaved.parts_bytes += parts->cold.unsaved_bytes;
    cold->traffic_bytes += cold->spares_parts ? 0 : parts->cold.unsaved_bytes;
    parts->cold.unsaved_bytes = 0;
    cold->has_stubs |= parts->cold.cold_count > 0;
    if (list_is_empty(&parts->cold.link)) {
        list_push_back(&keyspace->large.shared.sweepable, &parts->cold.link);
        cold->coolings += parts->cold.cold_count > 0;
    }
}

void cold_uncount_parts(struct database *database, struct container_parts *parts)
{
    tally(database, parts, -1);
    parts->cold.keys_count--;
}

/* NULL: the value is being changed, or only the undo journal or a snapshot holds it. */
static struct database *find_database(struct keyspace *keyspace,
                                      const struct container_parts *parts)
{
    const uint32_t number = keyspace_database_of_slot(keyspace, parts->database_slot);
    return parts->cold.keys_count == 0 || parts->is_orphan || number >= LIMIT_DATABASES
               ? NULL
               : &keyspace->databases[number];
}

/* Call it with -1 before parts are dropped or warmed outside of a change, and with 1 afterwards. */
static void recount(struct keyspace *keyspace, struct database *database,
                    const struct container_parts *parts, int64_t sign)
{
    tally(database, parts, sign);
    keyspace->item_bytes += parts->container->bytes * (uint64_t)sign;
    database->memory.item_bytes += parts->container->bytes * (uint64_t)sign;
}

/* ---- Dropping ---- */

bool cold_drop_parts(struct keyspace *keyspace)
{
    struct list *sweepable = &keyspace->large.shared.sweepable;
    uint32_t dropped = 0;
    for (uint32_t i = 0; i < STEP_CONTAINERS && dropped == 0 && !list_is_empty(sweepable); i++) {
        struct container_parts *parts =
            LIST_MEMBER(list_pop_front(sweepable), struct container_parts, cold.link);
        struct database *database = find_database(keyspace, parts);
        if (database != NULL) {
            const uint32_t before = parts->cold.cold_count;
            recount(keyspace, database, parts, -1);
            cold_parts_drop_some(parts, STEP_PARTS);
            recount(keyspace, database, parts, 1);
            dropped = parts->cold.cold_count - before;
        }
        if (parts->cold.keys_count > 0 && cold_parts_loose_bytes(parts) > 0) {
            list_push_back(sweepable, &parts->cold.link);
        }
    }
    keyspace->cold.drops += dropped;
    keyspace->cold.coolings += dropped;
    keyspace->cold.has_stubs |= dropped > 0;
    return dropped > 0;
}

/* The newest parts stay, because those are the most likely to be read. */
void cold_note_restored_parts(struct keyspace *keyspace, struct container_parts *parts,
                              uint64_t bytes)
{
    struct cold_state *cold = &keyspace->cold;
    const uint64_t before = parts->cold.hot_bytes;
    cold->loaded_bytes += bytes;
    if (cold->loaded_bytes >= cold->bytes_max) {
        cold_parts_drop_some(parts, 2);
        cold->loaded_bytes = minus_u64(cold->loaded_bytes, before - parts->cold.hot_bytes);
    }
}

/* ---- Warming ---- */

/* Goes backwards from the sweep's position, which it moves along. */
static bool warm_some(struct container_parts *parts)
{
    const struct cold_operations *operations = parts->type->parts->cold;
    const struct container *container = &parts->container->head;
    struct part_reader reader = {.is_backward = true,
                                 .reads_ahead = true,
                                 .polls = true,
                                 .rank = LOAD_IN_BACKGROUND,
                                 .streak_bytes = UINT32_MAX};
    uint32_t position = operations->find(container, parts->cold.swept_number);
    for (uint32_t i = 0; i < STEP_PARTS && position-- > 0; i++) {
        const struct part_facts part = operations->facts(container, position);
        parts->cold.swept_number = part.number;
        if (part.is_cold && !part_cache_warm(parts, position, &reader)) {
            parts->cold.swept_number++;
            return false;
        }
    }
    return true;
}

bool cold_warm_parts(struct keyspace *keyspace)
{
    struct container_parts_shared *shared = &keyspace->large.shared;
    shared->warmed = shared->warmed == NULL ? shared->first : shared->warmed;
    for (; shared->warmed != NULL; shared->warmed = shared->warmed->next) {
        struct container_parts *parts = shared->warmed;
        struct database *database =
            parts->cold.cold_count == 0 ? NULL : find_database(keyspace, parts);
        if (database != NULL) {
            recount(keyspace, database, parts, -1);
            const bool has_more = warm_some(parts);
            recount(keyspace, database, parts, 1);
            parts->cold.unsaved_bytes = 0;
            if (list_is_empty(&parts->cold.link)) {
                list_push_back(&shared->sweepable, &parts->cold.link);
            }
            return has_more;
        }
    }
    return false;
}

/* ---- Rules ---- */

bool keyspace_weighs_parts(const struct keyspace *keyspace)
{
    return keyspace->cold.weighs_long && keyspace->budgets.data_bytes_max != 0;
}

void keyspace_release_parts(struct keyspace *keyspace, uint64_t bytes)
{
    keyspace->cold.released_bytes += keyspace_weighs_parts(keyspace) ? bytes : 0;
}
