/* acl_log.c -- see acl_log.h. */
#include "client/auth/acl_log.h"

#include <stdio.h>

#include "base/mem.h"
#include "base/number.h"
#include "client/auth/identity.h"
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "client/pubsub/fanout.h"
#include "client/stats/client_stats.h"
#include "command/command_doubles.h"

enum {
    /* What is refused again within this counts as one entry. */
    SAME_MS = 60 * 1000,
    OBJECT_BYTES_MAX = 1024,
    GET_DEFAULT = 10,
    /* The price of describing a client, in addition to one step for each byte. */
    DESCRIPTION_STEPS = 200,
};

#define WRONG_PASSWORD "auth"

struct acl_entry {
    struct list link;
    uint64_t count;
    uint64_t last_ms;
    uint64_t id;
    int64_t created_wall_ms;
    uint64_t created_ms;
    const char *reason;
    enum acl_log_context context;
    char *object;
    size_t object_size;
    char *user;
    size_t user_size;
    struct buf client; /* as in CLIENT LIST */
};

static void drop(struct acl_log *log, struct acl_entry *entry)
{
    list_remove(&entry->link);
    mem_free(entry->object);
    mem_free(entry->user);
    buf_deinit(&entry->client);
    mem_free(entry);
    log->count--;
}

void acl_log_init(struct acl_log *log)
{
    list_init(&log->entries);
}

void acl_log_deinit(struct acl_log *log)
{
    while (log->count > 0) {
        drop(log, LIST_MEMBER(log->entries.next, struct acl_entry, link));
    }
}

/* ---- Adding ---- */

struct refusal {
    const char *reason;
    enum acl_log_context context;
    struct slice object;
    struct slice user;
};

/* The part of a key or name that an entry keeps. */
static struct slice shorten(struct slice text)
{
    return slice_of(text.bytes, text.size < OBJECT_BYTES_MAX ? text.size : OBJECT_BYTES_MAX);
}

static bool is_same(const struct acl_entry *entry, const struct refusal *refusal, uint64_t now_ms)
{
    return entry->reason == refusal->reason && entry->context == refusal->context &&
           now_ms - entry->last_ms <= SAME_MS &&
           slice_equals(slice_of(entry->object, entry->object_size), shorten(refusal->object)) &&
           slice_equals(slice_of(entry->user, entry->user_size), shorten(refusal->user));
}

static struct acl_entry *find(const struct acl_log *log, const struct refusal *refusal,
                              uint64_t now_ms)
{
    enum { LOOKS_MAX = 10 }; /* at the newest */
    uint32_t looks = 0;
    for (struct list *link = log->entries.next; link != &log->entries && looks < LOOKS_MAX;
         link = link->next, looks++) {
        struct acl_entry *entry = LIST_MEMBER(link, struct acl_entry, link);
        if (is_same(entry, refusal, now_ms)) {
            return entry;
        }
    }
    return NULL;
}

static void add(struct session *session, const struct refusal *refusal)
{
    struct executor *executor = session->executor;
    struct acl_log *log = executor->acl_log;
    uint64_t now_ms = executor_now_ms(executor);
    struct acl_entry *entry = find(log, refusal, now_ms);
    if (fanout_is_used_up(executor->fanout, FANOUT_ACL_LOG)) {
        if (entry != NULL) {
            entry->count++;
        }
        return;
    }
    if (entry == NULL) {
        entry = mem_alloc_zeroed(1, sizeof(*entry));
        entry->id = log->next_id++;
        entry->created_ms = now_ms;
        entry->created_wall_ms = node_host(session)->wall_us(node_host(session)->context) / 1000;
        entry->reason = refusal->reason;
        entry->context = refusal->context;
        entry->object_size = shorten(refusal->object).size;
        entry->object = mem_copy_bytes(refusal->object.bytes, entry->object_size);
        entry->user_size = shorten(refusal->user).size;
        entry->user = mem_copy_bytes(refusal->user.bytes, entry->user_size);
        log->count++;
    } else {
        list_remove(&entry->link);
    }
    list_push_back(log->entries.next, &entry->link);
    entry->count++;
    entry->last_ms = now_ms;
    buf_clear(&entry->client);
    node_describe_client(session, now_ms, &entry->client);
    fanout_charge(executor->fanout, FANOUT_ACL_LOG, DESCRIPTION_STEPS + buf_size(&entry->client));
    while (log->count > replica_options(executor->replica)->acl_log_entries_max) {
        drop(log, LIST_MEMBER(log->entries.previous, struct acl_entry, link));
    }
}

