/* doctor_machine.c -- see doctor_machine.h. */
#include "cli/doctor/doctor_machine.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/ctl_clock.h"
#include "health/conditions.h"

typedef unsigned long long u64;

enum {
    TEXT_BYTES = 4096,
    PATH_BYTES = 64,
    /* A node counts from when it has read its options. */
    AGE_SLACK_SECONDS = 5,
    /* That a node wants to open besides those of Redis clients: 1,000 for HTTP, if nobody says
     * otherwise, and 160 for other nodes and its data. */
    OTHER_FILES = 1160,
    FLUSHES = 50,
    WRITE_BYTES = 4096,
};

/* Reads a file's first bytes as text; "" when it cannot be read. */
static void read_text(const char *path, char out[TEXT_BYTES])
{
    FILE *file = fopen(path, "re");
    size_t size = file == NULL ? 0 : fread(out, 1, TEXT_BYTES - 1, file);
    out[size] = '\0';
    if (file != NULL) {
        (void)fclose(file);
    }
}

/* ---- The kernel ---- */

void doctor_judge_kernel(const char *overcommit, const char *huge_pages, struct ctl_findings *out)
{
    bool is_strict = overcommit[0] == '2';
    bool is_without = strstr(huge_pages, "[never]") != NULL;
    if (is_strict) {
        ctl_findings_add(out, CTL_WARNING,
                         "the kernel may refuse allocations while memory is still free "
                         "(vm.overcommit_memory is 2), which terminates a node");
        ctl_findings_remedy(out, "sysctl vm.overcommit_memory=0");
    }
    if (is_without) {
        ctl_findings_add(out, CTL_WARNING,
                         "the kernel has transparent huge pages disabled, so values of many MB "
                         "make a node pause");
        ctl_findings_remedy(out, "echo madvise >/sys/kernel/mm/transparent_hugepage/enabled");
    }
    if (!is_strict && !is_without) {
        ctl_findings_add(out, CTL_WELL, "the kernel's memory settings are suitable");
    }
}

/* ---- Open files ---- */

/* A node raises the soft limit as far as it needs. Where the hard one is in the way, the two are
 * the same in the end, and the node takes fewer clients by Redis and HTTP than it was told. */
void doctor_judge_files(const char *id, const char *limits, u64 clients_max,
                        struct ctl_findings *out)
{
    static const char title[] = "Max open files";
    const char *line = strstr(limits, title);
    char *end = NULL;
    u64 soft = line == NULL ? 0 : strtoull(line + strlen(title), &end, 10);
    u64 hard = line == NULL ? 0 : strtoull(end, NULL, 10);
    if (soft == 0) {
        return; /* Not told, or not limited. */
    }
    if (soft == hard && soft < clients_max + OTHER_FILES) {
        ctl_findings_add(out, CTL_WARNING,
                         "%s can open only %llu files, which limits it to %llu clients", id, soft,
                         clients_max);
        ctl_findings_remedy(
            out, "to allow more clients, raise LimitNOFILE in its service, or ulimit -n");
    }
}

/* ---- Nodes that run here ---- */

/* The seconds for which a process has run; negative: there is none. */
static double age_of(u64 process)
{
    enum { STARTED_AT = 22, AFTER_NAME = 2 }; /* fields of /proc/PID/stat; the second is its name */
    char path[PATH_BYTES];
    char text[TEXT_BYTES];
    (void)snprintf(path, sizeof(path), "/proc/%llu/stat", process);
    read_text(path, text);
    char *field = strrchr(text, ')');
    for (int i = AFTER_NAME; i < STARTED_AT && field != NULL; i++) {
        field = strchr(field + 1, ' ');
    }
    if (field == NULL) {
        return -1;
    }
    return ctl_clock_ms(CLOCK_BOOTTIME) / 1e3 - strtod(field, NULL) / (double)sysconf(_SC_CLK_TCK);
}

/* Whether the process that the node names is one of this machine: one of another may have the same
 * number, but hardly the same age. */
static bool runs_here(const struct ctl_node *node, u64 *process)
{
    *process = ctl_info_number(node->info, "process_id", 0);
    u64 uptime = ctl_info_number(node->info, "uptime_in_seconds", 0);
    double age = *process == 0 ? -1 : age_of(*process);
    return age >= 0 && age + 1 >= (double)uptime && age <= (double)(uptime + AGE_SLACK_SECONDS);
}

void doctor_examine_machine(const struct ctl_survey *survey, bool is_asked,
                            struct ctl_findings *out)
{
    char overcommit[TEXT_BYTES];
    char text[TEXT_BYTES];
    char path[PATH_BYTES];
    u64 process;
    bool is_here = false;
    int findings = out->count;
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        if (node->is_reachable && runs_here(node, &process)) {
            (void)snprintf(path, sizeof(path), "/proc/%llu/limits", process);
            read_text(path, text);
            is_here = true;
            doctor_judge_files(node->member.id, text, ctl_info_number(node->info, "maxclients", 0),
                               out);
        }
    }
    if (is_here && out->count == findings) {
        ctl_findings_add(
            out, CTL_WELL,
            "the open file limit of the nodes on this machine is high enough for maxclients");
    }
    if (is_here || is_asked) {
        read_text("/proc/sys/vm/overcommit_memory", overcommit);
        read_text("/sys/kernel/mm/transparent_hugepage/enabled", text);
        doctor_judge_kernel(overcommit, text, out);
    }
}

/* ---- The disk ---- */

static int compare(const void *left, const void *right)
{
    double difference = *(const double *)left - *(const double *)right;
    return (difference > 0) - (difference < 0);
}

/* A file that is gone as soon as nobody has it open. */
static int open_nameless(const char *directory)
{
    char path[TEXT_BYTES];
    int size = snprintf(path, sizeof(path), "%s/quorumctl-XXXXXX", directory);
    if (size < 0 || (size_t)size >= sizeof(path)) {
        errno = ENAMETOOLONG;
        return -1;
    }
    int file = mkostemp(path, O_CLOEXEC);
    if (file >= 0) {
        (void)unlink(path);
    }
    return file;
}

bool doctor_measure_disk(const char *directory, struct ctl_findings *out)
{
    static const char block[WRITE_BYTES];
    double took_ms[FLUSHES];
    int file = open_nameless(directory);
    bool is_written = file >= 0;
    for (int i = 0; i < FLUSHES && is_written; i++) {
        double begun_ms = ctl_clock_ms(CLOCK_MONOTONIC);
        is_written =
            write(file, block, sizeof(block)) == (ssize_t)sizeof(block) && fdatasync(file) == 0;
        took_ms[i] = ctl_clock_ms(CLOCK_MONOTONIC) - begun_ms;
    }
    if (!is_written) {
        (void)fprintf(stderr, "quorumctl: cannot write to %s: %s\n", directory, strerror(errno));
    }
    if (file >= 0) {
        (void)close(file);
    }
    if (is_written) {
        qsort(took_ms, FLUSHES, sizeof(took_ms[0]), compare);
        double middle = took_ms[FLUSHES / 2];
        bool is_slow = middle > HEALTH_FLUSH_SLOW_MS;
        ctl_findings_add(out, is_slow ? CTL_WARNING : CTL_WELL,
                         "the disk of %s flushes a small write in %.1f ms, %.1f ms at worst",
                         directory, middle, took_ms[FLUSHES - 1]);
        if (is_slow) {
            ctl_findings_remedy(out,
                                "every write waits for a flush; use a dedicated or faster disk");
        }
    }
    return is_written;
}
