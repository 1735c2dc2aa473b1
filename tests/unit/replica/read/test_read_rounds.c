/* test_read_rounds.c -- reads gather into rounds, in order, through refusals and lost answers.
 * Covers C3, C6.
 */
#include "lib/unit.h"
#include "replica/read/read_rounds.h"

enum { FAR_US = 20000 };

static uint64_t open_and_ask(struct read_rounds *rounds, uint64_t now_ms)
{
    (void)read_rounds_open(rounds, now_ms);
    uint64_t context = read_rounds_ask(rounds, now_ms);
    CU_ASSERT_NOT_EQUAL_FATAL(context, 0);
    return context;
}

/* Completes what may be served; returns the newest completed round. */
static uint64_t complete(struct read_rounds *rounds, uint64_t applied_index)
{
    struct read_round *round;
    while ((round = read_rounds_take(rounds, applied_index)) != NULL) {
        read_rounds_recycle(rounds, round);
    }
    return rounds->completed;
}

/* Fails one round if it is overdue; returns the newest failed round. */
static uint64_t fail_one(struct read_rounds *rounds, uint64_t opened_ms)
{
    struct read_round *round = read_rounds_take_overdue(rounds, opened_ms);
    if (round != NULL) {
        read_rounds_recycle(rounds, round);
    }
    return rounds->failed;
}

/* Round 1 is completed, and took a long round trip. */
static void init_far(struct read_rounds *rounds)
{
    read_rounds_init(rounds, 100);
    uint64_t context = open_and_ask(rounds, 0);
    rounds->now_us = FAR_US;
    read_rounds_confirm(rounds, context, 1);
    CU_ASSERT_EQUAL(complete(rounds, 1), 1);
}

UNIT_TEST(replica_read_rounds, gather_while_one_is_asked_of_a_near_leader)
{
    struct read_rounds rounds;
    read_rounds_init(&rounds, 100);
    CU_ASSERT_EQUAL(read_rounds_ask(&rounds, 5), 0);
    CU_ASSERT_EQUAL(read_rounds_oldest_ms(&rounds), 0);
    uint64_t context = open_and_ask(&rounds, 10);
    CU_ASSERT_EQUAL(read_rounds_open(&rounds, 11), 2);
    CU_ASSERT_EQUAL(read_rounds_open(&rounds, 12), 2);
    CU_ASSERT_EQUAL(read_rounds_ask(&rounds, 12), 0);
    CU_ASSERT_EQUAL(read_rounds_oldest_ms(&rounds), 10);
    rounds.now_us = 100;
    read_rounds_confirm(&rounds, context, 7);
    CU_ASSERT_NOT_EQUAL(read_rounds_ask(&rounds, 13), 0);
    CU_ASSERT_EQUAL(read_rounds_open(&rounds, 13), 3);
    CU_ASSERT_EQUAL(read_rounds_ask(&rounds, 13), 0);
    CU_ASSERT_EQUAL(complete(&rounds, 6), 0); /* not applied yet */
    CU_ASSERT_EQUAL(complete(&rounds, 7), 1);
    read_rounds_deinit(&rounds);
}

UNIT_TEST(replica_read_rounds, an_answer_confirms_earlier_rounds_and_no_later_one)
{
    struct read_rounds rounds;
    init_far(&rounds);
    uint64_t second = open_and_ask(&rounds, 20);
    uint64_t third = open_and_ask(&rounds, 20);
    uint64_t fourth = open_and_ask(&rounds, 20);
    read_rounds_confirm(&rounds, fourth + 1, 5); /* nobody's */
    CU_ASSERT_EQUAL(complete(&rounds, 9), 1);
    read_rounds_confirm(&rounds, third, 5);
    read_rounds_confirm(&rounds, second, 4); /* overtaken */
    CU_ASSERT(complete(&rounds, 4) < 3);
    CU_ASSERT_EQUAL(complete(&rounds, 9), 3);
    read_rounds_confirm(&rounds, fourth, 6);
    CU_ASSERT_EQUAL(complete(&rounds, 9), 4);
    CU_ASSERT_FALSE(read_rounds_are_waiting(&rounds));
    read_rounds_deinit(&rounds);
}

