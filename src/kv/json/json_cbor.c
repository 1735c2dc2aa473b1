/* json_cbor.c -- see json_cbor.h. */
#include "kv/json/json_cbor.h"

#include <math.h>

#include "base/bytes.h"
#include "base/decimal.h"
#include "base/utf8.h"
#include "kv/json/json_parse.h"

enum major { UNSIGNED, NEGATIVE, BYTES, TEXT, ARRAY, MAP, TAG, SIMPLE };

enum {
    SIMPLE_FALSE = 20,
    SIMPLE_NULL = 22,
    /* The low bits of a typed array's tag give the width, and these bits the rest. */
    TYPED_FIRST = 64,
    TYPED_LAST = 87,
    TYPED_LITTLE_ENDIAN = 4,
    TYPED_SIGNED = 8,
    TYPED_FLOAT = 16,
    TAG_BFLOAT16 = 0x10000,
};

static const char damaged[] = "its CBOR is damaged or cut short";
static const char unsupported[] = "its CBOR has an item that RedisJSON does not write";

struct head {
    enum major major;
    size_t width; /* bytes of the argument after the first byte */
    uint64_t argument;
};

static uint64_t get_number(struct bytes_reader *reader, size_t width, bool is_little_endian)
{
    const struct slice bytes = bytes_get_bytes(reader, width);
    uint64_t value = 0;
    for (size_t i = 0; i < bytes.size; i++) {
        value = value << 8 | bytes.bytes[is_little_endian ? bytes.size - 1 - i : i];
    }
    return value;
}

static const char *get_head(struct bytes_reader *reader, struct head *head)
{
    const uint8_t first = bytes_get_u8(reader);
    *head = (struct head){(enum major)(first >> 5), 0, first % 32};
    if (head->argument >= 28) {
        return unsupported;
    }
    if (head->argument >= 24) {
        head->width = (size_t)1 << (head->argument - 24);
        head->argument = get_number(reader, head->width, false);
    }
    return reader->bad ? damaged : NULL;
}

static void put_integer(struct buf *text, uint64_t bits, bool is_signed)
{
    char *at = (char *)buf_reserve(text, NUMBER_INT64_BYTES);
    buf_commit(text,
               is_signed ? number_format_int64((int64_t)bits, at) : number_format_uint64(bits, at));
}

static double widen_float(uint64_t bits, size_t width)
{
    double value;
    if (width == sizeof(double)) {
        memcpy(&value, &bits, sizeof(value));
    } else if (width == sizeof(float)) {
        float single;
        memcpy(&single, &(uint32_t){(uint32_t)bits}, sizeof(single));
        value = single;
    } else {
        const uint64_t exponent = bits >> 10 & 31;
        const uint64_t units = exponent == 0 ? bits % 1024 : (1024 + bits % 1024) << (exponent - 1);
        value = exponent == 31 ? HUGE_VAL : (double)units / (1 << 24);
        value = bits >> 15 != 0 ? -value : value;
    }
    return value;
}

static void put_float(struct buf *text, uint64_t bits, size_t width)
{
    const double value = widen_float(bits, width);
    if (isfinite(value)) {
        char *at = (char *)buf_reserve(text, NUMBER_DOUBLE_BYTES);
        buf_commit(text, decimal_format_double(value, at));
    } else {
        buf_append_slice(text, SLICE_LITERAL("null"));
    }
}

static const char *put_typed_array(struct bytes_reader *reader, uint64_t tag, struct buf *text)
{
    const bool is_bfloat = tag == TAG_BFLOAT16;
    const uint64_t type = is_bfloat ? TYPED_FIRST | TYPED_FLOAT | TYPED_LITTLE_ENDIAN : tag;
    const size_t width = (size_t)((type & TYPED_FLOAT) != 0 ? 2 : 1) << type % 4;
    struct head head;
    if (type < TYPED_FIRST || type > TYPED_LAST || width > 8) {
        return unsupported;
    }
    if (get_head(reader, &head) != NULL || head.major != BYTES || head.argument % width != 0 ||
        head.argument > bytes_left(reader)) {
        return damaged;
    }
    buf_append_byte(text, '[');
    for (uint64_t at = 0; at < head.argument; at += width) {
        buf_append(text, ",", at > 0);
        const uint64_t bits = get_number(reader, width, (type & TYPED_LITTLE_ENDIAN) != 0);
        if (is_bfloat) {
            put_float(text, bits << 16, sizeof(float));
        } else if ((type & TYPED_FLOAT) != 0) {
            put_float(text, bits, width);
        } else {
            const uint64_t sign = (type & TYPED_SIGNED) != 0 ? (uint64_t)1 << (8 * width - 1) : 0;
            put_integer(text, (bits ^ sign) - sign, sign != 0);
        }
    }
    buf_append_byte(text, ']');
    return NULL;
}

static const char *put_simple(struct head head, struct buf *text)
{
    static const char *const words[] = {"false", "true", "null"};
    if (head.width >= 2) {
        put_float(text, head.argument, head.width);
    } else if (head.argument >= SIMPLE_FALSE && head.argument <= SIMPLE_NULL) {
        buf_append_slice(text, slice_of_string(words[head.argument - SIMPLE_FALSE]));
    } else {
        return unsupported;
    }
    return NULL;
}

static const char *put_item(struct bytes_reader *reader, uint32_t depth, struct buf *text);

/* The parser of the text refuses a name that is not a string. */
static const char *put_children(struct bytes_reader *reader, struct head head, uint32_t depth,
                                struct buf *text)
{
    const char *problem = depth == JSON_DEPTH_MAX ? json_too_deep : NULL;
    buf_append_byte(text, head.major == MAP ? '{' : '[');
    for (uint64_t i = 0; i < head.argument && problem == NULL; i++) {
        buf_append(text, ",", i > 0);
        problem = put_item(reader, depth + 1, text);
        if (head.major == MAP && problem == NULL) {
            buf_append_byte(text, ':');
            problem = put_item(reader, depth + 1, text);
        }
    }
    buf_append_byte(text, head.major == MAP ? '}' : ']');
    return problem;
}

static const char *put_item(struct bytes_reader *reader, uint32_t depth, struct buf *text)
{
    struct head head;
    const char *problem = get_head(reader, &head);
    if (problem != NULL) {
        return problem;
    }
    switch (head.major) {
    case UNSIGNED:
        put_integer(text, head.argument, false);
        return NULL;
    case NEGATIVE:
        put_integer(text, ~head.argument, true);
        return head.argument > INT64_MAX ? unsupported : NULL;
    case TEXT: {
        const struct slice string = bytes_get_bytes(reader, head.argument);
        utf8_append_json(text, string);
        return reader->bad || !utf8_is_valid(string) ? damaged : NULL;
    }
    case ARRAY:
    case MAP:
        return put_children(reader, head, depth, text);
    case TAG:
        return put_typed_array(reader, head.argument, text);
    case SIMPLE:
        return put_simple(head, text);
    case BYTES:
        break;
    }
    return unsupported;
}

const char *json_translate_cbor(struct slice cbor, struct buf *text)
{
    struct bytes_reader reader = bytes_reader_of(cbor);
    const char *problem = put_item(&reader, 0, text);
    return problem == NULL && bytes_left(&reader) > 0 ? damaged : problem;
}
