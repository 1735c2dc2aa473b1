/* script_run.c -- see script_run.h. */
#include "command/scripting/script_run.h"

#include "base/level.h"
#include "base/number.h"
#include "command/acl/acl_user.h"
#include "command/command_doubles.h"
#include "command/command_modules.h"
#include "command/command_search.h"
#include "command/command_support.h"
#include "command/command_undo.h"
#include "command/command_values.h"
#include "command/command_wait.h"
#include "command/debug_protocol.h"
#include "command/left_out.h"
#include "command/meter.h"
#include "command/scripting/script_clock.h"
#include "command/scripting/script_reach.h"
#include "kv/keyspace/keyspace_slots.h"
#include "wire/reply_reader.h"

/* Scripts with one of these run though there is no memory for writes. */
#define NEEDS_NO_MEMORY (SCRIPT_FLAG_ALLOW_OOM | SCRIPT_FLAG_NO_WRITES)

enum {
    /* The budget of every script below LEVEL_BUDGETS. */
    UNMETERED_STEPS_MAX = 500 * 1000 * 1000,
    /* A larger reply to redis.call would not fit into the script's memory. */
    CALL_REPLY_BYTES_MAX = 256 * 1024 * 1024,
    /* Small nodes limit a script's memory and replies in proportion to their longest string. */
    MEMORY_STRINGS = 4,
    MEMORY_BYTES_MIN = 8 * 1024 * 1024,
    REPLY_SLACK_BYTES = 1024 * 1024,
    /* What a script that was stopped counts for: the engine does not say how far it got. */
    KILLED_STEPS = 20 * 1000 * 1000,
};

/* A script while it runs. */
struct running {
    struct command_context *context; /* of EVAL */
    uint32_t flags;                  /* that the script asks for */
    uint32_t database;               /* SELECTed by the script */
    bool has_cut_reply;              /* a command's reply was too large for the script */
    bool reads_only;
    bool has_asked_node;  /* it was refused a fact of one node, which a rerun would get */
    bool has_tried_write; /* in a rerun */
    bool has_searched;
    int64_t time_us;    /* its TIME; 0: it has not asked yet */
    struct meter meter; /* of its commands, if the context has one */
    const char *stop;   /* its reply, if it was ended in a way that pcall cannot catch */
    bool was_refused;   /* the last error of its calls is one that Redis would not give */
    bool is_journaled;  /* from its first write on */
    struct undo_section undo;
};

#define NOT_ALLOWED "ERR This Redis command is not allowed from script"
#define FACT_AND_WRITE                                                                             \
    "ERR A script cannot both write and call INFO, MEMORY, PUBSUB or another command whose reply " \
    "differs between nodes: call that command in a separate script"
#define SEARCH_AND_WRITE                                                                           \
    "ERR A script cannot both write and search, nor search after a write of its transaction, "     \
    "because each node has its own indexes. To claim a document, search first, then WATCH its "    \
    "key, check its fields again, and change it with MULTI and EXEC"
/* A script can store its error, so all nodes of a lower level must give the same one. */
#define FORMER_SEARCH_AND_WRITE                                                                    \
    "ERR A script or transaction cannot both write and search, because each node has its own "     \
    "indexes: search first, and pass the keys to a separate script"
#define SEARCH_IN_DEBUGGER "ERR Under the debugger, a script can search only with EVAL_RO"
#define SEARCH_OF_ONE_SHARD                                                                        \
    "ERR This script sees only one shard, but a query needs all of them. Send the script to the "  \
    "plain port without the debugger, or send the query by itself"
/* A script can store an error, so entries below LEVEL_NO_LOCAL_FACTS keep their text. */
#define FORMER_FACT_AND_WRITE                                                                      \
    "ERR This command tells of one node alone, and all nodes run a script that may write: use "    \
    "EVAL_RO or FCALL_RO, or ask outside of the script"

/* ---- What scripts call ---- */

/* A script sees one time from its start to its end. */
static int64_t time_of(struct running *running)
{
    if (running->time_us == 0) {
        running->time_us = script_clock_take(running->context);
    }
    return running->time_us;
}

static void reply_time(struct running *running, struct reply *reply)
{
    int64_t now_us = time_of(running);
    reply_array(reply, 2);
    reply_bulk_integer(reply, now_us / 1000000);
    reply_bulk_integer(reply, now_us % 1000000);
}

/* A sample reply is the same on every node. */
static bool is_sample(const struct command *command, const struct slice *arguments)
{
    return command->id == COMMAND_DEBUG && slice_is_word(arguments[1], "protocol");
}

