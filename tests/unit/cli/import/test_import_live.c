/* test_import_live.c -- quorumctl import from a running server: the clients may move only if
 * nothing is missing, and the source is unpaused otherwise. */
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "unit/cli/import/import_lab.h"

#define SYNC "REPLCONF capa eof capa psync2;REPLCONF version 9.0.0;PSYNC ? -1;"
#define SENTINEL "PUBSUB NUMSUB __sentinel__:hello;"
#define PAUSE "CLIENT PAUSE 10000 WRITE;"
#define LONG_PAUSE "CLIENT PAUSE 3600000 WRITE;"
#define COMPARE "INFO;PEXPIRETIME;HPEXPIRETIME;"
#define ALL_IN(keys) "All data is in: " keys " keys. Now streaming changes.\n"
#define COMPARED "Compared 0 random keys: 0 differ.\n"
#define MOVE "Nothing is missing: move the clients now.\n"
#define MOVE_PAUSED MOVE "Writes on the source stay paused for an hour...pause.\n"
#define UNPAUSED "The source is no longer paused.\n"
#define FAILED "The cut-over failed: do not move the clients.\n"
#define NO(side, command, ...) ON(side, command, "-NOPERM no", __VA_ARGS__)
#define ALWAYS .times = 0
#define ONCE .times = 1
#define HAS_KEYS ON(CLUSTER, "INFO keyspace", "$db0:keys=1|")
#define WHEN_PAUSED(...) ON(SOURCE, "CLIENT PAUSE 10000...", ONCE, __VA_ARGS__)
#define WHEN_LOADING(...) ON(CLUSTER, "RESTORE k...ABSTTL", ONCE, __VA_ARGS__)
#define CANNOT_PAUSE ON(SOURCE, "CLIENT PAUSE...", "-ERR syntax error")
#define NO_BACKLOG ON(SOURCE, "PSYNC one...", "FULL")
#define CUT " --cut-over"

struct row {
    const char *arguments; /* after the port of the source */
    struct import_rule rules[5];
    enum ctl_exit status;
    const char *errors;
    const char *source_log; /* NULL, here and below: not checked */
    const char *cluster_log;
    const char *out;
    const char *dump; /* NULL: the key k */
    const char *login;
    const char *typed; /* at a terminal */
    int64_t elapsed_ms_min;
    int64_t elapsed_ms_max; /* 0: any */
};

#define ENDS(exit_status, ...) .status = exit_status, .errors = __VA_ARGS__

static const char *or_else(const char *text, const char *other)
{
    return text == NULL ? other : text;
}

/* Makes standard input a terminal, and returns its other side. */
static int type_at_terminal(const char *typed)
{
    int keyboard = posix_openpt(O_RDWR | O_NOCTTY);
    CU_ASSERT(grantpt(keyboard) == 0 && unlockpt(keyboard) == 0);
    int terminal = open(ptsname(keyboard), O_RDWR | O_NOCTTY);
    CU_ASSERT(dup2(terminal, STDIN_FILENO) == STDIN_FILENO);
    CU_ASSERT(write(keyboard, typed, strlen(typed)) > 0);
    (void)close(terminal);
    return keyboard;
}

static void check(const void *context)
{
    const struct row *row = context;
    struct unit_printed printed;
    char arguments[128];
    import_lab_begin();
    IMPORT_LAB_ADD(row->rules);
    import_lab_set_source(or_else(row->dump, DUMP(KEY("k"))), "");
    int keyboard = row->typed == NULL ? -1 : type_at_terminal(row->typed);
    (void)snprintf(arguments, sizeof(arguments), "redis://%s127.0.0.1:%d%s",
                   or_else(row->login, ""), import_lab.feed.source.node.port, row->arguments);
    CU_ASSERT_EQUAL(import_lab_run(arguments, &printed), row->status);
    EXPECT_TEXT(printed.errors, row->errors);
    EXPECT_TEXT(import_lab_log(SOURCE), or_else(row->source_log, "..."));
    EXPECT_TEXT(import_lab_log(CLUSTER), or_else(row->cluster_log, "..."));
    EXPECT_TEXT(printed.out, or_else(row->out, "..."));
    CU_ASSERT(fake_clock_elapsed_ms() >= row->elapsed_ms_min);
    CU_ASSERT(row->elapsed_ms_max == 0 || fake_clock_elapsed_ms() <= row->elapsed_ms_max);
    import_lab_end();
    if (keyboard >= 0) {
        (void)close(keyboard);
    }
}

