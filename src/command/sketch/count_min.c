/* count_min.c -- see count_min.h. */
#include "command/sketch/count_min.h"

#include "base/min_max.h"
#include "base/murmur.h"

enum { HEADER_WORDS = COUNT_MIN_HEADER_BYTES / SKETCH_WORD_BYTES, DEPTH_AT = 8, TOTAL_AT = 16 };

uint64_t count_min_bytes(const struct count_min *sketch)
{
    uint64_t counters;
    if (__builtin_mul_overflow(sketch->width, sketch->depth, &counters) || counters == 0 ||
        counters > SKETCH_WORDS_MAX - HEADER_WORDS) {
        return 0;
    }
    return COUNT_MIN_HEADER_BYTES + counters * SKETCH_WORD_BYTES;
}

bool count_min_open(const struct container *container, struct count_min *out)
{
    uint8_t header[COUNT_MIN_HEADER_BYTES];
    block_array_read(container, 0, header, sizeof(header));
    *out = (struct count_min){bytes_read_u64(header), bytes_read_u64(header + DEPTH_AT),
                              bytes_read_u64(header + TOTAL_AT)};
    const uint64_t bytes = count_min_bytes(out);
    return bytes > 0 && sketch_has_size(container, bytes) && out->total <= INT64_MAX;
}

void count_min_store(const struct count_min *sketch, struct container *container)
{
    uint8_t header[COUNT_MIN_HEADER_BYTES];
    bytes_set_u64(header, sketch->width);
    bytes_set_u64(header + DEPTH_AT, sketch->depth);
    bytes_set_u64(header + TOTAL_AT, sketch->total);
    block_array_resize(container, count_min_bytes(sketch));
    block_array_write(container, 0, slice_of(header, sizeof(header)));
}

uint32_t count_min_add(struct count_min *sketch, struct sketch_draft *draft, struct slice item,
                       uint64_t increment)
{
    uint32_t estimate = UINT32_MAX;
    increment = min_u64(increment, INT64_MAX);
    for (uint64_t row = 0;
         row < sketch->depth && command_spend(draft->context, sketch_hash_steps(item)); row++) {
        const uint64_t position =
            HEADER_WORDS + row * sketch->width + murmur_32(item, (uint32_t)row) % sketch->width;
        const uint32_t count =
            (uint32_t)min_u64(sketch_draft_get(draft, position) + increment, UINT32_MAX);
        if (increment > 0) {
            sketch_draft_put(draft, position, count);
        }
        estimate = min_u32(estimate, count);
    }
    sketch->total = min_u64(sketch->total + increment, INT64_MAX);
    return estimate;
}
