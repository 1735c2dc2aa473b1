/* disk_full.h -- private: what a node does while its disk, or the leader's, has little room. */
#ifndef QUORUM_REPLICA_RESOURCES_DISK_FULL_H
#define QUORUM_REPLICA_RESOURCES_DISK_FULL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/slice.h"

struct call;
struct command;
struct replica;

enum { DISK_REFUSAL_BYTES = 512 };

/* Whether a command has to be refused, and then why, as the text of an error reply. */
bool disk_full_refuses(const struct replica *replica, uint32_t flags,
                       char text[DISK_REFUSAL_BYTES]);

/* Whether a leader with no disk space for its log should avoid a leadership transfer. It cannot
 * persist a vote, so unless its followers keep committing without it, a transfer would leave no
 * leader to serve reads and backups. If most disks are low, they may soon be full too, so the
 * leader also stays for as long as it can serve writes. */
bool disk_full_keeps_leadership(const struct replica *replica);

/* A low disk becomes critical when the commands that are still admitted, such as scripts and
 * PUBLISH, are about to use up the space that deletions need. */
void disk_full_set_critical(struct replica *replica, bool is_critical);

/* These return the error for commands that disk_full_refuses admits, or NULL. While most disks are
 * low and one is critical, they refuse all but deletions and administration.
 *
 * Below LEVEL_WHOLE_TRANSACTIONS, they also check the disk rule of command/command_values.h, which
 * applying ignores at those levels. Scripts and unknown writes might only delete keys, so that rule
 * refuses them only once unsaved values exceed their memory limit. */
const char *disk_full_check_command(const struct replica *replica, uint32_t database,
                                    const struct slice *arguments, uint32_t count);
const char *disk_full_check_batch(const struct replica *replica, struct slice commands);
const char *disk_full_check_call(const struct replica *replica, const struct call *call);

/* The space that must become free for a snapshot without which this node cannot continue; 0: none.
 * The host then reports the disk as low. */
uint64_t disk_full_missing_bytes(const struct replica *replica);

/* Sets the space that errors ask for. It includes disk-free-min and the reserve. */
void disk_full_set_advice(struct replica *replica, uint64_t bytes);

/* Whether reads wait because this node's disk is full: it follows a leader, but does not get what
 * they have to see. Then text is the error reply of one that waited for too long. */
bool disk_full_holds_reads(const struct replica *replica, char text[DISK_REFUSAL_BYTES]);

/* Once a turn: a leader whose disk is low hands over to a voter whose disk is not. */
void disk_full_turn(struct replica *replica);
uint64_t disk_full_deadline_ms(const struct replica *replica);

#endif
