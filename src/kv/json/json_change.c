/* json_change.c -- see json_change.h.
 *
 * A change of an inline value rebuilds the item that contains it, which is the root or an item of a
 * leaf, and stores that again. A change of a tree splices its items, and updates its entry.
 *
 * With damaged entries, any write may hit any block. So every change first reads all that it needs,
 * and afterwards uses only block numbers and offsets, which json_tree.h checks.
 */
#include "kv/json/json_change.h"

#include "base/min_max.h"
#include "base/pause.h"
#include "kv/json/json_index.h"
#include "kv/json/json_pack.h"
#include "kv/json/json_store.h"

/* A value that is a tree, apart from the bytes of its block. */
struct reference {
    struct json_location location;
    struct block_range entries;
    struct json_tree items;
    struct json_tree index;
};

struct target {
    struct container *document;
    struct json_location location;
    struct json_node node;
    struct slice item;       /* that contains the node, with its name if it is a member */
    uint32_t item_depth;     /* 0: it is the root */
    struct json_node holder; /* the tree that has the item */
    uint32_t head_count;
    uint16_t heads[JSON_DEPTH_MAX + 1]; /* offsets in the item of the arrays and objects around */
};

static void add_head(struct target *target)
{
    target->heads[target->head_count++] = (uint16_t)(target->node.bytes - target->item.bytes);
}

static bool find_target(struct container *document, struct json_location location,
                        struct target *target)
{
    target->document = document;
    target->location = location;
    target->node = target->holder = json_root(document);
    target->item = json_packed_bytes(target->node);
    target->item_depth = target->head_count = 0;
    for (uint32_t depth = 0; depth < location.depth; depth++) {
        struct json_child child;
        if (!json_child_at(target->node, location.positions[depth], &child) ||
            child.value.document == NULL) {
            return false;
        }
        if (json_tag_is_tree(target->node.bytes[0])) {
            const uint32_t name_size = child.name.document == NULL ? 0 : child.name.size;
            target->item = slice_of(child.value.bytes - name_size, name_size + child.value.size);
            target->item_depth = depth + 1;
            target->holder = target->node;
            target->head_count = 0;
        } else {
            add_head(target);
        }
        target->node = child.value;
    }
    return target->node.document != NULL;
}

static bool find_kind(struct container *document, struct json_location location,
                      enum json_kind kind, struct target *target)
{
    return find_target(document, location, target) && json_kind_of(target->node) == kind;
}

bool json_locate(const struct container *document, struct json_location location,
                 struct json_node *out)
{
    struct json_child child = {.value = json_root(document)};
    for (uint32_t depth = 0; depth < location.depth; depth++) {
        if (!json_child_at(child.value, location.positions[depth], &child)) {
            return false;
        }
    }
    *out = child.value;
    return true;
}

/* The range of some bytes in the block of a node. */
static struct block_range range_of(struct json_node node, struct slice bytes)
{
    const uint8_t *block = blocks_get(node.document, node.block).bytes;
    return (struct block_range){node.block, (uint32_t)(bytes.bytes - block), (uint32_t)bytes.size};
}

static struct reference reference_of(struct json_node node, const uint32_t *positions)
{
    struct reference reference = {{positions, node.depth},
                                  range_of(node, json_content(json_packed_bytes(node))),
                                  .items = json_tree_of(node.bytes)};
    if (node.bytes[0] == JSON_TAG_OBJECT_TREE) {
        reference.index = json_tree_of_index(node.bytes);
    }
    return reference;
}

/* Lists the blocks of values that are about to be removed. */
static struct json_survey list_blocks(const struct container *document, struct slice values)
{
    struct json_survey survey = {json_walk_of(document), .lists_blocks = true};
    if (container_count(document) > 1) {
        json_survey_run(&survey, values);
    }
    return survey;
}

/* ---- Inline values ---- */

void json_rewrite_root(struct container *document, struct slice value)
{
    struct buf scratch = {0};
    uint8_t block[1 + JSON_ROOT_BYTES_MAX];
    value = value.size <= JSON_ROOT_BYTES_MAX ? value : json_store(document, value, &scratch);
    if (value.size > 0 && value.size < sizeof(block)) {
        block[0] = JSON_LAYOUT_VERSION;
        memcpy(block + 1, value.bytes, value.size);
        const struct block_range all = {0, 0, (uint32_t)blocks_get(document, 0).size};
        json_splice_block(document, all, slice_of(block, 1 + value.size));
    }
    buf_deinit(&scratch);
}

static void finish_tree(struct container *document, const struct reference *reference);

/* Replaces the bytes of the target, or some of its children after add_head, and removes the blocks
 * of the survey. Those go first, so that the new value can have their numbers. */
