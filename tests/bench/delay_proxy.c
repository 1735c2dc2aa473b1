/* delay_proxy.c -- a TCP proxy on loopback that adds the latency of a real network.
 *
 *     delay-proxy ROUND_TRIP_MS LISTEN_PORT:TARGET_PORT...
 *
 * Bytes leave half a round trip after they arrived, in both directions. ROUND_TRIP_MS may have a
 * fraction. The first bytes of a connection wait one more round trip, for TCP's handshake, and the
 * caller must send first. A direction holds at most WINDOW_BYTES, like a TCP window. When it is
 * full, the proxy stops reading.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum {
    ROUTES_MAX = 32,
    CONNECTIONS_MAX = 256,
    READ_BYTES = 256 * 1024,
    WINDOW_BYTES = 6 * 1024 * 1024, /* the largest receive buffer that Linux allows by default */
    ROUND_TRIP_MS_MAX = 60000,
    US_PER_SECOND = 1000000,
};

/* The result of one read. A size of 0 is the end of the stream. */
struct piece {
    struct piece *next;
    uint64_t due_us;
    size_t size, sent;
    char bytes[];
};

/* One direction of a connection. */
struct flow {
    int from, to;
    struct piece *first, *last;
    size_t held_bytes;
    bool is_ended;   /* the sender has closed */
    bool is_blocked; /* the receiver's socket is full */
};

struct connection {
    struct flow flows[2];
    uint64_t established_us; /* when the caller's connect would have returned */
    uint16_t target_port;    /* 0: the target is connected */
};

struct proxy {
    uint64_t one_way_us;
    uint32_t routes_count, connections_count;
    int listeners[ROUTES_MAX];
    uint16_t targets[ROUTES_MAX];
    struct connection connections[CONNECTIONS_MAX];
};

static uint64_t now_us(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * US_PER_SECOND + (uint64_t)now.tv_nsec / 1000;
}

static struct sockaddr_in loopback(uint16_t port)
{
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static bool set_up(int socket)
{
    int one = 1;
    return setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one)) == 0 &&
           fcntl(socket, F_SETFL, O_NONBLOCK) == 0;
}

static void accept_connection(struct proxy *proxy, uint32_t route)
{
    int caller = accept(proxy->listeners[route], NULL, NULL);
    int target = socket(AF_INET, SOCK_STREAM, 0);
    if (proxy->connections_count == CONNECTIONS_MAX || !set_up(caller)) {
        (void)close(caller);
        (void)close(target);
        return;
    }
    proxy->connections[proxy->connections_count++] = (struct connection){
        .flows = {{.from = caller, .to = target}, {.from = target, .to = caller}},
        .target_port = proxy->targets[route],
        .established_us = now_us() + 2 * proxy->one_way_us};
}

/* Connects to the target when the first bytes are due, which is when it would accept on a real
 * network. Returns false if the target refuses. */
static bool connect_when_due(struct connection *connection)
{
    const struct flow *flow = &connection->flows[0];
    struct sockaddr_in address = loopback(connection->target_port);
    if (flow->first == NULL || flow->first->due_us > now_us()) {
        return true;
    }
    connection->target_port = 0;
    return connect(flow->to, (const struct sockaddr *)&address, sizeof(address)) == 0 &&
           set_up(flow->to);
}

static void drop_first(struct flow *flow)
{
    struct piece *piece = flow->first;
    flow->first = piece->next;
    flow->held_bytes -= sizeof(*piece) + piece->size;
    free(piece);
}

static void close_connection(struct proxy *proxy, struct connection *connection)
{
    for (int i = 0; i < 2; i++) {
        while (connection->flows[i].first != NULL) {
            drop_first(&connection->flows[i]);
        }
        (void)close(connection->flows[i].from);
    }
    *connection = proxy->connections[--proxy->connections_count];
}

static void receive(struct flow *flow, uint64_t due_us)
{
    static char bytes[READ_BYTES];
    ssize_t count = recv(flow->from, bytes, sizeof(bytes), 0);
    if (count < 0 && errno == EAGAIN) {
        return;
    }
    size_t size = count < 0 ? 0 : (size_t)count;
    struct piece *piece = malloc(sizeof(*piece) + size);
    if (piece == NULL) {
        abort();
    }
    *piece = (struct piece){.due_us = due_us, .size = size};
    memcpy(piece->bytes, bytes, size);
    *(flow->first == NULL ? &flow->first : &flow->last->next) = piece;
    flow->last = piece;
    flow->held_bytes += sizeof(*piece) + size;
    flow->is_ended = size == 0;
}

/* Sends the pieces that are due. Returns false when the end of the stream is due. */
static bool deliver(struct flow *flow)
{
    flow->is_blocked = false;
    while (flow->first != NULL && flow->first->due_us <= now_us()) {
        struct piece *piece = flow->first;
        if (piece->size == 0) {
            return false;
        }
        size_t left = piece->size - piece->sent;
        ssize_t count = send(flow->to, piece->bytes + piece->sent, left, MSG_NOSIGNAL);
        if (count < 0 && errno == EAGAIN) {
            flow->is_blocked = true;
            break;
        }
        /* Bytes for a closed receiver are lost. The other direction reports the close. */
        piece->sent += count < 0 ? left : (size_t)count;
        if (piece->sent == piece->size) {
            drop_first(flow);
        }
    }
    return true;
}

