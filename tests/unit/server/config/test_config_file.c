/* test_config_file.c -- what people have in their files and in the environment, and how it is told
 * what of that cannot be. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/unit.h"
#include "unit/server/config/config_start.h"

/* As found in a pod beside services named quorum, quorum-http and quorum-2, and in a container with
 * a link to one named quorum. */
UNIT_TEST(config_file, passes_over_the_variables_of_services)
{
    struct start start;
    load_in(&start, "QUORUM_SERVICE_HOST=10.96.0.10 QUORUM_SERVICE_PORT=9001 "
                    "QUORUM_SERVICE_PORT_REDIS=6379 QUORUM_PORT=tcp://10.96.0.10:9001 "
                    "QUORUM_PORT_9001_TCP=tcp://10.96.0.10:9001 QUORUM_PORT_9001_TCP_PROTO=tcp "
                    "QUORUM_PORT_9001_TCP_ADDR=10.96.0.10 QUORUM_PORT_53_UDP=udp://10.96.0.10:53 "
                    "QUORUM_HTTP_SERVICE_HOST=10.96.0.11 QUORUM_HTTP_PORT=tcp://10.96.0.11:8001 "
                    "QUORUM_HTTP_PORT_8001_TCP_PORT=8001 QUORUM_2_PORT=sctp://10.96.0.12:1 "
                    "QUORUM_ID=node-2");
    CU_ASSERT_EQUAL(start.outcome, CONFIG_RUN);
    CU_ASSERT_STRING_EQUAL(text_of(&start), "");
    CU_ASSERT_STRING_EQUAL(start.config.id, "node-2");
    CU_ASSERT_EQUAL(start.config.port, 9002);
    end(&start);
}

UNIT_TEST(config_file, ignores_the_variables_of_other_programs)
{
    struct start start;
    load_in(&start,
            "QUORUM_SOURCE_PASSWORD=old QUORUM_USER=admin QUORUM_NAME=/web/quorum "
            "QUORUM_1_NAME=/web/quorum_1 QUORUM_ENV_QUORUM_ID=a QUORUM_1_ENV_LANG=C "
            "QUORUM_WITH_A_NAME_THAT_HELM_MADE_AS_LONG_AS_KUBERNETES_ALLOWS_IT_SERVICE_HOST=a");
    CU_ASSERT_EQUAL(start.outcome, CONFIG_RUN);
    CU_ASSERT_STRING_EQUAL(text_of(&start), "");
    end(&start);
}

UNIT_TEST(config_file, reports_misspelled_variables_without_their_secrets)
{
    static const char *const variables[] = {
        "QUORUM_REQUIREPAS=hidden",     "QUORUM_PASSWORD=hidden", "QUORUM_SOURCE_PASSWRD=hidden",
        "QUORUM_CLUSTER_SECERT=hidden", "QUORUM_NAME=node-1",     "QUORUM_USERS=a"};
    for (size_t i = 0; i < sizeof(variables) / sizeof(variables[0]); i++) {
        struct start start;
        load_in(&start, variables[i]);
        CU_ASSERT_EQUAL(start.outcome, CONFIG_EXIT_ERROR);
        CU_ASSERT_PTR_NOT_NULL(strstr(text_of(&start), "unknown option"));
        CU_ASSERT_PTR_NULL(strstr(text_of(&start), "hidden"));
        end(&start);
    }
}

UNIT_TEST(config_file, tells_all_slips_at_once)
{
    struct start start;
    load(&start, "prot 1\ntimeout 5\nmaxclients x\ninclude /nonexistent/quorum\nid \"a\n",
         "--htp 1", no_environment);
    static const char *const said[] = {"at line 1 of", "at line 3 of", "/nonexistent/quorum",
                                       "at line 5 of", "unknown option 'htp'"};
    CU_ASSERT_EQUAL(start.outcome, CONFIG_EXIT_ERROR);
    CU_ASSERT_EQUAL(start.config.timeout_seconds, 5);
    for (size_t i = 0; i < sizeof(said) / sizeof(said[0]); i++) {
        CU_ASSERT_PTR_NOT_NULL(strstr(text_of(&start), said[i]));
    }
    end(&start);
}

UNIT_TEST(config_file, stops_telling_when_a_file_is_none_of_ours)
{
    struct buf lines = {0};
    for (int i = 0; i < 1000; i++) {
        buf_append_format(&lines, "xyzzy 1\n");
    }
    buf_append_byte(&lines, '\0');
    struct start start;
    load(&start, (const char *)buf_slice(&lines).bytes, "", no_environment);
    CU_ASSERT_EQUAL(start.outcome, CONFIG_EXIT_ERROR);
    CU_ASSERT_PTR_NOT_NULL(strstr(text_of(&start), "at line 50 of"));
    CU_ASSERT_PTR_NULL(strstr(text_of(&start), "at line 51 of"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text_of(&start), "Stopped after 50 errors"));
    end(&start);
    buf_deinit(&lines);
}

