/* log_checksum.c -- checksum and chain of log rows. */
#include "storage/log/log_checksum.h"

#include "base/entry_checksum.h"

uint64_t log_checksum_seed(const struct raft_entry *entry)
{
    return entry_checksum_seed(entry->index, entry->term, (uint32_t)entry->type);
}

uint64_t log_checksum_of(const struct raft_entry *entry)
{
    return hash_bytes(log_checksum_seed(entry), blob_slice(entry->payload));
}

uint64_t log_checksum_chain(uint64_t previous_chain, uint64_t checksum)
{
    return hash_mix(previous_chain, checksum);
}
