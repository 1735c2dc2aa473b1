/* test_import_memory.c -- an import compares the memory that it needs with what the cluster has. */
#include <string.h>

#include "unit/cli/import/import_lab.h"

#define INFO(lines) ON(CLUSTER, "INFO memory raft", "$raft_nodes:1|" lines)
#define BIG(letter) "~\1" letter "\x67\x10{10000}"
#define TWO DUMP(BIG("k") BIG("l"))
#define NEED_ONE "memory: 1 keys need about ... KiB on each node; "
#define NEED_TWO "memory: 2 keys need about ... KiB on each node; "
#define HOLDS_TWO INFO("memory_safe_limit:25600|used_memory:20480|")
#define ALLOWS_25 "the cluster's safe limit allows 25.0 KiB of data"
#define HOLDS_20 ALLOWS_25 ", and the cluster holds 20.0 KiB\n"
#define LOADS "...RESTORE k 0 {...} REPLACE ABSTTL;..."
#define ONLY_OPENS "...INFO memory raft;"

static const struct row {
    const char *arguments;
    const char *file; /* as f, and on standard input */
    struct import_rule rules[3];
    const char *lines;
    const char *refusal; /* NULL: the import succeeds */
    const char *log;
} rows[] = {
    {"f", TWO, {INFO("memory_safe_limit:25600|")}, NEED_TWO ALLOWS_25 "\n", NULL, LOADS},
    {"-", TWO, {INFO("memory_safe_limit:25600|")}, NEED_TWO ALLOWS_25 "\n", NULL, LOADS},
    {"-",
     TWO,
     {INFO("memory_safe_limit:15000|")},
     NEED_TWO "...",
     "about ... KiB more are needed; give the nodes more memory...",
     ONLY_OPENS},
    {"f",
     TWO,
     {INFO("memory_safe_limit:27200|maxmemory_policy:allkeys-lru|")},
     NEED_TWO ALLOWS_25 "\n",
     NULL,
     LOADS},
    /* Only maxmemory includes the memory of an empty node. */
    {"f",
     TWO,
     {INFO("memory_safe_limit:25600|used_memory_startup:9000|used_memory:9000|")},
     NEED_TWO ALLOWS_25 "\n",
     NULL,
     LOADS},
    {"f",
     TWO,
     {INFO("maxmemory:25600|memory_safe_limit:25000|used_memory_startup:10240|")},
     NEED_TWO "maxmemory allows 15.0 KiB of data\n",
     "...; raise maxmemory. ...",
     ONLY_OPENS},
    {"f",
     TWO,
     {INFO("maxmemory:1|used_memory_startup:10240|")},
     NEED_TWO "maxmemory allows 0 bytes of data\n",
     "...",
     ONLY_OPENS},
    {"f --ignore-memory",
     TWO,
     {INFO("maxmemory:15000|")},
     NEED_TWO "...importing it anyway\n",
     NULL,
     LOADS},
    /* Expired keys and empty containers are not loaded. */
    {"f",
     DUMP(BIG("k") "\xfc\1~~~~~~~" BIG("l") "\1\1e~"),
     {INFO("maxmemory:15000|")},
     NEED_ONE "...",
     NULL,
     LOADS},
    /* No limit is known. */
    {"f",
     TWO,
     {INFO("used_memory:9000|")},
     NEED_TWO "the cluster reports no limit...memory\n",
     NULL,
     LOADS},
    {"f", TWO, {ON(CLUSTER, "INFO...", "-NOPERM no")}, NEED_TWO "...refused INFO\n", NULL, LOADS},
    /* The cluster holds keys. */
    {"f",
     TWO,
     {HOLDS_TWO, ON(CLUSTER, "MEMORY USAGE...", ":10240")},
     NEED_TWO HOLDS_20 "memory: the data fits, because it replaces existing keys\n",
     NULL,
     LOADS},
    {"f",
     DUMP(BIG("k") "\xfe\3" BIG("l")),
     {HOLDS_TWO, ON(CLUSTER, "MEMORY USAGE k", ":10240"), ON(CLUSTER, "3> MEMORY USAGE l", "nil")},
     NEED_TWO HOLDS_20,
     "..., or delete keys in the cluster. ...",
     "...SELECT 0;MEMORY USAGE k;SELECT 3;MEMORY USAGE l;"},
    {"f",
     TWO,
     {HOLDS_TWO, ON(CLUSTER, "MEMORY USAGE...", "-NOPERM no")},
     NEED_TWO HOLDS_20 "...could not confirm; importing it anyway\n",
     NULL,
     LOADS},
    {"f --force",
     TWO,
     {HOLDS_TWO, ON(CLUSTER, "INFO keyspace", "$db0:keys=2|")},
     NEED_TWO ALLOWS_25 "\n",
     NULL,
     "...FLUSHALL" LOADS},
    {"f",
     TWO,
     {INFO("memory_safe_limit:25600|used_memory:20480|mem_not_counted_for_evict:20480|")},
     NEED_TWO ALLOWS_25 "\n",
     NULL,
     LOADS},
    /* Commands follow the keys. */
    {"f",
     TWO "<INCR a>",
     {INFO("memory_safe_limit:25600|")},
     NEED_TWO ALLOWS_25 "\nmemory: ...append-only file need is not estimated\n",
     NULL,
     LOADS},
};

UNIT_TEST(import_memory, nothing_is_loaded_if_the_estimate_exceeds_the_room)
{
    EACH_ROW(row, rows)
    {
        struct unit_printed printed;
        import_lab_begin();
        IMPORT_LAB_ADD(row->rules);
        import_lab_write("f", row->file);
        import_lab_pipe(row->file);
        enum ctl_exit status = import_lab_run(row->arguments, &printed);
        CU_ASSERT_EQUAL(status, row->refusal == NULL ? CTL_OK : CTL_NO);
        EXPECT_TEXT(import_lab.memory_lines, row->lines);
        EXPECT_TEXT(import_lab_log(CLUSTER), row->log);
        if (row->refusal != NULL) {
            static const char cause[] = "quorumctl: the data will not fit: ";
            CU_ASSERT_EQUAL_FATAL(strncmp(printed.errors, cause, strlen(cause)), 0);
            EXPECT_TEXT(printed.errors + strlen(cause), row->refusal);
            EXPECT_TEXT(printed.errors, "...To import anyway, add --ignore-memory.\n");
            EXPECT_TEXT(printed.out, "");
        }
        import_lab_end();
    }
}
