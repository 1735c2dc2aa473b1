/* lend_effects.c -- the scratch writes what each shard has to apply (lend_format.h). */
#include "base/hash.h"
#include "base/level.h"
#include "base/mem.h"
#include "command/transfer/transfer.h"
#include "command/value_types.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_peek.h"
#include "replica/lend/lend_internal.h"
#include "wire/entry_payload.h"

enum {
    /* Larger values are hidden first, so that the commit is one short entry. */
    WHOLE_BYTES_MAX = 256 * 1024,
    /* Once the effects have this much in whole values, only very small ones are added. */
    ALL_WHOLE_BYTES_MAX = 2 * 1024 * 1024,
    TINY_BYTES = 512,
    DELETIONS_MAX = 1024, /* in one command */
};

#define TYPE_NEEDS_UPGRADE                                                                         \
    "CROSSSLOT The command would store a JSON document, a sketch or suggestions across shards, "   \
    "and has "                                                                                     \
    "changed nothing. That works once all nodes are upgraded"

void lend_put_action(struct buf *out, const struct action *action)
{
    bytes_put_varint(out, 0);
    bytes_put_varint(out, action->kind);
    bytes_put_slice(out, action->head);
    bytes_put_varint(out, action->body.size);
    (void)buf_reserve_sparingly(out, action->body.size);
    buf_append_slice(out, action->body);
}

void lend_put_header(const struct lender *lender, int64_t script_us, size_t changes_size,
                     struct buf *out)
{
    bytes_put_u64(out, (uint64_t)-lender->shift_ms);
    bytes_put_varint(out, (uint64_t)script_us);
    bytes_put_varint(out, changes_size);
}

/* ---- Events ---- */

/* Turns the gathered deletions into one command. Whatever else is added to the events follows it.
 */
static void end_deletions(struct lender *lender)
{
    struct deletions *deletions = &lender->deletions;
    if (deletions->count == 0) {
        return;
    }
    struct buf body = {0};
    struct slice *words = mem_alloc((deletions->count + 1) * sizeof(*words));
    struct bytes_reader names = bytes_reader_of(buf_slice(&deletions->names));
    words[0] = slice_of_string(deletions->command->name);
    for (uint32_t i = 1; i <= deletions->count; i++) {
        words[i] = bytes_get_slice(&names);
    }
    batch_put_command(&body, deletions->database, words, deletions->count + 1);
    lend_put_action(&lender->events, &(struct action){ACTION_COMMAND, buf_slice(&deletions->head),
                                                      buf_slice(&body)});
    lender->has_actions = true;
    deletions->count = 0;
    buf_clear(&deletions->names);
    buf_deinit(&body);
    mem_free(words);
}

/* An event that concerns no lent key goes to the home. */
static void hand_out_events(struct lend_scratch *scratch)
{
    struct bytes_reader tape = bytes_reader_of(buf_slice(&scratch->events.tape));
    (void)bytes_get_bytes(&tape, scratch->events_done);
    for (struct command_event event; !tape.bad && command_events_next(&tape, &event);) {
        const struct lent_key *key =
            event.class == NOTIFY_MESSAGE
                ? NULL
                : lent_keys_find(&scratch->lent, event.database, event.key);
        if (!lend_afford_sending(scratch, event.name.size + event.key.size)) {
            break;
        }
        struct lender *lender =
            key == NULL || key->lender == NULL ? scratch->lenders[0] : key->lender;
        struct buf *out = &lender->events;
        end_deletions(lender);
        bytes_put_varint(out, event.class);
        bytes_put_varint(out, event.database);
        bytes_put_slice(out, event.name);
        bytes_put_slice(out, event.key);
        pause_after(PAUSE_ELEMENT_BYTES);
    }
    scratch->events_done = buf_size(&scratch->events.tape);
}

