/* ctl_moment.h -- a moment of the past as people type it: an index of the log, or a time. */
#ifndef QUORUM_CLI_CTL_MOMENT_H
#define QUORUM_CLI_CTL_MOMENT_H

#include <stdbool.h>
#include <stdint.h>

struct ctl_moment {
    bool is_time;
    uint64_t index;
    int64_t unix_ms;
};

/* Reads "2026-12-21T17:00:00Z", "2026-12-21 17:00:00" (this machine's time; with "+01:00" or "Z" at
 * its end another), the same without seconds or with milliseconds, "@1797872400" or
 * "@1797872400.25" (Unix seconds), or an index. A number beyond the log's last index that can be
 * Unix seconds of this century is taken for that. False: it is none of these. */
bool ctl_moment_parse(const char *text, uint64_t last_index, struct ctl_moment *out);

#endif
