/* live_index.c -- see live_index.h. */
#include "command/search/live_index.h"

#include "base/assert.h"
#include "base/fiber.h"
#include "base/level.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "command/search/document_reader.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_watcher.h"

enum {
    /* Writes are slowed while the marks stand for more work than this, or are more than this. */
    BACKLOG_STEPS = 20 * 1000 * 1000,
    BACKLOG_MARKS = 16 * 1024,
    /* While all indexes together have more marks than this, each may have only a few. */
    NODE_BACKLOG_MARKS = 64 * 1024,
    CROWDED_BACKLOG_MARKS = 64,
    /* Marks pile up while the index is held, or when one entry changes very many keys. */
    CONGESTED_BYTES = 32 * 1024 * 1024,
    MARK_BYTES_MAX = 128 * 1024 * 1024,
    MARK_STEPS_MIN = 100,
    /* Under load, maintenance earns a step for this many steps of indexing or searching. It goes
     * first once it has earned a slice. */
    MAINTENANCE_DIVISOR = 2,
    MAINTENANCE_STEPS_MIN = 200 * 1000,
    MAINTENANCE_STEPS_MAX = 10 * 1000 * 1000,
    /* A change may overrun its slice by this much, because a paused one keeps queries waiting. */
    GRACE_US = 250,
};

void live_index_touch(struct live_index *index)
{
    struct search_site *site = index->site;
    const uint64_t bytes = sizeof(*index) + index->bytes + index->view_bytes + index->marks.bytes;
    /* The share of documents that are removed but not freed yet does not last. */
    const uint64_t lasting_bytes =
        index->is_stale || index->is_retired
            ? 0
            : minus_u64(index->lasting_bytes, index->removals * index->document_bytes);
    site->index_bytes += bytes - index->counted_bytes;
    site->lasting_bytes += lasting_bytes - index->counted_lasting_bytes;
    index->counted_bytes = bytes;
    index->counted_lasting_bytes = lasting_bytes;
    if (list_is_empty(&index->busy_link)) {
        list_push_back(&site->busy, &index->busy_link);
    }
    if (index->debt == 0 || index->is_held || index->is_retired) {
        list_remove(&index->debtor_link);
    } else if (list_is_empty(&index->debtor_link)) {
        list_push_back(&site->debtors, &index->debtor_link);
    }
}

/* ---- Marks ---- */

bool live_index_has_type(const struct live_index *index, const struct item *item)
{
    return keyspace_item_type(item) == (index->schema->is_json ? VALUE_TYPE_JSON : VALUE_TYPE_HASH);
}

/* Returns false if the key was marked already. */
static bool add_mark(struct live_index *index, struct slice key)
{
    const bool is_added =
        key_queue_find(&index->marks, key) == NULL && key_queue_push(&index->marks, key) != NULL;
    index->site->marks_count += is_added;
    return is_added;
}

void live_index_mark(struct live_index *index, struct slice key)
{
    (void)add_mark(index, key);
    live_index_touch(index);
}

static uint64_t backlog_max(const struct live_index *index)
{
    const bool is_crowded = index->site->marks_count > NODE_BACKLOG_MARKS;
    return min_u64(BACKLOG_STEPS / index->mark_steps + 1,
                   is_crowded ? CROWDED_BACKLOG_MARKS : BACKLOG_MARKS);
}

void live_index_note_key(struct live_index *index, struct slice key, const struct item *item)
{
    if (index->is_stale || (index->build.is_first && key_walk_will_reach(index, key))) {
        return;
    }
    /* A key that is hidden now may have been visible at the instant of a part. */
    key_versions_keep(&index->versions, key,
                      item != NULL && live_index_has_type(index, item) ? item : NULL);
    if (add_mark(index, key) && index->marks.count > 1) {
        index->is_stale = index->marks.bytes > MARK_BYTES_MAX;
        if (index->marks.count > backlog_max(index) && !index->is_held) {
            /* Two for one, so that the backlog shrinks. */
            index->debt = min_u64(index->debt + 2, 4 * BACKLOG_MARKS);
        }
    }
    live_index_touch(index);
}

