/* live_index.c -- see live_index.h. */
#include "command/search/live_index.h"

#include "base/assert.h"
#include "base/fiber.h"
#include "base/level.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "command/search/document_reader.h"
#include "kv/keyspace/dict.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/keyspace/keyspace_watcher.h"

enum {
    /* Writes are slowed while the marks stand for more work than this, or are more than this. */
    BACKLOG_STEPS = 20 * 1000 * 1000,
    BACKLOG_MARKS = 16 * 1024,
    /* While all indexes together have more marks than this, each may have only a few. */
    NODE_BACKLOG_MARKS = 64 * 1024,
    CROWDED_BACKLOG_MARKS = 64,
    /* Marks pile up while a query reads, or when one entry changes very many keys. */
    CONGESTED_BYTES = 32 * 1024 * 1024,
    MARK_BYTES_MAX = 128 * 1024 * 1024,
    MARK_STEPS_MIN = 100,
    /* Under load, a build scans this many buckets after this many marks. */
    SCAN_BUCKETS = 32,
    SCAN_AFTER_MARKS = 128,
    /* Under load, maintenance earns a step for this many steps of indexing or searching. It goes
     * first once it has earned a slice. */
    MAINTENANCE_DIVISOR = 2,
    MAINTENANCE_STEPS_MIN = 200 * 1000,
    MAINTENANCE_STEPS_MAX = 10 * 1000 * 1000,
    /* A change may overrun its slice by this much, because a paused one keeps queries waiting. */
    GRACE_US = 250,
};

/* ---- Marks ---- */

static bool is_document_type(const struct live_index *index, const struct item *item)
{
    return keyspace_item_value(item).type ==
           (index->schema->is_json ? VALUE_TYPE_JSON : VALUE_TYPE_HASH);
}

bool live_index_may_hold(const struct live_index *index, const struct item *item)
{
    return index->schema != NULL && is_document_type(index, item) &&
           schema_covers_key(index->schema, keyspace_item_key(item));
}

/* Returns false if the key was marked already. */
static bool add_mark(struct live_index *index, struct slice key)
{
    const bool is_added =
        key_queue_find(&index->marks, key) == NULL && key_queue_push(&index->marks, key) != NULL;
    index->site->marks_count += is_added;
    return is_added;
}

static uint64_t backlog_max(const struct live_index *index)
{
    const bool is_crowded = index->site->marks_count > NODE_BACKLOG_MARKS;
    return min_u64(BACKLOG_STEPS / index->mark_steps + 1,
                   is_crowded ? CROWDED_BACKLOG_MARKS : BACKLOG_MARKS);
}

void live_index_note_key(struct live_index *index, struct slice key, const struct item *item)
{
    const struct keyspace *keyspace = index->site->keyspace;
    if (index->schema == NULL || index->is_stale || !schema_covers_key(index->schema, key) ||
        (index->build.is_running && !keyspace_scan_is_past(keyspace, index->build.cursor, key))) {
        return;
    }
    /* A key that is hidden now may have been visible at the instant of a part. */
    key_versions_keep(&index->versions, key,
                      item != NULL && is_document_type(index, item) ? item : NULL);
    if (!add_mark(index, key) || index->marks.count == 1) {
        return;
    }
    index->is_stale = index->marks.bytes > MARK_BYTES_MAX;
    if (index->marks.count > backlog_max(index) && index->readers == 0) {
        /* Two for one, so that the backlog shrinks. */
        index->debt = min_u64(index->debt + 2, 4 * BACKLOG_MARKS);
    }
}

void live_index_note_removal(struct live_index *index, const struct item *item)
{
    struct queued_key *mark = key_queue_find(&index->marks, keyspace_item_key(item));
    if (mark != NULL && !mark->is_flagged && is_document_type(index, item)) {
        mark->is_flagged = true;
        index->removals++;
    }
}

void live_index_note_level(struct live_index *index, uint32_t level)
{
    struct schema *schema = index->schema;
    if (schema != NULL) {
        const struct slice text = buf_slice(&index->definition);
        const bool may_have_filter = schema->is_json && memchr(text.bytes, '?', text.size) != NULL;
        index->is_stale |=
            may_have_filter && schema->level < LEVEL_EXACT_JSON && level >= LEVEL_EXACT_JSON;
        schema->level = level;
    } else {
        index->is_stale = true; /* shard 0 may have defined it with a path that needs this level */
    }
}

