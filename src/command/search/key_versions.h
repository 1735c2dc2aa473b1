/* key_versions.h -- former values of the keys that one index covers.
 *
 * Work that pauses holds an instant, and reads keys as they were then. While an instant is held, a
 * key is copied before its first change. The copies are bounded in bytes. A reader finds out when
 * the value that it needs was not kept, and starts over.
 */
#ifndef QUORUM_COMMAND_SEARCH_KEY_VERSIONS_H
#define QUORUM_COMMAND_SEARCH_KEY_VERSIONS_H

#include "base/list.h"
#include "command/search/key_queue.h"
#include "command/search/search_site.h"

struct instant {
    struct list link; /* unlinked while it is not held */
    uint64_t number;  /* of the changes before it */
    int64_t due_ms;   /* keyspace_due_ms */
};

struct key_versions {
    struct search_site *site;
    struct list instants; /* the oldest first */
    struct key_queue kept;
    uint64_t changes;
    uint64_t complete_from; /* earlier instants lack even the names of some changed keys */
};

void key_versions_init(struct key_versions *versions, struct search_site *site);

/* Holds the present instant. */
void key_versions_hold(struct key_versions *versions, struct instant *instant);
/* Holds the same instant as another one. */
void key_versions_share(struct instant *held, struct instant *instant);
/* The instant need not be held. */
void key_versions_release(struct instant *instant);

/* A key is about to change. The item is NULL if it holds no document now. */
void key_versions_keep(struct key_versions *versions, struct slice key, const struct item *item);

enum key_version {
    VERSION_PRESENT, /* the key has not changed since */
    VERSION_KEPT,
    VERSION_LOST,
};

/* Finds the item that a key had at a held instant, even if it was due. It may be NULL. It is valid
 * until the keyspace changes or the instant is released. */
enum key_version key_versions_find(const struct key_versions *versions,
                                   const struct instant *instant, struct slice key,
                                   const struct item **out);

/* Whether there are copies that no instant needs. */
bool key_versions_have_garbage(const struct key_versions *versions);
/* Frees a few of them. */
void key_versions_free_some(struct key_versions *versions);

/* No instant is held, and all garbage was freed. */
void key_versions_deinit(struct key_versions *versions);

#endif
