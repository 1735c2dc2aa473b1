/* transfer_sender.c -- the source's side of transfer.h.
 *
 * A key that the walk has not reached needs no attention. Any other key is in one of four states:
 *
 *     sent      the queue or the target has it as it is now
 *     cold      the walk has ordered its value, and a later step sends it
 *     dirty     it has changed, and a later step sends it again or deletes it
 *     followed  it is large, and large_value.h sends its pieces and changes
 *
 * A due key is sent like any other. The source's removal follows, or the target expires it.
 *
 * A followed key has no expiry time on the target until transfer_sender_finish. Otherwise a target
 * below LEVEL_HELD_EXPIRY could drop it shortly before the source extends its life, and all pieces
 * would be lost.
 */
#include "command/transfer/transfer_sender_internal.h"

#include "base/assert.h"
#include "base/level.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "command/value_types.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_cold.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/types/hash_table.h"
#include "kv/types/set.h"

enum {
    LARGE_BYTES = 32 * 1024,
    SCAN_BUCKETS = 16,
    STEP_SCANS_MAX = 64,
    REPLY_BYTES_PER_WORK = 32,
    FIRST_RECORD_BYTES = 64,
    COLD_KEYS_MAX = 64, /* the walk waits while this many keys wait for their values */
};

/* ---- Dirty and followed keys ---- */

void sender_mark_dirty(struct transfer_sender *sender, uint32_t database, struct slice key)
{
    sender->dirty_count += set_add(set_of(sender->dirty[database]), key, &container_limits_default);
}

static void enter_state(struct transfer_sender *sender, struct followed *followed,
                        enum followed_state state)
{
    followed->state = state;
    followed->next = NULL;
    followed->previous = sender->last[state];
    *(followed->previous == NULL ? &sender->first[state] : &followed->previous->next) = followed;
    sender->last[state] = followed;
}

static void leave_state(struct transfer_sender *sender, const struct followed *followed)
{
    enum followed_state state = followed->state;
    *(followed->previous == NULL ? &sender->first[state] : &followed->previous->next) =
        followed->next;
    *(followed->next == NULL ? &sender->last[state] : &followed->next->previous) =
        followed->previous;
}

void sender_set_state(struct transfer_sender *sender, struct followed *followed,
                      enum followed_state state)
{
    if (followed->state != state) {
        leave_state(sender, followed);
        enter_state(sender, followed, state);
    }
}

void sender_set_unsent(struct transfer_sender *sender, struct followed *followed, uint64_t bytes)
{
    sender->unsent_bytes += bytes - followed->unsent_bytes;
    followed->unsent_bytes = bytes;
}

static uint64_t bytes_of(const struct value *value)
{
    return value->container == NULL ? value->string.size : container_data_bytes(value->container);
}

void sender_weigh_dirty(struct transfer_sender *sender, const struct value *value)
{
    const uint64_t bytes = bytes_of(value);
    sender->dirty_large_bytes += bytes > sender->large_bytes ? bytes : 0;
}

void sender_weigh_followed(struct transfer_sender *sender, struct followed *followed,
                           const struct value *value)
{
    const uint64_t bytes = bytes_of(value);
    const uint64_t added_bytes = minus_u64(bytes, followed->value_bytes);
    followed->value_bytes = bytes;
    if (followed->state == FOLLOWED_COPYING || followed->state == FOLLOWED_CHANGED) {
        followed->has_grown |= added_bytes > 0;
        sender_set_unsent(sender, followed, min_u64(followed->unsent_bytes + added_bytes, bytes));
    }
}

static void follow(struct transfer_sender *sender, uint32_t database, struct slice key,
                   const struct value *value)
{
    struct followed *followed = mem_alloc_zeroed(1, sizeof(*followed) + key.size);
    memcpy(followed->key, key.bytes, key.size);
    followed->value.queue = &sender->queue;
    followed->value.database = database;
    followed->value.key = slice_of(followed->key, key.size);
    large_value_begin(&followed->value, value);
    followed->value_bytes = bytes_of(value);
    sender_set_unsent(sender, followed, followed->value_bytes);
    const bool is_dirty = set_has(set_of(sender->dirty[database]), key);
    if (is_dirty) {
        sender->dirty_large_bytes = minus_u64(sender->dirty_large_bytes, followed->value_bytes);
    }
    enter_state(sender, followed, is_dirty ? FOLLOWED_CHANGED : FOLLOWED_COPYING);
    (void)hash_table_set(hash_table_of(sender->followed[database]), key,
                         slice_of(&followed, sizeof(struct followed *)), &container_limits_default);
    sender->followed_count++;
}

