/* object_store.h -- immutable named objects in a directory or in an S3 bucket.
 *
 * A name is a relative path of letters, digits and "-_.", with "/" between its parts. An object
 * appears whole and durable, or not at all. With a key, the store encrypts what it writes, and
 * accepts only what that key has encrypted under the same name.
 *
 * A handle belongs to one thread; a process may have several. Each needs a bounded amount of
 * memory: 8 MiB during an upload to S3, or a 10,000th of the object if that is more. A source or a
 * sink must not use the handle that calls it.
 *
 * After a temporary failure, a request to S3 is retried for two minutes. It gets about three
 * seconds if the server has never answered like S3, or with fails_fast, unless S3 returns an error
 * in the middle of a multipart upload.
 *
 * No error contains a secret. The store logs only ignored AWS settings, once. A profile's
 * credential_process shares the standard error of this process.
 */
#ifndef QUORUM_CLI_STORE_OBJECT_STORE_H
#define QUORUM_CLI_STORE_OBJECT_STORE_H

#include <stdbool.h>
#include <stdint.h>

#include "archive/store_types.h"
#include "base/buf.h"
#include "base/result.h"

struct object_store;

struct object_store_options {
    const char *location; /* s3://bucket/prefix, or a directory, which the first put creates */
    const char *key_file; /* NULL: no encryption */
    /* Asked often during long calls; true ends them with STORE_STOPPED. It may be NULL. */
    bool (*is_stopping)(void);
    /* For a caller that reports an outage, and repeats the call itself. */
    bool fails_fast;
};

/* Whether the text is a URL rather than a path. Opening refuses those that it does not support. */
bool object_store_is_url(const char *location);

/* Reads the key and the credentials, and contacts nothing. The caller closes the result, also after
 * a failure. */
MUST_CHECK enum store_outcome object_store_open(const struct object_store_options *options,
                                                struct object_store **out);
/* Opens another handle with the same location, key and fails_fast. Any thread may call it while the
 * original is open. The caller closes the result, also after a failure. */
MUST_CHECK enum store_outcome object_store_clone(const struct object_store *original,
                                                 bool (*is_stopping)(void),
                                                 struct object_store **out);
void object_store_close(struct object_store *store);

/* Lets long work continue after an outage of any length. The handler, which may be NULL, applies to
 * every request to S3, and to object_store_put_bytes in a directory. Clones do not inherit it. */
void object_store_on_outage(struct object_store *store, outage_handler *handler, void *context);
bool object_store_handles_outages(const struct object_store *store);

/* The cause and the remedy of the last failure, as one line that names the object or the location.
 */
const char *object_store_error(const struct object_store *store);
/* Adopts the error of a clone that has worked for this handle. */
void object_store_set_error(struct object_store *store, const char *error);
bool object_store_is_stopping(const struct object_store *store);

/* It is no failure if the object exists with the same contents. */
MUST_CHECK enum store_outcome object_store_put(struct object_store *store, const char *name,
                                               uint64_t size, object_source *source, void *context);
MUST_CHECK enum store_outcome object_store_put_bytes(struct object_store *store, const char *name,
                                                     struct slice bytes);
/* Whether the last put was STORE_UNAVAILABLE because of a conflict at the end of a multipart
 * upload. S3 then demands all parts again, so the caller should repeat the put. */
bool object_store_needs_new_upload(const struct object_store *store);

MUST_CHECK enum store_outcome object_store_get(struct object_store *store, const char *name,
                                               object_sink *sink, void *context);
/* Appends the object, or nothing after a failure. One that exceeds bytes_max is STORE_DAMAGED. */
MUST_CHECK enum store_outcome object_store_get_bytes(struct object_store *store, const char *name,
                                                     uint64_t bytes_max, struct buf *out);

/* Reads a copy of the named object from any file, with the store's key. If name is NULL, the bytes
 * are decrypted WITHOUT authentication. Only STORE_REFUSED has an error, which lacks its subject.
 */
MUST_CHECK enum store_outcome object_store_get_file(struct object_store *store, const char *path,
                                                    const char *name, object_sink *sink,
                                                    void *context);

struct object_stream {
    uint64_t size; /* of what the source supplies */
    object_source *source;
    object_sink *sink;
    void *context;
};

/* Gives the sink what a put would store, for object_store_get_file. The store must have a key.
 * Returns false if a callback has failed. */
MUST_CHECK bool object_store_encrypt(const struct object_store *store, const char *name,
                                     const struct object_stream *stream);

MUST_CHECK enum store_outcome object_store_list(struct object_store *store,
                                                const struct object_listing *listing);

/* It is no failure if objects are missing. They may go in any order. */
MUST_CHECK enum store_outcome object_store_delete(struct object_store *store,
                                                  const char *const *names, uint32_t count);

/* Removes what puts below the folder have left unfinished, if they began that long ago. */
MUST_CHECK enum store_outcome object_store_abort_uploads(struct object_store *store,
                                                         const char *folder, uint64_t age_seconds);

#endif
