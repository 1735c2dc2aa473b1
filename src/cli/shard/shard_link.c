/* shard_link.c -- see shard_link.h. */
#include "cli/shard/shard_link.h"

#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/number.h"
#include "cli/ctl_clock.h"
#include "cli/ctl_interrupt.h"
#include "cli/ctl_text.h"

enum {
    ANSWER_SECONDS = 4, /* leaves time to renew the lease through another node */
    RENEW_EVERY_MS = SHARD_LINK_LEASE_MS / 4,
    PAUSE_US = 100000,
    HOST_BYTES = 48,
};

enum ctl_exit shard_complain(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)fflush(stdout);
    (void)fputs("quorumctl: ", stderr);
    (void)vfprintf(stderr, format, arguments);
    (void)fputc('\n', stderr);
    va_end(arguments);
    return CTL_NO;
}

void shard_link_pause(void)
{
    (void)usleep(PAUSE_US);
}

/* ---- The connection ---- */

void shard_link_disconnect(struct shard_link *link)
{
    redisFree(link->context);
    link->context = NULL;
    link->renew_ms = 0;
}

static void leave_node(struct shard_link *link)
{
    shard_link_disconnect(link);
    link->next_node++;
}

/* Returns the node's shard, or NULL for the named node. */
static const struct ctl_shard *choose_node(struct shard_link *link)
{
    uint32_t rest = link->next_node;
    bool knows_nodes = link->view.standing == CTL_STANDING_MEMBER;
    for (uint32_t i = 0; knows_nodes && rest > 0 && i < link->view.count; i++) {
        struct ctl_target targets[CTL_SHARD_TARGETS_MAX];
        uint32_t count = (uint32_t)ctl_shards_targets(&link->view, &link->view.shards[i], targets);
        if (rest <= count) {
            link->at = targets[rest - 1];
            return &link->view.shards[i];
        }
        rest -= count;
    }
    link->next_node = 0;
    link->at = link->named;
    return NULL;
}

/* Once the cluster is known, only its members may replace the view. expected may be NULL. */
static bool read_view(struct shard_link *link, const struct ctl_shard *expected)
{
    struct ctl_shards view;
    bool is_read = ctl_shards_ask(link->context, &link->at, &view, link->error);
    if (is_read && link->view.standing == CTL_STANDING_MEMBER &&
        (view.standing != CTL_STANDING_MEMBER ||
         (expected != NULL && view.own != expected->number))) {
        (void)snprintf(link->error, sizeof(link->error), "the node is not part of the cluster");
        is_read = false;
    }
    ctl_shards_release(is_read ? &link->view : &view);
    link->view = is_read ? view : link->view;
    return is_read;
}

/* Tries each node at most once. */
static bool connect_any(struct shard_link *link)
{
    (void)signal(SIGPIPE, SIG_IGN); /* the node may die at any time */
    for (bool is_first = true; link->context == NULL; is_first = false) {
        const struct ctl_shard *shard = choose_node(link);
        if (shard == NULL && !is_first) {
            return false;
        }
        link->context = ctl_connect(&link->at, link->error, sizeof(link->error));
        if (link->context == NULL || !read_view(link, shard)) {
            leave_node(link);
        }
    }
    return true;
}

