/* run_merge.c -- makes the reply to a command from the replies to its pieces. */
#include "client/forward/forward_internal.h"

#include "base/min_max.h"
#include "base/number.h"
#include "command/admin/retry_store.h"
#include "command/scan_options.h"
#include "kv/keyspace/dict.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/shard/shard_identity.h"
#include "wire/reply_reader.h"

struct pieces {
    struct slice *replies;
    size_t count;
};

static void add_up(const struct pieces *pieces, struct reply *reply)
{
    int64_t sum = 0;
    for (size_t i = 0; i < pieces->count; i++) {
        sum += reply_take(&pieces->replies[i]).integer;
    }
    reply_integer(reply, sum);
}

static void concatenate(const struct pieces *pieces, bool may_be_null, struct reply *reply)
{
    uint64_t count = 0;
    bool is_map = false;
    for (size_t i = 0; i < pieces->count; i++) {
        struct reply_element head = reply_take(&pieces->replies[i]);
        count += head.kind == REPLY_KIND_NULL ? 0 : head.count;
        is_map |= head.kind == REPLY_KIND_MAP;
    }
    if (count == 0 && may_be_null) {
        reply_null_array(reply);
    } else if (is_map) {
        reply_map(reply, count / 2);
    } else {
        reply_array(reply, count);
    }
    for (size_t i = 0; i < pieces->count; i++) {
        buf_append_slice(reply->out, pieces->replies[i]);
    }
}

/* Each shard has answered with a key, and then with its number of keys. A user who may not ask for
 * that number gives each shard the same weight. */
static void pick(struct prng *prng, const struct pieces *pieces, struct reply *reply)
{
    struct slice chosen = pieces->replies[0];
    uint64_t count = 0;
    for (size_t i = 0; i < pieces->count; i += 2) {
        const struct reply_element size = reply_take(&pieces->replies[i + 1]);
        uint64_t keys = size.kind == REPLY_KIND_INTEGER ? max_u64((uint64_t)size.integer, 1) : 1;
        if (!reply_is_null(pieces->replies[i]) && prng_below(prng, count += keys) < keys) {
            chosen = pieces->replies[i];
        }
    }
    buf_append_slice(reply->out, chosen);
}

/* All shards hash keys alike, so a cursor is a place in one order of all keys. The reply has the
 * keys from the client's cursor up to the least advanced one. */
static void merge_scans(const struct keyspace *keyspace, const struct pieces *pieces, uint64_t from,
                        struct reply *reply)
{
    uint64_t next = 0;
    for (size_t i = 0; i < pieces->count; i++) {
        uint64_t cursor = 0;
        (void)reply_take(&pieces->replies[i]);
        if (number_parse_uint64(reply_take(&pieces->replies[i]).text, &cursor) && cursor != 0 &&
            (next == 0 || dict_scan_place(cursor) < dict_scan_place(next))) {
            next = cursor;
        }
    }
    size_t begin = reply_deferred_begin(reply);
    uint64_t count = 0;
    for (size_t i = 0; i < pieces->count; i++) {
        for (uint64_t left = reply_take(&pieces->replies[i]).count; left > 0; left--) {
            struct slice key = reply_take(&pieces->replies[i]).text;
            if (!keyspace_scan_is_past(keyspace, from, key) &&
                (next == 0 || keyspace_scan_is_past(keyspace, next, key))) {
                reply_bulk(reply, key);
                count++;
            }
        }
    }
    reply_deferred_array(reply, begin, count);
    scan_put_cursor_before(reply, begin, next);
}

/* Each shard has answered the command as it was sent, and then without its number. FORGOTTEN from
 * one of them means only that it may have dropped its part of the session. */
static void merge_sessions(struct run *run, const struct pieces *pieces, uint64_t number,
                           struct reply *reply)
{
    uint64_t next = 0;
    /* From level 5 on, a shard itself knows at each write whether it has dropped any record. */
    run->may_lack_session = shard_identity_all_at_level_5(run->replica);
    for (size_t i = 0; i < pieces->count; i += 2) {
        run->may_lack_session |= reply_is_error(pieces->replies[i], "FORGOTTEN");
        next = max_u64(next, (uint64_t)reply_take(&pieces->replies[i + 1]).integer);
    }
    run->session_last = minus_u64(next, 1);
    if (next == 1 && number > 1) {
        reply_error(reply, RETRY_ERROR_UNKNOWN_SESSION);
    } else {
        reply_integer(reply, (int64_t)(number == 0 || next == 0 ? next : number));
    }
}

static void merge(struct run *run, const struct step *step, const struct pieces *pieces,
                  struct reply *reply)
{
    switch (step->merge) {
    case MERGE_UNDECLARED:
    case MERGE_LOCAL:
    case MERGE_FIRST:
        buf_append_slice(reply->out, pieces->replies[0]);
        return;
    case MERGE_SUM:
        add_up(pieces, reply);
        return;
    case MERGE_ARRAYS:
    case MERGE_STREAMS:
        concatenate(pieces, step->merge == MERGE_STREAMS, reply);
        return;
    case MERGE_RANDOM:
        pick(&run->session->executor->prng, pieces, reply);
        return;
    case MERGE_SCAN:
        merge_scans(replica_keyspace(run->replica), pieces, step->number, reply);
        return;
    case MERGE_SESSION:
        merge_sessions(run, pieces, step->number, reply);
        return;
    }
}

bool run_merge(struct run *run, const struct step *step, struct reply *reply)
{
    const uint8_t *tape = run->tape.bytes + step->tape_at;
    if (step->merge == MERGE_LOCAL) {
        buf_append(reply->out, tape, step->tape_size);
        return true;
    }
    struct pieces pieces = {run_words(run, step->tape_size), 0};
    struct slice error = slice_of(NULL, 0);
    bool is_whole = true;
    for (size_t i = 0; i < step->tape_size; i++) {
        if (run->shares[tape[i]]->has_left) {
            continue;
        }
        struct slice piece = reply_take_whole(&run->shares[tape[i]]->replies);
        pieces.replies[pieces.count++] = piece;
        is_whole &= piece.size > 0;
        bool may_fail = step->merge == MERGE_RANDOM
                            ? i % 2 == 1
                            : step->merge == MERGE_SESSION && reply_is_error(piece, "FORGOTTEN");
        if (error.size == 0 && reply_is_error(piece, "") && !may_fail) {
            error = piece;
        }
    }
    if (is_whole && error.size > 0) {
        buf_append_slice(reply->out, error);
    } else if (is_whole) {
        merge(run, step, &pieces, reply);
    }
    return is_whole;
}
