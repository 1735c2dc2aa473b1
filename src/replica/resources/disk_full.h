/* disk_full.h -- private: what a node does while its disk, or the leader's, has little room. */
#ifndef QUORUM_REPLICA_RESOURCES_DISK_FULL_H
#define QUORUM_REPLICA_RESOURCES_DISK_FULL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct command;
struct replica;

enum { DISK_REFUSAL_BYTES = 512 };

/* Whether a command has to be refused, and then why, as the text of an error reply. */
bool disk_full_refuses(const struct replica *replica, uint32_t flags,
                       char text[DISK_REFUSAL_BYTES]);

/* Whether reads wait because this node's disk is full: it follows a leader, but does not get what
 * they have to see. Then text is the error reply of one that waited for too long. */
bool disk_full_holds_reads(const struct replica *replica, char text[DISK_REFUSAL_BYTES]);

/* Once a turn: a leader whose disk is low hands over to a voter whose disk is not. */
void disk_full_turn(struct replica *replica);
uint64_t disk_full_deadline_ms(const struct replica *replica);

#endif
