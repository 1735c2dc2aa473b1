/* ctl_connection.c -- quorumctl's side of a Redis connection, through hiredis. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/address.h"
#include "base/assert.h"
#include "cli/ctl.h"

enum { TIMEOUT_SECONDS = 2 };

bool ctl_target_set_address(struct ctl_target *target, const char *address)
{
    struct address split;
    if (!address_split(address, &split) || strlen(split.host) >= sizeof(target->host)) {
        return false;
    }
    (void)snprintf(target->host, sizeof(target->host), "%s", split.host);
    target->port = split.port;
    return true;
}

const char *ctl_describe_failure(const redisContext *context)
{
    bool is_timeout = strcmp(context->errstr, strerror(EAGAIN)) == 0;
    return is_timeout ? "timed out waiting for a reply" : context->errstr;
}

static bool authenticate(redisContext *context, const struct ctl_target *target, char *error,
                         size_t error_bytes)
{
    redisReply *reply = target->user == NULL
                            ? redisCommand(context, "AUTH %s", target->password)
                            : redisCommand(context, "AUTH %s %s", target->user, target->password);
    bool is_done = reply != NULL && reply->type != REDIS_REPLY_ERROR;
    /* One node of several may have no password: it serves without. */
    is_done = is_done || (reply != NULL && strstr(reply->str, "without any password") != NULL);
    if (!is_done) {
        (void)snprintf(error, error_bytes, "%s",
                       reply == NULL ? ctl_describe_failure(context) : reply->str);
    }
    freeReplyObject(reply);
    return is_done;
}

/* Has a connection speak TLS; NULL with the cause in error. */
static redisContext *secure(redisContext *plain, const struct ctl_target *target, char *error,
                            size_t error_bytes)
{
    int descriptor = fcntl(plain->fd, F_DUPFD_CLOEXEC, 0);
    redisFree(plain);
    descriptor = ctl_tls_begin(descriptor, target->host, target->tls, error, error_bytes);
    return descriptor < 0 ? NULL : redisConnectFd(descriptor);
}

redisContext *ctl_connect(const struct ctl_target *target, char *error, size_t error_bytes)
{
    struct timeval timeout = {TIMEOUT_SECONDS, 0};
    const bool is_socket = target->port == CTL_PORT_OF_SOCKET;
    redisContext *context = is_socket
                                ? redisConnectUnixWithTimeout(target->host, timeout)
                                : redisConnectWithTimeout(target->host, target->port, timeout);
    if (context == NULL || context->err != 0) {
        (void)snprintf(error, error_bytes, "%s",
                       context == NULL ? "out of memory" : context->errstr);
        redisFree(context);
        return NULL;
    }
    if (target->tls != NULL && !is_socket) { /* then TLS is only for the other nodes */
        context = secure(context, target, error, error_bytes);
        if (context == NULL) {
            return NULL;
        }
    }
    (void)redisSetTimeout(context, timeout);
    if (target->password != NULL && !authenticate(context, target, error, error_bytes)) {
        redisFree(context);
        return NULL;
    }
    return context;
}

bool ctl_error_is(const char *error, const char *start)
{
    return strncmp(error, start, strlen(start)) == 0;
}

static bool is_failed_login(const char *error)
{
    return ctl_error_is(error, "NOAUTH") || ctl_error_is(error, "WRONGPASS");
}

bool ctl_error_is_denial(const char *error)
{
    return is_failed_login(error) || ctl_error_is(error, "NOPERM");
}

enum link_result ctl_error_classify(const char *error)
{
    if (ctl_error_is(error, "BUSY another")) {
        return LINK_BUSY;
    }
    const bool is_refused = ctl_error_is(error, "ERR") || ctl_error_is(error, "NOPERM");
    return is_refused && !ctl_error_is(error, "ERR max number of clients") ? LINK_REFUSED
                                                                           : LINK_RETRY;
}

const char *ctl_remedy(const char *error)
{
    return is_failed_login(error)
               ? "the password is taken from -a, or from REDISCLI_AUTH or "
                 "QUORUM_REQUIREPASS of the environment, and the user from --user or QUORUM_USER. "
                 "Without them, it is taken from a profile that lists this address, or with sudo "
                 "from the node's configuration"
               : "";
}

