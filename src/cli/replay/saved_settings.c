/* saved_settings.c -- see saved_settings.h. */
#include "cli/replay/saved_settings.h"

#include "base/level.h"

bool reshard_read_settings(struct slice replica_state, struct reshard_settings *out)
{
    enum { FIRST_WITH_EPOCH = 2, FIRST_WITH_DATE = 4, FORMAT_MAX = 4, SEQUENCE_BYTES = 24 };
    struct bytes_reader reader = bytes_reader_of(replica_state);
    uint8_t format = bytes_get_u8(&reader);
    *out = (struct reshard_settings){.hash_seed = bytes_get_u64(&reader), .level = LEVEL_FIRST};
    (void)bytes_get_u64(&reader);
    (void)bytes_get_bytes(&reader, bytes_get_varint(&reader) * SEQUENCE_BYTES);
    if (format >= FIRST_WITH_EPOCH) {
        out->level_offset = replica_state.size - bytes_left(&reader);
        out->level = bytes_get_u32(&reader);
        out->epoch_ms = (int64_t)bytes_get_u64(&reader);
    }
    if (format >= FIRST_WITH_DATE) {
        (void)bytes_get_u64(&reader);
        out->written_ms = (int64_t)bytes_get_u64(&reader);
    }
    return !reader.bad && format <= FORMAT_MAX;
}

bool reshard_read_epoch(struct slice replica_state, int64_t *epoch_ms)
{
    struct reshard_settings settings;
    bool is_read = reshard_read_settings(replica_state, &settings);
    *epoch_ms = settings.epoch_ms;
    return is_read;
}
