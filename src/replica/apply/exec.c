/* exec.c -- see exec.h. */
#include "replica/apply/exec.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "base/level.h"
#include "base/min_max.h"
#include "base/prng.h"
#include "command/acl/acl_users.h"
#include "command/command_support.h"
#include "command/command_undo.h"
#include "command/command_values.h"
#include "command/meter.h"
#include "command/search/ft_define.h"
#include "kv/keyspace/keyspace_cost.h"
#include "replica/apply/exec_values.h"
#include "replica/apply/exec_weight.h"
#include "replica/apply/metering.h"
#include "replica/apply/retries.h"
#include "replica/apply/run.h"
#include "replica/apply/script_permit.h"
#include "replica/apply/watches.h"
#include "replica/apply/work.h"
#include "replica/call/calls.h"
#include "replica/replica_internal.h"
#include "replica/write/learned_weights.h"
#include "script/script.h"
#include "wire/entry_payload.h"
#include "wire/reply_reader.h"

bool exec_may_wait(const struct replica *replica, const struct command *command)
{
    if (command_has(command, TRAIT_AWAITS_COPIES)) {
        /* From that level on they answer at once in a transaction, as in Redis. */
        return keyspace_level(replica->keyspace) < LEVEL_REDIS_7_4;
    }
    return (command->flags & COMMAND_FLAG_NO_MULTI) != 0 ||
           command_has(command, TRAIT_BARRED_FROM_MULTI) ||
           (command->container != NULL &&
            slice_is_word(slice_of_string(command->container), "quorum"));
}

/* ---- Dry runs: see exec_values.h ---- */

/* A dry run changes these copies of the state that the journal does not cover. */
struct dry_run {
    struct replica *replica;
    exec_filter *selects; /* NULL: all commands */
    bool is_pipeline;     /* see exec_measure_pipeline */
    struct meter writes;
    struct meter reads;
    uint64_t earlier_steps;
    struct prng prng;
    struct script_clock clock;
    struct acl_users users; /* empty until a command changes a user */
    bool has_user;
    bool has_escaped;
    struct buf reply;
};

/* Changes of indexes are skipped too: an undo would rebuild them, and a dry run does not search. */
static bool is_skipped(const struct replica *replica, const struct command_context *run)
{
    const struct command *command = run->command;
    return command->class == COMMAND_CLASS_NODE || command->handler == NULL ||
           exec_may_wait(replica, command) ||
           (ft_changes_catalog(command) &&
            !ft_drop_deletes(command, run->arguments, run->arguments_count));
}

/* Runs one command of a dry run as if a call had sent it. The command appears neither in this
 * node's statistics nor in MONITOR. SCRIPT KILL can still stop it. */
static const char *run_unseen(struct dry_run *dry, struct applied_command *part)
{
    struct replica *replica = dry->replica;
    struct command_context *run = &part->run;
    const struct acl_user *user = run->user;
    struct acl_users *users = run->users;
    const bool is_script = command_runs_script(run->command);
    part->is_call = true;
    part->waiter = NULL;
    run_begin(replica, part, &dry->prng);
    run->user = user;
    run->users = users;
    run->clock = &dry->clock;
    run->note_inner = NULL;
    if (is_script) {
        script_permit_count(replica, true);
        learned_weights_run(replica, run);
        script_permit_count(replica, false);
    } else {
        learned_weights_run(replica, run);
    }
    run_end(replica, part);
    dry->has_escaped = run->may_escape && run->has_escaped;
    if (is_script && script_was_killed(replica->scripts)) {
        return "ERR a script was killed. Nothing was changed";
    }
    if (dry->is_pipeline && reply_is_error(buf_slice(&dry->reply), "OOM command not allowed")) {
        return command_values_error(METER_NO_MEMORY);
    }
    if (dry->is_pipeline && dry->writes.values_refusal == METER_NO_GROWTH) {
        return NULL; /* The real run has the same budget, and continues too. */
    }
    return run->meter == NULL || dry->has_escaped ? NULL : exec_values_find_error(run->meter);
}

/* This draws the same random numbers as run_part, so that the real run uses the same keys. */
static const char *dry_run_part(struct dry_run *dry, const struct applied_command *whole,
                                const struct command_arguments *arguments)
{
    enum { REPLY_BYTES_MAX = 4096 };
    struct replica *replica = dry->replica;
    const struct command *command = exec_values_find_command(replica->keyspace, arguments);
    struct applied_command part = run_make_part(whole, command, arguments, &dry->writes);
    struct command_context *run = &part.run;
    run->keyspace = replica->keyspace;
    if (command == NULL || is_skipped(replica, run) || replica->work->is_ending ||
        (dry->selects != NULL && !dry->selects(run))) {
        return NULL;
    }
    struct reply reply = {
        .out = &dry->reply, .protocol = REPLY_RESP2, .bytes_max = REPLY_BYTES_MAX};
    buf_clear(&dry->reply);
    run->reply = &reply;
    const bool is_read = command->class == COMMAND_CLASS_READ && !command_runs_script(command);
    if (is_read) {
        (void)prng_next(&dry->prng);
        run->meter = &dry->reads;
    }
    if (command_has(command, TRAIT_CHANGES_USERS) && dry->users.count == 0) {
        acl_users_init(&dry->users);
        acl_users_load(&dry->users, replica->keyspace);
    }
    run->users = dry->users.count > 0 ? &dry->users : replica->users;
    run->user = dry->has_user ? run_find_user_in(replica, run->users) : NULL;
    if (!acl_context_allows(run, command_as_named(command, run->arguments), run->arguments,
                            run->arguments_count, &run->denial)) {
        return NULL;
    }
    if (is_read && !exec_values_reads_by_pattern(command, arguments)) {
        struct buf changed = {0};
        const uint64_t bytes = command_weigh_values(run, &changed);
        buf_deinit(&changed);
        return exec_values_fit(run->meter, bytes) ? NULL : command_values_error(METER_MANY_VALUES);
    }
    return run_unseen(dry, &part);
}

