/* server_archive.h -- the host's side of replica/snapshot/archive_source.h, and the retention of
 * the log for archives. */
#ifndef QUORUM_SERVER_SERVER_ARCHIVE_H
#define QUORUM_SERVER_SERVER_ARCHIVE_H

#include "replica/snapshot/archive_source.h"

struct server;

enum { ARCHIVE_READERS_MAX = 32 };

/* A client that has a fetch or a bundle. Without either, the place is free. */
struct archive_reader {
    uint64_t client;
    struct log_fetch *fetch;
    uint64_t fetch_index;
    uint64_t fetch_used_ms;
    uint32_t fetch_retries;
    struct lent_bundle *bundle;
    uint64_t bundle_used_ms;
};

struct server_archive {
    struct archive_reader readers[ARCHIVE_READERS_MAX];
    struct lent_files *files; /* NULL until the first bundle */
    struct event *files_event;
};

extern const struct archive_source server_archive_source;

/* Tells the log's store what the archives need: once a second, and before each compaction. */
void server_archive_retain(struct server *server);

/* Once a second: frees what idle clients hold. */
void server_archive_tick(struct server *server);

/* After the clients and the state store are closed. */
void server_archive_close(struct server *server);

/* The log store has completed work, which may include entries that a client waits for. */
void server_archive_note_fetches(struct server *server);

#endif
