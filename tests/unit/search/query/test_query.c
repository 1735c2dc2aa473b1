/* test_query.c -- the trees and the errors of queries, in both grammars. */
#include "search/query/query.h"

#include "lib/unit_text.h"
#include "unit/search/query/definitions.h"

#define FIELDS                                                                                     \
    "a TEXT b TEXT INDEXEMPTY x.y AS x.y TEXT off TEXT NOINDEX n NUMERIC INDEXMISSING g GEO "      \
    "t TAG c TAG CASESENSITIVE INDEXEMPTY hidden TAG NOINDEX "                                     \
    "v VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2 "                                       \
    "f VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2"
#define LATER "DIALECT 2 PARAMS 14 w Foo-Bar k 3 lo (1.5 v abcd nan \xff\xff\xff\x7f u km p f?o*"

static const char *definition = "i SCHEMA " FIELDS;

static void print_vector(const struct query_node *node, struct buf *out)
{
    const struct vector_query *vector = &node->vector;
    buf_append_format(out, " %u ef=%u epsilon=%g distance=%d%s", node->field, vector->ef_runtime,
                      vector->epsilon, (int)vector->distance, vector->is_exact ? " exact" : "");
}

static void print_leaf(const struct query_node *node, struct buf *out)
{
    if (node->kind >= QUERY_WORD && node->kind <= QUERY_FUZZY) {
        if (node->fields != TEXT_MASK_ALL) {
            buf_append_format(out, "%x:", (unsigned)node->fields);
        }
        buf_append_slice(out, node->text);
        buf_append_format(out, "%.*s", (int)node->edits, "%%%");
    } else if (node->kind == QUERY_NUMERIC) {
        buf_append_format(out, "%c%g %g%c", node->range.excludes_min ? '<' : '[', node->range.min,
                          node->range.max, node->range.excludes_max ? '>' : ']');
    } else if (node->kind == QUERY_GEO) {
        buf_append_format(out, "[%g %g %g]", node->circle.center.longitude,
                          node->circle.center.latitude, node->circle.meters);
    } else if (node->kind == QUERY_VECTOR_RANGE) {
        buf_append_format(out, "[%g", node->vector.radius);
        print_vector(node, out);
        buf_append_byte(out, ']');
    }
}

/* A hexadecimal mask precedes a word of some fields, and = a word that is not stemmed. */
static void print(const struct query_node *node, bool is_tag, struct buf *out)
{
    static const char *const names[] = {
        "nothing", "all",    "and",       "or", "not", "maybe", "phrase", "",        "prefix=",
        "suffix=", "infix=", "wildcard=", "",   "tag", "",      "",       "missing", "range"};
    buf_append_format(out, "%s%s", names[node->kind],
                      node->kind == QUERY_WORD && node->is_verbatim && !is_tag ? "=" : "");
    print_leaf(node, out);
    for (const struct query_node *child = node->child; child != NULL; child = child->next) {
        buf_append_byte(out, child == node->child ? '(' : ',');
        print(child, node->kind == QUERY_TAG, out);
        buf_append_format(out, "%s", child->next == NULL ? ")" : "");
    }
    if (node->weight != 1) {
        buf_append_format(out, "*%g", node->weight);
    }
    if (node->kind == QUERY_AND && (node->slop >= 0 || node->is_in_order)) {
        buf_append_format(out, "/%d%s", node->slop, node->is_in_order ? "o" : "");
    }
}

/* The tree or the error. The arguments are options, and then possibly those of one filter. */
static const char *parse(const char *text, const char *arguments_line)
{
    struct search_error error = {""};
    struct schema *schema = schema_parse(words_of(definition), &error);
    CU_ASSERT_PTR_NOT_NULL_FATAL(schema);
    struct search_arguments arguments = {words_of(arguments_line), &error, "FT.SEARCH"};
    struct query_options options = {.text = slice_of_string(text), .filters = &arguments.rest};
    while (query_take_option(&arguments, &options)) {
    }
    options.filters_count = arguments_remain(&arguments);
    struct query query = {0};
    struct buf out = {0};
    if (error.text[0] != '\0' || !query_parse(schema, &options, NULL, &query, &error)) {
        buf_append_slice(&out, slice_of_string(error.text));
    } else {
        print(query.root, false, &out);
        if (query.nearest != NULL) {
            buf_append_format(&out, " knn %d of", (int)query.nearest->vector.count);
            print_vector(query.nearest, &out);
        }
        for (uint32_t i = 0; i < query.distance_names.count; i++) {
            buf_append_format(&out, " as %.*s", SEARCH_SHOWN(query.distance_names.items[i]));
        }
    }
    query_deinit(&query);
    schema_destroy(schema);
    return unit_text_take(&out);
}

