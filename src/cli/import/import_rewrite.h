/* import_rewrite.h -- a command from a replication stream or an append-only file, in a form that
 * the cluster accepts from a client and that has the same effect on the data.
 *
 * A server accepts more from its master than from a client, and each version has forms of its own.
 * A command that is malformed, or that has no equivalent, stays as it is: the cluster refuses it,
 * and the import reports that.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_REWRITE_H
#define QUORUM_CLI_IMPORT_IMPORT_REWRITE_H

#include "base/buf.h"
#include "cli/import/import_filters.h"
#include "cli/import/import_json.h"
#include "wire/resp_parser.h"

/* Zeroed, it is ready. */
struct import_rewrite {
    const char *note;     /* a static text on what the last command lost; or NULL */
    const char *obstacle; /* a static text on why the last command must not be sent; or NULL */
    bool keeps_producers; /* set by the caller: the cluster is at LEVEL_LATER_STREAMS */
    struct resp_command command;
    struct slice *words;
    uint32_t capacity;
    struct buf payload;
    struct import_filters filters;
    struct import_json json;
};

/* Takes a command with at least one argument. Returns the command to send, which is valid until the
 * next call and as long as the original is. Returns NULL if there is nothing to send. */
const struct resp_command *import_rewrite(struct import_rewrite *rewrite,
                                          const struct resp_command *original);

void import_rewrite_free(struct import_rewrite *rewrite);

#endif
