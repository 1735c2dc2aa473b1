/* large_model.c -- see large_model.h. */
#include "unit/kv/keyspace/large_model.h"

#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "kv/block/blocks.h"
#include "kv/container_parts.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_journal.h"
#include "kv/stream/stream_group.h"
#include "kv/stream/stream_receipts.h"
#include "kv/types/hash_table.h"
#include "kv/types/list.h"
#include "kv/types/set.h"
#include "kv/types/sorted_set.h"
#include "unit/kv/keyspace/keyspace_model.h"
#include "unit/kv/stream/stream_moves.h"

enum { KEYS = 10, NAMES = 4000, TEXT_BYTES = 128, LIST_ELEMENTS_MAX = 6000, TYPES = 5 };
enum { BLOCKS = 400 };

struct text {
    char bytes[TEXT_BYTES];
    size_t size;
};

static struct slice text_slice(const struct text *text)
{
    return slice_of(text->bytes, text->size);
}

static struct text draw_name(struct prng *prng)
{
    struct text text;
    text.size = (size_t)snprintf(text.bytes, sizeof(text.bytes), "name:%u",
                                 (unsigned)prng_below(prng, NAMES));
    return text;
}

static struct text draw_value(struct prng *prng)
{
    struct text text;
    memset(text.bytes, 'v', sizeof(text.bytes));
    text.size = 1 + prng_below(prng, TEXT_BYTES - 1);
    text.bytes[0] = (char)('a' + prng_below(prng, 26));
    return text;
}

/* The type of a key is in its number. */
static enum value_type type_of(uint64_t key)
{
    static const enum value_type types[TYPES] = {VALUE_TYPE_LIST, VALUE_TYPE_HASH, VALUE_TYPE_SET,
                                                 VALUE_TYPE_ZSET, VALUE_TYPE_STREAM};
    return types[key % TYPES];
}

static void change_list(struct list_value *list, struct prng *prng, bool grows)
{
    struct text value = draw_value(prng);
    const struct container *container = (const struct container *)(const void *)list;
    uint64_t count = container_count(container);
    uint64_t what = prng_below(prng, 100);
    if (count == 0 || (grows && what < 60 && count < LIST_ELEMENTS_MAX)) {
        list_value_push(list, what < 25, text_slice(&value));
    } else if (what < 75) {
        list_value_insert(list, prng_below(prng, count + 1), text_slice(&value));
    } else if (what < 85) {
        list_value_set(list, prng_below(prng, count), text_slice(&value));
    } else {
        uint64_t at = what < 90 ? 0 : what < 95 ? count - 1 : prng_below(prng, count);
        uint64_t number = 1 + prng_below(prng, grows ? 3 : 300);
        list_value_remove(list, at, number < count - at ? number : count - at);
    }
}

/* Has a consumer own one of the entries, or ends that. */
static void change_group(struct stream *stream, struct prng *prng, struct slice name)
{
    struct stream_group *group = stream_group_find(stream, name);
    if (group == NULL) {
        group = stream_group_create(stream, name, stream_head(stream)->last_id, 0);
    } else if (prng_below(prng, 5000) == 0) {
        stream_group_remove(group);
        return;
    }
    struct text consumer_name = {.bytes = {(char)('a' + prng_below(prng, 5))}, .size = 1};
    struct stream_consumer *consumer = stream_consumer_find(group, text_slice(&consumer_name));
    if (consumer == NULL) {
        consumer = stream_consumer_create(group, text_slice(&consumer_name), 1);
    } else if (prng_below(prng, 1000) == 0) {
        stream_consumer_remove(consumer);
        return;
    }
    struct stream_id id = {1 + prng_below(prng, stream_head(stream)->last_id.ms + 1), 0};
    if (prng_below(prng, 3) == 0) {
        (void)stream_pending_remove(group, id);
    } else {
        struct stream_pending pending = {id, consumer, (int64_t)prng_below(prng, 100), 1};
        stream_pending_put(group, &pending);
        stream_group_set_last_id(group, id, STREAM_READ_UNKNOWN);
    }
}

static bool is_being_saved(const struct container *container)
{
    return container_parts_of(container) != NULL && container_parts_of(container)->is_walked;
}

