/* t_tdigest_read.c -- the TDIGEST.* commands that read. They compress a copy of the digest. */
#include <math.h>

#include "base/level.h"
#include "command/command_handlers.h"
#include "command/sketch/t_digest_estimate.h"
#include "command/sketch/t_digest_support.h"

/* Replies for one argument about a compressed digest, or returns the text of an error. */
typedef const char *estimator(struct command_context *context, const struct t_digest *digest,
                              struct slice argument);

static void estimate_each(struct command_context *context, estimator *estimate)
{
    enum { ARGUMENT_STEPS = 20 };
    struct t_digest digest;
    if (!t_digest_find(context, 1, &digest)) {
        return;
    }
    if (t_digest_require(context, &digest, t_digest_compress_stored(&digest))) {
        const size_t begin = buf_size(context->reply->out);
        const char *error = NULL;
        reply_array(context->reply, context->arguments_count - 2);
        for (uint32_t i = 2; i < context->arguments_count && error == NULL &&
                             command_spend(context, (uint64_t)ARGUMENT_STEPS + digest.count);
             i++) {
            error = estimate(context, &digest, context->arguments[i]);
        }
        if (error != NULL) {
            buf_truncate(context->reply->out, begin);
            reply_error(context->reply, error);
        }
    }
    t_digest_close(&digest);
}

static const char *reply_quantile(struct command_context *context, const struct t_digest *digest,
                                  struct slice argument)
{
    double fraction;
    if (!number_parse_double(argument, &fraction)) {
        return "ERR T-Digest: error parsing quantile";
    }
    if (fraction < 0 || fraction > 1) {
        return "ERR T-Digest: quantile should be in [0,1]";
    }
    reply_shortest_double(context->reply,
                          digest->count == 0 ? NAN : t_digest_quantile(digest, fraction));
    return NULL;
}

void handle_tdigest_quantile(struct command_context *context)
{
    estimate_each(context, reply_quantile);
}

static const char *reply_cdf(struct command_context *context, const struct t_digest *digest,
                             struct slice argument)
{
    double value;
    if (!number_parse_double(argument, &value)) {
        return "ERR T-Digest: error parsing cdf";
    }
    reply_shortest_double(context->reply, digest->count == 0 ? NAN : t_digest_cdf(digest, value));
    return NULL;
}

void handle_tdigest_cdf(struct command_context *context)
{
    estimate_each(context, reply_cdf);
}

/* ---- Ranks ---- */

/* -2 for an empty digest, and -1 for a value that precedes all observations. Halves round down. */
static double find_rank(const struct t_digest *digest, double value, bool is_reverse)
{
    if (digest->count == 0) {
        return -2;
    }
    if (is_reverse ? value > digest->max : value < digest->min) {
        return -1;
    }
    const double below =
        t_digest_clamp(t_digest_cdf(digest, value) * digest->weight, 0, digest->weight);
    const double whole = floor(below);
    return is_reverse ? digest->weight - whole - (below - whole >= 0.5)
                      : whole + (below - whole > 0.5);
}

static const char *reply_rank(struct command_context *context, const struct t_digest *digest,
                              struct slice argument)
{
    const bool is_reverse = context->command->id == COMMAND_TDIGEST_REVRANK;
    double value;
    if (!number_parse_double(argument, &value)) {
        return "ERR T-Digest: error parsing value";
    }
    reply_integer(context->reply, (int64_t)find_rank(digest, value, is_reverse));
    return NULL;
}

void handle_tdigest_rank(struct command_context *context)
{
    estimate_each(context, reply_rank);
}

void handle_tdigest_revrank(struct command_context *context)
{
    estimate_each(context, reply_rank);
}

static double find_value(const struct t_digest *digest, double rank, bool is_reverse)
{
    if (digest->count == 0) {
        return NAN;
    }
    if (rank == 0) {
        return is_reverse ? digest->max : digest->min;
    }
    if (rank >= digest->weight) {
        return is_reverse ? -INFINITY : INFINITY;
    }
    const double fraction = (is_reverse ? digest->weight - rank - 1 : rank) / digest->weight;
    return digest->count > 1 && fraction * digest->weight < 1 ? digest->min
                                                              : t_digest_quantile(digest, fraction);
}

