/* top_k.c -- see top_k.h. */
#include "command/sketch/top_k.h"

#include "base/min_max.h"
#include "base/murmur.h"
#include "base/pause.h"
#include "command/sketch/sketch_support.h"

/* Positions of words. */
enum { K, WIDTH, DEPTH, SLOTS_USED, DECAY, TEXT_BYTES = 6, LIVE_BYTES = 8, HEADER_WORDS = 10 };
enum { BUCKET_FINGERPRINT, BUCKET_COUNT, BUCKET_WORDS };
enum { HEAP_COUNT, HEAP_SLOT, HEAP_WORDS };
enum { SLOT_FINGERPRINT, SLOT_POSITION, SLOT_NEXT, SLOT_LENGTH, SLOT_OFFSET, SLOT_WORDS = 6 };

_Static_assert(TOP_K_HEADER_BYTES == HEADER_WORDS * SKETCH_WORD_BYTES, "the header's size");

enum { FINGERPRINT_SEED = 1919, TEXT_BYTES_A_STEP = 8, DECAY_STEPS = 20 };

/* The smallest probability that a random double resolves. */
#define PROBABILITY_MIN 0x1p-53

static uint32_t get(const struct top_k *top, uint64_t position)
{
    return sketch_draft_get(&top->draft, position);
}

static void put(struct top_k *top, uint64_t position, uint32_t value)
{
    sketch_draft_put(&top->draft, position, value);
}

static bool pay(const struct top_k *top, uint64_t steps)
{
    return !top->is_damaged && command_spend(top->draft.context, steps);
}

static bool require(struct top_k *top, bool condition)
{
    top->is_damaged = top->is_damaged || !condition;
    return !top->is_damaged;
}

/* ---- Layout ---- */

uint64_t top_k_bytes(const struct top_k_shape *shape)
{
    const uint64_t buckets = (uint64_t)shape->width * shape->depth;
    if (shape->k == 0 || buckets == 0 || buckets > SKETCH_WORDS_MAX ||
        !(shape->decay > 0 && shape->decay <= 1)) {
        return 0;
    }
    const uint64_t words =
        HEADER_WORDS + buckets * BUCKET_WORDS + (uint64_t)shape->k * (HEAP_WORDS + 1 + SLOT_WORDS);
    /* The other half of the largest array is left to the texts. */
    return words > SKETCH_WORDS_MAX / 2 ? 0 : words * SKETCH_WORD_BYTES;
}

void top_k_create(const struct top_k_shape *shape, struct container *container)
{
    struct sketch_draft draft = {.context = &sketch_unmetered, .container = container};
    uint64_t decay_bits;
    memcpy(&decay_bits, &shape->decay, sizeof(decay_bits));
    block_array_resize(container, top_k_bytes(shape));
    sketch_draft_put(&draft, K, shape->k);
    sketch_draft_put(&draft, WIDTH, shape->width);
    sketch_draft_put(&draft, DEPTH, shape->depth);
    sketch_draft_put_u64(&draft, DECAY, decay_bits);
    sketch_draft_apply(&draft, container);
}

bool top_k_open(struct top_k *top, const struct command_context *context,
                const struct container *container)
{
    *top = (struct top_k){.draft = {.context = context, .container = container}};
    struct top_k_shape *shape = &top->shape;
    const uint64_t decay_bits = sketch_draft_get_u64(&top->draft, DECAY);
    memcpy(&shape->decay, &decay_bits, sizeof(decay_bits));
    shape->k = get(top, K);
    shape->width = get(top, WIDTH);
    shape->depth = get(top, DEPTH);
    top->heap_at = HEADER_WORDS + (uint64_t)shape->width * shape->depth * BUCKET_WORDS;
    top->chains_at = top->heap_at + (uint64_t)shape->k * HEAP_WORDS;
    top->slots_at = top->chains_at + shape->k;
    top->texts_offset = top_k_bytes(shape);
    top->kept_bytes = sketch_draft_get_u64(&top->draft, TEXT_BYTES);
    return top->texts_offset > 0 && top->kept_bytes <= BLOCK_ARRAY_BYTES_MAX &&
           sketch_has_size(container, top->texts_offset + top->kept_bytes);
}

void top_k_close(struct top_k *top)
{
    sketch_draft_deinit(&top->draft);
    buf_deinit(&top->added);
    buf_deinit(&top->expelled);
    buf_deinit(&top->scratch);
}

static uint64_t bucket_at(const struct top_k *top, struct slice item, uint32_t row)
{
    const uint64_t width = top->shape.width;
    return HEADER_WORDS + (row * width + murmur_32(item, row) % width) * BUCKET_WORDS;
}

