/* object_store.c -- see object_store.h. Checks names, encrypts, and chooses the backend. */
#include "cli/store/object_store.h"

#include <errno.h>
#include <inttypes.h>
#include <openssl/crypto.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "cli/store/store_bucket.h"
#include "cli/store/store_cipher.h"
#include "cli/store/store_directory.h"
#include "cli/store/store_text.h"

struct object_store {
    struct store_status status;
    struct store_backend *backend;
    char *location;
    bool has_key;
    struct store_key key;
};

static enum store_outcome refuse_name(struct object_store *store, const char *name)
{
    return store_fail(&store->status, STORE_REFUSED,
                      "\"%s\" is no valid name in %s; use letters, digits and \"-_.\", with \"/\" "
                      "between the parts",
                      name, store->backend->location);
}

/* Records the error for the outcomes that backends leave without one. */
static enum store_outcome explain(struct object_store *store, const char *name,
                                  enum store_outcome outcome)
{
    const char *location = store->backend->location;
    if (outcome == STORE_MISSING) {
        return store_fail(&store->status, outcome,
                          "%s%s does not exist; check the location, and whether something else "
                          "deletes objects there",
                          location, name);
    }
    if (outcome == STORE_STOPPED) {
        return store_fail(&store->status, outcome, "the work on %s%s was stopped", location, name);
    }
    return outcome;
}

/* "s3:/bucket" is a mistyped URL, and must not become a local directory. */
bool object_store_is_url(const char *location)
{
    size_t scheme = strspn(location, STORE_ALPHANUMERIC "+-.");
    return (scheme > 0 && strncmp(location + scheme, "://", 3) == 0) ||
           strncasecmp(location, "s3:/", 4) == 0;
}

enum store_outcome object_store_open(const struct object_store_options *options,
                                     struct object_store **out)
{
    struct object_store *store = mem_alloc_zeroed(1, sizeof(*store));
    *out = store;
    store->status.is_stopping = options->is_stopping;
    store->status.fails_fast = options->fails_fast;
    store->location = mem_copy_string(options->location);
    store->has_key = options->key_file != NULL;
    if (store->has_key &&
        store_key_read(&store->status, options->key_file, &store->key) != STORE_OK) {
        return STORE_REFUSED;
    }
    if (options->location[0] == '\0') {
        return store_fail(&store->status, STORE_REFUSED,
                          "the location is empty; give a directory or s3://BUCKET/PREFIX");
    }
    if (object_store_is_url(options->location)) {
        return store_bucket_open(&store->status, options->location, &store->backend);
    }
    store->backend = store_directory_open(&store->status, options->location);
    return STORE_OK;
}

/* The key is copied, because its file may be a pipe. */
enum store_outcome object_store_clone(const struct object_store *original,
                                      bool (*is_stopping)(void), struct object_store **out)
{
    const struct object_store_options options = {.location = original->location,
                                                 .is_stopping = is_stopping,
                                                 .fails_fast = original->status.fails_fast};
    const enum store_outcome outcome = object_store_open(&options, out);
    (*out)->has_key = original->has_key;
    (*out)->key = original->key;
    return outcome;
}

void object_store_close(struct object_store *store)
{
    if (store == NULL) {
        return;
    }
    if (store->backend != NULL) {
        store->backend->close(store->backend);
    }
    OPENSSL_cleanse(&store->key, sizeof(store->key));
    mem_free(store->location);
    mem_free(store);
}

void object_store_on_outage(struct object_store *store, outage_handler *handler, void *context)
{
    store->status.on_outage = handler;
    store->status.outage_context = context;
}

bool object_store_handles_outages(const struct object_store *store)
{
    return store->status.on_outage != NULL;
}

const char *object_store_error(const struct object_store *store)
{
    return store->status.error;
}

void object_store_set_error(struct object_store *store, const char *error)
{
    (void)store_fail(&store->status, STORE_OK, "%s", error);
}

bool object_store_is_stopping(const struct object_store *store)
{
    return store_is_stopping(&store->status);
}

/* ---- Get ---- */

static const char *const DAMAGE_TEXTS[] = {
    [STORE_NEEDS_KEY] = "is encrypted; give its key with --encryption-key FILE",
    [STORE_NOT_ENCRYPTED] = "is not encrypted; omit --encryption-key, or use another location for "
                            "an encrypted archive",
    [STORE_WRONG_KEY] = "was encrypted with another key; give that key with --encryption-key FILE",
    [STORE_NEWER_FORMAT] = "is encrypted in a newer format; use a newer quorumctl",
    [STORE_ALTERED] = "is damaged: it was truncated, altered or renamed; replace it with an intact "
                      "copy, or use another backup",
};