static bool begins(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

enum link_result shard_link_request(struct shard_link *link, const char *subcommand,
                                    const char *text, uint64_t number, uint64_t *out)
{
    char digits[NUMBER_INT64_BYTES + 1];
    (void)snprintf(digits, sizeof(digits), "%llu", (unsigned long long)number);
    const char *words[] = {"QUORUM", subcommand, text == NULL ? digits : text, digits};
    if (!connect_any(link)) {
        return LINK_RETRY;
    }
    redisReply *reply =
        ctl_call(link->context, ANSWER_SECONDS, text == NULL ? 3 : 4, words, link->error);
    if (reply != NULL) {
        if (out != NULL) {
            *out = (uint64_t)reply->integer;
        }
        freeReplyObject(reply);
        return LINK_OK;
    }
    if (begins(link->error, "BUSY another")) {
        return LINK_BUSY;
    }
    if (begins(link->error, "ERR") || begins(link->error, "NOPERM")) {
        return LINK_REFUSED;
    }
    if (!begins(link->error, "TRYAGAIN")) {
        leave_node(link);
    }
    return LINK_RETRY;
}

enum link_result shard_link_refresh(struct shard_link *link)
{
    double now_ms = ctl_clock_ms(CLOCK_MONOTONIC);
    if (link->holder[0] != '\0' && now_ms >= link->renew_ms) {
        enum link_result result =
            shard_link_request(link, "REBALANCE-LOCK", link->holder, SHARD_LINK_LEASE_MS, NULL);
        if (result != LINK_OK) {
            return result;
        }
        link->renew_ms = now_ms + RENEW_EVERY_MS;
    }
    if (link->context == NULL) {
        return connect_any(link) ? LINK_OK : LINK_RETRY;
    }
    if (!read_view(link, NULL)) {
        leave_node(link);
        return LINK_RETRY;
    }
    return LINK_OK;
}

/* ---- The lock ---- */

#define PROCESS_MARK ", process "

/* Writes " on HOST since ". */
static void describe_host(char *out, size_t out_bytes)
{
    char host[HOST_BYTES] = "";
    (void)gethostname(host, sizeof(host) - 1);
    (void)snprintf(out, out_bytes, " on %s since ", host);
}

static void name_holder(struct shard_link *link, const char *command)
{
    char host[2 * HOST_BYTES];
    struct buf name = {0};
    describe_host(host, sizeof(host));
    buf_append_format(&name, "quorumctl %s" PROCESS_MARK "%ld%s", command, (long)getpid(), host);
    ctl_text_time(&name, (int64_t)ctl_clock_ms(CLOCK_REALTIME));
    (void)snprintf(link->holder, sizeof(link->holder), "%.*s", (int)buf_size(&name),
                   (const char *)buf_slice(&name).bytes);
    buf_deinit(&name);
}

/* In a restarted container, this process has the ID of the killed one. */
static bool names_dead_process(const char *refusal)
{
    char host[2 * HOST_BYTES];
    char *rest = NULL;
    const char *mark = strstr(refusal, PROCESS_MARK);
    long process = mark == NULL ? 0 : strtol(mark + strlen(PROCESS_MARK), &rest, 10);
    describe_host(host, sizeof(host));
    return process > 0 && begins(rest, host) &&
           (process == getpid() || (kill((pid_t)process, 0) != 0 && errno == ESRCH));
}

bool shard_link_lock(struct shard_link *link, const char *command, bool waits_for_lease)
{
    const double begun_ms = ctl_clock_ms(CLOCK_MONOTONIC);
    bool has_said = false;
    if (link->holder[0] == '\0') {
        name_holder(link, command);
    }
    for (enum link_result result; (result = shard_link_refresh(link)) != LINK_OK;) {
        double waited_ms = ctl_clock_ms(CLOCK_MONOTONIC) - begun_ms;
        bool may_expire = result == LINK_BUSY && waited_ms < 2 * SHARD_LINK_LEASE_MS &&
                          (waits_for_lease || names_dead_process(link->error));
        if (ctl_is_interrupted() ||
            !(may_expire || (result == LINK_RETRY && waited_ms < SHARD_LINK_PATIENCE_MS))) {
            (void)shard_complain("cannot take the rebalance lock: %s%s", link->error,
                                 result == LINK_BUSY
                                     ? ". If it was killed, its lock expires within 10 seconds"
                                     : "");
            if (result != LINK_RETRY) {
                link->holder[0] = '\0';
            }
            return false;
        }
        if (!has_said) {
            (void)shard_complain("waiting for the rebalance lock: %s",
                                 may_expire ? "that of an earlier run has not expired yet"
                                            : link->error);
            has_said = true;
        }
        /* Each attempt is an entry in every shard's log. */
        for (int i = 0; i < 5 && !ctl_is_interrupted(); i++) {
            shard_link_pause();
        }
    }
    return true;
}

void shard_link_close(struct shard_link *link)
{
    /* If this fails, the lease ends the lock. */
    if (link->holder[0] != '\0' &&
        shard_link_request(link, "REBALANCE-LOCK", link->holder, 0, NULL) == LINK_RETRY) {
        (void)shard_link_request(link, "REBALANCE-LOCK", link->holder, 0, NULL);
    }
    shard_link_disconnect(link);
    ctl_shards_release(&link->view);
}