void acl_log_denial(struct session *session, const struct acl_denial *denial,
                    enum acl_log_context context)
{
    static const char *const reasons[] = {
        [ACL_ALLOWED] = "none",       [ACL_NO_COMMAND] = "command", [ACL_NO_KEY] = "key",
        [ACL_NO_CHANNEL] = "channel", [ACL_NO_SORT_OPTION] = "key",
    };
    session->executor->stats->denials[denial->reason]++;
    add(session,
        &(struct refusal){reasons[denial->reason], context, denial->object, login_name(session)});
}

void acl_log_password(struct session *session, struct slice user, struct slice command)
{
    add(session, &(struct refusal){WRONG_PASSWORD, ACL_LOG_TOPLEVEL, command, user});
}

void acl_log_certificate(struct session *session, struct slice user)
{
    session->executor->stats->refused_certificates++;
    add(session, &(struct refusal){"tls-cert", ACL_LOG_TOPLEVEL, SLICE_LITERAL(""), user});
}

/* ---- ACL LOG ---- */

static void reply_entry(struct session *session, const struct acl_entry *entry, uint64_t now_ms)
{
    struct reply *reply = &session->reply;
    static const char *const contexts[] = {"toplevel", "multi", "lua"};
    reply_map(reply, 10);
    reply_bulk_string(reply, "count");
    reply_integer(reply, (int64_t)entry->count);
    reply_bulk_string(reply, "reason");
    reply_bulk_string(reply, entry->reason);
    reply_bulk_string(reply, "context");
    reply_bulk_string(reply, contexts[entry->context]);
    reply_bulk_string(reply, "object");
    reply_bulk(reply, slice_of(entry->object, entry->object_size));
    reply_bulk_string(reply, "username");
    reply_bulk(reply, slice_of(entry->user, entry->user_size));
    reply_bulk_string(reply, "age-seconds");
    command_reply_double(replica_keyspace(session->executor->replica), reply,
                         (double)(now_ms - entry->last_ms) / 1000);
    reply_bulk_string(reply, "client-info");
    struct slice client = buf_slice(&entry->client);
    reply_bulk(reply, slice_of(client.bytes, client.size - 1)); /* without its line end */
    reply_bulk_string(reply, "entry-id");
    reply_integer(reply, (int64_t)entry->id);
    reply_bulk_string(reply, "timestamp-created");
    reply_integer(reply, entry->created_wall_ms);
    reply_bulk_string(reply, "timestamp-last-updated");
    reply_integer(reply, entry->created_wall_ms + (int64_t)(entry->last_ms - entry->created_ms));
}

enum execute_result node_acl_log(struct session *session, const struct slice *arguments,
                                 uint32_t arguments_count)
{
    struct acl_log *log = session->executor->acl_log;
    int64_t wanted = GET_DEFAULT;
    if (arguments_count == 3 && slice_is_word(arguments[2], "reset")) {
        acl_log_deinit(log);
        reply_ok(&session->reply);
        return EXECUTE_TAKEN;
    }
    if (arguments_count > 3 ||
        (arguments_count == 3 && !number_parse_int64(arguments[2], &wanted))) {
        reply_error(&session->reply, arguments_count > 3
                                         ? "ERR syntax error"
                                         : "ERR value is not an integer or out of range");
        return EXECUTE_TAKEN;
    }
    uint64_t count = wanted < 0 ? 0 : (uint64_t)wanted;
    count = count < log->count ? count : log->count;
    reply_array(&session->reply, count);
    struct list *link = log->entries.next;
    for (uint64_t i = 0; i < count; i++, link = link->next) {
        reply_entry(session, LIST_MEMBER(link, struct acl_entry, link),
                    executor_now_ms(session->executor));
    }
    return EXECUTE_TAKEN;
}
