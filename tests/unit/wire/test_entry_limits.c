/* test_entry_limits.c -- each field of an entry, just inside and just outside its range. */
#include "base/level.h"
#include "lib/unit.h"
#include "wire/entry_decision.h"
#include "wire/entry_skip.h"

enum { BODY = ENTRY_PAYLOAD_HEADER_BYTES, DECIDED = 5 };

/* A sound payload of a kind; those that decide an entry decide DECIDED. */
static struct buf payload_of(enum entry_kind kind)
{
    struct entry_header header = {.kind = kind};
    struct buf payload = {0};
    if (kind == ENTRY_SETTINGS) {
        entry_payload_put_settings(&payload, &header, &(struct entry_settings){.level = 1});
    } else if (kind == ENTRY_SCRIPT) {
        entry_payload_put_script(&payload, &header, &(struct entry_script){.index = DECIDED});
    } else if (kind == ENTRY_SKIP) {
        entry_skip_put(&payload, &header, &(struct command_position){DECIDED, 56});
    } else {
        entry_payload_set_header(buf_reserve(&payload, BODY), &header);
        buf_commit(&payload, BODY);
    }
    return payload;
}

static uint64_t decided_by(const struct buf *payload, enum raft_entry_type type)
{
    struct blob *blob = blob_copy(buf_slice(payload));
    uint64_t index = entry_decided_index(&(struct raft_entry){.type = type, .payload = blob});
    blob_release(blob);
    return index;
}

UNIT_TEST(entry_limits, one_byte_decides_whether_a_payload_is_sound)
{
    static const struct {
        enum entry_kind kind;
        size_t offset;
        uint8_t value;
        enum result result;
    } cases[] = {
        {ENTRY_SETTINGS, 1, 1 << 3, RESULT_CORRUPT}, /* only batches have limits */
        {ENTRY_SETTINGS, 2, 1, RESULT_CORRUPT},
        {ENTRY_SETTINGS, 4, 1, RESULT_CORRUPT},
        {ENTRY_SETTINGS, BODY, 0, RESULT_CORRUPT},
        {ENTRY_SETTINGS, BODY, LEVEL_LATEST, RESULT_OK},
        {ENTRY_SETTINGS, BODY, LEVEL_LATEST + 1, RESULT_VERSION},
        {ENTRY_SETTINGS, BODY + 4, 1, RESULT_CORRUPT},
        {ENTRY_SCRIPT, BODY, 0, RESULT_CORRUPT},
        {ENTRY_SCRIPT, BODY, 1, RESULT_OK},
        {ENTRY_SCRIPT, BODY + 12, 1, RESULT_OK},
        {ENTRY_SCRIPT, BODY + 12, 2, RESULT_CORRUPT},
        {ENTRY_SKIP, BODY, 0, RESULT_CORRUPT},
        {ENTRY_SKIP, BODY + 8, 0, RESULT_CORRUPT},
        {ENTRY_SKIP, BODY + 12, 1, RESULT_CORRUPT},
        {ENTRY_BATCHES, 4, 1, RESULT_CORRUPT}, /* announces a batch that is missing */
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct buf payload = payload_of(cases[i].kind);
        payload.bytes[cases[i].offset] = cases[i].value;
        CU_ASSERT_EQUAL(entry_payload_judge(buf_slice(&payload)), cases[i].result);
        buf_deinit(&payload);
    }
}

UNIT_TEST(entry_limits, a_payload_has_exactly_its_size)
{
    static const enum entry_kind kinds[] = {ENTRY_BATCHES, ENTRY_SETTINGS, ENTRY_SCRIPT,
                                            ENTRY_SKIP};
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        struct buf payload = payload_of(kinds[i]);
        size_t size = buf_size(&payload);
        bool decides = kinds[i] == ENTRY_SCRIPT || kinds[i] == ENTRY_SKIP;
        CU_ASSERT_EQUAL(decided_by(&payload, RAFT_ENTRY_COMMAND), decides ? DECIDED : 0);
        CU_ASSERT_EQUAL(decided_by(&payload, RAFT_ENTRY_CONFIGURATION), 0);
        buf_append_byte(&payload, 0);
        for (size_t cut = size + 1; cut > 0; cut--) {
            buf_truncate(&payload, cut);
            CU_ASSERT_EQUAL(entry_payload_judge(buf_slice(&payload)),
                            cut == size ? RESULT_OK : RESULT_CORRUPT);
            CU_ASSERT(cut == size || decided_by(&payload, RAFT_ENTRY_COMMAND) == 0);
        }
        buf_deinit(&payload);
    }
}

UNIT_TEST(entry_limits, a_command_has_no_unknown_flag)
{
    for (uint32_t database = 2 * BATCH_IS_FOR_SHARD - 1; database <= 2 * BATCH_IS_FOR_SHARD;
         database++) {
        struct buf command = {0};
        struct command_arguments arguments = {0};
        bytes_put_varint(&command, database);
        bytes_put_varint(&command, 3);
        bytes_put_slice(&command, SLICE_LITERAL("PING"));
        bytes_put_slice(&command, SLICE_LITERAL("\2\1\0\0\0\0\0\0\0a")); /* its number */
        bytes_put_slice(&command, SLICE_LITERAL("user"));
        struct bytes_reader reader = bytes_reader_of(buf_slice(&command));
        CU_ASSERT_EQUAL(batch_get_command(&reader, &arguments),
                        database < 2 * BATCH_IS_FOR_SHARD ? RESULT_OK : RESULT_CORRUPT);
        command_arguments_deinit(&arguments);
        buf_deinit(&command);
    }
}

UNIT_TEST(entry_limits, a_numbered_write_has_a_number_and_an_id)
{
    struct command_number number;
    CU_ASSERT(command_number_read(SLICE_LITERAL("\2\1\0\0\0\0\0\0\0a"), &number));
    CU_ASSERT_FALSE(command_number_read(SLICE_LITERAL("\2\0\0\0\0\0\0\0\0a"), &number));
    CU_ASSERT_FALSE(command_number_read(SLICE_LITERAL("\2\1\0\0\0\0\0\0\0"), &number));
    CU_ASSERT_FALSE(command_number_read(SLICE_LITERAL("\2\1"), &number));
}
