/* server_memory.c -- measures the memory of this process for the replica's memory guard. */
#include <malloc.h>
#include <unistd.h>

#include "base/cell.h"
#include "base/logger.h"
#include "base/mem.h"
#include "base/mem_reclaim.h"
#include "base/min_max.h"
#include "base/queue_memory.h"
#include "base/slab.h"
#include "command/search/search_node.h"
#include "replica/resources/cold_limit.h"
#include "replica/service.h"
#include "replica/snapshot/snapshot.h"
#include "server/memory_limit.h"
#include "server/server_internal.h"
#include "server/server_options.h"

enum {
    /* A restart reads the log since the last snapshot into memory. */
    LOG_DIVISOR = 16,
    LOG_MEMORY_DIVISOR = 32,
    THROTTLE_BYTES_MIN = 4 * 1024 * 1024,
    REVOKED_SLABS_MAX = 32768, /* half of the mappings that a process may have */
    MB = 1024 * 1024,
    SMALL_NODE_BYTES = 1024 * MB,
    AMPLE_NODE_BYTES = 2000 * MB,
    QUERY_BLOCK_BYTES = 64 * 1024,
    QUERY_HEAP_BYTES_MAX = 4 * MB,
    TRIM_INTERVAL_MS = 10000,
    /* A small node with less than an eighth free cannot wait for long. */
    URGENT_TRIM_INTERVAL_MS = 1000,
};

/* Returns whether the limit has changed. */
static bool measure(struct server *server)
{
    struct memory_limit_sources sources = memory_limit_own_sources();
    slab_revoke_when_trimmed(sources.data_bytes_max / SLAB_BYTES <= REVOKED_SLABS_MAX);
    if (!memory_limit_measure(&sources, &server->memory)) {
        return false;
    }
    struct peer_memory before = server->self_info.memory;
    struct peer_memory now = memory_guard_report_of(&server->memory);
    server->self_info.memory = now;
    if (now.limit_bytes != before.limit_bytes) {
        logger_log(LOGGER_NOTICE,
                   "memory: the limit is %llu MB (%s); without maxmemory the data may take %llu MB",
                   (unsigned long long)(now.limit_bytes >> 20),
                   memory_guard_source_name(now.source),
                   (unsigned long long)(memory_guard_safe_bytes(&now, 0) >> 20));
    }
    return now.limit_bytes != before.limit_bytes || now.capacity_bytes != before.capacity_bytes;
}

/* Large buffers are several times faster if their pages stay in the heap. But each thread then
 * keeps up to 64 MB, which malloc_trim does not return. A small node cannot even afford the holes
 * that blocks of a few megabytes leave. */
void server_memory_tune_heap(struct server *server, bool is_returning)
{
    uint64_t usable_bytes =
        server->memory.limit_bytes != 0 ? server->memory.usable_bytes : UINT64_MAX;
    bool keeps_pages = !is_returning && usable_bytes >= AMPLE_NODE_BYTES;
    int mapped_bytes = keeps_pages ? 32 * MB : usable_bytes < SMALL_NODE_BYTES ? MB : 4 * MB;
    /* An address space limit also counts the holes that queries leave in the heap. Mapped blocks
     * leave none, but their page faults are too costly for ordinary work. */
    const bool avoids_holes =
        usable_bytes < SMALL_NODE_BYTES && memory_limit_counts_addresses(&server->memory);
    if (avoids_holes && server->loop.replica != NULL &&
        search_node_job_bytes(replica_search(server->loop.replica)) > QUERY_HEAP_BYTES_MAX) {
        mapped_bytes = QUERY_BLOCK_BYTES;
    }
    /* Dropped values leave holes too. A starting node does not know yet whether it drops any. */
    cell_map_large(avoids_holes &&
                   (server->loop.replica == NULL || cold_limit_is_on(server->loop.replica)));
    if (mapped_bytes != server->release.mapped_block_bytes) {
        server->release.mapped_block_bytes = mapped_bytes;
        (void)mallopt(M_MMAP_THRESHOLD, mapped_bytes);
        (void)mallopt(M_TRIM_THRESHOLD, keeps_pages ? 64 * MB : 4 * MB);
    }
}

