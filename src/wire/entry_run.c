/* entry_run.c -- see entry_run.h. */
#include "wire/entry_run.h"

#include "base/assert.h"

void entry_run_put_head(struct buf *run, const struct entry_run_head *head)
{
    bytes_put_varint(run, head->index);
    bytes_put_varint(run, head->term);
    bytes_put_u8(run, (uint8_t)head->type);
    bytes_put_varint(run, head->payload_bytes);
}

void entry_run_put(struct buf *run, const struct raft_entry *entry)
{
    ASSERT(entry->dropped_bytes == 0);
    struct slice payload = blob_slice(entry->payload);
    entry_run_put_head(run, &(struct entry_run_head){.index = entry->index,
                                                     .term = entry->term,
                                                     .type = entry->type,
                                                     .payload_bytes = (uint32_t)payload.size});
    buf_append(run, payload.bytes, payload.size);
}

bool entry_run_get_head(struct bytes_reader *reader, struct entry_run_head *head)
{
    head->index = bytes_get_varint(reader);
    head->term = bytes_get_varint(reader);
    uint8_t type = bytes_get_u8(reader);
    uint64_t payload_bytes = bytes_get_varint(reader);
    head->type = (enum raft_entry_type)type;
    head->payload_bytes = (uint32_t)payload_bytes;
    if (head->index == 0 || raft_entry_type_text(type) == NULL || payload_bytes > UINT32_MAX) {
        reader->bad = true;
    }
    return !reader->bad;
}

bool entry_run_next(struct bytes_reader *reader, struct entry_run_head *head, struct slice *payload)
{
    if (bytes_left(reader) == 0 || !entry_run_get_head(reader, head)) {
        return false;
    }
    *payload = bytes_get_bytes(reader, head->payload_bytes);
    return !reader->bad;
}

struct raft_entry entry_run_copy(const struct entry_run_head *head, struct slice payload)
{
    return (struct raft_entry){.index = head->index,
                               .term = head->term,
                               .type = head->type,
                               .payload = payload.size == 0 ? NULL : blob_copy(payload)};
}
