/* test_config_set.c -- CONFIG GET and CONFIG SET, beneath the replies. */
#include "base/mem.h"
#include "lib/unit.h"
#include "server/config/config.h"
#include "server/config/config_internal.h"
#include "server/descriptors.h"
#include "unit/server/config/config_start.h"

static void load_default(struct config *config)
{
    char program[] = "quorum";
    char *argv[] = {program, NULL};
    char *environment[] = {NULL};
    struct buf text = {0};
    CU_ASSERT_EQUAL(config_load(1, argv, environment, config, &text), CONFIG_RUN);
    buf_deinit(&text);
}

static void collect(struct slice name, struct slice value, void *context)
{
    struct buf *out = context;
    buf_append_slice(out, name);
    buf_append_format(out, "=");
    buf_append_slice(out, value);
    buf_append_format(out, ";");
}

static void expect_get(const struct config *config, const char *a, const char *b,
                       const char *expected)
{
    struct slice patterns[] = {slice_of_string(a), slice_of_string(b)};
    struct buf out = {0};
    config_get(config, patterns, 2, collect, &out);
    CU_ASSERT(slice_equals(buf_slice(&out), slice_of_string(expected)));
    buf_deinit(&out);
}

UNIT_TEST(config_get, matches_patterns_without_case_and_each_name_once)
{
    struct config config;
    load_default(&config);
    expect_get(&config, "nothing", "", "");
    expect_get(&config, "TIMEOUT", "time*", "timeout=0;");
    expect_get(&config, "dir", "save", "dir=./data/node-1;save=;");
    expect_get(&config, "maxmemory*", "appendfsync",
               "maxmemory=0;maxmemory-clients=0;maxmemory-policy=noeviction;maxmemory-samples=5;"
               "maxmemory-eviction-tenacity=10;appendfsync=always;");
    expect_get(&config, "proto-*", "bind", "bind=127.0.0.1 -::1;proto-max-bulk-len=536870912;");
    expect_get(&config, "client-output-buffer-limit", "databases",
               "client-output-buffer-limit=normal 1073741824 268435456 60 slave 268435456 67108864 "
               "60 pubsub 33554432 8388608 60;databases=16;");
    config_deinit(&config);
}

/* Sets one or two options; second may be NULL. Expects the error, "" for success. */
static void expect_set(struct config *config, const char *const texts[4], const char *expected)
{
    struct slice pairs[4];
    uint32_t count = texts[2] == NULL ? 1 : 2;
    for (uint32_t i = 0; i < 2 * count; i++) {
        pairs[i] = slice_of_string(texts[i]);
    }
    struct buf error = {0};
    enum result result = config_set_pairs(config, pairs, count, &error);
    CU_ASSERT_EQUAL(result, expected[0] == '\0' ? RESULT_OK : RESULT_INVALID);
    CU_ASSERT(slice_equals(buf_slice(&error), slice_of_string(expected)));
    buf_deinit(&error);
}

#define SET(...) ((const char *const[4]){__VA_ARGS__})
#define FAILED(name) "ERR CONFIG SET failed (possibly related to argument '" name "') - "

UNIT_TEST(config_set, changes_values)
{
    struct config config;
    load_default(&config);
    expect_set(&config, SET("maxclients", "17", "Timeout", "0"), "");
    CU_ASSERT_EQUAL(config.maxclients, 17);
    expect_set(&config, SET("requirepass", "", "loglevel", "WARNING"), "");
    CU_ASSERT_EQUAL(config.loglevel, 3);
    expect_set(&config, SET("client-output-buffer-limit", "normal 2mb 1mb 3"), "");
    CU_ASSERT_EQUAL(config.output_limits[CONFIG_NORMAL].hard_bytes, 2u << 20);
    CU_ASSERT_EQUAL(config.output_limits[CONFIG_PUBSUB].hard_bytes, 32u << 20);
    CU_ASSERT_EQUAL(config.replica.snapshot.log_percentage, 800);
    expect_set(&config, SET("snapshot-log-bytes", "67108864"), "");
    CU_ASSERT_EQUAL(config.replica.snapshot.log_percentage, 0);
    expect_set(&config, SET("snapshot-log-percentage", "100"), "");
    expect_set(&config, SET("snapshot-log-bytes", "1mb", "snapshot-entries", "9"), "");
    CU_ASSERT_EQUAL(config.replica.snapshot.log_percentage, 100);
    CU_ASSERT_EQUAL(config.replica.snapshot.log_bytes, 1u << 20);
    expect_set(&config, SET("disk-free-min", "0", "slow-disk-ms", "50"), "");
    CU_ASSERT_EQUAL(config.slow_disk_ms, 50);
    expect_set(&config, SET("disk-reserve", "1"),
               FAILED("disk-reserve") "can't set immutable config");
    config_deinit(&config);
}

