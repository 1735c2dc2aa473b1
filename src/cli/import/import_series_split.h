/* import_series_split.h -- the commands that build a large time series in parts. */
#ifndef QUORUM_CLI_IMPORT_IMPORT_SERIES_SPLIT_H
#define QUORUM_CLI_IMPORT_IMPORT_SERIES_SPLIT_H

#include "cli/import/import_splitter.h"
#include "command/series/series.h"

/* False: the value, which may be NULL, is no time series. */
bool import_series_open(const struct container *value, struct series *out);

/* Whether a value is a series that import_series_split can build. It must have no links, because no
 * command restores an open bucket, and only values that TS.MADD accepts. */
bool import_series_can_split(const struct container *value);

/* As import_split. The node never holds the whole series, which may therefore exceed its memory. */
bool import_series_split(const struct import_splitter *splitter, const struct container *value);

#endif
