/* keyspace_journal_keys.c -- the keys of the undo journal: see keyspace_journal_internal.h and
 * keyspace_journal_hooks.h. */
#include "base/min_max.h"
#include "base/pause.h"
#include "kv/cold_parts.h"
#include "kv/inverse_log.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_journal_internal.h"
#include "kv/types/container_types.h"
#include "kv/types/type_table.h"

/* A log may cost this much more than a copy of its value, so that a few changes need no copy. */
enum { LOG_SLACK_BYTES = 4096 };

/* The step of a string is followed by the bytes that were overwritten. */
struct string_step {
    uint64_t offset;
    uint64_t size; /* of the whole string */
};

static struct saved_key *saved_key_of(struct list *link)
{
    return LIST_MEMBER(link, struct saved_key, link);
}

static struct saved_name name_of(const struct keyspace *keyspace, const struct spot *spot)
{
    return (struct saved_name){spot->key, spot->hash, spot->database->slot,
                               keyspace->section->depth};
}

static struct saved_key *find(const struct keyspace *keyspace, const struct spot *spot)
{
    const struct saved_name name = name_of(keyspace, spot);
    struct saved_key *saved = saved_keys_find(&keyspace->journal->keys, &name);
    ASSERT(saved != NULL);
    return saved;
}

/* False: its database is set aside. */
static bool find_spot(struct keyspace *keyspace, const struct saved_key *saved, struct spot *out)
{
    uint32_t number = keyspace_database_of_slot(keyspace, saved->name.slot);
    if (number < KEYSPACE_DATABASES) {
        *out = keyspace_spot(keyspace, number, saved->name.key);
    }
    return number < KEYSPACE_DATABASES;
}

/* ---- Saving ---- */

void journal_save_key(struct keyspace *keyspace, const struct spot *spot)
{
    struct saved_keys *keys = &keyspace->journal->keys;
    const struct saved_name name = name_of(keyspace, spot);
    struct saved_key *saved = saved_keys_find(keys, &name);
    if (saved != NULL) {
        saved->may_drop = false;
        return;
    }
    const bool may_drop =
        keyspace->cold.has_stubs && spot->link != NULL && cold_may_drop(keyspace, spot);
    saved = saved_keys_add(keys, &name, &keyspace->section->keys);
    saved->may_drop = may_drop;
    if (spot->link == NULL) {
        saved->was_absent = true;
        return;
    }
    const struct item *item = *spot->link;
    saved->origin = saved;
    saved->expiry_ms = keyspace_item_expiry(item);
    saved->modified_index = item->modified_index;
    saved->access = item->access;
    if (item->type != VALUE_TYPE_STRING) {
        saved->encoding = item_facts(item).encoding;
        saved->unwatched_index = item_unwatched_index(item);
    }
}

bool journal_has_key(const struct keyspace *keyspace, const struct database *database,
                     struct slice key)
{
    struct saved_name name = {key, dict_hash(&database->dict, key), database->slot,
                              keyspace->section->depth};
    while (name.depth > 0 && saved_keys_find(&keyspace->journal->keys, &name) == NULL) {
        name.depth--;
    }
    return name.depth > 0;
}

/* The item has the value that was live at this key, or a copy of it. */
static void hold(struct saved_key *saved, struct item *item)
{
    saved->origin->held = item;
    saved->origin = NULL;
}

static bool holds_small_item(const struct saved_key *saved)
{
    return (const void *)saved->held == saved->small_item;
}

/* The caller owns the result, which may be NULL. */
static struct item *take_held(struct saved_key *saved)
{
    struct item *item = saved->held;
    if (holds_small_item(saved)) {
        item = item_remake(item, item_key(item), item->is_volatile);
    }
    saved->held = NULL;
    return item;
}

static void hold_copy(struct keyspace *keyspace, struct saved_key *saved, const struct value *value)
{
    const struct saved_key *origin = saved->origin;
    bool is_volatile = origin->expiry_ms != KEYSPACE_NEVER;
    hold(saved, value->container == NULL
                    ? item_create(origin->name.key, value, is_volatile)
                    : item_create_container(origin->name.key,
                                            keyspace_copy_stored(keyspace, value->container),
                                            is_volatile));
}

