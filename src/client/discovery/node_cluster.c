/* node_cluster.c -- with cluster-enabled, a cluster shows itself as a Redis Cluster: the leader of
 * each shard is the master of its hash slots, and the other nodes are its replicas.
 *
 * Every node has all keys of its shard and serves every request for them, so a client is redirected
 * only to another shard (shard/routing.h). cluster-redirect makes followers send clients to the
 * leader all the same, which saves writes a hop.
 *
 * During an election, each voter calls itself the master: it takes requests, and they are done as
 * soon as there is a leader. A node that cannot know the masters refuses to map the slots, so that
 * clients ask another one.
 */
#include <stdio.h>

#include "base/hash_slot.h"
#include "client/discovery/topology.h"
#include "client/node_commands.h"
#include "client/request/refusal.h"
#include "command/command_keys.h"
#include "replica/read/currency.h"
#include "replica/shard/shards.h"

struct view {
    struct session *session;
    const struct slice *arguments;
    struct topology topology;
};

/* ---- The nodes, in the three forms that clients ask for ---- */

/* The client is to use the host at which it has reached this node. */
static bool hides_hosts(const struct session *session)
{
    return replica_options(session->executor->replica)->endpoint_type == ENDPOINT_UNKNOWN;
}

static void reply_slots_node(struct session *session, const struct topology_node *node)
{
    struct reply *reply = &session->reply;
    reply_array(reply, 4);
    if (hides_hosts(session)) {
        reply_null(reply);
    } else {
        reply_bulk_string(reply, node->redis.host);
    }
    reply_integer(reply, node->redis.port);
    reply_bulk_string(reply, node->id);
    reply_map(reply, hides_hosts(session));
    if (hides_hosts(session)) {
        reply_bulk_string(reply, "ip");
        reply_bulk_string(reply, node->redis.host);
    }
}

/* Clients connect to every node that is listed, so only those that serve are. */
static void reply_slots_range(struct session *session, const struct topology_shard *shard,
                              struct slot_range range)
{
    struct reply *reply = &session->reply;
    uint32_t replicas = 0;
    for (uint32_t i = 0; i < shard->count; i++) {
        replicas += &shard->nodes[i] != shard->master && shard->nodes[i].serves;
    }
    reply_array(reply, 3 + (uint64_t)replicas);
    reply_integer(reply, range.first);
    reply_integer(reply, range.last);
    reply_slots_node(session, shard->master);
    for (uint32_t i = 0; i < shard->count; i++) {
        if (&shard->nodes[i] != shard->master && shard->nodes[i].serves) {
            reply_slots_node(session, &shard->nodes[i]);
        }
    }
}

static void reply_slots(const struct view *view)
{
    struct reply *reply = &view->session->reply;
    size_t begin = reply_deferred_begin(reply);
    uint32_t count = 0;
    for (uint32_t slot = 0; slot < HASH_SLOTS;) {
        struct slot_range range = {slot, slot};
        for (uint32_t i = 0; i < view->topology.count; i++) {
            const struct topology_shard *shard = &view->topology.shards[i];
            if (slot_set_has(&shard->slots, slot) &&
                slot_set_next_range(&shard->slots, slot, &range) && shard->master != NULL) {
                reply_slots_range(view->session, shard, range);
                count++;
            }
        }
        slot = range.last + 1;
    }
    reply_deferred_array(reply, begin, count);
}

static void reply_shards_node(const struct view *view, const struct topology_shard *shard,
                              const struct topology_node *node)
{
    struct reply *reply = &view->session->reply;
    reply_map(reply, node->zone[0] == '\0' ? 7 : 8);
    reply_bulk_string(reply, "id");
    reply_bulk_string(reply, node->id);
    reply_bulk_string(reply, view->session->has_tls ? "tls-port" : "port");
    reply_integer(reply, node->redis.port);
    reply_bulk_string(reply, "ip");
    reply_bulk_string(reply, node->redis.host);
    reply_bulk_string(reply, "endpoint");
    reply_bulk_string(reply, hides_hosts(view->session) ? "" : node->redis.host);
    reply_bulk_string(reply, "role");
    reply_bulk_string(reply, node == shard->master ? "master" : "replica");
    reply_bulk_string(reply, "replication-offset");
    reply_integer(reply, (int64_t)node->match_index);
    reply_bulk_string(reply, "health");
    reply_bulk_string(reply, node->is_online ? "online" : "fail");
    if (node->zone[0] != '\0') {
        reply_bulk_string(reply, "availability-zone");
        reply_bulk_string(reply, node->zone);
    }
}

