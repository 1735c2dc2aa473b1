/* t_ft_explain.c -- FT.EXPLAIN and FT.EXPLAINCLI, which need only the definition of an index. */
#include "command/command_handlers.h"
#include "command/meter.h"
#include "command/search/catalog.h"
#include "command/search/ft_define.h"
#include "command/search/ft_search.h"
#include "search/query/query_explain.h"

/* The steps of parsing depend on a node's libraries, so they have no price, and only cause pauses.
 */
static void look(struct search_work *work)
{
    enum { LOOK_STEPS = 10 * 1000 };
    work->look_at = work->steps + LOOK_STEPS;
    pause_after(PAUSE_EVERY_BYTES);
}

static bool explain(struct command_context *context, const struct schema *schema, struct buf *out,
                    struct search_error *error)
{
    struct search_work work = {.look = look};
    const struct query_host host = catalog_query_host(&context->keyspace, &work);
    const struct text_list arguments = {context->arguments + 2, context->arguments_count - 2};
    struct ft_search_options options;
    struct query query = {0};
    const bool is_done =
        ft_search_parse(arguments, &options, error) &&
        query_parse(schema, &options.query, &host, &query, error) &&
        (query_explain(schema, &query, out, &work) ||
         search_fail(error,
                     "ERR the explanation has more than %d bytes; explain a part of the query",
                     QUERY_EXPLANATION_BYTES_MAX));
    query_deinit(&query);
    return is_done;
}

/* As in RediSearch, the last line is empty. A simple string cannot hold every line. */
static void reply_lines(struct reply *reply, struct buf *text)
{
    const size_t begin = reply_deferred_begin(reply);
    uint64_t count = 0;
    buf_append_byte(text, '\n');
    for (; buf_size(text) > 0; count++) {
        char *line = (char *)text->bytes + text->head;
        const size_t size = (size_t)((char *)memchr(line, '\n', buf_size(text)) - line);
        line[size] = '\0';
        if (strcspn(line, "\r") == size) {
            reply_status(reply, line);
        } else {
            reply_bulk(reply, slice_of(line, size));
        }
        buf_consume(text, size + 1);
    }
    reply_deferred_array(reply, begin, count);
}

void handle_ft_explain(struct command_context *context)
{
    struct catalog_entry entry;
    if (!catalog_find(context->keyspace, context->arguments[1], &entry)) {
        reply_error_format(context->reply, "%.*s: no such index",
                           SEARCH_SHOWN(context->arguments[1]));
        return;
    }
    struct schema *schema = ft_open_schema(context, entry.schema, false);
    if (schema == NULL || !command_spend(context, 10 * context->arguments[2].size)) {
        schema_destroy(schema);
        return;
    }
    schema->level = keyspace_level(context->keyspace);
    struct search_error error = {""};
    struct buf text = {0};
    struct pause_scope scope = meter_pause_scope(context->meter);
    struct pause_scope *outer = pause_enter(&scope);
    const bool is_done = explain(context, schema, &text, &error);
    (void)pause_enter(outer);
    if (!is_done) {
        reply_error(context->reply, error.text);
    } else if (context->command->id == COMMAND_FT_EXPLAINCLI) {
        reply_lines(context->reply, &text);
    } else {
        reply_bulk(context->reply, buf_slice(&text));
    }
    buf_deinit(&text);
    schema_destroy(schema);
}
