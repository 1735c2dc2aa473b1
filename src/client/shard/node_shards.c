/* node_shards.c -- the commands that describe a sharded cluster, and those that change it. */
#include <stdio.h>

#include "client/node_commands.h"

#include "base/level.h"
#include "base/number.h"
#include "client/executor_internal.h"
#include "replica/call/lock_report.h"
#include "replica/resources/disk_stall.h"
#include "replica/shard/shard_identity.h"
#include "replica/shard/shards.h"

/* ---- QUORUM SHARDS ---- */

static void put_number(struct reply *reply, const char *name, uint64_t number)
{
    reply_bulk_string(reply, name);
    reply_integer(reply, (int64_t)number);
}

/* Without a text, the value is nil. */
static void put_text(struct reply *reply, const char *name, const char *text)
{
    reply_bulk_string(reply, name);
    if (text == NULL || text[0] == '\0') {
        reply_null(reply);
    } else {
        reply_bulk_string(reply, text);
    }
}

/* Two fields. */
static void put_slots(struct reply *reply, const struct slot_set *slots)
{
    struct buf text = {0};
    slot_set_format(slots, ',', &text);
    reply_bulk_string(reply, "slots");
    reply_bulk(reply, buf_slice(&text));
    put_number(reply, "slots-count", slot_set_count(slots));
    buf_deinit(&text);
}

static void put_nodes(struct reply *reply, const struct shard_status *status)
{
    reply_bulk_string(reply, "nodes");
    reply_array(reply, status->roster.count);
    for (uint32_t i = 0; i < status->roster.count; i++) {
        const struct shard_node *node = &status->roster.nodes[i];
        reply_map(reply, 8);
        put_text(reply, "id", node->name);
        put_text(reply, "role",
                 node->id == status->leader ? "leader"
                 : node->role == RAFT_VOTER ? "follower"
                                            : "learner");
        put_number(reply, "serving", status->serving >> i & 1);
        put_text(reply, "raft", node->raft_address);
        put_text(reply, "redis", node->redis_address);
        put_number(reply, "tls-port", node->tls_port);
        put_text(reply, "http", node->http_address);
        put_text(reply, "zone", node->zone);
    }
}

static void put_if_known(struct reply *reply, const char *name, bool is_known, uint64_t number)
{
    if (is_known) {
        put_number(reply, name, number);
    } else {
        put_text(reply, name, NULL);
    }
}

/* Two fields. seems_unused: the shard's last move has not taken slots from it. */
static void put_drain(struct session *session, uint32_t number, bool is_empty, bool seems_unused)
{
    const struct shard_catalog *catalog = shards_catalog(session->executor->replica);
    enum catalog_drain drain =
        catalog == NULL ? CATALOG_DRAIN_UNKNOWN : catalog->shards[number].drain;
    bool is_known = drain != CATALOG_DRAIN_UNKNOWN;
    put_number(&session->reply, "new",
               is_empty && (is_known ? drain == CATALOG_DRAIN_NO : seems_unused));
    put_if_known(&session->reply, "drained", is_known, drain == CATALOG_DRAIN_YES);
}

/* own: the status of this node's shard, or NULL for another one. */
static void put_shard(struct session *session, uint32_t number, const struct shard_status *own)
{
    const struct replica *replica = session->executor->replica;
    struct reply *reply = &session->reply;
    const struct shard_status *status = own != NULL ? own : shards_status(replica, number);
    struct shard_status unheard = {.term = 0};
    struct slot_set slots;
    if (status == NULL) {
        unheard.roster = *shards_roster(replica, number);
        status = &unheard;
    }
    shards_slots_of(replica, number, &slots);
    reply_map(reply, 20);
    put_number(reply, "shard", number);
    put_number(reply, "online",
               own != NULL ? own->leader != RAFT_ID_NONE
                           : shards_silent_ms(replica, number) <= SHARD_SILENT_MS_MAX);
    put_slots(reply, &slots);
    put_number(reply, "keys", status->keys);
    put_number(reply, "memory", status->memory_bytes);
    put_number(reply, "memory-limit", status->memory_limit_bytes);
    put_number(reply, "operations", status->operations);
    put_number(reply, "purging", status->is_purging);
    put_number(reply, "conflict", status->has_conflict);
    put_number(reply, "term", status->term);
    put_number(reply, "catalog-version", status->catalog_version);
    put_nodes(reply, status);
    put_number(reply, "generation", shard_identity_generation(replica, number));
    put_drain(session, number, slot_set_count(&slots) == 0,
              status != &unheard && status->move.phase != MOVE_RELEASED);
    put_number(reply, "replacing", shards_replacement(replica, number).is_pending);
    put_number(reply, "silent-ms",
               own != NULL || status == &unheard ? 0 : shards_silent_ms(replica, number));
    put_if_known(reply, "archives", status->knows_archives, status->archives);
    put_if_known(reply, "archive-lag-ms", status->knows_archives, status->archive_lag_ms);
}

