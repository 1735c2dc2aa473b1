/* export_rdb.c -- see export_rdb.h. */
#include "cli/data/export_rdb.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/level.h"
#include "cli/ctl_clock.h"
#include "cli/data/ctl_input.h"
#include "cli/data/reshard_values.h"
#include "command/rdb/rdb_convert.h"
#include "kv/keyspace/keyspace_limits.h"

struct pass {
    rdb_on_row *on_row;
    void *context;
};

/* Leaves out the options. One of them pauses expiry, and would make the passes disagree. */
static enum result pass_row(const struct state_row *row, void *context)
{
    const struct pass *pass = context;
    bool is_option = row->slot == STATE_ROW_LIBRARY_SLOT && row->key.size > 0 &&
                     row->key.bytes[0] == KEYSPACE_OPTION;
    return is_option ? RESULT_OK : pass->on_row(row, pass->context);
}

static enum result read_rows(void *db, rdb_on_row *on_row, void *row_context)
{
    struct pass pass = {on_row, row_context};
    return state_db_load(db, pass_row, &pass);
}

static enum result read_library(void *db, uint8_t letter, rdb_on_row *on_row, void *row_context)
{
    return state_db_load_library(db, letter, on_row, row_context);
}

static enum result write_bytes(void *context, struct slice bytes)
{
    struct export_rdb *rdb = context;
    if (ctl_write_all(rdb->descriptor, (const char *)bytes.bytes, bytes.size)) {
        rdb->bytes += bytes.size;
        return RESULT_OK;
    }
    (void)fprintf(stderr, "quorumctl: cannot write %s: %s; %s\n", rdb->name, strerror(errno),
                  errno == EPIPE ? "check the program that reads the pipe"
                                 : "free disk space, or export to another disk");
    return RESULT_IO;
}

/* Every shard has a copy of the functions and search indexes. Those of shard 0 are the newest. */
static enum result describe(struct ctl_parts *parts, uint32_t at, struct rdb_source *out)
{
    const struct state_meta *meta = &parts->dbs[at].meta;
    struct reshard_settings settings;
    if (!reshard_read_settings(meta->replica_state, &settings) || settings.level > LEVEL_LATEST) {
        (void)fprintf(stderr, "quorumctl: the backup has an unknown format; use the quorumctl of "
                              "the version that wrote it\n");
        return RESULT_VERSION;
    }
    *out = (struct rdb_source){.read = read_rows,
                               .read_library = at == 0 ? read_library : NULL,
                               .context = &parts->dbs[at],
                               .meta = {.clock_ms = meta->clock_ms, .next_slot = meta->next_slot},
                               .hash_seed = settings.hash_seed,
                               .level = settings.level,
                               .epoch_ms = settings.epoch_ms,
                               .slots = &parts->states[at].owned,
                               .has_keys = true,
                               .has_functions = at == 0,
                               .free_bytes = UINT64_MAX};
    memcpy(out->meta.slots, meta->slots, sizeof(out->meta.slots));
    return RESULT_OK;
}

/* Without their times, the fields that have expired since the backup would come back for good. So
 * the sources are read as of now, and the fields that are left are counted again. */
static enum result skip_expired(struct rdb_source *sources, uint32_t count, uint64_t *timed_count)
{
    const int64_t unix_ms = (int64_t)ctl_clock_ms(CLOCK_REALTIME);
    enum result result = RESULT_OK;
    *timed_count = 0;
    for (uint32_t i = 0; i < count && result == RESULT_OK; i++) {
        if (sources[i].meta.clock_ms < unix_ms + sources[i].epoch_ms) {
            sources[i].meta.clock_ms = unix_ms + sources[i].epoch_ms;
        }
        result = rdb_convert_count_timed(&sources[i], timed_count);
    }
    return result;
}

enum result export_rdb_write(struct ctl_parts *parts, struct export_rdb *rdb)
{
    struct rdb_source sources[LIMIT_SHARDS];
    enum result result = RESULT_OK;
    /* The version comes first in the file, and a pipe cannot be rewound. */
    for (uint32_t i = 0; i < parts->count && result == RESULT_OK; i++) {
        result = describe(parts, i, &sources[i]);
        if (result == RESULT_OK) {
            sources[i].omitted_types = rdb->omit.types;
            sources[i].omits_indexes = rdb->omit.has_indexes;
            result = rdb_convert_count_timed(&sources[i], &rdb->timed_count);
        }
    }
    if (result == RESULT_OK && rdb->version != RDB_FILE_TIMED && rdb->timed_count > 0) {
        result = skip_expired(sources, parts->count, &rdb->timed_count);
    }
    if (rdb->version == 0) {
        rdb->version = rdb->timed_count > 0 ? RDB_FILE_TIMED : RDB_FILE_PLAIN;
    }
    struct rdb_output output = {.write = write_bytes, .context = rdb};
    rdb_file_begin(&output.file, (enum rdb_file_version)rdb->version, (int64_t)time(NULL));
    for (uint32_t i = 0; i < parts->count && result == RESULT_OK; i++) {
        result = rdb_convert_rows(&sources[i], &output);
    }
    result = result == RESULT_OK ? rdb_convert_end(&output) : result;
    rdb->keys_count = output.file.keys_count;
    rdb->libraries_count = output.file.libraries_count;
    rdb->found.indexes_count = output.indexes_count;
    memcpy(rdb->found.keys_counts, output.keys_counts, sizeof(rdb->found.keys_counts));
    buf_deinit(&output.file.out);
    return result;
}