/* Returns whether the value at the key is still live. */
static bool bound_log(struct keyspace *keyspace, struct saved_key *saved, const struct value *value)
{
    /* An undo in a copy would have to load the cold parts that were removed. */
    const uint64_t bytes = value->container == NULL
                               ? value->string.size
                               : container_data_bytes(value->container) +
                                     cold_parts_removed_bytes(container_parts_of(value->container));
    if (buf_size(&saved->origin->log) + saved->origin->work > bytes + LOG_SLACK_BYTES) {
        hold_copy(keyspace, saved, value);
    }
    return saved->origin != NULL;
}

/* Copying a short string costs less than replacing its item in all tables. */
bool journal_allows_overwrite(struct keyspace *keyspace, const struct spot *spot)
{
    struct saved_key *saved = find(keyspace, spot);
    struct item *item = *spot->link;
    if (saved->origin != NULL && !item->is_boxed) {
        void *room = saved->origin->small_item;
        hold(saved, item_copy_to(item, room, sizeof(saved->small_item))
                        ? room
                        : item_remake(item, spot->key, item->is_volatile));
    }
    return saved->origin == NULL;
}

/* A write replaces a string without a box completely, and the journal saves it at that point. */
void journal_save_range(struct keyspace *keyspace, const struct spot *spot, uint64_t offset,
                        uint64_t size)
{
    struct saved_key *saved = find(keyspace, spot);
    const struct value value = item_value(*spot->link);
    if (saved->origin == NULL || !(*spot->link)->is_boxed || !bound_log(keyspace, saved, &value)) {
        return;
    }
    struct buf *log = &saved->origin->log;
    const struct string_step step = {min_u64(offset, value.string.size), value.string.size};
    size_t begin = inverse_log_begin(log, &step, sizeof(step));
    buf_append(log, value.string.bytes + step.offset, min_u64(size, step.size - step.offset));
    inverse_log_end(log, begin);
}

/* A key that is absent again needs no undo. */
static void note_gone(struct keyspace *keyspace, struct saved_key *saved)
{
    if (saved->was_absent) {
        saved_keys_remove(&keyspace->journal->keys, saved);
    }
}

/* Takes over the item that a key had. */
static void take_item(struct keyspace *keyspace, struct saved_key *saved, struct item *item)
{
    if (saved->origin != NULL) {
        hold(saved, item);
    } else {
        garbage_add_item(&keyspace->garbage, item);
    }
}

void journal_take_item(struct keyspace *keyspace, const struct spot *spot, struct item *item,
                       bool is_replaced)
{
    struct saved_key *saved = find(keyspace, spot);
    /* Otherwise a script that reads and removes cold values would keep them all in memory. */
    if (saved->may_drop && saved->origin == saved && buf_size(&saved->log) == 0) {
        item_make_stub(item);
    }
    take_item(keyspace, saved, item);
    if (!is_replaced) {
        note_gone(keyspace, saved);
    }
}

struct saved_key *journal_move_from(struct keyspace *keyspace, const struct spot *spot)
{
    struct saved_key *saved = find(keyspace, spot);
    struct saved_key *origin = saved->origin;
    saved->origin = NULL;
    note_gone(keyspace, saved);
    return origin;
}

void journal_move_to(struct keyspace *keyspace, const struct spot *spot, struct saved_key *origin)
{
    find(keyspace, spot)->origin = origin;
}

/* ---- Changes of containers ---- */

bool journal_begin_change(struct keyspace *keyspace, const struct spot *spot,
                          const struct item *item)
{
    struct saved_key *saved = find(keyspace, spot);
    if (saved->origin != NULL && item_container(item)->is_pack) {
        hold_copy(keyspace, saved, &(struct value){.container = item_container(item)});
    }
    if (saved->origin == NULL ||
        (cold_parts_exist(item_parts(item)) &&
         !bound_log(keyspace, saved, &(struct value){.container = item_container(item)}))) {
        return false;
    }
    keyspace->journal->changing = saved;
    return true;
}

