/* t_json_get.c -- JSON.GET and JSON.MGET. */
#include "base/level.h"
#include "base/utf8.h"
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/json/json_read.h"
#include "command/meter.h"

struct get {
    struct json_read read;
    const struct container *document;
    enum json_format format;
    bool needs_resp3;
    bool has_late_format; /* after a path, which RedisJSON ignores in RESP2 */
    bool wants_first;     /* as text */
    uint32_t paths_count;
    struct slice path; /* the last one */
};

static bool has_value(struct slice option)
{
    return slice_is_word(option, "indent") || slice_is_word(option, "newline") ||
           slice_is_word(option, "space") || slice_is_word(option, "format");
}

/* The position of the first path from an argument on, or the number of arguments. Options may come
 * between paths. NOESCAPE is one of RedisJSON 1 and has no effect. */
static uint32_t find_path(const struct command_context *context, uint32_t argument)
{
    for (; argument < context->arguments_count; argument++) {
        if (has_value(context->arguments[argument])) {
            argument++;
        } else if (!slice_is_word(context->arguments[argument], "noescape")) {
            return argument;
        }
    }
    return context->arguments_count;
}

static bool read_options(struct command_context *context, struct get *get)
{
    struct json_printer *printer = &get->read.reply.printer;
    for (uint32_t i = 2; i < context->arguments_count; i++) {
        const struct slice word = context->arguments[i];
        if (slice_is_word(word, "noescape")) {
            continue;
        }
        if (!has_value(word)) {
            get->paths_count++;
            get->path = word;
            get->read.wants_first = get->read.wants_first && json_is_legacy(context, word);
        } else if (++i == context->arguments_count) {
            command_refuse_count(context->command, context->reply);
            return false;
        } else if (slice_is_word(word, "format")) {
            if (!json_read_format(context, i, "string", &get->format)) {
                return false;
            }
            const bool expands = get->format != JSON_FORMAT_TEXT;
            get->has_late_format = get->paths_count > 0 && expands &&
                                   keyspace_level(context->keyspace) >= LEVEL_STACK_REPLIES;
            get->needs_resp3 = get->paths_count == 0 || (expands && !get->has_late_format);
        } else {
            *(slice_is_word(word, "indent")  ? &printer->indent
              : slice_is_word(word, "space") ? &printer->space
                                             : &printer->newline) = context->arguments[i];
        }
    }
    return true;
}

/* Prints the first match by itself, or all matches as an array. */
static bool print_matches(struct json_read *read)
{
    if (!json_read_expect(read)) {
        return false;
    }
    if (read->wants_first) {
        return json_reply_print(&read->reply, read->first);
    }
    for (uint32_t i = 0; i < read->count; i++) {
        if (!json_reply_child(&read->reply, '[', i) ||
            !json_reply_print(&read->reply, json_read_match(read, i))) {
            return false;
        }
    }
    return json_reply_close(&read->reply, '[', read->count);
}

static bool find_matches(struct get *get, struct slice path)
{
    if (!json_read_find(&get->read, path, get->document)) {
        return false;
    }
    if (get->read.wants_first && get->read.count == 0) {
        json_reply_discard(&get->read.reply);
        json_refuse_path(get->read.reply.context, path, get->paths_count > 1, NULL);
        return false;
    }
    return true;
}

static bool is_repeated(const struct command_context *context, uint32_t argument)
{
    const struct slice path = context->arguments[argument];
    for (uint32_t i = find_path(context, 2); i < argument; i = find_path(context, i + 1)) {
        if (slice_equals(context->arguments[i], path)) {
            return true;
        }
    }
    return false;
}

/* Prints an object with a member for each distinct path. */
static bool print_paths(struct command_context *context, struct get *get)
{
    struct json_reply *reply = &get->read.reply;
    uint32_t count = 0;
    for (uint32_t i = find_path(context, 2); i < context->arguments_count;
         i = find_path(context, i + 1)) {
        const struct slice path = context->arguments[i];
        if (!command_spend(context, i * meter_lookup_steps(path))) {
            return false;
        }
        if (is_repeated(context, i)) {
            continue;
        }
        if (!find_matches(get, path) || !json_reply_child(reply, '{', count++) ||
            !json_reply_use(reply, utf8_json_bytes(path) + reply->printer.space.size)) {
            return false;
        }
        utf8_append_json(reply->printer.out, path);
        buf_append_byte(reply->printer.out, ':');
        buf_append_slice(reply->printer.out, reply->printer.space);
        if (!print_matches(&get->read)) {
            return false;
        }
    }
    return json_reply_close(reply, '{', count);
}

