/* init_clients.c -- see init_clients.h. */
#include "cli/init/init_clients.h"

#include <stdio.h>
#include <string.h>

#include "kv/keyspace/keyspace_limits.h"

/* The load balancer always uses plain-port, so that cluster mode can be turned on behind it. */
void init_clients_put_options(const struct init_plan *plan, uint32_t shard, struct buf *out)
{
    if (plan->has_cluster_clients || plan->balancer[0] != '\0') {
        buf_append_format(out, "plain-port %u\n", INIT_PLAIN_PORT + shard);
    }
    if (plan->has_cluster_clients) {
        buf_append_format(out, "cluster-enabled yes\n");
    }
    if (plan->redis_compat != REDIS_COMPAT_7_0) {
        buf_append_format(out, "redis-compat %s\n", redis_compat_names[plan->redis_compat]);
    }
    if (plan->has_sentinel_clients) {
        buf_append_format(out, "sentinel-port %d\n", INIT_SENTINEL_PORT);
    }
}

/* The HTTPS servers track the checks of the Redis servers. */
static void put_servers(const struct init_plan *plan, uint32_t port, struct buf *out)
{
    for (uint32_t shard = 0; shard < plan->shards_count; shard++) {
        for (uint32_t i = 0; i < init_plan_count_members(plan, shard); i++) {
            const struct init_machine *machine = init_plan_member(plan, shard, i);
            buf_append_format(out, "    server %s-%u ", machine->id, shard);
            init_machine_put_address(machine, port + shard, out);
            buf_append_format(out, "%s", machine->is_standby ? " backup" : "");
            if (port == INIT_HTTPS_PORT) {
                buf_append_format(out, " track redis/%s-%u\n", machine->id, shard);
            } else {
                buf_append_format(out, " check port %u\n", INIT_HEALTH_PORT + shard);
            }
        }
    }
}

void init_clients_put_haproxy(const struct init_plan *plan, struct buf *out)
{
    buf_append_format(
        out,
        "global\n    user haproxy\n    group haproxy\n    log /dev/log local0 notice\n\n"
        "defaults\n    mode tcp\n    log global\n"
        "    # With leastconn, all retries would go to the nodes of a machine that just failed.\n"
        "    balance roundrobin\n    retries 15\n"
        "    option redispatch 1\n    option allbackups\n    timeout connect 2s\n"
        "    # Subscribers and blocked clients may be silent for a long time.\n"
        "    timeout client 24d\n    timeout server 24d\n    option tcpka\n"
        "    # A frozen machine does not close its connections, so HAProxy does.\n"
        "    default-server inter 1s fall 3 rise 1 on-marked-down shutdown-sessions"
        " init-addr libc,none\n\n"
        "listen redis\n    bind :::%d v4v6\n"
        "    # Clients must still reach nodes with full disks, to delete keys.\n"
        "    option httpchk GET /readyz?exclude=disk\n",
        INIT_REDIS_PORT);
    put_servers(plan, INIT_PLAIN_PORT, out);
    buf_append_format(out, "\nlisten https\n    bind :::%d v4v6\n", INIT_HTTPS_PORT);
    put_servers(plan, INIT_HTTPS_PORT, out);
}

static void put_seeds(const struct init_plan *plan, const char *label, uint32_t port,
                      struct buf *out)
{
    buf_append_format(out, "\n  %-14s", label);
    for (uint32_t i = 0; i < init_plan_count_members(plan, 0); i++) {
        buf_append_byte(out, ' ');
        init_machine_put_address(init_plan_member(plan, 0, i), port, out);
    }
}

void init_clients_put_urls(const struct init_plan *plan, struct buf *out)
{
    const bool has_balancer = plan->balancer[0] != '\0';
    struct init_machine entry = *init_plan_member(plan, 0, 0);
    if (has_balancer) {
        (void)snprintf(entry.host, sizeof(entry.host), "%.*s", (int)strcspn(plan->balancer, ","),
                       plan->balancer);
    }
    buf_append_format(out, "\nApplications use TLS, trust ca.crt, and log in as app with "
                           "secrets/app-password:\n\n  Redis          rediss://app:PASSWORD@");
    init_machine_put_address(
        &entry, plan->has_cluster_clients && !has_balancer ? INIT_PLAIN_PORT : INIT_REDIS_PORT,
        out);
    buf_append_format(out, "\n  HTTP           https://app:PASSWORD@");
    init_machine_put_address(&entry, INIT_HTTPS_PORT, out);
    if (plan->has_cluster_clients) {
        put_seeds(plan, "Redis Cluster", INIT_REDIS_PORT, out);
    }
    if (plan->has_sentinel_clients) {
        put_seeds(plan, "Sentinel", INIT_SENTINEL_PORT, out);
        buf_append_format(out, " (master name: mymaster)");
    }
    buf_append_format(out, "\n\n%s See docs/production.md.\n",
                      has_balancer ? "Keep the load balancer up to date with haproxy/haproxy.cfg."
                                   : "Both URLs depend on one machine, unless you add "
                                     "--load-balancer.");
}
