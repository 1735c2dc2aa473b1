/* murmur.c -- see murmur.h. */
#include "base/murmur.h"

#include "base/bytes.h"

/* The bytes from an offset on, which are fewer than a word, as a number. */
static uint64_t read_tail(struct slice bytes, size_t at)
{
    uint64_t word = 0;
    for (size_t i = bytes.size; i > at; i--) {
        word = word << 8 | bytes.bytes[i - 1];
    }
    return word;
}

uint32_t murmur_32(struct slice bytes, uint32_t seed)
{
    const uint32_t multiplier = 0x5bd1e995;
    uint32_t hash = seed ^ (uint32_t)bytes.size;
    size_t at = 0;
    for (; bytes.size - at >= sizeof(uint32_t); at += sizeof(uint32_t)) {
        const uint32_t word = bytes_read_u32(bytes.bytes + at) * multiplier;
        hash = hash * multiplier ^ (word ^ word >> 24) * multiplier;
    }
    if (at < bytes.size) {
        hash = (hash ^ (uint32_t)read_tail(bytes, at)) * multiplier;
    }
    hash = (hash ^ hash >> 13) * multiplier;
    return hash ^ hash >> 15;
}

uint64_t murmur_64(struct slice bytes, uint64_t seed)
{
    const uint64_t multiplier = 0xc6a4a7935bd1e995;
    const int shift = 47;
    uint64_t hash = seed ^ bytes.size * multiplier;
    size_t at = 0;
    for (; bytes.size - at >= sizeof(uint64_t); at += sizeof(uint64_t)) {
        const uint64_t word = bytes_read_u64(bytes.bytes + at) * multiplier;
        hash = (hash ^ (word ^ word >> shift) * multiplier) * multiplier;
    }
    if (at < bytes.size) {
        hash = (hash ^ read_tail(bytes, at)) * multiplier;
    }
    hash = (hash ^ hash >> shift) * multiplier;
    return hash ^ hash >> shift;
}
