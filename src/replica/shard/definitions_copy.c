/* definitions_copy.c -- the leader of shard 0 sends each shard the definitions that it lacks.
 *
 * A copy has the rows that have changed since the shard's version, oldest first. A large one takes
 * several steps, and the shard reports how far it is. definitions_apply.c describes the bytes.
 */
#include "replica/shard/definitions_internal.h"

#include <stdlib.h>

#include "base/hash.h"
#include "base/level.h"
#include "base/min_max.h"
#include "command/acl/acl_user.h"
#include "command/admin/cluster_options.h"
#include "command/scripting/script_store.h"
#include "kv/value.h"

/* A step ends at this size, but never splits the rows of one entry. */
enum { STEP_BYTES = 512 * 1024 };

struct selection {
    uint64_t from;
    struct buf items; /* pointers to those that have changed since */
    struct buf names; /* of all but the scripts, as slices */
};

/* Each generation has a history of its own. */
uint64_t definitions_own_history(const struct replica *replica)
{
    const struct shard_generation own = identity_own(replica);
    return hash_bytes(own.nonce, slice_of(own.group.bytes, sizeof(own.group.bytes))) | 1;
}

void definitions_check_history(const struct replica *replica, struct shard_status *status)
{
    if (replica->shards->state.number == SHARD_FIRST && status->definitions_history != 0 &&
        status->definitions_history != definitions_own_history(replica)) {
        status->definitions = 0;
        status->definitions_staged = 0;
    }
}

static void select_row(const struct item *item, void *context)
{
    struct selection *selection = context;
    struct slice key = keyspace_item_key(item);
    enum definition_kind kind = definitions_kind_of(key);
    if (kind == DEFINITION_SCRIPT) {
        struct slice value = keyspace_item_value(item).string;
        if (!script_store_is_loaded(value) || value.size > DEFINITIONS_COMMAND_BYTES_MAX) {
            return;
        }
    } else if (kind != DEFINITION_NONE) {
        bytes_put_slice(&selection->names, key);
    } else {
        return;
    }
    if (selection->from == 0 || keyspace_item_modified_index(item) > selection->from) {
        buf_append(&selection->items, &item, sizeof(const struct item *));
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
        qsort(items, count, sizeof(const struct item *), compare_ages);
    }
    uint64_t last = 0;
    for (size_t i = 0; i < count; i++) {
        uint64_t index = keyspace_item_modified_index(items[i]);
        if (buf_size(out) >= STEP_BYTES && index > last && last > 0 && last < version) {
            return last;
        }
        struct value value = keyspace_item_value(items[i]);
        char scratch[NUMBER_INT64_BYTES];
        bytes_put_slice(out, keyspace_item_key(items[i]));
        bytes_put_varint(out, index);
        bytes_put_slice(out, value_text(&value, scratch));
        last = index;
    }
    return version;
}

static bool is_user_known_at(const struct item *row, uint32_t level)
{
    const struct slice rules = keyspace_item_value(row).string;
    struct acl_user *user = acl_user_create(SLICE_LITERAL("copy"));
    struct buf error = {0};
    user->names_level = level;
    bool is_known = acl_user_apply_line(
        user, slice_of(rules.bytes + sizeof(uint64_t), rules.size - sizeof(uint64_t)), &error);
    acl_user_destroy(user);
    buf_deinit(&error);
    return is_known;
}

/* The level that the rows need. Shard 0's own may be higher, and would leave a shard that is not
 * upgraded yet without any change. */
static uint32_t find_level(const struct selection *selection)
{
    const struct item *const *items = (const struct item *const *)(void *)selection->items.bytes;
    uint32_t level = LEVEL_SHARDS;
    for (size_t i = 0; i < buf_size(&selection->items) / sizeof(const struct item *); i++) {
        const struct slice key = keyspace_item_key(items[i]);
        const enum definition_kind kind = definitions_kind_of(key);
        if (kind == DEFINITION_OPTION) {
            level = (uint32_t)max_u64(
                level, cluster_options_level_of_name(slice_of(key.bytes + 1, key.size - 1)));
        }
        while (kind == DEFINITION_USER && level < LEVEL_LATEST &&
               !is_user_known_at(items[i], level)) {
            level++;
        }
    }
    return level;
}