static void reply_shard(const struct view *view, const struct topology_shard *shard)
{
    struct reply *reply = &view->session->reply;
    struct slot_range range;
    uint32_t ends = 0;
    reply_map(reply, 2);
    reply_bulk_string(reply, "slots");
    size_t begin = reply_deferred_begin(reply);
    for (uint32_t from = 0; slot_set_next_range(&shard->slots, from, &range);
         from = range.last + 1) {
        reply_integer(reply, range.first);
        reply_integer(reply, range.last);
        ends += 2;
    }
    reply_deferred_array(reply, begin, ends);
    reply_bulk_string(reply, "nodes");
    reply_array(reply, shard->count);
    for (uint32_t i = 0; i < shard->count; i++) {
        reply_shards_node(view, shard, &shard->nodes[i]);
    }
}

static void reply_shards(const struct view *view)
{
    reply_array(&view->session->reply, view->topology.count);
    for (uint32_t i = 0; i < view->topology.count; i++) {
        reply_shard(view, &view->topology.shards[i]);
    }
}

/* A line of CLUSTER NODES, without its end. */
static void write_node(const struct topology_shard *shard, const struct topology_node *node,
                       struct buf *out)
{
    bool is_master = node == shard->master;
    buf_append_format(out, "%s %s:%u@%u %s%s%s %s 0 0 %llu %s", node->id, node->redis.host,
                      node->redis.port, node->raft_port, node->is_self ? "myself," : "",
                      is_master ? "master" : "slave", node->is_online ? "" : ",fail",
                      is_master || shard->master == NULL ? "-" : shard->master->id,
                      (unsigned long long)shard->epoch,
                      node->is_online ? "connected" : "disconnected");
    if (is_master && slot_set_count(&shard->slots) > 0) {
        buf_append_byte(out, ' ');
        slot_set_format(&shard->slots, ' ', out);
    }
}

static void reply_nodes(const struct view *view)
{
    struct buf text = {0};
    for (uint32_t i = 0; i < view->topology.count; i++) {
        const struct topology_shard *shard = &view->topology.shards[i];
        for (uint32_t j = 0; j < shard->count; j++) {
            write_node(shard, &shard->nodes[j], &text);
            buf_append_byte(&text, '\n');
        }
    }
    reply_verbatim(&view->session->reply, "txt", buf_slice(&text));
    buf_deinit(&text);
}

static void reply_replicas(const struct view *view)
{
    const struct slice id = view->arguments[2];
    struct reply *reply = &view->session->reply;
    const struct topology_shard *shard = NULL;
    for (uint32_t i = 0; i < view->topology.count; i++) {
        const struct topology_node *master = view->topology.shards[i].master;
        if (master != NULL && slice_equals(id, slice_of_string(master->id))) {
            shard = &view->topology.shards[i];
        }
    }
    if (shard == NULL) {
        reply_error_format(reply, "ERR No master has the id %.*s: CLUSTER NODES lists them",
                           (int)(id.size < 64 ? id.size : 64), (const char *)id.bytes);
        return;
    }
    reply_array(reply, shard->count - 1);
    for (uint32_t i = 0; i < shard->count; i++) {
        if (&shard->nodes[i] != shard->master) {
            struct buf line = {0};
            write_node(shard, &shard->nodes[i], &line);
            reply_bulk(reply, buf_slice(&line));
            buf_deinit(&line);
        }
    }
}

/* ---- The rest ---- */

