/* t_digest_codec.c -- the RDB encoding of a t-digest: its statistics and its merged centroids. */
#include <float.h>
#include <math.h>

#include "command/sketch/sketch_module.h"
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

/* The fields before the centroids. */
struct statistics {
    double min;
    double max;
    uint64_t merged;
    uint64_t unmerged;
    double weight;
};

/* RedisBloom's mean overflows near the largest doubles, and is NaN for two centroids without
 * weight. Such a centroid keeps its place. RedisBloom also drops the fraction of a weight. */
static struct centroid repair_centroid(struct centroid centroid, double previous,
                                       const struct statistics *statistics)
{
    const bool is_extreme = centroid.mean == statistics->min || centroid.mean == statistics->max;
    const double mean = isfinite(centroid.mean) || is_extreme ? centroid.mean : previous;
    return (struct centroid){t_digest_clamp(mean, -DBL_MAX, DBL_MAX), floor(centroid.weight)};
}

/* All means precede all weights, so a second reader follows the first. Returns whether the
 * centroids are in order, which RedisBloom's rounding does not ensure. */
static bool read_centroids(struct module_reader *reader, const struct statistics *statistics,
                           struct t_digest *digest)
{
    struct bytes_reader bytes = *reader->bytes;
    struct module_reader means = {.bytes = &bytes};
    double previous = statistics->min;
    bool is_ordered = true;
    for (uint64_t i = 0; i < statistics->merged && reader->problem == NULL; i++) {
        (void)module_get_double(reader);
    }
    for (uint64_t i = 0; i < statistics->merged && reader->problem == NULL; i++) {
        struct centroid centroid = {module_get_double(&means), module_get_double(reader)};
        if (!reader->is_strict) {
            centroid = repair_centroid(centroid, previous, statistics);
            digest->weight = 0; /* the saved total counts, and not the sum */
        }
        is_ordered = is_ordered && (i == 0 || centroid.mean >= previous);
        previous = centroid.mean;
        (void)module_require(reader, is_ordered || !reader->is_strict,
                             "its centroids are not in order");
        (void)module_require(reader, t_digest_append(digest, centroid),
                             reader->is_strict
                                 ? "its centroids are invalid, too many, or weigh more than 2^53"
                                 : "its centroids are too many, or have an invalid weight");
    }
    return is_ordered;
}

static void check_strictly(struct module_reader *reader, const struct statistics *statistics,
                           struct t_digest *digest)
{
    const double min = statistics->min;
    const bool is_complete =
        statistics->unmerged == 0 || (statistics->unmerged == 1 && statistics->merged == 0 &&
                                      t_digest_append(digest, (struct centroid){min, 1}));
    (void)module_require(reader,
                         is_complete && statistics->weight == digest->weight &&
                             digest->compressions <= INT64_MAX,
                         "its statistics do not match its centroids");
    (void)module_require(reader,
                         digest->count == 0 ||
                             (isfinite(min) && isfinite(statistics->max) && min <= digest->min &&
                              statistics->max >= digest->max),
                         "its minimum or maximum does not match its centroids");
}

/* RedisBloom does not merge, and so does not save, the centroids of a digest that weighs at most 1.
 * The value is then an extreme, and any other centroid is at 0. */
static void complete(struct module_reader *reader, const struct statistics *statistics,
                     struct t_digest *digest)
{
    const double weight = floor(statistics->weight);
    const double value = statistics->min != 0 ? statistics->min : statistics->max;
    const bool is_complete =
        statistics->merged > 0 || weight == 0 ||
        (weight == 1 &&
         t_digest_append(digest, (struct centroid){t_digest_clamp(value, -DBL_MAX, DBL_MAX), 1}));
    (void)module_require(reader, is_complete && weight >= 0 && digest->compressions <= INT64_MAX,
                         "its statistics do not match its centroids");
    (void)module_require(reader, digest->count == 0 || statistics->min <= statistics->max,
                         "its minimum exceeds its maximum");
    digest->weight = t_digest_clamp(weight, 0, T_DIGEST_WEIGHT_MAX);
}

static void read_value(struct module_reader *reader, struct container *container)
{
    struct statistics statistics;
    (void)module_require(reader, reader->version == 0, "Quorum does not know this version");
    const double compression = module_get_double(reader);
    statistics.min = module_get_double(reader);
    statistics.max = module_get_double(reader);
    const uint64_t capacity = module_get_integer(reader);
    statistics.merged = module_get_integer(reader);
    statistics.unmerged = module_get_integer(reader);
    struct t_digest digest = {.context = &sketch_unmetered,
                              .compressions = module_get_integer(reader),
                              .is_strict = reader->is_strict};
    statistics.weight = module_get_double(reader);
    statistics.weight += module_get_double(reader);
    if (!module_require(reader,
                        compression >= 1 && compression <= T_DIGEST_COMPRESSION_MAX &&
                            (compression == floor(compression) || !reader->is_strict) &&
                            capacity == t_digest_capacity((uint32_t)compression),
                        "its compression or capacity is invalid")) {
        return;
    }
    digest.compression = (uint32_t)compression;
    const bool is_ordered = read_centroids(reader, &statistics, &digest);
    (reader->is_strict ? check_strictly : complete)(reader, &statistics, &digest);
    if (digest.count > 0) {
        digest.min = statistics.min;
        digest.max = statistics.max;
    }
    if (reader->problem == NULL) {
        digest.merged = is_ordered ? digest.count : 0;
        digest.merged_weight = is_ordered ? digest.weight : 0;
        t_digest_store(&digest, container);
    }
    t_digest_close(&digest);
}

const struct module_type t_digest_module_type = {
    .module = &sketch_module,
    .codec = {.write = write_value, .read = read_value},
    .category = "tdigest",
    .group = "tdigest",
    .heading = "T-digests",
    .name = "tdigest",
    .family = "sketches",
    .one = "t-digest",
    .many = "t-digests",
    .summary_command = "TDIGEST.INFO",
    .summary_fields = {"Compression", "Observations"},
    .missing_error = "ERR T-Digest: key does not exist",
};
