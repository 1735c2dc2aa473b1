/* snapshot_pin.c -- the snapshot of a full set of an archive: see snapshot.h. */
#include "base/min_max.h"
#include "replica/replica_internal.h"
#include "replica/resources/log_debt.h"
#include "replica/shard/shard_cut.h"
#include "replica/snapshot/snapshot.h"
#include "wire/shard/shard_mark.h"

/* The client pins the other shards before it asks for the mark. */
enum { PIN_MS = 60 * 1000, MARK_MS = 5000, YIELD_MS = 2000 };

static bool is_held(const struct replica *replica)
{
    return replica->now_ms < replica->save->pin.until_ms;
}

bool snapshot_pin_is_held_by(const struct replica *replica, uint64_t client)
{
    return is_held(replica) && replica->save->pin.client == client;
}

bool snapshot_pin_contend(struct replica *replica)
{
    struct snapshot_pin *pin = &replica->save->pin;
    pin->until_ms = min_u64(pin->until_ms, replica->now_ms + YIELD_MS);
    return is_held(replica);
}

bool snapshot_pin_begin(struct replica *replica, uint64_t client)
{
    struct snapshot_save *save = replica->save;
    if (snapshot_pin_contend(replica) || save->phase != SAVE_IDLE ||
        shard_cut_delays_snapshot(replica) || shard_cut_holds_log(replica)) {
        save->pace_ms = 0;
        return false;
    }
    save->pin = (struct snapshot_pin){.client = client, .until_ms = replica->now_ms + PIN_MS};
    return true;
}

uint64_t snapshot_pin_await(struct replica *replica)
{
    struct snapshot_pin *pin = &replica->save->pin;
    pin->until_ms = pin->index != 0 ? replica->now_ms + PIN_MS
                                    : min_u64(pin->until_ms, replica->now_ms + MARK_MS);
    return pin->index;
}

void snapshot_pin_end(struct replica *replica, uint64_t client)
{
    if (replica->save->pin.client == client) {
        replica->save->pin = (struct snapshot_pin){0};
    }
}

bool snapshot_pin_stops(struct replica *replica, const struct raft_entry *entry)
{
    struct snapshot_pin *pin = &replica->save->pin;
    struct shard_mark mark;
    if (is_held(replica) && pin->index == 0 && shard_mark_read(entry, &mark) &&
        shard_mark_cuts_set(&mark)) {
        pin->index = replica->applied_index;
        pin->is_at_mark = true;
        snapshot_save_request(replica);
    }
    return pin->is_at_mark;
}

bool snapshot_pin_turn(struct replica *replica)
{
    struct snapshot_save *save = replica->save;
    save->pin.is_at_mark = false;
    if (save->index < save->pin.index || replica->debt->wants_snapshot) {
        return true;
    }
    return save->is_wanted ? !snapshot_pin_contend(replica) : !is_held(replica);
}
