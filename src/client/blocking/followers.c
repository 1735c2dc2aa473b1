/* followers.c -- see followers.h. */
#include "client/blocking/followers.h"

#include <string.h>

#include "base/assert.h"
#include "base/level.h"
#include "client/client_memory.h"
#include "client/executor_internal.h"
#include "client/numbering.h"
#include "client/request/readers.h"
#include "client/transaction.h"
#include "command/command_wait.h"
#include "command/stream/stream_wait.h"
#include "replica/members/replicas_up.h"
#include "replica/resources/disk_full.h"
#include "replica/resources/eviction.h"
#include "replica/resources/memory_guard.h"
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
    const struct followers *followers = session->followers;
    return followers->tries_count == 0 || (followers->tries_count < followers->window &&
                                           replica_can_follow(session->executor->replica, session));
}

bool followers_hold_write(const struct session *session)
{
    return session->followers->reads_count > 0 || !may_send(session);
}

bool followers_want_read(const struct session *session, const struct slice *arguments,
                         uint32_t arguments_count)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < arguments_count; i++) {
        bytes += 1 + arguments[i].size;
    }
    return session->writes_count > 0 && !session->numbering->is_on && has_level(session) &&
           bytes <= LIMIT_ENTRY_BYTES_SOFT && session->transaction->queued_watches == 0 &&
           !followers_hold_write(session);
}

static bool has_data(const struct session *session, const struct command *command,
                     const struct slice *arguments, uint32_t arguments_count)
{
    struct keyspace *keyspace = replica_keyspace(session->executor->replica);
    if (command_is_blocking_read(command)) {
        return stream_wait_has_new(keyspace, session->database, arguments, arguments_count);
    }
    struct command_wait wait;
    bool is_good = command_wait_read(command, arguments, arguments_count, &wait);
    ASSERT(is_good);
    for (uint32_t i = 0; i < wait.keys_count; i++) {
        if (keyspace_lookup_read(keyspace, session->database, arguments[wait.keys_first + i],
                                 KEYSPACE_UNTOUCHED) != NULL) {
            return true;
        }
    }
    return false;
}

void followers_look_ahead(struct session *session, const struct command *command,
                          const struct slice *arguments, uint32_t arguments_count)
{
    if (session->writes_count == 0) { /* else an earlier write may bring the data */
        session->is_unsettled |= !has_data(session, command, arguments, arguments_count);
    }
}

static void begin_timeout(struct session *session)
{
    struct followers *followers = session->followers;
    if (!followers_may_wait(followers)) {
        followers->since_ms = executor_now_ms(session->executor);
    }
}

uint32_t followers_note_taken(struct session *session, bool may_block)
{
    struct followers *followers = session->followers;
    uint32_t flags = followers->tries_count > 0 ? BATCH_FOLLOWS : 0;
    begin_timeout(session);
    followers->tries_count += may_block;
    if (may_block && !has_level(session)) { /* no write may follow it, even if the level rises */
        followers->window = 1;
    }
    return flags | (may_block && has_level(session) ? BATCH_MAY_BLOCK : 0);
}

void followers_note_read(struct session *session)
{
    begin_timeout(session);
    session->followers->reads_count++;
}

void followers_note_read_ended(struct session *session)
{
    session->followers->reads_count--;
    followers_restart_timeout(session->followers, executor_now_ms(session->executor));
}

void followers_note_tried(struct session *session, bool is_served)
{
    struct followers *followers = session->followers;
    followers->tries_count--;
    followers->window += is_served && followers->window < WINDOW_MAX;
    followers_restart_timeout(followers, executor_now_ms(session->executor));
    if (followers_are_held(followers)) {
        session_resume_later(session);
    }
}

void followers_renew_reads(struct session *session)
{
    if (session->is_open && session->requests_count > session->writes_count) {
        session->followers->round = readers_join(session);
        session->followers->round_writes = session->writes_taken - session->writes_count;
    }
}

