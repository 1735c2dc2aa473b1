/* shard_status.c -- the reports by which shards know each other's leaders, figures and moves.
 *
 * Each leader reports to all nodes of all shards: at once when something has changed, and otherwise
 * every few seconds. Clients are therefore sent to the right leader even while shard 0 is down.
 */
#include "replica/shard/shards_internal.h"

#include <stdio.h>

#include "base/level.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "replica/members/leader_priority.h"
#include "replica/members/node_info.h"
#include "replica/members/replicas_up.h"
#include "replica/members/roster.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/disk_stall.h"
#include "replica/resources/eviction.h"
#include "replica/resources/memory_guard.h"
#include "replica/settings/access.h"
#include "replica/write/backlog.h"
#include "replica/write/commit_time.h"

enum {
    IDLE_EVERY_MS = 3000,
    MOVING_EVERY_MS = 250,
    LOOK_EVERY_MS = 500,
};
_Static_assert(2 * IDLE_EVERY_MS < SHARD_SILENT_MS_MAX, "one report may be lost");

/* ---- The own status ---- */

uint64_t shard_status_memory_limit(const struct replica *replica)
{
    const struct memory_guard *guard = memory_guard_of(replica);
    uint64_t limit = min_u64(guard->is_known ? guard->safe_bytes : UINT64_MAX,
                             replica->eviction->limit.target_bytes);
    return limit == UINT64_MAX ? 0 : max_u64(limit, 1);
}

/* A majority without space would soon stop the shard, although its leader still takes writes. */
static bool lacks_disk_space(const struct replica *replica)
{
    return replica->self_info.is_disk_low || node_info_most_disks_are_low(replica);
}

static enum shard_obstacle find_own_obstacle(const struct replica *replica)
{
    if (disk_stall_effect(replica) != STALL_NONE || disk_stall_blocks_commits(replica)) {
        return OBSTACLE_DISK_HANGS;
    }
    if (lacks_disk_space(replica)) {
        return OBSTACLE_DISK_LOW;
    }
    return replicas_up_are_few(replica) ? OBSTACLE_FEW_REPLICAS : OBSTACLE_NONE;
}

enum shard_obstacle shards_obstacle(const struct replica *replica, uint32_t shard)
{
    if (shard == replica->shards->state.number) { /* a former leader's last report is out of date */
        return replica->status.role == RAFT_LEADER ? find_own_obstacle(replica) : OBSTACLE_NONE;
    }
    const struct shard_status *status = shards_status(replica, shard);
    return status == NULL || status->obstacle == OBSTACLE_NONE ||
                   shards_silent_ms(replica, shard) > SHARD_SILENT_MS_MAX
               ? OBSTACLE_NONE
               : status->obstacle;
}

uint32_t shards_level(const struct replica *replica, uint32_t shard)
{
    if (shard == replica->shards->state.number) {
        return keyspace_level(replica->keyspace);
    }
    const struct shard_status *status = shards_status(replica, shard);
    return status == NULL ? LEVEL_SHARDS : status->level;
}

bool shards_are_at_level(const struct replica *replica, uint32_t level)
{
    const struct shard_catalog *catalog = replica->shards->catalog;
    for (uint32_t shard = 0; catalog != NULL && shard < LIMIT_SHARDS; shard++) {
        if (catalog->shards[shard].exists && shards_level(replica, shard) < level) {
            return false;
        }
    }
    return keyspace_level(replica->keyspace) >= level;
}

static void describe_node(const struct replica *replica, const struct raft_member *member,
                          struct shard_node *out)
{
    const struct peer_node_info *told = replica_peer_info(replica, member->id);
    *out = (struct shard_node){
        .id = member->id, .role = member->role, .tls_port = told == NULL ? 0 : told->tls_port};
    (void)snprintf(out->name, sizeof(out->name), "%s", replica_node_name(replica, member->id));
    (void)snprintf(out->zone, sizeof(out->zone), "%s",
                   replica_placement(replica, member->id)->zone);
    (void)snprintf(out->raft_address, sizeof(out->raft_address), "%s", member->raft_address);
    (void)snprintf(out->redis_address, sizeof(out->redis_address), "%s",
                   replica_node_redis_address(replica, member->id));
    (void)snprintf(out->http_address, sizeof(out->http_address), "%s",
                   replica_node_http_address(replica, member->id));
}

static void describe_nodes(const struct replica *replica, struct shard_status *out)
{
    struct roster roster;
    roster_look(replica, false, &roster);
    const bool counts_all = keyspace_level(replica->keyspace) >= LEVEL_SERVING_WITHOUT_PORT;
    out->leader = replica->status.leader;
    out->roster.count = roster.count;
    out->roster.nodes = mem_alloc_zeroed(roster.count + 1, sizeof(*out->roster.nodes));
    for (uint32_t i = 0; i < roster.count; i++) {
        describe_node(replica, roster.nodes[i].member, &out->roster.nodes[i]);
        const struct roster_node *node = &roster.nodes[i];
        out->serving |= (uint32_t)(counts_all ? node->is_in_service : node->serves) << i;
    }
}

