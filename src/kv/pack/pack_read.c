/* pack_read.c -- finding the records of a pack: see pack.h. */
#include "kv/pack/pack_internal.h"

#ifdef __SSE2__
#include <emmintrin.h>
#endif

/* The sum of sizes, which is below 2^16. */
static inline uint32_t sum(const uint8_t *sizes, size_t count)
{
    const uint64_t even_bytes = 0x00ff00ff00ff00ffu;
    /* The odd ones at the end. At least the pack's header lies before them, so 8 can be read. */
    size_t odd = count % sizeof(uint64_t);
    uint64_t some = bytes_read_u64(sizes + count - sizeof(uint64_t)) >> 8 >> (56 - 8 * odd);
    uint64_t lanes = (some & even_bytes) + (some >> 8 & even_bytes);
    const uint8_t *end = sizes + count - odd;
#ifdef __SSE2__
    __m128i halves = _mm_setzero_si128();
    for (; end - sizes >= 16; sizes += 16) {
        __m128i more = _mm_loadu_si128((const void *)sizes);
        halves = _mm_add_epi64(halves, _mm_sad_epu8(more, _mm_setzero_si128()));
    }
    lanes += (uint64_t)(_mm_cvtsi128_si32(halves) + _mm_extract_epi16(halves, 4));
#endif
    for (; sizes < end; sizes += sizeof(some)) {
        some = bytes_read_u64(sizes);
        lanes += (some & even_bytes) + (some >> 8 & even_bytes);
    }
    return (uint32_t)(lanes * 0x0001000100010001u >> 48);
}

struct pack_place pack_advance(const struct container_pack *pack, struct pack_place from,
                               uint32_t index)
{
    if (pack_is_of_integers(pack)) {
        return (struct pack_place){index, index * (pack->head.pack_layout - 1u)};
    }
    struct pack_place end = pack_end(pack);
    const uint8_t *sizes = pack->bytes + end.offset;
    return (struct pack_place){index,
                               index - from.index <= end.index - index
                                   ? from.offset + sum(sizes + from.index, index - from.index)
                                   : end.offset - sum(sizes + index, end.index - index)};
}

struct pack_place pack_place_of(const struct container_pack *pack, uint32_t index)
{
    ASSERT(index <= pack_count(pack));
    return pack_advance(pack, (struct pack_place){0, 0}, index);
}

/* Whether the record of this size at an offset has a key. Members tend to differ at their ends,
 * and a comparison that fails there needs no call. */
static inline bool has_key(const struct container_pack *pack, uint32_t offset, uint32_t size,
                           struct slice key)
{
    const uint8_t *record = pack->bytes + offset;
    if (key.size > 0 && (size < key.size || record[size - 1] != key.bytes[key.size - 1])) {
        return false;
    }
    uint32_t skipped = pack->head.type == VALUE_TYPE_SET ? 0 : element_size(record);
    return size - skipped == key.size &&
           (key.size == 0 || memcmp(record + skipped, key.bytes, key.size) == 0);
}

static bool find_among_few(const struct container_pack *pack, const struct pack_key *key,
                           struct pack_place *out)
{
    uint32_t count = pack_count(pack);
    const uint8_t *prints = pack_prints(pack);
    const uint8_t *sizes = prints - count;
    for (struct pack_place at = {0, 0}; at.index < count; at.offset += sizes[at.index++]) {
        if (prints[at.index] == key->print &&
            has_key(pack, at.offset, sizes[at.index], key->bytes)) {
            *out = at;
            return true;
        }
    }
    return false;
}

static bool find_among_many(const struct container_pack *pack, const struct pack_key *key,
                            struct pack_place *out)
{
    uint32_t count = pack_count(pack);
    const uint8_t *prints = pack_prints(pack);
    const uint8_t *sizes = pack_is_of_integers(pack) ? NULL : prints - count;
    uint32_t size = pack->head.pack_layout - 1u;
    struct pack_place at = {0, 0};
    for (const uint8_t *found = prints;
         (found = memchr(found, key->print, (size_t)(prints + count - found))) != NULL; found++) {
        uint32_t index = (uint32_t)(found - prints);
        if (sizes == NULL) {
            at.offset = index * size;
        } else {
            at.offset += sum(sizes + at.index, index - at.index);
            size = sizes[index];
        }
        at.index = index;
        if (has_key(pack, at.offset, size, key->bytes)) {
            *out = at;
            return true;
        }
    }
    return false;
}

