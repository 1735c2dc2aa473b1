/* test_script_cache.c -- a script in use stays in the cache, and the cache stays bounded. */
#include <stdio.h>
#include <string.h>

#include "client/executor_internal.h"
#include "client/stats/client_stats.h"
#include "command/scripting/script_store.h"
#include "lib/unit.h"
#include "unit/client/budget_lab.h"

#define HOT "4177b9f03a279722f8242b11a78885211e494dcd" /* of return(5) */
#define HOT_IN_CAPITALS "4177B9F03A279722F8242B11A78885211E494DCD"
#define COLD "ec7e71119f6c79543921dd448907916c5e26156d" /* of return(6) */

static void send_new_scripts(uint32_t count)
{
    static uint32_t number;
    for (uint32_t i = 0; i < count; i++) {
        char script[32];
        (void)snprintf(script, sizeof(script), "return %u", number++);
        budget_lab_send(&clients[0], "EVAL", script);
    }
    (void)budget_lab_await(&clients[0], count);
}

static void add_both(void)
{
    expect(&clients[0], "EVAL return(5) 0", ":5\r\n");
    expect(&clients[0], "EVAL return(6) 0", ":6\r\n");
}

static uint64_t count_scripts(uint32_t node)
{
    return script_store_count(replica_keyspace(lab.nodes[node].replica)).scripts;
}

UNIT_TEST(script_cache, keeps_a_script_that_is_used_in_any_way)
{
    static const char *const uses[] = {"EVALSHA " HOT " 0", "EVAL return(5) 0",
                                       "EVALSHA_RO " HOT_IN_CAPITALS " 0", "EVAL_RO return(5) 0"};
    (void)budget_lab_open(0);
    struct lab_client *user = &clients[lab_follower(&lab)->number];
    for (size_t i = 0; i < sizeof(uses) / sizeof(uses[0]); i++) {
        add_both();
        for (uint32_t round = 0; round < 5; round++) {
            send_new_scripts(249);
            expect(user, "SCRIPT EXISTS " HOT, "*1\r\n:1\r\n");
            expect(user, uses[i], ":5\r\n");
        }
        for (uint32_t node = 0; node < 3; node++) {
            expect(&clients[node], "SCRIPT EXISTS " HOT " " COLD, "*2\r\n:1\r\n:0\r\n");
            CU_ASSERT_EQUAL(count_scripts(node), 500);
        }
        send_new_scripts(500);
        expect(user, "SCRIPT EXISTS " HOT, "*1\r\n:0\r\n");
    }
    close_three();
}

static void expect_evicted(uint32_t node, const char *line)
{
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_ask(&clients[node], "INFO stats", 100), line));
}

UNIT_TEST(script_cache, counts_evicted_scripts_on_every_node)
{
    (void)budget_lab_open(0);
    add_both();
    expect(&clients[0], "SCRIPT LOAD return(5)", "$40\r\n" HOT "\r\n");
    send_new_scripts(499); /* the loaded script leaves the list, but stays in the cache */
    expect_evicted(0, "evicted_scripts:0\r\n");
    send_new_scripts(3);
    expect(&clients[0], "SCRIPT FLUSH", "+OK\r\n");
    lab_run_for(&lab, 100);
    for (uint32_t node = 0; node < 3; node++) {
        expect_evicted(node, "evicted_scripts:3\r\n");
    }
    expect(&clients[1], "CONFIG RESETSTAT", "+OK\r\n");
    expect_evicted(1, "evicted_scripts:0\r\n");
    close_three();
}

UNIT_TEST(script_cache, is_renewed_by_reads_only_when_a_script_is_close_to_eviction)
{
    (void)budget_lab_open(0);
    const struct command_stats *renewals =
        &executor_of(lab.nodes[0].replica)->stats->commands[COMMAND_QUORUM_RENEW_SCRIPTS];
    add_both();
    send_new_scripts(248);
    expect(&clients[1], "READONLY", "+OK\r\n");
    expect(&clients[1], "EVALSHA_RO " HOT " 0", ":5\r\n");
    CU_ASSERT_EQUAL(renewals->calls, 0);
    send_new_scripts(1);
    lab_run_for(&lab, 100); /* a local read does not wait for that entry */
    for (uint32_t i = 0; i < 200; i++) {
        lab_client_say(&clients[1], "EVALSHA_RO " HOT " 0");
    }
    (void)lab_client_hear(&clients[1], 300);
    CU_ASSERT_EQUAL(renewals->calls, 1);
    expect(&clients[0], "QUORUM RENEW-SCRIPTS " HOT " " COLD " short", ":1\r\n");
    close_three();
}

UNIT_TEST(script_cache, never_evicts_a_loaded_script)
{
    (void)budget_lab_open(0);
    add_both();
    (void)ask(&clients[0], "SCRIPT LOAD return(5)");
    send_new_scripts(300);
    (void)ask(&clients[0], "SCRIPT LOAD return(6)");
    expect(&clients[0], "EVALSHA " COLD " 0", ":6\r\n");
    send_new_scripts(600);
    expect(&clients[1], "SCRIPT EXISTS " HOT " " COLD, "*2\r\n:1\r\n:1\r\n");
    CU_ASSERT_EQUAL(count_scripts(1), 502);
    close_three();
}

UNIT_TEST(script_cache, evicts_by_age_until_all_members_are_upgraded)
{
    budget_lab_open_at_level_3();
    add_both();
    send_new_scripts(498);
    expect(&clients[0], "EVALSHA " HOT " 0", ":5\r\n");
    expect(&clients[0], "EVALSHA_RO " HOT " 0", ":5\r\n");
    send_new_scripts(1);
    expect(&clients[0], "SCRIPT EXISTS " HOT " " COLD, "*2\r\n:0\r\n:1\r\n");
    lab_crash(&lab.nodes[2]);
    lab.nodes[2].level = 0;
    lab_start(&lab.nodes[2]);
    lab_run_for(&lab, 5000);
    expect(&clients[0], "EVALSHA " COLD " 0", ":6\r\n");
    send_new_scripts(499);
    expect(&clients[0], "SCRIPT EXISTS " COLD, "*1\r\n:1\r\n");
    CU_ASSERT_EQUAL(count_scripts(2), 500);
    close_three();
}
