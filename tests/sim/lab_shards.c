/* lab_shards.c -- see lab_shards.h. */
#include "sim/lab_shards.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/level.h"
#include "base/min_max.h"
#include "wire/shard/shard_message.h"

void lab_shards_open(struct lab_shards *shards, struct lab *lab, const struct lab_options *options,
                     const struct lab_node *joins)
{
    ASSERT(shards->count < LAB_SITES_MAX);
    struct lab_options own = *options;
    own.shards = shards;
    own.site = shards->count;
    if (joins != NULL) {
        lab_address(joins->lab, joins->number, LAB_RAFT_PORT, own.shard_of);
    }
    lab_open(lab, &own);
    shards->labs[shards->count++] = lab;
}

struct lab_node *lab_shards_find(const struct lab_shards *shards, const char *address)
{
    static const char network[] = "10.0.";
    if (strncmp(address, network, strlen(network)) != 0) {
        return NULL;
    }
    char *end = NULL;
    unsigned long site = strtoul(address + strlen(network), &end, 10);
    unsigned long host = *end == '.' ? strtoul(end + 1, NULL, 10) : 0;
    struct lab *lab = site < shards->count     ? shards->labs[site]
                      : site == LAB_GUEST_SITE ? shards->guest
                                               : NULL;
    return lab != NULL && host > 0 && host <= lab->nodes_count ? &lab->nodes[host - 1] : NULL;
}

static uint32_t link_of(const struct lab *from)
{
    return from->options.site % LAB_NODES_MAX;
}

void lab_shards_cut_link(const struct lab *from, struct lab *to, bool is_cut)
{
    for (uint32_t i = 0; i < to->nodes_count; i++) {
        lab_network_cut(&to->inbound, link_of(from), i, is_cut);
    }
}

void lab_shards_cut(const struct lab *from, struct lab *to, bool is_cut)
{
    to->options.shards->loses_detours = true;
    lab_shards_cut_link(from, to, is_cut);
}

uint32_t lab_shards_failures(const struct lab_shards *shards)
{
    uint32_t failures = shards->guest == NULL ? 0 : shards->guest->failures;
    for (uint32_t i = 0; i < shards->count; i++) {
        failures += shards->labs[i]->failures;
    }
    return failures;
}

void lab_shards_run_until(struct lab_shards *shards, uint64_t until_ms)
{
    for (;;) {
        struct lab *labs[LAB_SITES_MAX + 1];
        uint64_t due_ms[LAB_SITES_MAX + 1];
        uint64_t next_ms = UINT64_MAX;
        uint32_t count = shards->count + (shards->guest != NULL);
        for (uint32_t i = 0; i < count; i++) {
            labs[i] = i < shards->count ? shards->labs[i] : shards->guest;
            due_ms[i] = lab_due_ms(labs[i]);
            next_ms = min_u64(next_ms, due_ms[i]);
        }
        for (uint32_t i = 0; i < count; i++) {
            labs[i]->now_ms = max_u64(labs[i]->now_ms, min_u64(next_ms, until_ms));
        }
        if (next_ms > until_ms) {
            return;
        }
        for (uint32_t i = 0; i < count; i++) {
            if (due_ms[i] <= labs[i]->now_ms) {
                lab_run_alone_until(labs[i], labs[i]->now_ms);
            }
        }
    }
}

void lab_shards_send(struct lab_node *from, const char *address, struct slice message)
{
    struct lab_shards *shards = from->lab->options.shards;
    struct lab_node *to = shards == NULL ? NULL : lab_shards_find(shards, address);
    if (to == NULL || (shards->filter != NULL && !shards->filter(from, to, message)) ||
        to->replica == NULL || lab_is_isolated(from)) {
        return;
    }
    struct shard_message decoded;
    if ((shards->loses_detours || shards->has_old_links) &&
        shard_message_decode(message, &decoded) && decoded.type == SHARD_MESSAGE_DETOUR) {
        return;
    }
    const uint32_t level =
        shards->has_old_links ? LEVEL_SHARDS : (uint32_t)min_u64(lab_level(from), lab_level(to));
    const struct peer_message frame = {.type = PEER_MESSAGE_SHARD,
                                       .shard = shard_message_for_level(message, level)};
    lab_network_send(&to->lab->inbound, link_of(from->lab), to->number, &frame,
                     max_u64(from->lab->now_ms, from->busy_until_ms), &to->lab->prng);
}
