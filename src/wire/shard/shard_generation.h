/* shard_generation.h -- what tells a shard from its copies, predecessors and successors.
 *
 * A shard keeps its ID (shard_catalog.h) for life. A generation is one history of its log. Only
 * quorumctl recover, shard admit and shard replace begin a new one. From LEVEL_GENERATIONS on, each
 * shard keeps its own generation and those of all other shards in a row of the keyspace's library.
 *
 * Bytes of the row: u8 format 1, then the fields of struct shard_generations in their order. The
 * records that are in use follow up to the end, each after its shard's number. Numbers are varints.
 * A shard's former generations precede its record, oldest first, as records without a position.
 */
#ifndef QUORUM_WIRE_SHARD_SHARD_GENERATION_H
#define QUORUM_WIRE_SHARD_SHARD_GENERATION_H

#include <stdbool.h>
#include <stdint.h>

#include "wire/shard/shard_state.h"

#define SHARD_GENERATIONS_ROW SLICE_LITERAL("N")

struct shard_generation {
    uint64_t number;       /* orders the generations; 0: the shard has not logged it */
    struct shard_id group; /* the ID of the Raft group, which quorumctl recover changes */
    uint64_t nonce;        /* random after QUORUM ADMIT-SHARD, and otherwise 0 */
};

/* An entry that a generation has committed. */
struct generation_position {
    struct shard_generation generation;
    uint64_t term;
    uint64_t index;
};

/* What one shard knows about another. It is unused while the generation's number is 0. */
struct shard_record {
    struct shard_id id; /* because the number of a removed shard is used again */
    struct generation_position position;
};

/* Why a Raft group may not serve. The numbers are stored: append only. */
enum shard_rejection {
    REJECTION_NONE,
    REJECTION_REPLACED,       /* another shard knows a later or a rival generation */
    REJECTION_ROLLED_BACK,    /* it lacks an entry that its generation has committed */
    REJECTION_ORIGINAL_LIVES, /* it was recovered while the shard still had a leader */
    REJECTION_LOST_DATA,      /* it was bootstrapped at the addresses of an existing shard */
    REJECTION_RELOCATED,      /* it runs on copied disks at other addresses; never stored */
    REJECTION_UNOPENED,       /* it is replacing a lost shard, and may lack some of the data */
    REJECTIONS,
};

enum { SHARD_FORMER_GENERATIONS = 8 };

struct shard_generations {
    struct shard_generation own;
    uint64_t directory; /* the data directory of a recent leader (shard_identity.h); 0: none */
    enum shard_rejection rejection;
    struct shard_id left_cluster; /* the one of the last REJECTION_LOST_DATA, or zero */
    struct shard_record records[LIMIT_SHARDS];
    /* What each record held before, newest first, and without the shard's first generation. Stored
     * from LEVEL_FORMER_GENERATIONS on. */
    struct shard_generation former[LIMIT_SHARDS][SHARD_FORMER_GENERATIONS];
};

/* Replaces a shard's record, and keeps the generation that it had among the former ones. */
void shard_generations_put(struct shard_generations *generations, uint32_t shard,
                           const struct shard_record *record);

/* Ignores the numbers, which a node that is behind may not know yet. */
bool shard_generation_equals(const struct shard_generation *generation,
                             const struct shard_generation *other);

void shard_generation_encode(const struct shard_generation *generation, struct buf *out);
void shard_generation_decode(struct bytes_reader *reader, struct shard_generation *out);

void generation_position_encode(const struct generation_position *position, struct buf *out);
void generation_position_decode(struct bytes_reader *reader, struct generation_position *out);

void shard_record_encode(const struct shard_record *record, struct buf *out);
void shard_record_decode(struct bytes_reader *reader, struct shard_record *out);

void shard_generations_encode(const struct shard_generations *generations, struct buf *out);
MUST_CHECK bool shard_generations_decode(struct slice bytes, struct shard_generations *out);

/* The cause and the remedy, for people; NULL for REJECTION_NONE. */
const char *shard_rejection_text(enum shard_rejection rejection);

#endif
