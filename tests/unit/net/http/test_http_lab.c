/* test_http_lab.c -- an HTTP server on a cluster of one, and a client, in one thread. */
#include "unit/net/http/test_http_lab.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/mem.h"
#include "net/http/http_internal.h"
#include "net/transport.h"
#include "replica/settings/settings.h"
#include "replica/signals.h"

enum { TURNS_MAX = 20000 };

static uint64_t host_monotonic_us(void *context)
{
    (void)context;
    return loop_monotonic_us();
}

static int64_t host_wall_us(void *context)
{
    (void)context;
    return loop_wall_us();
}

/* There are no links. */
static void host_get_peer(void *context, uint64_t peer, struct host_peer *out)
{
    (void)context;
    (void)peer;
    *out = (struct host_peer){0};
}

static void host_get_facts(void *context, struct host_facts *out)
{
    (void)context;
    *out = (struct host_facts){.storage_commits = 7, .storage_fsync_us_total = 900};
}

static const struct replica_host HOST = {.get_facts = host_get_facts,
                                         .monotonic_us = host_monotonic_us,
                                         .turn_us = host_monotonic_us,
                                         .wall_us = host_wall_us,
                                         .get_peer = host_get_peer};

static void wake(struct http_lab *node)
{
    loop_wake(&node->loop);
    if (node->fixed_ms != 0) {
        node->loop.now_ms = node->fixed_ms;
    }
}

/* One turn: what came in, what got durable, and the answers. */
void http_lab_turn(struct http_lab *node)
{
    wake(node);
    int failed = event_base_loop(node->loop.base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
    ASSERT(failed >= 0);
    if (node->report != NULL) {
        node->report();
        replica_signal(node->loop.replica, SIGNAL_HOST);
    }
    if (!node->is_held && node->persist_id > 0) {
        replica_on_persisted(node->loop.replica, node->persist_id);
        node->persist_id = 0;
    }
    struct replica_ready ready;
    enum result result = replica_end_turn(node->loop.replica, &ready);
    ASSERT(result == RESULT_OK);
    for (uint32_t i = 0; i < ready.outgoing.persists_count; i++) {
        node->persist_id = ready.outgoing.persists[i].id;
    }
    for (uint32_t i = 0; node->on_order != NULL && i < ready.orders_count; i++) {
        node->on_order(&ready.orders[i]);
    }
    struct session *session;
    while ((session = executor_next_touched(executor_of(node->loop.replica))) != NULL) {
        http_server_serve(node->server, session);
    }
    transport_flush(node->loop.transport, TRANSPORT_CLIENTS);
    loop_sleep(&node->loop);
}

void http_lab_pass_time(struct http_lab *node, uint64_t milliseconds)
{
    node->fixed_ms = (node->fixed_ms == 0 ? node->loop.now_ms : node->fixed_ms) + milliseconds;
    wake(node);
    event_active(node->server->tick, EV_TIMEOUT, 0);
    http_lab_turn(node);
}

int http_lab_attach(struct http_lab *node, const char *address, const struct tls_context *tls)
{
    int pair[2];
    struct sockaddr_in from = {.sin_family = AF_INET, .sin_addr.s_addr = inet_addr(address)};
    int failed = socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair);
    ASSERT(failed == 0);
    wake(node);
    http_spare_accept(node->server, pair[0], tls, (const struct sockaddr *)&from);
    return pair[1];
}

static void open_replica(struct http_lab *node, const char *password, bool is_alone)
{
    struct replica_start *start = mem_alloc_zeroed(1, sizeof(*start));
    start->raft.id = HTTP_LAB_SELF;
    start->raft.seed = 1;
    start->raft.timers.election_ms_min = 2;
    start->raft.timers.election_ms_max = 4;
    start->raft.timers.heartbeat_ms = 1;
    start->raft.configuration.members_count = 1;
    struct raft_member *self = &start->raft.configuration.members[0];
    self->id = HTTP_LAB_SELF;
    self->role = RAFT_VOTER;
    (void)snprintf(self->name, sizeof(self->name), "node-1");
    (void)snprintf(self->http_address, sizeof(self->http_address), "own.example:8001");
    (void)snprintf(start->self.version, sizeof(start->self.version), "9.9.9+abc");
    if (!is_alone) {
        start->raft.timers.election_ms_min = 600 * 1000;
        start->raft.timers.election_ms_max = 1200 * 1000;
        start->raft.configuration.members[start->raft.configuration.members_count++] =
            (struct raft_member){.id = HTTP_LAB_OTHER, .role = RAFT_VOTER, .name = "node-2"};
    }
    memset(start->new_cluster_id, 1, sizeof(start->new_cluster_id));
    settings_mark_new_cluster(start->new_cluster_id);
    start->incarnation = 1;
    start->options.password = password == NULL ? slice_of(NULL, 0) : slice_of_string(password);
    start->options.changes_log_bytes = 16 << 20;
    start->host = &HOST;
    struct executor *executor = NULL;
    enum result result =
        executor_create(start, loop_monotonic_us() / 1000, loop_wall_us() / 1000, &executor);
    ASSERT(result == RESULT_OK);
    node->loop.replica = executor_replica(executor);
    mem_free(start);
}