void shards_count_own_keys(const struct replica *replica, struct shard_keys *out)
{
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        out->all[i] = keyspace_keys_count(replica->keyspace, i);
        out->expiring[i] = keyspace_expiring_count(replica->keyspace, i);
    }
}

/* Whether the target is still applying a large backlog well after the freeze began. */
static bool is_draining_slowly(const struct replica *replica)
{
    enum { LARGE_REST_BYTES = 256 * 1024 };
    const struct shards *shards = replica->shards;
    return shards->source.frozen_ms != 0 && shards->source.pace.lacking_bytes >= LARGE_REST_BYTES &&
           shards->contacts[shards->state.move_partner].move_step_ms >
               shards->source.frozen_ms + replica->options.request_timeout_ms / 8;
}

void shards_own_status(const struct replica *replica, struct shard_status *out)
{
    const struct shards *shards = replica->shards;
    const struct shard_state *state = &shards->state;
    const struct shard_status *reported = &shards->contacts[state->number].status;
    bool is_sending = shards->source.move == state->move.number && shards_is_leading(replica);
    *out = (struct shard_status){
        .term = replica->status.term,
        .index = replica->applied_index,
        .catalog_version = shards->catalog == NULL ? 0 : shards->catalog->version,
        .definitions = state->definitions,
        .definitions_staged = state->definitions_staged,
        .definitions_history = state->number == SHARD_FIRST ? definitions_own_history(replica)
                                                            : state->definitions_history,
        .level = keyspace_level(replica->keyspace),
        .definitions_level = definitions_level(replica),
        .move = state->move,
        .obstacle = find_own_obstacle(replica),
        .refuses_safe_eviction =
            keyspace_level(replica->keyspace) >= LEVEL_EVICTION_OPTION &&
            !cluster_options_evict_at_safe_limit(&replica->cluster_options, false),
        .is_purging = shards->is_purging,
        .has_conflict = catalog_has_conflict(replica),
        .memory_bytes = memory_guard_data_bytes(replica),
        .memory_limit_bytes = shard_status_memory_limit(replica),
        .needs_maxdata = cold_limit_is_needed(replica),
        .operations = reported->operations,
        .words_fingerprint = replica->self_info.words_fingerprint,
        .commit_ms = (uint32_t)replica->commit_time->ms,
        .is_busy = backlog_is_moving(replica) || is_draining_slowly(replica),
        .archivers = replica->self_info.archivers,
        .knows_archives = true,
        .archives = shard_archives_count(replica),
        .archive_lag_ms = (uint64_t)shard_archives_lag_ms(replica),
        .has_access = true,
        .access = replica->access->members.rules,
        .is_access_complete = replica->access->members.is_complete};
    cold_limit_project(replica, &out->memory_bytes, &out->memory_limit_bytes);
    if (is_sending || reported->move.number == state->move.number) {
        out->move_keys = is_sending ? shards->source.keys : reported->move_keys;
        out->move_keys_sent = is_sending ? shards->source.keys_sent : reported->move_keys_sent;
    }
    shards_count_own_keys(replica, &out->database_keys);
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        out->keys += out->database_keys.all[i];
    }
    describe_nodes(replica, out);
}

struct move_report shard_status_move(const struct replica *replica, uint32_t shard)
{
    const struct shard_status *status = shards_status(replica, shard);
    if (shard == replica->shards->state.number) {
        return replica->shards->state.move;
    }
    return status == NULL ? (struct move_report){.number = 0} : status->move;
}

/* A handover takes several commits, and waits for transactions on any shard. It counts as advancing
 * while a shard is busy and both leaders report, for up to request-timeout after its last step.
 * Without load, only a fault delays it, and commands must fail on time. */
uint64_t shards_handover_progress_ms(const struct replica *replica, uint32_t shard)
{
    const struct shard_catalog *catalog = replica->shards->catalog;
    const struct catalog_move *move =
        catalog == NULL ? NULL : shard_catalog_move_of(catalog, shard);
    if (move == NULL || shard_status_move(replica, move->from).phase == MOVE_EXPORTING) {
        return 0;
    }
    const struct shard_contact *source = &replica->shards->contacts[move->from];
    const struct shard_contact *target = &replica->shards->contacts[move->to];
    const uint64_t heard_ms = min_u64(source->heard_ms, target->heard_ms);
    const uint64_t step_ms = max_u64(source->move_step_ms, target->move_step_ms);
    return min_u64(min_u64(heard_ms, replica->shards->reports.busy_ms),
                   step_ms + replica->options.request_timeout_ms);
}