/* Commands about the connection that have a meaning in a script; false: this one has none. */
static bool run_connection_command(struct running *running, struct command_context *inner)
{
    switch ((int)inner->command->id) {
    case COMMAND_PING:
        if (inner->arguments_count == 1) {
            reply_status(inner->reply, "PONG");
        } else {
            reply_bulk(inner->reply, inner->arguments[1]);
        }
        return true;
    case COMMAND_SELECT:
        if (command_read_database(inner, 1, &running->database)) {
            reply_ok(inner->reply);
        }
        return true;
    case COMMAND_TIME:
        reply_time(running, inner->reply);
        return true;
    case COMMAND_DEBUG:
        debug_protocol_reply(inner->reply, inner->arguments[2], true);
        return true;
    default:
        return false;
    }
}

/* A blocking command makes one attempt, as in a transaction. */
static bool may_try_once(const struct command_context *context, const struct command *command)
{
    return (command->flags & COMMAND_FLAG_BLOCKING) != 0 &&
           keyspace_level(context->keyspace) >= LEVEL_SCRIPT_BLOCKING;
}

static bool waits(const struct command_context *inner)
{
    struct command_wait wait;
    return (inner->command->flags & COMMAND_FLAG_BLOCKING) != 0 &&
           !may_try_once(inner, inner->command) && command_waits_in(inner->keyspace, inner, &wait);
}

/* A script that all nodes run must not see a fact of one node, even if it only reads: its steps and
 * its random numbers would differ. It gets an error. If it ends without a write, the client's node
 * discards that run and runs it again, alone. */
static const char *find_refusal_of_fact(struct running *running, const struct command *command)
{
    const struct command_context *context = running->context;
    if (keyspace_level(context->keyspace) < LEVEL_NO_LOCAL_FACTS && context->is_applied) {
        return running->reads_only || command->handler == NULL ? NULL : FORMER_FACT_AND_WRITE;
    }
    running->has_asked_node = context->is_applied;
    bool is_read = !context->is_applied && (running->reads_only || context->is_rerun);
    return is_read ? NULL : FACT_AND_WRITE;
}

static const char *search_and_write(const struct command_context *context)
{
    return keyspace_level(context->keyspace) < LEVEL_TRIED_QUERIES ? FORMER_SEARCH_AND_WRITE
                                                                   : SEARCH_AND_WRITE;
}

static const char *find_refusal_of_search(struct running *running, const struct command *command)
{
    const struct command_context *context = running->context;
    if (context->may_escape) {
        return NULL; /* script_reach.c hands the script over to its origin */
    }
    running->has_searched = true;
    if (find_refusal_of_fact(running, command) != NULL || context->search == NULL) {
        return script_engine_has_debugger(context->scripts) ? SEARCH_IN_DEBUGGER
                                                            : search_and_write(context);
    }
    return command_is_query(command) && !keyspace_serves_all(context->keyspace)
               ? SEARCH_OF_ONE_SHARD
               : NULL;
}

static const char *find_refusal_of_write(const struct running *running)
{
    return running->has_searched ? search_and_write(running->context) : FACT_AND_WRITE;
}

/* Why a script may not run a command, or NULL. */
static const char *find_refusal(struct running *running, const struct command *command,
                                const struct slice *arguments, uint32_t arguments_count)
{
    if (command == NULL) {
        return "ERR Unknown Redis command called from script";
    }
    if (!command_accepts_count(command, arguments_count)) {
        return "ERR Wrong number of args calling Redis command from script";
    }
    if ((command->flags & COMMAND_FLAG_NOSCRIPT) != 0 && !may_try_once(running->context, command) &&
        !(arguments_count == 3 && is_sample(command, arguments))) {
        return NOT_ALLOWED;
    }
    bool is_write = command->class == COMMAND_CLASS_WRITE;
    if (is_write && running->reads_only) {
        return "ERR Write commands are not allowed from read-only scripts.";
    }
    if (is_write && running->context->is_rerun) {
        running->has_tried_write = true;
        return find_refusal_of_write(running);
    }
    if (command_tells_of_node(command)) {
        return command_searches(command) ? find_refusal_of_search(running, command)
                                         : find_refusal_of_fact(running, command);
    }
    if (script_engine_has_written(running->context->scripts)) {
        return NULL; /* it would be done by halves */
    }
    return is_write && running->context->lacks_replicas
               ? "NOREPLICAS Not enough good replicas to write."
               : NULL;
}

/* Whoever runs the script's commands in its own way also undoes them. */
static bool can_undo(const struct command_context *context)
{
    return keyspace_level(context->keyspace) >= LEVEL_UNDO || context->run_inner != NULL;
}

