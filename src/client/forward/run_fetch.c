/* run_fetch.c -- fetches large replies from their shards, piece by piece. */
#include "client/forward/forward_internal.h"

#include "base/mem_reclaim.h"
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
        const struct call_answer *answer = calls_answer(share->call);
        *kind = answer != NULL && answer->is_read ? CALL_READ : CALL_RUN;
        return share->call;
    }
    *kind = run->phase == PHASE_LOCK ? CALL_LOCK : run->is_read ? CALL_READ : CALL_RUN;
    bool is_first =
        run->phase == PHASE_DIRECT || run->phase == PHASE_READ || run->phase == PHASE_LOCK;
    return is_first ? share->first : NULL;
}

/* As large_replies_take, and counts the bytes as memory of the client. */
static bool run_take_piece(struct run *run, struct large_replies *large,
                           const struct call_answer *answer)
{
    const size_t capacity = large->bytes.capacity;
    const bool has_more = large_replies_take(large, answer);
    run->session->forwarding->fetched_bytes += large->bytes.capacity - capacity;
    client_memory_note(run->session);
    return has_more;
}

/* Whether fetching and copying further pieces could evict a client or a cursor. */
static bool run_is_near_eviction(const struct run *run)
{
    const uint64_t bytes = run->session->executor->clients_bytes;
    const uint64_t option = replica_options(run->replica)->clients_bytes_max;
    return bytes > memory_guard_clients_bytes_max(run->replica) / 2 ||
           bytes > cursors_free_bytes(search_node_cursors(replica_search(run->replica))) ||
           (option != 0 && bytes > option - option / 8);
}

/* Frees the pieces that were taken. */
static void run_drop_pieces(struct run *run, struct large_replies *large)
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

/* ---- The parts of queries ---- */

/* Whether its parts have all arrived with the first answer. */
static bool has_small_parts(const struct searched_shard *shard)
{
    return calls_is_taken(shard->call) && calls_answer(shard->call)->whole_size == 0;
}

static uint64_t count_fetched_bytes(const struct search_round *round)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < round->shards_count; i++) {
        const struct searched_shard *shard = &round->shards[i];
        bytes += has_small_parts(shard) ? calls_answer(shard->call)->replies.size
                                        : buf_size(&shard->large.bytes);
    }
    return bytes;
}

void run_free_parts(struct run *run)
{
    for (uint32_t i = 0; i < run->search->shards_count; i++) {
        struct searched_shard *shard = &run->search->shards[i];
        run_drop_pieces(run, &shard->large);
        shard->parts = slice_of(NULL, 0);
        if (has_small_parts(shard)) {
            calls_drop_replies(shard->call);
        }
    }
}

/* Returns the query that has fetched the most, or NULL. Adds the bytes of all queries to total. */
static struct run *find_largest_query(const struct executor *executor, uint64_t *total)
{
    const struct list *sessions = &executor->forwarder->sessions;
    struct run *largest = NULL;
    for (struct list *link = sessions->next; link != sessions; link = link->next) {
        struct run *run = LIST_MEMBER(link, struct forwarding, link)->run;
        if (run != NULL && run->search != NULL && run->phase == PHASE_SEARCH &&
            !run->search->is_appending) {
            const uint64_t bytes = count_fetched_bytes(run->search);
            *total += bytes;
            if (largest == NULL || bytes > count_fetched_bytes(largest->search)) {
                largest = run;
            }
        }
    }
    return largest;
}

uint64_t forward_query_parts_bytes(const struct executor *executor)
{
    uint64_t total = 0;
    (void)find_largest_query(executor, &total);
    return total;
}

bool forward_drop_query_parts(struct executor *executor, uint64_t spared_bytes)
{
    uint64_t total = 0;
    struct run *largest = find_largest_query(executor, &total);
    if (largest == NULL || total <= spared_bytes) {
        return false;
    }
    largest->search->drops_parts = true;
    run_free_parts(largest);
    return true;
}

/* No shard waits for another, because it would drop its parts meanwhile. */
void run_fetch_parts(struct run *run)
{
    struct search_round *round = run->search;
    for (uint32_t i = 0; i < round->shards_count; i++) {
        struct searched_shard *shard = &round->shards[i];
        if (!calls_is_taken(shard->call) || calls_answer(shard->call)->whole_size == 0) {
            continue;
        }
        mem_reclaim_ahead(CALL_PIECE_BYTES + shard->large.bytes.capacity / 4);
        round->is_appending = true;
        const bool has_more = run_take_piece(run, &shard->large, calls_answer(shard->call));
        calls_drop_replies(shard->call);
        round->is_appending = false;
        struct call fetch =
            large_replies_question(&shard->large, calls_number(shard->call), CALL_READ);
        round->drops_parts |= search_inquiry_is_optional(&round->inquiries[round->first]) &&
                              run_is_near_eviction(run);
        if (round->drops_parts) {
            run_drop_pieces(run, &shard->large);
            fetch.token = calls_answer(shard->call)->whole_size; /* the shard then frees its part */
        }
        if (has_more) {
            large_replies_ask(run->replica, &shard->large, calls_shard(shard->call), &fetch, run);
            run->awaited++;
        }
    }
    if (run->awaited == 0) {
        mem_reclaim_ahead(count_fetched_bytes(run->search)); /* the merge copies the parts */
    }
}
