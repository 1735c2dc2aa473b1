/* patience.c -- see patience.h. */
#include "lib/patience.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>

#include "lib/check.h"

enum { SAMPLE_MS = 250, BUSY_FACTOR = CLUSTER_PATIENCE_MS / PATIENCE_IDLE_MS };

int patience_read_state(const char *path)
{
    char state = 'Z';
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return state;
    }
    const bool is_read = fscanf(file, "%*[^)]) %c", &state) == 1;
    (void)fclose(file);
    return is_read ? state : 'Z';
}

static bool is_idle(const struct cluster_node *node)
{
    char pattern[64];
    glob_t threads = {0};
    (void)snprintf(pattern, sizeof(pattern), "/proc/%d/task/*/stat", (int)node->pid);
    (void)glob(pattern, 0, NULL, &threads);
    bool all_sleep = true;
    for (size_t i = 0; all_sleep && i < threads.gl_pathc; i++) {
        all_sleep = strchr("RD", patience_read_state(threads.gl_pathv[i])) == NULL;
    }
    globfree(&threads);
    return all_sleep;
}

static bool are_idle(const struct patience *patience)
{
    const struct cluster *cluster = patience->cluster;
    if (patience->only_node != NULL) {
        return is_idle(patience->only_node);
    }
    for (uint32_t i = 0; i < cluster->shards_count; i++) {
        const struct cluster *shard = cluster->shards == NULL ? cluster : &cluster->shards[i];
        for (uint32_t j = 0; j < shard->nodes_count; j++) {
            if (!is_idle(&shard->nodes[j])) {
                return false;
            }
        }
    }
    return true;
}

struct patience patience_begin(const struct cluster *cluster, uint32_t limit_ms)
{
    const uint64_t now_ms = check_now_ms();
    check_note_progress();
    return (struct patience){
        .cluster = cluster, .limit_ms = limit_ms, .begin_ms = now_ms, .sampled_ms = now_ms};
}

void patience_note_progress(struct patience *patience, uint64_t count)
{
    if (count > patience->progress) {
        patience->progress = count;
        patience->begin_ms = check_now_ms();
        patience->idle_ms = 0;
    }
}

bool patience_lasts(struct patience *patience)
{
    const uint64_t now_ms = check_now_ms();
    if (now_ms >= patience->sampled_ms + SAMPLE_MS) {
        check_sleep_ms(1); /* A node may still be finishing its reply to the caller. */
        patience->idle_ms += are_idle(patience) ? SAMPLE_MS : 0;
        patience->sampled_ms = now_ms;
        check_note_progress(); /* The caller's message is better than that of the watchdog. */
    }
    const uint64_t waited_ms = now_ms - patience->begin_ms;
    return patience->idle_ms <= patience->limit_ms &&
           (waited_ms < CLUSTER_PATIENCE_MS || waited_ms / BUSY_FACTOR < patience->limit_ms);
}
