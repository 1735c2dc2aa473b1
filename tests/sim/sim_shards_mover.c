/* sim_shards_mover.c -- the operator of a run with shards. It looks at shard 0's catalog directly,
 * and sends its requests to any node of any shard.
 */
#include "sim/sim_shards_internal.h"

#include <inttypes.h>

enum {
    DRAIN_ONE_IN = 25,
    CANCEL_ONE_IN = 12,
    FLUSH_ONE_IN = 5,
    STILL_ONE_IN = 8,
    NEIGHBOURS_MAX = 2000,
    JOIN_MS_MAX = 1500
};

static void on_reply(struct sim_line *line, uint32_t tag, struct slice reply)
{
    static const char *const refusals[] = {"-TRYAGAIN shard ",
                                           "-ERR shard ",
                                           "-ERR move ",
                                           "-ERR there is no shard ",
                                           "-ERR these slots belong",
                                           "-ERR this cluster is not sharded",
                                           "-ERR this shard was removed"};
    (void)tag;
    bool is_expected = reply.bytes[0] != '-';
    for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++) {
        is_expected = is_expected || sim_line_begins(reply, refusals[i]);
    }
    /* A shard that was just removed gets no more answers. */
    if (!is_expected && !sim_line_begins(reply, "-UNKNOWN no answer came from shard 0")) {
        (void)sim_line_take_error(line, reply);
    }
}

static void on_lost(struct sim_line *line, uint32_t tag, bool was_taken)
{
    (void)line;
    (void)tag;
    (void)was_taken;
}

void sim_mover_init(struct sim_world *world)
{
    static const struct sim_line_hooks hooks = {on_reply, on_lost};
    struct sim_mover *mover = &world->mover;
    mover->line = (struct sim_line){.sim = &world->sites[0].sim, .name = "mover", .hooks = &hooks};
    mover->pace_ms = 20 + sim_world_below(world, 200);
    mover->shards_wanted = 2 + (uint32_t)sim_world_below(world, 3);
}

/* ---- Sites ---- */

static void stop(struct sim_site *site)
{
    site->is_stopped = true;
    for (uint32_t i = 0; i < site->sim.lab.nodes_count; i++) {
        lab_crash(&site->sim.lab.nodes[i]);
    }
}

static void tend_sites(struct sim_world *world)
{
    struct sim_mover *mover = &world->mover;
    uint64_t now_ms = world->labs.labs[0]->now_ms;
    uint32_t count = 0;
    for (uint32_t i = 0; i < world->labs.count; i++) {
        struct sim_site *site = &world->sites[i];
        count += site->seen.standing != SHARD_REMOVED;
        if (site->seen.standing == SHARD_REMOVED && !site->is_stopped &&
            sim_world_below(world, 4) == 0) {
            stop(site);
        }
    }
    if (count < mover->shards_wanted && world->labs.count < SIM_SITES_MAX &&
        now_ms >= mover->next_site_ms && !world->sites[0].sim.is_calm) {
        struct sim_site *site = &world->sites[sim_world_below(world, world->labs.count)];
        struct lab *lab =
            site->seen.standing == SHARD_REMOVED ? world->labs.labs[0] : &site->sim.lab;
        sim_world_open_site(world, &lab->nodes[sim_world_below(world, lab->options.members_count)]);
        mover->next_site_ms = now_ms + sim_world_below(world, JOIN_MS_MAX);
    }
}

/* ---- Requests ---- */

static uint32_t draw_shard(struct sim_world *world, const struct shard_catalog *catalog,
                           uint32_t other_than)
{
    uint32_t first = (uint32_t)sim_world_below(world, SIM_SITES_MAX);
    for (uint32_t i = 0; i < SIM_SITES_MAX; i++) {
        uint32_t shard = (first + i) % SIM_SITES_MAX;
        if (catalog->shards[shard].exists && shard != other_than && shard != world->mover.drained) {
            return shard;
        }
    }
    return SHARD_FIRST;
}

static void move(struct sim_world *world, const struct slot_set *slots, uint32_t to)
{
    const char digit = (char)('0' + to);
    struct buf text = {0};
    slot_set_format(slots, ',', &text);
    const struct slice words[] = {SLICE_LITERAL("QUORUM"), SLICE_LITERAL("MOVE-SLOTS"),
                                  buf_slice(&text), slice_of(&digit, 1)};
    sim_line_send(&world->mover.line, 0, words, 4);
    buf_deinit(&text);
}

