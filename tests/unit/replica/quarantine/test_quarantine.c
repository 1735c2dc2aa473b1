/* test_quarantine.c -- nodes that die twice in a command, QUORUM SKIP and QUORUM RETRY. */
#include <inttypes.h>
#include <stdio.h>

#include "lib/unit.h"
#include "lib/unit_log.h"
#include "replica/quarantine/quarantine.h"
#include "replica/quarantine/skips.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "unit/replica/three_nodes.h"

#define OK "+OK\r\n"
#define NIL "$-1\r\n"
#define EXPECT_PART(text, part) CU_ASSERT_PTR_NOT_NULL(strstr(text, part))

enum { ALL = 7, SEEDS = 8 };

/* The peers see their links break and come back, as they do when a process restarts. */
static void start(uint32_t number)
{
    lab_network_drop_for(&lab.network, number);
    lab_start(&lab.nodes[number]);
    for (uint32_t i = 0; i < 3; i++) {
        struct lab_node *peer = &lab.nodes[i];
        if (i != number && peer->replica != NULL) {
            lab_begin_turn(peer);
            replica_on_peer_unreachable(peer->replica, lab_id(number));
            replica_on_peer_connected(peer->replica, lab_id(number), lab_level(&lab.nodes[number]));
        }
    }
    lab_client_deinit(&clients[number]);
    lab_client_open(&clients[number], &lab.nodes[number], NULL);
}

static void restart(uint32_t number)
{
    lab_crash(&lab.nodes[number]);
    start(number);
}

/* Runs the cluster and restarts the given nodes when they die. Returns the number of deaths. */
static uint32_t supervise(unsigned nodes)
{
    uint32_t deaths = 0;
    for (int round = 0; round < 60; round++) {
        lab_run_for(&lab, 100);
        for (uint32_t i = 0; i < 3; i++) {
            if ((nodes >> i & 1) != 0 && lab.nodes[i].replica == NULL) {
                deaths++;
                start(i);
            }
        }
    }
    return deaths;
}

/* Commands that contain "fatal" kill the given nodes, a bit for each. */
static void open_with(struct lab_options options, unsigned mortal)
{
    options.nodes_count = 3;
    unit_log_keep(LOGGER_ERROR);
    (void)open_three_with(&options);
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].disk.death.fatal_word = (mortal >> i & 1) != 0 ? "fatal" : NULL;
        restart(i);
    }
    lab_run_for(&lab, 3000);
    lab.allows_divergence = mortal != ALL;
}

static void close_lab(void)
{
    close_three();
    CU_ASSERT_EQUAL(unit_log_count_kept("diverged"), 0);
}

static void open_mortal(uint64_t seed, unsigned mortal)
{
    open_with((struct lab_options){.seed = seed}, mortal);
}

static uint64_t quarantined_at(uint32_t number)
{
    const struct quarantined_command *command = replica_quarantined(lab.nodes[number].replica);
    return command == NULL ? 0 : command->position.index;
}

static const char *order(uint32_t number, const char *verb, uint64_t index, const char *option)
{
    char words[64];
    (void)snprintf(words, sizeof(words), "QUORUM %s %" PRIu64 "%s", verb, index, option);
    lab_client_say(&clients[number], words);
    const char *reply = "";
    for (int i = 0; i < 600 && reply[0] == '\0'; i++) {
        reply = lab_client_hear(&clients[number], 10);
    }
    return reply;
}

static void expect_everywhere(const char *words, const char *reply)
{
    lab_run_for(&lab, 5000);
    for (uint32_t i = 0; i < 3; i++) {
        CU_ASSERT_PTR_NOT_NULL_FATAL(lab.nodes[i].replica);
        expect(&clients[i], words, reply);
        CU_ASSERT_EQUAL(keyspace_content_hash(lab.nodes[i].replica->keyspace),
                        keyspace_content_hash(lab.nodes[0].replica->keyspace));
    }
}

/* Sends one entry with a fatal command in the middle, and returns where node 0 is quarantined. */
static uint64_t poison(unsigned supervised)
{
    lab_client_say(&clients[0], "INCR n");
    lab_client_say(&clients[0], "SET fatal 1");
    lab_client_say(&clients[0], "INCR n");
    (void)supervise(supervised);
    CU_ASSERT_NOT_EQUAL_FATAL(quarantined_at(0), 0);
    return quarantined_at(0);
}

