/* t_digest.c -- see t_digest.h. */
#include "command/sketch/t_digest.h"

#include <math.h>

#include "base/double_bytes.h"
#include "base/elementary.h"
#include "base/level.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/pause.h"
#include "base/sort.h"
#include "command/sketch/t_digest_cache.h"

enum { HEADER_BYTES = 56, CENTROID_BYTES = 16, APPEND_STEPS = 6, LOGARITHM_STEPS = 200 };

/* ---- Storage ---- */

uint64_t t_digest_bytes(uint32_t count)
{
    return HEADER_BYTES + (uint64_t)count * CENTROID_BYTES;
}

struct t_digest t_digest_create(const struct command_context *context, uint32_t compression)
{
    return (struct t_digest){.context = context,
                             .compression = compression,
                             .is_strict =
                                 context->keyspace != NULL &&
                                 keyspace_level(context->keyspace) < LEVEL_LENIENT_SKETCHES};
}

/* Weights are integers, and doubles add them exactly up to 2^53. */
static double find_weight_max(const struct t_digest *digest)
{
    return digest->is_strict ? 0x1p53 : T_DIGEST_WEIGHT_MAX;
}

bool t_digest_open(struct t_digest *digest, const struct command_context *context,
                   const struct container *container)
{
    struct bytes_reader header = bytes_reader_of(block_array_at(container, 0));
    const uint64_t compression = bytes_get_u64(&header);
    *digest = t_digest_create(context, (uint32_t)compression);
    digest->container = container;
    digest->merged = bytes_get_u32(&header);
    digest->count = digest->unread = bytes_get_u32(&header);
    digest->compressions = bytes_get_u64(&header);
    digest->merged_weight = bytes_get_double(&header);
    digest->weight = bytes_get_double(&header);
    digest->min = bytes_get_double(&header);
    digest->max = bytes_get_double(&header);
    return compression >= 1 && compression <= T_DIGEST_COMPRESSION_MAX &&
           digest->merged <= digest->count &&
           digest->count <= t_digest_capacity(digest->compression) &&
           sketch_has_size(container, t_digest_bytes(digest->count)) &&
           digest->compressions <= INT64_MAX && digest->merged_weight >= 0 &&
           digest->merged_weight <= digest->weight && digest->weight <= find_weight_max(digest) &&
           (!digest->is_strict || (isfinite(digest->min) && isfinite(digest->max))) &&
           digest->min <= digest->max;
}

void t_digest_close(struct t_digest *digest)
{
    mem_free(digest->centroids);
}

void t_digest_store(const struct t_digest *digest, struct container *container)
{
    struct buf bytes = {0};
    bytes_put_u64(&bytes, digest->compression);
    bytes_put_u32(&bytes, digest->merged);
    bytes_put_u32(&bytes, digest->count);
    bytes_put_u64(&bytes, digest->compressions);
    bytes_put_double(&bytes, digest->merged_weight);
    bytes_put_double(&bytes, digest->weight);
    bytes_put_double(&bytes, digest->min);
    bytes_put_double(&bytes, digest->max);
    block_array_resize(container, t_digest_bytes(digest->count));
    block_array_write(container, 0, buf_slice(&bytes));
    for (uint32_t first = digest->unread, i = first; first < digest->count; first = i) {
        buf_clear(&bytes);
        for (; i < digest->count && buf_size(&bytes) < BLOCK_ARRAY_BLOCK_BYTES; i++) {
            bytes_put_double(&bytes, digest->centroids[i - digest->unread].mean);
            bytes_put_double(&bytes, digest->centroids[i - digest->unread].weight);
        }
        block_array_write(container, t_digest_bytes(first), buf_slice(&bytes));
        pause_after(buf_size(&bytes));
    }
    buf_deinit(&bytes);
}

/* Whether a centroid is valid, and can be added to a weight. */
static bool can_take(const struct t_digest *digest, double weight, struct centroid centroid)
{
    return isfinite(centroid.mean) && centroid.weight >= (digest->is_strict ? 1 : 0) &&
           centroid.weight == floor(centroid.weight) &&
           centroid.weight <= find_weight_max(digest) - weight;
}

static bool reserve(struct t_digest *digest, uint32_t count)
{
    if (count > digest->allocated) {
        count = max_u32(count, 2 * digest->allocated);
        if (!command_may_allocate(digest->context, t_digest_bytes(count))) {
            return false;
        }
        digest->centroids = mem_realloc(digest->centroids, count * sizeof(struct centroid));
        digest->allocated = count;
    }
    return true;
}

static bool prepare_reading(struct t_digest *digest)
{
    return digest->unread == 0 ||
           (command_spend(digest->context, (uint64_t)digest->unread * APPEND_STEPS) &&
            reserve(digest, digest->count));
}

static bool read_centroids(struct t_digest *digest)
{
    const uint32_t unread = digest->unread;
    if (unread == 0) {
        return true;
    }
    struct centroid *centroids = digest->centroids;
    memmove(centroids + unread, centroids, (digest->count - unread) * sizeof(*centroids));
    digest->unread = 0;
    double weight = 0;
    for (uint32_t i = 0; i < digest->count && !digest->is_damaged; i++) {
        pause_after(PAUSE_NUMBER_BYTES);
        if (i < unread) {
            uint8_t bytes[CENTROID_BYTES];
            block_array_read(digest->container, t_digest_bytes(i), bytes, sizeof(bytes));
            struct bytes_reader reader = bytes_reader_of(slice_of(bytes, sizeof(bytes)));
            centroids[i].mean = bytes_get_double(&reader);
            centroids[i].weight = bytes_get_double(&reader);
        }
        digest->is_damaged = !can_take(digest, 0, centroids[i]);
        digest->is_irregular |= centroids[i].weight == 0;
        weight += centroids[i].weight;
    }
    digest->is_irregular |= weight != digest->weight;
    digest->is_damaged |= digest->is_strict && digest->is_irregular;
    return !digest->is_damaged;
}

