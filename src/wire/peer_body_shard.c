/* peer_body_shard.c -- the body of the frame between shards, which is opaque to the links. */
#include "wire/peer_body.h"

_Static_assert((int)PEER_BODY_SHARD_BYTES_MAX < (int)PEER_BODY_APPEND_BYTES_MAX,
               "reassembly accepts no frame that is larger than an append");

void peer_body_put_shard(struct buf *out, const struct slice *shard)
{
    buf_append_slice(out, *shard);
}

bool peer_body_get_shard(struct bytes_reader *reader, struct slice *out)
{
    *out = bytes_get_bytes(reader, bytes_left(reader));
    return !reader->bad;
}
