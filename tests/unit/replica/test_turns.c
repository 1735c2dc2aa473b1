/* test_turns.c -- a turn does a bounded part of what is there and goes on in the next one, without
 * another event; replies stay in order.
 */
#include <stdlib.h>

#include "client/executor_internal.h"
#include "client/stats/client_stats.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "sim/lab_client.h"

/* INCR and its key are two arguments. */
enum { ENTRY_INCRS = LIMIT_ENTRY_ARGUMENTS / 2, MANY = 5 * ENTRY_INCRS, TURNS_MAX = 1000 };

/* A replica of one node whose turns the test takes by itself. */
struct fixture {
    struct replica *replica;
    uint64_t now_ms;
    uint64_t persist_id; /* submitted, not reported yet */
    bool has_more_work;
};

static uint64_t host_monotonic_us(void *context)
{
    (void)context;
    return 0;
}

static int64_t host_wall_us(void *context)
{
    (void)context;
    return LAB_EPOCH_WALL_MS * 1000;
}

static void begin_turn(struct fixture *fixture)
{
    replica_begin_turn(fixture->replica, fixture->now_ms,
                       LAB_EPOCH_WALL_MS + (int64_t)fixture->now_ms);
}

/* Returns how many commands were executed at its end. */
static uint64_t end_turn(struct fixture *fixture)
{
    struct replica_ready ready;
    uint64_t before = executor_of(fixture->replica)->stats->commands_processed;
    CU_ASSERT_EQUAL_FATAL(replica_end_turn(fixture->replica, &ready), RESULT_OK);
    for (uint32_t i = 0; i < ready.outgoing.persists_count; i++) {
        fixture->persist_id = ready.outgoing.persists[i].id;
    }
    fixture->has_more_work = ready.has_more_work;
    while (executor_next_touched(executor_of(fixture->replica)) != NULL) {
        continue;
    }
    return executor_of(fixture->replica)->stats->commands_processed - before;
}

/* The disk has all that was submitted; false when that was nothing. */
static bool begin_turn_persisted(struct fixture *fixture)
{
    uint64_t persist_id = fixture->persist_id;
    fixture->persist_id = 0;
    begin_turn(fixture);
    if (persist_id != 0) {
        replica_on_persisted(fixture->replica, persist_id);
    }
    return persist_id != 0;
}

static void open_one(struct fixture *fixture)
{
    static const struct replica_host host = {
        .monotonic_us = host_monotonic_us, .turn_us = host_monotonic_us, .wall_us = host_wall_us};
    struct replica_start start = {
        .raft = {.id = 1, .seed = 7}, .incarnation = 1, .new_cluster_id = {1}, .host = &host};
    struct raft_member member = {.id = 1, .role = RAFT_VOTER, .name = "node-1"};
    *fixture = (struct fixture){.now_ms = 1};
    CU_ASSERT_EQUAL_FATAL(raft_configuration_put(&start.raft.configuration, &member), RESULT_OK);
    struct executor *executor = NULL;
    CU_ASSERT_EQUAL_FATAL(executor_create(&start, 1, LAB_EPOCH_WALL_MS, &executor), RESULT_OK);
    fixture->replica = executor_replica(executor);
    for (int i = 0; i < 100; i++) {
        fixture->now_ms += 10;
        (void)begin_turn_persisted(fixture);
        (void)end_turn(fixture);
    }
    CU_ASSERT_EQUAL_FATAL(fixture->replica->status.role, RAFT_LEADER);
}

static void execute(const struct fixture *fixture, struct session *session, const char *name,
                    uint32_t count)
{
    struct slice arguments[2] = {slice_of_string(name), SLICE_LITERAL("a")};
    for (uint32_t i = 0; i < count; i++) {
        CU_ASSERT_EQUAL_FATAL(
            executor_execute(executor_of(fixture->replica), session, arguments, 2), EXECUTE_TAKEN);
    }
}

