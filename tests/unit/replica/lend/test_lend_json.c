/* test_lend_json.c -- JSON.MSET across shards leaves large documents where they are. */
#include <stdio.h>

#include "unit/replica/lend_lab.h"

static void open_filled(void)
{
    char command[160];
    lend_lab_open();
    for (uint32_t shard = 1; shard < LEND_SHARDS; shard++) {
        (void)snprintf(command, sizeof(command),
                       "EVAL redis.call('JSON.SET','%c','$','{\"n\":0,\"t\":\"'..('x'):rep(99999)"
                       "..'\"}') 0",
                       'a' + shard);
        (void)lend_lab_ask(shard, command);
        (void)lend_lab_ask(LEND_WHOLE, command);
    }
    lend_lab_prepare("JSON.SET a $ {\"n\":0}");
    lend_lab_prepare("SET atext v");
}

UNIT_TEST(replica_lend_json, mset_takes_one_round_and_copies_no_document)
{
    open_filled();
    lend_lab_compare("a b c cnew", "JSON.MSET b $.n 1 a $.n 2 c $.m 3 b $.o {} cnew $ []");
    CU_ASSERT_EQUAL(lend_lab.rounds, 1);
    CU_ASSERT(lend_lab.effects_bytes < 1000);
    lend_lab_compare("a b", "JSON.SET a $.p 1 ; JSON.MSET a $.p 2 b $.p 3 ; JSON.GET a ; "
                            "JSON.MSET a $.p 4 b $.p 5 ; JSON.GET b $.p");
    CU_ASSERT(lend_lab.effects_bytes < 1000);
    lend_lab_close();
}

UNIT_TEST(replica_lend_json, mset_stores_nothing_if_one_shard_would_fail)
{
    static const char *const commands[] = {"JSON.MSET a $.n 1 b $.n 1 c $.n nonsense",
                                           "JSON.MSET b $.n 1 c $.x.y 1",
                                           "JSON.MSET b $.n 1 atext $.n 1",
                                           "JSON.MSET b $.x.y 1 c $.n nonsense",
                                           "JSON.MSET c $.x.y 1 b $.n nonsense",
                                           "JSON.MSET c $.n nonsense b $.x.y 1",
                                           "JSON.MSET anew $.n 1 b $.n 1",
                                           "JSON.MSET a $.n 1 b $.n 1 c",
                                           "JSON.MSET a $.n 1 b $.n"};
    char words[128];
    open_filled();
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        (void)snprintf(words, sizeof(words), "%s ; JSON.GET b $.n ; JSON.GET a", commands[i]);
        lend_lab_compare("a b c atext anew", words);
        CU_ASSERT_EQUAL(lend_lab.effects_bytes, 0);
    }
    lend_lab_close();
}
