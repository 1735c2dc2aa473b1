/* test_import_load.c -- quorumctl import of files: what it sends, what --force checks before it
 * removes data, and that no failure ends with status 0. */
#include "unit/cli/import/import_lab.h"

#define OPEN "CONFIG GET proto-max-bulk-len;" LIMITS
#define LIMITS                                                                                     \
    "CONFIG GET command-max-growth;CONFIG GET command-max-steps;CONFIG GET request-timeout;"       \
    "INFO memory raft;"
#define LOOK "DBSIZE;INFO keyspace;"
#define EVICTION "DBSIZE;INFO;"
#define PAUSE "QUORUM PAUSE-EXPIRY 600000;"
#define RESUME PAUSE "QUORUM PAUSE-EXPIRY 0;"
#define RESTORE(key) "RESTORE " key " 0 {13} REPLACE ABSTTL;"
#define PICK(key) "SELECT 0;TYPE " key ";PEXPIRETIME " key ";"
#define LOOKED(all, bad) "Checked " all " random keys: " bad " are missing or differ.\n"
#define TRY(command) "MULTI;" command ";DISCARD;"
#define CHECK "MULTI;DISCARD;"
#define HAS_KEYS ON(CLUSTER, "INFO keyspace", "$db0:keys=1|")
#define INFO(lines) ON(CLUSTER, "INFO memory raft", "$raft_nodes:1|" lines)
#define BULK_MAX(bytes) ON(CLUSTER, "CONFIG GET proto...", "[name " bytes "]")
#define REFUSES(command) ON(CLUSTER, command, "-NOPERM no")
#define REFUSED "quorumctl: 127.0.0.1:...: NOPERM no\n"
#define EVICTS(lines, ...) ON(CLUSTER, "INFO", "$maxmemory:1|" lines, __VA_ARGS__)
#define IN_2100 "\xfc~\xd8\xc3\x2c\xbb\3~~" /* 4102444800000 */
#define IN_1970 "\xfc\1~~~~~~~"

struct row {
    const char *arguments;
    const char *file; /* f; the file g has the key g */
    struct import_rule rules[4];
    enum ctl_exit status;
    const char *errors;
    const char *log;
    const char *out; /* NULL: not checked */
};

#define ENDS(exit_status, ...) .status = exit_status, .errors = __VA_ARGS__

static void check(const void *context)
{
    const struct row *row = context;
    struct unit_printed printed;
    import_lab_begin();
    IMPORT_LAB_ADD(row->rules);
    import_lab_write("f", row->file);
    import_lab_write("g", DUMP(KEY("g")));
    CU_ASSERT_EQUAL(import_lab_run(row->arguments, &printed), row->status);
    EXPECT_TEXT(printed.errors, row->errors);
    EXPECT_TEXT(import_lab_log(CLUSTER), row->log);
    EXPECT_TEXT(printed.out, row->out == NULL ? "..." : row->out);
    import_lab_end();
}

#define COMPAT(value)                                                                              \
    {                                                                                              \
        INFO("raft_level:7|"), ON(CLUSTER, "CONFIG GET redis-compat", value)                       \
    }
#define FROM(notes) DUMP(notes LIBRARY)
#define REDIS(version) "\xfa\x09redis-ver\5" version
#define TIME_NOTE                                                                                  \
    "\xfa\5"                                                                                       \
    "ctime\1"                                                                                      \
    "1"
#define SUGGESTS(value) ENDS(CTL_OK, "note: ...run CONFIG SET redis-compat " value "\n...", "...")

