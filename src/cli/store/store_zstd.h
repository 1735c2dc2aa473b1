/* store_zstd.h -- compresses the contents of objects with Zstandard, and expands them safely.
 *
 * The compressed form is exactly one frame (RFC 8878) that declares the size of its contents, and
 * has a window of at most 8 MiB. Equal contents give equal frames with one version of libzstd.
 */
#ifndef QUORUM_CLI_STORE_STORE_ZSTD_H
#define QUORUM_CLI_STORE_STORE_ZSTD_H

#include "archive/store_types.h"
#include "base/buf.h"
#include "base/result.h"

/* Appends the frame. */
void store_zstd_compress(struct slice contents, struct buf *out);

/* ---- Compressing a stream ---- */

struct store_compressor;

struct store_compressor *store_compressor_create(uint64_t size, object_source *source,
                                                 void *context);
/* Borrows the next part of the frame until the next call. It is empty after the last part. False:
 * the source has failed. */
MUST_CHECK bool store_compressor_next(struct store_compressor *compressor, struct slice *out);
void store_compressor_destroy(struct store_compressor *compressor);

/* ---- Expanding a stream ---- */

enum store_expansion {
    STORE_EXPANDED,
    STORE_EXPANSION_MALFORMED,
    STORE_EXPANSION_TOO_LARGE, /* by its declared size, so the sink got nothing */
    STORE_EXPANSION_UNFINISHED,
};

struct store_expander;

/* The sink gets at most bytes_max bytes. */
struct store_expander *store_expander_create(uint64_t bytes_max, object_sink *sink, void *context);
/* False: the frame is bad, or the sink has returned false. */
MUST_CHECK bool store_expander_feed(struct store_expander *expander, struct slice bytes);
/* Frees the expander. */
enum store_expansion store_expander_end(struct store_expander *expander);

#endif