/* The state is that of this shard: it serves its slots whatever happens to the others. */
static void reply_info(const struct view *view)
{
    const struct topology_shard *own = view->topology.own;
    const struct replica *replica = view->session->executor->replica;
    uint32_t assigned = 0, failed = 0, nodes = 0, size = 0;
    for (uint32_t i = 0; i < view->topology.count; i++) {
        const struct topology_shard *shard = &view->topology.shards[i];
        uint32_t slots = slot_set_count(&shard->slots);
        assigned += slots;
        bool is_up = shard == own ? !replica_is_stranded(replica) : shard->has_leader;
        failed += is_up ? 0 : slots;
        nodes += shard->count;
        size += slots > 0;
    }
    bool is_ok = own->has_leader && assigned == HASH_SLOTS && !replica_lacks_data(replica);
    struct buf text = {0};
    buf_append_format(&text,
                      "cluster_state:%s\r\ncluster_slots_assigned:%u\r\ncluster_slots_ok:%u\r\n"
                      "cluster_slots_pfail:0\r\ncluster_slots_fail:%u\r\n",
                      is_ok ? "ok" : "fail", assigned, assigned - failed, failed);
    buf_append_format(&text,
                      "cluster_known_nodes:%u\r\ncluster_size:%u\r\ncluster_current_epoch:%llu\r\n"
                      "cluster_my_epoch:%llu\r\n",
                      nodes, size, (unsigned long long)view->topology.epoch,
                      (unsigned long long)own->epoch);
    reply_verbatim(&view->session->reply, "txt", buf_slice(&text));
    buf_deinit(&text);
}

static uint32_t reply_link(const struct view *view, const struct topology_node *node,
                           const char *direction, const struct host_link *link)
{
    struct reply *reply = &view->session->reply;
    const struct replica_host *host = node_host(view->session);
    if (!link->is_up) {
        return 0;
    }
    reply_map(reply, 6);
    reply_bulk_string(reply, "direction");
    reply_bulk_string(reply, direction);
    reply_bulk_string(reply, "node");
    reply_bulk_string(reply, node->id);
    reply_bulk_string(reply, "create-time");
    reply_integer(reply, host->wall_us(host->context) / 1000 - (int64_t)link->age_ms);
    reply_bulk_string(reply, "events");
    reply_bulk_string(reply, link->unsent_bytes > 0 ? "rw" : "r");
    reply_bulk_string(reply, "send-buffer-allocated");
    reply_integer(reply, (int64_t)link->buffer_bytes);
    reply_bulk_string(reply, "send-buffer-used");
    reply_integer(reply, (int64_t)link->unsent_bytes);
    return 1;
}

static void reply_links(const struct view *view)
{
    const struct replica_host *host = node_host(view->session);
    size_t begin = reply_deferred_begin(&view->session->reply);
    uint32_t count = 0;
    for (uint32_t i = 0; i < view->topology.own->count; i++) {
        const struct topology_node *node = &view->topology.own->nodes[i];
        struct host_peer peer;
        if (!node->is_self) {
            host->get_peer(host->context, node->member, &peer);
            count += reply_link(view, node, "to", &peer.to);
            count += reply_link(view, node, "from", &peer.from);
        }
    }
    reply_deferred_array(&view->session->reply, begin, count);
}

static void reply_id(const struct view *view)
{
    const struct topology_shard *own = view->topology.own;
    for (uint32_t i = 0; i < own->count; i++) {
        if (own->nodes[i].is_self) {
            reply_bulk_string(&view->session->reply, own->nodes[i].id);
            return;
        }
    }
    reply_error(&view->session->reply, ROSTER_ERROR_NO_MEMBER);
}

/* Redis counts the other masters that report the node as failing. Here only the leader of the
 * node's own shard reports on it. */
