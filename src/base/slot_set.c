/* slot_set.c -- see slot_set.h. */
#include "base/slot_set.h"

#include "base/assert.h"

enum { WORDS = HASH_SLOTS / 64 };

void slot_set_add_range(struct slot_set *set, struct slot_range range)
{
    ASSERT(range.first <= range.last && range.last < HASH_SLOTS);
    for (uint32_t word = range.first / 64; word <= range.last / 64; word++) {
        uint64_t from_first =
            word == range.first / 64 ? UINT64_MAX << range.first % 64 : UINT64_MAX;
        uint64_t to_last =
            word == range.last / 64 ? UINT64_MAX >> (63 - range.last % 64) : UINT64_MAX;
        set->words[word] |= from_first & to_last;
    }
}

void slot_set_add(struct slot_set *set, const struct slot_set *other)
{
    for (uint32_t i = 0; i < WORDS; i++) {
        set->words[i] |= other->words[i];
    }
}

void slot_set_remove(struct slot_set *set, const struct slot_set *other)
{
    for (uint32_t i = 0; i < WORDS; i++) {
        set->words[i] &= ~other->words[i];
    }
}

uint32_t slot_set_count(const struct slot_set *set)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < WORDS; i++) {
        count += set->words[i] == 0 ? 0 : (uint32_t)__builtin_popcountll(set->words[i]);
    }
    return count;
}

bool slot_set_overlaps(const struct slot_set *set, const struct slot_set *other)
{
    uint64_t common = 0;
    for (uint32_t i = 0; i < WORDS; i++) {
        common |= set->words[i] & other->words[i];
    }
    return common != 0;
}

bool slot_set_contains(const struct slot_set *set, const struct slot_set *other)
{
    uint64_t missing = 0;
    for (uint32_t i = 0; i < WORDS; i++) {
        missing |= other->words[i] & ~set->words[i];
    }
    return missing == 0;
}

/* The first slot at from or later that is a member, or that is none; else HASH_SLOTS. */
static uint32_t find(const struct slot_set *set, uint32_t from, bool is_member)
{
    for (uint32_t slot = from; slot < HASH_SLOTS; slot += 64 - slot % 64) {
        uint64_t rest = (is_member ? set->words[slot / 64] : ~set->words[slot / 64]) >> slot % 64;
        if (rest != 0) {
            return slot + (uint32_t)__builtin_ctzll(rest);
        }
    }
    return HASH_SLOTS;
}

bool slot_set_next_range(const struct slot_set *set, uint32_t from, struct slot_range *out)
{
    uint32_t first = find(set, from, true);
    if (first == HASH_SLOTS) {
        return false;
    }
    *out = (struct slot_range){first, find(set, first, false) - 1};
    return true;
}

void slot_set_encode(const struct slot_set *set, struct buf *out)
{
    struct slot_range range;
    uint32_t count = 0;
    for (uint32_t from = 0; slot_set_next_range(set, from, &range); from = range.last + 1) {
        count++;
    }
    bytes_put_varint(out, count);
    for (uint32_t from = 0; slot_set_next_range(set, from, &range); from = range.last + 1) {
        bytes_put_u16(out, (uint16_t)range.first);
        bytes_put_u16(out, (uint16_t)range.last);
    }
}

void slot_set_decode(struct bytes_reader *reader, struct slot_set *out)
{
    memset(out, 0, sizeof(*out));
    uint32_t from = 0;
    for (uint64_t count = bytes_get_varint(reader); count > 0 && !reader->bad; count--) {
        struct slot_range range = {.first = bytes_get_u16(reader)};
        range.last = bytes_get_u16(reader);
        reader->bad |= range.first < from || range.last < range.first || range.last >= HASH_SLOTS;
        if (!reader->bad) {
            slot_set_add_range(out, range);
        }
        from = range.last + 1;
    }
}

void slot_set_format(const struct slot_set *set, char separator, struct buf *out)
{
    struct slot_range range;
    for (uint32_t from = 0; slot_set_next_range(set, from, &range); from = range.last + 1) {
        if (from > 0) {
            buf_append_byte(out, (uint8_t)separator);
        }
        buf_append_format(out, "%u", range.first);
        if (range.last > range.first) {
            buf_append_format(out, "-%u", range.last);
        }
    }
}

/* Reads digits at *at. Returns HASH_SLOTS or more if they are missing or name no slot. */
static uint32_t parse_slot(struct slice text, size_t *at)
{
    size_t begin = *at;
    uint32_t slot = 0;
    while (*at < text.size && text.bytes[*at] >= '0' && text.bytes[*at] <= '9' &&
           slot < HASH_SLOTS) {
        slot = slot * 10 + (uint32_t)(text.bytes[(*at)++] - '0');
    }
    return *at == begin ? HASH_SLOTS : slot;
}

bool slot_set_parse(struct slice text, struct slot_set *set)
{
    bool has_any = false;
    size_t at = 0;
    while (at < text.size) {
        if (text.bytes[at] == ',' || text.bytes[at] == ' ') {
            at++;
            continue;
        }
        struct slot_range range = {.first = parse_slot(text, &at)};
        range.last = range.first;
        if (at < text.size && text.bytes[at] == '-') {
            at++;
            range.last = parse_slot(text, &at);
        }
        if (range.first > range.last || range.last >= HASH_SLOTS) {
            return false;
        }
        slot_set_add_range(set, range);
        has_any = true;
    }
    return has_any;
}
