/* node_client_list.c -- CLIENT LIST, INFO and KILL: the connections of this node. */
#include "base/number.h"
#include "base/quote.h"
#include "client/auth/identity.h"
#include "client/blocking/blocked_client.h"
#include "client/client_memory.h"
#include "client/client_pause.h"
#include "client/node_commands.h"
#include "client/pubsub/pubsub.h"
#include "client/pubsub/tracking.h"
#include "client/replication/export.h"
#include "client/transaction.h"
#include "command/acl/acl_users.h"
#include "command/left_out.h"

enum { FLAGS_BYTES = 16 };

/* The letters that CLIENT LIST explains, in the order of Redis 7.0. */
static void describe_flags(const struct session *session, char out[FLAGS_BYTES])
{
    const struct {
        bool is_set;
        char letter;
    } flags[] = {
        {session_monitors(session), 'O'},
        {export_is_client(session), 'S'},
        {session->transaction->is_open, 'x'},
        {pubsub_listens(session), 'P'},
        {blocked_has_places(session->blocked) || session_waits(session) ||
             client_pause_is_holding(session),
         'b'},
        {session->tracking->is_on, 't'},
        {session->tracking->is_redirect_broken, 'R'},
        {session->tracking->is_broadcast, 'B'},
        {session->is_unix, 'U'},
        {session->is_local_reader, 'r'},
        {session->is_no_evict, 'e'},
        {session->is_no_touch, 'T'}, /* of Redis 7.2 */
    };
    size_t count = 0;
    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++) {
        if (flags[i].is_set) {
            out[count++] = flags[i].letter;
        }
    }
    if (count == 0) {
        out[count++] = 'N';
    }
    out[count] = '\0';
}

void node_describe_client(const struct session *session, uint64_t now_ms, struct buf *out)
{
    uint64_t input = session->input_buffered_bytes;
    uint64_t input_free =
        session->input_capacity_bytes > input ? session->input_capacity_bytes - input : 0;
    size_t output = buf_size(&session->output);
    char flags[FLAGS_BYTES];
    describe_flags(session, flags);
    const char *command = session->last_command == NULL ? "NULL" : session->last_command->name;
    buf_append_format(
        out,
        "id=%llu addr=%s laddr=%s fd=%d name=%s age=%llu idle=%llu flags=%s db=%u sub=%u psub=%u "
        "ssub=%u multi=%d watch=%u qbuf=%llu qbuf-free=%llu argv-mem=%zu multi-mem=%zu rbs=%zu "
        "rbp=0 obl=%zu oll=0 omem=%zu tot-mem=%zu events=r cmd=%s user=",
        (unsigned long long)session->id, session->address, session->local_address,
        session->descriptor, session->name == NULL ? "" : session->name,
        (unsigned long long)(now_ms - session->created_ms) / 1000,
        (unsigned long long)(now_ms - session->last_used_ms) / 1000, flags, session->database,
        session->subscriptions->counts[PUBSUB_CHANNEL],
        session->subscriptions->counts[PUBSUB_PATTERN],
        session->subscriptions->counts[PUBSUB_SHARD],
        session->transaction->is_open ? (int)session->transaction->commands_count : -1,
        session->transaction->watches_count, (unsigned long long)input,
        (unsigned long long)input_free, buf_size(&session->requests),
        session->transaction->commands.capacity + session->transaction->watches.capacity,
        session->output.capacity, output, output, client_memory_of(session), command);
    quote_append_line(out, login_name(session));
    buf_append_format(out, " redir=%lld resp=%d lib-name=%s lib-ver=%s\n",
                      tracking_redirect_shown(session), (int)session->reply.protocol,
                      session->library_name == NULL ? "" : session->library_name,
                      session->library_version == NULL ? "" : session->library_version);
}

void node_count_clients(const struct executor *executor, struct buf *out)
{
    uint32_t subscribers = 0;
    uint32_t watching = 0;
    uint64_t watched_keys = 0;
    for (struct list *link = executor->sessions.next; link != &executor->sessions;
         link = link->next) {
        const struct session *session = LIST_MEMBER(link, struct session, link);
        subscribers += pubsub_listens(session);
        watching += session->transaction->watches_count > 0;
        watched_keys += session->transaction->watches_count;
    }
    buf_append_format(out,
                      "pubsub_clients:%u\r\nwatching_clients:%u\r\ntotal_watched_keys:%llu\r\n"
                      "total_blocking_keys:%u\r\ntotal_blocking_keys_on_nokey:%u\r\n",
                      subscribers, watching, (unsigned long long)watched_keys,
                      executor->blocked->keys.names.count, executor->blocked->group_keys);
}

