/* test_schema.c -- the arguments of FT.CREATE and FT.ALTER, their errors, and their stored form. */
#include "search/schema.h"

#include "base/bytes.h"
#include "lib/unit_text.h"
#include "unit/search/query/definitions.h"

#define VECTOR "TYPE FLOAT32 DIM 4 DISTANCE_METRIC L2"

/* The encoded arguments, or the error. It also checks the round trip, and destroys the schema. */
static const char *describe(struct schema *schema, const struct search_error *error)
{
    struct buf text = {0};
    if (schema == NULL) {
        buf_append_slice(&text, slice_of_string(error->text));
        return unit_text_take(&text);
    }
    struct buf bytes = {0};
    struct buf again = {0};
    struct search_error none = {""};
    schema_encode(schema, &bytes);
    schema_destroy(schema);
    struct schema *decoded = schema_decode(buf_slice(&bytes), &none);
    CU_ASSERT_PTR_NOT_NULL_FATAL(decoded);
    schema_encode(decoded, &again);
    CU_ASSERT(slice_equals(buf_slice(&bytes), buf_slice(&again)));
    for (struct bytes_reader words = bytes_reader_of(buf_slice(&bytes)); bytes_left(&words) > 0;) {
        buf_append_format(&text, "%s", buf_size(&text) > 0 ? " " : "");
        buf_append_slice(&text, bytes_get_slice(&words));
    }
    schema_destroy(decoded);
    buf_deinit(&bytes);
    buf_deinit(&again);
    return unit_text_take(&text);
}

static const char *create(const char *line)
{
    struct search_error error = {""};
    return describe(schema_parse(words_of(line), &error), &error);
}

static const char *alter(const char *line, const char *fields)
{
    struct search_error error = {""};
    struct schema *schema = schema_parse(words_of(line), &error);
    CU_ASSERT_PTR_NOT_NULL_FATAL(schema);
    struct schema *extended = schema_extend(schema, words_of(fields), &error);
    schema_destroy(schema);
    return describe(extended, &error);
}

UNIT_TEST(schema, every_option_is_kept)
{
    static const char *const canonical[] = {
        "i ON JSON PREFIX 2 a: b: FILTER @n>1 LANGUAGE german LANGUAGE_FIELD $.l SCORE 0.5 "
        "SCORE_FIELD $.s PAYLOAD_FIELD $.p MAXTEXTFIELDS NOOFFSETS NOHL NOFIELDS NOFREQS "
        "SKIPINITIALSCAN STOPWORDS 2 Der die SCHEMA $.t AS t TAG SEPARATOR , $.u AS u TAG",
        "i ON HASH PREFIX 1 p STOPWORDS 0 SCHEMA t TEXT WEIGHT 2.5 NOSTEM WITHSUFFIXTRIE "
        "INDEXEMPTY "
        "INDEXMISSING SORTABLE UNF g TAG SEPARATOR | CASESENSITIVE NOINDEX p GEO INDEXMISSING",
        "i ON HASH PREFIX 1 p LANGUAGE chinese SCHEMA t TEXT PHONETIC dm:en",
        "i ON HASH PREFIX 1 p SCHEMA v VECTOR HNSW 14 TYPE BFLOAT16 DIM 9 DISTANCE_METRIC IP M 4 "
        "EF_CONSTRUCTION 5 EF_RUNTIME 6 EPSILON 0.25 INDEXMISSING w VECTOR FLAT 6 " VECTOR,
    };
    for (size_t i = 0; i < sizeof(canonical) / sizeof(canonical[0]); i++) {
        EXPECT_TEXT(create(canonical[i]), canonical[i]);
    }
}

UNIT_TEST(schema, defaults_are_those_of_redisearch)
{
    EXPECT_TEXT(create("i score 1.0 schema a text weight 1.0 b tag separator , n numeric sortable"),
                "i ON HASH PREFIX 1  SCHEMA a TEXT b TAG n NUMERIC SORTABLE UNF");
    EXPECT_TEXT(create("i ON JSON NOOFFSETS SCHEMA $.a TEXT SORTABLE"),
                "... NOOFFSETS NOHL SCHEMA $.a TEXT SORTABLE UNF");
    EXPECT_TEXT(create("i SCHEMA v VECTOR HNSW 10 " VECTOR " INITIAL_CAP 9 BLOCK_SIZE 9"),
                "... HNSW 14 " VECTOR " M 16 EF_CONSTRUCTION 200 EF_RUNTIME 10 EPSILON 0.01");
}

