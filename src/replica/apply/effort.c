/* effort.c -- see effort.h. */
#include "replica/apply/effort.h"

#include "command/command_effort.h"
#include "replica/apply/exec_entry.h"
#include "wire/shard/call_entry.h"

/* Looking an argument up, or making a command's reply, takes as long as copying so many bytes. */
enum { ARGUMENT_BYTES = 64 };

uint64_t effort_of_command(const struct command_context *context)
{
    return command_find_effort(context) + context->arguments_count * (uint64_t)ARGUMENT_BYTES;
}

static uint64_t effort_of_arguments(const struct effort_state *state,
                                    const struct command_arguments *arguments)
{
    const struct command *command = command_lookup(arguments->slices[0]);
    if (command == NULL) {
        return 0;
    }
    struct command_context context = {.keyspace = state->keyspace,
                                      .scripts = state->scripts,
                                      .command = command,
                                      .database = arguments->database,
                                      .arguments = arguments->slices,
                                      .arguments_count = arguments->count};
    return state->counts_replies ? command_find_weight(&context) : effort_of_command(&context);
}

static uint64_t effort_of_transaction(const struct effort_state *state, struct slice commands)
{
    struct command_arguments arguments = {0};
    struct bytes_reader reader = bytes_reader_of(commands);
    uint64_t effort = 0;
    while (bytes_left(&reader) > 0 && batch_get_command(&reader, &arguments) == RESULT_OK) {
        effort += effort_of_arguments(state, &arguments);
    }
    command_arguments_deinit(&arguments);
    return effort;
}

static uint64_t effort_of_whole(const struct effort_state *state,
                                const struct command_arguments *arguments)
{
    return exec_is_entry(arguments) ? effort_of_transaction(state, arguments->slices[2])
                                    : effort_of_arguments(state, arguments);
}

uint64_t effort_of_commands(const struct effort_state *state, struct slice commands)
{
    struct command_arguments arguments = {0};
    struct bytes_reader reader = bytes_reader_of(commands);
    uint64_t effort = 0;
    while (bytes_left(&reader) > 0 && batch_get_command(&reader, &arguments) == RESULT_OK) {
        effort += effort_of_whole(state, &arguments);
    }
    command_arguments_deinit(&arguments);
    return effort;
}

uint64_t effort_of_entry(const struct effort_state *state, struct slice payload)
{
    struct bytes_reader reader = bytes_reader_of(payload);
    struct entry_header header;
    struct batch_header batch;
    struct slice commands;
    struct command_arguments arguments = {0};
    uint64_t effort = 0;
    if (entry_payload_get_header(&reader, &header) != RESULT_OK) {
        return 0;
    }
    for (uint32_t i = 0; i < header.batches_count; i++) {
        if (batch_get_header(&reader, &batch, &commands) != RESULT_OK) {
            break;
        }
        struct bytes_reader inner = bytes_reader_of(commands);
        while (bytes_left(&inner) > 0 && batch_get_command(&inner, &arguments) == RESULT_OK) {
            struct call_entry entry;
            effort += call_entry_get(&arguments, &entry)
                          ? effort_of_commands(state, entry.call.commands)
                          : effort_of_whole(state, &arguments);
        }
    }
    command_arguments_deinit(&arguments);
    return effort;
}
