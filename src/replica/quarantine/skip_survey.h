/* skip_survey.h -- private: the leader decides about a QUORUM SKIP.
 *
 * The leader asks every member how far it has applied the log. A member that answers holds the
 * entry back until the decision, so that its report stays true. A member that does not answer in
 * time counts as unreachable. The reports name the command, because the operator names only the
 * entry. The leader then appends a SKIP entry (skips.h), or refuses.
 *
 * A leader that cannot apply entries uses the same reports to hand leadership to a voter that can.
 */
#ifndef QUORUM_REPLICA_QUARANTINE_SKIP_SURVEY_H
#define QUORUM_REPLICA_QUARANTINE_SKIP_SURVEY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "wire/peer_skip.h"

struct peer_message;
struct replica;

struct member_report {
    uint64_t member;
    struct peer_skip_report report;
};

struct skip_survey {
    bool is_open;
    uint64_t asker;
    struct peer_skip_request request;
    uint64_t term;
    uint64_t commit_index; /* the leader's, when the survey began */
    uint64_t end_ms;
    uint64_t ask_at_ms;
    struct member_report reports[LIMIT_MEMBERS];
    uint32_t reports_count;
};

/* Handles every PEER_MESSAGE_SKIP_* message. */
void skip_survey_on_message(struct replica *replica, const struct peer_message *message);

/* Sends such a message and fills in its sender. A message to this node is handled at once. */
void skip_survey_send(struct replica *replica, struct peer_message *message);

void skip_survey_turn(struct replica *replica);
uint64_t skip_survey_deadline_ms(const struct replica *replica);

#endif
