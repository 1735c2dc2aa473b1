/* lend_give.c -- a shard lends the values of its keys: see lend_shard.h and lend_format.h. */
#include "replica/lend/lend_shard.h"

#include "base/level.h"
#include "command/transfer/transfer.h"
#include "command/value_types.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_cold.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/types/list.h"
#include "replica/lend/lend_format.h"
#include "replica/lend/lend_keys.h"

enum {
    /* Data bytes count a fixed amount for each element, and are known without a walk. So they bound
     * the work for values that are too large, or have very many tiny elements. */
    DATA_BYTES_MAX = 8 * LEND_BYTES_MAX,
    SMALL_DATA_BYTES = 8 * 1024,
    /* Of each end of a list that stays here. */
    END_ELEMENTS_MAX = 4,
    END_BYTES_MAX = 16 * 1024,
};

struct lending {
    const struct lend_source *source;
    struct buf records;
    struct buf stubs;
    struct buf uses;
    uint64_t data_bytes;
    int64_t earliest_ms;
};

static void note_times(struct lending *lending, const struct item *item)
{
    const int64_t time_ms = keyspace_item_next_expiry(item);
    lending->earliest_ms = time_ms < lending->earliest_ms ? time_ms : lending->earliest_ms;
}

/* Copies elements of one end of a list to the same end of ends, and returns their number. */
static uint64_t copy_end(const struct container *list, bool is_tail, struct container *ends)
{
    const uint64_t length = container_count(list);
    struct list_walk walk;
    struct slice element;
    uint64_t count = 0;
    size_t bytes = 0;
    list_walk_begin(&walk, list_value_of_const(list), is_tail ? length - 1 : 0, is_tail);
    while (count < END_ELEMENTS_MAX && container_count(ends) < length &&
           list_walk_next(&walk, &element) && (bytes += element.size) <= END_BYTES_MAX) {
        list_value_insert(list_value_of(ends), is_tail ? container_count(ends) - count : count,
                          element);
        count++;
    }
    return count;
}

static void put_stub(struct lending *lending, const struct lent_key *key, const struct item *item)
{
    const bool has_ends = keyspace_item_type(item) == VALUE_TYPE_LIST && !key->is_stub;
    const struct container *whole =
        has_ends ? keyspace_item_container(lending->source->keyspace, item) : NULL;
    const bool has_room = buf_size(&lending->records) < LEND_BYTES_MAX; /* a push needs none */
    const bool shows_type = keyspace_level(lending->source->keyspace) >= LEVEL_SMALL_COMMANDS;
    struct value value = value_of_integer(shows_type ? 1 + keyspace_item_type(item) : 0);
    struct container *ends = NULL;
    call_key_put(&lending->stubs, &(struct call_key){key->database, false, key->name});
    bytes_put_varint(&lending->stubs, keyspace_item_data_bytes(item));
    bytes_put_varint(&lending->stubs, has_ends ? container_count(whole) : 0);
    if (has_ends) {
        ends = keyspace_create_container(lending->source->keyspace, VALUE_TYPE_LIST);
        list_value_push(list_value_of(ends), false, SLICE_LITERAL(""));
        bytes_put_varint(&lending->stubs, has_room ? copy_end(whole, false, ends) : 0);
        bytes_put_varint(&lending->stubs, has_room ? copy_end(whole, true, ends) : 0);
        value = (struct value){.type = ends->type, .encoding = ends->encoding, .container = ends};
    }
    transfer_put_key(&lending->records, key->database, key->name, &value,
                     keyspace_item_expiry(item));
    if (ends != NULL) {
        container_free(ends);
    }
}

/* False: it cannot be lent, and nothing was added. */
static bool put_value(struct lending *lending, const struct lent_key *key, const struct item *item)
{
    const uint64_t bytes = keyspace_item_data_bytes(item);
    const size_t before = buf_size(&lending->records);
    if ((lending->source->rule == LEND_SMALL && bytes > SMALL_DATA_BYTES) ||
        lending->data_bytes + bytes > DATA_BYTES_MAX || before > LEND_BYTES_MAX) {
        return false;
    }
    const struct value value = keyspace_item_value(lending->source->keyspace, item);
    const uint32_t level = lending->source->rule == LEND_ALL_OR_NONE ? LEVEL_SHARDS
                           : lending->source->has_older_shard        ? LEVEL_LATER_STREAMS - 1
                                                                     : LEVEL_LATEST;
    if (!value_fits_level(value.container, level)) {
        return false; /* the origin, or a shard that would get the value, may not understand it */
    }
    lending->data_bytes += bytes;
    transfer_put_living(&lending->records, key->database, key->name, &value,
                        keyspace_item_expiry(item));
    if (buf_size(&lending->records) > LEND_BYTES_MAX) {
        buf_truncate(&lending->records, before);
        return false;
    }
    return true;
}

