/* server_release.c -- returns the memory of deleted data to the system: by itself when
 * release_schedule.h says so, and at full speed for MEMORY PURGE.
 *
 * The keyspace's housekeeping frees deleted values and returns empty slabs. This file adds early
 * snapshots, compaction and trims of the heap.
 */
#include "base/cell.h"
#include "base/min_max.h"
#include "base/queue_memory.h"
#include "command/search/search_node.h"
#include "kv/keyspace/keyspace_compact.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_snapshot.h"
#include "replica/service.h"
#include "replica/signals.h"
#include "replica/snapshot/snapshot.h"
#include "server/server_internal.h"

enum {
    PURGE_STEP_CELLS = 4096, /* under a millisecond */
    PURGE_SAVE_MS_MAX = 20 * 1000,
    PURGE_REMOVED_BYTES_MIN = 1024 * 1024,
    PURGE_POLL_MS = 10,
    GROWTH_STEP_BYTES = 1024 * 1024,
    URGENT_STEP_CELLS = 128 * 1024, /* some tens of milliseconds */
};

static struct keyspace *keyspace_of(const struct server *server)
{
    return replica_keyspace(server->loop.replica);
}

static bool is_saving(const struct server *server)
{
    return snapshot_save_is_running(snapshot_save_state(server->loop.replica));
}

static void look(struct server *server)
{
    const struct keyspace *keyspace = keyspace_of(server);
    struct keyspace_stats stats;
    keyspace_get_stats(keyspace, &stats);
    struct release_view view = {.now_ms = server->loop.now_ms,
                                .node_bytes = server->memory.usable_bytes,
                                .data_bytes = keyspace_data_bytes(keyspace),
                                .used_bytes =
                                    server->startup_bytes + stats.memory_bytes +
                                    search_node_bytes(replica_search(server->loop.replica)),
                                .removed_bytes = keyspace_snapshot_memory(keyspace),
                                .reads = stats.hits + stats.misses,
                                .writes = stats.mutations,
                                .slabs = slab_statistics()};
    release_schedule_look(&server->release.schedule, &view);
}

/* Returns what is kept to make writes faster. */
static void release_caches(struct server *server)
{
    snapshot_save_shrink_cache(server->loop.replica);
    queue_memory_trim_all();
    if (!slab_trim()) {
        slab_trim_all();
    }
}

/* ---- Compaction ---- */

static void begin_pass(struct server *server)
{
    server->release.is_compacting = true;
    release_schedule_begin_pass(&server->release.schedule);
    keyspace_compact_rewind(keyspace_of(server));
    slab_begin_compaction();
}

static void stop_pass(struct server *server)
{
    server->release.is_compacting = false;
    server->release.urgent_cells = 0;
    slab_end_compaction();
}

static void step(struct server *server, uint32_t cells)
{
    if (!keyspace_compact_step(keyspace_of(server), cells)) {
        stop_pass(server);
        look(server);
        release_schedule_end_pass(&server->release.schedule);
    }
}

/* Returns when the next step is due. */
static uint64_t step_at_pace(struct server *server)
{
    struct release_schedule *schedule = &server->release.schedule;
    uint64_t now_us = loop_monotonic_us();
    if (now_us >= schedule->step_at_us) {
        uint64_t begun_us = now_us;
        step(server, release_schedule_step_cells(schedule));
        now_us = loop_monotonic_us();
        release_schedule_note_step(schedule, begun_us, now_us);
    }
    uint64_t wait_us = schedule->step_at_us > now_us ? schedule->step_at_us - now_us : 0;
    return server->loop.now_ms + (wait_us + 999) / 1000;
}

bool server_release_holds_loads(const struct server *server)
{
    return server->release.urgent_cells > 0 && !replica_is_paused(server->loop.replica);
}

/* Begins or speeds up a pass if the data's memory grows faster than the node can afford. Large
 * values and search indexes count too, because they cannot reuse the gaps that small values leave
 * in the slabs when they are evicted or dropped. */
static void watch_growth(struct server *server)
{
    struct server_release *release = &server->release;
    const size_t slab_bytes = slab_active_bytes();
    const size_t heap_bytes =
        cell_heap_bytes() + search_node_lasting_bytes(replica_search(server->loop.replica));
    const uint64_t grown_bytes = minus_u64(slab_bytes, release->seen_slab_bytes) +
                                 minus_u64(heap_bytes, release->seen_heap_bytes);
    if (grown_bytes < GROWTH_STEP_BYTES) {
        release->seen_slab_bytes = min_u64(slab_bytes, release->seen_slab_bytes);
        release->seen_heap_bytes = min_u64(heap_bytes, release->seen_heap_bytes);
        return;
    }
    release->seen_slab_bytes = slab_bytes;
    release->seen_heap_bytes = heap_bytes;
    if (!server->config->compacts_memory) {
        return;
    }
    look(server);
    release->urgent_cells += release_schedule_urgent_cells(&release->schedule, grown_bytes);
    if (release->urgent_cells > 0 && !release->is_compacting) {
        begin_pass(server);
    }
}

