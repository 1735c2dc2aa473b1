/* shard_message.c -- see shard_message.h. */
#include "wire/shard/shard_message.h"

#include "base/assert.h"
#include "base/level.h"

enum { FLOW_IS_PAUSED = 1, FLOW_IS_DELAYED = 2, FLOW_IS_STALLED = 4 };

enum { FORMAT = 1, FORMAT_EXTENDED = 2, HOPS_END = 256 };

static void put_extension(const struct shard_message *message, struct buf *out)
{
    enum { ONE_BYTE_VARINT_END = 128 };
    bytes_put_u8(out, FORMAT_EXTENDED);
    bytes_put_u8(out, 0); /* the size */
    size_t start = buf_size(out);
    generation_position_encode(&message->position, out);
    bytes_put_varint(out, message->sent_ms);
    bytes_put_varint(out, message->flow.number);
    bytes_put_varint(out, message->flow.acknowledged);
    bytes_put_varint(out, message->flow.lost);
    bytes_put_varint(out, message->flow.echo_ms);
    bytes_put_varint(out, (message->flow.is_paused ? FLOW_IS_PAUSED : 0) |
                              (message->flow.is_delayed ? FLOW_IS_DELAYED : 0) |
                              (message->flow.is_stalled ? FLOW_IS_STALLED : 0));
    bytes_put_varint(out, message->mark);
    ASSERT(buf_size(out) - start < ONE_BYTE_VARINT_END);
    out->bytes[out->head + start - 1] = (uint8_t)(buf_size(out) - start);
}

/* Returns a reader after the extension. The extension is empty if the message has none. */
static struct bytes_reader split_extension(struct slice bytes, struct slice *extension)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    bool is_extended = bytes_get_u8(&reader) == FORMAT_EXTENDED;
    *extension = is_extended ? bytes_get_slice(&reader) : slice_of(NULL, 0);
    return is_extended ? reader : bytes_reader_of(bytes);
}

struct slice shard_message_for_level(struct slice bytes, uint32_t level)
{
    if (level >= LEVEL_GENERATIONS) {
        return bytes;
    }
    struct slice extension;
    struct bytes_reader reader = split_extension(bytes, &extension);
    return bytes_get_bytes(&reader, bytes_left(&reader));
}

void shard_message_encode(const struct shard_message *message, struct buf *out)
{
    put_extension(message, out);
    bytes_put_u8(out, FORMAT);
    bytes_put_varint(out, message->type);
    bytes_put_varint(out, message->hops);
    shard_id_encode(&message->cluster, out);
    shard_id_encode(&message->sender, out);
    shard_id_encode(&message->first, out);
    bytes_put_varint(out, message->has_password);
    bytes_put_varint(out, message->from);
    bytes_put_varint(out, message->to);
    bytes_put_slice(out, slice_of_string(message->address));
    buf_append_slice(out, message->body);
}

bool shard_message_decode(struct slice bytes, struct shard_message *out)
{
    struct slice extension;
    struct bytes_reader reader = split_extension(bytes, &extension);
    bool is_known = bytes_get_u8(&reader) == FORMAT;
    out->type = (enum shard_message_type)shard_number_decode(&reader, SHARD_MESSAGE_TYPES);
    out->hops = shard_number_decode(&reader, HOPS_END);
    shard_id_decode(&reader, &out->cluster);
    shard_id_decode(&reader, &out->sender);
    shard_id_decode(&reader, &out->first);
    out->has_password = shard_number_decode(&reader, 2) == 1;
    out->from = shard_number_decode(&reader, LIMIT_SHARDS);
    out->to = shard_number_decode(&reader, LIMIT_SHARDS);
    shard_text_decode(&reader, out->address, sizeof(out->address));
    out->body = bytes_get_bytes(&reader, bytes_left(&reader));
    out->position = (struct generation_position){.generation.group = out->sender};
    struct bytes_reader extended = bytes_reader_of(extension);
    if (extension.size > 0) {
        generation_position_decode(&extended, &out->position);
    }
    out->sent_ms = 0;
    out->flow = (struct shard_flow){.number = 0};
    if (bytes_left(&extended) > 0) {
        out->sent_ms = bytes_get_varint(&extended);
        out->flow.number = bytes_get_varint(&extended);
        out->flow.acknowledged = bytes_get_varint(&extended);
        out->flow.lost = bytes_get_varint(&extended);
        out->flow.echo_ms = bytes_get_varint(&extended);
        uint64_t flags = bytes_get_varint(&extended);
        out->flow.is_paused = (flags & FLOW_IS_PAUSED) != 0;
        out->flow.is_delayed = (flags & FLOW_IS_DELAYED) != 0;
        out->flow.is_stalled = (flags & FLOW_IS_STALLED) != 0;
    }
    out->mark = bytes_left(&extended) > 0 ? bytes_get_varint(&extended) : 0;
    return is_known && !reader.bad && !extended.bad;
}

void shard_keys_encode(const struct shard_keys *keys, struct buf *out)
{
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        bytes_put_varint(out, keys->all[i]);
        bytes_put_varint(out, keys->expiring[i]);
    }
}

void shard_keys_decode(struct bytes_reader *reader, struct shard_keys *out)
{
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        out->all[i] = bytes_get_varint(reader);
        out->expiring[i] = bytes_get_varint(reader);
    }
}

