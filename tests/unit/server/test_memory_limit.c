/* test_memory_limit.c -- the memory limit is found in a made-up /proc and cgroup tree. */
#include "server/memory_limit.h"

#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/unit.h"

#define MB (UINT64_C(1) << 20)

static char root[64];

static void put(const char *name, const char *text)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", root, name);
    for (char *at = strchr(path + strlen(root) + 1, '/'); at != NULL; at = strchr(at + 1, '/')) {
        *at = '\0';
        (void)mkdir(path, 0700);
        *at = '/';
    }
    FILE *file = fopen(path, "we");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    (void)fputs(text, file);
    (void)fclose(file);
}

/* A machine of 8 GB, of which 6 are available. */
static void open_machine(void)
{
    (void)snprintf(root, sizeof(root), "/tmp/quorum-memory-XXXXXX");
    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(root));
    put("proc/meminfo", "MemTotal:  8388608 kB\nMemFree: 1 kB\nMemAvailable:  6291456 kB\n");
    put("proc/self/status", "Name:\tquorum\nVmSize:\t 1150976 kB\nVmData:\t  102400 kB\n");
}

static int remove_one(const char *path, const struct stat *status, int flag, struct FTW *walk)
{
    (void)status;
    (void)flag;
    (void)walk;
    return remove(path);
}

static void close_machine(void)
{
    CU_ASSERT_EQUAL(nftw(root, remove_one, 8, FTW_DEPTH | FTW_PHYS), 0);
}

static struct memory_measurement measure(uint64_t data_bytes_max, uint64_t space_bytes_max)
{
    struct memory_measurement found = {0};
    const struct memory_limit_sources sources = {root, data_bytes_max, space_bytes_max};
    CU_ASSERT_TRUE(memory_limit_measure(&sources, &found));
    return found;
}

static void check(enum peer_memory_source source, uint64_t limit_mb, uint64_t free_mb)
{
    struct memory_measurement found = measure(UINT64_MAX, UINT64_MAX);
    CU_ASSERT_EQUAL(found.source, source);
    CU_ASSERT_EQUAL(found.limit_bytes, limit_mb * MB);
    CU_ASSERT_EQUAL(found.free_bytes, free_mb * MB);
}

UNIT_TEST(memory_limit, ignores_other_controllers_other_roots_and_malformed_lines)
{
    open_machine();
    put("proc/self/cgroup", "9:memory\n4:cpuset:/wrong\n3:cpu,memory:/box/in\n");
    put("proc/self/mountinfo", "1 0 0:1 / /wrong rw - cgroup cgroup\n"
                               "2 0 0:2 / /wrong rw - cgroup cgroup rw,cpuset\n"
                               "3 0 0:3 /bix /wrong rw - cgroup cgroup rw,memory\n"
                               "4 0 0:4 / /cg rw - cgroup cgroup rw,memory\n");
    put("wrong/memory.limit_in_bytes", "104857600\n");
    put("cg/wrong/memory.limit_in_bytes", "104857600\n");
    put("cg/box/in/memory.limit_in_bytes", "0\n");
    put("cg/box/memory.limit_in_bytes", "8589934592\n");
    check(PEER_MEMORY_RAM, 8192, 6144);
    put("cg/box/memory.limit_in_bytes", "1073741824\n");
    check(PEER_MEMORY_CGROUP, 1024, 1024);
    close_machine();
}

UNIT_TEST(memory_limit, finds_the_limit_of_a_hidden_parent_in_version_1)
{
    open_machine();
    put("proc/self/cgroup", "3:memory:/pod/box\n");
    put("proc/self/mountinfo", "4 0 0:4 /pod/box /cg rw - cgroup cgroup rw,memory\n");
    put("cg/memory.limit_in_bytes", "9223372036854771712\n");
    put("cg/memory.stat", "hierarchical_memory_limit 9223372036854771712\ntotal_rss 104857600\n");
    check(PEER_MEMORY_RAM, 8192, 6144);
    put("cg/memory.stat", "hierarchical_memory_limit 536870912\ntotal_rss 104857600\n");
    check(PEER_MEMORY_CGROUP, 512, 412);
    close_machine();
}

