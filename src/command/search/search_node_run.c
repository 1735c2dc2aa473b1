/* search_node_run.c -- what a command calls while it collects its part: see search_run.h. */
#include "base/fiber.h"
#include "base/min_max.h"
#include "command/meter.h"
#include "command/search/search_node_internal.h"
#include "kv/keyspace/keyspace_peek.h"

enum {
    /* What a caller pays for a slice of indexing. This is enough for its meter to let it pause. */
    SLICE_PRICE_STEPS = 100 * 1000,
    /* Bounds a caller's wait for a build where the clock is simulated. */
    BUILD_SLICES_MAX = 200,
    LOAD_STEPS = 30,
};

void search_run_set_timeout(struct search_run *run, uint64_t timeout_ms)
{
    struct search_job *job = run->job;
    if (timeout_ms != 0) {
        /* One more, because begun_ms is rounded down. */
        job->timeout_at_ms = job->begun_ms + min_u64(timeout_ms, INT64_MAX) + 1;
    }
}

static bool interrupt(struct search_job *job, enum job_interruption interruption)
{
    job->interruption = interruption;
    job->task.work.is_stopped = true;
    return false;
}

static bool has_waited_for_build(const struct search_job *job, uint32_t slices)
{
    return search_job_awaits_build(job) &&
           (index_build_lacks_memory(&job->index->build) || slices >= BUILD_SLICES_MAX ||
            search_site_now_ms(job->task.site) >= job->begun_ms + SEARCH_BRIEF_WAIT_MS);
}

/* The caller pauses for the document, which the index's own fiber cannot do. */
static void load_awaited(struct live_index *index)
{
    struct keyspace *keyspace = index->site->keyspace;
    struct slice key = slice_of(NULL, 0);
    keyspace_make_room(keyspace);
    if (index->marks.count > 0 && (index->sync.phase == SYNC_NONE || index->sync.marks_left > 0)) {
        key = queued_key_name(index->marks.first);
    } else {
        (void)search_index_next_expiry(index->latest, &key);
    }
    const struct item *item = keyspace_peek_stored(keyspace, 0, key);
    if (item != NULL) {
        keyspace_load(keyspace, item);
    }
    index->wait.is_waiting = false;
}

/* False: the job has an error. */
static bool index_marks(struct search_job *job)
{
    struct live_index *index = job->index;
    for (uint32_t slices = 0; !live_index_is_current(index, job->fields); slices++) {
        if (slices > 0 && has_waited_for_build(job, slices)) {
            return true;
        }
        if (slices > 0 && !command_spend(job->caller, SLICE_PRICE_STEPS)) {
            return search_fail(&job->error, "ERR the command was stopped");
        }
        const uint64_t now_us = search_site_now_us(job->task.site);
        if (!search_job_is_in_time(job, now_us / 1000)) {
            return false;
        }
        if (index->is_held) {
            search_jobs_evict(job->node, index);
        }
        index->sync.is_wanted = !search_job_awaits_build(job);
        live_index_work(index, now_us + SEARCH_SLICE_US);
        if (index->sync.phase == SYNC_REACHED) {
            live_index_end_sync(index);
        }
        if (index->wait.is_waiting) {
            load_awaited(index);
        }
    }
    return true;
}

/* The caller cannot wait for later turns, so it does the indexing. No write is applied meanwhile.
 * Its instant may lie between the writes of a transaction, so waiting jobs need a sync of their
 * own. */
static bool catch_up(struct search_job *job)
{
    if (live_index_is_current(job->index, job->fields)) {
        return true;
    }
    job->index->build.is_urgent = true;
    const bool is_in_time = index_marks(job);
    job->index->build.is_urgent = false;
    live_index_end_sync(job->index);
    job->index->sync.is_wanted = job->node->jobs_count > 1;
    return is_in_time;
}

/* The job needs this many of the index's first fields. False: the work was stopped. A job that only
 * describes may continue during a build. */
static bool begin_reading(struct search_job *job, uint32_t fields)
{
    job->fields = fields;
    struct search_work *work = &job->task.work;
    if (work->is_stopped || (job->caller != NULL && job->contents == NULL && !catch_up(job))) {
        work->is_stopped = true;
        return false;
    }
    if (job->contents != NULL) {
        return true;
    }
    if (job->caller != NULL ? live_index_is_current(job->index, fields)
                            : live_index_admits(job->index, fields)) {
        search_job_admit(job);
        return true;
    }
    if (job->describes && (job->caller != NULL || has_waited_for_build(job, 0))) {
        return true;
    }
    if (job->caller == NULL) {
        return interrupt(job, JOB_MUST_WAIT);
    }
    search_job_explain_wait(job);
    work->is_stopped = true;
    return false;
}

