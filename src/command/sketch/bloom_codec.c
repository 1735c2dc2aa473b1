/* bloom_codec.c -- the RDB encoding of a Bloom filter: MBbloom--, versions 0 to 4. */
#include "command/sketch/bloom.h"
#include "command/sketch/sketch_module.h"

/* The versions that added fields. */
enum { VERSION_BITS = 1, VERSION_FLAGS = 2, VERSION_EXPANSION = 4 };

/* A damaged filter is written without layers, which no reader accepts. */
static void write_value(const struct container *container, struct buf *out)
{
    struct bloom bloom;
    const bool is_intact = bloom_open(&bloom, container);
    module_put_integer(out, bloom.items);
    module_put_integer(out, bloom.layers);
    module_put_integer(out, bloom.flags);
    module_put_integer(out, bloom.expansion);
    for (struct bloom_layer layer = {0}; is_intact && bloom_next_layer(container, &layer);) {
        module_put_integer(out, layer.capacity);
        module_put_double(out, layer.error);
        module_put_integer(out, layer.probes);
        module_put_double(out, layer.bits_per_item);
        module_put_integer(out, layer.bits);
        module_put_integer(out, layer.exponent);
        module_put_string_head(out, layer.bytes);
        sketch_append(container, layer.offset, layer.bytes, out);
        module_put_integer(out, layer.items);
    }
}

static void read_layer(struct module_reader *reader, struct bloom *bloom,
                       struct container *container)
{
    struct bloom_layer layer = {0};
    layer.capacity = module_get_integer(reader);
    layer.error = module_get_double(reader);
    layer.probes = module_get_integer(reader);
    layer.bits_per_item = module_get_double(reader);
    if (reader->version >= VERSION_BITS) {
        layer.bits = module_get_integer(reader);
        layer.exponent = module_get_integer(reader);
    } else {
        const double bits = (double)layer.capacity * layer.bits_per_item;
        layer.bits = bits > 0 && bits < 0x1p63 ? (uint64_t)bits : 0;
    }
    const struct slice bitmap = module_get_string(reader);
    layer.bytes = bitmap.size;
    layer.items = module_get_integer(reader);
    if (!reader->is_strict) {
        bloom_repair_layer(bloom, &layer);
    }
    if (module_require(reader, bloom_measure_layer(bloom, &layer) > 0,
                       "the Bloom filter has unknown flags or an inconsistent layer")) {
        bloom_append_layer(bloom, container, &layer);
        block_array_write(container, bloom->last.offset, bitmap);
    }
}

static void read_value(struct module_reader *reader, struct container *container)
{
    (void)module_require(reader, reader->version <= VERSION_EXPANSION,
                         "Quorum reads Bloom filters only up to encoding version 4");
    struct bloom bloom = {0};
    const uint64_t items = module_get_integer(reader);
    const uint64_t layers = module_get_integer(reader);
    bloom.flags = reader->version >= VERSION_FLAGS ? module_get_integer(reader) : 0;
    bloom.expansion =
        reader->version >= VERSION_EXPANSION ? module_get_integer(reader) : BLOOM_DEFAULT_EXPANSION;
    while (reader->problem == NULL && bloom.layers < layers) {
        read_layer(reader, &bloom, container);
    }
    (void)module_require(reader, layers > 0 && (bloom.items == items || !reader->is_strict),
                         "the Bloom filter's layers do not match its header");
}

const struct module sketch_module = {"bf", 20820, .position = 2};

const struct module_type bloom_module_type = {
    .module = &sketch_module,
    .codec = {.version = VERSION_EXPANSION, .write = write_value, .read = read_value},
    .category = "bloom",
    .group = "bf",
    .heading = "Bloom filters",
    .name = "bloom",
    .family = "sketches",
    .one = "Bloom filter",
    .many = "Bloom filters",
    .summary_command = "BF.INFO",
    .summary_fields = {"Capacity", "Number of filters", "Number of items inserted",
                       "Expansion rate"},
    .missing_error = "ERR not found",
};
