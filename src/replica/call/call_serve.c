/* call_serve.c -- a node of the called shard proposes calls as its own writes, and answers them.
 *
 * Any node can do so, and none needs anything from the one that the origin has called before.
 * Reads wait while the origin has yet to acknowledge CALL_WINDOW_BYTES of answers to earlier ones.
 */
#include "replica/call/calls_internal.h"

#include <stdio.h>

#include "base/level.h"
#include "base/mem.h"
#include "base/mem_reclaim.h"
#include "replica/apply/entry_values.h"
#include "replica/apply/work.h"
#include "replica/call/call_loads.h"
#include "replica/call/held_calls.h"
#include "replica/call/number_set.h"
#include "replica/members/replicas_up.h"
#include "replica/quarantine/divergence.h"
#include "replica/quarantine/quarantine.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/disk_full.h"
#include "replica/resources/disk_stall.h"
#include "replica/resources/eviction.h"
#include "replica/resources/log_debt.h"
#include "replica/resources/memory_guard.h"
#include "replica/shard/definitions.h"
#include "replica/write/backlog.h"
#include "replica/write/value_gate.h"
#include "script/script.h"

enum { AWAITED_MS = 1000, FORGET_MS = 60 * 1000, REFUSAL_BYTES = 512 };
_Static_assert((int)DISK_REFUSAL_BYTES <= REFUSAL_BYTES &&
                   (int)EVICTION_REFUSAL_BYTES <= REFUSAL_BYTES,
               "every refusal fits");

/* An answer that is queued or on its way. */
struct sent_answer {
    /* The number of its message. Version 0.3.0 acknowledges none, so for such a caller this is the
     * time by which the answer should have arrived. */
    uint64_t until;
    uint64_t number;
    uint32_t bytes;
    bool is_read;
};

/* An origin that has called this node. */
struct caller {
    struct list link;
    struct call_origin origin;
    uint32_t shard;
    uint32_t target; /* of its last message */
    char address[LIMIT_ADDRESS_BYTES];
    uint64_t heard_ms;
    uint64_t floor;
    bool is_delayed;          /* as its last message has said */
    uint64_t reported_pauses; /* work.pauses at the last progress report */
    struct number_set proposed;
    uint64_t proposed_end;  /* above all numbers in that set */
    struct held_calls held; /* the calls of that set that still wait (held_calls.h) */
    uint64_t backlog_reported_ms;
    uint64_t backlog_reported_end; /* proposed_end at that time */
    uint64_t proposed_term;
    uint64_t dropped_batches; /* batches.dropped_count when that set was last emptied */
    struct buf message;       /* the answers that are not sent yet, after their header */
    size_t header_bytes;
    /* Flow control. The sets are indexed by is_read, and further copies of their calls are dropped.
     */
    struct shard_flow flow;        /* echo_ms is 0 for version 0.3.0 */
    struct number_set queued[2];   /* the calls in call_read.c */
    struct number_set answered[2]; /* the calls in unacknowledged */
    struct buf unacknowledged;     /* struct sent_answer, oldest first */
    uint64_t bytes[2];             /* of those answers */
    uint64_t arrival_ms;           /* the last result of estimate_arrival_ms */
};

static void free_caller(struct caller *caller)
{
    list_remove(&caller->link);
    held_calls_clear(&caller->held);
    number_set_deinit(&caller->proposed);
    for (uint32_t i = 0; i < 2; i++) {
        number_set_deinit(&caller->queued[i]);
        number_set_deinit(&caller->answered[i]);
    }
    buf_deinit(&caller->unacknowledged);
    buf_deinit(&caller->message);
    mem_free(caller);
}

void call_serve_destroy(struct calls *calls)
{
    for (struct list *link = calls->callers.next; link != &calls->callers;) {
        link = link->next;
        free_caller(LIST_MEMBER(link->previous, struct caller, link));
    }
}

static struct caller *find_caller(const struct calls *calls, const struct call_origin *origin)
{
    for (struct list *link = calls->callers.next; link != &calls->callers; link = link->next) {
        struct caller *caller = LIST_MEMBER(link, struct caller, link);
        if (call_origin_equals(&caller->origin, origin)) {
            return caller;
        }
    }
    return NULL;
}

static bool is_alive(const struct replica *replica, const struct caller *caller)
{
    return caller != NULL && replica->now_ms - caller->heard_ms <
                                 AWAITED_MS + shard_lag_ms(replica, caller->shard, caller->address);
}

