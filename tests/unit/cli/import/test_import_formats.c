/* test_import_formats.c -- values and commands of other versions, and damaged ones. */
#include <stdio.h>

#include "base/crc64.h"
#include "base/rdb.h"
#include "cli/import/import_elements.h"
#include "cli/import/import_entries.h"
#include "cli/import/import_rdb.h"
#include "cli/import/import_rewrite.h"
#include "unit/cli/import/import_lab.h"
#include "unit/cli/import/import_stream_value.h"

#define ENDLESS "\x81\x7f\xff\xff\xff\xff\xff\xff\xff" /* a count that nobody can wait for */
#define NEVER "\xff\xff\xff\xff\xff\xff\xff\xff"
#define STREAM NODES COUNTERS("\2", "\3")
#define NO_PRODUCERS "~~~~~"
#define RELEASED "\1" ID("\6", "~")
#define BAD_NODE "\x10" ID("\5", "~") "\3bad"

static bool is(struct slice bytes, const char *wanted)
{
    return slice_equals(bytes, import_lab_bytes(wanted));
}

static const struct row {
    const char *file;
    uint8_t type;
    const char *value;
    const char *note;
} conversions[] = {
    {DUMP("\x15\1k" NODES COUNTERS("\1", "\1") "~"), RDB_STREAM_3, NODES COUNTERS("\2", "\2") "~",
     ""},
    {DUMP("\x13\1k" STREAM "~"), RDB_STREAM_2, STREAM "~", ""},
    {DUMP("\x13\1k\2" BAD_NODE "\x10" ID("\5", "~") LISTPACK("\2", "\1") COUNTERS("\7", "\7") "~"),
     RDB_STREAM_2, NULL, ""},
    {DUMP("\x1a\1k" STREAM "\1" GROUP("g", OWNS_ALL) NO_PRODUCERS), RDB_STREAM_3,
     STREAM "\1" GROUP("g", OWNS_ALL), ""},
    {DUMP("\x1a\1k" STREAM "~\1\2\1\1p\1\1i\5~\3\4"), RDB_STREAM_3, STREAM "~",
     "the IDs of idempotent..."},
    {DUMP("\x1b\1k" STREAM "\1\1g\6~\2\1" ID("\6", "~") TIME("\1") "\1~" RELEASED NO_PRODUCERS),
     RDB_STREAM_3,
     STREAM "\1\1g\6~\2\1" ID("\6", "~") TIME("\1") "\1\1~" TIME("~") TIME("~") RELEASED,
     "...XNACK..."},
    {DUMP("\x16\1k\2~\1x\1v\5\1y\1w"), RDB_HASH_TIMED, TIME("\5") "\2~\1x\1v\1\1y\1w", ""},
    {"VALKEY080\x16\1k\1\1x\1v" NEVER "\xff" TIME("~"), RDB_HASH, "\1\1x\1v", ""},
    {"VALKEY080\x16\1k\1\1x\1v" TIME("~") "\xff" TIME("~"), RDB_HASH_TIMED, TIME("\1") "\1\1\1x\1v",
     ""},
    {"VALKEY080\x15\1k" STREAM "~\xff" TIME("~"), RDB_STREAM_3, STREAM "~", ""},
    {"REDIS0005\3\1k\1\1x\xfd\xff" TIME("~"), RDB_ZSET, "\1\1x\xfd", ""},
};

UNIT_TEST(import_formats, values_are_converted_to_what_restore_reads)
{
    EACH_ROW(row, conversions)
    {
        struct buf file = {0};
        struct import_rdb rdb;
        struct import_rdb_item item;
        import_lab_put(&file, row->file);
        CU_ASSERT(import_rdb_begin(&rdb, buf_slice(&file)));
        CU_ASSERT(import_rdb_next(&rdb, &item) == IMPORT_RDB_KEY);
        struct buf plain = {0}; /* as for a cluster below feature level 7 */
        const char *note = import_entries_make_plain(&item.type, &item.value, &plain);
        item.note = note != NULL ? note : item.note;
        CU_ASSERT_EQUAL(item.type, row->type);
        CU_ASSERT(row->value == NULL || is(item.value, row->value));
        EXPECT_TEXT(item.note == NULL ? "" : item.note, row->note);
        CU_ASSERT_EQUAL(import_rdb_next(&rdb, &item), IMPORT_RDB_END);
        CU_ASSERT_EQUAL(import_rdb_offset(&rdb), buf_size(&file));
        import_rdb_end(&rdb);
        buf_deinit(&plain);
        buf_deinit(&file);
    }
}