/* source: its last status, or NULL. */
static void put_move(struct reply *reply, const struct catalog_move *move,
                     const struct shard_status *source)
{
    bool has_begun = !move->has_ended && source != NULL && source->move.number == move->number;
    reply_map(reply, 10);
    put_number(reply, "move", move->number);
    put_number(reply, "from", move->from);
    put_number(reply, "to", move->to);
    put_slots(reply, &move->slots);
    put_text(reply, "phase",
             move->has_ended ? "ended"
                             : move_phase_name(has_begun ? source->move.phase : MOVE_NONE));
    put_number(reply, "keys", has_begun ? source->move_keys : 0);
    put_number(reply, "keys-sent", has_begun ? source->move_keys_sent : 0);
    put_text(reply, "outcome", move->has_ended ? move_outcome_name(move->outcome) : NULL);
    put_text(reply, "detail", move->has_ended ? move_outcome_text(move->outcome) : NULL);
}

static void put_catalog(struct session *session, const struct shard_status *own)
{
    const struct replica *replica = session->executor->replica;
    const struct shard_catalog *catalog = shards_catalog(replica);
    const struct shard_state *state = shards_state(replica);
    uint32_t self = state->standing == SHARD_REMOVED ? SHARD_NONE : state->number;
    struct reply *reply = &session->reply;
    reply_bulk_string(reply, "shards");
    reply_array(reply, catalog == NULL ? 1 : shard_catalog_count(catalog));
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (catalog == NULL ? i == self : catalog->shards[i].exists) {
            put_shard(session, i, i == self ? own : NULL);
        }
    }
    reply_bulk_string(reply, "moves");
    reply_array(reply, catalog == NULL ? 0 : catalog->moves_count);
    for (uint32_t i = 0; catalog != NULL && i < catalog->moves_count; i++) {
        uint32_t from = catalog->moves[i].from;
        put_move(reply, &catalog->moves[i], from == self ? own : shards_status(replica, from));
    }
}

static void put_cluster(struct reply *reply, const struct shard_state *state)
{
    char text[2 * sizeof(state->cluster.bytes) + 1];
    for (size_t i = 0; i < sizeof(state->cluster.bytes); i++) {
        (void)snprintf(text + 2 * i, 3, "%02x", state->cluster.bytes[i]);
    }
    put_text(reply, "cluster", state->standing == SHARD_MEMBER ? text : NULL);
}

enum execute_result node_quorum_shards(struct session *session, const struct slice *arguments,
                                       uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    const struct replica *replica = session->executor->replica;
    const struct shard_catalog *catalog = shards_catalog(replica);
    struct shard_status own;
    shards_own_status(replica, &own);
    reply_map(&session->reply, 7);
    put_number(&session->reply, "shard", shards_state(replica)->number);
    put_text(&session->reply, "standing", shards_standing_name(replica));
    put_text(&session->reply, "problem", shards_join_problem(replica));
    put_text(&session->reply, "lock-holder", catalog == NULL ? NULL : catalog->lock_holder);
    put_catalog(session, &own);
    put_cluster(&session->reply, shards_state(replica));
    shard_roster_deinit(&own.roster);
    return EXECUTE_TAKEN;
}

/* ---- QUORUM LOCKS ---- */

static void put_locks(struct reply *reply, uint32_t home, const struct lock_report *report)
{
    reply_map(reply, 8);
    put_number(reply, "waits-for", home);
    put_number(reply, "transactions", report->transactions);
    put_number(reply, "oldest-ms", report->oldest_ms);
    put_number(reply, "all-keys", report->has_all_keys);
    put_slots(reply, &report->slots);
    put_number(reply, "keys-count", report->keys);
    reply_bulk_string(reply, "keys");
    reply_array(reply, report->names_count);
    for (uint32_t i = 0; i < report->names_count; i++) {
        reply_bulk(reply, report->names[i]);
    }
}

