/* test_forward_queues.c -- many workers pop and move the elements of queues in several shards. */
#include <stdio.h>
#include <stdlib.h>

#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "lib/unit_text.h"
#include "replica/service.h"
#include "unit/client/forward/forward_lab.h"

enum { WORKERS = 12, LONG_QUEUE = 2000 };

static struct lab_client workers[WORKERS];

static const struct forward_figures *figures_of_workers(void)
{
    return &executor_of(shard_lab_leader(0)->replica)->forwarder->figures;
}

static void open_workers(uint32_t sites_count)
{
    forward_lab_open(1);
    for (uint32_t i = 0; i < WORKERS; i++) {
        lab_client_open(&workers[i], shard_lab_leader(i % sites_count), NULL);
    }
}

static void close_workers(void)
{
    for (uint32_t i = 0; i < WORKERS; i++) {
        lab_client_deinit(&workers[i]);
    }
    forward_lab_close();
}

/* Adds the elements job1, job2 and so on. add has the Lua arguments that precede an element. */
static void fill_queue(const char *key, const char *add, uint32_t count)
{
    char script[160];
    (void)snprintf(script, sizeof(script), "EVAL for\ti=1,%u\tdo\tredis.call(%s,'job'..i)end 1 %s",
                   count, add, key);
    forward_lab_expect(shard_lab_client(1), script, "$-1");
}

/* A # in the command stands for a number from 1 that differs between the workers. */
static void send_from_all(const char *command)
{
    const int length = (int)strcspn(command, "#");
    for (uint32_t i = 0; i < WORKERS; i++) {
        char numbered[80];
        (void)snprintf(numbered, sizeof(numbered), "%.*s%u%s", length, command, i + 1,
                       command + length + (command[length] != '\0'));
        (void)forward_lab_say(&workers[i], command[length] == '\0' ? command : numbered);
    }
}

static void expect_from_all(const char *reply, uint64_t ms)
{
    shard_lab_run(ms);
    for (uint32_t i = 0; i < WORKERS; i++) {
        EXPECT_TEXT(lab_client_hear(&workers[i], 0), reply);
    }
}

/* The number of the job in a reply, or 0. */
static unsigned long job_in(const char *reply)
{
    const char *job = strstr(reply, "job");
    return job == NULL ? 0 : strtoul(job + 3, NULL, 10);
}

static void expect_first_jobs(uint32_t count)
{
    uint64_t sum = 0;
    shard_lab_run(300);
    for (uint32_t i = 0; i < WORKERS; i++) {
        sum += (uint64_t)1 << job_in(lab_client_hear(&workers[i], 0)) % 64 >> 1;
    }
    CU_ASSERT_EQUAL(sum, (1u << count) - 1);
}

UNIT_TEST(forward_queues, pops_and_moves_share_their_commits)
{
    static const char *const cases[][2] = {{"'RPUSH','a'", "BLPOP c a b 0"},
                                           {"'LPUSH','a'", "BRPOP b c a 0"},
                                           {"'RPUSH','a'", "BLMPOP 0 3 c {c}2 a LEFT"},
                                           {"'RPUSH','a'", "LMPOP 2 c a LEFT"},
                                           {"'ZADD','a',i", "BZPOPMIN c a 0"},
                                           {"'ZADD','a',-i", "ZMPOP 3 c a b MAX"},
                                           {"'RPUSH','a'", "BLMOVE a own# LEFT LEFT 0"},
                                           {"'LPUSH','a'", "RPOPLPUSH a c"},
                                           {"'SADD','a'", "SMOVE a c job#"}};
    for (size_t i = 0; i < 2 * sizeof(cases) / sizeof(cases[0]); i++) {
        open_workers(1);
        fill_queue("a", cases[i / 2][0], i % 2 == 0 ? WORKERS : LONG_QUEUE);
        send_from_all(cases[i / 2][1]);
        if (cases[i / 2][1][0] == 'S') {
            expect_from_all(":1\r\n", 300);
        } else {
            expect_first_jobs(WORKERS);
        }
        CU_ASSERT(figures_of_workers()->transactions <= 3);
        forward_lab_expect(&workers[0], "EXISTS a", i % 2 == 0 ? ":0" : ":1");
        close_workers();
    }
}

UNIT_TEST(forward_queues, idle_workers_write_nothing_and_a_push_wakes_one_for_each_element)
{
    static const char *const waits[] = {"BLPOP c a 1", "BLMOVE a c LEFT LEFT 1"};
    for (uint32_t i = 0; i < 2; i++) {
        open_workers(1);
        send_from_all(waits[i]);
        expect_from_all("*-1\r\n", 1200);
        forward_lab_heal();
        for (uint32_t k = 0; k < WORKERS; k++) {
            EXPECT_TEXT(lab_client_ask(&workers[k], waits[i], 20), "");
        }
        CU_ASSERT_EQUAL(forward_lab_count(CALL_LOCK) + forward_lab_count(CALL_RUN), 0);
        forward_lab_expect(shard_lab_client(2), "RPUSH a job1 job2", ":2");
        expect_first_jobs(2);
        CU_ASSERT(forward_lab_count(CALL_RUN) <= 2);
        close_workers();
    }
}

