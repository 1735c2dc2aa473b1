/* mover.c -- see mover.h. */
#include "chaos/shards/mover.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/slot_set.h"
#include "chaos/clients_route.h"
#include "lib/check.h"
#include "lib/redis_client.h"

enum {
    ANSWER_MS = 300, /* the node may be paused, and another one will do */
    POLL_MS = 40,
    SETTLE_MS_MAX = 60000,
    CANCEL_ONE_IN = 8,
    MOVES_MAX = 1 << 20,
};

enum fate { FATE_UNSEEN, FATE_COMPLETED, FATE_CANCELLED, FATE_FAILED };

struct mover {
    const struct cluster *shards;
    pthread_t thread;
    atomic_bool is_over;
    uint64_t random;
    uint64_t first_move;      /* earlier ones belong to the set-up */
    uint8_t fates[MOVES_MAX]; /* by the number of the move */
};

/* What one node says in QUORUM SHARDS. */
struct view {
    struct slot_set slots[MOVER_SHARDS];
    uint64_t last_move;
    bool is_moving;
    bool is_calm; /* nothing moves, and all shards are online and have nothing to purge */
};

/* ---- Asking ---- */

/* NULL: no answer came in time. */
static redisReply *ask(const struct cluster_node *node, const char *command)
{
    redisContext *client = redis_client_try(node->redis_port);
    if (client == NULL) {
        return NULL;
    }
    (void)redisSetTimeout(client, (struct timeval){0, ANSWER_MS * 1000});
    redisReply *reply = redisCommand(client, command);
    redisFree(client);
    return reply;
}

static void note_move(const redisReply *move, uint8_t *fates, struct view *view)
{
    uint64_t number = (uint64_t)redis_client_field(move, "move")->integer;
    const char *outcome = redis_client_field(move, "outcome")->str;
    CHECK(number < MOVES_MAX);
    view->last_move = number > view->last_move ? number : view->last_move;
    view->is_moving = view->is_moving || outcome == NULL;
    if (outcome == NULL || fates == NULL) {
        return;
    }
    if (strcmp(outcome, "mismatch") == 0) {
        FAIL("the keys of move %llu arrived with another checksum", (unsigned long long)number);
    }
    enum fate fate = strcmp(outcome, "done") == 0        ? FATE_COMPLETED
                     : strcmp(outcome, "cancelled") == 0 ? FATE_CANCELLED
                                                         : FATE_FAILED;
    CHECK(fates[number] == FATE_UNSEEN || fates[number] == fate);
    fates[number] = (uint8_t)fate;
}

/* False: the node does not answer, or does not know all shards. fates may be NULL. */
static bool look(const struct cluster_node *node, uint8_t *fates, struct view *view)
{
    redisReply *reply = ask(node, "QUORUM SHARDS");
    bool is_known = reply != NULL && reply->type == REDIS_REPLY_ARRAY &&
                    redis_client_field(reply, "shards")->elements == MOVER_SHARDS;
    *view = (struct view){.is_calm = is_known};
    for (size_t i = 0; is_known && i < MOVER_SHARDS; i++) {
        const redisReply *shard = redis_client_field(reply, "shards")->element[i];
        const char *slots = redis_client_field(shard, "slots")->str;
        CHECK(slots[0] == '\0' || slot_set_parse(slice_of_string(slots), &view->slots[i]));
        view->is_calm = view->is_calm && redis_client_field(shard, "online")->integer == 1 &&
                        redis_client_field(shard, "purging")->integer == 0;
    }
    for (size_t i = 0; is_known && i < redis_client_field(reply, "moves")->elements; i++) {
        note_move(redis_client_field(reply, "moves")->element[i], fates, view);
    }
    view->is_calm = view->is_calm && !view->is_moving;
    freeReplyObject(reply);
    return is_known;
}

static bool is_settled(const struct cluster *shards, uint8_t *fates, struct view *first)
{
    bool is_so = look(&shards[0].nodes[0], fates, first);
    for (uint32_t i = 0; is_so && i < MOVER_SHARDS; i++) {
        for (uint32_t j = 0; is_so && j < shards[i].nodes_count; j++) {
            struct view view;
            is_so = look(&shards[i].nodes[j], fates, &view) && view.is_calm &&
                    view.last_move == first->last_move &&
                    memcmp(view.slots, first->slots, sizeof(view.slots)) == 0;
        }
    }
    return is_so;
}

