/* recovery.c -- quorumctl on data directories and backups: a cluster out of one survivor, a backup
 * that is restored, and what verify says of either (faults M13, O6).
 */
#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/level.h"
#include "integration/load.h"
#include "integration/membership.h"
#include "integration/suite.h"
#include "lib/check.h"
#include "lib/files.h"
#include "lib/patience.h"
#include "lib/program.h"
#include "lib/redis_client.h"
#include "lib/small_disk.h"

static const struct load load = {"recovery", 1, 1000, 500};

static void cluster_id(struct cluster *cluster, uint32_t node, char id[64])
{
    CHECK(cluster_get_raft_field(cluster, node, "raft_cluster_id", id));
}

/* A node whose directory was made by quorumctl starts without any word about others. */
static void launch_alone(struct cluster *cluster, uint32_t node)
{
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        cluster->nodes[i].is_outside = i != node;
    }
    cluster->peers[0] = '\0';
    cluster_restart(cluster, node);
}

/* ---- Lost quorum ---- */

/* Two disks of three are gone; one of them only seems to be, and is kept in away. */
static void lose_quorum(struct cluster *cluster, uint32_t survivor, const char *away)
{
    bool is_kept = false;
    cluster_kill_all(cluster);
    for (uint32_t i = 0; i < 3; i++) {
        if (i != survivor && !is_kept) {
            CHECK(rename(cluster->nodes[i].data, away) == 0);
            is_kept = true;
        } else if (i != survivor) {
            files_remove_tree(cluster->nodes[i].data);
        }
    }
    /* Never by itself. */
    cluster_launch(cluster, survivor);
    cluster_wait_answer(cluster, survivor);
    check_sleep_ms(1500);
    redisContext *client = redis_client_open(cluster->nodes[survivor].redis_port);
    expect_error(client, "CLUSTERDOWN", "GET recovery:0");
    redisFree(client);
    cluster_stop(cluster, survivor);
}

/* As the README says. */
static void recover_survivor(struct cluster *cluster, uint32_t survivor, const char *old_id)
{
    const char *directory = cluster->nodes[survivor].data;
    const char *const recover[] = {program_quorumctl(cluster), "recover", directory, NULL};
    const char *const verify[] = {program_quorumctl(cluster), "verify", directory, NULL};
    char new_id[64];
    (void)program_expect(0, verify, NULL);
    const char *said = program_expect(1, recover, "no\n");
    expect_in(said, old_id);
    expect_in(said, "What may be lost");
    expect_in(said, "nothing was changed");
    said = program_expect(0, recover, "recover\n");
    expect_in(said, old_id);
    expect_in(said, "--join");
    (void)program_expect(0, verify, NULL);
    CHECK(program_run(recover, "recover\n")->status == 1); /* done already */
    launch_alone(cluster, survivor);
    cluster_id(cluster, survivor, new_id);
    CHECK(strcmp(old_id, new_id) != 0);
    load_check(cluster, survivor, &load);
}

/* The disk that was lost turns up again, and with it a member of a cluster that is no more. */
static void start_lost_one(struct cluster *cluster, const char *away, const char *peers)
{
    uint32_t leader = cluster_wait_leader(cluster);
    uint64_t term = cluster_get_number(cluster, leader, "raft_term");
    uint32_t lost = cluster->nodes[0].pid == 0 ? 0 : 1;
    CHECK(rename(away, cluster->nodes[lost].data) == 0);
    (void)snprintf(cluster->peers, sizeof(cluster->peers), "%s", peers);
    cluster_launch(cluster, lost);
    cluster_wait_answer(cluster, lost);
    check_sleep_ms(1500);
    redisContext *client = redis_client_open(cluster->nodes[lost].redis_port);
    expect_error(client, "CLUSTERDOWN", "GET recovery:0");
    redisFree(client);
    CHECK(cluster_count_in_log(cluster, lost, "belongs to another cluster") > 0);
    CHECK(cluster_wait_leader(cluster) == leader);
    CHECK(cluster_get_number(cluster, leader, "raft_term") == term);
}

