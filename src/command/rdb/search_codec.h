/* search_codec.h -- the definitions of search indexes, as RediSearch stores them in an RDB file.
 *
 * They are one auxiliary record before the keys: an ID, a phase, a count, and that many indexes.
 * The record has no contents of indexes, and EPSILON only from version 25 on.
 */
#ifndef QUORUM_COMMAND_RDB_SEARCH_CODEC_H
#define QUORUM_COMMAND_RDB_SEARCH_CODEC_H

#include "command/rdb/module_codec.h"
#include "kv/keyspace/keyspace.h"
#include "search/schema.h"

#define SEARCH_CODEC_NAME "ft_index0"

/* Of RediSearch 2.6, 2.10 and 8.10. */
enum {
    SEARCH_CODEC_VERSION_MIN = 21,
    SEARCH_CODEC_VERSION = 23,
    SEARCH_CODEC_VERSION_MAX = 27,
};

/* Zeroed memory is ready, and can be used for several indexes. */
struct saved_index {
    struct buf name;
    struct buf arguments;        /* of FT.CREATE, as from schema_encode */
    struct buf aliases;          /* each as by bytes_put_slice */
    struct buf synonyms;         /* the arguments of each FT.SYNUPDATE, like these in one slice */
    struct search_error refusal; /* why Quorum cannot create it; empty: it can */
};

/* Reads the next index from untrusted fields. False: reader->problem says why it is unreadable. */
MUST_CHECK bool search_codec_read(struct module_reader *reader, struct saved_index *out);
void saved_index_deinit(struct saved_index *index);

/* Appends the record for the indexes of a keyspace, from its ID to its end. False: a stored
 * definition is damaged. */
MUST_CHECK bool search_codec_write(struct keyspace *keyspace, struct buf *out);

#endif
