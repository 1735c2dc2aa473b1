/* held_news.c -- see held_news.h. */
#include "client/pubsub/held_news.h"

#include "base/mem.h"

/* As for the event tape. */
enum { TAPE_BYTES_MAX = 128 * 1024 * 1024 };

void held_news_deinit(struct held_news *held)
{
    buf_deinit(&held->tape);
    mem_free(held->sections);
}

bool held_news_hold(struct held_news *held, const struct news *news)
{
    /* A read waits only so that it does not overtake a change. */
    if (held->sections_count == 0 || (news->kind == NEWS_READ && buf_size(&held->tape) == 0)) {
        return false;
    }
    if (buf_size(&held->tape) > TAPE_BYTES_MAX) {
        held->has_overflowed = true;
        return true;
    }
    bytes_put_u8(&held->tape, (uint8_t)news->kind);
    bytes_put_u8(&held->tape, news->flag);
    bytes_put_varint(&held->tape, news->number);
    bytes_put_slice(&held->tape, news->key);
    bytes_put_slice(&held->tape, news->message);
    return true;
}

bool held_news_next(struct bytes_reader *tape, struct news *out)
{
    if (bytes_left(tape) == 0) {
        return false;
    }
    out->kind = (enum news_kind)bytes_get_u8(tape);
    out->flag = bytes_get_u8(tape) != 0;
    out->number = bytes_get_varint(tape);
    out->key = bytes_get_slice(tape);
    out->message = bytes_get_slice(tape);
    return true;
}
