/* http_json_words.c -- the words of an array, where http_json.c has read one. */
#include "net/http/http_json.h"

void http_json_init_words(struct http_json *json)
{
    http_json_init(json);
    json->wants_words = true;
}

uint32_t http_json_words_count(const struct http_json *json)
{
    return (uint32_t)(buf_size(&json->word_ends) / sizeof(size_t));
}

struct slice http_json_word(const struct http_json *json, uint32_t number)
{
    const size_t *ends = (const size_t *)(const void *)buf_slice(&json->word_ends).bytes;
    size_t begin = number == 0 ? 0 : ends[number - 1];
    return slice_of(buf_slice(&json->text).bytes + begin, ends[number] - begin);
}
