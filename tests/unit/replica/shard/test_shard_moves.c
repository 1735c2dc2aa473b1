/* test_shard_moves.c -- moves of slots between shards, step by step. */
#include <stdio.h>

#include "kv/keyspace/keyspace_slots.h"
#include "lib/unit.h"
#include "lib/unit_text.h"
#include "replica/resources/eviction.h"
#include "replica/shard/shards_internal.h"
#include "unit/replica/shard_lab.h"

#define SLOT SHARD_LAB_SLOT_A

static void open_with_key(uint32_t nodes_count)
{
    shard_lab_open(2, nodes_count);
    shard_lab_expect(0, "SET a 1", "+OK\r\n");
}

/* Begins a move to shard 1, whose ACCEPT is lost. */
static uint64_t freeze(void)
{
    shard_lab_lose_steps(1 << STEP_ACCEPT);
    uint64_t move = shard_lab_begin_move(SLOT, 1);
    shard_lab_run_to_phase(0, MOVE_FROZEN);
    return move;
}

static enum move_outcome finish(void)
{
    shard_lab_lose_steps(0);
    return shard_lab_settle();
}

/* Puts a step into a site's log, past the checks of its leader. */
static void append(uint32_t site, struct shard_step step)
{
    struct lab_node *leader = shard_lab_leader(site);
    lab_begin_turn(leader);
    CU_ASSERT_TRUE(shards_propose(leader->replica, &step));
    shard_lab_run(30);
}

/* The ACCEPT that the source has sent. It borrows from the source. */
static struct shard_step sent_accept(void)
{
    const struct move_source *source = &shard_lab_leader(0)->replica->shards->source;
    struct shard_step step = {.type = STEP_DATA};
    shard_lab_run(30);
    struct bytes_reader reader =
        bytes_reader_of(buf_slice(&source->chunks[source->chunks_sent % MOVE_WINDOW_MAX]));
    CU_ASSERT_EQUAL(shard_step_decode(&reader, &step), RESULT_OK);
    CU_ASSERT_EQUAL_FATAL(step.type, STEP_ACCEPT);
    return step;
}

static uint64_t ask_number(uint32_t site, const char *words)
{
    return strtoull(shard_lab_ask(site, words) + 1, NULL, 10);
}

UNIT_TEST(shard_moves, a_key_moves_and_comes_back)
{
    shard_lab_open(3, 3);
    shard_lab_expect(0, "SET a 1", "+OK\r\n");
    CU_ASSERT_EQUAL(shard_lab_move(SLOT, 1), MOVE_DONE);
    shard_lab_expect(0, "GET a", "-MOVED 15495 10.0.1.");
    shard_lab_expect(2, "GET a", "-MOVED 15495 10.0.1.");
    shard_lab_expect(1, "INCR a", ":2\r\n");
    CU_ASSERT_EQUAL(shard_lab_move(SLOT, 0), MOVE_DONE);
    shard_lab_expect(0, "GET a", "$1\r\n2\r\n");
    shard_lab_close();
}

UNIT_TEST(shard_moves, small_and_large_keys_keep_their_lru_and_lfu_data)
{
    for (int is_lfu = 0; is_lfu <= 1; is_lfu++) {
        open_with_key(1);
        shard_lab_expect(0,
                         is_lfu ? "QUORUM SET maxmemory-policy allkeys-lfu"
                                : "QUORUM SET maxmemory-policy allkeys-lru",
                         "+OK\r\n");
        shard_lab_expect(0, "SETRANGE {a}large 99999 x", ":100000\r\n");
        shard_lab_run(500);
        struct keyspace *source = shard_lab_leader(0)->replica->keyspace;
        const struct slice keys[] = {SLICE_LITERAL("a"), SLICE_LITERAL("{a}large")};
        for (size_t i = 0; i < 2; i++) {
            if (is_lfu) {
                keyspace_set_frequency(source, 0, keys[i], 101);
            } else {
                keyspace_set_idle(source, 0, keys[i], 100);
            }
        }
        CU_ASSERT_EQUAL(shard_lab_move(SLOT, 1), MOVE_DONE);
        CU_ASSERT_EQUAL(ask_number(1, is_lfu ? "OBJECT FREQ a" : "OBJECT IDLETIME a") / 10, 10);
        CU_ASSERT_EQUAL(
            ask_number(1, is_lfu ? "OBJECT FREQ {a}large" : "OBJECT IDLETIME {a}large") / 10, 10);
        shard_lab_close();
    }
}

