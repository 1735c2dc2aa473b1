/* call_send.c -- decides when an origin sends its calls, and to which node of their shard.
 *
 * A link prefers the shard's leader. If its node is silent, the link is down: it sends heartbeats
 * to one node after the other, and holds new calls back, so that they provably fail. The first
 * node that answers gets all open calls.
 *
 * New calls wait while CALL_WINDOW_BYTES are unanswered. Messages are numbered and acknowledged
 * (struct shard_flow), and a call is sent again after a gap or a change of the node or its leader.
 * A node may also drop a call that it has received, so a timer with backoff remains for those.
 */
#include "replica/call/call_link.h"

#include <stdio.h>

#include "base/mem_reclaim.h"
#include "base/min_max.h"

enum {
    TICK_MS = 50,         /* for heartbeats and deadlines */
    DOWN_SILENT_MS = 150, /* for each node that is tried, on top of earlier tries */
    DOUBT_MS = 2 * TICK_MS,
    RESEND_MS = 300,
    RESEND_DOUBLINGS_MAX = 3,
    ROUND_TRIP_MS_MAX = 2000,
    IDLE_LINK_MS = 1000,
    SLOW_COMMIT_MS = 100,
    DELAY_KEPT_MS = 10 * TICK_MS,
    LOADED_MS = 1000, /* how long a slow commit is reported */
    /* After this many bytes of answers, the acknowledgement does not wait for a heartbeat. */
    ACKNOWLEDGE_BYTES = CALL_WINDOW_BYTES / 8,
    /* Fewer answered bytes are no sign of a full window, and extend no deadline. */
    PROGRESS_BYTES = CALL_WINDOW_BYTES / 16,
    SMALL_CALL_BYTES = 1024,
};

/* ---- One call ---- */

/* The home's own answers count, because this node may have missed its report of the stall. */
bool call_send_is_withheld(const struct replica *replica, const struct open_call *open)
{
    return open->is_decision && open->sendings == 0 && open->to->node.is_stalled &&
           replica->now_ms - open->to->heard_ms <= DOUBT_MS;
}

static bool is_doubted(const struct replica *replica, const struct open_call *open)
{
    const struct open_call *probe = open->probe;
    const bool lacks_proof =
        probe != NULL && (!probe->is_answered || probe->answer.outcome == CALL_UNSENT ||
                          probe->answer.outcome == CALL_UNKNOWN);
    return lacks_proof || call_send_is_withheld(replica, open) ||
           (open->is_decision && !call_link_is_own(replica, open->to) &&
            replica->now_ms - open->to->heard_ms > DOUBT_MS);
}

static bool is_link_full(const struct call_link *link)
{
    return link->knows_incarnation && link->unanswered_bytes >= CALL_WINDOW_BYTES;
}

/* One large write can fill the window for seconds, and must not stop other clients. */
static bool passes_full_window(const struct open_call *open, const struct call *call)
{
    return is_link_full(open->to) && buf_size(&open->bytes) <= SMALL_CALL_BYTES &&
           (open->is_read || call->kind == CALL_RUN);
}

void call_send_queue(struct replica *replica, struct open_call *open, const struct call *call)
{
    /* Decisions and the calls after them must pass a full window, so that locks always end. */
    const bool is_decision = open->is_decision || (call->flags & CALL_HOLDS_LOCK) != 0;
    open->is_lock = call->kind == CALL_LOCK;
    open->queues = (call->flags & CALL_QUEUES) != 0;
    open->is_plain_read = open->is_read && (call->flags & CALL_SEARCHES) == 0;
    bool is_held = (open->is_read && !call_is_probe(call)) || open->is_lock ||
                   (call->kind == CALL_RUN && !is_decision) || call->kind == CALL_STEP;
    is_held = is_held && !passes_full_window(open, call);
    struct call_link *link = open->to;
    list_push_back(is_doubted(replica, open) ? &link->doubted
                   : is_held                 ? &link->held
                                             : &link->urgent,
                   &open->link);
}

