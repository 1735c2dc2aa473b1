/* definitions_apply.c -- applies a copy of shard 0's definitions, alike on every node of a shard.
 *
 * A STEP_DEFINITIONS was made at the version `definitions`, for a shard at the version `move`. It
 * has the rows whose last change has an index above `token` and up to `chunk`. Rows are staged
 * until a step reaches its own version. All of them then take effect in that one entry. `request`
 * names the history of shard 0's log. A shard with versions of another history starts from 0 again.
 *
 * A step is reduced to a feature level (definitions_copy.c), and the shard records the lowest such
 * level. A last step may raise that record: it then also has all rows that need more than
 * LEVEL_SHARDS, however old they are. Such a step may be for the version that the shard has.
 *
 * Bytes: the step's level, and the version of the last SCRIPT FLUSH as varints; u8 1 if rows may
 * have been removed; a slice with the keys of all rows but scripts in that case; a slice with the
 * rows; and u8 1 if the step raises the level, otherwise nothing. Keys and values are slices, and a
 * varint index stands between the two.
 */
#include "replica/shard/definitions_internal.h"

#include <stdlib.h>

#include "base/level.h"
#include "base/min_max.h"
#include "base/sort.h"
#include "command/acl/acl_users.h"
#include "command/admin/retry_store.h"
#include "command/scripting/script_store.h"
#include "command/search/catalog.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/value.h"
#include "replica/settings/shared_options.h"
#include "script/digest.h"

#define DEFAULT_ROW SLICE_LITERAL("udefault")

/* A user's row begins with the index that created it, by which logins recognize the user. This bit
 * keeps shard 0's indexes apart from those of users that this shard had before it joined. */
#define SINCE_COPIED (UINT64_C(1) << 63)

struct copy {
    uint64_t level;
    uint64_t flush_version;
    bool has_names;
    bool raises_level;
    struct slice names;
    struct slice rows;
};

struct row {
    struct slice key;
    uint64_t index;
    struct slice value;
};

static bool next_row(struct bytes_reader *reader, struct row *row)
{
    if (bytes_left(reader) == 0) {
        return false;
    }
    row->key = bytes_get_slice(reader);
    row->index = bytes_get_varint(reader);
    row->value = bytes_get_slice(reader);
    return !reader->bad;
}

/* ---- The level of the copy ---- */

uint32_t definitions_level(const struct replica *replica)
{
    return (uint32_t)max_u64(definitions_read_number(replica, DEFINITIONS_LEVEL_ROW), LEVEL_SHARDS);
}

/* LEVEL_SHARDS has no row, because nodes of version 0.3.0 must come to the same state. */
static void note_level(struct replica *replica, const struct copy *copy)
{
    if (copy->raises_level || copy->level < definitions_level(replica)) {
        uint8_t level[sizeof(uint64_t)];
        bytes_set_u64(level, copy->level);
        definitions_write(replica, DEFINITIONS_LEVEL_ROW,
                          slice_of(level, copy->level > LEVEL_SHARDS ? sizeof(level) : 0));
        shared_options_changed(replica);
    }
}

/* ---- Checking ---- */

/* The stores trust their rows. */
static bool is_sound(const struct row *row)
{
    enum definition_kind kind = definitions_kind_of(row->key);
    if (kind == DEFINITION_USER && row->value.size >= sizeof(uint64_t)) {
        struct buf error = {0};
        struct acl_user *user = acl_user_create(slice_of(row->key.bytes + 1, row->key.size - 1));
        bool is_good = acl_user_apply_line(user, definitions_rules_of(row->value), &error);
        acl_user_destroy(user);
        buf_deinit(&error);
        return is_good;
    }
    if (kind == DEFINITION_FUNCTION && row->value.size > sizeof(uint32_t)) {
        return row->key.bytes[0] == 'f' || memchr(row->value.bytes, '\n', row->value.size) != NULL;
    }
    if (kind == DEFINITION_INDEX) {
        return catalog_row_is_sound(row->key, row->value);
    }
    return kind == DEFINITION_SCRIPT ? script_store_is_loaded(row->value)
                                     : kind == DEFINITION_OPTION && row->value.size > 0;
}

static bool is_of_other_history(const struct shard_state *state, const struct shard_step *step)
{
    return state->definitions_history != 0 && state->definitions_history != step->request;
}

/* False: the step is not due, or this shard cannot read it. */
static bool read_copy(const struct replica *replica, const struct shard_step *step,
                      struct copy *copy)
{
    const struct shard_state *state = &replica->shards->state;
    bool starts_over = is_of_other_history(state, step);
    uint64_t version = starts_over ? 0 : state->definitions;
    uint64_t reached = starts_over ? 0 : max_u64(version, state->definitions_staged);
    struct bytes_reader reader = bytes_reader_of(step->bytes);
    copy->level = bytes_get_varint(&reader);
    copy->flush_version = bytes_get_varint(&reader);
    copy->has_names = bytes_get_u8(&reader) != 0;
    copy->names = bytes_get_slice(&reader);
    copy->rows = bytes_get_slice(&reader);
    copy->raises_level = bytes_left(&reader) > 0 && bytes_get_u8(&reader) != 0 &&
                         copy->level > definitions_level(replica);
    bool is_new = step->chunk > reached || (step->chunk == reached && copy->raises_level);
    /* The staged rows lack those that had changed again by their version, so an older step cannot
     * complete them. */
    return !reader.bad && state->standing == SHARD_MEMBER &&
           (state->number != SHARD_FIRST || shards_is_unopened(replica->shards)) &&
           copy->level <= keyspace_level(replica->keyspace) && step->move <= version &&
           step->token <= reached && is_new && step->chunk <= step->definitions &&
           (starts_over || step->definitions >= state->definitions_staged_at);
}

