/* json_samples.c -- see json_samples.h. */
#include "unit/kv/json/json_samples.h"

#include "base/decimal.h"
#include "base/prng.h"
#include "kv/json/json_change.h"
#include "kv/json/json_parse.h"
#include "kv/types/container_types.h"

const char *const sample_names[SAMPLE_SHAPES] = {"records",  "map",    "counters",
                                                 "integers", "vector", "prose"};

static const char *pick_word(struct prng *prng, bool is_plain)
{
    static const char *const words[] = {
        "the",     "order",         "of",          "delivery", "customer", "warehouse",
        "and",     "blue",          "London",      "a",        "item",     "returned",
        "express", "Z\xc3\xbcrich", "\\\"new\\\"", "end.\\n"};
    return words[prng_below(prng, is_plain || prng_below(prng, 4) > 0 ? 13 : 16)];
}

static unsigned pick_number(struct prng *prng)
{
    const uint64_t number = prng_below(prng, 1000000);
    return (unsigned)(number >> prng_below(prng, 16));
}

static void put_words(struct prng *prng, uint64_t count, bool is_plain, struct buf *out)
{
    for (uint64_t i = 0; i < count; i++) {
        buf_append_format(out, "%c%s", i == 0 ? '"' : ' ', pick_word(prng, is_plain));
    }
    buf_append_byte(out, '"');
}

static void put_record(struct prng *prng, unsigned index, struct buf *out)
{
    buf_append_format(out, "{\"id\":%u,\"title\":", 1000 + index);
    put_words(prng, 1 + prng_below(prng, 4), true, out);
    buf_append_format(out, ",\"price\":%u", pick_number(prng) % 500);
    buf_append_format(out, ".%u9", pick_number(prng) % 10);
    buf_append_format(out, ",\"paid\":%s", prng_below(prng, 2) == 0 ? "true" : "false");
    if (index > 0) {
        buf_append_format(out, ",\"tags\":[\"%s\",\"sale\"],\"coupon\":null",
                          pick_word(prng, true));
        buf_append_format(out, ",\"address\":{\"zip\":\"%05u\",\"street\":", pick_number(prng));
        put_words(prng, 2, false, out);
        buf_append_byte(out, '}');
    }
    buf_append_byte(out, '}');
}

static void put_child(enum sample_shape shape, struct prng *prng, unsigned index, struct buf *out)
{
    if (shape == SAMPLE_RECORDS) {
        put_record(prng, index, out);
    } else if (shape == SAMPLE_MAP) {
        buf_append_format(out, "\"user:%u\":{\"visits\":%u,\"city\":", index, pick_number(prng));
        put_words(prng, 1, true, out);
        buf_append_byte(out, '}');
    } else if (shape == SAMPLE_COUNTERS) {
        buf_append_format(out, "\"counter:%u\":%u", index, pick_number(prng));
    } else if (shape == SAMPLE_INTEGERS) {
        buf_append_format(out, "%u", pick_number(prng));
    } else if (shape == SAMPLE_VECTOR) {
        const double value = (double)prng_next(prng) / 1e19 - 1;
        buf_commit(out,
                   decimal_format_double(value, (char *)buf_reserve(out, NUMBER_DOUBLE_BYTES)));
    } else {
        put_words(prng, 15 + prng_below(prng, index > 0 ? 60 : 1), false, out);
    }
}

void sample_write(enum sample_shape shape, size_t size, uint64_t seed, struct buf *out)
{
    struct prng prng;
    prng_init(&prng, seed);
    const bool is_object = shape == SAMPLE_MAP || shape == SAMPLE_COUNTERS;
    const size_t end = buf_size(out) + size * 9 / 10 + (size > 1000 ? size / 10 : 0);
    const char *opening = is_object ? "{" : "[";
    buf_append_format(out, "%s",
                      shape == SAMPLE_RECORDS ? "{\"customer\":\"Ada Lovelace\",\"orders\":["
                                              : opening);
    for (unsigned index = 0; index == 0 || buf_size(out) < end; index++) {
        buf_append(out, ",", index > 0);
        put_child(shape, &prng, index, out);
    }
    buf_append_byte(out, is_object ? '}' : ']');
    buf_append(out, "}", shape == SAMPLE_RECORDS);
}

struct container *sample_store(struct slice text)
{
    struct buf packed = {0};
    struct json_parsed parsed;
    const bool is_valid = json_parse(text, &packed, &parsed);
    ASSERT(is_valid);
    struct container *document = container_create(VALUE_TYPE_JSON, 1);
    json_replace(document, (struct json_location){0}, buf_slice(&packed));
    buf_deinit(&packed);
    return document;
}