void test_recover(struct cluster *cluster)
{
    char old_id[64], peers[sizeof(cluster->peers)], away[CLUSTER_PATH_BYTES + 64];
    cluster_add_option(cluster, "--request-timeout=1500");
    cluster_add_option(cluster, "--snapshot-log-bytes=256kb");
    /* Of busy machines: it is told from a disturbance that nobody else stands for election. */
    cluster_add_option(cluster, "--election-timeout-min=500");
    cluster_add_option(cluster, "--election-timeout-max=1000");
    (void)snprintf(away, sizeof(away), "%s/away", cluster->directory);
    memcpy(peers, cluster->peers, sizeof(peers));
    cluster_start(cluster);
    uint32_t survivor = cluster_other(cluster, cluster_wait_leader(cluster));
    load_write(cluster, survivor, &load);
    cluster_check_agreement(cluster);
    cluster_id(cluster, survivor, old_id);
    const char *const recover[] = {program_quorumctl(cluster), "recover",
                                   cluster->nodes[survivor].data, NULL};
    CHECK(program_run(recover, "recover\n")->status == 3); /* it runs */
    lose_quorum(cluster, survivor, away);
    recover_survivor(cluster, survivor, old_id);
    uint32_t fresh = member_grow(cluster, survivor, true);
    (void)member_grow(cluster, survivor, true);
    load_check(cluster, fresh, &load);
    cluster_check_agreement(cluster);
    start_lost_one(cluster, away, peers);
    cluster_check_agreement(cluster);
}

/* ---- Backups ---- */

/* As the manual says, by curl. */
static void download_backup(struct cluster *cluster, uint32_t node, const char *file)
{
    char address[64];
    (void)snprintf(address, sizeof(address), "http://127.0.0.1:%u/backup",
                   cluster->nodes[node].http_port);
    const char *const curl[] = {"/usr/bin/curl", "-fsS", "-D", "-", "-o", file, address, NULL};
    expect_in(program_expect(0, curl, NULL), "Content-Disposition: attachment; filename=\"quorum-");
}

/* An online copy from each node in turn, while it is written to, into a new cluster. */
void test_backup_and_restore(struct cluster *cluster)
{
    cluster_start(cluster);
    load_write(cluster, 0, &load);
    for (uint32_t node = 0; node < 3; node++) {
        struct cluster other;
        char directory[CLUSTER_PATH_BYTES + 64], file[CLUSTER_PATH_BYTES + 64], port[16];
        struct load meanwhile = {"meanwhile", node, 300, 100};
        (void)snprintf(directory, sizeof(directory), "%s/restored-%u", cluster->directory, node);
        (void)snprintf(file, sizeof(file), "%s/backup-%u", cluster->directory, node);
        (void)snprintf(port, sizeof(port), "%u", cluster->nodes[node].redis_port);
        load_write(cluster, node, &meanwhile);
        const char *const backup[] = {program_quorumctl(cluster), "backup", file, "-p", port, NULL};
        if (node == 1) {
            download_backup(cluster, node, file);
        } else {
            (void)program_expect(0, backup, NULL);
        }
        CHECK(files_size(file) > (uint64_t)load.keys_count * load.value_bytes);
        CHECK(program_run(backup, NULL)->status != 0); /* it overwrites nothing */

        cluster_init(&other, cluster->binary, directory, 1);
        const char *data = other.nodes[0].data;
        char address[64];
        (void)snprintf(address, sizeof(address), "127.0.0.1:%u", other.nodes[0].raft_port);
        const char *const restore[] = {program_quorumctl(cluster),
                                       "restore",
                                       file,
                                       data,
                                       "--id",
                                       "node-1",
                                       "--raft",
                                       address,
                                       NULL};
        const char *const verify[] = {program_quorumctl(cluster), "verify", data, NULL};
        (void)program_expect(0, restore, NULL);
        (void)program_expect(0, verify, NULL);
        CHECK(program_run(restore, NULL)->status != 0); /* nor does this */
        launch_alone(&other, 0);
        load_check(&other, 0, &load);
        load_check(&other, 0, &meanwhile);
        (void)member_grow(&other, 0, true);
        cluster_check_agreement(&other);
        cluster_kill_all(&other);

        /* A backup that is damaged is not restored. */
        files_replace(file, "meanwhile:7", "meanwhile:6");
        files_remove_tree(data);
        CHECK(program_run(restore, NULL)->status == 1);
    }
    cluster_check_agreement(cluster);
}

