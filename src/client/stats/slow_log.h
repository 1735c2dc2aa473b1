/* slow_log.h -- SLOWLOG: the last commands of this node's clients that took long to execute. What
 * waited for the log or a majority does not count, nor do bytes on their way.
 *
 * Source: https://redis.io/docs/latest/commands/slowlog/
 */
#ifndef QUORUM_CLIENT_STATS_SLOW_LOG_H
#define QUORUM_CLIENT_STATS_SLOW_LOG_H

#include <stdint.h>

#include "base/list.h"
#include "command/command.h"

struct executor;
struct session;

/* Zeroed memory, then slow_log_init. */
struct slow_log {
    struct list entries; /* newest first */
    uint64_t count;
    uint64_t next_id;
};

/* So much of a command is kept, as in Redis; the audit log does the same. */
enum { SLOW_LOG_ARGUMENTS_MAX = 32, SLOW_LOG_ARGUMENT_BYTES_MAX = 128 };

void slow_log_init(struct slow_log *log);
void slow_log_deinit(struct slow_log *log);

/* slowlog-max-len may have become less: forgets the oldest beyond it. */
void slow_log_options_changed(struct executor *executor);

/* A session's command was executed in the time that the executor counted last. Arguments are cut as
 * Redis does, and passwords are not kept. */
void slow_log_note(const struct session *session, const struct command *command,
                   const struct slice *arguments, uint32_t arguments_count);

struct slow_spread {
    uint32_t shards;
    uint32_t tries;
    uint32_t restarts;  /* tries that gave up their locks and began again */
    bool locks_cluster; /* a try locked every shard whole */
};

/* The same. Unless spread is zero, the command involved several shards or took locks. It is then
 * kept even if it is EXEC, with a further argument that gives these numbers. */
void slow_log_note_spread(const struct session *session, const struct command_context *run,
                          uint32_t arguments_count, struct slow_spread spread);

/* The same for a command that a script called. */
void slow_log_note_call(struct executor *executor, const struct command_context *call);

#endif
