/* t_stream_pending.c -- entries that were delivered and not acknowledged: XPENDING shows them,
 * XCLAIM and XAUTOCLAIM give them to another consumer.
 */
#include "base/mem.h"
#include "command/command_events.h"
#include "command/command_handlers.h"
#include "command/meter.h"
#include "command/stream/stream_support.h"

/* The price of finding a pending entry. */
enum { PENDING_STEPS = 15 };

/* ---- XPENDING ---- */

/* How many are pending, from which to which, and for whom. */
static void reply_summary(struct command_context *context, const struct stream_group *group)
{
    struct stream_pending first;
    struct stream_pending last;
    reply_array(context->reply, 4);
    reply_integer(context->reply, (int64_t)stream_group_pending_count(group));
    if (!stream_pending_from(group, STREAM_ID_MIN, &first) || !stream_pending_last(group, &last)) {
        reply_null(context->reply);
        reply_null(context->reply);
        reply_null_array(context->reply);
        return;
    }
    command_reply_stream_id(context->reply, first.id);
    command_reply_stream_id(context->reply, last.id);
    size_t begin = reply_deferred_begin(context->reply);
    uint64_t count = 0;
    command_charge(context, stream_consumers_count(group));
    for (uint32_t i = 0; i < stream_consumers_count(group); i++) {
        const struct stream_consumer *consumer = stream_consumer_at(group, i);
        uint64_t pending = stream_consumer_pending_count(consumer);
        if (pending > 0) {
            reply_array(context->reply, 2);
            reply_bulk(context->reply, stream_consumer_name(consumer));
            reply_bulk_integer(context->reply, (int64_t)pending);
            count++;
        }
    }
    reply_deferred_array(context->reply, begin, count);
}

struct pending_range {
    int64_t idle_ms_min;
    struct stream_id first;
    struct stream_id last;
    int64_t count;
    uint32_t consumer; /* argument; 0: of all */
};

/* Reads [IDLE ms] start end count [consumer]. */
static bool read_range(struct command_context *context, struct pending_range *out)
{
    uint32_t at = 3;
    *out = (struct pending_range){.idle_ms_min = 0};
    if (context->arguments_count < 6 || context->arguments_count > 9) {
        command_refuse_syntax(context);
        return false;
    }
    if (slice_is_word(context->arguments[at], "idle")) {
        if (!command_read_int64(context, at + 1, &out->idle_ms_min)) {
            return false;
        }
        if (context->arguments_count < 8) {
            command_refuse_syntax(context);
            return false;
        }
        at += 2;
    }
    if (!command_read_int64(context, at + 2, &out->count) ||
        !command_read_range_start(context, at, &out->first) ||
        !command_read_range_end(context, at + 1, &out->last)) {
        return false;
    }
    out->consumer = at + 3 < context->arguments_count ? at + 3 : 0;
    return true;
}

static void reply_pending(struct command_context *context, const struct stream_group *group,
                          const struct pending_range *range)
{
    const struct stream_consumer *consumer =
        range->consumer == 0 ? NULL
                             : stream_consumer_find(group, context->arguments[range->consumer]);
    size_t begin = reply_deferred_begin(context->reply);
    int64_t count = 0;
    struct stream_id at = range->first;
    struct stream_pending pending;
    bool is_any = range->consumer == 0 || consumer != NULL;
    while (is_any && count < range->count && command_spend(context, PENDING_STEPS) &&
           (consumer == NULL ? stream_pending_from(group, at, &pending)
                             : stream_consumer_pending_from(consumer, at, &pending)) &&
           stream_id_compare(pending.id, range->last) <= 0) {
        int64_t idle_ms = command_idle_ms(&pending, context->estimate_ms);
        if (idle_ms >= range->idle_ms_min) {
            reply_array(context->reply, 4);
            command_reply_stream_id(context->reply, pending.id);
            reply_bulk(context->reply, command_pending_owner(&pending));
            reply_integer(context->reply, pending.consumer == NULL ? -1
                                          : idle_ms < 0            ? 0
                                                                   : idle_ms);
            reply_integer(context->reply, (int64_t)pending.deliveries);
            count++;
        }
        at = pending.id;
        is_any = stream_id_step_up(&at);
    }
    reply_deferred_array(context->reply, begin, (uint64_t)count);
}

