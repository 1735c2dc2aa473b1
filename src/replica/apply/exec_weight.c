/* exec_weight.c -- see exec_weight.h. */
#include "replica/apply/exec_weight.h"

#include "command/command.h"
#include "command/command_support.h"
#include "kv/keyspace/keyspace.h"
#include "kv/keyspace/keyspace_peek.h"
#include "wire/entry_payload.h"

static uint64_t weigh_string(struct keyspace *keyspace, uint32_t database, struct slice key)
{
    const struct item *item = keyspace_peek(keyspace, database, key);
    return item != NULL && keyspace_item_type(item) == VALUE_TYPE_STRING
               ? keyspace_item_facts(item).bytes
               : 0;
}

static uint64_t weigh(struct keyspace *keyspace, const struct command *command,
                      const struct command_arguments *arguments)
{
    uint64_t bytes = 0;
    if (command_has(command, TRAIT_RETURNS_STRINGS) &&
        command_accepts_count(command, arguments->count)) {
        for (uint32_t i = 1; i < arguments->count; i++) {
            bytes += weigh_string(keyspace, arguments->database, arguments->slices[i]);
        }
    }
    return bytes;
}

bool exec_weight_exceeds(struct keyspace *keyspace, struct slice commands,
                         struct command_arguments *arguments, uint64_t bytes_max)
{
    /* A key takes a byte of the commands at least. In nearly every case that settles it. */
    if (keyspace_string_bytes_max(keyspace) <= bytes_max / (commands.size + 1)) {
        return false;
    }
    struct bytes_reader reader = bytes_reader_of(commands);
    uint64_t bytes = 0;
    while (bytes <= bytes_max && bytes_left(&reader) > 0 &&
           batch_get_command(&reader, arguments) == RESULT_OK) {
        const struct command *command = command_lookup(arguments->slices[0]);
        if (command == NULL || command->class == COMMAND_CLASS_WRITE) {
            break; /* what comes behind it may find other strings */
        }
        bytes += weigh(keyspace, command, arguments);
    }
    return bytes > bytes_max;
}
