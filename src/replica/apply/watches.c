/* watches.c -- see watches.h. */
#include "replica/apply/watches.h"

#include "base/level.h"
#include "kv/keyspace/keyspace.h"
#include "kv/keyspace/keyspace_history.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_slots.h"

#define HAS_KNOWN_INDEX 0x80000000u

struct watch {
    uint32_t database;
    uint64_t modified_index;
    struct slice key;
    bool has_known_index;
    uint64_t known_index;
};

static bool has_history(const struct keyspace *keyspace)
{
    return keyspace_level(keyspace) >= LEVEL_WATCH_ABSENT;
}

static void put_watch(struct buf *watches, const struct watch *watch)
{
    bytes_put_u32(watches, watch->database | (watch->has_known_index ? HAS_KNOWN_INDEX : 0));
    bytes_put_u64(watches, watch->modified_index);
    bytes_put_slice(watches, watch->key);
    if (watch->has_known_index) {
        bytes_put_u64(watches, watch->known_index);
    }
}

/* False: the watch is damaged. */
static bool get_watch(struct bytes_reader *reader, const struct keyspace *keyspace,
                      struct watch *out)
{
    *out = (struct watch){.database = bytes_get_u32(reader)};
    out->modified_index = bytes_get_u64(reader);
    out->key = bytes_get_slice(reader);
    if ((out->database & HAS_KNOWN_INDEX) != 0 && has_history(keyspace)) {
        out->database &= ~HAS_KNOWN_INDEX;
        out->has_known_index = true;
        out->known_index = bytes_get_u64(reader);
    }
    return !reader->bad && out->database < LIMIT_DATABASES;
}

static uint64_t index_of(const struct item *item)
{
    return item == NULL ? 0 : keyspace_item_modified_index(item);
}

void watches_put(struct buf *watches, const struct keyspace *keyspace, uint32_t database,
                 struct slice key, const struct item *item)
{
    put_watch(watches, &(struct watch){.database = database,
                                       .modified_index = index_of(item),
                                       .key = key,
                                       .has_known_index = has_history(keyspace),
                                       .known_index = keyspace_applied_index(keyspace)});
}

void watches_confirm_absent(struct buf *watches, const struct keyspace *keyspace)
{
    struct slice all = buf_slice(watches);
    struct bytes_reader reader = bytes_reader_of(all);
    struct watch watch;
    while (bytes_left(&reader) > 0 && get_watch(&reader, keyspace, &watch)) {
        if (watch.has_known_index && watch.modified_index == 0) {
            size_t offset = all.size - bytes_left(&reader) - sizeof(uint64_t);
            bytes_set_u64(watches->bytes + watches->head + offset,
                          keyspace_applied_index(keyspace));
        }
    }
}

bool watches_next_key(struct bytes_reader *watches, const struct keyspace *keyspace,
                      struct slice *key)
{
    struct watch watch;
    if (bytes_left(watches) == 0 || !get_watch(watches, keyspace, &watch)) {
        return false;
    }
    *key = watch.key;
    return true;
}

static bool has_changed(const struct watch *watch, struct keyspace *keyspace, bool is_applied)
{
    if (!keyspace_serves(keyspace, watch->key)) {
        return true;
    }
    /* The lookup comes first: it removes a key that has expired, which the history then shows. */
    const struct item *item = is_applied
                                  ? keyspace_lookup_write(keyspace, watch->database, watch->key)
                                  : keyspace_peek(keyspace, watch->database, watch->key);
    if (watch->modified_index != index_of(item)) {
        return true;
    }
    if (!watch->has_known_index) {
        return false;
    }
    if (item != NULL) {
        return keyspace_was_swapped(keyspace, watch->database, watch->known_index);
    }
    /* Without that lookup, such a key can still be in the table. */
    const struct item *due = keyspace_peek_stored(keyspace, watch->database, watch->key);
    return index_of(due) > watch->known_index ||
           keyspace_may_have_existed(keyspace, watch->database, watch->key, watch->known_index);
}

static bool are_unchanged(struct slice watches, struct keyspace *keyspace, bool is_applied)
{
    struct bytes_reader reader = bytes_reader_of(watches);
    struct watch watch;
    while (bytes_left(&reader) > 0) {
        if (!get_watch(&reader, keyspace, &watch) || has_changed(&watch, keyspace, is_applied)) {
            return false;
        }
    }
    return true;
}

bool watches_are_unchanged(struct slice watches, struct keyspace *keyspace)
{
    return are_unchanged(watches, keyspace, true);
}

bool watches_look_unchanged(struct slice watches, struct keyspace *keyspace)
{
    return are_unchanged(watches, keyspace, false);
}
