/* test_import_shards.c -- files go into two shards. The lab's cluster is shard 0, with the keys b
 * and c. Its source plays shard 1, with the keys a and d. */
#include <stdio.h>
#include <unistd.h>

#include "cli/import/import_shards.h"
#include "unit/cli/import/import_lab.h"

#define FIRST CLUSTER
#define SECOND SOURCE
#define ONCE .times = 1
#define LEADS "$raft_nodes:1|raft_level:4|raft_role:leader|"
#define STRICT ON(BOTH, "INFO cluster", "$cluster_enabled:1|")
#define STOPS(why) "quorumctl: the command ...because " why "...rebalance afterwards...unchanged.\n"
#define MOVED "...slots were moved between shards during the import..."

struct row {
    const char *file;
    struct import_rule rules[3];
    const char *first_log; /* NULL, here and below: not checked */
    const char *second_log;
    const char *errors;
    const char *out;
    const char *options;
    const char *slots[2]; /* NULL: a half for each shard */
    enum ctl_exit status;
    int second_loses_slots; /* after it was asked so often; 0: never */
};

static const char *or_any(const char *pattern)
{
    return pattern == NULL ? "..." : pattern;
}

static void describe(char out[512], int own, const char *first_slots, const char *second_slots)
{
    (void)snprintf(out, 512,
                   "[shard :%d standing member moves [] shards [[shard :0 slots %s nodes [[role "
                   "leader redis 127.0.0.1:%d]]] [shard :1 slots %s nodes [[role leader redis "
                   "127.0.0.1:%d]]]]]",
                   own, first_slots, import_lab.cluster.port, second_slots,
                   import_lab.feed.source.node.port);
}

static void check(const struct row *row)
{
    char views[3][512];
    char arguments[64];
    struct unit_printed printed;
    import_lab_begin();
    for (int own = 0; own < 2; own++) {
        describe(views[own], own, row->slots[0] == NULL ? "0-8191" : row->slots[0],
                 row->slots[1] == NULL ? "8192-16383" : row->slots[1]);
    }
    describe(views[2], 1, "0-16000", "16001-16383");
    const struct import_rule shards[] = {
        ON(FIRST, "QUORUM SHARDS", views[0]),
        ON(SECOND, "QUORUM SHARDS", views[1], .times = row->second_loses_slots),
        ON(SECOND, "QUORUM SHARDS", views[2]),
        ON(BOTH, "INFO cluster", "$cluster_enabled:0|"),
        ON(BOTH, "INFO...", LEADS),
        ON(SECOND, "QUORUM...", ":1"),
        ON(SECOND, "GET MARKER", "nil"),
    };
    IMPORT_LAB_ADD(row->rules);
    IMPORT_LAB_ADD(shards);
    import_lab_write("input", row->file);
    (void)snprintf(arguments, sizeof(arguments), "input%s",
                   row->options == NULL ? "" : row->options);
    CU_ASSERT_EQUAL(import_lab_run(arguments, &printed), row->status);
    EXPECT_TEXT(printed.errors, or_any(row->errors));
    EXPECT_TEXT(printed.out, or_any(row->out));
    for (enum import_side side = FIRST; side <= SECOND; side++) {
        const char *log = import_lab_log(side);
        EXPECT_TEXT(log, or_any(side == FIRST ? row->first_log : row->second_log));
        if (unit_text_matches(printed.errors, "...unchanged...")) {
            EXPECT_NO_TEXT(log, "...SELECT...");
        }
    }
    import_lab_end();
}

static const struct row routes[] = {
    {DUMP(KEY("a") KEY("b") LIBRARY "\xfe\2" KEY("d")),
     .first_log =
         "...QUORUM REBALANCE-LOCK quorumctl import... 30000;...SELECT 0;RESTORE b 0 {13} REPLACE "
         "ABSTTL;FUNCTION LOAD...TYPE b;PEXPIRETIME b;...QUORUM REBALANCE-LOCK quorumctl import... "
         "0;",
     .second_log = "...SELECT 0;RESTORE a 0 {13} REPLACE ABSTTL;SELECT 2;RESTORE d 0 {13} REPLACE "
                   "ABSTTL;SELECT 0;TYPE a;PEXPIRETIME a;SELECT 2;TYPE d;PEXPIRETIME d;...",
     .out = "taken: 3 keys, 1 libraries..."},
    {"<MULTI><MSETNX a 1 b 2><DEL b c><EXEC><UNLINK a b><XGROUP DESTROY a g><RENAME a d>",
     .first_log = "...PAUSE-EXPIRY 600000;..." BATCH("SELECT 0;MSET b 2;DEL b c;UNLINK b;") "...",
     .second_log = "...PAUSE-EXPIRY 600000;..." BATCH(
         "SELECT 0;MSET a 1;UNLINK a;XGROUP DESTROY a g;RENAME a d;") "...PAUSE-EXPIRY 0;...",
     .out = "taken: 0 keys, 5 changes..."},
    {"<DEL b c>", {STRICT}, .first_log = "..." BATCH("SELECT 0;DEL b;DEL c;") "..."},
    {"<SELECT 1><FLUSHDB><FUNCTION FLUSH><FLUSHALL>",
     .first_log = "..." BATCH("SELECT 1;FLUSHDB;SELECT 0;FUNCTION FLUSH;FLUSHALL;") "...",
     .second_log = "..." BATCH("SELECT 1;FLUSHDB;SELECT 0;FLUSHALL;") "..."},
    {"<SWAPDB 0 1><RENAME a b><SCRIPT LOAD x>",
     {STRICT},
     .slots = {"{0}", "0-16383"},
     .first_log = "...PAUSE-EXPIRY 600000;...INFO;SELECT 0;SCRIPT LOAD x;QUORUM...",
     .second_log = "..." BATCH("SELECT 0;SWAPDB 0 1;RENAME a b;") "..."},
    {DUMP(KEY("b")),
     {ON(SECOND, "INFO keyspace", "$db0:keys=1|")},
     .options = " --force",
     .first_log = "...SELECT 0;FLUSHALL;...RESTORE b...",
     .second_log = "...SELECT 0;FLUSHALL;..."},
    {"<INCR a><INCR b>",
     {ON(SECOND, "EXEC", "CLOSE", ONCE), ON(SECOND, "GET MARKER", "1")},
     .second_log = "...INCR a;...EXEC;...WATCH MARKER;GET MARKER;QUORUM PAUSE...",
     .out = "taken: 0 keys, 2 changes..."},
    {"<INCR a>",
     {ON(SECOND, "INCR a", "-MOVED 15495 127.0.0.1:1", ONCE)},
     .second_log = "...INCR a;...QUORUM SHARDS;...GET MARKER;...INCR a;...",
     .out = "taken: 0 keys, 1 changes..."},
};