static void rewrite(const struct target *target, struct slice old, struct slice bytes,
                    struct json_survey survey)
{
    struct container *document = target->document;
    if (bytes.size == old.size) {
        json_splice_block(document, range_of(target->node, old), bytes);
        json_remove_surveyed(document, &survey);
        return;
    }
    const size_t offset = (size_t)(old.bytes - target->item.bytes);
    struct buf item = {0};
    (void)buf_reserve(&item, target->item.size - old.size + bytes.size);
    buf_append(&item, target->item.bytes, offset);
    buf_append_slice(&item, bytes);
    buf_append_slice(&item, json_after(target->item, offset + old.size));
    for (uint32_t i = 0; i < target->head_count; i++) {
        const struct slice around = json_after(target->item, target->heads[i]);
        json_set_head(item.bytes + target->heads[i], json_tag_is_object(around.bytes[0]),
                      json_value_size(around) - JSON_HEAD_BYTES - old.size + bytes.size);
    }
    if (target->item_depth == 0) {
        json_remove_surveyed(document, &survey);
        json_rewrite_root(document, buf_slice(&item));
    } else {
        struct reference holder = reference_of(target->holder, target->location.positions);
        const struct json_span span = {target->location.positions[target->item_depth - 1], 1};
        struct buf scratch = {0};
        json_remove_surveyed(document, &survey);
        json_tree_splice(document, &holder.items, span,
                         json_store(document, buf_slice(&item), &scratch));
        buf_deinit(&scratch);
        finish_tree(document, &holder);
    }
    buf_deinit(&item);
}

static void replace_target(const struct target *target, struct slice value)
{
    const struct slice old = json_packed_bytes(target->node);
    rewrite(target, old, value, list_blocks(target->document, old));
}

/* The bytes of some children of an inline array or object. */
static struct slice select_children(struct json_node parent, uint32_t first, uint32_t count)
{
    return json_select(json_tag_is_object(parent.bytes[0]) ? JSON_SHAPE_MEMBERS
                                                           : JSON_SHAPE_ELEMENTS,
                       json_content(json_packed_bytes(parent)), &(struct json_span){first, count});
}

static void splice_children(struct target *target, struct json_span span, struct slice children)
{
    const struct slice old = select_children(target->node, span.first, span.count);
    add_head(target);
    rewrite(target, old, children, list_blocks(target->document, old));
}

/* ---- Trees ---- */

/* Lists the blocks of an array or object itself, without those of the trees inside. */
static void survey_own_blocks(struct json_survey *survey, const struct reference *reference)
{
    struct json_tree without_children = reference->items;
    without_children.shape = JSON_SHAPE_BYTES;
    json_survey_tree(survey, without_children);
    json_survey_tree(survey, reference->index);
}

/* Makes an array or object inline that has shrunk to a small leaf. */
static void dissolve_tree(struct container *document, const struct reference *reference,
                          struct slice leaf)
{
    struct target target;
    if (!find_target(document, reference->location, &target) ||
        !json_tag_is_tree(target.node.bytes[0])) {
        return;
    }
    struct buf value = {0};
    const size_t mark = json_pack_begin(&value, json_kind_of(target.node));
    buf_append_slice(&value, leaf);
    json_pack_end(&value, mark);
    struct json_survey survey = {json_walk_of(document), .lists_blocks = true};
    survey_own_blocks(&survey, reference);
    rewrite(&target, json_packed_bytes(target.node), buf_slice(&value), survey);
    buf_deinit(&value);
}

/* Writes the entries of a tree that has changed. */
static void finish_tree(struct container *document, const struct reference *reference)
{
    uint8_t bytes[2 * JSON_ENTRY_BYTES] = {0};
    const struct slice entries = slice_of(bytes, reference->entries.size);
    json_tree_set_entry(bytes, reference->items);
    json_tree_set_entry(bytes + JSON_ENTRY_BYTES, reference->index);
    const struct slice block = blocks_get(document, reference->entries.number);
    if (reference->entries.offset + entries.size <= block.size &&
        memcmp(block.bytes + reference->entries.offset, bytes, entries.size) != 0) {
        json_splice_block(document, reference->entries, entries);
    }
    if (reference->items.height > 0 || reference->items.shape == JSON_SHAPE_BYTES) {
        return;
    }
    const struct slice leaf = json_tree_seek(document, reference->items, 0).bytes;
    if (leaf.size <= JSON_INLINE_BYTES_MAX / 2 &&
        !(reference->items.shape == JSON_SHAPE_MEMBERS && json_has_long_name(leaf))) {
        dissolve_tree(document, reference, leaf);
    }
}

static void insert_values(struct container *document, struct json_tree *tree, uint32_t position,
                          struct slice values)
{
    struct buf scratch = {0};
    json_tree_splice(document, tree, (struct json_span){min_u32(position, tree->count), 0},
                     json_store(document, values, &scratch));
    buf_deinit(&scratch);
}

