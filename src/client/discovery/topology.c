/* topology.c -- see topology.h. */
#include "client/discovery/topology.h"

#include "base/hash.h"
#include "base/mem.h"
#include "replica/leader_priority.h"
#include "replica/shard/shards.h"

static uint16_t port_of(const char *text)
{
    struct address address;
    (void)address_split(text, &address);
    return address.port;
}

/* Names such as node-1 repeat in every shard, and tools show only the first digits of an ID. The
 * first shard keeps the IDs that it had before it was sharded. */
static void write_id(uint32_t shard, const uint8_t *shard_id, uint64_t member,
                     char out[ROSTER_ID_BYTES])
{
    uint64_t mixed = hash_bytes(hash_mix(member, shard), slice_of(shard_id, RAFT_CLUSTER_ID_BYTES));
    roster_write_id(shard == SHARD_FIRST ? member : mixed, shard_id, out);
}

static uint64_t epoch_of(const struct replica *replica, uint32_t shard, uint64_t term)
{
    return shards_catalog(replica) == NULL ? term : term * LIMIT_SHARDS + shard;
}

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

static void look_at_own(const struct replica *replica, bool has_tls, struct topology_shard *out)
{
    struct roster roster;
    roster_look(replica, has_tls, &roster);
    const struct roster_node *master =
        roster.leader != NULL ? roster.leader : find_stand_in(&roster);
    uint32_t number = shards_state(replica)->number;
    const uint8_t *id = replica_configuration(replica)->cluster_id;
    write_id(number, id, RAFT_ID_NONE, out->id);
    out->epoch = epoch_of(replica, number, roster.term);
    out->has_leader = roster.leader != NULL;
    if (shards_route(replica, 0) != SLOT_UNREGISTERED) {
        out->slots = shards_state(replica)->owned;
    }
    for (out->count = 0; out->count < roster.count; out->count++) {
        const struct roster_node *from = &roster.nodes[out->count];
        struct topology_node *node = &out->nodes[out->count];
        bool responds = from->is_self || replica_is_heard(replica, from->member->id);
        *node = (struct topology_node){.member = from->member->id,
                                       .redis = from->redis,
                                       .raft_port = port_of(from->member->raft_address),
                                       .zone = replica_placement(replica, from->member->id)->zone,
                                       .is_self = from->is_self,
                                       .serves = from->serves,
                                       .is_online = from->serves || (from == master && responds),
                                       .match_index = from->match_index};
        write_id(number, id, from->member->id, node->id);
        out->master = from == master ? node : out->master;
    }
}

static void look_at_other(const struct replica *replica, uint32_t number, bool has_tls,
                          struct topology_shard *out)
{
    const uint8_t *id = shards_catalog(replica)->shards[number].id.bytes;
    const struct shard_status *status = shards_status(replica, number);
    const struct shard_roster *roster = shards_roster(replica, number);
    const struct shard_node *master = shards_master(replica, number);
    bool is_awaited = shards_is_awaited(replica, number);
    write_id(number, id, RAFT_ID_NONE, out->id);
    out->epoch = epoch_of(replica, number, status == NULL ? 0 : status->term);
    out->has_leader = is_awaited || shards_silent_ms(replica, number) <= SHARD_SILENT_MS_MAX;
    shards_slots_of(replica, number, &out->slots);
    for (out->count = 0; out->count < roster->count; out->count++) {
        const struct shard_node *from = &roster->nodes[out->count];
        struct topology_node *node = &out->nodes[out->count];
        bool serves = out->has_leader && status != NULL && (status->serving >> out->count & 1) != 0;
        *node = (struct topology_node){.member = from->id,
                                       .raft_port = port_of(from->raft_address),
                                       .zone = from->zone,
                                       .serves = serves,
                                       .is_online = serves || is_awaited};
        write_id(number, id, from->id, node->id);
        if (address_split(from->redis_address, &node->redis) && has_tls && from->tls_port != 0) {
            node->redis.port = from->tls_port;
        }
        out->master = from == master ? node : out->master;
    }
}

void topology_look(const struct replica *replica, bool has_tls, struct topology *out)
{
    const struct shard_catalog *catalog = shards_catalog(replica);
    const struct shard_state *state = shards_state(replica);
    uint32_t count_max = catalog == NULL ? 1 : shard_catalog_count(catalog) + 1;
    *out = (struct topology){.shards = mem_alloc_zeroed(count_max, sizeof(*out->shards))};
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (i == state->number) {
            out->own = &out->shards[out->count];
            look_at_own(replica, has_tls, &out->shards[out->count++]);
        }
        if (catalog != NULL && catalog->shards[i].exists &&
            (i != state->number || state->standing == SHARD_REMOVED)) {
            look_at_other(replica, i, has_tls, &out->shards[out->count++]);
        }
    }
    out->epoch = catalog == NULL ? 0 : catalog->version;
    for (uint32_t i = 0; i < out->count; i++) {
        out->epoch += out->shards[i].epoch;
    }
}

void topology_deinit(struct topology *topology)
{
    mem_free(topology->shards);
}
