/* count_min_codec.c -- the RDB encoding of a count-min sketch: width, depth, total and counters. */
#include "base/min_max.h"
#include "command/rdb/module_codec.h"
#include "command/sketch/count_min.h"
#include "command/sketch/sketch_support.h"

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

static void read_value(struct module_reader *reader, struct container *container)
{
    struct count_min sketch;
    (void)module_require(reader, reader->version == 0, "Quorum does not know this version");
    sketch.width = module_get_integer(reader);
    sketch.depth = module_get_integer(reader);
    /* RedisBloom lets the total wrap around. */
    sketch.total = min_u64(module_get_integer(reader), INT64_MAX);
    const struct slice counters = module_get_string(reader);
    if (module_require(reader, count_min_bytes(&sketch) == COUNT_MIN_HEADER_BYTES + counters.size,
                       "its counters do not match its width and depth")) {
        count_min_store(&sketch, container);
        block_array_write(container, COUNT_MIN_HEADER_BYTES, counters);
    }
}

const struct module_codec count_min_codec = {.write = write_value, .read = read_value};
