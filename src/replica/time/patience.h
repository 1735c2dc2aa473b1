/* patience.h -- something large is under way, and this node may be busy with it for a while.
 *
 * A value of 60 MB is read and sent in small bits, but copied, appended and applied in one go, as
 * every command is. On a loaded machine that can take longer than the others wait for a heartbeat.
 * So a leader tells them beforehand (raft_ask_patience), from the first megabytes on that it has of
 * the command until it is applied.
 *
 * The same goes for a short command that copies, joins or sorts a million elements. Why such a one
 * is not cut into slices: between them nobody may see the keys, neither reads, nor snapshots, nor
 * what this node does by itself, so that the others would wait as long, and every handler would
 * have to be able to stop anywhere. Its size is known before it is applied (command_effort.h).
 *
 * What takes longer than anybody can ask for, as a transaction of many such commands, all nodes
 * apply at the same time, and each leaves out the time that it takes (raft_note_standstill).
 *
 * Either extension of the election timeout ends as soon as the leader turns out not to be busy: it
 * is heard again, it asks for votes itself, or both connections to it are closed.
 */
#ifndef QUORUM_REPLICA_TIME_PATIENCE_H
#define QUORUM_REPLICA_TIME_PATIENCE_H

#include <stdbool.h>
#include <stdint.h>

struct command;
struct raft_persist;
struct replica;
struct slice;

struct patience {
    bool holds_apply;   /* in this turn, at the end of which the others hear of it */
    uint64_t index;     /* of the newest large entry, until the others begin with it; 0: none */
    uint64_t bytes;     /* of it, or of a larger one before it: its size and what it goes through */
    uint64_t told;      /* the others know this to be committed */
    uint64_t held_from; /* in this turn entries from here on are not applied; 0: all are */
    uint64_t cpu_us;    /* the loop thread's CPU time at a recent turn */
    uint64_t cpu_read_at_ms; /* when to read it again */
};

/* A command or message of so many bytes is coming in. */
void patience_note_input(struct replica *replica, uint64_t bytes);

/* A client's read is about to run on this node. Returns whether it should not do so in this turn,
 * at the end of which the others hear that it may take long. */
bool patience_note_read(struct replica *replica, const struct command *command, uint32_t database,
                        const struct slice *arguments, uint32_t arguments_count);

/* These entries are in the log now. */
void patience_note_entries(struct replica *replica, const struct raft_persist *persist);

/* This node has applied entries from begin_us (replica_monotonic_us) until now. */
void patience_note_applied(struct replica *replica, uint64_t begin_us);

/* Once a turn, before anything is applied. */
void patience_turn(struct replica *replica);

#endif
