/* peer_body_message.c -- which body belongs to which message, and the bodies of a few lines. */
#include "wire/peer_body.h"

#include "base/assert.h"

void peer_body_put_forward(struct buf *out, const struct peer_forward *forward)
{
    ASSERT(forward->header.commands_bytes == forward->commands.size);
    (void)buf_reserve(out, BATCH_HEADER_BYTES + forward->commands.size + sizeof(forward->mark));
    batch_put_header(out, &forward->header);
    buf_append_slice(out, forward->commands);
    if (forward->mark != 0) {
        bytes_put_u64(out, forward->mark);
    }
}

bool peer_body_get_forward(struct bytes_reader *reader, struct peer_forward *out)
{
    bool is_batch = batch_get_header(reader, &out->header, &out->commands) == RESULT_OK;
    const bool has_mark = is_batch && bytes_left(reader) > 0;
    out->mark = has_mark ? bytes_get_u64(reader) : 0;
    return is_batch && !reader->bad && has_mark == (out->mark != 0);
}

void peer_body_put_forward_refused(struct buf *out, const struct peer_forward_refused *refused)
{
    bytes_put_u64(out, refused->incarnation);
    bytes_put_u64(out, refused->sequence);
    bytes_put_u64(out, refused->leader);
}

bool peer_body_get_forward_refused(struct bytes_reader *reader, struct peer_forward_refused *out)
{
    out->incarnation = bytes_get_u64(reader);
    out->sequence = bytes_get_u64(reader);
    out->leader = bytes_get_u64(reader);
    return !reader->bad;
}

void peer_body_put_node_info(struct buf *out, const struct peer_node_info *info)
{
    peer_body_put_text(out, info->name, sizeof(info->name));
    peer_body_put_text(out, info->raft_address, sizeof(info->raft_address));
    peer_body_put_text(out, info->http_address, sizeof(info->http_address));
    peer_body_put_text(out, info->redis_address, sizeof(info->redis_address));
    peer_body_put_text(out, info->version, sizeof(info->version));
    peer_body_put_flag(out, info->is_disk_low);
    bytes_put_u64(out, info->memory_bytes_max);
    bytes_put_u64(out, (uint64_t)info->eviction);
    if (info->told_more) {
        peer_body_put_flag(out, info->access.has_password);
        bytes_put_u64(out, (uint64_t)info->wall_ms);
        bytes_put_u64(out, info->replicas_up);
        bytes_put_u64(out, info->echo.sent_us);
        bytes_put_u64(out, info->echo.echoed_us);
        bytes_put_u64(out, info->echo.held_us);
        bytes_put_u64(out, info->tls_port);
        peer_body_put_flag(out, info->is_out_of_service);
        peer_body_put_text(out, info->sentinel_address, sizeof(info->sentinel_address));
        peer_body_put_flag(out, info->is_save_behind);
        bytes_put_u64(out, (uint64_t)info->memory.source);
        bytes_put_u64(out, info->memory.limit_bytes);
        bytes_put_u64(out, info->memory.capacity_bytes);
        bytes_put_u64(out, info->memory.available_bytes);
        peer_body_put_text(out, info->https_address, sizeof(info->https_address));
        peer_body_put_flag(out, info->is_http_closed);
        peer_body_put_flag(out, info->placement.is_known);
        bytes_put_u64(out, info->placement.priority);
        peer_body_put_text(out, info->placement.zone, sizeof(info->placement.zone));
        peer_body_put_flag(out, info->candidacy.can_lead);
        bytes_put_u64(out, info->candidacy.start_id);
        bytes_put_u64(out, info->candidacy.manual_term);
        peer_body_put_text(out, info->access.password_hash, ACCESS_HASH_BYTES);
        peer_body_put_flag(out, info->access.needs_certificate);
        bytes_put_u64(out, info->words_fingerprint);
        bytes_put_u64(out, info->state_index);
        bytes_put_u64(out, info->is_disk_critical);
        bytes_put_u64(out, info->retained_index);
        bytes_put_u64(out, info->is_behind);
        bytes_put_u64(out, info->lag_ms);
        bytes_put_u64(out, info->data_bytes);
        bytes_put_u64(out, info->next_index);
        bytes_put_u64(out, info->archivers);
        bytes_put_u32(out, info->lacks_vote);
        bytes_put_u32(out, info->lacks_state);
    }
}

