/* sim_liveness.c -- see sim_liveness.h. */
#include "sim/sim_liveness.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/hash.h"
#include "base/logger.h"
#include "client/forward/run_state.h"
#include "replica/members/health.h"
#include "replica/replica_internal.h"
#include "replica/shard/shards.h"
#include "sim/lab_floor.h"
#include "sim/sim_load.h"
#include "sim/sim_run.h"
#include "sim/sim_space.h"

/* Sizes and rates are far below those of a real node, which keeps a run cheap. */
enum {
    SHARDS_MAX = 3,
    NODES_MAX = 3,
    TIMEOUT_MS = 2000,
    STEP_MS = 10,
    REVIEW_MS = 100,
    SETUP_MS_MAX = 20000,
    LOAD_PERCENT = 60,
    STEADY_PERCENT = 90,
    DISK_BYTES_PER_MS_MIN = 500,
    LINK_FACTOR = 16, /* times the rate of a disk */
    FLUSH_MS_MIN = 5,
    WINDOW_BYTES = 8 * 1024,
    LOG_BYTES = 256 * 1024,
    IDLE_DATA_BYTES = 8 * LOG_BYTES,  /* in every snapshot, besides the keys of the load */
    LOAD_DATA_BYTES = 16 * LOG_BYTES, /* for those keys, when a backlog fills the queues */
    DISK_BYTES = 5 * (IDLE_DATA_BYTES + LOAD_DATA_BYTES) + 6 * LOG_BYTES, /* as the manual asks */
    FETCHES_MAX = 2,
    REASON_BYTES = HEALTH_TEXT_BYTES + 100,
};

#define EVENT_ROW(name, words, ...) {words, {__VA_ARGS__}},
static const struct {
    const char *words;
    uint64_t floors[2];
} events[] = {LIVE_EVENT_TABLE(EVENT_ROW)};
#undef EVENT_ROW

struct member {
    struct lab_node *node;
    uint64_t disk_bytes;
    uint64_t usual_files_bytes; /* the peaks before the trigger */
    uint64_t usual_memory_bytes;
    uint64_t due_index; /* It has caught up if it has applied this entry. */
};

static struct {
    struct prng prng;
    struct lab_shards shards;
    struct lab labs[SHARDS_MAX];
    struct lab *victim; /* the shard that the trigger hits */
    struct member members[SHARDS_MAX * NODES_MAX];
    uint32_t members_count;
    struct sim_load load;
    uint64_t bytes_per_ms;
    uint64_t concurrency; /* jobs in progress while the capacity is measured */
    uint64_t capacity;    /* jobs in TIMEOUT_MS */
    uint64_t credit;      /* toward the next job */
    uint64_t steps;
    enum live_event trigger;
    bool has_seen[LIVE_EVENTS];
    char reason[REASON_BYTES]; /* why the cluster is not steady */
} live;

#define EXPLAIN(...) (void)snprintf(live.reason, sizeof(live.reason), __VA_ARGS__)

static uint64_t below(uint64_t bound)
{
    return prng_below(&live.prng, bound);
}

static uint64_t now_ms(void)
{
    return live.labs[0].now_ms;
}

static bool has_failed(void)
{
    return lab_shards_failures(&live.shards) > 0;
}

static void fail(const char *verdict)
{
    struct buf load = {0};
    sim_load_describe(&live.load, &load);
    if (!has_failed()) {
        lab_fail(live.victim, "%s %s %s (%.*s, capacity %" PRIu64 " jobs/s): %s", verdict,
                 live.has_seen[live.trigger] ? "after" : "before", events[live.trigger].words,
                 (int)buf_size(&load), buf_slice(&load).bytes, live.capacity * 1000 / TIMEOUT_MS,
                 live.reason);
    }
    buf_deinit(&load);
}

/* ---- Time ---- */

static enum live_event event_of(enum run_strategy strategy)
{
    switch (strategy) {
    case STRATEGY_JOINT:
        return LIVE_JOINT;
    case STRATEGY_FIRST_POP:
        return LIVE_FIRST_POP;
    case STRATEGY_COMPUTED:
    case STRATEGY_SWEEP:
        return LIVE_COMPUTED;
    case STRATEGY_LENT:
        return LIVE_LENT;
    case STRATEGY_SEARCH:
        return LIVE_SEARCH;
    case STRATEGY_PIECES:
        break;
    }
    return LIVE_PIECES;
}

