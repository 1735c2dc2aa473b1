/* main.c -- runs the integration tests: real nodes on loopback, each test in a process of its own.
 *
 *     integration QUORUM [NAME]...      QUORUM: the program to test; names may be beginnings
 *
 * KILLS=200 in the environment makes each kill -9 test so many cycles long, and CONSUMERS=100 has
 * so many follow the changes. SHARDS=1 or SHARDS=3 selects one topology. All that runs hangs on
 * this process by PR_SET_PDEATHSIG and ends with it. Several copies can run side by side. Ends in a
 * line "N passed, N failed", with ", N skipped" when the machine lacks what a test needs.
 */
#include <errno.h>
#include <ftw.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "integration/suite.h"
#include "lib/check.h"
#include "lib/files.h"

/* See suite.h. */
enum { OWN = 0, SHARED = 1, SHARDS = 2, ALONE = 4 };

struct test {
    const char *name;
    void (*run)(struct cluster *cluster);
    uint32_t seconds_max; /* without progress, such as a finished wait or a kill */
    uint32_t flags;
};

/* Names say what must hold; codes are those of tests/faults.md. tests/runner/programs.py reads this
 * table. */
static const struct test tests[] = {
    {"every node answers and agrees", test_every_node_answers_and_agrees, 60, SHARED | SHARDS},
    {"READONLY and READWRITE choose local reads", test_local_reads, 60, SHARED | SHARDS},
    {"own writes are read on another node", test_own_writes_are_read_elsewhere, 60,
     SHARED | SHARDS},
    {"locks have fencing tokens", test_locks_have_fencing_tokens, 60, SHARED | SHARDS},
    {"commands about the connection", test_connection_commands, 60, SHARED | SHARDS},
    {"CLIENT KILL closes the right connection", test_client_kill, 60, SHARED | SHARDS},
    {"QUIT, RESET, CLIENT KILL of oneself", test_clients_end_themselves, 60, SHARED | SHARDS},
    {"big, many and binary values through a follower", test_big_and_binary, 120, SHARED | SHARDS},
    {"P1 bytes one by one give the same replies", test_bytes_one_by_one, 60, SHARED | SHARDS},
    {"a pipeline of 10,000 mixed commands", test_long_pipeline, 60, SHARED | SHARDS},
    {"P7 replies stay with their client", test_replies_stay_with_their_client, 60, SHARED | SHARDS},
    {"SPOP and other picks are the same everywhere", test_picks_are_the_same_everywhere, 60,
     SHARED | SHARDS},
    {"elements are the same everywhere", test_elements_are_the_same_everywhere, 60,
     SHARED | SHARDS},
    {"MULTI, EXEC and WATCH on every node", test_transactions_on_every_node, 60, SHARED | SHARDS},
    {"X3 elements survive a restart in their order", test_elements_survive_a_restart, 60,
     OWN | SHARDS},
    {"BLPOP on every node: each element once", test_waiters_on_every_node_get_each_element_once, 60,
     SHARED | SHARDS},
    {"BLPOP: nothing is popped for who left", test_nothing_is_popped_for_who_left, 60,
     SHARED | SHARDS},
    {"PUBLISH: one order everywhere", test_messages_come_in_one_order_everywhere, 60,
     SHARED | SHARDS},
    {"PUBLISH: who does not read is cut off", test_a_subscriber_that_does_not_read_is_cut_off, 60,
     SHARED | SHARDS},
    {"PUBLISH outlasts the leader", test_messages_outlast_the_leader, 60, OWN | SHARDS},
    {"P18 changes as server-sent events", test_change_feed_by_http, 60, SHARED},
    {"P18 QUORUM CHANGES under kills: each once", test_change_feeds_under_kills, 90, OWN},
    {"BLPOP outlasts the leader", test_a_wait_outlasts_the_leader, 60, OWN | SHARDS},
    {"transactions while the leader is killed", test_transactions_while_the_leader_is_killed, 60,
     OWN | SHARDS},
    {"nodes move, one after the other", test_moved_one_by_one, 90, OWN},
    {"all nodes have moved at once", test_moved_all_at_once, 90, OWN},
    {"a node moves before it has stored the log", test_moved_without_log, 90, OWN},
    {"a wiped node at a new address asks to be removed", test_moved_without_data, 90, OWN},
    {"N2 N6 nodes of another cluster are refused", test_other_cluster, 90, SHARED},
    {"N2 a new cluster of the same names is not heard", test_new_cluster_of_same_names, 60, SHARED},
    {"N2 N6 a duplicate changes nothing", test_duplicate, 90, SHARED},
    {"S17 O4 a data directory has one owner", test_wrong_data_directory, 60, OWN},
    {"requirepass guards RESP and HTTP", test_password, 60, OWN | SHARDS},
    {"MONITOR shows what its node executes", test_monitors, 60, SHARED | SHARDS},
    {"R8 a monitor that does not read is closed", test_monitor_that_does_not_read, 60,
     OWN | SHARDS},
    {"R1 P3 maxclients and limits before AUTH", test_limits, 60, OWN | SHARDS},
    {"R8 maxmemory-clients closes the greediest", test_greedy_client, 60, OWN | SHARDS},
    {"R8 a begun command takes little more than it has", test_begun_command_takes_little_more, 60,
     OWN | SHARDS},
    {"O1 C7 kill -9 of the leader under writers", test_leader_killed_under_writers, 120, OWN},
    {"retried writes are done once", test_retried_writes_are_done_once, 120, OWN | SHARDS},
    {"O1 C31 restart of one, two, all", test_restart_of_one_two_all, 90, OWN},
    {"X10 a restart behind what the leader has in memory", test_restart_behind_the_memory, 90, OWN},
    {"O2 O3 rolling restart under load", test_rolling_restart_under_load, 90, OWN},
    {"O2 SIGTERM hands leadership over", test_stop_hands_leadership_over, 90, OWN},
    {"C31 a cluster of one", test_cluster_of_one, 60, OWN},
    {"a service manager is told how a node does", test_service_manager, 60, OWN},
    {"a service manager starts nodes one by one", test_service_manager_of_a_new_cluster, 60, OWN},
    {"/livez and /readyz of nodes in trouble", test_health_of_nodes_in_trouble, 90, OWN},
    {"O2 SHUTDOWN of a node alone", test_shutdown_alone, 60, OWN},
    {"O2 SHUTDOWN of a follower and of the leader", test_shutdown_of_each, 60, OWN | SHARDS},
    {"members named by address alone", test_members_by_address_alone, 90, OWN},
    {"one node grows by a longer list on all", test_growing_by_a_list, 60, OWN},
    {"a list names some of a cluster: who is new joins", test_joining_by_a_list, 90, OWN},
    {"who has met a cluster never founds one", test_founding_nothing, 60, OWN},
    {"two of three bootstrap a cluster with all features", test_bootstrap_by_two_of_three, 60, OWN},
    {"a founder that comes late with data says so", test_late_founder, 60, OWN},
    {"bootstrap-needs-all waits for a founder with data", test_awaited_founder, 60, OWN},
    {"C3 C4 K3 a paused leader answers nothing stale", test_paused_leader, 90, OWN},
    {"C32 nor does one with a lease", test_paused_leader_with_lease, 90, OWN},
    {"P7 clients that leave with writes in flight", test_disconnect_in_flight, 60, OWN | SHARDS},
    {"C20 P8 without a majority: errors, not lies", test_majority_lost, 90, OWN},
    {"K2 expiry is the same everywhere", test_expiry_is_the_same_everywhere, 90, OWN | SHARDS},
    {"K2 expiry while a follower sleeps", test_expiry_while_a_follower_sleeps, 60, OWN},
    {"K1 a stepped wall clock moves no TTL", test_stepped_wall_clock, 60, OWN},
    {"R3 eviction is the same everywhere", test_eviction_is_the_same_everywhere, 120, OWN},
    {"R3 maxmemory without eviction", test_without_eviction_writes_are_refused, 60, OWN},
    {"the smallest member limits the data", test_smallest_member_limits_the_data, 180, OWN},
    {"S2 a damaged row: a node alone refuses", test_damaged_row_alone, 60, OWN},
    {"S1 S2 S15 damaged files: a node alone refuses", test_damaged_files_alone, 60, OWN},
    {"S2 a damaged row is set aside and fetched again", test_damaged_row, 60, OWN},
    {"S1 a damaged write-ahead log likewise", test_damaged_wal, 60, OWN},
    {"S1 S15 C11 a cut write-ahead log loses nothing", test_cut_wal, 60, OWN},
    {"S15 removed files are fetched again", test_removed_files, 90, OWN},
    {"M2 M10 M12 refused changes, on every node", test_refused_changes, 60, SHARED},
    {"M8 M9 QUORUM: transfer, learners, addresses", test_quorum_command, 90, OWN},
    {"M4 M9 grow 1-3-5-3 under load, then replace all", test_grow_shrink_replace, 180, OWN},
    {"zones, leader priorities and a permanent learner", test_zones, 60, OWN},
    {"M5 a leader removes itself", test_leader_removes_itself, 60, OWN},
    {"M6 M7 a removed node keeps quiet and says so", test_removed_node, 90, OWN},
    {"M4 O1 a leader that a returning node never heard of", test_unknown_leader, 90, OWN},
    {"O5 M7 a wiped founder whose list is outdated", test_last_founder_wiped, 90, OWN},
    {"M10 a change that loses the majority is refused", test_majority_is_kept, 90, OWN},
    {"M10 M12 a second node that never comes", test_second_never_comes, 60, OWN},
    {"M12 the same node added and removed again and again", test_rapid_add_and_remove, 90, OWN},
    {"M4 O1 kill -9 while members come and go", test_kills_in_changes, 90, OWN},
    {"M9 --join: a fresh node asks to be added", test_join, 90, OWN},
    {"M13 recover after a lost quorum", test_recover, 90, OWN},
    {"O6 backup and restore", test_backup_and_restore, 120, OWN},
    {"X4 O6 kill -9 during a restore", test_kills_in_restore, 90, OWN},
    {"O6 O1 R7 backups in series", test_backup_series, 120, OWN},
    {"O10 the state of any past moment", test_any_moment, 180, OWN},
    {"O10 restored and recovered scripts end as they did", test_restored_scripts, 120, OWN},
    {"O6 S2 verify and log of a data directory", test_verify, 60, OWN},
    {"quorumctl status from every node", test_status, 60, OWN},
    {"quorumctl top and doctor when a node dies", test_watching, 60, OWN},
    {"X8 BGSAVE, SAVE, LASTSAVE and INFO persistence", test_saving, 60, OWN},
    {"S20 X10 the log is compacted and stays bounded", test_log_is_bounded, 90, OWN},
    {"X3 S19 started from state.db and log equals live", test_start_equals_live, 120, OWN},
    {"X4 S20 kill -9 while state is saved", test_kills_while_saving, 90, OWN},
    {"X4 kill -9 while saved files are merged", test_kills_in_merges, 120, OWN},
    {"X1 X7 far behind: a snapshot while writes go on", test_far_behind_under_writers, 90, OWN},
    {"X10 N4 a slow transfer under heavy writes", test_slow_transfer_under_load, 90, OWN},
    {"X1 two of five far behind at once", test_two_far_behind, 90, OWN},
    {"X5 N4 a transfer that breaks goes on where it was", test_transfer_resumes, 90, OWN},
    {"X4 X5 a killed receiver goes on where it was", test_killed_receiver_resumes, 90, OWN},
    {"X4 X5 a killed sender goes on where it was", test_killed_sender_resumes, 90, OWN},
    {"X6 a transfer over a spoilt wire", test_transfer_over_spoilt_wire, 90, OWN},
    {"X6 a spoilt copy is not installed", test_spoilt_copy, 90, OWN},
    {"X4 SIGTERM during transfer and install", test_stops_in_transfer, 120, OWN},
    {"X4 X9 kill -9 during transfer and install", test_kills_in_transfer, 120, OWN},
    {"O5 a wiped node comes back and votes", test_wiped_node, 90, OWN},
    {"O5 a wiped node does not count", test_wiped_node_does_not_count, 90, OWN},
    {"O4 N10 a node with an old image catches up", test_old_image, 90, OWN},
    {"O4 N10 an old image does not count", test_old_image_does_not_count, 90, OWN},
    {"O4 an old image with the leader gone from office", test_old_image_after_the_leader, 120, OWN},
    {"O7 a diverged node stops and fetches the state", test_divergence, 90, OWN},
    {"S11 R7 a nearly full disk on each node", test_nearly_full_disk, 120, OWN},
    {"S11 O10 what is kept of the log gives way", test_kept_log_gives_way, 120, OWN},
    {"S11 R7 nearly full disks everywhere", test_all_disks_nearly_full, 60, OWN},
    {"S11 S12 a full disk on each node", test_full_disk, 120, OWN},
    {"S12 started on a full disk", test_start_on_full_disk, 60, OWN},
    {"O1 N1 brief faults cause no error", test_brief_faults_cause_no_error, 90, OWN},
    {"large values cost no leader", test_large_values, 240, OWN | ALONE},
    {"long scripts cost no leader", test_long_scripts, 90, OWN},
    {"a debugged script changes nothing", test_debugged_scripts, 60, SHARED | SHARDS},
    {"O2 SIGTERM ends a debugged script", test_stop_with_debugged_script, 60, OWN},
    {"nodes answer while their disks hang", test_hung_disks, 90, OWN},
    {"S18 a leader with a slow disk hands over", test_slow_disk, 90, OWN},
};

