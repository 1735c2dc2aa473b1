/* datum.c -- see datum.h. */
#include "search/aggregate/datum.h"

#include <math.h>
#include <stdio.h>

#include "base/double_bytes.h"
#include "base/hash.h"
#include "base/min_max.h"

enum { VARINT_BYTES_MAX = 10, BYTES_PER_STEP = 32 };

bool datum_is_true(const struct datum *datum)
{
    return datum->kind == DATUM_NUMBER ? datum->number != 0
           : datum->kind == DATUM_TEXT ? datum->text.size != 0
                                       : datum->kind == DATUM_ARRAY && datum->array.count != 0;
}

bool datum_to_number(const struct datum *datum, double *out, struct search_work *work)
{
    if (datum->kind == DATUM_NUMBER) {
        *out = datum->number;
        return true;
    }
    if (datum->kind != DATUM_TEXT) {
        return false;
    }
    search_charge(work, 4 * min_u64(datum->text.size, NUMBER_FLOAT_TEXT_BYTES));
    return number_parse_double(datum->text, out);
}

bool datum_to_operand(const struct datum *datum, double *out, struct search_work *work)
{
    if (datum->kind == DATUM_TEXT && datum->text.size == 0) {
        *out = 0;
        return true;
    }
    return datum_to_number(datum, out, work);
}

struct slice datum_format_number(double number, char out[NUMBER_DOUBLE_BYTES])
{
    if (isnan(number)) {
        return SLICE_LITERAL("nan");
    }
    if (number >= -0x1p63 && number < 0x1p63 && number == (double)(int64_t)number) {
        return slice_of(out, number_format_int64((int64_t)number, out));
    }
    return slice_of(out, (size_t)snprintf(out, NUMBER_DOUBLE_BYTES, "%.12g", number));
}

/* There is one zero and one NaN. */
static uint64_t bits_of(double number)
{
    if (isnan(number)) {
        return UINT64_C(0x7ff8) << 48;
    }
    return number == 0 ? 0 : double_to_bits(number);
}

static uint64_t ordered_bits(double number)
{
    const uint64_t bits = bits_of(number);
    return bits >> 63 != 0 ? ~bits : bits | UINT64_C(1) << 63;
}

