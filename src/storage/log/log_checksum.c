/* log_checksum.c -- checksum and chain of log rows. */
#include "storage/log/log_checksum.h"

#include "base/bytes.h"
#include "base/hash.h"

#define LOG_ROWS_CHECKSUM_SEED UINT64_C(0x7261667420726f77)

uint64_t log_checksum_seed(const struct raft_entry *entry)
{
    uint8_t head[20];
    bytes_set_u64(head, entry->index);
    bytes_set_u64(head + 8, entry->term);
    bytes_set_u32(head + 16, (uint32_t)entry->type);
    return hash_bytes(LOG_ROWS_CHECKSUM_SEED, slice_of(head, sizeof(head)));
}

uint64_t log_checksum_of(const struct raft_entry *entry)
{
    return hash_bytes(log_checksum_seed(entry), blob_slice(entry->payload));
}

uint64_t log_checksum_chain(uint64_t previous_chain, uint64_t checksum)
{
    return hash_mix(previous_chain, checksum);
}
