/* call_links.c -- the origin's side: sends calls to one node of each shard until they are answered.
 *
 * A link prefers the shard's leader. If its node is silent, the link is down: it sends heartbeats
 * to one node after the other, and holds new calls back, so that they provably fail. Once a node
 * answers, the link sends that node all its open calls. The echo of a heartbeat may report that
 * a call is still running, which extends the wait for its answer.
 */
#include "replica/call/calls_internal.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/min_max.h"

enum {
    TICK_MS = 50, /* for heartbeats and deadlines */
    SILENT_MS = 400,
    DOWN_SILENT_MS = 150, /* for each node that is tried, on top of earlier tries */
    RESEND_MS = 300,
    RESEND_MS_MAX = 2000,
    WANTED_MS = 1000,
    INCARNATION_SPREAD = 1 << 20,
};

struct open_call {
    struct list link; /* among the unsent, or the answered */
    struct call_link *to;
    void *owner;
    uint64_t number;
    uint32_t target; /* of the link, when the call was opened */
    bool is_read;
    bool is_unheard;
    bool is_awaited; /* calls_send has had it, and there is no answer yet */
    bool is_answered;
    bool is_lost; /* a node has answered so, and the others were asked */
    uint32_t sendings;
    uint64_t reported_number; /* by which a progress report names it */
    uint64_t first_deadline_ms;
    uint64_t deadline_ms;
    uint64_t resend_ms;
    struct buf bytes; /* the call, and later its answer */
    struct call_answer answer;
};

/* Calls by their numbers. */
struct window {
    uint64_t first;
    struct buf calls; /* pointers; NULL for one that is closed, which the first never is */
};

struct call_link {
    uint32_t shard;
    uint32_t target;
    struct window windows[2]; /* by is_read */
    struct list unsent;
    bool must_send;
    bool is_down;
    uint32_t tries;                    /* of nodes, since it went down */
    char address[LIMIT_ADDRESS_BYTES]; /* "": this node, or none yet */
    uint64_t chosen_ms;
    uint64_t asked_ms;    /* of the first message since the last answer; 0: there is none */
    uint64_t asked_bytes; /* since then */
    uint64_t tick_ms;
    uint64_t wanted_ms; /* it stays active until then */
};

static uint64_t window_size(const struct window *window)
{
    return buf_size(&window->calls) / sizeof(struct open_call *);
}

static struct open_call **window_at(const struct window *window, uint64_t position)
{
    return (struct open_call **)(void *)(window->calls.bytes + window->calls.head) + position;
}

static struct call_link *link_of(struct replica *replica, uint32_t shard)
{
    struct calls *calls = replica->calls;
    if (calls->links[shard] == NULL) {
        struct call_link *link = mem_alloc_zeroed(1, sizeof(*link));
        link->shard = shard;
        link->target = call_map_target(replica, shard);
        link->windows[0].first = 1;
        link->windows[1].first = 1;
        list_init(&link->unsent);
        calls->links[shard] = link;
        calls->links_end = shard < calls->links_end ? calls->links_end : shard + 1;
    }
    return calls->links[shard];
}

static bool is_own(const struct replica *replica, const struct call_link *link)
{
    return link->shard == replica->shards->state.number;
}

static bool is_idle(const struct call_link *link)
{
    return window_size(&link->windows[0]) + window_size(&link->windows[1]) == 0;
}

static void retarget(struct call_link *link, uint32_t target)
{
    link->target = target;
    link->address[0] = '\0';
    link->is_down = false;
}

/* ---- Calls ---- */