/* A query, its result in dialect 1 (NULL: unchecked), and that in dialect 2 (NULL: the same). */
struct row {
    const char *text;
    const char *first;
    const char *later;
};

static void check(const struct row *rows)
{
    for (const struct row *row = rows; row->text != NULL; row++) {
        if (row->first != NULL) {
            EXPECT_TEXT(parse(row->text, ""), row->first);
        }
        EXPECT_TEXT(parse(row->text, LATER), row->later != NULL ? row->later : row->first);
    }
}

UNIT_TEST(query, the_dialects_differ_in_precedence)
{
    check((const struct row[]){
        {"x y|\"z\" w", "and(or(and(x,y),=z),w)", "or(and(x,y),and(=z,w))"},
        {"x|y z", "or(x,and(y,z))", NULL},
        {"(x) y|z", "and(x,or(y,z))", "or(and(x,y),z)"},
        {"-x y", "not(and(x,y))", "and(not(x),y)"},
        {"-x -y", "and(not(x),not(y))", NULL},
        {"-x|y", "not(or(x,y))", "or(not(x),y)"},
        {"-@t:{x} @n:[1 2]", "not(and(tag(x),[1 2]))", "and(not(tag(x)),[1 2])"},
        {"x ~y -z ~w", "and(x,maybe(and(y,not(z))),maybe(w))", "and(x,maybe(y),not(z),maybe(w))"},
        {"@a:x y", "and(1:x,1:y)", "and(1:x,y)"},
        {"@a:x y @b:z", "and(and(1:x,1:y),2:z)", "and(1:x,y,2:z)"},
        {"@a:x|y", "or(1:x,1:y)", "or(1:x,y)"},
        {"@a:(x|y) z", "and(or(1:x,1:y),z)", NULL},
        {"@a:-x", "not(1:x)", NULL},
        {"@a|b:(x y)", "and(3:x,3:y)", NULL},
        {"@a|b:@b:x", "2:x", "Syntax error at offset 5 near b"},
        {"((x y) z) (w q)", "and(x,y,z,and(w,q))", NULL},
        {0},
    });
}

UNIT_TEST(query, words_are_unescaped_folded_and_filtered)
{
    check((const struct row[]){
        {"", "nothing", NULL},
        {" ( * ) ", "all", NULL},
        {"HÉllo\\-World foo.bar,x_y", "and(héllo-world,foo,bar,x_y)", NULL},
        {"the -of ~(an|is)", "nothing", NULL},
        {"x the y", "and(x,y)", NULL},
        {"x -5 1.5 3d -info", "and(x,-5,and(1.5,3d),not(info))", "and(x,-5,1.5,3d,not(info))"},
        {"\"Lord of the Rings\"", "phrase(=lord,=rings)", NULL},
        {"x \"the\"", "and(x,nothing)", NULL},
        {"'x y'", "and(x,y)", "phrase(=x,=y)"},
        {"Fo* *oo *o*", "and(prefix=fo,suffix=oo,infix=o)", NULL},
        {"%x% %%%Y%%%", "and(x%,y%%%)", NULL},
        {"w'F?o\\*\\'\\x*'", NULL, "wildcard=f?o\\*'\\\\x*"},
        {"@x\\.y:z", "4:z", NULL},
        {"@off:z", "0:z", NULL},
        {"@b:''", NULL, "2:"},
        {"@a:\"\"", "Use `INDEXEMPTY`...", NULL},
        {"$w $w* w'$p' %$k%", NULL, "and(foo-bar,prefix=foo-bar,wildcard=f?o*,3%)"},
        {"ismissing (x)", "and(ismissing,x)", NULL},
        {0},
    });
}

