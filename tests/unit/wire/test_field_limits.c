/* test_field_limits.c -- bodies and payloads that end early, and the largest values of fields. */
#include "lib/unit.h"
#include "wire/entry_skip.h"
#include "wire/metric_text.h"
#include "wire/peer_body.h"
#include "wire/peer_proof.h"
#include "wire/reply.h"

#define COUNT(table) (sizeof(table) / sizeof((table)[0]))

static struct bytes_reader reader_of(const struct buf *bytes, size_t size)
{
    return bytes_reader_of(slice_of(buf_slice(bytes).bytes, size));
}

UNIT_TEST(wire_field_limits, a_node_info_may_end_wherever_an_earlier_version_ends_it)
{
    static const size_t parts[] = {24,
                                   24,
                                   8,
                                   8 + LIMIT_ADDRESS_BYTES,
                                   8,
                                   32,
                                   LIMIT_ADDRESS_BYTES + 8,
                                   40 + PLACEMENT_ZONE_BYTES,
                                   ACCESS_HASH_BYTES + 8,
                                   80};
    struct buf body = {0};
    peer_body_put_node_info(&body, &(struct peer_node_info){.told_more = true, .tls_port = 7});
    size_t size = PEER_BODY_NODE_INFO_BYTES;
    for (size_t i = 0; i < COUNT(parts); i++) {
        struct peer_node_info info;
        size += parts[i];
        struct bytes_reader reader = reader_of(&body, size);
        CU_ASSERT_TRUE(peer_body_get_node_info(&reader, &info));
        CU_ASSERT_EQUAL(info.tls_port, i < 2 ? 0 : 7);
        reader = reader_of(&body, size - 1);
        CU_ASSERT_FALSE(peer_body_get_node_info(&reader, &info));
    }
    CU_ASSERT_EQUAL(size, buf_size(&body));
    buf_deinit(&body);
}

UNIT_TEST(wire_field_limits, a_zone_that_would_need_escaping_is_dropped)
{
    struct peer_node_info sent = {.told_more = true, .placement = {true, 5000, "eu/1-a_b.c"}};
    for (int i = 0; i < 2; i++) {
        struct buf body = {0};
        struct peer_node_info info;
        peer_body_put_node_info(&body, &sent);
        struct bytes_reader reader = reader_of(&body, buf_size(&body));
        CU_ASSERT_TRUE(peer_body_get_node_info(&reader, &info));
        CU_ASSERT_STRING_EQUAL(info.placement.zone, i == 0 ? "eu/1-a_b.c" : "");
        CU_ASSERT_EQUAL(info.placement.priority, PLACEMENT_PRIORITY_MAX);
        sent.placement.zone[2] = ',';
        buf_deinit(&body);
    }
}

UNIT_TEST(wire_field_limits, a_body_that_lacks_its_last_field_is_refused)
{
    struct buf body = {0};
    struct peer_message out;
    peer_body_put_skip_answer(&body, &(struct peer_skip_answer){0});
    struct bytes_reader reader = reader_of(&body, 16);
    CU_ASSERT_FALSE(peer_body_get_skip_answer(&reader, &out.skip_answer));
    reader = reader_of(&body, 24);
    CU_ASSERT_FALSE(peer_body_get_skip_report(&reader, &out.skip_report));
    reader = reader_of(&body, 20);
    CU_ASSERT_FALSE(peer_body_get_progress(&reader, &out.progress));
    reader = reader_of(&body, 8); /* no script has the index 0 */
    CU_ASSERT_FALSE(peer_body_get_script_kill(&reader, &out.script_kill));
    buf_deinit(&body);
}

UNIT_TEST(wire_field_limits, a_heartbeat_and_its_reply_are_whole_and_their_promises_in_range)
{
    static const struct {
        uint64_t fields[5];
        size_t count;
        enum raft_message_type type;
        bool is_good;
    } cases[] = {
        {{1, 1, 1, 1, UINT64_C(1) << 32}, 5, RAFT_MESSAGE_HEARTBEAT, true},
        {{1, 1, 1, 1, UINT64_C(2) << 32}, 5, RAFT_MESSAGE_HEARTBEAT, false},
        {{1, 1, 1, 1}, 4, RAFT_MESSAGE_HEARTBEAT, false},
        {{1, 1, 1, UINT32_MAX}, 4, RAFT_MESSAGE_HEARTBEAT_REPLY, true},
        {{1, 1, 1, UINT64_C(1) << 32}, 4, RAFT_MESSAGE_HEARTBEAT_REPLY, false},
        {{1, 1}, 2, RAFT_MESSAGE_HEARTBEAT_REPLY, false},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct buf body = {0};
        struct raft_message message;
        for (size_t k = 0; k < cases[i].count; k++) {
            bytes_put_u64(&body, cases[i].fields[k]);
        }
        struct bytes_reader reader = bytes_reader_of(buf_slice(&body));
        CU_ASSERT_EQUAL(peer_body_get_raft(&reader, cases[i].type, NULL, &message),
                        cases[i].is_good);
        buf_deinit(&body);
    }
}