void call_send_end_doubts(struct replica *replica, struct call_link *link)
{
    for (struct list *next = link->doubted.next; next != &link->doubted;) {
        struct open_call *open = LIST_MEMBER(next, struct open_call, link);
        next = next->next;
        if (!is_doubted(replica, open)) {
            list_remove(&open->link);
            list_push_back(&link->urgent, &open->link);
            link->must_send = replica->has_new_requests = true;
        }
    }
}

static void leave_window(struct open_call *open)
{
    open->to->unanswered_bytes -= open->window_bytes;
    open->window_bytes = 0;
}

void call_send_complete(struct replica *replica, struct open_call *open)
{
    call_send_end(open);
    if (!open->is_read && !open->is_unheard && open->answer.outcome == CALL_DONE &&
        replica->now_ms - open->queued_ms >= SLOW_COMMIT_MS + open->to->round_trip_ms) {
        replica->calls->delayed_ms = replica->now_ms + LOADED_MS;
    }
}

void call_send_end(struct open_call *open)
{
    list_remove(&open->link);
    leave_window(open);
}

bool call_send_is_delivered(const struct open_call *open)
{
    const struct called_node *node = &open->to->node;
    return open->sendings > 0 && (node->flow == FLOW_ABSENT || open->message <= node->delivered);
}

bool call_send_is_advancing(const struct open_call *open)
{
    const uint64_t *lowest = open->to->lowest_answered;
    if (open->to->answered_bytes < PROGRESS_BYTES && open->to->node.flow != FLOW_ABSENT) {
        return false;
    }
    if (open->sendings == 0) {
        return lowest[0] != 0 || lowest[1] != 0;
    }
    /* A node serves calls in order, so an answer to an earlier call counts as progress. */
    return lowest[open->is_read] != 0 && lowest[open->is_read] < open->number;
}

/* A smaller delay replaces the recorded one before it expires, so a busy link never reports 0. */
static void note_write_delay(const struct replica *replica, const struct open_call *open)
{
    struct call_link *link = open->to;
    const uint64_t delay_ms = replica->now_ms - open->queued_ms;
    if (!open->is_read && !open->queues && !open->is_unheard &&
        (delay_ms >= link->write_delay_ms ||
         replica->now_ms >= link->write_delay_noted_ms + DELAY_KEPT_MS / 2)) {
        link->write_delay_ms = delay_ms;
        link->write_delay_noted_ms = replica->now_ms;
    }
}

uint64_t calls_write_delay_ms(const struct replica *replica, uint32_t shard)
{
    const struct call_link *link = replica->calls->links[shard];
    return link != NULL && replica->now_ms < link->write_delay_noted_ms + DELAY_KEPT_MS
               ? link->write_delay_ms
               : 0;
}

void call_send_review(struct replica *replica, struct open_call *open)
{
    note_write_delay(replica, open);
    struct call_link *link = open->to;
    if (!list_is_empty(&open->link)) {
        return; /* it is queued */
    }
    bool is_delivered = call_send_is_delivered(open);
    /* Version 0.3.0 acknowledges nothing, but its echoes stop while a message is on its way. */
    bool is_echo_late = link->node.flow == FLOW_ABSENT && link->asked_ms != 0 &&
                        replica->now_ms - link->asked_ms > 2 * TICK_MS;
    if (!is_delivered || link->is_down || is_echo_late || link->node.is_paused ||
        call_send_is_advancing(open)) {
        open->waiting_ms = replica->now_ms;
    }
    if (is_delivered && open->is_lock) {
        leave_window(open); /* it may wait for another transaction */
    }
    uint64_t wait_ms =
        (RESEND_MS + 2 * link->round_trip_ms + buf_size(&open->bytes) / CALL_BYTES_A_MS)
        << min_u64(open->sendings - 1, RESEND_DOUBLINGS_MAX);
    if (open->message <= link->lost ||
        replica->now_ms >= open->waiting_ms + wait_ms + link->lag_ms) {
        list_push_back(&link->urgent, &open->link);
    }
}

