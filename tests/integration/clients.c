/* clients.c -- what a client says about its connection, local reads, big values, passwords, limits,
 * and who is closed for memory. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "integration/suite.h"
#include "lib/check.h"
#include "lib/http_client.h"
#include "lib/redis_client.h"

/* What one node was told over one protocol, all nodes say over both. */
void test_every_node_answers_and_agrees(struct cluster *cluster)
{
    (void)cluster_wait_leader(cluster);
    for (uint32_t writer = 0; writer < cluster->nodes_count; writer++) {
        redisContext *client = redis_client_open(cluster->nodes[writer].redis_port);
        char json[128];
        expect(client, "+OK", "SET agree:resp value-%u", writer);
        (void)snprintf(json, sizeof(json), "{\"key\":\"agree:http\",\"value\":\"%c-%u\"}", 'v',
                       writer);
        expect_post(cluster->nodes[writer].http_port, "/put", json, 200, "{\"ok\":true}");
        redisFree(client);
        for (uint32_t reader = 0; reader < cluster->nodes_count; reader++) {
            char over_resp[64], over_http[64];
            uint16_t port = cluster->nodes[reader].http_port;
            (void)snprintf(over_resp, sizeof(over_resp), "\"v-%u\"", writer);
            (void)snprintf(over_http, sizeof(over_http), "{\"ok\":true,\"value\":\"value-%u\"}",
                           writer);
            client = redis_client_open(cluster->nodes[reader].redis_port);
            expect(client, over_resp, "GET agree:http");
            expect_get(port, "/get?key=agree%3Aresp", 200, over_http);
            redisFree(client);
        }
    }
    cluster_check_agreement(cluster);
}

static redisContext *open_follower(struct cluster *cluster)
{
    uint32_t follower = cluster_other(cluster, cluster_wait_leader(cluster));
    return redis_client_open(cluster->nodes[follower].redis_port);
}

void test_local_reads(struct cluster *cluster)
{
    redisContext *client = open_follower(cluster);
    expect(client, "+OK", "SET local:key value");
    expect(client, "+OK", "READONLY");
    /* What this client wrote on this node was applied on it before it was acknowledged. */
    expect(client, "\"value\"", "GET local:key");
    expect(client, ":1", "INCR local:counter");
    expect(client, "\"1\"", "GET local:counter");
    expect(client, "+OK", "READWRITE");
    expect(client, "\"1\"", "GET local:counter");
    redisFree(client);
}

void test_connection_commands(struct cluster *cluster)
{
    redisContext *client = open_follower(cluster);
    expect(client, "+PONG", "PING");
    expect(client, "+OK", "CLIENT SETNAME tester");
    expect(client, "\"tester\"", "CLIENT GETNAME");
    expect(client, "+OK", "SELECT 3");
    expect(client, "+OK", "SET connection:key v");
    expect(client, ":1", "EXISTS connection:key");
    expect(client, "+RESET", "RESET");
    expect(client, "(nil)", "CLIENT GETNAME");
    expect(client, ":0", "EXISTS connection:key");
    expect_error(client, "ERR DB index is out of range", "SELECT 16");
    expect_error(client, "ERR unknown command 'NOSUCH'", "NOSUCH");
    expect_error(client, "ERR wrong number of arguments for 'get' command", "GET");
    /* Acknowledged means: on a majority of three, so on one other node at least. Across
     * shards, WAIT counts the copies in the smallest shard, which has one node here. */
    expect(client, "+OK", "SET connection:key v");
    CHECK((redis_client_integer(client, "WAIT 1 5000") >= 1) == (cluster->shards_count == 1));
    redisFree(client);
    /* HELLO 3 changes the protocol: a map, and from then on another nil. */
    uint32_t leader = cluster_wait_leader(cluster);
    int socket = raw_open(cluster->nodes[leader].redis_port);
    char bytes[4096];
    static const char commands[] = "HELLO 3 SETNAME raw\r\nGET connection:none\r\nQUIT\r\n";
    raw_send(socket, commands, sizeof(commands) - 1);
    size_t size = raw_read_all(socket, bytes, sizeof(bytes) - 1);
    (void)close(socket);
    bytes[size] = '\0';
    CHECK(bytes[0] == '%');
    CHECK(strstr(bytes, "$5\r\nproto\r\n:3\r\n") != NULL);
    CHECK(size > 8 && strcmp(bytes + size - 8, "_\r\n+OK\r\n") == 0);
}

