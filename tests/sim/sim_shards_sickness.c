/* sim_shards_sickness.c -- faults that outlast all timeouts: a cut between exactly two shards, or
 * hung disks on a majority of one shard.
 *
 * Clients use few keys, so the number of locks says little. It stays bounded if locks and decision
 * records end in time. Under a cut all must. Under a hang, those of the healthy shards must, unless
 * they began before the stall could be known. A shard that joins during the hang cannot know it,
 * because the hung shard has not heard of the new one. It gives up its locks after a timeout, but
 * if it is removed and stopped before that, only their hung home can end them.
 */
#include "sim/sim_shards_internal.h"

#include <inttypes.h>

#include "base/min_max.h"
#include "replica/call/calls_internal.h"
#include "sim/lab_excuse.h"

enum { RECOVERY_MS = 3000, REPORT_MS = 1000, WATCHED_MS = 1500 };
enum { ALL_SITES = (1 << SIM_SITES_MAX) - 1 };

static uint64_t find_age_ms_max(const struct sim_world *world)
{
    return 2 * world->sites[0].sim.request_timeout_ms + RECOVERY_MS;
}

/* A bit for each site that shard 0's catalog lists. Without a leader there, all members count. */
static uint32_t find_members(struct sim_world *world)
{
    const struct shard_catalog *catalog = sim_world_catalog(world);
    uint32_t members = 0;
    for (uint32_t i = 0; i < world->labs.count; i++) {
        const struct sim_site *site = &world->sites[i];
        members |= (uint32_t)(site->seen.standing == SHARD_MEMBER &&
                              (catalog == NULL || sim_site_number(site, catalog) != SHARD_NONE))
                   << i;
    }
    return members;
}

/* Shard 0 is the usual home, so it is drawn more often. */
static struct lab *draw_lab(struct sim_world *world, uint32_t sites)
{
    uint32_t site = sim_world_below(world, 2) == 0 ? 0 : SIM_SITES_MAX;
    while ((sites >> site & 1) == 0) {
        site = (uint32_t)sim_world_below(world, world->labs.count);
    }
    world->sickness.sites |= 1u << site;
    return world->labs.labs[site];
}

static void cut_pair(struct sim_world *world, uint32_t members)
{
    struct lab *one = draw_lab(world, members);
    struct lab *other = draw_lab(world, members & ~world->sickness.sites);
    const uint64_t directions = 1 + sim_world_below(world, 3);
    lab_shards_cut_link(one, other, (directions & 1) != 0);
    lab_shards_cut_link(other, one, (directions & 2) != 0);
    world->counts[SIM_LASTING_CUTS]++;
}

/* One of three nodes may be spared, which is the leader in some runs. */
static void hang_majority(struct sim_world *world, uint32_t members)
{
    struct lab *lab = draw_lab(world, members);
    const uint64_t spared = sim_world_below(world, lab->nodes_count + 1);
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        if (i != spared || lab->nodes_count == 1) {
            lab->nodes[i].disk.stalls_until_ms = world->sickness.until_ms;
        }
    }
    world->counts[SIM_HUNG_MAJORITIES]++;
}

bool sim_sickness_begin(struct sim_world *world)
{
    const struct sim *sim = &world->sites[0].sim;
    const uint32_t members = find_members(world);
    if (sim->has_old_shards || !sim_world_has_leaders(world) || __builtin_popcount(members) < 2) {
        return false;
    }
    struct sim_sickness *sickness = &world->sickness;
    sickness->is_cut = __builtin_popcount(members) > 2 && sim_world_below(world, 3) > 0;
    sickness->known_ms =
        sim->lab.now_ms + (sickness->is_cut ? 0 : sim->request_timeout_ms + REPORT_MS);
    sickness->until_ms = sickness->known_ms + find_age_ms_max(world) + WATCHED_MS;
    sickness->commits = world->counts[SIM_COMMITS];
    sickness->members = members;
    sickness->newcomers_count = 0;
    sickness->commit_index = 0;
    (sickness->is_cut ? cut_pair : hang_majority)(world, members);
    return true;
}

/* How long ago the record's transaction may have begun. A node that was behind has seen a lock
 * later than its shard granted it. A decision can follow its first lock after a wait for the
 * others. */
static uint64_t find_age_ms(const struct replica *replica, const struct call_table *table,
                            const struct call_record *record)
{
    const uint64_t seen_ms = minus_u64(replica->now_ms, record->seen_ms);
    if (table == &replica->calls->decisions) {
        return seen_ms + replica->options.request_timeout_ms;
    }
    const int64_t granted_ms = ((const struct lock *)record)->granted_ms;
    const int64_t held_ms = granted_ms == 0 ? 0 : keyspace_clock(replica->keyspace) - granted_ms;
    return max_u64(seen_ms, held_ms < 0 ? 0 : (uint64_t)held_ms);
}

