/* t_function.c -- FCALL, and FUNCTION with its libraries. */
#include "base/assert.h"
#include "base/bytes.h"
#include "base/glob.h"
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/rdb/dump_internal.h"
#include "command/scripting/function_store.h"
#include "command/scripting/script_run.h"
#include "command/scripting/script_store.h"

enum {
    /* What stands before each library in the payload of FUNCTION DUMP, as in a database file. */
    DUMP_FUNCTION = 245,
};

/* ---- FCALL ---- */

void handle_fcall(struct command_context *context)
{
    struct slice name = context->arguments[1];
    struct slice code;
    struct script_run_options options = {.function = name, .has_flags = true};
    if (!function_store_find(context->keyspace, name, &options.flags, &code)) {
        reply_error(context->reply, "ERR Function not found");
        return;
    }
    script_run_text(context, code, &options);
}

/* ---- FUNCTION ---- */

void handle_function_load(struct command_context *context)
{
    bool replaces = false;
    for (uint32_t i = 2; i + 1 < context->arguments_count; i++) {
        if (!slice_is_word(context->arguments[i], "replace")) {
            command_refuse_argument(context->reply, "ERR Unknown option given: %.*s",
                                    context->arguments[i]);
            return;
        }
        replaces = true;
    }
    struct function_library library;
    if (function_store_read(context->arguments[context->arguments_count - 1], &library,
                            context->reply) &&
        function_store_add(context, &library, replaces)) {
        reply_bulk(context->reply, library.name);
    }
}

void handle_function_delete(struct command_context *context)
{
    if (function_store_delete(context->keyspace, context->arguments[2])) {
        reply_ok(context->reply);
    } else {
        reply_error(context->reply, "ERR Library not found");
    }
}

static void refuse_count(struct command_context *context, const char *name)
{
    reply_error_format(context->reply,
                       "ERR unknown subcommand or wrong number of arguments for '%s'. Try FUNCTION "
                       "HELP.",
                       name);
}

