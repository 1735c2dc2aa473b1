/* import_split.h -- the commands that build a large JSON document, sketch or series in parts.
 *
 * A document is built by paths, a filter by LOADCHUNK, and most series by TS.MADD. No command loads
 * a part of other values, so their payload is gathered in a string, from which the caller restores
 * them.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_SPLIT_H
#define QUORUM_CLI_IMPORT_IMPORT_SPLIT_H

#include "cli/import/import_rdb.h"
#include "cli/import/import_splitter.h"

/* Whether the value of a module can be sent in parts, if no string may exceed bulk_max. */
bool import_split_is_possible(const struct import_rdb_item *item, uint64_t bulk_max);

/* Whether import_split builds a string with the payload, and not the value. */
bool import_split_gathers_payload(const struct import_rdb_item *item);

/* Each command after the first fails if the key has disappeared. False: send has stopped it. */
bool import_split(const struct import_splitter *splitter, const struct import_rdb_item *item);

#endif
