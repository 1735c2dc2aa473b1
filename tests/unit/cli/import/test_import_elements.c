/* test_import_elements.c -- the elements of values in each encoding, also of damaged ones. */
#include "cli/import/import_elements.h"

#include "base/rdb.h"
#include "cli/import/import_entries.h"
#include "lib/unit.h"

#define TIME "\x10\x27\0\0\0\0\0\0"
/* Each with its length: the texts "k" and 2. */
#define ZIPLIST "\x10\x10\0\0\0\x0d\0\0\0\x02\0\0\x01k\x03\xf3\xff"
#define LISTPACK "\x0c\x0c\0\0\0\x02\0\x81k\x02\x02\x01\xff"
/* The entry 5-0 with the shared field, 5-1 deleted, and 6-0 with a field of its own. */
#define NODE                                                                                       \
    "\x10\0\0\0\0\0\0\0\x05\0\0\0\0\0\0\0\0"                                                       \
    "\x35\x35\0\0\0\x16\0\x02\x01\x01\x01\x01\x01\x81k\x02\0\x01"                                  \
    "\x02\x01\0\x01\0\x01\x07\x01\x04\x01\x03\x01\0\x01\x01\x01\x08\x01\x04\x01"                   \
    "\0\x01\x01\x01\0\x01\x01\x01\x81m\x02\x09\x01\x06\x01\xff"
#define ROW(type, bytes, elements)                                                                 \
    {                                                                                              \
        type, bytes, sizeof(bytes) - 1, elements                                                   \
    }

static const struct row {
    uint8_t type;
    const char *bytes;
    size_t size;
    const char *elements;
} rows[] = {
    ROW(RDB_STRING, "\xc1\x2c\x01", "300 ;"),
    ROW(RDB_LIST, "\x02\x01k\xc0\x07", "k ;7 ;"),
    ROW(RDB_HASH, "\x01\xc0\x01\xc0\x02", "1 2 ;"),
    ROW(RDB_ZSET,
        "\x03\x01k\x03"
        "1.5\x01m\xfe\x01n\xff",
        "k =1.5;m =inf;n =-inf;"),
    ROW(RDB_ZSET_2, "\x01\x01k\0\0\0\0\0\0\0\x40", "k =2;"),
    ROW(RDB_HASH_ZIPMAP, "\x07\x01\x01k\x01\0v\xff", "k v ;"),
    ROW(RDB_SET_INTSET, "\x0c\x02\0\0\0\x02\0\0\0\xfe\xff\x01\0", "-2 ;1 ;"),
    ROW(RDB_LIST_ZIPLIST, ZIPLIST, "k ;2 ;"),
    ROW(RDB_HASH_ZIPLIST, ZIPLIST, "k 2 ;"),
    ROW(RDB_ZSET_ZIPLIST, ZIPLIST, "k =2;"),
    ROW(RDB_QUICKLIST, "\x02" ZIPLIST ZIPLIST, "k ;2 ;k ;2 ;"),
    ROW(RDB_SET_LISTPACK, LISTPACK, "k ;2 ;"),
    ROW(RDB_HASH_LISTPACK, LISTPACK, "k 2 ;"),
    ROW(RDB_ZSET_LISTPACK, LISTPACK, "k =2;"),
    ROW(RDB_QUICKLIST_2, "\x02\x01\x01m\x02" LISTPACK, "m ;k ;2 ;"),
    ROW(RDB_HASH_TIMED, TIME "\x02\x03\x01k\x01v\0\x01m\x01w", "k v @10002;m w ;"),
    ROW(RDB_HASH_TIMED_LISTPACK, TIME "\x0d\x0d\0\0\0\x03\0\x01\x01\x02\x01\x03\x01\xff",
        "1 2 @3;"),
    ROW(RDB_STREAM, "\x01" NODE, "k 7 #5-0;m 9 #6-0;"),
};
enum { ROWS = sizeof(rows) / sizeof(rows[0]) };

static bool describe(void *context, const struct dump_element *element)
{
    struct buf *out = context;
    for (uint32_t i = 0; i < element->texts_count; i++) {
        buf_append_slice(out, element->texts[i]);
        buf_append_byte(out, ' ');
    }
    if (element->score != 0) {
        buf_append_format(out, "=%g", element->score);
    }
    if (element->expiry_ms != 0) {
        buf_append_format(out, "@%lld", (long long)element->expiry_ms);
    }
    if (element->id.ms != 0) {
        char id[IMPORT_ID_TEXT_BYTES];
        buf_append_byte(out, '#');
        buf_append_slice(out, import_id_format(element->id, id));
    }
    buf_append_byte(out, ';');
    return true;
}

UNIT_TEST(import_elements, each_encoding_gives_its_elements)
{
    for (int i = 0; i < ROWS; i++) {
        struct buf out = {0};
        struct slice value = slice_of(rows[i].bytes, rows[i].size);
        CU_ASSERT_TRUE(import_elements_visit(rows[i].type, value, describe, &out));
        buf_append_byte(&out, '\0');
        CU_ASSERT_STRING_EQUAL((const char *)out.bytes, rows[i].elements);
        buf_deinit(&out);
    }
}

/* The copies have just their size, so that a sanitizer notices a read beyond them. */
UNIT_TEST(import_elements, a_cut_value_is_malformed_and_a_changed_one_is_read_within_its_bytes)
{
    struct import_size size;
    for (int i = 0; i < ROWS; i++) {
        uint8_t *copy = malloc(rows[i].size);
        CU_ASSERT_PTR_NOT_NULL_FATAL(copy);
        for (size_t at = 0; at < rows[i].size; at++) {
            CU_ASSERT_FALSE(
                import_elements_measure(rows[i].type, slice_of(rows[i].bytes, at), &size));
            memcpy(copy, rows[i].bytes, rows[i].size);
            for (int byte = 0; byte <= UINT8_MAX; byte++) {
                copy[at] = (uint8_t)byte;
                (void)import_elements_measure(rows[i].type, slice_of(copy, rows[i].size), &size);
                CU_ASSERT_TRUE(size.elements <= rows[i].size);
            }
        }
        free(copy);
    }
}

UNIT_TEST(import_elements, both_lengths_after_an_element_of_16383_bytes_are_read)
{
    enum { TEXT_BYTES = 16378 };
    for (uint32_t padding = 0; padding <= 1; padding++) {
        struct buf value = {0};
        struct import_size size;
        uint32_t total = 6 + 5 + TEXT_BYTES + 2 + padding + 1;
        rdb_put_length(&value, total);
        bytes_put_u32(&value, total);
        buf_append_slice(&value, SLICE_LITERAL("\x01\0\xf0"));
        bytes_put_u32(&value, TEXT_BYTES);
        memset(buf_reserve(&value, TEXT_BYTES), 'x', TEXT_BYTES);
        buf_commit(&value, TEXT_BYTES);
        buf_append_slice(&value, padding == 1 ? SLICE_LITERAL("\0\xff\xff\xff")
                                              : SLICE_LITERAL("\x7f\xff\xff"));
        CU_ASSERT_TRUE(import_elements_measure(RDB_SET_LISTPACK, buf_slice(&value), &size));
        CU_ASSERT_TRUE(size.elements == 1 && size.text_max == TEXT_BYTES);
        CU_ASSERT_EQUAL(size.has_padding, padding == 1);
        buf_deinit(&value);
    }
}