UNIT_TEST(memory_limit, counts_all_memory_as_free_if_the_kernel_reports_nonsense)
{
    open_machine();
    put("proc/meminfo", "MemTotal: 1048576 kB\n");
    check(PEER_MEMORY_RAM, 1024, 1024);
    put("proc/meminfo", "MemTotal: 1048576 kB\nMemAvailable: 2097152 kB\n");
    check(PEER_MEMORY_RAM, 1024, 1024);
    put("proc/meminfo", "");
    CU_ASSERT_FALSE(
        memory_limit_measure(&(struct memory_limit_sources){root, UINT64_MAX, UINT64_MAX},
                             &(struct memory_measurement){0}));
    close_machine();
}

UNIT_TEST(memory_limit, is_the_lowest_of_a_version_2_group_and_its_parents)
{
    open_machine();
    put("proc/self/cgroup", "0::/pod/box\n");
    put("proc/self/mountinfo", "1 0 0:1 / / rw - ext4 /dev/a rw\n"
                               "2 1 0:2 / /cg rw shared:9 - cgroup2 cgroup2 rw\n");
    put("cg/pod/box/memory.max", "max\n");
    check(PEER_MEMORY_RAM, 8192, 6144);
    put("cg/pod/memory.max", "536870912\n");
    put("cg/pod/memory.stat", "anon_thp 7\nanon 419430400\nfile 99999999\n");
    check(PEER_MEMORY_CGROUP, 512, 112);
    put("cg/pod/box/memory.high", "268435456\n");
    check(PEER_MEMORY_CGROUP, 256, 112);
    put("proc/self/cgroup", "0::/\n");
    put("cg/memory.max", "134217728\n");
    check(PEER_MEMORY_CGROUP, 128, 128);
    close_machine();
}

UNIT_TEST(memory_limit, is_found_in_a_version_1_container_that_sees_only_its_own_group)
{
    open_machine();
    put("proc/self/cgroup", "5:cpu:/other\n4:blkio,memory:/docker/a1\n0::/\n");
    put("proc/self/mountinfo", "2 1 0:2 / /cg/cpu rw - cgroup cgroup rw,cpu\n"
                               "3 1 0:3 /docker/a /cg/other rw - cgroup cgroup rw,blkio,memory\n"
                               "4 1 0:3 /docker/a1 /cg/mem rw - cgroup cgroup rw,blkio,memory\n");
    put("cg/mem/memory.limit_in_bytes", "9223372036854771712\n");
    check(PEER_MEMORY_RAM, 8192, 6144);
    put("cg/mem/memory.limit_in_bytes", "268435456\n");
    put("cg/mem/memory.stat", "rss 1\ntotal_rss 58720256\n");
    check(PEER_MEMORY_CGROUP, 256, 200);
    close_machine();
}

UNIT_TEST(memory_limit, takes_reserved_addresses_off_the_resource_limits)
{
    open_machine();
    struct memory_measurement found = measure(512 * MB, UINT64_MAX);
    CU_ASSERT_EQUAL(found.source, PEER_MEMORY_RLIMIT_DATA);
    CU_ASSERT_EQUAL(found.free_bytes, 412 * MB);
    found = measure(512 * MB, 1280 * MB);
    CU_ASSERT_EQUAL(found.source, PEER_MEMORY_RLIMIT_AS);
    CU_ASSERT_EQUAL(found.limit_bytes, 1280 * MB);
    CU_ASSERT(found.usable_bytes < 256 * MB);
    CU_ASSERT_EQUAL(found.free_bytes, 156 * MB);
    close_machine();
    const struct memory_limit_sources nothing = {root, UINT64_MAX, UINT64_MAX};
    CU_ASSERT_FALSE(memory_limit_measure(&nothing, &found));
}
