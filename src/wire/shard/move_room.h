/* move_room.h -- how much memory the target of a move needs. The target enforces this rule, and
 * quorumctl plans by it. */
#ifndef QUORUM_WIRE_SHARD_MOVE_ROOM_H
#define QUORUM_WIRE_SHARD_MOVE_ROOM_H

#include <stdint.h>

#include "base/min_max.h"

enum {
    MOVE_CHUNK_BYTES = 64 * 1024, /* the size that a source aims at */
    MOVE_RESERVED_PART = 20,      /* of the target's memory limit, kept for its own writes */
    MOVE_CHUNK_GROWTH = 4,        /* a chunk may take this many times its size in memory */
};

/* The most memory that an import may fill. */
static inline uint64_t move_room_ceiling(uint64_t limit_bytes)
{
    return limit_bytes - limit_bytes / MOVE_RESERVED_PART;
}

/* The memory that must be free below the ceiling before the target takes a chunk. */
static inline uint64_t move_room_for_chunk(uint64_t chunk_bytes)
{
    return MOVE_CHUNK_GROWTH * chunk_bytes;
}

/* The most bytes that a move may bring, so that its last chunk still passes. */
static inline uint64_t move_room_left(uint64_t limit_bytes, uint64_t used_bytes)
{
    uint64_t free_bytes = minus_u64(move_room_ceiling(limit_bytes), used_bytes);
    uint64_t chunk_bytes = min_u64(free_bytes / (MOVE_CHUNK_GROWTH + 1), MOVE_CHUNK_BYTES);
    return free_bytes - move_room_for_chunk(chunk_bytes);
}

#endif
