/* peer_body_keys_used.c -- the body of the frame that reports reads for LRU and LFU eviction. */
#include "wire/peer_body.h"

void peer_body_put_keys_used(struct buf *out, const struct peer_keys_used *keys_used)
{
    bytes_put_u64(out, keys_used->is_counting);
    buf_append_slice(out, keys_used->records);
}

bool peer_body_get_keys_used(struct bytes_reader *reader, struct peer_keys_used *out)
{
    uint64_t is_counting = bytes_get_u64(reader);
    *out = (struct peer_keys_used){is_counting == 1, bytes_get_bytes(reader, bytes_left(reader))};
    return !reader->bad && is_counting <= 1;
}
