/* dump_times.c -- hashes whose fields expire, in the payload of DUMP and RESTORE: see dump.h.
 *
 * Plain form: the earliest time (u64, Unix milliseconds), the number of fields, then for each its
 * time (a length: 0 is none, 1 the earliest, 2 a millisecond later), the field, the value.
 * Packed form: the earliest time and a listpack of field, value, time (0: none).
 */
#include "base/assert.h"
#include "base/dump_block.h"
#include "command/rdb/dump_internal.h"
#include "kv/types/hash_table.h"

/* A hash that is being read. */
struct timed_reader {
    struct dump_reader *reader;
    int64_t epoch_ms;
    int64_t due_ms;
};

/* unix_ms: 0 for none. */
static void add_field(const struct timed_reader *timed, struct slice field, struct slice value,
                      uint64_t unix_ms)
{
    struct dump_reader *reader = timed->reader;
    struct hash_table *hash = hash_table_of(reader->container);
    int64_t time_ms = (int64_t)unix_ms + timed->epoch_ms;
    reader->bad = reader->bad || reader->bytes.bad || unix_ms > FIELD_TIME_MAX;
    if (reader->bad || (unix_ms > 0 && time_ms <= timed->due_ms)) {
        return;
    }
    reader->bad = !hash_table_set(hash, field, value, reader->limits) ||
                  (unix_ms > 0 && !hash_table_is_time(time_ms));
    if (!reader->bad && unix_ms > 0) {
        hash_table_set_time(hash, field, time_ms);
    }
}

/* Returns how many fields there were. */
static uint64_t read_plain(const struct timed_reader *timed)
{
    struct dump_reader *reader = timed->reader;
    struct buf field = {0};
    struct buf value = {0};
    uint64_t first_ms = bytes_get_u64(&reader->bytes);
    uint64_t count = dump_get_length(reader);
    for (uint64_t i = 0; i < count && !reader->bad; i++) {
        uint64_t later = dump_get_length(reader);
        reader->bad =
            reader->bad || (later > 0 && (first_ms > FIELD_TIME_MAX || later - 1 > FIELD_TIME_MAX));
        struct slice name = dump_get_text(reader, &field);
        struct slice text = dump_get_text(reader, &value);
        add_field(timed, name, text, later == 0 ? 0 : first_ms + later - 1);
    }
    buf_deinit(&field);
    buf_deinit(&value);
    return count;
}

static uint64_t read_packed(const struct timed_reader *timed)
{
    struct dump_reader *reader = timed->reader;
    struct buf scratch = {0};
    struct buf field = {0};
    struct buf value = {0};
    struct dump_block block;
    struct slice text;
    (void)bytes_get_u64(&reader->bytes);
    dump_begin_block(reader, &block, DUMP_BLOCK_LISTPACK, dump_get_text(reader, &scratch));
    uint64_t count = 0;
    while (!reader->bad && dump_block_next(&block, &text)) {
        int64_t unix_ms = 0;
        buf_clear(&field);
        buf_append_slice(&field, text);
        reader->bad = !dump_block_next(&block, &text);
        buf_clear(&value);
        if (!reader->bad) {
            buf_append_slice(&value, text);
        }
        reader->bad = reader->bad || !dump_block_next(&block, &text) ||
                      !number_parse_int64(text, &unix_ms) || unix_ms < 0;
        add_field(timed, buf_slice(&field), buf_slice(&value), (uint64_t)unix_ms);
        count++;
    }
    reader->bad = reader->bad || block.bad;
    buf_deinit(&scratch);
    buf_deinit(&field);
    buf_deinit(&value);
    return count;
}

bool dump_get_timed_hash(struct dump_reader *reader, const struct keyspace *keyspace,
                         bool is_packed)
{
    struct timed_reader timed = {reader, keyspace_epoch(keyspace), keyspace_due_ms(keyspace)};
    uint64_t count = is_packed ? read_packed(&timed) : read_plain(&timed);
    return count > 0 && container_count(reader->container) == 0;
}

void dump_put_timed_fields(struct buf *out, const struct container *container, int64_t first_ms)
{
    const struct hash_table *hash = hash_table_of_const(container);
    struct element_walk walk;
    element_walk_begin(&walk, container, 0);
    for (const struct element *element; (element = element_walk_next(&walk)) != NULL;) {
        int64_t time_ms = 0;
        if (!hash_table_get_time(hash, element->member, &time_ms)) {
            continue;
        }
        rdb_put_length(out, time_ms == FIELD_NEVER ? 0 : (uint64_t)(time_ms - first_ms) + 1);
        rdb_put_text(out, element->member);
        rdb_put_text(out, element->value);
    }
}

void dump_put_timed_hash(struct buf *out, const struct container *container, int64_t epoch_ms)
{
    const struct hash_table *hash = hash_table_of_const(container);
    int64_t first_ms = field_expiry_next_ahead(hash_table_expiry(hash));
    bytes_put_u8(out, RDB_HASH_TIMED);
    bytes_put_u64(out, (uint64_t)(first_ms - epoch_ms));
    rdb_put_length(out, hash_table_living_count(hash));
    dump_put_timed_fields(out, container, first_ms);
}
