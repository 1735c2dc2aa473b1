/* reshard_values.c -- see reshard_values.h. */
#include "cli/data/reshard_values.h"

#include <string.h>

#include "base/level.h"
#include "base/limits.h"
#include "base/min_max.h"
#include "base/number.h"

bool reshard_place_parse(const char *text, struct reshard_place *out)
{
    const char *slash = strchr(text, '/');
    uint64_t shard = 0;
    uint64_t count = 0;
    if (slash == NULL || !number_parse_uint64(slice_of(text, (size_t)(slash - text)), &shard) ||
        !number_parse_uint64(slice_of_string(slash + 1), &count) || shard >= count ||
        count > LIMIT_SHARDS) {
        return false;
    }
    *out = (struct reshard_place){(uint32_t)shard, (uint32_t)count};
    return true;
}

/* ---- Times ---- */

void reshard_raise_level(struct slice replica_state, uint32_t level, struct buf *out)
{
    struct reshard_settings settings;
    buf_clear(out);
    buf_append_slice(out, replica_state);
    if (reshard_read_settings(replica_state, &settings) && settings.level_offset > 0 &&
        settings.level < level) {
        const size_t end = settings.level_offset + sizeof(uint32_t);
        buf_truncate(out, settings.level_offset);
        bytes_put_u32(out, level);
        buf_append(out, replica_state.bytes + end, replica_state.size - end);
    }
}

int64_t reshard_shift_time(int64_t time_ms, int64_t shift_ms)
{
    int64_t sum = 0;
    if (time_ms == STATE_ROW_NEVER || shift_ms == 0) {
        return time_ms;
    }
    if (__builtin_add_overflow(time_ms, shift_ms, &sum) || sum == STATE_ROW_NEVER) {
        return STATE_ROW_NEVER - 1;
    }
    return sum < 1 ? 1 : sum;
}

bool reshard_shift_fields(const struct state_row *row, int64_t shift_ms, struct buf *out)
{
    static const uint8_t mark[] = {0x80, 0x00};
    struct bytes_reader reader = bytes_reader_of(row->value);
    if (row->type == STATE_ROW_HASH) {
        bytes_put_u8(out, bytes_get_u8(&reader));
        bytes_put_varint(out, bytes_get_varint(&reader));
    }
    while (bytes_left(&reader) > 0 && !reader.bad) {
        if (bytes_left(&reader) >= sizeof(mark) && memcmp(reader.at, mark, sizeof(mark)) == 0) {
            buf_append_slice(out, bytes_get_bytes(&reader, sizeof(mark)));
            int64_t time_ms = (int64_t)bytes_get_varint(&reader);
            bytes_put_varint(out, (uint64_t)reshard_shift_time(time_ms, shift_ms));
        }
        bytes_put_slice(out, bytes_get_slice(&reader));
        bytes_put_slice(out, bytes_get_slice(&reader));
    }
    return !reader.bad;
}

/* ---- Large values ---- */

bool reshard_move_parts(struct slice value, uint32_t new_slot, uint32_t *old_slot, struct buf *out)
{
    struct bytes_reader reader = bytes_reader_of(value);
    bytes_put_u8(out, bytes_get_u8(&reader));
    bytes_put_varint(out, bytes_get_varint(&reader));
    bytes_put_varint(out, new_slot);
    *old_slot = (uint32_t)bytes_get_varint(&reader);
    return !reader.bad && bytes_left(&reader) == 0;
}

/* ---- Stored replies ---- */

struct replies {
    uint64_t last;
    uint64_t dropped;
    struct slice answers;
};

static bool read_replies(struct slice record, struct replies *out)
{
    struct bytes_reader reader = bytes_reader_of(record);
    out->last = bytes_get_varint(&reader);
    out->dropped = bytes_get_varint(&reader);
    out->answers = bytes_get_bytes(&reader, bytes_left(&reader));
    return !reader.bad;
}

bool reshard_merge_replies(struct buf *record, struct slice other)
{
    enum { ANSWERS_BYTES_MAX = 4096 };
    struct replies both[2] = {{.last = 0}, {.last = 0}};
    if ((buf_size(record) > 0 && !read_replies(buf_slice(record), &both[0])) ||
        !read_replies(other, &both[1])) {
        return false;
    }
    const struct replies *newer = &both[both[1].last > both[0].last];
    const struct replies *older = &both[both[1].last <= both[0].last];
    bool fits = older->answers.size + newer->answers.size <= ANSWERS_BYTES_MAX;
    struct buf merged = {0};
    bytes_put_varint(&merged, newer->last);
    bytes_put_varint(&merged, max_u64(newer->dropped, fits ? older->dropped : older->last));
    if (fits) {
        buf_append_slice(&merged, older->answers);
    }
    buf_append_slice(&merged, newer->answers);
    buf_deinit(record);
    *record = merged;
    return true;
}