UNIT_TEST(replica_read_rounds, rounds_in_flight_are_spread_out_and_limited)
{
    struct read_rounds rounds;
    init_far(&rounds);
    uint32_t count = 0;
    for (uint32_t i = 0; i < 100; i++) {
        (void)read_rounds_open(&rounds, 20);
        count += read_rounds_ask(&rounds, 20) != 0;
    }
    CU_ASSERT(count > 1 && count < READ_ROUNDS_ASKED_MAX / 2);
    CU_ASSERT_EQUAL(read_rounds_deadline_ms(&rounds), 21);
    for (uint64_t now_ms = 21; now_ms < 200; now_ms++) {
        rounds.now_us = now_ms * 1000;
        (void)read_rounds_open(&rounds, now_ms);
        count += read_rounds_ask(&rounds, now_ms) != 0;
    }
    CU_ASSERT_EQUAL(count, READ_ROUNDS_ASKED_MAX);
    read_rounds_deinit(&rounds);
}

UNIT_TEST(replica_read_rounds, one_question_repeats_all_after_a_refusal_or_a_leader_change)
{
    struct read_rounds rounds;
    init_far(&rounds);
    uint64_t earlier = open_and_ask(&rounds, 20);
    uint64_t context = open_and_ask(&rounds, 20);
    read_rounds_refuse(&rounds, earlier, 40);
    CU_ASSERT_TRUE(read_rounds_deadline_ms(&rounds) > 40);
    read_rounds_refuse(&rounds, context, 40);
    CU_ASSERT_EQUAL(read_rounds_deadline_ms(&rounds), 40);
    CU_ASSERT_EQUAL(read_rounds_ask(&rounds, 39), 0);
    CU_ASSERT(read_rounds_ask(&rounds, 40) > context);
    read_rounds_ask_anew(&rounds);
    CU_ASSERT_EQUAL(read_rounds_deadline_ms(&rounds), 0);
    read_rounds_confirm(&rounds, read_rounds_ask(&rounds, 40), 2);
    CU_ASSERT_EQUAL(complete(&rounds, 2), 3);
    read_rounds_deinit(&rounds);
}

/* On a link slower than the patience, the answer to the first question must count, or no read ever
 * completes: each answer would come after the next question. */
UNIT_TEST(replica_read_rounds, take_a_late_answer_to_an_earlier_asking_of_the_same_round)
{
    struct read_rounds rounds;
    read_rounds_init(&rounds, 100);
    uint64_t first = open_and_ask(&rounds, 10);
    CU_ASSERT(read_rounds_ask(&rounds, read_rounds_deadline_ms(&rounds)) > first);
    read_rounds_confirm(&rounds, first, 3);
    CU_ASSERT_EQUAL(complete(&rounds, 3), 1);
    /* But never for a later round (C3). */
    uint64_t later = open_and_ask(&rounds, 1000);
    read_rounds_confirm(&rounds, first, 3);
    read_rounds_confirm(&rounds, first + 1, 3);
    CU_ASSERT_EQUAL(complete(&rounds, 3), 1);
    read_rounds_confirm(&rounds, later, 5);
    read_rounds_confirm(&rounds, first + 1, 3);
    CU_ASSERT_EQUAL(complete(&rounds, 3), 1);
    read_rounds_deinit(&rounds);
}

UNIT_TEST(replica_read_rounds, ask_again_for_an_index_that_is_not_committed)
{
    struct read_rounds rounds;
    read_rounds_init(&rounds, 100);
    read_rounds_confirm(&rounds, open_and_ask(&rounds, 10), 8);
    read_rounds_confirm(&rounds, read_rounds_ask(&rounds, read_rounds_deadline_ms(&rounds)), 7);
    CU_ASSERT_EQUAL(complete(&rounds, 7), 1);
    CU_ASSERT_EQUAL(read_rounds_deadline_ms(&rounds), UINT64_MAX);
    read_rounds_deinit(&rounds);
}

/* A follower may know the index and be cut off before it gets there. */
UNIT_TEST(replica_read_rounds, fail_the_oldest_first_whether_confirmed_asked_or_open)
{
    struct read_rounds rounds;
    read_rounds_init(&rounds, 100);
    read_rounds_confirm(&rounds, open_and_ask(&rounds, 10), 7);
    (void)open_and_ask(&rounds, 20);
    (void)read_rounds_open(&rounds, 30);
    for (uint64_t id = 1; id <= 3; id++) {
        CU_ASSERT_EQUAL(read_rounds_oldest_ms(&rounds), id * 10);
        CU_ASSERT_EQUAL(fail_one(&rounds, id * 10 - 1), id - 1);
        CU_ASSERT_EQUAL(fail_one(&rounds, id * 10), id);
    }
    CU_ASSERT_EQUAL(complete(&rounds, 7), 0);
    CU_ASSERT_FALSE(read_rounds_are_waiting(&rounds));
    read_rounds_deinit(&rounds);
}