void shard_status_encode(const struct shard_status *status, struct buf *out)
{
    bytes_put_varint(out, status->term);
    bytes_put_varint(out, status->index);
    bytes_put_varint(out, status->catalog_version);
    bytes_put_varint(out, status->definitions);
    bytes_put_varint(out, status->definitions_staged);
    bytes_put_varint(out, status->definitions_history);
    struct move_report move = status->move;
    move.outcome = move_outcome_for_level(move.outcome, LEVEL_SHARDS);
    move_report_encode(&move, out);
    bytes_put_varint(out, status->is_purging);
    bytes_put_varint(out, status->has_conflict);
    bytes_put_varint(out, status->keys);
    shard_keys_encode(&status->database_keys, out);
    bytes_put_varint(out, status->memory_bytes);
    bytes_put_varint(out, status->memory_limit_bytes);
    bytes_put_varint(out, status->operations);
    bytes_put_varint(out, status->move_keys);
    bytes_put_varint(out, status->move_keys_sent);
    bytes_put_varint(out, status->leader);
    bytes_put_varint(out, status->serving);
    shard_roster_encode(&status->roster, out);
    if (status->has_access) {
        bytes_put_varint(out, status->access.has_password);
        bytes_put_slice(out, slice_of_string(status->access.password_hash));
        bytes_put_varint(out, status->access.needs_certificate);
        bytes_put_varint(out, status->is_access_complete);
        bytes_put_varint(out, status->level);
        bytes_put_varint(out, status->definitions_level);
        bytes_put_varint(out, status->obstacle);
        bytes_put_varint(out, status->move.outcome);
        bytes_put_varint(out, status->refuses_safe_eviction);
        bytes_put_varint(out, status->needs_maxdata);
        bytes_put_varint(out, status->words_fingerprint);
        bytes_put_varint(out, status->commit_ms);
        bytes_put_varint(out, status->is_busy);
        bytes_put_varint(out, status->archivers);
        if (status->knows_archives) {
            bytes_put_varint(out, status->archives);
            bytes_put_varint(out, status->archive_lag_ms);
        }
    }
}

/* A later version may append fields. */
bool shard_status_decode(struct slice bytes, struct shard_status *out)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    *out = (struct shard_status){.term = bytes_get_varint(&reader)};
    out->index = bytes_get_varint(&reader);
    out->catalog_version = bytes_get_varint(&reader);
    out->definitions = bytes_get_varint(&reader);
    out->definitions_staged = bytes_get_varint(&reader);
    out->definitions_history = bytes_get_varint(&reader);
    move_report_decode(&reader, &out->move);
    out->is_purging = shard_number_decode(&reader, 2) == 1;
    out->has_conflict = shard_number_decode(&reader, 2) == 1;
    out->keys = bytes_get_varint(&reader);
    shard_keys_decode(&reader, &out->database_keys);
    out->memory_bytes = bytes_get_varint(&reader);
    out->memory_limit_bytes = bytes_get_varint(&reader);
    out->operations = bytes_get_varint(&reader);
    out->move_keys = bytes_get_varint(&reader);
    out->move_keys_sent = bytes_get_varint(&reader);
    out->leader = bytes_get_varint(&reader);
    out->serving = shard_number_decode(&reader, 1u << LIMIT_MEMBERS);
    shard_roster_decode(&reader, &out->roster);
    out->has_access = bytes_left(&reader) > 0;
    if (out->has_access) {
        out->access.has_password = shard_number_decode(&reader, 2) == 1;
        shard_text_decode(&reader, out->access.password_hash, ACCESS_HASH_DIGITS + 1);
        out->access.needs_certificate = shard_number_decode(&reader, 2) == 1;
        out->is_access_complete = shard_number_decode(&reader, 2) == 1;
    }
    out->level = out->definitions_level = LEVEL_SHARDS;
    if (bytes_left(&reader) > 0) {
        out->level = shard_number_decode(&reader, UINT32_MAX);
        out->definitions_level = shard_number_decode(&reader, UINT32_MAX);
    }
    if (bytes_left(&reader) > 0) { /* a later version may know more values */
        uint64_t obstacle = bytes_get_varint(&reader);
        uint64_t outcome = bytes_get_varint(&reader);
        out->obstacle = obstacle < OBSTACLES ? (enum shard_obstacle)obstacle : OBSTACLE_NONE;
        out->move.outcome =
            outcome < MOVE_OUTCOMES ? (enum move_outcome)outcome : out->move.outcome;
        out->refuses_safe_eviction = bytes_get_varint(&reader) != 0;
        out->needs_maxdata = bytes_left(&reader) > 0 && bytes_get_varint(&reader) != 0;
        out->words_fingerprint = bytes_left(&reader) > 0 ? (uint32_t)bytes_get_varint(&reader) : 0;
        out->commit_ms = bytes_left(&reader) > 0 ? (uint32_t)bytes_get_varint(&reader) : 0;
        out->is_busy = bytes_left(&reader) > 0 && bytes_get_varint(&reader) != 0;
        out->archivers = bytes_left(&reader) > 0 ? (uint32_t)bytes_get_varint(&reader) : 0;
    }
    out->knows_archives = bytes_left(&reader) > 0;
    if (out->knows_archives) {
        out->archives = shard_number_decode(&reader, UINT32_MAX);
        out->archive_lag_ms = bytes_get_varint(&reader);
    }
    if (reader.bad) {
        shard_roster_deinit(&out->roster);
    }
    return !reader.bad;
}
