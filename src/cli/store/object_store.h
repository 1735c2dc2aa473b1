/* object_store.h -- immutable named objects in a directory or in an S3 bucket.
 *
 * A name is a relative path of letters, digits and "-_.", with "/" between its parts. An object
 * appears whole and durable, or not at all. With a key, the store encrypts what it writes, and
 * accepts only what that key has encrypted under the same name.
 *
 * A handle belongs to one thread; a process may have several. Each needs a bounded amount of
 * memory: 8 MiB during an upload to S3, or a 10,000th of the object if that is more. A request to
 * S3 is retried for a few seconds after a temporary failure. Nothing is printed, and no error
 * contains a secret. A source or a sink must not use the handle that calls it.
 */
#ifndef QUORUM_CLI_STORE_OBJECT_STORE_H
#define QUORUM_CLI_STORE_OBJECT_STORE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/result.h"

struct object_store;

enum store_outcome {
    STORE_OK,
    STORE_MISSING,     /* there is no such object */
    STORE_DIFFERENT,   /* an object with this name exists, and has other contents */
    STORE_DAMAGED,     /* the object is truncated or altered, or needs a key, another key or none */
    STORE_UNAVAILABLE, /* an outage, an overload or a full disk; a later call may succeed */
    STORE_REFUSED,     /* the location, the credentials, a permission or the bucket is wrong */
    STORE_STOPPED,     /* a callback has returned false */
};

struct object_store_options {
    const char *location; /* s3://bucket/prefix, or a directory, which the first put creates */
    const char *key_file; /* NULL: no encryption */
    /* Asked often during long calls; true ends them with STORE_STOPPED. It may be NULL. */
    bool (*is_stopping)(void);
};

/* Whether the text is a URL rather than a path. Opening refuses those that it does not support. */
bool object_store_is_url(const char *location);

/* Reads the key and the credentials, and contacts nothing. The caller closes the result, also after
 * a failure. */
MUST_CHECK enum store_outcome object_store_open(const struct object_store_options *options,
                                                struct object_store **out);
void object_store_close(struct object_store *store);

/* The cause and the remedy of the last failure, as one line that names the object or the location.
 */
const char *object_store_error(const struct object_store *store);

/* Fills out with the next size bytes. It is called in order, and once for each byte. */
typedef bool object_source(void *context, uint8_t *out, size_t size);

/* It is no failure if the object exists with the same contents. */
MUST_CHECK enum store_outcome object_store_put(struct object_store *store, const char *name,
                                               uint64_t size, object_source *source, void *context);
MUST_CHECK enum store_outcome object_store_put_bytes(struct object_store *store, const char *name,
                                                     struct slice bytes);

/* Takes the next bytes. It is called in order and once for each byte, also if a download resumes.
 */
typedef bool object_sink(void *context, struct slice bytes);

MUST_CHECK enum store_outcome object_store_get(struct object_store *store, const char *name,
                                               object_sink *sink, void *context);
/* Appends the object, or nothing after a failure. One that exceeds bytes_max is STORE_DAMAGED. */
MUST_CHECK enum store_outcome object_store_get_bytes(struct object_store *store, const char *name,
                                                     uint64_t bytes_max, struct buf *out);

struct object_listing {
    const char *folder; /* "", or a name with "/" at its end; a missing one is empty */
    const char *after;  /* only children that sort after this one; NULL: all */
    /* Gets each direct child in the order of strcmp; a folder has "/" at its end. It may use the
     * store. Invalid names are skipped. A folder may hold nothing but an unfinished put. */
    bool (*visit)(void *context, const char *child);
    void *context;
};

MUST_CHECK enum store_outcome object_store_list(struct object_store *store,
                                                const struct object_listing *listing);

/* It is no failure if objects are missing. They may go in any order. */
MUST_CHECK enum store_outcome object_store_delete(struct object_store *store,
                                                  const char *const *names, uint32_t count);

/* Removes what puts below the folder have left unfinished, if they began that long ago. */
MUST_CHECK enum store_outcome object_store_abort_uploads(struct object_store *store,
                                                         const char *folder, uint64_t age_seconds);

#endif