UNIT_TEST(replica_turns, apply_a_bounded_part_and_go_on_by_themselves)
{
    struct fixture fixture;
    open_one(&fixture);
    struct session *session =
        session_open(executor_of(fixture.replica), &(struct session_options){0});
    begin_turn(&fixture);
    execute(&fixture, session, "INCR", MANY);
    CU_ASSERT_EQUAL(end_turn(&fixture), 0);
    /* One fsync for all of it. */
    CU_ASSERT_TRUE_FATAL(begin_turn_persisted(&fixture));
    uint32_t turns = 0;
    do {
        CU_ASSERT_TRUE(end_turn(&fixture) < 2 * ENTRY_INCRS);
        begin_turn(&fixture);
    } while (fixture.has_more_work && ++turns < TURNS_MAX);
    (void)end_turn(&fixture);
    CU_ASSERT_TRUE(turns >= 2);
    CU_ASSERT_EQUAL(session_unanswered(session), 0);
    buf_append_byte(session_output(session), 0);
    const char *replies = (const char *)buf_slice(session_output(session)).bytes;
    for (long i = 1; i <= MANY; i++) {
        char *end = NULL;
        CU_ASSERT_EQUAL_FATAL(replies[0], ':');
        CU_ASSERT_EQUAL_FATAL(strtol(replies + 1, &end, 10), i);
        replies = end + 2;
    }
    session_close(session);
    executor_destroy(executor_of(fixture.replica));
}

/* A command of many elements counts for as much as many commands. */
UNIT_TEST(replica_turns, apply_a_bounded_number_of_elements)
{
    enum { COMMANDS = 50, WORDS = 1000, COMMANDS_MAX = 2 * (LIMIT_ENTRY_ARGUMENTS / WORDS + 1) };
    struct fixture fixture;
    open_one(&fixture);
    struct session *session =
        session_open(executor_of(fixture.replica), &(struct session_options){0});
    begin_turn(&fixture);
    fixture.replica->batches.clients.bytes_max = LIMIT_UNANSWERED_BYTES; /* as on a fast disk */
    struct slice arguments[WORDS] = {SLICE_LITERAL("RPUSH"), SLICE_LITERAL("list")};
    for (uint32_t i = 2; i < WORDS; i++) {
        arguments[i] = SLICE_LITERAL("element");
    }
    for (uint32_t i = 0; i < COMMANDS; i++) {
        CU_ASSERT_EQUAL_FATAL(
            executor_execute(executor_of(fixture.replica), session, arguments, WORDS),
            EXECUTE_TAKEN);
    }
    uint64_t executed = 0;
    bool is_persisted = false;
    do {
        uint64_t commands = end_turn(&fixture);
        CU_ASSERT_FATAL(commands <= COMMANDS_MAX);
        executed += commands;
        is_persisted = begin_turn_persisted(&fixture);
    } while (is_persisted || fixture.has_more_work);
    (void)end_turn(&fixture);
    CU_ASSERT_EQUAL(executed, COMMANDS);
    session_close(session);
    executor_destroy(executor_of(fixture.replica));
}

UNIT_TEST(replica_turns, answer_a_bounded_part_of_a_read_round_and_go_on_by_themselves)
{
    enum { SESSIONS = 40, READS = LIMIT_TURN_READS / 10 };
    struct fixture fixture;
    struct session *sessions[SESSIONS];
    open_one(&fixture);
    begin_turn(&fixture);
    for (uint32_t i = 0; i < SESSIONS; i++) {
        sessions[i] = session_open(executor_of(fixture.replica), &(struct session_options){0});
        execute(&fixture, sessions[i], "GET", READS);
    }
    uint32_t turns = 0;
    do {
        CU_ASSERT_TRUE(end_turn(&fixture) < LIMIT_TURN_READS + READS);
        begin_turn(&fixture);
    } while (fixture.has_more_work && ++turns < TURNS_MAX);
    (void)end_turn(&fixture);
    CU_ASSERT_TRUE(turns >= 3);
    for (uint32_t i = 0; i < SESSIONS; i++) {
        CU_ASSERT_EQUAL(session_unanswered(sessions[i]), 0);
        CU_ASSERT_EQUAL(buf_size(session_output(sessions[i])), READS * strlen("$-1\r\n"));
        session_close(sessions[i]);
    }
    executor_destroy(executor_of(fixture.replica));
}

