/* test_import_rdb.c -- database files written by hand: each type is cut out at its end, and a file
 * that is cut, spoilt or unknown is told.
 */
#include "cli/import/import_rdb.h"

#include "base/crc64.h"
#include "base/rdb.h"
#include "cli/import/import_load.h"
#include "cli/import/import_value.h"
#include "lib/unit.h"

#define ID "0123456789abcdef" /* of an entry of a stream */
#define TIME "\x10\x27\0\0\0\0\0\0"

#define BYTES(text)                                                                                \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }

static const struct sample {
    uint8_t type;
    struct slice bytes;
} values[] = {
    {RDB_STRING, BYTES("\x03yes")},
    {RDB_STRING, BYTES("\xc1\x2c\x01")},
    {RDB_STRING, BYTES("\xc3\x09\x40\x64\x01kk\xe0W\x00\x01kk")},
    {RDB_STRING, BYTES("\x80\0\0\0\x02km")},
    {RDB_STRING, BYTES("\x81\0\0\0\0\0\0\0\x02km")},
    {RDB_LIST, BYTES("\x02\x01k\xc0\x07")},
    {RDB_SET, BYTES("\x01\x01k")},
    {RDB_ZSET, BYTES("\x03\x01k\x03x.5\x01m\xfe\x01n\xff")},
    {RDB_HASH, BYTES("\x01\x01r\x01v")},
    {RDB_ZSET_2, BYTES("\x01\x01k" TIME)},
    {RDB_HASH_ZIPMAP, BYTES("\x03kmn")},
    {RDB_LIST_ZIPLIST, BYTES("\x03kmn")},
    {RDB_SET_INTSET, BYTES("\x03kmn")},
    {RDB_ZSET_ZIPLIST, BYTES("\x03kmn")},
    {RDB_HASH_ZIPLIST, BYTES("\x03kmn")},
    {RDB_QUICKLIST, BYTES("\x02\x01k\x02mn")},
    {RDB_STREAM, BYTES("\x01\x03key\x04node\x05\x01\x02\x01\x01g\x01\x02\x01" ID TIME
                       "\x03\x01\x01n" TIME "\x01" ID)},
    {RDB_HASH_LISTPACK, BYTES("\x03kmn")},
    {RDB_ZSET_LISTPACK, BYTES("\x03kmn")},
    {RDB_QUICKLIST_2, BYTES("\x02\x01\x01k\x02\x02mn")},
    {RDB_STREAM_2,
     BYTES("\x01\x03key\x04node\x05\x01\x02\x01\x01\0\0\x05\x01\x01g\x01\x02\x07\x01" ID TIME
           "\x03\x01\x01n" TIME "\x01" ID)},
    {RDB_SET_LISTPACK, BYTES("\x03kmn")},
    {RDB_STREAM_3,
     BYTES("\x01\x03key\x04node\x05\x01\x02\x01\x01\0\0\x05\x01\x01g\x01\x02\x07\x01" ID TIME
           "\x03\x01\x01n" TIME TIME "\x01" ID)},
    {RDB_HASH_TIMED, BYTES(TIME "\x02\x01\x01r\x01v\0\x01g\x01w")},
    {RDB_HASH_TIMED_LISTPACK, BYTES(TIME "\x03kmn")},
};
enum { VALUES = sizeof(values) / sizeof(values[0]) };

static void put_header(struct buf *file, const char *header)
{
    buf_clear(file);
    buf_append_slice(file, slice_of_string(header));
}

static void put_key(struct buf *file, uint8_t type, struct slice value)
{
    bytes_put_u8(file, type);
    rdb_put_text(file, SLICE_LITERAL("key"));
    buf_append_slice(file, value);
}

static void put_end(struct buf *file)
{
    bytes_put_u8(file, 0xff);
    bytes_put_u64(file, crc64(buf_slice(file)));
}

static bool is_whole(struct slice file)
{
    char error[CTL_ERROR_BYTES] = "";
    bool is_good = import_rdb_check(file, NULL, error) == file.size;
    CU_ASSERT_EQUAL(is_good, error[0] == '\0');
    return is_good;
}

