/* lent_files.h -- the files of the saved state, as archivers read them (QUORUM BACKUP FILES).
 *
 * Each reader gets a bundle of its own (state_bundle.h): hard links named archive.N.part, which
 * keep the files while the store merges them. A thread verifies the rows of each new file once,
 * hashes the files, reads pieces, and removes the links. No failure stops the process. All
 * functions are for the loop thread.
 */
#ifndef QUORUM_STORAGE_TRANSFER_LENT_FILES_H
#define QUORUM_STORAGE_TRANSFER_LENT_FILES_H

#include "storage/state/state_store.h"

enum { LENT_BUNDLES_MAX = 4 };

struct lent_files;
struct lent_bundle;

/* Hashes are XXH3 with seed 0. */
struct lent_contents {
    uint64_t index;
    uint64_t term;
    uint64_t bytes;
    uint64_t hash;
    uint32_t files_count;
    uint64_t *file_bytes; /* the base first */
    uint64_t *file_hashes;
};

/* Removes the links that a crash has left. */
void lent_files_clean(const char *directory);

/* Starts the thread. RESULT_IO, logged. */
MUST_CHECK enum result lent_files_open(const char *directory, struct lent_files **out);

/* An eventfd. Call lent_files_collect when it is readable. */
int lent_files_descriptor(const struct lent_files *files);
void lent_files_collect(struct lent_files *files);

/* Ends all bundles. The state store must be closed. NULL is allowed. */
void lent_files_close(struct lent_files *files);

/* Begins a bundle of the store's newest snapshot. NULL: LENT_BUNDLES_MAX are in use. merges is
 * as for state_store_visit. */
struct lent_bundle *lent_bundle_begin(struct lent_files *files, struct state_store *store,
                                      bool merges);

/* These two return RESULT_BUSY until the thread is done; call them again after the next
 * lent_files_collect. Other failures are logged, and final. The contents are borrowed until
 * lent_bundle_end, and a piece until the next read. A piece ends where the bundle does. */
MUST_CHECK enum result lent_bundle_describe(const struct lent_bundle *bundle,
                                            const struct lent_contents **out);
MUST_CHECK enum result lent_bundle_read(struct lent_bundle *bundle, uint64_t offset, uint32_t bytes,
                                        struct slice *out);

/* At any time. NULL is allowed. */
void lent_bundle_end(struct lent_bundle *bundle);

#endif
