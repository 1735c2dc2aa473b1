/* peer_body.c -- raft's messages as frame bodies; the layouts are in peer_frames.h. */
#include "wire/peer_body.h"

#include "base/assert.h"
#include "base/mem.h"

enum { ENTRIES_CAPACITY_MIN = 16 };

/* copied_count: how many of the entries get their payload behind them. */
static void put_entries(struct buf *out, const struct raft_append *append, uint32_t copied_count)
{
    ASSERT(append->entries_count <= LIMIT_APPEND_ENTRIES);
    size_t size = PEER_BODY_APPEND_BYTES + append->entries_count * (size_t)PEER_BODY_ENTRY_BYTES;
    for (uint32_t i = 0; i < copied_count; i++) {
        size += blob_slice(append->entries[i].payload).size;
    }
    (void)buf_reserve(out, size);
    bytes_put_u64(out, append->previous_index);
    bytes_put_u64(out, append->previous_term);
    bytes_put_u64(out, append->commit_index);
    bytes_put_u64(out, append->clock_ms);
    bytes_put_u64(out, append->sequence);
    bytes_put_u32(out, append->entries_count);
    peer_body_put_zeros(out, 4);
    for (uint32_t i = 0; i < append->entries_count; i++) {
        const struct raft_entry *entry = &append->entries[i];
        struct slice payload = blob_slice(entry->payload);
        ASSERT(entry->index == append->previous_index + 1 + i);
        ASSERT(payload.size <= LIMIT_ENTRY_BYTES);
        bytes_put_u64(out, entry->term);
        bytes_put_u32(out, (uint32_t)payload.size);
        bytes_put_u8(out, (uint8_t)entry->type);
        peer_body_put_zeros(out, 3);
        if (i < copied_count) {
            buf_append_slice(out, payload);
        }
    }
}

static void put_append(struct buf *out, const struct raft_append *append)
{
    put_entries(out, append, append->entries_count);
}

void peer_body_put_append_head(struct buf *out, const struct raft_message *message)
{
    ASSERT(message->type == RAFT_MESSAGE_APPEND);
    ASSERT(message->append.entries_count > 0);
    bytes_put_u64(out, message->term);
    put_entries(out, &message->append, message->append.entries_count - 1);
}

static struct raft_entry *next_scratch_entry(struct peer_frame_scratch *scratch)
{
    if (scratch->count == scratch->capacity) {
        scratch->capacity = scratch->capacity == 0 ? ENTRIES_CAPACITY_MIN : scratch->capacity * 2;
        scratch->entries =
            mem_realloc(scratch->entries, scratch->capacity * sizeof(*scratch->entries));
    }
    return &scratch->entries[scratch->count++];
}

static struct blob *get_payload(struct peer_frame_scratch *scratch, struct slice payload)
{
    struct buf *memory = scratch->body_memory;
    if (payload.size == 0) {
        return NULL;
    }
    if (memory == NULL || payload.size <= memory->capacity / 2) {
        return blob_copy_queued(QUEUE_MEMORY_LOG, payload);
    }
    scratch->body_memory = NULL;
    return blob_take(memory, payload);
}

static bool get_entry(struct bytes_reader *reader, uint64_t index,
                      struct peer_frame_scratch *scratch)
{
    uint64_t term = bytes_get_u64(reader);
    uint32_t payload_bytes = bytes_get_u32(reader);
    uint8_t type = bytes_get_u8(reader);
    peer_body_get_zeros(reader, 3);
    struct slice payload = bytes_get_bytes(reader, payload_bytes);
    if (reader->bad || raft_entry_type_text(type) == NULL || payload.size > LIMIT_ENTRY_BYTES) {
        return false;
    }
    *next_scratch_entry(scratch) = (struct raft_entry){
        .index = index,
        .term = term,
        .type = (enum raft_entry_type)type,
        .payload = get_payload(scratch, payload),
    };
    return true;
}

