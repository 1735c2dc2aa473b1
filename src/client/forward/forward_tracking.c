/* forward_tracking.c -- CLIENT TRACKING for reads that were forwarded: see forward_events.h. */
#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "client/executor_internal.h"
#include "client/forward/forward_events.h"
#include "client/forward/forward_internal.h"
#include "client/pubsub/tracking.h"
#include "client/scripting/trace.h"
#include "command/command_links.h"
#include "command/command_slots.h"
#include "replica/shard/shard_events.h"
#include "replica/shard/shards.h"

void forward_events_deinit(struct forward_events *events)
{
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        mem_free(events->changes[shard].cells);
    }
}

/* Under another node's mask, a value is all but certain to name no session. */
static uint64_t find_mask(const struct executor *executor)
{
    const struct call_origin origin = calls_origin(executor->replica);
    return hash_mix(origin.node, origin.incarnation);
}

uint64_t forward_changer_of(const struct session *session)
{
    return session->tracking->is_no_loop ? session->tracking->number ^ find_mask(session->executor)
                                         : 0;
}

uint64_t forward_find_changer(const struct executor *executor, uint64_t changer)
{
    uint64_t number = changer == 0 ? 0 : changer ^ find_mask(executor);
    return (uint32_t)number < executor->tracking->places_count &&
                   tracking_find(executor->tracking, number) != NULL
               ? number
               : 0;
}

static uint32_t cell_of(const struct executor *executor, struct slice key)
{
    return hash_bytes(executor->tracking->remembered.names.seed, key) & (FORWARD_RECENT_CELLS - 1);
}

void forward_note_change(struct executor *executor, struct shard_place place, struct slice key,
                         uint64_t changer)
{
    struct forward_changes *changes = &executor->forward_events->changes[place.shard];
    if (changes->cells == NULL) {
        changes->cells = mem_alloc_zeroed(FORWARD_RECENT_CELLS, sizeof(*changes->cells));
    }
    struct forward_cell *cell = &changes->cells[cell_of(executor, key)];
    *cell = (struct forward_cell){place.index, changer,
                                  changer == cell->changer ? cell->other_index : cell->index};
}

void forward_note_floor(struct executor *executor, uint32_t shard, uint64_t index)
{
    struct forward_changes *changes = &executor->forward_events->changes[shard];
    mem_free(changes->cells);
    *changes = (struct forward_changes){.read_index = changes->read_index, .floor = index};
}

bool forward_is_overtaken(const struct executor *executor, struct shard_place place)
{
    return executor->forward_events->changes[place.shard].read_index >= place.index;
}

/* ---- Reads ---- */

/* The last entry of a shard whose changes an item's reply reflects fully; 0: it is not known. */
static uint64_t find_index(struct session *session, const struct forward_item *item, uint32_t shard)
{
    const struct run *run = session->forwarding->run;
    if (item->map_changes != calls_map_changes(session->executor->replica)) {
        return 0;
    }
    if (item->shard != SHARD_NONE) {
        return item->shard == shard ? item->index : 0;
    }
    const struct share *share =
        run == NULL || run->positions[shard] == 0 ? NULL : run->shares[run->positions[shard] - 1];
    return share == NULL || share->answer == NULL ? 0 : run_shown_index(run, share->answer);
}

/* Returns whether a change after the read may have been handed out already, or may never be. */
static bool note_read(struct session *session, const struct forward_item *item, struct slice key)
{
    struct executor *executor = session->executor;
    struct replica *replica = executor->replica;
    uint32_t shard = calls_find_owner(replica, hash_slot(key));
    if (shard >= LIMIT_SHARDS) {
        return true;
    }
    struct forward_changes *changes = &executor->forward_events->changes[shard];
    const struct run *run = session->forwarding->run;
    uint64_t index = find_index(session, item, shard);
    /* A read within an entry may also have seen a part of that entry. */
    changes->read_index = max_u64(changes->read_index, index + (run == NULL || run_is_logged(run)));
    uint64_t changed_index = changes->floor;
    if (changes->cells != NULL) {
        const struct forward_cell *cell = &changes->cells[cell_of(executor, key)];
        bool is_own = cell->changer != 0 && cell->changer == forward_changer_of(session);
        changed_index = max_u64(changed_index, is_own ? cell->other_index : cell->index);
    }
    bool is_heard = shard == shards_state(replica)->number
                        ? (shard_events_wanted(replica) & NOTIFY_CHANGED) != 0
                        : shard_events_are_heard(replica, shard, NOTIFY_CHANGED);
    return !is_heard || changed_index > index;
}

