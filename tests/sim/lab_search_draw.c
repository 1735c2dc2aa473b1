/* lab_search_draw.c -- the random schemas, writes and queries of lab_search.h.
 *
 * Values come from short lists, so that queries find some documents and miss others.
 */
#include <math.h>

#include "sim/lab_search_internal.h"

enum { INVALID_ONE_IN = 50, EXPIRY_MS_MAX = 400, COORDINATES = 6, SLOW_CLAUSES = 150 };

const char *const lab_field_names[LAB_FIELDS] = {"title", "body",  "color", "price",
                                                 "stock", "place", "point"};

/* The last one is a stop word, which only documents have. */
static const char *const words[] = {"walk",  "walks", "Walking", "wall", "apple",
                                    "APPLE", "grey",  "green",   "plum", "the"};
static const char *const prefixes[] = {"wa", "walki", "gre", "app", "plum", "zz"};
static const char *const tags[] = {"red", "Red", "blue", "dark", "true"};
static const double numbers[] = {-1e9, -2.5, -1, 0, 0.25, 1, 2, 3, 7, 1e15};
static const double longitudes[] = {-179.9, -10, 0, 0.5, 10, 180};
static const double latitudes[] = {-85, -1, 0, 0.5, 45, 80};
static const double kilometers[] = {1, 70, 400, 1500, 6000, 13000, 30000};

#define COUNT_OF(list) (uint32_t)(sizeof(list) / sizeof((list)[0]))
#define PICK(search, list) (list)[lab_search_below(search, COUNT_OF(list))]

static bool is_one_in(struct lab_search *search, uint32_t count)
{
    return lab_search_below(search, count) == 0;
}

/* ---- The index ---- */

void lab_search_draw_schema(struct lab_search *search)
{
    struct lab_schema *schema = &search->schema;
    schema->is_json = is_one_in(search, 2);
    schema->is_case_sensitive = is_one_in(search, 2);
    schema->splits_tags = !schema->is_json || is_one_in(search, 2);
    schema->folds_titles = !schema->is_json && is_one_in(search, 2);
    schema->filter = is_one_in(search, 2) ? LAB_NO_FILTER
                                          : (enum lab_filter)lab_search_below(search, LAB_FILTERS);
    for (uint32_t i = 0; i < LAB_FIELDS; i++) {
        schema->has_wildcard[i] = schema->is_json && i != LAB_POINT && is_one_in(search, 4);
        schema->indexes_missing[i] = i == LAB_COLOR || is_one_in(search, 2);
    }
}

void lab_search_send_definition(struct lab_search *search)
{
    static const char *const filters[LAB_FILTERS] = {"", "FILTER exists(@price)",
                                                     "FILTER !exists(@stock)", "FILTER @stock<3"};
    static const char *const types[LAB_FIELDS] = {
        "TEXT",
        "TEXT",
        "TAG",
        "NUMERIC",
        "NUMERIC",
        "GEO",
        "VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"};
    const struct lab_schema *schema = &search->schema;
    lab_search_put_words(search, "FT.CREATE items ON %s PREFIX 1 item: %s SCHEMA",
                         schema->is_json ? "JSON" : "HASH", filters[schema->filter]);
    for (uint32_t i = 0; i < LAB_FIELDS; i++) {
        lab_search_put_words(search, "%s%s%s AS %s %s", schema->is_json ? "$." : "",
                             lab_field_names[i], schema->has_wildcard[i] ? "[*]" : "",
                             lab_field_names[i], types[i]);
        if (i == LAB_COLOR) {
            lab_search_put_words(search, "%s %s", schema->splits_tags ? "SEPARATOR ," : "",
                                 schema->is_case_sensitive ? "CASESENSITIVE" : "");
        }
        lab_search_put_words(search, "%s", schema->indexes_missing[i] ? "INDEXMISSING" : "");
        if (i == LAB_TITLE) {
            lab_search_put_words(search, "SORTABLE %s", schema->folds_titles ? "" : "UNF");
        }
    }
    lab_search_send(search, &search->definition);
}

