/* call_answers.h -- the answers that a node keeps until their origin has them.
 *
 * Every node of a shard builds and keeps the answer to a logged call, so that a leader change loses
 * no reply. An answer goes when its origin confirms it, when nobody has asked for it for long, or
 * when all answers together exceed this node's memory budget and its origin does not await
 * it from this node. Nothing here is replicated.
 *
 * Replies of more than CALL_PIECE_BYTES are never copied whole. The answer has their first piece,
 * and the origin fetches the others. Only such answers are kept for reads, and only on one node.
 */
#ifndef QUORUM_REPLICA_CALL_CALL_ANSWERS_H
#define QUORUM_REPLICA_CALL_CALL_ANSWERS_H

#include "replica/call/call_rows.h"

struct replica;

struct call_answers {
    struct list all; /* oldest first */
    struct list origins;
    struct list sending; /* those whose last piece is not sent yet */
    uint64_t bytes;
    /* For the large replies that this node expects of its proposals, up to the named one. */
    uint64_t reserved_bytes;
    struct call_name reserved_last;
    uint64_t reserved_ms;
};

void call_answers_init(struct call_answers *answers);
void call_answers_clear(struct call_answers *answers);

/* Whether a call has CALL_IS_BOUNDED, and the shard's feature level honours that. */
bool call_is_bounded(const struct replica *replica, const struct call *call);

/* The bytes that this node may build for the replies to a call. */
uint64_t call_answers_bytes_max(const struct replica *replica, const struct call *call);

/* Keeps an answer under a name and a kind. A FINISH has the name of its LOCK, whoever has sent it.
 * A refused LOCK counts as a RUN. Large replies must be the beginning of calls.replies, which this
 * takes over. */
void call_answers_keep(struct replica *replica, const struct call_name *name, enum call_kind kind,
                       const struct call_answer *answer, bool is_bounded);

/* Marks a READ's answer as a partial query result. Call it directly after call_answers_keep. */
void call_answers_note_query(struct replica *replica, const struct call_name *name);
/* The total size of the partial query results that have not been fetched yet. */
uint64_t call_answers_query_bytes(const struct replica *replica);
/* Frees one partial query result, which its origin then requests again. Returns false if there is
 * none. */
bool call_answers_drop_query(struct replica *replica);

/* Returns an answer that is about to be sent, borrowed until the next change. False: it is not
 * kept. */
MUST_CHECK bool call_answers_find(struct replica *replica, const struct call_name *name,
                                  enum call_kind kind, struct call_answer *out);

/* Answers a call with CALL_FETCHES. False: this node does not have those replies. */
MUST_CHECK bool call_answers_send_piece(struct replica *replica, const struct call_origin *origin,
                                        const struct call *fetch);

/* The origin is done with all logged calls below this number. */
void call_answers_confirm(struct replica *replica, const struct call_origin *origin,
                          uint64_t floor);

/* Whether unfetched replies take over half the budget, so that new calls should wait. */
bool call_answers_are_crowded(const struct replica *replica);

/* Sets room aside for the estimated replies to a call that this node is about to propose. False:
 * earlier calls have that room, so this one should wait. */
MUST_CHECK bool call_answers_reserve(struct replica *replica, const struct call_name *name,
                                     uint64_t bytes);

/* Drops the answers that nobody asks for any more. */
void call_answers_expire(struct replica *replica);

#endif
