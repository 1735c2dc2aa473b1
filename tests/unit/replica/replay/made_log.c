/* made_log.c -- see made_log.h. */
#include "unit/replica/replay/made_log.h"

#include <string.h>

#include "base/level.h"
#include "base/mem.h"
#include "base/state_row.h"
#include "replica/snapshot/replicated_state.h"
#include "wire/entry_skip.h"
#include "wire/shard/call_entry.h"
#include "wire/shard/shard_catalog.h"
#include "wire/shard/shard_mark.h"

enum { MEMBER = 7, WORDS_MAX = 16 };

static const struct call_origin origin = {5, 1};

/* ---- The snapshot ---- */

static void add_row(struct made_log *log, struct slice key, struct buf *value)
{
    state_row_encode(&(struct state_row){STATE_ROW_LIBRARY_SLOT, STATE_ROW_STRING, STATE_ROW_NEVER,
                                         1, key, buf_slice(value)},
                     &log->rows);
    buf_deinit(value);
}

static void add_shard_rows(struct made_log *log, uint32_t shard, uint32_t count)
{
    struct shard_catalog *catalog = shard_catalog_create();
    struct buf value = {0};
    catalog->version = 1;
    for (uint32_t i = 0; i < count; i++) {
        catalog->shards[i].exists = true;
        catalog->shards[i].id.bytes[0] = (uint8_t)(i + 1);
        slot_set_add_range(
            &catalog->shards[i].slots,
            (struct slot_range){HASH_SLOTS * i / count, HASH_SLOTS * (i + 1) / count - 1});
    }
    shard_catalog_encode(catalog, &value);
    add_row(log, SHARD_CATALOG_ROW, &value);
    shard_state_encode(&(struct shard_state){.cluster = {{1}},
                                             .standing = SHARD_MEMBER,
                                             .number = shard,
                                             .owned = catalog->shards[shard].slots},
                       &value);
    add_row(log, SHARD_STATE_ROW, &value);
    shard_catalog_destroy(catalog);
}

void made_log_set_level(struct made_log *log, uint32_t level)
{
    buf_clear(&log->replica_state);
    replicated_state_encode(
        &(struct replicated_state){.sequences = {0, 1, {{MEMBER, 1, 0}}}, .settings.level = level},
        &log->replica_state);
    log->meta.replica_state = buf_slice(&log->replica_state);
}

void made_log_init(struct made_log *log, uint32_t shard, uint32_t shards_count)
{
    *log = (struct made_log){.clock_ms = INT64_C(1700000000000)};
    log->meta = (struct replica_state_meta){
        .index = MADE_SNAPSHOT_INDEX,
        .term = 1,
        .configuration = {{(uint8_t)(shard + 1)}, 1, {{MEMBER, 1, RAFT_VOTER, "n", "n:1", "", ""}}},
        .clock_ms = log->clock_ms,
        .next_slot = LIMIT_DATABASES};
    made_log_set_level(log, LEVEL_LATEST);
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        log->meta.slots[i] = i;
    }
    if (shards_count > 0) {
        add_shard_rows(log, shard, shards_count);
    }
}

void made_log_deinit(struct made_log *log)
{
    for (uint32_t i = 0; i < log->count; i++) {
        blob_release(log->entries[i].payload);
    }
    mem_free(log->entries);
    buf_deinit(&log->rows);
    buf_deinit(&log->replica_state);
}

/* ---- Entries ---- */

enum result made_log_next(void *context, struct raft_entry *out)
{
    struct made_log *log = context;
    if (log->read_count == log->count) {
        return RESULT_CLOSED;
    }
    *out = log->entries[log->read_count++];
    (void)blob_retain(out->payload);
    return RESULT_OK;
}

