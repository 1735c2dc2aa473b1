/* command_links.h -- commands that use keys which a value names: the partners of a time series.
 *
 * Most series have no partner, so these commands are planned like any other at first:
 *
 *   - A command that runs on one shard escapes if it needs a partner that is not served there.
 *   - A share of a run over several shards cannot escape. Its shard refuses it beforehand if
 *     command_meets_links holds. No other client can add a link after that check, because a command
 *     that makes links is refused in the same way.
 *
 * The origin then plans them as it plans SORT. On lent values, such a command runs in STEPS, each
 * on one key, so that no large series has to leave its shard:
 *
 *   1. It reads the heads of its series, and of their partners.
 *   2. It runs with the partners' heads supplied, and reports their changes instead of making them.
 *   3. It applies each of these changes.
 *
 * A label query with LATEST escapes in the same way, and then locks all shards. Its steps go to
 * every shard, so their number does not grow with the number of series:
 *
 *   1. The query runs. A shard that lacks sources names them instead of replying with its part.
 *   2. The shards of those sources report their open buckets.
 *   3. The query runs again with these buckets supplied.
 *
 * Steps are stored in log entries, so a change of their format needs a feature level. They travel
 * beside a command, so clients cannot send one. series/series_steps.c implements this file.
 */
#ifndef QUORUM_COMMAND_COMMAND_LINKS_H
#define QUORUM_COMMAND_COMMAND_LINKS_H

#include "command/command.h"

/* Whether a command with these arguments could follow or make a link. */
bool command_may_use_links(const struct command *command, const struct slice *arguments,
                           uint32_t count);

/* Whether a command could do so with the values that its keys have now. */
bool command_meets_links(const struct command_context *context);

struct link_host {
    void *context;
    /* Calls link_step_run where the keys are, or appends a guess at its reply. With is_certain, the
     * step cannot fail, and the caller ignores its reply. */
    void (*run)(void *context, struct command_context *run, struct slice step, bool is_certain);
};

/* Runs a command with TRAIT_FOLLOWS_LINKS in steps. TS.MADD must have only one sample. */
void command_run_in_steps(const struct link_host *host, struct command_context *whole);

/* Appends the next step of a label query to an empty buffer, given the replies of all shards to the
 * last one. False: these replies are final, because all are parts or one is an error. */
MUST_CHECK bool link_step_of_replies(struct slice replies, struct buf *step);

/* Finds the only key of a step. False: the step is empty, or uses the keys of its command. */
MUST_CHECK bool link_step_key(struct slice step, struct slice *out);

/* Runs a step, or the command itself if the step is empty. */
void link_step_run(struct command_context *context, struct slice step);

#endif
