/* exec.c -- see exec.h. */
#include "replica/apply/exec.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "base/level.h"
#include "command/command_undo.h"
#include "command/meter.h"
#include "replica/apply/exec_weight.h"
#include "replica/apply/metering.h"
#include "replica/apply/run.h"
#include "replica/apply/watches.h"
#include "replica/replica_internal.h"
#include "wire/entry_payload.h"

bool exec_is_control(const struct command *command)
{
    static const enum command_id ids[] = {COMMAND_DISCARD, COMMAND_EXEC,  COMMAND_MULTI,
                                          COMMAND_QUIT,    COMMAND_RESET, COMMAND_WATCH};
    for (size_t i = 0; i < sizeof(ids) / sizeof(ids[0]); i++) {
        if (command->id == ids[i]) {
            return true;
        }
    }
    return false;
}

bool exec_may_wait(const struct replica *replica, const struct command *command)
{
    if (command->id == COMMAND_WAIT || command->id == COMMAND_WAITAOF) {
        /* From that level on they answer at once in a transaction, as in Redis. */
        return keyspace_level(replica->keyspace) < LEVEL_REDIS_7_4;
    }
    return (command->flags & COMMAND_FLAG_NO_MULTI) != 0 || command->id == COMMAND_CONFIG_REWRITE ||
           command->id == COMMAND_MIGRATE ||
           (command->container != NULL &&
            slice_is_word(slice_of_string(command->container), "quorum"));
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

void exec_run(struct replica *replica, struct applied_command *whole, struct prng *prng)
{
    struct slice watches = replica->arguments.slices[1];
    struct slice commands = replica->arguments.slices[2];
    if (!watches_are_unchanged(watches, replica->keyspace)) {
        reply_null_array(whole->run.reply);
        return;
    }
    struct reply *reply = whole->run.reply;
    /* Where the reply may be kept, every node has to make as much of it. */
    if (reply != &replica->nowhere && reply->bytes_max > 0 && !replica->arguments.is_numbered &&
        !whole->is_call &&
        exec_weight_exceeds(replica->keyspace, commands, &replica->inner_arguments,
                            reply->bytes_max)) {
        reply->is_cut = true;
    }
    uint32_t count = count_commands(commands, &replica->inner_arguments);
    struct bytes_reader reader = bytes_reader_of(commands);
    struct meter reads;
    struct meter *read_meter = metering_begin(replica, &reads);
    if (read_meter != NULL) {
        meter_allow_for_size(whole->run.meter, commands.size);
        meter_allow_for_size(read_meter, commands.size);
    }
    struct undo_section undo;
    if (whole->run.may_escape) {
        command_undo_begin(&undo, replica->keyspace, whole->run.events);
    }
    reply_array(reply, count);
    for (uint32_t i = 0; i < count && !whole->run.has_escaped; i++) {
        enum result result = batch_get_command(&reader, &replica->inner_arguments);
        ASSERT(result == RESULT_OK);
        whole->run.has_escaped =
            !run_part(replica, whole, &replica->inner_arguments, prng, read_meter);
    }
    if (whole->run.has_escaped) {
        command_undo_revert(&undo);
    } else if (whole->run.may_escape) {
        command_undo_keep(&undo);
    }
}
