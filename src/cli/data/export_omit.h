/* export_omit.h -- the data that Redis loads only with a module, and export's option --omit. */
#ifndef QUORUM_CLI_DATA_EXPORT_OMIT_H
#define QUORUM_CLI_DATA_EXPORT_OMIT_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "base/buf.h"
#include "base/result.h"
#include "kv/value.h"

struct export_omit {
    uint32_t types; /* a bit for each enum value_type */
    bool has_indexes;
};

/* What the backup has, whether it was written or omitted. */
struct export_found {
    uint64_t keys_counts[VALUE_TYPE_COUNT];
    uint64_t indexes_count;
};

/* Reads a list such as "indexes,json". False: it has an unknown or empty name. */
MUST_CHECK bool export_omit_parse(const char *list, struct export_omit *out);

/* Appends the names that such a list may have, with commas between them. */
void export_omit_list_names(struct buf *out);

/* Prints what was left out, and what remains that needs a module, with the --omit for it. */
void export_omit_report(const struct export_omit *omit, const struct export_found *found, FILE *to);

#endif
