/* across_merge.c -- makes the reply to a command from the replies to its pieces. */
#include "command/across/across.h"

#include "base/min_max.h"
#include "base/number.h"
#include "command/scan_options.h"
#include "command/stream/stream_quota.h"
#include "kv/keyspace/dict.h"
#include "kv/keyspace/keyspace_slots.h"
#include "wire/reply_reader.h"

static void add_up(const struct across_pieces *pieces, struct reply *reply)
{
    int64_t sum = 0;
    for (size_t i = 0; i < pieces->count; i++) {
        sum += reply_take(&pieces->replies[i]).integer;
    }
    reply_integer(reply, sum);
}

static void concatenate(const struct across_pieces *pieces, bool may_be_null, struct reply *reply)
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

/* Each piece of XREAD had the whole quota, so together they have at least the entries that fit. */
static void concatenate_within_quota(const struct across_pieces *pieces, struct reply *reply)
{
    struct stream_quota quota = {true, pieces->quota >> 32, pieces->quota & UINT32_MAX};
    const size_t begin = reply_deferred_begin(reply);
    uint64_t count = 0;
    bool is_map = false;
    for (size_t i = 0; i < pieces->count; i++) {
        count += stream_quota_take_reply(&quota, pieces->replies[i], reply->out);
        is_map |= reply_take(&pieces->replies[i]).kind == REPLY_KIND_MAP;
    }
    if (count == 0) {
        reply_null_array(reply);
    } else {
        (is_map ? reply_deferred_map : reply_deferred_array)(reply, begin, count);
    }
}

/* A user who may not ask for the number of keys gives each shard the same weight. */
static void pick(const struct across_pieces *pieces, struct reply *reply)
{
    struct slice chosen = pieces->replies[0];
    uint64_t count = 0;
    for (size_t i = 0; i < pieces->count; i += 2) {
        const struct reply_element size = reply_take(&pieces->replies[i + 1]);
        uint64_t keys = size.kind == REPLY_KIND_INTEGER ? max_u64((uint64_t)size.integer, 1) : 1;
        if (!reply_is_null(pieces->replies[i]) && prng_below(pieces->prng, count += keys) < keys) {
            chosen = pieces->replies[i];
        }
    }
    buf_append_slice(reply->out, chosen);
}

/* All shards hash keys alike, so a cursor is a place in one order of all keys. The reply has the
 * keys from the client's cursor up to the least advanced one. */
static void merge_scans(const struct across_pieces *pieces, struct reply *reply)
{
    const struct keyspace *keyspace = pieces->keyspace;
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
            if (!keyspace_scan_is_past(keyspace, pieces->cursor, key) &&
                (next == 0 || keyspace_scan_is_past(keyspace, next, key))) {
                reply_bulk(reply, key);
                count++;
            }
        }
    }
    reply_deferred_array(reply, begin, count);
    scan_put_cursor_before(reply, begin, next);
}

void across_merge(const struct across_pieces *pieces, struct reply *reply)
{
    for (size_t i = 0; i < pieces->count; i += pieces->merge == MERGE_RANDOM ? 2 : 1) {
        if (reply_is_error(pieces->replies[i], "")) {
            buf_append_slice(reply->out, pieces->replies[i]);
            return;
        }
    }
    switch (pieces->merge) {
    case MERGE_UNDECLARED:
    case MERGE_LOCAL:
    case MERGE_SESSION:
    case MERGE_SEARCH:
    case MERGE_LABELS:
    case MERGE_FIRST:
        buf_append_slice(reply->out, pieces->replies[0]);
        return;
    case MERGE_SUM:
        add_up(pieces, reply);
        return;
    case MERGE_ARRAYS:
        concatenate(pieces, false, reply);
        return;
    case MERGE_STREAMS:
        if (pieces->quota != 0) {
            concatenate_within_quota(pieces, reply);
        } else {
            concatenate(pieces, true, reply);
        }
        return;
    case MERGE_RANDOM:
        pick(pieces, reply);
        return;
    case MERGE_SCAN:
        merge_scans(pieces, reply);
        return;
    }
}
