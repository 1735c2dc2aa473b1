/* test_document_reader.c -- the values that indexes and replies take out of hashes and JSON. */
#include "base/level.h"
#include "command/search/document_load.h"
#include "command/search/document_reader.h"
#include "command/transfer/transfer.h"
#include "kv/keyspace/keyspace_peek.h"
#include "lib/unit_text.h"
#include "search/language.h"
#include "unit/command/command_lab.h"

#define VECTOR "VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"

static struct keyspace *keyspace;
static struct buf out;

static struct schema *parse(const char *definition)
{
    enum { WORDS_MAX = 32 };
    struct slice words[WORDS_MAX] = {SLICE_LITERAL("index")};
    const struct text_list list = {words,
                                   1 + unit_text_split(definition, words + 1, WORDS_MAX - 1)};
    struct schema *schema = schema_parse(list, &(struct search_error){{0}});
    CU_ASSERT_PTR_NOT_NULL_FATAL(schema);
    return schema;
}

static const struct item *item(void)
{
    return keyspace_peek(keyspace, 0, SLICE_LITERAL("key"));
}

static void show_field(enum field_type type, const struct field_values *values)
{
    buf_append_format(&out, values->is_missing ? "missing[" : "[");
    for (uint32_t i = 0; i < values->count; i++) {
        const union field_value *value = &values->items[i];
        float elements[2];
        buf_append(&out, "|", i > 0);
        if (type == FIELD_NUMERIC) {
            buf_append_format(&out, "%g", value->number);
        } else if (type == FIELD_GEO) {
            buf_append_format(&out, "%g %g", value->point.longitude, value->point.latitude);
        } else if (type == FIELD_VECTOR) {
            memcpy(elements, value->vector.bytes, sizeof(elements));
            buf_append_format(&out, "%g %g", (double)elements[0], (double)elements[1]);
        } else {
            buf_append_slice(&out, value->text);
        }
    }
    buf_append_byte(&out, ']');
}

/* Describes what an index with this definition takes from the key. */
static const char *read_key(const char *definition)
{
    struct schema *schema = parse(definition);
    struct search_error error = {{0}};
    struct document_reader *reader = document_reader_create(schema, &error);
    uint64_t steps = 0;
    const struct document *document =
        reader == NULL ? NULL : document_reader_read(reader, keyspace, item(), &steps);
    if (document == NULL) {
        buf_append_format(&out, "%s", reader == NULL ? error.text : "not covered");
    } else if (document->is_excluded || document->failure != NULL) {
        buf_append_format(&out, "%s", document->is_excluded ? "excluded" : document->failure);
    } else {
        for (uint32_t i = 0; i < schema->fields_count; i++) {
            show_field(schema->fields[i].type, &document->fields[i]);
        }
        if (schema->score_field.size > 0) {
            buf_append_format(&out, " %g %s", document->score, language_name(document->language));
        }
    }
    if (document != NULL && document->expiry_ms != INT64_MAX) {
        buf_append_format(&out, " until %d", (int)document->expiry_ms);
    }
    CU_ASSERT(reader == NULL || document_reader_covers(reader, keyspace, item(), &steps) ==
                                    (document != NULL && !document->is_excluded));
    document_reader_destroy(reader);
    schema_destroy(schema);
    return unit_text_take(&out);
}

static const char *load(const char *name, uint32_t dialect, enum load_form form)
{
    const struct value value = keyspace_item_value(keyspace, item());
    struct schema *schema = parse(value.type == VALUE_TYPE_JSON ? "ON JSON SCHEMA $.a AS alias TAG"
                                                                : "SCHEMA a AS alias TAG");
    struct search_error error = {{0}};
    struct search_work work = {0};
    struct document_loader *loader =
        document_loader_create(schema, slice_of_string(name), dialect, &error);
    if (loader == NULL || !document_load(loader, &value, form, &out, &work)) {
        buf_append_format(&out, "%s%s", work.is_stopped ? "stopped: " : "none", error.text);
    }
    document_loader_destroy(loader);
    schema_destroy(schema);
    return unit_text_take(&out);
}

static void close_lab(void)
{
    buf_deinit(&out);
    command_lab_close();
}