UNIT_TEST(import_rdb, each_type_ends_where_the_next_key_begins)
{
    struct buf file = {0};
    struct import_rdb rdb;
    struct import_rdb_item item;
    put_header(&file, "REDIS0012");
    for (int i = 0; i < VALUES; i++) {
        put_key(&file, values[i].type, values[i].bytes);
    }
    put_end(&file);
    CU_ASSERT_TRUE(is_whole(buf_slice(&file)));
    CU_ASSERT_TRUE_FATAL(import_rdb_begin(&rdb, buf_slice(&file)));
    for (int i = 0; i < VALUES; i++) {
        CU_ASSERT_EQUAL_FATAL(import_rdb_next(&rdb, &item), IMPORT_RDB_KEY);
        CU_ASSERT_EQUAL(item.type, values[i].type);
        CU_ASSERT_TRUE(slice_equals(item.key, SLICE_LITERAL("key")));
        CU_ASSERT_TRUE(slice_equals(item.value, values[i].bytes));
    }
    CU_ASSERT_EQUAL(import_rdb_next(&rdb, &item), IMPORT_RDB_END);
    CU_ASSERT_EQUAL(import_rdb_offset(&rdb), buf_size(&file));
    import_rdb_end(&rdb);
    buf_deinit(&file);
}

UNIT_TEST(import_rdb, a_cut_file_is_told_wherever_it_is_cut)
{
    struct buf file = {0};
    for (int i = 0; i < VALUES; i++) {
        put_header(&file, "REDIS0011");
        put_key(&file, values[i].type, values[i].bytes);
        put_end(&file);
        CU_ASSERT_TRUE(is_whole(buf_slice(&file)));
        for (size_t size = 1; size < buf_size(&file); size++) {
            /* A copy of just that size: reading on would be noticed. */
            uint8_t *cut = malloc(size + 1);
            CU_ASSERT_PTR_NOT_NULL_FATAL(cut);
            memcpy(cut, buf_slice(&file).bytes, size);
            CU_ASSERT_FALSE(is_whole(slice_of(cut, size)));
            free(cut);
        }
    }
    buf_deinit(&file);
}

UNIT_TEST(import_rdb, a_changed_byte_is_noticed_from_version_5_on)
{
    struct buf file = {0};
    put_header(&file, "REDIS0005");
    put_key(&file, RDB_STRING, SLICE_LITERAL("\x03yes"));
    put_end(&file);
    file.bytes[file.tail - 10] ^= 1; /* the last letter of the value */
    CU_ASSERT_FALSE(is_whole(buf_slice(&file)));
    put_header(&file, "REDIS0004");
    put_key(&file, RDB_STRING, SLICE_LITERAL("\x03yes"));
    bytes_put_u8(&file, 0xff);
    CU_ASSERT_TRUE(is_whole(buf_slice(&file)));
    put_header(&file, "REDIS0009");
    buf_append(&file, "\xff\0\0\0\0\0\0\0\0", 9); /* rdbchecksum no */
    CU_ASSERT_TRUE(is_whole(buf_slice(&file)));
    buf_deinit(&file);
}

UNIT_TEST(import_rdb, any_valid_version_is_read)
{
    static const char *const bad[] = {"REDIS0000", "REDIS00x1", "VALKEY012", "RUDIS0001"};
    static const char *const good[] = {"REDIS0013", "REDIS9999", "VALKEY080", "VALKEY081"};
    struct buf file = {0};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        put_header(&file, bad[i]);
        put_end(&file);
        CU_ASSERT_FALSE(is_whole(buf_slice(&file)));
        put_header(&file, good[i]);
        put_end(&file);
        CU_ASSERT_TRUE(is_whole(buf_slice(&file)));
    }
    buf_deinit(&file);
}

