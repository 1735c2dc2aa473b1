/* definitions_copy.c -- the leader of shard 0 sends each shard the definitions that it lacks.
 *
 * A copy has the rows that have changed since the shard's version, oldest first. A large one takes
 * several steps, and the shard reports how far it is. definitions_apply.c describes the bytes.
 *
 * A shard may have a lower feature level, and nodes that refuse a step with a row of a higher one.
 * So its copy lacks such options and search indexes, and has reduced rules for such users
 * (acl_reduce.h). These rows are sent again when the shard reports a higher level than its copy
 * has. Functions and scripts are only text, and need no level.
 */
#include "replica/shard/definitions_internal.h"

#include "base/hash.h"
#include "base/level.h"
#include "base/min_max.h"
#include "base/sort.h"
#include "command/acl/acl_reduce.h"
#include "command/admin/cluster_options.h"
#include "command/scripting/script_store.h"
#include "command/search/catalog.h"
#include "kv/value.h"

/* A step ends at this size, but never splits the rows of one entry. */
enum { STEP_BYTES = 512 * 1024 };

/* What a shard lacks. */
struct need {
    uint64_t base;  /* its version */
    uint64_t from;  /* it has or has staged the changes up to this index */
    uint32_t level; /* that both shards have */
    bool raises_level;
};

struct selection {
    struct need need;
    struct buf items;    /* pointers to those that have changed since need.from */
    struct buf repeated; /* the encoded older rows that the shard may have only reduced */
    struct buf names;    /* of all but the scripts, as slices */
};

/* Each generation has a history of its own. */
uint64_t definitions_own_history(const struct replica *replica)
{
    const struct shard_generation own = identity_own(replica);
    return hash_bytes(own.nonce, slice_of(own.group.bytes, sizeof(own.group.bytes))) | 1;
}

uint64_t definitions_fingerprint(const struct replica *replica)
{
    const struct shard_state *state = &replica->shards->state;
    const bool is_first = state->number == SHARD_FIRST;
    if (definitions_read(replica, DEFINITIONS_OFFERS_ROW).size > 0) {
        return 0; /* it has loaded scripts that shard 0 may lack */
    }
    const uint64_t history =
        is_first ? definitions_own_history(replica) : state->definitions_history;
    const uint32_t level =
        is_first ? keyspace_level(replica->keyspace) : definitions_level(replica);
    return hash_mix(hash_mix(history, state->definitions), level) | 1;
}

void definitions_check_history(const struct replica *replica, struct shard_status *status)
{
    if (replica->shards->state.number == SHARD_FIRST && status->definitions_history != 0 &&
        status->definitions_history != definitions_own_history(replica)) {
        status->definitions = 0;
        status->definitions_staged = 0;
    }
}

static bool exceeds(const struct item *item, uint32_t level)
{
    const struct slice key = keyspace_item_key(item);
    const enum definition_kind kind = definitions_kind_of(key);
    if (kind == DEFINITION_OPTION) {
        return cluster_options_level_of_name(slice_of(key.bytes + 1, key.size - 1)) > level;
    }
    if (kind == DEFINITION_INDEX) {
        return level < catalog_row_level(key);
    }
    return kind == DEFINITION_USER &&
           acl_rules_exceed(definitions_rules_of(keyspace_row_value(item).string), level);
}

/* Whether definitions_withhold_series_writes may have changed the shard's copy of this row. */
static bool may_be_withheld(const struct item *item)
{
    static const char rule[] = "+@timeseries";
    if (definitions_kind_of(keyspace_item_key(item)) != DEFINITION_USER) {
        return false;
    }
    const struct slice rules = definitions_rules_of(keyspace_row_value(item).string);
    return memmem(rules.bytes, rules.size, rule, sizeof(rule) - 1) != NULL;
}

