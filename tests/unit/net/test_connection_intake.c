/* test_connection_intake.c -- the queue of large requests, with a budget of 3 MB. */
#include <unistd.h>

#include "lib/unit.h"
#include "net/connection_internal.h"
#include "replica/replica_internal.h"
#include "unit/net/resp/test_resp_lab.h"

enum { SENDERS = 40, KB = 1000, MB = 1000 * KB, BUDGET = 3 * MB, STEP_MS = 100 };

static struct resp_lab lab;
static struct connection senders[SENDERS];

static void on_broken(struct connection *connection, int error)
{
    (void)error;
    connection_close(connection);
}

static void begin(void)
{
    static const struct connection_protocol PROTOCOL = {.on_broken = on_broken};
    resp_lab_begin(&lab, &resp_lab_plain, NULL);
    lab.replica->options.clients_bytes_max = 8 * MB;
    for (int i = 0; i < SENDERS; i++) {
        connection_init(&senders[i], &lab.loop, &PROTOCOL, NULL, NULL);
        connection_open(&senders[i], socket(AF_UNIX, SOCK_STREAM, 0));
    }
}

static void end(void)
{
    for (int i = 0; i < SENDERS; i++) {
        connection_close(&senders[i]);
    }
    const struct intake *intake = &lab.loop.transport->intake;
    CU_ASSERT_EQUAL(intake->charges[INTAKE_QUEUED], 0);
    CU_ASSERT_EQUAL(intake->charges[INTAKE_ADMITTED], 0);
    CU_ASSERT_EQUAL(intake->counts[INTAKE_ADMITTED], 0);
    CU_ASSERT_EQUAL(intake->held_bytes, 0);
    CU_ASSERT_EQUAL(intake->expected_bytes, 0);
    resp_lab_end(&lab);
}

static void pass_time(uint64_t ms)
{
    for (uint64_t passed = 0; passed < ms; passed += STEP_MS) {
        lab.loop.now_ms += STEP_MS;
        intake_turn(lab.loop.transport);
    }
}

static bool is_queued(int i)
{
    return senders[i].intake.state == INTAKE_QUEUED;
}

UNIT_TEST(connection_intake, queued_requests_are_admitted_in_order)
{
    begin();
    for (int i = 0; i < 4; i++) {
        CU_ASSERT_EQUAL(intake_admits(&senders[i], 100 * KB, 2 * MB), i < 2);
    }
    CU_ASSERT_TRUE(intake_admits(&senders[4], KB, 60 * KB));
    CU_ASSERT(intake_limit_read(&senders[4], MB) < 20 * KB);
    CU_ASSERT_EQUAL(intake_limit_read(&senders[0], MB), MB);
    intake_end(&senders[0]);
    pass_time(STEP_MS);
    CU_ASSERT_TRUE(senders[2].is_reading);
    CU_ASSERT_TRUE(is_queued(3));
    end();
}

UNIT_TEST(connection_intake, other_requests_alternate_with_those_of_slowed_connections)
{
    static const int ORDER[] = {0, 1, 5, 2, 6, 3, 4};
    begin();
    for (int i = 0; i < 7; i++) {
        if (i < 5) {
            intake_note_slowed(&senders[i]);
        }
        CU_ASSERT_EQUAL(intake_admits(&senders[i], 100 * KB, 4 * MB), i == 0);
    }
    for (int i = 0; i < 6; i++) {
        CU_ASSERT(!is_queued(ORDER[i]) && is_queued(ORDER[i + 1]));
        intake_end(&senders[ORDER[i]]);
        pass_time(STEP_MS);
    }
    end();
}

static void upload_slowly(uint64_t step_bytes, bool is_announced)
{
    uint64_t received[SENDERS] = {0};
    uint64_t held_bytes = 0;
    int finished = 0;
    begin();
    for (uint64_t step = 0; step < SENDERS * MB / step_bytes && finished < SENDERS; step++) {
        for (int i = 0; i < SENDERS; i++) {
            if (is_queued(i) || received[i] == MB || senders[i].descriptor < 0) {
                continue;
            }
            received[i] += step_bytes;
            held_bytes += step_bytes;
            (void)intake_admits(&senders[i], received[i], is_announced ? MB : received[i]);
            if (received[i] == MB) {
                intake_end(&senders[i]);
                held_bytes -= MB;
                finished++;
            }
        }
        /* Each sender has its free bytes, and the reads that show its request to be growing. */
        CU_ASSERT_FATAL(held_bytes <= BUDGET + MB + SENDERS * (66 * KB + 2 * step_bytes));
        pass_time(STEP_MS);
    }
    CU_ASSERT_EQUAL(finished, SENDERS);
    end();
}