bool lend_log(struct lend_scratch *scratch, struct lender *lender, const struct action *action)
{
    hand_out_events(scratch);
    if (!lend_afford_sending(scratch, action->head.size + action->body.size)) {
        return false;
    }
    end_deletions(lender);
    if (lender->client != scratch->client) {
        uint8_t head[sizeof(uint64_t)];
        bytes_set_u64(head, scratch->client);
        lend_put_action(&lender->events,
                        &(struct action){ACTION_CLIENT, slice_of(head, sizeof(head)), {0}});
        lender->client = scratch->client;
    }
    lend_put_action(&lender->events, action);
    lender->has_actions = true;
    return true;
}

void lend_log_deletion(struct lend_scratch *scratch, struct lender *lender,
                       const struct routed *routed)
{
    const struct command_context *run = routed->run;
    struct deletions *deletions = &lender->deletions;
    hand_out_events(scratch);
    if (deletions->command != run->command || deletions->database != run->database ||
        deletions->count == DELETIONS_MAX) {
        end_deletions(lender);
    }
    if (deletions->count == 0) {
        buf_clear(&deletions->head);
        lend_put_command_head(scratch, lender, routed, 0, &deletions->head);
        deletions->command = run->command;
        deletions->database = run->database;
        (void)lend_afford_sending(scratch, buf_size(&deletions->head));
    }
    const size_t before = buf_size(&deletions->names);
    bytes_put_slice(&deletions->names, run->arguments[1]);
    deletions->count++;
    scratch->memory.sent += buf_size(&deletions->names) - before;
}

/* ---- Values ---- */

static void put_record(const struct command *cause, const struct lent_key *key,
                       const struct value *value, int64_t expiry_ms, struct buf *out)
{
    struct buf record = {0};
    transfer_put_key(&record, key->database, key->name, value, expiry_ms);
    bytes_put_slice(out, slice_of_string(cause->name));
    bytes_put_slice(out, buf_slice(&record));
    buf_deinit(&record);
    pause_after(PAUSE_ELEMENT_BYTES);
}

/* If the shifts between the clocks are in doubt, a key rather expires late than early. */
static int64_t find_expiry_ms(const struct lend_scratch *scratch, const struct lent_key *key,
                              const struct item *item)
{
    const int64_t expiry_ms = keyspace_item_expiry(item);
    return expiry_ms == key->expiry_ms || expiry_ms >= KEYSPACE_NEVER - scratch->doubt_ms
               ? expiry_ms
               : expiry_ms + scratch->doubt_ms;
}

static void put_earlier_changes(struct lent_key *key, struct buf *out)
{
    const struct value any = value_of_integer(0);
    for (size_t at = 0; at < buf_size(&key->earlier); at += sizeof(struct earlier_change)) {
        struct earlier_change earlier;
        memcpy(&earlier, buf_slice(&key->earlier).bytes + at, sizeof(earlier));
        put_record(earlier.changer, key, earlier.is_removal ? NULL : &any, KEYSPACE_NEVER, out);
    }
    buf_clear(&key->earlier);
}

/* Follows the new value of a key, if it has one. The shard counts the uses of a stub itself. */
static void put_counter(struct lend_scratch *scratch, const struct lent_key *key, struct buf *out)
{
    if ((key->is_renamed || !key->was_stub) && key->lender->is_exact &&
        keyspace_counts_access(scratch->keyspace)) {
        struct buf record = {0};
        transfer_put_use(&record, scratch->keyspace, key->database,
                         keyspace_peek(scratch->keyspace, key->database, key->name),
                         scratch->now_ms);
        bytes_put_slice(out, slice_of_string(key->changer == NULL ? "get" : key->changer->name));
        bytes_put_slice(out, buf_slice(&record));
        buf_deinit(&record);
    }
}

/* A pass that has written nothing must have no effects, so its keys count as used only once. */
static void put_counters_of_reads(struct lend_scratch *scratch)
{
    bool has_written = scratch->changed.count > 0;
    for (uint32_t i = 0; i < scratch->lenders_count; i++) {
        has_written |= scratch->lenders[i]->has_actions;
    }
    for (uint32_t i = 0; has_written && i < scratch->lent.count && scratch->refusal == NULL; i++) {
        const struct lent_key *key = scratch->lent.keys[i];
        const struct item *item = keyspace_peek(scratch->keyspace, key->database, key->name);
        if (item != NULL && key->lender != NULL && key->changer == NULL && !key->is_written &&
            keyspace_item_frequency(scratch->keyspace, item, scratch->now_ms) > key->frequency) {
            const size_t before = buf_size(&key->lender->changes);
            put_counter(scratch, key, &key->lender->changes);
            (void)lend_afford_sending(scratch, buf_size(&key->lender->changes) - before);
        }
    }
}