void handle_xpending(struct command_context *context)
{
    struct pending_range range;
    const struct stream *stream = NULL;
    struct stream_group *group = NULL;
    bool is_summary = context->arguments_count == 3;
    if ((!is_summary && !read_range(context, &range)) ||
        !command_find_stream_group(context, 1, &stream, &group)) {
        return;
    }
    if (is_summary) {
        reply_summary(context, group);
    } else {
        reply_pending(context, group, &range);
    }
}

/* ---- Claiming ---- */

struct claim {
    struct stream *stream; /* being changed */
    struct stream_group *group;
    int64_t idle_ms_min;
    int64_t delivered_ms; /* what the entries are noted with */
    int64_t deliveries;   /* the same; -1: one more */
    bool is_forced;       /* entries that are not pending, too */
    bool is_bare;         /* JUSTID */
    struct stream_id last_id;
    uint32_t ids_end; /* XCLAIM: the argument behind the last ID */
    int64_t count;    /* XAUTOCLAIM */
};

/* As command_read_int64, with an error of its own. */
static bool read_number(struct command_context *context, uint32_t argument, const char *error,
                        int64_t *out)
{
    if (!number_parse_int64(context->arguments[argument], out)) {
        reply_error_format(context->reply, "ERR Invalid %s argument for %s", error,
                           context->command->id == COMMAND_XCLAIM ? "XCLAIM" : "XAUTOCLAIM");
        return false;
    }
    return true;
}

/* Gives a pending entry, which is there, to the consumer of the command, and replies with it. */
static void take(struct command_context *context, const struct claim *claim,
                 struct stream_pending *pending, struct stream_entry *entry)
{
    pending->consumer =
        command_take_consumer(context, context->arguments[1], claim->group, context->arguments[3]);
    pending->delivered_ms = claim->delivered_ms;
    if (claim->deliveries >= 0) {
        pending->deliveries = (uint64_t)claim->deliveries;
    } else if (!claim->is_bare) {
        command_count_delivery(context, pending);
    }
    command_deliver(context, pending);
    if (claim->is_bare) {
        command_reply_stream_id(context->reply, pending->id);
    } else {
        command_reply_stream_entry(context->reply, entry);
    }
}

/* ---- XCLAIM ---- */

static bool read_claim_option(struct command_context *context, uint32_t *at, struct claim *claim)
{
    struct slice word = context->arguments[*at];
    bool has_value = *at + 1 < context->arguments_count;
    if (slice_is_word(word, "force")) {
        claim->is_forced = true;
        return true;
    }
    if (slice_is_word(word, "justid")) {
        claim->is_bare = true;
        return true;
    }
    if (has_value && slice_is_word(word, "idle")) {
        int64_t idle_ms = 0;
        bool is_good = read_number(context, ++*at, "IDLE option", &idle_ms);
        claim->delivered_ms = (int64_t)((uint64_t)context->now_ms - (uint64_t)idle_ms);
        return is_good;
    }
    if (has_value && slice_is_word(word, "time")) {
        int64_t time_ms = 0;
        bool is_good = read_number(context, ++*at, "TIME option", &time_ms);
        claim->delivered_ms =
            (int64_t)((uint64_t)time_ms + (uint64_t)keyspace_epoch(context->keyspace));
        return is_good;
    }
    if (has_value && slice_is_word(word, "retrycount")) {
        return read_number(context, ++*at, "RETRYCOUNT option", &claim->deliveries);
    }
    if (has_value && slice_is_word(word, "lastid")) {
        return command_read_stream_id(context, ++*at, &claim->last_id);
    }
    reply_error_format(context->reply, "ERR Unrecognized XCLAIM option '%.*s'", (int)word.size,
                       (const char *)word.bytes);
    return false;
}