static bool has_move_advanced(const struct move_report *move, const struct move_report *last)
{
    return move->number != last->number || move->phase != last->phase ||
           move->chunks != last->chunks;
}

/* ---- Receiving ---- */

/* Takes the status over. */
static void keep(struct replica *replica, uint32_t shard, const struct shard_id *id,
                 const struct shard_status *status)
{
    struct shard_contact *contact = &replica->shards->contacts[shard];
    if (has_move_advanced(&status->move, &contact->status.move)) {
        contact->move_step_ms = replica->now_ms;
    }
    shard_roster_deinit(&contact->status.roster);
    contact->status = *status;
    if (status->is_busy) {
        replica->shards->reports.busy_ms = replica->now_ms;
    }
    if (shard == SHARD_FIRST && replica->shards->state.number != SHARD_FIRST) {
        replica->eviction->is_refused_by_first = status->refuses_safe_eviction;
    }
    contact->id = *id;
    replica->shards->heard |= UINT64_C(1) << shard;
    contact->is_unchecked = true;
    contact->heard_ms = replica->now_ms;
}

void shard_status_receive(struct replica *replica, const struct shard_message *message)
{
    const struct shard_status *last = shards_status(replica, message->from);
    struct shard_status status;
    if (!shard_status_decode(message->body, &status)) {
        return;
    }
    definitions_check_history(replica, &status);
    if (!status.has_access) { /* its leader stands for all its members */
        status.access.has_password = message->has_password;
        status.is_access_complete = true;
    }
    /* Below LEVEL_GENERATIONS, only silence shows that a shard was recovered. */
    bool is_outdated = last != NULL && (status.term < last->term || status.index < last->index) &&
                       (identity_known(replica, message->from) != NULL ||
                        shards_silent_ms(replica, message->from) < SHARD_SILENT_MS_MAX);
    if (is_outdated) {
        identity_answer(replica, message);
        shard_roster_deinit(&status.roster);
    } else {
        keep(replica, message->from, &message->sender, &status);
        replica->shards->reports.stalled |= (uint64_t)(status.obstacle == OBSTACLE_DISK_HANGS)
                                            << message->from;
        access_review(replica);
    }
}

/* ---- Sending ---- */

static void begin(struct replica *replica, const struct shard_status *status)
{
    struct buf *body = &replica->shards->body;
    buf_clear(body);
    shard_status_encode(status, body);
    shard_send_begin(replica, SHARD_MESSAGE_STATUS, 0, buf_slice(body));
}

void shard_status_send_to(struct replica *replica, const char *address)
{
    struct shard_status status;
    shards_own_status(replica, &status);
    begin(replica, &status);
    shard_send_to(replica, address);
    shard_roster_deinit(&status.roster);
}

static void measure_load(struct replica *replica, struct shard_status *status)
{
    enum { INTERVAL_MS_MIN = 1000 };
    struct shard_reports *reports = &replica->shards->reports;
    struct keyspace_stats stats;
    keyspace_get_stats(replica->keyspace, &stats);
    uint64_t count = stats.hits + stats.misses + stats.mutations;
    uint64_t elapsed_ms = replica->now_ms - reports->operations_ms;
    if (reports->term == status->term && elapsed_ms < INTERVAL_MS_MIN) {
        return;
    }
    if (reports->term == status->term) {
        status->operations = minus_u64(count, reports->operations_count) * 1000 / elapsed_ms;
    }
    reports->operations_count = count;
    reports->operations_ms = replica->now_ms;
}

static void send_to_all(struct replica *replica)
{
    const struct shards *shards = replica->shards;
    uint32_t partner = shards->state.move_partner; /* first, because its clients may be waiting */
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        uint32_t shard = (partner + i) % LIMIT_SHARDS;
        if (shards->catalog->shards[shard].exists) {
            shard_send_to_nodes(replica, shard);
        }
    }
}

static bool has_access_news(const struct replica *replica, const struct shard_status *last)
{
    const struct access_survey *members = &replica->access->members;
    return members->is_complete != last->is_access_complete ||
           !access_rules_equal(&members->rules, &last->access);
}

/* Whether all nodes should know at once. */
static bool is_news(const struct shard_status *status, const struct shard_status *last)
{
    return status->term != last->term || status->level != last->level ||
           status->move.number != last->move.number || status->move.phase != last->move.phase ||
           status->is_purging != last->is_purging || status->obstacle != last->obstacle ||
           status->serving != last->serving || !shard_roster_equals(&status->roster, &last->roster);
}

