/* arrivals.c -- the latency of requests that arrive at random times (a Poisson process).
 *
 * The environment has PORT, RATE a second, MILLISECONDS, CONNECTIONS, KEYS, REQUEST and REPLIES.
 * REQUEST is sent as it is, except that a random key number replaces its first twelve '#'. REPLIES
 * is the number of RESP replies to it, or 0 for one HTTP response.
 *
 * Each request takes an idle connection from a pool, so it never queues after another request in
 * the server. Its latency counts from its intended send time, also if it had to wait for the pool.
 */
#include <math.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "bench/bench.h"
#include "lib/check.h"
#include "lib/redis_client.h"

enum { KEY_DIGITS = 12, RESPONSE_BYTES = 2048, SILENCE_SECONDS = 20, US_PER_SECOND = 1000000 };

struct connection {
    uint64_t due_us;
    redisReader *reader;
    uint32_t replies_count;
    bool has_error;
    char response[RESPONSE_BYTES];
    size_t response_bytes;
};

/* The first busy_count rows of polls and connections wait for a reply. The others are idle. */
struct pool {
    struct pollfd *polls;
    struct connection **connections;
    uint32_t count, busy_count;
    char *request, *key;
    uint32_t keys_count, replies_count;
    uint64_t random;
    uint64_t *latencies_us;
    uint32_t answered, errors;
};

static void send_request(struct pool *pool, uint64_t due_us)
{
    if (pool->key != NULL) {
        char digits[KEY_DIGITS + 1];
        (void)snprintf(digits, sizeof(digits), "%012u",
                       check_random(&pool->random, pool->keys_count));
        memcpy(pool->key, digits, KEY_DIGITS);
    }
    struct connection *connection = pool->connections[pool->busy_count];
    connection->due_us = due_us;
    connection->replies_count = 0;
    connection->response_bytes = 0;
    connection->has_error = false;
    size_t size = strlen(pool->request);
    CHECK(send(pool->polls[pool->busy_count++].fd, pool->request, size, MSG_NOSIGNAL) ==
          (ssize_t)size);
}

static bool has_http_response(struct connection *connection)
{
    static const char length_header[] = "\r\nContent-Length: ";
    const char *text = connection->response;
    const char *body = strstr(text, "\r\n\r\n");
    const char *length = strstr(text, length_header);
    if (body == NULL) {
        return false;
    }
    connection->has_error = strstr(text, "HTTP/1.1 200") != text;
    if (length != NULL) {
        return strlen(body + 4) >= strtoul(length + strlen(length_header), NULL, 10);
    }
    const char *last_chunk = strstr(body, "\r\n0\r\n");
    return last_chunk != NULL && strstr(last_chunk, "\r\n\r\n") != NULL;
}

/* Reads from a busy connection. Returns whether its request is answered completely. */
static bool receive(const struct pool *pool, int socket, struct connection *connection)
{
    char *bytes = connection->response + connection->response_bytes;
    ssize_t count = recv(socket, bytes, RESPONSE_BYTES - 1 - connection->response_bytes, 0);
    if (count <= 0) {
        FAIL("a connection broke, or an HTTP response is too long");
    }
    if (pool->replies_count == 0) {
        bytes[count] = '\0';
        connection->response_bytes += (size_t)count;
        return has_http_response(connection);
    }
    CHECK(redisReaderFeed(connection->reader, bytes, (size_t)count) == REDIS_OK);
    for (;;) {
        void *reply = NULL;
        CHECK(redisReaderGetReply(connection->reader, &reply) == REDIS_OK);
        if (reply == NULL) {
            return connection->replies_count == pool->replies_count;
        }
        connection->replies_count++;
        connection->has_error |= ((redisReply *)reply)->type == REDIS_REPLY_ERROR;
        freeReplyObject(reply);
    }
}

/* Takes the replies that come within wait_us. Returns false if nothing came. */
static bool collect(struct pool *pool, uint64_t wait_us)
{
    struct timespec wait = {(time_t)(wait_us / US_PER_SECOND),
                            (long)(wait_us % US_PER_SECOND) * 1000};
    if (ppoll(pool->polls, pool->busy_count, &wait, NULL) <= 0) {
        return false;
    }
    for (uint32_t i = pool->busy_count; i-- > 0;) {
        struct connection *connection = pool->connections[i];
        struct pollfd polled = pool->polls[i];
        if (polled.revents != 0 && receive(pool, polled.fd, connection)) {
            pool->latencies_us[pool->answered++] = bench_now_us() - connection->due_us;
            pool->errors += connection->has_error;
            uint32_t last = --pool->busy_count;
            pool->polls[i] = pool->polls[last];
            pool->connections[i] = pool->connections[last];
            pool->polls[last] = polled;
            pool->connections[last] = connection;
        }
    }
    return true;
}

static void run(struct pool *pool, uint32_t requests_count, uint32_t rate)
{
    uint64_t due_us = bench_now_us();
    for (uint32_t sent = 0; pool->answered < requests_count;) {
        uint64_t now_us = bench_now_us();
        if (sent == requests_count || pool->busy_count == pool->count) {
            if (!collect(pool, (uint64_t)SILENCE_SECONDS * US_PER_SECOND)) {
                FAIL("no reply for %d s", SILENCE_SECONDS);
            }
        } else if (due_us > now_us) {
            (void)collect(pool, due_us - now_us);
        } else {
            send_request(pool, due_us);
            sent++;
            double uniform = (check_random(&pool->random, US_PER_SECOND) + 1.0) / US_PER_SECOND;
            due_us += (uint64_t)(-log(uniform) * US_PER_SECOND / rate);
        }
    }
}

static int compare_latencies(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a;
    uint64_t right = *(const uint64_t *)b;
    return (left > right) - (left < right);
}

void bench_arrivals(void)
{
    static struct pool pool;
    const char *request = getenv("REQUEST");
    uint32_t rate = bench_number("RATE", 1000);
    uint32_t count = (uint32_t)((uint64_t)rate * bench_number("MILLISECONDS", 3000) / 1000);
    CHECK(request != NULL && count > 0);
    pool.request = strdup(request);
    pool.key = strstr(pool.request, "############");
    pool.keys_count = bench_number("KEYS", 1000);
    pool.replies_count = bench_number("REPLIES", 1);
    pool.count = bench_number("CONNECTIONS", 50);
    pool.random = bench_now_us();
    pool.latencies_us = calloc(count, sizeof(uint64_t));
    pool.polls = calloc(pool.count, sizeof(struct pollfd));
    pool.connections = calloc(pool.count, sizeof(struct connection *));
    for (uint32_t i = 0; i < pool.count; i++) {
        pool.polls[i] = (struct pollfd){raw_open((uint16_t)bench_number("PORT", 6379)), POLLIN, 0};
        pool.connections[i] = calloc(1, sizeof(struct connection));
        pool.connections[i]->reader = redisReaderCreate();
    }
    (void)prctl(PR_SET_TIMERSLACK, 1);
    run(&pool, count, rate);
    qsort(pool.latencies_us, count, sizeof(uint64_t), compare_latencies);
    uint64_t median_us = pool.latencies_us[count / 2];
    uint64_t p99_us = pool.latencies_us[(uint64_t)count * 99 / 100];
    printf("p50,%.3f,ms\np99,%.3f,ms\nerrors,%u,replies\n", (double)median_us / 1000,
           (double)p99_us / 1000, pool.errors);
}
