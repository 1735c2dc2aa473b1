/* test_pace.c -- what has gathered waits only for a prompt commit of near followers. */
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "replica/write/pace.h"
#include "replica/write/throttle.h"

enum { COMMIT_US = 1000, NEAR_US = 100 };

static uint64_t clock_us;

static uint64_t host_monotonic_us(void *context)
{
    (void)context;
    return clock_us;
}

/* A leader of which only that is there which its pace goes by. */
struct fixture {
    struct replica replica;
    struct pace pace;
    struct inbox_batch batch; /* what has gathered */
};

static void init(struct fixture *fixture)
{
    static const struct replica_host host = {.monotonic_us = host_monotonic_us};
    *fixture = (struct fixture){.replica = {.host = host, .status = {.role = RAFT_LEADER}}};
    fixture->replica.pace = &fixture->pace;
    static struct throttle no_throttle;
    fixture->replica.throttle = &no_throttle;
    clock_us = 1000000;
    batches_init(&fixture->replica.batches);
    list_init(&fixture->replica.inbox.batches);
    list_init(&fixture->batch.link);
}

static bool holds(struct fixture *fixture)
{
    fixture->replica.now_ms = clock_us / 1000;
    fixture->pace.is_answering = false;
    return pace_holds(&fixture->replica);
}

/* Commands have gathered: cuts them unless they are to wait. */
static bool cuts(struct fixture *fixture)
{
    list_push_back(&fixture->replica.inbox.batches, &fixture->batch.link);
    bool is_cut = !holds(fixture);
    list_remove(&fixture->batch.link);
    if (is_cut) {
        fixture->replica.status.last_index++;
        pace_note_cut(&fixture->replica);
    }
    return is_cut;
}

static void persist(struct fixture *fixture, uint64_t after_us)
{
    clock_us += after_us;
    fixture->replica.status.persisted_index = fixture->replica.status.last_index;
    pace_note_step(&fixture->replica);
}

static void acknowledge(struct fixture *fixture, uint64_t after_us)
{
    clock_us += after_us;
    fixture->replica.commit_index = fixture->replica.status.last_index;
    pace_note_step(&fixture->replica);
}

/* The disks take nearly all of the time. */
static void commit(struct fixture *fixture, uint64_t after_us)
{
    persist(fixture, after_us - NEAR_US);
    acknowledge(fixture, NEAR_US);
}

/* The turn that sees the commit answers it; the one after that, which is to come at once, cuts. */
static void check_cuts_behind_the_answers(struct fixture *fixture)
{
    CU_ASSERT_FALSE(cuts(fixture));
    CU_ASSERT_TRUE(fixture->pace.is_answering);
    CU_ASSERT_TRUE(cuts(fixture));
    CU_ASSERT_FALSE(fixture->pace.is_answering);
}

UNIT_TEST(replica_pace, commands_wait_for_the_commit_of_the_entry_before)
{
    struct fixture fixture;
    init(&fixture);
    CU_ASSERT_TRUE(cuts(&fixture));
    for (int i = 0; i < 10; i++) {
        CU_ASSERT_FALSE(holds(&fixture)); /* nothing is there that could wait */
        CU_ASSERT_EQUAL(pace_deadline_ms(&fixture.replica), UINT64_MAX);
        CU_ASSERT_FALSE(cuts(&fixture));
        CU_ASSERT_FALSE(fixture.pace.is_answering);
        commit(&fixture, COMMIT_US);
        check_cuts_behind_the_answers(&fixture);
    }
}

UNIT_TEST(replica_pace, a_command_behind_the_answers_waits_for_nothing)
{
    struct fixture fixture;
    init(&fixture);
    CU_ASSERT_TRUE(cuts(&fixture));
    commit(&fixture, COMMIT_US);
    CU_ASSERT_FALSE(holds(&fixture)); /* nothing has gathered, so no turn has to follow at once */
    CU_ASSERT_FALSE(fixture.pace.is_answering);
    CU_ASSERT_TRUE(cuts(&fixture));
}

UNIT_TEST(replica_pace, a_commit_that_takes_long_is_not_waited_for)
{
    struct fixture fixture;
    init(&fixture);
    CU_ASSERT_EQUAL(pace_deadline_ms(&fixture.replica), UINT64_MAX);
    CU_ASSERT_TRUE(cuts(&fixture));
    CU_ASSERT_FALSE(cuts(&fixture));
    uint64_t deadline_ms = pace_deadline_ms(&fixture.replica);
    CU_ASSERT_FATAL(deadline_ms > fixture.replica.now_ms);
    CU_ASSERT_FATAL(deadline_ms < fixture.replica.now_ms + 10);
    clock_us = deadline_ms * 1000;
    CU_ASSERT_TRUE(cuts(&fixture));
    CU_ASSERT_EQUAL(pace_deadline_ms(&fixture.replica), UINT64_MAX);
    commit(&fixture, 50 * COMMIT_US);
    /* As long as it is so, nobody waits; a prompt one is waited for again. */
    check_cuts_behind_the_answers(&fixture);
    CU_ASSERT_TRUE(cuts(&fixture));
    commit(&fixture, COMMIT_US);
    check_cuts_behind_the_answers(&fixture);
    CU_ASSERT_FALSE(cuts(&fixture));
}

UNIT_TEST(replica_pace, commands_do_not_wait_for_a_network)
{
    struct fixture fixture;
    init(&fixture);
    CU_ASSERT_TRUE(cuts(&fixture));
    persist(&fixture, 200);
    acknowledge(&fixture, 1000);
    for (int i = 0; i < 10; i++) {
        CU_ASSERT_TRUE(cuts(&fixture));
        persist(&fixture, 200);
        CU_ASSERT_TRUE(cuts(&fixture));
        acknowledge(&fixture, 1000);
    }
    /* One quick commit shows that the others were late for another reason than the network. */
    CU_ASSERT_TRUE(cuts(&fixture));
    commit(&fixture, 300);
    check_cuts_behind_the_answers(&fixture);
    CU_ASSERT_FALSE(cuts(&fixture));
}
