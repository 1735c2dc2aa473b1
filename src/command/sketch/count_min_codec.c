/* count_min_codec.c -- the RDB encoding of a count-min sketch: width, depth, total and counters. */
#include "base/min_max.h"
#include "command/sketch/count_min.h"
#include "command/sketch/sketch_module.h"
#include "command/sketch/sketch_support.h"

/* Redis 8.12 added the size of a counter, which was 4 bytes. */
enum { VERSION_COUNTER_BYTES = 1 };

static void write_value(const struct container *container, struct buf *out)
{
    struct count_min sketch;
    if (!count_min_open(container, &sketch)) {
        return; /* without fields, the value cannot be loaded */
    }
    const uint64_t size = count_min_bytes(&sketch) - COUNT_MIN_HEADER_BYTES;
    module_put_integer(out, sketch.width);
    module_put_integer(out, sketch.depth);
    module_put_integer(out, sketch.total);
    module_put_string_head(out, size);
    sketch_append(container, COUNT_MIN_HEADER_BYTES, size, out);
}

/* Stores counters of any size as 32-bit ones. */
static void convert_counters(struct module_reader *reader, struct slice counters, uint64_t size,
                             struct container *container)
{
    uint8_t block[BLOCK_ARRAY_BLOCK_BYTES];
    uint64_t offset = COUNT_MIN_HEADER_BYTES;
    for (size_t at = 0, used; at < counters.size && reader->problem == NULL; offset += used) {
        for (used = 0; used < sizeof(block) && at < counters.size; at += size) {
            uint8_t bytes[sizeof(uint64_t)] = {0};
            memcpy(bytes, counters.bytes + at, size);
            (void)module_require(reader, bytes_read_u64(bytes) <= UINT32_MAX,
                                 "a counter exceeds 2^32-1, the most that Quorum stores");
            memcpy(block + used, bytes, SKETCH_WORD_BYTES);
            used += SKETCH_WORD_BYTES;
        }
        block_array_write(container, offset, slice_of(block, used));
        pause_after(used);
    }
}

static void read_value(struct module_reader *reader, struct container *container)
{
    struct count_min sketch;
    (void)module_require(reader, reader->version <= (reader->is_strict ? 0 : VERSION_COUNTER_BYTES),
                         "Quorum does not know this version");
    sketch.width = module_get_integer(reader);
    sketch.depth = module_get_integer(reader);
    /* RedisBloom lets the total wrap around. */
    sketch.total = min_u64(module_get_integer(reader), INT64_MAX);
    const uint64_t size =
        reader->version >= VERSION_COUNTER_BYTES ? module_get_integer(reader) : SKETCH_WORD_BYTES;
    const struct slice counters = module_get_string(reader);
    if (!module_require(reader,
                        (size == 1 || size == 2 || size == 4 || size == 8) &&
                            count_min_bytes(&sketch) > 0 &&
                            counters.size == sketch.width * sketch.depth * size,
                        "its counters do not match its width and depth")) {
        return;
    }
    count_min_store(&sketch, container);
    if (size == SKETCH_WORD_BYTES) {
        block_array_write(container, COUNT_MIN_HEADER_BYTES, counters);
    } else {
        convert_counters(reader, counters, size, container);
    }
}

const struct module_type count_min_module_type = {
    .module = &sketch_module,
    .codec = {.write = write_value, .read = read_value},
    .category = "cms",
    .group = "cms",
    .heading = "Count-min sketches",
    .name = "cms",
    .family = "sketches",
    .one = "count-min sketch",
    .many = "count-min sketches",
    .summary_command = "CMS.INFO",
    .summary_fields = {"width", "depth", "count"},
    .missing_error = "CMS: key does not exist",
};