enum execute_result node_quorum_locks(struct session *session, const struct slice *arguments,
                                      uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    size_t begin = reply_deferred_begin(&session->reply);
    uint32_t count = 0;
    for (uint32_t home = 0; home < LIMIT_SHARDS; home++) {
        struct lock_report report;
        if (lock_report_make(session->executor->replica, home, &report)) {
            put_locks(&session->reply, home, &report);
            count++;
        }
    }
    reply_deferred_array(&session->reply, begin, count);
    return EXECUTE_TAKEN;
}

/* ---- Requests to shard 0 ---- */

static enum execute_result refuse(struct session *session, const char *error)
{
    session_wait_end(session);
    reply_error(&session->reply, error);
    return EXECUTE_TAKEN;
}

/* Replies with an error if the request is certain to fail. Call it before the first sending. */
static bool refuses_at_once(struct session *session, const struct shard_step *step)
{
    const struct replica *replica = session->executor->replica;
    const char *stall = disk_stall_find_refusal(replica, STALL_WRITES);
    enum shard_obstacle obstacle =
        step->type == STEP_PLAN ? shards_obstacle(replica, step->shard) : OBSTACLE_NONE;
    if (stall != NULL) {
        reply_error(&session->reply, stall);
    } else if (shards_obstacle(replica, SHARD_FIRST) == OBSTACLE_DISK_HANGS) {
        reply_error_format(&session->reply, "CLUSTERDOWN shard 0 %s. Nothing was done",
                           shard_obstacle_text(OBSTACLE_DISK_HANGS));
    } else if (obstacle != OBSTACLE_NONE) {
        reply_error_format(&session->reply, "ERR shard %u takes no slots, because it %s",
                           step->shard, shard_obstacle_text(obstacle));
    } else if (step->type == STEP_DRAIN &&
               shards_level(replica, SHARD_FIRST) < LEVEL_DRAINED_SHARDS) {
        reply_error(&session->reply, "ERR shard 0 records drains from feature level 6 on. Upgrade "
                                     "its nodes, and remove max-feature-level");
    } else {
        return false;
    }
    return true;
}

/* The answer comes with the catalog, so this node then shows the request's effect. */
static enum execute_result request(struct session *session, struct shard_step step)
{
    enum { RESEND_MS = 200 };
    struct replica *replica = session->executor->replica;
    const struct shard_catalog *catalog = shards_catalog(replica);
    struct shard_request *wait = &session->wait.shard_request;
    uint64_t now_ms = executor_now_ms(session->executor);
    if (catalog == NULL) {
        return refuse(session, "ERR this cluster is not sharded. To add a shard, start its nodes "
                               "with --shard-of");
    }
    if (!session_waits_for(session, WAIT_SHARD_REQUEST) && refuses_at_once(session, &step)) {
        return EXECUTE_TAKEN;
    }
    if (session_wait_begin(session, WAIT_SHARD_REQUEST,
                           now_ms + replica_options(replica)->request_timeout_ms)) {
        wait->id = shards_new_request(replica);
    }
    const struct catalog_answer *answer = shard_catalog_answer(catalog, wait->id);
    if (answer != NULL && answer->error[0] != '\0') {
        return refuse(session, answer->error);
    }
    if (answer != NULL) {
        session_wait_end(session);
        if (step.type == STEP_PLAN) {
            reply_integer(&session->reply, (int64_t)answer->move);
        } else {
            reply_ok(&session->reply);
        }
        return EXECUTE_TAKEN;
    }
    if (shards_state(replica)->standing == SHARD_REMOVED) {
        return refuse(session, "ERR this shard was removed. Ask a node of another shard");
    }
    if (now_ms >= session->wait.until_ms) {
        return refuse(session, "UNKNOWN no answer came from shard 0; it and this shard both need a "
                               "leader. QUORUM SHARDS shows whether the request took effect");
    }
    if (now_ms >= wait->resend_ms) {
        wait->resend_ms = now_ms + RESEND_MS;
        step.request = wait->id;
        shards_send_request(replica, &step, wait->attempts++);
    }
    return EXECUTE_STALLED;
}

#define ERROR_SHARD "ERR that is not the number of a shard. QUORUM SHARDS lists the shards"