enum store_outcome object_store_get(struct object_store *store, const char *name, object_sink *sink,
                                    void *context)
{
    if (!store_is_valid_name(name, false)) {
        return refuse_name(store, name);
    }
    struct store_cipher *cipher =
        store_cipher_decrypt(store->has_key ? &store->key : NULL, name, sink, context);
    enum store_outcome outcome =
        store->backend->get(store->backend, name, store_cipher_feed, cipher);
    if (outcome == STORE_OK && !store_cipher_finish(cipher)) {
        outcome = STORE_STOPPED;
    }
    enum store_damage damage = store_cipher_end(cipher);
    if (damage != STORE_INTACT) {
        return store_fail(&store->status, STORE_DAMAGED, "%s%s %s", store->backend->location, name,
                          DAMAGE_TEXTS[damage]);
    }
    return explain(store, name, outcome);
}

enum store_outcome object_store_get_file(struct object_store *store, const char *path,
                                         const char *name, object_sink *sink, void *context)
{
    FILE *file = fopen(path, "rbe");
    if (file == NULL) {
        return store_fail(&store->status, STORE_REFUSED, "cannot be read: %s", strerror(errno));
    }
    struct store_cipher *cipher =
        store_cipher_decrypt(store->has_key ? &store->key : NULL, name, sink, context);
    uint8_t piece[STORE_CHUNK_BYTES];
    bool is_taken = true;
    int error = 0;
    while (is_taken && !feof(file)) {
        const size_t size = fread(piece, 1, sizeof(piece), file);
        error = ferror(file) ? errno : 0;
        is_taken = error == 0 && store_cipher_feed(cipher, slice_of(piece, size));
    }
    (void)fclose(file);
    is_taken = is_taken && store_cipher_finish(cipher);
    const enum store_damage damage = store_cipher_end(cipher);
    if (error != 0) {
        return store_fail(&store->status, STORE_REFUSED, "cannot be read: %s", strerror(error));
    }
    if (damage != STORE_INTACT && damage != STORE_ALTERED) {
        return store_fail(&store->status, STORE_REFUSED, "%s", DAMAGE_TEXTS[damage]);
    }
    return is_taken ? STORE_OK : damage == STORE_ALTERED ? STORE_DAMAGED : STORE_STOPPED;
}

struct collector {
    struct buf *out;
    uint64_t bytes_left;
    bool is_too_large;
};

static bool collect(void *context, struct slice bytes)
{
    struct collector *collector = context;
    collector->is_too_large = bytes.size > collector->bytes_left;
    if (!collector->is_too_large) {
        collector->bytes_left -= bytes.size;
        buf_append_slice(collector->out, bytes);
    }
    return !collector->is_too_large;
}

enum store_outcome object_store_get_bytes(struct object_store *store, const char *name,
                                          uint64_t bytes_max, struct buf *out)
{
    struct collector collector = {out, bytes_max, false};
    size_t size = buf_size(out);
    enum store_outcome outcome = object_store_get(store, name, collect, &collector);
    if (outcome != STORE_OK) {
        buf_truncate(out, size);
    }
    if (collector.is_too_large) {
        return store_fail(&store->status, STORE_DAMAGED,
                          "%s%s has more than the expected %" PRIu64
                          " bytes; replace it with an intact copy, or use another backup",
                          store->backend->location, name, bytes_max);
    }
    return outcome;
}

/* ---- Put ---- */

/* A source cannot be read twice, so a put compares an existing object by size and hash. */
struct digest {
    struct hash_stream *hash;
    uint64_t size;
};

struct hashed_source {
    struct store_upload upload;
    struct digest digest;
    bool refuses_magic;
    bool has_magic;
};

static bool add_to_digest(void *context, struct slice bytes)
{
    struct digest *digest = context;
    hash_stream_add(digest->hash, bytes);
    digest->size += bytes.size;
    return true;
}

static bool read_hashed(void *context, uint8_t *out, size_t size)
{
    struct hashed_source *source = context;
    if (!source->upload.source(source->upload.context, out, size)) {
        return false;
    }
    source->has_magic = source->refuses_magic && source->digest.size == 0 &&
                        store_cipher_has_magic(slice_of(out, size));
    return !source->has_magic && add_to_digest(&source->digest, slice_of(out, size));
}

static enum store_outcome send_upload(struct object_store *store, struct hashed_source *source)
{
    struct store_upload plain = {source->upload.name, source->upload.size, read_hashed, source};
    struct store_upload stored = plain;
    struct store_cipher *cipher =
        store->has_key ? store_cipher_encrypt(&store->key, &plain, &stored) : NULL;
    enum store_outcome outcome = store->backend->put(store->backend, &stored);
    if (cipher != NULL) {
        (void)store_cipher_end(cipher);
    }
    while (outcome == STORE_DIFFERENT && source->digest.size < plain.size) {
        uint8_t piece[STORE_CHUNK_BYTES];
        size_t size = min_u64(plain.size - source->digest.size, sizeof(piece));
        if (store_is_stopping(&store->status) || !read_hashed(source, piece, size)) {
            outcome = STORE_STOPPED;
        }
    }
    return outcome;
}