struct followed *sender_find_followed(const struct transfer_sender *sender, uint32_t database,
                                      struct slice key)
{
    struct followed *followed = NULL;
    struct element_scratch scratch;
    struct slice address;
    if (sender->followed_count > 0 &&
        hash_table_get(hash_table_of(sender->followed[database]), key, &address, &scratch)) {
        memcpy(&followed, address.bytes, sizeof(struct followed *));
    }
    return followed;
}

static void free_followed(struct followed *followed)
{
    large_value_deinit(&followed->value);
    mem_free(followed);
}

void sender_start_again(struct transfer_sender *sender, struct followed *followed)
{
    const struct large_value *value = &followed->value;
    record_queue_cancel(&sender->queue);
    sender_mark_dirty(sender, value->database, value->key);
    (void)hash_table_remove(hash_table_of(sender->followed[value->database]), value->key, false);
    sender->followed_count--;
    for (uint32_t i = 0; i < sender->positions_count; i++) {
        struct saved_position *saved = &sender->positions[i];
        saved->followed = saved->followed == followed ? NULL : saved->followed;
    }
    sender_set_unsent(sender, followed, 0);
    leave_state(sender, followed);
    free_followed(followed);
}

/* ---- Steps ---- */

bool sender_check_level(struct transfer_sender *sender, const struct value *value)
{
    sender->needs_level |= !value_fits_level(value->container, sender->target_level);
    sender->is_spoiled |= sender->needs_level;
    return !sender->needs_level;
}

static void send_key(struct transfer_sender *sender, uint32_t database, const struct item *item)
{
    struct record_queue *queue = &sender->queue;
    struct slice key = keyspace_item_key(item);
    struct value value = keyspace_item_value(sender->keyspace, item);
    if (!sender_check_level(sender, &value)) {
        return;
    }
    /* A stream with cold nodes is sent in pieces, because that never blocks. */
    if (database != KEYSPACE_RETRIES && (large_value_is_above(&value, sender->large_bytes) ||
                                         keyspace_item_dropped_bytes(item) > 0)) {
        follow(sender, database, key, &value);
        return;
    }
    enum record_kind kind = RECORD_REPLIES;
    if (database == KEYSPACE_RETRIES) {
        record_put_time(&queue->body, keyspace_item_expiry(item));
        buf_append_slice(&queue->body, value.string);
        queue->body_work = 1 + value.string.size / REPLY_BYTES_PER_WORK;
    } else {
        kind = record_put_value(&queue->body, &value, keyspace_item_expiry(item));
    }
    if (kind == RECORD_CONTAINER) {
        queue->body_work =
            container_count(value.container) * value_operations_of(value.type)->element_work;
    }
    sender->whole_count++;
    sender->whole_bytes += key.size + buf_size(&queue->body);
    record_queue_add(queue, kind, database, key);
    record_queue_add_use(queue, sender->keyspace, database, item, sender->uses_ms);
}

static enum load_rank find_rank(const struct transfer_sender *sender)
{
    return sender->is_finishing ? LOAD_FOR_CLIENT : LOAD_IN_BACKGROUND;
}

/* Orders the value if it is cold. The item may be NULL. */
static bool has_value(struct transfer_sender *sender, uint32_t database, const struct item *item)
{
    const bool is_there =
        keyspace_want(sender->keyspace, database, item, find_rank(sender)) == WANTED_IS_THERE;
    sender->awaits_values |= !is_there;
    return is_there;
}

static bool is_half_full(const struct record_queue *queue)
{
    return buf_size(&queue->records) * 2 >= queue->step_bytes || queue->work * 2 >= STEP_WORK_MAX;
}

/* With leaves_half, it leaves room for other work, which busy keys would otherwise starve. */
static void send_dirty(struct transfer_sender *sender, bool leaves_half)
{
    struct record_queue *queue = &sender->queue;
    uint32_t looks = 0;
    for (uint32_t database = 0; database < KEYSPACE_DATABASES; database++) {
        struct container *dirty = sender->dirty[database];
        uint32_t passed = 0; /* at the end of the set: their values are being loaded */
        while (container_count(dirty) > passed && passed < COLD_KEYS_MAX &&
               looks++ < STEP_WORK_MAX &&
               !(leaves_half ? is_half_full(queue) : record_queue_is_full(queue))) {
            struct element element;
            uint32_t last = (uint32_t)container_count(dirty) - 1 - passed;
            struct slice key = elements_at(dirty, last, &element)->member;
            const struct item *item = keyspace_peek_stored(sender->keyspace, database, key);
            if (!has_value(sender, database, item)) {
                passed++;
                continue;
            }
            if (item != NULL) {
                send_key(sender, database, item);
            } else if (database != KEYSPACE_RETRIES) {
                record_queue_add(queue, RECORD_DELETE, database, key);
            }
            set_remove_at(set_of(dirty), last);
            if (--sender->dirty_count == 0) {
                sender->dirty_large_bytes = 0;
            }
        }
    }
}