bool call_serve_is_awaited(const struct replica *replica, const struct call_name *name)
{
    const struct caller *caller = find_caller(replica->calls, &name->origin);
    return is_alive(replica, caller) && caller->floor <= name->number;
}

bool call_serve_is_lagging(const struct replica *replica, const struct call_origin *origin)
{
    const struct caller *caller = find_caller(replica->calls, origin);
    return is_alive(replica, caller) && shard_lag_ms(replica, caller->shard, caller->address) > 0;
}

/* Only the oldest lock counts, so that newer ones cannot hide one whose home is dead. */
static bool are_locks_delayed(struct replica *replica)
{
    const struct call_record *oldest = call_table_next(&replica->calls->locks.table, NULL);
    return oldest != NULL && call_serve_is_awaited(replica, &oldest->name) &&
           (find_caller(replica->calls, &oldest->name.origin)->is_delayed ||
            call_serve_is_lagging(replica, &oldest->name.origin)) &&
           call_reach_probe(replica, ((const struct lock *)oldest)->call.shard);
}

/* A LOCK that its origin gives up still gets its dry run, so new tries would only lengthen a
 * backlog of transactions. A script or a hung disk may take for ever, though. */
static bool works_on_transaction(const struct replica *replica)
{
    const struct call *call = replica->calls->applying;
    return call != NULL && replica_is_paused(replica) && (call->flags & CALL_IS_SHARED) == 0 &&
           (call->kind != CALL_RUN || call_is_decision(call)) &&
           !script_engine_is_running(replica->scripts) &&
           replica_row_waited_ms(replica) < AWAITED_MS;
}

bool call_serve_is_ready(const struct replica *replica)
{
    return replica->status.leader != RAFT_ID_NONE && !replica->is_state_missing &&
           !replica->is_data_dropped && replica_quarantined(replica) == NULL &&
           !shard_join_refuses_keys(replica) && shard_identity_is_confirmed(replica) &&
           disk_stall_effect(replica) != STALL_ALL;
}

/* ---- Flow control ---- */

bool call_serve_has_room(const struct replica *replica, const struct call_origin *origin)
{
    const struct caller *caller = find_caller(replica->calls, origin);
    return caller == NULL || caller->flow.echo_ms == 0 || caller->bytes[true] < CALL_WINDOW_BYTES;
}

void call_serve_end_read(struct calls *calls, const struct call_origin *origin,
                         const struct call *call)
{
    struct caller *caller = find_caller(calls, origin);
    if (caller != NULL) {
        number_set_remove(&caller->queued[call->kind == CALL_READ], call->number);
    }
}

/* Version 0.3.0 acknowledges nothing, so this assumes a slow link. The estimate is limited, because
 * an answer that is really lost has to be repeated in time. */
static uint64_t estimate_arrival_ms(const struct replica *replica, struct caller *caller,
                                    size_t bytes)
{
    enum { BYTES_A_MS = 1024 };
    caller->arrival_ms = min_u64(max_u64(caller->arrival_ms, replica->now_ms) + bytes / BYTES_A_MS,
                                 replica->now_ms + replica->options.request_timeout_ms / 2);
    return caller->arrival_ms;
}

static void note_answer(const struct replica *replica, struct caller *caller,
                        const struct call_answer *answer, size_t bytes)
{
    if (!number_set_add(&caller->answered[answer->is_read], answer->number)) {
        return;
    }
    uint64_t until = caller->flow.echo_ms != 0 ? caller->flow.number + 1
                                               : estimate_arrival_ms(replica, caller, bytes);
    const struct sent_answer sent = {until, answer->number, (uint32_t)bytes, answer->is_read};
    buf_append(&caller->unacknowledged, &sent, sizeof(sent));
    caller->bytes[sent.is_read] += sent.bytes;
}

