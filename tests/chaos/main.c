/* main.c -- campaigns of faults against real nodes: chaos QUORUM [--shards]
 *
 * A run starts a cluster of three (every second one of five), lets clients read and write through
 * all nodes over RESP and HTTP, and lets one fault after another happen (faults.h); two more nodes
 * wait outside to become members. Then all is healed; the members must agree, and what the clients
 * saw must be linearizable (linear/checker.h). With --shards, see shards/run.c.
 *
 * Environment: RUNS (1), SECONDS of faults a run (20; 12 with shards), SEED of the first run
 * (drawn; the next runs have the next numbers), CLIENTS (12), RELEASED (a program of an earlier
 * version, which every second node runs, or with shards most nodes at first; none). The seed
 * decides which faults come in which order; when they hit is up to the machine, so a seed repeats a
 * campaign only roughly. What a failed run leaves (logs, data, history.txt) stays and is named.
 * Ends in a line "N passed, N failed".
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/campaign.h"
#include "chaos/clients.h"
#include "chaos/faults.h"
#include "chaos/judge.h"
#include "chaos/wires.h"
#include "lib/check.h"
#include "lib/cluster.h"
#include "lib/files.h"
#include "lib/small_disk.h"

enum {
    SECONDS_DEFAULT = 20,
    CLIENTS_DEFAULT = 12,
    SHARDED_SECONDS_DEFAULT = 12,
    GUESTS = 2, /* nodes that are no members at first */
};

static uint64_t number_of(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);
    return text == NULL || text[0] == '\0' ? otherwise : strtoull(text, NULL, 10);
}

/* Every node is known to the others under the port of its wires. */
static struct wires *put_wires_between(struct cluster *cluster)
{
    const char *names[CLUSTER_NODES_MAX];
    uint16_t ports[CLUSTER_NODES_MAX];
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        names[i] = cluster->nodes[i].name;
        ports[i] = cluster->nodes[i].raft_port;
    }
    struct wires *wires = wires_start(cluster->nodes_count, names, ports);
    wires_announce(wires, 0, cluster);
    return wires;
}

/* Every third run has leader priorities, which a released program does not know. */
static void give_priorities(struct cluster *cluster, uint64_t seed)
{
    uint64_t state = seed;
    for (uint32_t i = 0; seed % 3 == 0 && i < cluster->nodes_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        if (node->binary == NULL) {
            (void)snprintf(node->option, sizeof(node->option), "--leader-priority=%u",
                           100 * check_random(&state, 4));
        }
    }
}

static void run(const struct campaign *campaign)
{
    struct cluster cluster;
    struct faults faults;
    struct clients_counts counts = {0};
    struct history history = {0};
    cluster_init(&cluster, campaign->binary, campaign->directory, campaign->seed % 2 == 0 ? 5 : 3);
    cluster_add_option(&cluster, "--request-timeout=2000");
    cluster_add_option(&cluster, "--snapshot-log-bytes=100kb");
    cluster_add_option(&cluster, "--disk-reserve=4mb");
    cluster_add_option(&cluster, "--disk-free-min=8mb");
    for (uint32_t i = 0; i < GUESTS; i++) {
        (void)cluster_add_node(&cluster, 0);
    }
    for (uint32_t i = 0; i < cluster.nodes_count; i += 2) {
        cluster.nodes[i].binary = campaign->released;
    }
    give_priorities(&cluster, campaign->seed);
    struct wires *wires = put_wires_between(&cluster);
    faults_init(&faults, &cluster, wires, campaign->seed, campaign->can_mount);
    cluster_start(&cluster);
    struct clients *clients = clients_start(&cluster, campaign->clients_count, campaign->seed);
    uint64_t end_ms = check_now_ms() + campaign->seconds * 1000;
    while (check_now_ms() < end_ms) {
        faults_one(&faults);
    }
    faults_heal(&faults);
    (void)cluster_wait_leader(&cluster);
    clients_await(clients, 100);
    clients_finish(clients, &history, &counts);
    cluster_check_agreement(&cluster);
    clients_show(&counts);
    faults_show(&faults);
    check_note("%llu operations were in mixed pipelines", (unsigned long long)counts.pipelined);
    CHECK(counts.pipelined > 0 && (counts.sketched > 0 || campaign->released != NULL));
    if (counts.done < campaign->seconds * CAMPAIGN_OPERATIONS_MIN_A_SECOND) {
        FAIL("only %llu operations were done", (unsigned long long)counts.done);
    }
    judge_history(&history, campaign->directory);
    cluster_kill_all(&cluster);
    history_deinit(&history);
}

