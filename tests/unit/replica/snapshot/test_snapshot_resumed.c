/* test_snapshot_resumed.c -- a snapshot that is fetched goes on where it broke off, and what
 * several fetch stays for the last of them. Covers X4-X6.
 */
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "unit/replica/snapshot_lab.h"

static struct lab lab;
static struct lab_client client; /* of the leader */

enum { FILE_BYTES = 6000000, LARGE_BYTES = 16000000 };

/* Opens a cluster whose state is large, with a follower that has half of it. */
static struct lab_node *fetch_half(uint64_t seed)
{
    (void)snapshot_lab_open_with(&lab, &client, 3, seed);
    for (uint32_t i = 0; i < lab.nodes_count; i++) {
        lab.nodes[i].state.padding_bytes = FILE_BYTES;
        lab.nodes[i].state.delay_ms_max = 20;
        lab.nodes[i].state.keeps_transfers = true;
    }
    struct lab_node *follower = snapshot_lab_leave_behind(&lab, &client);
    lab_network_heal(&lab.network);
    while (buf_size(&follower->state.received) < FILE_BYTES / 2 && lab.now_ms < 60000) {
        lab_run_for(&lab, 5);
    }
    CU_ASSERT_TRUE(buf_size(&follower->state.received) >= FILE_BYTES / 2);
    return follower;
}

/* It comes to an end, and what had come is not sent again, but for the pieces under way. */
static void check_resumed(struct lab_node *follower, uint64_t received_bytes, uint64_t sent_before)
{
    CU_ASSERT_TRUE(received_bytes >= FILE_BYTES / 2);
    CU_ASSERT_TRUE(snapshot_lab_converge(&lab, 20000));
    CU_ASSERT_EQUAL(follower->state.installs, 1);
    CU_ASSERT_TRUE(follower->replica->receive->resumptions >= 1);
    CU_ASSERT_TRUE(lab.network.bytes_sent - sent_before < FILE_BYTES + 1500000 - received_bytes);
    snapshot_lab_close_with(&lab, &client);
}

/* What was flushed before a crash is not fetched again. */
UNIT_TEST(replica_snapshot_resumed, a_receiver_that_is_restarted_goes_on)
{
    struct lab_node *follower = fetch_half(40);
    lab_crash(follower);
    uint64_t received = buf_size(&follower->state.received);
    uint64_t sent_before = lab.network.bytes_sent;
    snapshot_lab_start(follower);
    check_resumed(follower, received, sent_before);
}

/* The other one is down, so that there is no other leader. */
UNIT_TEST(replica_snapshot_resumed, a_leader_that_is_restarted_goes_on)
{
    struct lab_node *follower = fetch_half(40);
    struct lab_node *leader = client.node;
    lab_crash(&lab.nodes[3 - leader->number - follower->number]);
    lab_crash(leader);
    CU_ASSERT_TRUE(buf_size(&leader->state.copy) > 0);
    lab_run_for(&lab, 300);
    uint64_t received = buf_size(&follower->state.received);
    uint64_t sent_before = lab.network.bytes_sent;
    snapshot_lab_start(leader);
    check_resumed(follower, received, sent_before);
}

/* Others write meanwhile: the copy stays, and the log behind it. */
UNIT_TEST(replica_snapshot_resumed, a_receiver_may_be_away_for_minutes)
{
    struct lab_node *follower = fetch_half(40);
    struct lab_node *leader = client.node;
    lab_crash(follower);
    lab_isolate(follower);
    uint64_t received = buf_size(&follower->state.received);
    lab_run_for(&lab, 80000);
    snapshot_lab_write(&client, 1, 200);
    lab_run_for(&lab, 80000);
    lab_network_heal(&lab.network);
    uint64_t sent_before = lab.network.bytes_sent;
    snapshot_lab_start(follower);
    CU_ASSERT_EQUAL(leader->state.copies, 1);
    check_resumed(follower, received, sent_before);
}

/* But not for ever. */
UNIT_TEST(replica_snapshot_resumed, who_stays_away_is_not_waited_for)
{
    struct lab_node *follower = fetch_half(40);
    struct lab_node *leader = client.node;
    lab_isolate(follower);
    lab_run_for(&lab, SNAPSHOT_PATIENCE_MS + 60000);
    CU_ASSERT_EQUAL(buf_size(&leader->state.copy), 0);
    CU_ASSERT_EQUAL(buf_size(&follower->state.received), 0);
    CU_ASSERT_EQUAL(follower->replica->receive->phase, RECEIVE_NONE);
    lab_network_heal(&lab.network);
    CU_ASSERT_TRUE(snapshot_lab_converge(&lab, 20000));
    snapshot_lab_close_with(&lab, &client);
}

/* One has it all and no room to install it: what the other is reading stays. */
UNIT_TEST(replica_snapshot_resumed, one_that_begins_again_does_not_take_the_copy_from_another)
{
    struct lab_node *first = NULL;
    struct lab_node *second = NULL;
    struct lab_node *leader = snapshot_lab_open_with(&lab, &client, 5, 2);
    snapshot_lab_leave_two_behind(&lab, &client, &first, &second);
    leader->state.padding_bytes = LARGE_BYTES;
    first->state.fails_per_mille = 1000;
    second->state.delay_ms_max = 3000;
    lab_network_heal(&lab.network);
    for (uint32_t ms = 0; ms < 60000 && second->replica->receive->phase != RECEIVE_VERIFYING;
         ms += 10) {
        lab_run_for(&lab, 10);
    }
    CU_ASSERT_EQUAL(second->replica->receive->phase, RECEIVE_VERIFYING);
    CU_ASSERT_EQUAL(leader->state.copies, 1);
    CU_ASSERT_TRUE(leader->replica->send->bytes_sent > 2 * (uint64_t)LARGE_BYTES);
    first->state.fails_per_mille = 0;
    CU_ASSERT_TRUE(snapshot_lab_converge(&lab, 20000));
    snapshot_lab_close_with(&lab, &client);
}
