/* json_pack.c -- see json_pack.h. */
#include "kv/json/json_pack.h"

#include "base/number.h"
#include "base/utf8.h"
#include "kv/json/json_tree.h"

void json_pack_null(struct buf *out)
{
    buf_append_byte(out, JSON_TAG_NULL);
}

void json_pack_boolean(struct buf *out, bool value)
{
    buf_append_byte(out, value ? JSON_TAG_TRUE : JSON_TAG_FALSE);
}

static void put_integer(struct buf *out, const char *text, size_t size)
{
    buf_append_byte(out, (uint8_t)(JSON_TAG_INTEGER + size));
    buf_append(out, text, size);
}

void json_pack_integer(struct buf *out, int64_t value)
{
    char text[NUMBER_INT64_BYTES];
    put_integer(out, text, number_format_int64(value, text));
}

void json_pack_unsigned(struct buf *out, uint64_t value)
{
    char text[NUMBER_INT64_BYTES];
    put_integer(out, text, number_format_uint64(value, text));
}

void json_pack_double(struct buf *out, double value)
{
    json_set_double(buf_reserve(out, 1 + sizeof(value)), value);
    buf_commit(out, 1 + sizeof(value));
}

void json_pack_string(struct buf *out, struct slice text)
{
    const bool is_plain = utf8_json_bytes(text) == text.size;
    if (is_plain && text.size < JSON_TAG_INTEGER) {
        buf_append_byte(out, (uint8_t)text.size);
    } else {
        buf_append_byte(out, is_plain ? JSON_TAG_PLAIN : JSON_TAG_ESCAPED);
        bytes_put_u32(out, (uint32_t)text.size);
    }
    buf_append_slice(out, text);
}

size_t json_pack_begin(struct buf *out, enum json_kind kind)
{
    json_set_head(buf_reserve(out, JSON_HEAD_BYTES), kind == JSON_KIND_OBJECT, 0);
    buf_commit(out, JSON_HEAD_BYTES);
    return buf_size(out) - JSON_HEAD_BYTES;
}

void json_pack_end(struct buf *out, size_t mark)
{
    uint8_t *head = out->bytes + out->head + mark;
    ASSERT(buf_size(out) - mark < JSON_PACKED_BYTES_MAX);
    json_set_head(head, json_tag_is_object(head[0]), buf_size(out) - mark - JSON_HEAD_BYTES);
}

static void put_copy(struct buf *out, struct json_walk *walk, struct slice value, uint32_t depth)
{
    const uint8_t tag = value.bytes[0];
    if (tag == JSON_TAG_STRING_TREE) {
        const size_t mark = buf_size(out);
        buf_append_byte(out, JSON_TAG_ESCAPED); /* which is also right if nothing needs one */
        bytes_put_u32(out, 0);
        for (struct json_runs runs = json_runs_of(value); json_runs_fill(&runs, walk);
             runs.run.size = 0) {
            buf_append_slice(out, runs.run);
        }
        bytes_set_u32(out->bytes + out->head + mark + 1,
                      (uint32_t)(buf_size(out) - mark - JSON_LONG_HEAD_BYTES));
    } else if (!json_tag_has_children(tag)) {
        buf_append_slice(out, value);
    } else if (depth >= JSON_DEPTH_MAX) {
        json_pack_null(out);
    } else {
        const size_t mark =
            json_pack_begin(out, json_tag_is_object(tag) ? JSON_KIND_OBJECT : JSON_KIND_ARRAY);
        struct json_runs runs = json_runs_of(value);
        for (uint32_t size; json_runs_fill(&runs, walk) && (size = json_value_size(runs.run)) > 0;
             runs.run = json_after(runs.run, size)) {
            put_copy(out, walk, slice_of(runs.run.bytes, size), depth + 1);
        }
        json_pack_end(out, mark);
    }
}

void json_pack_node(struct buf *out, struct json_node node)
{
    if (node.document == NULL || container_count(node.document) == 1) {
        buf_append_slice(out, json_packed_bytes(node));
        return;
    }
    struct json_walk walk = json_walk_of(node.document);
    put_copy(out, &walk, json_packed_bytes(node), node.depth);
}
