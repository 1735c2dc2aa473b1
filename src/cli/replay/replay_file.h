/* replay_file.h -- the state files that a replay begins with and ends in (private to cli/replay).
 *
 * Failures are logged, and the caller removes the file that it has asked for.
 */
#ifndef QUORUM_CLI_REPLAY_REPLAY_FILE_H
#define QUORUM_CLI_REPLAY_REPLAY_FILE_H

#include "cli/replay/shard_replay.h"
#include "replica/replay/replay.h"
#include "storage/state/state_merge.h"

/* Opens the snapshot's rows. The caller closes *out, also after a failure. */
MUST_CHECK enum result replay_file_open(const struct shard_replay *source,
                                        struct state_merge **out);

/* One replay's snapshot, and the changes that it has saved since. */
struct replay_file;

/* path is where the result goes. Both are borrowed. */
struct replay_file *replay_file_create(const struct shard_replay *source, const char *path);
/* Removes the temporary files. */
void replay_file_destroy(struct replay_file *file);

struct replay_store replay_file_store(struct replay_file *file);

/* Loads the snapshot, and forgets any changes. The caller destroys *out, also after a failure. */
MUST_CHECK enum result replay_file_load(struct replay_file *file, struct replica_restore **out);

/* Writes the state of a replay that began with that snapshot. It destroys the replay. */
MUST_CHECK enum result replay_file_save(struct replay_file *file, struct replay *replay);

/* Lets a function change the meta of a file that nobody reads yet. */
MUST_CHECK enum result replay_file_change_meta(const char *path,
                                               void (*change)(struct state_meta *, const void *),
                                               const void *context);

static inline void replay_file_note_progress(const struct shard_replay *source, uint64_t bytes)
{
    if (source->on_progress != NULL) {
        source->on_progress(source->context, bytes);
    }
}

#endif
