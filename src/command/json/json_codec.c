/* json_codec.c -- JSON documents in the RDB encoding ReJSON-RL.
 *
 * Version 3 is the JSON text. Version 2 adds the definition of an index, which RedisJSON ignores
 * too. Version 4 is CBOR.
 */
#include "command/module_types.h"
#include "kv/json/json_cbor.h"
#include "kv/json/json_change.h"
#include "kv/json/json_parse.h"
#include "kv/json/json_print.h"

enum { VERSION_WITH_INDEX = 2, VERSION_TEXT = 3, VERSION_CBOR = 4 };

static void write_value(const struct container *container, struct buf *out)
{
    struct buf text = {0};
    const struct json_printer printer = {.out = &text, .size_max = SIZE_MAX};
    const bool is_whole = json_print(&printer, json_root(container));
    ASSERT(is_whole);
    module_put_string(out, buf_slice(&text));
    buf_deinit(&text);
}

static const char *check_version(uint32_t version)
{
    if (version > VERSION_CBOR) {
        return "its JSON encoding is newer than ReJSON-RL version 4, the latest that Quorum reads";
    }
    if (version == 0) {
        return "its JSON encoding is ReJSON-RL version 0, which Quorum does not read; load and "
               "save it with RedisJSON 2 first";
    }
    return version == 1 ? "its JSON encoding is ReJSON-RL version 1, which Quorum does not read"
                        : NULL;
}

/* Returns the problem, or NULL. */
static const char *read_document(struct slice field, bool is_cbor, struct container *container)
{
    struct buf text = {0};
    struct buf packed = {0};
    struct json_parsed parsed;
    const char *problem = is_cbor ? json_translate_cbor(field, &text) : NULL;
    if (problem == NULL && !json_parse(is_cbor ? buf_slice(&text) : field, &packed, &parsed)) {
        problem = parsed.problem == json_too_deep ? json_too_deep : "it is not valid JSON";
    }
    buf_deinit(&text);
    if (problem == json_too_deep) {
        problem = "the JSON document nests deeper than 128 levels";
    } else if (problem == NULL && json_growth(buf_slice(&packed)) > JSON_DOCUMENT_BYTES_MAX) {
        problem = "the JSON document is larger than 256 MB";
    } else if (problem == NULL) {
        json_replace(container, (struct json_location){0}, buf_slice(&packed));
    }
    buf_deinit(&packed);
    return problem;
}

static void read_value(struct module_reader *reader, struct container *container)
{
    const char *problem = check_version(reader->version);
    (void)module_require(reader, problem == NULL, problem);
    const struct slice field = module_get_string(reader);
    if (reader->problem == NULL) {
        problem = read_document(field, reader->version == VERSION_CBOR, container);
        (void)module_require(reader, problem == NULL, problem);
    }
    if (reader->version == VERSION_WITH_INDEX && module_get_integer(reader) > 0) {
        (void)module_get_string(reader);
        (void)module_get_string(reader);
    }
}

static const struct module json_module = {"ReJSON", 20808, .position = 0, .is_optional = true};

const struct module_type json_module_type = {
    .module = &json_module,
    .codec = {.version = VERSION_TEXT, .write = write_value, .read = read_value},
    .category = "json",
    .group = "json",
    .heading = "JSON",
    .name = "json",
    .one = "JSON document",
    .many = "JSON documents",
    .summary_command = "EXISTS",
};