/* A node that ends in the middle of a round lets go of those who still wait. */
UNIT_TEST(replica_turns, leave_nothing_behind_at_the_end_of_a_node)
{
    enum { SESSIONS = 4 };
    struct fixture fixture;
    struct session *sessions[SESSIONS];
    open_one(&fixture);
    begin_turn(&fixture);
    for (uint32_t i = 0; i < SESSIONS; i++) {
        sessions[i] = session_open(executor_of(fixture.replica), &(struct session_options){0});
        execute(&fixture, sessions[i], "GET", LIMIT_TURN_READS);
    }
    (void)end_turn(&fixture);
    CU_ASSERT_TRUE(fixture.has_more_work);
    CU_ASSERT_TRUE(executor_owes_answers(executor_of(fixture.replica)));
    for (uint32_t i = 0; i < SESSIONS; i++) {
        session_close(sessions[i]);
    }
    executor_destroy(executor_of(fixture.replica));
}

/* INCRs by a follower's client fill entry after entry; the leader's own one has its place among the
 * first. */
UNIT_TEST(replica_turns, followers_leave_room_for_the_leaders_own_clients)
{
    static struct lab lab;
    struct lab_client flood = {0};
    struct lab_client own = {0};
    lab_open(&lab, &(struct lab_options){.nodes_count = 3, .seed = 5});
    struct lab_node *leader = lab_run_to_leader(&lab, 3000);
    CU_ASSERT_PTR_NOT_NULL_FATAL(leader);
    lab_run_for(&lab, 100);
    lab_client_open(&flood, lab_follower(&lab), NULL);
    lab_client_open(&own, leader, NULL);
    for (uint32_t i = 0; i < lab.nodes_count; i++) { /* the followers would commit without it */
        lab.nodes[i].disk.stalls_until_ms = lab.now_ms + 50;
    }
    lab_client_say(&own, "SET other 1"); /* later writes gather until it is on disk */
    lab_run_for(&lab, 5);
    for (uint32_t i = 0; i < MANY; i++) {
        lab_client_say(&flood, "INCR a");
    }
    lab_run_for(&lab, 20);
    CU_ASSERT_TRUE(leader->replica->inbox.bytes > 0);
    lab_client_say(&own, "INCR a");
    const char *replies = lab_client_hear(&own, 500);
    CU_ASSERT_TRUE_FATAL(unit_begins(replies, "+OK\r\n:"));
    CU_ASSERT_TRUE(strtol(replies + strlen("+OK\r\n:"), NULL, 10) <= 2 * ENTRY_INCRS);
    lab_client_deinit(&flood);
    lab_client_deinit(&own);
    CU_ASSERT_EQUAL(lab.failures, 0);
    lab_close(&lab);
}

UNIT_TEST(replica_turns, hand_out_everything_once)
{
    struct fixture fixture;
    open_one(&fixture);
    begin_turn(&fixture);
    struct outbox *outbox = &fixture.replica->outbox;
    struct replica_outgoing outgoing;
    for (uint64_t number = 2; number <= 4; number++) {
        struct peer_message message = {.type = PEER_MESSAGE_SNAPSHOT_WANTED, .to = number};
        outbox_add_message(outbox, &message);
        if (number == 4) {
            break;
        }
        struct raft_ready brought = {.persist = {.id = number}};
        outbox_take_raft(outbox, &brought);
        replica_take_outgoing(fixture.replica, &outgoing);
        CU_ASSERT_EQUAL_FATAL(outgoing.messages_count, 1);
        CU_ASSERT_EQUAL(outgoing.messages[0].to, number);
        CU_ASSERT_EQUAL_FATAL(outgoing.persists_count, 1);
        CU_ASSERT_EQUAL(outgoing.persists[0].id, number);
    }
    struct session *session =
        session_open(executor_of(fixture.replica), &(struct session_options){0});
    execute(&fixture, session, "INCR", 1);
    struct replica_ready ready;
    CU_ASSERT_EQUAL_FATAL(replica_end_turn(fixture.replica, &ready), RESULT_OK);
    CU_ASSERT_EQUAL_FATAL(ready.outgoing.messages_count, 1);
    CU_ASSERT_EQUAL(ready.outgoing.messages[0].to, 4);
    CU_ASSERT_EQUAL_FATAL(ready.outgoing.persists_count, 1);
    CU_ASSERT_EQUAL(ready.outgoing.persists[0].entries_count, 1);
    session_close(session);
    executor_destroy(executor_of(fixture.replica));
}