struct open_call *calls_open(struct replica *replica, uint32_t shard, bool is_read, void *owner)
{
    struct call_link *link = link_of(replica, shard);
    /* Otherwise the first call to the successor of a removed shard would be given up. */
    if (is_idle(link) && link->target != call_map_target(replica, shard)) {
        retarget(link, call_map_target(replica, shard));
    }
    struct window *window = &link->windows[is_read];
    struct open_call *open = mem_alloc(sizeof(*open));
    *open = (struct open_call){.to = link,
                               .owner = owner,
                               .number = window->first + window_size(window),
                               .target = link->target,
                               .is_read = is_read};
    list_init(&open->link);
    buf_append(&window->calls, &open, sizeof(struct open_call *));
    return open;
}

uint64_t calls_number(const struct open_call *open)
{
    return open->number;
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
    open->first_deadline_ms = deadline_ms;
    open->deadline_ms = deadline_ms;
    list_push_back(&open->to->unsent, &open->link);
}

void calls_send(struct replica *replica, struct open_call *open, const struct call *call,
                uint64_t deadline_ms)
{
    queue_call(replica, open, call, deadline_ms);
    open->to->must_send = true;
    replica->has_new_requests = true;
}

void calls_send_unheard(struct replica *replica, uint32_t shard, const struct call *call,
                        bool is_lazy)
{
    struct open_call *open = calls_open(replica, shard, false, NULL);
    open->is_unheard = true;
    queue_call(replica, open, call, replica->now_ms + replica->options.request_timeout_ms);
    open->to->must_send |= !is_lazy;
    replica->has_new_requests = true;
}

const struct call_answer *calls_answer(const struct open_call *open)
{
    return open->is_answered ? &open->answer : NULL;
}

void calls_close(struct open_call *open)
{
    if (open == NULL) {
        return;
    }
    struct window *window = &open->to->windows[open->is_read];
    *window_at(window, open->number - window->first) = NULL;
    while (window_size(window) > 0 && *window_at(window, 0) == NULL) {
        buf_consume(&window->calls, sizeof(struct open_call *));
        window->first++;
    }
    list_remove(&open->link);
    buf_deinit(&open->bytes);
    mem_free(open);
}

void *calls_take_answered(struct replica *replica)
{
    struct list *link = list_pop_front(&replica->calls->answered);
    return link == NULL ? NULL : LIST_MEMBER(link, struct open_call, link)->owner;
}

static void note_answered(struct replica *replica, struct open_call *open)
{
    open->is_awaited = false;
    open->is_answered = true;
    list_remove(&open->link);
    if (open->is_unheard) {
        calls_close(open);
    } else if (open->owner != NULL) {
        list_push_back(&replica->calls->answered, &open->link);
        replica->calls->has_news = true;
    }
}

static void give_up(struct replica *replica, struct open_call *open)
{
    enum call_outcome outcome = open->sendings == 0 ? CALL_UNSENT : CALL_UNKNOWN;
    open->answer = (struct call_answer){.outcome = open->is_lost ? CALL_LOST : outcome};
    note_answered(replica, open);
}

static void queue_again(struct replica *replica, struct open_call *open)
{
    (void)replica;
    if (list_is_empty(&open->link)) {
        list_push_back(&open->to->unsent, &open->link);
        open->to->must_send = true;
    }
}