static bool read_claim(struct command_context *context, struct claim *claim)
{
    struct stream_id id;
    *claim = (struct claim){.delivered_ms = context->now_ms, .deliveries = -1, .ids_end = 5};
    if (!read_number(context, 4, "min-idle-time", &claim->idle_ms_min)) {
        return false;
    }
    while (claim->ids_end < context->arguments_count &&
           command_parse_stream_id(context->arguments[claim->ids_end], 0, NULL, &id)) {
        claim->ids_end++;
    }
    for (uint32_t i = claim->ids_end; i < context->arguments_count; i++) {
        if (!read_claim_option(context, &i, claim)) {
            return false;
        }
    }
    /* A time that cannot be is now. */
    if (claim->delivered_ms < 0 || claim->delivered_ms > context->now_ms) {
        claim->delivered_ms = context->now_ms;
    }
    return true;
}

/* Returns whether it was taken. What was deleted is not pending any more. */
static bool claim_one(struct command_context *context, const struct claim *claim,
                      struct stream_id id)
{
    struct stream_pending pending = {.id = id, .deliveries = 1};
    struct stream_entry entry;
    bool is_pending = stream_pending_find(claim->group, id, &pending);
    if (!stream_find(claim->stream, id, &entry)) {
        (void)stream_pending_remove(claim->group, id);
        return false;
    }
    if (!is_pending && !claim->is_forced) {
        return false;
    }
    if (is_pending && claim->idle_ms_min > 0 &&
        command_idle_ms(&pending, context->now_ms) < claim->idle_ms_min) {
        return false;
    }
    take(context, claim, &pending, &entry);
    return true;
}

/* Begins the change in which entries are claimed. */
static void begin_claim(struct command_context *context, struct claim *claim,
                        struct keyspace_change *change)
{
    command_note_attempt(context, 1, context->arguments[2], context->arguments[3]);
    claim->stream = command_change_groups(context, 1, change);
    claim->group = stream_group_find(claim->stream, context->arguments[2]);
}

void handle_xclaim(struct command_context *context)
{
    struct claim claim;
    const struct stream *found = NULL;
    struct stream_group *group = NULL;
    if (!command_find_stream_group(context, 1, &found, &group) || !read_claim(context, &claim)) {
        return;
    }
    struct keyspace_change change;
    begin_claim(context, &claim, &change);
    if (stream_id_compare(claim.last_id, stream_group_last_id(claim.group)) > 0) {
        stream_group_set_last_id(claim.group, claim.last_id,
                                 stream_group_entries_read(claim.group));
    }
    size_t begin = reply_deferred_begin(context->reply);
    uint64_t taken = 0;
    struct stream_id id;
    for (uint32_t i = 5; i < claim.ids_end; i++) {
        taken += command_parse_stream_id(context->arguments[i], 0, NULL, &id) &&
                 claim_one(context, &claim, id);
    }
    reply_deferred_array(context->reply, begin, taken);
    (void)keyspace_change_end(&change);
}

/* ---- XAUTOCLAIM ---- */

enum {
    AUTOCLAIM_COUNT_DEFAULT = 100,
    /* Pending entries looked at for each that is wanted. */
    AUTOCLAIM_LOOKS_PER_ENTRY = 10,
};
/* Redis holds the IDs of deleted entries, 16 bytes each, and the looks in a long. */
#define AUTOCLAIM_COUNT_MAX (INT64_MAX / 16)
/* No process has room for so many IDs; for fewer it depends on the machine. */
#define AUTOCLAIM_COUNT_HELD_MAX ((INT64_C(1) << 47) / 16)

