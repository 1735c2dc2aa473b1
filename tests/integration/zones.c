/* zones.c -- availability-zone, leader-priority and permanent learners, with real processes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "integration/suite.h"
#include "lib/check.h"
#include "lib/http_client.h"
#include "lib/redis_client.h"

static bool reply_has(redisContext *client, const char *command, const char *part)
{
    redisReply *reply = redis_client_call(client, command);
    char *text = redis_client_show(reply);
    bool has = strstr(text, part) != NULL;
    free(text);
    freeReplyObject(reply);
    return has;
}

static void check_reports(const struct cluster_node *node)
{
    redisContext *client = redis_client_open(node->redis_port);
    expect_error(client, "ERR CONFIG SET failed", "CONFIG SET availability-zone %s", "a\r\nb");
    expect(client, "+OK", "CONFIG SET availability-zone %s", "");
    CHECK(!reply_has(client, "HELLO", "zone"));
    expect(client, "+OK", "CONFIG SET availability-zone us-2 leader-priority 900");
    CHECK(reply_has(client, "HELLO", "\"availability_zone\", \"us-2\"]"));
    CHECK(reply_has(client, "INFO server", "availability_zone:us-2"));
    CHECK(reply_has(client, "CLUSTER SHARDS", "\"availability-zone\", \"eu-1a\"]"));
    CHECK(reply_has(client, "QUORUM MEMBERS", "\"us-2\", \"leader-priority\", :900]"));
    expect(client, "+OK", "SET key value");
    expect(client, "\"value\"", "GET key");
    redisFree(client);
    uint16_t port = node->http_port;
    expect_get_like(port, "/status", 200, "\"availabilityZone\":\"us-2\",\"leaderPriority\":900");
    expect_get_like(port, "/cluster/members", 200, "\"availabilityZone\":\"eu-1a\"");
    expect_text(port, "/metrics", 200, "quorum_zone_info{availability_zone=\"us-2\"} 1");
}

void test_zones(struct cluster *cluster)
{
    cluster_add_option(cluster, "--cluster-enabled=yes");
    cluster_add_option(cluster, "--availability-zone=eu-1a");
    cluster_start(cluster);
    uint32_t learner = cluster_add_node(cluster, 0);
    (void)snprintf(cluster->nodes[learner].option, sizeof(cluster->nodes[0].option), "--learner");
    cluster_launch(cluster, learner);
    cluster_wait_answer(cluster, learner);
    cluster_wait_served(cluster, learner);
    cluster_wait_raft_field(cluster, learner, "raft_member_role", "learner");
    check_reports(&cluster->nodes[learner]);

    uint32_t best = (cluster_wait_leader(cluster) + 1) % 3;
    for (uint32_t i = 0; i < 3; i++) {
        redisContext *client = redis_client_open(cluster->nodes[i].redis_port);
        expect(client, "+OK", "CONFIG SET leader-priority %d", i == best);
        redisFree(client);
    }
    cluster_wait_raft_field(cluster, best, "raft_role", "leader");
    cluster_wait_raft_field(cluster, learner, "raft_member_role", "learner");
}
