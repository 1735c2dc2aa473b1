/* command_blocks.c -- see command_blocks.h. */
#include "command/command_blocks.h"

#include "base/min_max.h"
#include "kv/block/blocks.h"
#include "kv/part_cache.h"

void block_order_flush(struct block_order *order)
{
    if (order->parts != NULL) {
        part_cache_want(order->parts, order->first, order->end, order->request);
    }
    *order = (struct block_order){.request = order->request};
}

bool block_order_add(void *context, const struct block_use *use)
{
    struct block_order *order = context;
    struct value_request *request = order->request;
    struct container_parts *parts = container_parts_of(use->container);
    const struct slice block = blocks_get(use->container, use->number);
    const bool is_cold = block.size > 0 && block.bytes == NULL;
    if (is_cold && request->parts_bytes + order->bytes > part_cache_want_bytes_max(parts)) {
        request->is_partial = true;
        return false;
    }
    if (!is_cold) {
        return true;
    }
    if (parts != order->parts || use->number + 1 < order->first || use->number > order->end) {
        block_order_flush(order);
        order->parts = parts;
        order->first = order->end = use->number;
    }
    order->bytes += use->number < order->first || use->number == order->end ? block.size : 0;
    order->first = min_u32(order->first, use->number);
    order->end = max_u32(order->end, use->number + 1);
    return request->worst != WANTED_LATER;
}
