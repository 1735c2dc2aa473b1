/* ctl_init.c -- quorumctl init: changes a deployment's plan, and writes its files. */
#include <dirent.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/number.h"
#include "base/slot_set.h"
#include "cli/ctl_commands.h"
#include "cli/ctl_text.h"
#include "cli/init/init_change.h"
#include "cli/init/init_files.h"
#include "cli/init/init_folders.h"
#include "cli/init/init_rebuild.h"
#include "cli/init/init_standby.h"
#include "cli/init/init_steps.h"

#define PLAN "plan"

/* ---- The command line ---- */

static void read_arguments(struct init_job *job)
{
    static const char *const words[] = {
        [INIT_ADD_MACHINE] = "add-machine", [INIT_REMOVE_MACHINE] = "remove-machine",
        [INIT_ADD_SHARD] = "add-shard",     [INIT_REMOVE_SHARD] = "remove-shard",
        [INIT_ADD_STANDBY] = "add-standby", [INIT_FAIL_OVER] = "fail-over",
        [INIT_SWITCH_OVER] = "switch-over", [INIT_RENEW] = "renew"};
    const struct ctl_options *options = job->options;
    if (options->arguments_count == 0 || job->change.kind != INIT_NO_CHANGE) {
        job->action = INIT_REWRITE;
        return;
    }
    job->action = INIT_CREATE;
    for (enum init_action i = INIT_ADD_MACHINE; i <= INIT_RENEW; i++) {
        job->action = strcmp(options->arguments[0], words[i]) == 0 ? i : job->action;
    }
    for (int i = job->action != INIT_CREATE; i < options->arguments_count; i++) {
        for (struct slice list = slice_of_string(options->arguments[i]);
             list.size > 0 && job->hosts_count < INIT_MACHINES_MAX;) {
            job->hosts[job->hosts_count++] = slice_take_item(&list);
        }
    }
}

