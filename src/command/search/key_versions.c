/* key_versions.c -- see key_versions.h.
 *
 * The number of a kept key is the last instant at which it had that value. A flagged one was not
 * copied.
 */
#include "command/search/key_versions.h"

#include "base/mem.h"
#include "base/min_max.h"
#include "kv/keyspace/keyspace_cold.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_watcher.h"

enum {
    /* Of all indexes, unless queries have less room. Copies may take three quarters, and the names
     * of other keys the rest. */
    KEPT_BYTES_MAX = 1024 * 1024 * 1024,
    /* A larger copy would delay the write for more than a few milliseconds. */
    COPY_BYTES_MAX = 16 * 1024 * 1024,
    COPY_ELEMENTS_MAX = 32 * 1024,
    FREED_BYTES_MAX = 256 * 1024, /* in one call */
};

static const struct instant *instant_of(struct list *link)
{
    return LIST_MEMBER(link, struct instant, link);
}

void key_versions_init(struct key_versions *versions, struct search_site *site)
{
    *versions = (struct key_versions){.site = site, .kept = {.names.seed = site->seed}};
    list_init(&versions->instants);
}

void key_versions_hold(struct key_versions *versions, struct instant *instant)
{
    instant->number = versions->changes;
    instant->due_ms = keyspace_due_ms(versions->site->keyspace);
    list_push_back(&versions->instants, &instant->link);
}

void key_versions_share(struct instant *held, struct instant *instant)
{
    instant->number = held->number;
    instant->due_ms = held->due_ms;
    list_push_back(&held->link, &instant->link);
}

void key_versions_release(struct instant *instant)
{
    list_remove(&instant->link);
}

static bool may_copy(const struct item *item, uint64_t room)
{
    return !keyspace_item_is_cold(item) &&
           keyspace_item_memory(item) <= min_u64(room, COPY_BYTES_MAX) &&
           keyspace_item_facts(item).count <= COPY_ELEMENTS_MAX;
}

void key_versions_keep(struct key_versions *versions, struct slice key, const struct item *item)
{
    struct search_site *site = versions->site;
    const uint64_t number = versions->changes++;
    if (list_is_empty(&versions->instants)) {
        return;
    }
    const uint64_t newest = instant_of(versions->instants.previous)->number;
    const struct queued_key *last = key_queue_find(&versions->kept, key);
    if (newest < versions->complete_from || (last != NULL && last->number >= newest)) {
        return;
    }
    const uint64_t bytes_max = min_u64(search_site_query_room(site), KEPT_BYTES_MAX);
    if (site->version_bytes + key.size >= bytes_max) {
        versions->complete_from = versions->changes;
        return;
    }
    site->version_bytes -= versions->kept.bytes;
    struct queued_key *kept = key_queue_push(&versions->kept, key);
    site->version_bytes += versions->kept.bytes;
    kept->number = number;
    kept->is_flagged =
        item != NULL && !may_copy(item, minus_u64(bytes_max / 4 * 3, site->version_bytes));
    if (item != NULL && !kept->is_flagged) {
        kept->item = keyspace_copy_item(site->keyspace, item);
        site->version_bytes += keyspace_item_memory(kept->item);
    }
}

enum key_version key_versions_find(const struct key_versions *versions,
                                   const struct instant *instant, struct slice key,
                                   const struct item **out)
{
    if (instant->number < versions->complete_from) {
        return VERSION_LOST;
    }
    const struct queued_key *found = NULL;
    for (const struct queued_key *kept = key_queue_find(&versions->kept, key);
         kept != NULL && kept->number >= instant->number; kept = kept->older) {
        found = kept;
    }
    if (found == NULL) {
        *out = keyspace_peek_stored(versions->site->keyspace, 0, key);
        return VERSION_PRESENT;
    }
    *out = found->item;
    return found->is_flagged ? VERSION_LOST : VERSION_KEPT;
}

bool key_versions_have_garbage(const struct key_versions *versions)
{
    const struct queued_key *first = versions->kept.first;
    return first != NULL && (list_is_empty(&versions->instants) ||
                             first->number < instant_of(versions->instants.next)->number ||
                             first->number < versions->complete_from);
}

void key_versions_free_some(struct key_versions *versions)
{
    struct search_site *site = versions->site;
    const uint64_t goal = minus_u64(site->version_bytes, FREED_BYTES_MAX);
    while (site->version_bytes > goal && key_versions_have_garbage(versions)) {
        site->version_bytes -= versions->kept.bytes;
        struct queued_key *kept = key_queue_pop(&versions->kept);
        site->version_bytes += versions->kept.bytes;
        if (kept->item != NULL) {
            site->version_bytes -= keyspace_item_memory(kept->item);
            keyspace_free_copy(kept->item);
        }
        mem_free(kept);
    }
}

void key_versions_deinit(struct key_versions *versions)
{
    versions->site->version_bytes -= versions->kept.bytes;
    key_queue_deinit(&versions->kept);
}
