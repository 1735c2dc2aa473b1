/* server_service.c -- what the service manager hears of a node: that it is ready, what it is doing,
 * and that its loop turns.
 *
 * Ready is said as soon as the node's ports are open, or when all that it waits for are other
 * nodes: whoever starts the nodes of a cluster one after the other must get to the next one.
 * Whether it has a leader is in the status line, by the judgement of /readyz.
 */
#include <stdio.h>
#include <string.h>

#include "base/logger.h"
#include "replica/members/health.h"
#include "server/server_internal.h"

enum {
    /* A start may take so long between two signs of life. */
    PATIENCE_SECONDS = 60,
};

void server_service_open(struct server *server)
{
    uint32_t wanted = server->config->supervised;
    struct service_notify *notify = &server->service.notify;
    if (!service_notify_open(notify) && wanted == CONFIG_SUPERVISED_SYSTEMD) {
        logger_log(
            LOGGER_WARNING,
            "supervised is systemd, but NOTIFY_SOCKET is unset or unusable, so this node cannot "
            "report that it is ready. Set Type=notify in its unit");
    }
    if (wanted == CONFIG_SUPERVISED_NO || wanted == CONFIG_SUPERVISED_UPSTART) {
        service_notify_close(notify);
    }
}

/* ---- While it starts ---- */

void server_service_starting(struct server *server)
{
    if (server->service.second_event != NULL) {
        return; /* It is ready as far as that goes, and waits for others. */
    }
    (void)service_notify_send(
        &server->service.notify, "EXTEND_TIMEOUT_USEC=%d000000\nSTATUS=not ready: %s",
        PATIENCE_SECONDS,
        server->starting.lacks_space ? "waiting for free disk space" : "reading its data");
}

/* ---- From then on ---- */

static void describe(struct server *server, char *out, size_t size)
{
    struct replica *replica = server->loop.replica;
    struct replica_status status;
    char reasons[HEALTH_TEXT_BYTES];
    if (replica == NULL) {
        (void)snprintf(out, size, "not ready: waiting for the other nodes to report their IDs");
        return;
    }
    replica_describe_health(replica, reasons);
    replica_get_status(replica, &status);
    unsigned long long term = status.raft.term;
    if (reasons[0] != '\0') {
        (void)snprintf(out, size, "not ready: %s", reasons);
    } else if (status.raft.role == RAFT_LEADER) {
        (void)snprintf(out, size, "ready: leader of term %llu", term);
    } else {
        (void)snprintf(out, size, "ready: follows %s, term %llu", status.leader_name, term);
    }
}

/* Says what is new; what was not taken is said again the next time. */
static void tell(struct server *server)
{
    struct server_service *service = &server->service;
    char status[SERVER_STATUS_BYTES];
    describe(server, status, sizeof(status));
    if (service->is_ready_told && strcmp(status, service->status) == 0) {
        return;
    }
    if (service_notify_send(&service->notify, "%sSTATUS=%s",
                            service->is_ready_told ? "" : "READY=1\n", status)) {
        service->is_ready_told = true;
        (void)snprintf(service->status, sizeof(service->status), "%s", status);
    }
}

static void on_second(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    (void)what;
    struct server *server = context;
    loop_wake(&server->loop);
    tell(server);
}

static void on_watchdog(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    (void)what;
    struct server *server = context;
    loop_wake(&server->loop);
    (void)service_notify_send(&server->service.notify, "WATCHDOG=1");
}

static struct event *every(struct server *server, uint64_t us, event_callback_fn callback)
{
    struct event *event = event_new(server->loop.base, -1, EV_PERSIST, callback, server);
    struct timeval period = {(time_t)(us / 1000000), (suseconds_t)(us % 1000000)};
    if (event != NULL) {
        (void)event_add(event, &period);
    }
    return event;
}

void server_service_ready(struct server *server)
{
    struct server_service *service = &server->service;
    if (service->notify.descriptor < 0 || service->second_event != NULL) {
        return;
    }
    tell(server);
    service->second_event = every(server, 1000000, on_second);
    if (service->notify.watchdog_us > 0) {
        service->watchdog_event = every(server, service->notify.watchdog_us / 2, on_watchdog);
    }
}

void server_service_reload_begins(struct server *server)
{
    (void)service_notify_send(&server->service.notify, "RELOADING=1\nMONOTONIC_USEC=%llu",
                              (unsigned long long)loop_monotonic_us());
}

void server_service_reload_ended(struct server *server)
{
    server->service.is_ready_told = false;
    tell(server);
}

void server_service_stops(struct server *server)
{
    (void)service_notify_send(&server->service.notify, "STOPPING=1");
}

void server_service_close(struct server *server)
{
    struct server_service *service = &server->service;
    if (service->second_event != NULL) {
        event_free(service->second_event);
        service->second_event = NULL;
    }
    if (service->watchdog_event != NULL) {
        event_free(service->watchdog_event);
        service->watchdog_event = NULL;
    }
    service_notify_close(&service->notify);
}
