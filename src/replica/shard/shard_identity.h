/* shard_identity.h -- whether this Raft group is the shard that it takes itself for.
 *
 * Every message between shards names the sender's generation and its last applied entry
 * (wire/shard/shard_generation.h). The receiver drops the messages of other generations than the
 * highest that it knows, and its leader logs that generation. A starting node asks the other shards
 * what they know about its shard. A group whose log contradicts an answer logs its own rejection,
 * and serves nothing until an operator admits it as a new generation.
 *
 * Copied disks have the original's generation. A group whose nodes all have new addresses therefore
 * sends nothing, unless one of them runs on the very data directory that the log names.
 *
 *     identity_records.c    the generations in the log and in memory, and the check of senders
 *     identity_inquiry.c    questions and answers between shards
 *     identity_standing.c   what follows from them for this group; recovery and admission
 */
#ifndef QUORUM_REPLICA_SHARD_SHARD_IDENTITY_H
#define QUORUM_REPLICA_SHARD_SHARD_IDENTITY_H

#include <stdbool.h>
#include <stdint.h>

#include "wire/shard/shard_generation.h"

struct replica;

/* Call this before the first turn ends. directory is a number that no copy
 * of the node's data directory has, or 0. is_relocated: the node has a new Raft address, and
 * expects no other voter at the address that the log has for it. */
void shard_identity_locate(struct replica *replica, uint64_t directory, bool is_relocated);

/* Why this node serves nothing; REJECTION_NONE: it may serve. */
enum shard_rejection shard_identity_rejection(const struct replica *replica);

/* False while it is rejected, and for a moment after a start or a recovery. Commands then wait. */
bool shard_identity_is_confirmed(const struct replica *replica);

/* Whether a leader must keep commands out of its log for now. They may have arrived before the
 * node had applied enough of that log to know that it is a shard. */
bool shard_identity_holds_commands(const struct replica *replica);

/* Whether this group may be a copy. Its log must then keep the original's addresses, because they
 * are what shows that after a restart. */
bool shard_identity_keeps_addresses(const struct replica *replica);

/* The number of a shard's generation; 0: it is not known. */
uint64_t shard_identity_generation(const struct replica *replica, uint32_t shard);

/* Whether a shard is known to be at feature level 5, from which on it has a generation. */
bool shard_identity_is_at_level_5(const struct replica *replica, uint32_t shard);
bool shard_identity_all_at_level_5(const struct replica *replica);
/* The same for all shards from which this node has had a report. */
bool shard_identity_heard_at_level_5(const struct replica *replica);

/* Whether this or another shard is known to be below that level. For a moment after a shard has
 * joined, neither is known. */
bool shard_identity_any_below_level_5(const struct replica *replica);

/* ---- Admission by an operator ---- */

/* How long the other nodes get to show that the shard is still running elsewhere. */
enum { SHARD_INQUIRY_MS = 2000 };

void shard_identity_begin_admission(struct replica *replica);

/* Call this every turn after shard_identity_begin_admission, until the node is confirmed. Returns
 * an error reply if the group cannot be admitted, or NULL. */
const char *shard_identity_admit(struct replica *replica, bool is_forced);

#endif