UNIT_TEST(config_file, reads_files_as_editors_save_them)
{
    static const char *const files[] = {
        "\xEF\xBB\xBF# first\ntimeout 5\nrequirepass sesame\n", /* Notepad */
        "# first\r\ntimeout 5\r\nrequirepass sesame\r\n",       /* Windows */
        "# first\rtimeout 5\rrequirepass sesame",               /* old Macs */
        "# first\r\r\ntimeout 5\r\r\nrequirepass sesame\r\r\n",
    };
    struct start start;
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        load(&start, files[i], "", no_environment);
        CU_ASSERT_EQUAL(start.outcome, CONFIG_RUN);
        CU_ASSERT_EQUAL(start.config.timeout_seconds, 5);
        expect_password(&start.config, SLICE_LITERAL("sesame"));
        end(&start);
    }
    expect_refusal("\xFF\xFEt\n", "", "it is written in UTF-16; save it as UTF-8");
    expect_refusal("\xFE\xFF", "", "it is written in UTF-16");
}

UNIT_TEST(config_file, includes_files_but_not_for_ever)
{
    char path[] = "/tmp/quorum-include-XXXXXX";
    int descriptor = mkstemp(path);
    CU_ASSERT_FATAL(descriptor >= 0);
    char line[128];
    (void)snprintf(line, sizeof(line), "maxclients 7\ninclude %s\n", path + strlen("/tmp/"));
    CU_ASSERT(write(descriptor, line, strlen(line)) == (ssize_t)strlen(line));
    expect_refusal(line, "", "include is nested too deeply");
    CU_ASSERT(ftruncate(descriptor, (off_t)strlen("maxclients 7\n")) == 0);
    (void)close(descriptor);
    struct start start;
    load(&start, line, "", no_environment);
    CU_ASSERT_EQUAL(start.outcome, CONFIG_RUN);
    CU_ASSERT_EQUAL(start.config.maxclients, 7);
    end(&start);
    (void)unlink(path);
}

UNIT_TEST(config_file, a_file_may_hold_the_options_of_one_redis_file_too)
{
    struct start start;
    load(&start,
         "  bind * -::*\r\nMAXMEMORY-POLICY noeviction\nsave \"\"\nrequirepass 'it\\'s'\n"
         "client-output-buffer-limit normal 1mb 1k 5\nclient-output-buffer-limit slave 3 2 1\n",
         "", no_environment);
    CU_ASSERT_EQUAL_FATAL(start.outcome, CONFIG_RUN);
    CU_ASSERT_STRING_EQUAL(start.config.bind.items[0], "*");
    expect_password(&start.config, SLICE_LITERAL("it's"));
    CU_ASSERT_EQUAL(start.config.output_limits[CONFIG_NORMAL].hard_bytes, 1u << 20);
    CU_ASSERT_EQUAL(start.config.output_limits[CONFIG_NORMAL].soft_bytes, 1000);
    CU_ASSERT_EQUAL(start.config.output_limits[CONFIG_REPLICA].soft_seconds, 1);
    CU_ASSERT_EQUAL(start.config.output_limits[CONFIG_PUBSUB].hard_bytes, 32u << 20);
    end(&start);
}

/* What Debian's package of Redis 7.0 comes with. */
static const char of_debian[] =
    "bind 127.0.0.1 -::1\nprotected-mode yes\nport 6379\ntcp-backlog 511\ntimeout 0\n"
    "tcp-keepalive 300\ndaemonize yes\npidfile /run/redis/redis-server.pid\nloglevel notice\n"
    "logfile /var/log/redis/redis-server.log\ndatabases 16\nalways-show-logo no\n"
    "set-proc-title yes\nproc-title-template \"{title} {listen-addr} {server-mode}\"\n"
    "stop-writes-on-bgsave-error yes\nrdbcompression yes\nrdbchecksum yes\ndbfilename dump.rdb\n"
    "rdb-del-sync-files no\ndir /var/lib/redis\nreplica-serve-stale-data yes\n"
    "replica-read-only yes\nrepl-diskless-sync yes\nrepl-diskless-sync-delay 5\n"
    "repl-diskless-sync-max-replicas 0\nrepl-diskless-load disabled\n"
    "repl-disable-tcp-nodelay no\nreplica-priority 100\nacllog-max-len 128\n"
    "lazyfree-lazy-eviction no\nlazyfree-lazy-expire no\nlazyfree-lazy-server-del no\n"
    "replica-lazy-flush no\nlazyfree-lazy-user-del no\nlazyfree-lazy-user-flush no\n"
    "oom-score-adj no\noom-score-adj-values 0 200 800\ndisable-thp yes\nappendonly no\n"
    "appendfilename \"appendonly.aof\"\nappenddirname \"appendonlydir\"\nappendfsync everysec\n"
    "no-appendfsync-on-rewrite no\nauto-aof-rewrite-percentage 100\n"
    "auto-aof-rewrite-min-size 64mb\naof-load-truncated yes\naof-use-rdb-preamble yes\n"
    "aof-timestamp-enabled no\nslowlog-log-slower-than 10000\nslowlog-max-len 128\n"
    "latency-monitor-threshold 0\nnotify-keyspace-events \"\"\nhash-max-listpack-entries 512\n"
    "activerehashing yes\nclient-output-buffer-limit normal 0 0 0\nhz 10\ndynamic-hz yes\n"
    "aof-rewrite-incremental-fsync yes\nrdb-save-incremental-fsync yes\njemalloc-bg-thread yes\n";

