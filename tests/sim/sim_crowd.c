/* sim_crowd.c -- see sim_crowd.h. */
#include "sim/sim_crowd.h"

#include "base/hash.h"
#include "base/min_max.h"

enum {
    UNLOCK_MS = 200,
    PAINT_ONE_IN = 4,
    SWEEP_ONE_IN = 4,
    WIPE_ONE_IN = 3,
    WIPE_MS_MAX = 1500,
    SKETCH_ONE_IN = 3
};

static uint64_t below(struct sim_crowd *crowd, uint64_t bound)
{
    return sim_world_below(crowd->world, bound);
}

/* ---- Drawing ---- */

static void draw_recorders(struct sim_crowd *crowd)
{
    struct sim_record *record = &crowd->record;
    *record = (struct sim_record){.sim = crowd->sim, .keys_count = 1 + (uint32_t)below(crowd, 2)};
    record->recorders_count = 2 + (uint32_t)below(crowd, 3);
    record->pace_ms = 20 + below(crowd, 150);
    record->joint_per_mille = below(crowd, 600);
    record->container_per_mille = below(crowd, 2) * below(crowd, 900);
    record->transaction_per_mille = below(crowd, 2) * below(crowd, 600);
    record->retry_per_mille = below(crowd, 2) * below(crowd, 1000);
    record->hangup_per_mille = below(crowd, 2) * below(crowd, 30);
    if (crowd->world->has_rival_pops) {
        record->favours_queues = true;
        record->keys_count = 2;
        record->recorders_count = 4;
        record->pace_ms /= 4;
        record->container_per_mille = 500;
        record->transaction_per_mille /= 4;
    }
    for (uint32_t i = 0; i < record->recorders_count; i++) {
        struct sim_recorder *recorder = &crowd->recorders[i];
        *recorder = (struct sim_recorder){.record = record, .number = i, .only_reads = i == 2};
        recorder->tag = (uint32_t)below(crowd, SIM_TAGS);
        recorder->client.is_plain =
            sim_route_draw_plain(crowd->sim) || (record->favours_queues && i > 0);
    }
}

static void draw_askers(struct sim_crowd *crowd)
{
    struct sim *sim = crowd->sim;
    sim_lists_init(&crowd->lists, sim, crowd->world->has_large_values);
    for (uint64_t i = 0, count = 2 + below(crowd, SIM_APPENDERS_MAX - 1); i < count; i++) {
        sim_appender_init(&crowd->appenders[i], sim, &crowd->lists, (uint32_t)i);
        crowd->askers[crowd->askers_count++] = &crowd->appenders[i].asker;
    }
    sim_bank_init(&crowd->bank, sim);
    for (uint64_t i = 0, count = 1 + below(crowd, SIM_BANKERS_MAX); i < count; i++) {
        sim_banker_init(&crowd->bankers[i], sim, &crowd->bank);
        crowd->bankers[i].asker.line.client.is_plain |= i == 0;
        crowd->askers[crowd->askers_count++] = &crowd->bankers[i].asker;
    }
    if (crowd->world->has_large_values && below(crowd, 3) > 0) {
        sim_cargo_init(&crowd->cargo, sim);
        for (uint32_t i = 0; i < SIM_HAULERS; i++) {
            sim_hauler_init(&crowd->haulers[i], sim, &crowd->cargo);
            crowd->askers[crowd->askers_count++] = &crowd->haulers[i].asker;
        }
    }
    if (crowd->world->delays.kind != SIM_NO_DELAYS || below(crowd, PAINT_ONE_IN) == 0) {
        sim_canvas_init(&crowd->canvas, sim);
        for (uint32_t i = 0; i < SIM_PAINTERS; i++) {
            sim_painter_init(&crowd->painters[i], sim, &crowd->canvas, i);
            crowd->askers[crowd->askers_count++] = &crowd->painters[i].asker;
        }
    }
    for (uint32_t i = 0; crowd->world->delays.kind != SIM_NO_DELAYS && i < SIM_TALLIERS; i++) {
        sim_tallier_init(&crowd->talliers[i], sim, i, crowd->world->delays.kind == SIM_STALLS);
        crowd->askers[crowd->askers_count++] = &crowd->talliers[i].asker;
    }
    crowd->writers_count = crowd->askers_count;
    crowd->sweep.record = &crowd->record;
    if (below(crowd, SWEEP_ONE_IN) == 0) {
        if (below(crowd, WIPE_ONE_IN) == 0) {
            crowd->sweep.wipes_until_ms = sim->lab.now_ms + below(crowd, WIPE_MS_MAX);
        }
        for (uint32_t i = 0; i < SIM_SWEEPERS_MAX; i++) {
            sim_sweeper_init(&crowd->sweepers[i], sim, &crowd->sweep);
            crowd->askers[crowd->askers_count++] = &crowd->sweepers[i].asker;
        }
    }
    for (uint32_t i = 0; i < crowd->askers_count; i++) {
        crowd->askers[i]->line.number = i;
    }
}

