/* test_shard_replace_receipts.c -- shared transactions stay whole when their home is replaced.
 *
 * Shard 0 orders them, and is lost. The shards 1 and 2 have the lists c and a.
 */
#include <stdio.h>

#include "lib/unit.h"
#include "replica/call/receipts.h"
#include "sim/lab_replace.h"
#include "unit/client/forward/forward_lab.h"

enum { WRITERS = 3, SHARD_1 = 1 << 1, SHARD_2 = 1 << 2 };

static struct lab_replace replace;
static struct lab_saved saved;
static struct lab_client writers[WRITERS];
static struct lab_finishes finishes[LAB_SITES_MAX];
static uint32_t late_sites; /* a bit for each that gets no FINISH */

static bool is_delivered(struct lab_node *from, struct lab_node *to, struct slice message)
{
    const uint32_t site = to->lab->options.site;
    return from->lab != shard_lab.labs[0] || !lab_finishes_note(&finishes[site], message) ||
           (late_sites >> site & 1) == 0;
}

static void open_lab(uint32_t late)
{
    forward_lab_open(1);
    shard_lab.filter = is_delivered;
    late_sites = late;
    replace = (struct lab_replace){.labs = &shard_lab, .lost = shard_lab.labs[0]};
}

/* The origins differ, so that the names of the decisions do not show their order. */
static void push(uint32_t number)
{
    char words[64];
    (void)snprintf(words, sizeof(words), "MULTI;RPUSH a %u;RPUSH c %u;EXEC", number, number);
    lab_client_open(&writers[number], shard_lab_leader(2 - number % 2), NULL);
    (void)forward_lab_say(&writers[number], words);
    shard_lab_run(100);
}

static void restart(uint32_t site)
{
    struct lab_node *node = shard_lab_leader(site);
    shard_lab_expect(site, "SAVE", "+OK");
    lab_crash(node);
    lab_start(node);
}

static void lose_home(uint32_t level)
{
    const struct lab_options options = {
        .nodes_count = 1, .seed = 1, .outdated = level < LEVEL_LATEST};
    lab_crash(&replace.lost->nodes[0]);
    replace.group = shard_lab_add(&options, shard_lab_leader(2));
    if (level < LEVEL_LATEST) {
        replace.group->nodes[0].level = level;
        lab_crash(&replace.group->nodes[0]);
        lab_start(&replace.group->nodes[0]);
    }
    shard_lab_run(1000);
}

static void close_lab(void)
{
    shard_lab_close();
    for (uint32_t i = 0; i < WRITERS; i++) {
        lab_client_deinit(&writers[i]);
        writers[i] = (struct lab_client){.replies_count = 0};
    }
    for (uint32_t i = 0; i < LAB_SITES_MAX; i++) {
        lab_finishes_propose(&finishes[i], NULL);
    }
    lab_image_deinit(&saved.image);
    saved = (struct lab_saved){.image.rows_count = 0};
}

static void expect_lists(const char *list)
{
    forward_lab_expect_idle();
    forward_lab_expect(shard_lab_client(1), "LRANGE c 0 -1", list);
    forward_lab_expect(shard_lab_client(2), "LRANGE a 0 -1", list);
    close_lab();
}

UNIT_TEST(shard_replace_receipts, what_one_survivor_has_run_runs_in_the_other_in_the_same_order)
{
    open_lab(SHARD_2);
    for (uint32_t i = 0; i < WRITERS; i++) {
        push(i);
    }
    restart(1);
    lose_home(LEVEL_LATEST);
    CU_ASSERT(lab_replace_run(&replace));
    CU_ASSERT_EQUAL(replace.plan.transactions.finished, WRITERS);
    CU_ASSERT_EQUAL(replace.plan.transactions.undecided, 0);
    expect_lists("*3 $1 0 $1 1 $1 2");
}

UNIT_TEST(shard_replace_receipts, rebuilt_records_follow_the_saved_ones)
{
    open_lab(SHARD_2);
    push(0);
    CU_ASSERT_FATAL(lab_saved_take(replace.lost, NULL, &saved));
    replace.saved = &saved;
    push(1);
    push(2);
    lose_home(LEVEL_LATEST);
    CU_ASSERT(lab_replace_run(&replace));
    expect_lists("*3 $1 0 $1 1 $1 2");
}

