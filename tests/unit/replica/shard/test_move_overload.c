/* test_move_overload.c -- a move finishes while bulk clients saturate the disks. */
#include <stdio.h>

#include "lib/unit.h"
#include "replica/shard/shards_internal.h"
#include "replica/write/backlog.h"
#include "unit/replica/shard_lab.h"

enum { CLIENTS = 250, RATE = 3000, MOVED_BYTES = 6 * 1000 * 1000 };

/* The slot of the tag b moves from shard 0 to shard 1. The tags f and c stay on these shards. */
struct overload {
    uint32_t nodes_count;
    const char *command;
    const char *tags; /* The clients are divided among them. */
    uint32_t value_bytes;
    uint32_t keys_count; /* for each tag */
    uint32_t target_rate;
};

static struct {
    struct overload shape;
    struct lab_client clients[CLIENTS];
    uint32_t sent[CLIENTS];
    uint32_t next_key[CLIENTS]; /* for each tag */
    uint32_t failed;
} load;

static void count_failure(struct lab_client *client, struct slice reply)
{
    (void)client;
    if (reply.bytes[0] == '-' && load.failed++ == 0) {
        printf("%.*s", (int)reply.size, reply.bytes);
    }
}

static void send_write(struct lab_client *client, uint32_t tag)
{
    static const char value[100000];
    char key[32];
    (void)snprintf(key, sizeof(key), "{%c}%u", load.shape.tags[tag],
                   load.next_key[tag]++ % load.shape.keys_count);
    char other[40];
    (void)snprintf(other, sizeof(other), "{c}%s", key);
    const struct slice words[] = {slice_of_string(load.shape.command), slice_of_string(key),
                                  slice_of(value, load.shape.value_bytes), slice_of_string(other),
                                  SLICE_LITERAL("1")};
    lab_client_send(client, words, strcmp(load.shape.command, "MSET") == 0 ? 5 : 3);
}

static void run_load(uint32_t ms)
{
    for (uint32_t at = 0; at < ms; at += 20) {
        for (uint32_t i = 0; i < CLIENTS; i++) {
            if (load.sent[i] == load.clients[i].replies_count) {
                load.sent[i]++;
                send_write(&load.clients[i], i * (uint32_t)strlen(load.shape.tags) / CLIENTS);
            }
        }
        shard_lab_run(20);
    }
}

static void open_load(struct overload shape)
{
    memset(&load, 0, sizeof(load));
    load.shape = shape;
    shard_lab_open(0, 0);
    for (uint32_t site = 0; site < 3; site++) {
        (void)shard_lab_add(&(struct lab_options){.nodes_count = shape.nodes_count, .seed = 1},
                            site == 0 ? NULL : shard_lab_leader(0));
        shard_lab_run(1000);
    }
    CU_ASSERT_EQUAL(shard_lab_move("5461-10922", 1), MOVE_DONE);
    for (uint32_t i = 0; i < MOVED_BYTES / shape.value_bytes; i++) {
        char words[64];
        (void)snprintf(words, sizeof(words), "SETRANGE {b}%s%u %u x",
                       strcmp(shape.command, "RPUSH") == 0 ? "text" : "", i, shape.value_bytes);
        shard_lab_expect(0, words, ":");
    }
    for (uint32_t i = 0; i < CLIENTS; i++) {
        struct lab_node *node = &shard_lab.labs[i % 3]->nodes[i / 3 % shape.nodes_count];
        node->disk.bytes_per_ms = i % 3 == 1 ? shape.target_rate : RATE;
        lab_client_open(&load.clients[i], node,
                        &(struct lab_client_hooks){.on_reply = count_failure});
    }
    run_load(2000);
}

/* Returns whether the move ends in a multiple of the idle target's time for MOVED_BYTES. */
static bool move_under_load(uint32_t multiple)
{
    lab_client_say(shard_lab_client(0), "QUORUM MOVE-SLOTS " SHARD_LAB_SLOT_B " 1");
    const struct shard_state *state = shard_lab_state(0);
    const uint64_t move = state->move.number + 1;
    bool is_over = false;
    for (uint32_t ms = 0; !is_over && ms < multiple * MOVED_BYTES / load.shape.target_rate;
         ms += 100) {
        run_load(100);
        is_over = state->move.number == move && state->move.phase != MOVE_EXPORTING &&
                  state->move.phase != MOVE_FROZEN && slot_set_count(&state->purging) == 0;
    }
    return is_over;
}

