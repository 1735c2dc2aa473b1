/* ctl_init.c -- quorumctl init: changes a deployment's plan, and prints the steps that remain. */
#include <dirent.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/number.h"
#include "base/slot_set.h"
#include "cli/ctl_commands.h"
#include "cli/ctl_text.h"
#include "cli/init/init_change.h"
#include "cli/init/init_clients.h"
#include "cli/init/init_files.h"
#include "cli/init/init_folders.h"
#include "cli/init/init_rebuild.h"
#include "cli/init/init_standby.h"

#define PLAN "plan"

enum action {
    CREATE,
    ADD_MACHINE,
    REMOVE_MACHINE,
    ADD_SHARD,
    REMOVE_SHARD,
    ADD_STANDBY,
    FAIL_OVER,
    SWITCH_OVER,
    RENEW,
    REWRITE
};

struct job {
    const struct ctl_options *options;
    const char *directory;
    enum action action;
    bool is_new;
    bool has_moved_archive;
    struct slice hosts[INIT_MACHINES_MAX];
    uint32_t hosts_count;
    struct init_plan plan;
    struct init_plan former; /* before this command */
    struct init_machine removed;
    uint32_t removed_shard;
    struct init_secrets secrets;
    struct init_change change;
    char error[CTL_ERROR_BYTES];
};

/* ---- The command line ---- */

static void read_arguments(struct job *job)
{
    static const char *const words[] = {
        [ADD_MACHINE] = "add-machine", [REMOVE_MACHINE] = "remove-machine",
        [ADD_SHARD] = "add-shard",     [REMOVE_SHARD] = "remove-shard",
        [ADD_STANDBY] = "add-standby", [FAIL_OVER] = "fail-over",
        [SWITCH_OVER] = "switch-over", [RENEW] = "renew"};
    const struct ctl_options *options = job->options;
    if (options->arguments_count == 0 || job->change.kind != INIT_NO_CHANGE) {
        job->action = REWRITE;
        return;
    }
    job->action = CREATE;
    for (enum action i = ADD_MACHINE; i <= RENEW; i++) {
        job->action = strcmp(options->arguments[0], words[i]) == 0 ? i : job->action;
    }
    for (int i = job->action != CREATE; i < options->arguments_count; i++) {
        for (struct slice list = slice_of_string(options->arguments[i]);
             list.size > 0 && job->hosts_count < INIT_MACHINES_MAX;) {
            job->hosts[job->hosts_count++] = init_take_item(&list);
        }
    }
}

static const char *blame(struct job *job, struct slice host, const char *problem)
{
    enum { SHOWN_BYTES = 64 };
    (void)snprintf(job->error, sizeof(job->error), "'%.*s': %s",
                   (int)(host.size < SHOWN_BYTES ? host.size : SHOWN_BYTES),
                   (const char *)host.bytes, problem);
    return job->error;
}

/* ---- Changing the plan: each function returns NULL, or what is wrong ---- */

static uint64_t first_shards(uint64_t count)
{
    return count >= LIMIT_SHARDS ? UINT64_MAX : (UINT64_C(1) << count) - 1;
}

/* Gives each host its zone, and a node of these shards. */
static const char *place(struct job *job, uint64_t shards)
{
    struct slice zones = slice_of_string(job->options->zones);
    const bool has_zones = zones.size > 0;
    for (uint32_t i = 0; i < job->hosts_count; i++) {
        const struct slice zone = init_take_item(&zones);
        struct init_machine *machine;
        if (has_zones && (zone.size == 0 || (i + 1 == job->hosts_count && zones.size > 0))) {
            return "--zones needs one zone for each host, in the same order";
        }
        const char *problem = init_plan_add(&job->plan, job->hosts[i], zone, &machine);
        if (problem != NULL || (shards != 0 && (machine->shards & shards) == shards)) {
            return blame(job, job->hosts[i],
                         problem != NULL ? problem
                                         : "it is listed twice, or has these shards already");
        }
        machine->shards |= shards;
    }
    return job->hosts_count > 0 ? NULL : "name one or more hosts";
}

