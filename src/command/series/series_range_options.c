/* series_range_options.c -- reads the options of series_range.h. */
#include "base/sort.h"
#include "command/series/series_range.h"

bool series_read_aggregation(struct command_context *context, uint32_t at, struct aggregation *out)
{
    if (!series_require(context,
                        at + 2 < context->arguments_count &&
                            number_parse_int64(context->arguments[at + 2], &out->grid.duration_ms),
                        "Couldn't parse AGGREGATION")) {
        return false;
    }
    const struct slice names = context->arguments[at + 1];
    out->count = 0;
    for (size_t first = 0, end = 0; end <= names.size; end++) {
        if (end < names.size && names.bytes[end] != ',') {
            continue;
        }
        if (!series_require(context, first < end, "Empty aggregation type in list") ||
            !series_require(context, out->count < SAMPLE_VALUES_MAX,
                            "Too many aggregation types")) {
            return false;
        }
        out->list[out->count] = aggregator_of_name(slice_of(names.bytes + first, end - first));
        if (!series_require(context, out->list[out->count++] != AGGREGATOR_NONE,
                            "Unknown aggregation type")) {
            return false;
        }
        first = end + 1;
    }
    return series_require(context, out->grid.duration_ms > 0,
                          "bucketDuration must be greater than zero");
}

struct range_parser {
    struct command_context *context;
    struct series_range *range;
    uint32_t at; /* the last argument that was read */
    uint32_t end;
    /* The positions of the options that depend on AGGREGATION, or 0. */
    uint32_t aggregation_at;
    uint32_t align_at;
    uint32_t empty_at;
    uint32_t timestamp_at;
};

static bool has_arguments(const struct range_parser *parser, uint32_t count)
{
    return parser->at + count < parser->end;
}

static struct slice take_argument(struct range_parser *parser)
{
    return parser->context->arguments[++parser->at];
}

static bool read_count_option(struct range_parser *parser)
{
    int64_t count = 0;
    const bool is_valid =
        series_require(parser->context, has_arguments(parser, 1), "COUNT argument is missing") &&
        series_require(parser->context, number_parse_int64(take_argument(parser), &count),
                       "Couldn't parse COUNT") &&
        series_require(parser->context, count > 0, "Invalid COUNT value");
    parser->range->count_max = (uint64_t)count;
    return is_valid;
}

static bool read_value_filter(struct range_parser *parser)
{
    struct sample_filter *filter = &parser->range->filter;
    filter->has_values = true;
    return series_require(parser->context, has_arguments(parser, 2),
                          "FILTER_BY_VALUE one or more arguments are missing") &&
           series_require(parser->context,
                          number_parse_double(take_argument(parser), &filter->value_min),
                          "Couldn't parse MIN") &&
           series_require(parser->context,
                          number_parse_double(take_argument(parser), &filter->value_max),
                          "Couldn't parse MAX");
}

static int compare_times(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) -
           (*(const int64_t *)a < *(const int64_t *)b);
}

static bool read_time_filter(struct range_parser *parser)
{
    struct sample_filter *filter = &parser->range->filter;
    filter->times_count = 0;
    for (int64_t time; has_arguments(parser, 1) &&
                       series_parse_time(parser->context->arguments[parser->at + 1], &time);
         parser->at++) {
        /* Redis ignores the further times, and so returns too few samples. */
        if (!series_require(parser->context, filter->times_count < SAMPLE_FILTER_TIMES_MAX,
                            "FILTER_BY_TS takes at most 128 timestamps: split the query")) {
            return false;
        }
        filter->times[filter->times_count++] = time;
    }
    sort_stable(filter->times, filter->times_count, sizeof(filter->times[0]), compare_times);
    return series_require(parser->context, filter->times_count > 0,
                          "FILTER_BY_TS one or more arguments are missing");
}