/* A container is whole whenever it tells of a change, so it can be copied then. One that is emptied
 * keeps its elements, and is held afterwards. */
static void on_element(void *context, const struct element_change *change)
{
    struct keyspace *keyspace = context;
    struct saved_key *saved = keyspace->journal->changing;
    if (saved != NULL && !keyspace->journal->change->is_emptied) {
        const struct undo_operations *undo = container_types[change->container->type].undo;
        /* Copying cold parts would evict those that the command has borrowed from the cache. */
        if (!cold_parts_exist(container_parts_of(change->container)) &&
            !bound_log(keyspace, saved, &(struct value){.container = change->container})) {
            journal_end_change(keyspace);
        } else if (undo->log != NULL) {
            saved->origin->work += undo->log(&saved->origin->log, change);
        }
    }
    if (keyspace->recorder != NULL) {
        keyspace->recorder->on_element(keyspace->recorder->context, change);
    }
}

void journal_listen(const struct keyspace_change *change)
{
    struct journal *journal = change->keyspace->journal;
    struct container *container = item_container(change->item);
    journal->change = change;
    container_listen(container, change->database, change->key, on_element, change->keyspace);
    const struct undo_operations *undo = container_types[container->type].undo;
    if (undo->listen != NULL) {
        undo->listen(container, &journal->changing->origin->log);
    }
}

void journal_end_change(struct keyspace *keyspace)
{
    struct journal *journal = keyspace->journal;
    if (journal->changing != NULL) {
        const struct undo_operations *undo = container_types[journal->change->item->type].undo;
        if (undo->listen != NULL) {
            undo->listen(NULL, NULL);
        }
    }
    journal->changing = NULL;
}

/* ---- The end of a section ---- */

static void forget(struct keyspace *keyspace, struct saved_key *saved)
{
    if (saved->held != NULL && !holds_small_item(saved)) {
        garbage_add_item(&keyspace->garbage, saved->held);
    }
    saved_keys_remove(&keyspace->journal->keys, saved);
}

void journal_forget_keys(struct keyspace *keyspace, struct journal_section *section)
{
    while (!list_is_empty(&section->keys)) {
        forget(keyspace, saved_key_of(section->keys.next));
    }
}

/* The same key in the outer section, or NULL. */
static struct saved_key *find_outer(const struct keyspace *keyspace, const struct saved_key *saved)
{
    struct saved_name name = saved->name;
    name.depth--;
    return saved_keys_find(&keyspace->journal->keys, &name);
}

/* Many inner sections must not add up to what one section would not hold. */
static void bound_outer(struct keyspace *keyspace, struct saved_key *outer)
{
    struct spot spot;
    if ((outer->origin == NULL && !outer->was_absent) || !find_spot(keyspace, outer, &spot)) {
        return;
    }
    if (spot.link == NULL) {
        note_gone(keyspace, outer);
    } else if (outer->origin != NULL) {
        const struct value value = item_value(*spot.link);
        (void)bound_log(keyspace, outer, &value);
    }
}

/* Each pass needs the results of the one before for all keys, because values move between them. */
void journal_merge_keys(struct keyspace *keyspace, struct journal_section *section)
{
    struct list *keys = &section->keys;
    for (struct list *link = keys->next; link != keys; link = link->next) {
        struct saved_key *saved = saved_key_of(link);
        const struct saved_key *outer = find_outer(keyspace, saved);
        struct saved_key *heir = outer == NULL ? saved : outer->origin;
        saved->heir = heir;
        if (heir != NULL && heir != saved) {
            buf_append_slice(&heir->log, buf_slice(&saved->log));
            heir->work += saved->work;
            heir->held = take_held(saved);
        }
    }
    for (struct list *link = keys->next; link != keys; link = link->next) {
        struct saved_key *saved = saved_key_of(link);
        saved->origin = saved->origin == NULL ? NULL : saved->origin->heir;
    }
    while (!list_is_empty(keys)) {
        struct saved_key *saved = saved_key_of(keys->next);
        struct saved_key *outer = find_outer(keyspace, saved);
        if (outer == NULL) {
            saved->name.depth--;
            list_remove(&saved->link);
            list_push_back(&section->outer->keys, &saved->link);
        } else {
            outer->origin = saved->origin;
            forget(keyspace, saved);
            bound_outer(keyspace, outer);
        }
    }
}

