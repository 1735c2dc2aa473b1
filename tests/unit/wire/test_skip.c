/* test_skip.c -- the log entry and the frames of QUORUM SKIP. */
#include "lib/unit.h"
#include "wire/entry_skip.h"
#include "wire/peer_body.h"

UNIT_TEST(wire_skip, an_entry_is_read_back_and_damage_is_refused)
{
    struct buf out = {0};
    struct command_position read = {0, 0};
    entry_skip_put(&out, &(struct entry_header){.kind = ENTRY_SKIP},
                   &(struct command_position){77, 56});
    struct slice payload = buf_slice(&out);
    CU_ASSERT_EQUAL(payload.bytes[0], 5);
    CU_ASSERT_EQUAL(entry_payload_judge(payload), RESULT_OK);
    CU_ASSERT(entry_skip_find(payload, &read) && read.index == 77 && read.offset == 56);
    for (size_t size = 0; size < payload.size; size++) {
        CU_ASSERT_EQUAL(entry_payload_judge(slice_of(payload.bytes, size)), RESULT_CORRUPT);
    }
    buf_append_byte(&out, 0);
    CU_ASSERT_FALSE(entry_skip_find(buf_slice(&out), &read));
    buf_clear(&out);
    entry_skip_put(&out, &(struct entry_header){.kind = ENTRY_SKIP},
                   &(struct command_position){77, 0});
    CU_ASSERT_EQUAL(entry_payload_judge(buf_slice(&out)), RESULT_CORRUPT);
    buf_deinit(&out);
}

static bool is_accepted(enum peer_frame_type type, struct peer_message message)
{
    struct buf out = {0};
    peer_body_put(&out, &message);
    struct bytes_reader reader = bytes_reader_of(buf_slice(&out));
    bool is_read = peer_body_get(&reader, type, &message) && bytes_left(&reader) == 0;
    buf_deinit(&out);
    return is_read;
}

UNIT_TEST(wire_skip, frames_with_impossible_values_are_refused)
{
    struct peer_message answer = {.type = PEER_MESSAGE_SKIP_ANSWER};
    answer.skip_answer.outcome = SKIP_UNKNOWN;
    CU_ASSERT_TRUE(is_accepted(PEER_FRAME_SKIP_ANSWER, answer));
    answer.skip_answer.outcome++;
    CU_ASSERT_FALSE(is_accepted(PEER_FRAME_SKIP_ANSWER, answer));
    struct peer_message report = {.type = PEER_MESSAGE_SKIP_REPORT};
    report.skip_report = (struct peer_skip_report){9, 9, 8, 9, 56, APPLY_QUARANTINED};
    CU_ASSERT_TRUE(is_accepted(PEER_FRAME_SKIP_REPORT, report));
    report.skip_report.state = APPLY_NO_STATE;
    CU_ASSERT_TRUE(is_accepted(PEER_FRAME_SKIP_REPORT, report));
    report.skip_report.state++;
    CU_ASSERT_FALSE(is_accepted(PEER_FRAME_SKIP_REPORT, report));
    report.skip_report.state = APPLY_QUARANTINED;
    report.skip_report.offset = 0;
    CU_ASSERT_FALSE(is_accepted(PEER_FRAME_SKIP_REPORT, report));
    struct peer_message notice = {.type = PEER_MESSAGE_SKIP_NOTICE, .skip_notice = {9, 10}};
    CU_ASSERT_TRUE(is_accepted(PEER_FRAME_SKIP_NOTICE, notice));
    notice.skip_notice.skip_index = 9;
    CU_ASSERT_FALSE(is_accepted(PEER_FRAME_SKIP_NOTICE, notice));
    notice.skip_notice.index = 1;
    CU_ASSERT_TRUE(is_accepted(PEER_FRAME_SKIP_NOTICE, notice));
    notice.skip_notice.index = 0;
    CU_ASSERT_FALSE(is_accepted(PEER_FRAME_SKIP_NOTICE, notice));
}