/* Bytes, or a share of maxmemory: texts and refusals are those of Redis 7.0.15. */
UNIT_TEST(config_set, limits_clients_to_bytes_or_a_share)
{
    struct config config;
    load_default(&config);
    CU_ASSERT_EQUAL(config_replica_options(&config).clients_bytes_max, 0);
    expect_set(&config, SET("maxmemory-clients", "1mb"), "");
    expect_get(&config, "maxmemory-clients", "", "maxmemory-clients=1048576;");
    CU_ASSERT_EQUAL(config_replica_options(&config).clients_bytes_max, 1u << 20);
    expect_set(&config, SET("maxmemory-clients", "5%"), "");
    expect_get(&config, "maxmemory-clients", "", "maxmemory-clients=5%;");
    CU_ASSERT_EQUAL(config_replica_options(&config).clients_bytes_max, 0); /* of no maxmemory */
    expect_set(&config, SET("maxmemory", "100mb"), "");
    CU_ASSERT_EQUAL(config_replica_options(&config).clients_bytes_max, 5u << 20);
    expect_set(&config, SET("maxmemory-clients", "101%"),
               FAILED("maxmemory-clients") "percentage argument must be less or equal to 100");
    static const char *const refused[] = {"x", "%", "-1", "-5%", "1.5%", "10 %", "5%%", "1zb"};
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
        expect_set(&config, SET("maxmemory-clients", refused[i]),
                   FAILED("maxmemory-clients") "argument must be a memory or percent value");
    }
    expect_get(&config, "maxmemory-clients", "", "maxmemory-clients=5%;");
    /* Too little for anybody to change it again. */
    expect_set(&config, SET("maxmemory-clients", "1"), "");
    CU_ASSERT_EQUAL(config_replica_options(&config).clients_bytes_max, 128 * 1024);
    expect_set(&config, SET("maxmemory-clients", "0%"), "");
    expect_get(&config, "maxmemory-clients", "", "maxmemory-clients=0;");
    CU_ASSERT_EQUAL(config_replica_options(&config).clients_bytes_max, 0);
    config_deinit(&config);
}

UNIT_TEST(config_set, changes_all_or_none)
{
    struct config config;
    load_default(&config);
    expect_set(&config, SET("maxclients", "17", "timeout", "-1"),
               FAILED("timeout") "argument must be between 0 and 2147483647 inclusive");
    CU_ASSERT_EQUAL(config.maxclients, 10000);
    expect_set(&config, SET("maxclients", "17", "nope", "1"),
               "ERR Unknown option or number of arguments for CONFIG SET - 'nope'");
    CU_ASSERT_EQUAL(config.maxclients, 10000);
    config_deinit(&config);
}

