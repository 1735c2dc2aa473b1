/* test_settings.c -- what a leader writes into the log for the cluster: level, epoch, first options
 * and first users; and what waits for a level meanwhile. */
#include "replica/read/currency.h"
#include "replica/settings/command_level.h"
#include "replica/settings/first_users.h"
#include "replica/settings/settings.h"
#include "replica/settings/shared_options.h"
#include "replica/write/give_up.h"
#include "replica/write/propose.h"
#include "unit/replica/lone.h"

static void open_at(uint32_t level)
{
    lone_open_with(&(struct lone_setup){.members = 3, .level = level});
}

/* 0: none. */
static uint32_t due_level(void)
{
    struct entry_settings settings;
    return settings_are_due(lone, LONE_WALL_MS, &settings) ? settings.level : 0;
}

static bool is_epoch_due(int64_t error_ms)
{
    struct entry_settings settings;
    return settings_are_due(lone, LONE_WALL_MS + error_ms, &settings) &&
           settings.epoch_ms == error_ms;
}

UNIT_TEST(replica_settings, a_new_cluster_takes_the_lowest_level_that_a_member_ever_named)
{
    open_at(LEVEL_FIRST);
    *lone->settings = (struct settings){0};
    lone_lead();
    settings_note_peer(lone, STRANGER, LEVEL_FIRST);
    settings_note_peer(lone, 3, 0);
    CU_ASSERT_EQUAL(due_level(), LEVEL_LATEST);
    settings_note_peer(lone, 2, LEVEL_LATEST);
    settings_note_peer(lone, 2, 2);
    settings_note_peer(lone, 2, 3);
    settings_note_peer(lone, 2, 0);
    CU_ASSERT_EQUAL(due_level(), 2);
    lone->settings->has_history = true;
    CU_ASSERT_EQUAL(due_level(), 0);
    lone_close();
}

UNIT_TEST(replica_settings, a_level_is_proposed_once_a_term_and_only_while_all_are_heard)
{
    open_at(LEVEL_FIRST);
    lone->settings->has_history = true;
    lone_follow(2);
    CU_ASSERT_EQUAL(due_level(), 0);
    CU_ASSERT_FALSE(settings_hold_commands(lone));
    lone_lead();
    CU_ASSERT_EQUAL(due_level(), LEVEL_LATEST);
    settings_proposed(lone, lone->applied_index);
    CU_ASSERT_EQUAL(due_level(), LEVEL_LATEST);
    settings_proposed(lone, lone->applied_index + 5);
    CU_ASSERT_EQUAL(due_level(), 0);
    lone_lead();
    CU_ASSERT_EQUAL(due_level(), LEVEL_LATEST);
    lone_pass(LONE_ELECTION_MS - 1);
    lone_acknowledge(3, lone->status.last_index);
    lone_wake(1);
    CU_ASSERT_EQUAL(due_level(), 0);
    lone_close();
}

UNIT_TEST(replica_settings, a_write_waits_for_the_entry_that_sets_the_level)
{
    open_at(LEVEL_FIRST);
    lone_lead();
    uint64_t batch = lone_write(NULL, SLICE_LITERAL("v"));
    lone->applied_term--;
    propose_entries(lone);
    CU_ASSERT_FALSE(replica_has_sent(lone, batch));
    lone->applied_term++;
    propose_entries(lone);
    CU_ASSERT_FALSE(replica_has_sent(lone, batch));
    lone_forget();
    propose_entries(lone);
    CU_ASSERT_TRUE(replica_has_sent(lone, batch));
    lone_close();
}