/* What a run leaves: on failure all of it, on disks that outlast this process. */
static void clear(const struct campaign *campaign, bool has_passed)
{
    enum { LAST_BREATH_MS = 500 };
    char path[sizeof(campaign->directory) + 16];
    check_sleep_ms(has_passed ? 0 : LAST_BREATH_MS); /* the nodes die with the run */
    for (uint32_t i = 1; i <= CLUSTER_NODES_MAX; i++) {
        (void)snprintf(path, sizeof(path), "%s/node-%u", campaign->directory, i);
        if (has_passed) {
            small_disk_unmount(path);
        } else {
            small_disk_keep(path);
        }
    }
    if (has_passed) {
        files_remove_tree(campaign->directory);
    }
}

/* In a process of its own, as check.h wants it. */
static bool run_one(struct campaign *campaign)
{
    enum { PATIENCE_SECONDS = 120 };
    pid_t parent = getpid();
    (void)snprintf(campaign->directory, sizeof(campaign->directory), "/tmp/quorum-chaos-%d-%llu",
                   (int)parent, (unsigned long long)campaign->seed);
    printf("SEED=%llu SECONDS=%llu\n", (unsigned long long)campaign->seed,
           (unsigned long long)campaign->seconds);
    (void)fflush(stdout);
    pid_t pid = fork();
    if (pid == 0) {
        CHECK(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent);
        (void)alarm((unsigned)campaign->seconds * 2 + PATIENCE_SECONDS);
        (campaign->is_sharded ? campaign_run_sharded : run)(campaign);
        exit(0);
    }
    int status = 0;
    bool has_passed =
        pid > 0 && waitpid(pid, &status, 0) == pid && WIFEXITED(status) && WEXITSTATUS(status) == 0;
    clear(campaign, has_passed);
    if (!has_passed) {
        printf("    FAILED (wait status %d), see %s; again: make chaos%s SEED=%llu SECONDS=%llu\n",
               status, campaign->directory, campaign->is_sharded ? "-shards" : "",
               (unsigned long long)campaign->seed, (unsigned long long)campaign->seconds);
    }
    return has_passed;
}

int main(int argc, char **argv)
{
    bool is_sharded = argc == 3 && strcmp(argv[2], "--shards") == 0;
    if (argc != 2 && !is_sharded) {
        (void)fprintf(stderr, "usage: chaos QUORUM [--shards]\n");
        return 2;
    }
    uint32_t drawn = 0;
    CHECK(getrandom(&drawn, sizeof(drawn), 0) == sizeof(drawn));
    struct campaign campaign = {
        .binary = argv[1],
        .seed = number_of("SEED", drawn % 1000000),
        .seconds = number_of("SECONDS", is_sharded ? SHARDED_SECONDS_DEFAULT : SECONDS_DEFAULT),
        .clients_count = (uint32_t)number_of("CLIENTS", CLIENTS_DEFAULT),
        .is_sharded = is_sharded,
        .can_mount = !is_sharded && small_disk_try_begin(),
        .released = getenv("RELEASED")};
    if (!is_sharded && !campaign.can_mount) {
        printf("No disk will be full: mounting small ones takes root.\n");
    }
    uint64_t runs = number_of("RUNS", 1);
    unsigned counts[2] = {0};
    for (uint64_t i = 0; i < runs; i++) {
        counts[run_one(&campaign)]++;
        campaign.seed++;
    }
    printf("%u passed, %u failed\n", counts[1], counts[0]);
    return counts[0] > 0;
}
