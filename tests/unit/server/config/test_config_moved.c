/* test_config_moved.c -- which addresses of this node go into the log in place of the recorded. */
#include <stdio.h>

#include "lib/unit.h"
#include "lib/unit_text.h"
#include "unit/server/config/config_start.h"

enum situation { AMONG_OTHERS, ALONE, WAS_GIVEN };

/* Both lists are "RAFT HTTP REDIS", with "-" for no address. */
struct move_case {
    const char *flags;
    const char *recorded;
    const char *moved;
};

static const char *or_dash(const char *address)
{
    return address[0] == '\0' ? "-" : address;
}

static void check(enum situation situation, const struct move_case *cases, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct start start;
        struct config_move move;
        struct config_record record = {.is_alone = situation == ALONE,
                                       .was_http_given = situation == WAS_GIVEN,
                                       .was_redis_given = situation == WAS_GIVEN};
        char text[3 * LIMIT_ADDRESS_BYTES];
        CU_ASSERT_EQUAL(sscanf(cases[i].recorded, "%99s %99s %99s", record.addresses.raft_address,
                               record.addresses.http_address, record.addresses.redis_address),
                        3);
        load(&start, NULL, cases[i].flags, no_environment);
        CU_ASSERT_EQUAL_FATAL(start.outcome, CONFIG_RUN);
        config_find_move(&start.config, &record, &move);
        (void)snprintf(text, sizeof(text), "%s %s %s", or_dash(move.addresses.raft_address),
                       or_dash(move.addresses.http_address), or_dash(move.addresses.redis_address));
        EXPECT_TEXT(text, cases[i].moved);
        end(&start);
    }
}

#define CHECK(situation, cases) check(situation, cases, sizeof(cases) / sizeof((cases)[0]))
#define LOCAL "localhost:9001 localhost:8001 localhost:6379"
#define REMOTE "10.0.0.1:9001 10.0.0.1:8001 10.0.0.1:6379"
#define JOINED "--id=a --join=10.0.0.2:9001 --bind=0.0.0.0 "
#define RESTORED "--id=a --peers= "

UNIT_TEST(config_moved, an_own_entry_or_an_announced_address_counts)
{
    static const struct move_case cases[] = {
        {"--id=a --port=9101 --peers=a=10.0.0.1:9101,b=10.0.0.2:9001 --bind=0.0.0.0",
         "10.0.0.1:9001 public:8001 -", "10.0.0.1:9101 - -"},
        {"--id=a --port=9101 --peers=a=10.0.0.1:9101,b=10.0.0.2:9001", "10.0.0.1:9101 - -",
         "- - -"},
        {JOINED "--announce-raft=new:9001 --announce-http=new:80", "old:9001 old:8001 -",
         "new:9001 new:80 -"},
        {"--id a --peers a=far:9001", "near:9001 - -", "far:9001 - -"},
        {"--cluster-announce-ip=far", LOCAL, "- - far:6379"},
        {"--cluster-announce-port=7", REMOTE, "- - 10.0.0.1:7"},
        {"--announce-redis=far:1", "localhost:9001 - -", "- - -"},
    };
    CHECK(AMONG_OTHERS, cases);
}

UNIT_TEST(config_moved, a_port_that_an_option_has_recorded_counts_as_given)
{
    const struct config_record record = {.addresses = {.raft_address = "localhost:9001",
                                                       .http_address = "localhost:8001",
                                                       .redis_address = "localhost:6379"}};
    struct start start;
    struct config_move move;
    load(&start, NULL, "--redis=7001 --http=8001", no_environment);
    config_find_move(&start.config, &record, &move);
    CU_ASSERT(move.is_redis_given);
    CU_ASSERT_FALSE(move.is_http_given);
    end(&start);
}

