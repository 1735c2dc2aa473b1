/* search_memo.c -- see search_memo.h. */
#include "replica/lend/search_memo.h"

#include "wire/entry_payload.h"

void search_question_put(struct buf *list, const struct search_question *question)
{
    bytes_put_u8(list, question->protocol == REPLY_RESP3);
    bytes_put_slice(list, question->command);
}

bool search_question_next(struct bytes_reader *list, struct search_question *out)
{
    if (bytes_left(list) == 0) {
        return false;
    }
    out->protocol = bytes_get_u8(list) != 0 ? REPLY_RESP3 : REPLY_RESP2;
    out->command = bytes_get_slice(list);
    return true;
}

void search_memo_clear(struct search_memo *memo)
{
    buf_deinit(&memo->answered);
    buf_deinit(&memo->wanted);
    *memo = (struct search_memo){.next = 0};
}

void search_memo_rewind(struct search_memo *memo, size_t at)
{
    memo->next = at;
    buf_clear(&memo->wanted);
}

static bool take_reply(struct search_memo *memo, const struct search_question *asked,
                       struct reply *reply)
{
    struct bytes_reader reader = bytes_reader_of(buf_slice(&memo->answered));
    struct search_question known;
    if (memo->next == buf_size(&memo->answered)) {
        return false;
    }
    (void)bytes_get_bytes(&reader, memo->next);
    if (!search_question_next(&reader, &known) || known.protocol != asked->protocol ||
        !slice_equals(known.command, asked->command)) {
        return false;
    }
    buf_append_slice(reply->out, bytes_get_slice(&reader));
    memo->next = buf_size(&memo->answered) - bytes_left(&reader);
    return true;
}

bool search_memo_reply(struct search_memo *memo, const struct command_context *run)
{
    struct buf command = {0};
    batch_put_command(&command, run->database, run->arguments, run->arguments_count);
    const struct search_question question = {run->reply->protocol, buf_slice(&command)};
    const bool is_known = take_reply(memo, &question, run->reply);
    if (!is_known) {
        buf_truncate(&memo->answered, memo->next);
        search_question_put(&memo->wanted, &question);
    }
    buf_deinit(&command);
    return is_known;
}

void search_memo_add(struct search_memo *memo, const struct search_question *question,
                     struct slice reply)
{
    search_question_put(&memo->answered, question);
    bytes_put_slice(&memo->answered, reply);
}