UNIT_TEST(import_rdb, unknown_types_and_opcodes_are_refused_by_name)
{
    static const struct {
        const char *header;
        uint8_t type;
        const char *error;
    } cases[] = {
        {"REDIS0020", 99, "the key \"key\" has RDB type 99 (unknown to this version) of REDIS0020"},
        {"VALKEY081", 242, "RDB opcode 242 (unknown"},         /* no template */
        {"VALKEY081", 107, "RDB type 107 (unknown"},           /* no hint of Redis Enterprise */
        {"VALKEY081", RDB_HASH_TIMED, "RDB type 24 (unknown"}, /* not that of Redis */
        {"VALKEY080", 243, "slot migration"},
    };
    struct buf file = {0};
    char error[CTL_ERROR_BYTES];
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        put_header(&file, cases[i].header);
        put_key(&file, cases[i].type, SLICE_LITERAL(TIME "\0"));
        put_end(&file);
        CU_ASSERT_EQUAL_FATAL(import_rdb_check(buf_slice(&file), NULL, error), 0);
        CU_ASSERT_PTR_NOT_NULL(strstr(error, cases[i].error));
    }
    buf_deinit(&file);
}

UNIT_TEST(import_rdb, marks_say_where_and_until_when)
{
    struct buf file = {0};
    struct import_rdb rdb;
    struct import_rdb_item item;
    put_header(&file, "REDIS0010");
    buf_append_slice(&file, SLICE_LITERAL("\xfa\x03ver\x01q\xf5\x04node\xfa\x03lua\x06script"));
    buf_append_slice(&file, SLICE_LITERAL("\xfe\x03\xfb\x02\x01\xfc" TIME "\xf8\x05"));
    put_key(&file, RDB_STRING, SLICE_LITERAL("\x01k"));
    buf_append_slice(&file, SLICE_LITERAL("\xf4\x01\x02\x03\xfd\x0a\0\0\0\xf9\x05"));
    put_key(&file, RDB_STRING, SLICE_LITERAL("\x01k"));
    put_key(&file, RDB_STRING, SLICE_LITERAL("\x01k"));
    put_end(&file);
    CU_ASSERT_TRUE(import_rdb_begin(&rdb, buf_slice(&file)));
    CU_ASSERT_EQUAL(import_rdb_next(&rdb, &item), IMPORT_RDB_LIBRARY);
    CU_ASSERT_TRUE(slice_equals(item.key, SLICE_LITERAL("node")));
    CU_ASSERT_EQUAL(import_rdb_next(&rdb, &item), IMPORT_RDB_SCRIPT);
    CU_ASSERT_TRUE(slice_equals(item.key, SLICE_LITERAL("script")));
    CU_ASSERT_EQUAL(import_rdb_next(&rdb, &item), IMPORT_RDB_KEY);
    CU_ASSERT_EQUAL(item.database, 3);
    CU_ASSERT_EQUAL(item.expiry_ms, 10000);
    CU_ASSERT_EQUAL(import_rdb_next(&rdb, &item), IMPORT_RDB_KEY);
    CU_ASSERT_EQUAL(item.expiry_ms, 10000);
    CU_ASSERT_EQUAL(import_rdb_next(&rdb, &item), IMPORT_RDB_KEY);
    CU_ASSERT_EQUAL(item.expiry_ms, 0);
    CU_ASSERT_EQUAL(import_rdb_next(&rdb, &item), IMPORT_RDB_END);
    import_rdb_end(&rdb);
    buf_deinit(&file);
}

