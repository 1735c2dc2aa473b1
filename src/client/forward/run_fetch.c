/* run_fetch.c -- fetches large replies from their shards, piece by piece. */
#include "client/forward/forward_internal.h"

#include "client/client_memory.h"
#include "command/search/search_node.h"
#include "replica/resources/memory_guard.h"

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

bool run_take_piece(struct run *run, struct large_replies *large, const struct call_answer *answer)
{
    const size_t capacity = large->bytes.capacity;
    const bool has_more = large_replies_take(large, answer);
    run->session->forwarding->fetched_bytes += large->bytes.capacity - capacity;
    client_memory_note(run->session);
    return has_more;
}

bool run_is_near_eviction(const struct run *run)
{
    const uint64_t bytes = run->session->executor->clients_bytes;
    const uint64_t option = replica_options(run->replica)->clients_bytes_max;
    return bytes > memory_guard_clients_bytes_max(run->replica) / 2 ||
           bytes > cursors_free_bytes(search_node_cursors(replica_search(run->replica))) ||
           (option != 0 && bytes > option - option / 8);
}

void run_drop_pieces(struct run *run, struct large_replies *large)
{
    run->session->forwarding->fetched_bytes -= large->bytes.capacity;
    buf_deinit(&large->bytes);
    large->is_whole = false;
    client_memory_note(run->session);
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
        if (find_whole_size(run, i) == 0 || !run_take_piece(run, large, calls_answer(source))) {
            continue;
        }
        struct call fetch = large_replies_question(
            large, calls_number(kind == CALL_FINISH ? share->first : source), kind);
        if (is_needless(run, bytes)) {
            run->reported.is_cut = true;
            fetch.token = find_whole_size(run, i); /* the empty last piece ends the sending */
            calls_send_unheard(run->replica, share->shard, &fetch, false);
            continue;
        }
        large_replies_ask(run->replica, large, share->shard, &fetch, run);
        run->awaited++;
    }
    return run->awaited > 0;
}

void run_release_replies(struct run *run)
{
    for (uint32_t i = 0; i < run->shares_count; i++) {
        struct share *share = run->shares[i];
        buf_deinit(&share->large.bytes);
        if (!run->is_read) {
            large_replies_confirm(run->replica, share->shard, share->answer);
        }
    }
    run->session->forwarding->fetched_bytes = 0;
}
