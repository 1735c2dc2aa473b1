/* source.h -- the one way to open saved data: a backup file, a pipe, a series or an archive.
 *
 * Whatever the location is, and whatever --until, --cluster and --log select there, the result is
 * one ordinary backup. All functions report failures and warnings on standard error.
 */
#ifndef QUORUM_CLI_DATA_SOURCE_H
#define QUORUM_CLI_DATA_SOURCE_H

#include <limits.h>
#include <stdio.h>

#include "cli/archive/archive.h"
#include "cli/data/ctl_input.h"
#include "cli/data/ctl_parts.h"
#include "cli/source_options.h"

enum source_kind {
    SOURCE_FILE, /* or a pipe, or something that does not exist */
    SOURCE_ARCHIVE,
    SOURCE_NODE,   /* a data directory. It may hold a series too, and is opened as one */
    SOURCE_SERIES, /* any other directory */
};

/* The strings are borrowed, and NULL if the option was not given. */
struct source_request {
    const char *command; /* for messages */
    enum source_kind kind;
    struct archive_source place; /* the location, --encryption-key and --cluster, of any kind */
    const char *until;
    const char *log;
    FILE *notes; /* gets a line on what was chosen; NULL: nothing is printed */
    /* A series of several clusters is refused without --cluster, because after an accidental wipe
     * its newest backup is of the empty cluster. With this, that backup is used with a warning. */
    bool may_guess_cluster;
    bool has_scratch; /* the caller has created the directory of cli/ctl_scratch.h */
    /* With a count above 1, only this shard of a new cluster is wanted. The backup from an archive
     * may then lack the other keys. */
    struct reshard_place new_shard;
};

/* Finds out what the location is, and refuses the options that do not apply to it. */
enum ctl_exit source_request_read(struct source_request *out, const char *command,
                                  const char *location, const struct ctl_options *options);

struct source {
    char path[PATH_MAX];     /* of the backup */
    char name[PATH_MAX];     /* of the file, pipe or archive that the data came from */
    bool is_replayed;        /* path is a whole, temporary file, which the caller may move */
    uint64_t base_index;     /* with --log: of the backup on which the log was replayed */
    struct ctl_parts *parts; /* set by source_open */
    /* For an archive: the values of --until and --cluster that select the same data again. */
    struct archive_text until;
    struct archive_text cluster;
    struct reshard_point point; /* for new_shard */
    /* A signal handler may remove input.copy. Other temporary files are removed on a signal. */
    struct ctl_input input;
    bool owns_scratch;
};

/* Chooses the backup, and makes it a file, which may be a delta and is not verified yet. A pipe is
 * copied to $TMPDIR. Other temporary files go into the directory of cli/ctl_scratch.h, which is
 * created there if it is needed. The caller closes the source, also after a failure. */
enum ctl_exit source_find(struct source *source, const struct source_request *request);

/* As source_find, and opens the backup as parts, with a delta made whole. The temporary files then
 * need no names, and are removed at once. */
enum ctl_exit source_open(struct source *source, const struct source_request *request);

/* A zeroed source is allowed. */
void source_close(struct source *source);

#endif
