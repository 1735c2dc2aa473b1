/* service.h -- what the clients' side asks of a replica: the way down, as audience.h is the way up.
 *
 * A write is given away and comes back to its waiter through the audience. A read joins a round,
 * and runs on replica_keyspace when the round is done: so it sees all that was committed when it
 * came (linearizable reads, thesis 6.4).
 */
#ifndef QUORUM_REPLICA_SERVICE_H
#define QUORUM_REPLICA_SERVICE_H

#include <stdbool.h>
#include <stdint.h>

#include "replica/audience.h"
#include "replica/settings/replica_options.h"

struct acl_users;
struct change_log;
struct keyspace;
struct raft_status;
struct replica;
struct replica_host;
struct script_engine;

/* ---- Writes ---- */

/* Takes a command that the log will run. Returns the number of its batch. */
uint64_t replica_write(struct replica *replica, const struct waiter *waiter,
                       const struct given_command *given);
/* The same for one that nobody waits for, and that is not dropped however late it is. */
void replica_write_owed(struct replica *replica, uint32_t database, const struct slice *arguments,
                        uint32_t arguments_count);

/* Takes a command again that the audience got back through pass_over. Returns as replica_write. */
uint64_t replica_write_again(struct replica *replica, const struct waiter *waiter,
                             struct slice command, uint32_t arguments_count);

/* Keeps the place of a write that is refused after all, so that the reads around it run as if it
 * were applied. The log gets an ECHO, which no node runs, and the audience gets the error back
 * through refuse. Returns as replica_write. */
uint64_t replica_write_refusal(struct replica *replica, const struct waiter *waiter,
                               const char *error);

/* The writes between these two calls get batches of their own, whose timeout counts from since_ms.
 * The first returns the mark for the second. */
uint64_t replica_begin_late_writes(struct replica *replica);
void replica_end_late_writes(struct replica *replica, uint64_t mark, uint64_t since_ms);

/* Whether a write of this sender is in a batch, and so may still be applied. */
bool replica_holds_write_of(const struct replica *replica, uint64_t sender);

/* Whether the next write comes directly after one of this client, in the same batch. Only then may
 * it have BATCH_FOLLOWS. */
bool replica_can_follow(const struct replica *replica, const void *client);

/* Whether a batch was given to a leader, or this one has it in its log. */
bool replica_has_sent(const struct replica *replica, uint64_t batch);

/* The same for one whose sender asks what became of it, by the number of its batch. */
uint64_t replica_write_watched(struct replica *replica, uint32_t database,
                               const struct slice *arguments, uint32_t arguments_count);
/* The same as a step of a client's command. The waiter names that command, and has no client. */
uint64_t replica_write_step(struct replica *replica, const struct waiter *waiter,
                            const struct given_command *given);
enum batch_outcome replica_write_outcome(const struct replica *replica, uint64_t batch);

/* BATCH_IS_FULL, BATCH_LACKS_REPLICAS and BATCH_DISK_IS_LOW, for a script that is taken now. */
uint32_t replica_conditions(const struct replica *replica);

/* What is taken and not applied; from LIMIT_UNANSWERED_BYTES on nothing more is to be given. Then
 * there may be no room for long: stuck, for want of a leader. */
uint64_t replica_unanswered_bytes(const struct replica *replica);
bool replica_is_stuck(const struct replica *replica);

/* The window of the writes whose waiters have a client. */
const struct write_window *replica_write_window(const struct replica *replica);
bool replica_has_leader(const struct replica *replica);

/* ---- Reads ---- */

/* The round that reads join now. Rounds are done one after the other, from 1 on. */
uint64_t replica_join_round(struct replica *replica);

enum replica_round_state { REPLICA_ROUND_WAITS, REPLICA_ROUND_DONE, REPLICA_ROUND_FAILED };
enum replica_round_state replica_round_state(const struct replica *replica, uint64_t round);

/* The state as of replica_applied_index; another one may take its place with every entry. */
struct keyspace *replica_keyspace(const struct replica *replica);
uint64_t replica_applied_index(const struct replica *replica);
/* The last entry that a read can see anything of: between the commands of an entry, that one. */
uint64_t replica_shown_index(const struct replica *replica);

/* What changed: whole entries up to that index, unless the replica is paused. */
const struct change_log *replica_changes(const struct replica *replica);

/* Fills in what a client's read goes by, beside itself, its reply and its random numbers. */
void replica_prepare_read(struct replica *replica, struct command_context *context);

/* Prepares the meter of such a read. */
void replica_meter_read(struct replica *replica, struct meter *meter);

/* Whether a long command that is run now can pause for heartbeats: only within the audience's
 * answer_reads, follow_up and end_turn, and while entries are applied. */
bool replica_can_pause(const struct replica *replica);

/* The client whose command runs from now on, or NULL. While that command is paused, the client's
 * requests do not time out: their errors would overtake its reply. */
void replica_note_client(struct replica *replica, const void *client);

/* There is no state of use: nothing can be read or written before one is fetched. */
bool replica_is_state_missing(const struct replica *replica);

/* The databases were emptied to make room for a snapshot. Reads that were admitted before fail. */
bool replica_is_data_dropped(const struct replica *replica);

/* What scripts run in: replica_prepare_read hands it over. */
struct script_engine *replica_scripts(const struct replica *replica);

/* The contents of the search indexes on this node. */
struct search_node *replica_search(const struct replica *replica);

/* Who may log in and do what, as of the applied index. */
struct acl_users *replica_users(const struct replica *replica);

/* False while a node that started without a state has not caught up with a leader. Its users are
 * then only the built-in "default", which has no password. */
bool replica_knows_users(const struct replica *replica);

/* ---- Scripts ---- */

enum script_kill {
    SCRIPT_KILL_NOTHING,  /* no script is at rest: replica_is_paused */
    SCRIPT_KILL_TOO_LATE, /* replica_may_kill_script is false */
    SCRIPT_KILL_ASKED,    /* it ends soon on all nodes, unless it is too late by then: ask again */
};

/* Has the script end that is at rest. */
enum script_kill replica_kill_script(struct replica *replica);

/* False if the running script has written in the log, below LEVEL_KILL_AFTER_WRITES. */
bool replica_may_kill_script(const struct replica *replica);

/* Monotonic microseconds when the script that runs last asked whether it may go on, which it does
 * before each of its commands. 0: it has only just begun. */
uint64_t replica_looked_us(const struct replica *replica);

/* ---- The rest ---- */

/* The audience has taken something that needs another turn at once. */
void replica_want_turn(struct replica *replica);

/* Monotonic milliseconds of this turn, and microseconds read now. */
uint64_t replica_now_ms(const struct replica *replica);
uint64_t replica_monotonic_us(const struct replica *replica);

/* Those in force, with defaults filled in. */
const struct replica_options *replica_options(const struct replica *replica);

const struct replica_host *replica_host(const struct replica *replica);

/* Whether what was known to be committed at the start is applied. */
bool replica_has_started(const struct replica *replica);

/* As of raft's last step. */
const struct raft_status *replica_raft_status(const struct replica *replica);

/* The leader that was known last, and whether that is another node. */
uint64_t replica_last_leader(const struct replica *replica);
bool replica_follows(const struct replica *replica);

#endif