UNIT_TEST(import_rdb, what_only_its_server_has_is_passed_over_by_name)
{
    /* ReJSON-RM, version 3: nine letters of six bits, then ten bits. */
    static const char module[] = "\x81\x45\xe2\x52\x38\xdf\x91\x30\x03";
    struct buf file = {0};
    struct import_rdb rdb;
    struct import_rdb_item item;
    char name[10];
    put_header(&file, "REDIS0011");
    bytes_put_u8(&file, RDB_MODULE);
    rdb_put_text(&file, SLICE_LITERAL("doc"));
    buf_append(&file, module, sizeof(module) - 1);
    buf_append_slice(&file, SLICE_LITERAL("\x05\x02{}\x02\x07\x01\x08\x03xyz4\x04" TIME "\0"));
    put_key(&file, RDB_STRING, SLICE_LITERAL("\x01k"));
    buf_append_slice(&file, SLICE_LITERAL("\xfa\x13keydb-subexpire-key\x01m"));
    put_end(&file);
    CU_ASSERT_TRUE(import_rdb_begin(&rdb, buf_slice(&file)));
    CU_ASSERT_EQUAL(import_rdb_next(&rdb, &item), IMPORT_RDB_SKIPPED);
    CU_ASSERT_TRUE(slice_equals(item.key, SLICE_LITERAL("doc")));
    import_value_module_name(bytes_read_u64_big_endian((const uint8_t *)module + 1), name);
    CU_ASSERT_STRING_EQUAL(name, "ReJSON-RM");
    CU_ASSERT_PTR_NOT_NULL(strstr(item.why_not, "ReJSON-RM"));
    CU_ASSERT_EQUAL(import_rdb_next(&rdb, &item), IMPORT_RDB_KEY);
    CU_ASSERT_EQUAL(import_rdb_next(&rdb, &item), IMPORT_RDB_SKIPPED);
    CU_ASSERT_TRUE(slice_equals(item.key, SLICE_LITERAL("m")));
    CU_ASSERT_EQUAL(import_rdb_next(&rdb, &item), IMPORT_RDB_END);
    import_rdb_end(&rdb);
    buf_deinit(&file);
}

UNIT_TEST(import_rdb, a_hash_of_valkey_becomes_one_of_redis)
{
    static const char timed[] = "\x03\x01k\x01x\x12\x27\0\0\0\0\0\0\x01m\x01y" TIME
                                "\x01n\x01z\xff\xff\xff\xff\xff\xff\xff\xff";
    struct buf file = {0};
    struct import_rdb rdb;
    struct import_rdb_item item;
    put_header(&file, "VALKEY080");
    put_key(&file, DUMP_TYPE_VALKEY_HASH - DUMP_TYPES_OF_VALKEY,
            slice_of(timed, sizeof(timed) - 1));
    put_end(&file);
    CU_ASSERT_TRUE(is_whole(buf_slice(&file)));
    CU_ASSERT_TRUE(import_rdb_begin(&rdb, buf_slice(&file)));
    CU_ASSERT_EQUAL(import_rdb_next(&rdb, &item), IMPORT_RDB_KEY);
    CU_ASSERT_EQUAL(item.type, RDB_HASH_TIMED);
    CU_ASSERT_TRUE(slice_equals(
        item.value, SLICE_LITERAL(TIME "\x03\x03\x01k\x01x\x01\x01m\x01y\0\x01n\x01z")));
    import_rdb_end(&rdb);
    buf_deinit(&file);
}

UNIT_TEST(import_rdb, restore_is_given_the_value_as_it_is)
{
    /* The payload is that which redis-server 7.0.15 dumps, but for version and checksum. */
    struct import_rdb_item item = {.kind = IMPORT_RDB_KEY,
                                   .key = SLICE_LITERAL("k"),
                                   .expiry_ms = 1700000000000,
                                   .type = RDB_STRING,
                                   .value = SLICE_LITERAL("\x05hello")};
    struct buf out = {0};
    import_put_restore(&out, &item);
    struct slice all = buf_slice(&out);
    static const char begin[] =
        "*6\r\n$7\r\nRESTORE\r\n$1\r\nk\r\n$13\r\n1700000000000\r\n$17\r\n\0\x05hello\x0b\0";
    static const char end[] = "\r\n$7\r\nREPLACE\r\n$6\r\nABSTTL\r\n";
    CU_ASSERT_EQUAL_FATAL(all.size, sizeof(begin) - 1 + 8 + sizeof(end) - 1);
    CU_ASSERT_EQUAL(memcmp(all.bytes, begin, sizeof(begin) - 1), 0);
    CU_ASSERT_EQUAL(bytes_read_u64(all.bytes + sizeof(begin) - 1),
                    crc64(SLICE_LITERAL("\0\x05hello\x0b\0")));
    CU_ASSERT_EQUAL(memcmp(all.bytes + all.size - sizeof(end) + 1, end, sizeof(end) - 1), 0);
    buf_deinit(&out);
}