static const struct row successes[] = {
    {CUT " --verify sample",
     {WHEN_PAUSED(.changes = "<INCR a><PING><REPLCONF GETACK *>")},
     ENDS(CTL_OK, ALL_IN("1") COMPARED MOVE_PAUSED,
          "INFO raft;INFO cluster;INFO;" SENTINEL SYNC "INFO;INFO;" SENTINEL PAUSE "INFO;" COMPARE
          "INFO;" LONG_PAUSE "INFO;",
          "...INFO raft;DBSIZE;INFO;QUORUM PAUSE-EXPIRY 600000;SELECT 0;RESTORE k 0 {13} REPLACE "
          "ABSTTL;" BATCH("SELECT 0;INCR a;") "...QUORUM PAUSE-EXPIRY 0;SELECT 0;DEL MARKER;",
          "taken: 1 keys, 1 changes\nnot taken: 0\n"),
     .rules[1] = ON(CLUSTER, "EXISTS MARKER", ":0")},
    {CUT,
     {WHEN_PAUSED(.changes = "<BF.MADD a x><BF.INSERT b error 0.2 ITEMS x><CF.ADDNX c x>"
                             "<CF.RESERVE d 9><BF.RESERVE e 0.1 9 NONSCALING>"),
      ON(CLUSTER, "EXISTS MARKER", ":0"),
      ON(SOURCE, "CONFIG GET...",
         "[bf-initial-size 100 bf-expansion-factor 4 cf-initial-size 50 "
         "cf-bucket-size 3]"),
      ON(SOURCE, "MODULE LIST",
         "[[name search args [ERROR_RATE 1]] [name bf args [ERROR_RATE 0.1]]]")},
     ENDS(CTL_OK, "...note: a cuckoo filter that is created without CF.RESERVE...", NULL,
          "...;BF.INSERT a ERROR 0.1 EXPANSION 4 ITEMS x;BF.INSERT b EXPANSION 4 error 0.2 ITEMS x;"
          "CF.INSERTNX c CAPACITY 50 ITEMS x;CF.RESERVE d 9 BUCKETSIZE 3;"
          "BF.RESERVE e 0.1 9 NONSCALING;...")},
    {CUT " --verify all",
     ENDS(CTL_OK, ALL_IN("0") "Compared all 0 keys...", "AUTH me secret;INFO raft;..."),
     .dump = DUMP(""), .login = "me:secret@"},
    {"/3" CUT,
     {WHEN_LOADING(.changes = "<INCR a><SELECT 0><INCR b>"), ON(CLUSTER, "EXISTS MARKER", ":0")},
     ENDS(CTL_OK, ALL_IN("1") COMPARED MOVE_PAUSED, "AUTH secret;...",
          "..." BATCH("SELECT 3;INCR a;") "..."),
     .dump = DUMP("\xfa\16repl-stream-db\0013" KEY("l") "\xfe\3" KEY("k")),
     .login = ":secret@"},
    {CUT " --force",
     {HAS_KEYS},
     ENDS(CTL_OK, "...", NULL,
          "...FLUSHALL;DISCARD;QUORUM PAUSE-EXPIRY 600000;...SELECT 0;FLUSHALL;SELECT "
          "0;RESTORE...")},
    {CUT " --force", {HAS_KEYS}, ENDS(CTL_OK, "..."), .dump = DUMP(LIBRARY SCRIPT)},
    {CUT,
     {WHEN_PAUSED(.breaks_link = true, .changes = "<PING>"),
      ON(SOURCE, "PSYNC one 101", "=+CONTINUE|<PING>")},
     ENDS(CTL_OK,
          ALL_IN("1") "The connection to the source was lost; trying again.\n"
                      "Reconnected to the source; replication resumes where it stopped.\n" COMPARED
                          MOVE_PAUSED)},
    {CUT,
     {WHEN_PAUSED(.breaks_link = true, .changes = "<INCR a>"), NO_BACKLOG},
     ENDS(CTL_OK,
          "..." UNPAUSED "The source no longer has the changes that were missed. A new full sync "
          "replaces the cluster's data.\n" ALL_IN("0") COMPARED MOVE_PAUSED,
          "...PSYNC one 101;CLIENT UNPAUSE;INFO;...",
          "...INFO;QUORUM PAUSE-EXPIRY 600000;QUORUM PAUSE-EXPIRY 600000;...SELECT 0;FLUSHALL;..."),
     .dump = DUMP("")},
    {"/0" CUT,
     {WHEN_LOADING(.changes = "<SWAPDB 0 1>")},
     ENDS(CTL_OK, ALL_IN("1") "Keys were moved or copied into the imported database from another "
                              "one. A new...data.\n" ALL_IN("1") COMPARED MOVE_PAUSED)},
    {CUT,
     {ON(SOURCE, "PSYNC ? -1", "=+FULLRESYNC old 100|$10|" DUMP("")),
      ON(SOURCE, "INFO", .skip = 1, ONCE, .breaks_link = true),
      ON(SOURCE, "PSYNC old 101", "+CONTINUE one")},
     ENDS(CTL_OK, "...Reconnected to the source..." MOVE_PAUSED)},
    {CUT,
     {ON(SOURCE, "INFO", "$master_replid:two|master_repl_offset:1|", .skip = 1, ONCE)},
     ENDS(CTL_OK, "..." MOVE_PAUSED, "..." SYNC "INFO;INFO;INFO;" SENTINEL "...")},
    {CUT,
     {CANNOT_PAUSE},
     ENDS(CTL_OK, ALL_IN("1") "The source cannot pause writes...ten seconds.\n" COMPARED MOVE,
          "..." SENTINEL PAUSE "INFO;" COMPARE "INFO;INFO;"),
     .elapsed_ms_min = 10000},
    {"",
     ENDS(CTL_OK, ALL_IN("1") "Press Enter to cut over, or Ctrl-C to stop.\n" COMPARED MOVE_PAUSED,
          "INFO raft;INFO cluster;" SYNC "..."),
     .typed = "\n"},
    {"",
     {ON(SOURCE, "PUBSUB...", "[channel :1]", ONCE)},
     ENDS(CTL_OK, "...Sentinel monitors it...The import continues.\n" COMPARED MOVE_PAUSED),
     .typed = "\n\n"},
};

