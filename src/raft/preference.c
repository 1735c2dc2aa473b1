/* preference.c -- which nodes should lead. It affects only timing and choices, never safety. */
#include "raft/raft_internal.h"

/* Two timeouts leave the other voters time for an election, and for another after a split vote. */
enum { TIMEOUTS_SKIPPED = 2 };

void raft_set_reluctant(struct raft *raft, bool is_reluctant)
{
    raft->preference.is_reluctant = is_reluctant;
}

void raft_rank_successor(struct raft *raft, uint64_t id, uint32_t rank)
{
    struct raft_peer *peer = raft_progress_find(raft, id);
    if (peer != NULL) {
        peer->rank = rank;
    }
}

/* The count starts again whenever a leader has been heard. */
static void follow_contact(struct raft *raft)
{
    if (raft->preference.contact_ms != raft->leader_contact_ms) {
        raft->preference.contact_ms = raft->leader_contact_ms;
        raft->preference.skipped = 0;
    }
}

bool raft_skips_campaign(struct raft *raft)
{
    struct raft_preference *preference = &raft->preference;
    follow_contact(raft);
    bool skips = preference->is_reluctant && preference->skipped < TIMEOUTS_SKIPPED;
    preference->skipped = skips ? preference->skipped + 1 : 0;
    return skips;
}

void raft_campaign_soon(struct raft *raft)
{
    /* Of three voters, only this node is left. Of more, another may have the entries too. */
    bool may_yield = raft->preference.is_reluctant && raft_voters_count(raft) > 3;
    uint64_t at_ms = raft->now_ms + (may_yield ? raft->timers.heartbeat_ms : 0);
    follow_contact(raft);
    raft->preference.skipped = TIMEOUTS_SKIPPED;
    /* Repeated requests must not postpone the campaign. */
    if (!may_yield || at_ms < raft->election_deadline_ms) {
        raft->election_deadline_ms = at_ms;
    }
}
