/* test_peer_keys_used.c -- the body of the frame that reports reads for eviction. */
#include "lib/unit.h"
#include "wire/peer_body.h"

UNIT_TEST(peer_keys_used, a_body_round_trips_and_its_reserved_bytes_are_checked)
{
    struct buf body = {0};
    struct peer_keys_used out;
    peer_body_put_keys_used(&body,
                            &(struct peer_keys_used){true, SLICE_LITERAL("0123456789"), true});
    struct bytes_reader reader = bytes_reader_of(buf_slice(&body));
    CU_ASSERT(peer_body_get_keys_used(&reader, &out));
    CU_ASSERT(out.is_counting && out.wants_all &&
              slice_equals(out.records, SLICE_LITERAL("0123456789")));
    body.bytes[1] = 1;
    reader = bytes_reader_of(buf_slice(&body));
    CU_ASSERT_FALSE(peer_body_get_keys_used(&reader, &out));
    buf_deinit(&body);
}