/* ---- Messages ---- */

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
    bool is_called = strcmp(link->address, link->node.address) == 0;
    const struct shard_flow flow = {.number = link->sent,
                                    .acknowledged = is_called ? link->node.received : 0,
                                    .is_delayed = replica->now_ms < replica->calls->delayed_ms};
    link->node.unacknowledged_bytes = 0;
    if (call_link_is_own(replica, link)) {
        call_serve_receive(replica, &(struct shard_message){.sent_ms = replica->now_ms,
                                                            .flow = flow,
                                                            .from = link->shard,
                                                            .body = body});
        buf_clear_and_shrink(&replica->calls->message, CALL_KEEP_BYTES);
        return;
    }
    shard_send_begin_flow(replica, SHARD_MESSAGE_CALLS, link->shard, body, &flow);
    buf_clear_and_shrink(&replica->calls->message, CALL_KEEP_BYTES); /* before the next copy */
    shard_send_to(replica, link->address);
    link->asked_ms = link->asked_ms == 0 ? replica->now_ms : link->asked_ms;
    link->asked_bytes += body.size;
}

void call_send_heartbeat(struct replica *replica, struct call_link *link)
{
    link->lowest_answered[0] = link->lowest_answered[1] = 0;
    link->answered_bytes %= PROGRESS_BYTES;
    link->has_loss = false;
    link->must_send = true;
    link->reviewed_ms = replica->now_ms;
    link->tick_ms = replica->now_ms + TICK_MS;
    const struct buf *message = begin_message(replica, link);
    /* A follower calls itself, but it is the leader that ends the locks of a silent origin. */
    if (call_link_is_own(replica, link) && replica->status.role != RAFT_LEADER &&
        buf_size(&link->windows[0].calls) > 0) {
        shard_send_begin(replica, SHARD_MESSAGE_CALLS, link->shard, buf_slice(message));
        shard_send_to_leader(replica, link->shard, 0);
    }
    send_message(replica, link);
}

/* The last call may exceed the window, so a call of any size gets through. */
static bool has_room(const struct call_link *link)
{
    return !list_is_empty(&link->held) && link->knows_incarnation &&
           link->unanswered_bytes < CALL_WINDOW_BYTES;
}

static bool has_calls(const struct call_link *link)
{
    return !list_is_empty(&link->urgent) || has_room(link);
}

static void put_call(struct replica *replica, struct call_link *link, struct buf *message)
{
    bool is_held = list_is_empty(&link->urgent);
    struct open_call *open =
        LIST_MEMBER(list_pop_front(is_held ? &link->held : &link->urgent), struct open_call, link);
    if (is_held) {
        /* Answers from before an idle moment are no sign of a backlog. */
        if (link->unanswered_bytes == 0 && open->queued_ms == replica->now_ms) {
            link->answered_bytes = 0;
        }
        open->window_bytes = buf_size(&open->bytes);
        link->unanswered_bytes += open->window_bytes;
    }
    open->sendings++;
    open->message = link->sent;
    open->waiting_ms = replica->now_ms;
    mem_reclaim_for_copies(buf_size(&open->bytes), 2); /* the message and its next copy */
    bytes_put_slice(message, buf_slice(&open->bytes));
}

void call_send_calls(struct replica *replica, struct call_link *link)
{
    if (link->is_down) {
        return;
    }
    bool is_due =
        link->must_send || has_room(link) || link->node.unacknowledged_bytes >= ACKNOWLEDGE_BYTES;
    while (is_due && (has_calls(link) || link->node.unacknowledged_bytes >= ACKNOWLEDGE_BYTES)) {
        struct buf *message = begin_message(replica, link);
        link->sent += has_calls(link);
        while (has_calls(link) && buf_size(message) < CALL_MESSAGE_BYTES_SOFT) {
            put_call(replica, link, message);
        }
        replica->calls->has_news |= call_link_is_own(replica, link);
        send_message(replica, link);
    }
    link->must_send = false;
}

