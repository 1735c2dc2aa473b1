/* test_process_files.c -- the files and sockets through which a node meets its machine, when they
 * are unusual or fail. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/applying_file.h"
#include "server/descriptor_passing.h"
#include "server/descriptors.h"
#include "server/memory_limit.h"
#include "server/oom_score.h"
#include "server/pid_file.h"
#include "unit/server/node_lab.h"

#define MB (UINT64_C(1) << 20)

/* Raises a signal during a command, in a child that ignores SIGINT. Returns the signal that ended
 * the child, or 0. */
static int interrupt_command(int number, bool is_new_log)
{
    int status = 0;
    pid_t child = fork();
    if (child == 0) {
        (void)signal(SIGTERM, SIG_DFL);
        (void)signal(SIGINT, SIG_IGN);
        applying_file_handle_stops();
        applying_file_map(scene_path("."), is_new_log)->offset += 1;
        (void)raise(number);
        _exit(0);
    }
    CU_ASSERT_EQUAL(waitpid(child, &status, 0), child);
    return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}

static uint32_t recorded_offset(void)
{
    struct applying_page page = {.version = 0};
    FILE *file = fopen(scene_path("applying"), "re");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    CU_ASSERT_EQUAL(fread(&page, sizeof(page), 1, file), 1);
    (void)fclose(file);
    return page.offset;
}

UNIT_TEST(process_files, the_running_command_stays_recorded_unless_an_operator_stops_the_node)
{
    scene_begin();
    CU_ASSERT(interrupt_command(SIGKILL, false) == SIGKILL && recorded_offset() == 1);
    CU_ASSERT(interrupt_command(SIGINT, false) == 0 && recorded_offset() == 2);
    CU_ASSERT(interrupt_command(SIGKILL, true) == SIGKILL && recorded_offset() == 1);
    CU_ASSERT(interrupt_command(SIGTERM, false) == SIGTERM && recorded_offset() == 0);
    CU_ASSERT_PTR_NULL(applying_file_map(scene_path("missing"), false));
    EXPECT_TEXT(scene_log(), "<warning>...No such file...");
    scene_end();
}

UNIT_TEST(process_files, a_pidfile_is_optional_and_a_full_disk_is_a_warning)
{
    scene_begin();
    pid_file_write("");
    EXPECT_TEXT(scene_log(), "");
    pid_file_write("/dev/full");
    EXPECT_TEXT(scene_log(), "<warning>...No space...");
    scene_end();
}

/* Whether the service manager's socket may have this path. Nothing is sent. */
static bool is_notify_socket(const char *path)
{
    struct service_notify notify;
    CU_ASSERT_EQUAL(setenv("NOTIFY_SOCKET", path, 1), 0);
    uint64_t open_before = descriptors_count_each();
    bool is_open = service_notify_open(&notify);
    service_notify_close(&notify);
    CU_ASSERT_EQUAL(descriptors_count_each(), open_before);
    EXPECT_TEXT(scene_log(), is_open || path[0] == '\0' ? "" : "<warning> NOTIFY_SOCKET...");
    return is_open;
}

UNIT_TEST(process_files, the_path_of_the_service_manager_has_2_to_107_bytes)
{
    scene_begin();
    CU_ASSERT_FALSE(is_notify_socket(""));
    CU_ASSERT_FALSE(is_notify_socket("@"));
    CU_ASSERT(is_notify_socket("@a"));
    CU_ASSERT(is_notify_socket(format("/%0106d", 0)));
    CU_ASSERT_FALSE(is_notify_socket(format("/%0107d", 0)));
    scene_end();
}

UNIT_TEST(process_files, what_needs_a_descriptor_fails_cleanly_when_there_is_none)
{
    struct rlimit before;
    struct memory_measurement found;
    const struct memory_limit_sources sources = {"", 1024 * MB, UINT64_MAX};
    scene_begin();
    struct node *node = node_start_alone("");
    CU_ASSERT_EQUAL_FATAL(getrlimit(RLIMIT_NOFILE, &before), 0);
    const struct rlimit none = {0, before.rlim_max};
    CU_ASSERT_EQUAL_FATAL(setrlimit(RLIMIT_NOFILE, &none), 0);
    bool is_measured = memory_limit_measure(&sources, &found);
    const char *reply = node_set(node, "oom-score-adj yes");
    int offer = descriptor_passing_offer(STDERR_FILENO);
    int error = errno;
    CU_ASSERT_EQUAL_FATAL(setrlimit(RLIMIT_NOFILE, &before), 0);
    CU_ASSERT_FALSE(is_measured);
    EXPECT_TEXT(reply, "-ERR...'oom-score-adj'...");
    CU_ASSERT_EQUAL(node->config.oom_score_adj, CONFIG_OOM_NO);
    CU_ASSERT(offer == -1 && error == EMFILE);
    nodes_end();
}

UNIT_TEST(process_files, the_address_space_is_a_memory_limit_by_itself)
{
    struct memory_measurement found;
    struct rlimit limit;
    scene_begin();
    const struct memory_limit_sources sources = {scene_path("."), UINT64_MAX, 4096 * MB};
    errno = EMFILE; /* left over from an earlier call */
    CU_ASSERT(mkdir(scene_path("proc"), 0700) == 0);
    (void)scene_file("proc/meminfo", "MemTotal: 8388608 kB\nMemAvailable: 8388608 kB\n");
    CU_ASSERT(memory_limit_measure(&sources, &found));
    CU_ASSERT(found.source == PEER_MEMORY_RLIMIT_AS && found.limit_bytes == 4096 * MB);
    CU_ASSERT_EQUAL(getrlimit(RLIMIT_DATA, &limit), 0);
    CU_ASSERT_EQUAL(memory_limit_own_sources().data_bytes_max, limit.rlim_cur);
    scene_end();
}

UNIT_TEST(process_files, an_oom_score_that_the_kernel_refuses_is_not_written)
{
    uint64_t open_before = descriptors_count_each();
    CU_ASSERT(!oom_score_write(OOM_SCORE_MAX + 1) && errno == EINVAL);
    CU_ASSERT_EQUAL(descriptors_count_each(), open_before);
}
