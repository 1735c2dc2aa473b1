/* store_backend.h -- what object_store.c needs from a directory or a bucket (private to the store).
 *
 * A backend gets valid names, and knows nothing of encryption.
 */
#ifndef QUORUM_CLI_STORE_STORE_BACKEND_H
#define QUORUM_CLI_STORE_STORE_BACKEND_H

#include "archive/store_types.h"
#include "base/result.h"

enum { STORE_ERROR_BYTES = 2048 };

/* What all parts of one handle share. */
struct store_status {
    char error[STORE_ERROR_BYTES];
    bool (*is_stopping)(void); /* may be NULL */
    bool fails_fast;           /* see object_store_options */
    bool needs_new_upload;     /* see object_store_needs_new_upload */
    outage_handler *on_outage; /* may be NULL */
    void *outage_context;
};

/* Records the error as one printable line, and returns the outcome. The arguments may point to the
 * previous error. */
enum store_outcome store_fail(struct store_status *status, enum store_outcome outcome,
                              const char *format, ...) PRINTF_LIKE(3, 4);

static inline bool store_is_stopping(const struct store_status *status)
{
    return status->is_stopping != NULL && status->is_stopping();
}

/* Asks on_outage whether to repeat a request after STORE_UNAVAILABLE, and counts the outage. */
bool store_outlasts(const struct store_status *status, struct store_outage *outage);

/* Whether the text is a valid name. A folder may be empty, and otherwise ends in "/". */
bool store_is_valid_name(const char *name, bool is_folder);

struct store_upload {
    const char *name;
    uint64_t size;
    object_source *source;
    void *context;
};

/* The calls are those of object_store.h. A backend need not record an error for STORE_MISSING,
 * STORE_DIFFERENT and STORE_STOPPED. */
struct store_backend {
    /* The location for messages, with "/" at its end. */
    const char *location;
    /* STORE_DIFFERENT: the object exists, with any contents. The source may then be partly read. */
    enum store_outcome (*put)(struct store_backend *backend, const struct store_upload *upload);
    enum store_outcome (*get)(struct store_backend *backend, const char *name, object_sink *sink,
                              void *context);
    /* listing->after is not NULL. The children may have invalid names, and have stored sizes. */
    enum store_outcome (*list)(struct store_backend *backend, const struct object_listing *listing);
    enum store_outcome (*remove)(struct store_backend *backend, const char *const *names,
                                 uint32_t count);
    enum store_outcome (*abort_uploads)(struct store_backend *backend, const char *folder,
                                        uint64_t age_seconds);
    void (*close)(struct store_backend *backend);
};

struct store_child {
    char *name;
    uint64_t size;
};

/* The children of a folder, or some of them. Zeroed memory is an empty list. */
struct store_children {
    struct store_child *items;
    uint32_t count;
    uint32_t capacity;
};

/* Adds a copy of the name. */
void store_children_add(struct store_children *children, const char *name, uint64_t size);
void store_children_sort(struct store_children *children);
/* Keeps the first count names. With 0, it frees all memory. */
void store_children_truncate(struct store_children *children, uint32_t count);

#endif
