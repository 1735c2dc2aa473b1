/* script_spans.c -- see script_spans.h. */
#include "client/scripting/script_spans.h"

#include <ctype.h>

#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "client/scripting/trace.h"
#include "command/scripting/function_store.h"
#include "command/scripting/script_store.h"
#include "wire/reply_reader.h"

enum {
    FIRST_CALLS = 16,
    /* A prime, so that the sample does not fall into step with an application's batches. */
    SAMPLE_PERIOD = 61,
    NAME_BYTES = 128,
    TEXT_BYTES = 80,
};

enum script_form { FORM_TEXT, FORM_DIGEST, FORM_FUNCTION };

struct script_name {
    bool is_function;
    size_t size;
    char bytes[NAME_BYTES]; /* in lower case */
};

struct spanning_script {
    struct script_name name;
    char text[TEXT_BYTES];
    size_t text_size;
    uint64_t calls;
    uint64_t examined;
    uint64_t spanning;
    struct key_span span; /* of the last call that spanned slots */
};

/* ---- Choosing the sample ---- */

static enum script_form form_of(enum command_id id)
{
    if (command_has(command_by_id(id), TRAIT_SCRIPT_TEXT)) {
        return FORM_TEXT;
    }
    return command_id_calls_function(id) ? FORM_FUNCTION : FORM_DIGEST;
}

static struct script_counter *find_counter(struct script_spans *spans, enum command_id id,
                                           struct slice code)
{
    uint64_t hash = hash_bytes(form_of(id), code) | 1;
    struct script_counter *set = spans->counters[(hash >> 1) % SCRIPT_SPANS_SETS];
    for (int i = 0; i < SCRIPT_SPANS_WAYS; i++) {
        if (set[i].hash == hash) {
            return &set[i];
        }
    }
    memmove(set + 1, set, (SCRIPT_SPANS_WAYS - 1) * sizeof(*set));
    set[0] = (struct script_counter){.hash = hash};
    return set;
}

static bool is_sampled(uint64_t earlier_calls)
{
    return earlier_calls < FIRST_CALLS || earlier_calls % SAMPLE_PERIOD == 0;
}

void script_spans_begin(struct script_spans *spans, const struct command_context *script)
{
    spans->command_id = script->command->id;
    spans->code = script->arguments[1];
    if (script->client == NULL) {
        spans->watch = SCRIPT_WATCH_TRACE;
        return;
    }
    const struct script_counter *counter = find_counter(spans, spans->command_id, spans->code);
    spans->watch = is_sampled(counter->calls) ? SCRIPT_WATCH_KEYS : SCRIPT_WATCH_NONE;
    if (spans->watch == SCRIPT_WATCH_KEYS) {
        spans->hash = counter->hash;
        spans->span = (struct key_span){0};
        key_span_add(&spans->span, script->command, script->arguments, script->arguments_count);
    }
}

static void choose_trace(struct executor *executor, const struct command_context *call)
{
    struct script_spans *spans = executor->spans;
    struct script_counter *counter = find_counter(spans, spans->command_id, spans->code);
    /* The client's node may run one command several times on copies of its keys. Those runs go by
     * the completed calls, so that the last one is sampled whenever the first one is. */
    bool runs_on_copies = call->keyspace != replica_keyspace(executor->replica);
    if (is_sampled(runs_on_copies ? counter->calls : counter->forwarded_runs++)) {
        trace_add_arguments(executor);
    }
}

void script_spans_note_call(struct executor *executor, const struct command_context *call)
{
    struct script_spans *spans = executor->spans;
    if (spans->watch == SCRIPT_WATCH_KEYS) {
        key_span_add(&spans->span, call->command, call->arguments, call->arguments_count);
    } else if (spans->watch == SCRIPT_WATCH_TRACE) {
        spans->watch = SCRIPT_WATCH_NONE;
        if (trace_is_written(executor) && !trace_is_untimed(executor)) {
            choose_trace(executor, call);
        }
    }
}

/* ---- The list ---- */

static struct script_name name_of(const struct command_context *script)
{
    enum script_form form = form_of(script->command->id);
    struct slice code = script->arguments[1];
    struct script_name name = {.is_function = form == FORM_FUNCTION};
    if (form == FORM_TEXT) {
        name.size = SCRIPT_DIGEST_BYTES;
        script_digest(code, name.bytes);
        return name;
    }
    name.size = (size_t)min_u64(code.size, NAME_BYTES);
    for (size_t i = 0; i < name.size; i++) {
        name.bytes[i] = (char)tolower(code.bytes[i]);
    }
    return name;
}

static struct spanning_script *find_listed(const struct script_spans *spans,
                                           const struct script_name *name)
{
    for (uint32_t i = 0; i < spans->listed_count; i++) {
        const struct script_name *other = &spans->listed[i]->name;
        if (other->is_function == name->is_function &&
            slice_equals(slice_of(other->bytes, other->size), slice_of(name->bytes, name->size))) {
            return spans->listed[i];
        }
    }
    return NULL;
}

/* Drops the oldest of the scripts with the fewest calls. */
static void make_room(struct script_spans *spans)
{
    uint32_t at = 0;
    for (uint32_t i = 1; i < spans->listed_count; i++) {
        at = spans->listed[i]->calls < spans->listed[at]->calls ? i : at;
    }
    for (int set = 0; set < SCRIPT_SPANS_SETS; set++) {
        for (int way = 0; way < SCRIPT_SPANS_WAYS; way++) {
            struct script_counter *counter = &spans->counters[set][way];
            counter->listed = counter->listed == spans->listed[at] ? NULL : counter->listed;
        }
    }
    mem_free(spans->listed[at]);
    for (spans->listed_count--; at < spans->listed_count; at++) {
        spans->listed[at] = spans->listed[at + 1];
    }
}