static uint64_t entry_at(const struct top_k *top, uint64_t position)
{
    return top->heap_at + position * HEAP_WORDS;
}

static uint64_t chain_at(const struct top_k *top, uint32_t fingerprint)
{
    return top->chains_at + fingerprint % top->shape.k;
}

static uint64_t slot_at(struct top_k *top, uint32_t slot)
{
    const bool is_valid = require(top, slot >= 1 && slot <= top->shape.k);
    return top->slots_at + (is_valid ? (uint64_t)(slot - 1) * SLOT_WORDS : 0);
}

/* ---- Texts ---- */

static uint64_t count_text_bytes(const struct top_k *top)
{
    return top->kept_bytes + buf_size(&top->added);
}

/* Returns the offset of the text. */
static uint64_t append_text(struct top_k *top, uint32_t slot, struct buf *out)
{
    const uint32_t length = get(top, slot_at(top, slot) + SLOT_LENGTH);
    const uint64_t offset = sketch_draft_get_u64(&top->draft, slot_at(top, slot) + SLOT_OFFSET);
    const bool is_kept = offset < top->kept_bytes;
    const uint64_t end = is_kept ? top->kept_bytes : count_text_bytes(top);
    if (length == 0 || !require(top, length <= minus_u64(end, offset)) ||
        !command_may_allocate(top->draft.context, buf_size(out) + length) ||
        !pay(top, length / TEXT_BYTES_A_STEP)) {
        return offset;
    }
    if (is_kept) {
        sketch_append(top->draft.container, top->texts_offset + offset, length, out);
    } else {
        buf_append(out, buf_slice(&top->added).bytes + (offset - top->kept_bytes), length);
    }
    return offset;
}

static struct slice read_text(struct top_k *top, uint32_t slot)
{
    buf_clear(&top->scratch);
    top->scratch_offset = append_text(top, slot, &top->scratch);
    return buf_slice(&top->scratch);
}

static void replace_text(struct top_k *top, uint32_t slot, struct slice text)
{
    const uint64_t at = slot_at(top, slot);
    const uint64_t live = sketch_draft_get_u64(&top->draft, LIVE_BYTES);
    sketch_draft_put_u64(&top->draft, LIVE_BYTES, live - get(top, at + SLOT_LENGTH) + text.size);
    put(top, at + SLOT_LENGTH, (uint32_t)text.size);
    sketch_draft_put_u64(&top->draft, at + SLOT_OFFSET, count_text_bytes(top));
    buf_append_slice(&top->added, text);
}

static void compact_texts(struct top_k *top)
{
    const uint32_t used = get(top, SLOTS_USED);
    struct buf texts = {0};
    for (uint32_t slot = 1; slot <= used && pay(top, 1); slot++) {
        const uint64_t offset = buf_size(&texts);
        (void)append_text(top, slot, &texts);
        sketch_draft_put_u64(&top->draft, slot_at(top, slot) + SLOT_OFFSET, offset);
        (void)require(top, buf_size(&texts) <= count_text_bytes(top));
    }
    buf_deinit(&top->added);
    buf_clear(&top->expelled);
    top->added = texts;
    top->kept_bytes = 0;
}

/* ---- Slots ---- */

uint32_t top_k_fingerprint(struct slice item)
{
    return murmur_32(item, FINGERPRINT_SEED);
}

/* The slot of an item; 0 if it is not in the heap. */
static uint32_t find_slot(struct top_k *top, struct slice item, uint32_t fingerprint)
{
    uint32_t slot = get(top, chain_at(top, fingerprint));
    for (uint32_t seen = 0; slot != 0 && require(top, seen < top->shape.k) && pay(top, 1); seen++) {
        const uint64_t at = slot_at(top, slot);
        if (get(top, at + SLOT_FINGERPRINT) == fingerprint &&
            get(top, at + SLOT_LENGTH) == item.size && slice_equals(read_text(top, slot), item)) {
            return slot;
        }
        slot = get(top, at + SLOT_NEXT);
    }
    return 0;
}

static void unlink_slot(struct top_k *top, uint32_t slot)
{
    uint64_t link = chain_at(top, get(top, slot_at(top, slot) + SLOT_FINGERPRINT));
    for (uint32_t seen = 0; require(top, seen < top->shape.k) && pay(top, 1); seen++) {
        const uint32_t linked = get(top, link);
        const uint64_t next = slot_at(top, linked) + SLOT_NEXT;
        if (linked == slot) {
            put(top, link, get(top, next));
            return;
        }
        link = next;
    }
}

