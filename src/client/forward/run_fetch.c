/* run_fetch.c -- fetches large replies from their shards, piece by piece. */
#include "client/forward/forward_internal.h"

#include "client/client_memory.h"

/* The call whose answer has a share's replies in this phase; NULL: there is none. */
static const struct open_call *find_source(const struct run *run, uint32_t position,
                                           enum call_kind *kind)
{
    const struct share *share = run->shares[position];
    if (run->phase == PHASE_FINISH) {
        *kind = position == 0 ? CALL_RUN : CALL_FINISH;
        return position == 0 ? run->decision : share->call;
    }
    if (run->phase == PHASE_STEP) { /* a LOCK of that phase has no replies */
        const struct call_answer *answer = share->call == NULL ? NULL : calls_answer(share->call);
        *kind = answer != NULL && answer->is_read ? CALL_READ : CALL_RUN;
        return share->call;
    }
    *kind = run->phase == PHASE_LOCK ? CALL_LOCK : run->is_read ? CALL_READ : CALL_RUN;
    bool is_first =
        run->phase == PHASE_DIRECT || run->phase == PHASE_READ || run->phase == PHASE_LOCK;
    return is_first ? share->first : NULL;
}

/* Returns whether a further piece can be fetched. */
static bool take_piece(struct run *run, struct large_replies *large,
                       const struct call_answer *answer)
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
        size_t capacity = large->bytes.capacity;
        (void)buf_reserve_sparingly(&large->bytes, piece->replies.size);
        buf_append_slice(&large->bytes, piece->replies);
        run->session->forwarding->fetched_bytes += large->bytes.capacity - capacity;
        client_memory_note(run->session);
    }
    large->is_whole = is_valid && buf_size(&large->bytes) >= piece->whole_size;
    calls_close(large->call);
    large->call = NULL;
    return is_valid && !large->is_whole;
}

/* A write may depend on the replies to its LOCK, and an element that a blocking command has popped
 * for a closed session is put back. */
static bool is_needless(const struct run *run, uint64_t bytes)
{
    const struct session *session = run->session;
    if ((run->phase == PHASE_LOCK && !run->is_read) || run->phase == PHASE_STEP ||
        forward_item_at(session->forwarding, 0)->waiter.may_block) {
        return false;
    }
    return !session->is_open ||
           (!run->is_pipeline && session->reply.bytes_max != 0 && bytes > session->reply.bytes_max);
}

static uint64_t find_whole_size(const struct run *run, uint32_t position)
{
    enum call_kind kind;
    const struct open_call *source = find_source(run, position, &kind);
    return source == NULL || !calls_is_taken(source) ? 0 : calls_answer(source)->whole_size;
}

bool run_fetch(struct run *run)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < run->shares_count; i++) {
        bytes += find_whole_size(run, i);
    }
    for (uint32_t i = 0; bytes > 0 && i < run->shares_count; i++) {
        struct share *share = run->shares[i];
        struct large_replies *large = &share->large;
        enum call_kind kind;
        const struct open_call *source = find_source(run, i, &kind);
        if (find_whole_size(run, i) == 0 || !take_piece(run, large, calls_answer(source))) {
            continue;
        }
        struct call fetch = {.kind = CALL_READ,
                             .flags = CALL_FETCHES,
                             .lock = calls_number(kind == CALL_FINISH ? share->first : source),
                             .decision = kind,
                             .token = buf_size(&large->bytes),
                             .request = large->hash};
        if (is_needless(run, bytes)) {
            run->is_cut = true;
            fetch.token = find_whole_size(run, i); /* the empty last piece ends the sending */
            calls_send_unheard(run->replica, share->shard, &fetch, false);
            continue;
        }
        large->call = calls_open(run->replica, share->shard, true, run);
        calls_send(run->replica, large->call, &fetch,
                   replica_now_ms(run->replica) +
                       replica_options(run->replica)->request_timeout_ms);
        run->awaited++;
    }
    return run->awaited > 0;
}

void run_release_replies(struct run *run)
{
    for (uint32_t i = 0; i < run->shares_count; i++) {
        struct share *share = run->shares[i];
        buf_deinit(&share->large.bytes);
        /* Any logged call confirms the earlier answers, so that the shard's nodes free them. */
        if (!run->is_read && share->answer != NULL &&
            share->answer->replies.size >= CALL_STOP_BYTES) {
            calls_send_unheard(run->replica, share->shard,
                               &(struct call){.kind = CALL_UNLOCK, .subject = run->origin}, true);
        }
    }
    run->session->forwarding->fetched_bytes = 0;
}