void test_client_kill(struct cluster *cluster)
{
    redisContext *client = open_follower(cluster);
    uint16_t port = (uint16_t)client->tcp.port;
    redisContext *victim = redis_client_open(port);
    redisContext *bystander = redis_client_open(port);
    int64_t id = redis_client_integer(victim, "CLIENT ID");
    expect(client, ":1", "CLIENT KILL ID %lld", (long long)id);
    redisReply *reply = redisCommand(victim, "PING");
    CHECK(reply == NULL);
    expect(bystander, "+PONG", "PING");
    expect(client, ":0", "CLIENT KILL ID %lld", (long long)id);
    redisFree(victim);
    redisFree(bystander);
    redisFree(client);
}

/* ---- Sizes ---- */

enum { BIG_BYTES = 10 * 1024 * 1024, MANY_KEYS = 10000 };

static void check_big(redisContext *writer, redisContext *reader)
{
    char *big = malloc(BIG_BYTES);
    uint64_t random = 1;
    for (size_t i = 0; i < BIG_BYTES; i++) {
        big[i] = (char)check_random(&random, 256);
    }
    expect(writer, "+OK", "SET size:big %b", big, (size_t)BIG_BYTES);
    redisReply *reply = redis_client_call(reader, "GET size:big");
    CHECK(reply->type == REDIS_REPLY_STRING);
    CHECK((size_t)reply->len == BIG_BYTES && memcmp(reply->str, big, BIG_BYTES) == 0);
    freeReplyObject(reply);
    expect(reader, ":1", "DEL size:big");
    free(big);
}

static void check_many(redisContext *writer, redisContext *reader)
{
    static const char *arguments[1 + 2 * MANY_KEYS];
    static char texts[MANY_KEYS][24];
    arguments[0] = "MSET";
    for (uint32_t i = 0; i < MANY_KEYS; i++) {
        (void)snprintf(texts[i], sizeof(texts[i]), "size:many:%u", i);
        arguments[1 + 2 * i] = texts[i];
        arguments[2 + 2 * i] = texts[i] + 10; /* the number */
    }
    redisReply *reply = redisCommandArgv(writer, 1 + 2 * MANY_KEYS, arguments, NULL);
    CHECK(reply != NULL && reply->type == REDIS_REPLY_STATUS);
    freeReplyObject(reply);
    arguments[0] = "MGET";
    for (uint32_t i = 0; i < MANY_KEYS; i++) {
        arguments[1 + i] = texts[i];
    }
    reply = redisCommandArgv(reader, 1 + MANY_KEYS, arguments, NULL);
    CHECK(reply != NULL && reply->type == REDIS_REPLY_ARRAY && reply->elements == MANY_KEYS);
    for (uint32_t i = 0; i < MANY_KEYS; i++) {
        CHECK(strcmp(reply->element[i]->str, texts[i] + 10) == 0);
    }
    freeReplyObject(reply);
    arguments[0] = "DEL";
    reply = redisCommandArgv(writer, 1 + MANY_KEYS, arguments, NULL);
    CHECK(reply != NULL && reply->type == REDIS_REPLY_INTEGER && reply->integer == MANY_KEYS);
    freeReplyObject(reply);
}

void test_big_and_binary(struct cluster *cluster)
{
    uint32_t leader = cluster_wait_leader(cluster);
    redisContext *follower = open_follower(cluster);
    redisContext *direct = redis_client_open(cluster->nodes[leader].redis_port);
    expect(follower, "+OK", "SET %b %b", "size\0key\r\n", (size_t)10, "\0\xff\"\n", (size_t)4);
    expect(direct, "\"\\x00\\xff\\x22\\x0a\"", "GET %b", "size\0key\r\n", (size_t)10);
    expect_get(cluster->nodes[leader].http_port, "/get?key=size%00key%0D%0A", 200,
               "{\"ok\":true,\"value\":\"AP8iCg==\",\"encoding\":\"base64\"}");
    expect(follower, ":1", "DEL %b", "size\0key\r\n", (size_t)10);
    check_big(follower, direct);
    check_big(direct, follower);
    check_many(follower, direct);
    redisFree(follower);
    redisFree(direct);
    cluster_check_agreement(cluster);
}

