/* command_values.h -- the values that a command needs, which may not be in memory
 * (kv/keyspace/keyspace_cold.h).
 *
 * Nodes differ in what is cold, so no budget may count real reads. While maxdata is set, these
 * rules count every value that any node may have dropped:
 *
 *   memory  The values of one command, plus those that its transaction or script has changed, may
 *           take meter.values_bytes_max.
 *   time    A script or SORT pays for each different key beyond its declared ones and a thousand
 *           more, because it reads them one at a time.
 *   disk    While the disk is full, no such value may change, because only a snapshot could free
 *           its memory again. Its key may be deleted.
 *
 * From LEVEL_WHOLE_TRANSACTIONS on, no rule applies while all data fits into memory, and a refusal
 * undoes the whole script or transaction (replica/apply/exec_values.h). No rule counts collections
 * of over 1,024 elements or streams while all values with parts fit beside the pinned data.
 *
 * A stream counts with the nodes that a command cuts or deletes entries from, and a script pays for
 * each range or ID as for a key. The entries that a command reads have to fit into the free memory.
 * Likewise, a time series counts with the old chunks that a command changes, also in destinations.
 * A script pays for those and for the first one that a command reads.
 */
#ifndef QUORUM_COMMAND_COMMAND_VALUES_H
#define QUORUM_COMMAND_COMMAND_VALUES_H

#include "command/meter.h"
#include "kv/keyspace/keyspace_cold.h"

/* Orders the cold values that a command is likely to use. It uses only the keyspace, database,
 * command and arguments of the context. */
void command_want_values(const struct command_context *context, struct value_request *request);

/* As command_want_values, for the keys that the patterns of SORT name. It is in keys/t_sort.c. */
void command_want_patterns(const struct command_context *context, struct value_request *request);

/* As command_want_values, for the series that TS.MRANGE selects. It is in series/t_series_query.c.
 */
void command_want_labeled(const struct command_context *context, struct value_request *request);

/* For command_run: applies the rules, and orders all values at once. False as command_spend. */
MUST_CHECK bool command_take_values(const struct command_context *context);

/* Applies the rules to a key that is not among the arguments. False as command_spend. */
MUST_CHECK bool command_take_value(const struct command_context *context, const struct item *item);

/* Applies the rules to a block of such a key, if a write changes it. False as command_spend. */
struct block_use;
MUST_CHECK bool command_take_block(const struct command_context *context,
                                   const struct block_use *block);

/* Whether a command may change a value without deleting its key. */
bool command_may_change_values(const struct command_context *context);

/* Whether it may change a stored value that has a weight. */
bool command_changes_droppable(const struct command_context *context);

/* Returns the weight of the values that a command's arguments name and that it only reads. Appends
 * a pointer to changed for each item with a weight that it may change. It uses the context as
 * command_want_values does. */
uint64_t command_weigh_values(const struct command_context *context, struct buf *changed);

/* The weight of the stream nodes from which a command deletes entries, and of the old chunks that
 * it changes, if the rules count those. */
uint64_t command_weigh_deletions(const struct command_context *context);

/* Estimates the unsaved values that a write adds on this node, beyond the size of its arguments.
 * is_paused: another command may be changing a value in memory, so the estimate is less exact. */
uint64_t command_estimate_unsaved(const struct command_context *context, bool is_paused);

/* Whether a write can add much more data than its arguments have: one with may_amplify, or one that
 * copies values or adds to a document or sketch. This is part of the replicated behaviour. */
bool command_may_amplify(const struct command *command);

/* Whether a command was refused for the memory that it needs or the data that it adds. With
 * maxdata, that undoes its transaction too. A script may catch the error and continue. */
static inline bool command_lacked_room(enum meter_refusal refusal)
{
    return refusal == METER_NO_MEMORY || refusal == METER_NO_GROWTH;
}

/* Records such a refusal in meter.values_refusal, if it has to undo the transaction. */
void command_note_refusal(const struct command_context *context, enum meter_refusal refusal);

/* The error for a whole script or transaction that a rule has refused. It is in meter.c, with
 * the texts of the other refusals. */
const char *command_values_error(enum meter_refusal refusal);

/* Frees what a meter has kept for the rule of time. */
void command_forget_values(struct meter *meter);

#endif
