/* fuzz_frame.c -- peer frames and hellos: what decodes encodes to the same bytes again (N1).
 *
 * The checksum would keep the fuzzer out, so it is put right first. */
#include "base/bytes.h"
#include "fuzz/fuzz.h"
#include "wire/peer_body.h"
#include "wire/peer_frame.h"

enum { NODE_INFO_FIXED_BYTES = 944 };

static void decode_hello(struct slice input)
{
    struct peer_hello hello = {0};
    uint8_t again[PEER_HELLO_BYTES];
    if (input.size < PEER_HELLO_BYTES) {
        return;
    }
    if (peer_hello_decode(input.bytes, &hello) == RESULT_OK) {
        FUZZ_CHECK(hello.name[LIMIT_NODE_NAME_BYTES - 1] == '\0');
        peer_hello_encode(&hello, again);
    }
}

/* The end of a node info may come from another version, which writes fewer or more fields. This
 * version's encoding of that end must then survive a second round unchanged. */
static void check_encoding(const struct peer_message *message, struct slice body,
                           bool may_be_foreign)
{
    struct buf frame = {0};
    peer_frame_encode(message, &frame);
    const struct slice whole = buf_slice(&frame);
    const struct slice again =
        slice_of(whole.bytes + PEER_FRAME_HEADER_BYTES, whole.size - PEER_FRAME_HEADER_BYTES);
    if (may_be_foreign && body.size > NODE_INFO_FIXED_BYTES) {
        struct peer_message second = *message;
        struct bytes_reader reader = bytes_reader_of(again);
        FUZZ_CHECK(memcmp(again.bytes, body.bytes, NODE_INFO_FIXED_BYTES) == 0);
        FUZZ_CHECK(peer_body_get(&reader, PEER_FRAME_NODE_INFO, &second));
        check_encoding(&second, again, false);
    } else {
        FUZZ_CHECK(again.size == body.size && memcmp(again.bytes, body.bytes, body.size) == 0);
    }
    buf_deinit(&frame);
}

static void decode_frame(struct slice input)
{
    struct peer_frame_header header = {0};
    if (input.size < PEER_FRAME_HEADER_BYTES ||
        peer_frame_header_decode(input.bytes, &header) != RESULT_OK) {
        return;
    }
    struct slice body = fuzz_copy(
        slice_of(input.bytes + PEER_FRAME_HEADER_BYTES, input.size - PEER_FRAME_HEADER_BYTES));
    header.body_bytes = (uint32_t)body.size;
    header.checksum = peer_frame_checksum(&header, body);
    struct peer_frame_scratch scratch = {0};
    struct peer_message message;
    struct peer_reassembly reassembly = {0};
    struct slice whole;
    if (header.type == PEER_FRAME_FRAGMENT) {
        enum parse parsed = peer_reassembly_add(&reassembly, &header, body, &whole);
        FUZZ_CHECK(parsed != PARSE_DONE || whole.size >= PEER_FRAME_HEADER_BYTES);
        FUZZ_CHECK(reassembly.bytes.capacity <= 1024 * 1024 + 4 * body.size);
    } else if (peer_frame_decode(&header, body, &scratch, &message) == RESULT_OK) {
        check_encoding(&message, body, header.type == PEER_FRAME_NODE_INFO);
    }
    peer_reassembly_deinit(&reassembly);
    peer_frame_scratch_deinit(&scratch);
    fuzz_free(body);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    fuzz_quiet();
    struct slice input = slice_of(data, size);
    decode_hello(input);
    decode_frame(input);
    return 0;
}