static const struct row loads[] = {
    {"f", FROM(REDIS("7.2.0")), COMPAT("[name 7.0]"), SUGGESTS("7.4")},
    {"f", FROM(REDIS("8.0.0") TIME_NOTE "\xfa\x08used-mem\1x"), COMPAT("[name 7.4]"),
     SUGGESTS("8")},
    {"f", FROM(REDIS("7.0.9")), COMPAT("[name 8]"), SUGGESTS("7.0")},
    {"f", FROM("\xfa\x0avalkey-ver\1x"), COMPAT("[name 7.0]"), SUGGESTS("7.4")},
    {"f", FROM(REDIS("7.4.1")), COMPAT("[name 7.4]"), ENDS(CTL_OK, LOOKED("0", "0"), "...")},
    {"f", FROM(REDIS("7.4.1")), COMPAT("[]"), ENDS(CTL_OK, LOOKED("0", "0"), "...")},
    {"f", FROM(REDIS("7.4.0") TIME_NOTE), COMPAT("[name 7.0]"),
     ENDS(CTL_OK, LOOKED("0", "0"), "...")},
    {"f", DUMP(LIBRARY),
     ENDS(CTL_OK, "...", "...", "taken: 0 keys, 1 libraries of functions\n...")},
    {"f", "<PING><REPLCONF a>", ENDS(CTL_OK, "quorumctl: warning: f: it has no keys...", "...")},
    {"f",
     DUMP(KEY("k") LIBRARY SCRIPT MODULE_DATA "\1\1e~\xfe\17" KEY("l")),
     {HAS_KEYS},
     ENDS(CTL_OK, "skipped: data of the module AAAAAAAAA\n" LOOKED("2", "0"),
          OPEN EVICTION "SELECT 0;" RESTORE("k") "FUNCTION LOAD REPLACE #!lua\nok;SCRIPT LOAD one;"
                                                 "SELECT 15;" RESTORE("l")
                                                     PICK("k") "SELECT 15;TYPE l;PEXPIRETIME l;",
          "taken: 2 keys, 1 libraries of functions, 1 scripts\nnot taken: 0\n")},
    {"f g", DUMP(KEY("k")),
     ENDS(CTL_OK, LOOKED("1", "0"),
          OPEN EVICTION "SELECT 0;" RESTORE("k") "SELECT 0;" RESTORE("g") PICK("g"),
          "taken: 2 keys\nnot taken: 0\n")},
    {"f",
     DUMP(KEY("k")) "<SELECT 3><INCR a><PING><REPLCONF a><INCR b>",
     {INFO("number_of_libraries:1|")},
     ENDS(CTL_OK, "",
          OPEN LOOK PAUSE EVICTION "SELECT 0;" RESTORE("k") BATCH("SELECT 3;INCR a;INCR b;") RESUME
          "SELECT 0;DEL MARKER;",
          "taken: 1 keys, 2 changes\nnot taken: 0\n")},
    {"f", DUMP(""),
     ENDS(CTL_OK, "quorumctl: warning: f: it has no keys...\n" LOOKED("0", "0"), OPEN EVICTION)},
    {"f", DUMP("\xf3\1abcd~" KEY("k") "\xf3~" KEY("l")),
     ENDS(CTL_OK, "note: metadata that modules attach to keys is not imported\n" LOOKED("2", "0"),
          "...")},
    {"f", DUMP(MODULE_KEY "\xfe\20" KEY("k")),
     ENDS(
         CTL_NO,
         "not taken: \"m\" of database 0: its type belongs to the module AAAAAAAAA\n"
         "not taken: \"k\" of database 16: a cluster has only databases 0 to 15\n" LOOKED("0", "0"),
         OPEN EVICTION,
         "taken: 0 keys\nnot taken: 2\n    1: its type...\n    1: a cluster...15\n")},
    {"f",
     DUMP(KEY("k") KEY("l")),
     {ON(CLUSTER, "RESTORE k...", "-ERR bad")},
     ENDS(CTL_NO, "not taken: \"k\" of database 0: ERR bad\n" LOOKED("1", "0"), "...",
          "taken: 1 keys\nnot taken: 1\n    1: ERR bad\n")},
    {"f",
     "<SET a {300}><SELECT 16><SET b {150}><SELECT 0><{300}><INCR c><DEL {150}>",
     {BULK_MAX("299")},
     ENDS(CTL_NO,
          "not taken: \"a\" of database 0: the command is too large for one write...\n"
          "not taken: \"b\" of database 16: a cluster has...\nnot taken: \"xxx...one write...",
          "..." EVICTION BATCH("SELECT 0;INCR c;") BATCH("SELECT 0;DEL {150};") RESUME "...")},
    {"f",
     "<INCR a><DEL {1100}><INCR b><SET k {1900}>",
     {BULK_MAX("2000")},
     ENDS(CTL_OK, "",
          "..." EVICTION BATCH("SELECT 0;INCR a;") BATCH("SELECT 0;DEL {1100};")
              BATCH("SELECT 0;INCR b;") BATCH("SELECT 0;SET k {1000};")
                  BATCH("SELECT 0;APPEND k {900};") RESUME "...",
          "taken: 0 keys, 4 changes\n...")},
};

