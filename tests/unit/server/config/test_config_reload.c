/* test_config_reload.c -- the configuration file is read again: what changes, what stays, and what
 * is said of it. */
#include "server/config/config_reload.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/logger.h"
#include "lib/unit.h"
#include "unit/server/config/config_start.h"

enum { ARGUMENTS = 4 };

/* A node that runs, as far as its options go. */
struct node {
    char path[64];
    char *argv[ARGUMENTS];
    struct config config;
    struct config_reload *reload;
    struct buf log; /* of the last reload */
};

static void write_file(const struct node *node, const char *content)
{
    FILE *file = fopen(node->path, "we");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    CU_ASSERT(fputs(content, file) >= 0);
    CU_ASSERT_EQUAL(fclose(file), 0);
}

static void begin(struct node *node, const char *content)
{
    static char peers[] = "--peers=";
    static char flag[] = "--timeout=7";
    struct buf text = {0};
    *node = (struct node){.path = "/tmp/quorum-reload-XXXXXX"};
    int descriptor = mkstemp(node->path);
    CU_ASSERT_FATAL(descriptor >= 0);
    (void)close(descriptor);
    write_file(node, content);
    static char program[] = "quorum";
    memcpy(node->argv, (char *[]){program, node->path, peers, flag}, sizeof(node->argv));
    CU_ASSERT_EQUAL_FATAL(config_load(ARGUMENTS, node->argv, no_environment, &node->config, &text),
                          CONFIG_RUN);
    node->reload = config_reload_create(ARGUMENTS, node->argv, no_environment, &node->config);
    buf_deinit(&text);
}

static void finish(struct node *node)
{
    (void)unlink(node->path);
    config_reload_destroy(node->reload);
    config_deinit(&node->config);
    buf_deinit(&node->log);
}

static void collect(enum logger_level level, const char *line, void *context)
{
    (void)level;
    buf_append_format(context, "%s\n", line);
}

/* As if port 1 were taken. */
static bool can_listen(const struct config *next, struct buf *reason, void *context)
{
    (void)context;
    if (next->redis == 1) {
        buf_append_format(reason, "port 1 is taken");
    }
    return next->redis != 1;
}

static bool run(struct node *node)
{
    buf_clear(&node->log);
    enum logger_level level = logger_level();
    logger_set_level(LOGGER_NOTICE);
    logger_set_sink(collect, &node->log);
    bool is_changed = config_reload_run(node->reload, &node->config, false, can_listen, NULL);
    logger_set_sink(NULL, NULL);
    logger_set_level(level);
    return is_changed;
}

static bool reload(struct node *node, const char *content)
{
    write_file(node, content);
    return run(node);
}

/* Of the last reload. */
static void expect_said(const struct node *node, const char *said)
{
    struct slice log = buf_slice(&node->log);
    if (memmem(log.bytes, log.size, said, strlen(said)) == NULL) {
        printf("'%s' is not in: %.*s\n", said, (int)log.size, (const char *)log.bytes);
        CU_FAIL("the log says something else");
    }
}

static void set(struct node *node, const char *name, const char *value)
{
    struct buf error = {0};
    struct slice pair[] = {slice_of_string(name), slice_of_string(value)};
    CU_ASSERT_EQUAL(config_set_pairs(&node->config, pair, 1, &error), RESULT_OK);
    buf_deinit(&error);
}

UNIT_TEST(config_reload, changes_nothing_when_the_node_cannot_go_by_it)
{
    struct node node;
    begin(&node, "redis 7000\nslowlog-max-len 1\n");
    CU_ASSERT(reload(&node, "redis 7001\nslowlog-max-len 1\n"));
    CU_ASSERT_EQUAL(node.config.redis, 7001);
    CU_ASSERT_STRING_EQUAL(node.config.announce_redis, "localhost:7001");
    CU_ASSERT_FALSE(reload(&node, "redis 1\nslowlog-max-len 2\n"));
    expect_said(&node, "no option is changed, because port 1 is taken");
    CU_ASSERT_EQUAL(node.config.redis, 7001);
    CU_ASSERT_EQUAL(node.config.replica.slowlog_entries_max, 1);
    finish(&node);
}

