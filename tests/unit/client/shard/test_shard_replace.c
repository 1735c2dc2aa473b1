/* test_shard_replace.c -- new nodes replace a lost shard: moves, transactions, rivals and clients.
 *
 * Shard 0 has the key b, shard 1 the key a, and shard 2 the key c. Shard 1 is lost unless a test
 * says otherwise.
 */
#include <stdio.h>
#include <stdlib.h>

#include "client/executor_internal.h"
#include "client/session_internal.h"
#include "lib/set_option.h"
#include "lib/unit.h"
#include "replica/call/calls.h"
#include "replica/replica_internal.h"
#include "replica/shard/shard_identity.h"
#include "replica/shard/shards_internal.h"
#include "sim/lab_replace.h"
#include "unit/replica/shard_lab.h"
#include "wire/shard/shard_mark.h"

#define SLOT_C "7365"
/* Transactions whose home is the lost shard, and shard 0. */
#define DECIDED_BY_LOST "MSETNX {a}n 2 {b}n 2"
#define DECIDED_BY_FIRST "MSETNX {b}n 2 {a}n 2"
#define NIL "$-1\r\n"
#define TWO "$1\r\n2\r\n"

enum { SLOT_A = 15495, SLOT_B = 3300, NEW_SITE = 3 };

static struct lab_replace replace;
static struct lab_saved saved;
static struct lab_client clients[4];

/* Commands wait for longer than a replacement takes. */
static struct lab *add_site(const struct lab_node *joins)
{
    const struct lab_options options = {
        .nodes_count = 1, .seed = 1, .request_timeout_ms = 60000, .is_cluster = true};
    struct lab *site = shard_lab_add(&options, joins);
    SET_OPTION(site->nodes[0].replica, changes_log_bytes, 1 << 20);
    shard_lab_run(1000);
    return site;
}

static void open_shards(void)
{
    shard_lab_open(0, 1);
    for (uint32_t i = 0; i < 3; i++) {
        (void)add_site(i == 0 ? NULL : shard_lab_leader(0));
    }
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
    CU_ASSERT_EQUAL(shard_lab_move(SLOT_C, 2), MOVE_DONE);
    for (size_t i = 0; i < sizeof(clients) / sizeof(clients[0]); i++) {
        clients[i] = (struct lab_client){.is_plain = true};
        lab_client_reopen(&clients[i], shard_lab_leader(2), NULL);
    }
    shard_lab_expect_by(&clients[0], "MSET a 1 b 1 c 1", "+OK");
    shard_lab_run(200);
    replace = (struct lab_replace){.labs = &shard_lab, .lost = shard_lab.labs[1], .shard = 1};
}

static void finish(void)
{
    shard_lab_close();
    lab_image_deinit(&saved.image);
    saved = (struct lab_saved){.image.rows_count = 0};
    for (size_t i = 0; i < sizeof(clients) / sizeof(clients[0]); i++) {
        lab_client_deinit(&clients[i]);
    }
}

static void save(void)
{
    CU_ASSERT_FATAL(lab_saved_take(replace.lost, NULL, &saved));
    replace.saved = &saved;
}

static void lose(void)
{
    lab_crash(&replace.lost->nodes[0]);
    shard_lab.filter = NULL;
    replace.group = add_site(shard_lab_leader(2));
}

static void expect_run(bool is_done, const char *error)
{
    CU_ASSERT_EQUAL(lab_replace_run(&replace), is_done);
    if (strstr(replace.error, error) == NULL || (is_done && replace.error[0] != '\0')) {
        (void)fprintf(stderr, "expected: %s\n  got: %s\n", error, replace.error);
        CU_FAIL("another error");
    }
}

static enum replace_stage fatal_stage;
static uint32_t last_request; /* 0: the stage decides */

static bool survives(const struct lab_replace *run)
{
    return last_request != 0 ? run->requests < last_request : run->stage < fatal_stage;
}

static void die_at(enum replace_stage stage)
{
    fatal_stage = stage;
    last_request = 0;
    replace.survives = survives;
    expect_run(false, "quorumctl has died");
    replace.survives = NULL;
}

static void lose_and_replace(void)
{
    lose();
    expect_run(true, "");
}

