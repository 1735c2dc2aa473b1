/* peer_body_keys_used.c -- the body of the frame that reports reads for LRU and LFU eviction. */
#include "wire/peer_body.h"

enum { IS_COUNTING = 1, WANTS_ALL = 2 };

void peer_body_put_keys_used(struct buf *out, const struct peer_keys_used *keys_used)
{
    bytes_put_u64(out, (keys_used->is_counting ? IS_COUNTING : 0) |
                           (keys_used->wants_all ? WANTS_ALL : 0));
    buf_append_slice(out, keys_used->records);
}

bool peer_body_get_keys_used(struct bytes_reader *reader, struct peer_keys_used *out)
{
    uint64_t flags = bytes_get_u64(reader);
    *out = (struct peer_keys_used){(flags & IS_COUNTING) != 0,
                                   bytes_get_bytes(reader, bytes_left(reader)),
                                   (flags & WANTS_ALL) != 0};
    return !reader->bad && flags <= (IS_COUNTING | WANTS_ALL);
}
