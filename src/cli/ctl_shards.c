/* ctl_shards.c -- reads QUORUM SHARDS, and connects to the nodes that it lists. */
#include "cli/ctl_shards.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "cli/ctl_info.h"
#include "cli/ctl_reply.h"

enum { ANSWER_SECONDS = 2 };

/* ---- Reading ---- */

static uint64_t read_number(const redisReply *map, const char *key)
{
    uint64_t number = 0;
    (void)ctl_reply_number(map, key, &number);
    return number;
}

static enum ctl_fact read_fact(const redisReply *map, const char *key)
{
    uint64_t number = 0;
    if (!ctl_reply_number(map, key, &number)) {
        return CTL_FACT_UNKNOWN;
    }
    return number != 0 ? CTL_FACT_YES : CTL_FACT_NO;
}

static bool read_shard_number(const redisReply *map, const char *key, uint32_t *out)
{
    uint64_t number = 0;
    bool is_valid = ctl_reply_number(map, key, &number) && number < LIMIT_SHARDS;
    *out = (uint32_t)number;
    return is_valid;
}

static bool read_slots(const redisReply *map, struct slot_set *out)
{
    const redisReply *text = ctl_reply_field(map, "slots");
    return text != NULL && text->type == REDIS_REPLY_STRING &&
           (text->len == 0 || slot_set_parse(slice_of_string(text->str), out));
}

/* NULL: the field is missing, no array, or too long. */
static const redisReply *find_array(const redisReply *map, const char *key, size_t elements_max)
{
    const redisReply *array = ctl_reply_field(map, key);
    return array != NULL && array->type == REDIS_REPLY_ARRAY && array->elements <= elements_max
               ? array
               : NULL;
}

static void read_node(const redisReply *map, struct ctl_shard_node *out)
{
    ctl_reply_text(map, "id", out->id, sizeof(out->id));
    ctl_reply_text(map, "role", out->role, sizeof(out->role));
    ctl_reply_text(map, "raft", out->raft, sizeof(out->raft));
    ctl_reply_text(map, "redis", out->redis, sizeof(out->redis));
    out->is_serving = read_number(map, "serving") != 0;
    out->tls_port = read_number(map, "tls-port");
}

static bool read_shard(const redisReply *map, struct ctl_shard *out)
{
    const redisReply *nodes = find_array(map, "nodes", LIMIT_MEMBERS);
    if (nodes == NULL) {
        return false;
    }
    out->is_online = read_number(map, "online") != 0;
    out->silent_ms = read_number(map, "silent-ms");
    out->keys = read_number(map, "keys");
    out->memory_bytes = read_number(map, "memory");
    out->memory_limit_bytes = read_number(map, "memory-limit");
    out->operations = read_number(map, "operations");
    out->is_purging = read_number(map, "purging") != 0;
    out->is_new = read_fact(map, "new");
    out->drained = read_fact(map, "drained");
    out->is_replacing = read_number(map, "replacing") != 0;
    out->has_conflict = read_number(map, "conflict") != 0;
    out->nodes = mem_alloc_zeroed(nodes->elements + 1, sizeof(*out->nodes));
    for (; out->nodes_count < nodes->elements; out->nodes_count++) {
        read_node(nodes->element[out->nodes_count], &out->nodes[out->nodes_count]);
    }
    return read_shard_number(map, "shard", &out->number) && read_slots(map, &out->slots);
}

static bool read_move(const redisReply *map, struct ctl_move *out)
{
    ctl_reply_text(map, "phase", out->phase, sizeof(out->phase));
    ctl_reply_text(map, "outcome", out->outcome, sizeof(out->outcome));
    ctl_reply_text(map, "detail", out->detail, sizeof(out->detail));
    out->keys = read_number(map, "keys");
    out->keys_sent = read_number(map, "keys-sent");
    return ctl_reply_number(map, "move", &out->number) &&
           read_shard_number(map, "from", &out->from) && read_shard_number(map, "to", &out->to) &&
           read_slots(map, &out->slots);
}

static enum ctl_standing read_standing(const redisReply *map)
{
    static const char *const names[] = {[CTL_STANDING_ALONE] = "alone",
                                        [CTL_STANDING_JOINING] = "joining",
                                        [CTL_STANDING_MEMBER] = "member",
                                        [CTL_STANDING_REMOVED] = "removed"};
    char word[CTL_SHARD_WORD_BYTES];
    ctl_reply_text(map, "standing", word, sizeof(word));
    for (int i = CTL_STANDING_ALONE; i <= CTL_STANDING_REMOVED; i++) {
        if (strcmp(word, names[i]) == 0) {
            return (enum ctl_standing)i;
        }
    }
    return CTL_STANDING_UNKNOWN;
}

