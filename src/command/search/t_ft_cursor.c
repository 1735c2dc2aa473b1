/* t_ft_cursor.c -- FT.CURSOR READ and FT.CURSOR DEL. */
#include "command/command_handlers.h"

#include <inttypes.h>

#include "command/acl/acl_user.h"
#include "command/search/catalog.h"
#include "command/search/cursors.h"
#include "command/search/ft_aggregate_reply.h"
#include "command/search/ft_define.h"
#include "command/search/search_run.h"

/* FT.CURSOR READ does not pause, so a page ends early once it has this many bytes. */
enum { PAGE_BYTES_MAX = 1024 * 1024 };

enum { INDEX_ARGUMENT = 2, ID_ARGUMENT, FIRST_OPTION };

/* NULL: the command has its error. */
static struct cursor *find_cursor(struct command_context *context, struct cursors **cursors)
{
    const struct slice name = context->arguments[INDEX_ARGUMENT];
    uint64_t id;
    uint64_t now_ms;
    struct catalog_entry entry;
    if (!number_parse_uint64(context->arguments[ID_ARGUMENT], &id)) {
        reply_error(context->reply, "Bad cursor ID");
        return NULL;
    }
    struct cursor *cursor = NULL;
    if (catalog_find(context->keyspace, name, &entry)) {
        /* The user may have lost its access since the query. */
        struct schema *schema = ft_open_schema(context, entry.schema, false);
        if (schema == NULL) {
            return NULL;
        }
        schema_destroy(schema);
        const struct cursor_owner owner = {entry.name, context->user == NULL ? SLICE_LITERAL("")
                                                                             : context->user->name};
        *cursors = search_run_cursors(context, &now_ms);
        cursor = *cursors == NULL ? NULL : cursors_use(*cursors, id, owner, now_ms);
    }
    if (cursor == NULL) {
        reply_error_format(context->reply,
                           "Cursor not found, id: %" PRIu64 ". It has ended or expired, or belongs "
                           "to another node, index or user; run FT.AGGREGATE again",
                           id);
    }
    return cursor;
}

void handle_ft_cursor_read(struct command_context *context)
{
    struct search_error error = {0};
    struct search_arguments arguments = {
        {context->arguments + FIRST_OPTION, context->arguments_count - FIRST_OPTION},
        &error,
        "FT.CURSOR READ"};
    int64_t wanted = 0;
    if ((arguments_take_keyword(&arguments, "COUNT") &&
         !arguments_take_integer(&arguments, 0, INT64_MAX, &wanted)) ||
        (arguments_remain(&arguments) && !arguments_refuse_next(&arguments))) {
        reply_error(context->reply, error.text);
        return;
    }
    struct cursors *cursors;
    struct cursor *cursor = find_cursor(context, &cursors);
    if (cursor == NULL) {
        return;
    }
    cursor->page_rows = wanted == 0 ? cursor->page_rows : (uint64_t)wanted;
    struct search_work work = {0};
    const struct aggregate_page page =
        ft_aggregate_find_page(buf_slice(&cursor->rows), cursor->page_rows, PAGE_BYTES_MAX, &work);
    reply_array(context->reply, 2);
    const bool is_complete = ft_aggregate_reply(context->reply, page, page.count, &work);
    reply_integer(context->reply, page.is_last ? 0 : (int64_t)cursor->id);
    if (!is_complete || context->reply->is_cut) {
        return; /* the client does not get these rows, so they stay */
    }
    buf_consume(&cursor->rows, page.bytes.size);
    if (page.is_last) {
        cursors_drop(cursors, cursor);
    }
}

void handle_ft_cursor_del(struct command_context *context)
{
    struct cursors *cursors;
    struct cursor *cursor = find_cursor(context, &cursors);
    if (cursor != NULL) {
        cursors_drop(cursors, cursor);
        reply_ok(context->reply);
    }
}