struct run {
    const char *binary;
    char directory[128];
    struct cluster_topology topology;
    struct cluster shared[CLUSTER_SHARDS_MAX];
    bool has_shared;
    uint32_t passed, failed, skipped;
};

static volatile sig_atomic_t was_interrupted;

static void on_signal(int number)
{
    was_interrupted = number;
}

/* ---- Files ---- */

static int show_log(const char *path, const struct stat *status, int flag, struct FTW *ftw)
{
    enum { TAIL_BYTES = 3000 };
    size_t length = strlen(path);
    if (flag != FTW_F || length < 4 || strcmp(path + length - 4, ".log") != 0) {
        return 0;
    }
    char text[TAIL_BYTES + 1];
    FILE *file = fopen(path, "re");
    if (file != NULL) {
        (void)fseek(file, status->st_size > TAIL_BYTES ? -TAIL_BYTES : 0, SEEK_END);
        if (status->st_size <= TAIL_BYTES) {
            rewind(file);
        }
        text[fread(text, 1, TAIL_BYTES, file)] = '\0';
        printf("    ---- %s\n%s\n", path + ftw->base, text);
        (void)fclose(file);
    }
    return 0;
}

/* ---- Processes ---- */

/* Runs in a child that is tied to this process. Returns its wait status, or -1 if interrupted. */
static int run_child(const struct test *test, struct cluster *cluster)
{
    pid_t parent = getpid();
    (void)fflush(stdout);
    pid_t pid = fork();
    if (pid == 0) {
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent) {
            _exit(1);
        }
        check_start_watchdog(test->seconds_max);
        if ((test->flags & SHARED) != 0) {
            cluster_wait_ready(cluster);
        }
        test->run(cluster);
        _exit(0);
    }
    int status = 0;
    while (waitpid(pid, &status, WNOHANG) != pid) {
        if (was_interrupted != 0) {
            printf("    interrupted\n");
            (void)kill(pid, SIGKILL);
            (void)waitpid(pid, &status, 0);
            return -1;
        }
        check_sleep_ms(20);
    }
    return status;
}

