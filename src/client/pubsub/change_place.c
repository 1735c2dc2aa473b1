/* change_place.c -- places in the log of changes as clients write and read them: change_feed.h. */
#include <string.h>

#include "base/number.h"
#include "client/pubsub/change_feed.h"
#include "replica/shard/shards.h"

uint64_t change_place_base(const struct replica *replica, uint32_t shard)
{
    return shards_replacement(replica, shard).token;
}

uint64_t change_place_own_base(const struct replica *replica)
{
    return change_place_base(replica, shards_state(replica)->number);
}

void change_place_write(struct change_place place, uint64_t base, char text[CHANGE_PLACE_BYTES])
{
    place.index += base;
    char digits[2 * NUMBER_INT64_BYTES];
    size_t size = number_format_uint64(place.part == 0 ? place.index - 1 : place.index, digits);
    if (place.part != 0) {
        digits[size++] = '-';
        size += number_format_uint64(place.part, digits + size);
    }
    memcpy(text, digits, size); /* at most 20 digits, a dash and 10 digits */
    text[size] = '\0';
}

bool change_place_read(struct slice text, bool is_from, struct change_place *out)
{
    const uint8_t *dash = text.size == 0 ? NULL : memchr(text.bytes, '-', text.size);
    size_t size = dash == NULL ? text.size : (size_t)(dash - text.bytes);
    uint64_t index = 0;
    uint64_t part = 0;
    if (!number_parse_uint64(slice_of(text.bytes, size), &index) || index >= INT64_MAX) {
        return false;
    }
    if (dash == NULL) {
        /* The first entry is 1; who says 0 wants it, too. */
        *out = (struct change_place){.index = is_from && index > 0 ? index : index + 1};
        return true;
    }
    if (!number_parse_uint64(slice_of(dash + 1, text.size - size - 1), &part) || part == 0 ||
        part > UINT32_MAX || index == 0) {
        return false;
    }
    *out = (struct change_place){.index = index, .part = (uint32_t)part - (is_from ? 1 : 0)};
    return true;
}
