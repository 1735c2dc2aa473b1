/* t_digest_cache.c -- see t_digest_cache.h. Entries follow each other in a ring, and a new one
 * overwrites the oldest. Neither function pauses, because another read could overwrite its entry.
 */
#include "command/sketch/t_digest_cache.h"

#include "base/hash.h"
#include "base/min_max.h"

enum { RING_BYTES = 16 * 1024 * 1024, SLOTS = 16 * 1024, SAMPLE_BYTES = 64 };

/* In the ring, an entry is the stored bytes and then the centroids. */
struct slot {
    uint64_t position; /* of the entry, among all bytes that were ever written to the ring */
    uint32_t stored_bytes;
    uint32_t count;
    bool is_strict;
    bool is_irregular;
};

static struct {
    uint64_t end; /* the position after the newest entry */
    struct slot slots[SLOTS];
    uint8_t ring[RING_BYTES];
} cache;

/* The header and the newest values tell nearly all digests apart. */
static struct slot *find_slot(const struct container *container)
{
    struct slice head = block_array_at(container, 0);
    head.size = min_u64(head.size, SAMPLE_BYTES);
    const struct slice tail =
        block_array_at(container, minus_u64(block_array_size(container), SAMPLE_BYTES));
    return &cache.slots[hash_bytes(hash_bytes(0, head), tail) % SLOTS];
}

bool t_digest_cache_get(struct t_digest *digest)
{
    const struct slot *slot = find_slot(digest->container);
    const uint8_t *entry = cache.ring + slot->position % RING_BYTES;
    if (slot->stored_bytes != block_array_size(digest->container) ||
        slot->is_strict != digest->is_strict || cache.end - slot->position > RING_BYTES) {
        return false;
    }
    for (uint32_t at = 0; at < slot->stored_bytes;) {
        const struct slice block = block_array_at(digest->container, at);
        if (block.size == 0 || memcmp(entry + at, block.bytes, block.size) != 0) {
            return false;
        }
        at += (uint32_t)block.size;
    }
    memcpy(digest->centroids, entry + slot->stored_bytes, slot->count * sizeof(struct centroid));
    digest->count = slot->count;
    digest->unread = 0;
    digest->is_irregular = slot->is_irregular;
    return true;
}

void t_digest_cache_put(const struct t_digest *digest)
{
    const uint64_t stored_bytes = block_array_size(digest->container);
    const uint64_t size = stored_bytes + digest->count * sizeof(struct centroid);
    if (size > RING_BYTES) {
        return;
    }
    const uint64_t left = RING_BYTES - cache.end % RING_BYTES;
    const uint64_t position = cache.end + (size > left ? left : 0);
    uint8_t *entry = cache.ring + position % RING_BYTES;
    struct pause_scope *scope = pause_enter(NULL);
    block_array_read(digest->container, 0, entry, stored_bytes);
    (void)pause_enter(scope);
    memcpy(entry + stored_bytes, digest->centroids, size - stored_bytes);
    cache.end = position + size;
    *find_slot(digest->container) = (struct slot){position, (uint32_t)stored_bytes, digest->count,
                                                  digest->is_strict, digest->is_irregular};
}
