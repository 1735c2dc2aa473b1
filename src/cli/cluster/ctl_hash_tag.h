/* ctl_hash_tag.h -- suggests a hash tag that puts some keys into one slot. */
#ifndef QUORUM_CLI_CLUSTER_CTL_HASH_TAG_H
#define QUORUM_CLI_CLUSTER_CTL_HASH_TAG_H

#include "base/buf.h"
#include "base/slice.h"

/* Appends advice on at least one key or pattern, as printable ASCII of bounded length. */
void ctl_hash_tag_advise(const struct slice *keys, size_t count, struct buf *out);

/* Appends a key in quotes, as printable ASCII. A long one is cut, and "..." follows. */
void ctl_hash_tag_quote_key(struct buf *out, struct slice key);

#endif
