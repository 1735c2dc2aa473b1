/* init_folders.c -- see init_folders.h. */
#include "cli/init/init_folders.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/min_max.h"
#include "cli/ctl_profile.h"
#include "cli/init/init_clients.h"
#include "cli/init/init_files.h"

#define HERE CTL_DEPLOYMENT_DIRECTORY
#define GENERATED "# quorumctl init writes this file, and replaces it at its next run.\n"
#define SECRET(job, secret)                                                                        \
    (int)buf_size(&(job)->secrets->texts[secret]),                                                 \
        (const char *)buf_slice(&(job)->secrets->texts[secret]).bytes

__asm__(".pushsection .rodata\n"
        "init_script_begin: .incbin \"src/cli/init/install.sh\"\n"
        "init_script_end:\n"
        "init_alerts_begin: .incbin \"conf/prometheus/alerts.yml\"\n"
        "init_alerts_end: .popsection\n");
extern const uint8_t init_script_begin[], init_script_end[], init_alerts_begin[], init_alerts_end[];

enum { ARCHIVERS = 2, PREFERRED_PRIORITY = 110, NAME_BYTES = 32 };

struct job {
    const char *directory;
    const struct init_plan *plan;
    const struct init_secrets *secrets;
    char folder[INIT_HOST_BYTES + NAME_BYTES]; /* with its slash */
    struct buf text;                           /* of the next file */
    bool has_failed;
};

static void save(struct job *job, const char *name, struct slice content)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s%s", job->folder, name);
    job->has_failed = job->has_failed || !init_files_write(job->directory, path, content);
}

static void save_text(struct job *job, const char *name)
{
    save(job, name, buf_slice(&job->text));
    buf_clear(&job->text);
}

static struct slice between(const uint8_t *begin, const uint8_t *end)
{
    return slice_of(begin, (uintptr_t)end - (uintptr_t)begin);
}

/* ---- Nodes ---- */

/* Shards get their numbers in the order in which they register, so each does that through the
 * previous one. Leaders take turns over the machines. */
static void put_membership(struct job *job, const struct init_machine *machine, uint32_t shard)
{
    const struct init_plan *plan = job->plan;
    const uint32_t count = init_plan_count_voters(plan, shard);
    struct buf *out = &job->text;
    ASSERT(count > 0);
    buf_append_format(out, "id %s\ndata /var/lib/quorum/%u\n", machine->id, shard);
    if (machine->is_standby) {
        buf_append_format(out, "learner yes\nannounce-raft ");
        init_machine_put_address(machine, INIT_RAFT_PORT + shard, out);
    }
    buf_append_format(out, machine->is_standby ? "\njoin " : "peers ");
    for (uint32_t i = 0; i < count; i++) {
        const struct init_machine *member = init_plan_member(plan, shard, i);
        buf_append_format(out, "%s", i == 0 ? "" : ",");
        if (!machine->is_standby) {
            buf_append_format(out, "%s=", member->id);
        }
        init_machine_put_address(member, INIT_RAFT_PORT + shard, out);
    }
    buf_append_format(out, "\n# Machines that have lost their data must not start a new cluster.\n"
                           "bootstrap-needs-all yes\n");
    if (shard > 0) {
        uint32_t previous = shard - 1;
        while (init_plan_count_members(plan, previous) == 0) {
            previous--;
        }
        buf_append_format(out, "shard-of ");
        init_machine_put_address(init_plan_member(plan, previous, 0), INIT_RAFT_PORT + previous,
                                 out);
        buf_append_byte(out, '\n');
    }
    if (plan->shards_count > 1 && init_plan_member(plan, shard, shard % count) == machine) {
        buf_append_format(out, "leader-priority %d\n", PREFERRED_PRIORITY);
    }
    if (machine->zone[0] != '\0') {
        buf_append_format(out, "availability-zone %s\n", machine->zone);
    }
}

static void put_expectations(struct job *job, uint32_t shard)
{
    const struct init_plan *plan = job->plan;
    struct buf *out = &job->text;
    buf_append_format(out,
                      "\n# These options are in effect, except in version 0.5.0.\n"
                      "#if-supported expected-shards %u\n"
                      "#if-supported expected-archivers %u\n"
                      "#if-supported expected-members ",
                      init_plan_count_shards(plan),
                      plan->archive[0] == '\0' ? 0 : min_u32(ARCHIVERS, plan->machines_count));
    for (uint32_t i = 0; i < init_plan_count_members(plan, shard); i++) {
        const struct init_machine *member = init_plan_member(plan, shard, i);
        buf_append_format(out, "%s%s", i == 0 ? "" : ",", member->id);
        if (member->is_standby) {
            buf_append_byte(out, '=');
            init_machine_put_address(member, INIT_RAFT_PORT + shard, out);
        }
    }
    buf_append_byte(out, '\n');
}

