/* call_read.c -- answers calls from this node's state: a read after its round, and a lock once it
 * is granted. Nothing here changes the state.
 */
#include "replica/call/calls_internal.h"

#include "base/assert.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "replica/apply/retries.h"
#include "replica/apply/run.h"
#include "replica/apply/work.h"
#include "replica/call/call_loads.h"
#include "replica/call/call_query.h"
#include "replica/call/call_time.h"
#include "replica/quarantine/divergence.h"
#include "replica/read/due_reads.h"
#include "replica/resources/disk_stall.h"
#include "replica/time/patience.h"

enum {
    READS_BYTES_MAX = 256 * 1024 * 1024,
    TURN_US = 2000,
    FORGET_MS = 60 * 1000,
};

/* A leader tells its followers of a read that may take long (patience.h). */
static void announce_effort(struct replica *replica, struct slice commands)
{
    struct command_arguments *arguments = &replica->calls->arguments;
    struct bytes_reader reader = bytes_reader_of(commands);
    while (bytes_left(&reader) > 0 && batch_get_command(&reader, arguments) == RESULT_OK) {
        const struct command *command = command_lookup_words(arguments->slices, arguments->count);
        if (command != NULL) {
            (void)patience_note_read(replica, command, arguments->database, arguments->slices,
                                     arguments->count);
        }
    }
}

static void mark_orphan(struct calls *calls, const struct call_origin *origin, uint64_t number)
{
    for (struct list *link = calls->reads.next; link != &calls->reads; link = link->next) {
        struct waiting_read *read = LIST_MEMBER(link, struct waiting_read, link);
        if (read->call.number == number && call_origin_equals(&read->origin, origin)) {
            read->call.flags |= CALL_IS_ORPHAN;
        }
    }
}

bool call_read_add(struct replica *replica, const struct call_origin *origin,
                   const struct call *call, struct slice bytes)
{
    struct calls *calls = replica->calls;
    if (call->kind == CALL_READ && call->flags == CALL_IS_ORPHAN) {
        mark_orphan(calls, origin, call->lock);
    }
    /* A piece needs no round, and should not wait for a long command. */
    if ((call->flags & CALL_FETCHES) != 0 && call_serve_has_room(replica, origin) &&
        call_answers_send_piece(replica, origin, call)) {
        return false;
    }
    if (calls->reads_bytes > READS_BYTES_MAX) {
        return false;
    }
    if ((call->flags & CALL_IS_SHARED) != 0) { /* it reads nothing */
        struct buf *bare = call_scratch(replica);
        call_encode(&(struct call){.kind = call->kind,
                                   .flags = call->flags,
                                   .number = call->number,
                                   .lock = call->lock},
                    bare);
        bytes = buf_slice(bare);
    }
    struct waiting_read *read = mem_alloc(sizeof(*read) + bytes.size);
    *read = (struct waiting_read){
        .origin = *origin, .since_ms = replica->now_ms, .size = sizeof(*read) + bytes.size};
    memcpy(read + 1, bytes.bytes, bytes.size);
    bool is_same = call_decode(slice_of(read + 1, bytes.size), &read->call);
    ASSERT(is_same);
    calls->reads_bytes += read->size;
    announce_effort(replica, read->call.commands);
    call_loads_admit(replica, read);
    if (call->kind == CALL_READ) {
        read->round = replica_join_round(replica);
        list_push_back(&calls->reads, &read->link);
    } else {
        calls->lock_reads_index = 0;
        list_push_back(&calls->lock_reads, &read->link);
    }
    return true;
}

static void free_read(struct calls *calls, struct waiting_read *read)
{
    call_serve_end_read(calls, &read->origin, &read->call);
    calls->reads_bytes -= read->size;
    list_remove(&read->link);
    load_wait_cancel(&read->loads);
    call_query_end(read->query);
    mem_free(read);
}

