/* apply_operations.h -- what transfer_apply does to each type, for the rows of value_types.h. */
#ifndef QUORUM_COMMAND_TRANSFER_APPLY_OPERATIONS_H
#define QUORUM_COMMAND_TRANSFER_APPLY_OPERATIONS_H

#include "command/transfer/transfer_record.h"
#include "kv/container.h"

/* See apply_operation in value_types.h. */
typedef bool operation_applier(struct container *container, uint8_t operation,
                               struct bytes_reader *reader, int64_t shift_ms);
operation_applier apply_list_operation;
operation_applier apply_member_operation; /* of hashes, sets and sorted sets */
operation_applier apply_stream_operation;
operation_applier apply_blocks_operation;

/* Adds the shift to the expiry times of all fields. */
void apply_hash_shift(struct container *container, int64_t shift_ms);
/* Adds the shift to the times of all consumers and pending entries. */
void apply_stream_shift(struct container *container, int64_t shift_ms);

#endif
