/* script_store.c -- see script_store.h.
 *
 * Key "s" with the digest: a letter and the text. Key "evaluated": a list of the digests of the
 * scripts that came with EVAL, in the order of their eviction.
 *
 * Moving a script to the end of that list at every use would slow down EVALSHA. So the last
 * RECENT_MAX scripts of the list have a letter of their own, and only the others are moved.
 */
#include "command/scripting/script_store.h"

#include <string.h>

#include "base/level.h"
#include "base/sort.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/types/list.h"
#include "kv/value.h"

enum {
    KEY_BYTES = 1 + SCRIPT_DIGEST_BYTES,
    /* As many as Redis keeps since 7.4. Part of the replicated behaviour. */
    EVALUATED_MAX = 500,
    RECENT_MAX = EVALUATED_MAX / 2,
};

/* The first byte of a script's value. */
enum {
    LOADED = 'L',
    RECENT = 'R',
    AGING = 'E', /* below LEVEL_SCRIPT_RENEWAL, every script that came with EVAL */
};

#define EVALUATED SLICE_LITERAL("evaluated")

struct script_key {
    char text[KEY_BYTES];
};

static struct slice key_of(const char *digest, struct script_key *key)
{
    key->text[0] = 's';
    script_digest_fold(digest, key->text + 1);
    return slice_of(key->text, KEY_BYTES);
}

/* What is kept under a key, letter and text; false: nothing. */
static bool find(struct keyspace *keyspace, struct slice key, struct slice *kept)
{
    const struct item *item = keyspace_lookup_write(keyspace, KEYSPACE_LIBRARY, key);
    if (item == NULL) {
        return false;
    }
    *kept = keyspace_row_value(item).string;
    return true;
}

bool script_store_find(struct keyspace *keyspace, struct slice digest, struct slice *text)
{
    struct script_key key;
    struct slice kept;
    if (digest.size != SCRIPT_DIGEST_BYTES ||
        !find(keyspace, key_of((const char *)digest.bytes, &key), &kept)) {
        return false;
    }
    *text = slice_of(kept.bytes + 1, kept.size - 1);
    return true;
}

static bool has_letter(struct keyspace *keyspace, struct slice key, uint8_t letter)
{
    struct slice kept;
    return find(keyspace, key, &kept) && kept.bytes[0] == letter;
}

static void set_letter(struct keyspace *keyspace, struct slice key, uint8_t letter)
{
    (void)keyspace_set_range(keyspace, KEYSPACE_LIBRARY, key, 0, slice_of(&letter, 1));
}

static void keep(struct keyspace *keyspace, struct slice key, char letter, struct slice text)
{
    struct buf kept = {0};
    buf_append_byte(&kept, (uint8_t)letter);
    buf_append_slice(&kept, text);
    struct value value = value_of_bytes(buf_slice(&kept));
    keyspace_set(keyspace, KEYSPACE_LIBRARY, key, &value, KEYSPACE_NEVER);
    buf_deinit(&kept);
}

void script_store_load(struct keyspace *keyspace, const char digest[SCRIPT_DIGEST_BYTES],
                       struct slice text)
{
    struct script_key key;
    struct slice name = key_of(digest, &key);
    if (!has_letter(keyspace, name, LOADED)) {
        keep(keyspace, name, LOADED, text);
    }
}

bool script_store_is_loaded(struct slice value)
{
    return value.size > 0 && value.bytes[0] == LOADED;
}

static bool has_renewal(const struct keyspace *keyspace)
{
    return keyspace_level(keyspace) >= LEVEL_SCRIPT_RENEWAL;
}

static struct slice key_at(const struct list_value *list, uint64_t index, struct script_key *key)
{
    struct list_walk walk;
    struct slice digest = {0};
    list_walk_begin(&walk, list, index, false);
    (void)list_walk_next(&walk, &digest);
    return key_of((const char *)digest.bytes, key);
}

/* After a digest was appended to the list: marks the script that has left the recent ones. */
static void age_one(struct keyspace *keyspace)
{
    const struct item *item = keyspace_lookup_write(keyspace, KEYSPACE_LIBRARY, EVALUATED);
    const struct container *container = keyspace_row_value(item).container;
    if (container_count(container) <= RECENT_MAX) {
        return;
    }
    struct script_key key;
    struct slice name =
        key_at(list_value_of_const(container), container_count(container) - RECENT_MAX - 1, &key);
    if (has_letter(keyspace, name, RECENT)) {
        set_letter(keyspace, name, AGING);
    }
}

/* Adds a digest to those that EVAL brought. Where there are too many, the oldest goes, into
 * *oldest; false: none had to. */