/* What a restore that was killed leaves behind is whole, or nothing, or no node starts on it.
 * Returns whether it was whole; if not it is done again. */
static bool finish_restore(struct cluster *other, const char *const *restore)
{
    const char *data = other->nodes[0].data;
    bool is_begun =
        files_exist(data) && files_count(data, "restor") + files_count(data, "state") > 0;
    if (is_begun && files_count(data, "raft.db") > 0 && files_count(data, "restoring") == 0) {
        return true;
    }
    if (is_begun) {
        uint32_t refusals = cluster_count_in_log(other, 0, "restore again");
        cluster_launch(other, 0);
        CHECK(cluster_wait_end(other, 0) != 0);
        CHECK(cluster_count_in_log(other, 0, "restore again") > refusals);
        files_remove_tree(data);
    }
    (void)program_expect(0, restore, NULL);
    return false;
}

void test_kills_in_restore(struct cluster *cluster)
{
    enum { KILLS_DEFAULT = 6 };
    static const struct load large = {"restored", 1, 4000, 1000};
    char directory[CLUSTER_PATH_BYTES + 64], file[CLUSTER_PATH_BYTES + 64], port[16], address[64];
    struct cluster other;
    cluster_add_option(cluster, CLUSTER_PATIENT_REQUESTS);
    cluster_start(cluster);
    load_write(cluster, 0, &large);
    (void)snprintf(directory, sizeof(directory), "%s/restored", cluster->directory);
    (void)snprintf(file, sizeof(file), "%s/backup", cluster->directory);
    (void)snprintf(port, sizeof(port), "%u", cluster->nodes[0].redis_port);
    const char *tool = program_quorumctl(cluster);
    (void)program_expect(0, (const char *const[]){tool, "backup", file, "-p", port, NULL}, NULL);
    cluster_kill_all(cluster);

    cluster_init(&other, cluster->binary, directory, 1);
    other.peers[0] = '\0';
    (void)snprintf(address, sizeof(address), "127.0.0.1:%u", other.nodes[0].raft_port);
    const char *const restore[] = {tool,     "restore", file, other.nodes[0].data, "--id", "node-1",
                                   "--raft", address,   NULL};
    uint64_t random = check_now_ms();
    uint64_t begin_ms = check_now_ms();
    (void)program_expect(0, restore, NULL);
    uint32_t takes_ms = (uint32_t)(check_now_ms() - begin_ms) + 1;
    uint32_t kills = kills_wanted(KILLS_DEFAULT);
    uint32_t whole = 0;
    for (uint32_t i = 0; i < kills; i++) {
        files_remove_tree(other.nodes[0].data);
        pid_t pid = program_start(restore);
        check_sleep_ms(check_random(&random, takes_ms));
        CHECK(kill(pid, SIGKILL) == 0 && waitpid(pid, NULL, 0) == pid);
        whole += finish_restore(&other, restore);
        launch_alone(&other, 0);
        load_check(&other, 0, &large);
        cluster_kill_all(&other);
    }
    check_note("%u kills, %u of them when all was in place", kills, whole);
}

/* ---- Backups in series ---- */

