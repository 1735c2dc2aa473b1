/* test_scripts.c -- scripts on three nodes: what they write is the same on each, and what one node
 * knows all know. The lab compares the states of all nodes at every index. */
#include <stdio.h>

#include "lib/unit.h"
#include "unit/replica/three_nodes.h"

/* Words of a command have single spaces between them, so these texts have none. */
#define WRITE(value) "EVAL redis.call('APPEND','seen'," value "..';')return(1) 0"

UNIT_TEST(replica_scripts, write_the_same_on_every_node)
{
    static const char *const scripts[] = {
        WRITE("tostring({})"),
        WRITE("tostring(redis.call)"),
        WRITE("math.random()"),
        WRITE("math.random(1000000)"),
        WRITE("table.concat(redis.call('TIME'),'.')"),
        "EVAL local\tt={}for\ti=1,50\tdo\tt[{}]=i\tend\tfor\t_,i\tin\tpairs(t)do\t"
        "redis.call('APPEND','seen',i)end\treturn(1) 0",
    };
    (void)open_three(1);
    for (uint32_t i = 0; i < 3 * sizeof(scripts) / sizeof(scripts[0]); i++) {
        /* Each has a past of its own. */
        (void)ask(&clients[i % 3], "EVAL_RO local\tt={}for\ti=1,999\tdo\tt[{}]=i\tend 0");
        expect(&clients[i % 3], scripts[i / 3], ":1\r\n");
    }
    char seen[4096];
    (void)snprintf(seen, sizeof(seen), "%s", ask(&clients[0], "GET seen"));
    CU_ASSERT(unit_begins(seen, "$"));
    expect(&clients[1], "GET seen", seen);
    expect(&clients[2], "GET seen", seen);
    close_three();
}

UNIT_TEST(replica_scripts, have_one_time_from_begin_to_end)
{
    (void)open_three(2);
    expect(&clients[0],
           "EVAL local\ta=redis.call('TIME')for\ti=1,99999\tdo\tend\tlocal\tb=redis.call('TIME')"
           "return(a[1]..a[2]==b[1]..b[2]) 0",
           ":1\r\n");
    close_three();
}

static void expect_both_known(void)
{
    for (uint32_t i = 0; i < 3; i++) {
        expect(&clients[i], "EVALSHA 4177b9f03a279722f8242b11a78885211e494dcd 0", ":5\r\n");
        expect(&clients[i], "EVALSHA ec7e71119f6c79543921dd448907916c5e26156d 0", ":6\r\n");
    }
}

UNIT_TEST(replica_scripts, are_known_everywhere_and_after_a_restart)
{
    struct lab_options options = {.nodes_count = 3, .seed = 3};
    options.snapshot.log_entries = 20;
    options.snapshot.trailing_bytes = 100;
    (void)open_three_with(&options);
    expect(&clients[0], "SCRIPT LOAD return(5)",
           "$40\r\n4177b9f03a279722f8242b11a78885211e494dcd\r\n");
    expect(&clients[1], "EVAL return(6) 0", ":6\r\n");
    expect_both_known();
    for (uint32_t i = 0; i < 50; i++) {
        (void)ask(&clients[2], "INCR n");
    }
    for (uint32_t i = 0; i < 3; i++) {
        CU_ASSERT(lab.nodes[i].disk.base_index > 20); /* the log does not have them any more */
        lab_crash(&lab.nodes[i]);
    }
    for (uint32_t i = 0; i < 3; i++) {
        lab_start(&lab.nodes[i]);
        lab_client_deinit(&clients[i]);
        lab_client_open(&clients[i], &lab.nodes[i], NULL);
    }
    CU_ASSERT_PTR_NOT_NULL(lab_run_to_leader(&lab, 3000));
    expect_both_known();
    close_three();
}
