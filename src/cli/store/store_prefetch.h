/* store_prefetch.h -- downloads objects and lists folders in other threads, before they are needed.
 *
 * One thread announces names, and later takes the results in any order. The other threads start on
 * demand, and each has its own handle. If the announced objects exceed a limit, the oldest are
 * forgotten, so a caller need not take them all.
 */
#ifndef QUORUM_CLI_STORE_STORE_PREFETCH_H
#define QUORUM_CLI_STORE_STORE_PREFETCH_H

#include "cli/store/object_store.h"

enum { STORE_PREFETCH_THREADS = 32 };

struct store_prefetch;

/* Borrows the store. bytes_max limits the sizes of the announced objects together. */
struct store_prefetch *store_prefetch_create(struct object_store *store, uint64_t bytes_max);
/* Call it before the first announcement. With TLS, each thread takes a few megabytes. */
void store_prefetch_limit_threads(struct store_prefetch *prefetch, uint32_t count);
/* Interrupts the downloads. NULL is allowed. */
void store_prefetch_destroy(struct store_prefetch *prefetch);

/* Announces an object of that size, or a folder, whose name ends in "/". */
void store_prefetch_announce(struct store_prefetch *prefetch, const char *name, uint64_t size);
/* Forgets the announced folders, whose listings would grow stale. */
void store_prefetch_forget_folders(struct store_prefetch *prefetch);

/* As object_store_get and object_store_list, which they call unless the name was announced. After a
 * failure, object_store_error has the cause. */
MUST_CHECK enum store_outcome store_prefetch_get(struct store_prefetch *prefetch, const char *name,
                                                 object_sink *sink, void *context);
MUST_CHECK enum store_outcome store_prefetch_list(struct store_prefetch *prefetch,
                                                  const struct object_listing *listing);

#endif
