/* majority.c -- the voters that a leader relies on, and what the others may wait for.
 *
 * A commit needs a majority, and so does a read round (read_index.c). As many voters as make one
 * with the leader are asked, those that have been prompt; when they let it wait, the rest is, and
 * whoever was late is not relied on for a while. Who is asked decides how long something takes and
 * nothing else: what counts is the same for all.
 *
 * New entries go at once to that majority, and to members whose clients wait for them. The others
 * get what gathered for raft_timers.replication_delay_ms in one message, which also tells them that
 * it is committed, and write it with one flush: in a cluster of three, a third of all writing is
 * for a copy that nobody waits for. The same thrift, without the delay, is in Moraru, Andersen and
 * Kaminsky, "There Is More Consensus in Egalitarian Parliaments" (2013), 6.2.
 */
#include "raft/raft_internal.h"

enum {
    /* Many times what an answer takes, and little beside a heartbeat interval. Asking the rest too
     * early only adds work to a machine that is late already. */
    MAJORITY_PATIENCE_MS = 5,
    SLOW_MS = 200,
    /* A member had clients that waited for an entry, or for a read: others will follow. */
    ATTENDED_MS = 1000,
    /* More entries are not held back: they would come as a burst, and whoever is further behind is
     * no heir and no candidate. */
    DELAYED_ENTRIES_MAX = 32,
};

uint32_t raft_answers_needed(const struct raft *raft)
{
    uint32_t majority = raft_voters_count(raft) / 2 + 1;
    return raft_is_voter_itself(raft) ? majority - 1 : majority;
}

bool raft_is_prompt(const struct raft *raft, const struct raft_peer *peer)
{
    uint64_t silent_ms = raft->now_ms - peer->quorum_contact_ms;
    return raft_progress_counts(peer) && raft->now_ms >= peer->slow_until_ms &&
           silent_ms <= 2 * (uint64_t)raft->timers.heartbeat_ms;
}

void raft_note_slow(const struct raft *raft, struct raft_peer *peer)
{
    peer->slow_until_ms = raft->now_ms + SLOW_MS;
}

uint64_t raft_patience_end_ms(uint64_t since_ms)
{
    return since_ms + MAJORITY_PATIENCE_MS;
}

/* ---- New entries ---- */

static bool is_behind(const struct raft *raft, const struct raft_peer *peer)
{
    return peer->next_index <= raft_log_last_index(&raft->log);
}

static bool may_wait(const struct raft *raft, const struct raft_peer *peer)
{
    return peer->state == RAFT_REPLICATE && peer->is_voter && raft->transfer_to != peer->id &&
           raft->now_ms >= peer->attended_until_ms;
}

/* Of the prompt voters that do not have everything yet the one that was late the longest ago. */
static struct raft_peer *find_next(struct raft *raft)
{
    struct raft_peer *best = NULL;
    for (uint32_t i = 0; i < raft->peers_count; i++) {
        struct raft_peer *peer = &raft->peers[i];
        if (may_wait(raft, peer) && is_behind(raft, peer) && raft_is_prompt(raft, peer) &&
            !raft_progress_is_paused(peer) &&
            (best == NULL || peer->slow_until_ms < best->slow_until_ms)) {
            best = peer;
        }
    }
    return best;
}

/* Sends to those that may not wait; returns how many more make a majority. */
static uint32_t send_to_attended(struct raft *raft)
{
    bool is_disk_late = raft->now_ms < raft->slow_until_ms ||
                        raft->persistence.persisted_index < raft->commit_index;
    uint32_t needed = raft_answers_needed(raft) + (is_disk_late ? 1 : 0);
    for (uint32_t i = 0; i < raft->peers_count; i++) {
        struct raft_peer *peer = &raft->peers[i];
        if (!may_wait(raft, peer)) {
            raft_replicate_to(raft, peer);
            bool is_reliable = peer->state == RAFT_REPLICATE && !is_behind(raft, peer) &&
                               raft_is_prompt(raft, peer);
            needed -= is_reliable && needed > 0 ? 1 : 0;
        }
    }
    return needed;
}

