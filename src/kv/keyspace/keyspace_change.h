/* keyspace_change.h -- changing the container that a key holds.
 *
 *     struct keyspace_change change;
 *     struct set *set = set_of(keyspace_change_begin(&change, keyspace, database, key,
 *                                                    VALUE_TYPE_SET));
 *     ... set_add(set, member) ...
 *     keyspace_change_end(&change);
 *
 * Between the two calls nothing else of the keyspace may be called. A change that changed nothing
 * leaves no trace: not in the modification index, not in the state hash.
 */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_CHANGE_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_CHANGE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"
#include "kv/keyspace/keyspace.h"
#include "kv/types/container_types.h"

struct keyspace_change {
    struct keyspace *keyspace;
    uint32_t database;
    struct slice key; /* borrowed until the end */
    struct item *item;
    uint64_t bytes_before;
    uint64_t data_bytes_before;
    size_t images_before; /* bytes of rows encoded ahead, before this key's */
    /* Of a stream that was there: WATCH passes over the change, as Redis has it for all but the
     * entries. Set by the caller between the two calls. */
    bool is_unwatched;
    /* Only the time at which a stream's consumer was seen has changed. Change feeds and client
     * caches are not notified. Set by the caller between the two calls. */
    bool is_quiet;
    /* All elements go. Their removal is noted, and they are left to the key's, which does not take
     * long however many they are. Set before the first removal is noted. */
    bool is_emptied;
};

/* Returns the container at key, to be changed; made empty if there is none. The caller has looked
 * the key up for writing: it is not due, and of this type if it is there. */
struct container *keyspace_change_begin(struct keyspace_change *change, struct keyspace *keyspace,
                                        uint32_t database, struct slice key, enum value_type type);

/* Notes what was changed, and removes the key if its last element went. Returns whether the key is
 * still there. The pointer that keyspace_change_begin returned is void afterwards. */
bool keyspace_change_end(struct keyspace_change *change);

/* Makes key hold a container that is in no keyspace yet and has elements, and takes it over; as
 * keyspace_set. What made it has noted its changes in it. The pointer is void afterwards. */
void keyspace_set_container(struct keyspace *keyspace, uint32_t database, struct slice key,
                            struct container *container, int64_t expiry_ms);

/* Sets by how much containers may grow from now on before they become frugal (container.h); 0 at
 * first. Neither the size of a write nor its data bytes tell what leaving a pack costs, so this is
 * what keeps many small writes from exhausting the node's memory. It shows in no result. */
void keyspace_set_spare_bytes(struct keyspace *keyspace, uint64_t bytes);

/* A counter of the data bytes of the elements that changes may have forced out of their packs: a
 * bound on memory that keyspace_data_bytes does not show as growth. Differences are equal on all
 * nodes, including those that had no pack. */
uint64_t keyspace_unpacked_bytes(const struct keyspace *keyspace);

/* An empty container for keyspace_set_container. */
struct container *keyspace_create_container(const struct keyspace *keyspace, enum value_type type);

/* The same from untrusted bytes, as container_decode. */
MUST_CHECK enum result keyspace_decode_container(const struct keyspace *keyspace,
                                                 enum value_type type, struct slice bytes,
                                                 struct container **out);

/* The container of an item whose type is not VALUE_TYPE_STRING; see keyspace_item_value. */
const struct container *keyspace_item_container(const struct keyspace *keyspace,
                                                const struct item *item);

#endif