UNIT_TEST(config_set, refuses_in_the_words_of_redis)
{
    struct config config;
    load_default(&config);
    expect_set(&config, SET("http", "1"), FAILED("http") "can't set immutable config");
    expect_set(&config, SET("databases", "16"),
               FAILED("databases") "can't set immutable config"); /* even what it is */
    expect_set(&config, SET("daemonize", "yes"), FAILED("daemonize") "can't set immutable config");
    expect_set(&config, SET("appendfsync", "always"), ""); /* what it is */
    expect_set(&config, SET("appendfsync", "no"),
               FAILED("appendfsync") "appendfsync cannot be changed: it is always 'always'; every "
                                     "write is on disk before it is acknowledged");
    const struct slice idle[] = {SLICE_LITERAL("maxclients"), SLICE_LITERAL("1"),
                                 SLICE_LITERAL("HZ"), SLICE_LITERAL("1")};
    struct buf names = {0};
    config_name_idle(&config, idle, 2, &names);
    CU_ASSERT(slice_equals(buf_slice(&names), SLICE_LITERAL("hz")));
    buf_deinit(&names);
    expect_set(&config, SET("hz", "20", "repl-diskless-load", "swapdb"),
               "");                             /* no effect, no harm */
    config_name_idle(&config, idle, 2, &names); /* once is enough */
    CU_ASSERT_EQUAL(buf_size(&names), 0);
    expect_get(&config, "hz", "repl-diskless-load", "hz=20;repl-diskless-load=swapdb;");
    expect_set(&config, SET("repl-diskless-load", "x"),
               FAILED("repl-diskless-load") "argument(s) must be one of the following: disabled, "
                                            "on-empty-db, swapdb");
    expect_set(&config, SET("rdbchecksum", "yes"),
               FAILED("rdbchecksum") "can't set immutable config");
    expect_set(&config, SET("timeout", "5", "timeout", "6"),
               FAILED("timeout") "duplicate parameter");
    expect_set(&config, SET("maxclients", "abc"),
               FAILED("maxclients") "argument couldn't be parsed into an integer");
    expect_set(&config, SET("protected-mode", "x"),
               FAILED("protected-mode") "argument must be 'yes' or 'no'");
    expect_set(&config, SET("proto-max-bulk-len", "12zz"),
               FAILED("proto-max-bulk-len") "argument must be a memory value");
    expect_set(&config, SET("loglevel", "foo"),
               FAILED("loglevel") "argument(s) must be one of the following: debug, verbose, "
                                  "notice, warning");
    expect_set(&config, SET("a\r\nb", "1"),
               "ERR Unknown option or number of arguments for CONFIG SET - 'a  b'");
    config_deinit(&config);
}

/* Whoever saved what CONFIG GET says can give it back. */
UNIT_TEST(config_set, takes_what_only_a_restart_changes_if_it_stays_as_it_is)
{
    struct config config;
    load_default(&config);
    expect_set(&config, SET("id", "node-1", "raft-bind", "127.0.0.1 -::1"), "");
    expect_set(&config, SET("timeout", "7", "id", "node-2"),
               FAILED("id") "can't set immutable config");
    CU_ASSERT_EQUAL(config.timeout_seconds, 0);
    CU_ASSERT_FALSE(config_is_set(&config, "id"));
    config_deinit(&config);
}

UNIT_TEST(config_set, tls_port_is_where_clients_are_sent_if_there_is_no_other)
{
    struct config config;
    load_default(&config);
    expect_set(&config, SET("tls-port", "6379"),
               FAILED("tls-port") "redis and tls-port are both 6379; each needs a port of its own");
    expect_set(&config, SET("tls-port", "7001"), "");
    CU_ASSERT_STRING_EQUAL(config.announce_redis, "localhost:6379");
    expect_set(&config, SET("port", "0"), "");
    CU_ASSERT_STRING_EQUAL(config.announce_redis, "localhost:7001");
    expect_set(&config, SET("tls-port", "0", "https", "0"), "");
    CU_ASSERT_STRING_EQUAL(config.announce_redis, "");
    config_deinit(&config);
}

/* In files 'port' is the other nodes'. */
UNIT_TEST(config_set, port_is_where_clients_connect)
{
    struct config config;
    load_default(&config);
    expect_get(&config, "port", "redis", "redis=6379;port=6379;");
    expect_set(&config, SET("port", "7000"), "");
    expect_get(&config, "port", "raft-port", "raft-port=9001;port=7000;");
    CU_ASSERT_EQUAL(config.redis, 7000);
    CU_ASSERT_STRING_EQUAL(config.announce_redis, "localhost:7000");
    expect_set(&config, SET("redis", "7001", "port", "7002"), FAILED("port") "duplicate parameter");
    expect_set(&config, SET("port", "70000"),
               FAILED("port") "argument must be between 0 and 65535 inclusive");
    expect_set(&config, SET("port", "8001"),
               FAILED("port") "http and redis are both 8001; each needs a port of its own");
    expect_set(&config, SET("raft-port", "9002"), FAILED("raft-port") "can't set immutable config");
    struct config_list changes = {NULL, 0};
    config_list_changes(&config, &changes);
    CU_ASSERT_EQUAL_FATAL(changes.count, 1);
    CU_ASSERT_STRING_EQUAL(changes.items[0], "redis 7000");
    config_list_clear(&changes);
    config_deinit(&config);
}

