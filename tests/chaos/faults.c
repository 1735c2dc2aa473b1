/* faults.c -- see faults.h: drawing one fault after another. */
#include "chaos/faults.h"

#include <stdio.h>

#include "chaos/faults_internal.h"
#include "lib/check.h"
#include "lib/disk_faults.h"
#include "lib/small_disk.h"
#include "lib/wall_clock.h"

enum {
    WEIGHT_MAX = 10,
    SHORT_MS_MAX = 400,
    LONG_MS_MAX = 3000,
    REST_MS_MAX = 300,
    DISK_BYTES = 40 * 1024 * 1024,
};

/* ---- What they share ---- */

uint32_t faults_below(struct faults *faults, uint32_t bound)
{
    return check_random(&faults->random, bound);
}

void faults_last(struct faults *faults)
{
    bool is_long = faults_below(faults, 3) == 0;
    check_sleep_ms(faults_below(faults, is_long ? LONG_MS_MAX : SHORT_MS_MAX));
}

uint32_t faults_any_member(struct faults *faults)
{
    uint32_t node;
    do {
        node = faults_below(faults, faults->cluster->nodes_count);
    } while (!cluster_is_serving(faults->cluster, node));
    return node;
}

uint32_t faults_members_count(const struct faults *faults)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < faults->cluster->nodes_count; i++) {
        count += faults->cluster->nodes[i].is_outside ? 0 : 1;
    }
    return count;
}

/* ---- One after another ---- */

void faults_show(const struct faults *faults)
{
#define FAULTS_TEXT_ROW(name, text, function) text,
    static const char *const texts[] = {FAULTS_TABLE(FAULTS_TEXT_ROW)};
#undef FAULTS_TEXT_ROW
    for (int i = 0; i < FAULTS_COUNT; i++) {
        if (faults->counts[i] > 0) {
            printf(" %s %llu,", texts[i], (unsigned long long)faults->counts[i]);
        }
    }
    printf("\n");
}

static void let_happen(struct faults *faults, enum fault fault)
{
#define FAULTS_ACTION_ROW(name, text, function) function,
    static bool (*const actions[])(struct faults * faults,
                                   uint32_t node) = {FAULTS_TABLE(FAULTS_ACTION_ROW)};
#undef FAULTS_ACTION_ROW
    if (actions[fault](faults, faults_any_member(faults))) {
        faults->counts[fault]++;
    }
}

void faults_maybe_another(struct faults *faults)
{
    static const enum fault others[] = {FAULT_KILL, FAULT_PAUSE, FAULT_TRANSFER};
    if (faults_below(faults, 3) == 0) {
        let_happen(faults, others[faults_below(faults, 3)]);
    }
}

void faults_init(struct faults *faults, struct cluster *cluster, struct wires *wires, uint64_t seed,
                 bool can_mount)
{
    *faults = (struct faults){.cluster = cluster, .wires = wires, .random = seed * 7919 + 17};
    for (int i = 0; i < FAULTS_COUNT; i++) {
        faults->weights[i] =
            faults_below(faults, 3) == 0 ? 0 : 1 + faults_below(faults, WEIGHT_MAX);
    }
    faults->weights[FAULT_KILL] += 1; /* so that something always can happen */
    faults->weights[FAULT_FULL_DISK] *= can_mount ? 1 : 0;
    faults->has_small_disks = faults->weights[FAULT_FULL_DISK] > 0;
    for (uint32_t i = 0; faults->has_small_disks && i < cluster->nodes_count; i++) {
        small_disk_mount(cluster->nodes[i].data, DISK_BYTES);
    }
    wall_clock_prepare(cluster);
    disk_faults_prepare(cluster);
}

void faults_init_shard(struct faults *faults, struct cluster *cluster, struct wires *wires,
                       uint32_t first_wire, uint64_t seed)
{
    *faults = (struct faults){.cluster = cluster,
                              .wires = wires,
                              .first_wire = first_wire,
                              .random = seed * 7919 + first_wire * 1000003ull + 17,
                              .weights = {[FAULT_KILL] = 8,
                                          [FAULT_KILL_ALL] = 2,
                                          [FAULT_RESTART] = 1,
                                          [FAULT_PAUSE] = 4,
                                          [FAULT_PAUSE_ALL] = 2,
                                          [FAULT_TRANSFER] = 3,
                                          [FAULT_SNAPSHOT] = 1,
                                          [FAULT_ISOLATE] = 3,
                                          [FAULT_ONE_WAY] = 1,
                                          [FAULT_DEAF] = 1,
                                          [FAULT_PAIR] = 1,
                                          [FAULT_SLOW] = 1,
                                          [FAULT_BREAK] = 1}};
}

void faults_one(struct faults *faults)
{
    uint32_t total = 0;
    for (int i = 0; i < FAULTS_COUNT; i++) {
        total += faults->weights[i];
    }
    uint32_t at = faults_below(faults, total);
    int fault = 0;
    while (at >= faults->weights[fault]) {
        at -= faults->weights[fault++];
    }
    let_happen(faults, (enum fault)fault);
    check_sleep_ms(faults_below(faults, REST_MS_MAX));
}

void faults_heal(struct faults *faults)
{
    wires_heal(faults->wires);
    wall_clock_set(faults->cluster, 0);
}