static const char *reply_value(struct command_context *context, const struct t_digest *digest,
                               struct slice argument)
{
    const bool is_reverse = context->command->id == COMMAND_TDIGEST_BYREVRANK;
    int64_t rank;
    if (!number_parse_int64(argument, &rank)) {
        return "ERR T-Digest: error parsing rank";
    }
    if (rank < 0) {
        return "ERR T-Digest: rank needs to be non negative";
    }
    reply_shortest_double(context->reply, find_value(digest, (double)rank, is_reverse));
    return NULL;
}

void handle_tdigest_byrank(struct command_context *context)
{
    estimate_each(context, reply_value);
}

void handle_tdigest_byrevrank(struct command_context *context)
{
    estimate_each(context, reply_value);
}

/* ---- Single values ---- */

void handle_tdigest_trimmed_mean(struct command_context *context)
{
    struct t_digest digest;
    double low = 0;
    double high = 0;
    if (!t_digest_find(context, 1, &digest)) {
        return;
    }
    if (sketch_require(context, number_parse_double(context->arguments[2], &low),
                       "ERR T-Digest: error parsing low_cut_percentile") &&
        sketch_require(context, number_parse_double(context->arguments[3], &high),
                       "ERR T-Digest: error parsing high_cut_percentile") &&
        sketch_require(
            context, low >= 0 && low <= 1 && high >= 0 && high <= 1,
            "ERR T-Digest: low_cut_percentile and high_cut_percentile should be in [0,1]") &&
        sketch_require(
            context, low < high,
            "ERR T-Digest: low_cut_percentile should be lower than high_cut_percentile") &&
        t_digest_require(context, &digest, t_digest_compress_stored(&digest))) {
        reply_shortest_double(context->reply,
                              digest.count == 0 ? NAN : t_digest_trimmed_mean(&digest, low, high));
    }
    t_digest_close(&digest);
}

void handle_tdigest_min(struct command_context *context)
{
    struct t_digest digest;
    if (t_digest_find(context, 1, &digest)) {
        reply_shortest_double(context->reply, digest.count == 0 ? NAN : digest.min);
    }
}

void handle_tdigest_max(struct command_context *context)
{
    struct t_digest digest;
    if (t_digest_find(context, 1, &digest)) {
        reply_shortest_double(context->reply, digest.count == 0 ? NAN : digest.max);
    }
}

void handle_tdigest_info(struct command_context *context)
{
    enum { FIELDS = 9, HEADER_BYTES = 8, FORMER_HEADER_BYTES = 80 };
    struct reply *reply = context->reply;
    struct t_digest digest;
    if (!t_digest_find(context, 1, &digest)) {
        return;
    }
    const uint32_t capacity = t_digest_capacity(digest.compression);
    reply_map(reply, FIELDS);
    sketch_reply_field(reply, "Compression", digest.compression);
    sketch_reply_field(reply, "Capacity", capacity);
    sketch_reply_field(reply, "Merged nodes", digest.merged);
    sketch_reply_field(reply, "Unmerged nodes", digest.count - digest.merged);
    sketch_reply_field(reply, "Merged weight", (uint64_t)digest.merged_weight);
    sketch_reply_field(reply, "Unmerged weight", (uint64_t)(digest.weight - digest.merged_weight));
    sketch_reply_field(reply, "Observations", (uint64_t)digest.weight);
    sketch_reply_field(reply, "Total compressions", digest.compressions);
    /* What RedisBloom reports, which is about the size of a full digest here. */
    const bool is_former = keyspace_level(context->keyspace) < LEVEL_STACK_REPLIES;
    sketch_reply_field(reply, "Memory usage",
                       (is_former ? FORMER_HEADER_BYTES : HEADER_BYTES) +
                           capacity * sizeof(struct centroid));
}