static const char *add_shards(struct job *job)
{
    struct init_plan *plan = &job->plan;
    const uint64_t count = job->options->shards == 0 ? 1 : job->options->shards;
    if (count > LIMIT_SHARDS - init_plan_count_shards(plan)) {
        return "a cluster may have 64 shards at most";
    }
    uint64_t shards = 0;
    for (uint64_t i = 0; i < count; i++) { /* The cluster also takes the lowest free numbers. */
        shards |= plan->removed_shards != 0 ? plan->removed_shards & -plan->removed_shards
                                            : UINT64_C(1) << plan->shards_count++;
        plan->removed_shards &= ~shards;
    }
    if (job->hosts_count == 0 && !job->is_new) {
        for (; job->hosts_count < init_plan_count_members(plan, 0); job->hosts_count++) {
            job->hosts[job->hosts_count] =
                slice_of_string(init_plan_member(plan, 0, job->hosts_count)->host);
        }
    }
    return place(job, shards);
}

/* The same command may be run again, as after a failure. */
static const char *compare(struct job *job)
{
    struct init_plan *plan = &job->plan;
    bool is_same =
        job->hosts_count == plan->machines_count &&
        (job->options->shards == 0 || job->options->shards == init_plan_count_shards(plan));
    for (uint32_t i = 0; i < job->hosts_count; i++) {
        is_same &= init_plan_find(plan, job->hosts[i]) == &plan->machines[i];
    }
    if (!is_same) {
        return "the directory has a deployment with other hosts or shards. Change it with "
               "add-machine, remove-machine or add-shard, or write a new one with --to DIR";
    }
    return place(job, 0);
}

static const char *add_machines(struct job *job)
{
    const struct init_plan *plan = &job->plan;
    const uint64_t all = first_shards(plan->shards_count) & ~plan->removed_shards;
    struct slot_set numbers = {{0}};
    struct slot_range beyond;
    const uint32_t known = plan->machines_count;
    const char *problem = job->action == ADD_STANDBY
                              ? init_standby_add(&job->plan, job->hosts, job->hosts_count)
                              : NULL;
    if (problem != NULL) {
        return problem;
    }
    if (job->options->new_shard != NULL) {
        return slot_set_parse(slice_of_string(job->options->new_shard), &numbers) &&
                       !slot_set_next_range(&numbers, plan->shards_count, &beyond) &&
                       (numbers.words[0] & ~all) == 0
                   ? place(job, numbers.words[0])
                   : "--shard takes the numbers of existing shards, such as 0,2";
    }
    for (uint32_t i = 0; i < known; i++) {
        if (plan->machines[i].shards != all) {
            return "the shards run on different machines, so name those to join with --shard LIST";
        }
    }
    return place(job, all);
}

static const char *remove_machine(struct job *job)
{
    if (job->hosts_count != 1) {
        return "remove-machine takes one host";
    }
    struct init_machine *machine = init_plan_find(&job->plan, job->hosts[0]);
    if (machine == NULL) {
        return blame(job, job->hosts[0],
                     "the deployment has no such machine; its file 'plan' lists them");
    }
    job->removed = *machine;
    init_plan_remove(&job->plan, machine);
    return NULL;
}

static const char *remove_shard(struct job *job)
{
    uint64_t shard;
    if (job->hosts_count != 1 || !number_parse_uint64(job->hosts[0], &shard) ||
        shard >= job->plan.shards_count || (job->plan.removed_shards >> shard & 1) != 0) {
        return "remove-shard takes the number of one of the deployment's shards";
    }
    if (shard == 0) {
        return "shard 0 keeps the cluster's catalog, and cannot be removed";
    }
    job->removed_shard = (uint32_t)shard;
    init_plan_remove_shard(&job->plan, job->removed_shard);
    return NULL;
}

static const char *act(struct job *job)
{
    const struct ctl_options *options = job->options;
    const bool makes_shards = job->action == CREATE || job->action == ADD_SHARD;
    const bool adds_machines = job->action == ADD_MACHINE || job->action == ADD_STANDBY;
    if ((options->shards != 0 && !makes_shards) || (options->new_shard != NULL && !adds_machines) ||
        (options->zones[0] != '\0' && !makes_shards && !adds_machines)) {
        return "--shards COUNT goes with new shards, --shard LIST with add-machine, and --zones "
               "with either";
    }
    switch (job->action) {
    case CREATE:
        return job->is_new ? add_shards(job) : compare(job);
    case ADD_MACHINE:
    case ADD_STANDBY:
        return add_machines(job);
    case FAIL_OVER:
    case SWITCH_OVER:
        return job->hosts_count > 0 ? "this action takes no hosts: it promotes all standby machines"
                                    : init_standby_promote(&job->plan, job->action == FAIL_OVER);
    case REMOVE_MACHINE:
        return remove_machine(job);
    case ADD_SHARD:
        return add_shards(job);
    case REMOVE_SHARD:
        return remove_shard(job);
    case RENEW:
    case REWRITE:
        break;
    }
    return job->hosts_count == 0 ? NULL : "renew takes no hosts: it renews all certificates";
}

