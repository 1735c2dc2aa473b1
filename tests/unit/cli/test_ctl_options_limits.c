/* test_ctl_options_limits.c -- the limits of option values, and odd values in the environment. */
#include <stdio.h>

#include "cli/ctl_commands.h"
#include "cli/ctl_moment.h"
#include "lib/unit_text.h"
#include "unit/cli/process_state.h"

static struct ctl_options options;

static void clear_environment(void)
{
    static const char *const names[] = {"QUORUM_REDIS", "QUORUM_USER", "QUORUM_TLS_PORT",
                                        "REDISCLI_AUTH", "QUORUM_REQUIREPASS"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        process_set_variable(names[i], NULL);
    }
}

/* Only parses; returns "ok" or the error. */
static const char *parse(const struct ctl_command *command, const char *line)
{
    static char copy[128];
    static char error[CTL_ERROR_BYTES];
    const char *words[8];
    int count = 0;
    (void)snprintf(copy, sizeof(copy), "%s", line);
    for (char *rest = copy; rest != NULL;) {
        words[count++] = strsep(&rest, " ");
    }
    error[0] = '\0';
    return ctl_options_parse(command, count, words, &options, error) ? "ok" : error;
}

UNIT_TEST(ctl_options_limits, a_bad_value_is_refused_even_after_a_good_one)
{
    static const char *const cases[][2] = {
        {"--every 2147483647", "ok"},
        {"--every 2147483648", "...2147483648..."},
        {"--every 24855d", "ok"},
        {"--every 24856d", "...24856d..."},
        {"--every 1 --every 5x", "...5x..."},
        {"--keep 1 --keep x1", "...x1..."},
        {"-f", "ok"},
        {"-fx", "...-fx..."},
        {"-=", "...-=..."},
        {"--insecure", "...--tls..."},
        {"--user u", "...password..."},
        {"--user u -a p", "ok"},
    };
    clear_environment();
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        EXPECT_TEXT(parse(&ctl_command_backup, cases[i][0]), cases[i][1]);
    }
    EXPECT_TEXT(parse(&ctl_command_import, "rediss://127.0.0.1:x --insecure"), "...--tls...");
    process_restore();
}

UNIT_TEST(ctl_options_limits, the_environment_chooses_between_the_plain_and_the_tls_port)
{
    static const struct {
        const char *plain;
        const char *tls;
        const char *words;
        const char *result;
        int port;
        bool has_tls;
    } cases[] = {
        {"7001", "7002", "--ready", "ok", 7001, false},
        {"7001", "7002", "--tls", "ok", 7002, true},
        {"0", "7002", "--ready", "ok", 7002, true},
        {"7001", "0", "--tls", "ok", 7001, true},
        {"7001", "", "--tls", "ok", 7001, true},
        {"x", "7002", "--ready", "...QUORUM_REDIS...", 0, false},
        {"0", "x", "--ready", "...QUORUM_TLS_PORT...", 0, false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        clear_environment();
        process_set_variable("QUORUM_REDIS", cases[i].plain);
        process_set_variable("QUORUM_TLS_PORT", cases[i].tls);
        EXPECT_TEXT(parse(&ctl_command_ping, cases[i].words), cases[i].result);
        if (cases[i].port != 0) {
            CU_ASSERT_EQUAL(options.target.port, cases[i].port);
            CU_ASSERT_EQUAL(options.target.tls != NULL, cases[i].has_tls);
        }
        EXPECT_TEXT(parse(&ctl_command_verify, "file"), "ok"); /* It connects to no node. */
        process_restore();
    }
}

UNIT_TEST(ctl_options_limits, an_empty_variable_counts_as_unset)
{
    clear_environment();
    process_set_variable("QUORUM_USER", "");
    process_set_variable("REDISCLI_AUTH", "");
    process_set_variable("QUORUM_REQUIREPASS", "secret");
    EXPECT_TEXT(parse(&ctl_command_ping, "--ready"), "ok");
    CU_ASSERT_PTR_NULL(options.target.user);
    EXPECT_TEXT(options.target.password, "secret");
    process_restore();
}

UNIT_TEST(ctl_options_limits, a_host_name_is_never_cut)
{
    char address[LIMIT_ADDRESS_BYTES + 8];
    struct ctl_target target;
    for (size_t size = LIMIT_ADDRESS_BYTES - 8; size <= LIMIT_ADDRESS_BYTES; size++) {
        memset(address, 'h', size);
        memcpy(address + size, ":1", sizeof(":1"));
        CU_ASSERT(!ctl_target_set_address(&target, address) || strlen(target.host) == size);
    }
}

UNIT_TEST(ctl_options_limits, a_small_number_after_an_at_sign_is_a_time)
{
    struct ctl_moment moment;
    CU_ASSERT(ctl_moment_parse("@5", 100, &moment) && moment.is_time);
    CU_ASSERT_EQUAL(moment.unix_ms, 5000);
}