/* A later version may know further sources. */
static void get_memory(struct bytes_reader *reader, struct peer_memory *out)
{
    uint64_t source = bytes_get_u64(reader);
    out->source =
        source <= PEER_MEMORY_RLIMIT_AS ? (enum peer_memory_source)source : PEER_MEMORY_UNKNOWN;
    out->limit_bytes = bytes_get_u64(reader);
    out->capacity_bytes = bytes_get_u64(reader);
    out->available_bytes = bytes_get_u64(reader);
}

/* A later version may allow more. Its zone is then dropped, because zones are printed unescaped. */
static void get_placement(struct bytes_reader *reader, struct placement *out)
{
    out->is_known = peer_body_get_flag(reader);
    uint64_t priority = bytes_get_u64(reader);
    out->priority = priority < PLACEMENT_PRIORITY_MAX ? (uint32_t)priority : PLACEMENT_PRIORITY_MAX;
    peer_body_get_text(reader, out->zone, sizeof(out->zone));
    if (reader->bad || !placement_is_zone(slice_of_string(out->zone))) {
        out->zone[0] = '\0';
    }
}

/* The end of a node info, which may be longer than this version knows. */
static void get_more_info(struct bytes_reader *reader, struct peer_node_info *out)
{
    out->told_more = true;
    out->access.has_password = peer_body_get_flag(reader);
    out->wall_ms = (int64_t)bytes_get_u64(reader);
    out->replicas_up = (uint32_t)bytes_get_u64(reader);
    if (bytes_left(reader) > 0) { /* An earlier version ends here. */
        out->echo.sent_us = bytes_get_u64(reader);
        out->echo.echoed_us = bytes_get_u64(reader);
        out->echo.held_us = bytes_get_u64(reader);
    }
    if (bytes_left(reader) > 0) { /* Likewise. */
        out->tls_port = (uint16_t)bytes_get_u64(reader);
    }
    if (bytes_left(reader) > 0) { /* Likewise. */
        out->is_out_of_service = peer_body_get_flag(reader);
        peer_body_get_text(reader, out->sentinel_address, sizeof(out->sentinel_address));
    }
    if (bytes_left(reader) > 0) { /* Likewise. */
        out->is_save_behind = peer_body_get_flag(reader);
    }
    if (bytes_left(reader) > 0) { /* Version 0.2.0 ends here. */
        get_memory(reader, &out->memory);
    }
    if (bytes_left(reader) > 0) {
        peer_body_get_text(reader, out->https_address, sizeof(out->https_address));
        out->is_http_closed = peer_body_get_flag(reader);
    }
    if (bytes_left(reader) > 0) {
        get_placement(reader, &out->placement);
        out->candidacy.can_lead = peer_body_get_flag(reader);
        out->candidacy.start_id = bytes_get_u64(reader);
        out->candidacy.manual_term = bytes_get_u64(reader);
    }
    if (bytes_left(reader) > 0) { /* Version 0.3.0 ends here. */
        peer_body_get_text(reader, out->access.password_hash, ACCESS_HASH_BYTES);
        out->access.needs_certificate = peer_body_get_flag(reader);
    }
    if (bytes_left(reader) > 0) { /* Version 0.5.0 ends here. */
        out->words_fingerprint = (uint32_t)bytes_get_u64(reader);
        out->state_index = bytes_get_u64(reader);
        out->is_disk_critical = bytes_get_u64(reader) != 0;
        out->retained_index = bytes_get_u64(reader);
        out->is_behind = bytes_get_u64(reader) != 0;
        out->lag_ms = bytes_get_u64(reader);
        out->data_bytes = bytes_get_u64(reader);
        out->next_index = bytes_get_u64(reader);
        out->archivers = (uint32_t)bytes_get_u64(reader);
        out->lacks_vote = bytes_get_u32(reader) != 0;
        out->lacks_state = bytes_get_u32(reader) != 0;
    }
    (void)bytes_get_bytes(reader, bytes_left(reader));
}