static void begin_write(struct running *running, const struct command_context *inner)
{
    script_engine_note_write(inner->scripts);
    keyspace_set_cause(inner->keyspace, (uint16_t)inner->command->id);
    if (!running->is_journaled && inner->run_inner == NULL && can_undo(inner)) {
        running->is_journaled = true;
        command_undo_begin(&running->undo, inner->keyspace, inner->events);
    }
}

/* False after an error: there is no meaning to it in a script. */
static bool run(struct running *running, struct command_context *inner)
{
    const struct command *command = inner->command;
    running->context->may_differ |= !command_replies_alike(command);
    if (waits(inner)) {
        reply_error_format(inner->reply,
                           "ERR %s command is not allowed with BLOCK option from scripts",
                           command->name);
    } else if (command->handler != NULL) {
        if (command->class == COMMAND_CLASS_WRITE) {
            begin_write(running, inner);
        }
        (inner->run_inner == NULL ? command_run : inner->run_inner)(inner);
    } else if (!inner->is_applied && inner->ask_node != NULL && command_tells_of_node(command)) {
        inner->ask_node(inner);
    } else if (!run_connection_command(running, inner)) {
        reply_error(inner->reply, NOT_ALLOWED);
        return false;
    }
    return true;
}

static void note(const struct command_context *inner, enum command_moment moment)
{
    if (inner->note_inner != NULL) {
        inner->note_inner(inner, moment);
    }
}

/* The same for the rights of the script's user. */
static const char *find_denial(const struct running *running, struct command_context *inner)
{
    return acl_context_allows(running->context, inner->command, inner->arguments,
                              inner->arguments_count, &inner->denial)
               ? NULL
               : acl_script_refusal(&inner->denial);
}

/* Ends the script in a way that pcall cannot catch. */
static void stop(struct running *running, const char *error)
{
    running->stop = error;
    running->context->has_escaped = true;
    script_engine_stop(running->context->scripts);
}

/* A command of a later feature level is unknown, as it is to nodes of an earlier version. */
static const struct command *find_command(const struct running *running,
                                          const struct slice *arguments, uint32_t arguments_count)
{
    const struct command *command = command_lookup_words(arguments, arguments_count);
    const struct keyspace *keyspace = running->context->keyspace;
    return command_is_offered(keyspace, command) &&
                   command_level(command) <= keyspace_level(keyspace)
               ? command
               : NULL;
}

static bool will_rerun(const struct running *running)
{
    return running->has_asked_node && !script_engine_has_written(running->context->scripts);
}

static void refuse(const struct running *running, const struct command_context *inner,
                   const char *refusal)
{
    reply_error(inner->reply, refusal);
    /* An error that only leads to a rerun is not counted. */
    if (!will_rerun(running) || inner->command == NULL || !command_tells_of_node(inner->command)) {
        note(inner, COMMAND_REFUSED);
    }
    if (running->has_tried_write) { /* with pcall, the script could report a write as done */
        (void)script_engine_spend(inner->scripts, UINT64_MAX);
    }
}

