/* state_bundle.h -- the files of a state, one behind the other, as one snapshot (private to
 * storage).
 *
 * Who sends it gives each file a second name (PATH, PATH.1, PATH.2, ...: the base, then its
 * changes) and reads them as if they were one; so it writes nothing. A node that receives them
 * stores them under such names again, and a tool keeps them in one file. Nothing stands between
 * them, for an SQLite file begins by saying how long it is; and a bundle of one is a state file as
 * every version reads it.
 */
#ifndef QUORUM_STORAGE_STATE_STATE_BUNDLE_H
#define QUORUM_STORAGE_STATE_STATE_BUNDLE_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/state/state_merge.h"

/* ---- Sending ---- */

/* Gives the files their second names, for good. Logs why not, and leaves nothing behind then. */
MUST_CHECK enum result state_bundle_link(const struct state_files *files, const char *path);

/* Links a bundle and then reads it in steps, between which the store's thread writes snapshots. */
struct state_copy {
    const char *path;
    struct state_merge *unverified; /* the rows that are still to be read; or NULL */
    struct hash_stream *stream;     /* NULL: no copy is under way */
    uint64_t hashed_bytes;
    uint64_t bytes; /* of the bundle */
    uint64_t hash;  /* its XXH3, once the copy is done */
};

/* Both return RESULT_BUSY while another step is needed. Failures are logged, and leave no name
 * behind. The path is borrowed. verifies: also checks every row of the only file. */
MUST_CHECK enum result state_copy_begin(struct state_copy *copy, const struct state_files *files,
                                        const char *path, bool verifies);
MUST_CHECK enum result state_copy_step(struct state_copy *copy);

/* Reads all files of a bundle at once for its size and its XXH3. Failures are logged. */
MUST_CHECK enum result state_bundle_hash(const char *path, uint64_t *bytes, uint64_t *hash);

/* The second name of the file at that position: first itself, or out. */
const char *state_bundle_path(const char *first, uint32_t number, char out[PATH_MAX]);

/* Of all of its files; 0: there is none. */
uint64_t state_bundle_bytes(const char *path);

/* Takes the second names away from all files but the first. */
void state_bundle_unlink_changes(const char *path);

/* Frees the names at from without freeing large files, so it is quick: the files get the names at
 * to, for state_bundle_remove. */
void state_bundle_move(const char *from, const char *to);

/* Removes all of its files, each as state_file_remove does. */
void state_bundle_remove(const char *path);

/* A bundle that is being read. Only its first few files stay open. A read from a later one fails
 * once that file has lost its name. */
struct state_bundle;

/* NULL: errno says why. */
struct state_bundle *state_bundle_open(const char *path);

/* False: errno says why. */
MUST_CHECK bool state_bundle_read(const struct state_bundle *bundle, uint64_t offset, uint8_t *out,
                                  uint64_t size);

/* NULL is allowed. Takes long where a large file has no name any more. */
void state_bundle_close(struct state_bundle *bundle);

/* ---- Receiving ---- */

enum { STATE_BUNDLE_HEAD_BYTES = 32 };

/* The length of the state file that begins with these bytes; 0: they begin no such file. */
uint64_t state_bundle_file_bytes(const uint8_t head[STATE_BUNDLE_HEAD_BYTES]);

/* report, unless it is NULL, is called often with the byte count written since its last call. */
struct state_progress {
    void (*report)(void *context, uint64_t bytes);
    void *context;
};

/* Merges a bundle into a state file at whole_path, every row verified on the way; logs why
 * not, and leaves nothing behind then. If it holds no more than one, there is nothing to merge. */
MUST_CHECK enum result state_bundle_merge(const char *path, const char *whole_path,
                                          bool *is_merged);

/* Makes an ordinary backup of the file of base/unmerged_backup.h. Failures are logged, and the
 * caller then removes whole_path. */
MUST_CHECK enum result state_bundle_merge_backup(const char *name, const char *whole_path);

struct state_spans {
    struct state_span *items; /* the caller frees them */
    uint32_t count;
    uint32_t capacity;
};

/* Appends the state files that lie in a received bundle, whose path is borrowed. If it begins with
 * something else, reading that span reports it. */
MUST_CHECK enum result state_bundle_find_spans(const char *path, struct state_spans *spans);

/* The state files of a bundle that is stored under one name or several. */
struct state_chain {
    struct state_spans spans;
    char **paths;
    uint32_t paths_count;
};

/* Failures are logged. The caller calls state_chain_deinit in any case. */
MUST_CHECK enum result state_chain_find(struct state_chain *chain, const char *path);
void state_chain_deinit(struct state_chain *chain);

/* Makes a bundle the directory's state. A failure leaves the old state or the whole new one. */
MUST_CHECK enum result state_bundle_install(const struct state_store_options *options,
                                            const char *path);

/* For tools: reads received bundles, each built on the one before, as one state without writing it.
 * The paths are borrowed until state_merge_close. Failures are logged. */
MUST_CHECK enum result state_bundle_open_rows(const char *const *paths, uint32_t count,
                                              struct state_merge **out);

/* Writes all rows of a merge into one state file. Failures are logged, and the caller then removes
 * the file. */
MUST_CHECK enum result state_bundle_write_rows(struct state_merge *merge, const char *path,
                                               uint64_t bytes_expected,
                                               struct state_progress progress);

#endif
