/* trace.h -- private: what a forwarded command has done besides replying.
 *
 * The client's node counts, shows and audits a command, but only the node that runs it sees its
 * denial, or the commands that a script calls. That node writes a record for each such command into
 * the answer of its call. A record is found by a hash of its command's arguments.
 *
 * The records of one call have a bounded size. Beyond it, calls first lose their arguments, and are
 * then only counted.
 */
#ifndef QUORUM_CLIENT_SCRIPTING_TRACE_H
#define QUORUM_CLIENT_SCRIPTING_TRACE_H

#include "base/bytes.h"
#include "command/command.h"
#include "command/command_events.h"
#include "wire/entry_payload.h"

struct executor;

/* Of an executor. Zeroed memory is valid. */
struct trace_writer {
    struct buf *out; /* for the record of the script that runs; NULL: it gets none */
    bool wants_arguments;
    bool is_for_this_node;
    bool is_spare; /* calls_answer_is_spare: calls that matter only to statistics are left out */
    bool has_left_out; /* a call, which this node has counted at once */
    bool lacks_keys;
    uint64_t omitted;
    struct buf calls;
    struct command_arguments arguments; /* of the call that was read last */
};

void trace_deinit(struct trace_writer *writer);

/* ---- Writing ---- */

/* Whether MONITOR, the audit log or the slow log would show the arguments of a script's calls. */
bool trace_wants_arguments(const struct executor *executor);

/* A script begins, whose record goes to out. NULL: it gets none. */
void trace_begin(struct executor *executor, struct buf *out, bool wants_arguments);

/* Whether the script that runs gets a record. */
bool trace_is_written(const struct executor *executor);
/* Whether nobody will see the durations of its calls. */
bool trace_is_untimed(const struct executor *executor);

/* That record gets the arguments of the script's calls from now on. */
void trace_add_arguments(struct executor *executor);

/* The script has called a command, which has run or was refused. False: it gets no record, and
 * the caller counts it. */
bool trace_call(struct executor *executor, const struct command_context *call, bool has_run,
                uint64_t took_us);

/* Any forwarded command has ended. Writes its record, if it needs one. */
void trace_end(struct executor *executor, const struct command_context *run);

/* A key was not found. out may be NULL. */
void trace_miss(struct buf *out, uint32_t database, struct slice key);

/* ---- Reading ---- */

/* Sorts the trace of an answer into the records of commands and the events of misses. */
void trace_keep(struct slice trace, struct buf *records, struct command_events *misses);

struct trace {
    struct bytes_reader calls;
    uint64_t omitted; /* calls after those */
    bool lacks_keys;  /* the script has read keys that its calls do not name */
};

/* Finds and uses up the record of a command, and sets the command's denial and repeats_error. The
 * results borrow from the records. False: there is none. */
bool trace_take(struct buf *records, struct command_context *run, struct trace *out);

struct traced_call {
    const struct command *command; /* NULL: it is unknown */
    uint32_t database;
    const struct slice *arguments;
    uint32_t arguments_count;
    struct acl_denial denial;
    bool has_run;
    bool has_arguments; /* else they are only the command's name */
    uint64_t took_us;
    struct slice error; /* the beginning of an error reply, or nothing */
};

/* Whether there is a next call, and it has its arguments. */
bool trace_begins_with_arguments(const struct trace *trace);

/* The arguments are valid until the next call. */
bool trace_next(struct executor *executor, struct trace *trace, struct traced_call *out);

#endif
