/* import_stream.h -- commands as a server writes them to its append-only file and to its replicas.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_STREAM_H
#define QUORUM_CLI_IMPORT_IMPORT_STREAM_H

#include "base/slot_set.h"
#include "cli/import/import_rewrite.h"
#include "cli/import/import_target.h"
#include "wire/resp_parser.h"

struct import_stream {
    struct resp_parser *parser;
    struct import_rewrite rewrite;
    struct import_control *control; /* of a running source; NULL for a file */
    uint64_t database;
    bool is_in_transaction; /* between MULTI and EXEC: the batch may not end here */
    bool is_lost; /* one database is wanted, and a command may have brought keys from another */
    bool has_crossing_script; /* a script that EVALSHA can run may use another database */
    uint64_t writes;          /* commands for the wanted databases, except for messages */
    bool is_asked;            /* how far we are; the caller answers and resets it */
    bool has_failed;          /* a command cannot be imported, and the reason was printed */
    /* The rest is for one master of a Redis Cluster. */
    const struct slot_set *slots; /* NULL: the source is no cluster */
    bool has_foreign_key;         /* a command was left out, because its key is in another slot */
    uint32_t
        flushed; /* a bit for each database that was flushed; the caller clears the slots' keys */
};

/* database: that of the first command, unless SELECT stands before it. */
void import_stream_begin(struct import_stream *stream, uint64_t database);
void import_stream_end(struct import_stream *stream);

/* Takes the command at the beginning of bytes and adds it to the batch of target (NULL: it is only
 * read), but for those that belong to the connection. bytes begin as in the last call as long as
 * that returned PARSE_MORE. Sets consumed when it is done. */
enum parse import_stream_take(struct import_stream *stream, struct import_target *target,
                              struct slice bytes, size_t *consumed);

#endif
