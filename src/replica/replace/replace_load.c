/* replace_load.c -- sends the saved data to the new group, in chunks.
 *
 * The same data always gives the same chunks. Those that the group already has are therefore only
 * hashed, and a different hash shows that they came from other data.
 */
#include "replica/replace/replace_internal.h"

#include "command/transfer/transfer.h"

enum { CHUNK_BYTES = 256 * 1024 };

struct loader {
    struct replace *replace;
    int64_t epoch_ms; /* of the saved shard that is being read */
    struct load_progress progress;
    struct buf chunk;
    uint64_t keys;
    bool meets_other_data;
};

static bool send_chunk(struct loader *loader)
{
    struct replace *replace = loader->replace;
    const struct shard_step step = {.type = STEP_LOAD,
                                    .index = replace->group->generations.own.number,
                                    .chunk = loader->progress.chunks + 1,
                                    .request = loader->progress.hash,
                                    .time_ms = loader->epoch_ms,
                                    .bytes = buf_slice(&loader->chunk)};
    if (buf_size(&loader->chunk) <= 1) {
        buf_clear(&loader->chunk);
        return true;
    }
    loader->progress = load_progress_after(loader->progress, &step);
    if (replace->group->load.chunks < step.chunk &&
        !replace_send(replace, REPLACE_NEW_GROUP, step)) {
        return false;
    }
    buf_clear(&loader->chunk);
    replace_note(replace, REPLACE_LOADS, loader->keys);
    const struct load_progress *loaded = &replace->group->load;
    loader->meets_other_data =
        loaded->chunks < step.chunk ||
        (loaded->chunks == step.chunk && loaded->hash != loader->progress.hash);
    return !loader->meets_other_data;
}

static struct buf *records_of(struct loader *loader)
{
    if (buf_size(&loader->chunk) == 0) {
        buf_append_byte(&loader->chunk, LOAD_KEYS);
    }
    return &loader->chunk;
}

static enum result send_keys(void *context, struct keyspace *keyspace)
{
    struct loader *loader = context;
    struct transfer_sender *sender = transfer_sender_create(keyspace, &loader->replace->plan.slots);
    bool is_sent = true;
    transfer_sender_finish(sender);
    transfer_put_drops(records_of(loader), keyspace);
    while (is_sent && !transfer_sender_progress(sender).is_level) {
        transfer_sender_step(sender, records_of(loader), CHUNK_BYTES);
        is_sent = buf_size(&loader->chunk) < CHUNK_BYTES || send_chunk(loader);
    }
    loader->keys += transfer_sender_progress(sender).keys;
    transfer_sender_destroy(sender);
    return is_sent ? RESULT_OK : RESULT_CLOSED;
}

static bool send_call_rows(struct loader *loader, const struct buf *all)
{
    struct bytes_reader rows = bytes_reader_of(buf_slice(all));
    bool is_sent = true;
    while (is_sent && bytes_left(&rows) > 0) {
        buf_append_byte(&loader->chunk, LOAD_CALLS);
        while (bytes_left(&rows) > 0 && buf_size(&loader->chunk) < CHUNK_BYTES) {
            bytes_put_slice(&loader->chunk, bytes_get_slice(&rows));
            bytes_put_slice(&loader->chunk, bytes_get_slice(&rows));
        }
        is_sent = send_chunk(loader);
    }
    return is_sent;
}

static bool send_all(struct loader *loader)
{
    struct replace *replace = loader->replace;
    const struct saved_visitor visitor = {.context = loader, .on_keys = send_keys};
    bool is_sent = true;
    for (uint32_t i = 0; is_sent && i < replace->saved_count; i++) {
        const struct saved_shard *saved = &replace->saved[i];
        loader->epoch_ms = saved->epoch_ms;
        is_sent =
            replace_visit(replace, saved, &visitor) && send_chunk(loader) &&
            (saved != replace_own_saved(replace) || send_call_rows(loader, &replace->call_rows));
    }
    struct buf names = {0};
    struct buf rebuilt = {0};
    replace_rebuild_records(replace, &names, &rebuilt);
    is_sent = is_sent && send_call_rows(loader, &rebuilt);
    buf_deinit(&names);
    buf_deinit(&rebuilt);
    buf_deinit(&loader->chunk);
    loader->meets_other_data |= is_sent && replace->group->load.chunks != loader->progress.chunks;
    return is_sent && !loader->meets_other_data;
}

bool replace_load(struct replace *replace, struct load_progress *out)
{
    const bool has_data = replace->group->load.chunks > 0;
    struct loader loader = {.replace = replace};
    bool is_loaded = send_all(&loader);
    if (has_data && loader.meets_other_data) {
        const struct shard_step discard = {.type = STEP_LOAD,
                                           .index = replace->group->generations.own.number};
        loader = (struct loader){.replace = replace};
        is_loaded = replace_send(replace, REPLACE_NEW_GROUP, discard) && send_all(&loader);
    }
    *out = loader.progress;
    return loader.meets_other_data
               ? replace_fail(replace,
                              "the new nodes hold other data than this run has sent. Stop any "
                              "other run of this command, and run it again")
               : is_loaded;
}