/* Refuses the pass if the key's shard may not understand its new value. */
static void check_type(struct lend_scratch *scratch, const struct lent_key *key,
                       const struct item *item)
{
    const uint32_t level = (key->lender->conditions & LENT_AT_LEVEL_7) != 0 ? LEVEL_LATER_STREAMS
                           : key->lender->is_exact                          ? LEVEL_EXACT_LENDING
                           : scratch->setup.has_rounds                      ? LEVEL_UNDO
                                                                            : LEVEL_SHARDS;
    if (!value_fits_level(keyspace_item_value(scratch->keyspace, item).container, level)) {
        lend_refuse(scratch, keyspace_item_type(item) == VALUE_TYPE_STREAM ? LEND_SHARD_IS_OLDER
                                                                           : TYPE_NEEDS_UPGRADE);
    }
}

static void put_change(struct lend_scratch *scratch, struct lent_key *key, struct buf *out)
{
    const struct item *item = keyspace_peek(scratch->keyspace, key->database, key->name);
    put_earlier_changes(key, out);
    if (item == NULL) {
        put_record(key->changer, key, NULL, KEYSPACE_NEVER, out);
        return;
    }
    const struct value value = keyspace_item_value(scratch->keyspace, item);
    check_type(scratch, key, item);
    put_record(key->changer, key, &value, find_expiry_ms(scratch, key, item), out);
    put_counter(scratch, key, out);
    scratch->whole_bytes += keyspace_item_data_bytes(item);
}

bool lend_is_bulky(struct lend_scratch *scratch, const struct lent_key *key)
{
    const struct item *item =
        key->changer == NULL ? NULL : keyspace_peek(scratch->keyspace, key->database, key->name);
    return item != NULL && scratch->setup.has_rounds &&
           keyspace_item_data_bytes(item) >
               (scratch->whole_bytes < ALL_WHOLE_BYTES_MAX ? WHOLE_BYTES_MAX : TINY_BYTES);
}

/* Returns the number under which the shard has the value, or will have it after the next rounds. */
static uint64_t hide(struct lend_scratch *scratch, struct lent_key *key)
{
    const uint64_t id = hash_mix(lend_id_of_value(scratch, key), ACTION_HIDE);
    struct lender *lender = key->lender;
    struct lend_answer hidden;
    if (lend_recall(scratch, id, &hidden)) {
        return hidden.steps;
    }
    scratch->is_stopped = true; /* the pieces are taken from the scratch as it is now */
    if (!scratch->is_guessing) {
        lend_remember(scratch, id, &(struct lend_answer){.steps = lender->hidden_count});
        key_list_add(&lender->hidings, key);
        lender->hidden_bytes +=
            keyspace_item_data_bytes(keyspace_peek(scratch->keyspace, key->database, key->name));
        scratch->wants_round = true;
        return lender->hidden_count++;
    }
    return 0;
}

static struct action reveal(struct lend_scratch *scratch, struct lent_key *key, struct buf *head)
{
    int64_t expiry_ms =
        find_expiry_ms(scratch, key, keyspace_peek(scratch->keyspace, key->database, key->name));
    if (expiry_ms != KEYSPACE_NEVER &&
        __builtin_sub_overflow(expiry_ms, key->lender->shift_ms, &expiry_ms)) {
        expiry_ms = KEYSPACE_NEVER - 1;
    }
    bytes_put_varint(head, hide(scratch, key));
    bytes_put_varint(head, key->database);
    bytes_put_u64(head, (uint64_t)(expiry_ms < 1 ? 1 : expiry_ms));
    bytes_put_slice(head, slice_of_string(key->changer->name));
    return (struct action){ACTION_REVEAL, buf_slice(head), key->name};
}