static const char *blame(struct init_job *job, struct slice host, const char *problem)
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
static const char *place(struct init_job *job, uint64_t shards)
{
    struct slice zones = slice_of_string(job->options->zones);
    const bool has_zones = zones.size > 0;
    for (uint32_t i = 0; i < job->hosts_count; i++) {
        const struct slice zone = slice_take_item(&zones);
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

static const char *add_shards(struct init_job *job)
{
    struct init_plan *plan = &job->plan;
    const uint64_t count = job->options->shards == 0 ? 1 : job->options->shards;
    if (count > LIMIT_SHARDS - init_plan_count_shards(plan)) {
        return "a cluster may have 64 shards at most";
    }
    uint64_t shards = 0;
    for (uint64_t i = 0; i < count; i++) { /* The cluster also takes the lowest free numbers. */
        const uint64_t unused = init_plan_removed_shards(plan) & ~shards;
        shards |= unused != 0 ? unused & -unused : UINT64_C(1) << plan->shards_count++;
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
static const char *compare(struct init_job *job)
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

static const char *add_machines(struct init_job *job)
{
    const struct init_plan *plan = &job->plan;
    const uint64_t all = first_shards(plan->shards_count) & ~init_plan_removed_shards(plan);
    struct slot_set numbers = {{0}};
    struct slot_range beyond;
    const uint32_t known = plan->machines_count;
    const char *problem = job->action == INIT_ADD_STANDBY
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

static const char *remove_machine(struct init_job *job)
{
    if (job->hosts_count != 1) {
        return "remove-machine takes one host";
    }
    struct init_machine *machine = init_plan_find(&job->plan, job->hosts[0]);
    if (machine == NULL) {
        return blame(job, job->hosts[0],
                     "the deployment has no such machine; its file 'plan' lists them");
    }
    init_plan_remove(&job->plan, machine);
    return init_plan_count_shards(&job->plan) == init_plan_count_shards(&job->former)
               ? NULL
               : "a shard would have no machine; add another one first";
}

static const char *remove_shard(struct init_job *job)
{
    uint64_t shard;
    if (job->hosts_count != 1 || !number_parse_uint64(job->hosts[0], &shard) ||
        shard >= job->plan.shards_count ||
        init_plan_count_members(&job->plan, (uint32_t)shard) == 0) {
        return "remove-shard takes the number of one of the deployment's shards";
    }
    if (shard == 0) {
        return "shard 0 keeps the cluster's catalog, and cannot be removed";
    }
    job->removed_shard = (uint32_t)shard;
    init_plan_remove_shard(&job->plan, job->removed_shard);
    return NULL;
}

static const char *act(struct init_job *job)
{
    const struct ctl_options *options = job->options;
    const bool makes_shards = job->action == INIT_CREATE || job->action == INIT_ADD_SHARD;
    const bool adds_machines = job->action == INIT_ADD_MACHINE || job->action == INIT_ADD_STANDBY;
    if ((options->shards != 0 && !makes_shards) || (options->new_shard != NULL && !adds_machines) ||
        (options->zones[0] != '\0' && !makes_shards && !adds_machines)) {
        return "--shards COUNT goes with new shards, --shard LIST with add-machine, and --zones "
               "with either";
    }
    switch (job->action) {
    case INIT_CREATE:
        return job->is_new ? add_shards(job) : compare(job);
    case INIT_ADD_MACHINE:
    case INIT_ADD_STANDBY:
        return add_machines(job);
    case INIT_FAIL_OVER:
    case INIT_SWITCH_OVER:
        return job->hosts_count > 0
                   ? "this action takes no hosts: it promotes all standby machines"
                   : init_standby_promote(&job->plan, job->action == INIT_FAIL_OVER);
    case INIT_REMOVE_MACHINE:
        return remove_machine(job);
    case INIT_ADD_SHARD:
        return add_shards(job);
    case INIT_REMOVE_SHARD:
        return remove_shard(job);
    case INIT_RENEW:
    case INIT_REWRITE:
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

static const char *change(struct init_job *job)
{
    const struct ctl_options *options = job->options;
    if (job->is_new && job->action != INIT_CREATE) {
        return "there is no deployment in the directory. Name the hosts of a new one, as in "
               "'quorumctl init 10.0.0.1 10.0.0.2 10.0.0.3', or give its directory with --to DIR";
    }
    if (job->action == INIT_CREATE && is_mistyped_action(options->arguments[0])) {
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
    if (problem == NULL && options->redis_compat != NULL) {
        problem = init_plan_set_redis_compat(&job->plan, slice_of_string(options->redis_compat));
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

static bool read_plan(struct init_job *job)
{
    char path[PATH_MAX];
    struct buf text = {0};
    job->is_new = !init_files_exist(job->directory, PLAN);
    if (job->is_new && job->action == INIT_CREATE && !is_free(job->directory)) {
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
static bool write_all(struct init_job *job)
{
    const struct init_plan *plan = &job->plan;
    struct buf text = {0};
    bool is_done = init_secrets_load(job->directory, plan, job->is_new, &job->secrets) &&
                   init_change_run(&job->change, plan, job->action == INIT_RENEW) &&
                   init_secrets_publish(job->directory, &job->secrets);
    /* Ordinary runs in an old copy of the directory must not overtake a change of secrets. */
    enum { SECRETS_STEP = 1000000 };
    const bool keeps_secrets =
        job->change.kind == INIT_NO_CHANGE || job->change.kind == INIT_REBUILD;
    job->plan.revision += keeps_secrets ? 1 : SECRETS_STEP;
    init_plan_write(plan, &text);
    is_done = is_done && init_folders_write(job->directory, plan, &job->secrets) &&
              init_rebuild_prepare(job->directory, plan) &&
              init_files_write(job->directory, PLAN, buf_slice(&text));
    buf_deinit(&text);
    return is_done;
}

static enum ctl_exit run(const struct ctl_options *options)
{
    struct init_job *job = mem_alloc_zeroed(1, sizeof(*job));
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
            init_steps_print(job);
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
             "                      [--clients LIST] [--redis-compat VERSION] [--to DIR]\n"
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
            "                      (port 26379; one shard), cluster (Redis Cluster; other\n"
            "                      clients then use the ports 7379+N)\n"
            "  --redis-compat VERSION\n"
            "                      the results that a new cluster follows: 7.0 (default),\n"
            "                      7.4 (also for Valkey) or 8. Later, use CONFIG SET\n"
            "  --to DIR            the deployment's directory; default: deployment\n\n"
            "Later runs change the deployment in DIR, and also take --memory, --archive,\n"
            "--load-balancer and --clients. Afterwards, install the folders again.\n\n"
            "  add-machine     adds a node on each host to all shards, or to those of --shard\n"
            "  add-shard       adds shards on these hosts, or on those of shard 0\n"
            "  add-standby     adds machines whose nodes are learners; see docs/standby.md\n"
            "  fail-over       drops all machines but the standby, whose nodes become voters\n"
            "  switch-over     exchanges the roles of the standby and the other machines\n"
            "  remove-machine  drops a machine, and prints how to remove its nodes\n"
            "  remove-shard    drops the shard of the services quorum@NUMBER, and prints\n"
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
               CTL_BIT(CTL_OPTION_CLIENTS) | CTL_BIT(CTL_OPTION_REDIS_COMPAT),
    .arguments_max = CTL_ARGUMENTS_MAX,
    .run = run,
};