static void renew_budgets(struct dry_run *dry, size_t transaction_bytes)
{
    dry->earlier_steps += dry->writes.steps + dry->reads.steps;
    meter_allow_for_size(metering_begin(dry->replica, &dry->writes), transaction_bytes);
    dry->reads = dry->writes;
}

static const char *dry_run_commands(struct dry_run *dry, const struct applied_command *whole,
                                    struct slice commands, bool is_in_exec)
{
    struct command_arguments arguments = {0};
    struct bytes_reader reader = bytes_reader_of(commands);
    const char *error = NULL;
    while (error == NULL && !dry->has_escaped && bytes_left(&reader) > 0 &&
           batch_get_command(&reader, &arguments) == RESULT_OK) {
        const bool is_exec = !is_in_exec && exec_is_entry(&arguments);
        if (dry->is_pipeline && !is_in_exec) {
            renew_budgets(dry, is_exec ? arguments.slices[2].size : 0);
        }
        error = is_exec ? dry_run_commands(dry, whole, arguments.slices[2], true)
                        : dry_run_part(dry, whole, &arguments);
    }
    command_arguments_deinit(&arguments);
    return error;
}

/* The caller sets prng, selects and is_pipeline in dry. */
static struct dry_run_result dry_run(struct replica *replica, const struct applied_command *whole,
                                     struct slice commands, struct dry_run dry)
{
    const uint64_t data_bytes = keyspace_data_bytes(replica->keyspace);
    dry.replica = replica;
    dry.clock = replica->script_clock;
    dry.has_user = whole->run.user != NULL;
    renew_budgets(&dry, commands.size);
    struct buf *trace = calls_trace(replica, &(bool){false});
    const size_t trace_size = trace == NULL ? 0 : buf_size(trace);
    struct undo_section undo;
    command_undo_begin(&undo, replica->keyspace, whole->run.events);
    const char *error = dry_run_commands(&dry, whole, commands, whole->run.command != NULL);
    if (error == NULL && dry.selects != NULL && !dry.is_pipeline && dry.writes.has_refused) {
        error = command_values_error(METER_NO_MEMORY); /* the measurement is incomplete */
    }
    const uint64_t added_bytes = minus_u64(keyspace_data_bytes(replica->keyspace), data_bytes);
    command_undo_revert_with_pauses(&undo, &dry.writes);
    if (trace != NULL) {
        buf_truncate(trace, trace_size);
    }
    acl_users_deinit(&dry.users);
    buf_deinit(&dry.reply);
    /* A node that is stopping has cut the run short, and must not report that as a refusal. */
    return (struct dry_run_result){.error = replica->work->is_ending ? NULL : error,
                                   .steps = dry.earlier_steps + dry.writes.steps + dry.reads.steps,
                                   .added_bytes = added_bytes};
}

static struct dry_run_result dry_run_call(struct replica *replica, struct slice commands,
                                          struct dry_run setup)
{
    const struct audience *audience = &replica->audience;
    const struct applied_command whole = {
        .run = {.events = audience->begin_changes(audience->context), .locks_all_shards = true},
        .index = replica->applied_index + 1,
        .is_call = true};
    const struct dry_run_result dry = dry_run(replica, &whole, commands, setup);
    audience->end_changes(audience->context);
    metering_note_steps(replica, dry.steps);
    return dry;
}

struct dry_run_result exec_dry_run(struct replica *replica, struct slice commands,
                                   const struct prng *prng, exec_filter *selects)
{
    return dry_run_call(replica, commands, (struct dry_run){.prng = *prng, .selects = selects});
}

uint64_t exec_measure_pipeline(struct replica *replica, struct slice commands,
                               const struct prng *prng, exec_filter *selects)
{
    const struct dry_run_result dry =
        dry_run_call(replica, commands,
                     (struct dry_run){.prng = *prng, .selects = selects, .is_pipeline = true});
    return dry.error == NULL ? dry.added_bytes : UINT64_MAX;
}

struct slice exec_unwrap(struct slice share)
{
    struct command_arguments arguments = {0};
    struct bytes_reader reader = bytes_reader_of(share);
    const bool is_exec = share.size > 0 && batch_get_command(&reader, &arguments) == RESULT_OK &&
                         exec_is_entry(&arguments) && bytes_left(&reader) == 0;
    const struct slice commands = is_exec ? arguments.slices[2] : slice_of(NULL, 0);
    command_arguments_deinit(&arguments);
    return commands;
}