static const struct item *item_of(const struct transfer_sender *sender,
                                  const struct followed *followed)
{
    const struct item *item =
        keyspace_peek_stored(sender->keyspace, followed->value.database, followed->value.key);
    DEBUG_ASSERT(item != NULL); /* a removed key is no longer followed */
    return item;
}

static void send_pieces(struct transfer_sender *sender, enum followed_state state)
{
    struct record_queue *queue = &sender->queue;
    for (uint32_t looks = 0; looks < STEP_WORK_MAX && !record_queue_is_full(queue); looks++) {
        struct followed *followed = sender->first[state];
        if (followed == NULL) {
            return;
        }
        const struct item *item = item_of(sender, followed);
        if (!has_value(sender, followed->value.database, item)) {
            return;
        }
        struct value value = keyspace_item_value(sender->keyspace, item);
        DEBUG_ASSERT(value.type == followed->value.type);
        size_t size_before = buf_size(&queue->records);
        followed->value.polls = true;
        followed->value.rank = find_rank(sender);
        bool is_done = large_value_send(&followed->value, &value);
        uint64_t sent = buf_size(&queue->records) - size_before;
        bool has_rest = !is_done && followed->unsent_bytes > sent;
        sender_set_unsent(sender, followed, has_rest ? followed->unsent_bytes - sent : 0);
        sender_set_state(sender, followed, is_done ? FOLLOWED_COPIED : state);
        if (followed->value.is_starved) {
            sender->awaits_values = true;
            return;
        }
    }
}

static void send_expiry_times(struct transfer_sender *sender)
{
    struct record_queue *queue = &sender->queue;
    for (uint32_t looks = 0; looks < STEP_WORK_MAX && !record_queue_is_full(queue); looks++) {
        struct followed *followed = sender->first[FOLLOWED_COPIED];
        if (followed == NULL) {
            return;
        }
        const struct item *item = item_of(sender, followed);
        if (keyspace_item_expiry(item) != KEYSPACE_NEVER) {
            record_put_time(&queue->body, keyspace_item_expiry(item));
            record_queue_add(queue, RECORD_EXPIRY, followed->value.database, followed->value.key);
        }
        record_queue_add_use(queue, sender->keyspace, followed->value.database, item,
                             sender->uses_ms);
        sender_set_state(sender, followed, FOLLOWED_FINISHED);
    }
}

static void visit_key(const struct item *item, void *context)
{
    struct transfer_sender *sender = context;
    sender->keys += sender->database < LIMIT_DATABASES;
    if (has_value(sender, sender->database, item)) {
        send_key(sender, sender->database, item);
    } else {
        bytes_put_varint(&sender->cold, sender->database);
        bytes_put_slice(&sender->cold, keyspace_item_key(item));
        sender->cold_count++;
    }
}

/* A key that has changed meanwhile is gone, dirty or followed, or was sent and is sent again. */
static void send_cold(struct transfer_sender *sender)
{
    while (sender->cold_count > 0 && !record_queue_is_full(&sender->queue)) {
        struct bytes_reader reader = bytes_reader_of(buf_slice(&sender->cold));
        const uint32_t database = (uint32_t)bytes_get_varint(&reader);
        const struct slice key = bytes_get_slice(&reader);
        const struct item *item = keyspace_peek_stored(sender->keyspace, database, key);
        if (item != NULL && sender_find_followed(sender, database, key) == NULL &&
            !set_has(set_of(sender->dirty[database]), key)) {
            if (!has_value(sender, database, item)) {
                return;
            }
            send_key(sender, database, item);
        }
        buf_consume(&sender->cold, buf_size(&sender->cold) - bytes_left(&reader));
        sender->cold_count--;
    }
}

static void walk(struct transfer_sender *sender)
{
    for (uint32_t scans = 0;
         scans < STEP_SCANS_MAX && sender->database < KEYSPACE_DATABASES &&
         !record_queue_is_full(&sender->queue) && sender->cold_count < COLD_KEYS_MAX;
         scans++) {
        struct slots_scan scan = {sender->database == KEYSPACE_RETRIES ? NULL : &sender->slots,
                                  SCAN_BUCKETS, visit_key, sender};
        sender->cursor =
            keyspace_scan_slots(sender->keyspace, sender->database, sender->cursor, &scan);
        if (sender->cursor == 0) {
            sender->database += sender->database + 1 == KEYSPACE_LIBRARY ? 2 : 1;
        }
    }
}

/* Whoever takes the recorder away makes the sender miss changes. */
static bool is_spoiled(const struct transfer_sender *sender)
{
    return sender->is_spoiled || keyspace_recorder(sender->keyspace) != &sender->recorder;
}