void followers_hold(struct session *session, const struct waiter *waiter, struct slice command,
                    uint32_t arguments_count)
{
    struct followers *followers = session->followers;
    const struct kept kept = {
        .waiter = *waiter, .bytes = command.size, .arguments_count = arguments_count};
    buf_append(&followers->passed_over, &kept, sizeof(kept));
    buf_append_slice(&followers->passed_over, command);
    followers->tries_count -= waiter->may_block;
    followers->kept_count++;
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

static const char *find_refusal(struct replica *replica, const struct waiter *waiter,
                                char text[DISK_REFUSAL_BYTES])
{
    const struct command *command = command_by_id(waiter->command_id);
    const char *error = replicas_up_find_refusal(replica, command, waiter->flags);
    if (error != NULL) {
        return error;
    }
    return disk_full_refuses(replica, waiter->flags, text) ||
                   eviction_refuses(replica, command, waiter->flags, text)
               ? text
               : NULL;
}

static void send_again(struct session *session, const struct kept *kept, const uint8_t *bytes)
{
    struct executor *executor = session->executor;
    struct followers *followers = session->followers;
    struct buf *command = &executor->scratch;
    uint32_t flags = executor_conditions(executor, command_by_id(kept->waiter.command_id));
    buf_clear(command);
    batch_put_command_again(command, slice_of(bytes, kept->bytes),
                            flags | (followers->tries_count > 0 ? BATCH_FOLLOWS : 0));
    followers->tries_count += kept->waiter.may_block;
    session->write_batch = replica_write_again(executor->replica, &kept->waiter, buf_slice(command),
                                               kept->arguments_count);
    buf_clear_and_shrink(command, LIMIT_ENTRY_BYTES_SOFT);
}

/* Returns false if the write would be refused, but earlier ones may still remove the cause. */
static bool send_first(struct session *session, uint32_t *refusals_count)
{
    struct followers *followers = session->followers;
    struct replica *replica = session->executor->replica;
    const uint8_t *at = buf_slice(&followers->held).bytes;
    struct kept kept;
    memcpy(&kept, at, sizeof(kept));
    char text[DISK_REFUSAL_BYTES];
    const char *error = find_refusal(replica, &kept.waiter, text);
    if (error == NULL) {
        send_again(session, &kept, at + sizeof(kept));
    } else if (session->writes_count > followers->kept_count + *refusals_count) {
        return false;
    } else {
        kept.waiter.may_block = false;
        kept.waiter.selects = false;
        session->write_batch = replica_write_refusal(replica, &kept.waiter, error);
        (*refusals_count)++;
    }
    session_reference(session);
    buf_consume(&followers->held, sizeof(kept) + kept.bytes);
    followers->kept_count--;
    return true;
}

static bool send_held(struct session *session)
{
    uint32_t refusals_count = 0; /* they are unanswered too, but remove no cause */
    while (buf_size(&session->followers->held) > 0 && may_send(session)) {
        if (!send_first(session, &refusals_count)) {
            return false;
        }
    }
    return true;
}

/* Writes that had to wait for earlier ones have used a part of their timeout. */
static bool send_in_time(struct session *session)
{
    struct replica *replica = session->executor->replica;
    uint64_t since_ms = session->followers->since_ms;
    if (since_ms >= executor_now_ms(session->executor)) {
        return send_held(session);
    }
    uint64_t mark = replica_begin_late_writes(replica);
    bool is_sent = send_held(session);
    replica_end_late_writes(replica, mark, since_ms);
    return is_sent;
}

bool followers_send(struct session *session)
{
    struct followers *followers = session->followers;
    if (!followers_are_held(followers) || session->blocked != NULL) {
        return true;
    }
    if (!takes_writes(session->executor)) {
        followers->is_stalled = true;
        struct executor *executor = session->executor;
        const bool is_paused = executor->pause_until_ms > executor_now_ms(executor);
        wait_entry_park(executor, &session->parked_writes,
                        is_paused ? QUEUE_CLIENT_PAUSE : QUEUE_ROOM, 0);
        return true;
    }
    if (followers->is_stalled) { /* as for any stalled command, the timeout begins afterwards */
        followers->is_stalled = false;
        followers_restart_timeout(followers, executor_now_ms(session->executor));
    }
    if (buf_size(&followers->passed_over) > 0) {
        buf_append_slice(&followers->passed_over, buf_slice(&followers->held));
        buf_deinit(&followers->held);
        followers->held = followers->passed_over;
        followers->passed_over = (struct buf){0};
    }
    if (!send_in_time(session)) {
        return false;
    }
    if (buf_size(&followers->held) == 0) {
        buf_deinit(&followers->held);
        session_touch(session); /* it takes commands again */
    }
    return true;
}