/* ---- Undo ---- */

void journal_empty_keys(struct keyspace *keyspace, struct journal_section *section)
{
    for (struct list *link = section->keys.next; link != &section->keys; link = link->next) {
        struct saved_key *saved = saved_key_of(link);
        struct spot spot;
        pause_after(PAUSE_ELEMENT_BYTES);
        if (find_spot(keyspace, saved, &spot) && spot.link != NULL) {
            keyspace_preserve(keyspace, &spot);
            take_item(keyspace, saved, keyspace_take(keyspace, &spot));
        }
    }
}

static void undo_in_string(struct item *item, struct slice log)
{
    while (log.size > 0) {
        struct string_step step;
        struct slice bytes = inverse_log_take(&log, &step, sizeof(step));
        item_truncate_box(item, step.size);
        memcpy(item_bytes(item) + step.offset, bytes.bytes, bytes.size);
    }
}

static void undo_in_container(struct keyspace *keyspace, const struct saved_key *saved,
                              struct item *item, uint32_t slot)
{
    struct container *container =
        container_open(item_container(item), keyspace->databases[0].dict.hash_seed);
    struct full_container *full = container_as_full(container);
    full->changes = 0;
    full->is_frugal = true;
    const struct container_type *type = &container_types[item->type];
    type->undo->apply(container, buf_slice(&saved->log));
    if (type->set_unwatched_index != NULL) {
        type->set_unwatched_index(container, saved->unwatched_index);
    }
    container->encoding = saved->encoding;
    large_containers_unwatch(full);
    container = container_close(container);
    container_parts_moved(container, slot);
    large_containers_watch(&keyspace->large, slot, container);
    item_set_container(item, container);
    item_set_timed(item, false); /* keyspace_attach finds that out again */
}

static void restore(struct keyspace *keyspace, struct saved_key *saved, const struct spot *spot)
{
    struct item *item = take_held(saved);
    bool is_volatile = saved->expiry_ms != KEYSPACE_NEVER;
    ASSERT(item != NULL && spot->link == NULL);
    if (item->is_volatile != is_volatile || !slice_equals(item_key(item), spot->key)) {
        struct item *shell = item;
        item = item_remake(shell, spot->key, is_volatile);
        item_free_shell(shell);
    }
    /* A stub was only removed or replaced, so its row is still right. */
    const bool is_stub = item_is_stub(item);
    if (item->type == VALUE_TYPE_STRING) {
        undo_in_string(item, buf_slice(&saved->log));
    } else if (!is_stub) {
        undo_in_container(keyspace, saved, item, spot->database->slot);
    }
    const bool was_counted = keyspace_is_fresh(keyspace, spot->number, item);
    item->modified_index = saved->modified_index & ITEM_INDEX_MASK;
    item->access = saved->access & ACCESS_MASK;
    keyspace_attach(keyspace, spot, item, saved->expiry_ms);
    if (!was_counted && !is_stub) {
        cold_note_unsaved(keyspace, item, item_value_memory(item));
    }
    if (!is_stub) {
        keyspace_note_rewritten(keyspace, spot, item);
    }
}

void journal_restore_keys(struct keyspace *keyspace, struct journal_section *section)
{
    while (!list_is_empty(&section->keys)) {
        struct saved_key *saved = saved_key_of(section->keys.next);
        struct spot spot;
        pause_after(PAUSE_ELEMENT_BYTES);
        bool has_database = find_spot(keyspace, saved, &spot);
        if (!saved->was_absent) {
            ASSERT(has_database);
            restore(keyspace, saved, &spot);
        }
        if (has_database && keyspace->recorder != NULL) {
            const struct mutation mutation = {
                .kind = MUTATION_DELETE, .database = spot.number, .key = spot.key, .is_undo = true};
            keyspace->recorder->on_mutation(keyspace->recorder->context, &mutation);
        }
        saved_keys_remove(&keyspace->journal->keys, saved);
    }
}
