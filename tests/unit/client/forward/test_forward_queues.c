/* test_forward_queues.c -- many workers pop and move the elements of queues in several shards. */
#include <stdio.h>
#include <stdlib.h>

#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "lib/unit_text.h"
#include "replica/replica_internal.h"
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

UNIT_TEST(forward_queues, a_group_reads_the_elements_of_a_long_list_without_a_log_entry)
{
    static const char *const takes[] = {"BLPOP c {a}2 a 0", "BLMOVE a c LEFT LEFT 0"};
    for (uint32_t i = 0; i < 2; i++) {
        open_workers(1);
        fill_queue("a", "'RPUSH','a'", LONG_QUEUE);
        forward_lab_heal();
        send_from_all(takes[i]);
        expect_first_jobs(WORKERS);
        CU_ASSERT_EQUAL(forward_lab_count(CALL_STEP), 0);
        close_workers();
    }
}

/* Runs a random transaction on the list a, which is too large to be lent, and appends all replies.
 */
static void use_ends(uint64_t seed, const char *other, struct buf *out)
{
    static const char *const commands[] = {"LPOP a",         "RPOP a",      "BLPOP a 0",
                                           "BRPOP {a}2 a 0", "BLPOP a x",   "RPOPLPUSH a a",
                                           "LINDEX a 0",     "LINDEX a -1", "LLEN a",
                                           "LPUSH a left",   "EXISTS a",    "RPOPLPUSH a {a}3"};
    struct buf text = {0};
    struct prng prng;
    prng_init(&prng, seed);
    buf_append_format(&text,
                      "EVAL for\ti=1,%u\tdo\tredis.call('RPUSH','a',"
                      "i..('x'):rep(900))end 1 a%c",
                      10 + (uint32_t)prng_below(&prng, 20), 0);
    forward_lab_expect(shard_lab_client(2), (const char *)text.bytes, "$-1");
    buf_clear(&text);
    buf_append_format(&text, "MULTI;RPOPLPUSH a %s;", other);
    for (uint32_t i = 0; i < 50; i++) {
        buf_append_format(
            &text, "%s;",
            prng_below(&prng, 60) == 0
                ? "LSET a 1 set"
                : commands[prng_below(&prng, sizeof(commands) / sizeof(commands[0]))]);
    }
    buf_append_format(&text, "EXEC%c", 0);
    buf_append_slice(
        out, slice_of_string(forward_lab_ask(shard_lab_client(0), (const char *)text.bytes)));
    buf_append_slice(out, slice_of_string(forward_lab_ask(
                              shard_lab_client(2), "LRANGE a 0 -1;LRANGE {a}3 0 -1;DEL a {a}3")));
    buf_deinit(&text);
}

UNIT_TEST(forward_queues, the_ends_of_a_list_behave_as_on_one_shard)
{
    forward_lab_open(1);
    for (uint64_t seed = 0; seed < 60; seed++) {
        struct buf replies[2] = {{0}, {0}};
        use_ends(seed, "{a}4", &replies[0]);
        use_ends(seed, "c", &replies[1]);
        CU_ASSERT(slice_equals(buf_slice(&replies[0]), buf_slice(&replies[1])));
        buf_deinit(&replies[0]);
        buf_deinit(&replies[1]);
    }
    CU_ASSERT(figures_of_workers()->script_rounds >= 30);
    forward_lab_close();
}

/* Keeps the key a locked until forward_lab_heal. */
static void lock_queue(void)
{
    struct lab_client *holder = forward_lab_exclusive_client(1);
    forward_lab_lose_calls(1, 1u << CALL_FINISH);
    (void)forward_lab_say(holder, "MULTI;SET c 1;RPUSH a job0;EXEC");
    shard_lab_run(50);
}

static void push_large_job(struct lab_client *client)
{
    static const uint8_t job[4096];
    const struct slice words[] = {SLICE_LITERAL("RPUSH"), SLICE_LITERAL("a"),
                                  slice_of(job, sizeof(job))};
    lab_client_send(client, words, 3);
}

UNIT_TEST(forward_queues, large_pushes_do_not_fill_the_log_with_refused_tries)
{
    open_workers(1);
    lock_queue();
    const uint32_t before = forward_lab_count(CALL_RUN);
    for (uint32_t i = 0; i < WORKERS; i++) {
        push_large_job(&workers[i]);
        shard_lab_run(5);
    }
    shard_lab_run(200);
    CU_ASSERT(forward_lab_count(CALL_RUN) - before <= WORKERS / 2);
    forward_lab_heal();
    expect_from_all(":...", 2000);
    close_workers();
}

UNIT_TEST(forward_queues, a_push_to_a_frozen_slot_is_refused_in_the_log_only_once)
{
    open_workers(1);
    shard_lab_lose_steps(1u << STEP_ACCEPT);
    (void)shard_lab_begin_move(SHARD_LAB_SLOT_A, 1);
    shard_lab_run_to_phase(2, MOVE_FROZEN);
    const uint64_t index = shard_lab_leader(2)->replica->applied_index;
    push_large_job(&workers[0]);
    EXPECT_TEXT(lab_client_hear(&workers[0], 500), "");
    CU_ASSERT(shard_lab_leader(2)->replica->applied_index - index <= 3);
    shard_lab_lose_steps(0);
    EXPECT_TEXT(lab_client_hear(&workers[0], 3000), ":1\r\n");
    close_workers();
}

