/* import_json_guard.h -- JSON commands for a cluster below feature level 6, which cannot replay
 * quirks. Some paths are safe by their form. For others, a script examines the document. */
#ifndef QUORUM_CLI_IMPORT_IMPORT_JSON_GUARD_H
#define QUORUM_CLI_IMPORT_IMPORT_JSON_GUARD_H

#include "cli/import/import_target.h"
#include "command/json/json_path.h"

#define IMPORT_JSON_UPGRADE                                                                        \
    "the source may have run this JSON command differently, and the cluster cannot replay it: "    \
    "upgrade all nodes to 0.5.0"

/* Whether QUIRK_OLD_FILTERS can change the matches of a command that a source has recorded. */
bool import_json_filters_differ(const struct json_path *path, bool ignores_repeats);

/* Whether an index can lie before the start of its array, or make a deletion match twice. */
bool import_json_indexes_differ(const struct json_path *path, bool is_deletion);

struct import_json_guard {
    struct slice key;
    struct slice path;
    uint32_t quirks; /* of QUIRK_NO_MISSING_NAMES, QUIRK_SKIPS_PREFIXED and QUIRK_TAKES_ROOT */
    bool takes_root; /* for certain */
    bool adds_last;  /* the last name of the path may be missing */
};

/* Adds the scripts for an array of guards. True: one of them runs the command too. */
bool import_json_guard_add(struct import_target *target, uint64_t database, struct slice guards);

#endif