static void review(void)
{
    for (uint32_t i = 0; i < live.members_count; i++) {
        struct member *member = &live.members[i];
        if (lab_is_live(member->node)) {
            sim_space_review(member->node, member->disk_bytes, REVIEW_MS);
        }
        if (live.capacity > 0 && !live.has_seen[live.trigger]) {
            member->usual_files_bytes =
                max_u64(member->usual_files_bytes, sim_space_files_bytes(member->node));
            member->usual_memory_bytes =
                max_u64(member->usual_memory_bytes, sim_space_memory_bytes(member->node));
        }
    }
    for (uint32_t i = 0; i < live.load.clients_count; i++) {
        const struct load_client *client = &live.load.clients[i];
        const struct run *run =
            client->awaited_count == 0 ? NULL : client->connection.session->forwarding->run;
        if (run != NULL) {
            live.has_seen[event_of(run->strategy)] = true;
        }
    }
}

static void run_for(uint64_t ms)
{
    enum { JOB_CREDIT = 100 * TIMEOUT_MS };
    for (const uint64_t end_ms = now_ms() + ms; now_ms() < end_ms && !has_failed();) {
        live.credit += live.capacity * LOAD_PERCENT * STEP_MS;
        for (; live.credit >= JOB_CREDIT; live.credit -= JOB_CREDIT) {
            sim_load_add_job(&live.load);
        }
        while (live.load.backlog < live.concurrency) {
            sim_load_add_job(&live.load);
        }
        if (live.steps++ % (REVIEW_MS / STEP_MS) == 0) {
            review();
        }
        sim_load_act(&live.load);
        lab_run_for(&live.labs[0], STEP_MS);
    }
}

/* ---- The cluster ---- */

/* Takes one step of a wait that began at since_ms. False: the run has failed. */
static bool keeps_waiting(uint64_t since_ms)
{
    if (now_ms() > since_ms + SETUP_MS_MAX) {
        fail("an operator's request does not succeed");
    }
    run_for(STEP_MS);
    return !has_failed();
}

/* Repeats a command until its reply is no error. */
static void administer(const char *command)
{
    struct lab_client client = {0};
    const uint64_t since_ms = now_ms();
    lab_client_open(&client, &live.labs[0].nodes[0], NULL);
    EXPLAIN("%s", command);
    for (const char *reply = "-"; (*reply == '-' || *reply == '\0') && keeps_waiting(since_ms);) {
        if (*reply == '-') {
            lab_client_say(&client, command);
        }
        reply = lab_client_hear(&client, 0);
    }
    lab_client_deinit(&client);
}

/* Moves the third of all slots that normally belongs to the shard owner. */
static void move_slots(uint32_t owner, uint32_t to)
{
    enum { THIRD = 5461 };
    char command[64];
    (void)snprintf(command, sizeof(command), "QUORUM MOVE-SLOTS %u-%u %u", owner * THIRD,
                   (owner + 1) * THIRD - 1, to);
    administer(command);
    const struct replica *replica = live.labs[0].nodes[0].replica;
    for (const uint64_t since_ms = now_ms();
         keeps_waiting(since_ms) &&
         shard_catalog_owner(shards_catalog(replica), owner * THIRD) != to;) {
    }
}

static void open_shard(uint32_t number, uint64_t seed)
{
    struct lab *lab = &live.labs[number];
    const struct lab_options options = {
        .seed = seed,
        .nodes_count = lab == live.victim || below(4) == 0 ? NODES_MAX : 1,
        .request_timeout_ms = TIMEOUT_MS,
        .timers = {.election_ms_min = 300, .election_ms_max = 600, .heartbeat_ms = 100},
        .snapshot = {.log_bytes = LOG_BYTES, .memory_bytes = LOG_BYTES / 8},
        .write_window_bytes = WINDOW_BYTES,
        .has_many_clients = true};
    lab_shards_open(&live.shards, lab, &options, number == 0 ? NULL : &live.labs[0].nodes[0]);
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        live.members[live.members_count++] =
            (struct member){&lab->nodes[i], .disk_bytes = DISK_BYTES};
    }
    (void)lab_run_to_leader(lab, SETUP_MS_MAX);
    if (number > 0) {
        move_slots(number, number);
    }
}

