/* t_json_inspect.c -- the commands that report something about each match of a path: JSON.TYPE,
 * STRLEN, ARRLEN, ARRINDEX, OBJLEN, OBJKEYS, RESP and DEBUG MEMORY.
 *
 * A JSONPath gets an array with null for each match of the wrong kind. A legacy path gets the
 * answer for its first match.
 */
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/json/json_read.h"
#include "command/meter.h"

enum { ELEMENT_BYTES = 16, ELEMENT_STEPS = 6 };

/* RedisJSON's reply when there is nothing to report on. It differs from command to command. */
enum absence {
    ABSENCE_NULL,
    ABSENCE_ZERO,
    ABSENCE_EMPTY,
    ABSENCE_NO_KEY,
    ABSENCE_NO_PATH,
    ABSENCE_NO_PATH_AS_GIVEN,
    ABSENCE_NO_ARRAY,
    ABSENCE_NO_OBJECT,
    ABSENCE_WRONG_KIND,
};

struct inspection {
    bool (*report)(struct json_reply *reply, struct json_node match, const void *argument);
    const void *argument;
    enum json_kind kind; /* that it reports on; JSON_KIND_NULL: all */
    bool returns_values; /* whole */
    enum absence no_key;
    /* With a legacy path. */
    enum absence legacy_no_key;
    enum absence no_match;
    enum absence wrong_kind;
};

static void reply_absence(const struct json_read *read, const struct inspection *inspection,
                          enum absence absence, struct slice path)
{
    const struct command_context *context = read->reply.context;
    switch (absence) {
    case ABSENCE_NULL:
        reply_null(context->reply);
        break;
    case ABSENCE_ZERO:
        reply_integer(context->reply, 0);
        break;
    case ABSENCE_EMPTY:
        reply_array(context->reply, 0);
        break;
    case ABSENCE_NO_KEY:
        reply_error(context->reply, JSON_ERROR_NO_KEY);
        break;
    case ABSENCE_NO_PATH:
    case ABSENCE_NO_PATH_AS_GIVEN:
        json_refuse_path(context, path, absence == ABSENCE_NO_PATH_AS_GIVEN, NULL);
        break;
    case ABSENCE_NO_ARRAY:
        json_refuse_path(context, path, true, "not an array");
        break;
    case ABSENCE_NO_OBJECT:
        json_refuse_path(context, path, false, "not an object");
        break;
    case ABSENCE_WRONG_KIND:
        json_refuse_kind(context, inspection->kind,
                         slice_of_string(json_type_name(json_kind_of(read->first))));
        break;
    }
}

static void report_matches(struct json_read *read, const struct inspection *inspection,
                           struct slice path)
{
    struct command_context *context = read->reply.context;
    const uint32_t kinds = inspection->kind == JSON_KIND_NULL ? JSON_ANY : 1u << inspection->kind;
    if (read->wants_first && (read->count == 0 || !json_is(read->first, kinds))) {
        reply_absence(read, inspection,
                      read->count == 0 ? inspection->no_match : inspection->wrong_kind, path);
        return;
    }
    if (inspection->returns_values && !json_read_expect(read)) {
        return;
    }
    if (!read->wants_first) {
        reply_array(context->reply, read->count);
    }
    for (uint32_t i = 0; i < read->count; i++) {
        const struct json_node match = json_read_match(read, i);
        if (!command_spend(context, ELEMENT_STEPS + json_lookup_steps(match)) ||
            !json_reply_use(&read->reply, ELEMENT_BYTES)) {
            return;
        }
        if (!json_is(match, kinds)) {
            reply_null(context->reply);
        } else if (!inspection->report(&read->reply, match, inspection->argument)) {
            return;
        }
    }
}

/* The optional path follows the key. */
static void inspect(struct command_context *context, const struct inspection *inspection)
{
    const uint32_t key = (uint32_t)context->command->first_key;
    const struct slice path = json_path_argument(context, key + 1);
    const struct container *document;
    if (!json_find_document(context, key, &document)) {
        return;
    }
    struct json_read read;
    json_read_init(&read, context);
    read.wants_first = json_is_legacy(context, path);
    if (context->command->id == COMMAND_JSON_TYPE && context->reply->protocol == REPLY_RESP3) {
        reply_array(context->reply, 1);
    }
    if (document == NULL) {
        reply_absence(&read, inspection,
                      read.wants_first ? inspection->legacy_no_key : inspection->no_key, path);
    } else if (json_read_find(&read, path, document)) {
        report_matches(&read, inspection, path);
    }
    json_read_deinit(&read);
}

static bool report_type(struct json_reply *reply, struct json_node match, const void *argument)
{
    (void)argument;
    reply_bulk_string(reply->context->reply, json_type_name(json_kind_of(match)));
    return true;
}

void handle_json_type(struct command_context *context)
{
    inspect(context, &(struct inspection){.report = report_type});
}

static bool report_count(struct json_reply *reply, struct json_node match, const void *argument)
{
    (void)argument;
    reply_integer(reply->context->reply, json_count(match));
    return true;
}

