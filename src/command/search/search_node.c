/* search_node.c -- see search_node.h. This file keeps the indexes equal to the catalog. */
#include "command/search/search_node.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/sort.h"
#include "command/search/cursors.h"
#include "command/search/search_node_internal.h"
#include "kv/keyspace/keyspace_limits.h"

/* ---- The watcher ---- */

struct change {
    struct search_node *node;
    struct slice key;
    const struct item *item;
};

static void note_key(void *context, struct live_index *index)
{
    const struct change *change = context;
    live_index_note_key(index, change->key, change->item);
    change->node->notes_count++;
    change->node->must_review |= index->is_stale;
}

static void on_key(void *context, struct slice key, const struct item *item)
{
    struct search_node *node = context;
    key_routes_visit(&node->site.routes, key, note_key, &(struct change){node, key, item});
}

static void note_removal(void *context, struct live_index *index)
{
    const struct change *change = context;
    live_index_note_removal(index, change->item);
}

static void on_removal(void *context, const struct item *item)
{
    const struct search_node *node = context;
    key_routes_visit(&node->site.routes, keyspace_item_key(item), note_removal,
                     &(struct change){.item = item});
}

static void on_row(void *context, struct slice key)
{
    struct search_node *node = context;
    node->must_review |= key.size > 0 && key.bytes[0] == CATALOG_ROW;
}

static void on_database(void *context)
{
    struct search_node *node = context;
    for (uint32_t i = 0; i < node->indexes.count; i++) {
        node->indexes.items[i]->is_stale = true;
        live_index_touch(node->indexes.items[i]);
        node->must_review = true;
    }
}

static void on_hidden(void *context)
{
    struct search_node *node = context;
    node->hidden_changes++;
    for (uint32_t i = 0; i < node->indexes.count; i++) {
        live_index_note_hidden(node->indexes.items[i]);
    }
}

static bool wants_pause(void *context)
{
    enum { PAUSE_NOTES = 1000 };
    struct search_node *node = context;
    const bool is_due = node->notes_count >= PAUSE_NOTES;
    node->notes_count = is_due ? 0 : node->notes_count;
    return is_due;
}

static void pause_write(void *context)
{
    const struct search_host *host = &((const struct search_node *)context)->site.host;
    if (host->pause != NULL) {
        host->pause(host->context);
    }
}

/* ---- Following the catalog ---- */

static void append(struct index_list *list, struct live_index *index)
{
    list->items = mem_grow(list->items, list->count, &list->capacity, sizeof(struct live_index *));
    list->items[list->count++] = index;
}

static int compare_with_name(const void *name, const void *index)
{
    return slice_compare(*(const struct slice *)name,
                         buf_slice(&(*(struct live_index *const *)index)->name));
}

static int compare_indexes(const void *a, const void *b)
{
    const struct slice name = buf_slice(&(*(struct live_index *const *)a)->name);
    return compare_with_name(&name, b);
}

static struct live_index *find_in(const struct index_list *list, struct slice name)
{
    struct live_index **found = list->count == 0
                                    ? NULL
                                    : bsearch(&name, list->items, list->count,
                                              sizeof(struct live_index *), compare_with_name);
    return found == NULL ? NULL : *found;
}

static void retire(struct search_node *node, struct live_index *index)
{
    search_jobs_abandon(node, index);
    live_index_retire(index);
    append(&node->retired, index);
}

struct review {
    struct search_node *node;
    struct index_list indexes;
};

static void review_entry(void *context, const struct catalog_entry *entry)
{
    struct review *review = context;
    struct live_index *index = find_in(&review->node->indexes, entry->name);
    const bool is_equal = index != NULL && index->first_index == entry->first_index &&
                          slice_equals(buf_slice(&index->definition), entry->schema);
    if (index == NULL || index->is_stale || !(is_equal || live_index_alter(index, entry))) {
        const uint64_t uses = index == NULL ? 0 : index->uses;
        index = live_index_create(&review->node->site, entry);
        index->uses = uses;
    }
    append(&review->indexes, index);
}

static bool needs_review(const struct search_node *node)
{
    const struct keyspace *keyspace = node->site.keyspace;
    return node->must_review ||
           (keyspace != NULL &&
            (node->is_off != (keyspace_json_choice(keyspace) == JSON_CHOICE_NO) ||
             node->level != keyspace_level(keyspace)));
}

