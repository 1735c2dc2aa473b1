/* test_config_edges.c -- rare but valid forms of options, and mistakes that are close to them. */
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "server/config/config_cluster.h"
#include "server/config/config_internal.h"
#include "server/config/config_reload.h"
#include "unit/server/config/config_start.h"
#include "unit/server/scene.h"

static const char *said(struct start *start)
{
    const char *text =
        format("%s %s", start->outcome == CONFIG_RUN ? "runs" : "ends", text_of(start));
    end(start);
    return text;
}

static const char *with_file(const char *file)
{
    struct start start;
    load(&start, file, "", no_environment);
    return said(&start);
}

static const char *with_variables(const char *variables)
{
    struct start start;
    load_in(&start, variables);
    return said(&start);
}

static const char *users_of(const char *file)
{
    struct start start;
    load(&start, file, "", no_environment);
    const char *users = format("%s", start.config.users);
    EXPECT_TEXT(said(&start), "runs ");
    return users;
}

UNIT_TEST(config_edges, in_a_user_line_only_passwords_and_selectors_may_have_blanks)
{
    static const char *const refused[] = {"user ann \"~a b\"", "user ann \"(~a +get\"",
                                          "user ann \"~a +get)\"", "user \"(a b)\" on",
                                          "user ann \"(~a\\tb +get)\""};
    scene_begin();
    EXPECT_TEXT(users_of("user ann \"(~a +get)\""), "user ann (~a +get)\n");
    EXPECT_TEXT(users_of("user >ann \">a b\""), "user >ann #...\n");
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
        EXPECT_TEXT(with_file(refused[i]), "ends ...>>> 'user'...spaces...");
    }
    scene_end();
}

UNIT_TEST(config_edges, only_a_user_line_without_quotes_may_have_any_number_of_words)
{
    scene_begin();
    const char *words = "";
    for (int i = 0; i < 200; i++) {
        words = format("%s +get", words);
    }
    EXPECT_TEXT(users_of(format("user ann%s", words)), format("user ann%s\n", words));
    EXPECT_TEXT(with_file(format("bind%s", words)), "ends ...at line 1...");
    EXPECT_TEXT(with_file("user ann \">open"), "ends ...at line 1...");
    EXPECT_TEXT(with_file("user ann '>open"), "ends ...at line 1...");
    scene_end();
}

UNIT_TEST(config_edges, an_acl_file_may_have_16_mib)
{
    enum { BYTES_MAX = 16 * 1024 * 1024 };
    scene_begin();
    const char *path = scene_file("users", "");
    for (int more = 0; more < 2; more++) {
        struct buf content = {0};
        struct buf error = {0};
        CU_ASSERT_EQUAL(truncate(path, BYTES_MAX + more), 0);
        CU_ASSERT_EQUAL(config_read_users_text(path, &content, &error), !more);
        EXPECT_TEXT(unit_text_take(&error), more ? "...16 MiB..." : "");
        buf_deinit(&content);
    }
    scene_end();
}

UNIT_TEST(config_edges, include_needs_a_path_that_fits)
{
    scene_begin();
    EXPECT_TEXT(with_file("include \"\""), "ends ...needs the path...");
    EXPECT_TEXT(with_file(format("include /%0*d", PATH_MAX - 1, 0)), "ends ...needs the path...");
    EXPECT_NO_TEXT(with_file(format("include /%0*d", PATH_MAX - 2, 0)), "...needs the path...");
    scene_end();
}

UNIT_TEST(config_edges, a_refused_value_is_shown_unless_it_may_be_a_secret)
{
    scene_begin();
    EXPECT_TEXT(with_file("maxclients many"), "ends ...>>> 'maxclients many'...");
    EXPECT_TEXT(with_variables("QUORUM_MAXCLIENTZ=hidden"), "ends ...hidden...");
    EXPECT_NO_TEXT(with_variables("QUORUM_TLS_KEY_FILE_PASZ=hidden"), "...hidden...");
    EXPECT_NO_TEXT(with_variables("QUORUM_MAXMEMORY_POLICYPASS=hidden"), "...hidden...");
    EXPECT_NO_TEXT(with_variables("QUORUM_CLUSTER_SECRET_ENABLED=hidden"), "...hidden...");
    scene_end();
    expect_refusal(NULL, "--maxclients _", "'--maxclients'");
    expect_refusal(NULL, "--http-origins http://good,bad", "bad");
    expect_refusal("save x 1", "", "save");
}

UNIT_TEST(config_edges, variables_that_only_resemble_those_of_containers_are_mistakes)
{
    static const char *const variables[] = {"QUORUM_ABCDE9001_TCP=1", "QUORUM_X_PORT=tcpx://a",
                                            "QUORUM_X_PORT=sctpx://a", "QUORUM_DATTA=/data"};
    scene_begin();
    for (size_t i = 0; i < sizeof(variables) / sizeof(variables[0]); i++) {
        EXPECT_TEXT(with_variables(variables[i]), "ends ...");
    }
    scene_end();
}

static bool is_for_redis(const char *file)
{
    struct start start;
    load(&start, file, "", no_environment);
    bool is_so = start.config.is_for_redis;
    CU_ASSERT_EQUAL(start.outcome, CONFIG_RUN);
    end(&start);
    return is_so;
}

