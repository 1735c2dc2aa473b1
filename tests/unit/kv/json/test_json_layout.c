/* test_json_layout.c -- the blocks of JSON documents: their bytes, their memory and their changes.
 */
#include "base/hash.h"
#include "kv/block/blocks.h"
#include "kv/json/json_change.h"
#include "kv/json/json_digest.h"
#include "kv/json/json_pack.h"
#include "kv/json/json_print.h"
#include "kv/types/container_types.h"
#include "lib/unit.h"
#include "unit/kv/json/json_samples.h"

/* Such an array has two levels of entries above its leaves. */
enum { TALL_BYTES = 700 * 1000 };

static const struct json_location root = {0};

static struct container *store_sample(enum sample_shape shape, size_t size)
{
    struct buf text = {0};
    sample_write(shape, size, 1, &text);
    struct container *document = sample_store(buf_slice(&text));
    buf_deinit(&text);
    return document;
}

UNIT_TEST(json_layout, typical_documents_take_little_more_than_their_text)
{
    static const size_t sizes[] = {100, 1000, 3000, 100000};
    for (size_t i = 0; i < SAMPLE_SHAPES * sizeof(sizes) / sizeof(sizes[0]); i++) {
        struct buf text = {0};
        struct buf printed = {0};
        sample_write(i % SAMPLE_SHAPES, sizes[i / SAMPLE_SHAPES], 1, &text);
        struct container *document = container_close(sample_store(buf_slice(&text)));
        CU_ASSERT(container_memory(document) * 10 <= buf_size(&text) * 13);
        CU_ASSERT(buf_size(&text) > 4000 || document->is_pack);
        CU_ASSERT(json_memory(json_root(document)) <= container_memory(document));
        CU_ASSERT(json_print(&(struct json_printer){.out = &printed, .size_max = SIZE_MAX},
                             json_root(document)));
        CU_ASSERT(slice_equals(buf_slice(&printed), buf_slice(&text)));
        container_free(document);
        buf_deinit(&text);
        buf_deinit(&printed);
    }
}

/* Other bytes need a new feature level: see json_layout.h. */
UNIT_TEST(json_layout, version_1_keeps_its_bytes)
{
    struct container *document = sample_store(SLICE_LITERAL("{\"a\":[-1,2.50,1e16,true,\"\\n\"]}"));
    CU_ASSERT(
        slice_equals(blocks_get(document, 0),
                     SLICE_LITERAL("\1\xe0\0\0\x1d\1a\xc0\0\0\x17\x82-1\xa3"
                                   "2.5\xb7\0\x80\xe0\x37\x79\xc3\x41\x43\xb6\xb9\1\0\0\0\n")));
    container_free(document);
    document = store_sample(SAMPLE_MAP, 30000);
    for (uint32_t i = 0; i < 400; i++) {
        json_remove_member(document, root, i / 2);
    }
    uint64_t digest = 0;
    for (uint32_t number = 0; number < blocks_end(document); number++) {
        digest = hash_bytes(digest, blocks_get(document, number));
    }
    CU_ASSERT_EQUAL(digest, 0xef1cf7073b0ce454);
    container_free(document);
}

struct splices {
    uint64_t count;
    uint64_t bytes;
};

static void count_splice(void *context, const struct element_change *change)
{
    struct splices *splices = context;
    splices->count++;
    splices->bytes += change->element.size + block_range_of_note(change->index).size;
}

UNIT_TEST(json_layout, a_change_of_a_large_document_touches_few_blocks)
{
    enum { ROUNDS = 200 };
    struct container *document = store_sample(SAMPLE_MAP, TALL_BYTES);
    struct splices splices = {0};
    struct buf value = {0};
    struct buf name = {0};
    container_listen(document, 0, SLICE_LITERAL("key"), count_splice, &splices);
    for (uint32_t i = 0; i < ROUNDS; i++) {
        buf_clear(&value);
        json_pack_unsigned(&value, (uint64_t)i << i % 40);
        json_replace(document, (struct json_location){(uint32_t[]){i * 61, 0}, 2},
                     buf_slice(&value));
    }
    CU_ASSERT(splices.count == ROUNDS && splices.bytes < ROUNDS * 100);
    for (uint32_t i = 0; i < ROUNDS; i++) {
        splices = (struct splices){0};
        buf_append_byte(&name, 'n');
        json_remove_member(document, root, i * 61);
        json_add_member(document, root, buf_slice(&name), buf_slice(&value));
        CU_ASSERT(splices.count <= 30 && splices.bytes < 30000);
    }
    container_listen(NULL, 0, slice_of(NULL, 0), NULL, NULL);
    container_free(document);
    buf_deinit(&value);
    buf_deinit(&name);
}