void handle_function_flush(struct command_context *context)
{
    bool has_mode = context->arguments_count == 3;
    if (context->arguments_count > 3) {
        refuse_count(context, "flush");
        return;
    }
    if ((has_mode && !slice_is_word(context->arguments[2], "sync") &&
         !slice_is_word(context->arguments[2], "async"))) {
        reply_error(context->reply, "ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
        return;
    }
    function_store_flush(context->keyspace);
    reply_ok(context->reply);
}

struct list {
    struct command_context *context;
    struct slice pattern; /* without bytes: all */
    bool has_code;
    uint64_t count;
    uint64_t functions_count;
};

/* It was loaded before, so it loads again. */
static void visit_functions(struct list *list, const struct function_library *library,
                            script_function_visitor *visit)
{
    struct buf errors = {0};
    struct reply nowhere = {.out = &errors, .protocol = REPLY_RESP2};
    bool is_loaded =
        script_load_library(list->context->scripts, library->code, visit, list, &nowhere);
    DEBUG_ASSERT(is_loaded);
    buf_deinit(&errors);
}

static void list_function(void *context, const struct script_function *function)
{
    struct list *list = context;
    struct reply *reply = list->context->reply;
    list->functions_count++;
    reply_map(reply, 3);
    reply_bulk_string(reply, "name");
    reply_bulk(reply, function->name);
    reply_bulk_string(reply, "description");
    if (function->description.bytes == NULL) {
        reply_null(reply);
    } else {
        reply_bulk(reply, function->description);
    }
    reply_bulk_string(reply, "flags");
    script_run_reply_flags(reply, function->flags);
}

static void list_library(void *context, const struct function_library *library)
{
    struct list *list = context;
    struct reply *reply = list->context->reply;
    if (list->pattern.bytes != NULL && !glob_matches(list->pattern, library->name, true)) {
        return;
    }
    list->count++;
    reply_map(reply, list->has_code ? 4 : 3);
    reply_bulk_string(reply, "library_name");
    reply_bulk(reply, library->name);
    reply_bulk_string(reply, "engine");
    reply_bulk_string(reply, "LUA");
    reply_bulk_string(reply, "functions");
    size_t begin = reply_deferred_begin(reply);
    uint64_t before = list->functions_count;
    visit_functions(list, library, list_function);
    reply_deferred_set(reply, begin, list->functions_count - before);
    if (list->has_code) {
        reply_bulk_string(reply, "library_code");
        reply_bulk(reply, library->code);
    }
}

void handle_function_list(struct command_context *context)
{
    struct list list = {.context = context};
    for (uint32_t i = 2; i < context->arguments_count; i++) {
        struct slice word = context->arguments[i];
        if (!list.has_code && slice_is_word(word, "withcode")) {
            list.has_code = true;
        } else if (list.pattern.bytes == NULL && slice_is_word(word, "libraryname")) {
            if (++i == context->arguments_count) {
                reply_error(context->reply, "ERR library name argument was not given");
                return;
            }
            list.pattern = context->arguments[i];
        } else {
            command_refuse_argument(context->reply, "ERR Unknown argument %.*s", word);
            return;
        }
    }
    size_t begin = reply_deferred_begin(context->reply);
    function_store_visit(context->keyspace, list_library, &list);
    reply_deferred_array(context->reply, begin, list.count);
}

static void reply_running(const struct command_context *context)
{
    const struct command_context *running = context->running;
    struct reply *reply = context->reply;
    if (running == NULL) {
        reply_null(reply);
        return;
    }
    reply_map(reply, 3);
    reply_bulk_string(reply, "name");
    reply_bulk(reply, running->arguments[1]);
    reply_bulk_string(reply, "command");
    reply_array(reply, running->arguments_count);
    for (uint32_t i = 0; i < running->arguments_count; i++) {
        reply_bulk(reply, running->arguments[i]);
    }
    reply_bulk_string(reply, "duration_ms");
    reply_integer(reply, (int64_t)context->running_ms);
}

void handle_function_stats(struct command_context *context)
{
    /* By their keys: the engine may be in the middle of a function. */
    const struct script_counts counts = script_store_count(context->keyspace);
    struct reply *reply = context->reply;
    reply_map(reply, 2);
    reply_bulk_string(reply, "running_script");
    reply_running(context);
    reply_bulk_string(reply, "engines");
    reply_map(reply, 1);
    reply_bulk_string(reply, "LUA");
    reply_map(reply, 2);
    reply_bulk_string(reply, "libraries_count");
    reply_integer(reply, (int64_t)counts.libraries);
    reply_bulk_string(reply, "functions_count");
    reply_integer(reply, (int64_t)counts.functions);
}

/* ---- DUMP and RESTORE ---- */

static void dump_library(void *context, const struct function_library *library)
{
    bytes_put_u8(context, DUMP_FUNCTION);
    rdb_put_text(context, library->code);
}

void handle_function_dump(struct command_context *context)
{
    struct buf payload = {0};
    function_store_visit(context->keyspace, dump_library, &payload);
    dump_put_footer(&payload, 0);
    reply_bulk(context->reply, buf_slice(&payload));
    buf_deinit(&payload);
}

enum restore_policy { RESTORE_APPEND, RESTORE_REPLACE, RESTORE_FLUSH };

static bool read_policy(struct command_context *context, enum restore_policy *policy)
{
    *policy = RESTORE_APPEND;
    if (context->arguments_count > 4) {
        refuse_count(context, "restore");
        return false;
    }
    if (context->arguments_count < 4 || slice_is_word(context->arguments[3], "append")) {
        return true;
    }
    if (slice_is_word(context->arguments[3], "replace")) {
        *policy = RESTORE_REPLACE;
    } else if (slice_is_word(context->arguments[3], "flush")) {
        *policy = RESTORE_FLUSH;
    } else {
        reply_error(context->reply, "ERR Wrong restore policy given, value should be either FLUSH, "
                                    "APPEND or REPLACE.");
        return false;
    }
    return true;
}

/* Adds the libraries of a payload one after the other; false after having replied with the error.
 */
static bool restore_all(struct command_context *context, struct slice libraries, bool replaces)
{
    struct dump_reader reader = {.bytes = bytes_reader_of(libraries), .room = LIMIT_BULK_BYTES};
    struct buf scratch = {0};
    bool is_good = true;
    while (is_good && bytes_left(&reader.bytes) > 0) {
        uint8_t type = bytes_get_u8(&reader.bytes);
        struct slice code = dump_get_text(&reader, &scratch);
        struct function_library library;
        if (type != DUMP_FUNCTION || reader.bad || reader.bytes.bad) {
            reply_error(context->reply, "ERR failed loading functions payload");
            is_good = false;
        } else {
            is_good = function_store_read(code, &library, context->reply) &&
                      function_store_add(context, &library, replaces);
        }
    }
    buf_deinit(&scratch);
    return is_good;
}

/* All of the payload or nothing: what was there is kept aside until the end. */
void handle_function_restore(struct command_context *context)
{
    enum restore_policy policy;
    struct slice payload = context->arguments[2];
    if (!read_policy(context, &policy)) {
        return;
    }
    if (!dump_is_intact(payload, keyspace_level(context->keyspace))) {
        reply_error(context->reply, "ERR DUMP payload version or checksum are wrong");
        return;
    }
    struct buf before = {0};
    function_store_visit(context->keyspace, dump_library, &before);
    if (policy == RESTORE_FLUSH) {
        function_store_flush(context->keyspace);
    }
    struct slice libraries = slice_of(payload.bytes, payload.size - DUMP_FOOTER_BYTES);
    if (restore_all(context, libraries, policy == RESTORE_REPLACE)) {
        reply_ok(context->reply);
    } else {
        struct buf nothing = {0};
        struct reply nowhere = {.out = &nothing, .protocol = REPLY_RESP2};
        struct command_context again = *context;
        again.reply = &nowhere;
        function_store_flush(context->keyspace);
        (void)restore_all(&again, buf_slice(&before), false);
        buf_deinit(&nothing);
    }
    buf_deinit(&before);
}