void live_index_note_removal(struct live_index *index, const struct item *item)
{
    struct queued_key *mark = key_queue_find(&index->marks, keyspace_item_key(item));
    if (mark != NULL && !mark->is_flagged && live_index_has_type(index, item)) {
        mark->is_flagged = true;
        index->removals++;
        live_index_touch(index);
    }
}

static bool has_byte(struct slice text, int byte)
{
    return text.size > 0 && memchr(text.bytes, byte, text.size) != NULL;
}

void live_index_note_level(struct live_index *index, uint32_t level)
{
    struct schema *schema = index->schema;
    if (schema == NULL) {
        index->is_stale = true; /* shard 0 may have defined it with a path that needs this level */
        return;
    }
    const uint32_t former = schema->level;
    schema->level = level;
    if (former < LEVEL_EXACT_JSON && level >= LEVEL_EXACT_JSON) {
        index->is_stale |= schema->is_json && has_byte(buf_slice(&index->definition), '?');
    }
    if (former < LEVEL_LATER_SEARCH && level >= LEVEL_LATER_SEARCH) {
        /* For &&, the results false and unknown differ only if they are the operand of another
         * operation, which needs parentheses. */
        index->is_stale |= schema_folds_width(schema) || has_byte(schema->filter, '|') ||
                           (has_byte(schema->filter, '&') && has_byte(schema->filter, '('));
    }
}

void live_index_note_hidden(struct live_index *index)
{
    index->sync.is_wanted |= index->sync.phase != SYNC_NONE;
    live_index_end_sync(index);
}

bool live_index_is_congested(const struct live_index *index)
{
    return index->is_held && index->marks.count > 1 && index->marks.bytes > CONGESTED_BYTES;
}

void live_index_note_steps(struct live_index *index, uint64_t steps)
{
    struct index_maintenance *maintenance = &index->maintenance;
    if (maintenance->is_wanted && index->whole_fields > 0) {
        /* Work that has paused has let maintenance run, apart from one slice. */
        const uint64_t earned = min_u64(steps / MAINTENANCE_DIVISOR, MAINTENANCE_STEPS_MIN);
        maintenance->steps = min_u64(maintenance->steps + earned, MAINTENANCE_STEPS_MAX);
        maintenance->goes_first |= maintenance->steps >= MAINTENANCE_STEPS_MIN;
    }
}

/* ---- Indexing one key ---- */

/* NULL: the item is no document of the index. A hidden value may have arrived only in part. Hashes
 * and JSON documents can be read even then, and the next piece marks the key again. */
static const struct document *read_document(struct live_index *index, const struct item *item)
{
    const bool is_alive = item != NULL && !keyspace_is_due(index->site->keyspace, item);
    return is_alive && keyspace_item_modified_index(item) >= index->first_index
               ? document_reader_read(index->reader, index->site->keyspace, item,
                                      &index->task.work.steps)
               : NULL;
}

/* Whether the item can be indexed now. If not, orders its value and those of the next marks. */
static bool has_value(struct live_index *index, const struct item *item)
{
    enum { WANTED_MARKS = 64 };
    struct keyspace *keyspace = index->site->keyspace;
    const bool is_document = item != NULL && live_index_has_type(index, item);
    if (search_site_want(index->site, is_document ? item : NULL, LOAD_FOR_CLIENT, &index->wait)) {
        return true;
    }
    const struct queued_key *mark = index->marks.first;
    for (uint32_t i = 0; mark != NULL && i < WANTED_MARKS; i++, mark = mark->later) {
        const struct item *next = keyspace_peek_stored(keyspace, 0, queued_key_name(mark));
        if (next != NULL && live_index_has_type(index, next) &&
            keyspace_want(keyspace, 0, next, LOAD_IN_BACKGROUND) == WANTED_LATER) {
            break;
        }
    }
    return false;
}

/* The key has to stay valid during pauses. The item is only used before the first one. */
static void index_key(struct live_index *index, struct slice key, const struct item *item)
{
    struct keyspace *keyspace = index->site->keyspace;
    const int64_t due_ms =
        index->sync.phase == SYNC_NONE ? keyspace_due_ms(keyspace) : index->sync.instant.due_ms;
    const struct expiry_clock clock =
        keyspace_exchange_expiry(keyspace, (struct expiry_clock){.due_ms = due_ms});
    const struct document *document = read_document(index, item);
    (void)keyspace_exchange_expiry(keyspace, clock);
    index->maintenance.is_wanted = true;
    index->task.work.steps += MARK_STEPS_MIN;
    if (document != NULL) {
        search_index_put(index->latest, document, &index->task.work);
    } else {
        search_index_remove(index->latest, key, &index->task.work);
    }
}