static bool wants_input(const struct flow *flow)
{
    return !flow->is_ended && flow->held_bytes < WINDOW_BYTES;
}

/* Waits for a socket or the next due piece. polls has the listeners, then one row for each flow. */
static void wait_for_work(const struct proxy *proxy, struct pollfd *polls)
{
    nfds_t count = 0;
    uint64_t due_us = now_us() + US_PER_SECOND;
    for (uint32_t i = 0; i < proxy->routes_count; i++) {
        polls[count++] = (struct pollfd){.fd = proxy->listeners[i], .events = POLLIN};
    }
    for (uint32_t i = 0; i < 2 * proxy->connections_count; i++) {
        const struct flow *flow = &proxy->connections[i / 2].flows[i % 2];
        const struct flow *reverse = &proxy->connections[i / 2].flows[1 - i % 2];
        int events = (wants_input(flow) ? POLLIN : 0) | (reverse->is_blocked ? POLLOUT : 0);
        bool is_open = i % 2 == 0 || proxy->connections[i / 2].target_port == 0;
        polls[count++] =
            (struct pollfd){events == 0 || !is_open ? -1 : flow->from, (short)events, 0};
        if (flow->first != NULL && !flow->is_blocked && flow->first->due_us < due_us) {
            due_us = flow->first->due_us;
        }
    }
    uint64_t at_us = now_us();
    uint64_t wait_us = due_us > at_us ? due_us - at_us : 0;
    struct timespec wait = {(time_t)(wait_us / US_PER_SECOND),
                            (long)(wait_us % US_PER_SECOND) * 1000};
    (void)ppoll(polls, count, &wait, NULL);
}

static void turn(struct proxy *proxy)
{
    static struct pollfd polls[ROUTES_MAX + 2 * CONNECTIONS_MAX];
    wait_for_work(proxy, polls);
    uint64_t arrived_us = now_us();
    for (uint32_t i = 0; i < 2 * proxy->connections_count; i++) {
        struct connection *connection = &proxy->connections[i / 2];
        struct flow *flow = &connection->flows[i % 2];
        uint64_t sent_us =
            arrived_us > connection->established_us ? arrived_us : connection->established_us;
        if ((polls[proxy->routes_count + i].revents & ~POLLOUT) != 0 && wants_input(flow)) {
            receive(flow, sent_us + proxy->one_way_us);
        }
    }
    for (uint32_t i = proxy->connections_count; i-- > 0;) {
        struct connection *connection = &proxy->connections[i];
        bool is_alive = connection->target_port != 0
                            ? connect_when_due(connection)
                            : deliver(&connection->flows[0]) && deliver(&connection->flows[1]);
        if (!is_alive) {
            close_connection(proxy, connection);
        }
    }
    for (uint32_t i = 0; i < proxy->routes_count; i++) {
        if (polls[i].revents != 0) {
            accept_connection(proxy, i);
        }
    }
}

static bool add_route(struct proxy *proxy, const char *route)
{
    char *end = NULL;
    unsigned long port = strtoul(route, &end, 10);
    unsigned long target = *end == ':' ? strtoul(end + 1, &end, 10) : 0;
    if (*end != '\0' || port == 0 || port > UINT16_MAX || target == 0 || target > UINT16_MAX) {
        fprintf(stderr, "delay-proxy: '%s' is not LISTEN_PORT:TARGET_PORT\n", route);
        return false;
    }
    int one = 1;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    struct sockaddr_in address = loopback((uint16_t)port);
    if (setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one)) != 0 ||
        bind(listener, (const struct sockaddr *)&address, sizeof(address)) != 0 ||
        listen(listener, CONNECTIONS_MAX) != 0) {
        fprintf(stderr, "delay-proxy: cannot listen on port %lu: %s\n", port, strerror(errno));
        return false;
    }
    proxy->listeners[proxy->routes_count] = listener;
    proxy->targets[proxy->routes_count++] = (uint16_t)target;
    return true;
}

int main(int argc, char **argv)
{
    static struct proxy proxy;
    char *end = NULL;
    double round_trip_ms = argc < 3 || argc > 2 + ROUTES_MAX ? -1 : strtod(argv[1], &end);
    if (!(round_trip_ms >= 0 && round_trip_ms <= ROUND_TRIP_MS_MAX) || *end != '\0') {
        fprintf(stderr, "usage: delay-proxy ROUND_TRIP_MS LISTEN_PORT:TARGET_PORT...\n");
        return 2;
    }
    proxy.one_way_us = (uint64_t)(round_trip_ms * 1000 / 2);
    for (int i = 2; i < argc; i++) {
        if (!add_route(&proxy, argv[i])) {
            return 1;
        }
    }
    (void)prctl(PR_SET_TIMERSLACK, 1); /* By default a timer may fire 50 microseconds late. */
    for (;;) {
        turn(&proxy);
    }
}
