/* search_node_job.c -- one query: its two stages, its budgets and its hold on the index. */
#include <inttypes.h>

#include "base/fiber.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "command/acl/acl_user.h"
#include "command/meter.h"
#include "command/search/search_node_internal.h"
#include "kv/keyspace/budgets.h"
#include "kv/keyspace/keyspace_limits.h"
#include "script/script.h"

enum {
    JOBS_MAX = 16 * 1024, /* ERROR_TOO_MANY_JOBS names it */
    /* A query may take this much, whatever the others hold. */
    JOB_BYTES_MIN = 256 * 1024,
    LARGE_JOB_BYTES = 2 * 1024 * 1024, /* a smaller query is not worth measuring the free memory */
    /* After a query of fewer steps than this, the paused ones get short slices for a while. */
    SHORT_JOB_STEPS = 100 * 1000,
    HURRIED_US = 100 * 1000,
};

/* ---- Budgets ---- */

bool search_job_is_in_time(struct search_job *job, uint64_t now_ms)
{
    return now_ms < job->timeout_at_ms || search_fail(&job->error, "Timeout limit was reached");
}

/* Such a job has no fiber, and its caller's meter lets the node pause. An optional round pays
 * half, so that steps are left for the rounds that replace it. */
static bool pay_caller(struct search_job *job)
{
    const uint64_t steps = job->task.work.steps - job->paid_steps;
    job->paid_steps += steps;
    return command_spend(job->caller, job->is_optional ? steps / 2 : steps) ||
           search_fail(&job->error, "ERR the command was stopped");
}

static bool is_within_steps(struct search_job *job)
{
    return job->task.work.steps <= job->steps_max ||
           search_fail(&job->error,
                       "ERR the work exceeds command-max-steps (%" PRIu64
                       "): narrow the query, or raise that option",
                       job->steps_option);
}

static void look(struct search_work *work)
{
    struct search_job *job = work->context;
    work->look_at = work->steps + SEARCH_LOOK_STEPS;
    if (work->is_stopped) {
        return;
    }
    const uint64_t now_us = search_site_now_us(job->task.site);
    if (!search_job_is_in_time(job, now_us / 1000) ||
        (job->must_give_way && !search_fail(&job->error, SEARCH_ERROR_GAVE_WAY)) ||
        ((job->caller == NULL || job->is_optional) && !is_within_steps(job)) ||
        (job->caller != NULL && !pay_caller(job))) {
        work->is_stopped = true;
    } else if (job->caller == NULL && search_task_is_over(&job->task, now_us)) {
        fiber_pause(job->task.fiber);
    }
}

static void count_bytes(struct search_job *job)
{
    const uint64_t bytes = sizeof(*job) + job->text_bytes +
                           max_u64(job->task.work.bytes, job->part.capacity + job->out.capacity);
    job->node->job_bytes += bytes - job->counted_bytes;
    job->node->optional_bytes += job->is_optional ? bytes - job->counted_bytes : 0;
    job->counted_bytes = bytes;
}

/* ---- The index ---- */

void search_job_note_slots(struct search_job *job)
{
    struct part_slots *slots = job->slots;
    if (slots == NULL) {
        return;
    }
    const struct slot_set *served = keyspace_served_slots(job->node->site.keyspace);
    const struct slot_set *hidden = keyspace_hidden_slots(job->node->site.keyspace);
    if (served == NULL) {
        memset(&slots->served, 0xff, sizeof(slots->served));
    } else {
        slots->served = *served;
    }
    /* A frozen slot is neither served nor hidden, and its target may have it in a later part. That
     * cannot happen in a transaction, because the move waits for its locks. */
    const struct slot_set *undecided =
        job->caller != NULL ? NULL : keyspace_undecided_slots(job->node->site.keyspace);
    slots->has_hidden = hidden != NULL || undecided != NULL;
    if (slots->has_hidden) {
        slots->hidden = hidden != NULL ? *hidden : *undecided;
    }
    if (undecided != NULL) {
        slot_set_add(&slots->hidden, undecided);
    }
}

const struct slot_set *search_job_hidden_slots(const struct search_job *job)
{
    if (job->slots == NULL) {
        return keyspace_hidden_slots(job->node->site.keyspace);
    }
    return job->slots->has_hidden ? &job->slots->hidden : NULL;
}

void search_job_admit(struct search_job *job)
{
    struct live_index *index = job->index;
    if (index->sync.phase == SYNC_REACHED) {
        key_versions_share(&index->sync.instant, &job->instant);
    } else {
        key_versions_hold(&index->versions, &job->instant);
    }
    job->contents = live_index_open_view(index);
    job->has_seen_index = true;
    job->hidden_changes = job->node->hidden_changes;
    search_job_note_slots(job);
    job->next_expiry_ms = search_index_next_expiry(index->latest, NULL);
}