static bool call(void *context, const struct slice *arguments, uint32_t arguments_count,
                 struct reply *reply)
{
    struct running *running = context;
    struct command_context inner = *running->context;
    inner.command = find_command(running, arguments, arguments_count);
    inner.database = running->database;
    inner.arguments = arguments;
    inner.arguments_count = arguments_count;
    inner.reply = reply;
    inner.miss = COMMAND_MISS_NONE;
    inner.is_in_script = true;
    /* A cluster client's script that has waited for a lock has locked only its own shard. */
    const bool has_whole_shard = inner.locks_all_shards && !inner.is_forwarded &&
                                 keyspace_level(inner.keyspace) >= LEVEL_CONFINED_CALLS;
    inner.locks_all_shards &= !has_whole_shard;
    const bool may_stop = !script_engine_has_written(inner.scripts);
    inner.is_full &= may_stop && (running->flags & SCRIPT_FLAG_ALLOW_OOM) == 0;
    inner.is_disk_low &= may_stop;
    if (inner.meter != NULL) {
        inner.meter = &running->meter;
        uint64_t longest = inner.meter->string_bytes_max;
        reply->bytes_max = longest != 0 && longest < CALL_REPLY_BYTES_MAX
                               ? longest + REPLY_SLACK_BYTES
                               : CALL_REPLY_BYTES_MAX;
    }
    const char *refusal = find_refusal(running, inner.command, arguments, arguments_count);
    if (refusal == NULL && command_needs_memory(inner.keyspace, inner.command, arguments)) {
        refusal = command_find_shortage(&inner);
    }
    refusal = refusal == NULL ? find_denial(running, &inner) : refusal;
    refusal = refusal == NULL ? script_reach_find_refusal(&inner, can_undo(&inner)) : refusal;
    if (refusal != NULL) {
        running->was_refused =
            strcmp(refusal, FACT_AND_WRITE) == 0 || strcmp(refusal, SEARCH_AND_WRITE) == 0;
        refuse(running, &inner, refusal);
        if (inner.command == NULL || !command_accepts_count(inner.command, arguments_count)) {
            left_out_explain_command(&inner);
        }
        return false;
    }
    const char *obstacle =
        can_undo(&inner) ? script_reach_find_obstacle(&inner, has_whole_shard) : NULL;
    if (obstacle != NULL) {
        reply_error(reply, obstacle);
        stop(running, obstacle);
        return false;
    }
    note(&inner, COMMAND_BEGINS);
    bool has_run = run(running, &inner);
    inner.database = running->database;
    note(&inner, has_run ? COMMAND_ENDED : COMMAND_REFUSED);
    if (reply_is_error(buf_slice(reply->out), "")) {
        running->was_refused = running->meter.has_refused;
        running->meter.has_refused = false;
        inner.has_escaped |= running->meter.escapes_without_room && running->was_refused &&
                             reply_is_error(buf_slice(reply->out), "OOM");
    }
    if (inner.has_escaped) { /* SORT, or a write that lacks room */
        stop(running, SCRIPT_KEY_IS_HELD);
    } else if (running->meter.values_refusal != METER_ALLOWS &&
               !command_lacked_room(running->meter.values_refusal)) {
        running->stop = command_values_error(running->meter.values_refusal);
        running->context->meter->values_refusal = running->meter.values_refusal;
        script_engine_stop(inner.scripts);
    } else if (reply->is_cut) {
        running->has_cut_reply = true;
        (void)script_engine_spend(inner.scripts, UINT64_MAX);
    }
    return has_run;
}

static int may_call(void *context, const struct slice *arguments, uint32_t arguments_count)
{
    const struct running *running = context;
    const struct command *command = find_command(running, arguments, arguments_count);
    struct acl_denial denial;
    return command == NULL
               ? -1
               : acl_context_allows(running->context, command, arguments, arguments_count, &denial);
}

/* Reads numkeys, which may be 0 here; false after an error. */
static bool read_keys_count(struct command_context *context, uint32_t *keys_count)
{
    bool is_function = command_id_calls_function(context->command->id);
    int64_t count;
    if (!number_parse_int64(context->arguments[2], &count)) {
        reply_error(context->reply, is_function ? "ERR Bad number of keys provided"
                                                : "ERR value is not an integer or out of range");
        return false;
    }
    if (count > (int64_t)context->arguments_count - 3) {
        reply_error(context->reply, "ERR Number of keys can't be greater than number of args");
        return false;
    }
    if (count < 0) {
        reply_error(context->reply, "ERR Number of keys can't be negative");
        return false;
    }
    *keys_count = (uint32_t)count;
    return true;
}

bool script_run_has_flags(struct slice text)
{
    return text.size > 1 && text.bytes[0] == '#' && text.bytes[1] == '!';
}

bool script_run_has_keys(struct command_context *context)
{
    uint32_t keys_count;
    return read_keys_count(context, &keys_count);
}

static const char *find_remedy(const struct running *running)
{
    if (running->context->meter == NULL) {
        return "";
    }
    return running->has_cut_reply
               ? ". The reply to one redis.call was too large: read it in parts"
               : ". Look for an endless loop, split the work, or raise command-max-steps";
}

static void reply_ended(const struct running *running)
{
    const struct command_context *context = running->context;
    if (running->has_tried_write) {
        reply_error_format(context->reply, "%s. This script has written nothing",
                           find_refusal_of_write(running));
        return;
    }
    reply_error_format(context->reply,
                       "ERR The script was ended, for it took more steps or memory than a script "
                       "may. %s%s",
                       !script_engine_has_written(context->scripts) ? "It had written nothing"
                       : can_undo(context)                          ? "Its writes were undone"
                                           : "What it had written by then stays written",
                       find_remedy(running));
}