/* Moves the slot of a hash tag, and those of its neighbours that have the same owner. */
static void move_tag(struct sim_world *world, const struct shard_catalog *catalog)
{
    uint32_t tag = (uint32_t)sim_world_below(world, SIM_TAGS);
    uint32_t slot = hash_slot(slice_of_string(sim_route_tag(&world->sites[0].sim, tag)));
    uint32_t from = shard_catalog_owner(catalog, slot);
    struct slot_range range = {0, 0};
    struct slot_set slots = catalog->shards[from].slots;
    if (sim_world_below(world, 4) > 0 && slot_set_next_range(&slots, slot, &range)) {
        uint32_t last = slot + (uint32_t)sim_world_below(world, NEIGHBOURS_MAX);
        range.last = last < range.last ? last : range.last;
        memset(&slots, 0, sizeof(slots));
        slot_set_add_range(&slots, range);
    }
    const uint32_t to = draw_shard(world, catalog, from);
    if (to != SHARD_FIRST || !world->archive.drains_first ||
        sim_world_below(world, DRAIN_ONE_IN) == 0) {
        move(world, &slots, to);
    }
}

static void ask_for_something(struct sim_world *world, const struct shard_catalog *catalog)
{
    struct sim_mover *mover = &world->mover;
    const struct catalog_shard *drained = &catalog->shards[mover->drained];
    const struct shard_state *own = shards_state(mover->line.client.node->replica);
    if (shard_catalog_move_of(catalog, own->number) != NULL &&
        sim_world_below(world, FLUSH_ONE_IN) == 0) {
        /* No client uses this database, but the flush spoils the move all the same. */
        sim_line_say(&mover->line, 0, "SELECT 9");
        sim_line_say(&mover->line, 0, "FLUSHDB");
    } else if (sim_world_below(world, CANCEL_ONE_IN) == 0) {
        sim_line_say(&mover->line, 0, "QUORUM CANCEL-MOVE %" PRIu64, catalog->last_move);
    } else if (world->archive.drains_first &&
               slot_set_count(&catalog->shards[SHARD_FIRST].slots) > 0) {
        move(world, &catalog->shards[SHARD_FIRST].slots, draw_shard(world, catalog, SHARD_FIRST));
    } else if (world->archive.drains_first && sim_world_below(world, STILL_ONE_IN) > 0) {
        return; /* Each move makes the next point need shard 0. */
    } else if (mover->drained == SHARD_FIRST) {
        move_tag(world, catalog);
        if (sim_world_below(world, DRAIN_ONE_IN) == 0) {
            mover->drained = draw_shard(world, catalog, SHARD_FIRST);
        }
    } else if (slot_set_count(&drained->slots) > 0) {
        move(world, &drained->slots, draw_shard(world, catalog, mover->drained));
    } else if (drained->exists) {
        sim_line_say(&mover->line, 0, "QUORUM REMOVE-SHARD %u", mover->drained);
    } else {
        mover->drained = SHARD_FIRST;
    }
}

/* A JOIN that arrives very late registers a removed shard again. */
static void remove_leftover(struct sim_world *world, const struct shard_catalog *catalog)
{
    for (uint32_t i = 0; i < world->labs.count; i++) {
        uint32_t number = sim_site_number(&world->sites[i], catalog);
        if (world->sites[i].seen.standing == SHARD_REMOVED && number != SHARD_NONE) {
            sim_line_say(&world->mover.line, 0, "QUORUM REMOVE-SHARD %u", number);
            return;
        }
    }
}

bool sim_mover_spread(struct sim_world *world, uint32_t first)
{
    struct sim_mover *mover = &world->mover;
    const struct shard_catalog *catalog = sim_world_catalog(world);
    while (world->labs.count < mover->shards_wanted) {
        sim_world_open_site(world, &world->labs.labs[0]->nodes[0]);
    }
    bool is_done = catalog != NULL;
    for (uint32_t tag = 0; catalog != NULL && tag < SIM_TAGS; tag++) {
        const uint32_t slot = hash_slot(slice_of_string(sim_route_tag(mover->line.sim, tag)));
        const uint32_t to = (first + tag) % mover->shards_wanted;
        if (shard_catalog_owner(catalog, slot) == to) {
            continue;
        }
        if (is_done && catalog->shards[to].exists && mover->line.commands_count == 0 &&
            shard_catalog_move_of(catalog, SHARD_FIRST) == NULL && sim_line_connect(&mover->line)) {
            struct slot_set slots = {{0}};
            slot_set_add_range(&slots, (struct slot_range){slot - NEIGHBOURS_MAX, slot});
            move(world, &slots, to);
        }
        is_done = false;
    }
    return is_done;
}

void sim_mover_act(struct sim_world *world)
{
    struct sim_mover *mover = &world->mover;
    struct sim_line *line = &mover->line;
    if (line->sim->lab.now_ms < mover->next_ms) {
        return;
    }
    mover->next_ms = line->sim->lab.now_ms + 1 + sim_world_below(world, mover->pace_ms);
    tend_sites(world);
    const struct shard_catalog *catalog = sim_world_catalog(world);
    if (sim_world_below(world, 4) == 0) {
        sim_line_hang_up(line);
    }
    if (catalog == NULL || line->commands_count > 0 || !sim_line_connect(line)) {
        return;
    }
    if (line->sim->is_calm) {
        remove_leftover(world, catalog);
    } else {
        ask_for_something(world, catalog);
    }
}
