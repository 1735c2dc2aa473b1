/* call_links.c -- the origin's open calls, their answers and their deadlines. */
#include "replica/call/call_link.h"

#include "base/assert.h"
#include "base/mem.h"
#include "base/min_max.h"

enum { ASK_ALL_MS = 300, INCARNATION_SPREAD = 1 << 20 };
enum { SPARES_MAX = 128, SPARE_BYTES_MAX = 512 };

static uint64_t window_size(const struct window *window)
{
    return buf_size(&window->calls) / sizeof(struct open_call *);
}

static struct open_call **window_at(const struct window *window, uint64_t position)
{
    return (struct open_call **)(void *)(window->calls.bytes + window->calls.head) + position;
}

struct call_link *call_link_of(struct replica *replica, uint32_t shard)
{
    struct calls *calls = replica->calls;
    if (calls->links[shard] == NULL) {
        struct call_link *link = mem_alloc_zeroed(1, sizeof(*link));
        link->shard = shard;
        link->target = call_map_target(replica, shard);
        link->windows[0].first = 1;
        link->windows[1].first = 1;
        list_init(&link->spares);
        list_init(&link->held);
        list_init(&link->urgent);
        list_init(&link->doubted);
        calls->links[shard] = link;
        calls->links_end = shard < calls->links_end ? calls->links_end : shard + 1;
    }
    return calls->links[shard];
}

static bool is_idle(const struct call_link *link)
{
    return window_size(&link->windows[0]) + window_size(&link->windows[1]) == 0;
}

static void retarget(struct call_link *link, uint32_t target)
{
    link->target = target;
    link->address[0] = '\0';
    link->node = (struct called_node){.flow = FLOW_UNKNOWN};
    link->is_down = false;
    link->offset_ms = 0;
    link->knows_incarnation = false;
}

/* ---- Calls ---- */

struct open_call *calls_open(struct replica *replica, uint32_t shard, bool is_read, void *owner)
{
    struct call_link *link = call_link_of(replica, shard);
    /* Otherwise the first call to the successor of a removed shard would be given up. */
    if (is_idle(link) && link->target != call_map_target(replica, shard)) {
        retarget(link, call_map_target(replica, shard));
    }
    struct window *window = &link->windows[is_read];
    struct list *spare = list_pop_front(&link->spares);
    struct open_call *open = spare == NULL ? mem_alloc_zeroed(1, sizeof(*open))
                                           : LIST_MEMBER(spare, struct open_call, link);
    link->spares_count -= spare != NULL;
    *open = (struct open_call){.to = link,
                               .bytes = open->bytes,
                               .owner = owner,
                               .number = window->first + window_size(window),
                               .target = link->target,
                               .replaced = shards_replacement(replica, shard).generation,
                               .is_read = is_read};
    list_init(&open->link);
    buf_append(&window->calls, &open, sizeof(struct open_call *));
    return open;
}

struct open_call *calls_open_decision(struct replica *replica, uint32_t home, bool locks_home,
                                      void *owner)
{
    struct open_call *open = calls_open(replica, home, false, owner);
    open->is_decision = true;
    if (!locks_home) {
        open->probe = calls_open(replica, home, true, NULL);
        calls_send(replica, open->probe, &(struct call){.kind = CALL_READ}, CALLS_NO_DEADLINE);
    }
    return open;
}

uint64_t calls_number(const struct open_call *open)
{
    return open->number;
}

uint32_t calls_shard(const struct open_call *open)
{
    return open->to->shard;
}

uint64_t calls_replacement(const struct open_call *open)
{
    return open->replaced;
}

bool calls_is_shard_gone(const struct replica *replica, const struct open_call *open)
{
    return open->target != call_map_target(replica, open->to->shard);
}