void sim_crowd_init(struct sim_crowd *crowd, struct sim_world *world)
{
    struct sim *sim = &world->sites[0].sim;
    crowd->world = world;
    crowd->sim = sim;
    sim->clients_count = (uint32_t)below(crowd, 2);
    for (uint32_t i = 0; i < sim->clients_count; i++) {
        sim->clients[i].sim = sim;
        sim->clients[i].number = i;
        sim->clients[i].client.is_plain = below(crowd, 2) == 0;
    }
    draw_recorders(crowd);
    sim_retrier_init(&crowd->retrier, sim, world->seed);
    crowd->retrier.line.client.is_plain = below(crowd, 2) == 0;
    crowd->draw = (struct sim_draw){.prng = &sim->prng, .tag = sim_route_tag(sim, SIM_TAG_TYPED)};
    crowd->draw.keys_count = 1 + (uint32_t)below(crowd, 2);
    crowd->draw.many_per_mille = below(crowd, 8) == 0 ? below(crowd, 100) : 0;
    crowd->draw.is_scattered = sim_route_draw_plain(sim);
    crowd->has_typed = below(crowd, 3) == 0;
    sim_typed_init(&crowd->typed, sim, 0, &crowd->draw);
    crowd->typed.line.client.is_plain = crowd->draw.is_scattered;
    crowd->tenancy.tag = (uint32_t)below(crowd, SIM_TAGS);
    for (uint32_t i = 0; i < SIM_TENANTS; i++) {
        sim_tenant_init(&crowd->tenants[i], sim, &crowd->tenancy);
        crowd->tenants[i].line.client.is_plain = below(crowd, 2) == 0;
    }
    draw_askers(crowd);
    if (world->has_large_values || below(crowd, SKETCH_ONE_IN) == 0) {
        sim_sketcher_init(&crowd->sketcher, sim, world->has_large_values);
    }
    sim_searcher_init(&crowd->searcher, sim, world->seed);
}

/* ---- Acting ---- */

void sim_crowd_act(struct sim_crowd *crowd)
{
    struct sim *sim = crowd->sim;
    uint64_t now_ms = sim->lab.now_ms;
    bool may_wipe = sim_sweep_may_wipe(&crowd->sweep);
    bool has_new_work = !sim->is_calm && !may_wipe;
    for (uint32_t i = 0; i < sim->clients_count; i++) {
        sim_client_check_waits(&sim->clients[i]);
        if (has_new_work && now_ms >= sim->clients[i].next_ms) {
            sim_client_act(&sim->clients[i]);
        }
    }
    for (uint32_t i = 0; i < crowd->record.recorders_count; i++) {
        sim_recorder_check_waits(&crowd->recorders[i]);
        if (has_new_work && now_ms >= crowd->recorders[i].next_ms) {
            sim_recorder_act(&crowd->recorders[i]);
        }
    }
    for (uint32_t i = 0; has_new_work && i < SIM_TENANTS; i++) {
        sim_tenant_act(&crowd->tenants[i]);
    }
    if (has_new_work && crowd->has_typed && now_ms >= crowd->typed.next_ms &&
        sim_line_follow(&crowd->typed.line)) {
        sim_typed_act(&crowd->typed);
    }
    if (!may_wipe && sim_line_follow(&crowd->retrier.line)) {
        sim_retrier_act(&crowd->retrier);
    }
    sim_sketcher_act(&crowd->sketcher, has_new_work);
    sim_searcher_act(&crowd->searcher, has_new_work);
    for (uint32_t i = 0; i < crowd->askers_count; i++) {
        sim_asker_act(crowd->askers[i], i < crowd->writers_count ? has_new_work : !sim->is_calm);
    }
}