/* A key that has changed since the sync's instant stays marked. */
static void index_first_mark(struct live_index *index, const struct item *item, bool has_changed)
{
    const uint64_t steps_before = index->task.work.steps;
    struct queued_key *mark = key_queue_pop(&index->marks);
    if (has_changed) {
        key_queue_push(&index->marks, queued_key_name(mark))->is_flagged = mark->is_flagged;
    } else {
        index->removals -= mark->is_flagged;
        index->site->marks_count--;
    }
    index->debt = index->marks.count > backlog_max(index) ? minus_u64(index->debt, 1) : 0;
    key_walk_note_indexed(index);
    index_key(index, queued_key_name(mark), item);
    mem_free(mark);
    const uint64_t steps = index->task.work.steps - steps_before;
    index->mark_steps = max_u64((index->mark_steps * 15 + steps) / 16, MARK_STEPS_MIN);
    live_index_note_steps(index, steps);
}

/* ---- Syncs ---- */

static void begin_sync(struct live_index *index)
{
    struct index_sync *sync = &index->sync;
    sync->phase = SYNC_RUNNING;
    sync->is_wanted = false;
    sync->count++;
    sync->marks_left = index->marks.count;
    sync->whole_fields = index->whole_fields;
    key_versions_hold(&index->versions, &sync->instant);
}

void live_index_end_sync(struct live_index *index)
{
    index->sync.phase = SYNC_NONE;
    key_versions_release(&index->sync.instant);
    live_index_touch(index);
}

/* The marked keys come first, and then the documents that have expired or lost a field. */
static void continue_sync(struct live_index *index)
{
    struct index_sync *sync = &index->sync;
    struct slice key = slice_of(NULL, 0);
    if (sync->marks_left > 0) {
        key = queued_key_name(index->marks.first);
    } else if (search_index_next_expiry(index->latest, &key) > sync->instant.due_ms) {
        sync->phase = SYNC_REACHED;
        return;
    }
    const struct item *item = NULL;
    const enum key_version version =
        key_versions_find(&index->versions, &sync->instant, key, &item);
    if (version == VERSION_LOST) {
        live_index_end_sync(index);
        begin_sync(index); /* which reads the first mark before it can change again */
    } else if (!has_value(index, item)) {
        return;
    } else if (sync->marks_left > 0) {
        sync->marks_left--;
        index_first_mark(index, item, version == VERSION_KEPT);
    } else {
        struct buf name = {0};
        buf_append_slice(&name, key);
        index_key(index, buf_slice(&name), item);
        buf_deinit(&name);
    }
}

bool live_index_is_current(const struct live_index *index, uint32_t fields)
{
    return fields <= index->whole_fields && !index->must_extend && index->task.fiber == NULL &&
           index->marks.count == 0 && index->sync.phase == SYNC_NONE &&
           search_index_next_expiry(index->latest, NULL) > keyspace_due_ms(index->site->keyspace);
}

const struct search_index *live_index_open_view(struct live_index *index)
{
    index->readers++;
    return search_index_open_view(index->latest);
}

void live_index_close_view(struct live_index *index, const struct search_index *view)
{
    search_index_close_view(index->latest, view);
    index->readers--;
    index->is_held &= !search_index_has_garbage(index->latest);
    live_index_touch(index);
}

/* ---- The build, and maintenance ---- */

/* The running sync lacks the last marks, so queries of the new fields need another. */
void live_index_end_build(struct live_index *index)
{
    index->whole_fields = index->schema->fields_count;
    index->maintenance.is_wanted = true;
    index->sync.is_wanted |= index->references > 0;
    live_index_touch(index);
}

/* At least every second round of maintenance links a vector. */
static void warm_up(struct live_index *index)
{
    struct index_maintenance *maintenance = &index->maintenance;
    const uint64_t unlinked = search_index_figures(index->latest, NULL).unlinked_vectors;
    if (maintenance->cold_rounds == 0) {
        maintenance->cold_rounds = 2 * (unlinked + index->marks.count) + 1;
    }
    maintenance->is_cold = maintenance->is_wanted && unlinked > 0 && --maintenance->cold_rounds > 0;
}

