/* changed_map.h -- where in a dict keys have changed, so that a snapshot need not look at the
 * others.
 *
 * Private to kv. A bit stands for a range of hashes in the order of dict_scan, about one key's
 * worth when the map was made; so it holds however the table is resized afterwards. Zeroed memory
 * is a map that knows nothing: any key may have changed.
 */
#ifndef QUORUM_KV_KEYSPACE_CHANGED_MAP_H
#define QUORUM_KV_KEYSPACE_CHANGED_MAP_H

#include <stdbool.h>
#include <stdint.h>

#include "kv/keyspace/dict.h"

struct changed_map {
    uint64_t *words; /* NULL: nothing is known */
    uint32_t shift;  /* from a place in a scan to its bit */
};

/* A map in which no key of the dict has changed; or, of a small dict, one that knows nothing. */
struct changed_map changed_map_of(const struct dict *dict);

/* Frees it: it knows nothing then. */
void changed_map_deinit(struct changed_map *map);

static inline void changed_map_add(struct changed_map *map, uint64_t hash)
{
    if (map->words != NULL) {
        uint64_t bit = dict_scan_place(hash) >> map->shift;
        map->words[bit / 64] |= UINT64_C(1) << (bit % 64);
    }
}

static inline void changed_map_prefetch(const struct changed_map *map, uint64_t hash)
{
    if (map->words != NULL) {
        mem_prefetch(&map->words[(dict_scan_place(hash) >> map->shift) / 64]);
    }
}

/* Moves a cursor of dict_scan on to where a key may have changed, if it is not there. False: none
 * has, from there to the end. */
bool changed_map_seek(const struct changed_map *map, uint64_t *cursor);

uint64_t changed_map_memory(const struct changed_map *map);

#endif
