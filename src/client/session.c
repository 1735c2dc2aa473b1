/* session.c -- a session's request queue and its state. lifecycle/open_close.c opens and closes it.
 */
#include "client/session_internal.h"

#include "base/assert.h"
#include "base/mem.h"
#include "client/executor_internal.h"
#include "command/acl/acl_users.h"
#include "kv/keyspace/keyspace_prefetch.h"
#include "replica/call/calls.h"
#include "replica/resources/memory_guard.h"
#include "replica/time/patience.h"

enum { SESSION_KEEP_BYTES = 16 * 1024 };

void session_reference(struct session *session)
{
    session->references++;
}

void *session_owner(const struct session *session)
{
    return session->owner;
}

enum session_kind session_kind(const struct session *session)
{
    return session->kind;
}

struct buf *session_output(struct session *session)
{
    return &session->output;
}

void session_set_output_bounds(struct session *session, uint64_t hold_bytes, uint64_t bytes_max)
{
    uint64_t fitting = memory_guard_buffer_bytes_max(session->executor->replica);
    if (bytes_max == LIMIT_OUTPUT_BYTES && fitting < bytes_max) { /* the operator has set none */
        bytes_max = fitting;
    }
    session->output_hold_bytes = hold_bytes;
    session->reply.bytes_max = bytes_max;
}

bool session_is_cut(const struct session *session)
{
    return session->reply.is_cut;
}

uint32_t session_unanswered(const struct session *session)
{
    return session->requests_count;
}

bool session_is_busy(const struct session *session)
{
    uint64_t with_one_more = (uint64_t)session->requests_count + 1;
    bool is_over_share = with_one_more * session->executor->clients_count > LIMIT_NODE_REQUESTS;
    return session->requests_count >= LIMIT_SESSION_REQUESTS ||
           (session->requests_count >= LIMIT_SESSION_REQUESTS_SHARED && is_over_share);
}

bool session_is_put_off(const struct session *session)
{
    return session_waits(session) || session->is_held_back || session->queries.job != NULL;
}

bool session_awaits_turn(const struct session *session)
{
    return session->write_ticket.is_waiting || forward_window_is_awaited(session);
}

bool session_may_be_slowed(const struct session *session)
{
    return session->write_ticket.since_ms != 0 || session->executor->backpressure.waiting_count > 0;
}

bool session_is_closing(const struct session *session)
{
    return session->is_closing && session->requests_count == 0 && session->closing_error == NULL;
}

bool session_is_killed(const struct session *session)
{
    return session->is_killed;
}

bool session_is_evicted(const struct session *session)
{
    return session->is_evicted;
}

bool session_is_local(const struct session *session)
{
    return session->is_unix || strncmp(session->address, "127.", 4) == 0 ||
           strncmp(session->address, "[::1]", 5) == 0;
}

uint32_t session_wrong_passwords(const struct session *session)
{
    return session->wrong_passwords;
}

uint64_t session_input_bytes_max(const struct session *session)
{
    return memory_guard_buffer_bytes_max(session->executor->replica);
}

bool session_input_fits(const struct session *session)
{
    return session->input_buffered_bytes <= session_input_bytes_max(session);
}

void session_note_large(struct session *session, uint64_t command_bytes)
{
    patience_note_input(session->executor->replica, command_bytes);
}

void session_begin_lookups(const struct session *session, const struct command *command)
{
    keyspace_set_unnoted(replica_keyspace(session->executor->replica),
                         session->is_no_touch && !command_has(command, TRAIT_ALWAYS_TOUCHES));
}

void session_end_lookups(const struct session *session)
{
    keyspace_set_unnoted(replica_keyspace(session->executor->replica), false);
}

void session_touch(struct session *session)
{
    if (session->is_open && list_is_empty(&session->touched_link)) {
        list_push_back(&session->executor->touched, &session->touched_link);
    }
}

void session_resume_later(struct session *session)
{
    if (session->is_open && list_is_empty(&session->resumed_link)) {
        list_push_back(&session->executor->resumed, &session->resumed_link);
    }
    session->executor->has_resumed = true;
}

bool session_take_silence(struct session *session)
{
    if (session->reply_mode == SESSION_REPLY_SKIP) {
        session->reply_mode = SESSION_REPLY_ON;
        return true;
    }
    return session->reply_mode == SESSION_REPLY_OFF;
}

void session_push_write(struct session *session)
{
    session->requests_count++;
    session->writes_count++;
    session->writes_taken++;
}

static void note_answered(struct session *session)
{
    ASSERT(session->requests_count > 0);
    session->requests_count--;
    if (session->requests_count == 0) {
        session->is_unsettled = false;
        session->is_inspected = false;
        session->is_renamed = false;
    }
}

void session_pop_write(struct session *session)
{
    ASSERT(session->writes_count > 0);
    session->writes_count--;
    session->has_write_failed = false;
    session->changes_users = session->changes_users && session->writes_count > 0;
    note_answered(session);
}

