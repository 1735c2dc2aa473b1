/* service.c -- nodes under a service manager, and under probes: what they say of themselves while
 * they start, work, are cut off and stop.
 */
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "integration/membership.h"
#include "integration/suite.h"
#include "lib/check.h"
#include "lib/disk_faults.h"
#include "lib/http_client.h"
#include "lib/patience.h"
#include "lib/program.h"
#include "lib/redis_client.h"

/* ---- A service manager ---- */

enum { WATCHDOG_MS = 500, PROBES = 20, POLL_MS = 20 };

/* Binds the socket that nodes launched from here on are told to notify: an abstract one. */
static int manage(void)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    char name[64];
    char watchdog[32];
    int size = snprintf(name, sizeof(name), "@quorum-test-manager-%d", (int)getpid());
    memcpy(address.sun_path + 1, name + 1, (size_t)size - 1);
    (void)snprintf(watchdog, sizeof(watchdog), "%d000", WATCHDOG_MS);
    int manager = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct timeval patience = {.tv_sec = CLUSTER_PATIENCE_MS / 1000};
    CHECK(setsockopt(manager, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)) == 0);
    CHECK(bind(manager, (const struct sockaddr *)&address,
               (socklen_t)(offsetof(struct sockaddr_un, sun_path) + (size_t)size)) == 0);
    CHECK(setenv("NOTIFY_SOCKET", name, 1) == 0);
    CHECK(setenv("WATCHDOG_USEC", watchdog, 1) == 0);
    return manager;
}

/* Reads messages up to one that begins so; others may come before it, but none of those. */
static void wait_message(int manager, const char *wanted, const char *unwanted)
{
    char message[4096];
    do {
        ssize_t size = recv(manager, message, sizeof(message) - 1, 0);
        if (size < 0) {
            FAIL("the manager is not told %s", wanted);
        }
        message[size] = '\0';
        if (unwanted != NULL && strncmp(message, unwanted, strlen(unwanted)) == 0) {
            FAIL("the manager is told %s before %s", message, wanted);
        }
    } while (strncmp(message, wanted, strlen(wanted)) != 0);
}

void test_service_manager(struct cluster *cluster)
{
    cluster->nodes_count = 1;
    cluster->peers[0] = '\0';
    int manager = manage();
    cluster_launch(cluster, 0);
    wait_message(manager, "EXTEND_TIMEOUT_USEC=60000000\nSTATUS=not ready: reading its data",
                 "READY");
    wait_message(manager, "READY=1\nSTATUS=", "WATCHDOG");
    wait_message(manager, "STATUS=ready: leader of term 1", NULL);
    wait_message(manager, "WATCHDOG=1", NULL);
    CHECK(kill(cluster->nodes[0].pid, SIGHUP) == 0);
    wait_message(manager, "RELOADING=1\nMONOTONIC_USEC=", "READY");
    wait_message(manager, "READY=1\nSTATUS=ready: leader of term 1", "STOPPING");
    cluster_ask_to_stop(cluster, 0);
    wait_message(manager, "STOPPING=1", NULL);
    CHECK(cluster_wait_end(cluster, 0) == 0);

    cluster_add_option(cluster, "--supervised=no");
    cluster_restart(cluster, 0);
    char message[16];
    CHECK(recv(manager, message, sizeof(message), MSG_DONTWAIT) < 0);
}

/* Before there is a replica, the port is served between other work: by more probes than a turn has
 * time for. */
static void check_waiting(uint16_t port)
{
    for (int i = 0; i < PROBES; i++) {
        expect_text(port, "/livez", 200, "ok");
        expect_text(port, "/readyz", 503, "[-]applied failed: the node is still loading");
    }
    expect_get_like(port, "/status", 503, "{\"ok\":false,\"error\":\"LOADING ");
}

/* Whoever starts the nodes one after the other must get to the next one. */
void test_service_manager_of_a_new_cluster(struct cluster *cluster)
{
    char peers[sizeof(cluster->peers)];
    (void)snprintf(peers, sizeof(peers), "127.0.0.1:%u,127.0.0.1:%u,127.0.0.1:%u",
                   cluster->nodes[0].raft_port, cluster->nodes[1].raft_port,
                   cluster->nodes[2].raft_port);
    (void)snprintf(cluster->peers, sizeof(cluster->peers), "%s", peers);
    int manager = manage();
    for (uint32_t node = 0; node < cluster->nodes_count; node++) {
        cluster_launch(cluster, node);
        wait_message(manager, "READY=1\nSTATUS=not ready: ", NULL);
        if (node == 0) {
            check_waiting(cluster->nodes[node].http_port);
        }
    }
    (void)cluster_wait_leader(cluster);
    wait_message(manager, "STATUS=ready: ", NULL);
}

