/* recent_slots.c -- see recent_slots.h. */
#include "replica/call/recent_slots.h"

static bool has_older(const struct recent_slots *recent, uint64_t now_ms)
{
    return now_ms + RECENT_SLOTS_MS < recent->until_ms;
}

void recent_slots_add(struct recent_slots *recent, struct slot_range range, uint64_t now_ms)
{
    if (!has_older(recent, now_ms)) {
        const bool is_empty = recent_slots_are_empty(recent, now_ms);
        recent->older = is_empty ? (struct slot_set){{0}} : recent->newer;
        recent->newer = (struct slot_set){{0}};
        recent->until_ms =
            (is_empty ? now_ms + RECENT_SLOTS_MS : recent->until_ms) + RECENT_SLOTS_MS;
    }
    slot_set_add_range(&recent->newer, range);
}

bool recent_slots_have(const struct recent_slots *recent, uint32_t slot, uint64_t now_ms)
{
    return (!recent_slots_are_empty(recent, now_ms) && slot_set_has(&recent->newer, slot)) ||
           (has_older(recent, now_ms) && slot_set_has(&recent->older, slot));
}