UNIT_TEST(import_load, all_items_are_sent_or_named_as_not_taken)
{
    EACH_ROW(row, loads)
    {
        check(row);
    }
}

static const struct row proofs[] = {
    {"f",
     DUMP(KEY("k")),
     {ON(CLUSTER, "TYPE k", "+none")},
     ENDS(CTL_NO, "...: it is missing or has a different type in the cluster\n" LOOKED("1", "1"),
          "...")},
    {"f",
     DUMP(IN_2100 KEY("k") IN_2100 KEY("l") IN_1970 KEY("m")),
     {ON(CLUSTER, "PEXPIRETIME k", ":4102444801000"),
      ON(CLUSTER, "PEXPIRETIME l", ":4102444798999")},
     ENDS(CTL_NO,
          "not taken: \"l\" of database 0: its time to live differs in the cluster\n" LOOKED("2",
                                                                                             "1"),
          "...")},
    {"f", DUMP("\x18\1h\1~~~~~~~\1\1\1k\1v"), ENDS(CTL_OK, LOOKED("0", "0"), "...ABSTTL;")},
    {"f",
     DUMP(KEY("k")),
     {EVICTS("evicted_keys:5|", .times = 0)},
     ENDS(CTL_OK, LOOKED("1", "0"), "..." PICK("k") EVICTION)},
    {"f",
     DUMP(KEY("k")),
     {EVICTS("evicted_keys:5|", .times = 1), EVICTS("evicted_keys:6|", .times = 1)},
     ENDS(CTL_NO, "...the cluster evicted 1 keys during the import, so data is missing...", "...")},
    {"f",
     DUMP(KEY("k")),
     {EVICTS("evicted_keys:5|", .times = 1), EVICTS("evicted_keys:4|", .times = 1)},
     ENDS(CTL_OK, "...Warning: the node could not report whether keys were evicted...", "...")},
    {"f",
     DUMP(KEY("k")),
     {EVICTS("run_id:a|", .times = 1), EVICTS("run_id:b|", .times = 1)},
     ENDS(CTL_OK, "...Warning: the node could not report whether keys were evicted...", "...")},
    {"f",
     DUMP(KEY("k")),
     {EVICTS("maxmemory_policy:noeviction|", .times = 0)},
     ENDS(CTL_OK, LOOKED("1", "0"), "..." PICK("k"))},
    {"f", DUMP(KEY("k")), {REFUSES("INFO")}, ENDS(CTL_OK, LOOKED("1", "0"), "..." PICK("k"))},
    {"f", DUMP(KEY("k")), {ON(CLUSTER, "INFO", ":1")}, ENDS(CTL_OK, "...", "..." PICK("k"))},
};

UNIT_TEST(import_load, missing_or_evicted_keys_fail_the_import)
{
    EACH_ROW(row, proofs)
    {
        check(row);
    }
}

