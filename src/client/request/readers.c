/* readers.c -- see readers.h. */
#include "client/request/readers.h"

#include "base/limits.h"
#include "client/executor_internal.h"
#include "client/scripting/resting.h"
#include "client/stats/client_stats.h"

enum { QUEUE_KEEP_BYTES = 64 * 1024 };

/* Copies the one behind so many bytes of the queue to out; false: there is none. */
static bool peek_behind(const struct readers *readers, size_t offset, struct reader *out)
{
    if (offset == buf_size(&readers->queue)) {
        return false;
    }
    memcpy(out, buf_slice(&readers->queue).bytes + offset, sizeof(*out));
    return true;
}

static bool peek(const struct readers *readers, struct reader *out)
{
    return peek_behind(readers, 0, out);
}

void readers_deinit(struct readers *readers)
{
    struct reader reader;
    while (peek(readers, &reader)) {
        session_release(reader.session);
        buf_consume(&readers->queue, sizeof(reader));
    }
    buf_deinit(&readers->queue);
}

static uint64_t overdue_ms(const struct executor *executor, const struct reader *reader)
{
    return reader->joined_ms + replica_options(executor->replica)->request_timeout_ms;
}

static bool has_reads(const struct session *session)
{
    return session->requests_count > session->writes_count;
}

/* Whether a client's next request is a read that can be answered now: not while a script is at rest
 * for that client. */
static bool is_next(const struct executor *executor, const struct session *session)
{
    struct request request;
    return session != executor->resting->session && session_peek(session, &request);
}

/* Takes one out; the few that were passed over move up. */
static void take(struct readers *readers, size_t offset)
{
    uint8_t *first = readers->queue.bytes + readers->queue.head;
    memmove(first + sizeof(struct reader), first, offset);
    buf_consume(&readers->queue, sizeof(struct reader));
}

void readers_give_up(struct executor *executor)
{
    struct readers *readers = executor->readers;
    struct reader reader;
    size_t passed_over = 0;
    while (peek_behind(readers, passed_over, &reader) &&
           overdue_ms(executor, &reader) <= executor_now_ms(executor)) {
        if (is_next(executor, reader.session)) {
            executor_drain(reader.session, DRAIN_GIVE_UP);
        }
        if (has_reads(reader.session)) { /* behind a write, or a script that is at rest */
            passed_over += sizeof(reader);
            continue;
        }
        take(readers, passed_over);
        if (reader.session->round_joined == reader.round) {
            reader.session->round_joined = 0; /* the round may still be open for its next read */
        }
        session_release(reader.session);
    }
}

uint64_t readers_overdue_ms(const struct executor *executor)
{
    struct reader reader;
    size_t offset = 0;
    for (; peek_behind(executor->readers, offset, &reader); offset += sizeof(reader)) {
        uint64_t due_ms = overdue_ms(executor, &reader);
        if (due_ms > executor_now_ms(executor)) { /* those before it wait for something else */
            return due_ms;
        }
    }
    return UINT64_MAX;
}

bool readers_serve(struct executor *executor)
{
    struct readers *readers = executor->readers;
    uint64_t before = executor->stats->commands_processed;
    size_t bytes = 0;
    struct reader reader;
    while (peek(readers, &reader) &&
           replica_round_state(executor->replica, reader.round) != REPLICA_ROUND_WAITS) {
        if (executor->stats->commands_processed - before >= LIMIT_TURN_READS ||
            bytes >= LIMIT_TURN_READ_BYTES) {
            return true;
        }
        buf_consume(&readers->queue, sizeof(reader));
        executor_drain(reader.session, DRAIN_READY);
        bytes += buf_size(&reader.session->output);
        session_release(reader.session);
    }
    if (buf_size(&readers->queue) == 0) {
        buf_clear_and_shrink(&readers->queue, QUEUE_KEEP_BYTES);
    }
    return false;
}
