/* shard_figures.c -- see shard_figures.h. */
#include "client/stats/shard_figures.h"

#include <string.h>

#include "client/executor_internal.h"
#include "client/stats/lifetime.h"
#include "replica/call/lock_report.h"
#include "replica/shard/shards.h"

typedef unsigned long long u64; /* what %llu takes */

static void count_shards(const struct replica *replica, struct shard_figures *out)
{
    const struct shard_catalog *catalog = shards_catalog(replica);
    out->catalog_version = catalog->version;
    out->shards = shard_catalog_count(catalog);
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (catalog->shards[i].exists && i != shards_state(replica)->number) {
            bool is_silent = shards_silent_ms(replica, i) > SHARD_SILENT_MS_MAX;
            out->reach[i] = is_silent ? REACH_SILENT : REACH_HEARD;
            out->unreachable += is_silent;
        }
    }
}

static void find_move(const struct replica *replica, const struct shard_status *own,
                      struct shard_figures *out)
{
    uint32_t self = shards_state(replica)->number;
    out->move = shard_catalog_move_of(shards_catalog(replica), self);
    if (out->move == NULL) {
        return;
    }
    const struct shard_status *source =
        out->move->from == self ? own : shards_status(replica, out->move->from);
    if (source != NULL && source->move.number == out->move->number) {
        out->move_phase = source->move.phase;
        out->move_keys = source->move_keys;
        out->move_keys_sent = source->move_keys_sent;
    }
}

bool shard_figures_get(const struct executor *executor, struct shard_figures *out)
{
    const struct replica *replica = executor->replica;
    const struct shard_state *state = shards_state(replica);
    *out = (struct shard_figures){.is_member = state->standing == SHARD_MEMBER,
                                  .is_joining = shards_route(replica, 0) == SLOT_UNREGISTERED ||
                                                shards_join_problem(replica) != NULL};
    if (!out->is_member) {
        return out->is_joining || state->standing == SHARD_REMOVED;
    }
    uint32_t moving = slot_set_count(&state->move_slots);
    out->slots_owned = slot_set_count(&state->owned);
    out->slots_frozen = state->move.phase == MOVE_FROZEN ? moving : 0;
    out->slots_importing = state->move.phase == MOVE_IMPORTING ? moving : 0;
    out->slots_purging = slot_set_count(&state->purging);
    count_shards(replica, out);
    out->forwarded = executor->forwarder->figures;
    calls_get_figures(replica, &out->calls);
    struct shard_status own;
    shards_own_status(replica, &own);
    out->memory_bytes = own.memory_bytes;
    out->memory_limit_bytes = own.memory_limit_bytes;
    find_move(replica, &own, out);
    shard_roster_deinit(&own.roster);
    return true;
}

uint64_t shard_figures_redirects(const struct executor *executor)
{
    struct error_stat errors[ERROR_CODES_MAX];
    uint32_t count = lifetime_get_errors(executor, errors);
    uint64_t redirects = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (strcmp(errors[i].code, "MOVED") == 0 || strcmp(errors[i].code, "WRONGSHARD") == 0) {
            redirects += errors[i].count;
        }
    }
    return redirects;
}

/* ---- INFO ---- */

static void write_shards(const struct shard_figures *figures, struct buf *out)
{
    const char *separator = "";
    buf_append_format(out, "shard_count:%u\r\nshard_catalog_version:%llu\r\n", figures->shards,
                      (u64)figures->catalog_version);
    buf_append_format(out,
                      "shard_unreachable_count:%u\r\nshard_unreachable:", figures->unreachable);
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (figures->reach[i] == REACH_SILENT) {
            buf_append_format(out, "%s%u", separator, i);
            separator = ",";
        }
    }
    buf_append_format(out, "\r\n");
}