static void change_receipts(struct stream *stream, struct prng *prng, struct stream_id id)
{
    const uint8_t names[] = {(uint8_t)prng_below(prng, 9), (uint8_t)prng_below(prng, 40)};
    stream_set_idmp(stream, &(struct stream_idmp){1, 20, id.ms, names[1]});
    stream_receipts_expire(stream, id.ms / 2, 2);
    stream_receipt_put(stream,
                       &(struct stream_receipt){slice_of(names, 1), slice_of(names + 1, 1), id});
}

static void change_stream(struct stream *stream, struct prng *prng, bool grows)
{
    struct text value = draw_value(prng);
    struct slice texts[] = {SLICE_LITERAL("field"), text_slice(&value)};
    struct stream_id id = stream_head(stream)->last_id;
    uint64_t what = prng_below(prng, 1000);
    if (what < (grows ? 500 : 100)) {
        id.ms++;
        stream_append(stream, id, texts, 1, &container_limits_default);
        if (what % 4 == 0) {
            change_receipts(stream, prng, id);
        } else if (what % 16 == 1 && stream_groups_count(stream) > 0) {
            stream_pending_release(stream_group_at(stream, 0), id, what);
        }
    } else if (what < 700) {
        id.ms = prng_below(prng, id.ms + 1);
        (void)stream_delete(stream, id);
    } else if (what < (grows ? 701 : 710)) {
        struct stream_trim trim = {.is_by_id = what % 2 == 0,
                                   .length_max = prng_below(prng, stream_head(stream)->length + 1),
                                   .id_min = {prng_below(prng, id.ms + 2), 0}};
        (void)stream_trim(stream, &trim);
    } else {
        change_group(stream, prng, what % 2 == 0 ? SLICE_LITERAL("even") : SLICE_LITERAL("odd"));
    }
}

/* Sets, replaces or removes a field, or has it expire. */
static void change_hash(struct hash_table *hash, struct prng *prng, bool removes, int64_t now_ms)
{
    struct text name = draw_name(prng);
    struct text value = draw_value(prng);
    struct slice field = text_slice(&name);
    uint64_t what = prng_below(prng, 10);
    int64_t time_ms = 0;
    if (what == 0 && hash_table_get_time(hash, field, &time_ms)) {
        bool expires = time_ms == FIELD_NEVER || prng_below(prng, 2) == 0;
        hash_table_set_time(hash, field,
                            expires ? now_ms + 1 + (int64_t)prng_below(prng, 3000) : FIELD_NEVER);
    } else if (removes) {
        (void)hash_table_remove(hash, field, true);
    } else if (what < 3) {
        (void)hash_table_set_value(hash, field, text_slice(&value), &container_limits_default);
    } else {
        (void)hash_table_set(hash, field, text_slice(&value), &container_limits_default);
    }
}

static void change_block(struct container *container, struct prng *prng, bool removes)
{
    struct text value = draw_value(prng);
    blocks_put(container, 3 * (uint32_t)prng_below(prng, BLOCKS),
               removes ? slice_of(NULL, 0) : text_slice(&value));
}

static void change_element(struct container *container, struct prng *prng, bool grows,
                           int64_t now_ms)
{
    struct text name = draw_name(prng);
    bool removes = prng_below(prng, 100) < (grows ? 20 : 80);
    if (container->type == VALUE_TYPE_LIST) {
        change_list(list_value_of(container), prng, grows);
    } else if (container->type == VALUE_TYPE_HASH) {
        change_hash(hash_table_of(container), prng, removes, now_ms);
    } else if (container->type == VALUE_TYPE_SET) {
        (void)(removes ? set_remove(set_of(container), text_slice(&name))
                       : set_add(set_of(container), text_slice(&name), &container_limits_default));
    } else if (container->type == VALUE_TYPE_ZSET && removes) {
        (void)sorted_set_remove(sorted_set_of(container), text_slice(&name));
    } else if (container->type == VALUE_TYPE_ZSET) {
        (void)sorted_set_put(sorted_set_of(container), text_slice(&name),
                             (double)prng_below(prng, 1000), &container_limits_default);
    } else if (container->type == VALUE_TYPE_STREAM) {
        change_stream(stream_of(container), prng, grows);
        if (is_being_saved(container) && container_count(container) % 4 == 0) {
            (void)move_some_cells(container, 0, UINT32_MAX);
        }
    } else {
        change_block(container, prng, removes);
    }
}