/* An index that was dropped and defined again in the same way has missed no change, and stays. */
static void review_catalog(struct search_node *node)
{
    if (!needs_review(node)) {
        return;
    }
    node->must_review = false;
    node->is_off = keyspace_json_choice(node->site.keyspace) == JSON_CHOICE_NO;
    node->level = keyspace_level(node->site.keyspace);
    for (uint32_t i = 0; i < node->indexes.count; i++) {
        live_index_note_level(node->indexes.items[i], node->level);
    }
    struct review review = {.node = node};
    if (!node->is_off) {
        catalog_visit(node->site.keyspace, review_entry, &review);
    }
    if (review.indexes.count > 1) {
        sort_stable(review.indexes.items, review.indexes.count, sizeof(struct live_index *),
                    compare_indexes);
    }
    for (uint32_t i = 0; i < node->indexes.count; i++) {
        struct live_index *index = node->indexes.items[i];
        const struct live_index *successor = find_in(&review.indexes, buf_slice(&index->name));
        if (node->cursors != NULL &&
            (successor == NULL || !live_index_is_continued(index, successor))) {
            cursors_drop_index(node->cursors, buf_slice(&index->name));
        }
        if (successor != index) {
            retire(node, index);
        }
    }
    mem_free(node->indexes.items);
    node->indexes = review.indexes;
    keyspace_set_watcher(node->site.keyspace, &node->watcher, node->indexes.count > 0);
}

struct live_index *search_node_find(struct search_node *node, struct slice name)
{
    review_catalog(node);
    return find_in(&node->indexes, name);
}

/* ---- Life ---- */

struct search_node *search_node_create(const struct search_host *host, uint64_t seed)
{
    struct search_node *node = mem_alloc_zeroed(1, sizeof(*node));
    node->site = (struct search_site){.host = *host, .seed = seed, .walks = node->walks};
    node->watcher = (struct watcher){node,        on_key,    on_removal,  on_row,
                                     on_database, on_hidden, wants_pause, pause_write};
    list_init(&node->site.busy);
    list_init(&node->site.debtors);
    list_init(&node->jobs);
    return node;
}

void search_node_attach(struct search_node *node, struct keyspace *keyspace)
{
    while (node->indexes.count > 0) {
        retire(node, node->indexes.items[--node->indexes.count]);
    }
    if (node->site.keyspace != NULL) {
        keyspace_set_watcher(node->site.keyspace, NULL, false);
    }
    /* The first turn or query reads the catalog, so a replay before that marks nothing. */
    node->site.keyspace = keyspace;
    node->must_review = keyspace != NULL;
    node->is_newly_attached = keyspace != NULL;
}

static void destroy_freed(struct index_list *retired)
{
    for (uint32_t i = retired->count; i-- > 0;) {
        if (live_index_try_destroy(retired->items[i])) {
            retired->items[i] = retired->items[--retired->count];
        }
    }
}

void search_node_destroy(struct search_node *node)
{
    ASSERT(node->jobs_count == 0);
    search_node_attach(node, NULL);
    while (node->retired.count > 0) {
        live_index_work(node->retired.items[node->retired.count - 1], UINT64_MAX);
        destroy_freed(&node->retired);
    }
    if (node->cursors != NULL) {
        cursors_destroy(node->cursors);
    }
    search_site_deinit(&node->site);
    mem_free(node->indexes.items);
    mem_free(node->retired.items);
    mem_free(node);
}

struct cursors *search_node_cursors(struct search_node *node)
{
    if (node->cursors == NULL) {
        node->cursors = cursors_create(node->site.seed);
    }
    return node->cursors;
}

/* ---- Turns ---- */

static struct live_index *busy_index_of(struct list *link)
{
    return LIST_MEMBER(link, struct live_index, busy_link);
}

/* Nothing would put such an index back when its walk has memory again, when it is released, or
 * when its value arrives. */
static bool stays_busy(const struct live_index *index)
{
    return (index->wait.is_waiting && !index->is_retired) ||
           (index->build.walk != NULL ? index->build.walk->first == index : index->is_held);
}

/* The indexes take turns until the slice is over, or none of them can go on. */
static void work_on_indexes(struct search_node *node)
{
    struct list *busy = &node->site.busy;
    uint64_t end_us = 0;
    uint64_t slice_steps = 0;
    const struct live_index *idle = NULL; /* the first one since which none has made a step */
    while (!list_is_empty(busy) && busy_index_of(busy->next) != idle) {
        struct live_index *index = busy_index_of(busy->next);
        const uint64_t steps = index->task.work.steps;
        if (live_index_is_congested(index)) {
            search_jobs_evict(node, index);
        }
        const bool has_work = live_index_has_work(index);
        if (has_work) {
            end_us = end_us != 0 ? end_us : search_site_now_us(&node->site) + SEARCH_SLICE_US;
            search_jobs_work_on(node, index, end_us);
        }
        list_remove(&index->busy_link);
        const bool stays = stays_busy(index) || live_index_has_work(index);
        if (stays) {
            list_push_back(busy, &index->busy_link);
        }
        idle = index->task.work.steps != steps ? NULL : idle == NULL && stays ? index : idle;
        if (has_work && (search_site_now_us(&node->site) >= end_us ||
                         (slice_steps += index->task.work.steps - steps) >= SEARCH_SLICE_STEPS)) {
            break;
        }
    }
    destroy_freed(&node->retired);
}

/* An index that writes wait for, or NULL. */
static struct live_index *find_behind(const struct search_node *node)
{
    const struct list *debtors = &node->site.debtors;
    return list_is_empty(debtors) ? NULL
                                  : LIST_MEMBER(debtors->next, struct live_index, debtor_link);
}

