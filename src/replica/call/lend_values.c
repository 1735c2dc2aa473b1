/* lend_values.c -- a shard lends the values of its keys, and the scratch takes them.
 *
 * Bytes: the shard's epoch, how long expiry stays paused, the last TIME of its scripts, and the
 * earliest expiry time of a lent key or field, each a u64; then a record of command/transfer for
 * each key that exists.
 */
#include "base/assert.h"
#include "base/mem.h"
#include "command/transfer/transfer.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/types/container_types.h"
#include "kv/types/hash_table.h"
#include "replica/call/lend_internal.h"

enum {
    /* Data bytes count a fixed amount for each element, and are known without a walk. So they bound
     * the work for values that are too large, or have very many tiny elements. */
    DATA_BYTES_MAX = 8 * LEND_BYTES_MAX,
    /* Clocks that differ by no more than this count as equal, as they do for a move. */
    AGREEING_MS = 100,
};

/* Sums of a few such times cannot overflow. */
#define TIME_MS_MAX (INT64_MAX / 8)

/* ---- Lending ---- */

struct lending {
    const struct lend_source *source;
    struct buf *out;
    uint64_t data_bytes;
    int64_t earliest_ms;
};

static void note_time(struct lending *lending, int64_t time_ms)
{
    lending->earliest_ms = time_ms < lending->earliest_ms ? time_ms : lending->earliest_ms;
}

static void put_value(struct lending *lending, const struct lent_key *key, const struct item *item)
{
    struct value value = key->is_stub ? value_of_integer(0) : keyspace_item_value(item);
    const struct field_expiry *fields =
        value.type == VALUE_TYPE_HASH ? hash_table_expiry(hash_table_of_const(value.container))
                                      : NULL;
    struct container *copy = NULL;
    if (fields != NULL) {
        note_time(lending, field_expiry_next_ahead(fields));
        /* A copy leaves out the due fields, which would come back under an earlier clock. */
        if (field_expiry_has_due(fields)) {
            copy = container_copy(value.container, 0);
            value.container = copy;
        }
    }
    note_time(lending, keyspace_item_expiry(item));
    transfer_put_key(lending->out, key->database, key->name, &value, keyspace_item_expiry(item));
    if (copy != NULL) {
        container_free(copy);
    }
}

static bool put_values(struct lending *lending, const struct lent_keys *table, size_t size_max)
{
    for (uint32_t i = 0; i < table->count; i++) {
        const struct lent_key *key = &table->keys[i];
        const struct lend_source *source = lending->source;
        const struct item *item = keyspace_peek(source->keyspace, key->database, key->name);
        if (item == NULL) {
            continue;
        }
        if (!key->is_stub) { /* eviction must not take it for unused */
            (void)keyspace_lookup_read(source->keyspace, key->database, key->name,
                                       source->access_ms);
        }
        lending->data_bytes += key->is_stub ? 0 : keyspace_item_data_bytes(item);
        if (lending->data_bytes > DATA_BYTES_MAX) {
            return false;
        }
        put_value(lending, key, item);
        if (buf_size(lending->out) > size_max) {
            return false;
        }
    }
    return true;
}

bool lend_values(const struct lend_source *source, struct slice keys, struct buf *out)
{
    const size_t begin = buf_size(out);
    bytes_put_u64(out, (uint64_t)keyspace_epoch(source->keyspace));
    bytes_put_u64(out, (uint64_t)keyspace_paused_ms(source->keyspace));
    bytes_put_u64(out, (uint64_t)source->script_us);
    const size_t earliest_at = buf_size(out);
    bytes_put_u64(out, 0);
    struct lending lending = {.source = source, .out = out, .earliest_ms = KEYSPACE_NEVER};
    struct lent_keys table = {0};
    bool fits =
        lent_keys_add(&table, keys, 0) && put_values(&lending, &table, begin + LEND_BYTES_MAX);
    mem_free(table.keys);
    if (fits) {
        bytes_set_u64(out->bytes + out->head + earliest_at, (uint64_t)lending.earliest_ms);
    } else {
        buf_truncate(out, begin);
    }
    return fits;
}

/* ---- Taking ---- */

static bool is_time(int64_t time_ms)
{
    return time_ms >= -TIME_MS_MAX && time_ms <= TIME_MS_MAX;
}

/* Times of day stay exactly as they are if the clocks agree, and if no lent key or field would be
 * due then. Otherwise the remaining lifetimes stay. */
static int64_t find_shift_ms(const struct keyspace *scratch, int64_t clock_ms, int64_t epoch_ms,
                             int64_t earliest_ms)
{
    int64_t ahead_ms = keyspace_clock(scratch) - clock_ms;
    bool agree = ahead_ms >= -AGREEING_MS && ahead_ms <= AGREEING_MS;
    bool stay_alive = earliest_ms > keyspace_due_ms(scratch) + epoch_ms;
    return (agree && stay_alive ? 0 : ahead_ms) - epoch_ms;
}

bool lend_take(struct lend_scratch *scratch, const struct lent_values *lent)
{
    ASSERT(!scratch->has_run);
    struct keyspace *keyspace = scratch->keyspace;
    struct bytes_reader reader = bytes_reader_of(lent->values);
    int64_t epoch_ms = (int64_t)bytes_get_u64(&reader);
    int64_t paused_ms = (int64_t)bytes_get_u64(&reader);
    int64_t script_us = (int64_t)bytes_get_u64(&reader);
    int64_t earliest_ms = (int64_t)bytes_get_u64(&reader);
    if (reader.bad || !is_time(epoch_ms) || !is_time(paused_ms) || !is_time(lent->clock_ms) ||
        !is_time(script_us) || !is_time(keyspace_clock(keyspace))) {
        return false;
    }
    scratch->script_us = script_us > scratch->script_us ? script_us : scratch->script_us;
    if (paused_ms > keyspace_paused_ms(keyspace)) {
        keyspace_pause_expiry(keyspace, keyspace_clock(keyspace) + paused_ms);
    }
    scratch->lenders = mem_grow(scratch->lenders, scratch->lenders_count,
                                &scratch->lenders_capacity, sizeof(*scratch->lenders));
    struct lender *lender = &scratch->lenders[scratch->lenders_count];
    *lender =
        (struct lender){.shard = lent->shard,
                        .shift_ms = find_shift_ms(keyspace, lent->clock_ms, epoch_ms, earliest_ms)};
    buf_append_slice(&lender->list, lent->keys);
    const struct transfer_target target = {.keyspace = keyspace, .shift_ms = lender->shift_ms};
    return lent_keys_add(&scratch->lent, buf_slice(&lender->list), scratch->lenders_count++) &&
           transfer_apply(&target, bytes_get_bytes(&reader, bytes_left(&reader))) == RESULT_OK;
}