static void maintain(struct live_index *index)
{
    struct search_work *work = &index->task.work;
    const uint64_t steps_before = work->steps;
    work->steps += MARK_STEPS_MIN;
    struct index_maintenance *maintenance = &index->maintenance;
    maintenance->is_wanted = search_index_maintain(index->latest, work);
    maintenance->steps =
        maintenance->is_wanted ? minus_u64(maintenance->steps, work->steps - steps_before) : 0;
    maintenance->goes_first &= maintenance->steps > 0;
    if (maintenance->is_cold && index->build.walk == NULL) {
        warm_up(index);
    }
}

/* ---- Work ---- */

static void free_contents(struct live_index *index)
{
    while (index->marks.count > 0) {
        mem_free(key_queue_pop(&index->marks));
        index->site->marks_count--;
        search_charge(&index->task.work, MARK_STEPS_MIN / 4);
    }
    key_queue_deinit(&index->marks);
    struct search_index *contents = index->latest;
    index->latest = NULL;
    search_index_destroy(contents, &index->task.work);
    index->bytes = index->view_bytes = 0;
}

/* Makes the most urgent change. False: there is none. */
static bool change_once(struct live_index *index)
{
    struct search_work *work = &index->task.work;
    const bool has_garbage = search_index_free_garbage(index->latest, work);
    /* Queries wait for the first build, but not for maintenance. */
    const bool may_maintain = index->maintenance.is_wanted &&
                              (index->whole_fields > 0 || index_build_lacks_memory(&index->build));
    const bool may_sync = index->sync.is_wanted && index->whole_fields > 0;
    const bool may_walk = key_walk_is_due(index);
    if (index->is_retired) { /* during a pause */
        return false;
    }
    index->wait.is_waiting = false;
    if (index->must_extend) {
        search_index_extend(index->latest, index->schema);
        index->must_extend = false;
    } else if (index->sync.phase == SYNC_RUNNING) {
        continue_sync(index);
    } else if (may_maintain && (index->maintenance.goes_first ||
                                (index->marks.count == 0 && !may_sync && !may_walk))) {
        maintain(index);
    } else if (may_walk || may_sync) { /* both, so that neither keeps the other waiting */
        work->steps += may_walk ? key_walk_step(index) : 0;
        if (may_sync) {
            begin_sync(index);
        }
    } else if (index->marks.count > 0) {
        const struct slice key = queued_key_name(index->marks.first);
        const struct item *item = keyspace_peek_stored(index->site->keyspace, 0, key);
        if (has_value(index, item)) {
            index_first_mark(index, item, false);
        }
    } else {
        return has_garbage;
    }
    return !index->wait.is_waiting;
}

static void run_changes(void *context)
{
    struct live_index *index = context;
    if (index->is_retired) {
        free_contents(index);
        return;
    }
    while (change_once(index) && !index->is_retired && index->sync.phase != SYNC_REACHED &&
           !search_task_is_over(&index->task, search_site_now_us(index->site))) {
    }
}

static void look(struct search_work *work)
{
    struct live_index *index = work->context;
    work->look_at = work->steps + SEARCH_LOOK_STEPS;
    if (search_task_is_over(&index->task, minus_u64(search_site_now_us(index->site), GRACE_US))) {
        fiber_pause(index->task.fiber);
    }
}

static bool has_room(const struct live_index *index)
{
    return index->site->host.find_room(index->site->host.context) > 0;
}

static bool has_changes(const struct live_index *index)
{
    if (index->task.fiber != NULL) {
        return true;
    }
    if (index->latest == NULL || index->is_retired) {
        return index->latest != NULL;
    }
    if (index->is_held || search_site_is_waiting(index->site, &index->wait)) {
        return false;
    }
    const struct key_walk *walk = index->build.walk;
    return index->marks.count > 0 || index->maintenance.is_wanted || index->must_extend ||
           search_index_has_garbage(index->latest) ||
           (index->whole_fields > 0 && (index->sync.is_wanted || index->sync.phase != SYNC_NONE)) ||
           (walk != NULL && (walk->first == index || index->build.is_urgent) &&
            (!walk->lacks_memory || has_room(index)));
}

