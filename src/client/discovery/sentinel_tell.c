/* sentinel_tell.c -- nodes in the fields that Redis Sentinel describes servers with.
 *
 * Clients read some of them by name and go by few: ip, port, flags. The others say what is nearest
 * to their meaning here. In RESP2 maps are flat lists.
 */
#include "client/discovery/sentinel.h"
#include "client/executor_internal.h"
#include "replica/members/roster.h"

struct fields {
    struct reply *reply;
    size_t begin;
    uint64_t count;
};

static struct fields begin(struct session *session)
{
    return (struct fields){.reply = &session->reply,
                           .begin = reply_deferred_begin(&session->reply)};
}

static void end(struct fields *fields)
{
    reply_deferred_map(fields->reply, fields->begin, fields->count);
}

static void put(struct fields *fields, const char *name, const char *value)
{
    reply_bulk_string(fields->reply, name);
    reply_bulk_string(fields->reply, value);
    fields->count++;
}

static void put_number(struct fields *fields, const char *name, uint64_t value)
{
    reply_bulk_string(fields->reply, name);
    reply_bulk_integer(fields->reply, value > INT64_MAX ? -1 : (int64_t)value);
    fields->count++;
}

static void put_node(struct fields *fields, const struct roster_node *node, const char *name,
                     const struct address *address, const char *flags)
{
    put(fields, "name", name);
    put(fields, "ip", address->host);
    put_number(fields, "port", address->port);
    put(fields, "runid", node->id);
    put(fields, "flags", flags);
    put_number(fields, "link-pending-commands", 0);
    put_number(fields, "link-refcount", 1);
    put_number(fields, "last-ping-sent", 0);
    put_number(fields, "last-ok-ping-reply", node->silent_ms);
    put_number(fields, "last-ping-reply", node->silent_ms);
    put_number(fields, "down-after-milliseconds", REPLICA_SILENT_MS_MAX);
}

static void put_role(struct fields *fields, const struct roster_node *node, const char *role)
{
    put_number(fields, "info-refresh", node->silent_ms);
    put(fields, "role-reported", role);
    put_number(fields, "role-reported-time", node->silent_ms);
}

/* Another node that answers Sentinel's questions. */
static bool is_other_sentinel(const struct roster_node *node)
{
    return !node->is_self && node->sentinel.port != 0;
}

static uint32_t count_sentinels(const struct roster *roster)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < roster->count; i++) {
        count += is_other_sentinel(&roster->nodes[i]);
    }
    return count;
}

static bool is_replica(const struct roster *roster, const struct roster_node *node)
{
    return node != roster->leader && node->redis.port != 0;
}

static uint32_t count_replicas(const struct roster *roster)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < roster->count; i++) {
        count += is_replica(roster, &roster->nodes[i]);
    }
    return count;
}

static uint32_t count_voters(const struct roster *roster)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < roster->count; i++) {
        count += roster->nodes[i].member->role == RAFT_VOTER;
    }
    return count;
}

void sentinel_tell_master(struct session *session, const struct roster *roster)
{
    const struct executor *executor = session->executor;
    struct fields fields = begin(session);
    put_node(&fields, roster->leader, executor->sentinel->name, &roster->leader->redis, "master");
    put_role(&fields, roster->leader, "master");
    put_number(&fields, "config-epoch", roster->term);
    put_number(&fields, "num-slaves", count_replicas(roster));
    put_number(&fields, "num-other-sentinels", count_sentinels(roster));
    put_number(&fields, "quorum", count_voters(roster) / 2 + 1);
    put_number(&fields, "failover-timeout", replica_options(executor->replica)->request_timeout_ms);
    put_number(&fields, "parallel-syncs", count_replicas(roster));
    end(&fields);
}

void sentinel_tell_masters(struct session *session, const struct roster *roster)
{
    reply_array(&session->reply, roster->leader == NULL ? 0 : 1);
    if (roster->leader != NULL) {
        sentinel_tell_master(session, roster);
    }
}

static void tell_replica(struct session *session, const struct roster *roster,
                         const struct roster_node *node)
{
    char name[LIMIT_ADDRESS_BYTES + 8];
    const struct roster_node *leader = roster->leader;
    struct fields fields = begin(session);
    address_write(&node->redis, name);
    put_node(&fields, node, name, &node->redis,
             node->serves ? "slave" : "s_down,slave,disconnected");
    put_role(&fields, node, "slave");
    put_number(&fields, "master-link-down-time", 0);
    put(&fields, "master-link-status", node->serves && leader != NULL ? "ok" : "err");
    put(&fields, "master-host", leader == NULL ? "?" : leader->redis.host);
    put_number(&fields, "master-port", leader == NULL ? 0 : leader->redis.port);
    /* In Redis, 0 marks a replica that is never promoted. */
    put_number(&fields, "slave-priority", node->member->role == RAFT_LEARNER ? 0 : 100);
    put_number(&fields, "slave-repl-offset", node->match_index);
    put_number(&fields, "replica-announced", 1);
    end(&fields);
}

void sentinel_tell_replicas(struct session *session, const struct roster *roster)
{
    reply_array(&session->reply, count_replicas(roster));
    for (uint32_t i = 0; i < roster->count; i++) {
        if (is_replica(roster, &roster->nodes[i])) {
            tell_replica(session, roster, &roster->nodes[i]);
        }
    }
}

void sentinel_tell_sentinels(struct session *session, const struct roster *roster)
{
    reply_array(&session->reply, count_sentinels(roster));
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_node *node = &roster->nodes[i];
        if (!is_other_sentinel(node)) {
            continue;
        }
        struct fields fields = begin(session);
        put_node(&fields, node, node->id, &node->sentinel,
                 node->serves ? "sentinel" : "s_down,sentinel,disconnected");
        put_number(&fields, "last-hello-message", node->silent_ms);
        put(&fields, "voted-leader", "?");
        put_number(&fields, "voted-leader-epoch", 0);
        end(&fields);
    }
}

void sentinel_write_info(const struct session *session, const struct roster *roster,
                         struct buf *out)
{
    const struct roster_node *leader = roster->leader;
    char address[LIMIT_ADDRESS_BYTES + 8] = "";
    if (leader != NULL) {
        address_write(&leader->redis, address);
    }
    bool is_partial = sentinel_is_partial(session->executor);
    buf_append_format(out,
                      "\r\n# Sentinel\r\nsentinel_masters:%d\r\nsentinel_tilt:0\r\n"
                      "sentinel_tilt_since_seconds:-1\r\nsentinel_running_scripts:0\r\n"
                      "sentinel_scripts_queue_length:0\r\nsentinel_simulate_failure_flags:0"
                      "\r\n",
                      !is_partial);
    if (is_partial) {
        return;
    }
    buf_append_format(out, "master0:name=%s,status=%s,address=%s,slaves=%u,sentinels=%u\r\n",
                      session->executor->sentinel->name, leader == NULL ? "odown" : "ok", address,
                      count_replicas(roster), count_sentinels(roster) + 1);
}
