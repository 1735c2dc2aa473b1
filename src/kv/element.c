/* element.c -- writing and reading tokens: see element.h. */
#include "kv/element.h"

#include <string.h>

#include "base/assert.h"

enum { SHORT_INTEGER_MIN = -4096, SHORT_INTEGER_MAX = 4095 };

/* Doubles hold every integer up to here. */
static const double exact_integer_max = 0x1p53;

static void token_of_integer(struct element_token *token, int64_t integer)
{
    token->text = slice_of(NULL, 0);
    if (integer >= 0 && integer < ELEMENT_TEXT) {
        token->head[0] = (uint8_t)integer;
        token->head_size = 1;
    } else if (integer >= SHORT_INTEGER_MIN && integer <= SHORT_INTEGER_MAX) {
        uint32_t bits = (uint32_t)(integer - SHORT_INTEGER_MIN);
        token->head[0] = (uint8_t)(ELEMENT_SHORT_INTEGER + (bits >> 8));
        token->head[1] = (uint8_t)bits;
        token->head_size = 2;
    } else {
        uint32_t size = element_integer_bytes(integer);
        token->head[0] = (uint8_t)(ELEMENT_INTEGER + size - 2);
        element_put_integer(token->head + 1, integer, size);
        token->head_size = (uint8_t)(size + 1);
    }
}

void element_token_of_text(struct element_token *token, struct slice text)
{
    int64_t integer = 0;
    if (element_is_integer(text, &integer)) {
        token_of_integer(token, integer);
        return;
    }
    token->text = text;
    if (text.size <= ELEMENT_SHORT_TEXT_BYTES_MAX) {
        token->head[0] = (uint8_t)(ELEMENT_TEXT + text.size);
        token->head_size = 1;
    } else if (text.size <= UINT8_MAX) {
        token->head[0] = ELEMENT_MEDIUM_TEXT;
        token->head[1] = (uint8_t)text.size;
        token->head_size = 2;
    } else {
        ASSERT(text.size <= UINT32_MAX - 5);
        token->head[0] = ELEMENT_LONG_TEXT;
        element_put_integer(token->head + 1, (int64_t)text.size, 4);
        token->head_size = 5;
    }
}

void element_token_of_score(struct element_token *token, double score)
{
    if (score >= -exact_integer_max && score <= exact_integer_max &&
        (double)(int64_t)score == score) {
        token_of_integer(token, (int64_t)score);
        return;
    }
    uint64_t bits = 0;
    memcpy(&bits, &score, sizeof(bits));
    uint32_t zero_bytes = (uint32_t)__builtin_ctzll(bits) / 8;
    uint32_t size = (uint32_t)sizeof(bits) - zero_bytes;
    token->text = slice_of(NULL, 0);
    token->head[0] = (uint8_t)(ELEMENT_SCORE + size - 1);
    element_put_integer(token->head + 1, (int64_t)(bits >> (8 * zero_bytes)), size);
    token->head_size = (uint8_t)(size + 1);
}

static inline int64_t integer_of(const uint8_t *token)
{
    if (token[0] < ELEMENT_TEXT) {
        return token[0];
    }
    if (token[0] < ELEMENT_INTEGER) {
        return (token[0] - ELEMENT_SHORT_INTEGER) * 256 + token[1] + SHORT_INTEGER_MIN;
    }
    return element_get_integer(token + 1, token[0] - ELEMENT_INTEGER + 2u);
}

uint32_t element_other_size(const uint8_t *token)
{
    uint32_t padding = element_padding(token);
    return token[padding] == ELEMENT_LONG_TEXT
               ? padding + (uint32_t)element_get_integer(token + padding + 1, 4) + 5
               : padding + element_short_size(token + padding);
}

struct slice element_other_text(const uint8_t *token, struct element_scratch *scratch)
{
    token += element_padding(token);
    if (token[0] >= ELEMENT_TEXT && token[0] < ELEMENT_SHORT_INTEGER) {
        return slice_of(token + 1, token[0] - (size_t)ELEMENT_TEXT);
    }
    if (token[0] < ELEMENT_SCORE) {
        return element_format(integer_of(token), scratch);
    }
    uint32_t head_size = token[0] == ELEMENT_MEDIUM_TEXT ? 2 : 5;
    return slice_of(token + head_size, element_size(token) - head_size);
}

double element_score(const uint8_t *token)
{
    if (token[0] < ELEMENT_SCORE) {
        return (double)integer_of(token);
    }
    uint32_t size = token[0] - ELEMENT_SCORE + 1u;
    uint64_t bits = (uint64_t)element_get_integer(token + 1, size) << (64 - 8 * size);
    double score = 0;
    memcpy(&score, &bits, sizeof(score));
    return score;
}
