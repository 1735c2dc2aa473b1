/* node_cluster.c -- with cluster-enabled a cluster shows itself as a Redis Cluster of one shard:
 * the leader is the master of all hash slots, the others are its replicas.
 *
 * Clients made for Redis Cluster ask for that, connect to all nodes, send what writes to the
 * master, and ask again when it is gone. Every node has every key, and does what it is asked for,
 * so nobody need be redirected (MOVED), nor be refused keys of several slots; cluster-redirect has
 * followers send clients to the leader all the same, which saves writes a hop.
 *
 * While nobody leads, each voter calls itself the master: it takes requests, and they are done as
 * soon as there is a leader. Replies as in Redis 7.0.
 */
#include <stdio.h>

#include "base/hash_slot.h"
#include "client/discovery/roster.h"
#include "client/node_commands.h"
#include "client/refusal.h"
#include "command/command_keys.h"
#include "replica/leader_priority.h"

struct view {
    struct session *session;
    struct roster roster;
    const struct roster_node *master; /* NULL: this node is no member */
};

/* The master while no leader is known: this node, or a voter if this node is a learner. */
static const struct roster_node *find_stand_in(const struct roster *roster)
{
    const struct roster_node *self = roster_self(roster);
    const struct roster_node *voter = NULL;
    if (self == NULL || self->member->role != RAFT_LEARNER) {
        return self;
    }
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_node *node = &roster->nodes[i];
        if (node->member->role == RAFT_VOTER && node->redis.port != 0 &&
            (voter == NULL || (node->serves && !voter->serves))) {
            voter = node;
        }
    }
    return voter != NULL ? voter : self; /* only this node accepts Redis clients */
}

static void look(struct session *session, struct view *out)
{
    out->session = session;
    roster_look(session->executor->replica, session->has_tls, &out->roster);
    out->master = out->roster.leader != NULL ? out->roster.leader : find_stand_in(&out->roster);
}

/* A voter that stands in for the leader is online as long as it responds. */
static bool is_online(const struct view *view, const struct roster_node *node)
{
    const struct replica *replica = view->session->executor->replica;
    return node->serves ||
           (node == view->master && (node->is_self || replica_is_heard(replica, node->member->id)));
}

/* ---- The nodes, in the three forms that clients ask for ---- */

static void reply_slots_node(struct reply *reply, const struct roster_node *node)
{
    reply_array(reply, 4);
    reply_bulk_string(reply, node->redis.host);
    reply_integer(reply, node->redis.port);
    reply_bulk_string(reply, node->id);
    reply_map(reply, 0);
}

/* Clients connect to whoever stands here: so only those do that serve. */
static void reply_slots(const struct view *view)
{
    struct reply *reply = &view->session->reply;
    const struct roster *roster = &view->roster;
    if (view->master == NULL) {
        reply_array(reply, 0);
        return;
    }
    uint32_t replicas = 0;
    for (uint32_t i = 0; i < roster->count; i++) {
        replicas += &roster->nodes[i] != view->master && roster->nodes[i].serves;
    }
    reply_array(reply, 1);
    reply_array(reply, 3 + (uint64_t)replicas);
    reply_integer(reply, 0);
    reply_integer(reply, HASH_SLOTS - 1);
    reply_slots_node(reply, view->master);
    for (uint32_t i = 0; i < roster->count; i++) {
        if (&roster->nodes[i] != view->master && roster->nodes[i].serves) {
            reply_slots_node(reply, &roster->nodes[i]);
        }
    }
}

static void reply_shards_node(const struct view *view, const struct roster_node *node)
{
    struct reply *reply = &view->session->reply;
    const char *zone = replica_placement(view->session->executor->replica, node->member->id)->zone;
    reply_map(reply, zone[0] == '\0' ? 7 : 8);
    reply_bulk_string(reply, "id");
    reply_bulk_string(reply, node->id);
    reply_bulk_string(reply, view->session->has_tls ? "tls-port" : "port");
    reply_integer(reply, node->redis.port);
    reply_bulk_string(reply, "ip");
    reply_bulk_string(reply, node->redis.host);
    reply_bulk_string(reply, "endpoint");
    reply_bulk_string(reply, node->redis.host);
    reply_bulk_string(reply, "role");
    reply_bulk_string(reply, node == view->master ? "master" : "replica");
    reply_bulk_string(reply, "replication-offset");
    reply_integer(reply, (int64_t)node->match_index);
    reply_bulk_string(reply, "health");
    reply_bulk_string(reply, is_online(view, node) ? "online" : "fail");
    if (zone[0] != '\0') {
        reply_bulk_string(reply, "availability-zone");
        reply_bulk_string(reply, zone);
    }
}

