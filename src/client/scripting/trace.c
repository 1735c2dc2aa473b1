/* trace.c -- see trace.h.
 *
 * A record is a u64 hash, which is 0 once it was taken, and a slice with: varint RECORD_* bits, a
 * denial, varint omitted calls, and the calls. A call is: varint CALL_TRACE_* bits, varint
 * microseconds, a slice with its error, a denial, and the command as a batch has it. A denial is a
 * varint reason and a slice with its object. The record of a miss has MISS_HASH, and a slice with a
 * u8 database and the key.
 */
#include "client/scripting/trace.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "client/auth/audit.h"
#include "client/executor_internal.h"
#include "replica/call/calls.h"
#include "wire/reply_reader.h"

enum {
    MISS_HASH = 2, /* those of commands are odd */
    RECORD_REPEATS_ERROR = 1 << 0,
    RECORD_LACKS_KEYS = 1 << 1,
    TRACED_HAS_RUN = 1 << 0,
    TRACED_HAS_ARGUMENTS = 1 << 1,

    /* Of the records of one call, by what is still written at that size. */
    ARGUMENTS_BYTES_MAX = 512 * 1024,
    CALLS_BYTES_MAX = 768 * 1024,
    RECORDS_BYTES_MAX = 1024 * 1024,
    /* With the note that follows, a shortened argument still fits into a line of the audit log. */
    SHORT_BYTES = 96,
    SHORT_ARGUMENTS_MAX = 32,
    OBJECT_BYTES_MAX = 1024,
    ERROR_BYTES_MAX = 64,
    /* A call that takes this long has its arguments in any case, for the slow log. */
    SLOW_US = 1000,
    KEEP_BYTES = 16 * 1024,
};

void trace_deinit(struct trace_writer *writer)
{
    buf_deinit(&writer->calls);
    command_arguments_deinit(&writer->arguments);
}

static uint64_t hash_of(const struct command_context *run)
{
    uint64_t hash = 0;
    for (uint32_t i = 0; i < run->arguments_count; i++) {
        hash = hash_bytes(hash, run->arguments[i]);
    }
    return hash | 1;
}

static struct slice front(struct slice text, size_t bytes_max)
{
    return slice_of(text.bytes, (size_t)min_u64(text.size, bytes_max));
}

/* ---- Writing ---- */

bool trace_wants_arguments(const struct executor *executor)
{
    int64_t slow_us = replica_options(executor->replica)->slowlog_threshold_us;
    return !list_is_empty(&executor->monitors) ||
           (audit_events(executor) & (AUDIT_WRITES | AUDIT_ADMIN)) != 0 ||
           (slow_us >= 0 && slow_us < SLOW_US);
}

void trace_begin(struct executor *executor, struct buf *out, bool wants_arguments)
{
    struct trace_writer *writer = executor->trace;
    writer->out = out;
    writer->wants_arguments = wants_arguments;
    writer->is_for_this_node = out != NULL && calls_applied_node(executor->replica) ==
                                                  calls_origin(executor->replica).node;
    writer->is_spare = out != NULL && calls_answer_is_spare(executor->replica);
}

static void put_denial(struct buf *out, const struct acl_denial *denial)
{
    bool is_denied = denial->reason != ACL_ALLOWED;
    bytes_put_varint(out, denial->reason);
    bytes_put_slice(out, front(denial->object, is_denied ? OBJECT_BYTES_MAX : 0));
}

/* Shortens the arguments as the slow log does. */
static void put_shortened(struct buf *out, const struct command_context *call)
{
    struct buf texts[SHORT_ARGUMENTS_MAX] = {{0}};
    struct slice words[SHORT_ARGUMENTS_MAX] = {{0}};
    uint32_t count = (uint32_t)min_u64(call->arguments_count, SHORT_ARGUMENTS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        size_t size = call->arguments[i].size;
        if (i + 1 == count && count < call->arguments_count) {
            buf_append_format(&texts[i], "... (%u more arguments)", call->arguments_count - i);
        } else {
            buf_append_slice(&texts[i], front(call->arguments[i], SHORT_BYTES));
            if (size > SHORT_BYTES) {
                buf_append_format(&texts[i], "... (%zu more bytes)", size - SHORT_BYTES);
            }
        }
        words[i] = buf_slice(&texts[i]);
    }
    batch_put_command(out, call->database, words, count);
    for (uint32_t i = 0; i < count; i++) {
        buf_deinit(&texts[i]);
    }
}