/* Replies with an array of all matches, also for a legacy path. */
static bool expand_path(struct get *get, struct slice path)
{
    struct json_read *read = &get->read;
    read->wants_first = false;
    if (!json_read_find(read, path, get->document) || !json_read_expect(read)) {
        return false;
    }
    reply_array(read->reply.context->reply, read->count);
    for (uint32_t i = 0; i < read->count; i++) {
        if (!json_reply_value(&read->reply, json_read_match(read, i), get->format)) {
            return false;
        }
    }
    return true;
}

static void reply_document(struct command_context *context, struct get *get)
{
    if (get->document == NULL) {
        reply_null(context->reply);
    } else if (get->format == JSON_FORMAT_TEXT) {
        const size_t begin = reply_bulk_begin(context->reply);
        if (get->paths_count > 1 ? print_paths(context, get)
                                 : find_matches(get, get->path) && print_matches(&get->read)) {
            reply_bulk_end(context->reply, begin);
        }
    } else {
        reply_array(context->reply, get->paths_count == 0 ? 1 : get->paths_count);
        uint32_t i = find_path(context, 2);
        while (expand_path(get, json_path_argument(context, i)) &&
               (i = find_path(context, i + 1)) < context->arguments_count) {
        }
    }
}

/* Does the work of a reply in a format, and drops that reply. */
static void discard_document(const struct command_context *context, const struct get *get,
                             enum json_format format)
{
    struct buf out = {0};
    struct command_context unheard = *context;
    unheard.reply = &(struct reply){.out = &out, .protocol = REPLY_RESP3};
    struct get other = *get;
    other.format = format;
    json_read_init(&other.read, &unheard);
    other.read.wants_first = get->wants_first;
    other.read.reply.printer = get->read.reply.printer;
    other.read.reply.printer.out = &out;
    reply_document(&unheard, &other);
    json_read_deinit(&other.read);
    buf_deinit(&out);
}

/* The protocol chooses the format. Only one node knows that of a transaction, so each node works
 * on both formats, in the same order. */
static void reply_by_protocol(struct command_context *context, struct get *get)
{
    const bool does_both = context->is_applied && !context->is_in_script;
    const bool is_text = context->reply->protocol == REPLY_RESP2;
    if (does_both && is_text) {
        discard_document(context, get, get->format);
    }
    get->format = is_text ? JSON_FORMAT_TEXT : get->format;
    if (!command_is_stopped(context)) {
        reply_document(context, get);
    }
    if (does_both && !is_text && !command_is_stopped(context)) {
        discard_document(context, get, JSON_FORMAT_TEXT);
    }
}

void handle_json_get(struct command_context *context)
{
    struct get get = {.path = SLICE_LITERAL(".")};
    json_read_init(&get.read, context);
    get.read.wants_first = true;
    if (read_options(context, &get) && json_find_document(context, 1, &get.document)) {
        get.wants_first = get.read.wants_first;
        (get.has_late_format ? reply_by_protocol : reply_document)(context, &get);
        /* Only after the work, because a transaction must take the same steps on every node. */
        if (get.needs_resp3 && context->reply->protocol == REPLY_RESP2) {
            json_reply_discard(&get.read.reply);
            reply_error(context->reply, "ERR FORMAT argument is not supported on RESP2");
        }
    }
    json_read_deinit(&get.read);
}

/* A key of another type gives null, as a missing one does. */
static bool reply_key(struct json_read *read, const struct json_path *path, uint32_t argument)
{
    struct command_context *context = read->reply.context;
    command_prefetch(context, argument, 1);
    const struct item *item = command_find(context, argument);
    const bool is_document = item != NULL && keyspace_item_type(item) == VALUE_TYPE_JSON;
    if (is_document &&
        !json_read_search(read, path, keyspace_item_container(context->keyspace, item))) {
        return false;
    }
    if (!is_document || (read->wants_first && read->count == 0)) {
        reply_null(context->reply);
        return true;
    }
    const size_t begin = reply_bulk_begin(context->reply);
    if (!print_matches(read)) {
        return false;
    }
    reply_bulk_end(context->reply, begin);
    return true;
}

void handle_json_mget(struct command_context *context)
{
    const uint32_t last = context->arguments_count - 1;
    struct json_path path;
    if (!json_read_path(context, context->arguments[last], &path)) {
        return;
    }
    struct json_read read;
    json_read_init(&read, context);
    read.wants_first = path.is_legacy;
    reply_array(context->reply, last - 1);
    for (uint32_t i = 1; i < last && reply_key(&read, &path, i); i++) {
    }
    json_read_deinit(&read);
    json_path_deinit(&path);
}
