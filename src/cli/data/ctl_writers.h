/* ctl_writers.h -- who wrote a key (quorumctl log --key).
 *
 *     1042 2026-12-21 17:00:03.120Z from a, user alice: db0 "SET" "cart:7" "3 apples"
 *     1057 2026-12-21 17:00:09.004Z from b: db0 "FLUSHALL"
 */
#ifndef QUORUM_CLI_DATA_CTL_WRITERS_H
#define QUORUM_CLI_DATA_CTL_WRITERS_H

#include "base/buf.h"
#include "cli/ctl_options.h"
#include "raft/raft.h"

/* What commands are looked for, and what was read on the way. */
struct ctl_writers {
    struct slice key;
    size_t shown_max;  /* as in struct ctl_entry_reader */
    int64_t offset_ms; /* of the next entry (log_time.h) */
    struct raft_configuration configuration;
    uint64_t shown_index; /* of the last entry that had a line; 0: none */
};

/* Appends a line for each command of an entry that has the key among its arguments, or changes all
 * keys at once; those in transactions likewise. An entry that may stop one of these scripts gets a
 * remark, which begins with #. RESULT_CORRUPT, RESULT_VERSION: it cannot be read.
 */
MUST_CHECK enum result ctl_writers_read(struct ctl_writers *writers, const struct raft_entry *entry,
                                        struct buf *out);

/* Prints them from the log, and from what is left or kept of its past. */
enum ctl_exit ctl_writers_run(const struct ctl_options *options, size_t shown_max);

#endif