/* Puts an item in place of the one in a slot, or in a new slot if that is 0. Returns the slot. */
static uint32_t fill_slot(struct top_k *top, uint32_t slot, struct slice item, uint32_t fingerprint)
{
    if (slot == 0) {
        slot = get(top, SLOTS_USED) + 1;
        put(top, SLOTS_USED, slot);
    } else {
        unlink_slot(top, slot);
    }
    put(top, slot_at(top, slot) + SLOT_FINGERPRINT, fingerprint);
    put(top, slot_at(top, slot) + SLOT_NEXT, get(top, chain_at(top, fingerprint)));
    replace_text(top, slot, item);
    put(top, chain_at(top, fingerprint), slot);
    return slot;
}

/* ---- The heap ---- */

uint32_t top_k_count_at(const struct top_k *top, uint32_t position)
{
    return get(top, entry_at(top, position) + HEAP_COUNT);
}

static uint32_t slot_of_position(const struct top_k *top, uint32_t position)
{
    return get(top, entry_at(top, position) + HEAP_SLOT);
}

struct top_k_entry top_k_entry_at(struct top_k *top, uint32_t position)
{
    const uint32_t slot = slot_of_position(top, position);
    struct top_k_entry entry = {.has_item = slot != 0, .count = top_k_count_at(top, position)};
    if (entry.has_item) {
        entry.item = read_text(top, slot);
    }
    return entry;
}

static void place(struct top_k *top, uint32_t position, uint32_t slot, uint32_t count)
{
    put(top, entry_at(top, position) + HEAP_COUNT, count);
    if (slot_of_position(top, position) != slot) {
        put(top, entry_at(top, position) + HEAP_SLOT, slot);
        if (slot != 0) {
            put(top, slot_at(top, slot) + SLOT_POSITION, position);
        }
    }
}

void top_k_put_at(struct top_k *top, uint32_t position, struct slice item, uint32_t count)
{
    const uint32_t slot = slot_of_position(top, position);
    place(top, position, fill_slot(top, slot, item, top_k_fingerprint(item)), count);
}

/* Ties decide which item is expelled and how items are listed. As in RedisBloom, an entry passes
 * an equal count on its first step only, and prefers the left child. */
static void sift_down(struct top_k *top, uint32_t start, uint32_t slot, uint32_t count)
{
    uint32_t position = start;
    while (position < top->shape.k / 2) {
        uint32_t child = 2 * position + 1;
        if (child + 1 < top->shape.k &&
            top_k_count_at(top, child + 1) < top_k_count_at(top, child)) {
            child++;
        }
        const uint32_t child_count = top_k_count_at(top, child);
        if (child_count > count || (child_count == count && position != start)) {
            break;
        }
        place(top, position, slot_of_position(top, child), child_count);
        position = child;
    }
    place(top, position, slot, count);
}

/* ---- Counting ---- */

/* By squaring, which is as portable as elementary_pow and much faster. */
static double power(double base, uint32_t exponent)
{
    double result = 1;
    for (; exponent > 0; exponent /= 2) {
        result *= exponent % 2 == 1 ? base : 1;
        base *= base;
    }
    return result;
}

/* Each unit of an increment lowers another item's count with probability decay^count. Returns the
 * units that are left when the count reaches 0, including the one that took it there. */
static uint32_t decay_count(struct top_k *top, uint32_t *count, uint32_t increment)
{
    if (top->shape.decay == 1) {
        const uint32_t before = *count;
        *count -= min_u32(before, increment);
        return increment < before ? 0 : increment - before + 1;
    }
    double probability = power(top->shape.decay, *count);
    if (probability < PROBABILITY_MIN || !pay(top, DECAY_STEPS + (uint64_t)increment)) {
        return 0;
    }
    for (; increment > 0; increment--) {
        top->has_used_randomness = true;
        if ((double)(prng_next(top->draft.context->prng) >> 11) * PROBABILITY_MIN < probability) {
            if (--*count == 0) {
                break;
            }
            probability /= top->shape.decay;
        }
    }
    return increment;
}

/* Returns the item's count in a bucket, or 0 if another item keeps the bucket. */
static uint32_t add_to_bucket(struct top_k *top, uint64_t at, uint32_t fingerprint,
                              uint32_t increment)
{
    uint32_t count = get(top, at + BUCKET_COUNT);
    if (get(top, at + BUCKET_FINGERPRINT) != fingerprint) {
        increment = count == 0 ? increment : decay_count(top, &count, increment);
        if (count > 0) {
            put(top, at + BUCKET_COUNT, count);
            return 0;
        }
        put(top, at + BUCKET_FINGERPRINT, fingerprint);
    }
    count = (uint32_t)min_u64((uint64_t)count + increment, UINT32_MAX);
    put(top, at + BUCKET_COUNT, count);
    return count;
}

