/* import_split.c -- see import_split.h. */
#include "cli/import/import_split.h"

#include "base/mem.h"
#include "base/min_max.h"
#include "base/utf8.h"
#include "cli/import/import_load.h"
#include "cli/import/import_series_split.h"
#include "command/sketch/bloom.h"
#include "command/sketch/cuckoo.h"
#include "kv/json/json_print.h"

/* A script has 256 MB of memory, and needs little besides the payload. */
enum { SCRIPT_PAYLOAD_BYTES_MAX = 250 << 20 };

#define SEND(splitter, verb, ...)                                                                  \
    (splitter)->send((splitter)->context,                                                          \
                     (struct slice[]){slice_of_string(verb), (splitter)->key, __VA_ARGS__},        \
                     2 + sizeof((struct slice[]){__VA_ARGS__}) / sizeof(struct slice))

/* ---- Documents ---- */

struct document {
    const struct import_splitter *splitter;
    struct buf path; /* of the value that is being filled */
    struct buf text;
    struct buf scratch;
};

/* Replaces document->text with a value. Returns true if the value is too large for one command:
 * the text is then an empty value of its kind, which fill has to complete. */
static bool print(struct document *document, struct json_node node)
{
    const struct json_printer printer = {.out = &document->text,
                                         .size_max = document->splitter->part_bytes};
    buf_clear(&document->text);
    if (json_print(&printer, node)) {
        return false;
    }
    const enum json_kind kind = json_kind_of(node);
    buf_clear(&document->text);
    buf_append(&document->text,
               kind == JSON_KIND_OBJECT  ? "{}"
               : kind == JSON_KIND_ARRAY ? "[]"
                                         : "\"\"",
               2);
    return true;
}

static bool fill(struct document *document, struct json_node node);

static bool set(struct document *document, struct json_node node)
{
    const bool is_large = print(document, node);
    return SEND(document->splitter, "JSON.SET", buf_slice(&document->path),
                buf_slice(&document->text)) &&
           (!is_large || fill(document, node));
}

static bool fill_object(struct document *document, struct json_node object)
{
    const size_t path_size = buf_size(&document->path);
    struct json_iterator members = json_iterate(object, 0);
    struct json_child member;
    bool is_sent = true;
    while (is_sent && json_next(&members, &member)) {
        buf_append_byte(&document->path, '[');
        utf8_append_json(&document->path, json_get_string(member.name, &document->scratch));
        buf_append_byte(&document->path, ']');
        is_sent = set(document, member.value);
        buf_truncate(&document->path, path_size);
    }
    return is_sent;
}

/* Sends the elements whose texts lie in a buffer, each after its length. */
static bool append_elements(const struct document *document, struct buf *texts, uint32_t count)
{
    enum { HEAD = 3 };
    struct slice *words = mem_alloc_zeroed(HEAD + count, sizeof(*words));
    struct bytes_reader reader = bytes_reader_of(buf_slice(texts));
    words[0] = SLICE_LITERAL("JSON.ARRAPPEND");
    words[1] = document->splitter->key;
    words[2] = buf_slice(&document->path);
    for (uint32_t i = 0; i < count; i++) {
        words[HEAD + i] = bytes_get_slice(&reader);
    }
    const bool is_sent = document->splitter->send(document->splitter->context, words, HEAD + count);
    mem_free(words);
    buf_clear(texts);
    return is_sent;
}

static bool fill_array(struct document *document, struct json_node array)
{
    const size_t path_size = buf_size(&document->path);
    const uint32_t total = json_count(array);
    struct json_iterator elements = json_iterate(array, 0);
    struct json_child element;
    struct buf texts = {0};
    uint32_t count = 0;
    uint64_t weight = 0;
    bool is_sent = true;
    while (is_sent && json_next(&elements, &element)) {
        const bool is_large = print(document, element.value);
        bytes_put_slice(&texts, buf_slice(&document->text));
        count++;
        weight += import_text_weight(buf_size(&document->text));
        if (is_large || weight >= document->splitter->part_bytes || element.position + 1 == total) {
            is_sent = append_elements(document, &texts, count);
            weight = count = 0;
        }
        if (is_large && is_sent) {
            buf_append_format(&document->path, "[%u]", element.position);
            is_sent = fill(document, element.value);
            buf_truncate(&document->path, path_size);
        }
    }
    buf_deinit(&texts);
    return is_sent;
}

static bool fill_string(struct document *document, struct json_node string)
{
    enum { ESCAPE_BYTES_MAX = 6 };
    const struct slice all = json_get_string(string, &document->scratch);
    bool is_sent = true;
    for (size_t at = 0, end = 0; is_sent && at < all.size; at = end) {
        end = min_u64(all.size, at + document->splitter->part_bytes / ESCAPE_BYTES_MAX);
        while (end < all.size && (all.bytes[end] & 0xc0) == 0x80) { /* within a character */
            end++;
        }
        buf_clear(&document->text);
        utf8_append_json(&document->text, slice_of(all.bytes + at, end - at));
        is_sent = SEND(document->splitter, "JSON.STRAPPEND", buf_slice(&document->path),
                       buf_slice(&document->text));
    }
    return is_sent;
}

