/* keyspace_journal.c -- sections of the undo journal: see keyspace_journal.h, and
 * keyspace_journal_internal.h for the design. */
#include "kv/keyspace/keyspace_journal.h"

#include "base/mem.h"
#include "kv/keyspace/keyspace_journal_internal.h"

/* Of the table of saved keys, between sections. */
enum { KEPT_BUCKETS_MAX = 1024 };

void keyspace_journal_observe(struct keyspace *keyspace, journal_observer *observer, void *context)
{
    keyspace->observer = observer;
    keyspace->observer_context = context;
}

static void tell(const struct keyspace *keyspace, const struct journal_section *section,
                 enum journal_event event)
{
    if (keyspace->recorder != NULL && keyspace->recorder->on_section != NULL) {
        keyspace->recorder->on_section(keyspace->recorder->context, event);
    }
    if (section->is_observed && keyspace->observer != NULL) {
        keyspace->observer(keyspace->observer_context, event);
    }
}

void journal_destroy(struct keyspace *keyspace)
{
    struct journal *journal = keyspace->journal;
    ASSERT(keyspace->section == NULL);
    if (journal == NULL) {
        return;
    }
    while (journal->outermost.inner != NULL) {
        struct journal_section *section = journal->outermost.inner;
        journal->outermost.inner = section->inner;
        mem_free(section);
    }
    saved_keys_shrink(&journal->keys, 0);
    mem_free(journal->sets);
    mem_free(journal);
    keyspace->journal = NULL;
}

/* ---- The removals ---- */

void journal_save_removals(struct keyspace *keyspace, uint64_t hash)
{
    struct journal *journal = keyspace->journal;
    uint32_t set = removals_set_of(hash);
    if (journal->set_depths[set] == keyspace->section->depth) {
        return;
    }
    journal->sets = mem_grow(journal->sets, journal->sets_count, &journal->sets_capacity,
                             sizeof(*journal->sets));
    struct saved_set *saved = &journal->sets[journal->sets_count++];
    *saved = (struct saved_set){.set = set, .earlier_depth = journal->set_depths[set]};
    if (keyspace->removals.sets != NULL) {
        memcpy(saved->ways, keyspace->removals.sets[set], sizeof(saved->ways));
    }
    journal->set_depths[set] = keyspace->section->depth;
}

/* The outer section gets the sets that it has not saved itself. Depth 0 has saved all. */
static void keep_removals(struct journal *journal, const struct journal_section *section)
{
    uint32_t count = section->sets_count;
    for (uint32_t i = count; i < journal->sets_count; i++) {
        const struct saved_set *saved = &journal->sets[i];
        journal->set_depths[saved->set] = section->depth - 1;
        if (saved->earlier_depth != section->depth - 1) {
            journal->sets[count++] = *saved;
        }
    }
    journal->sets_count = count;
}

static void restore_removals(struct keyspace *keyspace, const struct journal_section *section)
{
    struct journal *journal = keyspace->journal;
    while (journal->sets_count > section->sets_count) {
        const struct saved_set *saved = &journal->sets[--journal->sets_count];
        memcpy(keyspace->removals.sets[saved->set], saved->ways, sizeof(saved->ways));
        journal->set_depths[saved->set] = saved->earlier_depth;
    }
    keyspace->removals.changed_index = section->removals_index;
}

/* ---- Sections ---- */

static struct journal_section *next_section(struct keyspace *keyspace)
{
    struct journal_section *outer = keyspace->section;
    if (keyspace->journal == NULL) {
        keyspace->journal = mem_alloc_zeroed(1, sizeof(*keyspace->journal));
        keyspace->journal->outermost.depth = 1;
    }
    if (outer == NULL) {
        return &keyspace->journal->outermost;
    }
    if (outer->inner == NULL) {
        outer->inner = mem_alloc_zeroed(1, sizeof(*outer->inner));
        outer->inner->outer = outer;
        outer->inner->depth = outer->depth + 1;
    }
    return outer->inner;
}