/* Nodes of a test that is over were killed with it and are ours to bury. Those of the shared
 * cluster live on; when one does not, the test has failed. */
static bool bury(struct run *run)
{
    bool is_sound = true;
    pid_t pid;
    int status = 0;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        for (uint32_t i = 0; run->has_shared && i < run->topology.shards_count; i++) {
            for (uint32_t j = 0; j < run->shared[i].nodes_count; j++) {
                struct cluster_node *node = &run->shared[i].nodes[j];
                if (node->pid == pid) {
                    printf("    the shared node of %s has ended: wait status %d\n", node->data,
                           status);
                    node->pid = 0;
                    is_sound = false;
                }
            }
        }
    }
    return is_sound;
}

static void end_shared(struct run *run)
{
    for (uint32_t i = 0; run->has_shared && i < run->topology.shards_count; i++) {
        cluster_kill_all(&run->shared[i]);
    }
    run->has_shared = false;
}

static struct cluster *provide_shared(struct run *run)
{
    if (!run->has_shared) {
        char directory[CLUSTER_PATH_BYTES];
        (void)snprintf(directory, sizeof(directory), "%s/shared-%u-%u", run->directory,
                       run->topology.shards_count, run->failed);
        cluster_init_shards(run->shared, run->binary, directory, run->topology);
        /* Tests look whether anybody disturbs its leader; a busy machine should not. */
        cluster_add_option(run->shared, "--election-timeout-min=500");
        cluster_add_option(run->shared, "--election-timeout-max=1000");
        run->has_shared = true;
        cluster_launch_all(run->shared);
    }
    return run->shared;
}