void search_job_stop_reading(struct search_job *job)
{
    if (job->contents != NULL) {
        live_index_close_view(job->index, job->contents);
        job->contents = NULL;
    }
}

bool search_job_is_outdated(const struct search_job *job)
{
    if (!job->has_seen_index || job->error.text[0] != '\0' || job->index->is_retired) {
        return false;
    }
    return (job->next_expiry_ms <= job->horizon_ms &&
            job->next_expiry_ms <= keyspace_due_ms(job->node->site.keyspace)) ||
           (!job->is_finishing && job->slots == NULL &&
            job->hidden_changes != job->node->hidden_changes);
}

void search_job_explain_wait(struct search_job *job)
{
    const struct index_state state =
        job->index == NULL ? (struct index_state){.progress = 1} : live_index_state(job->index);
    const struct slice name = job->index == NULL ? job->schema->name : buf_slice(&job->index->name);
    const int percent = (int)(state.progress * 100);
    if (state.lacks_memory) {
        (void)search_fail(&job->error,
                          "OOM the build of index '%.*s' has paused at %d %% because this node's "
                          "memory is used up. Delete keys, drop an index, raise maxmemory, or give "
                          "the node more memory",
                          SEARCH_SHOWN(name), percent);
    } else if (state.is_building) {
        (void)search_fail(&job->error,
                          "TRYAGAIN index '%.*s' is being built on this node, and is %d %% done",
                          SEARCH_SHOWN(name), percent);
    } else {
        (void)search_fail(&job->error,
                          "TRYAGAIN writes, large documents or other queries have kept this query "
                          "of index '%.*s' "
                          "from completing within request-timeout; %" PRIu64
                          " further keys wait to be indexed",
                          SEARCH_SHOWN(name), state.marked_keys);
    }
}

/* ---- Stages ---- */

static bool collect(struct search_job *job)
{
    struct search_run run = {.arguments = job->arguments,
                             .schema = job->schema,
                             .work = &job->task.work,
                             .error = &job->error,
                             .host = catalog_query_host(&job->task.site->keyspace, &job->task.work),
                             .job = job};
    return search_job_collect(job, &run);
}

static bool finish(struct search_job *job)
{
    const struct slice own_part = buf_slice(&job->part);
    /* A transaction on shards may have definitions of its own. */
    struct keyspace *given = job->caller == NULL ? NULL : job->caller->keyspace;
    const struct search_parts parts = {
        .arguments = job->arguments,
        .schema = job->schema,
        .parts = job->index == NULL ? job->parts : (struct text_list){&own_part, 1},
        .work = &job->task.work,
        .error = &job->error,
        .host =
            catalog_query_host(given != NULL ? &given : &job->task.site->keyspace, &job->task.work),
        .cursors = search_node_cursors(job->node),
        .user = job->user,
        .now_ms = search_site_now_ms(job->task.site),
        .reply = &job->reply};
    return search_job_finish(job, &parts);
}

static void run_stage(void *context)
{
    struct search_job *job = context;
    const struct search_work *work = &job->task.work;
    const bool is_complete = job->is_finishing ? finish(job) : collect(job);
    if (work->lacks_memory) {
        job->error.text[0] = '\0';
        (void)search_fail(&job->error,
                          "OOM the query needs more than the %" PRIu64
                          " bytes that this node has for it: ask for fewer results or fields, or "
                          "give the node more memory",
                          work->bytes_max);
    } else if (!is_complete && job->interruption == JOB_UNINTERRUPTED) {
        (void)search_fail(&job->error, "ERR the query has failed");
    }
}

static void end_stage(struct search_job *job)
{
    search_job_stop_reading(job);
    if (!list_is_empty(&job->instant.link)) {
        key_versions_release(&job->instant);
        live_index_touch(job->index);
    }
    job->task.work.bytes = 0;
    job->must_give_way = false;
    job->state = JOB_DONE;
    job->node->completions++;
}

/* Returns whether it has paused. */
static bool run_slice(struct search_job *job, uint64_t end_us)
{
    struct search_node *node = job->node;
    node->paused_count -= job->task.fiber != NULL;
    const bool is_paused = search_task_run(&job->task, end_us);
    node->paused_count += is_paused;
    return is_paused;
}

