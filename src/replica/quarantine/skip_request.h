/* skip_request.h -- QUORUM SKIP on the node that the operator sent it to.
 *
 * The node sends the request to the leader (skip_survey.h), and repeats it until it has an answer.
 * The request has succeeded when the SKIP entry is committed in this node's own log. Nothing here
 * depends on applying entries. A node has one request at a time.
 */
#ifndef QUORUM_REPLICA_QUARANTINE_SKIP_REQUEST_H
#define QUORUM_REPLICA_QUARANTINE_SKIP_REQUEST_H

#include <stdbool.h>
#include <stdint.h>

#include "wire/peer_skip.h"

struct replica;

struct skip_request {
    struct peer_skip_request asked;
    bool is_open;
    bool was_sent;
    uint64_t send_at_ms;
    uint64_t give_up_at_ms;
    uint64_t appended_index; /* of the SKIP entry, by the leader's answer; 0: no answer yet */
    struct peer_skip_answer answer;
};

/* Asks for the quarantined command of the entry at index to be skipped. Returns a ticket, or 0
 * while another request is open. The request ends within request-timeout. */
uint64_t replica_request_skip(struct replica *replica, uint64_t index, bool force);

/* Returns false while the request is open. SKIP_APPENDED means that the entry is committed. */
bool replica_get_skip_answer(const struct replica *replica, uint64_t ticket,
                             struct peer_skip_answer *out);

/* ---- Private to src/replica ---- */

void skip_request_on_answer(struct replica *replica, const struct peer_skip_answer *answer);
void skip_request_turn(struct replica *replica);
uint64_t skip_request_deadline_ms(const struct replica *replica);

#endif
