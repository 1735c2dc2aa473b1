/* list_tokens.c -- measuring and encoding the tokens of a list: see list_tokens.h. */
#include "kv/types/list_tokens.h"

#include <string.h>

uint32_t list_tokens_size(const uint8_t *tokens, uint32_t count)
{
    const uint8_t *at = tokens;
    for (; count > 0; count--) {
        at += element_size(at);
    }
    return (uint32_t)(at - tokens);
}

uint32_t list_tokens_measure(const uint8_t *tokens, uint32_t count, uint32_t *row_bytes)
{
    struct element_scratch scratch;
    const uint8_t *at = tokens;
    uint32_t sum = 0;
    for (; count > 0; count--) {
        sum += list_row_bytes(element_text(at, &scratch));
        at += element_size(at);
    }
    *row_bytes = sum;
    return (uint32_t)(at - tokens);
}

void list_tokens_write_row(const uint8_t *tokens, uint32_t count, uint8_t *to)
{
    struct element_scratch scratch;
    for (; count > 0; count--) {
        struct slice text = element_text(tokens, &scratch);
        tokens += element_size(tokens);
        to = list_put_row_size(to, text.size);
        memcpy(to, text.bytes, text.size);
        to += text.size;
    }
}
