/* element_texts.c -- see element_texts.h. */
#include "command/element_texts.h"

#include "base/mem.h"

struct element_texts_block {
    struct element_texts_block *older;
    size_t used;
    uint8_t bytes[1000];
};

void element_texts_deinit(struct element_texts *texts)
{
    while (texts->newest != NULL) {
        struct element_texts_block *block = texts->newest;
        texts->newest = block->older;
        mem_free(block);
    }
}

struct slice element_texts_keep(struct element_texts *texts, struct slice text,
                                const struct element_scratch *scratch)
{
    if (text.bytes != (const uint8_t *)scratch->bytes) {
        return text;
    }
    struct element_texts_block *block = texts->newest;
    if (block == NULL || block->used + text.size > sizeof(block->bytes)) {
        block = mem_alloc(sizeof(*block));
        block->older = texts->newest;
        block->used = 0;
        texts->newest = block;
    }
    uint8_t *copy = memcpy(block->bytes + block->used, text.bytes, text.size);
    block->used += text.size;
    return slice_of(copy, text.size);
}