UNIT_TEST(shard_moves, a_shard_of_level_4_gets_no_lru_data)
{
    const struct lab_options old = {.nodes_count = 1, .seed = 1, .is_cluster = true, .outdated = 1};
    shard_lab_open(0, 1);
    shard_lab_add(&old, NULL)->nodes[0].level = LEVEL_SHARDS;
    shard_lab_run(3000);
    shard_lab_add(&old, shard_lab_leader(0))->nodes[0].level = LEVEL_SHARDS;
    shard_lab_run(3000);
    shard_lab_expect(0, "QUORUM SET maxmemory-policy allkeys-lru", "+OK\r\n");
    shard_lab_expect(0, "SET a 1", "+OK\r\n");
    CU_ASSERT_EQUAL(shard_lab_move(SLOT, 1), MOVE_DONE);
    CU_ASSERT_EQUAL(keyspace_level(shard_lab_leader(1)->replica->keyspace), LEVEL_SHARDS);
    shard_lab_close();
}

UNIT_TEST(shard_moves, no_timer_thaws_slots_that_the_target_has_accepted)
{
    open_with_key(1);
    uint64_t move = freeze();
    lab_shards_cut(shard_lab.labs[1], shard_lab.labs[0], true);
    shard_lab_lose_steps(0);
    shard_lab_run_to_phase(1, MOVE_ACCEPTED);
    shard_lab_expect(1, "INCR a", ":2\r\n");
    shard_lab_run(15000);
    append(0, (struct shard_step){.type = STEP_ABANDON, .move = move, .outcome = MOVE_TIMED_OUT});
    shard_lab_expect(0, "GET a", "-CLUSTERDOWN slot 15495 is being handed over to shard 1");
    shard_lab_expect(0, "SET b 1", "+OK\r\n");
    lab_shards_cut(shard_lab.labs[1], shard_lab.labs[0], false);
    CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_DONE);
    shard_lab_close();
}

UNIT_TEST(shard_moves, commands_under_way_do_not_run_in_a_frozen_slot)
{
    struct lab_client others[2] = {{.node = NULL}, {.node = NULL}};
    open_with_key(3);
    struct lab_node *follower = lab_follower(shard_lab.labs[0]);
    lab_pause(follower);
    (void)freeze();
    lab_client_open(&others[0], follower, NULL);
    lab_client_open(&others[1], follower, NULL);
    lab_client_say(&others[0], "GET a");
    lab_client_say(&others[1], "INCR a");
    lab_resume(follower); /* It takes both before it learns of the freeze. */
    CU_ASSERT(unit_begins(lab_client_hear(&others[0], 300), "-MOVED 15495 10.0.1."));
    CU_ASSERT(unit_begins(lab_client_hear(&others[1], 0), "-MOVED 15495 10.0.1."));
    CU_ASSERT_EQUAL(finish(), MOVE_DONE);
    shard_lab_expect(1, "GET a", "$1\r\n1\r\n");
    shard_lab_close();
}

UNIT_TEST(shard_moves, a_command_waits_for_a_rollback_and_a_late_accept_does_nothing)
{
    open_with_key(1);
    (void)freeze();
    struct shard_step accept = sent_accept();
    accept.bytes = slice_of(NULL, 0);
    accept.lasting_keys = 0;
    shard_lab_run(4000);
    shard_lab_expect(0, "INCR a", ":2\r\n");
    append(1, accept);
    CU_ASSERT_EQUAL(shard_lab_state(1)->move.phase, MOVE_REJECTED);
    CU_ASSERT_EQUAL(shard_lab_state(1)->move.outcome, MOVE_TIMED_OUT);
    CU_ASSERT_EQUAL(finish(), MOVE_TIMED_OUT);
    shard_lab_expect(1, "GET a", "-MOVED 15495 10.0.0.");
    shard_lab_close();
}

