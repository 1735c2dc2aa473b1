/* sketch_draft.c -- see sketch_draft.h. */
#include "command/sketch/sketch_draft.h"

#include "base/hash.h"
#include "base/mem.h"

enum { GET_STEPS = 4, PUT_STEPS = 10, RUN_BYTES = 256 };

struct draft_word {
    uint64_t position;
    uint32_t value;
};

const struct command_context sketch_unmetered = {0};

static struct draft_word *find(const struct sketch_draft *draft, uint64_t position)
{
    if (draft->index.count == 0) {
        return NULL;
    }
    row_index_for_each (row, &draft->index, hash_mix(draft->seed, position)) {
        if (draft->words[row].position == position) {
            return &draft->words[row];
        }
    }
    return NULL;
}

uint32_t sketch_draft_get(const struct sketch_draft *draft, uint64_t position)
{
    command_charge(draft->context, GET_STEPS);
    const struct draft_word *word = find(draft, position);
    if (word != NULL) {
        return word->value;
    }
    const struct slice stored = block_array_at(draft->container, position * SKETCH_WORD_BYTES);
    return stored.size < SKETCH_WORD_BYTES ? 0 : bytes_read_u32(stored.bytes);
}

void sketch_draft_put(struct sketch_draft *draft, uint64_t position, uint32_t value)
{
    enum { BYTES_A_WORD = 64 }; /* with the index, after both have doubled */
    const uint32_t count = draft->index.count;
    command_charge(draft->context, PUT_STEPS);
    if (count == 0 && draft->context->prng != NULL) {
        /* Clients cannot predict it, so they cannot choose items that collide in the index. */
        draft->seed = draft->context->prng->state[0];
    }
    struct draft_word *word = find(draft, position);
    if (word != NULL) {
        word->value = value;
    } else if (count < draft->capacity ||
               command_may_allocate(draft->context, (uint64_t)count * BYTES_A_WORD)) {
        draft->words = mem_grow(draft->words, count, &draft->capacity, sizeof(*draft->words));
        draft->words[count] = (struct draft_word){position, value};
        row_index_add(&draft->index, hash_mix(draft->seed, position));
    }
}

uint64_t sketch_draft_get_u64(const struct sketch_draft *draft, uint64_t position)
{
    const uint64_t high = sketch_draft_get(draft, position + 1);
    return sketch_draft_get(draft, position) | high << 32;
}

void sketch_draft_put_u64(struct sketch_draft *draft, uint64_t position, uint64_t value)
{
    sketch_draft_put(draft, position, (uint32_t)value);
    sketch_draft_put(draft, position + 1, (uint32_t)(value >> 32));
}

void sketch_draft_apply(struct sketch_draft *draft, struct container *container)
{
    for (uint32_t i = 0; i < draft->index.count;) {
        const uint64_t offset = draft->words[i].position * SKETCH_WORD_BYTES;
        uint8_t run[RUN_BYTES];
        size_t size = 0;
        do {
            bytes_set_u32(run + size, draft->words[i++].value);
            size += SKETCH_WORD_BYTES;
        } while (i < draft->index.count && size < sizeof(run) &&
                 draft->words[i].position * SKETCH_WORD_BYTES == offset + size);
        block_array_write(container, offset, slice_of(run, size));
    }
    sketch_draft_deinit(draft);
}

void sketch_draft_deinit(struct sketch_draft *draft)
{
    mem_free(draft->words);
    draft->words = NULL;
    draft->capacity = 0;
    row_index_deinit(&draft->index);
}
