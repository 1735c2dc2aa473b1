/* test_shard_admission.c -- shards that were restored, have lost their data, or lack a password. */
#include "lib/unit.h"
#include "replica/shard/definitions_internal.h"
#include "sim/lab_copy.h"
#include "unit/replica/shard_lab.h"

static const struct lab_options one_node = {.nodes_count = 1, .seed = 1, .is_cluster = true};

static void expect_listed(uint32_t site, const char *text)
{
    shard_lab_run(4000);
    CU_ASSERT_PTR_NOT_NULL(strstr(shard_lab_ask(site, "QUORUM SHARDS"), text));
}

/* Gives a new site the rows that quorumctl restore writes for one of two shards. */
static void restore(uint32_t site, uint32_t number)
{
    struct replica *replica = shard_lab_leader(site)->replica;
    struct shard_catalog *catalog = shard_catalog_create();
    catalog->version = 1;
    for (uint32_t i = 0; i < 2; i++) {
        catalog->shards[i].exists = true;
        slot_set_add_range(&catalog->shards[i].slots,
                           (struct slot_range){i * 8192, i * 8192 + 8191});
    }
    shard_lab.labs[site]->allows_divergence = true;
    replica->shards->catalog = catalog;
    replica->shards->state = (struct shard_state){.cluster = {{7}},
                                                  .standing = SHARD_MEMBER,
                                                  .number = number,
                                                  .owned = catalog->shards[number].slots,
                                                  .definitions = 1};
    shard_store_state(replica);
    shard_store_catalog(replica);
}

static void add_restored(uint32_t number)
{
    uint32_t site = shard_lab_add(&one_node, NULL)->options.site;
    restore(site, number);
    if (number != SHARD_FIRST) {
        lab_address(shard_lab.labs[0], 0, LAB_RAFT_PORT,
                    shard_lab_leader(site)->replica->options.shard_of);
    }
    shard_lab_run(4000);
}

static void wipe(uint32_t site)
{
    lab_client_deinit(shard_lab_client(site));
    lab_copy_wipe(shard_lab.labs[site]);
    (void)shard_lab_leader(site);
}

UNIT_TEST(shard_admission, restored_shards_serve_once_all_are_there_and_a_second_copy_never)
{
    shard_lab_open(0, 0);
    add_restored(0);
    shard_lab_expect(0, "SET b 1", "-CLUSTERDOWN this shard was restored");
    add_restored(1);
    shard_lab_expect(0, "SET b 1", "+OK");
    shard_lab_expect(1, "SET a 1", "+OK");
    add_restored(1);
    shard_lab_expect(2, "SET a 2", "-CLUSTERDOWN ");
    shard_lab_expect(2, "QUORUM BACKUP PREPARE", "-TRYAGAIN ");
    expect_listed(2, "restored twice");
    shard_lab_expect(1, "INCR a", ":2");
    shard_lab_close();
}

UNIT_TEST(shard_admission, a_second_copy_of_shard_0_is_not_accepted)
{
    shard_lab_open(0, 0);
    add_restored(0);
    add_restored(1);
    wipe(0);
    restore(0, 0);
    expect_listed(0, "another copy of shard 0");
    shard_lab_expect(0, "SET b 1", "-CLUSTERDOWN ");
    CU_ASSERT(shard_id_is_zero(&shards_catalog(shard_lab_leader(0)->replica)->shards[1].id));
    shard_lab_expect(1, "SET a 1", "+OK");
    shard_lab_close();
}

UNIT_TEST(shard_admission, a_wiped_shard_0_takes_no_keys)
{
    shard_lab_open(2, 1);
    wipe(0);
    expect_listed(0, "has lost its data");
    shard_lab_expect(0, "SET a 1", "-CLUSTERDOWN ");
    shard_lab_close();
}

UNIT_TEST(shard_admission, a_wiped_shard_registers_only_after_its_removal)
{
    shard_lab_open(2, 1);
    wipe(1);
    expect_listed(1, "already has a shard at this address");
    CU_ASSERT_EQUAL(shard_catalog_count(shards_catalog(shard_lab_leader(0)->replica)), 2);
    shard_lab_expect(0, "QUORUM REMOVE-SHARD 1", "+OK");
    expect_listed(1, "member");
    CU_ASSERT_PTR_NULL(shards_join_problem(shard_lab_leader(1)->replica));
    shard_lab_close();
}

UNIT_TEST(shard_admission, a_shard_without_the_password_neither_joins_nor_changes_users)
{
    shard_lab_open(2, 1);
    shard_lab_expect(1, "ACL SETUSER first on", "+OK"); /* a first call takes longer */
    SET_OPTION(shard_lab_leader(0)->replica, password, SLICE_LITERAL("secret"));
    /* Shard 1 has not heard of the password yet, and a node of version 0.3.0 never would. */
    shard_lab_expect(1, "ACL SETUSER other on", "-ERR shard 0 has requirepass");
    (void)shard_lab_add(&one_node, shard_lab_leader(0));
    expect_listed(2, "has requirepass");
    CU_ASSERT_EQUAL(shard_lab_state(2)->standing, SHARD_ALONE);
    SET_OPTION(shard_lab_leader(2)->replica, password, SLICE_LITERAL("secret"));
    shard_lab_run(4000);
    CU_ASSERT_EQUAL(shard_lab_state(2)->standing, SHARD_MEMBER);
    shard_lab_close();
}

UNIT_TEST(shard_admission, all_shards_show_one_that_owns_other_slots_than_the_catalog_lists)
{
    static const char conflict[] = "conflict\r\n:1";
    shard_lab_open(2, 1);
    CU_ASSERT_EQUAL(shard_lab_move("7", 1), MOVE_DONE);
    CU_ASSERT_PTR_NULL(strstr(shard_lab_ask(0, "QUORUM SHARDS"), conflict));
    slot_set_add_range(&shard_lab_leader(1)->replica->shards->state.owned,
                       (struct slot_range){8, 8});
    expect_listed(0, conflict);
    shard_lab_close();
}

UNIT_TEST(shard_admission, shards_take_the_users_of_a_recovered_shard_0)
{
    shard_lab_open(2, 1);
    shard_lab_expect(0, "ACL SETUSER kept on", "+OK");
    /* Shard 1 gets changes that the survivor lacks. A recovery gives the survivor a new Raft ID. */
    struct replica *first = shard_lab_leader(0)->replica;
    struct replica *other = shard_lab_leader(1)->replica;
    shard_lab.labs[1]->allows_divergence = true;
    other->shards->state.definitions += 1000;
    definitions_write(other, SLICE_LITERAL("ulost"),
                      definitions_read(other, SLICE_LITERAL("ukept")));
    first->applied_configuration.cluster_id[0] ^= 1;
    shard_lab_run(4000);
    shard_lab_expect(0, "ACL SETUSER fresh on", "+OK");
    shard_lab_expect(1, "ACL USERS", "*3\r\n$7\r\ndefault\r\n$5\r\nfresh\r\n$4\r\nkept\r\n");
    shard_lab_close();
}
