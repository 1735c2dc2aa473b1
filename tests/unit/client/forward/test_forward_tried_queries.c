/* test_forward_tried_queries.c -- transactions that write and search, on replicated shards. */
#include "lib/unit_text.h"
#include "unit/client/forward/forward_lab.h"

#define COUNT "FT.SEARCH i * LIMIT 0 0"
#define REMOVE_AND_RESTORE "MULTI;DEL a c;" COUNT ";HSET a n 1;HSET c n 1;" COUNT ";EXEC"
#define REPLIES "+OK +QUEUED +QUEUED +QUEUED +QUEUED +QUEUED *5 :2 *1 :1 :1 :1 *1 :3"

static struct lab_client *add_documents(void)
{
    struct lab_client *client = shard_lab_client(1);
    forward_lab_expect(client, "FT.CREATE i SCHEMA n NUMERIC", "+OK");
    forward_lab_expect(client, "HSET a n 1;HSET b n 1;HSET c n 1", ":1 :1 :1");
    return client;
}

UNIT_TEST(forward_tried_queries, each_document_counts_once_while_its_slot_moves)
{
    forward_lab_open(3);
    struct lab_client *client = add_documents();
    (void)shard_lab_begin_move(SHARD_LAB_SLOT_A, 1);
    for (uint32_t i = 0; i < 500 && shard_lab_state(2)->move.phase != MOVE_RELEASED; i++) {
        forward_lab_expect(client, REMOVE_AND_RESTORE, REPLIES);
    }
    CU_ASSERT_EQUAL(shard_lab_state(2)->move.phase, MOVE_RELEASED);
    forward_lab_expect(client, REMOVE_AND_RESTORE, REPLIES);
    forward_lab_close();
}

UNIT_TEST(forward_tried_queries, a_trial_that_is_never_committed_leaves_the_index_as_it_was)
{
    forward_lab_open(3);
    struct lab_client *client = add_documents();
    forward_lab_lose_calls(1, 1 << CALL_STEP);
    (void)forward_lab_say(client, "MULTI;DEL a b c;" COUNT ";EXEC");
    EXPECT_TEXT(lab_client_hear(client, 30 * 1000), "...QUEUED\r\n-...");
    forward_lab_heal();
    for (uint32_t site = 0; site < 3; site++) {
        forward_lab_expect(shard_lab_client(site), COUNT, "*1 :3");
    }
    forward_lab_close();
}

UNIT_TEST(forward_tried_queries, below_their_level_such_a_transaction_is_refused)
{
    forward_lab_open_at(5);
    forward_lab_expect(shard_lab_client(0), "CONFIG SET json-and-search yes", "+OK");
    struct lab_client *client = add_documents();
    EXPECT_TEXT(forward_lab_ask(client, REMOVE_AND_RESTORE), "...-EXECABORT ...upgraded...");
    forward_lab_expect(client, COUNT, "*1 :3");
    forward_lab_close();
}
