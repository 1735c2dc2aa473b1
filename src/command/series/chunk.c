/* chunk.c -- see chunk.h. */
#include "command/series/chunk.h"

#include "base/min_max.h"

enum {
    TIME_CLASSES = 6,
    LEADING_BITS = 5,
    LENGTH_BITS = 6,
    VALUE_BITS_MAX = 2 + LEADING_BITS + LENGTH_BITS + 64,
    SAMPLE_BITS_MAX = TIME_CLASSES + 64 + VALUE_BITS_MAX,
    CHUNK_BITS_MAX = (CHUNK_BYTES_MAX - CHUNK_TRAILER_BYTES) * 8,
    PEEKED_BITS = 56,
};

/* The width of a change of the interval, by the number of ones before it. */
static const uint8_t time_widths[TIME_CLASSES + 1] = {0, 5, 8, 11, 15, 32, 64};
static const struct xor_window first_window = {32, 32};

static uint64_t bytes_for_bits(uint64_t bits)
{
    return (bits + 7) / 8;
}

static uint32_t window_length(struct xor_window window)
{
    return 64u - window.leading - window.trailing;
}

bool chunk_open(struct slice stored, struct chunk *out)
{
    *out = (struct chunk){.bytes = stored.bytes};
    if (stored.size < CHUNK_TRAILER_BYTES || stored.size > CHUNK_BYTES_MAX) {
        return stored.size == 0;
    }
    const uint8_t *at = stored.bytes + stored.size - CHUNK_TRAILER_BYTES;
    const uint64_t counts = bytes_read_u64(at + 40);
    out->first = (struct sample){(int64_t)bytes_read_u64(at), bytes_read_double(at + 8)};
    out->last = (struct sample){(int64_t)bytes_read_u64(at + 16), bytes_read_double(at + 24)};
    out->interval = bytes_read_u64(at + 32);
    out->count = (uint16_t)counts;
    out->bit_count = (uint16_t)(counts >> 16);
    out->last_value_bit = (uint16_t)(counts >> 32);
    out->window = (struct xor_window){at[46], at[47]};
    out->previous_window = (struct xor_window){at[48], at[49]};
    return out->count > 0 && out->count <= CHUNK_SAMPLES_MAX && out->first.time >= 0 &&
           out->last.time >= out->first.time && window_length(out->window) <= 64 &&
           window_length(out->previous_window) <= 64 &&
           out->bit_count - out->last_value_bit <= VALUE_BITS_MAX &&
           out->last_value_bit + VALUE_BITS_MAX <= CHUNK_BITS_MAX &&
           bytes_for_bits(out->bit_count) == stored.size - CHUNK_TRAILER_BYTES;
}

/* ---- Reading ---- */

/* Returns at least PEEKED_BITS bits. Those after the end are zeros. */
static inline uint64_t peek_bits(const struct chunk_reader *reader)
{
    const uint64_t at = reader->bit / 8;
    const uint64_t size = bytes_for_bits(reader->bit_count);
    if (at + 8 <= size) {
        return bytes_read_u64(reader->bytes + at) >> reader->bit % 8;
    }
    uint64_t bits = 0;
    for (uint64_t i = at; i < size; i++) {
        bits |= (uint64_t)reader->bytes[i] << (i - at) * 8;
    }
    return bits >> reader->bit % 8;
}

static inline uint64_t take_bits(struct chunk_reader *reader, uint32_t count)
{
    uint64_t bits = peek_bits(reader);
    if (count <= PEEKED_BITS) {
        reader->bit += count;
        return bits & ((UINT64_C(1) << count) - 1);
    }
    reader->bit += 32;
    bits = (uint32_t)bits | peek_bits(reader) << 32;
    reader->bit += count - 32;
    return bits & UINT64_MAX >> (64 - count);
}

