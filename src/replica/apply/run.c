/* run.c -- see run.h. */
#include "replica/apply/run.h"

#include "base/assert.h"
#include "command/acl/acl_users.h"
#include "command/command_modules.h"
#include "command/command_slots.h"
#include "command/meter.h"
#include "replica/apply/exec.h"
#include "replica/apply/metering.h"
#include "replica/apply/retries.h"
#include "replica/apply/script_permit.h"
#include "replica/apply/work.h"
#include "replica/call/calls.h"
#include "replica/quarantine/quarantine.h"
#include "replica/quarantine/skips.h"
#include "replica/replica_internal.h"
#include "replica/shard/shards_turn.h"
#include "replica/write/learned_weights.h"
#include "script/script.h"

enum {
    /* Of a reply that nobody reads. Statistics and the audit log look at its beginning. */
    UNREAD_BYTES_MAX = 4096,
    UNREAD_KEEP_BYTES = 64 * 1024,
    /* What a script that one node runs again counts for in its origin's share. */
    RERUN_STEPS = 500 * 1000,
};

void run_discard_reply(struct replica *replica, bool is_whole)
{
    buf_clear_and_shrink(&replica->unread, UNREAD_KEEP_BYTES);
    replica->nowhere.bytes_max = is_whole ? 0 : UNREAD_BYTES_MAX;
    replica->nowhere.is_cut = false;
}

const struct acl_user *run_find_user_in(const struct replica *replica,
                                        const struct acl_users *users)
{
    const struct command_arguments *given = &replica->arguments;
    if (!given->names_user) {
        return acl_users_default(users);
    }
    const struct acl_user *user = acl_users_find(users, given->user);
    return given->user.size == 0 ? NULL : user == NULL ? acl_users_nobody() : user;
}

const struct acl_user *run_find_user(const struct replica *replica)
{
    return run_find_user_in(replica, replica->users);
}

void run_begin(struct replica *replica, struct applied_command *command, struct prng *prng)
{
    struct command_context *run = &command->run;
    run->keyspace = replica->keyspace;
    run->now_ms = keyspace_clock(replica->keyspace);
    run->estimate_ms = run->now_ms;
    run->told_ms = run->now_ms;
    run->prng = prng;
    run->is_applied = true;
    run->bulk_bytes_max = LIMIT_BULK_BYTES;
    run->scripts = replica->scripts;
    run->clock = &replica->script_clock;
    script_engine_set_level(run->scripts, keyspace_level(run->keyspace));
    run->users = replica->users;
    run->user = command->is_call && calls_is_permitted(replica) ? NULL : run_find_user(replica);
    replica->audience.begin_command(replica->audience.context, command);
}

/* Rights changed between the node that took the command and its place in the log. */
static void refuse(const struct applied_command *command)
{
    const struct acl_denial *denial = &command->run.denial;
    if (command->is_part) {
        acl_refuse_part(command->run.reply, denial);
    } else {
        acl_refuse(command->run.reply, denial);
    }
}

static bool has_client(const struct applied_command *command)
{
    return command->is_call || (command->waiter != NULL && command->waiter->client != NULL);
}

/* A script has asked for a fact of one node, and has not written. The client's node answers it as a
 * read at this index of the log, with its own random numbers. Its steps count only against other
 * such scripts of the transaction, because no other node knows them. */
static void run_again_locally(struct replica *replica, struct applied_command *command,
                              size_t reply_start)
{
    struct command_context *run = &command->run;
    if (run->meter != NULL) {
        run->meter->steps_max += RERUN_STEPS; /* it counts in the share, but not in the budget */
    }
    command_charge(run, RERUN_STEPS);
    run->may_differ = true;
    if (replica->work->is_ending) {
        return;
    }
    buf_truncate(run->reply->out, reply_start);
    if (!has_client(command)) {
        reply_null(run->reply); /* the error of the first run does not count as a failed call */
        return;
    }
    struct meter meter;
    struct command_context read = *run;
    replica_meter_read(replica, &meter);
    meter.steps = replica->metering->rerun_steps;
    read.meter = &meter;
    read.prng = &replica->prng;
    read.is_applied = false;
    read.is_rerun = true;
    read.search = replica->metering->has_written ? NULL : replica->search;
    command_run(&read);
    replica->metering->rerun_steps = meter.steps;
    run->repeats_error = read.repeats_error;
}

/* Inlined, because the calls of a script nest deeper than a processor predicts returns. */
static inline __attribute__((always_inline)) void run_handler(struct replica *replica,
                                                              struct applied_command *command)
{
    struct command_context *run = &command->run;
    size_t before = buf_size(run->reply->out);
    keyspace_set_cause(replica->keyspace, (uint16_t)run->command->id);
    if (!acl_context_allows(run, command_as_named(run->command, run->arguments), run->arguments,
                            run->arguments_count, &run->denial)) {
        refuse(command);
    } else if (command_runs_script(run->command)) {
        script_permit_count(replica, true);
        learned_weights_run(replica, run);
        script_permit_count(replica, false);
        if (run->meter == NULL) { /* below LEVEL_BUDGETS, only scripts count their steps */
            metering_note_steps(replica, script_engine_steps(replica->scripts));
        }
        if (run->needs_node) {
            run_again_locally(replica, command, before);
        }
    } else if ((run->command->flags & COMMAND_FLAG_NOSCRIPT) == 0 ||
               !definitions_run(replica, run)) {
        learned_weights_run(replica, run);
    }
    ASSERT(buf_size(run->reply->out) > before); /* every data command replies */
}

