/* dump_times.c -- writes hashes whose fields expire into the payload of DUMP: see dump.h.
 *
 * Plain form: the earliest time (u64, Unix milliseconds), the number of fields, then for each its
 * time (a length: 0 is none, 1 the earliest, 2 a millisecond later), the field, the value.
 * Packed form: the earliest time and a listpack of field, value, time (0: none).
 */
#include "command/rdb/dump_internal.h"
#include "kv/types/hash_table.h"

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
