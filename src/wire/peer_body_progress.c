/* peer_body_progress.c -- the bodies of the frames that serve WAIT on a follower. */
#include "wire/peer_body.h"

void peer_body_put_progress_wanted(struct buf *out, const uint64_t *progress_wanted)
{
    bytes_put_u64(out, *progress_wanted);
}

bool peer_body_get_progress_wanted(struct bytes_reader *reader, uint64_t *out)
{
    *out = bytes_get_u64(reader);
    return !reader->bad;
}

void peer_body_put_progress(struct buf *out, const struct peer_progress *progress)
{
    bytes_put_u64(out, progress->term);
    for (uint64_t i = 0; i < progress->count; i++) {
        bytes_put_u64(out, progress->indexes[i]);
    }
}

bool peer_body_get_progress(struct bytes_reader *reader, struct peer_progress *out)
{
    *out = (struct peer_progress){.term = bytes_get_u64(reader)};
    while (!reader->bad && bytes_left(reader) > 0 && out->count < LIMIT_MEMBERS) {
        out->indexes[out->count++] = bytes_get_u64(reader);
    }
    return !reader->bad && bytes_left(reader) == 0;
}