static void expect(const char *words, const char *begin)
{
    shard_lab_expect_by(&clients[0], words, begin);
}

static bool has_heard(struct lab_client *client, const char *text)
{
    const char *heard = lab_client_hear(client, 2000);
    if (strstr(heard, text) == NULL) {
        (void)fprintf(stderr, "expected: %s\n  got: %s\n", text, heard);
    }
    return strstr(heard, text) != NULL;
}

static uint64_t token_of(uint32_t site)
{
    const struct replica *replica = shard_lab_leader(site)->replica;
    return shards_token(replica, replica_applied_index(replica));
}

/* ---- Moves ---- */

static bool is_not_from_lost(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    (void)to;
    (void)bytes;
    return from->lab != replace.lost || shards_state(from->replica)->move.phase != MOVE_ACCEPTED ||
           shards_state(from->replica)->move.number < 3;
}

static bool is_not_to_lost(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    (void)bytes;
    return to->lab != replace.lost || shards_state(from->replica)->move.phase != MOVE_ACCEPTED ||
           shards_state(from->replica)->move.number < 3;
}

static void expect_move(bool is_completed, uint32_t slot, uint32_t owner)
{
    CU_ASSERT(replace.plan.move.number == 3 && replace.plan.completes_move == is_completed);
    CU_ASSERT_EQUAL(shard_lab_settle(), is_completed ? MOVE_DONE : MOVE_CANCELLED);
    CU_ASSERT_EQUAL(shard_catalog_owner(shards_catalog(shard_lab_leader(2)->replica), slot), owner);
    for (uint32_t site = 0; site <= NEW_SITE; site++) {
        CU_ASSERT(site == 1 || slot_set_has(&shard_lab_state(site)->owned, slot) ==
                                   (shard_lab_state(site)->number == owner));
    }
}

UNIT_TEST(shard_replace, an_unfinished_import_from_the_lost_shard_is_rejected)
{
    open_shards();
    save();
    shard_lab_lose_steps(1u << STEP_ACCEPT);
    (void)shard_lab_begin_move(SHARD_LAB_SLOT_A, 2);
    shard_lab_run_to_phase(1, MOVE_FROZEN);
    lose_and_replace();
    expect_move(false, SLOT_A, 1);
    expect("GET a", "$1\r\n1");
    finish();
}

UNIT_TEST(shard_replace, a_target_keeps_the_slots_that_it_has_accepted)
{
    open_shards();
    save();
    shard_lab.filter = is_not_to_lost;
    (void)shard_lab_begin_move(SHARD_LAB_SLOT_A, 2);
    shard_lab_run(500);
    expect("SET a 2", "+OK");
    CU_ASSERT_EQUAL(shard_lab_state(1)->move.phase, MOVE_FROZEN);
    lose_and_replace();
    expect_move(true, SLOT_A, 2);
    expect("GET a", "$1\r\n2");
    shard_lab_expect(NEW_SITE, "DBSIZE", ":0");
    finish();
}

static void accept_unnoticed(void)
{
    shard_lab.filter = is_not_from_lost;
    (void)shard_lab_begin_move(SHARD_LAB_SLOT_B, 1);
    shard_lab_run(500);
    shard_lab_expect(1, "SET b 2", "+OK");
    CU_ASSERT_EQUAL(shard_lab_state(0)->move.phase, MOVE_FROZEN);
}

UNIT_TEST(shard_replace, frozen_slots_are_released_if_the_saved_state_has_accepted_them)
{
    open_shards();
    accept_unnoticed();
    save();
    lose_and_replace();
    expect_move(true, SLOT_B, 1);
    expect("GET b", "$1\r\n2");
    finish();
}

UNIT_TEST(shard_replace, otherwise_they_are_thawed_and_their_tokens_jump)
{
    open_shards();
    save();
    accept_unnoticed();
    lose();
    die_at(REPLACE_FENCES);
    CU_ASSERT_FALSE(replace.plan.completes_move); /* as shown before the confirmation */
    expect_run(true, "");
    expect_move(false, SLOT_B, 0);
    expect("GET b", "$1\r\n1");
    CU_ASSERT(token_of(0) > REPLACEMENT_TOKEN_JUMP);
    finish();
}