/* Adds changes to the effects if there are any, and empties them. */
static void log_changes(struct lend_scratch *scratch, struct lender *lender, struct buf *changes)
{
    if (buf_size(changes) > 0) {
        (void)lend_log(scratch, lender,
                       &(struct action){.kind = ACTION_CHANGES, .body = buf_slice(changes)});
    }
    buf_clear(changes);
}

void lend_write_back(struct lend_scratch *scratch, struct lent_key *key)
{
    if (key->changer == NULL) {
        return;
    }
    struct buf bytes = {0};
    const uint64_t running_client = scratch->client;
    scratch->client = key->client;
    /* A due key that the shard still has must expire before the events of the new one. */
    if (key->was_absent && !key->is_written) {
        put_record(key->changer, key, NULL, KEYSPACE_NEVER, &key->lender->changes);
    }
    if (lend_is_bulky(scratch, key)) {
        check_type(scratch, key, keyspace_peek(scratch->keyspace, key->database, key->name));
        put_earlier_changes(key, &bytes);
        log_changes(scratch, key->lender, &bytes);
        const struct action action = reveal(scratch, key, &bytes);
        (void)lend_log(scratch, key->lender, &action);
        buf_clear(&bytes);
        put_counter(scratch, key, &bytes);
    } else {
        put_change(scratch, key, &bytes);
    }
    log_changes(scratch, key->lender, &bytes);
    buf_deinit(&bytes);
    scratch->client = running_client;
    key->is_written = true;
    key->changer = NULL;
}

void lend_write_back_all(struct lend_scratch *scratch)
{
    for (uint32_t i = 0; i < scratch->changed.count && scratch->refusal == NULL; i++) {
        lend_write_back(scratch, scratch->changed.keys[i]);
    }
    scratch->changed.count = 0;
    for (uint32_t i = 0; i < scratch->lenders_count; i++) {
        end_deletions(scratch->lenders[i]);
    }
}

/* A key that no action has touched goes into the changes, which shards of any level understand. */
void lend_complete_effects(struct lend_scratch *scratch)
{
    if (scratch->lenders_count == 0) {
        return;
    }
    hand_out_events(scratch);
    if (keyspace_counts_access(scratch->keyspace)) {
        put_counters_of_reads(scratch);
    }
    for (uint32_t i = 0; i < scratch->changed.count && scratch->refusal == NULL; i++) {
        struct lent_key *key = scratch->changed.keys[i];
        if (key->changer != NULL && !key->is_written && key->client == scratch->setup.client &&
            !lend_is_bulky(scratch, key)) {
            const size_t before = buf_size(&key->lender->changes);
            put_change(scratch, key, &key->lender->changes);
            (void)lend_afford_sending(scratch, buf_size(&key->lender->changes) - before);
            key->changer = NULL;
        }
    }
    lend_write_back_all(scratch);
}

/* Moves the bytes of tail behind those of head, and copies only the shorter of the two. */
static void join(struct buf *head, struct buf *tail)
{
    if (buf_size(head) >= buf_size(tail)) {
        (void)buf_reserve_sparingly(head, buf_size(tail));
        buf_append_slice(head, buf_slice(tail));
        buf_deinit(tail);
        return;
    }
    if (buf_size(head) > 0) {
        (void)buf_reserve_sparingly(tail, buf_size(head));
        buf_insert(tail, 0, buf_slice(head).bytes, buf_size(head));
    }
    buf_deinit(head);
    *head = *tail;
    buf_init(tail);
}

void lend_effects(struct lend_scratch *scratch, uint32_t shard, struct buf *out)
{
    struct lender *lender = lend_find_lender(scratch, shard);
    if (lender != NULL && lend_next(scratch) == LEND_DONE &&
        (buf_size(&lender->changes) + buf_size(&lender->events) > 0 || scratch->has_taken_time)) {
        lend_put_header(lender, scratch->has_taken_time ? scratch->script_us : 0,
                        buf_size(&lender->changes), out);
        join(out, &lender->changes);
        join(out, &lender->events);
    }
}
