/* import_shards.h -- the shards of an import's target: finding them, connecting to them, and
 * keeping their slots in place.
 *
 * The slot map is read once, under the rebalance lock. QUORUM MOVE-SLOTS ignores that lock, so the
 * map is checked again with each renewal and each new connection. If it has changed, the import
 * ends: a batch whose reply was lost can be repeated safely only on the same shard.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_SHARDS_H
#define QUORUM_CLI_IMPORT_IMPORT_SHARDS_H

#include <poll.h>

#include "base/fiber.h"
#include "cli/import/import_target_internal.h"
#include "cli/shard/shard_lock.h"

struct import_shard {
    struct import_target target;
    struct import_shards *all;
    const struct ctl_shard *view;
    bool refuses_cross_slot;
    bool must_split;     /* for across: the cluster has refused the batch as a whole */
    struct fiber *fiber; /* sends its batch while other shards send theirs */
    bool is_sending;     /* in the fiber */
    struct pollfd awaited;
    enum ctl_exit answer;
};

struct import_shards {
    struct ctl_shards view;
    struct import_shard *each; /* shard 0, and the others that have slots */
    uint32_t count;
    uint8_t owners[HASH_SLOTS];       /* indexes into each */
    struct import_target *sole_owner; /* of all slots; NULL: they are spread */
    /* Takes the commands that need several shards, and all later ones until the next flush. It is a
     * second connection to one shard, without CLIENT ROUTING SHARD, so it can use any key. */
    struct import_shard across;
    struct import_shard *carrier; /* that shard, whose marker both connections use */
    struct ctl_link link;         /* for the lock */
    struct shard_lock lock;
};

/* What the import prints when it finds that slots have moved. */
extern const char import_slots_moved[];

/* Sets target->shards if the connected target has several shards. Then it takes the rebalance lock
 * and connects to each. Prints the reason of a failure. */
enum ctl_exit import_shards_open(struct import_target *target);

/* Renews the lock if that is due. Prints the reason of a failure. */
enum ctl_exit import_shards_keep_locked(struct import_shards *shards);

/* Releases the lock, closes the shards' targets, and frees target->shards. */
void import_shards_close(struct import_target *target);

/* Connects to a node of the shard, if possible to its leader. */
enum outcome import_shard_connect(struct import_shard *shard, char *error);

/* Sends the batches of all shards at the same time, and then calls import_across_send. */
enum ctl_exit import_shards_send(struct import_target *target);

/* Sends the batch of shards->across. It is in import_across.c. */
enum ctl_exit import_across_send(struct import_target *target);

/* While shard->is_sending: lets the other shards go on, and returns the events of the connection.
 */
short import_shard_await(struct import_shard *shard, short events);

/* Appends ":{TAG}" to a name without braces, so that it belongs to the slot. */
void import_name_in_slot(char *name, size_t bytes, uint32_t slot);

#endif