UNIT_TEST(shard_replace, a_slot_that_came_after_the_saved_state_is_reported_empty)
{
    open_shards();
    save();
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_B, 1), MOVE_DONE);
    lose_and_replace();
    CU_ASSERT(slot_set_count(&replace.plan.empty_slots) == 1 &&
              slot_set_has(&replace.plan.empty_slots, SLOT_B));
    expect("MGET a b", "*2\r\n$1\r\n1\r\n$-1");
    finish();
}

UNIT_TEST(shard_replace, a_slot_that_a_survivor_owns_too_is_refused)
{
    open_shards();
    /* As after a recovery from quorum loss that has lost the steps of a move. */
    slot_set_add(&shard_lab_leader(2)->replica->shards->state.owned, &shard_lab_state(1)->owned);
    lose();
    expect_run(false, "shard 2 owns slots that the catalog lists for shard 1");
    CU_ASSERT_EQUAL(shards_replacement(shard_lab_leader(0)->replica, 1).generation, 0);
    finish();
}

/* ---- Transactions ---- */

/* Sends a command, whose calls of this kind do not arrive. */
static void stall(enum call_kind kind, const char *words)
{
    shard_lab_lose_calls(1u << kind);
    if (strcmp(words, DECIDED_BY_LOST) == 0) { /* a surviving origin would send FINISH again */
        lab_client_close(&clients[1]);
        lab_client_reopen(&clients[1], shard_lab_leader(1), NULL);
    }
    lab_client_say(&clients[1], words);
    shard_lab_run(100);
}

static void expect_transactions(struct replace_transactions counts, const char *values)
{
    CU_ASSERT(memcmp(&counts, &replace.plan.transactions, sizeof(counts)) == 0);
    expect("MGET {a}n {b}n", values);
    shard_lab_run(3000);
    for (uint32_t site = 0; site <= NEW_SITE; site += site == 0 ? 2 : 1) {
        struct call_figures figures;
        calls_get_figures(shard_lab_leader(site)->replica, &figures);
        CU_ASSERT_EQUAL(figures.locks + figures.queued_locks + figures.decisions, 0);
    }
    finish();
}

UNIT_TEST(shard_replace, a_saved_record_or_lock_completes_its_transaction)
{
    static const char *const commands[] = {DECIDED_BY_LOST, DECIDED_BY_FIRST, "MSET {a}n 2 {b}n 2"};
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        open_shards();
        stall(CALL_FINISH, commands[i]);
        save();
        lose_and_replace();
        expect_transactions((struct replace_transactions){.finished = 1}, "*2\r\n" TWO TWO);
    }
}

UNIT_TEST(shard_replace, a_lock_whose_record_is_lost_is_released_and_reported)
{
    open_shards();
    save();
    stall(CALL_FINISH, DECIDED_BY_LOST);
    lose_and_replace();
    expect_transactions((struct replace_transactions){.undecided = 1}, "*2\r\n" NIL NIL);
}

UNIT_TEST(shard_replace, a_share_whose_lock_is_lost_is_reported)
{
    open_shards();
    save();
    stall(CALL_FINISH, DECIDED_BY_FIRST);
    lose_and_replace();
    expect_transactions((struct replace_transactions){.lost_shares = 1}, "*2\r\n" NIL TWO);
}

UNIT_TEST(shard_replace, a_saved_lock_whose_record_is_forgotten_is_released_and_reported)
{
    open_shards();
    stall(CALL_FINISH, DECIDED_BY_FIRST);
    save();
    shard_lab.filter = NULL;
    shard_lab_run(3000);
    lose_and_replace();
    expect_transactions((struct replace_transactions){.unrecorded = 1}, "*2\r\n" NIL TWO);
}

UNIT_TEST(shard_replace, a_late_decision_does_not_rely_on_a_lock_of_the_lost_shard)
{
    open_shards();
    save();
    stall(CALL_RUN, DECIDED_BY_FIRST);
    lab_crash(&replace.lost->nodes[0]);
    replace.group = add_site(shard_lab_leader(2));
    expect_run(true, "");
    shard_lab.filter = NULL;
    shard_lab_run(3000);
    CU_ASSERT(has_heard(&clients[1], ":1\r\n"));
    expect_transactions((struct replace_transactions){.finished = 0}, "*2\r\n" TWO TWO);
}

