/* import_series.h -- what an import has to know about time series, beyond their values.
 *
 * A compaction rule makes a write reach a key that it does not name. Once the two series of a rule
 * are in different shards, such writes therefore go across shards (import_route.h).
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_SERIES_H
#define QUORUM_CLI_IMPORT_IMPORT_SERIES_H

#include "cli/import/import_control.h"
#include "cli/import/import_rdb.h"
#include "cli/import/import_target.h"
#include "wire/resp_parser.h"

/* Why an import stops if report->has_rule_across_shards is set, and target->can_cross is not. */
extern const char import_rule_across_shards[];

/* Each records in the report what it learns from any key of a file, or from any command. */
void import_series_note_key(struct import_target *target, const struct import_rdb_item *item);
void import_series_note_command(struct import_report *report, const struct resp_command *command);

/* Asks a running source once, after a series was seen, and names the defaults that Quorum lacks.
 * False: the connection has failed, and that was printed. */
bool import_series_check_options(struct import_control *control);

/* Whether a command may use the other series of a rule without naming it. */
bool import_series_follows_rules(struct slice verb);

#endif
