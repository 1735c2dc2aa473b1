/* lab_search_oracle.c -- answers a query of lab_search.h by looking at every scanned key.
 *
 * It shares no code with src/search, and understands only the values that lab_search_draw.c makes.
 */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/assert.h"
#include "sim/lab_search_internal.h"
#include "wire/reply_reader.h"

enum { VALUES_MAX = 3, VALUE_BYTES = 64 };

enum value_kind { IS_STRING, IS_NUMBER, IS_TRUE, IS_NULL };

struct field {
    bool is_present;
    uint32_t count;
    enum value_kind kinds[VALUES_MAX];
    char texts[VALUES_MAX][VALUE_BYTES];
};

struct scanned {
    const char *key;
    struct slice content; /* the reply of the scan */
    struct field fields[LAB_FIELDS];
    double distance; /* from the vector of the query */
};

/* ---- Reading the scan ---- */

static struct field *find_field(struct scanned *document, struct slice name, struct field *other)
{
    for (uint32_t i = 0; i < LAB_FIELDS; i++) {
        if (slice_equals(name, slice_of_string(lab_field_names[i]))) {
            return &document->fields[i];
        }
    }
    *other = (struct field){0};
    return other;
}

static void add_value(struct field *field, enum value_kind kind, struct slice text)
{
    ASSERT(field->count < VALUES_MAX && text.size < VALUE_BYTES);
    field->is_present = true;
    field->kinds[field->count] = kind;
    memcpy(field->texts[field->count++], text.bytes, text.size);
}

static void read_hash(struct scanned *document, struct slice pairs)
{
    struct field other;
    while (pairs.size > 0) {
        struct field *field = find_field(document, reply_take(&pairs).text, &other);
        const struct slice text = reply_take(&pairs).text;
        float vector[2];
        if (field == &document->fields[LAB_POINT] && text.size == sizeof(vector)) {
            memcpy(vector, text.bytes, sizeof(vector));
            for (uint32_t i = 0; i < 2; i++) {
                char number[VALUE_BYTES];
                (void)snprintf(number, sizeof(number), "%g", (double)vector[i]);
                add_value(field, IS_NUMBER, slice_of_string(number));
            }
            continue;
        }
        const bool is_numeric =
            field == &document->fields[LAB_PRICE] || field == &document->fields[LAB_STOCK];
        add_value(field, is_numeric && text.bytes[0] != 'b' ? IS_NUMBER : IS_STRING, text);
    }
}

static const char *read_json_scalar(const char *at, struct field *field)
{
    const bool is_string = *at == '"';
    const size_t size = strcspn(at + is_string, is_string ? "\"" : ",]}");
    const enum value_kind kind = is_string    ? IS_STRING
                                 : *at == 'n' ? IS_NULL
                                 : *at == 't' ? IS_TRUE
                                              : IS_NUMBER;
    add_value(field, kind, slice_of(at + is_string, size));
    return at + size + (is_string ? 2 : 0);
}

/* The text is a compact object of scalars and arrays of scalars, without escapes. */
static void read_json(const struct lab_schema *schema, struct scanned *document, const char *at)
{
    struct field other;
    while (*at != '}' && at[1] == '"') {
        const size_t size = strcspn(at + 2, "\"");
        struct field *field = find_field(document, slice_of(at + 2, size), &other);
        const bool has_wildcard = field != &other && schema->has_wildcard[field - document->fields];
        at += size + strlen("{\"\":");
        if (*at != '[') {
            other.count = 0;
            at = read_json_scalar(at, has_wildcard ? &other : field);
            continue;
        }
        field->is_present = !has_wildcard;
        for (at++; *at != ']'; at += *at == ',') {
            at = read_json_scalar(at, field);
        }
        at++;
    }
}

static double number_at(const struct field *field, uint32_t position)
{
    return strtod(field->texts[position], NULL);
}

static bool has_first(const struct field *field)
{
    return field->count > 0 && field->kinds[0] != IS_NULL;
}

static bool passes_filter(enum lab_filter filter, const struct scanned *document)
{
    const struct field *stock = &document->fields[LAB_STOCK];
    return filter == LAB_HAS_PRICE     ? has_first(&document->fields[LAB_PRICE])
           : filter == LAB_LACKS_STOCK ? !has_first(stock)
           : filter == LAB_LOW_STOCK   ? has_first(stock) && number_at(stock, 0) < 3
                                       : true;
}