UNIT_TEST(wire_field_limits, a_proof_with_another_magic_is_refused)
{
    uint8_t bytes[PEER_HELLO_BYTES];
    struct peer_proof proof = {.from = 1};
    peer_proof_encode(&proof, bytes);
    CU_ASSERT_TRUE(peer_proof_decode(bytes, &proof));
    bytes[7]++;
    CU_ASSERT_FALSE(peer_proof_decode(bytes, &proof));
}

UNIT_TEST(wire_field_limits, a_header_keeps_a_power_of_two_and_refuses_unknown_flags)
{
    uint8_t bytes[ENTRY_PAYLOAD_HEADER_BYTES];
    struct entry_header header;
    for (uint64_t over = 0; over < 2; over++) {
        entry_payload_set_header(bytes, &(struct entry_header){.string_bytes_max = 1024 + over});
        struct bytes_reader reader = bytes_reader_of(slice_of(bytes, sizeof(bytes)));
        CU_ASSERT_EQUAL_FATAL(entry_payload_get_header(&reader, &header), RESULT_OK);
        CU_ASSERT_EQUAL(header.string_bytes_max, over ? 2048 : 1024);
    }
    bytes[1] = 2;
    CU_ASSERT_EQUAL(entry_payload_judge(slice_of(bytes, sizeof(bytes))), RESULT_CORRUPT);
}

UNIT_TEST(wire_field_limits, a_payload_of_another_kind_with_the_size_of_a_skip_is_no_skip)
{
    struct buf payload = {0};
    struct command_position position;
    entry_payload_put_script(&payload, &(struct entry_header){.kind = ENTRY_SCRIPT},
                             &(struct entry_script){.index = 5, .part = 1});
    CU_ASSERT_FALSE(entry_skip_find(buf_slice(&payload), &position));
    buf_deinit(&payload);
}

static enum result get_command(struct command_arguments *arguments, const char *bytes, size_t size)
{
    struct bytes_reader reader = bytes_reader_of(slice_of(bytes, size));
    return batch_get_command(&reader, arguments);
}

UNIT_TEST(wire_field_limits, a_command_is_not_read_beyond_the_end_of_its_batch)
{
    static const char command[] = "\0\2\1a\0";
    struct command_arguments arguments = {0};
    CU_ASSERT_EQUAL(get_command(&arguments, command, 5), RESULT_OK);
    for (size_t size = 0; size < 5; size++) {
        CU_ASSERT_EQUAL(get_command(&arguments, command, size), RESULT_CORRUPT);
    }
    struct bytes_reader failed = bytes_reader_of(slice_of(command, 5));
    failed.bad = true;
    CU_ASSERT_EQUAL(batch_get_command(&failed, &arguments), RESULT_CORRUPT);
    command_arguments_deinit(&arguments);
}

UNIT_TEST(wire_field_limits, a_command_of_128_arguments_is_read_alike_into_used_memory)
{
    struct slice words[128];
    struct buf command = {0};
    struct command_arguments arguments = {0};
    for (size_t i = 0; i < COUNT(words); i++) {
        words[i] = SLICE_LITERAL("");
    }
    batch_put_command(&command, 0, words, COUNT(words));
    buf_append(&command, "\0\1\0", 3);
    for (uint32_t i = 0; i < 2; i++) {
        struct bytes_reader reader = bytes_reader_of(buf_slice(&command));
        CU_ASSERT_EQUAL_FATAL(batch_get_command(&reader, &arguments), RESULT_OK);
        CU_ASSERT(arguments.count == 128 && arguments.slices[0].size == 0);
    }
    command_arguments_deinit(&arguments);
    buf_deinit(&command);
}

UNIT_TEST(wire_field_limits, a_label_keeps_exactly_printable_ascii_and_a_bucket_needs_none)
{
    struct buf out = {0};
    struct metric_text text;
    metric_text_init(&text, &out);
    metric_text_begin(&text, METRIC_HISTOGRAM, "m", "help");
    buf_clear(&out);
    metric_text_bucket(&text, 1, 2, METRIC_WHOLE);
    metric_text_label(&text, "l", "\x1f ~\x7f");
    metric_text_value(&text, 0, METRIC_WHOLE);
    buf_append_byte(&out, '\0');
    CU_ASSERT_STRING_EQUAL(buf_slice(&out).bytes, "m_bucket{le=\"1\"} 2\nm{l=\"? ~?\"} 0\n");
    metric_text_deinit(&text);
    buf_deinit(&out);
}

UNIT_TEST(wire_field_limits, a_cut_reply_counts_the_bytes_that_it_left_out)
{
    struct buf out = {0};
    struct reply reply = {.out = &out, .protocol = REPLY_RESP2, .bytes_max = 5};
    reply_bulk(&reply, SLICE_LITERAL("0123456789"));
    CU_ASSERT_TRUE(reply.is_cut);
    CU_ASSERT_EQUAL(buf_size(&out) + reply.omitted_bytes, strlen("$10\r\n0123456789\r\n"));
    buf_deinit(&out);
}
