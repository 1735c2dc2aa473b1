/* element_undo.h -- takes back changes of the elements of a list, hash, set or sorted set.
 *
 * Private to kv.
 */
#ifndef QUORUM_KV_TYPES_ELEMENT_UNDO_H
#define QUORUM_KV_TYPES_ELEMENT_UNDO_H

#include "kv/container_type.h"

extern const struct undo_operations list_undo;
extern const struct undo_operations member_undo; /* for hashes, sets and sorted sets */

#endif
