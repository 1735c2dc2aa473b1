/* long_reads.c -- see long_reads.h. */
#include "client/request/long_reads.h"

#include <string.h>

#include "client/executor_internal.h"
#include "client/scripting/resting.h"
#include "command/command_price.h"

/* About 5 ms. */
enum { TURN_STEPS = 1000 * 1000, STEPS_A_US = TURN_STEPS / 5000 };

struct deferred {
    struct session *session; /* referenced */
    uint64_t since_ms;
};

/* False: the queue is empty. */
static bool peek(const struct long_reads *reads, struct deferred *out)
{
    if (buf_size(&reads->queue) == 0) {
        return false;
    }
    memcpy(out, buf_slice(&reads->queue).bytes, sizeof(*out));
    return true;
}

static void drain_first(struct long_reads *reads, struct session *session, enum drain_mode mode)
{
    buf_consume(&reads->queue, sizeof(struct deferred));
    session->is_deferred = false;
    executor_drain(session, mode);
    session_release(session);
}

void long_reads_deinit(struct long_reads *reads)
{
    struct deferred first;
    while (peek(reads, &first)) {
        session_release(first.session);
        buf_consume(&reads->queue, sizeof(first));
    }
    buf_deinit(&reads->queue);
}

bool long_reads_defer(struct session *session, const struct command *command)
{
    struct executor *executor = session->executor;
    struct long_reads *reads = executor->long_reads;
    bool is_fast = (command->flags & COMMAND_FLAG_FAST) != 0;
    /* Clients that take too much memory are closed only at the end of an iteration. */
    bool waits = reads->steps >= TURN_STEPS ? !is_fast || executor_clients_are_too_large(executor)
                                            : !is_fast && !replica_can_pause(executor->replica) &&
                                                  command_may_take_long(command);
    if (!waits || !session->is_open) {
        return false;
    }
    if (!session->is_deferred) {
        const struct deferred deferred = {session, executor_now_ms(executor)};
        session->is_deferred = true;
        session_reference(session);
        buf_append(&reads->queue, &deferred, sizeof(deferred));
    }
    return true;
}

void long_reads_note_time(struct executor *executor, uint64_t took_us)
{
    executor->long_reads->steps += took_us * STEPS_A_US;
}

void long_reads_serve(struct executor *executor)
{
    struct long_reads *reads = executor->long_reads;
    struct deferred first;
    while (reads->steps < TURN_STEPS && peek(reads, &first)) {
        drain_first(reads, first.session, DRAIN_READY);
    }
}

void long_reads_give_up(struct executor *executor)
{
    struct long_reads *reads = executor->long_reads;
    uint64_t timeout_ms = replica_options(executor->replica)->request_timeout_ms;
    struct deferred first;
    while (peek(reads, &first) && first.since_ms + timeout_ms <= executor_now_ms(executor) &&
           first.session != executor->resting->client) {
        drain_first(reads, first.session, DRAIN_GIVE_UP);
    }
}

bool long_reads_end_turn(struct executor *executor)
{
    executor->long_reads->steps = 0;
    return buf_size(&executor->long_reads->queue) > 0;
}
