/* t_digest_codec.c -- the RDB encoding of a t-digest: its statistics and its merged centroids. */
#include <float.h>
#include <math.h>

#include "command/rdb/module_codec.h"
#include "command/sketch/t_digest.h"

static void write_value(const struct container *container, struct buf *out)
{
    struct t_digest digest;
    if (!t_digest_open(&digest, &sketch_unmetered, container)) {
        return; /* without fields, the value cannot be loaded */
    }
    if (t_digest_compress(&digest)) {
        module_put_double(out, digest.compression);
        module_put_double(out, digest.count == 0 ? DBL_MAX : digest.min);
        module_put_double(out, digest.count == 0 ? -DBL_MAX : digest.max);
        module_put_integer(out, t_digest_capacity(digest.compression));
        module_put_integer(out, digest.count);
        module_put_integer(out, 0);
        module_put_integer(out, digest.compressions);
        module_put_double(out, digest.weight);
        module_put_double(out, 0);
        for (uint32_t i = 0; i < digest.count; i++) {
            module_put_double(out, digest.centroids[i].mean);
        }
        for (uint32_t i = 0; i < digest.count; i++) {
            module_put_double(out, digest.centroids[i].weight);
        }
    }
    t_digest_close(&digest);
}

/* All means precede all weights, so a second reader follows the first. */
static void read_centroids(struct module_reader *reader, uint64_t count, struct t_digest *digest)
{
    struct bytes_reader bytes = *reader->bytes;
    struct module_reader means = {.bytes = &bytes};
    for (uint64_t i = 0; i < count && reader->problem == NULL; i++) {
        (void)module_get_double(reader);
    }
    for (uint64_t i = 0; i < count && reader->problem == NULL; i++) {
        const struct centroid centroid = {module_get_double(&means), module_get_double(reader)};
        (void)module_require(reader, i == 0 || centroid.mean >= digest->max,
                             "its centroids are not in order");
        (void)module_require(reader, t_digest_append(digest, centroid),
                             "its centroids are invalid, too many, or weigh more than 2^53");
    }
}

static void read_value(struct module_reader *reader, struct container *container)
{
    (void)module_require(reader, reader->version == 0, "Quorum does not know this version");
    const double compression = module_get_double(reader);
    const double min = module_get_double(reader);
    const double max = module_get_double(reader);
    const uint64_t capacity = module_get_integer(reader);
    const uint64_t merged = module_get_integer(reader);
    const uint64_t unmerged = module_get_integer(reader);
    struct t_digest digest = {.context = &sketch_unmetered,
                              .compressions = module_get_integer(reader)};
    double weight = module_get_double(reader);
    weight += module_get_double(reader);
    if (!module_require(reader,
                        compression >= 1 && compression <= T_DIGEST_COMPRESSION_MAX &&
                            compression == floor(compression) &&
                            capacity == t_digest_capacity((uint32_t)compression),
                        "its compression or capacity is invalid")) {
        return;
    }
    digest.compression = (uint32_t)compression;
    read_centroids(reader, merged, &digest);
    /* A digest with one observation may be saved unmerged, and then has only the extremes. */
    const bool is_complete = unmerged == 0 || (unmerged == 1 && merged == 0 &&
                                               t_digest_append(&digest, (struct centroid){min, 1}));
    (void)module_require(reader,
                         is_complete && weight == digest.weight && digest.compressions <= INT64_MAX,
                         "its statistics do not match its centroids");
    if (digest.count > 0) {
        const bool are_finite = isfinite(min) && isfinite(max);
        (void)module_require(reader, are_finite && min <= digest.min && max >= digest.max,
                             "its minimum or maximum does not match its centroids");
        digest.min = min;
        digest.max = max;
    }
    if (reader->problem == NULL) {
        digest.merged = digest.count;
        digest.merged_weight = digest.weight;
        t_digest_store(&digest, container);
    }
    t_digest_close(&digest);
}

const struct module_codec t_digest_codec = {.write = write_value, .read = read_value};
