/* import_json.h -- has the cluster run a JSON command as the source's version of RedisJSON ran it.
 *
 * RedisJSON records a command as its client sent it, and its versions disagree on what some paths
 * match. The import therefore appends the source's quirks to such a path
 * (command/json/json_path.h). Below feature level 6, import_replay.h runs such a command.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_JSON_H
#define QUORUM_CLI_IMPORT_IMPORT_JSON_H

#include "base/buf.h"
#include "cli/import/import_control.h"
#include "wire/resp_parser.h"

enum import_json_origin {
    IMPORT_JSON_QUORUM, /* which records only commands without quirks */
    IMPORT_JSON_VALKEY, /* which has a module of its own */
    IMPORT_JSON_REDIS,  /* only the server's version is known, or none */
    IMPORT_JSON_MODULE, /* the version is that of RedisJSON */
};

/* Zeroed, it changes no command. */
struct import_json {
    enum import_json_origin origin;
    uint32_t version; /* as in base/redis_version.h; 0: unknown */
    bool is_asked;    /* the running source */
    bool is_named;    /* the version, by the user */
    bool keeps_paths; /* the source reports json-auto-create-deep-paths as no */
};

/* For the commands that follow an RDB file, which may be empty. module_version is 0 unless the user
 * has named it. */
struct import_json import_json_of(struct slice dump, uint32_t module_version);

/* Asks a running source once for its module and its options. False: the connection has failed, and
 * that was printed. */
bool import_json_prepare(struct import_json *json, struct import_control *control);

/* Static texts, or NULL. */
struct import_json_remarks {
    const char *note;
    const char *obstacle; /* why the command must not be sent */
};

/* Replaces some of the words of a JSON command. New words lie in storage, which must be empty. */
struct import_json_remarks import_json_adapt(const struct import_json *json, struct slice *words,
                                             uint32_t count, struct buf *storage);

#endif