void http_lab_open(struct http_lab *node, const char *password, bool is_protected)
{
    const struct http_server_options options = {
        .is_protected = is_protected,
        .timeout_seconds = 30,
    };
    http_lab_open_with(node, password, &options);
}

static void open_node(struct http_lab *node, const char *password,
                      const struct http_server_options *wanted, bool is_alone)
{
    (void)signal(SIGPIPE, SIG_IGN);
    memset(node, 0, sizeof(*node));
    bool is_open = loop_open(&node->loop);
    ASSERT(is_open);
    open_replica(node, password, is_alone);
    static const char *const ADDRESSES[] = {"127.0.0.1"};
    const struct http_server_options options = {
        .bind_addresses = ADDRESSES,
        .bind_addresses_count = 1,
        .connections_max = wanted->connections_max == 0 ? 4 : wanted->connections_max,
        .body_bytes_max = 1 << 20,
        .header_bytes_max = 8192,
        .timeout_seconds = wanted->timeout_seconds,
        .grace_ms = wanted->grace_ms,
        .is_for_health = wanted->is_for_health,
        .has_console = true,
        .is_protected = wanted->is_protected,
    };
    enum result result = http_server_open(&node->loop, &options, &node->server);
    ASSERT(result == RESULT_OK);
}

void http_lab_open_follower(struct http_lab *node)
{
    open_node(node, NULL, &(struct http_server_options){.is_protected = true}, false);
}

void http_lab_open_with(struct http_lab *node, const char *password,
                        const struct http_server_options *options)
{
    open_node(node, password, options, true);
    struct replica_status status;
    for (int i = 0; i < TURNS_MAX; i++) {
        http_lab_turn(node);
        replica_get_status(node->loop.replica, &status);
        if (status.raft.role == RAFT_LEADER && status.raft.own_term_committed) {
            return;
        }
        (void)usleep(100);
    }
    ASSERT(!"the node leads");
}

void http_lab_close(struct http_lab *node)
{
    http_server_close(node->server);
    executor_destroy(executor_of(node->loop.replica));
    loop_close(&node->loop);
}

int http_lab_connect(const struct http_lab *node)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons(http_server_port(node->server, DOOR_PLAIN))};
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int client = socket(AF_INET, SOCK_STREAM, 0);
    ASSERT(client >= 0);
    int failed = connect(client, (const struct sockaddr *)&address, sizeof(address));
    ASSERT(failed == 0);
    return client;
}

void http_lab_send(int client, struct slice bytes)
{
    ssize_t sent = send(client, bytes.bytes, bytes.size, 0);
    ASSERT(sent == (ssize_t)bytes.size);
}

/* Runs turns until the connection ends or wanted is among what was received; text has a NUL. */
void http_lab_receive(struct http_lab *node, int client, struct buf *text, const char *wanted)
{
    for (int i = 0; i < TURNS_MAX; i++) {
        http_lab_turn(node);
        uint8_t *at = buf_reserve(text, 65536);
        ssize_t got = recv(client, at, 65535, MSG_DONTWAIT);
        if (got > 0) {
            buf_commit(text, (size_t)got);
        }
        *buf_reserve(text, 1) = '\0';
        bool is_over = got == 0 || (got < 0 && errno != EAGAIN);
        bool is_found = wanted != NULL && strstr((const char *)buf_slice(text).bytes, wanted);
        if (is_over || is_found) {
            return;
        }
        (void)usleep(50);
    }
}

/* Sends one request, with "Connection: close" added, and returns the whole answer; freed by the
 * next call. */
const char *http_lab_ask(struct http_lab *node, const char *head, const char *body)
{
    static struct buf answer;
    struct buf message;
    buf_init(&message);
    buf_append_format(&message, "%s\r\nConnection: close\r\n", head);
    if (body != NULL) {
        buf_append_format(&message, "Content-Length: %zu\r\n", strlen(body));
    }
    buf_append_format(&message, "\r\n%s", body == NULL ? "" : body);
    int client = http_lab_connect(node);
    http_lab_send(client, buf_slice(&message));
    buf_deinit(&message);
    buf_deinit(&answer);
    http_lab_receive(node, client, &answer, NULL);
    (void)close(client);
    return (const char *)buf_slice(&answer).bytes;
}

/* Whether answer has this status and exactly this body. */
bool http_lab_is_answer(const char *answer, int status, const char *body)
{
    char line[32];
    (void)snprintf(line, sizeof(line), "HTTP/1.1 %d ", status);
    const char *found = strstr(answer, "\r\n\r\n");
    bool is_right = strncmp(answer, line, strlen(line)) == 0 && found != NULL &&
                    strncmp(found + 4, body, strlen(body)) == 0 &&
                    strcmp(found + 4 + strlen(body), "\n") == 0;
    if (!is_right) {
        (void)fprintf(stderr, "wanted %d %s, got: %s\n", status, body, answer);
    }
    return is_right;
}

/* Whether the answer has this status and holds this text. */
bool http_lab_is_like(const char *answer, int status, const char *text)
{
    char line[32];
    (void)snprintf(line, sizeof(line), "HTTP/1.1 %d ", status);
    bool is_right = strncmp(answer, line, strlen(line)) == 0 && strstr(answer, text) != NULL;
    if (!is_right) {
        (void)fprintf(stderr, "wanted %d %s, got: %s\n", status, text, answer);
    }
    return is_right;
}