UNIT_TEST(replica_settings, the_epoch_moves_for_a_command_when_the_clock_is_over_500_ms_off)
{
    struct buf commands = {0};
    lone_put_command(&commands, "SET a 1", NULL);
    for (uint32_t level = LEVEL_EPOCH - 1; level <= LEVEL_EPOCH; level++) {
        open_at(level);
        settings_note_peer(lone, 2, level);
        lone_lead();
        CU_ASSERT_FALSE(is_epoch_due(501));
        struct peer_forward forward = {.header = {2, 1, 1, 1, (uint32_t)buf_size(&commands)},
                                       .commands = buf_slice(&commands)};
        inbox_receive(lone, 2, &forward);
        CU_ASSERT(!is_epoch_due(500) && !is_epoch_due(-500));
        CU_ASSERT_EQUAL(is_epoch_due(501), level == LEVEL_EPOCH);
        CU_ASSERT_EQUAL(is_epoch_due(-501), level == LEVEL_EPOCH);
        lone_close();
    }
    buf_deinit(&commands);
}

static void apply(uint32_t level, int64_t epoch_ms)
{
    lone->configuration_changed = false;
    settings_apply(lone, &(struct entry_settings){.level = level, .epoch_ms = epoch_ms});
}

UNIT_TEST(replica_settings, only_real_changes_after_the_start_are_logged)
{
    open_at(LEVEL_FIRST);
    lone_follow(2);
    ASSERT_LOGS(apply(2, 0), "every member supports feature level", 0); /* the cluster is empty */
    lone_run("SET a 1");
    ASSERT_LOGS(apply(3, 0), "every member supports feature level 3", 1);
    CU_ASSERT_TRUE(lone->configuration_changed);
    ASSERT_LOGS(apply(2, 0), "\n", 0);
    CU_ASSERT(!lone->configuration_changed && keyspace_level(lone->keyspace) == 3);
    ASSERT_LOGS(apply(3, 700), "the wall clock has moved by -700 ms", 1);
    lone->has_started = false;
    ASSERT_LOGS(apply(4, 0), "\n", 0);
    lone_close();
}

UNIT_TEST(replica_settings, the_latest_level_waits_for_the_first_member_that_lacks_it)
{
    uint32_t level = 0;
    open_at(LEVEL_LATEST - 1);
    CU_ASSERT_EQUAL(settings_find_behind(lone, &level), RAFT_ID_NONE);
    settings_note_peer(lone, 3, LEVEL_LATEST - 1);
    CU_ASSERT(settings_find_behind(lone, &level) == 3 && level == LEVEL_LATEST - 1);
    apply(LEVEL_LATEST, 0);
    CU_ASSERT_EQUAL(settings_find_behind(lone, &level), RAFT_ID_NONE);
    lone_close();
}

/* Whether a command and an option are both refused with the name of the absent member. */
static bool blames_member(void)
{
    char command[COMMAND_LEVEL_REFUSAL_BYTES] = "";
    char option[COMMAND_LEVEL_REFUSAL_BYTES] = "";
    CU_ASSERT(command_level_refuses(lone, command_lookup(SLICE_LITERAL("eval")), command));
    CU_ASSERT(command_level_refuses_option(lone, SLICE_LITERAL("maxmemory"), SLICE_LITERAL("1000"),
                                           option));
    bool blames = strstr(command, "node-3") != NULL;
    CU_ASSERT(unit_begins(command, blames ? "ERR " : "CLUSTERDOWN "));
    CU_ASSERT(unit_begins(option, blames ? "ERR " : "CLUSTERDOWN "));
    return blames;
}

UNIT_TEST(replica_settings, only_a_node_that_is_up_to_date_blames_an_absent_member)
{
    open_at(LEVEL_SCRIPTS - 1);
    lone_follow(2);
    (void)lone_append(slice_of(NULL, 0));
    lone_apply();
    settings_note_peer(lone, 3, 0);
    CU_ASSERT_FALSE(blames_member()); /* a new cluster does not wait for it */
    lone_run("SET a 1");
    lone->health.committed_index = lone->applied_index + 1;
    CU_ASSERT_FALSE(blames_member());
    lone->health.committed_index--;
    CU_ASSERT_TRUE(blames_member());
    lone_wake(3 * LONE_ELECTION_MS);
    CU_ASSERT_FALSE(blames_member());
    lone_follow(2);
    CU_ASSERT_FALSE(blames_member());
    lone_close();
}

