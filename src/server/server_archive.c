/* server_archive.c -- see server_archive.h. */
#include "server/server_archive.h"

#include "replica/service.h"
#include "replica/shard/shard_archives.h"
#include "replica/signals.h"
#include "server/server_internal.h"
#include "storage/log/log_fetch.h"
#include "storage/transfer/lent_files.h"

enum {
    IDLE_MS = 60 * 1000,
    /* An upload may stall during an outage of the object store. Not while disk space is low. */
    FILES_IDLE_MS = 10 * IDLE_MS,
    /* A fetch is repeated after a file has moved. More often, somebody has deleted that file. */
    FETCH_RETRIES_MAX = 1000,
};

static bool is_used(const struct archive_reader *reader)
{
    return reader->fetch != NULL || reader->bundle != NULL;
}

static struct archive_reader *find_reader(struct server *server, uint64_t client)
{
    for (uint32_t i = 0; i < ARCHIVE_READERS_MAX; i++) {
        struct archive_reader *reader = &server->archive.readers[i];
        if (is_used(reader) && reader->client == client) {
            return reader;
        }
    }
    return NULL;
}

/* NULL: there are too many. */
static struct archive_reader *add_reader(struct server *server, uint64_t client)
{
    struct archive_reader *reader = find_reader(server, client);
    for (uint32_t i = 0; reader == NULL && i < ARCHIVE_READERS_MAX; i++) {
        if (!is_used(&server->archive.readers[i])) {
            reader = &server->archive.readers[i];
            *reader = (struct archive_reader){.client = client};
        }
    }
    return reader;
}

/* ---- The log ---- */

static void drop_fetch(struct archive_reader *reader)
{
    if (reader != NULL) {
        log_fetch_end(reader->fetch);
        reader->fetch = NULL;
    }
}

static enum result read_log(void *context, uint64_t client, uint64_t index,
                            uint64_t committed_index, struct archive_entries *out)
{
    struct server *server = context;
    struct archive_reader *reader = add_reader(server, client);
    if (reader == NULL) {
        return RESULT_LIMIT;
    }
    reader->fetch_used_ms = server->loop.now_ms;
    if (reader->fetch != NULL && reader->fetch_index == index) {
        const struct log_fetched *fetched = log_fetch_outcome(reader->fetch);
        if (fetched == NULL) {
            return RESULT_BUSY;
        }
        if (fetched->result != RESULT_BUSY) {
            *out = (struct archive_entries){fetched->entries, fetched->count};
            return fetched->result;
        }
        if (++reader->fetch_retries > FETCH_RETRIES_MAX) {
            return RESULT_NOT_FOUND;
        }
    } else {
        reader->fetch_retries = 0;
    }
    drop_fetch(reader);
    reader->fetch = log_fetch_begin(server->store, index, committed_index);
    reader->fetch_index = index;
    return RESULT_BUSY;
}

static void end_log(void *context, uint64_t client)
{
    drop_fetch(find_reader(context, client));
}

void server_archive_note_fetches(struct server *server)
{
    for (uint32_t i = 0; i < ARCHIVE_READERS_MAX; i++) {
        if (server->archive.readers[i].fetch != NULL) {
            replica_signal(server->loop.replica, SIGNAL_HOST);
        }
    }
}

void server_archive_retain(struct server *server)
{
    const struct replica *replica = server->loop.replica;
    if (!replica_is_state_missing(replica)) {
        log_store_keep_for_archives(server->store, shard_archives_needed_after(replica));
    }
}

/* ---- The state files ---- */

static void on_files(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    (void)what;
    struct server *server = context;
    loop_wake(&server->loop);
    replica_signal(server->loop.replica, SIGNAL_HOST);
    lent_files_collect(server->archive.files);
}

static bool start_lending(struct server *server)
{
    struct server_archive *archive = &server->archive;
    if (archive->files == NULL &&
        lent_files_open(server->config->data, &archive->files) != RESULT_OK) {
        return false;
    }
    if (archive->files_event == NULL) {
        archive->files_event = event_new(server->loop.base, lent_files_descriptor(archive->files),
                                         EV_READ | EV_PERSIST, on_files, server);
    }
    return archive->files_event != NULL && event_add(archive->files_event, NULL) == 0;
}

static enum result open_files(void *context, uint64_t client, bool merges,
                              struct archive_files *out)
{
    struct server *server = context;
    struct archive_reader *reader = add_reader(server, client);
    if (reader != NULL && reader->bundle == NULL) {
        if (!start_lending(server)) {
            return RESULT_IO;
        }
        reader->bundle = lent_bundle_begin(server->archive.files, server->state, merges);
    }
    if (reader == NULL || reader->bundle == NULL) {
        return RESULT_LIMIT;
    }
    reader->bundle_used_ms = server->loop.now_ms;
    const struct lent_contents *contents = NULL;
    enum result result = lent_bundle_describe(reader->bundle, &contents);
    if (result == RESULT_CORRUPT) {
        state_store_note_damage(server->state);
    }
    if (result == RESULT_OK) {
        *out = (struct archive_files){.index = contents->index,
                                      .term = contents->term,
                                      .bytes = contents->bytes,
                                      .hash = contents->hash,
                                      .count = contents->files_count,
                                      .file_bytes = contents->file_bytes,
                                      .file_hashes = contents->file_hashes};
    }
    return result;
}

static enum result read_files(void *context, uint64_t client, uint64_t offset, uint32_t bytes,
                              struct slice *out)
{
    struct server *server = context;
    struct archive_reader *reader = find_reader(server, client);
    if (reader == NULL || reader->bundle == NULL) {
        return RESULT_NOT_FOUND;
    }
    reader->bundle_used_ms = server->loop.now_ms;
    return lent_bundle_read(reader->bundle, offset, bytes, out);
}

static void drop_bundle(struct archive_reader *reader)
{
    if (reader != NULL) {
        lent_bundle_end(reader->bundle);
        reader->bundle = NULL;
    }
}

static void end_files(void *context, uint64_t client)
{
    drop_bundle(find_reader(context, client));
}

/* ---- Both ---- */

const struct archive_source server_archive_source = {.read_log = read_log,
                                                     .end_log = end_log,
                                                     .open_files = open_files,
                                                     .read_files = read_files,
                                                     .end_files = end_files};

void server_archive_tick(struct server *server)
{
    uint64_t files_idle_ms = server->disk_space.is_low ? IDLE_MS : FILES_IDLE_MS;
    for (uint32_t i = 0; i < ARCHIVE_READERS_MAX; i++) {
        struct archive_reader *reader = &server->archive.readers[i];
        if (server->loop.now_ms >= reader->fetch_used_ms + IDLE_MS) {
            drop_fetch(reader);
        }
        if (server->loop.now_ms >= reader->bundle_used_ms + files_idle_ms) {
            drop_bundle(reader);
        }
    }
}

void server_archive_close(struct server *server)
{
    struct server_archive *archive = &server->archive;
    for (uint32_t i = 0; i < ARCHIVE_READERS_MAX; i++) {
        drop_fetch(&archive->readers[i]);
    }
    if (archive->files_event != NULL) {
        event_free(archive->files_event);
    }
    lent_files_close(archive->files);
    *archive = (struct server_archive){.files = NULL};
}
