/* dense_container.c -- see dense_container.h. */
#include "kv/types/dense_container.h"

uint64_t dense_container_compact(struct dense_container *dense, uint64_t cursor, uint32_t *budget,
                                 dense_entry_mover *mover, void *context)
{
    if (dense->pack == NULL) {
        return dense_table_compact(&dense->table, cursor, budget, mover, context);
    }
    dense->pack = cell_compact(dense->pack, container_pack_size(dense->pack));
    *budget -= *budget > 0;
    return 0;
}

bool dense_container_free_some(struct dense_container *dense, uint32_t elements_max)
{
    if (dense->pack != NULL) {
        pack_free(dense->pack);
        dense->pack = NULL;
    }
    return dense_table_free_some(&dense->table, elements_max);
}