static bool parse_shard(struct slice text, uint32_t *out)
{
    uint64_t number = 0;
    bool is_shard = number_parse_uint64(text, &number) && number < LIMIT_SHARDS;
    *out = (uint32_t)number;
    return is_shard;
}

enum execute_result node_quorum_move_slots(struct session *session, const struct slice *arguments,
                                           uint32_t arguments_count)
{
    (void)arguments_count;
    struct shard_step step = {.type = STEP_PLAN};
    struct slot_set slots = {{0}};
    if (!slot_set_parse(arguments[2], &slots)) {
        return refuse(session, "ERR slots are numbers from 0 to 16383, or ranges of them, such as "
                               "0-99,105");
    }
    if (!parse_shard(arguments[3], &step.shard)) {
        return refuse(session, ERROR_SHARD);
    }
    struct buf bytes = {0};
    slot_set_encode(&slots, &bytes);
    step.bytes = buf_slice(&bytes);
    enum execute_result result = request(session, step);
    buf_deinit(&bytes);
    return result;
}

enum execute_result node_quorum_cancel_move(struct session *session, const struct slice *arguments,
                                            uint32_t arguments_count)
{
    (void)arguments_count;
    struct shard_step step = {.type = STEP_CANCEL};
    return number_parse_uint64(arguments[2], &step.move)
               ? request(session, step)
               : refuse(session, "ERR that is not the number of a move. QUORUM SHARDS lists them");
}

static enum execute_result request_for_shard(struct session *session, enum shard_step_type type,
                                             struct slice shard)
{
    struct shard_step step = {.type = type};
    return parse_shard(shard, &step.shard) ? request(session, step) : refuse(session, ERROR_SHARD);
}

enum execute_result node_quorum_remove_shard(struct session *session, const struct slice *arguments,
                                             uint32_t arguments_count)
{
    (void)arguments_count;
    return request_for_shard(session, STEP_REMOVE, arguments[2]);
}

enum execute_result node_quorum_mark_drained(struct session *session, const struct slice *arguments,
                                             uint32_t arguments_count)
{
    (void)arguments_count;
    return request_for_shard(session, STEP_DRAIN, arguments[2]);
}

enum execute_result node_quorum_rebalance_lock(struct session *session,
                                               const struct slice *arguments,
                                               uint32_t arguments_count)
{
    enum { LOCK_MS_MAX = 3600 * 1000 };
    (void)arguments_count;
    struct shard_step step = {.type = STEP_LOCK, .bytes = arguments[2]};
    if (!number_parse_int64(arguments[3], &step.time_ms) || step.time_ms < 0 ||
        step.time_ms > LOCK_MS_MAX) {
        return refuse(session, "ERR the time must be from 0 to 3600000 milliseconds");
    }
    return step.bytes.size < CATALOG_HOLDER_BYTES
               ? request(session, step)
               : refuse(session, "ERR the name of the holder is too long");
}

/* ---- QUORUM ADMIT-SHARD ---- */

enum execute_result node_quorum_admit_shard(struct session *session, const struct slice *arguments,
                                            uint32_t arguments_count)
{
    struct replica *replica = session->executor->replica;
    uint64_t now_ms = executor_now_ms(session->executor);
    uint64_t generation = shard_identity_generation(replica, shards_state(replica)->number);
    bool is_forced = arguments_count == 3 && slice_is_word(arguments[2], "force");
    if (arguments_count > 2 && !is_forced) {
        return refuse(session, "ERR syntax error");
    }
    if (shard_identity_is_confirmed(replica)) {
        bool has_asked = session_waits_for(session, WAIT_SHARD_REQUEST) &&
                         session->wait.shard_request.attempts > 0;
        session_wait_end(session);
        reply_integer(&session->reply, has_asked ? (int64_t)generation : 0);
        return EXECUTE_TAKEN;
    }
    if (session_wait_begin(session, WAIT_SHARD_REQUEST,
                           now_ms + SHARD_INQUIRY_MS +
                               replica_options(replica)->request_timeout_ms)) {
        shard_identity_begin_admission(replica);
    }
    if (now_ms >= session->wait.until_ms) {
        return refuse(session, "UNKNOWN these nodes need a leader. Start a majority of them, and "
                               "repeat the command");
    }
    session->wait.shard_request.attempts += shard_identity_rejection(replica) != REJECTION_NONE;
    const char *error = shard_identity_admit(replica, is_forced);
    return error != NULL ? refuse(session, error) : EXECUTE_STALLED;
}
