/* test_membership_requests.c -- when a node repeats a request to change the cluster, or ends it. */
#include "replica/members/membership.h"
#include "unit/replica/lone.h"

static const struct peer_change transfer = {.kind = PEER_CHANGE_TRANSFER};
static const struct peer_change removal = {
    .kind = PEER_CHANGE_MEMBERS, .change = {.kind = RAFT_CHANGE_REMOVE, .member = {.id = 3}}};

static uint32_t asks_after(uint64_t ms)
{
    lone_pass(ms);
    membership_turn(lone);
    return lone_take_sent(PEER_MESSAGE_CHANGE);
}

static bool asks_exactly_after(uint64_t ms)
{
    return asks_after(ms - 1) == 0 && asks_after(1) == 1;
}

static void answer(enum result result)
{
    membership_answered(lone, 2,
                        &(struct peer_change_reply){lone->membership->last_number, result, 0});
}

static bool has_ended(uint64_t ticket, enum result expected)
{
    enum result result = RESULT_OK;
    uint64_t index = 0;
    return membership_take(lone, ticket, &result, &index) && result == expected;
}

static uint64_t open_request(const struct peer_change *change)
{
    lone_open(3);
    lone_follow(2);
    uint64_t ticket = membership_request(lone, change);
    CU_ASSERT_EQUAL(asks_after(0), 1);
    return ticket;
}

UNIT_TEST(replica_membership_requests, a_transfer_is_repeated_without_an_answer_or_an_effect)
{
    uint64_t ticket = open_request(&transfer);
    CU_ASSERT(asks_exactly_after(500));
    answer(RESULT_OK);
    CU_ASSERT_EQUAL(asks_after(999), 0);
    CU_ASSERT_EQUAL(asks_after(1), 0);
    CU_ASSERT(asks_exactly_after(50));
    lone_lose_leader();
    CU_ASSERT_EQUAL(asks_after(500), 0);
    lone_follow(3);
    CU_ASSERT_EQUAL(asks_after(0), 0);
    CU_ASSERT(has_ended(ticket, RESULT_OK));
    lone_close();
}

UNIT_TEST(replica_membership_requests, a_leader_repeats_its_own_transfer_as_soon_as_raft_gave_it_up)
{
    lone_open(3);
    lone_lead();
    (void)membership_request(lone, &transfer);
    (void)asks_after(0);
    CU_ASSERT_NOT_EQUAL(lone->status.transfer_to, RAFT_ID_NONE);
    lone->status.transfer_to = RAFT_ID_NONE;
    uint64_t number = lone->membership->last_number;
    (void)asks_after(0);
    (void)asks_after(50);
    CU_ASSERT_EQUAL(lone->membership->last_number, number + 1);
    lone_close();
}

UNIT_TEST(replica_membership_requests, an_unanswered_change_is_not_repeated_and_ends_at_the_timeout)
{
    uint64_t ticket = open_request(&removal);
    CU_ASSERT_TRUE(replica_owes_answers(lone));
    CU_ASSERT_EQUAL(asks_after(lone->options.request_timeout_ms - 1), 0);
    CU_ASSERT_FALSE(has_ended(ticket, RESULT_CLOSED));
    CU_ASSERT_EQUAL(asks_after(1), 0);
    CU_ASSERT_TRUE(has_ended(ticket, RESULT_CLOSED));
    lone_close();
}

UNIT_TEST(replica_membership_requests, a_busy_leader_is_asked_for_one_second)
{
    uint64_t ticket = open_request(&removal);
    answer(RESULT_BUSY);
    CU_ASSERT(asks_exactly_after(50));
    lone_pass(949);
    answer(RESULT_BUSY);
    CU_ASSERT_FALSE(has_ended(ticket, RESULT_BUSY));
    lone_close();
    ticket = open_request(&removal);
    answer(RESULT_BUSY);
    CU_ASSERT_EQUAL(asks_after(1000), 1);
    answer(RESULT_BUSY);
    CU_ASSERT_TRUE(has_ended(ticket, RESULT_BUSY));
    lone_close();
}

UNIT_TEST(replica_membership_requests, a_new_node_asks_to_join_every_second_and_cannot_move_yet)
{
    lone_open(0);
    lone_follow(2);
    replica_join(lone, 2);
    replica_move(lone, &(struct raft_member){.id = SELF});
    CU_ASSERT_EQUAL(asks_after(0), 1);
    CU_ASSERT_EQUAL(membership_deadline_ms(lone), lone->now_ms + 1000);
    CU_ASSERT(asks_exactly_after(1000));
    CU_ASSERT_FALSE(replica_owes_answers(lone));
    lone_close();
}