/* Such words would be valid host names. */
static bool is_mistyped_action(const char *word)
{
    static const char *const words[] = {"help",   "status",   "add",
                                        "remove", "failover", "switchover"};
    const char *dash = strchr(word, '-');
    bool is_action = dash != NULL && (strcmp(dash, "-machine") == 0 || strcmp(dash, "-shard") == 0);
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        is_action |= strcmp(word, words[i]) == 0;
    }
    return is_action;
}

static const char *change(struct job *job)
{
    const struct ctl_options *options = job->options;
    if (job->is_new && job->action != CREATE) {
        return "there is no deployment in the directory. Name the hosts of a new one, as in "
               "'quorumctl init 10.0.0.1 10.0.0.2 10.0.0.3', or give its directory with --to DIR";
    }
    if (job->action == CREATE && is_mistyped_action(options->arguments[0])) {
        return blame(
            job, slice_of_string(options->arguments[0]),
            "the actions are add-machine, remove-machine, add-shard, remove-shard, add-standby, "
            "fail-over, switch-over and renew");
    }
    const char *problem = job->is_new ? NULL : init_plan_check(&job->plan);
    job->former = job->plan;
    if (problem == NULL && options->balancer != NULL) {
        problem = init_plan_set_balancer(&job->plan, slice_of_string(options->balancer));
    }
    if (problem == NULL && options->clients != NULL) {
        problem = init_plan_set_clients(&job->plan, slice_of_string(options->clients));
    }
    if (problem == NULL && options->memory != NULL) {
        problem = init_plan_set_memory(&job->plan, slice_of_string(options->memory));
    }
    if (problem == NULL && options->archive != NULL) {
        job->has_moved_archive =
            job->plan.archive[0] != '\0' && strcmp(job->plan.archive, options->archive) != 0;
        problem = init_plan_set_archive(&job->plan, slice_of_string(options->archive));
    }
    problem = problem != NULL ? problem : act(job);
    init_plan_sort(&job->plan);
    return problem != NULL ? problem : init_plan_check(&job->plan);
}

/* ---- What remains to be done ---- */

static void put_path(const struct job *job, const char *name, struct buf *out)
{
    char path[PATH_MAX];
    ctl_text_shell(out, init_files_path(job->directory, name, path));
}

static void put_install(const struct job *job, struct buf *out)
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

static void put_removal(const struct job *job, struct buf *out)
{
    buf_append_format(out,
                      "\nRemove the machine's nodes from the cluster, and then stop them:\n\n");
    for (uint32_t shard = 0; shard < job->plan.shards_count; shard++) {
        if (init_machine_has(&job->removed, shard)) {
            buf_append_format(out, "    quorumctl remove %s -h %s -p %u\n", job->removed.id,
                              init_plan_member(&job->plan, shard, 0)->host,
                              INIT_REDIS_PORT + shard);
        }
    }
    buf_append_format(out, "    ssh -t %s \"sudo systemctl disable --now quorum-archive",
                      job->removed.host);
    for (uint32_t shard = 0; shard < job->plan.shards_count; shard++) {
        if (init_machine_has(&job->removed, shard)) {
            buf_append_format(out, " quorum@%u", shard);
        }
    }
    buf_append_format(out, "\"\n    rm -r ");
    put_path(job, "machines/", out);
    buf_append_format(out, "%s\n", job->removed.host);
}

static void put_profile(const struct job *job, struct buf *out)
{
    buf_append_format(out, "    export QUORUMCTL_PROFILE=%s",
                      job->directory[0] == '/' ? "" : "\"$PWD\"/");
    put_path(job, "profile", out);
}

/* The commands name the shard by an address, because a restore closes gaps in the numbers. */
static void put_shard_removal(const struct job *job, struct buf *out)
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
                      "rm retire-shard.sh\"\n    done\n",
                      shard);
}

/* A new node adds itself, but one that was removed earlier waits for this. */
static void put_additions(struct job *job, struct buf *out)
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

