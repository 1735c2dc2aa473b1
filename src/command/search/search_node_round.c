/* search_node_round.c -- what every command's part has in one round: see search_inquiry.h. */
#include "base/hash.h"
#include "base/limits.h"
#include "command/search/search_node_internal.h"
#include "kv/keyspace/keyspace_history.h"
#include "kv/keyspace/keyspace_slots.h"
#include "search/terms/matcher.h"
#include "search/terms/term_statistics.h"

enum { TRAILER_BYTES = SEARCH_MARK_BYTES + 1 };

/* ---- Marks ---- */

/* The log indexes of different shards cannot be compared, so a mark also identifies its shard. */
static uint64_t hash_slots(const struct search_job *job)
{
    return job->slots == NULL
               ? 0
               : hash_bytes(0, slice_of(&job->slots->served, sizeof(job->slots->served)));
}

bool search_run_has_changed(const struct search_run *run, struct slice key)
{
    struct search_job *job = run->job;
    struct keyspace *keyspace = job->node->site.keyspace;
    const uint64_t own = run->brief.marks.size == 0 ? 0 : hash_slots(job);
    search_charge(run->work, run->brief.marks.size == 0 ? 0 : 100);
    for (struct bytes_reader marks = bytes_reader_of(run->brief.marks); bytes_left(&marks) > 0;) {
        const uint64_t slots = bytes_get_u64(&marks);
        const uint64_t index = bytes_get_u64(&marks);
        if (marks.bad || slots == own) {
            return marks.bad || run->work->is_stopped || index > keyspace_applied_index(keyspace) ||
                   keyspace_may_differ_from(keyspace, 0, key, index);
        }
    }
    return run->brief.marks.size > 0;
}

/* ---- Statistics ---- */

bool search_run_lacks_statistics(const struct search_run *run, const struct index_search *search)
{
    return !run->is_alone && run->brief.task == ROUND_ANY && run->brief.statistics.size == 0 &&
           index_search_has_scores(search) &&
           matcher_uses_statistics(search->query, search->scorer);
}

bool search_run_count_terms(struct search_run *run, const struct index_search *search,
                            struct buf *part)
{
    struct index_search counting = *search;
    struct hits none = {0};
    counting.counted = part;
    run->kind = PART_STATISTICS;
    return search_run_find(run, &counting, &none);
}

bool search_sum_statistics(const struct search_parts *parts)
{
    struct buf sums = {0};
    bool is_good = true;
    for (uint32_t i = 0; is_good && i < parts->parts.count; i++) {
        is_good = term_statistics_add(&sums, parts->parts.items[i], parts->work) ||
                  search_refuse_part(parts->error);
    }
    if (is_good) {
        search_inquiry_ask(parts->inquiry, &(struct search_brief){.statistics = buf_slice(&sums)});
    }
    buf_deinit(&sums);
    return is_good;
}

/* ---- Profiles ---- */

bool search_run_measure(const struct search_run *run, const struct search_index *index,
                        struct index_search *search, struct hits *out)
{
    struct search_profile *profile = run->profile;
    const uint64_t begin_us = profile_now_us(profile);
    const bool is_main = run->brief.task != ROUND_LOAD && search->counted == NULL;
    search->profile = is_main ? profile : NULL;
    profile_begin_search(search->profile, search->query->nearest != NULL,
                         search->query->root->kind == QUERY_ALL);
    const bool is_found = search_index_find(index, search, out, run->work, run->error);
    profile_end_search(search->profile, begin_us, out->total);
    if (!is_main) {
        profile_add(profile, search->counted == NULL ? STAGE_LOADER : STAGE_SCORER, begin_us, 0);
    }
    return is_found;
}

/* ---- The two stages ---- */

void search_node_set_brief(struct search_node *node, const struct slice *brief)
{
    node->brief = brief;
}

const struct search_inquiry *search_job_inquiry(const struct search_job *job)
{
    return &job->inquiry;
}

