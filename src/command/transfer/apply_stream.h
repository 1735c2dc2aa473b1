/* apply_stream.h -- what transfer_apply does to streams. Private to this directory. */
#ifndef QUORUM_COMMAND_TRANSFER_APPLY_STREAM_H
#define QUORUM_COMMAND_TRANSFER_APPLY_STREAM_H

#include "command/transfer/transfer_record.h"
#include "kv/stream/stream.h"

/* Reads the arguments of an operation and applies it. False: it is malformed or does not fit. */
bool apply_stream_operation(struct stream *stream, uint8_t operation, struct bytes_reader *reader,
                            int64_t shift_ms);

/* Adds the shift to the times of all consumers and pending entries. */
void apply_stream_shift(struct stream *stream, int64_t shift_ms);

#endif
