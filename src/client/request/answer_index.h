/* answer_index.h -- private: which entry of the log a client's answers show, and reads that wait
 * until this node shows one.
 *
 * Who was told an index by one node, and names it to another, reads there nothing older than it has
 * seen or written, without a round to the leader.
 */
#ifndef QUORUM_CLIENT_REQUEST_ANSWER_INDEX_H
#define QUORUM_CLIENT_REQUEST_ANSWER_INDEX_H

#include <stdbool.h>
#include <stddef.h>

struct session;

enum { ANSWER_INDEX_REFUSAL_BYTES = 192 };

enum answer_index_state {
    ANSWER_INDEX_SHOWN,  /* the session's next read may run */
    ANSWER_INDEX_WAITS,  /* it is to be offered again */
    ANSWER_INDEX_MISSED, /* it has waited for as long as requests do: refusal says for what */
};

/* Whether this node shows the entry that the session's reads are to show at least. */
enum answer_index_state answer_index_look(struct session *session,
                                          char refusal[ANSWER_INDEX_REFUSAL_BYTES]);

#endif