bool sim_crowd_is_waiting(const struct sim_crowd *crowd)
{
    uint32_t count = crowd->typed.line.commands_count + sim_retrier_is_behind(&crowd->retrier) +
                     crowd->retrier.line.commands_count +
                     sim_asker_is_busy(&crowd->sketcher.asker) +
                     sim_asker_is_busy(&crowd->searcher.asker);
    for (uint32_t i = 0; i < SIM_RECORDERS_MAX; i++) {
        count += crowd->recorders[i].requests_count;
        count += i < SIM_CLIENTS_MAX ? crowd->sim->clients[i].operations_count : 0;
        count += i < SIM_TENANTS ? crowd->tenants[i].line.commands_count : 0;
    }
    for (uint32_t i = 0; i < crowd->askers_count; i++) {
        count += sim_asker_is_busy(crowd->askers[i]);
    }
    return count > 0;
}

struct lab_node *sim_crowd_draw_origin(struct sim_crowd *crowd)
{
    const struct sim_line *line = &crowd->askers[below(crowd, crowd->askers_count)]->line;
    bool is_origin =
        line->client.is_plain && line->commands_count > 0 && lab_is_live(line->client.node);
    return is_origin ? line->client.node : NULL;
}

void sim_crowd_heat(struct sim_crowd *crowd, bool is_hot)
{
    for (uint32_t i = 0; i < crowd->writers_count; i++) {
        if (is_hot) { /* Its node may belong to a shard that was removed. */
            sim_line_hang_up(&crowd->askers[i]->line);
            crowd->askers[i]->line.moved_to = NULL;
        }
        crowd->askers[i]->is_hot = is_hot;
        crowd->askers[i]->writes = 0;
    }
}

uint64_t sim_crowd_least_writes(const struct sim_crowd *crowd)
{
    uint64_t least = UINT64_MAX;
    for (uint32_t i = 0; i < crowd->writers_count; i++) {
        least = min_u64(least, crowd->askers[i]->writes);
    }
    return least;
}

/* ---- The end ---- */

void sim_crowd_check_end(struct sim_crowd *crowd)
{
    struct sim_world *world = crowd->world;
    struct sim *sim = crowd->sim;
    sim_appender_check_end(&crowd->appenders[0]);
    sim_banker_check_end(&crowd->bankers[0]);
    if (crowd->askers_count > crowd->writers_count) {
        sim_sweeper_check_end(&crowd->sweepers[0]);
    }
    for (uint32_t i = 0; i < sim->clients_count; i++) {
        sim_client_check_end(&sim->clients[i], sim_world_owner(world, SIM_TAG_CLIENTS));
    }
    sim_retrier_check_end(&crowd->retrier, sim_world_owner(world, SIM_TAG_RETRIER));
    sim_tenancy_check_end(&crowd->tenancy, sim, sim_world_owner(world, crowd->tenancy.tag));
    crowd->recorders[0].client.is_plain = false;
    for (uint32_t tag = 0; tag < SIM_TAGS && lab_shards_failures(&world->labs) == 0; tag++) {
        crowd->record.tag = tag;
        sim_recorder_check_end(&crowd->recorders[0], sim_world_owner(world, tag));
    }
    sim_sketcher_check_end(&crowd->sketcher);
    sim_searcher_check_end(&crowd->searcher);
    if (crowd->haulers[0].cargo != NULL) {
        sim_hauler_check_end(&crowd->haulers[0]);
        lab_run_for(&sim->lab, UNLOCK_MS); /* Its locks outlive its reply. */
    }
}

