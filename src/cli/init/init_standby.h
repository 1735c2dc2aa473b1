/* init_standby.h -- a deployment's standby machines, whose nodes are learners in another region.
 *
 * Functions that return a text return NULL, or what is wrong with its remedy.
 */
#ifndef QUORUM_CLI_INIT_INIT_STANDBY_H
#define QUORUM_CLI_INIT_INIT_STANDBY_H

#include "cli/init/init_plan.h"

/* Adds these hosts as standby machines. The caller gives them their shards. */
const char *init_standby_add(struct init_plan *plan, const struct slice *hosts, uint32_t count);

/* Makes the standby machines the voters. The former voters become the standby, unless they are
 * lost, in which case they leave the plan. */
const char *init_standby_promote(struct init_plan *plan, bool are_voters_lost);

/* Appends a note if only some shards have a standby. */
void init_standby_put_note(const struct init_plan *plan, struct buf *out);

/* Appends the commands that give the running nodes the roles of the plan. */
void init_standby_put_switch(const struct init_plan *plan, struct buf *out);

#endif
