/* test_json_model.c -- random changes of a stored document, against a plain tree of values. */
#include "base/min_max.h"
#include "base/prng.h"
#include "base/utf8.h"
#include "kv/json/json_change.h"
#include "kv/json/json_digest.h"
#include "kv/json/json_pack.h"
#include "kv/json/json_parse.h"
#include "kv/json/json_print.h"
#include "kv/types/container_types.h"
#include "lib/unit.h"
#include "unit/kv/json/json_samples.h"

enum { SEEDS = 6, CHANGES = 400, CHANGES_A_CHECK = 25, LEVELS_MAX = 6 };

struct model {
    enum json_kind kind;
    struct buf name;
    struct buf text; /* of a string or an integer */
    struct model *children;
    uint32_t count;
    uint32_t capacity;
};

struct lab {
    struct prng prng;
    struct container *document;
    struct model root;
    unsigned names;
};

static uint32_t pick(struct lab *lab, uint32_t bound)
{
    return (uint32_t)prng_below(&lab->prng, bound);
}

/* Mostly small, and sometimes up to the bound. */
static uint32_t pick_size(struct lab *lab, uint32_t bound)
{
    return pick(lab, 1 + (pick(lab, 4) == 0 ? bound : min_u32(bound, 12)));
}

static void remove_children(struct model *value, uint32_t first, uint32_t count);

static void free_value(struct model *value)
{
    remove_children(value, 0, value->count);
    mem_free(value->children);
    buf_deinit(&value->name);
    buf_deinit(&value->text);
}

static void remove_children(struct model *value, uint32_t first, uint32_t count)
{
    for (uint32_t i = first; i < value->count; i++) {
        if (i < first + count) {
            free_value(&value->children[i]);
        } else {
            value->children[i - count] = value->children[i];
        }
    }
    value->count -= count;
}

static struct model *insert_child(struct model *value, uint32_t position, struct model child)
{
    value->children = mem_grow(value->children, value->count, &value->capacity, sizeof(child));
    memmove(&value->children[position + 1], &value->children[position],
            (value->count++ - position) * sizeof(child));
    value->children[position] = child;
    return &value->children[position];
}

static void add_text(struct lab *lab, struct buf *text, uint32_t size)
{
    static const char *const pieces[] = {"abcdefg", "x", "\xe2\x82\xac\xf0\x9f\x98\x80", "\"\n"};
    const uint32_t choices = 1 + pick(lab, 4);
    for (const size_t end = buf_size(text) + size; buf_size(text) < end;) {
        buf_append_slice(text, slice_of_string(pieces[pick(lab, choices)]));
    }
}

/* Long names differ only at their ends, so their hashes collide. */
static void add_name(struct lab *lab, struct buf *name)
{
    static const int widths[] = {200, 600, 2043, 2044, 5000};
    const uint32_t choice = pick(lab, 300);
    buf_append_format(name, "%*u", choice < 5 ? widths[choice] : 1, lab->names++);
}

static struct model make_value(struct lab *lab, uint32_t size)
{
    static const enum json_kind kinds[] = {JSON_KIND_INTEGER, JSON_KIND_STRING, JSON_KIND_ARRAY,
                                           JSON_KIND_OBJECT};
    struct model value = {.kind = kinds[size > 100 ? 1 + pick(lab, 3) : pick(lab, 4)]};
    if (value.kind == JSON_KIND_INTEGER) {
        buf_append_format(&value.text, "%u", pick_size(lab, 1000000));
    } else if (value.kind == JSON_KIND_STRING) {
        add_text(lab, &value.text, size);
    } else {
        const uint32_t count = pick(lab, 2) == 0 ? size / 12 : min_u32(size / 12, 3);
        for (uint32_t i = 0; i < count; i++) {
            struct model *child = insert_child(&value, i, make_value(lab, pick(lab, size / count)));
            if (value.kind == JSON_KIND_OBJECT) {
                add_name(lab, &child->name);
            }
        }
    }
    return value;
}

static void print_value(const struct model *value, struct buf *out)
{
    const bool is_object = value->kind == JSON_KIND_OBJECT;
    if (value->kind == JSON_KIND_INTEGER) {
        buf_append_slice(out, buf_slice(&value->text));
    } else if (value->kind == JSON_KIND_STRING) {
        utf8_append_json(out, buf_slice(&value->text));
    } else {
        buf_append_byte(out, is_object ? '{' : '[');
        for (uint32_t i = 0; i < value->count; i++) {
            buf_append(out, ",", i > 0);
            if (is_object) {
                utf8_append_json(out, buf_slice(&value->children[i].name));
                buf_append_byte(out, ':');
            }
            print_value(&value->children[i], out);
        }
        buf_append_byte(out, is_object ? '}' : ']');
    }
}

static void pack_value(const struct model *value, struct buf *packed)
{
    struct buf text = {0};
    struct json_parsed parsed;
    print_value(value, &text);
    CU_ASSERT(json_parse(buf_slice(&text), packed, &parsed));
    buf_deinit(&text);
}

/* ---- Changes ---- */

static void change_array(struct lab *lab, struct model *array, struct json_location location,
                         struct buf *packed)
{
    const uint32_t position = pick(lab, array->count + 1);
    if (pick(lab, 2) == 0) {
        const uint32_t count = pick_size(lab, array->count + 2);
        json_remove_elements(lab->document, location, position, count);
        remove_children(array, position, min_u32(count, array->count - position));
        return;
    }
    for (uint32_t i = 0, count = 1 + pick_size(lab, 400); i < count; i++) {
        const uint32_t size = pick_size(lab, 5000 / count);
        pack_value(insert_child(array, position + i, make_value(lab, size)), packed);
    }
    json_insert(lab->document, location, position, buf_slice(packed));
}