static bool is_valid(enum lab_field name, const struct field *field)
{
    const bool has_numbers = name == LAB_PRICE || name == LAB_STOCK || name == LAB_POINT;
    bool is_right = name != LAB_POINT || !field->is_present || field->count == 2;
    for (uint32_t i = 0; i < field->count; i++) {
        is_right &= field->kinds[i] == IS_NULL ||
                    ((field->kinds[i] == IS_NUMBER) == has_numbers &&
                     (name != LAB_PLACE || strchr(field->texts[i], ',') != NULL));
    }
    return is_right;
}

/* Returns whether the index should have the key. */
static bool read_document(const struct lab_search *search, uint32_t key, struct scanned *out)
{
    *out = (struct scanned){.key = search->keys[key], .content = buf_slice(&search->scan[key])};
    struct slice rest = out->content;
    const struct reply_element first = reply_take(&rest);
    if (first.kind == REPLY_KIND_BULK) {
        read_json(&search->schema, out, (const char *)first.text.bytes);
    } else if (first.kind == REPLY_KIND_ARRAY && first.count > 0) {
        read_hash(out, rest);
    } else {
        return false;
    }
    bool is_indexed = out->key[0] == 'i' && passes_filter(search->schema.filter, out);
    for (enum lab_field name = 0; name < LAB_FIELDS; name++) {
        is_indexed &= is_valid(name, &out->fields[name]);
    }
    return is_indexed;
}

/* ---- Matching ---- */

struct judgement {
    const struct lab_schema *schema;
    const struct lab_query *query;
    const struct scanned *document;
    uint32_t synonyms_count;
};

/* A bit for each group that has the word. */
static uint32_t groups_of(const struct judgement *judgement, const char *word)
{
    uint32_t groups = 0;
    for (uint32_t i = 0; i < judgement->synonyms_count; i++) {
        groups |= (uint32_t)(strcasecmp(lab_synonyms[i].word, word) == 0)
                  << (lab_synonyms[i].group[0] - 'a');
    }
    return groups;
}

static bool is_wanted(const struct judgement *judgement, const struct lab_clause *clause,
                      const char *previous, const char *word)
{
    const char *wanted = clause->words[0];
    if (clause->kind == LAB_PREFIX) {
        return strncasecmp(word, wanted, strlen(wanted)) == 0;
    }
    if (clause->kind == LAB_PHRASE) {
        return strcasecmp(previous, wanted) == 0 && strcasecmp(word, clause->words[1]) == 0;
    }
    const bool is_alike =
        (strncasecmp(word, "walk", 4) == 0 && strncasecmp(wanted, "walk", 4) == 0) ||
        (groups_of(judgement, word) & groups_of(judgement, wanted)) != 0;
    return strcasecmp(word, wanted) == 0 || (!judgement->query->is_verbatim && is_alike);
}

/* As in RediSearch, a phrase skips stop words and continues into the next field, but not into the
 * next value of a field. */
static bool has_words(const struct judgement *judgement, const struct lab_clause *clause)
{
    struct field copies[] = {judgement->document->fields[LAB_TITLE],
                             judgement->document->fields[LAB_BODY]};
    const char *previous = "";
    for (enum lab_field name = LAB_TITLE; name <= LAB_BODY; name++) {
        struct field *field = &copies[name];
        const bool is_searched = clause->field == name || clause->field == LAB_FIELDS;
        for (uint32_t i = 0, values = 0; is_searched && i < field->count; i++) {
            if (field->kinds[i] == IS_NULL) {
                continue;
            }
            previous = values++ > 0 ? "" : previous;
            char *rest = field->texts[i];
            for (const char *word; (word = strtok_r(rest, ". ", &rest)) != NULL;) {
                if (is_wanted(judgement, clause, previous, word)) {
                    return true;
                }
                previous = strcmp(word, "the") == 0 ? previous : word;
            }
        }
    }
    return false;
}

static bool has_tag(const struct lab_schema *schema, const struct lab_clause *clause,
                    const char *value)
{
    char text[VALUE_BYTES];
    char *rest = NULL;
    const char *separators = schema->splits_tags ? ", " : "";
    int (*compare)(const char *, const char *) = schema->is_case_sensitive ? strcmp : strcasecmp;
    memcpy(text, value, sizeof(text));
    for (char *tag = strtok_r(text, separators, &rest); tag != NULL;
         tag = strtok_r(NULL, separators, &rest)) {
        if (compare(tag, clause->words[0]) == 0 || compare(tag, clause->words[1]) == 0) {
            return true;
        }
    }
    return false;
}

