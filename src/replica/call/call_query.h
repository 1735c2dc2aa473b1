/* call_query.h -- private: a READ with CALL_SEARCHES, which may take many turns to answer.
 *
 * Its queries run one after the other, and each replies with this shard's part
 * (command/search/search_node.h). The call takes no locks, and holds up no other call.
 */
#ifndef QUORUM_REPLICA_CALL_CALL_QUERY_H
#define QUORUM_REPLICA_CALL_CALL_QUERY_H

#include "wire/shard/shard_call.h"

struct query_call;
struct replica;

/* For a call whose read round is done. The call is borrowed until call_query_end. */
struct query_call *call_query_begin(struct replica *replica, const struct call *call,
                                    uint64_t arrived_ms);
/* Abandons its job. Accepts NULL. */
void call_query_end(struct query_call *query);

/* Whether it waits for a transaction, a job or an expiry. Ask again in every turn. */
bool call_query_waits(struct replica *replica, struct query_call *query);

/* Whether the query waits for an expiry or an old lock, which does not count as progress. */
bool call_query_is_held_up(const struct replica *replica, const struct query_call *query);

/* Runs a call that does not wait. True: the answer is complete. Its replies lie in calls.replies,
 * and its trace in the query. */
bool call_query_run(struct replica *replica, struct query_call *query, struct call_answer *answer);

#endif