#define READ_BACK "MGET n fatal"
#define WITHOUT_FATAL "*2\r\n$1\r\n2\r\n" NIL
#define WITH_FATAL "*2\r\n$1\r\n2\r\n$1\r\n1\r\n"

UNIT_TEST(replica_quarantine, two_deaths_quarantine_and_skip_recovers_from_any_node)
{
    for (uint32_t seed = 1; seed <= SEEDS; seed++) {
        open_mortal(seed, ALL);
        expect(&clients[0], "SADD s a b c d e f g h", ":8\r\n");
        lab_client_say(&clients[0], "SPOP s");
        lab_client_say(&clients[0], "SET fatal 1");
        lab_client_say(&clients[0], "SPOP s");
        CU_ASSERT_EQUAL(supervise(ALL), 6);
        uint64_t index = quarantined_at(0);
        CU_ASSERT(index > 0 && quarantined_at(1) == index && quarantined_at(2) == index);
        CU_ASSERT_PTR_NOT_NULL(lab_leader(&lab));
        CU_ASSERT_STRING_EQUAL(order(seed % 3, "SKIP", index, ""), OK);
        expect_everywhere("SCARD s", ":6\r\n");
        expect_everywhere("GET fatal", NIL);
        for (uint32_t i = 0; i < 3; i++) {
            restart(i);
        }
        CU_ASSERT_EQUAL(supervise(ALL), 0);
        expect_everywhere("SCARD s", ":6\r\n");
        close_lab();
    }
}

UNIT_TEST(replica_quarantine, a_quarantined_node_names_the_command_and_refuses_data_at_once)
{
    open_mortal(1, ALL);
    expect(&clients[0], "ACL SETUSER app on >pw ~* +@all -@admin", OK);
    expect(&clients[0], "AUTH app pw", OK);
    uint64_t index = poison(ALL);
    restart(0);
    CU_ASSERT_EQUAL(supervise(ALL), 0);
    CU_ASSERT_EQUAL(quarantined_at(0), index);
    const char *info = ask(&clients[0], "INFO raft");
    EXPECT_PART(info, "raft_quarantined_command:set\r\nraft_quarantined_user:app\r\n");
    EXPECT_PART(info, "raft_is_ready:no");
    expect(&clients[0], "PING", "+PONG\r\n");
    static const char *const refused[] = {"GET n", "SET n 1", "BLPOP l 0", "EVAL return 0", "SAVE"};
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
        EXPECT_PART(lab_client_ask(&clients[0], refused[i], 5), "-CLUSTERDOWN This node is quar");
    }
    lab_crash(&lab.nodes[0]);
    lab.nodes[0].disk.commit_index = 0;
    lab_isolate(&lab.nodes[0]);
    start(0);
    expect(&clients[0], "AUTH app pw", OK);
    EXPECT_PART(order(0, "SKIP", index, ""), "-NOPERM");
    close_lab();
}

UNIT_TEST(replica_quarantine, careless_requests_change_nothing)
{
    open_mortal(2, ALL);
    EXPECT_PART(order(0, "SKIP", 2, " FORCE"), "-NOTQUARANTINED No member");
    EXPECT_PART(order(0, "RETRY", 2, ""), "-NOTQUARANTINED This node");
    uint64_t index = poison(ALL);
    EXPECT_PART(order(1, "SKIP", index - 1, " FORCE"), "-NOTQUARANTINED The quarantined entry is");
    EXPECT_PART(order(1, "SKIP", INT64_MAX, ""), "-NOTQUARANTINED The quarantined entry is");
    EXPECT_PART(order(1, "RETRY", index + 1, ""), "-NOTQUARANTINED The quarantined entry is");
    EXPECT_PART(order(1, "SKIP", 0, ""), "-ERR not a log index");
    EXPECT_PART(ask(&clients[1], "QUORUM SKIP -1"), "-ERR not a log index");
    EXPECT_PART(order(1, "SKIP", index, " FETCH"), "-ERR syntax");
    EXPECT_PART(order(1, "SKIP", index, " FORCE FORCE"), "-ERR syntax");
    lab_crash(&lab.nodes[1]);
    lab_crash(&lab.nodes[2]);
    lab_run_for(&lab, 2000);
    EXPECT_PART(order(0, "SKIP", index, ""), "-CLUSTERDOWN");
    CU_ASSERT_EQUAL(quarantined_at(0), index);
    close_lab();
}