UNIT_TEST(shard_replace, a_write_in_doubt_never_runs_on_the_new_nodes)
{
    open_shards();
    save();
    stall(CALL_RUN, "INCR a");
    lose_and_replace();
    CU_ASSERT(has_heard(&clients[1], "-UNKNOWN"));
    expect("GET a", "$1\r\n1");
    finish();
}

/* ---- Rivals and reruns ---- */

UNIT_TEST(shard_replace, a_run_continues_after_a_death_at_any_request)
{
    for (uint32_t shard = 0; shard < 2; shard++) {
        open_shards();
        replace.shard = shard;
        replace.lost = shard_lab.labs[shard];
        save();
        lose();
        shard_lab_run(SHARD_SILENT_MS_MAX);
        replace.survives = survives;
        for (last_request = 1; !lab_replace_run(&replace); last_request++) {
            CU_ASSERT_FATAL(strstr(replace.error, "quorumctl has died") != NULL);
            expect("INCR c", ":");
        }
        CU_ASSERT(last_request > 10);
        expect("MGET a b", "*2\r\n$1\r\n1\r\n$1\r\n1");
        CU_ASSERT_EQUAL(shard_identity_generation(shard_lab_leader(2)->replica, shard), 2);
        finish();
    }
}

UNIT_TEST(shard_replace, other_data_replaces_all_that_an_earlier_run_has_loaded)
{
    open_shards();
    save();
    lose();
    die_at(REPLACE_OPENS);
    shard_lab_expect(NEW_SITE, "GET a", "-CLUSTERDOWN these nodes are replacing a lost shard");
    shard_lab_expect(NEW_SITE, "QUORUM ADMIT-SHARD FORCE", "-ERR these nodes are replacing");
    shard_lab_expect(0, "QUORUM MOVE-SLOTS 1 1", "-ERR shard 1 is being replaced");
    replace.saved = NULL;
    expect_run(true, "");
    expect("GET a", "$-1");
    finish();
}

UNIT_TEST(shard_replace, other_data_of_the_same_size_is_loaded_too)
{
    struct lab_saved later = {.image.rows_count = 0};
    open_shards();
    save();
    expect("SET a 2", "+OK");
    CU_ASSERT_FATAL(lab_saved_take(replace.lost, NULL, &later));
    lose();
    die_at(REPLACE_OPENS);
    replace.saved = &later;
    expect_run(true, "");
    expect("GET a", TWO);
    lab_image_deinit(&later.image);
    finish();
}

static struct lab_replace rival;

static bool survives_rival(const struct lab_replace *run)
{
    if (run->stage == REPLACE_FENCES && rival.stage != REPLACE_SETTLES) {
        CU_ASSERT(lab_replace_run(&rival));
    }
    return true;
}

UNIT_TEST(shard_replace, of_two_runs_that_have_both_surveyed_only_one_wins)
{
    open_shards();
    replace.shard = 0;
    replace.lost = shard_lab.labs[0];
    lose();
    rival = replace;
    rival.group = add_site(shard_lab_leader(2));
    replace.survives = survives_rival;
    expect_run(false, "another run has replaced shard 0 first");
    CU_ASSERT_EQUAL(shard_lab_state(NEW_SITE + 1)->number, 0);
    expect("SET b 5", "+OK");
    shard_lab_expect(NEW_SITE + 1, "GET b", "$1\r\n5");
    finish();
}

