/* identity_standing.c -- decides whether this group may serve, and begins new generations. */
#include "replica/shard/shards_internal.h"

#include "base/level.h"
#include "base/logger.h"
#include "base/min_max.h"

/* A starting node waits this long for a shard that does not answer. */
enum { START_MS = 1000 };

enum shard_rejection shard_identity_rejection(const struct replica *replica)
{
    return replica->shards->identity.rejection;
}

bool shard_identity_is_confirmed(const struct replica *replica)
{
    return !replica->shards->identity.is_unconfirmed;
}

bool shard_identity_holds_commands(const struct replica *replica)
{
    const struct shard_identity *identity = &replica->shards->identity;
    /* After a logged rejection, applying a command refuses it. */
    return identity->is_unconfirmed ? identity->logged.rejection == REJECTION_NONE
                                    : !identity->has_started && !replica->status.own_term_committed;
}

static bool has_other_shards(const struct replica *replica)
{
    return replica->shards->state.standing == SHARD_MEMBER && replica->shards->shards_count > 1 &&
           !replica->shards->is_restoring;
}

/* ---- Copies at other addresses ---- */

void shard_identity_locate(struct replica *replica, uint64_t directory, bool is_relocated)
{
    replica->shards->identity.directory = directory;
    /* Restored shards are a new cluster, so there is no original that they could be a copy of. */
    replica->shards->identity.is_relocated = is_relocated && !replica->shards->is_restoring;
    identity_review(replica);
}

static bool may_be_copy(const struct replica *replica)
{
    const struct shard_identity *identity = &replica->shards->identity;
    if (!identity->is_relocated ||
        (identity->directory != 0 && identity->directory == identity->logged.directory)) {
        return false;
    }
    const struct raft_configuration *configuration = replica_configuration(replica);
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        const struct raft_member *member = &configuration->members[i];
        const struct peer_node_info *info = replica_peer_info(replica, member->id);
        if (member->role == RAFT_VOTER && info != NULL &&
            strcmp(info->raft_address, member->raft_address) == 0) {
            return false;
        }
    }
    return true;
}

bool shard_identity_keeps_addresses(const struct replica *replica)
{
    /* Before it has applied its log, a node does not know whether there are other shards. */
    return may_be_copy(replica) &&
           (has_other_shards(replica) || replica->applied_term != replica->status.term);
}

/* ---- What other shards know ---- */

static bool has_entry(const struct replica *replica, const struct generation_position *position)
{
    const struct raft_status *status = &replica->status;
    if (position->index > status->last_index) {
        return false;
    }
    return position->index < status->first_index ||
           raft_entry_at(replica->raft, position->index)->term == position->term;
}

/* What follows if this node lacks a position although it is not behind. */
static enum shard_rejection compare(const struct replica *replica,
                                    const struct generation_position *position)
{
    if (position->generation.number == 0) {
        return REJECTION_NONE;
    }
    const struct shard_generation own = identity_own(replica);
    if (shard_generation_equals(&position->generation, &own)) {
        return has_entry(replica, position) ? REJECTION_NONE : REJECTION_ROLLED_BACK;
    }
    return position->generation.number < identity_own_number(replica) ? REJECTION_NONE
                                                                      : REJECTION_REPLACED;
}

void identity_note_position(struct replica *replica, const struct generation_position *position)
{
    struct shard_identity *identity = &replica->shards->identity;
    enum shard_rejection rejection = compare(replica, position);
    /* A running follower is usually a few entries behind. */
    bool is_lag = rejection == REJECTION_ROLLED_BACK && identity->has_started &&
                  replica->status.role != RAFT_LEADER;
    uint64_t number = identity->missing.generation.number;
    if (rejection != REJECTION_NONE && !is_lag &&
        (position->generation.number > number ||
         (position->generation.number == number && position->index > identity->missing.index))) {
        identity->missing = *position;
    }
}

/* ---- The verdict ---- */

static bool has_lost_data(const struct shards *shards)
{
    const struct shard_id *cluster = &shards->identity.expecting_cluster;
    return !shard_id_is_zero(cluster) && !shard_id_equals(cluster, &shards->state.cluster) &&
           !shard_id_equals(cluster, &shards->identity.logged.left_cluster);
}