UNIT_TEST(query, tags_and_ranges)
{
    check((const struct row[]){
        {"@t:{ New  York | the | a\\-b\\ c | 1.5 }", "tag(new york,the,a-b c,1.5)", NULL},
        {"@c:{Ab|Cd*|*E|\"x@y|Z\"|\"\"}", "tag(Ab,prefix=Cd,suffix=E,x@y|Z,)", NULL},
        {"@t:{$w|\"a b\"*|w'X?'}", NULL, "tag(foo-bar,prefix=a b,wildcard=x?)"},
        {"@t:{\"\"}", "Use `INDEXEMPTY`...", NULL},
        {"@hidden:{x}", "nothing", NULL},
        {"@n:[-inf (1e+3]|@n:[(.5 +INF]", "or([-inf 1000>,<0.5 inf])", NULL},
        {"@n:[5]", "[5 5]", NULL},
        {"@n:[1 2] -inf", "and([1 2],not(inf))", NULL},
        {"@n:[$lo -$k]", NULL, "<1.5 -3]"},
        {"@n==1 @n != 2 @n>-inf @n>=$k @n<5 @n<=6", NULL,
         "and([1 1],not([2 2]),<-inf inf],[3 inf],[-inf 5>,[-inf 6])"},
        {"@g:[-122.5 37 2 KM]", "[-122.5 37 2000]", NULL},
        {"@g:[$k $k $k $u]", NULL, "[3 3 3000]"},
        {"-ismissing(@n)", NULL, "not(missing)"},
        {"@none:x", "0:x", "Unknown field at offset 0 near none"},
        {"x @a:[1 2]", "and(x,nothing)", "Expected a NUMERIC field at offset 2 near a"},
        /* These come from Dapr and redis-om. */
        {"((@x\\.y:(B))|(@n:[(1.000000 +inf]))", "or(4:b,<1 inf])", NULL},
        {"(-(@t:{x})| (@n:[1 1])) (@a:y)", NULL, "and(or(not(tag(x)),[1 1]),1:y)"},
        {0},
    });
}

UNIT_TEST(query, attributes_and_vectors)
{
    check((const struct row[]){
        {"(x y)=>{$weight:2; $slop:1; $inorder:true;} z", "and(and(x,y)*2/1o,z)", NULL},
        {"x y => {$weight: 0.5; $phonetic: false}", "and(x,y)*0.5", "and(x,y*0.5)"},
        {"the=>{$weight:2} x=>{}", "x", NULL},
        {"*=>[KNN 2 @v $v]", "Syntax error at offset 1 near =>; ...DIALECT 2",
         "all knn 2 of 9 ef=10 epsilon=0.01 distance=0 as __v_score"},
        {"(@t:{x}) => [knn $k @v $v EF_RUNTIME $k HYBRID_POLICY ADHOC_BF AS d]", NULL,
         "tag(x) knn 3 of 9 ef=3 epsilon=0.01 distance=0 exact as d"},
        {"the=>[KNN 0 @f $v BATCH_SIZE 5]=>{$YIELD_DISTANCE_AS: d}", NULL,
         "all knn 0 of 10 ... as d"},
        {"@v:[VECTOR_RANGE 0.5 $v]", NULL, "range[0.5 9 ef=10 epsilon=0.01 distance=-1]"},
        {"(@v:[VECTOR_RANGE $k $v]=>{$yield_distance_as:r; $epsilon:2} x)=>[KNN 1 @f $v AS d]",
         NULL, "and(range[3 9 ef=10 epsilon=2 distance=1],x) knn 1 of 10 ... distance=0 as d as r"},
        {0},
    });
}

