/* query_explain.c -- see query_explain.h. */
#include "search/query/query_explain.h"

#include <inttypes.h>

#include "search/words/phonetic.h"
#include "search/words/stemmer.h"

enum { LINE_STEPS = 200 };

struct printer {
    const struct schema *schema;
    const struct query *query;
    struct buf *out;
    struct search_work *work;
    uint32_t depth;
    bool is_in_tags;
};

static void put(const struct printer *printer, const char *before, struct slice text,
                const char *after)
{
    buf_append_slice(printer->out, slice_of_string(before));
    buf_append_slice(printer->out, text);
    buf_append_slice(printer->out, slice_of_string(after));
}

static bool is_full(const struct printer *printer)
{
    return buf_size(printer->out) > QUERY_EXPLANATION_BYTES_MAX;
}

static void indent(const struct printer *printer)
{
    search_charge(printer->work, LINE_STEPS);
    buf_append_format(printer->out, "%*s", (int)(2 * printer->depth), "");
}

/* Begins the line of a node. */
static void begin(const struct printer *printer, const struct query_node *node)
{
    indent(printer);
    if (node->fields == TEXT_MASK_ALL || node->kind >= QUERY_TAG || printer->is_in_tags) {
        return;
    }
    const char *separator = "@";
    for (uint32_t i = 0; i < printer->schema->fields_count; i++) {
        const struct schema_field *field = &printer->schema->fields[i];
        if (field->type == FIELD_TEXT && (node->fields >> field->text_id & 1) != 0) {
            put(printer, separator, field->name, "");
            separator = "|";
        }
    }
    search_charge(printer->work, printer->schema->fields_count);
    buf_append_format(printer->out, "%s:", *separator == '@' ? "@NULL" : "");
}

static void put_attributes(const struct printer *printer, const struct query_node *node)
{
    const bool has_slop = node->kind == QUERY_AND && node->slop >= 0;
    const bool has_order = has_slop || (node->kind == QUERY_AND && node->is_in_order);
    if (node->weight != 1 || has_order) {
        buf_append_format(printer->out, " => {");
        if (node->weight != 1) {
            buf_append_format(printer->out, " $weight: %g;", node->weight);
        }
        if (has_slop) {
            buf_append_format(printer->out, " $slop: %d;", node->slop);
        }
        if (has_order) {
            buf_append_format(printer->out, " $inorder: %s;", node->is_in_order ? "true" : "false");
        }
        buf_append_format(printer->out, " }");
    }
    buf_append_byte(printer->out, '\n');
}

/* ---- Words ---- */

static void put_plain_word(const struct printer *printer, const struct query_node *word)
{
    put(printer, "", word->text.size > 0 ? word->text : SLICE_LITERAL("\"\""), "");
    if (word->weight != 1) {
        buf_append_format(printer->out, " => {$weight: %g;}", word->weight);
    }
    buf_append_byte(printer->out, '\n');
}

static void put_expansion(const struct printer *printer, const struct query_node *word,
                          const char *mark, struct slice text)
{
    if (text.size > 0 && !is_full(printer)) {
        begin(printer, word);
        put(printer, mark, text, "(expanded)\n");
    }
}

static bool is_stemmed(const struct printer *printer, const struct query_node *word)
{
    for (uint32_t i = 0; i < printer->schema->fields_count && !word->is_verbatim; i++) {
        const struct schema_field *field = &printer->schema->fields[i];
        if (field->type == FIELD_TEXT && !field->has_no_stems &&
            (word->fields >> field->text_id & 1) != 0) {
            return word->text.size > 0;
        }
    }
    return false;
}

/* RediSearch marks a group of synonyms with "~", a sound with "<" and a stem with "+". */
static void put_word(struct printer *printer, const struct query_node *word)
{
    const bool has_stem = is_stemmed(printer, word);
    if (!has_stem && !word->is_phonetic && word->synonyms == NULL) {
        put_plain_word(printer, word);
        return;
    }
    buf_append_format(printer->out, "UNION {\n");
    printer->depth++;
    begin(printer, word);
    put_plain_word(printer, word);
    for (const struct query_synonyms *group = word->synonyms; group != NULL; group = group->next) {
        put_expansion(printer, word, "~", group->name);
    }
    if (word->is_phonetic) {
        put_expansion(printer, word, "", phonetic_code(word->text, &(struct sound){{0}}));
    }
    if (has_stem) {
        struct buf stem = {0};
        stemmer_stem(printer->query->language, word->text, &stem);
        put_expansion(printer, word, "+", buf_slice(&stem));
        if (!slice_equals(buf_slice(&stem), word->text)) {
            put_expansion(printer, word, "", buf_slice(&stem));
        }
        buf_deinit(&stem);
    }
    printer->depth--;
    indent(printer);
    buf_append_format(printer->out, "}\n");
}

/* ---- Other nodes ---- */

