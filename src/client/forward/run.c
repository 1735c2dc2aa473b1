/* run.c -- the life of a run, and the parts that plans are made of. */
#include "client/forward/forward_internal.h"

#include "base/min_max.h"
#include "replica/shard/shard_identity.h"

#include "base/assert.h"
#include "base/mem.h"
#include "client/auth/identity.h"
#include "command/search/search_node.h"
#include "command/series/label_merge.h"
#include "replica/shard/definitions.h"

enum { SPARE_RUNS_MAX = 256 };

struct run *run_create(struct session *session)
{
    struct forwarder *forwarder = session->executor->forwarder;
    struct list *spare = list_pop_front(&forwarder->spare_runs);
    struct run *run =
        spare == NULL ? mem_alloc_zeroed(1, sizeof(*run)) : LIST_MEMBER(spare, struct run, link);
    forwarder->spare_runs_count -= spare != NULL;
    memset(run, 0, offsetof(struct run, link));
    list_init(&run->link);
    run->session = session;
    run->planning.protocol = session->reply.protocol;
    run->replica = session->executor->replica;
    run->map_changes = calls_map_changes(run->replica);
    run->origin = calls_origin(run->replica);
    run->definitions.version = shards_state(run->replica)->definitions;
    run->items_count = 1;
    return run;
}

static void clear_share(struct share *share, size_t keep_bytes)
{
    struct buf *bufs[] = {&share->claims,   &share->watches, &share->keys, &share->looks,
                          &share->commands, &share->effects, &share->names};
    for (size_t i = 0; i < sizeof(bufs) / sizeof(bufs[0]); i++) {
        if (bufs[i]->bytes != NULL) {
            buf_clear_and_shrink(bufs[i], keep_bytes);
        }
    }
    calls_close(share->first);
    calls_close(share->renewed);
    calls_close(share->call);
    large_replies_clear(&share->large);
    share->wrap_at = 0;
    share->first = share->renewed = share->call = NULL;
    share->expiry_ms = 0;
    share->answer = NULL;
    share->has_left = share->is_stepping = false;
    share->replies = slice_of(NULL, 0);
    share->flags = share->command_flags = share->count = share->extensions = 0;
}

static void free_run(struct run *run)
{
    for (uint32_t i = 0; i < LIMIT_SHARDS && run->shares[i] != NULL; i++) {
        clear_share(run->shares[i], 0);
        mem_free(run->shares[i]);
    }
    buf_deinit(&run->reply);
    buf_deinit(&run->trace);
    buf_deinit(&run->tape);
    buf_deinit(&run->steps);
    mem_free(run);
}

void run_end_search_calls(struct run *run)
{
    struct search_round *round = run->search;
    for (uint32_t i = 0; i < round->shards_count; i++) {
        run->session->forwarding->fetched_bytes -= round->shards[i].large.bytes.capacity;
        large_replies_clear(&round->shards[i].large);
        calls_close(round->shards[i].call);
    }
    round->shards_count = 0;
}

void run_end_search(struct run *run)
{
    struct search_round *round = run->search;
    if (round == NULL) {
        return;
    }
    run_end_search_calls(run);
    for (uint32_t i = 0; i < round->count; i++) {
        search_inquiry_deinit(&round->inquiries[i]);
    }
    mem_free(round->inquiries);
    search_job_end(round->job);
    buf_deinit(&round->reply);
    mem_free(round);
    run->search = NULL;
}

void run_destroy(struct run *run)
{
    struct forwarder *forwarder = run->session->executor->forwarder;
    if (run->row->end != NULL) {
        run->row->end(run);
    }
    for (uint32_t i = 0; i < run->shares_count; i++) {
        run->positions[run->shares[i]->shard] = 0;
        clear_share(run->shares[i], FORWARD_KEEP_BYTES);
    }
    calls_close(run->decision);
    calls_close(run->keeping);
    definitions_end_request(run->definitions.change);
    run_end_search(run);
    label_merge_destroy(run->label_merge);
    list_remove(&run->link);
    if (forwarder->spare_runs_count == SPARE_RUNS_MAX) {
        free_run(run);
        return;
    }
    buf_clear_and_shrink(&run->reply, FORWARD_KEEP_BYTES);
    buf_deinit(&run->trace);
    buf_clear_and_shrink(&run->tape, FORWARD_KEEP_BYTES);
    buf_clear_and_shrink(&run->steps, FORWARD_KEEP_BYTES);
    forwarder->spare_runs_count++;
    list_push_back(&forwarder->spare_runs, &run->link);
}

void run_free_spares(struct forwarder *forwarder)
{
    for (struct list *link; (link = list_pop_front(&forwarder->spare_runs)) != NULL;) {
        free_run(LIST_MEMBER(link, struct run, link));
    }
    forwarder->spare_runs_count = 0;
}