static void count(const struct sim_crowd *crowd, uint64_t *counts)
{
    counts[SIM_TOKENS] = crowd->tenancy.tokens_count + crowd->lists.tokens_count;
    counts[SIM_POPS] = crowd->tenancy.pops;
    counts[SIM_NUMBERED] = crowd->retrier.done;
    for (uint32_t i = 0; i < SIM_APPENDERS_MAX; i++) {
        counts[SIM_NUMBERED] += crowd->appenders[i].numbered;
    }
    counts[SIM_APPENDS] = crowd->lists.committed;
    counts[SIM_CHASES] = crowd->lists.chased;
    counts[SIM_SKETCHED] = crowd->sketcher.newest;
    counts[SIM_HAULS] = crowd->cargo.hauls;
    counts[SIM_MIXED_PIPELINES] = crowd->canvas.mixed_pipelines;
    counts[SIM_BLANK_READS] = crowd->canvas.blank_reads;
    counts[SIM_WATCHED] = crowd->lists.watched;
    counts[SIM_RESENT] = crowd->lists.resent;
    counts[SIM_TRANSFERS] = crowd->bank.transfers;
    counts[SIM_AUDITS] = crowd->bank.audits;
    counts[SIM_FLUSHES] = crowd->sweep.flushes;
}

void sim_crowd_close(struct sim_crowd *crowd, struct sim_totals *totals)
{
    for (uint32_t i = 0; i < crowd->sim->clients_count; i++) {
        lab_client_deinit(&crowd->sim->clients[i].client);
    }
    for (uint32_t i = 0; i < crowd->record.recorders_count; i++) {
        sim_recorder_close(&crowd->recorders[i]);
    }
    for (uint32_t i = 0; i < SIM_TENANTS; i++) {
        lab_client_deinit(&crowd->tenants[i].line.client);
    }
    sim_typed_close(&crowd->typed);
    sim_sketcher_close(&crowd->sketcher);
    sim_searcher_close(&crowd->searcher);
    lab_client_deinit(&crowd->retrier.line.client);
    for (uint32_t i = 0; i < crowd->askers_count; i++) {
        sim_asker_close(crowd->askers[i]);
    }
    for (uint32_t i = 0; i < SIM_APPENDERS_MAX; i++) {
        sim_appender_deinit(&crowd->appenders[i]);
    }
    for (uint32_t i = 0; i < SIM_BANKERS_MAX; i++) {
        sim_banker_deinit(&crowd->bankers[i]);
    }
    for (uint32_t i = 0; i < SIM_SWEEPERS_MAX; i++) {
        sim_sweeper_deinit(&crowd->sweepers[i]);
    }
    sim_run_judge(&crowd->record, totals);
    count(crowd, crowd->world->counts);
    totals->typed += crowd->typed.done;
    totals->sketched += crowd->sketcher.newest;
    totals->shards[SIM_QUERIES] += crowd->searcher.queries;
}

uint64_t sim_crowd_end_history(struct sim_crowd *crowd, uint64_t trace, struct buf *out)
{
    struct slice lists = buf_slice(&crowd->lists.history);
    trace = sim_run_end_history(&crowd->record.history, trace, out);
    for (size_t i = 0; i < lists.size; i++) {
        trace = hash_mix(trace, lists.bytes[i]);
        if (out != NULL) {
            buf_append_format(out, "%s%c", i == 0 || lists.bytes[i - 1] == '\n' ? "#list " : "",
                              lists.bytes[i]);
        }
    }
    buf_deinit(&crowd->lists.history);
    return trace;
}
