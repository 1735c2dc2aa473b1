/* numbering.h -- private: CLIENT SESSION, by which the writes of a connection have numbers.
 *
 * Each write takes the next one, whatever it is answered, so that client and node count alike. Who
 * does not know what became of writes says on any node from which number on it sends them again:
 * what was done is answered as it was then, the rest is done now (replica/apply/retries.h).
 */
#ifndef QUORUM_CLIENT_NUMBERING_H
#define QUORUM_CLIENT_NUMBERING_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/slice.h"

struct command;
struct session;

/* Zeroed memory: writes have no numbers. */
struct numbering {
    bool is_on;
    uint64_t next;       /* write's number */
    struct buf id;       /* of those who count */
    struct buf given;    /* what numbering_given returned last */
    uint64_t known_last; /* the highest number that was done when CLIENT SESSION ran; 0: none */
    uint64_t sent_count; /* writes since then that may have reached the log */
    bool has_applied;    /* one of those is known to have been applied */
    bool is_resuming;    /* the next write may have been sent on an earlier connection */
    bool has_failed;     /* CLIENT SESSION failed in a pipeline: writes are refused */
};

/* Writes have numbers from now on, the next one this; an empty id: none have. */
void numbering_begin(struct numbering *numbering, struct slice id, uint64_t next);
void numbering_end(struct numbering *numbering);

/* CLIENT SESSION has run, and its reply begins at that offset of the output. */
void numbering_follow(struct session *session, const struct slice *arguments,
                      uint32_t arguments_count, size_t reply_start);

/* It has run on all shards. last is the highest number that any has done. Each shard sees only some
 * of the numbers, so writes are marked as resumed only if may_lack_record. */
void numbering_note_shards(struct numbering *numbering, uint64_t last, bool may_lack_record);

/* CLIENT SESSION has failed. If its client has sent more commands already, their writes would run
 * without their numbers, possibly for the second time. So writes are refused until the next CLIENT
 * SESSION or RESET. */
void numbering_note_failure(struct session *session);

/* A write of the connection was applied. new_number is that of struct applied_command. */
void numbering_note_applied(struct numbering *numbering, uint64_t new_number);

/* A write of the connection was given up before it reached the log. */
void numbering_note_not_done(struct numbering *numbering);

/* Whether a command takes a number, as its words have it. */
bool numbering_counts(const struct session *session, const struct slice *words,
                      uint32_t words_count);

/* The number of the write that is sent now, as the log has it; without bytes: it has none. Borrowed
 * until the next call. */
struct slice numbering_given(struct session *session);

/* Why a write cannot have the number that it would have, or NULL. */
enum { NUMBERING_REFUSAL_BYTES = 256 };
const char *numbering_find_refusal(const struct session *session, const struct command *command,
                                   const struct slice *arguments, uint32_t arguments_count,
                                   char refusal[NUMBERING_REFUSAL_BYTES]);

/* Why MIGRATE cannot run now, or NULL. It takes a number, but has no stored reply. */
const char *numbering_find_migrate_refusal(const struct numbering *numbering);

#endif