/* A script's own error keeps its earlier writes, as in Redis. One of Quorum's does not. */
static void end_journal(struct running *running, bool has_ended, size_t reply_start)
{
    struct command_context *context = running->context;
    struct slice reply = buf_slice(context->reply->out);
    bool has_failed = reply.size > reply_start && reply.bytes[reply_start] == '-';
    context->was_undone =
        can_undo(context) && script_engine_has_written(context->scripts) &&
        (!has_ended || (running->was_refused && has_failed) ||
         script_lacked_memory(context->scripts) || script_was_killed(context->scripts));
    if (running->was_refused && has_failed && command_lacked_room(running->meter.values_refusal)) {
        context->meter->values_refusal = running->meter.values_refusal;
    }
    if (running->is_journaled && context->was_undone) {
        command_undo_revert_with_pauses(&running->undo, &running->meter);
    } else if (running->is_journaled) {
        command_undo_keep(&running->undo);
    }
}

static void run_script(struct running *running, struct script_call *script)
{
    struct command_context *context = running->context;
    const struct script_host host = {running, call, may_call};
    script->has_short_doubles = command_has_short_doubles(context->keyspace);
    script->steps_max = UNMETERED_STEPS_MAX;
    if (context->meter != NULL) {
        script->steps_max = meter_steps_left(context->meter);
        uint64_t bytes = context->meter->string_bytes_max * MEMORY_STRINGS;
        script->memory_bytes_max =
            bytes != 0 && bytes < MEMORY_BYTES_MIN ? MEMORY_BYTES_MIN : bytes;
        running->meter = meter_for_script(context);
    }
    const size_t reply_start = buf_size(context->reply->out);
    const bool has_ended = script_run(context->scripts, script, &host, context->reply);
    command_forget_values(&running->meter);
    if (context->meter != NULL) {
        context->meter->has_paid_for_keys |= running->meter.has_paid_for_keys;
    }
    if (running->stop != NULL) {
        buf_truncate(context->reply->out, reply_start);
        reply_error(context->reply, running->stop);
        end_journal(running, false, reply_start);
        command_charge(context, script_engine_steps(context->scripts) + running->meter.steps);
        return;
    }
    if (!has_ended) {
        reply_ended(running);
    }
    end_journal(running, has_ended, reply_start);
    context->repeats_error = script_repeats_error(context->scripts) || running->has_tried_write;
    context->needs_node = will_rerun(running) && !script_was_killed(context->scripts);
    if (context->needs_node) {
        (void)time_of(running); /* all nodes reserve the time that the rerun may ask for */
    }
    command_charge(context, script_was_killed(context->scripts) || running->has_tried_write
                                ? KILLED_STEPS
                                : script_engine_steps(context->scripts) + running->meter.steps);
}

void script_run_text(struct command_context *context, struct slice text,
                     const struct script_run_options *options)
{
    uint32_t keys_count;
    if (!read_keys_count(context, &keys_count)) {
        return;
    }
    if ((options->flags & SCRIPT_FLAG_NO_CLUSTER) != 0 && !keyspace_serves_all(context->keyspace) &&
        !context->may_escape) {
        reply_error(context->reply, "ERR Can not run script on cluster, 'no-cluster' flag is set.");
        return;
    }
    bool only_reads = context->command->class == COMMAND_CLASS_READ;
    bool may_write = options->has_flags && (options->flags & SCRIPT_FLAG_NO_WRITES) == 0;
    if (only_reads && may_write) {
        reply_error(context->reply,
                    "ERR Can not execute a script with write flag using *_ro command.");
        return;
    }
    if (context->is_full && options->has_flags && (options->flags & NEEDS_NO_MEMORY) == 0) {
        reply_error(context->reply, "OOM allow-oom flag is not set on the script, can not run it "
                                    "when used memory > 'maxmemory'");
        return;
    }
    struct running running = {.context = context,
                              .flags = options->flags,
                              .database = context->database,
                              .reads_only =
                                  only_reads || (options->flags & SCRIPT_FLAG_NO_WRITES) != 0};
    const struct slice *keys = context->arguments + 3;
    struct script_call script = {.text = text,
                                 .digest = options->digest,
                                 .function = options->function,
                                 .keys = keys,
                                 .keys_count = keys_count,
                                 .arguments = keys + keys_count,
                                 .arguments_count = context->arguments_count - 3 - keys_count,
                                 .chance = prng_next(context->prng)};
    run_script(&running, &script);
}

void script_run_reply_flags(struct reply *reply, uint32_t flags)
{
    size_t begin = reply_deferred_begin(reply);
    uint64_t count = 0;
    for (uint32_t flag = 1; flag <= flags; flag <<= 1) {
        if ((flags & flag) != 0) {
            reply_status(reply, script_flag_name(flag));
            count++;
        }
    }
    reply_deferred_set(reply, begin, count);
}