void transfer_sender_step(struct transfer_sender *sender, struct buf *out, size_t bytes_max)
{
    struct record_queue *queue = &sender->queue;
    if (is_spoiled(sender) || bytes_max == 0) {
        return;
    }
    DEBUG_ASSERT(buf_size(&queue->body) == 0); /* no change is half recorded */
    queue->step_bytes = bytes_max;
    sender->awaits_values = false;
    send_dirty(sender, true);
    send_pieces(sender, FOLLOWED_COPYING);
    send_cold(sender);
    walk(sender);
    if (sender->copied_at == UINT64_MAX && sender->database == KEYSPACE_DATABASES &&
        sender->first[FOLLOWED_COPYING] == NULL && sender->cold_count == 0) {
        sender->copied_at = queue->taken + buf_size(&queue->records);
    }
    if (sender->copied_at != UINT64_MAX) {
        send_pieces(sender, FOLLOWED_CHANGED);
    }
    send_dirty(sender, false);
    if (sender->is_finishing) {
        send_expiry_times(sender);
    }
    record_queue_take(queue, out);
}

struct transfer_progress transfer_sender_progress(const struct transfer_sender *sender)
{
    const struct record_queue *queue = &sender->queue;
    uint64_t queued = buf_size(&queue->records);
    uint64_t record_bytes =
        sender->whole_count == 0 ? FIRST_RECORD_BYTES : sender->whole_bytes / sender->whole_count;
    const struct followed *copying = sender->first[FOLLOWED_COPYING];
    struct transfer_progress progress = {
        .is_copied = queue->taken >= sender->copied_at,
        .is_spoiled = is_spoiled(sender),
        .is_congested = record_queue_is_full(queue) || (copying != NULL && copying->has_grown),
        .needs_level = sender->needs_level,
        .awaits_values = sender->awaits_values && queued == 0,
        .backlog_bytes = queued + sender->dirty_count * record_bytes + sender->dirty_large_bytes +
                         sender->unsent_bytes,
        .held_bytes = queue->records.capacity + sender->followed_count * sizeof(struct followed),
        .keys = sender->keys,
    };
    progress.is_level = progress.is_copied && !progress.is_spoiled && queued == 0 &&
                        sender->dirty_count == 0 && sender->first[FOLLOWED_CHANGED] == NULL &&
                        (!sender->is_finishing || sender->first[FOLLOWED_COPIED] == NULL);
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        progress.held_bytes +=
            container_memory(sender->dirty[i]) + container_memory(sender->followed[i]);
    }
    return progress;
}

/* ---- Life ---- */

struct transfer_sender *transfer_sender_create(struct keyspace *keyspace,
                                               const struct slot_set *slots)
{
    if (keyspace_recorder(keyspace) != NULL) {
        return NULL;
    }
    struct transfer_sender *sender = mem_alloc_zeroed(1, sizeof(*sender));
    sender->keyspace = keyspace;
    sender->slots = *slots;
    sender->recorder = sender_make_recorder(sender);
    sender->queue.step_bytes = LARGE_BYTES;
    sender->large_bytes = LARGE_BYTES;
    sender->target_level = LEVEL_LATEST;
    sender->copied_at = UINT64_MAX;
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        sender->dirty[i] = keyspace_create_container(keyspace, VALUE_TYPE_SET);
        sender->followed[i] = keyspace_create_container(keyspace, VALUE_TYPE_HASH);
    }
    keyspace_set_recorder(keyspace, &sender->recorder);
    return sender;
}

void transfer_sender_set_large_bytes(struct transfer_sender *sender, uint64_t bytes)
{
    sender->large_bytes = bytes;
}

void transfer_sender_set_target_level(struct transfer_sender *sender, uint32_t level)
{
    sender->target_level = level;
}

void transfer_sender_carry_uses(struct transfer_sender *sender, int64_t now_ms)
{
    sender->uses_ms = now_ms;
}

void transfer_sender_finish(struct transfer_sender *sender)
{
    sender->is_finishing = true;
}

void transfer_sender_destroy(struct transfer_sender *sender)
{
    if (sender == NULL) {
        return;
    }
    if (keyspace_recorder(sender->keyspace) == &sender->recorder) {
        keyspace_set_recorder(sender->keyspace, NULL);
    }
    for (uint32_t state = 0; state < FOLLOWED_STATES; state++) {
        while (sender->first[state] != NULL) {
            struct followed *followed = sender->first[state];
            sender->first[state] = followed->next;
            free_followed(followed);
        }
    }
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        container_free(sender->dirty[i]);
        container_free(sender->followed[i]);
    }
    record_queue_deinit(&sender->queue);
    buf_deinit(&sender->cold);
    mem_free(sender->sections);
    mem_free(sender->positions);
    mem_free(sender);
}