static void end_load(void)
{
    for (uint32_t i = 0; i < CLIENTS; i++) {
        for (uint32_t ms = 0; load.clients[i].replies_count < load.sent[i]; ms += 100) {
            CU_ASSERT_FATAL(ms < 30000);
            shard_lab_run(100);
        }
        lab_client_deinit(&load.clients[i]);
    }
    CU_ASSERT_EQUAL(load.failed, 0);
}

static void expect_move(struct overload shape, uint32_t multiple)
{
    open_load(shape);
    CU_ASSERT(move_under_load(multiple) && shard_lab_state(0)->move.outcome == MOVE_DONE);
    end_load();
    shard_lab_close();
}

UNIT_TEST(move_overload, commits_that_take_most_of_the_timeout_fail_no_write)
{
    open_load((struct overload){3, "SET", "bcfc", 100000, 60, 300});
    (void)move_under_load(2);
    for (uint32_t i = 0; i < 3; i++) {
        shard_lab.labs[1]->nodes[i].disk.bytes_per_ms = RATE;
    }
    end_load();
    shard_lab_close();
}

UNIT_TEST(move_overload, repeated_moves_starve_no_writer_of_their_slot)
{
    open_load((struct overload){1, "SET", "bcfcfcf", 100000, 60, RATE});
    for (uint32_t i = 0; i < 60; i++) { /* Each move takes less time than a wait in the queue. */
        char words[32];
        (void)snprintf(words, sizeof(words), "DEL {b}%u", i);
        lab_client_say(shard_lab_client(0), words);
    }
    load.shape.keys_count = 1;
    for (uint32_t i = 0; i < 10; i++) {
        lab_client_say(shard_lab_client(0), i % 2 == 0 ? "QUORUM MOVE-SLOTS " SHARD_LAB_SLOT_B " 1"
                                                       : "QUORUM MOVE-SLOTS " SHARD_LAB_SLOT_B
                                                         " 0");
        run_load(2500);
    }
    for (uint32_t i = 0; i < CLIENTS; i++) {
        CU_ASSERT(load.clients[i].replies_count >= 3);
    }
    end_load();
    shard_lab_close();
}

UNIT_TEST(move_overload, both_shards_are_saturated)
{
    expect_move((struct overload){1, "SET", "bcfc", 100000, 60, RATE}, 8);
}

UNIT_TEST(move_overload, all_writes_go_to_the_moving_slot)
{
    expect_move((struct overload){1, "SET", "b", 100000, 60, RATE}, 5);
}

UNIT_TEST_LARGE(move_overload, nine_nodes_saturate_the_moving_slot_and_the_target)
{
    expect_move((struct overload){3, "SET", "bc", 100000, 60, RATE}, 15);
}

UNIT_TEST(move_overload, small_values_change_faster_than_the_target_can_write)
{
    expect_move((struct overload){1, "SET", "b", 20000, 300, RATE / 3}, 5);
}

UNIT_TEST_LARGE(move_overload, transactions_span_both_shards)
{
    expect_move((struct overload){3, "MSET", "b", 100000, 120, RATE / 3}, 15);
}

UNIT_TEST_LARGE(move_overload, clients_add_keys)
{
    expect_move((struct overload){1, "SET", "bc", 100000, UINT32_MAX, RATE}, 12);
}

UNIT_TEST_LARGE(move_overload, clients_extend_large_lists)
{
    expect_move((struct overload){1, "RPUSH", "bc", 20000, 3, RATE}, 30);
}

UNIT_TEST_LARGE(move_overload, a_move_that_cannot_catch_up_finishes_when_the_load_ends)
{
    open_load((struct overload){3, "SET", "b", 100000, 60, RATE / 15});
    CU_ASSERT(!move_under_load(9));
    CU_ASSERT_EQUAL(move_pace_write_wait_ms(shard_lab_leader(0)->replica), 0);
    end_load();
    shard_lab_run(MOVED_BYTES / load.shape.target_rate);
    CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_DONE);
    shard_lab_close();
}