UNIT_TEST(replica_membership_requests, a_move_is_requested_until_a_leader_has_recorded_it)
{
    lone_open(3);
    CU_ASSERT_FALSE(replica_is_moving(lone));
    replica_move(lone, &(struct raft_member){.id = SELF, .raft_address = "10.0.1.1:9000"});
    CU_ASSERT_EQUAL(asks_after(0), 0);
    CU_ASSERT_FALSE(replica_owes_answers(lone));
    lone_follow(2);
    CU_ASSERT_EQUAL(asks_after(0), 0);
    CU_ASSERT_EQUAL(membership_deadline_ms(lone), lone->now_ms + 300);
    for (uint32_t refusals = 0; refusals < 2; refusals++) {
        (void)asks_after(refusals == 0 ? 299 : 999);
        CU_ASSERT_FALSE(replica_owes_answers(lone));
        lone_pass(1);
        CU_ASSERT_EQUAL(membership_deadline_ms(lone), UINT64_MAX);
        CU_ASSERT_EQUAL(asks_after(0) + asks_after(0), 1);
        CU_ASSERT_TRUE(replica_is_moving(lone));
        answer(RESULT_EXISTS);
        ASSERT_LOGS((void)asks_after(0), "has not yet recorded", refusals == 0);
        CU_ASSERT_FALSE(replica_is_moving(lone)); /* a corrected address may replace it */
    }
    CU_ASSERT_EQUAL(asks_after(1000) + asks_after(0), 1);
    CU_ASSERT_EQUAL(asks_after(1499) + asks_after(0) + asks_after(0), 0);
    CU_ASSERT_EQUAL(asks_after(1) + asks_after(0) + asks_after(0), 1);
    answer(RESULT_OK);
    (void)asks_after(0);
    CU_ASSERT_FALSE(replica_is_moving(lone));
    lone_close();
}

UNIT_TEST(replica_membership_requests, the_only_member_records_a_move_without_delay)
{
    lone_open(1);
    lone_lead();
    replica_move(lone, &(struct raft_member){.id = SELF, .redis_address = "far:1"});
    membership_move(lone);
    CU_ASSERT_NOT_EQUAL(lone->membership->move_ticket, 0);
    lone_close();
}

UNIT_TEST(replica_membership_requests, a_move_waits_for_an_address_that_is_taken_but_not_recorded)
{
    lone_open(3);
    lone_follow(2);
    lone_receive_info(3, (struct peer_node_info){.redis_address = "far:1"});
    replica_move(lone, &(struct raft_member){.id = SELF, .redis_address = "far:1"});
    CU_ASSERT_EQUAL(asks_after(0) + asks_after(300) + asks_after(0), 0);
    CU_ASSERT_FALSE(replica_is_moving(lone));
    lone_receive_info(3, (struct peer_node_info){.redis_address = "far:3"});
    CU_ASSERT_EQUAL(asks_after(1000) + asks_after(0), 1);
    lone_close();
}

UNIT_TEST(replica_membership_requests, a_learner_is_promoted_when_it_lacks_at_most_64_entries)
{
    const struct peer_change promotion = {
        .kind = PEER_CHANGE_MEMBERS, .change = {.kind = RAFT_CHANGE_PROMOTE, .member = {.id = 4}}};
    for (uint32_t lacking = 64; lacking <= 65; lacking++) {
        lone_open_with(&(struct lone_setup){.members = 4, .learners = 1 << 4});
        lone_lead();
        for (uint32_t i = 0; i < lacking; i++) {
            (void)lone_append_words("SET a 1");
        }
        CU_ASSERT_EQUAL(membership_accept(lone, SELF, &promotion),
                        lacking == 64 ? RESULT_OK : RESULT_CONFLICT);
        lone_close();
    }
}

UNIT_TEST(replica_membership_requests, a_transfer_waits_for_a_voter_that_the_leader_cannot_use_yet)
{
    for (uint64_t target = 3; target <= 4; target++) {
        lone_open_with(&(struct lone_setup){.members = 4, .learners = 1 << 4});
        lone_follow(2);
        struct peer_change change = {.kind = PEER_CHANGE_TRANSFER, .change.member.id = target};
        uint64_t ticket = membership_request(lone, &change);
        membership_turn(lone);
        struct peer_change_reply reply = {.number = lone->membership->last_number,
                                          .result = RESULT_NOT_FOUND};
        membership_answered(lone, 2, &reply);
        lone_pass(lone->options.request_timeout_ms);
        membership_turn(lone);
        enum result result = RESULT_OK;
        uint64_t index;
        CU_ASSERT(membership_take(lone, ticket, &result, &index));
        CU_ASSERT_EQUAL(result, target == 3 ? RESULT_CONFLICT : RESULT_NOT_FOUND);
        lone_close();
    }
}