static inline uint64_t take_interval_change(struct chunk_reader *reader)
{
    const uint32_t ones = (uint32_t)__builtin_ctzll(~peek_bits(reader) | 1u << TIME_CLASSES);
    reader->bit += ones + (ones < TIME_CLASSES);
    if (ones == 0) {
        return 0;
    }
    const uint64_t sign = UINT64_C(1) << (time_widths[ones] - 1);
    return (take_bits(reader, time_widths[ones]) ^ sign) - sign;
}

static inline uint64_t take_xor(struct chunk_reader *reader)
{
    const uint64_t bits = peek_bits(reader);
    reader->bit += 1 + (bits & 1);
    if ((bits & 1) == 0) {
        return 0;
    }
    if ((bits & 2) != 0) {
        const uint32_t leading = bits >> 2 & 31;
        const uint32_t length = (bits >> (2 + LEADING_BITS) & 63) + 1;
        reader->is_damaged |= leading + length > 64;
        reader->window =
            (struct xor_window){(uint8_t)leading, (uint8_t)minus_u64(64 - leading, length)};
        reader->bit += LEADING_BITS + LENGTH_BITS;
    }
    return take_bits(reader, window_length(reader->window)) << reader->window.trailing % 64;
}

struct chunk_reader chunk_reader_of(const struct chunk *chunk)
{
    return (struct chunk_reader){.bytes = chunk->bytes,
                                 .bit_count = chunk->bit_count,
                                 .left = chunk->count,
                                 .is_damaged = chunk->first.time < 0,
                                 .time = chunk->first.time,
                                 .value = double_to_bits(chunk->first.value),
                                 .window = first_window};
}

uint32_t chunk_read(struct chunk_reader *reader, struct sample *out, uint32_t count_max)
{
    struct chunk_reader state = *reader; /* a copy can stay in registers */
    const uint32_t end = state.is_damaged ? 0 : (uint32_t)min_u64(count_max, state.left);
    uint32_t count = 0;
    if (!state.has_begun && end > 0) {
        out[count++] = (struct sample){state.time, double_of_bits(state.value)};
        state.has_begun = true;
    }
    for (; count < end; count++) {
        state.interval += take_interval_change(&state);
        state.value ^= take_xor(&state);
        state.is_damaged |=
            state.interval - 1 >= (uint64_t)(INT64_MAX - state.time) || state.bit > state.bit_count;
        if (state.is_damaged) {
            break;
        }
        state.time += (int64_t)state.interval;
        out[count] = (struct sample){state.time, double_of_bits(state.value)};
    }
    state.left -= count;
    *reader = state;
    return count;
}

/* ---- Writing ---- */

/* The value has no bits beyond count. */
static void put_bits(struct chunk_writer *writer, uint64_t value, uint32_t count)
{
    uint8_t *at = writer->bytes + writer->chunk.bit_count / 8 - writer->kept_bytes;
    const uint32_t used = writer->chunk.bit_count % 8;
    bytes_set_u64(at, (at[0] & ((1u << used) - 1)) | value << used);
    at[8] = (uint8_t)(value >> 1 >> (63 - used));
    writer->chunk.bit_count += count;
}

static void put_interval_change(struct chunk_writer *writer, uint64_t change)
{
    uint32_t ones = change != 0;
    while (ones > 0 && ones < TIME_CLASSES &&
           (change + (UINT64_C(1) << (time_widths[ones] - 1))) >> time_widths[ones] != 0) {
        ones++;
    }
    put_bits(writer, (1u << ones) - 1, ones + (ones < TIME_CLASSES));
    if (ones > 0) {
        put_bits(writer, change & UINT64_MAX >> (64 - time_widths[ones]), time_widths[ones]);
    }
}