static const struct row failures[] = {
    {"f", "<INCR a><SELECT 1 2>",
     ENDS(CTL_NO, "quorumctl: f: at byte 21: the file is damaged...", "")},
    {"f --cut-over", "", ENDS(CTL_USAGE, "...--cut-over requires a running server...", "")},
    {"f --verify all", "", ENDS(CTL_USAGE, "...--verify requires a running server...", "")},
    {"f redis://", "", ENDS(CTL_USAGE, "...a running server must be the only source...", "")},
    {"f --force", "", ENDS(CTL_NO, "quorumctl: f: it is empty\n", "", "")},
    {"f",
     DUMP(""),
     {REFUSES("CONFIG...")},
     ENDS(CTL_NO, REFUSED, "CONFIG GET proto-max-bulk-len;", "")},
    {"f --force",
     DUMP(KEY("k")),
     {ON(CLUSTER, "INFO...", "$role:master|")},
     ENDS(CTL_NO, "...it is not a Quorum node; name a node of the cluster with -h and -p\n", OPEN,
          "")},
    {"f",
     "<INCR a>",
     {HAS_KEYS},
     ENDS(CTL_NO, "quorumctl: the cluster already has keys...", OPEN LOOK, "")},
    {"f", "<INCR a>", {REFUSES("DBSIZE")}, ENDS(CTL_NO, REFUSED, OPEN "DBSIZE;", "")},
    {"f", "<INCR a>", {REFUSES("QUORUM...")}, ENDS(CTL_NO, REFUSED, OPEN LOOK PAUSE, "")},
    {"f --force",
     "<INCR a>",
     {HAS_KEYS, REFUSES("QUORUM...")},
     ENDS(CTL_NO, REFUSED, "...DISCARD;" PAUSE, "")},
    {"f g",
     DUMP(KEY("k")),
     {REFUSES("RESTORE k..."), EVICTS("", .times = 0)},
     ENDS(CTL_NO, REFUSED, "..." RESTORE("k"))},
    {"f",
     DUMP(KEY("k")) "<INCR a>",
     {REFUSES("RESTORE...")},
     ENDS(CTL_NO, REFUSED, "..." RESTORE("k") "QUORUM PAUSE-EXPIRY 0;")},
    {"f", DUMP(KEY("k")), {REFUSES("TYPE k")}, ENDS(CTL_NO, REFUSED, "..." PICK("k"))},
    {"f",
     "<DEL {150}><INCR b>",
     {BULK_MAX("299"), ON(CLUSTER, "DEL {150}", "-NOPERM no", .times = 1)},
     ENDS(
         CTL_NO, REFUSED,
         "..." EVICTION BATCH("SELECT 0;DEL {150};") "QUORUM PAUSE-EXPIRY 0;SELECT 0;DEL MARKER;")},
    {"f",
     "<INCR a><DEL {1100}>",
     {BULK_MAX("2000"), ON(CLUSTER, "INCR a", "-NOPERM no", .times = 1)},
     ENDS(CTL_NO, REFUSED,
          "..." EVICTION BATCH("SELECT 0;INCR a;") "QUORUM PAUSE-EXPIRY 0;SELECT 0;DEL MARKER;")},
    {"f",
     "<INCR a>",
     {ON(CLUSTER, "QUORUM...", ":0")},
     ENDS(CTL_NO, "...may have expired in the cluster...", "...")},
};

UNIT_TEST(import_load, the_first_failure_ends_the_import)
{
    EACH_ROW(row, failures)
    {
        check(row);
    }
}

UNIT_TEST(import_load, a_failure_after_some_keys_says_that_the_data_is_partial)
{
    static const struct row row = {
        "f g",
        DUMP(KEY("k")),
        {ON(CLUSTER, "RESTORE g...", "-OOM full")},
        ENDS(CTL_NO, "...Stopped early: the cluster has only a part of the data.\n", "...")};
    check(&row);
}

UNIT_TEST(import_load, a_signal_ends_the_import_with_status_1)
{
    static const struct row rows[] = {
        {"f",
         DUMP(KEY("k")),
         {ON(CLUSTER, "INFO", .interrupts = true)},
         ENDS(CTL_NO, "Interrupted: the cluster has only a part of the data.\n", OPEN EVICTION)},
        {"f",
         "<INCR a><INCR b>",
         {ON(CLUSTER, "INFO", .interrupts = true)},
         ENDS(CTL_NO, "Interrupted: the cluster has only a part of the data.\n",
              "..." EVICTION "QUORUM PAUSE-EXPIRY 0;")},
    };
    EACH_ROW(row, rows)
    {
        import_lab_in_child(check, row);
    }
}

/* ---- --force ---- */

#define TRY_KEY TRY("RESTORE k 0  REPLACE")
#define TRY_OWN TRY("FLUSHALL") TRY("SET MARKER n")
#define TRIAL(title, code)                                                                         \
    "FUNCTION LOAD REPLACE " title "\nlocal _ = (function(...) " code                              \
    "\nend)() quorumctl_checks_this_library();"
#define EMPTY LIMITS "SELECT 0;FLUSHALL;"
#define WOULD_REFUSE(count) "quorumctl: the cluster would refuse " count " keys or commands..."
#define LONG_KEY(letter) "~\1" letter "\x40\x63{99}" /* needs about 140 bytes */