static uint64_t add_entry(struct made_log *log, struct buf *payload)
{
    log->entries = mem_grow(log->entries, log->count, &log->capacity, sizeof(*log->entries));
    log->entries[log->count] = (struct raft_entry){.index = made_log_last(log) + 1,
                                                   .term = 1,
                                                   .type = RAFT_ENTRY_COMMAND,
                                                   .payload = blob_copy(buf_slice(payload))};
    log->count++;
    buf_deinit(payload);
    return made_log_last(log);
}

static struct entry_header header_of(struct made_log *log, enum entry_kind kind)
{
    return (struct entry_header){
        .kind = kind, .stamp_ms = ++log->clock_ms, .lead_ms = log->lead_ms};
}

static void put_header(struct made_log *log, enum entry_kind kind, uint32_t batches_count,
                       struct buf *out)
{
    struct entry_header header = header_of(log, kind);
    header.batches_count = batches_count;
    if (kind == ENTRY_BATCHES) {
        header.data_bytes_max = log->data_bytes_max;
        header.string_bytes_max = log->string_bytes_max;
    }
    entry_payload_set_header(buf_reserve(out, ENTRY_PAYLOAD_HEADER_BYTES), &header);
    buf_commit(out, ENTRY_PAYLOAD_HEADER_BYTES);
}

static uint64_t add_batch(struct made_log *log, struct buf *command)
{
    struct buf payload = {0};
    put_header(log, ENTRY_BATCHES, 1, &payload);
    batch_put_header(&payload, &(struct batch_header){MEMBER, 1, ++log->batches_count, 1,
                                                      (uint32_t)buf_size(command)});
    buf_append_slice(&payload, buf_slice(command));
    buf_deinit(command);
    return add_entry(log, &payload);
}

uint64_t made_log_join(struct made_log *log)
{
    struct buf payload = {0};
    put_header(log, ENTRY_BATCHES, 2, &payload);
    log->count -= 2;
    for (uint32_t i = log->count; i < log->count + 2; i++) {
        const struct slice entry = blob_slice(log->entries[i].payload);
        buf_append(&payload, entry.bytes + ENTRY_PAYLOAD_HEADER_BYTES,
                   entry.size - ENTRY_PAYLOAD_HEADER_BYTES);
        blob_release(log->entries[i].payload);
    }
    return add_entry(log, &payload);
}

/* NULL is no command. */
static struct slice put_words(struct buf *out, const char *words)
{
    struct slice arguments[WORDS_MAX];
    uint32_t count = 0;
    for (; words != NULL && *words != '\0'; count++) {
        arguments[count] = slice_of(words, strcspn(words, " "));
        words += arguments[count].size + (words[arguments[count].size] == ' ');
    }
    if (count > 0) {
        batch_put_command(out, 0, arguments, count);
    }
    return buf_slice(out);
}

uint64_t made_log_command(struct made_log *log, const char *words)
{
    struct buf command = {0};
    (void)put_words(&command, words);
    return add_batch(log, &command);
}

uint64_t made_log_mark(struct made_log *log, uint64_t applied_index)
{
    struct buf bytes = {0};
    struct buf payload = {0};
    const struct shard_mark mark = {.number = made_log_last(log), .applied_index = applied_index};
    const struct shard_step step = shard_mark_encode(&mark, &bytes);
    put_header(log, ENTRY_SHARD, 0, &payload);
    shard_step_encode(&step, &payload);
    buf_deinit(&bytes);
    return add_entry(log, &payload);
}

uint64_t made_log_raise_level(struct made_log *log)
{
    struct buf payload = {0};
    const struct entry_header header = header_of(log, ENTRY_SETTINGS);
    entry_payload_put_settings(&payload, &header, &(struct entry_settings){.level = LEVEL_LATEST});
    return add_entry(log, &payload);
}

uint64_t made_log_skip(struct made_log *log, uint64_t index)
{
    struct buf payload = {0};
    const struct entry_header header = header_of(log, ENTRY_SKIP);
    entry_skip_put(
        &payload, &header,
        &(struct command_position){index, ENTRY_PAYLOAD_HEADER_BYTES + BATCH_HEADER_BYTES});
    return add_entry(log, &payload);
}

