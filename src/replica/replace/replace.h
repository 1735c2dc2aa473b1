/* replace.h -- the client's side of replacing a lost shard (replica/shard/shard_replace.h).
 *
 * quorumctl and the simulator run this same code, and give it their own way to reach the leaders.
 * Call replace_survey, replace_plan and replace_run in this order. Only the last changes anything.
 * After any failure, a new struct replace continues where the cluster is.
 *
 *     replace_survey.c   asks the leaders, and checks that the shard may be replaced
 *     replace_origin.c   tells the cluster's own saved data from that of a copy
 *     replace_plan.c     works out the slots, their data, and the transactions in doubt
 *     replace_receipts.c rebuilds the records of transactions that some survivors have finished
 *     replace_run.c      the steps
 *     replace_load.c     those of them that carry the data
 *     saved_shard.h      reads a saved state
 */
#ifndef QUORUM_REPLICA_REPLACE_REPLACE_H
#define QUORUM_REPLICA_REPLACE_REPLACE_H

#include "replica/replace/saved_shard.h"
#include "wire/shard/shard_replacement.h"

/* Stands for the new group where a shard's number is expected. */
enum { REPLACE_NEW_GROUP = SHARD_NONE };

enum replace_stage {
    REPLACE_AWAITS_SILENCE, /* of the lost shard, which has reported a moment ago */
    REPLACE_FENCES,
    REPLACE_LOADS,
    REPLACE_OPENS,
    REPLACE_SETTLES, /* the shard serves, and the others end its transactions and its move */
};

enum replace_answer {
    REPLACE_ANSWERED,
    REPLACE_NO_LEADER, /* none was found in time */
    REPLACE_REFUSED,   /* asking again will not help */
};

struct replace_host {
    void *context;
    /* Sends the five words of a QUORUM REPLACE-SHARD to a leader, and again after TRYAGAIN or a
     * lost connection. Appends the reply, or else the cause of the failure. */
    enum replace_answer (*ask)(void *context, uint32_t shard, const struct slice *words,
                               struct buf *reply);
    /* Waits for about 100 ms, and returns the monotonic time. */
    uint64_t (*pause)(void *context);
    /* keys: how many are loaded. It may be NULL. */
    void (*on_progress)(void *context, enum replace_stage stage, uint64_t keys);
};
enum { REPLACE_WORDS = 5 };

/* Counts of transactions across shards, by what becomes of them. */
struct replace_transactions {
    uint64_t finished;    /* their lock is there, and their record or a receipt */
    uint64_t undecided;   /* a survivor's lock, whose record the lost shard may have had */
    uint64_t unrecorded;  /* a saved lock, whose home may have committed and forgotten it */
    uint64_t lost_shares; /* a survivor's record, whose lock in the lost shard is not restored */
};

struct replace_plan {
    struct slot_set slots;
    struct slot_set empty_slots; /* those of them that no saved shard has */
    uint64_t keys;
    uint64_t memory_bytes;
    bool has_maxdata;         /* then memory_bytes is the least that the data needs */
    struct catalog_move move; /* that the lost shard takes part in; number 0: there is none */
    bool completes_move;
    struct replace_transactions transactions;
};

/* The caller zeroes it, and sets the first group of fields. */
struct replace {
    struct replace_host host;
    uint32_t shard;
    uint64_t known_shards; /* a bit for each that one node lists; the survey finds the others */
    uint64_t also_lost;    /* a bit for each further shard that is lost for good, never shard 0 */
    /* Take over from other nodes that have begun to replace the shard, and discard keys that the
     * new nodes took before they were rejected. */
    bool is_forced;

    /* Set between replace_survey and replace_plan. A slot gets its data from the first that has it.
     * The one with the lost shard's number also gives its locks and records. */
    const struct saved_shard *saved;
    uint32_t saved_count;

    struct replacement_report *survivors[LIMIT_SHARDS]; /* NULL for the others */
    struct replacement_report *group;                   /* the new one */
    struct shard_id cluster;
    struct replace_plan plan;
    struct buf call_rows; /* the bytes of a LOAD_CALLS */
    struct buf error;     /* cause and remedy, after a function has returned false */
};

/* Two of the survey's errors, for a caller that sees them earlier. Each takes the shard. */
#define REPLACE_NO_SUCH_SHARD "there is no shard %u. quorumctl shards lists the shards"
#define REPLACE_NOT_LOST                                                                           \
    "shard %u has a leader, so it is not lost. To move it to other nodes, use quorumctl add and "  \
    "remove"

MUST_CHECK bool replace_survey(struct replace *replace);

/* After replace_survey: checks that the leaders of the new group and of each survivor reach each
 * other. */
MUST_CHECK bool replace_check_contact(struct replace *replace);

/* After replace_survey: whether the new group already serves as that shard. */
bool replace_is_open(const struct replace *replace);
/* Whether a survivor has shut out the former nodes for a replacement that is not complete. */
bool replace_is_pending(const struct replace *replace);
/* The Raft group that the survivors last knew as the shard; zero: they know none. */
struct shard_id replace_lost_group(const struct replace *replace);
/* The cluster's option; 0: there is no limit. */
uint64_t replace_maxmemory(const struct replace *replace);
/* The slots that the shard will own, given the saved shards so far. */
void replace_find_slots(const struct replace *replace, struct slot_set *out);
/* The unfinished move from the shard, if its target may have been lost too; otherwise NULL. If that
 * target was replaced already, *target_group is its former Raft group, and otherwise all zero. */
const struct catalog_move *replace_find_lost_move(const struct replace *replace,
                                                  struct shard_id *target_group);

/* By rising gravity. */
enum replace_origin {
    REPLACE_ORIGIN_OWN, /* nothing shows otherwise */
    /* It predates the admission of a survivor. If this cluster is a copy, so does all later data of
     * the original. Copied disks do not show whether their original still runs. */
    REPLACE_ORIGIN_BEFORE_ADMISSION,
    /* No survivor remembers its generation. It may be that of a copy, or one that the lost shard
     * never announced. */
    REPLACE_ORIGIN_UNKNOWN,
    REPLACE_ORIGIN_COPY, /* it knows a generation that this cluster never had */
};

/* After replace_survey: judges the rows of the saved shard with that number. */
enum replace_origin replace_find_origin(const struct replace *replace, uint32_t number,
                                        const struct shard_generations *generations,
                                        const struct shard_catalog *catalog);

/* Reads all saved data once. */
MUST_CHECK bool replace_plan(struct replace *replace);

/* After that: the plan's slots that get their data from one of the saved shards. */
void replace_slots_from(const struct replace *replace, const struct saved_shard *saved,
                        struct slot_set *out);

/* Surveys again, and completes the replacement. Afterwards the plan shows what has happened. */
MUST_CHECK bool replace_run(struct replace *replace);

void replace_deinit(struct replace *replace);

#endif
