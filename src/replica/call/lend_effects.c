/* lend_effects.c -- the scratch writes what its commands have done, and a shard applies that.
 *
 * Effects are stored in log entries and in snapshots, so a change needs a new feature level.
 *
 *     u64 shift       from the scratch's clock to the shard's log clock
 *     varint time     the last TIME that a script has taken, or 0
 *     slice changes   each a slice with a command's name, and one with a record of command/transfer
 *     events          each a varint class, a varint database, a slice name and a slice key
 */
#include "base/logger.h"
#include "command/transfer/transfer.h"
#include "kv/keyspace/keyspace_peek.h"
#include "replica/call/lend_internal.h"
#include "replica/replica_internal.h"
#include "replica/shard/shards.h"

/* ---- On the origin ---- */

static void put_record(const struct command *cause, const struct lent_key *key,
                       const struct value *value, int64_t expiry_ms, struct buf *out)
{
    struct buf record = {0};
    transfer_put_key(&record, key->database, key->name, value, expiry_ms);
    bytes_put_slice(out, slice_of_string(cause->name));
    bytes_put_slice(out, buf_slice(&record));
    buf_deinit(&record);
}

static void put_change(const struct lend_scratch *scratch, const struct lent_key *key,
                       struct buf *out)
{
    const struct item *item = keyspace_peek(scratch->keyspace, key->database, key->name);
    const struct value value = item == NULL ? value_of_integer(0) : keyspace_item_value(item);
    if (item != NULL) {
        put_record(key->changer, key, &value, keyspace_item_expiry(item), out);
        return;
    }
    if (key->creator != NULL) { /* WATCH, tracking and the feed notice that it has existed */
        put_record(key->creator, key, &value, KEYSPACE_NEVER, out);
    }
    put_record(key->changer, key, NULL, KEYSPACE_NEVER, out);
}

/* An event that concerns no lent key goes to the home. */
static uint32_t find_lender(const struct lend_scratch *scratch, const struct command_event *event)
{
    const struct lent_key *key = NULL;
    if (event->class == NOTIFY_SHARD_MESSAGE) {
        key = lent_keys_find_slot(&scratch->lent, event->key);
    } else if (event->class != NOTIFY_MESSAGE) {
        key = lent_keys_find(&scratch->lent, event->database, event->key);
    }
    return key == NULL ? 0 : key->lender;
}

static void put_events(const struct lend_scratch *scratch, uint32_t lender, struct buf *out)
{
    struct bytes_reader tape = bytes_reader_of(buf_slice(&scratch->events.tape));
    struct command_event event;
    while (command_events_next(&tape, &event)) {
        if (find_lender(scratch, &event) == lender) {
            bytes_put_varint(out, event.class);
            bytes_put_varint(out, event.database);
            bytes_put_slice(out, event.name);
            bytes_put_slice(out, event.key);
        }
    }
}

void lend_effects(struct lend_scratch *scratch, uint32_t shard, struct buf *out)
{
    uint32_t lender = 0;
    while (lender < scratch->lenders_count && scratch->lenders[lender].shard != shard) {
        lender++;
    }
    if (lender == scratch->lenders_count || scratch->refusal != NULL) {
        return;
    }
    struct buf changes = {0};
    struct buf events = {0};
    for (uint32_t i = 0; i < scratch->lent.count; i++) {
        const struct lent_key *key = &scratch->lent.keys[i];
        if (key->changer != NULL && key->lender == lender) {
            put_change(scratch, key, &changes);
        }
    }
    put_events(scratch, lender, &events);
    if (buf_size(&changes) + buf_size(&events) > 0 || scratch->has_taken_time) {
        bytes_put_u64(out, (uint64_t)-scratch->lenders[lender].shift_ms);
        bytes_put_varint(out, scratch->has_taken_time ? (uint64_t)scratch->script_us : 0);
        bytes_put_slice(out, buf_slice(&changes));
        buf_append_slice(out, buf_slice(&events));
    }
    buf_deinit(&changes);
    buf_deinit(&events);
}

/* ---- On a shard ---- */

/* Commands are named because their IDs differ between versions. */
static uint16_t find_cause(struct slice name)
{
    const uint8_t *bar = name.size == 0 ? NULL : memchr(name.bytes, '|', name.size);
    struct slice words[2] = {name};
    if (bar != NULL) {
        words[0].size = (size_t)(bar - name.bytes);
        words[1] = slice_of(bar + 1, name.size - words[0].size - 1);
    }
    const struct command *command = command_lookup_words(words, bar == NULL ? 1 : 2);
    return (uint16_t)(command == NULL ? COMMAND_RESTORE : command->id);
}

static bool apply_changes(struct keyspace *keyspace, int64_t shift_ms, struct slice changes)
{
    const struct transfer_target target = {
        .keyspace = keyspace, .shift_ms = shift_ms, .is_visible = true};
    struct bytes_reader reader = bytes_reader_of(changes);
    while (bytes_left(&reader) > 0) {
        keyspace_set_cause(keyspace, find_cause(bytes_get_slice(&reader)));
        struct slice record = bytes_get_slice(&reader);
        if (reader.bad || transfer_apply(&target, record) != RESULT_OK) {
            return false;
        }
    }
    return true;
}

/* Only one node ever applies an entry as the leader of that entry's term, and it does so once. The
 * previous entry has the same term, because a leader's first entry is empty. */
static bool is_relay(const struct replica *replica)
{
    return replica->status.role == RAFT_LEADER && replica->applied_term == replica->status.term;
}

static bool tell_events(struct replica *replica, struct bytes_reader *reader,
                        struct command_events *events)
{
    while (bytes_left(reader) > 0) {
        uint64_t class = bytes_get_varint(reader);
        uint64_t database = bytes_get_varint(reader);
        struct slice name = bytes_get_slice(reader);
        struct slice key = bytes_get_slice(reader);
        if (reader->bad || class > UINT32_MAX || database >= LIMIT_DATABASES) {
            return false;
        }
        command_events_put(events, (uint32_t) class, (uint32_t)database, name, key);
        if (class == NOTIFY_MESSAGE && is_relay(replica)) {
            shards_publish(replica, key, name);
        }
    }
    return true;
}

void lend_apply(struct replica *replica, struct slice effects)
{
    if (effects.size == 0) {
        return;
    }
    const struct audience *audience = &replica->audience;
    struct bytes_reader reader = bytes_reader_of(effects);
    int64_t shift_ms = (int64_t)bytes_get_u64(&reader);
    uint64_t script_us = bytes_get_varint(&reader);
    struct slice changes = bytes_get_slice(&reader);
    if (script_us != 0 && script_us <= INT64_MAX / 2) {
        script_clock_note(&replica->script_clock, (int64_t)script_us);
    }
    struct command_events unheard = {0};
    struct command_events *events = audience->begin_changes(audience->context);
    events = events == NULL ? &unheard : events;
    /* The effects have the "new" events themselves, at their places among the others. */
    const uint32_t wanted = events->wanted;
    events->wanted &= ~NOTIFY_NEW;
    bool is_sound = !reader.bad && apply_changes(replica->keyspace, shift_ms, changes);
    events->wanted = wanted;
    is_sound = is_sound && tell_events(replica, &reader, events);
    audience->end_changes(audience->context);
    if (!is_sound) {
        logger_log(LOGGER_WARNING, "The effects of a transaction across shards are malformed, and "
                                   "this shard has applied only a part of them: report this bug");
    }
}
