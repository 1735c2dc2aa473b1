/* stream_moves.h -- compaction that moves every cell it visits, for the tests of streams. */
#ifndef QUORUM_TESTS_UNIT_KV_STREAM_STREAM_MOVES_H
#define QUORUM_TESTS_UNIT_KV_STREAM_STREAM_MOVES_H

#include "base/cell.h"
#include "kv/types/container_types.h"

/* Moves some of what a stream owns, and returns the cursor to go on with. */
static inline uint64_t move_some_cells(struct container *container, uint64_t cursor,
                                       uint32_t budget)
{
    cell_force_moves(true);
    cursor = container_compact(container, cursor, &budget);
    cell_force_moves(false);
    return cursor;
}

/* Moves the stream itself and a few of its cells, and returns its new address. */
static inline struct container *move_stream(struct container *container, uint64_t *cursor)
{
    enum { BUDGET = 3 };
    cell_force_moves(true);
    container = container_relocate(container);
    *cursor = move_some_cells(container, *cursor, BUDGET);
    return container;
}

#endif