/* By the spherical law of cosines. No place is within 10 m of the edge of any circle. */
static bool is_in_circle(const struct lab_clause *clause, const char *value)
{
    const double radians = M_PI / 180;
    const double longitude = (strtod(value, NULL) - clause->numbers[0]) * radians;
    const double a = strtod(strchr(value, ',') + 1, NULL) * radians;
    const double b = clause->numbers[1] * radians;
    const double cosine = sin(a) * sin(b) + cos(a) * cos(b) * cos(longitude);
    const double kilometers = acos(fmax(-1, fmin(1, cosine))) * 6372.797560856;
    ASSERT(fabs(kilometers - clause->numbers[2]) > 0.01);
    return kilometers < clause->numbers[2];
}

static bool is_in_range(const struct lab_clause *clause, double number)
{
    return (clause->is_open[0] ? number > clause->numbers[0] : number >= clause->numbers[0]) &&
           (clause->is_open[1] ? number < clause->numbers[1] : number <= clause->numbers[1]);
}

static bool has_value(const struct judgement *judgement, const struct lab_clause *clause)
{
    const struct field *field = &judgement->document->fields[clause->field];
    for (uint32_t i = 0; i < field->count; i++) {
        if (field->kinds[i] != IS_NULL &&
            (clause->kind == LAB_TAGS    ? has_tag(judgement->schema, clause, field->texts[i])
             : clause->kind == LAB_RANGE ? is_in_range(clause, number_at(field, i))
                                         : is_in_circle(clause, field->texts[i]))) {
            return true;
        }
    }
    return false;
}

static bool matches(const struct judgement *judgement, uint32_t position)
{
    const struct lab_clause *clause = &judgement->query->clauses[position];
    if (clause->kind == LAB_ALL) {
        return true;
    }
    if (clause->kind >= LAB_NOT) {
        const bool left = matches(judgement, 2 * position + 1);
        return clause->kind == LAB_NOT   ? !left
               : clause->kind == LAB_AND ? left && matches(judgement, 2 * position + 2)
                                         : left || matches(judgement, 2 * position + 2);
    }
    if (clause->kind == LAB_MISSING) {
        return !judgement->document->fields[clause->field].is_present;
    }
    if (clause->kind == LAB_NEAR) {
        return judgement->document->distance <= clause->numbers[0];
    }
    return clause->kind <= LAB_PHRASE ? has_words(judgement, clause) : has_value(judgement, clause);
}

/* ---- Sorting ---- */

struct ordering {
    enum lab_order order;
    bool is_descending;
    bool folds;
};

static const char *first_value(const struct field *field)
{
    for (uint32_t i = 0; i < field->count; i++) {
        if (field->kinds[i] != IS_NULL) {
            return field->texts[i];
        }
    }
    return NULL;
}

static bool precedes(const struct scanned *a, const struct scanned *b, struct ordering ordering)
{
    double difference = a->distance - b->distance;
    if (ordering.order != LAB_BY_DISTANCE) {
        const enum lab_field name = ordering.order == LAB_BY_PRICE ? LAB_PRICE : LAB_TITLE;
        const char *x = first_value(&a->fields[name]);
        const char *y = first_value(&b->fields[name]);
        if ((x == NULL) != (y == NULL)) {
            return y == NULL;
        }
        int (*compare)(const char *, const char *) = ordering.folds ? strcasecmp : strcmp;
        difference = x == NULL           ? 0
                     : name == LAB_PRICE ? strtod(x, NULL) - strtod(y, NULL)
                                         : (double)compare(x, y);
    }
    return difference == 0 ? strcmp(a->key, b->key) < 0
                           : (difference > 0) == ordering.is_descending;
}

static void sort(const struct scanned **found, uint32_t count, struct ordering ordering)
{
    for (uint32_t i = 1; i < count; i++) {
        for (uint32_t k = i; k > 0 && precedes(found[k], found[k - 1], ordering); k--) {
            const struct scanned *earlier = found[k];
            found[k] = found[k - 1];
            found[k - 1] = earlier;
        }
    }
}