static void queue_call(struct replica *replica, struct open_call *open, const struct call *call,
                       uint64_t deadline_ms)
{
    struct call numbered = *call;
    ASSERT(!open->is_awaited && !open->is_answered && open->is_read == (call->kind == CALL_READ));
    numbered.number = open->number;
    numbered.catalog = replica->shards->catalog->version;
    call_encode(&numbered, &open->bytes);
    open->is_awaited = true;
    const struct call_origin origin = calls_origin(replica);
    bool is_own_finish = call->kind == CALL_FINISH && call_origin_equals(&call->subject, &origin);
    open->reported_number = is_own_finish ? call->lock : open->number;
    open->held_lock = (call->flags & CALL_HOLDS_LOCK) != 0 ? call->lock : 0;
    open->first_deadline_ms = deadline_ms;
    open->deadline_ms = deadline_ms;
    open->queued_ms = replica->now_ms;
    open->budget_ms = minus_u64(deadline_ms, replica->now_ms);
    call_send_queue(replica, open, call);
}

void calls_send(struct replica *replica, struct open_call *open, const struct call *call,
                uint64_t deadline_ms)
{
    queue_call(replica, open, call, deadline_ms);
    open->to->must_send = true;
    replica->has_new_requests = true;
}

void calls_resume(struct replica *replica, struct open_call *open)
{
    struct buf sent = open->bytes;
    struct call call;
    bool is_call = call_decode(buf_slice(&sent), &call);
    ASSERT(is_call && open->answer.outcome == CALL_UNKNOWN);
    list_remove(&open->link);
    open->bytes = (struct buf){0};
    open->is_answered = false;
    open->owner = NULL;
    calls_send(replica, open, &call, CALLS_NO_DEADLINE);
    buf_deinit(&sent);
}

void calls_send_unheard(struct replica *replica, uint32_t shard, const struct call *call,
                        bool is_lazy)
{
    struct open_call *open = calls_open(replica, shard, call->kind == CALL_READ, NULL);
    open->is_unheard = true;
    queue_call(replica, open, call, replica->now_ms + replica->options.request_timeout_ms);
    open->to->must_send |= !is_lazy;
    replica->has_new_requests = true;
}

void calls_give_up_when_down(struct open_call *open)
{
    open->is_impatient = true;
}

const struct call_answer *calls_answer(const struct open_call *open)
{
    return open != NULL && open->is_answered ? &open->answer : NULL;
}

struct clock_offset calls_clock_offset(const struct open_call *open)
{
    return open->offset;
}

void calls_drop_replies(struct open_call *open)
{
    struct buf trace = {0};
    buf_append_slice(&trace, open->answer.trace);
    buf_deinit(&open->bytes);
    open->bytes = trace;
    open->answer = (struct call_answer){.outcome = open->answer.outcome,
                                        .token = open->answer.token,
                                        .whole_size = open->answer.whole_size,
                                        .trace = buf_slice(&trace)};
}

bool calls_is_taken(const struct open_call *open)
{
    return open->is_answered && list_is_empty(&open->link);
}

static void free_call(struct open_call *open)
{
    buf_deinit(&open->bytes);
    mem_free(open);
}

static void close_call(struct open_call *open)
{
    struct window *window = &open->to->windows[open->is_read];
    ASSERT(open->number - window->first < window_size(window));
    *window_at(window, open->number - window->first) = NULL;
    while (window_size(window) > 0 && *window_at(window, 0) == NULL) {
        buf_consume(&window->calls, sizeof(struct open_call *));
        window->first++;
    }
    call_send_end(open);
    if (open->to->spares_count == SPARES_MAX) {
        free_call(open);
        return;
    }
    buf_clear_and_shrink(&open->bytes, SPARE_BYTES_MAX);
    open->to->spares_count++;
    list_push_back(open->to->spares.next, &open->link); /* first, while it is in the caches */
}

struct open_call *calls_share(struct open_call *open)
{
    ASSERT(open->is_answered);
    list_remove(&open->link);
    open->sharers++;
    return open;
}

void calls_close(struct open_call *open)
{
    if (open == NULL) {
        return;
    }
    if (open->sharers > 0) {
        open->sharers--;
        return;
    }
    if (open->probe != NULL) {
        close_call(open->probe);
    }
    close_call(open);
}