bool search_job_collect(struct search_job *job, struct search_run *run)
{
    run->site = job->task.site;
    run->is_alone = job->slots == NULL;
    if (!search_inquiry_brief(&job->inquiry, &run->brief)) {
        return search_refuse_part(run->error);
    }
    if (!job->form->collect(run, &job->part) || run->work->is_stopped) {
        return false;
    }
    if (run->kind == PART_KEYS) {
        keyspace_record_removals(job->node->site.keyspace); /* for search_run_has_changed */
    }
    if (job->inquiry.has_briefs) {
        (void)buf_reserve_sparingly(&job->part, TRAILER_BYTES);
        bytes_put_u64(&job->part, run->kind == PART_KEYS ? hash_slots(job) : 0);
        bytes_put_u64(&job->part, job->applied_index);
        bytes_put_u8(&job->part, (uint8_t)run->kind);
    }
    return true;
}

enum part_kind search_part_kind(struct slice part)
{
    return part.size < TRAILER_BYTES || part.bytes[part.size - 1] > PART_REFUSED
               ? PART_ROWS
               : (enum part_kind)part.bytes[part.size - 1];
}

static bool fits_task(enum part_kind kind, const struct search_brief *brief)
{
    const enum round_task task = brief->task;
    return kind == PART_REFUSED
               ? task == ROUND_ANY || task == ROUND_LOAD || search_brief_is_optional(brief)
           : task == ROUND_ANY  ? kind != PART_LOADED
           : task == ROUND_ROWS ? kind == PART_ROWS
           : task == ROUND_KEYS ? kind == PART_KEYS
                                : kind == PART_LOADED;
}

/* Moves the parts into bodies, without their trailers. False: one is malformed. */
static bool take_trailers(struct search_parts *parts, struct slice *bodies, uint8_t *marks)
{
    const uint32_t count = parts->parts.count;
    for (uint32_t i = 0; i < count; i++) {
        const struct slice part = parts->parts.items[i];
        const enum part_kind kind = search_part_kind(part);
        if (part.size < TRAILER_BYTES || !fits_task(kind, &parts->brief) ||
            (i > 0 && kind != parts->kind && kind != PART_REFUSED && parts->kind != PART_REFUSED)) {
            return false;
        }
        parts->kind = parts->kind == PART_REFUSED ? PART_REFUSED : kind;
        bodies[i] = slice_of(part.bytes, part.size - TRAILER_BYTES);
        memcpy(marks + (size_t)i * SEARCH_MARK_BYTES, part.bytes + bodies[i].size,
               SEARCH_MARK_BYTES);
    }
    parts->parts.items = bodies;
    parts->marks = slice_of(marks, (size_t)count * SEARCH_MARK_BYTES);
    return true;
}

/* The scorer decides whether a shard answers the first round with statistics. */
static bool have_different_scorers(struct text_list parts)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < parts.count; i++) {
        count += search_part_kind(parts.items[i]) == PART_STATISTICS;
    }
    return count > 0 && count < parts.count;
}

bool search_job_finish(struct search_job *job, const struct search_parts *given)
{
    struct slice bodies[LIMIT_SHARDS];
    uint8_t marks[LIMIT_SHARDS * SEARCH_MARK_BYTES];
    struct search_parts parts = *given;
    parts.site = job->task.site;
    parts.inquiry = &job->inquiry;
    parts.is_alone = job->index != NULL;
    parts.omits_shards = parts.is_alone && !keyspace_serves_all(job->node->site.keyspace);
    job->inquiry.asks_again = false;
    if (parts.parts.count > LIMIT_SHARDS || !search_inquiry_brief(&job->inquiry, &parts.brief) ||
        (job->inquiry.has_briefs && !take_trailers(&parts, bodies, marks))) {
        return job->inquiry.has_briefs && have_different_scorers(given->parts)
                   ? search_fail(parts.error, "TRYAGAIN a change of search-default-scorer or "
                                              "redis-compat has not reached all shards yet")
                   : search_refuse_part(parts.error);
    }
    return job->form->finish(&parts);
}
