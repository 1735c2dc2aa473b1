/* search_node.h -- the contents of all indexes on one node, and the queries that are under way.
 *
 * Applying a write only marks its key. search_node_turn indexes the marked keys, builds new indexes
 * and continues paused queries, a slice at a time. None of this is replicated state.
 */
#ifndef QUORUM_COMMAND_SEARCH_SEARCH_NODE_H
#define QUORUM_COMMAND_SEARCH_SEARCH_NODE_H

#include "command/command.h"
#include "command/search/search_run.h"
#include "command/search/search_site.h"

struct search_node;
struct slot_set;

/* The host is copied. */
struct search_node *search_node_create(const struct search_host *host, uint64_t seed);
/* All jobs must have been ended. */
void search_node_destroy(struct search_node *node);

/* Follows this keyspace from now on, and builds all indexes again. Call it with NULL before the
 * former keyspace ends or drops its data. */
void search_node_attach(struct search_node *node, struct keyspace *keyspace);

/* Works for one slice, and returns whether more is left. Call it only between entries. */
bool search_node_turn(struct search_node *node);
/* Whether work is left, which a handler may have added since the last turn. */
bool search_node_has_work(const struct search_node *node);
/* When search_node_turn is due although no work is left, or UINT64_MAX. */
uint64_t search_node_due_ms(const struct search_node *node);

/* Whether queries wait for builds that follow search_node_attach, or scan their vectors. Builds
 * that lack memory do not count, because waiting does not end them. */
bool search_node_is_rebuilding(const struct search_node *node);
/* The keyspace has caught up with the log. Once no build runs, later ones are not rebuilds. */
void search_node_note_caught_up(struct search_node *node);

/* Whether further writes should wait, because too many changed keys are not indexed yet. */
bool search_node_is_behind(const struct search_node *node);

/* Of indexes, marks, queries and cursors. */
uint64_t search_node_bytes(const struct search_node *node);

/* The part of that which only removing keys or indexes would give back. It is an estimate, in which
 * a document stops counting when its key is removed, although its memory is freed later. */
uint64_t search_node_lasting_bytes(const struct search_node *node);

/* What removing a key of database 0 takes off search_node_lasting_bytes. */
uint64_t search_node_key_bytes(const struct search_node *node, const struct item *item);

/* How many indexes search_node_key_bytes visits at most. */
uint32_t search_node_indexes_count(const struct search_node *node);

/* Of indexes that were dropped or replaced, and that search_node_turn has yet to free. */
uint64_t search_node_freeing_bytes(const struct search_node *node);

/* Whether a query with these arguments may have to wait for a build of an index. */
bool search_node_may_wait(const struct search_node *node, struct slice name,
                          struct text_list arguments);

/* A number that changes whenever search_node_may_wait may answer differently. */
uint64_t search_node_builds_state(const struct search_node *node);

typedef void index_state_visitor(void *context, struct slice name, const struct index_state *state);
void search_node_visit(const struct search_node *node, index_state_visitor *visit, void *context);

/* The cursors of this node, which it owns. */
struct cursors *search_node_cursors(struct search_node *node);

#define SEARCH_ERROR_GAVE_WAY                                                                      \
    "OOM the query was stopped because this node is running out of memory: send fewer large "      \
    "queries at once, or give the node more memory"

struct memory_shortage {
    uint64_t spared_bytes; /* queries that are this small together continue */
    bool counts_stacks;    /* the limit also covers pages that were never touched */
    bool is_settled;       /* no operation on the keyspace or an index is under way */
};

/* Makes the largest running query fail, and returns whether it has already freed its memory. That
 * needs is_settled; otherwise the query fails when it continues. May run inside an allocation. */
bool search_node_end_query(struct search_node *node, struct memory_shortage shortage);

/* The memory of the queries that search_node_end_query has aborted, and that are about to stop.
 * Those that wait for a value from the disk do not count. */
uint64_t search_node_ending_bytes(const struct search_node *node);

/* The memory of the queries in progress. */
uint64_t search_node_job_bytes(const struct search_node *node);

/* The address space that the stacks of paused queries take. */
uint64_t search_node_stack_bytes(const struct search_node *node);

/* ---- Jobs ----
 *
 * The handler of FT.SEARCH, FT.AGGREGATE and FT.INFO works for one slice. If that is not enough and
 * context->job is not NULL, it stores its job there, and replies with a placeholder. The caller
 * then drops that reply. Once the job is done, the caller runs the same command with the same
 * context->job again, and the handler replies, ends the job and stores NULL. It may also start over
 * and leave a job again, for example because slots have moved. It never leaves one that is done.
 *
 * If context->job is NULL, the handler completes the command, and pauses only through its meter. It
 * replies with TRYAGAIN if that would mean a long wait for a build.
 *
 * With context->wants_part, the reply is an error, or one bulk string for search_merge.
 */

/* Lends a brief (search_inquiry.h) to the next such handler. Call it with NULL afterwards. */
void search_node_set_brief(struct search_node *node, const struct slice *brief);

/* search_node_turn makes a job progress, and ends its waits at request-timeout. */
bool search_job_is_done(const struct search_job *job);
/* Grows whenever a job becomes done. */
uint64_t search_node_completions(const struct search_node *node);

/* The inquiry that a job of search_merge holds. */
const struct search_inquiry *search_job_inquiry(const struct search_job *job);

/* Abandons a job at any time. Accepts NULL. */
void search_job_end(struct search_job *job);

/* The slots that its shard served at the instant of such a bulk string. False: it is malformed. */
MUST_CHECK bool search_part_slots(struct slice part, struct slot_set *out);

/* The kind of such a bulk string, if its query had a brief. */
enum part_kind search_part_kind(struct slice part);

/* Replies to the command of the context, from the bulk strings of all shards. It copies them, and
 * treats context->job as the handlers do; a later call for the same job ignores them. Of the node's
 * state it needs only context->search, and the budgets of context->keyspace.
 *
 * The inquiry is that of the round, or NULL if the shards had no brief. It is empty while a job is
 * left. If it has asks_again afterwards, there is no reply yet. */
void search_merge(struct command_context *context, struct text_list parts,
                  struct search_inquiry *inquiry);

/* ---- Cursors ----
 *
 * These need only the command, its user, the keyspace and context->search.
 */

/* Whether the command is FT.CURSOR READ, and its cursor still has rows to load from all shards. */
bool search_cursor_spans_shards(const struct command_context *context);

/* Whether an argument of any command is the ID of such a cursor. */
bool search_cursor_is_named(const struct command_context *context);

/* Replaces the inquiry with the round that has to precede such a command. False: it needs none. */
bool search_cursor_begin_round(const struct command_context *context,
                               struct search_inquiry *inquiry);

#endif