void *calls_take_answered(struct replica *replica, uint64_t *excused_ms)
{
    struct list *link = list_pop_front(&replica->calls->answered);
    if (link == NULL) {
        return NULL;
    }
    const struct open_call *open = LIST_MEMBER(link, struct open_call, link);
    *excused_ms = open->excused_ms;
    return open->owner;
}

static void note_answered(struct replica *replica, struct open_call *open)
{
    open->is_awaited = false;
    open->is_answered = true;
    open->excused_ms =
        min_u64(open->excused_ms + open->to->lag_ms, replica->now_ms - open->queued_ms);
    call_send_complete(replica, open);
    if (open->is_unheard) {
        open->to->is_probing &= !open->is_read;
        calls_close(open);
    } else if (open->owner != NULL) {
        list_push_back(&replica->calls->answered, &open->link);
        replica->calls->has_news = true;
    } else if (open->is_read) {
        replica_signal(replica, SIGNAL_SHARD_REPLY);
        replica->calls->has_news = true;
    }
}

static void give_up(struct replica *replica, struct open_call *open)
{
    enum call_outcome outcome = open->sendings == 0 ? CALL_UNSENT : CALL_UNKNOWN;
    open->answer = (struct call_answer){.outcome = open->is_lost ? CALL_LOST : outcome};
    note_answered(replica, open);
}

/* Time that a call spends on a busy link does not count towards its deadline. */
static void review(struct replica *replica, struct open_call *open)
{
    const struct call_link *link = open->to;
    uint64_t now_ms = replica->now_ms;
    uint64_t lag_ms = open->is_lost ? shard_lag_ms(replica, link->shard, NULL) : link->lag_ms;
    uint64_t before_ms = open->deadline_ms;
    bool is_holder_delayed = open->is_lock && link->node.is_delayed && !link->is_down;
    if (!open->is_lost && call_send_is_advancing(open)) {
        open->deadline_ms = max_u64(open->deadline_ms, now_ms + open->budget_ms);
        open->first_deadline_ms = max_u64(open->first_deadline_ms, now_ms + open->budget_ms);
    } else if ((lag_ms > 0 && !call_send_is_delivered(open)) || is_holder_delayed) {
        open->deadline_ms += now_ms - max_u64(link->reviewed_ms, open->queued_ms);
    }
    open->excused_ms += open->deadline_ms - before_ms;
    if (lag_ms > 0 && now_ms < open->deadline_ms + lag_ms) {
        open->spared_ms = now_ms + min_u64(lag_ms, SHARD_LINK_SILENT_MS);
    }
    const bool is_hopeless = open->is_impatient && link->is_down &&
                             now_ms - max_u64(open->queued_ms, link->up_ms) >= CALL_PATIENCE_MS &&
                             (open->is_lock || open->is_read || open->sendings == 0);
    if (is_hopeless || call_send_is_withheld(replica, open) ||
        now_ms >= max_u64(open->deadline_ms, open->spared_ms)) {
        give_up(replica, open);
    } else {
        call_send_review(replica, open);
    }
}

/* The visitor may close the call. */
static void visit_awaited(struct replica *replica, struct call_link *link,
                          void (*visit)(struct replica *replica, struct open_call *open))
{
    for (uint32_t i = 0; i < 2; i++) {
        const struct window *window = &link->windows[i];
        for (uint64_t number = window->first; number < window->first + window_size(window);
             number = max_u64(number + 1, window->first)) {
            struct open_call *open = *window_at(window, number - window->first);
            if (open != NULL && open->is_awaited) {
                visit(replica, open);
            }
        }
    }
}

/* ---- Turns ---- */