static size_t size_of_arguments(const struct command_context *call)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < call->arguments_count; i++) {
        bytes += sizeof(uint32_t) + call->arguments[i].size;
    }
    return bytes;
}

bool trace_is_written(const struct executor *executor)
{
    return executor->trace->out != NULL;
}

bool trace_is_untimed(const struct executor *executor)
{
    const struct trace_writer *writer = executor->trace;
    return writer->is_spare && !writer->is_for_this_node && !writer->wants_arguments;
}

void trace_add_arguments(struct executor *executor)
{
    executor->trace->wants_arguments = true;
}

bool trace_call(struct executor *executor, const struct command_context *call, bool has_run,
                uint64_t took_us)
{
    struct trace_writer *writer = executor->trace;
    if (writer->out == NULL) {
        return false;
    }
    size_t used = buf_size(writer->out) + buf_size(&writer->calls);
    bool is_wanted =
        writer->wants_arguments || call->denial.reason != ACL_ALLOWED || took_us >= SLOW_US;
    bool has_arguments = is_wanted && call->command != NULL && used < ARGUMENTS_BYTES_MAX;
    bool is_whole = has_arguments && used + size_of_arguments(call) <= ARGUMENTS_BYTES_MAX;
    writer->lacks_keys |= !is_whole && has_run && call->command != NULL &&
                          (call->command->flags & COMMAND_FLAG_READONLY) != 0;
    if ((writer->is_for_this_node || writer->is_spare) && !is_wanted && has_run) {
        writer->has_left_out = true;
        return !writer->is_for_this_node;
    }
    if (used >= CALLS_BYTES_MAX) {
        writer->omitted++;
        return true;
    }
    struct buf *out = &writer->calls;
    struct slice reply = buf_slice(call->reply->out);
    bytes_put_varint(out,
                     (has_run ? TRACED_HAS_RUN : 0) | (has_arguments ? TRACED_HAS_ARGUMENTS : 0));
    bytes_put_varint(out, took_us);
    bytes_put_slice(out, front(reply, reply_is_error(reply, "") ? ERROR_BYTES_MAX : 0));
    put_denial(out, &call->denial);
    if (is_whole) {
        batch_put_command(out, call->database, call->arguments, call->arguments_count);
    } else if (has_arguments) {
        put_shortened(out, call);
    } else if (call->command == NULL) {
        batch_put_command(out, call->database, &SLICE_LITERAL(""), 1);
    } else {
        batch_put_command(out, call->database, call->arguments,
                          call->command->container == NULL ? 1 : 2);
    }
    return true;
}

void trace_end(struct executor *executor, const struct command_context *run)
{
    struct trace_writer *writer = executor->trace;
    struct buf *out = writer->out;
    if (out == NULL && run->denial.reason != ACL_ALLOWED) {
        out = calls_trace(executor->replica, &(bool){false});
    }
    const bool is_needless = writer->has_left_out && buf_size(&writer->calls) == 0 &&
                             !run->repeats_error && run->denial.reason == ACL_ALLOWED;
    if (out != NULL && !is_needless && buf_size(out) < RECORDS_BYTES_MAX) {
        struct buf *head = &executor->scratch;
        buf_clear(head);
        bytes_put_varint(head, (run->repeats_error ? RECORD_REPEATS_ERROR : 0) |
                                   (writer->lacks_keys ? RECORD_LACKS_KEYS : 0));
        put_denial(head, &run->denial);
        bytes_put_varint(head, writer->omitted);
        bytes_put_u64(out, hash_of(run));
        bytes_put_varint(out, buf_size(head) + buf_size(&writer->calls));
        buf_append_slice(out, buf_slice(head));
        buf_append_slice(out, buf_slice(&writer->calls));
    }
    if (writer->out != NULL) {
        buf_clear_and_shrink(&writer->calls, KEEP_BYTES);
        *writer = (struct trace_writer){.calls = writer->calls, .arguments = writer->arguments};
    }
}