/* Runs a part's turn, and drops what it gave to the log, as a timeout does. */
static bool proposes(void (*turn)(struct replica *replica))
{
    turn(lone);
    turn(lone);
    uint64_t count = batches_count_commands(&lone->batches);
    CU_ASSERT(count <= 1);
    give_up_held(lone);
    return count > 0;
}

UNIT_TEST(replica_settings, a_leader_makes_maxmemory_the_clusters_when_all_members_agree)
{
    const struct peer_node_info same = {.name = "node"};
    const struct peer_node_info others[] = {{.name = ""},
                                            {.name = "node", .memory_bytes_max = 1},
                                            {.name = "node", .eviction = PEER_EVICTS_ALL}};
    open_at(LEVEL_CLUSTER_OPTIONS);
    lone_lead();
    lone_receive_info(2, same);
    CU_ASSERT_FALSE(proposes(shared_options_turn));
    for (size_t i = 0; i < COUNT(others); i++) {
        lone_receive_info(3, others[i]);
        CU_ASSERT_FALSE(proposes(shared_options_turn));
    }
    lone_receive_info(3, same);
    CU_ASSERT_TRUE(proposes(shared_options_turn));
    CU_ASSERT_TRUE(proposes(shared_options_turn));
    lone_follow(2);
    CU_ASSERT_FALSE(proposes(shared_options_turn));
    lone_close();
}

UNIT_TEST(replica_settings, first_users_are_proposed_from_their_level_on_until_there_are_others)
{
    open_at(LEVEL_USERS - 1);
    lone_follow(2);
    replica_propose_users(lone, SLICE_LITERAL("user ann on\n"));
    ASSERT_LOGS(CU_ASSERT_FALSE(proposes(first_users_turn)), "\n", 0);
    apply(LEVEL_USERS, 0);
    CU_ASSERT_TRUE(proposes(first_users_turn));
    CU_ASSERT_TRUE(proposes(first_users_turn));
    lone_run("ACL SETUSER bob on");
    CU_ASSERT_FALSE(proposes(first_users_turn));
    lone_close();
}

static bool knows_users(void)
{
    currency_turn(lone);
    first_users_turn(lone);
    return replica_knows_users(lone);
}

UNIT_TEST(replica_settings, first_users_that_need_a_later_level_wait_for_it_with_one_warning)
{
    open_at(LEVEL_ACL_NAMES - 1);
    CU_ASSERT_FALSE(proposes(first_users_turn));
    replica_propose_users(lone, SLICE_LITERAL("user ann on +hexpire\n"));
    lone->first_users->level = LEVEL_ACL_NAMES;
    ASSERT_LOGS(CU_ASSERT_FALSE(proposes(first_users_turn)), "\n", 1);
    apply(LEVEL_ACL_NAMES, 0);
    CU_ASSERT_TRUE(proposes(first_users_turn));
    lone_close();
}

UNIT_TEST(replica_settings, a_node_without_a_state_knows_the_users_once_it_has_caught_up)
{
    lone_open(0);
    CU_ASSERT_FALSE(knows_users());
    lone_close();
    lone_open(3);
    CU_ASSERT_TRUE(knows_users());
    lone->is_state_missing = true;
    CU_ASSERT_FALSE(knows_users());
    lone->is_state_missing = false;
    lone_follow(2);
    CU_ASSERT_FALSE(knows_users());
    lone->health.committed_index = 3;
    lone_run("SET a 1");
    CU_ASSERT_FALSE(knows_users());
    lone->health.committed_index = 9; /* only the first index that it hears of counts */
    lone_run("SET a 2");
    CU_ASSERT_TRUE(knows_users());
    lone_follow(3);
    CU_ASSERT_TRUE(knows_users());
    lone_close();
}