/* Options of quorumctl backup that add one to the directory, from the first node. */
struct series_command {
    char port[16];
    const char *arguments[PROGRAM_ARGUMENTS_MAX];
};

static void make_command(const struct cluster *cluster, const char *directory, const char *every,
                         struct series_command *out)
{
    *out = (struct series_command){
        .arguments = {program_quorumctl(cluster), "backup", "--to", directory, "-p", out->port}};
    (void)snprintf(out->port, sizeof(out->port), "%u", cluster->nodes[0].redis_port);
    if (every != NULL) {
        out->arguments[6] = "--every";
        out->arguments[7] = every;
    }
}

static void set_number(struct cluster *cluster, uint32_t number)
{
    redisContext *client = redis_client_open(cluster->nodes[0].redis_port);
    expect(client, "+OK", "SET number %u", number);
    redisFree(client);
}

/* Writes, and waits for a backup that has it. */
static void await_another(struct cluster *cluster, const char *directory, uint32_t number)
{
    struct patience patience = patience_begin(cluster, PATIENCE_IDLE_MS);
    uint32_t before = files_count(directory, "quorum-");
    set_number(cluster, number);
    while (files_count(directory, "quorum-") <= before) {
        CHECK(patience_lasts(&patience));
        check_sleep_ms(50);
    }
}

/* Verifies all, and returns the path of the oldest. */
static const char *check_series(const struct cluster *cluster, const char *directory)
{
    static char oldest[CLUSTER_PATH_BYTES + 384];
    char path[CLUSTER_PATH_BYTES + 384];
    struct dirent **entries;
    int count = scandir(directory, &entries, NULL, alphasort);
    oldest[0] = '\0';
    for (int i = 0; i < count; i++) {
        if (strncmp(entries[i]->d_name, "quorum-", 7) == 0) {
            const char *const verify[] = {program_quorumctl(cluster), "verify", path, NULL};
            (void)snprintf(path, sizeof(path), "%s/%s", directory, entries[i]->d_name);
            (void)program_expect(0, verify, NULL);
            if (oldest[0] == '\0') {
                memcpy(oldest, path, sizeof(oldest));
            }
        }
        free(entries[i]);
    }
    free(entries);
    CHECK(oldest[0] != '\0');
    return oldest;
}

static void kill_in_backups(struct cluster *cluster, const char *directory)
{
    struct series_command command;
    make_command(cluster, directory, NULL, &command);
    for (uint32_t i = 0; i < 8; i++) {
        int status;
        set_number(cluster, 1000 + i);
        pid_t pid = program_start(command.arguments);
        check_sleep_ms(15 * i);
        (void)kill(pid, SIGKILL);
        CHECK(waitpid(pid, &status, 0) == pid);
        (void)check_series(cluster, directory);
        (void)program_expect(0, command.arguments, NULL);
        CHECK(files_count(directory, "quorum.part") == 0);
    }
}

/* There is room for one and a half. */
static void fill_disk_by_backups(struct cluster *cluster, const char *directory, uint64_t bytes)
{
    struct series_command command;
    small_disk_mount(directory, bytes + bytes / 2);
    make_command(cluster, directory, NULL, &command);
    (void)program_expect(0, command.arguments, NULL);
    set_number(cluster, 2000);
    expect_in(program_expect(4, command.arguments, NULL), "No space left on device");
    CHECK(files_count(directory, "quorum") == 1);
    (void)check_series(cluster, directory);
    small_disk_unmount(directory);
}

static void restore_oldest(struct cluster *cluster, const char *file)
{
    struct cluster other;
    char directory[CLUSTER_PATH_BYTES + 64];
    (void)snprintf(directory, sizeof(directory), "%s/restored", cluster->directory);
    cluster_init(&other, cluster->binary, directory, 1);
    const char *const restore[] = {
        program_quorumctl(cluster), "restore", file, other.nodes[0].data, "--id", "node-1", NULL};
    (void)program_expect(0, restore, NULL);
    launch_alone(&other, 0);
    load_check(&other, 0, &load);
    redisContext *client = redis_client_open(other.nodes[0].redis_port);
    expect(client, "\"1\"", "GET number");
    redisFree(client);
    cluster_kill_all(&other);
}

