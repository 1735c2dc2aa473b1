/* expiry_pace.h -- private: removes expired keys and fields as fast as writes create them.
 *
 * Every entry removes a fixed number of them, so that all nodes agree and no entry takes long. What
 * is left is a backlog, which no command sees. While there is one, the leader appends empty entries
 * that share a commit with the writes: enough to remove twice what the applied writes can have
 * created, and more if commits are slow. Only the number of entries depends on the leader.
 *
 * That fixed number is 1,000 keys or 250 fields. As in Redis, DBSIZE counts the backlog.
 */
#ifndef QUORUM_REPLICA_TIME_EXPIRY_PACE_H
#define QUORUM_REPLICA_TIME_EXPIRY_PACE_H

#include <stdbool.h>
#include <stdint.h>

struct replica;

struct expiry_pace {
    bool has_backlog;    /* the last applied entry could not remove all that it may */
    uint64_t work_mark;  /* keyspace_expiry_work before the commands of that entry */
    uint64_t owed_keys;  /* removals that writes have earned, and that are in no entry yet */
    uint64_t last_index; /* of the newest entry that was appended for the backlog */
};

/* Surround what an entry does. The first removes due keys, unless the entry keeps them. */
void expiry_pace_begin_entry(struct replica *replica, bool keeps_due);
void expiry_pace_end_entry(struct replica *replica);

/* How many empty entries a leader adds to those that it is about to append. */
uint32_t expiry_pace_take_entries(struct replica *replica);

/* Whether more entries are owed than that, so that writes have to wait for the next commit. */
bool expiry_pace_holds_writes(const struct replica *replica);

#endif
