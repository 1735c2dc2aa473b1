/* lab_shards.h -- several labs (lab.h) with one clock, whose nodes reach each other as shards do.
 *
 * Each lab is one Raft group at a site of its own. Node n of site s has the IP address 10.0.s.n+1.
 * A site is not a shard's number: shard 0 gives those out. Running one lab runs all of them.
 *
 * A message between shards travels in the receiver's lab.inbound, which has all faults of
 * lab_network.h. A link there leads from a site (modulo LAB_NODES_MAX) to a node.
 */
#ifndef QUORUM_TESTS_SIM_LAB_SHARDS_H
#define QUORUM_TESTS_SIM_LAB_SHARDS_H

#include "sim/lab.h"

enum { LAB_SITES_MAX = LIMIT_SHARDS + 1, LAB_GUEST_SITE = 200 };

/* Zeroed memory has no sites. */
struct lab_shards {
    struct lab *labs[LAB_SITES_MAX]; /* by site; the caller's */
    uint32_t count;
    struct lab *guest;  /* one more, at LAB_GUEST_SITE, which count leaves out; or NULL */
    bool has_old_links; /* messages arrive as those of version 0.3.0 do */
    bool loses_detours;
    /* If set, it sees each message that is sent. The message is lost if it returns false. */
    bool (*filter)(struct lab_node *from, struct lab_node *to, struct slice message);
};

/* Opens a lab at the next site. Its nodes have the option shard-of if joins is not NULL. */
void lab_shards_open(struct lab_shards *shards, struct lab *lab, const struct lab_options *options,
                     const struct lab_node *joins);

/* The node with the IP address at the start of this text, or NULL. */
struct lab_node *lab_shards_find(const struct lab_shards *shards, const char *address);

/* Cuts or joins one direction between two sites. Nodes may find a detour around it. */
void lab_shards_cut_link(const struct lab *from, struct lab *to, bool is_cut);
/* As lab_shards_cut_link, but no detour works from now on. */
void lab_shards_cut(const struct lab *from, struct lab *to, bool is_cut);

/* Of all labs. */
uint32_t lab_shards_failures(const struct lab_shards *shards);

/* For the lab. */
void lab_shards_run_until(struct lab_shards *shards, uint64_t until_ms);
void lab_shards_send(struct lab_node *from, const char *address, struct slice message);

#endif