void keyspace_journal_begin(struct keyspace *keyspace, struct journal_mark *mark)
{
    struct journal_section *section = next_section(keyspace);
    list_init(&section->keys);
    section->state_hash = keyspace->state_hash;
    section->unpacked_bytes = keyspace->unpacked_bytes;
    section->released_bytes = keyspace->cold.released_bytes;
    section->field_changes = keyspace->field_changes;
    section->removals_index = keyspace->removals.changed_index;
    section->stats = keyspace->stats;
    section->retries = keyspace->retries;
    section->changes = keyspace->changes;
    if (section->changes != NULL) {
        change_log_mark(section->changes, &section->changes_mark);
    }
    section->sets_count = keyspace->journal->sets_count;
    section->flushed_count = keyspace->journal->flushed_count;
    section->has_databases = false;
    section->is_observed = keyspace->observer != NULL;
    keyspace->section = section;
    mark->depth = section->depth;
    tell(keyspace, section, JOURNAL_BEGUN);
}

/* Nothing is journaled until finish. */
static struct journal_section *end(struct keyspace *keyspace, const struct journal_mark *mark)
{
    struct journal_section *section = keyspace->section;
    ASSERT(section != NULL && section->depth == mark->depth);
    keyspace->section = NULL;
    return section;
}

static void finish(struct keyspace *keyspace, const struct journal_section *section,
                   enum journal_event event)
{
    keyspace->section = section->outer;
    if (section->outer == NULL) {
        saved_keys_shrink(&keyspace->journal->keys, KEPT_BUCKETS_MAX);
    }
    tell(keyspace, section, event);
}

void keyspace_journal_keep(struct keyspace *keyspace, const struct journal_mark *mark)
{
    struct journal_section *section = end(keyspace, mark);
    struct journal_section *outer = section->outer;
    if (outer == NULL) {
        journal_forget_keys(keyspace, section);
        journal_finish_flushes(keyspace);
    } else {
        journal_merge_keys(keyspace, section);
        if (section->has_databases && !outer->has_databases) {
            outer->has_databases = true;
            outer->databases = section->databases;
        }
    }
    keep_removals(keyspace->journal, section);
    if (section->changes != NULL) {
        change_log_keep(section->changes, &section->changes_mark);
    }
    finish(keyspace, section, JOURNAL_KEPT);
}

/* No field is due meanwhile, so that each can be changed. */
static void restore_keys(struct keyspace *keyspace, struct journal_section *section)
{
    keyspace_listener *listener = keyspace->listener;
    const struct expiry_clock clock = keyspace->expiry;
    keyspace->listener = NULL;
    keyspace->expiry = (struct expiry_clock){.due_ms = 0};
    journal_empty_keys(keyspace, section);
    if (section->has_databases) {
        journal_restore_databases(keyspace, section);
        journal_empty_keys(keyspace, section);
    }
    journal_restore_keys(keyspace, section);
    keyspace->listener = listener;
    keyspace->expiry = clock;
}

void keyspace_journal_undo(struct keyspace *keyspace, const struct journal_mark *mark)
{
    struct journal_section *section = end(keyspace, mark);
    restore_keys(keyspace, section);
    restore_removals(keyspace, section);
    keyspace->state_hash = section->state_hash;
    keyspace->unpacked_bytes = section->unpacked_bytes;
    keyspace->cold.released_bytes = section->released_bytes;
    keyspace->field_changes = section->field_changes;
    keyspace->retries = section->retries;
    keyspace->stats.mutations = section->stats.mutations;
    keyspace->stats.expired_keys = section->stats.expired_keys;
    keyspace->stats.expired_fields = section->stats.expired_fields;
    keyspace->stats.evicted_scripts = section->stats.evicted_scripts;
    if (section->changes != NULL) {
        change_log_rewind(section->changes, &section->changes_mark);
    }
    finish(keyspace, section, JOURNAL_UNDONE);
}
