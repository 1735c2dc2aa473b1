/* info_allocator.c -- see info_allocator.h. The figures are those of the slabs, plus what
 * used_memory counts outside them. Asking the heap would mean a walk over all its free blocks.
 */
#include "client/stats/info_allocator.h"

#include <inttypes.h>

#include "base/slab.h"

static void append_excess(struct buf *out, const char *ratio_label, const char *bytes_label,
                          uint64_t bytes, uint64_t base_bytes)
{
    buf_append_format(out, "%s%.2f\r\n%s%" PRId64 "\r\n", ratio_label,
                      (double)bytes / (double)(base_bytes == 0 ? 1 : base_bytes), bytes_label,
                      (int64_t)bytes - (int64_t)base_bytes);
}

void info_allocator_memory(struct buf *out, uint64_t used_bytes, uint64_t process_bytes)
{
    struct slab_statistics slabs = slab_statistics();
    uint64_t allocated = used_bytes > slabs.allocated_bytes ? used_bytes : slabs.allocated_bytes;
    uint64_t active = allocated + slabs.active_bytes - slabs.allocated_bytes;
    uint64_t resident = allocated + slabs.resident_bytes - slabs.allocated_bytes;
    buf_append_format(out,
                      "allocator_allocated:%" PRIu64 "\r\nallocator_active:%" PRIu64
                      "\r\nallocator_resident:%" PRIu64 "\r\n",
                      allocated, active, resident);
    append_excess(out, "allocator_frag_ratio:", "allocator_frag_bytes:", active, allocated);
    append_excess(out, "allocator_rss_ratio:", "allocator_rss_bytes:", resident, active);
    append_excess(out, "rss_overhead_ratio:", "rss_overhead_bytes:", process_bytes, resident);
    append_excess(out, "mem_fragmentation_ratio:", "mem_fragmentation_bytes:", process_bytes,
                  used_bytes);
    buf_append_format(out, "active_defrag_running:%d\r\n", slabs.is_compacting);
}

void info_allocator_stats(struct buf *out)
{
    struct slab_statistics slabs = slab_statistics();
    buf_append_format(out, "active_defrag_hits:%" PRIu64 "\r\nactive_defrag_misses:%" PRIu64 "\r\n",
                      slabs.moved_count, slabs.unmoved_count);
}
