/* label_filter.c -- see label_filter.h. */
#include "command/series/label_filter.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/sort.h"
#include "command/meter.h"

/* It passes if the series has the label with one of the values, or else if it is negated. */
struct label_test {
    struct slice name;
    size_t first_value;
    size_t values_count;
    bool takes_any_value;
    bool is_negated;
};

enum { VALUE_STEPS = 40, LABEL_BYTES_A_STEP = 8 };

static int compare_slices(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

static struct slice *values_of(const struct label_filter *filter, const struct label_test *test)
{
    return (struct slice *)(void *)filter->values.bytes + test->first_value;
}

static bool require_syntax(struct command_context *context, bool condition)
{
    return series_require(context, condition, "failed parsing labels");
}

/* Reads "(a,b)". */
static bool read_list(struct command_context *context, struct slice text, struct buf *values)
{
    const bool is_closed = slice_ends_with(text, ")") && !slice_ends_with(text, ",)");
    if (!require_syntax(context, is_closed)) {
        return false;
    }
    for (struct slice list = slice_of(text.bytes + 1, text.size - 2); list.size > 0;) {
        const struct slice value = slice_take_item(&list);
        if (!require_syntax(context, value.size > 0) || !command_spend(context, VALUE_STEPS) ||
            !command_may_allocate(context, buf_size(values))) {
            return false;
        }
        buf_append(values, &value, sizeof(value));
    }
    return true;
}

static bool read_test(struct command_context *context, struct slice text,
                      struct label_filter *filter, struct label_test *out)
{
    const uint8_t *sign = text.size == 0 ? NULL : memchr(text.bytes, '=', text.size);
    const size_t at = sign == NULL ? 0 : (size_t)(sign - text.bytes);
    const bool is_unequal = at > 0 && text.bytes[at - 1] == '!';
    if (!require_syntax(context, at > (size_t)is_unequal)) {
        return false;
    }
    const struct slice value = slice_of(text.bytes + at + 1, text.size - at - 1);
    *out = (struct label_test){.name = slice_of(text.bytes, at - is_unequal),
                               .first_value = buf_size(&filter->values) / sizeof(value),
                               .takes_any_value = value.size == 0,
                               .is_negated = is_unequal != (value.size == 0)};
    if (value.size == 0 || value.bytes[0] != '(') {
        buf_append(&filter->values, &value, sizeof(value));
    } else if (!read_list(context, value, &filter->values)) {
        return false;
    }
    out->values_count = buf_size(&filter->values) / sizeof(value) - out->first_value;
    if (out->values_count > 1) {
        sort_stable(values_of(filter, out), out->values_count, sizeof(value), compare_slices);
    }
    return command_spend(context, meter_lookup_steps(text));
}

bool label_filter_read(struct command_context *context, uint32_t at, uint32_t end,
                       struct label_filter *out)
{
    bool has_matcher = false;
    out->tests = mem_alloc((end - at + 1) * sizeof(*out->tests));
    for (; at < end; at++) {
        struct label_test *test = &out->tests[out->count++];
        if (!read_test(context, context->arguments[at], out, test)) {
            return false;
        }
        has_matcher |= !test->is_negated && !test->takes_any_value;
    }
    return series_require(context, has_matcher, "please provide at least one matcher");
}

void label_filter_deinit(struct label_filter *filter)
{
    mem_free(filter->tests);
    buf_deinit(&filter->values);
}

static bool has_label(const struct label_filter *filter, const struct label_test *test,
                      struct slice labels)
{
    struct bytes_reader reader = bytes_reader_of(labels);
    for (struct label label; series_next_label(&reader, &label);) {
        if (slice_equals(label.name, test->name) &&
            (test->takes_any_value ||
             (test->values_count > 0 &&
              bsearch(&label.value, values_of(filter, test), test->values_count,
                      sizeof(label.value), compare_slices) != NULL))) {
            return true;
        }
    }
    return false;
}

bool label_filter_matches(const struct command_context *context, const struct label_filter *filter,
                          struct slice labels)
{
    for (uint32_t i = 0; i < filter->count; i++) {
        if (!command_spend(context, 2 + labels.size / LABEL_BYTES_A_STEP) ||
            has_label(filter, &filter->tests[i], labels) == filter->tests[i].is_negated) {
            return false;
        }
    }
    return true;
}

/* ---- Replies ---- */

uint64_t label_view_steps(const struct label_view *view, struct slice labels)
{
    uint64_t steps = view->shows_all ? labels.size : view->selected.size;
    for (struct bytes_reader names = bytes_reader_of(view->selected);
         bytes_get_slice(&names), !names.bad;) {
        steps += labels.size / LABEL_BYTES_A_STEP;
    }
    return steps;
}

/* As in Redis, a selected name matches in any case. */
static void reply_selected(struct reply *reply, struct slice name, struct slice labels)
{
    struct bytes_reader reader = bytes_reader_of(labels);
    for (struct label label; series_next_label(&reader, &label);) {
        if (slice_is_same_word(label.name, name)) {
            reply_bulk(reply, label.name);
            reply_bulk(reply, label.value);
            return;
        }
    }
    reply_bulk(reply, name);
    reply_null(reply);
}

void label_view_reply(struct reply *reply, const struct label_view *view, struct slice labels)
{
    if (view->shows_all) {
        series_reply_labels(reply, labels);
        return;
    }
    const bool is_map = reply->protocol == REPLY_RESP3;
    const size_t begin = reply_deferred_begin(reply);
    uint64_t count = 0;
    for (struct bytes_reader names = bytes_reader_of(view->selected); bytes_left(&names) > 0;
         count++) {
        if (!is_map) {
            reply_array(reply, 2);
        }
        reply_selected(reply, bytes_get_slice(&names), labels);
    }
    (is_map ? reply_deferred_map : reply_deferred_array)(reply, begin, count);
}
