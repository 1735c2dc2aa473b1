/* search_memo.h -- the replies to the searches of one script or transaction on several shards.
 *
 * A search needs all shards, but no locks. So the origin sends it by itself, notes its reply here,
 * and then tries the script or transaction again. Every try takes the replies in the same order.
 */
#ifndef QUORUM_REPLICA_LEND_SEARCH_MEMO_H
#define QUORUM_REPLICA_LEND_SEARCH_MEMO_H

#include "base/buf.h"
#include "base/bytes.h"
#include "command/command.h"

/* One search. A list of them has a u8 and a slice for each. */
struct search_question {
    enum reply_protocol protocol;
    struct slice command; /* as batch_put_command writes it */
};

void search_question_put(struct buf *list, const struct search_question *question);
/* False at the end of the list. */
MUST_CHECK bool search_question_next(struct bytes_reader *list, struct search_question *out);

/* Zeroed memory is empty. */
struct search_memo {
    struct buf answered; /* each question is followed by a slice with its reply */
    size_t next;         /* in answered */
    size_t scripts_at;   /* in answered: after the transaction's own searches */
    struct buf wanted;   /* the questions that search_memo_reply could not answer */
};

/* Frees the memory, and leaves it empty. */
void search_memo_clear(struct search_memo *memo);

/* A try begins at this offset of answered. */
void search_memo_rewind(struct search_memo *memo, size_t at);

/* Appends the next reply to that of the context, if it belongs to this command. Otherwise this
 * forgets the remaining replies, adds the command to wanted, and returns false. */
MUST_CHECK bool search_memo_reply(struct search_memo *memo, const struct command_context *run);

void search_memo_add(struct search_memo *memo, const struct search_question *question,
                     struct slice reply);

#endif