static enum store_outcome compare_existing(struct object_store *store, const char *name,
                                           uint64_t size, uint64_t hash)
{
    struct digest existing = {hash_stream_create(0), 0};
    enum store_outcome outcome = object_store_get(store, name, add_to_digest, &existing);
    bool is_same = hash_stream_finish(existing.hash) == hash && existing.size == size;
    if (outcome == STORE_MISSING) {
        return store_fail(&store->status, STORE_UNAVAILABLE,
                          "%s%s was deleted during its upload; try again", store->backend->location,
                          name);
    }
    if (outcome == STORE_OK && !is_same) {
        return store_fail(&store->status, STORE_DIFFERENT,
                          "%s%s exists with other contents; check whether it is damaged, or "
                          "whether something else writes to this location",
                          store->backend->location, name);
    }
    return outcome;
}

enum store_outcome object_store_put(struct object_store *store, const char *name, uint64_t size,
                                    object_source *source, void *context)
{
    store->status.needs_new_upload = false;
    if (!store_is_valid_name(name, false)) {
        return refuse_name(store, name);
    }
    struct hashed_source hashed = {
        .upload = {name, size, source, context},
        .digest = {hash_stream_create(0), 0},
        .refuses_magic = !store->has_key,
    };
    enum store_outcome outcome = send_upload(store, &hashed);
    uint64_t hash = hash_stream_finish(hashed.digest.hash);
    if (hashed.has_magic) {
        return store_fail(&store->status, STORE_REFUSED,
                          "%s%s would begin like an encrypted object; store it with a key",
                          store->backend->location, name);
    }
    return outcome == STORE_DIFFERENT ? compare_existing(store, name, size, hash)
                                      : explain(store, name, outcome);
}

bool object_store_encrypt(const struct object_store *store, const char *name,
                          const struct object_stream *stream)
{
    ASSERT(store->has_key);
    const struct store_upload plain = {name, stream->size, stream->source, stream->context};
    struct store_upload stored;
    struct store_cipher *cipher = store_cipher_encrypt(&store->key, &plain, &stored);
    bool is_written = true;
    for (uint64_t done = 0; is_written && done < stored.size; done += STORE_CHUNK_BYTES) {
        uint8_t piece[STORE_CHUNK_BYTES];
        const size_t size = min_u64(stored.size - done, sizeof(piece));
        is_written = stored.source(stored.context, piece, size) &&
                     stream->sink(stream->context, slice_of(piece, size));
    }
    (void)store_cipher_end(cipher);
    return is_written;
}

bool object_store_needs_new_upload(const struct object_store *store)
{
    return store->status.needs_new_upload;
}

static bool read_slice(void *context, uint8_t *out, size_t size)
{
    struct slice *rest = context;
    memcpy(out, rest->bytes, size);
    *rest = slice_of(rest->bytes + size, rest->size - size);
    return true;
}

enum store_outcome object_store_put_bytes(struct object_store *store, const char *name,
                                          struct slice bytes)
{
    struct store_outage outage = {.is_upload = true};
    enum store_outcome outcome;
    do {
        struct slice rest = bytes;
        outcome = object_store_put(store, name, bytes.size, read_slice, &rest);
    } while (outcome == STORE_UNAVAILABLE && store_outlasts(&store->status, &outage));
    return outcome;
}

/* ---- List and delete ---- */

struct filter {
    const struct object_store *store;
    const struct object_listing *listing;
};

static bool visit_valid(void *context, const char *child, uint64_t size)
{
    const struct filter *filter = context;
    if (store_is_stopping(&filter->store->status)) {
        return false;
    }
    if (filter->store->has_key && size != STORE_SIZE_UNKNOWN) {
        size = store_cipher_plain_size(size);
    }
    return !store_is_valid_name(child, slice_ends_with(slice_of_string(child), "/")) ||
           filter->listing->visit(filter->listing->context, child, size);
}

enum store_outcome object_store_list(struct object_store *store,
                                     const struct object_listing *listing)
{
    if (!store_is_valid_name(listing->folder, true)) {
        return refuse_name(store, listing->folder);
    }
    struct filter filter = {store, listing};
    struct object_listing filtered = {listing->folder, listing->after == NULL ? "" : listing->after,
                                      visit_valid, &filter};
    return explain(store, listing->folder, store->backend->list(store->backend, &filtered));
}

enum store_outcome object_store_delete(struct object_store *store, const char *const *names,
                                       uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (!store_is_valid_name(names[i], false)) {
            return refuse_name(store, names[i]);
        }
    }
    return explain(store, "", store->backend->remove(store->backend, names, count));
}

enum store_outcome object_store_abort_uploads(struct object_store *store, const char *folder,
                                              uint64_t age_seconds)
{
    if (!store_is_valid_name(folder, true)) {
        return refuse_name(store, folder);
    }
    return explain(store, folder,
                   store->backend->abort_uploads(store->backend, folder, age_seconds));
}
