/* shard_join.c -- a cluster that has the option shard-of becomes a shard.
 *
 * Its nodes send JOIN to that address, from where it is passed on to the leader of shard 0. That
 * leader registers the shard and sends it the catalog, whose entry makes it a member. Until then
 * the nodes refuse keys, so that the new shard stays empty.
 *
 * Restored shards claim their numbers in the same way. They refuse keys until their catalog shows
 * that all have done so, because until then any of them may turn out to be a second copy.
 */
#include "replica/shard/shards_internal.h"

#include "base/level.h"
#include "base/logger.h"
#include "replica/settings/access.h"
#include "replica/settings/settings.h"

static const char *const problems[SHARD_REFUSALS] = {
    [SHARD_REFUSAL_SELF] = "that address belongs to this cluster itself. Give the Raft address of "
                           "a node of the cluster that is to grow, or remove the option",
    [SHARD_REFUSAL_OTHER_CLUSTER] =
        "this is already a shard of another cluster. Correct the address, or start these nodes "
        "with empty data directories. Restored shards must come from the same backup, with the "
        "same number of shards",
    [SHARD_REFUSAL_LEVEL] = "some nodes of that cluster run an older version of Quorum, or have a "
                            "max-feature-level below 4. Upgrade them, or raise that option",
    [SHARD_REFUSAL_FULL] = "that cluster already has the most shards that Quorum supports",
    [SHARD_REFUSAL_HAS_DATA] =
        "this cluster already has keys, and a new shard must be empty. Start it with empty data "
        "directories, and copy the keys with quorumctl import; or remove the option",
    [SHARD_REFUSAL_TAKEN] =
        "that cluster no longer has this shard, or has other nodes under its number. If the shard "
        "was restored twice, stop these nodes and delete their data",
    [SHARD_REFUSAL_ADDRESS] =
        "that cluster already has a shard at this address, whose data these nodes do not have. "
        "Start them with that data. If it is lost, run quorumctl shard replace; a shard that "
        "owned no slots only needs quorumctl shard remove",
    [SHARD_REFUSAL_PASSWORD] = "that cluster has requirepass, and this node has none, so it would "
                               "let anybody in. Set requirepass on every node of this shard",
};

static const char stale_first[] =
    "the other shards follow another copy of shard 0, so this restored shard is out of date. "
    "To restore one shard of a running cluster, start it with empty data directories, and run "
    "quorumctl shard replace";

static const char held_back[] =
    "some nodes of this new shard have a max-feature-level below 4, or run an older version of "
    "Quorum. Raise that option, or upgrade them";

static bool is_held_back(const struct replica *replica)
{
    if (keyspace_level(replica->keyspace) >= LEVEL_SHARDS || !shard_join_is_pending(replica)) {
        return false;
    }
    const struct raft_configuration *configuration = replica_configuration(replica);
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        uint32_t level = settings_level_of(replica, configuration->members[i].id);
        if (level != 0 && level < LEVEL_SHARDS) {
            return true;
        }
    }
    return false;
}

const char *shards_join_problem(const struct replica *replica)
{
    const struct shards *shards = replica->shards;
    enum shard_refusal refusal = shards->join.refusal;
    bool is_alone = shards->state.standing == SHARD_ALONE;
    if (shards->identity.rejection != REJECTION_NONE) {
        return shard_rejection_text(shards->identity.rejection);
    }
    if (shards->join.is_disowned && shards->is_restoring) {
        return stale_first;
    }
    /* A refusal for the other cluster's level is not withdrawn while this one is held back. */
    if (shards->join.is_held_back &&
        (refusal == SHARD_REFUSAL_NONE || refusal == SHARD_REFUSAL_LEVEL)) {
        return held_back;
    }
    /* A follower is not told when such a refusal ends. */
    bool is_over =
        !is_alone && (refusal == SHARD_REFUSAL_ADDRESS || refusal == SHARD_REFUSAL_PASSWORD ||
                      refusal == SHARD_REFUSAL_LEVEL);
    return is_over ? NULL : problems[refusal];
}

static void log_problem(const struct replica *replica, const char *problem)
{
    logger_log(LOGGER_ERROR, "cannot become a shard of %s (shard-of): %s",
               replica->options.shard_of, problem);
}

static void note_held_back(struct replica *replica)
{
    struct shard_join *join = &replica->shards->join;
    bool was_held_back = join->is_held_back;
    join->is_held_back = is_held_back(replica);
    if (join->is_held_back && !was_held_back) {
        log_problem(replica, held_back);
    }
}

static void note_refusal(struct replica *replica, enum shard_refusal refusal)
{
    struct shard_join *join = &replica->shards->join;
    if (refusal != join->refusal && refusal != SHARD_REFUSAL_NONE) {
        log_problem(replica, problems[refusal]);
    }
    join->refusal = refusal;
}

bool shard_join_has_keys(const struct replica *replica)
{
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        if (keyspace_keys_count(replica->keyspace, i) > 0) {
            return true;
        }
    }
    return false;
}

