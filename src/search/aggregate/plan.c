/* plan.c -- see plan.h. */
#include "search/aggregate/plan.h"

#include "base/mem.h"
#include "base/min_max.h"

enum { DEFAULT_SORTED_ROWS = 10 };

_Static_assert(AGGREGATE_GROUPINGS_MAX + 1 < (int)DATUM_DEPTH_MAX, "each GROUPBY nests once");

struct builder {
    struct plan *plan;
    struct plan_input input;
    struct search_work *work;
    struct search_error *error;
    uint32_t sources_capacity;
    uint32_t properties_capacity;
    uint32_t groupings;
    /* Of the rows since the last GROUPBY. */
    uint32_t width;
    uint32_t first_step;
    struct plan_step *arrange; /* the last step of SORTBY or LIMIT, or NULL */
};

static void *take(struct builder *builder, size_t count, size_t size)
{
    return datum_store_take(&builder->plan->store, count * size, builder->work);
}

static bool has_sigil(struct slice name)
{
    return name.size > 0 && name.bytes[0] == '@';
}

static struct slice without_sigil(struct slice name)
{
    return has_sigil(name) ? slice_of(name.bytes + 1, name.size - 1) : name;
}

static bool is_direction(struct slice word)
{
    return slice_is_word(word, "asc") || slice_is_word(word, "desc");
}

static bool is_property(const struct builder *builder, struct slice word)
{
    return has_sigil(word) || (builder->input.request->takes_bare_names && !is_direction(word));
}

/* ---- Properties ---- */

static bool add_column(struct builder *builder, enum source_kind kind, struct slice name,
                       uint32_t *out)
{
    struct plan *plan = builder->plan;
    *out = builder->width++;
    if (builder->groupings == 0) {
        plan->sources = mem_grow(plan->sources, plan->sources_count, &builder->sources_capacity,
                                 sizeof(*plan->sources));
        plan->sources[plan->sources_count++] = (struct plan_source){.kind = kind, .name = name};
    }
    return builder->width - builder->input.selects <= PLAN_COLUMNS_MAX ||
           search_fail(builder->error, "ERR a row of an aggregation may have at most %d values",
                       PLAN_COLUMNS_MAX);
}

static struct plan_property *find_property(const struct builder *builder, struct slice name)
{
    const struct plan *plan = builder->plan;
    for (uint32_t i = 0; i < plan->properties_count; i++) {
        search_charge(builder->work, 1 + name.size / 32);
        if (slice_equals(plan->properties[i].name, name)) {
            return &plan->properties[i];
        }
    }
    return NULL;
}

/* A property that is defined again keeps its position in the reply. */
static struct plan_property *define(struct builder *builder, struct slice name, uint32_t column)
{
    struct plan *plan = builder->plan;
    struct plan_property *property = find_property(builder, name);
    if (property == NULL) {
        plan->properties = mem_grow(plan->properties, plan->properties_count,
                                    &builder->properties_capacity, sizeof(*property));
        property = &plan->properties[plan->properties_count++];
    }
    *property = (struct plan_property){name, column, column, false};
    return property;
}

static struct plan_property *define_source(struct builder *builder, enum source_kind kind,
                                           struct slice path, struct slice name)
{
    uint32_t column;
    kind = slice_equals(path, SLICE_LITERAL("__key")) ? SOURCE_KEY : kind;
    if (!add_column(builder, kind, path, &column)) {
        return NULL;
    }
    struct plan_property *property = define(builder, name, column);
    const bool has_text = kind == SOURCE_VALUE && builder->input.schema->is_json;
    return !has_text || add_column(builder, SOURCE_JSON_TEXT, path, &property->replied_column)
               ? property
               : NULL;
}

/* RediSearch takes a SORTABLE field of a hash from its index unless it is loaded, so it is folded.
 */
static struct plan_property *load_implicitly(struct builder *builder, struct slice name)
{
    const struct schema *schema = builder->input.schema;
    const struct schema_field *field = schema_find_field(schema, name);
    const bool loads_all = builder->plan->all_fields != 0;
    search_charge(builder->work, schema->fields_count);
    if (builder->groupings > 0 ||
        (field == NULL && !loads_all && !slice_equals(name, SLICE_LITERAL("__key")))) {
        search_fail(builder->error, "Property `%.*s` not loaded nor in %s", SEARCH_SHOWN(name),
                    builder->groupings > 0 ? "pipeline" : "schema");
        return NULL;
    }
    const bool is_folded =
        field != NULL && !loads_all && !schema->is_json && field->is_sortable &&
        !field->is_unnormalized &&
        (field->type == FIELD_TEXT || (field->type == FIELD_TAG && !field->is_case_sensitive));
    struct plan_property *property =
        define_source(builder, is_folded ? SOURCE_FOLDED_VALUE : SOURCE_VALUE, name, name);
    if (property != NULL) {
        property->is_implicit = true;
    }
    return property;
}