UNIT_TEST(replica_quarantine, a_repeated_skip_appends_no_second_entry)
{
    open_mortal(3, ALL);
    uint64_t index = poison(ALL);
    uint32_t lagging = lab_follower(&lab)->number;
    lab_isolate(&lab.nodes[lagging]);
    uint32_t leader = lab_leader(&lab)->number;
    CU_ASSERT_STRING_EQUAL(order(leader, "SKIP", index, ""), OK);
    lab_run_for(&lab, 1000);
    char words[64];
    (void)snprintf(words, sizeof(words), "QUORUM SKIP %" PRIu64 " FORCE", index);
    (void)lab_client_ask(&clients[leader], words, 50);
    /* The report of the lagging member, which is still quarantined, overtakes the log. */
    const struct replica *stuck = lab.nodes[lagging].replica;
    struct peer_message message = {.type = PEER_MESSAGE_SKIP_REPORT, .from = lab_id(lagging)};
    message.skip_report = (struct peer_skip_report){index,
                                                    stuck->commit_index,
                                                    index - 1,
                                                    index,
                                                    replica_quarantined(stuck)->position.offset,
                                                    APPLY_QUARANTINED};
    lab_begin_turn(&lab.nodes[leader]);
    CU_ASSERT_EQUAL(replica_on_message(lab.nodes[leader].replica, &message), RESULT_OK);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[leader], 3000), OK);
    for (uint32_t i = 0; i < 9; i++) {
        lab_network_cut(&lab.network, i / 3, i % 3, false);
    }
    expect_everywhere(READ_BACK, WITHOUT_FATAL);
    CU_ASSERT_EQUAL(lab.nodes[leader].replica->skips->count, 1);
    close_lab();
}

UNIT_TEST(replica_quarantine, two_fatal_commands_of_one_entry_are_skipped_one_by_one)
{
    open_mortal(4, ALL);
    lab_client_say(&clients[0], "SET fatal 0");
    uint64_t index = poison(ALL);
    CU_ASSERT_STRING_EQUAL(order(0, "SKIP", index, ""), OK);
    CU_ASSERT_EQUAL(supervise(ALL), 6);
    CU_ASSERT_EQUAL(quarantined_at(0), index);
    CU_ASSERT_STRING_EQUAL(order(0, "SKIP", index, ""), OK);
    expect_everywhere(READ_BACK, WITHOUT_FATAL);
    close_lab();
}

/* After a restart, a node does not know at once that the first SKIP is committed. */
UNIT_TEST(replica_quarantine, a_skipped_command_does_not_quarantine_a_node_again)
{
    open_mortal(4, ALL);
    lab_client_say(&clients[0], "SET fatal 0");
    uint64_t index = poison(ALL);
    CU_ASSERT(unit_log_count_kept("(number 1 of the entry)") > 0);
    unit_log_keep(LOGGER_ERROR);
    CU_ASSERT_STRING_EQUAL(order(0, "SKIP", index, ""), OK);
    lab_run_for(&lab, 1000);
    for (uint32_t i = 0; i < 3; i++) {
        CU_ASSERT_PTR_NULL_FATAL(lab.nodes[i].replica);
        lab.nodes[i].disk.commit_index = 0;
        start(i);
        lab_run_for(&lab, 10);
        CU_ASSERT_EQUAL(quarantined_at(i), 0);
    }
    CU_ASSERT_EQUAL(supervise(ALL), 3);
    CU_ASSERT(unit_log_count_kept("(number 3 of the entry)") > 0);
    close_lab();
}

static void send_numbered_transaction(void)
{
    expect(&clients[0], "CLIENT SESSION writer 1", ":1\r\n");
    expect(&clients[0], "MULTI", OK);
    expect(&clients[0], "INCR n", "+QUEUED\r\n");
    expect(&clients[0], "SET fatal 1", "+QUEUED\r\n");
    lab_client_say(&clients[0], "EXEC");
}

