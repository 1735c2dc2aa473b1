/* sim_archive_replay.c -- the oracle that replays all published points: see sim_archive.h. */
#include "sim/sim_archive_internal.h"

#include <inttypes.h>

#include "archive/archive_log.h"
#include "archive/archiver_absence.h"
#include "base/assert.h"
#include "base/hash.h"
#include "base/mem.h"
#include "cli/ctl.h"
#include "cli/data/shard_owners.h"
#include "kv/keyspace/keyspace_cost.h"
#include "replica/replay/replay_settle.h"
#include "replica/replica_internal.h"
#include "replica/shard/shards.h"
#include "replica/snapshot/replicated_state.h"
#include "sim/lab_excuse.h"
#include "wire/shard/shard_mark.h"
#include "wire/shard/shard_summary.h"

enum { WINDOW_BYTES_MAX = 20000, GAP_MS_MAX = 2000 };

/* The audit reads all points after each step, so runs with many marks get fewer histories. */
enum { HISTORIES_COST_MAX = 60000 };

struct site {
    const struct lab *lab;
    /* Of the last point that it was in: */
    struct shard_mark mark;
    uint64_t cut;
    uint64_t end;
    struct lab_image image;
    uint64_t read_index;
    struct replay *replay;
};

struct restoring {
    struct sim_archive *archive;
    struct site sites[SIM_ARCHIVE_SITES];
    struct site *members[SIM_ARCHIVE_SITES]; /* of the point, by ascending shard */
    struct replay_shares shares;
    struct sim_point point;
    uint64_t points_count;
    uint64_t born_ms; /* of the last point */
};

static void fail(struct restoring *restoring, const char *reason)
{
    lab_fail(&restoring->archive->sim->lab, "point %" PRIu64 ": %s", restoring->point.number,
             reason);
}

/* ---- The parts of a point ---- */

static const struct raft_entry *entry_at(const struct site *site, uint64_t index)
{
    return sim_archive_entry(site->lab, index);
}

static bool has_commands(const struct raft_entry *entry)
{
    struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
    struct entry_header header;
    return entry->type == RAFT_ENTRY_COMMAND &&
           entry_payload_get_header(&reader, &header) == RESULT_OK && header.batches_count > 0;
}

/* Checks each part against the committed log. */
static void take_parts(struct restoring *restoring, const struct archive_point *published)
{
    struct sim_point *point = &restoring->point;
    point->count = published->count;
    point->reuses_first = archive_point_reuses_first(published);
    for (uint32_t i = 0; i < point->count; i++) {
        const struct archive_part *part = &published->parts[i];
        struct site *site = restoring->members[i] =
            &restoring->sites[sim_archive_site(&part->group)];
        const struct raft_entry *mark = entry_at(site, part->cut + 1);
        if (mark == NULL || !shard_mark_read(mark, &site->mark) ||
            archive_entry_checksum(mark) != part->mark_checksum ||
            !((i == 0 && point->reuses_first) || shard_mark_cuts(&site->mark, point->number))) {
            fail(restoring, "a part does not end at the point's mark");
            return;
        }
        for (uint64_t index = archive_part_stored(part).cut + 1; index <= part->cut; index++) {
            if (has_commands(entry_at(site, index))) {
                fail(restoring, "a shard that ran commands counts as idle");
            }
        }
        site->cut = part->cut;
        site->end = part->end;
    }
    point->omits_shard =
        point->count < (uint32_t)__builtin_popcountll(restoring->sites[0].mark.members);
}

/* ---- Replaying ---- */

/* The state after the first entry, which names the cluster. */
static void make_first_image(struct site *site)
{
    const struct raft_entry *entry = entry_at(site, 1);
    struct replica_state_meta meta = {.index = 1, .term = entry->term};
    const enum result result =
        raft_configuration_decode(blob_slice(entry->payload), &meta.configuration);
    ASSERT(result == RESULT_OK);
    struct replicated_state state = {.hash_seed = replica_hash_seed(meta.configuration.cluster_id),
                                     .settings.level = LEVEL_FIRST};
    struct buf bytes = {0};
    replicated_state_encode(&state, &bytes);
    meta.replica_state = buf_slice(&bytes);
    while (meta.next_slot < LIMIT_DATABASES) {
        meta.slots[meta.next_slot] = meta.next_slot;
        meta.next_slot++;
    }
    lab_image_set_meta(&site->image, &meta);
    buf_deinit(&bytes);
}