static void note_message(const struct replica *replica, struct caller *caller,
                         const struct shard_message *message, bool has_calls)
{
    struct shard_flow *flow = &caller->flow;
    if (message->flow.number > flow->acknowledged + has_calls) {
        flow->lost = message->flow.number - has_calls;
    }
    flow->acknowledged = max_u64(flow->acknowledged, message->flow.number);
    flow->echo_ms = message->sent_ms;
    caller->is_delayed = message->flow.is_delayed;
    /* A higher number than any that was sent is from before a restart of this node. */
    uint64_t acknowledged = message->sent_ms == 0 ? replica->now_ms
                            : message->flow.acknowledged <= flow->number
                                ? message->flow.acknowledged
                                : 0;
    while (buf_size(&caller->unacknowledged) > 0) {
        struct sent_answer sent;
        memcpy(&sent, buf_slice(&caller->unacknowledged).bytes, sizeof(sent));
        if (sent.until > acknowledged) {
            return;
        }
        number_set_remove(&caller->answered[sent.is_read], sent.number);
        caller->bytes[sent.is_read] -= sent.bytes;
        buf_consume(&caller->unacknowledged, sizeof(sent));
    }
}

/* ---- Answers ---- */

static void begin_message(struct replica *replica, struct caller *caller)
{
    if (buf_size(&caller->message) == 0) {
        const struct call_header header = {
            .origin = caller->origin,
            .target = caller->address[0] == '\0'
                          ? caller->target
                          : call_map_target(replica, replica->shards->state.number),
            .mark = call_origins_incarnation(replica, caller->origin.node)};
        call_header_put(&caller->message, &header);
        caller->header_bytes = buf_size(&caller->message);
    }
}

static void send_message(struct replica *replica, struct caller *caller)
{
    struct slice body = buf_slice(&caller->message);
    caller->flow.number += body.size > caller->header_bytes;
    caller->flow.is_paused = replica_is_paused(replica);
    caller->flow.is_stalled =
        keyspace_level(replica->keyspace) >= LEVEL_DETOURS && disk_stall_blocks_commits(replica);
    caller->flow.is_delayed =
        locks_are_advancing(replica) || are_locks_delayed(replica) ||
        works_on_transaction(replica) ||
        (call_loads_hold_locks(replica) && replica_row_waited_ms(replica) < AWAITED_MS);
    if (caller->address[0] == '\0') {
        call_links_receive(replica, &(struct shard_message){.sent_ms = replica->now_ms,
                                                            .flow = caller->flow,
                                                            .from = replica->shards->state.number,
                                                            .body = body});
    } else {
        shard_send_begin_flow(replica, SHARD_MESSAGE_ANSWERS, 0, body, &caller->flow);
        shard_send_to(replica, caller->address);
    }
    buf_clear_and_shrink(&caller->message, CALL_KEEP_BYTES);
}

void call_serve_answer(struct replica *replica, const struct call_origin *origin,
                       const struct call_answer *answer)
{
    struct caller *caller = find_caller(replica->calls, origin);
    if (caller == NULL) {
        return;
    }
    begin_message(replica, caller);
    struct buf *bytes = call_scratch(replica);
    call_answer_encode(answer, bytes);
    note_answer(replica, caller, answer, buf_size(bytes));
    bytes_put_slice(&caller->message, buf_slice(bytes));
    replica->calls->served++;
    if (buf_size(&caller->message) >= CALL_MESSAGE_BYTES_SOFT && caller->address[0] != '\0') {
        send_message(replica, caller);
    }
}

void call_serve_put_progress(struct replica *replica, const struct running_call *running,
                             struct buf *message)
{
    struct buf *report = call_scratch(replica);
    call_answer_encode(
        &(struct call_answer){.number = CALL_NUMBER_PROGRESS,
                              .is_read = running->is_read,
                              .index = running->name.number,
                              .took_us = (replica->now_ms - running->since_ms) * 1000},
        report);
    bytes_put_slice(message, buf_slice(report));
}

/* The values that a trial has touched must be saved before further entries are applied, so each
 * round of a transaction can wait for a snapshot. A timeout would only repeat all those rounds. */
static void report_saving(struct replica *replica, struct caller *caller)
{
    if (!cold_limit_holds_apply(replica) || !log_debt_is_save_advancing(replica) ||
        replica->applied_index >= replica->commit_index) {
        return;
    }
    for (const struct call_record *record = NULL;
         (record = call_table_next(&replica->calls->locks.table, record)) != NULL;) {
        const struct lock *lock = (const struct lock *)record;
        if (lock->granted_ms != 0 && !lock_is_shared(lock) &&
            call_origin_equals(&record->name.origin, &caller->origin)) {
            const struct running_call held = {.name = record->name, .since_ms = replica->now_ms};
            call_serve_put_progress(replica, &held, &caller->message);
        }
    }
}

