/* sim_store.h -- an object store in memory, as the host of an archive.
 *
 * A request may fail before or after it has taken effect. A batch of deletions takes effect in any
 * order, and may stop after any object.
 */
#ifndef QUORUM_TESTS_SIM_SIM_STORE_H
#define QUORUM_TESTS_SIM_SIM_STORE_H

#include "archive/archive_tree.h"
#include "base/prng.h"

struct sim_object {
    char *name;
    struct buf bytes;
};

struct sim_store {
    struct archive_host host; /* first, so that an archive leads to its store */
    struct prng *prng;
    struct sim_object *objects; /* by name */
    uint32_t count;
    uint32_t capacity;
    uint64_t fails_one_in; /* of the changes; reads fail less often; 0: nothing fails */
    uint64_t failures;
    struct buf output; /* what was printed to ARCHIVE_OUTPUT */
    /* Is called after each object that appears or disappears. No request fails meanwhile. */
    void (*on_change)(void *context, const char *name);
    void *context;
};

/* Returns an archive in the empty store. The caller may set on_change. */
struct archive sim_store_init(struct sim_store *store, struct prng *prng);
void sim_store_deinit(struct sim_store *store);

#endif