UNIT_TEST(import_live, a_cut_over_succeeds_after_the_last_change_is_applied)
{
    EACH_ROW(row, successes)
    {
        check(row);
    }
}

#define EMPTY_SOURCE(advice) "quorumctl: the source has no data to import; " advice "...first.\n"
#define UNTOUCHED "...INFO raft;DBSIZE;INFO;"

static const struct row refusals[] = {
    {"/16", ENDS(CTL_USAGE, "...must be a number from 0 to 15...", "", "")},
    {" --verify some", ENDS(CTL_USAGE, "...--verify takes 'all' or 'sample'...", "", "")},
    {CUT,
     {NO(CLUSTER, "CONFIG...", ALWAYS)},
     ENDS(CTL_NO, "...NOPERM no\n", "", "CONFIG GET proto-max-bulk-len;", "")},
    {CUT, {HAS_KEYS}, ENDS(CTL_NO, "quorumctl: the cluster already has keys...", "", NULL, "")},
    {CUT, {NO(CLUSTER, "INFO raft", ALWAYS)}, ENDS(CTL_NO, "...NOPERM no\n", "")},
    {CUT,
     {ON(BOTH, "INFO raft", "$raft_cluster_id:7|")},
     ENDS(CTL_NO, "...it is a node of the target cluster; use -h and -p...", "INFO raft;")},
    {CUT,
     {ON(SOURCE, "PUBSUB...", "[channel :1]")},
     ENDS(CTL_NO, "...Sentinel monitors it...", "..." SENTINEL)},
    {CUT,
     {NO(SOURCE, "INFO", ALWAYS)},
     ENDS(CTL_NO, "...the user needs the ACL permissions...", "INFO raft;INFO cluster;INFO;")},
    {CUT,
     {NO(SOURCE, "PSYNC...", ALWAYS)},
     ENDS(CTL_NO, "quorumctl: the source...+@read\n", "..." SYNC, UNTOUCHED, "")},
    {CUT " --force",
     {HAS_KEYS},
     ENDS(CTL_NO,
          "...truncated or damaged; check that it is running and that the address is correct\n",
          NULL, UNTOUCHED),
     .dump = "REDIS0004~"},
    {CUT " --force",
     {HAS_KEYS},
     ENDS(CTL_NO, EMPTY_SOURCE("check its address"), NULL, UNTOUCHED),
     .dump = DUMP(SCRIPT MODULE_DATA)},
    {"/1" CUT " --force",
     {HAS_KEYS},
     ENDS(CTL_NO, EMPTY_SOURCE("check its address"), NULL, UNTOUCHED),
     .dump = DUMP(LIBRARY KEY("k"))},
    {CUT " --force",
     {HAS_KEYS},
     ENDS(CTL_NO, "...would refuse 1 keys...", NULL, "...DISCARD;"),
     .dump = DUMP(MODULE_KEY)},
    {CUT " --force",
     {HAS_KEYS, NO(CLUSTER, "QUORUM...", ALWAYS)},
     ENDS(CTL_NO, "...NOPERM no\n", NULL, "...DISCARD;QUORUM PAUSE-EXPIRY 600000;")},
    {CUT,
     {NO(CLUSTER, "RESTORE...", ALWAYS)},
     ENDS(CTL_NO, "quorumctl: ...NOPERM no\n", "..." SYNC)},
};

