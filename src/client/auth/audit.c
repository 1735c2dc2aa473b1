/* audit.c -- see audit.h. */
#include "client/auth/audit.h"

#include <string.h>

#include "base/jsonw.h"
#include "base/utf8.h"
#include "client/auth/identity.h"
#include "client/executor_internal.h"
#include "client/pubsub/fanout.h"
#include "client/stats/slow_log.h"
#include "command/acl/acl_user.h"
#include "command/command_docs.h"
#include "command/command_secret.h"

enum {
    IS_KNOWN = 0x80, /* in audit.events */
    /* The price of a line about a script's call, in addition to one step for each of its bytes. */
    LINE_STEPS = 200,
};

void audit_deinit(struct audit *audit)
{
    buf_deinit(&audit->line);
}

uint32_t audit_events(const struct executor *executor)
{
    return replica_options(executor->replica)->audit_events;
}

/* ---- Which commands ---- */

/* Monitoring sends these administrative commands all the time. */
static bool only_looks(const struct audit_act *act)
{
    return command_has(act->command, TRAIT_ONLY_REPORTS) ||
           (act->command->id == COMMAND_ACL_LOG &&
            (act->arguments_count != 3 || !slice_is_word(act->arguments[2], "reset")));
}

static uint32_t look_up(const struct command *command)
{
    if (command->class == COMMAND_CLASS_READ) {
        return 0;
    }
    bool is_write =
        command->class == COMMAND_CLASS_WRITE || (command->flags & COMMAND_FLAG_WRITE) != 0;
    bool is_admin =
        command_is_in_category(command, "admin") || command_is_in_category(command, "dangerous");
    return (is_write ? AUDIT_WRITES : 0) | (is_admin ? AUDIT_ADMIN : 0);
}

/* As what an act is to be told; NULL: it is not. */
static const char *find_event(struct audit *audit, const struct audit_act *act, uint32_t wanted)
{
    uint8_t *known = &audit->events[act->command->id];
    if (act->denied != NULL) {
        return (wanted & AUDIT_DENIED) != 0 ? "denied" : NULL;
    }
    if (act->command->id == COMMAND_EXEC) {
        /* Its commands speak for themselves, unless nobody knows what became of them. */
        return act->arguments == NULL && (wanted & (AUDIT_ADMIN | AUDIT_WRITES)) != 0 ? "write"
                                                                                      : NULL;
    }
    if (*known == 0) {
        *known = (uint8_t)(IS_KNOWN | look_up(act->command));
    }
    if ((*known & wanted & AUDIT_ADMIN) != 0 && !only_looks(act)) {
        return "admin";
    }
    return (*known & wanted & AUDIT_WRITES) != 0 ? "write" : NULL;
}

/* ---- Lines ---- */

/* The front of a value that is shown: without half a character at its end. */
static struct slice cut(struct slice value)
{
    enum { CHARACTER_BYTES_MAX = 4 };
    size_t size =
        value.size < SLOW_LOG_ARGUMENT_BYTES_MAX ? value.size : SLOW_LOG_ARGUMENT_BYTES_MAX;
    for (size_t back = 0; size < value.size && back < CHARACTER_BYTES_MAX; back++) {
        if ((value.bytes[size - back] & 0xc0) != 0x80) {
            return slice_of(value.bytes, size - back);
        }
    }
    return slice_of(value.bytes, size);
}

/* Writes a string. A value that is truncated or not UTF-8 becomes an object that says so. */
static void put_value(struct jsonw *line, const char *name, struct slice value)
{
    struct slice shown = cut(value);
    bool is_text = utf8_is_valid(shown);
    if (is_text && shown.size == value.size) {
        jsonw_string(line, name, value);
        return;
    }
    jsonw_begin_object(line, name);
    if (is_text) {
        jsonw_string(line, "text", shown);
    } else {
        jsonw_base64(line, "base64", shown);
    }
    if (shown.size < value.size) {
        jsonw_uint(line, "more_bytes", value.size - shown.size);
    }
    jsonw_end_object(line);
}

static struct jsonw begin_event(struct audit *audit, const char *event)
{
    struct jsonw line = {.out = &audit->line, .is_for_log = true};
    buf_clear(line.out);
    jsonw_text(&line, "event", event);
    return line;
}

/* user is empty if it is unknown. */
static struct jsonw begin_line(struct executor *executor, const char *event, struct slice user,
                               const char *address, const char *via)
{
    struct jsonw line = begin_event(executor->audit, event);
    if (user.size == 0) {
        jsonw_null(&line, "user");
    } else {
        put_value(&line, "user", user);
    }
    jsonw_text(&line, "address", address);
    jsonw_text(&line, "via", via);
    return line;
}

static void end_line(const struct executor *executor)
{
    const struct replica_host *host = replica_host(executor->replica);
    host->audit(host->context, buf_slice(&executor->audit->line));
}

static void put_command(struct jsonw *line, const struct audit_act *act)
{
    uint32_t first = act->command->container == NULL ? 1 : 2;
    uint32_t count = act->arguments_count;
    uint32_t end = count > first + SLOW_LOG_ARGUMENTS_MAX ? first + SLOW_LOG_ARGUMENTS_MAX : count;
    jsonw_text(line, "command", act->command->name);
    if (act->arguments == NULL) {
        return;
    }
    jsonw_begin_array(line, "arguments");
    for (uint32_t i = first; i < end; i++) {
        bool is_secret = command_argument_is_secret(act->command, act->arguments, i);
        put_value(line, NULL, is_secret ? SLICE_LITERAL(COMMAND_SECRET_SHOWN) : act->arguments[i]);
    }
    jsonw_end_array(line);
    if (end < count) {
        jsonw_uint(line, "more_arguments", count - end);
    }
}

