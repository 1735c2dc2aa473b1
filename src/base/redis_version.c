/* redis_version.c -- see redis_version.h. */
#include "base/redis_version.h"

#include <stdio.h>

#include "base/number.h"

enum { PARTS = 3, PART_BITS = 8 };

bool version_parse_redis(struct slice text, uint32_t *out)
{
    uint32_t version = 0;
    uint32_t parts = 0;
    size_t begin = 0;
    for (size_t end = 0; end <= text.size && text.size > 0; end++) {
        if (end < text.size && text.bytes[end] != '.') {
            continue;
        }
        int64_t part = 0;
        if (parts == PARTS ||
            !number_parse_int64(slice_of(text.bytes + begin, end - begin), &part) ||
            part < (parts == 0) || part > UINT8_MAX) {
            return false;
        }
        parts++;
        version |= (uint32_t)part << (PARTS - parts) * PART_BITS;
        begin = end + 1;
    }
    *out = version;
    return parts > 1;
}

struct redis_version_text version_format_redis(uint32_t version)
{
    struct redis_version_text out;
    (void)snprintf(out.text, sizeof(out.text), "%u.%u.%u", version >> 2 * PART_BITS & UINT8_MAX,
                   version >> PART_BITS & UINT8_MAX, version & UINT8_MAX);
    return out;
}