UNIT_TEST(import_live, a_wrong_or_damaged_source_leaves_the_cluster_unchanged)
{
    EACH_ROW(row, refusals)
    {
        check(row);
    }
}

#define WRITTEN(why) "The source was written to during the cut-over, because " why "...--force.\n"
#define BEHIND ON(SOURCE, "INFO", "$master_replid:one|master_repl_offset:101|", .skip = 3)

static const struct row failures[] = {
    {"",
     {WHEN_LOADING(.changes = "junk|")},
     ENDS(CTL_NO, "...Ctrl-C to stop.\nThe import continues.\n...invalid data...",
          "INFO raft;INFO cluster;" SYNC),
     .typed = "\4"},
    {CUT,
     {ON(SOURCE, "PEXPIRETIME", .changes = "<INCR a>")},
     ENDS(CTL_NO, "..." WRITTEN("its pause ended early") UNPAUSED FAILED,
          "..." COMPARE "INFO;CLIENT UNPAUSE;")},
    {CUT,
     {ON(SOURCE, "CLIENT PAUSE 3600000...", .changes = "<INCR a>")},
     ENDS(CTL_NO, "..." WRITTEN("its pause ended early") UNPAUSED FAILED)},
    {CUT,
     {ON(CLUSTER, "3> DBSIZE", ":1"), ON(CLUSTER, "3> SCAN...", "[0 [x]]")},
     ENDS(CTL_NO, "...1 differ.\n" UNPAUSED FAILED, "...WITHCODE;FT._LIST;INFO;CLIENT UNPAUSE;")},
    {CUT,
     {ON(CLUSTER, "QUORUM...", ":0")},
     ENDS(CTL_NO, "...may have expired in the cluster...--force\n" UNPAUSED FAILED)},
    {CUT,
     {NO(SOURCE, "CLIENT PAUSE 3600000...", ALWAYS), NO(SOURCE, "CLIENT UNPAUSE", ALWAYS)},
     ENDS(CTL_NO, "...The source may still be paused: run CLIENT UNPAUSE on it.\n" FAILED)},
    {CUT,
     {NO(SOURCE, "INFO", .skip = 1, ONCE)},
     ENDS(CTL_NO, "...+@read\n" FAILED, "..." SYNC "INFO;")},
    {CUT,
     {NO(SOURCE, "INFO", .skip = 2, ONCE)},
     ENDS(CTL_NO, "...+@read\n" FAILED, "..." SYNC "INFO;INFO;")},
    {CUT,
     {ON(SOURCE, "PUBSUB...", "[channel :1]", .skip = 1)},
     ENDS(CTL_NO, "...them all\n" FAILED, "..." SENTINEL)},
    {CUT,
     {ON(SOURCE, "CLIENT PAUSE...", "CLOSE", .takes_ms = 60000, ONCE)},
     ENDS(CTL_NO, "..." UNPAUSED FAILED, "..." PAUSE "CLIENT UNPAUSE;")},
    {CUT,
     {WHEN_PAUSED(.changes = "junk|")},
     ENDS(CTL_NO, ALL_IN("1") "quorumctl: ...it sent invalid data in the replication "
                              "stream...address is correct\n" UNPAUSED FAILED)},
    {CUT,
     {WHEN_PAUSED(.changes = "<INCR a>"), NO(CLUSTER, "INCR a", ONCE)},
     ENDS(CTL_NO, "...NOPERM no\n" UNPAUSED FAILED, "..." PAUSE "INFO;CLIENT UNPAUSE;")},
    {CUT,
     {WHEN_PAUSED(.changes = "<MULTI><INCR a>"), NO(SOURCE, "CLIENT PAUSE...", .skip = 1)},
     ENDS(CTL_NO, "...+@read\n" UNPAUSED FAILED, NULL, "...ABSTTL;QUORUM PAUSE-EXPIRY 0;"),
     .elapsed_ms_min = 1000},
    {CUT,
     {BEHIND, ON(SOURCE, "CLIENT PAUSE...", .skip = 1, .takes_ms = 10000)},
     ENDS(CTL_NO, "...did not catch up with the source in 30 s...writes.\n" UNPAUSED FAILED),
     .elapsed_ms_min = 30001},
    {CUT,
     {ON(SOURCE, "INFO", "$master_replid:two|master_repl_offset:1|", .skip = 1, ONCE),
      NO(SOURCE, "INFO", .skip = 1)},
     ENDS(CTL_NO, "...+@read\n" FAILED, "..." SYNC "INFO;INFO;")},
    {CUT,
     {WHEN_PAUSED(.breaks_link = true, .changes = "<PING>"), NO(SOURCE, "PSYNC one...", ALWAYS)},
     ENDS(CTL_NO, "...+@read\n" UNPAUSED FAILED, "...PSYNC one 101;CLIENT UNPAUSE;")},
    {CUT,
     {WHEN_PAUSED(.breaks_link = true, .changes = "<PING>"),
      ON(SOURCE, "PSYNC one...", "=+FULLRESYNC two 0|$10|" DUMP(""))},
     ENDS(CTL_NO, "..." EMPTY_SOURCE("it may have restarted") FAILED, NULL,
          "...ABSTTL;QUORUM PAUSE-EXPIRY 0;")},
    {CUT, ENDS(CTL_NO, "...The cluster lacks the items listed above..."),
     .dump = DUMP("\xfe\17" MODULE_KEY "\xfe\20" KEY("k")),
     .cluster_log = "..." BATCH("SELECT 15;DEL m;") "..."},
    {CUT,
     {NO(CLUSTER, "DEL m", ONCE)},
     ENDS(CTL_NO, "...NOPERM no\n" UNPAUSED FAILED, "..." PAUSE "INFO;CLIENT UNPAUSE;"),
     .dump = DUMP(MODULE_KEY)},
    {"",
     {WHEN_LOADING(.changes = "junk|")},
     ENDS(CTL_NO, "...(SIGINT).\n...invalid data in the replication stream; check that it is "
                  "running and that the address is "
                  "correct\n")},
};

