/* hash_pack.h -- changing the values in the pack of a hash. See pack.h.
 *
 * A value of another size would move everything after it, which is kilobytes in a long pack. So a
 * value that shrinks a little leaves padding (kv/element.h) in its record, and one that grows takes
 * the padding of the next records. Padding is at most 1/HASH_PACK_PADDING_DIVISOR of a pack.
 */
#ifndef QUORUM_KV_PACK_HASH_PACK_H
#define QUORUM_KV_PACK_HASH_PACK_H

#include "kv/pack/pack.h"

enum { HASH_PACK_PADDING_DIVISOR = 64 };

/* Gives the record at a place another value, under the conditions of pack_insert. */
struct container_pack *hash_pack_set_value(struct container_pack *pack, struct pack_place place,
                                           struct slice value);

/* Removes the record at a place, as pack_remove (keeps_order) or pack_remove_swapping does. */
struct container_pack *hash_pack_remove(struct container_pack *pack, struct pack_place place,
                                        bool keeps_order);

#endif
