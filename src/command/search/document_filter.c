/* document_filter.c -- see document_filter.h. */
#include "command/search/document_filter.h"

#include "base/level.h"
#include "base/mem.h"
#include "command/search/document_load.h"
#include "command/search/document_path.h"
#include "search/aggregate/expression.h"

enum { KEPT_BYTES_MAX = 1024, VALUES_BYTES_MAX = 64 * 1024 * 1024 };

struct property {
    struct document_loader *loader; /* NULL: the property is the key */
    struct buf text;
};

struct document_filter {
    struct expression *expression;
    struct property *properties;
    struct datum *values;
    uint32_t count;
    struct search_error error;
};

struct document_filter *document_filter_create(const struct schema *schema,
                                               struct search_error *error)
{
    struct expression *expression = expression_parse(schema->filter, error);
    if (expression == NULL) {
        return NULL;
    }
    if (schema->level >= LEVEL_LATER_SEARCH) {
        expression_allow_unknown(expression);
    }
    const struct text_list names = expression_properties(expression);
    struct document_filter *filter = mem_alloc_zeroed(1, sizeof(*filter));
    filter->expression = expression;
    filter->properties = mem_alloc_zeroed(names.count, sizeof(*filter->properties));
    filter->values = mem_alloc_zeroed(names.count, sizeof(*filter->values));
    filter->count = names.count;
    for (uint32_t i = 0; i < names.count; i++) {
        if (slice_equals(names.items[i], SLICE_LITERAL("__key"))) {
            continue;
        }
        filter->properties[i].loader =
            document_loader_create(schema, names.items[i], 1, &filter->error);
        if (filter->properties[i].loader == NULL) {
            (void)search_fail(error, "%s", filter->error.text);
            document_filter_destroy(filter);
            return NULL;
        }
    }
    return filter;
}

void document_filter_destroy(struct document_filter *filter)
{
    if (filter == NULL) {
        return;
    }
    for (uint32_t i = 0; i < filter->count; i++) {
        document_loader_destroy(filter->properties[i].loader);
        buf_deinit(&filter->properties[i].text);
    }
    expression_destroy(filter->expression);
    mem_free(filter->properties);
    mem_free(filter->values);
    mem_free(filter);
}

static struct datum load_property(struct property *property, struct slice key,
                                  const struct value *value, struct search_work *work)
{
    if (property->loader == NULL) {
        return (struct datum){.kind = DATUM_TEXT, .text = key};
    }
    if (!document_load(property->loader, value, LOAD_FIRST_VALUE, &property->text, work)) {
        return (struct datum){.kind = DATUM_MISSING};
    }
    const struct schema_field *field = document_loader_field(property->loader);
    const bool is_numeric = document_loader_had_number(property->loader) ||
                            (field != NULL && field->type == FIELD_NUMERIC);
    double number;
    if (is_numeric && number_parse_double(buf_slice(&property->text), &number)) {
        return (struct datum){.kind = DATUM_NUMBER, .number = number};
    }
    return (struct datum){.kind = DATUM_TEXT, .text = buf_slice(&property->text)};
}

static void stop(struct search_work *work)
{
    work->is_stopped = true;
}

bool document_filter_accepts(struct document_filter *filter, struct slice key,
                             const struct value *value, uint64_t *steps)
{
    struct search_work work = {
        .look_at = DOCUMENT_STEPS_MAX, .look = stop, .bytes_max = VALUES_BYTES_MAX};
    bool is_loaded = true;
    for (uint32_t i = 0; is_loaded && i < filter->count; i++) {
        struct property *property = &filter->properties[i];
        filter->values[i] = load_property(property, key, value, &work);
        is_loaded = search_spend(&work, 1) && search_reserve(&work, buf_size(&property->text));
    }
    struct datum result;
    const bool accepts =
        is_loaded &&
        expression_evaluate(filter->expression, filter->values, &result, &work, &filter->error) &&
        datum_is_true(&result);
    for (uint32_t i = 0; i < filter->count; i++) {
        buf_clear_and_shrink(&filter->properties[i].text, KEPT_BYTES_MAX);
    }
    filter->error.text[0] = '\0';
    *steps += work.steps;
    return accepts;
}
