/* series_reach.h -- which old chunks of a time series a command will read or change.
 *
 * This is found without loading a chunk, so that cold chunks can be ordered before the command
 * runs, and so that the rules of command/command_values.h can weigh it. It is deterministic. It may
 * name too few chunks, which the command then loads while it runs.
 */
#ifndef QUORUM_COMMAND_SERIES_SERIES_REACH_H
#define QUORUM_COMMAND_SERIES_SERIES_REACH_H

#include "command/module_types.h"
#include "command/series/series_range.h"

/* Visits the chunks that a query reads of the series at a key. False: the visitor has ended it. */
bool series_reach_range(struct slice key, const struct series *series,
                        const struct series_range *range, const struct block_visitor *visitor);

/* Visits the chunks that an edit needs, apart from those for rules. */
void series_reach_edit(struct slice key, const struct series *series,
                       const struct series_edit *edit, const struct block_visitor *visitor);

/* The function visit_blocks of the type's descriptor. */
void series_reach(const struct command_context *context, uint32_t key,
                  const struct container *container, const struct block_visitor *visitor);

#endif