static void put_notes(const struct job *job, struct buf *out)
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

static void print_steps(struct job *job)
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
    if (job->action == SWITCH_OVER) {
        init_standby_put_switch(plan, &out);
    }
    if (job->action == REMOVE_MACHINE) {
        put_removal(job, &out);
    } else if (job->action == REMOVE_SHARD) {
        put_shard_removal(job, &out);
    }
    init_change_put_first_steps(&job->change, &job->secrets, &out);
    put_install(job, &out);
    put_profile(job, &out);
    if (shards_count > 1 && (job->action == CREATE || job->action == ADD_SHARD)) {
        buf_append_format(&out, "\n    quorumctl rebalance --wait-for-shards %u", shards_count);
    } else if (job->action == ADD_MACHINE || job->action == ADD_STANDBY) {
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
    if (job->action == FAIL_OVER) {
        buf_append_format(
            &out, "\nThe nodes have no leader until you recover them. See docs/standby.md.\n");
    }
    ctl_text_flush(&out);
    buf_deinit(&out);
}

/* ---- The command ---- */

/* An interrupted first run has left its secrets, which are used again. */
static bool is_free(const char *directory)
{
    DIR *stream = opendir(directory);
    int count = 0;
    while (stream != NULL && readdir(stream) != NULL) {
        count++;
    }
    if (stream != NULL) {
        (void)closedir(stream);
    }
    return count <= 2 || init_files_exist(directory, "secrets/cluster-secret");
}

static bool read_plan(struct job *job)
{
    char path[PATH_MAX];
    struct buf text = {0};
    job->is_new = !init_files_exist(job->directory, PLAN);
    if (job->is_new && job->action == CREATE && !is_free(job->directory)) {
        (void)fprintf(
            stderr,
            "quorumctl: %s is not empty, and has no deployment; name a new directory with --to\n",
            job->directory);
        return false;
    }
    const bool is_read =
        job->is_new || (init_files_read(job->directory, PLAN, &text) &&
                        init_plan_parse(buf_slice(&text),
                                        init_files_path(job->directory, PLAN, path), &job->plan));
    buf_deinit(&text);
    return is_read;
}

/* The plan is last, so that a command that has failed can be run again. */
static bool write_all(struct job *job)
{
    const struct init_plan *plan = &job->plan;
    struct buf text = {0};
    bool is_done = init_secrets_load(job->directory, plan, job->is_new, &job->secrets) &&
                   init_change_run(&job->change, plan, job->action == RENEW) &&
                   init_secrets_publish(job->directory, &job->secrets);
    job->plan.revision++;
    init_plan_write(plan, &text);
    is_done = is_done && init_folders_write(job->directory, plan, &job->secrets) &&
              init_rebuild_prepare(job->directory, plan) &&
              init_files_write(job->directory, PLAN, buf_slice(&text));
    buf_deinit(&text);
    return is_done;
}

static enum ctl_exit run(const struct ctl_options *options)
{
    struct job *job = mem_alloc_zeroed(1, sizeof(*job));
    enum ctl_exit answer = CTL_FAILED;
    job->options = options;
    job->directory = options->directory != NULL ? options->directory : "deployment";
    const char *problem = init_change_parse(options, job->directory, &job->change);
    read_arguments(job);
    if (problem != NULL) {
        answer = ctl_usage("init", problem);
    } else if ((job->change.kind != INIT_REBUILD ||
                init_rebuild(job->directory, options->arguments[1])) &&
               read_plan(job)) {
        problem = change(job);
        if (problem != NULL) {
            answer = ctl_usage("init", problem);
        } else if (write_all(job)) {
            print_steps(job);
            answer = CTL_OK;
        }
    }
    init_secrets_deinit(&job->secrets);
    mem_free(job);
    return answer;
}