/* Whoever makes it and the node may end at any moment. */
void test_backup_series(struct cluster *cluster)
{
    char directory[CLUSTER_PATH_BYTES + 64], small[CLUSTER_PATH_BYTES + 64];
    struct series_command command;
    int status;
    bool has_small_disk = small_disk_try_begin();
    (void)snprintf(directory, sizeof(directory), "%s/series", cluster->directory);
    (void)snprintf(small, sizeof(small), "%s/small", cluster->directory);
    cluster_start(cluster);
    load_write(cluster, 0, &load);
    set_number(cluster, 1);
    make_command(cluster, directory, NULL, &command);
    (void)program_expect(0, command.arguments, NULL);
    uint64_t bytes = files_size_of(directory, "quorum-");

    make_command(cluster, directory, "1s", &command);
    pid_t pid = program_start(command.arguments);
    await_another(cluster, directory, 2);
    cluster_kill(cluster, 0);
    check_sleep_ms(1500);
    cluster_restart(cluster, 0);
    await_another(cluster, directory, 3);
    CHECK(kill(pid, SIGKILL) == 0 && waitpid(pid, &status, 0) == pid);

    kill_in_backups(cluster, directory);
    CHECK(files_size_of(directory, "quorum-") < 4 * bytes);
    restore_oldest(cluster, check_series(cluster, directory));
    if (has_small_disk) {
        fill_disk_by_backups(cluster, small, bytes);
    }
}

/* ---- verify ---- */

void test_verify(struct cluster *cluster)
{
    cluster_start(cluster);
    load_write(cluster, 0, &load);
    redisContext *client = redis_client_open(cluster->nodes[0].redis_port);
    expect(client, "+OK", "SAVE");
    redisFree(client);
    const char *const verify[] = {program_quorumctl(cluster), "verify", cluster->nodes[0].data,
                                  NULL};
    const char *const log[] = {program_quorumctl(cluster), "log", cluster->nodes[0].data, NULL};
    CHECK(program_run(verify, NULL)->status != 0); /* it runs */
    cluster_stop(cluster, 0);
    (void)program_expect(0, verify, NULL);
    expect_in(program_expect(0, log, NULL), "recovery:0");
    static const char *const files[] = {"raft.db", "state.db"};
    for (uint32_t i = 0; i < 2; i++) {
        files_replace_in(cluster->nodes[0].data, files[i], "1-500-", "2-500-");
        expect_in(program_expect(1, verify, NULL), files[i]);
        files_replace_in(cluster->nodes[0].data, files[i], "2-500-", "1-500-");
    }
    (void)program_expect(0, verify, NULL);
    cluster_restart(cluster, 0);
    (void)cluster_wait_leader(cluster);
    load_check(cluster, 0, &load);
    cluster_check_agreement(cluster);
}

static const char *status_of(const struct cluster *cluster, uint32_t node, int status)
{
    char port[16];
    (void)snprintf(port, sizeof(port), "%u", cluster->nodes[node].redis_port);
    const char *const arguments[] = {program_quorumctl(cluster), "status", "-p", port, NULL};
    return program_expect(status, arguments, NULL);
}

/* What a node says of itself in the columns TERM, LAST, COMMIT, APPLIED and SNAPSHOT. */
struct figures {
    uint64_t of[5];
};

static struct figures figures_of(struct cluster *cluster, uint32_t node)
{
    static const char *const fields[] = {"raft_term", "raft_last_index", "raft_commit_index",
                                         "raft_applied_index", "snapshot_index"};
    struct figures figures;
    for (uint32_t i = 0; i < 5; i++) {
        figures.of[i] = cluster_get_number(cluster, node, fields[i]);
    }
    return figures;
}