void call_read_destroy(struct calls *calls)
{
    for (struct list *link; (link = list_pop_front(&calls->reads)) != NULL ||
                            (link = list_pop_front(&calls->cold_reads)) != NULL ||
                            (link = list_pop_front(&calls->lock_reads)) != NULL;) {
        free_read(calls, LIST_MEMBER(link, struct waiting_read, link));
    }
}

/* ---- Answering ---- */

static void give_answer(struct replica *replica, const struct waiting_read *read,
                        struct call_answer *answer)
{
    const struct call_name name = {read->origin, read->call.number};
    if (answer->replies.size > CALL_PIECE_BYTES && call_is_bounded(replica, &read->call)) {
        call_answers_keep(replica, &name, read->call.kind, answer, true);
        bool is_kept = call_answers_find(replica, &name, read->call.kind, answer);
        ASSERT(is_kept);
        if (read->call.kind == CALL_READ && read->query != NULL) {
            call_answers_note_query(replica, &name);
        }
    }
    call_serve_answer(replica, &read->origin, answer);
    buf_clear_and_shrink(&replica->calls->replies, CALL_KEEP_BYTES);
}

/* Spares the origin the passes of a write that its RUN would not commit. It checks when the lock is
 * granted, because the lock may have queued behind the first attempt of the same write. */
static bool is_repeated(struct replica *replica, const struct call *lock,
                        struct call_answer *answer)
{
    struct buf *out = &replica->calls->replies;
    struct reply reply = {.out = out,
                          .protocol = (lock->flags & CALL_RESP3) != 0 ? REPLY_RESP3 : REPLY_RESP2};
    if (lock->retry.size == 0) {
        return false;
    }
    struct applied_command command = {.run.reply = &reply, .is_call = true};
    const struct numbered_write write = {lock->retry, lock->user, lock->request};
    buf_clear_and_shrink(out, CALL_KEEP_BYTES);
    if (!retries_peek(replica->keyspace, &write, &command)) {
        return false;
    }
    answer->outcome = CALL_REPEATED;
    answer->token = command.done_index;
    answer->replies = buf_slice(out);
    return true;
}

/* lock is NULL for a CALL_READ. False: that has to wait for a key to expire, or for a job. */
static bool answer_read(struct replica *replica, struct waiting_read *read, const struct lock *lock)
{
    struct call_answer answer = {.is_read = lock == NULL,
                                 .number = read->call.number,
                                 .index = replica->applied_index,
                                 .token = shards_token(replica, replica->applied_index)};
    const bool has_parts = (read->call.flags & CALL_HAS_PARTS) != 0;
    bool must_wait = false;
    replica->calls->running = (struct running_call){.name = {read->origin, read->call.number},
                                                    .is_read = answer.is_read,
                                                    .since_ms = replica->now_ms,
                                                    .flags = read->call.flags};
    const bool allowed_waits = keyspace_allow_waits(replica->keyspace, true);
    if (lock != NULL) {
        if (lock_is_shared(lock)) {
            call_time_report(replica, &read->call, &answer);
        } else if (!is_repeated(replica, &read->call, &answer)) {
            locks_enter(replica, lock);
            call_look(replica, &read->call, &answer);
            call_time_report(replica, &read->call, &answer);
            locks_leave(replica);
        }
    } else if ((read->call.flags & CALL_HOLDS_LOCK) != 0) {
        (void)call_step_run(replica, &read->origin, &read->call, &answer);
    } else if (read->query != NULL) {
        must_wait = !call_query_run(replica, read->query, &answer);
    } else if (has_parts || call_look_is_admitted(replica, &read->call, &answer)) {
        due_reads_begin(replica, &read->due, read->since_ms, false);
        replica->calls->locks.is_reading = true;
        if (has_parts) {
            call_look_at_parts(replica, &read->call, !read->is_split, &answer);
        } else {
            call_look(replica, &read->call, &answer);
            answer.is_over_budget |= read->is_shortened && !answer.has_escaped;
        }
        replica->calls->locks.is_reading = false;
        must_wait = due_reads_end(replica, &read->due);
    }
    (void)keyspace_allow_waits(replica->keyspace, allowed_waits);
    replica->calls->running.name.number = 0;
    if (must_wait) {
        return false;
    }
    if (!replica->work->is_ending) {
        give_answer(replica, read, &answer);
    }
    return true;
}

