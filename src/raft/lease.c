/* lease.c -- reads that a leader answers by itself (thesis 6.4.1), and the word that voters keep.
 *
 * A heartbeat may ask for a promise. A voter that answers it neither votes nor campaigns for
 * its configured election_ms_min, by its own clock, from the moment it handled the heartbeat. Its
 * answer names that time, which does not follow the round trip (timeouts.c).
 * Once a majority has promised, nobody can be
 * elected before the first of that majority is free again, and a leader that knows when that is at
 * the earliest need not ask anybody whether it still leads.
 *
 * When that is: a voter handled a heartbeat no earlier than this leader began the round that the
 * heartbeat carried, so the lease is reckoned from then, never from the answer. Clocks may differ
 * in rate by a fifth, and times are whole milliseconds; that much is taken off (lease_ms).
 *
 * Why no read is stale. Say a leader of term T finds its lease in force at a time t, by a clock
 * that was read after the read had come in. (The host may reuse a reading for a few microseconds,
 * which is far within that margin.)
 *   - No leader of a later term was elected by t. The first of them, of term U, would have had
 *     the votes of a majority, and so that of a voter whose promise the lease counts. (Both have
 *     the same voters: a lease is in force only while the configuration is committed, together with
 *     an entry of term T, so whoever is elected has that configuration, and a disk that it does not
 *     name has no vote.) That voter answered in term T and voted in term U, so it promised first,
 *     and broke its word. It does so for one reason: leadership was handed over (transfer.c), by a
 *     leader of term U - 1. That is no term between T and U, for U is the first; and the leader of
 *     T has no lease any more from before it sends TIMEOUT_NOW. That message may arrive late, or
 *     twice: so there is none for the rest of the term, also if the transfer fails.
 *   - So whatever was committed before the read came in was committed by this leader, or before its
 *     term; it knows of it, and the read is served when that is applied. A pause behind the look at
 *     the clock, however long, only lets the read see more.
 * A leader that has left its office has no lease either; its own vote is its own affair.
 *
 * Voters forget with a restart when they heard a leader last, but not their word: they begin with
 * the longest silence that they may have promised before (raft_start.promised_ms). A blank disk
 * has promised nothing that counts, for no configuration names it yet; nor has a sole voter, which
 * has nobody to promise anything to.
 *
 * What this trusts is the rate of clocks, and that a leader's does not stand still while others'
 * run: see docs/consistency.md.
 */
#include "raft/raft_internal.h"

#include "base/assert.h"

/* ---- Voters ---- */

void raft_promises_start(struct raft *raft, uint32_t promised_ms)
{
    bool is_blank = raft->hard_state.term == 0 && raft_log_last_index(&raft->log) == 0;
    if (!is_blank && !raft_is_sole_voter(raft)) {
        raft->promised_until_ms = raft->now_ms + promised_ms;
    }
}

uint32_t raft_promise(struct raft *raft)
{
    uint64_t until_ms = raft->now_ms + raft->timers.election_ms_min;
    if (until_ms > raft->promised_until_ms) {
        raft->promised_until_ms = until_ms;
    }
    return raft->timers.election_ms_min;
}

bool raft_has_promised(const struct raft *raft)
{
    return raft->now_ms < raft->promised_until_ms;
}

/* ---- Leaders ---- */

void raft_use_leases(struct raft *raft, bool are_used)
{
    raft->lease.is_used = are_used;
}

/* How long a promise of so many milliseconds holds at least, by this node's clock. The voter's
 * counts whole milliseconds, of which the first may have been over nearly. */
static uint64_t lease_ms(uint32_t promise_ms)
{
    return promise_ms == 0 ? 0 : (promise_ms - UINT64_C(1)) * 5 / 6;
}

void raft_lease_begin_round(struct raft *raft)
{
    struct raft_lease *lease = &raft->lease;
    const struct raft_lease_mark *last =
        &lease->marks[(lease->marks_next + RAFT_LEASE_MARKS - 1) % RAFT_LEASE_MARKS];
    raft->reads.round++;
    /* Rounds of reads may be many; an answer to one counts from the last mark before it. */
    if (raft->now_ms - last->began_ms >= raft->timers.heartbeat_ms / 4) {
        lease->marks[lease->marks_next] = (struct raft_lease_mark){raft->reads.round, raft->now_ms};
        lease->marks_next = (lease->marks_next + 1) % RAFT_LEASE_MARKS;
    }
}

void raft_lease_promised(const struct raft *raft, struct raft_peer *peer,
                         const struct raft_heartbeat_reply *reply)
{
    for (uint32_t i = 0; i < RAFT_LEASE_MARKS; i++) {
        const struct raft_lease_mark *mark = &raft->lease.marks[i];
        uint64_t until_ms = mark->began_ms + lease_ms(reply->promise_ms);
        if (mark->round != 0 && mark->round <= reply->read_round &&
            until_ms > peer->promised_until_ms) {
            peer->promised_until_ms = until_ms;
        }
    }
}

void raft_lease_give_up(struct raft *raft)
{
    raft->lease.given_up_term = raft->hard_state.term;
}

uint64_t raft_lease_until_ms(const struct raft *raft)
{
    uint64_t promises[LIMIT_MEMBERS];
    if (!raft->lease.is_used || !raft_own_term_is_committed(raft) ||
        !raft_configuration_is_committed(raft) ||
        raft->lease.given_up_term == raft->hard_state.term) {
        return 0;
    }
    uint32_t count = raft_quorum_begin(raft, RAFT_NEVER_MS, promises);
    for (uint32_t i = 0; i < raft->peers_count; i++) {
        const struct raft_peer *peer = &raft->peers[i];
        if (peer->is_voter) {
            /* As long as no disk is recorded, one that is put in new could vote, too. */
            bool counts = peer->recorded_disk_id != 0 && raft_progress_counts(peer);
            promises[count++] = counts ? peer->promised_until_ms : 0;
        }
    }
    return raft_quorum_value(promises, count);
}

bool raft_has_lease(const struct raft *raft)
{
    return raft->now_ms < raft_lease_until_ms(raft);
}
