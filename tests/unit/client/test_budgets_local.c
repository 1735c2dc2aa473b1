/* test_budgets_local.c -- work that a node counts by itself, outside the replicated budgets. */
#include "lib/unit.h"
#include "replica/apply/metering.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "unit/client/budget_lab.h"

#define ASKS_THE_NODE "redis.call('OBJECT', 'IDLETIME', 'a') "

/* Runs the script count times in a transaction that ends with INCR n. */
static const char *run_in_transaction(const char *script, uint32_t count)
{
    expect(&clients[0], "MULTI", "+OK\r\n");
    for (uint32_t i = 0; i < count; i++) {
        budget_lab_send(&clients[0], "EVAL_RO", script);
        (void)lab_client_hear(&clients[0], 10);
    }
    expect(&clients[0], "INCR n", "+QUEUED\r\n");
    lab_client_say(&clients[0], "EXEC");
    return budget_lab_await(&clients[0], 1);
}

UNIT_TEST(budgets_local, scripts_that_run_on_one_node_share_a_budget_in_a_transaction)
{
    (void)budget_lab_open(0);
    for (int round = 0; round < 2; round++) {
        const char *reply = run_in_transaction(ASKS_THE_NODE "for i = 1, 6e5 do end return 7", 2);
        CU_ASSERT(unit_begins(reply, "*3\r\n:7\r\n-ERR The script was ended"));
    }
    expect(&clients[1], "GET n", "$1\r\n2\r\n");
    close_three();
}

UNIT_TEST(budgets_local, cheap_scripts_that_run_on_one_node_do_not_use_up_the_budget)
{
    (void)budget_lab_open(0);
    CU_ASSERT_STRING_EQUAL(run_in_transaction(ASKS_THE_NODE "return 7", 4),
                           "*5\r\n:7\r\n:7\r\n:7\r\n:7\r\n:1\r\n");
    close_three();
}

UNIT_TEST(budgets_local, scripts_bring_a_snapshot_while_a_member_is_not_upgraded)
{
    budget_lab_open_at_level_3();
    struct replica *replica = lab.nodes[0].replica;
    uint64_t saved = replica->save->index;
    replica->metering->unsaved_steps = 499 * BUDGET_LAB_STEPS + BUDGET_LAB_STEPS / 2;
    CU_ASSERT_STRING_EQUAL(budget_lab_eval(&clients[0], "return 1"), ":1\r\n");
    lab_run_for(&lab, 1000);
    CU_ASSERT_EQUAL(replica->save->index, saved);
    (void)budget_lab_eval(&clients[0], "for i = 1, 1e6 do end");
    lab_run_for(&lab, 1000);
    CU_ASSERT(replica->save->index > saved);
    close_three();
}