static void limit_rates(void)
{
    const uint64_t flush_ms = FLUSH_MS_MIN + below(FLUSH_MS_MIN);
    live.bytes_per_ms = DISK_BYTES_PER_MS_MIN + below(DISK_BYTES_PER_MS_MIN / 2);
    for (uint32_t i = 0; i < live.members_count; i++) {
        struct lab_node *node = live.members[i].node;
        node->disk.delay_ms_min = flush_ms;
        node->disk.bytes_per_ms = live.bytes_per_ms;
        node->state.bytes_per_ms = live.bytes_per_ms;
        node->state.padding_bytes = IDLE_DATA_BYTES;
        node->lab->network.bytes_per_ms = LINK_FACTOR * live.bytes_per_ms;
        node->lab->inbound.bytes_per_ms = LINK_FACTOR * live.bytes_per_ms;
    }
}

/* The jobs in progress keep a disk busy, but are too few to overload it. */
static void measure_capacity(void)
{
    const uint64_t disk_jobs = live.bytes_per_ms * TIMEOUT_MS / sim_load_job_bytes(&live.load);
    live.concurrency = disk_jobs / 8;
    run_for(TIMEOUT_MS / 4);
    (void)sim_load_take_completed(&live.load);
    uint64_t completed = 0;
    uint64_t periods = 0;
    do { /* Jobs complete in batches, of which the measurement needs several. */
        run_for(TIMEOUT_MS);
        completed += sim_load_take_completed(&live.load);
    } while (++periods < 4 && completed < 4 * live.concurrency);
    live.capacity = completed / periods;
    live.concurrency = 0;
    live.has_seen[LIVE_SATURATED] = live.capacity >= disk_jobs * 3 / 4;
    if (live.capacity <= disk_jobs / 20) {
        EXPLAIN("one disk could store %" PRIu64 " jobs/s", disk_jobs * 1000 / TIMEOUT_MS);
        fail("the cluster is too slow");
    }
}

/* ---- Triggers ---- */

static void restart(struct lab_node *node, uint64_t ms)
{
    lab_crash(node);
    if (live.trigger == LIVE_WIPE) {
        const uint64_t flush_ms = node->disk.delay_ms_min;
        lab_wipe(node);
        node->disk.delay_ms_min = flush_ms;
    }
    run_for(ms);
    lab_start(node);
}

/* Pauses nodes, or stalls or fills their disks. If only is NULL, this hits the whole shard. */
static void obstruct(const struct lab_node *only, uint64_t ms)
{
    for (uint32_t i = 0; i < live.members_count; i++) {
        struct lab_node *node = live.members[i].node;
        if (only == NULL ? node->lab != live.victim : node != only) {
            continue;
        }
        if (live.trigger == LIVE_PAUSE) {
            lab_pause(node);
        } else if (live.trigger == LIVE_STALL) {
            lab_disk_stall(&node->disk, now_ms(), ms);
        } else {
            live.members[i].disk_bytes = below(2) * (sim_space_files_bytes(node) + LOG_BYTES / 2);
        }
    }
    run_for(ms);
    for (uint32_t i = 0; i < live.members_count; i++) {
        live.members[i].disk_bytes = DISK_BYTES;
        lab_resume(live.members[i].node);
    }
}