static struct slice field_name(const struct printer *printer, const struct query_node *node)
{
    return printer->schema->fields[node->field].name;
}

static void put_vector(const struct printer *printer, const struct query_node *node)
{
    const struct vector_query *vector = &node->vector;
    if (node->kind == QUERY_VECTOR_RANGE) {
        buf_append_format(printer->out, "Vectors that are within %g distance radius from",
                          vector->radius);
    } else {
        buf_append_format(printer->out, "K=%" PRIu64 " nearest vectors to", vector->count);
    }
    put(printer, " `$", vector->parameter, "`");
    put(printer, " in vector index associated with field @", field_name(printer, node), "");
    if (vector->ef_runtime != printer->schema->fields[node->field].vector.ef_runtime) {
        buf_append_format(printer->out, ", EF_RUNTIME = %u", vector->ef_runtime);
    }
    if (vector->distance != UINT32_MAX) {
        put(printer, ", yields distance as `",
            printer->query->distance_names.items[vector->distance], "`");
    }
    buf_append_byte(printer->out, '}');
}

static void put_leaf(const struct printer *printer, const struct query_node *node)
{
    static const char *const around[][2] = {[QUERY_PREFIX] = {"PREFIX{", "*}"},
                                            [QUERY_SUFFIX] = {"SUFFIX{*", "}"},
                                            [QUERY_INFIX] = {"INFIX{*", "*}"},
                                            [QUERY_WILDCARD] = {"WILDCARD{", "}"},
                                            [QUERY_FUZZY] = {"FUZZY{", "}"}};
    struct buf *out = printer->out;
    if (node->kind >= QUERY_PREFIX && node->kind <= QUERY_FUZZY) {
        put(printer, around[node->kind][0], node->text, around[node->kind][1]);
    } else if (node->kind == QUERY_NUMERIC) {
        const struct numeric_range *range = &node->range;
        buf_append_format(out, "NUMERIC {%f %s", range->min, range->excludes_min ? "<" : "<=");
        put(printer, " @", field_name(printer, node), " ");
        buf_append_format(out, "%s %f}", range->excludes_max ? "<" : "<=", range->max);
    } else if (node->kind == QUERY_GEO) {
        put(printer, "GEO ", field_name(printer, node), ":");
        buf_append_format(out, "{%f,%f --> %f m}", node->circle.center.longitude,
                          node->circle.center.latitude, node->circle.meters);
    } else if (node->kind == QUERY_MISSING) {
        put(printer, "ISMISSING{", field_name(printer, node), "}");
    } else if (node->kind == QUERY_VECTOR_RANGE) {
        buf_append_format(out, "VECTOR {");
        put_vector(printer, node);
    } else {
        buf_append_format(out, "%s", node->kind == QUERY_ALL ? "<WILDCARD>" : "<empty>");
    }
}

static void put_node(struct printer *printer, const struct query_node *node);

static void put_children(struct printer *printer, const struct query_node *first)
{
    printer->depth++;
    for (const struct query_node *child = first; child != NULL && !is_full(printer);
         child = child->next) {
        put_node(printer, child);
    }
    printer->depth--;
    indent(printer);
    buf_append_byte(printer->out, '}');
}

static void put_node(struct printer *printer, const struct query_node *node)
{
    static const char *const heads[] = {[QUERY_AND] = "INTERSECT {",
                                        [QUERY_OR] = "UNION {",
                                        [QUERY_NOT] = "NOT{",
                                        [QUERY_OPTIONAL] = "OPTIONAL{",
                                        [QUERY_PHRASE] = "EXACT {"};
    begin(printer, node);
    if (node->kind == QUERY_WORD) {
        put_word(printer, node);
        return;
    }
    if (node->kind == QUERY_TAG) {
        put(printer, "TAG:@", field_name(printer, node), " {\n");
        printer->is_in_tags = true;
        put_children(printer, node->child);
        printer->is_in_tags = false;
    } else if (node->kind >= QUERY_AND && node->kind <= QUERY_PHRASE) {
        buf_append_format(printer->out, "%s\n", heads[node->kind]);
        put_children(printer, node->child);
    } else {
        put_leaf(printer, node);
    }
    put_attributes(printer, node);
}

bool query_explain(const struct schema *schema, const struct query *query, struct buf *out,
                   struct search_work *work)
{
    struct printer printer = {.schema = schema, .query = query, .out = out, .work = work};
    if (query->nearest == NULL) {
        put_node(&printer, query->root);
        return !is_full(&printer);
    }
    buf_append_format(out, "VECTOR {");
    if (query->root->kind != QUERY_ALL) {
        buf_append_byte(out, '\n');
        put_children(&printer, query->root);
        buf_append_format(out, " => {");
    }
    put_vector(&printer, query->nearest);
    put_attributes(&printer, query->nearest);
    return !is_full(&printer);
}
