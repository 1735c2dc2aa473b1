/* replace_source.h -- opens what --from names as the saved shards of a replacement. */
#ifndef QUORUM_CLI_REPLACE_REPLACE_SOURCE_H
#define QUORUM_CLI_REPLACE_REPLACE_SOURCE_H

#include "cli/ctl_moment.h"
#include "cli/data/source.h"
#include "replica/replace/replace.h"

/* The lost shard, and up to three states of the shards to which it was moving slots. */
enum { REPLAYED_SHARDS_MAX = 4 };

/* A shard's state, rebuilt from the archive. */
struct replayed_shard {
    char path[CTL_INPUT_PATH_BYTES];
    bool is_open;
    struct state_db db;
};

/* Begins zeroed. */
struct replace_source {
    struct source backup; /* its parts are NULL if the archived log is enough */
    /* replayed[i] holds the data of saved[i]. The later entries of saved come from the backup. */
    struct replayed_shard replayed[REPLAYED_SHARDS_MAX];
    struct saved_shard saved[REPLAYED_SHARDS_MAX + LIMIT_SHARDS];
    int64_t times_ms[REPLAYED_SHARDS_MAX + LIMIT_SHARDS]; /* of each, as Unix time */
    uint32_t count;
    enum replace_origin origin; /* the gravest among them */
    /* The caller sets these three. */
    struct source_request request;
    struct ctl_moment until;     /* in an archive. Neither a time nor an index: the newest data */
    struct shard_id until_group; /* of the index; zero: the lost one */
    int64_t earlier_ms; /* where the archive's data of earlier nodes ends; 0: it has none */
};

/* After replace_survey: sets the replacement's saved shards, which borrow from the source. It
 * reports failures on standard error. Close the source in any case. */
enum ctl_exit replace_source_open(struct replace_source *source, struct replace *replace);
void replace_source_close(struct replace_source *source);

#endif