static void change_elements(struct keyspace *keyspace, struct prng *prng, uint32_t database,
                            struct slice key, enum value_type type)
{
    uint64_t changes = prng_below(prng, 4) == 0 ? prng_below(prng, 1500) : prng_below(prng, 20);
    bool grows = prng_below(prng, 3) != 0;
    struct keyspace_change change;
    struct container *container = keyspace_change_begin(&change, keyspace, database, key, type);
    for (uint64_t i = 0; i < changes; i++) {
        change_element(container, prng, grows, keyspace_clock(keyspace));
    }
    (void)keyspace_change_end(&change);
}

/* Takes a range out of a sorted set that is there, or all that it has. */
static void remove_range(struct keyspace *keyspace, struct prng *prng, uint32_t database,
                         struct slice key)
{
    struct keyspace_change change;
    struct container *container =
        keyspace_change_begin(&change, keyspace, database, key, VALUE_TYPE_ZSET);
    uint64_t first = prng_below(prng, container_count(container));
    uint64_t number = 1 + prng_below(prng, container_count(container) - first);
    change.is_emptied = number == container_count(container) || prng_below(prng, 3) == 0;
    if (change.is_emptied) {
        sorted_set_note_removal_of_all(sorted_set_of(container));
    } else {
        sorted_set_remove_ranks(sorted_set_of(container), first, number);
    }
    (void)keyspace_change_end(&change);
}

static struct slice key_name(uint64_t key, char out[16])
{
    return slice_of(out, (size_t)snprintf(out, 16, "large:%u", (unsigned)key));
}

void large_step(struct keyspace *keyspace, struct prng *prng, bool is_in_blocks)
{
    char name[16];
    char other_name[16];
    uint64_t number = prng_below(prng, KEYS);
    enum value_type type = is_in_blocks ? VALUE_TYPE_JSON : type_of(number);
    uint64_t other_number = (number + TYPES) % KEYS; /* of its type */
    struct slice key = key_name(number, name);
    struct slice other = key_name(other_number, other_name);
    uint32_t database = (uint32_t)prng_below(prng, MODEL_DATABASES);
    uint32_t to_database = (uint32_t)prng_below(prng, MODEL_DATABASES);
    uint64_t what = prng_below(prng, 100);
    bool exists = keyspace_lookup_write(keyspace, database, key) != NULL;
    if (exists && what < 5 && type == VALUE_TYPE_ZSET) {
        remove_range(keyspace, prng, database, key);
    } else if (what < 90 || !exists) {
        change_elements(keyspace, prng, database, key, type);
    } else if (what < 93) {
        (void)keyspace_delete(keyspace, database, key);
    } else if (what < 95) {
        keyspace_set_expiry(keyspace, database, key,
                            keyspace_clock(keyspace) + (int64_t)prng_below(prng, 1000));
    } else if (database != to_database || !slice_equals(key, other)) {
        (void)keyspace_lookup_write(keyspace, to_database, other);
        if (what < 98) {
            keyspace_move(keyspace, database, key, to_database, other);
        } else {
            keyspace_copy(keyspace, database, key, to_database, other);
        }
    }
    model_compact(keyspace, 100);
}

/* ---- Streams and time series with tiny parts ---- */

static struct stream_id draw_id(const struct stream *stream, struct prng *prng)
{
    const uint64_t first = stream_first_id(stream).ms;
    return (struct stream_id){first + prng_below(prng, stream_head(stream)->last_id.ms - first + 2),
                              0};
}

/* Returns a hash of some entries. */
static uint64_t read_range(const struct stream *stream, struct prng *prng)
{
    const struct stream_id first = draw_id(stream, prng);
    const struct stream_id last = draw_id(stream, prng);
    uint64_t hash = hash_mix(stream_top_id(stream).ms, stream_find(stream, first, NULL));
    struct stream_walk walk;
    struct stream_entry entry;
    struct slice texts[2];
    stream_walk_begin(&walk, stream, first, last, prng_below(prng, 2) == 0);
    while (stream_walk_next(&walk, &entry) && stream_entry_next(&entry, &texts[0], &texts[1])) {
        hash = hash_bytes(hash + entry.id.ms, texts[1]);
    }
    return hash;
}