static void put_row(const struct item *item, uint32_t level, struct buf *out)
{
    const struct slice key = keyspace_item_key(item);
    const struct value value = keyspace_row_value(item);
    char scratch[NUMBER_INT64_BYTES];
    struct slice text = value_text(&value, scratch);
    struct buf reduced = {0};
    if (level < LEVEL_LATEST && exceeds(item, level)) {
        if (definitions_kind_of(key) != DEFINITION_USER) {
            return;
        }
        buf_append(&reduced, text.bytes, sizeof(uint64_t));
        acl_rules_reduce(definitions_rules_of(text), level, &reduced);
        text = buf_slice(&reduced);
    }
    bytes_put_slice(out, key);
    bytes_put_varint(out, keyspace_item_modified_index(item));
    bytes_put_slice(out, text);
    buf_deinit(&reduced);
}

static void select_row(const struct item *item, void *context)
{
    struct selection *selection = context;
    struct slice key = keyspace_item_key(item);
    enum definition_kind kind = definitions_kind_of(key);
    if (kind == DEFINITION_SCRIPT) {
        struct slice value = keyspace_row_value(item).string;
        if (!script_store_is_loaded(value) || value.size > DEFINITIONS_COMMAND_BYTES_MAX) {
            return;
        }
    } else if (kind != DEFINITION_NONE) {
        bytes_put_slice(&selection->names, key);
    } else {
        return;
    }
    const struct need *need = &selection->need;
    if (need->from == 0 || keyspace_item_modified_index(item) > need->from) {
        buf_append(&selection->items, &item, sizeof(const struct item *));
    } else if (need->raises_level && (exceeds(item, LEVEL_SHARDS) || may_be_withheld(item))) {
        put_row(item, need->level, &selection->repeated);
    }
}

static int compare_ages(const void *a, const void *b)
{
    uint64_t first = keyspace_item_modified_index(*(const struct item *const *)a);
    uint64_t second = keyspace_item_modified_index(*(const struct item *const *)b);
    return (first > second) - (first < second);
}

/* Returns the index up to which the rows are complete. */
static uint64_t put_rows(struct selection *selection, uint64_t version, struct buf *out)
{
    const struct item **items = (const struct item **)(void *)selection->items.bytes;
    size_t count = buf_size(&selection->items) / sizeof(const struct item *);
    if (count > 0) {
        sort_stable(items, count, sizeof(const struct item *), compare_ages);
    }
    uint64_t last = 0;
    for (size_t i = 0; i < count; i++) {
        uint64_t index = keyspace_item_modified_index(items[i]);
        if (buf_size(out) >= STEP_BYTES && index > last && last > 0 && last < version) {
            return last;
        }
        put_row(items[i], selection->need.level, out);
        last = index;
    }
    buf_append_slice(out, buf_slice(&selection->repeated));
    return version;
}

/* Appends the encoded step. Only in shard 0 is the version an index of the same log as the rows'.
 */
static void put_step(struct replica *replica, struct need need, struct buf *out)
{
    const struct shard_state *state = &replica->shards->state;
    struct selection selection = {.need = need};
    struct shard_step step = {.type = STEP_DEFINITIONS,
                              .request = definitions_own_history(replica),
                              .move = need.base,
                              .token = need.from,
                              .definitions = state->number == SHARD_FIRST ? state->definitions
                                                                          : replica->applied_index};
    struct buf rows = {0};
    struct buf bytes = {0};
    keyspace_for_each(replica->keyspace, KEYSPACE_LIBRARY, select_row, &selection);
    step.chunk = put_rows(&selection, step.definitions, &rows);
    bool is_last = step.chunk == step.definitions;
    bool has_names =
        is_last &&
        (need.base == 0 || definitions_read_number(replica, DEFINITIONS_REMOVAL_ROW) > need.base);
    bytes_put_varint(&bytes, need.level);
    bytes_put_varint(&bytes, definitions_read_number(replica, DEFINITIONS_FLUSH_ROW));
    bytes_put_u8(&bytes, has_names);
    bytes_put_slice(&bytes, has_names ? buf_slice(&selection.names) : slice_of(NULL, 0));
    bytes_put_slice(&bytes, buf_slice(&rows));
    if (is_last && need.raises_level) {
        bytes_put_u8(&bytes, true);
    }
    step.bytes = buf_slice(&bytes);
    shard_step_encode(&step, out);
    buf_deinit(&bytes);
    buf_deinit(&rows);
    buf_deinit(&selection.items);
    buf_deinit(&selection.repeated);
    buf_deinit(&selection.names);
}