#define TO(phase) (1u << PHASE_##phase)

void run_enter(struct run *run, enum run_phase phase)
{
    /* Any phase may also lead to PHASE_OVER. */
    static const uint32_t next[PHASE_OVER + 1] = {
        [PHASE_PLAN] = TO(DIRECT) | TO(READ) | TO(PROBE) | TO(LOCK) | TO(RECORD) | TO(SEARCH) |
                       TO(JOINT) | TO(GUEST) | TO(FROZEN),
        [PHASE_DIRECT] = TO(RECORD) | TO(KEEP) | TO(MERGE),
        [PHASE_READ] = TO(RECHECK) | TO(STEP) | TO(SEARCH),
        [PHASE_RECHECK] = TO(SEARCH),
        [PHASE_PROBE] = TO(LOCK),
        [PHASE_LOCK] = TO(STEP) | TO(SEARCH) | TO(DECIDE) | TO(RECORD),
        [PHASE_STEP] = TO(STEP) | TO(SEARCH) | TO(DECIDE) | TO(RECORD),
        [PHASE_DECIDE] = TO(DECIDE) | TO(FINISH) | TO(RECORD) | TO(MERGE),
        [PHASE_FINISH] = TO(KEEP),
        [PHASE_SEARCH] = TO(MERGE),
        [PHASE_MERGE] = TO(STEP) | TO(SEARCH) | TO(DECIDE),
        [PHASE_JOINT] = TO(READ),
        [PHASE_SPREAD] = TO(SPREAD),
        [PHASE_OVER] = TO(SPREAD),
    };
    DEBUG_ASSERT(phase == PHASE_OVER || (next[run->phase] >> phase & 1) != 0);
    run->phase = phase;
}

/* ---- Time ---- */

uint64_t run_deadline_ms(const struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    return forward_waiting_since_ms(forwarding) + forwarding->tries.excused_ms +
           replica_options(run->replica)->request_timeout_ms;
}

uint64_t run_limit_ms(const struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    return max_u64(forward_waiting_since_ms(forwarding), forwarding->tries.since_ms) +
           forwarding->tries.excused_ms +
           2 * (uint64_t)replica_options(run->replica)->request_timeout_ms;
}

uint64_t run_begin_try(const struct replica *replica, uint64_t limit_ms, uint64_t *deadline_ms)
{
    const uint64_t timeout_ms = replica_options(replica)->request_timeout_ms;
    const uint64_t now_ms = replica_now_ms(replica);
    /* Only time that does not count, such as that of a long script, leads past the limit. */
    const uint64_t left_ms =
        now_ms >= limit_ms ? 2 * timeout_ms : max_u64(limit_ms - now_ms, timeout_ms / 8);
    *deadline_ms = max_u64(*deadline_ms, now_ms + min_u64(timeout_ms / 4, left_ms / 5));
    return min_u64(timeout_ms, minus_u64(now_ms + left_ms, *deadline_ms));
}

void run_excuse(struct run *run, uint64_t excused_ms)
{
    struct forward_tries *tries = &run->session->forwarding->tries;
    const uint64_t before_ms = tries->excused_ms;
    tries->excused_ms =
        min_u64(tries->excused_ms + excused_ms, replica_now_ms(run->replica) - tries->since_ms);
    /* A late try has a deadline of its own (run_begin_try), which its further calls still need. */
    run->deadline_ms += minus_u64(tries->excused_ms, before_ms);
    run->deadline_ms = max_u64(run->deadline_ms, run_deadline_ms(run));
}

/* ---- Shares ---- */

void run_refuse(struct run *run, enum call_outcome outcome, uint32_t shard)
{
    if (run->refusal == CALL_DONE) {
        run->refusal = outcome;
        run->refusing_shard = shard;
    }
}

bool run_has_met_young_lock(const struct run *run)
{
    const bool is_guest = run_is_lent(run) && run->lent.group.host != NULL;
    const bool was_extending = run_is_lent(run) && run->lent.scratch != NULL;
    return run->refusal == CALL_LOCKED && (!run->queues || was_extending) && !is_guest &&
           run->has_rounds && (run->reported.met.bits & CALL_MET_OLD) == 0;
}

bool run_can_use(const struct run *run, uint32_t shard)
{
    const bool needs_log = run_is_logged(run) || run->form == RUN_LOCKED; /* locks are logged too */
    if (needs_log && calls_is_shard_stalled(run->replica, shard)) {
        return false;
    }
    return (run->items_count > 1 ? !calls_is_shard_down(run->replica, shard)
                                 : calls_can_reach(run->replica, shard)) &&
           (!run->has_rounds || (run->form == RUN_DIRECT && !run_is_lent(run)) ||
            shard_identity_is_at_level_5(run->replica, shard));
}

