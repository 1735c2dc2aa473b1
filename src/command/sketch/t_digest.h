/* t_digest.h -- a t-digest: weighted centroids that summarize a distribution.
 *
 * New values are appended as unmerged centroids. When the capacity is used up, all centroids are
 * sorted and neighbours are merged, at the same moments and with the same arithmetic as in
 * RedisBloom. The array (kv/block/block_array.h) holds a header and then the centroids in use.
 *
 * From LEVEL_LENIENT_SKETCHES on, a digest may be irregular. RedisBloom saves a digest of one value
 * without that value, and loads it as a centroid at 0 without weight. That centroid may lie beyond
 * the minimum or maximum, and the total weight still counts the value.
 * Source: Dunning and Ertl, "Computing extremely accurate quantiles using t-digests" (2019).
 */
#ifndef QUORUM_COMMAND_SKETCH_T_DIGEST_H
#define QUORUM_COMMAND_SKETCH_T_DIGEST_H

#include "command/sketch/sketch_draft.h"

/* The capacity then fits the int that RedisBloom has for it. */
enum { T_DIGEST_COMPRESSION_MAX = (INT32_MAX - 10) / 6 };

/* Of all centroids together: the largest double that fits RedisBloom's 64-bit integer. */
#define T_DIGEST_WEIGHT_MAX (0x1p63 - 0x1p10)

struct centroid {
    double mean; /* finite */
    double weight;
};

/* An open or new digest. It is a copy: changes stay
 * here until t_digest_store. */
struct t_digest {
    const struct command_context *context;
    const struct container *container;
    uint32_t compression;
    uint32_t merged; /* centroids; the unmerged ones follow them */
    uint32_t count;  /* of all centroids */
    uint64_t compressions;
    double merged_weight;
    double weight; /* of all centroids */
    double min;    /* both are 0 while the weight is */
    double max;
    uint32_t unread;            /* the first centroids, which are only in the container */
    struct centroid *centroids; /* the others */
    uint32_t allocated;
    bool is_damaged;
    bool is_strict;    /* below LEVEL_LENIENT_SKETCHES */
    bool is_irregular; /* known after t_digest_compress */
};

static inline uint32_t t_digest_capacity(uint32_t compression)
{
    return 6 * compression + 10;
}

/* The nearest number from low to high; high for NaN. */
static inline double t_digest_clamp(double value, double low, double high)
{
    return value < low ? low : value < high ? value : high;
}

/* The size of the array with this many centroids. */
uint64_t t_digest_bytes(uint32_t count);

/* Reads the header. False: the container is damaged, and there is nothing to close. */
MUST_CHECK bool t_digest_open(struct t_digest *digest, const struct command_context *context,
                              const struct container *container);
void t_digest_close(struct t_digest *digest);

/* An empty digest. */
struct t_digest t_digest_create(const struct command_context *context, uint32_t compression);

/* The next three fail if they find damage, if a budget stops the command, or otherwise because the
 * weight or the capacity overflows. The digest must then not be stored. */

/* Appends a centroid, even if a compression is due. */
MUST_CHECK bool t_digest_append(struct t_digest *digest, struct centroid centroid);
MUST_CHECK bool t_digest_add(struct t_digest *digest, struct centroid centroid);
/* Reads all centroids, and merges them if any is unmerged. */
MUST_CHECK bool t_digest_compress(struct t_digest *digest);

/* As t_digest_compress, with the same result and price, for a digest that was just opened. It sorts
 * only if t_digest_cache.h lacks the result. */
MUST_CHECK bool t_digest_compress_stored(struct t_digest *digest);

/* Writes the header and the centroids that were read or added. The container is the full form of
 * the digest's own, or any one for a new digest. */
void t_digest_store(const struct t_digest *digest, struct container *container);

#endif