UNIT_TEST(config_edges, a_file_is_for_redis_if_it_has_what_only_redis_needs)
{
    CU_ASSERT(is_for_redis("always-show-logo no"));
    CU_ASSERT_FALSE(is_for_redis("hz 10\nappendonly yes"));
}

/* ---- Derived addresses ---- */

UNIT_TEST(config_edges, only_a_node_that_joins_on_this_machine_gets_ports_by_its_number)
{
    struct start start;
    load(&start, NULL, "--id node-4 --join far:9001 --announce-raft near:9001", no_environment);
    CU_ASSERT(start.outcome == CONFIG_RUN && start.config.redis == 6379);
    end(&start);
}

UNIT_TEST(config_edges, the_local_cluster_has_http_addresses_unless_peer_http_names_them)
{
    static const struct {
        const char *flags;
        uint32_t count;
    } cases[] = {{"", 3}, {"--http 0", 2}, {"--peer-http node-2=far:80", 1}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct start start;
        load(&start, NULL, cases[i].flags, no_environment);
        CU_ASSERT_EQUAL(start.config.peer_http.count, cases[i].count);
        end(&start);
    }
}

UNIT_TEST(config_edges, announced_addresses_follow_ports_that_config_set_changes)
{
    const struct slice pairs[] = {SLICE_LITERAL("https"), SLICE_LITERAL("3"),
                                  SLICE_LITERAL("sentinel-port"), SLICE_LITERAL("4")};
    struct start start;
    struct buf error = {0};
    load(&start, NULL, "--https 1 --sentinel-port 2", no_environment);
    CU_ASSERT_EQUAL(config_set_pairs(&start.config, pairs, 2, &error), RESULT_OK);
    CU_ASSERT_STRING_EQUAL(start.config.announce_https, "localhost:3");
    CU_ASSERT_STRING_EQUAL(start.config.announce_sentinel, "localhost:4");
    end(&start);
}

/* ---- Options of the cluster ---- */

UNIT_TEST(config_edges, the_first_change_of_the_policy_brings_maxmemory_along)
{
    const struct slice pairs[] = {SLICE_LITERAL("maxmemory-policy"), SLICE_LITERAL("noeviction"),
                                  SLICE_LITERAL("unknown"), SLICE_LITERAL("1")};
    struct cluster_options cluster = {.has_memory = false};
    struct cluster_options_change alone, both;
    struct config_list lines = {NULL, 0};
    struct config shown;
    struct start start;
    struct buf names = {0};
    load(&start, NULL, "", no_environment);
    CU_ASSERT_EQUAL(config_own_pairs(pairs, 2, NULL), 1);
    config_name_idle(&start.config, pairs, 2, &names);
    CU_ASSERT_EQUAL(buf_size(&names), 0);
    config_describe_change(&start.config, &cluster, pairs, 1, &both);
    cluster = (struct cluster_options){.limits = start.config.replica.limits,
                                       .budgets = start.config.replica.budgets,
                                       .has_memory = true,
                                       .memory_bytes_max = 123456789,
                                       .memory_policy = start.config.replica.memory.policy};
    config_describe_change(&start.config, &cluster, pairs, 1, &alone);
    CU_ASSERT_EQUAL(both.arguments_count, alone.arguments_count + 2);

    config_show(&start.config, &cluster, &shown); /* CONFIG REWRITE writes the cluster's value. */
    config_list_changes(&shown, &lines);
    CU_ASSERT(lines.count == 1 && strcmp(lines.items[0], "maxmemory 123456789") == 0);
    config_list_clear(&lines);
    end(&start);
}

/* ---- Reload ---- */

static bool allow(const struct config *next, struct buf *reason, void *context)
{
    (void)next;
    (void)reason;
    (void)context;
    return true;
}

/* The log of a reload. file takes the place of the path that the start has found, unless it is
 * NULL. */
static const char *reload(const char *before, const char *after, const char *file)
{
    char program[] = "quorum";
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s", scene_file("quorum.conf", before));
    char *arguments[] = {program, path};
    struct config config;
    struct buf text = {0};
    CU_ASSERT_EQUAL_FATAL(config_load(2, arguments, no_environment, &config, &text), CONFIG_RUN);
    struct config_reload *sources = config_reload_create(2, arguments, no_environment, &config);
    (void)scene_file("quorum.conf", after);
    if (file != NULL) {
        config_string_set(&config.file, slice_of_string(file));
    }
    (void)config_reload_run(sources, &config, false, allow, NULL);
    config_reload_destroy(sources);
    config_deinit(&config);
    buf_deinit(&text);
    return scene_log();
}

UNIT_TEST(config_edges, a_reload_reads_only_a_regular_file_and_logs_only_what_matters)
{
    scene_begin();
    EXPECT_TEXT(reload("", "timeout 1", ""), "");
    EXPECT_TEXT(reload("", "timeout 1", "-"), "<notice>...standard input...");
    EXPECT_TEXT(reload("", "timeout 1", scene_path(".")), "<notice>.../.,...cannot be read...");
    EXPECT_NO_TEXT(reload("", "", NULL), "...<warning>...");
    const char *log = reload("", "timeout x", NULL);
    EXPECT_TEXT(log, "<warning>...'timeout x'...");
    EXPECT_NO_TEXT(log, "...FATAL...");
    EXPECT_NO_TEXT(log, "...reload: \n...");
    scene_end();
}