static enum result begin(void *context, struct replica_restore **out)
{
    struct site *site = context;
    /* A second archiver's point may reuse an earlier part of shard 0 than the last point had. */
    if (site->image.meta.index > site->cut) {
        lab_image_deinit(&site->image);
        site->image = (struct lab_image){.rows_count = 0};
    }
    if (site->image.meta.index == 0) {
        make_first_image(site);
    }
    site->read_index = site->image.meta.index;
    *out = lab_image_restore(&site->image);
    return RESULT_OK;
}

static enum result next(void *context, struct raft_entry *out)
{
    struct site *site = context;
    const struct raft_entry *entry = entry_at(site, ++site->read_index);
    if (entry == NULL || site->read_index > site->end) {
        return RESULT_CLOSED;
    }
    *out = *entry;
    (void)blob_retain(out->payload);
    return RESULT_OK;
}

static enum result put_rows(void *context, struct slice rows)
{
    lab_image_put_all(context, rows);
    return RESULT_OK;
}

static bool has_nodes_state(const struct site *site, uint64_t index)
{
    const struct keyspace *keyspace = replay_keyspace(site->replay);
    const struct lab_common *known =
        index < site->lab->common_capacity ? &site->lab->common[index] : NULL;
    return known == NULL || known->state_hash == 0 ||
           (known->state_hash == keyspace_state_hash(keyspace) &&
            known->data_bytes == keyspace_data_bytes(keyspace));
}

static void replay_site(struct restoring *restoring, struct site *site)
{
    struct prng *prng = &restoring->archive->prng;
    const struct replay_input input = {.context = site,
                                       .begin = begin,
                                       .next = next,
                                       .last_index = site->cut,
                                       .window_bytes =
                                           prng_below(prng, 2) * prng_below(prng, WINDOW_BYTES_MAX),
                                       .script_part_steps = site->lab->options.script_part_steps};
    const struct replica_state_meta *meta = NULL;
    if (replay_run(&input, &site->replay) != RESULT_OK ||
        replay_save(site->replay, put_rows, &site->image, &meta) != RESULT_OK) {
        fail(restoring, "a replay fails");
        return;
    }
    lab_image_set_meta(&site->image, meta);
    lab_image_sweep(&site->image);
    if (!has_nodes_state(site, input.last_index)) {
        fail(restoring, "a replay ends in another state than the nodes");
    }
    const bool is_reused = site == restoring->sites && restoring->point.reuses_first;
    if (!is_reused && site->cut < restoring->point.birth->committed[site - restoring->sites]) {
        fail(restoring, "an entry is missing that was committed before the first mark");
    }
}

/* ---- Settling ---- */

static void read_rows(struct restoring *restoring, uint32_t at)
{
    const struct site *site = restoring->members[at];
    struct shard_state *state = &restoring->point.states[at];
    shard_state_init(state);
    for (uint32_t i = 0; i < site->image.rows_count; i++) {
        const struct state_row row = lab_image_row(&site->image, i);
        const bool is_state =
            row.slot == STATE_ROW_LIBRARY_SLOT && slice_equals(row.key, SHARD_STATE_ROW);
        if ((is_state
                 ? shard_state_decode(row.value, state)
                 : replay_shares_add(&restoring->shares, site->mark.shard, &row)) != RESULT_OK) {
            fail(restoring, "a row is malformed");
        }
    }
}