/* ---- Probes ---- */

/* Waits until /readyz is answered so; what lives all along says so at /livez. */
static void wait_ready(const struct cluster *cluster, uint32_t node, int status, const char *part)
{
    uint16_t port = cluster->nodes[node].http_port;
    struct patience patience = patience_begin(cluster, PATIENCE_IDLE_MS);
    for (bool is_right = false; !is_right;) {
        struct http_answer answer = http_call(port, "GET /readyz", "", NULL);
        is_right = answer.status == status && strstr(answer.body, part) != NULL;
        if (!is_right && !patience_lasts(&patience)) {
            FAIL("/readyz of node-%u is %d %s", node + 1, answer.status, answer.body);
        }
        http_answer_free(&answer);
        expect_text(port, "/livez", 200, "ok");
        check_sleep_ms(POLL_MS);
    }
}

/* What quorumctl ping --ready exits with, and what it says. */
static void expect_ping(const struct cluster *cluster, uint32_t node, int status, const char *part)
{
    char port[8];
    (void)snprintf(port, sizeof(port), "%u", cluster->nodes[node].redis_port);
    const char *const ping[] = {program_quorumctl(cluster), "ping", "--ready", "-p", port, NULL};
    const char *output = program_expect(status, ping, NULL);
    if (strstr(output, part) == NULL) {
        FAIL("ping --ready of node-%u says %s", node + 1, output);
    }
}

/* Each flush takes longer than a disk may that counts as one that takes writes. */
static void check_slow_disk(struct cluster *cluster, uint32_t leader, uint32_t slow)
{
    enum { FLUSH_MS = 4000 };
    redisContext *client = redis_client_open(cluster->nodes[leader].redis_port);
    struct patience patience = patience_begin(cluster, 2 * PATIENCE_IDLE_MS);
    disk_faults_slow(cluster, slow, FLUSH_MS);
    for (bool is_told = false; !is_told;) {
        CHECK(redis_client_integer(client, "INCR health") > 0);
        struct http_answer answer =
            http_call(cluster->nodes[slow].http_port, "GET /readyz", "", NULL);
        is_told = answer.status == 503 &&
                  strstr(answer.body, "[-]disk failed: the disk has not responded for ") != NULL;
        http_answer_free(&answer);
        CHECK(patience_lasts(&patience));
        check_sleep_ms(POLL_MS);
    }
    disk_faults_slow(cluster, slow, 0);
    redisFree(client);
    wait_ready(cluster, slow, 200, "ok");
}

void test_health_of_nodes_in_trouble(struct cluster *cluster)
{
    disk_faults_prepare(cluster);
    cluster_start(cluster);
    uint32_t leader = cluster_wait_leader(cluster);
    uint32_t second = cluster_other(cluster, leader);
    uint32_t third = cluster_other(cluster, second);
    for (uint32_t node = 0; node < cluster->nodes_count; node++) {
        wait_ready(cluster, node, 200, "ok");
        expect_ping(cluster, node, 0, "PONG, the leader is node-");
    }
    cluster_pause(cluster, second);
    cluster_pause(cluster, third);
    wait_ready(cluster, leader, 503, "[-]leader failed: no leader is known");
    cluster_resume(cluster, second);
    cluster_resume(cluster, third);
    wait_ready(cluster, leader, 200, "ok");

    leader = cluster_wait_leader(cluster);
    second = cluster_other(cluster, leader);
    third = cluster_other(cluster, second);
    cluster_pause(cluster, leader);
    cluster_pause(cluster, second);
    wait_ready(cluster, third, 503, "[-]leader failed: no leader is known");
    expect_ping(cluster, third, 1, "responds, but knows no leader");
    cluster_resume(cluster, leader);
    wait_ready(cluster, leader, 200, "ok");
    wait_ready(cluster, third, 200, "ok");
    cluster_resume(cluster, second);
    wait_ready(cluster, second, 200, "ok");

    leader = cluster_wait_leader(cluster);
    check_slow_disk(cluster, leader, cluster_other(cluster, leader));

    leader = cluster_wait_leader(cluster);
    uint32_t gone = cluster_other(cluster, leader);
    member_remove(cluster, leader, gone);
    member_wait_removed(cluster, gone);
    wait_ready(cluster, gone, 503, "[-]member failed: this node was removed from its cluster");
    expect_ping(cluster, gone, 1, "responds, but ");
    (void)member_grow(cluster, leader, true);
    wait_ready(cluster, cluster->nodes_count - 1, 200, "ok");
}
