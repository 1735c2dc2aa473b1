/* init_steps.c -- see init_steps.h. */
#include "cli/init/init_steps.h"

#include <string.h>

#include "cli/ctl_text.h"
#include "cli/init/init_clients.h"
#include "cli/init/init_files.h"
#include "cli/init/init_standby.h"

static void put_path(const struct init_job *job, const char *name, struct buf *out)
{
    char path[PATH_MAX];
    ctl_text_shell(out, init_files_path(job->directory, name, path));
}

static void put_install(const struct init_job *job, struct buf *out)
{
    const struct init_plan *plan = &job->plan;
    bool has_ipv6 = false;
    buf_append_format(
        out,
        "\nInstall the package quorum-server on each new machine. Then run:\n\n    for host in");
    for (uint32_t i = 0; i < plan->machines_count; i++) {
        buf_append_format(out, " %s", plan->machines[i].host);
        has_ipv6 |= strchr(plan->machines[i].host, ':') != NULL;
    }
    buf_append_format(out, "; do\n        scp -r ");
    put_path(job, "machines/", out);
    buf_append_format(
        out,
        "$host %s:\n        ssh -t $host \"sudo ./$host/install.sh && rm -r ./$host\"\n    done\n",
        has_ipv6 ? "\"[$host]\"" : "$host");
}

static void put_removal(struct init_job *job, struct buf *out)
{
    const struct init_machine *removed = init_plan_find(&job->former, job->hosts[0]);
    buf_append_format(out,
                      "\nRemove the machine's nodes from the cluster, and then stop them:\n\n");
    for (uint32_t shard = 0; shard < job->plan.shards_count; shard++) {
        if (init_machine_has(removed, shard)) {
            buf_append_format(out, "    quorumctl remove %s -h %s -p %u\n", removed->id,
                              init_plan_member(&job->plan, shard, 0)->host,
                              INIT_REDIS_PORT + shard);
        }
    }
    buf_append_format(out, "    ssh -t %s \"sudo systemctl disable --now quorum-archive",
                      removed->host);
    for (uint32_t shard = 0; shard < job->plan.shards_count; shard++) {
        if (init_machine_has(removed, shard)) {
            buf_append_format(out, " quorum@%u", shard);
        }
    }
    buf_append_format(out, "\"\n    rm -r ");
    put_path(job, "machines/", out);
    buf_append_format(out, "%s\n", removed->host);
}

static void put_profile(const struct init_job *job, struct buf *out)
{
    buf_append_format(out, "    export QUORUMCTL_PROFILE=%s",
                      job->directory[0] == '/' ? "" : "\"$PWD\"/");
    put_path(job, "profile", out);
}

/* The commands name the shard by an address, because a restore closes gaps in the numbers. */
static void put_shard_removal(const struct init_job *job, struct buf *out)
{
    const uint32_t shard = job->removed_shard;
    buf_append_format(out, "\nMove the shard's keys away and remove it, unless you have done so. "
                           "Then stop its nodes:\n\n");
    put_profile(job, out);
    for (int is_drained = 0; is_drained < 2; is_drained++) {
        buf_append_format(out, "\n    quorumctl shard %s '", is_drained ? "remove" : "drain");
        init_machine_put_address(init_plan_member(&job->former, shard, 0), INIT_RAFT_PORT + shard,
                                 out);
        buf_append_format(out, "' &&");
    }
    buf_append_format(out, "\n    for host in");
    for (uint32_t i = 0; i < init_plan_count_members(&job->former, shard); i++) {
        buf_append_format(out, " %s", init_plan_member(&job->former, shard, i)->host);
    }
    buf_append_format(out, "; do\n        scp ");
    put_path(job, "retire-shard.sh", out);
    buf_append_format(out,
                      " \"[$host]:\"\n        ssh -t $host \"sudo ./retire-shard.sh %u && "
                      "rm retire-shard.sh\"\n    done\n\nContinue only if that has succeeded.",
                      shard);
}

/* A new node adds itself, but one that was removed earlier waits for this. */
static void put_additions(struct init_job *job, struct buf *out)
{
    for (uint32_t i = 0; i < job->plan.machines_count; i++) {
        const struct init_machine *machine = &job->plan.machines[i];
        const struct init_machine *former =
            init_plan_find(&job->former, slice_of_string(machine->host));
        for (uint32_t shard = 0; shard < job->plan.shards_count; shard++) {
            if (init_machine_has(machine, shard) &&
                (former == NULL || !init_machine_has(former, shard))) {
                buf_append_format(out, "\n    quorumctl add %s '", machine->id);
                init_machine_put_address(machine, INIT_RAFT_PORT + shard, out);
                buf_append_format(out, "' -h %s -p %u%s",
                                  init_plan_member(&job->former, shard, 0)->host,
                                  INIT_REDIS_PORT + shard, machine->is_standby ? " --learner" : "");
            }
        }
    }
}