UNIT_TEST(config_file, may_be_one_for_redis)
{
    struct start start;
    load(&start, of_debian, "--id node-1", no_environment);
    const struct config *config = &start.config;
    CU_ASSERT_EQUAL_FATAL(start.outcome, CONFIG_RUN);
    CU_ASSERT_EQUAL(config->redis, 6379);
    CU_ASSERT_EQUAL(config->port, 9001);
    CU_ASSERT_STRING_EQUAL(config->data, "/var/lib/redis");
    CU_ASSERT_STRING_EQUAL(config->pidfile, "/run/redis/redis-server.pid");
    static const char *const said[] = {
        "warning: daemonize is 'no', not 'yes'",
        "warning: appendonly is 'yes', not 'no'",
        "warning: appendfsync is 'always', not 'e",
        "warning: port 6379 is used as the port for R",
        "use --peers \"\" for a single-node cluster",
    };
    for (size_t i = 0; i < sizeof(said) / sizeof(said[0]); i++) {
        CU_ASSERT_PTR_NOT_NULL(strstr(text_of(&start), said[i]));
    }
    CU_ASSERT_PTR_NULL(strstr(text_of(&start), "have no effect"));
    end(&start);
    load(&start, "io-threads 4\nhz 20\nrequirepass x\n", "--peers _", no_environment);
    CU_ASSERT_STRING_EQUAL(text_of(&start),
                           "warning: these Redis options are accepted but have no effect: "
                           "hz, io-threads\n");
    end(&start);
}

UNIT_TEST(config_file, says_what_of_redis_there_is_not_and_what_to_do)
{
    expect_refusal("rename-command FLUSHALL \"\"\n", "", "commands cannot be renamed");
    expect_refusal("loadmodule /x.so\n", "", "does not support modules");
    expect_refusal("user bob on\nuser bob off\n", "", "Duplicate user 'bob' found");
    expect_refusal("user bob on +nosuch\n", "", "Unknown command or category name in ACL");
    expect_refusal("replicaof 10.0.0.1 6379\n", "", "join to add a node");
    expect_refusal("slaveof 10.0.0.1 6379\n", "", "join to add a node");
    expect_refusal("port 0\nredis 6379\n", "", "the Raft port must be 1 to 65535");
    expect_refusal("syslog-enabled yes\n", "", "log lines go to logfile");
    expect_refusal("databases 32\n", "", "it is always '16'");
}

/* Loads and expects the ports for clients and for the other nodes. */
static void expect_ports(const char *file, const char *flags, uint16_t redis, uint16_t raft)
{
    struct start start;
    load(&start, file, flags, no_environment);
    CU_ASSERT_EQUAL(start.outcome, CONFIG_RUN);
    CU_ASSERT_EQUAL(start.config.redis, redis);
    CU_ASSERT_EQUAL(start.config.port, raft);
    end(&start);
}

UNIT_TEST(config_file, means_by_port_what_its_author_does)
{
    expect_ports("port 7000\n", "", 6379, 7000);        /* ours */
    expect_ports("port 7000\nhz 20\n", "", 6379, 7000); /* CONFIG REWRITE may have added that */
    expect_ports("port 7000\nid node-2\npidfile x\nalways-show-logo no\n", "", 6380, 7000);
    expect_ports("port 7000\nredis 7001\ndaemonize yes\n", "", 7001, 7000);
    expect_ports("daemonize yes\nport 7000\n", "", 7000, 9001); /* Redis's */
    expect_ports("daemonize yes\n", "--port 7000", 6379, 7000);
    expect_ports("daemonize yes\nport 7000\n", "--peers a:9001,b:7000", 6379, 7000);
    expect_ports("port 7000\n", "--daemonize yes", 6379, 7000);
    expect_ports("port 6379\n", "", 6379, 9001);
    expect_ports("port 0\ntls-port 6379\n", "", 0, 9001);
    expect_ports(NULL, "--port 6379 --peers _", 6379, 9001);
    expect_ports(NULL, "--port 6379 --redis 7000 --peers _", 7000, 6379);
    expect_refusal(NULL, "--port 6379 --peers node-1=a:6379", "each needs a port of its own");
}
