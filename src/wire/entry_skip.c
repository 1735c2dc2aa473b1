/* entry_skip.c -- see entry_skip.h. */
#include "wire/entry_skip.h"

#include "base/assert.h"

void entry_skip_put(struct buf *out, const struct entry_header *header,
                    const struct command_position *position)
{
    ASSERT(header->kind == ENTRY_SKIP);
    ASSERT(header->batches_count == 0);
    entry_payload_set_header(buf_reserve(out, ENTRY_PAYLOAD_HEADER_BYTES), header);
    buf_commit(out, ENTRY_PAYLOAD_HEADER_BYTES);
    bytes_put_u64(out, position->index);
    bytes_put_u32(out, position->offset);
    bytes_put_u32(out, 0);
}

enum result entry_skip_get(struct bytes_reader *reader, struct command_position *out)
{
    struct bytes_reader copy = *reader;
    struct command_position position = {.index = bytes_get_u64(&copy)};
    position.offset = bytes_get_u32(&copy);
    uint32_t zero = bytes_get_u32(&copy);
    if (copy.bad || position.index == 0 || position.offset == 0 || zero != 0 ||
        bytes_left(&copy) > 0) {
        return RESULT_CORRUPT;
    }
    *out = position;
    *reader = copy;
    return RESULT_OK;
}

bool entry_skip_find(struct slice payload, struct command_position *out)
{
    struct bytes_reader reader = bytes_reader_of(payload);
    struct entry_header header;
    return entry_payload_get_header(&reader, &header) == RESULT_OK && header.kind == ENTRY_SKIP &&
           entry_skip_get(&reader, out) == RESULT_OK;
}
