/* change_position.c -- see change_position.h. */
#include "client/pubsub/change_position.h"

#include "base/number.h"
#include "client/pubsub/change_feed.h"

static void put_number(struct buf *out, uint8_t before, uint64_t number)
{
    char digits[NUMBER_INT64_BYTES];
    buf_append_byte(out, before);
    buf_append(out, digits, number_format_uint64(number, digits));
}

static void put_place(struct buf *out, struct change_place place, uint64_t base)
{
    char text[CHANGE_PLACE_BYTES];
    change_place_write(place, base, text);
    buf_append_slice(out, slice_of_string(text));
}

void change_position_write(const struct change_position *position, uint32_t named, struct buf *out)
{
    bool has_version = false;
    put_place(out, position->shards[0].place, position->first_base);
    for (uint32_t i = 1; i < position->count; i++) {
        const struct shard_position *shard = &position->shards[i];
        if (shard->place.index == 0) {
            continue;
        }
        if (!has_version) {
            put_number(out, '.', position->catalog_version);
            has_version = true;
        }
        put_number(out, i == named ? '~' : '_', shard->number);
        put_number(out, '.', shard->tag);
        buf_append_byte(out, '.');
        put_place(out, shard->place, 0);
    }
}

/* Takes the text up to the next separator. */
static struct slice take_field(struct slice *text)
{
    size_t size = 0;
    while (size < text->size && memchr("._~", text->bytes[size], 3) == NULL) {
        size++;
    }
    struct slice field = slice_of(text->bytes, size);
    *text = size == 0 ? *text : slice_of(text->bytes + size, text->size - size);
    return field;
}

static bool take_separator(struct slice *text, uint8_t separator)
{
    bool is_there = text->size > 0 && text->bytes[0] == separator;
    *text = is_there ? slice_of(text->bytes + 1, text->size - 1) : *text;
    return is_there;
}

static bool take_shard(struct slice *text, bool is_from, struct change_position *position)
{
    struct change_place place;
    uint64_t number = 0;
    uint64_t tag = 0;
    if (!number_parse_uint64(take_field(text), &number) || !take_separator(text, '.') ||
        !number_parse_uint64(take_field(text), &tag) || !take_separator(text, '.') ||
        !change_place_read(take_field(text), is_from, &place) || number == 0 ||
        number >= LIMIT_SHARDS || tag > UINT32_MAX || position->count > LIMIT_SHARDS * 3 / 2) {
        return false;
    }
    for (uint32_t i = 0; i < position->count; i++) {
        if (position->shards[i].number == number && position->shards[i].tag == tag) {
            return false;
        }
    }
    position->shards[position->count++] =
        (struct shard_position){(uint32_t)number, (uint32_t)tag, place};
    return true;
}

bool change_position_read(struct slice text, bool is_from, struct change_position *out)
{
    bool names_first = text.size == 0 || memchr(text.bytes, '~', text.size) == NULL;
    out->catalog_version = out->first_base = 0;
    out->count = 1;
    out->shards[0] = (struct shard_position){.number = 0};
    if (!change_place_read(take_field(&text), is_from && names_first, &out->shards[0].place)) {
        return false;
    }
    if (text.size > 0 &&
        (!take_separator(&text, '.') ||
         !number_parse_uint64(take_field(&text), &out->catalog_version) || text.size == 0)) {
        return false;
    }
    while (text.size > 0) {
        bool is_named = take_separator(&text, '~');
        if ((!is_named && !take_separator(&text, '_')) ||
            !take_shard(&text, is_from && is_named, out)) {
            return false;
        }
    }
    return true;
}