/* A node's own writes that add data may change values even on a full disk. The node uses them to
 * push back elements that it popped for a client that has disconnected. */
static void exempt_own_write(const struct replica *replica, const struct command_context *run)
{
    if (run->meter != NULL && run->meter->keeps_values && run_find_user(replica) == NULL &&
        (run->command->flags & COMMAND_FLAG_DENYOOM) != 0) {
        run->meter->keeps_values = false;
    }
}

void run_whole(struct replica *replica, struct applied_command *command, struct prng *prng)
{
    replica->metering->rerun_steps = 0;
    replica->metering->has_written = false;
    if (replica->quarantine->is_skipping) {
        reply_error(command->run.reply, SKIPS_ERROR);
    } else if (command->run.command->id == COMMAND_EXEC) {
        exec_run(replica, command, prng);
    } else if (!command_is_offered(replica->keyspace, command->run.command) && !command->is_call) {
        /* For a call, the origin's check stands. Shards get a change of json-and-search at
         * different times, so a check here could cut a transaction in half. */
        command_refuse_unknown(command->run.arguments, command->run.arguments_count,
                               command->run.reply);
    } else {
        exempt_own_write(replica, &command->run);
        run_handler(replica, command);
    }
}

void run_end(struct replica *replica, struct applied_command *command)
{
    replica->audience.end_command(replica->audience.context, command);
}

static void run_data_part(struct replica *replica, struct applied_command *part, struct prng *prng,
                          bool is_applied)
{
    run_begin(replica, part, prng);
    part->run.is_applied = is_applied;
    run_handler(replica, part);
    replica->metering->has_written |= is_applied && (!command_runs_script(part->run.command) ||
                                                     script_engine_has_written(replica->scripts));
    replica->retries->may_differ |=
        part->run.may_differ || !command_replies_alike(part->run.command);
    run_end(replica, part);
}

/* Whether a read runs or not, it takes one of the entry's random numbers and changes nothing. */
static void run_read_part(struct replica *replica, struct applied_command *part, struct prng *prng)
{
    struct prng own;
    prng_init(&own, prng_next(prng));
    const struct reply *reply = part->run.reply;
    /* A call runs it even if its reply is cut, so that all nodes learn whether it may differ. */
    if (part->is_call || (!reply->is_cut && (reply != &replica->nowhere || has_client(part)))) {
        run_data_part(replica, part, &own, false);
    } else {
        reply_null(part->run.reply);
    }
}

bool run_may_be_piece(const struct command *command)
{
    return command != NULL &&
           ((command->class == COMMAND_CLASS_WRITE && command->across == ACROSS_SPLIT) ||
            command_replaces_database(command));
}

bool run_meters_piece(const struct command *command)
{
    return run_may_be_piece(command) && command_has(command, TRAIT_FOLLOWS_LINKS);
}

struct applied_command run_make_part(const struct applied_command *whole,
                                     const struct command *command,
                                     const struct command_arguments *arguments, struct meter *meter)
{
    struct applied_command part = {.run = run_context(command, arguments, meter, whole->run.reply),
                                   .waiter = whole->waiter,
                                   .index = whole->index,
                                   .done_index = whole->index,
                                   .is_part = true,
                                   .is_call = whole->is_call,
                                   .is_own_call = whole->is_own_call};
    part.run.is_forwarded = whole->run.is_forwarded;
    part.run.may_escape = whole->run.may_escape;
    if (whole->is_call) { /* the origin does not know the conditions of this shard */
        part.run.is_full |= whole->run.is_full;
        part.run.lacks_replicas |= whole->run.lacks_replicas;
        part.run.is_disk_low |= whole->run.is_disk_low;
        part.run.locks_all_shards = whole->run.locks_all_shards;
        part.run.meter = run_may_be_piece(command) && !run_meters_piece(command) ? NULL : meter;
        if (meter != NULL) { /* A command that may escape is whole. */
            meter->is_piece = run_meters_piece(command) && !part.run.may_escape;
        }
    }
    return part;
}

bool run_part(struct replica *replica, const struct applied_command *whole,
              const struct command_arguments *arguments, struct prng *prng,
              struct meter *read_meter)
{
    struct reply *reply = whole->run.reply;
    struct buf errors = {0};
    struct reply resolving = {.out = &errors, .protocol = reply->protocol};
    const struct command *command =
        command_resolve_known(replica->keyspace, arguments->slices, arguments->count, &resolving);
    struct applied_command part = run_make_part(whole, command, arguments, whole->run.meter);
    if (reply == &replica->nowhere) {
        run_discard_reply(replica, false);
    }
    retries_begin_part(replica->retries, reply);
    if (command == NULL) {
        buf_append_slice(reply->out, buf_slice(&errors));
    } else if (exec_may_wait(replica, command) || command_has(command, TRAIT_NEVER_QUEUED)) {
        reply_error(reply, "ERR Command not allowed inside a transaction"); /* a forged entry */
    } else if (command->class == COMMAND_CLASS_NODE) {
        replica->retries->may_differ = true; /* there is a reply on one node alone */
        replica->audience.run_node_command(replica->audience.context, &part);
    } else if (command->handler != NULL) {
        const struct command *form =
            command_read_form(command, arguments->slices, arguments->count);
        if (read_meter != NULL && form->class == COMMAND_CLASS_READ && !command_runs_script(form)) {
            part.run.command = form;
            part.run.meter = read_meter;
            run_read_part(replica, &part, prng);
        } else {
            run_data_part(replica, &part, prng, true);
        }
    }
    buf_deinit(&errors);
    return !(part.run.may_escape && part.run.has_escaped);
}
