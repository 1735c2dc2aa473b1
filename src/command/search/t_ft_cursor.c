/* t_ft_cursor.c -- FT.CURSOR READ, DEL and GC. */
#include "command/command_handlers.h"

#include <inttypes.h>

#include "base/assert.h"
#include "command/acl/acl_user.h"
#include "command/search/cursor_pages.h"
#include "command/search/ft_define.h"
#include "command/search/search_node_internal.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/keyspace/keyspace_watcher.h"
#include "wire/entry_payload.h"

enum { INDEX_ARGUMENT = 2, ID_ARGUMENT, FIRST_OPTION };

#define ERROR_NEEDS_SHARDS                                                                         \
    "TRYAGAIN the remaining rows of this cursor are on several shards, but this command can use "  \
    "only one. Send FT.CURSOR READ by itself, and without CLIENT ROUTING SHARD"

/* NULL: there is none. */
static struct cursor *look_up(const struct command_context *context)
{
    uint64_t id;
    struct catalog_entry entry;
    if (context->search == NULL || !number_parse_uint64(context->arguments[ID_ARGUMENT], &id) ||
        !catalog_find(context->keyspace, context->arguments[INDEX_ARGUMENT], &entry)) {
        return NULL;
    }
    (void)search_node_find(context->search, entry.name); /* which drops outdated cursors */
    const struct cursor_owner owner = {entry.name, context->user == NULL ? SLICE_LITERAL("")
                                                                         : context->user->name};
    return cursors_use(search_node_cursors(context->search), id, owner,
                       search_site_now_ms(&context->search->site));
}

/* The user may have lost its access since the query. False: the command has its error. */
static bool check_access(struct command_context *context)
{
    struct catalog_entry entry;
    if (!catalog_find(context->keyspace, context->arguments[INDEX_ARGUMENT], &entry)) {
        return true;
    }
    struct schema *schema = ft_open_schema(context, entry.schema, false);
    const bool is_allowed = schema != NULL;
    schema_destroy(schema);
    return is_allowed;
}

/* NULL: the command has its error. */
static struct cursor *find_cursor(struct command_context *context)
{
    uint64_t id;
    if (!number_parse_uint64(context->arguments[ID_ARGUMENT], &id)) {
        reply_error(context->reply, "Bad cursor ID");
        return NULL;
    }
    if (!check_access(context)) {
        return NULL;
    }
    struct cursor *cursor = look_up(context);
    if (cursor == NULL) {
        reply_error_format(context->reply,
                           "Cursor not found, id: %" PRIu64 ". It has ended or expired, or belongs "
                           "to another node, index or user; run FT.AGGREGATE again",
                           id);
    }
    return cursor;
}

/* ---- FT.CURSOR READ ---- */

/* wanted is 0 without COUNT. */
static bool parse_options(const struct command_context *context, int64_t *wanted,
                          struct search_error *error)
{
    struct search_arguments arguments = {
        {context->arguments + FIRST_OPTION, context->arguments_count - FIRST_OPTION},
        error,
        "FT.CURSOR READ"};
    *wanted = 0;
    return (!arguments_take_keyword(&arguments, "COUNT") ||
            arguments_take_integer(&arguments, 0, INT64_MAX, wanted)) &&
           (!arguments_remain(&arguments) || arguments_refuse_next(&arguments));
}

static bool begin_refill(struct cursor *cursor, int64_t wanted, struct search_inquiry *inquiry)
{
    cursor->page_rows = wanted == 0 ? cursor->page_rows : (uint64_t)wanted;
    return cursor_begin_refill(cursor, inquiry);
}

static bool spans_shards(const struct cursor *cursor)
{
    return cursor != NULL && !cursor->is_local && cursor_has_unloaded_rows(cursor);
}

bool search_cursor_spans_shards(const struct command_context *context)
{
    return context->command->id == COMMAND_FT_CURSOR_READ && spans_shards(look_up(context));
}

bool search_cursor_is_named(const struct command_context *context)
{
    const struct cursors *cursors = context->search->cursors;
    for (uint32_t i = 1; cursors != NULL && i < context->arguments_count; i++) {
        uint64_t id;
        if (number_parse_uint64(context->arguments[i], &id) &&
            spans_shards(cursors_find(cursors, id))) {
            return true;
        }
    }
    return false;
}

