/* run_search.h -- private: queries, which ask every shard for its part and merge the parts here.
 *
 * A SEARCH ROUND sends one READ with a few queries to each shard (replica/call/call_query.h). It
 * takes no locks, and the parts of a query count only if they cover every slot exactly once. It
 * serves:
 *
 *   - the oldest commands of the queue, if they are queries or read a cursor that needs the shards;
 *   - the searches of a transaction, and the first search of a script. Their replies go to
 *     forwarding.searches, and the next run finds them there;
 *   - a later search of a script, between two passes of its run.
 *
 * A query may need the shards again (command/search/search_inquiry.h). After statistics, the
 * remaining queries share that round too. Otherwise it has the round to itself.
 *
 * The queries of a transaction that may write are trials instead (replica/lend/lend_query.c).
 *
 * The shards first wait for the transactions that they have yet to finish. Between passes they do
 * not, because those might wait for the script's own locks. The round of the first search has
 * already waited for every write that was acknowledged before the script began.
 */
#ifndef QUORUM_CLIENT_FORWARD_RUN_SEARCH_H
#define QUORUM_CLIENT_FORWARD_RUN_SEARCH_H

#include "client/forward/forward_internal.h"

/* forwarding.searches, which is empty at the first call for a command. */
struct search_memo *run_search_memo(const struct run *run);

/* Makes the run a search round, and returns true, if the oldest command needs one now. */
bool run_search_plan(struct run *run);

/* Sends the calls of that round, or of a round between two passes. If the commands of the queue
 * only use cursors, it sends none, and run_search_advance has to follow at once. */
void run_search_send(struct run *run);

enum search_progress {
    SEARCH_WAITS, /* for calls, or in PHASE_MERGE for a later turn */
    SEARCH_IS_DONE,
    SEARCH_HAS_FAILED, /* the run is refused, or its oldest command has ended */
};

/* Call it after each answer, and again and again in PHASE_MERGE. */
enum search_progress run_search_advance(struct run *run);
/* In PHASE_MERGE: makes the session ready when the merge can continue. */
void run_search_await(const struct run *run);

#endif