/* Those that a node knows without its leader. */
static enum shard_rejection find_rejection(const struct replica *replica)
{
    const struct shard_identity *identity = &replica->shards->identity;
    const struct shard_generation own = identity_own(replica);
    if (identity->logged.rejection != REJECTION_NONE) {
        return identity->logged.rejection;
    }
    if (identity->is_replaced) {
        return REJECTION_REPLACED;
    }
    if (has_other_shards(replica) && may_be_copy(replica)) {
        return REJECTION_RELOCATED;
    }
    if (identity->missing.generation.number != 0 &&
        !shard_id_equals(&identity->missing.generation.group, &own.group)) {
        return REJECTION_REPLACED;
    }
    return has_lost_data(replica->shards) ? REJECTION_LOST_DATA : REJECTION_NONE;
}

void identity_review(struct replica *replica)
{
    struct shard_identity *identity = &replica->shards->identity;
    if (compare(replica, &identity->missing) == REJECTION_NONE) {
        identity->missing.generation.number = 0;
    }
    identity->has_started |=
        identity->inquiry.has_begun && replica->now_ms >= identity->inquiry.begun_ms + START_MS;
    enum shard_rejection rejection = find_rejection(replica);
    if (rejection != identity->rejection) {
        identity->rejection = rejection;
        replica->shards->losses++;
        if (rejection == REJECTION_NONE) {
            logger_log(LOGGER_NOTICE, "this node is admitted, and serves again");
        } else {
            logger_log(rejection == REJECTION_UNOPENED ? LOGGER_NOTICE : LOGGER_ERROR,
                       "serving nothing: %s", shard_rejection_text(rejection));
        }
    }
    identity->is_unconfirmed = rejection != REJECTION_NONE ||
                               identity->missing.generation.number != 0 ||
                               (has_other_shards(replica) &&
                                (identity_is_recovered(replica) ||
                                 (!identity->has_started && !identity_has_all_answers(replica))));
}

bool identity_may_send(const struct replica *replica, const struct shard_message *message)
{
    const struct shard_identity *identity = &replica->shards->identity;
    enum shard_message_type type = message->type;
    if (identity->rejection != REJECTION_NONE) {
        return type == SHARD_MESSAGE_INQUIRY || type == SHARD_MESSAGE_ADMIT ||
               (type == SHARD_MESSAGE_RECORD && message->hops > 0);
    }
    /* These take effect even if the answers go to the original of a clone. */
    bool is_request = type == SHARD_MESSAGE_STEP || type == SHARD_MESSAGE_DEFINE ||
                      type == SHARD_MESSAGE_CALLS || type == SHARD_MESSAGE_FOLLOW ||
                      type == SHARD_MESSAGE_MAIL;
    bool affects_others = type == SHARD_MESSAGE_STATUS || type == SHARD_MESSAGE_PUBLISH ||
                          (is_request && message->to != replica->shards->state.number);
    return identity->is_reachable || !affects_others || !has_other_shards(replica);
}

/* ---- The leader ---- */

static bool may_log(const struct replica *replica)
{
    return shards_leads_group(replica) && keyspace_level(replica->keyspace) >= LEVEL_GENERATIONS;
}

static bool is_inquiry_over(struct replica *replica)
{
    uint64_t end_ms = replica->shards->identity.inquiry.begun_ms + SHARD_INQUIRY_MS;
    return replica->now_ms >= end_ms || !has_other_shards(replica);
}

static void log_generation(struct replica *replica)
{
    struct shard_generation own = identity_own(replica);
    own.number = identity_own_number(replica);
    identity_log_own(replica, &own);
}

/* A leader has every committed entry, unless it is deposed, and then its proposal never commits. */
static void lead(struct replica *replica)
{
    const struct shard_identity *identity = &replica->shards->identity;
    enum shard_rejection rejection = identity->is_replaced ? REJECTION_REPLACED
                                     : has_lost_data(replica->shards)
                                         ? REJECTION_LOST_DATA
                                         : compare(replica, &identity->missing);
    if (identity->logged.rejection != REJECTION_NONE ||
        identity->rejection == REJECTION_RELOCATED) {
        return;
    }
    if (rejection != REJECTION_NONE) {
        identity_log_rejection(replica, rejection);
    } else if (!has_other_shards(replica)) {
        return;
    } else if (identity_is_recovered(replica)) {
        if (identity->inquiry.has_found_original) {
            identity_log_rejection(replica, REJECTION_ORIGINAL_LIVES);
        } else if (is_inquiry_over(replica)) {
            log_generation(replica);
        }
    } else if (!identity->is_unconfirmed) {
        if (identity->logged.own.number == 0 ||
            (identity->is_reachable && identity->logged.directory != identity->directory)) {
            log_generation(replica);
        }
        identity_log_others(replica);
    }
}