UNIT_TEST(shard_replace, only_force_takes_over_from_other_new_nodes_which_then_never_serve)
{
    open_shards();
    lose();
    die_at(REPLACE_OPENS);
    const uint64_t first_token = token_of(NEW_SITE);
    replace.lost = replace.group;
    replace.group = add_site(shard_lab_leader(2));
    expect_run(false, "other nodes are already replacing shard 1");
    replace.is_forced = true;
    expect_run(true, "");
    CU_ASSERT(token_of(NEW_SITE + 1) > first_token + REPLACEMENT_TOKEN_JUMP / 2);
    struct buf open = {0};
    shard_step_encode(&(struct shard_step){.type = STEP_OPEN, .index = 2}, &open);
    const struct slice words[] = {SLICE_LITERAL("QUORUM"), SLICE_LITERAL("REPLACE-SHARD"),
                                  SLICE_LITERAL("STEP"), SLICE_LITERAL("1"), buf_slice(&open)};
    lab_client_send(shard_lab_client(NEW_SITE), words, REPLACE_WORDS);
    lab_client_say(shard_lab_client(NEW_SITE), "SET a 9");
    shard_lab_run(2000);
    const struct slice replies = buf_slice(&shard_lab_client(NEW_SITE)->replies);
    CU_ASSERT(memmem(replies.bytes, replies.size, "-CLUSTERDOWN other nodes have replaced", 38) !=
              NULL);
    buf_deinit(&open);
    finish();
}

UNIT_TEST(shard_replace, a_shard_with_a_leader_and_a_second_silent_shard_are_refused)
{
    open_shards();
    replace.group = add_site(shard_lab_leader(2));
    expect_run(false, "shard 1 has a leader");
    lab_crash(&replace.lost->nodes[0]);
    lab_crash(shard_lab_leader(2));
    expect_run(false, "If it is lost too, add --exclude 2");
    CU_ASSERT_EQUAL(shards_replacement(shard_lab_leader(0)->replica, 1).generation, 0);
    finish();
}

UNIT_TEST(shard_replace, new_nodes_below_level_5_are_refused)
{
    open_shards();
    lab_crash(&replace.lost->nodes[0]);
    replace.group = shard_lab_add(&(struct lab_options){.nodes_count = 1, .outdated = 1}, NULL);
    replace.group->nodes[0].level = LEVEL_SHARDS;
    shard_lab_run(3000);
    expect_run(false, "needs level 5");
    finish();
}

UNIT_TEST(shard_replace, malformed_requests_change_nothing)
{
    open_shards();
    expect("QUORUM REPLACE-SHARD OTHER 1 0", "-ERR syntax error");
    expect("QUORUM REPLACE-SHARD REPORT 64 0", "-ERR syntax error");
    expect("QUORUM REPLACE-SHARD DEFINITIONS 1 x", "-ERR the data is malformed");
    expect("QUORUM REPLACE-SHARD STEP 1 x", "-ERR the data is malformed");
    for (enum shard_step_type type = STEP_REGISTER; type < STEP_TYPES; type++) {
        struct buf step = {0};
        shard_step_encode(
            &(struct shard_step){.type = type, .shard = 1, .bytes = SLICE_LITERAL("\1\2")}, &step);
        const struct slice words[] = {SLICE_LITERAL("QUORUM"), SLICE_LITERAL("REPLACE-SHARD"),
                                      SLICE_LITERAL("STEP"), SLICE_LITERAL("1"), buf_slice(&step)};
        lab_client_send(&clients[1], words, REPLACE_WORDS);
        CU_ASSERT_EQUAL(lab_client_hear(&clients[1], 100)[0],
                        type == STEP_FENCE || type == STEP_OPEN ? '$' : '-');
        buf_deinit(&step);
    }
    expect("MGET a b c", "*3\r\n$1\r\n1\r\n$1\r\n1\r\n$1\r\n1");
    finish();
}

/* ---- Clients and archives ---- */

