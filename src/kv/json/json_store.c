/* json_store.c -- see json_store.h. */
#include "kv/json/json_store.h"

#include "base/pause.h"
#include "kv/json/json_index.h"
#include "kv/json/json_pack.h"

bool json_has_long_name(struct slice members)
{
    for (uint32_t size; (size = json_member_size(members)) > 0;
         members = json_after(members, size)) {
        if (members.bytes[0] == JSON_TAG_STRING_TREE) {
            return true;
        }
    }
    return false;
}

void json_store_object(struct container *document, struct slice members, struct slice index,
                       struct buf *out)
{
    uint8_t reference[1 + 2 * JSON_ENTRY_BYTES] = {JSON_TAG_OBJECT_TREE};
    json_tree_set_entry(reference + 1, json_tree_build(document, JSON_SHAPE_MEMBERS, members));
    json_tree_set_entry(reference + 1 + JSON_ENTRY_BYTES,
                        json_tree_build(document, JSON_SHAPE_INDEX, index));
    buf_append(out, reference, sizeof(reference));
}

/* Stores the content of a value in trees. Its reference replaces what follows the mark. */
static void put_tree(struct container *document, uint8_t tag, struct slice content, struct buf *out,
                     size_t mark)
{
    uint8_t reference[1 + 2 * JSON_ENTRY_BYTES] = {tag};
    json_tree_set_entry(reference + 1,
                        json_tree_build(document, json_tree_of(reference).shape, content));
    if (tag == JSON_TAG_OBJECT_TREE) {
        struct buf index = {0};
        (void)json_index_sort(json_walk_of(document), content, NULL, &index);
        json_tree_set_entry(reference + 1 + JSON_ENTRY_BYTES,
                            json_tree_build(document, JSON_SHAPE_INDEX, buf_slice(&index)));
        buf_deinit(&index);
    }
    buf_truncate(out, mark);
    buf_append(out, reference, json_value_size(slice_of(reference, sizeof(reference))));
}

static void put_run(struct container *document, struct slice run, struct buf *out);

/* Children move into trees first, which may let their parent stay inline. */
static void put_large(struct container *document, struct slice value, struct buf *out)
{
    if (value.bytes[0] < JSON_TAG_ARRAY) {
        put_tree(document, JSON_TAG_STRING_TREE, json_content(value), out, buf_size(out));
        return;
    }
    const bool is_object = json_tag_is_object(value.bytes[0]);
    const size_t mark = json_pack_begin(out, is_object ? JSON_KIND_OBJECT : JSON_KIND_ARRAY);
    put_run(document, json_content(value), out);
    const struct slice content = json_after(buf_slice(out), mark + JSON_HEAD_BYTES);
    if (JSON_HEAD_BYTES + content.size > JSON_INLINE_BYTES_MAX ||
        (is_object && json_has_long_name(content))) {
        put_tree(document, is_object ? JSON_TAG_OBJECT_TREE : JSON_TAG_ARRAY_TREE, content, out,
                 mark);
    } else {
        json_pack_end(out, mark);
    }
}

static void put_run(struct container *document, struct slice run, struct buf *out)
{
    size_t small = 0; /* bytes at the front that are copied as they are */
    for (uint32_t size; (size = json_value_size(json_after(run, small))) > 0;) {
        pause_after(PAUSE_NUMBER_BYTES);
        if (size <= JSON_INLINE_BYTES_MAX) {
            small += size;
            continue;
        }
        pause_append(out, slice_of(run.bytes, small));
        put_large(document, slice_of(run.bytes + small, size), out);
        run = json_after(run, small + size);
        small = 0;
    }
    pause_append(out, slice_of(run.bytes, small));
}

struct slice json_store(struct container *document, struct slice values, struct buf *scratch)
{
    if (values.size <= JSON_INLINE_BYTES_MAX) {
        return values;
    }
    if (blocks_get(document, 0).size == 0) {
        blocks_put(document, 0, slice_of(&(uint8_t){JSON_LAYOUT_VERSION}, 1));
    }
    put_run(document, values, scratch);
    return buf_slice(scratch);
}
