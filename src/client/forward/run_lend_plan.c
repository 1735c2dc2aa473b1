/* run_lend_plan.c -- which keys and locks a lent run asks for (run_lend.h). */
#include "client/forward/run_lend.h"

#include "client/forward/run_pop.h"
#include "client/forward/run_search.h"
#include "command/command_slots.h"
#include "command/scripting/script_demands.h"
#include "replica/apply/run.h"

/* Each slot that a script lists makes it begin again. After this many, it locks all shards. */
enum { SLOTS_MAX = 16 };

/* ---- What the command is known to need ---- */

static void begin_reach(const struct run *run)
{
    struct forwarding *forwarding = run->session->forwarding;
    if (!forwarding->tries.has_reach) {
        forwarding->tries.has_reach = true;
        buf_clear(&forwarding->reach);
        buf_clear(&forwarding->slots);
    }
}

void run_lend_note_width(const struct run *run)
{
    const struct lend_width width = lend_wanted_width(run->lent.scratch);
    run_tries(run)->locks_all |=
        width.has_all || buf_size(&run->session->forwarding->slots) >= SLOTS_MAX * CLAIM_BYTES;
    run_tries(run)->may_replace |= width.may_replace;
    if (!width.has_all) {
        bytes_put_u32(&run->session->forwarding->slots, claim_of_slot(width.slot));
    }
}

/* A key that rests on a guess must not make the command depend on a shard that is down or full. */
static bool accepts_guess(const struct run *run, struct slice key)
{
    struct forward_tries *tries = run_tries(run);
    const uint32_t shard = calls_find_owner(run->replica, hash_slot(key));
    if (shard >= LIMIT_SHARDS || !run_can_use(run, shard)) {
        return false;
    }
    if (run->positions[shard] != 0) {
        return true;
    }
    tries->has_guessed_shard |= !tries->needs_certain_shards;
    return !tries->needs_certain_shards;
}

bool run_lend_drop_guesses(struct run *run)
{
    struct forward_tries *tries = run_tries(run);
    if ((!run_is_lent(run) && !run_is_sweep(run)) || !tries->has_guessed_shard) {
        return false;
    }
    tries->has_guessed_shard = tries->has_reach = false;
    tries->needs_certain_shards = true;
    tries->must_queue &= !run_is_pop(run); /* Its first key may not be locked. */
    run_lend_discard_pass(run);
    return true;
}

struct slice run_lend_note_keys(const struct run *run)
{
    struct buf *reach = &run->session->forwarding->reach;
    const size_t known = buf_size(reach);
    size_t certain_bytes = 0;
    const struct slice keys = lend_wanted_keys(run->lent.scratch, &certain_bytes);
    struct bytes_reader reader = bytes_reader_of(keys);
    for (struct call_key key; call_key_next(&reader, &key);) {
        if (keys.size - bytes_left(&reader) <= certain_bytes || accepts_guess(run, key.name)) {
            call_key_put(reach, &key);
        }
    }
    return buf_size(reach) == known
               ? slice_of(NULL, 0)
               : slice_of(buf_slice(reach).bytes + known, buf_size(reach) - known);
}

/* A pass without any values finds the keys that a script builds from its arguments. */
static void look_ahead(struct run *run)
{
    run->lent.scratch = lend_begin(
        run->replica, &(struct lend_setup){.has_rounds = true,
                                           .uses_catalog = run->definitions.lends_catalog,
                                           .searches = run_lend_searches(run)});
    run_lend_pass(run);
    (void)run_lend_note_keys(run);
    if (lend_next(run->lent.scratch) == LEND_WIDER && !run->is_pipeline) {
        run_lend_note_width(run);
    }
    lend_end(run->lent.scratch);
    run->lent.scratch = NULL;
    run_lend_discard_pass(run);
}

/* ---- The plan ---- */

void run_lend_begin(struct run *run)
{
    run->strategy = STRATEGY_LENT;
    list_init(&run->lent.group.guests);
    list_init(&run->lent.group.members);
}

struct share *run_lend_key(struct run *run, const struct call_key *key)
{
    struct share *share = run_claim(run, key->name);
    call_key_put(&share->keys, key);
    return share;
}

/* Whether a command works on time series, and so needs only the heads of large ones. */
static bool runs_in_steps(const struct command *command)
{
    return command_has(command, TRAIT_FOLLOWS_LINKS) && !command_has(command, TRAIT_MOVES_KEYS);
}

