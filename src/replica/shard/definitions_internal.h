/* definitions_internal.h -- what the files of definitions.h share. */
#ifndef QUORUM_REPLICA_SHARD_DEFINITIONS_INTERNAL_H
#define QUORUM_REPLICA_SHARD_DEFINITIONS_INTERNAL_H

#include "replica/shard/definitions.h"
#include "replica/shard/shards_internal.h"
#include "wire/shard/shard_definitions.h"

/* Rows of the keyspace's library. On shard 0: */
#define DEFINITIONS_ANSWER_ROWS 'a'                  /* "Da" and a request: version and reply */
#define DEFINITIONS_REQUESTS_ROW SLICE_LITERAL("Dq") /* how many have run, and the last ones */
#define DEFINITIONS_LAST_ROW SLICE_LITERAL("Dl")     /* the last command, to notice repetitions */
#define DEFINITIONS_REMOVAL_ROW SLICE_LITERAL("Dr")  /* the last version that may have removed */
#define DEFINITIONS_FLUSH_ROW SLICE_LITERAL("Df")    /* the version of the last SCRIPT FLUSH */
/* On the others: */
#define DEFINITIONS_LEVEL_ROW SLICE_LITERAL("Dv") /* definitions_level, above LEVEL_SHARDS */
#define DEFINITIONS_STAGED_ROWS 's'               /* "Ds" and a key: a row of an unfinished copy */

/* What one command changes must fit into a message. A longer script stays where it was loaded. */
enum { DEFINITIONS_COMMAND_BYTES_MAX = 64 * 1024 * 1024 };
#define DEFINITIONS_TOO_LARGE                                                                      \
    "ERR in a sharded cluster, a command that changes users or functions may have at most 64 MB"

bool definitions_is_too_large(const struct command_context *run);

#define DEFINITIONS_NO_PASSWORD                                                                    \
    "ERR shard 0 has requirepass, and this node has none. Set requirepass on every node of every " \
    "shard"

struct definition_request {
    struct list link;
    bool loads_script;
    bool may_have_run;
    bool is_signalled; /* the waiting clients know that it has an outcome */
    uint64_t until_ms;
    uint64_t due_ms;
    uint32_t attempts;
    struct buf command; /* as in a call, or as in a DEFINE message */
    struct open_call *call;
    uint64_t id; /* of its DEFINE messages; 0: it goes by a call */
    uint64_t ticket;
    struct buf user;
    struct buf reply; /* empty until the command has run */
    uint64_t index;   /* of shard 0's log; its state has the change from there on */
    uint64_t version; /* that all shards must reach; 0: it is not known yet */
    uint32_t lacking; /* a shard that has not confirmed the change; SHARD_NONE: all have */
};

/* What the leader of shard 0 has last sent to a shard. */
struct definitions_sent {
    uint64_t version;
    uint64_t from;
    uint64_t due_ms;
    uint32_t level;
    uint32_t attempts;
};

struct definitions {
    /* definitions_request.c */
    struct list requests;
    struct definition_request *offer;
    uint64_t offer_due_ms;
    uint32_t offers_failed;
    uint64_t load_failed_ms; /* when a SCRIPT LOAD last waited in vain; 0: none has */
    uint32_t load_lacking;   /* for this shard */
    /* definitions_run.c: the command of a DEFINE message that is being applied */
    bool is_forwarded;
    uint64_t forwarded_request;
    uint64_t forwarded_node;
    /* definitions_copy.c */
    struct definitions_sent sent[LIMIT_SHARDS];
    /* definitions_apply.c */
    bool has_new_default;
    /* definitions_evaluated.c */
    struct keyspace *evaluated; /* NULL: there are no scripts */
    uint64_t flush_index;       /* of the entry that has last emptied it */
};

/* ---- definitions_rows.c ---- */

enum definition_kind {
    DEFINITION_NONE,
    DEFINITION_USER,
    DEFINITION_FUNCTION, /* or a library */
    DEFINITION_OPTION,
    DEFINITION_SCRIPT,
    DEFINITION_INDEX, /* or an alias, or a list of either: command/search/catalog.h */
};
/* By the key of a row of the library. */
enum definition_kind definitions_kind_of(struct slice key);

/* A row's value, borrowed until the keyspace changes; empty: there is no such row. */
struct slice definitions_read(const struct replica *replica, struct slice key);
/* The u64 with which the value begins, or 0. */
uint64_t definitions_read_number(const struct replica *replica, struct slice key);
/* An empty value deletes the row. */
void definitions_write(struct replica *replica, struct slice key, struct slice value);

/* The rules in the value of a user's row, which may be empty. */
struct slice definitions_rules_of(struct slice value);

/* Whether SCRIPT LOAD, here or on shard 0, has brought the script with this digest. */
bool definitions_have_script(const struct replica *replica, const void *digest);

/* ---- definitions_run.c ---- */

/* The number of the next forwarded command. Shard 0 runs a command only while it remembers all
 * requests since the command's ticket, so it notices every duplicate. */
uint64_t definitions_next_ticket(const struct replica *replica);

/* Sets the version and the reply of an answer, if its request has run. */
void definitions_find_answer(const struct replica *replica, struct definition_answer *answer);

/* Whether shard 0 refuses this user's changes from a node without requirepass. */
bool definitions_need_password(const struct replica *replica, struct slice user);

/* Adds a call to this node's writes. */
void definitions_propose(struct replica *replica, const struct definition_call *call);

/* ---- The rest of definitions_*.c ---- */

void definitions_request_turn(struct replica *replica);
void definitions_note_reply(struct definition_request *request, struct slice reply, uint64_t index);
/* The first shard from this number on that has not reported the version, or SHARD_NONE. */
uint32_t definitions_find_lacking(const struct replica *replica, uint64_t version, uint32_t from);
void definitions_send_message(struct replica *replica, struct definition_request *request);
void definitions_forget_evaluated(struct definitions *definitions, uint64_t index);
void definitions_copy_turn(struct replica *replica);

#endif
