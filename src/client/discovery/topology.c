/* topology.c -- see topology.h. */
#include "client/discovery/topology.h"

#include "base/hash.h"
#include "base/mem.h"
#include "replica/members/leader_priority.h"
#include "replica/read/currency.h"
#include "replica/service.h"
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

/* The master while no leader is settled. A voter in an election names itself, because it runs
 * requests as soon as there is a leader. Any other node names the node that most likely leads. */
static const struct roster_node *find_stand_in(const struct replica *replica,
                                               const struct roster *roster)
{
    uint64_t leader = replica_raft_status(replica)->leader;
    bool is_stranded = replica_is_stranded(replica);
    bool votes = replica_raft_status(replica)->is_voter;
    const struct roster_node *best = NULL;
    uint32_t best_merit = 0;
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_node *node = &roster->nodes[i];
        uint64_t id = node->member->id;
        bool is_voter = node->member->role == RAFT_VOTER;
        uint32_t merit = 0;
        if (id == leader) {
            merit = 6;
        } else if (node->is_self) {
            merit = is_stranded ? 0 : is_voter && !replica_is_loading(replica) ? 5 : 1;
        } else if (is_voter) {
            merit =
                is_stranded && votes && id == replica_last_leader(replica) ? 4 : 2 + node->serves;
        }
        if (node->redis.port != 0 && merit > best_merit) {
            best = node;
            best_merit = merit;
        }
    }
    return best;
}

static void look_at_own(const struct replica *replica, bool has_tls, struct topology_shard *out)
{
    struct roster roster;
    roster_look(replica, has_tls, &roster);
    const struct roster_node *master =
        roster.leader != NULL ? roster.leader : find_stand_in(replica, &roster);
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
        bool serves = out->has_leader && status != NULL &&
                      (status->serving >> out->count & 1) != 0 && from->redis_address[0] != '\0';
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