/* Calls that wait behind those of other origins must not time out while that backlog commits. */
static void report_backlog(struct replica *replica, struct caller *caller)
{
    /* A late try may have only a quarter of request-timeout. */
    const uint64_t interval_ms = replica->options.request_timeout_ms / 16;
    const uint64_t since_ms =
        list_is_empty(&caller->held.waiting) ? backlog_find_oldest_ms(replica) : 0;
    const bool has_advanced =
        replica->batches.backlog_ms >= max_u64(since_ms, caller->backlog_reported_ms) + interval_ms;
    /* On a slow disk, a new call could use up that time before the next commit. */
    const bool has_joined =
        caller->proposed_end > caller->backlog_reported_end && backlog_is_moving(replica);
    if (keyspace_level(replica->keyspace) < LEVEL_CALIBRATED_STEPS ||
        !(has_advanced || has_joined)) {
        return;
    }
    caller->backlog_reported_end = caller->proposed_end;
    caller->backlog_reported_ms = replica->now_ms;
    struct running_call call = {
        .name = {caller->origin,
                 max_u64(caller->floor, minus_u64(caller->proposed_end, LIMIT_NODE_REQUESTS))},
        .since_ms = replica->now_ms};
    for (; call.name.number < caller->proposed_end; call.name.number++) {
        if (number_set_has(&caller->proposed, call.name.number) &&
            !call_origins_is_used(replica, &call.name)) {
            call_serve_put_progress(replica, &call, &caller->message);
        }
    }
}

/* The home of a merged transaction sends its FINISH, which queues in the backlog like any write.
 * The origin waits for that, but not without end, because the home may have failed. */
static void report_awaited_finishes(struct replica *replica, struct caller *caller)
{
    enum { TIMEOUTS_MAX = 3 };
    const uint64_t timeout_ms = replica->options.request_timeout_ms;
    const struct list *reads = &replica->calls->lock_reads;
    if (keyspace_level(replica->keyspace) < LEVEL_CALIBRATED_STEPS || !backlog_is_moving(replica)) {
        return;
    }
    for (struct list *link = reads->next; link != reads; link = link->next) {
        const struct waiting_read *read = LIST_MEMBER(link, struct waiting_read, link);
        if ((read->call.flags & CALL_AWAITS) != 0 &&
            call_origin_equals(&read->origin, &caller->origin) &&
            replica->now_ms < read->since_ms + TIMEOUTS_MAX * timeout_ms) {
            const struct running_call call = {.name.number = read->call.number,
                                              .since_ms = replica->now_ms};
            call_serve_put_progress(replica, &call, &caller->message);
        }
    }
}

/* Tells the origin of a long call to keep waiting, unless the call is stuck. */
static void report_progress(struct replica *replica, struct caller *caller)
{
    const struct running_call *running = &replica->calls->running;
    if (!replica_is_cut_off(replica) && !replica->divergence->has_diverged) {
        call_read_report_queries(replica, &caller->origin, &caller->message);
        report_saving(replica, caller);
        report_backlog(replica, caller);
        report_awaited_finishes(replica, caller);
    }
    if (running->name.number == 0 || !call_origin_equals(&running->name.origin, &caller->origin) ||
        caller->reported_pauses == replica->work->pauses || replica_is_cut_off(replica) ||
        replica_row_waited_ms(replica) >= replica->options.request_timeout_ms ||
        keyspace_level(replica->keyspace) < LEVEL_CALIBRATED_STEPS) {
        return;
    }
    call_serve_put_progress(replica, running, &caller->message);
    caller->reported_pauses = replica->work->pauses;
}

void call_serve_flush(struct replica *replica, bool is_all)
{
    struct list *callers = &replica->calls->callers;
    for (struct list *link = callers->next; link != callers;) {
        struct caller *caller = LIST_MEMBER(link, struct caller, link);
        link = link->next;
        if (buf_size(&caller->message) > 0 && (is_all || caller->address[0] == '\0')) {
            send_message(replica, caller);
        } else if (replica->now_ms - caller->heard_ms > FORGET_MS) {
            free_caller(caller);
        }
    }
}

/* ---- Proposing ---- */