void session_push(struct session *session, const struct request *request,
                  const struct slice *arguments, struct slice reply)
{
    size_t bytes = reply.size;
    for (uint32_t i = 0; i < request->arguments_count; i++) {
        bytes += sizeof(uint32_t) + arguments[i].size;
    }
    ASSERT(bytes <= UINT32_MAX);
    uint8_t *at = buf_reserve(&session->requests, sizeof(*request) + bytes);
    struct __attribute__((packed, may_alias)) {
        struct request request;
    } *queued = memcpy(at, request, sizeof(*request));
    queued->request.bytes = (uint32_t)bytes;
    queued->request.reply_bytes = (uint32_t)reply.size;
    queued->request.taken_ms = executor_now_ms(session->executor);
    queued->request.writes_before = session->writes_taken;
    at += sizeof(*request);
    for (uint32_t i = 0; i < request->arguments_count; i++) {
        uint32_t size = (uint32_t)arguments[i].size;
        memcpy(at, &size, sizeof(size));
        at += sizeof(size);
        if (size > 0) {
            memcpy(at, arguments[i].bytes, size);
        }
        at += size;
    }
    if (reply.size > 0) {
        memcpy(at, reply.bytes, reply.size);
    }
    buf_commit(&session->requests, sizeof(*request) + bytes);
    session->requests_pushed += sizeof(*request) + bytes;
    session->requests_count++;
}

bool session_peek(const struct session *session, struct request *out)
{
    if (session->requests_count == session->writes_count) {
        return false;
    }
    memcpy(out, buf_slice(&session->requests).bytes, sizeof(*out));
    return out->writes_before <= session->writes_taken - session->writes_count;
}

const struct slice *session_arguments(const struct session *session, const struct request *request,
                                      size_t offset)
{
    struct executor *executor = session->executor;
    if (executor->arguments_capacity < request->arguments_count) {
        executor->arguments_capacity = request->arguments_count + 64;
        executor->arguments = mem_realloc(executor->arguments, executor->arguments_capacity *
                                                                   sizeof(*executor->arguments));
    }
    struct slice *slices = executor->arguments;
    const uint8_t *at = buf_slice(&session->requests).bytes + offset + sizeof(*request);
    for (uint32_t i = 0; i < request->arguments_count; i++) {
        uint32_t size;
        memcpy(&size, at, sizeof(size));
        at += sizeof(size);
        slices[i] = slice_of(at, size);
        at += size;
    }
    return slices;
}

uint32_t session_prefetch(const struct session *session, const struct keyspace *keyspace)
{
    struct keyspace_prefetch prefetch;
    prefetch.count = 0;
    const uint8_t *at = buf_slice(&session->requests).bytes;
    uint32_t count = 0;
    uint32_t reads = session->requests_count - session->writes_count;
    while (count < reads && count < KEYSPACE_PREFETCH_MAX) {
        struct request request;
        memcpy(&request, at, sizeof(request));
        at += sizeof(request);
        if (request.arguments_count > 1 && request_is_read(&request)) {
            struct slice words[3]; /* the name, the key, and perhaps an element */
            const uint32_t words_count = request.arguments_count == 3 ? 3 : 2;
            const uint8_t *word = at;
            for (uint32_t i = 0; i < words_count; i++) {
                uint32_t size;
                memcpy(&size, word, sizeof(size));
                words[i] = slice_of(word + sizeof(size), size);
                word += sizeof(size) + size;
            }
            keyspace_prefetch_add_command(&prefetch, keyspace, request.database, words + 1,
                                          words_count - 1);
        }
        at += request.bytes;
        count++;
    }
    keyspace_prefetch_items(&prefetch);
    return count;
}

void session_pop(struct session *session, const struct request *request)
{
    note_answered(session);
    if (wait_entry_is_parked(&session->parked_read)) {
        wait_entry_cancel(session->executor, &session->parked_read);
    }
    cold_reads_pass_on(&session->cold, request->is_cold, executor_now_ms(session->executor));
    due_reads_pass_on(session->executor->replica, &session->due);
    buf_consume(&session->requests, sizeof(*request) + request->bytes);
    if (buf_size(&session->requests) == 0 && session->requests.capacity > SESSION_KEEP_BYTES) {
        buf_deinit(&session->requests);
    }
}

void executor_answered(struct session *session)
{
    if (session->requests_count == 0) {
        if (session->is_stalled) {
            session->is_stalled = false;
            wait_entry_cancel(session->executor, &session->parked);
        }
        if (session->closing_error != NULL && session->is_open) {
            if (session->reply_mode == SESSION_REPLY_ON) {
                reply_error_format(&session->reply, "ERR %s", session->closing_error);
            }
            mem_free(session->closing_error);
            session->closing_error = NULL;
        }
    }
    session_touch(session);
}

bool node_is_in_cluster_mode(const struct session *session)
{
    return replica_options(session->executor->replica)->is_cluster && !session->is_on_plain_port;
}

bool forward_is_wanted(const struct session *session)
{
    return session->routing != FORWARD_NEVER &&
           (session->kind == SESSION_HTTP ||
            (session->kind == SESSION_RESP && !node_is_in_cluster_mode(session)));
}

bool forward_is_on(const struct session *session)
{
    return calls_are_needed(session->executor->replica) && forward_is_wanted(session);
}

bool forward_searches(const struct session *session)
{
    return calls_are_needed(session->executor->replica) && session->routing != FORWARD_NEVER;
}