/* ---- Compression ---- */

static void swap(struct centroid *a, struct centroid *b)
{
    const struct centroid kept = *a;
    *a = *b;
    *b = kept;
}

/* A total order, so that every sort gives the same bytes. */
static int compare(const void *left, const void *right)
{
    const struct centroid *a = left;
    const struct centroid *b = right;
    pause_after(PAUSE_NUMBER_BYTES);
    if (a->mean != b->mean) {
        return a->mean < b->mean ? -1 : 1;
    }
    if (a->weight != b->weight) {
        return a->weight < b->weight ? -1 : 1;
    }
    return (signbit(b->mean) != 0) - (signbit(a->mean) != 0);
}

/* The order of equal means decides which of them merge. A quicksort that partitions from the left
 * around the middle element leaves them as RedisBloom does. Two things keep it from quadratic time:
 * a pivot that equals the range's lower bound needs no scan, and the depth is limited. */
static void sort(struct centroid *range, uint32_t count, double lower_bound, uint32_t depth_left)
{
    while (count > 2 && depth_left > 0) {
        struct centroid *pivot = &range[count - 1];
        uint32_t smaller = 0;
        swap(&range[(count - 1) / 2], pivot);
        if (pivot->mean > lower_bound) {
            for (struct centroid *at = range; at < pivot; at++) {
                pause_after(sizeof(*at));
                if (at->mean < pivot->mean) {
                    swap(&range[smaller++], at);
                }
            }
            sort(range, smaller, lower_bound, --depth_left);
        }
        lower_bound = pivot->mean;
        swap(&range[smaller], pivot);
        range += smaller + 1;
        count -= smaller + 1;
    }
    if (count > 2) {
        sort_stable(range, count, sizeof(*range), compare);
    } else if (count == 2 && range[0].mean > range[1].mean) {
        swap(&range[0], &range[1]);
    }
}

/* Merges a centroid into one with a mean that is not greater. */
static void absorb(struct centroid *into, struct centroid other)
{
    into->weight += other.weight;
    double mean = into->mean + (other.mean - into->mean) * other.weight / into->weight;
    if (!isfinite(mean)) {
        const double share = other.weight / into->weight;
        mean = into->mean * (1 - share) + other.mean * share;
    }
    into->mean = t_digest_clamp(mean, into->mean, other.mean);
}

/* A centroid that spans the quantiles a to b may weigh at most the smaller of a(1 - a) and
 * b(1 - b), divided by the scale. Returns how many centroids remain. */
static uint32_t merge_neighbours(const struct t_digest *digest)
{
    const double total = digest->weight;
    const double scale = digest->compression / (2 * M_PI * total * elementary_log(total));
    struct centroid *last = digest->centroids;
    double before = 0;
    for (uint32_t i = 1; i < digest->count; i++) {
        const struct centroid next = digest->centroids[i];
        const double weight = last->weight + next.weight;
        const double a = before / total;
        const double b = (before + weight) / total;
        pause_after(PAUSE_NUMBER_BYTES);
        if (weight * scale <= a * (1 - a) && weight * scale <= b * (1 - b)) {
            absorb(last, next);
        } else {
            before += last->weight;
            *++last = next;
        }
    }
    return (uint32_t)(last - digest->centroids) + 1;
}

static bool compress(struct t_digest *digest, bool uses_cache)
{
    enum { DEPTH_MAX = 64 };
    const uint32_t count = digest->count;
    if (!prepare_reading(digest)) {
        return false;
    }
    const bool is_cached = uses_cache && digest->merged < count && t_digest_cache_get(digest);
    if (!is_cached && !read_centroids(digest)) {
        return false;
    }
    if (digest->merged == count) {
        return true;
    }
    if (!command_spend(digest->context, LOGARITHM_STEPS + sketch_sort_steps(count))) {
        return false;
    }
    if (count > 1 && !is_cached) {
        sort(digest->centroids, count, -INFINITY, DEPTH_MAX);
        digest->count = merge_neighbours(digest);
        if (uses_cache) {
            t_digest_cache_put(digest);
        }
    }
    digest->merged = digest->count;
    digest->merged_weight = digest->weight;
    digest->compressions = min_u64(digest->compressions + 1, INT64_MAX);
    return true;
}

bool t_digest_compress(struct t_digest *digest)
{
    return compress(digest, false);
}

bool t_digest_compress_stored(struct t_digest *digest)
{
    ASSERT(digest->unread == digest->count);
    return compress(digest, true);
}

/* ---- Adding ---- */

bool t_digest_append(struct t_digest *digest, struct centroid centroid)
{
    if (digest->count == t_digest_capacity(digest->compression) ||
        !can_take(digest, digest->weight, centroid) ||
        !command_spend(digest->context, APPEND_STEPS) ||
        !reserve(digest, digest->count - digest->unread + 1)) {
        return false;
    }
    if (digest->count == 0 || centroid.mean < digest->min) {
        digest->min = centroid.mean;
    }
    if (digest->count == 0 || centroid.mean > digest->max) {
        digest->max = centroid.mean;
    }
    digest->centroids[digest->count++ - digest->unread] = centroid;
    digest->weight += centroid.weight;
    return true;
}

bool t_digest_add(struct t_digest *digest, struct centroid centroid)
{
    const bool is_due = digest->count + 1 >= t_digest_capacity(digest->compression);
    return (!is_due || t_digest_compress(digest)) && t_digest_append(digest, centroid);
}