UNIT_TEST(import_live, a_cut_over_without_proof_fails_and_unpauses_the_source)
{
    EACH_ROW(row, failures)
    {
        check(row);
    }
}

static const struct row silences[] = {
    {"/0" CUT,
     {WHEN_PAUSED(.changes = "<SWAPDB 0 1>"), CANNOT_PAUSE},
     ENDS(CTL_OK, "...A new full sync..." MOVE),
     .elapsed_ms_max = 15000},
    {CUT,
     {ON(SOURCE, "INFO", "$export_replid:one|export_offset:100|role:slave|")},
     ENDS(CTL_OK, "...cannot pause..." MOVE,
          "..." SYNC "INFO;INFO;" SENTINEL "INFO;" COMPARE "INFO;INFO;")},
    {CUT,
     {CANNOT_PAUSE, ON(SOURCE, "INFO", .skip = 3, ONCE, .changes = "<INCR a>")},
     ENDS(CTL_OK, "..." MOVE),
     .elapsed_ms_min = 20000},
    {CUT,
     {CANNOT_PAUSE, ON(SOURCE, "PEXPIRETIME", .changes = "<INCR a>")},
     ENDS(CTL_NO, "..." WRITTEN("a client is still active") FAILED)},
    {CUT,
     {WHEN_PAUSED(.changes = "<INCR a>junk|"), CANNOT_PAUSE},
     ENDS(CTL_NO, "...invalid data...address is correct\n" FAILED, "..." PAUSE),
     .elapsed_ms_max = 1000},
};

