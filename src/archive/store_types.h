/* store_types.h -- the outcomes and callbacks of object_store.h, which its backends share. */
#ifndef QUORUM_ARCHIVE_STORE_TYPES_H
#define QUORUM_ARCHIVE_STORE_TYPES_H

#include "base/slice.h"

/* The first bytes of an encrypted object. */
#define STORE_ENCRYPTED_MAGIC "Quorum encrypted"

enum store_outcome {
    STORE_OK,
    STORE_MISSING,     /* there is no such object */
    STORE_DIFFERENT,   /* an object with this name exists, and has other contents */
    STORE_DAMAGED,     /* the object is truncated or altered, or needs a key, another key or none */
    STORE_UNAVAILABLE, /* an outage, an overload or a full disk; a later call may succeed */
    STORE_REFUSED,     /* the location, the credentials, a permission or the bucket is wrong */
    STORE_STOPPED,     /* a callback has returned false */
};

/* Fills out with the next size bytes. It is called in order, and once for each byte. */
typedef bool object_source(void *context, uint8_t *out, size_t size);

/* Takes the next bytes. It is called in order and once for each byte, also if a download resumes.
 */
typedef bool object_sink(void *context, struct slice bytes);

/* A request whose retries have run out. */
struct store_outage {
    const char *error;
    bool is_upload;
    uint32_t count; /* how often that has happened to this request before */
};

/* Returns whether to repeat the request. It should pause first, and must not use the store. */
typedef bool outage_handler(void *context, const struct store_outage *outage);

/* The size of a folder, or of an object whose size the store does not tell. */
#define STORE_SIZE_UNKNOWN UINT64_MAX

struct object_listing {
    const char *folder; /* "", or a name with "/" at its end; a missing one is empty */
    const char *after;  /* only children that sort after this one; NULL: all */
    /* Gets each direct child in the order of strcmp; a folder has "/" at its end. It may use the
     * store. Invalid names are skipped. A folder may hold nothing but an unfinished put. size is
     * that of the contents, without what encryption adds. */
    bool (*visit)(void *context, const char *child, uint64_t size);
    void *context;
};

#endif
