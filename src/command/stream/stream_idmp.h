/* stream_idmp.h -- idempotent XADD, as the handlers of streams share it. The state is in
 * kv/stream/stream_receipts.h. Private to this directory.
 */
#ifndef QUORUM_COMMAND_STREAM_STREAM_IDMP_H
#define QUORUM_COMMAND_STREAM_STREAM_IDMP_H

#include "command/stream/stream_trim.h"
#include "kv/stream/stream_receipts.h"

/* The settings of a stream, or those that it would begin with. stream may be NULL. */
struct stream_idmp command_idmp_of(const struct command_context *context,
                                   const struct stream *stream);

/* The time in the ID of the oldest receipt that has not expired. */
uint64_t command_oldest_receipt_ms(const struct command_context *context,
                                   const struct stream *stream);

/* The receipt that an XADD with IDMP or IDMPAUTO asks for. Its name may point into digest. */
struct xadd_receipt {
    struct stream_receipt receipt;
    uint8_t digest[2 * sizeof(uint64_t)];
};

/* Sets *out. Returns true if the XADD must add no entry, in which case this function has replied.
 * found is the stream at the key, or NULL. */
bool command_answer_duplicate(struct command_context *context, const struct trim_options *options,
                              const struct stream *found, struct xadd_receipt *out);

/* Frees a few expired receipts of a stream that is being changed. Then adds and counts the receipt,
 * unless that is NULL. */
void command_keep_receipt(const struct command_context *context, struct stream *stream,
                          const struct stream_receipt *receipt);

#endif