UNIT_TEST(replica_quarantine, a_transaction_fails_as_a_whole_and_its_retry_gets_the_error)
{
    open_mortal(5, ALL);
    send_numbered_transaction();
    (void)supervise(ALL);
    EXPECT_PART(ask(&clients[0], "INFO raft"), "raft_quarantined_command:exec\r\n");
    CU_ASSERT_STRING_EQUAL(order(2, "SKIP", quarantined_at(0), ""), OK);
    expect_everywhere(READ_BACK, "*2\r\n" NIL NIL);
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].disk.death.fatal_word = NULL; /* a second run would now show in the keys */
    }
    send_numbered_transaction();
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[0], 300), "-" SKIPS_ERROR "\r\n");
    expect_everywhere(READ_BACK, "*2\r\n" NIL NIL);
    close_lab();
}

/* More entries than one append message holds lie between the command and its SKIP. */
static void fill_the_log(void)
{
    struct lab_node *leader = lab_leader(&lab);
    for (uint32_t i = 0; i < 3 * LIMIT_APPEND_ENTRIES; i++) {
        lab_begin_turn(leader);
        const struct slice words[] = {SLICE_LITERAL("INCR"), SLICE_LITERAL("filler")};
        replica_write_owed(leader->replica, 0, words, 2);
        lab_run_for(&lab, 5);
        struct batch *batch = batches_first_sent(&leader->replica->batches);
        if (batch != NULL) { /* a stuck node would not send more than a few batches */
            batches_remove(&leader->replica->batches, batch);
        }
    }
}

UNIT_TEST(replica_quarantine, a_lagging_member_skips_without_dying)
{
    open_mortal(6, ALL);
    lab_crash(&lab.nodes[2]);
    lab_run_for(&lab, 2000);
    uint64_t index = poison(3);
    fill_the_log();
    CU_ASSERT(lab_leader(&lab)->replica->commit_index > index + 2 * LIMIT_APPEND_ENTRIES);
    restart(lab_leader(&lab)->number);
    (void)supervise(3);
    CU_ASSERT_STRING_EQUAL(order(1, "SKIP", index, ""), OK);
    start(2);
    CU_ASSERT_EQUAL(supervise(ALL), 0);
    expect_everywhere(READ_BACK, WITHOUT_FATAL);
    CU_ASSERT_EQUAL(lab.nodes[2].replica->receive->installs, 0);
    close_lab();
}

/* The two members that have applied the command are a majority, and have compared their hashes. */
UNIT_TEST(replica_quarantine, members_that_applied_the_command_need_force_and_fetch_the_state)
{
    for (uint32_t seed = 1; seed <= SEEDS; seed++) {
        open_mortal(seed, 1);
        uint64_t index = poison(ALL);
        expect(&clients[1], READ_BACK, WITH_FATAL);
        EXPECT_PART(order(seed % 3, "SKIP", index, ""), "-APPLIED node-");
        expect(&clients[1], "SET later 1", OK);
        expect(&clients[2], "SAVE", OK);
        lab_run_for(&lab, 3000);
        CU_ASSERT_STRING_EQUAL(order(seed % 3, "SKIP", index, " FORCE"), OK);
        if (seed % 2 == 0) {
            restart(2); /* from a snapshot that contains the command */
        }
        CU_ASSERT_EQUAL(supervise(ALL), 0);
        expect_everywhere(READ_BACK, WITHOUT_FATAL);
        expect_everywhere("GET later", "$1\r\n1\r\n");
        close_lab();
    }
}

/* Node 2 is down, with a snapshot that contains the command. */
static void skip_without_node_2(void)
{
    open_mortal(7, 3);
    uint64_t index = poison(ALL);
    expect(&clients[2], "SAVE", OK);
    lab_crash(&lab.nodes[2]);
    (void)supervise(3);
    CU_ASSERT_STRING_EQUAL(order(0, "SKIP", index, ""), OK);
}

UNIT_TEST(replica_quarantine, a_member_that_was_down_discards_the_applied_command)
{
    skip_without_node_2();
    start(2);
    CU_ASSERT_EQUAL(supervise(ALL), 0);
    CU_ASSERT_EQUAL(lab.nodes[2].replica->receive->installs, 1);
    expect_everywhere(READ_BACK, WITHOUT_FATAL);
    close_lab();
}