UNIT_TEST(config_reload, takes_what_the_file_has_otherwise)
{
    struct node node;
    begin(&node, "maxmemory 1mb\nrequirepass old\nloglevel notice\n");
    CU_ASSERT(reload(&node, "maxmemory 2mb\nrequirepass new\nloglevel notice\n"));
    CU_ASSERT_EQUAL(node.config.replica.memory.bytes_max, 2 * 1024 * 1024);
    expect_password(&node.config, SLICE_LITERAL("new"));
    expect_said(&node, "maxmemory 2097152 (");
    expect_said(&node, ", line 1), was 1048576");
    expect_said(&node, "requirepass ******** (");
    expect_said(&node, "options changed: 2, waiting for a restart: 0");
    CU_ASSERT_FALSE(run(&node));
    expect_said(&node, "options changed: 0, waiting for a restart: 0");
    finish(&node);
}

UNIT_TEST(config_reload, keeps_what_config_set_has_set_until_the_file_says_something_new)
{
    struct node node;
    begin(&node, "maxmemory 1mb\nmaxclients 100\n");
    set(&node, "maxmemory", "5mb");
    set(&node, "slowlog-max-len", "5");
    CU_ASSERT(reload(&node, "maxmemory 1mb\nmaxclients 200\n"));
    CU_ASSERT_EQUAL(node.config.replica.memory.bytes_max, 5 * 1024 * 1024);
    CU_ASSERT_EQUAL(node.config.replica.slowlog_entries_max, 5);
    CU_ASSERT_EQUAL(node.config.maxclients, 200);
    CU_ASSERT(reload(&node, "maxmemory 3mb\nmaxclients 200\n"));
    CU_ASSERT_EQUAL(node.config.replica.memory.bytes_max, 3 * 1024 * 1024);
    expect_said(&node, "was 5242880");
    struct config_list changes = {0};
    config_list_changes(&node.config, &changes); /* CONFIG REWRITE leaves the file's own alone */
    CU_ASSERT_EQUAL_FATAL(changes.count, 1);
    CU_ASSERT_STRING_EQUAL(changes.items[0], "slowlog-max-len 5");
    config_list_clear(&changes);
    finish(&node);
}

UNIT_TEST(config_reload, gives_what_is_gone_its_default_but_never_takes_the_password_away)
{
    struct node node;
    begin(&node, "maxmemory 1mb\nrequirepass secret\ntcp-keepalive 9\n");
    CU_ASSERT(reload(&node, "tcp-keepalive 9\n"));
    CU_ASSERT_EQUAL(node.config.replica.memory.bytes_max, 0);
    expect_password(&node.config, SLICE_LITERAL("secret"));
    expect_said(&node, "maxmemory 0 (default), was 1048576");
    expect_said(&node, "requirepass was removed from ");
    CU_ASSERT_FALSE(run(&node));
    expect_password(&node.config, SLICE_LITERAL("secret"));
    CU_ASSERT(reload(&node, "requirepass \"\"\ntcp-keepalive 9\n"));
    expect_password(&node.config, SLICE_LITERAL(""));
    finish(&node);
}

UNIT_TEST(config_reload, an_explicit_snapshot_interval_does_not_grow)
{
    struct node node;
    begin(&node, "tcp-keepalive 9\nsnapshot-log-bytes 64mb\n");
    CU_ASSERT_EQUAL(node.config.replica.snapshot.log_percentage, 0);
    CU_ASSERT(reload(&node, "tcp-keepalive 9\n"));
    CU_ASSERT_EQUAL(node.config.replica.snapshot.log_percentage, 800);
    CU_ASSERT_FALSE(run(&node));
    CU_ASSERT(reload(&node, "tcp-keepalive 9\nsnapshot-log-bytes 64mb\n"));
    CU_ASSERT_EQUAL(node.config.replica.snapshot.log_percentage, 0);
    expect_said(&node, "snapshot-log-percentage 0 (default), was 800");
    finish(&node);
}

