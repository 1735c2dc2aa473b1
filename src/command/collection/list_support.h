/* list_support.h -- what the handlers of lists share. Private to this directory. */
#ifndef QUORUM_COMMAND_COLLECTION_LIST_SUPPORT_H
#define QUORUM_COMMAND_COLLECTION_LIST_SUPPORT_H

#include "command/command_support.h"
#include "command/meter.h"
#include "kv/types/list.h"

/* Looks a key argument up: NULL when it is not there; false: has replied with WRONGTYPE. */
MUST_CHECK bool command_find_list(struct command_context *context, uint32_t argument,
                                  const struct list_value **out);

uint64_t command_list_count(const struct list_value *list);

/* The element at an index that is there, borrowed from the list or from the walk. */
struct slice command_list_at(const struct list_value *list, uint64_t index, struct list_walk *walk);

/* Takes number elements (at least one, all there) from an end of the list at a key argument, tells
 * of it, and replies with each as a bulk string. */
void command_list_pop(struct command_context *context, uint32_t argument, bool at_head,
                      uint64_t number);

/* Removes a number of elements, from an index on, out of the list at a key argument, and reports
 * them as popped from that end. */
void command_list_take(struct command_context *context, uint32_t argument, bool at_head,
                       uint64_t index, uint64_t number);

/* Pushes elements, each written by bytes_put_slice, onto the list at a key argument, and reports
 * it. */
void command_list_push(struct command_context *context, uint32_t argument, bool at_head,
                       struct slice elements);

/* The price of walking over an element and comparing it (meter.h). */
static inline uint64_t list_compare_steps(struct slice element)
{
    return 2 + element.size / (2 * METER_BYTES_A_STEP);
}

#endif
