/* entry_checksum.h -- the checksum of a log entry, which raft.db and archives both store. */
#ifndef QUORUM_BASE_ENTRY_CHECKSUM_H
#define QUORUM_BASE_ENTRY_CHECKSUM_H

#include "base/bytes.h"
#include "base/hash.h"

/* The checksum is the hash of the entry's payload with this seed. */
static inline uint64_t entry_checksum_seed(uint64_t index, uint64_t term, uint32_t type)
{
    uint8_t head[20];
    bytes_set_u64(head, index);
    bytes_set_u64(head + 8, term);
    bytes_set_u32(head + 16, type);
    return hash_bytes(UINT64_C(0x7261667420726f77), slice_of(head, sizeof(head)));
}

#endif