/* The next summary, if it is that of the cut, must have exactly the replayed slots and records. */
static void check_summary(struct restoring *restoring, const struct site *site)
{
    struct shard_summary summary = {.index = 0};
    for (uint64_t index = site->cut + 1;
         entry_at(site, index) != NULL &&
         !(shard_summary_read(entry_at(site, index), &summary) && summary.index >= site->cut);
         index++) {
    }
    if (summary.index != site->cut) {
        return;
    }
    uint64_t difference = 0;
    for (struct bytes_reader reader = bytes_reader_of(summary.rows); bytes_left(&reader) > 0;) {
        const uint64_t seed = hash_bytes(0, bytes_get_slice(&reader));
        difference += hash_bytes(seed, bytes_get_slice(&reader));
    }
    for (uint32_t i = 0; i < site->image.rows_count; i++) {
        const struct state_row row = lab_image_row(&site->image, i);
        struct call_name name;
        if (row.slot == STATE_ROW_LIBRARY_SLOT &&
            (slice_equals(row.key, SHARD_STATE_ROW) ||
             call_row_is(row.key, CALL_ROW_DECISION, &name) ||
             (call_row_is(row.key, CALL_ROW_RECEIPTS, &name) && name.number == SHARD_FIRST))) {
            difference -= hash_bytes(hash_bytes(0, row.key), row.value);
        }
    }
    if (difference != 0) {
        fail(restoring, "a summary differs from the replayed state");
    }
}

static void count_shares(struct restoring *restoring, const struct site *site)
{
    for (uint32_t i = 0; i < restoring->shares.count; i++) {
        const struct replay_share *share = &restoring->shares.rows[i];
        const bool is_open =
            share->shard == site->mark.shard &&
            call_row_read(replay_keyspace(site->replay), CALL_ROW_LOCK, &share->lock).size > 0;
        restoring->point.shares_count += is_open;
        restoring->point.shared_count += is_open && share->place != 0;
    }
}

static void count_receipts(struct restoring *restoring, const struct site *site)
{
    for (uint32_t i = 0; restoring->point.reuses_first && i < site->image.rows_count; i++) {
        const struct state_row row = lab_image_row(&site->image, i);
        restoring->point.awaited_count +=
            replay_shares_await(&restoring->shares, site->mark.shard, &row);
    }
}

static void settle(struct restoring *restoring)
{
    struct sim_point *point = &restoring->point;
    char error[CTL_ERROR_BYTES];
    for (uint32_t i = 0; i < point->count; i++) {
        read_rows(restoring, i);
        check_summary(restoring, restoring->members[i]);
    }
    for (uint32_t i = 0; i < point->count; i++) {
        struct site *site = restoring->members[i];
        point->keyspaces[i] = replay_keyspace(site->replay);
        count_shares(restoring, site);
        count_receipts(restoring, site);
        if (replay_settle(site->replay, &restoring->shares) != RESULT_OK) {
            fail(restoring, "a committed transaction has not got its lock");
        }
    }
    if (!shard_owners_settle(point->states, point->count, error)) {
        fail(restoring, error);
    }
    replay_shares_deinit(&restoring->shares);
}

/* ---- All points ---- */

static void check_gap(struct restoring *restoring, uint64_t born_ms)
{
    const struct sim_archive *archive = restoring->archive;
    const uint64_t from_ms =
        restoring->born_ms > archive->busy_from_ms ? restoring->born_ms : archive->busy_from_ms;
    const uint64_t until_ms = born_ms < archive->busy_until_ms ? born_ms : archive->busy_until_ms;
    if (archive->sim->is_faultless && until_ms > from_ms + GAP_MS_MAX) {
        fail(restoring, "no point has formed for long before it, without any fault");
    }
    restoring->born_ms = born_ms;
}

static bool is_well(const struct restoring *restoring)
{
    return restoring->archive->sim->lab.failures == 0;
}

static void restore_point(struct restoring *restoring, sim_point_visitor *visit, void *context)
{
    const struct sim_point *point = &restoring->point;
    check_gap(restoring, point->birth->ms);
    for (uint32_t i = 0; i < point->count && is_well(restoring); i++) {
        replay_site(restoring, restoring->members[i]);
    }
    if (is_well(restoring)) {
        settle(restoring);
    }
    if (is_well(restoring) && visit != NULL) {
        visit(context, point);
    }
    for (uint32_t i = 0; i < point->count; i++) {
        replay_destroy(restoring->members[i]->replay);
        restoring->members[i]->replay = NULL;
    }
    restoring->points_count++;
}