static void change_tiny_nodes(struct stream *stream, struct prng *prng, bool churns)
{
    static const struct container_limits limits = {.stream_entries_max = 3};
    const uint64_t what = prng_below(prng, 1000);
    const uint64_t length = stream_head(stream)->length;
    struct stream_trim trim = {.references = (enum stream_references)(what % 3),
                               .is_by_id = what % 2 == 0,
                               .is_about = what % 5 == 0,
                               .length_max = churns ? 2 : length - prng_below(prng, length / 4 + 1),
                               .id_min = draw_id(stream, prng)};
    if (what < 700) {
        /* Entries depend on earlier ones, so that the state hash shows a wrong read. */
        const uint64_t hash = what < 30 ? read_range(stream, prng) : prng_next(prng);
        const struct slice texts[] = {SLICE_LITERAL("field"), slice_of(&hash, sizeof(hash))};
        stream_append(stream, (struct stream_id){stream_head(stream)->last_id.ms + 1, 0}, texts, 1,
                      &limits);
    } else if (what < 760) {
        (void)stream_delete(stream, what < 740 ? trim.id_min : stream_top_id(stream));
    } else if (what < (churns ? 900 : 766)) {
        (void)stream_trim(stream, &trim);
    } else {
        change_group(stream, prng, SLICE_LITERAL("group"));
    }
}

/* Few numbers are used again and again. New bytes depend on old ones, as for streams. */
static void change_tiny_blocks(struct container *container, struct prng *prng, bool churns)
{
    const uint32_t number = (uint32_t)prng_below(prng, BLOCKS / 4);
    const uint32_t size = (uint32_t)blocks_get(container, number).size;
    const uint64_t what = prng_below(prng, 100);
    uint8_t bytes[1 + sizeof(uint64_t)] = {what % 8 == 0 ? 0 : BLOCK_MAY_BE_COLD};
    bytes_set_u64(bytes + 1, hash_bytes(what, blocks_read(container, (uint32_t)what, NULL)));
    if (what < (churns ? 70 : 30)) {
        blocks_put(container, number + 1, slice_of(NULL, 0));
    } else if (what < 75 && size > 0) {
        blocks_splice(container, (struct block_range){number, size, 0}, slice_of(bytes + 1, 1));
    } else {
        blocks_put(container, what < 90 ? blocks_find_unused(container) : number,
                   slice_of(bytes, sizeof(bytes)));
    }
}

static void change_some_parts(struct keyspace *keyspace, struct prng *prng, enum value_type type,
                              uint32_t depth)
{
    char name[16];
    const struct slice key = key_name(prng_below(prng, 3), name);
    const uint64_t what = prng_below(prng, 200);
    struct journal_mark mark;
    if (what < 60 && depth < 2) {
        keyspace_journal_begin(keyspace, &mark);
        for (uint64_t i = prng_below(prng, 4); i > 0; i--) {
            change_some_parts(keyspace, prng, type, depth + 1);
        }
        (what < 15 ? keyspace_journal_keep : keyspace_journal_undo)(keyspace, &mark);
    } else if (what == 60) {
        (void)keyspace_delete(keyspace, 0, key);
    } else {
        /* With many changes that keep a stream short, the journal replaces its log by a copy. */
        const bool churns = depth > 0 && what < 75;
        struct keyspace_change change;
        (void)keyspace_lookup_write(keyspace, 0, key);
        struct container *container = keyspace_change_begin(&change, keyspace, 0, key, type);
        for (uint64_t i = prng_below(prng, churns ? 1000 : 30); i > 0; i--) {
            if (type == VALUE_TYPE_STREAM) {
                change_tiny_nodes(stream_of(container), prng, churns);
            } else {
                change_tiny_blocks(container, prng, churns);
            }
        }
        (void)keyspace_change_end(&change);
    }
}

void large_parts_step(struct keyspace *keyspace, struct prng *prng, enum value_type type)
{
    change_some_parts(keyspace, prng, type, 0);
    model_compact(keyspace, 100);
}

uint32_t large_count(struct keyspace *keyspace)
{
    uint32_t count = 0;
    for (uint32_t database = 0; database < MODEL_DATABASES; database++) {
        for (uint64_t number = 0; number < KEYS; number++) {
            char name[16];
            const struct item *item = keyspace_lookup_read(
                keyspace, database, key_name(number, name), KEYSPACE_UNTOUCHED);
            count +=
                item != NULL && container_parts_of(keyspace_item_container(keyspace, item)) != NULL;
        }
    }
    return count;
}
