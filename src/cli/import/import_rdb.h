/* import_rdb.h -- a Redis database file (RDB), cut into what a cluster takes one by one.
 *
 * Values come in a form that RESTORE reads; most are unchanged. The file begins with REDIS and a
 * version of four digits, or with VALKEY and one of three. Opcodes ("marks") and types of one byte
 * each follow, and from version 5 on a checksum. Every version is accepted: later ones only add
 * types and opcodes, and an unknown one of those ends the reading with an error that names it.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_RDB_H
#define QUORUM_CLI_IMPORT_IMPORT_RDB_H

#include <stdbool.h>

#include "base/bytes.h"
#include "cli/ctl.h"
#include "command/rdb/dump_convert.h"
#include "command/rdb/search_codec.h"

struct container;

/* The end of an error about an unknown type or opcode. */
#define IMPORT_RDB_UNKNOWN "which cannot be imported"

enum import_rdb_kind {
    IMPORT_RDB_KEY,
    IMPORT_RDB_LIBRARY, /* of functions */
    IMPORT_RDB_SCRIPT,  /* that EVALSHA knows */
    IMPORT_RDB_INDEX,   /* a search index, which key names; why_not is set if it is refused */
    IMPORT_RDB_SKIPPED, /* something that only its own server has */
    IMPORT_RDB_END,
    IMPORT_RDB_BAD, /* see error */
};

/* Slices are borrowed until the next item. */
struct import_rdb_item {
    enum import_rdb_kind kind;
    uint64_t database;
    struct slice key;                /* of a library or a script: its code */
    int64_t expiry_ms;               /* Unix time; 0: never */
    uint8_t type;                    /* as base/rdb.h has them */
    bool is_member;                  /* key is the name of a member, and not of a key */
    bool is_document;                /* a JSON document, even if it is skipped */
    bool is_blessed;                 /* BLESS protects the key from eviction */
    bool is_in_any_database;         /* search indexes of Valkey, whose databases are unknown */
    struct slice value;              /* behind the type */
    const struct container *module;  /* the decoded value if type is RDB_MODULE, else NULL */
    const struct saved_index *index; /* of IMPORT_RDB_INDEX */
    const char *why_not;             /* why it is skipped */
    const char *note; /* a static text on what of the key is changed or left out; or NULL */
};

struct import_rdb {
    struct bytes_reader bytes;
    const uint8_t *begin;
    uint32_t version;
    bool is_valkey;
    /* What the file has said of its server so far. */
    bool is_from_valkey;    /* also in the format of Redis */
    uint32_t redis_version; /* base/redis_version.h; 0: unknown */
    bool has_time;          /* the file has the auxiliary field ctime */
    bool has_memory;        /* the file has the auxiliary field used-mem */
    uint64_t database;
    uint64_t stream_database; /* that the first change behind the file is meant for */
    struct buf text;          /* of a key, where it was packed */
    struct buf converted;     /* a value that had to be written anew */
    struct container *module; /* of the current item */
    bool skips_modules;       /* their values are not decoded, and count as skipped */
    struct dump_templates templates;
    /* The record of the search indexes, while some are left in it. */
    struct bytes_reader indexes;
    uint32_t indexes_version;
    uint64_t indexes_left;
    struct saved_index index;
    char why_not[160];
    char error[CTL_ERROR_BYTES];
};

/* Begins to read; false, with the cause in rdb->error, when it has no valid header. What
 * follows the file's end may be something else. */
bool import_rdb_begin(struct import_rdb *rdb, struct slice file);

/* Reads the next item; behind the last one, the checksum is passed over. */
enum import_rdb_kind import_rdb_next(struct import_rdb *rdb, struct import_rdb_item *item);

/* The value of the option redis-compat that matches the file's server, once an item has been read.
 * NULL: it is unknown. */
const char *import_rdb_compat(const struct import_rdb *rdb);

/* How much has been read. */
size_t import_rdb_offset(const struct import_rdb *rdb);

void import_rdb_end(struct import_rdb *rdb);

/* Reads all of a file and compares its checksum. Returns its size, without what may follow, or 0
 * with the cause in error (CTL_ERROR_BYTES). stream_database may be NULL. */
size_t import_rdb_check(struct slice file, uint64_t *stream_database, char *error);

#endif