bool search_cursor_begin_round(const struct command_context *context,
                               struct search_inquiry *inquiry)
{
    int64_t wanted;
    struct cursor *cursor =
        context->command->id == COMMAND_FT_CURSOR_READ ? look_up(context) : NULL;
    search_inquiry_deinit(inquiry);
    return spans_shards(cursor) && parse_options(context, &wanted, &(struct search_error){""}) &&
           begin_refill(cursor, wanted, inquiry);
}

/* Begins or continues a round on this node. False: the command has its error, or has left a job. */
static bool refill_here(struct command_context *context, const struct cursor *cursor,
                        struct search_inquiry *inquiry, uint64_t end_us)
{
    if (!cursor->is_local && !keyspace_serves_all(context->keyspace)) {
        reply_error(context->reply, ERROR_NEEDS_SHARDS);
        return false;
    }
    struct buf command = {0}; /* the cursor may end while the round runs */
    struct command_arguments words = {0};
    buf_append_slice(&command, buf_slice(&cursor->command));
    struct bytes_reader reader = bytes_reader_of(buf_slice(&command));
    const bool is_decoded = batch_get_command(&reader, &words) == RESULT_OK;
    ASSERT(is_decoded);
    struct command_context query = *context;
    query.command = command_by_id(COMMAND_FT_AGGREGATE);
    query.arguments = words.slices;
    query.arguments_count = words.count;
    query.database = 0;
    const uint64_t size = reply_full_size(context->reply);
    /* A read that meets a due field would be repeated, and its first page would be lost. */
    const struct expiry_clock clock = keyspace_exchange_expiry(
        context->keyspace, (struct expiry_clock){.due_ms = keyspace_due_ms(context->keyspace)});
    search_query_run(&query, inquiry, end_us);
    (void)keyspace_exchange_expiry(context->keyspace, clock);
    command_arguments_deinit(&words);
    buf_deinit(&command);
    return reply_full_size(context->reply) == size;
}

static void reply_page(struct command_context *context, struct cursor *cursor)
{
    struct cursors *cursors = search_node_cursors(context->search);
    struct search_work work = {0};
    const struct aggregate_page page = cursor_find_page(cursor, &work);
    reply_array(context->reply, 2);
    const bool is_complete = ft_aggregate_reply(context->reply, page, page.count, &work);
    reply_integer(context->reply, page.is_last ? 0 : (int64_t)cursor->id);
    if (!is_complete || context->reply->is_cut) {
        return; /* the client does not get these rows, so they stay */
    }
    cursor_consume(cursor, page);
    (page.is_last ? cursors_drop : cursors_note_change)(cursors, cursor);
}

void handle_ft_cursor_read(struct command_context *context)
{
    struct search_error error = {0};
    int64_t wanted;
    if (!parse_options(context, &wanted, &error)) {
        reply_error(context->reply, error.text);
        return;
    }
    uint64_t end_us = 0;
    for (struct cursor *cursor; (cursor = find_cursor(context)) != NULL;) {
        struct search_inquiry inquiry = {0};
        if (!begin_refill(cursor, wanted, &inquiry)) {
            search_job_end(search_query_take_job(context)); /* its rows have arrived */
            reply_page(context, cursor);
            return;
        }
        if (end_us == 0) {
            end_us = search_site_now_us(&context->search->site) + SEARCH_SLICE_US;
        }
        const bool is_refilled = refill_here(context, cursor, &inquiry, end_us);
        search_inquiry_deinit(&inquiry);
        if (!is_refilled) {
            return;
        }
    }
}

/* ---- The other subcommands ---- */

void handle_ft_cursor_del(struct command_context *context)
{
    struct cursor *cursor = find_cursor(context);
    if (cursor != NULL) {
        cursors_drop(search_node_cursors(context->search), cursor);
        reply_ok(context->reply);
    }
}

/* A timer drops idle cursors, so this seldom finds one. */
void handle_ft_cursor_gc(struct command_context *context)
{
    uint64_t count = 0;
    if (!check_access(context)) {
        return;
    }
    if (context->search != NULL) {
        struct cursors *cursors = search_node_cursors(context->search);
        count = cursors_figures(cursors, slice_of(NULL, 0)).count;
        (void)cursors_expire(cursors, search_site_now_ms(&context->search->site));
        count -= cursors_figures(cursors, slice_of(NULL, 0)).count;
    }
    reply_integer(context->reply, (int64_t)count);
}
