/* test_config_limits.c -- lines of a configuration file on both sides of each rule for values. */
#include "lib/unit_text.h"
#include "unit/server/config/config_start.h"

#define ORIGINS "http-origins "
#define LIMIT "client-output-buffer-limit normal "
#define FOUR_ADDRESSES "127.0.0.1:1,127.0.0.1:2,127.0.0.1:3,127.0.0.1:4"
#define SIXTEEN_ADDRESSES FOUR_ADDRESSES "," FOUR_ADDRESSES "," FOUR_ADDRESSES "," FOUR_ADDRESSES

UNIT_TEST(config_limits, a_value_is_refused_only_beyond_its_rule)
{
    static const struct {
        const char *accepted;
        const char *refused;
        const char *reason;
    } cases[] = {
        {ORIGINS "x://h", ORIGINS "x://", "is not a web origin"},
        {ORIGINS "x://h:80", ORIGINS "x:/host", "is not a web origin"},
        {ORIGINS "http://h:443", ORIGINS "://host", "is not a web origin"},
        {ORIGINS "http://!~", ORIGINS "\"http://h\\x7f\"", "not a plain origin"},
        {ORIGINS "http://h:8080", ORIGINS "\"http://h\\x01\"", "not a plain origin"},
        {ORIGINS "https://h:80", ORIGINS "http://h:80", "default port"},
        {ORIGINS "https://h:4430", ORIGINS "https://h:443", "default port"},
        {"join " SIXTEEN_ADDRESSES, "join " SIXTEEN_ADDRESSES ",127.0.0.1:5", "17 addresses"},
        {"shard-of localhost:9004", "shard-of localhost", "has no port"},
        {"shard-of localhost:9004", "shard-of localhost:9004,localhost:9005", "is a list"},
        {"shard-of 127.0.0.1:9004", "shard-of 0.0.0.0:9004", "is a wildcard address"},
        {"shard-of localhost:9004", "shard-of localhost:9002", "this node's own cluster"},
        {"join localhost:9004\nshard-of localhost:9007",
         "join localhost:9004\nshard-of a=localhost:9007", "has an id"},
        {"maxmemory-clients 9223372036854775807", "maxmemory-clients 9223372036854775808",
         "memory or percent value"},
        {LIMIT "0 0 2147483647", LIMIT "0 0 2147483648", "Error in hard, soft"},
        {LIMIT "1mb 0 0", LIMIT "x 0 0", "Error in hard, soft"},
        {LIMIT "0 1mb 0", LIMIT "0 x 0", "Error in hard, soft"},
        {LIMIT "0 0 1", LIMIT "0 0 x", "Error in hard, soft"},
        {"oom-score-adj-values 0 2000 -2000", "oom-score-adj-values 0 2001 0", "between"},
        {"oom-score-adj-values 0 -2000 0", "oom-score-adj-values 0 0 -2001", "between"},
        {"oom-score-adj-values 0 0 0", "oom-score-adj-values 0 0 0 0", "wrong number"},
        {"save 1 0", "save 0 1", "Invalid save parameters"},
        {"include /dev/null", "include /dev/null /dev/null", "include"},
        {"include /dev/null", "include /dev", "Is a directory"},
        {"loglevel notice", "loglevel notice # why", "a comment needs a line of its own"},
    };
    static struct start start;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        load(&start, cases[i].accepted, "", no_environment);
        EXPECT_TEXT(start.outcome == CONFIG_RUN ? "" : text_of(&start), "");
        end(&start);
        expect_refusal(cases[i].refused, "", cases[i].reason);
    }
}

UNIT_TEST(config_limits, a_file_may_have_one_mebibyte)
{
    enum { BYTES_MAX = 1024 * 1024 };
    static char file[BYTES_MAX + 2];
    static struct start start;
    memset(file, '#', BYTES_MAX);
    load(&start, file, "", no_environment);
    CU_ASSERT_EQUAL(start.outcome, CONFIG_RUN);
    end(&start);
    file[BYTES_MAX] = '#';
    expect_refusal(file, "", "larger than 1 MiB");
}