UNIT_TEST(connection_intake, slow_senders_all_finish_within_the_budget)
{
    for (uint64_t step_bytes = 200; step_bytes <= 20 * KB; step_bytes *= 10) {
        upload_slowly(step_bytes, true);
        upload_slowly(step_bytes, false);
    }
}

UNIT_TEST(connection_intake, a_paused_sender_loses_its_reservation_but_not_its_connection)
{
    begin();
    CU_ASSERT_TRUE(intake_admits(&senders[0], 200 * KB, 5 * MB));
    CU_ASSERT_FALSE(intake_admits(&senders[1], 200 * KB, 5 * MB));
    pass_time(500);
    CU_ASSERT_FALSE(is_queued(1));
    pass_time(60000);
    CU_ASSERT(senders[0].descriptor >= 0);
    end();
}

UNIT_TEST(connection_intake, a_sender_that_pauses_or_trickles_blocks_nobody)
{
    for (uint64_t step_bytes = 0; step_bytes <= 1; step_bytes++) {
        begin();
        CU_ASSERT_TRUE(intake_admits(&senders[0], 4 * MB, 5 * MB));
        CU_ASSERT_FALSE(intake_admits(&senders[1], KB, 5 * MB));
        for (uint64_t step = 0; step < 30; step++) {
            CU_ASSERT_TRUE(intake_admits(&senders[0], 4 * MB + step * step_bytes, 5 * MB));
            pass_time(STEP_MS);
        }
        CU_ASSERT_FALSE(is_queued(1));
        pass_time(60000);
        CU_ASSERT(senders[0].descriptor >= 0);
        CU_ASSERT_TRUE(intake_admits(&senders[0], 4 * MB + 500 * KB, 5 * MB));
        CU_ASSERT_FALSE(intake_admits(&senders[2], KB, 5 * MB));
        end();
    }
}

UNIT_TEST(connection_intake, a_new_request_passes_a_queue_of_slow_senders)
{
    begin();
    for (int step = 1; step <= 300; step++) {
        for (int i = 1; i < SENDERS; i++) {
            if (!is_queued(i)) {
                const uint64_t held_bytes = senders[i].intake.held_bytes;
                (void)intake_admits(&senders[i], held_bytes + (step == 1 ? 100u : 2u) * KB, 2 * MB);
            }
        }
        if (step % 20 == 10) {
            (void)intake_admits(&senders[0], 16 * KB, 100 * KB);
        } else if (step % 20 == 0) {
            CU_ASSERT_FALSE(is_queued(0));
            intake_end(&senders[0]);
        }
        pass_time(STEP_MS);
    }
    end();
}

UNIT_TEST(connection_intake, a_queue_of_paused_senders_drains_in_a_few_rounds)
{
    begin();
    for (int i = 0; i < SENDERS; i++) {
        CU_ASSERT_EQUAL(intake_admits(&senders[i], MB, 5 * MB), i == 0);
    }
    pass_time(1000);
    CU_ASSERT_FALSE(is_queued(SENDERS - 1));
    pass_time(6000);
    CU_ASSERT(list_is_empty(&lab.loop.transport->intake.queued));
    end();
}

static uint64_t measure_no_free_bytes(void)
{
    return 0;
}

UNIT_TEST(connection_intake, a_paused_sender_is_closed_only_if_another_lacks_memory)
{
    begin();
    lab.replica->self_info.memory.capacity_bytes = 8 * MB;
    CU_ASSERT_TRUE(intake_admits(&senders[0], 6 * MB, 7 * MB));
    CU_ASSERT_FALSE(intake_admits(&senders[1], MB, 7 * MB));
    pass_time(5000);
    lab.loop.measure_free_bytes = measure_no_free_bytes;
    pass_time(60000);
    CU_ASSERT(senders[0].descriptor >= 0);
    CU_ASSERT_TRUE(intake_admits(&senders[2], KB, MB));
    senders[0].intake.is_no_evict = senders[1].intake.is_no_evict = true;
    pass_time(200);
    CU_ASSERT(senders[0].descriptor >= 0);
    senders[0].intake.is_no_evict = senders[1].intake.is_no_evict = false;
    pass_time(500);
    CU_ASSERT(senders[0].descriptor < 0 && senders[1].descriptor >= 0);
    end();
}
