/* followers.c -- see followers.h. */
#include "client/blocking/followers.h"

#include <string.h>

#include "base/level.h"
#include "client/executor_internal.h"
#include "replica/memory_guard.h"
#include "wire/entry_payload.h"

enum { WINDOW_MAX = LIMIT_ENTRY_ARGUMENTS };

/* A kept write, followed by its bytes. */
struct kept {
    struct waiter waiter;
    size_t bytes;
    uint32_t arguments_count;
};

void followers_init(struct followers *followers)
{
    *followers = (struct followers){.window = WINDOW_MAX};
}

void followers_deinit(struct followers *followers)
{
    buf_deinit(&followers->passed_over);
    buf_deinit(&followers->held);
}

static bool has_level(const struct session *session)
{
    return keyspace_level(replica_keyspace(session->executor->replica)) >= LEVEL_FOLLOWING_WRITES;
}

static bool may_send(const struct session *session)
{
    const struct followers *followers = &session->followers;
    return followers->tries_count == 0 || (followers->tries_count < followers->window &&
                                           replica_can_follow(session->executor->replica, session));
}

bool followers_hold_write(const struct session *session)
{
    return session->followers.reads_count > 0 || !may_send(session);
}

bool followers_want_read(const struct session *session, const struct slice *arguments,
                         uint32_t arguments_count)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < arguments_count; i++) {
        bytes += 1 + arguments[i].size;
    }
    return session->writes_count > 0 && !session->numbering.is_on && has_level(session) &&
           bytes <= LIMIT_ENTRY_BYTES_SOFT && session->transaction.queued_watches == 0 &&
           !followers_hold_write(session);
}

static void begin_timeout(struct session *session)
{
    struct followers *followers = &session->followers;
    if (followers->tries_count == 0 && followers->reads_count == 0) {
        followers->since_ms = executor_now_ms(session->executor);
    }
}

uint32_t followers_note_taken(struct session *session, bool may_block)
{
    struct followers *followers = &session->followers;
    uint32_t flags = followers->tries_count > 0 ? BATCH_FOLLOWS : 0;
    begin_timeout(session);
    followers->tries_count += may_block;
    return flags | (may_block && has_level(session) ? BATCH_MAY_BLOCK : 0);
}

void followers_note_read(struct session *session)
{
    begin_timeout(session);
    session->followers.reads_count++;
}

void followers_note_tried(struct session *session, bool is_served)
{
    struct followers *followers = &session->followers;
    followers->tries_count--;
    followers->window += is_served && followers->window < WINDOW_MAX;
    followers->since_ms = executor_now_ms(session->executor);
    if (followers_are_held(followers)) {
        session_resume_later(session);
    }
}

void followers_hold(struct session *session, const struct waiter *waiter, struct slice command,
                    uint32_t arguments_count)
{
    struct followers *followers = &session->followers;
    const struct kept kept = {
        .waiter = *waiter, .bytes = command.size, .arguments_count = arguments_count};
    buf_append(&followers->passed_over, &kept, sizeof(kept));
    buf_append_slice(&followers->passed_over, command);
    followers->tries_count -= waiter->may_block;
    followers->window = 1;
    client_memory_note(session);
    session_resume_later(session);
}

static bool takes_writes(const struct executor *executor)
{
    const struct replica *replica = executor->replica;
    return executor->pause_until_ms <= executor_now_ms(executor) &&
           (replica_unanswered_bytes(replica) < memory_guard_pending_bytes_max(replica) ||
            replica_is_stuck(replica));
}

static void send_first(struct session *session)
{
    struct followers *followers = &session->followers;
    struct buf *command = &session->executor->scratch;
    const uint8_t *at = buf_slice(&followers->held).bytes;
    struct kept kept;
    memcpy(&kept, at, sizeof(kept));
    buf_clear(command);
    batch_put_command_again(command, slice_of(at + sizeof(kept), kept.bytes),
                            followers->tries_count > 0);
    buf_consume(&followers->held, sizeof(kept) + kept.bytes);
    followers->tries_count += kept.waiter.may_block;
    session_reference(session);
    session->write_batch = replica_write_again(session->executor->replica, &kept.waiter,
                                               buf_slice(command), kept.arguments_count);
    buf_clear_and_shrink(command, LIMIT_ENTRY_BYTES_SOFT);
}

bool followers_send(struct session *session)
{
    struct followers *followers = &session->followers;
    if (!followers_are_held(followers) || session->blocked != NULL) {
        return true;
    }
    if (!takes_writes(session->executor)) {
        return false;
    }
    if (buf_size(&followers->passed_over) > 0) {
        buf_append_slice(&followers->passed_over, buf_slice(&followers->held));
        buf_deinit(&followers->held);
        followers->held = followers->passed_over;
        followers->passed_over = (struct buf){0};
    }
    while (buf_size(&followers->held) > 0 && may_send(session)) {
        send_first(session);
    }
    if (buf_size(&followers->held) == 0) {
        buf_deinit(&followers->held);
        session_touch(session); /* it takes commands again */
    }
    return true;
}