static void write_moves(const struct replica *replica, const struct shard_figures *figures,
                        struct buf *out)
{
    const struct catalog_move *move = figures->move;
    uint64_t rolled_back = 0;
    for (int outcome = MOVE_DONE + 1; outcome < MOVE_OUTCOMES; outcome++) {
        rolled_back += shards_ended_moves(replica, (enum move_outcome)outcome);
    }
    buf_append_format(out, "shard_moves_completed:%llu\r\nshard_moves_rolled_back:%llu\r\n",
                      (u64)shards_ended_moves(replica, MOVE_DONE), (u64)rolled_back);
    if (move != NULL) {
        buf_append_format(
            out, "shard_move:number=%llu,from=%u,to=%u,slots=%u,phase=%s,keys=%llu,sent=%llu\r\n",
            (u64)move->number, move->from, move->to, slot_set_count(&move->slots),
            move_phase_name(figures->move_phase), (u64)figures->move_keys,
            (u64)figures->move_keys_sent);
    }
}

static void write_transactions(const struct replica *replica, const struct shard_figures *figures,
                               struct buf *out)
{
    buf_append_format(out, "shard_forwarded_commands:%llu\r\n", (u64)figures->forwarded.commands);
    buf_append_format(out, "shard_transactions:%llu\r\n", (u64)figures->forwarded.transactions);
    buf_append_format(out, "shard_conflicts:%llu\r\n", (u64)figures->forwarded.conflicts);
    buf_append_format(out, "shard_forward_timeouts:%llu\r\n", (u64)figures->forwarded.timeouts);
    buf_append_format(out, "shard_recovered_transactions:%llu\r\n", (u64)figures->calls.recovered);
    buf_append_format(out, "shard_locks:%llu\r\n", (u64)figures->calls.locks);
    buf_append_format(out, "shard_queued_locks:%llu\r\n", (u64)figures->calls.queued_locks);
    buf_append_format(out, "shard_oldest_lock_ms:%llu\r\n", (u64)figures->calls.oldest_lock_ms);
    uint32_t home = lock_report_oldest_home(replica);
    buf_append_format(out, "shard_oldest_lock_waits_for:");
    if (home != SHARD_NONE) {
        buf_append_format(out, "%u", home);
    }
    buf_append_format(out, "\r\n");
}

static void write_scripts(const struct forward_figures *figures, struct buf *out)
{
    buf_append_format(out, "shard_escapes:%llu\r\n", (u64)figures->escapes);
    buf_append_format(out, "shard_script_restarts:%llu\r\n", (u64)figures->script_restarts);
    buf_append_format(out, "shard_script_rounds:%llu\r\n", (u64)figures->script_rounds);
    buf_append_format(out, "shard_whole_shard_locks:%llu\r\n", (u64)figures->shard_locks);
    buf_append_format(out, "shard_whole_cluster_locks:%llu\r\n", (u64)figures->cluster_locks);
}

void shard_figures_write_info(const struct executor *executor, struct buf *out)
{
    const struct replica *replica = executor->replica;
    const char *problem = shards_join_problem(replica);
    struct shard_figures figures;
    if (!shard_figures_get(executor, &figures)) {
        return;
    }
    buf_append_format(out, "shard_standing:%s\r\nshard_join_problem:%s\r\n",
                      shards_standing_name(replica), problem == NULL ? "" : problem);
    if (!figures.is_member) {
        return;
    }
    buf_append_format(out, "shard_number:%u\r\n", shards_state(replica)->number);
    buf_append_format(out, "shard_slots_owned:%u\r\nshard_slots_frozen:%u\r\n", figures.slots_owned,
                      figures.slots_frozen);
    buf_append_format(out, "shard_slots_importing:%u\r\nshard_slots_purging:%u\r\n",
                      figures.slots_importing, figures.slots_purging);
    write_shards(&figures, out);
    write_moves(replica, &figures, out);
    write_transactions(replica, &figures, out);
    write_scripts(&figures.forwarded, out);
    buf_append_format(out, "shard_redirects:%llu\r\nshard_token_offset:%llu\r\n",
                      (u64)shard_figures_redirects(executor), (u64)shards_token(replica, 0));
}
