/* run_lend.c -- commands that this node runs on the values that the shards lend (lend.h). */
#include "client/forward/forward_internal.h"

#include "base/number.h"
#include "client/scripting/script_calls.h"
#include "client/scripting/script_renewals.h"
#include "client/scripting/trace.h"
#include "command/command_slots.h"
#include "command/scripting/script_demands.h"
#include "replica/apply/run.h"
#include "replica/call/lend.h"

/* The database into which COPY or MOVE writes. */
static uint32_t find_target_database(const struct command *command,
                                     const struct command_arguments *arguments)
{
    uint32_t at = command->id == COMMAND_MOVE ? 2 : 0;
    for (uint32_t i = 3; command->id == COMMAND_COPY && i + 1 < arguments->count; i++) {
        at = slice_is_word(arguments->slices[i], "db") ? i + 1 : at;
    }
    uint64_t database = LIMIT_DATABASES;
    bool is_valid = at != 0 && number_parse_uint64(arguments->slices[at], &database) &&
                    database < LIMIT_DATABASES;
    return is_valid ? (uint32_t)database : arguments->database;
}

void run_lend_plan(struct run *run, const struct command *command,
                   const struct command_arguments *arguments)
{
    uint32_t flags = script_demands_flags(run_define_library(run, command, arguments), command,
                                          arguments->slices);
    uint32_t target = find_target_database(command, arguments);
    if (command_runs_script(command) && (flags & COMMAND_FLAG_MAY_REPLICATE) != 0) {
        /* It has no first line that says what it does, and its effects cannot be refused later. */
        flags |= COMMAND_FLAG_WRITE | COMMAND_FLAG_DENYOOM;
    }
    run->is_lent = true;
    if (command->id == COMMAND_SPUBLISH) { /* its channel is routed as a key is */
        call_key_put(&run_claim(run, arguments->slices[1])->keys,
                     &(struct call_key){arguments->database, false, arguments->slices[1]});
        return;
    }
    struct command_keys keys;
    command_keys_begin_exact(&keys, command, arguments->slices, arguments->count);
    for (struct command_key found; command_keys_next(&keys, &found);) {
        struct call_key key = {arguments->database,
                               !run->is_exec && found.flags.size >= 2 &&
                                   memcmp(found.flags.bytes, "OW", 2) == 0,
                               arguments->slices[found.argument]};
        struct share *share = run_claim(run, key.name);
        share->command_flags |= flags;
        if (target != key.database && (command->id == COMMAND_MOVE || found.argument == 2)) {
            call_key_put(&share->keys, &(struct call_key){target, key.is_overwritten, key.name});
        }
        call_key_put(&share->keys, &key);
    }
}

static void run_one(struct run *run, struct lend_scratch *scratch, const struct command *command,
                    const struct command_arguments *arguments, struct reply *reply)
{
    struct executor *executor = run->session->executor;
    struct command_context context = run_context(command, arguments, NULL, reply);
    context.is_full = context.lacks_replicas = context.is_disk_low = false; /* LOCK has checked */
    context.user = run_define_user(run);
    context.keyspace = run_define_library(run, command, arguments);
    if (command_runs_script(command)) {
        script_calls_listen(executor, &context);
        trace_begin(executor, &run->trace, run_traces_arguments(run));
    }
    lend_run(scratch, &context);
    trace_end(executor, &context);
    if (context.needs_renewal) {
        script_renewals_add(executor->renewals, &context);
    }
}

/* Gives a step the reply that run.reply has from start on. */
static void keep_in_step(struct run *run, struct step *step, size_t start)
{
    step->merge = MERGE_LOCAL;
    step->tape_at = buf_size(&run->tape);
    step->tape_size = buf_size(&run->reply) - start;
    buf_append(&run->tape, buf_slice(&run->reply).bytes + start, step->tape_size);
}

static void run_item(struct run *run, struct lend_scratch *scratch, struct reply *reply)
{
    struct executor *executor = run->session->executor;
    const struct forwarding *forwarding = run->session->forwarding;
    const struct command_arguments *arguments =
        forward_decode(executor, forward_item_command(forwarding, 0));
    if (!run->is_exec) {
        run_one(run, scratch, forward_item_at(forwarding, 0)->command, arguments, reply);
        return;
    }
    struct bytes_reader parts = bytes_reader_of(arguments->slices[2]);
    reply_array(reply, run_steps_count(run));
    for (uint32_t i = 0; i < run_steps_count(run); i++) {
        const struct command *part = forward_next_part(executor, &parts);
        struct step *step = run_step_at(run, i);
        const size_t start = buf_size(&run->reply);
        reply->protocol = step->protocol;
        if (step->merge == MERGE_LOCAL && run_merge(run, step, reply)) {
            continue;
        }
        if (step->tape_size > 0) { /* shard 0 runs it, so run_make_reply has to make the reply */
            run->has_reply = false;
        } else {
            run_one(run, scratch, part, &executor->forwarder->parts, reply);
        }
        if (step->tape_size == 0 && run->changes_definitions) {
            keep_in_step(run, step, start);
        }
        run_define_note(run, part, &executor->forwarder->parts);
    }
    run_define_end(run);
}

/* False: the values are too large, or malformed. */
static bool take_values(const struct run *run, struct lend_scratch *scratch)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < run->shares_count; i++) {
        const struct share *share = run->shares[i];
        const struct lent_values lent = {share->shard, share->answer->clock_ms,
                                         buf_slice(&share->keys), share->answer->lent};
        bytes += lent.values.size;
        if (bytes > LEND_BYTES_MAX || !lend_take(scratch, &lent)) {
            return false;
        }
    }
    return true;
}

const char *run_lend_error(const struct run *run, const char *reason)
{
    return run->lends_for_definitions
               ? "CROSSSLOT this transaction changes a function, script or permission and then "
                 "uses it, which exceeds the limits for copying values between shards. Nothing "
                 "was changed. Send that change before MULTI"
               : reason;
}

void run_lend(struct run *run)
{
    struct lend_scratch *scratch = lend_begin(run->replica, run->shares[0]->answer->clock_ms);
    struct reply reply = run_begin_reply(run);
    const char *refusal = ERROR_LENT_TOO_LARGE;
    if (take_values(run, scratch)) {
        run_item(run, scratch, &reply);
        refusal = lend_refusal(scratch);
    }
    if (refusal != NULL) {
        buf_clear(&run->trace); /* none of those calls takes effect */
        reply = run_begin_reply(run);
        reply_error(&reply, run_lend_error(run, refusal));
        for (uint32_t i = 0; i < run->shares_count; i++) {
            buf_clear(&run->shares[i]->commands);
        }
    }
    struct bytes_reader events = bytes_reader_of(lend_events(scratch));
    for (struct command_event event; refusal == NULL && command_events_next(&events, &event);) {
        if (event.class == NOTIFY_KEY_MISS) {
            trace_miss(&run->trace, event.database, event.key);
        }
    }
    for (uint32_t i = 0; i < run->shares_count && refusal == NULL && !run->is_read; i++) {
        lend_effects(scratch, run->shares[i]->shard, &run->shares[i]->effects);
    }
    lend_end(scratch);
}