static void get_append(struct bytes_reader *reader, struct raft_append *out)
{
    out->previous_index = bytes_get_u64(reader);
    out->previous_term = bytes_get_u64(reader);
    out->commit_index = bytes_get_u64(reader);
    out->clock_ms = bytes_get_u64(reader);
    out->sequence = bytes_get_u64(reader);
    out->entries_count = bytes_get_u32(reader);
    peer_body_get_zeros(reader, 4);
}

/* What stands behind the rest of an append. */
static bool get_entries(struct bytes_reader *reader, struct peer_frame_scratch *scratch,
                        struct raft_append *out)
{
    if (reader->bad || out->entries_count > LIMIT_APPEND_ENTRIES ||
        out->previous_index > UINT64_MAX - LIMIT_APPEND_ENTRIES) {
        return false;
    }
    for (uint32_t i = 0; i < out->entries_count; i++) {
        if (!get_entry(reader, out->previous_index + 1 + i, scratch)) {
            return false;
        }
    }
    out->entries = scratch->entries;
    return true;
}

static void put_append_reply(struct buf *out, const struct raft_append_reply *reply)
{
    bytes_put_u64(out, reply->match_index);
    bytes_put_u64(out, reply->rejected_index);
    bytes_put_u64(out, reply->conflict_term);
    bytes_put_u64(out, reply->conflict_index);
    peer_body_put_flag(out, reply->rejected);
    bytes_put_u64(out, reply->disk_id);
    bytes_put_u64(out, reply->sequence);
}

static void get_append_reply(struct bytes_reader *reader, struct raft_append_reply *out)
{
    out->match_index = bytes_get_u64(reader);
    out->rejected_index = bytes_get_u64(reader);
    out->conflict_term = bytes_get_u64(reader);
    out->conflict_index = bytes_get_u64(reader);
    out->rejected = peer_body_get_flag(reader);
    out->disk_id = bytes_get_u64(reader);
    out->sequence = bytes_get_u64(reader);
}

static void put_vote(struct buf *out, const struct raft_vote *vote)
{
    bytes_put_u64(out, vote->last_log_index);
    bytes_put_u64(out, vote->last_log_term);
    peer_body_put_flag(out, vote->leadership_transfer);
}

static void get_vote(struct bytes_reader *reader, struct raft_vote *out)
{
    out->last_log_index = bytes_get_u64(reader);
    out->last_log_term = bytes_get_u64(reader);
    out->leadership_transfer = peer_body_get_flag(reader);
}

static void put_vote_reply(struct buf *out, const struct raft_vote_reply *reply)
{
    peer_body_put_flag(out, reply->granted);
    bytes_put_u64(out, reply->disk_id);
}

static void get_vote_reply(struct bytes_reader *reader, struct raft_vote_reply *out)
{
    out->granted = peer_body_get_flag(reader);
    out->disk_id = bytes_get_u64(reader);
}

static void put_heartbeat(struct buf *out, const struct raft_heartbeat *heartbeat)
{
    bytes_put_u64(out, heartbeat->commit_index);
    bytes_put_u64(out, heartbeat->read_round);
    bytes_put_u64(out, heartbeat->clock_ms);
    bytes_put_u32(out, heartbeat->patience_ms);
    bytes_put_u8(out, heartbeat->wants_promise ? 1 : 0);
    bytes_put_u8(out, heartbeat->wants_persisted ? 1 : 0);
    peer_body_put_zeros(out, 2);
}

static void get_heartbeat(struct bytes_reader *reader, struct raft_heartbeat *out)
{
    out->commit_index = bytes_get_u64(reader);
    out->read_round = bytes_get_u64(reader);
    out->clock_ms = bytes_get_u64(reader);
    out->patience_ms = bytes_get_u32(reader);
    uint8_t wants_promise = bytes_get_u8(reader);
    uint8_t wants_persisted = bytes_get_u8(reader);
    peer_body_get_zeros(reader, 2);
    reader->bad = reader->bad || wants_promise > 1 || wants_persisted > 1;
    out->wants_persisted = wants_persisted == 1;
    out->wants_promise = wants_promise == 1;
}