static const char *find_refusal(struct replica *replica, const struct call *call,
                                char text[REFUSAL_BYTES])
{
    const struct command *any = command_by_id(COMMAND_SET);
    bool is_checked = call->kind == CALL_LOCK || call->kind == CALL_STEP ||
                      (call->kind == CALL_RUN && !call_is_decision(call));
    if (!is_checked) {
        return NULL;
    }
    if (disk_full_refuses(replica, call->command_flags, text) ||
        eviction_refuses(replica, any, call->command_flags, text)) {
        return text;
    }
    const char *error = disk_full_check_call(replica, call);
    error = error == NULL ? replicas_up_find_refusal(replica, any, call->command_flags) : error;
    if (error == NULL && replica->calls->sender_lacks_password) {
        error = definitions_find_password_refusal(replica, call->commands);
    }
    return error != NULL || (call->kind == CALL_LOCK && (call->flags & CALL_IS_SHARED) == 0)
               ? error
               : memory_guard_find_size_refusal(replica, call->commands.size);
}

/* A refusal is logged too, because the origin may have sent the same call to another node. */
static void propose(struct replica *replica, const struct call_header *header,
                    const struct call *call, struct slice bytes)
{
    char text[REFUSAL_BYTES];
    const char *refusal = find_refusal(replica, call, text);
    const struct caller *caller = find_caller(replica->calls, &header->origin);
    bool is_behind = caller->bytes[false] >= CALL_WINDOW_BYTES;
    const bool lacks_mark = caller->flow.echo_ms == 0 && caller->address[0] != '\0';
    uint32_t conditions =
        (call_needs_conditions(call) ? replica_conditions(replica) : 0) |
        (is_behind || call_gate_defers(replica, &header->origin, call) ? CALL_ENTRY_IS_DEFERRED
                                                                       : 0);
    struct buf *out = call_scratch(replica);
    call_entry_put_head(
        out, &(struct call_entry){.header = *header,
                                  .conditions = conditions,
                                  .lacks_mark = lacks_mark,
                                  .refusal = slice_of_string(refusal == NULL ? "" : refusal)});
    size_t header_size = buf_size(out);
    if (refusal != NULL) {
        call_encode(&(struct call){.kind = call->kind, .number = call->number}, out);
    } else if (call->kind == CALL_LOCK && (call->flags & CALL_IS_SHARED) == 0) {
        struct call lock = *call; /* the rest is for call_read.c */
        lock.watches = lock.keys = lock.commands = slice_of(NULL, 0);
        lock.expected_bytes = 0;
        call_encode(&lock, out);
    }
    mem_reclaim_for_copies(bytes.size, 1); /* in a batch */
    struct slice all = buf_slice(out);
    const struct slice arguments[] = {
        CALL_ENTRY_NAME, slice_of(all.bytes, header_size),
        all.size > header_size ? slice_of(all.bytes + header_size, all.size - header_size) : bytes};
    (void)replica_write(
        replica, &(struct waiter){.client = NULL},
        &(struct given_command){.arguments_count = CALL_ENTRY_ARGUMENTS, .arguments = arguments});
}

void call_serve_answer_again(struct replica *replica, const struct call_name *name)
{
    struct call_answer kept;
    if (call_answers_find(replica, name, CALL_RUN, &kept)) {
        call_serve_answer(replica, &name->origin, &kept);
    } else if (!replica_is_paused(replica)) { /* else it may be running */
        call_serve_answer(replica, &name->origin,
                          &(struct call_answer){.outcome = CALL_LOST, .number = name->number});
    }
}

static void propose_once(struct replica *replica, struct caller *caller,
                         const struct call_header *header, const struct call *call,
                         struct slice bytes)
{
    if (replica_unanswered_bytes(replica) < memory_guard_pending_bytes_max(replica) &&
        number_set_add(&caller->proposed, call->number)) {
        caller->proposed_end = max_u64(caller->proposed_end, call->number + 1);
        if (!held_calls_add(replica, &caller->held, header, call, bytes)) {
            propose(replica, header, call, bytes);
        }
    }
}

/* The first origin that sends a heavy call moves to the end, so that the origins take turns. */
void call_serve_release_held(struct replica *replica)
{
    struct list *callers = &replica->calls->callers;
    struct list *served = NULL;
    value_gate_clear_promises(replica);
    for (struct list *link = callers->next; link != callers; link = link->next) {
        struct caller *caller = LIST_MEMBER(link, struct caller, link);
        if (call_serve_is_ready(replica) &&
            held_calls_release(replica, &caller->held, caller->floor, propose) && served == NULL) {
            served = link;
        }
    }
    if (served != NULL) {
        list_remove(served);
        list_push_back(callers, served);
    }
}