static void put_restarts(const struct init_plan *plan, struct buf *out)
{
    buf_append_format(out,
                      "\nCluster mode changes when a node restarts. First give applications the "
                      "addresses below. Then run:\n\n    for node in");
    for (uint32_t shard = 0; shard < plan->shards_count; shard++) {
        for (uint32_t i = 0; i < init_plan_count_members(plan, shard); i++) {
            buf_append_format(out, " %s/%u", init_plan_member(plan, shard, i)->host, shard);
        }
    }
    buf_append_format(
        out,
        "; do\n        ssh -t ${node%%/*} sudo systemctl restart quorum@${node#*/} || break\n"
        "        until quorumctl ping --ready -h ${node%%/*} -p $((%d + ${node#*/})); do sleep 1; "
        "done\n"
        "    done\n",
        INIT_REDIS_PORT);
}

/* Returns a zone whose loss would leave the shard without a majority, or NULL. */
static const char *find_crowded_zone(const struct init_plan *plan, uint32_t shard)
{
    const uint32_t count = init_plan_count_voters(plan, shard);
    for (uint32_t i = 0; i < count && count > 1; i++) {
        const char *zone = init_plan_member(plan, shard, i)->zone;
        uint32_t same = 0;
        for (uint32_t other = 0; other < count; other++) {
            same += strcmp(init_plan_member(plan, shard, other)->zone, zone) == 0;
        }
        if (zone[0] != '\0' && 2 * same >= count) {
            return zone;
        }
    }
    return NULL;
}

static void put_notes(const struct init_job *job, struct buf *out)
{
    const struct init_plan *plan = &job->plan;
    for (uint32_t shard = 0; shard < plan->shards_count; shard++) {
        const uint32_t count = init_plan_count_voters(plan, shard);
        if (count > 0 && count < 3) {
            buf_append_format(
                out, "Note: a shard on %u machine%s tolerates no failure. Three tolerate one.\n",
                count, count == 1 ? "" : "s");
            break;
        }
    }
    for (uint32_t shard = 0; shard < plan->shards_count; shard++) {
        const char *zone = find_crowded_zone(plan, shard);
        if (zone != NULL) {
            buf_append_format(
                out, "Note: the loss of zone %s stops shard %u. Use three or more zones evenly.\n",
                zone, shard);
            break;
        }
    }
    if (plan->archive[0] == '\0') {
        buf_append_format(out,
                          "Note: the cluster has no backups. Add them with --archive LOCATION.\n");
    } else if (plan->archive[0] != '/') {
        buf_append_format(out, job->secrets.aws.has_credentials
                                   ? "The archivers use the AWS settings in secrets/aws.env.\n"
                                   : "Note: the archivers have no AWS keys. In secrets/aws.env, "
                                     "set AWS_ACCESS_KEY_ID and\n"
                                     "AWS_SECRET_ACCESS_KEY, or AWS_EC2_METADATA_DISABLED=false "
                                     "for the machines' role.\n"
                                     "Then run quorumctl init again.\n");
    }
}

void init_steps_print(struct init_job *job)
{
    const struct init_plan *plan = &job->plan;
    const uint32_t shards_count = init_plan_count_shards(plan);
    struct buf out = {0};
    buf_append_format(&out, "Wrote %s: %u machine%s, %u shard%s.\n", job->directory,
                      plan->machines_count, plan->machines_count == 1 ? "" : "s", shards_count,
                      shards_count == 1 ? "" : "s");
    if (job->is_new) {
        buf_append_format(
            &out, "Keep a copy in a safe place. It has all secrets, and the key of the archive.\n");
    }
    put_notes(job, &out);
    init_standby_put_note(plan, &out);
    if (job->action == INIT_SWITCH_OVER) {
        init_standby_put_switch(plan, &out);
    }
    if (job->action == INIT_REMOVE_MACHINE) {
        put_removal(job, &out);
    } else if (job->action == INIT_REMOVE_SHARD) {
        put_shard_removal(job, &out);
    }
    init_change_put_first_steps(&job->change, &job->secrets, &out);
    put_install(job, &out);
    put_profile(job, &out);
    if (shards_count > 1 && (job->action == INIT_CREATE || job->action == INIT_ADD_SHARD)) {
        buf_append_format(&out, "\n    quorumctl rebalance --wait-for-shards %u", shards_count);
    } else if (job->action == INIT_ADD_MACHINE || job->action == INIT_ADD_STANDBY) {
        put_additions(job, &out);
    }
    buf_append_format(&out, "%s\n    quorumctl doctor\n",
                      job->has_moved_archive ? "\n    quorumctl backup --forget" : "");
    if (!job->is_new && plan->has_cluster_clients != job->former.has_cluster_clients) {
        put_restarts(plan, &out);
    }
    if (job->change.kind == INIT_NO_CHANGE) {
        init_clients_put_urls(plan, &out);
    }
    init_change_put_last_steps(&job->change, &job->secrets, &out);
    if (job->action == INIT_FAIL_OVER) {
        buf_append_format(
            &out, "\nThe nodes have no leader until you recover them. See docs/standby.md.\n");
    }
    ctl_text_flush(&out);
    buf_deinit(&out);
}