/* A shard without slots and keys is left out if its mark would delay the point's time. */
static bool is_left_out(const struct restoring *restoring, const struct site *site)
{
    const struct replica *replica = sim_archive_newest_replica(site->lab);
    const struct sim_point *point = &restoring->point;
    const struct shard_mark *first = &restoring->sites[0].mark;
    struct shard_mark mark = {.number = 0};
    for (uint64_t index = site->cut + 1;
         entry_at(site, index) != NULL &&
         !(shard_mark_read(entry_at(site, index), &mark) && mark.number >= point->number);
         index++) {
    }
    bool is_allowed = mark.number >= point->number && (first->optional >> mark.shard & 1) != 0 &&
                      slot_set_count(&shards_state(replica)->owned) == 0;
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        is_allowed &= keyspace_keys_count(replica->keyspace, i) == 0;
    }
    for (uint32_t i = first->basis != 0; i < point->count; i++) {
        const struct shard_mark *other = &restoring->members[i]->mark;
        is_allowed &=
            restoring->members[i] != site && ((first->optional >> other->shard & 1) != 0 ||
                                              mark.time_ms > other->time_ms + ABSENCE_DELAY_MS);
    }
    return is_allowed;
}

/* A site that was removed, or has never joined, is in no point at the end. */
static void check_last_point(struct restoring *restoring, const struct site *site)
{
    const struct replica *replica = sim_archive_newest_replica(site->lab);
    if (replica == NULL || keyspace_level(replica->keyspace) < LEVEL_ARCHIVE ||
        (site != restoring->sites && shards_state(replica)->standing != SHARD_MEMBER)) {
        return;
    }
    for (uint64_t index = site->image.meta.index + 1; entry_at(site, index) != NULL; index++) {
        if (has_commands(entry_at(site, index)) &&
            !lab_excuse(EXCUSE_EMPTY_SHARD, is_left_out(restoring, site))) {
            fail(restoring, "the last commands are in no point");
            return;
        }
    }
}

static void restore_published(struct restoring *restoring, const struct archive_point *point,
                              sim_point_visitor *visit, void *context)
{
    const struct sim_archive *archive = restoring->archive;
    ASSERT(point->number <= archive->births_count);
    restoring->point =
        (struct sim_point){.number = point->number, .birth = &archive->births[point->number - 1]};
    take_parts(restoring, point);
    if (is_well(restoring)) {
        restore_point(restoring, visit, context);
    }
}

uint64_t sim_archive_restore(struct sim_archive *archive, sim_point_visitor *visit, void *context)
{
    if (!archive->is_used) {
        return 0;
    }
    struct restoring *restoring = mem_alloc_zeroed(1, sizeof(*restoring));
    restoring->archive = archive;
    for (uint32_t i = 0; i < archive->labs_count; i++) {
        restoring->sites[i] = (struct site){.lab = archive->labs[i]};
    }
    struct sim_audit audit;
    sim_archive_note_births(archive);
    /* A further history of the archive costs far less than the run that wrote the logs. */
    for (uint64_t i = 1;
         i < sim_archive_histories &&
         archive->counts[SIM_ARCHIVE_STEPS] * archive->births_count < HISTORIES_COST_MAX &&
         is_well(restoring);
         i++) {
        sim_audit_init(&audit, archive);
        sim_archiver_run(&audit);
        sim_audit_check_all(&audit);
        sim_audit_deinit(&audit);
    }
    sim_audit_init(&audit, archive);
    sim_archiver_run(&audit);
    sim_audit_check_all(&audit);
    for (uint32_t i = 0; i < audit.count && is_well(restoring); i++) {
        restore_published(restoring, &audit.points[i].point, visit, context);
    }
    for (uint32_t i = 0; i < archive->labs_count; i++) {
        if (archive->is_complete && is_well(restoring)) {
            check_last_point(restoring, &restoring->sites[i]);
        }
        lab_image_deinit(&restoring->sites[i].image);
    }
    const uint64_t count = restoring->points_count;
    sim_audit_deinit(&audit);
    mem_free(restoring);
    return count;
}