static void run_test(struct run *run, const struct test *test)
{
    char directory[CLUSTER_PATH_BYTES];
    struct cluster own[CLUSTER_SHARDS_MAX];
    struct cluster *cluster = own;
    uint64_t started_ms = check_now_ms();
    (void)snprintf(directory, sizeof(directory), "%s/test-%u-%td", run->directory,
                   run->topology.shards_count, test - tests);
    if ((test->flags & SHARED) != 0) {
        cluster = provide_shared(run);
    } else {
        cluster_init_shards(own, run->binary, directory, run->topology);
    }
    int status = run_child(test, cluster_shard(cluster, cluster->shards_count / 2));
    bool is_sound = bury(run);
    bool is_skipped = is_sound && WIFEXITED(status) && WEXITSTATUS(status) == CHECK_SKIPPED;
    bool is_ok = is_sound && status == 0;
    printf("%-6s %s%s (%.1f s)\n",
           is_ok        ? "ok"
           : is_skipped ? "skip"
                        : "FAILED",
           test->name, cluster->shards_count > 1 ? ", 3 shards" : "",
           (double)(check_now_ms() - started_ms) / 1000);
    if (is_ok || is_skipped) {
        run->passed += is_ok;
        run->skipped += is_skipped;
        files_remove_tree(directory);
        return;
    }
    run->failed++;
    if (WIFSIGNALED(status) && WTERMSIG(status) == SIGALRM) {
        printf("    the test made no progress for %u s\n", test->seconds_max);
    } else if (status > 0 && WIFSIGNALED(status)) {
        printf("    the test itself died of signal %d\n", WTERMSIG(status));
    }
    if ((test->flags & SHARED) != 0) {
        end_shared(run); /* The next test gets a new one. */
    }
    (void)nftw(cluster->directory, show_log, 16, FTW_PHYS);
    printf("    kept in %s\n", cluster->directory);
}

