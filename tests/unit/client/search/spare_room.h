/* spare_room.h -- makes a node load large cursors page by page. */
#ifndef QUORUM_TESTS_UNIT_CLIENT_SEARCH_SPARE_ROOM_H
#define QUORUM_TESTS_UNIT_CLIENT_SEARCH_SPARE_ROOM_H

#include "base/mem.h"
#include "command/search/search_node_internal.h"
#include "lib/unit.h"
#include "replica/service.h"

/* Opens a cursor that claims CURSORS_BYTES_MAX, unless the node has no spare room left. */
static inline void use_up_spare_room(struct replica *replica)
{
    struct cursors *cursors = search_node_cursors(replica_search(replica));
    if (cursors_spare_room(cursors, 0) > 0) {
        struct cursor cursor = {.command = {.bytes = mem_alloc(1), .capacity = CURSORS_BYTES_MAX},
                                .idle_ms = INT64_MAX,
                                .uses_spare_room = true};
        const struct cursor_owner owner = {SLICE_LITERAL("none"), SLICE_LITERAL("")};
        CU_ASSERT(cursors_add(cursors, &cursor, owner, 0, &(struct search_error){""}));
    }
}

#endif
