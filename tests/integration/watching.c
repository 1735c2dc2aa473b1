/* watching.c -- quorumctl top and doctor, of a healthy cluster and with a node that has died. */
#include <stdio.h>
#include <string.h>

#include "integration/suite.h"
#include "lib/check.h"
#include "lib/cluster.h"
#include "lib/patience.h"
#include "lib/program.h"

/* What a command says of the cluster when it is asked at a node. */
static const char *ask(const struct cluster *cluster, uint32_t node, const char *command,
                       int status)
{
    char port[16];
    bool is_top = strcmp(command, "top") == 0;
    (void)snprintf(port, sizeof(port), "%u", cluster->nodes[node].redis_port);
    const char *const arguments[] = {program_quorumctl(cluster), command, "-p", port,
                                     is_top ? "-n" : NULL,       "1",     NULL};
    return program_expect(status, arguments, NULL);
}

/* A follower may hear of the leader a moment later than we do. What else doctor finds is up to the
 * machine, so its exit status tells nothing before a node has died. */
void test_watching(struct cluster *cluster)
{
    cluster_start(cluster);
    uint32_t leader = cluster_wait_leader(cluster);
    struct patience patience = patience_begin(cluster, PATIENCE_IDLE_MS);
    while (strstr(ask(cluster, leader, "top", 0), "\ntolerates one failure\n") == NULL) {
        CHECK(patience_lasts(&patience));
    }
    expect_in(ask(cluster, leader, "top", 0), ", 3 of 3 nodes respond; ");
    uint32_t gone = cluster_other(cluster, leader);
    cluster_kill(cluster, gone);
    const char *said = ask(cluster, leader, "top", 0);
    expect_in(said, ", 2 of 3 nodes respond; ");
    expect_in(said, " no answer ");
    said = ask(cluster, leader, "doctor", 1);
    expect_in(said, "warning  one more node failure will stop the cluster; ");
    expect_in(said, " does not respond: Connection refused; ");
    expect_in(said, "ok       the nodes can reach each other\n");
}