bool search_run_find(struct search_run *run, const struct index_search *search, struct hits *out)
{
    return search_run_find_each(run, search, 1, out);
}

bool search_run_find_each(struct search_run *run, const struct index_search *searches,
                          uint32_t count, struct hits *out)
{
    struct search_job *job = run->job;
    uint32_t fields = 0;
    for (uint32_t i = 0; i < count; i++) {
        fields = max_u32(fields, index_search_count_fields(&searches[i], job->index->schema));
    }
    if (!begin_reading(job, fields)) {
        return false;
    }
    const uint64_t steps_before = run->work->steps;
    bool is_found = true;
    for (uint32_t i = 0; is_found && i < count; i++) {
        struct index_search visible = searches[i];
        visible.hidden = search_job_hidden_slots(job);
        visible.statistics = run->brief.statistics;
        is_found = search_run_measure(run, job->contents, &visible, &out[i]);
    }
    live_index_note_steps(job->index, run->work->steps - steps_before);
    search_job_stop_reading(job);
    return is_found;
}

bool search_run_load(struct search_run *run, struct slice key, struct value *out)
{
    struct search_job *job = run->job;
    if (!search_spend(run->work, LOAD_STEPS)) {
        return false;
    }
    struct search_site *site = job->task.site;
    const struct item *item = NULL;
    for (;;) {
        if (key_versions_find(&job->index->versions, &job->instant, key, &item) == VERSION_LOST ||
            item == NULL) {
            return interrupt(job, JOB_MUST_RESTART);
        }
        if (job->caller != NULL) {
            keyspace_make_room(site->keyspace);
            break;
        }
        if (search_site_want(site, item, LOAD_FOR_CLIENT, &job->wait)) {
            break;
        }
        fiber_pause(job->task.fiber);
        job->wait.is_waiting = false;
        if (run->work->is_stopped || !search_job_is_in_time(job, search_site_now_ms(site))) {
            run->work->is_stopped = true;
            return false;
        }
    }
    *out = keyspace_item_value(site->keyspace, item);
    return true;
}

void search_run_look_ahead(struct search_run *run, const struct hits *hits, uint32_t position)
{
    enum { HITS_AHEAD = 32 };
    struct keyspace *keyspace = run->job->task.site->keyspace;
    if (!keyspace_has_stubs(keyspace)) {
        return;
    }
    const uint32_t end = (uint32_t)min_u64(hits->count, (uint64_t)position + HITS_AHEAD);
    const uint32_t wanted = run->job->wanted_hits;
    for (uint32_t i = wanted > position && wanted <= end ? wanted : position; i < end; i++) {
        (void)keyspace_want(keyspace, 0, keyspace_peek_stored(keyspace, 0, hits->items[i].key),
                            LOAD_FOR_CLIENT);
    }
    run->job->wanted_hits = end;
}

bool search_run_list_tags(struct search_run *run, uint32_t field, struct buf *out)
{
    struct search_job *job = run->job;
    if (!begin_reading(job, field + 1)) {
        return false;
    }
    const uint64_t steps_before = run->work->steps;
    const bool is_listed =
        search_index_list_tags(job->contents, field, search_job_hidden_slots(job), out, run->work);
    live_index_note_steps(job->index, run->work->steps - steps_before);
    search_job_stop_reading(job);
    return is_listed;
}

bool search_run_describe(struct search_run *run, struct index_state *out)
{
    struct search_job *job = run->job;
    job->describes = true;
    if (!begin_reading(job, job->index->schema->fields_count)) {
        return false;
    }
    *out = live_index_state(job->index);
    if (job->contents != NULL) { /* the index may be in the middle of a later change */
        const struct index_figures at_instant =
            search_index_figures(job->contents, search_job_hidden_slots(job));
        out->figures.documents = at_instant.documents;
        out->figures.failures = at_instant.failures;
    }
    search_job_note_slots(job);
    search_job_stop_reading(job);
    return true;
}