UNIT_TEST(import_live, a_source_that_cannot_pause_must_be_silent_for_ten_seconds)
{
    EACH_ROW(row, silences)
    {
        check(row);
    }
}

#define ENDED                                                                                      \
    "Stopped without a cut-over. The cluster lacks the source's latest and future writes.\n"
#define SIGNAL_AT(side, command) ON(side, command, ONCE, .interrupts = true)

static const struct row signals[] = {
    {"",
     {WHEN_LOADING(.changes = "<INCR a>"), SIGNAL_AT(CLUSTER, "EXEC")},
     ENDS(CTL_OK, ALL_IN("1") "The import runs until it is interrupted (SIGINT).\n" ENDED,
          "INFO raft;INFO cluster;" SYNC,
          "...EXEC;QUORUM PAUSE-EXPIRY 600000;QUORUM PAUSE-EXPIRY 0;SELECT 0;DEL MARKER;")},
    {"",
     {WHEN_LOADING(.changes = "<MULTI><INCR a>", .breaks_link = true),
      ON(SOURCE, "PSYNC one 101", "=+CONTINUE|<MULTI><INCR a>", .interrupts = true)},
     ENDS(CTL_OK, "..." ENDED, NULL,
          "...ABSTTL;QUORUM PAUSE-EXPIRY 600000;QUORUM PAUSE-EXPIRY 0;")},
    {"",
     {WHEN_LOADING(.breaks_link = true), ON(SOURCE, "PSYNC one...", "FULL", .interrupts = true)},
     ENDS(CTL_NO, "...Stopped before a full sync completed...")},
    {"/0",
     {WHEN_LOADING(.changes = "<SWAPDB 0 1>"),
      ON(SOURCE, "PSYNC ? -1", .skip = 1, .interrupts = true)},
     ENDS(CTL_NO, "...Interrupted: the cluster has only a part of the data.\n", NULL,
          "...ABSTTL;QUORUM PAUSE-EXPIRY 0;")},
    {CUT, {SIGNAL_AT(SOURCE, "PEXPIRETIME")}, ENDS(CTL_NO, ALL_IN("1") UNPAUSED FAILED)},
};

UNIT_TEST(import_live, a_signal_ends_the_import_in_order)
{
    EACH_ROW(row, signals)
    {
        import_lab_in_child(check, row);
    }
}

UNIT_TEST(import_live, a_key_stays_if_a_member_or_a_library_of_its_name_is_not_taken)
{
    static const struct row rows[] = {
        {CUT,
         ENDS(CTL_NO, "not taken: \"k\"...the member is kept\n...", NULL,
              "...ABSTTL;SELECT 0;DBSIZE..."),
         .dump = DUMP(KEY("k") "\xfa\23keydb-subexpire-key\1k")},
        {CUT,
         {ON(CLUSTER, "FUNCTION LOAD...", "-ERR syntax")},
         ENDS(CTL_NO, "not taken: \"LOAD\"...", NULL, "...ok;SELECT 0;DBSIZE..."),
         .dump = DUMP("~\4LOAD\1v" LIBRARY)},
        {CUT,
         {ON(CLUSTER, "SCRIPT LOAD...", "-ERR syntax")},
         ENDS(CTL_NO, "not taken: \"LOAD\"...", NULL, "...one;SELECT 0;DBSIZE..."),
         .dump = DUMP("~\4LOAD\1v" SCRIPT)},
    };
    EACH_ROW(row, rows)
    {
        check(row);
    }
}