uint64_t made_log_permit(struct made_log *log, struct entry_script script)
{
    struct buf payload = {0};
    const struct entry_header header = header_of(log, ENTRY_SCRIPT);
    entry_payload_put_script(&payload, &header, &script);
    return add_entry(log, &payload);
}

uint64_t made_log_check(struct made_log *log, uint64_t index, uint64_t hash)
{
    struct buf payload = {0};
    const struct entry_header header = header_of(log, ENTRY_CHECK);
    entry_payload_put_check(&payload, &header,
                            &(struct entry_check){index, index != 0, {{MEMBER, hash}}});
    return add_entry(log, &payload);
}

/* ---- Calls ---- */

static uint64_t add_call(struct made_log *log, struct call *call)
{
    struct buf head = {0};
    struct buf bytes = {0};
    struct buf command = {0};
    call->number = ++log->calls_count;
    call_entry_put_head(
        &head, &(struct call_entry){.header.origin = origin, .conditions = log->conditions});
    call_encode(call, &bytes);
    const struct slice arguments[] = {CALL_ENTRY_NAME, buf_slice(&head), buf_slice(&bytes)};
    batch_put_command(&command, 0, arguments, CALL_ENTRY_ARGUMENTS);
    buf_deinit(&head);
    buf_deinit(&bytes);
    return add_batch(log, &command);
}

uint64_t made_log_lock(struct made_log *log, const char *key, const char *words)
{
    uint8_t claim[CLAIM_BYTES] = {0};
    struct buf commands = {0};
    struct buf parts = {0};
    struct call call = {.kind = CALL_LOCK,
                        .flags = CALL_QUEUES,
                        .shard = log->home,
                        .claims = slice_of(claim, sizeof(claim)),
                        .commands = put_words(&commands, words)};
    bytes_set_u32(claim, claim_of_key(slice_of_string(key)));
    if (words != NULL) {
        call_part_put(&parts, &(struct call_part){.flags = CALL_HAS_SCRIPT,
                                                  .claims_bytes = CLAIM_BYTES,
                                                  .commands_bytes = call.commands.size});
        call.flags |= CALL_IS_SHARED;
        call.keys = buf_slice(&parts);
    } else {
        call.effects = put_words(&commands, log->announced);
    }
    (void)add_call(log, &call);
    buf_deinit(&commands);
    buf_deinit(&parts);
    return call.number;
}

static struct call finish_of(const struct made_commit *commit, struct buf *share)
{
    return (struct call){.kind = CALL_FINISH,
                         .flags = commit->share == NULL ? CALL_IS_SHARED : CALL_HAS_SCRIPT,
                         .subject = origin,
                         .lock = commit->lock,
                         .commands = put_words(share, commit->share)};
}

uint64_t made_log_finish(struct made_log *log, const struct made_commit *commit)
{
    struct buf share = {0};
    struct call call = finish_of(commit, &share);
    const uint64_t index = add_call(log, &call);
    buf_deinit(&share);
    return index;
}

uint64_t made_log_commit(struct made_log *log, const struct made_commit *commit)
{
    struct buf own = {0};
    struct buf share = {0};
    struct buf finish = {0};
    struct buf participants = {0};
    const struct call call = finish_of(commit, &share);
    call_encode(&call, &finish);
    bytes_put_varint(&participants, 1);
    bytes_put_slice(&participants, buf_slice(&finish));
    const uint64_t index =
        add_call(log, &(struct call){.kind = CALL_RUN,
                                     .flags = commit->share == NULL ? CALL_IS_SHARED : 0,
                                     .token = commit->token,
                                     .commands = put_words(&own, commit->own),
                                     .participants = buf_slice(&participants)});
    buf_deinit(&own);
    buf_deinit(&share);
    buf_deinit(&finish);
    buf_deinit(&participants);
    return index;
}
