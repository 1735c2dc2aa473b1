/* copies.c -- see copies.h. */
#include "replica/members/copies.h"

#include <string.h>

#include "base/level.h"
#include "replica/replica_internal.h"
#include "replica/settings/settings.h"

enum { RENEW_MS = 200, SUBSCRIPTION_MS = 1000 };

/* As the leader knows it, without one member. */
static struct peer_progress progress_without(const struct replica *replica, uint64_t id)
{
    struct raft_progress rows[LIMIT_MEMBERS];
    uint32_t count = replica_get_progress(replica, rows, LIMIT_MEMBERS);
    struct peer_progress progress = {.term = replica->status.term};
    for (uint32_t i = 0; i < count; i++) {
        if (rows[i].id != id) {
            progress.indexes[progress.count++] = rows[i].match_index;
        }
    }
    if (id != replica->self && progress.count < LIMIT_MEMBERS) {
        progress.indexes[progress.count++] = replica->status.persisted_index;
    }
    return progress;
}

static uint32_t count_with(const struct peer_progress *progress, uint64_t index)
{
    uint32_t count = 0;
    for (uint64_t i = 0; i < progress->count; i++) {
        count += progress->indexes[i] >= index;
    }
    return count;
}

/* A committed entry is on a majority of the voters, of which this node may be one. */
static uint32_t count_by_commit(const struct replica *replica)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    uint32_t voters = 0;
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        voters += configuration->members[i].role == RAFT_VOTER;
    }
    return voters / 2 + (voters > 0 && !replica->status.is_voter);
}

uint32_t copies_count(const struct replica *replica, uint64_t index)
{
    if (replica->status.role == RAFT_LEADER) {
        struct peer_progress progress = progress_without(replica, replica->self);
        return count_with(&progress, index);
    }
    /* The log of an earlier term's leader may have had another entry at that index. */
    const struct copies *copies = replica->copies;
    bool is_current =
        copies->report.term == replica->status.term && replica->now_ms < copies->report_until_ms;
    uint32_t reported = is_current ? count_with(&copies->report, index) : 0;
    uint32_t committed = count_by_commit(replica);
    return reported > committed ? reported : committed;
}

static bool needs_subscription(const struct replica *replica)
{
    const struct copies *copies = replica->copies;
    const struct raft_status *status = &replica->status;
    return status->role != RAFT_LEADER && status->leader != RAFT_ID_NONE &&
           settings_level_of(replica, status->leader) >= LEVEL_FOLLOWER_WAIT &&
           (copies->subscribed_term != status->term || replica->now_ms >= copies->renew_at_ms);
}

/* Clients are also served after a turn has sent its messages, so the next turn sends this one. */
void copies_watch(struct replica *replica)
{
    if (needs_subscription(replica)) {
        replica->copies->is_watched = true;
        replica->has_new_requests = true;
    }
}

static void ask_leader(struct replica *replica)
{
    replica->copies->subscribed_term = replica->status.term;
    replica->copies->renew_at_ms = replica->now_ms + RENEW_MS;
    struct peer_message message = {
        .type = PEER_MESSAGE_PROGRESS_WANTED, .from = replica->self, .to = replica->status.leader};
    message.progress_wanted = replica->status.term;
    outbox_add_message(&replica->outbox, &message);
}

/* A renewal forgets what was sent, so that a lost report is sent again. */
static void subscribe(struct replica *replica, uint64_t id)
{
    struct copies *copies = replica->copies;
    uint32_t i = 0;
    while (i < copies->subscribers_count && copies->subscribers[i].id != id) {
        i++;
    }
    if (i < LIMIT_MEMBERS) {
        copies->subscribers_count += i == copies->subscribers_count;
        copies->subscribers[i] =
            (struct copies_subscriber){.id = id, .until_ms = replica->now_ms + SUBSCRIPTION_MS};
    }
}

void copies_on_message(struct replica *replica, const struct peer_message *message)
{
    if (message->type == PEER_MESSAGE_PROGRESS_WANTED) {
        if (message->progress_wanted == replica->status.term) {
            subscribe(replica, message->from);
        }
    } else if (message->progress.term == replica->status.term) {
        replica->copies->report = message->progress;
        replica->copies->report_until_ms = replica->now_ms + SUBSCRIPTION_MS;
    }
}

void copies_turn(struct replica *replica)
{
    struct copies *copies = replica->copies;
    if (copies->is_watched && needs_subscription(replica)) {
        ask_leader(replica);
    }
    copies->is_watched = false;
    for (uint32_t i = copies->subscribers_count; i-- > 0;) {
        struct copies_subscriber *subscriber = &copies->subscribers[i];
        if (replica->status.role != RAFT_LEADER || replica->now_ms >= subscriber->until_ms) {
            *subscriber = copies->subscribers[--copies->subscribers_count];
            continue;
        }
        struct peer_message message = {
            .type = PEER_MESSAGE_PROGRESS, .from = replica->self, .to = subscriber->id};
        message.progress = progress_without(replica, subscriber->id);
        if (memcmp(&message.progress, &subscriber->sent, sizeof(subscriber->sent)) != 0) {
            subscriber->sent = message.progress;
            outbox_add_message(&replica->outbox, &message);
        }
    }
}
