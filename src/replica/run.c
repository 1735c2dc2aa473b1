/* run.c -- see run.h. */
#include "replica/run.h"

#include "base/assert.h"
#include "command/acl_users.h"
#include "replica/exec.h"
#include "replica/replica_internal.h"
#include "script/script.h"

/* The user who gave the command that replica->arguments hold; NULL: a node itself. */
static const struct acl_user *find_user(const struct replica *replica)
{
    const struct command_arguments *given = &replica->arguments;
    if (!given->names_user) {
        return acl_users_default(replica->users);
    }
    const struct acl_user *user = acl_users_find(replica->users, given->user);
    return given->user.size == 0 ? NULL : user == NULL ? acl_users_nobody() : user;
}

void run_begin(struct replica *replica, struct applied_command *command, struct prng *prng)
{
    struct command_context *run = &command->run;
    run->keyspace = replica->keyspace;
    run->now_ms = keyspace_clock(replica->keyspace);
    run->estimate_ms = run->now_ms;
    run->told_ms = run->now_ms;
    run->prng = prng;
    run->bulk_bytes_max = LIMIT_BULK_BYTES;
    run->scripts = replica->scripts;
    script_engine_set_level(run->scripts, keyspace_level(run->keyspace));
    run->users = replica->users;
    run->user = find_user(replica);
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

static void run_handler(struct replica *replica, struct applied_command *command)
{
    struct command_context *run = &command->run;
    size_t before = buf_size(run->reply->out);
    keyspace_set_cause(replica->keyspace, (uint16_t)run->command->id);
    if (!acl_allows(run->user, run->command, run->arguments, run->arguments_count, &run->denial)) {
        refuse(command);
    } else if (command_runs_script(run->command)) {
        script_permit_count(replica, true);
        run->command->handler(run);
        script_permit_count(replica, false);
    } else {
        run->command->handler(run);
    }
    ASSERT(buf_size(run->reply->out) > before); /* every data command replies */
}

void run_whole(struct replica *replica, struct applied_command *command, struct prng *prng)
{
    if (command->run.command->id == COMMAND_EXEC) {
        exec_run(replica, command, prng);
    } else {
        run_handler(replica, command);
    }
}

void run_end(struct replica *replica, struct applied_command *command)
{
    replica->audience.end_command(replica->audience.context, command);
}

void run_part(struct replica *replica, const struct applied_command *whole,
              const struct command_arguments *arguments, struct prng *prng)
{
    struct reply *reply = whole->run.reply;
    struct buf errors = {0};
    struct reply resolving = {.out = &errors, .protocol = reply->protocol};
    const struct command *command =
        command_resolve(arguments->slices, arguments->count, &resolving);
    struct applied_command part = {.run = {.command = command,
                                           .database = arguments->database,
                                           .is_full = arguments->is_full,
                                           .lacks_replicas = arguments->lacks_replicas,
                                           .is_disk_low = arguments->is_disk_low,
                                           .arguments = arguments->slices,
                                           .arguments_count = arguments->count,
                                           .reply = reply},
                                   .waiter = whole->waiter,
                                   .index = whole->index,
                                   .done_index = whole->index,
                                   .is_part = true};
    if (reply == &replica->nowhere) {
        buf_clear(reply->out);
    }
    if (command == NULL) {
        buf_append_slice(reply->out, buf_slice(&errors));
    } else if (exec_may_wait(command) || exec_is_control(command)) {
        reply_error(reply, "ERR Command not allowed inside a transaction"); /* a forged entry */
    } else if (command->class == COMMAND_CLASS_NODE) {
        replica->retries.may_differ = true; /* there is a reply on one node alone */
        replica->audience.run_node_command(replica->audience.context, &part);
    } else if (command->handler != NULL) {
        run_begin(replica, &part, prng);
        run_handler(replica, &part);
        replica->retries.may_differ |= part.run.may_differ || !command_replies_alike(command);
        run_end(replica, &part);
    }
    buf_deinit(&errors);
}