UNIT_TEST(forward_queues, the_leading_keys_need_no_locks_and_no_other_shard)
{
    for (uint32_t jobs = 0; jobs < 2; jobs++) {
        forward_lab_open(1);
        struct lab_client *client = shard_lab_client(0);
        fill_queue("a", "'RPUSH','a'", jobs);
        CU_ASSERT_EQUAL(job_in(forward_lab_ask(client, "LMPOP 3 c {c}2 a LEFT")), jobs);
        forward_lab_expect_idle();
        fill_queue("{c}2", "'RPUSH','{c}2'", 2);
        lab_crash(shard_lab_leader(2));
        CU_ASSERT_EQUAL(job_in(lab_client_ask(client, "LMPOP 3 c {c}2 a LEFT", 1500)), 1);
        CU_ASSERT_EQUAL(job_in(lab_client_ask(client, "LMPOP 3 c {c}2 a LEFT", 50)), 2);
        shard_lab_close();
    }
}

UNIT_TEST(forward_queues, a_full_shard_is_drained_in_groups)
{
    static const char *const takes[] = {"BLPOP a c 0", "EVAL return(redis.call('LPOP','c')) 2 a c"};
    for (uint32_t i = 0; i < 2; i++) {
        open_workers(1);
        fill_queue("c", "'RPUSH','c'", LONG_QUEUE);
        forward_lab_expect(&workers[0], "SETRANGE {c}filler 2999999 x", ":3000000");
        forward_lab_expect(&workers[0], "QUORUM SET maxmemory 2000000", "+OK");
        shard_lab_run(500);
        send_from_all(takes[i]);
        expect_first_jobs(WORKERS);
        CU_ASSERT(figures_of_workers()->transactions <= 2);
        forward_lab_heal();
        for (uint32_t k = 0; k < WORKERS; k++) {
            (void)forward_lab_say(&workers[k], "EVAL #!lua\nreturn(1) 2 a c");
        }
        expect_from_all("-OOM ...", 300);
        CU_ASSERT(forward_lab_count(CALL_LOCK) < WORKERS);
        close_workers();
    }
}

static void lose_answers_from_decision_on(void)
{
    for (uint32_t site = 1; site < 3; site++) {
        shard_lab.labs[site]->inbound.delay_ms_min = shard_lab.labs[site]->inbound.delay_ms_max = 5;
    }
    for (uint32_t ms = 0; forward_lab_count(CALL_RUN) == 0; ms++) {
        CU_ASSERT_FATAL(ms < 500);
        shard_lab_run(1);
    }
    forward_lab_lose_answers(0);
}

UNIT_TEST(forward_queues, a_pop_without_an_answer_is_put_back_before_shards_can_form_groups)
{
    forward_lab_open_at(4);
    struct lab_client *client = shard_lab_client(0);
    forward_lab_expect(shard_lab_client(2), "RPUSH a job1", ":1");
    (void)forward_lab_say(client, "BLPOP b c a 0");
    lose_answers_from_decision_on();
    EXPECT_TEXT(lab_client_hear(client, 10000), "-UNKNOWN ...");
    forward_lab_heal();
    shard_lab_run(3000);
    forward_lab_expect(client, "LLEN a", ":1");
    forward_lab_close();
}

UNIT_TEST(forward_queues, the_pops_of_a_group_without_an_answer_are_put_back)
{
    for (uint32_t is_delivered = 0; is_delivered < 2; is_delivered++) {
        open_workers(1);
        fill_queue("a", "'RPUSH','a'", WORKERS + 1);
        forward_lab_expect(&workers[0], "BLPOP c a 0", "*2 $1 a $4 job1");
        forward_lab_expect_idle();
        forward_lab_heal();
        forward_lab_lose_calls(0, is_delivered ? 0 : 1 << CALL_RUN);
        send_from_all("BLPOP c a 0");
        lose_answers_from_decision_on();
        expect_from_all("-UNKNOWN ...", 10000);
        forward_lab_heal();
        shard_lab_run(3000);
        forward_lab_expect(&workers[0], "LLEN a;LINDEX a 0;LINDEX a -1", ":12 $4 job2 $5 job13");
        close_workers();
    }
}

/* The nodes' locks on b follow each other without a gap. */
UNIT_TEST(forward_queues, the_job_of_a_worker_that_left_returns_while_the_others_work)
{
    uint8_t deliveries[LONG_QUEUE + 1] = {0};
    unsigned long newest = 0;
    open_workers(3);
    fill_queue("b", "'RPUSH','b'", LONG_QUEUE);
    send_from_all("BLPOP c b a 0");
    for (uint32_t ms = 0, first = 0; newest < 400; ms++) {
        CU_ASSERT_FATAL(ms < 10000);
        shard_lab_run(1);
        for (uint32_t i = first; i < WORKERS; i++) {
            const unsigned long job = job_in(lab_client_hear(&workers[i], 0));
            deliveries[job]++;
            newest = job > newest ? job : newest;
            if (job != 0) {
                (void)forward_lab_say(&workers[i], "BLPOP c b a 0");
            }
        }
        while (newest > 100 && first < 3) {
            lab_client_close(&workers[first++]);
        }
    }
    for (uint32_t job = 1; job < 300; job++) {
        CU_ASSERT_EQUAL(deliveries[job], 1);
    }
    close_workers();
}
