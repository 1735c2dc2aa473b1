/* shard_definitions.c -- see shard_definitions.h. A later version may append fields. */
#include "wire/shard/shard_definitions.h"

void definition_call_encode(const struct definition_call *call, struct buf *out)
{
    bytes_put_varint(out, call->request);
    bytes_put_varint(out, call->ticket);
    bytes_put_varint(out, call->node);
    bytes_put_slice(out, call->user);
    bytes_put_slice(out, call->words);
}

bool definition_call_decode(struct slice bytes, struct definition_call *out)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    out->request = bytes_get_varint(&reader);
    out->ticket = bytes_get_varint(&reader);
    out->node = bytes_get_varint(&reader);
    out->user = bytes_get_slice(&reader);
    out->words = bytes_get_slice(&reader);
    return !reader.bad;
}

void definition_answer_encode(const struct definition_answer *answer, struct buf *out)
{
    bytes_put_varint(out, answer->request);
    bytes_put_varint(out, answer->ticket);
    bytes_put_varint(out, answer->version);
    bytes_put_varint(out, answer->lacking);
    bytes_put_slice(out, answer->reply);
}

bool definition_answer_decode(struct slice bytes, struct definition_answer *out)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    out->request = bytes_get_varint(&reader);
    out->ticket = bytes_get_varint(&reader);
    out->version = bytes_get_varint(&reader);
    out->lacking = shard_number_decode(&reader, SHARD_NONE + 1);
    out->reply = bytes_get_slice(&reader);
    return !reader.bad && out->ticket != 0;
}