/* ---- A cluster with a password and narrow limits ---- */

static void check_http_password(uint16_t port)
{
    static const struct {
        const char *header;
        int status;
    } cases[] = {
        {"", 401},
        {"Authorization: Bearer wrong\r\n", 401},
        {"Authorization: Basic dXNlcjp3cm9uZw==\r\n", 401}, /* user:wrong */
        {"Authorization: Bearer secret\r\n", 404},
        {"Authorization: Basic dXNlcjpzZWNyZXQ=\r\n", 404}, /* user:secret */
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct http_answer answer =
            http_call(port, "GET /get?key=password:none", cases[i].header, NULL);
        if (answer.status != cases[i].status) {
            FAIL("'%s' is answered %d", cases[i].header, answer.status);
        }
        http_answer_free(&answer);
    }
    expect_get(port, "/health", 200, "{\"ok\":true}");
    expect_post(port, "/put", "{\"key\":\"password:key\",\"value\":\"http\"}", 401,
                "{\"ok\":false,\"error\":\"authentication required\"}");
}

static void check_resp_password(uint16_t port)
{
    redisContext *client = redis_client_open(port);
    expect_error(client, "NOAUTH", "GET password:key");
    expect_error(client, "NOAUTH", "SET password:key resp");
    expect_error(client, "WRONGPASS", "AUTH wrong");
    expect(client, "+OK", "AUTH secret");
    expect(client, "(nil)", "GET password:key");
    redisFree(client);
    client = redis_client_open(port);
    expect(client, "+OK", "AUTH default secret");
    expect(client, "+PONG", "PING");
    redisFree(client);
}

void test_password(struct cluster *cluster)
{
    cluster_add_option(cluster, "--requirepass=secret");
    cluster_launch_all(cluster);
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        cluster_wait_for_log(cluster, i, "ready in");
        check_resp_password(cluster->nodes[i].redis_port);
        check_http_password(cluster->nodes[i].http_port);
    }
}

/* The server answers an error that begins so, and closes. */
static void expect_refusal(uint16_t port, const char *commands, size_t size, const char *error)
{
    char bytes[1024];
    int socket = raw_open(port);
    (void)send(socket, commands, size, MSG_NOSIGNAL);
    size_t have = raw_read_all(socket, bytes, sizeof(bytes) - 1);
    bytes[have] = '\0';
    (void)close(socket);
    if (strncmp(bytes, error, strlen(error)) != 0) {
        FAIL("'%.40s' is answered '%s'", commands, bytes);
    }
}

void test_limits(struct cluster *cluster)
{
    enum { CLIENTS = 8 };
    cluster_add_option(cluster, "--maxclients=8");
    cluster_start(cluster);
    uint16_t port = cluster->nodes[0].redis_port;
    redisContext *clients[CLIENTS];
    for (int i = 0; i < CLIENTS; i++) {
        clients[i] = redis_client_open(port);
        expect(clients[i], "+PONG", "PING");
    }
    expect_refusal(port, "PING\r\n", 6, "-ERR max number of clients reached");
    /* The limit is of clients: HTTP and the other nodes are not shut out. */
    expect_post(cluster->nodes[0].http_port, "/put", "{\"key\":\"k\",\"value\":\"v\"}", 200,
                "{\"ok\":true}");
    /* P5: a browser's request must end the connection before what stands behind it is run. P2, P3:
     * nothing is allocated from what is announced; before AUTH only little is listened to. */
    expect(clients[0], "+OK", "CONFIG SET maxclients 100");
    CHECK(cluster_get_number(cluster, 0, "rejected_connections") == 1);
    static const char post[] = "POST / HTTP/1.1\r\nHost: x\r\n\r\nSET k evil\r\n";
    expect_refusal(port, post, sizeof(post) - 1, "");
    expect(clients[0], "\"v\"", "GET k");
    expect_refusal(port, "*1\r\n$x\r\n", 8, "-ERR Protocol error: invalid bulk length");
    expect_refusal(port, "*2147483647\r\n", 13, "-ERR Protocol error: invalid multibulk length");
    expect(clients[0], "+OK", "CONFIG SET requirepass secret");
    expect_refusal(port, "*11\r\n", 5, "-ERR Protocol error: unauthenticated multibulk length");
    expect_refusal(port, "*2\r\n$16385\r\n", 12,
                   "-ERR Protocol error: unauthenticated bulk length");
    for (int i = 0; i < CLIENTS; i++) {
        redisFree(clients[i]);
    }
}