static bool is_selected(const struct test *test, int names_count, char **names)
{
    for (int i = 0; i < names_count; i++) {
        if (strstr(test->name, names[i]) != NULL) {
            return true;
        }
    }
    return names_count == 0;
}

static void run_topology(struct run *run, struct cluster_topology topology, int names_count,
                         char **names)
{
    const char *shards = getenv("SHARDS");
    if (shards != NULL && shards[0] != '\0' && strtoul(shards, NULL, 10) != topology.shards_count) {
        return;
    }
    run->topology = topology;
    for (size_t i = 0; i < sizeof(tests) / sizeof(tests[0]) && was_interrupted == 0; i++) {
        if ((topology.shards_count == 1 || (tests[i].flags & SHARDS) != 0) &&
            is_selected(&tests[i], names_count, names)) {
            run_test(run, &tests[i]);
        }
    }
    end_shared(run);
}

/* The options are the ones that the tests give, whatever the environment has. */
static void forget_options(char **environment)
{
    for (size_t i = 0; environment[i] != NULL;) {
        char name[128];
        (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(environment[i], "="),
                       environment[i]);
        if (strncmp(name, "QUORUM_", 7) != 0 || unsetenv(name) != 0) {
            i++;
        }
    }
}

int main(int argc, char **argv)
{
    struct run run = {.directory = "/tmp/quorum-integration-XXXXXX"};
    if (argc < 2 || access(argv[1], X_OK) != 0 || mkdtemp(run.directory) == NULL) {
        fprintf(stderr, "usage: integration QUORUM [NAME]...\n");
        return 2;
    }
    run.binary = argv[1];
    forget_options(environ);
    struct sigaction action = {.sa_handler = on_signal};
    (void)sigaction(SIGINT, &action, NULL);
    (void)sigaction(SIGTERM, &action, NULL);
    /* The nodes of a test that ended in the middle become ours. */
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
    run_topology(&run, (struct cluster_topology){1, {3}}, argc - 2, argv + 2);
    run_topology(&run, (struct cluster_topology){3, {1, 3, 1}}, argc - 2, argv + 2);
    if (run.failed == 0) {
        files_remove_tree(run.directory);
    }
    printf("%u passed, %u failed", run.passed, run.failed);
    if (run.skipped > 0) {
        printf(", %u skipped", run.skipped);
    }
    printf("\n");
    return run.failed == 0 && run.passed + run.skipped > 0 ? 0 : 1;
}