struct top_k_entry top_k_add(struct top_k *top, struct slice item, uint32_t increment)
{
    const uint32_t fingerprint = top_k_fingerprint(item);
    struct top_k_entry expelled = {0};
    uint32_t count = 0;
    for (uint32_t row = 0; row < top->shape.depth && pay(top, sketch_hash_steps(item)); row++) {
        count =
            max_u32(count, add_to_bucket(top, bucket_at(top, item, row), fingerprint, increment));
    }
    if (count < top_k_count_at(top, 0)) {
        return expelled;
    }
    const uint32_t slot = find_slot(top, item, fingerprint);
    if (slot == 0) {
        expelled = top_k_entry_at(top, 0);
        bytes_put_varint(&top->expelled, top->scratch_offset);
        bytes_put_varint(&top->expelled, expelled.item.size);
        sift_down(top, 0, fill_slot(top, slot_of_position(top, 0), item, fingerprint), count);
    } else {
        const uint32_t position = get(top, slot_at(top, slot) + SLOT_POSITION);
        if (require(top, position < top->shape.k)) {
            sift_down(top, position, slot, count);
        }
    }
    return expelled;
}

bool top_k_has(struct top_k *top, struct slice item)
{
    return pay(top, sketch_hash_steps(item)) && find_slot(top, item, top_k_fingerprint(item)) != 0;
}

uint32_t top_k_estimate(struct top_k *top, struct slice item)
{
    const uint32_t fingerprint = top_k_fingerprint(item);
    const uint32_t least = find_slot(top, item, fingerprint) == 0 ? 0 : top_k_count_at(top, 0);
    uint32_t count = 0;
    for (uint32_t row = 0; row < top->shape.depth && pay(top, sketch_hash_steps(item)); row++) {
        const uint64_t at = bucket_at(top, item, row);
        if (get(top, at + BUCKET_FINGERPRINT) == fingerprint) {
            count = max_u32(count, get(top, at + BUCKET_COUNT));
        }
    }
    return count < least ? 0 : count; /* as in RedisBloom, for an item in the heap */
}

/* ---- Storing ---- */

bool top_k_prepare_store(struct top_k *top)
{
    /* A compaction visits every slot, so it waits for unused bytes in proportion to them. */
    enum { SPARE_BYTES_A_SLOT = 32 };
    const uint64_t live = sketch_draft_get_u64(&top->draft, LIVE_BYTES);
    if (minus_u64(count_text_bytes(top), live) >
        live + (uint64_t)top->shape.k * SPARE_BYTES_A_SLOT) {
        compact_texts(top);
    }
    const uint64_t size = top->texts_offset + count_text_bytes(top);
    return require(top, size <= BLOCK_ARRAY_BYTES_MAX) &&
           pay(top, buf_size(&top->added) / TEXT_BYTES_A_STEP) &&
           command_may_grow(top->draft.context,
                            minus_u64(size, block_array_size(top->draft.container)));
}

static void erase_expelled(const struct top_k *top, struct container *container)
{
    struct bytes_reader reader = bytes_reader_of(buf_slice(&top->expelled));
    while (bytes_left(&reader) > 0) {
        uint64_t at = top->texts_offset + bytes_get_varint(&reader);
        for (const uint64_t end = at + bytes_get_varint(&reader); at < end;
             at += BLOCKS_ZEROS_BYTES) {
            block_array_write(container, at,
                              slice_of(blocks_zeros, min_u64(end - at, BLOCKS_ZEROS_BYTES)));
            pause_after(min_u64(end - at, BLOCKS_ZEROS_BYTES));
        }
    }
}

void top_k_store(struct top_k *top, struct container *container)
{
    uint8_t text_bytes[sizeof(uint64_t)];
    bytes_set_u64(text_bytes, count_text_bytes(top));
    sketch_draft_apply(&top->draft, container);
    block_array_resize(container, top->texts_offset + count_text_bytes(top));
    block_array_write(container, top->texts_offset + top->kept_bytes, buf_slice(&top->added));
    block_array_write(container, (uint64_t)TEXT_BYTES * SKETCH_WORD_BYTES,
                      slice_of(text_bytes, sizeof(text_bytes)));
    if (container_as_full(container)->erases) {
        erase_expelled(top, container);
    }
    top->kept_bytes = count_text_bytes(top);
    buf_clear(&top->expelled);
    buf_clear(&top->added);
}
