/* skip_request.c -- see skip_request.h. */
#include "replica/quarantine/skip_request.h"

#include "base/level.h"
#include "replica/quarantine/skip_survey.h"
#include "replica/quarantine/skips.h"
#include "replica/replica_internal.h"
#include "replica/settings/settings.h"

enum { SEND_AGAIN_MS = 200 };

uint64_t replica_request_skip(struct replica *replica, uint64_t index, bool force)
{
    struct skip_request *request = replica->skip_request;
    if (request->is_open) {
        return 0;
    }
    /* Random, so that a late answer to this node's previous process does not match. */
    uint64_t number = prng_next(&replica->prng) | 1;
    *request = (struct skip_request){
        .asked = {number, index, force},
        .is_open = true,
        .give_up_at_ms = replica->now_ms + replica->options.request_timeout_ms,
    };
    replica->has_new_requests = true;
    return number;
}

bool replica_get_skip_answer(const struct replica *replica, uint64_t ticket,
                             struct peer_skip_answer *out)
{
    const struct skip_request *request = replica->skip_request;
    if (request->asked.number != ticket) {
        *out = (struct peer_skip_answer){ticket, 0, SKIP_UNKNOWN};
        return true;
    }
    *out = request->answer;
    return !request->is_open;
}

static void finish(struct skip_request *request, enum skip_outcome outcome, uint64_t detail)
{
    request->answer = (struct peer_skip_answer){request->asked.number, detail, outcome};
    request->is_open = false;
}

void skip_request_on_answer(struct replica *replica, const struct peer_skip_answer *answer)
{
    struct skip_request *request = replica->skip_request;
    if (!request->is_open || answer->number != request->asked.number ||
        request->appended_index != 0) {
        return;
    }
    if (answer->outcome == SKIP_APPENDED) {
        request->appended_index = answer->detail;
    } else {
        finish(request, answer->outcome, answer->detail);
    }
}

static void send(struct replica *replica)
{
    struct skip_request *request = replica->skip_request;
    uint64_t leader = replica->status.leader;
    uint32_t level = settings_level_of(replica, leader);
    request->send_at_ms = replica->now_ms + SEND_AGAIN_MS;
    if (leader == RAFT_ID_NONE || level == 0) {
        return;
    }
    if (level < LEVEL_SKIP) {
        finish(request, SKIP_OUTDATED, leader);
        return;
    }
    request->was_sent = true;
    struct peer_message message = {.type = PEER_MESSAGE_SKIP_REQUEST, .to = leader};
    message.skip_request = request->asked;
    skip_survey_send(replica, &message);
}

void skip_request_turn(struct replica *replica)
{
    struct skip_request *request = replica->skip_request;
    if (!request->is_open) {
        return;
    }
    if (request->appended_index != 0 && request->appended_index <= replica->commit_index) {
        const struct skip *skip = skips_find(replica, request->asked.index);
        if (skip != NULL && skip->skip_index == request->appended_index) {
            finish(request, SKIP_APPENDED, skip->skip_index);
            return;
        }
        request->appended_index = 0; /* another leader has overwritten the entry */
    }
    if (replica->now_ms >= request->give_up_at_ms) {
        finish(request, request->was_sent ? SKIP_UNKNOWN : SKIP_NO_LEADER, 0);
    } else if (request->appended_index == 0 && replica->now_ms >= request->send_at_ms) {
        send(replica);
    }
}

uint64_t skip_request_deadline_ms(const struct replica *replica)
{
    return replica->skip_request->is_open ? replica->now_ms + SEND_AGAIN_MS : UINT64_MAX;
}