void trace_miss(struct buf *out, uint32_t database, struct slice key)
{
    if (out != NULL && buf_size(out) + key.size < ARGUMENTS_BYTES_MAX) {
        bytes_put_u64(out, MISS_HASH);
        bytes_put_varint(out, 1 + key.size);
        bytes_put_u8(out, (uint8_t)database);
        buf_append_slice(out, key);
    }
}

/* ---- Reading ---- */

void trace_keep(struct slice trace, struct buf *records, struct command_events *misses)
{
    for (struct bytes_reader reader = bytes_reader_of(trace); bytes_left(&reader) > 0;) {
        uint64_t hash = bytes_get_u64(&reader);
        struct slice record = bytes_get_slice(&reader);
        if (reader.bad) {
            return;
        }
        if (hash != MISS_HASH) {
            bytes_put_u64(records, hash);
            bytes_put_slice(records, record);
        } else if (record.size > 0) {
            command_events_put(misses, NOTIFY_KEY_MISS, record.bytes[0], SLICE_LITERAL("keymiss"),
                               slice_of(record.bytes + 1, record.size - 1));
        }
    }
}

static struct acl_denial get_denial(struct bytes_reader *reader)
{
    uint64_t reason = bytes_get_varint(reader);
    reader->bad |= reason > ACL_NO_SORT_OPTION;
    struct slice object = bytes_get_slice(reader);
    return (struct acl_denial){reader->bad ? ACL_ALLOWED : (enum acl_reason)reason, object};
}

bool trace_take(struct buf *records, struct command_context *run, struct trace *out)
{
    uint64_t hash = buf_size(records) == 0 ? 0 : hash_of(run);
    struct bytes_reader reader = bytes_reader_of(buf_slice(records));
    while (bytes_left(&reader) > 0) {
        size_t at = buf_size(records) - bytes_left(&reader);
        uint64_t found = bytes_get_u64(&reader);
        struct bytes_reader record = bytes_reader_of(bytes_get_slice(&reader));
        if (reader.bad) {
            return false;
        }
        if (found == hash) {
            bytes_set_u64(records->bytes + records->head + at, 0);
            uint64_t bits = bytes_get_varint(&record);
            run->repeats_error = (bits & RECORD_REPEATS_ERROR) != 0;
            run->denial = get_denial(&record);
            out->omitted = bytes_get_varint(&record);
            out->lacks_keys = (bits & RECORD_LACKS_KEYS) != 0;
            out->calls = record;
            return !record.bad;
        }
        if (found == 0 &&
            at == 0) { /* so that a long transaction is not searched again and again */
            buf_consume(records, buf_size(records) - bytes_left(&reader));
        }
    }
    return false;
}

bool trace_begins_with_arguments(const struct trace *trace)
{
    struct bytes_reader reader = trace->calls;
    return bytes_left(&reader) > 0 && (bytes_get_varint(&reader) & TRACED_HAS_ARGUMENTS) != 0;
}

bool trace_next(struct executor *executor, struct trace *trace, struct traced_call *out)
{
    struct bytes_reader *reader = &trace->calls;
    struct command_arguments *arguments = &executor->trace->arguments;
    if (bytes_left(reader) == 0) {
        return false;
    }
    uint64_t bits = bytes_get_varint(reader);
    *out = (struct traced_call){.has_run = (bits & TRACED_HAS_RUN) != 0,
                                .has_arguments = (bits & TRACED_HAS_ARGUMENTS) != 0};
    out->took_us = bytes_get_varint(reader);
    out->error = bytes_get_slice(reader);
    out->denial = get_denial(reader);
    if (reader->bad || batch_get_command(reader, arguments) != RESULT_OK) {
        return false;
    }
    out->command = command_lookup_words(arguments->slices, arguments->count);
    out->database = arguments->database;
    out->arguments = arguments->slices;
    out->arguments_count = arguments->count;
    return true;
}