static void step_urgently(struct server *server)
{
    uint32_t cells = (uint32_t)min_u64(server->release.urgent_cells, URGENT_STEP_CELLS);
    server->release.urgent_cells -= cells;
    step(server, cells);
    while (slab_trim()) {
    }
}

/* ---- MEMORY PURGE ---- */

uint64_t server_release_purge(void *context)
{
    struct server_release *release = &((struct server *)context)->release;
    /* A purge that is under way may have passed what this client has just deleted. */
    release->purges_wanted = release->purges_done + (release->phase == PURGE_NONE ? 1 : 2);
    return release->purges_wanted;
}

bool server_release_is_purged(void *context, uint64_t ticket)
{
    return ((const struct server *)context)->release.purges_done >= ticket;
}

static void begin_purge(struct server *server)
{
    struct server_release *release = &server->release;
    release->phase = PURGE_SAVING;
    release->save_until_ms = server->loop.now_ms + PURGE_SAVE_MS_MAX;
    if (keyspace_snapshot_memory(keyspace_of(server)) >= PURGE_REMOVED_BYTES_MIN ||
        is_saving(server)) {
        snapshot_save_request(server->loop.replica);
    }
}

static bool purge_waits(const struct server *server)
{
    bool has_failed = snapshot_save_state(server->loop.replica)->has_failed;
    return server->loop.now_ms < server->release.save_until_ms &&
           ((is_saving(server) && !has_failed) || keyspace_has_garbage(keyspace_of(server)));
}

/* Returns when the purge needs its next turn. */
static uint64_t purge_some(struct server *server)
{
    struct server_release *release = &server->release;
    if (release->phase == PURGE_NONE) {
        begin_purge(server);
    } else if (release->phase == PURGE_SAVING) {
        if (purge_waits(server)) {
            return server->loop.now_ms + PURGE_POLL_MS;
        }
        release->phase = PURGE_COMPACTING;
        stop_pass(server);
        look(server);
        if (release->schedule.view.slabs.reclaimable_bytes > 0) {
            begin_pass(server);
        }
    } else if (release->is_compacting) {
        step(server, PURGE_STEP_CELLS);
    } else if (!slab_trim()) {
        release_caches(server);
        server_memory_trim_heap(server);
        release->phase = PURGE_NONE;
        release->purges_done++;
        replica_signal(server->loop.replica, SIGNAL_HOST);
    }
    return server->loop.now_ms;
}

/* ---- The event loop ---- */

uint64_t server_release_turn(struct server *server)
{
    const struct server_release *release = &server->release;
    /* Queries can fill the heap between two calls of server_release_watch. */
    server_memory_tune_heap(server, release->phase != PURGE_NONE ||
                                        server->loop.now_ms < release->schedule.shrunk_until_ms);
    /* A paused script or command holds pointers to items. */
    if (replica_is_paused(server->loop.replica)) {
        return UINT64_MAX;
    }
    watch_growth(server);
    if (release->urgent_cells > 0) {
        step_urgently(server);
        return server->loop.now_ms;
    }
    if (release->purges_done < release->purges_wanted) {
        return purge_some(server);
    }
    return release->is_compacting ? step_at_pace(server) : UINT64_MAX;
}

static void trim_heap(struct server *server)
{
    struct release_schedule *schedule = &server->release.schedule;
    struct host_facts facts = {0};
    server_host_fill_memory(&facts);
    uint64_t begun_us = loop_monotonic_us();
    if (release_schedule_wants_trim(schedule, facts.memory_resident_bytes)) {
        if (release_schedule_is_quiet(schedule)) {
            release_caches(server);
        }
        server_memory_trim_heap(server);
    }
    release_schedule_note_trim(schedule, loop_monotonic_us() - begun_us);
}

void server_release_watch(struct server *server)
{
    struct server_release *release = &server->release;
    if (release->phase != PURGE_NONE || replica_is_paused(server->loop.replica)) {
        return;
    }
    look(server);
    if (release_schedule_wants_snapshot(&release->schedule) && !is_saving(server)) {
        snapshot_save_request(server->loop.replica);
    }
    if (!server->config->compacts_memory) {
        stop_pass(server);
    } else if (!release->is_compacting && release_schedule_wants_pass(&release->schedule) &&
               !keyspace_has_garbage(keyspace_of(server))) {
        begin_pass(server);
    }
    if (release_schedule_may_trim(&release->schedule)) {
        trim_heap(server);
    }
}