/* ---- Clients that take much memory ---- */

enum { HELD_BYTES = 4 * 1024 * 1024 };

/* Says something, and then all of an ECHO but its last byte and the end of its line. */
static int open_holder(uint16_t port, const char *said, const char *answer)
{
    char heard[64];
    int socket = raw_open(port);
    raw_send(socket, said, strlen(said));
    raw_read(socket, heard, strlen(answer));
    CHECK(strncmp(heard, answer, strlen(answer)) == 0);
    char *bytes = malloc(HELD_BYTES);
    CHECK(bytes != NULL);
    memset(bytes, 'h', HELD_BYTES);
    int size = snprintf(bytes, 64, "*2\r\n$4\r\nECHO\r\n$%d\r\n", HELD_BYTES + 1);
    raw_send(socket, bytes, (size_t)size);
    memset(bytes, 'h', 64);
    raw_send(socket, bytes, HELD_BYTES);
    free(bytes);
    return socket;
}

static long long ask_info(redisContext *client, const char *field)
{
    redisReply *reply = redis_client_call(client, "INFO");
    const char *at = strstr(reply->str, field);
    CHECK(at != NULL);
    long long value = strtoll(at + strlen(field) + 1, NULL, 10);
    freeReplyObject(reply);
    return value;
}

void test_greedy_client(struct cluster *cluster)
{
    cluster_start(cluster);
    uint16_t port = cluster->nodes[1].redis_port;
    redisContext *small = redis_client_open(port);
    int spared = open_holder(port, "CLIENT NO-EVICT ON\r\n", "+OK\r\n");
    int greedy = open_holder(port, "PING\r\n", "+PONG\r\n");
    while (ask_info(small, "mem_clients_normal") < 2 * HELD_BYTES) {
        (void)usleep(1000);
    }
    long long held = ask_info(small, "mem_clients_normal");
    expect(small, "+OK", "CONFIG SET maxmemory-clients %lld", held - HELD_BYTES / 2);
    char heard[64];
    CHECK(raw_read_all(greedy, heard, sizeof(heard)) == 0);
    cluster_wait_for_log(cluster, 1, "over maxmemory-clients");
    CHECK(ask_info(small, "evicted_clients") == 1);
    CHECK(ask_info(small, "mem_clients_normal") < held - HELD_BYTES / 2);
    /* The one that is not to be closed is served as before. */
    raw_send(spared, "h\r\n", 3);
    raw_read(spared, heard, 10);
    CHECK(strncmp(heard, "$4194305\r\n", 10) == 0);
    expect(small, "+PONG", "PING");
    (void)close(greedy);
    (void)close(spared);
    redisFree(small);
}

/* What counts against maxmemory-clients is what the buffer takes. */
void test_begun_command_takes_little_more(struct cluster *cluster)
{
    cluster_start(cluster);
    uint16_t port = cluster->nodes[1].redis_port;
    redisContext *asking = redis_client_open(port);
    for (long long size = 1100000; size < 5000000; size += size / 2) {
        long long held = ask_info(asking, "mem_clients_normal");
        long long read = ask_info(asking, "total_net_input_bytes");
        int socket = raw_open(port);
        char *bytes = calloc(1, (size_t)size);
        CHECK(bytes != NULL);
        (void)snprintf(bytes, (size_t)size, "*2\r\n$4\r\nECHO\r\n$%lld\r\n", size);
        raw_send(socket, bytes, (size_t)size);
        free(bytes);
        while (ask_info(asking, "total_net_input_bytes") < read + size) {
            (void)usleep(1000);
        }
        CHECK(ask_info(asking, "mem_clients_normal") - held < size + size / 2);
        (void)close(socket);
        while (ask_info(asking, "mem_clients_normal") - held > size / 2) {
            (void)usleep(1000);
        }
    }
    redisFree(asking);
}