/* ---- Nodes ---- */

static void note_loss(struct call_link *link, uint64_t message)
{
    message = min_u64(message, link->sent);
    link->has_loss |= message > link->lost;
    link->lost = max_u64(link->lost, message);
}

static void choose(struct replica *replica, struct call_link *link, const char *address)
{
    (void)snprintf(link->address, sizeof(link->address), "%s", address);
    link->chosen_ms = replica->now_ms;
    link->asked_ms = 0;
    link->asked_bytes = 0;
}

/* Moves the calls to the chosen node. One that was merely slow still has them. */
static void adopt_node(struct call_link *link)
{
    if (!link->is_down && strcmp(link->address, link->node.address) != 0) {
        link->node = (struct called_node){.flow = FLOW_UNKNOWN};
        memcpy(link->node.address, link->address, sizeof(link->address));
        note_loss(link, link->sent);
    }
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

static bool is_silent(const struct replica *replica, const struct call_link *link)
{
    /* Version 0.3.0 does not report that a large message is arriving. */
    uint64_t transfer_ms =
        link->node.flow == FLOW_CONTROLLED ? 0 : link->asked_bytes / CALL_BYTES_A_MS;
    uint64_t patience_ms =
        link->is_down ? min_u64((uint64_t)DOWN_SILENT_MS * link->tries, SHARD_LINK_SILENT_MS)
                      : SHARD_LINK_SILENT_MS + link->round_trip_ms + link->lag_ms + transfer_ms;
    return link->asked_ms != 0 && replica->now_ms - link->asked_ms > patience_ms;
}

/* Heartbeats queue behind a long message, so only the lag shows that a stalled link moves again. */
static void return_to_busy_node(struct replica *replica, struct call_link *link)
{
    uint64_t lag_ms = shard_lag_ms(replica, link->shard, link->node.address);
    if (lag_ms > 0 && replica->now_ms - link->node.asked_ms <=
                          SHARD_LINK_SILENT_MS + link->round_trip_ms + lag_ms) {
        link->is_down = false;
        link->tries = 0;
        choose(replica, link, link->node.address);
        link->asked_ms = link->node.asked_ms;
    }
}

void call_send_choose_node(struct replica *replica, struct call_link *link)
{
    if (call_link_is_own(replica, link)) {
        link->is_down = !call_serve_is_ready(replica);
        note_loss(link, link->is_down ? link->sent : 0);
        return;
    }
    follow_leader(replica, link);
    if (replica->now_ms >= link->tick_ms) {
        if (link->is_down) {
            return_to_busy_node(replica, link);
        }
        link->lag_ms = link->is_down ? 0 : shard_lag_ms(replica, link->shard, link->address);
        if (link->lag_ms > 0) {
            replica->calls->delayed_ms = replica->now_ms + SHARD_LINK_SILENT_MS;
        }
        if (is_silent(replica, link)) {
            link->node.asked_ms = link->is_down ? link->node.asked_ms : link->asked_ms;
            link->is_down = true;
            link->tries++;
            shard_detour_suspect(replica, link->shard);
            choose_next(replica, link);
        }
    }
    adopt_node(link);
}

/* Queues and stalls inflate single samples, so the estimate falls at once and rises slowly. */
static void measure_round_trip(struct replica *replica, struct call_link *link, uint64_t echo_ms)
{
    uint64_t lag_ms = shard_lag_ms(replica, link->shard, link->address);
    uint64_t sample_ms =
        min_u64(minus_u64(minus_u64(replica->now_ms, echo_ms), lag_ms), ROUND_TRIP_MS_MAX);
    link->round_trip_ms = min_u64(sample_ms, (7 * link->round_trip_ms + sample_ms) / 8);
    struct called_node *node = &link->node;
    const bool was_idle = node->echoed_ms == 0 || echo_ms > node->echoed_ms + IDLE_LINK_MS;
    node->least_trip_ms = was_idle ? sample_ms : min_u64(node->least_trip_ms, sample_ms);
    node->echoed_ms = replica->now_ms;
}

uint64_t calls_least_trip_ms(const struct replica *replica, uint32_t shard)
{
    const struct call_link *link = replica->calls->links[shard];
    return link == NULL ? 0 : link->node.least_trip_ms;
}

void call_send_note_answers(struct replica *replica, struct call_link *link,
                            const struct shard_message *message, bool has_answers)
{
    const struct shard_flow *flow = &message->flow;
    struct called_node *node = &link->node;
    bool is_own = call_link_is_own(replica, link);
    if (link->is_down && !is_own) {
        link->is_down = false;
        link->tries = 0;
        choose(replica, link, message->address);
        adopt_node(link);
    }
    if (strcmp(message->address, node->address) != 0) {
        return;
    }
    link->asked_ms = 0;
    link->asked_bytes = 0;
    link->heard_ms = replica->now_ms;
    node->flow = message->sent_ms == 0 ? FLOW_ABSENT : FLOW_CONTROLLED;
    if (node->flow == FLOW_ABSENT) {
        return;
    }
    note_loss(link, flow->number == node->received + has_answers ? flow->lost : flow->acknowledged);
    node->received = flow->number;
    node->delivered = flow->acknowledged;
    node->is_paused = flow->is_paused;
    node->is_delayed = flow->is_delayed;
    node->is_stalled = flow->is_stalled;
    node->unacknowledged_bytes += message->body.size;
    if (!has_answers && !is_own) {
        measure_round_trip(replica, link, flow->echo_ms);
    }
}

bool calls_are_locks_advancing(struct replica *replica, uint32_t shard)
{
    const struct call_link *link = shard < LIMIT_SHARDS ? replica->calls->links[shard] : NULL;
    return link != NULL && link->node.is_delayed && !link->is_down;
}

/* A report about a LOCK also covers the calls that run under that lock. */
static bool is_reported(const struct open_call *open, const struct call_answer *report)
{
    return (open->is_read == report->is_read &&
            (open->reported_number == report->index || open->number == report->index)) ||
           (!report->is_read && open->held_lock == report->index);
}

void call_send_note_progress(struct replica *replica, struct open_call *open,
                             const struct call_answer *report)
{
    const uint64_t now_ms = replica->now_ms;
    const uint64_t took_ms = report->took_us / 1000;
    const bool is_in_backlog = !report->is_read && took_ms == 0;
    if (!is_reported(open, report)) {
        /* An unsent call waits for the writes in the window, which wait in a moving backlog. */
        if (open->sendings == 0 && is_link_full(open->to) && is_in_backlog) {
            open->deadline_ms =
                max_u64(open->deadline_ms, now_ms + replica->options.request_timeout_ms);
        }
        return;
    }
    /* The transaction keeps its locks on other shards meanwhile, so their waiters need time. */
    if ((open->is_lock || open->held_lock != 0) && open->to->node.is_delayed &&
        !open->to->node.is_paused) {
        replica->calls->delayed_ms = now_ms + SHARD_LINK_SILENT_MS;
    }
    /* A read whose answer is lost runs again, which could extend the wait without end. */
    if (!report->is_read || now_ms <= open->first_deadline_ms + open->to->lag_ms + took_ms) {
        open->deadline_ms =
            max_u64(open->deadline_ms, now_ms + replica->options.request_timeout_ms);
        open->waiting_ms = now_ms;
        open->excused_ms = max_u64(open->excused_ms, open->is_plain_read ? took_ms : 0);
        if (is_in_backlog) { /* If the call is then refused, its next try needs that time. */
            open->excused_ms = max_u64(open->excused_ms, now_ms - open->queued_ms);
        }
    }
}
