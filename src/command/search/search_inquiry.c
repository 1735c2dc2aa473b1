/* search_inquiry.c -- see search_inquiry.h. */
#include "command/search/search_inquiry.h"

#include "base/bytes.h"

void search_inquiry_deinit(struct search_inquiry *inquiry)
{
    buf_deinit(&inquiry->brief);
    buf_deinit(&inquiry->next);
    cursor_deinit(&inquiry->draft);
    buf_deinit(&inquiry->command);
    buf_deinit(&inquiry->profile);
    *inquiry = (struct search_inquiry){0};
}

struct search_inquiry search_inquiry_take(struct search_inquiry *inquiry)
{
    const struct search_inquiry taken = *inquiry;
    *inquiry = (struct search_inquiry){0};
    return taken;
}

void search_inquiry_ask(struct search_inquiry *inquiry, const struct search_brief *brief)
{
    struct buf *out = &inquiry->next;
    inquiry->asks_again = true;
    buf_clear(out);
    bytes_put_varint(out, brief->task);
    bytes_put_slice(out, brief->statistics);
    bytes_put_slice(out, brief->first_key);
    bytes_put_slice(out, brief->keys);
    bytes_put_slice(out, brief->marks);
    bytes_put_varint(out, brief->wanted);
    bytes_put_varint(out, brief->bytes_max);
    bytes_put_varint(out, brief->total);
    bytes_put_varint(out, brief->number);
}

bool search_inquiry_advance(struct search_inquiry *inquiry)
{
    if (!inquiry->asks_again) {
        return false;
    }
    buf_deinit(&inquiry->brief);
    inquiry->brief = inquiry->next;
    buf_init(&inquiry->next);
    inquiry->has_briefs = true;
    inquiry->asks_again = false;
    return true;
}

bool search_inquiry_brief(const struct search_inquiry *inquiry, struct search_brief *out)
{
    *out = (struct search_brief){.task = inquiry->has_briefs ? ROUND_ANY : ROUND_ROWS};
    if (buf_size(&inquiry->brief) == 0) {
        return true;
    }
    struct bytes_reader reader = bytes_reader_of(buf_slice(&inquiry->brief));
    const uint64_t task = bytes_get_varint(&reader);
    out->task = task > ROUND_LOAD ? ROUND_ANY : (enum round_task)task;
    out->statistics = bytes_get_slice(&reader);
    out->first_key = bytes_get_slice(&reader);
    out->keys = bytes_get_slice(&reader);
    out->marks = bytes_get_slice(&reader);
    out->wanted = bytes_get_varint(&reader);
    out->bytes_max = bytes_get_varint(&reader);
    out->total = bytes_get_varint(&reader);
    out->number = bytes_get_varint(&reader);
    return !reader.bad && task <= ROUND_LOAD;
}

bool search_inquiry_is_optional(const struct search_inquiry *inquiry)
{
    struct search_brief brief;
    return search_inquiry_brief(inquiry, &brief) && search_brief_is_optional(&brief);
}

bool search_inquiry_fall_back(struct search_inquiry *inquiry)
{
    struct search_brief brief;
    if (!search_inquiry_brief(inquiry, &brief) || !search_brief_is_optional(&brief)) {
        return false;
    }
    cursor_deinit(&inquiry->draft);
    search_inquiry_ask(inquiry,
                       &(struct search_brief){.task = ROUND_KEYS, .statistics = brief.statistics});
    return true;
}
