/* stream_quota.h -- MAXCOUNT and MAXSIZE: what XREAD and XREADGROUP may return from all their
 * streams together.
 *
 * Entries are taken until either limit is reached, so the last one may exceed MAXSIZE. The size of
 * an entry is that of its ID, fields and values as a reply. It decides what XREADGROUP delivers, so
 * it is computed from the entry, and never taken from a client's output.
 */
#ifndef QUORUM_COMMAND_STREAM_STREAM_QUOTA_H
#define QUORUM_COMMAND_STREAM_STREAM_QUOTA_H

#include "kv/stream/stream.h"

/* What is left of both limits. Zeroed memory has no limits. */
struct stream_quota {
    bool is_limited;
    uint64_t count; /* INT64_MAX if only the other limit was given */
    uint64_t bytes;
};

/* No entry has a smaller size. */
enum { STREAM_QUOTA_ENTRY_BYTES_MIN = 16 };

static inline bool stream_quota_is_spent(const struct stream_quota *quota)
{
    return quota->is_limited && (quota->count == 0 || quota->bytes == 0);
}

/* Subtracts an entry from which no pair was taken yet. */
void stream_quota_take(struct stream_quota *quota, const struct stream_entry *entry);

/* Subtracts the streams in a reply of XREAD or XREADGROUP, and appends what fits to out, without
 * the outer header. out may be NULL. Returns the number of streams that fit wholly or partly. */
uint64_t stream_quota_take_reply(struct stream_quota *quota, struct slice reply, struct buf *out);

#endif