static void put_error(struct jsonw *line, struct slice reply)
{
    size_t size = 1;
    while (size < reply.size && reply.bytes[size] > ' ') {
        size++;
    }
    jsonw_text(line, "outcome", "error");
    put_value(line, "error", slice_of(reply.bytes + 1, size - 1));
}

static void put_outcome(struct jsonw *line, const struct audit_act *act)
{
    if (act->denied != NULL) {
        jsonw_text(line, "outcome", "denied");
        jsonw_text(line, "reason", act->denied);
    } else if (act->reply.size > 0 && act->reply.bytes[0] == '-') {
        put_error(line, act->reply);
    } else {
        jsonw_text(line, "outcome", "done");
    }
    if (act->index != 0) {
        jsonw_uint(line, "index", act->index);
    }
}

static const char *way_of(const struct session *session)
{
    return session->kind == SESSION_HTTP ? "http" : "resp";
}

/* ---- Strangers ---- */

static void tell_omitted(struct executor *executor, uint64_t *count, const char *reason)
{
    struct audit *audit = executor->audit;
    if (*count > 0 && audit_events(executor) != 0) {
        struct jsonw line = begin_event(audit, "dropped");
        jsonw_uint(&line, "dropped", *count);
        jsonw_text(&line, "reason", reason);
        end_line(executor);
    }
    *count = 0;
}

static void report_omitted_calls(struct executor *executor)
{
    tell_omitted(executor, &executor->audit->omitted_calls, "a script called too many commands");
}

void audit_sample(struct executor *executor)
{
    uint64_t second = executor_now_ms(executor) / 1000;
    if (second != executor->audit->strangers_second) {
        tell_omitted(executor, &executor->audit->omitted,
                     "too many events per second from unauthenticated clients");
        report_omitted_calls(executor);
        executor->audit->strangers_second = second;
        executor->audit->strangers_count = 0;
    }
}

/* Whether there is room for one more line about somebody without a user. */
static bool admits_stranger(struct executor *executor)
{
    struct audit *audit = executor->audit;
    audit_sample(executor);
    if (audit->strangers_count < LIMIT_AUDIT_STRANGERS) {
        audit->strangers_count++;
        return true;
    }
    audit->omitted++;
    audit->omitted_ever++;
    return false;
}

/* ---- What is told ---- */

void audit_note(const struct session *session, const struct audit_act *act)
{
    struct executor *executor = session->executor;
    uint32_t wanted = act->events_before | audit_events(executor);
    const char *event = wanted == 0 ? NULL : find_event(executor->audit, act, wanted);
    bool is_stranger = session_needs_auth(session);
    if (event == NULL || (is_stranger && !admits_stranger(executor))) {
        return;
    }
    bool is_call = act->via != NULL && strcmp(act->via, "script") == 0;
    if (is_call && fanout_is_used_up(executor->fanout, FANOUT_AUDIT)) {
        executor->audit->omitted_calls++;
        executor->audit->omitted_ever++;
        return;
    }
    report_omitted_calls(executor);
    struct jsonw line =
        begin_line(executor, event, is_stranger ? slice_of(NULL, 0) : login_name(session),
                   session->address, act->via == NULL ? way_of(session) : act->via);
    put_command(&line, act);
    put_outcome(&line, act);
    if (is_call) {
        fanout_charge(executor->fanout, FANOUT_AUDIT, LINE_STEPS + buf_size(line.out));
    }
    end_line(executor);
}

void audit_note_run(const struct session *session, const struct command_context *run,
                    struct audit_act act)
{
    char denial[ACL_REFUSAL_BYTES];
    act.command = run->command;
    act.arguments_count = run->command->id == COMMAND_EXEC ? 1 : run->arguments_count;
    if (run->denial.reason != ACL_ALLOWED) {
        acl_describe_refusal(&run->denial, denial);
        act.denied = denial;
    }
    audit_note(session, &act);
}

void audit_omit_calls(struct executor *executor, uint64_t count)
{
    if ((audit_events(executor) & AUDIT_WRITES) != 0) {
        executor->audit->omitted_calls += count;
        executor->audit->omitted_ever += count;
    }
}

void audit_login(const struct session *session, bool is_begin)
{
    if ((audit_events(session->executor) & AUDIT_ADMIN) != 0) {
        (void)begin_line(session->executor, is_begin ? "login" : "logout", login_name(session),
                         session->address, way_of(session));
        end_line(session->executor);
    }
}

void audit_note_refusal(struct executor *executor, const struct audit_refusal *refusal)
{
    if ((audit_events(executor) & AUDIT_DENIED) == 0 || !admits_stranger(executor)) {
        return;
    }
    /* A name that nobody has may be a password, in the wrong place. */
    bool is_known = executor_knows_user(executor, refusal->user);
    struct jsonw line = begin_line(executor, "denied", is_known ? refusal->user : slice_of(NULL, 0),
                                   refusal->address, refusal->via);
    jsonw_text(&line, "outcome", "denied");
    jsonw_text(&line, "reason", refusal->reason);
    end_line(executor);
}
