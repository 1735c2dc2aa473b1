/* run_merge.c -- makes the reply to a command from the replies to its pieces. */
#include "client/forward/forward_internal.h"

#include "base/min_max.h"
#include "command/across/across.h"
#include "command/admin/retry_store.h"
#include "command/series/label_merge.h"
#include "replica/shard/shard_identity.h"
#include "wire/reply_reader.h"

/* Each shard has answered the command as it was sent, and then without its number. FORGOTTEN from
 * one of them means only that it may have dropped its part of the session. */
static void merge_sessions(struct run *run, const struct across_pieces *pieces, uint64_t number,
                           struct reply *reply)
{
    uint64_t next = 0;
    for (size_t i = 0; i < pieces->count; i++) {
        if (reply_is_error(pieces->replies[i], "") &&
            !reply_is_error(pieces->replies[i], "FORGOTTEN")) {
            buf_append_slice(reply->out, pieces->replies[i]);
            return;
        }
    }
    /* From level 5 on, a shard itself knows at each write whether it has dropped any record. */
    run->session->forwarding->may_lack_session = shard_identity_all_at_level_5(run->replica);
    for (size_t i = 0; i < pieces->count; i += 2) {
        run->session->forwarding->may_lack_session |=
            reply_is_error(pieces->replies[i], "FORGOTTEN");
        next = max_u64(next, (uint64_t)reply_take(&pieces->replies[i + 1]).integer);
    }
    run->session->forwarding->session_last = minus_u64(next, 1);
    if (next == 1 && number > 1) {
        reply_error(reply, RETRY_ERROR_UNKNOWN_SESSION);
    } else {
        reply_integer(reply, (int64_t)(number == 0 || next == 0 ? next : number));
    }
}

static struct slice take_piece(struct run *run, struct share *share)
{
    const struct slice piece = reply_take_whole(&share->replies);
    run->lacking = piece.size == 0 && run->lacking == NULL ? share : run->lacking;
    return piece;
}

static bool open_exec(struct run *run, const struct step *step, struct reply *reply)
{
    bool is_whole = true;
    for (size_t i = 0; i < step->tape_size; i++) {
        struct share *share = run->shares[run->tape.bytes[step->tape_at + i]];
        if (share->replies.size == 0 || reply_take(&share->replies).kind != REPLY_KIND_ARRAY) {
            share->replies = slice_of(NULL, 0);
            (void)take_piece(run, share);
            is_whole = false;
        }
    }
    if (is_whole) {
        reply_array(reply, step->number);
    }
    return is_whole;
}

bool run_merge(struct run *run, const struct step *step, struct reply *reply)
{
    const uint8_t *tape = run->tape.bytes + step->tape_at;
    if (step->merge == MERGE_LOCAL) {
        buf_append(reply->out, tape, step->tape_size);
        return true;
    }
    if (step->opens_exec) {
        return open_exec(run, step, reply);
    }
    if (step->merge == MERGE_FIRST && step->tape_size == 1 && !run->claims_all) {
        const struct slice piece = take_piece(run, run->shares[tape[0]]);
        buf_append_slice(reply->out, piece);
        return piece.size > 0;
    }
    struct across_pieces pieces = {.merge = step->merge,
                                   .replies = run_words(run, step->tape_size),
                                   .prng = &run->session->executor->prng,
                                   .cursor = step->number,
                                   .keyspace = replica_keyspace(run->replica),
                                   .quota = step->number};
    bool is_whole = true;
    for (size_t i = 0; i < step->tape_size; i++) {
        if (!run->shares[tape[i]]->has_left) {
            struct slice piece = take_piece(run, run->shares[tape[i]]);
            pieces.replies[pieces.count++] = piece;
            is_whole &= piece.size > 0;
        }
    }
    if (is_whole && step->merge == MERGE_SESSION) {
        merge_sessions(run, &pieces, step->number, reply);
    } else if (is_whole && step->merge == MERGE_LABELS) { /* it is alone in its run */
        run->label_merge = label_merge_create(pieces.replies, pieces.count);
    } else if (is_whole) {
        across_merge(&pieces, reply);
    }
    return is_whole;
}