/* Notifications and the change feed are fed where the statistics are. */
static void expect_expired(uint32_t site, uint64_t count)
{
    struct keyspace_stats stats;
    keyspace_get_stats(shard_lab_leader(site)->replica->keyspace, &stats);
    CU_ASSERT_EQUAL(stats.expired_keys, count);
    CU_ASSERT_EQUAL(stats.expired_fields, count);
}

UNIT_TEST(shard_moves, what_is_due_in_frozen_slots_expires_once_on_the_shard_that_gets_them)
{
    static const char *const commands[] = {
        "SET {a}k 1 PX 1000", "HSET {a}h f 1 g 1", "HPEXPIRE {a}h 1000 FIELDS 1 f",
        "SET {b}k 1 PX 1100", "HSET {b}h f 1 g 1", "HPEXPIRE {b}h 1100 FIELDS 1 f"};
    for (uint32_t is_done = 0; is_done <= 1; is_done++) {
        open_with_key(1);
        for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
            (void)shard_lab_ask(0, commands[i]);
        }
        (void)freeze();
        shard_lab_run(1500);
        expect_expired(0, 1);
        shard_lab_expect(0, "QUORUM PAUSE-EXPIRY 100", "-TRYAGAIN"); /* it would revive them */
        shard_lab_run(is_done ? 0 : 5000);
        CU_ASSERT_EQUAL(finish(), is_done ? MOVE_DONE : MOVE_TIMED_OUT);
        shard_lab_run(100);
        expect_expired(0, 2 - is_done);
        expect_expired(1, is_done);
        shard_lab_close();
    }
}

UNIT_TEST(shard_moves, a_chunk_is_applied_only_in_its_turn)
{
    open_with_key(1);
    uint64_t move = freeze();
    uint64_t chunks = sent_accept().chunk - 1;
    CU_ASSERT(chunks > 0);
    append(1, (struct shard_step){.type = STEP_DATA, .move = move, .chunk = chunks});
    CU_ASSERT_EQUAL(shard_lab_state(1)->move.chunks, chunks);
    append(1, (struct shard_step){.type = STEP_DATA, .move = move, .chunk = chunks + 2});
    CU_ASSERT_EQUAL(shard_lab_state(1)->move.chunks, chunks);
    CU_ASSERT_EQUAL(finish(), MOVE_DONE);
    shard_lab_close();
}

UNIT_TEST(shard_moves, large_values_arrive_over_a_bad_network)
{
    open_with_key(1);
    shard_lab_expect(0, "SETRANGE {a}text 1200000 end", ":1200003\r\n");
    for (uint32_t i = 0; i < 2; i++) {
        shard_lab.labs[i]->inbound.drop_per_mille = 100;
        shard_lab.labs[i]->inbound.repeat_per_mille = 300;
        shard_lab.labs[i]->inbound.reorders = true;
    }
    CU_ASSERT_EQUAL(shard_lab_move(SLOT, 1), MOVE_DONE);
    CU_ASSERT(shard_lab_state(1)->move.chunks > 2 * MOVE_WINDOW_MIN);
    shard_lab_expect(1, "GETRANGE {a}text 1200000 -1", "$3\r\nend\r\n");
    shard_lab_close();
}

UNIT_TEST(shard_moves, the_target_does_not_accept_before_its_clock_has_caught_up)
{
    open_with_key(1);
    (void)freeze();
    struct shard_step accept = sent_accept();
    accept.time_ms += 1000;
    append(1, accept);
    CU_ASSERT_EQUAL(finish(), MOVE_MISMATCH);
    shard_lab_close();
}