struct share *run_share(struct run *run, uint32_t shard)
{
    if (shard >= LIMIT_SHARDS) {
        shard = shards_state(run->replica)->number;
        run_refuse(run, CALL_MOVED, shard);
    }
    if (run->positions[shard] == 0) {
        if (run->shares[run->shares_count] == NULL) {
            run->shares[run->shares_count] = mem_alloc_zeroed(1, sizeof(struct share));
        }
        run->shares[run->shares_count]->shard = shard;
        run->shares[run->shares_count]->protocol = run->session->reply.protocol;
        run->positions[shard] = (uint8_t)++run->shares_count;
    }
    return run->shares[run->positions[shard] - 1];
}

struct share *run_claim(struct run *run, struct slice key)
{
    uint32_t claim = claim_of_key(key);
    struct share *share = run_share(run, calls_find_owner(run->replica, claim_slot(claim)));
    bytes_put_u32(&share->claims, claim);
    run_name_key(run, share, key);
    return share;
}

void run_name_key(const struct run *run, struct share *share, struct slice key)
{
    enum { NAMES_BYTES_MAX = 256 };
    if ((run->form == RUN_LOCKED || run_is_lent(run)) &&
        buf_size(&share->names) + key.size <= NAMES_BYTES_MAX) {
        bytes_put_slice(&share->names, key);
    }
}

void run_note_write(const struct run *run, const struct share *share)
{
    struct forwarding *forwarding = run->session->forwarding;
    enum call_outcome outcome = share->answer->outcome;
    if (run->is_read || (outcome != CALL_DONE && outcome != CALL_REPEATED) ||
        share->answer->index == 0) {
        return;
    }
    if (forwarding->write_indexes == NULL) {
        forwarding->write_indexes = mem_alloc_zeroed(LIMIT_SHARDS, sizeof(uint64_t));
    }
    forwarding->write_indexes[share->shard] = share->answer->index;
}

/* ---- Steps and pieces ---- */

uint32_t run_item_end(const struct run *run, uint32_t position)
{
    const size_t item = run_step_at(run, position)->item;
    while (position < run_steps_count(run) && run_step_at(run, position)->item == item) {
        position++;
    }
    return position;
}

struct step *run_add_step(struct run *run, enum merge merge)
{
    const struct step step = {.item = run->planning.item,
                              .merge = merge,
                              .protocol = run->planning.protocol,
                              .tape_at = buf_size(&run->tape)};
    buf_append(&run->steps, &step, sizeof(step));
    return run_step_at(run, run_steps_count(run) - 1);
}

void run_add_local_step(struct run *run, struct slice reply)
{
    run_add_step(run, MERGE_LOCAL)->tape_size = reply.size;
    buf_append_slice(&run->tape, reply);
}

void run_note_piece(struct run *run, struct share *share)
{
    share->count++;
    buf_append_byte(&run->tape, (uint8_t)(run->positions[share->shard] - 1));
    run_step_at(run, run_steps_count(run) - 1)->tape_size++;
}

void run_put_piece(const struct run *run, struct buf *out, const struct piece *piece)
{
    const struct command_arguments *like = piece->like;
    struct command_tail tail = {.user = SLICE_LITERAL("")};
    if (run->planning.wraps) {
        tail.user = slice_of(NULL, 0); /* the EXEC around it names the user */
    } else if (run->planning.needs_user) {
        tail.user = login_given(run->session);
    }
    const uint32_t bits =
        (like->is_redis_7_0 ? BATCH_IS_REDIS_7_0 : 0) |
        (run_locks_own_shard(run) && !run->planning.wraps ? BATCH_IS_FOR_SHARD : 0);
    batch_put_command_with(out, like->database | bits, piece->words, piece->count, &tail);
}

void run_add_piece(struct run *run, struct share *share, const struct piece *piece)
{
    if (share->protocol !=
        run->planning.protocol) { /* the shard follows this HELLO without a reply */
        const struct slice hello[] = {SLICE_LITERAL("hello"), run->planning.protocol == REPLY_RESP3
                                                                  ? SLICE_LITERAL("3")
                                                                  : SLICE_LITERAL("2")};
        run_put_piece(run, &share->commands, &(struct piece){piece->like, hello, 2});
        share->protocol = run->planning.protocol;
    }
    run_put_piece(run, &share->commands, piece);
    run_note_piece(run, share);
}

struct slice *run_words(const struct run *run, size_t count)
{
    struct buf *words = &run->session->executor->forwarder->words;
    buf_clear_and_shrink(words, FORWARD_KEEP_BYTES);
    return (struct slice *)(void *)buf_reserve(words, count * sizeof(struct slice));
}

struct reply run_begin_reply(struct run *run)
{
    buf_clear(&run->reply);
    run->has_reply = true;
    return (struct reply){.out = &run->reply, .protocol = run->session->reply.protocol};
}