UNIT_TEST(shard_replace, watches_caches_and_subscriptions_end_and_blocked_clients_go_on)
{
    open_shards();
    for (int i = 0; i < 50; i++) { /* the new log stays shorter than the old one */
        shard_lab_expect(1, "SET a 1", "+OK");
    }
    save();
    replace.group = add_site(shard_lab_leader(2));
    shard_lab_expect_by(&clients[1], "HELLO 3", "%");
    shard_lab_expect_by(&clients[1], "CLIENT TRACKING ON", "+OK");
    shard_lab_expect_by(&clients[1], "GET a", "$1");
    clients[2].session->executor->notify_classes = NOTIFY_STRING;
    shard_lab_expect_by(&clients[2], "SUBSCRIBE __keyspace@0__:a", "*3");
    lab_client_say(&clients[3], "BLPOP {a}list 0");
    expect("WATCH {a}absent", "+OK");
    shard_lab_expect(1, "SET {a}absent 1", "+OK");
    shard_lab_run(2000);
    lab_crash(&replace.lost->nodes[0]);
    expect_run(true, "");
    CU_ASSERT(has_heard(&clients[1], "invalidate"));
    CU_ASSERT_PTR_NULL(clients[2].session);
    expect("MULTI", "+OK");
    expect("SET {a}absent 2", "+QUEUED");
    expect("EXEC", "*-1");
    if (strstr(lab_client_hear(&clients[3], 0), "-UNKNOWN") != NULL) { /* it had tried again */
        lab_client_say(&clients[3], "BLPOP {a}list 0");
    }
    expect("RPUSH {a}list job", ":1");
    CU_ASSERT(has_heard(&clients[3], "job"));
    shard_lab_expect_by(&clients[1], "GET a", "$1");
    expect("SET a 3", "+OK");
    CU_ASSERT(has_heard(&clients[1], "invalidate"));
    finish();
}

/* Starts a feed, and writes the command that resumes it. */
static void begin_feed(struct lab_client *client, char resume[128])
{
    char position[96] = "";
    CU_ASSERT_EQUAL(
        sscanf(shard_lab_ask_by(client, "QUORUM CHANGES"), "*3 $8 position $%*u %95s", position),
        1);
    (void)snprintf(resume, 128, "QUORUM CHANGES AFTER %s", position);
}

UNIT_TEST(shard_replace, positions_of_the_change_feed_in_the_lost_log_are_gone)
{
    for (uint32_t shard = 0; shard < 2; shard++) {
        char of_all[128];
        char of_shard[128];
        open_shards();
        replace.shard = shard;
        replace.lost = shard_lab.labs[shard];
        begin_feed(&clients[1], of_all);
        begin_feed(shard_lab_client(shard), of_shard);
        lose_and_replace();
        for (int i = 0; i < 50; i++) { /* the new log gets longer than the old one */
            expect("MSET a 1 b 1", "+OK");
        }
        CU_ASSERT(has_heard(&clients[1], "was replaced"));
        expect(of_all, "-GONE shard");
        shard_lab_expect(NEW_SITE, of_shard, "-GONE shard");
        begin_feed(&clients[2], of_all);
        begin_feed(shard_lab_client(NEW_SITE), of_shard);
        expect("MSET {a}new 1 {b}new 1", "+OK");
        lab_client_close(shard_lab_client(NEW_SITE));
        lab_client_say(shard_lab_client(NEW_SITE), of_shard);
        lab_client_say(&clients[3], of_all);
        CU_ASSERT(has_heard(shard_lab_client(NEW_SITE), "}new"));
        CU_ASSERT(has_heard(&clients[3], shard == 0 ? "{b}new" : "{a}new"));
        finish();
    }
}

UNIT_TEST(shard_replace, only_points_after_the_fences_contain_the_new_nodes)
{
    open_shards();
    const uint32_t old_tag = shards_tag(shards_catalog(shard_lab_leader(0)->replica), 1);
    shard_lab_expect(0, "QUORUM BACKUP ARCHIVED 1 1 0 0 0", ":1");
    shard_lab_run(1000);
    lose();
    for (int i = 0; i < 3; i++) {
        expect("INCR b", ":");
        shard_lab_run(600);
    }
    die_at(REPLACE_LOADS);
    const uint64_t fenced = shard_lab_leader(0)->replica->highest_mark;
    expect_run(true, "");
    expect("MSET a 2 b 2", "+OK");
    shard_lab_run(2000);
    const struct lab_disk *disk = &shard_lab_leader(NEW_SITE)->disk;
    uint32_t cuts = 0;
    for (uint64_t i = 0; i < disk->entries_count; i++) {
        struct shard_mark mark;
        if (shard_mark_read(&disk->entries[i], &mark) && mark.previous != 0 && mark.shard == 1) {
            CU_ASSERT(mark.previous >= fenced && mark.tag != old_tag);
            cuts++;
        }
    }
    CU_ASSERT(fenced > 3 && cuts > 0);
    finish();
}