/* The query sees expiry as of its instant, and the probe of the present read does not see it. */
static bool run_at_instant(struct search_job *job, uint64_t end_us)
{
    struct keyspace *keyspace = job->node->site.keyspace;
    const int64_t due_ms = job->has_seen_index ? job->instant.due_ms : keyspace_due_ms(keyspace);
    const struct expiry_clock clock =
        keyspace_exchange_expiry(keyspace, (struct expiry_clock){.due_ms = due_ms});
    const bool is_paused = run_slice(job, end_us);
    (void)keyspace_exchange_expiry(keyspace, clock);
    return is_paused;
}

void search_job_stop(struct search_job *job)
{
    struct search_work *work = &job->task.work;
    job->interruption = JOB_MUST_RESTART;
    work->is_stopped = true;
    if (job->task.fiber != NULL) {
        (void)run_slice(job, 0); /* stopped work does not pause again */
    }
    end_stage(job);
    *work = (struct search_work){.look = look, .context = job};
    job->interruption = JOB_UNINTERRUPTED;
    job->error.text[0] = '\0';
    job->has_seen_index = false;
    job->is_finishing = job->index == NULL;
    buf_deinit(&job->part);
    buf_deinit(&job->out);
    count_bytes(job);
}

void search_job_restart(struct search_job *job)
{
    const struct search_site *site = job->task.site;
    search_job_stop(job);
    if (job->caller != NULL ||
        search_site_now_ms(site) >=
            job->begun_ms + site->host.request_timeout_ms(site->host.context)) {
        search_job_explain_wait(job);
    } else {
        job->state = JOB_READY;
        job->syncs_seen = job->index == NULL ? 0 : job->index->sync.count;
    }
}

static void begin_wait(struct search_job *job)
{
    search_job_stop(job);
    if (search_job_awaits_build(job) && index_build_lacks_memory(&job->index->build)) {
        search_job_explain_wait(job);
        return;
    }
    job->state = JOB_WAITING;
    struct index_sync *sync = &job->index->sync;
    sync->is_wanted |= sync->phase == SYNC_NONE || sync->count == job->syncs_seen;
    live_index_touch(job->index);
}

static uint64_t find_bytes_max(const struct search_job *job)
{
    struct search_node *node = job->node;
    /* Other queries may take the memory of an optional round, which then fails when it grows. */
    const uint64_t others =
        node->job_bytes - job->counted_bytes - (job->is_optional ? 0 : node->optional_bytes);
    const uint64_t room = minus_u64(search_site_query_room(&node->site), others);
    const uint64_t held = job->task.work.bytes;
    if (!job->is_optional && held <= LARGE_JOB_BYTES) {
        return room;
    }
    /* An optional round takes no memory from cursors. Any other query may take the memory of rows
     * that can be loaded again, but fails if it would need a cursor to be dropped. */
    const struct cursors *cursors = search_node_cursors(node);
    const uint64_t more =
        min_u64(cursors_free_bytes(cursors), INT64_MAX) +
        (job->is_optional ? 0 : cursors_figures(cursors, slice_of(NULL, 0)).spare_bytes);
    return more < minus_u64(room, held) ? held + more : room;
}

void search_job_run(struct search_job *job, uint64_t end_us)
{
    job->task.work.bytes_max = max_u64(find_bytes_max(job), JOB_BYTES_MIN);
    if (job->state == JOB_READY && !job->is_finishing && job->contents == NULL) {
        job->schema = job->index->schema;
        job->definition = buf_slice(&job->index->definition);
    }
    job->state = JOB_RUNNING;
    if (job->caller != NULL) {
        run_stage(job);
    } else if (job->is_finishing ? run_slice(job, end_us) : run_at_instant(job, end_us)) {
        count_bytes(job);
        return;
    }
    end_stage(job);
    if (job->interruption == JOB_MUST_WAIT) {
        begin_wait(job);
    } else if (job->interruption == JOB_MUST_RESTART) {
        search_job_restart(job);
    }
    count_bytes(job);
}

void search_job_begin_finish(struct search_job *job, const struct reply *reply)
{
    const size_t room = max_u64(minus_u64(reply->bytes_max, buf_size(reply->out)), 1);
    job->reply = (struct reply){.out = &job->out,
                                .protocol = reply->protocol,
                                .bytes_max = reply->bytes_max == 0 ? 0 : room};
    job->is_finishing = true;
    job->state = JOB_READY;
}

/* ---- Life ---- */

static uint64_t count_text_bytes(struct text_list texts)
{
    uint64_t bytes = texts.count * sizeof(struct slice);
    for (uint32_t i = 0; i < texts.count; i++) {
        bytes += texts.items[i].size;
    }
    return bytes;
}

/* The slices fill the memory from its beginning, and their bytes from its end. */
struct text_room {
    struct slice *slices;
    uint8_t *end;
};

