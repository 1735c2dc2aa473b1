/* sim_mixed.h -- simulated clients that send deep pipelines of mixed commands: transactions, WATCH,
 * SELECT, connection commands, scripts, errors and blocking pops among reads and writes.
 *
 * sim_mixed.c draws the commands, and sim_mixed_oracle.c checks each reply when it arrives:
 *   connection state  Replies to MULTI, SELECT, PING, CLIENT and bad commands must be exactly those
 *   and private keys  of Redis, in order. The same holds for the keys that only one client uses.
 *                     After a write of unknown outcome, the client changes to new private keys.
 *   shared counters   Their operations go into the history for the linearizability checker, which
 *                     also checks program order, WATCH and atomicity. A command that follows a
 *                     blocking pop begins only when that pop can have ended.
 *   shared queues     No element is popped twice, from the wrong database, or lost.
 */
#ifndef QUORUM_TESTS_SIM_SIM_MIXED_H
#define QUORUM_TESTS_SIM_SIM_MIXED_H

#include "sim/sim_line.h"
#include "sim/sim_recorded.h"

enum {
    SIM_MIXED_MAX = 3,
    SIM_MIXED_FIRST_DATABASE = 5, /* no other client uses this database or the next one */
    SIM_MIXED_DATABASES = 2,
    SIM_MIXED_GROUP_MAX = 16, /* commands that are drawn together */
    SIM_MIXED_ELEMENTS_MAX = 2048,
};

/* Each value is the letter that stands for the command in the patterns of sim_mixed.c. */
enum sim_mixed_kind {
    MIXED_INCR = 'i',
    MIXED_SCRIPT = 'l',
    MIXED_GET = 'g',
    MIXED_PUSH = 'p',
    MIXED_POP = 'b',
    MIXED_WATCH = 'w',
    MIXED_UNWATCH = 'u',
    MIXED_MULTI = '(',
    MIXED_EXEC = ')',
    MIXED_DISCARD = 'd',
    MIXED_SELECT = 's',
    MIXED_BAD_SELECT = 'z',
    MIXED_PING = 'e',
    MIXED_SETNAME = 'n',
    MIXED_GETNAME = 'm',
    MIXED_PUBLISH = 'c',
    MIXED_UNKNOWN = 'x',
    MIXED_BAD_ARITY = 'y',
    MIXED_SHARED_INCR = 'I',
    MIXED_SHARED_GET = 'G',
    MIXED_SHARED_WATCH = 'W',
    MIXED_SHARED_EXEC = ']', /* of a transaction that increments the shared counter twice */
    MIXED_SHARED_PUSH = 'P',
    MIXED_SHARED_POP = 'B',
};

struct sim_mixed_command {
    enum sim_mixed_kind kind;
    uint32_t number;     /* of a PING, a name or an element */
    uint32_t database;   /* from 0; the argument of SELECT, or where a shared key must be */
    uint32_t generation; /* of the private keys */
    uint32_t epoch;      /* of the shared counter */
    uint64_t begin;      /* in the time of the history */
    bool is_queued;      /* sent between MULTI and EXEC */
    bool follows_write;  /* sent while a write of the connection was unanswered */
};

struct sim_mixed_element {
    enum sim_token push;
    bool is_found;
    uint32_t database;
    uint64_t begin; /* of the push */
};

/* What all of these clients share. */
struct sim_mixed_shared {
    struct sim_record *record;
    uint32_t epoch;
    uint32_t unknown_pops;
    uint32_t elements_count;
    struct sim_mixed_element elements[SIM_MIXED_ELEMENTS_MAX];
};

/* The state of a connection in Redis after the commands that were answered so far. */
struct sim_mixed_session {
    uint32_t database;
    uint32_t name; /* 0: none */
    bool is_in_multi;
    bool is_aborted;
    bool watches[SIM_MIXED_DATABASES]; /* the private counter */
    bool watches_shared;
    bool is_dirty;        /* the connection itself has changed a watched key, or WATCH failed */
    bool lacks_database;  /* an EXEC with SELECT got UNKNOWN */
    bool has_read_shared; /* since WATCH */
    uint64_t shared_value;
    uint32_t queued_count;
    struct sim_mixed_command queued[SIM_MIXED_GROUP_MAX];
};

struct sim_mixed {
    struct sim_line line;
    struct sim_mixed_shared *shared;
    uint64_t pace_ms; /* the longest time between deep pipelines */
    uint64_t deep_ms; /* when the next one is due */
    uint64_t next_ms;
    uint32_t sent;          /* commands so far; the tag of the next one */
    uint32_t answered;      /* or lost */
    uint32_t writes_end;    /* the value of sent after the last write */
    uint32_t sent_database; /* selected by the commands that were sent */
    struct sim_mixed_command commands[SIM_LINE_COMMANDS_MAX]; /* by tag, as a ring */
    uint64_t step_time; /* of the history, when the simulation last stopped for the clients */
    struct sim_mixed_session session;
    /* The private keys of the current generation: a counter and a list in each database. */
    uint32_t generation;
    uint32_t counters[SIM_MIXED_DATABASES];
    uint32_t lengths[SIM_MIXED_DATABASES];
};

void sim_mixed_init(struct sim_mixed *mixed, struct sim_mixed_shared *shared, uint32_t number);

/* Call at every step. When the client is due, it connects, sends a pipeline or disconnects. */
void sim_mixed_act(struct sim_mixed *mixed);

/* The hooks of the client's connection. */
void sim_mixed_on_reply(struct sim_line *line, uint32_t tag, struct slice reply);
void sim_mixed_on_lost(struct sim_line *line, uint32_t tag, bool was_taken);

/* At the end of a calm run: reads the shared queues from a node, and accounts for every element. */
void sim_mixed_check_end(struct sim_mixed_shared *shared, struct lab_node *node);

/* Ends the client. Its unanswered writes go into the history with an unknown outcome. */
void sim_mixed_close(struct sim_mixed *mixed);

#endif