UNIT_TEST(import_formats, early_functions_become_libraries_and_cron_jobs_are_skipped)
{
    struct import_rdb rdb;
    struct import_rdb_item item;
    CU_ASSERT(import_rdb_begin(&rdb, import_lab_bytes(DUMP("\xf6\1n\3lua\1\4text\2ok"
                                                           "\x40\1j\1s{16}~~"))));
    CU_ASSERT_EQUAL(import_rdb_next(&rdb, &item), IMPORT_RDB_LIBRARY);
    CU_ASSERT(slice_equals(item.key, SLICE_LITERAL("#!lua name=n\nok")));
    CU_ASSERT_EQUAL(import_rdb_next(&rdb, &item), IMPORT_RDB_SKIPPED);
    CU_ASSERT_EQUAL(import_rdb_next(&rdb, &item), IMPORT_RDB_END);
    import_rdb_end(&rdb);
}

#define CUT "...: the file is truncated or damaged"

UNIT_TEST(import_formats, damage_is_reported_at_once_whatever_a_count_claims)
{
    static const struct row {
        const char *file;
        const char *error;
    } rows[] = {
        {"REDIS0004", CUT},
        {"VALKEY080", CUT},
        {"REDIS0004\1\1k" ENDLESS, CUT},
        {"REDIS0004\3\1k" ENDLESS, CUT},
        {"REDIS0004\x12\1k" ENDLESS, CUT},
        {"REDIS0004\xf3" ENDLESS, CUT},
        {"REDIS0004\x15\1k" ENDLESS, CUT},
        {"REDIS0004\x15\1k" STREAM ENDLESS, CUT},
        {"REDIS0004\x15\1k" STREAM "\1\1g~~~" ENDLESS, CUT},
        {"REDIS0004\x15\1k" STREAM "\1\1g~~~~" ENDLESS, CUT},
        {"REDIS0004\x1a\1k" STREAM "~~~" ENDLESS, CUT},
        {"REDIS0004\x1a\1k" STREAM "~~~\1\1p" ENDLESS, CUT},
        {"REDIS0004\xf2\1" ENDLESS, CUT},
        {"REDIS0004\x16\1k" ENDLESS, CUT},
        {"REDIS0004\x1f\1k\1" ENDLESS, CUT},
        {"REDIS0004\x23\1k" TIME("~") ENDLESS, CUT},
        {"VALKEY081\x17\1k" ENDLESS, CUT},
        {"REDIS0004\x1c\1k" ENDLESS "~", CUT},
        {DUMP("\x1c\1k\1~~\4\1v"), CUT},       /* an array's element has an unknown tag */
        {DUMP("\x20\1k\1"), CUT},              /* the template is missing */
        {DUMP("\xf2\1\1\1x\xf2\1\1\1y"), CUT}, /* two templates have one ID */
        {"REDIS0004\xc7\5k", CUT},
        {"REDIS0004\xc8\5k", "at byte 11: RDB opcode 200 ..."},
        {"REDIS0004\xc8\1k", "at byte 12: RDB opcode 200 ..."},
    };
    EACH_ROW(row, rows)
    {
        char error[CTL_ERROR_BYTES] = "";
        CU_ASSERT_EQUAL(import_rdb_check(import_lab_bytes(row->file), NULL, error), 0);
        EXPECT_TEXT(error, row->error);
    }
    CU_ASSERT(!rdb_is_file(slice_of("REDIS0004", 8)) && !rdb_is_file(slice_of("VALKEY080", 8)));
}

#define NODE(listpack) "\1\x10" ID("\5", "~") listpack

UNIT_TEST(import_formats, a_value_that_contradicts_itself_is_malformed)
{
    static const struct row {
        uint8_t type;
        const char *value;
    } rows[] = {
        {RDB_ZSET, "\1\1x\xfd"},
        {RDB_ZSET_2, "\1\1x" NEVER},
        {RDB_ZSET_LISTPACK, "\15\15~~~\2~\x81k\2\x81z\2\xff"},
        {RDB_HASH_TIMED, NEVER "\1\1\1x\1v"},
        {RDB_HASH_TIMED_LISTPACK, TIME("~") "\16\16~~~\3~\1\1\2\1\x81z\2\xff"},
        {RDB_HASH_LISTPACK, "\11\11~~~\1~\1\1\xff"},
        {RDB_SET_LISTPACK, "\11\11~~~\2~\1\1\xff"},
        {RDB_STREAM, NODE(LISTPACK("\1", "\1"))},
        {RDB_STREAM, NODE(LISTPACK("\3", "~"))},
        {RDB_STREAM, NODE(LISTPACK("\2", "~"))},
        {RDB_STREAM, NODE(LISTPACK("\2", "\2"))},
        {RDB_STREAM, NODE("\17\17~~~\4~~\1~\1~\1~\1\xff")},
        {RDB_STREAM, "\1\1x" LISTPACK("\2", "\1")},
    };
    EACH_ROW(row, rows)
    {
        struct import_size size;
        CU_ASSERT_FALSE(import_elements_measure(row->type, import_lab_bytes(row->value), &size));
    }
}

