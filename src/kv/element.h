/* element.h -- the compact form of one element in memory: a token.
 *
 * Private to kv and the handlers in command. Text that is exactly an integer, without a plus sign
 * or leading zeros, is stored in binary and formatted again when it is read. The first byte of a
 * token gives its size, except for long text:
 *
 *     FIRST BYTE   THEN           MEANING
 *     0 to 127                    that integer
 *     128 to 192   the text       text of 0 to 64 bytes
 *     193 to 224   1 byte         an integer from -4096 to 4095
 *     225 to 231   2 to 8 bytes   an integer, lowest byte first
 *     232 to 239   1 to 8 bytes   a score: the highest bytes of a double, whose others are 0
 *     240          1 byte, text   text of up to 255 bytes
 *     241          4 bytes, text  longer text
 *     242          a token        one byte of padding, before a token made from text
 *
 * Tokens are never written to a file or sent to a peer.
 */
#ifndef QUORUM_KV_ELEMENT_H
#define QUORUM_KV_ELEMENT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/number.h"
#include "base/slice.h"

enum {
    ELEMENT_TEXT = 128,
    ELEMENT_SHORT_INTEGER = 193,
    ELEMENT_INTEGER = 225,
    ELEMENT_SCORE = 232,
    ELEMENT_MEDIUM_TEXT = 240,
    ELEMENT_LONG_TEXT = 241,
    ELEMENT_PADDING = 242,
    ELEMENT_SHORT_TEXT_BYTES_MAX = ELEMENT_SHORT_INTEGER - ELEMENT_TEXT - 1,
    ELEMENT_HEAD_BYTES_MAX = 9,
};

/* Where the text of an integer is written when it is read. */
struct element_scratch {
    char bytes[NUMBER_INT64_BYTES];
};

/* A token that is ready to be written: its head, then its text. */
struct element_token {
    uint8_t head[ELEMENT_HEAD_BYTES_MAX];
    uint8_t head_size;
    struct slice text; /* borrowed; empty for a number */
};

/* Whether text is exactly an integer, and which. */
static inline bool element_is_integer(struct slice text, int64_t *integer)
{
    return text.size > 0 && text.bytes[0] <= '9' && text.size < NUMBER_INT64_BYTES &&
           number_parse_int64(text, integer);
}

/* The text of an integer, in scratch. */
static inline struct slice element_format(int64_t integer, struct element_scratch *scratch)
{
    return slice_of(scratch->bytes, number_format_int64(integer, scratch->bytes));
}

/* The bytes that hold an integer with its sign: 1 to 8. */
static inline uint32_t element_integer_bytes(int64_t integer)
{
    uint64_t magnitude = integer < 0 ? ~(uint64_t)integer : (uint64_t)integer;
    return (uint32_t)(71 - __builtin_clzll(magnitude << 1 | 1)) / 8;
}

/* Writes and reads an integer as size bytes (0 to 8), lowest first. No bytes are 0. */
static inline void element_put_integer(uint8_t *to, int64_t integer, uint32_t size)
{
    for (uint32_t i = 0; i < size; i++) {
        to[i] = (uint8_t)((uint64_t)integer >> (8 * i));
    }
}

static inline int64_t element_get_integer(const uint8_t *from, uint32_t size)
{
    if (size == 0) {
        return 0;
    }
    /* Pieces of a fixed size, which may overlap, need no loop. */
    uint64_t bits = size >= 4 ? bytes_read_u32(from) | (uint64_t)bytes_read_u32(from + size - 4)
                                                           << 8 * (size - 4)
                              : from[0] | (uint64_t)from[size / 2] << 8 * (size / 2) |
                                    (uint64_t)from[size - 1] << 8 * (size - 1);
    uint32_t unused = 64 - 8 * size;
    return (int64_t)(bits << unused) >> unused;
}

/* Makes the token of text, which has at most UINT32_MAX - 5 bytes. */
void element_token_of_text(struct element_token *token, struct slice text);

/* Makes the token of a score, which is not NaN or -0. */
void element_token_of_score(struct element_token *token, double score);

static inline uint32_t element_token_size(const struct element_token *token)
{
    return token->head_size + (uint32_t)token->text.size;
}

/* Writes element_token_size bytes. The token's text does not overlap them. */
static inline void element_token_write(const struct element_token *token, uint8_t *to)
{
    to[0] = token->head[0];
    if (token->head_size > 1) {
        memcpy(to + 1, token->head + 1, token->head_size - 1u);
    }
    if (token->text.size > 0) {
        memcpy(to + token->head_size, token->text.bytes, token->text.size);
    }
}

/* The bytes of padding with which a token begins. */
static inline uint32_t element_padding(const uint8_t *token)
{
    uint32_t padding = 0;
    while (token[padding] == ELEMENT_PADDING) {
        padding++;
    }
    return padding;
}

/* The two halves of element_size: for a token without long text or padding, and for any token. */
static inline uint32_t element_short_size(const uint8_t *token)
{
    uint32_t first = token[0];
    if (first < ELEMENT_SHORT_INTEGER) {
        return first < ELEMENT_TEXT ? 1 : first - ELEMENT_TEXT + 1;
    }
    if (first < ELEMENT_SCORE) {
        return first < ELEMENT_INTEGER ? 2 : first - ELEMENT_INTEGER + 3;
    }
    return first < ELEMENT_MEDIUM_TEXT ? first - ELEMENT_SCORE + 2 : token[1] + 2u;
}

uint32_t element_other_size(const uint8_t *token);

/* The size of the token that begins here, with its padding. */
static inline uint32_t element_size(const uint8_t *token)
{
    return token[0] < ELEMENT_LONG_TEXT ? element_short_size(token) : element_other_size(token);
}

/* element_text for all but short text without padding. */
struct slice element_other_text(const uint8_t *token, struct element_scratch *scratch);

/* The text of a token made from text: borrowed from the token, or in scratch. */
static inline struct slice element_text(const uint8_t *token, struct element_scratch *scratch)
{
    uint32_t size = token[0] - (uint32_t)ELEMENT_TEXT;
    return size <= ELEMENT_SHORT_TEXT_BYTES_MAX ? slice_of(token + 1, size)
                                                : element_other_text(token, scratch);
}

/* The size of that text. */
static inline uint32_t element_text_size(const uint8_t *token)
{
    struct element_scratch scratch;
    return (uint32_t)element_text(token, &scratch).size;
}

/* The score of a token made from a score. */
double element_score(const uint8_t *token);

#endif