static void change_object(struct lab *lab, struct model *object, struct json_location location,
                          struct buf *packed)
{
    const bool removes = pick(lab, 2) == 0;
    const uint32_t count = 1 + pick_size(lab, removes ? object->count : 150);
    for (uint32_t i = 0; i < count && removes && object->count > 0; i++) {
        const uint32_t position = pick(lab, object->count);
        json_remove_member(lab->document, location, position);
        free_value(&object->children[position]);
        object->children[position] = object->children[--object->count];
    }
    for (uint32_t i = 0; i < count && !removes; i++) {
        struct model *member =
            insert_child(object, object->count, make_value(lab, pick_size(lab, 5000 / count)));
        add_name(lab, &member->name);
        buf_clear(packed);
        pack_value(member, packed);
        json_add_member(lab->document, location, buf_slice(&member->name), buf_slice(packed));
    }
}

static void change(struct lab *lab)
{
    uint32_t positions[LEVELS_MAX];
    struct json_location location = {positions, 0};
    struct model *value = &lab->root;
    while (value->count > 0 && location.depth < LEVELS_MAX && pick(lab, 3) > 0) {
        positions[location.depth] = pick(lab, 2) == 0 ? 0 : pick(lab, value->count);
        value = &value->children[positions[location.depth++]];
    }
    struct buf packed = {0};
    if (value->kind == JSON_KIND_INTEGER || pick(lab, location.depth == 0 ? 20 : 5) == 0) {
        struct model fresh = make_value(lab, pick_size(lab, 9000));
        fresh.name = value->name;
        value->name = (struct buf){0};
        free_value(value);
        *value = fresh;
        pack_value(value, &packed);
        json_replace(lab->document, location, buf_slice(&packed));
    } else if (value->kind == JSON_KIND_STRING) {
        add_text(lab, &packed, pick_size(lab, 4000));
        buf_append_slice(&value->text, buf_slice(&packed));
        json_append_text(lab->document, location, buf_slice(&packed));
    } else if (pick(lab, 30) == 0) {
        remove_children(value, 0, value->count);
        json_clear_children(lab->document, location);
    } else {
        (value->kind == JSON_KIND_ARRAY ? change_array : change_object)(lab, value, location,
                                                                        &packed);
    }
    buf_deinit(&packed);
}

/* ---- Checks ---- */

static bool reads_as(struct json_node node, const struct model *value, struct buf *scratch)
{
    if (value->kind == JSON_KIND_STRING) {
        return json_count(node) == buf_size(&value->text) &&
               slice_equals(json_get_string(node, scratch), buf_slice(&value->text));
    }
    bool is_same = json_kind_of(node) == value->kind && json_count(node) == value->count;
    struct json_iterator iterator = json_iterate(node, 0);
    struct json_child child;
    struct json_child found;
    for (uint32_t i = 0; i < value->count && is_same; i++) {
        const struct slice name = buf_slice(&value->children[i].name);
        is_same = json_next(&iterator, &child) &&
                  (value->kind == JSON_KIND_OBJECT ? json_find(node, name, &found)
                                                   : json_child_at(node, i, &found)) &&
                  found.position == i && found.value.bytes == child.value.bytes &&
                  slice_equals(json_get_string(child.name, scratch), name) &&
                  reads_as(child.value, &value->children[i], scratch);
    }
    return is_same && !json_next(&iterator, &child) &&
           !json_find(node, SLICE_LITERAL("absent"), &found);
}

static void check(const struct lab *lab)
{
    struct buf expected = {0};
    struct buf text = {0};
    struct buf copy = {0};
    const struct json_node root = json_root(lab->document);
    const struct json_printer printer = {.out = &text, .size_max = SIZE_MAX};
    print_value(&lab->root, &expected);
    CU_ASSERT(json_print(&printer, root) && slice_equals(buf_slice(&text), buf_slice(&expected)));
    CU_ASSERT(reads_as(root, &lab->root, &text));

    json_pack_node(&copy, root);
    uint64_t steps = UINT64_MAX;
    CU_ASSERT(json_equals(root, json_node_of(buf_slice(&copy)), &steps));
    CU_ASSERT(buf_size(&copy) <= json_size(root));
    struct container *fresh = sample_store(buf_slice(&expected));
    CU_ASSERT_EQUAL(json_digest(fresh), json_digest(lab->document));
    CU_ASSERT(container_text_bytes(fresh) <= json_growth(buf_slice(&copy)));
    container_free(fresh);

    /* A root's size is that of all blocks, and any other value's that of the blocks it reaches. */
    struct json_node inner = root;
    inner.depth = 1;
    CU_ASSERT_EQUAL(json_size(inner) + 1, json_size(root));
    buf_deinit(&expected);
    buf_deinit(&text);
    buf_deinit(&copy);
}

UNIT_TEST(json_model, random_changes_match_a_plain_tree)
{
    unsigned small = 0;
    unsigned large = 0;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct lab lab = {
            .document = sample_store(seed % 2 == 0 ? SLICE_LITERAL("[]") : SLICE_LITERAL("{}")),
            .root.kind = seed % 2 == 0 ? JSON_KIND_ARRAY : JSON_KIND_OBJECT};
        prng_init(&lab.prng, seed);
        for (unsigned i = 1; i <= CHANGES; i++) {
            lab.document = container_open(lab.document, 1);
            change(&lab);
            lab.document = container_close(lab.document);
            small += lab.document->is_pack;
            large += container_count(lab.document) > 20;
            if (i % CHANGES_A_CHECK == 0) {
                check(&lab);
            }
        }
        free_value(&lab.root);
        container_free(lab.document);
    }
    CU_ASSERT(small > 50 && large > 50);
}
