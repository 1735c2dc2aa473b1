/* transfer_sender.c -- the source's side of transfer.h.
 *
 * A key that the walk has not reached needs no attention. Any other key is in one of three states:
 *
 *     sent      the queue or the target has it as it is now
 *     dirty     it has changed or is cold, and a later step sends it again or deletes it
 *     followed  it is large, and large_value.h sends its pieces and changes
 *
 * A due key is sent like any other. The source's removal follows, or the target expires it.
 *
 * A followed key has no expiry time on the target until transfer_sender_finish. Otherwise a target
 * below LEVEL_HELD_EXPIRY could drop it shortly before the source extends its life, and all pieces
 * would be lost.
 */
#include "base/assert.h"
#include "base/level.h"
#include "base/mem.h"
#include "command/transfer/large_value.h"
#include "command/transfer/transfer.h"
#include "command/value_types.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_cold.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/keyspace/recorder.h"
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

enum followed_state {
    FOLLOWED_COPYING, /* it has pieces to send */
    FOLLOWED_COPIED,
    FOLLOWED_FINISHED, /* its expiry time was sent too */
    FOLLOWED_STATES,
};

struct followed {
    struct followed *next; /* among those in the same state */
    struct followed *previous;
    enum followed_state state;
    uint64_t unsent_bytes; /* an estimate */
    struct large_value value;
    uint8_t key[];
};

/* What an undo has to take back (kv/keyspace/keyspace_journal.h). */
struct saved_position {
    struct followed *followed; /* NULL: it is no longer followed */
    uint64_t position;
};

struct section {
    size_t queued_bytes;
    uint64_t queued_work;
    uint32_t positions_count;
};

struct transfer_sender {
    struct keyspace *keyspace;
    struct slot_set slots;
    struct recorder recorder;
    struct record_queue queue;
    uint64_t large_bytes;
    uint32_t target_level;
    int64_t uses_ms; /* see transfer_sender_carry_uses; 0: uses are not sent */

    uint32_t database; /* of the walk; KEYSPACE_DATABASES at its end */
    uint64_t cursor;
    uint64_t keys;

    struct container *dirty[KEYSPACE_DATABASES]; /* sets of keys */
    uint64_t dirty_count;
    uint32_t cold_count;  /* the cold values that this step has met */
    uint64_t whole_count; /* the keys that were sent whole, and their bytes */
    uint64_t whole_bytes;

    struct container *followed[KEYSPACE_DATABASES]; /* hashes from keys to addresses */
    struct followed *first[FOLLOWED_STATES];
    struct followed *last[FOLLOWED_STATES];
    uint64_t followed_count;
    uint64_t unsent_bytes;

    /* From the first element of a change until its mutation. */
    bool is_changing;
    struct followed *changing; /* NULL: the key is not followed */

    struct section *sections;
    uint32_t sections_count;
    uint32_t sections_capacity;
    struct saved_position *positions;
    uint32_t positions_count;
    uint32_t positions_capacity;

    uint64_t copied_at; /* the value of queue.taken at which all was sent once; UINT64_MAX before */
    bool is_finishing;
    bool is_spoiled;
    bool needs_level;
};

/* ---- Dirty and followed keys ---- */

static void mark_dirty(struct transfer_sender *sender, uint32_t database, struct slice key)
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

static void set_state(struct transfer_sender *sender, struct followed *followed,
                      enum followed_state state)
{
    if (followed->state != state) {
        leave_state(sender, followed);
        enter_state(sender, followed, state);
    }
}

static void set_unsent(struct transfer_sender *sender, struct followed *followed, uint64_t bytes)
{
    sender->unsent_bytes += bytes - followed->unsent_bytes;
    followed->unsent_bytes = bytes;
}

static uint64_t bytes_of(const struct value *value)
{
    return value->container == NULL ? value->string.size : container_data_bytes(value->container);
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
    set_unsent(sender, followed, bytes_of(value));
    enter_state(sender, followed, FOLLOWED_COPYING);
    (void)hash_table_set(hash_table_of(sender->followed[database]), key,
                         slice_of(&followed, sizeof(struct followed *)), &container_limits_default);
    sender->followed_count++;
}

