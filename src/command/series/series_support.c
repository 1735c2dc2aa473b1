/* series_support.c -- see series_support.h. */
#include "command/series/series_support.h"

#include "base/decimal.h"

const char *const duplicate_policy_names[DUPLICATE_POLICIES] = {"",    "block", "last", "first",
                                                                "min", "max",   "sum"};

bool series_require(struct command_context *context, bool condition, const char *text)
{
    if (!condition) {
        reply_error_format(context->reply, "ERR TSDB: %s", text);
    }
    return condition;
}

bool series_require_count(struct command_context *context, bool condition)
{
    if (!condition) {
        command_refuse_count(context->command, context->reply);
    }
    return condition;
}

bool series_open_item(struct keyspace *keyspace, const struct item *item, struct series *out)
{
    return item != NULL && keyspace_item_type(item) == VALUE_TYPE_SERIES &&
           series_open(keyspace_item_container(keyspace, item), out);
}

bool series_of_item(struct command_context *context, const struct item *item, struct series *out)
{
    if (item != NULL && keyspace_item_type(item) != VALUE_TYPE_SERIES) {
        command_refuse_type(context);
        return false;
    }
    if (series_open_item(context->keyspace, item, out)) {
        return true;
    }
    (void)series_require(context, false,
                         item == NULL
                             ? "the key does not exist"
                             : "the value of this key is damaged: delete it, or restore a backup");
    return false;
}

bool series_parse_time(struct slice text, int64_t *out)
{
    return number_parse_int64(text, out) && *out >= 0;
}

bool series_read_times(struct command_context *context, uint32_t at, int64_t *from, int64_t *to)
{
    const struct slice *times = context->arguments + at;
    *from = 0;
    *to = INT64_MAX;
    return series_require(context,
                          slice_is_word(times[0], "-") || series_parse_time(times[0], from),
                          "wrong fromTimestamp") &&
           series_require(context, slice_is_word(times[1], "+") || series_parse_time(times[1], to),
                          "wrong toTimestamp");
}

bool series_prepare_head(struct command_context *context, const struct series *series,
                         struct buf *out)
{
    series_encode_head(series, out);
    return series_require(context, buf_size(out) <= SERIES_HEAD_BYTES_MAX,
                          "the labels and rules of a series may take 28 KB together: use fewer or "
                          "shorter ones");
}

static size_t format_value(double value, enum reply_protocol protocol, char *out)
{
    if (isnan(value) && protocol == REPLY_RESP2) {
        out[0] = out[2] = 'N';
        out[1] = 'a';
        return 3;
    }
    return decimal_format_as_redis(value, out);
}

static char *end_line(char *at)
{
    at[0] = '\r';
    at[1] = '\n';
    return at + 2;
}

/* RESP2 has the values as simple strings, as RedisTimeSeries does. */
void series_reply_sample(struct reply *reply, int64_t time, const double *values, uint32_t count)
{
    char text[(SAMPLE_VALUES_MAX + 2) * (NUMBER_DOUBLE_BYTES + 3)];
    char *at = text;
    *at++ = '*';
    at = end_line(at + number_format_uint64(count + 1, at));
    *at++ = ':';
    at = end_line(at + number_format_int64(time, at));
    for (uint32_t i = 0; i < count; i++) {
        *at++ = reply->protocol == REPLY_RESP2 ? '+' : ',';
        at = end_line(at + format_value(values[i], reply->protocol, at));
    }
    reply_encoded(reply, slice_of(text, (size_t)(at - text)));
}

void series_reply_newest(struct reply *reply, const struct series *series,
                         const struct series_edit *latest)
{
    if (latest->has_value) {
        series_reply_sample(reply, latest->from, &latest->value, 1);
    } else if (series->newest.count > 0) {
        series_reply_sample(reply, series->newest.last.time, &series->newest.last.value, 1);
    } else {
        reply_array(reply, 0);
    }
}

void series_reply_labels(struct reply *reply, struct slice labels)
{
    const bool is_map = reply->protocol == REPLY_RESP3;
    const size_t begin = reply_deferred_begin(reply);
    struct bytes_reader reader = bytes_reader_of(labels);
    uint64_t count = 0;
    for (struct label label; series_next_label(&reader, &label); count++) {
        if (!is_map) {
            reply_array(reply, 2);
        }
        reply_bulk(reply, label.name);
        reply_bulk(reply, label.value);
    }
    (is_map ? reply_deferred_map : reply_deferred_array)(reply, begin, count);
}
