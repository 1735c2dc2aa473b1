/* test_dump_walk.c -- RESTORE accepts the same payloads as in earlier versions. quorumctl import
 * shares its decoders, so a change for import could otherwise make nodes diverge. */
#include "base/hash.h"
#include "command/rdb/dump.h"
#include "lib/unit.h"

#define TIME "\x10\x27\0\0\0\0\0\0"
#define ID(ms) "\0\0\0\0\0\0\0" ms "\0\0\0\0\0\0\0\0"
/* Each with its length: the texts "k" and 2. */
#define ZIPLIST "\x10\x10\0\0\0\x0d\0\0\0\x02\0\0\x01k\x03\xf3\xff"
#define LISTPACK "\x0c\x0c\0\0\0\x02\0\x81k\x02\x02\x01\xff"
/* The entry 5-0 with the shared field, 5-1 deleted, and 6-0 with a field of its own. */
#define ENTRIES                                                                                    \
    "\1\x10" ID("\5") "\x35\x35\0\0\0\x16\0\2\1\1\1\1\1\x81k\2\0\1\2\1\0\1\0\1\7\1\4\1"            \
                      "\3\1\0\1\1\1\x08\1\4\1\0\1\1\1\0\1\1\1\x81m\2\x09\1\6\1\xff\2\6\0"
#define PENDING "\2" ID("\5") TIME "\1" ID("\6") TIME "\3"
#define CONSUMERS(times) "\2\1x" times "\1" ID("\5") "\1y" times "\1" ID("\6")
#define ROW(bytes)                                                                                 \
    {                                                                                              \
        bytes, sizeof(bytes) - 1                                                                   \
    }

static const struct row {
    const char *bytes;
    size_t size;
} rows[] = {
    ROW("\0\xc1\x2c\1"),
    ROW("\1\2\1k\xc0\7"),
    ROW("\2\2\1k\1l"),
    ROW("\3\3\1k\0031.5\1l\xfe\1n\xff"),
    ROW("\4\2\1k\1v\1l\1w"),
    ROW("\5\1\1k\0\0\0\0\0\0\xf0\x7f"),
    ROW("\x09\7\1\1k\1\0v\xff"),
    ROW("\x0b\x0c\2\0\0\0\2\0\0\0\xfe\xff\1\0"),
    ROW("\x0c" ZIPLIST),
    ROW("\x0e\2" ZIPLIST ZIPLIST),
    ROW("\x10" LISTPACK),
    ROW("\x12\2\1\1m\2" LISTPACK),
    ROW("\x18" TIME "\2\3\1k\1v\0\1l\1w"),
    ROW("\x19" TIME "\x0d\x0d\0\0\0\3\0\1\1\2\1\3\1\xff"),
    ROW("\x0f" ENTRIES "\1\1g\6\0" PENDING CONSUMERS(TIME)),
    ROW("\x15" ENTRIES "\5\0\5\1\3\1\1g\6\0\2" PENDING CONSUMERS(TIME TIME)),
};

/* Adds the outcome to the digest, and returns whether the payload was accepted. */
static bool restore(const struct keyspace *keyspace, struct slice payload, uint64_t *digest)
{
    struct dump_value read;
    struct buf out = {0};
    const bool is_accepted = dump_read(keyspace, payload, &read) == RESULT_OK;
    if (is_accepted && read.container == NULL) {
        buf_append_slice(&out, buf_slice(&read.text));
    } else if (is_accepted && !read.is_over) {
        const struct value value = {
            .type = read.type, .encoding = read.container->encoding, .container = read.container};
        dump_write(&value, 0, &out);
    }
    buf_append_byte(&out, is_accepted);
    *digest = hash_bytes(*digest, buf_slice(&out));
    dump_release(&read);
    buf_deinit(&out);
    return is_accepted;
}

/* The digest may change only for a level that has not been released. */
UNIT_TEST(dump_walk, changed_bytes_have_the_same_outcome_as_in_earlier_versions)
{
    enum { FOOTER_BYTES = 10, LEVELS = 5, CLOCK_MS = 10001 };
    static const uint8_t changes[] = {1, 2, 0x7f, 0x80, 0xff};
    uint64_t digest = 0;
    for (uint32_t level = 1; level <= LEVELS; level++) {
        struct keyspace *keyspace = keyspace_create(1);
        keyspace_set_settings(keyspace, level, 0);
        keyspace_set_clock(keyspace, CLOCK_MS);
        for (const struct row *row = rows; row < rows + sizeof(rows) / sizeof(rows[0]); row++) {
            uint8_t bytes[512] = {0};
            const struct slice payload = slice_of(bytes, row->size + FOOTER_BYTES);
            memcpy(bytes, row->bytes, row->size);
            CU_ASSERT(restore(keyspace, payload, &digest));
            for (size_t i = 0; i < row->size * sizeof(changes); i++) {
                uint8_t *changed = &bytes[i / sizeof(changes)];
                *changed += changes[i % sizeof(changes)];
                (void)restore(keyspace, payload, &digest);
                *changed -= changes[i % sizeof(changes)];
            }
        }
        keyspace_destroy(keyspace);
    }
    CU_ASSERT_EQUAL(digest, UINT64_C(0xe8322b998a50ec20));
}
