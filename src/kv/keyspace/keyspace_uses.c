/* keyspace_uses.c -- see keyspace_uses.h. */
#include "kv/keyspace/keyspace_uses.h"

#include "base/bytes.h"
#include "kv/keyspace/keyspace_internal.h"

enum { WALK_BUCKETS = 1024, CODES_PER_DOUBLING = 8 };

struct recording {
    const struct keyspace *keyspace;
    uint32_t database;
    int64_t now_ms;
    struct buf *out;
};

/* The codes are exact up to 16 seconds. From there on, every eight of them double the time. */
static uint64_t idle_s_of(uint8_t code)
{
    uint64_t mantissa = CODES_PER_DOUBLING + code % CODES_PER_DOUBLING;
    return code < CODES_PER_DOUBLING ? code : mantissa << (code / CODES_PER_DOUBLING - 1);
}

/* Rounds up, so that a code never replaces the exact time that another node has. */
static uint8_t code_of(uint64_t idle_s)
{
    uint64_t doublings = 0;
    for (; idle_s >= UINT64_C(2) * CODES_PER_DOUBLING; doublings++) {
        idle_s = (idle_s + 1) / 2;
    }
    return (uint8_t)(doublings * CODES_PER_DOUBLING + idle_s);
}

static uint64_t find_idle_s(const struct access_rule *rule, const struct item *item, int64_t now_ms)
{
    return (uint64_t)access_idle_ms(rule, item->access, now_ms) / 1000;
}

static void put_record(const struct recording *recording, const struct item *item, uint64_t hash)
{
    const struct access_rule *rule = &recording->keyspace->access;
    bytes_put_u64(recording->out, hash);
    buf_append_byte(recording->out, (uint8_t)recording->database);
    buf_append_byte(recording->out, rule->is_counting
                                        ? access_frequency(rule, item->access, recording->now_ms)
                                        : code_of(find_idle_s(rule, item, recording->now_ms)));
}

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
    put_record(&(struct recording){keyspace, spot->number, access_ms, uses}, *spot->link,
               spot->hash);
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

static void record_if_known(struct item *item, void *context)
{
    const struct recording *recording = context;
    const struct dict *dict = &recording->keyspace->databases[recording->database].dict;
    if (item->access != 0) {
        put_record(recording, item, dict_hash(dict, item_key(item)));
    }
}

bool keyspace_walk_uses(struct keyspace *keyspace, struct keyspace_uses_walk *walk, int64_t now_ms,
                        struct buf *out)
{
    for (uint32_t i = 0; i < WALK_BUCKETS && walk->database < LIMIT_DATABASES; i++) {
        struct recording recording = {keyspace, walk->database, now_ms, out};
        walk->cursor = dict_scan(&keyspace->databases[walk->database].dict, walk->cursor,
                                 record_if_known, &recording);
        walk->database += walk->cursor == 0;
    }
    return walk->database < LIMIT_DATABASES;
}

static void merge(const struct access_rule *rule, struct item *item, uint8_t use, int64_t now_ms)
{
    bool is_unknown = item->access == 0;
    if (rule->is_counting) {
        if (is_unknown || use >= access_frequency(rule, item->access, now_ms)) {
            item->access = access_of_frequency(use, now_ms) & ACCESS_MASK;
        }
    } else if (is_unknown || idle_s_of(use) < find_idle_s(rule, item, now_ms)) {
        item->access = access_of_idle(idle_s_of(use), now_ms) & ACCESS_MASK;
    }
}

void keyspace_merge_uses(struct keyspace *keyspace, struct slice records, int64_t now_ms)
{
    struct bytes_reader reader = bytes_reader_of(records);
    while (bytes_left(&reader) >= KEYSPACE_USE_BYTES) {
        uint64_t hash = bytes_get_u64(&reader);
        uint8_t database = bytes_get_u8(&reader);
        uint8_t use = bytes_get_u8(&reader);
        struct item *item = database < LIMIT_DATABASES
                                ? dict_find_hash(&keyspace->databases[database].dict, hash)
                                : NULL;
        if (item != NULL) {
            merge(&keyspace->access, item, use, now_ms);
        }
    }
}
