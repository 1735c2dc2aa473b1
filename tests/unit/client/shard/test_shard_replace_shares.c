/* test_shard_replace_shares.c -- shares whose lock, limits or decision the saved state lacks.
 *
 * Shard 0 has the key b, and is the home unless a test says otherwise. Shard 1 has the key a, and
 * is lost.
 */
#include <string.h>

#include "lib/set_option.h"
#include "lib/unit.h"
#include "replica/call/calls.h"
#include "replica/replica_internal.h"
#include "sim/lab_replace.h"
#include "unit/replica/shard_lab.h"

/* It finds the key {a}x only under its lock. A large value travels ahead, and the lock owns it. */
#define SCRIPT(bytes)                                                                              \
    "EVAL return{redis.call('SET','b',2),redis.call('SET','a',2),"                                 \
    "redis.call('SET',redis.call('GET','{a}name'),string.rep('x'," bytes "))} 3 b a {a}name"

static struct lab_replace replace;
static struct lab_saved saved;
static struct lab_client client;

static void run_until(enum call_kind kind)
{
    shard_lab_lose_calls(1u << kind);
    shard_lab_run(1500);
}

/* Commands wait for longer than a replacement takes. */
static struct lab *add_site(const struct lab_node *joins)
{
    const struct lab_options options = {
        .nodes_count = 1, .seed = 1, .request_timeout_ms = 60000, .is_cluster = true};
    struct lab *site = shard_lab_add(&options, joins);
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
    replace = (struct lab_replace){
        .labs = &shard_lab, .lost = shard_lab.labs[1], .shard = 1, .saved = &saved};
    client = (struct lab_client){.is_plain = true};
    lab_client_reopen(&client, shard_lab_leader(2), NULL);
    shard_lab_expect_by(&client, "MSET a 1 b 1 {a}x 1 {a}name {a}x", "+OK");
    shard_lab_run(200);
}

/* Saves shard 1 while the script waits for its call of that kind. */
static void save_before(enum call_kind kind, const char *script)
{
    open_shards();
    lab_client_say(&client, script);
    run_until(kind);
    CU_ASSERT(calls_is_locked(shard_lab_leader(1)->replica, SLICE_LITERAL("a")));
    CU_ASSERT_EQUAL(calls_is_locked(shard_lab_leader(1)->replica, SLICE_LITERAL("{a}x")),
                    kind != CALL_STEP);
    CU_ASSERT_FATAL(lab_saved_take(replace.lost, NULL, &saved));
}

static void lose(void)
{
    lab_crash(&replace.lost->nodes[0]);
    replace.group = add_site(shard_lab_leader(2));
}

/* Expects that shard 0 has committed. */
static void expect_replacement(struct replace_transactions counts)
{
    CU_ASSERT(lab_replace_run(&replace));
    CU_ASSERT(memcmp(&counts, &replace.plan.transactions, sizeof(counts)) == 0);
    shard_lab_run(3000);
    (void)lab_client_hear(&client, 0);
    shard_lab_expect_by(&client, "GET b", "$1\r\n2");
}

static void expect_share_and_close(bool has_share_run)
{
    shard_lab_expect_by(&client, "GET a", has_share_run ? "$1\r\n2" : "$1\r\n1");
    shard_lab_expect_by(&client, "GETRANGE {a}x 0 0", has_share_run ? "$1\r\nx" : "$1\r\n1");
    shard_lab_close();
    lab_image_deinit(&saved.image);
    saved = (struct lab_saved){.image.rows_count = 0};
    lab_client_deinit(&client);
}

static void expect_outcome(struct replace_transactions counts, bool has_share_run)
{
    expect_replacement(counts);
    expect_share_and_close(has_share_run);
}

UNIT_TEST(shard_replace_shares, a_saved_lock_keeps_the_limits_of_its_grant)
{
    static const char *const limits[] = {"QUORUM SET command-max-growth 90000000",
                                         "QUORUM SET command-max-growth 1000000"};
    for (uint32_t is_refused = 0; is_refused <= 1; is_refused++) {
        open_shards();
        shard_lab_expect(0, limits[is_refused], "+OK");
        lab_client_say(&client, "MSET b 2 a 2 {a}x x");
        lab_client_say(&client, "SETRANGE {a}long 2000000 x");
        run_until(CALL_FINISH);
        CU_ASSERT_FATAL(lab_saved_take(replace.lost, NULL, &saved));
        shard_lab_expect(0, limits[!is_refused], "+OK");
        lose();
        shard_lab.filter = NULL;
        expect_replacement((struct replace_transactions){.finished = 1});
        shard_lab_expect_by(&client, "EXISTS {a}long", is_refused ? ":0" : ":1");
        shard_lab_expect_by(&client, "SETRANGE {a}2 2000000 x", is_refused ? ":2000001" : "-OOM");
        expect_share_and_close(true);
    }
}

UNIT_TEST(shard_replace_shares, a_lock_that_was_saved_with_all_its_keys_runs_its_share)
{
    save_before(CALL_FINISH, SCRIPT("1"));
    lose();
    shard_lab.filter = NULL;
    expect_outcome((struct replace_transactions){.finished = 1}, true);
}

UNIT_TEST(shard_replace_shares, one_that_was_extended_later_runs_nothing_and_is_reported)
{
    static const char *const scripts[] = {SCRIPT("1"), SCRIPT("3000000")};
    for (size_t i = 0; i < sizeof(scripts) / sizeof(scripts[0]); i++) {
        save_before(CALL_STEP, scripts[i]);
        run_until(CALL_FINISH);
        lose();
        shard_lab.filter = NULL;
        expect_outcome((struct replace_transactions){.lost_shares = 1}, false);
    }
}

static bool commits_before_fence(const struct lab_replace *run)
{
    if (run->stage == REPLACE_FENCES && shard_lab.filter != NULL) {
        shard_lab.filter = NULL;
        shard_lab_run(3000);
    }
    return true;
}

/* The plan has no record for the lock, and therefore restores it. */
UNIT_TEST(shard_replace_shares, nor_does_it_run_if_the_transaction_commits_after_the_plan)
{
    save_before(CALL_STEP, SCRIPT("3000000"));
    run_until(CALL_RUN);
    lose();
    replace.survives = commits_before_fence;
    expect_outcome((struct replace_transactions){.unrecorded = 1}, false);
}

/* Shard 1 is the home. A script's reply is known at the commit, and is sent if FINISH times out. */
UNIT_TEST(shard_replace_shares, an_acknowledged_share_that_has_not_run_depends_on_its_decision)
{
    for (uint32_t has_decision = 0; has_decision <= 1; has_decision++) {
        open_shards();
        CU_ASSERT_FATAL(has_decision || lab_saved_take(replace.lost, NULL, &saved));
        SET_OPTION(shard_lab_leader(2)->replica, request_timeout_ms, 2000);
        lab_client_say(&client,
                       "EVAL return(redis.call('MSET','a',2,'b',2,'{a}x','x')) 3 a b {a}x");
        run_until(CALL_FINISH);
        CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 0), "");
        CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 4000), "+OK\r\n");
        CU_ASSERT_FATAL(!has_decision || lab_saved_take(replace.lost, NULL, &saved));
        lose();
        shard_lab.filter = NULL;
        CU_ASSERT(lab_replace_run(&replace));
        CU_ASSERT_EQUAL(replace.plan.transactions.finished, has_decision);
        CU_ASSERT_EQUAL(replace.plan.transactions.undecided, !has_decision);
        shard_lab_expect_by(&client, "GET b", has_decision ? "$1\r\n2" : "$1\r\n1");
        expect_share_and_close(has_decision);
    }
}
