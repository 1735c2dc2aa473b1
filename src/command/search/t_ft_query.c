/* t_ft_query.c -- FT.SEARCH and the other queries: turns a command into a job for each round, and
 * a job that is done into a reply. See search_node.h.
 *
 * A part that is sent to another shard's node is an enum envelope (u8), the slots that it covers
 * (slot_set_encode), the encoded schema (slice), and then the bytes that the command has collected.
 */
#include "base/bytes.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "command/command_handlers.h"
#include "command/search/ft_define.h"
#include "command/search/search_access.h"
#include "command/search/search_node_internal.h"
#include "kv/keyspace/keyspace_probe.h"

enum envelope { ENVELOPE_PLAIN = 1, ENVELOPE_WITH_BRIEF };

#define ERROR_TOO_MANY_JOBS                                                                        \
    "TRYAGAIN too many queries are running or waiting on this node: the limit is 16384"

static const struct search_form *form_of(const struct command_context *context)
{
    const enum command_id id = context->command->id;
    return id == COMMAND_FT_SEARCH    ? &ft_search_form
           : id == COMMAND_FT_INFO    ? &ft_info_form
           : id == COMMAND_FT_TAGVALS ? &ft_tagvals_form
           : id == COMMAND_FT_PROFILE ? &ft_profile_form
           : id == COMMAND_FT_HYBRID  ? &ft_hybrid_form
                                      : &ft_aggregate_form;
}

static enum envelope envelope_of(const struct search_inquiry *inquiry)
{
    return inquiry->has_briefs ? ENVELOPE_WITH_BRIEF : ENVELOPE_PLAIN;
}

/* ---- Replies ---- */

struct search_job *search_query_take_job(const struct command_context *context)
{
    struct search_job *job = NULL;
    if (context->job != NULL) {
        job = *context->job;
        *context->job = NULL;
    }
    return job;
}

static void leave_job(const struct command_context *context, struct search_job *job)
{
    *context->job = job;
    reply_null(context->reply);
}

static void reply_part(struct reply *reply, const struct search_job *job)
{
    const size_t begin = reply_bulk_begin(reply);
    bytes_put_u8(reply->out, (uint8_t)envelope_of(&job->inquiry));
    slot_set_encode(&job->slots->served, reply->out);
    bytes_put_slice(reply->out, job->definition);
    buf_append_slice(reply->out, buf_slice(&job->part));
    reply_bulk_end(reply, begin);
}

/* The reply ends up as if the job had written to it. */
static void copy_reply(struct reply *reply, const struct reply *made)
{
    const size_t begin = buf_size(reply->out);
    const size_t size = buf_size(made->out);
    reply->longest = max_u64(reply->longest, begin + made->longest);
    reply->is_cut |=
        made->is_cut || (reply->bytes_max != 0 && begin + made->longest > reply->bytes_max);
    reply->strings_count += made->strings_count;
    reply->doubles_count += made->doubles_count;
    reply->omitted_bytes += made->omitted_bytes;
    if (reply->is_cut) {
        reply_null(reply);
        reply->omitted_bytes += size;
    } else {
        buf_append_slice(reply->out, buf_slice(made->out));
    }
}

static bool has_failed(const struct search_job *job)
{
    return job->error.text[0] != '\0';
}

/* Replaces the error of an optional round with a further round, and then returns true. The error of
 * a shard's part is left to the client's node. */
static bool fall_back(struct search_job *job)
{
    if (job->state != JOB_DONE || !has_failed(job) || job->slots != NULL ||
        !search_inquiry_fall_back(&job->inquiry)) {
        return false;
    }
    job->error.text[0] = '\0';
    return true;
}

/* Replies and ends the job if it is done. Unless inquiry is NULL, it then gets the job's. */
static void conclude(const struct command_context *context, struct search_job *job,
                     struct search_inquiry *inquiry)
{
    if (job->state != JOB_DONE) {
        leave_job(context, job);
        return;
    }
    if (has_failed(job)) {
        reply_error(context->reply, job->error.text);
        job->inquiry.asks_again = false;
    } else if (!job->is_finishing) {
        reply_part(context->reply, job);
    } else if (!job->inquiry.asks_again && job->inquiry.cursor_id == 0) {
        copy_reply(context->reply, &job->reply);
    }
    if (inquiry != NULL) {
        *inquiry = search_inquiry_take(&job->inquiry);
    }
    search_job_end(job);
}

/* ---- One shard ---- */

static bool has_node(const struct command_context *context)
{
    if (context->search == NULL || context->is_applied) {
        reply_error(
            context->reply,
            "TRYAGAIN this node cannot search all documents here: send the query by itself");
        return false;
    }
    return true;
}