static bool read_all(const redisReply *reply, struct ctl_shards *out)
{
    const redisReply *shards = find_array(reply, "shards", LIMIT_SHARDS);
    const redisReply *moves = find_array(reply, "moves", UINT16_MAX);
    out->standing = read_standing(reply);
    if (shards == NULL || moves == NULL || out->standing == CTL_STANDING_UNKNOWN) {
        return false;
    }
    ctl_reply_text(reply, "problem", out->problem, sizeof(out->problem));
    ctl_reply_text(reply, "cluster", out->cluster, sizeof(out->cluster));
    ctl_reply_text(reply, "lock-holder", out->lock_holder, sizeof(out->lock_holder));
    out->shards = mem_alloc_zeroed(shards->elements + 1, sizeof(*out->shards));
    out->moves = mem_alloc_zeroed(moves->elements + 1, sizeof(*out->moves));
    bool is_valid = read_shard_number(reply, "shard", &out->own) && shards->elements > 0;
    for (; is_valid && out->count < shards->elements; out->count++) {
        is_valid = read_shard(shards->element[out->count], &out->shards[out->count]);
    }
    for (; is_valid && out->moves_count < moves->elements; out->moves_count++) {
        is_valid = read_move(moves->element[out->moves_count], &out->moves[out->moves_count]);
    }
    return is_valid;
}

bool ctl_shards_parse(const redisReply *reply, struct ctl_shards *out, char *error)
{
    *out = (struct ctl_shards){.count = 0};
    if (!read_all(reply, out)) {
        ctl_shards_release(out);
        (void)snprintf(
            error, CTL_ERROR_BYTES,
            "unexpected reply to QUORUM SHARDS; use the quorumctl of the node's version");
        return false;
    }
    return true;
}

static void assume_one_shard(const char *why, struct ctl_shards *out)
{
    (void)snprintf(out->problem, sizeof(out->problem), "%s", why);
    out->shards = mem_alloc_zeroed(1, sizeof(*out->shards));
    out->shards[0].is_online = true;
    slot_set_add_range(&out->shards[0].slots, (struct slot_range){0, HASH_SLOTS - 1});
    out->count = 1;
}

bool ctl_shards_ask(redisContext *context, const struct ctl_target *asked, struct ctl_shards *out,
                    char *error)
{
    static const char *arguments[] = {"QUORUM", "SHARDS"};
    const struct ctl_target target = *asked; /* asked may lie in out */
    *out = (struct ctl_shards){.count = 0};
    redisReply *reply = ctl_call(context, ANSWER_SECONDS, 2, arguments, error);
    bool is_read = false;
    if (reply != NULL) {
        is_read = ctl_shards_parse(reply, out, error);
    } else if (context->err == 0 && ctl_error_classify(error) == LINK_REFUSED) {
        assume_one_shard(error, out);
        is_read = true;
    }
    freeReplyObject(reply);
    out->asked = target;
    return is_read;
}

bool ctl_shards_read(const struct ctl_target *asked, struct ctl_shards *out, char *error)
{
    redisContext *context = ctl_connect(asked, error, CTL_ERROR_BYTES);
    if (context == NULL) {
        *out = (struct ctl_shards){.asked = *asked};
        return false;
    }
    bool is_read = ctl_shards_ask(context, asked, out, error);
    redisFree(context);
    return is_read;
}

static void *duplicate(const void *items, size_t count, size_t size)
{
    void *copy = mem_alloc_zeroed(count + 1, size);
    return count == 0 ? copy : memcpy(copy, items, count * size);
}

struct ctl_shards ctl_shards_copy(const struct ctl_shards *shards)
{
    struct ctl_shards copy = *shards;
    copy.shards = duplicate(copy.shards, copy.count, sizeof(*copy.shards));
    copy.moves = duplicate(copy.moves, copy.moves_count, sizeof(*copy.moves));
    for (struct ctl_shard *shard = copy.shards; shard < copy.shards + copy.count; shard++) {
        shard->nodes = duplicate(shard->nodes, shard->nodes_count, sizeof(*shard->nodes));
    }
    return copy;
}