static void apply_trigger(void)
{
    const uint64_t ms = TIMEOUT_MS / 2 + below(3 * TIMEOUT_MS / 2);
    const uint32_t shard = live.victim->options.site;
    struct lab_node *node = &live.victim->nodes[below(NODES_MAX)];
    live.has_seen[live.trigger] = true;
    logger_log(LOGGER_NOTICE, "%" PRIu64 " ms: the trigger is %s on shard %u", now_ms(),
               events[live.trigger].words, shard);
    if (live.trigger == LIVE_BURST) {
        for (uint64_t i = live.capacity * (TIMEOUT_MS + ms) / TIMEOUT_MS; i > 0; i--) {
            sim_load_add_job(&live.load);
        }
    } else if (live.trigger == LIVE_ELECTION) {
        lab_isolate(lab_leader(live.victim));
        run_for(ms);
        lab_network_heal(&live.victim->network);
    } else if (live.trigger == LIVE_RESTART || live.trigger == LIVE_WIPE) {
        restart(node, ms);
    } else if (live.trigger == LIVE_MOVE) { /* The slots return, which restores the capacity. */
        move_slots(shard, (shard + 1) % SHARDS_MAX);
        move_slots(shard, shard);
    } else {
        obstruct(below(3) == 0 ? node : NULL, ms);
    }
    live.has_seen[LIVE_BACKLOG] = live.load.backlog > live.capacity;
}

/* ---- The oracle ---- */

static bool is_member_steady(const struct member *member)
{
    const struct lab_node *node = member->node;
    const uint64_t files_bytes = sim_space_files_bytes(node);
    const uint64_t memory_bytes = sim_space_memory_bytes(node);
    char text[HEALTH_TEXT_BYTES];
    replica_describe_health(node->replica, text);
    if (node->replica->applied_index < member->due_index ||
        node->replica->status.persisted_index < member->due_index ||
        !node->replica->status.is_voter) {
        (void)snprintf(text, sizeof(text), "it has not caught up");
    } else if (files_bytes > member->usual_files_bytes + 2 * LOG_BYTES ||
               memory_bytes > member->usual_memory_bytes + LOG_BYTES) {
        (void)snprintf(text, sizeof(text),
                       "its files have gone from %" PRIu64 " to %" PRIu64
                       " bytes, and its memory from %" PRIu64 " to %" PRIu64,
                       member->usual_files_bytes, files_bytes, member->usual_memory_bytes,
                       memory_bytes);
    }
    if (text[0] != '\0') {
        EXPLAIN("node %u of shard %u: %s", node->number + 1, node->lab->options.site, text);
    }
    return text[0] == '\0';
}

/* Runs for one request-timeout, and returns whether the cluster was steady. */
static bool observe(void)
{
    enum { LAG_MS_MAX = TIMEOUT_MS / 4 };
    struct sim_load *load = &live.load;
    const uint64_t errors_before = load->errors;
    const uint64_t offered = live.capacity * LOAD_PERCENT / 100;
    (void)sim_load_take_completed(load);
    run_for(TIMEOUT_MS - LAG_MS_MAX);
    for (uint32_t i = 0; i < live.members_count; i++) {
        live.members[i].due_index = live.members[i].node->lab->oracle.committed_count;
    }
    run_for(LAG_MS_MAX);
    const uint64_t completed = sim_load_take_completed(load);
    const uint64_t errors = load->errors - errors_before;
    const uint64_t wait_ms = sim_load_longest_wait_ms(load);
    EXPLAIN("%" PRIu64 " jobs arrived, %" PRIu64 " completed, %" PRIu64
            " wait; the oldest request is %" PRIu64 " ms old; %" PRIu64 " errors %s",
            offered, completed, load->backlog, wait_ms, errors, errors > 0 ? load->last_error : "");
    bool is_steady = completed >= offered * STEADY_PERCENT / 100 && errors == 0 &&
                     load->backlog <= offered / 2 && wait_ms < TIMEOUT_MS;
    for (uint32_t i = 0; is_steady && i < live.members_count; i++) {
        is_steady = is_member_steady(&live.members[i]);
    }
    logger_log(LOGGER_NOTICE, "%" PRIu64 " ms: %s", now_ms(), live.reason);
    return is_steady;
}

