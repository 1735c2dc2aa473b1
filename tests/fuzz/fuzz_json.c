/* fuzz_json.c -- JSON text, CBOR, and reads and changes of a document whose blocks are damaged.
 *
 * The first byte chooses: 't' for text, 'c' for CBOR, and any other for a list of operations.
 */
#include "base/min_max.h"
#include "fuzz/fuzz.h"
#include "kv/block/blocks.h"
#include "kv/json/json_cbor.h"
#include "kv/json/json_change.h"
#include "kv/json/json_pack.h"
#include "kv/json/json_parse.h"
#include "kv/json/json_print.h"
#include "kv/types/container_types.h"

enum { OPERATIONS_MAX = 40, VISITS_MAX = 300 };

static void print(struct json_node node, struct buf *out)
{
    FUZZ_CHECK(json_print(&(struct json_printer){.out = out, .size_max = SIZE_MAX}, node));
}

/* What a stored document prints is a text of an equal value. */
static void try_text(struct slice input)
{
    const struct slice text = fuzz_copy(input);
    struct buf packed = {0};
    struct buf printed = {0};
    struct json_parsed parsed;
    if (json_parse(text, &packed, &parsed)) {
        FUZZ_CHECK(parsed.depth == json_depth(buf_slice(&packed)));
        struct container *document = container_create(VALUE_TYPE_JSON, 1);
        json_replace(document, (struct json_location){0}, buf_slice(&packed));
        print(json_root(document), &printed);
        buf_clear(&packed);
        FUZZ_CHECK(json_parse(buf_slice(&printed), &packed, &parsed));
        FUZZ_CHECK(json_equals(json_root(document), json_node_of(buf_slice(&packed)),
                               &(uint64_t){UINT64_MAX}));
        container_free(document);
    } else {
        FUZZ_CHECK(parsed.offset <= text.size && parsed.column <= parsed.offset);
    }
    buf_deinit(&packed);
    buf_deinit(&printed);
    fuzz_free(text);
}

/* An object with an array, an object and a string that are trees, and with inline values. */
static struct slice get_sample(void)
{
    static struct buf packed;
    if (buf_size(&packed) == 0) {
        struct buf text = {0};
        buf_append_format(&text, "{\"a\":[[0.5,1e99,{\"b\":null}],\"%3500d\"", 0);
        for (int i = 0; i < 100; i++) {
            buf_append_format(&text, ",[%d,\"%30d\"]", i, i);
        }
        buf_append_format(&text, "],\"o\":{\"%2100d\":[]", 0);
        for (int i = 0; i < 100; i++) {
            buf_append_format(&text, ",\"%d\":\"%30d\"", i, i);
        }
        buf_append_format(&text, "},\"s\":\"%4000d\",\"i\":[1,{\"j\":\"\\n\"}]}", 0);
        FUZZ_CHECK(json_parse(buf_slice(&text), &packed, &(struct json_parsed){0}));
        buf_deinit(&text);
    }
    return buf_slice(&packed);
}

static void visit(struct json_node node, uint32_t *visits, struct buf *scratch)
{
    (void)json_get_double(node);
    (void)json_get_string(node, scratch);
    struct json_iterator iterator = json_iterate(node, 0);
    struct json_child child;
    while (++*visits < VISITS_MAX && json_next(&iterator, &child)) {
        FUZZ_CHECK(child.position < json_count(node) && child.value.depth <= JSON_DEPTH_MAX);
        (void)json_find(node, json_get_string(child.name, scratch), &(struct json_child){0});
        visit(child.value, visits, scratch);
    }
}

static void read_all(const struct container *document)
{
    const struct json_node root = json_root(document);
    struct buf out = {0};
    visit(root, &(uint32_t){0}, &out);
    print(root, &out);
    buf_clear(&out);
    json_pack_node(&out, root);
    FUZZ_CHECK(buf_size(&out) <= 2 * json_size(root) + 1);
    (void)json_equals(root, json_node_of(buf_slice(&out)), &(uint64_t){10000});
    (void)json_depth(buf_slice(&out));
    (void)json_memory(root);
    buf_deinit(&out);
}

static uint32_t take_u16(struct slice *input)
{
    const uint32_t low = fuzz_take_byte(input);
    return low + 256u * fuzz_take_byte(input);
}

/* Overwrites, cuts or removes a block. */
static void damage(struct container *document, struct slice *input, bool cuts)
{
    const uint32_t number = fuzz_take_byte(input) % (blocks_end(document) + 1);
    const uint32_t size = (uint32_t)blocks_get(document, number).size;
    const uint32_t offset = take_u16(input) % (size + 1);
    const struct slice bytes = fuzz_take(input, fuzz_take_byte(input) % 10);
    const uint32_t replaced = min_u32(cuts ? size : (uint32_t)bytes.size, size - offset);
    if (size - replaced + bytes.size <= BLOCK_BYTES_MAX) {
        blocks_splice(document, (struct block_range){number, offset, replaced}, bytes);
    }
}

static void change(struct container *document, struct slice *input, uint8_t operation)
{
    uint32_t positions[4];
    const struct json_location location = {positions, fuzz_take_byte(input) % 4};
    for (uint32_t i = 0; i < location.depth; i++) {
        positions[i] = fuzz_take_byte(input);
    }
    const uint32_t position = fuzz_take_byte(input);
    const uint32_t count = fuzz_take_byte(input);
    struct buf text = {0};
    struct buf packed = {0};
    buf_append_format(&text, "%*u", (int)(count * count / 8), position);
    json_pack_string(&packed, buf_slice(&text));
    const struct slice value = count == 1 ? get_sample() : buf_slice(&packed);
    if (operation == 0) {
        json_replace(document, location, value);
    } else if (operation == 1) {
        json_add_member(document, location, buf_slice(&text), value);
    } else if (operation == 2) {
        for (uint32_t i = 0; i <= count; i++) {
            json_remove_member(document, location, position);
        }
    } else if (operation == 3) {
        json_insert(document, location, position, value);
    } else if (operation == 4) {
        json_remove_elements(document, location, position, count);
    } else if (operation == 5) {
        json_append_text(document, location, buf_slice(&text));
    } else {
        json_clear_children(document, location);
    }
    buf_deinit(&text);
    buf_deinit(&packed);
}

static void try_blocks(struct slice input)
{
    struct container *document = container_create(VALUE_TYPE_JSON, 1);
    json_replace(document, (struct json_location){0}, get_sample());
    for (int i = 0; i < OPERATIONS_MAX && input.size > 0; i++) {
        const uint8_t operation = fuzz_take_byte(&input) % 10;
        if (operation < 7) {
            change(document, &input, operation);
        } else {
            damage(document, &input, operation == 7);
        }
    }
    read_all(document);
    container_free(document);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    fuzz_quiet();
    struct slice input = slice_of(data, size);
    const uint8_t choice = fuzz_take_byte(&input);
    struct buf text = {0};
    if (choice == 't') {
        try_text(input);
    } else if (choice != 'c') {
        try_blocks(input);
    } else if (json_translate_cbor(input, &text) == NULL) {
        try_text(buf_slice(&text));
    }
    buf_deinit(&text);
    return 0;
}
