/* shard_gate.c -- checks the slots and the locks of a command at its place in the log. */
#include "replica/shard/shards_internal.h"

#include "command/command_slots.h"
#include "replica/apply/exec.h"

static bool names_unserved(struct replica *replica, const struct command *command,
                           const struct command_arguments *arguments, uint32_t *slot)
{
    const struct command_context context = {.keyspace = replica->keyspace,
                                            .command = command,
                                            .arguments = arguments->slices,
                                            .arguments_count = arguments->count};
    if (command == NULL) {
        return false;
    }
    /* A node that was behind may have taken it, and not known of the other shards. */
    bool is_partial = replica->lacks_slots && !replica->arguments.is_for_shard;
    if ((replica->has_locks && command_replaces_database(command)) ||
        (is_partial && command_concerns_all_keys(command))) {
        *slot = HASH_SLOTS;
        return true;
    }
    return command_slots_find_unserved(&context, slot);
}

bool shard_gate_refuses(struct replica *replica, const struct command *command, uint32_t *slot)
{
    if (command->id != COMMAND_EXEC || !exec_is_entry(&replica->arguments)) {
        return names_unserved(replica, command, &replica->arguments, slot);
    }
    struct command_arguments *part = &replica->inner_arguments;
    struct bytes_reader reader = bytes_reader_of(replica->arguments.slices[2]);
    while (bytes_left(&reader) > 0 && batch_get_command(&reader, part) == RESULT_OK) {
        if (names_unserved(replica, command_lookup_words(part->slices, part->count), part, slot)) {
            return true;
        }
    }
    return false;
}