static void write_node(struct job *job, const struct init_machine *machine, uint32_t shard)
{
    struct buf *out = &job->text;
    buf_append_format(out, GENERATED "# Put your own options into /etc/quorum/%u.conf.\n\n", shard);
    put_membership(job, machine, shard);
    put_expectations(job, shard);
    buf_append_format(
        out,
        "\nbind * -::*\nport %u\nredis 0\ntls-port %u\nhttp 0\nhttps %u\nhealth-port %u\n\n"
        "tls-cert-file " HERE "/node.crt\n"
        "tls-key-file " HERE "/node.key\n"
        "tls-ca-cert-file " HERE "/ca.crt\n"
        "# Clients log in with a password. Only nodes have a certificate.\n"
        "tls-auth-clients no\n"
        "tls-replication required\n"
        "cluster-auth required\n"
        "cluster-secret %.*s\n"
        "requirepass %.*s\n",
        INIT_RAFT_PORT + shard, INIT_REDIS_PORT + shard, INIT_HTTPS_PORT + shard,
        INIT_HEALTH_PORT + shard, SECRET(job, INIT_CLUSTER_SECRET),
        SECRET(job, INIT_ADMIN_PASSWORD));
    init_clients_put_options(job->plan, shard, out);
    if (shard == 0) {
        buf_append_format(
            out,
            "\n# The first users of the cluster. Change them with ACL SETUSER.\n"
            "user app on >%.*s ~* &* +@all -@dangerous +info +sort +sort_ro +client|list +role\n"
            "user archiver on >%.*s +info +quorum|shards +quorum|backup\n"
            "user monitor on >%.*s +ping +info\n",
            SECRET(job, INIT_APP_PASSWORD), SECRET(job, INIT_ARCHIVER_PASSWORD),
            SECRET(job, INIT_MONITOR_PASSWORD));
    }
    char name[NAME_BYTES];
    (void)snprintf(name, sizeof(name), "%u.conf", shard);
    save_text(job, name);
}

/* ---- Machines ---- */

static void put_nodes(struct job *job, const struct init_machine *machine)
{
    for (uint32_t shard = 0, count = 0; shard < job->plan->shards_count; shard++) {
        if (init_machine_has(machine, shard)) {
            buf_append_format(&job->text, "%s",
                              count % 16 != 0 ? " "
                              : count == 0    ? "nodes "
                                              : "\nnodes ");
            init_machine_put_address(machine, INIT_REDIS_PORT + shard, &job->text);
            count++;
        }
    }
    buf_append_byte(&job->text, '\n');
}

static void write_profile(struct job *job, const struct init_machine *first)
{
    buf_append_format(&job->text, GENERATED);
    put_nodes(job, first);
    for (uint32_t i = 0; i < job->plan->machines_count; i++) {
        if (&job->plan->machines[i] != first) {
            put_nodes(job, &job->plan->machines[i]);
        }
    }
    buf_append_format(&job->text, "cacert ca.crt\npassword %.*s\n",
                      SECRET(job, INIT_ADMIN_PASSWORD));
    save_text(job, "profile");
}

/* install.sh explains the variables. */
static void write_variables(struct job *job, const struct init_machine *machine)
{
    const struct init_plan *plan = job->plan;
    struct buf *out = &job->text;
    buf_append_format(
        out, GENERATED "REVISION=%llu\nHOST=%s\nID=%s\nSHARDS_COUNT=%u\nMEMORY=%llu\nARCHIVES=%s\n",
        (unsigned long long)plan->revision, machine->host, machine->id,
        init_plan_count_shards(plan), (unsigned long long)plan->memory_bytes,
        machine - plan->machines < ARCHIVERS && plan->archive[0] != '\0' ? "yes" : "no");
    for (int is_first = 0; is_first < 2; is_first++) {
        buf_append_format(out, "%s=\"", is_first ? "RESTORED_SHARDS" : "SHARDS");
        for (uint32_t shard = 0, count = 0; shard < plan->shards_count; shard++) {
            if (init_machine_has(machine, shard) &&
                (!is_first || init_plan_member(plan, shard, 0) == machine)) {
                buf_append_format(out, "%s%u", count++ == 0 ? "" : " ", shard);
            }
        }
        buf_append_format(out, "\"\n");
    }
    buf_append_format(out, "REMOVED_SHARDS=\"");
    for (uint64_t left = init_plan_removed_shards(plan); left != 0; left &= left - 1) {
        buf_append_format(out, " %d", __builtin_ctzll(left));
    }
    buf_append_format(out, "\"\n");
    save_text(job, "machine.env");
}