UNIT_TEST(document_reader, reads_and_validates_the_fields_of_a_hash)
{
    keyspace = command_lab_open(LEVEL_LATEST);
    command_lab_run("HSET key t Word n 12 e \"\" g -1.5,2 far 0,86 v AAAAAAAA nan \xff\xff\xff\x7f"
                    "AAAA l German s 0.5");
    EXPECT_TEXT(read_key("SCHEMA t TEXT n NUMERIC e TAG x TAG g GEO v " VECTOR),
                "[Word][12][]missing[][-1.5 2][12.0784 12.0784]");
    EXPECT_TEXT(read_key("SCHEMA t NUMERIC"),
                "Invalid numeric value: 'Word' in field 't'; write...");
    EXPECT_TEXT(read_key("SCHEMA n GEO"), "GEO field 'n' has an invalid geo string...");
    EXPECT_TEXT(read_key("SCHEMA e GEO"), "GEO field 'e' has an invalid geo string...");
    EXPECT_TEXT(read_key("SCHEMA far GEO"), "GEO field 'far' has invalid geo coordinates...");
    EXPECT_TEXT(read_key("SCHEMA t " VECTOR),
                "VECTOR field 't' has a blob of 4 bytes, but needs 8");
    EXPECT_TEXT(read_key("SCHEMA nan " VECTOR), "[nan 12.0784]"); /* Redis indexes it too */
    EXPECT_TEXT(read_key("LANGUAGE_FIELD l SCORE_FIELD s SCHEMA n TAG"), "[12] 0.5 german");
    EXPECT_TEXT(read_key("LANGUAGE_FIELD t SCORE_FIELD t SCHEMA n TAG"), "[12] 1 english");
    EXPECT_TEXT(read_key("PREFIX 1 x SCHEMA n TAG"), "not covered");
    EXPECT_TEXT(read_key("ON JSON SCHEMA $.n TAG"), "not covered");
    close_lab();
}

UNIT_TEST(document_reader, reads_and_validates_json_values)
{
    keyspace = command_lab_open(LEVEL_LATEST);
    command_lab_run("JSON.SET key $ {\"t\":[\"a\",null,true],\"n\":[1,2.5],\"z\":null,\"e\":[],"
                    "\"m\":[[1,2],null,[3,4]],\"o\":{\"g\":\"1,2\"},\"l\":\"french\"}");
    EXPECT_TEXT(read_key("ON JSON SCHEMA $.t TAG $.n NUMERIC $..g GEO $.z TEXT $.e TAG $.e[*] TAG"),
                "[a|true][1|2.5][1 2][][]missing[]");
    EXPECT_TEXT(read_key("ON JSON SCHEMA $.n " VECTOR " $.m[*] " VECTOR), "[1 2.5][1 2|3 4]");
    EXPECT_TEXT(read_key("ON JSON SCHEMA $.m " VECTOR), "[1 2|3 4]");
    EXPECT_TEXT(read_key("ON JSON SCHEMA $.e " VECTOR), "...an array of 0 elements, but needs 2");
    EXPECT_TEXT(read_key("ON JSON SCHEMA $.t TEXT"), "TEXT field '$.t' ... of type boolean");
    EXPECT_TEXT(read_key("ON JSON SCHEMA $.n TAG"), "TAG field '$.n' ... of type integer");
    EXPECT_TEXT(read_key("ON JSON SCHEMA $.o TEXT"), "... of type object");
    EXPECT_TEXT(read_key("ON JSON SCHEMA $.m NUMERIC"), "... of type array");
    EXPECT_TEXT(read_key("ON JSON SCHEMA $.l NUMERIC"), "... of type string");
    EXPECT_TEXT(read_key("ON JSON LANGUAGE_FIELD $.l SCORE_FIELD $.n[1] SCHEMA $.z TAG"),
                "[] 2.5 french");
    EXPECT_TEXT(read_key("ON JSON SCHEMA $.t TAG $.[ TAG"), "Invalid JSONPath '$.[' at offset ...");
    close_lab();
}

UNIT_TEST(document_reader, follows_the_filter_and_the_expiry_of_fields)
{
    keyspace = command_lab_open(LEVEL_LATEST);
    command_lab_run("HSET key a 1 b 2 c x");
    EXPECT_TEXT(read_key("FILTER @n<2&&startswith(@__key,'ke') SCHEMA a AS n NUMERIC"), "[1]");
    EXPECT_TEXT(read_key("FILTER @c=='y' SCHEMA a TAG"), "not covered");
    EXPECT_TEXT(read_key("FILTER @unknown>0 SCHEMA a TAG"), "not covered");
    EXPECT_TEXT(read_key("FILTER @a< SCHEMA a TAG"), "...offset...");
    command_lab_run("PEXPIREAT key 300");
    command_lab_run("HPEXPIREAT key 100 FIELDS 1 a");
    command_lab_run("HPEXPIREAT key 200 FIELDS 1 b");
    EXPECT_TEXT(read_key("SCHEMA a TAG b TAG"), "[1][2] until 100");
    EXPECT_TEXT(read_key("FILTER !exists(@a) SCHEMA b TAG"), "excluded until 100");
    keyspace_set_clock(keyspace, 100);
    EXPECT_TEXT(read_key("FILTER !exists(@a) SCHEMA a TAG b TAG"), "missing[][2] until 200");
    keyspace_set_clock(keyspace, 200);
    EXPECT_TEXT(read_key("SCHEMA b TAG"), "missing[] until 300");
    EXPECT_TEXT(load("alias", 1, LOAD_AS_REPLIED), "none");
    const struct value value = keyspace_item_value(keyspace, item());
    CU_ASSERT_EQUAL(document_load_all(&value, 1, &out, &(struct search_work){0}), 1);
    EXPECT_TEXT(unit_text_take(&out), "\1c\1x");
    close_lab();
}