/* Appends the encoded step. Only in shard 0 is the version an index of the same log as the rows'.
 */
static void put_step(struct replica *replica, uint64_t base, uint64_t from, struct buf *out)
{
    const struct shard_state *state = &replica->shards->state;
    struct selection selection = {.from = from};
    struct shard_step step = {.type = STEP_DEFINITIONS,
                              .request = definitions_own_history(replica),
                              .move = base,
                              .token = from,
                              .definitions = state->number == SHARD_FIRST ? state->definitions
                                                                          : replica->applied_index};
    struct buf rows = {0};
    struct buf bytes = {0};
    keyspace_for_each(replica->keyspace, KEYSPACE_LIBRARY, select_row, &selection);
    step.chunk = put_rows(&selection, step.definitions, &rows);
    bool has_names =
        step.chunk == step.definitions &&
        (base == 0 || definitions_read_number(replica, DEFINITIONS_REMOVAL_ROW) > base);
    bytes_put_varint(&bytes, find_level(&selection));
    bytes_put_varint(&bytes, definitions_read_number(replica, DEFINITIONS_FLUSH_ROW));
    bytes_put_u8(&bytes, has_names);
    bytes_put_slice(&bytes, has_names ? buf_slice(&selection.names) : slice_of(NULL, 0));
    bytes_put_slice(&bytes, buf_slice(&rows));
    step.bytes = buf_slice(&bytes);
    shard_step_encode(&step, out);
    buf_deinit(&bytes);
    buf_deinit(&rows);
    buf_deinit(&selection.items);
    buf_deinit(&selection.names);
}

void definitions_put_copy(struct replica *replica, const struct shard_state *lacking,
                          struct buf *out)
{
    const struct shard_state *state = &replica->shards->state;
    if (lacking->definitions_history != definitions_own_history(replica)) {
        put_step(replica, 0, 0, out);
    } else if (lacking->definitions == 0 ||
               (state->number == SHARD_FIRST && lacking->definitions < state->definitions)) {
        put_step(replica, lacking->definitions,
                 max_u64(lacking->definitions, lacking->definitions_staged), out);
    }
}

/* Returns the size of the message. */
static size_t begin_copy(struct replica *replica, uint32_t shard, uint64_t base, uint64_t from)
{
    struct buf step = {0};
    put_step(replica, base, from, &step);
    shard_send_begin(replica, SHARD_MESSAGE_STEP, shard, buf_slice(&step));
    buf_deinit(&step);
    return buf_size(&replica->shards->message);
}

static void spread(struct replica *replica, uint32_t shard, const struct shard_status *status)
{
    enum { EAGER_ATTEMPTS = 20, BYTES_PER_MS = 16 * 1024 };
    struct definitions_sent *sent = &replica->shards->definitions->sent[shard];
    uint64_t version = replica->shards->state.definitions;
    uint64_t from = max_u64(status->definitions, status->definitions_staged);
    /* A newer version waits for the answer to the last step, so that steps do not pile up. */
    if (sent->from != from || status->definitions >= sent->version) {
        *sent = (struct definitions_sent){.from = from};
    }
    uint64_t lag_ms = shard_lag_ms(replica, shard, NULL);
    if (replica->now_ms >= sent->due_ms + lag_ms) {
        size_t size = begin_copy(replica, shard, status->definitions, from);
        sent->version = version;
        sent->due_ms = replica->now_ms + size / BYTES_PER_MS +
                       (sent->attempts < EAGER_ATTEMPTS ? SHARD_RESEND_MS : SHARD_RETRY_MS);
        shard_send_to_leader(replica, shard, sent->attempts++);
    }
    shards_wake_at(replica, sent->due_ms + lag_ms);
}

void definitions_copy_turn(struct replica *replica)
{
    for (uint32_t i = SHARD_FIRST + 1; i < LIMIT_SHARDS; i++) {
        const struct shard_status *status = shards_status(replica, i);
        if (status != NULL && status->definitions < replica->shards->state.definitions &&
            shards_silent_ms(replica, i) <= SHARD_SILENT_MS_MAX) {
            spread(replica, i, status);
        }
    }
}
