/* dense_container.h -- what hashes, sets and sorted sets share in their full form (container.h):
 * their elements are in a pack while they are few and short, and in a dense table otherwise.
 *
 * Private to kv. dense_packing.h converts between the two.
 */
#ifndef QUORUM_KV_TYPES_DENSE_CONTAINER_H
#define QUORUM_KV_TYPES_DENSE_CONTAINER_H

#include "kv/pack/pack.h"
#include "kv/types/dense_table.h"

/* First in struct hash_table, struct set and struct sorted_set. */
struct dense_container {
    struct full_container container;
    struct dense_table table;    /* empty while there is a pack */
    struct container_pack *pack; /* NULL: the elements are in the table */
};

/* The pack that holds the elements of a container of either form, or NULL. */
static inline const struct container_pack *dense_container_pack(const struct container *container)
{
    return container->is_pack ? container_as_pack(container)
                              : ((const struct dense_container *)(const void *)container)->pack;
}

/* The table of a container that has no pack. */
static inline const struct dense_table *dense_container_table(const struct container *container)
{
    return &((const struct dense_container *)(const void *)container)->table;
}

/* Finds a member in a container of either form. Without a pack, the index is its position and the
 * offset is 0. */
static inline bool dense_container_find(const struct container *container, struct slice member,
                                        struct pack_place *out)
{
    const struct container_pack *pack = dense_container_pack(container);
    if (pack != NULL) {
        return pack_find(pack, member, out);
    }
    *out = (struct pack_place){.index = dense_table_find(dense_container_table(container), member)};
    return out->index != DENSE_TABLE_NOWHERE;
}

/* Makes a full container of a pack, which it takes over. */
static inline void dense_container_open(struct dense_container *dense, struct container_pack *pack,
                                        uint64_t hash_seed)
{
    dense->container =
        (struct full_container){.head = {.type = pack->head.type, .encoding = pack->head.encoding},
                                .count = pack_count(pack),
                                .text_bytes = pack->text_bytes};
    dense_table_init(&dense->table, hash_seed, &dense->container);
    dense->pack = pack;
}

/* Returns the pack, at rest. The struct of the type is the caller's to free. */
static inline struct container *dense_container_close(const struct dense_container *dense)
{
    dense->pack->head.encoding = dense->container.head.encoding;
    dense->pack->text_bytes = (uint16_t)dense->container.text_bytes;
    return &dense->pack->head;
}

/* Sets the container's count and memory after a change. other_bytes: the struct of its type, and
 * what it owns beside its pack or table. */
static inline void dense_container_update(struct dense_container *dense, uint64_t other_bytes)
{
    bool is_packed = dense->pack != NULL;
    dense->container.count = is_packed ? pack_count(dense->pack) : dense->table.count;
    dense->container.bytes =
        other_bytes + (is_packed ? container_pack_size(dense->pack) : dense->table.bytes);
}

/* As compact of container_operations, for the pack or the table: see dense_table_compact. */
uint64_t dense_container_compact(struct dense_container *dense, uint64_t cursor, uint32_t *budget,
                                 dense_entry_mover *mover, void *context);

/* As free_some of container_operations, without the struct of the type. */
bool dense_container_free_some(struct dense_container *dense, uint32_t elements_max);

#endif