void server_memory_trim_heap(const struct server *server)
{
    /* Every time, because the heap grows, and large blocks ask for huge pages where they lie. */
    uint8_t *end = sbrk(0);
    if (server->config->avoids_huge_pages && end > server->heap_begin) {
        mem_avoid_huge_pages(server->heap_begin, (size_t)(end - server->heap_begin));
    }
    (void)malloc_trim(0);
}

static uint64_t measure_free_bytes(void)
{
    const struct memory_limit_sources sources = memory_limit_own_sources();
    struct memory_measurement now;
    return memory_limit_measure(&sources, &now) ? now.free_bytes : UINT64_MAX;
}

void server_memory_begin(struct server *server)
{
    server->loop.measure_free_bytes = measure_free_bytes;
    server->heap_begin = sbrk(0);
    mem_reclaim_in_this_thread(true);
    slab_allow_huge_pages(!server->config->avoids_huge_pages);
    if (memory_limit_own_sources().space_bytes_max != UINT64_MAX) {
        /* The heap of each further thread would reserve 64 MB of the limited address space. */
        (void)mallopt(M_ARENA_MAX, 1);
    }
    (void)measure(server);
    server_memory_tune_heap(server, false);
}

void server_memory_fit_options(const struct server *server, struct replica_options *options)
{
    options->memory.startup_bytes = server->startup_bytes;
    uint64_t usable_bytes = server->memory.usable_bytes;
    struct replica_snapshot_options *snapshot = &options->snapshot;
    snapshot->node_bytes = usable_bytes;
    if (usable_bytes != 0 && snapshot->log_bytes > usable_bytes / LOG_DIVISOR) {
        snapshot->log_bytes = usable_bytes / LOG_DIVISOR;
        /* Backpressure must set in at this size too, not at its usual minimum. */
        snapshot->throttle_bytes = THROTTLE_BYTES_MIN;
    }
    if (usable_bytes != 0 && snapshot->memory_bytes > usable_bytes / LOG_MEMORY_DIVISOR) {
        snapshot->memory_bytes = usable_bytes / LOG_MEMORY_DIVISOR;
    }
}

void server_memory_fit_interval(struct server *server)
{
    const struct disk_space *space = &server->disk_space;
    uint64_t floor_bytes = server->config->disk_free_bytes_min + server->state_space.claimed_bytes;
    struct schedule_resources resources = {
        .memory_bytes = server->memory.usable_bytes / LOG_DIVISOR,
        .disk_free_bytes = space->free_bytes > floor_bytes ? space->free_bytes - floor_bytes : 0};
    snapshot_save_set_resources(server->loop.replica, resources);
}

/* The allocators keep freed memory, which the kernel still counts. Returning it can take many
 * milliseconds, so that is done only while a small node is half full, or while this node's lack of
 * free memory refuses writes. */
static void trim_if_short(struct server *server)
{
    const struct memory_guard *guard = memory_guard_of(server->loop.replica);
    const struct memory_measurement *memory = &server->memory;
    bool is_tight =
        memory->usable_bytes < SMALL_NODE_BYTES && memory->free_bytes < memory->usable_bytes / 2;
    if (!is_tight && !(guard->is_full && guard->is_short && guard->member == server->self_id)) {
        return;
    }
    queue_memory_trim_all();
    const bool is_urgent = is_tight && memory->free_bytes < memory->usable_bytes / 8;
    /* Loads of cold values displace others, which can leave as many bytes of gaps in the heap. */
    const bool has_loaded_much = is_tight && server->untrimmed_bytes > memory->free_bytes / 2;
    if (has_loaded_much ||
        server->loop.now_ms >=
            server->trimmed_ms + (is_urgent ? URGENT_TRIM_INTERVAL_MS : TRIM_INTERVAL_MS)) {
        server->trimmed_ms = server->loop.now_ms;
        server->untrimmed_bytes = 0;
        server_memory_trim_heap(server);
    }
}

void server_memory_watch(struct server *server)
{
    if (measure(server)) {
        server_apply_options(server);
    }
    trim_if_short(server);
    if (server->memory.limit_bytes != 0) {
        struct memory_measurement memory = server->memory;
        memory.free_bytes += server_reclaim_query_bytes(server);
        memory_guard_measured(server->loop.replica, &memory);
        server_reclaim_watch(server);
    }
}
