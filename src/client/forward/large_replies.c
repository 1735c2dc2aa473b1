/* large_replies.c -- see large_replies.h. */
#include "client/forward/large_replies.h"

#include "replica/replica.h"
#include "replica/service.h"

void large_replies_clear(struct large_replies *large)
{
    if (large->answer != NULL) {
        calls_close(large->call);
        buf_deinit(&large->bytes);
        *large = (struct large_replies){.answer = NULL};
    }
}

bool large_replies_take(struct large_replies *large, const struct call_answer *answer)
{
    const struct call_answer *piece = answer;
    if (large->answer != answer) {
        large->answer = answer;
        large->hash = 0;
    } else if (large->call != NULL && calls_is_taken(large->call)) {
        piece = calls_answer(large->call);
    } else {
        return false;
    }
    bool is_valid = piece->outcome == CALL_DONE && piece->replies.size > 0;
    if (piece->whole_hash != large->hash) { /* another node has answered, from the beginning */
        large->hash = piece->whole_hash;
        buf_clear(&large->bytes);
    }
    if (is_valid) {
        (void)buf_extend(&large->bytes, piece->replies.size);
        buf_append_slice(&large->bytes, piece->replies);
    }
    large->is_whole = is_valid && buf_size(&large->bytes) >= piece->whole_size;
    calls_close(large->call);
    large->call = NULL;
    return is_valid && !large->is_whole;
}

struct call large_replies_question(const struct large_replies *large, uint64_t number,
                                   enum call_kind kind)
{
    return (struct call){.kind = CALL_READ,
                         .flags = CALL_FETCHES,
                         .lock = number,
                         .decision = kind,
                         .token = buf_size(&large->bytes),
                         .request = large->hash};
}

void large_replies_ask(struct replica *replica, struct large_replies *large, uint32_t shard,
                       const struct call *question, void *owner)
{
    large->call = calls_open(replica, shard, true, owner);
    calls_send(replica, large->call, question,
               replica_now_ms(replica) + replica_options(replica)->request_timeout_ms);
}

/* Any logged call confirms the earlier answers. */
void large_replies_confirm(struct replica *replica, uint32_t shard,
                           const struct call_answer *answer)
{
    if (answer != NULL && answer->replies.size >= CALL_STOP_BYTES) {
        calls_send_unheard(replica, shard,
                           &(struct call){.kind = CALL_UNLOCK, .subject = calls_origin(replica)},
                           true);
    }
}