void lab_search_send_alter(struct lab_search *search)
{
    const char *root = search->schema.is_json ? "$." : "";
    const uint32_t number = ++search->alters_count;
    lab_search_put_words(search, "FT.ALTER items SCHEMA ADD %sprice%s AS price%u NUMERIC", root,
                         search->schema.has_wildcard[LAB_PRICE] ? "[*]" : "", number);
    lab_search_put_words(search, "%sabsent AS absent%u TEXT", root, number);
    lab_search_send(search, NULL);
}

/* ---- Writes ---- */

static void draw_vector(struct lab_search *search, float out[2])
{
    out[0] = (float)lab_search_below(search, COORDINATES) - 2;
    out[1] = (float)lab_search_below(search, COORDINATES) / 2;
}

/* Appends a value as a hash has it. Rarely it is one that the field cannot index. */
static void put_text(struct lab_search *search, enum lab_field field, struct buf *out)
{
    if (field >= LAB_PRICE && is_one_in(search, INVALID_ONE_IN)) {
        buf_append_format(out, "bad");
    } else if (field <= LAB_BODY) {
        buf_append_format(out, "%s", PICK(search, words));
        for (uint32_t more = lab_search_below(search, 5); more > 0; more--) {
            buf_append_format(out, "%s", is_one_in(search, 4) ? ". " : " ");
            buf_append_format(out, "%s", PICK(search, words));
        }
    } else if (field == LAB_COLOR) {
        buf_append_format(out, "%s", PICK(search, tags));
        if (is_one_in(search, 3)) {
            buf_append_format(out, ", %s", PICK(search, tags));
        }
    } else if (field == LAB_PLACE) {
        buf_append_format(out, "%g,", PICK(search, longitudes));
        buf_append_format(out, "%g", PICK(search, latitudes));
    } else if (field == LAB_POINT) {
        float vector[2];
        draw_vector(search, vector);
        buf_append(out, vector, sizeof(vector));
    } else {
        buf_append_format(out, "%g", PICK(search, numbers));
    }
}

static void put_json_scalar(struct lab_search *search, enum lab_field field, struct buf *out)
{
    const bool is_numeric = field == LAB_PRICE || field == LAB_STOCK;
    if (is_one_in(search, 12)) {
        buf_append_format(out, field == LAB_COLOR && is_one_in(search, 2) ? "true" : "null");
    } else if (is_numeric != is_one_in(search, 2 * INVALID_ONE_IN)) {
        buf_append_format(out, "%g", PICK(search, numbers));
    } else {
        buf_append_byte(out, '"');
        put_text(search, is_numeric ? LAB_COLOR : field, out);
        buf_append_byte(out, '"');
    }
}

static void put_json(struct lab_search *search, enum lab_field field, struct buf *out)
{
    if (field == LAB_POINT) {
        float vector[2];
        draw_vector(search, vector);
        buf_append_format(out, "[%g,%g%s]", (double)vector[0], (double)vector[1],
                          is_one_in(search, INVALID_ONE_IN) ? ",0" : "");
    } else if (is_one_in(search, 4) == search->schema.has_wildcard[field]) {
        put_json_scalar(search, field, out);
    } else {
        buf_append_byte(out, '[');
        for (uint32_t left = lab_search_below(search, 4); left > 0; left--) {
            put_json_scalar(search, field, out);
            buf_append(out, ",", left > 1);
        }
        buf_append_byte(out, ']');
    }
}

static void put_document(struct lab_search *search, const char *key, bool is_json)
{
    struct buf text = {0};
    lab_search_put_words(search, is_json ? "JSON.SET %s $" : "HSET %s unindexed 1", key);
    buf_append_format(&text, "{\"unindexed\":1");
    for (enum lab_field field = 0; field < LAB_FIELDS; field++) {
        if (is_one_in(search, field == LAB_STOCK ? 2 : 5)) {
            continue;
        }
        if (is_json) {
            buf_append_format(&text, ",\"%s\":", lab_field_names[field]);
            put_json(search, field, &text);
        } else {
            buf_clear(&text);
            put_text(search, field, &text);
            lab_search_put_words(search, "%s", lab_field_names[field]);
            lab_search_put(search, buf_slice(&text));
        }
    }
    if (is_json) {
        buf_append_byte(&text, '}');
        lab_search_put(search, buf_slice(&text));
    }
    buf_deinit(&text);
}

