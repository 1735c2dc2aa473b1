/* archiver_link.h -- an archiver's connection to one node, and the steps of QUORUM BACKUP on it. */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVER_LINK_H
#define QUORUM_CLI_ARCHIVE_ARCHIVER_LINK_H

#include "base/slice.h"
#include "cli/ctl_shards.h"
#include "wire/shard/shard_state.h"

enum { LINK_ANSWER_MS = 3000 };

/* Zeroed memory is a closed link. A function that fails leaves the cause in error. It closes the
 * link, unless the node has answered with an error. */
struct archiver_link {
    redisContext *context;
    struct ctl_target target;
    /* As the node described itself when the link was opened. */
    enum ctl_standing standing;
    uint32_t shard;
    struct shard_id group;
    bool leads;
    uint64_t applied;
    uint64_t level;
    char error[CTL_ERROR_BYTES];
};

/* view may be NULL. Otherwise it gets the node's list of shards if the function succeeds. */
MUST_CHECK bool link_open(struct archiver_link *link, const struct ctl_target *target,
                          struct ctl_shards *view);
void link_close(struct archiver_link *link);
/* Closes the link with this error, and returns false. */
bool link_fail(struct archiver_link *link, const char *error);
bool link_error_is(const struct archiver_link *link, const char *code);
/* Whether the node has refused a step for a reason that waiting does not remove. */
bool link_is_refused(const struct archiver_link *link);
/* Writes the node's address, the error and its remedy. */
void link_explain(const struct archiver_link *link, char *out, size_t size);

/* Sends QUORUM BACKUP, a step, and numbers. */
MUST_CHECK bool link_send(struct archiver_link *link, const char *step, const uint64_t *numbers,
                          int count);
/* Whether the reply has begun to arrive within this time. The link stays open. */
MUST_CHECK bool link_await(const struct archiver_link *link, int timeout_ms);
/* The caller frees the reply with freeReplyObject. */
redisReply *link_receive(struct archiver_link *link, int timeout_ms);
redisReply *link_call(struct archiver_link *link, const char *step, const uint64_t *numbers,
                      int count);

/* Whether a reply names the group that the node had when the link was opened. */
bool link_is_same_group(const struct archiver_link *link, const redisReply *reply);

/* A reply to QUORUM BACKUP LOG (wire/entry_run.h). */
struct log_piece {
    redisReply *reply; /* NULL: none */
    uint64_t applied;
    uint64_t commit;
    uint64_t more;
    struct slice entries;
};

/* Replaces the piece with the next reply, whose hash it checks. */
MUST_CHECK bool link_receive_log(struct archiver_link *link, int timeout_ms,
                                 struct log_piece *piece);
void log_piece_release(struct log_piece *piece);

#endif