/* The server serves clients after it has taken the results of a turn. */
UNIT_TEST(replica_turns, hand_out_what_was_added_between_turns)
{
    struct fixture fixture;
    open_one(&fixture);
    struct replica *replica = fixture.replica;
    struct peer_message message = {.type = PEER_MESSAGE_SNAPSHOT_WANTED, .to = 2};
    begin_turn(&fixture);
    outbox_add_message(&replica->outbox, &message);
    orders_add_type(&replica->orders, REPLICA_ORDER_COPY_DROP);
    (void)end_turn(&fixture);
    for (uint64_t number = 3; number <= 5; number++) {
        CU_ASSERT_FALSE(replica_has_new_requests(replica));
        message.to = number;
        outbox_add_message(&replica->outbox, &message);
        CU_ASSERT_TRUE(replica_has_new_requests(replica));
        outbox_take_raft(&replica->outbox, &(struct raft_ready){.persist = {.id = number}});
        orders_add_type(&replica->orders, REPLICA_ORDER_LOG_READ);
        struct replica_ready ready;
        begin_turn(&fixture);
        CU_ASSERT_EQUAL_FATAL(replica_end_turn(replica, &ready), RESULT_OK);
        CU_ASSERT(ready.outgoing.messages_count == 1 && ready.outgoing.messages[0].to == number);
        CU_ASSERT(ready.outgoing.persists_count == 1 && ready.outgoing.persists[0].id == number);
        CU_ASSERT(ready.orders_count == 1 && ready.orders[0].type == REPLICA_ORDER_LOG_READ);
        CU_ASSERT_EQUAL(replica->outbox.messages_count, 1); /* The outbox does not grow. */
    }
    executor_destroy(executor_of(replica));
}

/* How many requests a client has under way when no more of its are taken. */
static uint32_t fill(struct fixture *fixture, struct session *session)
{
    begin_turn(fixture);
    while (!session_is_busy(session)) {
        execute(fixture, session, "GET", 1);
    }
    uint32_t count = session_unanswered(session);
    do {
        (void)end_turn(fixture);
        begin_turn(fixture);
    } while (fixture->has_more_work);
    (void)end_turn(fixture);
    CU_ASSERT_EQUAL(session_unanswered(session), 0);
    return count;
}

UNIT_TEST(replica_turns, clients_share_what_a_node_has_under_way)
{
    static const uint32_t counts[] = {1, 16, 17, 100, 2048, 3000};
    struct session *sessions[3000];
    struct fixture fixture;
    open_one(&fixture);
    uint32_t opened = 0;
    for (size_t i = 0; i < sizeof(counts) / sizeof(counts[0]); i++) {
        while (opened < counts[i]) {
            sessions[opened++] =
                session_open(executor_of(fixture.replica), &(struct session_options){0});
        }
        uint32_t share = LIMIT_NODE_REQUESTS / opened;
        share = share > LIMIT_SESSION_REQUESTS ? LIMIT_SESSION_REQUESTS : share;
        share = share < LIMIT_SESSION_REQUESTS_SHARED ? LIMIT_SESSION_REQUESTS_SHARED : share;
        CU_ASSERT_EQUAL(fill(&fixture, sessions[0]), share);
    }
    while (opened > 0) {
        session_close(sessions[--opened]);
    }
    executor_destroy(executor_of(fixture.replica));
}
