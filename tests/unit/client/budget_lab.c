/* budget_lab.c -- see budget_lab.h. */
#include "unit/client/budget_lab.h"

#include "lib/unit.h"
#include "replica/service.h"

struct lab_node *budget_lab_open(uint32_t script_part_steps)
{
    struct lab_node *leader =
        open_three_with(&(struct lab_options){.nodes_count = 3,
                                              .seed = 7,
                                              .script_part_steps = script_part_steps,
                                              .request_timeout_ms = 600 * 1000});
    lab_run_for(&lab, 500);
    expect(&clients[0], "QUORUM SET command-max-steps 1000000", "+OK\r\n");
    return leader;
}

void budget_lab_open_at_level_3(void)
{
    (void)open_three_with(&(struct lab_options){.nodes_count = 3, .seed = 7, .outdated = 4});
    lab_crash(&lab.nodes[2]);
    lab.nodes[2].level = 3;
    lab_start(&lab.nodes[2]);
    lab_run_for(&lab, 5000);
    CU_ASSERT_EQUAL(keyspace_level(replica_keyspace(lab.nodes[0].replica)), 3);
}

void budget_lab_send(struct lab_client *client, const char *name, const char *text)
{
    const struct slice arguments[] = {slice_of_string(name), slice_of_string(text),
                                      SLICE_LITERAL("0")};
    lab_client_send(client, arguments, 3);
}

const char *budget_lab_await(struct lab_client *client, uint32_t count)
{
    uint32_t wanted = client->replies_count + count;
    for (uint32_t i = 0; i < 20000 && client->replies_count < wanted; i++) {
        lab_run_for(client->node->lab, 10);
    }
    CU_ASSERT_EQUAL(client->replies_count, wanted);
    return lab_client_hear(client, 0);
}

const char *budget_lab_eval(struct lab_client *client, const char *text)
{
    budget_lab_send(client, "EVAL", text);
    return budget_lab_await(client, 1);
}