static void review(struct replica *replica, struct open_call *open)
{
    if (replica->now_ms >= open->deadline_ms) {
        give_up(replica, open);
    } else if (replica->now_ms >= open->resend_ms) {
        queue_again(replica, open);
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

/* ---- Sending ---- */

static struct buf *begin_message(struct replica *replica, const struct call_link *link)
{
    struct buf *message = &replica->calls->message;
    buf_clear_and_shrink(message, CALL_KEEP_BYTES);
    call_header_put(message, &(struct call_header){.origin = calls_origin(replica),
                                                   .target = link->target,
                                                   .mark = link->windows[0].first});
    return message;
}

static void send_message(struct replica *replica, struct call_link *link)
{
    struct slice body = buf_slice(&replica->calls->message);
    if (is_own(replica, link)) {
        call_serve_receive(replica, "", body);
        return;
    }
    shard_send_begin(replica, SHARD_MESSAGE_CALLS, link->shard, body);
    shard_send_to(replica, link->address);
    link->asked_ms = link->asked_ms == 0 ? replica->now_ms : link->asked_ms;
    link->asked_bytes += body.size;
}

static void send_calls(struct replica *replica, struct call_link *link)
{
    while (!list_is_empty(&link->unsent)) {
        struct buf *message = begin_message(replica, link);
        while (!list_is_empty(&link->unsent) && buf_size(message) < CALL_MESSAGE_BYTES_SOFT) {
            struct open_call *open =
                LIST_MEMBER(list_pop_front(&link->unsent), struct open_call, link);
            open->sendings++;
            open->resend_ms = replica->now_ms + buf_size(&open->bytes) / CALL_BYTES_A_MS +
                              min_u64((uint64_t)RESEND_MS * open->sendings, RESEND_MS_MAX);
            bytes_put_slice(message, buf_slice(&open->bytes));
        }
        replica->calls->has_news |= is_own(replica, link);
        send_message(replica, link);
    }
    link->must_send = false;
}

static void choose(struct replica *replica, struct call_link *link, const char *address)
{
    (void)snprintf(link->address, sizeof(link->address), "%s", address);
    link->chosen_ms = replica->now_ms;
    link->asked_ms = 0;
    link->asked_bytes = 0;
    visit_awaited(replica, link, queue_again);
}

static void choose_next(struct replica *replica, struct call_link *link)
{
    const struct shard_roster *roster = shards_roster(replica, link->shard);
    uint32_t next = 0;
    for (uint32_t i = 0; i < roster->count; i++) {
        next = strcmp(roster->nodes[i].raft_address, link->address) == 0 ? i + 1 : next;
    }
    choose(replica, link,
           roster->count == 0 ? "" : roster->nodes[next % roster->count].raft_address);
}

/* Goes to the leader whenever that has reported since the last choice. */
static void follow_leader(struct replica *replica, struct call_link *link)
{
    const struct shard_status *status = shards_status(replica, link->shard);
    uint64_t heard_ms = replica->shards->contacts[link->shard].heard_ms;
    bool is_news = status != NULL && heard_ms > link->chosen_ms;
    for (uint32_t i = 0; is_news && i < status->roster.count; i++) {
        const struct shard_node *node = &status->roster.nodes[i];
        if (node->id == status->leader && strcmp(node->raft_address, link->address) != 0) {
            choose(replica, link, node->raft_address);
            link->tick_ms = 0;
        }
    }
    link->chosen_ms = is_news ? heard_ms : link->chosen_ms;
    if (link->address[0] == '\0') {
        choose_next(replica, link);
    }
}

static void tick(struct replica *replica, struct call_link *link)
{
    uint64_t patience_ms = link->is_down
                               ? min_u64((uint64_t)DOWN_SILENT_MS * link->tries, SILENT_MS)
                               : SILENT_MS + link->asked_bytes / CALL_BYTES_A_MS;
    if (link->asked_ms != 0 && replica->now_ms - link->asked_ms > patience_ms) {
        link->is_down = true;
        link->tries++;
        choose_next(replica, link);
    }
    visit_awaited(replica, link, review);
    link->must_send = true;
    link->tick_ms = replica->now_ms + TICK_MS;
    (void)begin_message(replica, link);
    send_message(replica, link);
}

static void take_turn(struct replica *replica, struct call_link *link)
{
    uint32_t target = call_map_target(replica, link->shard);
    if (target != link->target || target == 0) {
        /* Another shard may get this number, and must not run what its predecessor has. */
        visit_awaited(replica, link, give_up);
        retarget(link, target);
        return;
    }
    if (is_own(replica, link)) {
        bool was_down = link->is_down;
        link->is_down = !call_serve_is_ready(replica);
        if (was_down && !link->is_down) {
            visit_awaited(replica, link, queue_again);
        }
    } else {
        follow_leader(replica, link);
    }
    if (replica->now_ms >= link->tick_ms) {
        tick(replica, link);
    }
    if (link->must_send && !link->is_down) {
        send_calls(replica, link);
    }
    replica->calls->due_ms = min_u64(replica->calls->due_ms, link->tick_ms);
}

void call_links_turn(struct replica *replica)
{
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

bool calls_can_reach(struct replica *replica, uint32_t shard)
{
    struct call_link *link = link_of(replica, shard);
    if (is_own(replica, link)) {
        return call_serve_is_ready(replica);
    }
    link->wanted_ms = link->is_down ? replica->now_ms + WANTED_MS : link->wanted_ms;
    return !link->is_down;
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
    open->deadline_ms = min_u64(open->deadline_ms, replica->now_ms + RESEND_MS);
}

static void take_progress(struct replica *replica, const struct window *window,
                          const struct call_answer *report)
{
    uint64_t now_ms = replica->now_ms;
    for (uint64_t i = 0; i < window_size(window); i++) {
        struct open_call *open = *window_at(window, i);
        if (open == NULL || !open->is_awaited || open->reported_number != report->index) {
            continue;
        }
        /* Each copy of a read runs again, so late ones could extend the wait without end. */
        if (!open->is_read ||
            minus_u64(now_ms, report->took_us / 1000) <= open->first_deadline_ms) {
            open->deadline_ms =
                max_u64(open->deadline_ms, now_ms + replica->options.request_timeout_ms);
            open->resend_ms = max_u64(open->resend_ms, now_ms + RESEND_MS);
        }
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
        take_progress(replica, window, &answer);
        return;
    }
    uint64_t position = answer.number - window->first;
    struct open_call *open = position < window_size(window) ? *window_at(window, position) : NULL;
    if (open == NULL || !open->is_awaited) {
        return;
    }
    if (answer.outcome == CALL_LOST) {
        if (!open->is_lost) {
            ask_all_nodes(replica, open);
        }
        return;
    }
    if (answer.outcome == CALL_MOVED) {
        call_map_correct(replica, &answer);
    }
    buf_clear(&open->bytes);
    buf_append_slice(&open->bytes, bytes);
    bool is_same = call_answer_decode(buf_slice(&open->bytes), &open->answer);
    ASSERT(is_same);
    note_answered(replica, open);
}

/* This node has started with a clock that was behind, after it had lost its disk. */
static void begin_incarnation(struct replica *replica, uint64_t known)
{
    struct calls *calls = replica->calls;
    calls->incarnation = known + 1 + prng_below(&replica->prng, INCARNATION_SPREAD);
    for (uint32_t shard = 0; shard < calls->links_end; shard++) {
        if (calls->links[shard] != NULL) {
            visit_awaited(replica, calls->links[shard], give_up);
        }
    }
}

void call_links_receive(struct replica *replica, uint32_t shard, const char *address,
                        struct slice body)
{
    struct call_link *link = replica->calls->links[shard];
    struct bytes_reader reader = bytes_reader_of(body);
    const struct call_origin origin = calls_origin(replica);
    struct call_header header;
    call_header_get(&reader, &header);
    if (reader.bad || link == NULL || header.target != link->target ||
        !call_origin_equals(&header.origin, &origin)) {
        return;
    }
    if (header.mark > origin.incarnation) {
        begin_incarnation(replica, header.mark);
        return;
    }
    while (bytes_left(&reader) > 0 && !reader.bad) {
        take_answer(replica, link, bytes_get_slice(&reader));
    }
    if (link->is_down && !is_own(replica, link)) {
        link->is_down = false;
        link->tries = 0;
        choose(replica, link, address);
    } else if (strcmp(address, link->address) == 0) {
        link->asked_ms = 0;
        link->asked_bytes = 0;
    }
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
        mem_free(link);
    }
}
