/* stream_trim.c -- MAXLEN, MINID and what comes with them: see stream_trim.h. */
#include "command/stream/stream_trim.h"

#include "command/later_commands.h"
#include "kv/keyspace/keyspace_limits.h"

enum { REMOVED_NODES_MAX = 100, REMOVED_MAX_UNBOUNDED = 10000, REMOVED_MAX = 1000000 };

/* Without a LIMIT, trimming about removes so many entries at most. */
static uint64_t default_removed_max(const struct command_context *context)
{
    uint64_t entries_max = keyspace_limits(context->keyspace)->stream_entries_max;
    if (entries_max == 0) {
        return REMOVED_MAX_UNBOUNDED;
    }
    return entries_max > REMOVED_MAX / REMOVED_NODES_MAX ? REMOVED_MAX
                                                         : entries_max * REMOVED_NODES_MAX;
}

struct trim_reader {
    struct command_context *context;
    struct trim_options *out;
    uint32_t at; /* argument to be read next */
    bool has_limit;
    bool has_references; /* KEEPREF, DELREF or ACKED */
};

static bool refuse(struct command_context *context, const char *error)
{
    reply_error(context->reply, error);
    return false;
}

/* Reads what is behind MAXLEN or MINID: [=|~] threshold. */
static bool read_threshold(struct trim_reader *reader, bool is_by_id)
{
    struct command_context *context = reader->context;
    struct stream_trim *trim = &reader->out->trim;
    if (reader->out->has_trim) {
        return refuse(context, "ERR syntax error, MAXLEN and MINID options at the same time are "
                               "not compatible");
    }
    reader->out->has_trim = true;
    trim->is_by_id = is_by_id;
    struct slice sign = context->arguments[reader->at];
    bool has_more = reader->at + 1 < context->arguments_count;
    trim->is_about = has_more && slice_equals(sign, SLICE_LITERAL("~"));
    reader->at += trim->is_about || (has_more && slice_equals(sign, SLICE_LITERAL("=")));
    uint32_t argument = reader->at++;
    if (is_by_id) {
        return command_read_stream_id(context, argument, &trim->id_min);
    }
    int64_t length = 0;
    if (!command_read_int64(context, argument, &length)) {
        return false;
    }
    trim->length_max = (uint64_t)length;
    return length >= 0 || refuse(context, "ERR The MAXLEN argument must be >= 0.");
}

static bool read_limit(struct trim_reader *reader)
{
    int64_t limit = 0;
    if (!command_read_int64(reader->context, reader->at++, &limit)) {
        return false;
    }
    reader->has_limit = true;
    reader->out->trim.removed_max = (uint64_t)limit;
    return limit >= 0 || refuse(reader->context, "ERR The LIMIT argument must be >= 0.");
}

/* Takes KEEPREF, DELREF or ACKED, once; false, unmoved, for another word or a second one. */
static bool take_references(struct trim_reader *reader)
{
    const struct command_context *context = reader->context;
    bool is_taken =
        !reader->has_references && command_knows_later(context) &&
        command_take_references(context->arguments[reader->at], &reader->out->trim.references);
    reader->has_references |= is_taken;
    reader->at += is_taken;
    return is_taken;
}

/* Reads what follows IDMP or IDMPAUTO. */
static bool read_producer(struct trim_reader *reader, bool has_name)
{
    struct command_context *context = reader->context;
    struct trim_options *out = reader->out;
    if (out->producer != 0) {
        return refuse(context, "ERR syntax error, IDMP/IDMPAUTO specified multiple times");
    }
    out->producer = reader->at;
    out->has_message_name = has_name;
    reader->at += 1 + has_name;
    if (context->arguments[out->producer].size == 0) {
        reply_error_format(context->reply, "ERR syntax error, %s requires a non-empty producer ID",
                           has_name ? "IDMP" : "IDMPAUTO");
        return false;
    }
    out->is_replayed = reader->at < context->arguments_count &&
                       slice_is_word(context->arguments[reader->at], "replayed");
    reader->at += out->is_replayed;
    return !has_name || context->arguments[out->producer + 1].size > 0 ||
           refuse(context, "ERR syntax error, IDMP requires a non-empty idempotent ID");
}

/* Reads the ID of XADD, which ends its options. */
static bool read_id(struct trim_reader *reader)
{
    struct trim_options *out = reader->out;
    struct slice text = reader->context->arguments[reader->at];
    out->id_argument = reader->at;
    out->is_any_id = slice_equals(text, SLICE_LITERAL("*"));
    if (out->is_any_id || command_parse_stream_id(text, 0, &out->is_any_seq, &out->id)) {
        return true;
    }
    command_refuse_stream_id(reader->context);
    return false;
}

/* What does not go together. */
static bool check(const struct trim_reader *reader)
{
    struct trim_options *out = reader->out;
    if (reader->has_limit && !out->has_trim) {
        return refuse(reader->context, "ERR syntax error, LIMIT cannot be used without specifying "
                                       "a trimming strategy");
    }
    if (reader->has_limit && !out->trim.is_about) {
        return refuse(reader->context,
                      "ERR syntax error, LIMIT cannot be used without the special ~ option");
    }
    if (out->producer != 0 && !out->is_any_id && (!out->is_replayed || out->is_any_seq)) {
        return refuse(reader->context,
                      "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs");
    }
    if (!reader->has_limit && out->trim.is_about) {
        out->trim.removed_max = default_removed_max(reader->context);
    }
    return true;
}

bool command_read_trim_options(struct command_context *context, bool is_add,
                               struct trim_options *out)
{
    *out = (struct trim_options){.id_argument = context->arguments_count};
    out->trim.misses_rewound = keyspace_level(context->keyspace) < LEVEL_REWOUND_ACKED;
    struct trim_reader reader = {.context = context, .out = out, .at = 2};
    const bool may_have_producer = is_add && command_knows_later_streams(context);
    bool is_good = true;
    while (is_good && reader.at < context->arguments_count &&
           !(is_add && out->id_argument == reader.at)) {
        if (take_references(&reader)) {
            continue;
        }
        struct slice word = context->arguments[reader.at];
        bool has_value = reader.at + 1 < context->arguments_count;
        bool is_by_id = slice_is_word(word, "minid");
        reader.at++;
        if (has_value && (is_by_id || slice_is_word(word, "maxlen"))) {
            is_good = read_threshold(&reader, is_by_id);
        } else if (has_value && slice_is_word(word, "limit")) {
            is_good = read_limit(&reader);
        } else if (is_add && slice_is_word(word, "nomkstream")) {
            out->is_no_create = true;
        } else if (has_value && may_have_producer && slice_is_word(word, "idmpauto")) {
            is_good = read_producer(&reader, false);
        } else if (reader.at + 1 < context->arguments_count && may_have_producer &&
                   slice_is_word(word, "idmp")) {
            is_good = read_producer(&reader, true);
        } else if (is_add) {
            reader.at--;
            is_good = read_id(&reader);
        } else {
            command_refuse_syntax(context);
            return false;
        }
    }
    return is_good && check(&reader);
}
