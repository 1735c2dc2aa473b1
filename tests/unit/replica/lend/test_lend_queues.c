/* test_lend_queues.c -- a script that empties a queue runs only a few times, at any length. */
#include <stdio.h>

#include "unit/replica/lend_lab.h"

/* The queue is aQ. A job has a hash in the second shard, and may have a key in the third. */
#define ADD_TO_LIST "call('RPUSH','aQ',id)"
#define ADD_TO_ZSET "call('ZADD','aQ',i,id)"
#define ADD_TO_SET "call('SADD','aQ',id)"
#define ADD_TO_STREAM "call('XADD','aQ',i..'-1','id',id)"
#define DELETE " n=n+call('DEL','b'..id) call('DEL','c'..id) "
#define EACH(pop, body) "while true do local id=" pop " if not id then break end " body " end"
#define CHUNKS(range, body, removal)                                                               \
    "repeat local ids=" range " for _,id in ipairs(ids) do " body " end "                          \
    "if #ids>0 then " removal " end until #ids==0"

enum { JOBS = 6000 };

static void fill(uint32_t shard, uint32_t jobs, const char *addition)
{
    char command[512];
    (void)snprintf(command, sizeof(command),
                   "EVAL loadstring(ARGV[1])() 0 `local call=redis.call "
                   "for i=1,%u do local id=('%%036d'):format(i) %s end",
                   jobs, addition);
    CU_ASSERT_STRING_EQUAL(lend_lab_ask(shard, command), "$-1\r\n");
}

static void open_queue(uint32_t jobs, const char *addition)
{
    lend_lab_open();
    fill(0, jobs, addition);
    fill(1, jobs, "call('HSET','b'..id,'time',i)");
}

/* Runs a loop that counts its jobs in n. */
static void run_loop(const char *loop, uint32_t jobs)
{
    char text[1024];
    (void)snprintf(text, sizeof(text),
                   "EVAL return\tloadstring(ARGV[1])() 0 `local call,n=redis.call,0 %s return n",
                   loop);
    const char *reply = lend_lab_run("aQ", text);
    (void)snprintf(text, sizeof(text), ":%u\r\n", jobs);
    CU_ASSERT_STRING_EQUAL(reply, text);
}

/* All passes together may have as many commands as this many whole runs. Closes the lab. */
static void expect_drained(const char *loop, uint32_t jobs, double runs_max)
{
    run_loop(loop, jobs);
    CU_ASSERT_STRING_EQUAL(lend_lab_ask(1, "DBSIZE"), ":0\r\n");
    const double runs = (double)lend_lab.commands / (double)lend_lab.last_commands;
    if (runs > runs_max) {
        printf("\n%s\n  ran %.1f times for %u jobs\n", loop, runs, jobs);
        CU_FAIL("the script was repeated too often");
    }
    lend_lab_close();
}

UNIT_TEST(replica_lend_queues, every_type_of_queue_is_emptied_in_few_runs)
{
    static const char *const queues[][2] = {
        {ADD_TO_LIST, EACH("call('LPOP','aQ')", DELETE)},
        {ADD_TO_LIST, CHUNKS("call('LRANGE','aQ',0,99)", DELETE, "call('LTRIM','aQ',100,-1)")},
        {ADD_TO_ZSET, EACH("call('ZPOPMIN','aQ')[1]", DELETE)},
        {ADD_TO_ZSET, CHUNKS("call('ZRANGE','aQ',0,99)", DELETE, "call('ZREM','aQ',unpack(ids))")},
        {ADD_TO_SET, EACH("call('SPOP','aQ')", DELETE)},
        {ADD_TO_STREAM, CHUNKS("call('XRANGE','aQ','-','+','COUNT',100)",
                               "call('XDEL','aQ',id[1]) id=id[2][2]" DELETE, "")},
    };
    for (size_t i = 0; i < COUNT(queues); i++) {
        open_queue(JOBS, queues[i][0]);
        expect_drained(queues[i][1], JOBS, 3);
    }
}

/* The longer queue has more keys than one round locks. */
UNIT_TEST(replica_lend_queues, twice_the_jobs_take_about_twice_the_commands)
{
    uint64_t commands[2];
    for (uint32_t i = 0; i < 2; i++) {
        open_queue(10000U << i, ADD_TO_LIST);
        expect_drained(EACH("call('RPOP','aQ')", DELETE), 10000U << i, 2.5);
        commands[i] = lend_lab.commands;
    }
    CU_ASSERT(10 * commands[1] <= 21 * commands[0]);
}

/* These jobs exceed what a shard lends in a round, and the script fails for an absent job. */
UNIT_TEST(replica_lend_queues, reading_each_job_takes_few_further_runs)
{
    open_queue(JOBS, ADD_TO_LIST);
    fill(1, JOBS, "call('HSET','b'..id,'data',('x'):rep(1500))");
    expect_drained(EACH("call('LPOP','aQ')",
                        "local time=call('HGET','b'..id,'time')+0 "
                        "if #call('HGET','b'..id,'data')~=1500 then break end" DELETE),
                   JOBS, 4);
}

UNIT_TEST(replica_lend_queues, a_loop_that_stops_early_does_not_lock_all_jobs)
{
    open_queue(JOBS, ADD_TO_LIST);
    run_loop("for _,id in ipairs(call('LRANGE','aQ',0,-1)) do" DELETE "if n==10 then break end end",
             10);
    CU_ASSERT(lend_lab.lent_keys < 1100);
    lend_lab_close();
}

UNIT_TEST(replica_lend_queues, a_guess_about_numbered_keys_stays_short)
{
    open_queue(2000, ADD_TO_LIST);
    run_loop("repeat n=n+1 until call('HGET',('b%036d'):format(n),'time')=='2000'", 2000);
    CU_ASSERT(lend_lab.lent_keys < 5100);
    lend_lab_close();
}
