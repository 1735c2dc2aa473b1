/* transfer_sender_changes.c -- follows the writes to keys that the sender's walk has reached. */
#include "command/transfer/transfer_sender_internal.h"

#include "base/mem.h"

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
            sender->is_spoiled ? NULL : sender_find_followed(sender, change->database, change->key);
        save_position(sender, sender->changing);
    }
    struct followed *followed = sender->changing;
    if (followed == NULL) {
        return;
    }
    /* A finished key may have expired on the target. Only a removal is still right then. */
    bool is_too_late = followed->state == FOLLOWED_FINISHED && change->kind != CONTAINER_REMOVE;
    if (is_too_late || !large_value_on_element(&followed->value, change)) {
        sender_start_again(sender, followed);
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
        if (kind == MUTATION_ELEMENTS) {
            (void)sender_check_level(sender, mutation->value);
            sender_weigh_followed(sender, followed, mutation->value);
        }
        if (large_value_on_mutation(&followed->value, mutation)) {
            sender_set_unsent(sender, followed, followed->unsent_bytes + mutation->bytes.size);
            if (is_open) {
                sender_set_state(sender, followed, FOLLOWED_CHANGED);
            } else {
                sender_start_again(sender, followed);
            }
        }
    } else if (kind != MUTATION_SET_EXPIRY || !is_open) {
        sender_start_again(sender, followed);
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
    struct followed *followed = sender_find_followed(sender, database, mutation->key);
    const uint64_t dirty_before = sender->dirty_count;
    if (followed == NULL) {
        sender_mark_dirty(sender, database, mutation->key);
    } else if (!mutation->is_undo) {
        follow_mutation(sender, followed, mutation);
    }
    if (sender->dirty_count > dirty_before && mutation->value != NULL) {
        sender_weigh_dirty(sender, mutation->value);
    }
}

struct recorder sender_make_recorder(struct transfer_sender *sender)
{
    return (struct recorder){sender, on_element, on_mutation, on_section};
}
