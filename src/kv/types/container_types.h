/* container_types.h -- making, freeing and copying a container of whichever type, and its bytes.
 *
 * Private to kv and the handlers in command. Knows all types, and none of them knows this file.
 */
#ifndef QUORUM_KV_TYPES_CONTAINER_TYPES_H
#define QUORUM_KV_TYPES_CONTAINER_TYPES_H

#include "kv/container.h"

/* How a type other than VALUE_TYPE_STRING does what all do. */
const struct container_operations *container_operations_of(enum value_type type);

/* Returns an empty container of a type other than VALUE_TYPE_STRING. */
struct container *container_create(enum value_type type, uint64_t hash_seed);

/* Returns the container in its full form, to be changed; the pointer passed is void afterwards. */
struct container *container_open(struct container *container, uint64_t hash_seed);

/* Returns a full container that has elements in the form that takes the least memory; the pointer
 * passed is void afterwards, and so are the notes of its changes. */
struct container *container_close(struct container *container);

/* Moves the container itself out of a slab that is being emptied, and returns where it is now. */
struct container *container_relocate(struct container *container);

/* Does the same for the cells that it owns, in steps: see compact in container_operations. */
uint64_t container_compact(struct container *container, uint64_t cursor, uint32_t *budget);

/* Frees it at once; NULL is allowed. It has no parts any more. */
void container_free(struct container *container);

/* As container_free, in steps: true when it is all gone. Keeps bytes up to date. */
bool container_free_some(struct container *container, uint32_t elements_max);

/* Its share of keyspace_data_bytes: the same on every node, however the node stores it. */
uint64_t container_data_bytes(const struct container *container);
enum { CONTAINER_EMPTY_DATA_BYTES = 160 };

/* What it costs to add, change or remove an element, in steps of a work budget. */
uint64_t container_change_steps(enum value_type type);

/* Appends the value of its row in a snapshot: encoding (u8), count (varint), elements. */
void container_encode(const struct container *container, struct buf *out);

/* Appends the elements from position first to before end, not of a list or a stream. */
void container_encode_elements(const struct container *container, uint64_t first, uint64_t end,
                               struct buf *out);

/* Makes a container of a type from container_encode's bytes, which must be used up. It is full.
 * Untrusted: RESULT_CORRUPT, *out untouched. */
MUST_CHECK enum result container_decode(enum value_type type, uint64_t hash_seed,
                                        struct slice bytes, struct container **out);

/* Returns a copy. */
struct container *container_copy(const struct container *container, uint64_t hash_seed);

#endif