static int compare_u64(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

int datum_compare(const struct datum *a, const struct datum *b, struct search_work *work)
{
    search_charge(work, 2);
    if (a->kind != b->kind || a->kind <= DATUM_NULL) {
        return compare_u64(a->kind, b->kind);
    }
    if (a->kind == DATUM_NUMBER) {
        return compare_u64(ordered_bits(a->number), ordered_bits(b->number));
    }
    if (a->kind == DATUM_TEXT) {
        search_charge(work, min_u64(a->text.size, b->text.size) / BYTES_PER_STEP);
        const int order = slice_compare(a->text, b->text);
        return (order > 0) - (order < 0);
    }
    for (uint32_t i = 0; i < min_u32(a->array.count, b->array.count); i++) {
        const int order = datum_compare(&a->array.items[i], &b->array.items[i], work);
        if (order != 0) {
            return order;
        }
    }
    return compare_u64(a->array.count, b->array.count);
}

uint64_t datum_rank(const struct datum *datum)
{
    uint64_t bits = 0;
    if (datum->kind == DATUM_NUMBER) {
        bits = ordered_bits(datum->number);
    } else if (datum->kind == DATUM_TEXT) {
        for (size_t i = 0; i < min_u64(datum->text.size, 8); i++) {
            bits |= (uint64_t)datum->text.bytes[i] << (56 - 8 * i);
        }
    }
    return (uint64_t)datum->kind << 60 | bits >> 4;
}

uint64_t datum_hash(uint64_t seed, const struct datum *datum, struct search_work *work)
{
    if (datum->kind == DATUM_TEXT) {
        search_charge(work, 3 + datum->text.size / BYTES_PER_STEP);
        return hash_bytes(seed, datum->text);
    }
    search_charge(work, 3);
    if (datum->kind != DATUM_ARRAY) {
        return hash_mix(seed, datum->kind == DATUM_NUMBER ? bits_of(datum->number) : datum->kind);
    }
    for (uint32_t i = 0; i < datum->array.count; i++) {
        seed = datum_hash(seed, &datum->array.items[i], work);
    }
    return seed;
}

static size_t aligned(size_t size)
{
    return (size + 7) / 8 * 8;
}

size_t datum_copy_bytes(const struct datum *items, uint32_t count, struct search_work *work)
{
    size_t size = count * sizeof(*items);
    for (uint32_t i = 0; i < count; i++) {
        search_charge(work, 1);
        if (items[i].kind == DATUM_TEXT) {
            size += aligned(items[i].text.size);
        } else if (items[i].kind == DATUM_ARRAY) {
            size += datum_copy_bytes(items[i].array.items, items[i].array.count, work);
        }
    }
    return size;
}

/* Returns the end of the copy. */
static uint8_t *copy_items(void *memory, const struct datum *items, uint32_t count,
                           struct search_work *work)
{
    struct datum *copies = memory;
    uint8_t *end = (uint8_t *)(copies + count);
    for (uint32_t i = 0; i < count; i++) {
        search_charge(work, 2);
        copies[i] = items[i];
        if (items[i].kind == DATUM_TEXT && items[i].text.size > 0) {
            copies[i].text.bytes = memcpy(end, items[i].text.bytes, items[i].text.size);
            end += aligned(items[i].text.size);
            search_charge(work, items[i].text.size / BYTES_PER_STEP);
        } else if (items[i].kind == DATUM_ARRAY) {
            copies[i].array.items = (void *)end;
            end = copy_items(end, items[i].array.items, items[i].array.count, work);
        }
    }
    return end;
}

struct datum *datum_copy(void *memory, const struct datum *items, uint32_t count,
                         struct search_work *work)
{
    (void)copy_items(memory, items, count, work);
    return memory;
}

bool datum_put_count(struct buf *out, uint64_t count, struct search_work *work)
{
    if (!datum_make_room(out, VARINT_BYTES_MAX, work)) {
        return false;
    }
    bytes_put_varint(out, count);
    return true;
}

bool datum_put_slice(struct buf *out, struct slice bytes, struct search_work *work)
{
    if (!datum_make_room(out, VARINT_BYTES_MAX + bytes.size, work)) {
        return false;
    }
    bytes_put_slice(out, bytes);
    return true;
}

bool datum_put(struct buf *out, const struct datum *datum, struct search_work *work)
{
    if (!datum_make_room(out, 1 + VARINT_BYTES_MAX, work)) {
        return false;
    }
    buf_append_byte(out, (uint8_t)datum->kind);
    if (datum->kind == DATUM_TEXT) {
        return datum_put_slice(out, datum->text, work);
    }
    if (datum->kind == DATUM_NUMBER) {
        bytes_put_u64(out, bits_of(datum->number));
    } else if (datum->kind == DATUM_ARRAY) {
        bytes_put_varint(out, datum->array.count);
        for (uint32_t i = 0; i < datum->array.count; i++) {
            if (!datum_put(out, &datum->array.items[i], work)) {
                return false;
            }
        }
    }
    return true;
}

static bool get_nested(struct bytes_reader *reader, struct datum *out, struct datum_store *store,
                       struct search_work *work, uint32_t depth)
{
    const uint64_t kind = bytes_get_varint(reader);
    *out = (struct datum){.kind = kind == DATUM_NULL ? DATUM_NULL : DATUM_MISSING};
    if (kind == DATUM_NUMBER) {
        const uint64_t bits = bytes_get_u64(reader);
        out->kind = DATUM_NUMBER;
        memcpy(&out->number, &bits, sizeof(bits));
    } else if (kind == DATUM_TEXT) {
        *out = datum_of_text(bytes_get_slice(reader));
    } else if (kind >= DATUM_ARRAY) {
        const uint64_t count = bytes_get_varint(reader);
        if (kind > DATUM_ARRAY || depth == DATUM_DEPTH_MAX ||
            count > min_u64(bytes_left(reader), UINT32_MAX)) {
            reader->bad = true;
            return false;
        }
        struct datum *items = datum_store_take(store, count * sizeof(*items), work);
        for (uint64_t i = 0; i < count; i++) {
            if (items == NULL || !get_nested(reader, &items[i], store, work, depth + 1)) {
                return false;
            }
        }
        *out = datum_of_array(items, (uint32_t)count);
    }
    return search_spend(work, 3) && !reader->bad;
}

bool datum_get(struct bytes_reader *reader, struct datum *out, struct datum_store *store,
               struct search_work *work)
{
    return get_nested(reader, out, store, work, 0);
}
