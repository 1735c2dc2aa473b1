/* search_node_schedule.c -- decides which queries run, and ends their waits. */
#include "base/mem_reclaim.h"
#include "base/min_max.h"
#include "command/search/search_node_internal.h"

enum {
    /* Further queries wait until one of the paused ones has ended, unless they need no pause. */
    PAUSED_JOBS_MAX = 64,
    /* A query may try that this often, if a failure discards no more than this much earlier work.
     */
    ATTEMPTS_MAX = 3,
    ATTEMPT_STEPS_MAX = 100 * 1000,
    HURRIED_SLICE_US_MIN = 50,
    SLICE_BYTES = 1024 * 1024, /* about what queries allocate in one slice */
};

/* The job after a link of the node's list, or NULL. */
static struct search_job *job_after(const struct search_node *node, const struct list *link)
{
    return link->next == &node->jobs ? NULL : LIST_MEMBER(link->next, struct search_job, link);
}

#define search_jobs_for_each(job, node)                                                            \
    for (struct search_job * (job) = job_after(node, &(node)->jobs); (job) != NULL;                \
         (job) = job_after(node, &(job)->link))

void search_jobs_work_on(struct search_node *node, struct live_index *index, uint64_t end_us)
{
    live_index_work(index, end_us);
    if (index->sync.phase != SYNC_REACHED) {
        return;
    }
    search_jobs_for_each (job, node) {
        if (job->index == index && job->state == JOB_WAITING &&
            job->syncs_seen < index->sync.count && job->fields <= index->sync.whole_fields) {
            search_job_admit(job);
            job->state = JOB_READY;
        }
    }
    live_index_end_sync(index);
}

/* A job that gets no fiber must not keep its view. */
static void start(struct search_job *job, uint64_t end_us)
{
    if (job->caller != NULL || job->node->paused_count < PAUSED_JOBS_MAX) {
        search_job_run(job, end_us);
    } else if (job->failed_attempts < ATTEMPTS_MAX && job->task.work.steps < ATTEMPT_STEPS_MAX) {
        search_job_run(job, end_us);
        if (job->state == JOB_RUNNING) {
            job->failed_attempts++;
            search_job_restart(job);
        }
    } else if (job->contents != NULL) {
        search_job_restart(job);
    }
}

void search_jobs_advance(struct search_job *job, uint64_t end_us)
{
    struct live_index *index = job->index;
    if (job->state != JOB_READY) {
        return;
    }
    if (job->caller == NULL && !job->is_finishing && job->contents == NULL &&
        !live_index_admits(index, 1)) {
        index->sync.is_wanted = true;
        search_jobs_work_on(job->node, index, end_us);
    }
    /* Even if it has to wait, it first finds out whether its arguments are valid. */
    start(job, end_us);
}

void search_jobs_evict(struct search_node *node, const struct live_index *index)
{
    search_jobs_for_each (job, node) {
        if (job->index == index && job->contents != NULL) {
            search_job_restart(job);
            node->has_completed |= job->state == JOB_DONE;
        }
    }
}

void search_jobs_abandon(struct search_node *node, const struct live_index *index)
{
    search_jobs_for_each (job, node) {
        if (job->index == index) {
            search_job_stop(job);
            node->has_completed = true;
        }
    }
}

uint64_t search_node_stack_bytes(const struct search_node *node)
{
    return (uint64_t)node->paused_count * SEARCH_STACK_BYTES;
}

static uint64_t count_running_bytes(const struct search_job *job)
{
    return job->task.work.bytes + job->text_bytes;
}

static uint64_t count_expendable_bytes(const struct search_job *job,
                                       struct memory_shortage shortage)
{
    if (shortage.is_settled ? job->caller != NULL : job->must_give_way) {
        return 0;
    }
    if (job->state == JOB_RUNNING) {
        return count_running_bytes(job) + (shortage.counts_stacks ? SEARCH_STACK_BYTES : 0);
    }
    /* A complete part may wait for long until its shard can send it. */
    return shortage.is_settled && job->slots != NULL ? job->part.capacity : 0;
}

bool search_node_end_query(struct search_node *node, struct memory_shortage shortage)
{
    struct search_job *largest = NULL;
    uint64_t bytes = 0;
    search_jobs_for_each (job, node) {
        const uint64_t own = count_expendable_bytes(job, shortage);
        bytes += own;
        if (largest == NULL || own > count_expendable_bytes(largest, shortage)) {
            largest = job;
        }
    }
    if (largest == NULL || bytes <= shortage.spared_bytes) {
        return false;
    }
    largest->must_give_way = true;
    if (shortage.is_settled) {
        search_job_stop(largest);
        search_job_free_parts(largest);
        (void)search_fail(&largest->error, SEARCH_ERROR_GAVE_WAY);
        node->has_completed = true;
    }
    return shortage.is_settled;
}

