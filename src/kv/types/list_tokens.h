/* list_tokens.h -- the elements of a list in memory: tokens (element.h), one behind the other.
 *
 * Private to the list*.c files. In a snapshot row, an element is instead a varint of its size and
 * its text. Its "row bytes" are what it takes there; they add up to the list's text_bytes.
 */
#ifndef QUORUM_KV_TYPES_LIST_TOKENS_H
#define QUORUM_KV_TYPES_LIST_TOKENS_H

#include "kv/element.h"

/* An element that is ready to be stored. */
struct list_element {
    struct element_token token;
    uint32_t size; /* of the token */
    uint32_t row_bytes;
};

static inline uint32_t list_row_bytes(struct slice text)
{
    uint32_t varint_bytes = 1;
    for (size_t rest = text.size; rest >= 0x80; rest >>= 7) {
        varint_bytes++;
    }
    return varint_bytes + (uint32_t)text.size;
}

/* The element borrows text. */
static inline void list_element_init(struct list_element *element, struct slice text)
{
    element_token_of_text(&element->token, text);
    element->size = element_token_size(&element->token);
    element->row_bytes = list_row_bytes(text);
}

/* Returns the size of the first count tokens. */
uint32_t list_tokens_size(const uint8_t *tokens, uint32_t count);

/* The same, and sets *row_bytes to their row bytes. */
uint32_t list_tokens_measure(const uint8_t *tokens, uint32_t count, uint32_t *row_bytes);

/* Writes count tokens as they appear in a row. */
void list_tokens_write_row(const uint8_t *tokens, uint32_t count, uint8_t *to);

/* Writes the varint that precedes text of a size in a row, and returns the address behind it. */
static inline uint8_t *list_put_row_size(uint8_t *to, size_t size)
{
    for (; size >= 0x80; size >>= 7) {
        *to++ = (uint8_t)(size | 0x80);
    }
    *to = (uint8_t)size;
    return to + 1;
}

#endif
