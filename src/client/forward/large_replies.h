/* large_replies.h -- private: replies that an origin fetches from their shard, piece by piece. */
#ifndef QUORUM_CLIENT_FORWARD_LARGE_REPLIES_H
#define QUORUM_CLIENT_FORWARD_LARGE_REPLIES_H

#include "base/buf.h"
#include "replica/call/calls.h"

/* Zeroed memory has none. */
struct large_replies {
    const struct call_answer *answer; /* that has the first piece; NULL: there is none */
    struct open_call *call;           /* for the next piece */
    uint64_t hash;
    bool is_whole;
    struct buf bytes;
};

void large_replies_clear(struct large_replies *large);

/* Takes the first piece from that answer, or the one that has arrived. Returns whether the caller
 * has to ask for a further piece. */
bool large_replies_take(struct large_replies *large, const struct call_answer *answer);

/* The call for that piece, of the replies to the call with this number and kind. */
struct call large_replies_question(const struct large_replies *large, uint64_t number,
                                   enum call_kind kind);
void large_replies_ask(struct replica *replica, struct large_replies *large, uint32_t shard,
                       const struct call *question, void *owner);

/* The origin has all replies of a logged call. If they are large, the shard's nodes free them soon.
 */
void large_replies_confirm(struct replica *replica, uint32_t shard,
                           const struct call_answer *answer);

#endif