static bool has_sound_rows(const struct copy *copy)
{
    struct bytes_reader reader = bytes_reader_of(copy->rows);
    struct row row;
    while (next_row(&reader, &row)) {
        if (!is_sound(&row)) {
            return false;
        }
    }
    return !reader.bad;
}

void definitions_receive_copy(struct replica *replica, const struct shard_step *step)
{
    struct copy copy;
    if (read_copy(replica, step, &copy)) {
        shards_decide(replica, step);
    }
}

/* ---- Sorted keys ---- */

struct keys {
    struct buf bytes; /* slices as on the wire */
    struct buf index; /* struct slice, sorted */
    size_t count;
};

static int compare_keys(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

static const struct slice *key_at(const struct keys *keys, size_t at)
{
    return (const struct slice *)(const void *)keys->index.bytes + at;
}

static void sort_keys(struct keys *keys)
{
    struct bytes_reader reader = bytes_reader_of(buf_slice(&keys->bytes));
    for (; bytes_left(&reader) > 0 && !reader.bad; keys->count++) {
        struct slice key = bytes_get_slice(&reader);
        buf_append(&keys->index, &key, sizeof(key));
    }
    if (keys->count > 0) {
        sort_stable(keys->index.bytes, keys->count, sizeof(struct slice), compare_keys);
    }
}

static bool has_key(const struct keys *keys, struct slice key)
{
    return keys->count > 0 &&
           bsearch(&key, keys->index.bytes, keys->count, sizeof(key), compare_keys) != NULL;
}

static void free_keys(struct keys *keys)
{
    buf_deinit(&keys->bytes);
    buf_deinit(&keys->index);
}

/* ---- Applying ---- */

static bool is_staged(struct slice key)
{
    return key.size > 2 && key.bytes[0] == 'D' && key.bytes[1] == DEFINITIONS_STAGED_ROWS;
}

static void stage(struct replica *replica, struct slice rows)
{
    struct bytes_reader reader = bytes_reader_of(rows);
    struct buf key = {0};
    struct row row;
    for (const uint8_t *start = reader.at; next_row(&reader, &row); start = reader.at) {
        buf_clear(&key);
        buf_append_byte(&key, 'D');
        buf_append_byte(&key, DEFINITIONS_STAGED_ROWS);
        buf_append_slice(&key, row.key);
        definitions_write(replica, buf_slice(&key), slice_of(start, (size_t)(reader.at - start)));
    }
    buf_deinit(&key);
}

struct update {
    struct replica *replica;
    const struct copy *copy;
    struct keys names;
    struct keys leftovers; /* staged rows, and rows that shard 0 does not have */
    bool changes_users;
};

static bool is_removed(const struct update *update, struct slice key)
{
    enum definition_kind kind = definitions_kind_of(key);
    return update->copy->has_names && kind != DEFINITION_NONE && kind != DEFINITION_SCRIPT &&
           !has_key(&update->names, key);
}

static void find_leftover(const struct item *item, void *context)
{
    struct update *update = context;
    struct slice key = keyspace_item_key(item);
    if (is_staged(key) || is_removed(update, key)) {
        bytes_put_slice(&update->leftovers.bytes, key);
    }
}

/* An empty value deletes the row. */
static void write_row(const struct update *update, struct slice key, struct slice value)
{
    struct replica *replica = update->replica;
    if (definitions_kind_of(key) == DEFINITION_INDEX) {
        const bool is_late = replica->shards->state.definitions == 0 || update->copy->raises_level;
        catalog_copy_row(replica->keyspace, key, value, is_late);
    } else {
        definitions_write(replica, key, value);
    }
}

static void put_row(struct update *update, const struct row *row)
{
    struct replica *replica = update->replica;
    enum definition_kind kind = definitions_kind_of(row->key);
    if (is_removed(update, row->key) ||
        (kind == DEFINITION_SCRIPT && row->index < update->copy->flush_version)) {
        return; /* it was staged before that */
    }
    if (kind == DEFINITION_USER) {
        struct buf value = {0};
        uint64_t since = bytes_read_u64(row->value.bytes);
        /* A restore gives every shard the rows of shard 0 as they are. */
        bool is_restored = replica->shards->state.definitions != 0 &&
                           definitions_read_number(replica, row->key) == since;
        bytes_put_u64(&value, is_restored ? since : since | SINCE_COPIED);
        buf_append_slice(&value, definitions_rules_of(row->value));
        definitions_write(replica, row->key, buf_slice(&value));
        buf_deinit(&value);
        update->changes_users = true;
    } else if (kind == DEFINITION_OPTION) {
        struct value value = value_of_text(row->value);
        keyspace_set_option(replica->keyspace, row->key, &value);
    } else {
        write_row(update, row->key, row->value);
    }
}

/* Takes the scripts among the rows off the list of those that shard 0 may lack. */
static void strike_offers(struct replica *replica, struct slice rows)
{
    struct slice offers = definitions_read(replica, DEFINITIONS_OFFERS_ROW);
    if (offers.size == 0) {
        return;
    }
    struct bytes_reader reader = bytes_reader_of(rows);
    struct keys arrived = {.count = 0};
    struct buf left = {0};
    for (struct row row; next_row(&reader, &row);) {
        if (definitions_kind_of(row.key) == DEFINITION_SCRIPT) {
            bytes_put_slice(&arrived.bytes, slice_of(row.key.bytes + 1, SCRIPT_DIGEST_BYTES));
        }
    }
    sort_keys(&arrived);
    for (size_t at = 0; at < offers.size; at += SCRIPT_DIGEST_BYTES) {
        if (!has_key(&arrived, slice_of(offers.bytes + at, SCRIPT_DIGEST_BYTES))) {
            buf_append(&left, offers.bytes + at, SCRIPT_DIGEST_BYTES);
        }
    }
    definitions_write(replica, DEFINITIONS_OFFERS_ROW, buf_slice(&left));
    buf_deinit(&left);
    free_keys(&arrived);
}

/* Returns whether users may have changed. */
static bool replace_rows(struct replica *replica, const struct copy *copy)
{
    struct update update = {.replica = replica, .copy = copy};
    struct buf rows = {0};
    buf_append_slice(&update.names.bytes, copy->names);
    sort_keys(&update.names);
    keyspace_for_each(replica->keyspace, KEYSPACE_LIBRARY, find_leftover, &update);
    sort_keys(&update.leftovers); /* into the same order on all nodes */
    for (size_t i = 0; i < update.leftovers.count; i++) {
        struct slice key = *key_at(&update.leftovers, i);
        /* Staged rows are left from before a restore if the state does not count them. */
        if (is_staged(key) && replica->shards->state.definitions_staged != 0) {
            buf_append_slice(&rows, definitions_read(replica, key));
        }
        update.changes_users |= definitions_kind_of(key) == DEFINITION_USER;
        write_row(&update, key, slice_of(NULL, 0));
    }
    buf_append_slice(&rows, copy->rows);
    struct bytes_reader reader = bytes_reader_of(buf_slice(&rows));
    for (struct row row; next_row(&reader, &row);) {
        put_row(&update, &row);
    }
    strike_offers(replica, buf_slice(&rows));
    buf_deinit(&rows);
    free_keys(&update.names);
    free_keys(&update.leftovers);
    return update.changes_users;
}

static void put_in_force(struct replica *replica, const struct copy *copy)
{
    uint64_t version = replica->shards->state.definitions;
    struct buf own_default = {0};
    buf_append_slice(&own_default, definitions_rules_of(definitions_read(replica, DEFAULT_ROW)));
    (void)replica->audience.begin_changes(replica->audience.context);
    if (version == 0 || copy->flush_version > version) {
        script_store_flush(replica->keyspace);
        definitions_forget_evaluated(replica->shards->definitions,
                                     keyspace_applied_index(replica->keyspace));
        definitions_write(replica, DEFINITIONS_OFFERS_ROW, slice_of(NULL, 0));
    }
    if (replace_rows(replica, copy)) {
        acl_users_load(replica->users, replica->keyspace);
    }
    cluster_options_follow(replica->keyspace);
    retry_store_trim(replica->keyspace);
    replica->audience.end_changes(replica->audience.context);
    shared_options_changed(replica);
    replica->shards->definitions->has_new_default |=
        version == 0 && !slice_equals(buf_slice(&own_default),
                                      definitions_rules_of(definitions_read(replica, DEFAULT_ROW)));
    buf_deinit(&own_default);
}

void definitions_apply_copy(struct replica *replica, const struct shard_step *step)
{
    struct shard_state *state = &replica->shards->state;
    struct copy copy;
    if (!read_copy(replica, step, &copy) || !has_sound_rows(&copy)) {
        return;
    }
    if (is_of_other_history(state, step)) {
        state->definitions = 0;
        state->definitions_staged = 0;
    }
    state->definitions_history = step->request;
    bool is_last = step->chunk == step->definitions;
    if (is_last) {
        put_in_force(replica, &copy);
        state->definitions = step->definitions;
    } else {
        stage(replica, copy.rows);
    }
    state->definitions_staged = is_last ? 0 : step->chunk;
    state->definitions_staged_at = is_last ? 0 : step->definitions;
    note_level(replica, &copy);
    if (is_last && state->number != SHARD_FIRST) {
        definitions_withhold_series_writes(replica);
    }
    shard_store_state(replica);
}

bool definitions_take_new_default(struct replica *replica)
{
    bool is_new = replica->shards->definitions->has_new_default;
    replica->shards->definitions->has_new_default = false;
    return is_new;
}
