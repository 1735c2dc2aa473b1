/* t_script.c -- EVAL and its relatives, and SCRIPT. */
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/meter.h"
#include "command/scripting/script_run.h"
#include "command/scripting/script_store.h"

/* Stores a script that comes with EVAL, unless it is known and so compiles; false after an error.
 * EVAL_RO stores nothing. */
static bool keep(struct command_context *context, const char digest[SCRIPT_DIGEST_BYTES],
                 struct slice text)
{
    struct slice known;
    if (script_store_use(context, digest, &known) ||
        context->command->class != COMMAND_CLASS_WRITE) {
        return true;
    }
    if (!script_check(context->scripts, text, context->reply)) {
        return false;
    }
    script_store_note(context->keyspace, digest, text);
    return true;
}

void handle_eval(struct command_context *context)
{
    struct slice text = context->arguments[1];
    if (!script_run_has_keys(context)) {
        return;
    }
    char digest[SCRIPT_DIGEST_BYTES];
    script_digest(text, digest);
    struct script_run_options options = {.digest = digest, .has_flags = script_run_has_flags(text)};
    if (script_read_flags(text, &options.flags, context->reply) && keep(context, digest, text)) {
        script_run_text(context, text, &options);
    }
}

void handle_evalsha(struct command_context *context)
{
    struct slice text;
    bool is_digest = context->arguments[1].size == SCRIPT_DIGEST_BYTES;
    if (is_digest && !script_run_has_keys(context)) {
        return;
    }
    char digest[SCRIPT_DIGEST_BYTES];
    if (is_digest) {
        script_digest_fold(context->arguments[1].bytes, digest);
    }
    if (!is_digest || !script_store_use(context, digest, &text)) {
        reply_error(context->reply, "NOSCRIPT No matching script. Please use EVAL.");
        return;
    }
    struct script_run_options options = {.digest = digest, .has_flags = script_run_has_flags(text)};
    if (script_read_flags(text, &options.flags, context->reply)) {
        script_run_text(context, text, &options);
    }
}

/* ---- SCRIPT ---- */

void handle_script_load(struct command_context *context)
{
    struct slice text = context->arguments[2];
    uint32_t flags;
    if (!script_read_flags(text, &flags, context->reply) ||
        !script_check(context->scripts, text, context->reply)) {
        return;
    }
    char digest[SCRIPT_DIGEST_BYTES];
    script_digest(text, digest);
    script_store_load(context->keyspace, digest, text);
    reply_bulk(context->reply, slice_of(digest, sizeof(digest)));
}

void handle_quorum_renew_scripts(struct command_context *context)
{
    enum { RENEWAL_STEPS = 1000 };
    if (!command_spend(context, (uint64_t)(context->arguments_count - 2) * RENEWAL_STEPS)) {
        return;
    }
    int64_t renewed = 0;
    for (uint32_t i = 2; i < context->arguments_count; i++) {
        renewed += script_store_renew(context->keyspace, context->arguments[i]);
    }
    reply_integer(context->reply, renewed);
}

void handle_script_exists(struct command_context *context)
{
    reply_array(context->reply, context->arguments_count - 2);
    for (uint32_t i = 2; i < context->arguments_count; i++) {
        struct slice text;
        bool is_there = script_store_find(context->keyspace, context->arguments[i], &text);
        reply_integer(context->reply, is_there ? 1 : 0);
    }
}

void handle_script_show(struct command_context *context)
{
    struct slice text;
    if (script_store_find(context->keyspace, context->arguments[2], &text)) {
        reply_bulk(context->reply, text);
    } else {
        reply_error(context->reply, "NOSCRIPT No matching script.");
    }
}

void handle_script_flush(struct command_context *context)
{
    bool has_mode = context->arguments_count == 3;
    if (context->arguments_count > 3 ||
        (has_mode && !slice_is_word(context->arguments[2], "sync") &&
         !slice_is_word(context->arguments[2], "async"))) {
        reply_error(context->reply, "ERR SCRIPT FLUSH only support SYNC|ASYNC option");
        return;
    }
    script_store_flush(context->keyspace);
    reply_ok(context->reply);
}
