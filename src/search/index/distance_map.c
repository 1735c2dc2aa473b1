/* distance_map.c -- see distance_map.h. It is a hash table with linear probing, half full. */
#include "search/index/distance_map.h"

#include <math.h>

#include "base/mem.h"

enum { INSERT_STEPS = 8 };

/* A cell holds 1 more than its document's number, so that zeroed cells are vacant. */
static struct neighbor *find_cell(const struct distance_map *map, uint32_t doc)
{
    const uint32_t hash = doc * 0x9e3779b1u;
    uint64_t position = hash * map->count >> 32;
    while (map->cells[position].doc != 0 && map->cells[position].doc != doc + 1) {
        position = position + 1 == map->count ? 0 : position + 1;
    }
    return &map->cells[position];
}

bool distance_map_fill(struct distance_map *map, const struct neighbors *neighbors,
                       struct search_work *work)
{
    distance_map_deinit(map, work);
    map->count = (uint64_t)neighbors->count * 2;
    if (!search_reserve(work, map->count * sizeof(*map->cells))) {
        return false;
    }
    map->cells = mem_alloc_zeroed(map->count, sizeof(*map->cells));
    for (uint32_t i = 0; i < neighbors->count; i++) {
        const struct neighbor *found = &neighbors->items[i];
        *find_cell(map, found->doc) = (struct neighbor){found->doc + 1, found->distance};
        if (!search_spend(work, INSERT_STEPS)) {
            return false;
        }
    }
    return true;
}

void distance_map_deinit(struct distance_map *map, struct search_work *work)
{
    search_release(work, map->count * sizeof(*map->cells));
    mem_free(map->cells);
    *map = (struct distance_map){0};
}

double distance_map_get(const struct distance_map *map, uint32_t doc)
{
    const struct neighbor *cell = map->count == 0 ? NULL : find_cell(map, doc);
    return cell == NULL || cell->doc == 0 ? (double)NAN : cell->distance;
}
