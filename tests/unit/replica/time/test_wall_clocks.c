/* test_wall_clocks.c -- when a node warns that its clock differs from those of the others. */
#include "lib/unit.h"
#include "lib/unit_log.h"
#include "unit/replica/three_nodes.h"

#define WARNING "synchronize it (timedatectl"

/* Sets the clock of the first node, and counts the lines with a text during a time. */
static uint32_t count_logged(int64_t offset_ms, uint64_t ms, const char *text)
{
    lab.nodes[0].wall_offset_ms = offset_ms;
    unit_log_keep(LOGGER_NOTICE);
    lab_run_for(&lab, ms);
    return unit_log_count_kept(text);
}

UNIT_TEST(replica_wall_clocks, a_node_warns_once_when_its_clock_is_two_seconds_off)
{
    (void)open_three(1);
    CU_ASSERT_EQUAL(count_logged(0, 20000, "the clock"), 0);
    CU_ASSERT_EQUAL(count_logged(1900, 20000, "the clock"), 0);
    CU_ASSERT_EQUAL(count_logged(-1900, 20000, "the clock"), 0);
    CU_ASSERT_EQUAL(count_logged(2100, 20000, "ms ahead of the clocks"), 1);
    CU_ASSERT_EQUAL(count_logged(2100, 20000, "the clock"), 0);
    CU_ASSERT_EQUAL(count_logged(0, 20000, "agrees with the other nodes again"), 1);
    CU_ASSERT_EQUAL(count_logged(-2100, 20000, "ms behind the clocks"), 1);
    CU_ASSERT_EQUAL(count_logged(-2100, 600000, WARNING), 1); /* and again after ten minutes */
    close_three();
}

UNIT_TEST(replica_wall_clocks, two_nodes_cannot_tell_whose_clock_is_wrong)
{
    (void)open_three(1);
    lab_crash(&lab.nodes[2]);
    CU_ASSERT_EQUAL(count_logged(0, 60000, "the clock"), 0);
    CU_ASSERT_EQUAL(count_logged(1900, 20000, "the clock"), 0);
    CU_ASSERT_EQUAL(count_logged(2100, 20000, "ms apart"), 2);
    close_three();
}