static void put_field_change(struct lab_search *search, const char *key)
{
    const bool is_json = search->schema.is_json;
    const enum lab_field field = (enum lab_field)lab_search_below(search, LAB_FIELDS);
    if (is_one_in(search, 3)) {
        lab_search_put_words(search, is_json ? "JSON.DEL %s $.%s" : "HDEL %s %s", key,
                             lab_field_names[field]);
        return;
    }
    struct buf text = {0};
    (is_json ? put_json : put_text)(search, field, &text);
    lab_search_put_words(search, is_json ? "JSON.SET %s $.%s" : "HSET %s %s", key,
                         lab_field_names[field]);
    lab_search_put(search, buf_slice(&text));
    buf_deinit(&text);
}

static void put_expiry(struct lab_search *search, const char *key)
{
    const uint32_t ms = 1 + lab_search_below(search, EXPIRY_MS_MAX);
    if (is_one_in(search, 6)) {
        lab_search_put_words(search, "PERSIST %s", key);
    } else if (search->schema.is_json || is_one_in(search, 3)) {
        lab_search_put_words(search, "PEXPIRE %s %u", key, ms);
    } else {
        lab_search_put_words(search, "HPEXPIRE %s %u FIELDS 1 %s", key, ms,
                             PICK(search, lab_field_names));
    }
}

uint32_t lab_search_send_write(struct lab_search *search)
{
    const uint32_t count = search->setup.keys_count;
    const uint32_t first = lab_search_below(search, count);
    const uint32_t second = (first + 1 + lab_search_below(search, count - 1)) % count;
    const char *key = search->keys[first];
    const uint32_t dice = lab_search_below(search, search->has_expiry ? 48 : 40);
    uint32_t named = 1u << first;
    if (dice < 21) {
        put_document(search, key, search->schema.is_json != (dice == 0));
    } else if (dice < 31) {
        put_field_change(search, key);
    } else if (dice < 34) {
        lab_search_put_words(search, "DEL %s", key);
    } else if (dice == 34) {
        lab_search_put_words(search, "SET %s text", key);
    } else if (dice < 40) {
        lab_search_put_words(search, dice < 37 ? "RENAME %s %s" : "COPY %s %s REPLACE", key,
                             search->keys[second]);
        named |= 1u << second;
    } else {
        put_expiry(search, key);
    }
    lab_search_send(search, NULL);
    return named;
}

/* ---- Queries ---- */

static void draw_words(struct lab_search *search, struct lab_clause *clause, struct buf *out)
{
    clause->field = is_one_in(search, 2) ? LAB_FIELDS : is_one_in(search, 2) ? LAB_TITLE : LAB_BODY;
    if (clause->field != LAB_FIELDS) {
        buf_append_format(out, "@%s:", lab_field_names[clause->field]);
    }
    clause->words[0] = words[lab_search_below(search, COUNT_OF(words) - 1)];
    clause->words[1] = words[lab_search_below(search, COUNT_OF(words) - 1)];
    if (clause->kind == LAB_PREFIX) {
        clause->words[0] = PICK(search, prefixes);
        buf_append_format(out, "%s*", clause->words[0]);
    } else if (clause->kind == LAB_PHRASE) {
        buf_append_format(out, "\"%s %s\"", clause->words[0], clause->words[1]);
    } else {
        buf_append_format(out, "%s", clause->words[0]);
    }
}

static void draw_range(struct lab_search *search, struct lab_clause *clause, struct buf *out)
{
    clause->field = is_one_in(search, 2) ? LAB_PRICE : LAB_STOCK;
    const double a = PICK(search, numbers);
    const double b = PICK(search, numbers);
    clause->numbers[0] = is_one_in(search, 5) ? -(double)INFINITY : fmin(a, b);
    clause->numbers[1] = is_one_in(search, 5) ? (double)INFINITY : fmax(a, b);
    if (clause->field == LAB_PRICE && search->last_alter > 0 && is_one_in(search, 2)) {
        buf_append_format(out, "@price%u:[", search->last_alter);
    } else {
        buf_append_format(out, "@%s:[", lab_field_names[clause->field]);
    }
    for (uint32_t i = 0; i < 2; i++) {
        clause->is_open[i] = is_one_in(search, 3);
        buf_append_format(out, "%s%.2f%c", clause->is_open[i] ? "(" : "", clause->numbers[i],
                          i == 0 ? ' ' : ']');
    }
}