static bool use_property(struct builder *builder, struct slice name, uint32_t *column)
{
    const struct plan_property *property = find_property(builder, name);
    if (property == NULL && (property = load_implicitly(builder, name)) == NULL) {
        return false;
    }
    *column = property->column;
    if (builder->groupings == 0) {
        builder->plan->sources[*column].is_used = true;
    }
    return search_spend(builder->work, 10);
}

static bool load(struct builder *builder, struct slice path, struct slice name)
{
    const struct plan_property *known = find_property(builder, path);
    const struct plan_source source =
        known == NULL ? (struct plan_source){0} : builder->plan->sources[known->column];
    if (source.kind == SOURCE_SCORE || source.kind == SOURCE_DISTANCE) {
        known = define_source(builder, source.kind, path, name);
        builder->plan->sources[builder->plan->sources_count - 1].distance = source.distance;
        return known != NULL;
    }
    known = find_property(builder, name);
    return (known != NULL && !known->is_implicit) ||
           define_source(builder, SOURCE_VALUE, path, name) != NULL;
}

static bool add_load(struct builder *builder, const struct clause *clause)
{
    if (builder->groupings > 0) {
        return search_fail(builder->error, "LOAD cannot be applied after projectors or reducers; "
                                           "put it before GROUPBY");
    }
    if (clause->kind == CLAUSE_LOAD_ALL) {
        return builder->plan->all_fields != 0 ||
               add_column(builder, SOURCE_ALL_FIELDS, SLICE_LITERAL(""),
                          &builder->plan->all_fields);
    }
    struct search_arguments arguments = {clause->words, builder->error, "LOAD"};
    bool is_good = true;
    for (struct slice path; is_good && arguments_remain(&arguments);) {
        is_good = arguments_take_text(&arguments, &path);
        struct slice name = without_sigil(path);
        is_good =
            is_good &&
            (!arguments_take_keyword(&arguments, "AS") || arguments_take_text(&arguments, &name)) &&
            load(builder, without_sigil(path), name) && search_spend(builder->work, 10);
    }
    return is_good;
}

/* ---- Steps ---- */

static struct plan_step *add_step(struct builder *builder, enum step_kind kind)
{
    static const struct row_key by_position = {0, false};
    struct plan_step *step = &builder->plan->steps[builder->plan->steps_count++];
    *step = (struct plan_step){.kind = kind, .order = {&by_position, 1}, .limit = PLAN_NO_LIMIT};
    return step;
}

static bool add_expression(struct builder *builder, const struct clause *clause)
{
    enum { STEPS_PER_BYTE = 16, BYTES_PER_BYTE = 96 };
    const uint64_t size = min_u64(clause->text.size, EXPRESSION_TEXT_BYTES_MAX);
    if (!search_spend(builder->work, size * STEPS_PER_BYTE) ||
        !search_reserve(builder->work, size * BYTES_PER_BYTE)) {
        return false;
    }
    struct plan_step *step =
        add_step(builder, clause->kind == CLAUSE_APPLY ? STEP_APPLY : STEP_FILTER);
    step->expression = expression_parse(clause->text, builder->error);
    if (step->expression == NULL) {
        return false;
    }
    expression_take_empty_as_zero(step->expression);
    const struct text_list names = expression_properties(step->expression);
    uint32_t *inputs = take(builder, names.count, sizeof(*inputs));
    bool is_good = inputs != NULL;
    for (uint32_t i = 0; is_good && i < names.count; i++) {
        is_good = use_property(builder, names.items[i], &inputs[i]);
    }
    step->inputs = inputs;
    if (is_good && step->kind == STEP_APPLY) {
        is_good = add_column(builder, SOURCE_NONE, SLICE_LITERAL(""), &step->output);
        (void)define(builder, clause->has_alias ? clause->alias : clause->text, step->output);
    }
    return is_good;
}

/* As in RediSearch, LIMIT belongs to the SORTBY since the last GROUPBY, and the last LIMIT wins. */
static void add_limit(struct builder *builder, const struct clause *clause)
{
    if (builder->arrange == NULL) {
        builder->arrange = add_step(builder, STEP_ARRANGE);
    }
    builder->arrange->offset = (uint64_t)clause->offset;
    builder->arrange->limit = (uint64_t)clause->limit;
}