bool peer_body_get_node_info(struct bytes_reader *reader, struct peer_node_info *out)
{
    peer_body_get_text(reader, out->name, sizeof(out->name));
    peer_body_get_text(reader, out->raft_address, sizeof(out->raft_address));
    peer_body_get_text(reader, out->http_address, sizeof(out->http_address));
    peer_body_get_text(reader, out->redis_address, sizeof(out->redis_address));
    peer_body_get_text(reader, out->version, sizeof(out->version));
    out->is_disk_low = peer_body_get_flag(reader);
    out->memory_bytes_max = bytes_get_u64(reader);
    uint64_t eviction = bytes_get_u64(reader);
    out->eviction = (enum peer_eviction)eviction;
    out->told_more = false;
    out->access = (struct access_rules){0};
    out->wall_ms = 0;
    out->replicas_up = 0;
    out->echo = (struct peer_echo){0};
    out->tls_port = 0;
    out->is_out_of_service = false;
    out->sentinel_address[0] = '\0';
    out->is_save_behind = false;
    out->memory = (struct peer_memory){0};
    out->https_address[0] = '\0';
    out->is_http_closed = false;
    out->placement = (struct placement){0};
    out->candidacy = (struct peer_candidacy){0};
    out->words_fingerprint = 0;
    out->state_index = 0;
    out->is_disk_critical = false;
    out->retained_index = 0;
    out->is_behind = false;
    out->lag_ms = 0;
    out->data_bytes = 0;
    out->next_index = 0;
    out->archivers = 0;
    out->lacks_vote = false;
    out->lacks_state = false;
    if (bytes_left(reader) > 0) {
        get_more_info(reader, out);
    }
    return !reader->bad && eviction <= PEER_EVICTS_ALL;
}

void peer_body_put_snapshot_wanted(struct buf *out, const uint64_t *index)
{
    bytes_put_u64(out, *index);
}

bool peer_body_get_snapshot_wanted(struct bytes_reader *reader, uint64_t *out)
{
    *out = bytes_get_u64(reader);
    return !reader->bad;
}

void peer_body_put_state_hash(struct buf *out, const struct peer_state_hash *hash)
{
    bytes_put_u64(out, hash->index);
    bytes_put_u64(out, hash->hash);
}

bool peer_body_get_state_hash(struct bytes_reader *reader, struct peer_state_hash *out)
{
    out->index = bytes_get_u64(reader);
    out->hash = bytes_get_u64(reader);
    return !reader->bad;
}

void peer_body_put_remembered(struct buf *out, const struct raft_memory *memory)
{
    bytes_put_u64(out, memory->disk_id);
    bytes_put_u64(out, memory->term);
    bytes_put_u64(out, memory->index);
}

bool peer_body_get_remembered(struct bytes_reader *reader, struct raft_memory *out)
{
    out->disk_id = bytes_get_u64(reader);
    out->term = bytes_get_u64(reader);
    out->index = bytes_get_u64(reader);
    bool is_acknowledged = out->term != 0;
    return !reader->bad && (out->index != 0) == is_acknowledged &&
           (out->disk_id != 0 || !is_acknowledged);
}

void peer_body_put_script_kill(struct buf *out, const struct peer_script_kill *kill)
{
    bytes_put_u64(out, kill->index);
    if (kill->script != 0) {
        bytes_put_u64(out, kill->script);
    }
}

bool peer_body_get_script_kill(struct bytes_reader *reader, struct peer_script_kill *out)
{
    out->index = bytes_get_u64(reader);
    const bool has_script = bytes_left(reader) > 0;
    out->script = has_script ? bytes_get_u64(reader) : 0;
    return !reader->bad && out->index != 0 && has_script == (out->script != 0);
}

void peer_body_put(struct buf *out, const struct peer_message *message)
{
    switch (message->type) {
    case PEER_MESSAGE_RAFT:
        ASSERT(!"a raft message: peer_body_put_raft");
#define MESSAGE_FRAME(id, number, bytes, more, urgency, level, said, field, ...)                   \
    case PEER_MESSAGE_##id:                                                                        \
        peer_body_put_##field(out, &message->field);                                               \
        break;
#include "wire/peer_frames.h"
    }
}

bool peer_body_get(struct bytes_reader *reader, enum peer_frame_type type,
                   struct peer_message *message)
{
    message->type = (enum peer_message_type)0;
    switch (type) {
#define MESSAGE_FRAME(id, number, bytes, more, urgency, level, said, field, ...)                   \
    case PEER_FRAME_##id:                                                                          \
        message->type = PEER_MESSAGE_##id;                                                         \
        return peer_body_get_##field(reader, &message->field) && bytes_left(reader) == 0;
#define RAFT_FRAME(id, ...)                                                                        \
    case PEER_FRAME_##id:                                                                          \
        break;
#define TERM_FRAME RAFT_FRAME
#define CARRIER_FRAME RAFT_FRAME
#include "wire/peer_frames.h"
    }
    return false;
}
