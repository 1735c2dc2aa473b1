/* import_load.h -- a Redis database file goes to the cluster. */
#ifndef QUORUM_CLI_IMPORT_IMPORT_LOAD_H
#define QUORUM_CLI_IMPORT_IMPORT_LOAD_H

#include "base/slice.h"
#include "cli/import/import_elements.h"
#include "cli/import/import_picks.h"
#include "cli/import/import_rdb.h"
#include "cli/import/import_target.h"

/* Why a key or a command stays out. */
extern const char import_no_such_database[];
extern const char import_too_large[];
extern const char import_too_large_command[];
extern const char import_needs_json[];

bool import_is_json_command(struct slice verb);

/* Warns, if the cluster offers JSON, that the source did not. */
void import_warn_of_json(const struct import_target *target, const char *evidence);

/* For the libraries of the other masters of a Redis Cluster. */
extern const char import_note_libraries[];

/* What becomes of an item of a file. */
struct import_plan {
    enum {
        IMPORT_WAY_WHOLE,   /* one command */
        IMPORT_WAY_PARTS,   /* see import_parts.h */
        IMPORT_WAY_IGNORED, /* nothing is lost by leaving it out */
        IMPORT_WAY_REFUSED,
    } way;
    const char *why_not;     /* for IMPORT_WAY_REFUSED */
    struct import_size size; /* of a key's value */
};

struct import_plan import_load_plan(const struct import_target *target,
                                    const struct import_rdb_item *item);

/* Whether the RESTORE of a key is small enough for the cluster. */
bool import_restore_fits(const struct import_target *target, const struct import_rdb_item *item);

/* Ends the payload at offset begin with a version that the cluster reads, and with its checksum. */
void import_put_footer(struct buf *out, size_t begin);

/* The payload that RESTORE takes for a key's value. */
uint64_t import_payload_size(const struct import_rdb_item *item);
void import_put_payload(struct buf *out, const struct import_rdb_item *item);

/* Appends "RESTORE key time payload REPLACE ABSTTL": the payload is the value as the file has it,
 * with the version and the checksum that belong behind it. */
void import_put_restore(struct buf *out, const struct import_rdb_item *item);

/* Sends all that a checked file holds, and offers its keys to picks (NULL: none are wanted).
 * Progress is told of total bytes, of which before were done earlier. Any but CTL_OK has been said.
 */
enum ctl_exit import_load(struct import_target *target, struct slice file,
                          struct import_picks *picks, uint64_t before, uint64_t total);

#endif