static bool add_sort(struct builder *builder, const struct clause *clause)
{
    struct row_key *keys = take(builder, (size_t)clause->words.count + 1, sizeof(*keys));
    uint32_t count = 0;
    for (uint32_t i = 0; keys != NULL && i < clause->words.count; i++) {
        const struct slice word = clause->words.items[i];
        if (is_property(builder, word)) {
            keys[count].is_descending = false;
            if (!use_property(builder, without_sigil(word), &keys[count++].column)) {
                return false;
            }
        } else if (i > 0 && is_property(builder, clause->words.items[i - 1]) &&
                   is_direction(word)) {
            keys[count - 1].is_descending = slice_is_word(word, "desc");
        } else {
            return search_fail(builder->error,
                               "MISSING ASC or DESC after sort field (%.*s); a property of SORTBY "
                               "begins with @",
                               SEARCH_SHOWN(word));
        }
    }
    if (keys == NULL) {
        return false;
    }
    keys[count++] = (struct row_key){0, false};
    struct plan_step *step = add_step(builder, STEP_ARRANGE);
    struct plan_step *limit = builder->arrange;
    if (limit != NULL && limit->order.count == 1) {
        const struct plan_step moved = *limit;
        memmove(limit, limit + 1, (size_t)(step - limit) * sizeof(*step));
        builder->plan->steps_count--;
        *--step = moved;
    }
    step->order = (struct row_order){keys, count};
    step->limit = clause->limit != 0 ? (uint64_t)clause->limit : step->limit;
    builder->arrange = step;
    return true;
}

/* ---- Groups ---- */

static const struct reducer_name {
    const char *name;
    uint32_t arguments_min;
    uint32_t arguments_max;
} reducer_names[] = {
    [REDUCER_COUNT] = {"COUNT", 0, 0},
    [REDUCER_SUM] = {"SUM", 1, 1},
    [REDUCER_AVG] = {"AVG", 1, 1},
    [REDUCER_STDDEV] = {"STDDEV", 1, 1},
    [REDUCER_MIN] = {"MIN", 1, 1},
    [REDUCER_MAX] = {"MAX", 1, 1},
    [REDUCER_QUANTILE] = {"QUANTILE", 2, 3},
    [REDUCER_COUNT_DISTINCT] = {"COUNT_DISTINCT", 1, 1},
    [REDUCER_COUNT_DISTINCTISH] = {"COUNT_DISTINCTISH", 1, 1},
    [REDUCER_TOLIST] = {"TOLIST", 1, 1},
    [REDUCER_FIRST_VALUE] = {"FIRST_VALUE", 1, 4},
    [REDUCER_RANDOM_SAMPLE] = {"RANDOM_SAMPLE", 2, 2},
};

static bool take_column(struct builder *builder, struct search_arguments *arguments, uint32_t *out)
{
    struct slice name;
    return arguments_take_text(arguments, &name) && use_property(builder, without_sigil(name), out);
}

static bool take_reducer_options(struct builder *builder, struct search_arguments *arguments,
                                 struct reducer *reducer)
{
    int64_t number = 0;
    if (reducer->kind == REDUCER_QUANTILE) {
        /* The result is exact, which satisfies any resolution. */
        return arguments_take_double(arguments, &reducer->quantile) &&
               ((reducer->quantile >= 0 && reducer->quantile <= 1) ||
                search_fail(builder->error, "Percentage must be between 0.0 and 1.0")) &&
               (!arguments_remain(arguments) ||
                arguments_take_integer(arguments, 1, INT32_MAX, &number));
    }
    if (reducer->kind == REDUCER_RANDOM_SAMPLE) {
        const bool is_good = arguments_take_integer(arguments, 0, PLAN_SAMPLE_MAX, &number);
        reducer->sample_size = (uint32_t)number;
        return is_good;
    }
    if (arguments_take_keyword(arguments, "BY")) {
        if (!take_column(builder, arguments, &reducer->by.column)) {
            return false;
        }
        reducer->by.is_descending =
            !arguments_take_keyword(arguments, "ASC") && arguments_take_keyword(arguments, "DESC");
    }
    return true;
}