void raft_replicate_new(struct raft *raft)
{
    uint64_t last_index = raft_log_last_index(&raft->log);
    if (raft->timers.replication_delay_ms == 0) {
        raft_replicate_to_all(raft);
        return;
    }
    for (uint32_t needed = send_to_attended(raft); needed > 0; needed--) {
        struct raft_peer *peer = find_next(raft);
        if (peer == NULL) {
            raft_replicate_to_all(raft);
            return;
        }
        raft_replicate_to(raft, peer);
    }
    for (uint32_t i = 0; i < raft->peers_count; i++) {
        struct raft_peer *peer = &raft->peers[i];
        if (!may_wait(raft, peer) || !is_behind(raft, peer)) {
            continue;
        }
        if (last_index - peer->next_index >= DELAYED_ENTRIES_MAX) {
            raft_replicate_to(raft, peer);
        } else if (peer->delayed_until_ms == RAFT_NEVER_MS) {
            peer->delayed_until_ms = raft->now_ms + raft->timers.replication_delay_ms;
        }
    }
}

void raft_note_clients(const struct raft *raft, struct raft_peer *peer)
{
    peer->attended_until_ms = raft->now_ms + ATTENDED_MS;
}

void raft_replicate_delayed(struct raft *raft, struct raft_peer *peer)
{
    if (peer->delayed_until_ms != RAFT_NEVER_MS) {
        raft_replicate_to(raft, peer);
    }
}

/* When somebody's entries have waited long enough; RAFT_NEVER_MS: nobody's wait. */
static uint64_t delay_end_ms(const struct raft *raft)
{
    uint64_t end_ms = RAFT_NEVER_MS;
    for (uint32_t i = 0; i < raft->peers_count; i++) {
        uint64_t until_ms = raft->peers[i].delayed_until_ms;
        end_ms = until_ms < end_ms ? until_ms : end_ms;
    }
    return end_ms;
}

/* When the majority that was asked is late, and those whose entries wait are to help;
 * RAFT_NEVER_MS: nobody can, or need not. */
static uint64_t late_commit_ms(const struct raft *raft)
{
    bool can_help = delay_end_ms(raft) != RAFT_NEVER_MS;
    return can_help && raft->commit_index < raft_log_last_index(&raft->log)
               ? raft_patience_end_ms(raft->commit_moved_ms)
               : RAFT_NEVER_MS;
}

uint64_t raft_delayed_deadline_ms(const struct raft *raft)
{
    uint64_t end_ms = delay_end_ms(raft);
    uint64_t late_ms = late_commit_ms(raft);
    return late_ms < end_ms ? late_ms : end_ms;
}

/* The next entry to be committed was not acknowledged in time by those that have it, or this node's
 * own disk is late: two others are then a majority, too. */
static void lose_patience(struct raft *raft)
{
    if (raft->persistence.persisted_index <= raft->commit_index) {
        raft->slow_until_ms = raft->now_ms + SLOW_MS;
    }
    for (uint32_t i = 0; i < raft->peers_count; i++) {
        struct raft_peer *peer = &raft->peers[i];
        if (peer->match_index <= raft->commit_index && peer->next_index > raft->commit_index + 1) {
            raft_note_slow(raft, peer);
        }
    }
    raft_replicate_to_all(raft);
}

void raft_delayed_on_deadline(struct raft *raft)
{
    if (late_commit_ms(raft) <= raft->now_ms) {
        lose_patience(raft);
        return;
    }
    for (uint32_t i = 0; i < raft->peers_count; i++) {
        if (raft->peers[i].delayed_until_ms <= raft->now_ms) {
            raft_replicate_to(raft, &raft->peers[i]);
        }
    }
}
