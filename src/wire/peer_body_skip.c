/* peer_body_skip.c -- the bodies of the frames about QUORUM SKIP. */
#include "wire/peer_body.h"

void peer_body_put_skip_request(struct buf *out, const struct peer_skip_request *skip_request)
{
    bytes_put_u64(out, skip_request->number);
    bytes_put_u64(out, skip_request->index);
    peer_body_put_flag(out, skip_request->force);
}

bool peer_body_get_skip_request(struct bytes_reader *reader, struct peer_skip_request *out)
{
    out->number = bytes_get_u64(reader);
    out->index = bytes_get_u64(reader);
    out->force = peer_body_get_flag(reader);
    return !reader->bad;
}

void peer_body_put_skip_answer(struct buf *out, const struct peer_skip_answer *skip_answer)
{
    bytes_put_u64(out, skip_answer->number);
    bytes_put_u64(out, skip_answer->detail);
    bytes_put_u64(out, skip_answer->outcome);
}

bool peer_body_get_skip_answer(struct bytes_reader *reader, struct peer_skip_answer *out)
{
    out->number = bytes_get_u64(reader);
    out->detail = bytes_get_u64(reader);
    uint64_t outcome = bytes_get_u64(reader);
    if (reader->bad || outcome > SKIP_UNKNOWN) {
        return false;
    }
    out->outcome = (enum skip_outcome)outcome;
    return true;
}

void peer_body_put_skip_survey(struct buf *out, const struct peer_skip_survey *skip_survey)
{
    bytes_put_u64(out, skip_survey->index);
    bytes_put_u32(out, skip_survey->hold_ms);
    peer_body_put_zeros(out, 4);
}

bool peer_body_get_skip_survey(struct bytes_reader *reader, struct peer_skip_survey *out)
{
    out->index = bytes_get_u64(reader);
    out->hold_ms = bytes_get_u32(reader);
    peer_body_get_zeros(reader, 4);
    return !reader->bad;
}

void peer_body_put_skip_report(struct buf *out, const struct peer_skip_report *skip_report)
{
    bytes_put_u64(out, skip_report->survey_index);
    bytes_put_u64(out, skip_report->commit_index);
    bytes_put_u64(out, skip_report->applied_index);
    bytes_put_u64(out, skip_report->index);
    bytes_put_u32(out, skip_report->offset);
    bytes_put_u32(out, skip_report->state);
}

bool peer_body_get_skip_report(struct bytes_reader *reader, struct peer_skip_report *out)
{
    out->survey_index = bytes_get_u64(reader);
    out->commit_index = bytes_get_u64(reader);
    out->applied_index = bytes_get_u64(reader);
    out->index = bytes_get_u64(reader);
    out->offset = bytes_get_u32(reader);
    uint32_t state = bytes_get_u32(reader);
    if (reader->bad || state > APPLY_NO_STATE || (out->index == 0) != (out->offset == 0)) {
        return false;
    }
    out->state = (enum apply_state)state;
    return true;
}

void peer_body_put_skip_notice(struct buf *out, const struct peer_skip_notice *skip_notice)
{
    bytes_put_u64(out, skip_notice->index);
    bytes_put_u64(out, skip_notice->skip_index);
}

bool peer_body_get_skip_notice(struct bytes_reader *reader, struct peer_skip_notice *out)
{
    out->index = bytes_get_u64(reader);
    out->skip_index = bytes_get_u64(reader);
    return !reader->bad && out->index > 0 && out->index < out->skip_index;
}