static const struct row replacements[] = {
    {"f --force", DUMP(KEY("k")), ENDS(CTL_OK, "...", OPEN LOOK EVICTION "SELECT 0;RESTORE...")},
    {"f --force", DUMP(""), ENDS(CTL_OK, "quorumctl: warning: ...", OPEN LOOK EVICTION)},
    {"f g --force",
     DUMP(SCRIPT "\1\1e~" KEY("k")),
     {HAS_KEYS},
     ENDS(CTL_OK, "...", OPEN LOOK CHECK TRY_KEY TRY("FLUSHALL") EMPTY EVICTION "...")},
    {"f --force",
     DUMP(LIBRARY "\xf5\2#!\xf5~"),
     {INFO("number_of_libraries:1|"), ON(CLUSTER, "FUNCTION LOAD...checks...",
                                         "-ERR no quorumctl_checks_this_library", .times = 1)},
     ENDS(CTL_OK, "...",
          OPEN LOOK CHECK TRIAL("#!lua", "ok") TRIAL("#!", "") TRIAL("", "") TRY("FLUSHALL")
              TRY("FUNCTION FLUSH") EMPTY "FUNCTION FLUSH;" EVICTION "...")},
    {"f --force",
     "<INCR a><INCR b><SCRIPT LOAD a><SCRIPT FLUSH><XGROUP A k><XGROUP B k><SCRIPT>"
     "<FUNCTION LOAD #!><FUNCTION LOAD><FUNCTION DELETE l><XCFGSET k 1><SET load v><INCR c>",
     {HAS_KEYS},
     ENDS(CTL_OK, "",
          OPEN LOOK CHECK TRY("INCR a") TRY("SCRIPT LOAD a") TRY("SCRIPT FLUSH") TRY("XGROUP A k")
              TRY("XGROUP B k") TRY("SCRIPT") TRY("FUNCTION LOAD #!") TRIAL("#!", "")
                  TRY("FUNCTION DELETE l") TRY("XCFGSET k 1") TRY("SET load v") TRY_OWN PAUSE EMPTY
          "...")},
    {"f --force",
     "<SELECT 15><MOVE 16 15><COPY 16 16 DB 15><SWAPDB 0 15><SET 16 16 EX 16><SET k {200}>",
     {HAS_KEYS, BULK_MAX("400")},
     ENDS(CTL_OK, "", "..." EMPTY "...")},
    {"f --force",
     "<SET k {300}>",
     {HAS_KEYS, BULK_MAX("400")},
     ENDS(CTL_OK, "", OPEN LOOK CHECK TRY_OWN PAUSE EMPTY "...")},
    {"f --force",
     DUMP(KEY("k")),
     {HAS_KEYS, REFUSES("MULTI")},
     ENDS(CTL_OK, "...", OPEN LOOK "MULTI;" EMPTY "...")},
    {"f --force",
     DUMP(KEY("k")),
     {HAS_KEYS, ON(CLUSTER, "RESTORE k 0  REPLACE", "-OOM full"),
      ON(CLUSTER, "FLUSHALL", "-MOVED 1 127.0.0.1:0", .times = 1)},
     ENDS(CTL_OK, "...", "..." EMPTY "...")},
    {"f --force",
     DUMP(KEY("k")),
     {HAS_KEYS, ON(CLUSTER, "RESTORE...", "-CLUSTERDOWN now", .times = 1),
      ON(CLUSTER, "RESTORE...", "CLOSE", .times = 1)},
     ENDS(CTL_OK, "...",
          OPEN LOOK CHECK "MULTI;RESTORE k 0  REPLACE;" CHECK
                          "MULTI;RESTORE k 0  REPLACE;" CHECK TRY_KEY TRY("FLUSHALL") EMPTY "...")},
    {"f --force",
     DUMP(LONG_KEY("k") IN_1970 LONG_KEY("l")),
     {HAS_KEYS, INFO("maxmemory:200|")},
     ENDS(CTL_OK, "...", "..." EMPTY "...")},
};