static struct text_list copy_texts(struct text_room *room, struct text_list texts)
{
    const struct text_list copy = {room->slices, texts.count};
    for (uint32_t i = 0; i < texts.count; i++) {
        const struct slice text = texts.items[i];
        room->end -= text.size;
        if (text.size > 0) {
            memcpy(room->end, text.bytes, text.size);
        }
        *room->slices++ = slice_of(room->end, text.size);
    }
    return copy;
}

static void keep_texts(struct search_job *job, const struct command_context *context,
                       struct text_list parts)
{
    const struct text_list arguments = {context->arguments + 2, context->arguments_count - 2};
    const struct slice name = context->user == NULL ? slice_of(NULL, 0) : context->user->name;
    const struct text_list user = {&name, 1};
    job->text_bytes = count_text_bytes(arguments) + count_text_bytes(user);
    job->texts = mem_alloc(job->text_bytes);
    struct text_room room = {job->texts, (uint8_t *)job->texts + job->text_bytes};
    job->arguments = copy_texts(&room, arguments);
    job->user = copy_texts(&room, user).items[0];
    if (parts.count > 0) {
        const uint64_t bytes = count_text_bytes(parts);
        job->part_texts = mem_alloc(bytes);
        room = (struct text_room){job->part_texts, (uint8_t *)job->part_texts + bytes};
        job->parts = copy_texts(&room, parts);
        job->text_bytes += bytes;
    }
}

void search_job_free_parts(struct search_job *job)
{
    job->text_bytes -= count_text_bytes(job->parts);
    job->parts = (struct text_list){NULL, 0};
    mem_free(job->part_texts);
    job->part_texts = NULL;
    count_bytes(job);
}

/* A merge has no meter, and gets a whole budget. */
static void set_budget(struct search_job *job, const struct command_context *context)
{
    struct meter whole;
    meter_init(&whole, context->keyspace, NULL, NULL);
    job->steps_max = meter_steps_left(context->meter != NULL ? context->meter : &whole);
    if (context->meter != NULL && context->meter->script != NULL) {
        job->steps_max = minus_u64(job->steps_max, script_engine_steps(context->meter->script));
    }
    job->steps_option = keyspace_budgets(context->keyspace)->steps_max;
}

struct search_job *search_job_create(const struct command_context *context,
                                     const struct search_form *form, struct live_index *index,
                                     struct text_list parts)
{
    struct search_node *node = context->search;
    if (node->jobs_count >= JOBS_MAX) {
        return NULL;
    }
    struct search_job *job = mem_alloc_zeroed(1, sizeof(*job));
    job->node = node;
    job->form = form;
    job->index = index;
    job->fields = 1;
    job->caller = context->job == NULL ? context : NULL;
    job->task = (struct search_task){
        .site = &node->site, .function = run_stage, .work = {.look = look, .context = job}};
    job->begun_ms = search_site_now_ms(&node->site);
    job->timeout_at_ms = UINT64_MAX;
    set_budget(job, context);
    if (index != NULL) {
        index->references++;
        job->syncs_seen = index->sync.count;
    }
    if (context->wants_part) {
        job->slots = mem_alloc(sizeof(*job->slots));
        search_job_note_slots(job);
    }
    keep_texts(job, context, parts);
    list_init(&job->instant.link);
    list_push_back(&node->jobs, &job->link);
    node->jobs_count++;
    count_bytes(job);
    return job;
}

void search_job_take_inquiry(struct search_job *job, struct search_inquiry *inquiry)
{
    job->inquiry = search_inquiry_take(inquiry);
    job->is_optional = search_inquiry_is_optional(&job->inquiry);
    job->node->optional_bytes += job->is_optional ? job->counted_bytes : 0;
}

uint64_t search_node_completions(const struct search_node *node)
{
    return node->completions;
}

bool search_job_is_done(const struct search_job *job)
{
    return job->state == JOB_DONE;
}

void search_job_end(struct search_job *job)
{
    if (job == NULL) {
        return;
    }
    if (job->node->paused_count > 0 && job->state == JOB_DONE &&
        job->task.work.steps < SHORT_JOB_STEPS) {
        job->node->hurried_until_us = search_site_now_us(job->task.site) + HURRIED_US;
    }
    search_job_stop(job);
    if (job->index != NULL) {
        job->index->references--;
    } else {
        schema_destroy(job->schema);
    }
    job->node->job_bytes -= job->counted_bytes;
    job->node->optional_bytes -= job->is_optional ? job->counted_bytes : 0;
    job->node->jobs_count--;
    list_remove(&job->link);
    search_inquiry_deinit(&job->inquiry);
    mem_free(job->slots);
    mem_free(job->texts);
    mem_free(job->part_texts);
    mem_free(job);
}
