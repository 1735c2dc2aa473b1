/* routed.c -- clients of a sharded cluster, each of which sends a request when its last one is
 * answered. The same code is a cluster client and a client of the plain port, so both cost alike.
 *
 * Environment:
 *     WORK       set, get, multi or script (a transfer between accounts)
 *     SHARDS     how many shards have equal ranges of slots (3)
 *     PORT_0 ... a port for each shard
 *     ROUTING    cluster: a client sends each command to the port of its key's shard
 *                plain, unordered: a client uses one of the ports, with or without order
 *     CLIENTS (50), PIPELINE (1), KEYS (100000), MILLISECONDS (1000)
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/hash_slot.h"
#include "bench/bench.h"
#include "bench/histogram.h"
#include "lib/check.h"
#include "lib/redis_client.h"

enum { SHARDS_MAX = 8, CLIENTS_MAX = 128, READ_BYTES = 16384, KEY_BYTES = 32 };
enum work { WORK_SET, WORK_GET, WORK_MULTI, WORK_SCRIPT, WORKS };
enum routing { ROUTING_CLUSTER, ROUTING_PLAIN, ROUTING_UNORDERED, ROUTINGS };

#define KEY "$16\r\n%s\r\n"
#define VALUE "$32\r\nvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvv\r\n"
#define TRANSFER "redis.call('DECR', KEYS[1]) return redis.call('INCR', KEYS[2])"

struct link {
    redisContext *context;
    struct buf out;
    uint32_t awaited_lines;
    char line[128]; /* the beginning of the current one */
    uint32_t line_size;
};

struct client {
    struct link links[SHARDS_MAX];
    uint64_t sent_us; /* 0: it has ended */
};

struct load {
    enum work work;
    enum routing routing;
    uint32_t shards_count, links_count, clients_count, pipeline, keys_count;
    uint64_t random;
    uint64_t errors;
    struct histogram latency; /* of whole pipelines */
    struct client clients[CLIENTS_MAX];
};

static uint32_t choice_of(const char *variable, const char *const *names, uint32_t count)
{
    const char *text = getenv(variable);
    for (uint32_t i = 0; text != NULL && i < count; i++) {
        if (strcmp(text, names[i]) == 0) {
            return i;
        }
    }
    FAIL("%s is missing or unknown; see routed.c", variable);
}

/* ---- Requests ---- */

/* Returns the key's shard. */
static uint32_t draw_key(struct load *load, char key[KEY_BYTES])
{
    bool is_account = load->work == WORK_MULTI || load->work == WORK_SCRIPT;
    (void)snprintf(key, KEY_BYTES, is_account ? "sum:%012u" : BENCH_KEY_FORMAT,
                   check_random(&load->random, load->keys_count));
    return ((hash_slot(slice_of_string(key)) + 1u) * load->shards_count - 1) / HASH_SLOTS;
}

static void put_request(struct load *load, struct client *client)
{
    char key[KEY_BYTES];
    char other[KEY_BYTES];
    uint32_t shard = draw_key(load, key);
    struct link *link = &client->links[load->routing == ROUTING_CLUSTER ? shard : 0];
    for (bool is_apart = load->work < WORK_MULTI; !is_apart;) {
        (void)draw_key(load, other);
        is_apart = strcmp(key, other) != 0;
    }
    link->awaited_lines += load->work == WORK_MULTI ? 4 : 1;
    if (load->work == WORK_SET) {
        buf_append_format(&link->out, "*3\r\n$3\r\nSET\r\n" KEY VALUE, key);
    } else if (load->work == WORK_GET) {
        buf_append_format(&link->out, "*2\r\n$3\r\nGET\r\n" KEY, key);
    } else if (load->work == WORK_MULTI) {
        buf_append_format(&link->out, "MULTI\r\nDECR %s\r\nINCR %s\r\nEXEC\r\n", key, other);
    } else {
        buf_append_format(&link->out, "EVAL \"" TRANSFER "\" 2 %s %s\r\n", key, other);
    }
}

static void send_pipeline(struct load *load, struct client *client)
{
    for (uint32_t i = 0; i < load->pipeline; i++) {
        put_request(load, client);
    }
    client->sent_us = bench_now_us();
    for (uint32_t i = 0; i < load->links_count; i++) {
        struct link *link = &client->links[i];
        struct slice bytes = buf_slice(&link->out);
        if (bytes.size > 0) {
            raw_send(link->context->fd, bytes.bytes, bytes.size);
            buf_clear(&link->out);
        }
    }
}

/* ---- Replies ---- */

