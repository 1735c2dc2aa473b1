/* sim_archive.c -- has the leaders append marks: see sim_archive.h. */
#include "sim/sim_archive_internal.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "replica/call/calls.h"
#include "replica/shard/shards_internal.h"
#include "sim/lab_excuse.h"
#include "sim/lab_floor.h"

enum {
    HURRY_MS_MAX = 400,
    STEP_MS = 50,
    /* Longer than the pause between two marks, also by a clock that runs at half speed. */
    QUIET_MS = 1200,
    /* Idle shards repair a lost announcement only with their reports, which are 3 s apart. */
    QUIET_AFTER_MS_MAX = 15000,
};

uint64_t sim_archive_histories;

void sim_archive_init(struct sim_archive *archive, struct sim *sim, uint64_t seed, uint32_t one_in)
{
    *archive = (struct sim_archive){.sim = sim};
    prng_init(&archive->prng, hash_mix(seed, 62));
    archive->is_used = prng_below(&archive->prng, one_in) == 0 || sim_archive_histories > 0;
    archive->hurry_ms =
        prng_below(&archive->prng, 5) == 0 ? 0 : 20 + prng_below(&archive->prng, HURRY_MS_MAX);
    archive->loses_announcements = prng_below(&archive->prng, 3) > 0;
    archive->drains_first = archive->is_used && prng_below(&archive->prng, 3) == 0;
}

void sim_archive_add_lab(struct sim_archive *archive, struct lab *lab)
{
    lab->oracle.keeps_entries = archive->is_used;
    archive->labs[archive->labs_count++] = lab;
}

void sim_archive_deinit(struct sim_archive *archive, struct sim_archive_totals *totals)
{
    for (int i = 0; i < SIM_ARCHIVE_COUNTS; i++) {
        totals->counts[i] += archive->counts[i];
        totals->squares[i] += archive->counts[i] * archive->counts[i];
    }
    mem_free(archive->births);
}

uint32_t sim_archive_print(const struct sim_archive_totals *totals, uint64_t runs)
{
    /* Each row has the lower mean and the higher burst of the runs with and without shards. */
    static const struct {
        const char *words;
        struct lab_floor floor;
    } kinds[SIM_ARCHIVE_COUNTS] = {
        [SIM_ARCHIVE_STEPS] = {"changes of archives checked", {1000, 3000, 450}},
        [SIM_ARCHIVE_CHOICES] = {"times and indexes chosen in archives", {1000, 3000, 400}},
        [SIM_ARCHIVE_RESTARTS] = {"archivers restarted", {20, 80, 15}},
        [SIM_ARCHIVE_REPAIRS] = {"archivers restarted for a repair", {5, 15, 10}},
        [SIM_ARCHIVE_TAKEOVERS] = {"archivers suspended while a standby took over", {5, 20, 5}},
        [SIM_ARCHIVE_STALE] = {"batches uploaded after a takeover", {2, 8, 2}},
        [SIM_ARCHIVE_PINNED] = {"sets completed at a pinned point", {5, 20, 5}},
        [SIM_ARCHIVE_MERGED] = {"objects removed by merges", {50, 200, 20}},
        [SIM_ARCHIVE_EXPIRED] = {"points removed by retention", {100, 300, 100}},
    };
    uint32_t under = 0;
    for (int i = 0; i < SIM_ARCHIVE_COUNTS; i++) {
        under += lab_floor_print(&kinds[i].floor, kinds[i].words, totals->counts[i],
                                 totals->squares[i], runs);
    }
    return under;
}

bool sim_archive_drops(struct sim_archive *archive, struct slice bytes)
{
    struct shard_message message;
    return archive->is_used && archive->loses_announcements &&
           shard_message_decode(bytes, &message) && message.type == SHARD_MESSAGE_MARK;
}

/* Until it learns of its removal, a shard may begin marks that belong to no point. */
static bool is_unlisted(const struct sim_archive *archive, struct lab *lab)
{
    const struct lab_node *first = lab_leader(archive->labs[0]);
    const struct lab_node *leader = lab_leader(lab);
    const struct shard_catalog *catalog = first == NULL ? NULL : shards_catalog(first->replica);
    if (catalog == NULL || leader == NULL || leader == first) {
        return false;
    }
    const struct shard_id id = shards_own_id(leader->replica);
    return shard_catalog_find(catalog, &id) == SHARD_NONE;
}

void sim_archive_note_births(struct sim_archive *archive)
{
    struct sim_mark_birth now = {archive->sim->lab.now_ms, archive->sim->replies, {0}};
    uint64_t highest = 0;
    for (uint32_t site = 0; site < archive->labs_count; site++) {
        struct lab *lab = archive->labs[site];
        if (lab->oracle.highest_mark > archive->births_count && !is_unlisted(archive, lab)) {
            archive->listed_mark = max_u64(archive->listed_mark, lab->oracle.highest_mark);
        }
        now.committed[site] = lab->oracle.committed_count;
        highest = max_u64(highest, lab->oracle.highest_mark);
    }
    while (archive->births_count < highest) {
        archive->births = mem_grow(archive->births, archive->births_count,
                                   &archive->births_capacity, sizeof(now));
        archive->births[archive->births_count++] = archive->seen;
    }
    archive->seen = now;
}