static void take_turn(struct replica *replica, struct call_link *link)
{
    uint32_t target = call_map_target(replica, link->shard);
    if (call_link_is_own(replica, link) && replica->shards->state.standing == SHARD_REMOVED) {
        target = link->target; /* its log still answers the calls that are under way */
    }
    if (target != link->target || target == 0) {
        /* Another shard may get this number, and must not run what its predecessor has. */
        visit_awaited(replica, link, give_up);
        retarget(link, target);
        return;
    }
    if (!link->knows_incarnation && !link->is_probing && !list_is_empty(&link->held)) {
        link->is_probing = true;
        calls_send_unheard(replica, link->shard, &(struct call){.kind = CALL_READ}, false);
    }
    link->up_ms = link->is_down ? link->up_ms : replica->now_ms;
    call_send_choose_node(replica, link);
    if (replica->now_ms >= link->tick_ms || link->has_loss) {
        visit_awaited(replica, link, review);
        call_send_heartbeat(replica, link);
    }
    call_send_calls(replica, link);
    replica->calls->due_ms = min_u64(replica->calls->due_ms, link->tick_ms);
}

/* Calls to other shards may have taken effect already, so they get time to end. */
static void renew_incarnation(struct replica *replica)
{
    struct calls *calls = replica->calls;
    for (uint32_t shard = 0; shard < calls->links_end; shard++) {
        if (calls->links[shard] != NULL && !is_idle(calls->links[shard]) &&
            replica->now_ms < calls->renew_ms) {
            return;
        }
    }
    calls->incarnation =
        calls->earlier_incarnation + 1 + prng_below(&replica->prng, INCARNATION_SPREAD);
    calls->earlier_incarnation = 0;
    for (uint32_t shard = 0; shard < calls->links_end; shard++) {
        if (calls->links[shard] != NULL) {
            visit_awaited(replica, calls->links[shard], give_up);
        }
    }
}

void call_links_turn(struct replica *replica)
{
    if (calls_is_renewing(replica)) {
        renew_incarnation(replica);
    }
    for (uint32_t shard = 0; shard < replica->calls->links_end; shard++) {
        struct call_link *link = replica->calls->links[shard];
        if (link == NULL) {
            continue;
        }
        if (!is_idle(link) || replica->now_ms < link->wanted_ms) {
            take_turn(replica, link);
        } else {
            link->asked_ms = 0; /* no heartbeat follows, so silence would prove nothing */
        }
    }
}

/* ---- Answers ---- */

/* Another node of the shard may still have the answer. */
static void ask_all_nodes(struct replica *replica, struct open_call *open)
{
    struct buf *message = call_scratch(replica);
    call_header_put(message, &(struct call_header){.origin = calls_origin(replica),
                                                   .target = open->to->target});
    bytes_put_slice(message, buf_slice(&open->bytes));
    shard_send_begin(replica, SHARD_MESSAGE_CALLS, open->to->shard, buf_slice(message));
    shard_send_to_nodes(replica, open->to->shard);
    open->is_lost = true;
    open->deadline_ms = min_u64(open->deadline_ms, replica->now_ms + ASK_ALL_MS);
}

static void take_progress(struct replica *replica, const struct window *window,
                          const struct call_answer *report)
{
    for (uint64_t i = 0; i < window_size(window); i++) {
        struct open_call *open = *window_at(window, i);
        if (open != NULL && open->is_awaited) {
            call_send_note_progress(replica, open, report);
        }
    }
}

/* The shard has read its clock between the sending and the answer. A slow answer says little, so
 * earlier ones narrow it down unless they contradict it. Only a lock has the leader's own clock. */
static void note_clock(const struct replica *replica, struct open_call *open)
{
    enum { DRIFT_DIVISOR = 1000 };
    struct call_link *link = open->to;
    const int64_t clock_ms = (int64_t)min_u64((uint64_t)open->answer.clock_ms, INT64_MAX / 2);
    const int64_t drift_ms = (int64_t)(replica->now_ms - link->offset_ms) / DRIFT_DIVISOR + 1;
    const struct clock_offset known = {link->offset.least_ms - drift_ms,
                                       link->offset.most_ms + drift_ms};
    struct clock_offset *offset = &open->offset;
    *offset = (struct clock_offset){clock_ms - (int64_t)replica->now_ms,
                                    clock_ms - (int64_t)open->queued_ms};
    if (link->offset_ms != 0 && known.least_ms <= offset->most_ms &&
        known.most_ms >= offset->least_ms) {
        offset->least_ms = known.least_ms > offset->least_ms ? known.least_ms : offset->least_ms;
        offset->most_ms = known.most_ms < offset->most_ms ? known.most_ms : offset->most_ms;
    }
    if (open->is_lock) {
        link->offset = *offset;
        link->offset_ms = replica->now_ms;
    }
}