static void put_heartbeat_reply(struct buf *out, const struct raft_heartbeat_reply *reply)
{
    bytes_put_u64(out, reply->read_round);
    bytes_put_u64(out, reply->disk_id);
    if (reply->promise_ms != 0 || reply->persisted_index != 0) {
        bytes_put_u64(out, reply->promise_ms);
    }
    if (reply->persisted_index != 0) {
        bytes_put_u64(out, reply->persisted_index);
    }
}

static void get_heartbeat_reply(struct bytes_reader *reader, struct raft_heartbeat_reply *out)
{
    out->read_round = bytes_get_u64(reader);
    out->disk_id = bytes_get_u64(reader);
    bool is_promised = bytes_left(reader) > 0;
    uint64_t promise_ms = is_promised ? bytes_get_u64(reader) : 0;
    bool has_index = bytes_left(reader) > 0;
    out->persisted_index = has_index ? bytes_get_u64(reader) : 0;
    bool ends_in_zero = has_index ? out->persisted_index == 0 : is_promised && promise_ms == 0;
    reader->bad = reader->bad || promise_ms > UINT32_MAX || ends_in_zero;
    out->promise_ms = (uint32_t)promise_ms;
}

static void put_read(struct buf *out, const struct raft_read *read)
{
    bytes_put_u64(out, read->context);
    bytes_put_u64(out, read->disk_id);
}

static void get_read(struct bytes_reader *reader, struct raft_read *out)
{
    out->context = bytes_get_u64(reader);
    out->disk_id = bytes_get_u64(reader);
}

static void put_read_reply(struct buf *out, const struct raft_read_reply *reply)
{
    bytes_put_u64(out, reply->context);
    bytes_put_u64(out, reply->index);
    bytes_put_u64(out, reply->commit_index);
    peer_body_put_flag(out, reply->confirmed);
}

static void get_read_reply(struct bytes_reader *reader, struct raft_read_reply *out)
{
    out->context = bytes_get_u64(reader);
    out->index = bytes_get_u64(reader);
    out->commit_index = bytes_get_u64(reader);
    out->confirmed = peer_body_get_flag(reader);
}

static void put_durable(struct buf *out, const struct raft_durable *durable)
{
    bytes_put_u64(out, durable->index);
    bytes_put_u64(out, durable->disk_id);
}

static void get_durable(struct bytes_reader *reader, struct raft_durable *out)
{
    out->index = bytes_get_u64(reader);
    out->disk_id = bytes_get_u64(reader);
}

void peer_body_put_raft(struct buf *out, const struct raft_message *message)
{
    bytes_put_u64(out, message->term);
    switch (message->type) {
#define RAFT_FRAME(id, number, bytes, more, urgency, level, field)                                 \
    case RAFT_MESSAGE_##id:                                                                        \
        put_##field(out, &message->field);                                                         \
        break;
#define TERM_FRAME(id, ...)                                                                        \
    case RAFT_MESSAGE_##id:                                                                        \
        break;
#include "wire/peer_frames.h"
    }
}

bool peer_body_get_raft(struct bytes_reader *reader, enum raft_message_type type,
                        struct peer_frame_scratch *scratch, struct raft_message *out)
{
    out->type = type;
    out->term = bytes_get_u64(reader);
    switch (type) {
#define RAFT_FRAME(id, number, bytes, more, urgency, level, field)                                 \
    case RAFT_MESSAGE_##id:                                                                        \
        get_##field(reader, &out->field);                                                          \
        break;
#define TERM_FRAME(id, ...)                                                                        \
    case RAFT_MESSAGE_##id:                                                                        \
        break;
#include "wire/peer_frames.h"
    }
    if (type == RAFT_MESSAGE_APPEND && !get_entries(reader, scratch, &out->append)) {
        return false;
    }
    return !reader->bad && bytes_left(reader) == 0;
}