/* No value begins like a header, so counting lines is enough. */
static void take_line(struct load *load, struct link *link)
{
    const char *line = link->line;
    link->line[link->line_size] = '\0';
    link->line_size = 0;
    CHECK(link->awaited_lines-- > 0);
    if (line[0] == '-' || (line[0] == '*' && line[1] == '-')) {
        if (load->errors++ == 0) {
            fprintf(stderr, "bench: the first error is %s\n", line);
        }
    } else if (line[0] == '*') {
        link->awaited_lines += (uint32_t)strtoul(line + 1, NULL, 10);
    } else if (line[0] == '$' && line[1] != '-') {
        link->awaited_lines++;
    }
}

static void receive(struct load *load, struct link *link)
{
    char bytes[READ_BYTES];
    ssize_t size = read(link->context->fd, bytes, sizeof(bytes));
    CHECK(size > 0);
    for (ssize_t i = 0; i < size; i++) {
        if (bytes[i] == '\n') {
            take_line(load, link);
        } else if (link->line_size + 1 < sizeof(link->line)) {
            link->line[link->line_size++] = bytes[i];
        }
    }
}

/* Reads the links that are ready. True: the client's pipeline has just been answered. */
static bool serve(struct load *load, struct client *client, const struct pollfd *polled)
{
    uint32_t awaited = 0;
    for (uint32_t i = 0; i < load->links_count; i++) {
        if (polled[i].revents != 0) {
            receive(load, &client->links[i]);
        }
        awaited += client->links[i].awaited_lines;
    }
    return awaited == 0 && client->sent_us != 0;
}

/* ---- The run ---- */

static void connect_clients(struct load *load, struct pollfd *polled)
{
    char name[16];
    for (uint32_t i = 0; i < load->clients_count; i++) {
        for (uint32_t j = 0; j < load->links_count; j++) {
            uint32_t shard = load->routing == ROUTING_CLUSTER ? j : i % load->shards_count;
            (void)snprintf(name, sizeof(name), "PORT_%u", shard);
            redisContext *context = redis_client_open((uint16_t)bench_number(name, 0));
            if (load->routing == ROUTING_UNORDERED) {
                expect(context, "+OK", "CLIENT ROUTING UNORDERED");
            }
            load->clients[i].links[j].context = context;
            *polled++ = (struct pollfd){.fd = context->fd, .events = POLLIN};
        }
    }
}

/* Returns how many microseconds it took until the last answer. */
static uint64_t run(struct load *load, struct pollfd *polled, uint64_t duration_us)
{
    uint64_t began_us = bench_now_us();
    for (uint32_t i = 0; i < load->clients_count; i++) {
        send_pipeline(load, &load->clients[i]);
    }
    for (uint32_t running = load->clients_count; running > 0;) {
        CHECK(poll(polled, load->clients_count * load->links_count, REDIS_CLIENT_TIMEOUT_MS) > 0);
        for (uint32_t i = 0; i < load->clients_count; i++) {
            struct client *client = &load->clients[i];
            if (!serve(load, client, &polled[i * load->links_count])) {
                continue;
            }
            uint64_t now_us = bench_now_us();
            histogram_record(&load->latency, now_us - client->sent_us);
            if (now_us - began_us < duration_us) {
                send_pipeline(load, client);
            } else {
                client->sent_us = 0;
                running--;
            }
        }
    }
    return bench_now_us() - began_us;
}

void bench_routed(void)
{
    static const char *const works[WORKS] = {"set", "get", "multi", "script"};
    static const char *const routings[ROUTINGS] = {"cluster", "plain", "unordered"};
    static struct pollfd polled[CLIENTS_MAX * SHARDS_MAX];
    static struct load load;
    load.work = (enum work)choice_of("WORK", works, WORKS);
    load.routing = (enum routing)choice_of("ROUTING", routings, ROUTINGS);
    load.shards_count = bench_number("SHARDS", 3);
    load.links_count = load.routing == ROUTING_CLUSTER ? load.shards_count : 1;
    load.clients_count = bench_number("CLIENTS", 50);
    load.pipeline = bench_number("PIPELINE", 1);
    load.keys_count = bench_number("KEYS", 100000);
    load.random = bench_now_us();
    CHECK(load.shards_count <= SHARDS_MAX && load.clients_count <= CLIENTS_MAX);
    connect_clients(&load, polled);
    uint64_t took_us = run(&load, polled, (uint64_t)bench_number("MILLISECONDS", 1000) * 1000);
    printf("rate,%.1f,/s\n", (double)(load.latency.count * load.pipeline) * 1e6 / (double)took_us);
    printf("longest,%.3f,ms\n", (double)load.latency.max_us / 1000);
    printf("errors,%llu,replies\n", (unsigned long long)load.errors);
}
