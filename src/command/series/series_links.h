/* series_links.h -- the other series that the head of a series names: its partners.
 *
 * A rule counts only while its source and its destination name each other. So DEL, expiry and
 * eviction need no hook, and the next write that meets a stale name removes it.
 *
 * Commands do not name partners, which may therefore be on other shards, or locked. Handlers reach
 * them only through this file, and look up all that they need before they change anything.
 * command/command_links.h describes how a command gets to partners on other shards.
 */
#ifndef QUORUM_COMMAND_SERIES_SERIES_LINKS_H
#define QUORUM_COMMAND_SERIES_SERIES_LINKS_H

#include "command/series/rule.h"

#define SERIES_PARTNER_IS_HELD                                                                     \
    "TRYAGAIN a transaction across shards holds the other series of a compaction rule. Nothing "   \
    "was changed: try again"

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

/* For a label query with LATEST in a transaction: if the open bucket of a series has to come from
 * another shard, this adds the series to a list. */
void series_note_lacking(const struct command_context *context, struct slice key,
                         const struct series *series, struct buf *list);
/* Replies with such a list instead of a part. */
void series_reply_lacking(struct reply *reply, struct slice list);
/* Replies with the open buckets of this shard's sources in such a list, which is in
 * context->link_piece->partners. */
void series_reply_buckets(struct command_context *context);

/* Whether the user may write a destination, which needs the same permission as its source. */
bool series_may_write(const struct command_context *context, struct slice destination);

/* Records for ACL LOG that a write was refused because of a destination. The record names the
 * source, because the name of the destination may be freed before it is logged. */
void series_note_denial(struct command_context *context);

/* Finds the open bucket of a source's rule for a destination, if this shard has that source. A
 * move may have frozen its slot, so the caller must have locked all shards. */
bool series_find_open_bucket(struct command_context *context, struct slice name,
                             struct slice destination, struct sample *out);

/* Opens the series at an argument of TS.CREATERULE or TS.DELETERULE, perhaps only its head. False:
 * the reply has an error. */
MUST_CHECK bool series_open_rule_end(struct command_context *context, uint32_t argument,
                                     struct series *out);

/* For struct value_operations. */
bool series_rename(struct command_context *context);
void series_drop_links(struct command_context *context, uint32_t database, struct slice key);

/* ---- Changes of other series ---- */

/* These append to a list of changes, each of which is a slice with a key and one with the change.
 */
void series_put_compactions(struct buf *changes, struct slice destination,
                            const struct compactions *compactions);
void series_put_head(struct buf *changes, struct slice key, struct slice head, const char *event);

/* Applies a list of changes, or adds it to context->link_piece if there is one. */
void series_make_changes(struct command_context *context, struct slice changes);

/* Applies the rules of command/command_values.h to the chunks that a list of changes will rewrite.
 * False as command_spend. */
MUST_CHECK bool series_admit_changes(struct command_context *context, struct slice changes);

/* ---- Partners that the keyspace may lack ---- */

struct link_piece {
    struct slice partners; /* for each, a slice with its name, u8 PARTNER_* and a slice head */
    struct buf changes;
    /* Only the last step of a label query has this. It is a hash from the destinations whose
     * sources are on other shards to the time and the bits of the value of their open buckets. */
    struct container *buckets;
};

enum { PARTNER_IS_FORBIDDEN = 1 << 0, PARTNER_HAS_OTHER_TYPE = 1 << 1 };

#endif
