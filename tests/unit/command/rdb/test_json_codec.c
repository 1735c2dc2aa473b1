/* test_json_codec.c -- the versions of the RDB encoding of JSON documents. */
#include "command/module_types.h"
#include "kv/json/json_limits.h"
#include "kv/types/container_types.h"
#include "lib/unit.h"

/* Reads fields and frees them. Returns the problem, or "" if the value is written as the text. */
static const char *read_fields(uint32_t version, struct buf *fields, const char *text)
{
    struct bytes_reader bytes = bytes_reader_of(buf_slice(fields));
    struct module_reader reader = {.bytes = &bytes, .version = version};
    struct container *document = container_create(VALUE_TYPE_JSON, 1);
    module_type_of(VALUE_TYPE_JSON)->codec.read(&reader, document);
    if (reader.problem == NULL) {
        struct buf written = {0};
        CU_ASSERT_EQUAL(bytes_left(&bytes), 0);
        buf_clear(fields);
        module_put_string(fields, slice_of_string(text));
        module_type_of(VALUE_TYPE_JSON)->codec.write(document, &written);
        CU_ASSERT(slice_equals(buf_slice(&written), buf_slice(fields)));
        buf_deinit(&written);
    }
    container_free(document);
    buf_deinit(fields);
    return reader.problem == NULL ? "" : reader.problem;
}

static const char *read_string(uint32_t version, const char *field, const char *text)
{
    struct buf fields = {0};
    module_put_string(&fields, slice_of_string(field));
    return read_fields(version, &fields, text);
}

UNIT_TEST(json_codec, reads_versions_2_to_4)
{
    const char *text = "{\"a\":[1,1.5]}";
    CU_ASSERT_EQUAL(module_type_of(VALUE_TYPE_JSON)->codec.version, 3);
    CU_ASSERT_STRING_EQUAL(read_string(3, "{ \"a\": [1, 1.50] }", text), "");
    CU_ASSERT_STRING_EQUAL(read_string(4, "\xa1\x61\x61\xd8\x40\x42\x01\x02", "{\"a\":[1,2]}"), "");
    for (uint64_t has_index = 0; has_index < 2; has_index++) {
        struct buf fields = {0};
        module_put_string(&fields, slice_of_string(text));
        module_put_integer(&fields, has_index);
        for (uint64_t i = 0; i < 2 * has_index; i++) {
            module_put_string(&fields, SLICE_LITERAL("index"));
        }
        CU_ASSERT_STRING_EQUAL(read_fields(2, &fields, text), "");
    }
}

UNIT_TEST(json_codec, names_what_it_cannot_read)
{
    CU_ASSERT_PTR_NOT_NULL(strstr(read_string(0, "1", ""), "version 0"));
    CU_ASSERT_PTR_NOT_NULL(strstr(read_string(5, "1", ""), "newer than ReJSON-RL version 4"));
    CU_ASSERT_PTR_NOT_NULL(strstr(read_string(3, "{", ""), "not valid JSON"));
    CU_ASSERT_PTR_NOT_NULL(strstr(read_string(4, "\xa1\x01\x01", ""), "not valid JSON"));
    CU_ASSERT_PTR_NOT_NULL(strstr(read_string(4, "\x82\x01", ""), "cut short"));
    char deep[JSON_DEPTH_MAX + 2] = {0};
    for (uint32_t version = 3; version <= 4; version++) {
        memset(deep, version == 3 ? '[' : 0x81, sizeof(deep) - 1);
        CU_ASSERT_PTR_NOT_NULL(strstr(read_string(version, deep, ""), "deeper than 128"));
    }
}
