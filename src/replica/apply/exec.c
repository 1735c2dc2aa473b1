/* exec.c -- see exec.h. */
#include "replica/apply/exec.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "base/level.h"
#include "base/number.h"
#include "command/command_undo.h"
#include "command/command_values.h"
#include "command/meter.h"
#include "replica/apply/exec_values.h"
#include "replica/apply/exec_weight.h"
#include "replica/apply/metering.h"
#include "replica/apply/retries.h"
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

static void refuse(struct reply *reply, enum meter_refusal refusal)
{
    reply_error_format(reply, "EXECABORT Transaction discarded because of: %s",
                       command_values_error(refusal));
}

/* A share was weighed before its transaction committed. One with a script uses no other shard. */
static struct exec_values weigh(const struct replica *replica, struct slice commands)
{
    const struct exec_values values = exec_values_weigh(replica, commands);
    return replica->metering->is_share && !values.uses_other_keys
               ? (struct exec_values){.are_limited = values.are_limited}
               : values;
}

static enum meter_refusal find_refusal(const struct meter *meter)
{
    return meter->has_paid_for_keys && meter_steps_left(meter) == 0 ? METER_NO_STEPS
                                                                    : meter->values_refusal;
}

/* Takes back the SELECT commands of a transaction that was undone. */
static void select_again(struct replica *replica, const struct applied_command *whole,
                         struct prng *prng)
{
    char number[NUMBER_INT64_BYTES];
    struct slice words[] = {SLICE_LITERAL("select"),
                            slice_of(number, number_format_int64(whole->run.database, number))};
    (void)run_part(replica, whole, &(struct command_arguments){.count = 2, .slices = words}, prng,
                   NULL);
}

/* is_tried: a refusal by the rules for values undoes all commands. */
static void run_commands(struct replica *replica, struct applied_command *whole, struct prng *prng,
                         struct meter *read_meter, bool is_tried)
{
    const struct slice commands = replica->arguments.slices[2];
    const uint32_t count = count_commands(commands, &replica->inner_arguments);
    struct bytes_reader reader = bytes_reader_of(commands);
    struct reply *reply = whole->run.reply;
    const size_t reply_start = buf_size(reply->out);
    const size_t longest = reply->longest;
    enum meter_refusal refusal = METER_ALLOWS;
    struct undo_section undo;
    if (whole->run.may_escape || is_tried) {
        command_undo_begin(&undo, replica->keyspace, whole->run.events);
    }
    reply_array(reply, count);
    for (uint32_t i = 0; i < count && !whole->run.has_escaped && refusal == METER_ALLOWS; i++) {
        enum result result = batch_get_command(&reader, &replica->inner_arguments);
        ASSERT(result == RESULT_OK);
        whole->run.has_escaped =
            !run_part(replica, whole, &replica->inner_arguments, prng, read_meter);
        refusal = is_tried ? find_refusal(whole->run.meter) : METER_ALLOWS;
    }
    if (whole->run.has_escaped) {
        command_undo_revert(&undo);
    } else if (refusal != METER_ALLOWS) {
        command_undo_revert_with_pauses(&undo, whole->run.meter);
        if (replica->inner_arguments.database != whole->run.database && !whole->is_call) {
            select_again(replica, whole, prng);
        }
        buf_truncate(reply->out, reply_start);
        reply->is_cut = false;
        reply->longest = longest;
        replica->retries->may_differ = false;
        refuse(reply, refusal);
    } else if (whole->run.may_escape || is_tried) {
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
    if (values.refusal != METER_ALLOWS && !values.can_be_tried) {
        refuse(reply, values.refusal);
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
    if (values.are_limited && !values.uses_other_keys) {
        reads.values_bytes_max = 0;
        if (!values.can_be_tried) {
            whole->run.meter->values_bytes_max = 0;
        }
    }
    run_commands(replica, whole, prng, read_meter, values.can_be_tried);
}