UNIT_TEST(shard_moves, a_target_with_a_slow_clock_waits_for_it)
{
    shard_lab_open(1, 1);
    struct lab *target =
        shard_lab_add(&(struct lab_options){.nodes_count = 1}, shard_lab_leader(0));
    lab_crash(&target->nodes[0]);
    target->nodes[0].clock_per_mille = 800;
    lab_start(&target->nodes[0]);
    shard_lab_run(2000);
    lab_shards_cut(target, shard_lab.labs[0], true);
    (void)shard_lab_begin_move(SLOT, 1);
    shard_lab_run_to_phase(1, MOVE_IMPORTING);
    shard_lab_run(2000);
    lab_shards_cut(target, shard_lab.labs[0], false);
    shard_lab_run_to_phase(0, MOVE_FROZEN);
    shard_lab_run(200);
    CU_ASSERT_EQUAL(shard_lab_state(1)->move.phase, MOVE_IMPORTING);
    CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_DONE);
    shard_lab_close();
}

UNIT_TEST(shard_moves, an_import_waits_until_leftover_keys_are_purged)
{
    open_with_key(1);
    CU_ASSERT_EQUAL(shard_lab_move("0", 1), MOVE_DONE);
    shard_lab_leader(0)->replica->shards->purge.index = UINT64_MAX; /* holds the purge back */
    (void)shard_lab_begin_move(SLOT, 1);
    shard_lab_run(500);
    shard_lab_expect(1, "DEL a", ":1\r\n");
    uint64_t move = shard_lab_begin_move(SLOT, 0);
    shard_lab_run(12000);
    append(0, (struct shard_step){.type = STEP_IMPORT, .move = move});
    CU_ASSERT_EQUAL(shard_lab_state(0)->move.phase, MOVE_RELEASED);
    shard_lab_leader(0)->replica->shards->purge.index = 0;
    CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_DONE);
    shard_lab_expect(0, "EXISTS a", ":0\r\n");
    shard_lab_close();
}

/* Begins a move that stays in its copying phase. */
static void begin_long_copy(void)
{
    shard_lab_expect(0, "SETRANGE {a}text 900000 x", ":900001\r\n");
    shard_lab_lose_steps(1 << STEP_DATA);
    (void)shard_lab_begin_move(SLOT, 1);
    shard_lab_run_to_phase(1, MOVE_IMPORTING);
    shard_lab_run(100);
    CU_ASSERT_EQUAL(shard_lab_leader(0)->replica->shards->source.chunks_sent, MOVE_WINDOW_MIN);
    CU_ASSERT_EQUAL(shard_lab_state(0)->move.phase, MOVE_EXPORTING);
    CU_ASSERT_EQUAL(shard_lab_state(1)->move.phase, MOVE_IMPORTING);
}

UNIT_TEST(shard_moves, a_flush_of_the_source_spoils_the_move)
{
    open_with_key(1);
    begin_long_copy();
    shard_lab_expect(0, "FLUSHALL", "+OK\r\n");
    CU_ASSERT_EQUAL(finish(), MOVE_FLUSHED);
    shard_lab_expect(0, "EXISTS a", ":0\r\n");
    shard_lab_close();
}

UNIT_TEST(shard_moves, a_flush_of_the_target_spoils_the_move)
{
    shard_lab_open(2, 1);
    shard_lab_expect(0, "SET a 1 EX 1000", "+OK\r\n"); /* The count of keys would not miss it. */
    (void)freeze();
    shard_lab_run(30);
    shard_lab_expect(1, "FLUSHDB", "+OK\r\n");
    CU_ASSERT_EQUAL(finish(), MOVE_FLUSHED);
    shard_lab_expect(0, "EXISTS a", ":1\r\n");
    shard_lab_close();
}

UNIT_TEST(shard_moves, a_move_is_cancelled_or_loses_its_sender)
{
    open_with_key(3);
    begin_long_copy();
    shard_lab_expect(1, "QUORUM CANCEL-MOVE 1", "+OK\r\n");
    CU_ASSERT_EQUAL(finish(), MOVE_CANCELLED);
    (void)freeze();
    lab_crash(shard_lab_leader(0));
    CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_LEADER_CHANGED);
    shard_lab_expect(0, "INCR a", ":2\r\n");
    struct keyspace *target = shard_lab_leader(1)->replica->keyspace;
    CU_ASSERT_EQUAL(keyspace_slot_keys(target, &shard_lab_state(1)->move_slots).all, 0);
    shard_lab_close();
}