UNIT_TEST(config_reload, never_takes_the_secret_of_the_cluster_away)
{
    struct node node;
    begin(&node, "cluster-secret 0123456789abcdef\ntcp-keepalive 9\n");
    CU_ASSERT_FALSE(reload(&node, "tcp-keepalive 9\n"));
    CU_ASSERT_STRING_EQUAL(node.config.cluster_secret, "0123456789abcdef");
    expect_said(&node, "cluster-secret was removed from ");
    CU_ASSERT(reload(&node, "cluster-secret 0123456789abcdef fedcba9876543210\n"));
    CU_ASSERT_STRING_EQUAL(node.config.cluster_secret, "0123456789abcdef fedcba9876543210");
    expect_said(&node, "cluster-secret ******** (");
    CU_ASSERT(reload(&node, "cluster-secret \"\"\n"));
    CU_ASSERT_STRING_EQUAL(node.config.cluster_secret, "");
    finish(&node);
}

UNIT_TEST(config_reload, changes_nothing_for_a_file_with_a_mistake)
{
    struct node node;
    begin(&node, "maxmemory 1mb\nrequirepass secret\n");
    CU_ASSERT_FALSE(reload(&node, "maxmemory 2mb\nrequirepas new\n"));
    CU_ASSERT_EQUAL(node.config.replica.memory.bytes_max, 1024 * 1024);
    expect_said(&node, "no option is changed");
    expect_said(&node, "at line 2 of ");
    expect_said(&node, "did you mean 'requirepass'?");
    CU_ASSERT_FALSE(reload(&node, "")); /* as a full disk leaves it */
    expect_password(&node.config, SLICE_LITERAL("secret"));
    expect_said(&node, "now contains no options");
    CU_ASSERT_EQUAL(unlink(node.path), 0);
    CU_ASSERT_FALSE(run(&node));
    expect_said(&node, "reload: can't open config file");
    CU_ASSERT_FALSE(reload(&node, "redis 7000\ntls-port 7000\n"));
    expect_said(&node, "redis and tls-port are both 7000");
    expect_password(&node.config, SLICE_LITERAL("secret"));
    finish(&node);
}

UNIT_TEST(config_reload, says_what_only_a_restart_changes_each_time)
{
    struct node node;
    begin(&node, "http 8001\nmaxmemory 1mb\n");
    for (int i = 0; i < 2; i++) {
        CU_ASSERT_FALSE(reload(&node, "http 8011\nmaxmemory 1mb\n"));
        CU_ASSERT_EQUAL(node.config.http, 8001);
        expect_said(&node, "http 8011 (");
        expect_said(&node, "was 8001: this change needs a restart");
        expect_said(&node, "options changed: 0, waiting for a restart: 1");
    }
    CU_ASSERT_FALSE(reload(&node, "http 8001\nmaxmemory 1mb\n"));
    expect_said(&node, "waiting for a restart: 0");
    finish(&node);
}

UNIT_TEST(config_reload, lets_flags_win_over_the_file)
{
    struct node node;
    begin(&node, "maxmemory 1mb\n");
    CU_ASSERT_FALSE(reload(&node, "maxmemory 1mb\ntimeout 3\n"));
    CU_ASSERT_EQUAL(node.config.timeout_seconds, 7);
    finish(&node);
}

UNIT_TEST(config_reload, refuses_values_that_do_not_go_with_those_of_config_set)
{
    struct node node;
    begin(&node, "maxmemory 1mb\n");
    set(&node, "tls-port", "7000");
    CU_ASSERT_FALSE(reload(&node, "maxmemory 2mb\nredis 7000\n"));
    CU_ASSERT_EQUAL(node.config.replica.memory.bytes_max, 1024 * 1024);
    expect_said(&node, "redis and tls-port are both 7000");
    finish(&node);
}
