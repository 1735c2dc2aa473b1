/* recent_slots.h -- the slots in which keys were locked lately. It is not replicated.
 *
 * A slot stays in the set for at least RECENT_SLOTS_MS, and at most twice as long. Zeroed memory is
 * the empty set.
 */
#ifndef QUORUM_REPLICA_CALL_RECENT_SLOTS_H
#define QUORUM_REPLICA_CALL_RECENT_SLOTS_H

#include "base/slot_set.h"

enum { RECENT_SLOTS_MS = 5000 };

struct recent_slots {
    uint64_t until_ms; /* when the newer slots leave; the older ones leave a period earlier */
    struct slot_set newer;
    struct slot_set older;
};

void recent_slots_add(struct recent_slots *recent, struct slot_range range, uint64_t now_ms);
bool recent_slots_have(const struct recent_slots *recent, uint32_t slot, uint64_t now_ms);

static inline bool recent_slots_are_empty(const struct recent_slots *recent, uint64_t now_ms)
{
    return now_ms >= recent->until_ms;
}

#endif