static void reply_text(struct session *session, struct buf *text)
{
    reply_verbatim(&session->reply, "txt", buf_slice(text));
    buf_deinit(text);
}

enum execute_result node_client_info(struct session *session, const struct slice *arguments,
                                     uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    struct buf text = {0};
    node_describe_client(session, executor_now_ms(session->executor), &text);
    reply_text(session, &text);
    return EXECUTE_TAKEN;
}

/* Types of clients that Redis knows; there are no masters here. */
enum client_type { CLIENT_ANY, CLIENT_NORMAL, CLIENT_PUBSUB, CLIENT_REPLICA, CLIENT_MASTER };

static bool parse_type(struct slice word, enum client_type *out)
{
    bool is_replica = slice_is_word(word, "slave") || slice_is_word(word, "replica");
    *out = slice_is_word(word, "normal")   ? CLIENT_NORMAL
           : slice_is_word(word, "pubsub") ? CLIENT_PUBSUB
           : slice_is_word(word, "master") ? CLIENT_MASTER
           : is_replica                    ? CLIENT_REPLICA
                                           : CLIENT_ANY;
    return *out != CLIENT_ANY;
}

static bool is_of_type(const struct session *session, enum client_type type)
{
    enum client_type own = export_is_client(session) ? CLIENT_REPLICA
                           : pubsub_listens(session) ? CLIENT_PUBSUB
                                                     : CLIENT_NORMAL;
    return type == CLIENT_ANY || type == own;
}

static void reply_unknown_type(struct session *session, struct slice type)
{
    reply_error_format(&session->reply, "ERR Unknown client type '%.*s'",
                       (int)(type.size < 128 ? type.size : 128), (const char *)type.bytes);
}

/* One that is killed is gone, as in Redis, though its connection is closed a moment later. */
static bool is_client(const struct session *session)
{
    return session->kind != SESSION_HTTP && !session->is_killed;
}

struct session *node_find_client(struct executor *executor, uint64_t id)
{
    for (struct list *link = executor->sessions.next; link != &executor->sessions;
         link = link->next) {
        struct session *session = LIST_MEMBER(link, struct session, link);
        if (is_client(session) && session->id == id) {
            return session;
        }
    }
    return NULL;
}

static bool parse_id(struct session *session, struct slice word, uint64_t *id)
{
    int64_t number;
    if (!number_parse_int64(word, &number)) {
        reply_error(&session->reply, "ERR Invalid client ID");
        return false;
    }
    *id = number < 0 ? 0 : (uint64_t)number; /* 0: nobody's */
    return true;
}

static void list_ids(struct session *session, const struct slice *ids, uint32_t ids_count)
{
    struct buf text = {0};
    for (uint32_t i = 0; i < ids_count; i++) {
        uint64_t id;
        if (!parse_id(session, ids[i], &id)) {
            buf_deinit(&text);
            return;
        }
        const struct session *found = node_find_client(session->executor, id);
        if (found != NULL) {
            node_describe_client(found, executor_now_ms(session->executor), &text);
        }
    }
    reply_text(session, &text);
}

enum execute_result node_client_list(struct session *session, const struct slice *arguments,
                                     uint32_t arguments_count)
{
    struct executor *executor = session->executor;
    enum client_type type = CLIENT_ANY;
    if (arguments_count == 4 && slice_is_word(arguments[2], "type")) {
        if (!parse_type(arguments[3], &type)) {
            reply_unknown_type(session, arguments[3]);
            return EXECUTE_TAKEN;
        }
    } else if (arguments_count > 3 && slice_is_word(arguments[2], "id")) {
        list_ids(session, arguments + 3, arguments_count - 3);
        return EXECUTE_TAKEN;
    } else if (arguments_count != 2) {
        reply_error(&session->reply, "ERR syntax error");
        left_out_explain(arguments, arguments_count, &session->reply);
        return EXECUTE_TAKEN;
    }
    struct buf text = {0};
    for (struct list *link = executor->sessions.next; link != &executor->sessions;
         link = link->next) {
        const struct session *listed = LIST_MEMBER(link, struct session, link);
        if (is_client(listed) && is_of_type(listed, type)) {
            node_describe_client(listed, executor_now_ms(executor), &text);
        }
    }
    reply_text(session, &text);
    return EXECUTE_TAKEN;
}