/* ---- Running ---- */

/* The commands that can be decoded; a forged entry's rest changes nothing, on every node alike. */
static uint32_t count_commands(struct slice commands, struct command_arguments *arguments)
{
    struct bytes_reader reader = bytes_reader_of(commands);
    uint32_t count = 0;
    while (bytes_left(&reader) > 0 && batch_get_command(&reader, arguments) == RESULT_OK) {
        count++;
    }
    return count;
}

static void refuse(struct reply *reply, const char *error)
{
    reply_error_format(reply, "EXECABORT Transaction discarded because of: %s", error);
}

/* A share must not be refused here, because other shards run their shares in any case. It was
 * checked before the commit (replica/call/lock_limits.h). A share with a script or SORT is the
 * exception: the other shards have no commands then. */
static struct exec_values weigh(const struct replica *replica, struct slice commands)
{
    const struct exec_values values = exec_values_weigh(replica, commands);
    return replica->metering->is_share && !values.uses_other_keys
               ? (struct exec_values){.are_limited = values.are_limited,
                                      .is_whole = values.is_whole}
               : values;
}

/* With may_be_refused, this undoes all commands and replies EXECABORT as soon as one of them breaks
 * a rule of command/command_values.h. */
static void run_commands(struct replica *replica, struct applied_command *whole, struct prng *prng,
                         struct meter *read_meter, bool may_be_refused)
{
    const struct slice commands = replica->arguments.slices[2];
    const uint32_t count = count_commands(commands, &replica->inner_arguments);
    struct bytes_reader reader = bytes_reader_of(commands);
    struct reply *reply = whole->run.reply;
    const size_t reply_start = buf_size(reply->out);
    const size_t longest = reply->longest;
    const char *refusal = NULL;
    struct undo_section undo;
    if (whole->run.may_escape || may_be_refused) {
        command_undo_begin(&undo, replica->keyspace, whole->run.events);
    }
    reply_array(reply, count);
    for (uint32_t i = 0; i < count && !whole->run.has_escaped && refusal == NULL; i++) {
        enum result result = batch_get_command(&reader, &replica->inner_arguments);
        ASSERT(result == RESULT_OK);
        whole->run.has_escaped =
            !run_part(replica, whole, &replica->inner_arguments, prng, read_meter);
        refusal = may_be_refused ? exec_values_find_error(whole->run.meter) : NULL;
    }
    if (whole->run.has_escaped) {
        command_undo_revert(&undo);
    } else if (refusal != NULL) {
        command_undo_revert_with_pauses(&undo, whole->run.meter);
        buf_truncate(reply->out, reply_start);
        reply->is_cut = false;
        reply->longest = longest;
        replica->retries->may_differ = false;
        refuse(reply, refusal);
    } else if (whole->run.may_escape || may_be_refused) {
        command_undo_keep(&undo);
    }
}

void exec_run(struct replica *replica, struct applied_command *whole, struct prng *prng)
{
    struct slice watches = replica->arguments.slices[1];
    struct slice commands = replica->arguments.slices[2];
    if (!watches_are_unchanged(watches, replica->keyspace)) {
        reply_null_array(whole->run.reply);
        return;
    }
    struct reply *reply = whole->run.reply;
    const struct exec_values values =
        whole->run.meter == NULL ? (struct exec_values){0} : weigh(replica, commands);
    const struct dry_run_result dry =
        values.needs_dry_run ? dry_run(replica, whole, commands, (struct dry_run){.prng = *prng})
                             : (struct dry_run_result){0};
    if (dry.error != NULL) {
        command_charge(&whole->run, dry.steps);
        refuse(reply, dry.error);
        return;
    }
    /* Where the reply may be kept, every node has to make as much of it. */
    if (reply != &replica->nowhere && reply->bytes_max > 0 && !replica->arguments.is_numbered &&
        !whole->is_call &&
        exec_weight_exceeds(replica->keyspace, commands, &replica->inner_arguments,
                            reply->bytes_max)) {
        reply->is_cut = true;
    }
    struct meter reads;
    struct meter *read_meter = metering_begin(replica, &reads);
    if (read_meter != NULL) {
        meter_allow_for_size(whole->run.meter, commands.size);
        meter_allow_for_size(read_meter, commands.size);
    }
    const bool may_be_refused =
        !values.needs_dry_run &&
        (values.refusal != METER_ALLOWS || values.uses_other_keys || values.may_amplify);
    if (values.are_limited) { /* no rule may stop a command unless all of them can be undone */
        reads.values_bytes_max = 0;
        if (!may_be_refused) {
            whole->run.meter->values_bytes_max = 0;
        }
    }
    if (values.is_whole) {
        whole->run.meter->may_unpack_all = !may_be_refused;
    }
    run_commands(replica, whole, prng, read_meter, may_be_refused);
    command_charge(&whole->run, dry.steps); /* last, so that the commands have the full budget */
}
