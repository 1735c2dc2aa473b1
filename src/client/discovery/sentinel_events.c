/* sentinel_events.c -- what subscribers of the Sentinel port hear: who leads, and who is up.
 *
 *     +switch-master   NAME OLD-IP OLD-PORT IP PORT   another leader has committed its first entry
 *     +slave           a replica, behind each of these
 *     +sdown, -sdown   a node serves no more, and does again
 *
 * Clients differ in what they listen to, so a change of leader is told in all these ways.
 */
#include <stdio.h>

#include "client/discovery/sentinel.h"
#include "client/executor_internal.h"
#include "replica/members/roster.h"

enum {
    LOOK_AGAIN_MS = 200,
    EVENT_BYTES = 4 * LIMIT_ADDRESS_BYTES + SENTINEL_NAME_BYTES + 64,
};

static void publish(struct executor *executor, struct sentinel_audience *audience,
                    const char *channel, const char *message)
{
    pubsub_publish(&audience->pubsub, executor->fanout, false, slice_of_string(channel),
                   slice_of_string(message));
}

static void publish_master(struct executor *executor, struct sentinel_audience *audience,
                           const char *channel)
{
    const struct sentinel *sentinel = executor->sentinel;
    char text[EVENT_BYTES];
    (void)snprintf(text, sizeof(text), "master %s %s %u", sentinel->name,
                   audience->master.redis.host, audience->master.redis.port);
    publish(executor, audience, channel, text);
}

static void publish_replica(struct executor *executor, struct sentinel_audience *audience,
                            const char *channel, const struct address *replica)
{
    const struct sentinel *sentinel = executor->sentinel;
    char name[LIMIT_ADDRESS_BYTES + 8];
    char text[EVENT_BYTES];
    address_write(replica, name);
    (void)snprintf(text, sizeof(text), "slave %s %s %u @ %s %s %u", name, replica->host,
                   replica->port, sentinel->name, audience->master.redis.host,
                   audience->master.redis.port);
    publish(executor, audience, channel, text);
}

static bool is_same_address(const struct address *a, const struct address *b)
{
    return a->port == b->port && strcmp(a->host, b->host) == 0;
}

/* Of who leads. Returns whether it is another one than before. */
static bool tell_master(struct executor *executor, struct sentinel_audience *audience,
                        const struct roster *roster)
{
    struct sentinel *sentinel = executor->sentinel;
    struct sentinel_told *told = &audience->master;
    const struct roster_node *leader = roster->leader;
    if (leader == NULL) {
        if (told->id != RAFT_ID_NONE && !told->is_down) {
            told->is_down = true;
            publish_master(executor, audience, "+sdown");
        }
        return false;
    }
    const struct sentinel_told before = *told;
    *told = (struct sentinel_told){.id = leader->member->id, .redis = leader->redis};
    bool is_first = before.id == RAFT_ID_NONE;
    if (!is_first && is_same_address(&before.redis, &told->redis)) {
        if (before.is_down) {
            publish_master(executor, audience, "-sdown");
        }
        return false;
    }
    if (!is_first) {
        char text[EVENT_BYTES];
        (void)snprintf(text, sizeof(text), "%s %s %u %s %u", sentinel->name, before.redis.host,
                       before.redis.port, told->redis.host, told->redis.port);
        publish(executor, audience, "+switch-master", text);
    }
    return true;
}

static const struct sentinel_told *find_told(const struct sentinel_told *told, uint32_t count,
                                             uint64_t id)
{
    for (uint32_t i = 0; i < count; i++) {
        if (told[i].id == id) {
            return &told[i];
        }
    }
    return NULL;
}

/* Of all others; while nobody leads, nobody follows. */
static void tell_replicas(struct executor *executor, struct sentinel_audience *audience,
                          const struct roster *roster, bool is_switched)
{
    struct sentinel_told before[LIMIT_MEMBERS];
    uint32_t before_count = audience->others_count;
    memcpy(before, audience->others, sizeof(before));
    audience->others_count = 0;
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_node *node = &roster->nodes[i];
        if (node == roster->leader || node->redis.port == 0) {
            continue;
        }
        const struct sentinel_told *told = find_told(before, before_count, node->member->id);
        bool is_new = told == NULL || !is_same_address(&told->redis, &node->redis);
        if (is_new || is_switched) {
            publish_replica(executor, audience, "+slave", &node->redis);
        }
        if (!node->serves && (is_new || is_switched || !told->is_down)) {
            publish_replica(executor, audience, "+sdown", &node->redis);
        } else if (node->serves && !is_new && told->is_down) {
            publish_replica(executor, audience, "-sdown", &node->redis);
        }
        audience->others[audience->others_count++] = (struct sentinel_told){
            .id = node->member->id, .redis = node->redis, .is_down = !node->serves};
    }
}

static void tell(struct executor *executor, struct sentinel_audience *audience, bool has_tls)
{
    struct roster roster;
    roster_look(executor->replica, has_tls, &roster);
    bool is_switched = tell_master(executor, audience, &roster);
    if (roster.leader != NULL) {
        tell_replicas(executor, audience, &roster, is_switched);
    }
}

void sentinel_turn(struct executor *executor)
{
    struct sentinel *sentinel = executor->sentinel;
    const struct replica *replica = executor->replica;
    const struct raft_status *status = replica_raft_status(replica);
    if (replica_peer_info(replica, status->id)->sentinel_address[0] == '\0') {
        return; /* there is no such port */
    }
    if (status->leader == sentinel->seen_leader &&
        status->is_leader_settled == sentinel->was_settled &&
        executor_now_ms(executor) < sentinel->look_at_ms) {
        return;
    }
    sentinel->seen_leader = status->leader;
    sentinel->was_settled = status->is_leader_settled;
    sentinel->look_at_ms = executor_now_ms(executor) + LOOK_AGAIN_MS;
    if (!sentinel_is_partial(executor)) {
        tell(executor, &sentinel->plain, false);
        tell(executor, &sentinel->tls, true);
    }
}