static void put_xor(struct chunk_writer *writer, uint64_t bits)
{
    struct chunk *chunk = &writer->chunk;
    chunk->last_value_bit = (uint32_t)chunk->bit_count;
    chunk->previous_window = chunk->window;
    if (bits == 0) {
        put_bits(writer, 0, 1);
        return;
    }
    const struct xor_window own = {(uint8_t)min_u32((uint32_t)__builtin_clzll(bits), 31),
                                   (uint8_t)__builtin_ctzll(bits)};
    if (own.leading >= chunk->window.leading && own.trailing >= chunk->window.trailing &&
        window_length(chunk->window) < LEADING_BITS + LENGTH_BITS + window_length(own)) {
        put_bits(writer, 1, 2);
    } else {
        chunk->window = own;
        put_bits(writer,
                 3 | (uint32_t)own.leading << 2 | (window_length(own) - 1) << (2 + LEADING_BITS),
                 2 + LEADING_BITS + LENGTH_BITS);
    }
    put_bits(writer, bits >> chunk->window.trailing, window_length(chunk->window));
}

void chunk_writer_begin(struct chunk_writer *writer, const struct chunk *chunk)
{
    writer->chunk = *chunk;
    writer->chunk.bytes = NULL;
    writer->kept_bytes = chunk->last_value_bit / 8;
    const size_t size = bytes_for_bits(chunk->bit_count) - writer->kept_bytes;
    if (size > 0) {
        memcpy(writer->bytes, chunk->bytes + writer->kept_bytes, size);
    }
    writer->bytes[size] = 0;
}

/* Removes the bits of the last value, and returns the value before it. */
static uint64_t take_back_value(struct chunk_writer *writer)
{
    struct chunk *chunk = &writer->chunk;
    const uint32_t kept_bits = writer->kept_bytes * 8;
    struct chunk_reader reader = {.bytes = writer->bytes,
                                  .bit_count = chunk->bit_count - kept_bits,
                                  .bit = chunk->last_value_bit - kept_bits,
                                  .window = chunk->previous_window};
    chunk->bit_count = chunk->last_value_bit;
    chunk->window = chunk->previous_window;
    return double_to_bits(chunk->last.value) ^ take_xor(&reader);
}

bool chunk_write(struct chunk_writer *writer, struct sample sample)
{
    struct chunk *chunk = &writer->chunk;
    const uint64_t bits = sample_bits(sample.value);
    sample.value = double_of_bits(bits);
    if (chunk->count == 0 || (chunk->count == 1 && sample.time == chunk->last.time)) {
        *chunk = (struct chunk){.count = 1, .first = sample, .window = first_window};
        writer->kept_bytes = 0;
    } else if (sample.time == chunk->last.time) {
        put_xor(writer, take_back_value(writer) ^ bits);
    } else if (chunk->count < CHUNK_SAMPLES_MAX &&
               chunk->bit_count + SAMPLE_BITS_MAX <= CHUNK_BITS_MAX) {
        const uint64_t interval = (uint64_t)sample.time - (uint64_t)chunk->last.time;
        put_interval_change(writer, interval - chunk->interval);
        put_xor(writer, double_to_bits(chunk->last.value) ^ bits);
        chunk->interval = interval;
        chunk->count++;
    } else {
        return false;
    }
    chunk->last = sample;
    return true;
}

struct slice chunk_writer_end(struct chunk_writer *writer)
{
    const struct chunk *chunk = &writer->chunk;
    const size_t size = bytes_for_bits(chunk->bit_count) - writer->kept_bytes;
    uint8_t *at = writer->bytes + size;
    bytes_set_u64(at, (uint64_t)chunk->first.time);
    bytes_set_double(at + 8, chunk->first.value);
    bytes_set_u64(at + 16, (uint64_t)chunk->last.time);
    bytes_set_double(at + 24, chunk->last.value);
    bytes_set_u64(at + 32, chunk->interval);
    bytes_set_u64(at + 40,
                  chunk->count | chunk->bit_count << 16 | (uint64_t)chunk->last_value_bit << 32);
    at[46] = chunk->window.leading;
    at[47] = chunk->window.trailing;
    at[48] = chunk->previous_window.leading;
    at[49] = chunk->previous_window.trailing;
    return slice_of(writer->bytes, chunk->count == 0 ? 0 : size + CHUNK_TRAILER_BYTES);
}