static bool fill(struct document *document, struct json_node node)
{
    const enum json_kind kind = json_kind_of(node);
    return kind == JSON_KIND_OBJECT  ? fill_object(document, node)
           : kind == JSON_KIND_ARRAY ? fill_array(document, node)
                                     : fill_string(document, node);
}

/* Whether every path below a value, as fill writes it, has at most this many bytes. */
static bool are_paths_within(struct json_node node, uint64_t bytes_max, struct buf *scratch)
{
    enum { BRACKETS_AND_INDEX_BYTES = 12 };
    struct json_iterator children = json_iterate(node, 0);
    for (struct json_child child; json_next(&children, &child);) {
        const uint64_t bytes =
            BRACKETS_AND_INDEX_BYTES + utf8_json_bytes(json_get_string(child.name, scratch));
        if (bytes >= bytes_max || !are_paths_within(child.value, bytes_max - bytes, scratch)) {
            return false;
        }
    }
    return true;
}

static bool split_document(const struct import_splitter *splitter, const struct container *value)
{
    struct document document = {.splitter = splitter};
    buf_append_byte(&document.path, '$');
    const bool is_sent = set(&document, json_root(value));
    buf_deinit(&document.path);
    buf_deinit(&document.text);
    buf_deinit(&document.scratch);
    return is_sent;
}

/* ---- Filters and sketches ---- */

static bool is_filter(enum value_type type)
{
    return type == VALUE_TYPE_BLOOM || type == VALUE_TYPE_CUCKOO;
}

/* The first chunk is the header. A cursor is the end of its chunk among the layers' bytes, plus 1.
 */
static bool split_filter(const struct import_splitter *splitter, const struct container *filter)
{
    const bool is_bloom = filter->type == VALUE_TYPE_BLOOM;
    const char *verb = is_bloom ? "BF.LOADCHUNK" : "CF.LOADCHUNK";
    struct bloom bloom;
    struct cuckoo cuckoo;
    struct buf chunk = {0};
    bool is_sent = is_bloom ? bloom_open(&bloom, filter) : cuckoo_open(&cuckoo, filter);
    if (is_sent && is_bloom) {
        bloom_put_header(&bloom, filter, &chunk);
    } else {
        sketch_append(filter, 0, CUCKOO_HEADER_BYTES, &chunk);
    }
    for (uint64_t end = 0; is_sent && buf_size(&chunk) > 0; end += buf_size(&chunk)) {
        char cursor[NUMBER_INT64_BYTES];
        is_sent = SEND(splitter, verb, slice_of(cursor, number_format_uint64(end + 1, cursor)),
                       buf_slice(&chunk));
        const struct filter_span span =
            is_bloom ? bloom_locate(filter, end) : cuckoo_locate(&cuckoo, end);
        buf_clear(&chunk);
        sketch_append(filter, span.offset, min_u64(span.size, splitter->part_bytes), &chunk);
    }
    buf_deinit(&chunk);
    return is_sent;
}

static bool split_payload(const struct import_splitter *splitter,
                          const struct import_rdb_item *item)
{
    struct buf payload = {0};
    import_put_payload(&payload, item);
    const struct slice all = buf_slice(&payload);
    bool is_sent = true;
    for (size_t at = 0; is_sent && at < all.size; at += splitter->part_bytes) {
        is_sent = SEND(splitter, "APPEND",
                       slice_of(all.bytes + at, min_u64(splitter->part_bytes, all.size - at)));
    }
    buf_deinit(&payload);
    return is_sent;
}

/* ---- All types ---- */

bool import_split_gathers_payload(const struct import_rdb_item *item)
{
    return item->module != NULL && item->module->type != VALUE_TYPE_JSON &&
           !is_filter(item->module->type) && !import_series_can_split(item->module);
}

bool import_split_is_possible(const struct import_rdb_item *item, uint64_t bulk_max)
{
    if (item->module->type == VALUE_TYPE_JSON) {
        struct buf scratch = {0};
        const bool is_possible = are_paths_within(json_root(item->module), bulk_max, &scratch);
        buf_deinit(&scratch);
        return is_possible;
    }
    return !import_split_gathers_payload(item) ||
           import_payload_size(item) <= min_u64(bulk_max, SCRIPT_PAYLOAD_BYTES_MAX);
}

bool import_split(const struct import_splitter *splitter, const struct import_rdb_item *item)
{
    if (item->module->type == VALUE_TYPE_JSON) {
        return split_document(splitter, item->module);
    }
    if (import_series_can_split(item->module)) {
        return import_series_split(splitter, item->module);
    }
    return is_filter(item->module->type) ? split_filter(splitter, item->module)
                                         : split_payload(splitter, item);
}