/* NULL: the error is not one of a wrong address. */
static const char *find_address_remedy(const struct ctl_target *target, const char *error)
{
    if (ctl_error_is(error, "Protocol error, got \"H\"")) {
        return "this is an HTTP port; give the node's Redis port";
    }
    if (ctl_error_is(error, "ERR This port accepts only TLS")) {
        return "add --tls, or use a profile (--profile, or sudo on the node's machine)";
    }
    if (ctl_error_is(error, "TLS connection failed: timed out")) {
        return "if this is a plain port, give the node's tls-port, or leave out --tls";
    }
    /* A Raft port closes a silent connection after two seconds, so our timeout may fire first. */
    if (ctl_error_is(error, "timed out waiting") && target->tls == NULL &&
        target->port != CTL_PORT_OF_SOCKET) {
        return "check that the node is not stalled, and that this is its Redis port, not its Raft "
               "port";
    }
    if (!ctl_error_is(error, "Server closed") && !ctl_error_is(error, "Connection reset")) {
        return NULL;
    }
    return target->tls != NULL
               ? "if the node demands a client certificate, give --cert and --key"
               : "give the node's Redis port, not its Raft port, and add --tls for a TLS port, or "
                 "use a profile (--profile, or sudo on the node's machine)";
}

void ctl_explain_first_failure(const struct ctl_target *target, char *error)
{
    const char *remedy = find_address_remedy(target, error);
    if (remedy != NULL) {
        const size_t size = strlen(error);
        (void)snprintf(error + size, CTL_ERROR_BYTES - size, "; %s", remedy);
    }
}

enum ctl_exit ctl_complain(const struct ctl_target *target, const char *error)
{
    const char *remedy = ctl_remedy(error);
    if (ctl_error_is(error, "Connection refused") || ctl_error_is(error, "No such file")) {
        remedy = "start the node, or name another one with -h and -p, -s or --profile";
    }
    (void)fprintf(stderr, "quorumctl: %s", target->host);
    if (target->port != CTL_PORT_OF_SOCKET) {
        (void)fprintf(stderr, ":%d", target->port);
    }
    (void)fprintf(stderr, ": %s%s%s\n", error, remedy[0] == '\0' ? "" : "; ", remedy);
    return CTL_NO;
}

void ctl_append(redisContext *context, const struct slice *words, int count)
{
    const char *texts[CTL_WORDS_MAX];
    size_t sizes[CTL_WORDS_MAX];
    ASSERT(count <= CTL_WORDS_MAX);
    for (int i = 0; i < count; i++) {
        texts[i] = (const char *)words[i].bytes;
        sizes[i] = words[i].size;
    }
    (void)redisAppendCommandArgv(context, count, texts, sizes);
}

redisReply *ctl_receive(redisContext *context, int timeout_ms, char *error)
{
    void *taken = NULL;
    (void)redisSetTimeout(context, (struct timeval){timeout_ms / 1000, timeout_ms % 1000 * 1000L});
    redisReply *reply = redisGetReply(context, &taken) == REDIS_OK ? taken : NULL;
    if (reply == NULL) {
        (void)snprintf(error, CTL_ERROR_BYTES, "%s", ctl_describe_failure(context));
    } else if (reply->type == REDIS_REPLY_ERROR) {
        (void)snprintf(error, CTL_ERROR_BYTES, "%s", reply->str);
        freeReplyObject(reply);
        reply = NULL;
    }
    return reply;
}

redisReply *ctl_call(redisContext *context, int timeout_seconds, int argc, const char **argv,
                     char *error)
{
    (void)redisAppendCommandArgv(context, argc, argv, NULL);
    return ctl_receive(context, timeout_seconds * 1000, error);
}

bool ctl_confirm(const char *question, const char *word)
{
    char line[64];
    (void)fflush(stdout);
    (void)fprintf(stderr, "%s", question);
    if (fgets(line, sizeof(line), stdin) == NULL) {
        (void)fputc('\n', stderr);
        return false;
    }
    line[strcspn(line, "\r\n")] = '\0';
    return strcmp(line, word) == 0;
}
