/* sim_archive.h -- the archiver of some runs, and the oracle that restores all their points.
 *
 * The archiver registers with each leader, and the labs keep what is committed. In most of these
 * runs it also makes marks follow each other faster, and has messages that only announce a mark get
 * lost. It has random numbers of its own, so the other runs are as they would be without it.
 *
 * At the end, src/archive writes those logs to a store with faults (sim_archiver.c). After each
 * change of the store, the listed times must restore (sim_archive_audit.c).
 *
 * Each point that was ever listed is then replayed from the one before, and settled. Its states
 * must have the hashes that the nodes had, and all that was committed before its first mark was
 * appended. Each slot must have one owner, and the summaries must be true. The caller checks the
 * data (sim_shards_points.c).
 */
#ifndef QUORUM_TESTS_SIM_SIM_ARCHIVE_H
#define QUORUM_TESTS_SIM_SIM_ARCHIVE_H

#include "sim/sim_client.h"
#include "wire/shard/shard_state.h"

enum { SIM_ARCHIVE_SITES = LAB_NODES_MAX };

/* What was known at the last look before any node had a mark. */
struct sim_mark_birth {
    uint64_t ms;
    uint64_t replies; /* of struct sim */
    uint64_t committed[SIM_ARCHIVE_SITES];
};

enum sim_archive_count {
    SIM_ARCHIVE_STEPS,
    SIM_ARCHIVE_CHOICES,
    SIM_ARCHIVE_RESTARTS,
    SIM_ARCHIVE_REPAIRS,
    SIM_ARCHIVE_TAKEOVERS,
    SIM_ARCHIVE_STALE,
    SIM_ARCHIVE_PINNED,
    SIM_ARCHIVE_MERGED,
    SIM_ARCHIVE_EXPIRED,
    SIM_ARCHIVE_COUNTS,
};

struct sim_archive {
    uint64_t counts[SIM_ARCHIVE_COUNTS];
    bool is_used;
    struct sim *sim;
    struct prng prng;
    uint64_t hurry_ms; /* between marks, on average half of it; 0: the leaders decide */
    uint64_t hurry_at_ms;
    uint64_t records_count; /* the locks and decisions of all leaders, at the last look */
    bool loses_announcements;
    bool drains_first;                   /* the operator keeps shard 0 without slots */
    struct lab *labs[SIM_ARCHIVE_SITES]; /* by site */
    uint32_t labs_count;
    struct sim_mark_birth seen;
    struct sim_mark_birth *births; /* of mark 1, and so on */
    uint32_t births_count;
    uint32_t births_capacity;
    uint64_t listed_mark; /* the highest one that a shard of the catalog has begun */
    uint64_t busy_from_ms, busy_until_ms; /* without faults, points must keep forming meanwhile */
    bool is_complete;                     /* the last point must have all changes */
    /* The archiver publishes each point separately, and loses no log. Shards are still cut off. */
    bool keeps_all;
};

/* A restored point. Its keyspaces are settled. */
struct sim_point {
    uint64_t number;
    const struct sim_mark_birth *birth;
    uint32_t count;
    struct keyspace *keyspaces[SIM_ARCHIVE_SITES];
    struct shard_state states[SIM_ARCHIVE_SITES]; /* as shard_owners_settle leaves them */
    bool omits_shard;
    bool reuses_first;
    uint32_t shares_count;  /* that settling has run */
    uint32_t shared_count;  /* of those, with shared locks */
    uint32_t awaited_count; /* if shard 0 is reused: locks whose origin has a record or a receipt */
};

/* Unless it is 0, every run archives its logs up to this many times, each with other faults. */
extern uint64_t sim_archive_histories;

/* It is used in one of so many seeds. */
void sim_archive_init(struct sim_archive *archive, struct sim *sim, uint64_t seed, uint32_t one_in);
/* Before the lab's first turn. */
void sim_archive_add_lab(struct sim_archive *archive, struct lab *lab);

struct sim_archive_totals {
    uint64_t counts[SIM_ARCHIVE_COUNTS];
    uint64_t squares[SIM_ARCHIVE_COUNTS];
};

/* Also adds the run's counts to the totals. */
void sim_archive_deinit(struct sim_archive *archive, struct sim_archive_totals *totals);
/* Prints lines of the summary, and returns how many counts are below their floors. */
uint32_t sim_archive_print(const struct sim_archive_totals *totals, uint64_t runs);

/* After every step of the run. */
void sim_archive_act(struct sim_archive *archive);
/* Whether a message between shards is lost. */
bool sim_archive_drops(struct sim_archive *archive, struct slice message);

/* At rest: runs until no further mark is begun, which must be soon. */
void sim_archive_await(struct sim_archive *archive);

/* Archives the run, restores all points in order, and returns their number. visit may be NULL. */
typedef void sim_point_visitor(void *context, const struct sim_point *point);
uint64_t sim_archive_restore(struct sim_archive *archive, sim_point_visitor *visit, void *context);

#endif