uint64_t search_node_ending_bytes(const struct search_node *node)
{
    uint64_t bytes = 0;
    search_jobs_for_each (job, node) {
        if (job->must_give_way && job->state == JOB_RUNNING &&
            !search_site_is_waiting(&node->site, &job->wait)) {
            bytes += count_running_bytes(job);
        }
    }
    return bytes;
}

/* When a job that is ready or waiting stops waiting. */
static uint64_t find_wait_end_ms(const struct search_job *job)
{
    const struct search_host *host = &job->task.site->host;
    return min_u64(job->begun_ms + host->request_timeout_ms(host->context), job->timeout_at_ms);
}

static bool is_blocked(const struct search_job *job)
{
    return job->state == JOB_WAITING ||
           (job->state == JOB_READY && job->node->paused_count >= PAUSED_JOBS_MAX);
}

static void review(struct search_job *job, uint64_t now_ms)
{
    if (search_job_is_outdated(job)) {
        search_job_restart(job);
    }
    if (!is_blocked(job)) {
        return;
    }
    const bool awaits_build = job->state == JOB_WAITING && search_job_awaits_build(job);
    const bool lacks_memory = awaits_build && index_build_lacks_memory(&job->index->build);
    if (awaits_build && job->describes) {
        if (lacks_memory || now_ms >= job->begun_ms + SEARCH_BRIEF_WAIT_MS) {
            job->state = JOB_READY;
        }
    } else if (now_ms >= find_wait_end_ms(job) || lacks_memory) {
        search_job_stop(job);
        if (search_job_is_in_time(job, now_ms)) {
            search_job_explain_wait(job);
        }
    }
}

void search_jobs_review(struct search_node *node)
{
    if (node->jobs_count == 0) {
        return;
    }
    const uint64_t now_ms = search_site_now_ms(&node->site);
    search_jobs_for_each (job, node) {
        if (job->state != JOB_DONE) {
            review(job, now_ms);
            node->has_completed |= job->state == JOB_DONE;
        }
    }
}

/* While short queries arrive, the paused ones get as much time as everything else has taken since
 * their last slice. A short query then hardly waits, and a busy node still advances the long ones.
 */
static uint64_t find_slice_us(const struct search_node *node, enum job_state state, uint64_t now_us)
{
    return state == JOB_RUNNING && now_us < node->hurried_until_us
               ? min_u64(max_u64(now_us - node->paused_at_us, HURRIED_SLICE_US_MIN),
                         SEARCH_SLICE_US)
               : SEARCH_SLICE_US;
}

/* Gives one slice to the jobs in a state. A job that has run goes to the end of the list. */
static void run_all(struct search_node *node, enum job_state state)
{
    uint64_t end_us = 0;
    struct list *link = node->jobs.next;
    for (uint32_t left = node->jobs_count; left > 0; left--) {
        struct search_job *job = LIST_MEMBER(link, struct search_job, link);
        link = link->next;
        if (job->state != state || search_site_is_waiting(&node->site, &job->wait)) {
            continue;
        }
        const uint64_t now_us = search_site_now_us(&node->site);
        if (end_us != 0 && now_us >= end_us) {
            return;
        }
        end_us = end_us != 0 ? end_us : now_us + find_slice_us(node, state, now_us);
        if (state == JOB_READY) {
            start(job, end_us);
        } else {
            search_job_run(job, end_us);
        }
        node->has_completed |= job->state == JOB_DONE;
        list_remove(&job->link);
        list_push_back(&node->jobs, &job->link);
    }
}

/* Most queries are short, so those that have not begun do not queue up with the long ones. */
void search_jobs_run(struct search_node *node)
{
    if (node->paused_count > 0) {
        mem_reclaim_ahead(SLICE_BYTES);
    }
    run_all(node, JOB_RUNNING);
    if (node->paused_count > 0) {
        node->paused_at_us = search_site_now_us(&node->site);
    }
    run_all(node, JOB_READY);
}

bool search_jobs_have_work(const struct search_node *node)
{
    search_jobs_for_each (job, node) {
        if (job->state == JOB_READY ||
            (job->state == JOB_RUNNING && !search_site_is_waiting(&node->site, &job->wait))) {
            return true;
        }
    }
    return false;
}

uint64_t search_jobs_due_ms(const struct search_node *node)
{
    uint64_t due_ms = UINT64_MAX;
    search_jobs_for_each (job, node) {
        if (job->state == JOB_WAITING) {
            due_ms = min_u64(due_ms, find_wait_end_ms(job));
        }
    }
    return due_ms;
}