const struct ctl_command ctl_command_init = {
    .name = "init",
    .summary = "write the configuration, certificates and secrets of a deployment",
    .usage = "HOST... [--shards COUNT] [--zones LIST] [--memory SIZE]\n"
             "                      [--archive LOCATION] [--load-balancer LIST]\n"
             "                      [--clients LIST] [--to DIR]\n"
             "       quorumctl init add-machine HOST... [--shard LIST] [--zones LIST]\n"
             "       quorumctl init add-shard [HOST...] [--shards COUNT] [--zones LIST]\n"
             "       quorumctl init add-standby HOST... [--shard LIST] [--zones LIST]\n"
             "       quorumctl init fail-over | switch-over\n"
             "       quorumctl init remove-machine HOST\n"
             "       quorumctl init remove-shard NUMBER\n"
             "       quorumctl init change-password USER [FILE] | finish-password USER\n"
             "       quorumctl init change-ca [CHAIN [KEY]] | switch-ca | finish-ca\n"
             "       quorumctl init rebuild COPIES\n"
             "       quorumctl init [renew]",
    .help = "Writes a folder for each machine, with its configuration, certificate and\n"
            "secrets, and the script install.sh that installs them. It also writes a profile\n"
            "for quorumctl and a configuration for Prometheus, and prints the commands that\n"
            "remain. It contacts no machine, and replaces a secret only on request.\n"
            "See docs/production.md.\n\n"
            "Each HOST is a name or an IP address at which clients and the other machines\n"
            "reach it. It runs one node of each shard. Shard N listens on the ports 6379+N\n"
            "(Redis with TLS), 8443+N (HTTPS), 8001+N (health checks) and 9001+N (Raft).\n\n"
            "  --shards COUNT      the number of shards; default: 1\n"
            "  --zones LIST        the zone of each host, in the same order, such as a,b,c\n"
            "  --memory SIZE       what the nodes of one machine may use together, such as\n"
            "                      16gb; default: nine tenths of the machine's memory\n"
            "  --archive LOCATION  s3://BUCKET/PREFIX or a directory, to which the first two\n"
            "                      machines write an encrypted continuous archive. For S3,\n"
            "                      the AWS_ variables of this command are saved in\n"
            "                      secrets/aws.env, unless that file exists\n"
            "  --load-balancer LIST\n"
            "                      the names or addresses of a load balancer, or none. Adds\n"
            "                      them to the certificates, and writes haproxy/haproxy.cfg,\n"
            "                      which uses the ports 7379+N. A certificate keeps its other\n"
            "                      names until you delete the machine's node.crt\n"
            "  --clients LIST      clients that fail over by themselves, or none: sentinel\n"
            "                      (port 26379; one shard only), cluster (Redis Cluster; other\n"
            "                      clients then use the ports 7379+N)\n"
            "  --to DIR            the deployment's directory; default: deployment\n\n"
            "Later runs change the deployment in DIR, and also take --memory, --archive,\n"
            "--load-balancer and --clients. Afterwards, install the folders again.\n\n"
            "  add-machine     adds a node on each host to all shards, or to those of --shard\n"
            "  add-shard       adds shards on these hosts, or on those of shard 0\n"
            "  add-standby     adds machines whose nodes are learners; see docs/standby.md\n"
            "  fail-over       drops all machines but the standby, whose nodes become voters\n"
            "  switch-over     exchanges the roles of the standby and the other machines\n"
            "  remove-machine  drops a machine, and prints how to remove its nodes\n"
            "  remove-shard    drops the shard that the services quorum@NUMBER run, and prints\n"
            "                  how to move its keys away\n"
            "  renew           renews the machines' certificates, which last two years\n"
            "  change-password gives app, archiver, monitor or admin a random password, or\n"
            "                  that in FILE. The old one works until finish-password\n"
            "  change-ca       also trusts a new CA, or the one in the file CHAIN. switch-ca\n"
            "                  then replaces the certificates, and finish-ca drops the old CA\n"
            "  rebuild         writes a lost DIR again from copies of the machines' files\n\n"
            "Without arguments, init writes the folders again from DIR/plan and DIR/secrets.\n"
            "docs/secrets.md shows the steps for passwords, the CA and a lost DIR.\n",
    .exits = "0 success; 2 invalid command line; 4 a file cannot be read or\nwritten.",
    .options = CTL_BIT(CTL_OPTION_SHARDS) | CTL_BIT(CTL_OPTION_ZONES) | CTL_BIT(CTL_OPTION_MEMORY) |
               CTL_BIT(CTL_OPTION_ARCHIVE) | CTL_BIT(CTL_OPTION_TO_DIRECTORY) |
               CTL_BIT(CTL_OPTION_NEW_SHARD) | CTL_BIT(CTL_OPTION_LOAD_BALANCER) |
               CTL_BIT(CTL_OPTION_CLIENTS),
    .arguments_max = CTL_ARGUMENTS_MAX,
    .run = run,
};