static uint32_t find_all(const struct lab_search *search, const struct lab_query *query,
                         struct scanned *documents, const struct scanned **found)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < search->setup.keys_count; i++) {
        struct scanned *document = &documents[i];
        if ((query->keys >> i & 1) == 0 || !read_document(search, i, document)) {
            continue;
        }
        const struct field *point = &document->fields[LAB_POINT];
        const double x = number_at(point, 0) - (double)query->vector[0];
        const double y = number_at(point, 1) - (double)query->vector[1];
        document->distance = point->is_present ? x * x + y * y : (double)INFINITY;
        const struct judgement judgement = {&search->schema, query, document,
                                            search->synonyms_count};
        if (matches(&judgement, 0) && (query->nearest == 0 || point->is_present)) {
            found[count++] = document;
        }
    }
    if (query->nearest > 0) {
        sort(found, count, (struct ordering){.order = LAB_BY_DISTANCE});
        count = count < query->nearest ? count : query->nearest;
    }
    if (query->order != LAB_ANY_ORDER) {
        sort(found, count,
             (struct ordering){query->order, query->is_descending, search->schema.folds_titles});
    }
    return count;
}

/* ---- Comparing ---- */

/* The whole reply of a name's value in an array of names and values; empty: it has none. */
static struct slice find_value(struct slice pairs, struct slice name)
{
    for (uint64_t count = reply_take(&pairs).count / 2; count > 0; count--) {
        const bool is_found = slice_equals(reply_take(&pairs).text, name);
        const struct slice value = reply_take_whole(&pairs);
        if (is_found) {
            return value;
        }
    }
    return slice_of(NULL, 0);
}

/* The content also has the distance, what the query has sorted by, and names that begin with __. */
static bool has_content(const struct lab_schema *schema, const struct scanned *document,
                        struct slice content)
{
    if (schema->is_json) {
        return slice_equals(find_value(content, SLICE_LITERAL("$")), document->content);
    }
    uint64_t own = 0;
    for (uint64_t count = reply_take(&content).count / 2; count > 0; count--) {
        const struct slice name = reply_take(&content).text;
        const struct slice value = reply_take_whole(&content);
        if (name.bytes[0] != '_' && !slice_equals(name, SLICE_LITERAL("distance"))) {
            own += 2;
            if (!slice_equals(value, find_value(document->content, name))) {
                return false;
            }
        }
    }
    struct slice scanned = document->content;
    return own == reply_take(&scanned).count;
}

/* Returns what is wrong with a reply, or NULL. */
static const char *find_problem(const struct lab_search *search, const struct lab_query *query,
                                const struct scanned **found, uint32_t count, struct slice reply)
{
    const struct reply_element head = reply_take(&reply);
    if (head.kind != REPLY_KIND_ARRAY || head.count == 0 || reply_take(&reply).integer != count) {
        return "the total is wrong";
    }
    const uint32_t left = count > query->offset ? count - query->offset : 0;
    const uint32_t rows = left < query->limit ? left : query->limit;
    if (head.count != 1 + (uint64_t)rows * (1u + (query->has_content && !query->is_aggregation))) {
        return "the number of rows is wrong";
    }
    uint32_t seen = 0;
    for (uint32_t row = 0; row < rows; row++) {
        const struct slice first = reply_take_whole(&reply);
        struct slice name =
            query->is_aggregation ? find_value(first, SLICE_LITERAL("__key")) : first;
        const struct slice key = name.size == 0 ? name : reply_take(&name).text;
        uint32_t i = 0;
        while (i < count && !slice_equals(key, slice_of_string(found[i]->key))) {
            i++;
        }
        if (i == count || (seen >> i & 1) != 0) {
            return "a key does not match, or comes twice";
        }
        seen |= 1u << i;
        if (query->order != LAB_ANY_ORDER && i != query->offset + row) {
            return "the order is wrong";
        }
        if (query->has_content &&
            !has_content(&search->schema, found[i],
                         query->is_aggregation ? first : reply_take_whole(&reply))) {
            return "the content of a document is wrong";
        }
    }
    return NULL;
}

bool lab_search_check(struct lab_search *search, const struct lab_query *query, struct slice reply)
{
    struct scanned documents[LAB_SEARCH_KEYS_MAX];
    const struct scanned *found[LAB_SEARCH_KEYS_MAX];
    const uint32_t count = find_all(search, query, documents, found);
    const char *problem = find_problem(search, query, found, count, reply);
    search->figures.queries++;
    search->figures.matches += count;
    if (problem != NULL) {
        buf_append_format(&search->problem, "%s; the scan finds:", problem);
        for (uint32_t i = 0; i < count; i++) {
            buf_append_format(&search->problem, " %s", found[i]->key);
        }
    }
    return problem == NULL;
}