static void reply_failure_reports(const struct view *view)
{
    const struct slice id = view->arguments[2];
    for (uint32_t i = 0; i < view->topology.count; i++) {
        const struct topology_shard *shard = &view->topology.shards[i];
        for (uint32_t j = 0; j < shard->count; j++) {
            const struct topology_node *node = &shard->nodes[j];
            if (slice_equals(id, slice_of_string(node->id))) {
                bool has_reporter =
                    shard->has_leader && shard->master != NULL && !shard->master->is_self;
                reply_integer(&view->session->reply,
                              has_reporter && !node->is_online && !node->is_self);
                return;
            }
        }
    }
    reply_error_format(&view->session->reply, "ERR Unknown node %.*s",
                       (int)(id.size < 128 ? id.size : 128), (const char *)id.bytes);
}

static void reply_cluster_help(const struct view *view)
{
    static const char *const lines[] = {
        "COUNT-FAILURE-REPORTS <node-id>",
        "    Count the other masters that report the node as failing.",
        "COUNTKEYSINSLOT <slot>",
        "    Count the keys of a hash slot.",
        "GETKEYSINSLOT <slot> <count>",
        "    List keys of a hash slot.",
        "INFO",
        "    Return information about the cluster.",
        "KEYSLOT <key>",
        "    Return the hash slot of a key.",
        "LINKS",
        "    Describe the connections to and from the other nodes.",
        "MYID",
        "    Return the ID of this node.",
        "MYSHARDID",
        "    Return the ID of this node's shard.",
        "NODES",
        "    Describe the nodes, one per line.",
        "REPLICAS <node-id>",
        "    List the replicas of the master.",
        "SAVECONFIG",
        "    Do nothing: the cluster's configuration is always on disk.",
        "SHARDS",
        "    Describe the shards and their nodes.",
        "SLOT-STATS SLOTSRANGE <start> <end> | ORDERBY <metric> [LIMIT <n>] [ASC|DESC]",
        "    Return the number of keys in each hash slot of this shard.",
        "    The metric is KEY-COUNT, MEMORY-BYTES or OPERATIONS.",
        "SLOTS",
        "    Return the ranges of hash slots and the nodes that serve them.",
    };
    node_reply_help(view->session, "CLUSTER", lines, sizeof(lines) / sizeof(lines[0]));
}

static void reply_nothing_to_do(const struct view *view)
{
    reply_ok(&view->session->reply);
}

static void reply_slot_of_key(const struct view *view)
{
    reply_integer(&view->session->reply, hash_slot(view->arguments[2]));
}

static void reply_shard_id(const struct view *view)
{
    reply_bulk_string(&view->session->reply, view->topology.own->id);
}

/* What a node must have to answer truthfully. Each choice includes those before it. */
enum knowledge { KNOWS_LEADER, KNOWS_NODES, KNOWS_SLOTS };

static const struct answer {
    void (*reply)(const struct view *view);
    bool always_works;
    enum knowledge needs;
    node_command *walk; /* replies instead, over several event-loop iterations */
} answers[COMMAND_ID_COUNT] = {
    [COMMAND_ASKING] = {reply_nothing_to_do, .always_works = true},
    [COMMAND_CLUSTER_SAVECONFIG] = {reply_nothing_to_do, .always_works = true},
    [COMMAND_CLUSTER_HELP] = {reply_cluster_help, .always_works = true},
    [COMMAND_CLUSTER_INFO] = {reply_info, .always_works = true},
    [COMMAND_CLUSTER_KEYSLOT] = {reply_slot_of_key, .always_works = true},
    [COMMAND_CLUSTER_COUNT_FAILURE_REPORTS] = {reply_failure_reports, .needs = KNOWS_LEADER},
    [COMMAND_CLUSTER_LINKS] = {reply_links, .needs = KNOWS_LEADER},
    [COMMAND_CLUSTER_MYID] = {reply_id, .needs = KNOWS_LEADER},
    [COMMAND_CLUSTER_MYSHARDID] = {reply_shard_id, .needs = KNOWS_LEADER},
    [COMMAND_CLUSTER_NODES] = {reply_nodes, .needs = KNOWS_NODES},
    [COMMAND_CLUSTER_REPLICAS] = {reply_replicas, .needs = KNOWS_NODES},
    [COMMAND_CLUSTER_SLAVES] = {reply_replicas, .needs = KNOWS_NODES},
    [COMMAND_CLUSTER_SHARDS] = {reply_shards, .needs = KNOWS_SLOTS},
    [COMMAND_CLUSTER_SLOTS] = {reply_slots, .needs = KNOWS_SLOTS},
    [COMMAND_CLUSTER_SLOT_STATS] = {.walk = node_slot_stats},
    [COMMAND_CLUSTER_COUNTKEYSINSLOT] = {.walk = node_slot_keys},
    [COMMAND_CLUSTER_GETKEYSINSLOT] = {.walk = node_slot_keys},
};

