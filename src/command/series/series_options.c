/* series_options.c -- see series_options.h. */
#include "command/series/series_options.h"

const struct series series_default = {.policy = DUPLICATE_BLOCK, .chunk_size = 4096};

static bool is_upper_case(struct slice word)
{
    for (size_t i = 0; i < word.size; i++) {
        if (word.bytes[i] >= 'a') {
            return false;
        }
    }
    return true;
}

uint32_t series_find_word(const struct command_context *context, uint32_t first, const char *word)
{
    bool is_among_labels = false;
    for (uint32_t i = first; i < context->arguments_count; i++) {
        const struct slice argument = context->arguments[i];
        if (slice_is_word(argument, word) && (!is_among_labels || is_upper_case(argument))) {
            return i;
        }
        is_among_labels |= slice_equals(argument, SLICE_LITERAL("LABELS"));
    }
    return 0;
}

static bool parse_integer_at(const struct command_context *context, uint32_t at, int64_t *out)
{
    return at < context->arguments_count && number_parse_int64(context->arguments[at], out);
}

bool series_read_policy(struct command_context *context, uint32_t first, const char *word,
                        enum duplicate_policy *out)
{
    const uint32_t at = series_find_word(context, first, word);
    if (at == 0 || !series_require(context, at + 1 < context->arguments_count,
                                   "Couldn't parse DUPLICATE_POLICY")) {
        return at == 0;
    }
    for (*out = DUPLICATE_BLOCK; *out < DUPLICATE_POLICIES; ++*out) {
        if (slice_is_word(context->arguments[at + 1], duplicate_policy_names[*out])) {
            return true;
        }
    }
    return series_require(context, false, "Unknown DUPLICATE_POLICY");
}

/* Filters use parentheses and commas for lists of values. */
static bool is_label_value(struct slice value)
{
    return value.size > 0 && memchr(value.bytes, '(', value.size) == NULL &&
           memchr(value.bytes, ')', value.size) == NULL &&
           memchr(value.bytes, ',', value.size) == NULL;
}

static bool read_labels(struct command_context *context, uint32_t at, struct series *series,
                        struct buf *labels)
{
    for (at++; at + 1 < context->arguments_count && buf_size(labels) <= SERIES_HEAD_BYTES_MAX;
         at += 2) {
        const struct slice *pair = context->arguments + at;
        if (!series_require(context, pair[0].size > 0 && is_label_value(pair[1]),
                            "Couldn't parse LABELS")) {
            return false;
        }
        bytes_put_slices(labels, pair, 2);
    }
    series->labels = buf_slice(labels);
    return true;
}

static bool read_retention(struct command_context *context, uint32_t at, struct series *series)
{
    return series_require(context,
                          parse_integer_at(context, at + 1, &series->retention_ms) &&
                              series->retention_ms >= 0,
                          "Couldn't parse RETENTION");
}

static bool read_chunk_size(struct command_context *context, uint32_t at, struct series *series)
{
    int64_t size = 0;
    const bool is_number = parse_integer_at(context, at + 1, &size);
    series->chunk_size = (uint32_t)size;
    return series_require(context, is_number, "Couldn't parse CHUNK_SIZE") &&
           series_require(context, size >= 48 && size <= 1048576 && size % 8 == 0,
                          "CHUNK_SIZE value must be a multiple of 8 in the range [48 .. 1048576]");
}

static bool read_encoding(struct command_context *context, uint32_t at, struct series *series)
{
    if (!series_require_count(context, at + 1 < context->arguments_count)) {
        return false;
    }
    const struct slice name = context->arguments[at + 1];
    series->is_uncompressed = slice_is_word(name, "uncompressed");
    return series_require(context, series->is_uncompressed || slice_is_word(name, "compressed"),
                          "unknown ENCODING parameter");
}

static bool read_ignore(struct command_context *context, uint32_t at, struct series *series)
{
    return series_require(
               context,
               at + 2 < context->arguments_count &&
                   parse_integer_at(context, at + 1, &series->ignore_ms) &&
                   number_parse_double(context->arguments[at + 2], &series->ignore_value),
               "Couldn't parse IGNORE") &&
           series_require(context, series->ignore_ms >= 0 && series->ignore_value >= 0,
                          "IGNORE arguments cannot be negative");
}

bool series_read_options(struct command_context *context, uint32_t first, struct series *series,
                         struct buf *labels)
{
    static const struct {
        const char *word;
        bool (*read)(struct command_context *context, uint32_t at, struct series *series);
    } options[] = {{"retention", read_retention},
                   {"chunk_size", read_chunk_size},
                   {"encoding", read_encoding},
                   {"ignore", read_ignore}};
    const uint32_t labels_at = series_find_word(context, first, "labels");
    if (labels_at != 0 && !read_labels(context, labels_at, series, labels)) {
        return false;
    }
    series->is_uncompressed |= series_find_word(context, first, "uncompressed") != 0;
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        const uint32_t at = series_find_word(context, first, options[i].word);
        if (at != 0 && !options[i].read(context, at, series)) {
            return false;
        }
    }
    return series_read_policy(context, first, "duplicate_policy", &series->policy);
}
