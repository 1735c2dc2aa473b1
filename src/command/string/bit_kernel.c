/* bit_kernel.c -- see bit_kernel.h. A wide loop leaves its last bytes to a narrower one. */
#include "command/string/bit_kernel.h"

#include <string.h>
#ifdef __x86_64__
#include <immintrin.h>
#endif

/* ---- Portable ---- */

enum { BLOCK_WORDS = 16, BLOCK_BYTES = BLOCK_WORDS * 8 };

/* Counts the bits of each byte in parallel, which compilers do with vector instructions. Without a
 * flag for the processor, __builtin_popcountll is a call. */
static uint64_t count_block(const uint8_t *bytes)
{
    uint64_t sums = 0;
    for (size_t i = 0; i < BLOCK_WORDS; i++) {
        uint64_t word;
        memcpy(&word, bytes + i * sizeof(word), sizeof(word));
        word -= word >> 1 & UINT64_C(0x5555555555555555);
        word = (word & UINT64_C(0x3333333333333333)) + (word >> 2 & UINT64_C(0x3333333333333333));
        sums += (word + (word >> 4)) & UINT64_C(0x0f0f0f0f0f0f0f0f);
    }
    sums = (sums & UINT64_C(0x00ff00ff00ff00ff)) + (sums >> 8 & UINT64_C(0x00ff00ff00ff00ff));
    return sums * UINT64_C(0x0001000100010001) >> 48;
}

static uint64_t count_portable(const uint8_t *bytes, size_t size)
{
    uint64_t count = 0;
    size_t at = 0;
    for (; size - at >= BLOCK_BYTES; at += BLOCK_BYTES) {
        count += count_block(bytes + at);
    }
    for (uint64_t word; size - at >= sizeof(word); at += sizeof(word)) {
        memcpy(&word, bytes + at, sizeof(word));
        count += (uint64_t)__builtin_popcountll(word);
    }
    for (; at < size; at++) {
        count += (uint64_t)__builtin_popcountll(bytes[at]);
    }
    return count;
}

#define COMBINE_EACH(type, value)                                                                  \
    for (type a, b; size - at >= sizeof(a); at += sizeof(a)) {                                     \
        memcpy(&a, left + at, sizeof(a));                                                          \
        memcpy(&b, right + at, sizeof(b));                                                         \
        a = (type)(value);                                                                         \
        memcpy(out + at, &a, sizeof(a));                                                           \
    }

#define COMBINE_CASE(label, value)                                                                 \
    case label:                                                                                    \
        COMBINE_EACH(lanes, value)                                                                 \
        COMBINE_EACH(uint8_t, value)                                                               \
        break;

#define DEFINE_COMBINE(name, width, target)                                                        \
    target static void name(enum bit_operator how, uint8_t *out, const uint8_t *left,              \
                            const uint8_t *right, size_t size)                                     \
    {                                                                                              \
        typedef uint64_t lanes __attribute__((vector_size(width)));                                \
        size_t at = 0;                                                                             \
        switch (how) {                                                                             \
            COMBINE_CASE(BIT_AND, (a & b))                                                         \
            COMBINE_CASE(BIT_OR, a | b)                                                            \
            COMBINE_CASE(BIT_XOR, a ^ b)                                                           \
            COMBINE_CASE(BIT_LEFT_ONLY, a & ~b)                                                    \
            COMBINE_CASE(BIT_RIGHT_ONLY, b & ~a)                                                   \
            COMBINE_CASE(BIT_NOT_RIGHT, ~b)                                                        \
        }                                                                                          \
    }

DEFINE_COMBINE(combine_portable, 16, )

static void merge_portable(uint8_t *registers, const uint8_t *packed, size_t count)
{
    for (size_t at = 0; at < count; at += 4, packed += 3) {
        uint32_t four = packed[0] | (uint32_t)packed[1] << 8 | (uint32_t)packed[2] << 16;
        for (size_t i = at; i < at + 4; i++, four >>= 6) {
            uint8_t value = four % BIT_REGISTER_VALUES;
            registers[i] = registers[i] > value ? registers[i] : value;
        }
    }
}

static void tally_portable(const uint8_t *registers, size_t count,
                           uint32_t totals[BIT_REGISTER_VALUES])
{
    for (size_t i = 0; i < count; i++) {
        totals[registers[i] % BIT_REGISTER_VALUES]++;
    }
}

#ifdef __x86_64__

/* ---- AVX2 ---- */

#define WITH_AVX2 __attribute__((target("avx2")))

WITH_AVX2 static __m256i load_256(const void *bytes)
{
    return _mm256_loadu_si256(bytes);
}

WITH_AVX2 static uint64_t sum_bytes(__m256i bytes)
{
    __m256i sums = _mm256_sad_epu8(bytes, _mm256_setzero_si256());
    return (uint64_t)(sums[0] + sums[1] + sums[2] + sums[3]);
}