UNIT_TEST(shard_moves, a_fencing_token_does_not_fall)
{
    open_with_key(1);
    for (int i = 0; i < 100; i++) {
        shard_lab_expect(0, "INCR a", ":");
    }
    uint64_t token = ask_number(0, "CLIENT INDEX");
    CU_ASSERT_EQUAL(shard_lab_move(SLOT, 1), MOVE_DONE);
    CU_ASSERT(shard_lab_leader(1)->replica->applied_index < token);
    shard_lab_expect(1, "GET a", "$3\r\n101\r\n");
    CU_ASSERT(ask_number(1, "CLIENT INDEX") > token);
    shard_lab_expect(1, "INCR a", ":102\r\n");
    CU_ASSERT(ask_number(1, "CLIENT INDEX") > token);
    shard_lab_close();
}

UNIT_TEST(shard_moves, a_numbered_write_is_answered_again_by_the_new_owner)
{
    open_with_key(1);
    shard_lab_expect(0, "CLIENT SESSION job 1", ":1\r\n");
    shard_lab_expect(0, "INCR a", ":2\r\n");
    CU_ASSERT_EQUAL(shard_lab_move(SLOT, 1), MOVE_DONE);
    shard_lab_expect(1, "CLIENT SESSION job 1", ":1\r\n");
    shard_lab_expect(1, "INCR a", ":2\r\n");
    shard_lab_expect(1, "INCR a", ":3\r\n");
    shard_lab_close();
}

UNIT_TEST(shard_moves, paused_expiry_on_either_side_rolls_back)
{
    open_with_key(1);
    for (uint32_t site = 0; site < 2; site++) {
        shard_lab_expect(site, "QUORUM PAUSE-EXPIRY 60000", ":0\r\n");
        CU_ASSERT_EQUAL(shard_lab_move(SLOT, 1), MOVE_EXPIRY_PAUSED);
        shard_lab_expect(site, "QUORUM PAUSE-EXPIRY 0", ":1\r\n");
    }
    CU_ASSERT_EQUAL(shard_lab_move(SLOT, 1), MOVE_DONE);
    shard_lab_close();
}

/* ---- Memory ---- */

UNIT_TEST(shard_moves, a_target_without_memory_rejects_unless_it_can_evict)
{
    open_with_key(1);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_B, 1), MOVE_DONE);
    shard_lab_expect(1, "SETRANGE b 900000 x", ":900001\r\n");
    shard_lab_expect(0, "SETRANGE {a}text 900000 x", ":900001\r\n");
    shard_lab_expect(0, "QUORUM SET maxmemory 1700000 maxmemory-policy volatile-random", "+OK\r\n");
    CU_ASSERT_EQUAL(shard_lab_move(SLOT, 1), MOVE_NO_MEMORY);
    shard_lab_expect(0, "STRLEN {a}text", ":900001\r\n");
    shard_lab_expect(1, "EXISTS b", ":1\r\n");
    CU_ASSERT_EQUAL(shard_lab_leader(1)->replica->eviction->evicted_keys, 0);
    shard_lab_expect(0, "QUORUM SET maxmemory-policy allkeys-random", "+OK\r\n");
    shard_lab_run(1000);
    CU_ASSERT_EQUAL(shard_lab_move(SLOT, 1), MOVE_DONE);
    shard_lab_run(300);
    CU_ASSERT(shard_lab_leader(1)->replica->eviction->evicted_keys > 0);
    shard_lab_close();
}