/* These rules hold during the recovery too. */
static void check_conduct(void)
{
    const bool has_only_load = !live.has_seen[live.trigger] || live.trigger == LIVE_BURST;
    if (has_only_load && live.load.errors > 0) {
        EXPLAIN("%s", live.load.last_error);
        fail("load alone fails requests");
    } else if (has_only_load && live.load.bystander_ms_max > TIMEOUT_MS) {
        EXPLAIN("a small request took %" PRIu64 " ms", live.load.bystander_ms_max);
        fail("load holds up the bystander");
    }
    for (uint32_t i = 0; i < live.members_count; i++) {
        const struct lab_node *node = live.members[i].node;
        live.has_seen[LIVE_FETCHED] |= node->state.installs > 0;
        if (node->state.installs > FETCHES_MAX) {
            EXPLAIN("node %u has installed %" PRIu64, node->number + 1, node->state.installs);
            fail("a follower needs too many snapshots");
        }
    }
}

/* The cluster is work_ms behind. Only the capacity that the load leaves can make up for that, and
 * the cluster has to use half of it. The fixed part is for elections, timeouts and observing. */
static void expect_steady(uint64_t work_ms)
{
    const uint64_t end_ms = now_ms() + 5 * TIMEOUT_MS + 2 * work_ms * 100 / (100 - LOAD_PERCENT);
    for (bool is_steady = false; !is_steady && !has_failed();) {
        is_steady = observe();
        check_conduct();
        if (!is_steady && now_ms() >= end_ms) {
            fail("the cluster does not become steady");
        }
    }
}

/* A member may have missed all writes during the trigger. It misses more while it transfers and
 * loads a snapshot. */
static uint64_t find_work_ms(uint64_t trigger_ms)
{
    const uint64_t fetch_ms = trigger_ms == 0 ? 0 : 2 * IDLE_DATA_BYTES / live.bytes_per_ms;
    return live.load.backlog * TIMEOUT_MS / live.capacity +
           (trigger_ms + fetch_ms) * LOAD_PERCENT / 100;
}

/* ---- A run ---- */

static uint64_t finish(struct sim_totals *totals)
{
    uint64_t trace = 0;
    live.has_seen[LIVE_RETRIED] = live.load.errors > 0;
    for (uint32_t i = 0; i < LIVE_EVENTS; i++) {
        totals->live[i] += live.has_seen[i];
    }
    totals->runs++;
    totals->failed += has_failed();
    totals->calm_runs += !has_failed();
    totals->simulated_ms += now_ms();
    totals->replies += live.load.replies;
    totals->unknowns += live.load.unknowns;
    totals->refusals += live.load.errors - live.load.unknowns;
    sim_load_deinit(&live.load);
    for (uint32_t i = 0; i < live.shards.count; i++) {
        sim_run_count_lab(totals, &live.labs[i]);
        trace = hash_mix(trace, live.labs[i].trace);
        lab_close(&live.labs[i]);
    }
    return trace;
}

uint64_t sim_liveness_run(uint64_t seed, bool has_shards, struct sim_totals *totals)
{
    const uint32_t shards_count = has_shards ? SHARDS_MAX : 1;
    memset(&live, 0, sizeof(live));
    prng_init(&live.prng, seed);
    live.trigger = (enum live_event)(seed % (LIVE_MOVE + (uint64_t)has_shards));
    live.victim = &live.labs[below(shards_count)];
    live.load.shards = &live.shards;
    for (uint32_t i = 0; i < shards_count; i++) {
        open_shard(i, seed);
    }
    administer(LOAD_CREATE_INDEX);
    limit_rates();
    sim_load_init(&live.load, &live.shards, below(UINT64_MAX));
    measure_capacity();
    expect_steady(0);
    if (!has_failed()) {
        const uint64_t begin_ms = now_ms();
        apply_trigger();
        expect_steady(find_work_ms(now_ms() - begin_ms));
    }
    return finish(totals);
}

uint32_t sim_liveness_print(const struct sim_totals *totals, bool has_shards)
{
    uint32_t violations = 0;
    printf("runs with:\n");
    for (uint32_t i = 0; i < LIVE_EVENTS; i++) {
        const uint64_t runs = events[i].floors[has_shards];
        const struct lab_floor floor = {.floor = runs, .mean = (double)runs, .burst = 1};
        if (runs > 0) {
            violations += lab_floor_print(&floor, events[i].words, totals->live[i], totals->live[i],
                                          totals->runs);
        }
    }
    return violations;
}