UNIT_TEST(config_moved, what_is_only_derived_replaces_nothing)
{
    static const struct move_case cases[] = {
        {"--id=node-1", REMOTE, "- - -"},
        {"", "localhost:1 localhost:2 localhost:3", "- - -"},
        {"--id=node-4 --join=localhost:9001", REMOTE, "- - -"},
        {"--id a --peers b=localhost:2", "localhost:1 - -", "- - -"},
        {"--id a --peers a=far:9001 --redis 2", "far:9001 - near:1", "- - -"},
        /* Another port at the same host counts, ... */
        {"--id=node-4 --join=localhost:9001 --port=9104 --http=8104", LOCAL,
         "localhost:9104 localhost:8104 -"},
        /* ... but others cannot use what only this machine knows. */
        {"--id=a --port=9101 --peers=a=localhost:9101,b=localhost:9102", REMOTE, "- - -"},
    };
    CHECK(AMONG_OTHERS, cases);
}

UNIT_TEST(config_moved, client_addresses_follow_the_node_to_another_host)
{
    static const struct move_case cases[] = {
        {JOINED "--announce-raft=10.0.0.9:9001 --redis=7", REMOTE,
         "10.0.0.9:9001 10.0.0.9:8001 10.0.0.9:7"},
        {JOINED "--announce-raft=10.0.0.9:9001", "10.0.0.1:9001 10.0.0.1:8001 public:1",
         "10.0.0.9:9001 10.0.0.9:8001 -"},
        {"--id=a --join=10.0.0.2:9001 --raft-bind=10.0.0.1 --bind=10.1.0.1", REMOTE,
         "- 10.1.0.1:8001 10.1.0.1:6379"},
    };
    CHECK(AMONG_OTHERS, cases);
}

UNIT_TEST(config_moved, an_address_ends_with_the_option_that_gave_it)
{
    static const struct move_case cases[] = {
        {"", "localhost:9001 far:1 far:2", "- localhost:8001 localhost:6379"},
        {"--id=a --join=localhost:9002 --bind=0.0.0.0", "10.0.0.1:9001 far:1 far:2",
         "- 10.0.0.1:8001 10.0.0.1:6379"},
        {"--announce-redis=far:2", "localhost:9001 - far:2", "- - -"},
    };
    CHECK(WAS_GIVEN, cases);
}

UNIT_TEST(config_moved, a_restored_node_records_where_it_listens)
{
    static const struct move_case cases[] = {
        {RESTORED, LOCAL, "- - -"},
        {RESTORED, "127.0.0.1:9001 127.0.0.1:1 127.0.0.1:6379", "- 127.0.0.1:8001 -"},
        {RESTORED "--bind=10.0.0.1", LOCAL, REMOTE},
        {RESTORED "--bind=127.0.0.5 --redis=7", LOCAL, "127.0.0.5:9001 127.0.0.5:8001 127.0.0.5:7"},
        {RESTORED "--bind=10.0.0.9", REMOTE, "10.0.0.9:9001 10.0.0.9:8001 10.0.0.9:6379"},
        {RESTORED "--bind=0.0.0.0 --port=1 --redis=2", REMOTE, "10.0.0.1:1 - 10.0.0.1:2"},
        {RESTORED "--bind=0.0.0.0", "10.0.0.1:9001 localhost:8001 -",
         "- 10.0.0.1:8001 10.0.0.1:6379"},
        {RESTORED "--bind=10.0.0.1", "db:9001 db:8001 db:6379", "- - -"},
        {RESTORED, REMOTE, "- localhost:8001 localhost:6379"},
    };
    CHECK(ALONE, cases);
}

UNIT_TEST(config_moved, a_recovered_founder_keeps_its_host)
{
    static const struct move_case cases[] = {
        {RESTORED "--bind=0.0.0.0 --redis=7", "10.0.0.1:9001 - -", "- 10.0.0.1:8001 10.0.0.1:7"},
        {RESTORED, "127.0.0.1:9001 - -", "- 127.0.0.1:8001 127.0.0.1:6379"},
        {RESTORED "--bind=0.0.0.0 --announce-redis=far:1", "db:9001 - -", "- db:8001 -"},
        {RESTORED, "localhost:9001 - -", "- - -"},
    };
    CHECK(ALONE, cases);
}