UNIT_TEST(shard_moves, a_target_rejects_a_stalled_import_when_its_own_keys_need_the_memory)
{
    open_with_key(1);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_B, 1), MOVE_DONE);
    shard_lab_expect(0, "SETRANGE {a}text 400000 x", ":400001\r\n");
    shard_lab_expect(0, "QUORUM SET maxmemory 3000000 maxmemory-policy noeviction", "+OK\r\n");
    (void)freeze();
    uint64_t limit = shard_status_memory_limit(shard_lab_leader(1)->replica);
    for (uint32_t i = 0; i < (limit - 300000) / 10000; i++) {
        char words[64];
        (void)snprintf(words, sizeof(words), "SETRANGE {b}%u 9800 x", i);
        shard_lab_expect(1, words, ":9801\r\n");
    }
    CU_ASSERT_EQUAL(shard_lab_leader(1)->replica->eviction->evicted_keys, 0);
    CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_NO_MEMORY);
    shard_lab_close();
}

UNIT_TEST(shard_moves, eviction_spares_frozen_and_imported_keys)
{
    open_with_key(1);
    shard_lab_expect(0, "SET b 1", "+OK\r\n");
    shard_lab_expect(0, "QUORUM SET maxmemory 9000000 maxmemory-policy allkeys-random", "+OK\r\n");
    (void)freeze();
    for (uint32_t site = 0; site < 2; site++) {
        struct replica *replica = shard_lab_leader(site)->replica;
        replica->options.memory.bytes_max = 1;
        replica->shards->decision_term = replica->status.term;
        replica->shards->decision_index = UINT64_MAX; /* so that the target cannot reject */
    }
    (void)shard_lab_ask(0, "SET {b}more 1");
    shard_lab_run(300);
    shard_lab_expect(0, "EXISTS b", ":0\r\n");
    for (uint32_t site = 0; site < 2; site++) {
        struct keyspace *keyspace = shard_lab_leader(site)->replica->keyspace;
        CU_ASSERT_EQUAL(keyspace_slot_keys(keyspace, &shard_lab_state(site)->move_slots).all, 1);
    }
    shard_lab_close();
}

/* ---- Snapshots ---- */

UNIT_TEST(shard_moves, debug_reload_works_in_each_phase)
{
    open_with_key(1);
    begin_long_copy();
    shard_lab_expect(1, "DEBUG RELOAD", "+OK\r\n");
    shard_lab_expect(0, "DEBUG RELOAD", "+OK\r\n");
    CU_ASSERT_EQUAL(finish(), MOVE_LEADER_CHANGED);
    (void)freeze();
    shard_lab_run(30);
    shard_lab_expect(1, "DEBUG RELOAD", "+OK\r\n");
    shard_lab_expect(1, "DBSIZE", ":0\r\n");
    lab_shards_cut(shard_lab.labs[1], shard_lab.labs[0], true);
    shard_lab_lose_steps(0);
    shard_lab_run_to_phase(1, MOVE_ACCEPTED);
    shard_lab_expect(0, "DEBUG RELOAD", "+OK\r\n");
    CU_ASSERT_EQUAL(shard_lab_state(0)->move.phase, MOVE_FROZEN);
    shard_lab_leader(0)->replica->shards->purge.index = UINT64_MAX;
    lab_shards_cut(shard_lab.labs[1], shard_lab.labs[0], false);
    shard_lab_run_to_phase(0, MOVE_RELEASED);
    shard_lab_expect(0, "DEBUG RELOAD", "+OK\r\n");
    shard_lab_expect(0, "DBSIZE", ":0\r\n");
    shard_lab_leader(0)->replica->shards->purge.index = 0;
    CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_DONE);
    shard_lab_expect(1, "DBSIZE", ":2\r\n");
    shard_lab_close();
}

/* A follower that was down comes back when the log that it needs is gone. */
static void install_on_follower(uint32_t site)
{
    struct lab_node *leader = shard_lab_leader(site);
    struct lab_node *follower = lab_follower(leader->lab);
    uint64_t installs = follower->state.installs;
    lab_crash(follower);
    uint64_t last_index = lab_disk_last_index(&follower->disk);
    for (int i = 0; i < 300 && leader->replica->status.first_index <= last_index + 1; i++) {
        shard_lab_expect(site, "PUBLISH channel message", ":0\r\n");
    }
    lab_network_drop_for(&leader->lab->network, follower->number);
    lab_start(follower);
    shard_lab_run(1000);
    CU_ASSERT(follower->state.installs > installs);
    CU_ASSERT_EQUAL(shards_route(follower->replica, 15495), shards_route(leader->replica, 15495));
    CU_ASSERT_EQUAL(keyspace_keys_count(follower->replica->keyspace, 0),
                    keyspace_keys_count(leader->replica->keyspace, 0));
}

