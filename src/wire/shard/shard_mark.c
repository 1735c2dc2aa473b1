/* shard_mark.c -- see shard_mark.h. */
#include "wire/shard/shard_mark.h"

#include "wire/entry_payload.h"

struct shard_step shard_mark_encode(const struct shard_mark *mark, struct buf *bytes)
{
    bytes_put_varint(bytes, mark->tag);
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if ((mark->members >> i & 1) != 0) {
            bytes_put_varint(bytes, i);
            bytes_put_varint(bytes, mark->tags[i]);
        }
    }
    return (struct shard_step){.type = STEP_MARK,
                               .shard = mark->shard,
                               .token = mark->number,
                               .chunk = mark->previous,
                               .time_ms = mark->time_ms,
                               .index = mark->applied_index,
                               .keys = mark->has_lead ? mark->lead_ms + UINT64_C(1) : 0,
                               .definitions = mark->basis,
                               .request = mark->optional,
                               .bytes = buf_slice(bytes)};
}

bool shard_mark_read_step(const struct raft_entry *entry, struct shard_step *out)
{
    struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
    struct entry_header header;
    return entry->type == RAFT_ENTRY_COMMAND &&
           entry_payload_get_header(&reader, &header) == RESULT_OK && header.kind == ENTRY_SHARD &&
           shard_step_decode(&reader, out) == RESULT_OK;
}

bool shard_mark_read(const struct raft_entry *entry, struct shard_mark *out)
{
    struct shard_step step;
    if (!shard_mark_read_step(entry, &step) || step.type != STEP_MARK) {
        return false;
    }
    struct bytes_reader reader = bytes_reader_of(step.bytes);
    *out = (struct shard_mark){.number = step.token,
                               .previous = step.chunk,
                               .time_ms = step.time_ms,
                               .has_lead = step.keys != 0,
                               .lead_ms = (uint16_t)(step.keys - (step.keys != 0)),
                               .applied_index = step.index,
                               .shard = step.shard,
                               .basis = step.definitions,
                               .optional = step.request,
                               .tag = shard_number_decode(&reader, UINT32_MAX)};
    while (!reader.bad && bytes_left(&reader) > 0) {
        uint32_t member = shard_number_decode(&reader, LIMIT_SHARDS);
        out->members |= UINT64_C(1) << member;
        out->tags[member] = shard_number_decode(&reader, UINT32_MAX);
    }
    return !reader.bad;
}

bool shard_mark_is_for_archive(const struct raft_entry *entry)
{
    struct shard_step step;
    return shard_mark_read_step(entry, &step) && shard_step_is_for_archive(step.type);
}
