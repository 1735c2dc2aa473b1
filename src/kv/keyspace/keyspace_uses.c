/* keyspace_uses.c -- see keyspace_uses.h. */
#include "kv/keyspace/keyspace_uses.h"

#include "base/bytes.h"
#include "kv/keyspace/keyspace_internal.h"

void keyspace_record_uses(struct keyspace *keyspace, struct buf *uses)
{
    keyspace->uses = uses;
}

void keyspace_note_use(struct keyspace *keyspace, const struct spot *spot, int64_t access_ms)
{
    struct buf *uses = keyspace->uses;
    if (spot->number >= LIMIT_DATABASES ||
        buf_size(uses) >= (size_t)KEYSPACE_USES_MAX * KEYSPACE_USE_BYTES) {
        return;
    }
    const struct access_rule *rule = &keyspace->access;
    bytes_put_u64(uses, spot->hash);
    buf_append_byte(uses, (uint8_t)spot->number);
    buf_append_byte(
        uses, rule->is_counting ? access_frequency(rule, (*spot->link)->access, access_ms) : 0);
}

const struct item *keyspace_lookup_applied(struct keyspace *keyspace, uint32_t database,
                                           struct slice key, int64_t access_ms)
{
    struct buf *uses = keyspace->uses;
    keyspace->uses = NULL;
    const struct item *item = keyspace_lookup_read(keyspace, database, key, access_ms);
    keyspace->uses = uses;
    return item;
}

static void merge(const struct access_rule *rule, struct item *item, uint8_t frequency,
                  int64_t now_ms)
{
    if (!rule->is_counting) {
        item->access = access_of_idle(0, now_ms) & ACCESS_MASK;
    } else if (frequency >= access_frequency(rule, item->access, now_ms)) {
        item->access = access_of_frequency(frequency, now_ms) & ACCESS_MASK;
    }
}

void keyspace_merge_uses(struct keyspace *keyspace, struct slice records, int64_t now_ms)
{
    struct bytes_reader reader = bytes_reader_of(records);
    while (bytes_left(&reader) >= KEYSPACE_USE_BYTES) {
        uint64_t hash = bytes_get_u64(&reader);
        uint8_t database = bytes_get_u8(&reader);
        uint8_t frequency = bytes_get_u8(&reader);
        struct item *item = database < LIMIT_DATABASES
                                ? dict_find_hash(&keyspace->databases[database].dict, hash)
                                : NULL;
        if (item != NULL) {
            merge(&keyspace->access, item, frequency, now_ms);
        }
    }
}