UNIT_TEST(query, words_are_split_as_in_documents_but_tags_are_not)
{
    check((const struct row[]){
        {"\ufeff“Red”", "red", NULL},
        {"@a:l’eau", "and(1:l,1:eau)", NULL},
        {"-x\u00a0y", "not(and(x,y))", NULL},
        {"the—x", "x", NULL},
        {"x — y", "and(x,y)", NULL},
        {"l’hom*", "and(l,prefix=hom)", NULL},
        {"*ab–cd*", "and(suffix=ab,prefix=cd)", NULL},
        {"@t:{l’eau}", "tag(l’eau)", NULL},
        {"@t:{l’e*}", "tag(prefix=l’e)", NULL},
        {0},
    });
    EXPECT_TEXT(parse("$w", "DIALECT 2 PARAMS 2 w l’eau"), "and(l,eau)");
}

UNIT_TEST(query, errors_name_their_position_or_cause)
{
    check((const struct row[]){
        {"x )", "Syntax error at offset 2 near )", NULL},
        {"(x yz", "Syntax error at offset 3 near yz", NULL},
        {"x \"y", "Syntax error at offset 2 near \"", NULL},
        {"x|", "Syntax error at offset 1 near |", NULL},
        {"* x", "Syntax error at offset 2 near x", NULL},
        {"@a:*", "Syntax error at offset 3 near *", NULL},
        {"@t:{a-b}", "Syntax error at offset 5 near -; in a tag, put a backslash...", NULL},
        {"@t:{bob@example.com}", "Syntax error at offset 7 near example; in a tag...", NULL},
        {"bob@example.com", "Syntax error at offset 12 near com; write a field as...", "..."},
        {"@n>=1", "Syntax error at offset 4 near 1; ...DIALECT 2", "[1 inf]"},
        {"@t:{}", "Syntax error at offset 4 near }...", NULL},
        {"@n:[1 x]", "Syntax error at offset 6 near x", NULL},
        {"@n:[(1]", "Syntax error at offset 6 near ]", NULL},
        {"%%x%", "Syntax error...", NULL},
        {"$no", "Syntax error at offset 0 near no; ...DIALECT 2",
         "No such parameter `no`; pass it in PARAMS..."},
        {"@n:[$w 1]", NULL, "Invalid numeric value (Foo-Bar) for parameter `w`"},
        {"@g:[1 91 1 m]", "Invalid GeoFilter lat/lon...", NULL},
        {"@g:[1 1 0 m]", "Invalid GeoFilter radius...", NULL},
        {"@g:[1 1 1 yd]", "Invalid GeoFilter unit...", NULL},
        {"@g:[WITHIN $w]", "ERR GEOSHAPE is not supported...", NULL},
        {"ismissing(@t)", NULL, "'ismissing' requires ... at offset 10 near t"},
        {"x=>{$phonetic:true}", "field does not support phonetics...", NULL},
        {"x=>{$weight:-1}", "Invalid value (-1) for `weight`", NULL},
        {"x=>{$epsilon:1}", "Invalid attribute epsilon", NULL},
        {"*=>[KNN -1 @v $v]", NULL, "Syntax error at offset 8 near -1"},
        {"*=>[KNN 1 @v $w]", NULL, "...blob size (7) does not match index's expected size (4)."},
        {"*=>[KNN 1 @v $nan]", NULL, "...is NaN"},
        {"*=>[KNN 1 @t $v]", NULL, "Expected a VECTOR field..."},
        {"*=>[KNN 1 @v $v AS n]", NULL, "Property `n` already exists in schema"},
        {"*=>[KNN 1 @v $v AS d]=>{$yield_distance_as:e}", NULL, "...specified twice...d and e"},
        {"*=>[KNN 1 @v $v EF_RUNTIME 0]", NULL, "...Invalid value was given: `0` for EF_RUNTIME"},
        {"*=>[KNN 1 @f $v EF_RUNTIME 5]", NULL, "...applies only to HNSW"},
        {"*=>[KNN 1 @v $v EPSILON 1]", NULL, "...applies only to VECTOR_RANGE"},
        {"*=>[KNN 1 @v $v RERANK 1]", NULL, "ERR RERANK is not supported..."},
        {"(*=>[KNN 1 @v $v]) x", NULL, "Syntax error at offset 2 near =>"},
        {"@v:[VECTOR_RANGE -1 $v]", NULL, "...negative radius..."},
        {0},
    });
}