/* Returns whether it needs no further answer. */
static bool serve_lock(struct replica *replica, struct waiting_read *read)
{
    const struct call_name name = {read->origin, read->call.number};
    const struct lock *lock = locks_find(replica, &name);
    const bool is_applied = lock != NULL || call_origins_is_used(replica, &name);
    if (is_applied && read->is_committing) {
        locks_note_commit(replica, replica->now_ms - read->since_ms);
    }
    read->is_committing = !is_applied;
    if (lock != NULL && lock->granted_ms != 0) {
        return !call_loads_park(replica, read) && answer_read(replica, read, lock);
    }
    if (lock != NULL || !is_applied) {
        return replica->now_ms - read->since_ms > FORGET_MS;
    }
    struct call_answer refusal;
    if (!call_answers_find(replica, &name, CALL_RUN, &refusal)) {
        refusal = (struct call_answer){.outcome = CALL_ABORTED, .number = name.number};
    }
    call_serve_answer(replica, &name.origin, &refusal);
    return true;
}

/* The same for a call with CALL_AWAITS. */
static bool serve_finish(struct replica *replica, const struct waiting_read *read)
{
    const struct call_name name = {read->origin, read->call.lock};
    if (locks_find(replica, &name) != NULL || !call_origins_is_used(replica, &name)) {
        return replica->now_ms - read->since_ms > FORGET_MS;
    }
    struct call_answer answer;
    if (!call_answers_find(replica, &name, CALL_FINISH, &answer)) {
        answer = (struct call_answer){.outcome = CALL_LOST};
    }
    answer.number = read->call.number;
    call_serve_answer(replica, &name.origin, &answer);
    return true;
}

static bool serve_step(struct replica *replica, struct waiting_read *read)
{
    if (call_loads_park(replica, read)) {
        return false;
    }
    call_serve_propose(replica, &read->origin, &read->call,
                       slice_of(read + 1, read->size - sizeof(*read)));
    return true;
}

static void put_aside_if_cold(struct calls *calls, struct waiting_read *read)
{
    if (load_wait_is_parked(&read->loads)) {
        list_remove(&read->link);
        list_push_back(&calls->cold_reads, &read->link);
    }
}

static void serve_locks(struct replica *replica)
{
    struct calls *calls = replica->calls;
    calls->lock_reads_index = replica->applied_index;
    for (struct list *link = calls->lock_reads.next;
         link != &calls->lock_reads && !replica->work->is_ending;) {
        struct waiting_read *read = LIST_MEMBER(link, struct waiting_read, link);
        bool is_done = (read->call.kind == CALL_LOCK   ? serve_lock(replica, read)
                        : read->call.kind == CALL_STEP ? serve_step(replica, read)
                                                       : serve_finish(replica, read));
        link = link->next;
        if (is_done) {
            free_read(calls, read);
        } else {
            put_aside_if_cold(calls, read);
        }
    }
}

static bool serve_query(struct replica *replica, struct waiting_read *read)
{
    if (read->query == NULL) {
        read->query = call_query_begin(replica, &read->call, read->since_ms);
    }
    read->has_run = !call_query_waits(replica, read->query);
    return read->has_run && answer_read(replica, read, NULL);
}

void call_read_report_queries(struct replica *replica, const struct call_origin *origin,
                              struct buf *message)
{
    const struct list *reads = &replica->calls->reads;
    for (struct list *link = reads->next; link != reads; link = link->next) {
        const struct waiting_read *read = LIST_MEMBER(link, struct waiting_read, link);
        if (read->query != NULL && !call_query_is_held_up(replica, read->query) &&
            call_origin_equals(&read->origin, origin)) {
            call_serve_put_progress(replica,
                                    &(struct running_call){.name.number = read->call.number,
                                                           .is_read = true,
                                                           .since_ms = read->since_ms},
                                    message);
        }
    }
    call_loads_report(replica, origin, message);
}

