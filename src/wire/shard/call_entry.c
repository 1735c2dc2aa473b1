/* call_entry.c -- see call_entry.h. */
#include "wire/shard/call_entry.h"

void call_entry_put_head(struct buf *out, const struct call_entry *entry)
{
    call_header_put(out, &entry->header);
    bytes_put_varint(out, (uint64_t)entry->lacks_mark << 32 | entry->conditions);
    buf_append_slice(out, entry->refusal);
}

bool call_entry_get(const struct command_arguments *arguments, struct call_entry *out)
{
    if (!call_entry_is(arguments)) {
        return false;
    }
    struct bytes_reader reader = bytes_reader_of(arguments->slices[1]);
    call_header_get(&reader, &out->header);
    const uint64_t bits = bytes_get_varint(&reader);
    out->conditions = (uint32_t)bits;
    out->lacks_mark = bits >> 32 != 0;
    out->refusal = bytes_get_bytes(&reader, bytes_left(&reader));
    out->bytes = arguments->slices[2];
    return !reader.bad && call_decode(out->bytes, &out->call);
}

const char *call_kind_name(enum call_kind kind)
{
    static const char *const names[CALL_KINDS] = {
        [CALL_READ] = "read",     [CALL_RUN] = "run",       [CALL_LOCK] = "lock",
        [CALL_FINISH] = "finish", [CALL_UNLOCK] = "unlock", [CALL_RESOLVE] = "resolve",
        [CALL_FORGET] = "forget", [CALL_KEEP] = "keep",     [CALL_STEP] = "step"};
    return names[kind];
}
