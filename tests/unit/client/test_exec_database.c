/* test_exec_database.c -- the database of a connection after a transaction with SELECT. */
#include "unit/client/pipelines.h"

#define SELECTING "MULTI; SELECT 2; INCR a; EXEC"
#define NO_DATABASE "-ERR the database of this connection is unknown...\r\n"

UNIT_TEST(client_exec_database, is_the_one_that_a_resent_transaction_chose)
{
    node_states_open_following();
    pipelines_send(1, "CLIENT SESSION s 1; " SELECTING "; INCR a", 1);
    EXPECT_LATER(1, 300, "...*2\r\n" OK ":1\r\n:2\r\n");
    EXPECT_PIPELINE("CLIENT SESSION s 1; " SELECTING "; INCR a; INCR a",
                    "...-DONE ...\r\n:2\r\n:3\r\n");
    EXPECT(2, "DBSIZE", ":0\r\n");
    four_close();
}

UNIT_TEST(client_exec_database, stays_if_a_resent_transaction_was_aborted_by_watch)
{
    node_states_open_following();
    pipelines_send(1, "CLIENT SESSION s 1; WATCH w; SET w 1; " SELECTING, 1);
    EXPECT_LATER(1, 300, "...*-1\r\n");
    EXPECT_PIPELINE("CLIENT SESSION s 2; " SELECTING "; GET w", "...*-1\r\n$1\r\n1\r\n");
    four_close();
}

UNIT_TEST(client_exec_database, must_be_selected_again_after_forgotten)
{
    node_states_open_following();
    pipelines_send(1, "CLIENT SESSION s 1; " SELECTING, 1);
    pipelines_send(1, "INCR a", 600);
    EXPECT_LATER(1, 300, "...:601\r\n");
    EXPECT_PIPELINE("CLIENT SESSION s 1; " SELECTING "; GET a",
                    "...-FORGOTTEN ...\r\n" NO_DATABASE);
    EXPECT_PIPELINE("RESET; GET a", "+RESET\r\n$-1\r\n");
    four_close();
}

UNIT_TEST(client_exec_database, must_be_selected_again_after_unknown)
{
    node_states_open_following();
    lab_isolate(HOME);
    pipelines_send(0, SELECTING "; SET b 1", 1);
    pipelines_send(3, SELECTING "; SELECT 1", 1);
    EXPECT_LATER(0, 12000, "...-UNKNOWN ...\r\n" NO_DATABASE);
    EXPECT_LATER(3, 0, "...-UNKNOWN ...\r\n" OK);
    lab_network_heal(&four.lab.network);
    lab_run_for(&four.lab, 3000);
    EXPECT(3, "INCR c", ":1\r\n");
    EXPECT_PIPELINE("PING; MULTI; SET b 1; EXEC", "+PONG\r\n" OK NO_DATABASE "-EXECABORT ...");
    EXPECT_PIPELINE("MULTI; SELECT 0; EXISTS b; EXEC; INCR b", "...*2\r\n" OK ":0\r\n:1\r\n");
    four_close();
}
