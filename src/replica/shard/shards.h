/* shards.h -- this node as part of a sharded cluster: what the layers above may ask.
 *
 * A shard is one Raft group. Its own log decides which slots it owns (wire/shard/shard_state.h),
 * and shard 0's log also keeps the catalog (wire/shard/shard_catalog.h). Leaders drive the
 * protocols by messages that may be lost, and by steps (wire/shard/shard_step.h) that may be
 * repeated:
 *
 *     shard_join.c      a cluster becomes a shard
 *     shard_identity.h  keeps copies and former nodes of a shard out
 *     shard_replace.h   new nodes take the place of a lost shard
 *     catalog_apply.c   steps that change the catalog; catalog_drive.c proposes and spreads them
 *     move_apply.c      steps that move slots; move_source.c and move_target.c propose them
 *     move_pace.c       makes a move catch up with the writes to its slots
 *     shard_purge.c     removes the keys that a move leaves behind
 *     shard_gate.c      keeps applied commands away from slots that the shard does not serve
 *     shard_invariants.c  checks the replicated state after each entry, in test builds
 *     definitions.h     users, functions, scripts and options for all shards
 *     shard_cut.c       holds the log for a backup of all shards
 *     shard_marks.h     consistent points for the archives of shard_archives.h
 *     shard_detour.h    carries messages around a broken link
 *     shard_status.c    reports between shards; shard_relay.c carries published messages
 *
 * docs/architecture.md explains why a move is atomic.
 */
#ifndef QUORUM_REPLICA_SHARD_SHARDS_H
#define QUORUM_REPLICA_SHARD_SHARDS_H

#include <stdbool.h>
#include <stdint.h>

#include "wire/shard/shard_catalog.h"
#include "wire/shard/shard_message.h"
#include "wire/shard/shard_step.h"

struct applied_command;
struct replica;

/* A shard whose leader has not reported for so long counts as unreachable. */
enum { SHARD_SILENT_MS_MAX = 7000 };

/* As applied. Both are borrowed until the next entry. The catalog is NULL until the cluster is
 * sharded. */
const struct shard_state *shards_state(const struct replica *replica);
const struct shard_catalog *shards_catalog(const struct replica *replica);

/* "alone", "joining", "member" or "removed". Restored shards are joining until all are there, and
 * rejected nodes until they are admitted. */
const char *shards_standing_name(const struct replica *replica);

/* Whether this shard was removed, or this node is rejected. Waiting clients must then leave. */
bool shards_is_excluded(const struct replica *replica);

/* The moves of this shard that have ended with that outcome since this node started. */
uint64_t shards_ended_moves(const struct replica *replica, enum move_outcome outcome);

/* When the handover of frozen slots from or to this shard was last known to advance, or 0. The
 * request-timeout of a command that waits for those slots begins again at that time. */
uint64_t shards_handover_progress_ms(const struct replica *replica, uint32_t shard);

/* The fencing token for an index of this shard's log. A key's token never falls when it moves. */
uint64_t shards_token(const struct replica *replica, uint64_t index);

/* A short hash that tells a shard from earlier shards with its number, and from the nodes that it
 * has replaced. It is 0 for a shard 0 that was never replaced. */
uint32_t shards_tag(const struct shard_catalog *catalog, uint32_t shard);

/* The shard's last replacement, which is all zero if there was none. Indexes of its log can be
 * compared only within one replacement. */
struct catalog_replacement shards_replacement(const struct replica *replica, uint32_t shard);

/* ---- Routing ---- */

/* False: this node serves every slot, and nothing else in this section needs to be asked. */
bool shards_need_routing(const struct replica *replica);

enum slot_route {
    SLOT_SERVED,
    SLOT_FROZEN,    /* its move is being decided */
    SLOT_IMPORTING, /* it is foreign, but may be served in a moment */
    SLOT_FOREIGN,
    SLOT_UNREGISTERED, /* this cluster is to be a shard, and has not been admitted as one */
};
enum slot_route shards_route(const struct replica *replica, uint32_t slot);

/* Where to send a client for a slot that is not served here; SHARD_NONE: that is not known. */
uint32_t shards_owner(const struct replica *replica, uint32_t slot);

/* Grows whenever this node may have stopped serving some slots. */
uint64_t shards_losses(const struct replica *replica);
/* The slots that the losses since that count concern; NULL: any. */
const struct slot_set *shards_lost_slots(const struct replica *replica, uint64_t losses);

/* Whether this shard has all keys of the cluster, and is not giving any away. */
bool shards_hold_everything(const struct replica *replica);

/* ---- The other shards ---- */

/* A shard's slots: the catalog's map, corrected by what this shard's own log has decided. */
void shards_slots_of(const struct replica *replica, uint32_t shard, struct slot_set *out);

/* The last report of a shard's leader, borrowed until the next turn; NULL: none has come. */
const struct shard_status *shards_status(const struct replica *replica, uint32_t shard);
/* Since it came; UINT64_MAX: none has. */
uint64_t shards_silent_ms(const struct replica *replica, uint32_t shard);
/* A command waits for the first report of this shard: asks for it again soon. */
void shards_urge_status(struct replica *replica, uint32_t shard);
/* Whether none has come because this node has only just begun to ask for one. */
bool shards_is_awaited(const struct replica *replica, uint32_t shard);

void shards_count_own_keys(const struct replica *replica, struct shard_keys *out);

/* This shard's status as this node sees it now. The caller frees the roster. */
void shards_own_status(const struct replica *replica, struct shard_status *out);

/* The nodes of another shard of the catalog, and the one to which its clients should go, which is
 * NULL if none accepts Redis clients. Both are borrowed until the next turn. */
const struct shard_roster *shards_roster(const struct replica *replica, uint32_t shard);
const struct shard_node *shards_master(const struct replica *replica, uint32_t shard);

/* Why this cluster is not the shard that shard-of or other shards expect; NULL: nothing says so. */
const char *shards_join_problem(const struct replica *replica);

/* ---- Requests ---- */

/* A value for the request of a step. */
uint64_t shards_new_request(struct replica *replica);

/* Sends a request to shard 0. The caller sends it again, counting attempt up from 0, until the
 * catalog has its answer. */
void shards_send_request(struct replica *replica, const struct shard_step *step, uint32_t attempt);

/* Why a shard refuses writes, and its feature level. For another shard, these follow its last
 * report. Without one, there is no obstacle, and the level is LEVEL_SHARDS. */
enum shard_obstacle shards_obstacle(const struct replica *replica, uint32_t shard);
uint32_t shards_level(const struct replica *replica, uint32_t shard);
/* Whether every shard has reported at least this level, which is above LEVEL_SHARDS. */
bool shards_are_at_level(const struct replica *replica, uint32_t level);

/* ---- PUBLISH ---- */

/* At the end of an applied command. False: it was skipped, or was answered with the stored reply of
 * a numbered write, so it has published nothing. */
bool shards_has_run(const struct replica *replica, const struct applied_command *command);

/* Sends a message to the nodes of all other shards. Each gets it at most once. */
void shards_publish(struct replica *replica, struct slice channel, struct slice message);

/* Hands out the messages that other shards have published since the last call. */
typedef void shards_subscriber(void *context, struct slice channel, struct slice message);
void shards_take_published(struct replica *replica, shards_subscriber *deliver, void *context);

#endif
