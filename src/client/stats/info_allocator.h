/* info_allocator.h -- the fields of INFO about fragmentation and compaction, with Redis's names. */
#ifndef QUORUM_CLIENT_STATS_INFO_ALLOCATOR_H
#define QUORUM_CLIENT_STATS_INFO_ALLOCATOR_H

#include <stdint.h>

#include "base/buf.h"

/* Appends the lines of the Memory section, given used_memory and used_memory_rss. */
void info_allocator_memory(struct buf *out, uint64_t used_bytes, uint64_t process_bytes);

/* Appends the lines of the Stats section. */
void info_allocator_stats(struct buf *out);

#endif
