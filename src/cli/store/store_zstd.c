/* store_zstd.c -- see store_zstd.h. */
#include "cli/store/store_zstd.h"

#include <zstd.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/min_max.h"

enum {
    LEVEL = 1, /* An archiver often shares its cores with a node. */
    WINDOW_LOG_MAX = 23,
    BLOCK_BYTES = 128 << 10,
    FRAME_HEADER_BYTES_MAX = 18,
};

/* Compression fails only for lack of memory. */
static size_t must(size_t result)
{
    ASSERT(!ZSTD_isError(result));
    return result;
}

void store_zstd_compress(struct slice contents, struct buf *out)
{
    const size_t bound = ZSTD_compressBound(contents.size);
    uint8_t *frame = buf_reserve(out, bound);
    buf_commit(out, must(ZSTD_compress(frame, bound, contents.bytes, contents.size, LEVEL)));
}

/* ---- Compressing a stream ---- */

struct store_compressor {
    ZSTD_CCtx *zstd;
    object_source *source;
    void *context;
    uint64_t unread;
    bool has_ended;
    ZSTD_inBuffer input;
    uint8_t contents[BLOCK_BYTES];
    uint8_t frame[BLOCK_BYTES];
};

struct store_compressor *store_compressor_create(uint64_t size, object_source *source,
                                                 void *context)
{
    struct store_compressor *compressor = mem_alloc_zeroed(1, sizeof(*compressor));
    compressor->zstd = ZSTD_createCCtx();
    ASSERT(compressor->zstd != NULL);
    (void)must(ZSTD_CCtx_setParameter(compressor->zstd, ZSTD_c_compressionLevel, LEVEL));
    (void)must(ZSTD_CCtx_setPledgedSrcSize(compressor->zstd, size));
    compressor->source = source;
    compressor->context = context;
    compressor->unread = size;
    return compressor;
}

bool store_compressor_next(struct store_compressor *compressor, struct slice *out)
{
    ZSTD_inBuffer *input = &compressor->input;
    ZSTD_outBuffer output = {compressor->frame, BLOCK_BYTES, 0};
    while (output.pos == 0 && !compressor->has_ended) {
        if (input->pos == input->size && compressor->unread > 0) {
            *input =
                (ZSTD_inBuffer){compressor->contents, min_u64(compressor->unread, BLOCK_BYTES), 0};
            compressor->unread -= input->size;
            if (!compressor->source(compressor->context, compressor->contents, input->size)) {
                return false;
            }
        }
        const bool is_last = compressor->unread == 0;
        const size_t left = must(ZSTD_compressStream2(compressor->zstd, &output, input,
                                                      is_last ? ZSTD_e_end : ZSTD_e_continue));
        compressor->has_ended = is_last && left == 0;
    }
    *out = slice_of(compressor->frame, output.pos);
    return true;
}

void store_compressor_destroy(struct store_compressor *compressor)
{
    (void)ZSTD_freeCCtx(compressor->zstd);
    mem_free(compressor);
}

/* ---- Expanding a stream ---- */

struct store_expander {
    ZSTD_DCtx *zstd; /* NULL until the declared size has been accepted */
    object_sink *sink;
    void *context;
    uint64_t bytes_left;
    enum store_expansion state;
    uint8_t header[FRAME_HEADER_BYTES_MAX];
    size_t header_size;
    uint8_t contents[BLOCK_BYTES];
};

struct store_expander *store_expander_create(uint64_t bytes_max, object_sink *sink, void *context)
{
    struct store_expander *expander = mem_alloc(sizeof(*expander));
    expander->zstd = NULL;
    expander->sink = sink;
    expander->context = context;
    expander->bytes_left = bytes_max;
    expander->state = STORE_EXPANSION_UNFINISHED;
    expander->header_size = 0;
    return expander;
}

static bool refuse(struct store_expander *expander, enum store_expansion state)
{
    expander->state = state;
    return false;
}

static bool expand(struct store_expander *expander, struct slice bytes)
{
    ZSTD_inBuffer input = {bytes.bytes, bytes.size, 0};
    for (bool has_more = bytes.size > 0; has_more;) {
        ZSTD_outBuffer output = {expander->contents, BLOCK_BYTES, 0};
        if (expander->state == STORE_EXPANDED) {
            return refuse(expander, STORE_EXPANSION_MALFORMED);
        }
        const size_t left = ZSTD_decompressStream(expander->zstd, &output, &input);
        if (ZSTD_isError(left) || output.pos > expander->bytes_left) {
            return refuse(expander, STORE_EXPANSION_MALFORMED);
        }
        expander->bytes_left -= output.pos;
        expander->state = left == 0 ? STORE_EXPANDED : expander->state;
        if (output.pos > 0 &&
            !expander->sink(expander->context, slice_of(expander->contents, output.pos))) {
            return false;
        }
        has_more = input.pos < input.size || (left != 0 && output.pos == output.size);
    }
    return true;
}

bool store_expander_feed(struct store_expander *expander, struct slice bytes)
{
    while (expander->zstd == NULL && bytes.size > 0) {
        expander->header[expander->header_size++] = bytes.bytes[0];
        bytes = slice_of(bytes.bytes + 1, bytes.size - 1);
        const uint64_t size = ZSTD_getFrameContentSize(expander->header, expander->header_size);
        if (size == ZSTD_CONTENTSIZE_ERROR && expander->header_size < FRAME_HEADER_BYTES_MAX) {
            continue;
        }
        if (size == ZSTD_CONTENTSIZE_ERROR || size == ZSTD_CONTENTSIZE_UNKNOWN) {
            return refuse(expander, STORE_EXPANSION_MALFORMED);
        }
        if (size > expander->bytes_left) {
            return refuse(expander, STORE_EXPANSION_TOO_LARGE);
        }
        expander->bytes_left = size;
        expander->zstd = ZSTD_createDCtx();
        ASSERT(expander->zstd != NULL);
        (void)must(ZSTD_DCtx_setParameter(expander->zstd, ZSTD_d_windowLogMax, WINDOW_LOG_MAX));
        if (!expand(expander, slice_of(expander->header, expander->header_size))) {
            return false;
        }
    }
    return expand(expander, bytes);
}

enum store_expansion store_expander_end(struct store_expander *expander)
{
    const enum store_expansion state = expander->state;
    (void)ZSTD_freeDCtx(expander->zstd);
    mem_free(expander);
    return state;
}