/* No cursor is due at time 0. */
static uint64_t find_cursors_due_ms(const struct search_node *node)
{
    return node->cursors == NULL ? UINT64_MAX : cursors_expire(node->cursors, 0);
}

bool search_node_turn(struct search_node *node)
{
    node->has_completed = false;
    review_catalog(node);
    search_jobs_review(node);
    work_on_indexes(node);
    struct live_index *behind = find_behind(node);
    if (behind != NULL) { /* a slice of its own, so that builds of other indexes delay no write */
        search_jobs_work_on(node, behind, search_site_now_us(&node->site) + SEARCH_SLICE_US);
    }
    search_jobs_run(node);
    if (find_cursors_due_ms(node) != UINT64_MAX) {
        (void)cursors_expire(node->cursors, search_site_now_ms(&node->site));
        cursors_end_use(node->cursors);
    }
    return node->has_completed || search_node_has_work(node);
}

bool search_node_has_work(const struct search_node *node)
{
    for (struct list *link = node->site.busy.next; link != &node->site.busy; link = link->next) {
        if (live_index_has_work(busy_index_of(link))) {
            return true;
        }
    }
    return needs_review(node) || search_jobs_have_work(node);
}

uint64_t search_node_due_ms(const struct search_node *node)
{
    return min_u64(search_jobs_due_ms(node), find_cursors_due_ms(node));
}

bool search_node_is_rebuilding(const struct search_node *node)
{
    if (!node->is_newly_attached) {
        return false;
    }
    /* A cold index is busy, or else the first member of its walk is. */
    for (struct list *link = node->site.busy.next; link != &node->site.busy; link = link->next) {
        const struct live_index *index = busy_index_of(link);
        if (index->maintenance.is_cold && !index->is_retired &&
            !index_build_lacks_memory(&index->build)) {
            return true;
        }
    }
    return needs_review(node) && catalog_count_indexes(node->site.keyspace) > 0;
}

void search_node_note_caught_up(struct search_node *node)
{
    node->is_newly_attached = search_node_is_rebuilding(node);
}

bool search_node_is_behind(const struct search_node *node)
{
    return find_behind(node) != NULL;
}

/* ---- Figures ---- */

uint64_t search_node_bytes(const struct search_node *node)
{
    const uint64_t bytes = node->site.version_bytes + node->site.index_bytes + node->job_bytes;
    return node->cursors == NULL ? bytes
                                 : bytes + cursors_figures(node->cursors, slice_of(NULL, 0)).bytes;
}

uint64_t search_node_job_bytes(const struct search_node *node)
{
    return node->job_bytes;
}

uint64_t search_node_lasting_bytes(const struct search_node *node)
{
    return node->site.lasting_bytes;
}

uint64_t search_node_freeing_bytes(const struct search_node *node)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < node->retired.count; i++) {
        bytes += node->retired.items[i]->bytes;
    }
    return bytes;
}

struct key_share {
    const struct item *item;
    uint64_t bytes;
};

static void add_share(void *context, struct live_index *index)
{
    struct key_share *share = context;
    share->bytes += live_index_has_type(index, share->item) ? index->document_bytes : 0;
}

uint64_t search_node_key_bytes(const struct search_node *node, const struct item *item)
{
    struct key_share share = {item, 0};
    key_routes_visit(&node->site.routes, keyspace_item_key(item), add_share, &share);
    return share.bytes;
}

uint32_t search_node_indexes_count(const struct search_node *node)
{
    return node->indexes.count;
}

uint64_t search_node_builds_state(const struct search_node *node)
{
    uint64_t state = 0;
    for (uint32_t i = 0; i < node->indexes.count; i++) {
        const struct live_index *index = node->indexes.items[i];
        const bool builds = index->build.walk != NULL && !index->build.walk->lacks_memory;
        state = hash_mix(state, builds ? 1 + index->whole_fields : 0);
    }
    return state;
}

/* The query is not parsed here. It can only use a new field by its name, or as one of the texts. */
bool search_node_may_wait(const struct search_node *node, struct slice name,
                          struct text_list arguments)
{
    const struct live_index *index = find_in(&node->indexes, name);
    if (index == NULL || index->build.walk == NULL || index->build.walk->lacks_memory) {
        return false;
    }
    bool may_wait = index->whole_fields == 0;
    for (uint32_t i = index->whole_fields; i < index->schema->fields_count && !may_wait; i++) {
        const struct schema_field *field = &index->schema->fields[i];
        may_wait = field->type == FIELD_TEXT;
        for (uint32_t k = 0; k < arguments.count && !may_wait; k++) {
            may_wait = memmem(arguments.items[k].bytes, arguments.items[k].size, field->name.bytes,
                              field->name.size) != NULL;
        }
    }
    return may_wait;
}

void search_node_visit(const struct search_node *node, index_state_visitor *visit, void *context)
{
    for (uint32_t i = 0; i < node->indexes.count; i++) {
        const struct live_index *index = node->indexes.items[i];
        const struct index_state state = live_index_state(index);
        visit(context, buf_slice(&index->name), &state);
    }
}