void call_serve_propose(struct replica *replica, const struct call_origin *origin,
                        const struct call *call, struct slice bytes)
{
    struct caller *caller = find_caller(replica->calls, origin);
    if (caller != NULL && call_serve_is_ready(replica)) {
        const struct call_header header = {
            .origin = *origin, .target = caller->target, .mark = caller->floor};
        propose_once(replica, caller, &header, call, bytes);
    }
}

static void take_call(struct replica *replica, struct caller *caller,
                      const struct call_header *header, struct slice bytes)
{
    struct call call;
    if (!call_decode(bytes, &call) ||
        (call.kind == CALL_STEP && keyspace_level(replica->keyspace) < LEVEL_UNDO) ||
        ((call.flags & CALL_ONLY_POPS) != 0 &&
         keyspace_level(replica->keyspace) < LEVEL_POP_LOCKS) ||
        ((call.flags & (CALL_IS_SHARED | CALL_CHECKS_INDEX)) != 0 &&
         keyspace_level(replica->keyspace) < LEVEL_SHARED_LOCKS)) {
        return;
    }
    bool is_read = call.kind == CALL_READ;
    if (number_set_has(&caller->answered[is_read], call.number)) {
        return;
    }
    const bool is_logged = !is_read && (call.flags & CALL_AWAITS) == 0;
    const struct call_name name = {caller->origin, call.number};
    /* In the log, a step would pause the node for the cold values that it lends. */
    const bool loads_first = call.kind == CALL_STEP && !call_origins_is_used(replica, &name) &&
                             !number_set_has(&caller->proposed, call.number) &&
                             entry_values_count(replica, &call, 0).count > 0;
    if ((!is_logged || loads_first || call.kind == CALL_LOCK) &&
        !number_set_has(&caller->queued[is_read], call.number) &&
        call_read_add(replica, &caller->origin, &call, bytes)) {
        (void)number_set_add(&caller->queued[is_read], call.number);
    }
    if (!is_logged || loads_first) {
        return;
    }
    if (!call_origins_is_used(replica, &name)) {
        propose_once(replica, caller, header, &call, bytes);
    } else if (call.kind == CALL_RUN || call.kind == CALL_STEP) {
        call_serve_answer_again(replica, &name);
    } else if (call.kind != CALL_LOCK) { /* the other kinds may be repeated */
        propose(replica, header, &call, bytes);
    }
}

void call_serve_receive(struct replica *replica, const struct shard_message *message)
{
    struct bytes_reader reader = bytes_reader_of(message->body);
    struct call_header header;
    call_header_get(&reader, &header);
    if (reader.bad || !call_serve_is_ready(replica) ||
        (message->address[0] != '\0' && /* a node may call itself after its shard was removed */
         header.target != call_map_target(replica, replica->shards->state.number))) {
        return;
    }
    struct caller *caller = find_caller(replica->calls, &header.origin);
    if (caller == NULL) {
        caller = mem_alloc_zeroed(1, sizeof(*caller));
        caller->origin = header.origin;
        held_calls_init(&caller->held);
        list_push_back(&replica->calls->callers, &caller->link);
    }
    if (strcmp(caller->address, message->address) != 0) {
        (void)snprintf(caller->address, sizeof(caller->address), "%s", message->address);
    }
    if (caller->proposed_term != replica->status.term ||
        caller->dropped_batches != replica->batches.dropped_count) { /* a call may be lost */
        caller->proposed_term = replica->status.term;
        caller->dropped_batches = replica->batches.dropped_count;
        number_set_deinit(&caller->proposed);
        held_calls_clear(&caller->held);
        caller->flow.lost = caller->flow.acknowledged;
    }
    note_message(replica, caller, message, bytes_left(&reader) > 0);
    caller->shard = message->from;
    caller->target = header.target;
    caller->heard_ms = replica->now_ms;
    caller->floor = header.mark > caller->floor ? header.mark : caller->floor;
    number_set_add_below(&caller->proposed, caller->floor);
    bool is_outdated =
        call_origins_incarnation(replica, header.origin.node) > header.origin.incarnation;
    if (bytes_left(&reader) == 0 || is_outdated) {
        begin_message(replica, caller);
        report_progress(replica, caller);
        return;
    }
    while (bytes_left(&reader) > 0 && !reader.bad) {
        take_call(replica, caller, &header, bytes_get_slice(&reader));
    }
}