void ft_refuse_unknown_index(const struct command_context *query)
{
    if (query->command->id == COMMAND_FT_INFO) {
        reply_error(query->reply, "Unknown index name");
    } else {
        reply_error_format(query->reply, "%.*s: no such index", SEARCH_SHOWN(query->arguments[1]));
    }
}

/* NULL: it has replied with an error. */
static struct live_index *find_index(struct command_context *context)
{
    const struct slice name = context->arguments[1];
    struct catalog_entry entry;
    if (!has_node(context)) {
        return NULL;
    }
    if (context->search->site.keyspace != context->keyspace) {
        reply_error(context->reply, "TRYAGAIN the indexes of this node are not available here");
        return NULL;
    }
    if (context->database != 0) {
        reply_error(context->reply, "ERR indexes cover only database 0: run SELECT 0 first");
        return NULL;
    }
    struct live_index *index = search_node_find(context->search, name);
    if (index == NULL && catalog_find(context->keyspace, name, &entry)) {
        index = search_node_find(context->search, entry.name);
    }
    if (context->search->is_off) { /* the client's shard has another value of the option */
        reply_error(context->reply, "TRYAGAIN json-and-search is changing, and is no on a shard");
    } else if (index == NULL) {
        ft_refuse_unknown_index(context);
    } else if (index->schema == NULL) {
        reply_error_format(context->reply, "ERR this node cannot use the index's definition: %s",
                           index->error.text);
    } else if (search_access_allows(context, index->schema, false)) {
        return index;
    }
    return NULL;
}

/* Rows that are loaded later need not wait for an expiry, because their keys were chosen earlier.
 */
static bool waits_for_expiry(const struct search_inquiry *inquiry)
{
    struct search_brief brief;
    return inquiry->cursor_id == 0 &&
           !(search_inquiry_brief(inquiry, &brief) && brief.task == ROUND_LOAD);
}

/* Takes ownership of the inquiry's contents. NULL: it has replied with an error. */
static struct search_job *begin_round(const struct command_context *context,
                                      struct live_index *index, struct search_inquiry *inquiry)
{
    struct search_job *job =
        search_job_create(context, form_of(context), index, (struct text_list){NULL, 0});
    if (job == NULL) {
        reply_error(context->reply, ERROR_TOO_MANY_JOBS);
        search_inquiry_deinit(inquiry);
        return NULL;
    }
    search_job_take_inquiry(job, inquiry);
    job->applied_index = keyspace_applied_index(context->keyspace);
    job->horizon_ms =
        waits_for_expiry(&job->inquiry) ? keyspace_probe_horizon_ms(context->keyspace) : INT64_MIN;
    return job;
}

/* A query whose index was replaced starts over, but its time continues to run. */
static struct search_job *find_job(struct command_context *context, struct search_job *former,
                                   struct live_index *index, struct search_inquiry *inquiry)
{
    if (former != NULL && former->index == index) {
        return former;
    }
    const bool is_new =
        former == NULL && context->command->id != COMMAND_FT_INFO && buf_size(&inquiry->brief) == 0;
    struct search_job *job = begin_round(context, index, inquiry);
    index->uses += is_new;
    if (job != NULL && former != NULL) {
        job->begun_ms = former->begun_ms;
        search_job_restart(job);
    }
    search_job_end(former);
    return job;
}

/* Notifies the read's probe of the first document that expires, and returns whether the probe has
 * noted it. No read waits for a key that was deleted, renewed or parked since, but further
 * documents may be due after that one. So the next expiry of any key counts too. */
static bool note_expiry(struct keyspace *keyspace, const struct search_job *job)
{
    if (!job->has_seen_index || !waits_for_expiry(&job->inquiry) ||
        !keyspace_probe_note(keyspace, job->next_expiry_ms)) {
        return false;
    }
    (void)keyspace_probe_note(keyspace, keyspace_next_expiry(keyspace));
    return true;
}

/* Returns whether the job is done, and has asked for a further round. */
static bool advance(const struct command_context *context, struct search_job *job, uint64_t end_us)
{
    if (search_job_is_outdated(job)) {
        search_job_restart(job);
    }
    search_jobs_advance(job, end_us);
    if (job->state != JOB_DONE || has_failed(job)) {
        return false;
    }
    const bool may_be_dropped = note_expiry(context->keyspace, job);
    if (!job->is_finishing && !context->wants_part) {
        search_job_begin_finish(job, context->reply);
        /* The second stage may open a cursor, so it should not run for a reply that is dropped. A
         * caller that has to wait for the expiry ends the job before the next turn. */
        if (!may_be_dropped || context->job == NULL) {
            search_jobs_advance(job, end_us);
        }
    }
    return job->state == JOB_DONE && job->is_finishing && !has_failed(job) &&
           job->inquiry.asks_again;
}

