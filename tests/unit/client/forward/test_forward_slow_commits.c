/* test_forward_slow_commits.c -- the clients of nine nodes use the same keys on slow disks. */
#include <stdio.h>

#include "base/min_max.h"
#include "lib/unit_text.h"
#include "unit/client/forward/forward_lab.h"

enum { NODES = 9, CLIENTS_MAX = 2 * NODES, STEP_MS = 10 };

/* Clients on one node after the other, which repeat a command. */
struct crowd {
    const char *command; /* A # stands for the keys a, b and c in turn. */
    uint32_t count;
    uint64_t interval_ms;
    uint32_t replies;
    uint32_t jobs; /* replies with an element */
    uint32_t errors;
    uint64_t longest_ms;
    struct repeater {
        struct lab_client client;
        uint32_t sent;
        uint64_t sent_ms;
        bool is_waiting;
    } members[CLIENTS_MAX];
};

static struct crowd producers;
static struct crowd workers;

static void step(struct crowd *crowd, struct repeater *member, uint64_t now_ms)
{
    const char *reply = lab_client_hear(&member->client, 0);
    if (member->is_waiting) {
        crowd->longest_ms = max_u64(crowd->longest_ms, now_ms - member->sent_ms);
        member->is_waiting = *reply == '\0';
        crowd->replies += *reply != '\0';
        crowd->jobs += strstr(reply, "job") != NULL;
        crowd->errors += *reply == '-';
    }
    if (!member->is_waiting && now_ms >= member->sent_ms + crowd->interval_ms) {
        char command[80];
        (void)snprintf(command, sizeof(command), "%s", crowd->command);
        char *key = strchr(command, '#');
        if (key != NULL) {
            *key = "abc"[member->sent++ % 3];
        }
        lab_client_say(&member->client, command);
        member->sent_ms = now_ms;
        member->is_waiting = true;
    }
}

static struct lab_node *node_at(uint32_t position)
{
    return &shard_lab.labs[position % 3]->nodes[position / 3 % 3];
}

static void set_flush_ms(uint32_t flush_ms)
{
    for (uint32_t i = 0; i < NODES; i++) {
        node_at(i)->disk.delay_ms_min = flush_ms / 2;
        node_at(i)->disk.delay_ms_max = flush_ms;
    }
}

/* Runs both crowds. The list c begins with backlog elements. */
static void run_crowds(uint32_t flush_ms, uint32_t backlog, uint64_t ms)
{
    struct crowd *const crowds[] = {&producers, &workers};
    char fill[80];
    (void)snprintf(fill, sizeof(fill), "EVAL for\ti=1,%u\tdo\tredis.call('LPUSH','c','job')end 1 c",
                   backlog);
    forward_lab_open(3);
    forward_lab_expect(shard_lab_client(1), fill, "$-1");
    set_flush_ms(flush_ms);
    for (uint64_t now_ms = 0; now_ms <= ms; now_ms += STEP_MS) {
        for (uint32_t k = 0; k < 2; k++) {
            for (uint32_t i = 0; i < crowds[k]->count; i++) {
                struct repeater *member = &crowds[k]->members[i];
                if (now_ms == 0) {
                    lab_client_open(&member->client, node_at(i), NULL);
                    member->sent = i;
                }
                step(crowds[k], member, now_ms);
                if (now_ms == ms) {
                    lab_client_deinit(&member->client);
                }
            }
        }
        shard_lab_run(STEP_MS);
    }
    CU_ASSERT_EQUAL(producers.errors + workers.errors, 0);
    set_flush_ms(1);
    forward_lab_close();
}

static void plan_crowds(const char *command, uint32_t count)
{
    producers = (struct crowd){.command = "LPUSH # job", .count = 3, .interval_ms = 500};
    workers = (struct crowd){.command = command, .count = count};
}

/* The times in these tests are simulated. A commit takes about two flushes. */
UNIT_TEST(forward_slow_commits, a_light_queue_keeps_most_of_its_rate)
{
    plan_crowds("BRPOP a b c 2", 2 * NODES);
    run_crowds(100, 0, 20000);
    CU_ASSERT(workers.jobs >= 90);
    CU_ASSERT(workers.longest_ms <= 4000);
}

UNIT_TEST(forward_slow_commits, the_nodes_drain_a_backlog_at_the_same_time)
{
    plan_crowds("BRPOP a b c 2", 2 * NODES);
    run_crowds(100, 1000, 10000);
    CU_ASSERT(workers.jobs >= 100);
    CU_ASSERT(producers.longest_ms <= 2500);
}

UNIT_TEST(forward_slow_commits, a_push_waits_for_one_lock_holder)
{
    plan_crowds("EVAL return(redis.call('LPUSH','#',1)) 3 a b c", NODES);
    run_crowds(100, 0, 10000);
    CU_ASSERT(workers.replies >= NODES);
    CU_ASSERT(producers.longest_ms <= 2000);
}

UNIT_TEST(forward_slow_commits, nobody_fails_while_the_locks_advance)
{
    static const char *const commands[] = {"BRPOP a b c 2", "LMOVE c b LEFT LEFT",
                                           "MSET {a}1 1 {b}1 1 {c}1 1",
                                           "EVAL return(redis.call('LPUSH','#',1)) 3 a b c"};
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        plan_crowds(commands[i], 2 * NODES);
        run_crowds(700, 100, 30000);
        CU_ASSERT(workers.replies > 0);
    }
}

UNIT_TEST(forward_slow_commits, a_push_does_not_make_idle_moves_take_turns)
{
    static const char *const commands[] = {"BLMOVE c b LEFT LEFT 2", "BRPOPLPUSH c a 2"};
    for (size_t i = 0; i < 2; i++) {
        plan_crowds(commands[i], 2 * NODES);
        producers = (struct crowd){.command = "LPUSH c job", .count = 1, .interval_ms = 3000};
        run_crowds(250, 0, 30000);
        CU_ASSERT_EQUAL(workers.jobs, 9);
        CU_ASSERT(workers.longest_ms <= 5000);
    }
}