/* A lock ends by the timeouts of its origin, which may have the slowest clock of all nodes. */
static uint64_t find_age_ms_max_at(const struct sim_world *world, const struct lab_node *leader)
{
    uint64_t slowest = leader->clock_per_mille;
    for (uint32_t i = 0; i < world->labs.count; i++) {
        const struct lab *lab = world->labs.labs[i];
        for (uint32_t n = 0; n < lab->nodes_count; n++) {
            slowest = min_u64(slowest, lab->nodes[n].clock_per_mille);
        }
    }
    return find_age_ms_max(world) * leader->clock_per_mille / slowest;
}

/* Iterates over the running replicas of these sites that have a catalog. at begins as 0. */
static const struct replica *next_replica(const struct sim_world *world, uint32_t sites,
                                          uint32_t *at)
{
    while (*at < world->labs.count * LAB_NODES_MAX) {
        const uint32_t site = *at / LAB_NODES_MAX;
        const struct replica *replica = world->labs.labs[site]->nodes[*at % LAB_NODES_MAX].replica;
        ++*at;
        if ((sites >> site & 1) != 0 && replica != NULL && shards_catalog(replica) != NULL) {
            return replica;
        }
    }
    return NULL;
}

static bool is_running(const struct sim_world *world, const struct call_origin *origin)
{
    bool is_found = false;
    const struct replica *replica;
    for (uint32_t at = 0; (replica = next_replica(world, ALL_SITES, &at)) != NULL;) {
        is_found |= calls_origin(replica).node == origin->node;
    }
    return is_found;
}

static bool is_newcomer(const struct sim_sickness *sickness, uint64_t node)
{
    bool is_found = false;
    for (uint32_t i = 0; i < sickness->newcomers_count; i++) {
        is_found |= sickness->newcomers[i] == node;
    }
    return is_found;
}

static void note_newcomers(struct sim_world *world, uint32_t sites)
{
    struct sim_sickness *sickness = &world->sickness;
    const struct replica *replica;
    for (uint32_t at = 0; (replica = next_replica(world, sites, &at)) != NULL;) {
        if (!is_newcomer(sickness, calls_origin(replica).node) &&
            sickness->newcomers_count < SIM_SITES_MAX * LAB_NODES_MAX) {
            sickness->newcomers[sickness->newcomers_count++] = calls_origin(replica).node;
        }
    }
}

static bool needs_hung_home(const struct sim_world *world, const struct replica *replica,
                            const struct call_table *table, const struct call_record *record)
{
    return table == &replica->calls->locks.table &&
           is_newcomer(&world->sickness, record->name.origin.node) &&
           calls_is_shard_stalled(replica, ((const struct lock *)record)->call.shard) &&
           !is_running(world, &record->name.origin);
}

/* If the hung home has applied a lock of the same transaction, that began before the hang. The
 * healthy shard may have committed its own lock much later, after a short stall of its disks. */
static bool is_locked_at_hung_home(const struct sim_world *world, const struct replica *replica,
                                   const struct call_table *table, const struct call_record *own)
{
    if (table != &replica->calls->locks.table) {
        return false;
    }
    const struct lock *lock = (const struct lock *)own;
    bool is_found = false;
    const struct replica *home;
    for (uint32_t at = 0; (home = next_replica(world, world->sickness.sites, &at)) != NULL;) {
        const struct call_table *locks = &home->calls->locks.table;
        if (shards_state(home)->number != lock->call.shard) {
            continue;
        }
        for (const struct call_record *record = NULL;
             (record = call_table_next(locks, record)) != NULL;) {
            const struct call *call = &((const struct lock *)record)->call;
            is_found |= call_origin_equals(&record->name.origin, &lock->record.name.origin) &&
                        call->shard == lock->call.shard && call->decision == lock->call.decision;
        }
    }
    return is_found;
}

