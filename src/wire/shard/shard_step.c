/* shard_step.c -- see shard_step.h. */
#include "wire/shard/shard_step.h"

void shard_step_encode(const struct shard_step *step, struct buf *out)
{
    bytes_put_varint(out, step->type);
    bytes_put_varint(out, step->shard);
    bytes_put_varint(out, step->outcome);
    bytes_put_varint(out, step->request);
    bytes_put_varint(out, step->move);
    bytes_put_varint(out, step->chunk);
    bytes_put_varint(out, (uint64_t)step->time_ms);
    bytes_put_varint(out, step->token);
    bytes_put_varint(out, step->index);
    bytes_put_varint(out, step->keys);
    bytes_put_varint(out, step->lasting_keys);
    bytes_put_varint(out, step->definitions);
    buf_append_slice(out, step->bytes);
}

enum result shard_step_decode(struct bytes_reader *reader, struct shard_step *out)
{
    uint64_t type = bytes_get_varint(reader);
    if (type >= STEP_TYPES) {
        return RESULT_VERSION;
    }
    out->type = (enum shard_step_type)type;
    out->shard = shard_number_decode(reader, LIMIT_SHARDS);
    out->outcome = (enum move_outcome)shard_number_decode(reader, MOVE_OUTCOMES);
    out->request = bytes_get_varint(reader);
    out->move = bytes_get_varint(reader);
    out->chunk = bytes_get_varint(reader);
    out->time_ms = (int64_t)bytes_get_varint(reader);
    out->token = bytes_get_varint(reader);
    out->index = bytes_get_varint(reader);
    out->keys = bytes_get_varint(reader);
    out->lasting_keys = bytes_get_varint(reader);
    out->definitions = bytes_get_varint(reader);
    out->bytes = bytes_get_bytes(reader, bytes_left(reader));
    /* Sums of two times must not overflow. */
    bool is_time = out->time_ms > INT64_MIN / 4 && out->time_ms < INT64_MAX / 4;
    return reader->bad || !is_time ? RESULT_CORRUPT : RESULT_OK;
}

const char *shard_step_name(enum shard_step_type type)
{
    static const char *const names[STEP_TYPES] = {[STEP_REGISTER] = "REGISTER",
                                                  [STEP_ROSTER] = "ROSTER",
                                                  [STEP_END] = "END",
                                                  [STEP_PLAN] = "PLAN",
                                                  [STEP_CANCEL] = "CANCEL",
                                                  [STEP_REMOVE] = "REMOVE",
                                                  [STEP_LOCK] = "LOCK",
                                                  [STEP_CATALOG] = "CATALOG",
                                                  [STEP_EXPORT] = "EXPORT",
                                                  [STEP_FREEZE] = "FREEZE",
                                                  [STEP_RELEASE] = "RELEASE",
                                                  [STEP_THAW] = "THAW",
                                                  [STEP_ABANDON] = "ABANDON",
                                                  [STEP_IMPORT] = "IMPORT",
                                                  [STEP_DATA] = "DATA",
                                                  [STEP_ACCEPT] = "ACCEPT",
                                                  [STEP_REJECT] = "REJECT",
                                                  [STEP_PURGE] = "PURGE",
                                                  [STEP_DEFINITIONS] = "DEFINITIONS",
                                                  [STEP_DEFER_COMMITS] = "DEFER-COMMITS",
                                                  [STEP_ALLOW_COMMITS] = "ALLOW-COMMITS",
                                                  [STEP_GENERATION] = "GENERATION",
                                                  [STEP_REJECTION] = "REJECTION",
                                                  [STEP_RECORDS] = "RECORDS",
                                                  [STEP_MARK] = "MARK",
                                                  [STEP_ARCHIVED] = "ARCHIVED",
                                                  [STEP_FENCE] = "FENCE",
                                                  [STEP_ADOPT] = "ADOPT",
                                                  [STEP_LOAD] = "LOAD",
                                                  [STEP_OPEN] = "OPEN",
                                                  [STEP_DRAIN] = "DRAIN",
                                                  [STEP_SUMMARY] = "SUMMARY"};
    return names[type];
}