static void write_archiver(struct job *job)
{
    buf_append_format(&job->text,
                      GENERATED "ARCHIVE=\"%s\"\nQUORUMCTL_PROFILE=" HERE "/profile\n"
                                "QUORUM_USER=archiver\nREDISCLI_AUTH='%.*s'\n",
                      job->plan->archive, SECRET(job, INIT_ARCHIVER_PASSWORD));
    buf_append_slice(&job->text, buf_slice(&job->secrets->aws.lines));
    char folder[PATH_MAX];
    job->has_failed = job->has_failed ||
                      !init_aws_write_files(&job->secrets->aws,
                                            init_files_path(job->directory, job->folder, folder));
    save_text(job, "archive.env");
    save(job, "archive.key", buf_slice(&job->secrets->texts[INIT_ARCHIVE_KEY]));
}

static void write_machine(struct job *job, const struct init_machine *machine)
{
    (void)snprintf(job->folder, sizeof(job->folder), "machines/%s/", machine->host);
    for (uint32_t shard = 0; shard < job->plan->shards_count; shard++) {
        if (init_machine_has(machine, shard)) {
            write_node(job, machine, shard);
        } else { /* The machine may have had this shard. */
            char path[PATH_MAX];
            (void)snprintf(path, sizeof(path), "%s/%s%u.conf", job->directory, job->folder, shard);
            (void)remove(path);
        }
    }
    if (job->plan->archive[0] != '\0') {
        write_archiver(job);
    }
    write_profile(job, machine);
    write_variables(job, machine);
    save(job, "ca.crt", buf_slice(&job->secrets->ca_certificate));
    save(job, "install.sh", between(init_script_begin, init_script_end));
}

/* ---- Monitoring ---- */

static void write_prometheus(struct job *job)
{
    const struct init_plan *plan = job->plan;
    struct buf *out = &job->text;
    (void)snprintf(job->folder, sizeof(job->folder), "prometheus/");
    buf_append_format(out,
                      GENERATED "global:\n  scrape_interval: 15s\n  evaluation_interval: 15s\n"
                                "rule_files: [alerts.yml]\n"
                                "scrape_configs:\n"
                                "  - job_name: quorum\n"
                                "    scheme: https\n"
                                "    tls_config: {ca_file: ca.crt}\n"
                                "    basic_auth: {username: monitor, password: '%.*s'}\n"
                                "    static_configs:\n",
                      SECRET(job, INIT_MONITOR_PASSWORD));
    for (uint32_t shard = 0; shard < plan->shards_count; shard++) {
        buf_append_format(out, "      - targets: [");
        for (uint32_t i = 0; i < init_plan_count_members(plan, shard); i++) {
            buf_append_format(out, "%s'", i == 0 ? "" : ", ");
            init_machine_put_address(init_plan_member(plan, shard, i), INIT_HTTPS_PORT + shard,
                                     out);
            buf_append_byte(out, '\'');
        }
        buf_append_format(out, "]\n        labels: {cluster: main, shard: '%u'}\n", shard);
    }
    save_text(job, "prometheus.yml");
    save(job, "ca.crt", buf_slice(&job->secrets->ca_certificate));
    save(job, "alerts.yml", between(init_alerts_begin, init_alerts_end));
}

bool init_folders_write(const char *directory, const struct init_plan *plan,
                        const struct init_secrets *secrets)
{
    struct job job = {.directory = directory, .plan = plan, .secrets = secrets};
    write_profile(&job, init_plan_member(plan, 0, 0));
    if (init_plan_removed_shards(plan) != 0) {
        save(&job, "retire-shard.sh", between(init_script_begin, init_script_end));
    }
    if (plan->balancer[0] != '\0') {
        buf_append_format(&job.text, GENERATED);
        init_clients_put_haproxy(plan, &job.text);
        save_text(&job, "haproxy/haproxy.cfg");
    }
    write_prometheus(&job);
    for (uint32_t i = 0; i < plan->machines_count; i++) {
        write_machine(&job, &plan->machines[i]);
    }
    buf_deinit(&job.text);
    return !job.has_failed;
}
