/* lend_stage.c -- sends large effects to their shards in pieces, before the commit.
 *
 * A decision is copied several times on its way into the home's log, and again to each shard. So
 * each piece of large effects becomes a hidden value of its shard's lock, and the effects only name
 * those values. Like any hidden value, they go with the lock if the transaction does not commit.
 */
#include "command/transfer/transfer.h"
#include "kv/keyspace/keyspace.h"
#include "kv/value.h"
#include "replica/lend/lend_internal.h"

enum { PIECE_BYTES = LEND_UNSTAGED_BYTES_MAX };

bool lend_may_stage(const struct lend_scratch *scratch)
{
    for (uint32_t i = 0; i < scratch->lenders_count; i++) {
        if (!scratch->lenders[i]->is_exact) {
            return false;
        }
    }
    return true;
}

void lend_begin_staging(struct lend_scratch *scratch)
{
    if (scratch->memory.sent <= LEND_UNSTAGED_BYTES_MAX || !lend_may_stage(scratch)) {
        return;
    }
    for (uint32_t i = 0; i < scratch->lenders_count; i++) {
        struct lender *lender = scratch->lenders[i];
        lender->is_staging = buf_size(&lender->changes) + buf_size(&lender->events) >
                             LEND_UNSTAGED_BYTES_MAX / scratch->lenders_count;
        scratch->wants_round |= lender->is_staging;
    }
}

/* The size of the first changes or events that make a piece. A change is two slices, and an event
 * has two numbers before them. */
static size_t find_piece_size(struct slice bytes, bool are_events)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    while (bytes_left(&reader) > 0 && bytes.size - bytes_left(&reader) < PIECE_BYTES) {
        if (are_events) {
            (void)bytes_get_varint(&reader);
            (void)bytes_get_varint(&reader);
        }
        (void)bytes_get_slice(&reader);
        (void)bytes_get_slice(&reader);
    }
    return bytes.size - bytes_left(&reader);
}

static void put_hidden(struct lender *lender, struct slice piece, struct buf *out)
{
    const struct value value = value_of_bytes(piece);
    struct buf head = {0};
    struct buf record = {0};
    bytes_put_varint(&head, lender->hidden_count++);
    transfer_put_key(&record, 0, slice_of(NULL, 0), &value, KEYSPACE_NEVER);
    lend_put_action(out, &(struct action){ACTION_HIDE, buf_slice(&head), buf_slice(&record)});
    lend_put_action(&lender->staged, &(struct action){ACTION_STAGED, buf_slice(&head), {0}});
    buf_deinit(&head);
    buf_deinit(&record);
}

void lend_put_stage(struct lender *lender, struct buf *out)
{
    const bool are_events = buf_size(&lender->changes) == 0;
    struct buf *source = are_events ? &lender->events : &lender->changes;
    const struct slice piece =
        slice_of(buf_slice(source).bytes, find_piece_size(buf_slice(source), are_events));
    struct buf action = {0};
    if (!are_events) {
        lend_put_action(&action, &(struct action){.kind = ACTION_CHANGES, .body = piece});
    }
    put_hidden(lender, are_events ? piece : buf_slice(&action), out);
    buf_deinit(&action);
    buf_consume(source, piece.size);
    if (buf_size(source) == 0) {
        buf_deinit(source);
    }
    if (buf_size(&lender->changes) + buf_size(&lender->events) == 0) {
        buf_deinit(&lender->events);
        lender->events = lender->staged;
        lender->is_staging = false;
        buf_init(&lender->staged);
    }
}
