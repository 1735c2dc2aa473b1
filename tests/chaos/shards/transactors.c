/* transactors.c -- see transactors.h. */
#include "chaos/shards/transactors.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "chaos/judge.h"
#include "chaos/shards/transactor.h"
#include "lib/check.h"
#include "lib/cluster.h"
#include "lib/redis_client.h"

enum {
    CLIENTS = 10,
    WINDOW_MS = 2000,
    PAUSE_MS_MAX = 30,
    ACTS_A_CONNECTION = 30,
    /* Above the nodes' request-timeout, so that the answer of a running node comes first. */
    ANSWER_SECONDS = 4,
};

enum work { WORK_LISTS, WORK_TRANSFER, WORK_AUDIT, WORKS };

struct worker {
    pthread_t thread;
    struct transactors *all;
    struct transactor client;
};

struct transactors {
    const struct transactors_node *nodes;
    uint32_t nodes_count;
    uint64_t started_ms;
    atomic_bool is_over;
    atomic_bool may_chase;
    atomic_ullong counts[WORKS][FORMS][VERDICTS];
    struct worker workers[CLIENTS];
};

static uint32_t current_window(const struct transactors *all)
{
    return (uint32_t)((check_now_ms() - all->started_ms) / WINDOW_MS);
}

static void reconnect(const struct transactors *all, struct transactor *client)
{
    const struct transactors_node *node =
        &all->nodes[check_random(&client->random, all->nodes_count)];
    redisFree(client->connection);
    client->connection =
        redis_client_try(client->uses_cluster_port ? node->cluster_port : node->plain_port);
    client->is_broken = client->connection == NULL;
    if (client->connection != NULL) {
        (void)redisSetTimeout(client->connection, (struct timeval){ANSWER_SECONDS, 0});
    }
}

static void act(struct transactors *all, struct transactor *client)
{
    static const enum work works[] = {WORK_LISTS, WORK_LISTS, WORK_LISTS, WORK_TRANSFER,
                                      WORK_AUDIT};
    enum work work = works[check_random(&client->random, sizeof(works) / sizeof(*works))];
    enum form form = (enum form)check_random(&client->random, FORMS);
    if (form == FORM_CHASE && !atomic_load(&all->may_chase)) {
        form = FORM_SCRIPT;
    }
    if (client->uses_cluster_port) {
        (void)lists_act(client, FORM_PIPELINE, current_window(all));
        return;
    }
    enum verdict verdict = work == WORK_LISTS      ? lists_act(client, form, current_window(all))
                           : work == WORK_TRANSFER ? bank_transfer(client, form)
                                                   : bank_audit(client, form);
    (void)atomic_fetch_add(&all->counts[work][form][verdict], 1);
}

static void *run(void *context)
{
    struct worker *worker = context;
    struct transactor *client = &worker->client;
    while (!atomic_load(&worker->all->is_over)) {
        if (client->is_broken || check_random(&client->random, ACTS_A_CONNECTION) == 0) {
            reconnect(worker->all, client);
        }
        if (!client->is_broken) {
            act(worker->all, client);
        }
        check_sleep_ms(check_random(&client->random, PAUSE_MS_MAX));
    }
    redisFree(client->connection);
    return NULL;
}

struct transactors *transactors_start(const struct transactors_node *nodes, uint32_t nodes_count,
                                      uint64_t seed)
{
    struct transactors *all = calloc(1, sizeof(*all));
    CHECK(all != NULL);
    all->nodes = nodes;
    all->nodes_count = nodes_count;
    all->started_ms = check_now_ms();
    for (uint32_t i = 0; i < CLIENTS; i++) {
        struct worker *worker = &all->workers[i];
        worker->all = all;
        worker->client = (struct transactor){.number = i + 1,
                                             .uses_cluster_port = i == 0,
                                             .random = seed * 1299709 + i + 1,
                                             .is_broken = true};
        CHECK(pthread_create(&worker->thread, NULL, run, worker) == 0);
    }
    return all;
}

static bool reads_any_key(const struct transactors_node *node)
{
    redisContext *client = redis_client_try(node->plain_port);
    redisReply *reply = client == NULL
                            ? NULL
                            : redisCommand(client, "EVAL_RO %s 0",
                                           "for i = 1, 50 do redis.call('GET', 'absent' .. i) end");
    const bool has_read = reply != NULL && reply->type == REDIS_REPLY_NIL;
    freeReplyObject(reply);
    redisFree(client);
    return has_read;
}

void transactors_allow_chases(struct transactors *all)
{
    const uint64_t end_ms = check_now_ms() + CLUSTER_PATIENCE_MS;
    for (uint32_t i = 0; i < all->nodes_count; i++) {
        while (!reads_any_key(&all->nodes[i])) {
            if (check_now_ms() > end_ms) {
                FAIL("scripts on port %u cannot use other shards", all->nodes[i].plain_port);
            }
            check_sleep_ms(PAUSE_MS_MAX);
        }
    }
    atomic_store(&all->may_chase, true);
}

void transactors_stop(struct transactors *all)
{
    unsigned long long before[WORKS * FORMS];
    for (uint32_t i = 0; i < WORKS * FORMS; i++) {
        before[i] = atomic_load(&all->counts[i / FORMS][i % FORMS][VERDICT_OK]);
    }
    for (uint32_t i = 0; i < WORKS * FORMS; i++) {
        while (atomic_load(&all->counts[i / FORMS][i % FORMS][VERDICT_OK]) == before[i]) {
            check_sleep_ms(PAUSE_MS_MAX);
        }
    }
    atomic_store(&all->is_over, true);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        CHECK(pthread_join(all->workers[i].thread, NULL) == 0);
    }
}

static void show(struct transactors *all)
{
    static const char *const names[WORKS] = {"list transactions", "transfers", "audits"};
    for (uint32_t work = 0; work < WORKS; work++) {
        unsigned long long sums[VERDICTS] = {0};
        for (uint32_t i = 0; i < FORMS * VERDICTS; i++) {
            sums[i % VERDICTS] += atomic_load(&all->counts[work][i / VERDICTS][i % VERDICTS]);
        }
        check_note("%s: %llu done, %llu not done, %llu unknown", names[work], sums[VERDICT_OK],
                   sums[VERDICT_FAILED], sums[VERDICT_UNKNOWN]);
    }
    check_note("list scripts that followed pointers: %llu done",
               atomic_load(&all->counts[WORK_LISTS][FORM_CHASE][VERDICT_OK]));
}

void transactors_judge(struct transactors *all, const char *directory)
{
    struct transactor last = {.connection = redis_client_open(all->nodes[0].plain_port)};
    show(all);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        buf_append_slice(&last.history, buf_slice(&all->workers[i].client.history));
        buf_deinit(&all->workers[i].client.history);
    }
    lists_read_all(&last, current_window(all) + 1);
    judge_transactions(buf_slice(&last.history), directory);
    while (bank_audit(&last, FORM_MULTI) != VERDICT_OK) {
        CHECK(last.connection->err == 0);
    }
    redisFree(last.connection);
    buf_deinit(&last.history);
    free(all);
}