/* Does to the disk of a node that is down what quorumctl recover does. */
static void make_sole_member(uint32_t number, struct raft_configuration configuration)
{
    struct lab_disk *disk = &lab.nodes[number].disk;
    struct buf encoded = {0};
    configuration.members[0] = *raft_configuration_find(&configuration, lab_id(number));
    configuration.members_count = 1;
    raft_configuration_encode(&configuration, &encoded);
    disk->hard_state = (struct raft_hard_state){.term = disk->hard_state.term + 1};
    lab_disk_append(disk, &(struct raft_entry){.index = lab_disk_last_index(disk) + 1,
                                               .term = disk->hard_state.term,
                                               .type = RAFT_ENTRY_CONFIGURATION,
                                               .payload = blob_copy(buf_slice(&encoded))});
    buf_deinit(&encoded);
}

/* Its log holds the state hashes of the lost majority, which had skipped the command. */
UNIT_TEST(replica_quarantine, a_recovered_survivor_serves_the_state_that_contains_the_command)
{
    skip_without_node_2();
    lab_run_for(&lab, 5000);
    expect(&clients[0], "SET later 1", OK);
    lab.nodes[2].state.fails_per_mille = 1000; /* it gets the log, but no snapshot */
    start(2);
    lab_run_for(&lab, 5000);
    CU_ASSERT_EQUAL(lab.nodes[2].replica->receive->installs, 0);
    struct raft_configuration configuration = *replica_configuration(lab.nodes[2].replica);
    for (uint32_t i = 0; i < 3; i++) {
        lab_crash(&lab.nodes[i]);
    }
    lab.nodes[2].state.fails_per_mille = 0;
    make_sole_member(2, configuration);
    unit_log_keep(LOGGER_WARNING);
    start(2);
    lab_run_for(&lab, 5000);
    CU_ASSERT_PTR_NOT_NULL_FATAL(lab.nodes[2].replica);
    expect(&clients[2], "EXISTS fatal later", ":2\r\n");
    CU_ASSERT_EQUAL(unit_log_count_kept("keeps the command's effects"), 1);
    close_lab();
}

/* A snapshot from between the two commands would look as if it contained the first. */
UNIT_TEST(replica_quarantine, no_snapshot_is_saved_between_a_command_and_its_skip)
{
    open_with((struct lab_options){.seed = 8, .snapshot = {.log_entries = 1}}, 1);
    uint64_t first = poison(ALL);
    expect(&clients[1], "SET fatal 2", OK);
    CU_ASSERT_STRING_EQUAL(order(0, "SKIP", first, " FORCE"), OK);
    CU_ASSERT_EQUAL(supervise(ALL), 2);
    CU_ASSERT(quarantined_at(0) > first);
    CU_ASSERT(lab.nodes[0].state.saved.meta.index < first);
    CU_ASSERT_STRING_EQUAL(order(0, "SKIP", quarantined_at(0), " FORCE"), OK);
    CU_ASSERT_EQUAL(supervise(ALL), 0);
    expect_everywhere(READ_BACK, WITHOUT_FATAL);
    close_lab();
}

UNIT_TEST(replica_quarantine, retry_runs_the_command_again_and_fetch_gets_past_it)
{
    for (int fetches = 0; fetches < 2; fetches++) {
        open_mortal(9, 1);
        uint64_t index = poison(ALL);
        CU_ASSERT_STRING_EQUAL(order(0, "RETRY", index, ""), OK);
        CU_ASSERT_EQUAL(supervise(ALL), 1);
        CU_ASSERT_EQUAL(quarantined_at(0), index);
        lab.nodes[0].disk.death.fatal_word = fetches ? "fatal" : NULL;
        CU_ASSERT_STRING_EQUAL(order(0, "RETRY", index, fetches ? " FETCH" : ""), OK);
        expect_everywhere(READ_BACK, WITH_FATAL);
        restart(0);
        CU_ASSERT_EQUAL(supervise(ALL), 0);
        CU_ASSERT_EQUAL(quarantined_at(0), 0);
        close_lab();
    }
}