static void report(struct replica *replica, bool is_due)
{
    struct shards *shards = replica->shards;
    const struct shard_status *last = &shards->contacts[shards->state.number].status;
    struct shard_id id = shards_own_id(replica);
    struct shard_status status;
    shards_own_status(replica, &status);
    measure_load(replica, &status);
    bool is_for_all = is_due || is_news(&status, last) || has_access_news(replica, last);
    bool has_more_chunks = status.move.chunks != last->move.chunks;
    bool is_for_first = status.catalog_version != last->catalog_version ||
                        status.definitions != last->definitions ||
                        status.definitions_history != last->definitions_history ||
                        status.definitions_level != last->definitions_level ||
                        status.definitions_staged != last->definitions_staged;
    begin(replica, &status);
    keep(replica, shards->state.number, &id, &status);
    shards->reports.term = status.term;
    shards->reports.look_at_ms = replica->now_ms + LOOK_EVERY_MS;
    if (is_for_all) {
        shards->reports.sent_ms = replica->now_ms;
        shards->reports.generation = identity_position(replica).generation.number;
        send_to_all(replica);
        return;
    }
    if (has_more_chunks) {
        shard_send_to(replica, shards->target.sender);
    }
    if (is_for_first && shards->state.number != SHARD_FIRST) {
        shard_send_to_nodes(replica, SHARD_FIRST);
    }
}

static void report_if_due(struct replica *replica)
{
    const struct shards *shards = replica->shards;
    const struct shard_state *state = &shards->state;
    const struct shard_status *last = &shards->contacts[state->number].status;
    bool is_moving = last->is_purging || shard_catalog_move_of(shards->catalog, state->number);
    uint64_t every_ms = is_moving ? MOVING_EVERY_MS : IDLE_EVERY_MS;
    bool is_due = replica->now_ms >= shards->reports.sent_ms + every_ms ||
                  shards->reports.generation != identity_position(replica).generation.number;
    if (is_due || replica->now_ms >= shards->reports.look_at_ms ||
        shards->reports.term != replica->status.term ||
        has_move_advanced(&state->move, &last->move) || last->is_purging != shards->is_purging ||
        has_access_news(replica, last) || last->obstacle != find_own_obstacle(replica) ||
        last->catalog_version != shards->catalog->version ||
        last->definitions != state->definitions ||
        last->definitions_staged != state->definitions_staged) {
        report(replica, is_due);
    }
    shards_wake_at(replica, shards->reports.sent_ms + every_ms);
}

static void ask_for_status(struct replica *replica, uint32_t shard)
{
    shard_send_begin(replica, SHARD_MESSAGE_ASK, shard, slice_of(NULL, 0));
    shard_send_to_leader(replica, shard, replica->shards->contacts[shard].asks++);
}

/* A node that has just started, or that knows a new shard, does not wait for the next report. */
static void ask_silent_shards(struct replica *replica)
{
    struct shards *shards = replica->shards;
    if (replica->now_ms < shards->reports.ask_at_ms &&
        shards->reports.asked_version == shards->catalog->version) {
        return;
    }
    shards->reports.ask_at_ms = replica->now_ms + SHARD_RETRY_MS;
    shards->reports.asked_version = shards->catalog->version;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (i != shards->state.number && shards->catalog->shards[i].exists &&
            shards_silent_ms(replica, i) > SHARD_SILENT_MS_MAX) {
            if (shards->contacts[i].asks > 0) {
                shard_detour_suspect(replica, i);
            }
            ask_for_status(replica, i);
        }
    }
}

static void urge(struct replica *replica, uint32_t shard)
{
    struct shard_contact *contact = &replica->shards->contacts[shard];
    if (replica->now_ms >= contact->urged_ms + SHARD_RESEND_MS) {
        contact->urged_ms = replica->now_ms;
        ask_for_status(replica, shard);
    }
}

void shards_urge_status(struct replica *replica, uint32_t shard)
{
    if (shard != replica->shards->state.number && shards_status(replica, shard) == NULL) {
        urge(replica, shard);
    }
}

/* Writes to a stalled shard are refused, and the report of its recovery may be lost. */
static void ask_stalled_shards(struct replica *replica)
{
    struct shards *shards = replica->shards;
    for (uint64_t left = shards->reports.stalled; left != 0; left &= left - 1) {
        const uint32_t shard = (uint32_t)__builtin_ctzll(left);
        if (shards_obstacle(replica, shard) != OBSTACLE_DISK_HANGS) {
            shards->reports.stalled &= ~(UINT64_C(1) << shard);
        } else {
            urge(replica, shard);
            shards_wake_at(replica, shards->contacts[shard].urged_ms + SHARD_RESEND_MS);
        }
    }
}

void shard_status_turn(struct replica *replica)
{
    if (shards_is_leading(replica)) {
        report_if_due(replica);
    }
    ask_silent_shards(replica);
    ask_stalled_shards(replica);
}