static bool read_range_option(struct range_parser *parser)
{
    const struct slice word = take_argument(parser);
    const uint32_t at = parser->at;
    if (slice_is_word(word, "aggregation")) {
        parser->aggregation_at = at;
        parser->at += 2;
        return series_read_aggregation(parser->context, at, &parser->range->aggregation);
    }
    const bool is_align = slice_is_word(word, "align");
    if (is_align || slice_is_word(word, "buckettimestamp")) {
        *(is_align ? &parser->align_at : &parser->timestamp_at) = at;
        return series_require_count(parser->context, ++parser->at < parser->end);
    }
    parser->empty_at = slice_is_word(word, "empty") ? at : parser->empty_at;
    parser->range->has_latest |= slice_is_word(word, "latest");
    return slice_is_word(word, "count")             ? read_count_option(parser)
           : slice_is_word(word, "filter_by_value") ? read_value_filter(parser)
           : slice_is_word(word, "filter_by_ts")    ? read_time_filter(parser)
                                                    : true;
}

static bool is_either(struct slice text, const char *word, const char *sign)
{
    return slice_is_word(text, word) || slice_is_word(text, sign);
}

static bool read_alignment(const struct range_parser *parser, const struct slice times[2])
{
    struct command_context *context = parser->context;
    struct series_range *range = parser->range;
    const struct slice text = context->arguments[parser->align_at + 1];
    const bool is_start = is_either(text, "start", "-");
    const bool is_end = is_either(text, "end", "+");
    int64_t *alignment = &range->aggregation.grid.alignment;
    *alignment = is_start ? range->from : range->to;
    return series_require(context, is_start || is_end || series_parse_time(text, alignment),
                          "unknown ALIGN parameter") &&
           series_require(context, parser->aggregation_at != 0,
                          "ALIGN parameter can only be used with AGGREGATION") &&
           series_require(context, !is_start || !slice_is_word(times[0], "-"),
                          "start alignment can only be used with explicit start timestamp") &&
           series_require(context, !is_end || !slice_is_word(times[1], "+"),
                          "end alignment can only be used with explicit end timestamp");
}

static bool read_bucket_options(const struct range_parser *parser)
{
    struct command_context *context = parser->context;
    struct series_range *range = parser->range;
    const uint32_t next = parser->aggregation_at + 3;
    range->has_empty = parser->empty_at != 0;
    if (!series_require(
            context, !range->has_empty || parser->empty_at == next || parser->empty_at == next + 2,
            "EMPTY flag should be the 3rd or 5th flag after AGGREGATION flag")) {
        return false;
    }
    if (parser->timestamp_at == 0) {
        return true;
    }
    const struct slice text = context->arguments[parser->timestamp_at + 1];
    const bool is_end = is_either(text, "end", "+");
    const bool is_middle = is_either(text, "mid", "~");
    const int64_t duration_ms = range->aggregation.grid.duration_ms;
    range->time_offset = is_end ? duration_ms : is_middle ? duration_ms / 2 : 0;
    return series_require(
               context, parser->timestamp_at == next || parser->timestamp_at == next + 1,
               "BUCKETTIMESTAMP flag should be the 3rd or 4th flag after AGGREGATION flag") &&
           series_require(context, is_end || is_middle || is_either(text, "start", "-"),
                          "unknown BUCKETTIMESTAMP parameter");
}

bool series_range_read(struct command_context *context, uint32_t at, uint32_t end,
                       struct series_range *out)
{
    struct range_parser parser = {.context = context, .range = out, .at = at + 1, .end = end};
    *out = (struct series_range){.count_max = UINT64_MAX};
    bool is_valid = series_read_times(context, at, &out->from, &out->to);
    while (is_valid && has_arguments(&parser, 1)) {
        is_valid = read_range_option(&parser);
    }
    return is_valid && (parser.aggregation_at == 0 || read_bucket_options(&parser)) &&
           (parser.align_at == 0 || read_alignment(&parser, context->arguments + at));
}