static void remove_tree_member(struct container *document, const uint8_t *object,
                               struct reference *tree, uint32_t position)
{
    struct json_span hole = {position, 1};
    struct json_span end = {tree->items.count - 1, 1};
    const struct slice member = json_tree_get(document, tree->items, &hole);
    const struct slice last = json_tree_get(document, tree->items, &end);
    const struct json_index_slot removed =
        json_index_find_member(document, object, member, position);
    const struct json_index_slot moved = json_index_find_member(document, object, last, end.first);
    struct json_survey survey = list_blocks(document, member);
    struct buf bytes = {0};
    buf_append_slice(&bytes, last);
    json_remove_surveyed(document, &survey);
    if (position != end.first) {
        uint8_t item[JSON_INDEX_ITEM_BYTES];
        json_tree_splice(document, &tree->index, (struct json_span){moved.rank, 1},
                         json_index_item(item, moved.hash, position));
        json_tree_splice(document, &tree->items, hole, buf_slice(&bytes));
    }
    json_tree_splice(document, &tree->index, (struct json_span){removed.rank, 1},
                     slice_of(NULL, 0));
    json_tree_splice(document, &tree->items, end, slice_of(NULL, 0));
    buf_deinit(&bytes);
}

/* ---- The changes ---- */

/* The bytes of the indexes that the objects in a run may need. */
static uint64_t index_bytes(struct slice run, bool is_object)
{
    uint64_t bytes = 0;
    for (uint32_t size; (size = json_value_size(run)) > 0; run = json_after(run, size)) {
        pause_after(PAUSE_NUMBER_BYTES);
        bytes += is_object ? JSON_INDEX_ITEM_BYTES / 2 : 0;
        if (size > JSON_INLINE_BYTES_MAX && run.bytes[0] >= JSON_TAG_ARRAY) {
            bytes += index_bytes(json_content(slice_of(run.bytes, size)),
                                 json_tag_is_object(run.bytes[0]));
        }
    }
    return bytes;
}

uint64_t json_growth(struct slice packed)
{
    const uint64_t bytes = packed.size + index_bytes(packed, false);
    return bytes + bytes / 64 + JSON_INDEX_ITEM_BYTES; /* for entries, and a new member's item */
}

void json_replace(struct container *document, struct json_location location, struct slice value)
{
    struct target target;
    if (location.depth == 0) {
        while (blocks_end(document) > 1) {
            blocks_put(document, blocks_end(document) - 1, slice_of(NULL, 0));
        }
        json_rewrite_root(document, value);
    } else if (find_target(document, location, &target)) {
        replace_target(&target, value);
    }
}

void json_add_member(struct container *document, struct json_location object, struct slice name,
                     struct slice value)
{
    struct target target;
    if (!find_kind(document, object, JSON_KIND_OBJECT, &target)) {
        return;
    }
    struct buf member = {0};
    json_pack_string(&member, name);
    buf_append_slice(&member, value);
    if (json_tag_is_tree(target.node.bytes[0])) {
        struct reference tree = reference_of(target.node, object.positions);
        const struct json_index_slot slot = json_index_find(document, target.node.bytes, name);
        uint8_t item[JSON_INDEX_ITEM_BYTES];
        json_tree_splice(document, &tree.index, (struct json_span){slot.rank, 0},
                         json_index_item(item, slot.hash, tree.items.count));
        insert_values(document, &tree.items, UINT32_MAX, buf_slice(&member));
        finish_tree(document, &tree);
    } else {
        splice_children(&target, (struct json_span){UINT32_MAX, 0}, buf_slice(&member));
    }
    buf_deinit(&member);
}

void json_remove_member(struct container *document, struct json_location object, uint32_t position)
{
    struct target target;
    if (!find_kind(document, object, JSON_KIND_OBJECT, &target) ||
        position >= json_count(target.node)) {
        return;
    }
    if (json_tag_is_tree(target.node.bytes[0])) {
        struct reference tree = reference_of(target.node, object.positions);
        remove_tree_member(document, target.node.bytes, &tree, position);
        finish_tree(document, &tree);
        return;
    }
    const struct slice old = select_children(target.node, position, UINT32_MAX);
    const struct slice removed = slice_of(old.bytes, json_member_size(old));
    const struct slice last = select_children(target.node, json_count(target.node) - 1, 1);
    struct buf rest = {0};
    if (last.bytes != removed.bytes) {
        buf_append_slice(&rest, last);
        buf_append(&rest, old.bytes + removed.size, old.size - removed.size - last.size);
    }
    add_head(&target);
    rewrite(&target, old, buf_slice(&rest), list_blocks(document, removed));
    buf_deinit(&rest);
}