UNIT_TEST(config_set, an_announced_address_stays_when_the_port_changes)
{
    struct config config;
    struct buf text = {0};
    char program[] = "quorum";
    char flag[] = "--announce-redis=here:1";
    char *argv[] = {program, flag, NULL};
    char *environment[] = {NULL};
    CU_ASSERT_EQUAL(config_load(2, argv, environment, &config, &text), CONFIG_RUN);
    expect_set(&config, SET("port", "7000"), "");
    CU_ASSERT_STRING_EQUAL(config.announce_redis, "here:1");
    buf_deinit(&text);
    config_deinit(&config);
}

/* A file of Redis says 'port'; what is written into it must not make that the other nodes'. */
UNIT_TEST(config_set, a_port_taken_for_the_clients_is_listed_for_the_file_too)
{
    struct config config;
    struct config_list changes = {NULL, 0};
    struct buf text = {0};
    char program[] = "quorum";
    char flag[] = "--port=6379";
    char *argv[] = {program, flag, NULL};
    char *environment[] = {NULL};
    CU_ASSERT_EQUAL(config_load(2, argv, environment, &config, &text), CONFIG_RUN);
    config_list_changes(&config, &changes);
    CU_ASSERT_EQUAL(changes.count, 0);
    expect_set(&config, SET("port", "7000"), "");
    config_list_changes(&config, &changes);
    CU_ASSERT_EQUAL_FATAL(changes.count, 2);
    CU_ASSERT_STRING_EQUAL(changes.items[0], "port 9001");
    CU_ASSERT_STRING_EQUAL(changes.items[1], "redis 7000");
    config_list_clear(&changes);
    buf_deinit(&text);
    config_deinit(&config);
}

/* Texts and refusals are those of Redis 7.0.15. */
UNIT_TEST(config_set, percentiles_are_numbers_from_0_to_100)
{
    static const struct {
        const char *text;
        const char *shown;
    } taken[] = {
        {"50.0", "50"},
        {"0.0 50.0 100.0", "0 50 100"},
        {"99.9999999 0.25", "100 0.25"},
        {"7 7 1e1", "7 7 10"},
        {"", ""},
    };
    static const char *const invalid[] = {"a", "10.0 50.0 a", "50  99", " 50", "50 ", "nan", "5,6"};
    static const char *const outside[] = {"101", "50 -0.5", "inf"};
    struct config config;
    load_default(&config);
#define NAME "latency-tracking-info-percentiles"
    for (size_t i = 0; i < sizeof(taken) / sizeof(taken[0]); i++) {
        struct buf expected = {0};
        expect_set(&config, SET(NAME, taken[i].text), "");
        buf_append_format(&expected, NAME "=%s;%c", taken[i].shown, '\0');
        expect_get(&config, NAME, "", (const char *)buf_slice(&expected).bytes);
        buf_deinit(&expected);
    }
    for (size_t i = 0; i < sizeof(invalid) / sizeof(invalid[0]); i++) {
        expect_set(&config, SET(NAME, invalid[i]), FAILED(NAME) "Invalid " NAME " parameters");
    }
    for (size_t i = 0; i < sizeof(outside) / sizeof(outside[0]); i++) {
        expect_set(&config, SET(NAME, outside[i]),
                   FAILED(NAME) NAME " parameters should sit between [0.0,100.0]");
    }
    expect_get(&config, NAME, "", NAME "=;");
#undef NAME
    config_deinit(&config);
}

