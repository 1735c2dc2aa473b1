/* questions.h -- private: a node asks a node of some shard about its state, outside the log.
 *
 * A question changes no replicated state, so its asker simply sends it again if no answer comes.
 * The node's own shard is asked like any other.
 *
 * Bytes of the mail (replica/shard/shard_mail.h): a u8 kind, the u64 ID of the question, and a body
 * that depends on the kind.
 */
#ifndef QUORUM_CLIENT_SHARD_QUESTIONS_H
#define QUORUM_CLIENT_SHARD_QUESTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/limits.h"
#include "base/list.h"
#include "client/session_wait.h"

struct executor;

/* Append only. */
enum question_kind {
    QUESTION_ANSWER,
    QUESTION_SURVEY,  /* survey.h */
    QUESTION_CHANGES, /* pubsub/change_batch.h */
    /* scripting/remote_scripts.h, from LEVEL_SCRIPT_REPORTS on. These get no QUESTION_ANSWER. */
    QUESTION_SCRIPT_REPORT,
    QUESTION_SCRIPT_KILL,
    /* Only for shards at LEVEL_GENERATIONS. */
    QUESTION_COPIES,      /* node_wait.c */
    QUESTION_DEBUG,       /* admin/node_debug_data.c */
    QUESTION_SCRIPT_TEXT, /* script_sharing.h */
    QUESTION_SCRIPT_NOTE, /* the same; it gets no answer, and older nodes ignore it */
    QUESTION_KINDS,
};

/* ---- Asking ---- */

/* Its owner sets the first four members, and zeroes the rest. It may not move while it is open. */
struct shard_question {
    uint32_t shard;
    uint32_t node;               /* a position in the shard's roster, modulo its size */
    void (*wake)(void *context); /* NULL, or called when the answer has come */
    void *context;
    uint64_t id; /* 0: it is not open */
    uint64_t sent_ms;
    struct buf answer;      /* without bytes: none has come */
    struct heap_node place; /* in questions.copies */
};

/* Opens a question, or sends an open one again. The first answer closes it. */
void question_send(struct executor *executor, struct shard_question *question,
                   enum question_kind kind, struct slice body);

/* Whether an open question has had no answer for this long, apart from the lag of a busy link. */
bool question_is_overdue(const struct executor *executor, const struct shard_question *question,
                         uint64_t wait_ms);

/* Closes the question, and frees its answer. It can then be sent again. */
void question_end(struct executor *executor, struct shard_question *question);

/* The questions of a command that waits, one for each shard. */
struct question_set {
    struct executor *executor;
    struct session *session; /* an answer wakes it, and so does the time to ask again */
    struct shard_question questions[LIMIT_SHARDS];
    uint32_t turns[LIMIT_SHARDS];  /* grows while a shard is silent, and selects another node */
    uint32_t counts[LIMIT_SHARDS]; /* for the owner's use */
};

/* Begins a wait with an empty set, unless the session already has that wait. Returns its set. */
struct question_set *questions_await(struct session *session, enum wait_kind kind,
                                     uint64_t until_ms);

/* Asks a shard, and asks again while it is silent. Returns its answer, or no bytes until that
 * comes. The answer stays until question_end. A shard below LEVEL_GENERATIONS never answers. */
struct slice questions_ask(struct question_set *set, uint32_t shard, enum question_kind kind,
                           struct slice body);

/* Drops a shard's answer, and has its next node asked. */
void questions_pass_on(struct question_set *set, uint32_t shard);

/* ---- Answering ---- */

/* A question that this node has yet to answer. */
struct asked {
    struct slice body;
    uint64_t came_ms;
    uint64_t round;    /* 0, or the read round that it waits for */
    uint64_t round_ms; /* 0, or when that was found to be done */
    uint64_t progress; /* 0 at first, and then for the use of the function that answers */
    struct wait_entry parked;
};

enum asked_outcome { ASKED_WAITS, ASKED_ANSWERED, ASKED_DROPPED };

/* Appends the answer, if it is ready. A question that waits is tried again in the next turns,
 * unless the function has parked it. */
typedef enum asked_outcome asked_function(struct executor *executor, struct asked *asked,
                                          struct buf *out);
asked_function node_debug_answer, node_wait_answer;

/* Whether a read round that began after the question has succeeded. Until then, this parks the
 * question. After a failed round, it stays false until a later round succeeds. */
bool asked_has_caught_up(struct executor *executor, struct asked *asked);

/* ---- A node's questions ---- */

struct questions {
    asked_function *const *functions; /* that answer, by kind; static */
    struct shard_question **open;     /* by the low bits of their IDs; NULL: that place is free */
    uint32_t open_count;
    uint32_t open_capacity;
    struct buf free_places; /* a u32 for each */
    uint32_t serial;
    struct list asked;
    uint32_t asked_count;
    struct list parked; /* received questions that are on a wait queue */
    uint32_t parked_count;
    /* The questions of long WAITs (node_wait.c), by shard, known copies, and index. */
    struct heap copies[LIMIT_SHARDS][LIMIT_MEMBERS];
    uint64_t served_ms;
    uint64_t due_ms;
};

void questions_init(struct questions *questions, uint64_t seed, asked_function *const *functions);
void questions_deinit(struct questions *questions);

/* At the end of a turn: takes answers, and gives those that are ready. While a command is paused,
 * the questions wait. */
void questions_turn(struct executor *executor);
uint64_t questions_due_ms(const struct executor *executor);

#endif
