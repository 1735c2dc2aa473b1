/* doctor_ask.c -- see doctor_ask.h. */
#include "cli/doctor/doctor_ask.h"

#include <stdio.h>

#include "cli/ctl_clock.h"
#include "cli/doctor/doctor_cluster.h"
#include "cli/doctor/doctor_options.h"

enum { ANSWER_SECONDS = 2, CLOCK_TRIES = 5, MS_PER_SECOND = 1000 };

/* ---- Addresses ---- */

/* A door of a node, as it announces it. */
struct door {
    const char *name;
    const char *address; /* "": there is none */
    int port;            /* at the host of the address; 0: the port of that */
    bool is_for_clients;
};

/* Whether somebody takes a connection there; else why not. */
static bool is_reached(const struct door *door, char error[CTL_ERROR_BYTES])
{
    struct ctl_target target;
    struct timeval timeout = {ANSWER_SECONDS, 0};
    if (!ctl_target_set_address(&target, door->address)) {
        (void)snprintf(error, CTL_ERROR_BYTES, "invalid address");
        return false;
    }
    redisContext *context =
        redisConnectWithTimeout(target.host, door->port == 0 ? target.port : door->port, timeout);
    bool is_open = context != NULL && context->err == 0;
    (void)snprintf(error, CTL_ERROR_BYTES, "%s",
                   context == NULL ? "out of memory" : context->errstr);
    redisFree(context);
    return is_open;
}

/* Adds a line for each door of a node that is closed. */
static void try_doors(const struct ctl_member *member, struct ctl_findings *out)
{
    const struct door doors[] = {
        {"Redis port", member->redis, 0, true},
        {"TLS port", member->tls_port == 0 ? "" : member->redis, (int)member->tls_port, true},
        {"HTTP port", member->http, 0, true},
        {"HTTPS port", member->https, 0, true},
        {"Raft port", member->raft, 0, false},
    };
    for (size_t i = 0; i < sizeof(doors) / sizeof(doors[0]); i++) {
        char error[CTL_ERROR_BYTES];
        if (doors[i].address[0] == '\0' || is_reached(&doors[i], error)) {
            continue;
        }
        ctl_findings_add(out, doors[i].is_for_clients ? CTL_WARNING : CTL_HINT,
                         "this machine cannot reach the %s of %s, announced as %s: %s",
                         doors[i].name, member->id, doors[i].address, error);
        ctl_findings_remedy(
            out,
            doors[i].is_for_clients
                ? "check for a firewall, and check the addresses that the node binds and announces"
                : "only the other nodes need to reach this port");
    }
}

void doctor_ask_addresses(const struct ctl_survey *survey, struct ctl_findings *out)
{
    int findings = out->count;
    for (int i = 0; i < survey->nodes_count; i++) {
        if (survey->nodes[i].is_reachable) {
            try_doors(&survey->nodes[i].member, out);
        }
    }
    if (out->count == findings) {
        ctl_findings_add(out, CTL_WELL,
                         "this machine can reach every address that the nodes announce");
    }
}

/* ---- Clocks and options ---- */

/* By the quickest of some answers; half of its way there and back is not known. */
static bool read_clock(redisContext *context, struct doctor_clock *clock)
{
    static const char *arguments[] = {"TIME"};
    char error[CTL_ERROR_BYTES];
    bool is_read = false;
    for (int i = 0; i < CLOCK_TRIES; i++) {
        double before = ctl_clock_ms(CLOCK_REALTIME);
        redisReply *reply = ctl_call(context, ANSWER_SECONDS, 1, arguments, error);
        double after = ctl_clock_ms(CLOCK_REALTIME);
        if (reply == NULL) {
            break;
        }
        double error_ms = (after - before) / 2;
        if (reply->type == REDIS_REPLY_ARRAY && reply->elements == 2 &&
            (!is_read || error_ms < clock->error_ms)) {
            double told = strtod(reply->element[0]->str, NULL) * MS_PER_SECOND +
                          strtod(reply->element[1]->str, NULL) / MS_PER_SECOND;
            clock->offset_ms = told - (before + error_ms);
            clock->error_ms = error_ms;
            is_read = true;
        }
        freeReplyObject(reply);
    }
    return is_read;
}

/* Whether this program has logged in, with a password or with its certificate. */
static bool is_logged_in(redisContext *context, const struct ctl_target *target)
{
    if (target->password != NULL || target->tls == NULL) {
        return target->password != NULL;
    }
    char error[CTL_ERROR_BYTES];
    redisReply *user =
        ctl_call(context, ANSWER_SECONDS, 2, (const char *[]){"ACL", "WHOAMI"}, error);
    const bool is_named = user != NULL && user->str != NULL && strcmp(user->str, "default") != 0;
    freeReplyObject(user);
    return is_named;
}

/* False: it does not tell, as one whose user may not ask. */
static bool read_options(redisContext *context, const struct ctl_node *node,
                         struct ctl_findings *out)
{
    const char *arguments[2 + DOCTOR_OPTIONS_COUNT] = {"CONFIG", "GET"};
    char error[CTL_ERROR_BYTES];
    for (int i = 0; i < DOCTOR_OPTIONS_COUNT; i++) {
        arguments[2 + i] = doctor_options[i];
    }
    redisReply *reply =
        ctl_call(context, ANSWER_SECONDS, 2 + DOCTOR_OPTIONS_COUNT, arguments, error);
    if (reply == NULL) {
        ctl_findings_add(out, CTL_HINT, "cannot read the options of %s: %s", node->member.id,
                         error);
        return false;
    }
    doctor_judge_options(node, reply, is_logged_in(context, &node->at), out);
    freeReplyObject(reply);
    return true;
}

void doctor_ask_nodes(const struct ctl_survey *survey, struct ctl_findings *out)
{
    struct doctor_clock clocks[LIMIT_MEMBERS + 1];
    int clocks_count = 0;
    bool is_told = true;
    int findings = out->count;
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        char error[CTL_ERROR_BYTES];
        redisContext *context =
            node->is_reachable ? ctl_connect(&node->at, error, sizeof(error)) : NULL;
        if (context == NULL) {
            continue;
        }
        clocks[clocks_count].id = node->member.id;
        clocks_count += read_clock(context, &clocks[clocks_count]);
        is_told = read_options(context, node, out) && is_told;
        redisFree(context);
    }
    if (is_told && out->count == findings) {
        ctl_findings_add(out, CTL_WELL,
                         "all ports require authentication or accept only local connections");
    }
    doctor_judge_clocks(clocks, clocks_count, out);
}