static bool enter(struct keyspace *keyspace, const char *digest, struct script_key *oldest)
{
    struct keyspace_change change;
    struct container *container =
        keyspace_change_begin(&change, keyspace, KEYSPACE_LIBRARY, EVALUATED, VALUE_TYPE_LIST);
    struct list_value *list = list_value_of(container);
    bool is_full = container_count(container) >= EVALUATED_MAX;
    if (is_full) {
        (void)key_at(list, 0, oldest);
        list_value_remove(list, 0, 1);
    }
    list_value_push(list, false, slice_of(digest, SCRIPT_DIGEST_BYTES));
    (void)keyspace_change_end(&change);
    return is_full;
}

void script_store_note(struct keyspace *keyspace, const char digest[SCRIPT_DIGEST_BYTES],
                       struct slice text)
{
    struct script_key key;
    keep(keyspace, key_of(digest, &key), has_renewal(keyspace) ? RECENT : AGING, text);
    struct script_key oldest;
    if (enter(keyspace, digest, &oldest)) {
        struct slice gone = slice_of(oldest.text, KEY_BYTES);
        if (has_letter(keyspace, gone, AGING)) {
            (void)keyspace_delete(keyspace, KEYSPACE_LIBRARY, gone);
            keyspace_count_evicted_script(keyspace);
        }
    }
    age_one(keyspace);
}

static void move_to_end(struct keyspace *keyspace, struct slice digest)
{
    struct keyspace_change change;
    struct list_value *list = list_value_of(
        keyspace_change_begin(&change, keyspace, KEYSPACE_LIBRARY, EVALUATED, VALUE_TYPE_LIST));
    struct list_walk walk;
    struct slice listed;
    list_walk_begin(&walk, list, 0, false);
    while (list_walk_next(&walk, &listed)) {
        if (slice_equals(listed, digest)) {
            list_walk_remove(&walk, list);
            break;
        }
    }
    list_value_push(list, false, digest);
    (void)keyspace_change_end(&change);
}

bool script_store_renew(struct keyspace *keyspace, struct slice digest)
{
    if (digest.size != SCRIPT_DIGEST_BYTES || !has_renewal(keyspace)) {
        return false;
    }
    struct script_key key;
    struct slice name = key_of((const char *)digest.bytes, &key);
    if (!has_letter(keyspace, name, AGING)) {
        return false;
    }
    set_letter(keyspace, name, RECENT);
    move_to_end(keyspace, slice_of(name.bytes + 1, SCRIPT_DIGEST_BYTES));
    age_one(keyspace);
    return true;
}

bool script_store_use(struct command_context *context, const char digest[SCRIPT_DIGEST_BYTES],
                      struct slice *text)
{
    struct keyspace *keyspace = context->keyspace;
    struct script_key key = {.text = "s"};
    memcpy(key.text + 1, digest, SCRIPT_DIGEST_BYTES);
    struct slice kept;
    if (!find(keyspace, slice_of(key.text, KEY_BYTES), &kept)) {
        return false;
    }
    if (kept.bytes[0] == AGING && has_renewal(keyspace)) {
        if (context->is_applied) {
            (void)script_store_renew(keyspace, slice_of(digest, SCRIPT_DIGEST_BYTES));
            (void)find(keyspace, slice_of(key.text, KEY_BYTES), &kept); /* it may have moved */
        } else {
            context->needs_renewal = true;
        }
    }
    *text = slice_of(kept.bytes + 1, kept.size - 1);
    return true;
}

static void gather(const struct item *item, void *context)
{
    struct slice key = keyspace_item_key(item);
    if (key.size == KEY_BYTES && key.bytes[0] == 's') {
        buf_append_slice(context, key);
    }
}

static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, KEY_BYTES);
}

void script_store_flush(struct keyspace *keyspace)
{
    struct buf keys = {0};
    keyspace_for_each(keyspace, KEYSPACE_LIBRARY, gather, &keys);
    /* In one order on all nodes, whatever their tables look like. */
    if (buf_size(&keys) > 0) {
        sort_stable(keys.bytes + keys.head, buf_size(&keys) / KEY_BYTES, KEY_BYTES, compare_keys);
    }
    for (size_t i = 0; i < buf_size(&keys); i += KEY_BYTES) {
        (void)keyspace_delete(keyspace, KEYSPACE_LIBRARY,
                              slice_of(buf_slice(&keys).bytes + i, KEY_BYTES));
    }
    buf_deinit(&keys);
    (void)keyspace_delete(keyspace, KEYSPACE_LIBRARY, EVALUATED);
}

static void count(const struct item *item, void *context)
{
    struct script_counts *counts = context;
    uint8_t letter = keyspace_item_key(item).bytes[0];
    counts->scripts += letter == 's';
    counts->functions += letter == 'f';
    counts->libraries += letter == 'l';
    counts->bytes += letter == KEYSPACE_OPTION ? 0 : keyspace_item_memory(item);
}

struct script_counts script_store_count(struct keyspace *keyspace)
{
    struct script_counts counts = {0};
    keyspace_for_each(keyspace, KEYSPACE_LIBRARY, count, &counts);
    return counts;
}