void handle_json_strlen(struct command_context *context)
{
    inspect(context, &(struct inspection){.report = report_count,
                                          .kind = JSON_KIND_STRING,
                                          .no_key = ABSENCE_NO_KEY,
                                          .no_match = ABSENCE_NO_PATH,
                                          .wrong_kind = ABSENCE_WRONG_KIND});
}

void handle_json_arrlen(struct command_context *context)
{
    inspect(context, &(struct inspection){.report = report_count,
                                          .kind = JSON_KIND_ARRAY,
                                          .no_key = ABSENCE_NO_KEY,
                                          .no_match = ABSENCE_NO_PATH_AS_GIVEN,
                                          .wrong_kind = ABSENCE_NO_ARRAY});
}

void handle_json_objlen(struct command_context *context)
{
    inspect(context, &(struct inspection){.report = report_count,
                                          .kind = JSON_KIND_OBJECT,
                                          .no_key = ABSENCE_NO_OBJECT,
                                          .wrong_kind = ABSENCE_WRONG_KIND});
}

static bool report_names(struct json_reply *reply, struct json_node match, const void *argument)
{
    (void)argument;
    const size_t begin = reply_deferred_begin(reply->context->reply);
    struct json_iterator members = json_iterate(match, 0);
    uint64_t count = 0;
    for (struct json_child member; json_next(&members, &member); count++) {
        if (!json_reply_expect(reply, member.name) ||
            !json_reply_value(reply, member.name, JSON_FORMAT_EXPAND)) {
            return false;
        }
    }
    reply_deferred_array(reply->context->reply, begin, count);
    return true;
}

void handle_json_objkeys(struct command_context *context)
{
    inspect(context, &(struct inspection){.report = report_names,
                                          .kind = JSON_KIND_OBJECT,
                                          .no_key = ABSENCE_NO_KEY,
                                          .wrong_kind = ABSENCE_NO_OBJECT});
}

static bool report_resp(struct json_reply *reply, struct json_node match, const void *argument)
{
    (void)argument;
    return json_reply_value(reply, match, JSON_FORMAT_RESP);
}

void handle_json_resp(struct command_context *context)
{
    inspect(context, &(struct inspection){.report = report_resp,
                                          .returns_values = true,
                                          .no_match = ABSENCE_NO_PATH});
}

static bool report_memory(struct json_reply *reply, struct json_node match, const void *argument)
{
    (void)argument;
    const uint64_t bytes = json_memory(match);
    reply_integer(reply->context->reply, (int64_t)bytes);
    return command_spend(reply->context, bytes / JSON_BYTES_A_STEP);
}

void handle_json_debug_memory(struct command_context *context)
{
    inspect(context, &(struct inspection){.report = report_memory,
                                          .no_key = ABSENCE_EMPTY,
                                          .legacy_no_key = ABSENCE_ZERO,
                                          .no_match = ABSENCE_NO_PATH});
}

struct index_query {
    struct json_values wanted;
    int64_t start;
    int64_t stop; /* exclusive; 0: the end */
};

static bool report_index(struct json_reply *reply, struct json_node match, const void *argument)
{
    /* One comparison cannot pause, so it has a bound of its own. */
    enum { FREE_STEPS = 20 * 1000 * 1000, BYTE_STEPS = 64 };
    const struct index_query *query = argument;
    const struct slice wanted = buf_slice(&query->wanted.packed);
    const uint64_t steps_max = FREE_STEPS + BYTE_STEPS * wanted.size;
    const uint32_t count = json_count(match);
    const int64_t end = query->stop <= 0 ? count + query->stop : query->stop;
    struct json_iterator elements =
        json_iterate(match, count == 0 ? 0 : json_clamp_index(query->start, count));
    int64_t found = -1;
    for (struct json_child element;
         found < 0 && json_next(&elements, &element) && element.position < end;) {
        uint64_t left = steps_max;
        found = json_equals(element.value, json_node_of(wanted), &left) ? element.position : found;
        if (!command_spend(reply->context, ELEMENT_STEPS + steps_max - left)) {
            return false;
        }
        if (left == 0) {
            return json_reply_discard(reply) ||
                   json_refuse(reply->context, "ERR comparing this value would take too long: "
                                               "look for one of its members with a filter");
        }
    }
    reply_integer(reply->context->reply, found);
    return true;
}

void handle_json_arrindex(struct command_context *context)
{
    const uint32_t count = context->arguments_count;
    struct index_query query = {0};
    if (count > 6) {
        command_refuse_count(context->command, context->reply);
    } else if ((count <= 4 || json_read_integer(context, 4, &query.start)) &&
               (count <= 5 || json_read_integer(context, 5, &query.stop)) &&
               json_read_value(context, 3, &query.wanted)) {
        inspect(context, &(struct inspection){.report = report_index,
                                              .argument = &query,
                                              .kind = JSON_KIND_ARRAY,
                                              .no_key = ABSENCE_NO_PATH_AS_GIVEN,
                                              .legacy_no_key = ABSENCE_NO_PATH_AS_GIVEN,
                                              .no_match = ABSENCE_NO_PATH,
                                              .wrong_kind = ABSENCE_WRONG_KIND});
    }
    buf_deinit(&query.wanted.packed);
}