bool live_index_has_work(const struct live_index *index)
{
    return has_changes(index) || key_versions_have_garbage(&index->versions);
}

/* Memory is freed long after a removal, and some of it is only reused. So growth counts as it is
 * measured, and a removal counts at once with the average of a document. */
static void count_memory(struct live_index *index)
{
    const struct index_figures figures = search_index_figures(index->latest, NULL);
    const uint64_t documents = figures.documents + figures.failures;
    const uint64_t removed = minus_u64(index->documents, documents);
    const uint64_t estimate = minus_u64(index->lasting_bytes, removed * index->document_bytes) +
                              minus_u64(figures.bytes, index->bytes);
    const uint64_t least = figures.bytes / max_u64(figures.max_doc, 1) * documents;
    index->lasting_bytes = min_u64(max_u64(estimate, least), figures.bytes);
    index->document_bytes = index->lasting_bytes / max_u64(documents, 1);
    index->documents = documents;
    index->bytes = figures.bytes;
    index->view_bytes = figures.view_bytes;
    index->is_held = figures.view_bytes > 0 && !search_index_has_garbage(index->latest) &&
                     figures.view_bytes > search_site_query_room(index->site);
}

static void run_slice(struct live_index *index, uint64_t end_us)
{
    if (index->build.walk != NULL) {
        /* An empty database needs no room. */
        index->build.walk->lacks_memory =
            !has_room(index) && keyspace_keys_count(index->site->keyspace, 0) > 0;
    }
    const bool is_paused = search_task_run(&index->task, end_us);
    if (index->is_retired) {
        return;
    }
    count_memory(index);
    if (!is_paused && !index->must_extend && index->references == 0) {
        live_index_free_former_definitions(index);
    }
}

void live_index_work(struct live_index *index, uint64_t end_us)
{
    while (key_versions_have_garbage(&index->versions)) {
        key_versions_free_some(&index->versions);
        if (search_site_now_us(index->site) >= end_us) {
            break;
        }
    }
    if (has_changes(index)) {
        run_slice(index, end_us);
    }
    live_index_touch(index);
}

/* ---- Life ---- */

struct live_index *live_index_create(struct search_site *site, const struct catalog_entry *entry)
{
    struct live_index *index = mem_alloc_zeroed(1, sizeof(*index));
    index->site = site;
    buf_append_slice(&index->name, entry->name);
    index->task = (struct search_task){
        .site = site, .function = run_changes, .work = {.look = look, .context = index}};
    index->marks.names.seed = site->seed;
    index->mark_steps = BACKLOG_STEPS / BACKLOG_MARKS;
    key_versions_init(&index->versions, site);
    list_init(&index->sync.instant.link);
    list_init(&index->busy_link);
    list_init(&index->debtor_link);
    live_index_define(index, entry);
    return index;
}

void live_index_retire(struct live_index *index)
{
    ASSERT(index->readers == 0);
    if (index->schema != NULL) {
        key_routes_remove(&index->site->routes, index->schema->prefixes, index->route);
    }
    key_walk_leave(index);
    index->is_retired = true;
    live_index_end_sync(index);
}

bool live_index_try_destroy(struct live_index *index)
{
    if (index->references > 0 || live_index_has_work(index)) {
        return false;
    }
    index->site->index_bytes -= index->counted_bytes;
    list_remove(&index->busy_link);
    live_index_free_former_definitions(index);
    key_versions_deinit(&index->versions);
    document_reader_destroy(index->reader);
    schema_destroy(index->schema);
    buf_deinit(&index->definition);
    buf_deinit(&index->name);
    mem_free(index);
    return true;
}

/* ---- Figures ---- */

struct index_state live_index_state(const struct live_index *index)
{
    const struct index_build *build = &index->build;
    struct index_state state = {.is_building = build->walk != NULL,
                                .lacks_memory = index_build_lacks_memory(build),
                                .progress = key_walk_progress(build),
                                .marked_keys = index->marks.count,
                                .uses = index->uses};
    if (index->latest != NULL) {
        state.figures =
            search_index_figures(index->latest, keyspace_hidden_slots(index->site->keyspace));
    }
    return state;
}