static bool parse_reducer(struct builder *builder, const struct clause *clause, struct reducer *out)
{
    for (uint32_t kind = 0; kind < sizeof(reducer_names) / sizeof(reducer_names[0]); kind++) {
        const struct reducer_name *known = &reducer_names[kind];
        if (!slice_is_same_word(clause->text, slice_of_string(known->name))) {
            continue;
        }
        *out = (struct reducer){.kind = kind,
                                .has_no_empty_sum = builder->input.query->follows_redis_8};
        if (clause->words.count < known->arguments_min ||
            clause->words.count > known->arguments_max) {
            return search_fail(builder->error, "Bad arguments for %s: it has too %s", known->name,
                               clause->words.count < known->arguments_min ? "few" : "many");
        }
        struct search_arguments arguments = {clause->words, builder->error, known->name};
        return (kind == REDUCER_COUNT || take_column(builder, &arguments, &out->column)) &&
               take_reducer_options(builder, &arguments, out) &&
               (!arguments_remain(&arguments) || arguments_refuse_next(&arguments));
    }
    if (slice_is_word(clause->text, "collect")) {
        return search_refuse_with(builder->error, "COLLECT", "use TOLIST or FIRST_VALUE");
    }
    return search_fail(builder->error, "No such reducer: %.*s", SEARCH_SHOWN(clause->text));
}

static void append_lower_case(uint8_t *bytes, size_t *size, struct slice text,
                              struct search_work *work)
{
    for (size_t i = 0; i < text.size; i++) {
        const uint8_t byte = text.bytes[i];
        bytes[(*size)++] = byte >= 'A' && byte <= 'Z' ? byte | ('a' ^ 'A') : byte;
        search_charge(work, 1);
    }
}

static bool find_alias(struct builder *builder, const struct clause *clause, struct slice *out)
{
    const struct slice prefix = SLICE_LITERAL("__generated_alias");
    *out = clause->alias;
    if (clause->has_alias) {
        return true;
    }
    size_t size = prefix.size + clause->text.size;
    for (uint32_t i = 0; i < clause->words.count; i++) {
        size += 1 + clause->words.items[i].size;
    }
    uint8_t *bytes = take(builder, size, 1);
    if (bytes == NULL) {
        return false;
    }
    size = 0;
    append_lower_case(bytes, &size, prefix, builder->work);
    append_lower_case(bytes, &size, clause->text, builder->work);
    for (uint32_t i = 0; i < clause->words.count; i++) {
        append_lower_case(bytes, &size, slice_of(",", i > 0), builder->work);
        append_lower_case(bytes, &size, without_sigil(clause->words.items[i]), builder->work);
    }
    *out = slice_of(bytes, size);
    return true;
}

static bool define_output(struct builder *builder, struct slice name)
{
    uint32_t column;
    if (find_property(builder, name) != NULL) {
        return search_fail(builder->error, "Property `%.*s` specified more than once",
                           SEARCH_SHOWN(name));
    }
    return add_column(builder, SOURCE_NONE, name, &column) && define(builder, name, column) != NULL;
}

/* The width of rows is known only after their last step. */
static void end_rows(struct builder *builder)
{
    struct plan *plan = builder->plan;
    if (builder->groupings > 0) {
        plan->steps[builder->first_step - 1].output_width = builder->width;
    }
    for (uint32_t i = builder->first_step; i < plan->steps_count; i++) {
        plan->steps[i].width = builder->width;
    }
}

/* The clauses of its reducers follow the first one. */
static bool add_group(struct builder *builder, const struct clause *clause, uint32_t reducers_count)
{
    if (builder->groupings == AGGREGATE_GROUPINGS_MAX) {
        return search_fail(builder->error, "ERR an aggregation may have at most %d GROUPBY steps",
                           AGGREGATE_GROUPINGS_MAX);
    }
    const struct text_list names = clause->words;
    struct row_key *keys = take(builder, names.count, sizeof(*keys));
    struct plan_step *step = add_step(builder, STEP_GROUP);
    step->order = (struct row_order){keys, names.count};
    step->reducers = take(builder, reducers_count, sizeof(*step->reducers));
    step->reducers_count = reducers_count;
    bool is_good = keys != NULL && step->reducers != NULL;
    for (uint32_t i = 0; is_good && i < names.count; i++) {
        const struct slice name = names.items[i];
        keys[i].is_descending = false;
        is_good = is_property(builder, name)
                      ? use_property(builder, without_sigil(name), &keys[i].column)
                      : search_fail(builder->error,
                                    "Bad arguments for GROUPBY: Unknown property `%.*s`. Did you "
                                    "mean `@%.*s`?",
                                    SEARCH_SHOWN(name), SEARCH_SHOWN(name));
    }
    for (uint32_t i = 0; is_good && i < reducers_count; i++) {
        is_good = parse_reducer(builder, &clause[1 + i], &step->reducers[i]);
    }
    end_rows(builder);
    builder->groupings++;
    builder->width = 1;
    builder->first_step = builder->plan->steps_count;
    builder->arrange = NULL;
    builder->plan->properties_count = 0;
    builder->plan->all_fields = 0;
    for (uint32_t i = 0; is_good && i < names.count; i++) {
        is_good = define_output(builder, without_sigil(names.items[i]));
    }
    for (uint32_t i = 0; is_good && i < reducers_count; i++) {
        struct slice alias;
        is_good = find_alias(builder, &clause[1 + i], &alias) && define_output(builder, alias);
    }
    return is_good;
}