UNIT_TEST(schema, a_field_may_be_named_like_an_option)
{
    EXPECT_TEXT(create("i SCHEMA a TEXT SORTABLE weight NUMERIC separator TAG"),
                "... a TEXT SORTABLE weight AS weight NUMERIC separator AS separator TAG");
    EXPECT_TEXT(alter("i SCHEMA a TEXT", "nostem TAG"), "... a TEXT nostem AS nostem TAG");
    EXPECT_TEXT(alter("i SCHEMA a TEXT NOSTEM", "as NUMERIC text TEXT"),
                "... a TEXT NOSTEM as AS as NUMERIC text TEXT");
    EXPECT_TEXT(alter("i SCHEMA a TEXT", "b TAG a TAG"), "Duplicate field in schema - a");
}

UNIT_TEST(schema, errors_name_their_cause)
{
    static const char *const rows[][2] = {
        {"i ON HASH", "No schema found"},
        {"i SCHEMA", "Fields arguments are missing"},
        {"i WHAT SCHEMA a TAG", "Unknown argument `WHAT`; ...SCHEMA..."},
        {"i ON LIST SCHEMA a TAG", "Invalid rule type `LIST`..."},
        {"i PREFIX 9 a SCHEMA a TAG", "Bad arguments for PREFIX...the count is 9, but only 4..."},
        {"i PREFIX a SCHEMA a TAG", "Bad arguments for PREFIX...number of its arguments..."},
        {"i SCORE 2 SCHEMA a TAG", "Invalid score..."},
        {"i SCHEMA a", "Field `a` does not have a type; use TEXT..."},
        {"i SCHEMA a BLOB", "Invalid field type for field `a`: `BLOB`; use TEXT..."},
        {"i SCHEMA a TAG SEPARATOR ab", "Tag separator must be a single character. Got `ab`"},
        {"i SCHEMA a TEXT WEIGHT inf", "Bad arguments for WEIGHT..."},
        {"i SCHEMA a TAG INDEXMISSING NOINDEX", "...both `NOINDEX` and `INDEXMISSING`"},
        {"i SCHEMA v VECTOR TREE 6 " VECTOR, "...similarity algorithm: Unknown argument `TREE`..."},
        {"i SCHEMA v VECTOR FLAT 2 TYPE BIT", "...similarity TYPE: Unknown argument `BIT`..."},
        {"i SCHEMA v VECTOR FLAT 5 " VECTOR, "...got 5 but expected even number..."},
        {"i SCHEMA v VECTOR FLAT 4 TYPE FLOAT32 DIM 4", "...specifying DISTANCE_METRIC argument"},
        {"i SCHEMA v VECTOR FLAT 8 " VECTOR " M 4", "Bad arguments for algorithm FLAT: M"},
        {"i SCHEMA v VECTOR FLAT 8 " VECTOR " INITIAL_CAP -1", "Bad arguments for INITIAL_CAP..."},
        {"i SCHEMA v VECTOR FLAT 8 " VECTOR " DIM 32769", "Bad arguments for DIM..."},
        {"i SCHEMA v VECTOR HNSW 8 " VECTOR " M 1", "Bad arguments for M..."},
        {"i SCHEMA v VECTOR HNSW 8 " VECTOR " EF_RUNTIME 65537", "Bad arguments for EF_RUNTIME..."},
        {"i TEMPORARY 5 SCHEMA a TAG", "ERR TEMPORARY is not supported..."},
        {"i SCHEMA a GEOSHAPE", "ERR GEOSHAPE is not supported..."},
        {"i SCHEMA a TEXT PHONETIC dm:xx", "...dm:en..."},
        {"i SCHEMA v VECTOR HNSW 8 " VECTOR " COMPRESSION SQ8", "...use TYPE FLOAT16 or INT8"},
        {"i SCHEMA v VECTOR HNSW 8 " VECTOR " RERANK TRUE", "ERR RERANK is not supported..."},
        {"i SCHEMA v VECTOR HNSW 8 " VECTOR " REDUCE 2", "...for algorithm HNSW: REDUCE"},
        {"i SCHEMA v VECTOR SVS-VAMANA 8 " VECTOR " M 4", "...for algorithm SVS-VAMANA: M"},
        {"i SCHEMA v VECTOR SVS-VAMANA 8 " VECTOR " COMPRESSION zip", "...argument `zip`..."},
        {"i SCHEMA v VECTOR SVS-VAMANA 8 " VECTOR " REDUCE 2", "REDUCE is irrelevant..."},
        {"i SCHEMA v VECTOR SVS-VAMANA 8 " VECTOR " TRAINING_THRESHOLD 1024", "...irrelevant..."},
        {"i SCHEMA v VECTOR SVS-VAMANA 8 " VECTOR " GRAPH_MAX_DEGREE 0", "...GRAPH_MAX_DEGREE..."},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        EXPECT_TEXT(create(rows[i][0]), rows[i][1]);
    }
}