UNIT_TEST(config_set, some_options_are_several_words)
{
    struct config config;
    load_default(&config);
#define NAME "audit-log-events"
    expect_get(&config, NAME, "", NAME "=denied admin;");
    expect_set(&config, SET(NAME, "Writes denied writes"), "");
    expect_get(&config, NAME, "", NAME "=denied writes;");
    CU_ASSERT_EQUAL(config.replica.audit_events, AUDIT_DENIED | AUDIT_WRITES);
    expect_set(&config, SET(NAME, "admin reads"),
               FAILED(NAME) "argument(s) must be one of the following: denied, admin, writes");
    expect_set(&config, SET(NAME, ""), FAILED(NAME) "argument may not be empty");
    expect_get(&config, NAME, "", NAME "=denied writes;");
#undef NAME
    /* Without a file nobody is asked to tell anything. */
    CU_ASSERT_EQUAL(config_replica_options(&config).audit_events, 0);
    expect_set(&config, SET("audit-log", "a.log"), "");
    CU_ASSERT_EQUAL(config_replica_options(&config).audit_events, AUDIT_DENIED | AUDIT_WRITES);
    config_string_set(&config.logfile, SLICE_LITERAL("b.log"));
    expect_set(
        &config, SET("audit-log", "b.log"),
        FAILED("audit-log") "audit-log and logfile are both 'b.log'; they must be different files");
    config_deinit(&config);
}

UNIT_TEST(config_set, save_takes_pairs)
{
    struct config config;
    load_default(&config);
    expect_set(&config, SET("save", "3600 1 300 0"), "");
    expect_get(&config, "save", "", "save=3600 1 300 0;");
    expect_set(&config, SET("save", "3600"), FAILED("save") "Invalid save parameters");
    expect_set(&config, SET("save", "0 1"), FAILED("save") "Invalid save parameters");
    expect_set(&config, SET("save", "1 -1"), FAILED("save") "Invalid save parameters");
    expect_set(&config, SET("save", ""), "");
    expect_get(&config, "save", "", "save=;");
    config_deinit(&config);
}

UNIT_TEST(config_get, shows_hidden_options_only_by_name)
{
    struct config config;
    load_default(&config);
    expect_get(&config, "key-load*", "*-load-delay", "");
    expect_get(&config, "Key-Load-Delay", "", "key-load-delay=0;");
    expect_get(&config, "*of", "", "shard-of=;replicaof=;slaveof=;");
    config_deinit(&config);
}

UNIT_TEST(config_set, refuses_what_contradicts_another_option)
{
    struct config config;
    load_default(&config);
    expect_set(&config, SET("tls-port", "6379"),
               FAILED("tls-port") "redis and tls-port are both 6379; each needs a port of its own");
    expect_set(&config, SET("tls-port", "6379", "port", "0"), "");
    config_deinit(&config);
}

UNIT_TEST(config_set, is_listed_for_the_file)
{
    struct config config;
    struct config_list changes = {NULL, 0};
    load_default(&config);
    config_list_changes(&config, &changes);
    CU_ASSERT_EQUAL(changes.count, 0);
    expect_set(&config, SET("requirepass", "a \"b\"", "save", "900 1"), "");
    expect_set(&config, SET("Timeout", "0", "id", "node-1"), "");
    config_list_changes(&config, &changes);
    CU_ASSERT_EQUAL_FATAL(changes.count, 3);
    CU_ASSERT_STRING_EQUAL(changes.items[0], "requirepass \"a \\\"b\\\"\"");
    CU_ASSERT_STRING_EQUAL(changes.items[1], "timeout 0"); /* a default, too */
    CU_ASSERT_STRING_EQUAL(changes.items[2], "save 900 1");
    config_list_clear(&changes);
    config_deinit(&config);
}

UNIT_TEST(config_set, a_password_of_any_bytes)
{
    struct config config;
    load_default(&config);
    struct slice pairs[] = {SLICE_LITERAL("requirepass"), SLICE_LITERAL(" a\0\xff ")};
    struct buf error = {0};
    struct config_list changes = {NULL, 0};
    CU_ASSERT_EQUAL(config_set_pairs(&config, pairs, 1, &error), RESULT_OK);
    expect_password(&config, pairs[1]);
    config_list_changes(&config, &changes);
    CU_ASSERT_EQUAL_FATAL(changes.count, 1);
    CU_ASSERT_STRING_EQUAL(changes.items[0], "requirepass \" a\\x00\\xff \"");
    pairs[0] =
        SLICE_LITERAL("tls-cert-file"); /* others are for functions that stop at a NUL byte */
    CU_ASSERT_EQUAL(config_set_pairs(&config, pairs, 1, &error), RESULT_INVALID);
    config_list_clear(&changes);
    buf_deinit(&error);
    config_deinit(&config);
}

