/* test_process_limits.c -- how a node fits itself to its limits of memory, addresses and open
 * files. */
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "command/search/search_node_internal.h"
#include "replica/service.h"
#include "server/address_limit.h"
#include "server/descriptors.h"
#include "unit/server/node_lab.h"

#define MB (UINT64_C(1) << 20)

/* Whether the function returns true in a child process, whose limits it may change. */
static bool holds_in_child(bool (*function)(const void *), const void *argument)
{
    int status = 0;
    pid_t child = fork();
    if (child == 0) {
        _exit(function(argument) ? 0 : 1);
    }
    return waitpid(child, &status, 0) == child && status == 0;
}

/* ---- Open files ---- */

struct division {
    uint32_t files, clients, http;
    uint32_t clients_left, http_left;
    bool warns_of_files;
};

static bool divides(const void *argument)
{
    const struct division *division = argument;
    const struct rlimit limit = {division->files / 2, division->files};
    char no_address[] = "";
    struct config config = {.maxclients = division->clients,
                            .http_max_connections = division->http,
                            .shard_of = no_address};
    bool is_lowered =
        division->clients != division->clients_left || division->http != division->http_left;
    if (setrlimit(RLIMIT_NOFILE, &limit) != 0) {
        return false;
    }
    descriptors_divide(&config);
    return descriptors_max() == division->files && config.maxclients == division->clients_left &&
           config.http_max_connections == division->http_left &&
           scene_has_logged("at least 192") == division->warns_of_files &&
           scene_has_logged("maxclients") == is_lowered;
}

UNIT_TEST(process_limits, clients_get_the_open_files_that_the_node_does_not_reserve)
{
    static const struct division divisions[] = {
        {1000, 800, 40, 800, 40, false},     {1000, 801, 40, 800, 40, false},
        {1000, 10000, 1000, 788, 52, false}, {1000, 100, 1000, 100, 740, false},
        {192, 30, 2, 30, 2, false},          {191, 30, 2, 30, 2, true},
        {64, 100, 100, 30, 2, true},         {40, 100, 100, 19, 1, true},
        {20, 100, 100, 9, 1, true},
    };
    scene_begin();
    for (size_t i = 0; i < sizeof(divisions) / sizeof(divisions[0]); i++) {
        CU_ASSERT(holds_in_child(divides, &divisions[i]));
    }
    scene_end();
}

static bool keeps_only(const void *argument)
{
    int kept = *(const int *)argument;
    for (int i = 3; i <= 6; i++) {
        (void)dup2(STDERR_FILENO, i);
    }
    descriptors_keep(kept);
    bool is_right = fcntl(STDERR_FILENO, F_GETFD) >= 0;
    for (int i = 3; i <= 6; i++) {
        is_right = is_right && (fcntl(i, F_GETFD) >= 0) == (i == kept);
    }
    return is_right;
}

UNIT_TEST(process_limits, a_child_keeps_one_descriptor_besides_the_standard_ones)
{
    for (int kept = 3; kept <= 6; kept++) {
        CU_ASSERT(holds_in_child(keeps_only, &kept));
    }
}

/* ---- Addresses and memory ---- */

static bool is_low_below_2_gb(const void *argument)
{
    const rlim_t bytes = *(const rlim_t *)argument;
    struct rlimit limit;
    if (getrlimit(RLIMIT_AS, &limit) != 0) {
        return false;
    }
    limit.rlim_cur = bytes;
    return setrlimit(RLIMIT_AS, &limit) == 0 && address_limit_is_low() == (bytes < 2000000000);
}

UNIT_TEST(process_limits, an_address_space_below_2_gb_is_low)
{
    CU_ASSERT(holds_in_child(is_low_below_2_gb, &(rlim_t){1999999999}));
    CU_ASSERT(holds_in_child(is_low_below_2_gb, &(rlim_t){2000000000}));
}

UNIT_TEST(process_limits, a_small_node_keeps_less_of_the_raft_log)
{
    static const struct {
        uint64_t usable, log, memory;
        bool throttles_early;
    } cases[] = {{0, 64, 8, false},
                 {4096, 64, 8, false},
                 {1024, 64, 8, false},
                 {512, 32, 8, true},
                 {128, 8, 4, true}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct server server = {.memory = {.usable_bytes = cases[i].usable * MB}};
        struct replica_options options = {
            .snapshot = {.log_bytes = 64 * MB, .memory_bytes = 8 * MB, .throttle_bytes = 64 * MB}};
        server_memory_fit_options(&server, &options);
        CU_ASSERT_EQUAL(options.snapshot.log_bytes, cases[i].log * MB);
        CU_ASSERT_EQUAL(options.snapshot.memory_bytes, cases[i].memory * MB);
        CU_ASSERT_EQUAL(options.snapshot.throttle_bytes < 64 * MB, cases[i].throttles_early);
    }
}

UNIT_TEST(process_limits, the_memory_limit_is_logged_and_applied_when_it_changes)
{
    scene_begin();
    struct node *node = node_start_alone("snapshot-log-bytes 1000gb");
    struct server *server = &node->server;
    server_memory_watch(server);
    EXPECT_TEXT(scene_log(), format("...<notice> memory: ... %llu MB...",
                                    (unsigned long long)(server->memory.limit_bytes / MB)));
    CU_ASSERT(replica_options(server->loop.replica)->snapshot.log_bytes <
              server->memory.limit_bytes);
    TURN_UNTIL(memory_guard_of(server->loop.replica)->is_known);
    (void)scene_log();
    server_memory_watch(server);
    EXPECT_NO_TEXT(scene_log(), "...the limit is...");
    nodes_end();
}

UNIT_TEST(process_limits, small_blocks_are_mapped_only_while_queries_hold_much_memory)
{
    scene_begin();
    struct node *node = node_start_alone("");
    struct server *server = &node->server;
    EXPECT_TEXT(node_call(node, "FT.CREATE i SCHEMA n NUMERIC"), "+OK...");
    server->memory =
        (struct memory_measurement){PEER_MEMORY_RLIMIT_DATA, 256 * MB, 200 * MB, 180 * MB};
    struct search_node *search = replica_search(server->loop.replica);
    search->job_bytes += 8 * MB;
    (void)server_release_turn(server);
    CU_ASSERT_EQUAL(server->release.mapped_block_bytes, 64 * 1024);
    search->job_bytes -= 8 * MB;
    (void)server_release_turn(server);
    CU_ASSERT_EQUAL(server->release.mapped_block_bytes, MB);
    nodes_end();
}