/* A cluster that has keys, or that names itself, goes on serving as it did without the option. */
bool shard_join_is_pending(const struct replica *replica)
{
    enum shard_refusal refusal = replica->shards->join.refusal;
    return replica->options.shard_of[0] != '\0' && replica->shards->state.standing == SHARD_ALONE &&
           refusal != SHARD_REFUSAL_SELF && refusal != SHARD_REFUSAL_HAS_DATA &&
           !shard_join_has_keys(replica);
}

bool shard_join_refuses_keys(const struct replica *replica)
{
    const struct shards *shards = replica->shards;
    return shards->identity.rejection != REJECTION_NONE || shards->is_restoring ||
           shard_join_is_pending(replica);
}

/* ---- A node that is not the shard that others expect ---- */

/* A follower may only be behind its log, so it leaves the error message to its leader. */
static void note_disowned(struct replica *replica)
{
    struct shard_join *join = &replica->shards->join;
    bool is_new = !join->is_disowned;
    join->is_disowned = true;
    if (is_new && replica->status.role == RAFT_LEADER) {
        logger_log(LOGGER_ERROR, "%s", shards_join_problem(replica));
    }
}

bool shard_join_check_sender(struct replica *replica, const struct shard_message *message)
{
    const struct shards *shards = replica->shards;
    bool is_alone = shards->state.standing == SHARD_ALONE;
    struct shard_id first = is_alone ? shards_own_id(replica) : shards_first_id(replica);
    if (shard_id_is_zero(&message->first) || shard_id_is_zero(&first) ||
        shard_id_equals(&message->first, &first)) {
        return true;
    }
    bool is_current = replica->applied_term == replica->status.term && !replica->is_state_missing;
    bool is_stale_copy =
        shards->is_restoring && shard_id_equals(&shards->state.cluster, &message->cluster);
    if (is_current && is_stale_copy) {
        note_disowned(replica);
    }
    return is_alone;
}

/* ---- The new shard ---- */

/* Only a leader knows that its cluster is empty, so only a leader sends the roster. */
static void send_join(struct replica *replica)
{
    struct buf *body = &replica->shards->body;
    buf_clear(body);
    if (shards_is_leading(replica)) {
        struct shard_status status;
        shards_own_status(replica, &status);
        shard_roster_encode(&status.roster, body);
        shard_roster_deinit(&status.roster);
    }
    shard_send_begin(replica, SHARD_MESSAGE_JOIN, SHARD_FIRST, buf_slice(body));
    shard_send_to(replica, replica->options.shard_of);
}

/* A member asks too. That checks the option, and finds shard 0 after a restore. */
void shard_join_turn(struct replica *replica)
{
    struct shard_join *join = &replica->shards->join;
    enum shard_standing standing = replica->shards->state.standing;
    bool is_final = join->refusal == SHARD_REFUSAL_SELF || join->refusal == SHARD_REFUSAL_HAS_DATA;
    note_held_back(replica);
    if (is_final || standing == SHARD_REMOVED || replica->applied_index == 0 ||
        (standing == SHARD_MEMBER && (join->is_confirmed || !shards_is_leading(replica)))) {
        return;
    }
    if (standing == SHARD_ALONE && shard_join_has_keys(replica)) {
        note_refusal(replica, SHARD_REFUSAL_HAS_DATA);
        return;
    }
    if (replica->now_ms >= join->due_ms) {
        const struct shards *shards = replica->shards;
        bool is_new = standing == SHARD_ALONE ||
                      shard_id_is_zero(&shards->catalog->shards[shards->state.number].id);
        bool is_urgent = is_new && join->refusal == SHARD_REFUSAL_NONE;
        join->due_ms = replica->now_ms + (is_urgent ? SHARD_RESEND_MS : SHARD_RETRY_MS);
        send_join(replica);
    }
    shards_wake_at(replica, join->due_ms);
}

/* After a start, shard 0 sends no catalog until some message has reached it. A JOIN cannot, if
 * shard-of names a shard that was removed since this one registered. */
void shard_join_take_ask(struct replica *replica, const struct shard_message *message)
{
    if (shard_join_is_pending(replica) && message->from == SHARD_FIRST &&
        !shard_id_is_zero(&message->cluster)) {
        shard_send_begin(replica, SHARD_MESSAGE_ASK, SHARD_FIRST, slice_of(NULL, 0));
        shard_send_to(replica, message->address);
    }
}

void shard_join_refused(struct replica *replica, const struct shard_message *message)
{
    struct bytes_reader reader = bytes_reader_of(message->body);
    enum shard_refusal refusal = (enum shard_refusal)shard_number_decode(&reader, SHARD_REFUSALS);
    if (!reader.bad && replica->options.shard_of[0] != '\0') {
        note_refusal(replica, refusal);
        replica->shards->join.is_confirmed = refusal == SHARD_REFUSAL_NONE;
    }
}

/* ---- The cluster that grows ---- */

static void answer(struct replica *replica, const struct shard_message *join,
                   enum shard_refusal refusal)
{
    const uint8_t body = (uint8_t)refusal;
    shard_send_begin(replica, SHARD_MESSAGE_REFUSAL, join->from, slice_of(&body, 1));
    shard_send_to(replica, join->address);
}

