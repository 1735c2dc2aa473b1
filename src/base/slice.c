/* slice.c -- comparing borrowed bytes. */
#include "base/slice.h"

int slice_compare(struct slice a, struct slice b)
{
    size_t common = a.size < b.size ? a.size : b.size;
    int order = common == 0 ? 0 : memcmp(a.bytes, b.bytes, common);
    if (order != 0) {
        return order;
    }
    return (a.size > b.size) - (a.size < b.size);
}

static uint8_t lower(uint8_t byte)
{
    return byte >= 'A' && byte <= 'Z' ? (uint8_t)(byte | 0x20) : byte;
}

bool slice_is_word(struct slice slice, const char *lower_case_word)
{
    for (size_t i = 0; i < slice.size; i++) {
        if (lower_case_word[i] == '\0' || lower(slice.bytes[i]) != (uint8_t)lower_case_word[i]) {
            return false;
        }
    }
    return lower_case_word[slice.size] == '\0';
}

bool slice_is_same_word(struct slice a, struct slice b)
{
    bool is_same = a.size == b.size;
    for (size_t i = 0; i < a.size && is_same; i++) {
        is_same = lower(a.bytes[i]) == lower(b.bytes[i]);
    }
    return is_same;
}

bool slice_ends_with(struct slice slice, const char *end)
{
    size_t size = strlen(end);
    return slice.size >= size && memcmp(slice.bytes + slice.size - size, end, size) == 0;
}

struct slice slice_take_word(struct slice *text)
{
    size_t begin = 0;
    while (begin < text->size && text->bytes[begin] == ' ') {
        begin++;
    }
    size_t end = begin;
    while (end < text->size && text->bytes[end] != ' ') {
        end++;
    }
    struct slice word = slice_of(text->bytes + begin, end - begin);
    *text = slice_of(text->bytes + end, text->size - end);
    return word;
}

struct slice slice_take_item(struct slice *list)
{
    const uint8_t *comma = list->size == 0 ? NULL : memchr(list->bytes, ',', list->size);
    const size_t size = comma == NULL ? list->size : (size_t)(comma - list->bytes);
    const struct slice item = slice_of(list->bytes, size);
    *list = comma == NULL ? SLICE_LITERAL("") : slice_of(comma + 1, list->size - size - 1);
    return item;
}