static void reply_shards(const struct view *view)
{
    struct reply *reply = &view->session->reply;
    reply_array(reply, 1);
    reply_map(reply, 2);
    reply_bulk_string(reply, "slots");
    reply_array(reply, 2);
    reply_integer(reply, 0);
    reply_integer(reply, HASH_SLOTS - 1);
    reply_bulk_string(reply, "nodes");
    reply_array(reply, view->roster.count);
    for (uint32_t i = 0; i < view->roster.count; i++) {
        reply_shards_node(view, &view->roster.nodes[i]);
    }
}

/* A line of CLUSTER NODES, without its end. */
static void write_node(const struct view *view, const struct roster_node *node, struct buf *out)
{
    bool is_master = node == view->master;
    bool is_up = is_online(view, node);
    struct address raft;
    (void)address_split(node->member->raft_address, &raft);
    buf_append_format(out, "%s %s:%u@%u %s%s%s %s 0 0 %llu %s", node->id, node->redis.host,
                      node->redis.port, raft.port, node->is_self ? "myself," : "",
                      is_master ? "master" : "slave", is_up ? "" : ",fail",
                      is_master || view->master == NULL ? "-" : view->master->id,
                      (unsigned long long)view->roster.term, is_up ? "connected" : "disconnected");
    if (is_master) {
        buf_append_format(out, " 0-%d", HASH_SLOTS - 1);
    }
}

static void reply_nodes(const struct view *view)
{
    struct buf text = {0};
    for (uint32_t i = 0; i < view->roster.count; i++) {
        write_node(view, &view->roster.nodes[i], &text);
        buf_append_byte(&text, '\n');
    }
    reply_verbatim(&view->session->reply, "txt", buf_slice(&text));
    buf_deinit(&text);
}

static void reply_replicas(const struct view *view, struct slice id)
{
    struct reply *reply = &view->session->reply;
    if (view->master == NULL || !slice_equals(id, slice_of_string(view->master->id))) {
        reply_error_format(reply, "ERR No master has the id %.*s: CLUSTER NODES lists them",
                           (int)(id.size < 64 ? id.size : 64), (const char *)id.bytes);
        return;
    }
    reply_array(reply, view->roster.count - 1);
    for (uint32_t i = 0; i < view->roster.count; i++) {
        if (&view->roster.nodes[i] != view->master) {
            struct buf line = {0};
            write_node(view, &view->roster.nodes[i], &line);
            reply_bulk(reply, buf_slice(&line));
            buf_deinit(&line);
        }
    }
}

/* ---- The rest ---- */

static void reply_info(const struct view *view)
{
    const char *state = view->roster.leader == NULL ? "fail" : "ok";
    unsigned long long term = view->roster.term;
    struct buf text = {0};
    buf_append_format(&text,
                      "cluster_state:%s\r\ncluster_slots_assigned:%d\r\ncluster_slots_ok:%d\r\n"
                      "cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\n",
                      state, HASH_SLOTS, HASH_SLOTS);
    buf_append_format(&text,
                      "cluster_known_nodes:%u\r\ncluster_size:1\r\ncluster_current_epoch:%llu\r\n"
                      "cluster_my_epoch:%llu\r\n",
                      view->roster.count, term, term);
    reply_verbatim(&view->session->reply, "txt", buf_slice(&text));
    buf_deinit(&text);
}

static uint32_t reply_link(const struct view *view, const struct roster_node *node,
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
    for (uint32_t i = 0; i < view->roster.count; i++) {
        const struct roster_node *node = &view->roster.nodes[i];
        struct host_peer peer;
        if (!node->is_self) {
            host->get_peer(host->context, node->member->id, &peer);
            count += reply_link(view, node, "to", &peer.to);
            count += reply_link(view, node, "from", &peer.from);
        }
    }
    reply_deferred_array(&view->session->reply, begin, count);
}