/* The error reply of a node that cannot answer truthfully, or NULL. Some clients forget all nodes
 * but those in the reply, and would be lost with this one. After an error they ask another. */
static const char *find_refusal(const struct replica *replica, enum knowledge needs)
{
    if (replica_last_leader(replica) == RAFT_ID_NONE ||
        (needs == KNOWS_SLOTS && replica_is_stranded(replica))) {
        return ERROR_NO_LEADER;
    }
    return needs >= KNOWS_NODES && replica_lacks_data(replica) ? ERROR_LOADING : NULL;
}

/* False: there is no such subcommand here. */
static bool answer(struct session *session, enum command_id id, const struct slice *arguments)
{
    struct replica *replica = session->executor->replica;
    const struct answer *row = &answers[id];
    const char *refusal = row->always_works ? NULL : find_refusal(replica, row->needs);
    if (refusal != NULL) {
        reply_error(&session->reply, refusal);
    } else if (row->reply != NULL) {
        struct view view = {.session = session, .arguments = arguments};
        topology_look(replica, session->has_tls, &view.topology);
        row->reply(&view);
        topology_deinit(&view.topology);
    }
    return refusal != NULL || row->reply != NULL;
}

enum execute_result node_cluster(struct session *session, const struct slice *arguments,
                                 uint32_t arguments_count)
{
    const struct command *command = command_lookup_words(arguments, arguments_count);
    node_command *walk = answers[command->id].walk;
    /* Shards have slots to balance, whichever kind of client they serve. */
    const bool is_for_balance = walk == node_slot_stats &&
                                shards_state(session->executor->replica)->standing == SHARD_MEMBER;
    if (walk != NULL && (is_for_balance || node_is_in_cluster_mode(session) ||
                         session_waits_for(session, WAIT_SLOT_WALK))) {
        return walk(session, arguments, arguments_count);
    }
    if (!node_is_in_cluster_mode(session)) {
        reply_error(&session->reply, "ERR This instance has cluster support disabled");
    } else if (!answer(session, command->id, arguments)) {
        reply_error(&session->reply,
                    "ERR Quorum does not manage members or slots with CLUSTER "
                    "commands. Use quorumctl rebalance to move slots, and the option shard-of to "
                    "add a shard. See QUORUM HELP for the membership commands");
    }
    return EXECUTE_TAKEN;
}

/* The master is where writes are answered soonest; reads are as good here for who says READONLY. */
bool node_cluster_redirects(struct session *session, const struct command *command,
                            const struct slice *arguments, uint32_t arguments_count, char *error)
{
    bool is_read = command->class == COMMAND_CLASS_READ;
    struct command_keys keys;
    struct command_key key;
    struct roster roster;
    if (!node_is_in_cluster_mode(session) || session->kind != SESSION_RESP ||
        command->class == COMMAND_CLASS_NODE || (is_read && session->is_local_reader)) {
        return false;
    }
    command_keys_begin(&keys, command, arguments, arguments_count);
    if (!command_keys_next(&keys, &key)) {
        return false;
    }
    roster_look(session->executor->replica, session->has_tls, &roster);
    if (roster.leader == NULL || roster.leader->is_self) {
        return false;
    }
    (void)snprintf(error, NODE_MOVED_BYTES, "MOVED %u %s:%u", hash_slot(arguments[key.argument]),
                   hides_hosts(session) ? "" : roster.leader->redis.host,
                   roster.leader->redis.port);
    return true;
}
