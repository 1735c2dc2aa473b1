/* shard_replacement.h -- the steps and reports by which new nodes replace a lost shard.
 *
 * replica/shard/shard_replace.h explains the protocol. In each of its steps (shard_step.h), shard
 * is the lost shard, and token is the highest mark (shard_mark.h) that the survivors have reported.
 *
 *     STEP   OTHER FIELDS
 *     FENCE  move: the last one that the saved state has accepted, or 0. bytes: a struct
 *            catalog_replacement, and the roster of the new group
 *     ADOPT  request: 1 to discard the keys of a group that has REJECTION_LOST_DATA. bytes: the
 * hash seed as a u64, then as slices a shard state, a struct shard_generations and a catalog LOAD
 * index: the generation. chunk: from 1, or 0 to discard all chunks. request: the hash of the
 * earlier chunks. time_ms: the epoch of the saved state's clock. bytes: a u8 enum load_kind, and
 * the data OPEN   index: the generation. chunk and request: the number and the hash of all chunks
 *
 * Bytes of a report: u8 format 1, then the fields of struct replacement_report in their order.
 * Numbers are varints. The state, the generations, the catalog and the lists are slices. The
 * catalog has the format of level 5, which quorumctl 0.4.0 can read. Since 0.5.0, the drains of all
 * LIMIT_SHARDS shards follow the list locked, and then come shared_locks and receipts.
 */
#ifndef QUORUM_WIRE_SHARD_SHARD_REPLACEMENT_H
#define QUORUM_WIRE_SHARD_SHARD_REPLACEMENT_H

#include <stdbool.h>
#include <stdint.h>

#include "wire/shard/shard_call.h"
#include "wire/shard/shard_catalog.h"
#include "wire/shard/shard_generation.h"
#include "wire/shard/shard_step.h"

/* The row of the keyspace's library with a struct load_progress, as two u64. */
#define SHARD_LOAD_ROW SLICE_LITERAL("P")

/* No shard commits this many entries, so new fencing tokens exceed those in the lost log. */
#define REPLACEMENT_TOKEN_JUMP (UINT64_C(1) << 40)

enum load_kind {
    LOAD_KEYS,  /* records of command/transfer/transfer.h */
    LOAD_CALLS, /* rows CALL_ROW_LOCK and CALL_ROW_DECISION, each a key and a value as slices */
};

struct load_progress {
    uint64_t chunks;
    uint64_t hash;
};

/* The progress after one more STEP_LOAD. */
struct load_progress load_progress_after(struct load_progress before,
                                         const struct shard_step *step);

/* A list of names has this many bytes for each: the key of a call's row without its letter. */
enum { REPLACEMENT_NAME_BYTES = CALL_ROW_KEY_BYTES - 1 };
void replacement_name_put(struct buf *names, const struct call_origin *origin, uint64_t number);
bool replacement_names_have(struct slice names, struct slice name);
/* How many of the names are also among the others. */
uint64_t replacement_names_common(struct slice names, struct slice others);

/* What the leader of a survivor, or of the new group, has applied. */
struct replacement_report {
    struct shard_id group;   /* of Raft */
    struct shard_id greeter; /* the group whose greeting this node has got last; or zero */
    uint32_t level;
    uint32_t definitions_level; /* as in struct shard_status */
    uint64_t hash_seed;
    uint64_t token;
    uint64_t mark;
    uint64_t keys;
    uint64_t maxmemory_bytes;
    uint64_t memory_limit_bytes; /* for the data, under the maxmemory of the question; 0: unknown */
    uint64_t silent_ms;          /* since the lost shard's last status; UINT64_MAX: none has come */
    bool is_awaiting;            /* none has come because this node has only just started */
    struct load_progress load;
    struct shard_state state;
    struct shard_generations
        generations;               /* as this node knows them, which may be ahead of its log */
    struct shard_catalog *catalog; /* NULL: it is no shard */
    struct shard_roster roster;
    /* Its transactions that wait for the lost shard. */
    struct buf awaited;    /* names of the decisions that its locks need */
    struct buf owed;       /* names of the locks for which its records have a share */
    struct buf extensions; /* a u64 for each of those: call.request of the share */
    struct buf locked;     /* some keys of its locks, as slices */
    /* From LEVEL_RECEIPTS on. */
    struct buf shared_locks; /* for each awaited one that is shared: its name, and u64 its lock */
    struct buf receipts;     /* replica/call/receipts.h */
    uint64_t maxdata_bytes;  /* from LEVEL_COLD_VALUES on */
};

/* How many extensions the lock of that name needs for the share that is owed to it; else 0. */
uint64_t replacement_report_extensions(const struct replacement_report *report, struct slice name);

void replacement_report_encode(const struct replacement_report *report, struct buf *out);
/* NULL: the bytes are malformed, or of a later format. */
struct replacement_report *replacement_report_decode(struct slice bytes);
/* Frees the roster and the lists. */
void replacement_report_deinit(struct replacement_report *report);
/* For a result of replacement_report_decode, or NULL. */
void replacement_report_destroy(struct replacement_report *report);

/* The bytes of a STEP_ADOPT. */
struct adoption {
    uint64_t hash_seed;
    struct shard_state state;
    struct shard_generations generations;
    struct shard_catalog *catalog;
};

/* level: the feature level of the new group. */
void adoption_encode(const struct adoption *adoption, uint32_t level, struct buf *out);
/* On success the caller destroys the catalog. */
MUST_CHECK bool adoption_decode(struct slice bytes, struct adoption *out);

/* Whether a group may become a shard of this cluster without losing anything: it is empty, or it
 * has registered there and has nothing to do with any slot. catalog is the group's own, or NULL. */
bool adoption_is_harmless(const struct shard_state *state, const struct shard_catalog *catalog,
                          uint64_t keys, const struct shard_id *cluster);

#endif
