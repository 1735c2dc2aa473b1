/* sim_tenant.c -- see sim_tenant.h. */
#include "sim/sim_tenant.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/min_max.h"
#include "sim/sim_route.h"

/* Tags. That of a push is PUSH plus the number of its job. */
enum { USE_LOCK, WRITE_TOKEN, READ_TOKEN, POP, PUSH };
enum { PACE_MS = 100 };

static void take_job(struct sim_tenancy *shared, struct lab *lab, const char *name)
{
    uint64_t job = strtoull(name + strlen("job"), NULL, 10);
    if (job >= shared->jobs_count || shared->jobs[job].is_refused || shared->jobs[job].is_taken) {
        lab_fail(lab, "job %" PRIu64 " comes twice, or was never pushed", job);
    } else {
        shared->jobs[job].is_taken = true;
    }
}

static void take_token(struct sim_tenant *tenant, bool is_of_write, uint64_t token)
{
    struct sim_tenancy *shared = tenant->shared;
    if (token < tenant->least_token) {
        lab_fail(&tenant->line.sim->lab, "a %s has the fencing token %" PRIu64 ", below %" PRIu64,
                 is_of_write ? "write" : "read", token, tenant->least_token);
    }
    shared->tokens_count++;
    shared->seen_token = max_u64(shared->seen_token, token);
    shared->written_token = max_u64(shared->written_token, is_of_write ? token : 0);
}

static void on_reply(struct sim_line *line, uint32_t tag, struct slice reply)
{
    struct sim_tenant *tenant = line->context;
    struct sim_tenancy *shared = tenant->shared;
    bool is_error = reply.bytes[0] == '-';
    bool is_unknown = is_error && sim_line_take_error(line, reply);
    char text[64];
    (void)snprintf(text, sizeof(text), "%.*s", (int)reply.size, (const char *)reply.bytes);
    if (tag == USE_LOCK) {
        tenant->is_served = !is_error;
    } else if (tag >= PUSH) {
        shared->jobs[tag - PUSH].is_pushed = !is_error;
        shared->jobs[tag - PUSH].is_refused = is_error && !is_unknown;
    } else if (tag == POP && sim_line_begins(reply, "*2\r\n")) {
        take_job(shared, &line->sim->lab, strstr(text, "job"));
        shared->pops++;
    } else if (tag == POP) {
        shared->unknown_pops += is_unknown;
    } else if (tenant->is_served && !is_error) {
        take_token(tenant, tag == WRITE_TOKEN, strtoull(text + 1, NULL, 10));
    }
}

static void on_lost(struct sim_line *line, uint32_t tag, bool was_taken)
{
    const struct sim_tenant *tenant = line->context;
    tenant->shared->unknown_pops += tag == POP && was_taken;
}

void sim_tenant_init(struct sim_tenant *tenant, struct sim *sim, struct sim_tenancy *shared)
{
    static const struct sim_line_hooks hooks = {on_reply, on_lost};
    *tenant = (struct sim_tenant){
        .line = {.sim = sim, .name = "tenant", .hooks = &hooks, .context = tenant},
        .shared = shared};
}

void sim_tenant_act(struct sim_tenant *tenant)
{
    struct sim_line *line = &tenant->line;
    struct sim_tenancy *shared = tenant->shared;
    const char *tag = sim_route_tag(line->sim, shared->tag);
    if (line->sim->lab.now_ms < tenant->next_ms || line->commands_count > 0 ||
        !sim_line_follow(line)) {
        return;
    }
    tenant->next_ms = line->sim->lab.now_ms + 1 + prng_below(&line->sim->prng, PACE_MS);
    uint64_t dice = prng_below(&line->sim->prng, 6);
    if (!sim_line_connect(line)) {
        return;
    }
    if (dice == 0) {
        sim_line_say(line, POP, "BLPOP queue%s 0.3", tag);
    } else if (dice == 1 && shared->jobs_count < SIM_JOBS_MAX) {
        uint32_t job = shared->jobs_count++;
        sim_line_say(line, PUSH + job, "RPUSH queue%s job%u", tag, job);
    } else {
        bool is_write = dice > 2;
        tenant->least_token = is_write ? shared->seen_token + 1 : shared->written_token;
        sim_line_say(line, USE_LOCK, "%s lock%s", is_write ? "INCR" : "GET", tag);
        sim_line_say(line, is_write ? WRITE_TOKEN : READ_TOKEN, "CLIENT INDEX");
    }
}

void sim_tenancy_check_end(struct sim_tenancy *shared, struct sim *sim, struct lab_node *node)
{
    struct lab_client client = {0};
    char words[64];
    (void)snprintf(words, sizeof(words), "LRANGE queue%s 0 -1", sim_route_tag(sim, shared->tag));
    lab_client_open(&client, node, NULL);
    const char *reply = sim_route_ask(&client, words, 1000);
    for (const char *at = strstr(reply, "job"); at != NULL; at = strstr(at + 1, "job")) {
        take_job(shared, &sim->lab, at);
    }
    uint32_t lost = 0;
    for (uint32_t i = 0; i < shared->jobs_count; i++) {
        lost += shared->jobs[i].is_pushed && !shared->jobs[i].is_taken;
    }
    if (reply[0] != '*' || lost > shared->unknown_pops) {
        lab_fail(&sim->lab, "%u jobs are lost after %u pops of unknown outcome; the list is %s",
                 lost, shared->unknown_pops, reply);
    }
    lab_client_deinit(&client);
}
