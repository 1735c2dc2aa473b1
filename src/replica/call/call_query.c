/* call_query.c -- see call_query.h. */
#include "replica/call/call_query.h"

#include "base/mem.h"
#include "command/command_modules.h"
#include "command/command_search.h"
#include "command/search/search_node.h"
#include "replica/apply/run.h"
#include "replica/call/calls_internal.h"
#include "replica/read/due_reads.h"
#include "wire/reply_reader.h"

enum {
    /* After this time, a call is answered with the parts that it has. */
    STOP_MS = 20,
    /* The same for its work in one turn. */
    STOP_US = 2000,
};

#define ERROR_PART_TOO_LARGE                                                                       \
    "OOM the results of one shard are too large for the memory of its node. Narrow the query, or " \
    "request fewer rows or fields"

struct query_call {
    const struct call *call;
    uint64_t arrived_ms;
    uint64_t begun_ms;
    struct buf locks;           /* struct call_name: those that it still waits for */
    struct slice commands;      /* that have no reply yet */
    struct bytes_reader briefs; /* of those commands; it has no bytes if they have none */
    struct search_job *job;     /* of the first of them */
    struct due_wait due;
    struct buf replies;
    struct buf trace;
};

/* A transaction may have committed at its home while its share here has yet to run. It then holds a
 * lock. Later locks do not matter, so a steady load of them cannot starve the query. */
static void list_locks(const struct replica *replica, struct buf *names)
{
    const struct call_table *table = &replica->calls->locks.table;
    for (const struct call_record *record = NULL;
         (record = call_table_next(table, record)) != NULL;) {
        const struct lock *lock = (const struct lock *)record;
        if (lock->granted_ms != 0 && !lock->is_transparent &&
            (lock->call.flags & CALL_ONLY_READS) == 0) {
            buf_append(names, &record->name, sizeof(record->name));
        }
    }
}

struct query_call *call_query_begin(struct replica *replica, const struct call *call,
                                    uint64_t arrived_ms)
{
    struct query_call *query = mem_alloc(sizeof(*query));
    *query = (struct query_call){.call = call,
                                 .arrived_ms = arrived_ms,
                                 .begun_ms = replica->now_ms,
                                 .commands = call->commands,
                                 .briefs = bytes_reader_of(call->keys)};
    if ((call->flags & CALL_FOLLOWS_LOCKS) != 0) {
        list_locks(replica, &query->locks);
    }
    return query;
}

void call_query_end(struct query_call *query)
{
    if (query == NULL) {
        return;
    }
    search_job_end(query->job);
    buf_deinit(&query->locks);
    buf_deinit(&query->replies);
    buf_deinit(&query->trace);
    mem_free(query);
}

static bool awaits_lock(const struct replica *replica, struct query_call *query)
{
    while (buf_size(&query->locks) > 0) {
        struct call_name name;
        memcpy(&name, buf_slice(&query->locks).bytes, sizeof(name));
        if (locks_find(replica, &name) != NULL) {
            return true;
        }
        buf_consume(&query->locks, sizeof(name));
    }
    return false;
}

bool call_query_waits(struct replica *replica, struct query_call *query)
{
    if ((query->call->flags & CALL_IS_ORPHAN) != 0) {
        return false;
    }
    if (query->job != NULL) {
        return !search_job_is_done(query->job);
    }
    if (awaits_lock(replica, query)) {
        return replica->now_ms < query->begun_ms + replica->options.request_timeout_ms;
    }
    return due_reads_state(replica, &query->due) == DUE_WAITS;
}

bool call_query_is_held_up(const struct replica *replica, const struct query_call *query)
{
    if (buf_size(&query->locks) > 0) { /* The first reports leave time for CALL_LOCKED to arrive. */
        return replica->now_ms >= query->begun_ms + replica->options.request_timeout_ms / 4;
    }
    return query->job == NULL && query->due.clock_ms != 0;
}