static void check_ages(struct sim_world *world, struct lab_node *leader,
                       const struct call_table *table, const char *name)
{
    const uint64_t known_for_ms =
        lab_by_clock_of(leader, minus_u64(leader->lab->now_ms, world->sickness.known_ms));
    for (const struct call_record *record = NULL;
         (record = call_table_next(table, record)) != NULL;) {
        const uint64_t age_ms = minus_u64(leader->replica->now_ms, record->seen_ms);
        const uint64_t judged_ms = min_u64(age_ms, known_for_ms);
        if (judged_ms <= find_age_ms_max(world)) {
            continue;
        }
        const bool is_excused_by_hang =
            !world->sickness.is_cut &&
            (lab_excuse(EXCUSE_EARLY_RECORD,
                        find_age_ms(leader->replica, table, record) >= known_for_ms ||
                            is_locked_at_hung_home(world, leader->replica, table, record)) ||
             lab_excuse(EXCUSE_STOPPED_ORIGIN,
                        needs_hung_home(world, leader->replica, table, record)));
        if (!is_excused_by_hang &&
            !lab_excuse(EXCUSE_SLOW_CLOCK, judged_ms <= find_age_ms_max_at(world, leader))) {
            lab_fail(leader->lab, "a healthy shard keeps a %s for %" PRIu64 " ms during a %s", name,
                     age_ms, world->sickness.is_cut ? "cut" : "hang");
            sim_world_print(world);
            return;
        }
    }
}

/* A disk that has nothing to write cannot show that it hangs. */
static bool has_idle_disks(const struct lab *lab)
{
    bool is_idle = true;
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        is_idle &= lab->nodes[i].disk.units_count == 0;
    }
    return is_idle;
}

/* A shard accepts no message from one that it does not know, and the cut may keep it from learning
 * of a shard that has just joined. */
static bool has_relay(struct sim_world *world, uint32_t members)
{
    uint32_t relays = members & ~world->sickness.sites;
    for (uint32_t end = 0; end < world->labs.count; end++) {
        const struct lab_node *leader = lab_leader(world->labs.labs[end]);
        bool is_cut_off = world->sickness.is_cut && (world->sickness.sites >> end & 1) != 0;
        const struct shard_catalog *known = leader == NULL ? NULL : shards_catalog(leader->replica);
        for (uint32_t i = 0; is_cut_off && known != NULL && i < world->labs.count; i++) {
            if (sim_site_number(&world->sites[i], known) == SHARD_NONE) {
                relays &= ~(1u << i);
            }
        }
    }
    return relays != 0;
}

bool sim_sickness_goes_on(struct sim_world *world)
{
    struct sim_sickness *sickness = &world->sickness;
    const struct sim *sim = &world->sites[0].sim;
    const uint32_t members = find_members(world);
    world->counts[SIM_SICK_COMMITS] += world->counts[SIM_COMMITS] - sickness->commits;
    sickness->commits = world->counts[SIM_COMMITS];
    if (!sickness->is_cut) {
        note_newcomers(world, members & ~sickness->members);
    }
    /* The operator may have removed one of these shards, or the last one that reaches both. */
    if (sim->lab.now_ms >= sickness->until_ms ||
        lab_excuse(EXCUSE_SICK_REMOVAL,
                   (sickness->sites & ~members) != 0 || !has_relay(world, members))) {
        sickness->is_cut = false;
        return false;
    }
    for (uint32_t i = 0; i < world->labs.count; i++) {
        struct lab_node *leader = lab_leader(world->labs.labs[i]);
        if (!sickness->is_cut && (sickness->sites >> i & 1) != 0) {
            /* A spared disk can complete a majority for entries from before the hang. */
            const uint64_t commit_index = leader == NULL ? 0 : leader->replica->commit_index;
            if (has_idle_disks(world->labs.labs[i]) || commit_index > sickness->commit_index) {
                sickness->commit_index = max_u64(sickness->commit_index, commit_index);
                sickness->known_ms = sim->lab.now_ms + sim->request_timeout_ms + REPORT_MS;
                (void)lab_excuse(EXCUSE_HIDDEN_HANG,
                                 sickness->known_ms + find_age_ms_max(world) >= sickness->until_ms);
            }
        } else if (leader != NULL && (members >> i & 1) != 0) {
            check_ages(world, leader, &leader->replica->calls->locks.table, "lock");
            check_ages(world, leader, &leader->replica->calls->decisions, "decision record");
        }
    }
    return true;
}

bool sim_sickness_is_remembered(const struct sim_world *world)
{
    bool is_remembered = false;
    const struct replica *replica;
    for (uint32_t at = 0; (replica = next_replica(world, ALL_SITES, &at)) != NULL;) {
        is_remembered |= shards_state(replica)->standing == SHARD_MEMBER &&
                         replica->shards->reports.stalled != 0;
    }
    return is_remembered;
}

void sim_sickness_observe(struct sim_world *world, struct slice bytes)
{
    struct shard_message message;
    world->counts[SIM_DETOURED] += world->sickness.is_cut &&
                                   shard_message_decode(bytes, &message) &&
                                   message.type == SHARD_MESSAGE_DETOUR;
}