static struct followed *find_followed(const struct transfer_sender *sender, uint32_t database,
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

/* Makes a followed key a dirty one. */
static void start_again(struct transfer_sender *sender, struct followed *followed)
{
    const struct large_value *value = &followed->value;
    record_queue_cancel(&sender->queue);
    mark_dirty(sender, value->database, value->key);
    (void)hash_table_remove(hash_table_of(sender->followed[value->database]), value->key, false);
    sender->followed_count--;
    for (uint32_t i = 0; i < sender->positions_count; i++) {
        struct saved_position *saved = &sender->positions[i];
        saved->followed = saved->followed == followed ? NULL : saved->followed;
    }
    set_unsent(sender, followed, 0);
    leave_state(sender, followed);
    free_followed(followed);
}

/* ---- Changes ---- */

/* A busy large key may have many changes undone, and must not begin again for each of them. */
static void on_section(void *context, enum journal_event event)
{
    struct transfer_sender *sender = context;
    struct record_queue *queue = &sender->queue;
    if (event == JOURNAL_BEGUN) {
        sender->sections = mem_grow(sender->sections, sender->sections_count,
                                    &sender->sections_capacity, sizeof(*sender->sections));
        sender->sections[sender->sections_count++] =
            (struct section){buf_size(&queue->records), queue->work, sender->positions_count};
        return;
    }
    const struct section *section = &sender->sections[--sender->sections_count];
    if (event == JOURNAL_UNDONE) {
        buf_truncate(&queue->records, section->queued_bytes);
        queue->work = section->queued_work;
        while (sender->positions_count > section->positions_count) {
            const struct saved_position *saved = &sender->positions[--sender->positions_count];
            if (saved->followed != NULL) {
                saved->followed->value.position = saved->position;
            }
        }
    }
    sender->positions_count = sender->sections_count == 0 ? 0 : sender->positions_count;
}

static void save_position(struct transfer_sender *sender, struct followed *followed)
{
    if (followed != NULL && sender->sections_count > 0) {
        sender->positions = mem_grow(sender->positions, sender->positions_count,
                                     &sender->positions_capacity, sizeof(*sender->positions));
        sender->positions[sender->positions_count++] =
            (struct saved_position){followed, followed->value.position};
    }
}

static void on_element(void *context, const struct element_change *change)
{
    struct transfer_sender *sender = context;
    if (change->kind == CONTAINER_COMMAND) {
        return;
    }
    if (!sender->is_changing) {
        sender->is_changing = true;
        sender->changing =
            sender->is_spoiled ? NULL : find_followed(sender, change->database, change->key);
        save_position(sender, sender->changing);
    }
    struct followed *followed = sender->changing;
    if (followed == NULL) {
        return;
    }
    /* A finished key may have expired on the target. Only a removal is still right then. */
    bool is_too_late = followed->state == FOLLOWED_FINISHED && change->kind != CONTAINER_REMOVE;
    if (is_too_late || !large_value_on_element(&followed->value, change)) {
        start_again(sender, followed);
        sender->changing = NULL;
    }
}

static void follow_mutation(struct transfer_sender *sender, struct followed *followed,
                            const struct mutation *mutation)
{
    enum mutation_kind kind = mutation->kind;
    bool is_open = followed->state != FOLLOWED_FINISHED;
    bool is_partial = kind == MUTATION_ELEMENTS
                          ? mutation->value != NULL
                          : is_open && (kind == MUTATION_APPEND || kind == MUTATION_SET_RANGE);
    if (is_partial) {
        if (large_value_on_mutation(&followed->value, mutation)) {
            set_unsent(sender, followed, followed->unsent_bytes + mutation->bytes.size);
            if (is_open) {
                set_state(sender, followed, FOLLOWED_COPYING);
            } else {
                start_again(sender, followed);
            }
        }
    } else if (kind != MUTATION_SET_EXPIRY || !is_open) {
        start_again(sender, followed);
    }
}

static bool is_reached(const struct transfer_sender *sender, uint32_t database, struct slice key)
{
    return database < sender->database ||
           (database == sender->database &&
            keyspace_scan_is_past(sender->keyspace, sender->cursor, key));
}

static void on_mutation(void *context, const struct mutation *mutation)
{
    struct transfer_sender *sender = context;
    uint32_t database = mutation->database;
    sender->is_changing = false;
    sender->is_spoiled |=
        mutation->kind == MUTATION_FLUSH || mutation->kind == MUTATION_SWAP_DATABASES;
    if (sender->is_spoiled) {
        return;
    }
    bool is_wanted = database < LIMIT_DATABASES
                         ? slot_set_has(&sender->slots, hash_slot(mutation->key))
                         : database == KEYSPACE_RETRIES && mutation->kind == MUTATION_SET;
    if (!is_wanted || !is_reached(sender, database, mutation->key)) {
        return;
    }
    struct followed *followed = find_followed(sender, database, mutation->key);
    if (followed == NULL) {
        mark_dirty(sender, database, mutation->key);
    } else if (!mutation->is_undo) {
        follow_mutation(sender, followed, mutation);
    }
}

/* ---- Steps ---- */

static void send_key(struct transfer_sender *sender, uint32_t database, const struct item *item)
{
    struct record_queue *queue = &sender->queue;
    struct slice key = keyspace_item_key(item);
    struct value value = keyspace_item_value(sender->keyspace, item);
    if (value_operations_of(value.type)->level > sender->target_level) {
        sender->is_spoiled = sender->needs_level = true;
        return;
    }
    if (database != KEYSPACE_RETRIES && large_value_is_above(&value, sender->large_bytes)) {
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

/* Orders the value if it is cold. The item may be NULL. */
static bool has_value(struct transfer_sender *sender, uint32_t database, const struct item *item)
{
    const enum load_rank rank = sender->is_finishing ? LOAD_FOR_CLIENT : LOAD_IN_BACKGROUND;
    const bool is_there = keyspace_want(sender->keyspace, database, item, rank) == WANTED_IS_THERE;
    sender->cold_count += !is_there;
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
            sender->dirty_count--;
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

static void send_pieces(struct transfer_sender *sender)
{
    struct record_queue *queue = &sender->queue;
    for (uint32_t looks = 0; looks < STEP_WORK_MAX && !record_queue_is_full(queue); looks++) {
        struct followed *followed = sender->first[FOLLOWED_COPYING];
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
        bool is_done = large_value_send(&followed->value, &value);
        uint64_t sent = buf_size(&queue->records) - size_before;
        bool has_rest = !is_done && followed->unsent_bytes > sent;
        set_unsent(sender, followed, has_rest ? followed->unsent_bytes - sent : 0);
        set_state(sender, followed, is_done ? FOLLOWED_COPIED : FOLLOWED_COPYING);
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
        set_state(sender, followed, FOLLOWED_FINISHED);
    }
}

static void visit_key(const struct item *item, void *context)
{
    struct transfer_sender *sender = context;
    sender->keys += sender->database < LIMIT_DATABASES;
    if (has_value(sender, sender->database, item)) {
        send_key(sender, sender->database, item);
    } else {
        mark_dirty(sender, sender->database, keyspace_item_key(item));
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
    sender->cold_count = 0;
    send_dirty(sender, true);
    send_pieces(sender);
    walk(sender);
    if (sender->copied_at == UINT64_MAX && sender->database == KEYSPACE_DATABASES &&
        sender->first[FOLLOWED_COPYING] == NULL && sender->cold_count == 0) {
        sender->copied_at = queue->taken + buf_size(&queue->records);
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
    struct transfer_progress progress = {
        .is_copied = queue->taken >= sender->copied_at,
        .is_spoiled = is_spoiled(sender),
        .needs_level = sender->needs_level,
        .awaits_values = sender->cold_count > 0 && queued == 0,
        .backlog_bytes = queued + sender->dirty_count * record_bytes + sender->unsent_bytes,
        .held_bytes = queue->records.capacity + sender->followed_count * sizeof(struct followed),
        .keys = sender->keys,
    };
    progress.is_level = progress.is_copied && !progress.is_spoiled && queued == 0 &&
                        sender->dirty_count == 0 && sender->first[FOLLOWED_COPYING] == NULL &&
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
    sender->recorder = (struct recorder){sender, on_element, on_mutation, on_section};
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
    mem_free(sender->sections);
    mem_free(sender->positions);
    mem_free(sender);
}