void identity_turn(struct replica *replica)
{
    struct shard_identity *identity = &replica->shards->identity;
    if (replica->shards->catalog == NULL && identity->has_started && !identity->is_unconfirmed &&
        identity->logged.rejection == REJECTION_NONE) {
        return;
    }
    identity_review(replica);
    /* Shards that it learns of from now on must not interrupt its service. */
    identity->has_started |= !identity->is_unconfirmed && replica->status.leader != RAFT_ID_NONE &&
                             replica->applied_term == replica->status.term;
    if (has_other_shards(replica)) {
        bool seeks = identity_is_recovered(replica) && identity->rejection == REJECTION_NONE;
        if (!identity->inquiry.has_begun || (seeks && !identity->inquiry.seeks_original)) {
            identity_begin_inquiry(replica, seeks);
        }
        identity_inquiry_turn(replica);
    }
    if (may_log(replica)) {
        lead(replica);
    }
}

/* ---- Admission ---- */

void shard_identity_begin_admission(struct replica *replica)
{
    identity_begin_inquiry(replica, true);
}

const char *shard_identity_admit(struct replica *replica, bool is_forced)
{
    struct shard_identity *identity = &replica->shards->identity;
    const struct peer_node_info *leader = replica_peer_info(replica, replica->status.leader);
    if (identity->rejection == REJECTION_UNOPENED) {
        return "ERR these nodes are replacing a lost shard. Run quorumctl shard replace again to "
               "complete that";
    }
    if (identity->is_replaced) {
        return "ERR quorumctl shard replace has given this shard to other nodes, so these can "
               "never "
               "serve again. Stop them";
    }
    if (identity->rejection == REJECTION_LOST_DATA && !is_forced) {
        return "ERR these nodes lack the shard's data, and cannot take its place without quorumctl "
               "shard replace. With FORCE (--force) they serve as a separate cluster, without the "
               "other shards' keys";
    }
    if (identity->rejection == REJECTION_NONE || leader == NULL || !is_inquiry_over(replica) ||
        replica->now_ms < identity->resend_ms) {
        return NULL;
    }
    if (identity->inquiry.has_found_original && !is_forced) {
        return "ERR this shard is running on other nodes. Stop those first, or use FORCE (--force) "
               "to replace them and lose their writes";
    }
    if (keyspace_level(replica->keyspace) < LEVEL_GENERATIONS) {
        return "ERR this needs feature level 5. Start all nodes of this shard with this version";
    }
    struct buf *body = &replica->shards->body;
    buf_clear(body);
    bytes_put_u64(body, identity->missing.generation.number);
    identity->resend_ms = replica->now_ms + SHARD_RESEND_MS;
    shard_send_begin(replica, SHARD_MESSAGE_ADMIT, replica->shards->state.number, buf_slice(body));
    if (identity->is_relocated) { /* the log has the original's address */
        shard_send_to(replica, leader->raft_address);
    } else {
        shard_send_to_leader(replica, replica->shards->state.number, 0);
    }
    return NULL;
}

void identity_receive_admission(struct replica *replica, const struct shard_message *message)
{
    const struct shard_identity *identity = &replica->shards->identity;
    struct shard_generation next = identity_own(replica);
    struct bytes_reader reader = bytes_reader_of(message->body);
    uint64_t highest = max_u64(bytes_get_u64(&reader), identity->missing.generation.number);
    /* A repeated request still names the former generation. */
    if (may_log(replica) && identity->rejection != REJECTION_NONE &&
        shard_generation_equals(&message->position.generation, &next)) {
        next.number = max_u64(highest, identity_own_number(replica)) + 1;
        next.nonce = prng_next(&replica->prng) | 1;
        identity_log_own(replica, &next);
    }
}