#ifdef __SSE2__
enum { BLOCK = 16, BLOCKS_MAX = 64 };

static inline uint32_t sum_block(__m128i sizes)
{
    __m128i halves = _mm_sad_epu8(sizes, _mm_setzero_si128());
    return (uint32_t)_mm_cvtsi128_si32(_mm_add_epi64(halves, _mm_unpackhi_epi64(halves, halves)));
}

/* In a long pack several prints match by chance, and each would cost find_among_many some
 * mispredicted branches. This finds all matches first, in blocks of records counted from the end.
 * The first block begins before its column, within the pack. */
static bool find_in_blocks(const struct container_pack *pack, const struct pack_key *key,
                           struct pack_place *out)
{
    uint32_t count = pack_count(pack);
    const uint8_t *prints = pack_prints(pack) + count;
    const uint8_t *sizes = prints - count;
    uint32_t matches[BLOCKS_MAX];
    uint32_t ends[BLOCKS_MAX];
    uint64_t blocks = 0; /* those with matches */
    uint32_t end = pack_end(pack).offset;
    for (uint32_t i = 0; i * BLOCK < count; i++) {
        size_t back = (size_t)(i + 1) * BLOCK;
        matches[i] = (uint32_t)_mm_movemask_epi8(_mm_cmpeq_epi8(
            _mm_loadu_si128((const void *)(prints - back)), _mm_set1_epi8((char)key->print)));
        blocks |= (uint64_t)(matches[i] != 0) << i;
        ends[i] = end;
        end -= sum_block(_mm_loadu_si128((const void *)(sizes - back)));
    }
    while (blocks != 0) {
        uint32_t i = (uint32_t)__builtin_ctzll(blocks);
        uint32_t lane = (uint32_t)__builtin_ctz(matches[i]);
        matches[i] &= matches[i] - 1;
        blocks ^= (uint64_t)(matches[i] == 0) << i;
        uint32_t back = (i + 1) * BLOCK - lane;
        __m128i before =
            _mm_cmplt_epi8(_mm_setr_epi8(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15),
                           _mm_set1_epi8((char)lane));
        uint32_t offset =
            ends[i] - sum_block(_mm_andnot_si128(
                          before, _mm_loadu_si128((const void *)(sizes - back - lane))));
        if (back <= count && has_key(pack, offset, *(sizes - back), key->bytes)) {
            *out = (struct pack_place){count - back, offset};
            return true;
        }
    }
    return false;
}
#endif

bool pack_find(const struct container_pack *pack, struct slice member, struct pack_place *out)
{
    enum { FEW = 12 };
    struct pack_key key;
    if (member.size > PACK_TEXT_BYTES_MAX || !pack_key_of(pack, member, &key)) {
        return false;
    }
#ifdef __SSE2__
    if (pack_count(pack) > 10 * BLOCK && pack_count(pack) <= BLOCKS_MAX * BLOCK &&
        !pack_is_of_integers(pack)) {
        return find_in_blocks(pack, &key, out);
    }
#endif
    return pack_count(pack) <= FEW && !pack_is_of_integers(pack) ? find_among_few(pack, &key, out)
                                                                 : find_among_many(pack, &key, out);
}

inline int64_t pack_join_integer(struct slice bytes, uint8_t print, uint32_t low_bits)
{
    int64_t high = element_get_integer(bytes.bytes, (uint32_t)bytes.size);
    uint32_t low = (print ^ pack_key_mask(high)) & ((1u << low_bits) - 1);
    return (int64_t)((uint64_t)high << low_bits | low);
}

int64_t pack_integer(const struct container_pack *pack, struct pack_place place)
{
    return pack_join_integer(pack_member_bytes(pack, place), pack_prints(pack)[place.index],
                             pack_key_low_bits(pack));
}

void pack_get_integers(const struct container_pack *pack, int64_t *out)
{
    const uint8_t *prints = pack_prints(pack);
    uint32_t size = pack_record_size(pack, 0);
    uint32_t low_bits = pack_key_low_bits(pack);
    for (size_t i = 0, count = pack_count(pack); i < count; i++) {
        out[i] = pack_join_integer(slice_of(pack->bytes + i * size, size), prints[i], low_bits);
    }
}
