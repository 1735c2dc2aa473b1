/* element_undo.h -- takes back changes of the elements of a list, hash, set or sorted set.
 *
 * Private to kv. The steps (inverse_log.h) come from the changes that a container reports, and
 * they apply to any container with the same elements in the same order, whatever its form.
 */
#ifndef QUORUM_KV_TYPES_ELEMENT_UNDO_H
#define QUORUM_KV_TYPES_ELEMENT_UNDO_H

#include "kv/container.h"

/* Appends the step for a change that is about to be made. Returns the work that the step costs
 * beside its bytes, in units that take as long as copying one data byte of the container. */
uint64_t element_undo_log(struct buf *log, const struct element_change *change);

/* Applies the steps to a full container, none of whose fields may be due. The caller restores the
 * encoding. */
void element_undo_apply(struct container *container, struct slice log);

#endif