static void keep_popping(uint64_t ms)
{
    for (; ms > 0; ms--) {
        for (uint32_t i = 0; i < WORKERS; i++) {
            if (*lab_client_hear(&workers[i], 0) != '\0') {
                (void)forward_lab_say(&workers[i], "BLPOP a 0");
            }
        }
        shard_lab_run(1);
    }
}

UNIT_TEST(forward_queues, workers_of_one_shard_stop_locking_once_the_cause_has_gone)
{
    open_workers(3);
    fill_queue("a", "'RPUSH','a'", LONG_QUEUE);
    lock_queue();
    shard_lab_leader(2)->disk.delay_ms_min = shard_lab_leader(2)->disk.delay_ms_max = 60;
    send_from_all("BLPOP a 0");
    keep_popping(300);
    forward_lab_heal();
    keep_popping(3000);
    forward_lab_heal();
    keep_popping(1000);
    CU_ASSERT_EQUAL(forward_lab_count(CALL_LOCK), 0);
    close_workers();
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

/* A pop that finds an element in an idle queue makes the node use sweeps. */
static void begin_sweeps(struct lab_client *client, const char *pop)
{
    forward_lab_expect(client, pop, "*-1");
    fill_queue("a", "'RPUSH','a'", 2);
    CU_ASSERT_EQUAL(job_in(forward_lab_ask(client, pop)), 1);
    forward_lab_expect_idle();
}

UNIT_TEST(forward_queues, pop_locks_hold_up_pushes_but_no_reads_or_pops)
{
    open_workers(3);
    fill_queue("b", "'RPUSH','b'", 1); /* The node learns that its own shard gets jobs. */
    CU_ASSERT_EQUAL(job_in(forward_lab_ask(&workers[0], "LMPOP 3 c a b LEFT")), 1);
    begin_sweeps(&workers[0], "LMPOP 3 c a b LEFT");
    fill_queue("b", "'RPUSH','b'", 1);
    forward_lab_lose_calls(0, 1u << CALL_RUN);
    EXPECT_TEXT(lab_client_ask(&workers[0], "LMPOP 3 c a b LEFT", 100), "");
    EXPECT_TEXT(lab_client_ask(&workers[1], "RPUSH c late", 100), "");
    EXPECT_TEXT(lab_client_ask(&workers[2], "EXISTS a c", 100), ":1\r\n");
    CU_ASSERT_EQUAL(job_in(lab_client_ask(&workers[2], "BLPOP a 0", 100)), 2);
    forward_lab_heal();
    CU_ASSERT_EQUAL(job_in(lab_client_hear(&workers[0], 1000)), 1);
    EXPECT_TEXT(lab_client_hear(&workers[1], 0), ":1\r\n");
    close_workers();
}

static bool avoids_site_0(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    (void)bytes;
    return from->lab->options.site != 0 && to->lab->options.site != 0;
}

UNIT_TEST(forward_queues, a_sweep_that_has_lost_its_locks_does_not_skip_an_earlier_key)
{
    open_workers(3);
    begin_sweeps(&workers[0], "LMPOP 2 c a LEFT");
    forward_lab_lose_calls(0, 1u << CALL_RUN);
    EXPECT_TEXT(lab_client_ask(&workers[0], "LMPOP 2 c a LEFT", 100), "");
    shard_lab.filter = avoids_site_0;
    EXPECT_TEXT(lab_client_ask(&workers[1], "RPUSH c job7", 2000), ":1\r\n");
    forward_lab_expect(&workers[1], "LLEN a", ":1");
    shard_lab.filter = NULL;
    CU_ASSERT_EQUAL(job_in(lab_client_hear(&workers[0], 2000)), 7);
    close_workers();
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

/* Only the shard that has not committed the group needs a FINISH. */
UNIT_TEST(forward_queues, a_group_of_moves_commits_in_the_shard_of_its_destination)
{
    open_workers(1);
    fill_queue("a", "'RPUSH','a'", 2 * WORKERS);
    send_from_all("LMOVE a c LEFT LEFT");
    expect_first_jobs(WORKERS);
    forward_lab_lose_calls(0, 1u << CALL_FINISH);
    send_from_all("LMOVE a c LEFT LEFT");
    shard_lab_run(100);
    EXPECT_TEXT(lab_client_ask(shard_lab_client(1), "LLEN c", 100), ":24\r\n");
    close_workers();
}

/* Only the last worker can use its destination. The others' shard is down, or their key stays
 * locked. They must not find that out one after another, because each try takes request-timeout. */
UNIT_TEST(forward_queues, moves_that_cannot_run_leave_the_job_to_a_later_worker)
{
    for (int is_locked = 0; is_locked < 2; is_locked++) {
        open_workers(1);
        for (uint32_t i = 0; i < WORKERS; i++) {
            lab_client_say(&workers[i], i == WORKERS - 1 ? "BLMOVE c b LEFT LEFT 0"
                                        : is_locked      ? "BLMOVE c {b}2 LEFT LEFT 0"
                                                         : "BLMOVE c a LEFT LEFT 0");
            shard_lab_run(100);
        }
        if (is_locked) {
            lab_client_say(forward_lab_exclusive_client(2), "MSET a 1 {b}2 1");
            forward_lab_run_to_lock(0);
        }
        lab_crash(shard_lab_leader(2));
        shard_lab_run(3000);
        shard_lab_expect(1, "RPUSH c job1", ":1");
        CU_ASSERT_EQUAL(job_in(lab_client_hear(&workers[WORKERS - 1], 6000)), 1);
        for (uint32_t i = 0; i < WORKERS; i++) {
            lab_client_deinit(&workers[i]);
        }
        shard_lab_close();
    }
}