/* For a read whose round is done. Returns whether it needs no further answer. */
static bool serve_read(struct replica *replica, struct waiting_read *read)
{
    if (call_is_probe(&read->call)) {
        return answer_read(replica, read, NULL);
    }
    if (!call_serve_has_room(replica, &read->origin)) {
        read->since_ms = replica->now_ms;
        return false;
    }
    if ((read->call.flags & CALL_FETCHES) != 0) { /* this node may have caught up in the round */
        const struct call_answer lost = {
            .outcome = CALL_LOST, .is_read = true, .number = read->call.number};
        if (!call_answers_send_piece(replica, &read->origin, &read->call)) {
            call_serve_answer(replica, &read->origin, &lost);
        }
        return true;
    }
    if (call_answers_are_crowded(replica)) {
        read->since_ms = replica->now_ms;
        return false;
    }
    if ((read->call.flags & CALL_SEARCHES) != 0) {
        return serve_query(replica, read);
    }
    if (call_loads_park(replica, read)) {
        return false;
    }
    enum due_state state;
    while ((state = due_reads_state(replica, &read->due)) == DUE_READY) {
        if (answer_read(replica, read, NULL)) {
            return true;
        }
    }
    if (state == DUE_OVERDUE && disk_stall_effect(replica) != STALL_NONE) {
        const struct call_answer refusal = {
            .outcome = CALL_REFUSED,
            .is_read = true,
            .number = read->call.number,
            .replies = SLICE_LITERAL(
                "-CLUSTERDOWN a key is due to expire, and its shard cannot commit that, because a "
                "disk does not complete writes. The command was not run\r\n")};
        call_serve_answer(replica, &read->origin, &refusal);
    }
    return state == DUE_OVERDUE;
}

static bool serve_reads(struct replica *replica)
{
    struct calls *calls = replica->calls;
    uint64_t begin_us = replica_monotonic_us(replica);
    for (struct list *link = calls->reads.next;
         link != &calls->reads && !replica->work->is_ending;) {
        struct waiting_read *read = LIST_MEMBER(link, struct waiting_read, link);
        enum replica_round_state state = replica_round_state(replica, read->round);
        if (state == REPLICA_ROUND_WAITS) {
            break;
        }
        bool is_done = state == REPLICA_ROUND_FAILED || serve_read(replica, read);
        link = link->next;
        if (is_done) {
            free_read(calls, read);
        } else if (!read->has_run) {
            put_aside_if_cold(calls, read);
            continue;
        }
        if (replica_monotonic_us(replica) - begin_us > TURN_US) {
            return true;
        }
    }
    return false;
}

/* Drops the calls that have waited request-timeout for a hung disk. Their origins have timed
 * out. */
static void drop_overdue_reads(struct replica *replica)
{
    struct calls *calls = replica->calls;
    for (struct list *link = calls->cold_reads.next; link != &calls->cold_reads;) {
        struct waiting_read *read = LIST_MEMBER(link, struct waiting_read, link);
        if (replica->now_ms - loads_progress_ms(replica, read->since_ms) <=
            replica->options.request_timeout_ms) {
            break;
        }
        link = link->next;
        free_read(calls, read);
    }
}

bool calls_answer_reads(struct replica *replica)
{
    struct calls *calls = replica->calls;
    if (list_is_empty(&calls->callers) || replica->is_state_missing || replica->is_data_dropped ||
        replica->divergence->has_diverged) {
        return false;
    }
    drop_overdue_reads(replica);
    if (calls->lock_reads_index != replica->applied_index) {
        serve_locks(replica);
    }
    bool has_more = !list_is_empty(&calls->reads) && serve_reads(replica);
    call_serve_flush(replica, false);
    return has_more;
}
