/* cuckoo_codec.c -- the RDB encoding of a cuckoo filter: MBbloomCF, versions 0 to 4. */
#include "command/sketch/cuckoo.h"
#include "command/sketch/sketch_module.h"

/* Earlier versions have the default parameters, and layers of equal size. */
enum { VERSION_PARAMETERS = 4 };

/* A damaged filter is written without layers, which no reader accepts. */
static void write_value(const struct container *container, struct buf *out)
{
    struct cuckoo cuckoo;
    const bool is_intact = cuckoo_open(&cuckoo, container);
    module_put_integer(out, cuckoo.layers);
    module_put_integer(out, cuckoo.buckets);
    module_put_integer(out, cuckoo.items);
    module_put_integer(out, cuckoo.deletions);
    module_put_integer(out, cuckoo.bucket_size);
    module_put_integer(out, cuckoo.iterations);
    module_put_integer(out, cuckoo.expansion);
    for (struct cuckoo_layer layer = {0}; is_intact && layer.offset < cuckoo.last.offset;) {
        layer = cuckoo_next_layer(&cuckoo, layer);
        module_put_integer(out, layer.buckets);
        module_put_string_head(out, layer.buckets * cuckoo.bucket_size);
        sketch_append(container, layer.offset, layer.buckets * cuckoo.bucket_size, out);
    }
}

static void read_value(struct module_reader *reader, struct container *container)
{
    (void)module_require(reader, reader->version <= VERSION_PARAMETERS,
                         "Quorum reads cuckoo filters only up to encoding version 4");
    const bool has_parameters = reader->version == VERSION_PARAMETERS;
    const uint64_t layers = module_get_integer(reader);
    struct cuckoo cuckoo = {0};
    cuckoo.buckets = module_get_integer(reader);
    cuckoo.items = module_get_integer(reader);
    cuckoo.deletions = has_parameters ? module_get_integer(reader) : 0;
    cuckoo.bucket_size = has_parameters ? module_get_integer(reader) : CUCKOO_DEFAULT_BUCKET_SIZE;
    cuckoo.iterations = has_parameters ? module_get_integer(reader) : CUCKOO_DEFAULT_ITERATIONS;
    cuckoo.expansion = has_parameters ? module_get_integer(reader) : CUCKOO_DEFAULT_EXPANSION;
    if (!reader->is_strict) {
        cuckoo_repair(&cuckoo);
    }
    (void)module_require(reader, layers > 0, "the cuckoo filter has no layers");
    while (reader->problem == NULL && cuckoo.layers < layers) {
        const uint64_t buckets = has_parameters ? module_get_integer(reader) : cuckoo.buckets;
        const struct slice slots = module_get_string(reader);
        if (module_require(reader,
                           cuckoo_measure_layer(&cuckoo) > 0 &&
                               buckets == cuckoo_next_layer(&cuckoo, cuckoo.last).buckets &&
                               slots.size == buckets * cuckoo.bucket_size,
                           "the cuckoo filter has invalid parameters or an inconsistent layer")) {
            cuckoo_append_layer(&cuckoo, container);
            block_array_write(container, cuckoo.last.offset, slots);
        }
    }
}

const struct module_type cuckoo_module_type = {
    .module = &sketch_module,
    .codec = {.version = VERSION_PARAMETERS, .write = write_value, .read = read_value},
    .category = "cuckoo",
    .group = "cf",
    .heading = "Cuckoo filters",
    .name = "cuckoo",
    .family = "sketches",
    .one = "cuckoo filter",
    .many = "cuckoo filters",
    .summary_command = "CF.INFO",
    .summary_fields = {"Number of buckets", "Number of filters", "Bucket size",
                       "Number of items inserted", "Expansion rate"},
    .missing_error = "ERR not found",
};
