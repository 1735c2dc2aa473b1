/* executor_internal.h -- private to the executor's family: its state and what its files share. */
#ifndef QUORUM_CLIENT_EXECUTOR_INTERNAL_H
#define QUORUM_CLIENT_EXECUTOR_INTERNAL_H

#include "base/list.h"
#include "base/prng.h"
#include "client/executor.h"
#include "client/reentry.h"
#include "client/session_internal.h"
#include "command/acl/acl_anchors.h"
#include "command/acl/acl_words.h"
#include "command/command.h"
#include "command/command_events.h"
#include "replica/replica.h"
#include "replica/service.h"

/* The clients of a node. */
struct executor {
    struct replica *replica;
    struct list sessions;
    struct list touched;
    struct list resumed;    /* session_resume_later */
    bool has_resumed;       /* that was called since the list was last served */
    uint32_t exec_database; /* of the next part of the EXEC that is being applied */
    uint32_t clients_count;
    uint64_t last_session_id;
    struct client_memory *client_memory;
    uint64_t clients_bytes;   /* the memory of all sessions: client_memory.h */
    uint64_t pause_until_ms;  /* CLIENT PAUSE: 0 when not paused */
    bool is_pause_for_all;    /* else for writes alone */
    uint32_t held_back_count; /* sessions whose command a pause holds back, or did until it ended */
    struct list monitors;     /* sessions in MONITOR, oldest first */
    uint32_t waiting_count;   /* sessions in WAIT, SAVE and the like */
    uint32_t surveys_count;   /* of those, in WAIT_SURVEY */
    uint32_t slot_walks_count; /* of those, that look through keys in every turn */
    struct wait_queues *waits;
    struct blocked *blocked;          /* sessions in BLPOP and the like */
    struct blocked_key_table *absent; /* keys that are watched and not there: absences.h */
    struct forwarder *forwarder;
    struct readers *readers;
    struct resting *resting;
    struct remote_scripts *remote_scripts;
    struct long_reads *long_reads;
    struct cold_writes cold_writes;
    bool has_more_reads; /* than were answered in this turn */
    struct fanout *fanout;
    struct pubsub *pubsub;
    struct sentinel *sentinel;
    struct tracking *tracking;
    struct held_news *held_news;
    struct forward_events *forward_events;
    struct change_feeds *feeds;
    struct questions *questions;
    struct export *export;
    struct script_renewals *renewals;
    struct script_spans *spans;
    struct trace_writer *trace;
    struct slow_log *slow_log;
    struct acl_log *acl_log;
    struct audit *audit;
    struct acl_words acl_words;
    struct acl_anchors acl_anchors;
    struct guesses *guesses;
    uint64_t overdue_login_round; /* the last read round that a login stopped waiting for */
    uint64_t users_seen;          /* the generation of the users at the last login_turn */
    bool has_provisional_logins;  /* login.h */
    bool has_unconfirmed_logins;
    bool applies_own_command;  /* the one being applied came from a client of this node */
    uint64_t slot_losses_seen; /* shards_losses at the last shard_news_turn */
    bool is_disk_stalled;      /* at the last stall_news_turn */
    struct latency *latency;
    uint64_t last_us;             /* what the newest command took */
    uint64_t ended_us;            /* when it ended, if the next may begin there: else 0 */
    uint64_t call_begin_us;       /* when the newest command of a script began */
    uint64_t call_end_steps;      /* of the script when its last call ended; 0: it made none */
    int64_t time_us;              /* of the last reply to TIME */
    struct command_events events; /* of the command being applied */
    uint32_t notify_classes;      /* of keyspace events: those that are sent */
    struct buf scratch;           /* replies that nobody wants */
    struct slice *arguments;      /* decoded from a queue; grows */
    uint32_t arguments_capacity;
    struct prng prng; /* for reads such as RANDOMKEY */
    struct client_stats *stats;
    struct backpressure backpressure;
    struct write_queue write_queue; /* request/direct_window.h */
    struct list granted_tickets;    /* of that queue, until their sessions have been served */
};

/* Monotonic milliseconds of this turn. */
uint64_t executor_now_ms(const struct executor *executor);
/* Monotonic microseconds, read now. */
uint64_t executor_clock_us(const struct executor *executor);

/* Whether clients take more than the node's memory and maxmemory-clients both allow. */
bool executor_clients_are_too_large(const struct executor *executor);

/* The arguments of one write may have so many bytes: more fits into no entry. What is before it in
 * its batch and in its entry has up to 1 MB each, if a leader of an earlier version cuts them, and
 * there are headers. */
#define EXECUTOR_WRITE_BYTES_MAX (LIMIT_ENTRY_BYTES - 3 * 1024 * 1024)

/* What is added to the database of a command that this node sends to the log now: the conditions
 * under which every node runs it (BATCH_IS_FULL and others, wire/entry_payload.h). */
uint32_t executor_conditions(const struct executor *executor, const struct command *command);

/* Continues the sessions of session_resume_later. Call it between two entries, or while a script is
 * suspended. */
void executor_resume(struct executor *executor);

/* After answers: wakes the network, and the session if it was stalled. */
void executor_answered(struct session *session);

/* A command answered by this node alone. arguments_count was checked. */
typedef enum execute_result node_command(struct session *session, const struct slice *arguments,
                                         uint32_t arguments_count);

/* The node command of a row, or NULL. */
node_command *node_command_find(enum command_id id);

#endif