/* Looks up the count of each half byte. */
WITH_AVX2 static uint64_t count_avx2(const uint8_t *bytes, size_t size)
{
    enum { ROUND_BYTES = 31 * 32 }; /* A counter of one byte has room for 31 times 8 bits. */
    const __m256i table =
        _mm256_broadcastsi128_si256(_mm_setr_epi8(0, 1, 1, 2, 1, 2, 2, 3, 1, 2, 2, 3, 2, 3, 3, 4));
    const __m256i low = _mm256_set1_epi8(0x0f);
    uint64_t count = 0;
    for (; size >= ROUND_BYTES; size -= ROUND_BYTES, bytes += ROUND_BYTES) {
        __m256i sums = _mm256_setzero_si256();
        for (size_t at = 0; at < ROUND_BYTES; at += 32) {
            __m256i some = load_256(bytes + at);
            __m256i lower = _mm256_shuffle_epi8(table, some & low);
            __m256i upper = _mm256_shuffle_epi8(table, _mm256_srli_epi16(some, 4) & low);
            sums = _mm256_add_epi8(sums, _mm256_add_epi8(lower, upper));
        }
        count += sum_bytes(sums);
    }
    return count + count_portable(bytes, size);
}

DEFINE_COMBINE(combine_avx2, 32, WITH_AVX2)

/* Spreads each three bytes over a lane of four, then shifts each register into its own byte. */
WITH_AVX2 static void merge_avx2(uint8_t *registers, const uint8_t *packed, size_t count)
{
    const __m256i spread = _mm256_setr_epi32(0x020100, 0x050403, 0x080706, 0x0b0a09, 0x060504,
                                             0x090807, 0x0c0b0a, 0x0f0e0d);
    for (; count >= 32; count -= 32, registers += 32, packed += 24) {
        __m256i halves = _mm256_loadu2_m128i((const void *)(packed + 8), (const void *)packed);
        __m256i fours = _mm256_shuffle_epi8(halves, spread);
        __m256i values = (fours & _mm256_set1_epi32(0x3f)) |
                         (_mm256_slli_epi32(fours, 2) & _mm256_set1_epi32(0x3f00)) |
                         (_mm256_slli_epi32(fours, 4) & _mm256_set1_epi32(0x3f0000)) |
                         (_mm256_slli_epi32(fours, 6) & _mm256_set1_epi32(0x3f000000));
        _mm256_storeu_si256((void *)registers, _mm256_max_epu8(values, load_256(registers)));
    }
    merge_portable(registers, packed, count);
}

/* Makes one pass for each value until all registers are counted, because high values are rare. */
WITH_AVX2 static void tally_avx2(const uint8_t *registers, size_t count,
                                 uint32_t totals[BIT_REGISTER_VALUES])
{
    enum { ROUND_BYTES = 2048 };
    for (; count >= ROUND_BYTES; count -= ROUND_BYTES, registers += ROUND_BYTES) {
        uint32_t left = ROUND_BYTES;
        for (int value = 0; value < BIT_REGISTER_VALUES && left > 0; value++) {
            const __m256i wanted = _mm256_set1_epi8((char)value);
            __m256i even = _mm256_setzero_si256();
            __m256i odd = even;
            for (size_t at = 0; at < ROUND_BYTES; at += 64) {
                even = _mm256_sub_epi8(even, _mm256_cmpeq_epi8(load_256(registers + at), wanted));
                odd =
                    _mm256_sub_epi8(odd, _mm256_cmpeq_epi8(load_256(registers + at + 32), wanted));
            }
            uint32_t found = (uint32_t)sum_bytes(_mm256_add_epi8(even, odd));
            totals[value] += found;
            left -= found;
        }
    }
    tally_portable(registers, count, totals);
}

/* ---- AVX-512 ---- */

#define WITH_AVX512 __attribute__((target("avx512f,avx512vpopcntdq")))

WITH_AVX512 static uint64_t count_avx512(const uint8_t *bytes, size_t size)
{
    __m512i sums = _mm512_setzero_si512();
    for (; size >= 128; size -= 128, bytes += 128) {
        sums += _mm512_popcnt_epi64(_mm512_loadu_si512(bytes)) +
                _mm512_popcnt_epi64(_mm512_loadu_si512(bytes + 64));
    }
    uint64_t count = (uint64_t)_mm512_reduce_add_epi64(sums);
    return count + count_portable(bytes, size);
}

#endif

uint32_t bit_kernels_list(const struct bit_kernels *out[BIT_KERNEL_SETS_MAX])
{
    static const struct bit_kernels portable = {count_portable, combine_portable, merge_portable,
                                                tally_portable};
    uint32_t count = 0;
#ifdef __x86_64__
    static const struct bit_kernels avx512 = {count_avx512, combine_avx2, merge_avx2, tally_avx2};
    static const struct bit_kernels avx2 = {count_avx2, combine_avx2, merge_avx2, tally_avx2};
    if (__builtin_cpu_supports("avx2")) {
        if (__builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avx512vpopcntdq")) {
            out[count++] = &avx512;
        }
        out[count++] = &avx2;
    }
#endif
    out[count++] = &portable;
    return count;
}

const struct bit_kernels *bit_kernels_fastest(void)
{
    const struct bit_kernels *sets[BIT_KERNEL_SETS_MAX];
    (void)bit_kernels_list(sets);
    return sets[0];
}