static void run_handler(struct replica *replica, struct query_call *query, struct reply *reply)
{
    const struct command_arguments *arguments = &replica->arguments;
    const struct command *command =
        command_resolve_offered(replica->keyspace, arguments->slices, arguments->count, reply);
    if (command == NULL) {
        return;
    }
    if (!command_is_query(command)) {
        reply_error(reply, "ERR this command cannot be forwarded as a query");
        return;
    }
    struct command_context context = run_context(command, arguments, NULL, reply);
    context.user = run_find_user(replica);
    struct bytes_reader briefs = query->briefs;
    const struct slice brief = bytes_get_slice(&briefs);
    context.wants_part = true;
    context.job = &query->job;
    search_node_set_brief(replica->search, briefs.bad ? NULL : &brief);
    replica->audience.run_read(replica->audience.context, &context);
    search_node_set_brief(replica->search, NULL);
}

/* Runs the command in replica.arguments. False: it has no reply yet. */
static bool run_query(struct replica *replica, struct query_call *query)
{
    const size_t begin = buf_size(&query->replies);
    struct reply reply = {.out = &query->replies,
                          .bytes_max = begin + call_answers_bytes_max(replica, query->call)};
    buf_clear(&replica->calls->trace);
    due_reads_begin(replica, &query->due, query->arrived_ms, false);
    run_handler(replica, query, &reply);
    const bool meets_due = due_reads_end(replica, &query->due);
    /* An error in place of the placeholder means that a check has refused the command. */
    if (meets_due || buf_slice(&query->replies).bytes[begin] == '-') {
        search_job_end(query->job);
        query->job = NULL;
    }
    if (meets_due || query->job != NULL) {
        buf_truncate(&query->replies, begin);
        return false;
    }
    if (reply.is_cut) {
        buf_truncate(&query->replies, begin);
        reply_error(&(struct reply){.out = &query->replies}, ERROR_PART_TOO_LARGE);
    }
    buf_append_slice(&query->trace, buf_slice(&replica->calls->trace));
    return true;
}

/* The origin then needs a round for that query alone, and would drop the parts of later ones. */
static bool needs_own_round(const struct query_call *query, size_t reply_at)
{
    const struct slice all = buf_slice(&query->replies);
    struct slice reply = slice_of(all.bytes + reply_at, all.size - reply_at);
    return query->call->keys.size > 0 && !reply_is_error(reply, "") &&
           search_part_kind(reply_take(&reply).text) > PART_STATISTICS;
}

/* False: the next query has no reply yet. */
static bool run_queries(struct replica *replica, struct query_call *query)
{
    const uint64_t begin_us = replica_monotonic_us(replica);
    struct bytes_reader reader = bytes_reader_of(query->commands);
    while (bytes_left(&reader) > 0 &&
           batch_get_command(&reader, &replica->arguments) == RESULT_OK) {
        const size_t reply_at = buf_size(&query->replies);
        if (!run_query(replica, query)) {
            return false;
        }
        (void)bytes_get_slice(&query->briefs);
        query->commands =
            slice_of(query->commands.bytes + query->commands.size - bytes_left(&reader),
                     bytes_left(&reader));
        if (buf_size(&query->replies) >= CALL_STOP_BYTES || needs_own_round(query, reply_at) ||
            replica->now_ms >= query->begun_ms + STOP_MS ||
            replica_monotonic_us(replica) - begin_us >= STOP_US) {
            break;
        }
    }
    return true;
}

bool call_query_run(struct replica *replica, struct query_call *query, struct call_answer *answer)
{
    if ((query->call->flags & CALL_IS_ORPHAN) != 0) {
        answer->outcome = CALL_ABORTED;
        return true;
    }
    if (buf_size(&query->locks) > 0) {
        answer->outcome = CALL_LOCKED;
        return true;
    }
    if (due_reads_state(replica, &query->due) == DUE_OVERDUE) {
        answer->outcome = CALL_LOST; /* another node may have a leader */
        return true;
    }
    /* Each part names its slots, so a move that begins later does not end the call. */
    const bool has_begun = query->job != NULL || buf_size(&query->replies) > 0;
    if (!has_begun && !call_gate_admits(replica, query->call, answer)) {
        return true;
    }
    if (!run_queries(replica, query)) {
        return false;
    }
    const struct buf unused = replica->calls->replies;
    replica->calls->replies = query->replies;
    query->replies = unused;
    answer->replies = buf_slice(&replica->calls->replies);
    answer->trace = buf_slice(&query->trace);
    return true;
}