UNIT_TEST(json_layout, a_change_of_an_object_leaves_other_kinds_alone)
{
    struct container *document = sample_store(SLICE_LITERAL("[[1,2],\"text\",3]"));
    const uint64_t digest = json_digest(document);
    struct json_rebuilt empty = {0};
    json_pack_end(&empty.object, json_pack_begin(&empty.object, JSON_KIND_OBJECT));
    /* The last position does not exist. */
    for (uint32_t position = 0; position <= 3; position++) {
        const struct json_location location = {&position, 1};
        json_add_member(document, location, SLICE_LITERAL("name"), buf_slice(&empty.object));
        json_remove_member(document, location, 0);
        json_rewrite_object(document, location, &empty);
        CU_ASSERT_EQUAL(json_digest(document), digest);
    }
    container_free(document);
    buf_deinit(&empty.object);
}

static void check_blocks_are_filled(const struct container *document)
{
    CU_ASSERT(container_count(document) <= 3 + container_text_bytes(document) / 768);
    CU_ASSERT(container_count(document) >= container_text_bytes(document) / 3072);
}

UNIT_TEST(json_layout, an_array_grows_tall_and_shrinks_to_one_allocation)
{
    enum { COUNT = 40000, BATCH = 50 };
    struct container *document = sample_store(SLICE_LITERAL("[]"));
    struct buf values = {0};
    const int64_t base = 1000000000000000000;
    for (int64_t i = 0; i < COUNT; i++) {
        json_pack_integer(&values, base + i);
        if (i % BATCH == BATCH - 1) {
            json_insert(document, root, UINT32_MAX, buf_slice(&values));
            buf_clear(&values);
        }
    }
    CU_ASSERT(container_text_bytes(document) > TALL_BYTES);
    /* Of each batch, only the last element stays. Then those go from the front. */
    for (uint32_t i = 0; i < COUNT / BATCH; i++) {
        check_blocks_are_filled(document);
        json_remove_elements(document, root, i, BATCH - 1);
    }
    for (int64_t i = BATCH - 1; i < COUNT; i += BATCH) {
        struct json_node first;
        CU_ASSERT(json_locate(document, (struct json_location){(uint32_t[]){0}, 1}, &first) &&
                  json_get_integer(first) == base + i);
        check_blocks_are_filled(document);
        json_remove_elements(document, root, 0, 1);
    }
    document = container_close(document);
    CU_ASSERT(document->is_pack && json_count(json_root(document)) == 0);
    container_free(document);
    buf_deinit(&values);
}

UNIT_TEST(json_layout, trees_nest_128_deep)
{
    struct buf text = {0};
    for (int i = 0; i < JSON_DEPTH_MAX; i++) {
        buf_append_format(&text, "[\"%2040d\",", i);
    }
    buf_append_byte(&text, '0');
    memset(buf_reserve(&text, JSON_DEPTH_MAX), ']', JSON_DEPTH_MAX);
    buf_commit(&text, JSON_DEPTH_MAX);
    struct container *document = sample_store(buf_slice(&text));
    CU_ASSERT_EQUAL(json_digest(document), hash_bytes(0, buf_slice(&text)));
    uint32_t positions[JSON_DEPTH_MAX];
    for (uint32_t depth = 0; depth < JSON_DEPTH_MAX; depth++) {
        positions[depth] = 1;
    }
    buf_clear(&text);
    json_pack_integer(&text, 77);
    const struct json_location deepest = {positions, JSON_DEPTH_MAX};
    json_replace(document, deepest, buf_slice(&text));
    struct json_node found;
    CU_ASSERT(json_locate(document, deepest, &found) && json_get_integer(found) == 77);
    json_clear_children(document, root);
    CU_ASSERT_EQUAL(container_count(document), 1);
    container_free(document);
    buf_deinit(&text);
}