static void reply_id(const struct view *view)
{
    roster_reply_own_id(&view->roster, &view->session->reply);
}

static void reply_cluster_help(struct session *session)
{
    static const char *const lines[] = {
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
        "    Return the ID of the cluster's only shard.",
        "NODES",
        "    Describe the nodes, one per line.",
        "REPLICAS <node-id>",
        "    List the replicas of the master.",
        "SHARDS",
        "    Describe the nodes of the cluster's only shard.",
        "SLOTS",
        "    Return the range of hash slots and the nodes that serve it.",
    };
    node_reply_help(session, "CLUSTER", lines, sizeof(lines) / sizeof(lines[0]));
}

/* A node that has just started may know nobody but itself. Some clients forget all nodes but those
 * that they are told of, and would be lost with this one: they ask another. */
static bool is_new(const struct view *view)
{
    return view->roster.leader == NULL &&
           replica_last_leader(view->session->executor->replica) == RAFT_ID_NONE;
}

/* False: there is no such subcommand here. */
static bool answer(struct session *session, enum command_id id, const struct slice *arguments)
{
    struct view view;
    look(session, &view);
    if (id == COMMAND_ASKING) {
        reply_ok(&session->reply);
    } else if (is_new(&view)) {
        reply_error(&session->reply, ERROR_NO_LEADER);
    } else if (id == COMMAND_CLUSTER_HELP) {
        reply_cluster_help(session);
    } else if (id == COMMAND_CLUSTER_INFO) {
        reply_info(&view);
    } else if (id == COMMAND_CLUSTER_KEYSLOT) {
        reply_integer(&session->reply, hash_slot(arguments[2]));
    } else if (id == COMMAND_CLUSTER_LINKS) {
        reply_links(&view);
    } else if (id == COMMAND_CLUSTER_MYID) {
        reply_id(&view);
    } else if (id == COMMAND_CLUSTER_MYSHARDID) {
        reply_bulk_string(&session->reply, view.roster.shard_id);
    } else if (id == COMMAND_CLUSTER_NODES) {
        reply_nodes(&view);
    } else if (id == COMMAND_CLUSTER_REPLICAS || id == COMMAND_CLUSTER_SLAVES) {
        reply_replicas(&view, arguments[2]);
    } else if (id == COMMAND_CLUSTER_SHARDS) {
        reply_shards(&view);
    } else if (id == COMMAND_CLUSTER_SLOTS) {
        reply_slots(&view);
    } else {
        return false;
    }
    return true;
}

bool node_is_in_cluster_mode(const struct session *session)
{
    return replica_options(session->executor->replica)->is_cluster;
}

enum execute_result node_cluster(struct session *session, const struct slice *arguments,
                                 uint32_t arguments_count)
{
    const struct command *command = command_lookup_words(arguments, arguments_count);
    bool is_of_keys = command->id == COMMAND_CLUSTER_COUNTKEYSINSLOT ||
                      command->id == COMMAND_CLUSTER_GETKEYSINSLOT;
    if (is_of_keys &&
        (node_is_in_cluster_mode(session) || session_waits_for(session, WAIT_SLOT_WALK))) {
        return node_slot_keys(session, arguments, arguments_count);
    }
    if (!node_is_in_cluster_mode(session)) {
        reply_error(&session->reply, "ERR This instance has cluster support disabled");
    } else if (!answer(session, command->id, arguments)) {
        reply_error(&session->reply, "ERR Quorum does not manage members or slots with CLUSTER "
                                     "commands. See QUORUM HELP for the membership commands");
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
    struct view view;
    if (!node_is_in_cluster_mode(session) || session->kind != SESSION_RESP ||
        command->class == COMMAND_CLASS_NODE || (is_read && session->is_local_reader)) {
        return false;
    }
    command_keys_begin(&keys, command, arguments, arguments_count);
    if (!command_keys_next(&keys, &key)) {
        return false;
    }
    look(session, &view);
    if (view.roster.leader == NULL || view.roster.leader->is_self) {
        return false;
    }
    (void)snprintf(error, NODE_MOVED_BYTES, "MOVED %u %s:%u", hash_slot(arguments[key.argument]),
                   view.master->redis.host, view.master->redis.port);
    return true;
}
