/* test_forward_catalog.c -- drops and flushes of search indexes while messages are lost. */
#include "command/search/catalog.h"
#include "lib/unit.h"
#include "replica/service.h"
#include "unit/client/forward/forward_lab.h"
#include "wire/shard/shard_step.h"

#define CREATE_ALL "FT.CREATE i SCHEMA n NUMERIC"
#define DOCUMENTS "HSET a n 1;HSET b n 1;HSET c n 1"

static uint32_t count_indexes(uint32_t site)
{
    return catalog_count_indexes(replica_keyspace(shard_lab_leader(site)->replica));
}

static void open_with_documents(void)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(0), DOCUMENTS ";" CREATE_ALL, ":1 :1 :1 +OK");
}

UNIT_TEST(forward_catalog, a_flush_is_acknowledged_when_no_shard_has_the_indexes)
{
    static const char *const flushes[] = {"FLUSHALL", "EVAL return(redis.call('flushdb')) 1 c"};
    for (uint32_t i = 0; i < 2; i++) {
        open_with_documents();
        shard_lab_lose_steps(1 << STEP_DEFINITIONS);
        CU_ASSERT_STRING_EQUAL(lab_client_ask(shard_lab_client(1), flushes[i], 500), "");
        CU_ASSERT(count_indexes(0) == 0 && count_indexes(2) == 1);
        shard_lab_lose_steps(0);
        CU_ASSERT_STRING_EQUAL(lab_client_hear(shard_lab_client(1), 1500), "+OK\r\n");
        CU_ASSERT(count_indexes(1) == 0 && count_indexes(2) == 0);
        forward_lab_close();
    }
}

UNIT_TEST(forward_catalog, a_late_part_of_a_flush_spares_a_later_index)
{
    open_with_documents();
    forward_lab_lose_calls(1, 1 << CALL_FINISH);
    lab_client_say(shard_lab_client(1), "FLUSHALL");
    shard_lab_run(50);
    forward_lab_expect(shard_lab_client(0), CREATE_ALL, "+OK");
    forward_lab_heal();
    CU_ASSERT_STRING_EQUAL(lab_client_hear(shard_lab_client(1), 1500), "+OK\r\n");
    CU_ASSERT(count_indexes(0) == 1 && count_indexes(1) == 1 && count_indexes(2) == 1);
    forward_lab_close();
}

UNIT_TEST(forward_catalog, dd_follows_a_definition_that_changes_while_it_holds_its_locks)
{
    open_with_documents();
    lab_client_say(shard_lab_client(1), "FT.DROPINDEX i DD");
    forward_lab_run_to_lock(0); /* the probes are RUN calls too */
    forward_lab_lose_calls(1, 1 << CALL_RUN);
    forward_lab_run_to_lock(2);
    forward_lab_expect(shard_lab_client(0),
                       "FT.DROPINDEX i;FT.CREATE i PREFIX 1 a SCHEMA n NUMERIC", "+OK +OK");
    forward_lab_heal();
    CU_ASSERT_STRING_EQUAL(lab_client_hear(shard_lab_client(1), 2500), "+OK\r\n");
    forward_lab_expect(shard_lab_client(0), "EXISTS a;EXISTS b c;FT._LIST", ":0 :2 *0");
    forward_lab_close();
}

UNIT_TEST(forward_catalog, dd_waits_on_a_node_that_lacks_the_definition)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(0), DOCUMENTS, ":1 :1 :1");
    shard_lab_lose_steps(1 << STEP_DEFINITIONS);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(shard_lab_client(0), CREATE_ALL, 100), "");
    forward_lab_expect(shard_lab_client(2), "FT._LIST", "*1 +i");
    CU_ASSERT_STRING_EQUAL(lab_client_ask(shard_lab_client(1), "FT.DROP i", 200), "");
    shard_lab_lose_steps(0);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(shard_lab_client(1), 2000), "+OK\r\n");
    forward_lab_expect(shard_lab_client(2), "DBSIZE", ":0");
    forward_lab_close();
}

UNIT_TEST(forward_catalog,
          a_shard_deletes_its_documents_after_the_definition_and_the_origin_are_gone)
{
    open_with_documents();
    forward_lab_lose_calls(1, 1 << CALL_FINISH);
    lab_client_say(shard_lab_client(1), "FT.DROPINDEX i DD");
    shard_lab_run(100);
    struct lab_node *origin = shard_lab_leader(1);
    CU_ASSERT_EQUAL(count_indexes(2), 0);
    CU_ASSERT_EQUAL(keyspace_keys_count(replica_keyspace(shard_lab_leader(2)->replica), 0), 1);
    lab_crash(origin);
    lab_start(origin);
    forward_lab_heal();
    forward_lab_expect_idle();
    forward_lab_expect(shard_lab_client(2), "DBSIZE", ":0");
    forward_lab_close();
}