void definitions_put_copy(struct replica *replica, const struct shard_state *lacking,
                          struct buf *out)
{
    const struct shard_state *state = &replica->shards->state;
    struct need need = {.level = keyspace_level(replica->keyspace), .raises_level = true};
    if (lacking->definitions_history != definitions_own_history(replica)) {
        put_step(replica, need, out);
    } else if (lacking->definitions == 0 ||
               (state->number == SHARD_FIRST && lacking->definitions < state->definitions)) {
        need.base = lacking->definitions;
        need.from = max_u64(lacking->definitions, lacking->definitions_staged);
        put_step(replica, need, out);
    }
}

/* Returns the size of the message. */
static size_t begin_copy(struct replica *replica, uint32_t shard, struct need need)
{
    struct buf step = {0};
    put_step(replica, need, &step);
    shard_send_begin(replica, SHARD_MESSAGE_STEP, shard, buf_slice(&step));
    buf_deinit(&step);
    return buf_size(&replica->shards->message);
}

static struct need need_of(const struct replica *replica, const struct shard_status *status)
{
    uint32_t level = (uint32_t)min_u64(keyspace_level(replica->keyspace), status->level);
    return (struct need){.base = status->definitions,
                         .from = max_u64(status->definitions, status->definitions_staged),
                         .level = level,
                         .raises_level = level > status->definitions_level};
}

static void spread(struct replica *replica, uint32_t shard, const struct shard_status *status)
{
    enum { EAGER_ATTEMPTS = 20, BYTES_PER_MS = 16 * 1024 };
    struct definitions_sent *sent = &replica->shards->definitions->sent[shard];
    uint64_t version = replica->shards->state.definitions;
    const struct need need = need_of(replica, status);
    /* A newer version waits for the answer to the last step, so that steps do not pile up. */
    if (sent->from != need.from ||
        (status->definitions >= sent->version && status->definitions_level >= sent->level)) {
        *sent = (struct definitions_sent){.from = need.from};
    }
    /* A client waits for a newer version, and the shard may have recovered during the backoff. */
    if (version > sent->version && sent->attempts > EAGER_ATTEMPTS) {
        sent->due_ms -= SHARD_RETRY_MS - SHARD_RESEND_MS;
        sent->attempts = 0;
    }
    uint64_t lag_ms = shard_lag_ms(replica, shard, NULL);
    if (replica->now_ms >= sent->due_ms + lag_ms) {
        size_t size = begin_copy(replica, shard, need);
        sent->version = version;
        sent->level = need.level;
        sent->due_ms = replica->now_ms + size / BYTES_PER_MS +
                       (sent->attempts < EAGER_ATTEMPTS ? SHARD_RESEND_MS : SHARD_RETRY_MS);
        shard_send_to_leader(replica, shard, sent->attempts++);
    }
    shards_wake_at(replica, sent->due_ms + lag_ms);
}

void definitions_copy_turn(struct replica *replica)
{
    const uint64_t version = replica->shards->state.definitions;
    for (uint32_t i = SHARD_FIRST + 1; i < LIMIT_SHARDS; i++) {
        const struct shard_status *status = shards_status(replica, i);
        if (status != NULL &&
            (status->definitions < version ||
             (status->definitions == version && need_of(replica, status).raises_level)) &&
            shards_silent_ms(replica, i) <= SHARD_SILENT_MS_MAX) {
            spread(replica, i, status);
        }
    }
}