UNIT_TEST(replica_quarantine, a_quarantined_leader_hands_over_to_a_healthy_voter)
{
    open_mortal(10, 1);
    (void)poison(ALL);
    lab_client_say(&clients[1], "QUORUM TRANSFER node-1");
    uint64_t term = lab_leader(&lab)->replica->status.term;
    lab_run_for(&lab, 3000);
    CU_ASSERT(lab_leader(&lab)->number != 0 && lab_leader(&lab)->replica->status.term == term + 2);
    close_lab();
}

UNIT_TEST(replica_quarantine, single_deaths_in_different_commands_are_no_quarantine)
{
    open_mortal(11, 1);
    static const char *const words[] = {"first", "second", "first"};
    expect(&clients[1], "MSET first 1", OK);
    expect(&clients[1], "MSET second 1", OK);
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        lab.nodes[0].disk.death.fatal_word = words[i];
        restart(0);
        lab_run_for(&lab, 2000);
        CU_ASSERT_PTR_NULL(lab.nodes[0].replica);
        lab.nodes[0].disk.death.fatal_word = NULL;
        start(0);
        expect_everywhere("EXISTS first second", ":2\r\n");
    }
    close_lab();
}

#define ENDLESS "EVAL redis.call('INCR','m');repeat(tostring)(1)until(false)--fatal 0"

/* Node 2 is in the middle of the script, and has answered no client. */
UNIT_TEST(replica_quarantine, a_member_in_the_middle_of_the_script_needs_no_force)
{
    open_with((struct lab_options){.seed = 12, .script_part_steps = 100000}, 3);
    lab_client_say(&clients[0], ENDLESS);
    for (int i = 0; i < 40 && (i < 2 || quarantined_at(0) == 0 || quarantined_at(1) == 0); i++) {
        lab_run_for(&lab, 200);
        for (uint32_t j = 0; j < 2; j++) {
            if (lab.nodes[j].replica == NULL) {
                start(j);
            }
        }
    }
    lab_run_for(&lab, 1000); /* the next leader commits the script */
    CU_ASSERT_TRUE(replica_is_paused(lab.nodes[2].replica));
    CU_ASSERT_STRING_EQUAL(order(0, "SKIP", quarantined_at(0), ""), OK);
    CU_ASSERT_EQUAL(supervise(ALL), 0);
    expect_everywhere("GET m", NIL);
    close_lab();
}

UNIT_TEST(replica_quarantine, skip_needs_every_member_to_know_it_whatever_level_is_applied)
{
    open_with((struct lab_options){.seed = 13, .outdated = 4}, ALL);
    lab_crash(&lab.nodes[2]);
    lab_run_for(&lab, 2000);
    uint64_t index = poison(3);
    EXPECT_PART(order(0, "SKIP", index, " FORCE"), "-ERR node-3 is down, or runs a version");
    lab.nodes[2].level = 0;
    (void)supervise(ALL);
    CU_ASSERT_EQUAL(keyspace_level(lab.nodes[0].replica->keyspace), LEVEL_FIRST);
    CU_ASSERT_STRING_EQUAL(order(0, "SKIP", index, ""), OK);
    expect_everywhere(READ_BACK, WITHOUT_FATAL);
    CU_ASSERT_EQUAL(keyspace_level(lab.nodes[0].replica->keyspace), LEVEL_LATEST);
    close_lab();
}

/* The script uses up its origin's share of the entry only where it runs (fair_share.h). */
UNIT_TEST(replica_quarantine, force_keeps_the_writes_that_followed_an_expensive_command)
{
    const struct slice script[] = {
        SLICE_LITERAL("EVAL"),
        SLICE_LITERAL("for i = 1, 15000 do end redis.call('SET', 'fatal', 1)"), SLICE_LITERAL("0")};
    open_with((struct lab_options){.seed = 1, .script_part_steps = 20000}, 3);
    lab_client_send(&clients[2], script, 3);
    lab_client_say(&clients[2], "INCR n");
    (void)supervise(3);
    uint64_t index = quarantined_at(0);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[2], 1000), NIL ":1\r\n");
    expect(&clients[2], "INCR n", ":2\r\n");
    CU_ASSERT_STRING_EQUAL(order(0, "SKIP", index, " FORCE"), OK);
    expect_everywhere("MGET fatal n", "*2\r\n" NIL "$1\r\n2\r\n");
    expect(&clients[2], "INCR n", ":3\r\n");
    close_lab();
}
