/* zones.c -- availability-zone, leader-priority and permanent learners, with real processes. */
#include <stdio.h>

#include "integration/suite.h"
#include "lib/check.h"
#include "lib/http_client.h"

static void expect_command(uint16_t port, const char *json, int status, const char *part)
{
    expect_post_like(port, "/command", json, status, part);
}

void test_zones(struct cluster *cluster)
{
    cluster_add_option(cluster, "--cluster-enabled=yes");
    cluster_add_option(cluster, "--availability-zone=eu-1a");
    cluster_start(cluster);
    uint32_t learner = cluster_add_node(cluster, 0);
    uint16_t port = cluster->nodes[learner].http_port;
    (void)snprintf(cluster->nodes[learner].option, sizeof(cluster->nodes[0].option), "--learner");
    cluster_launch(cluster, learner);
    cluster_wait_served(cluster, learner);
    cluster_wait_raft_field(cluster, learner, "raft_member_role", "learner");
    expect_command(port, "[\"CONFIG\",\"SET\",\"availability-zone\",\"a\\r\\nb\"]", 400,
                   "use only letters");
    expect_command(port,
                   "[\"CONFIG\",\"SET\",\"availability-zone\",\"us-2\",\"leader-priority\",\"7\"]",
                   200, "OK");
    expect_get_like(port, "/status", 200, "\"availabilityZone\":\"us-2\",\"leaderPriority\":7");
    expect_get_like(port, "/cluster/members", 200, "\"availabilityZone\":\"eu-1a\"");
    expect_text(port, "/metrics", 200, "quorum_zone_info{availability_zone=\"us-2\"} 1");

    uint32_t leader = cluster_wait_leader(cluster);
    uint32_t best = (leader + 1) % 3;
    for (uint32_t i = 0; i < 3; i++) {
        if (i != best) {
            expect_command(cluster->nodes[i].http_port,
                           "[\"CONFIG\",\"SET\",\"leader-priority\",\"0\"]", 200, "OK");
        }
    }
    cluster_wait_raft_field(cluster, best, "raft_role", "leader");
    cluster_wait_raft_field(cluster, learner, "raft_member_role", "learner");
    cluster_check_agreement(cluster);
}