static void take_answer(struct replica *replica, struct call_link *link, struct slice bytes)
{
    struct call_answer answer;
    if (!call_answer_decode(bytes, &answer)) {
        return;
    }
    const struct window *window = &link->windows[answer.is_read];
    if (answer.number == CALL_NUMBER_PROGRESS) {
        take_progress(replica, &link->windows[0], &answer);
        take_progress(replica, &link->windows[1], &answer);
        return;
    }
    uint64_t *lowest = &link->lowest_answered[answer.is_read];
    /* A piece can overtake all reads that wait for a busy link. */
    uint64_t place =
        answer.is_read && answer.whole_size != 0 && link->lag_ms > 0 ? 1 : answer.number;
    *lowest = *lowest == 0 ? place : min_u64(*lowest, place);
    uint64_t position = answer.number - window->first;
    struct open_call *open = position < window_size(window) ? *window_at(window, position) : NULL;
    link->answered_bytes += bytes.size + (open == NULL ? 0 : open->window_bytes);
    if (open == NULL || !open->is_awaited) {
        return;
    }
    if (answer.outcome == CALL_LOST) {
        if (!open->is_lost) {
            ask_all_nodes(replica, open);
        }
        return;
    }
    if (answer.is_read && !link->knows_incarnation) {
        link->knows_incarnation = replica->has_new_requests = true;
    }
    if (answer.outcome == CALL_MOVED) {
        call_map_correct(replica, &answer);
    }
    buf_clear(&open->bytes);
    buf_append_slice(&open->bytes, bytes);
    bool is_same = call_answer_decode(buf_slice(&open->bytes), &open->answer);
    ASSERT(is_same);
    if (answer.clock_ms != 0) {
        note_clock(replica, open);
    }
    note_answered(replica, open);
}

/* This node has lost its disk or got an older one, and its clock has not made up for that. */
static void note_outdated(struct replica *replica, struct call_link *link, uint64_t incarnation)
{
    struct calls *calls = replica->calls;
    calls->renew_ms =
        calls_is_renewing(replica) ? calls->renew_ms : replica->now_ms + CALL_PATIENCE_MS;
    calls->earlier_incarnation = max_u64(calls->earlier_incarnation, incarnation);
    link->knows_incarnation = false;
    visit_awaited(replica, link, give_up);
    replica->has_new_requests = true;
}

void call_links_receive(struct replica *replica, const struct shard_message *message)
{
    struct call_link *link = replica->calls->links[message->from];
    struct bytes_reader reader = bytes_reader_of(message->body);
    const struct call_origin origin = calls_origin(replica);
    struct call_header header;
    call_header_get(&reader, &header);
    if (reader.bad || link == NULL || header.target != link->target ||
        !call_origin_equals(&header.origin, &origin)) {
        return;
    }
    if (header.mark > origin.incarnation) {
        note_outdated(replica, link, header.mark);
        return;
    }
    call_send_note_answers(replica, link, message, bytes_left(&reader) > 0);
    while (bytes_left(&reader) > 0 && !reader.bad) {
        take_answer(replica, link, bytes_get_slice(&reader));
    }
    call_send_end_doubts(replica, link);
}

void call_links_destroy(struct replica *replica)
{
    for (uint32_t shard = 0; shard < replica->calls->links_end; shard++) {
        struct call_link *link = replica->calls->links[shard];
        for (uint32_t i = 0; link != NULL && i < 2; i++) {
            while (window_size(&link->windows[i]) > 0) {
                calls_close(*window_at(&link->windows[i], 0));
            }
            buf_deinit(&link->windows[i].calls);
        }
        for (struct list *spare; link != NULL && (spare = list_pop_front(&link->spares)) != NULL;) {
            free_call(LIST_MEMBER(spare, struct open_call, link));
        }
        mem_free(link);
    }
}
