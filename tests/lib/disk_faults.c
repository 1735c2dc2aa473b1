/* disk_faults.c -- see disk_faults.h. */
#include "lib/disk_faults.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/check.h"
#include "lib/files.h"
#include "lib/preload.h"

enum { PATH_BYTES = CLUSTER_PATH_BYTES + 32 };

void disk_faults_prepare(const struct cluster *cluster)
{
    char prefix[PATH_BYTES];
    (void)snprintf(prefix, sizeof(prefix), "%s/disk-of-", cluster->directory);
    preload_add(cluster, "disk_faults_preload.so");
    CHECK(setenv("DISK_FAULTS", prefix, 1) == 0);
}

static void find_path(const struct cluster *cluster, uint32_t node, char path[PATH_BYTES])
{
    const struct cluster *first = cluster->shards == NULL ? cluster : cluster->shards;
    CHECK(cluster->nodes[node].pid != 0);
    (void)snprintf(path, PATH_BYTES, "%s/disk-of-%d", first->directory,
                   (int)cluster->nodes[node].pid);
}

/* In one step: the process may look at any moment. */
static void set(const struct cluster *cluster, uint32_t node, const char *text)
{
    char path[PATH_BYTES], draft[PATH_BYTES + 8];
    find_path(cluster, node, path);
    (void)snprintf(draft, sizeof(draft), "%s.draft", path);
    files_write(draft, text);
    CHECK(rename(draft, path) == 0);
}

void disk_faults_slow(const struct cluster *cluster, uint32_t node, uint32_t ms)
{
    char text[16];
    (void)snprintf(text, sizeof(text), "%u", ms);
    set(cluster, node, text);
}

void disk_faults_hang(const struct cluster *cluster, uint32_t node)
{
    set(cluster, node, "HANG");
}

void disk_faults_end(const struct cluster *cluster, uint32_t node)
{
    char path[PATH_BYTES];
    find_path(cluster, node, path);
    CHECK(remove(path) == 0);
}

void disk_faults_fail_once(const struct cluster *cluster, uint32_t node)
{
    set(cluster, node, "EIO");
}