static void expect_words(const char *line, const char *expected)
{
    struct config_words words;
    struct buf out = {0};
    struct buf reason = {0};
    if (!config_words_split(slice_of_string(line), &words, &reason)) {
        buf_append_format(&out, "error");
    } else {
        for (uint32_t i = 0; i < words.count; i++) {
            buf_append_byte(&out, '<');
            buf_append_slice(&out, words.items[i]);
            buf_append_byte(&out, '>');
        }
    }
    CU_ASSERT(slice_equals(buf_slice(&out), slice_of_string(expected)));
    buf_deinit(&words.bytes);
    buf_deinit(&reason);
    buf_deinit(&out);
}

UNIT_TEST(config_words, splits_and_unquotes_as_redis)
{
    expect_words("", "");
    expect_words(" \t ", "");
    expect_words("a  b\tc", "<a><b><c>");
    expect_words("a \"\" ''", "<a><><>");
    expect_words("\"x\\x41\\n\\t\\\"\\\\\\q\"", "<xA\n\t\"\\q>");
    expect_words("'x\\x41\\'y'", "<x\\x41'y>");
    expect_words("\"\\x4\"", "<x4>");
    expect_words("a\"b", "<a\"b>");
    expect_words("\"a", "error");
    expect_words("'a", "error");
    expect_words("\"a\\\"", "error");
    expect_words("\"a\"b", "error");
}

UNIT_TEST(config_table, names_the_nearest_option_only_when_it_is_near)
{
    CU_ASSERT_STRING_EQUAL(config_table_nearest(SLICE_LITERAL("prot")), "port");
    CU_ASSERT_STRING_EQUAL(config_table_nearest(SLICE_LITERAL("MAXCLIENT")), "maxclients");
    CU_ASSERT_STRING_EQUAL(config_table_nearest(SLICE_LITERAL("peer")), "peers");
    CU_ASSERT_PTR_NULL(config_table_nearest(SLICE_LITERAL("zzzzzzzzzz")));
    CU_ASSERT_PTR_NULL(config_table_nearest(SLICE_LITERAL("")));
}

static void expect_fit(uint64_t files, uint32_t clients, uint32_t http, uint32_t clients_left,
                       uint32_t http_left)
{
    struct config config;
    load_default(&config);
    config.maxclients = clients;
    config.http_max_connections = http;
    descriptors_fit_clients(&config, files);
    CU_ASSERT_EQUAL(config.maxclients, clients_left);
    CU_ASSERT_EQUAL(config.http_max_connections, http_left);
    config_deinit(&config);
}

UNIT_TEST(config_set, clients_get_most_of_the_files_that_may_be_open)
{
    expect_fit(1024, 10000, 1000, 810, 54);
    expect_fit(1024, 100, 1000, 100, 764);
    expect_fit(1024, 10000, 10, 854, 10);
    expect_fit(4096, 10000, 1000, 3690, 246);
    expect_fit(128, 10000, 1000, 30, 2);
    expect_fit(20, 10000, 1000, 9, 1);
    expect_fit(100000, 10000, 1000, 10000, 1000);
}

UNIT_TEST(config_set, shard_of_reaches_the_replica_and_leaves_descriptors_for_shard_links)
{
    struct config config;
    load_default(&config);
    CU_ASSERT_EQUAL(config_replica_options(&config).shard_of[0], '\0');
    config_string_set(&config.shard_of, SLICE_LITERAL("localhost:9004"));
    struct replica_options options = config_replica_options(&config);
    CU_ASSERT_STRING_EQUAL(options.shard_of, "localhost:9004");
    descriptors_fit_clients(&config, 1024);
    CU_ASSERT_EQUAL(config.maxclients + config.http_max_connections, 864 - 864 / 4);
    config_deinit(&config);
}