static struct figures figures_shown(const char *said, const char *name)
{
    struct figures figures;
    unsigned long long shown[5];
    const char *row = strstr(said, name);
    CHECK(row != NULL);
    /* Between two of them is LAG, and before all of them stand the name and the role. */
    CHECK(sscanf(row, "%*s %*s %llu %llu %llu %llu %*u %llu", &shown[0], &shown[1], &shown[2],
                 &shown[3], &shown[4]) == 5);
    for (uint32_t i = 0; i < 5; i++) {
        figures.of[i] = shown[i];
    }
    return figures;
}

/* The table shows what the node says: asked before and after, for the log may go on meanwhile. */
static void check_figures(struct cluster *cluster, uint32_t node)
{
    struct patience patience = patience_begin(cluster, PATIENCE_IDLE_MS);
    struct figures before, after, shown;
    do {
        CHECK(patience_lasts(&patience));
        before = figures_of(cluster, node);
        shown = figures_shown(status_of(cluster, 0, 0), cluster->nodes[node].name);
        after = figures_of(cluster, node);
    } while (memcmp(&before, &after, sizeof(before)) != 0);
    for (uint32_t i = 0; i < 5; i++) {
        if (shown.of[i] != before.of[i]) {
            FAIL("figure %u of node-%u is %llu, and status shows %llu", i, node + 1,
                 (unsigned long long)before.of[i], (unsigned long long)shown.of[i]);
        }
    }
}

static void check_json(struct cluster *cluster)
{
    char port[16], term[32];
    (void)snprintf(port, sizeof(port), "%u", cluster->nodes[0].redis_port);
    (void)snprintf(term, sizeof(term), "\"term\": %llu,",
                   (unsigned long long)cluster_get_number(cluster, 0, "raft_term"));
    const char *const arguments[] = {
        program_quorumctl(cluster), "status", "--json", "-p", port, NULL};
    expect_in(program_expect(0, arguments, NULL), term);
}

/* The last line says who keeps the cluster from the next level; here nobody does, in a moment. */
static void check_level(struct cluster *cluster)
{
    struct patience patience = patience_begin(cluster, PATIENCE_IDLE_MS);
    char line[32];
    (void)snprintf(line, sizeof(line), "\nlevel %d\n", LEVEL_LATEST);
    const char *said;
    do {
        CHECK(patience_lasts(&patience));
        said = status_of(cluster, 0, 0);
    } while (strstr(said, line) == NULL);
}

/* All nodes, whichever is asked; it exits with 1 when a majority does not answer. */
void test_status(struct cluster *cluster)
{
    cluster_start(cluster);
    uint32_t leader = cluster_wait_leader(cluster);
    redisContext *client = redis_client_open(cluster->nodes[leader].redis_port);
    expect(client, "+OK", "SAVE");
    for (uint32_t i = 0; i < 50; i++) {
        expect(client, "+OK", "SET key %u", i); /* So that no two indexes are the same. */
    }
    redisFree(client);
    for (uint32_t node = 0; node < 3; node++) {
        check_figures(cluster, node);
    }
    check_json(cluster);
    check_level(cluster);
    uint32_t gone = cluster_other(cluster, leader);
    for (uint32_t node = 0; node < 3; node++) {
        const char *said = status_of(cluster, node, 0);
        expect_in(said, "node-1");
        expect_in(said, "node-2");
        expect_in(said, "node-3");
        expect_in(said, "leader");
        CHECK(strstr(said, "refused") == NULL);
    }
    cluster_kill(cluster, gone);
    expect_in(status_of(cluster, leader, 0), "refused");
    cluster_kill(cluster, leader);
    (void)status_of(cluster, 0 + 1 + 2 - leader - gone, 1);
}