static bool finishes_late(const struct lab_replace *run)
{
    if (run->stage == REPLACE_LOADS) {
        lab_finishes_propose(&finishes[2], shard_lab.labs[2]);
    }
    return true;
}

UNIT_TEST(shard_replace_receipts, what_no_survivor_has_run_before_the_fence_never_runs)
{
    open_lab(SHARD_1 | SHARD_2);
    push(0);
    CU_ASSERT(finishes[2].count > 0);
    lose_home(LEVEL_LATEST);
    replace.survives = finishes_late;
    CU_ASSERT(lab_replace_run(&replace));
    CU_ASSERT_EQUAL(replace.plan.transactions.undecided, 1);
    expect_lists("*0");
}

static bool is_fenced(uint32_t site)
{
    return shards_catalog(shard_lab_leader(site)->replica)->shards[0].replacement.is_pending;
}

static bool returns_between_fences(const struct lab_replace *run)
{
    (void)run;
    if (writers[0].session == NULL && is_fenced(1)) {
        lab_shards_cut(shard_lab.labs[0], shard_lab.labs[2], false);
        lab_shards_cut(shard_lab.labs[2], shard_lab.labs[0], false);
        forward_lab_expect(shard_lab_client(2), "GET b", "$-1");
        shard_lab_run(6000); /* until shard 0 is chosen as a home again */
        forward_lab_expect(shard_lab_client(2), "GET b", "$-1");
        push(0);
        CU_ASSERT(!is_fenced(2));
        CU_ASSERT(receipts_of(shard_lab_leader(2)->replica, 0).size > 0);
    }
    return true;
}

/* The report of shard 1's fence lacks the lock. */
UNIT_TEST(shard_replace_receipts, the_old_home_may_finish_a_new_transaction_between_two_fences)
{
    open_lab(SHARD_1);
    replace.group =
        shard_lab_add(&(struct lab_options){.nodes_count = 1, .seed = 1}, shard_lab_leader(2));
    shard_lab_run(1000);
    lab_replace_cut(&shard_lab, replace.lost, true);
    replace.survives = returns_between_fences;
    CU_ASSERT(lab_replace_run(&replace));
    lab_crash(&replace.lost->nodes[0]); /* it still has the record */
    expect_lists("*1 $1 0");
}

UNIT_TEST(shard_replace_receipts, new_nodes_that_cannot_read_the_records_are_refused)
{
    open_lab(SHARD_2);
    push(0);
    lose_home(LEVEL_RECEIPTS - 1);
    CU_ASSERT(!lab_replace_run(&replace));
    CU_ASSERT_PTR_NOT_NULL(strstr(replace.error, "need level 6"));
    close_lab();
}

static uint32_t count_receipts(uint32_t site)
{
    struct bytes_reader reader = bytes_reader_of(receipts_of(shard_lab_leader(site)->replica, 0));
    uint32_t count = 0;
    for (struct receipt receipt; receipts_next(&reader, &receipt);) {
        count++;
    }
    return count;
}

UNIT_TEST(shard_replace_receipts, a_late_shard_keeps_only_the_receipts_of_its_own_transactions)
{
    open_lab(SHARD_2);
    (void)shard_lab_add(&(struct lab_options){.nodes_count = 1, .seed = 1}, shard_lab_leader(0));
    shard_lab_run(3000);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_B, 3), MOVE_DONE);
    push(0);
    for (uint32_t i = 0; i < 20; i++) {
        forward_lab_expect(shard_lab_client(1), "MSET b 1 {c}other 1", "+OK");
    }
    CU_ASSERT(count_receipts(1) >= 2 && count_receipts(1) <= 3);
    late_sites = 0;
    forward_lab_expect_idle();
    forward_lab_expect(shard_lab_client(1), "MSET b 1 {c}other 1", "+OK");
    CU_ASSERT_EQUAL(count_receipts(1), 1);
    close_lab();
}
