/* top_k.h -- the most frequent items: rows of buckets that decay, and a heap of k items.
 *
 * Buckets and heap behave as RedisBloom's, so both expel and list the same items unless random
 * decay decides. Counts saturate. The array (kv/block/block_array.h) holds, in this order:
 *
 *   header   k, width, depth, slots in use, decay, bytes of texts, bytes of texts in use
 *   buckets  by row: a fingerprint and a count
 *   heap     k times: a count and a slot, the smallest count first
 *   chains   k times: the first slot of those whose fingerprint has this remainder
 *   slots    k times: the fingerprint, heap position, next slot, length and offset of an item
 *   texts    appended as items enter the heap, and compacted when most are unused. From
 *            LEVEL_ERASURE on, the text of an expelled item is overwritten with zeros
 *
 * Slots count from 1, and 0 is none. Source: Gong et al., "HeavyKeeper" (2018).
 */
#ifndef QUORUM_COMMAND_SKETCH_TOP_K_H
#define QUORUM_COMMAND_SKETCH_TOP_K_H

#include "command/sketch/sketch_draft.h"

enum { TOP_K_HEADER_BYTES = 40, TOP_K_BUCKET_BYTES = 8 };

struct top_k_shape {
    uint32_t k;
    uint32_t width;
    uint32_t depth;
    double decay;
};

/* An open sketch. Changes stay here until top_k_store. */
struct top_k {
    struct top_k_shape shape;
    struct sketch_draft draft;
    uint64_t heap_at; /* in words, as are the next two */
    uint64_t chains_at;
    uint64_t slots_at;
    uint64_t texts_offset;
    uint64_t kept_bytes; /* of the texts in the container */
    struct buf added;    /* the texts that follow them */
    struct buf expelled; /* the offset and the length of each unused text, as varints */
    struct buf scratch;  /* the text that was read last */
    uint64_t scratch_offset;
    bool is_damaged;
    bool has_used_randomness;
};

struct top_k_entry {
    bool has_item;
    uint32_t count;
    struct slice item; /* borrowed until the next call with the sketch */
};

/* The size of an empty sketch; 0 if the shape is invalid, or no container can hold it. */
uint64_t top_k_bytes(const struct top_k_shape *shape);

/* Makes a sketch without items in a container that is empty or has only the buckets. */
void top_k_create(const struct top_k_shape *shape, struct container *container);

/* False: the container is damaged, and there is nothing to close. */
MUST_CHECK bool top_k_open(struct top_k *top, const struct command_context *context,
                           const struct container *container);
void top_k_close(struct top_k *top);

/* Whether damage was found or a budget has stopped the command. Results are then meaningless, and
 * the sketch must not be stored. */
static inline bool top_k_has_failed(const struct top_k *top)
{
    return top->is_damaged || command_is_stopped(top->draft.context);
}

uint32_t top_k_fingerprint(struct slice item);

/* Counts an item, and returns the entry that it expels from the heap, if any. */
struct top_k_entry top_k_add(struct top_k *top, struct slice item, uint32_t increment);

/* Whether an item is in the heap. */
bool top_k_has(struct top_k *top, struct slice item);

uint32_t top_k_estimate(struct top_k *top, struct slice item);

/* The count, or the whole entry, at a position of the heap. */
uint32_t top_k_count_at(const struct top_k *top, uint32_t position);
struct top_k_entry top_k_entry_at(struct top_k *top, uint32_t position);

/* Puts an item at a position of the heap, and moves no other one. */
void top_k_put_at(struct top_k *top, uint32_t position, struct slice item, uint32_t count);

/* Compacts the texts if that is due, and pays for growth. False: the sketch has failed. */
MUST_CHECK bool top_k_prepare_store(struct top_k *top);

/* Stores the changes in the full form of the sketch's container. The sketch stays open. */
void top_k_store(struct top_k *top, struct container *container);

#endif