UNIT_TEST(import_force, the_data_is_removed_after_each_kind_of_command_was_tried)
{
    EACH_ROW(row, replacements)
    {
        check(row);
    }
}

static const struct row refusals[] = {
    {"f --force",
     DUMP(""),
     {HAS_KEYS},
     ENDS(CTL_NO, "quorumctl: f: it has no keys...The cluster holds data, and is unchanged.\n",
          OPEN LOOK, "")},
    {"f --force", DUMP(MODULE_KEY), {HAS_KEYS}, ENDS(CTL_NO, "...is unchanged.\n", OPEN LOOK, "")},
    {"g f --force",
     DUMP(MODULE_KEY),
     {HAS_KEYS},
     ENDS(CTL_NO, "not taken: \"m\"..." WOULD_REFUSE("1"), "...DISCARD;", "")},
    {"f --force",
     DUMP(KEY("k")),
     {HAS_KEYS, REFUSES("RESTORE..."), REFUSES("FLUSHALL")},
     ENDS(CTL_NO, "not taken: \"RESTORE\"...\"FLUSHALL\"..." WOULD_REFUSE("2"), "...DISCARD;", "")},
    {"f --force",
     DUMP(LIBRARY),
     {HAS_KEYS, ON(CLUSTER, "FUNCTION...", "-ERR syntax")},
     ENDS(CTL_NO, "not taken: \"#!lua\" of database 0: ERR syntax\n" WOULD_REFUSE("1"),
          "...DISCARD;", "")},
    {"f --force",
     "<NEW k><NEW l><NEW>",
     {HAS_KEYS, ON(CLUSTER, "NEW...", "-ERR unknown, with args k")},
     ENDS(CTL_NO,
          "not taken: \"k\" of database 0: ERR unknown\nnot taken: \"l\"...\"NEW\"..." WOULD_REFUSE(
              "3"),
          "...DISCARD;", "")},
    {"f --force",
     "<MOVE k 16><COPY k l DB 16><SWAPDB 16 0><SET k {500}><SELECT 16><MOVE k 0>",
     {HAS_KEYS, BULK_MAX("400")},
     ENDS(CTL_NO, "...is too large for one write..." WOULD_REFUSE("5"), OPEN LOOK CHECK TRY_OWN,
          "")},
    {"f --force",
     "<INCR a>",
     {HAS_KEYS, REFUSES("MULTI")},
     ENDS(CTL_NO, "...may not run transactions\n" WOULD_REFUSE("1"), OPEN LOOK "MULTI;", "")},
    {"f --force",
     DUMP("\1\1k\2\1v\1w"),
     {HAS_KEYS, REFUSES("DISCARD"), BULK_MAX("100")},
     ENDS(CTL_NO, "...may not run transactions\n" WOULD_REFUSE("1"), OPEN LOOK CHECK, "")},
    {"f --force",
     "<INCR a>",
     {HAS_KEYS, ON(CLUSTER, "MULTI", "-OOM full", .skip = 1), REFUSES("QUORUM...")},
     ENDS(CTL_NO, REFUSED, OPEN LOOK CHECK "MULTI;MULTI;MULTI;" PAUSE, "")},
    {"f --force",
     DUMP(KEY("k")),
     {HAS_KEYS, ON(CLUSTER, "RESTORE...", "-READONLY now")},
     ENDS(CTL_NO, "...READONLY now\nThe input could not be checked. The cluster is unchanged.\n",
          OPEN LOOK CHECK "MULTI;RESTORE k 0  REPLACE;", "")},
    {"f --force",
     DUMP(KEY("k")),
     {HAS_KEYS, ON(CLUSTER, "MULTI", "-CLUSTERDOWN now", .takes_ms = 29900)},
     ENDS(CTL_NO, "...could not be checked...", OPEN LOOK "MULTI;MULTI;", "")},
    {"f --force",
     DUMP(LONG_KEY("k") IN_2100 LONG_KEY("l")),
     {HAS_KEYS, INFO("maxmemory:199|")},
     ENDS(CTL_NO, "quorumctl: the data will not fit: ...", OPEN LOOK, "")},
};

UNIT_TEST(import_force, nothing_is_removed_if_something_would_be_refused)
{
    EACH_ROW(row, refusals)
    {
        check(row);
    }
}