/* A backlog that keeps growing would soon be too large for any freeze. */
UNIT_TEST(move_overload, a_growing_backlog_is_frozen_while_that_is_possible)
{
    struct move_pace pace = {.period_bytes = {2000000}, .copied_backlog_bytes = 4000000};
    pace.backlog_bytes = pace.lacking_bytes = 3900000;
    CU_ASSERT(!move_pace_may_freeze(&pace, 1));
    pace.backlog_bytes = pace.lacking_bytes = 4900000;
    CU_ASSERT(move_pace_may_freeze(&pace, 1));
    pace.backlog_bytes = pace.lacking_bytes = 5900000;
    CU_ASSERT(!move_pace_may_freeze(&pace, 1));
}

UNIT_TEST(move_overload, plain_and_cluster_clients_wait_while_a_long_freeze_advances)
{
    struct lab_client plain = {.is_plain = true};
    struct lab_client cluster = {.is_plain = false};
    shard_lab_open(3, 3);
    shard_lab_expect(0, "SETRANGE b 500000 x", ":");
    for (uint32_t i = 0; i < 3; i++) {
        shard_lab.labs[1]->nodes[i].disk.bytes_per_ms = 30;
    }
    (void)shard_lab_begin_move(SHARD_LAB_SLOT_B, 1);
    shard_lab_run_to_phase(0, MOVE_FROZEN);
    shard_lab_run(200);
    lab_client_reopen(&plain, lab_follower(shard_lab.labs[2]), NULL);
    lab_client_reopen(&cluster, lab_follower(shard_lab.labs[0]), NULL);
    lab_client_say(&plain, "INCR {b}n");
    lab_client_say(&cluster, "INCR {b}n");
    shard_lab_run(11000);
    CU_ASSERT_EQUAL(shard_lab_state(0)->move.phase, MOVE_FROZEN);
    CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_DONE);
    shard_lab_run(1000);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&plain, 0), ":1\r\n");
    CU_ASSERT_NSTRING_EQUAL(lab_client_hear(&cluster, 0), "-MOVED", 6);
    lab_client_deinit(&plain);
    lab_client_deinit(&cluster);
    shard_lab_close();
}

UNIT_TEST(move_overload, chunks_do_not_pile_up_before_the_writes_of_a_slow_target)
{
    shard_lab_open(2, 3);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
    shard_lab_expect(0, "SETRANGE b 8000000 x", ":");
    struct lab_node *leader = shard_lab_leader(1);
    for (struct lab_node *node = shard_lab.labs[1]->nodes; node < shard_lab.labs[1]->nodes + 3;
         node++) {
        node->disk.bytes_per_ms = node == leader ? 10 * RATE : RATE / 3;
    }
    (void)shard_lab_begin_move(SHARD_LAB_SLOT_B, 1);
    shard_lab_run(4000);
    CU_ASSERT(leader->replica->status.last_index - leader->replica->commit_index <=
              2 * MOVE_WINDOW_MIN);
    shard_lab_expect(1, "INCR a", ":1");
    CU_ASSERT(backlog_slows_writes(leader->replica)); /* The chunks have restarted its timeout. */
    CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_DONE);
    shard_lab_close();
}

UNIT_TEST(move_overload, clients_wait_for_a_freeze_that_slow_commits_prolong)
{
    open_load((struct overload){1, "SET", "f", 100000, 60, RATE});
    lab_client_say(shard_lab_client(0), "QUORUM MOVE-SLOTS " SHARD_LAB_SLOT_B " 1");
    const struct move_source *source = &shard_lab_leader(0)->replica->shards->source;
    struct lab_disk *disk = &shard_lab_leader(1)->disk;
    for (uint32_t ms = 0; shard_lab_state(0)->move.phase != MOVE_FROZEN; ms++) {
        CU_ASSERT_FATAL(ms < 20000);
        if (source->copied_ms != 0 && source->chunks_applied == source->chunks_sent) {
            disk->delay_ms_min = 6000; /* This delays only the acceptance. */
        }
        shard_lab_run(1);
    }
    lab_client_say(shard_lab_client(2), "EXISTS {b}0");
    run_load(1000);
    disk->delay_ms_min = 0;
    run_load(11000);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(shard_lab_client(2), 0), ":1\r\n");
    for (uint32_t i = 0; i < CLIENTS; i++) {
        lab_client_deinit(&load.clients[i]);
    }
    shard_lab_close();
}
