/* series_links.h -- the other series that the head of a series names: its partners.
 *
 * A rule counts only while its source and its destination name each other. So DEL, expiry and
 * eviction need no hook, and the next write that meets a stale name removes it.
 *
 * Commands do not name partners, which may therefore be on other shards, or locked. Handlers reach
 * them only through this file, and look up all that they need before they change anything.
 */
#ifndef QUORUM_COMMAND_SERIES_SERIES_LINKS_H
#define QUORUM_COMMAND_SERIES_SERIES_LINKS_H

#include "command/series/rule.h"

enum link {
    LINK_STALE,
    LINK_LIVE,
    LINK_FAILED, /* the reply has an error, and the handler returns without a change */
};

/* Whether the destination of one of a key's rules names that key as its source. */
enum link series_link_to(struct command_context *context, struct slice key,
                         struct slice destination);

/* Removes the stale names from an opened series, but not from its container. The series then
 * borrows its rules from a buffer, which is empty at first. False as LINK_FAILED. */
MUST_CHECK bool series_drop_stale_links(struct command_context *context, struct slice key,
                                        struct series *series, struct buf *rules);

/* For LATEST: the open bucket of a series' source, if it follows the newest sample. Otherwise the
 * result has no value. False as LINK_FAILED. */
MUST_CHECK bool series_find_latest(struct command_context *context, struct slice key,
                                   const struct series *series, struct series_edit *out);

/* Applies compactions to a destination that series_link_to has found live. */
void series_compact(struct command_context *context, struct slice destination,
                    const struct compactions *compactions);

#endif
