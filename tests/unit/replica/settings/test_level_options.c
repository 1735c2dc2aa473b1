/* test_level_options.c -- a cluster that is one feature level behind, and the options of that
 * level. */
#include "base/level.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "unit/replica/three_nodes.h"

#define SET_BUDGET "SET command-max-steps 600000000"

static void restart_last(uint32_t level)
{
    lab_crash(&lab.nodes[2]);
    lab.nodes[2].level = level;
    lab_start(&lab.nodes[2]);
    lab_run_for(&lab, 5000);
}

UNIT_TEST(level_options, config_set_is_refused_until_the_upgrade_is_finished)
{
    (void)open_three_with(&(struct lab_options){.nodes_count = 3, .seed = 7, .outdated = 4});
    restart_last(LEVEL_BUDGETS - 1);
    for (uint32_t i = 0; i < 2; i++) {
        CU_ASSERT_EQUAL(keyspace_level(lab.nodes[i].replica->keyspace), LEVEL_BUDGETS - 1);
        const char *reply = ask(&clients[i], "CONFIG " SET_BUDGET);
        CU_ASSERT_PTR_NOT_NULL(strstr(reply, "'command-max-steps'"));
        CU_ASSERT_PTR_NOT_NULL(strstr(reply, "finish the upgrade. node-3 "));
        expect(&clients[i], "CONFIG SET hash-max-listpack-entries 7", "+OK\r\n");
        /* Nodes of version 0.2.0 apply this entry too, with this reply. */
        expect(&clients[i], "QUORUM " SET_BUDGET,
               "-ERR 'command-max-steps' is no option of the cluster, or cannot be that\r\n");
    }
    restart_last(LEVEL_LATEST);
    expect(&clients[0], "CONFIG " SET_BUDGET, "+OK\r\n");
    close_three();
}