/* Connects a counter to its script's place in the list. Only a script that spans slots gets a new
 * place. */
static void link_counter(struct script_spans *spans, struct script_counter *counter,
                         const struct command_context *script, bool is_wide)
{
    const struct script_name name = name_of(script);
    struct spanning_script *listed = find_listed(spans, &name);
    if (listed == NULL && is_wide) {
        if (spans->listed_count == SCRIPT_SPANS_LISTED_MAX) {
            make_room(spans);
        }
        listed = mem_alloc_zeroed(1, sizeof(*listed));
        listed->name = name;
        spans->listed[spans->listed_count++] = listed;
    }
    if (listed != NULL) {
        listed->calls += counter->calls;
        listed->examined += counter->examined;
        counter->listed = listed;
    }
}

/* Many scripts begin with an empty line or "--[[", so the first line alone would say nothing. */
static void keep_text(struct spanning_script *listed, struct keyspace *keyspace,
                      const struct command_context *script)
{
    enum script_form form = form_of(script->command->id);
    struct slice code = script->arguments[1];
    struct slice text = code;
    if ((form == FORM_DIGEST && !script_store_find(keyspace, code, &text)) ||
        (form == FORM_FUNCTION && !function_store_find(keyspace, code, &(uint32_t){0}, &text))) {
        return;
    }
    listed->text_size = 0;
    for (size_t i = 0; i < text.size && listed->text_size < TEXT_BYTES; i++) {
        if (!isspace(text.bytes[i])) {
            listed->text[listed->text_size++] = (char)text.bytes[i];
        } else if (i > 0 && !isspace(text.bytes[i - 1])) {
            listed->text[listed->text_size++] = ' ';
        }
    }
}

void script_spans_clear(struct script_spans *spans)
{
    for (uint32_t i = 0; i < spans->listed_count; i++) {
        mem_free(spans->listed[i]);
    }
    memset(spans, 0, sizeof(*spans));
}

/* ---- Counting ---- */

static void count_examined(struct executor *executor, struct script_counter *counter,
                           const struct command_context *script, const struct key_span *span)
{
    if (counter->listed == NULL) {
        link_counter(executor->spans, counter, script, key_span_is_wide(span));
    }
    counter->examined++;
    struct spanning_script *listed = counter->listed;
    if (listed == NULL) {
        return;
    }
    listed->examined++;
    if (key_span_is_wide(span)) {
        listed->spanning++;
        listed->span = *span;
        keep_text(listed, replica_keyspace(executor->replica), script);
    }
}

static void examine_trace(struct executor *executor, struct script_counter *counter,
                          const struct command_context *script, struct trace trace)
{
    struct key_span span = {0};
    bool has_all_keys = trace.omitted == 0;
    key_span_add(&span, script->command, script->arguments, script->arguments_count);
    for (struct traced_call call; trace_next(executor, &trace, &call);) {
        if (call.has_run && call.has_arguments && call.command != NULL) {
            key_span_add(&span, call.command, call.arguments, call.arguments_count);
        }
        has_all_keys &= call.has_arguments || !call.has_run;
    }
    if (has_all_keys || key_span_is_wide(&span)) {
        count_examined(executor, counter, script, &span);
    }
}

void script_spans_count(struct executor *executor, const struct command_context *script,
                        struct slice reply, const struct trace *trace)
{
    if (script->denial.reason != ACL_ALLOWED || reply_is_error(reply, "NOSCRIPT") ||
        reply_is_error(reply, "ERR Function not found")) {
        return;
    }
    struct script_spans *spans = executor->spans;
    struct script_counter *counter = find_counter(spans, script->command->id, script->arguments[1]);
    if (trace != NULL) {
        if (is_sampled(counter->calls) || trace_begins_with_arguments(trace)) {
            examine_trace(executor, counter, script, *trace);
        }
    } else if (spans->watch == SCRIPT_WATCH_KEYS && spans->hash == counter->hash) {
        spans->watch = SCRIPT_WATCH_NONE;
        count_examined(executor, counter, script, &spans->span);
    }
    counter->calls++;
    if (counter->listed != NULL) {
        counter->listed->calls++;
    }
}

/* ---- QUORUM SPANNING-SCRIPTS ---- */

static void reply_listed(struct reply *reply, const struct spanning_script *listed)
{
    reply_map(reply, 8);
    reply_bulk_string(reply, "kind");
    reply_bulk_string(reply, listed->name.is_function ? "function" : "script");
    reply_bulk_string(reply, "name");
    reply_bulk(reply, slice_of(listed->name.bytes, listed->name.size));
    reply_bulk_string(reply, "text");
    reply_bulk(reply, slice_of(listed->text, listed->text_size));
    reply_bulk_string(reply, "calls");
    reply_integer(reply, (int64_t)listed->calls);
    reply_bulk_string(reply, "examined");
    reply_integer(reply, (int64_t)listed->examined);
    reply_bulk_string(reply, "spanning");
    reply_integer(reply, (int64_t)listed->spanning);
    reply_bulk_string(reply, "keys");
    key_span_reply_examples(&listed->span, reply);
    reply_bulk_string(reply, "all-keys-command");
    if (listed->span.all_keys_command == NULL) {
        reply_null(reply);
    } else {
        reply_bulk_string(reply, listed->span.all_keys_command->name);
    }
}

enum execute_result node_quorum_spanning_scripts(struct session *session,
                                                 const struct slice *arguments,
                                                 uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    const struct script_spans *spans = session->executor->spans;
    reply_array(&session->reply, spans->listed_count);
    for (uint32_t i = 0; i < spans->listed_count; i++) {
        reply_listed(&session->reply, spans->listed[i]);
    }
    return EXECUTE_TAKEN;
}
