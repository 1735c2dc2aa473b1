/* test_ctl_link.c -- a link uses only the nodes that are where its view expects them. */
#include "cli/ctl_link.h"
#include "unit/cli/shard/fake_shards.h"

static struct ctl_link open_link(enum ctl_reach reach, uint32_t shard)
{
    char error[CTL_ERROR_BYTES];
    struct ctl_shards view;
    fake_open("0-5461", "5462-10922", "10923-16383");
    const struct ctl_target target = {.host = "127.0.0.1", .port = fake.nodes[0].port};
    CU_ASSERT(ctl_shards_read(&target, &view, error));
    const struct ctl_link link = ctl_link_begin(&view, reach, shard, 2);
    ctl_shards_release(&view);
    return link;
}

UNIT_TEST(ctl_link, an_address_that_has_passed_to_another_shard_is_looked_up_again)
{
    struct ctl_link link = open_link(CTL_REACH_SHARD, 1);
    link.view.shards[1].nodes[0] = link.view.shards[2].nodes[0];
    CU_ASSERT_EQUAL(ctl_link_refresh(&link), LINK_RETRY);
    CU_ASSERT_STRING_EQUAL(link.error, "the node is not part of this shard");
    CU_ASSERT_EQUAL(ctl_link_refresh(&link), LINK_OK);
    CU_ASSERT_EQUAL(link.at.port, fake.nodes[1].port);
    ctl_link_close(&link);
    fake_close();
}

UNIT_TEST(ctl_link, a_node_with_another_cluster_id_is_not_used)
{
    struct ctl_link link = open_link(CTL_REACH_CLUSTER, 0);
    strcpy(link.cluster_id, "ours");
    fake.nodes[0].replies[0] =
        (struct canned_reply){"INFO raft", "$21\r\nraft_cluster_id:other\r\n"};
    fake.nodes[2].replies[0] =
        (struct canned_reply){"INFO raft", "$20\r\nraft_cluster_id:ours\r\n"};
    CU_ASSERT_EQUAL(ctl_link_refresh(&link), LINK_OK);
    CU_ASSERT_EQUAL(link.at.port, fake.nodes[2].port);
    ctl_link_close(&link);
    fake_close();
}

UNIT_TEST(ctl_link, a_refusal_is_reported_rather_than_a_node_that_is_down)
{
    struct ctl_link link = open_link(CTL_REACH_CLUSTER, 0);
    fake.is_down[0] = fake.is_down[2] = true;
    fake.nodes[1].replies[0] = (struct canned_reply){"QUORUM SHARDS", "-NOAUTH no\r\n"};
    CU_ASSERT_EQUAL(ctl_link_refresh(&link), LINK_REFUSED);
    CU_ASSERT_STRING_EQUAL(link.error, "NOAUTH no");
    CU_ASSERT_EQUAL(link.at.port, fake.nodes[1].port);
    ctl_link_close(&link);
    fake_close();
}