/* Creates an index whose arguments have a numbered part that is repeated. */
static const char *create_repeated(const char *before, const char *type, int count,
                                   const char *after)
{
    struct buf line = {0};
    buf_append_format(&line, "%s", before);
    for (int i = 0; i < count; i++) {
        buf_append_format(&line, " f%d %s", i, type);
    }
    buf_append_format(&line, " %s%c", after, '\0');
    const char *result = create((const char *)buf_slice(&line).bytes);
    buf_deinit(&line);
    return result;
}

UNIT_TEST(schema, a_definition_is_bounded)
{
    EXPECT_TEXT(create_repeated("i SCHEMA", "TAG", 1024, ""), "... f1023 TAG");
    EXPECT_TEXT(create_repeated("i SCHEMA", "TAG", 1025, ""), "Schema is limited to 1024 fields");
    EXPECT_TEXT(create_repeated("i SCHEMA", "TEXT", 128, ""), "... f127 TEXT");
    EXPECT_TEXT(create_repeated("i SCHEMA", "TEXT", 129, ""), "...limited to 128 TEXT fields");
    EXPECT_TEXT(create_repeated("i PREFIX 1025", "", 1025, "SCHEMA a TAG"), "...is 1024 items");
    EXPECT_TEXT(create_repeated("i STOPWORDS 1025", "", 1025, "SCHEMA a TAG"), "...is 1024 items");
    char long_word[600] = "";
    memset(long_word, 'x', sizeof(long_word) - 1);
    EXPECT_TEXT(create_repeated("i PREFIX 1000", long_word, 500, "SCHEMA a TAG"),
                "...the limit is 262144...");
}

UNIT_TEST(schema, fields_and_keys_are_found)
{
    struct search_error error = {""};
    struct schema *schema =
        schema_parse(words_of("i PREFIX 2 ab c SCHEMA z TEXT p AS m TAG a TEXT Z NUMERIC"), &error);
    CU_ASSERT_PTR_NOT_NULL_FATAL(schema);
    for (uint32_t i = 0; i < 4; i++) {
        CU_ASSERT(schema_find_field(schema, schema->fields[i].name) == &schema->fields[i]);
    }
    CU_ASSERT(schema_find_field(schema, SLICE_LITERAL("p")) == NULL);
    CU_ASSERT(schema->fields[2].text_id == 1 && schema->text_fields_count == 2);
    CU_ASSERT(schema_covers_key(schema, SLICE_LITERAL("ab")));
    CU_ASSERT(schema_covers_key(schema, SLICE_LITERAL("cd")));
    CU_ASSERT(!schema_covers_key(schema, SLICE_LITERAL("a")));
    schema_destroy(schema);
    EXPECT_TEXT(describe(schema_decode(SLICE_LITERAL("\x09i"), &error), &error), "...is damaged");
}

UNIT_TEST(schema, vamana_becomes_hnsw)
{
    EXPECT_TEXT(create("i SCHEMA v VECTOR SVS-VAMANA 20 " VECTOR " GRAPH_MAX_DEGREE 40 "
                       "CONSTRUCTION_WINDOW_SIZE 250 SEARCH_WINDOW_SIZE 30 EPSILON 0.5 "
                       "COMPRESSION LeanVec4x8 REDUCE 2 TRAINING_THRESHOLD 2048"),
                "... M 20 EF_CONSTRUCTION 250 EF_RUNTIME 30 EPSILON 0.5");
}

UNIT_TEST(schema, level_6_keeps_its_errors)
{
    static const char *const rows[][2] = {
        {"i SCHEMA v VECTOR SVS-VAMANA 6 " VECTOR, "ERR SVS-VAMANA is not supported..."},
        {"i SCHEMA v VECTOR FLAT 2 TYPE uint8", "ERR UINT8 is not supported..."},
        {"i SCHEMA v VECTOR FLAT 2 TYPE BIT", "...use FLOAT32, FLOAT64, FLOAT16 or BFLOAT16"},
        {"i SCHEMA a GEOSHAPE", "ERR GEOSHAPE is not supported by Quorum; leave it out"},
        {"i TEMPORARY 5 SCHEMA a TAG", "ERR TEMPORARY is not supported by Quorum; leave it out"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct search_error error = {""};
        EXPECT_TEXT(describe(schema_parse_at(words_of(rows[i][0]), 6, &error), &error), rows[i][1]);
    }
}

UNIT_TEST(schema, the_basic_grammar_gives_the_errors_of_level_5)
{
    static const char *const rows[][2] = {
        {"i LANGUAGE chinese SCHEMA a TAG", "ERR LANGUAGE chinese is not supported..."},
        {"i SCHEMA a TEXT PHONETIC dm:en", "ERR PHONETIC is not supported..."},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct search_error error = {""};
        EXPECT_TEXT(describe(schema_parse_at(words_of(rows[i][0]), 5, &error), &error), rows[i][1]);
    }
}