/* Orders the cold values that may be lent, so that they are read side by side. */
static void want_values(const struct lend_source *source, const struct lent_keys *table)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < table->count && bytes <= LEND_BYTES_MAX; i++) {
        const struct lent_key *key = table->keys[i];
        const struct item *item =
            key->is_stub ? NULL : keyspace_peek(source->keyspace, key->database, key->name);
        if (keyspace_want_whole(source->keyspace, key->database, item, LOAD_FOR_LOG) ==
            WANTED_COMES) {
            bytes += keyspace_item_loadable_bytes(item);
        }
    }
}

static bool put_values(struct lending *lending, const struct lent_keys *table)
{
    const struct lend_source *source = lending->source;
    if (keyspace_has_stubs(source->keyspace)) {
        want_values(source, table);
    }
    for (uint32_t i = 0; i < table->count; i++) {
        const struct lent_key *key = table->keys[i];
        const struct item *item = keyspace_peek(source->keyspace, key->database, key->name);
        if (item == NULL) {
            continue;
        }
        note_times(lending, item);
        if (source->is_exact && source->rule != LEND_ALL_OR_NONE) {
            transfer_put_use(&lending->uses, source->keyspace, key->database, item,
                             source->access_ms == KEYSPACE_UNTOUCHED
                                 ? keyspace_clock(source->keyspace)
                                 : source->access_ms);
        }
        if (!key->is_stub) { /* eviction must not take it for unused */
            (void)keyspace_lookup_read(source->keyspace, key->database, key->name,
                                       source->access_ms);
        }
        if (!key->is_stub && put_value(lending, key, item)) {
            continue;
        }
        if (!key->is_stub && source->rule == LEND_ALL_OR_NONE) {
            return false;
        }
        put_stub(lending, key, item);
    }
    return true;
}

/* A key that is listed twice is a stub only if both entries say so. */
static bool list_keys(struct lent_keys *table, struct slice list)
{
    struct bytes_reader reader = bytes_reader_of(list);
    for (struct call_key listed; call_key_next(&reader, &listed);) {
        const uint32_t count = table->count;
        struct lent_key *key = lent_keys_add(table, listed.database, listed.name);
        key->is_stub = listed.is_overwritten && (key->is_stub || table->count > count);
    }
    return !reader.bad;
}

bool lend_values(const struct lend_source *source, struct slice keys, struct buf *out)
{
    struct lending lending = {.source = source, .earliest_ms = KEYSPACE_NEVER};
    struct lent_keys table = {.keyspace = source->keyspace};
    const bool fits = list_keys(&table, keys) && put_values(&lending, &table);
    if (fits) {
        bytes_put_u64(out, (uint64_t)keyspace_epoch(source->keyspace));
        bytes_put_u64(out, (uint64_t)keyspace_paused_ms(source->keyspace));
        bytes_put_u64(out, (uint64_t)source->script_us);
        bytes_put_u64(out, (uint64_t)lending.earliest_ms);
        if (source->rule != LEND_ALL_OR_NONE) {
            bytes_put_varint(out, source->conditions | (source->is_exact ? LENT_IS_EXACT : 0) |
                                      (keyspace_level(source->keyspace) >= LEVEL_LATER_STREAMS
                                           ? LENT_AT_LEVEL_7
                                           : 0));
            bytes_put_varint(out, source->room_bytes);
            bytes_put_slice(out, buf_slice(&lending.stubs));
        }
        if (source->rule != LEND_ALL_OR_NONE && source->is_exact) {
            bytes_put_varint(out, source->budget_bytes);
        }
        buf_append_slice(out, buf_slice(&lending.records));
        buf_append_slice(out, buf_slice(&lending.uses));
    }
    lent_keys_deinit(&table);
    buf_deinit(&lending.records);
    buf_deinit(&lending.stubs);
    buf_deinit(&lending.uses);
    return fits;
}