/* NULL: it has none that could take a command now. */
static struct lab_node *find_leader(struct lab *lab)
{
    struct lab_node *leader = lab_leader(lab);
    return leader != NULL && !replica_is_paused(leader->replica) &&
                   shard_archives_are_led(leader->replica) &&
                   keyspace_level(leader->replica->keyspace) >= LEVEL_ARCHIVE
               ? leader
               : NULL;
}

static void register_with(struct lab_node *leader)
{
    if (leader != NULL && !shard_archives_are_active(leader->replica)) {
        lab_begin_turn(leader);
        (void)shard_archives_report(leader->replica,
                                    &(struct archive_report){.archive = 1, .archiver = 1});
        shard_marks_request(leader->replica, false);
    }
}

/* A transaction is half done for a few milliseconds, which other marks seldom hit. */
static bool has_new_transaction(struct sim_archive *archive)
{
    const uint64_t before = archive->records_count;
    archive->records_count = 0;
    for (uint32_t site = 0; site < archive->labs_count; site++) {
        const struct lab_node *leader = lab_leader(archive->labs[site]);
        struct call_figures figures = {0};
        if (leader != NULL) {
            calls_get_figures(leader->replica, &figures);
        }
        archive->records_count += figures.decisions + figures.locks;
    }
    return archive->records_count > before;
}

static void hurry(struct sim_archive *archive)
{
    struct lab *lab = archive->labs[prng_below(&archive->prng, archive->labs_count)];
    struct lab_node *leader = find_leader(lab);
    archive->hurry_at_ms = lab->now_ms + prng_below(&archive->prng, archive->hurry_ms);
    if (leader != NULL) {
        lab_begin_turn(leader);
        leader->replica->shards->marks.due_ms = 0;
    }
}

void sim_archive_act(struct sim_archive *archive)
{
    if (!archive->is_used) {
        return;
    }
    sim_archive_note_births(archive);
    for (uint32_t site = 0; site < archive->labs_count; site++) {
        register_with(find_leader(archive->labs[site]));
    }
    if (archive->hurry_ms != 0 && !archive->sim->is_calm &&
        (archive->sim->lab.now_ms >= archive->hurry_at_ms || has_new_transaction(archive))) {
        hurry(archive);
    }
}

/* The mark that all shards must get. Below LEVEL_ARCHIVE, shard 0 logs none, and forgets them in a
 * restart. So the marks of shards that were removed before its upgrade may be lost with them. */
static uint64_t find_last_mark(const struct sim_archive *archive)
{
    uint64_t last = archive->labs[0]->options.outdated == 0 ? archive->listed_mark : 0;
    for (uint32_t site = 0; site < archive->labs_count; site++) {
        const struct lab_node *leader = lab_leader(archive->labs[site]);
        if (leader != NULL && leader->replica->shards->state.standing != SHARD_REMOVED) {
            last = max_u64(last, leader->replica->highest_mark);
        }
    }
    return last;
}

static bool has_spread(const struct sim_archive *archive)
{
    bool has_all = true;
    for (uint32_t site = 0; site < archive->labs_count; site++) {
        const struct lab_node *leader = lab_leader(archive->labs[site]);
        has_all &= leader == NULL || leader->replica->shards->state.standing != SHARD_MEMBER ||
                   leader->replica->shards->marks.applied == find_last_mark(archive);
    }
    return has_all;
}

void sim_archive_await(struct sim_archive *archive)
{
    struct lab *lab = &archive->sim->lab;
    const uint64_t begin_ms = lab->now_ms;
    uint64_t active_ms = begin_ms;
    while (archive->is_used && lab->failures == 0 && lab->now_ms < active_ms + QUIET_MS) {
        const uint64_t last = find_last_mark(archive);
        lab_run_for(lab, STEP_MS);
        sim_archive_act(archive);
        active_ms =
            find_last_mark(archive) > last || !has_spread(archive) ? lab->now_ms : active_ms;
        if (active_ms > begin_ms + QUIET_AFTER_MS_MAX) {
            lab_fail(lab, "marks go on although nothing changes, or one does not reach a shard");
        }
    }
    (void)lab_excuse(EXCUSE_LOST_MARK,
                     archive->is_used && find_last_mark(archive) < archive->births_count);
    archive->is_complete = true;
}

void sim_archive_request_mark(struct sim_archive *archive)
{
    struct lab_node *leader = find_leader(archive->labs[0]);
    if (leader != NULL) {
        lab_begin_turn(leader);
        shard_marks_request(leader->replica, false);
    }
    sim_archive_await(archive);
}

const struct replica *sim_archive_newest_replica(const struct lab *lab)
{
    const struct replica *newest = NULL;
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        const struct replica *replica = lab->nodes[i].replica;
        if (replica != NULL && (newest == NULL || replica->applied_index > newest->applied_index)) {
            newest = replica;
        }
    }
    return newest;
}

uint64_t sim_archive_left_index(const struct lab *lab)
{
    struct shard_mark mark;
    uint64_t index = lab->oracle.committed_count;
    const struct replica *replica = sim_archive_newest_replica(lab);
    if (replica != NULL && shards_state(replica)->standing == SHARD_MEMBER) {
        return UINT64_MAX;
    }
    while (index > 0 && !shard_mark_read(sim_archive_entry(lab, index), &mark)) {
        index--;
    }
    return index;
}