bool run_traces_arguments(const struct run *run)
{
    return run->session->tracking->is_on || trace_wants_arguments(run->session->executor);
}

static void gather_keys(struct forwarder *forwarder, const struct command *command,
                        const struct slice *arguments, uint32_t arguments_count)
{
    struct command_slots walk;
    command_slots_begin(&walk, command, arguments, arguments_count);
    for (struct slice key; command_slots_next(&walk, &key);) {
        bytes_put_slice(&forwarder->read_keys, key);
    }
    /* Only SORT's shard knows which keys its patterns name, so its reply must not be cached. */
    /* The same holds for the partners of a time series. */
    forwarder->has_read_patterns |= command_may_use_links(command, arguments, arguments_count);
    bool is_sort = command_has(command, TRAIT_USES_OTHER_KEYS);
    for (uint32_t i = 2; is_sort && i < arguments_count; i++) {
        forwarder->has_read_patterns |=
            arguments[i].size > 0 && memchr(arguments[i].bytes, '*', arguments[i].size) != NULL;
    }
}

static bool is_read(const struct command *command)
{
    return command != NULL && (command->flags & COMMAND_FLAG_READONLY) != 0;
}

/* As on one shard, the keys that a script declares count once it has read anything. */
void forward_gather_reads(struct session *session, const struct command_context *run,
                          const struct trace *trace)
{
    struct forwarder *forwarder = session->executor->forwarder;
    bool has_read = is_read(run->command) || command_runs_script(run->command);
    if (trace != NULL) {
        struct trace calls = *trace;
        has_read = trace->lacks_keys;
        forwarder->lacks_read_keys |= trace->lacks_keys;
        for (struct traced_call call;
             !trace->lacks_keys && trace_next(session->executor, &calls, &call);) {
            if (call.has_run && call.has_arguments && is_read(call.command)) {
                gather_keys(forwarder, call.command, call.arguments, call.arguments_count);
                has_read = true;
            }
        }
    }
    if (has_read) {
        gather_keys(forwarder, run->command, run->arguments, run->arguments_count);
    }
}

void forward_track_reads(struct session *session, const struct forward_item *item)
{
    struct forwarder *forwarder = session->executor->forwarder;
    struct bytes_reader keys = bytes_reader_of(buf_slice(&forwarder->read_keys));
    struct slice last = slice_of(NULL, 0);
    if (forwarder->lacks_read_keys) {
        tracking_note_unknown_reads(session, item->waiter.has_caching);
    }
    while (bytes_left(&keys) > 0) {
        struct slice key = bytes_get_slice(&keys);
        if (last.bytes == NULL || !slice_equals(key, last)) {
            tracking_note_forwarded_read(session, key, item->waiter.has_caching,
                                         note_read(session, item, key) ||
                                             forwarder->has_read_patterns);
        }
        last = key;
    }
    buf_clear_and_shrink(&forwarder->read_keys, FORWARD_KEEP_BYTES);
    forwarder->lacks_read_keys = forwarder->has_read_patterns = false;
}

struct reply *forward_reply_for_push(struct session *session)
{
    struct forwarding *forwarding = session->forwarding;
    if (forwarding->run == NULL || buf_size(&forwarding->pushes) >= FORWARD_KEEP_BYTES) {
        return &session->reply;
    }
    forwarding->to_pushes =
        (struct reply){.out = &forwarding->pushes, .protocol = session->reply.protocol};
    return &forwarding->to_pushes;
}