/* ---- The whole plan ---- */

static bool add_clause(struct builder *builder, const struct clause *clause,
                       const struct clause *end)
{
    uint32_t count = 0;
    switch (clause->kind) {
    case CLAUSE_LOAD:
    case CLAUSE_LOAD_ALL:
        return add_load(builder, clause);
    case CLAUSE_APPLY:
    case CLAUSE_FILTER:
        return add_expression(builder, clause);
    case CLAUSE_GROUPBY:
        while (clause + 1 + count < end && clause[1 + count].kind == CLAUSE_REDUCE) {
            count++;
        }
        return add_group(builder, clause, count);
    case CLAUSE_SORTBY:
        return add_sort(builder, clause);
    case CLAUSE_LIMIT:
        add_limit(builder, clause);
        break;
    case CLAUSE_REDUCE:
        break;
    }
    return true;
}

/* With KNN, the first step keeps the nearest rows of all shards. */
static bool begin_plan(struct builder *builder)
{
    static const struct row_key by_distance[] = {{1, false}, {0, false}};
    const struct query *query = builder->input.query;
    uint32_t column;
    bool is_good = add_column(builder, SOURCE_KEY, SLICE_LITERAL(""), &column);
    for (uint32_t i = 0; is_good && i < query->distance_names.count; i++) {
        const struct slice name = query->distance_names.items[i];
        is_good = add_column(builder, SOURCE_DISTANCE, name, &column);
        builder->plan->sources[column].distance = i;
        (void)define(builder, name, column);
    }
    if (query->nearest != NULL) {
        struct plan_step *step = add_step(builder, STEP_ARRANGE);
        step->order = (struct row_order){by_distance, 2};
        step->limit = query->nearest->vector.count;
    }
    if (builder->input.selects) {
        is_good = is_good &&
                  add_column(builder, SOURCE_KEY, SLICE_LITERAL(""), &builder->plan->key_column);
    }
    builder->plan->score_column = builder->input.request->has_scores ? builder->width : 0;
    const struct slice score = SLICE_LITERAL("__score");
    return is_good && (!builder->input.request->has_scores ||
                       define_source(builder, SOURCE_SCORE, score, score) != NULL);
}

static void end_plan(struct builder *builder)
{
    struct plan *plan = builder->plan;
    const bool has_nearest = builder->input.query->nearest != NULL;
    if (builder->arrange == NULL && builder->groupings == 0 && !has_nearest) {
        add_step(builder, STEP_ARRANGE)->limit =
            builder->input.limit == 0 ? PLAN_NO_LIMIT : builder->input.limit;
    } else if (builder->arrange != NULL && builder->arrange->limit == PLAN_NO_LIMIT &&
               !builder->input.request->has_cursor) {
        builder->arrange->limit = DEFAULT_SORTED_ROWS;
    }
    end_rows(builder);
    for (uint32_t i = max_u32(builder->first_step, has_nearest); i < plan->steps_count; i++) {
        plan->steps[i].counts_dropped = true;
    }
    for (uint32_t i = 0; i < plan->properties_count && builder->groupings == 0; i++) {
        plan->sources[plan->properties[i].replied_column].is_replied = true;
    }
    plan->sources[plan->all_fields].is_replied = true;
    for (uint32_t i = 0; i < plan->steps_count; i++) {
        plan->steps[i].number = i;
    }
}

bool plan_build(struct plan *plan, struct plan_input input, struct search_work *work,
                struct search_error *error)
{
    struct builder builder = {.plan = plan, .input = input, .work = work, .error = error};
    const struct clause *clauses = input.request->clauses;
    const uint32_t count = input.request->clauses_count;
    plan->steps = take(&builder, count + 1, sizeof(*plan->steps));
    bool is_good = plan->steps != NULL && begin_plan(&builder);
    for (uint32_t i = 0; is_good && i < count; i++) {
        is_good = add_clause(&builder, &clauses[i], clauses + count);
    }
    if (is_good) {
        end_plan(&builder);
    }
    return is_good;
}

void plan_deinit(struct plan *plan)
{
    for (uint32_t i = 0; i < plan->steps_count + plan->dropped_count; i++) {
        expression_destroy(plan->steps[i].expression);
    }
    mem_free(plan->sources);
    mem_free(plan->properties);
    datum_store_deinit(&plan->store, NULL);
}
