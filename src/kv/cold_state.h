/* cold_state.h -- the structures of cold_parts.h and part_cache.h, which container_parts.h embeds.
 */
#ifndef QUORUM_KV_COLD_STATE_H
#define QUORUM_KV_COLD_STATE_H

#include "base/list.h"
#include "base/name_table.h"
#include "kv/container.h"
#include "kv/loader.h"

struct part_facts {
    uint64_t number;
    uint64_t modified_index;
    uint64_t bytes; /* its memory while it is hot; 0: it never becomes cold */
    bool is_cold;
};

/* What a type provides. Positions count the parts of the sequence from 0. */
struct cold_operations {
    uint32_t (*count)(const struct container *container);
    /* The position of the first part with this number or a higher one. */
    uint32_t (*find)(const struct container *container, uint64_t number);
    struct part_facts (*facts)(const struct container *container, uint32_t position);
    /* Replaces a hot part by a stub. */
    void (*drop)(struct container *container, uint32_t position);
    /* Decodes the row of a stub into one cell (base/cell.h). NULL: the row does not fit it. */
    void *(*decode)(const struct container *container, uint32_t position, struct slice row,
                    size_t *cell_bytes);
    /* Replaces a stub by that cell. */
    void (*warm)(struct container *container, uint32_t position, void *cell);
};

/* A member of struct container_parts. Sizes are differences between parts and their stubs. */
struct cold_parts {
    uint64_t hot_bytes;
    uint64_t cold_bytes;
    uint32_t cold_count;
    uint32_t keys_count;    /* 1 while the keyspace's totals include it; 0 during a change */
    uint64_t unsaved_bytes; /* that the keyspace has not counted yet */
    struct list link;       /* among the containers that may have parts to drop */
    struct list pages;      /* in the cache */
    struct list runs;       /* being loaded */
    /* The parts below this number are cold, except for those whose numbers are in skipped. */
    uint64_t swept_number;
    struct buf skipped;
    uint64_t cold_end; /* No part from this number on is cold. */
    /* All parts that were changed elsewhere than at the end, and are unsaved, lie in this range. */
    uint64_t edited_first;
    uint64_t edited_last;
    uint64_t edited_index;
    /* The stubs that one entry has removed. */
    uint64_t removed_bytes;
    uint64_t removed_index;
};

struct page_list {
    struct list pages; /* the oldest first */
    uint64_t count;
    uint64_t bytes;
};

struct part_cache {
    const struct loader *loader; /* NULL: nothing becomes cold */
    bool allows_waits;           /* keyspace_allow_waits */
    bool is_for_digest;          /* reads block, and load nothing in the background */
    struct name_table table;     /* of pages and runs */
    struct page_list unread;
    struct page_list used;
    uint64_t values_bytes_max;
    uint64_t spare_bytes; /* the part of that which no hot value needs */
    int64_t now_ms;
    uint64_t loads;        /* of parts, ever */
    uint64_t waited_bytes; /* that running commands had to wait for, ever */
    /* Frees the pages of a container that loses its parts. NULL before part_cache_init. */
    void (*forget)(struct container_parts *parts);
};

#endif