void live_index_note_hidden(struct live_index *index)
{
    index->sync.is_wanted |= index->sync.phase != SYNC_NONE;
    live_index_end_sync(index);
}

bool live_index_is_congested(const struct live_index *index)
{
    return index->readers > 0 && index->marks.count > 1 && index->marks.bytes > CONGESTED_BYTES;
}

void live_index_note_steps(struct live_index *index, uint64_t steps)
{
    struct index_maintenance *maintenance = &index->maintenance;
    if (maintenance->is_wanted && !index->build.is_running) {
        maintenance->steps =
            min_u64(maintenance->steps + steps / MAINTENANCE_DIVISOR, MAINTENANCE_STEPS_MAX);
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
               ? document_reader_read(index->reader, item, &index->task.work.steps)
               : NULL;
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
        search_index_put(index->contents, document, &index->task.work);
    } else {
        search_index_remove(index->contents, key, &index->task.work);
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
    index->build.marks_done++;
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
    key_versions_hold(&index->versions, &sync->instant);
}

void live_index_end_sync(struct live_index *index)
{
    index->sync.phase = SYNC_NONE;
    key_versions_release(&index->sync.instant);
}

/* The marked keys come first, and then the documents that have expired or lost a field. */
static void continue_sync(struct live_index *index)
{
    struct index_sync *sync = &index->sync;
    struct slice key = slice_of(NULL, 0);
    if (sync->marks_left > 0) {
        key = queued_key_name(index->marks.first);
    } else if (search_index_next_expiry(index->contents, &key) > sync->instant.due_ms) {
        sync->phase = SYNC_REACHED;
        return;
    }
    const struct item *item = NULL;
    const enum key_version version =
        key_versions_find(&index->versions, &sync->instant, key, &item);
    if (version == VERSION_LOST) {
        live_index_end_sync(index);
        begin_sync(index); /* which reads the first mark before it can change again */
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

bool live_index_is_current(const struct live_index *index)
{
    return !index->build.is_running && index->task.fiber == NULL && index->marks.count == 0 &&
           index->sync.phase == SYNC_NONE &&
           search_index_next_expiry(index->contents, NULL) > keyspace_due_ms(index->site->keyspace);
}

/* ---- The build, and maintenance ---- */

static void mark_scanned(const struct item *item, void *context)
{
    struct live_index *index = context;
    index->task.work.steps += MARK_STEPS_MIN / 4;
    if (live_index_may_hold(index, item)) {
        (void)add_mark(index, keyspace_item_key(item));
    }
}

static void scan_some(struct live_index *index)
{
    struct index_build *build = &index->build;
    const struct slots_scan scan = {NULL, SCAN_BUCKETS, mark_scanned, index};
    build->cursor = keyspace_scan_slots(index->site->keyspace, 0, build->cursor, &scan);
    build->is_running = build->cursor != 0;
    build->marks_done = 0;
    index->task.work.steps += SCAN_BUCKETS;
}

static bool is_scan_due(const struct live_index *index)
{
    const struct index_build *build = &index->build;
    return build->is_running && !build->lacks_memory &&
           (index->marks.count == 0 || build->marks_done >= SCAN_AFTER_MARKS);
}

static void maintain(struct live_index *index)
{
    struct search_work *work = &index->task.work;
    const uint64_t steps_before = work->steps;
    work->steps += MARK_STEPS_MIN;
    struct index_maintenance *maintenance = &index->maintenance;
    maintenance->is_wanted = search_index_maintain(index->contents, work);
    maintenance->steps =
        maintenance->is_wanted ? minus_u64(maintenance->steps, work->steps - steps_before) : 0;
    maintenance->goes_first &= maintenance->steps > 0;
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
    struct search_index *contents = index->contents;
    index->contents = NULL;
    search_index_destroy(contents, &index->task.work);
    index->bytes = 0;
}

/* Makes the most urgent change. False: there is none. */
static bool change_once(struct live_index *index)
{
    /* Queries wait for a build, but not for maintenance. */
    const bool may_maintain =
        index->maintenance.is_wanted && (!index->build.is_running || index->build.lacks_memory);
    const bool may_sync = index->sync.is_wanted && !index->build.is_running;
    if (index->sync.phase == SYNC_RUNNING) {
        continue_sync(index);
    } else if (is_scan_due(index)) {
        scan_some(index);
    } else if (may_maintain &&
               (index->maintenance.goes_first || (index->marks.count == 0 && !may_sync))) {
        maintain(index);
    } else if (may_sync) {
        begin_sync(index);
    } else if (index->marks.count > 0) {
        const struct slice key = queued_key_name(index->marks.first);
        index_first_mark(index, keyspace_peek_stored(index->site->keyspace, 0, key), false);
    } else {
        return false;
    }
    return true;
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
    if (index->contents == NULL || index->is_retired) {
        return index->contents != NULL;
    }
    if (index->readers > 0) {
        return false;
    }
    return index->marks.count > 0 || index->maintenance.is_wanted ||
           (index->build.is_running ? !index->build.lacks_memory || has_room(index)
                                    : index->sync.is_wanted || index->sync.phase != SYNC_NONE);
}

bool live_index_has_work(const struct live_index *index)
{
    return has_changes(index) || key_versions_have_garbage(&index->versions);
}

/* Memory is freed long after a removal, and some of it is only reused. So growth counts as it is
 * measured, and a removal counts at once with the average of a document. */
static void count_memory(struct live_index *index)
{
    const struct index_figures figures = search_index_figures(index->contents, NULL);
    const uint64_t documents = figures.documents + figures.failures;
    const uint64_t removed = minus_u64(index->documents, documents);
    const uint64_t estimate = minus_u64(index->lasting_bytes, removed * index->document_bytes) +
                              minus_u64(figures.bytes, index->bytes);
    const uint64_t least = figures.bytes / max_u64(figures.max_doc, 1) * documents;
    index->lasting_bytes = min_u64(max_u64(estimate, least), figures.bytes);
    index->document_bytes = index->lasting_bytes / max_u64(documents, 1);
    index->documents = documents;
    index->bytes = figures.bytes;
}

void live_index_work(struct live_index *index, uint64_t end_us)
{
    while (key_versions_have_garbage(&index->versions)) {
        key_versions_free_some(&index->versions);
        if (search_site_now_us(index->site) >= end_us) {
            break;
        }
    }
    if (!has_changes(index)) {
        return;
    }
    if (index->build.is_running && !index->is_retired) {
        /* An empty database needs no room. */
        index->build.lacks_memory =
            !has_room(index) && keyspace_keys_count(index->site->keyspace, 0) > 0;
    }
    (void)search_task_run(&index->task, end_us);
    if (!index->is_retired) {
        count_memory(index);
    }
}

/* ---- Life ---- */

struct live_index *live_index_create(struct search_site *site, const struct catalog_entry *entry)
{
    struct live_index *index = mem_alloc_zeroed(1, sizeof(*index));
    index->site = site;
    buf_append_slice(&index->name, entry->name);
    buf_append_slice(&index->definition, entry->schema);
    index->first_index = entry->first_index;
    index->task = (struct search_task){
        .site = site, .function = run_changes, .work = {.look = look, .context = index}};
    index->marks.names.seed = site->seed;
    index->mark_steps = BACKLOG_STEPS / BACKLOG_MARKS;
    key_versions_init(&index->versions, site);
    list_init(&index->sync.instant.link);
    struct schema *schema = schema_decode(entry->schema, &index->error);
    if (schema != NULL) {
        schema->level = keyspace_level(site->keyspace);
        index->reader = document_reader_create(schema, &index->error);
    }
    if (index->reader == NULL) {
        schema_destroy(schema);
        return index;
    }
    index->schema = schema;
    index->contents = search_index_create(schema, site->seed);
    index->build.is_running = true;
    return index;
}

void live_index_retire(struct live_index *index)
{
    ASSERT(index->readers == 0);
    live_index_end_sync(index);
    index->is_retired = true;
}

bool live_index_try_destroy(struct live_index *index)
{
    if (index->references > 0 || live_index_has_work(index)) {
        return false;
    }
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
    struct index_state state = {
        .is_building = build->is_running,
        .lacks_memory = build->is_running && build->lacks_memory,
        .progress = build->is_running ? (double)(dict_scan_place(build->cursor) >> 32) / 0x1p32 : 1,
        .marked_keys = index->marks.count,
        .uses = index->uses};
    if (index->contents != NULL) {
        state.figures =
            search_index_figures(index->contents, keyspace_hidden_slots(index->site->keyspace));
    }
    return state;
}

uint64_t live_index_bytes(const struct live_index *index)
{
    return sizeof(*index) + index->bytes + index->marks.bytes;
}

uint64_t live_index_lasting_bytes(const struct live_index *index)
{
    return index->is_stale
               ? 0
               : minus_u64(index->lasting_bytes, index->removals * index->document_bytes);
}