UNIT_TEST(shard_moves, a_snapshot_is_installed_in_each_phase)
{
    const struct lab_options options = {
        .nodes_count = 3,
        .snapshot = {.log_entries = 20, .log_bytes = 2000, .trailing_bytes = 100}};
    shard_lab_open(0, 0);
    (void)shard_lab_add(&options, NULL);
    (void)shard_lab_add(&options, shard_lab_leader(0));
    shard_lab_run(1000);
    shard_lab_expect(0, "SET a 1", "+OK\r\n");
    shard_lab_leader(0)->replica->shards->purge.index = UINT64_MAX;
    shard_lab_lose_steps(1 << STEP_IMPORT);
    (void)shard_lab_begin_move(SLOT, 1);
    install_on_follower(0);
    shard_lab_lose_steps(1 << STEP_ACCEPT);
    shard_lab_run_to_phase(0, MOVE_FROZEN);
    install_on_follower(0);
    install_on_follower(1);
    shard_lab_lose_steps(0);
    shard_lab_run_to_phase(0, MOVE_RELEASED);
    install_on_follower(0);
    install_on_follower(1);
    shard_lab_leader(0)->replica->shards->purge.index = 0;
    CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_DONE);
    shard_lab_close();
}

UNIT_TEST(shard_moves, a_blocked_xread_gets_moved_when_a_snapshot_takes_its_slot_away)
{
    const struct lab_options options = {
        .nodes_count = 3,
        .snapshot = {.log_entries = 20, .log_bytes = 2000, .trailing_bytes = 100}};
    struct lab_client reader = {.node = NULL};
    shard_lab_open(0, 0);
    struct lab *lab = shard_lab_add(&options, NULL);
    (void)shard_lab_add(&options, shard_lab_leader(0));
    shard_lab_run(1000);
    lab_client_open(&reader, lab_follower(lab), NULL);
    reader.node->replica->options.is_cluster = true;
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&reader, "XREAD BLOCK 0 STREAMS a $", 100), "");
    struct lab_node *follower = reader.node;
    uint64_t last_index = lab_disk_last_index(&follower->disk);
    lab_isolate(follower);
    uint64_t move = shard_lab_begin_move(SLOT, 1);
    shard_lab_run_to_phase(0, MOVE_RELEASED);
    CU_ASSERT_EQUAL(shard_lab_state(0)->move.number, move);
    for (int i = 0; i < 300 && shard_lab_leader(0)->replica->status.first_index <= last_index + 1;
         i++) {
        shard_lab_expect(0, "PUBLISH channel message", ":0\r\n");
    }
    lab_network_heal(&lab->network);
    shard_lab_run(2000);
    CU_ASSERT(follower->state.installs > 0);
    EXPECT_TEXT(lab_client_hear(&reader, 100), "-MOVED 15495 ...");
    shard_lab_close();
}

/* ---- Messages ---- */

UNIT_TEST(shard_moves, an_import_with_an_absurd_clock_is_ignored)
{
    open_with_key(1);
    shard_lab_lose_steps(1 << STEP_IMPORT);
    const struct shard_step step = {
        .type = STEP_IMPORT, .move = shard_lab_begin_move(SLOT, 1), .time_ms = INT64_MIN / 4 + 1};
    shard_lab_run(50);
    struct replica *source = shard_lab_leader(0)->replica;
    shard_send_begin_step(source, 1, &step);
    lab_begin_turn(shard_lab_leader(1));
    replica_on_shard_message(shard_lab_leader(1)->replica, buf_slice(&source->shards->message));
    CU_ASSERT_EQUAL(finish(), MOVE_DONE);
    shard_lab_close();
}
