/* follower_commit.c -- a follower concludes a commit without waiting for the leader's commit index.
 *
 * With two or three voters, the leader and one follower are a majority. The leader sends a follower
 * whose clients wait for an entry a report (RAFT_MESSAGE_DURABLE): "my log is on disk up to this
 * index, and your disk and mine are a majority". The follower commits as much of that as its own
 * disk has. A write through a follower then takes one round trip instead of two.
 *
 * WHY THE ENTRY IS COMMITTED. The follower applies the rule of commit.c to the facts that the
 * leader would have if the follower's acknowledgement had arrived when the report was sent. Let T
 * be the term, i the entry, and C the leader's configuration at that time.
 *   - Both disks have i, and got it before their nodes left T. The leader reports its persisted
 *     index, so a late fsync delays the report. The follower counts only entries that are durable
 *     and match this leader's log, and forgets the report when its term changes. So neither votes
 *     in a later term for a candidate without i.
 *   - Older terms. The leader reports only after it has committed an entry of T. Every entry that
 *     is not committed yet is then of T, and Figure 8 of the paper cannot happen.
 *   - Membership. Only the leader's configuration counts, and only while it is committed. There are
 *     no reports while a change in either direction is uncommitted, which includes a leader that
 *     removes itself. A report may be used after the leader has appended the next configuration.
 *     That entry follows i, so a candidate that has it also has i. A candidate without it needs a
 *     majority of C, and so one of the two disks. Configurations before C elect nobody, because C
 *     is committed.
 *   - Disks. The leader reports only to a voter that counts, on the disk that C records, and the
 *     report names that disk. A replaced disk ignores the report and has no vote. If either disk is
 *     lost later, or is set aside because its log is damaged, the other disk still has i.
 *   - An old image of the follower's disk is recognised only by the acknowledgements that reached a
 *     leader (remember.c). The follower acknowledges before it concludes. If that message is lost
 *     and the disk is then rolled back, only the leader has i, and it can be outvoted.
 *
 * READS. A follower may have answered a client from an entry that its leader does not yet know to
 * be committed. So a read must cover raft_reported_index as of its arrival (read_index.c). A later
 * leader has every concluded entry, and commits it before it serves a read. The reported entries
 * were sent before the read arrived, so their commit takes no longer than the read's own round.
 *
 * A reported entry may never commit, for example when the followers' disks are full. Heartbeats
 * therefore ask a follower with an open report for its persisted index. It cannot have concluded
 * more than that, so its answer to the read's round releases the read. If the follower is silent
 * and no other voter can store the entry, the read has to fail: the write may be acknowledged.
 *
 * A leader that uses leases sends no reports, because its reads would wait for a round trip again.
 *
 * A follower's commit index can thus exceed the leader's, but never the leader's persisted index.
 */
#include "raft/raft_internal.h"

/* ---- Leader ---- */

void raft_use_follower_commits(struct raft *raft, bool are_used)
{
    raft->uses_follower_commits = are_used;
}

static bool is_majority_with(const struct raft *raft, const struct raft_peer *peer)
{
    return raft_configuration_is_committed(raft) && raft_answers_needed(raft) == 1 &&
           peer->recorded_disk_id != 0 && raft_progress_counts(peer);
}

void raft_report_durable(struct raft *raft, struct raft_peer *peer)
{
    if (!raft->uses_follower_commits || raft->lease.is_used || peer->state != RAFT_REPLICATE) {
        return;
    }
    uint64_t index = raft->persistence.persisted_index;
    /* Reads wait for what is reported, so the report covers only what the peer can use. */
    index = index < peer->announce_index ? index : peer->announce_index;
    index = index < peer->next_index ? index : peer->next_index - 1;
    if (index <= raft->commit_index || index <= peer->reported_index ||
        !raft_own_term_is_committed(raft) || !is_majority_with(raft, peer)) {
        return;
    }
    struct raft_message message = {.type = RAFT_MESSAGE_DURABLE, .to = peer->id};
    message.term = raft->hard_state.term;
    message.durable = (struct raft_durable){.index = index, .disk_id = peer->recorded_disk_id};
    raft_send(raft, &message);
    peer->reported_index = index;
}

uint64_t raft_reported_index(const struct raft *raft)
{
    uint64_t index = raft->commit_index;
    for (uint32_t i = 0; i < raft->peers_count; i++) {
        index = raft->peers[i].reported_index > index ? raft->peers[i].reported_index : index;
    }
    return index;
}

bool raft_has_open_report(const struct raft *raft, const struct raft_peer *peer)
{
    return peer->reported_index > raft->commit_index;
}

bool raft_reports_were_unused(const struct raft *raft, uint64_t round)
{
    for (uint32_t i = 0; i < raft->peers_count; i++) {
        const struct raft_peer *peer = &raft->peers[i];
        bool has_answered = peer->read_round >= round && peer->round_persisted_index != 0;
        if (raft_has_open_report(raft, peer) &&
            !(has_answered && peer->round_persisted_index <= raft->commit_index)) {
            return false;
        }
    }
    return true;
}

/* ---- Follower ---- */

void raft_handle_durable(struct raft *raft, const struct raft_message *message)
{
    if (message->from == raft->leader && message->durable.disk_id == raft->disk_id &&
        message->durable.index > raft->leader_durable_index) {
        raft->leader_durable_index = message->durable.index;
    }
}

void raft_conclude_commit(struct raft *raft)
{
    uint64_t index = raft->leader_durable_index;
    /* A report can overtake its entries. Waiting for all of them also means that this log has every
     * entry that the leader has committed, such as a SKIP of an earlier command. */
    if (index > raft->verified_index) {
        return;
    }
    index = index < raft->persistence.persisted_index ? index : raft->persistence.persisted_index;
    if (index > raft->commit_index) {
        raft->concluded_count += index - raft->commit_index;
        raft_commit_to(raft, index);
    }
}