static void draw_leaf(struct lab_search *search, struct lab_clause *clause, struct buf *out)
{
    if (clause->kind <= LAB_PHRASE) {
        draw_words(search, clause, out);
    } else if (clause->kind == LAB_RANGE) {
        draw_range(search, clause, out);
    } else if (clause->kind == LAB_TAGS) {
        clause->field = LAB_COLOR;
        clause->words[0] = PICK(search, tags);
        clause->words[1] = is_one_in(search, 2) ? clause->words[0] : PICK(search, tags);
        const bool is_single = clause->words[0] == clause->words[1];
        buf_append_format(out, "@color:{%s%s%s}", clause->words[0], is_single ? "" : " | ",
                          is_single ? "" : clause->words[1]);
    } else if (clause->kind == LAB_CIRCLE) {
        clause->field = LAB_PLACE;
        clause->numbers[0] = PICK(search, longitudes);
        clause->numbers[1] = PICK(search, latitudes);
        clause->numbers[2] = PICK(search, kilometers);
        buf_append_format(out, "@place:[%g %g %g km]", clause->numbers[0], clause->numbers[1],
                          clause->numbers[2]);
    } else if (clause->kind == LAB_NEAR) {
        clause->field = LAB_POINT;
        clause->numbers[0] = lab_search_below(search, 8);
        buf_append_format(out, "@point:[VECTOR_RANGE %g $vector]", clause->numbers[0]);
    } else {
        clause->field = (enum lab_field)lab_search_below(search, LAB_FIELDS);
        clause->field = search->schema.indexes_missing[clause->field] ? clause->field : LAB_COLOR;
        buf_append_format(out, "ismissing(@%s)", lab_field_names[clause->field]);
    }
}

static void draw_clause(struct lab_search *search, struct lab_query *query, uint32_t position,
                        struct buf *out)
{
    struct lab_clause *clause = &query->clauses[position];
    const bool is_leaf = 2 * position + 2 >= LAB_CLAUSES_MAX || is_one_in(search, 2);
    clause->kind = (enum lab_clause_kind)(is_leaf ? lab_search_below(search, LAB_NOT)
                                                  : LAB_NOT + lab_search_below(search, 3));
    buf_append_format(out, clause->kind == LAB_NOT ? "(-" : "(");
    if (is_leaf) {
        draw_leaf(search, clause, out);
    } else {
        draw_clause(search, query, 2 * position + 1, out);
    }
    if (clause->kind > LAB_NOT) {
        buf_append_format(out, clause->kind == LAB_OR ? " | " : " ");
        draw_clause(search, query, 2 * position + 2, out);
    }
    buf_append_byte(out, ')');
}

/* Abandoned keys may hold anything, so INKEYS has to leave them out. */
static void put_keys(struct lab_search *search, struct lab_query *query)
{
    const uint32_t count = search->setup.keys_count;
    const uint32_t all = (uint32_t)(((uint64_t)1 << count) - 1);
    query->keys = is_one_in(search, 8) ? ((uint32_t)prng_next(&search->prng) & all) | 1 : all;
    if (query->keys != all || search->names > count) {
        lab_search_put_words(search, "INKEYS %d", __builtin_popcount(query->keys));
        for (uint32_t i = 0; i < count; i++) {
            lab_search_put_words(search, "%s", (query->keys >> i & 1) != 0 ? search->keys[i] : "");
        }
    }
}

/* Padding makes a result so large that its cursor may load the rows page by page. Those may then be
 * newer than the scan, so keys must not expire. */
static void put_cursor(struct lab_search *search)
{
    enum { PADDED_ONE_IN = 6, QUADRUPLINGS = 6 };
    if (!search->has_expiry && is_one_in(search, PADDED_ONE_IN)) {
        lab_search_put_words(search, "APPLY '%064d' AS __padding", 0);
        for (uint32_t i = 0; i < QUADRUPLINGS; i++) {
            lab_search_put_words(search, "APPLY format('%%s%%s%%s%%s',@__padding,@__padding,"
                                         "@__padding,@__padding) AS __padding");
        }
    }
    lab_search_put_words(search, "WITHCURSOR COUNT %u", 1 + lab_search_below(search, 4));
}

