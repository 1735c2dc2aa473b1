/* replicated_state.c -- the bytes of replica_state: see replicated_state.h. */
#include "replica/snapshot/replicated_state.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "base/level.h"
#include "replica/snapshot/snapshot_orders.h"

enum {
    FORMAT_VERSION_FIRST = 1,
    FORMAT_VERSION_SETTINGS = 2,
    FORMAT_VERSION_SCRIPTS = 3,
    FORMAT_VERSION = 4,
};

static uint8_t version_of_level(uint32_t level)
{
    if (level == LEVEL_FIRST) {
        return FORMAT_VERSION_FIRST;
    }
    if (level < LEVEL_SCRIPT_CLOCK) {
        return FORMAT_VERSION_SETTINGS;
    }
    return level < LEVEL_DATED_SNAPSHOTS ? FORMAT_VERSION_SCRIPTS : FORMAT_VERSION;
}

void replicated_state_encode(const struct replicated_state *state, struct buf *out)
{
    size_t before = buf_size(out);
    uint8_t version = version_of_level(state->settings.level);
    bytes_put_u8(out, version);
    bytes_put_u64(out, state->hash_seed);
    bytes_put_u64(out, state->sequences.incarnation_floor);
    bytes_put_varint(out, state->sequences.count);
    for (uint32_t i = 0; i < state->sequences.count; i++) {
        const struct sequence_row *row = &state->sequences.rows[i];
        bytes_put_u64(out, row->origin);
        bytes_put_u64(out, row->incarnation);
        bytes_put_u64(out, row->sequence);
    }
    if (version >= FORMAT_VERSION_SETTINGS) {
        bytes_put_u32(out, state->settings.level);
        bytes_put_u64(out, (uint64_t)state->settings.epoch_ms);
    }
    if (version >= FORMAT_VERSION_SCRIPTS) {
        bytes_put_u64(out, (uint64_t)state->script_time_us);
    }
    if (version >= FORMAT_VERSION) {
        bytes_put_u64(out, (uint64_t)state->written_ms);
    }
    if (version >= FORMAT_VERSION && state->memory_bytes_max != 0) {
        bytes_put_u64(out, state->memory_bytes_max);
    }
    ASSERT(buf_size(out) - before <= REPLICA_STATE_BYTES_MAX);
}

static bool decode_sequences(struct bytes_reader *reader, struct sequences *out)
{
    out->incarnation_floor = bytes_get_u64(reader);
    uint64_t count = bytes_get_varint(reader);
    if (reader->bad || count > LIMIT_MEMBERS) {
        return false;
    }
    uint64_t last_origin = 0;
    for (uint64_t i = 0; i < count; i++) {
        struct sequence_row *row = &out->rows[i];
        row->origin = bytes_get_u64(reader);
        row->incarnation = bytes_get_u64(reader);
        row->sequence = bytes_get_u64(reader);
        if (row->origin <= last_origin) {
            return false;
        }
        last_origin = row->origin;
    }
    out->count = (uint32_t)count;
    return !reader->bad;
}

static struct entry_settings decode_settings(struct bytes_reader *reader, uint8_t version)
{
    struct entry_settings settings = {.level = LEVEL_FIRST};
    if (version != FORMAT_VERSION_FIRST) {
        settings.level = bytes_get_u32(reader);
        settings.epoch_ms = (int64_t)bytes_get_u64(reader);
    }
    return settings;
}

enum result replicated_state_decode(struct slice bytes, struct replicated_state *out)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    uint8_t version = bytes_get_u8(&reader);
    if (version > FORMAT_VERSION) {
        return RESULT_VERSION;
    }
    struct replicated_state state = {.hash_seed = bytes_get_u64(&reader)};
    if (version == 0 || !decode_sequences(&reader, &state.sequences)) {
        return RESULT_CORRUPT;
    }
    state.settings = decode_settings(&reader, version);
    state.script_time_us = version >= FORMAT_VERSION_SCRIPTS ? (int64_t)bytes_get_u64(&reader) : 0;
    state.written_ms = version >= FORMAT_VERSION ? (int64_t)bytes_get_u64(&reader) : 0;
    if (version >= FORMAT_VERSION && bytes_left(&reader) > 0) {
        state.memory_bytes_max = bytes_get_u64(&reader);
        reader.bad |= state.memory_bytes_max == 0;
    }
    if (reader.bad || bytes_left(&reader) > 0 || state.settings.level < LEVEL_FIRST) {
        return RESULT_CORRUPT;
    }
    if (state.settings.level > LEVEL_LATEST) {
        return RESULT_VERSION;
    }
    *out = state;
    return RESULT_OK;
}
