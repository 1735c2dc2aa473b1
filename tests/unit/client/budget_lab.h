/* budget_lab.h -- three nodes with small budgets, and what the tests of budgets do with them. */
#ifndef QUORUM_TESTS_UNIT_CLIENT_BUDGET_LAB_H
#define QUORUM_TESTS_UNIT_CLIENT_BUDGET_LAB_H

#include "unit/replica/three_nodes.h"

enum { BUDGET_LAB_STEPS = 1000 * 1000 };

/* Opens three_nodes.h with command-max-steps BUDGET_LAB_STEPS, and returns the leader. */
struct lab_node *budget_lab_open(uint32_t script_part_steps);

/* Opens three_nodes.h with one member at feature level 3, which holds the cluster at that level. */
void budget_lab_open_at_level_3(void);

/* Sends a command with one argument that may hold spaces, followed by "0". */
void budget_lab_send(struct lab_client *client, const char *name, const char *text);

/* Runs the lab until the client has this many further replies, and returns them. */
const char *budget_lab_await(struct lab_client *client, uint32_t count);

/* Sends EVAL and returns the reply. */
const char *budget_lab_eval(struct lab_client *client, const char *text);

#endif
