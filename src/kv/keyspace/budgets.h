/* budgets.h -- how much work and memory a cluster allows its clients' commands.
 *
 * Budgets decide whether an applied command succeeds, so they are replicated state: a keyspace has
 * one set of them, the same on every node (keyspace_limits.h). They apply from feature level 4 on.
 */
#ifndef QUORUM_KV_KEYSPACE_BUDGETS_H
#define QUORUM_KV_KEYSPACE_BUDGETS_H

#include "base/node_options.h"
#include "kv/container_limits.h"

/* Lower budgets would refuse ordinary commands. */
enum { BUDGET_STEPS_MIN = 1000 * 1000, BUDGET_BYTES_MIN = 64 * 1024 };

/* Rows of base/node_options.h, which describe each field. */
struct budgets {
#define OPTION_budgets(type, field) option_##type field;
#include "base/node_options.h"
};

/* The budgets of a cluster in which none was set. They are part of the replicated behaviour. */
extern const struct budgets budgets_default;

#endif