static void settle(const struct cluster *shards, uint8_t *fates, struct view *view)
{
    uint64_t end_ms = check_now_ms() + SETTLE_MS_MAX;
    while (!is_settled(shards, fates, view)) {
        if (check_now_ms() > end_ms) {
            FAIL("a move or a purge does not end, or the nodes disagree about the slots");
        }
        check_sleep_ms(POLL_MS);
    }
    struct slot_set all = {{0}};
    uint32_t count = 0;
    for (uint32_t i = 0; i < MOVER_SHARDS; i++) {
        slot_set_add(&all, &view->slots[i]);
        count += slot_set_count(&view->slots[i]);
    }
    CHECK(count == HASH_SLOTS && slot_set_count(&all) == HASH_SLOTS);
}

/* ---- Moving ---- */

static uint32_t slot_of_tag(uint32_t tag)
{
    return hash_slot(slice_of_string(clients_tags[tag]));
}

/* One slot of the clients, and sometimes others of theirs that have the same owner. */
static void write_move(struct mover *mover, const struct view *view, char *out, size_t capacity)
{
    uint32_t slot = slot_of_tag(check_random(&mover->random, CLIENTS_TAGS_COUNT));
    uint32_t from = 0;
    while (from + 1 < MOVER_SHARDS && !slot_set_has(&view->slots[from], slot)) {
        from++;
    }
    size_t used = (size_t)snprintf(out, capacity, "QUORUM MOVE-SLOTS %u", slot);
    for (uint32_t i = 0; i < CLIENTS_TAGS_COUNT; i++) {
        if (slot_of_tag(i) != slot && slot_set_has(&view->slots[from], slot_of_tag(i)) &&
            check_random(&mover->random, 2) == 0) {
            used += (size_t)snprintf(out + used, capacity - used, ",%u", slot_of_tag(i));
        }
    }
    uint32_t to = (from + 1 + check_random(&mover->random, MOVER_SHARDS - 1)) % MOVER_SHARDS;
    (void)snprintf(out + used, capacity - used, " %u", to);
}

/* A refusal is no failure, because the node's view may be old. */
static void move_once(struct mover *mover)
{
    const struct cluster *shard = &mover->shards[check_random(&mover->random, MOVER_SHARDS)];
    const struct cluster_node *node =
        &shard->nodes[check_random(&mover->random, shard->nodes_count)];
    struct view view;
    char command[96];
    if (!look(node, mover->fates, &view) || view.is_moving) {
        return;
    }
    write_move(mover, &view, command, sizeof(command));
    redisReply *reply = ask(node, command);
    if (reply != NULL && reply->type == REDIS_REPLY_INTEGER &&
        check_random(&mover->random, CANCEL_ONE_IN) == 0) {
        check_sleep_ms(check_random(&mover->random, POLL_MS / 2));
        (void)snprintf(command, sizeof(command), "QUORUM CANCEL-MOVE %lld", reply->integer);
        freeReplyObject(ask(node, command));
    }
    freeReplyObject(reply);
}

static void *run(void *context)
{
    struct mover *mover = context;
    while (!atomic_load(&mover->is_over)) {
        move_once(mover);
        check_sleep_ms(check_random(&mover->random, 2 * POLL_MS));
    }
    return NULL;
}

struct mover *mover_start(const struct cluster shards[MOVER_SHARDS], uint64_t seed)
{
    struct mover *mover = calloc(1, sizeof(*mover));
    struct view view;
    CHECK(mover != NULL);
    settle(shards, NULL, &view);
    mover->shards = shards;
    mover->random = seed * 104729 + 5;
    mover->first_move = view.last_move + 1;
    CHECK(pthread_create(&mover->thread, NULL, run, mover) == 0);
    return mover;
}

struct mover_counts mover_finish(struct mover *mover)
{
    struct mover_counts counts = {0};
    struct view view;
    atomic_store(&mover->is_over, true);
    CHECK(pthread_join(mover->thread, NULL) == 0);
    settle(mover->shards, mover->fates, &view);
    for (uint64_t i = mover->first_move; i <= view.last_move; i++) {
        CHECK(mover->fates[i] != FATE_UNSEEN);
        counts.completed += mover->fates[i] == FATE_COMPLETED;
        counts.rolled_back += mover->fates[i] != FATE_COMPLETED;
        counts.cancelled += mover->fates[i] == FATE_CANCELLED;
    }
    free(mover);
    return counts;
}
