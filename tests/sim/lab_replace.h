/* lab_replace.h -- quorumctl shard replace in the lab (replica/replace/replace.h). */
#ifndef QUORUM_TESTS_SIM_LAB_REPLACE_H
#define QUORUM_TESTS_SIM_LAB_REPLACE_H

#include "replica/replace/replace.h"
#include "sim/lab_client.h"
#include "sim/lab_shards.h"

/* A shard's state at one index. It must not move while shard is in use. */
struct lab_saved {
    struct lab_image image;
    struct saved_shard shard;
};

/* The caller sets the first group of fields, and zeroes the rest. */
struct lab_replace {
    struct lab_shards *labs;
    struct lab *lost;  /* its nodes are never asked, unless it is also the new group */
    struct lab *group; /* the new one */
    uint32_t shard;
    uint64_t also_lost;
    bool is_forced;
    bool checks_contact;           /* with replace_check_contact */
    const struct lab_saved *saved; /* NULL: --empty */
    /* A move's target, after saved_shard_keep_accepted has found slots in it. It may be NULL. */
    const struct lab_saved *target;
    /* Lets time pass in the place of lab_run_for. It may be NULL. */
    void (*run)(uint64_t ms);
    /* Called before and after each request. False: quorumctl dies there. It may be NULL. */
    bool (*survives)(const struct lab_replace *replace);

    /* Of the last run. */
    enum replace_stage stage;
    uint32_t requests;
    struct replace_plan plan;
    char error[512];
    struct lab_client client;
};

/* Has a site's leader write a snapshot, and copies that. False: it has not come about. */
bool lab_saved_take(struct lab *lab, void (*run)(uint64_t ms), struct lab_saved *out);

/* Cuts or joins all links between a site and the others. */
void lab_replace_cut(struct lab_shards *labs, struct lab *lab, bool is_cut);

enum { LAB_FINISHES_MAX = 32 };

/* The last shared FINISH calls that were sent to one site. Zeroed memory has none. */
struct lab_finishes {
    struct buf heads[LAB_FINISHES_MAX];
    struct buf calls[LAB_FINISHES_MAX];
    uint32_t count;
};

/* Keeps those of a message between shards. Returns whether it has any. */
bool lab_finishes_note(struct lab_finishes *finishes, struct slice message);
/* Has the site's leader log them, as if a follower had taken them long ago, and forgets them. With
 * NULL, it only forgets them. */
void lab_finishes_propose(struct lab_finishes *finishes, struct lab *lab);

/* One run of quorumctl with --yes. */
bool lab_replace_run(struct lab_replace *replace);

#endif
