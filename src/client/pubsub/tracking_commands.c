/* tracking_commands.c -- CLIENT TRACKING, CACHING, TRACKINGINFO and GETREDIR. Error texts as in
 * Redis 7.0.
 */
#include "base/number.h"
#include "base/sort.h"
#include "client/node_commands.h"
#include "client/pubsub/pubsub.h"
#include "client/pubsub/tracking.h"

#define SWITCH_REFUSAL(mode)                                                                       \
    "ERR You can't switch " mode " before disabling tracking for this client, and then "           \
    "re-enabling it with a different mode."

#define TOO_MANY_PREFIXES "ERR too many prefixes for one client"

struct prefixes {
    struct slice names[TRACKING_PREFIXES_MAX];
    uint32_t count;
};

/* ---- TRACKING ---- */

/* Returns an error, or NULL. */
static const char *read_redirect(struct session *session, struct slice word,
                                 struct session_tracking *wanted)
{
    int64_t id;
    if (wanted->redirect_id != 0) {
        return "ERR A client can only redirect to a single other client";
    }
    if (!number_parse_int64(word, &id)) {
        return "ERR value is not an integer or out of range";
    }
    struct session *to = id < 1 ? NULL : node_find_client(session->executor, (uint64_t)id);
    if (to == NULL) {
        return "ERR The client ID you want redirect to does not exist";
    }
    wanted->redirect_id = to->id;
    wanted->redirect = tracking_number(to);
    return NULL;
}

/* What stands behind ON or OFF; returns an error, or NULL. */
static const char *read_options(struct session *session, const struct slice *words, uint32_t count,
                                struct session_tracking *wanted, struct prefixes *prefixes)
{
    const char *error = NULL;
    for (uint32_t i = 0; i < count && error == NULL; i++) {
        bool has_value = i + 1 < count;
        if (slice_is_word(words[i], "redirect") && has_value) {
            error = read_redirect(session, words[++i], wanted);
        } else if (slice_is_word(words[i], "bcast")) {
            wanted->is_broadcast = true;
        } else if (slice_is_word(words[i], "optin")) {
            wanted->is_opt_in = true;
        } else if (slice_is_word(words[i], "optout")) {
            wanted->is_opt_out = true;
        } else if (slice_is_word(words[i], "noloop")) {
            wanted->is_no_loop = true;
        } else if (!slice_is_word(words[i], "prefix") || !has_value) {
            error = "ERR syntax error";
        } else if (prefixes->count == TRACKING_PREFIXES_MAX) {
            error = TOO_MANY_PREFIXES;
        } else {
            prefixes->names[prefixes->count++] = words[++i];
        }
    }
    return error;
}

/* Whether options go together, and with those in force; returns an error, or NULL. */
static const char *check_options(const struct session_tracking *own,
                                 const struct session_tracking *wanted, uint32_t prefixes_count)
{
    if (prefixes_count > 0 && !wanted->is_broadcast) {
        return "ERR PREFIX option requires BCAST mode to be enabled";
    }
    if (own->is_on && own->is_broadcast != wanted->is_broadcast) {
        return SWITCH_REFUSAL("BCAST mode on/off");
    }
    if (wanted->is_broadcast && (wanted->is_opt_in || wanted->is_opt_out)) {
        return "ERR OPTIN and OPTOUT are not compatible with BCAST";
    }
    if (wanted->is_opt_in && wanted->is_opt_out) {
        return "ERR You can't specify both OPTIN mode and OPTOUT mode";
    }
    if ((wanted->is_opt_in && own->is_opt_out) || (wanted->is_opt_out && own->is_opt_in)) {
        return SWITCH_REFUSAL("OPTIN/OPTOUT mode");
    }
    return NULL;
}

/* Whether there are keys that begin with both. */
static bool overlap(struct slice a, struct slice b)
{
    size_t bytes = a.size < b.size ? a.size : b.size;
    return slice_equals(slice_of(a.bytes, bytes), slice_of(b.bytes, bytes));
}

static void refuse_overlap(struct session *session, struct slice prefix, const char *whose,
                           struct slice other)
{
    enum { SHOWN_MAX = 128 };
    reply_error_format(
        &session->reply,
        "ERR Prefix '%.*s' overlaps with %s prefix '%.*s'. Prefixes for a single "
        "client must not overlap.",
        (int)(prefix.size < SHOWN_MAX ? prefix.size : SHOWN_MAX), (const char *)prefix.bytes, whose,
        (int)(other.size < SHOWN_MAX ? other.size : SHOWN_MAX), (const char *)other.bytes);
}