UNIT_TEST(import_formats, a_value_may_vanish_only_if_all_its_elements_expire)
{
    static const struct row {
        uint8_t type;
        bool may_vanish;
        const char *value;
    } rows[] = {
        {RDB_LIST, false, "\2\50{40}\1x"},
        {RDB_HASH, false, "\1\50{40}\51{41}"},
        {RDB_HASH_TIMED, true, TIME("\5") "\2\1\1x\50{40}\2\1y\1v"},
        {RDB_HASH_TIMED, false, TIME("\5") "\2~\1x\50{40}\2\1y\1v"},
    };
    EACH_ROW(row, rows)
    {
        struct import_size size;
        CU_ASSERT(import_elements_measure(row->type, import_lab_bytes(row->value), &size));
        CU_ASSERT(size.may_vanish == row->may_vanish);
    }
}

/* Counts the keys of a file, whose values are decoded, and the skipped ones. */
static uint32_t count_items(struct slice file)
{
    struct import_rdb rdb;
    struct import_rdb_item item;
    struct import_size size;
    uint32_t count = 0;
    CU_ASSERT(import_rdb_begin(&rdb, file));
    while (import_rdb_next(&rdb, &item) < IMPORT_RDB_END) {
        count += item.kind == IMPORT_RDB_SKIPPED ||
                 (item.kind == IMPORT_RDB_KEY && item.module == NULL &&
                  import_elements_measure(item.type, item.value, &size));
    }
    CU_ASSERT(item.kind == IMPORT_RDB_END || rdb.error[0] != '\0');
    import_rdb_end(&rdb);
    return count;
}

UNIT_TEST(import_formats, any_changed_byte_of_newer_types_gives_items_or_an_error)
{
    enum { HEADER_BYTES = 9 };
    static const struct row {
        const char *file;
        uint32_t count;
    } rows[] = {
        {DUMP("\xf2\1\1\1x\xf1\x20\1k\1\1v\x6b\1\x1e\1k\x0b\x0b~~~\2~\1\1\5\1\xff"), 2},
        {DUMP("\x1c\1k\2\1\5~~\1v\1\1{8}\x21\1k\1\1v\x22\1k{8}\1v\x23\1k{8}\1\1\1v\x24\1k\1"), 5},
        {"VALKEY081\x17\1k\1\1p\1\1x\1v\xff" TIME("~"), 1},
    };
    EACH_ROW(row, rows)
    {
        struct buf file = {0};
        import_lab_put(&file, row->file);
        CU_ASSERT_EQUAL(count_items(buf_slice(&file)), row->count);
        for (size_t at = HEADER_BYTES; at < buf_size(&file); at++) {
            for (int change = 0; change <= UINT8_MAX; change++) {
                file.bytes[at]++;
                (void)count_items(buf_slice(&file));
            }
        }
        buf_deinit(&file);
    }
}

/* ---- Commands ---- */

static void put_payload(struct buf *out, const char *body, uint16_t version)
{
    import_lab_put(out, body);
    bytes_put_u16(out, version);
    bytes_put_u64(out, crc64(buf_slice(out)));
}

#define VALKEY_HASH "\x16\1\1x\1v" TIME("\5")

UNIT_TEST(import_formats, only_a_sound_payload_is_converted)
{
    static const struct row {
        const char *verb;
        const char *second;
        const char *body;
        const char *new_body; /* NULL: it stays */
        uint16_t version;
        uint16_t new_version;
    } rows[] = {
        {"RESTORE-ASKING", "k", "~\1v", NULL, 13, 11},
        {"RESTORE", "k", VALKEY_HASH, "\x18" TIME("\5") "\1\1\1x\1v", 80, 12},
        {"RESTORE", "k", "\x19" TIME("~") "\1x", NULL, 13, 12},
        {"RESTORE", "k", "~\1vv", NULL, 13, 13},
        {"RESTORE", "k", "~\2", NULL, 13, 13},
        {"RESTORE", "k", "\x1c", NULL, 13, 13},
        {"FUNCTION", "RESTORE", "", NULL, 13, 11},
        {"FUNCTION", "LOAD", "", NULL, 13, 13},
        {"SET", "restore", "", NULL, 13, 13},
    };
    EACH_ROW(row, rows)
    {
        struct buf old = {0};
        struct buf wanted = {0};
        struct import_rewrite rewrite = {.note = NULL};
        put_payload(&old, row->body, row->version);
        put_payload(&wanted, row->new_body == NULL ? row->body : row->new_body, row->new_version);
        struct slice words[] = {slice_of_string(row->verb), slice_of_string(row->second),
                                buf_slice(&old), buf_slice(&old)};
        struct resp_command command = {
            .arguments = words, .arguments_count = unit_begins(row->verb, "RESTORE") ? 4 : 3};
        const struct resp_command *sent = import_rewrite(&rewrite, &command);
        CU_ASSERT(slice_equals(sent->arguments[command.arguments_count - 1], buf_slice(&wanted)));
        import_rewrite_free(&rewrite);
        buf_deinit(&old);
        buf_deinit(&wanted);
    }
}