static bool has_known_address(const struct replica *replica, const struct shard_roster *roster)
{
    const struct shard_catalog *catalog = replica->shards->catalog;
    for (uint32_t shard = 0; catalog != NULL && shard < LIMIT_SHARDS; shard++) {
        const struct shard_roster *known = &catalog->shards[shard].roster;
        for (uint32_t i = 0; i < known->count * roster->count; i++) {
            if (strcmp(known->nodes[i / roster->count].raft_address,
                       roster->nodes[i % roster->count].raft_address) == 0) {
                return true;
            }
        }
    }
    return false;
}

static void take(struct replica *replica, const struct shard_message *join,
                 const struct shard_roster *roster)
{
    const struct shard_catalog *catalog = replica->shards->catalog;
    uint32_t shard = catalog == NULL ? SHARD_NONE : shard_catalog_find(catalog, &join->sender);
    if (catalog != NULL && shard_catalog_find_replaced(catalog, &join->sender) != SHARD_NONE) {
        return; /* quorumctl shard replace is about to make it a shard */
    }
    if (shard != SHARD_NONE && shard_roster_equals(&catalog->shards[shard].roster, roster)) {
        answer(replica, join, SHARD_REFUSAL_NONE);
    } else if (shard != SHARD_NONE) {
        catalog_drive_record(replica, (struct shard_step){.type = STEP_ROSTER, .shard = shard},
                             &join->sender, roster);
    } else if (shard_id_is_zero(&join->cluster) && catalog != NULL &&
               shard_catalog_count(catalog) == LIMIT_SHARDS) {
        answer(replica, join, SHARD_REFUSAL_FULL);
    } else if (shard_id_is_zero(&join->cluster) && has_known_address(replica, roster)) {
        answer(replica, join, SHARD_REFUSAL_ADDRESS);
    } else if (shard_id_is_zero(&join->cluster)) {
        catalog_drive_record(replica, (struct shard_step){.type = STEP_REGISTER}, &join->sender,
                             roster);
    } else if (catalog != NULL && catalog->shards[join->from].exists &&
               shard_id_is_zero(&catalog->shards[join->from].id)) {
        catalog_drive_record(replica, (struct shard_step){.type = STEP_ROSTER, .shard = join->from},
                             &join->sender, roster);
    } else {
        answer(replica, join, SHARD_REFUSAL_TAKEN);
    }
}

static void receive_as_first_leader(struct replica *replica, const struct shard_message *join)
{
    struct bytes_reader reader = bytes_reader_of(join->body);
    struct shard_roster roster = {.count = 0};
    uint32_t level = 0;
    shard_roster_decode(&reader, &roster);
    if (keyspace_level(replica->keyspace) < LEVEL_SHARDS &&
        settings_find_behind(replica, &level) != RAFT_ID_NONE) {
        answer(replica, join, SHARD_REFUSAL_LEVEL);
    } else if (shard_id_is_zero(&join->cluster) && !join->has_password &&
               replica->access->cluster.rules.has_password) {
        answer(replica, join, SHARD_REFUSAL_PASSWORD);
    } else if (roster.count > 0 && shards_is_leading(replica)) {
        take(replica, join, &roster);
    }
    shard_roster_deinit(&roster);
}

/* Such a leader cannot be asked, so its follower must tell the new shard what is wrong. */
static bool has_older_leader(const struct replica *replica)
{
    uint32_t level = settings_level_of(replica, replica->status.leader);
    return keyspace_level(replica->keyspace) < LEVEL_SHARDS && level != 0 && level < LEVEL_SHARDS;
}

void shard_join_receive(struct replica *replica, const struct shard_message *message)
{
    const struct shard_state *state = &replica->shards->state;
    struct shard_id own = shards_own_id(replica);
    bool is_shard = !shard_id_is_zero(&message->cluster);
    if (shard_id_equals(&own, &message->sender)) {
        answer(replica, message, is_shard ? SHARD_REFUSAL_NONE : SHARD_REFUSAL_SELF);
    } else if ((state->standing == SHARD_ALONE && shard_join_refuses_keys(replica)) ||
               state->standing == SHARD_REMOVED || replica->status.leader == RAFT_ID_NONE) {
        return; /* the sender tries again */
    } else if (state->number == SHARD_FIRST && replica->status.role == RAFT_LEADER) {
        if (is_shard && (!shard_id_equals(&state->cluster, &message->cluster) ||
                         !shard_join_check_sender(replica, message))) {
            if (shards_is_leading(replica)) {
                answer(replica, message, SHARD_REFUSAL_OTHER_CLUSTER);
            }
            return;
        }
        receive_as_first_leader(replica, message);
    } else if (has_older_leader(replica)) {
        answer(replica, message, SHARD_REFUSAL_LEVEL);
    } else if (shards_replacement(replica, SHARD_FIRST).is_pending) {
        return; /* the new nodes of shard 0 would get their own request, and stop waiting */
    } else if (shard_send_begin_relay(replica, message)) {
        shard_send_to_leader(replica, SHARD_FIRST, replica->shards->join.relays++);
    }
}