void run_lend_plan(struct run *run, const struct command *command,
                   const struct command_arguments *arguments)
{
    const struct command_context given = run_context(command, arguments, NULL, NULL);
    struct buf *keys = &run->session->executor->forwarder->scratch;
    uint32_t flags = script_demands_flags(run_define_library(run, command, arguments), command,
                                          arguments->slices);
    if (command_runs_script(command) && (flags & COMMAND_FLAG_MAY_REPLICATE) != 0 &&
        !run->has_rounds) { /* older shards do not report whether they are full */
        flags |= COMMAND_FLAG_WRITE | COMMAND_FLAG_DENYOOM;
    }
    run->planning.has_scripts |= command_uses_other_keys(command);
    run->lent.command_flags |=
        command_uses_other_keys(command) || runs_in_steps(command) ? flags : 0;
    run_tries(run)->may_replace |= command_replaces_database(command);
    buf_clear(keys);
    lend_list_keys(&given, keys);
    struct bytes_reader reader = bytes_reader_of(buf_slice(keys));
    for (struct call_key key; call_key_next(&reader, &key);) {
        key.is_overwritten &= !run->is_exec && !run->is_pipeline;
        run_lend_key(run, &key)->command_flags |= flags;
    }
    buf_clear_and_shrink(keys, FORWARD_KEEP_BYTES);
}

/* The number of a write without keys is checked by shard 0. That shard is never removed, but any
 * other one can be while it has no slots. */
static uint32_t find_keyless_home(const struct run *run)
{
    const struct shard_state *own = shards_state(run->replica);
    return run->has_number || slot_set_count(&own->owned) == 0 ? SHARD_FIRST : own->number;
}

static void add_reach(struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct shard_catalog *catalog = shards_catalog(run->replica);
    const struct slice slots = buf_slice(&forwarding->slots);
    struct bytes_reader keys = bytes_reader_of(buf_slice(&forwarding->reach));
    if (run->shares_count == 0 && (run->has_number || bytes_left(&keys) + slots.size == 0)) {
        (void)run_share(run, forwarding->tries.locks_all ? SHARD_FIRST : find_keyless_home(run));
    }
    for (struct call_key key; call_key_next(&keys, &key);) {
        (void)run_lend_key(run, &key);
    }
    for (size_t at = 0; at < slots.size; at += CLAIM_BYTES) {
        const uint32_t claim = bytes_read_u32(slots.bytes + at);
        bytes_put_u32(&run_share(run, calls_find_owner(run->replica, claim_slot(claim)))->claims,
                      claim);
    }
    run->claims_all |= forwarding->tries.locks_all;
    for (uint32_t shard = 0; shard < LIMIT_SHARDS && run->claims_all; shard++) {
        if (catalog->shards[shard].exists) {
            (void)run_share(run, shard);
        }
    }
}

/* A script fails halfway if any of its shards is full or refuses writes. As on one server, such a
 * shard must therefore refuse the whole transaction for the sake of its other commands. */
static void share_demands(struct run *run)
{
    const uint32_t writes = COMMAND_FLAG_WRITE | COMMAND_FLAG_MAY_REPLICATE;
    for (uint32_t i = 0; i < run->shares_count && (run->lent.command_flags & writes) != 0; i++) {
        run->lent.command_flags |= run->shares[i]->command_flags;
    }
}

static void choose_form(struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    run->queues |= run->claims_all || forwarding->tries.needs_whole_shards;
    const bool needs_locks =
        run->queues || forwarding->tries.needs_locks || buf_size(&forwarding->slots) > 0;
    run->lent.is_poll = !needs_locks && !run->is_read && !run->is_pipeline && !run->has_number &&
                        run->has_rounds && run_expects_idle(run);
    run->is_read |= run->lent.is_poll;
    run->form = needs_locks || !run->is_read ? RUN_LOCKED : RUN_VALIDATED;
    run->lent.expected_bytes = run_expect_effects(run);
}

void run_lend_widen(struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct forward_tries *tries = &forwarding->tries;
    const bool is_first = !tries->has_reach;
    const bool needs_all = !run->is_exec && !run->is_pipeline && !run_is_pop(run) &&
                           !command_runs_script(forward_item_at(forwarding, 0)->command);
    for (uint32_t i = 0; i < run->shares_count; i++) {
        run->lent.named_shards |= (uint64_t)1 << run->shares[i]->shard;
    }
    if (run->is_exec) {
        share_demands(run);
    }
    if (run_group_find_host(run)) { /* the host's passes will find its other keys */
        return;
    }
    begin_reach(run);
    if (is_first && run->has_rounds && run->planning.has_scripts && !needs_all) {
        look_ahead(run);
        if (!run->is_pipeline && !tries->has_searched && run_search_plan(run)) {
            return;
        }
    }
    add_reach(run);
    const struct command *first = forward_item_at(forwarding, 0)->command;
    const bool wants_values =
        needs_all && !command_has(first, TRAIT_DIVISIBLE) && !runs_in_steps(first);
    run->lent.call_flags = CALL_LENDS_KEYS | (run->has_rounds ? CALL_LENDS_STUBS : 0) |
                           (run->has_rounds && !wants_values ? CALL_LENDS_SMALL : 0) |
                           (run->has_rounds && !tries->may_replace ? CALL_SPARES_MOVES : 0);
    for (uint32_t i = 0; i < run->shares_count; i++) {
        run->shares[i]->command_flags |= run->lent.command_flags;
        run->shares[i]->flags |= tries->needs_whole_shards ? CALL_CLAIMS_ALL : 0;
    }
    if (!run_group_find_host(run)) {
        choose_form(run);
    }
}
