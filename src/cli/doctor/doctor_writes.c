/* doctor_writes.c -- see doctor_writes.h. */
#include "cli/doctor/doctor_writes.h"

#include <stdio.h>
#include <string.h>

#include "base/bottleneck.h"
#include "base/write_parts.h"

static const struct {
    const char *activity;
    const char *remedy;
} PARTS[WRITE_PARTS] = {
    [WRITE_WAITING] = {"waiting", "look for elections, overload and a slow disk on the leader"},
    [WRITE_LOG] = {"the log write", "find out what else uses that node's disk (iostat -x, iotop)"},
    [WRITE_REPLICATION] = {"replication", "check the links and the disks of the other nodes"},
    [WRITE_APPLY] = {"execution", "look for slow commands and scripts with SLOWLOG GET"},
};

static const struct {
    const char *resource;
    const char *remedy;
} CAUSES[BOTTLENECKS] = {
    [BOTTLENECK_DISK] = {"its disk", "use faster disks, or add shards"},
    [BOTTLENECK_REPLICATION] = {"replication", "check the links and the disks of the other nodes"},
    [BOTTLENECK_EXECUTION] = {"their execution",
                              "look for slow commands with SLOWLOG GET, or add shards"},
    [BOTTLENECK_SNAPSHOT] = {"snapshots", "use faster disks, or raise snapshot-log-bytes"},
    [BOTTLENECK_SHARD] = {"another shard",
                          "see the findings for the other shards, and check the links to them"},
};

/* This is only a hint, because a bulk load is expected to run at the cluster's capacity. */
static void report_backpressure(const struct ctl_node *node, struct ctl_findings *out)
{
    char name[32];
    if (!ctl_info_value(node->info, "backpressure_cause", name, sizeof(name))) {
        return;
    }
    for (enum bottleneck cause = BOTTLENECK_DISK; cause < BOTTLENECKS; cause++) {
        if (strcmp(name, bottleneck_name(cause)) == 0) {
            ctl_findings_add(
                out, CTL_HINT, "writes on %s are being slowed by %s (waiting connections: %llu)",
                node->member.id, CAUSES[cause].resource,
                (unsigned long long)ctl_info_number(node->info, "backpressure_clients", 0));
            ctl_findings_remedy(out, "%s", CAUSES[cause].remedy);
        }
    }
}

struct split {
    double parts_ms[WRITE_PARTS];
    double total_ms;
    enum write_part largest;
};

/* Adds the fields PREFIX_PART_usec of a node. */
static void add_parts(struct split *split, const struct ctl_node *node, const char *prefix)
{
    for (enum write_part part = 0; part < WRITE_PARTS; part++) {
        char field[64];
        (void)snprintf(field, sizeof(field), "%s_%s_usec", prefix, write_part_name(part));
        double ms = (double)ctl_info_number(node->info, field, 0) / 1000;
        split->parts_ms[part] += ms;
        split->total_ms += ms;
        if (split->parts_ms[part] > split->parts_ms[split->largest]) {
            split->largest = part;
        }
    }
}

void doctor_judge_writes(const struct ctl_survey *survey, struct ctl_findings *out)
{
    struct split all = {0};
    struct split slowest = {0};
    const char *slowest_id = NULL;
    double count = 0;
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        struct split recent = {0};
        if (node->is_reachable) {
            count += (double)ctl_info_number(node->info, "write_batches", 0);
            report_backpressure(node, out);
            add_parts(&all, node, "write");
            add_parts(&recent, node, "slowest_write");
        }
        if (recent.total_ms > slowest.total_ms) {
            slowest = recent;
            slowest_id = node->member.id;
        }
    }
    if (count > 0) {
        ctl_findings_add(
            out, CTL_WELL, "a write takes %.1f ms on average; the largest part is %s, with %.1f ms",
            all.total_ms / count, PARTS[all.largest].activity, all.parts_ms[all.largest] / count);
    }
    if (slowest.total_ms > DOCTOR_WRITE_SLOW_MS) {
        ctl_findings_add(out, CTL_HINT,
                         "a recent write on %s took %.0f ms; the largest part was %s, with %.0f ms",
                         slowest_id, slowest.total_ms, PARTS[slowest.largest].activity,
                         slowest.parts_ms[slowest.largest]);
        ctl_findings_remedy(out, "%s", PARTS[slowest.largest].remedy);
    }
}
