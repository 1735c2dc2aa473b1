/* test_forward_restart.c -- a node whose earlier run had a higher incarnation serves its clients.
 */
#include "lib/unit.h"
#include "unit/client/forward/forward_lab.h"

enum { CLIENTS = 4 };

static void start(struct lab_node *node, uint64_t incarnation)
{
    node->disk.incarnation = incarnation;
    lab_start(node);
    /* An append shows the node that it has caught up. */
    shard_lab_expect(node->lab->options.site, "MSET {b}0 1 {c}0 1", "+OK");
    shard_lab_run(3000);
}

/* Returns a follower that is back. Only the shard of this write knows its earlier run. */
static struct lab_node *open_with_outdated_node(uint32_t site, const char *write, bool loses_disk)
{
    struct lab_client client = {0};
    forward_lab_open(3);
    struct lab_node *node = lab_follower(shard_lab.labs[site]);
    const uint64_t incarnation = node->disk.incarnation;
    lab_crash(node);
    start(node, incarnation + (1 << 30));
    lab_client_open(&client, node, NULL);
    forward_lab_expect(&client, write, "+OK");
    lab_client_deinit(&client);
    shard_lab_run(100);
    lab_crash(node);
    if (loses_disk) {
        lab_wipe(node);
    }
    start(node, incarnation);
    return node;
}

UNIT_TEST(forward_restart, the_first_commands_after_the_loss_of_a_disk_succeed)
{
    static const char *const commands[CLIENTS][2] = {{"INCR a", ":2\r\n"},
                                                     {"INCR c", ":1\r\n"},
                                                     {"MSET {a}x 1 {c}x 1", "+OK\r\n"},
                                                     {"MGET {a}y {b}y", "*2\r\n$-1\r\n$-1\r\n"}};
    for (uint32_t round = 0; round < 2 * CLIENTS; round++) {
        struct lab_client clients[CLIENTS] = {0};
        struct lab_node *node = open_with_outdated_node(0, "SET a 1", round < CLIENTS);
        for (uint32_t i = 0; i < CLIENTS; i++) {
            lab_client_open(&clients[i], node, NULL);
            lab_client_say(&clients[i], commands[(i + round) % CLIENTS][0]);
            shard_lab_run(round % 3);
        }
        shard_lab_run(200);
        for (uint32_t i = 0; i < CLIENTS; i++) {
            CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[i], 0),
                                   commands[(i + round) % CLIENTS][1]);
            lab_client_deinit(&clients[i]);
        }
        forward_lab_close();
    }
}

/* An INCR is on its way to shard 1 when shard 2 reports the earlier run. */
static void overlap_writes(struct lab_client clients[2])
{
    struct lab_node *node = open_with_outdated_node(0, "SET a 1", true);
    lab_client_open(&clients[0], node, NULL);
    lab_client_open(&clients[1], node, NULL);
    forward_lab_expect(&clients[0], "INCR c", ":1");
    forward_lab_lose_calls(0, 1 << CALL_RUN);
    lab_client_say(&clients[0], "INCR c");
    shard_lab_run(10);
    lab_client_say(&clients[1], "INCR a");
    shard_lab_run(200);
    forward_lab_heal();
}

UNIT_TEST(forward_restart, a_write_to_another_shard_ends_before_the_incarnation_changes)
{
    struct lab_client clients[2] = {0};
    overlap_writes(clients);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[0], 300), ":2\r\n");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 0), ":2\r\n");
    lab_client_deinit(&clients[0]);
    lab_client_deinit(&clients[1]);
    forward_lab_close();
}

UNIT_TEST(forward_restart, a_shard_that_is_cut_off_does_not_hold_up_the_new_incarnation)
{
    struct lab_client clients[2] = {0};
    overlap_writes(clients);
    lab_shards_cut(shard_lab.labs[0], shard_lab.labs[1], true);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 600), ":2\r\n");
    CU_ASSERT_NSTRING_EQUAL(lab_client_hear(&clients[0], 0), "-UNKNOWN", 8);
    lab_shards_cut(shard_lab.labs[0], shard_lab.labs[1], false);
    lab_client_deinit(&clients[0]);
    lab_client_deinit(&clients[1]);
    forward_lab_close();
}

/* A node of another shard asks shard 0 whether the cluster has JSON. */
UNIT_TEST(forward_restart, a_first_command_that_asks_for_the_modules_gets_its_answer)
{
    struct lab_client client = {0};
    lab_client_open(&client, open_with_outdated_node(1, "SET b 1", true), NULL);
    shard_lab_expect(0, "CONFIG SET json-and-search no", "+OK");
    shard_lab_run(500);
    CU_ASSERT_NSTRING_EQUAL(forward_lab_ask(&client, "JSON.GET c"), "-ERR unknown command", 20);
    lab_client_deinit(&client);
    forward_lab_close();
}
