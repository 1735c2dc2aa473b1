/* test_definition_levels.c -- a shard below the feature level of shard 0 has current definitions.
 */
#include "base/level.h"
#include "command/acl/acl_users.h"
#include "lib/set_option.h"
#include "lib/unit.h"
#include "replica/shard/shards_internal.h"
#include "sim/lab_replace.h"
#include "unit/replica/shard_lab.h"

#define OK "+OK\r\n"
#define ANN "ACL SETUSER ann on >old ~* +@all -quorum|locks"

static struct lab_node *node_of(uint32_t site)
{
    return &shard_lab.labs[site]->nodes[0];
}

static void restart_at(uint32_t site, uint32_t level)
{
    node_of(site)->level = level;
    lab_crash(node_of(site));
    lab_start(node_of(site));
    shard_lab_run(5000);
    CU_ASSERT_EQUAL(keyspace_level(node_of(site)->replica->keyspace), level);
}

/* Adds shard 1, which its first node holds at level 4. */
static void add_held_shard(const char *password)
{
    const struct lab_options options = {
        .nodes_count = 3, .seed = 1, .outdated = 1, .password = slice_of_string(password)};
    (void)shard_lab_add(&options, shard_lab_leader(0));
    restart_at(1, LEVEL_SHARDS);
    CU_ASSERT_EQUAL_FATAL(shard_lab_state(1)->standing, SHARD_MEMBER);
}

static bool has_rules_of_shard_0(const char *name)
{
    struct buf rules[2] = {{0}};
    for (uint32_t site = 0; site < 2; site++) {
        const struct acl_user *user =
            acl_users_find(replica_users(shard_lab_leader(site)->replica), slice_of_string(name));
        CU_ASSERT_PTR_NOT_NULL_FATAL(user);
        acl_user_describe(user, &rules[site]);
    }
    bool are_equal = slice_equals(buf_slice(&rules[0]), buf_slice(&rules[1]));
    buf_deinit(&rules[0]);
    buf_deinit(&rules[1]);
    return are_equal;
}

static const char *logged_hash(uint32_t site)
{
    return replica_cluster_options(shard_lab_leader(site)->replica)->access.password_hash;
}

static void set_password(const char *password)
{
    lab_begin_turn(node_of(0));
    SET_OPTION(node_of(0)->replica, password, slice_of_string(password));
    shard_lab_run(1000);
}

static void expect_no_more_copies(void)
{
    uint64_t index = replica_applied_index(shard_lab_leader(1)->replica);
    shard_lab_run(3000);
    CU_ASSERT(replica_applied_index(shard_lab_leader(1)->replica) < index + 3);
}

UNIT_TEST(definition_levels, a_rule_of_level_5_does_not_keep_a_revoked_password_valid)
{
    shard_lab_open(1, 1);
    add_held_shard("");
    shard_lab_expect(0, "ACL SETUSER ann on >old ~* +@all", OK);
    shard_lab_expect(0, "ACL SETUSER ann -quorum|locks +json.get -@bloom", OK);
    shard_lab_expect(0, "ACL SETUSER ann <old >new", OK);
    shard_lab_expect(1, "AUTH ann old", "-WRONGPASS");
    shard_lab_expect(1, "AUTH ann new", OK);
    shard_lab_expect(1, "QUORUM LOCKS", "-NOPERM");
    shard_lab_expect(1, "QUORUM MEMBERS", "*");
    CU_ASSERT_PTR_NULL(strstr(shard_lab_ask(1, "ACL GETUSER ann"), "quorum|locks"));
    CU_ASSERT_PTR_NOT_NULL(strstr(shard_lab_ask(1, "ACL GETUSER ann"), "+json.get -@bloom"));
    expect_no_more_copies();
    shard_lab_close();
}

UNIT_TEST(definition_levels, the_full_rules_follow_when_the_level_rises)
{
    struct lab_client ann = {0};
    shard_lab_open(1, 1);
    shard_lab_expect(0, ANN, OK);
    add_held_shard("");
    shard_lab_expect(0, "SCRIPT FLUSH", OK);
    CU_ASSERT(!has_rules_of_shard_0("ann"));
    /* Neither shard may rely on its memory to know that the copy was reduced. */
    shard_lab_lose_steps(1u << STEP_DEFINITIONS);
    restart_at(1, LEVEL_LATEST);
    restart_at(0, LEVEL_LATEST);
    lab_client_open(&ann, shard_lab_leader(1), NULL);
    shard_lab_expect_by(&ann, "AUTH ann old", OK);
    shard_lab_expect_by(&ann, "QUORUM SPANNING-SCRIPTS", "-NOPERM");
    shard_lab_expect_by(&ann, "EVAL return\t1 0", ":1"); /* SCRIPT FLUSH must not be repeated */
    shard_lab_lose_steps(0);
    shard_lab_run(5000);
    CU_ASSERT(has_rules_of_shard_0("ann"));
    shard_lab_expect_by(&ann, "QUORUM SPANNING-SCRIPTS", "*");
    shard_lab_expect_by(&ann, "QUORUM LOCKS", "-NOPERM");
    shard_lab_expect_by(&ann, "EVALSHA 2723dcfb8fef1a4dee465d432864a0d38e72d1fc 0", ":1");
    expect_no_more_copies();
    lab_client_close(&ann);
    lab_client_deinit(&ann);
    shard_lab_close();
}

static struct buf late_copy;