UNIT_TEST(import_shards, each_key_and_command_goes_to_its_shard)
{
    EACH_ROW(row, routes)
    {
        check(row);
    }
}

#define APART "its keys belong to different shards"

static const struct row refusals[] = {
    {"<SET a 1><RENAME a b>", .errors = STOPS(APART)},
    {"<LMOVE a b LEFT LEFT>", .errors = STOPS(APART)},
    {"<BITOP AND a d b>", .errors = STOPS(APART)},
    {"<ZUNIONSTORE b 1 a>", .errors = STOPS(APART)},
    {"<SORT a GET store STORE b>", .errors = STOPS(APART)},
    {"<GEORADIUSBYMEMBER a store 1 m STOREDIST b>", .errors = STOPS(APART)},
    {"<SORT a BY w* STORE d>", .errors = STOPS("its pattern")},
    {"<RENAME a d>", {STRICT}, .errors = STOPS("its keys are in different hash slots")},
    {"<SWAPDB 0 1>", .errors = STOPS("it swaps")},
    {"<EVAL x 1 a>", .errors = STOPS("the source records the script")},
    {"<INCR b>", {ON(SECOND, "INFO keyspace", "$db0:keys=1|")}, .errors = "...already has keys..."},
    {DUMP(KEY("a") KEY("b")),
     {ON(SECOND, "INFO memory raft", LEADS "maxmemory:10|")},
     .errors = "quorumctl: shard 1: the data will not fit...unchanged..."},
    {DUMP(KEY("a")),
     {ON(FIRST, "QUORUM REBALANCE-LOCK...", "-BUSY another rebalance is running (x)")},
     .errors = "...another rebalance is running (x). If it was killed...",
     .second_log = ""},
    {DUMP(KEY("a")), .slots = {"0-5", "7-16383"}, .errors = "...slots are moving...",
     .first_log = "...QUORUM REBALANCE-LOCK quorumctl import... 0;"},
    {DUMP(KEY("a")),
     {ON(FIRST, "QUORUM SHARDS", "-NOPERM no"), ON(FIRST, "EXISTS...", "-WRONGSHARD slot 1")},
     .errors = "...its user must be allowed to run QUORUM SHARDS..."},
    {"<INCR a>", {ON(SECOND, "INCR a", "-WRONGSHARD slot 15495")}, .errors = MOVED},
    {"<INCR a>",
     {ON(SECOND, "INCR a", "-MOVED 15495 :1")},
     .second_loses_slots = 2,
     .errors = MOVED},
};

UNIT_TEST(import_shards, what_the_shards_cannot_take_ends_the_import)
{
    EACH_ROW(row, refusals)
    {
        struct row refused = *row;
        refused.status = CTL_NO;
        check(&refused);
    }
}

UNIT_TEST(import_shards, the_lock_is_renewed)
{
    check(&(struct row){
        DUMP(KEY("a")),
        {ON(SECOND, "RESTORE a...", .takes_ms = 5000)},
        .first_log = "...LOCK quorumctl import... 30000;...LOCK quorumctl import... 30000;QUORUM "
                     "SHARDS;...LOCK quorumctl import... 0;"});
}

UNIT_TEST(import_shards, the_lock_of_a_killed_import_is_waited_for)
{
    char host[48] = "";
    char refusal[200];
    CU_ASSERT_EQUAL(gethostname(host, sizeof(host) - 1), 0);
    (void)snprintf(
        refusal, sizeof(refusal),
        "-BUSY another rebalance is running (quorumctl import, process %d on %s since x)",
        INT32_MAX, host);
    /* These refusals take 30 seconds. */
    check(&(struct row){DUMP(KEY("a")),
                        {ON(FIRST, "QUORUM REBALANCE-LOCK...", refusal, .times = 60)},
                        .errors = "quorumctl: waiting for the rebalance lock...",
                        .out = "taken: 1 keys..."});
}

UNIT_TEST(import_shards, a_temporary_name_can_be_put_into_a_slot)
{
    for (uint32_t slot = 0; slot < HASH_SLOTS; slot += 5461) {
        char name[64] = "quorumctl:import:1700000000:4194304:parts";
        import_name_in_slot(name, sizeof(name), slot);
        CU_ASSERT_EQUAL(hash_slot(slice_of_string(name)), slot);
    }
}
