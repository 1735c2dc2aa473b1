/* command_blocks.h -- prefetches the cold blocks that visit_blocks (module_types.h) finds.
 */
#ifndef QUORUM_COMMAND_COMMAND_BLOCKS_H
#define QUORUM_COMMAND_COMMAND_BLOCKS_H

#include "command/module_types.h"
#include "kv/loader.h"

/* The looks of a block_visitor that prefetches for one command, which happens in the event loop. */
enum { BLOCK_ORDER_LOOKS = 10 * 1000 };

/* Set the request, and zero the rest. */
struct block_order {
    struct value_request *request;
    /* Neighbouring blocks that are not ordered yet, so that they become one load. */
    struct container_parts *parts;
    uint32_t first;
    uint32_t end;
    uint64_t bytes;
};

/* The function of a block_visitor whose context is a block_order. */
bool block_order_add(void *order, const struct block_use *use);

/* Call it after the visit. */
void block_order_flush(struct block_order *order);

#endif