#define IN(database) "<SELECT " database ">"
#define STAYS(command)                                                                             \
    {                                                                                              \
        IN("1") "" command "", IN("1") "" command "", false                                        \
    }
#define SKIPPED(commands)                                                                          \
    {                                                                                              \
        commands, "", false                                                                        \
    }
#define LOST(commands)                                                                             \
    {                                                                                              \
        commands, "", true                                                                         \
    }

static const struct stream_row {
    const char *commands;
    const char *batch;
    bool is_lost;
} streams[] = {
    STAYS("<XGROUP SETID k g 0 OTHER -5>"),
    STAYS("<XGROUP SETID k g 0 ENTRIESREAD x>"),
    STAYS("<HSETEX k NX FIELDS x f v>"),
    STAYS("<HSETEX k NX FIELDS 2 f v>"),
    STAYS("<HSETEX k NX FIELDS>"),
    STAYS("<HSETEX k NX f v>"),
    STAYS("<XCFGSET k>"),
    STAYS("<RESTORE k 0 a-payload-without-its-checksum>"),
    STAYS("<XADD k LIMIT = 1-0 f v>"),
    STAYS("<SELECT 2 3>"),
    STAYS("<MOVE k>"),
    STAYS("<EVAL 'move'>"),
    STAYS("<EVAL xmovex'movex'type''move 0>"),
    STAYS("<SET k 'move'><EVALSHA x 0>"),
    {IN("1") "<HSETEX k XX FIELDS 1 f v>", IN("1") "<HSETEX k FIELDS 1 f v>", false},
    {IN("2") "<EVAL x 0>", IN("0") "<SCRIPT LOAD x>", false},
    {IN("2") "<SWAPDB 1>", IN("0") "<SWAPDB 1>", false},
    SKIPPED(IN("1") "#TS:1|*0|<XCFGSET k 1>"),
    {IN("1") "<XADD k IDMP p 1 1-0 f v>", IN("1") "<XADD k 1-0 f v>", false},
    SKIPPED("<MOVE k 2 DB 1>"),
    SKIPPED("<COPY k l DB>"),
    LOST("<MOVE k 01>"),
    LOST(IN("1") "<MOVE k 1>"),
};

UNIT_TEST(import_formats, malformed_commands_stay_as_they_are_and_doubtful_ones_need_a_full_sync)
{
    for (const struct stream_row *row = streams; row < streams + COUNT_OF(streams); row++) {
        struct import_report report = {.keys = 0};
        struct import_target target = {
            .report = &report, .bulk_max = 99, .has_only = true, .only = 1};
        struct import_stream stream;
        struct slice rest = import_lab_bytes(row->commands);
        size_t size = 0;
        bool has_producer =
            strstr(row->commands, "XCFGSET k 1") != NULL || strstr(row->commands, "IDMP") != NULL;
        import_stream_begin(&stream, 0);
        unit_capture_begin();
        while (import_stream_take(&stream, &target, rest, &size) == PARSE_DONE) {
            rest = slice_of(rest.bytes + size, rest.size - size);
        }
        EXPECT_TEXT(unit_capture_end().errors,
                    has_producer ? "note: the IDs of idempotent..." : "");
        CU_ASSERT(rest.size == 0 && stream.is_lost == row->is_lost);
        CU_ASSERT(is(buf_slice(&target.batch), row->batch));
        import_stream_end(&stream);
        import_target_close(&target);
        import_report_clear(&report);
    }
}

static bool is_asked_after(struct import_stream *stream, const char *command)
{
    size_t size = 0;
    CU_ASSERT_EQUAL(import_stream_take(stream, NULL, import_lab_bytes(command), &size), PARSE_DONE);
    return stream->is_asked;
}

UNIT_TEST(import_formats, only_getack_asks_for_the_position)
{
    struct import_stream stream;
    size_t size = 0;
    import_stream_begin(&stream, 0);
    CU_ASSERT_EQUAL(import_stream_take(&stream, NULL, slice_of("x", 0), &size), PARSE_MORE);
    CU_ASSERT(!is_asked_after(&stream, "<DEL getack>") && !is_asked_after(&stream, "<REPLCONF>"));
    CU_ASSERT(!is_asked_after(&stream, "<REPLCONF other>"));
    CU_ASSERT(is_asked_after(&stream, "<REPLCONF GETACK *>") &&
              is_asked_after(&stream, "<REPLCONF other>"));
    import_stream_end(&stream);
}