UNIT_TEST(query, options_of_the_command)
{
    static const char *const rows[][3] = {
        {"x the", "VERBATIM NOSTOPWORDS", "and(=x,=the)"},
        {"x @a|x\\.y:y", "INFIELDS 3 a b none", "and(3:x,1:y)"},
        {"x y", "SLOP 2 INORDER n (1 +inf", "and(and(x,y)/2o,<1 inf])"},
        {"*", "g 1 2 3 ft", "and(all,[1 2 0.9144])"},
        {"*", "none 1 2", "and(all,nothing)"},
        {"*", "DIALECT 4 t 1 2", "Unknown field `t`: FILTER needs a NUMERIC field"},
        {"*", "n 1 x", "Bad arguments for FILTER: `x` is not a number"},
        {"*", "DIALECT 5", "DIALECT requires a non negative integer >=1 and <= 4"},
        {"*", "PARAMS 1 a", "Parameters must be specified in PARAM VALUE pairs"},
        {"*", "PARAMS 6 a 1 b 2 a 3", "Duplicate parameter `a`"},
        {"*", "LANGUAGE klingon", "No such language..."},
        {"*", "EXPANDER x", "No such expander x..."},
        {"x", "EXPANDER SYNONYM", "=x"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        EXPECT_TEXT(parse(rows[i][0], rows[i][1]), rows[i][2]);
    }
}

static const char *parse_repeated(const char *before, int count, const char *middle,
                                  const char *after)
{
    struct buf text = {0};
    for (int i = 0; i < 2 * count + 1; i++) {
        buf_append_slice(&text, slice_of_string(i < count ? before : i == count ? middle : after));
    }
    buf_append_byte(&text, '\0');
    const char *result = parse((const char *)buf_slice(&text).bytes, LATER);
    buf_deinit(&text);
    return result;
}

UNIT_TEST(query, a_query_is_bounded)
{
    EXPECT_TEXT(parse_repeated("-", QUERY_DEPTH_MAX - 1, "x", ""), "not(not(...");
    EXPECT_TEXT(parse_repeated("-", QUERY_DEPTH_MAX, "x", ""), "...nested too deeply...");
    EXPECT_TEXT(parse_repeated("(", 200, "x", "|y)"), "or(x,y,y,...");
    EXPECT_TEXT(parse_repeated("(", 200, "x", " y|z)"), "...nested too deeply...");
    EXPECT_TEXT(parse_repeated("(", 100000, "x", ")"), "...nested too deeply...");
    EXPECT_TEXT(parse_repeated("x|", QUERY_NODES_MAX - 2, "y", ""), "or(x,x,...y)");
    EXPECT_TEXT(parse_repeated("x|", QUERY_NODES_MAX - 1, "y", ""), "...more than 65536 terms...");
    EXPECT_TEXT(parse_repeated("the ", QUERY_NODES_MAX, "y", ""), "...more than 65536 terms...");
    EXPECT_TEXT(parse_repeated("", QUERY_BYTES_MAX / 8, "@t:{", " $w"), "...2097152 bytes...");
}

UNIT_TEST(query, a_long_query_finds_the_stop_words_of_its_index)
{
    definition = "i STOPWORDS 3 Zu DER Über SCHEMA " FIELDS;
    EXPECT_TEXT(parse_repeated("der über ZU ", 100, "the", ""), "the");
    definition = "i SCHEMA " FIELDS;
}

UNIT_TEST(query, a_filter_may_list_thousands_of_identifiers)
{
    struct buf text = {0};
    for (int i = 0; i < 7000; i++) {
        buf_append_format(&text, "%s%08x\\-1f2e\\-4d3c\\-8b4a\\-596877869504",
                          i == 0 ? "@t:{" : "|", i);
    }
    buf_append(&text, "}", 2);
    EXPECT_TEXT(parse((const char *)buf_slice(&text).bytes, LATER),
                "tag(00000000-1f2e-...00001b57-1f2e-4d3c-8b4a-596877869504)");
    buf_deinit(&text);
}
