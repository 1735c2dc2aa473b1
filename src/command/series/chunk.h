/* chunk.h -- consecutive samples of a time series, in the Gorilla encoding of RedisTimeSeries.
 *
 * The first sample is stored as it is. Each later one is a change of the interval, followed by the
 * XOR with the previous value. Bits and numbers begin with the lowest bit. RDB files have the same
 * bits, so one decoder reads both. Source: Pelkonen et al., "Gorilla" (VLDB 2015), section 4.1.
 *
 * A stored chunk is those bits and then a trailer, which is struct chunk. An append therefore
 * replaces only its last bytes. The layout is replicated state.
 */
#ifndef QUORUM_COMMAND_SERIES_CHUNK_H
#define QUORUM_COMMAND_SERIES_CHUNK_H

#include <math.h>

#include "base/double_bytes.h"
#include "base/result.h"

struct sample {
    int64_t time; /* never negative */
    double value;
};

/* Processors produce different bits for NaN, so every stored double passes through here. */
static inline uint64_t sample_bits(double value)
{
    return isnan(value) ? UINT64_C(0x7ff8000000000000) : double_to_bits(value);
}

enum {
    CHUNK_TRAILER_BYTES = 50,
    CHUNK_BYTES_MAX = 4095, /* with the trailer; its block then takes 4,096 bytes */
    CHUNK_SAMPLES_MAX = 8192,
};

/* The numbers of zeros before and after the bits that an XOR stores. */
struct xor_window {
    uint8_t leading;
    uint8_t trailing;
};

/* Zeroed memory is an empty chunk. */
struct chunk {
    const uint8_t *bytes; /* borrowed */
    uint64_t bit_count;
    uint64_t count;
    struct sample first;
    struct sample last;
    uint64_t interval; /* between the last two samples */
    struct xor_window window;
    /* Where the last value begins, and the window before it, so that it can be replaced. */
    uint32_t last_value_bit;
    struct xor_window previous_window;
};

/* Reads the trailer of a stored chunk. No bytes are an empty chunk. False: it is damaged. */
MUST_CHECK bool chunk_open(struct slice stored, struct chunk *out);

/* ---- Reading ---- */

struct chunk_reader {
    const uint8_t *bytes;
    uint64_t bit_count;
    uint64_t bit;
    uint64_t left; /* samples */
    bool has_begun;
    bool is_damaged;
    int64_t time;
    uint64_t value;
    uint64_t interval;
    struct xor_window window;
};

/* Uses only the bytes, the counts and the first sample, none of which has to be valid. */
struct chunk_reader chunk_reader_of(const struct chunk *chunk);

/* Decodes up to count_max further samples, and returns their number. It stops before a sample that
 * is malformed or not later than the previous one, and sets is_damaged. */
uint32_t chunk_read(struct chunk_reader *reader, struct sample *out, uint32_t count_max);

/* ---- Writing ---- */

struct chunk_writer {
    struct chunk chunk;  /* without bytes */
    uint32_t kept_bytes; /* at the start of the stored chunk; the array replaces the rest */
    uint8_t bytes[CHUNK_BYTES_MAX + 32];
};

/* Continues a stored chunk, which may be empty. */
void chunk_writer_begin(struct chunk_writer *writer, const struct chunk *chunk);

/* Appends a later sample, or replaces the last one if the time is the same. False: the chunk is
 * full, and unchanged. */
MUST_CHECK bool chunk_write(struct chunk_writer *writer, struct sample sample);

/* Returns what follows kept_bytes in the stored chunk, borrowed from the writer. */
struct slice chunk_writer_end(struct chunk_writer *writer);

#endif