static bool read_autoclaim(struct command_context *context, struct claim *claim,
                           struct stream_id *start)
{
    *claim = (struct claim){
        .delivered_ms = context->now_ms, .deliveries = -1, .count = AUTOCLAIM_COUNT_DEFAULT};
    if (!read_number(context, 4, "min-idle-time", &claim->idle_ms_min) ||
        !command_read_range_start(context, 5, start)) {
        return false;
    }
    for (uint32_t i = 6; i < context->arguments_count; i++) {
        struct slice word = context->arguments[i];
        if (i + 1 < context->arguments_count && slice_is_word(word, "count")) {
            if (!number_parse_int64(context->arguments[++i], &claim->count) || claim->count < 1 ||
                claim->count > AUTOCLAIM_COUNT_MAX) {
                reply_error(context->reply, "ERR COUNT must be > 0");
                return false;
            }
        } else if (slice_is_word(word, "justid")) {
            claim->is_bare = true;
        } else {
            command_refuse_syntax(context);
            return false;
        }
    }
    return true;
}

/* Walks over the pending entries of a group from *at on, which becomes where to go on. Replies with
 * what was taken; appends the IDs of those that were deleted to deleted, and returns their number.
 */
static uint64_t claim_from(struct command_context *context, const struct claim *claim,
                           struct stream_id *at, struct reply *deleted)
{
    int64_t left = claim->count;
    int64_t looks = claim->count > INT64_MAX / AUTOCLAIM_LOOKS_PER_ENTRY
                        ? INT64_MAX
                        : claim->count * AUTOCLAIM_LOOKS_PER_ENTRY;
    uint64_t taken = 0;
    uint64_t gone = 0;
    struct stream_pending pending;
    size_t begin = reply_deferred_begin(context->reply);
    bool is_more = true;
    while (is_more && left > 0 && looks-- > 0 && stream_pending_from(claim->group, *at, &pending)) {
        struct stream_entry entry;
        command_charge(context, STREAM_FIND_STEPS);
        *at = pending.id;
        is_more = stream_id_step_up(at);
        if (!stream_find(claim->stream, pending.id, &entry)) {
            (void)stream_pending_remove(claim->group, pending.id);
            command_reply_stream_id(deleted, pending.id);
            gone++;
            left--;
        } else if (command_idle_ms(&pending, context->now_ms) >= claim->idle_ms_min) {
            take(context, claim, &pending, &entry);
            taken++;
            left--;
        }
    }
    reply_deferred_array(context->reply, begin, taken);
    is_more = is_more && stream_pending_from(claim->group, *at, &pending);
    *at = is_more ? pending.id : STREAM_ID_MIN;
    return gone;
}

void handle_xautoclaim(struct command_context *context)
{
    struct claim claim;
    const struct stream *found = NULL;
    struct stream_group *group = NULL;
    struct stream_id at;
    if (!read_autoclaim(context, &claim, &at) ||
        !command_find_stream_group(context, 1, &found, &group)) {
        return;
    }
    if (claim.count > AUTOCLAIM_COUNT_HELD_MAX) {
        reply_error(context->reply, "ERR Insufficient memory, failed allocating transient memory, "
                                    "COUNT too high.");
        return;
    }
    struct buf ids = {0};
    struct buf entries = {0};
    struct reply deleted = {.out = &ids, .protocol = context->reply->protocol};
    struct keyspace_change change;
    begin_claim(context, &claim, &change);
    /* The place to go on comes first in the reply and is known last. */
    struct reply *reply = context->reply;
    struct buf *out = reply->out;
    struct reply claimed = *reply; /* Others use the client's reply while this waits for a load. */
    claimed.out = &entries;
    context->reply = &claimed;
    uint64_t gone = claim_from(context, &claim, &at, &deleted);
    claimed.out = out;
    *reply = claimed;
    context->reply = reply;
    (void)keyspace_change_end(&change);
    reply_array(context->reply, 3);
    command_reply_stream_id(context->reply, at);
    buf_append_slice(out, buf_slice(&entries));
    reply_array(context->reply, gone);
    buf_append_slice(out, buf_slice(&ids));
    buf_deinit(&entries);
    buf_deinit(&ids);
}
