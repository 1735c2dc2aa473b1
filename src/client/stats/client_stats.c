/* client_stats.c -- counts commands and errors for INFO. This file calls no feature. */
#include "client/stats/client_stats.h"

#include "client/executor_internal.h"
#include "command/search/search_node.h"
#include "replica/service.h"
#include "script/script.h"

bool executor_sample(struct executor *executor)
{
    uint64_t now_ms = executor_now_ms(executor);
    uint64_t elapsed_ms = now_ms - executor->stats->sampled_ms;
    if (elapsed_ms < 1000) {
        return false;
    }
    /* CONFIG RESETSTAT resets the counter. */
    uint64_t since = executor->stats->commands_processed < executor->stats->sampled_commands
                         ? 0
                         : executor->stats->commands_processed - executor->stats->sampled_commands;
    executor->stats->operations_per_second = since * 1000 / elapsed_ms;
    executor->stats->sampled_ms = now_ms;
    executor->stats->sampled_commands = executor->stats->commands_processed;
    return true;
}

void executor_count_error(struct executor *executor, struct slice text)
{
    executor->stats->error_replies++;
    char code[ERROR_CODE_BYTES];
    size_t size = 0;
    while (size < text.size && size < sizeof(code) - 1 && text.bytes[size] > ' ') {
        char letter = (char)text.bytes[size];
        /* Scripts choose any, and INFO gives these two a meaning: as in Redis. Bytes
         * outside ASCII could be a line separator, or malformed UTF-8 in /metrics. */
        code[size] = letter == ':' || letter == '#' || text.bytes[size] > '~' ? '_' : letter;
        size++;
    }
    error_stats_add(executor->stats->errors, &executor->stats->errors_count, slice_of(code, size),
                    1);
}

uint64_t executor_note_memory(struct executor *executor, const struct host_facts *facts,
                              const struct keyspace_stats *stats)
{
    uint64_t used_bytes = facts->memory_startup_bytes + stats->memory_bytes +
                          search_node_bytes(replica_search(executor->replica));
    if (used_bytes > executor->stats->memory_peak_bytes) {
        executor->stats->memory_peak_bytes = used_bytes;
    }
    return used_bytes;
}

/* Whether the command is a script whose last call ended less than a microsecond before its own end.
 * The clock then need not be read again. */
static bool has_script_just_ended(const struct executor *executor, const struct command *command)
{
    const struct replica *replica = executor->replica;
    return executor->call_end_steps != 0 && command_runs_script(command) &&
           script_engine_steps(replica_scripts(replica)) - executor->call_end_steps <
               SCRIPT_CALLS_MICROSECOND_STEPS &&
           replica_looked_us(replica) <= executor->ended_us;
}

uint64_t executor_measure(struct executor *executor, const struct command *command,
                          uint64_t begin_us)
{
    if (!has_script_just_ended(executor, command)) {
        executor->ended_us = executor_clock_us(executor);
    }
    return executor->ended_us - begin_us;
}

void executor_count_run(struct executor *executor, const struct command_context *run, size_t before,
                        uint64_t took_us)
{
    const struct command *command = command_as_named(run->command, run->arguments);
    struct command_stats *stats = &executor->stats->commands[command->id];
    struct slice text = buf_slice(run->reply->out);
    executor->stats->commands_processed++;
    stats->calls++;
    stats->microseconds += took_us;
    latency_note_command(executor, command, took_us);
    if (text.size > before && text.bytes[before] == '-') {
        stats->failed_calls++;
        if (!run->repeats_error) {
            executor_count_error(executor,
                                 slice_of(text.bytes + before + 1, text.size - before - 1));
        }
    }
}