void ctl_shards_release(struct ctl_shards *shards)
{
    for (uint32_t i = 0; i < shards->count; i++) {
        mem_free(shards->shards[i].nodes);
    }
    mem_free(shards->shards);
    mem_free(shards->moves);
    *shards = (struct ctl_shards){.asked = shards->asked};
}

/* ---- Looking up ---- */

bool ctl_shards_are_foreign(const struct ctl_shards *view, const struct ctl_shards *expected)
{
    return view->cluster[0] != '\0' && expected->cluster[0] != '\0' &&
           strcmp(view->cluster, expected->cluster) != 0;
}

bool ctl_shards_are_current(const struct ctl_shards *shards, char why[CTL_SHARD_COMPLAINT_BYTES])
{
    const char *problem = shards->problem;
    if (shards->standing == CTL_STANDING_UNKNOWN) {
        (void)snprintf(why, CTL_SHARD_COMPLAINT_BYTES, "the node does not list its shards (%s); %s",
                       problem,
                       strncmp(problem, "NOPERM", 6) == 0
                           ? "log in as a user who may run QUORUM SHARDS (--user)"
                           : "shards need a newer version on all nodes");
    } else if (shards->standing == CTL_STANDING_JOINING) {
        (void)snprintf(
            why, CTL_SHARD_COMPLAINT_BYTES, "the node's shard has not joined its cluster: %s",
            problem[0] != '\0'  ? problem
            : shards->count > 1 ? "restored shards wait for each other. Start all of "
                                  "them, and give all but shard 0 the option shard-of"
                                : "it needs a leader and the cluster's secret or "
                                  "certificates, and must reach the Raft port that shard-of names");
    } else if (shards->standing == CTL_STANDING_REMOVED) {
        (void)snprintf(why, CTL_SHARD_COMPLAINT_BYTES,
                       "shard %u was removed from its cluster, but this node still runs; stop the "
                       "shard's nodes, and delete their data",
                       shards->own);
    } else {
        return true;
    }
    return false;
}

const struct ctl_shard *ctl_shards_find_at(const struct ctl_shards *shards, const char *raft)
{
    for (uint32_t i = 0; i < shards->count; i++) {
        for (uint32_t node = 0; node < shards->shards[i].nodes_count; node++) {
            if (strcmp(shards->shards[i].nodes[node].raft, raft) == 0) {
                return &shards->shards[i];
            }
        }
    }
    return NULL;
}

const struct ctl_shard *ctl_shards_find(const struct ctl_shards *shards, uint64_t number)
{
    for (uint32_t i = 0; i < shards->count; i++) {
        if (shards->shards[i].number == number) {
            return &shards->shards[i];
        }
    }
    return NULL;
}

const struct ctl_shard *ctl_shards_slot_owner(const struct ctl_shards *shards, uint32_t slot)
{
    for (uint32_t i = 0; i < shards->count; i++) {
        if (slot_set_has(&shards->shards[i].slots, slot)) {
            return &shards->shards[i];
        }
    }
    return NULL;
}

const struct ctl_shard *ctl_shards_key_owner(const struct ctl_shards *shards, struct slice key)
{
    return ctl_shards_slot_owner(shards, hash_slot(key));
}

const struct ctl_shard_node *ctl_shard_leader(const struct ctl_shard *shard)
{
    for (uint32_t i = 0; i < shard->nodes_count; i++) {
        if (strcmp(shard->nodes[i].role, "leader") == 0) {
            return &shard->nodes[i];
        }
    }
    return NULL;
}

const struct ctl_move *ctl_shards_move_of(const struct ctl_shards *shards, uint32_t number)
{
    for (uint32_t i = 0; i < shards->moves_count; i++) {
        const struct ctl_move *move = &shards->moves[i];
        if (ctl_move_is_running(move) && (move->from == number || move->to == number)) {
            return move;
        }
    }
    return NULL;
}

/* ---- Connecting ---- */

/* Inside a container, a node may be reachable only at the host by which its peers know it. */
static bool find_target(const struct ctl_shard_node *node, bool at_peer_host,
                        struct ctl_target *target)
{
    struct ctl_target peer;
    if (!ctl_target_set_address(target, node->redis)) {
        return false;
    }
    if (target->tls != NULL && node->tls_port != 0) {
        target->port = (int)node->tls_port;
    }
    if (!at_peer_host) {
        return true;
    }
    if (!ctl_target_set_address(&peer, node->raft) || strcmp(peer.host, target->host) == 0) {
        return false;
    }
    (void)snprintf(target->host, sizeof(target->host), "%s", peer.host);
    return true;
}