void search_query_run(struct command_context *context, struct search_inquiry *inquiry,
                      uint64_t end_us)
{
    struct search_job *job = search_query_take_job(context);
    struct live_index *index = find_index(context);
    if (index == NULL) {
        search_job_end(job);
        return;
    }
    job = find_job(context, job, index, inquiry);
    while (job != NULL && (advance(context, job, end_us) || fall_back(job))) {
        struct search_inquiry further = search_inquiry_take(&job->inquiry);
        (void)search_inquiry_advance(&further);
        search_job_end(job);
        job = begin_round(context, index, &further);
    }
    if (job != NULL) {
        conclude(context, job, NULL);
    }
}

void handle_ft_query(struct command_context *context)
{
    const struct slice *brief = context->search == NULL ? NULL : context->search->brief;
    struct search_inquiry inquiry = {
        .has_briefs = !context->wants_part || brief != NULL,
        .begun_us = context->search == NULL ? 0 : search_site_now_us(&context->search->site)};
    if (brief != NULL) {
        buf_append_slice(&inquiry.brief, *brief);
    }
    search_query_run(context, &inquiry, inquiry.begun_us + SEARCH_SLICE_US);
    search_inquiry_deinit(&inquiry);
}

/* ---- All shards ---- */

bool search_part_slots(struct slice part, struct slot_set *out)
{
    struct bytes_reader reader = bytes_reader_of(part);
    const uint8_t version = bytes_get_u8(&reader);
    slot_set_decode(&reader, out);
    return !reader.bad && (version == ENVELOPE_PLAIN || version == ENVELOPE_WITH_BRIEF);
}

/* Replaces each envelope with its part. NULL: an error. */
static struct schema *open_envelopes(struct slice *parts, uint32_t count, enum envelope expected,
                                     struct search_error *error)
{
    struct slice first = slice_of(NULL, 0);
    for (uint32_t i = 0; i < count; i++) {
        struct bytes_reader reader = bytes_reader_of(parts[i]);
        const uint8_t version = bytes_get_u8(&reader);
        struct slot_set slots;
        slot_set_decode(&reader, &slots);
        const struct slice definition = bytes_get_slice(&reader);
        parts[i] = bytes_get_bytes(&reader, bytes_left(&reader));
        first = i == 0 ? definition : first;
        if (reader.bad || version != expected) {
            (void)search_refuse_part(error);
            return NULL;
        }
        if (!slice_equals(definition, first)) {
            (void)search_fail(error, "TRYAGAIN a change of the index's definition has not reached "
                                     "all shards yet");
            return NULL;
        }
    }
    return schema_decode(first, error);
}

/* NULL: it has replied with an error. */
static struct search_job *begin_merge(const struct command_context *context,
                                      struct text_list envelopes, struct search_inquiry *inquiry)
{
    struct slice *parts = mem_alloc_zeroed(envelopes.count + 1, sizeof(*parts));
    for (uint32_t i = 0; i < envelopes.count; i++) {
        parts[i] = envelopes.items[i];
    }
    struct search_error error = {""};
    struct schema *schema = open_envelopes(parts, envelopes.count, envelope_of(inquiry), &error);
    struct search_job *job = schema == NULL
                                 ? NULL
                                 : search_job_create(context, form_of(context), NULL,
                                                     (struct text_list){parts, envelopes.count});
    mem_free(parts);
    if (job == NULL) {
        reply_error(context->reply, schema == NULL ? error.text : ERROR_TOO_MANY_JOBS);
        schema_destroy(schema);
        return NULL;
    }
    schema->level = keyspace_level(context->keyspace);
    job->schema = schema;
    search_job_take_inquiry(job, inquiry);
    search_job_begin_finish(job, context->reply);
    return job;
}

void search_merge(struct command_context *context, struct text_list parts,
                  struct search_inquiry *inquiry)
{
    struct search_inquiry plain = {0};
    struct search_job *job = search_query_take_job(context);
    if (job == NULL && has_node(context)) {
        plain.begun_us = inquiry == NULL ? search_site_now_us(&context->search->site) : 0;
        job = begin_merge(context, parts, inquiry == NULL ? &plain : inquiry);
    }
    if (job != NULL) {
        search_jobs_advance(job, search_site_now_us(job->task.site) + SEARCH_SLICE_US);
        (void)fall_back(job);
        conclude(context, job, inquiry);
    }
}
