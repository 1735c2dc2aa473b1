/* top_k_codec.c -- the RDB encoding of a top-k sketch: its shape, buckets, heap and items. */
#include "base/pause.h"
#include "command/sketch/sketch_module.h"
#include "command/sketch/sketch_support.h"
#include "command/sketch/top_k.h"

/* An entry of the heap is RedisBloom's struct, with a pointer and padding that mean nothing. */
enum { ENTRY_BYTES = 24, ENTRY_COUNT_AT = 16 };

static void write_heap(struct top_k *top, struct buf *out)
{
    module_put_string_head(out, (uint64_t)top->shape.k * ENTRY_BYTES);
    for (uint32_t i = 0; i < top->shape.k; i++) {
        const struct top_k_entry entry = top_k_entry_at(top, i);
        bytes_put_u32(out, entry.has_item ? top_k_fingerprint(entry.item) : 0);
        bytes_put_u32(out, (uint32_t)entry.item.size);
        bytes_put_u64(out, 0);
        bytes_put_u64(out, entry.count);
        pause_after(PAUSE_ELEMENT_BYTES + entry.item.size);
    }
    for (uint32_t i = 0; i < top->shape.k; i++) {
        const struct slice item = top_k_entry_at(top, i).item;
        module_put_string_head(out, item.size + 1);
        buf_append_slice(out, item);
        buf_append_byte(out, '\0');
    }
}

static void write_value(const struct container *container, struct buf *out)
{
    const size_t begin = buf_size(out);
    struct top_k top;
    if (!top_k_open(&top, &sketch_unmetered, container)) {
        return; /* without fields, the value cannot be loaded */
    }
    const uint64_t size = (uint64_t)top.shape.width * top.shape.depth * TOP_K_BUCKET_BYTES;
    module_put_integer(out, top.shape.k);
    module_put_integer(out, top.shape.width);
    module_put_integer(out, top.shape.depth);
    module_put_double(out, top.shape.decay);
    module_put_string_head(out, size);
    sketch_append(container, TOP_K_HEADER_BYTES, size, out);
    write_heap(&top, out);
    if (top.is_damaged) {
        buf_truncate(out, begin);
    }
    top_k_close(&top);
}

/* RedisBloom cuts an item at its first NUL, so the length and the fingerprint are recomputed. */
static void read_items(struct module_reader *reader, struct slice heap, struct container *container)
{
    struct top_k top;
    const bool is_open = top_k_open(&top, &sketch_unmetered, container);
    ASSERT(is_open);
    for (uint32_t i = 0; i < top.shape.k; i++) {
        const uint8_t *entry = heap.bytes + (size_t)i * ENTRY_BYTES;
        const uint32_t count = bytes_read_u32(entry + ENTRY_COUNT_AT);
        const struct slice text = module_get_string(reader);
        if (!module_require(reader,
                            text.size > 0 && text.size <= LIMIT_BULK_BYTES + 1 &&
                                text.bytes[text.size - 1] == '\0',
                            "an item is too long or does not end in NUL")) {
            break;
        }
        /* An unused entry has the same text as an empty item. */
        if (text.size > 1 || count > 0 || bytes_read_u32(entry) != 0) {
            top_k_put_at(&top, i, slice_of(text.bytes, text.size - 1), count);
            top_k_store(&top, container);
        }
    }
    top_k_close(&top);
}

static uint32_t get_dimension(struct module_reader *reader)
{
    const uint64_t value = module_get_integer(reader);
    return value <= UINT32_MAX ? (uint32_t)value : 0;
}

static void read_value(struct module_reader *reader, struct container *container)
{
    enum { ITEM_BYTES_MIN = 3 };
    struct top_k_shape shape;
    (void)module_require(reader, reader->version == 0, "Quorum does not know this version");
    shape.k = get_dimension(reader);
    shape.width = get_dimension(reader);
    shape.depth = get_dimension(reader);
    shape.decay = module_get_double(reader);
    (void)module_require(reader, top_k_bytes(&shape) > 0,
                         "its k, width, depth or decay is invalid");
    const struct slice buckets = module_get_string(reader);
    if (!module_require(reader,
                        buckets.size == (uint64_t)shape.width * shape.depth * TOP_K_BUCKET_BYTES,
                        "its buckets do not match its width and depth")) {
        return;
    }
    block_array_resize(container, TOP_K_HEADER_BYTES + buckets.size);
    block_array_write(container, TOP_K_HEADER_BYTES, buckets);
    const struct slice borrowed = module_get_string(reader);
    if (module_require(reader,
                       borrowed.size == (uint64_t)shape.k * ENTRY_BYTES &&
                           shape.k <= bytes_left(reader->bytes) / ITEM_BYTES_MIN,
                       "its heap does not have k entries")) {
        struct buf heap = {0};
        pause_append(&heap, borrowed);
        top_k_create(&shape, container);
        read_items(reader, buf_slice(&heap), container);
        buf_deinit(&heap);
    }
}

const struct module_type top_k_module_type = {
    .module = &sketch_module,
    .codec = {.write = write_value, .read = read_value},
    .category = "topk",
    .group = "topk",
    .heading = "Top-k",
    .name = "topk",
    .family = "sketches",
    .one = "top-k list",
    .many = "top-k lists",
    .summary_command = "TOPK.INFO",
    .summary_fields = {"k", "width", "depth"},
    .missing_error = "TopK: key does not exist",
};