void json_insert(struct container *document, struct json_location array, uint32_t position,
                 struct slice values)
{
    struct target target;
    if (!find_kind(document, array, JSON_KIND_ARRAY, &target)) {
        return;
    }
    if (!json_tag_is_tree(target.node.bytes[0])) {
        splice_children(&target, (struct json_span){position, 0}, values);
        return;
    }
    struct reference tree = reference_of(target.node, array.positions);
    insert_values(document, &tree.items, position, values);
    finish_tree(document, &tree);
}

void json_remove_elements(struct container *document, struct json_location array, uint32_t first,
                          uint32_t count)
{
    struct target target;
    if (!find_kind(document, array, JSON_KIND_ARRAY, &target)) {
        return;
    }
    if (!json_tag_is_tree(target.node.bytes[0])) {
        splice_children(&target, (struct json_span){first, count}, slice_of(NULL, 0));
        return;
    }
    struct reference tree = reference_of(target.node, array.positions);
    count = min_u32(count, (uint32_t)minus_u64(json_count(target.node), first));
    for (struct json_span span = {first, 1}; count > 0 && span.count > 0; count -= span.count) {
        span.count = count;
        struct json_survey survey =
            list_blocks(document, json_tree_get(document, tree.items, &span));
        json_remove_surveyed(document, &survey);
        json_tree_splice(document, &tree.items, span, slice_of(NULL, 0));
    }
    finish_tree(document, &tree);
}

void json_append_text(struct container *document, struct json_location string, struct slice text)
{
    struct target target;
    if (!find_kind(document, string, JSON_KIND_STRING, &target)) {
        return;
    }
    if (json_tag_is_tree(target.node.bytes[0])) {
        struct reference tree = reference_of(target.node, string.positions);
        json_tree_splice(document, &tree.items, (struct json_span){tree.items.count, 0}, text);
        finish_tree(document, &tree);
        return;
    }
    struct buf joined = {0};
    struct buf value = {0};
    buf_append_slice(&joined, json_content(json_packed_bytes(target.node)));
    buf_append_slice(&joined, text);
    json_pack_string(&value, buf_slice(&joined));
    buf_deinit(&joined);
    replace_target(&target, buf_slice(&value));
    buf_deinit(&value);
}

void json_clear_children(struct container *document, struct json_location location)
{
    struct target target;
    if (find_target(document, location, &target) && json_tag_has_children(target.node.bytes[0])) {
        uint8_t empty[JSON_HEAD_BYTES];
        json_set_head(empty, json_tag_is_object(target.node.bytes[0]), 0);
        replace_target(&target, slice_of(empty, sizeof(empty)));
    }
}

void json_rewrite_leaf(struct container *document, struct json_location tree, uint32_t first,
                       uint32_t count, struct slice items)
{
    struct target target;
    if (find_target(document, tree, &target) && json_is_tree(target.node)) {
        struct reference reference = reference_of(target.node, tree.positions);
        struct buf scratch = {0};
        json_tree_splice(document, &reference.items, (struct json_span){first, count},
                         json_store(document, items, &scratch));
        buf_deinit(&scratch);
        finish_tree(document, &reference);
    }
}

static bool has_large_value(struct slice run)
{
    for (uint32_t size; (size = json_value_size(run)) > 0 && size <= JSON_INLINE_BYTES_MAX;) {
        run = json_after(run, size);
    }
    return run.size > 0;
}

void json_rewrite_object(struct container *document, struct json_location object,
                         const struct json_rebuilt *rebuilt)
{
    struct target target;
    if (!find_kind(document, object, JSON_KIND_OBJECT, &target)) {
        return;
    }
    struct json_survey survey = list_blocks(document, buf_slice(&rebuilt->removed));
    if (json_is_tree(target.node)) {
        const struct reference tree = reference_of(target.node, object.positions);
        survey_own_blocks(&survey, &tree);
    }
    json_remove_surveyed(document, &survey);
    const size_t inline_max =
        (object.depth == 0 ? JSON_ROOT_BYTES_MAX : JSON_INLINE_BYTES_MAX) - JSON_HEAD_BYTES;
    struct buf scratch = {0};
    struct buf value = {0};
    struct slice members = json_content(buf_slice(&rebuilt->object));
    if (members.size > inline_max && has_large_value(members)) {
        members = json_store(document, members, &scratch);
    }
    if (members.size > inline_max || json_has_long_name(members)) {
        json_store_object(document, members, buf_slice(&rebuilt->index), &value);
    } else {
        const size_t mark = json_pack_begin(&value, JSON_KIND_OBJECT);
        buf_append_slice(&value, members);
        json_pack_end(&value, mark);
    }
    if (find_target(document, object, &target)) {
        rewrite(&target, json_packed_bytes(target.node), buf_slice(&value), survey);
    }
    buf_deinit(&scratch);
    buf_deinit(&value);
}