static bool holds_copies_back(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    (void)from;
    (void)to;
    struct shard_message message;
    struct shard_step step;
    if (!shard_message_decode(bytes, &message) || message.type != SHARD_MESSAGE_STEP) {
        return true;
    }
    struct bytes_reader reader = bytes_reader_of(message.body);
    bool is_copy = shard_step_decode(&reader, &step) == RESULT_OK && step.type == STEP_DEFINITIONS;
    if (is_copy && buf_size(&late_copy) == 0) {
        buf_append_slice(&late_copy, message.body);
    }
    return !is_copy;
}

UNIT_TEST(definition_levels, a_reduced_copy_that_arrives_late_is_completed)
{
    shard_lab_open(1, 1);
    add_held_shard("");
    shard_lab.filter = holds_copies_back;
    shard_lab_expect(0, ANN, "-UNKNOWN shard 0 has made the change");
    restart_at(1, LEVEL_LATEST);
    struct bytes_reader reader = bytes_reader_of(buf_slice(&late_copy));
    struct shard_step step;
    CU_ASSERT_EQUAL_FATAL(shard_step_decode(&reader, &step), RESULT_OK);
    lab_begin_turn(shard_lab_leader(1));
    definitions_receive_copy(shard_lab_leader(1)->replica, &step);
    shard_lab_run(1000);
    CU_ASSERT(!has_rules_of_shard_0("ann"));
    shard_lab.filter = NULL;
    shard_lab_run(5000);
    CU_ASSERT(has_rules_of_shard_0("ann"));
    buf_deinit(&late_copy);
    shard_lab_close();
}

static bool stops_when_staged(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    (void)from;
    (void)bytes;
    return to->replica == NULL || shards_state(to->replica)->definitions_staged == 0;
}

UNIT_TEST(definition_levels, the_level_rises_between_the_steps_of_a_copy)
{
    static char pattern[600 * 1000]; /* more than a step */
    memset(pattern, '~', sizeof(pattern));
    const struct slice words[] = {SLICE_LITERAL("ACL"), SLICE_LITERAL("SETUSER"),
                                  SLICE_LITERAL("large"), slice_of(pattern, sizeof(pattern))};
    shard_lab_open(1, 1);
    add_held_shard("");
    shard_lab_lose_steps(1u << STEP_DEFINITIONS);
    shard_lab_expect(0, ANN, "-UNKNOWN");
    lab_client_send(shard_lab_client(0), words, 4);
    CU_ASSERT(unit_begins(lab_client_hear(shard_lab_client(0), 10000), "-UNKNOWN"));
    shard_lab_expect(0, "ACL SETUSER last +quorum|locks", "-UNKNOWN");
    shard_lab.filter = stops_when_staged;
    shard_lab_run(2000);
    CU_ASSERT(shard_lab_state(1)->definitions_staged != 0);
    shard_lab_lose_steps(1u << STEP_DEFINITIONS);
    restart_at(1, LEVEL_LATEST);
    shard_lab_lose_steps(0);
    shard_lab_run(5000);
    CU_ASSERT(has_rules_of_shard_0("ann") && has_rules_of_shard_0("large"));
    CU_ASSERT(has_rules_of_shard_0("last"));
    shard_lab_close();
}

UNIT_TEST(definition_levels, a_shard_of_level_4_joins_a_cluster_that_has_a_password)
{
    shard_lab_open(1, 3); /* a single node does not log its password */
    shard_lab_expect(0, "ACL SETUSER ann on >old ~* +@all", OK);
    shard_lab_expect(0, "QUORUM SET hash-max-listpack-entries 7", OK);
    set_password("pw");
    add_held_shard("pw");
    CU_ASSERT(logged_hash(0)[0] != '\0');
    CU_ASSERT_EQUAL(shard_lab_state(1)->definitions, shard_lab_state(0)->definitions);
    CU_ASSERT_EQUAL(replica_cluster_options(node_of(1)->replica)->limits.hash_fields_max, 7);
    shard_lab_expect(1, "AUTH ann old", OK);
    CU_ASSERT_STRING_EQUAL(logged_hash(1), ""); /* a node of version 0.3.0 would refuse the row */
    restart_at(1, LEVEL_LATEST);
    CU_ASSERT_STRING_EQUAL(logged_hash(1), logged_hash(0));
    shard_lab_close();
}

UNIT_TEST(definition_levels, a_shard_of_level_4_does_not_keep_a_former_password_in_the_log)
{
    shard_lab_open(1, 1);
    add_held_shard("");
    set_password("pw");
    CU_ASSERT(logged_hash(0)[0] != '\0');
    CU_ASSERT_EQUAL(shard_lab_state(1)->definitions, shard_lab_state(0)->definitions);
    shard_lab_expect(1, "GET a", "-NOAUTH");
    set_password("");
    CU_ASSERT_STRING_EQUAL(logged_hash(0), "");
    shard_lab_close();
}

UNIT_TEST(definition_levels, a_replaced_shard_0_prefers_full_rules_to_reduced_ones)
{
    const struct lab_options options = {.nodes_count = 1, .seed = 1};
    shard_lab_open(1, 1);
    shard_lab_expect(0, ANN, OK);
    add_held_shard("");
    (void)shard_lab_add(&options, shard_lab_leader(0));
    shard_lab_run(3000);
    lab_crash(node_of(0));
    restart_at(1, LEVEL_LATEST);
    struct lab_replace replace = {.labs = &shard_lab,
                                  .lost = shard_lab.labs[0],
                                  .group = shard_lab_add(&options, shard_lab_leader(2))};
    shard_lab_run(1000);
    CU_ASSERT_FATAL(lab_replace_run(&replace));
    shard_lab_run(5000);
    for (uint32_t site = 1; site <= 3; site++) {
        CU_ASSERT_PTR_NOT_NULL(strstr(shard_lab_ask(site, "ACL GETUSER ann"), "-quorum|locks"));
    }
    shard_lab_close();
}
