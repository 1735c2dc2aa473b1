/* test_peer_shard_frame.c -- the frame that carries a message between shards. */
#include "base/bytes.h"
#include "lib/unit.h"
#include "test_peer_samples.h"

UNIT_TEST(peer_shard_frame, any_bytes_are_read_back_up_to_the_limit)
{
    struct peer_frame_scratch scratch = {0};
    struct buf frame = {0};
    for (size_t size = 0; size <= 5; size++) {
        const struct peer_message in = {.type = PEER_MESSAGE_SHARD,
                                        .from = PEER_SHARD_CALLER,
                                        .to = PEER_SHARD_ACCEPTOR,
                                        .shard = slice_of("\0a\xff\r\n", size)};
        struct peer_message out;
        buf_clear(&frame);
        peer_frame_encode(&in, &frame);
        CU_ASSERT(buf_size(&frame) <= peer_frame_bytes_most(&in));
        CU_ASSERT_EQUAL_FATAL(sample_decode(buf_slice(&frame), &scratch, &out), RESULT_OK);
        CU_ASSERT_EQUAL(out.type, PEER_MESSAGE_SHARD);
        CU_ASSERT(slice_equals(out.shard, in.shard));
    }
    struct peer_frame_header header;
    bytes_set_u32(frame.bytes, LIMIT_SHARD_MESSAGE_BYTES);
    CU_ASSERT_EQUAL(peer_frame_header_decode(frame.bytes, &header), RESULT_OK);
    bytes_set_u32(frame.bytes, LIMIT_SHARD_MESSAGE_BYTES + 1);
    CU_ASSERT_EQUAL(peer_frame_header_decode(frame.bytes, &header), RESULT_CORRUPT);
    peer_frame_scratch_deinit(&scratch);
    buf_deinit(&frame);
}
