/* fuzz_http_json.c -- JSON objects as they come in: however they are cut the same is read, and what
 * is read is what jansson reads (H18).
 */
#include <jansson.h>

#include "fuzz/fuzz.h"
#include "net/http/http_json.h"

static const char *read_json(struct http_json *json, struct slice text, size_t piece_bytes)
{
    http_json_init(json);
    while (text.size > 0) {
        struct slice piece = fuzz_copy(fuzz_take(&text, piece_bytes));
        http_json_read(json, piece);
        fuzz_free(piece);
    }
    return http_json_end(json);
}

/* Where jansson is no measure: it refuses names with a zero byte and a byte-order mark, and reads
 * over a zero byte behind a number. */
static bool is_beyond_jansson(struct slice text)
{
    return memchr(text.bytes, 0, text.size) != NULL ||
           memmem(text.bytes, text.size, "\\u0000", 6) != NULL ||
           (text.size > 0 && text.bytes[0] == 0xef);
}

static enum http_json_kind kind_of(const json_t *value)
{
    switch (json_typeof(value)) {
    case JSON_STRING:
        return HTTP_JSON_STRING;
    case JSON_INTEGER:
    case JSON_REAL:
        return HTTP_JSON_NUMBER;
    case JSON_TRUE:
        return HTTP_JSON_TRUE;
    case JSON_FALSE:
        return HTTP_JSON_FALSE;
    case JSON_NULL:
        return HTTP_JSON_NULL;
    case JSON_OBJECT:
    case JSON_ARRAY:
        break;
    }
    return HTTP_JSON_OTHER;
}

static void compare_members(const struct http_json *json, json_t *root)
{
    const char *name;
    json_t *value;
    FUZZ_CHECK(json_object_size(root) == json->members_count);
    json_object_foreach(root, name, value)
    {
        struct slice text;
        FUZZ_CHECK(http_json_has(json, name));
        FUZZ_CHECK(http_json_find(json, name, &text) == kind_of(value));
        if (json_is_string(value)) {
            FUZZ_CHECK(
                slice_equals(text, slice_of(json_string_value(value), json_string_length(value))));
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    fuzz_quiet();
    struct slice input = slice_of(data, size);
    uint8_t choice = fuzz_take_byte(&input);
    struct http_json whole;
    struct http_json pieces;
    const char *error = read_json(&whole, input, input.size + 1);
    const char *again = read_json(&pieces, input, 1 + choice % 16);
    FUZZ_CHECK((error == NULL) == (again == NULL));
    FUZZ_CHECK(error == NULL || strcmp(error, again) == 0);
    FUZZ_CHECK(slice_equals(buf_slice(&whole.text), buf_slice(&pieces.text)));
    if (!is_beyond_jansson(input)) {
        json_t *root = json_loadb((const char *)input.bytes, input.size, JSON_ALLOW_NUL, NULL);
        if (error == NULL) {
            FUZZ_CHECK(json_is_object(root));
            compare_members(&whole, root);
        } else if (json_is_object(root)) {
            /* Stricter only in these. */
            FUZZ_CHECK(strstr(error, "more than") != NULL || strstr(error, "twice") != NULL ||
                       strstr(error, "too long") != NULL);
        }
        json_decref(root);
    }
    http_json_deinit(&whole);
    http_json_deinit(&pieces);
    return 0;
}
