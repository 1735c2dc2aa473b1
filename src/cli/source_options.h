/* source_options.h -- the options that select saved data (cli/data/source.h), and their help. */
#ifndef QUORUM_CLI_SOURCE_OPTIONS_H
#define QUORUM_CLI_SOURCE_OPTIONS_H

#include "cli/ctl_options.h"

#define SOURCE_OPTIONS                                                                             \
    (CTL_BIT(CTL_OPTION_UNTIL) | CTL_BIT(CTL_OPTION_LOG) | CTL_BIT(CTL_OPTION_CLUSTER) |           \
     CTL_BIT(CTL_OPTION_ENCRYPTION_KEY))
#define SOURCE_USAGE "[--until POINT [--log DATA]] [--cluster ID] [--encryption-key FILE]"
#define SOURCE_HELP                                                                                \
    "SOURCE is a backup file, '-' for a backup on standard input, the directory of a\n"            \
    "series, or an archive (a directory or s3://BUCKET/PREFIX). It is not modified.\n"             \
    "Without --until, its newest data is used. See docs/recovery.md.\n\n"                          \
    "  --until POINT  use the newest data that is not after POINT. A time is written\n"            \
    "                 2026-12-21T17:00:00Z, '2026-12-21 17:00:00' (local time) or\n"               \
    "                 @SECONDS (Unix time). It is refused if a clock step has made\n"              \
    "                 it ambiguous. An archive or --log also takes the last log\n"                 \
    "                 entry to include, as quorumctl log prints it: INDEX, or\n"                   \
    "                 SHARD:INDEX in an archive\n"                                                 \
    "  --log DATA     replay the log in DATA up to --until, on the backup or on the\n"             \
    "                 newest one of the series that is old enough. DATA is the data\n"             \
    "                 directory of a stopped, unsharded node, or a copy of it. The\n"              \
    "                 server option keep-log sets how far back its log reaches\n"                  \
    "  --cluster ID   choose among the clusters of a series or an archive. The first\n"            \
    "                 digits of the ID are enough\n"                                               \
    "  --encryption-key FILE  the key of an encrypted backup, series or archive\n"

#endif