UNIT_TEST(document_reader, loads_json_values_by_dialect)
{
    keyspace = command_lab_open(LEVEL_LATEST);
    command_lab_run("JSON.SET key $ {\"a\":[\"x\",\"y\"],\"b\":true,\"d\":3.0,\"z\":null}");
    EXPECT_TEXT(load("alias", 2, LOAD_AS_REPLIED), "[\"x\",\"y\"]");
    EXPECT_TEXT(load("alias", 3, LOAD_AS_REPLIED), "[[\"x\",\"y\"]]");
    EXPECT_TEXT(load("alias", 3, LOAD_FIRST_VALUE), "x");
    EXPECT_TEXT(load("$.a[*]", 2, LOAD_AS_REPLIED), "x");
    EXPECT_TEXT(load("$.a[*]", 3, LOAD_AS_REPLIED), "[\"x\",\"y\"]");
    EXPECT_TEXT(load("$.b", 2, LOAD_AS_REPLIED), "1");
    EXPECT_TEXT(load("$.d", 2, LOAD_AS_REPLIED), "3");
    EXPECT_TEXT(load("$.z", 2, LOAD_AS_REPLIED), "none");
    EXPECT_TEXT(load("$.q", 3, LOAD_AS_REPLIED), "none");
    EXPECT_TEXT(load("b", 2, LOAD_AS_REPLIED), "none");
    EXPECT_TEXT(load("$.[", 2, LOAD_AS_REPLIED), "noneInvalid JSONPath ...");
    close_lab();
}

UNIT_TEST(document_reader, bounds_paths_that_multiply_their_matches)
{
#define TEN "[0,0,0,0,0,0,0,0,0,0]"
    keyspace = command_lab_open(LEVEL_LATEST);
    command_lab_run("JSON.SET key $ [[[[[[[[\"%0200d\"]]]]]]]]", 0);
    EXPECT_TEXT(read_key("ON JSON SCHEMA $" TEN TEN TEN TEN TEN TEN TEN TEN " TEXT"),
                "... beyond 64 MB...");
    EXPECT_TEXT(read_key("ON JSON SCHEMA $" TEN TEN TEN TEN TEN TEN TEN TEN ".x TEXT"),
                "... has a path that visits too many values...");
    EXPECT_TEXT(load("$" TEN TEN TEN TEN TEN TEN TEN TEN, 3, LOAD_AS_REPLIED),
                "stopped: ERR the path ... too much of one document...");
#undef TEN
    close_lab();
}

UNIT_TEST(document_reader, reads_json_documents_that_have_arrived_in_part)
{
    keyspace = command_lab_open(LEVEL_LATEST);
    command_lab_run("JSON.SET key $ {\"a\":[],\"s\":\"\"}");
    for (uint32_t i = 0; i < 100; i++) {
        command_lab_run("JSON.ARRAPPEND key $.a \"%0200u\"", i);
        command_lab_run("JSON.STRAPPEND key $.s \"%0200u\"", i);
    }
    struct slot_set slots = {0};
    slot_set_add_range(&slots, (struct slot_range){0, HASH_SLOTS - 1});
    struct transfer_sender *sender = transfer_sender_create(keyspace, &slots);
    transfer_sender_set_large_bytes(sender, 1);
    transfer_sender_finish(sender);
    keyspace = keyspace_create(2);
    keyspace_set_settings(keyspace, LEVEL_LATEST, 0);
    uint32_t incomplete = 0;
    bool is_complete = false;
    while (!transfer_sender_progress(sender).is_level) {
        transfer_sender_step(sender, &out, 1);
        CU_ASSERT_FATAL(transfer_apply(&(struct transfer_target){.keyspace = keyspace},
                                       buf_slice(&out)) == RESULT_OK);
        buf_clear(&out);
        if (item() != NULL) {
            is_complete = unit_text_matches(
                read_key("ON JSON FILTER !exists(@t) SCHEMA $.a TAG $.s TEXT $..n AS t " VECTOR),
                "[...098|...099][...099]missing[]");
            incomplete += !is_complete;
        }
    }
    CU_ASSERT(is_complete && incomplete > 0);
    transfer_sender_destroy(sender);
    keyspace_destroy(keyspace);
    close_lab();
}
