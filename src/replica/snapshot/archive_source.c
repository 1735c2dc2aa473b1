/* archive_source.c -- see archive_source.h. */
#include "replica/snapshot/archive_source.h"

#include "base/min_max.h"
#include "replica/replica_internal.h"

const struct raft_entry *archive_source_cached(const struct replica *replica, uint64_t index)
{
    if (index < replica->status.first_index || index > replica->status.commit_index) {
        return NULL;
    }
    const struct raft_entry *entry = raft_entry_at(replica->raft, index);
    return entry->dropped_bytes == 0 ? entry : NULL;
}

enum result archive_source_read_log(struct replica *replica, uint64_t client, uint64_t index,
                                    struct archive_entries *out)
{
    const struct raft_status *status = &replica->status;
    const struct replica_host *host = &replica->host;
    /* Before the first index, the disk may still have a log that a snapshot has replaced. */
    uint64_t committed_index =
        index >= status->first_index ? min_u64(status->commit_index, status->persisted_index) : 0;
    return host->archive == NULL
               ? RESULT_NOT_FOUND
               : host->archive->read_log(host->context, client, index, committed_index, out);
}
