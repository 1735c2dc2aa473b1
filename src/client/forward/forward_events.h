/* forward_events.h -- private: forwarded sessions wait and listen, whichever shard has the keys.
 *
 * DESIGN. While such sessions listen, their node follows the events of all other shards
 * (replica/shard/shard_events.h). The events of its own shard come from the entries that it
 * applies. Events and answers travel apart, so an event can overtake the answer of a read or of a
 * try. The node therefore remembers, by a hash of the name, when each key last had an event. Keys
 * that collide cost a needless invalidation or try.
 *
 *     forward_events.c               what this node needs, gives and hears
 *     forward_tracking.c             CLIENT TRACKING
 *     blocking/blocked_tries.c       BLPOP and the other commands that block
 *
 * A command that begins to listen waits up to a second for the other shards to start sending. If a
 * shard starts later, the subscriber is closed.
 */
#ifndef QUORUM_CLIENT_FORWARD_FORWARD_EVENTS_H
#define QUORUM_CLIENT_FORWARD_FORWARD_EVENTS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "client/forward/forward.h"
#include "command/command_events.h"
#include "replica/call/calls.h"
#include "replica/shard/shard_events.h"

/* Cells of a table of recent events; a power of two. */
enum { FORWARD_RECENT_CELLS = 2048 };

/* The last changes of the keys that share a cell. */
struct forward_cell {
    uint64_t index;
    uint64_t changer; /* who has made all changes after other_index */
    uint64_t other_index;
};

/* What a node knows about the changes of one shard. */
struct forward_changes {
    uint64_t read_index; /* a tracked read may have seen the changes of entries up to this one */
    uint64_t floor;      /* any key may have changed up to this index */
    struct forward_cell *cells; /* NULL: there was no change since */
};

/* Of an executor. Zeroed memory is valid. */
struct forward_events {
    uint64_t look_ms;         /* when to look again at what the sessions listen to */
    uint64_t catalog_version; /* at the last look */
    struct forward_changes changes[LIMIT_SHARDS];
};

void forward_events_deinit(struct forward_events *events);

/* ---- CLIENT TRACKING ---- */

/* What the calls of a session say about their client (call.client); 0 unless it has NOLOOP. */
uint64_t forward_changer_of(const struct session *session);
/* The tracking number for such a value; 0: it is not of an open session of this node. */
uint64_t forward_find_changer(const struct executor *executor, uint64_t changer);

/* An entry of a shard has changed a key. changer is as in its call. */
void forward_note_change(struct executor *executor, struct shard_place place, struct slice key,
                         uint64_t changer);

/* Whether a tracked read that has seen the changes of an entry may have been answered already. */
bool forward_is_overtaken(const struct executor *executor, struct shard_place place);

/* Any key of a shard may have changed up to that index. */
void forward_note_floor(struct executor *executor, uint32_t shard, uint64_t index);

/* ---- The executor's part ---- */

/* Whether a command that begins to listen has to stall until the other shards send their events. */
bool forward_events_hold(struct session *session, const struct command *command,
                         const struct slice *arguments, uint32_t arguments_count);

/* Has the node follow these NOTIFY_ classes, from now on and for some seconds. */
void forward_events_want(struct executor *executor, uint32_t classes);

/* The entry that is being applied has changed a key. */
void forward_events_give_change(struct executor *executor, struct slice key, bool has_expired);
/* A command has ended, and its events are on the executor's tape. */
void forward_events_give(struct executor *executor);

/* Hands out the events that have come from other shards. Call it between two entries. */
void forward_events_take(struct executor *executor);

/* At the end of every turn. True: there is more to do at once. */
bool forward_events_turn(struct executor *executor);
uint64_t forward_events_due_ms(const struct executor *executor);

#endif
