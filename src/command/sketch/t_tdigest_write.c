/* t_tdigest_write.c -- TDIGEST.CREATE, RESET, ADD and MERGE. */
#include <math.h>

#include "base/min_max.h"
#include "command/command_events.h"
#include "command/command_handlers.h"
#include "command/sketch/t_digest_support.h"

enum { DEFAULT_COMPRESSION = 100, FIRST_SOURCE = 3 };

static bool read_compression(struct command_context *context, uint32_t argument, uint64_t *out)
{
    int64_t value = 0;
    const bool is_integer = number_parse_int64(context->arguments[argument], &value);
    *out = (uint64_t)value;
    return sketch_require(context, is_integer,
                          "ERR T-Digest: error parsing compression parameter") &&
           sketch_require(context, value > 0,
                          "ERR T-Digest: compression parameter needs to be a positive integer");
}

/* Centroids take memory only as they are added, but a digest that could never be full is refused
 * at once. */
static bool begin_digest(struct command_context *context, uint64_t compression, const char *error,
                         struct t_digest *out)
{
    *out = t_digest_create(context, (uint32_t)compression);
    return sketch_require(context, compression <= T_DIGEST_COMPRESSION_MAX, error) &&
           command_may_grow(context, t_digest_bytes(t_digest_capacity(out->compression)));
}

static void store(struct command_context *context, const struct t_digest *digest)
{
    struct keyspace_change change;
    struct container *container = command_change_begin(context, 1, VALUE_TYPE_T_DIGEST, &change);
    t_digest_store(digest, container);
    sketch_tell_verbatim(context, container);
    sketch_end_change(context, &change, container);
    reply_ok(context->reply);
}

void handle_tdigest_create(struct command_context *context)
{
    const uint32_t count = context->arguments_count;
    const struct container *container = NULL;
    uint64_t compression = DEFAULT_COMPRESSION;
    struct t_digest digest;
    if (sketch_require_count(context, count == 2 || count == 4) &&
        command_find_container(context, 1, VALUE_TYPE_T_DIGEST, &container) &&
        sketch_require(context, container == NULL, "ERR T-Digest: key already exists") &&
        (count == 2 || (sketch_require(context, slice_is_word(context->arguments[2], "compression"),
                                       "ERR T-Digest: wrong keyword") &&
                        read_compression(context, 3, &compression))) &&
        begin_digest(context, compression, "ERR T-Digest: allocation failed", &digest)) {
        store(context, &digest);
    }
}

void handle_tdigest_reset(struct command_context *context)
{
    struct t_digest digest;
    if (t_digest_find(context, 1, &digest)) {
        store(context, &(struct t_digest){.compression = digest.compression});
    }
}

static bool add_argument(struct command_context *context, struct t_digest *digest,
                         uint32_t argument)
{
    struct centroid value = {.weight = 1};
    return sketch_require(context, number_parse_double(context->arguments[argument], &value.mean),
                          "ERR T-Digest: error parsing val parameter") &&
           sketch_require(context, isfinite(value.mean),
                          "ERR T-Digest: val parameter needs to be a finite number") &&
           t_digest_require(context, digest, t_digest_add(digest, value));
}

void handle_tdigest_add(struct command_context *context)
{
    struct t_digest digest;
    if (!t_digest_find(context, 1, &digest)) {
        return;
    }
    uint32_t i = 2;
    while (i < context->arguments_count && add_argument(context, &digest, i)) {
        i++;
    }
    if (i == context->arguments_count &&
        command_may_grow(
            context, minus_u64(t_digest_bytes(digest.count), block_array_size(digest.container)))) {
        store(context, &digest);
    }
    t_digest_close(&digest);
}

/* ---- Merging ---- */

struct merge_options {
    uint32_t end;         /* of the sources */
    uint64_t compression; /* 0: none is given */
    bool overrides;
};

static bool read_merge_options(struct command_context *context, struct merge_options *out)
{
    const uint32_t count = context->arguments_count;
    int64_t sources = 0;
    if (!sketch_require(context, number_parse_int64(context->arguments[2], &sources),
                        "ERR T-Digest: error parsing numkeys") ||
        !sketch_require(context, sources > 0,
                        "ERR T-Digest: numkeys needs to be a positive integer") ||
        !sketch_require_count(context, sources <= count - FIRST_SOURCE)) {
        return false;
    }
    *out = (struct merge_options){.end = FIRST_SOURCE + (uint32_t)sources};
    for (uint32_t i = out->end; i < count; i++) {
        if (slice_is_word(context->arguments[i], "override")) {
            out->overrides = true;
        } else if (!sketch_require(context, slice_is_word(context->arguments[i], "compression"),
                                   "ERR T-Digest: wrong keyword") ||
                   !sketch_require_count(context, ++i < count) ||
                   !read_compression(context, i, &out->compression)) {
            return false;
        }
    }
    return true;
}

/* The option, else that of a destination that is kept, else the largest among the sources. Returns
 * 0 after replying with an error. */
static uint64_t choose_compression(struct command_context *context,
                                   const struct merge_options *options, bool keeps_destination)
{
    struct t_digest digest;
    uint32_t largest = 0;
    if (options->compression > 0) {
        return options->compression;
    }
    if (keeps_destination) {
        return t_digest_find(context, 1, &digest) ? digest.compression : 0;
    }
    for (uint32_t i = FIRST_SOURCE; i < options->end; i++) {
        if (!t_digest_find(context, i, &digest)) {
            return 0;
        }
        largest = max_u32(largest, digest.compression);
    }
    return largest;
}

static bool merge_key(struct command_context *context, struct t_digest *merged, uint32_t argument)
{
    struct t_digest source;
    if (!t_digest_find(context, argument, &source)) {
        return false;
    }
    bool is_done = t_digest_compress(merged) && t_digest_compress_stored(&source);
    for (uint32_t i = 0; is_done && i < source.count; i++) {
        is_done = t_digest_add(merged, source.centroids[i]);
    }
    t_digest_close(&source);
    return t_digest_require(context, &source, is_done);
}

void handle_tdigest_merge(struct command_context *context)
{
    const struct container *destination = NULL;
    struct merge_options options;
    struct t_digest merged;
    if (!command_find_container(context, 1, VALUE_TYPE_T_DIGEST, &destination) ||
        !read_merge_options(context, &options)) {
        return;
    }
    const bool keeps_destination = destination != NULL && !options.overrides;
    const uint64_t compression = choose_compression(context, &options, keeps_destination);
    if (compression == 0 ||
        !begin_digest(context, compression, "ERR T-Digest: allocation of destination digest failed",
                      &merged)) {
        return;
    }
    bool is_done = !keeps_destination || merge_key(context, &merged, 1);
    for (uint32_t i = FIRST_SOURCE; is_done && i < options.end; i++) {
        is_done = merge_key(context, &merged, i);
    }
    if (is_done) {
        /* RedisBloom replaces the key, and that removes its TTL. */
        struct container *container =
            keyspace_create_container(context->keyspace, VALUE_TYPE_T_DIGEST);
        t_digest_store(&merged, container);
        keyspace_set_container(context->keyspace, context->database, context->arguments[1],
                               container, KEYSPACE_NEVER);
        command_notify(context, NOTIFY_MODULE, context->command->name, context->arguments[1]);
        reply_ok(context->reply);
    }
    t_digest_close(&merged);
}