/* An aggregation orders titles, the values of JSON documents and ties after KNN differently. */
static void put_steps(struct lab_search *search, struct lab_query *query)
{
    const bool has_cursor = search->setup.has_cursors && is_one_in(search, 2);
    query->keys = UINT32_MAX;
    if (query->order != LAB_ANY_ORDER) {
        query->order = query->nearest > 0       ? LAB_BY_DISTANCE
                       : search->schema.is_json ? LAB_ANY_ORDER
                                                : LAB_BY_PRICE;
    }
    lab_search_put_words(search, "%s LOAD 4 @__key @price AS __price %s",
                         query->is_verbatim ? "VERBATIM" : "", query->has_content ? "LOAD *" : "");
    if (query->order != LAB_ANY_ORDER) {
        lab_search_put_words(search, "SORTBY 2 %s %s",
                             query->order == LAB_BY_PRICE ? "@__price" : "@distance",
                             query->is_descending ? "DESC" : "ASC");
    }
    if (!has_cursor || query->offset > 0 || query->limit < LAB_SEARCH_KEYS_MAX) {
        lab_search_put_words(search, "LIMIT %u %u", query->offset, query->limit);
    }
    if (has_cursor) {
        put_cursor(search);
    }
}

static void put_options(struct lab_search *search, struct lab_query *query)
{
    static const char *const orders[] = {"", "price", "title", "distance"};
    query->order = (enum lab_order)lab_search_below(search, query->nearest > 0 ? 4 : 3);
    query->is_descending = is_one_in(search, 2);
    query->is_verbatim = is_one_in(search, 4);
    query->has_content = is_one_in(search, 2);
    query->offset = is_one_in(search, 3) ? lab_search_below(search, 8) : 0;
    query->limit = is_one_in(search, 2) ? LAB_SEARCH_KEYS_MAX
                                        : (query->offset > 0) + lab_search_below(search, 5);
    lab_search_put_words(search, "DIALECT 2 PARAMS 2 vector");
    lab_search_put(search, slice_of(query->vector, sizeof(query->vector)));
    if (query->is_aggregation) {
        put_steps(search, query);
        return;
    }
    lab_search_put_words(search, "%s %s", query->has_content ? "" : "NOCONTENT",
                         query->is_verbatim ? "VERBATIM" : "");
    put_keys(search, query);
    if (query->order != LAB_ANY_ORDER) {
        lab_search_put_words(search, "SORTBY %s %s", orders[query->order],
                             query->is_descending ? "DESC" : "ASC");
    }
    lab_search_put_words(search, "LIMIT %u %u", query->offset, query->limit);
}

void lab_search_send_query(struct lab_search *search, struct lab_query *query)
{
    struct buf text = {0};
    draw_vector(search, query->vector);
    if (is_one_in(search, 5)) {
        query->clauses[0].kind = LAB_ALL;
        buf_append_byte(&text, '*');
    } else if (search->setup.is_slow) {
        buf_append_byte(&text, '(');
        draw_clause(search, query, 0, &text);
        for (uint32_t i = 0; i < SLOW_CLAUSES; i++) {
            buf_append_format(&text, " | (@title:%%%%%%qqqqqqqqq%%%%%%)");
        }
        buf_append_byte(&text, ')');
    } else {
        draw_clause(search, query, 0, &text);
    }
    query->nearest = is_one_in(search, 4) ? 1 + lab_search_below(search, 6) : 0;
    if (query->nearest > 0) {
        buf_append_format(&text, "=>[KNN %u @point $vector AS distance]", query->nearest);
    }
    /* An aggregation has no INKEYS, which abandoned keys need. */
    query->is_aggregation = search->names == search->setup.keys_count && is_one_in(search, 3);
    lab_search_put_words(search, query->is_aggregation ? "FT.AGGREGATE items" : "FT.SEARCH items");
    lab_search_put(search, buf_slice(&text));
    buf_deinit(&text);
    put_options(search, query);
    lab_search_send(search, &query->text);
}