int ctl_shards_targets(const struct ctl_shards *shards, const struct ctl_shard *shard,
                       struct ctl_target out[CTL_SHARD_TARGETS_MAX])
{
    enum { LEADER, SERVING, OTHER, RANKS };
    const struct ctl_shard_node *leader = ctl_shard_leader(shard);
    int count = 0;
    if (shard->number == shards->own && shards->standing != CTL_STANDING_REMOVED) {
        out[count++] = shards->asked;
    }
    for (int pass = 0; pass < 2 * RANKS; pass++) {
        for (uint32_t i = 0; i < shard->nodes_count; i++) {
            const struct ctl_shard_node *node = &shard->nodes[i];
            int rank = node == leader ? LEADER : node->is_serving ? SERVING : OTHER;
            struct ctl_target target = shards->asked;
            if (rank == pass / 2 && find_target(node, pass % 2 == 1, &target)) {
                out[count++] = target;
            }
        }
    }
    return count;
}

static bool belongs_to(redisContext *context, const struct ctl_shards *shards, uint32_t number,
                       char *error)
{
    struct ctl_shards view;
    if (!ctl_shards_ask(context, &shards->asked, &view, error)) {
        return false;
    }
    bool belongs = view.standing == CTL_STANDING_MEMBER && view.own == number &&
                   !ctl_shards_are_foreign(&view, shards);
    (void)snprintf(error, CTL_ERROR_BYTES, "%.255s",
                   view.standing == CTL_STANDING_UNKNOWN ? view.problem
                                                         : "the node is not part of this shard");
    ctl_shards_release(&view);
    return belongs;
}

bool ctl_shards_confirm(redisContext *context, const char *field, const char *value,
                        const char *otherwise, char *error)
{
    static const char *arguments[] = {"INFO", "raft"};
    char found[CTL_SHARD_TEXT_BYTES] = "";
    redisReply *info = ctl_call(context, ANSWER_SECONDS, 2, arguments, error);
    if (info != NULL && info->type == REDIS_REPLY_STRING) {
        (void)ctl_info_value(info->str, field, found, sizeof(found));
    }
    if (info != NULL) {
        (void)snprintf(error, CTL_ERROR_BYTES, "%s", otherwise);
    }
    freeReplyObject(info);
    return strcmp(found, value) == 0;
}

static redisContext *connect_first(const struct ctl_shards *shards, const struct ctl_shard *shard,
                                   bool needs_leader, struct ctl_target *at, char *error)
{
    struct ctl_target targets[CTL_SHARD_TARGETS_MAX];
    int count = ctl_shards_targets(shards, shard, targets);
    (void)snprintf(error, CTL_ERROR_BYTES, "shard %u has not announced a Redis address",
                   shard->number);
    for (int i = 0; i < count; i++) {
        char cause[CTL_ERROR_BYTES];
        redisContext *context = ctl_connect(&targets[i], cause, sizeof(cause));
        if (context != NULL &&
            (shards->standing != CTL_STANDING_MEMBER ||
             belongs_to(context, shards, shard->number, cause)) &&
            (!needs_leader || shards->standing == CTL_STANDING_UNKNOWN ||
             ctl_shards_confirm(context, "raft_role", "leader", "the node is not the leader",
                                cause))) {
            *at = targets[i];
            return context;
        }
        redisFree(context);
        if (i == 0) {
            (void)snprintf(error, CTL_ERROR_BYTES, "cannot reach %sshard %u (%.80s:%d: %.110s)",
                           needs_leader ? "the leader of " : "", shard->number, targets[i].host,
                           targets[i].port, cause);
        }
    }
    return NULL;
}

redisContext *ctl_shards_connect(const struct ctl_shards *shards, const struct ctl_shard *shard,
                                 struct ctl_target *at, char *error)
{
    return connect_first(shards, shard, false, at, error);
}

redisContext *ctl_shards_connect_leader(const struct ctl_shards *shards,
                                        const struct ctl_shard *shard, struct ctl_target *at,
                                        char *error)
{
    return connect_first(shards, shard, true, at, error);
}

bool ctl_shards_stop_forwarding(redisContext *context, char *error)
{
    static const char *arguments[] = {"CLIENT", "ROUTING", "SHARD"};
    redisReply *reply = ctl_call(context, ANSWER_SECONDS, 3, arguments, error);
    bool is_done = reply != NULL || strncmp(error, "ERR unknown ", 12) == 0;
    freeReplyObject(reply);
    return is_done;
}