static int compare_names(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

/* The session's prefixes, in the order of Redis. */
static void get_prefixes(const struct session *session, struct prefixes *out)
{
    out->count = session->subscriptions->counts[PUBSUB_PREFIX];
    pubsub_get_names(session, PUBSUB_PREFIX, out->names);
    sort_stable(out->names, out->count, sizeof(out->names[0]), compare_names);
}

/* False after an error. */
static bool check_prefixes(struct session *session, const struct prefixes *wanted)
{
    struct prefixes own;
    get_prefixes(session, &own);
    /* Without any, the empty one is meant. */
    uint32_t added_count = wanted->count == 0 ? 1 : wanted->count;
    if (own.count + added_count > TRACKING_PREFIXES_MAX) {
        reply_error(&session->reply, TOO_MANY_PREFIXES);
        return false;
    }
    for (uint32_t i = 0; i < wanted->count; i++) {
        for (uint32_t j = 0; j < own.count; j++) {
            if (overlap(wanted->names[i], own.names[j])) {
                refuse_overlap(session, wanted->names[i], "an existing", own.names[j]);
                return false;
            }
        }
        for (uint32_t j = i + 1; j < wanted->count; j++) {
            if (overlap(wanted->names[i], wanted->names[j])) {
                refuse_overlap(session, wanted->names[i], "another provided", wanted->names[j]);
                return false;
            }
        }
        if (!pubsub_has_room(session->executor->pubsub, wanted->names[i])) {
            reply_error(&session->reply, "ERR too many prefixes on this node");
            return false;
        }
    }
    return true;
}

enum execute_result node_client_tracking(struct session *session, const struct slice *arguments,
                                         uint32_t arguments_count)
{
    struct session_tracking wanted = {.is_on = slice_is_word(arguments[2], "on")};
    struct prefixes prefixes;
    prefixes.count = 0;
    const char *error =
        read_options(session, arguments + 3, arguments_count - 3, &wanted, &prefixes);
    if (error == NULL && !wanted.is_on && !slice_is_word(arguments[2], "off")) {
        error = "ERR syntax error";
    }
    if (error == NULL && wanted.is_on) {
        error = check_options(session->tracking, &wanted, prefixes.count);
    }
    if (error != NULL) {
        reply_error(&session->reply, error);
        return EXECUTE_TAKEN;
    }
    /* The Sentinel port has no keys to track. It needs no password, so it must not reveal any. */
    if (!wanted.is_on || session->kind == SESSION_SENTINEL) {
        tracking_stop(session);
    } else if (check_prefixes(session, &prefixes)) {
        tracking_start(session, &wanted, prefixes.names, prefixes.count);
    } else {
        return EXECUTE_TAKEN;
    }
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}

/* ---- The others ---- */

enum execute_result node_client_caching(struct session *session, const struct slice *arguments,
                                        uint32_t arguments_count)
{
    (void)arguments_count;
    struct session_tracking *own = session->tracking;
    const char *error = NULL;
    if (!own->is_on) {
        error = "ERR CLIENT CACHING can be called only when the client is in tracking mode with "
                "OPTIN or OPTOUT mode enabled";
    } else if (slice_is_word(arguments[2], "yes")) {
        error = own->is_opt_in ? NULL
                               : "ERR CLIENT CACHING YES is only valid when tracking is enabled in "
                                 "OPTIN mode.";
    } else if (slice_is_word(arguments[2], "no")) {
        error = own->is_opt_out ? NULL
                                : "ERR CLIENT CACHING NO is only valid when tracking is enabled in "
                                  "OPTOUT mode.";
    } else {
        error = "ERR syntax error";
    }
    if (error != NULL) {
        reply_error(&session->reply, error);
        return EXECUTE_TAKEN;
    }
    *(session->is_in_exec ? &own->running_has_caching : &own->next_has_caching) = true;
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}

enum execute_result node_client_getredir(struct session *session, const struct slice *arguments,
                                         uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    reply_integer(&session->reply, tracking_redirect_shown(session));
    return EXECUTE_TAKEN;
}

static void reply_flags(struct reply *reply, const struct session *session)
{
    const struct session_tracking *own = session->tracking;
    bool is_said = session->is_in_exec ? own->running_has_caching : own->next_has_caching;
    const struct {
        bool is_set;
        const char *name;
    } flags[] = {
        {own->is_on, "on"},
        {!own->is_on, "off"},
        {own->is_broadcast, "bcast"},
        {own->is_opt_in, "optin"},
        {own->is_opt_in && is_said, "caching-yes"},
        {own->is_opt_out, "optout"},
        {own->is_opt_out && is_said, "caching-no"},
        {own->is_no_loop, "noloop"},
        {own->is_redirect_broken, "broken_redirect"},
    };
    size_t begin = reply_deferred_begin(reply);
    uint64_t count = 0;
    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++) {
        if (flags[i].is_set) {
            reply_bulk_string(reply, flags[i].name);
            count++;
        }
    }
    reply_deferred_set(reply, begin, count);
}

enum execute_result node_client_trackinginfo(struct session *session, const struct slice *arguments,
                                             uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    struct reply *reply = &session->reply;
    struct prefixes prefixes;
    get_prefixes(session, &prefixes);
    reply_map(reply, 3);
    reply_bulk_string(reply, "flags");
    reply_flags(reply, session);
    reply_bulk_string(reply, "redirect");
    reply_integer(reply, tracking_redirect_shown(session));
    reply_bulk_string(reply, "prefixes");
    reply_array(reply, prefixes.count);
    for (uint32_t i = 0; i < prefixes.count; i++) {
        reply_bulk(reply, prefixes.names[i]);
    }
    return EXECUTE_TAKEN;
}