/* What CLIENT KILL is to close; unset slices match everything. */
struct kill_filter {
    struct slice address;
    struct slice local_address;
    uint64_t id;          /* 0: any */
    uint64_t age_seconds; /* MAXAGE: only connections at least this old */
    enum client_type type;
    struct slice user;
    bool spares_self;
};

static bool parse_age(struct session *session, struct slice word, uint64_t *seconds)
{
    int64_t number;
    if (!number_parse_int64(word, &number)) {
        reply_error(&session->reply, "ERR maxage is not an integer or out of range");
        return false;
    }
    if (number < 1) {
        reply_error(&session->reply, "ERR maxage should be greater than 0");
        return false;
    }
    *seconds = (uint64_t)number;
    return true;
}

static bool parse_filter(struct session *session, const struct slice *arguments, uint32_t count,
                         struct kill_filter *filter)
{
    for (uint32_t i = 0; i + 1 < count; i += 2) {
        struct slice value = arguments[i + 1];
        if (slice_is_word(arguments[i], "id")) {
            int64_t id;
            if (!number_parse_int64(value, &id) || id < 1) {
                reply_error(&session->reply, "ERR client-id should be greater than 0");
                return false;
            }
            filter->id = (uint64_t)id;
        } else if (slice_is_word(arguments[i], "maxage")) {
            if (!parse_age(session, value, &filter->age_seconds)) {
                return false;
            }
        } else if (slice_is_word(arguments[i], "addr")) {
            filter->address = value;
        } else if (slice_is_word(arguments[i], "laddr")) {
            filter->local_address = value;
        } else if (slice_is_word(arguments[i], "type")) {
            if (!parse_type(value, &filter->type)) {
                reply_unknown_type(session, value);
                return false;
            }
        } else if (slice_is_word(arguments[i], "user")) {
            filter->user = value;
            if (acl_users_find(replica_users(session->executor->replica), value) == NULL) {
                reply_error_format(&session->reply, "ERR No such user '%.*s'",
                                   (int)(value.size < 128 ? value.size : 128),
                                   (const char *)value.bytes);
                return false;
            }
        } else if (slice_is_word(arguments[i], "skipme") &&
                   (slice_is_word(value, "yes") || slice_is_word(value, "no"))) {
            filter->spares_self = slice_is_word(value, "yes");
        } else {
            reply_error(&session->reply, "ERR syntax error");
            return false;
        }
    }
    return true;
}

static bool matches(const struct session *session, const struct kill_filter *filter)
{
    uint64_t age_seconds = (executor_now_ms(session->executor) - session->created_ms) / 1000;
    return is_client(session) && is_of_type(session, filter->type) &&
           age_seconds >= filter->age_seconds && (filter->id == 0 || filter->id == session->id) &&
           (filter->user.bytes == NULL || slice_equals(filter->user, login_name(session))) &&
           (filter->address.bytes == NULL ||
            slice_equals(filter->address, slice_of_string(session->address))) &&
           (filter->local_address.bytes == NULL ||
            slice_equals(filter->local_address, slice_of_string(session->local_address)));
}

static uint32_t kill_matching(struct session *self, const struct kill_filter *filter)
{
    struct executor *executor = self->executor;
    uint32_t killed = 0;
    for (struct list *link = executor->sessions.next; link != &executor->sessions;
         link = link->next) {
        struct session *session = LIST_MEMBER(link, struct session, link);
        if (!matches(session, filter) || (session == self && filter->spares_self)) {
            continue;
        }
        if (session == self) {
            session->is_closing = true; /* after its own reply */
            session_touch(session);
        } else {
            session_kill(session);
        }
        killed++;
    }
    return killed;
}

enum execute_result node_client_kill(struct session *session, const struct slice *arguments,
                                     uint32_t arguments_count)
{
    struct kill_filter filter = {.spares_self = true};
    if (arguments_count == 3) {
        filter.address = arguments[2];
        filter.spares_self = false;
        if (kill_matching(session, &filter) == 0) {
            reply_error(&session->reply, "ERR No such client");
        } else {
            reply_ok(&session->reply);
        }
        return EXECUTE_TAKEN;
    }
    if (arguments_count % 2 != 0) {
        reply_error(&session->reply, "ERR syntax error");
    } else if (parse_filter(session, arguments + 2, arguments_count - 2, &filter)) {
        reply_integer(&session->reply, kill_matching(session, &filter));
    } else {
        left_out_explain(arguments, arguments_count, &session->reply);
    }
    return EXECUTE_TAKEN;
}
